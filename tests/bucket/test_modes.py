"""A registry moves into a bucket and out again while it is in use, and deleted layers leave the bucket."""

from harness.bucket import assert_bucket_clean, assert_served, bucket_status, configure, count_blobs, wait_until_cold
from harness.bucket_store import MARKER
from harness.load import Load, Resting
from harness.registry import ok, random_bytes
from harness.run import wait_for
from harness.whole import assert_clean, number, wait_until_whole

TAKES_LONG = True


def test_mode_changes_fail_no_request(start_with_store, real_store):
    cluster = start_with_store(None, storage=3, gateways=2)
    user, large = cluster.new_user(), random_bytes(33 << 20)
    user.registry().push_blob(f"{user.login}/large", large)
    with Load(user, clients=3, kind=Resting) as load:
        def change(settings):
            configure(cluster, settings)
            load.await_more(pushed=10, pulled=10)

        load.await_more(pushed=20, pulled=10)
        change(real_store.settings("copy", evict_after="1s"))
        cluster.metadb("bucket", "wait")
        assert count_blobs(cluster, "b.cold", ()) == 0
        change({"bucket.mode": "primary"})
        cluster.metadb("bucket", "wait")
        wait_for("few blobs are evicted", lambda: count_blobs(cluster, "b.cold", ()) >= 40)
        load.await_more(pushed=10, pulled=30)
        change({"bucket.mode": "drain"})
        cluster.metadb("bucket", "wait")
        assert count_blobs(cluster, "b.cold", ()) == 0
        cluster.metadb("bucket", "check", "--read")
        cluster.metadb("bucket", "detach", "--yes")
        change(dict.fromkeys(real_store.settings("drain", evict_after="1s")))
        real_store.stop()
        load.await_more(pushed=10, pulled=10)
    assert load.counts()["refused"] == load.counts()["broken"] == 0
    assert cluster.admin("GET", "manage/v1/storage/bucket").status_code == 404
    assert_served(user.registry(), f"{user.login}/large", large)
    load.pull_everything()
    wait_until_whole(cluster)
    assert_clean(cluster)


def test_only_the_marker_and_backups_outlast_all_packages(start_with_store, real_store, tmp_path):
    cluster = start_with_store("primary", {"keeper.trash_window": 0, "keeper.restore_window": 0,
                                           "gateway.blob_protection": "20s"}, evict_after="2s")
    (tmp_path / "backup").write_bytes(b"a backup")
    cluster.metadb("bucket", "put", tmp_path / "backup", "kept.tar")
    user = cluster.new_user()
    registry, shared = user.registry(), random_bytes(3 << 20)
    registry.push_image(f"{user.login}/cold", "v1", [shared, random_bytes(33 << 20)])
    wait_until_cold(cluster)
    user.registry().push_image(f"{user.login}/hot", "v1", [shared, random_bytes(100)])
    assert_bucket_clean(cluster)
    registry = user.registry()
    unfinished = ok(registry.call("PATCH", registry.start_upload(f"{user.login}/hot"), data=random_bytes(40 << 20)))
    assert len(real_store.uploads()) == 1

    ok(registry.call("DELETE", unfinished.headers["Location"]), 204)
    for package in "cold", "hot":
        ok(registry.call("DELETE", f"/api/v3/user/packages/container/{package}"), 204)
    wait_for("objects remain", lambda: number(cluster, "SELECT count(*) FROM object") == 0)
    assert set(real_store.list()) == {MARKER, "backups/kept.tar"} and real_store.uploads() == []
    wait_for("the status counts blobs", lambda: bucket_status(cluster)["stored_blobs"] == 0)
    assert_bucket_clean(cluster)
    assert_clean(cluster)
