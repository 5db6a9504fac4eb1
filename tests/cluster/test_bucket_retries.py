"""A registry in `primary` on a store that throttles, with short-lived credentials and a clock that is wrong."""

import contextlib

import pytest

from harness.bucket import configure, metric_sum, wait_until_cold
from harness.bucket_roles import WebIdentity
from harness.registry import digest_of, ok, random_bytes
from harness.run import wait_for

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module", name="store")
def store_fixture(start_store):
    return start_store("mock")


@pytest.fixture(scope="module", name="sts")
def sts_fixture(store):
    with contextlib.closing(WebIdentity(store, lifetime=10)) as opened:
        yield opened


@pytest.fixture(scope="module", name="cluster")
def cluster_fixture(start_cluster, sts):
    """With this cache size, every blob is evicted and none is warmed."""
    return start_cluster(storage=1, workers=1, settings=sts.settings("primary", cache_size="1", timeout="5m"))


@pytest.fixture(name="package")
def package_fixture(cluster, store):
    user = cluster.new_user()
    yield user.registry(), f"{user.login}/app"
    store.heal()


def push_and_pull_cold(cluster, registry, name, count):
    blobs = [random_bytes(200000) for _ in range(count)]
    wait_until_cold(cluster, *(registry.push_blob(name, data) for data in blobs))
    for data in blobs:
        assert ok(registry.blob(name, digest_of(data)), 200).content == data


def test_pushes_and_pulls_succeed_while_30_percent_of_requests_are_throttled(cluster, store, package):
    first, later = store.refuse(times=1, op="put", key="blobs/"), store.refuse(share=0.3)
    push_and_pull_cold(cluster, *package, 10)
    assert first.requests and later.requests
    assert metric_sum(cluster, 'packhouse_gateway_bucket_requests_total{op="put",status="5xx"}') > 0


def test_credentials_are_renewed_and_clock_skew_is_corrected(cluster, store, sts, package):
    push_and_pull_cold(cluster, *package, 1)
    before = {issued.access_key for issued in sts.issued}
    store.clock_ahead = 1200  # which also ends the credentials in use
    store.requests.clear()
    sts.rotate_token()
    push_and_pull_cold(cluster, *package, 1)
    assert any(request.code in ("ExpiredToken", "RequestTimeTooSkewed") for request in store.seen(key=""))
    assert not before & {request.access_key for request in store.seen() if request.status // 100 == 2}
    logs = cluster.log("gateway-1") + cluster.log("metadb")
    assert "clock skew detected" in logs
    assert not any(secret in logs for issued in sts.issued for secret in (issued.secret, issued.token, sts.token))


def test_throttling_beyond_the_timeout_is_503(cluster, store, package):
    registry, name = package
    cold, new = random_bytes(200000), random_bytes(1000)
    wait_until_cold(cluster, registry.push_blob(name, cold))
    configure(cluster, {"bucket.timeout": "500ms"})
    with store.refuse(key="blobs/"):
        for response in (registry.blob(name, digest_of(cold)),
                         registry.finish_upload(registry.start_upload(name), new, digest_of(new))):
            assert ok(response, 503).headers["Retry-After"]
    wait_for("the pull succeeds again", lambda: registry.blob(name, digest_of(cold)).content == cold)
