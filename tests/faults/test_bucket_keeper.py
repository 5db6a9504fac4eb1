"""A keeper dies or stalls while it copies or deletes objects."""

import os

import pytest

from harness.bucket import object_key, wait_until_stored
from harness.registry import digest_of, ok
from harness.run import wait_for

PART = 32 << 20


@pytest.fixture(scope="module", name="store")
def store_fixture(start_store):
    return start_store("mock")


@pytest.fixture(scope="module", name="cluster")
def cluster_fixture(start_cluster, store, points):  # pylint: disable=unused-argument # it must precede the start
    return start_cluster(storage=1, workers=1, settings={
        "keeper.trash_window": 0, "storage.segment_size": "64M", **store.settings("copy", tasks=2, rate="200M")})


def crash_at(cluster, points, name, trigger):
    """Calls trigger(), lets the keeper die at the failpoint, and starts it again."""
    command = cluster.command("metadb")
    points.set(name, "crash")
    trigger()
    points.wait_for_crash(name)
    points.release(name)
    cluster.launch("metadb", [*command[0], *command[1]])
    wait_for("the keeper is not ready", lambda: cluster.is_ready("metadb"))


def test_next_keeper_sends_only_the_parts_without_a_row(cluster, store, points):
    user, data = cluster.new_user(), os.urandom(PART + 1)
    store.requests.clear()
    first = store.hold(op="part", part=1)
    crash_at(cluster, points, "bucket.multipart.opened", lambda: user.registry().push_blob(f"{user.login}/app", data))
    wait_for("the second part has no row", lambda: cluster.query("SELECT number FROM object_part") == [(2,)])
    first.wait()
    again = store.hold(op="part", part=1)
    crash_at(cluster, points, "bucket.part.sent", first.release)
    complete = store.hold(op="complete")
    crash_at(cluster, points, "bucket.complete.before", again.release)
    crash_at(cluster, points, "bucket.object.sent", complete.release)
    wait_until_stored(cluster)
    assert digest_of(store.read(object_key(cluster, digest_of(data)))) == digest_of(data)
    assert [len(store.seen(op)) for op in ("create", "complete", "head")] == [1, 2, 1]
    assert sorted(one.part for one in store.seen("part")) == [1, 1, 2]
    assert store.uploads() == [] and cluster.query("SELECT FROM object_part") == []


def test_deletion_is_finished_after_a_crash(cluster, store, points):
    user = cluster.new_user()
    digest = user.registry().push_blob(f"{user.login}/app", os.urandom(100))
    wait_until_stored(cluster)
    key = object_key(cluster, digest)
    crash_at(cluster, points, "bucket.deleted",
             lambda: ok(user.registry().call("DELETE", f"/v2/{user.login}/app/blobs/{digest}"), 202))
    wait_for("the row remains", lambda: not cluster.query("SELECT FROM object WHERE key = %s", key))
    assert store.read(key) is None


def test_claims_are_limited_to_the_tasks_and_last_while_their_keeper_lives(cluster, store):
    user = cluster.new_user()
    claim = "SELECT id FROM objects_claim(7, '{}', true, 10)"
    with store.hold(op="put", key="blobs/", times=None) as held:
        for _ in range(3):
            user.registry().push_blob(f"{user.login}/app", os.urandom(100))
        held.wait(2)
        cluster.query("INSERT INTO keeper (incarnation, place, beat_at) VALUES (7, 'other', now() + interval '1 hour')")
        (other,), = wait_for("the third blob is not due", lambda: cluster.query(claim))
        assert len(held.requests) == 2
    unstored = "SELECT id, claimed_by FROM object WHERE stored_at IS NULL"
    wait_for("the keeper does not finish its own objects", lambda: cluster.query(unstored) == [(other, 7)])
    wait_until_stored(cluster, user.registry().push_blob(f"{user.login}/app", os.urandom(100)))
    assert cluster.query(unstored) == [(other, 7)]
    cluster.query("DELETE FROM keeper WHERE incarnation = 7")
    wait_until_stored(cluster)
