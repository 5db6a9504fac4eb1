"""Connections to PostgreSQL: dropped by a firewall, with large TLS records, and with a role that owns no objects."""

import os
import pathlib
import re
import socket
import ssl
import subprocess
import tempfile
import threading
import time

import psycopg2
import pytest
import requests

from harness.cable import may_lay
from harness.cluster import free_ports
from harness.registry import Registry, digest_of, manifest_of, ok, random_bytes
from harness.run import run
from harness.whole import check, wait_for

pytestmark = pytest.mark.slow

BIG = 900_000  # bytes of a manifest


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, gateways=1, workers=1, settings={
        "database.stall_timeout": "5s", "database.outage_wait": None})
    made.restart("gateway-1", flags=[f"--database.url={made.env['PACKHOUSE_DATABASE_URL']}"])  # not by a socket
    yield made
    made.stop()


def ports_towards(port):
    """Of this machine's connections to the port."""
    with open("/proc/net/tcp", encoding="ascii") as file:
        rows = [line.split()[1:4] for line in file.readlines()[1:]]
    return {int(near.split(":")[1], 16) for near, far, state in rows if state == "01" and far.endswith(f":{port:04X}")}


def test_connections_dropped_by_a_firewall_are_replaced(cluster, user):
    """Data on existing connections is silently dropped. New connections work."""
    if not may_lay():
        pytest.skip("only root in a network of its own can lose packets")
    registry, name = user.registry(), f"{user.login}/forgotten"
    layers = [random_bytes(3000)]
    registry.push_image(name, "v1", layers)
    server = cluster.ports()["postgres"]
    old = ports_towards(server)
    assert old
    for port in old:
        for near, far in ((port, server), (server, port)):
            run("iptables", "-A", "INPUT", "-p", "tcp", "--sport", near, "--dport", far, "-j", "DROP")
    try:
        start = time.monotonic()
        assert registry.pull_image(name, "v1")[1] == layers  # the first timeout costs time, but no request fails
        print(f"the first pull took {time.monotonic() - start:.2f} s")
        registry.push_image(name, "v2", [random_bytes(2000)])
        cluster.idle.clear()
        wait_for("the gateway's sessions remain", lambda: not cluster.query(
            "SELECT FROM pg_stat_activity WHERE application_name LIKE 'gateway%%' AND client_port = ANY (%s)",
            list(old)), 30)  # less than the server's keepalives need
    finally:
        run("iptables", "-F", "INPUT")


def test_a_command_waits_for_a_busy_server(cluster):
    """A command is not retried, so it waits longer for its connection than a gateway does."""
    with socket.create_server(("127.0.0.1", 0)) as busy:
        address = cluster.env["PACKHOUSE_DATABASE_URL"].replace(
            f":{cluster.ports()['postgres']}/", f":{busy.getsockname()[1]}/")
        with subprocess.Popen([cluster.dir / "bin/packhouse-metadb", "nodes", f"--config={cluster.dir}/packhouse.conf",
                               f"--database.url={address}", "--database.connect_timeout=100ms"],
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as command:
            connection, _ = busy.accept()
            with connection:
                assert connection.recv(1)
                with pytest.raises(subprocess.TimeoutExpired):
                    command.wait(timeout=1)
            command.kill()


class EncryptingProxy:
    """In front of a PostgreSQL that speaks no TLS. Its records are as large as TLS has them: 16 KiB."""

    def __init__(self, server):
        self.server = server
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        with tempfile.TemporaryDirectory() as folder:
            key, certificate = f"{folder}/key", f"{folder}/certificate"
            run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost", "-days", "2",
                "-addext", "subjectAltName=DNS:localhost", "-keyout", key, "-out", certificate)
            self.context.load_cert_chain(certificate, key)
            self.certificate = pathlib.Path(certificate).read_text(encoding="ascii")
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            try:
                client, _ = self.listener.accept()
            except OSError:
                return
            threading.Thread(target=self.serve, args=[client], daemon=True).start()

    def serve(self, client):
        with client:
            client.recv(8)  # SSLRequest
            client.sendall(b"S")
            with self.context.wrap_socket(client, server_side=True) as near, \
                    socket.create_connection(("127.0.0.1", self.server)) as far:
                near.settimeout(0.002)  # an SSLSocket is not for two threads
                far.settimeout(0.002)
                self.pass_on(near, far)

    @staticmethod
    def pass_on(near, far):
        while True:
            for source, target in ((near, far), (far, near)):
                try:
                    data = source.recv(1 << 20)
                except TimeoutError:
                    continue
                except OSError:
                    return
                if not data:
                    return
                target.settimeout(60)
                target.sendall(data)
                target.settimeout(0.002)

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


@pytest.fixture
def encrypted(cluster):
    """The URL of one more gateway, which reaches PostgreSQL through TLS, and checks that it is localhost."""
    proxy = EncryptingProxy(cluster.ports()["postgres"])
    first = free_ports(2)
    address = cluster.env["PACKHOUSE_DATABASE_URL"].replace(
        f"127.0.0.1:{proxy.server}/", f"localhost:{proxy.port}/")
    assert str(proxy.port) in address
    ca = cluster.dir / "proxy.pem"
    ca.write_text(proxy.certificate, encoding="ascii")
    with open(cluster.dir / "log/encrypted.log", "wb") as log:
        gateway = subprocess.Popen(
            [cluster.dir / "bin/packhouse-gateway", f"--config={cluster.dir}/packhouse.conf",
             "--gateway.name=encrypted", f"--gateway.port={first}", f"--gateway.private=127.0.0.1:{first + 1}",
             "--gateway.workers=1", f"--database.url={address}?sslmode=verify-full&sslrootcert={ca}"],
            stdin=subprocess.DEVNULL, stdout=log, stderr=log, env={})
    registry = Registry(f"http://127.0.0.1:{first}")
    wait_for("the gateway behind TLS does not answer", lambda: answers(registry))
    yield f"http://127.0.0.1:{first}"
    gateway.terminate()
    gateway.wait(timeout=120)
    proxy.close()


def answers(registry):
    try:
        return registry.call("GET", "/v2/").status_code == 401
    except OSError:
        return False


def test_large_results_are_read_over_tls(cluster, user, encrypted):
    """OpenSSL takes a whole record from the socket, libpq a part of it: the rest does not wait for more to come."""
    name, config = f"{user.login}/large", b"{}"
    plain, registry = user.registry(), Registry(encrypted, user.login, user.token)
    plain.push_blob(name, config)
    for size in range(BIG, BIG + 40_000, 5_003):
        manifest = manifest_of(config, [], annotations={"note": os.urandom(size // 2).hex()})
        ok(plain.put_manifest(name, digest_of(manifest), manifest), 201)
        assert ok(registry.manifest(name, digest_of(manifest))).content == manifest


@pytest.fixture
def serving(cluster):
    """Gateway and keeper connect as a role that owns nothing. What is deleted may go at once."""
    role = "--database.serving_role=serving"
    with pytest.raises(AssertionError, match="role serving does not exist"):
        cluster.metadb("migrate", role)
    with cluster.database(superuser=True) as connection, connection.cursor() as cursor:
        cursor.execute("CREATE ROLE serving LOGIN PASSWORD 'secret'")
    assert "GRANT SELECT, INSERT, UPDATE, DELETE ON public.package TO serving" in cluster.metadb(
        "migrate", "--dry-run", role)
    assert check(cluster, "--sample=1", role)[1]["checks"]["privilege_that_the_serving_role_lacks"] > 50
    cluster.metadb("migrate", role)
    assert "nothing to do" in cluster.metadb("migrate", "--dry-run", role)
    address = re.sub("//.*@", "//serving:secret@", cluster.env["PACKHOUSE_DATABASE_URL"])
    for name in ("metadb", "gateway-1"):
        cluster.restart(name, flags=[f"--database.url={address}", "--keeper.restore_window=0ms",
                                     "--keeper.trash_window=0ms"])
    wait_for("somebody is still the owner", lambda: cluster.query(  # connections of those before end a little later
        "SELECT DISTINCT usename::text FROM pg_stat_activity WHERE datname = current_database() AND usename IS NOT NULL"
        " AND pid <> pg_backend_pid()") == [("serving",)])
    return address


def test_role_without_ownership_can_run_the_registry(cluster, user, serving):
    """From the first push until the keeper has taken away what was deleted."""
    registry, layer = user.registry(), random_bytes(3000)
    registry.push_image(f"{user.login}/served", "v1", [layer])
    assert registry.pull_image(f"{user.login}/served", "v1")[1] == [layer]
    assert check(cluster, "--sample=1", f"--database.url={serving}")[1]["findings"] == 0
    answer = requests.delete(f"{cluster.url()}/api/v3/users/{user.login}/packages/container/served", timeout=120,
                             headers={"Authorization": f"token {user.token}"})
    assert answer.status_code == 204, answer.text
    cluster.query("UPDATE package_blob SET protect_until = now(), review_at = now() RETURNING 1")
    digest = digest_of(layer).partition(":")[2]
    wait_for("the layer stays",
             lambda: not cluster.query("SELECT 1 FROM chunk WHERE digest = decode(%s, 'hex')", digest))
    registry.push_image(f"{user.login}/served", "v2", [layer])
    with pytest.raises(psycopg2.errors.InsufficientPrivilege), psycopg2.connect(serving) as connection:
        connection.cursor().execute("DROP TABLE package CASCADE")
