"""When root starts a registry, its gateways have their own account, which cannot reach the superuser or the data."""

import os
import pathlib
import pwd
import re
import shutil
import socket
import ssl
import stat
import subprocess

import pytest

from harness.chunk_cache import CachedBlobs
from harness.cluster import ROOT
from harness.load import Load, Resting
from harness.problems import run_status
from harness.run import Failed, run, wait_for

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root starts gateways under their own account")
GATEWAY = "packhouse-gateway"


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, workers=1, tls=True, keys=True, on_disk=True)  # tmpfs has no local reads
    yield made
    made.stop()


def packhouse(cluster, *words):
    return run(ROOT / "deploy/packhouse", "--dir", cluster.dir, *words)


def up(cluster, *options, cwd=None):
    return run(ROOT / "deploy/up", *cluster.common, *options, timeout=600, cwd=cwd)


def credentials(cluster):
    """Those of the running gateway, as arguments of subprocess.run()."""
    status = pathlib.Path(f"/proc/{cluster.pid('gateway-1')}/status").read_text(encoding="ascii")
    uid, gid, groups = ([int(word) for word in re.search(f"(?m)^{name}:(.*)", status)[1].split()]
                        for name in ("Uid", "Gid", "Groups"))
    return {"user": uid[0], "group": gid[0], "extra_groups": groups}


def gateway_user(cluster):
    return pwd.getpwuid(credentials(cluster)["user"]).pw_name


def as_gateway(cluster, *command, stdin=None):
    return subprocess.run(command, cwd="/", env={"PATH": os.environ["PATH"]}, input=stdin, text=True, timeout=600,
                          capture_output=True, check=False, **credentials(cluster))


def accessible(cluster, test):
    """Root lists the files, because a gateway can enter some directories that it cannot list."""
    paths = "\n".join(str(path.relative_to(cluster.dir)) for path in cluster.dir.rglob("*") if not path.is_symlink())
    script = f'cd {cluster.dir} && while read -r path; do [ ! {test} "$path" ] || echo "$path"; done'
    return set(as_gateway(cluster, "sh", "-c", script, stdin=paths + "\n").stdout.split())


def psql(cluster, role, statement, host=None):
    address = f"{cluster.postgres_socket()} user={role} dbname=packhouse" + (f" host={host}" if host else "")
    done = as_gateway(cluster, "psql", "-XAtw", address, "-c", statement)
    return (done.stdout + done.stderr).strip()


def assert_reads_locally(cluster):
    blobs = CachedBlobs(cluster)
    digest, name = blobs.push(2 << 20), "packhouse_process_store_local_reads_total"
    before = cluster.metrics()[name]
    wait_for("the gateway reads over the network", lambda: blobs.pull(digest) or cluster.metrics()[name] > before)


def assert_separated(cluster):
    assert gateway_user(cluster) == GATEWAY
    socket = f"run/postgres/.s.PGSQL.{cluster.ports()['postgres']}"
    own = ("cache", "gateway/run", "gateway/log", "gateway/keys")
    assert {path for path in accessible(cluster, "-w") if not path.startswith(own)} == {socket}
    public = {".build", ".lock", "packhouse.ports", "targets.json", "run", "gateway", "tls", "tls/ca.crt", "tls/names",
              "tls/server.crt", "tls/openssl.log", "run/postgres.pid"}
    assert {path for path in accessible(cluster, "-r") - public if not path.startswith((*own, "bin"))} == {
        socket, "gateway/packhouse.conf", "data/keys/secrets", "tls/server.key"}
    config = (cluster.dir / "gateway/packhouse.conf").read_text(encoding="utf-8")
    assert (cluster.dir / "data/keys/token").read_text(encoding="ascii") not in config
    for role in "postgres", "packhouse":
        assert "Peer authentication failed" in psql(cluster, role, "SELECT 1")
        assert "no password supplied" in psql(cluster, role, "SELECT 1", host="127.0.0.1")
    assert psql(cluster, "packhouse_gateway", "SELECT count(*) FROM cluster") == "1"


def test_gateway_cannot_reach_the_superuser_the_secrets_or_the_data(cluster):
    assert_reads_locally(cluster)  # which also creates a replica
    assert_separated(cluster)
    assert "Gateways run as the user packhouse-gateway" in packhouse(cluster, "status")
    assert "gateway_account_shared" not in run_status(cluster.dir)
    assert run("runuser", "-u", "packhouse", "--", "psql", "-XAt", f"{cluster.postgres_socket()} user=postgres", "-c",
               "SELECT user", cwd="/").strip() == "postgres"


@pytest.mark.parametrize("statement", [
    "SET ROLE postgres", "SET ROLE packhouse", "COPY cluster TO PROGRAM 'true'", "SELECT pg_read_file('PG_VERSION')",
    "SELECT rolpassword FROM pg_authid", "CREATE SCHEMA packhouse",
    "CREATE FUNCTION public.planted() RETURNS int LANGUAGE sql AS 'SELECT 1'",
    "CREATE TRIGGER planted BEFORE UPDATE ON cluster EXECUTE FUNCTION suppress_redundant_updates_trigger()"])
def test_gateway_role_can_only_use_rows(cluster, statement):
    assert re.match("ERROR: +(permission denied|must be superuser)", psql(cluster, "packhouse_gateway", statement))


def test_switch_in_both_directions_fails_no_request(cluster, user):
    key, before = (cluster.dir / "gateway/keys/gateway-1").read_bytes(), cluster.pids()
    with Load(user, clients=1, largest=1 << 16, kind=Resting) as load:
        load.await_more(pushed=1, pulled=1)
        up(cluster, "--no-gateway-account")
        assert gateway_user(cluster) == "packhouse"
        assert run_status(cluster.dir)["gateway_account_shared"]["severity"] == "info"
        assert run("setpriv", f"--reuid={GATEWAY}", f"--regid={GATEWAY}", "--clear-groups", "find", "data",
                   "run/postgres", "cache", "-prune", "-executable", cwd=cluster.dir) == ""
        assert "gateway-account" not in (cluster.dir / "packhouse.options").read_text(encoding="utf-8")
        assert "nothing to restart" in up(cluster)
        load.await_more(pushed=1, pulled=1)
        up(cluster, "--gateway-account")
        load.await_more(pushed=1, pulled=1)
    assert load.counts()["refused"] == 0
    assert all(cluster.pid(name) == before[name] for name in ("postgres", "storage-1"))
    assert (cluster.dir / "gateway/keys/gateway-1").read_bytes() == key
    assert_separated(cluster)
    assert_reads_locally(cluster)
    assert "nothing to restart" in up(cluster)


def test_key_that_only_the_service_account_can_read_is_shared_and_reloaded(cluster):
    """The hook for certbot in the manual of release 0.6.0 creates such a key at every renewal."""
    certificate, key = cluster.dir / "own.crt", cluster.dir / "own.key"

    def renew():
        run("openssl", "req", "-x509", "-CA", cluster.ca, "-CAkey", cluster.dir / "tls/ca.key", "-subj", "/CN=own",
            "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-keyout", f"{key}.new", "-out",
            certificate, "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1")
        os.replace(f"{key}.new", key)

    def is_served():
        return ssl.get_server_certificate(("127.0.0.1", cluster.port)) == certificate.read_text(encoding="ascii")

    options = "--set", f"gateway.tls_certificate={certificate}", "--set", f"gateway.tls_key={key}"
    renew()
    key.chmod(0o640)
    for owners in ("root", "packhouse"), ("packhouse", "daemon"):  # the second is shared with another service
        shutil.chown(key, *owners)
        with pytest.raises(Failed, match=f"{GATEWAY}, has no permission to read {key}.*--no-gateway-account"):
            up(cluster, *options)
    shutil.chown(key, "packhouse", "packhouse")
    assert "replacing gateway-1" in up(cluster, *options) and is_served()

    pid = cluster.pid("gateway-1")
    renew()
    shutil.chown(key, "packhouse")
    wait_for("the gateway does not try the key", lambda: "cannot reload the TLS" in cluster.log("gateway-1"))
    assert str(key) in run_status(cluster.dir)["gateway_file_unreadable"]["what"]
    assert f"making {key} readable" in packhouse(cluster, "refresh")
    wait_for("the gateway keeps the old certificate", is_served)
    assert cluster.pid("gateway-1") == pid


def test_up_repairs_a_recursive_change_of_owner(cluster):
    cluster.kill("gateway-1")
    run("chown", "-hR", "packhouse:packhouse", *(cluster.dir / "gateway" / name for name in ("log", "run", "keys")))
    up(cluster)
    assert gateway_user(cluster) == GATEWAY


@pytest.mark.large
def test_log_of_a_gateway_is_found_when_the_log_directory_is_a_link(cluster):
    log, moved = cluster.dir / "log", cluster.dir / "data/moved-log"
    cluster.kill("gateway-1")
    log.rename(moved)
    log.symlink_to(moved)
    up(cluster)
    assert (log / "gateway-1.log").samefile(cluster.dir / "gateway/log/gateway-1.log")
    log.unlink()
    moved.rename(log)
    cluster.kill("gateway-1")
    up(cluster)


def test_new_logs_of_gateways_get_the_service_accounts_group(cluster):
    directory = cluster.dir / "gateway/log"
    assert directory.group() == "packhouse" and directory.stat().st_mode & stat.S_ISGID


def test_login_of_the_service_account_is_refused_before_any_change(cluster):
    with pytest.raises(Failed, match="cannot log in with database.url.*--no-gateway-account"):
        up(cluster, "--set", f"database.url={cluster.postgres_socket()} user=packhouse dbname=packhouse")
    with socket.create_server(("127.0.0.1", 0)) as busy, pytest.raises(Failed, match="in use"):  # a later check
        up(cluster, "--set", f"database.url=postgresql://pooler@127.0.0.1:{cluster.port}/registry",
           "--port", busy.getsockname()[1])
    assert "database.url" not in (cluster.dir / "packhouse.options").read_text(encoding="utf-8")


def test_cache_on_another_disk(cluster):
    disk = cluster.dir / "cache"
    try:
        run("mount", "-t", "tmpfs", "-o", "mode=0755", "cache", disk)
    except Failed:
        pytest.skip("mounting is not permitted")
    try:
        up(cluster, "--set", "storage.local_reads=off", "--set", "gateway.cache_size=64M")
        blobs = CachedBlobs(cluster)
        digest = blobs.push(2 << 20)
        wait_for("nothing is cached", lambda: blobs.pull(digest) or list(blobs.directory.glob("*.chunk")))
    finally:
        run("umount", "--lazy", disk)


def test_up_hides_data_from_gateways_in_a_working_directory_like_roots_home(cluster, tmp_path):
    """The last test, because it turns off --tls, with which deploy/up changes its working directory."""
    tmp_path.chmod(0o700)
    run("install", "-o", "packhouse", "-m", "0644", "/dev/null", cluster.dir / "data/forgotten.dump")
    output = up(cluster, "--no-tls", cwd=tmp_path)
    assert "data/forgotten.dump" not in accessible(cluster, "-r") and "Permission denied" not in output
