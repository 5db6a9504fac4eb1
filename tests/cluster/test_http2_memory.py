"""What waits in connections of HTTP/2 is bounded: uploads by windows, downloads by what their client takes."""

import pytest

from harness.cluster import Stopped
from harness.frames import DATA, PING, Frames, assert_works, frame, running
from harness.memory import Watch
from harness.registry import random_bytes
from harness.whole import wait_for

TAKES_LONG = True

STREAMS = 20
OCTETS = ("content-type", "application/octet-stream")
MIB = 1 << 20


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, tls=True, workers=1, settings={"gateway.progress_timeout": "20s"})
    yield made
    made.stop()


def send_all_it_may(h2, streams, data, patience=0.5):
    """Frame by frame over the streams, until the windows are used up, or the server does not read; bytes sent."""
    sent = 0
    h2.socket.settimeout(patience)
    try:
        while h2.take():
            able = [stream for stream in streams if h2.windows[stream] >= 16384]
            if not able or h2.window < 16384:
                break
            for stream in able[:h2.window // 16384]:
                h2.send(frame(DATA, 0, stream, data[:16384]))
                h2.window -= 16384
                h2.windows[stream] -= 16384
                sent += 16384
    except OSError:
        pass
    return sent


def test_windows_bound_what_waits(cluster, user):
    """Uploads that nobody stores yet, more than fit into memory, and downloads that nobody reads: both wait."""
    name, data = f"{user.login}/stalled", random_bytes(4 * MIB)
    registry = user.registry()
    digest = registry.push_blob(name, data)
    with Watch(cluster) as watch:
        many = [Frames(cluster, user=user, greedy=False) for _ in range(16)]
        for h2 in many:
            for _ in range(STREAMS // 2):
                h2.request("GET", f"/v2/{name}/blobs/{digest}", end=True)
        uploads = [[h2.request("PATCH", registry.start_upload(name), [OCTETS]) for _ in range(STREAMS // 2)]
                   for h2 in many]
        for h2 in many:
            h2.until(lambda h2=h2: h2.window > MIB)  # uploads are read: it may send all that it ever may
        with Stopped(cluster, "storage-1"):
            sent = sum(send_all_it_may(h2, streams, data) for h2, streams in zip(many, uploads))
        assert sent > 32 * MIB
        for h2 in many:
            h2.socket.close()
    watch.check(256 * MIB)
    wait_for("requests go on", lambda: running(cluster) == 0)
    assert_works(cluster, user)


def stall(h2, user, count):
    """Opens uploads and waits for their wide windows."""
    places = [user.registry().start_upload(f"{user.login}/stalled") for _ in range(count)]
    streams = [h2.request("PATCH", place, [OCTETS]) for place in places]
    h2.until(lambda: all(h2.windows[stream] > 65535 for stream in streams))
    return streams


def fill_windows(h2, streams):
    """Sends until the windows stay closed. The response to a PING shows that the gateway has read everything."""
    total, data = 0, random_bytes(16384)
    while sent := send_all_it_may(h2, streams, data, 15):
        total += sent
        pings = h2.pings
        h2.send(frame(PING, 0, 0, bytes(8)))
        h2.until(lambda pings=pings: h2.pings > pings)
    return total


def test_one_stalled_connection_leaves_memory_to_another(cluster, user):
    with Frames(cluster, user=user) as greedy, Frames(cluster, user=user) as other:
        uploads, upload = stall(greedy, user, 8), stall(other, user, 1)
        with Stopped(cluster, "storage-1"):
            assert fill_windows(greedy, uploads) >= 15 * MIB
            assert fill_windows(other, upload) >= 8 * MIB
    wait_for("the requests have not ended", lambda: running(cluster) == 0)


def test_widest_window_passes_to_the_next_upload(cluster, user):
    with Frames(cluster, user=user) as h2:
        (first,), (second,) = stall(h2, user, 1), stall(h2, user, 1)
        assert (h2.windows[first], h2.windows[second]) == (8 * MIB, MIB)
        h2.data(first, b"1", end=True)
        assert h2.answer(first).status == 202
        wait_for("the first upload has not ended", lambda: running(cluster) == 1)
        h2.data(second, b"2")
        h2.until(lambda: h2.windows[second] > 7 * MIB)
