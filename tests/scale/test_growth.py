"""Disks join and leave, one of them in another zone, and the replica count rises, while 40 clients push and 40 pull.
No request fails, no more data is copied than necessary, and every chunk ends with the configured number of replicas.

PACKHOUSE_TEST_CLIENTS sets the number of clients of each kind.
"""

import collections
import os

import pytest

from harness import places
from harness.extra_daemon import Beside
from harness.load import Load
from harness.members import assert_even, change
from harness.registry import random_bytes
from harness.whole import assert_clean, check, number, wait_for, wait_until_whole

CLIENTS = int(os.environ.get("PACKHOUSE_TEST_CLIENTS", "40"))
STILL = 300  # layers of a MiB that are there before; what is pushed meanwhile is little beside them
LARGEST = 20_000
MORE = 1.02  # than the least that is possible


class Look:
    """A snapshot of the partitions' members and of the data copied so far."""

    def __init__(self, cluster):
        keeper = cluster.metrics("metadb")
        self.members = [set(row[:-places.SPARES]) for row in places.rows(cluster)]
        self.places = collections.Counter(node for members in self.members for node in members)
        self.moved = keeper["packhouse_keeper_places_moved_total"]
        self.copied = keeper["packhouse_keeper_copied_bytes_total"]
        # Replicas that a push did not wait for are repaired later, and are not moves.
        self.missed = sum(cluster.metrics(f"gateway-{1 + n}")["packhouse_process_store_failed_copies_total"]
                          for n in range(cluster.gateways))


def change_and_count(cluster, load, *words):
    """Returns the output of `nodes` after this command, and checks that it moved almost nothing unnecessarily."""
    before = Look(cluster)
    found = change(cluster, *words)
    after = Look(cluster)
    least = sum(max(0, count - before.places[node]) for node, count in after.places.items())
    sizes = dict(cluster.query("SELECT part, sum(len)::bigint FROM chunk GROUP BY part"))
    least_bytes = sum(sizes.get(part, 0) * len(now - then)
                      for part, (then, now) in enumerate(zip(before.members, after.members)))
    moved, copied, missed = (getattr(after, name) - getattr(before, name) for name in ("moved", "copied", "missed"))
    print(f"\n{' '.join(map(str, words))}: {moved:.0f} places moved, at least {least}; {copied / 1e6:.1f} MB copied, at"
          f" least {least_bytes / 1e6:.1f}; {missed:.0f} copies missed by pushes; {load.counts()}")
    assert least <= moved <= MORE * least
    assert copied <= MORE * least_bytes + missed * LARGEST
    load.await_more(pushed=CLIENTS, pulled=CLIENTS)
    return found


@pytest.fixture(scope="module")
def cluster(start_cluster):
    return start_cluster(storage=3, replicas=1, gateways=2, settings={
        "storage.zone": "a", "storage.segment_size": "16M", "keeper.reconcile_rate": 10000})


def pairs_of_clients(user):
    """Half of them push, and each of the others pulls what one of these has pushed."""
    load = Load(user, clients=2 * CLIENTS, largest=LARGEST)
    for pusher, puller in zip(load.clients[:CLIENTS], load.clients[CLIENTS:]):
        pusher.steps, puller.steps = {pusher.push: 1}, {puller.pull: 1}
        puller.package, puller.present = pusher.package, pusher.present
        pusher.push()
    return load


def test_a_cluster_grows_and_shrinks(cluster, user):
    registry = user.registry()
    for _ in range(STILL):
        registry.push_blob(f"{user.login}/still", random_bytes(1 << 20))
    load, zone = pairs_of_clients(user), ["--storage.zone=b"]
    with Beside(cluster, "storage-4", "storage-4", zone):
        with Beside(cluster, "storage-5", "storage-5", zone), load:
            load.await_more(pushed=CLIENTS, pulled=CLIENTS)
            change_and_count(cluster, load, "replicas", 3)
            wait_for("the new daemons are not known", lambda: number(
                cluster, "SELECT count(*) FROM node WHERE name IN ('storage-4', 'storage-5')") == 2)
            assert_even(change_and_count(cluster, load, "admit", "storage-4", "storage-5"), 3)
            found = change_and_count(cluster, load, "remove", "storage-5")
            assert {name: node["zone"] for name, node in found.items()} == {
                "storage-1": "a", "storage-2": "a", "storage-3": "a", "storage-4": "b"}
            assert found["storage-4"]["places"] == places.PARTITIONS  # a copy of each is in the other zone
        assert load.counts()["refused"] == load.counts()["broken"] == 0
        for client in load.clients:  # some are enough: all are compared
            client.present = dict([*client.present.items()][::20])
        load.pull_everything()
        wait_until_whole(cluster)
        assert_clean(cluster)
        assert check(cluster)[1]["copies"] == 3 * number(cluster, "SELECT count(DISTINCT (digest, gen)) FROM chunk")
