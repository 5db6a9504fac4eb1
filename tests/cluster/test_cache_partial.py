"""Usage, retention and garbage collection of cached images whose layers or children have not been fetched."""

import pytest

from harness.cached_layer import CachedLayer
from harness.registry import digest_of, ok, random_bytes
from harness.run import wait_for
from harness.upstream import Cache
from harness.whole import check

TAKES_LONG = True


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, workers=1, settings={
        "gateway.remote_networks": "127.0.0.1", "gateway.blob_protection": "1s", "keeper.restore_window": "0s",
        "keeper.trash_window": "0s", "keeper.downloads_interval": "500ms"})
    yield made
    status, findings = check(made)
    assert status == 0 and findings["clean"], findings
    made.stop()


def is_stored(cluster, data):
    return bool(cluster.query("SELECT 1 FROM blob WHERE digest = %s", bytes.fromhex(digest_of(data)[7:])))


def wait_for_usage(cache, *parts):
    size = sum(map(len, parts))
    wait_for(f"the usage is not {size}", lambda: cache.owner.get(f"orgs/{cache.org}/quota")["used_size"] == size, 30)


def test_usage_and_garbage_collection_follow_the_stored_layers(cluster, upstream):
    layer = CachedLayer(cluster, upstream, 50_000, 70_000)
    cache, image, registry = layer.cache, layer.image, layer.cache.owner.registry()
    ok(cluster.admin("PUT", f"orgs/{cache.org}/quota", {"size": 1 << 30}), 200)  # usage is reported only with a quota
    wait_for_usage(cache, image.manifest, image.config)
    unlisted = random_bytes(1000)
    with upstream.fault(image.layer_digests[1], status=404):
        assert layer.pull() == "miss"
        ok(layer.get(digest=upstream.registry.push_blob("library/app", unlisted)), 200)
        wait_for("the unreferenced blob is not collected", lambda: not is_stored(cluster, unlisted), 60)
        cluster.query("UPDATE quota_begun SET created_at = created_at - interval '2 hours'")  # reviewed hourly
        wait_for_usage(cache, image.manifest, image.config, layer.data)
        assert layer.pull() == "hit"

        ok(registry.call("DELETE", f"/v2/{layer.name}/manifests/{image.digest}"), 202)
        wait_for("the image is not collected",
                 lambda: not is_stored(cluster, layer.data) and not is_stored(cluster, image.config), 60)
    assert layer.count("SELECT count(*) FROM manifest_missing_blob WHERE package_id IN (TABLE mine)") == 0
    wait_for_usage(cache)
    assert registry.pull_image(layer.name, "v1") == (image.manifest, image.layers)


def test_retention_deletes_a_partial_index_with_its_stored_child(cluster, upstream):
    cache = Cache(cluster, upstream)
    name, registry = f"{cache.org}/app", cache.owner.registry()
    old, kept = (upstream.put_index("app", tag) for tag in ("old", "kept"))
    for reference in ("old", old.children[0].digest, "kept", kept.children[0].digest):
        ok(registry.manifest(name, reference), 200)
    ok(cache.owner.ask("PUT", f"orgs/{cache.org}/retention", {"protect": ["kept"], "rules": [
        {"name": "old", "tags": ["*"], "untagged": True, "keep": {"pulled_within": "0s"}}]}), 200)
    for table, column in (("manifest", "created_at"), ("tag", "updated_at")):
        cluster.query(f"UPDATE {table} SET {column} = {column} - interval '8 days'")

    def only_the_protected_image_remains():
        cluster.query("UPDATE retention_place SET began_at = '-infinity' WHERE account_id IS NULL")
        versions = cache.owner.get(f"orgs/{cache.org}/packages/container/app/versions")
        return {version["name"] for version in versions} == {kept.digest, kept.children[0].digest}

    wait_for("the rules are not applied", only_the_protected_image_remains, 60)
    wait_for("the config is not collected", lambda: not is_stored(cluster, old.children[0].config), 60)
    assert is_stored(cluster, kept.children[0].config)
    for child in (*kept.children, old.children[0]):
        assert registry.pull_image(name, child.digest) == (child.manifest, child.layers)
