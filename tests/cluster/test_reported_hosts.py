"""Placement for storage daemons that report their host, as on Kubernetes. The tests run in order."""

import struct

import pytest

from harness.members import change
from harness.problems import list_problems, wait_for_no_problem, wait_for_problem
from harness.registry import digest_of, ok, random_bytes
from harness.whole import number, wait_for

pytestmark = pytest.mark.slow

PREFIX = "n" * 252  # the longest names, which differ only at the end


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=4, workers=1, settings={"keeper.reconcile_rate": 10000, "storage.host": PREFIX + "a"})
    yield made
    made.stop()


def move(cluster, name, host):
    cluster.restart(name, flags=[f"--storage.host={PREFIX}{host}"])


def members(cluster):
    """The sets of daemons that hold a partition."""
    names = dict(cluster.query("SELECT id, name FROM node"))
    table = cluster.query("SELECT parts FROM cluster_map ORDER BY epoch DESC LIMIT 1")[0][0]
    return {frozenset(names[one] for one in row[:3]) for row in struct.iter_unpack("<5H", bytes(table)[8:-4])}


def test_single_host_is_only_a_hint(cluster):
    wait_for_problem(cluster, "hosts_shared", f"{PREFIX}a holds all replicas of 16384 partitions")
    assert "host_holds_all_replicas" not in list_problems(cluster)


def test_moved_daemon_is_reported_at_once_but_moves_nothing(cluster):
    move(cluster, "storage-4", "c")
    wait_for_problem(cluster, "host_holds_all_replicas", f"{PREFIX}a holds all replicas")
    move(cluster, "storage-3", "b")
    wait_for_problem(cluster, "hosts_shared", f"{PREFIX}a holds a write quorum")
    wait_for_no_problem(cluster, "host_holds_all_replicas")
    assert change(cluster)["storage-3"]["host"] == PREFIX + "b"
    assert PREFIX + "b" in cluster.metadb("nodes")


def test_settled_hosts_are_separated(cluster, user):
    registry, name = user.registry(), f"{user.login}/app"
    blobs = [random_bytes(1000) for _ in range(20)]
    for data in blobs:
        registry.push_blob(name, data)

    cluster.restart("metadb", flags=["--keeper.host_settle_time=1s"])
    separated = {frozenset([one, "storage-3", "storage-4"]) for one in ("storage-1", "storage-2")}
    wait_for("the replicas are not separated", lambda: members(cluster) == separated)
    wait_for_no_problem(cluster, "hosts_shared")
    change(cluster, "keep", "storage-1")
    assert members(cluster) == separated
    assert "rebalancing_blocked" not in list_problems(cluster)
    for data in blobs:
        assert ok(registry.call("GET", f"/v2/{name}/blobs/{digest_of(data)}"), 200).content == data


def test_host_set_by_an_operator_wins_at_once(cluster):
    cluster.restart("metadb", flags=["--keeper.host_settle_time=1h"])
    cluster.metadb("nodes", "pause", "1h")
    for name in ("storage-3", "storage-4"):
        cluster.metadb("nodes", "set", name, "host=rack")
    wait_for_problem(cluster, "hosts_shared", "rack holds a write quorum of 16384 partitions")
    wait_for("they are in different groups", lambda: number(
        cluster, "SELECT min(host_group) > 0 AND count(DISTINCT host_group) = 2 FROM node"))


@pytest.mark.large
def test_primary_bucket_makes_shared_hosts_harmless(start_cluster, start_store):
    made = start_cluster(storage=1, workers=1, settings={"storage.host": "a", **start_store("mock").settings("tier")})
    wait_for_problem(made, "hosts_shared", "a holds all replicas")
    made.restart("metadb", flags=["--bucket.mode=primary"])
    made.query("UPDATE node SET host_group = 0 RETURNING 0")
    wait_for("the keeper has not checked the hosts", lambda: number(made, "SELECT host_group FROM node"))
    wait_for_no_problem(made, "hosts_shared")
    made.stop()
