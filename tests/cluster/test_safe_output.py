"""Logs contain no tokens and are not world-readable; commands print no control characters."""

import base64
import json
import re
import subprocess
import uuid

import pytest
import requests

from harness.cluster import ROOT
from harness.registry import ok
from harness.run import run, strip_asan_notice, wait_for
from test_admin_api import rest

SHARES_CLUSTER = True

CONTROLS = "\x1b[2J\x07\x7f\x9b\u202e\u2066"
UNSAFE = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]")


def packhouse(cluster, *words):
    """Both output streams, whatever the exit status."""
    done = subprocess.run([ROOT / "deploy/packhouse", "--dir", cluster.dir, *words], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, check=False, timeout=120)
    return strip_asan_notice(done.stdout.decode())


def test_tokens_are_masked_in_logs(cluster, user):
    bearer = ok(user.registry().call("GET", "/token"), 200).json()["token"]
    basic = base64.b64encode(user.credentials.encode()).decode()
    for secret in (user.token, user.token.replace("_", "%5F"), bearer, basic):
        mark = uuid.uuid4().hex
        requests.get(f"{cluster.url()}/api/v3/users/{secret}", headers={"User-Agent": mark}, timeout=120)
        requests.get(f"{cluster.url()}/v2/?x={secret}", headers={"User-Agent": mark}, timeout=120)
        requests.get(f"{cluster.url()}/v2/?{mark}", headers={"User-Agent": secret, "Referer": secret}, timeout=120)
        wait_for("three access log lines", lambda mark=mark: cluster.log("gateway-1").count(mark) == 3)
        log = cluster.log("gateway-1")
        assert not [at for at in range(len(secret) - 30) if secret[at:at + 30] in log]


def test_tokens_are_masked_in_sessions_and_audit_rows(cluster, user):
    link = ok(cluster.admin("POST", f"admin/users/{user.login}/password-setup"), 201).json()
    password = {"password": "correct horse battery staple"}
    ok(rest(cluster, "PUT", "password", json={"setup_token": link["setup_token"], **password}))
    ok(rest(cluster, "POST", "session", json={"login": user.login, **password},
            headers={"User-Agent": f"agent {user.token}", "Origin": cluster.url()}))
    ok(cluster.admin("PUT", f"users/{user.login}/suspended", {"reason": f"leaked {user.token}"}))
    for table in ("session", "audit"):
        rows = "".join(row for row, in cluster.query(f"SELECT t::text FROM {table} t"))
        assert user.token not in rows and f"*{user.token[-8:]}" in rows


def test_up_restricts_the_logs_of_an_earlier_version(cluster):
    logs = [cluster.dir / "log", *(cluster.dir / "log").iterdir()]
    assert not [path for path in logs if path.stat().st_mode & 0o007]
    for path in logs:
        path.chmod(path.stat().st_mode | 0o004)
    configuration = cluster.dir / "data/postgres/packhouse.conf"
    configuration.write_text(re.sub(r"log_(parameter|error)_.*\n", "", configuration.read_text()))
    run("kill", "-HUP", cluster.pid("postgres"))
    wait_for("the old setting", lambda: cluster.query("SHOW log_parameter_max_length") == [("-1",)])
    cluster.up()
    assert not [path for path in logs if path.stat().st_mode & 0o007]
    wait_for("the new setting", lambda: cluster.query("SHOW log_parameter_max_length") == [("0",)])


def test_packhouse_escapes_control_characters(cluster):
    user = cluster.new_user(("user",))
    name = f"n{CONTROLS}é名"
    ok(rest(cluster, "PATCH", "user", user.token, json={"name": name}))
    ok(cluster.admin("POST", f"admin/users/{user.login}/authorizations", {"scopes": [], "note": name}))
    for words in (("user", "list", user.login), ("token", "list", user.login), ("user", name)):
        printed = packhouse(cluster, *words)
        assert r"n\u001b[2J\u0007\u007f\u009b\u202e\u2066é名" in printed and not UNSAFE.search(printed)
    printed = packhouse(cluster, "user", "list", user.login, "--json")
    assert name in [one["name"] for one in json.loads(printed)] and not UNSAFE.search(printed)


def test_logs_escape_control_characters(cluster):
    mark = uuid.uuid4().hex
    requests.get(f"{cluster.url()}/v2/", headers={"User-Agent": f"{mark}\x9b\u202e".encode()}, timeout=120)
    wait_for("the access log line", lambda: mark in cluster.log("gateway-1"))
    assert rf"{mark}\u009b\u202e" in cluster.log("gateway-1")
    with (cluster.dir / "log/postgres.log").open("ab") as log:
        log.write(f"{mark}{CONTROLS} ".encode() + b"\x9b\n")
    printed = packhouse(cluster, "logs", "postgres")
    assert mark in printed and not UNSAFE.search(printed)


def test_metadb_escapes_control_characters(cluster, user):
    org = f"controls-{user.login}"
    cluster.new_organization(org, user.login)
    description = ("名" * 50 + "\x7f\x9b\u202e") * 4
    for number in range(20):  # more than one buffer of stdio
        ok(cluster.admin("POST", f"orgs/{org}/teams", {"name": f"t{number}", "description": description}))
    printed = packhouse(cluster, "sync", "--export", "--org", org)
    [exported] = json.loads(printed)["organizations"]
    assert {team["description"] for team in exported["teams"]} == {description} and not UNSAFE.search(printed)
    printed = packhouse(cluster, "sync", "--file", f"/missing{CONTROLS}")
    assert r"/missing\u001b" in printed and not UNSAFE.search(printed)


@pytest.mark.parametrize(("method", "target", "body", "message"), [
    ("GET", "/v2/?" + "&".join(["tag=a"] * 100), None, "the query has more than 64 parameters"),
    ("GET", "/v2" + "/a" * 200, None, "the path has more than 160 segments"),
    ("POST", "/token", {f"a{n}": 1 for n in range(100)}, "the form has more than 64 parameters"),
], ids=("query", "path", "form"))
def test_error_names_the_exceeded_limit(user, method, target, body, message):
    assert message in ok(user.registry().call(method, target, data=body), 400).text
