"""The store is stopped or paused while clients push and pull."""

import pytest

from harness.bucket import (assert_bucket_clean, assert_served, bucket_status, configure, wait_for_status,
                            wait_until_cold)
from harness.load import Load, Resting
from harness.registry import digest_of, ok, random_bytes
from harness.run import wait_for
from harness.whole import assert_clean

TAKES_LONG = True


def assert_unavailable(response):
    assert ok(response, 503).headers["Retry-After"]


@pytest.mark.parametrize("outage", ["stopped", "paused"])
def test_primary_serves_hot_blobs_during_an_outage(start_with_store, real_store, outage):
    cluster = start_with_store("primary", gateways=2, timeout="5s", evict_after="1s")
    user = cluster.new_user()
    name, cold, hot, new = f"{user.login}/outage", *(random_bytes(3 << 20) for _ in range(3))
    user.registry().push_blob(name, cold)
    wait_until_cold(cluster)
    configure(cluster, {"bucket.evict_after": None})
    user.registry().push_blob(name, hot)

    with Load(user, kind=Resting) as load:
        load.await_more(pushed=10, pulled=10)
        registry = user.registry()
        upload = registry.start_upload(name)
        with getattr(real_store, outage)():
            assert_unavailable(registry.finish_upload(upload, new, digest_of(new)))
            assert not registry.has_blob(name, digest_of(new))
            assert_unavailable(registry.blob(name, digest_of(cold)))
            wait_for_status(cluster, reachable=False)
            assert bucket_status(cluster)["error"]
            pushed = load.counts()["pushed"]
            load.await_more(pulled=5, refused=4)
            assert load.counts()["pushed"] == pushed
            for gateway in 1, 2:
                assert cluster.is_ready(f"gateway-{gateway}")
                assert user.registry(gateway).has_blob(name, digest_of(cold))
                assert_served(user.registry(gateway), name, hot)
        load.await_more(pushed=10, pulled=10)
    wait_for_status(cluster, reachable=True)
    assert_served(user.registry(), name, cold)
    load.pull_everything()
    assert_bucket_clean(cluster)
    assert_clean(cluster)


@pytest.mark.parametrize("mode", ["copy", "tier"])
def test_other_modes_accept_pushes_and_catch_up(start_with_store, real_store, mode):
    cluster = start_with_store(mode)
    cluster.restart("metadb", flags=["--bucket.timeout=2s"])  # too short for deploy/up's test of the bucket
    with Load(cluster.new_user(), kind=Resting) as load:
        load.await_more(pushed=10, pulled=10)
        with real_store.stopped():
            wait_for_status(cluster, reachable=False)
            load.await_more(pushed=10, pulled=10)
            wait_for("no blobs are waiting", lambda: bucket_status(cluster)["waiting_blobs"] >= 20)
        load.await_more(pushed=10, pulled=10)
    assert load.counts()["refused"] == load.counts()["broken"] == 0
    assert_bucket_clean(cluster)
    wait_for_status(cluster, reachable=True, waiting_blobs=0)
    load.pull_everything()
