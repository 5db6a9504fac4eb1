"""Forge sync with unusual objects, partial views, renames and rate limits."""

import json
import subprocess
import time

import pytest

from harness.forge_world import World
from harness.forges import Gitea, GitHub, GitLab
from harness.problems import list_problems, wait_for_problem
from harness.registry import ok
from harness.run import Failed, wait_for

SHARES_CLUSTER = True

pytestmark = pytest.mark.slow


@pytest.fixture
def world(cluster):
    return World(cluster, "abc")


@pytest.fixture
def github(world):
    """Synced once: three members, the team core, and two repositories."""
    forge = GitHub(world.org)
    forge.owners, forge.members = [world.owner.login], [world.a, world.b, world.c]
    forge.team("core", **{world.a: "member"})
    forge.repository("web", {world.b: "push"}, {"core": "pull"})
    forge.repository("tools", {world.b: "pull"})
    world.follow(forge)
    yield forge
    forge.close()


@pytest.fixture
def gitea(world):
    forge = Gitea(world.org)
    forge.team("Owners", "owner", [world.owner.login])
    forge.team("Build", "write", [world.a], ["web"])
    forge.team("Readers", "read", [world.b, world.c], ["web"])
    forge.repository("web")
    world.follow(forge)
    yield forge
    forge.close()


@pytest.fixture
def gitlab(world):
    forge = GitLab()
    forge.groups = {world.org: {world.owner.login: 50, world.a: 20}, f"{world.org}/Back": {world.b: 30}}
    forge.projects = {f"{world.org}/Back/api": {}}
    yield forge
    forge.close()


def respond(responses):
    """For Forge.odd: {end of a path: (status, body[, headers])}."""
    return lambda path, _query: next((one for end, one in responses.items() if path.endswith(end)), None)


def test_odd_objects_do_not_block_a_removal(world, github):
    for name in ("a+b", "WEB", "x" * 101):
        github.repository(name)
    github.extra = {"web": {"description": "漢" * 345, "homepage": "h" * 2000, "html_url": "no url"},
                    "tools": {"description": "a\0b\ud800c\\u0000😀", "visibility": "secret"},
                    "core": {"name": "É" * 120, "description": "d" * 1100}, world.a: {"bio": "\0", "\0": 1}}
    github.members.remove(world.c)
    assert f"remove member {world.org} {world.c}" in world.follow(github)
    assert {name: one["description"] for name, one in world.repositories().items()} == {
        "web": "漢" * 341, "tools": "ab?c\\u0000😀"}
    [team] = world.owner.get(f"orgs/{world.org}/teams")
    assert team["name"] == f"{'É' * 79}-{github.id_of('team core')}" and team["description"] == "d" * 1024
    assert world.shares("web") == {world.b: "write", team["slug"]: "read"}
    for text in (world.output, world.status(github)):
        for words in ("repository web: description truncated", "repository web: homepage", "repository a+b: name",
                      "repository web: source_url", "repository tools: visibility", "team core: name truncated",
                      "repository WEB: another entry"):
            assert words in text
    assert world.follow(github) == []
    github.extra, github.repositories = {}, {name: github.repositories[name] for name in ("web", "tools")}
    world.follow(github)
    assert world.status(github) == ""


def test_known_objects_that_become_unmappable_still_lose_roles(world, github):
    github.repositories["web+"] = {**github.repositories.pop("web"), "people": {}}
    github.teams["core"]["members"] = {}
    github.extra = {"core": {"parent": {"slug": "unlisted"}}, world.b: {"permissions": {}}}
    assert world.follow(github) == [f"remove member {world.org}/core {world.a}",
                                    f"change repository {world.org}/web: source_url",
                                    f"remove collaborator {world.org}/web {world.b}"]
    assert world.shares("tools") == {world.b: "read"}


def test_unknown_github_values_grant_nothing(world, github):
    github.base, github.extra = "read", {"web": {"visibility": "public"}}
    world.follow(github)
    github.base, github.extra = "inspect", {"web": {"visibility": "partners"}, "core": {"privacy": "hidden"}}
    github.extra[world.b] = {"permissions": {"pull": False, "inspect": True}}
    world.follow(github, "--org", world.org, "--removals=3")
    assert (world.shares("tools"), world.repositories()["web"]["visibility"]) == ({}, "private")
    assert world.owner.get(f"orgs/{world.org}")["default_repository_permission"] == "none"
    assert world.owner.get(f"orgs/{world.org}/teams/core")["privacy"] == "secret"
    assert all(word in world.status(github) for word in ("forge_permission", "visibility", world.b, '"hidden"'))


def test_gitea_team_needs_a_known_permission_on_code(world, gitea):
    gitea.teams["Build"]["units"], gitea.teams["Readers"]["permission"] = {"repo.issues": "write"}, "audit"
    world.follow(gitea)
    assert world.shares("web") == {} and '"audit" is unknown' in world.status(gitea)


def test_unknown_gitlab_level_grants_nothing(world, gitlab):
    gitlab.groups[world.org][world.c] = 55
    world.follow(gitlab)
    assert world.c not in world.members() and '"55" is unknown' in world.status(gitlab)


@pytest.mark.parametrize("status, message", [(451, "Repository access blocked"), (403, "Repository access blocked"),
                                             (404, "Not Found"), (501, "")])
def test_unreadable_repository_and_team_keep_their_roles(world, github, status, message):
    github.odd = respond(dict.fromkeys(["/web/collaborators", "/core/members"], (status, {"message": message})))
    github.members.remove(world.c)
    assert world.follow(github) == [f"remove member {world.org} {world.c}"]
    assert world.shares("web") == {world.b: "write", "core": "read"}
    assert world.members("/teams/core") == {world.a: "member"}
    assert "repository web: cannot read" in world.status(github) and f"status {status}" in world.output
    assert message in world.output


def test_missing_scope_fails_instead_of_skipping_every_repository(world, gitea):
    gitea.odd = respond({"/collaborators": (403, {"message": "token scope is limited to public repos"})})
    with pytest.raises(Failed, match="scopes are insufficient"):
        world.follow(gitea)


def test_import_by_url_tolerates_long_text_and_blocked_or_hidden_repositories(world, github):
    github.odd = respond({"/web/collaborators": (451, {}), f"/orgs/{world.org}": (200, {"total_private_repos": 2})})
    github.extra = {"web": {"description": "d" * 2000}}
    del github.repositories["tools"]
    output = world.cluster.metadb("sync", f"--url={github.url}", f"--org={world.org}", "--prune",
                                  f"--token-file={world.token_file}")
    assert "0 added, 1 changed, 0 removed" in output and "warning repository web: cannot read" in output


def test_a_taken_normalized_login_is_named(world, gitea):
    login, name = f"{world.org}-last", f"{world.org}.last"
    ok(world.cluster.admin("POST", "admin/users", {"login": login}), 201)
    gitea.teams["Build"]["members"].append(name)
    assert world.follow(gitea) == []
    assert f"skip user {name}: maps to the existing account {login}," in world.status(gitea)
    ok(world.cluster.admin("POST", f"admin/users/{login}/identities", {"issuer": None, "subject": name}), 201)
    assert f"add member {world.org} {login}: member" in world.follow(gitea)


def test_a_long_team_name_is_printed_as_its_slug(world, gitea):
    gitea.team("T" * 255, "read", [world.a], ["web"])
    slug = world.follow(gitea)[0].removeprefix(f"add team {world.org}/")
    assert world.members(f"/teams/{slug}") == {world.a: "member"} and world.shares("web")[slug] == "read"


def test_gitea_token_of_a_former_member(world, gitea):
    gitea.odd = respond({"/permissions": (404, {})})
    with pytest.raises(Failed, match="the token's user is not a member"):
        world.follow(gitea)


def test_unreadable_gitea_team_keeps_its_members_and_roles(world, gitea):
    gitea.teams["Owners"]["members"].append(world.a)
    world.follow(gitea)
    gitea.teams["Owners"]["members"].remove(world.a)
    gitea.odd = respond({f"/teams/{gitea.id_of('team Build')}/members": (501, {}), "/collaborators": (501, {})})
    gitea.teams["Readers"]["members"].remove(world.c)
    assert sorted(world.follow(gitea)) == [f"change member {world.org} {world.a}: member",
                                           f"remove member {world.org} {world.c}"]


def test_unreadable_gitlab_subgroup_keeps_its_members_and_roles(world, gitlab):
    world.follow(gitlab)
    gitlab.odd = respond({f"/groups/{gitlab.id_of(f'{world.org}/Back')}/members/all": (501, {})})
    gitlab.groups[world.org][world.c] = 20
    gitlab.gone.add(world.a)
    assert [line for line in world.follow(gitlab) if line.startswith("remove")] == [
        f"remove member {world.org} {world.a}"]
    assert world.shares("Back.api")["back-developers"] == "write"


def test_team_whose_slug_is_taken_gives_no_roles_to_the_other_team(world, gitea):
    gitea.team("-ops", "read", [world.a])
    gitea.team("ops", "admin", [world.b], ["web"])
    world.follow(gitea)
    assert "ops" not in world.shares("web") and world.shares("web")["ops-ops"] == "admin"
    assert world.members("/teams/ops-ops") == {world.b: "member"}


def test_teams_with_colliding_names_get_stable_distinct_names(world, github):
    ok(world.owner.ask("POST", f"orgs/{world.org}/teams", {"name": "Ops"}), 201)
    names = {"c": "C++", "c-1": "C#", "ops": "Ops", "ent:ops": "Ops", "plus": "++"}
    for slug, name in names.items():
        github.team(slug, **{world.b if slug in ("c", "ops") else world.c: "member"})
        github.teams[slug]["name"], github.repositories["tools"]["teams"][slug] = name, "pull"
    world.follow(github)
    assert set(world.shares("tools")) == {world.b, "c", "c-c-1", "ops", "ops-ent-ops", "plus"}
    assert world.members("/teams/ops-ent-ops") == {world.c: "member"} and world.c not in world.members("/teams/ops")
    github.teams = dict(reversed(github.teams.items()))
    assert world.follow(github) == [] and world.status(github) == ""


def test_refused_addition_is_not_counted(world, github):
    github.team("hidden", parent="core", **{world.b: "member"})
    github.extra = {"hidden": {"privacy": "secret"}}
    assert world.follow(github) == [] and "0 added" in world.output and "a secret team cannot" in world.output


def test_server_errors_are_retried(world, github):
    errors = [(500, {}), (504, {"message": "We couldn't respond to your request in time."})]
    github.odd = lambda path, _query: errors.pop() if errors and path.endswith("/repos") else None
    assert world.follow(github) == [] and not errors


@pytest.mark.parametrize("responses", [
    {"/orgs/{}": (200, {"public_repos": 0, "total_private_repos": 2})}, {"/memberships/orgs/{}": (403, {})},
    {"/orgs/{}": (200, {}, {"X-OAuth-Scopes": "read:org, public_repo, repo:status"})}])
def test_token_that_sees_some_repositories_removes_none(world, github, responses):
    github.odd = respond({"/memberships/orgs/" + world.org: (200, {"role": "admin"}),
                          **{end.format(world.org): one for end, one in responses.items()}})
    del github.repositories["web"]
    github.members.remove(world.c)
    assert world.follow(github, "--prune") == [f"remove member {world.org} {world.c}"]
    assert "the sync removes no repositories from this registry" in world.status(github)
    github.odd = respond({"/memberships/orgs/" + world.org: (403, {}),
                          f"/orgs/{world.org}": (200, {"public_repos": 0, "total_private_repos": 1})})
    assert world.follow(github) == [f"remove repository {world.org}/web"]


def test_gitlab_administrator_needs_admin_mode_or_the_owner_role(world, gitlab):
    gitlab.level = 30
    responses = {"/user": (200, {"id": 1, "is_admin": True}), "/application/statistics": (403, {})}
    gitlab.odd = respond(responses)
    with pytest.raises(Failed, match="admin_mode"):
        world.follow(gitlab)
    assert "problem: " in world.status(gitlab)
    responses["/application/statistics"] = (200, {"users": "3"})
    assert world.follow(gitlab) and world.status(gitlab) == ""


def test_dry_run_matches_for_gitlab_subgroups_with_capitals(world, gitlab):
    planned = world.follow(gitlab, "--dry-run")
    assert "skip" not in world.output
    assert world.follow(gitlab) == planned and world.shares("Back.api")["back-developers"] == "write"


def test_inactive_gitea_users_lose_access(world, gitea):
    """The mock reports every other user as inactive, as Gitea does to a token that is not a site admin's."""
    assert world.follow(gitea) == []
    gitea.odd = respond({"/user": (200, {"id": 1, "login": "robot", "is_admin": True})})
    gitea.extra = {login: {"active": True} for login in (world.owner.login, world.a, world.b)}
    assert world.follow(gitea) == [f"remove member {world.org} {world.c}"]


def test_returning_repository_gets_its_packages_back(world, github):
    for name in ("app", "moved", "granted"):
        world.push(name, "web")
    world.push("base")
    ok(world.owner.ask("PUT", f"{world.package('base')}/access/actions/{world.org}/web", {"role": "read"}), 204)
    ok(world.owner.ask("PUT", f"{world.package('base')}/access/codespaces/{world.org}/web"), 204)
    web = github.repositories.pop("web")
    github.repositories["web"] = {**web, "id": 7}  # another repository reuses the name
    world.follow(github)
    assert world.link("app") == world.link("base") == (None, False, {})
    ok(world.owner.ask("PUT", f"{world.package('moved')}/repository", {"owner": world.org, "repo": "tools"}), 200)
    ok(world.owner.ask("PUT", f"{world.package('granted')}/access/users/{world.c}", {"role": "read"}), 204)
    github.repositories["site"] = web
    assert f"change repository {world.org}/site: package links restored" in world.follow(github)
    assert world.link("app") == ("site", True, {"site": "admin"})
    assert world.link("base") == (None, False, {"site": "read"})
    assert len(world.owner.get(f"{world.package('base')}/access/codespaces")) == 1
    assert world.link("moved") == ("tools", False, {"tools": "admin"})
    assert world.link("granted") == ("site", False, {"site": "admin"})
    ok(world.users["b"].registry().manifest(f"{world.org}/app", "1"), 200)
    assert world.follow(github) == []


def test_returning_repository_with_more_packages_than_one_batch(world, github):
    world.push("app", "web")
    of_org = "namespace_id = (SELECT id FROM account WHERE login = %s)"
    world.cluster.query(
        "INSERT INTO package (namespace_id, name, publisher_id, repository_id, linked_by, inherits) SELECT"
        f" namespace_id, 'p' || n, publisher_id, repository_id, 1, true FROM package, generate_series(1, 600) n WHERE"
        f" {of_org} RETURNING 1", world.org)
    web = github.repositories.pop("web")
    world.follow(github)
    github.repositories["web"] = web
    world.follow(github)
    assert world.cluster.query("SELECT count(*) FROM package p JOIN repository r ON r.id = p.repository_id"
                               f" WHERE p.inherits AND r.deleted_at IS NULL AND {of_org}", world.org) == [(601,)]


def test_repositories_and_teams_swap_names(world, github):
    github.team("docs", **{world.c: "member"})
    world.follow(github)
    world.push("app", "web")
    old = github.repositories
    github.repositories = {"web": old["tools"], "tools": {**old["web"], "teams": {"docs": "pull"}}}
    github.teams = {"core": {**github.teams["docs"], "name": "Core"}, "docs": {**github.teams["core"], "name": "Docs"}}
    assert all(line.startswith("change") for line in world.follow(github)) and "skip" not in world.output
    assert world.link("app")[0] == "tools" and world.shares("tools") == {world.b: "write", "docs": "read"}
    assert {name: one["source_url"] for name, one in world.repositories().items()} == {
        name: f"https://git.example/{world.org}/{name}" for name in ("web", "tools")}
    assert world.members("/teams/docs") == {world.a: "member"}
    assert world.follow(github) == []


def test_renamed_user_keeps_the_account_and_the_old_name_gives_no_access(world, github):
    github.ids["renamed"] = github.ids.pop(world.c)
    github.members[-1] = "renamed"
    assert world.follow(github) == []
    github.owners.append(world.c)  # a new user registers the old name
    assert world.follow(github) == [] and world.members()[world.c] == "member"
    assert f"user {world.c}: the account with this name belongs to another user" in world.status(github)


def test_successor_of_a_deleted_user_needs_a_link_to_get_the_account(world, github):
    del github.ids[world.c]
    assert world.follow(github) == [f"remove member {world.org} {world.c}"]
    assert f"POST admin/users/{world.c}/identities" in world.status(github)
    for _ in range(2):  # the second time, the name is already linked
        ok(world.cluster.admin("POST", f"admin/users/{world.c}/identities", {"issuer": None, "subject": world.c}), 201)
        assert world.follow(github) == [f"add member {world.org} {world.c}: member"]
        del github.ids[world.c]
        assert world.follow(github) == [f"remove member {world.org} {world.c}"]


@pytest.mark.parametrize("kind", ["github", "gitea", "gitlab"])
def test_organization_that_takes_the_name_is_not_synced(world, request, kind):
    forge = request.getfixturevalue(kind)
    world.follow(forge)
    key = next(key for key in ("organization", f"group {world.org}", world.org) if key in forge.ids)
    former, forge.ids[key] = forge.ids[key], 9000
    for options, fields in (((), {}), (("--dry-run",), {}), ((), {"id": former})):
        with pytest.raises(Failed) as failed:
            world.follow(forge, *options, **fields)
        assert '"id": 9000' in failed.value.output
    world.follow(forge, id=9000)
    world.follow(forge)


@pytest.mark.parametrize("order", [".-", "-."])
def test_import_does_not_merge_users_whose_names_give_one_login(world, tmp_path, order):
    members = [{"login": f"{world.org}{order[0]}doe"}, {"login": f"{world.org}{order[1]}doe", "role": "admin"}]
    path = tmp_path / "members.json"
    path.write_text(json.dumps({"format": 1, "organizations": [{"login": world.org, "members": members}]}))
    for _ in range(2):
        assert f"skip user {members[1]['login']}" in world.cluster.metadb("sync", "--file", path, "--create-users")
        assert world.members()[f"{world.org}-doe"] == "member"


def test_command_waits_for_the_hourly_limit(world, github):
    """An organization that needs more requests than one hour allows: the command waits instead of failing."""
    limit = {"X-RateLimit-Remaining": "0", "X-RateLimit-Reset": str(int(time.time()) + 3600)}
    github.odd = respond({"/tools/teams": (403, {}, limit)})
    assert first_wait(world, github) > 60


@pytest.mark.parametrize("status", [403, 429])
def test_secondary_rate_limit_pauses_for_a_minute(world, github, status):
    github.odd = respond({"/web/teams": (status, {"message": "You have exceeded a secondary rate limit."})})
    github.asked.clear()
    assert first_wait(world, github) == 60
    assert github.asked.count(f"/repos/{world.org}/web/teams") == 1 and github.asked[-1].endswith("/web/teams")


def first_wait(world, forge):
    """The pause, in seconds, that the command announces."""
    command = [world.cluster.dir / "bin/packhouse-metadb", "sync", "--forges", *world.options(forge),
               f"--config={world.cluster.dir}/packhouse.conf"]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as process:
        line = next(line for line in process.stderr if not line.startswith("=="))
        process.kill()
    assert "rate limit exceeded; retrying in " in line
    return int(line.split()[-2])


def test_error_in_the_forge_list_is_reported_once(world, github):
    with pytest.raises(Failed) as failed:
        world.follow(github, kind="svn")
    assert failed.value.output.count("packhouse-metadb: sync:") == 1


def test_list_grows_behind_a_cached_full_page(world, github):
    github.members.remove(world.c)  # the mock's pages have two elements
    github.owners.append(world.c)
    github.repository("third")
    with world.keeper_syncing(github):
        wait_for("the keeper caches the list", lambda: world.members()[world.c] == "admin" and github.unchanged > 30)
        github.members.append(world.c)
        github.owners.remove(world.c)
        wait_for("the former owner is a member", lambda: world.members().get(world.c) != "admin")
        assert world.members().get(world.c) == "member"


def test_status_and_metrics_name_what_the_keeper_skipped(cluster, world, github):
    github.repository("a+b")
    with world.keeper_syncing(github):
        wait_for("the metric names it", lambda: any(
            name.startswith("packhouse_keeper_forge_skipped{") and f"{world.org}: warning repository a+b" in name
            for name in cluster.metrics("metadb")))
        wait_for("the status names it", lambda: "repository a+b" in world.status(github))
        wait_for_problem(cluster, "forge_sync_incomplete", f"{world.org}: warning repository a+b")
        assert "forge_list_missing" not in list_problems(cluster)
        (cluster.dir / "forges.json").unlink()
        wait_for_problem(cluster, "forge_list_missing", "forges.json")
