"""The budget of the full run, and the reference job that converts this host's CPU time to the unit of costs.txt."""

import math
import resource
import statistics
import subprocess
import sys
import time

BUDGET = 9000
MAX_GROWTH = 0.2  # of a job's tests since its cost was recorded
# The reference job starts processes and interprets Python, as tests do. It must never run code of the product.
REFERENCE_JOB = """
import json, subprocess
for _ in range(40):
    subprocess.run(["bash", "-c", "env true; true"], check=True)
    json.loads(json.dumps([{str(key): [key] for key in range(100)} for _ in range(20)]))
"""
REFERENCE_SECONDS = 0.49  # its cost, calibrated on jobs whose CPU time on a 2 GHz Xeon is known


def time_reference_job() -> float:
    def used() -> float:
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

    before = used()
    subprocess.run([sys.executable, "-I", "-S", "-c", REFERENCE_JOB], env={"PATH": "/usr/bin:/bin"}, check=True,
                   timeout=600)
    return used() - before


class HostSpeed:
    """Times the reference job throughout a run, because a busy host needs more CPU time for the same work."""

    def __init__(self) -> None:
        self.samples: list[float] = []
        self.sampled_at = -math.inf

    def sample(self) -> None:
        if time.monotonic() - self.sampled_at >= 30:
            self.samples.append(time_reference_job())
            self.sampled_at = time.monotonic()

    def factor(self) -> float:
        """Reference seconds per CPU second of this host."""
        while len(self.samples) < 3:
            self.samples.append(time_reference_job())
        return REFERENCE_SECONDS / statistics.median(self.samples)


def describe_excess(seconds: float) -> str:
    """Returns an error message, or an empty string if the full run may cost that much."""
    if seconds <= BUDGET:
        return ""
    return (f"the full run costs {seconds:.0f} reference seconds, but its budget is {BUDGET}: make tests cheaper or "
            "give their rarer variants the mark `large`, and then run `tests/run SUITE --record-costs`")
