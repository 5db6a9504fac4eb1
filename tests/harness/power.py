"""Power cuts: file systems on loop devices that can lose everything that was not synced.

    with LoopDisk("xfs") as disk:
        …start processes below disk.path…
        cut_power(disk)

A cut does not simulate torn sectors, or a device that ignores flushes.
"""

import contextlib
import fcntl
import os
import pathlib
import shutil
import signal
import struct
import subprocess
import tempfile

import pytest

from .cluster import is_alive
from .run import Failed, run, wait_for

MKFS = {"xfs": ["mkfs.xfs", "-qK"], "ext4": ["mkfs.ext4", "-qF", "-E", "nodiscard,lazy_journal_init=1"]}
SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2  # XFS_IOC_GOINGDOWN and EXT4_IOC_SHUTDOWN, and their flag


class LoopDisk:
    """A file system that is mounted at `path` within the `with` block. Skips the test if this machine cannot."""

    def __init__(self, kind, size=8 << 30):
        program = shutil.which(MKFS[kind][0], path=f"{os.environ['PATH']}:/usr/sbin:/sbin")
        if os.geteuid() != 0 or not os.path.exists("/dev/loop-control") or not program:
            pytest.skip(f"a power cut needs root, loop devices and {MKFS[kind][0]}")
        self.path = pathlib.Path(tempfile.mkdtemp(prefix="packhouse-disk-", dir="/var/tmp"))
        self.image = pathlib.Path(os.environ.get("PACKHOUSE_TEST_TMPFS", "/var/tmp"), f"{self.path.name}.img")
        with open(self.image, "xb") as image:
            image.truncate(size)
        run(program, *MKFS[kind][1:], self.image)

    def __enter__(self):
        try:
            self.mount()
        except Failed as failure:
            self.delete()
            pytest.skip(f"cannot mount a loop device: {failure.output}")
        return self

    def __exit__(self, *_):
        kill(stop_users([self]))
        self.unmount()
        self.delete()

    def delete(self):
        self.image.unlink()
        self.path.rmdir()

    def mount(self):
        run("mount", "-o", "loop", self.image, self.path)

    def unmount(self):
        wait_for(f"{self.path} is busy", lambda: subprocess.run(["umount", self.path], check=False).returncode == 0)

    def sync(self):
        run("sync", "--file-system", self.path)

    def commit_journal(self):
        """Makes new names durable, but not the data of their files, as the file system does every few seconds."""
        with tempfile.NamedTemporaryFile(prefix="journal-", dir=self.path) as file:
            os.fsync(file.fileno())

    def shut_down(self):
        descriptor = os.open(self.path, os.O_RDONLY)
        try:
            fcntl.ioctl(descriptor, SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        finally:
            os.close(descriptor)


def uses(process, disks):
    """Do the arguments or the working directory of /proc/PID name one of the disks?"""
    text = (process / "cmdline").read_text(errors="replace") + os.readlink(process / "cwd")
    return any(disk.path.name in text for disk in disks)


def stop_users(disks, session=None):
    """Stops the processes of the disks and of the session, including those forked meanwhile. Returns their IDs."""
    stopped, before = set(), None
    while stopped != before:
        before = set(stopped)
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):  # it has exited
                pid = int(process.name)
                if pid not in stopped and (os.getsid(pid) == session or uses(process, disks)):
                    os.kill(pid, signal.SIGSTOP)
                    stopped.add(pid)
    return stopped


def kill(pids):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    wait_for("a process survived SIGKILL", lambda: not any(map(is_alive, pids)))


def cut_power(*disks, session=None, commit_journal=False):
    """Ends the processes of the disks and of a session, discards what is not durable, and mounts the disks again."""
    stopped = stop_users(disks, session)
    for disk in disks:
        if commit_journal:
            disk.commit_journal()
        disk.shut_down()
    kill(stopped | stop_users(disks, session))
    for disk in disks:
        disk.unmount()
        disk.mount()
