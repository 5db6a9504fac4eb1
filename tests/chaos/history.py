"""The history of the partition soak, and its checker. `python3 -m chaos.history FILE` checks a saved history.

A history has one JSON object per line. Tags, manifests and tokens are *keys* that clients write and read. The value of
an absent or revoked key is None. A write that failed may take effect at any later time, or never.
"""

import collections
import dataclasses
import itertools
import json
import math
import sys
import threading
import time

from .traffic import alarm_periods

RECOVERY = 120  # seconds after a fault, a repair or an election in which requests may fail
LEARNING = 10  # seconds in which a host that is no longer isolated must learn of the new primary
MAX_LAG = 12 * 3600  # database.standby_max_lag
LAG_PRECISION = 2
STATUS_GAP = 60  # the longest time without a status report while an alarm is due
ISOLATING = ("partition", "one-way", "freeze")  # the host receives nothing from any peer


@dataclasses.dataclass
class Event:
    kind: str  # write, read, final (a read after the last recovery), status, fault, repair or election
    began: float
    ended: float = 0
    key: str = ""  # for a fault, its name
    value: object = None  # for a fault, the host's role; for a status, the problem codes
    via: str = ""  # "balancer", "command" or a host
    host: str = ""  # that responded, or was affected
    lag: float | None = None  # X-Packhouse-Standby-Lag
    error: str = ""


class Recorder:
    def __init__(self, path):
        self.path, self.events, self.lock = path, [], threading.Lock()
        self.offset = time.time() - time.monotonic()

    def now(self):
        """A monotonic time that can be compared with the logs."""
        return time.monotonic() + self.offset

    def add(self, event):
        with self.lock, open(self.path, "a", encoding="utf-8") as file:
            event.ended = self.now()
            self.events.append(event)
            print(json.dumps(vars(event)), file=file)

    def mark(self, kind, **fields):
        self.add(Event(kind, self.now(), **fields))


def format_time(moment):
    return time.strftime("%T", time.localtime(moment))


def failed_requests(events):
    return [one for one in events if one.error and one.via == "balancer" and one.kind in ("read", "write")]


class Checker:
    def __init__(self, path):
        with open(path, encoding="utf-8") as file:
            self.events = [Event(**json.loads(line)) for line in file if line.endswith("\n")]
        self.disruptions, self.elections = self.select("fault", "repair", "election"), self.select("election")
        self.faults = list(zip(self.select("fault"), [*(one.ended for one in self.select("repair")), math.inf]))
        self.reads = [one for one in self.select("read") if not one.error]
        self.first_seen = {(one.key, one.value): one.ended for one in reversed(self.reads)}
        self.writes = collections.defaultdict(list)
        for write in self.select("write"):
            self.writes[write.key].append(write)
        self.exceptions = collections.Counter()

    def select(self, *kinds):
        return [one for one in self.events if one.kind in kinds]

    def outdated_since(self, read):
        """Returns when a change that replaced the value was acknowledged: inf if none was, and -inf if nobody had
        written the value."""
        writes = self.writes[read.key]
        applied = [self.first_seen.get((one.key, one.value), math.inf) if one.error else one.ended
                   for one in writes if one.value == read.value and one.began < read.ended]
        if not applied and read.value is not None:
            return -math.inf
        latest = max(applied, default=-math.inf)
        return min((one.ended for one in writes if not one.error and one.began > latest), default=math.inf)

    def is_recovering(self, request):
        return any(one.began <= request.ended and request.began < one.ended + RECOVERY for one in self.disruptions)

    def active_faults(self, request, grace=0):
        return [fault for fault, end in self.faults if fault.began <= request.ended and request.began < end + grace]

    def check_lost(self):
        final = {one.key: one for one in self.select("final")}
        for key, writes in self.writes.items():
            read, acknowledged = final.get(key), [one for one in writes if not one.error]
            if read and (read.error or self.outdated_since(read) < read.began):
                yield read, f"{key} is finally {read.error or read.value}"
            elif final and acknowledged and not read:
                yield acknowledged[-1], f"{key} was not read back"

    def check_stale(self):
        for read in self.reads:
            if (age := read.began - self.outdated_since(read)) <= 0:
                continue
            if read.lag is not None and age - LAG_PRECISION <= read.lag <= MAX_LAG and (
                    self.active_faults(read) or self.is_recovering(read)):
                self.exceptions["stale reads from a standby"] += 1
            elif age < math.inf and any(one.key in ISOLATING and (one.host, one.value) == (read.host, "leader")
                                        for one in self.active_faults(read, LEARNING)):
                self.exceptions["stale reads at an isolated former primary"] += 1
            else:
                yield read, f"{read.key} is {read.value}, {age:.1f} s after it changed (lag header: {read.lag})"

    def check_unavailable(self):
        for request in failed_requests(self.events):
            if self.is_recovering(request):
                continue
            if any((fault.key, fault.value) == ("mtu", "leader") and not any(
                    fault.began < one.began < request.began and one.host != fault.host for one in self.elections)
                   for fault in self.active_faults(request)):
                self.exceptions["failures while Patroni kept a leader in an MTU black hole"] += 1
            else:
                yield request, f"{request.kind} of {request.key}: {request.error}"

    def check_unreported(self):
        # Requests work before each fault, so no period of failures spans two faults.
        episodes = itertools.groupby(failed_requests(self.events),
                                     lambda one: sum(fault.began < one.ended for fault, _ in self.faults))
        for first, last in (period for _, failures in episodes for period in alarm_periods(failures)):
            reports = [one for one in self.select("status") if first <= one.began and one.ended <= last
                       and not one.error]
            yield from ((one, "status reports no problem") for one in reports if not one.value)
            times = [first, *(one.ended for one in reports), last]
            yield from ((Event("status", earlier), "no status could be read")
                        for earlier, later in zip(times, times[1:]) if later - earlier > STATUS_GAP)

    def violations(self):
        """Returns the descriptions of the violations, for each check that has any."""
        found = {name: [f"{format_time(one.began)} at {one.host or 'no host'} via {one.via or 'any route'}: {text}"
                        for one, text in getattr(self, f"check_{name}")()]
                 for name in ("lost", "stale", "unavailable", "unreported")}
        return {name: texts for name, texts in found.items() if texts}


if __name__ == "__main__":
    violations = Checker(sys.argv[1]).violations()
    print(json.dumps(violations, indent=1))
    sys.exit(bool(violations))
