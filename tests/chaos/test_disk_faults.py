"""Bursts of read errors, write errors and hangs lose no image, and the registry recovers without an operator."""

import collections
import contextlib
import math
import os
import random
import time

import pytest

from harness.cluster import Cluster
from harness.flaky_disk import FAULTS, FlakyDisk
from harness.load import Client, Interrupted, Load
from harness.problems import wait_for_no_problem
from harness.run import wait_for
from harness.whole import assert_mended

SECONDS = int(os.environ.get("PACKHOUSE_TEST_SECONDS", "600"))
RECOVERY_SECONDS = 600
# The scrub and the collection of deleted images run all the time. Timeouts have their defaults.
SETTINGS = {"storage.scrub_age": "1m", "storage.segment_size": "4M", "storage.compact_ratio": 90,
            "keeper.trash_window": 0, "keeper.restore_window": 0, "gateway.blob_protection": "70s",
            "gateway.storage_timeout": None, "cluster.peer_timeout": None}
EVENTS = ("integrity check", "returned to service", "restarting the daemon", "segments compacted", "disk is failing")


class Deleting(Client):
    """Deletes so often that compaction has work."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.steps = {self.push: 3, self.pull: 5, self.delete: 2}


def apply_bursts(disks, chance):
    bursts, end = collections.Counter(), time.monotonic() + SECONDS
    while time.monotonic() < end:
        fault, seconds = chance.choice(FAULTS[1:]), math.exp(chance.uniform(math.log(0.1), math.log(60)))
        affected = disks if chance.random() < 0.5 else [chance.choice(disks)]
        time.sleep(chance.uniform(1, 15))
        for disk in affected:
            disk.drop_cache()
        print(f"{time.strftime('%X')} {fault} on {len(affected)} of {len(disks)} disks for {seconds:.1f} s")
        for disk in affected:
            disk.set(fault)
        time.sleep(seconds)
        for disk in affected:
            disk.set(None)
        bursts[fault] += 1
    return bursts


def wait_for_images(load):
    """Returns the seconds until every acknowledged image had been pulled."""
    began = time.monotonic()
    missing = {(client, digest) for client in load.clients for digest in client.present}

    def pull_missing():
        for client, digest in [*missing]:
            with contextlib.suppress(Interrupted):
                client.pull(digest)
                missing.remove((client, digest))
        return not missing

    wait_for("acknowledged images cannot be pulled", pull_missing, RECOVERY_SECONDS)
    return time.monotonic() - began


@pytest.mark.parametrize("replicas", [1, 3])
def test_every_acknowledged_image_survives_disk_faults(request, seed, replicas):
    with contextlib.ExitStack() as stack:
        disks = [stack.enter_context(FlakyDisk()) for _ in range(replicas)]
        cluster = Cluster(request.config.getoption("--build-dir"), storage=replicas, workers=1, settings=SETTINGS)
        cluster.first += [word for disk in disks for word in ("--disk", disk.path)]
        stack.callback(cluster.down, purge=False)
        stack.callback(lambda: [disk.set(None) for disk in disks])
        cluster.up()
        with Load(cluster.new_user(), clients=2, seed=seed, breaks=True, kind=Deleting) as load:
            load.await_more(pushed=40)
            with load.paced():
                bursts = apply_bursts(disks, random.Random(f"{seed}-{replicas}"))
        load.assert_right()
        seconds = wait_for_images(load)
        logs = "".join(cluster.log(f"storage-{n + 1}") for n in range(replicas))
        print(f"{dict(bursts)}; {load.counts()}; all images were pulled {seconds:.0f} s after the last burst;",
              {event: logs.count(event) for event in EVENTS})
        wait_for_no_problem(cluster, "disk_write_failed")
        assert_mended(cluster, load)
