"""An idle registry puts little load on PostgreSQL."""

import re
from contextlib import closing

import pytest

from harness.registry import Registry
from harness.restarts import killed
from harness.run import wait_for
from harness.whole import keeper_tasks

pytestmark = pytest.mark.slow

HEARTBEATS = 3
TRANSACTIONS_PER_HEARTBEAT = 24  # a keeper that ran all its jobs' statements would need 37
QUIET_HEARTBEATS = 7  # one period of the jobs that a quiet keeper skips
QUIET_TRANSACTIONS_PER_HEARTBEAT = 16  # about 13 are usual


def keeper_transactions(cluster, heartbeats=HEARTBEATS, containing=""):
    """The keeper's transactions during its last complete heartbeat intervals, or None."""
    statements = re.findall(r"^packhouse-metadb \S+ (\d+/\d+) LOG: +execute (.*)", cluster.log("postgres"), re.M)
    beats = [at for at, (_, text) in enumerate(statements) if "keeper_beat(" in text]
    if len(beats) <= heartbeats:
        return None
    return {transaction for transaction, text in statements[beats[-1 - heartbeats]:beats[-1]] if containing in text}


@pytest.fixture(scope="module")
def cluster(start_cluster):
    cluster = start_cluster(storage=1, workers=1, keys=True, settings={"keeper.heartbeat_timeout": "5s"})
    with cluster.database(superuser=True).cursor() as cursor:
        cursor.execute("ALTER SYSTEM SET log_line_prefix = '%a %v '")
        cursor.execute("ALTER SYSTEM SET log_statement = 'all'")
        cursor.execute("SELECT pg_reload_conf()")
    yield cluster
    cluster.stop()


def test_idle_keeper_runs_few_transactions_per_heartbeat(cluster):
    wait_for("the keeper does not become idle",
             lambda: 0 < len(keeper_transactions(cluster) or ()) <= HEARTBEATS * TRANSACTIONS_PER_HEARTBEAT)


def wait_until_quiet(cluster):
    """That takes four times keeper.heartbeat_timeout. A keeper that is not quiet keeps its spare connections."""
    wait_for("the keeper keeps spare connections", lambda: len(cluster.query(
        "SELECT FROM pg_stat_activity WHERE application_name LIKE 'packhouse-metadb%%'")) == 1)


def plans_moves_in_each_round(cluster):
    return len(keeper_transactions(cluster, containing="zone_copies")) >= HEARTBEATS - 1


def test_quiet_keeper_skips_work_until_something_changes(cluster):
    wait_until_quiet(cluster)
    wait_for("the keeper runs too many transactions",
             lambda: len(keeper_transactions(cluster, QUIET_HEARTBEATS))
             <= QUIET_HEARTBEATS * QUIET_TRANSACTIONS_PER_HEARTBEAT)
    assert not plans_moves_in_each_round(cluster)
    assert len(keeper_transactions(cluster, containing="keeper_report_reach(")) < HEARTBEATS
    for statement in "zone_copies", "keeper_report_reach(", "problem_list(", "keys_note_told(":
        wait_for(f"a quiet keeper never runs {statement}",
                 lambda text=statement: keeper_transactions(cluster, HEARTBEATS, text))
    wait_for("the keeper does not report its state", lambda: "the keeper is quiet" in keeper_tasks(cluster))
    cluster.new_user()
    wait_for("the keeper does not name the activity", lambda: "is active; last activity" in keeper_tasks(cluster))
    wait_for("a change does not wake the keeper", lambda: plans_moves_in_each_round(cluster))


def test_lost_daemon_wakes_a_quiet_keeper(cluster):
    wait_until_quiet(cluster)
    wait_for("the keeper does not skip rounds", lambda: not plans_moves_in_each_round(cluster))
    with killed(cluster, "storage-1"):
        wait_for("the keeper stays quiet", lambda: plans_moves_in_each_round(cluster))
        wait_for("the loss is not reported", lambda: cluster.metrics("metadb")["packhouse_keeper_nodes_alive"] == 0)


def worker_statements(cluster):
    return re.findall(r"^gateway-1/1 .* LOG: +execute [^:]*: (.*)", cluster.log("postgres"), re.M)


def test_idle_worker_runs_few_statements_per_poll(cluster):
    wait_for("the worker does not become idle",
             lambda: sum("cluster_map" in text for text in worker_statements(cluster)[-7:]) >= 3)


def test_idle_statements_read_no_more_pages_during_a_backup_with_200_daemons(cluster):
    wait_for("the worker does not poll", lambda: any("cluster_map" in text for text in worker_statements(cluster)))
    poll = next(text for text in worker_statements(cluster) if "cluster_map" in text)
    report = "SELECT process_report(n, '1', '{}', false, 'g', 'h', now()) FROM generate_series(1, 50) n"
    with (killed(cluster, "metadb"), closing(cluster.database()) as session, closing(cluster.database()) as backup,
          session.cursor() as cursor):
        def pages(statement):
            for _ in range(2):  # the first run also reads the catalog
                cursor.execute("EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) " + statement)
            plan = cursor.fetchone()[0][0]["Plan"]
            return plan["Shared Hit Blocks"] + plan["Shared Read Blocks"]

        def costs():
            cursor.execute("SELECT (SELECT max(epoch) FROM cluster_map), bit_xor(stamp) FROM node_stamp")
            return [pages(statement) for statement in (
                "EXECUTE poll(%d, true, %d)" % cursor.fetchone(), report, "SELECT * FROM secret_processes()")]

        cursor.execute(f"SET synchronous_commit = off; PREPARE poll AS {poll}")
        before = costs()
        cursor.execute("INSERT INTO node (uuid, name, zone, control, bulk) SELECT gen_random_uuid(), n, zone, control,"
                       " bulk FROM node, generate_series(1, 199) n")
        backup.cursor().execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        cursor.execute("SELECT nodes_count_downtime('1 hour', 0, 1) FROM generate_series(1, 720)")
        for _ in range(60):
            cursor.execute(f"UPDATE node SET seen_at = now(); {report}")
        after = costs()
        cursor.execute("DELETE FROM node WHERE state = 0")
    assert after[0] <= before[0] + 5 and after[1] <= 2 * before[1] and after[2] <= 2 * before[2], (before, after)


def test_problem_list_does_not_read_every_account(cluster):
    with closing(cluster.database()) as session, session.cursor() as cursor:
        cursor.execute("BEGIN; UPDATE sign_in_policy SET max_sign_in_age = 86400;"
                       " INSERT INTO account (kind, login) SELECT 1 + n % 2, 'a' || n FROM generate_series(1, 1000) n")
        read = "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables WHERE relname = 'account'"
        cursor.execute(read)
        [before] = cursor.fetchone()
        cursor.execute(f"SELECT problem_list('1 hour', '1 hour', '1 hour', NULL, NULL); {read}")
        assert cursor.fetchone()[0] - before < 100


def test_worker_records_the_use_of_many_tokens_together(cluster, user):
    for _ in range(20):
        made = cluster.admin("POST", f"admin/users/{user.login}/authorizations", {"note": "used", "scopes": []})
        assert Registry(cluster.url(), user.login, made.json()["token"]).call("GET", "/api/v3/user").ok
    uses = "SELECT DISTINCT extract(epoch FROM last_used_at) FROM token WHERE note = 'used' ORDER BY 1"
    wait_for("a use is not recorded", lambda: (None,) not in cluster.query(uses))
    writes = cluster.query(uses)
    assert len(writes) <= 2 + writes[-1][0] - writes[0][0]
