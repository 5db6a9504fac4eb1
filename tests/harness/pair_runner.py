"""Runs requests of pair_table.py in sequence or overlapping, always from the same rows, and observes the outcome."""

import collections
import contextlib
import pathlib
import re
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timezone

from .pair_site import Site
from .pair_table import REQUESTS
from .run import wait_for

# Cache invalidations, and the tables that gateways write in the background.
UNWATCHED = (r"rights_change|secret_process|process_settings|problem_report|pull_(batch|source|reporter)"
             r"|download(_source)?")
# Columns whose values are random, or that only describe a change.
RANDOM = (r"hint|secret|password|recovery_hashes|used_steps|guid|stamp|revision|xact|seen|request_id|remote|detail"
          r"|deletion_run|payload|origin|refresh_token")
FIRST_ID = 10**6

# statuses: {request: status}. rows: the added (+) and removed (-) rows. access, protected: see pair_runner.sql.
Outcome = collections.namedtuple("Outcome", "statuses rows access protected")


class Runner:
    """Needs a cluster of its own with two gateways. It stops the keeper, so that only requests change rows."""

    def __init__(self, cluster):
        cluster.kill("metadb")
        self.cluster, self.threads = cluster, ThreadPoolExecutor(2)
        self.cursor = cluster.database(superuser=True, name="packhouse").cursor()
        [(schema,)] = cluster.query("SELECT current_schema()")
        self.query(f"SET search_path = {schema}")
        # Each table gets its own range of IDs, so that a number identifies a row wherever it appears.
        self.query(f"SELECT setval(sequence, {FIRST_ID} * row_number() OVER ()) FROM information_schema.columns,"
                   " pg_get_serial_sequence(table_name, column_name) sequence WHERE table_schema = current_schema()"
                   " AND is_identity = 'YES' AND data_type = 'bigint'")
        self.site, self.names, self.stops = Site(cluster), {}, {}
        self.now = datetime.now(timezone.utc)  # when the row that normalize() gets was written
        self.response = None  # the last one of serial()
        self.query(pathlib.Path(__file__).with_suffix(".sql").read_text(encoding="utf-8"))
        for table, in self.query("SELECT tablename FROM pg_tables WHERE schemaname = current_schema()"):
            if not re.fullmatch(UNWATCHED, table):
                self.query(f"CALL pairs.watch('{table}')")
                for row, in self.query(f"SELECT to_jsonb(t) FROM {table} t"):
                    self.normalize(row)  # so that its times keep their names
                    name = next(filter(None, map(row.get, ("login", "slug", "name", "note"))), None)
                    if isinstance(row.get("id"), int) and table != "audit":
                        self.names[row["id"]] = f"{table}:{name or row['id'] % FIRST_ID}"

    def close(self):
        self.threads.shutdown()
        self.cursor.connection.close()
        self.site.provider.close()

    def query(self, statement):
        self.cursor.execute(statement)
        return self.cursor.fetchall() if self.cursor.description else []

    def normalize(self, value, column=""):
        """Replaces IDs with names, times with whether they have passed, and random values with *."""
        if isinstance(value, dict):
            return "{" + " ".join(f"{key}={self.normalize(one, key)}" for key, one in value.items()
                                  if one and not re.fullmatch(RANDOM, key)) + "}"
        if isinstance(value, (list, tuple)):
            return [self.normalize(one) for one in value]
        if isinstance(value, int) and value >= FIRST_ID:
            return self.names.get(value, "new")
        if isinstance(value, str) and re.match(r"\d{4}-\d\d-\d\dT", value):
            return self.names.setdefault(value, "future" if datetime.fromisoformat(value) > self.now else "past")
        if isinstance(value, str) and re.match(r"\\x|[0-9a-f]{8}-[0-9a-f]{4}-", value):
            return value[2:14] if column == "digest" else "*"
        return value

    def observe(self, statuses):
        rows = collections.Counter()
        for table, old, new, self.now in self.query("SELECT relation, old, new, at FROM pairs.change ORDER BY at"):
            for row, count in ((old, -1), (new, 1)):
                if row:
                    rows[f"{table} {self.normalize(row)}"] += count
        views = ({self.normalize(row) for row, in self.query(f"SELECT to_jsonb(v) FROM pairs.{view} v")}
                 for view in ("access", "protected"))
        return Outcome(statuses, {f"{count:+} {row}" for row, count in rows.items() if count}, *views)

    def restore(self, stop=0):
        self.query(f"CALL pairs.restore(); SELECT setval('pairs.countdown', {-stop})")

    def serial(self, *names):
        """Also counts the stops that the first request passes."""
        self.restore()
        statuses = {}
        for name in names:
            self.response = self.site.send(REQUESTS[name])
            statuses[name] = self.response.status_code
            if name == names[0]:
                [(self.stops[name],)] = self.query("SELECT last_value FROM pairs.countdown")
        return self.observe(statuses)

    @contextlib.contextmanager
    def holding(self):
        self.query("SELECT pg_advisory_lock(0)")
        try:
            yield
        finally:
            self.query("SELECT pg_advisory_unlock(0)")

    def waiters(self, pid):
        return self.query(f"SELECT pid FROM pg_locks WHERE NOT granted AND {pid} = ANY (pg_blocking_pids(pid))")

    def overlapping(self, held, stop, other):
        """Holds one request at a stop, counted from 1, until the other has finished or waits for it.

        Each has its own gateway, so they share neither a group commit nor a caller's limit of connections.
        """
        self.restore(stop)
        with self.holding():
            first = self.threads.submit(self.site.send, REQUESTS[held], 1)
            wait_for(f"{held} does not stop", lambda: first.done() or self.waiters("pg_backend_pid()"))
            assert not first.done(), f"{held} ended with {first.result().status_code} before stop {stop}"
            [(pid,)] = self.waiters("pg_backend_pid()")
            second = self.threads.submit(self.site.send, REQUESTS[other], 2)
            wait_for(f"{other} neither ends nor waits", lambda: second.done() or self.waiters(pid))
        return self.observe({held: first.result().status_code, other: second.result().status_code})

    def deadlocks(self):
        return self.cluster.log("postgres").count("deadlock detected")
