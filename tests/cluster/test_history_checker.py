"""The checker of soak:partitions detects each kind of violation, and permits only the documented exceptions."""

import itertools
import json

import pytest

from chaos.history import Checker, Event
from chaos.host_faults import FAULTS, schedule


def event(kind, began, value=None, key="key", via="balancer", host="host-1", **fields):
    return Event(kind, began, began + 1, key, value, via, host, **fields)


def fault(name, role="leader"):
    return [event("fault", 5, role, name), event("repair", 245)]


def failure(began):
    return event("read", began, error="503")


MOVED = [event("write", 0, "old"), event("write", 10, "new")]
REVOKED = [event("write", 0, "valid"), event("write", 10, None)]
UNCERTAIN = [event("election", 0), event("write", 0, "old", error="503"), event("write", 10, "new")]
OUTAGE = [*fault("power"), *map(failure, range(10, 100, 10))]
CASES = {
    "kept tag": (None, *MOVED, event("final", 20, "new")),
    "lost move": ("lost", *MOVED, event("final", 20, "old")),
    "lost push": ("lost", *MOVED, event("final", 20, None)),
    "lost revocation": ("lost", *REVOKED, event("final", 20, "valid")),
    "unreadable": ("lost", *REVOKED, event("final", 20, error="500")),
    "not read back": ("lost", *MOVED, event("final", 20, key="other")),
    "concurrent read": (None, *MOVED, event("read", 10.5, "old")),
    "old tag": ("stale", *MOVED, event("read", 20, "old")),
    "revoked token": ("stale", *REVOKED, event("read", 20, "valid", via="host-1")),
    "value that nobody wrote": ("stale", *MOVED, event("read", 20, "corrupt")),
    "failed write applied late": (None, *UNCERTAIN, event("read", 20, "old")),
    "failed write seen before": ("stale", *UNCERTAIN, event("read", 5, "old"), event("read", 20, "old")),
    "standby": (None, *MOVED, *fault("partial"), event("read", 50, "old", lag=45)),
    "understated lag": ("stale", *MOVED, *fault("partial"), event("read", 50, "old", lag=5)),
    "standby without an outage": ("stale", *MOVED, *fault("partial"), event("read", 400, "old", lag=395)),
    "isolated primary": (None, *MOVED, *fault("partition"), event("read", 50, "old")),
    "isolation has ended": ("stale", *MOVED, *fault("partition"), event("read", 260, "old")),
    "another host is isolated": ("stale", *MOVED, *fault("partition"), event("read", 50, "old", host="host-2")),
    "half-reachable primary": ("stale", *MOVED, *fault("partial"), event("read", 50, "old")),
    "recovering": (None, *fault("power"), event("election", 40), failure(150), failure(360)),
    "failure during a fault": ("unavailable", *fault("power"), failure(130)),
    "failure after a repair": ("unavailable", *fault("power"), failure(370)),
    "unresolved black hole": (None, *fault("mtu"), failure(200)),
    "resolved black hole": ("unavailable", *fault("mtu"), event("election", 40, host="host-2"), failure(200)),
    "black hole at a standby": ("unavailable", *fault("mtu", "sync"), failure(200)),
    "alarm": (None, *OUTAGE, event("status", 60, []), event("status", 80, ["problem"])),
    "no alarm": ("unreported", *OUTAGE, event("status", 80, [])),
    "between two faults": (None, *OUTAGE, event("status", 95, []), event("fault", 105), failure(106)),
    "no status": ("unreported", *fault("mtu"), *map(failure, range(10, 200, 10))),
}


@pytest.mark.parametrize("name", CASES)
def test_checker(name, tmp_path):
    expected, *events = CASES[name]
    (tmp_path / "history").write_text("".join(json.dumps(vars(one)) + "\n" for one in events))
    assert list(Checker(tmp_path / "history").violations()) == ([expected] if expected else [])


def test_three_seeds_start_with_every_fault():
    assert {step.fault for seed in (1, 2, 3) for step in itertools.islice(schedule(seed), 3)} == set(FAULTS)
