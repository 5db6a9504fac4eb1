"""A failed read destroys nothing, a failing disk is reported and rebuilt, and a damaged index is rebuilt."""

import os

import pytest

from harness.cluster import ROOT
from harness.disasters import FaultyDisk, Segments
from harness.problems import list_problems, run_status, wait_for_no_problem, wait_for_problem
from harness.registry import digest_of, ok, random_bytes
from harness.restarts import killed
from harness.run import run, wait_for
from harness.whole import assert_clean, number, wait_for_jobs, wait_until_whole

TAKES_LONG = True

SETTINGS = {"keeper.reconcile_rate": 10000, "keeper.trash_window": 0, "storage.disk_timeout": "3s"}


@pytest.fixture(scope="module")
def single(start_cluster):
    made = start_cluster(storage=1, workers=1, settings=SETTINGS)
    yield made
    made.stop()


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=3, replicas=2, workers=1, settings={**SETTINGS, "keeper.out_after": "1h"})
    yield made
    made.stop()


class Layer:
    """A pushed blob that fills a segment of its own."""

    def __init__(self, cluster):
        user = cluster.new_user()
        self.registry, self.package, self.data = user.registry(), f"{user.login}/app", random_bytes(700_000)
        wait_for("pushes are refused", lambda: self.registry.call(  # until the gateway's next ping of a recovered disk
            "POST", f"/v2/{self.package}/blobs/uploads/").status_code == 202)
        self.registry.push_blob(self.package, self.data)
        self.registry.push_blob(self.package, random_bytes(700_000))

    def is_served(self):
        response = self.registry.blob(self.package, digest_of(self.data))
        assert response.status_code == 503 or self.data.startswith(ok(response, 200).content)  # it may be aborted
        return response.content == self.data


def lost(cluster):
    return number(cluster, "SELECT count(*) FROM blob WHERE lost_at IS NOT NULL")


def metric(cluster, name, daemon="storage-1"):
    return cluster.metrics(daemon)["packhouse_storage_" + name]


def nodes(cluster):
    return {node["name"]: node for node in ok(cluster.admin("GET", "manage/v1/storage/nodes"), 200).json()}


def flip(cluster, layer):
    """Damages the replica of storage-1, or undoes that."""
    Segments(cluster, "storage-1").damage(layer.data, "last byte")


def test_lost_layer_returns_when_its_replica_can_be_read_again(single):
    layer = Layer(single)
    flip(single, layer)
    wait_for("the layer is not lost", lambda: not layer.is_served() and lost(single) == 1)
    wait_until_whole(single)
    # A segment that compaction may remove shows that it has had its turn.
    removed, user = metric(single, "compact_segments_total"), single.new_user()
    for _ in range(2):
        user.registry().push_blob(f"{user.login}/twice", layer.data[::-1])
    wait_for("compaction does not run", lambda: metric(single, "compact_segments_total") > removed)
    flip(single, layer)
    wait_for("the layer does not return", layer.is_served)
    assert lost(single) == 0
    assert metric(single, "reinstated_copies_total") == 1


def test_read_errors_of_the_whole_disk_lose_nothing(single):
    layer, disk = Layer(single), FaultyDisk(single, "storage-1", flags=["--storage.zeromq_only=on"])
    disk.set("read EIO", below="")
    try:
        assert not layer.is_served()
        wait_for_problem(single, "disk_write_failed", f"{disk.folder} cannot be read: Input/output error")
    finally:
        disk.set()
    assert layer.is_served()
    assert metric(single, "bad_copies_found_total") == 0
    wait_for_no_problem(single, "disk_write_failed")


def test_keeper_deletes_a_suspect_replica_that_nothing_needs(single):
    layer = Layer(single)
    flip(single, layer)
    wait_for("the replica is not suspect", lambda: not layer.is_served() and metric(single, "bad_chunks") == 1)
    single.query("WITH gone AS (DELETE FROM chunk WHERE digest = decode(%s, 'hex') RETURNING part)"
                 " SELECT partitions_due(ARRAY(SELECT part FROM gone), 0, false)", digest_of(layer.data)[7:])
    wait_for("the replica stays", lambda: metric(single, "bad_chunks") == 0)
    wait_for("its segment stays", lambda: not [*Segments(single, "storage-1").records(layer.data)])


def test_truncated_index_is_rebuilt_by_the_running_daemon(single):
    layer = Layer(single)
    single.restart("storage-1")  # leaves all entries in the stored index
    pid = single.pid("storage-1")
    os.truncate(single.dir / "data/storage-1/index/data.mdb", 8192)
    wait_for("the layer does not return", layer.is_served)
    assert "the index has failed twice; rebuilding it" in single.log("storage-1")
    assert single.pid("storage-1") == pid


def test_daemon_starts_with_a_truncated_index(single):
    layer = Layer(single)
    with killed(single, "storage-1"):
        os.truncate(single.dir / "data/storage-1/index/data.mdb", 8192)
    assert single.is_ours(single.pid("storage-1"))
    wait_for("the layer does not return", layer.is_served)


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can mount")
def test_daemon_that_restarts_itself_on_a_read_only_file_system_serves_pulls(single):
    disk = FaultyDisk(single, "storage-1")
    layer = Layer(single)
    run("mount", "--bind", "-o", "ro", disk.folder, disk.folder)  # affects only the next start
    try:
        disk.set("sync EIO")
        ok(layer.registry.call("POST", f"/v2/{layer.package}/blobs/uploads/?digest={digest_of(b'x')}", data=b"x"), 503)
        disk.set()
        wait_for_problem(single, "disk_write_failed", "cannot be written: Read-only file system")
        wait_for("the layer is not served", layer.is_served)
        run("mount", "-o", "remount,bind,rw", disk.folder)
        wait_for_no_problem(single, "disk_write_failed")
        Layer(single)
    finally:
        run("umount", "--lazy", disk.folder)


def test_full_disk_is_not_failing_but_a_hanging_one_is(cluster):
    full, hanging = FaultyDisk(cluster, "storage-1"), FaultyDisk(cluster, "storage-2")
    full.set("write ENOSPC", "sync ENOSPC", below="probe")
    hanging.set("sync hang", below="")
    try:
        wait_for_problem(cluster, "disk_write_failed", f"storage-2 has a failing disk: {hanging.folder} does not")
        assert not cluster.is_ready("storage-2")
        wait_for("a full disk counts as failing", lambda: cluster.is_ready("storage-1"))
        assert "cannot be written" not in cluster.log("storage-1")
    finally:
        hanging.set()
        full.set()
    wait_for_no_problem(cluster, "disk_write_failed")


def test_disk_that_keeps_failing_is_marked_out_unless_most_disks_fail(cluster, tmp_path):
    layers = [Layer(cluster) for _ in range(4)]
    disks = [FaultyDisk(cluster, name) for name in ("storage-1", "storage-2")]
    for disk in disks:
        disk.set("read EIO", "write EIO", below="")
    wait_for("no disk is failing", lambda: sum(bool(node["disk_error"]) for node in nodes(cluster).values()) == 2)
    assert "disk_write_failed" in run_status(cluster.dir)
    assert f"storage-2 has a failing disk: {disks[1].folder} cannot be read" in cluster.metadb("nodes")
    wait_for_problem(cluster, "daemon_not_marked_out", "too many other disks are also failing")
    cluster.query("UPDATE node SET silent_ms = 3600000 WHERE disk_error <> ''")
    wait_for_jobs(cluster, "moves")
    assert {node["state"] for node in nodes(cluster).values()} == {"active"}

    cluster.query("UPDATE node SET silent_ms = 3599000 WHERE disk_error <> ''")
    disks[0].set()
    wait_for("the replicas are not rebuilt", lambda: nodes(cluster)["storage-2"]["places"] == 0)
    assert [node["state"] for node in nodes(cluster).values()] == ["active", "out", "active"]
    chunks = number(cluster, "SELECT count(*) FROM chunk")
    wait_for("a replica is missing", lambda: all(metric(cluster, "chunks", f"storage-{n}") == chunks for n in (1, 3)))
    wait_for_no_problem(cluster, "replicas_missing")
    assert all(layer.is_served() for layer in layers) and "layers_lost" not in list_problems(cluster)
    pid = cluster.pid("storage-2")
    output = run(ROOT / "deploy/up", *cluster.common, "--set", "storage.threads=3")
    assert "restarting storage-3" in output and "warning: storage-2 has a failing disk" in output
    assert cluster.pid("storage-2") == pid
    output = run(ROOT / "deploy/packhouse", "--dir", cluster.dir, "backup", tmp_path)
    assert "copying the disk of storage-1" in output and "storage-2" not in output
    disks[1].set()
    wait_for_no_problem(cluster, "disk_write_failed")
    wait_for("surplus replicas stay", lambda: metric(cluster, "chunks", "storage-2") == 0)
    assert_clean(cluster)


@pytest.mark.large
def test_suspect_last_replica_keeps_its_daemon_from_being_removed(start_cluster):
    cluster = start_cluster(storage=1, workers=1, settings=SETTINGS)
    layer = Layer(cluster)
    flip(cluster, layer)
    wait_for("the layer is not lost", lambda: not layer.is_served() and lost(cluster) == 1)
    run(ROOT / "deploy/up", *cluster.common, "--storage", 2, "--replicas", 1)
    cluster.metadb("nodes", "remove", "storage-1")
    wait_for("the cause is not shown", lambda: "storage-1 may hold the last replica" in cluster.metadb("nodes"))
    wait_for_jobs(cluster, "moves", rounds=3)
    assert "storage-1" in nodes(cluster)
    flip(cluster, layer)
    wait_for("the daemon is not removed", lambda: "storage-1" not in nodes(cluster))
    wait_for("the layer does not return", layer.is_served)
    cluster.stop()


@pytest.mark.large
def test_up_forgets_a_daemon_whose_lost_layer_was_given_up(start_cluster):
    cluster = start_cluster(storage=1, workers=1, settings=SETTINGS)
    layer = Layer(cluster)
    flip(cluster, layer)
    wait_for("the layer is not lost", lambda: not layer.is_served() and lost(cluster) == 1)
    run(ROOT / "deploy/up", *cluster.common, "--storage", 2, "--replicas", 1)
    cluster.metadb("nodes", "remove", "storage-1")
    wait_for("the replicas do not move", lambda: nodes(cluster)["storage-1"]["places"] == 0)
    wait_until_whole(cluster)
    cluster.kill("storage-1")
    cluster.metadb("nodes", "out", "storage-1")
    cluster.metadb("nodes", "remove", "storage-1", "lose=1", "--wait", timeout=600)
    output = run(ROOT / "deploy/up", *cluster.common, "--set", "storage.threads=3")
    assert "storage-1 was removed from the registry" in output and "restarting storage-2" in output
    assert [*cluster.dir.glob("data/storage-1.left-*/segments/*")]
    cluster.stop()
