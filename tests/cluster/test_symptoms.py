"""`status` reports lasting failures whose cause no check knows, also while the database accepts no writes."""

import contextlib
import os
import signal
import time

import pytest

from harness.cluster import ROOT, children_of, free_ports, is_alive
from harness.problems import list_problems, run_status, wait_for_no_problem, wait_for_problem
from harness.registry import ok, random_bytes
from harness.run import Failed, run, wait_for

TAKES_LONG = True

REQUESTS = {"pulls_failing", "pushes_failing", "api_failing"}


@pytest.fixture(scope="module")
def cluster(start_cluster):
    return start_cluster(storage=1, gateways=2, workers=2,
                         settings={"keeper.stall_timeout": "10s", "keeper.downloads_interval": "1s",
                                   "gateway.remote_networks": "127.0.0.1", "database.timeout": "15s",
                                   "cluster.peer_timeout": "12s"})


@contextlib.contextmanager
def failing_writes(cluster, *tables):
    cluster.query("CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS "
                  "$$ BEGIN RAISE 'no space in the test' USING ERRCODE = 'disk_full'; END $$")
    for table in tables:
        cluster.query(f"CREATE TRIGGER fail BEFORE INSERT OR UPDATE OR DELETE ON {table} EXECUTE FUNCTION fail()")
    try:
        yield
    finally:
        for table in tables:
            cluster.query(f"DROP TRIGGER fail ON {table}")
        cluster.query("DROP FUNCTION fail")


@contextlib.contextmanager
def server_setting(cluster, name, value):
    with contextlib.closing(cluster.database(superuser=True)) as connection:
        connection.autocommit = True
        cursor = connection.cursor()
        cursor.execute(f"ALTER SYSTEM SET {name} = '{value}'")
        cursor.execute("SELECT pg_reload_conf()")
        try:
            yield
        finally:
            cursor.execute(f"ALTER SYSTEM RESET {name}")
            cursor.execute("SELECT pg_reload_conf()")


def test_lasting_failures_are_reported_but_mistakes_of_clients_are_not(cluster, user):
    """Gateway 1 gets the requests that fail because of the registry, and gateway 2 the others."""
    name, layer = f"{user.login}/app", random_bytes(100)
    manifest = user.registry().push_image(name, "v1", [layer])
    lost = user.registry().push_blob(name, random_bytes(100))
    cluster.new_organization("cache", user.login)
    ok(cluster.admin("POST", "orgs/cache/remotes", {"mode": "cache", "url": f"https://127.0.0.1:{free_ports(1)}"}), 201)

    def send_requests():
        user.registry().push_blob(name, layer)  # a success on another route is no recovery
        assert user.registry(2).put_manifest(name, "v2", b"{").status_code == 400
        assert user.registry(2).manifest("cache/app", "v1").status_code == 503
        return {user.registry().blob(name, lost).status_code,
                user.registry().put_manifest(name, f"t{time.time_ns()}", manifest).status_code,
                cluster.admin("POST", "orgs/cache/teams", {"name": f"t{time.time_ns()}"}).status_code}

    def all_reported():
        assert send_requests() == {503}
        return {*REQUESTS, "keeper_job_failing"} <= list_problems(cluster).keys()

    cluster.query("UPDATE blob SET lost_at = now() WHERE digest = decode(%s, 'hex')", lost[7:])
    with failing_writes(cluster, "tag", "team", "usage_day"):
        cluster.query("INSERT INTO usage_due (package_id, manifest_id) VALUES (0, 0)")
        wait_for("a symptom is missing", all_reported)
        wait_for_problem(cluster, "keeper_job_failing", 'the job "usage totals" failed')
        wait_for("the host does not see the reports", lambda: REQUESTS <= run_status(cluster.dir).keys())
        problems = list_problems(cluster)
        assert [[line.split()[0] for line in problems[code]["details"]] for code in REQUESTS] == [["gateway-1:"]] * 3
        assert "PUT /v2/{name}/manifests/{reference}" in problems["pushes_failing"]["details"][0]
        for code in "pushes_failing", "api_failing", "keeper_job_failing":
            assert "no space in the test" in str(problems[code]["details"])

        # Without any stored report, the responding gateway still knows its own symptoms.
        cluster.query("DELETE FROM problem_report; ALTER TABLE problem_report ADD CONSTRAINT no_rows CHECK (false)")
        assert {*REQUESTS, "database_write_failed"} <= list_problems(cluster).keys()
        cluster.query("ALTER TABLE problem_report DROP CONSTRAINT no_rows")
    cluster.query("UPDATE blob SET lost_at = NULL")
    assert send_requests() == {200, 201}
    for code in *REQUESTS, "keeper_job_failing":
        wait_for_no_problem(cluster, code)


def test_restart_or_pause_does_not_prove_that_failures_have_ended(cluster, user):
    def wait_for_undecided(*codes):
        wait_for(f"the undecided problems are not {codes}", lambda: [(code,) for code in codes] == cluster.query(
            "SELECT DISTINCT code FROM problem_report WHERE details = '{}' AND code ~ '^(pulls|keeper)_' ORDER BY 1"))

    user.registry().push_image(f"{user.login}/app", "v1", [b"layer"])
    cluster.query("INSERT INTO problem_report SELECT 'gone', code, '{error}', now() - interval '1 minute' "
                  "FROM unnest('{pulls_failing,keeper_job_failing}'::text[]) code")
    ok(cluster.admin("POST", "manage/v1/read-only", {"enabled": True}), 200)
    cluster.restart("metadb")
    cluster.restart("gateway-2")
    wait_for_undecided("keeper_job_failing", "pulls_failing")
    wait_for("the pull fails", lambda: user.registry(2).manifest(f"{user.login}/app", "v1").ok)
    wait_for_undecided("keeper_job_failing")
    ok(cluster.admin("POST", "manage/v1/read-only", {"enabled": False}), 200)
    wait_for_undecided()


def test_job_that_does_not_advance_is_reported(cluster):
    with contextlib.closing(cluster.database()) as connection:
        connection.autocommit = False
        connection.cursor().execute("SELECT FROM hook_place FOR UPDATE")
        cluster.new_user()
        wait_for_problem(cluster, "keeper_job_failing", 'the job "webhooks" has not advanced')
    wait_for_no_problem(cluster, "keeper_job_failing")


@pytest.mark.parametrize("setting, value, reason", [("default_transaction_read_only", "on", "is read-only"),
                                                    ("synchronous_standby_names", "gone", "synchronous standby")])
def test_blocked_writes_are_named_and_heartbeats_are_unknown(cluster, setting, value, reason):
    with server_setting(cluster, setting, value):
        wait_for_problem(cluster, "database_write_failed", reason)
        wait_for("heartbeats are written",
                 lambda: cluster.query("SELECT FROM node WHERE seen_at < now() - '21 s'::interval"))
        report = ok(cluster.admin("GET", "manage/v1/status"), 200).json()
        codes = {one["code"] for one in report["problems"] if one["severity"] != "info"}
        assert codes - {"keeper_job_failing"} == {"database_write_failed"}  # jobs may wait for their commits
        assert report["stale"] and {one["state"] for one in report["processes"]} == {"running", "unknown"}
        with pytest.raises(Failed, match=rf"(?s)storage-1 +unknown.*{reason}") as failure:
            run(ROOT / "deploy/packhouse", "--dir", cluster.dir, "status")
        assert "unreachable" not in failure.value.output.partition("\ninfo: ")[0]
        assert " unknown " in cluster.metadb("nodes")
    for code in "database_write_failed", "keeper_down", "daemon_unreachable":
        wait_for_no_problem(cluster, code)


@pytest.mark.large
def test_up_names_a_missing_synchronous_standby(cluster):
    with server_setting(cluster, "synchronous_standby_names", "gone"):
        cluster.kill("metadb")
        with pytest.raises(Failed, match="commits wait for a synchronous standby"):
            run(ROOT / "deploy/up", *cluster.common, timeout=600)
        assert not cluster.query("SELECT FROM pg_stat_activity WHERE application_name LIKE '%%migrate%%' "
                                 "AND wait_event = 'SyncRep'")
    cluster.up()


@pytest.mark.large
def test_frozen_worker_is_reported_but_a_stopped_gateway_is_not(cluster):
    gateway = cluster.pid("gateway-2")
    worker = children_of(gateway)[0]
    os.kill(worker, signal.SIGSTOP)
    try:
        wait_for_problem(cluster, "gateway_silent", "gateway-2")
        wait_for("the gateway stays ready", lambda: not cluster.is_ready("gateway-2"))
    finally:
        os.kill(worker, signal.SIGCONT)
    wait_for("the gateway stays unready", lambda: cluster.is_ready("gateway-2"))
    wait_for_no_problem(cluster, "gateway_silent")
    cluster.kill("gateway-2", signal.SIGTERM)
    wait_for("the shutdown is not recorded", lambda: [(True,)] * 2 == cluster.query(
        "SELECT stopping FROM secret_process WHERE label = 'gateway-2' ORDER BY started_at DESC LIMIT 2"))
    wait_for("the gateway keeps running", lambda: not is_alive(gateway))
    cluster.query("UPDATE secret_process SET seen_at = seen_at - interval '20 seconds' WHERE label = 'gateway-2'")
    processes = ok(cluster.admin("GET", "manage/v1/status"), 200).json()["processes"]
    assert [one["name"] for one in processes if one["kind"] == "gateway"] == ["gateway-1"]
