"""The list of who can access which package. test_permissions.py compares its roles with real requests."""

import base64
import collections
import contextlib
import json
import pathlib
import signal
import subprocess

import pytest

from harness.client import new_server, new_shell  # noqa: F401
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
    assert '"kdi was not found"' in ok(ann.ask("GET", f"{path}?user=kdi"), 422).text
    ok(ann.ask("GET", f"{path}?user=%ff"), 400, 422).json()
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


def test_adding_a_member_does_not_reveal_the_members_activity(world):
    ann, cid = world.ann, world.cid
    ann.do("PUT", f"orgs/{world.org}/memberships/{cid.login}", {"role": "member"})
    ann.do("PUT", f"{world.app}/access/users/{cid.login}", {"role": "read"})
    assert entries(world)["app", "user", cid.login]["activity"] is None
    cid.do("POST", f"orgs/{world.org}/teams", {"name": "joined"})
    assert entries(world)["app", "user", cid.login]["activity"]


def test_push_rules_are_listed_on_request(cluster, world, packhouse, server):
    ann, bob, released = world.ann, world.bob, entries(world)
    for name, mode, pattern in ("a", 3, "a*"), ("b", 3, "*"), ("c", 3, "other"), ("d", 2, "*"):  # 3: push, 2: pull
        cluster.query("INSERT INTO remote (account_id, creator_id, mode, url, packages, active) SELECT o.id, a.id, %s, "
                      "%s, %s, %s FROM account o, account a WHERE o.login = %s AND a.login = %s",
                      mode, f"{server.url}/{name}", [pattern], name == "a", world.org, ann.login)
    assert entries(world).keys() == released.keys() and not any("creator" in one for one in entries(world).values())
    text = f"a push rule created by {ann.login} copies the package to another registry"
    for query in "push_rules=true", "compact=true":
        assert [(one["name"], one["creator"], one["explanation"], one["reasons"][0]["effective"])
                for one in entries(world, query).values() if one["type"] == "push_rule"] == [
            (f"{server.url}/a/app", ann.login, f"read: {text}", True),
            (f"{server.url}/b/app", ann.login, f"none: {text}, but it is inactive or disabled", False)]
    assert "push_rule" not in {key[1] for key in entries(world, "compact=true&push_rules=false")}
    ok(ann.ask("GET", f"orgs/{world.org}/effective-access?compact=yes"), 422)

    packhouse("login", cluster.url(), stdin=ann.token)
    assert server.url not in packhouse("access", "review", world.org)
    assert text in packhouse("access", "review", world.org, "--push-rules")
    assert f"admin: owner of {world.org}" in packhouse("access", "review", world.org, "--compact", "--jq",
                                                       '.[] | select(.type == "owners").explanation')

    ann.do("PUT", f"{world.app}/access/users/{bob.login}", {"role": "admin"})
    hidden = [one for one in walk(bob, f"{world.app}/access/effective?compact=true") if one["type"] == "push_rule"]
    assert [(one["name"], one["creator"]) for one in hidden] == [("(hidden)", None)] * 2
    assert ann.login not in str(hidden)
    cluster.query("DELETE FROM remote")


def serve_pages(server, *pages, last=None):
    """Returns the environment of a client for which the site's list has these pages, and then the response `last`."""
    path = "/api/v3/admin/effective-access?per_page=100"
    for number, names in enumerate(pages, 1):
        following = f"/api/v3/admin/effective-access?after={number}"
        link = {"Link": f'<{following}>; rel="next"'} if last or number < len(pages) else {}
        server.responses[path] = 200, [{"type": "user", "name": name} for name in names], link
        path = following
    server.responses[path] = last
    return {"PACKHOUSE_URL": server.url, "PACKHOUSE_TOKEN": "token"}


def test_client_joins_pages_in_every_format(packhouse, server):
    def review(*words):
        return packhouse("access", "review", *words, **variables)

    variables = serve_pages(server, "", "ab", "", "c")
    assert review().split("\n", 1)[1].split() == "* user a * user b * user c".split()
    assert json.loads(review("--json")) == [{"type": "user", "name": name} for name in "abc"]
    assert review("--json-fields", "name") == '[{"name":"a"},{"name":"b"},{"name":"c"}]\n'
    for expression, output in (".[].name", "a\nb\nc"), ("length", "3"), (".[] |= 1", "[1,1,1]"), (
            ".[].name, length", "a\nb\nc\n3"), (".[] | .name, halt", "a"):
        assert review("--jq", expression) == output + "\n"
    serve_pages(server, "", "")
    assert review("--json") == "[]\n"


@pytest.mark.parametrize("words, end", [((), "user  a\n"), (("--json",), '"a"}'), (("--json-fields", "name"), '"a"}'),
                                        (("--jq", ".[] | .name"), "a\n")])
def test_client_prints_each_page_and_reports_an_incomplete_list(packhouse, server, words, end):
    variables = serve_pages(server, "a", last=(500, {"message": "broken"}, {}))
    done = packhouse.attempt("access", "review", *words, **variables)
    assert done.returncode == 1 and done.stdout.endswith(end) and "the list is incomplete" in done.stderr

    serve_pages(server, "a", last=(429, {}, {"Retry-After": "100"}))
    with subprocess.Popen([packhouse.program, "access", "review", *words], env=variables, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE) as client:
        assert client.stdout.read1().decode().endswith(end)
        with pytest.raises(subprocess.TimeoutExpired):
            client.wait(0.1)
        client.terminate()
        assert b"the list is incomplete" in client.communicate(timeout=300)[1]
    assert client.returncode == -signal.SIGTERM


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
    EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) SELECT h.* FROM access_page(%s, NULL, NULL, 0, '', 0, 100, false, true) e,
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


# Each repository has 20 packages and one of the 300 teams, which are below ten parents. Each team has a pattern too.
LARGE_ORGANIZATION = """
    UPDATE account SET base_role = 1 WHERE id = %(org)s;
    INSERT INTO team (organization_id, slug, name) SELECT %(org)s, 't' || i, 't' || i FROM generate_series(0, 299) i;
    CREATE TEMP TABLE teams AS SELECT id, substr(slug, 2)::integer AS n FROM team
        WHERE organization_id = %(org)s AND slug LIKE 't%%';
    UPDATE team SET parent_id = p.id FROM teams t JOIN teams p ON p.n = t.n %% 10 WHERE team.id = t.id AND t.n >= 10;
    INSERT INTO team_path SELECT t.id, p.id, (t.n <> p.n)::integer FROM teams t JOIN teams p ON p.n IN (t.n, t.n %% 10);
    INSERT INTO package_role (organization_id, team_id, role, pattern)
    SELECT %(org)s, id, 1, 'p' || n || '/*' FROM teams;
    WITH a AS (INSERT INTO account (kind, login) SELECT 1, 'large-' || i FROM generate_series(1, 5000) i RETURNING id),
    m AS (INSERT INTO membership (organization_id, account_id, role) SELECT %(org)s, id, 1 + (id %% 100 = 0)::integer
        FROM a)
    INSERT INTO team_member (team_id, account_id) SELECT t.id, a.id FROM a JOIN teams t ON t.n = a.id %% 300;
    WITH r AS (INSERT INTO repository (owner_id, name) SELECT %(org)s, 'r' || i FROM generate_series(1, 1000) i
        RETURNING id),
    g AS (INSERT INTO repository_team (repository_id, team_id, role) SELECT r.id, t.id, 3 FROM r
        JOIN teams t ON t.n = r.id %% 300)
    INSERT INTO package (namespace_id, name, publisher_id, published_at, repository_id, linked_by, inherits)
    SELECT %(org)s, 'p' || (r.id + 1) %% 300 || '/' || r.id || '-' || i, %(org)s, now(), r.id, 3, true
    FROM r, generate_series(1, 20) i;
    ANALYZE"""


@pytest.mark.large
def test_a_large_organization_is_exported_in_constant_memory(cluster, world, packhouse):
    with contextlib.closing(cluster.database()) as database, database.cursor() as cursor:
        cursor.execute(LARGE_ORGANIZATION, {"org": world.ann.get(f"orgs/{world.org}")["id"]})
    types, peaks = collections.Counter(), []
    with subprocess.Popen([packhouse.program, "access", "review", world.org, "--compact", "--jq", ".[]"],
                          env={"PACKHOUSE_URL": cluster.url(), "PACKHOUSE_TOKEN": world.ann.token},
                          stdout=subprocess.PIPE) as client:
        for number, line in enumerate(client.stdout):
            entry = json.loads(line)
            types[entry["type"]] += "/" in (entry["package"] or "")
            if number in (5000, 95000):
                status = pathlib.Path(f"/proc/{client.pid}/status").read_text(encoding="utf-8")
                peaks.append(int(status.partition("VmHWM:")[2].split()[0]))
    assert client.returncode == 0
    assert +types == {"owners": 20000, "members": 20000, "codespace": 20000, "team": 40000}
    if cluster.build_dir.name != "asan":  # AddressSanitizer retains freed memory
        assert peaks[1] - peaks[0] < 2000, peaks  # kB
