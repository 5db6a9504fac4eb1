"""Slow clients and storage daemons leave a worker's buffers to other transfers."""

import contextlib
import json
import os
import signal
import socket
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.cable import Cable, may_lay
from harness.chunk_cache import MIB, CachedBlobs
from harness.frames import INITIAL_WINDOW, Frames
from harness.problems import wait_for_no_problem, wait_for_problem
from harness.registry import digest_of, open_connection, random_bytes, tls_context
from harness.run import run, wait_for

pytestmark = pytest.mark.slow
soak_only = pytest.mark.skipif("PACKHOUSE_TEST_SECONDS" not in os.environ, reason="part of soak:slow")

BUDGET = 16 * MIB
CLIENTS = 70  # with one block each, they would exceed the budget
SETTINGS = {"buffers.budget": BUDGET, "gateway.progress_timeout": "10m", "storage.local_reads": "off",
            "gateway.cache_size": 0, "storage.segment_size": "16M"}


@pytest.fixture(scope="module")
def cluster(start_cluster):
    return start_cluster(storage=1, workers=1, tls=True, settings=SETTINGS)


@pytest.fixture
def blobs(cluster):
    return CachedBlobs(cluster)


def assert_memory_is_left(blobs):
    blobs.pull(blobs.push(MIB))
    wait_for("the buffers stay in use", lambda: blobs.cluster.metrics()["packhouse_process_buffer_bytes"] <= BUDGET / 2)


def start_download(blobs, digest, first=0, segment=1400):
    """The size of the gateway's send buffer depends on the size of a TCP segment."""
    connection = open_connection(blobs.cluster.url(), ca=blobs.cluster.ca)
    plain = socket.socket()
    plain.settimeout(connection.timeout)
    plain.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 32768)
    plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, segment)
    plain.connect((connection.host, connection.port))
    connection.sock = plain
    if blobs.cluster.url().startswith("https:"):
        connection.sock = tls_context(blobs.cluster.ca).wrap_socket(plain, server_hostname=connection.host)
    connection.request("GET", f"/v2/{blobs.name}/blobs/{digest}",
                       headers={"Authorization": f"Bearer {blobs.user.token}", "Range": f"bytes={first}-"})
    return connection.getresponse()


@pytest.mark.parametrize("tls", [True, False])
def test_paused_downloads_release_their_buffers(start_cluster, cluster, tls):
    """They pause on both sides of the end of a chunk."""
    blobs = CachedBlobs(cluster if tls else start_cluster(storage=1, workers=1, settings=SETTINGS))
    digest = blobs.push(5 * MIB)
    paused = {first: start_download(blobs, digest, first) for first in range(3 * MIB, 4 * MIB, MIB // CLIENTS)}
    assert_memory_is_left(blobs)
    assert all(response.read() == blobs.contents[digest][first:] for first, response in paused.items())


@pytest.mark.parametrize("window", [1000, MIB], ids=["closed window", "full socket"])
def test_paused_http2_downloads_release_their_buffers(cluster, blobs, window):
    digest, before = blobs.push(MIB // 2), blobs.sent_by_daemons()
    with Frames(cluster, user=blobs.user, greedy=False, settings=[(INITIAL_WINDOW, window)]) as h2:
        h2.widen(0, CLIENTS * MIB)
        streams = [h2.request("GET", f"/v2/{blobs.name}/blobs/{digest}", end=True) for _ in range(CLIENTS)]
        wait_for("some downloads get no memory", lambda: blobs.sent_by_daemons() - before >= CLIENTS * MIB / 4)
        assert_memory_is_left(blobs)
        for stream in streams:
            h2.widen(stream, MIB)
        assert all(h2.answer(stream).body == blobs.contents[digest] for stream in streams)
    assert blobs.sent_by_daemons() - before < 3 * CLIENTS * MIB / 2


def test_paused_uploads_release_their_buffers(blobs):
    """Each pauses inside the framing of its body, so the gateway expects data that does not come."""
    data, uploads = random_bytes(200000), []
    for _ in range(CLIENTS):
        uploads.append(open_connection(blobs.cluster.url(), ca=blobs.cluster.ca))
        uploads[-1].request("POST", f"/v2/{blobs.name}/blobs/uploads/?digest={digest_of(data)}",
                            b"%x\r\n%b\r\n" % (100000, data[:100000]),
                            {"Authorization": f"Bearer {blobs.user.token}", "Transfer-Encoding": "chunked"})
    assert_memory_is_left(blobs)
    for upload in uploads:
        upload.send(b"%x\r\n%b\r\n0\r\n\r\n" % (100000, data[100000:]))
    assert {upload.getresponse().status for upload in uploads} == {201}
    blobs.contents[digest_of(data)] = data
    blobs.pull(digest_of(data))


def test_paused_http2_uploads_release_their_buffers(cluster, blobs):
    data = random_bytes(100000)
    with Frames(cluster, user=blobs.user) as h2:
        streams = [h2.request("POST", f"/v2/{blobs.name}/blobs/uploads/?digest={digest_of(data)}")
                   for _ in range(CLIENTS)]
        for stream in streams:
            h2.data(stream, data[:-1])
        assert_memory_is_left(blobs)
        for stream in streams:
            h2.data(stream, data[-1:], end=True)
        assert {h2.answer(stream).status for stream in streams} == {201}


def test_client_connections_have_keepalives(cluster, blobs):
    with Frames(cluster, user=blobs.user) as h2:
        h2.call("GET", "/v2/")
        peer = f"dport = :{h2.socket.getsockname()[1]}"
        wait_for("the gateway's socket has no timer", lambda: "keepalive" in run("ss", "-Htno", peer))


def test_lasting_waits_for_memory_are_reported(cluster, blobs):
    with ThreadPoolExecutor(3) as pool:
        cluster.kill("storage-1", signal.SIGSTOP)
        try:
            pushes = [pool.submit(blobs.push, 8 * MIB) for _ in range(3)]
            wait_for_problem(cluster, "buffers_exhausted")
        finally:
            cluster.kill("storage-1", signal.SIGCONT)
    blobs.pull(pushes[0].result())
    wait_for_no_problem(cluster, "buffers_exhausted")


@soak_only
def test_steady_download_outlasts_the_progress_timeout(start_cluster):
    """Within the timeout, the client reads too little to make the socket writable."""
    blobs = CachedBlobs(start_cluster(storage=1, workers=1, tls=True, settings={"gateway.progress_timeout": "20s"}))
    digest, received = blobs.push(8 * MIB), b""
    response = start_download(blobs, digest, segment=32000)
    for _ in range(200):
        received += response.read(2048)
        time.sleep(0.25)
    assert digest_of(received + response.read()) == digest


@soak_only
@pytest.mark.skipif(not may_lay(), reason="needs root and a network namespace")
def test_slow_daemon_does_not_limit_a_push(start_cluster):
    """The push ends before most of its third replicas could have crossed the link."""
    with contextlib.closing(Cable()) as cable:
        cluster = start_cluster(workers=1, settings={**cable.settings(), "storage.segment_size": "16M"})
        cable.move(cluster, "storage-3")
        blobs = CachedBlobs(cluster)
        wait_for("the daemon gets no data", lambda: blobs.push(MIB) and bytes_sent_on("near") > MIB)
        run("tc", "qdisc", "add", "dev", "near", "root", "tbf", "rate", "40mbit", "burst", "128k", "latency", "50ms")
        blobs.push(250 * MIB)
        assert bytes_sent_on("near") < 128 * MIB
        cluster.stop()


def bytes_sent_on(device):
    return json.loads(run("ip", "-j", "-s", "link", "show", device))[0]["stats64"]["tx"]["bytes"]
