"""The dialogs that block a version and lift the block, in a real browser."""

from harness.delay import DAY, DelayingCache
from harness.manifests import Package
from harness.registry import ok
from harness.rules import Side

SHARES_CLUSTER = True


def test_block_dialogs(cluster, upstream, web_program):
    package = Package(cluster)
    [(version, _)] = package.versions().values()
    cache, index = DelayingCache(cluster, upstream, delay=DAY, **upstream.login), upstream.put_index("app", "latest")
    cache.served()
    Side.put_tag(upstream, "copy", "1", index.children[0])
    ok(cache.registries[1].manifest(f"{cache.org}/copy", "1"), 200)
    cache.move()
    Side.put_tag(upstream, "app", "latest", index)
    cache.served()
    ok(cluster.admin("PUT", f"orgs/{cache.org}/memberships/{package.owner.login}", {"role": "admin"}), 200)
    web_program("blocks", package.owner, version=version, cache=cache.org)
    blocks = cache.owner.get(f"orgs/{cache.org}/policy/blocks")
    assert {one["digest"] for one in blocks} == {index.digest, index.children[0].digest}
    assert package.owner.get("user/policy/blocks") == []


def test_site_admin_chooses_the_scope(cluster, web_program):
    package = Package(cluster)
    [(version, _)] = package.versions().values()
    ok(cluster.admin("PUT", f"users/{package.owner.login}/site_admin"), 204)
    web_program("blocks", package.owner, version=version, site_admin=True)
    assert package.owner.get("user/policy/blocks") == []
    ok(cluster.admin("DELETE", f"users/{package.owner.login}/site_admin"), 204)
