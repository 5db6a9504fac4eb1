"""Forge sync through a GitHub App: roles, roles at a sign-in, and offboarding.

The tests write the connection and the sign-ins to the database; the gateway's part has its own tests.
"""

import json
import random

import pytest
import requests

from harness.forge_world import World
from harness.forges import GitHubApp
from harness.problems import wait_for_no_problem, wait_for_problem
from harness.registry import ok
from harness.run import Failed, wait_for


class Connection:
    """A world whose users have other names on GitHub. The keeper does not sync it by itself."""

    def __init__(self, cluster):
        self.cluster, self.world = cluster, World(cluster)
        self.github = GitHubApp(f"{self.world.org}-there")
        self.github.owners, self.github.members = ["boss"], list("abcdef")
        [(self.issuer,)] = cluster.query("INSERT INTO issuer (url, audience, algorithms) VALUES (%s, 'x', 1) "
                                         "RETURNING id", f"{self.github.url}/login/oauth")
        cluster.query("INSERT INTO issuer_sign_in (issuer_id, client_id, scopes, subject_claim) "
                      "VALUES (%s, 'x', '', 'sub')", self.issuer)
        cluster.query("INSERT INTO github_app VALUES (%s, %s, %s, %s)", self.issuer, self.github.url,
                      self.github.app_id, self.github.pem)
        self.connect(self.world, self.github)
        self.link("boss", self.world.owner.login)
        for name, user in self.world.users.items():
            self.link(name, user.login)

    def connect(self, world, github):
        self.cluster.query(
            "WITH o AS (INSERT INTO github_organization SELECT id, %s, %s, %s FROM account WHERE login = %s "
            "RETURNING organization_id) INSERT INTO organization_forge (organization_id, place, due_at) "
            "SELECT organization_id, '', 'infinity' FROM o", self.issuer, github.name, github.id_of("organization"),
            world.org)

    def link(self, name, login, signed_in=True):
        self.cluster.query(
            "INSERT INTO account_identity (issuer_id, subject, account_id, last_used_at) "
            "SELECT %s, %s, id, CASE WHEN %s THEN now() END FROM account WHERE login = %s "
            "ON CONFLICT (issuer_id, subject) DO UPDATE SET last_used_at = now(), ended_at = NULL",
            self.issuer, str(self.github.id_of(name)), signed_in, login)

    def sign_in(self, name, login, role="member", teams=()):
        self.link(name, login)
        self.cluster.query("SELECT github_roles_grant(%s, %s, %s, %s)", self.issuer, str(self.github.id_of(name)),
                           json.dumps({self.github.id_of("organization"): role}),
                           json.dumps([self.github.teams[slug]["id"] for slug in teams]))

    def sync_in_keeper(self):
        self.cluster.query("UPDATE organization_forge SET due_at = now(), problem = 'pending' WHERE organization_id "
                           "IN (SELECT organization_id FROM github_organization)")
        wait_for("the keeper does not sync", lambda: not self.cluster.query(
            "SELECT 1 FROM organization_forge WHERE problem = 'pending'"))

    def sync(self, *options, world=None):
        """Returns the removals."""
        output = self.cluster.metadb("sync", "--forges", "--org", (world or self.world).org, *options)
        return [line for line in output.splitlines() if line.startswith("remove")]

    def status(self):
        return self.cluster.metadb("sync", "--status", "--org", self.world.org)

    def blocked(self):
        """The names of the users whose tokens are rejected."""
        return "".join(name for name, user in self.world.users.items() if not works(self.cluster, user.token))


def works(cluster, token):
    return requests.get(f"{cluster.url()}/api/v3/user", headers={"Authorization": f"token {token}"}, timeout=60).ok


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, settings={"keeper.forge_interval": "1d"})
    yield made
    made.stop()


@pytest.fixture
def app(cluster):
    connection = Connection(cluster)
    github = connection.github
    github.team("all")
    github.team("core", parent="all", a="maintainer", b="member")
    github.repository("web", {"c": "push"}, {"core": "maintain", "all": "pull"})
    github.repository("tools", {}, {"all": "pull"})
    yield connection
    cluster.query("DELETE FROM github_app")
    github.close()


def test_roles_follow_github_by_id(app):
    world, github = app.world, app.github
    namesake = app.cluster.new_user(()).login
    github.members.append(namesake)
    github.base = "none"
    app.sync()
    members = {world.owner.login: "admin", **{user.login: "member" for user in world.users.values()}}
    assert world.members() == members
    assert world.members("/teams/core") == {world.a: "maintainer", world.b: "member"}
    assert world.shares("web") == {world.c: "write", "core": "maintain", "all": "read"}
    assert world.shares("tools") == {"all": "read"}
    assert world.owner.get(f"orgs/{world.org}")["default_repository_permission"] == "none"
    assert "forge sync" not in app.status()

    # The organization and c are renamed, and a stranger takes c's name.
    github.name, github.ids["carl"] = "renamed", github.ids.pop("c")
    github.members.append("carl")
    github.repositories["web"]["people"] = {"carl": "pull", "c": "admin"}
    del github.repositories["web"]["teams"]["core"]
    assert app.sync() == [f"remove team {world.org}/web core"]
    assert world.members() == members and world.shares("web") == {world.c: "read", "all": "read"}


def test_new_team_does_not_get_the_roles_of_its_namesake(app):
    world, github = app.world, app.github

    def create(slug, role=None):
        ok(world.owner.ask("POST", f"orgs/{world.org}/teams", {"name": slug}), 201)
        if role:
            ok(world.owner.ask("PUT", f"{world.package('app')}/access/teams/{slug}", {"role": role}))
        github.team(slug, d="member")

    world.push("app")
    create("early", "read")
    app.sync()
    create("release", "admin")
    create("empty")
    app.sync()
    assert [world.d in world.members(f"/teams/{slug}") for slug in ("early", "empty", "release")] == [True, True, False]
    assert f"team {world.org}/release: a team with this name was created here" in app.status()


def test_app_takes_over_from_a_token(app):
    """Users who were matched by name keep their roles before they sign in with GitHub."""
    world, github, old = app.world, app.github, app.cluster.new_user(()).login
    github.members.append(old)
    app.sync()
    app.cluster.query("UPDATE organization_forge SET user_names = jsonb_build_object(%s::text, "
                      "(SELECT jsonb_build_array(login, id) FROM account WHERE login = %s))", github.id_of(old), old)
    app.sync(*world.options(github, url="http://127.0.0.1:1"))  # the file's entry is ignored
    assert old in world.members()


def test_what_the_app_cannot_see_stays_and_is_reported(app):
    world, github = app.world, app.github
    app.sync()
    github.installation.update(repository_selection="selected", permissions={"members": "read", "metadata": "read"})
    github.roles = {"unseen": ("admin", {}, {"core": "direct"})}
    del github.repositories["tools"]
    github.odd = lambda path, _query: (501, {}) if path.endswith("/core/repos") else None
    assert app.sync() == [] and world.shares("web")["core"] == "maintain"
    for text in ("install the App on all repositories", "team core: cannot read", "members keep read"):
        assert text in app.status()


def test_member_has_roles_at_the_first_sign_in(app):
    world, github = app.world, app.github
    known, new = (app.cluster.new_user(()).login for _ in range(2))
    github.members.append("known")
    github.repositories["tools"]["people"]["known"] = "admin"
    app.sync()
    github.odd = lambda _path, _query: (501, {})  # no sync can help
    app.sign_in("known", known)
    app.sign_in("new", new, "admin", ["all", "core"])
    assert (world.members()[known], world.members()[new], world.shares("tools")[known]) == ("member", "admin", "admin")
    assert app.cluster.query("SELECT t.slug FROM team_member m JOIN team t ON t.id = m.team_id "
                             "JOIN account a ON a.id = m.account_id WHERE a.login = %s", new) == [("core",)]
    app.sign_in("new", new)
    assert world.members()[new] == "admin"

    # Sync manages what the sign-in has added.
    github.repositories["tools"]["people"].clear()
    github.odd = None
    app.sync_in_keeper()
    wait_for("the roles remain", lambda: new not in world.members() and known not in world.shares("tools"))


def test_sync_counts_as_verification_of_its_users(app):
    local = app.cluster.new_user().login
    [(other,)] = app.cluster.query("WITH i AS (INSERT INTO issuer (url, audience, algorithms) "
                                   "VALUES ('https://id.example', 'x', 1) RETURNING id) "
                                   "INSERT INTO issuer_sign_in (issuer_id, client_id, scopes, subject_claim, renewal) "
                                   "SELECT id, 'x', 'openid', 'sub', true FROM i RETURNING issuer_id")
    listed = app.cluster.query("SELECT login FROM accounts_unverified() JOIN account ON id = account_id")
    app.cluster.query("DELETE FROM issuer_sign_in WHERE issuer_id = %s", other)
    assert (local,) in listed and (app.world.a,) not in listed


def test_leaver_of_the_last_organization_is_blocked(app):
    world, github = app.world, app.github
    other, there = World(app.cluster, ""), github.another("other")
    there.owners, there.members = ["somebody"], ["b"]
    app.connect(other, there)
    guest, linked = app.cluster.new_user(()), app.cluster.new_user(())
    app.link("guest", guest.login, signed_in=False)
    app.link("linked", linked.login, signed_in=False)
    github.repositories["web"]["people"]["guest"] = "pull"
    github.members.append("linked")
    app.sync()
    app.sync(world=other)
    assert app.blocked() == "" and world.shares("web")[guest.login] == "read"

    ok(app.cluster.admin("DELETE", f"orgs/{world.org}/memberships/{world.d}"), 204)  # which is no escape
    github.members, github.teams["core"]["members"] = ["a", "e", "f", "c"], {}
    line = f"remove sign-in {world.d}: is in none of the connected organizations"
    assert line in app.sync("--dry-run") and app.blocked() == ""
    app.sync("--removals=4")
    assert app.blocked() == "d" and world.b not in world.members()
    assert works(app.cluster, guest.token) and not works(app.cluster, linked.token)

    there.members = []
    app.sync(world=other)
    assert app.blocked() == "bd"
    github.members.append("b")
    app.sign_in("b", world.b)
    assert app.blocked() == "d"

    github.owners = ["somebody"]  # who has no account, so the last owner keeps the role
    app.sync()
    assert not works(app.cluster, world.owner.token)


def test_sign_in_during_a_sync_is_not_ended(app):
    new = app.cluster.new_user(())
    app.sync()

    def sign_in(path, _query):
        if path.endswith("/members"):
            app.sign_in("new", new.login)
            app.cluster.query("UPDATE organization_forge SET due_at = 'infinity'")
    app.github.odd = sign_in
    assert not [line for line in app.sync() if "sign-in" in line] and works(app.cluster, new.token)


def test_billing_manager_loses_the_membership_of_an_earlier_sign_in(app):
    accountant = app.cluster.new_user(())
    app.sync()
    app.sign_in("accountant", accountant.login)  # GitHub lists no billing managers among the members
    assert accountant.login in app.world.members()
    app.sync()
    assert accountant.login not in app.world.members() and not works(app.cluster, accountant.token)


def test_mass_departure_blocks_nobody_until_confirmed(app):
    app.sync()
    app.github.members[:] = ["a", "b", "c"]
    with pytest.raises(Failed, match="--removals 3"):
        app.sync()
    assert app.blocked() == "" and "3 removals need confirmation" in app.status()
    app.sync("--removals=3")
    assert app.blocked() == "def"


def test_failures_remove_nobody(app):
    github, good = app.github, app.github.installation
    app.sync()
    github.members.remove("f")
    reduced = {**good, "permissions": {"metadata": "read"}}

    def lose_permission(path, _query):
        if path.endswith("/teams"):
            github.installation = reduced

    for installation, odd, message in (
            (None, None, "is not installed"),
            ({**good, "suspended_at": "2026-01-01T00:00:00Z"}, None, "is suspended"),
            (reduced, None, "Members: read"),
            (good, lose_permission, "Members: read"),
            (good, lambda path, _query: (401, {}) if path.startswith("/app") else None, "ID or private key"),
            (good, lambda _path, query: (501, {}) if query.get("page") == "3" else None, "status 501")):
        github.installation, github.odd = installation, odd
        with pytest.raises(Failed, match=message):
            app.sync("--removals=99")
        assert app.blocked() == "" and len(app.world.members()) == 7 and message in app.status()

    app.sync_in_keeper()
    wait_for_problem(app.cluster, "forge_sync_failing", "status 501")
    github.odd = None
    app.sync_in_keeper()
    assert app.blocked() == "f"
    wait_for_no_problem(app.cluster, "forge_sync_failing")


def test_new_token_gets_time_to_become_valid(app):
    app.github.new_token_statuses = [401, 403, 404]
    app.sync()
    assert len(app.github.tokens) == 1


@pytest.mark.large
def test_token_that_stays_invalid_is_replaced_once(app):
    app.github.new_token_statuses = [401] * 99
    with pytest.raises(Failed, match=r"Bad credentials\): the token is invalid"):
        app.sync()
    assert len(app.github.tokens) == 2


def test_suspended_members_are_blocked(app):
    """A name that has always looked like a hash is no suspension."""
    world, github, odd = app.world, app.github, "0123456789abcdef" * 2
    ok(app.cluster.admin("POST", "admin/users", {"login": odd}), 201)
    app.link(odd, odd)
    github.members.append(odd)
    app.cluster.query("UPDATE github_app SET api_url = api_url || '/api/v3'")
    app.sync()
    github.suspend_managed_user("b")
    members, shares = world.members(), world.shares("web")
    github.gone |= {"boss", "c"}
    assert len(app.sync("--dry-run")) == 3 and app.blocked() == ""
    assert f"remove sign-in {world.c}: GitHub has suspended the user" in app.sync()
    assert app.blocked() == "bc" and not works(app.cluster, world.owner.token) and app.sync() == []
    github.gone.clear()
    app.sync()
    assert app.blocked() == "bc"
    app.sign_in("boss", world.owner.login, "admin")
    assert (world.members(), world.shares("web")) == (members, shares)


def test_suspension_waits_for_nothing(app):
    world, github = app.world, app.github
    app.sync()
    github.suspend_managed_user("a")
    github.members = github.members[:3]
    with pytest.raises(Failed, match="confirmation is required"):
        app.sync()
    assert app.blocked() == "a"
    # An earlier end by age does not shield the user, and a failed read lifts no suspension.
    app.cluster.query("UPDATE account_identity SET ended_at = now() WHERE issuer_id = %s AND subject = %s",
                      app.issuer, str(github.id_of("b")))
    github.suspend_managed_user("b")
    for end in "/repos", "/members":
        github.odd = lambda path, _query, end=end: (501, {}) if path.endswith(end) else None
        with pytest.raises(Failed, match="status 501"):
            app.sync()
        assert app.blocked() == "ab" and world.a in world.members()
        assert app.cluster.query("SELECT cardinality(suspended) FROM github_organization") == [(2,)]


def test_organization_roles_reach_all_repositories(app):
    world, github = app.world, app.github
    github.roles = {"all_repo_write": ("write", {"d": "direct", "a": "indirect"}, {"core": "direct"}),
                    "app_manager": (None, {"e": "direct"}, {}), "future": ("inspect", {"f": "direct"}, {})}
    app.sync()
    team = "role-all_repo_write"
    assert world.members(f"/teams/{team}") == {world.d: "member"}
    assert world.shares("tools") == {"all": "read", "core": "write", team: "write"}
    assert world.shares("web")["core"] == "maintain" and '"inspect" is unknown' in app.status()
    github.roles = {}
    app.sync()
    assert world.shares("tools") == {"all": "read"}


def test_sync_names_an_account_that_is_not_linked(app):
    namesake = app.cluster.new_user(()).login
    app.github.members += [namesake, "nobody"]
    output = app.cluster.metadb("sync", "--forges", "--org", app.world.org)
    assert f"the account {namesake} is not linked" in output and "user nobody: has no account" in output


@pytest.mark.large
def test_keeper_keeps_its_token_until_it_expires(app):
    github = app.github
    app.sync_in_keeper()
    app.sync_in_keeper()
    [token] = github.tokens
    assert github.unchanged
    github.tokens[token] = 3
    github.members.remove("f")
    app.sync_in_keeper()
    assert app.blocked() == "f" and len(github.tokens) == 2


def test_problem_ends_with_the_connection(app):
    app.github.installation = None
    app.sync_in_keeper()
    wait_for_problem(app.cluster, "forge_sync_failing", "is not installed")
    app.cluster.query("DELETE FROM github_app")
    wait_for_no_problem(app.cluster, "forge_sync_failing")


def test_longest_due_organization_is_synced_first(app):
    """Otherwise an organization whose sync outlasts the interval would starve the others."""
    logins = [World(app.cluster, "").org for _ in range(2)]
    claims = [app.cluster.query("SELECT forge_next(0, %s, '0')", logins)[0][0] for _ in range(4)]
    assert claims == [1, 2, 1, 2]


@pytest.mark.large
def test_large_organization_stays_within_the_rate_limit(app):
    """An installation of this size has 12,500 requests per hour, and unchanged pages do not count."""
    github, cluster, rng = app.github, app.cluster, random.Random(1)
    github.page_size, github.token_requests, github.teams, github.repositories = 100, 4000, {}, {}
    names = [f"m{i}" for i in range(1993)]
    github.members += names
    cluster.query("SELECT account_create(NULL, 1::smallint, n, '', '') FROM unnest(%s::text[]) n", names)
    cluster.query("INSERT INTO account_identity (issuer_id, subject, account_id, last_used_at) "
                  "SELECT %s, u.subject, a.id, now() FROM unnest(%s::text[], %s::text[]) u (login, subject) "
                  "JOIN account a USING (login)", app.issuer, names, [str(github.id_of(name)) for name in names])
    for i in range(200):
        github.team(f"t{i}", f"t{i % 20}" if i >= 20 else None, **dict.fromkeys(rng.sample(names, 30), "member"))
    for i in range(5000):
        github.repository(f"r{i}", {rng.choice(names): "admin"}, {f"t{i % 20}": "pull", f"t{20 + i % 180}": "push"})

    def sync_cost():
        before = len(github.asked) - github.unchanged
        app.sync_in_keeper()
        return len(github.asked) - github.unchanged - before

    first = sync_cost()
    assert len(github.tokens) == 2 and "forge sync" not in app.status()
    assert cluster.query(
        "SELECT count(DISTINCT r.id), count(*), count(DISTINCT t.team_id), "
        "(SELECT count(*) FROM membership WHERE organization_id = r.owner_id) FROM repository r "
        "JOIN repository_grant g ON g.repository_id = r.id JOIN repository_team t ON t.repository_id = r.id "
        "WHERE r.name ~ '^r[0-9]' GROUP BY r.owner_id") == [(5000, 10000, 200, 2000)]
    github.token_requests, github.tokens[list(github.tokens)[-1]] = 10 ** 9, 0
    renewed = sync_cost()
    github.members.remove("f")
    later = sync_cost()  # a removal takes two reads
    print(f"requests that count: {first} at first, {renewed} with a new token, {later} for a removal")
    assert app.blocked() == "f" and max(first, renewed) + 5 * later < 12500  # six syncs per hour
