"""Storage daemons that only some processes can reach. storage-3 and a second keeper run on a host of their own."""

import contextlib
import json

import pytest

from harness.cable import Cable, may_lay
from harness.problems import list_problems, wait_for_no_problem, wait_for_problem
from harness.registry import random_bytes
from harness.run import run, wait_for
from harness.whole import wait_for_jobs, wait_until_whole

TAKES_LONG = True

SECOND = "10.77.0.3"  # of storage-2, so that the far keeper sees three hosts


@pytest.fixture(scope="module")
def cable():
    if not may_lay():
        pytest.skip("only root can create the networks of several hosts")
    with contextlib.closing(Cable()) as made:
        run("ip", "address", "add", f"{SECOND}/24", "dev", "near")
        yield made


@pytest.fixture(scope="module")
def cluster(start_cluster, cable):
    made = start_cluster(workers=1, settings={
        **cable.settings(), "keeper.announce": f"{cable.NEAR}:7777,{cable.FAR}:7777",
        "keeper.heartbeat_timeout": "5s", "cluster.peer_timeout": "2s"})
    made.restart("storage-2", flags=[f"--storage.bind={SECOND}"])
    cable.move(made, "storage-3")
    prefix, command = made.command("metadb")
    keeper = made.launch("far", [*cable.prefix, *prefix, *(word for word in command if "pid" not in word),
                                 f"--keeper.bind={cable.FAR}:7777"])
    try:
        wait_for("the second keeper does not start", lambda: len(made.query("SELECT 1 FROM keeper")) == 2)
        yield made
    finally:
        keeper.kill()
        keeper.wait()
        made.stop()


@contextlib.contextmanager
def blocked(cluster, names, prefix=()):
    """Drops the packets that one host sends to the ports of these daemons."""
    rules = [("to", address.split(":")[0], "dport", address.split(":")[1], "blackhole")
             for row in cluster.query("SELECT control, bulk FROM node WHERE name = ANY (%s)", names) for address in row]
    for rule in rules:
        run(*prefix, "ip", "rule", "add", *rule)
    try:
        yield
    finally:
        for rule in rules:
            run(*prefix, "ip", "rule", "delete", *rule)


def unreachable(cluster):
    return [node["name"] for node in json.loads(cluster.metadb("nodes", "--json"))["nodes"] if not node["heard"]]


def test_daemon_that_only_its_own_host_reaches_is_unreachable(cluster, cable):
    user, layers = cluster.new_user(), [random_bytes(300_000)]
    [(control,)] = cluster.query("SELECT control FROM node WHERE name = 'storage-3'")
    with blocked(cluster, ["storage-3"]):
        wait_for("its downtime is not counted", lambda: cluster.query(
            "SELECT name FROM node WHERE silent_ms > 0") == [("storage-3",)])
        wait_for("it counts as reachable", lambda: unreachable(cluster) == ["storage-3"])
        wait_for_problem(cluster, "daemon_unreachable", "storage-3 is unreachable")
        manifest = user.registry().push_image(f"{user.login}/app", "1", layers)
        assert user.registry().pull_image(f"{user.login}/app", "1") == (manifest, layers)
        wait_for("the daemon keeps dead connections", lambda: cable.NEAR not in run(
            *cable.prefix, "ss", "-Htn", "state", "established", "sport", "=", control.split(":")[1]))
    wait_for_no_problem(cluster, "daemon_unreachable")
    wait_until_whole(cluster)


def test_cut_off_keeper_is_reported_and_leaves_repairs_to_the_other(cluster, cable):
    def is_paused():
        return "pausing cluster jobs" in cluster.log("far").rpartition("resuming cluster jobs")[2]

    with blocked(cluster, ["storage-1", "storage-2"], cable.prefix):
        wait_for_problem(cluster, "daemon_unreachable", "storage-2 is unreachable from the keeper on")
        wait_for("the keeper keeps claiming repairs", is_paused)
        cluster.query("SELECT partitions_due('{1, 2, 3}', 0, true)")
        wait_until_whole(cluster)
        wait_for_jobs(cluster, "bootstrap", rounds=2)
        wait_for("a healthy daemon counts as unreachable", lambda: not unreachable(cluster) and all(
            "from the keeper" in line for line in list_problems(cluster)["daemon_unreachable"]["details"]))
    wait_for("the keeper does not resume", lambda: not is_paused())
    wait_for_no_problem(cluster, "daemon_unreachable")
