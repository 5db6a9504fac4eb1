"""No pull that starts after an acknowledged change sees the old state, although standbys and caches serve lookups.

Gateway 1 connects to all servers directly, and gateway 2 through PgBouncer. PACKHOUSE_TEST_SEED repeats the changes of
a run, and PACKHOUSE_TEST_SCALE sets the number of rounds.
"""

import contextlib
import os
import signal

import pytest

from harness.cluster import Stopped, free_ports, is_alive
from harness.freshness import ALLOWED, GATEWAYS, Workload, shuffled
from harness.pgbouncer import Pooler
from harness.run import SEED, Failed, wait_for
from harness.standbys import first_server, know_servers, pause_replay, wait_for_replay

TAKES_LONG = True

ROUNDS = int(os.environ.get("PACKHOUSE_TEST_SCALE", "1"))
LOOKUPS = "packhouse_gateway_database_lookups_total"
PRIMARY, STANDBY = LOOKUPS + '{server="primary"}', LOOKUPS + '{server="standby"}'
CACHED = "packhouse_gateway_rights_recalled_total"


class Servers:
    """A primary and three standbys. The gateways read from the two `replicas`, and can fail over to `successor`."""

    def __init__(self, cluster, cleanup):
        self.primary, url = first_server(cluster), cluster.env["PACKHOUSE_DATABASE_URL"]
        self.primary.configure("wal_retrieve_retry_interval", "100ms")  # the standbys inherit it

        def start_standby(port):
            standby = self.primary.standby(port)
            cleanup.callback(standby.control, "stop", "--mode=immediate")
            return standby

        self.successor = start_standby(*know_servers(cluster, 2))
        self.replicas = [start_standby(free_ports(1)) for _ in range(2)]
        direct = {f"replica{one.port}": url.replace(f":{self.primary.port}/", f":{one.port}/") for one in self.replicas}
        self.pooler = Pooler(cluster, free_ports(1), databases={"packhouse": url, **direct})
        cleanup.callback(self.pooler.close)
        self.reconfigure_pooler("[pgbouncer]", "[pgbouncer]\nserver_login_retry = 0.1")
        pooled = f"postgresql://anyone@127.0.0.1:{self.pooler.listen}/"
        cluster.restart("gateway-1", environment=["PACKHOUSE_DATABASE_READ_URLS=" + " ".join(direct.values())])
        cluster.restart("gateway-2", flags=[f"--database.url={pooled}packhouse", "--database.pooled=on"],
                        environment=["PACKHOUSE_DATABASE_READ_URLS=" + " ".join(pooled + name for name in direct)])

    def reconfigure_pooler(self, old, new):
        """The gateway's connections to PgBouncer stay open."""
        config = self.pooler.config
        config.write_text(config.read_text(encoding="utf-8").replace(old, new), encoding="utf-8")
        self.pooler.process.send_signal(signal.SIGHUP)


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, gateways=2, workers=2, settings={"database.outage_wait": "5m"})
    yield made
    made.stop()


@pytest.fixture(scope="module")
def idle_workload(cluster):
    return Workload(cluster, SEED)


@pytest.fixture(scope="module")
def servers(cluster):
    with contextlib.ExitStack() as cleanup:
        yield Servers(cluster, cleanup)


@pytest.fixture
def workload(servers, idle_workload):
    print(f"PACKHOUSE_TEST_SEED={SEED}")
    with idle_workload.reading():
        yield idle_workload


def count(cluster, action):
    """Returns the increase of the counters during action(), for each gateway."""
    before = [cluster.metrics(f"gateway-{gateway}") for gateway in GATEWAYS]
    action()
    after = [cluster.metrics(f"gateway-{gateway}") for gateway in GATEWAYS]
    return [{name: new[name] - old[name] for name in (PRIMARY, STANDBY, CACHED)} for old, new in zip(before, after)]


def wait_for_standby_reads(cluster, workload):
    """More cache hits than lookups on the primary prove that standbys validate cached authorizations."""
    def pull():
        return count(cluster, lambda: workload.verify(workload.cases["tag"]))

    wait_for("standbys and caches do not serve most lookups",
             lambda: all(min(counts[STANDBY], counts[CACHED]) > counts[PRIMARY] for counts in pull()))


def change_all(cluster, workload, server):
    """Each gateway must use its cache and this kind of server meanwhile. A gateway avoids a standby that responds
    slowly, so a busy machine can need another pass."""
    def run_pass():
        counts = count(cluster, workload.change_all)
        print(*(f"primary {one[PRIMARY]:g}, standby {one[STANDBY]:g}, cached {one[CACHED]:g};" for one in counts))
        return counts

    wait_for(f"{server} or {CACHED} does not grow", lambda: all(one[server] and one[CACHED] for one in run_pass()))


@contextlib.contextmanager
def paused(cluster, standbys):
    for standby in standbys:
        pause_replay(cluster, standby)
    try:
        yield
    finally:
        for standby in standbys:
            standby.sql("SELECT pg_wal_replay_resume()")


@contextlib.contextmanager
def delayed(standbys, generator):
    """A lookup can wait for the first standby, but not for the second."""
    for standby, milliseconds in zip(standbys, (generator.randint(5, 20), generator.randint(100, 500))):
        standby.configure("recovery_min_apply_delay", milliseconds)
    try:
        yield
    finally:
        for standby in standbys:
            standby.configure("recovery_min_apply_delay", 0)


def grant_uncached(workload):
    """Grants a role, and returns the arguments for publish(), before which no gateway caches the authorization."""
    case = workload.cases["team_membership"]
    while (state := workload.change(case)).access != ALLOWED:
        pass
    return case, state


def consume_transaction_ids(server):
    """A rollback neither flushes the WAL nor waits for a standby. A server that loses these records assigns the IDs
    again, so its changes appear to precede a snapshot that was cached in between."""
    server.sql("DO $$ BEGIN FOR i IN 1..3000 LOOP PERFORM pg_current_xact_id(); ROLLBACK; END LOOP; END $$")


def test_streaming_paused_and_delayed_replay(cluster, servers, workload):
    """Each condition lasts for two passes, so that it covers the revocation and the grant of every scenario."""
    for condition in shuffled(workload.random, ["one paused", "both paused", "delayed"] * ROUNDS):
        print(condition)
        wait_for_standby_reads(cluster, workload)
        lagging = workload.random.sample(servers.replicas, 1 if condition == "one paused" else 2)
        with delayed(lagging, workload.random) if condition == "delayed" else paused(cluster, lagging):
            for _ in range(2):
                change_all(cluster, workload, PRIMARY if condition == "both paused" else STANDBY)


@pytest.mark.parametrize("_round", range(ROUNDS))
def test_crash_of_the_primary(cluster, servers, workload, _round):
    """The postmaster survives and keeps its start time, and gateway 2 can keep its connections to PgBouncer."""
    def wal_writer():
        with contextlib.suppress(Failed):
            return servers.primary.sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter'")

    wait_for_standby_reads(cluster, workload)
    with paused(cluster, servers.replicas):
        case, state = grant_uncached(workload)
        pid = int(wal_writer())
        with Stopped(cluster, "metadb"):  # its commits would write the WAL that the crash is meant to lose
            os.kill(pid, signal.SIGSTOP)
            try:
                consume_transaction_ids(servers.primary)
                workload.publish(case, state)
            finally:
                os.kill(pid, signal.SIGKILL)
        wait_for("the primary does not recover", lambda: not is_alive(pid) and wal_writer())
        workload.verify(workload.cases["tag"])  # waits for the gateways
        workload.publish(case, workload.change(case))
    wait_for_standby_reads(cluster, workload)
    workload.verify(case)


def test_promotion_of_the_synchronous_standby(cluster, servers, workload):
    """One replica stays on the old timeline, at a higher position than the new primary. This test must run last."""
    old, new = servers.primary, servers.successor
    diverged, follower = shuffled(workload.random, servers.replicas)
    old.configure("synchronous_standby_names", f'"{new.data.name}"')
    old.wait_for_standby("sync")
    wait_for("the keeper does not record the synchronous standby",
             lambda: new.sql("SELECT replicated FROM cluster") == "t")
    wait_for_standby_reads(cluster, workload)
    case, state = grant_uncached(workload)

    follower.configure("primary_conninfo", f"host={new.socket} port={new.port} user=postgres")
    wait_for("the replica does not stream from the successor", lambda: new.wal_sender(follower))
    new.configure("primary_conninfo", "")
    wait_for("the successor still streams", lambda: not old.wal_sender(new))
    for _ in range(2):
        old.sql("SELECT pg_switch_wal()")
        consume_transaction_ids(old)
    wait_for_replay(cluster, diverged)
    workload.publish(case, state)

    old.control("stop", "--mode=immediate")
    follower.sql("SELECT pg_wal_replay_pause()")
    new.control("promote")
    servers.reconfigure_pooler(f"port={old.port} ", f"port={new.port} ")
    wait_for("the keeper does not adopt the new primary", lambda: new.sql("SELECT adopted()") == "t")
    workload.verify(workload.cases["tag"])  # waits for the gateways
    workload.publish(case, workload.change(case))
    change_all(cluster, workload, PRIMARY)

    follower.sql("SELECT pg_wal_replay_resume()")
    wait_for_standby_reads(cluster, workload)
    change_all(cluster, workload, STANDBY)
    assert diverged.sql(f"SELECT pg_last_wal_replay_lsn() > '{new.sql('SELECT pg_current_wal_lsn()')}'") == "t"
