"""The dialog that copies a version to another package, in a real browser."""

from harness.manifests import Package

SHARES_CLUSTER = True


def test_copy_dialog(cluster, web_program):
    source = Package(cluster)
    [(version, _)] = source.versions().values()
    web_program("copy", source.owner, version=version)
    for locale in "en", "zh":
        assert source.registry.tags(f"{source.owner.login}/release/{locale}") == ["latest"]
