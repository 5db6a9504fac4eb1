"""Measures one account's pushes and pulls beside 2,000 slow transfers of another, with TLS and default settings.

Each round also runs on an idle cluster, which shows the effect of other load on the machine.
"""

import contextlib
import multiprocessing
import os
import ssl
import statistics
import time

import pytest

from harness.cluster import SETTINGS
from harness.drips import allow_many_files
from harness.problems import list_problems
from harness.registry import digest_of, ok, random_bytes
from harness.run import wait_for
from harness.slow import Slow

COUNT = int(os.environ.get("PACKHOUSE_TEST_TRANSFERS", "2000"))
MIB = 1 << 20
STEP_BYTES, STEP_SECONDS = 16384, 2  # of each slow transfer
ROUNDS = 20


@pytest.fixture(scope="module")
def clusters(start_cluster):
    allow_many_files()
    return [start_cluster(tls=True, on_disk=True, settings=dict.fromkeys(SETTINGS)) for _ in range(2)]


def transfer_slowly(user, direction, started):
    """Runs until it is killed, or a transfer fails."""
    name, data, sockets = f"{user.login}/slow", random_bytes(16 * MIB), []
    digest = digest_of(data)
    user.registry().push_blob(name, data)
    while True:
        began = time.monotonic()
        while len(sockets) < COUNT and time.monotonic() < began + 5 * STEP_SECONDS:
            request = (Slow(user, f"/v2/{name}/blobs/{digest}", 0, method="GET") if direction == "downloads" else
                       Slow(user, f"/v2/{name}/blobs/uploads/?digest={digest}", len(data), method="POST"))
            sockets.append(request.connection.sock)
            sockets[-1].setblocking(False)
        if len(sockets) == COUNT:
            started.set()
        for number, one in enumerate(sockets):
            with contextlib.suppress(ssl.SSLWantReadError, ssl.SSLWantWriteError):
                assert one.recv(STEP_BYTES) if direction == "downloads" else one.send(os.urandom(STEP_BYTES))
            if number % 20 == 0:
                time.sleep(max(0, began + STEP_SECONDS * number / COUNT - time.monotonic()))


def push_and_pull(user):
    """Returns the seconds for each direction."""
    name, data = f"{user.login}/app", random_bytes(5 * MIB)
    began = time.monotonic()
    digest = user.registry().push_blob(name, data)
    pushed = time.monotonic()
    same = ok(user.registry().blob(name, digest), 200).content == data
    assert same
    return pushed - began, time.monotonic() - pushed


def measure(title, users, pause):
    samples = [[], []]
    for _ in range(ROUNDS):
        for times, user in zip(samples, users):
            times.append(push_and_pull(user))
        time.sleep(pause)
    for label, times in zip((title, "  the idle cluster meanwhile"), samples):
        print(f"{label}:", "; ".join(f"{step} median {statistics.median(seconds):.3f} s, max {max(seconds):.3f} s"
                                     for step, seconds in zip(("push", "pull"), zip(*times))))


@pytest.mark.parametrize("direction", ["downloads", "uploads"])
def test_push_and_pull_beside_slow_transfers(clusters, direction):
    def running():
        return cluster.metrics()["packhouse_gateway_requests_running"]

    cluster, users, started = clusters[0], [one.new_user() for one in clusters], multiprocessing.Event()
    measure("\nalone", users, 0)
    load = multiprocessing.Process(target=transfer_slowly, args=(cluster.new_user(), direction, started))
    load.start()
    try:
        wait_for("the transfers do not start", lambda: started.is_set() or not load.is_alive(), 600)
        measure(f"beside {COUNT} slow {direction}", users, 3)  # in total, longer than gateway.progress_timeout
        print(f"buffers in use: {cluster.metrics()['packhouse_process_buffer_bytes'] / MIB:.0f} MiB")
        assert load.is_alive() and running() >= COUNT
        assert "buffers_exhausted" not in list_problems(cluster)
    finally:
        load.kill()
        load.join()
    wait_for("the transfers do not end", lambda: running() == 0)
