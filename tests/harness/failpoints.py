"""The tests' side of proto/async/failpoint.h: a folder in which processes look for what to do at a named point."""

import contextlib
import os
import pathlib
import re
import shutil
import tempfile
import time

import pytest

from .cluster import ROOT, is_alive
from .run import Failed, wait_for

TABLE = ROOT / "proto/async/failpoint_table.h"
UNKNOWN_OUTCOME = -1010


def names():
    """Of all failpoints there are."""
    return re.findall(r'^FAILPOINT\(\w+,\s*"([\w.]+)"', TABLE.read_text(encoding="utf-8"), flags=re.M)


def require_failpoints(cluster):
    if "-DPACKHOUSE_FAILPOINTS" not in (cluster.build_dir / "compile_commands.json").read_text("utf-8"):
        pytest.skip("this build has no failpoints")


class Failpoints:
    """Clusters started while this lives look here."""

    def __init__(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="packhouse-failpoints-", dir="/var/tmp"))
        self.folder.chmod(0o777)
        self.deadly = set()  # points at which a crash was asked for last
        os.environ["PACKHOUSE_FAILPOINTS"] = str(self.folder)

    def close(self):
        del os.environ["PACKHOUSE_FAILPOINTS"]
        shutil.rmtree(self.folder)

    def set(self, name, action):
        assert name in names(), f"no failpoint {name}"
        (self.folder / f"{name}.reached").unlink(missing_ok=True)
        self.deadly = self.deadly | {name} if action.startswith("crash") else self.deadly - {name}
        new = self.folder / f"{name}.new"
        new.write_text(action + "\n", encoding="ascii")
        new.chmod(0o644)
        new.rename(self.folder / name)

    def release(self, name):
        (self.folder / name).unlink(missing_ok=True)
        (self.folder / f"{name}.taken").unlink(missing_ok=True)

    def is_reached(self, name):
        return (self.folder / f"{name}.reached").exists()

    def wait(self, name, seconds=600):
        wait_for(f"no process reached {name}", lambda: self.is_reached(name), seconds)

    def wait_for_crash(self, name):
        """Who has come there leaves his mark first, and may stand still before he dies."""
        mark = self.folder / f"{name}.reached"
        wait_for(f"nobody came to {name}", lambda: mark.exists() and (
            mark.stat().st_size > 0 or time.time() - mark.stat().st_mtime > 30))
        if mark.stat().st_size == 0:  # another thread killed the process at another failpoint
            return
        pid, process = mark.read_text(encoding="ascii").split()[:2]
        wait_for(f"{process} has survived {name}", lambda: not is_alive(int(pid)))

    def revive(self, cluster):
        """Starts whoever was killed. A start fails if somebody is killed at another point meanwhile: it is repeated.
        `cluster` may also be a Launcher."""
        while True:
            before = [*filter(self.is_reached, names())]
            for name in self.deadly.intersection(before):
                self.wait_for_crash(name)
                self.deadly.remove(name)
            try:
                cluster.up()
                return
            except Failed:
                if [*filter(self.is_reached, names())] == before:
                    raise

    @contextlib.contextmanager
    def pause(self, name, by=None):
        """The first who comes there waits until the end of the block."""
        self.set(name, "pause once" + (f" by {by}" if by else ""))
        try:
            yield
        finally:
            self.release(name)
