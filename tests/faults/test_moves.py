"""Rebalancing with one replica per chunk, while keepers and daemons are paused at failpoints.

Each command for storage-3 moves a third of all partitions, which dominates the run time. The tests are therefore
ordered so that each finds that disk in the state it needs. A test that runs alone sets up that state itself.
"""

import hashlib
import shutil
import signal
import subprocess

import pytest

from conftest import SETTINGS
from harness import places
from harness.cluster import is_alive
from harness.extra_daemon import Beside
from harness.failpoints import names
from harness.registry import digest_of, ok, random_bytes
from harness.restarts import Launcher
from harness.run import run
from harness.standbys import first_server
from harness.whole import check, number, wait_for, wait_for_gateways, wait_for_jobs, wait_until_whole


@pytest.fixture(scope="module")
def cluster(start_cluster, points):
    made = start_cluster(storage=3, replicas=1, gateways=1, settings=SETTINGS)
    yield made
    for path in points.folder.iterdir():
        path.unlink()
    made.stop()


@pytest.fixture(scope="module")
def launcher(cluster):
    return Launcher(cluster)


@pytest.fixture(autouse=True)
def all_running(cluster, launcher, points):
    """After a test that failed, the next ones would wait ten minutes each for a process that it has left dead."""
    for name in names():
        points.release(name)
    (launcher if is_alive(cluster.pid("postgres")) else cluster).up()
    wait_until_known(cluster)


def wait_until_known(cluster):
    """deploy/up waits neither for the daemons to report to a new keeper, nor for the gateway to reach them all."""
    wait_for("a daemon is not heard", lambda: number(
        cluster, "SELECT count(*) FROM node WHERE name <> 'storage-4' AND seen_at < now() - interval '10 s'") == 0)
    wait_for_gateways(cluster)


def partition_of(data):
    return int.from_bytes(hashlib.sha256(data).digest()[:2], "big") >> 2


def move(cluster, part, to):
    """A new epoch in which this node is the member; its number."""
    table = places.rows(cluster)
    row = table[part]
    at = row.index(to)
    row[0], row[at] = row[at], row[0]
    epoch = places.write(cluster, table)
    cluster.query("SELECT partitions_due(ARRAY[%s]::smallint[], 0, true)", part)
    return epoch


def holders(cluster):
    return [name for name in ("storage-1", "storage-2", "storage-3")
            if cluster.metrics(name)["packhouse_storage_chunks"]]


def home_of(cluster, data):
    """The daemon that is to have the only copy of these bytes."""
    return cluster.query("SELECT name FROM node WHERE id = %s", places.rows(cluster)[partition_of(data)][0])[0][0]


def bytes_at(cluster, name):
    """Some of which this daemon is to have the only copy."""
    while home_of(cluster, data := random_bytes(1000)) != name:
        pass
    return data


def delete_blob(cluster, registry, name, data):
    """The blob is unreferenced, and is deleted after keeper.trash_window."""
    ok(registry.call("DELETE", f"/v2/{name}/blobs/{digest_of(data)}"), 202)
    cluster.query("UPDATE package_blob SET protect_until = now(), review_at = now() RETURNING 0")
    wait_for("the blob is still needed", lambda: number(
        cluster, "SELECT count(*) FROM blob WHERE digest = %s", hashlib.sha256(data).digest()) == 0)


def copy_database(cluster):
    home = cluster.dir / "data/postgres"
    first_server(cluster).signal(signal.SIGKILL)  # all of it, or some process still writes there
    subprocess.run(["cp", "-a", home, home.with_suffix(".copy")], check=True, timeout=600)
    cluster.up()
    wait_until_known(cluster)


def put_database_back(cluster):
    """Without a push since the copy, only the WAL position reveals the restore. The restored server writes WAL as it
    starts, so the keeper must have seen a position that is well ahead."""
    cluster.query("SELECT pg_logical_emit_message(true, 'padding', repeat('x', 16 << 20))")
    wait_for_jobs(cluster, "bootstrap", rounds=3)  # a position counts from the heartbeat after the round that read it
    home = cluster.dir / "data/postgres"
    first_server(cluster).signal(signal.SIGKILL)
    shutil.rmtree(home)
    home.with_suffix(".copy").rename(home)
    cluster.up()
    wait_for("the keeper takes it for the newest", lambda: cluster.metrics("metadb")["packhouse_keeper_behind"] == 1)
    cluster.metadb("adopt")


def test_late_deletion_from_an_older_map_loses_no_data(cluster, user, points):
    """A keeper deletes an additional copy; meanwhile its place has come back, and the others were deleted."""
    data, name = random_bytes(200_000), f"{user.login}/late"
    user.registry().push_blob(name, data)
    wait_until_whole(cluster)
    part = partition_of(data)
    first, second = places.rows(cluster)[part][:2]
    wait_for("the only copy is not counted", lambda: len(holders(cluster)) == 1)
    home = holders(cluster)
    with points.pause("keeper.reconcile.drop"):
        move(cluster, part, second)
        points.wait("keeper.reconcile.drop", 600)
        wait_for("the additional copy is not counted", lambda: len(holders(cluster)) == 2)
        move(cluster, part, first)
        wait_for("the other copy is still there", lambda: holders(cluster) == home)
    wait_for("the deletion was not refused", lambda: cluster.metrics(home[0])[
        'packhouse_storage_failures_total{op="del"}'] > 0)
    wait_until_whole(cluster)
    assert holders(cluster) == home
    assert ok(user.registry().blob(name, digest_of(data)), 200).content == data
    assert number(cluster, "SELECT count(*) FROM blob WHERE lost_at IS NOT NULL") == 0
    status, report = check(cluster)
    assert status == 0 and report["clean"], report


def die_around_a_new_map(cluster, launcher, user, points, word, copying, point):
    """The disk that places move from, or to, and the keeper: nothing that they knew is missed."""
    layers = [random_bytes(1000 + size) for size in range(20)]
    if word == "drain":
        layers.append(bytes_at(cluster, "storage-3"))
    user.registry().push_image(f"{user.login}/map", "v1", layers)
    points.set(copying, "crash once by storage-3")
    points.set(point, "crash once")
    cluster.metadb("nodes", word, "storage-3")
    left = {copying, point}
    while left:  # the first map may only name other spares
        wait_for(f"nobody comes to {left}", lambda: any(map(points.is_reached, left)))
        for name in [*filter(points.is_reached, left)]:
            points.release(name)
            left.remove(name)
        points.revive(launcher)
    wait_until_known(cluster)
    said = cluster.metadb("nodes", word, "storage-3", "--wait", timeout=600)
    assert "No rebalancing is in progress" in said
    wait_until_whole(cluster)
    wait_for("its copies are not where its places are", lambda: ("storage-3" in holders(cluster)) == (word == "keep"))
    wait_for("a chunk has two copies, or none", lambda: number(
        cluster, "SELECT count(DISTINCT (digest, gen)) FROM chunk") == sum(
            cluster.metrics(name)["packhouse_storage_chunks"] for name in ("storage-1", "storage-2", "storage-3")))
    assert user.registry().pull_image(f"{user.login}/map", "v1")[1] == layers
    status, report = check(cluster)
    assert status == 0 and report["clean"], report


def test_blocked_drain_is_not_reported_as_complete(cluster):
    """Without a keeper no daemon counts as reachable, so no replica has a target. A script would remove this disk."""
    cluster.kill("metadb")
    cluster.query("UPDATE node SET seen_at = now() + interval '1 hour'")
    with subprocess.Popen([cluster.dir / "bin/packhouse-metadb", "nodes", "drain", "storage-3", "--wait",
                           f"--config={cluster.dir}/packhouse.conf"]) as drain:
        try:
            wait_for("it is not drained", lambda: number(cluster, "SELECT count(*) FROM node WHERE state = 2") == 1)
            cluster.query("UPDATE node SET seen_at = now() - interval '1 minute'")
            assert "Rebalancing is blocked: a storage daemon is unreachable" in cluster.metadb("nodes")
            with pytest.raises(subprocess.TimeoutExpired):
                drain.wait(5)
        finally:
            drain.kill()
            cluster.metadb("nodes", "keep", "storage-3")


def test_crashes_around_a_map_change_during_a_drain(cluster, launcher, user, points):
    die_around_a_new_map(cluster, launcher, user, points, "drain", "storage.get.before", "keeper.moves.switch")


def test_disk_is_rolled_back_before_it_receives_partitions(cluster, launcher, user, points):
    """It was proved to have everything that moves there; then an older copy of it was put in its place."""
    layers, home = [random_bytes(1000 + size) for size in range(20)], cluster.dir / "data/storage-3"
    user.registry().push_image(f"{user.login}/past", "v1", layers)
    cluster.metadb("nodes", "drain", "storage-3", "--wait", timeout=600)
    wait_until_whole(cluster)
    wait_for("it still has copies", lambda: "storage-3" not in holders(cluster))
    cluster.kill("storage-3")
    subprocess.run(["cp", "-a", home, home.with_suffix(".past")], check=True, timeout=600)
    launcher.up()
    with points.pause("keeper.moves.switch"):
        cluster.metadb("nodes", "keep", "storage-3")
        points.wait("keeper.moves.switch")
        wait_for("nothing has moved there", lambda: "storage-3" in holders(cluster))
        cluster.kill("storage-3")
        shutil.rmtree(home)
        home.with_suffix(".past").rename(home)
        launcher.up()
    wait_until_known(cluster)
    cluster.metadb("nodes", "keep", "storage-3", "--wait", timeout=600)
    wait_until_whole(cluster)
    assert user.registry().pull_image(f"{user.login}/past", "v1")[1] == layers
    assert number(cluster, "SELECT count(*) FROM blob WHERE lost_at IS NOT NULL") == 0
    status, report = check(cluster)
    assert status == 0 and report["clean"], report


def test_returning_disk_drops_deleted_blobs(cluster, launcher, user):
    """Other disks have taken over its partitions. Its chunks have no rows, and are deleted."""
    cluster.metadb("nodes", "keep", "storage-3", "--wait", timeout=600)
    registry, name, data = user.registry(), f"{user.login}/month", bytes_at(cluster, "storage-3")
    registry.push_blob(name, data)
    wait_until_whole(cluster)
    cluster.kill("storage-3")
    cluster.metadb("nodes", "out", "storage-3", "--wait", timeout=600)
    delete_blob(cluster, registry, name, data)
    wait_for("it is not purged", lambda: number(
        cluster, "SELECT count(*) FROM chunk WHERE digest = %s", hashlib.sha256(data).digest()) == 0)
    launcher.up()
    wait_for("it keeps its copies", lambda: "storage-3" not in holders(cluster))
    wait_until_whole(cluster)
    status, report = check(cluster)
    assert status == 0 and report["clean"], report


def test_crashes_around_a_map_change_during_a_join(cluster, launcher, user, points):
    cluster.metadb("nodes", "drain", "storage-3", "--wait", timeout=600)
    die_around_a_new_map(cluster, launcher, user, points, "keep", "storage.pull.fetched", "keeper.moves.switched")


def test_database_is_restored_to_before_a_deletion(cluster, launcher, user):
    """The disk that had the blob was emptied meanwhile: what is deleted and not purged has moved with all else."""
    registry, name, data = user.registry(), f"{user.login}/trash", random_bytes(200_000)
    cluster.restart("metadb", flags=["--keeper.trash_window=1h"])
    registry.push_blob(name, data)
    wait_until_whole(cluster)
    home = home_of(cluster, data)
    copy_database(cluster)
    delete_blob(cluster, registry, name, data)
    run(cluster.dir / "bin/packhouse-client", "--dir", cluster.dir, "nodes", "drain", home, "--wait", timeout=600)
    wait_for("the disk is not empty", lambda: home not in holders(cluster))

    put_database_back(cluster)
    wait_until_whole(cluster)
    assert ok(registry.blob(name, digest_of(data)), 200).content == data
    assert number(cluster, "SELECT count(*) FROM blob WHERE lost_at IS NOT NULL") == 0
    cluster.kill("metadb")
    launcher.up()
    cluster.metadb("nodes", "keep", home, "--wait", timeout=600)
    status, report = check(cluster)
    assert status == 0 and report["clean"], report


@pytest.mark.large
def test_database_is_restored_to_before_a_disk_joined(cluster, user):
    """The database has no record of what moved there until that disk's daemon reports its contents."""
    registry, name = user.registry(), f"{user.login}/joined"
    layers = [random_bytes(1000 + size) for size in range(9)]
    pushed = registry.push_image(name, "v1", layers)
    wait_until_whole(cluster)
    cluster.query("UPDATE cluster SET moves_paused_until = now() + interval '1 hour' RETURNING 0")
    copy_database(cluster)
    with Beside(cluster, "storage-4", "storage-4"):
        where = "SELECT max(id) FROM node WHERE name = 'storage-4'"
        wait_for("the daemon is not known", lambda: number(cluster, where) is not None)
        table = places.rows(cluster)
        for layer in layers:
            table[partition_of(layer)][0] = number(cluster, where)
        places.write(cluster, table)
        cluster.query("SELECT 0 FROM partitions_due(%s::smallint[], 0, true)", [*map(partition_of, layers)])
        wait_until_whole(cluster)

    put_database_back(cluster)
    # Other blobs may be in one of these partitions: they were there, too, and are lost with them.
    wait_for("the layers are not missed", lambda: number(
        cluster, "SELECT count(*) FROM blob WHERE lost_at IS NOT NULL AND digest = ANY (%s)",
        [hashlib.sha256(layer).digest() for layer in layers]) == len(layers))
    wait_until_whole(cluster)
    with Beside(cluster, "storage-4", "storage-4"):
        wait_for("what it holds is not looked for", lambda: number(
            cluster, "SELECT count(*) FROM blob WHERE lost_at IS NOT NULL") == 0)
        wait_until_whole(cluster)
    assert registry.pull_image(name, "v1") == (pushed, layers)
    status, report = check(cluster)
    assert status == 0 and report["clean"], report
