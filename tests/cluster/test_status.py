"""What the list of problems, `packhouse status` and `nodes` report. tests/db/test_problems.c has most codes."""

import json
import os
import re
import shutil
import subprocess
import time

import pytest

from harness.cluster import ROOT, Stopped
from harness.problems import list_problems, run_status, wait_for_no_problem, wait_for_problem
from harness.registry import ok
from harness.run import Failed, run, wait_for

pytestmark = pytest.mark.slow

PACKHOUSE = ROOT / "deploy/packhouse"


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=3, replicas=1, gateways=1, workers=1)
    yield made
    made.stop()


def status(directory):
    try:
        return json.loads(run(PACKHOUSE, "--dir", directory, "status", "--json"))
    except Failed as failure:
        return json.loads(failure.output)


def nodes(cluster, *words):
    return json.loads(cluster.metadb("nodes", *words, "--json"))


def test_all_views_show_and_clear_a_problem(cluster):
    """The keeper reports this code. tests/clients/web/health.mjs does the same for the Health page."""
    code = "rebalancing_blocked"
    remote = {**os.environ, "PACKHOUSE_URL": cluster.url(), "PACKHOUSE_TOKEN": cluster.env["PACKHOUSE_ADMIN_TOKEN"]}

    def metric():
        return cluster.metrics("metadb")[f'packhouse_keeper_problems{{code="{code}",severity="warning"}}']

    cluster.query("UPDATE node SET state = 2")
    try:
        wait_for_problem(cluster, code, "fewer active storage daemons than replicas")
        entry = list_problems(cluster)[code]
        assert run_status(cluster.dir)[code] == {"code": code, "severity": "warning", "what": entry["details"][0],
                                                 "help": entry["remedy"]}
        with pytest.raises(Failed, match=rf"warning: {entry['summary']} \({code}\)\n  - there are fewer"):
            run(cluster.dir / "bin/packhouse-client", "status", env=remote)
        wait_for("the metric does not count it", lambda: metric() == 1)
    finally:
        cluster.query("UPDATE node SET state = 1")
    wait_for_no_problem(cluster, code)
    wait_for("the metric still counts it", lambda: metric() == 0)
    output = run(cluster.dir / "bin/packhouse-client", "status", env=remote)
    assert code not in output and "gateway-1" in output and "Last backup: never" in output


def test_terminal_gets_one_list_of_processes(cluster):
    def status_text(terminal, columns=0):
        return run("sh", "-c", f'stty cols {columns} 2>/dev/null; "$@"; true', "sh", PACKHOUSE, "--dir", cluster.dir,
                   "status", terminal=terminal)

    def tables(terminal):
        return status_text(terminal).partition("Replicas of each layer")[0]

    assert re.search(r"(?s)ON THIS HOST.*\nmetadb +ready.*\nPROCESS +NAME", tables(False))
    shown = tables(True)
    assert shown.count("gateway-1") == shown.count("keeper") == 1 and "metadb" not in shown, shown
    run(PACKHOUSE, "--dir", cluster.dir, "problem", "dismiss", "backup_old")  # which lists it
    narrow = status_text(True, 66).partition("\n")[2]  # too narrow for both tables and for the hint about backups
    run(PACKHOUSE, "--dir", cluster.dir, "problem", "undismiss", "backup_old")
    assert all(len(line) <= 66 or re.fullmatch(r" *`[^`]+`[.,]?", line) for line in narrow.splitlines())  # a command
    assert "(see backup.md in the manual)" in " ".join(narrow.split())
    cluster.kill("gateway-1")
    try:
        assert re.search(r"(?s)ON THIS HOST.*\nkeeper +ready.*\ngateway-1 +stopped", tables(True))
        assert f"--dir {cluster.dir} up`" in status_text(True, 66)  # a command is never split
    finally:
        cluster.up()


def test_every_process_and_the_last_backup_are_listed(cluster):
    def report():
        return ok(cluster.admin("GET", "manage/v1/status"), 200).json()

    def processes():
        return [one for one in report()["processes"] if one["kind"] != "standby"]  # the production layout has one

    # A gateway from before a restart, one that has stopped, and one of the previous release.
    cluster.query("""INSERT INTO secret_process (instance, name, key_ids, seen_at, version, keeper, label, host)
        SELECT i, n, key_ids, now() - interval '5 minutes', v, false, l, host
        FROM (SELECT * FROM secret_process LIMIT 1) p,
        (VALUES (2, '', '1', 'gateway-1'), (4, '', '1', 'stopped'), (6, 'old/0', NULL, NULL)) x (i, n, v, l)""")
    # The keeper from before a change of its port, which is not listed.
    cluster.query("""INSERT INTO secret_process (instance, name, key_ids, seen_at, version, keeper, label, host)
        SELECT 8, '', key_ids, started_at - interval '5 seconds', '1', true, '127.0.0.1:1', host
        FROM secret_process WHERE keeper ORDER BY seen_at DESC LIMIT 1""")
    expected = [("database", "running"), ("gateway", "running"), ("gateway", "silent"), ("gateway", "silent"),
                ("keeper", "running"), *[("storage", "running")] * 3]
    wait_for("the states differ", lambda: [(one["kind"], one["state"]) for one in processes()] == expected)
    assert [one["name"] for one in processes()[1:4]] == ["gateway-1", "old", "stopped"]
    assert report()["backup"] is None
    cluster.query("SELECT backup_record(true, true, '2020-01-02Z'), backup_record(false, false, '2020-01-01Z')")
    assert report()["backup"] == {"kind": "bucket", "made_at": "2020-01-02T00:00:00Z", "complete_at": None}
    cluster.query("SELECT backup_record_layers(false)")
    assert report()["backup"]["complete_at"] == "2020-01-01T00:00:00Z"
    cluster.query("DELETE FROM last_backup")


def test_since_is_the_start_of_the_process(cluster):
    """The process exists before PostgreSQL records its own start time."""
    since = time.mktime(time.strptime(status(cluster.dir)["processes"][0]["since"], "%Y-%m-%d %H:%M:%S"))
    [(recorded,)] = cluster.query("SELECT extract(epoch FROM pg_postmaster_start_time())::float")
    assert recorded - 3600 < since <= recorded + 1


def test_a_shared_filesystem_counts_once(cluster):
    report = nodes(cluster)
    assert all(node["shares_filesystem"] for node in report["nodes"])
    storage = ok(cluster.admin("GET", "manage/v1/storage?include=nodes"), 200).json()
    size = shutil.disk_usage(cluster.dir).total
    for found in report, storage:
        assert 0 < sum(node["bytes"] for node in found["nodes"]) <= size
        assert 0 < found["usable_bytes"] <= size


def test_a_replaced_disk_takes_no_free_space(cluster):
    cluster.query("""INSERT INTO node OVERRIDING SYSTEM VALUE
        SELECT (jsonb_populate_record(n, jsonb_build_object('id', 900 + i,
        'name', 'old-' || i, 'uuid', gen_random_uuid(), 'state', 3, 'leaves', i = 1, 'filesystem', 7,
        'total_bytes', 1000, 'used_bytes', 0, 'seen_at', 'epoch'))).*
        FROM node n, generate_series(0, 1) i WHERE name = 'storage-1'""")
    try:
        assert [node["bytes"] for node in nodes(cluster)["nodes"] if node["name"] == "old-0"] == [1000]
    finally:
        cluster.query("UPDATE node SET retired_at = now() WHERE id >= 900")


def test_an_enlarged_disk_shows_its_new_size(cluster):
    cluster.metadb("nodes", "pause", "1h")
    cluster.query("UPDATE node SET counted_bytes = 1000 WHERE name = 'storage-2'")
    assert nodes(cluster)["nodes"][1]["bytes"] > 1000
    assert "`packhouse nodes admit storage-2`" in cluster.metadb("nodes")
    wait_for_problem(cluster, "disk_enlarged", "storage-2")
    assert not nodes(cluster, "admit", "storage-2")["nodes"][1]["enlarged"]


def test_progress_counts_all_replicas_and_leaves_out_what_is_copied(cluster):
    cluster.metadb("nodes", "pause", "1h")
    cluster.query("UPDATE cluster SET replicas = 3")
    before = nodes(cluster)["places_to_copy"]
    assert before >= 2 * 16384
    cluster.query("""INSERT INTO partition_move (part, from_node, to_node, why, filled_at, to_incarnation)
        SELECT p, 0, id, 0, now(), incarnation FROM node, generate_series(0, 99) p WHERE name = 'storage-1'""")
    wait_for("the keeper keeps invalid moves", lambda: nodes(cluster)["moves"]["under_way"] < 100)
    report = nodes(cluster)
    copied, left = report["moves"]["under_way"], report["places_to_copy"]
    assert copied > 0 and left == report["moves"]["left"]
    progress = f"{left} partition replicas left to copy (0 in progress); {copied} have been copied"
    assert progress in cluster.metadb("nodes")
    assert ok(cluster.admin("GET", "manage/v1/storage"), 200).json()["moves"]["to_copy"] == left


def test_an_unreachable_database_is_reported_without_the_long_wait_of_commands(cluster):
    with Stopped(cluster, "postgres"):
        report = status(cluster.dir)
    found = [(problem["code"], problem["what"]) for problem in report["problems"]]
    assert report["stale"] and ("process_not_ready", "postgres: not responding") in found
    assert any(code == "database_unavailable" and "cannot query" in text for code, text in found), found


def test_a_wrong_database_password_is_named(cluster):
    url = re.sub(r":[^:@]*@", ":wrong@", cluster.env["PACKHOUSE_DATABASE_URL"])
    with pytest.raises(Failed, match="cannot query the database: .*password authentication failed"):
        cluster.metadb("status", f"--database.url={url}")


def test_a_full_database_disk_is_named(cluster):
    """In a stopped copy of the registry's files, with a small file system in a mount namespace."""
    if os.geteuid() != 0:
        pytest.skip("only root can mount a small file system")
    copy = cluster.dir / "copy"
    (copy / "data/postgres").mkdir(parents=True)
    for file in cluster.dir.glob("packhouse.*"):
        shutil.copy(file, copy)
    with pytest.raises(Failed) as failure:
        run("unshare", "--mount", "sh", "-c", 'mount -t tmpfs -o size=1M full "$1/data/postgres" && '
            'exec "$0" --dir "$1" status', PACKHOUSE, copy)
    assert f"the database's disk is full: 1 MiB free in {copy}/data/postgres" in failure.value.output
    assert "database_disk_full" in failure.value.output and list(run_status(copy)) == ["registry_stopped"]


def test_an_interrupted_restore_is_named(cluster):
    """A new registry gets packhouse.conf only after its database is restored."""
    copy = cluster.dir / "restored"
    (copy / "run").mkdir(parents=True)
    for name in "options", "env":
        shutil.copy(cluster.dir / f"packhouse.{name}", copy)
    done = subprocess.run([PACKHOUSE, "--dir", copy, "status"], capture_output=True, text=True, timeout=120,
                          check=False)
    assert (done.returncode, done.stderr) == (1, "") and "a restore or the first start has not finished" in done.stdout
    (copy / "run/needs-restore").touch()
    assert status(copy)["problems"] == [{"what": "a restore was interrupted, or is still running",
                                         "help": "run `packhouse restore` again", "code": "restore_unfinished",
                                         "severity": "critical"}]


def test_installed_programs_that_the_registry_does_not_use_are_a_warning(cluster, tmp_path):
    shutil.copytree(cluster.dir / "bin", tmp_path / "bin")
    shutil.copytree(ROOT / "deploy/host", tmp_path / "lib/packhouse/deploy/host")
    command = [shutil.copy(PACKHOUSE, tmp_path / "lib/packhouse/deploy"), "--dir", cluster.dir, "status"]
    assert "upgrade_unfinished" not in subprocess.run(command, capture_output=True, text=True, check=False).stdout
    (tmp_path / "bin/packhouse-gateway").write_text("a newer release")
    with pytest.raises(Failed, match="upgrade_unfinished"):
        run(*command)


def test_postgres_stopped_by_a_disk_that_has_free_space_again(cluster):
    cluster.kill("postgres")
    (cluster.dir / "run/storage-1.started").unlink()
    found = run_status(cluster.dir)
    assert found["process_stopped"]["what"] == "postgres is not running" and "restart_needed" in found
    with open(cluster.dir / "log/postgres.log", "a", encoding="ascii") as log:
        log.write('PANIC:  could not write to file "pg_wal/xlogtemp.1": No space left on device\n')
    assert "postgres stopped because its disk was full" in str(status(cluster.dir)["problems"])
