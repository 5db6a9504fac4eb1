"""PostgreSQL failover under load. Pushes resume automatically if no commit can be missing, and otherwise wait for an
operator. The tests run in order, and each one fails over again.
"""

import os
import signal
import time
from urllib.parse import urlsplit

import pytest
import requests

from harness.cluster import Stopped
from harness.load import Load, Puller, Pusher
from harness.registry import ok, random_bytes
from harness.standbys import first_server, know_servers
from harness.whole import await_position, check, number, wait_for, wait_until_whole

TAKES_LONG = True

SOAK = "PACKHOUSE_TEST_OUTAGE" in os.environ
WAIT = "20s" if SOAK else "5m"
SETTINGS = {"keeper.reconcile_rate": 10000, "database.outage_wait": WAIT}
COMMAND = "packhouse-metadb adopt"


class Servers:
    """The primary, and ports for those that will follow it."""

    def __init__(self, cluster):
        self.user = cluster.new_user()  # whom all of them know
        self.password = urlsplit(cluster.env["PACKHOUSE_DATABASE_URL"]).password
        self.ports = know_servers(cluster, 6)
        self.primary = first_server(cluster)
        self.all = [self.primary]

    def new_standby(self):
        self.all.append(self.primary.standby(self.ports.pop(0)))
        return self.all[-1]

    def promote(self, standby):
        standby.control("promote")
        self.primary = standby

    def stop(self):
        for server in self.all:
            if server.runs():
                server.control("stop", "--mode=immediate")


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=2, gateways=1, settings=SETTINGS)
    yield made
    made.stop()


@pytest.fixture(scope="module")
def servers(cluster):
    made = Servers(cluster)
    yield made
    made.stop()


def adoptions(cluster):
    return cluster.query("SELECT coalesce(detail->>'automatic', 'false') FROM audit WHERE action = 'cluster.adopt'"
                         " ORDER BY id")


def assert_pushes_continue(cluster, load, begin):
    """Without an operator, and without a failed request."""
    load.await_more(pushed=1)
    print(f"pushes went on after {time.monotonic() - begin:.1f} s")
    load.await_more(pushed=10, pulled=10)
    load.assert_none_failed()
    assert adoptions(cluster)[-1] == ("true",)


@pytest.mark.quick
def test_clean_switchover_resumes_pushes(cluster, servers):
    """No commit waits for the standby, but a primary that is shut down waits until it has everything."""
    standby = servers.new_standby()
    with Load(cluster.new_user(), clients=8, largest=64 << 10, kind=Pusher) as load:
        load.await_more(pushed=10, pulled=5)
        begin = time.monotonic()
        servers.primary.control("stop", "--mode=fast")
        servers.promote(standby)
        assert_pushes_continue(cluster, load, begin)
    load.pull_everything()


@pytest.mark.quick
def test_errors_do_not_request_an_operator_before_the_keeper_decides(cluster, servers):
    registry, name = servers.user.registry(), f"{servers.user.login}/undecided"
    registry.push_image(name, "v1", [random_bytes(3000)])
    standby = servers.new_standby()
    servers.primary.commits_wait(True)
    wait_for("the standby does not know it", lambda: standby.sql("SELECT replicated FROM cluster") == "t")
    cluster.restart("gateway-1", flags=["--database.outage_wait=0"])
    with Stopped(cluster, "metadb"):
        servers.primary.control("stop", "--mode=fast")
        servers.promote(standby)
        standby.sql("ALTER SYSTEM SET synchronous_standby_names = ''", "SELECT pg_reload_conf()")
        wait_for("the gateway does not find out", lambda: cluster.metrics()["packhouse_gateway_unadopted"] == 2)
        for method, path in ("POST", "blobs/uploads/"), ("DELETE", "manifests/v1"):
            assert "try again" in ok(registry.call(method, f"/v2/{name}/{path}"), 503).text
    wait_for("uploads do not resume", lambda: registry.call("POST", f"/v2/{name}/blobs/uploads/").status_code == 202)
    cluster.restart("gateway-1", flags=[f"--database.outage_wait={WAIT}"])


def test_synchronous_failover_resumes_pushes(cluster, servers):
    standby = servers.new_standby()
    servers.primary.commits_wait(True)
    wait_for("the keeper does not see it", lambda: number(cluster, "SELECT replicated::integer FROM cluster") == 1)
    hosts = f"host=127.0.0.1,127.0.0.1 port={standby.port},{servers.primary.port}"
    cluster.metadb("migrate", f"--database.url={hosts} dbname=packhouse user=packhouse password={servers.password}")
    with Load(cluster.new_user(), clients=8, largest=64 << 10, kind=Pusher) as load:
        load.await_more(pushed=10, pulled=5)
        begin = time.monotonic()
        servers.primary.signal(signal.SIGKILL)
        time.sleep(10 if SOAK else 0)
        servers.promote(standby)
        standby.sql("ALTER SYSTEM SET synchronous_standby_names = ''", "SELECT pg_reload_conf()")
        assert_pushes_continue(cluster, load, begin)
    load.pull_everything()


def keeper_logs(cluster, words):
    try:
        return words in requests.get(cluster.private("metadb") + "/readyz", timeout=120).text
    except requests.ConnectionError:
        return False  # it was started just now


def assert_waits(cluster, registry, name):
    """The health check reports what to do. A load balancer keeps the gateway, for pulls."""
    def is_logged():  # each worker detects it separately
        ready = requests.get(cluster.private("gateway-1") + "/readyz", timeout=120)
        lines = ready.text.splitlines()
        return ready.status_code == 200 and len(lines) == 2 and all(
            "reads only: " in line and COMMAND in line for line in lines)

    wait_for("the gateway does not find out", is_logged)
    assert cluster.metrics("gateway-1")["packhouse_gateway_unadopted"] > 0
    wait_for("its log does not say so", lambda: COMMAND in cluster.log("gateway-1"))
    wait_for("clients are not told", lambda: COMMAND in ok(
        registry.call("POST", f"/v2/{name}/blobs/uploads/"), 503).text)
    wait_for("the keeper does not say so", lambda: keeper_logs(cluster, COMMAND))
    assert cluster.metrics("metadb")["packhouse_keeper_adopted"] == 0
    wait_for("its log does not say so", lambda: COMMAND in cluster.log("metadb"))


def test_asynchronous_failover_waits_for_an_operator(cluster, servers):
    """The last images are on the old primary only."""
    user = cluster.new_user()
    registry, name = user.registry(), f"{user.login}/failover"
    registry.push_image(name, "kept", [random_bytes(3000)])
    pulls = Load(user, clients=8, largest=64 << 10, kind=Puller)
    standby = servers.new_standby()
    wait_for("the keeper does not see it", lambda: number(cluster, "SELECT replicated::integer FROM cluster") == 0)
    standby.control("stop", "--mode=fast")
    missed = [random_bytes(4000)]
    registry.push_image(name, "missed", missed)
    with pulls:
        servers.primary.signal(signal.SIGKILL)
        standby.start()
        servers.promote(standby)
        pulls.await_more(pulled=16)
    pulls.assert_none_failed()

    assert_waits(cluster, registry, name)
    registry.pull_image(name, "kept")
    ok(registry.manifest(name, "missed"), 404)
    assert "adopted:" in cluster.metadb("adopt")
    assert adoptions(cluster)[-1] == ("false",)
    registry.push_image(name, "missed", missed)
    registry.pull_image(name, "missed")
    wait_for("the gateway does not find out", lambda: requests.get(
        cluster.private("gateway-1") + "/readyz", timeout=120).text == "ok\n")
    wait_until_whole(cluster)


def test_keeper_started_after_a_failover_consults_the_storage_daemons(cluster, servers):
    """The standby was synchronous and takes itself for complete; only storage daemons know better."""
    user = cluster.new_user()
    registry, name = user.registry(), f"{user.login}/late"
    standby = servers.new_standby()
    servers.primary.commits_wait(True)
    wait_for("the standby does not know it", lambda: standby.sql("SELECT replicated FROM cluster") == "t")
    standby.sql("ALTER SYSTEM SET primary_conninfo = ''", "SELECT pg_reload_conf()")
    wait_for("the standby still follows", lambda: servers.primary.sql(
        "SELECT count(*) FROM pg_stat_replication") == "0")
    servers.primary.sql("ALTER SYSTEM SET synchronous_standby_names = ''", "SELECT pg_reload_conf()")
    missed = [random_bytes(4000)]
    pushed = registry.push_image(name, "missed", missed)
    await_position(cluster)
    keeper = cluster.command("metadb")
    cluster.kill("metadb")
    (cluster.dir / "run/metadb.pid").unlink()
    servers.primary.signal(signal.SIGKILL)
    assert standby.sql("SELECT replicated FROM cluster") == "t"
    servers.promote(standby)
    cluster.launch("metadb", [*keeper[0], *keeper[1]])

    assert_waits(cluster, registry, name)
    cluster.metadb("adopt")
    assert registry.push_image(name, "missed", missed) == pushed
    wait_until_whole(cluster)


def test_returning_old_primary_is_detected(cluster, servers):
    """It takes itself for the adopted one, and its successor is down."""
    registry, name = servers.user.registry(), f"{servers.user.login}/alone"
    registry.push_image(name, "v1", [random_bytes(3000)])
    wait_until_whole(cluster)
    newest, oldest = servers.primary, servers.all[0]
    newest.control("stop", "--mode=fast")
    oldest.start()
    try:
        wait_for("the gateway does not reject it", lambda: f":{oldest.port} is a former primary" in requests.get(
            cluster.private("gateway-1") + "/readyz", timeout=120).text)
        wait_for("the keeper does not mark it", lambda: oldest.sql("SELECT behind FROM cluster") == "t")
    finally:
        oldest.control("stop", "--mode=immediate")
    newest.start()
    wait_for("pushes do not go on", lambda: registry.call("POST", f"/v2/{name}/blobs/uploads/").status_code == 202)
    registry.pull_image(name, "v1")
    wait_until_whole(cluster)
    assert check(cluster)[0] == 0
