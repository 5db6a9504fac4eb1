"""What the keeper copies first, and what it copies during a pause."""

import hashlib

import pytest

from harness import places
from harness.whole import number, wait_for, wait_for_gateways, wait_until_whole

pytestmark = pytest.mark.slow

BLOBS = [b"loses two replicas", b"loses two replicas while it moves", b"loses one replica", b"only moves"]
LAST, LAST_MOVING, DEGRADED, MOVING = (
    int.from_bytes(hashlib.sha256(data).digest()[:2], "big") >> 2 for data in BLOBS)


def test_last_replicas_bypass_the_queue_and_a_pause(start_cluster):
    cluster = start_cluster(storage=6, replicas=3, workers=1, settings={"keeper.reconcile_rate": 16})
    a, b, c, d, e, f = (row[0] for row in cluster.query("SELECT id FROM node ORDER BY name"))

    def copies():
        return cluster.metrics("metadb")["packhouse_keeper_copies_made_total"]

    def moves():
        return dict(cluster.query("SELECT part, to_node FROM partition_move"))

    wait_for_gateways(cluster)
    wait_until_whole(cluster)
    cluster.metadb("nodes", "pause", "1h")
    # A balanced map in which the daemons that fail have only three partitions.
    table = [[*([c, d, e, f] * 2)[part % 4:][:4], places.NONE] for part in range(places.PARTITIONS)]
    table[LAST] = table[LAST_MOVING] = [a, b, c, d, e]
    table[DEGRADED], table[MOVING] = [a, c, d, e, f], [c, d, e, f, places.NONE]
    epoch = places.write(cluster, table)
    cluster.restart("gateway-1")  # so that it has this map
    user = cluster.new_user()
    for data in BLOBS:
        user.registry().push_blob(f"{user.login}/app", data)
    wait_for("replicas are missing", lambda: [
        cluster.metrics(f"storage-{n}")["packhouse_storage_chunks"] for n in range(1, 7)] == [3, 2, 4, 2, 1, 0])
    wait_until_whole(cluster)
    before = copies()

    cluster.query("INSERT INTO partition_move (part, from_node, to_node, why) VALUES (%s, %s, %s, 4), (%s, %s, %s, 4)",
                  LAST_MOVING, c, f, MOVING, c, f)
    wait_for("the keeper has not read the pause", lambda: any(
        value for name, value in cluster.metrics("metadb").items() if name.startswith("packhouse_keeper_moves{")))
    cluster.query("SELECT partitions_due(%s::smallint[], 0, false)", [LAST_MOVING, MOVING])
    wait_until_whole(cluster)
    assert copies() == before

    # These urgent comparisons would take 17 minutes.
    others = [*set(range(places.PARTITIONS)) - {LAST, LAST_MOVING, DEGRADED, MOVING}]
    cluster.query("SELECT partitions_due(%s::smallint[], 0, true)", others)
    cluster.kill("storage-1")
    cluster.kill("storage-2")
    cluster.metadb("nodes", "out", "storage-1")
    wait_for("the last replicas are not copied", lambda: copies() >= before + 2)
    assert number(cluster, "SELECT count(*) FROM partition_owes WHERE urgent") > 1000
    assert moves().keys() == {LAST, LAST_MOVING, MOVING}
    assert number(cluster, "SELECT max(epoch) FROM cluster_map") == epoch

    cluster.query("DELETE FROM partition_owes WHERE urgent")
    cluster.query("UPDATE node SET seen_at = now() - interval '1 hour' WHERE id = %s", b)  # so it gets no moves
    cluster.metadb("nodes", "resume")
    wait_for("the other moves do not continue", lambda: copies() >= before + 4)

    def is_canceled():
        """The target's downtime stays below the minute after which any move is canceled."""
        cluster.query("UPDATE node SET seen_at = now() - interval '16 seconds' WHERE id = %s", target)
        return moves().get(LAST) != target

    target = moves()[LAST]
    cluster.kill(number(cluster, "SELECT name FROM node WHERE id = %s", target))
    wait_for("a last replica waits for an unreachable target", is_canceled)
    cluster.stop()
