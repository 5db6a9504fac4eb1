"""An idle registry puts little load on PostgreSQL."""

import re

import pytest

from harness.run import wait_for

pytestmark = pytest.mark.slow

HEARTBEATS = 3
TRANSACTIONS_PER_HEARTBEAT = 24  # a keeper that ran all its jobs' statements would need 37


def keeper_transactions(cluster):
    """The keeper's transactions during its last HEARTBEATS complete heartbeat intervals, or None."""
    statements = re.findall(r"^packhouse-metadb \S+ (\d+/\d+) LOG: +execute (.*)", cluster.log("postgres"), re.M)
    beats = [at for at, (_, text) in enumerate(statements) if "keeper_beat(" in text]
    if len(beats) <= HEARTBEATS:
        return None
    return {transaction for transaction, _ in statements[beats[-1 - HEARTBEATS]:beats[-1]]}


def test_idle_keeper_runs_few_transactions_per_heartbeat(start_cluster):
    cluster = start_cluster(storage=1, workers=1)
    with cluster.database(superuser=True).cursor() as cursor:
        cursor.execute("ALTER SYSTEM SET log_line_prefix = '%a %v '")
        cursor.execute("ALTER SYSTEM SET log_statement = 'all'")
        cursor.execute("SELECT pg_reload_conf()")
    wait_for("the keeper does not become idle",
             lambda: 0 < len(keeper_transactions(cluster) or ()) <= HEARTBEATS * TRANSACTIONS_PER_HEARTBEAT)
    cluster.stop()
