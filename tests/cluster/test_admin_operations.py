"""Checks, forge syncs, the keeper's jobs and effective settings through the admin API and the remote client."""

import json
import os
import subprocess
from contextlib import closing, contextmanager

import pytest

from harness.forge_world import World
from harness.forges import GitHub
from harness.registry import ok
from harness.restarts import killed
from harness.run import Failed, wait_for

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, workers=1)
    yield made
    made.stop()


def get(cluster, path):
    return ok(cluster.admin("GET", f"manage/v1/{path}"), 200).json()


def remote(cluster, *words, status=0):
    env = {**os.environ, "PACKHOUSE_URL": cluster.url(), "PACKHOUSE_TOKEN": cluster.env["PACKHOUSE_ADMIN_TOKEN"]}
    done = subprocess.run([cluster.dir / "bin/packhouse-client", *words], env=env, text=True, timeout=600, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert done.returncode == status, done.stdout
    return done.stdout


def start_check(cluster):
    return f"checks/{ok(cluster.admin('POST', 'manage/v1/checks', {'sample': 5}), 202).json()['id']}"


def expire_leases(cluster):
    cluster.query("UPDATE operation SET expires_at = now() - interval '1 hour'")


def job(cluster, name):
    return wait_for("no keeper reports",
                    lambda: [one for one in get(cluster, "jobs")["jobs"] if one["name"] == name])[0]


@contextmanager
def blocked_check(cluster):
    with closing(cluster.database()) as session, session.cursor() as cursor:
        cursor.execute("SET idle_in_transaction_session_timeout = 0; BEGIN; LOCK manifest_child")
        path = start_check(cluster)
        wait_for("the check does not run",
                 lambda: get(cluster, path)["progress"] == {"phase": "database", "remaining": 0})
        yield path


def test_remote_check_equals_the_local_one(cluster):
    wait_for("repairs remain", lambda: not cluster.query("SELECT FROM partition_owes LIMIT 1"))
    words = "check", "--sample", "5"
    assert json.loads(remote(cluster, *words, "--json")) == json.loads(cluster.metadb(*words, "--json"))
    cluster.query("CREATE TABLE parent (n integer) PARTITION BY LIST (n); CREATE TABLE child PARTITION OF parent "
                  "DEFAULT; CREATE INDEX invalid ON ONLY parent (n)")
    with pytest.raises(Failed, match="ended with 1") as local:
        cluster.metadb(*words)
    assert remote(cluster, *words, status=1) == local.value.output
    cluster.query("DROP TABLE parent")
    assert "--sample" in remote(cluster, "check", "--sample", "16385", status=2)
    assert cluster.query("SELECT detail -> 'options' FROM audit WHERE action = 'registry.check' "
                         "AND token_id IS NOT NULL") == [({"sample": 5},)] * 2


def test_running_check_rejects_another_and_ends_with_its_lease(cluster):
    with blocked_check(cluster) as path:
        ok(cluster.admin("POST", "manage/v1/checks", {}), 409)
        assert "keeper.forges" in remote(cluster, "sync", "--forges", status=1)  # other jobs still run
        expire_leases(cluster)
        second = start_check(cluster)
        wait_for("the keeper does not give up the first check", lambda: get(cluster, second)["started_at"])
    wait_for("the second check does not complete", lambda: get(cluster, second)["state"] == "completed")
    assert get(cluster, path)["state"] == "failed"


def test_missing_keeper_is_reported_and_history_is_bounded(cluster):
    job(cluster, "gc")
    with blocked_check(cluster) as path, killed(cluster, "metadb"):
        expire_leases(cluster)
        assert "the keeper stopped" in get(cluster, path)["error"]
        for _ in range(21):
            start_check(cluster)
            expire_leases(cluster)
        assert ["no keeper started" in one["error"] for one in get(cluster, "checks")["operations"]] == [True] * 20
        cluster.query("UPDATE keeper_report SET reported_at = now() - interval '1 minute'")
        cluster.query("INSERT INTO partition_owes (part, node) SELECT generate_series(0, 6), 0 ON CONFLICT DO NOTHING")
        assert job(cluster, "reconcile")["state"] == "unknown" and job(cluster, "reconcile")["backlog"] >= 7


def test_remote_sync_previews_applies_and_confirms_removals(cluster):
    world = World(cluster, "abc")
    with closing(GitHub(world.org)) as forge:
        forge.owners = [world.owner.login]
        options = world.options(forge)
        world.follow(forge)
        cluster.query("UPDATE organization_forge SET due_at = 'infinity'")  # no scheduled sync interferes
        cluster.restart("metadb", flags=options)
        forge.members = [world.a, world.b, world.c]
        words = "sync", "--forges", "--org", world.org.upper()
        assert remote(cluster, *words, "--dry-run") == cluster.metadb(*words, "--dry-run", *options)
        assert len(world.members()) == 1
        assert json.loads(remote(cluster, *words, "--json"))["result"]["organizations"][0]["added"] == 3
        forge.members = []
        assert "--removals 3" in remote(cluster, *words, status=1)
        assert remote(cluster, "sync", "--status") == cluster.metadb("sync", "--status", *options) != ""
        remote(cluster, *words, "--removals", "3")
        assert len(world.members()) == 1
        for field in ("url", "file", "token_file"):
            ok(cluster.admin("POST", "manage/v1/syncs", {field: forge.url}), 422)


def test_job_that_fails_in_one_keeper_is_failing(cluster):
    broken = cluster.dir / "broken.json"
    broken.write_text("{", encoding="ascii")
    cluster.restart("metadb", flags=[f"--keeper.forges={broken}"])
    cluster.query("INSERT INTO keeper_report VALUES ('other', 'other', %s, now() + interval '1 hour')",
                  json.dumps([["forges", "ok", 4102444800, 0, "", False]]))
    wait_for("the failure is not listed", lambda: job(cluster, "forges")["state"] == "failing")
    assert job(cluster, "forges")["last_success_at"] == "2100-01-01T00:00:00Z"
    assert "broken.json" in remote(cluster, "jobs")
    wait_for("gc does not succeed", lambda: job(cluster, "gc")["state"] == "ok")


def test_settings_show_differences_and_no_secrets(cluster):
    def settings():
        return {one["kind"]: one["settings"] or {} for one in get(cluster, "settings")["processes"]}

    cluster.restart("storage-1", flags=["--log.level=error"])
    cluster.query("DELETE FROM process_settings")  # as after a crash of PostgreSQL
    wait_for("a process does not report", lambda: all(settings().values())
             and settings()["storage"].get("log.level") == "error")
    assert settings()["gateway"]["database.url"] == settings()["keeper"]["database.url"] == "***"
    rows = json.loads(remote(cluster, "settings", "--differences", "--json"))
    assert {row["key"] for row in rows} == {"log.level"}
    assert {"key": "log.level", "value": "error", "processes": ["storage-1"]} in rows
