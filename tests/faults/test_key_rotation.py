"""A storage daemon that crashes at any point of a key rotation still has a key that its peers accept."""

import pytest
from conftest import SETTINGS

from harness.registry import random_bytes
from harness.whole import wait_for


@pytest.fixture(scope="module")
def cluster(start_cluster, points):  # pylint: disable=unused-argument # it is to look there
    made = start_cluster(storage=3, settings=SETTINGS, keys=True)
    yield made
    made.stop()


def daemons_keys(cluster):
    return {line.split()[0] for line in cluster.metadb("key", "list").splitlines() if line.split()[1] == "storage"}


@pytest.mark.parametrize("point", ["storage.key.made", pytest.param("storage.key.replaced", marks=pytest.mark.large)])
def test_daemon_survives_a_crash_during_key_rotation(cluster, points, point):
    user, before = cluster.new_user(), daemons_keys(cluster)
    assert len(before) == 3
    points.set(point, "crash once by storage-2")
    cluster.metadb("key", "rotate")
    points.wait_for_crash(point)
    cluster.up()
    wait_for("a daemon has its old key", lambda: not before & daemons_keys(cluster), 900)
    wait_for("the gateway does not reach all", lambda: cluster.metrics()["packhouse_process_store_nodes_up"] == 6)
    user.registry().push_blob(f"{user.login}/new", random_bytes(1000))
