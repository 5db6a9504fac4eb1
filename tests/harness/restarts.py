"""Starts killed processes again with the command lines that deploy/up gave them.

A run of deploy/up costs about one CPU second, so tests that restart processes often use this instead. It does not
start PostgreSQL, and does not prepare or admit a new disk.
"""

import contextlib
import re

import requests

from .cluster import is_alive
from .run import Failed, wait_for

READY = re.compile(r"(^ok|no space left.*|packhouse-metadb adopt.*)\n\Z")  # the responses that deploy/up accepts


class Launcher:
    """Remembers the command lines of a cluster in which every process is running."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.commands = {name: cluster.command(name) for name in cluster.pids() if name != "postgres"}
        self.children = {}

    def is_running(self, name):
        if name in self.children and self.children[name].poll() is None:
            return True  # it may not have written its pid file yet
        try:
            return is_alive(self.cluster.pid(name))
        except FileNotFoundError:
            return False

    def is_ready(self, name):
        if not self.is_running(name):
            raise Failed([name], "a crash", self.cluster.log(name))
        try:
            response = requests.get(self.cluster.private(name) + "/readyz", timeout=60)
        except OSError:
            return False
        return response.status_code == 200 and READY.search(response.text)

    def up(self):
        """Starts the processes that have died, and waits until all are ready and connected.

        Raises Failed if one dies before it is ready.
        """
        dead = [name for name in self.commands if not self.is_running(name)]
        with self.cluster.reconnecting(dead):
            for name in dead:
                prefix, command = self.commands[name]
                (self.cluster.dir / "run" / f"{name}.pid").unlink(missing_ok=True)
                self.children[name] = self.cluster.launch(name, [*prefix, *command])
            wait_for("a process is not ready", lambda: all([self.is_ready(name) for name in self.commands]))


@contextlib.contextmanager
def killed(cluster, *names):
    """These processes are killed with SIGKILL, and start again at the end of the block."""
    launcher = Launcher(cluster)
    for name in names:
        cluster.kill(name)
    try:
        yield
    finally:
        launcher.up()
