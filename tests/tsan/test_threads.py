"""The threads of the storage daemon and the gateway, under ThreadSanitizer: `tests/run tsan`.

Cluster.stop() fails if a log has a report.
"""

import collections
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.registry import ok, random_bytes
from harness.run import wait_for

CLIENTS = 4
SIZES = (1000, 300_000, 5 << 20)  # threads hash only large uploads
SETTINGS = {"storage.segment_size": "16M", "storage.scrub_age": "60s", "storage.compact_ratio": 90,
            "keeper.trash_window": 0}
REMOTE = {"storage.local_reads": "off", "gateway.cache_size": "64M", "gateway.cache_pushes": "on"}
DAEMONS = ("storage-1", "storage-2")
MAINTENANCE = ("compact_moved_bytes_total", "compact_segments_total", "scrubbed_bytes_total")


def push_and_pull(user, name, blobs):
    """A canceled upload after each blob leaves dead data for compaction. Older blobs are pulled while they move."""
    registry = user.registry()
    for size in SIZES:
        data = random_bytes(size)
        blobs.append((registry.push_blob(name, data), data))
        upload = registry.start_upload(name)
        ok(registry.call("PATCH", upload, data=data), 202)
        ok(registry.call("DELETE", upload), 204)
    for digest, data in blobs:
        assert ok(registry.blob(name, digest), 200).content == data


@pytest.mark.parametrize("settings", [{}, REMOTE], ids=["local", "encrypted"])
def test_no_data_race_during_pushes_pulls_scrub_and_compaction(start_cluster, settings):
    cluster = start_cluster(storage=len(DAEMONS), workers=1, on_disk=True, settings=SETTINGS | settings)
    user = cluster.new_user()
    packages = {f"{user.login}/app-{n}": collections.deque(maxlen=3 * len(SIZES)) for n in range(CLIENTS)}

    def is_maintained_after_more_load():
        with ThreadPoolExecutor(CLIENTS) as pool:
            list(pool.map(lambda name: push_and_pull(user, name, packages[name]), packages))
        return all(cluster.metrics(daemon)[f"packhouse_storage_{name}"] for daemon in DAEMONS for name in MAINTENANCE)

    wait_for("a daemon has not compacted and scrubbed", is_maintained_after_more_load)
    cluster.stop()
