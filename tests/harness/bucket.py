"""Stores for tests, and helpers for clusters that use one. The fixture start_store(kind) calls open_store()."""

import os
import shutil

from .bucket_azure import Azurite
from .bucket_mock import MockStore
from .bucket_store import Garage, Minio, SeaweedFS
from .registry import digest_of, ok
from .run import assert_no_real_credentials_source, wait_for

STORES = {store.kind: store for store in (MockStore, Minio, Garage, SeaweedFS, Azurite)}
REAL_STORES = [kind for kind in STORES if kind != "mock"]
# PACKHOUSE_TEST_BUCKET="minio redirect=all" gives each cluster a bucket in `primary`, with these bucket.* settings.
VARIANT = os.environ.get("PACKHOUSE_TEST_BUCKET", "").split()
VARIANT_SETTINGS = {"mode": "primary", **dict(word.split("=", 1) for word in VARIANT[1:])}


def open_store(kind="mock", **options):
    return STORES[kind](**options)


def configure(cluster, settings, *options):
    """Applies settings with deploy/up, which restarts the processes that read them. None removes a setting."""
    assert_no_real_credentials_source(settings)
    cluster.first = [word for key, value in settings.items()
                     for word in (("--unset", key) if value is None else ("--set", f"{key}={value}"))]
    cluster.first += options
    try:
        return cluster.up()
    finally:
        cluster.first = []


def bucket_status(cluster):
    return ok(cluster.admin("GET", "manage/v1/storage/bucket"), 200).json()


def audited_objects(cluster, action):
    """The number of objects in each audit entry with this action."""
    entries = ok(cluster.admin("GET", f"admin/audit-log?phrase=action:{action}"), 200).json()
    assert all(entry["data"]["url"].startswith(("s3://", "azure://")) for entry in entries)
    return [entry["data"]["objects"] for entry in entries]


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


def metric_sum(cluster, start):
    """The sum of the series that begin with `start`, over all gateways and the keeper."""
    names = ["metadb", *(f"gateway-{number + 1}" for number in range(cluster.gateways))]
    return sum(value for name in names for series, value in cluster.metrics(name).items() if series.startswith(start))


def assert_served(registry, name, data):
    """The blob is correct as a whole, and in ranges at its start, at its end and across the end of its first part."""
    digest, size = digest_of(data), len(data)
    assert ok(registry.call("HEAD", f"/v2/{name}/blobs/{digest}"), 200).headers["Content-Length"] == str(size)
    assert digest_of(ok(registry.blob(name, digest), 200).content) == digest
    for first in {0, min(size - 1, (32 << 20) - 5), size - 1} if size else ():
        response = ok(registry.blob(name, digest, headers={"Range": f"bytes={first}-{first + 9}"}), 206)
        assert response.content == data[first:first + 10]
        assert response.headers["Content-Range"] == f"bytes {first}-{min(first + 9, size - 1)}/{size}"


def assert_bucket_clean(cluster):
    """Every blob has an object with the right digest, and no blob is lost."""
    cluster.metadb("bucket", "wait")
    cluster.metadb("bucket", "check", "--read")
    assert count_blobs(cluster, "b.lost_at IS NOT NULL OR o.stored_at IS NULL", ()) == 0


def wipe_disks(cluster, keep=()):
    """Kills the storage daemons, except those with these numbers, and deletes their data. cluster.up() then starts
    new daemons."""
    pids = cluster.pids()
    for name in (f"storage-{number}" for number in range(1, cluster.storage + 1) if number not in keep):
        if name in pids and cluster.is_ours(pids[name]):
            cluster.kill(name)
        shutil.rmtree(cluster.dir / "data" / name)
