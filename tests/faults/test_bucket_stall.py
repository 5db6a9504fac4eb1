"""A pull of a hot blob when the storage daemon responds to heartbeats but its disk has stalled."""

from concurrent.futures import ThreadPoolExecutor

from harness.bucket import wait_until_stored
from harness.registry import ok, random_bytes


def test_stalled_disk_is_bypassed_unless_the_bucket_fails(start_cluster, start_store, points):
    store = start_store("mock")
    cluster = start_cluster(storage=1, workers=1, settings={
        **store.settings("copy"), "storage.local_reads": "off", "cluster.peer_timeout": "10s"})
    user, data = cluster.new_user(), random_bytes(3 << 20)
    name = f"{user.login}/stalled"
    digest = user.registry().push_blob(name, data)
    wait_until_stored(cluster)

    def pull():
        return ok(user.registry().blob(name, digest), 200).content == data

    with ThreadPoolExecutor(1) as pool:
        points.set("storage.get.before", "pause")
        try:
            assert pull()
            points.wait("storage.get.before")
            refusal = store.refuse(403, "AccessDenied", op="get", key="blobs/")
            second = pool.submit(pull)
            refusal.wait()
        finally:
            points.release("storage.get.before")
        assert second.result()
    cluster.stop()
