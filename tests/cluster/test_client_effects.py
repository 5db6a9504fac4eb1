"""The client shows the effect of a change and asks before a loss, and adding a grantee never lowers a role."""

import json
import re
import threading

import pytest

from harness.client import logged_in_owner, new_server, new_shell, push  # noqa: F401

SHARES_CLUSTER = True

SUSPEND = "/api/v3/users/bob/suspended"


@pytest.fixture(name="package")
def package_with_team_and_repository(packhouse, owner, user):
    package = f"{owner.org}/app"
    push(owner, package, "1")
    packhouse("team", "add", f"{owner.org}/core")
    packhouse("org", "join", owner.org, user.login)
    packhouse("repo", "add", f"{owner.org}/deploy")
    return package


def test_a_grant_lowers_a_role_only_on_request(packhouse, owner, user, package):
    org, repository = owner.org, f"{owner.org}/deploy"
    add = ("repo", "add", repository, "--team", "core={}", "--user", f"{user.login}={{}}")
    for words, show, grantees in (
            (("access", "grant", package, "{}", "--team", "core", "--user", user.login, "--actions", "deploy"),
             ("access", "list", package), 3),
            (("role", "grant", org, "{}", "--team", "core", "--pattern", "a*"), ("role", "list", org), 1),
            (add, ("repo", "show", repository), 2)):
        for role, options, kept, writers in (("write", [], 0, grantees), ("read", [], grantees, grantees),
                                             ("write", [], grantees, grantees), ("read", ["--lower"], 0, 0)):
            done = packhouse.attempt(*(word.format(role) for word in words), *options)
            assert (done.returncode, done.stderr.count("already has the role write")) == (0, kept), done
            assert len(re.findall(r"\bwrite\b", packhouse(*show))) == writers


def test_a_repository_url_never_selects_another_repository(packhouse, package):
    for url in "https://git.example/globex/deploy", "git@git.example:globex/deploy.git", "git.example/globex/deploy":
        packhouse.error("access", "grant", package, "read", "--actions", url)
        packhouse.error("package", "link", package, url)
    access = packhouse.json("access", "list", package)
    assert access["actions"] == [] and access["repository"] is None


def test_a_loss_asks_on_a_terminal_and_is_printed_without_one(packhouse, owner, user, package):
    team = f"{owner.org}/core"
    packhouse("access", "grant", package, "write", "--team", "core")
    status, screen = packhouse.on_terminal("team", "join", team, user.login, prompt="is a member", reply="no")
    assert status == 0 and f"{user.login} on the package {package}: from no role to write" in screen, screen
    assert "is already a member" in packhouse("team", "join", team, user.login)

    leave, loss = ("team", "leave", team, user.login), f"{user.login} on the package {package}: from write to no role"
    status, screen = packhouse.on_terminal(*leave, prompt="Type yes", reply="no")
    assert status == 1 and loss in screen, screen
    assert loss in packhouse(*leave, "--dry-run")
    status, screen = packhouse.on_terminal(*leave, prompt="Type yes", reply="yes", meanwhile=lambda: packhouse(
        "access", "grant", package, "admin", "--team", "core"))
    assert status == 1 and "has just changed what this command would do" in screen, screen
    done = packhouse.attempt(*leave, "--json")
    assert (done.returncode, done.stdout) == (0, "null\n") and "from admin to no role" in done.stderr, done
    assert user.login not in packhouse("team", "members", team)


def test_lowering_the_own_role_asks(packhouse, owner, user):
    packhouse("org", "join", owner.org, user.login, "--owner")
    status, screen = packhouse.on_terminal("org", "join", owner.org, owner.login, "--member", prompt="Type yes",
                                           reply="no")
    assert status == 1 and f"{owner.login} in the organization {owner.org}: from owner to member" in screen, screen
    assert "is already an owner" in packhouse("org", "join", owner.org, owner.login)


def test_a_transfer_and_a_deletion_name_what_is_lost(cluster, packhouse, owner, user, package):
    packhouse("team", "join", f"{owner.org}/core", user.login)
    packhouse("access", "grant", package, "read", "--team", "core")
    transfer = ("package", "transfer", package, owner.login)
    assert re.search(rf"(?s){user.login} on [^\n]*read to no role.*Confirm with --yes", packhouse.error(*transfer))
    preview = packhouse.json(*transfer, "--dry-run")
    assert preview["name"] == "app" and preview["effects"][0]["takes_away"]

    own, admin = f"{user.login}/tool", {"PACKHOUSE_TOKEN": cluster.env["PACKHOUSE_ADMIN_TOKEN"]}
    push(user, own, "1")
    packhouse("access", "grant", own, "write", "--user", owner.login, PACKHOUSE_TOKEN=user.token)
    error = packhouse.error("user", "delete", user.login, **admin)
    assert f"the package {own} (1 version)" in error and f"{owner.login} on the package {own}: from write" in error
    assert "the only owner" in packhouse.error("user", "delete", owner.login, **admin)


def test_a_rename_asks_before_it_ends_an_exception(packhouse, owner, package):
    exception = {"vulnerability": "CVE-2021-44228", "packages": ["ap*"], "reason": "not reachable"}
    packhouse("policy", "set", owner.org, "--file", "-", stdin=json.dumps({"mode": "audit", "exceptions": [exception]}))
    status, screen = packhouse.on_terminal("package", "rename", package, "new", prompt="renamed", reply="no")
    assert status == 1 and re.search(r"1 rule will no longer apply:\s+the exception .*CVE-2021-44228", screen), screen
    status, screen = packhouse.on_terminal("package", "rename", package, "app2", prompt="renamed", reply="yes")
    assert status == 0 and "1 name will no longer accept pushes" in screen and "exception" not in screen, screen


def test_dry_runs_change_nothing(cluster, packhouse, owner, user, package):
    org, admin = owner.org, cluster.env["PACKHOUSE_ADMIN_TOKEN"]
    before = packhouse("export", org, "--packages"), packhouse("sign-in", "show", PACKHOUSE_TOKEN=admin)
    for token, *words in ((owner.token, "package", "rename", package, "new"),
                          (owner.token, "package", "link", package, "deploy"),
                          (owner.token, "access", "grant", package, "read", "--team", "core", "--user", user.login),
                          (owner.token, "role", "grant", org, "read", "--team", "core"),
                          (owner.token, "repo", "add", f"{org}/new", "--team", "core=read"),
                          (owner.token, "repo", "add", f"{org}/deploy", "--visibility", "public"),
                          (owner.token, "org", "set", org, "--base-role", "none"),
                          (owner.token, "org", "leave", org, user.login),
                          (admin, "user", "rename", user.login, f"{user.login}-2"),
                          (admin, "user", "suspend", user.login), (admin, "user", "promote", user.login),
                          (admin, "sign-in", "set", "--device-login", "off")):
        done = packhouse.attempt(*words, "--dry-run", PACKHOUSE_TOKEN=token)
        assert done.stdout.startswith("Dry run:") and (done.returncode, done.stderr) == (0, ""), done
    assert before == (packhouse("export", org, "--packages"), packhouse("sign-in", "show", PACKHOUSE_TOKEN=admin))
    assert "State" not in packhouse("user", "show", user.login, PACKHOUSE_TOKEN=admin)


def suspend(packhouse, server, status, effect, *options):
    server.responses[SUSPEND.replace("v3", "v3/effect")] = (status, effect, {})
    return packhouse.attempt("user", "suspend", "bob", *options, PACKHOUSE_URL=server.url, PACKHOUSE_TOKEN="token")


def test_an_effect_says_what_it_leaves_out(packhouse, server):
    entries = [{"type": "workflow", "name": f"acme/r{n}\x1b", "target_type": "issuer", "target": "https://ci.example"}
               for n in range(100)]
    effect = {"takes_away": True, "complete": False, "restricted": True,
              "sections": [{"kind": "logins_stopped", "count": 250, "entries": entries}]}
    lines = suspend(packhouse, server, 200, effect).stderr.splitlines()
    assert lines[:2] == ["At least 250 logins will stop working:",
                         r"  the workflows of acme/r0\u001b at the issuer https://ci.example"]
    assert "and 240 more" in lines[11] and "not looked at everything" in lines[12] and "cannot see" in lines[13]
    assert "and 150 more" in suspend(packhouse, server, 200, effect, "--dry-run").stdout
    assert json.loads(suspend(packhouse, server, 200, effect, "--dry-run", "--json").stdout) == {"effects": [effect]}


@pytest.mark.parametrize("status, message, proceeds", [(503, "busy", True), (404, "no such path", True),
                                                       (403, "refused", False)])
def test_a_revocation_proceeds_without_its_effect(packhouse, server, status, message, proceeds):
    done = suspend(packhouse, server, status, {"message": message}, "--yes")
    sent = SUSPEND in [path for path, *_ in server.requests]
    assert (done.returncode == 0, "was not computed" in done.stderr, sent) == (proceeds,) * 3, done


@pytest.mark.large
def test_a_revocation_does_not_wait_for_a_stalled_effect(packhouse, server):
    answer, released = server.answer, threading.Event()
    server.answer = lambda request: released.wait() if "/effect/" in request.path else answer(request)
    try:
        done = suspend(packhouse, server, 200, {}, "--yes")
    finally:
        released.set()
    assert done.returncode == 0 and "was not computed" in done.stderr, done
