"""A host whose wall clock and libraries the test controls, also for the processes that `up` and `refresh` start."""

import ctypes
import mmap
import os
import re
import shutil
import time

from harness.run import run, wait_for

MINUTE, HOUR, DAY = 60, 3600, 86400


class Host:
    def __init__(self, directory, build_dir):
        self.dir = directory
        directory.chmod(0o755)
        shutil.copy(build_dir / "tests/interpose/clock_skew.so", directory)
        (directory / "offset").write_bytes(bytes(8))
        with open(directory / "offset", "r+b") as file:
            self.offset_ms = ctypes.c_int64.from_buffer(mmap.mmap(file.fileno(), 8))
        linked = run("ldd", build_dir / "metadb/packhouse-metadb")
        self.libraries = re.findall(r"/\S+/lib(?:ssl|crypto|zmq)\.so\S*", linked)
        self.install_libraries()
        variables = {"LD_PRELOAD": f"{directory}/clock_skew.so", "CLOCK_SKEW": f"{directory}/offset",
                     "LD_LIBRARY_PATH": str(directory)}
        # The scripts start every process through `env -i`, so a wrapper adds the variables again.
        words = " ".join(map("=".join, variables.items()))
        (directory / "env").write_text(
            f'#!/bin/sh\n[ "$1" != -i ] || {{ shift; set -- -i {words} "$@"; }}\nexec /usr/bin/env "$@"\n')
        (directory / "env").chmod(0o755)
        self.environment = {**variables, "PATH": f"{directory}:{os.environ['PATH']}"}

    def install_libraries(self):
        """Replaces the files by renaming, as dpkg does."""
        for path in self.libraries:
            os.rename(shutil.copy(path, self.dir / "new"), self.dir / os.path.basename(path))

    def now(self):
        return time.time() + self.offset_ms.value / 1000

    def step(self, seconds):
        self.offset_ms.value += seconds * 1000


class ProblemChecks:
    """Observes the keeper's checks for problems, which run every five real seconds.

    After a step of the clock, all heartbeats look old until they are renewed. The test therefore steps just after a
    check. If the next one still sees an old heartbeat, a further step would turn those seconds into days of outage.
    """

    def __init__(self, cluster):
        self.query = cluster.query
        self.attach()

    def attach(self):
        self.query("""
            CREATE SCHEMA soak;
            CREATE TABLE soak.checks AS SELECT 0 AS count;
            CREATE FUNCTION soak.count_check() RETURNS trigger LANGUAGE plpgsql AS
                'BEGIN UPDATE soak.checks SET count = count + 1; RETURN NULL; END';
            CREATE TRIGGER count_check AFTER INSERT ON problem_object
                WHEN (current_query() ~ 'SELECT problems_announce') EXECUTE FUNCTION soak.count_check()""")

    def detach(self):
        """`up` and `check` would notice the trigger as a change of the schema."""
        self.query("DROP SCHEMA soak CASCADE")

    def wait_for_next(self):
        before = self.query("TABLE soak.checks")
        wait_for("the keeper does not check for problems", lambda: self.query("TABLE soak.checks") != before, 120)

    def has_problem(self, condition):
        return self.query(f"SELECT code FROM problem_object WHERE account_id = 0 AND ({condition})")

    def settle(self):
        """Returns when the clock may step."""
        self.wait_for_next()
        if self.has_problem("NOT confirmed OR absent_since IS NOT NULL"):
            self.wait_for_next()
        wait_for("a brief problem is not forgotten",
                 lambda: not self.has_problem("NOT confirmed AND absent_since IS NOT NULL"), 120)
        wait_for("the keeper does not follow the clock", lambda: self.query(
            "SELECT 1 FROM clock WHERE abs(extract(epoch FROM now() - seen_at)) < 60"), 120)
        wait_for("a message is not delivered", lambda: not self.query(
            "SELECT status FROM hook_delivery WHERE next_at IS NOT NULL"), 120)
