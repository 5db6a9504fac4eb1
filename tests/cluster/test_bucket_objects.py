"""The keeper copies blobs to the bucket, deletes dead objects, keeps the marker and counts the figures."""

import contextlib
import hashlib
import json
import os
import re

import pytest

from harness.bucket import assert_served, object_key, wait_until_stored
from harness.bucket_store import CLAIM, MARKER
from harness.cluster import Stopped, free_ports
from harness.problems import list_problems, wait_for_problem
from harness.registry import digest_of, ok
from harness.run import Failed, run, wait_for

pytestmark = pytest.mark.slow

WATCH = "--bucket.watch_time=4s"
PART = 32 << 20
SETTINGS = {"keeper.trash_window": "1h", "storage.segment_size": "64M"}


@pytest.fixture(scope="module", name="store")
def store_fixture(start_store):
    return start_store("mock")


@pytest.fixture(scope="module", name="cluster")
def cluster_fixture(start_cluster, store):
    return start_cluster(storage=1, workers=1, settings={**SETTINGS, **store.settings("copy", timeout="10s")})


@pytest.fixture(name="blobs")
def blobs_fixture(cluster, store):
    wait_until_stored(cluster)
    store.requests.clear()
    yield Blobs(cluster, store)
    store.heal()


class Blobs:
    """The blobs of one new package."""

    def __init__(self, cluster, store):
        user = cluster.new_user()
        self.cluster, self.store, self.registry, self.name = cluster, store, user.registry(), f"{user.login}/app"

    def push(self, data):
        return self.registry.push_blob(self.name, data)

    def stored(self, data):
        """Pushes a blob, waits for its object, and returns the key."""
        wait_until_stored(self.cluster, self.push(data))
        key = object_key(self.cluster, digest_of(data))
        assert digest_of(self.store.read(key)) == digest_of(data)
        return key

    def delete(self, data):
        ok(self.registry.call("DELETE", f"/v2/{self.name}/blobs/{digest_of(data)}"), 202)
        wait_for("the blob is not collected", lambda: object_key(self.cluster, digest_of(data)) is None)

    def end_delay(self, key):
        assert self.cluster.query("UPDATE object SET dead_at = dead_at - interval '1 hour'"
                                  " WHERE key = %s AND dead_at IS NOT NULL RETURNING id", key)

    def wait_until_deleted(self, key):
        wait_for("the row remains", lambda: not self.cluster.query("SELECT FROM object WHERE key = %s", key))
        assert self.store.read(key) is None


def figures(cluster):
    """Those that the keeper stores after this call."""
    since = cluster.query("UPDATE bucket_state SET recount_at = '-infinity' RETURNING clock_timestamp()")[0][0]
    return wait_for("the keeper stores no figures",
                    lambda: cluster.query("SELECT figures FROM bucket_state WHERE counted_at > %s", since))[0][0]


def wait_for_error(cluster, pattern):
    return wait_for(f"the status has no error {pattern}", lambda: [
        found for (found,) in cluster.query("SELECT figures FROM bucket_state WHERE figures ->> 'error' ~ %s", pattern)
    ])[0]


def update_marker(cluster):
    """The keeper otherwise does so once a minute."""
    cluster.query("UPDATE bucket_state SET marked_at = '-infinity'")


def writes(store):
    return store.seen(("put", "create", "part", "complete", "abort", "delete"), key="")


@contextlib.contextmanager
def keeper_with(cluster, *flags):
    command = cluster.command("metadb")
    cluster.restart("metadb", flags=flags)
    try:
        yield
    finally:
        cluster.kill("metadb")
        cluster.launch("metadb", [*command[0], *command[1]])
        wait_for("the keeper is not ready", lambda: cluster.is_ready("metadb"))


def test_small_blob_costs_one_verified_request_and_an_empty_blob_none(cluster, store, blobs):
    before, data = figures(cluster), os.urandom(5000)
    empty = blobs.push(b"")
    key = blobs.stored(data)
    gen = cluster.query("SELECT id FROM object WHERE key = %s", key)[0][0]
    assert re.fullmatch(rf"blobs/{gen & 255:02x}/{gen:x}-\d{{16}}", key)
    assert object_key(cluster, empty) is None
    assert [(one.op, one.headers["x-amz-content-sha256"]) for one in store.seen()] == [("put", digest_of(data)[7:])]

    after = figures(cluster)
    assert {name: after[name] - before[name] for name in ("stored_blobs", "stored_bytes", "hot_bytes")} == {
        "stored_blobs": 1, "stored_bytes": 5000, "hot_bytes": 5000}
    assert (after["mode"], after["reachable"], after["error"], after["waiting_blobs"]) == ("copy", True, None, 0)
    wait_for("the metric is old",
             lambda: cluster.metrics("metadb")["packhouse_keeper_bucket_stored_bytes"] == after["stored_bytes"])
    metrics = cluster.metrics("metadb")
    assert after["cache_size"] > 0 and metrics["packhouse_keeper_bucket_reachable"] == 1
    assert metrics['packhouse_keeper_bucket_requests_total{op="put",status="2xx"}'] >= 2


def test_sha512_blob_is_copied(cluster, store, blobs):
    data = os.urandom(3000)
    digest = "sha512:" + hashlib.sha512(data).hexdigest()
    ok(blobs.registry.finish_upload(blobs.registry.start_upload(blobs.name), data, digest), 201)
    wait_until_stored(cluster, digest)
    assert store.read(object_key(cluster, digest)) == data


def test_parts_have_a_fixed_size_and_head_decides_after_a_lost_response(cluster, store, blobs):
    data = os.urandom(PART + 1)
    store.lose_response(op="complete")
    store.refuse(op="part", part=1, times=1)
    wait_until_stored(cluster, blobs.registry.push_blob_in_parts(blobs.name, data, (7 << 20) + 3))
    assert digest_of(store.read(object_key(cluster, digest_of(data)))) == digest_of(data)
    assert sorted((one.part, one.size) for one in store.seen("part") if one.status == 200) == [(1, PART), (2, 1)]
    assert len(store.seen("create")) == 1 and len(store.seen("head")) == 1
    assert store.uploads() == [] and cluster.query("SELECT FROM object_part") == []


def test_complete_that_returns_200_with_an_error_is_repeated_without_the_parts(cluster, store, blobs):
    data = os.urandom(PART + 100)
    with store.refuse(200, "InternalError", op="complete"):
        digest = blobs.push(data)
        status = wait_for_error(cluster, "InternalError")
        assert (status["waiting_blobs"], status["waiting_bytes"]) == (1, len(data))
    wait_until_stored(cluster, digest)
    assert digest_of(store.read(object_key(cluster, digest))) == digest
    assert len(store.seen("part")) == 2 and figures(cluster)["error"] is None


def test_multipart_upload_starts_over_if_dropped_and_is_aborted_if_its_blob_is_deleted(cluster, store, blobs):
    data = os.urandom(PART + 1)
    store.refuse(400, "InvalidPart", op="complete", times=1)
    with store.refuse(403, "AccessDenied", op="complete") as denied:
        blobs.push(data)
        key = denied.wait().key
        assert len(store.seen("create")) == 2 and store.uploads() == [key]
        blobs.delete(data)
        blobs.end_delay(key)
        blobs.wait_until_deleted(key)
    assert store.uploads() == [] and cluster.query("SELECT FROM object_part") == []


def test_lagging_listings_and_hidden_objects_lose_nothing(cluster, store, blobs):
    store.empty_listings, store.hide_for = True, 3
    data = os.urandom(2000)
    wait_until_stored(cluster, blobs.push(data))
    key = object_key(cluster, digest_of(data))
    wait_for("the object stays hidden", lambda: store.call("HEAD", key).status_code == 200)
    assert [one.op for one in writes(store) if one.key == key] == ["put"]
    assert cluster.query("SELECT FROM blob WHERE lost_at IS NOT NULL") == []
    assert_served(blobs.registry, blobs.name, data)


def test_keeper_catches_up_after_an_outage(cluster, store, blobs):
    with store.stopped():
        digests = [blobs.push(os.urandom(100)) for _ in range(10)]
        wait_for("the bucket counts as reachable", lambda: not figures(cluster)["reachable"])
        wait_for("the metric is old", lambda: cluster.metrics("metadb")["packhouse_keeper_bucket_reachable"] == 0)
        assert figures(cluster)["waiting_blobs"] == 10
    wait_until_stored(cluster, *digests)


def test_counting_in_steps_gives_the_same_figures(cluster, store, blobs):
    def count(counted, rows):
        return cluster.query("SELECT bucket_count(%s::jsonb, %s)", counted and json.dumps(counted), rows)[0][0]

    for _ in range(3):
        blobs.push(os.urandom(100))
    wait_until_stored(cluster)
    with store.refuse(403, "AccessDenied", op="put", key="blobs/"):
        blobs.push(os.urandom(70))
        whole = wait_for("no copy has failed", lambda: "object_error" in (found := count(None, 1000)) and found)
        steps = [count(None, 2)]
        while "after" in steps[-1]:
            steps.append(count(steps[-1], 2))
    assert len(steps) > 2 and whole["waiting_bytes"] == 70
    assert {**steps[-1], "oldest_waiting_seconds": 0} == {**whole, "oldest_waiting_seconds": 0}


def test_deletion_waits_for_the_delay_and_spares_a_new_push(cluster, store, blobs):
    data = os.urandom(1000)
    old = blobs.stored(data)
    blobs.delete(data)
    assert figures(cluster)["dead_objects"] == 1 and store.read(old) == data
    with store.hold(op="delete") as held:
        blobs.end_delay(old)
        held.wait()
        new = blobs.stored(data)
    blobs.wait_until_deleted(old)
    assert new != old and store.read(new) == data


def test_longest_delay_of_all_keepers_applies(cluster, store, blobs):
    def remaining(table):
        return cluster.query(f"SELECT count(*) FROM {table} WHERE dead_at < now() - interval '1 hour'")[0][0]

    with second_keeper(cluster, cluster.env["PACKHOUSE_DATABASE_URL"], "--keeper.trash_window=3h"):
        wait_for("the delay is not reported", lambda: cluster.query("SELECT WHERE deletion_delay('0') = '3 hours'"))
    contents = [os.urandom(1000), os.urandom(1000)]
    needed, expired = map(blobs.stored, contents)
    for data in contents:
        blobs.delete(data)
    cluster.query("""
        WITH aged AS (UPDATE object SET dead_at = now() - CASE key WHEN %s THEN 2 ELSE 4 END * interval '1 hour'
            WHERE key IN (%s, %s) RETURNING id, dead_at)
        UPDATE instance SET dead_at = aged.dead_at FROM aged WHERE gen = aged.id""", needed, needed, expired)
    blobs.wait_until_deleted(expired)
    wait_for("the expired chunks remain", lambda: remaining("instance") < 2)
    assert remaining("instance") == remaining("object") == 1 and store.read(needed) == contents[0]
    # The delay of the stopped keeper ends.
    cluster.query("UPDATE keeper_delay SET reported_at = reported_at - delay WHERE delay = '3 hours'")
    blobs.wait_until_deleted(needed)
    wait_for("the chunks remain", lambda: remaining("instance") == 0)


def test_write_that_follows_the_deletion_is_deleted_again(cluster, store, blobs):
    data = os.urandom(1000)
    key = blobs.stored(data)
    gen = cluster.query("SELECT id FROM object WHERE key = %s", key)[0][0]
    blobs.delete(data)
    blobs.end_delay(key)
    blobs.wait_until_deleted(key)
    store.write(key, data)
    assert cluster.query("SELECT object_stored(%s, %s, 1000)", gen, key) == [(False,)]
    blobs.end_delay(key)
    blobs.wait_until_deleted(key)


def test_object_dies_with_a_canceled_expired_or_duplicate_upload(cluster, blobs):
    def start():
        place = blobs.registry.start_upload(blobs.name)
        return place, *cluster.query("SELECT gen, object_open(gen) FROM upload ORDER BY gen DESC LIMIT 1")[0]

    def is_dead(key):
        return cluster.query("SELECT dead_at IS NOT NULL FROM object WHERE key = %s", key)[0][0]

    place, _, canceled = start()
    ok(blobs.registry.call("DELETE", place), 204)
    assert is_dead(canceled)
    _, gen, expired = start()
    cluster.query("UPDATE upload SET expires_at = now() WHERE gen = %s", gen)
    data = os.urandom(100)
    place, _, committed = start()
    ok(blobs.registry.finish_upload(place, data, digest_of(data)), 201)
    place, gen, duplicate = start()
    ok(blobs.registry.finish_upload(place, data, digest_of(data)), 201)
    cluster.query("UPDATE instance SET dead_at = dead_at - interval '1 hour' WHERE gen = %s", gen)
    wait_for("an object outlives its upload", lambda: is_dead(expired) and is_dead(duplicate))
    assert blobs.stored(data) == committed
    for key in (canceled, expired, duplicate):
        blobs.end_delay(key)
    blobs.wait_until_deleted(duplicate)


def test_adopted_object_and_read_only_registry_prevent_deletion(cluster, store, blobs):
    adopted, own = os.urandom(100), os.urandom(100)
    keys = blobs.stored(adopted), blobs.stored(own)
    cluster.query("UPDATE object SET adopted = true WHERE key = %s", keys[0])
    blobs.delete(adopted)
    blobs.delete(own)
    ok(cluster.admin("POST", "manage/v1/read-only", {"enabled": True}), 200)
    try:
        for key in keys:
            blobs.end_delay(key)
        assert cluster.query("SELECT FROM objects_claim_dead(1, '{}', '0', 10)") == []
        assert figures(cluster)["dead_objects"] == 1 and store.read(keys[1]) == own
    finally:
        ok(cluster.admin("POST", "manage/v1/read-only", {"enabled": False}), 200)
    blobs.wait_until_deleted(keys[1])
    assert store.read(keys[0]) == adopted
    cluster.query("UPDATE object SET adopted = false WHERE key = %s", keys[0])
    blobs.wait_until_deleted(keys[0])


@pytest.mark.parametrize("flag", ["--bucket.mode=drain", "--bucket.read_only=true"])
def test_nothing_is_copied(cluster, store, blobs, flag):
    with keeper_with(cluster, flag):
        digest = blobs.push(os.urandom(100))
        figures(cluster)
        status = figures(cluster)
        assert (status["reachable"], status["waiting_blobs"]) == (True, 1) and store.seen() == []
    wait_until_stored(cluster, digest)


def test_wrong_empty_or_unset_bucket_is_reported_and_changes_nothing(cluster, store, blobs):
    kept, deleted, waiting = (os.urandom(100) for _ in range(3))
    blobs.push(kept)
    key = blobs.stored(deleted)
    blobs.delete(deleted)
    marker, other = json.loads(store.read(MARKER)), "01234567-89ab-cdef-0123-456789abcdef"
    with keeper_with(cluster, f"--bucket.url={store.url}/other"):
        store.requests.clear()
        blobs.push(waiting)
        blobs.end_delay(key)
        status = wait_for_error(cluster, "has objects, but .* has no marker")
        assert not status["reachable"] and f'"id": "{marker["id"]}"' in status["error"]
        wait_for_problem(cluster, "bucket_marker_wrong")
        for content, error in (({**marker, "cluster": other}, "another registry"), ([], "not a valid marker"),
                               ({**marker, "id": other}, "earlier use")):
            store.write(f"other/{MARKER}", json.dumps(content).encode())
            wait_for_error(cluster, error)
        cluster.restart("metadb", flags=["--bucket.url="])
        assert wait_for_error(cluster, "bucket.url is not set")["mode"] == "none"
        assert writes(store) == [] and cluster.query("SELECT FROM object WHERE key = %s", key)
    blobs.wait_until_deleted(key)
    wait_until_stored(cluster)
    assert figures(cluster)["error"] is None
    assert_served(blobs.registry, blobs.name, kept)


@contextlib.contextmanager
def second_keeper(cluster, url, *flags):
    """A second keeper, on the database at `url`."""
    prefix, command = cluster.command("metadb")
    port = free_ports(2)
    process = cluster.launch("restored", [
        *prefix, *command, f"--database.url={url}", f"--keeper.bind=127.0.0.1:{port}", "--pidfile=",
        f"--keeper.private=127.0.0.1:{port + 1}", *flags])
    try:
        yield
    finally:
        process.terminate()
        assert process.wait(120) == 0, cluster.log("restored")


def writer_state(cluster):
    [(state,)] = cluster.query("SELECT to_jsonb(w) FROM bucket_writer_state() w")
    return state


def wait_until_sole(cluster):
    wait_for("the watch does not end", lambda: writer_state(cluster)["sole"])


def test_one_registry_raises_no_false_alarm(cluster, store, blobs):
    data = os.urandom(100)
    key = blobs.stored(data)
    blobs.delete(data)
    with keeper_with(cluster, WATCH), second_keeper(cluster, cluster.env["PACKHOUSE_DATABASE_URL"]):
        with store.refuse(403, "AccessDenied", op="put", key=CLAIM):  # no other registry could respond
            cluster.restart("metadb")
            wait_for_error(cluster, "AccessDenied")
            blobs.end_delay(key)
            assert not figures(cluster)["read_only"] and store.read(key) == data
        with store.lose_response(op="put", key=CLAIM), store.fail_after(op="put", key=MARKER):
            blobs.wait_until_deleted(key)
        earlier = json.loads(store.read(MARKER))
        update_marker(cluster)
        wait_for("the marker is not rewritten", lambda: json.loads(store.read(MARKER)) != earlier)
        store.write(MARKER, json.dumps(earlier).encode())  # a delayed write
        wait_until_sole(cluster)
        assert cluster.query("SELECT FROM bucket_token WHERE source <> 'own'") == []


def test_watch_starts_after_a_slow_first_claim(cluster, store):
    with store.hold(op="put", key=CLAIM) as held, keeper_with(cluster, "--bucket.watch_time=1h"):
        held.wait()
        [(unwritten,)] = cluster.query("SELECT now()")
        held.release()
        wait_for("the watch includes time in which no other registry could see the claim", lambda: cluster.query(
            "SELECT FROM bucket_state WHERE least(watched_since, quiet_since) > %s", unwritten))


def test_copy_pauses_push_rules_and_forge_sync(cluster):
    owner = cluster.new_user().login
    cluster.new_organization("synced", owner)
    with contextlib.closing(cluster.database()) as connection:
        cursor = connection.cursor()
        cursor.execute("""BEGIN;
            INSERT INTO remote (account_id, creator_id, mode, url) SELECT o.id, a.id, 3, 'https://target.test'
            FROM account o, account a WHERE o.login = 'synced' AND a.login = %s;
            INSERT INTO remote_job (remote_id, name, due_at) SELECT id, 'app', now() FROM remote""", [owner])
        for displaced, work in (True, (0, None)), (False, (1, 1)):
            cursor.execute("UPDATE bucket_state SET displaced = %s; SELECT count(*), forge_next(1, '{synced}', '1h')"
                           " FROM remote_job_claim('{}')", [displaced])
            assert cursor.fetchall() == [work]


def test_copy_of_the_database_needs_an_explicit_takeover(cluster, store, blobs):
    def on_copy(statement):
        return run("psql", "-XqAt", "-v", "ON_ERROR_STOP=1", url, "-c", statement).strip()

    deleted, newer = os.urandom(100), os.urandom(100)
    dead = blobs.stored(deleted)
    blobs.delete(deleted)
    original = cluster.env["PACKHOUSE_DATABASE_URL"]
    url = re.sub(r"/\w+(\?|$)", r"/restored\1", original, count=1)
    with contextlib.closing(cluster.database(superuser=True)) as connection:
        connection.cursor().execute(f"CREATE DATABASE restored OWNER {cluster.query('SELECT user')[0][0]}")
    run("pg_dump", "--format=custom", f"--file={cluster.dir}/dump", original)
    run("pg_restore", "--exit-on-error", "--no-owner", f"--dbname={url}", cluster.dir / "dump")
    # The copy reaches no storage daemon, so only the marker can show that it is old.
    on_copy(f"UPDATE node SET control = '127.0.0.1:{(closed := free_ports(1))}', bulk = '127.0.0.1:{closed}';"
            "UPDATE object SET dead_at = dead_at - interval '1 hour'; UPDATE bucket_state SET figures = NULL")
    cluster.restart("metadb", flags=[WATCH])
    gen = cluster.query("SELECT id FROM object WHERE key = %s", blobs.stored(newer))[0][0]
    wait_for("the marker is not updated",
             lambda: update_marker(cluster) or json.loads(store.read(MARKER))["gen"] >= gen)

    with second_keeper(cluster, url, "--bucket.read_only=true"):
        wait_for("the copy reports nothing",
                 lambda: on_copy("SELECT figures -> 'reachable' FROM bucket_state") == "true")
        assert on_copy("SELECT behind FROM cluster") == "f"
    with second_keeper(cluster, url):
        wait_for("the copy is not detected", lambda: "holds the bucket" in on_copy("SELECT figures FROM bucket_state"))
        wait_for_problem(cluster, "bucket_shared")
        assert on_copy("SELECT behind, registry_is_copy() FROM cluster") == "t|t"
        assert cluster.query("SELECT registry_is_copy()") == [(False,)]
        with pytest.raises(Failed, match="another registry is running"):
            cluster.metadb("adopt", f"--database.url={url}")
    on_copy("UPDATE bucket_state SET watch_time = '0'")  # as a keeper without the watch does
    with pytest.raises(Failed, match="another registry is running"):
        cluster.metadb("adopt", f"--database.url={url}")
    on_copy("UPDATE bucket_state SET watch_time = '4s'")
    with second_keeper(cluster, url):
        with pytest.raises(Failed, match="another registry"):
            cluster.metadb("bucket", "delete", "any", WATCH)
        blobs.stored(os.urandom(100))

        cluster.metadb("adopt", "--take-over", f"--database.url={url}")
        wait_for_problem(cluster, "bucket_taken")
        assert "bucket_error" not in (problems := list_problems(cluster)) and "restored" not in str(problems)
        assert "taken over" in ok(blobs.registry.call("POST", f"/v2/{blobs.name}/blobs/uploads/"), 503).text
        assert_served(blobs.registry, blobs.name, newer)
        assert store.read(dead) == deleted  # the original still serves layers from the bucket
        with Stopped(cluster, "metadb"):
            wait_for("the copy does not take over", lambda: store.read(dead) is None)
    blobs.end_delay(dead)
    cluster.metadb("adopt")
    blobs.wait_until_deleted(dead)
    assert "holds the bucket" in cluster.log("metadb") and figures(cluster)["error"] is None
    assert not {"bucket_shared", "bucket_taken"} & list_problems(cluster).keys()
