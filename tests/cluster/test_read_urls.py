"""Read standbys: gateways use a healthy one, avoid and report a faulty one, and reject invalid URLs."""

import re
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.cluster import ROOT, free_ports
from harness.problems import wait_for_no_problem, wait_for_problem
from harness.registry import ok
from harness.run import wait_for
from harness.standbys import first_server

ON_STANDBY = 'packhouse_gateway_database_lookups_total{server="standby"}'
ON_PRIMARY = 'packhouse_gateway_database_lookups_total{server="primary"}'
POSITIONS = "packhouse_gateway_database_position_queries_total"


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, workers=2)
    made.primary = first_server(made)
    made.standby = made.primary.standby(free_ports(1))
    url = made.env["PACKHOUSE_DATABASE_URL"].replace(f":{made.primary.port}/", f":{made.standby.port}/")
    made.restart("gateway-1", environment=[f"PACKHOUSE_DATABASE_READ_URLS={url}"])
    yield made
    made.standby.control("stop", "--mode=immediate")
    made.stop()


@pytest.fixture
def user(cluster):
    made = cluster.new_user()
    made.package = f"{made.login}/app"
    made.registry().push_image(made.package, "v1", [b"first"])
    wait_for_standby_pull(cluster, made)
    return made


def wait_for_standby_pull(cluster, user):
    def uses_only_the_standby():
        before = cluster.metrics()
        ok(user.registry().call("GET", f"/token?scope=repository:{user.package}:pull"), 200)
        user.registry().pull_image(user.package, "v1")
        after = cluster.metrics()
        return after[ON_STANDBY] > before[ON_STANDBY] and after[ON_PRIMARY] == before[ON_PRIMARY]

    wait_for("the primary runs lookups", uses_only_the_standby)


def test_concurrent_lookups_share_position_queries(cluster, user):
    def shares():
        before = cluster.metrics()
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda _: ok(user.registry().manifest(user.package, "v1"), 200), range(64)))
        after = cluster.metrics()
        return 0 < after[POSITIONS] - before[POSITIONS] < after[ON_STANDBY] - before[ON_STANDBY]

    wait_for("each lookup queries the primary", shares)


def test_paused_standby_is_avoided_and_reported(cluster, user):
    address = f'"127.0.0.1:{cluster.standby.port}/packhouse"'
    cluster.standby.sql("SELECT pg_wal_replay_pause()")
    try:
        user.registry().push_image(user.package, "v2", [b"second"])
        user.registry().pull_image(user.package, "v2")
        wait_for_problem(cluster, "read_standby_unused", f"standby 1 ({address}) of database.read_urls: it is behind")
    finally:
        cluster.standby.sql("SELECT pg_wal_replay_resume()")
    wait_for_standby_pull(cluster, user)
    wait_for_no_problem(cluster, "read_standby_unused")
    changes = re.findall(rf'proc=(\S+) .*"read standby is (.*)" server={address}', cluster.log("gateway-1"))
    assert {state for _, state in changes} == {"in use", "not in use"}
    for worker in dict(changes):
        states = [state for name, state in changes if name == worker]
        assert all(before != after for before, after in zip(states, states[1:]))


def test_silent_or_stopped_standby_fails_no_pull(cluster, user):
    cluster.standby.signal(signal.SIGSTOP)
    try:
        user.registry().pull_image(user.package, "v1")
    finally:
        cluster.standby.signal(signal.SIGCONT)
    wait_for_standby_pull(cluster, user)
    cluster.standby.control("stop", "--mode=immediate")
    try:
        user.registry().pull_image(user.package, "v1")
    finally:
        cluster.standby.start()
    wait_for_standby_pull(cluster, user)
    assert not re.search("connected to the standby|standby connection lost", cluster.log("gateway-1"))


def test_direct_urls_need_no_pooler_fallback(cluster, user):
    cluster.restart("gateway-1", flags=["--database.pooled=on",  # migrate gives its settings only to the owner
                                        f"--database.url={cluster.env['PACKHOUSE_DATABASE_URL']}"])
    user.registry().push_image(user.package, "v2", [b"second"])
    wait_for_standby_pull(cluster, user)
    metrics = cluster.metrics()
    assert metrics['packhouse_process_database_pooler_fallbacks_total{missing="prepared_statements"}'] == 0
    assert "pooler fallback" not in cluster.log("gateway-1")
    assert "prepared statement" not in cluster.log("postgres")


@pytest.mark.parametrize(("arguments", "reason"), [
    ("lsn, time_us, audit_id, history_hash(gen_random_uuid(), server_timeline(), at)", "another server"),
    ("lsn, time_us, audit_id, history_hash(uuid, server_timeline() + 1, at)", "another server"),
    ("lsn, time_us, audit_id + 1, history", "another server"),
    ("lsn, time_us + 3600000000, audit_id, history", "clock"),
    ("lsn, time_us - 3600000000, audit_id, history", "clock"),
    ("0, 0, 0, 0", "no WAL position"),
])
def test_check_requires_more_than_the_position(cluster, arguments, reason):
    values = cluster.primary.sql(f"SELECT ROW({arguments}) FROM primary_position(), cluster, audit a "
                                 "WHERE a.id = audit_id")
    wait_for("the check gives another result", lambda: reason in cluster.standby.sql(f"SELECT standby_check{values}"))
    assert "not in recovery" in cluster.primary.sql(f"SELECT standby_check{values}")


@pytest.mark.parametrize(("value", "message"), [
    ("host=localhost password=hidden", "entry 1 is not a single URL"),
    ("postgresql://u:hidden@localhost/a,postgresql://localhost/b", "separate URLs with spaces"),
    ("postgresql://u:hidden@localhost/a?colour=red", "colour"),
    ("postgresql://u:hidden@localhost/a " * 9, "at most 8"),
    ("postgresql://u:hidden@localhost/a " * 2, "entry 1 is repeated"),
], ids=["keywords", "comma", "option", "count", "duplicate"])
def test_invalid_list_is_rejected_without_showing_the_password(cluster, value, message):
    result = subprocess.run([cluster.dir / "bin/packhouse-gateway", "--check", "--database.url=host=localhost",
                             f"--database.read_urls={value}"], check=False, capture_output=True, text=True, timeout=120)
    output = result.stdout + result.stderr
    assert result.returncode != 0 and message in output and "hidden" not in output


@pytest.mark.parametrize(("key", "lines", "message"), [
    ("read_urls", "postgresql://localhost/a\n\nhidden", "up: standard input has unused lines"),
    ("standby_url", "postgresql://localhost/a?colour=red\nhidden\n", "warning: standard input has unused lines"),
    ("read_urls", "hidden\n\n", "database.read_urls: entry 1 is not a single URL"),
], ids=["error", "warning", "blank"])
def test_up_explains_invalid_input(cluster, key, lines, message):
    result = subprocess.run([ROOT / "deploy/up", *cluster.common, f"--set=database.{key}=-"],
                            input=lines, check=False, capture_output=True, text=True, timeout=120)
    assert result.returncode != 0 and message in result.stderr
    assert "hidden" not in result.stderr and "/dev/stdin" not in result.stderr
