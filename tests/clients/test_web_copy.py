"""The dialog that copies a version to another package, in a real browser."""

from harness.copied_links import source_label, treat_as_earlier_copies
from harness.manifests import Package
from harness.registry import Registry, digest_of, ok
from harness.rules import Side

SHARES_CLUSTER = True


def test_copy_dialog(cluster, web_program):
    source = Package(cluster)
    [(version, _)] = source.versions().values()
    replaced = digest_of(source.registry.push_image(f"{source.owner.login}/release/en", "latest", [b"old"]))
    source.registry.push_image(f"{source.owner.login}/fixed", "latest", [b"old"])
    source.owner.do("PUT", "user/packages/container/fixed/retention", {"fixed_tags": ["lat*"]})
    workflows = [{"repository": f"{source.owner.login}/source"}]
    developer = Registry(cluster.url(), source.owner.login, cluster.new_token(source.owner.login, ["repo"]))
    ok(developer.call("POST", "/api/v3/user/repos", json={"name": "source"}), 201)
    source.owner.do("PUT", "user/policy", {"mode": "enforce", "packages": ["release/*"], "workflows": workflows,
                                           "exceptions": [{"digest": replaced, "reason": "approved"}]})
    labels = source_label(f"{cluster.url()}/{source.owner.login}/source")
    treat_as_earlier_copies(cluster, Side(source.registry, source.owner.login).put_image("linked", "v1", labels=labels))
    web_program("copy", source.owner, version=version, replaced=replaced)
    for locale in "en", "zh":
        assert source.registry.tags(f"{source.owner.login}/release/{locale}") == ["latest"]
