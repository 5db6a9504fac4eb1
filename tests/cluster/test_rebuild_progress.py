"""The progress of a rebuild in `status`, the API and the metrics; and the recipients of a purge."""

import json
import subprocess

import pytest

from harness import places
from harness.client import new_shell  # noqa: F401
from harness.cluster import ROOT
from harness.failpoints import Failpoints, require_failpoints
from harness.registry import ok, random_bytes
from harness.whole import number, wait_for, wait_for_gateways, wait_for_jobs, wait_until_whole

pytestmark = pytest.mark.slow

DAEMONS = [f"storage-{n}" for n in range(1, 6)]


@pytest.fixture(scope="module")
def points():
    made = Failpoints()
    yield made
    made.close()


@pytest.fixture(scope="module")
def cluster(start_cluster, points):
    made = start_cluster(storage=5, replicas=2, workers=1, settings={
        "keeper.reconcile_rate": 10000, "keeper.heartbeat_timeout": "5m"})
    wait_for_gateways(made)
    yield made
    points.release("keeper.reconcile.pull")
    made.stop()


def total(cluster, metric):
    return sum(cluster.metrics(name)[metric] for name in DAEMONS)


def push_and_delete(cluster, user):
    user.registry().push_blob(f"{user.login}/deleted", random_bytes(1000))
    wait_until_whole(cluster)
    cluster.query("DELETE FROM package_blob; DELETE FROM blob; UPDATE instance SET dead_at = now()")


def purge(cluster):
    cluster.query("UPDATE instance SET dead_at = 'epoch'")
    wait_for("the rows remain", lambda: not cluster.query("SELECT FROM chunk"))
    wait_for("a replica remains", lambda: total(cluster, "packhouse_storage_chunks") == 0)


def test_purge_skips_daemons_outside_the_partition(cluster, user):
    push_and_delete(cluster, user)
    row = places.rows(cluster)[number(cluster, "SELECT part FROM chunk")]
    outsider = number(cluster, "SELECT name FROM node WHERE id <> ALL (%s)", row)
    purge(cluster)
    assert cluster.metrics(outsider)['packhouse_storage_requests_total{op="del"}'] == 0


def test_purge_reaches_a_former_member(cluster, user):
    push_and_delete(cluster, user)
    table = places.rows(cluster)
    row = table[number(cluster, "SELECT part FROM chunk")]
    row[0] = number(cluster, "SELECT id FROM node WHERE id <> ALL (%s)", row)
    places.write(cluster, table)
    wait_for_jobs(cluster, "starts", rounds=len(DAEMONS) + 2)  # each checks one daemon for strays
    wait_until_whole(cluster)
    purge(cluster)


def test_degraded_partitions_match_the_map(cluster):
    node = number(cluster, "SELECT id FROM node WHERE name = 'storage-2'")
    parts = [part for part, row in enumerate(places.rows(cluster)) if node in row[:2]]
    cluster.query(f"""DO $$ BEGIN UPDATE node SET state = 3 WHERE id = {node};
        ASSERT ARRAY(SELECT partitions_degraded() ORDER BY 1) = ARRAY{parts};
        UPDATE node SET state = 1 WHERE id = {node}; END $$""")


def progress(cluster):
    return ok(cluster.admin("GET", "manage/v1/status"), 200).json().get("rebuild")


@pytest.mark.large
def test_progress_of_a_drain_survives_a_restart_and_shows_a_stall(cluster, user, points, packhouse):
    require_failpoints(cluster)
    for _ in range(40):
        user.registry().push_blob(f"{user.login}/kept", random_bytes(1000))
    wait_until_whole(cluster)
    chunks = cluster.metrics("storage-1")["packhouse_storage_chunks"]
    points.set("keeper.reconcile.pull", "pause")
    cluster.metadb("nodes", "pause", "1h")
    cluster.metadb("nodes", "drain", "storage-1")
    # The sizes arrive with the daemons' next heartbeats.
    first = wait_for("no progress is shown", lambda: (seen := progress(cluster)) and seen["remaining_bytes"] and seen)
    assert (first["percent"], first["remaining_seconds"]) == (0, None)
    assert first["state"] == "paused"
    assert cluster.metrics("metadb")["packhouse_keeper_moves_left"] > 0
    cluster.metadb("nodes", "resume")
    wait_for("no move is measured", lambda: cluster.query("SELECT FROM rebuild_progress WHERE missing -> '0' = '0'"))
    assert chunks <= number(cluster, "SELECT sum(value::int) FROM rebuild_progress, jsonb_each_text(missing)") <= 40

    cluster.restart("metadb")
    assert cluster.metrics("metadb")["packhouse_keeper_moves_left_bytes"] != 0
    cluster.query("UPDATE rebuild_progress SET copied_at = now() - interval '1 hour'")
    wait_for("the metrics are not set", lambda: cluster.metrics("metadb")["packhouse_keeper_moves_left_bytes"] > 0)
    assert cluster.metrics("metadb")["packhouse_keeper_moves_seconds_left"] == -1
    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])

    def outputs(*flags):
        return [packhouse.attempt("status", *flags).stdout, *(
            subprocess.run([*command, *flags], capture_output=True, text=True, timeout=300, check=False).stdout
            for command in ([ROOT / "deploy/packhouse", "--dir", cluster.dir, "status"],
                            [cluster.dir / "bin/packhouse-metadb", "status",
                             f"--config={cluster.dir}/packhouse.conf"]))]

    for output in outputs():
        assert "Rebuild or rebalance: 0% done" in output and "stalled since" in output
    for output in outputs("--json"):
        assert json.loads(output)["rebuild"]["started_at"] == first["started_at"]

    points.release("keeper.reconcile.pull")
    wait_for("the progress is still shown", lambda: progress(cluster) is None)
    assert cluster.metrics("metadb")["packhouse_keeper_copies_made_total"] >= chunks - 1
