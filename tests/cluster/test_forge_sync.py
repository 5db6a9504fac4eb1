"""Forge sync: an organization's members, teams and repositories mirror those in GitHub, Gitea or GitLab."""

import pytest

from harness.forge_world import World
from harness.forges import TOKEN, Gitea, GitHub, GitLab
from harness.people import enroll
from harness.registry import ok
from harness.run import Failed, wait_for

SHARES_CLUSTER = True


@pytest.fixture
def world(cluster):
    return World(cluster)


@pytest.fixture
def github(world):
    """Its owner, six members of whom two are in teams, and two repositories."""
    forge = GitHub(f"{world.org}-there")
    forge.owners, forge.members = [world.owner.login], [user.login for user in world.users.values()]
    forge.team("all")
    forge.team("core", parent="all")
    forge.teams["core"]["members"] = {world.a: "maintainer", world.b: "member"}
    forge.repository("web", {world.c: "push"}, {"core": "maintain"})
    forge.repository("tools", {}, {"all": "pull"})
    yield forge
    forge.close()


def test_sync_with_github(world, github):
    stays = world.cluster.new_user(()).login  # whom the forge does not know
    enroll(world.cluster, world.org, stays)
    world.follow(github, name=github.name)
    assert world.members() == {world.owner.login: "admin", stays: "member",
                               **{user.login: "member" for user in world.users.values()}}
    assert world.members("/teams/core") == {world.a: "maintainer", world.b: "member"}
    assert world.shares("web") == {world.c: "write", "core": "maintain"}
    assert world.follow(github, name=github.name) == []

    # b leaves, c may only read, web and core are renamed, a maintains no team, and f is an owner
    github.members.remove(world.b)
    github.members.remove(world.f)
    github.owners.append(world.f)
    github.teams["kernel"] = {**github.teams.pop("core"), "name": "Kernel", "members": {world.a: "member"}}
    github.repositories["site"] = {**github.repositories.pop("web"), "people": {world.c: "pull"},
                                   "teams": {"kernel": "maintain"}}
    github.base = "none"
    lines = world.follow(github, "--removals=9", name=github.name)
    assert f"remove member {world.org} {world.b}" in lines
    assert world.members() == {world.owner.login: "admin", world.f: "admin", stays: "member",
                               **{login: "member" for login in (world.a, world.c, world.d, world.e)}}
    assert world.members("/teams/kernel") == {world.a: "member"}
    assert world.shares("site") == {world.c: "read", "kernel": "maintain"}
    assert sorted(one["name"] for one in world.owner.get(f"orgs/{world.org}/repos")) == ["site", "tools"]
    assert world.owner.get(f"orgs/{world.org}")["default_repository_permission"] == "none"
    assert world.cluster.query(
        "SELECT actor_id, remote FROM audit WHERE action = 'org.member_set' AND detail ->> 'role' = 'none' AND"
        " (detail ->> 'account')::bigint = (SELECT id FROM account WHERE login = %s)",
        world.b) == [(None, f"127.0.0.1/{github.name}")]


def test_sync_with_gitea(world):
    forge = Gitea(world.org)
    forge.team("Owners", "owner", [world.owner.login, world.a])
    forge.team("Build", "none", [world.b, world.c, world.d], units={"repo.code": "write", "repo.wiki": "admin"},
               repositories=["web"])
    forge.team("Readers", "read", [world.e], all=True)
    forge.repository("web")
    forge.repository("tools", **{world.f.replace("-", "_"): "admin"})
    world.follow(forge)
    assert world.members() == {world.owner.login: "admin", world.a: "admin",
                               **{login: "member" for login in (world.b, world.c, world.d, world.e)}}
    assert world.shares("web") == {"build": "write", "readers": "read"}
    assert world.shares("tools") == {world.f: "admin", "readers": "read"}
    forge.gone.add(world.b)
    forge.teams["Build"]["members"].remove(world.c)
    assert sorted(world.follow(forge)) == sorted(f"remove member {world.org} {login}" for login in (world.b, world.c))
    assert world.members("/teams/build") == {world.d: "member"}
    forge.owner = False
    with pytest.raises(Failed, match="must belong to an owner"):
        world.follow(forge)
    forge.close()


def test_sync_with_gitlab(world):
    """Levels apply to all subgroups, and guests get no role."""
    forge, top = GitLab(), f"{world.org}-there"
    forge.groups = {top: {world.owner.login: 50, world.a: 20, world.b: 10}, f"{top}/back": {world.a: 30, world.c: 40},
                    "others": {world.d: 50}}
    forge.projects = {f"{top}/web": {world.b: 30, world.e: 20}, f"{top}/back/api": {}, f"{top}/back.api": {}}
    forge.invited = {f"{top}/web": {"others": 30}}
    world.follow(forge, name=top)
    assert world.members() == {world.owner.login: "admin", world.a: "member", world.c: "member"}
    assert world.members("/teams/reporters") == {world.a: "member"}
    assert world.members("/teams/back-developers") == {world.a: "member"}
    assert world.shares("web") == {world.b: "write", world.d: "write", world.e: "read", "reporters": "read"}
    assert world.shares("back.api") == {"back-developers": "write", "back-maintainers": "maintain"}
    assert world.shares(f"back.api-{forge.id_of(f'{top}/back.api')}") == {"reporters": "read"}
    forge.gone.add(world.a)
    lines = world.follow(forge, "--removals=9", name=top)
    assert f"remove member {world.org} {world.a}" in lines and world.a not in world.members()
    forge.level = 30
    with pytest.raises(Failed, match="must have the Owner role"):
        world.follow(forge, name=top)
    forge.close()


def test_mass_removal_needs_confirmation(world, github):
    """No access is removed until an operator confirms it. New members are still added."""
    github.teams, github.repositories, last = {}, {}, github.members.pop()
    world.follow(github, name=github.name)
    before = world.members()
    github.members[:] = [last]
    dry = world.follow(github, "--dry-run", name=github.name)
    assert len([line for line in dry if line.startswith("remove member")]) == 5 and world.members() == before
    with pytest.raises(Failed, match=r"5 of \d+ members .* --removals 5"):
        world.follow(github, name=github.name)
    assert world.members() == {**before, last: "member"}
    with pytest.raises(Failed, match="--removals 5"):
        world.follow(github, "--removals=4", name=github.name)
    assert len(world.follow(github, "--removals=5", name=github.name)) == 5
    assert world.members() == {world.owner.login: "admin", last: "member"}


def at(end, status, body, **headers):
    """Returns that response for paths with this suffix."""
    return lambda path, _query: path.endswith(end) and (
        status, body, {key.replace("_", "-"): value for key, value in headers.items()}) or None


@pytest.fixture(scope="module")
def followed(cluster):
    """A world and its forge, which has one member less than the world by now."""
    world = World(cluster, "ab")
    forge = GitHub(world.org)
    forge.owners, forge.members = [world.owner.login], [world.a, world.b]
    world.follow(forge)
    forge.members.remove(world.b)
    yield world, forge
    forge.close()


@pytest.mark.parametrize("odd, words", [
    (at("", 401, {"message": "Bad credentials"}), "token is invalid or has expired"),
    (at("/repos", 501, {}), "status 501"), (at("/members", 404, {}), "status 404"),
    (at("/members", 200, []), "lists no owners"),
    (at("/members", 200, [], X_Total_Count="7"), "only 0 of 7 entries"),
    (at("/members", 200, [], X_GitHub_SSO="partial-results; organizations=7"), "single sign-on"),
    (at("/repos", 200, b'[{"id": 1, "na'), "line 1"),
    (at("/repos", 403, {}, X_RateLimit_Remaining="0", X_RateLimit_Reset="99999999999"), "status 403"),
    (at("", 200, {"role": "member"}), "must belong to an owner")])
def test_forge_error_removes_no_access(followed, odd, words):
    world, forge = followed
    forge.odd = odd
    with pytest.raises(Failed) as failed:
        world.follow(forge)
    forge.odd = None
    assert words in str(failed.value), failed.value
    assert TOKEN not in str(failed.value)
    assert world.b in world.members()


def test_list_change_during_paging_removes_no_access(followed):
    """A member leaves while a list is read, so that another member is on none of its pages."""
    world, forge = followed
    forge.members.append(world.b)
    missing = iter([True])

    def odd(path, query):
        if path.endswith("/members") and query.get("role") == "member" and next(missing, False):
            return 200, [forge.user(world.a)]
        return None

    forge.odd = odd
    assert world.follow(forge) == []
    forge.odd = None
    assert world.b in world.members()
    forge.members.remove(world.b)


def test_only_allowed_private_addresses_are_contacted(followed):
    world, forge = followed
    forge.asked.clear()
    with pytest.raises(Failed, match="127.0.0.1 is a private address"):
        world.follow(forge, "--keeper.forge_networks=10.1.2.3")
    assert not forge.asked


def test_users_are_matched_by_oidc_subject(cluster, world, github):
    """Users are matched by the issuer's subject. The same login on the forge is a different user."""
    issuer = f"https://{world.org}.example"
    ok(cluster.admin("POST", "admin/issuers", {"issuer": issuer, "audience": "x"}), 201)
    github.owners, github.members = [world.a], ["octo.cat", world.b]
    link = {"issuer": issuer, "subject": str(github.id_of("octo.cat"))}
    ok(cluster.admin("POST", f"admin/users/{world.c}/identities", link), 201)
    github.teams, github.repositories = {}, {}
    known = {"name": github.name, "issuer": issuer, "same_logins": False}
    assert world.follow(github, **known) == [f"add member {world.org} {world.c}: member"]
    assert world.follow(github, name=github.name, issuer=issuer)[0] == f"add member {world.org} {world.a}: admin"


@pytest.mark.parametrize("change, words", [
    ({"kind": "svn"}, "github, gitea, forgejo or gitlab"), ({"same_logins": False}, "required to match forge users"),
    ({"same_logins": "true"}, "same_logins: must be true or false"),
    ({"url": "git.example"}, "must be a URL"), ({"token_fil": "x"}, "did you mean token_file"),
    ({"token_file": "/nowhere"}, "/nowhere"), ({"organization": "no-such-org"}, "no such organization")])
def test_invalid_sync_file_is_reported(followed, change, words):
    world, forge = followed
    with pytest.raises(Failed) as failed:
        world.follow(forge, **change)
    assert words in str(failed.value), failed.value


def test_keeper_syncs_in_the_background(cluster, world, github):
    """A user who leaves on the forge can no longer pull. A new account gets its pending permissions."""
    new = f"{world.org}-new"
    github.members.append(new)
    package = f"{world.org}/app"
    world.owner.registry().push_image(package, "1", [b"layer"])
    with world.keeper_syncing(github, name=github.name):
        wait_for("the keeper follows", lambda: world.shares_of("web").get("core"))  # it is given last
        ok(world.owner.ask("PUT", f"orgs/{package.replace('/', '/packages/container/')}/access/teams/core",
                           {"role": "read"}), 204)
        pull = world.users["b"].registry()
        ok(pull.manifest(package, "1"), 200)
        ok(cluster.admin("POST", "admin/users", {"login": new, "email": f"{new}@example.org"}), 201)
        wait_for("who is new comes", lambda: new in world.members())
        github.members.remove(world.b)
        del github.teams["core"]["members"][world.b]
        wait_for("who leaves goes", lambda: world.b not in world.members())
        assert pull.manifest(package, "1").status_code == 403
        github.unchanged = 0
        wait_for("what has not changed is not sent again", lambda: github.unchanged > 20)
