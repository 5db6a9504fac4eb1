"""A partition has several times as many chunks as a comparison may read at once."""

import hashlib
import itertools

import pytest

from harness.whole import assert_clean, check, number, wait_for, wait_for_copies, wait_for_gateways, wait_until_whole

pytestmark = pytest.mark.slow

ROWS, CHUNKS = 32, 100
DAEMONS = ["storage-1", "storage-2", "storage-3"]


@pytest.fixture(scope="module")
def cluster(start_cluster):
    """All chunks are in partition 0, and one daemon has missed two thirds of them."""
    made = start_cluster(storage=3, workers=1, settings={"keeper.reconcile_rate": 10000, "keeper.compare_rows": ROWS})
    user = made.new_user()
    registry = user.registry()
    contents = (b"%d" % n for n in itertools.count() if hashlib.sha256(b"%d" % n).digest() < b"\0\4")
    for index, data in enumerate(itertools.islice(contents, CHUNKS)):
        if index == CHUNKS // 3:
            made.kill("storage-3")
        registry.push_blob(f"{user.login}/large", data)
    made.up()
    wait_for_gateways(made)
    wait_until_whole(made)
    yield made
    made.stop()


def queue_comparison(cluster):
    cluster.query("SELECT partitions_due('{0}', 0, false)")


def test_repair_copies_every_page_and_deletes_nothing(cluster):
    wait_for_copies(cluster, *DAEMONS)
    assert cluster.metrics("metadb")['packhouse_keeper_copies_dropped_total{why="garbage"}'] == 0
    assert assert_clean(cluster)["copies"] == 3 * CHUNKS


def test_garbage_on_every_page_is_counted_and_deleted(cluster):
    cluster.query("DELETE FROM chunk WHERE gen IN (SELECT gen FROM chunk ORDER BY gen LIMIT 40)")
    assert check(cluster)[1]["checks"]["copy_without_a_row"] == 3 * 40
    queue_comparison(cluster)
    wait_until_whole(cluster)
    wait_for_copies(cluster, *DAEMONS)


@pytest.mark.large
def test_page_shrinks_after_a_statement_timeout(cluster):
    cluster.restart("metadb", flags=["--database.timeout=5s"])
    original = number(cluster, "SELECT pg_get_functiondef('partition_chunks'::regproc)")
    cluster.query(original.replace("BEGIN", f"BEGIN PERFORM pg_sleep(600) WHERE most >= {ROWS};"))
    queue_comparison(cluster)
    wait_until_whole(cluster)
    cluster.query(original)
    wait_for("no warning was logged", lambda: f'fewer rows at once" rows={ROWS // 2}' in cluster.log("metadb"))
