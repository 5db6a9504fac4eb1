"""What follows a package that is renamed, transferred or linked to another repository, and what does not."""

import contextlib
import json

import pytest

from harness.people import Person, enroll, refused
from harness.policy import Jobs, Project, denied
from harness.registry import Registry, ok
from test_apply import new_client  # noqa: F401

SHARES_CLUSTER = True
ELSEWHERE = "https://registry.invalid/copies"


@pytest.fixture(scope="module")
def jobs(cluster):
    with contextlib.closing(Jobs(cluster)) as issuer:
        yield issuer


@pytest.fixture
def project(cluster, jobs):
    return Project(cluster, jobs)


def new_member(project, repository_role=None):
    member = Person(project.cluster)
    enroll(project.cluster, project.org, member.login)
    if repository_role:
        project.owner.do("PUT", f"repos/{project.repository}/collaborators/{member.login}",
                         {"permission": repository_role})
    return member


def rename(project, old, new, person=None):
    (person or project.owner).do("POST", f"{project.package_path(old)}/rename", {"name": new})


def exception(digest, *packages):
    return {"digest": digest, "packages": packages, "reason": "accepted"}


def excepted(project):
    return [one.get("packages") for one in project.owner.get(project.policy_path)["exceptions"]]


def references(project, name, viewer=None):
    return set(project.cluster.query(
        "SELECT r.* FROM package p JOIN account a ON a.id = p.namespace_id, "
        "package_references(p, (SELECT id FROM account WHERE login = %s), NULL) r "
        "WHERE a.login = %s AND p.name = %s", viewer, project.org, name))


def test_exception_follows_a_rename_and_leaves_the_old_name(project):
    image = project.registry.push_image(project.name, "manual", [b"by hand"])
    digest, later = project.pull("manual").headers["Docker-Content-Digest"], project.push("later")
    project.push("v1", name=f"{project.org}/taken")
    project.set_policy(exceptions=[exception(digest, "other", "app")])
    admin = new_member(project, "admin")
    refused(admin.ask("POST", f"{project.path}/rename", {"name": "taken"}), 422)
    assert excepted(project) == [["other", "app"]]
    rename(project, "app", "app2", admin)
    rename(project, "app2", "app3", admin)
    assert excepted(project) == [["other", "app3"]]
    assert not project.owner.get(f"{project.policy_path}/violations").get("former_names")

    project.set_policy(exceptions=[exception(digest, "app3"), exception(later, "app3")])
    for name in "app", "app2", "app3":
        ok(project.reader.manifest(f"{project.org}/{name}", "manual"), 200)
    denied(project.pull("later"), "workflows")  # this exception never named the alias

    project.owner.do("DELETE", f"orgs/{project.org}/package-aliases/app")
    assert project.registry.push_image(project.name, "manual", [b"by hand"]) == image
    denied(project.pull("manual"), "workflows")


def test_exception_ends_at_a_transfer_and_where_the_policy_begins(project):
    digest, other = project.push("manual"), project.push("manual", name=f"{project.org}/test")
    project.set_policy(packages=["app", "prod/*"], exceptions=[exception(digest, "app"), exception(other, "test")])
    rename(project, "test", "prod/test")
    denied(project.reader.manifest(f"{project.org}/prod/test", "manual"), "workflows")
    assert excepted(project) == [["app"]]
    project.owner.do("POST", f"{project.path}/transfer", {"new_owner": project.owner.login})
    assert excepted(project) == []
    denied(project.pull("manual"), "workflows")


def test_protections_gain_the_new_name_and_selections_move(project):
    org, owner = f"orgs/{project.org}", project.owner
    project.push("manual")
    project.set_policy(packages=["app", "ap?"])
    full = [f"!p{n}" for n in range(18)]
    lists = {"one": ["app", "apple"], "others": ["*", "!app"], "full": ["*", "!app", *full]}
    rules = [{"name": name, "tags": ["app"], "keep": {"newest": 1}, "packages": lists[name]} for name in lists]
    owner.do("PUT", f"{org}/retention", {"fixed_tags": ["app:b_?*", "app:built"], "protect": ["app", "app:v*"],
                                         "rules": rules})
    project.hold(project.built)
    token = owner.do("POST", "user/tokens", {"note": "app only", "scopes": ["read:packages"],
                                             "limits": [{"namespace": project.org, "package": "app"}]})
    before = references(project, "app")
    assert {kind for kind, _, _ in before} == {"policy", "retention", "immutable_tags", "hold", "token_limit"}
    assert {name for _, _, name in references(project, "app", new_member(project, "admin").login)} == {
        project.org, "b_?*", "built", "app", "v*", "production"}

    new = f"{project.org}/web"  # it looks like a pattern that begins with the owner by mistake
    rename(project, "app", new)
    assert references(project, new) == before
    assert owner.get(project.policy_path)["packages"] == ["app", new, "ap?"]
    denied(project.reader.manifest(f"{project.org}/{new}", "manual"), "workflows")
    ok(Registry(project.cluster.url(), owner.login, token["token"]).manifest(project.name, "built"), 200)
    retention = owner.get(f"{org}/retention")
    assert retention["fixed_tags"] == ["app:b_?*", f"{new}:b_?*", "app:built", f"{new}:built"]
    assert retention["protect"] == ["app", "app:v*", f"{new}:v*"]
    assert [(one["tags"], one["packages"]) for one in retention["rules"]] == [
        (["app"], [new, "apple"]), (["app"], ["*", "!app", f"!{new}"]), (["app"], ["*", f"!{new}", *full])]
    assert not [one for one in owner.get(f"{org}/patterns") if one["prefix"]]


def test_only_an_owners_rename_changes_a_push_rule_and_none_a_pull_rule(project):
    remotes = f"orgs/{project.org}/remotes"
    for mode in "push", "pull":
        project.owner.do("POST", remotes, {"mode": mode, "url": ELSEWHERE, "packages": ["app"], "active": False})
    rename(project, "app", "app2")
    assert [one["packages"] for one in project.owner.get(remotes)] == [["app2"], ["app"]]
    rename(project, "app2", "app3", new_member(project, "admin"))
    assert [one["packages"] for one in project.owner.get(remotes)] == [["app2"], ["app"]]


def test_role_on_a_name_follows_unless_a_configuration_manages_it(project, client):
    org, member = f"orgs/{project.org}", new_member(project)
    project.owner.do("PATCH", org, {"default_repository_permission": "none"})
    project.owner.do("POST", f"{org}/teams", {"name": "ops"})
    project.owner.do("PUT", f"{org}/teams/ops/memberships/{member.login}", {})

    def roles():
        return [(one["pattern"], one["role"]) for one in project.owner.get(f"{org}/package-roles")]

    for pattern, role in ("app", "write"), ("app2", "read"):
        project.owner.do("POST", f"{org}/package-roles", {"team": "ops", "pattern": pattern, "role": role})
    rename(project, "app", "app2")
    rename(project, "app2", "app3")
    assert roles() == [("app3", "write")]
    project.push("v2", member.registry(), f"{project.org}/app3")

    def apply(name, **fields):
        document = json.dumps({"organizations": {project.org: {
            "packages": {name: fields}, "package_roles": [{"team": "ops", "pattern": name, "role": "write"}],
            "policy": {"mode": "audit", "workflows": project.workflows, "packages": [name],
                       "exceptions": [exception(project.built, name)]}}}})
        client.apply(document, "--name", project.org, "--prune")
        assert client.apply(document, "--name", project.org, "--prune", "--dry-run") == {}

    project.owner.do("PUT", f"{org}/memberships/site-admin", {"role": "admin"})
    apply("app3")
    apply("app4", renamed_from="app3")
    rename(project, "app4", "app5")
    assert roles() == [("app4", "write")]


def test_package_inherits_from_its_new_repository(project):
    org, owner = project.org, project.owner
    owner.do("PATCH", f"orgs/{org}", {"default_repository_permission": "none"})
    owner.do("POST", f"orgs/{org}/repos", {"name": "next", "private": True})
    admin, reader = new_member(project, "admin"), new_member(project)
    for person, role in (admin, "push"), (reader, "pull"):
        owner.do("PUT", f"repos/{org}/next/collaborators/{person.login}", {"permission": role})

    def check(status):
        access = owner.get(f"{project.path}/access")
        assert access["inherits"] and access["people"] == []
        ok(project.pull("built", reader.registry()), *status)

    for person in owner, admin:  # the admin is only a writer afterward
        person.do("PUT", f"{project.path}/repository", {"repository": f"{org}/next"})
        check([200])
        owner.do("PATCH", f"{project.path}/settings", {"repository": "source"})
        check([403, 404])
    admin.do("PATCH", f"{project.path}/settings", {"repository": "next", "visibility": "private"})
    check([200])


def test_restore_takes_its_name_from_an_alias_if_that_is_safe(project):
    org, owner, member = f"orgs/{project.org}", project.owner, new_member(project, "admin")
    owner.do("DELETE", project.path)
    [deleted] = owner.get(f"{org}/deleted-packages")
    by_id, by_name = f"{org}/deleted-packages/{deleted['id']}/restore", f"{project.path}/restore"
    digest = project.push("v1")
    refused(owner.ask("POST", by_id), 409, "rename that package")
    rename(project, "app", "new")
    new, message = project.package_path("new"), f"{project.name} is an alias"

    refused(member.ask("POST", by_name), 409, message)  # not an admin of the renamed package
    owner.do("PUT", f"{new}/holds/production", {"digests": [digest]})
    refused(owner.ask("POST", by_id), 409, message)
    owner.do("DELETE", f"{new}/holds/production")
    owner.do("PUT", f"{new}/retention", {"fixed_tags": ["v1"]})
    refused(owner.ask("POST", by_id), 409, message)
    ok(project.pull("v1"), 200)
    owner.do("PUT", f"{new}/retention", {"fixed_tags": []})

    owner.do("POST", by_name)
    ok(project.pull("built"), 200)
    assert owner.get(f"{new}/aliases") == []
