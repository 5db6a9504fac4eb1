"""Hosts in namespaces of their own, which a bridge connects to the test's network namespace."""

import contextlib
import os
import pathlib
import subprocess

from .cable import may_lay
from .cluster import ROOT
from .run import run


@contextlib.contextmanager
def bridge(*addresses):
    """Creates the bridge, on which the test itself has these addresses."""
    assert may_lay(), "hosts need root and an isolated network: start the test with tests/run"
    run("ip", "link", "add", "name", "bridge", "address", "02:00:00:00:01:00", "type", "bridge")
    try:
        for address in addresses:
            run("ip", "address", "add", f"{address}/24", "dev", "bridge")
        run("ip", "link", "set", "bridge", "up")
        yield
    finally:
        run("ip", "link", "delete", "bridge")


class BridgedHost:
    NAMESPACES = ("--net", "--uts")

    def __init__(self, name, address, directory):
        self.name, self.address, self.dir, self.cable = name, address, directory, f"to-{name}"
        self.create_namespaces()

    def create_namespaces(self):
        """They exist for as long as a process is in them."""
        self.holder = subprocess.Popen(
            ["unshare", *self.NAMESPACES, "sh", "-c", 'hostname "$0" && echo && exec sleep infinity', self.name],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
        with self.holder.stdout as output:
            assert output.readline(), f"cannot create the namespaces of {self.name}"
        run("ip", "link", "add", self.cable, "type", "veth", "peer", "name", "eth",
            "address", f"02:00:00:00:00:{int(self.address.split('.')[3]):02x}", "netns", self.holder.pid)
        run("ip", "link", "set", self.cable, "master", "bridge", "up")
        run(*self.prefix, "ip", "address", "add", f"{self.address}/24", "dev", "eth")
        for device in ("eth", "lo"):
            run(*self.prefix, "ip", "link", "set", device, "up")

    @property
    def prefix(self):
        return ["nsenter", f"--target={self.holder.pid}", *self.NAMESPACES]

    def packhouse(self, *words, **options):
        return run(*self.prefix, ROOT / "deploy/packhouse", "--dir", self.dir, *words, timeout=900, **options)

    def signal_all(self, number):
        """Signals every process of the host, including those that are forked meanwhile. Returns their IDs."""
        network, signaled, before = os.readlink(f"/proc/{self.holder.pid}/ns/net"), set(), None
        while signaled != before:
            before = set(signaled)
            for process in pathlib.Path("/proc").glob("[0-9]*"):
                with contextlib.suppress(OSError):  # it has exited
                    if int(process.name) not in signaled and os.readlink(process / "ns/net") == network:
                        os.kill(int(process.name), number)
                        signaled.add(int(process.name))
        return signaled
