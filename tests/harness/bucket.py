"""S3 stores for tests, and helpers for clusters that use one. The fixture start_store(kind) calls open_store()."""

import shutil

from .bucket_mock import MockStore
from .bucket_store import Garage, Minio
from .registry import ok
from .run import wait_for

STORES = {store.kind: store for store in (MockStore, Minio, Garage)}


def open_store(kind="mock", **options):
    return STORES[kind](**options)


def configure(cluster, settings):
    """Applies settings with deploy/up, which restarts the processes that read them. None removes a setting."""
    cluster.first = [word for key, value in settings.items()
                     for word in (("--unset", key) if value is None else ("--set", f"{key}={value}"))]
    try:
        return cluster.up()
    finally:
        cluster.first = []


def bucket_status(cluster):
    return ok(cluster.admin("GET", "manage/v1/storage/bucket"), 200).json()


def wait_for_status(cluster, **expected):
    """wait_for_status(cluster, reachable=False). The figures are some seconds old, so an earlier state may match."""
    def current():
        status = bucket_status(cluster)
        return {name: status.get(name) for name in expected}

    wait_for(f"the bucket status is not {expected}", lambda: current() == expected)


def count_blobs(cluster, condition, digests):
    """Counts among the non-empty blobs with these digests or, without digests, among all."""
    return cluster.query(
        "SELECT count(*) FROM blob b LEFT JOIN object o ON o.id = b.object WHERE b.size > 0"
        f" AND (%s OR encode(b.digest, 'hex') LIKE ANY (%s::text[])) AND ({condition})",
        not digests, ["%" + digest.partition(":")[2] for digest in digests])[0][0]


def wait_until_stored(cluster, *digests):
    """Like the next two functions, it waits for the given blobs or, without digests, for all."""
    wait_for("blobs are not in the bucket", lambda: count_blobs(cluster, "o.stored_at IS NULL", digests) == 0)


def wait_until_cold(cluster, *digests):
    wait_for("blobs are not evicted", lambda: count_blobs(cluster, "b.cold IS NOT TRUE", digests) == 0)


def wait_until_hot(cluster, *digests):
    wait_for("blobs are still cold", lambda: count_blobs(cluster, "b.cold", digests) == 0)


def object_key(cluster, digest):
    """The key of the blob's object, for the methods of a store; None if it has none."""
    rows = cluster.query("SELECT o.key FROM blob b JOIN object o ON o.id = b.object"
                         " WHERE encode(b.digest, 'hex') LIKE %s", "%" + digest.partition(":")[2])
    return rows[0][0] if rows else None


def wipe_disks(cluster):
    """Kills all storage daemons and empties their disks. cluster.up() then starts new daemons."""
    for name, pid in cluster.pids().items():
        if name.startswith("storage-") and cluster.is_ours(pid):
            cluster.kill(name)
    for disk in (cluster.dir / "data").glob("storage-*"):
        shutil.rmtree(disk)
