"""`packhouse remote` and `packhouse mirror`."""

import re

import pytest

from harness.client import logged_in_owner, new_shell, push, tags_of  # noqa: F401
from harness.problems import wait_for_problem
from harness.registry import ok

SHARES_CLUSTER = True


@pytest.fixture
def admin(cluster, packhouse):
    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])


def test_cache_with_its_organization_and_mirror(cluster, packhouse, admin, upstream, user):
    org = f"{user.login}-hub"
    upstream.put_image("library/app", "1")
    assert "--max-age" in packhouse.error("remote", "add", org, "--cache", upstream.url, "--max-age", "soon")
    assert f"team add {org}/plat" in packhouse.error("remote", "add", org, "--cache", upstream.url, "--team", "plat")
    assert "--mirror" in packhouse.error("remote", "add", org, "--cache", upstream.url, "--mirror", "https://a")
    ok(cluster.admin("GET", f"orgs/{org}"), 404)

    try:
        output = packhouse("remote", "add", org, "--cache", upstream.url, "--owner", user.login, "--max-size", "1G",
                           "--visibility", "public", "--default-path", "library", "--mirror", "cli.example")
        assert re.search(rf"docker pull \S+/{org}/NAME:TAG$", output, flags=re.M) and "private" not in output
        remote = org, packhouse.json("remote", "list", org)[0]["id"]
        assert re.search(r"^Mirror of: +cli.example$", packhouse("remote", "show", *remote), flags=re.M)
        assert "the mirror of cli.example" in packhouse.error("remote", "remove", *remote, "--dry-run")
        assert "certificate" in packhouse("mirror", "set", "cli.example", org, "--server-name", "hub.cli.example")
        for replace in (("mirror", "set", "CLI.example:443", "--local"),
                        ("remote", "add", f"{org}2", "--cache", upstream.url, "--mirror", "cli.example")):
            assert re.search(rf"served from {org}\. .*Confirm with --yes", packhouse.error(*replace))
        ok(cluster.admin("GET", f"orgs/{org}2"), 404)
        packhouse("mirror", "set", "cli.example:443", "--local", "--yes")
        assert re.search(r"^cli.example +this registry's own packages +hub.cli.example$", packhouse("mirror", "list"),
                         flags=re.M)
        assert "either ORG or --local" in packhouse.error("mirror", "set", "cli.example")
        assert "Confirm with --yes" in packhouse.error("mirror", "remove", "cli.example")
        packhouse("mirror", "remove", "cli.example", "--yes")
        assert "there is no mirror" in packhouse.error("mirror", "remove", "cli.example", "--yes")
    finally:
        cluster.admin("DELETE", "admin/mirrors/cli.example")

    [cache] = packhouse.json("remote", "list", org)
    assert cache["max_size"] == 1 << 30 and cache in packhouse.json("remote", "list")
    assert re.search(rf"^{user.login} +owner$", packhouse("org", "members", org), flags=re.M)
    digest = ok(user.registry().manifest(f"{org}/app", "1"), 200).headers["Docker-Content-Digest"]
    assert packhouse("remote", "test", org, cache["id"], "app:1") == f"ok: {digest}\n"
    assert "the test failed" in packhouse.error("remote", "test", org, cache["id"], "app:2")
    assert f"{upstream.url}/library/app" in packhouse("package", "view", f"{org}/library/app")

    assert re.search(r"B \(\S+ \S+ not cached\)", packhouse("version", "list", f"{org}/library/app"))
    index = upstream.put_index("library/app", "2")
    ok(user.registry().manifest(f"{org}/app", "2"), 200)
    assert re.search(r"index +not cached", packhouse("version", "list", f"{org}/library/app"))
    user.registry().pull_image(f"{org}/app", index.children[0].digest)
    assert re.search(r"index .*1 of 2 platforms not cached", packhouse("version", "list", f"{org}/library/app"))
    assert "1 of 2 platforms not cached" in packhouse("version", "view", f"{org}/library/app", "2")
    user.registry().pull_image(f"{org}/app", index.children[1].digest)
    assert "not cached" not in packhouse("version", "view", f"{org}/library/app", "2")
    shown = packhouse("remote", "update", *remote, "--prefetch", "linux/s390x",
                      "--prefetch", "linux/arm/v7, linux/s390x")
    assert re.search(r"^Used size: +\d.*\nPrefetch: +linux/s390x, ?linux/arm/v7$", shown, flags=re.M)
    assert packhouse.json("remote", "update", *remote, "--prefetch", "none")["prefetch"] == []
    ok(cluster.admin("PUT", f"orgs/{org}/quota", {"size": 1}), 200)
    assert re.search(r"^State: +quota-full$", packhouse("remote", "show", *remote), flags=re.M)
    ok(cluster.admin("PUT", f"orgs/{org}/quota", {"size": 1 << 30}), 200)

    upstream.put_image("library/app", "1")
    assert ok(user.registry().manifest(f"{org}/app", "1"), 200).headers["Docker-Content-Digest"] == digest
    packhouse("remote", "run", org, cache["id"], "app")
    assert ok(user.registry().manifest(f"{org}/app", "1"), 200).headers["Docker-Content-Digest"] != digest

    assert "add --purge" in packhouse.error("remote", "remove", org, cache["id"], "--dry-run")
    assert "permanently deleted" in packhouse("remote", "remove", org, cache["id"], "--purge", "--dry-run")
    assert "Confirm with --yes" in packhouse.error("remote", "remove", org, cache["id"], "--purge")
    packhouse("remote", "remove", org, cache["id"], "--purge", "--yes")
    assert packhouse.json("remote", "list", org) == []


def test_settings_and_login(packhouse, owner, upstream):
    add = ("remote", "add", owner.org, "--pull", upstream.url, "--interval", "0")
    error = packhouse.error(*add, "--login", "bot:hunter2")
    assert "USERNAME:PASSWORD" in error and "hunter2" not in error
    assert "expected USERNAME:PASSWORD" in packhouse.error(*add, "--login", "-", stdin="hunter2")
    assert "exactly one of" in packhouse.error(*add, "--push", upstream.url)
    assert "--visibility applies only to --cache" in packhouse.error(*add, "--visibility", "public")
    assert "--max-age" in packhouse.error(*add, "--max-age", "5m")
    assert "--tags" in packhouse.error(*add, "--tag", "v*")
    assert "only a site administrator" in packhouse.error("remote", "add", "cli-absent", "--cache", upstream.url)

    rule = packhouse.json(*add, "--login", "-", "--packages", "app", "--packages", "tools/*", "--prune",
                          stdin="bot:a:b\n")
    assert (rule["username"], rule["packages"], rule["prune"]) == ("bot", ["app", "tools/*"], True)
    update = ("remote", "update", owner.org, rule["id"])
    assert "--login" in packhouse.error(*update, "--url", f"{upstream.url}/other")
    assert "on or off" in packhouse.error(*update, "--active", "no")
    rule = packhouse.json(*update, "--login", "none", "--active", "off", "--prune", "off", "--tags", "v*")
    assert (rule["has_password"], rule["prune"], rule["tags"]) == (False, False, ["v*"])
    assert re.search(r"^State: +inactive$", packhouse("remote", "show", owner.org, rule["id"]), flags=re.M)
    assert f"the remote 0 of {owner.org} was not found" in packhouse.error("remote", "show", owner.org, 0)


def test_status_names_failing_remotes_and_conflicts(cluster, packhouse, owner, upstream):
    cluster.query("UPDATE remote SET active = false RETURNING id")  # status lists only ten, and other tests leave some
    push(owner, f"{owner.login}/app", "1")
    upstream.put_image(f"{owner.login}/app", "1")
    rule = (owner.login, packhouse.json("remote", "add", owner.login, "--push", f"{upstream.url}/{owner.login}",
                                        "--login", "-", stdin=f"{upstream.username}:{upstream.password}")["id"])
    packhouse("remote", "run", *rule, "--wait")
    assert re.search(r"^Conflicts: +1$", packhouse("remote", "show", *rule), flags=re.M)
    assert re.search(r"FAILING +CONFLICTS.*\n.* ok +0 +0 +1\b", packhouse("remote", "list"))
    cache = packhouse.json("remote", "add", owner.org, "--cache", upstream.url)
    upstream.fault(status=500)
    assert "500" in packhouse.error("remote", "test", owner.org, cache["id"], "app")
    wait_for_problem(cluster, "remote_failing", f"{cache['id']} of {owner.org} (cache, {upstream.url}) is failing: ")
    wait_for_problem(cluster, "replication_conflicts", f"{upstream.url}/{owner.login}) has conflicting tags: 1")
    packhouse("remote", "remove", *rule, "--yes")
    packhouse("remote", "remove", owner.org, cache["id"], "--yes")


def test_run_reports_typos(packhouse, owner, upstream):
    rule = (owner.org, packhouse.json("remote", "add", owner.org, "--push", upstream.url, "--login", "-",
                                      stdin=f"{upstream.username}:{upstream.password}")["id"])
    empty = packhouse.attempt("remote", "run", *rule, "--wait")
    assert empty.returncode == 0 and "no packages match" in empty.stderr
    for wait in ((), ("--wait",)):
        assert "not found at the rule's source: ap" in packhouse.error("remote", "run", *rule, "ap", *wait)
    assert "without /v2" in packhouse.error("remote", "update", *rule, "--api-prefix", "/docker/v2")
    packhouse("remote", "update", *rule, "--active", "off")
    assert "--active on" in packhouse.error("remote", "run", *rule)
    assert "use --login none" in packhouse.error("remote", "update", *rule, "--url", f"{upstream.url}/other",
                                                 "--token-url", upstream.url)
    packhouse("remote", "remove", *rule, "--yes")


def test_run_waits_and_reports_failures(packhouse, owner, upstream):
    digest = push(owner, f"{owner.login}/app", "1")
    export = packhouse.json("remote", "add", owner.login, "--push", upstream.url, "--interval", "0", "--login", "-",
                            "--share-private", stdin=f"{upstream.username}:{upstream.password}")
    assert [one["id"] for one in packhouse.json("remote", "list")] == [export["id"]]
    assert packhouse("remote", "test", owner.login, export["id"]) == "ok (write access was not tested)\n"
    assert re.search(r"^app +done +1 ", packhouse("remote", "run", owner.login, export["id"], "--wait"), flags=re.M)

    rule = (owner.org, packhouse.json("remote", "add", owner.org, "--pull", upstream.url, "--interval", "0")["id"])
    for pattern, warns in (("1.o", True), ("1", False), ("2.*", True), ("*", False)):
        packhouse("remote", "update", *rule, "--tags", pattern)
        result = packhouse.attempt("remote", "run", *rule, "app", "--wait")
        assert result.returncode == 0 and ("no tags at the source match" in result.stderr) == warns, pattern
    assert tags_of(packhouse, f"{owner.org}/app") == {"1": digest}

    with upstream.fault("_catalog", status=200, body=b"<html>"):
        assert "(package discovery)" in packhouse.attempt("remote", "run", *rule, "--wait").stdout
    packhouse("remote", "test", *rule)

    upstream.fault("/tags/list", status=500)
    assert "1 package failed" in packhouse.error("remote", "run", *rule, "app", "--wait")
    assert [one["name"] for one in packhouse.json("remote", "packages", *rule, "--state", "failing")] == ["*", "app"]
    packhouse("remote", "remove", *rule, "--yes")
    packhouse("remote", "remove", owner.login, export["id"], "--yes")
    assert tags_of(packhouse, f"{owner.org}/app") == {"1": digest}
