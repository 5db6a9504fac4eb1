"""Injects concurrent faults and membership changes, then waits for the cluster to recover."""

import json
import random
import re
import shutil
import threading
import time

import psycopg2

from harness.run import Failed
from harness.whole import assert_clean, number, wait_for, wait_until_whole

from .processes import Processes


class Members:
    """Storage daemons whose disks leave, and join again as new ones when they were proved to be empty."""

    def __init__(self, processes: Processes):
        self.processes, self.cluster = processes, processes.cluster
        self.names = sorted(name for name in processes.all if name.startswith("storage-"))
        self.done = {}  # command → how often it was accepted, and refused

    def nodes(self, *words):
        """The command's output, or None if it was rejected or the database is unavailable."""
        try:
            said = json.loads(self.cluster.metadb("nodes", *words, "--json", timeout=300))
        except (Failed, json.JSONDecodeError):
            said = None
        if words:
            counts = self.done.setdefault(words[0], [0, 0])
            counts[said is None] += 1
        return said

    def change(self, chance):
        self.renew()
        name = chance.choice(self.names)
        self.nodes(chance.choice(["remove", "remove", "drain", "out", "keep", "keep"]), name)
        time.sleep(chance.uniform(1, 8))

    def has_left(self, name):
        """Its disk was proved to be empty, so it is of no use under this identity."""
        found = re.findall(r"disk opened.* uuid=(\S+)", self.cluster.log(name))
        return bool(found) and number(
            self.cluster, "SELECT count(*) FROM node WHERE uuid = %s AND retired_at IS NOT NULL", found[-1]) > 0

    def renew(self):
        """A daemon that has left rejoins with an empty disk."""
        for name in self.names:
            process = self.processes.all[name]
            if not process.free.acquire(blocking=False):
                continue
            try:
                if self.has_left(name):
                    assert number(self.cluster, "SELECT count(*) FROM node WHERE name = %s AND leaves", name) > 0
                    process.kill()
                    for path in (self.cluster.dir / "data" / name).iterdir():
                        shutil.rmtree(path) if path.is_dir() else path.unlink()
                    process.start()
                    self.done["renewed"] = self.done.get("renewed", 0) + 1
            except psycopg2.Error:
                pass  # it is down; the next check decides
            finally:
                process.free.release()

    def are_settled(self):
        self.renew()
        said = self.nodes()
        if said is None:
            return False
        for node in said["nodes"]:
            if node["state"] != "active" or node["leaves"]:
                # an old disk whose place another one has got leaves, whatever it had
                self.nodes(*(["keep", node["name"]] if node["name"] in self.names
                             else ["remove", node["name"], "lose=1000000"]))
                return False
        return (sorted(node["name"] for node in said["nodes"]) == self.names
                and said["moves"] == {"under_way": 0, "left": 0, "why_not": None}
                and all(node["places"] > 0 for node in said["nodes"]))


class Disorder:
    """With Disorder([trouble, …], seed): each of them happens again and again, all at once."""

    def __init__(self, troubles, seed):
        self.stop = threading.Event()
        self.wrong = []
        self.threads = [threading.Thread(target=self._repeat, args=(
            trouble, random.Random(f"{seed}-{trouble.__name__}"))) for trouble in troubles]

    def _repeat(self, trouble, chance):
        try:
            while not self.stop.is_set():
                trouble(chance)
        except Exception as error:  # pylint: disable=broad-except # told at the end
            self.wrong.append(f"{trouble.__name__}: {error!r}")

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stop.set()
        for thread in self.threads:
            thread.join()
        assert not self.wrong, self.wrong


def settle(processes, members, load):
    """Nothing goes wrong any more. Then every disk takes part, nothing moves or is owed, every write that was
    acknowledged is there, and each chunk is on as many disks as it should be: `packhouse-metadb check` compares all."""
    cluster = processes.cluster
    for process in processes.all.values():
        process.skew(0)
        if not process.runs():
            process.start()
    wait_for("places do not come to rest", members.are_settled, 1800)
    processes.await_ready()
    wait_until_whole(cluster, 1800)
    load.verify()
    assert_clean(cluster)
