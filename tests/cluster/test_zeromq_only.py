"""storage.zeromq_only leaves ZeroMQ as the only way to a daemon's chunks."""

import socket

import pytest

from harness.chunk_cache import MIB, CachedBlobs
from harness.restarts import killed
from harness.run import wait_for
from harness.whole import wait_for_copies

DAEMONS = ("storage-1", "storage-2", "storage-3")


def test_pushes_pulls_and_repairs_use_zeromq(start_cluster):
    cluster = start_cluster(workers=1, keys=True, settings={"storage.zeromq_only": "on", "gateway.cache_size": "0"})
    blobs = CachedBlobs(cluster)

    def other_reads():
        blobs.pull(digest)
        return [cluster.metrics()[f"packhouse_process_store_{kind}_reads_total"] for kind in ("local", "streamed")]

    with killed(cluster, "storage-3"):
        digest = blobs.push(5 * MIB)
    wait_for_copies(cluster, *DAEMONS)
    assert other_reads() == other_reads() == [0, 0]
    for name in DAEMONS:
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.1", int(cluster.ports()[f"{name}.read"])), timeout=60)

    # The same gateway uses the read port as soon as a daemon offers it.
    cluster.restart("storage-1", flags=["--storage.zeromq_only=off", "--storage.local_reads=off"])
    for name in DAEMONS[1:]:
        cluster.kill(name)
    wait_for("the worker has not reconnected", lambda: blobs.user.registry().blob(blobs.name, digest).ok)
    wait_for("no read uses the read port", lambda: other_reads()[1] > 0)
    cluster.stop()
