"""Cluster membership: storage daemons that join, leave, are unreachable or are cloned, and map epochs that only some
processes know.
"""

import contextlib
import hashlib
import json
import re
import shutil
import signal
import subprocess
import time

import pytest
import requests

from harness.cluster import free_ports
from harness.extra_daemon import Beside
from harness.load import Load, Resting
from harness.members import assert_even, change
from harness.problems import wait_for_no_problem, wait_for_problem
from harness.registry import digest_of, ok, random_bytes
from harness.run import Failed
from harness.standbys import first_server
from harness.whole import assert_clean, number, wait_for, wait_for_copies, wait_until_whole

TAKES_LONG = True

DAEMONS = ("storage-1", "storage-2", "storage-3")
SETTINGS = {
    "keeper.reconcile_rate": 10000,
    "keeper.trash_window": 0,
    "keeper.restore_window": 0,
    "keeper.replace_after": "3s",
    "keeper.out_after": "3s",
}


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=3, gateways=1, settings=SETTINGS)
    yield made
    made.stop()


def compare_everything(cluster):
    cluster.query("SELECT 0 FROM partitions_due(ARRAY(SELECT generate_series(0, 16383)::smallint), 0, true)")
    wait_until_whole(cluster)


def lost(cluster, data):
    return number(cluster, "SELECT lost_at IS NOT NULL FROM blob WHERE digest = decode(%s, 'hex')", digest_of(data)[7:])


def test_heartbeats_are_recorded_in_one_statement(cluster):
    """One statement records all heartbeats. A daemon that differs from its row registers again."""
    cluster.query("UPDATE node SET seen_at = now() - interval '1 day', incarnation = CASE name WHEN 'storage-1' THEN 5"
                  " ELSE incarnation END RETURNING id")
    wait_for("a daemon is not noted", lambda: number(
        cluster, "SELECT count(*) FROM node WHERE seen_at > now() - interval '1 hour' AND incarnation <> 5") == 3)


def test_unknown_epoch_from_a_writer_does_not_block_writes(cluster, user):
    """Or one wrong number would stop all writes until the daemons are restarted."""
    epoch = number(cluster, "SELECT max(epoch) FROM cluster_map")
    cluster.kill("metadb")  # daemons believe keepers
    cluster.query("INSERT INTO cluster_map (epoch, replicas, parts, reason) SELECT epoch + 1000, replicas, parts,"
                  " 'wrong' FROM cluster_map WHERE epoch = %s RETURNING epoch", epoch)
    wait_for("no gateway has read the map", lambda: cluster.log("gateway-1").count(f"epoch={epoch + 1000} ") >= 2)
    for _ in range(4):
        user.registry().push_blob(f"{user.login}/ahead", random_bytes(1000))
    cluster.query("DELETE FROM cluster_map WHERE epoch = %s RETURNING epoch", epoch + 1000)
    cluster.kill("gateway-1")
    cluster.up()
    user.registry().push_blob(f"{user.login}/behind", random_bytes(1000))
    wait_for("a daemon stays at another epoch", lambda: all(
        cluster.metrics(name)["packhouse_storage_epoch"] == epoch for name in DAEMONS))


def push_without_a_chunk(cluster, user):
    """A blob with a chunk that no disk has, and the partition of that."""
    data = random_bytes(5_000_000)
    user.registry().push_blob(f"{user.login}/once", data)
    wait_for("copies of it are owed", lambda: number(  # of other blobs there may be some at any moment
        cluster, "SELECT count(*) FROM partition_owes WHERE part IN (SELECT part FROM chunk JOIN blob USING (gen)"
        " WHERE blob.digest = decode(%s, 'hex'))", digest_of(data)[7:]) == 0)
    part = number(
        cluster, "UPDATE chunk SET digest = set_byte(digest, 31, get_byte(digest, 31) # 1) WHERE idx = 0 AND gen ="
        " (SELECT gen FROM blob WHERE digest = decode(%s, 'hex')) RETURNING part", digest_of(data)[7:])
    cluster.query("SELECT 0 FROM partitions_due(ARRAY[%s::smallint], 0, true)", part)
    return data, part


def push_lost(cluster, user):
    data, _ = push_without_a_chunk(cluster, user)
    wait_for("the blob is not known to be lost", lambda: lost(cluster, data))
    return data


def test_absent_daemon_outside_the_map_blocks_nothing(cluster, user):
    """Nothing waits for it: deletions queue no repair, and a lost blob is reported as lost."""
    with Beside(cluster, "storage-4", "storage-4"):
        wait_for("the daemon is not known", lambda: number(
            cluster, "SELECT count(*) FROM node WHERE name = 'storage-4'") == 1)
        time.sleep(3)  # keeper and gateway connect to it
    shutil.rmtree(cluster.dir / "data/storage-4")
    registry, name = user.registry(), f"{user.login}/once"
    registry.push_image(name, "v1", [random_bytes(5000)])
    ok(registry.call("DELETE", f"/v2/{name}/manifests/v1"), 202)
    wait_for("it is not purged", lambda: number(
        cluster, "SELECT count(*) FROM manifest WHERE deleted_at IS NOT NULL") == 0)
    wait_until_whole(cluster)

    data = push_lost(cluster, user)
    compare_everything(cluster)
    assert lost(cluster, data), "one of its chunks is still nowhere"
    registry.push_blob(name, data)
    wait_until_whole(cluster)
    assert_clean(cluster)


def places(cluster):
    """Of each storage daemon that there is."""
    return {node["name"]: node["places"] for node in json.loads(cluster.metadb("nodes", "--json"))["nodes"]}


def test_lowering_replicas_loses_nothing_while_a_disk_is_unreachable(cluster, user):
    """The new map omits it, but it may hold a last replica, so nothing counts as lost before it reports."""
    epoch = number(cluster, "SELECT max(epoch) FROM cluster_map")
    cluster.kill("storage-3")
    cluster.restart("metadb", flags=["--keeper.out_after=0"])  # this keeper has never seen it, and marks no node out
    cluster.query("UPDATE node SET seen_at = now() - interval '1 hour' WHERE name = 'storage-3' RETURNING 0")
    cluster.metadb("nodes", "replicas", "2")
    wait_for("there are as many copies as before", lambda: number(
        cluster, "SELECT replicas FROM cluster_map ORDER BY epoch DESC LIMIT 1") == 2)
    assert places(cluster)["storage-3"] == 0
    cluster.query("SELECT 0 FROM partitions_due(ARRAY[7::smallint], (SELECT id FROM node WHERE name = 'storage-3'"
                  " AND retired_at IS NULL), true)")  # a gateway had the older map, which blocks nothing
    wait_until_whole(cluster)
    data, part = push_without_a_chunk(cluster, user)
    wait_for("nobody looks for the chunk", lambda: number(
        cluster, "SELECT coalesce(max(tries), 0) FROM partition_owes WHERE part = %s", part) > 0)
    assert not lost(cluster, data)
    cluster.up()
    wait_for("the blob is not known to be lost", lambda: lost(cluster, data))

    cluster.kill("metadb")  # it already moves places to the disk that is back
    cluster.query("WITH moves AS (DELETE FROM partition_move) INSERT INTO cluster_map (epoch, replicas, parts, reason)"
                  " SELECT (SELECT max(epoch) + 1 FROM cluster_map), replicas, parts, 'as before' FROM cluster_map"
                  " WHERE epoch = %s RETURNING 0", epoch)
    cluster.query("UPDATE cluster SET replicas = 0 RETURNING 0")
    cluster.up()
    user.registry().push_blob(f"{user.login}/once", data)
    compare_everything(cluster)
    wait_for_copies(cluster, *DAEMONS)
    assert_clean(cluster)


def test_lost_blob_is_recovered_when_its_replicas_return(cluster, user):
    data, registry, name = random_bytes(9_000_000), user.registry(), f"{user.login}/found"
    registry.push_blob(name, data)
    wait_until_whole(cluster)
    cluster.query("UPDATE blob SET lost_at = now() WHERE digest = decode(%s, 'hex') RETURNING 0", digest_of(data)[7:])
    assert registry.blob(name, digest_of(data)).status_code == 503
    compare_everything(cluster)
    wait_for("the blob is still taken for lost", lambda: not lost(cluster, data))
    assert ok(registry.blob(name, digest_of(data)), 200).content == data
    assert_clean(cluster)


def test_empty_disk_with_a_name_in_use_explains_its_wait(cluster):
    private = f"127.0.0.1:{free_ports(1)}"

    def reason():
        with contextlib.suppress(requests.ConnectionError):
            return requests.get(f"http://{private}/readyz", timeout=60).text
        return ""

    # With this file's three seconds, the empty disk could replace storage-2 between two recorded heartbeats.
    cluster.restart("metadb", flags=["--keeper.replace_after=1h"])
    with Beside(cluster, "storage-2", "empty", [f"--storage.private={private}"]):
        wait_for("/readyz names the setting", lambda: "keeper.replace_after" in reason())
    cluster.kill("metadb")
    cluster.up()
    shutil.rmtree(cluster.dir / "data/empty")


def test_cloned_disk_is_rejected(cluster, user):
    """Two daemons run on clones of one disk. The newer is rejected, and the keeper logs it."""
    where = "SELECT control FROM node WHERE name = 'storage-2'"
    right = number(cluster, where)
    cluster.kill("storage-2")
    subprocess.run(["cp", "-a", cluster.dir / "data/storage-2", cluster.dir / "data/copy"], check=True, timeout=600)
    cluster.up()
    wait_until_whole(cluster)

    def refusals():
        return cluster.metrics("metadb")["packhouse_keeper_announcements_refused_total"]

    def refusals_while_in_place():
        assert number(cluster, where) == right
        return refusals()

    with Beside(cluster, "storage-2", "copy"):
        wait_for("nobody is told", lambda: "clones of the same disk" in cluster.log("metadb"))
        wait_for("the older one is not back in its place", lambda: number(cluster, where) == right)
        refused = refusals()
        wait_for("the clone's heartbeats are not rejected", lambda: refusals() >= refused + 3)  # gateways poll the map
        wait_for("the clone's later heartbeats are not rejected", lambda: refusals_while_in_place() >= refused + 6)
        user.registry().push_image(f"{user.login}/copied", "v1", [random_bytes(100_000)])
    shutil.rmtree(cluster.dir / "data/copy")
    wait_until_whole(cluster)
    wait_for_copies(cluster, *DAEMONS)
    assert_clean(cluster)


def test_long_write_transaction_blocks_reconciliation_and_is_reported(cluster):
    """No partition counts as fully replicated until it ends, and the report names its session."""
    name = cluster.query("SELECT current_database()")[0][0]
    with contextlib.closing(cluster.database(superuser=True, name=name)) as holder, holder.cursor() as cursor:
        cursor.execute("SET application_name = 'forgotten'; SET idle_in_transaction_session_timeout = 0; BEGIN;"
                       " SELECT pg_current_xact_id(), pg_backend_pid()")
        who = f"PostgreSQL process {cursor.fetchone()[1]} (postgres, forgotten)"
        cluster.query("SELECT 0 FROM partitions_due(ARRAY[7::smallint], 0, false)")

        def is_named():
            cluster.query("UPDATE keeper SET writer_since = now() - interval '1 hour' RETURNING 0")
            return cluster.metrics("metadb").get(f'packhouse_keeper_moves_stuck{{why="{who}"}}') == 1
        wait_for("nobody is told", is_named)
        wait_for_problem(cluster, "transaction_stuck", who)
        assert f"blocked: a long-running write transaction is still open: {who}." in cluster.metadb("nodes")
        assert json.loads(cluster.metadb("nodes", "--json"))["moves"]["why_not"].endswith(who)
        assert number(cluster, "SELECT count(*) FROM partition_owes WHERE part = 7") == 1
    wait_until_whole(cluster)
    wait_for("it is still named", lambda: cluster.metrics("metadb").get("packhouse_keeper_moves_stuck") == 0)
    wait_for_no_problem(cluster, "transaction_stuck")
    assert "Rebalancing is blocked" not in cluster.metadb("nodes")


def blobs_of_partition_0(count):
    """So many small ones."""
    found, start = [], int.from_bytes(random_bytes(7), "big")
    while len(found) < count:
        start += 1
        data = start.to_bytes(8, "big")
        if hashlib.sha256(data).digest()[:2] < b"\0\4":
            found.append(data)
    return found


@pytest.mark.large
def test_restart_skips_large_partitions_that_match_other_replicas(cluster, user):
    """Where a disk has what the other members have, and that is much, nothing is compared."""
    for data in (*blobs_of_partition_0(64), b"alone"):  # the last one is in partition 16051
        user.registry().push_blob(f"{user.login}/restart", data)
    wait_until_whole(cluster)
    before = cluster.query("SELECT checked_at FROM partition_check WHERE part IN (0, 16051) ORDER BY part")
    for name in DAEMONS[:2]:
        cluster.kill(name)
        cluster.up()
        wait_until_whole(cluster)
    after = cluster.query("SELECT checked_at FROM partition_check WHERE part IN (0, 16051) ORDER BY part")
    assert after[0] == before[0]
    assert after[1] > before[1]


@pytest.mark.large
def test_database_is_restored_to_before_a_disk_replacement(cluster, user):
    """Daemons know a newer map than it, and it does not know one of the disks."""
    registry, name = user.registry(), f"{user.login}/before"
    layers = [random_bytes(size) for size in (1000, 5_000_000)]
    kept = registry.push_image(name, "kept", layers)
    wait_until_whole(cluster)
    home, copy = cluster.dir / "data/postgres", cluster.dir / "data/postgres.copy"
    cluster.stop()
    subprocess.run(["cp", "-a", home, copy], check=True, timeout=120)
    for path in (cluster.dir / "data/storage-3").iterdir():
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    cluster.up()
    epoch = number(cluster, "SELECT max(epoch) FROM cluster_map")
    wait_until_whole(cluster)
    registry.push_image(name, "missed", [random_bytes(3000)])
    wait_for("the daemons have not heard of the new map", lambda: all(
        cluster.metrics(daemon)["packhouse_storage_epoch"] >= epoch for daemon in DAEMONS))

    first_server(cluster).signal(signal.SIGKILL)  # all of it, or some process still writes there
    shutil.rmtree(home)
    copy.rename(home)
    cluster.up()
    ok(registry.manifest(name, "missed"), 404)
    wait_for("the keeper takes it for the newest", lambda: cluster.metrics("metadb")["packhouse_keeper_behind"] == 1)
    cluster.metadb("adopt")
    cluster.kill("gateway-1")  # it knows the newer map as well
    cluster.up()
    wait_for("the map does not go on", lambda: number(cluster, "SELECT max(epoch) FROM cluster_map") > epoch)
    again = registry.push_image(name, "missed", layers)
    assert registry.pull_image(name, "kept") == (kept, layers)
    assert registry.pull_image(name, "missed") == (again, layers)
    wait_until_whole(cluster)
    wait_for_copies(cluster, *DAEMONS)
    assert_clean(cluster)


def test_data_on_replaced_but_intact_disks_is_recoverable(cluster, user):
    """Two pods started with empty volumes after a cable was pulled. Data that only the old disks have is
    recoverable."""
    cluster.kill("storage-1")
    data = random_bytes(200_000)
    user.registry().push_blob(f"{user.login}/cable", data)
    for name in DAEMONS[1:]:
        cluster.kill(name)
        home, aside = cluster.dir / "data" / name, cluster.dir / "data" / f"{name}.aside"
        subprocess.run(["cp", "-a", home, aside], check=True, timeout=600)
        for path in home.iterdir():
            shutil.rmtree(path) if path.is_dir() else path.unlink()
    cluster.up()
    wait_for("the layer is not missed", lambda: lost(cluster, data))
    with Beside(cluster, "storage-2", "storage-2.aside"):
        wait_for("nobody looks at the old disk", lambda: not lost(cluster, data))
        wait_until_whole(cluster)
        assert ok(user.registry().blob(f"{user.login}/cable", digest_of(data)), 200).content == data
    wait_for("the old disks stay", lambda: not cluster.query(
        "UPDATE node SET seen_at = now() - interval '1 hour' WHERE leaves AND retired_at IS NULL RETURNING 0"))
    for name in DAEMONS[1:]:
        shutil.rmtree(cluster.dir / "data" / f"{name}.aside")
    wait_for_copies(cluster, *DAEMONS)
    assert_clean(cluster)


def simulate_long_outage(cluster, names, what, happened):
    """Backdates the death of these daemons by an hour. The keeper may still record earlier heartbeats."""
    def look():
        cluster.query("UPDATE node SET seen_at = now() - interval '1 hour' WHERE name = ANY (%s) RETURNING 0", names)
        return happened()
    wait_for(what, look)


@pytest.mark.large
def test_majority_outage_starts_no_rebalancing(cluster):
    """Two of three daemons are unreachable. Nothing moves, and the keeper reports why."""
    epoch = number(cluster, "SELECT max(epoch) FROM cluster_map")
    cluster.kill("storage-2")
    cluster.kill("storage-3")
    said = r"storage-[23] is unreachable but has not been marked out: storage daemons on other hosts"
    simulate_long_outage(cluster, ["storage-2", "storage-3"], "nobody is told", lambda: cluster.metrics("metadb").get(
        'packhouse_keeper_out_held{why="storage daemons on other hosts are also unreachable"}') == 1
        and re.search(said, cluster.metadb("nodes")))  # one of the two: which of their disks came first is chance
    codes = "daemon_not_marked_out", "write_quorum_lost", "layers_unavailable"
    cluster.query("INSERT INTO partition_owes (part, node, since, not_before) SELECT 7, id, 'epoch', 'infinity' "
                  "FROM node WHERE name = 'storage-1' AND retired_at IS NULL ON CONFLICT DO NOTHING")
    for code in codes:
        wait_for_problem(cluster, code)
    cluster.query("UPDATE partition_owes SET not_before = '-infinity' WHERE part = 7")
    cluster.up()
    for code in codes:
        wait_for_no_problem(cluster, code)
    wait_for("it is still held", lambda: cluster.metrics("metadb").get("packhouse_keeper_out_held") == 0)
    assert not re.search(said, cluster.metadb("nodes"))
    assert number(cluster, "SELECT max(epoch) FROM cluster_map") == epoch


@pytest.mark.quick
def test_disks_join_and_leave_without_failed_requests(cluster, user):
    """Three, five, four, then three disks, during pushes and pulls, and no request fails. One disk dies. One leaves
    while it holds chunks of an idle upload."""
    with Beside(cluster, "storage-4", "storage-4"), Load(user, clients=1, largest=300_000, kind=Resting) as load:
        with Beside(cluster, "storage-5", "storage-5"):
            wait_for("the daemons are not known", lambda: number(
                cluster, "SELECT count(*) FROM node WHERE name IN ('storage-4', 'storage-5')"
                " AND retired_at IS NULL AND seen_at > now() - interval '3 seconds'") == 2)
            load.await_more(pushed=3)
            assert_even(change(cluster, "admit", "storage-4", "storage-5"), 3)
            load.await_more(pushed=3, pulled=3)
            data = push_lost(cluster, user)
        simulate_long_outage(cluster, ["storage-5"], "a lost disk is not given up", lambda: number(
            cluster, "SELECT count(*) FROM node WHERE name = 'storage-5' AND state = 3") == 1)
        cluster.metadb("nodes", "out", "storage-5")
        with pytest.raises(Failed, match="reported as lost, and .* may hold their last replicas.*storage-5 lose=1`"):
            cluster.metadb("nodes", "remove", "storage-5", "--wait", timeout=1800)
        assert number(cluster, "SELECT count(*) FROM node WHERE name = 'storage-5' AND retired_at IS NULL") == 1
        cluster.query("UPDATE node SET seen_at = now() - interval '1 hour' WHERE name = 'storage-5' RETURNING 0")
        assert set(change(cluster, "remove", "storage-5", "lose=1")) == {*DAEMONS, "storage-4"}
        user.registry().push_blob(f"{user.login}/once", data)
        load.await_more(pushed=3, pulled=3)
        registry, name, begun = user.registry(), f"{user.login}/rests", random_bytes(9 << 20)
        place = ok(registry.call("PATCH", registry.start_upload(name), data=begun), 202).headers["Location"]
        cluster.metadb("nodes", "remove", "storage-4")
        wait_for("its places do not move", lambda: places(cluster).get("storage-4", 0) == 0)
        assert cluster.metadb("check-daemons", "storage-4") == ""
        ok(registry.finish_upload(place, b"", digest_of(begun)), 201)
        wait_for("it does not leave", lambda: set(places(cluster)) == set(DAEMONS))
        load.await_more(pushed=3, pulled=3)
    assert load.counts()["refused"] == 0
    load.pull_everything()
    wait_until_whole(cluster)
    wait_for_copies(cluster, *DAEMONS)
    assert_clean(cluster)
    with pytest.raises(Failed, match="not be completed: there are fewer active storage daemons than replicas"):
        cluster.metadb("nodes", "drain", "storage-1")


@pytest.mark.large
def test_replica_count_changes_without_failed_requests(cluster, user):
    """No push or pull fails. Undoing a mistaken reduction copies no data."""
    with Load(user, clients=1, largest=300_000, kind=Resting) as load:
        load.await_more(pushed=3)
        for replicas in (1, 3):
            assert_even(change(cluster, "replicas", replicas, replicas=replicas), replicas)
            load.await_more(pushed=3, pulled=3)
    assert load.counts()["refused"] == 0
    load.pull_everything()
    wait_until_whole(cluster)
    wait_for_copies(cluster, *DAEMONS)

    cluster.restart("metadb", flags=["--keeper.trash_window=1h"])
    change(cluster, "replicas", 2, replicas=2)
    compare_everything(cluster)
    wait_for_copies(cluster, *DAEMONS)
    change(cluster, "replicas", 3)
    wait_until_whole(cluster)
    assert cluster.metrics("metadb")["packhouse_keeper_copies_made_total"] == 0
    assert_clean(cluster)
    with pytest.raises(Failed, match="not be completed: there are fewer active storage daemons than replicas"):
        cluster.metadb("nodes", "replicas", "4")
