"""The dialog that copies a version to another package, in a real browser."""

from harness.manifests import Package
from harness.registry import digest_of

SHARES_CLUSTER = True


def test_copy_dialog(cluster, web_program):
    source = Package(cluster)
    [(version, _)] = source.versions().values()
    replaced = digest_of(source.registry.push_image(f"{source.owner.login}/release/en", "latest", [b"old"]))
    web_program("copy", source.owner, version=version, replaced=replaced)
    for locale in "en", "zh":
        assert source.registry.tags(f"{source.owner.login}/release/{locale}") == ["latest"]
