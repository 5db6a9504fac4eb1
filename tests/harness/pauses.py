"""Pauses processes at random, as an overloaded machine does, to find tests that depend on timing."""

import contextlib
import ctypes
import os
import random
import signal
import threading

import pytest

from .cluster import children_of

LONGEST_PAUSE = 6  # seconds; longer than the short timeouts that tests set
LONGEST_GAP = 3


@contextlib.contextmanager
def pausing(clusters, seed):
    """Pauses one at a time: a process of a cluster with its children, or pytest with its clients and mocks.

    A test's own SIGSTOP waits for the end of a pause, and only the test resumes that process.
    """
    chance, lock, done, stopped, kill = random.Random(seed), threading.Lock(), threading.Event(), set(), os.kill

    def send_for_test(pid, number):
        if number == signal.SIGSTOP:
            with lock:
                stopped.add(pid)
        elif number == signal.SIGCONT:
            stopped.discard(pid)
        kill(pid, number)

    def send(pid, number):
        with contextlib.suppress(ProcessLookupError):
            kill(pid, number)

    def pause(pid, seconds):
        with lock, contextlib.ExitStack() as resume, contextlib.suppress(FileNotFoundError, ProcessLookupError):
            for member in {pid, *children_of(pid)} - stopped:
                send(member, signal.SIGSTOP)
                resume.callback(send, member, signal.SIGCONT)
            done.wait(seconds)

    def processes():
        for cluster in clusters:
            with contextlib.suppress(IndexError):  # a process is writing its pid file
                yield from ((name, pid) for name, pid in sorted(cluster.pids().items()) if cluster.is_ours(pid))

    def work():
        while not done.wait(chance.uniform(0, LONGEST_GAP)):
            (name, pid), seconds = chance.choice([("pytest", 0), *processes()]), chance.uniform(0, LONGEST_PAUSE)
            print(f"pausing {name} for {seconds:.1f} s", flush=True)
            if pid:
                pause(pid, seconds)
            else:
                ctypes.PyDLL(None).usleep(int(seconds * 1e6))  # keeps the interpreter lock

    thread = threading.Thread(target=work, daemon=True)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(os, "kill", send_for_test)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()
