"""Kills, pauses and restarts the processes of a cluster, and skews the clock of each one."""

import contextlib
import os
import pathlib
import random
import shutil
import signal
import struct
import threading
import time

from harness.cluster import is_alive
from harness.whole import wait_for


class Process:
    """Starts it as deploy/up did, without waiting for it."""

    def __init__(self, cluster, name, prefix=(), flags=()):
        self.cluster, self.name = cluster, name
        self.free = threading.Lock()  # held while a fault is injected
        self.clock = cluster.dir / "run" / f"{name}.skew"
        self.skew(0)
        environment, command = cluster.command(name)
        self.words = [*prefix, *environment, f"LD_PRELOAD={cluster.dir}/bin/clock_skew.so", f"CLOCK_SKEW={self.clock}",
                      *command, *flags]
        self.child = None
        self.kill()
        self.start()

    def skew(self, milliseconds):
        if not self.clock.exists():
            self.clock.write_bytes(bytes(8))
            self.clock.chmod(0o644)
        with open(self.clock, "r+b", buffering=0) as file:
            file.write(struct.pack("=q", milliseconds))

    def pids(self):
        """It and its children."""
        pid = self.cluster.pid(self.name)
        with open(f"/proc/{pid}/task/{pid}/children", encoding="ascii") as children:
            return [pid, *map(int, children.read().split())]

    def runs(self):
        try:
            return is_alive(self.cluster.pid(self.name))
        except (OSError, IndexError):
            return False

    def signal(self, number):
        for pid in self.pids():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def kill(self):
        if self.runs():
            self.cluster.kill(self.name)
        if self.child:
            self.child.wait(timeout=60)

    def start(self):
        (self.cluster.dir / "run" / f"{self.name}.pid").unlink(missing_ok=True)
        if self.name == "postgres":
            self._forget_postgres()
        self.child = self.cluster.launch(self.name, self.words)
        wait_for(f"{self.name} does not start", self.runs)

    def _forget_postgres(self):
        """As deploy/up does: its children end by themselves, and then its lock files are stale."""
        home = self.cluster.dir / "data/postgres"

        def is_used():
            for path in pathlib.Path("/proc").glob("[0-9]*/cwd"):
                with contextlib.suppress(OSError):
                    if path.readlink() == home:
                        return True
            return False

        wait_for("processes of a killed PostgreSQL go on", lambda: not is_used())
        for path in (home / "postmaster.pid", *(self.cluster.dir / "run/postgres").glob(".s.*")):
            path.unlink(missing_ok=True)


class Processes:
    """All of a cluster. `far`: names of daemons that are behind the cable, if there is one."""

    def __init__(self, cluster, cable, far):
        library = cluster.dir / "bin/clock_skew.so"
        shutil.copy(cluster.build_dir / "tests/interpose/clock_skew.so", library)
        library.chmod(0o755)
        self.cluster, self.cable = cluster, cable
        self.all = {}
        names = sorted(cluster.pids(), key=lambda name: name != "postgres")
        for name in names:
            prefix, flags = [], []
            if cable and name in far:
                port = cluster.ports()[f"{name}.private"]
                cluster.hosts[name] = cable.FAR
                prefix = cable.prefix
                flags = [f"--storage.bind={cable.FAR}", f"--storage.private={cable.FAR}:{port}"]
            self.all[name] = Process(cluster, name, prefix, flags)
        self.await_ready()

    def await_ready(self):
        for name in self.all:
            if name != "postgres":
                wait_for(f"{name} is not ready: {self.cluster.log(name)[-500:]}",
                         lambda name=name: self.cluster.is_ready(name), 600)

    @contextlib.contextmanager
    def one(self, chance: random.Random, part=""):
        """A random process that no other fault is affecting."""
        while True:
            process = self.all[chance.choice(sorted(name for name in self.all if part in name))]
            if process.free.acquire(blocking=False):
                break
            time.sleep(0.05)
        try:
            yield process
        finally:
            process.free.release()

    @contextlib.contextmanager
    def alone(self):
        """Excludes faults on all processes."""
        with contextlib.ExitStack() as held:
            for process in self.all.values():
                held.enter_context(process.free)
            yield

    # faults, each lasting a few seconds

    def crash(self, chance):
        with self.one(chance) as process:
            process.kill()
            time.sleep(chance.uniform(0, 3))
            process.start()
        time.sleep(chance.uniform(0.3, 3))

    def pause(self, chance):
        with self.one(chance) as process:
            process.signal(signal.SIGSTOP)
            time.sleep(chance.uniform(0.3, 8))
            process.signal(signal.SIGCONT)
        time.sleep(chance.uniform(0.3, 3))

    def skew(self, chance):
        """Clocks jump, by five minutes at most."""
        chance.choice(list(self.all.values())).skew(chance.randint(-300_000, 300_000))
        time.sleep(chance.uniform(0.1, 2))

    def cut(self, chance):
        self.cable.cut()
        time.sleep(chance.uniform(0.5, 10))
        self.cable.mend()
        time.sleep(chance.uniform(0.5, 5))
