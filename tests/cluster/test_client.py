"""The command-line client, run by an account that cannot read the registry's directory: accounts, access and errors."""

import functools
import json
import os
import re

import pytest

from harness.client import SCOPES, push, tags_of
from harness.client import interrupted_command, logged_in_owner, new_server, new_shell  # noqa: F401
from harness.cluster import ROOT, User
from harness.run import Failed, run

SHARES_CLUSTER = True

pytestmark = pytest.mark.slow


def test_journey_from_another_account(cluster, packhouse):
    if os.getuid() == 0:
        assert "cannot read" in packhouse.error("--dir", cluster.dir, "user", "list")
    assert "you are not logged in" in packhouse.error("user", "list")
    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    assert [one["type"] for one in packhouse.json("access", "review", "--limit", "1")] == ["site_admin"]
    assert "/setup#" in packhouse("user", "add", "cli-ada")
    assert "login: already_exists: this value is in use" in packhouse.error("user", "add", "cli-ada")
    packhouse("user", "add", "cli-bob")
    packhouse("org", "add", "cli-acme", "--owner", "cli-ada")
    packhouse("login", cluster.url(), stdin=packhouse("token", "add", "cli-ada", *SCOPES))
    assert packhouse("whoami") == f"cli-ada at {cluster.url()}\n"

    packhouse("api", "orgs/cli-acme", "-X", "PATCH", "-f", "default_repository_permission=none")
    packhouse("team", "add", "cli-acme/Build Team")
    packhouse("team", "join", "cli-acme/Build Team", "cli-bob")
    assert re.search(r"^cli-bob +member$", packhouse("org", "members", "cli-acme"), flags=re.M)
    packhouse("repo", "add", "cli-acme/web", "--team", "build-team=write")
    packhouse("repo", "add", "cli-acme/web", "--source", "https://git.example/cli/web")
    packhouse("repo", "add", "cli-acme/ci", "--user", "cli-bob=read")
    assert "cli-bob=read" in packhouse("repo", "show", "cli-acme/ci")
    assert re.search(r"^ci +private +cli-bob=read$", packhouse("repo", "list", "cli-acme"), flags=re.M)
    assert re.search(r"^web +private +https://git.example/cli/web +build-team=write$",
                     packhouse("repo", "list", "cli-acme"), flags=re.M)

    ada = User(cluster, "cli-ada", packhouse("token", "add", "cli-ada", "--note", "push").strip())
    package = "cli-acme/web/app"
    old, new = push(ada, package, "pr-1"), push(ada, package, "1.0")
    assert re.search(rf"^{package} +private +2 ", packhouse("package", "list", "cli-acme"), flags=re.M)
    assert re.search(rf"SIZE +PULLS[^\n]*\n{package} ", packhouse("package", "list", "cli-acme", "--sort", "size"))

    packhouse("package", "link", package, "web")
    assert packhouse.json("access", "check", package, "cli-bob")["role"] == "none"
    packhouse("access", "inherit", package, "on", "--yes")
    assert packhouse.json("access", "check", package, "cli-bob")["role"] == "write"
    packhouse("access", "grant", package, "read", "--actions", "ci")
    access = packhouse("access", "list", package)
    assert "inherits access from the repository cli-acme/web" in access
    assert f"packhouse access review {package}" in access
    for target in "cli-acme", package:
        assert re.search(rf"^{package} +user +cli-bob .* write: ", packhouse(
            "access", "review", target, "--user", "cli-bob"), flags=re.M)
    assert re.search(r"^actions +cli-acme/ci +read$", access, flags=re.M)

    assert "will be public. Confirm with --yes" in packhouse.error(
        "package", "visibility", package, "public")
    packhouse("package", "visibility", package, "public", "--yes")
    assert re.search(r"^Visibility: +public$", packhouse("package", "view", package), flags=re.M)

    rule = ("retention", "add", package, "pull requests", "--tag", "pr-*", "--pushed-within", "12h")
    preview = packhouse(*rule, "--dry-run")
    summary = "0 images now. The total will be 1 once all images reach the minimum age"
    assert old[:19] in preview and summary in preview
    assert packhouse.json("retention", "show", package)["rules"] == []
    saved = packhouse(*rule, "--yes")
    assert re.search(r"pr-1 +delete later ", saved) and summary in saved
    assert re.search(r"^pull requests +pr-\* .*within=12 hours", packhouse("retention", "show", package), flags=re.M)

    packhouse("version", "delete", package, "pr-1", "--yes")
    assert tags_of(packhouse, package) == {"1.0": new}
    assert old[:19] in packhouse("version", "list", package, "--deleted")
    packhouse("version", "restore", package, "pr-1")
    packhouse("package", "delete", package, "--yes")
    assert f"the package {package} was not found" in packhouse.error("tag", "list", package)
    assert package in packhouse("package", "list", "cli-acme", "--deleted")
    packhouse("package", "restore", package)
    assert tags_of(packhouse, package) == {"pr-1": old, "1.0": new}

    audit = packhouse("audit", "list", "cli-acme", "--search", "actor:cli-ada", "--limit", "3").splitlines()
    assert len(audit) == 4 and all(re.match(r"\d{4}-\S+Z +cli-ada ", line) for line in audit[1:])
    audit = packhouse("audit", "list", "cli-acme", "--search=-action:manifest")
    assert re.search(r"team\.create .* team=[a-z]", audit) and re.search(r"org\.member_set .*account=cli-", audit)
    packhouse("logout")
    assert "you are not logged in" in packhouse.error("whoami")


def test_robots_roles_and_own_tokens(cluster, packhouse, owner):
    package, robot = f"{owner.org}/app", f"{owner.org}+deploy"
    push(owner, package, "1")
    packhouse("robot", "add", f"{owner.org}/deploy", "--description", "a\x1b[2J\nb")
    assert r"a\u001b[2J\u000ab" in packhouse("robot", "list", owner.org)
    assert "for a pull secret, use --scope read:packages" in packhouse.attempt("robot", "token", robot).stderr
    token = packhouse("robot", "token", robot, "--scope", "read:packages").strip()
    packhouse("team", "add", f"{owner.org}/core")
    packhouse("access", "grant", package, "read", "--user", robot, "--team", "core")
    assert packhouse.json("package", "view", package, PACKHOUSE_TOKEN=token)["name"] == "app"
    packhouse("access", "revoke", package, "--user", robot, "--yes")
    access = packhouse("access", "list", package)
    assert robot not in access and re.search(r"^team +core +read$", access, flags=re.M)
    packhouse("robot", "remove", robot, "--yes")
    assert "(401)" in packhouse.error("whoami", PACKHOUSE_URL=cluster.url(), PACKHOUSE_TOKEN=token)

    own = packhouse.json("token", "add", "--note", "laptop", "--days", "30")
    assert re.search(rf"^{own['id']} +{owner.login} +laptop .* {own['expires_at']} +active$",
                     packhouse("token", "list"), flags=re.M)
    parent = packhouse.json("token", "add", "--scope", "user")
    packhouse("token", "add", "--scope", "user", "--note", "derived", PACKHOUSE_URL=cluster.url(),
              PACKHOUSE_TOKEN=parent["token"])
    status, screen = packhouse.on_terminal("token", "revoke", str(parent["id"]), prompt="with it (1)", reply="no")
    assert status == 1 and re.search(r"(?s) personal +derived.*Type yes", screen), screen
    for option, heading in ("--dry-run", "revoked with it"), ("--keep-derived", "still valid"):
        output = packhouse("token", "revoke", parent["id"], option)
        assert re.search(rf"(?s)\n\nCreated with it, and {heading} \(1\).* personal +derived", output)
    assert "revoked with it (1)" in packhouse("token", "revoke", parent["id"])
    assert packhouse.on_terminal("token", "revoke", str(own["id"]), prompt="Type yes", reply="yes")[0] == 0
    assert "laptop" not in packhouse("token", "list")
    assert packhouse.json("delegation", "list") == []


def test_empty_lists_and_text_with_a_leading_dash_are_accepted(packhouse, owner):
    """Scripts for release 0.2.0 can pass such values."""
    token = packhouse.json("token", "add", owner.login, "--scope", "", "--note", "--nightly--")
    assert (token["scopes"], token["note"]) == ([], "--nightly--")
    assert packhouse.json("repo", "add", f"{owner.org}/app", "--team", "", "--user", "")["name"] == "app"
    for option in ("--days=3", "--jsno", "-h"):
        assert "--note needs a value" in packhouse.error("token", "add", owner.login, "--note", option)


def test_invalid_arguments_prevent_all_changes(cluster, packhouse, owner):
    name, member, outsider = f"{owner.org}/app", cluster.new_user().login, cluster.new_user().login
    packhouse("org", "join", owner.org, member)
    packhouse("repo", "add", name)
    assert "the user absent" in packhouse.error("repo", "add", name, "--user", "absent=read", "--visibility", "public")
    assert "the team" in packhouse.error("repo", "add", f"{name}2", "--team", "absent=read")
    assert "expected the role" in packhouse.error("repo", "add", f"{name}2", "--user", f"{member}=raed")
    assert [(one["name"], one["private"]) for one in packhouse.json("repo", "list", owner.org)] == [("app", True)]
    assert re.search(r"^Visibility: +private$", packhouse("repo", "show", f"{owner.org}/app"), flags=re.M)

    push(owner, name, "1")
    both = ("--user", member, "--user", outsider)
    assert f"{outsider} is not a member" in packhouse.error("access", "grant", name, "read", *both)
    assert member not in packhouse("access", "list", name).split()
    packhouse("access", "grant", name, "read", "--user", member, "--actions", "app")
    assert "the user absent" in packhouse.error("access", "revoke", name, "--user", member, "--user", "absent", "--yes")
    assert "there is no role to revoke" in packhouse.error("access", "revoke", name, "--user", outsider, "--yes")
    packhouse("access", "revoke", name, "--actions", "app", "--yes")
    assert member in packhouse("access", "list", name).split()


def test_an_error_lists_the_changes_before_it(cluster, packhouse, owner):
    other = f"{owner.org}2"
    cluster.new_organization(other, owner.login)
    packhouse("robot", "add", f"{other}/ci")
    name, member = f"{owner.org}/app", cluster.new_user(("write:packages", "read:org"))
    packhouse("org", "join", owner.org, member.login)
    push(member, name, "1")
    # Only an owner can give a role to another organization's robot.
    assert "only an owner" in packhouse.error("access", "grant", name, "read", "--user", owner.login, "--user",
                                              f"{other}+ci", PACKHOUSE_URL=cluster.url(), PACKHOUSE_TOKEN=member.token)
    assert owner.login not in packhouse("access", "list", name).split()
    assert packhouse.error("repo", "add", name, "--user", f"{other}+ci=read").endswith(
        f"\nApplied before the error: created the repository {name}\n")


def test_interrupted_access_revoke_reports_and_resumes(packhouse, owner, interrupted):
    package, teams = f"{owner.org}/app", ("--team", "one", "--team", "two")
    push(owner, package, "1")
    for team in teams[1::2]:
        packhouse("team", "add", f"{owner.org}/{team}")
    packhouse("access", "grant", package, "read", *teams)
    revoke = ("access", "revoke", package, *teams, "--yes")
    assert interrupted(1, *revoke)[0] == f"revoked the access of team one to {package}\n"
    assert packhouse(*revoke) == f"revoked the access of team two to {package}\n"
    assert packhouse.json("access", "list", package)["teams"] == []


def test_roles_on_all_packages_are_granted_listed_and_revoked(packhouse, owner):
    push(owner, f"{owner.org}/web/app", "1")
    packhouse("team", "add", f"{owner.org}/web")
    selection = ("--team", "web", "--pattern", "web/*")
    assert "--team" in packhouse.error("role", "grant", owner.org, "read", "--team", "wbe")
    packhouse("role", "grant", owner.org, "write", *selection)
    assert re.search(r"^team +web +write \(on web/\*\)$", packhouse("access", "list", f"{owner.org}/web/app"), re.M)
    assert "has no role on" in packhouse.error("role", "revoke", owner.org, "--team", "web", "--yes")
    assert "will lose the write role" in packhouse("role", "revoke", owner.org, *selection, "--dry-run")
    assert [role["pattern"] for role in packhouse.json("role", "list", owner.org)] == ["web/*"]
    packhouse("role", "revoke", owner.org, *selection, "--yes")
    assert packhouse.json("role", "list", owner.org) == []


def test_inheriting_access_asks_before_it_deletes_roles(cluster, packhouse, owner):
    package = f"{owner.org}/app"
    push(owner, package, "1")
    assert "is not linked" in packhouse.error("access", "inherit", package, "on", "--dry-run")
    assert "nothing was changed" in packhouse("access", "inherit", package, "off", "--yes")
    packhouse("repo", "add", package)
    packhouse("package", "link", package, "app")
    packhouse("team", "add", f"{owner.org}/core")
    packhouse("access", "grant", package, "read", "--team", "core")
    before = packhouse.json("access", "list", package)

    assert {"type": "team", "name": "core", "role": "read"} in packhouse.json(
        "access", "inherit", package, "on", "--dry-run")
    assert "will be permanently deleted" in packhouse.error("access", "inherit", package, "on")
    assert packhouse.json("access", "list", package) == before

    packhouse("repo", "add", f"{owner.org}/other")
    status, screen = packhouse.on_terminal("access", "inherit", package, "on", prompt="Type yes", reply="yes",
                                           meanwhile=lambda: packhouse("package", "link", package, "other"))
    assert status == 1 and "has just changed" in screen, screen
    assert not packhouse.json("access", "list", package)["inherits"]

    assert f"the repository {owner.org}/other" in packhouse("access", "inherit", package, "on", "--yes")
    packhouse("package", "visibility", package, "public", "--yes")
    assert "only the admins of its repository" in packhouse.error(
        "access", "inherit", package, "off", "--yes", PACKHOUSE_TOKEN=cluster.new_user().token)
    assert "will stop inheriting" in packhouse.error("access", "inherit", package, "off")
    assert packhouse.json("access", "list", package)["inherits"]


def test_dry_runs_fail_like_real_runs(cluster, packhouse, owner, server):
    def assert_rejected(message, *words, **variables):
        error = packhouse.error(*words, "--dry-run", **variables)
        assert message in error and message in packhouse.error(*words, "--yes", **variables), error

    org, package, other = owner.org, f"{owner.org}/app", cluster.new_user().login
    admin = {"PACKHOUSE_TOKEN": cluster.env["PACKHOUSE_ADMIN_TOKEN"]}
    for tag in ("v1", "other"):
        push(owner, package, tag)
    packhouse("team", "add", f"{org}/core")
    packhouse("robot", "add", f"{org}/ci")
    packhouse("repo", "add", package)
    packhouse("access", "grant", package, "read", "--team", "core")
    packhouse("role", "grant", org, "read", "--team", "core")
    hook = packhouse.json("webhook", "add", org, server.url, "--event", "quota")["id"]
    accepted = (["tag", "delete", package, "other"], ["tag", "set", package, "new", "v1"],
                ["package", "delete", package], ["package", "visibility", package, "public"],
                ["package", "transfer", package, owner.login], ["org", "remove", org],
                ["team", "remove", f"{org}/core"], ["robot", "remove", f"{org}/ci"], ["repo", "delete", package],
                ["access", "revoke", package, "--team", "core"], ["role", "revoke", org, "--team", "core"],
                ["webhook", "delete", org, hook], ["retention", "set", package, "--protect", "v*"])
    reader = cluster.new_token(owner.login, ["read:packages", "read:org"])
    audit = functools.partial(cluster.query, "SELECT max(a.id) FROM audit a JOIN account u ON u.id = a.actor_id "
                              "WHERE u.login = %s", owner.login)
    before = packhouse("export", org, "--packages"), tags_of(packhouse, package), audit()
    for words in accepted:
        done = packhouse.attempt(*words, "--dry-run")
        assert done.stdout.startswith("Dry run:") and done.stderr == (
            "protect: v* matches 1 stored tag\n" if words[0] == "retention" else ""), done
    for words in accepted[:8]:
        assert_rejected("scope", *words, PACKHOUSE_TOKEN=reader)
    assert "already points" in packhouse("tag", "set", package, "v1", "v1", "--dry-run")
    assert "already belongs" in packhouse("package", "transfer", package, org, "--dry-run")
    assert "Dry run:" in packhouse("user", "delete", other, "--dry-run", **admin)
    assert "has no dry run" in packhouse.error("api", f"dry-run/orgs/{org}/teams", "-f", "name=new")
    assert before == (packhouse("export", org, "--packages"), tags_of(packhouse, package),
                      audit())
    for message, *words in (("scope to read the settings of a package.", "retention", "show", package),
                            ("does not have the scope admin:org (403)", "retention", "preview", org)):
        assert message in packhouse.error(*words, PACKHOUSE_TOKEN=reader)
    assert_rejected("delete:packages", "retention", "add", package, "old", "--untagged", "--keep", "1",
                    PACKHOUSE_TOKEN=cluster.new_token(owner.login, ["write:packages"]))
    assert_rejected("(403)", "package", "transfer", package, other)
    assert_rejected("(403)", "user", "remove", other)
    assert_rejected("the only owner", "user", "delete", owner.login, **admin)
    push(owner, f"{owner.login}/app", "1")
    assert_rejected("already", "package", "transfer", package, owner.login)
    packhouse("api", "manage/v1/read-only", "-F", "enabled=true", **admin)
    try:
        assert_rejected("read-only", "webhook", "delete", org, hook)
    finally:
        packhouse("api", "manage/v1/read-only", "-F", "enabled=false", **admin)

    packhouse("retention", "set", package, "--immutable", "v*", "--yes")
    for words in (["tag", "delete", package, "v1"], ["tag", "set", package, "v1", "other"],
                  ["package", "delete", package]):
        assert_rejected("immutable", *words)
    packhouse("package", "link", package, "app")
    packhouse("access", "inherit", package, "on", "--yes")
    assert_rejected("inherits access", "access", "revoke", package, "--team", "core")


def test_dry_run_warns_if_the_registry_cannot_check_it(packhouse, server):
    visibility = "users/ada/packages/container/app/visibility"
    for path in f"effect/{visibility}", f"dry-run/{visibility}", "dry-run/user":
        server.responses[f"/api/v3/{path}"] = (404, {"message": "no such path"}, {})
    done = packhouse.attempt("package", "visibility", "ada/app", "public", "--dry-run", PACKHOUSE_URL=server.url,
                             PACKHOUSE_TOKEN="token")
    assert done.returncode == 0 and "the dry run cannot check" in done.stderr


def test_progress_shows_bytes_and_remaining_time(packhouse):
    lines = packhouse("progress", "disk", stdin="0 0 0\n1500000 1 4\nnan -1 1e999\n9 5 4\n").split("\x1b[K")
    assert re.fullmatch(r"\sdisk \[===== {15}\] 25% 1.5 MB, .*B/s, \d+ \w+ left", lines[1])
    assert lines[2].strip() == "disk 0 B" and " 99% " in lines[3]
    assert packhouse("progress", "d" * 40, stdin="0 0 0\n1500000 1 4\n").split("\x1b[K")[1].endswith(" 25% 1.5 MB")
    assert packhouse("progress", "import", stdin="159 0 1000\n").startswith("import 159 B\x1b")


def test_tables_wrap_on_a_narrow_terminal(packhouse, owner):
    package, tags = f"{owner.org}/app", ["a" * 50, "b" * 50]
    for tag in tags:
        push(owner, package, tag)
    words = ("tag", "delete", package, *tags)
    _, screen = packhouse.on_terminal(*words, prompt="Type yes", reply="no", columns=51)
    assert re.match(r"TAG {36}DIGEST\r\na{37}  \w{12}\r\na{13}\r\nb{37}  ", screen), screen
    assert tags[0] in packhouse(*words, "--dry-run")
    _, screen = packhouse.on_terminal("tag", "list", package, prompt="TAG", reply="", columns=72)
    assert max(map(len, screen.splitlines())) <= 72 and "IMMUTABLE" not in screen, screen


def test_tables_wrap_between_words_before_they_split_a_name(packhouse, server):
    role = {"team": "platform-engineering", "robot": "many short words that can wrap", "role": "read", "pattern": "*"}
    server.responses["/api/v3/orgs/acme/package-roles?per_page=100"] = (200, [role], {})
    _, screen = packhouse.on_terminal("role", "list", "acme", prompt="TEAM", reply="", columns=50,
                                      PACKHOUSE_URL=server.url, PACKHOUSE_TOKEN="token")
    assert "platform-engineering  many short" in screen and max(map(len, screen.splitlines())) <= 50, screen


def test_sorted_list_says_that_it_is_cut(packhouse, server):
    first = "/api/v3/packages?include=summary&sort=size&per_page=100"
    server.responses[first] = (200, [{"id": 1}], {"Link": f'<{server.url}/api/v3/next>; rel="next"'})
    server.responses["/api/v3/next"] = (200, [{"id": 2}], {})
    login = {"PACKHOUSE_URL": server.url, "PACKHOUSE_TOKEN": "token"}
    assert "only the top 100" in packhouse.attempt("package", "list", "--sort", "size", **login).stderr
    assert len(packhouse.json("package", "list", "--sort", "size", "--limit", "200", **login)) == 2


def test_join_demotes_only_on_request(cluster, packhouse, owner):
    user = cluster.new_user().login
    packhouse("team", "add", f"{owner.org}/core")
    for kind, group, flag, role in (("org", owner.org, "--owner", "admin"),
                                    ("team", f"{owner.org}/core", "--maintainer", "maintainer")):
        roles = [packhouse.json(kind, "join", group, user, *options)["role"] for options in ([flag], [], ["--member"])]
        assert roles == [role, role, "member"]
        assert "either" in packhouse.error(kind, "join", group, user, flag, "--member")


def test_completion_offers_values(packhouse):
    assert "internal" in packhouse("complete", "package", "visibility", "a/b", "").split()
    assert "write" in packhouse("complete", "access", "grant", "a/b", "").split()
    assert packhouse("complete", "package", "list", "--visibility", "").split() == ["private", "internal", "public"]
    assert "--detach" in run(ROOT / "deploy/packhouse", "complete", "up", "--de").split()


def test_references_aliases_and_jq(cluster, packhouse, owner):
    package = f"{owner.org}/web/app"
    old, new = push(owner, package, "1.0"), push(owner, package, "latest")
    assert packhouse("version", "view", package, "--jq", ".name") == f"{new}\n"
    packhouse("tag", "set", f"{package}:stable", f"{package}@{old}")
    packhouse("tag", "set", f"{package}:spare", "1.0")
    assert packhouse("tag", "ls", package, "--jq", "map(.name) | sort") == '["1.0","latest","spare","stable"]\n'

    def complete(*words):
        return sorted(word for word in packhouse("complete", *words).split() if word[0] != "-")

    assert complete("tag", "list", owner.org[:-1]) == complete("quota", "view", f"{owner.org}/web/a") == [package]
    assert complete("package", "list", "") == complete("security", "--owner", "") == [owner.login, owner.org]
    assert complete("image", "report", f"{package}:s") == [f"{package}:spare", f"{package}:stable"]
    assert complete("tag", "set", f"{package}:new", "l") == complete("tag", "history", package, "l") == ["latest"]
    script = f'''. {ROOT}/deploy/host/command/complete.bash; packhouse() {{ printf "%s\\n" "$3"able --json; }}
        COMP_LINE='packhouse find a/b:st' COMP_POINT=21; _packhouse; echo "${{COMPREPLY[*]}}"'''
    assert run("bash", "-c", script) == "stable\n"

    packhouse("tag", "rm", f"{package}:stable", f"{package}:spare", "--yes")
    packhouse("version", "remove", f"{package}:1.0", "--yes")
    assert tags_of(packhouse, package) == {"latest": new}
    packhouse("version", "restore", f"{package}@{old}")
    assert packhouse("api", "user", "--jq", '.login, "", "\\u001b"') == f"{owner.login}\n\n\\u001b\n"
    assert re.fullmatch(".*--jq: Cannot index.*\n", packhouse.error("tag", "list", package, "--jq", ".name"))
    assert packhouse.attempt("whoami", "--jq", "1 | debug").stderr == '["DEBUG:",1]\n'
    assert packhouse("whoami", "--jq", "[inputs]") == "[]\n"
    for builtin in ("input", "input_line_number", "input_filename", "stderr"):
        assert packhouse.attempt("whoami", "--jq", builtin).returncode in (0, 1)
    assert "no command" not in packhouse.error("token", "rm", "999999999")
    assert packhouse.error("package", "list", "--sort", "sise") == (
        "packhouse: --sort must be size, pulls, severity, tag_severity, updated or name (422)\n")
    message = packhouse.error("tag", "set", f"{package}:made", "latest", "--jq", '"refused" | halt_error')
    assert "--jq: refused" in message and "remain" in message and "made" in tags_of(packhouse, package)
    assert packhouse("api", "user", "--jq", "1, halt") == "1\n"
    assert "must not begin with" in packhouse.error("tag", "set", f"{package}:-new", "latest")
    assert run(ROOT / "deploy/packhouse", "--jq", ".replicas", "nodes", "--dir", cluster.dir) == "3\n"
    assert re.search(r"(?s)\n  DURATION .*\n  --keep COUNT +keep .*\n  \$ packhouse retention add ",
                     packhouse("retention", "create", "--help"))

    packhouse("quota", "set", owner.org, "--size", "1", PACKHOUSE_TOKEN=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    assert "is over its size limit" in packhouse.attempt("quota", "show", owner.org).stderr


def test_host_commands_accept_options_before_their_name(cluster):
    command = (ROOT / "deploy/packhouse", "--dir", cluster.dir)
    assert len(run(*command, "--lines", "1", "logs", "metadb").splitlines()) == 1
    with pytest.raises(Failed, match="unknown option --follow; usage: packhouse status"):
        run(*command, "--follow", "status")
    assert json.loads(run(*command, "--json", "version"))["version"] in run(*command, "version")


def test_quota_set_keeps_the_other_limits(cluster, packhouse, owner):
    admin = {"PACKHOUSE_TOKEN": cluster.env["PACKHOUSE_ADMIN_TOKEN"]}
    assert re.search(r"^Used: +0 B$", packhouse("quota", "show", owner.login), flags=re.M)
    packhouse("quota", "set", owner.login, "--size", "1.5G", "--versions", "10", **admin)
    packhouse("quota", "set", owner.login, "--warn-size", "1 GiB", "--versions", "none", **admin)
    quota = packhouse.json("quota", "show", owner.login)
    assert (quota["size"], quota["warn_size"], quota["versions"]) == (3 << 29, 1 << 30, None)
    assert re.search(r"^Size limit: +1536 MiB \(1.61 GB\)$", packhouse("quota", "show", owner.login), flags=re.M)


def test_webhooks(packhouse, owner, server):
    hook = packhouse.json("webhook", "add", owner.org, server.url, "--secret-file", "-", stdin="a secret\n")
    assert hook["config"]["secret"] and hook["config"]["content_type"] == "json"
    assert server.url in packhouse("webhook", "list", owner.org)
    assert server.url in packhouse("webhook", "show", owner.org, hook["id"])
    packhouse("webhook", "ping", owner.org, hook["id"])
    assert " ping " in packhouse("webhook", "deliveries", owner.org, hook["id"])
    packhouse("webhook", "remove", owner.org, hook["id"], "--yes")
    assert packhouse.json("webhook", "list", owner.org) == []


def test_errors_name_what_was_not_found(cluster, packhouse, owner):
    org, package = owner.org, f"{owner.org}/app"
    push(owner, package, "1")
    packhouse("team", "add", f"{org}/core")
    for words, missing in (
            (["team", "join", "absent/core", owner.login], "the organization absent"),
            (["team", "join", f"{org}/absent", owner.login], f"the team {org}/absent"),
            (["team", "join", f"{org}/core", "absent"], "the user absent"),
            (["package", "list", "absent"], "the user or organization absent"),
            (["package", "link", package, "absent"], f"the repository {org}/absent"),
            (["access", "grant", package, "read", "--actions", "absent"], f"the repository {org}/absent"),
            (["tag", "delete", package, "absent"], f"the tag {package}:absent"),
            (["tag", "history", package, "absent"], f"the tag {package}:absent"),
            (["version", "view", package, "absent"], f"the version absent of {package}"),
            (["retention", "remove", org, "absent"], f"the retention rule absent of {org}"),
            (["robot", "token", f"{org}/absent"], f"the robot {org}+absent"),
            (["webhook", "ping", org, "999999"], f"the webhook 999999 of {org}"),
            (["token", "revoke", "999999"], "the token 999999")):
        assert f"packhouse: {missing} was not found" in packhouse.error(*words)
    revoke = ("delegation", "revoke", "token-0")
    error = packhouse.error(*revoke)
    assert f"not found in the delegation list of {owner.login};" in error and "add --org" in error
    outsider = cluster.new_user().token
    assert "only its owners can read" in packhouse.error(*revoke, "--org", org, PACKHOUSE_TOKEN=outsider)


@pytest.mark.parametrize("words, message", [
    (["pakage", "list"], "Did you mean `packhouse package`?"),
    (["tag", "lsit"], "Did you mean `packhouse tag list`?"),
    (["package", "delete", "a/b", "--dryrun"], "Did you mean --dry-run?"),
    (["tag", "delete", "a/b:c", "a/other:d"], "a/other:d: expected a version of a/b"),
    (["tag", "delete", "a/b:c@sha256:1"], "expected a tag, not a digest"),
    (["image", "report", "a/b:"], "the tag or digest is empty"),
    (["user", "add", "nobody", "--jq", ".["], "--jq: the expression is not valid"),
    (["delegation", "revoke", *(f"token-{n}" for n in range(101)), "--dry-run"], "at most 100 delegations"),
    (["tag", "list", "a/b:1"], "expected OWNER/NAME without a tag"),
    (["version", "prune", "a/b"], "give at least one condition"),
    (["version", "prune", "a/b", "--untagged", "--keep", ""], "--keep needs a value"),
    (["version", "prune", "a/b", "--older-than", "3"], "expected a duration"),
    (["version", "prune", "a/b", "--keep", "0"], "--keep 0 does not count"),
    (["retention", "add", "a", "r", "--tag", "x"], "give --keep, --pushed-within or --pulled-within"),
    (["retention", "add", "a", "r", "--keep", "1"], "give --tag or --untagged"),
    (["retention", "set", "a", "--immutable", "x", "--no-immutable"], "cannot be combined"),
    (["backup"], "on the server"),
    (["quota", "set", "a", "--size", "lots"], "expected a size"),
    (["api", "user", "-H", "A: b\r\nC: d"], "must be one line"),
    (["api", "user", "-f", "a=1", "-f", "a[b]=2"], "without mixing these forms for one key"),
    (["login", "ftp://127.0.0.1"], "must be a URL such as"),
])
def test_usage_errors(packhouse, words, message):
    assert message in packhouse.error(*words)


@pytest.mark.large
def test_client_is_built_and_installed_without_the_server(tmp_path):
    build, prefix = tmp_path / "build", tmp_path / "prefix"
    run("cmake", "-S", ROOT, "-B", build, "-G", "Ninja", "-DPACKHOUSE_CLIENT_ONLY=ON", "-DCMAKE_BUILD_TYPE=None")
    assert not re.search("libzmq|libpq|libevent|PROTOC", (build / "CMakeCache.txt").read_text(encoding="utf-8"))
    run("cmake", "--build", build)
    run("cmake", "--install", build, "--prefix", prefix)
    assert sorted(os.listdir(prefix / "bin")) == ["docker-credential-packhouse", "packhouse"]
    libraries = re.findall(r"NEEDED.*\[(\w+)", run("readelf", "-d", prefix / "bin/packhouse"))
    assert sorted(libraries) == ["libc", "libcurl", "libjansson", "libjq", "libsodium", "libyaml"]
    page = (prefix / "share/man/man1/packhouse.1").read_text(encoding="utf-8")
    assert ".B tag rollback" in page and ".B backup" not in page
    assert run(prefix / "bin/docker-credential-packhouse", "list", env={}).strip() == "{}"
    assert run(prefix / "bin/packhouse", "complete", "quota", "").split() == ["set", "show"]


def test_prune_and_org_leave_ask_on_a_terminal(packhouse, owner, user):
    packhouse("org", "join", owner.org, user.login)
    packhouse("apply", "-", "--name", "ask", stdin=f"organizations: {{{owner.org}: {{robots: {{ci}}}}}}")
    (packhouse.home / "a.yaml").write_text(f"organizations: {{{owner.org}}}")
    message = packhouse.error("apply", "a.yaml", "--name", "ask", "--prune")
    assert f"delete organizations/{owner.org}/robots/ci" in message and "Confirm with --yes" in message
    for words, path in ((("apply", "a.yaml", "--name", "ask", "--prune"), "robots/ci"),
                        (("org", "leave", owner.org, user.login), f"memberships/{user.login}")):
        for reply, status in (("no", 1), ("yes", 0)):
            assert packhouse.on_terminal(*words, prompt="Type yes", reply=reply)[0] == status
            assert packhouse.attempt("api", f"orgs/{owner.org}/{path}").returncode == 1 - status
