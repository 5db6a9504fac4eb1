"""Indirect ways in which a token could act beyond its scopes, its limits or single sign-on."""

import pytest
import requests

from harness.cluster import User
from harness.mock import Mock
from harness.org_world import SCOPES
from harness.people import Person, refused
from harness.registry import ok
from test_no_rise import World, later, narrow

SHARES_CLUSTER = True

RULES = {"rules": [{"name": "all", "tags": ["*"], "keep": {"newest": 1}}]}


@pytest.fixture
def world(cluster):
    return World(cluster)


def holder(world, token):
    person = Person.__new__(Person)
    person.cluster, person.token, person.registry = world.cluster, token, User(world.cluster, "ci", token).registry
    return person


def limited_to_app(world):
    return narrow(world, limits=[{"namespace": world.org, "package": "app"}])


def robot_of(world):
    world.ann.do("POST", f"orgs/{world.org}/robots", {"name": "ci"})
    return holder(world, world.ann.do("POST", f"orgs/{world.org}/robots/ci/tokens",
                                      {"scopes": ["write:packages"]})["token"])


def workflow_of(world, creator, repository):
    return holder(world, creator.do("POST", f"repos/{repository}/workflow-tokens",
                                    {"permissions": {"packages": "write"}})["token"])


def catalog(who):
    return ok(who.registry().call("GET", "/v2/_catalog?n=1000"), 200).json()["repositories"]


def test_tokens_outlive_the_session_that_creates_them(world):
    cluster, login, password = world.cluster, world.ann.login, "correct horse battery"
    link = ok(cluster.admin("POST", f"admin/users/{login}/password-setup"), 201).json()["setup_token"]
    browser, api = requests.Session(), f"{cluster.url()}/api/v3"
    browser.headers["Origin"] = cluster.url()
    ok(browser.put(f"{api}/password", json={"setup_token": link, "password": password}, timeout=60), 204)
    ok(browser.post(f"{api}/session", json={"login": login, "password": password}, timeout=60), 201)
    cluster.query("UPDATE token SET expires_at = now() + interval '10 min' WHERE kind = 5 AND account_id ="
                  " (SELECT id FROM account WHERE login = %s) RETURNING 1", login)
    assert ok(browser.post(f"{api}/user/tokens", json={}, timeout=60), 201).json()["expires_at"] is None
    job = ok(browser.post(f"{api}/repos/{world.org}/bobs/workflow-tokens", json={}, timeout=60), 201).json()
    assert job["expires_at"] > later(minutes=30)


def test_limited_token_manages_only_itself(world):
    limits = [{"namespace": world.ann.login}]
    own, other = (world.ann.do("POST", "user/tokens", {"scopes": SCOPES, "limits": limits}) for _ in range(2))
    limited = holder(world, own["token"])
    for method, path in (("GET", "user/tokens"), ("GET", "user/sessions"), ("GET", "user/sso"),
                         ("GET", f"user/tokens/{other['id']}"), ("DELETE", f"user/tokens/{other['id']}")):
        refused(limited.ask(method, path), 403, "limited")
    refused(limited_to_app(world).ask("GET", f"{world.app}/access/explain?token={other['id']}"), 403, "limited")
    assert limited.get(f"user/tokens/{own['id']}")["limits"] == own["limits"]
    ok(limited.ask("DELETE", f"user/tokens/{own['id']}"), 204)


def test_misspelled_limit_does_not_widen_the_token(world):
    limits = [{"namespace": world.org, "pakage": "app"}]
    refused(world.ann.ask("POST", "user/tokens", {"limits": limits}), 422, "limits")


def test_limited_token_renames_only_within_its_limits(world):
    refused(limited_to_app(world).ask("POST", f"{world.app}/rename", {"name": "base"}), 403, "limited")
    both = narrow(world, limits=[{"namespace": world.org, "package": name} for name in ("app", "base")])
    both.do("POST", f"{world.app}/rename", {"name": "base"})
    both.do("POST", f"orgs/{world.org}/packages/container/base/rename", {"name": "app"})


def test_limits_of_a_workflow_token_apply_to_lists_and_deleted_packages(world):
    ann, org = world.ann, world.org
    ann.do("POST", "user/repos", {"name": "own"})
    for name in ("internal", "listed", "shared"):
        world.push(ann, name, "v1")
        ann.do("PUT", f"orgs/{org}/packages/container/{name}/visibility",
               {"visibility": "public" if name == "shared" else "internal"})
    shared = f"orgs/{org}/packages/container/shared"
    ann.do("PUT", f"{shared}/access/actions/{ann.login}/own", {"role": "admin"})
    ann.do("DELETE", shared)
    parent = narrow(world, limits=[{"namespace": ann.login}, *({"namespace": org, "package": name}
                                                               for name in ("app", "listed"))])
    job = workflow_of(world, parent, f"{ann.login}/own")
    assert [name for name in catalog(job) if name.startswith(f"{org}/")] == [f"{org}/listed"]
    refused(job.ask("POST", f"{shared}/restore"), 404)
    ok(workflow_of(world, ann, f"{ann.login}/own").ask("POST", f"{shared}/restore"), 204)


def test_single_sign_on_exempts_only_own_robots_and_repositories(world):
    other, name = World(world.cluster), f"{world.org}/app"
    world.ann.do("PUT", f"{world.app}/visibility", {"visibility": "internal"})
    own = [robot_of(world), workflow_of(world, world.ann, f"{world.org}/bobs")]
    foreign = [robot_of(other), workflow_of(other, other.ann, f"{other.org}/bobs"),
               holder(other, other.ann.do("POST", f"repos/{other.org}/bobs/codespace-tokens")["token"])]
    for who in foreign:
        ok(who.registry().manifest(name, "v1"), 200)
    world.cluster.query("UPDATE account SET sso_required = true WHERE login = %s RETURNING 1", world.org)
    for who in own:
        ok(who.registry().manifest(name, "v1"), 200)
        assert name in catalog(who)
    for who in foreign:
        assert "organization's own robots or repositories" in ok(who.registry().manifest(name, "v1"), 403).text
        assert name not in catalog(who)


@pytest.mark.parametrize("protected_in", ["package", "organization"])
def test_removing_protection_from_rules_needs_delete_scope(world, protected_in):
    paths = [f"{world.app}/retention", f"orgs/{world.org}/retention"]
    protection, rules = paths if protected_in == "package" else reversed(paths)
    writer = narrow(world, scopes=["write:packages", "admin:org"])
    strict = {"protect": ["v1"], "fixed_tags": ["v2"], "minimum_age": "7d"}
    weaker = [{"protect": []}, {"protect": ["v2"]}, {"fixed_tags": []}, {"minimum_age": "24h"}]
    for body in (strict, *weaker, strict):  # without rules, nothing can be deleted
        writer.do("PUT", protection, body)
    world.ann.do("PUT", rules, RULES)
    for body in weaker:
        refused(writer.ask("PUT", protection, body), 403, "delete:packages")
    writer.do("PUT", protection, {"protect": ["v0", "v1"], "minimum_age": "8d"})
    world.ann.do("PUT", protection, RULES)
    refused(writer.ask("PUT", paths[0], {"rules": []}), 403, "delete:packages")
    world.ann.do("PUT", protection, weaker[0])


def test_organization_scope_alone_reaches_no_packages_or_repositories(world):
    org, admin, receiver = f"orgs/{world.org}", narrow(world, scopes=["admin:org"]), Mock()
    hook = {"active": False, "config": {"url": receiver.url, "format": "harbor"}}
    path = f"{org}/hooks/{world.ann.do('POST', f'{org}/hooks', hook)['id']}"
    for request in (("POST", f"{org}/retention/preview", RULES), ("GET", f"{org}/storage?include=packages"),
                    ("POST", f"{org}/hooks", hook), ("PATCH", path, hook), ("PATCH", f"{path}/config", hook["config"]),
                    ("GET", f"{path}/deliveries/1")):
        refused(admin.ask(*request), 403, "read:packages")
    refused(admin.ask("POST", f"{org}/teams", {"name": "crew", "repo_names": [f"{world.org}/bobs"]}), 403, "scope repo")
    assert len(admin.get(f"{org}/hooks")) == 1
    admin.do("DELETE", path)
    receiver.close()


def test_purge_by_id_needs_the_same_scopes_as_by_name(world):
    path = f"orgs/{world.org}/deleted-packages/{world.ann.get(world.app)['id']}/purge"
    world.ann.do("DELETE", world.app)
    refused(narrow(world, scopes=["delete:packages"]).ask("POST", path), 403, "read:packages")


def test_site_admin_needs_the_scope_to_remove_a_member(world):
    cluster, third = world.cluster, world.cluster.new_user()
    world.enroll(third.login)
    ok(cluster.admin("PUT", f"users/{world.bob.login}/site_admin"), 204)
    response = world.bob.ask("DELETE", f"orgs/{world.org}/members/{third.login}")
    ok(cluster.admin("DELETE", f"users/{world.bob.login}/site_admin"), 204)
    refused(response, 403, "must be an owner")
    world.bob.do("DELETE", f"orgs/{world.org}/members/{world.bob.login}")


def test_private_repository_is_hidden_from_callers_without_access(world):
    ann, full_name = world.ann, f"{world.org}/hidden-source"
    ann.do("PATCH", f"orgs/{world.org}", {"default_repository_permission": "none"})
    ann.do("POST", f"orgs/{world.org}/repos", {"name": "hidden-source", "private": True})
    ann.do("PUT", f"{world.app}/access/users/{world.bob.login}", {"role": "admin"})
    limited = limited_to_app(world)
    for path, body, status in (("repository", {"repository": full_name}, 422),
                               (f"access/actions/{full_name}", {"role": "read"}, 404),
                               (f"access/codespaces/{full_name}", None, 404)):
        refused(limited.ask("PUT", f"{world.app}/{path}", body), status)
        ann.do("PUT", f"{world.app}/{path}", body)
    search = f"packages?repository={full_name}"
    for who in (world.bob, limited):
        access = who.get(f"{world.app}/access")
        assert (access["repository"], access["actions_count"], access["codespaces"]) == (None, 0, [])
        assert who.get(world.app)["repository"] is None and who.get(search) == []
    reader = narrow(world, scopes=["read:packages"])
    assert [package["repository"]["full_name"] for package in reader.get(search)] == [full_name]
    ann.do("PUT", f"{world.app}/access/inherit", {"inherit": True})
    explain = f"{world.app}/access/explain?user={world.bob.login}"
    assert full_name in ann.get(explain)["explanation"] and full_name not in str(limited.get(explain))


def test_member_is_admin_of_a_new_repository(world):
    world.ann.do("PATCH", f"orgs/{world.org}", {"default_repository_permission": "none"})
    made = world.bob.do("POST", f"orgs/{world.org}/repos", {"name": "new", "private": True})
    assert made["role_name"] == world.bob.get(f"repos/{world.org}/new")["role_name"] == "admin"
