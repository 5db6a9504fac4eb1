"""A host that joins a registry with a bucket."""

import pytest

from cluster.test_hosts import FIRST, invite, make_hosts, start_first  # noqa: F401
from harness.bucket import configure, wait_for_status, wait_until_cold
from harness.registry import Registry, digest_of, ok, random_bytes
from harness.run import Failed


def test_invitation_carries_the_bucket_settings(cluster, hosts, start_store):
    store, (two, three) = start_store("mock", host=FIRST), hosts
    assert "settings are not propagated" in configure(cluster, store.settings("tier", evict_after="1s"))
    user, blob = cluster.new_user(), random_bytes(5000)
    user.registry().push_blob(f"{user.login}/app", blob)
    invitation, absent = invite(cluster, "--keeper"), f"bucket.credentials_file={store.dir}/absent"

    with pytest.raises(Failed, match="the file does not exist"):
        two.join(invitation, "--gateways", 1, "--set", absent)
    two.join(invitation, "--gateways", 1, "--bind", two.address, "--no-tls")
    for process, unread in ("metadb", {}), ("gateway-1", {"watch_time": None}):
        started = (two.dir / f"run/{process}.started").read_text(encoding="utf-8")
        assert all(f"{key} = {value}\n" in started for key, value in store.settings("tier", **unread).items())
    wait_until_cold(cluster, digest_of(blob))
    registry = Registry(f"http://{two.address}:5000", user.login, user.token)
    assert ok(registry.blob(f"{user.login}/app", digest_of(blob)), 200).content == blob
    wait_for_status(cluster, reachable=True, error=None)

    three.join(invite(cluster), "--disk", three.disks[0], "--set", absent)  # a storage daemon needs no credentials
    assert store.settings("tier")["bucket.url"] in three.packhouse("bucket", "status")
