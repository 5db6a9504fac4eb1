"""Runs after the protocol tests with PACKHOUSE_TEST_BUCKET, and proves that their cluster used the bucket."""

from harness.bucket import VARIANT_SETTINGS, assert_bucket_clean, bucket_status, wait_until_cold
from harness.registry import ok, random_bytes

SHARES_CLUSTER = True


def test_shared_cluster_uses_the_bucket(cluster, user):
    name, data = f"{user.login}/layers", random_bytes(2 << 20)
    digest = user.registry().push_blob(name, data)
    wait_until_cold(cluster, digest)
    response = ok(user.registry().blob(name, digest), 200)
    assert response.content == data and bucket_status(cluster)["mode"] == "primary"
    assert response.url.startswith(cluster.store.endpoint) == (VARIANT_SETTINGS["redirect"] == "all")
    assert_bucket_clean(cluster)
