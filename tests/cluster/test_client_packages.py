"""The client's package, version and tag commands, including concurrent changes and interrupted deletions."""

import json
import re

import pytest

from harness.client import push, tags_of
from harness.client import interrupted_command, logged_in_owner, new_shell  # noqa: F401
from harness.manifests import Package
from harness.registry import INDEX, MANIFEST, descriptor, manifest_of, ok

SHARES_CLUSTER = True

pytestmark = pytest.mark.slow


def test_tags_are_moved_rolled_back_and_deleted(packhouse, owner):
    package = f"{owner.login}/app"
    first, second = push(owner, package, "1"), push(owner, package, "2")
    packhouse("tag", "set", package, "prod", "1")
    assert "has no previous version" in packhouse.error("tag", "rollback", package, "prod", "--yes")
    assert f"instead of {first}. Confirm" in packhouse.error("tag", "set", package, "prod", second[:19])
    packhouse("tag", "set", package, "prod", second[:19], "--yes")
    assert packhouse("tag", "rollback", package, "prod", "--dry-run").startswith("Dry run:")
    assert tags_of(packhouse, package)["prod"] == second
    packhouse("tag", "rollback", package, "prod", "--yes")
    assert [change["digest"] for change in packhouse.json("tag", "history", package, "prod")] == [first, second, first]

    delete = ("tag", "delete", package, "prod")
    assert packhouse.on_terminal(*delete, prompt="Type yes", reply="no")[0] == 1
    assert "prod" in tags_of(packhouse, package)
    assert packhouse.on_terminal(*delete, prompt="Type yes", reply="yes")[0] == 0
    assert "prod" not in tags_of(packhouse, package)
    assert first[:19] in packhouse("tag", "history", package, "prod")
    packhouse("tag", "rollback", package, "prod")
    assert tags_of(packhouse, package)["prod"] == first


def test_several_tags_are_deleted_and_the_command_can_be_repeated(packhouse, owner, interrupted):
    package = f"{owner.org}/app"
    for tag in ("a", "b", "c", "v1"):
        push(owner, package, tag)
    packhouse("retention", "set", package, "--immutable", "v*", "--yes")
    delete = ("tag", "delete", "--yes", package, "a", "b", "b", "c")
    assert f"3 tags of {package} will be deleted" in packhouse(*delete, "--dry-run")
    assert f"the tags x, y of {package} were not found; nothing was deleted" in packhouse.error(*delete, "x", "y")
    assert re.search("the tag v1 is immutable.*\nNothing was deleted", packhouse.error(*delete, "v1"))
    assert packhouse.error(*delete, "v1", "--dry-run") == packhouse.error(*delete, "v1")
    assert "not a pattern" in packhouse.error(*delete, "pr-*")
    assert set(tags_of(packhouse, package)) == {"a", "b", "c", "v1"}

    assert interrupted(1, *delete)[0].endswith(f"\ndeleted the tag {package}:a\n")
    assert [tag["name"] for tag in packhouse.json(*delete)] == ["b", "c"]
    repeated = packhouse.attempt(*delete)
    assert repeated.returncode == 0 and "nothing to delete" in repeated.stdout
    assert "skipping c, which is already deleted" in repeated.stderr
    assert set(tags_of(packhouse, package)) == {"v1"}


def test_changes_made_during_a_confirmation_are_not_overwritten(packhouse, owner):
    package = f"{owner.login}/app"
    pushed = [push(owner, package, tag) for tag in ("1", "prod", "prod")]

    def assert_conflict(*words, meanwhile):
        status, screen = packhouse.on_terminal(*words, prompt="Type yes", reply="yes", meanwhile=meanwhile)
        assert status == 1 and "your change was not saved (409)" in screen, screen

    for words in (("rollback", package, "prod"), ("set", package, "prod", "1"), ("delete", package, "prod")):
        assert_conflict("tag", *words, meanwhile=lambda: pushed.append(push(owner, package, "prod")))
        assert tags_of(packhouse, package)["prod"] == pushed[-1]

    rule = ("--tag", "pr-*", "--keep", "1")
    packhouse("retention", "add", package, "first", *rule, "--yes")
    for words in (("add", package, "mine", *rule), ("remove", package, "first"), ("set", package, "--no-protect")):
        theirs = ("retention", "add", package, f"during-{words[0]}", *rule, "--yes")
        assert_conflict("retention", *words, meanwhile=lambda theirs=theirs: packhouse(*theirs))
    rules = packhouse.json("retention", "show", package)["rules"]
    assert [one["name"] for one in rules] == ["first", "during-add", "during-remove", "during-set"]


def test_versions_tagged_during_a_confirmation_are_kept(packhouse, owner):
    package = f"{owner.login}/app"
    digests = {tag: push(owner, package, tag) for tag in ("pr-1", "pr-2", "pr-3", "stable")}

    def confirm(*words, meanwhile=lambda: None):
        return packhouse.on_terminal("version", *words, prompt="Type yes", reply="yes", meanwhile=meanwhile)

    status, screen = confirm("delete", package, "pr-2", "pr-1",
                             meanwhile=lambda: packhouse("tag", "set", package, "prod", "pr-1"))
    assert status == 1 and "nothing was deleted" in screen, screen
    assert tags_of(packhouse, package) == {**digests, "prod": digests["pr-1"]}
    assert confirm("delete", package, "pr-1")[0] == 0

    status, screen = confirm("prune", package, "--tag", "pr-*",
                             meanwhile=lambda: packhouse("tag", "set", package, "prod", "pr-2"))
    assert status == 0 and re.findall(r"skipped \S+@(\S+),", screen) == [digests["pr-2"]], screen
    assert set(tags_of(packhouse, package)) == {"pr-2", "prod", "stable"}
    assert "version prune --tag" in packhouse.error("version", "delete", package, "pr-*")
    assert "digest" not in packhouse.error("version", "delete", package, "b999")


def test_versions_are_pruned_and_previewed(packhouse, owner):
    package = f"{owner.org}/app"
    digests = [push(owner, package, tag) for tag in ("pr-1", "pr-2", "pr-3", "stable")]
    version = packhouse.json("version", "view", package, digests[0])
    assert digests[0] in packhouse("version", "view", package, f"id:{version['id']}")
    assert f"write id:{version['id']}" in packhouse.error("version", "delete", package, version["id"], "--yes")

    rules = '\ufeff{"rules": [{"name": "all", "tags": ["*"], "keep": {"newest": 1}}]}\r\n'
    images = packhouse.json("retention", "preview", owner.org, "--file", "-", "--in", "2d", stdin=rules)
    assert {image["name"] for image in images} == set(digests[:3])
    assert "line 1, column 14: trailing comma" in packhouse.error(
        "retention", "set", owner.org, "--file", "-", stdin='{"rules": [],}')
    packhouse("retention", "set", owner.org, "--file", "-", "--protect", "pr-1", "--yes", stdin=rules)
    packhouse("retention", "remove", owner.org, "all", "--yes")
    stored = packhouse.json("retention", "show", owner.org)
    assert (stored["rules"], stored["protect"]) == ([], ["pr-1"])

    prune = ("version", "prune", package, "--tag", "pr-*", "--keep", "1")
    assert "nothing to delete" in packhouse(*prune, "--older-than", "1 day")
    assert re.search(r"pr-1 +keep \(protected\)", packhouse(*prune, "--dry-run"))
    assert len(tags_of(packhouse, package)) == 4
    assert "deleted 1 version of" in packhouse(*prune, "--yes")
    assert set(tags_of(packhouse, package)) == {"pr-1", "pr-3", "stable"}


def test_a_deferred_deletion_is_counted(packhouse, owner):
    package, registry = f"{owner.org}/app", owner.registry()
    image = registry.push_image(package, "part", [b"layer"])
    for tag, children in (("index", [descriptor(image, MANIFEST)]), ("other", [])):
        index = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": children}).encode()
        ok(registry.put_manifest(package, tag, index, INDEX), 201)
    output = packhouse("version", "delete", package, "part", "--yes")
    assert "keep until its index is deleted" in output and "deleted 1 version of" in output


def test_version_delete_with_parts_deletes_what_no_other_image_needs(packhouse, cluster):
    package = Package(cluster)
    token = {"PACKHOUSE_URL": cluster.url(), "PACKHOUSE_TOKEN": package.owner.token}
    shared, own, tagged, held = package.image(), package.image(), package.image("1-arm64"), package.image()
    other = package.put(INDEX, "2", manifests=[shared])
    package.put(INDEX, "3", manifests=[package.image()])
    kept = set(package.versions()) - {own["digest"]}
    image = package.put(INDEX, "1", manifests=[shared, own, tagged, held])
    signature = package.refer(image)
    package.sign(own)
    ok(package.owner.ask("PUT", f"{package.path}/holds/prod", {"digests": [held["digest"]], "days": 1}))
    before, delete = package.versions(), ("version", "delete", package.name)

    # A hold on one platform protects all parts of the image.
    plan = packhouse.attempt(*delete, "1", "--with-parts", "--force", "--dry-run", **token)
    assert "is held" in plan.stderr and "1 version of" in plan.stdout
    assert plan.stdout.count("keep (protected or pushed again)") == 3
    ok(package.owner.ask("DELETE", f"{package.path}/holds/prod"))
    kept.remove(held["digest"])

    plain = packhouse.attempt(*delete, "1", "--dry-run", "--json", **token)
    assert len(json.loads(plain.stdout)["deleted"]) == 1 and "parts" not in plain.stdout
    assert "leaves 8 parts" in plain.stderr and "--with-parts" in plain.stderr
    done = packhouse.attempt(*delete, signature["digest"], "1", "--with-parts", "--yes", **token)
    assert "keep (shared)" in done.stdout and "keep (tagged)" in done.stdout and "deleted 9 versions" in done.stdout
    assert done.stderr == "" and set(package.versions()) == kept
    assert done.stdout.count(f"deleted {package.name}@{image['digest']}") == 1
    packhouse("version", "restore", package.name, "1", **token)
    assert package.versions() == before

    ok(package.owner.ask("PUT", f"{package.path}/retention", {"fixed_tags": ["3"]}))
    assert "immutable" in packhouse.error(*delete, other["digest"], "3", "--with-parts", "--yes", **token)
    assert package.versions() == before


def test_version_delete_with_parts_deletes_shared_parts_with_the_last_image(packhouse, cluster):
    package = Package(cluster)
    token = {"PACKHOUSE_URL": cluster.url(), "PACKHOUSE_TOKEN": package.owner.token}
    shared = package.image()
    for tag in ("1", "2"):
        package.put(INDEX, tag, manifests=[shared])
    delete = ("version", "delete", package.name, "1", "2", "latest", "--with-parts", "--yes")
    assert "add --force" in packhouse.error(*delete, **token)
    assert "deleted 4 versions" in packhouse(*delete, "--force", **token) and package.versions() == {}


def test_packages_are_renamed_transferred_and_unlinked(packhouse, owner):
    push(owner, f"{owner.login}/old", "1")
    packhouse("repo", "add", f"{owner.login}/source")
    packhouse("package", "link", f"{owner.login}/old", f"{owner.login}/source")
    packhouse("package", "unlink", f"{owner.login}/old")
    assert not packhouse.json("package", "view", f"{owner.login}/old").get("repository")
    packhouse("repo", "remove", f"{owner.login}/source", "--yes")
    assert packhouse.json("repo", "list", owner.login) == []
    packhouse("package", "rename", f"{owner.login}/old", "new")
    packhouse("package", "transfer", f"{owner.login}/new", owner.org, "--yes")
    assert [package["name"] for package in packhouse.json("package", "list", owner.org)] == ["new"]


def test_former_names_are_reported(packhouse, owner):
    old, new = f"{owner.org}/deep/er", f"{owner.org}/deep/est"
    push(owner, old, "1")
    assert packhouse("package", "rename", old, new) == f"renamed {old} to {new}\n"
    for words in (["package", "view", old], ["tag", "list", old], ["package", "unlink", old]):
        assert f"the package {old} was renamed to {new} " in packhouse.error(*words)


def test_interrupted_version_delete_reports_and_resumes(packhouse, owner, interrupted):
    package = f"{owner.org}/app"
    digests = {tag: push(owner, package, tag) for tag in ("a", "b", "c", "stable")}
    delete = ("version", "delete", package, "a", digests["b"][7:19], "c", "--yes")
    assert interrupted(1, *delete)[0].endswith(f"\ndeleted {package}@{digests['a']} (a)\n")
    assert interrupted(1, *delete, "--json") == (
        "", f"packhouse: skipping a, which is already deleted\ndeleted {package}@{digests['b']} (b)\n")
    assert f"the versions x, y of {package} were not found" in packhouse.error(*delete, "x", "y")
    assert set(tags_of(packhouse, package)) == {"c", "stable"}
    assert "deleted 1 version of" in packhouse(*delete)
    assert "nothing to delete" in packhouse(*delete)
    assert set(tags_of(packhouse, package)) == {"stable"}


def test_interrupted_prune_has_printed_its_plan(packhouse, owner, interrupted):
    package = f"{owner.org}/app"
    digests = {tag: push(owner, package, tag) for tag in ("pr-1", "pr-2", "stable")}
    prune = ("version", "prune", package, "--tag", "pr-*", "--yes")
    assert sorted(re.findall(r"(\S+) +delete\n", interrupted(0, *prune)[0])) == ["pr-1", "pr-2"]
    assert {f"deleted {package}@{digests[tag]} ({tag})" for tag in ("pr-1", "pr-2")} < set(
        packhouse(*prune).splitlines())


def test_image_references_and_bare_digests_are_accepted(cluster, packhouse, owner):
    package, host = f"{owner.org}/deep/app", cluster.url().partition("//")[2]
    digest = push(owner, package, "1")
    push(owner, f"{owner.org}/other", "1")
    short = digest[7:19]
    for words in ([short], [short.upper()], [digest[7:]], [f"{package}:1"], [f"{host}/{package}@{digest}"],
                  [f"{package}:1", owner.org], ["deep/app", owner.org], [f" {digest} "], ["app:1", owner.org],
                  [f"app@{digest}", owner.org]):
        assert [one["name"] for one in packhouse.json("package", "list", "--search", *words)] == ["deep/app"], words
    for text in ("deep/app", "deep/app:1"):
        assert package in packhouse("package", "list", "--search", text).split()
    assert packhouse.json("version", "view", f"{host}/{package}", short)["name"] == digest
    for reference in (f"{package}:1", f"{host}/{package}:1", f"{package}@{digest}", f"{package}:ignored@{digest}"):
        assert packhouse.json("version", "view", reference)["name"] == digest
    for incomplete in (package, f"{host}/{package}", f"{package}:"):
        assert re.search("version latest of|digest is empty", packhouse.error("version", "view", incomplete))
    for too_short in (digest[:12], "abcdef1"):
        assert "at least 7 hexadecimal digits" in packhouse.error("version", "view", package, too_short)
    assert "is not in the registry" in packhouse.error("package", "delete", f"other.invalid/{package}", "--yes")

    # A tag that resembles another version's digest selects the tagged version, also in a repeated deletion.
    tagged = push(owner, package, short)
    assert packhouse.json("version", "view", package, short)["name"] == tagged
    for _ in range(2):
        packhouse("version", "delete", package, short, "--force", "--yes")
    assert tags_of(packhouse, package) == {"1": digest}
    assert "It is deleted. To restore it" in packhouse.error("version", "view", package, tagged[:19])


def test_deleting_all_tagged_versions_needs_force(packhouse, owner):
    package = f"{owner.org}/app"
    digests = [push(owner, package, tag) for tag in ("1", "2")]
    signature = digests[0].replace(":", "-") + ".sig"
    registry = owner.registry()
    registry.push_blob(package, b"{}")
    blob = descriptor(b"{}", "application/vnd.dev.cosign.simplesigning.v1+json")
    ok(registry.put_manifest(package, signature, json.dumps(
        {**json.loads(manifest_of(b"{}", [])), "layers": [blob]}).encode()), 201)
    for option in ("--dry-run", "--yes"):
        assert "add --force" in packhouse.error("version", "delete", package, "1", "2", option)
    assert set(tags_of(packhouse, package)) == {"1", "2", signature}

    pruned = packhouse("version", "prune", package, "--tag", "1", "--dry-run")
    assert re.search(rf"{signature} +delete with \d+", pruned) and "2 versions of" in pruned
    assert "deleted 2 versions" in packhouse("version", "delete", package, "1", "2", "--force", "--yes")


def test_version_show_marks_a_truncated_platform_list(packhouse, cluster):
    package = Package(cluster)
    package.put(INDEX, "all", manifests=[{**package.image(), "platform": {"os": "linux", "architecture": f"cpu{n}"}}
                                         for n in range(101)])
    assert "(the list is limited to 100)" in packhouse(
        "version", "show", f"{package.name}:all", PACKHOUSE_URL=cluster.url(), PACKHOUSE_TOKEN=package.owner.token)
