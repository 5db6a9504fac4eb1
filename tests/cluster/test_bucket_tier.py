"""Eviction, warming, and what the keeper does when chunks or objects are missing."""

import concurrent.futures
import contextlib
import json
import shutil

import pytest

from harness.bucket import (bucket_status, count_blobs, object_key, wait_for_status, wait_until_cold,
                            wait_until_hot, wait_until_stored, wipe_disks)
from harness.disasters import Segments
from harness.registry import digest_of, ok, random_bytes
from harness.restarts import killed
from harness.run import Failed, wait_for

TAKES_LONG = True
MIB = 1 << 20


class Site:
    """A cluster in mode `tier` that evicts only the blobs that a test makes old, or that exceed the cache."""

    def __init__(self, cluster, store):
        self.cluster, self.store = cluster, store
        self.user = cluster.new_user()
        self.registry, self.name = self.user.registry(), self.user.login + "/app"

    def push(self, size=1000):
        data = random_bytes(size)
        wait_until_stored(self.cluster, self.registry.push_blob(self.name, data))
        return data

    def push_cold(self, size=1000):
        self.evict(data := self.push(size))
        return data

    def pull(self, data):
        assert ok(self.registry.blob(self.name, digest_of(data)), 200).content == data

    def update_object(self, data, assignments):
        self.cluster.query(f"UPDATE object SET {assignments} WHERE key = %s", self.key(data))

    def age(self, data):
        self.update_object(data, "used_at = now() - interval '31 days'")

    def evict(self, data):
        """Gateways report a pull up to a second later, which makes the blob recent again."""
        wait_for("the blob is not evicted", lambda: self.has(data, "b.cold") or self.age(data))

    def key(self, data):
        return object_key(self.cluster, digest_of(data))

    def has(self, data, condition):
        """The condition is SQL about its blob `b` and its object `o`."""
        return count_blobs(self.cluster, condition, [digest_of(data)]) == 1

    def wait(self, data, condition):
        wait_for(f"the blob does not have {condition}", lambda: self.has(data, condition))

    def requests(self, data):
        return [request.op for request in self.store.seen(key=self.key(data))]

    def count(self, table):
        return self.cluster.query(f"SELECT count(*) FROM {table}")[0][0]

    def cause_listing(self):
        """The keeper finds one damaged object. It looks for a due listing at its start, and then each minute."""
        self.cluster.query("UPDATE bucket_state SET list_at = '-infinity'")
        self.store.corrupt(self.key(data := self.push()))
        self.update_object(data, "due_at = now()")
        wait_for("the object is not written again", lambda: self.store.read(self.key(data)) == data)
        self.cluster.restart("metadb")

    def bucket(self, *words):
        return self.cluster.metadb("bucket", *words)

    def bucket_fails(self, *words):
        with pytest.raises(Failed) as failure:
            self.bucket(*words)
        return failure.value.output

    def assert_consistent(self):
        wait_for("repairs remain", lambda: self.count("partition_owes") == 0)
        assert json.loads(self.cluster.metadb("check", "--json"))["clean"]


@pytest.fixture(scope="module")
def shared_site(start_cluster, start_store):
    """As on multiple hosts, the keeper reads and writes chunks over the network, with its cluster key."""
    store = start_store("mock")
    settings = {"keeper.replace_after": "1s", "keeper.reconcile_rate": 5000, "storage.segment_size": "64M",
                "storage.local_reads": "off", **store.settings("tier", cache_size="40M")}
    return Site(start_cluster(storage=1, keys=True, settings=settings), store)


@pytest.fixture
def site(shared_site):
    yield shared_site
    shared_site.store.heal()


def test_first_eviction_reads_the_object_back_and_a_pull_warms_the_blob(site):
    data, recent = site.push(9 * MIB + 1), site.push()
    site.evict(data)
    assert site.requests(data) == ["put", "get"]
    assert site.has(recent, "NOT b.cold")
    wait_for("the chunks are not purged", lambda: site.count("instance WHERE dead_at IS NOT NULL") == 0)

    site.pull(data)
    wait_until_hot(site.cluster, digest_of(data))
    site.update_object(data, "used_at = now() - interval '2 hours'")
    site.pull(data)
    assert site.requests(data) == ["put", "get", "get", "get"]
    site.wait(data, "o.used_at > now() - interval '1 hour'")  # a later report of the pull would undo the eviction
    site.evict(data)
    assert site.requests(data)[4:] == ["head"]

    site.update_object(data, "used_at = now(), due_at = now()")
    wait_until_hot(site.cluster, digest_of(data))
    site.store.corrupt(site.key(data))
    site.evict(data)
    assert site.store.read(site.key(data)) == data  # the keeper has noticed the new ETag
    site.cluster.query("UPDATE instance SET dead_at = 'epoch' WHERE dead_at IS NOT NULL")
    site.assert_consistent()


@pytest.mark.parametrize("size, reads", [(2 * MIB, ["head", "get"]), (11 * MIB, ["get", "head", "get"])],
                         ids=["at_eviction", "after_a_pull"])
def test_object_that_was_verified_without_a_crc_gets_one(site, size, reads):
    """Release 0.5.0 recorded none. The larger blob exceeds a quarter of the cache, so it stays cold."""
    data = site.push_cold(size)
    [(crc,)] = site.cluster.query("SELECT crc32c FROM object WHERE key = %s", site.key(data))
    site.update_object(data, "crc32c = NULL")
    if size < 10 * MIB:
        site.update_object(data, "used_at = now(), due_at = now()")
        wait_until_hot(site.cluster, digest_of(data))
    before = len(site.requests(data))
    (site.evict if size < 10 * MIB else site.pull)(data)
    site.wait(data, f"b.cold AND o.crc32c = {crc}")
    assert site.requests(data)[before:] == reads


def test_concurrent_pushes_warm_a_cold_blob_and_keep_its_object(site):
    data = site.push_cold()
    key = site.key(data)
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda n: site.user.registry().push_blob(f"{site.name}-{n}", data), range(8)))
    assert site.has(data, "NOT b.cold AND NOT o.cold") and site.key(data) == key
    site.pull(data)
    assert site.requests(data) == ["put", "get"]
    wait_for("the duplicates are not purged", lambda: site.count("instance WHERE dead_at IS NOT NULL") == 0)
    assert "deadlock" not in site.cluster.log("postgres")


def test_object_is_read_back_again_before_pushed_bytes_are_evicted(site):
    data = site.push_cold()
    site.store.corrupt(site.key(data))
    site.registry.push_blob(site.name, data)
    site.evict(data)
    assert site.store.read(site.key(data)) == data


def test_chunks_wait_for_the_deletion_delay_if_a_backup_might_not_know_the_object(site):
    """In `primary`, a push can give a blob that waits for its copy an object that is named after another upload."""
    data, digest = site.push(), "decode(substr(%s, 8), 'hex')"
    site.wait(data, "o.claimed_by IS NULL")
    gen, = site.cluster.query(f"WITH renamed AS (UPDATE object SET id = -id WHERE digest = {digest} RETURNING id)"
                              " UPDATE blob SET object = id FROM renamed WHERE gen = -id RETURNING gen",
                              digest_of(data))[0]
    site.evict(data)
    assert site.count(f"instance WHERE gen = {gen} AND dead_at > now() - interval '1 day'") == 1
    site.cluster.query("UPDATE instance SET dead_at = 'epoch' WHERE gen = %s", gen)


def test_chunks_of_a_deleted_blob_wait_for_the_deletion_delay_if_its_object_was_never_read_back(site):
    digest = digest_of(site.push())[7:]
    gen, = site.cluster.query("WITH gone AS (DELETE FROM package_blob WHERE digest = decode(%s, 'hex') RETURNING *),"
                              " queued AS (INSERT INTO blob_review SELECT algorithm, digest FROM gone)"
                              " SELECT gen FROM blob JOIN gone USING (algorithm, digest)", digest)[0]
    site.cluster.query("SELECT blobs_collect(100)")
    wait_for("the chunks do not wait",
             lambda: site.count(f"instance WHERE gen = {gen} AND dead_at > now() - interval '1 day'") == 1)
    site.cluster.query("UPDATE instance SET dead_at = 'epoch' WHERE gen = %s", gen)


def test_check_makes_the_keeper_replace_the_corrupt_object_of_a_hot_blob(site):
    data = site.push(MIB + 1)
    site.update_object(data, "verified_at = now()")
    site.store.corrupt(site.key(data))
    assert f"corrupt: {site.key(data)}" in site.bucket_fails("check", "--read")
    wait_for("the object is not written again", lambda: site.store.read(site.key(data)) == data)
    site.evict(data)


def test_copied_objects_with_new_etags_are_read_once(site):
    blobs = [site.push(), site.push_cold()]
    for data in blobs:
        key = site.store.absolute(site.key(data))
        site.store.objects[key] = site.store.objects[key]._replace(etag='"of-another-provider"')
    site.bucket("wait")
    site.store.requests.clear()
    site.bucket("wait")
    for data in blobs:
        assert site.has(data, "o.etag = 'of-another-provider' AND NOT o.suspect AND b.lost_at IS NULL")
        assert not site.requests(data)


def test_object_that_the_store_changed_is_written_again_before_eviction(site):
    site.store.flip_bit()
    data = site.push()
    assert site.store.read(site.key(data)) != data
    site.evict(data)
    assert site.requests(data) == ["put", "get", "put", "get"]
    assert site.store.read(site.key(data)) == data


@contextlib.contextmanager
def read_only(site):
    site.cluster.query("UPDATE registry_mode SET read_only = true")
    try:
        yield
    finally:
        site.cluster.query("UPDATE registry_mode SET read_only = false")


def test_pull_or_read_only_mode_during_the_read_back_prevents_the_eviction(site):
    pulled, other = site.push(), site.push()
    with site.store.hold_response(op="get", key=site.key(pulled)) as held:
        site.age(pulled)
        held.wait()
        site.pull(pulled)
        site.wait(pulled, "o.used_at > now() - interval '1 day'")
    site.wait(pulled, "o.verified_at IS NOT NULL AND o.due_at IS NULL")
    assert site.has(pulled, "NOT b.cold")

    with site.store.hold_response(op="get", key=site.key(other)) as held:
        site.age(other)
        held.wait()
        with read_only(site):
            held.release()
            site.wait(other, "o.verified_at IS NOT NULL")
            assert site.has(other, "NOT b.cold")
    wait_until_cold(site.cluster, digest_of(other))


def test_least_recently_used_blobs_are_evicted_above_the_cache_size(site):
    large = site.push(11 * MIB)
    blobs = [site.push(9 * MIB) for _ in range(5)]
    wait_until_cold(site.cluster, digest_of(large), digest_of(blobs[0]))
    wait_for("the cache is too large", lambda: bucket_status(site.cluster)["hot_bytes"] <= 40 * MIB)
    # The second may be evicted too, because the periodic figures can still count a stored blob as waiting.
    assert not any(site.has(data, "b.cold") for data in blobs[2:])

    site.pull(blobs[0])
    wait_until_hot(site.cluster, digest_of(blobs[0]))
    wait_until_cold(site.cluster, digest_of(blobs[1]))
    site.pull(large)  # more than a quarter of the cache
    wait_for("the object is not checked", lambda: "head" in site.requests(large))
    assert site.has(large, "b.cold")
    for data in blobs:
        site.age(data)
    wait_until_cold(site.cluster, *map(digest_of, blobs))


def test_keeper_that_dies_while_warming_leaves_nothing_behind(site):
    data = site.push_cold(5 * MIB)
    with site.store.hold_body(key=site.key(data)) as held:
        site.update_object(data, "used_at = now(), due_at = now()")
        held.wait()
        assert site.count("upload WHERE package_id = 0") == 1
        site.assert_consistent()
        site.cluster.restart("metadb")
    wait_until_hot(site.cluster, digest_of(data))
    wait_for("the upload remains", lambda: site.count("upload") == 0)
    site.pull(data)


def test_missing_and_corrupt_objects(site):
    """One test, because each decision takes ten seconds."""
    uncached = site.push_cold(11 * MIB)  # too large to be warmed, and unverified like an adopted object
    site.store.corrupt(site.key(uncached))
    site.update_object(uncached, "verified_at = NULL, due_at = now()")
    hot, cold, restored, corrupt, intact = blobs = [site.push() for _ in range(5)]
    misread = site.push_cold()
    wrong_bytes = site.store.flip_bit(times=None, op="get", key=site.key(misread))
    assert site.registry.blob(site.name, digest_of(misread)).status_code == 503
    image = site.registry.push_image(site.name, "v1", [cold, corrupt])
    for data in blobs[1:]:
        site.age(data)
    wait_until_cold(site.cluster, *map(digest_of, blobs[1:]))
    keys = [site.key(data) for data in blobs]
    for key in keys[:3]:
        site.store.delete(key)
    site.store.corrupt(site.key(corrupt))
    assert site.registry.blob(site.name, digest_of(corrupt)).status_code == 503
    site.wait(corrupt, "o.verified_at IS NULL")

    site.store.corrupt(site.key(changed := site.push()))
    site.store.hide_for = 3
    hidden = site.push()
    site.store.hide_for = 0
    site.age(hidden)
    site.store.page_size = 2
    site.cause_listing()

    for data in (misread, cold, restored, corrupt, uncached):
        site.wait(data, "b.lost_at IS NOT NULL")
        assert site.registry.blob(site.name, digest_of(data)).status_code == 503
        assert not site.registry.has_blob(site.name, digest_of(data))
        wrong_bytes.release()
    wait_for("the object is not written again", lambda: keys[0] in site.store.list("blobs/"))
    wait_until_cold(site.cluster, digest_of(hidden))
    assert site.requests(hidden).count("put") == 1 and site.requests(intact) == ["put", "get"]
    assert site.store.read(keys[0]) == hot and site.store.read(site.key(changed)) == changed
    assert site.count("bucket_state WHERE list_at > now() + interval '30 minutes'") == 1  # the next early listing
    wait_for("the metric is old", lambda: site.cluster.metrics("metadb")["packhouse_keeper_blobs_lost_total"] == 5)
    site.wait(misread, "b.lost_at IS NULL")
    site.pull(misread)

    assert ok(site.cluster.admin("GET", "manage/v1/storage"), 200).json()["lost_blobs"] == 4
    assert bucket_status(site.cluster)["lost_blobs"] == 4

    site.cluster.query("UPDATE blob SET lost_at = lost_at - interval '1 day' WHERE lost_at IS NOT NULL")
    site.update_object(restored, "due_at = now()")
    site.wait(restored, "o.due_at BETWEEN now() + interval '50 minutes' AND now() + interval '1 hour'")
    site.store.write(keys[2], restored)
    assert "lost: 3" in site.bucket_fails("wait")
    assert site.has(restored, "b.lost_at IS NULL")
    findings = site.bucket_fails("check")
    assert f"missing: {keys[1]} {digest_of(cold)}, used by {site.name}:v1\n" in findings
    assert f"corrupt: {keys[3]} {digest_of(corrupt)}, used by {site.name}:v1\n" in findings

    site.registry.push_blob(site.name, uncached)
    ok(site.registry.call("DELETE", f"/v2/{site.name}/manifests/{digest_of(image)}"), 202)
    assert "lost: 2, all from deleted images" in site.bucket("wait")
    for data in (cold, corrupt, uncached):
        site.registry.push_blob(site.name, data)
        wait_until_stored(site.cluster, digest_of(data))
        assert site.key(data) not in keys and site.store.read(site.key(data)) == data
    for data in blobs:
        site.pull(data)
    site.assert_consistent()


def test_misread_object_returns_to_service_if_it_cannot_be_written_again(site):
    data = site.push()
    site.store.refuse(403, "AccessDenied", op="put", key="blobs/")
    site.store.flip_bit(op="get", key=site.key(data))
    site.update_object(data, "due_at = now()")
    site.wait(data, "o.stored_at IS NOT NULL AND o.verified_at IS NOT NULL AND o.error IS NULL")
    assert site.requests(data)[:4] == ["put", "get", "put", "get"]


def test_suspect_object_does_not_replace_the_remaining_chunks(site):
    data = site.push()
    site.update_object(data, "suspect = true")
    assert site.cluster.query("SELECT blobs_mark_cold(ARRAY[id], ARRAY[key]) FROM object WHERE key = %s",
                              site.key(data)) == [(0,)]
    site.update_object(data, "suspect = false")


def test_only_a_verified_object_replaces_a_suspect_replica(site):
    segments, (intact, misread) = Segments(site.cluster, "storage-1"), (site.push(), site.push())
    site.store.corrupt(site.key(misread))
    with killed(site.cluster, "storage-1"):
        for data in (intact, misread):
            segments.damage(data, "last byte")
        shutil.rmtree(site.cluster.dir / "data/storage-1/index")  # the rebuild finds the damage
    site.wait(intact, "o.verified_at IS NOT NULL")
    site.wait(misread, "b.lost_at IS NOT NULL OR b.cold")
    assert site.has(misread, "NOT b.cold")
    segments.damage(misread, "last byte")  # undoes the damage
    wait_for("the object is not written again", lambda: site.store.read(site.key(misread)) == misread)
    site.pull(misread)
    site.pull(intact)


def test_blobs_become_cold_when_all_disks_are_lost(site):
    cluster = site.cluster
    blobs = [site.push(size) for size in (1000, 5 * MIB, 1000)]
    damaged, truncated = site.push(), site.push()
    upload = ok(site.registry.call("PATCH", site.registry.start_upload(site.name), data=b"x" * 100), 202)
    site.store.refuse(403, "AccessDenied", op="put", key="blobs/")
    site.registry.push_blob(site.name, waiting := random_bytes(1000))

    # A database that was restored from a dump does not know the objects that were written after it.
    cluster.kill("metadb")
    key = site.key(blobs[2])
    cluster.query("WITH gone AS (DELETE FROM object WHERE key = %s RETURNING id)"
                  " UPDATE blob SET object = NULL FROM gone WHERE object = gone.id", key)
    # The keeper will try to copy this blob, and its retry would warm a blob that was pushed recently.
    cluster.query("UPDATE blob SET created_at = now() - interval '1 day' WHERE digest = decode(%s, 'hex')",
                  digest_of(blobs[2])[7:])
    # The keeper has found this object corrupt, and has not written it again.
    site.store.corrupt(site.key(damaged))
    site.update_object(damaged, "stored_at = NULL")
    site.store.write(site.key(truncated), truncated[:-1])
    wipe_disks(cluster)
    cluster.up()

    wait_until_cold(cluster, *map(digest_of, blobs))
    site.wait(blobs[2], "o.due_at IS NULL")
    assert site.has(blobs[2], "b.cold") and site.key(blobs[2]) == key
    for data in (waiting, damaged, truncated):
        site.wait(data, "b.lost_at IS NOT NULL AND NOT b.cold")
    assert site.count("blob WHERE lost_at IS NOT NULL") == 3
    wait_for("the upload remains", lambda: site.count("upload") == 0)
    ok(site.registry.finish_upload(upload.headers["Location"], b"", digest_of(b"x" * 100)), 404)

    site.store.heal()
    site.store.write(site.key(waiting), waiting)
    site.update_object(waiting, "due_at = now() + interval '1 hour'")  # only the audit finds it, as if it had no row
    site.wait(waiting, "b.lost_at IS NULL AND b.cold")
    assert not site.has(waiting, "o.due_at > now() + interval '50 minutes'")  # or it would stay cold that long
    assert site.has(damaged, "b.lost_at IS NOT NULL")
    for data in (damaged, truncated):
        site.store.write(site.key(data), data)
    site.bucket("wait")
    for data in (*blobs, waiting, damaged, truncated, site.push()):
        site.pull(data)
    site.assert_consistent()
    cluster.query("UPDATE node SET seen_at = now() - interval '2 minutes' WHERE leaves")
    wait_for("the old node remains", lambda: site.count("node WHERE retired_at IS NULL") == 1)


def test_full_disks_cause_evictions_and_suspend_draining(site):
    """The last test, because it changes the settings."""
    cluster = site.cluster
    original = cluster.query("SELECT pg_get_functiondef('disks_fullest'::regproc)")[0][0]
    with contextlib.closing(cluster.database(superuser=True, name="packhouse")) as connection:
        execute = connection.cursor().execute
        execute(original.split("AS $function$")[0] + "AS 'SELECT 95'")
        old, recent = site.push(MIB), site.push()
        site.update_object(old, "used_at = now() - interval '1 day'")
        hot = "SELECT sum(size) FROM blob WHERE NOT cold AND lost_at IS NULL"  # the keeper evicts a twentieth of it
        wait_for("the figures are old", lambda: bucket_status(cluster)["hot_bytes"] == cluster.query(hot)[0][0])
        wait_for_status(cluster, waiting_bytes=0)
        cluster.restart("metadb", flags=["--bucket.cache_size=0"])
        wait_until_cold(cluster, digest_of(old))
        assert site.has(recent, "NOT b.cold")

        cluster.restart("metadb", flags=["--bucket.mode=drain"])
        wait_for("no error", lambda: "95% full" in (bucket_status(cluster)["error"] or ""))
        execute(original)
    wait_until_hot(cluster)
    site.assert_consistent()

    # The object of a lost blob was restored, which the keeper would notice only in an hour.
    site.wait(old, "o.claimed_by IS NULL AND o.due_at IS NULL")
    cluster.query("WITH o AS (UPDATE object SET stored_at = NULL, due_at = now() + interval '1 hour' WHERE key = %s"
                  " RETURNING id) UPDATE blob SET lost_at = now() FROM o WHERE object = o.id", site.key(old))
    site.bucket("detach", "--yes", "--bucket.mode=drain")
    site.pull(old)
