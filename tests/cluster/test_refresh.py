"""`up` and `refresh` after system updates, with an expiring certificate, and with a revoked server token."""

import fcntl
import os
import pathlib
import shutil
import ssl
import subprocess

import pytest

from harness.cluster import ROOT
from harness.load import Load, Resting
from harness.problems import run_status, wait_for_no_problem, wait_for_problem
from harness.run import Failed, run, wait_for

CRON = ("env", "-i", "PATH=/usr/bin:/bin")


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=3, gateways=1, tls=True)
    yield made
    made.stop()


def command(cluster, *words):
    return [*CRON, ROOT / "deploy/packhouse", "--dir", cluster.dir, *words]


def refresh(cluster):
    return run(*command(cluster, "refresh"))


def replace_library(cluster, *names):
    """Makes these processes map a deleted copy of libzmq."""
    maps = pathlib.Path(f"/proc/{cluster.pid('metadb')}/maps").read_text(encoding="utf-8").split()
    copy = cluster.dir / "libzmq.so.5"
    shutil.copy(next(word for word in maps if "/libzmq" in word), copy)
    for name in names:
        cluster.restart(name, environment=[f"LD_LIBRARY_PATH={cluster.dir}"])
    copy.unlink()


def changed(cluster, before):
    return {name for name, pid in cluster.pids().items() if before.get(name) != pid}


def test_refresh_waits_for_a_backup_and_fails_no_request(cluster, user):
    replace_library(cluster, "storage-2", "metadb", "gateway-1")
    assert "libzmq.so was replaced" in run_status(cluster.dir)["restart_needed"]["what"]
    before, backup = cluster.pids(), os.open(cluster.dir, os.O_RDONLY)
    fcntl.flock(backup, fcntl.LOCK_EX)
    with subprocess.Popen(command(cluster, "refresh"), stderr=subprocess.PIPE, text=True) as process:
        first_line = process.stderr.readline()
        os.close(backup)
        with Load(user, clients=1, largest=1 << 16, kind=Resting) as load:
            output = process.communicate()[1]
    assert "waiting" in first_line and process.returncode == 0, output
    assert load.counts()["refused"] == 0 and load.counts()["pushed"] > 0
    assert changed(cluster, before) == {"storage-2", "metadb", "gateway-1"}
    assert not {"restart_needed", "restart_pending", "refresh_failed"} & set(run_status(cluster.dir))


@pytest.mark.large
def test_interrupted_refresh_finishes_its_restart(cluster):
    replace_library(cluster, "metadb")
    before = cluster.pids()
    with subprocess.Popen(command(cluster, "refresh"), stderr=subprocess.PIPE, text=True) as process:
        assert any("stopping metadb" in line for line in process.stderr)
        process.terminate()
        process.communicate()
    assert changed(cluster, before) == {"metadb"} and cluster.is_ready("metadb")


def test_unsafe_restarts_are_reported_until_up(cluster):
    replace_library(cluster, "storage-1", "gateway-1")
    cluster.kill("storage-3")
    run("sed", "-i", "$a\\  gateway.head_timeout = 21s", cluster.dir / "packhouse.conf")
    run("sed", "-i", "/^shared_preload/d", cluster.dir / "data/postgres/packhouse.conf")  # as in release 0.5.0
    before = cluster.pids()
    refresh(cluster)
    assert not changed(cluster, before)
    for text in "storage-3 is not running", "would apply other settings", "postgres on ":
        wait_for_problem(cluster, "restart_pending", text)
    cluster.up()
    assert changed(cluster, before) == {"postgres", "storage-1", "storage-3", "gateway-1"}
    wait_for_no_problem(cluster, "restart_pending")


def test_renewal_keeps_only_names_that_the_ca_signed(cluster):
    def issue(name, *signer):
        run("openssl", "req", "-x509", "-key", "server.key", "-subj", "/CN=old", "-days", 20, "-out", "server.crt",
            "-addext", f"subjectAltName=DNS:localhost,IP:127.0.0.1,DNS:{name}", *signer, cwd=tls)

    def names():
        return run("openssl", "x509", "-in", tls / "server.crt", "-noout", "-ext", "subjectAltName",
                   "-checkend", 700 * 86400)

    tls = cluster.dir / "tls"
    authority = (tls / "ca.crt").read_bytes()
    issue("unsigned.test")
    shutil.copyfile(tls / "server.crt", tls / "ca.crt")
    with pytest.raises(Failed, match="did not sign"):
        refresh(cluster)
    assert "did not sign" in run_status(cluster.dir)["refresh_failed"]["what"]
    (tls / "ca.crt").write_bytes(authority)
    issue("former.test", "-CA", "ca.crt", "-CAkey", "ca.key")
    refresh(cluster)
    assert "former.test" in names()
    renewed = (tls / "server.crt").read_text(encoding="ascii")
    wait_for("the old certificate is served",
             lambda: ssl.get_server_certificate(("127.0.0.1", cluster.port)) == renewed)
    wait_for_no_problem(cluster, "refresh_failed")
    (tls / "names").write_text("DNS:former.test", encoding="ascii")
    assert "creating a certificate" in cluster.up() and "former.test" in names()


def test_up_replaces_a_revoked_token_of_an_administrator(cluster):
    old = cluster.env["PACKHOUSE_ADMIN_TOKEN"]
    cluster.query("UPDATE token SET revoked_at = now() WHERE is_operator_token(token)")
    refresh(cluster)
    with pytest.raises(Failed, match="`packhouse up` to replace it"):
        run(*command(cluster, "user", "list"))
    assert "admin_token_revoked" in run_status(cluster.dir)
    for state in "suspended_at = now()", "suspended_at = NULL, site_admin = false":
        cluster.query(f"UPDATE account SET {state} WHERE login = 'site-admin'")
        assert "was not replaced" in cluster.up() and cluster.env["PACKHOUSE_ADMIN_TOKEN"] == old
    cluster.query("UPDATE account SET site_admin = true, login = 'renamed' WHERE login = 'site-admin'")
    assert "replaced the revoked" in cluster.up()
    assert cluster.admin("GET", "user").json()["login"] == "renamed"
    assert "admin_token_revoked" not in run_status(cluster.dir)


def test_commands_of_the_keeper_accept_yes(cluster):
    assert "nothing" in run(*command(cluster, "adopt", "--yes"))


@pytest.mark.large
def test_a_sole_daemon_and_a_stopped_registry_are_left_alone(start_cluster):
    small = start_cluster(storage=1, gateways=1)
    replace_library(small, "storage-1")
    before = small.pids()
    assert "fewer than three replicas" in refresh(small) and not changed(small, before)
    small.down(purge=False)
    assert "not running" in refresh(small) and not small.pids()
