"""Restoring and purging selections of deleted images, and the explanations of failed pulls."""

import pytest

from harness.client import logged_in_owner, new_shell, push, tags_of  # noqa: F401
from harness.manifests import Package
from harness.people import Person, enroll, invalid, refused, walk
from harness.registry import INDEX, ok
from harness.run import wait_for

SHARES_CLUSTER = True


@pytest.fixture(name="package")
def a_package(cluster):
    return Package(cluster)


def post(package, verb, **body):
    return ok(package.owner.ask("POST", f"{package.path}/versions/{verb}", body), 200).json()


def deleted(package, query=""):
    return {one["name"] for one in package.owner.get(f"{package.path}/versions?state=deleted&per_page=100{query}")}


def digests(*manifests):
    return {one["digest"] for one in manifests}


def reasons(result):
    return {one["name"]: one["reason"] for one in result["refused"]}


def test_image_is_purged_with_the_parts_that_no_other_image_has(package):
    shared, own, tagged = package.image(), package.image(), package.image("amd64")
    first = package.put(INDEX, "v1", manifests=[shared, own, tagged])
    second = package.put(INDEX, "v2", manifests=[shared])
    package.sign(first)
    package.sign(own)
    ids = {digest: number for digest, (number, _) in package.versions().items()}
    post(package, "delete", tags=["v*", "amd64"])
    assert deleted(package, "&parts=false") == digests(first, second, tagged)
    before = deleted(package)
    assert reasons(post(package, "purge", ids=[ids[own["digest"]]])) == {own["digest"]: "needed"}

    preview = post(package, "purge", tags=["v*", "!v2"], dry_run=True)
    assert [(one["tags"], one["parts"]) for one in preview["images"]] == [(["v1"], 11)]
    assert preview["freed_size"] == 0 and deleted(package) == before
    assert post(package, "purge", tags=["v1"])["images"] == preview["images"]
    assert deleted(package) == digests(second, shared, tagged)
    log = package.cluster.query("SELECT count(*) FROM audit WHERE action = 'manifest.purge' AND package_id = %s",
                                package.owner.get(package.path)["id"])
    assert log[0][0] == 12
    assert [one["parts"] for one in post(package, "restore", tags=["v2"])["images"]] == [1]


def test_purge_respects_holds_and_blocks_unless_forced(package):
    held, blocked, restored = (package.image(tag) for tag in ("held", "blocked", "restored"))
    package.restore(package.delete(restored))
    ok(package.owner.ask("PUT", f"{package.path}/holds/prod", {"digests": [held["digest"]], "days": 7}), 200)
    ok(package.owner.ask("PUT", f"user/policy/blocks/{blocked['digest']}", {"reason": "malware"}))
    for image in (held, blocked, restored):
        package.delete(image, force=image is held)
    assert reasons(post(package, "purge", all=True)) == {held["digest"]: "held", blocked["digest"]: "blocked"}
    assert deleted(package) == digests(held, blocked)
    post(package, "purge", all=True, force=True)
    assert not deleted(package)


def test_broad_selection_undoes_no_revocation(package):
    signature = package.refer(package.image("v1"))
    number = package.delete(signature, "revoke")
    for verb in ("restore", "purge"):
        assert reasons(post(package, verb, all=True)) == {signature["digest"]: "revoked"}
    post(package, "restore", ids=[number])
    assert not deleted(package)


def tag_digest(package, tag):
    return package.registry.manifest(package.name, tag).headers.get("Docker-Content-Digest")


def set_tag(package, tag, image):
    content = package.registry.manifest(package.name, image["digest"]).content
    ok(package.registry.put_manifest(package.name, tag, content), 201)


def as_owner(package, packhouse, *arguments):
    return packhouse.json("version", *arguments, PACKHOUSE_URL=package.cluster.url(),
                          PACKHOUSE_TOKEN=package.owner.token)


def test_tag_returns_to_its_last_selected_holder(package, packhouse):
    first, second = package.image("stable"), package.image("stable")
    number = package.delete(second)
    set_tag(package, "stable", first)
    package.delete(first)
    assert "tags_in_use" not in post(package, "restore", ids=[number], dry_run=True)["images"][0]
    plan = post(package, "restore", all=True, dry_run=True)
    assert [one.get("tags_in_use") for one in plan["images"]] == [["stable"], None]
    as_owner(package, packhouse, "restore", package.name, "--since", "1h", "--yes")
    assert tag_digest(package, "stable") == first["digest"] and not deleted(package)


def test_tag_returns_to_the_platform_that_lost_it_last(package, packhouse):
    platforms = [package.image(), package.image()]
    indexes = [package.put(INDEX, None, manifests=[platform]) for platform in platforms]
    for platform in reversed(platforms):
        set_tag(package, "amd64", platform)
        package.delete(platform)
    for index in indexes:
        package.delete(index)
    as_owner(package, packhouse, "restore", package.name, "--all", "--yes")
    assert tag_digest(package, "amd64") == platforms[0]["digest"]


def test_undoing_a_run_restores_no_tag_of_another_run(package, packhouse):
    platform = package.image("amd64")
    index = package.put(INDEX, "v1", manifests=[platform])
    package.delete(platform)
    package.delete(index)
    later, earlier = (run["id"] for run in package.owner.get(f"{package.path}/versions/deletion-runs"))
    as_owner(package, packhouse, "restore", package.name, "--run", later, "--yes")
    assert [tag_digest(package, name) for name in ("v1", platform["digest"], "amd64")] == [
        index["digest"], platform["digest"], None]
    post(package, "restore", run=earlier)
    assert tag_digest(package, "amd64") == platform["digest"] and not deleted(package)


def test_selection_and_permissions_are_checked(package, cluster):
    for body, field in (({}, "all"), ({"all": True, "run": "x"}, "all"), ({"deleted_since": "x"}, "deleted_since"),
                        ({"all": True, "cursor": "x"}, "cursor"), ({"ids": []}, "ids")):
        assert package.owner.ask("POST", f"{package.path}/versions/purge", body).json()["errors"][0]["field"] == field
    invalid(package.owner.ask("GET", f"{package.path}/versions/last-deletion?reference=a/b"), "reference", "invalid")
    other, number = Package(cluster), package.delete(package.image("v1"))
    for verb in ("restore", "purge"):
        assert post(other, verb, ids=[number])["images"] == []
    assert post(package, "purge", deleted_since="2999-01-01T00:00:00Z")["images"] == []
    path = f"users/{package.owner.login}/packages/container/app"
    ok(package.owner.ask("PUT", f"{path}/access/users/{other.owner.login}", {"role": "write"}))
    refused(other.owner.ask("GET", f"{path}/versions/deletion-runs"), 403, "admin")
    ok(package.owner.ask("PUT", f"{path}/access/users/{other.owner.login}", {"role": "admin"}))
    refused(other.owner.ask("POST", f"{path}/versions/purge", {"all": True}), 403, "Only owners")
    assert len(deleted(package)) == 1


def test_round_of_retention_rules_is_one_run(package):
    for tag in ("pr-1", "pr-2"):
        package.sign(package.image(tag))
    package.delete(package.image("other"))
    before = package.versions()
    for table, column in (("manifest", "created_at"), ("tag", "updated_at")):
        package.cluster.query(f"UPDATE {table} SET {column} = {column} - interval '3 days' WHERE package_id = %s"
                              " RETURNING 1", package.owner.get(package.path)["id"])
    rules = {"rules": [{"name": "old", "tags": ["pr-*"], "keep": {"newest": 0}}]}
    ok(package.owner.ask("PUT", f"{package.path}/retention", rules), 200)

    def only_latest_is_left():
        # As after a restart, another keeper has made the previous round.
        package.cluster.query("UPDATE retention_place SET began_at = '-infinity', keeper = 1, seen_at = now()"
                              " WHERE account_id IS NULL RETURNING 1")
        return len(package.versions()) == 1

    wait_for("the rule has not deleted the images", only_latest_is_left)
    ok(package.owner.ask("PUT", f"{package.path}/retention", {"rules": []}), 200)
    run, earlier = package.owner.get(f"{package.path}/versions/deletion-runs")
    assert (run["automatic"], run["versions"], run["tags"]) == (True, 12, ["pr-2", "pr-1"])
    assert earlier["deleted_by"]["login"] == package.owner.login
    assert len(post(package, "restore", run=run["id"])["images"]) == 2
    assert package.versions() == before


def test_client_undoes_one_command_and_previews_the_space(packhouse, owner):
    name = f"{owner.login}/app"
    for tag in ("keep", "a", "b", "c"):
        owner.registry().push_image(name, tag, [tag.encode() * 100000])
    packhouse("version", "delete", name, "a", "--yes")
    packhouse("version", "delete", name, "b", "c", "--yes")
    assert [run["versions"] for run in packhouse.json("version", "deletions", name)] == [2, 1]
    moved = push(owner, name, "c")
    run = packhouse.json("version", "deletions", name)[0]["id"]
    assert "without c, now on another version" in packhouse("version", "restore", name, "--run", run, "--yes")
    assert "is held" not in packhouse.attempt("version", "delete", f"{name}:b", "--dry-run").stderr
    assert set(tags_of(packhouse, name)) == {"keep", "b", "c"} and tags_of(packhouse, name)["c"] == moved

    deletion = packhouse.json("version", "prune", name, "--tag", "b*", "--dry-run")
    purge = packhouse.json("version", "purge", name, "--all", "--dry-run")
    assert 100000 <= purge["freed_size"] < 101000 and purge["freed_at"] < deletion["freed_at"]
    assert "cannot be undone. Confirm with --yes" in packhouse.error("version", "purge", f"{name}:a")
    assert f"purged 1 image of {name}" in packhouse("version", "purge", f"{name}:a", "--yes")
    assert "nothing to restore" in packhouse("version", "restore", name, "--since", "1h")


@pytest.mark.parametrize("verb", ["purge", "restore"])
def test_repeated_command_affects_no_other_deletion(packhouse, owner, verb):
    name = f"{owner.login}/app"
    push(owner, name, "keep")
    for content in (b"older", b"newer"):
        owner.registry().push_image(name, "t", [content])
        packhouse("version", "delete", name, "t", "--yes")
    newer, older = (run["id"] for run in packhouse.json("version", "deletions", name))
    plan = packhouse.json("version", "restore", name, "--tag", "t", "--dry-run")
    assert [image.get("tags_in_use") for image in plan["images"]] == [None, ["t"]]

    command = ("version", verb, name)
    assert "matches several versions" in packhouse.error(*command, "t", "--yes")
    for options in ((), ("--yes",)):
        assert f"give --run {newer} instead" in packhouse.error(*command, "--run", "last", *options)
    assert len(packhouse.json(*command, "--run", "last", "--dry-run")["images"]) == 1
    assert "the ID is wrong" in packhouse.error(*command, "--run", newer[:12], "--yes")
    assert "nothing to" in packhouse(*command, "--run", newer, "--tag", "other", "--yes")
    assert packhouse.on_terminal(*command, "--run", "last", prompt="Type yes", reply="yes")[0] == 0
    assert "already restored or purged" in packhouse.error(*command, "--run", newer, "--yes")
    assert [run["id"] for run in packhouse.json("version", "deletions", name)] == [older]


def test_purge_preview_omits_layers_of_the_same_owners_packages(package, cluster):
    def freed():
        return post(package, "purge", all=True, dry_run=True)["freed_size"] // 100000

    owner, stranger, layer = package.owner, Person(cluster), b"promoted" * 12500
    package.registry.push_image(package.name, "v1", [layer])
    post(package, "delete", tags=["v1"])
    stranger.registry().push_image(f"{stranger.login}/app", "v1", [layer])
    assert freed() == 1
    owner.registry().push_image(f"{owner.login}/release", "v1", [layer])
    assert freed() == 0
    limit = "UPDATE token SET limited = %s WHERE account_id = (SELECT id FROM account WHERE login = %s) RETURNING id"
    (token,), *_ = cluster.query(limit, True, owner.login)
    assert cluster.query("SELECT purge_frees(ROW(NULL, %s, NULL, NULL), p.id, ARRAY(SELECT id FROM manifest"
                         " WHERE package_id = p.id AND deleted_at IS NOT NULL)) >= 100000 FROM package p"
                         " JOIN account a ON a.id = p.namespace_id WHERE a.login = %s AND p.name = 'app'",
                         token, owner.login) == [(True,)]
    cluster.query(limit, False, owner.login)
    ok(owner.ask("DELETE", "user/packages/container/release"), 204)
    assert freed() == 0
    ok(owner.ask("POST", "user/packages/container/release/purge"), 204)
    assert freed() == 1


def test_failed_pull_names_a_deleted_package_only_to_its_admins(package, cluster):
    reader = Person(cluster)
    ok(package.owner.ask("PUT", f"{package.path}/access/users/{reader.login}", {"role": "read"}))
    ok(package.owner.ask("DELETE", package.path), 204)
    response = ok(package.registry.manifest(package.name, "latest"), 404)
    assert "NAME_UNKNOWN" in response.text and f"`packhouse package restore {package.name}`" in response.text
    for person in (reader, Person(cluster)):
        assert "delet" not in ok(person.registry().manifest(package.name, "latest"), 403).text
    ok(package.owner.ask("POST", f"{package.path}/purge"), 204)
    assert "delet" not in ok(package.registry.manifest(package.name, "latest"), 404).text


def test_failed_pull_of_a_former_name_reveals_no_more_than_a_push(cluster):
    owner, member = Person(cluster), Person(cluster)
    org = f"{owner.login}-org"
    ok(cluster.admin("POST", "admin/organizations", {"login": org, "admin": owner.login}), 201)
    enroll(cluster, org, member.login)
    owner.registry().push_image(f"{org}/old", "v1", [b"layer"])
    ok(owner.ask("POST", f"orgs/{org}/packages/container/old/rename", {"name": "secret"}))
    pull = ok(member.registry().manifest(f"{org}/old", "v1"), 403).text
    with pytest.raises(AssertionError, match=f"write role on the package {org}/old"):
        member.registry().push_image(f"{org}/old", "v2", [b"layer"])
    assert f"read role on the package {org}/old" in pull and "secret" not in pull


def test_failed_pull_explains_a_deletion_to_those_who_may_know(package, cluster):
    def message(reference, registry=package.registry):
        (error,) = ok(registry.manifest(package.name, reference), 404).json()["errors"]
        assert error["code"] == "MANIFEST_UNKNOWN"
        return error["message"]

    image, untagged = package.image("old"), package.image("moved")
    number = package.delete(image)
    ok(package.owner.ask("DELETE", f"{package.path}/tags/moved"), 204)
    other = Package(cluster)
    other.delete(other.image("typo"))
    assert message("typo") == "manifest unknown"
    for reference in ("old", image["digest"]):
        assert f"{reference} was deleted at 2" in message(reference)
        assert f"`packhouse version restore {package.name}@{image['digest']}`" in message(reference)
    assert f"{untagged['digest']} still exists" in message("moved")

    stranger = Person(cluster).registry()
    assert ok(stranger.manifest(package.name, "old"), 403).text.count("delet") == 0
    ok(package.owner.ask("PUT", f"{package.path}/visibility", {"visibility": "public"}))
    assert "was deleted at" in message("old", stranger) and "restore" not in message("old", stranger)
    assert message(image["digest"], stranger) == message("old", cluster.anonymous()) == "manifest unknown"

    post(package, "purge", ids=[number])
    assert message("old").endswith("can no longer be restored")


def test_failed_pull_names_a_renamed_package_only_to_those_with_a_role(package, cluster):
    reader, stranger = Person(cluster), Person(cluster)
    ok(package.owner.ask("PUT", f"{package.path}/access/users/{reader.login}", {"role": "read"}))
    ok(package.owner.ask("POST", f"{package.path}/rename", {"name": "new"}))
    ok(package.owner.ask("DELETE", f"user/packages/container/new/aliases/{package.owner.login}/app"), 204)
    for person, status, told in ((package.owner, 404, True), (reader, 403, True), (stranger, 403, False)):
        response = ok(person.registry().manifest(package.name, "latest"), status)
        assert (f"was renamed to {package.owner.login}/new" in response.text) == told


@pytest.mark.large
def test_selection_spans_pages(package, packhouse, cluster):
    token = {"PACKHOUSE_URL": cluster.url(), "PACKHOUSE_TOKEN": package.owner.token}
    for number in range(350):
        package.put(INDEX, f"pr-{number}", manifests=[package.image(), package.image()])
    prune = ("version", "prune", package.name, "--tag", "pr-*", "--yes")
    packhouse(*prune, **token)
    (run,) = package.owner.get(f"{package.path}/versions/deletion-runs")
    assert run["versions"] == 1050
    assert len(walk(package.owner, f"{package.path}/versions?state=deleted&parts=false&per_page=100&after=")) == 350
    assert "restored 111 images" in packhouse("version", "restore", package.name, "--tag", "pr-1*", "--yes", **token)
    assert "purged 239 images" in packhouse("version", "purge", package.name, "--run", run["id"], "--yes", **token)
    assert not deleted(package)
