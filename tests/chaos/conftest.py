"""Fixtures: five daemons, two of them behind a link that can be cut. Every process has its own clock."""

import os
import random

import pytest

from harness.cable import Cable, may_lay

from .disorder import Members
from .processes import Processes

SETTINGS = {"keeper.reconcile_rate": 10000, "keeper.replace_after": "3s", "keeper.restore_window": 0,
            "cluster.peer_timeout": None}


@pytest.fixture(scope="session")
def seed():
    chosen = os.environ.get("PACKHOUSE_TEST_SEED") or str(random.SystemRandom().randrange(10**9))
    print(f"\nPACKHOUSE_TEST_SEED={chosen}")
    return chosen


@pytest.fixture(scope="module")
def cable():
    assert may_lay(), "only root in a network of its own can cut cables: begin with tests/run"
    made = Cable()
    yield made
    made.close()


@pytest.fixture(scope="module")
def processes(start_cluster, cable):
    cluster = start_cluster(storage=5, gateways=2, on_disk=True, settings={**SETTINGS, **cable.settings()})
    return Processes(cluster, cable, far=("storage-2", "storage-5"))


@pytest.fixture(scope="module")
def cluster(processes):
    return processes.cluster


@pytest.fixture(scope="module")
def members(processes):
    return Members(processes)
