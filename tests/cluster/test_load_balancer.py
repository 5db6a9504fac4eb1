"""A gateway with a fault of its own leaves the load balancer, and a shared fault takes none out."""

import contextlib
import csv
import os
import re
import signal
import subprocess
import time

import pytest
import requests

from harness.cable import may_lay
from harness.cluster import ROOT, children_of, free_ports
from harness.problems import wait_for_no_problem, wait_for_problem
from harness.registry import Registry, random_bytes
from harness.run import run, wait_for

TAKES_LONG = True

pytestmark = pytest.mark.skipif(not may_lay(), reason="needs root in a network of its own")

GROUP = 64120  # plus a gateway's number; the packet filter recognizes its connections by it
LARGE = "meta length > 1400"
OWN_FAULT_SECONDS = 7  # with this cluster's peer_timeout


@pytest.fixture(scope="module")
def cluster(start_cluster):
    cluster = start_cluster(storage=1, gateways=2, workers=1, settings={
        "cluster.peer_timeout": "1s", "database.timeout": "3s", "database.connect_timeout": "2s",
        "database.outage_wait": "2m", "storage.local_reads": "off"})
    run("nft", "add table inet cut; add chain inet cut in { type filter hook input priority 0; };"
        "add chain inet cut out { type filter hook output priority 0; };"
        + "".join(f"add rule inet cut out meta skgid {GROUP + n} ct mark set {n};" for n in (1, 2)))
    for number in (1, 2):
        name = f"gateway-{number}"
        prefix, command = cluster.command(name)
        cluster.kill(name)
        (cluster.dir / "run" / f"{name}.pid").unlink()
        prefix = [re.sub("^--regid=.*", f"--regid={GROUP + number}", word) for word in prefix]
        url = "PACKHOUSE_DATABASE_URL=" + cluster.env["PACKHOUSE_DATABASE_URL"]  # over TCP
        cluster.launch(name, [*prefix, url, *command])
        wait_for(f"{name} is not ready", lambda: cluster.is_ready(name))
    yield cluster
    run("nft", "delete table inet cut")
    cluster.stop()


class Haproxy:
    """The manual's configuration, with local addresses and a statistics page."""

    def __init__(self, cluster):
        port = free_ports(1)
        manual = (ROOT / "deploy/docs/high-availability.md").read_text(encoding="utf-8")
        config = re.search(r"^global\n.*?(?=^```)", manual, re.M | re.S)[0]
        config = re.sub("bind :443.*", f"bind 127.0.0.1:{port}\n stats uri /stats", config)
        config = re.sub(".*host-3.*", "", config).replace("inter 2s", "inter 300")
        config = config.replace("mode http", "mode http\n timeout check 2s")
        for n in (1, 2):
            private = cluster.ports()[f"gateway-{n}.private"]
            config = config.replace(f"192.0.2.1{n}:5000", f"127.0.0.1:{cluster.port + n - 1} port {private}")
        (cluster.dir / "haproxy.cfg").write_text(config, encoding="utf-8")
        self.url = f"http://127.0.0.1:{port}"
        self.process = subprocess.Popen(["haproxy", "-n", "100", "-f", cluster.dir / "haproxy.cfg"])

    def members(self, backend):
        with contextlib.suppress(requests.ConnectionError):
            rows = csv.DictReader(requests.get(self.url + "/stats;csv", timeout=60).text.splitlines())
            return [int(row["svname"][-1]) for row in rows if row["# pxname"] == backend
                    and row["svname"].startswith("host") and row["status"].startswith("UP")]
        return None

    def wait_for(self, **backends):
        wait_for(f"HAProxy does not use {backends}", lambda: {b: self.members(b) for b in backends} == backends)


@pytest.fixture
def haproxy(cluster):
    wait_for("a gateway is unhealthy", lambda: statuses(cluster, "pushes") == [200, 200])
    haproxy = Haproxy(cluster)
    try:
        haproxy.wait_for(pushes=[1, 2])
        yield haproxy
        haproxy.wait_for(pushes=[1, 2], pulls=[1, 2])
        assert statuses(cluster, "service") == [200, 200]
    finally:
        haproxy.process.kill()
        haproxy.process.wait()


def statuses(cluster, purpose):
    return [requests.get(f"{cluster.private(f'gateway-{n}')}/readyz?for={purpose}", timeout=60).status_code
            for n in (1, 2)]


@contextlib.contextmanager
def dropping(packets):
    run("nft", f"add rule inet cut in {packets} drop")
    try:
        yield
    finally:
        run("nft", "flush chain inet cut in")


def ports_of(cluster, peers):
    ports = [str(port) for name, port in cluster.ports().items() if re.match(peers, name)]
    return "{" + ",".join(ports) + "}"


def assert_stays(condition, seconds):
    for _ in range(seconds * 4):
        assert condition()
        time.sleep(0.25)


@pytest.mark.parametrize("peers, direction, size", [
    ("storage", "dport", ""),
    ("postgres", "dport", ""),
    ("postgres|storage", "dport", LARGE),
    ("postgres", "sport", LARGE),
    ("storage", "sport", LARGE)])
def test_cut_off_gateway_leaves_and_returns(cluster, haproxy, peers, direction, size):
    with dropping(f"ct mark 2 tcp {direction} {ports_of(cluster, peers)} {size}"):
        wait_for("the gateway stays in the Service", lambda: statuses(cluster, "service") == [200, 503])
        haproxy.wait_for(pushes=[1])
        assert_stays(lambda: statuses(cluster, "pushes")[1] != 200, 8 if size else 1)
        assert cluster.is_ready("gateway-2")
        if peers == "storage":
            wait_for_problem(cluster, "gateway_cut_off", "gateway-2")
    wait_for_no_problem(cluster, "gateway_cut_off")


@pytest.mark.parametrize("direction", ["dport", "sport"])
def test_haproxy_detects_lost_large_packets(cluster, haproxy, direction):
    with dropping(f"tcp {direction} {cluster.ports()['gateway-2.private']} {LARGE}"):
        haproxy.wait_for(pushes=[1], pulls=[1], gateways=[1, 2])


def test_shared_fault_takes_no_gateway_out_and_cuts_no_download(cluster, haproxy, user):
    name, data = f"{user.login}/app", random_bytes(24 << 20)  # more than the sockets hold
    digest = user.registry().push_blob(name, data)
    download = requests.get(f"{haproxy.url}/v2/{name}/blobs/{digest}", auth=(user.login, user.token), stream=True,
                            timeout=60)
    with dropping(f"ct mark {{1, 2}} tcp dport {ports_of(cluster, 'postgres')}"):  # the keeper keeps working
        haproxy.wait_for(pushes=[], pulls=[], gateways=[1, 2])
        # A gateway that was stalled notices the fault later, and until then counts as proof that it is not shared.
        wait_for("the gateways disagree", lambda: statuses(cluster, "pushes") == [404, 404]
                 and statuses(cluster, "service") == [200, 200])
        assert_stays(lambda: statuses(cluster, "service") == [200, 200], OWN_FAULT_SECONDS + 2)
    assert download.content == data


def test_gateways_serve_pulls_while_commits_hang(cluster, haproxy, user):
    name = f"{user.login}/app"
    digest = user.registry().push_blob(name, b"layer")
    with contextlib.closing(cluster.database(superuser=True)) as connection, connection.cursor() as cursor:
        try:
            cursor.execute("ALTER SYSTEM SET synchronous_standby_names = 'missing'")
            cursor.execute("SELECT pg_reload_conf()")
            haproxy.wait_for(pushes=[], pulls=[1, 2])
            assert Registry(haproxy.url, user.login, user.token).blob(name, digest).content == b"layer"
        finally:
            cursor.execute("ALTER SYSTEM RESET synchronous_standby_names")
            cursor.execute("SELECT pg_reload_conf()")


def test_gateway_with_a_hung_worker_gets_no_pulls(cluster):
    wait_for("a gateway is unhealthy", lambda: statuses(cluster, "pushes") == [200, 200])
    worker, = children_of(cluster.pid("gateway-2"))
    os.kill(worker, signal.SIGSTOP)
    try:
        wait_for("the gateway still gets pushes", lambda: statuses(cluster, "pushes")[1] != 200)
        assert statuses(cluster, "pulls")[1] != 200
    finally:
        os.kill(worker, signal.SIGCONT)


def test_unknown_purpose_is_rejected(cluster):
    assert statuses(cluster, "other") == [400, 400]
