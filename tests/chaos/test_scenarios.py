"""Seven fault scenarios of one minute each. No acknowledged write may be lost, corrupted or undone.

PACKHOUSE_TEST_SECONDS sets the duration of each scenario, and PACKHOUSE_TEST_SEED the random seed.
"""

import os
import time

import pytest

from .disorder import Disorder, settle
from .witness import Witnesses

SECONDS = int(os.environ.get("PACKHOUSE_TEST_SECONDS", "60"))
SCENARIOS = {
    "none": [],
    "clock skew": ["skew"],
    "crash": ["crash"],
    "pause": ["pause"],
    "partition": ["cut"],
    "membership": ["change"],
    "all": ["skew", "crash", "pause", "cut", "change"],
}


@pytest.mark.parametrize("scenario", SCENARIOS)
def test_scenario_loses_no_acknowledged_write(processes, members, user, seed, scenario):
    troubles = [getattr(members if name == "change" else processes, name) for name in SCENARIOS[scenario]]
    with Witnesses(user, 6, f"{seed}-{scenario}") as load:
        load.await_more(pushed=6)
        with Disorder(troubles, f"{seed}-{scenario}"):
            until = time.monotonic() + SECONDS
            while time.monotonic() < until:
                load.assert_right()
                time.sleep(0.5)
        load.await_more(pushed=6, pulled=6, seconds=600)
    print(f"\n{scenario}: {load.counts()} {members.done}")
    settle(processes, members, load)
    if scenario in ("none", "membership"):
        assert load.counts()["refused"] == load.counts()["broken"] == 0
