"""Eviction and the loss of all disks at a larger scale. Run pytest with -s to see the times."""

import contextlib
import json
import os
import time

from harness.bucket import (bucket_status, count_blobs, metric_sum, wait_until_cold, wait_until_hot, wait_until_stored,
                            wipe_disks)
from harness.registry import digest_of, ok, random_bytes
from harness.run import wait_for

MIB = 1 << 20
BLOBS = int(os.environ.get("PACKHOUSE_TEST_BLOBS", 10000))

# Blobs of one chunk each, with stored objects. Their chunks are on no disk, as is the case after the wipe anyway.
INSERT_BLOBS = """
WITH instances AS (INSERT INTO instance (created_at) SELECT now() FROM generate_series(1, %s) RETURNING gen),
blobs AS (SELECT gen, sha256(gen::text::bytea) AS digest, length(gen::text) AS size FROM instances),
chunks AS (INSERT INTO chunk SELECT gen, 0, (get_byte(digest, 0) << 6) + (get_byte(digest, 1) >> 2), size, 1, digest
    FROM blobs),
objects AS (INSERT INTO object (id, key, algorithm, digest, size, stored_at, used_at)
    SELECT gen, 'blobs/00/' || gen, 1, digest, size, now(), now() FROM blobs),
links AS (INSERT INTO package_blob (package_id, algorithm, digest, protect_until, review_at)
    SELECT (SELECT max(id) FROM package), 1, digest, 'infinity', 'infinity' FROM blobs)
INSERT INTO blob (algorithm, digest, gen, size, object) SELECT 1, digest, gen, size, gen FROM blobs RETURNING gen"""


@contextlib.contextmanager
def timed(what):
    began = time.monotonic()
    yield
    print(f"\n{what}: {time.monotonic() - began:.1f} s")


def test_cache_keeps_its_size_and_warms_pulled_blobs(start_with_store):
    cluster = start_with_store("primary", cache_size="256M")
    user = cluster.new_user()
    registry, name = user.registry(), user.login + "/app"
    data = random_bytes(64 * MIB - 1)
    digests = [registry.push_blob(name, data + bytes([number])) for number in range(32)]
    with timed("eviction after the last push"):
        wait_until_cold(cluster, *digests[:28])
    wait_for("the cache is too large", lambda: bucket_status(cluster)["hot_bytes"] <= 256 * MIB)

    assert digest_of(ok(registry.blob(name, digests[0])).content) == digests[0]
    with timed("warming"):
        wait_until_hot(cluster, digests[0])
    requests = metric_sum(cluster, "packhouse_gateway_bucket_requests_total")
    assert digest_of(ok(registry.blob(name, digests[0])).content) == digests[0]
    assert metric_sum(cluster, "packhouse_gateway_bucket_requests_total") == requests


def test_all_blobs_become_cold_after_all_disks_are_wiped(start_cluster, start_store):
    store = start_store("mock")
    cluster = start_cluster(storage=3, settings={"keeper.replace_after": "1s", **store.settings("primary")})
    user = cluster.new_user()
    registry, name = user.registry(), user.login + "/app"
    wait_until_stored(cluster, registry.push_blob(name, data := random_bytes(9 * MIB)))
    cluster.kill("metadb")
    wipe_disks(cluster)
    for gen, in cluster.query(INSERT_BLOBS, BLOBS):
        store.write(f"blobs/00/{gen}", str(gen).encode())

    with timed("deploy/up"):
        cluster.up()
    with timed("first push"):
        wait_for("pushes fail", lambda: registry.finish_upload(registry.start_upload(name), b"x", digest_of(b"x")).ok)
    with timed(f"{BLOBS} blobs cold"):
        wait_for("blobs are not cold", lambda: count_blobs(cluster, "b.size > 1 AND NOT b.cold", ()) == 0)
    with timed("repair queue"):
        wait_for("repairs remain", lambda: not cluster.query("SELECT FROM partition_owes LIMIT 1"))
    wait_for("old nodes remain", lambda: len(cluster.query("SELECT FROM node WHERE retired_at IS NULL")) == 3)
    assert len(store.seen("head")) < 1.1 * BLOBS
    assert ok(registry.blob(name, digest_of(data))).content == data
    assert json.loads(cluster.metadb("check", "--json"))["clean"]
    cluster.stop()
