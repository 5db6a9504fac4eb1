"""The `packhouse` command: users, tokens, status, logs and argument errors."""

import contextlib
import functools
import json
import re

import pytest

from harness.cluster import ROOT, User
from harness.registry import random_bytes
from harness.run import Failed, run
from harness.whole import wait_for

SHARES_CLUSTER = True


@pytest.fixture(name="packhouse")
def command(cluster):
    return lambda *words, **options: run(ROOT / "deploy/packhouse", "--dir", cluster.dir, *words, **options)


def test_new_user_and_token_can_push(cluster, packhouse):
    said = packhouse("user", "add", "cmd-ada", "--email=cmd-ada@example.org", "--name", "Ada of the tests")
    assert re.search(r"^  http://localhost:\d+/setup#\w+$", said, flags=re.M)
    packhouse("org", "add", "cmd-acme", "--owner", "cmd-ada")
    packhouse("user", "add", "cmd-bob")
    assert "cmd-bob is a member of cmd-acme" in packhouse("org", "join", "cmd-acme", "cmd-bob")
    assert "cmd-bob is an owner of cmd-acme" in packhouse("org", "join", "cmd-acme", "cmd-bob", "--owner")
    assert "cmd-bob is a member of cmd-acme" in packhouse("org", "join", "cmd-acme", "cmd-bob", "--member")
    assert "created the team cmd-acme/core" in packhouse("team", "add", "cmd-acme/Core")
    packhouse("team", "join", "cmd-acme/core", "cmd-bob")
    packhouse("repo", "add", "cmd-acme/web", "--source", "https://git.example/cmd/web", "--team", "core=maintain")
    source, = json.loads(packhouse("repo", "list", "cmd-acme", "--json"))
    assert source["source_url"] == "https://git.example/cmd/web"
    assert source["teams"] == [{"slug": "core", "permission": "maintain"}]
    for options, role in ([], "maintain"), (["--lower", "--dry-run"], "maintain"), (["--lower"], "read"):
        packhouse("repo", "add", "cmd-acme/web", "--team", "core=read", *options)
        assert f"core={role}" in packhouse("repo", "list", "cmd-acme")
    token = json.loads(packhouse("token", "add", "cmd-bob", "--days", "2", "--json"))
    assert token["scopes"] == ["write:packages"] and token["expires_at"]
    bob = User(cluster, "cmd-bob", token["token"])
    bob.registry().push_image("cmd-acme/hello", "1", [random_bytes(1000)])
    assert re.search(r"^cmd-ada +Ada of the tests +cmd-ada@example.org +no$", packhouse("user", "list"), flags=re.M)
    assert re.search(r"^cmd-bob +member$", packhouse("org", "members", "cmd-acme"), flags=re.M)

    assert "cmd-bob is signed out everywhere" in packhouse("user", "logout", "cmd-bob")
    packhouse("token", "revoke", token["id"])
    assert not [one for one in json.loads(packhouse("token", "list", "--json"))
                if one["id"] == token["id"] and one["state"] == "active"]
    with pytest.raises(Failed, match="will be permanently deleted.* can never be used again. Confirm with --yes"):
        packhouse("org", "remove", "cmd-acme")
    packhouse("org", "remove", "cmd-acme", "--yes")
    assert "cmd-acme" not in packhouse("org", "list")


def test_status_reports_a_healthy_registry(cluster, packhouse):
    """Which it is some seconds after the tests before this one, and not while a process stands still."""
    def when_well(*options):
        said = []

        def look():
            with contextlib.suppress(Failed):
                said.append(packhouse("status", *options))
            return said

        wait_for("the registry is not well", look)
        return said[0]

    told = json.loads(when_well("--json"))
    assert told["well"] and told["problems"] == [] and told["copies"] == 3
    assert {one["name"]: int(one["pid"]) for one in told["processes"]} == cluster.pids()
    assert {one["state"] for one in told["processes"]} == {"ready"}
    assert "No problems found." in when_well()


@pytest.mark.parametrize("names", [[], ["postgres", "gateway-1", "metadb"], ["keeper"]])
def test_logs_are_merged_chronologically(packhouse, names):
    """Also PostgreSQL's, which writes the time otherwise."""
    lines = packhouse("logs", *names, "--lines", "500").splitlines()
    times = [found["time"].replace(" ", "T") for found in map(
        re.compile(r"^(ts=)?(?P<time>\d+-\d\d-\d\d[ T][0-9:.]+)").match, lines) if found]
    assert len(times) > 1 and times == sorted(times)


@pytest.mark.parametrize("words, complaint", [
    (["usr"], "there is no command usr"),
    (["export", "http://registry.invalid"], "use `packhouse package export URL`"),
    (["stauts"], "Did you mean `packhouse status`?"),
    (["user", "make", "x"], "there is no command user make"),
    (["user"], "user must be followed by one of: add delete demote list"),
    (["user", "add"], "USERNAME is missing; usage: packhouse user add USERNAME"),
    (["user", "add", "a", "b"], "unexpected argument b; usage:"),
    (["user", "add", "a", "--mail", "x"], "unknown option --mail; usage:"),
    (["org", "add", "x"], "--owner is missing; usage: packhouse org add ORG --owner USERNAME"),
    (["org", "add", "x", "--owner"], "--owner needs a value"),
    (["org", "join", "x", "y", "--owner=yes"], "--owner takes no value"),
    (["team", "add", "core"], "core: expected ORG/TEAM"),
    (["org", "leave", "cmd-acme", ""], "an argument is empty; usage: packhouse org leave ORG USERNAME"),
    (["org", "leave", "cmd-acme", ".."], "are not valid names"),
    (["logs", "gateway"], "there is no process gateway (choose from: gateway-1 gateway-2 metadb"),
    (["logs", "--lines", "all"], "--lines all: expected a number"),
    (["user", "add", "a b"], "login: is not a valid name"),
])
def test_invalid_arguments_are_reported(packhouse, words, complaint):
    with pytest.raises(Failed) as failed:
        packhouse(*words)
    assert complaint in failed.value.output


def test_help_man_page_and_completion_cover_every_command(packhouse):
    """Help, man page and completion have each command, and each server command has its function."""
    client, server = ({tuple(line.split()) for line in part.splitlines() if re.match("  [a-z]", line)}
                      for part in packhouse("help", "all").split("Server commands:"))
    commands = client | server
    page = packhouse("man").replace("\\-", "-")
    overview = packhouse("help")
    common, _, rest = overview.partition("Advanced:")
    advanced = re.findall("[a-z-]+", rest.split("\n\n")[0])
    complete = functools.cache(lambda *words: packhouse("complete", *words, "").splitlines())
    for words in commands:
        name = [word for word in words if re.fullmatch("[a-z][a-z-]*", word)]
        assert f".B {' '.join(name)}" in page
        assert name[-1] in complete(*name[:-1])
        assert bool(re.search(rf"  {name[0]:11} \w", common)) != (name[0] in advanced)
        assert f"$ packhouse {' '.join(name)}" in page, "the command needs an example"
    assert len(overview.splitlines()) <= 38 and max(map(len, overview.splitlines())) <= 80
    assert re.findall(r"^\.B (.*)\n\.$", page, flags=re.M) == [], "these options need a description"
    names = {"_".join(word for word in words if word.islower() and word.isalpha()) for words in server}
    parts = "".join(path.read_text(encoding="utf-8") for path in (ROOT / "deploy/host/command").rglob("*.sh"))
    passed_on = {"up", "down", "join", "nodes", "check", "sync", "adopt", "key", "secrets", "bucket", "migrate"}
    assert names - passed_on == {name for name in names if f"\n{name}() {{" in parts}
    assert "--email" in packhouse("complete", "user", "add", "").splitlines()


def test_help_leads_with_the_common_commands(cluster, packhouse):
    def in_container(*words):
        return run(cluster.dir / "bin/packhouse-client", *words,
                   env={"PACKHOUSE_DEPLOYMENT": "compose", "PATH": f"{cluster.dir}/bin"})

    for command in packhouse, in_container:
        common, advanced = command("--help").split("Advanced:")
        everything = command("help", "all")
        assert all(f"  {word} " in common for word in ("login", "package", "user", "status"))
        assert "`packhouse help all`" in advanced
        for word in "adopt", "migrate", "promote", "key", "secrets", "site", "delegation", "jobs":
            assert f"  {word:11} " not in common and f" {word}" in advanced and f"\n  {word}" in everything
        assert "--take-over" in command("help", "adopt")


def test_missing_registry_is_reported(tmp_path):
    with pytest.raises(Failed, match=f"there is no registry in {tmp_path}: create one with `packhouse up`"):
        run(ROOT / "deploy/packhouse", "--dir", tmp_path, "status")
