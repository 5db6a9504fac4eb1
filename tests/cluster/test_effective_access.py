"""The list of who can access which package. test_permissions.py compares its roles with real requests."""

import base64
import contextlib

import pytest

from harness.client import new_shell  # noqa: F401
from harness.issuer import Key
from harness.people import Person, refused, walk
from harness.registry import ok
from test_ldap import set_password
from test_package_roles import World
from test_sign_in import Browser


@pytest.fixture
def world(cluster):
    return World(cluster)


def entries(world, query=""):
    found = walk(world.ann, f"orgs/{world.org}/effective-access?per_page=2&{query}")
    return {(one["package"] or one["pattern"], one["type"], one["name"]): one for one in found}


def test_patterns_are_shown_without_a_matching_package(world):
    ann, bob = world.ann, world.bob
    role = ann.do("POST", world.roles, {"team": "web", "role": "write", "pattern": "web/*"})
    pattern = ("web/*", "team", "web")
    assert list(entries(world, "team=Frontend")) == [pattern]
    assert pattern in entries(world, f"user={bob.login}") and pattern not in entries(world, "user=site-admin")
    world.push(ann, "web/shop")
    [entry] = entries(world, "team=frontend&package=web/shop").values()
    assert entry["explanation"] == (f"write: team web of {world.org}, a parent of the team frontend, "
                                    "on packages that match web/*")
    assert [*entries(world, f"team=frontend&package={world.org}/web/shop").values()] == [entry]
    site = f"admin/effective-access?package={world.org}/web/shop&team={world.org}/frontend"
    assert ok(world.cluster.admin("GET", site), 200).json() == [entry]

    team = f"orgs/{world.org}/teams/frontend"
    assert bob.get(f"{team}?include=package_roles")["package_roles"] == [role]
    ann.do("DELETE", f"{team}/memberships/{bob.login}")
    assert bob.get(f"{team}?include=package_roles")["package_roles"] == []
    assert ann.get(f"{team}?include=package_roles")["package_roles"] == [role]


@pytest.mark.parametrize("scope", ["write:packages", "admin:org"])
def test_client_uses_the_route_that_its_token_allows(cluster, world, packhouse, scope):
    world.ann.registry().push_image(f"{world.org}/reviewed", "v1", [b"layer"])
    packhouse("login", cluster.url(), stdin=cluster.new_token(world.ann.login, ["read:packages", scope]))
    assert world.ann.login in {one["name"] for one in packhouse.json("access", "review", f"{world.org}/reviewed")}


def test_filters_and_cursors_stay_within_the_range(world):
    ann, path = world.ann, f"orgs/{world.org}/effective-access"
    world.bob.do("POST", "user/repos", {"name": "secret", "private": True})
    for query in ("user=nobody", "package=absent", f"robot={ann.login}", f"repository={world.bob.login}/secret"):
        refused(ann.ask("GET", f"{path}?{query}"), 422, "was not found")
    refused(ann.ask("GET", f"{path}?user={ann.login}&team=web"), 422, "cannot be combined with user")

    world.push(ann, "other")
    cursor = base64.urlsafe_b64encode(f"1:0:{ann.get(f'orgs/{world.org}')['id']}/other".encode()).decode().rstrip("=")
    assert {one["package"] for one in ann.get(f"{path}?after={cursor}")} == {"other"}
    assert {one["package"] for one in ann.get(f"{world.app}/access/effective?after={cursor}")} == {"app"}
    assert world.bob.get(f"user/effective-access?after={cursor}") == []


def test_activity_outlasts_sessions_and_is_only_for_owners(cluster, world):
    ann, bob, password = world.ann, world.bob, "seven lanterns drift north"
    set_password(cluster, bob.login, password)
    assert Browser(cluster).sign_in(bob.login, password).ok
    cluster.query("WITH s AS (DELETE FROM session RETURNING token_id) DELETE FROM token USING s WHERE id = token_id")
    cluster.query("UPDATE token SET last_used_at = now()")
    ann.do("PUT", f"{world.app}/access/users/{bob.login}", {"role": "admin"})
    ann.do("POST", world.roles, {"robot": world.robot, "role": "read"})
    found = entries(world)
    activity = found["app", "user", bob.login]["activity"]
    [user] = [one for one in cluster.admin("GET", f"admin/users?q={bob.login}").json() if one["login"] == bob.login]
    for field in "last_sign_in_at", "last_token_use_at":
        assert activity[field] and activity[field] == user[field]
    assert found["app", "robot", world.robot]["activity"] is found[None, "site_admin", "site-admin"]["activity"] is None
    assert {one["activity"] for one in bob.get(f"{world.app}/access/effective")} == {None}
    assert not any("last_sign_in_at" in one for one in bob.get("users") + bob.get(f"orgs/{world.org}/members"))


def test_an_auditor_reads_the_lists_and_is_in_them(cluster, world):
    auditor = Person(cluster)
    ok(cluster.admin("PUT", f"users/{auditor.login}/auditor"), 204)
    auditor.token = cluster.new_token(auditor.login, ["read:site_config"])
    for path in "admin/effective-access", f"orgs/{world.org}/effective-access", f"{world.app}/access/effective":
        assert any(one["name"] == world.ann.login and one["activity"] for one in walk(auditor, path))
    key = None, "auditor", auditor.login
    assert list(entries(world, f"user={auditor.login}")) == [key]
    entry = entries(world)[key]
    assert entry["explanation"].startswith("none: auditors can read") and entry["activity"] is None
    ok(cluster.admin("PUT", f"users/{auditor.login}/suspended", {}), 204)
    assert entries(world)[key]["explanation"] == "none: the account is suspended"


def test_a_suspended_user_is_listed_without_a_role(cluster, world):
    world.ann.do("PUT", f"{world.app}/access/teams/web", {"role": "write"})
    ok(cluster.admin("PUT", f"users/{world.bob.login}/suspended", {}), 204)
    assert entries(world)["app", "user", world.bob.login]["explanation"] == "none: the account is suspended"


def test_issuers_of_pods_and_jobs_are_named(cluster, world):
    ann, url = world.ann, f"https://{world.org}.invalid"
    robot = ann.do("POST", f"orgs/{world.org}/robots", {"name": "pods"})["login"]
    ann.do("POST", world.roles, {"robot": robot, "role": "read"})
    for name in "ci-web", "manual":
        ann.do("POST", f"orgs/{world.org}/repos", {"name": name})
        ann.do("PUT", f"{world.app}/access/actions/{world.org}/{name}", {"role": "read"})
    ok(cluster.admin("POST", "admin/issuers", {
        "issuer": url, "audience": "packhouse", "jwks": {"keys": [Key("ES256", "one").jwk()]}, "rules": [
            {"match": {"sub": "pod"}, "robot": robot},
            {"match": {"sub": "job"}, "repository": world.org + "/ci-{name}", "packages": "read"}]}), 201)
    assert {key[2] for key, one in entries(world).items() if one["activity"] and url in one["activity"]["issuers"]} == {
        robot, f"{world.org}/ci-web"}


def test_a_robots_refused_push_names_the_remedy_but_no_package(world):
    private, absent = (ok(world.guest.call("POST", f"/v2/{world.org}/{name}/blobs/uploads/"), 403).text.replace(
        f"/{name}", "") for name in ("app", "absent"))
    assert private == absent and "packhouse role grant" in absent


GROW = """
    WITH a AS (INSERT INTO account (kind, login) SELECT 1, 'many-' || i FROM generate_series(%(first)s, %(last)s) i
        RETURNING id),
    m AS (INSERT INTO membership (organization_id, account_id, role) SELECT %(org)s, id, 1 FROM a),
    k AS (INSERT INTO token (account_id, kind, hash, hint, scopes) SELECT id, 1, sha256(int8send(id)), '', 1 FROM a)
    INSERT INTO team_member (team_id, account_id) SELECT t.id, a.id FROM a, team t
    WHERE t.organization_id = %(org)s AND t.slug = 'frontend';
    ANALYZE account, membership, team_member, token"""
FIRST_PAGE = """
    EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) SELECT h.* FROM access_entries(%s, NULL, NULL, 0, '', 0, 100) e,
    access_holder(e.holder, e.holder_id, (SELECT p FROM package p WHERE id = e.package_id), e.at_namespace, NULL, NULL,
        NULL) h"""


def test_first_page_does_not_grow_with_the_number_of_users(cluster, world):
    world.ann.do("POST", world.roles, {"team": "web", "role": "write"})
    org, buffers = world.ann.get(f"orgs/{world.org}")["id"], {}
    with contextlib.closing(cluster.database()) as database, database.cursor() as cursor:
        cursor.execute("BEGIN; SET enable_seqscan = off; SET jit = off; SET plan_cache_mode = force_generic_plan")
        for first, last in (1, 2000), (2001, 20000):
            cursor.execute(GROW, {"first": first, "last": last, "org": org})
            for namespace in (org, None) * 2:  # the first round also plans the statements
                cursor.execute(FIRST_PAGE, [namespace])
                plan = cursor.fetchone()[0][0]["Plan"]
                assert plan["Actual Rows"] == 101
                buffers[namespace, last] = plan["Shared Hit Blocks"] + plan["Shared Read Blocks"]
    print(buffers)
    assert all(buffers[namespace, 20000] <= 2 * buffers[namespace, 2000] for namespace in (org, None))


def test_a_page_ends_with_its_budget(cluster, world):
    cluster.query("INSERT INTO package (namespace_id, name, publisher_id, published_at) SELECT id, 'a' || i, id, now() "
                  "FROM account, generate_series(1, 600) i WHERE login = %s", world.org)
    world.ann.do("PUT", f"{world.app}/access/teams/web", {"role": "read"})
    assert world.ann.get(f"orgs/{world.org}/effective-access?team=web") == []
    assert list(entries(world, "team=web")) == [("app", "team", "web")]
