"""The order in which deploy/up applies bucket settings, and the changes that it allows during an outage."""

import pytest

from harness.bucket import configure, wait_for_status, wait_until_cold
from harness.registry import digest_of, random_bytes
from harness.run import Failed


def test_up_evicts_only_after_all_gateways_have_the_bucket(start_cluster, start_store):
    cluster, store = start_cluster(storage=1, workers=1), start_store("mock")
    user, blob = cluster.new_user(), random_bytes(1000)
    digest = digest_of(blob)
    user.registry().push_blob(f"{user.login}/app", blob)
    output = configure(cluster, store.settings("tier", evict_after="1s"))
    steps = [line.split(":")[0] for line in output.splitlines() if "bucket" in line]
    assert steps == ["changed settings", "starting with bucket.mode=copy, until all gateways can read from the bucket",
                     *["restarting metadb", "replacing gateway-1"] * 2]
    wait_until_cold(cluster, digest)
    wait_for_status(cluster, mode="tier", cold_blobs=1, cold_bytes=1000, hot_bytes=0)
    assert user.registry().blob(f"{user.login}/app", digest).status_code == 200

    with store.stopped():  # a change that does not depend on the bucket is possible during an outage
        output = configure(cluster, {"bucket.mode": "copy", "bucket.timeout": "100ms"})
        assert "unreachable" in output and "applying bucket.mode bucket.timeout anyway" in output
        with pytest.raises(Failed, match="no setting was changed"):
            configure(cluster, {"bucket.mode": "primary"})
