"""Faults of hosts and links on three hosts with Patroni, with the default timeouts. README.md lists the checks."""

import collections
import contextlib
import functools
import os
import pathlib
import shutil
import tempfile
import time

from harness.patroni import PatroniCluster
from harness.problems import read_status

from .history import Checker, Event, Recorder, failed_requests, format_time
from .host_faults import FAULTS, ROLES, parse_step, schedule
from .recorded_clients import TIMEOUT, Clients, problem_codes
from .single_faults import repeating
from .traffic import alarm_periods

CHOSEN = os.environ.get("PACKHOUSE_TEST_FAULTS", "").split()
SECONDS = int(os.environ.get("PACKHOUSE_TEST_SECONDS") or 1200)
QUIET = 15  # seconds without a failure before the next fault
LONGEST_RECOVERY = 300


class Soak:
    def __init__(self, cluster, seed):
        self.cluster, self.history = cluster, Recorder(cluster.dir / "history.jsonl")
        self.clients = Clients(cluster, self.history, seed)
        self.elections = {host: host.count_elections() for host in cluster.hosts.values()}
        self.healthy_host, self.roles, self.printed = cluster.hosts["host-1"], None, set()

    def say(self, text):
        print(format_time(self.history.now()), text, flush=True)

    def record_elections(self):
        for host, known in self.elections.items():
            self.elections[host] = host.count_elections()
            if self.elections[host] > known:
                self.history.mark("election", host=host.name)
                self.say(f"  Patroni elected {host.name}")

    def record_status(self, via):
        """Reads the status only while an alarm may be due, because the command costs a CPU second."""
        now, host = self.history.now(), self.healthy_host
        if not any(first <= now <= last + TIMEOUT for first, last in alarm_periods(
                failed_requests(self.history.events))):
            return
        if via == "command":
            codes = problem_codes(read_status(host.dir, host.prefix))
            self.history.add(Event("status", now, via=via, host=host.name, value=codes))
        else:
            self.clients.read_status(via)

    @contextlib.contextmanager
    def running(self):
        with self.clients.running(), repeating(self.record_elections, 1), contextlib.ExitStack() as observers:
            for via, pause in {"command": 20, **dict.fromkeys(self.cluster.hosts, 10)}.items():
                observers.enter_context(repeating(functools.partial(self.record_status, via), pause))
            yield

    def find_remaining_fault(self):
        """Returns why another fault would not be the only one, if there is a reason."""
        self.roles, since = self.cluster.read_roles(), self.history.now() - QUIET
        if not self.roles:
            return "Patroni lacks a leader with two streaming standbys"
        requests = [one for one in self.history.events if one.via and one.kind != "status"]
        recent = [one for one in requests if one.ended > since]
        if failed := [one for one in recent if one.error or one.lag is not None]:
            return f"requests fail or use a standby: {failed[-1]}"
        every, active = ({(one.kind, one.key.split()[0], one.via) for one in some} for some in (requests, recent))
        if every != active:
            return f"requests hang: {every - active}"
        status = self.clients.read_status("balancer")
        if status.error or "daemon_unreachable" in status.value:
            return f"status: {status.error or status.value}"
        return None

    def recover(self, pause=0):
        began = time.monotonic()
        time.sleep(max(pause, QUIET))
        while (fault := self.find_remaining_fault()) and time.monotonic() < began + LONGEST_RECOVERY:
            time.sleep(3)
        self.say(f"  NOT RECOVERED: {fault}" if fault else
                 f"  healthy; status: {self.clients.read_status('balancer').value}")
        return not fault

    def run_episode(self, step):
        host, peers = self.roles[step.role], [self.roles[role] for role in ROLES if role != step.role]
        self.healthy_host, began = peers[-1], self.history.now()
        self.say(f"{':'.join(map(str, step))} at {host.name}; {self.roles['leader'].name} leads")
        self.history.mark("fault", key=step.fault, value=step.role, host=host.name)
        with FAULTS[step.fault](host, peers):
            time.sleep(step.seconds)
        self.history.mark("repair")
        self.say("  repaired")
        recovered = self.recover(step.pause)
        requests = [one for one in self.history.events if one.ended > began and one.via == "balancer"]
        failed = failed_requests(requests)
        self.say(f"  {len(failed)} of {len(requests)} operations failed" + (
            f" {dict(collections.Counter(one.kind for one in failed))};"
            f" the last began {max(one.began for one in failed) - began:.0f} s after the fault" if failed else ""))
        self.check()
        return recovered

    def check(self):
        """Prints the first and the last of the new violations. Returns the number of all violations by check."""
        checker = Checker(self.history.path)
        violations = checker.violations()
        for name, texts in violations.items():
            new = [text for text in texts if text not in self.printed]
            self.printed.update(new)
            for text in dict.fromkeys(new[:2] + new[-2:]):
                self.say(f"  VIOLATION ({name}, one of {len(new)}) {text}")
        for name, count in checker.exceptions.items():
            self.say(f"  permitted so far: {count} {name}")
        return {name: len(texts) for name, texts in violations.items()}


def test_partitions(request, seed):
    steps = [parse_step(text) for text in CHOSEN] or schedule(int(seed))
    directory = pathlib.Path(tempfile.mkdtemp(prefix="packhouse-partitions-", dir="/var/tmp"))
    directory.chmod(0o755)
    print(f"logs and history, which are kept after a failure: {directory}", flush=True)
    with PatroniCluster(directory) as cluster:
        cluster.start(pathlib.Path(request.config.getoption("--build-dir")).resolve())
        soak = Soak(cluster, seed)
        with soak.running():
            recovered, end = soak.recover(), time.monotonic() + SECONDS
            for step in steps:
                left = int(end - time.monotonic())
                if not recovered or (left <= 0 and not CHOSEN):
                    break
                recovered = soak.run_episode(
                    step if CHOSEN else step._replace(seconds=min(step.seconds, left), pause=min(step.pause, left)))
        soak.clients.read_everything()
        violations = soak.check()
        soak.say(f"history: {dict(collections.Counter(one.kind for one in soak.history.events))}")
    assert recovered and not violations, f"PACKHOUSE_TEST_SEED={seed}: violations: {violations}; see {directory}"
    shutil.rmtree(directory)
