"""`deploy/up --scanner` and the host commands around it, with the real tools."""

import json
import os
import pathlib
import pwd
import shutil
import subprocess
import tempfile

import pytest

from harness.cluster import ROOT, is_alive
from harness.people import Person
from harness.registry import ok
from harness.run import Failed, run, wait_for
from harness.trust_tools import LOG4SHELL, NAMES, Image, hours_ago, log4j, make_database, tool


@pytest.fixture(name="tools", scope="module")
def reachable_tools():
    """The scanner's user may not be able to enter the source tree."""
    with tempfile.TemporaryDirectory(prefix="packhouse-tools-", dir="/var/tmp") as directory:
        os.chmod(directory, 0o755)
        for name in NAMES:
            try:
                os.link(tool(name).resolve(), f"{directory}/{name}")
            except OSError:
                shutil.copy(tool(name), directory)
        yield pathlib.Path(directory)


@pytest.fixture(name="cluster", scope="module")
def cluster_without_scanner(start_cluster):
    return start_cluster(storage=1, workers=1, tls=True, keys=True, settings={"scanner.database_url": "off"})


@pytest.fixture(name="scanning")
def cluster_with_scanner(cluster, tools):
    if not scanners(cluster):
        up(cluster, "--scanner-tools", tools)
    return cluster


def up(cluster, *options):
    return run(ROOT / "deploy/up", *cluster.common, *options)


def packhouse(cluster, *words):
    return run(ROOT / "deploy/packhouse", "--dir", cluster.dir, *words,
               env={**os.environ, "PACKHOUSE_UP": " ".join(map(str, cluster.common[2:]))})


def status(cluster):
    try:
        return json.loads(packhouse(cluster, "status", "--json"))
    except Failed as failure:
        return json.loads(failure.output)


def findings(cluster, kind):
    return "\n".join(one["what"] for one in status(cluster)[kind])


def scanners(cluster):
    return ok(cluster.admin("GET", "admin/scanners"), 200).json()["scanners"]


def scanner_pid(cluster):
    return int((cluster.dir / "scanner/run/scanner-1.pid").read_text("ascii"))


def import_database(cluster, directory, built_at):
    file = directory / "vulnerability.db"
    file.write_bytes(make_database([LOG4SHELL], built_at))
    file.chmod(0o600)
    assert built_at in packhouse(cluster, "scanner", "database", file)
    wait_for("the scanner does not use the database", lambda: scanners(cluster)[0]["database_built_at"] == built_at)


def assert_scans(cluster, monkeypatch):
    monkeypatch.setenv("REQUESTS_CA_BUNDLE", cluster.ca)
    image = Image(Person(cluster), log4j())
    image.wait()
    assert image.finding_ids() == ["CVE-2021-44228"]


def test_missing_or_old_tools_are_refused_before_any_change(cluster, tools, tmp_path):
    options = (cluster.dir / "packhouse.options").read_text("utf-8")
    with pytest.raises(Failed, match="get-tools DIR"):
        up(cluster, "--scanner-tools", tmp_path)
    for name in ("syft", "cosign"):
        (tmp_path / name).symlink_to(tools / name)
    (tmp_path / "grype").write_text("#!/bin/sh\necho '{\"version\": \"0.90.0\"}'\n")
    (tmp_path / "grype").chmod(0o755)
    with pytest.raises(Failed, match=r"0\.90\.0"):
        up(cluster, "--scanner-tools", tmp_path)
    with pytest.raises(Failed, match="this host runs no scanner"):
        packhouse(cluster, "scanner", "database", tmp_path / "grype")
    assert (cluster.dir / "packhouse.options").read_text("utf-8") == options
    assert not (cluster.dir / "scanner").exists() and not scanners(cluster)


def test_status_reports_the_database_until_a_current_one_is_imported(scanning, tmp_path, monkeypatch):
    wait_for("the scanner does not connect", lambda: scanners(scanning)[0]["seen_at"])
    assert "scanner-1 has no vulnerability database" in findings(scanning, "hints")
    (tmp_path / "bad").write_text("not a database")
    with pytest.raises(Failed, match="nothing was imported"):
        packhouse(scanning, "scanner", "database", tmp_path / "bad")
    import_database(scanning, tmp_path, hours_ago(24 * 30))
    assert "scanner-1 has a stale vulnerability database" in findings(scanning, "problems")
    import_database(scanning, tmp_path, hours_ago(1))
    report = status(scanning)
    assert "scanner" not in json.dumps(report["problems"] + report["hints"])
    assert [one["state"] for one in report["processes"] if one["name"] == "scanner-1"] == ["ready"]
    assert_scans(scanning, monkeypatch)
    assert "scanner" in packhouse(scanning, "logs", "scanner-1")


@pytest.mark.skipif(os.geteuid() != 0, reason="only root starts the scanner under its own account")
def test_the_scanner_can_read_no_secret_except_its_token(scanning):
    account = pwd.getpwnam("packhouse-scanner")
    assert os.stat(f"/proc/{scanner_pid(scanning)}").st_uid == account.pw_uid

    def accessible(test):
        found = subprocess.run(["find", scanning.dir, "!", "-type", "l", test, "-printf", "%P\n"], cwd="/", text=True,
                               capture_output=True, user=account.pw_uid, group=account.pw_gid, extra_groups=[],
                               timeout=600, check=False).stdout.split()
        return {path for path in found if not path.startswith(("scanner/data", "scanner/run", "scanner/log"))}

    assert accessible("-writable") == set()
    readable = {path for path in accessible("-readable") if not path.startswith("bin") and not path.endswith(".pid")}
    assert readable - {".build", ".lock", "packhouse.ports", "targets.json", "tls/openssl.log"} == {
        "gateway", "run", "scanner", "scanner/packhouse.conf", "scanner/token", "tls", "tls/ca.crt", "tls/names",
        "tls/server.crt"}
    assert "run/postgres" not in accessible("-executable")
    assert "database.url" not in (scanning.dir / "scanner/packhouse.conf").read_text("utf-8")


def test_up_restarts_only_for_a_change_and_replaces_a_revoked_token(scanning):
    token = scanning.dir / "scanner/token"
    pid, first, gateway = scanner_pid(scanning), token.read_text("ascii"), scanning.pid("gateway-1")
    assert "nothing to restart" in up(scanning)
    assert (scanner_pid(scanning), token.read_text("ascii")) == (pid, first)
    packhouse(scanning, "scanner", "remove", "scanner-1", "--yes")
    assert "restarting scanner-1: changed scanner.timeout" in up(scanning, "--set", "scanner.timeout=20m")
    assert not is_alive(pid) and scanning.pid("gateway-1") == gateway
    assert token.read_text("ascii") != first
    wait_for("the scanner does not connect", lambda: scanners(scanning)[0]["seen_at"])


@pytest.mark.large
def test_restore_of_an_older_backup_registers_the_scanner_again(scanning, tmp_path, monkeypatch):
    import_database(scanning, tmp_path, hours_ago(0))
    packhouse(scanning, "backup", tmp_path / "backups")
    packhouse(scanning, "scanner", "remove", "scanner-1", "--yes")
    up(scanning)  # a token that the backup does not have
    packhouse(scanning, "restore", tmp_path / "backups", "--yes")
    packhouse(scanning, "adopt")
    scanning.up()
    wait_for("the gateway is not ready", lambda: scanning.is_ready("gateway-1"))
    assert_scans(scanning, monkeypatch)


@pytest.mark.large
def test_the_registry_starts_when_the_tools_have_disappeared(scanning, tools):
    pid = scanner_pid(scanning)
    scanning.stop()
    assert not is_alive(pid)
    (tools / "syft").rename(tools / "moved")
    try:
        assert "continuing without starting or upgrading scanner-1" in scanning.up()
    finally:
        (tools / "moved").rename(tools / "syft")
    scanning.query("UPDATE scanner SET seen_at = now() - interval '1 hour'")
    problems = findings(scanning, "problems")
    assert "scanner-1 is not running" in problems and "scanner-1 has been silent since" in problems
    assert "starting scanner-1" in scanning.up()


def test_no_scanner_stops_and_unregisters_it(scanning):
    pid = scanner_pid(scanning)
    up(scanning, "--no-scanner")
    assert not is_alive(pid) and not scanners(scanning) and not (scanning.dir / "scanner").exists()
    assert "\nscanner=" not in (scanning.dir / "packhouse.options").read_text("utf-8")
    assert "scanner" not in json.dumps(status(scanning)["processes"])
