"""Every process is killed with -9 at random moments of a load: nothing acknowledged is lost or wrong.

Five rounds; tests/run soak:kill makes a hundred (PACKHOUSE_TEST_KILLS, PACKHOUSE_TEST_SEED). With
PACKHOUSE_TEST_BUCKET, some rounds also wipe disks or pause the store. With PACKHOUSE_TEST_REBUILD=1, a disk is being
rebuilt during every kill. PACKHOUSE_TEST_FILES sets the open file limit of all processes. With either, each disk starts
with 768 segments.
"""

import contextlib
import os
import random
import resource
import time

import pytest
import requests

from harness.bucket import VARIANT, assert_bucket_clean, wipe_disks
from harness.load import Client, Load, LosingUploads
from harness.registry import digest_of, ok, random_bytes
from harness.run import SEED
from harness.whole import assert_clean, number, wait_for, wait_until_whole

TAKES_LONG = True

KILLS = int(os.environ.get("PACKHOUSE_TEST_KILLS", "5"))
CLIENTS = 6
PULLS = 'packhouse_storage_requests_total{op="pull"}'
REBUILD = bool(os.environ.get("PACKHOUSE_TEST_REBUILD"))
FILES = int(os.environ.get("PACKHOUSE_TEST_FILES", "0"))
SEGMENTS = 768 if REBUILD or FILES else 0


@pytest.fixture(scope="module")
def cluster(start_cluster):
    wipes = {"keeper.replace_after": "3s", "bucket.timeout": "3s"} if VARIANT else {}
    if REBUILD:
        wipes.update({"keeper.replace_after": "3s", "keeper.move_rate": "16M"})
    if FILES:
        resource.setrlimit(resource.RLIMIT_NOFILE, (FILES, FILES))
    made = start_cluster(storage=3, gateways=2, settings={"keeper.reconcile_rate": 10000, **wipes}, on_disk=True)
    yield made
    made.stop()


def kill_some(cluster, chance):
    for name in chance.sample(sorted(cluster.pids()), chance.choice([1, 1, 1, 2])):
        cluster.kill(name)
        time.sleep(chance.uniform(0, 0.5))


def disturb_with_bucket(cluster, chance):
    """The store is paused in half of the rounds, sometimes for longer than bucket.timeout."""
    with cluster.store.paused() if chance.random() < 0.5 else contextlib.nullcontext():
        time.sleep(chance.uniform(0, 2))
        kill_some(cluster, chance)
        wipe_disks(cluster, keep=chance.sample(range(1, 4), chance.choice([0, 0, 1, 2, 3, 3, 3, 3])))
        time.sleep(chance.uniform(0, 2))


def ensure_rebuild(cluster):
    """Wipes storage-3 unless it still lacks many chunks. Every write quorum includes one of the other two disks."""
    def missing():
        chunks = [cluster.metrics(f"storage-{n}")["packhouse_storage_chunks"] for n in (1, 2, 3)]
        return min(chunks[:2]) - chunks[2]

    while (count := missing()) < SEGMENTS // 4:
        wipe_disks(cluster, keep=(1, 2))
        cluster.up()
        wait_for("the rebuild does not start", lambda: cluster.metrics("storage-3")[PULLS] > 0)
    print(f"{count:.0f} chunks left to rebuild")


def test_kill_rounds(cluster, user):
    print(f"\nseed {SEED}")
    chance = random.Random(SEED)
    registry, name = user.registry(), f"{user.login}/segments"
    for seed in range(SEGMENTS):
        registry.push_blob(name, random_bytes(530_000, seed))
    with Load(user, CLIENTS, SEED, largest=20 << 20, breaks=True, kind=LosingUploads if VARIANT else Client) as load:
        for _ in range(KILLS):
            time.sleep(chance.uniform(0.3, 3))
            if REBUILD:
                ensure_rebuild(cluster)
            (disturb_with_bucket if VARIANT else kill_some)(cluster, chance)
            cluster.up()
            if VARIANT:  # or the next wipe may come before the new disks accept a push
                load.await_more(pushed=3)
            load.assert_right()
        wait_for("somebody pushes nothing", lambda: all(
            client.wrong or client.counts["pushed"] > 0 for client in load.clients))
    print(load.counts())
    load.pull_everything()
    for data in (random_bytes(530_000, seed) for seed in range(SEGMENTS)):
        assert ok(user.registry().blob(name, digest_of(data)), 200).content == data
    wait_until_whole(cluster, 3600 if REBUILD else 600)
    assert_clean(cluster)
    if VARIANT:
        assert_bucket_clean(cluster)


@pytest.mark.large
def test_the_keeper_is_killed_between_batches(cluster):
    """A deleted repository leaves it more packages than it unlinks in one transaction: each is unlinked once."""
    owner = cluster.new_user(scopes=["repo"])
    headers = {"Authorization": f"token {owner.token}"}
    made = requests.post(f"{cluster.url()}/api/v3/user/repos", json={"name": "large"}, headers=headers, timeout=120)
    repository = made.json()["id"]
    cluster.query("INSERT INTO package (namespace_id, name, publisher_id, published_at, repository_id, linked_by,"
                  " inherits) SELECT owner_id, 'p' || i, owner_id, now(), id, 3, true FROM repository,"
                  " generate_series(1, 3000) i WHERE id = %s RETURNING 1", repository)
    linked = "SELECT count(*) FROM package WHERE repository_id = %s"
    gone = requests.delete(f"{cluster.url()}/api/v3/repos/{owner.login}/large", headers=headers, timeout=120)
    assert gone.status_code == 204, gone.text
    wait_for("the keeper does not begin", lambda: number(cluster, linked, repository) < 2500)  # a request unlinks 500
    cluster.kill("metadb")
    print(f"the keeper was killed with {number(cluster, linked, repository)} packages to go")
    cluster.up()
    wait_for("packages stay linked", lambda: number(cluster, linked, repository) == 0)
    assert number(cluster, "SELECT count(*) FROM audit WHERE action = 'package.unlink'") == 3000
    assert number(cluster, "SELECT count(*) FROM package_grant WHERE role = 3 AND package_id IN (SELECT package_id"
                  " FROM audit WHERE action = 'package.unlink')") == 3000
