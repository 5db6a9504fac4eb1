"""The operator's interface to the bucket: `packhouse bucket`, the status route, and the checks in deploy/up.

The tests share one cluster, which starts without a bucket. The fixture `attached` adds one, and the last test
removes it.
"""

import json
import subprocess
import time

import pytest

from harness.bucket import audited_objects, bucket_status, configure, object_key, wait_for_status, wait_until_cold
from harness.bucket_store import MARKER
from harness.cluster import ROOT, Stopped
from harness.problems import wait_for_no_problem, wait_for_problem
from harness.registry import digest_of, ok, random_bytes
from harness.run import Failed, run, strip_asan_notice, wait_for

TAKES_LONG = True
DAY = 86400
ESCAPE = "\x1b[2J\nFINDING"


@pytest.fixture(name="store", scope="module")
def start_mock(start_store):
    return start_store("mock")


@pytest.fixture(name="cluster", scope="module")
def start_without_bucket(start_cluster):
    return start_cluster(storage=1, workers=1)


@pytest.fixture(name="attached")
def attach(cluster, store):
    if "bucket.url" not in (cluster.dir / "packhouse.conf").read_text(encoding="utf-8"):
        configure(cluster, store.settings("copy"))
    yield
    store.heal()


def execute(command, status, **options):
    """Returns the standard output as bytes, and the standard error as text."""
    done = subprocess.run([str(word) for word in command], capture_output=True, timeout=600, check=False, **options)
    assert done.returncode == status, done
    return done.stdout, strip_asan_notice(done.stderr.decode())


def packhouse(cluster, *words, status=0, **options):
    output, errors = execute([ROOT / "deploy/packhouse", "--dir", cluster.dir, *words], status, **options)
    return json.loads(output) if "--json" in words else output.decode() + errors


def bucket(cluster, *words, **options):
    return packhouse(cluster, "bucket", *words, **options)


def without_database(cluster, settings, *words, status=0):
    flags = [f"--{key}={value}" for key, value in settings.items()]
    return execute([cluster.dir / "bin/packhouse-metadb", "bucket", *words, *flags], status, env={})


def push(cluster, count=1):
    user = cluster.new_user()
    blobs = [random_bytes(1000 + number) for number in range(count)]
    for blob in blobs:
        user.registry().push_blob(f"{user.login}/app", blob)
    return user, [digest_of(blob) for blob in blobs]


def snapshot(cluster):
    files = [(cluster.dir / f"packhouse.{name}").read_bytes() for name in ("options", "conf")]
    return cluster.pids(), files, sorted((cluster.dir / "bin").iterdir())


def test_registry_without_a_bucket(cluster):
    ok(cluster.admin("GET", "manage/v1/storage/bucket"), 404)
    assert "bucket" not in ok(cluster.admin("GET", "manage/v1/storage?include=bucket"), 200).json()
    for action in ("status", "test", "wait"):
        assert "no bucket is configured" in bucket(cluster, action, status=2)


def test_usage_errors(cluster):
    for words, message in (([], "one of: status, test"), (["swep"], "did you mean `bucket sweep`?"),
                           (["frobnicate"], "the subcommands are: status"), (["get", "a"], "bucket get NAME FILE"),
                           (["sweep", "--read"], "usage: bucket sweep [--yes]"),
                           (["wait", "--timeout", "soon"], "--timeout must be a duration")):
        assert message in bucket(cluster, *words, status=2)
    for words in (["stauts"], ["check", "--raed"]):
        assert "see `packhouse bucket --help`" in bucket(cluster, *words, status=2)
    usage, actions = bucket(cluster, "--help"), bucket(cluster, status=2).split("of: ")[1].split(";")[0].split(", ")
    assert set(packhouse(cluster, "complete", "bucket", "").split()) >= set(actions)
    assert all(f" {action} " in usage for action in actions)


def test_up_rejects_an_unusable_bucket_and_changes_nothing(cluster, store, tmp_path):
    before, wrong = snapshot(cluster), store.dir / "wrong"
    wrong.write_text(f"AWS_ACCESS_KEY_ID={store.access_key}\nAWS_SECRET_ACCESS_KEY=wrong\n", encoding="ascii")
    wrong.chmod(0o644)

    def rejected(message, **changes):
        with pytest.raises(Failed, match=message) as failure:
            configure(cluster, store.settings("primary", **changes))
        assert store.secret not in failure.value.output
        assert snapshot(cluster) == before

    rejected("wrong_credentials.*SignatureDoesNotMatch", credentials_file=wrong)
    rejected("missing_bucket.*NoSuchBucket", url="s3://absent/prod")
    rejected("the file does not exist", credentials_file=tmp_path / "absent")
    wrong.chmod(0)
    rejected("has no permission to read the file", credentials_file=wrong)
    store.ignores_ranges = True
    rejected("ranges_ignored")
    store.heal()
    assert store.list() == {}


def test_probe_needs_no_database(cluster, store):
    result = json.loads(without_database(cluster, store.settings(), "test", "--json")[0])
    assert result["clean"] and result["checks"] > 5 and not result["marker_checked"]
    assert result["warnings"] == [] and max(request.size for request in store.requests) == 32 << 20
    absent = {**store.settings(), "database.url": f"host={store.dir}/absent"}
    assert b"the marker was not checked" in without_database(cluster, absent, "test")[0]
    store.public = store.ignores_payload_hash = True
    result = json.loads(without_database(cluster, store.settings(), "test", "--json", status=1)[0])
    assert [finding["name"] for finding in result["findings"]] == ["public_read"]
    assert [warning["name"] for warning in result["warnings"]] == ["payload_hash_ignored"]
    store.heal()
    with store.stopped():
        assert b"unreachable" in without_database(cluster, store.settings(timeout="100ms"), "test", status=2)[0]


@pytest.mark.usefixtures("attached")
def test_probe_runs_as_the_service_account(cluster, store):
    bucket(cluster, "test")
    unreadable = store.dir / "unreadable"
    unreadable.write_bytes(store.credentials_file.read_bytes())
    unreadable.chmod(0)
    assert "Permission denied" in bucket(cluster, "test", f"--bucket.credentials_file={unreadable}", status=1)


@pytest.mark.usefixtures("attached")
def test_up_rejects_a_prefix_without_the_marker(cluster, store):
    def test_other(status):
        return bucket(cluster, "test", "--json", f"--bucket.url={store.url}/other", status=status)

    assert test_other(0)["marker_checked"]  # there are no objects yet
    push(cluster)
    bucket(cluster, "wait")
    before, marker = snapshot(cluster), json.loads(store.read(MARKER))
    with pytest.raises(Failed, match="missing_marker.*has no marker"):
        configure(cluster, {"bucket.url": f"{store.url}/other"})
    assert snapshot(cluster) == before and store.list("other/") == {}
    for field in ("cluster", "id"):
        store.write(f"other/{MARKER}", json.dumps({**marker, field: "0" * 8 + marker[field][8:]}).encode())
        assert [finding["name"] for finding in test_other(1)["findings"]] == ["wrong_marker"]
    store.write(f"other/{MARKER}", store.read(MARKER))  # as in a copy of the prefix
    assert test_other(0)["marker_checked"]
    store.delete(f"other/{MARKER}")

    cluster.query("INSERT INTO object (id, key, algorithm, digest, size, adopted, stored_at, used_at)"
                  " VALUES (-1, '/old/data', 1, sha256('x'), 1, true, now(), now())")
    try:
        assert "outside the registry's prefix. One of them is old/data" in bucket(cluster, "test", status=1)
        store.write("/old/data", b"x")
        bucket(cluster, "test")
    finally:
        cluster.query("DELETE FROM object WHERE id < 0")
        store.delete("/old/data")


@pytest.mark.usefixtures("attached")
def test_wait_and_status(cluster, store):
    bucket(cluster, "wait")
    with store.hold(op="put", key="blobs/"):
        _, [digest] = push(cluster)
        assert bucket(cluster, "wait", "--timeout", "300ms", "--json", status=1)["waiting_blobs"] == 1
        cluster.query("UPDATE blob SET created_at = now() - interval '3 hours'")
        wait_for("no backlog", lambda: bucket_status(cluster)["oldest_waiting_seconds"] > 3600)
        assert "problem: layers that are not in the bucket yet: 1" in bucket(cluster, "status", status=1)
    assert bucket(cluster, "wait", "--json") == {"clean": True, "waiting_blobs": 0, "cold_blobs": 0, "lost_blobs": 0,
                                                 "suspect_objects": 0}
    assert digest_of(store.read(object_key(cluster, digest))) == digest

    wait_for_status(cluster, url=store.url, mode="copy", reachable=True, error=None, stale=False, waiting_blobs=0)
    status = bucket(cluster, "status", "--json")
    assert status.keys() == bucket_status(cluster).keys() | {"problem"}
    client = cluster.dir / "bin/packhouse-client", "--dir", cluster.dir
    assert json.loads(run(*client, "bucket", "status", "--json")).keys() == status.keys()
    assert f"Layers in the bucket:       {status['stored_blobs']} (" in run(*client, "bucket", "status")
    assert status["stored_bytes"] == sum(store.list("blobs/").values())
    assert ok(cluster.admin("GET", "manage/v1/storage?include=bucket"), 200).json()["bucket"]["url"] == store.url
    assert f"Bucket: {store.url}, mode copy, reachable" in packhouse(cluster, "status")
    assert "bucket.mode is tier here, but copy" in bucket(cluster, "status", "--bucket.mode=tier", status=1)
    assert "bucket.url is not set here" in bucket(cluster, "status", "--bucket.url=", status=1)


@pytest.mark.usefixtures("attached")
def test_wait_verifies_the_objects(cluster, store):
    _, digests = push(cluster, 2)
    bucket(cluster, "wait")
    keys = [object_key(cluster, digest) for digest in digests]
    store.write(keys[0], b"short")
    store.corrupt(keys[1])
    with Stopped(cluster, "metadb"):
        result = bucket(cluster, "wait", "--timeout", "0", "--json", status=1)
        assert (result["waiting_blobs"], result["suspect_objects"]) == (0, 2)
        store.requests.clear()
        assert "objects to verify: 2" in bucket(cluster, "wait", "--timeout", "0", status=1)
        assert not store.seen("head")
    bucket(cluster, "wait")
    assert [digest_of(store.read(key)) for key in keys] == digests


@pytest.mark.usefixtures("attached")
def test_stale_status_is_a_problem(cluster, store):
    wait_for_status(cluster, reachable=True)
    with Stopped(cluster, "metadb"):
        cluster.query("UPDATE bucket_state SET figures = figures || '{\"stored_blobs\": 999}'")
        assert bucket(cluster, "status", "--json")["stored_blobs"] == len(store.list("blobs/"))  # it counts again

        def is_stale():  # a statement of the keeper may still be running
            cluster.query("UPDATE bucket_state SET counted_at = now() - interval '2 minutes'")
            return bucket_status(cluster)["stale"]

        wait_for("the status is not stale", is_stale)
        status = bucket_status(cluster)
        assert not status["reachable"] and "no keeper is reporting" in status["error"]
        assert "unknown" in bucket(cluster, "status", status=1)
    cluster.kill("metadb")
    wait_for("the status is not stale", is_stale)
    report = packhouse(cluster, "status", "--json", status=1)
    assert report["bucket"]["stale"] and any("bucket: no keeper" in one["what"] for one in report["problems"])
    cluster.up()


@pytest.mark.usefixtures("attached")
def test_check_reports_each_kind_of_finding(cluster, store):
    _, digests = push(cluster, 5)
    bucket(cluster, "wait")
    store.page_size = 2
    assert bucket(cluster, "check", "--read", "--json")["objects"] == len(store.list("blobs/"))
    store.empty_listings = True
    assert bucket(cluster, "check", "--json")["clean"]
    store.empty_listings = False

    keys = [object_key(cluster, digest) for digest in digests[:3]]
    intact = {key: store.read(key) for key in keys}
    store.delete(keys[0])
    store.write(keys[1], b"short")
    store.corrupt(keys[2])
    store.write(f"blobs/zz/{ESCAPE}", b"stray")
    store.requests.clear()
    with Stopped(cluster, "metadb"):  # the keeper would repair the objects
        result = bucket(cluster, "check", "--read", "--json", status=1)
        assert {one["finding"]: one["digest"] for one in result["examples"]} == {
            "missing": digests[0], "wrong_size": digests[1], "corrupt": digests[2], "unknown": None}
        output = bucket(cluster, "check", status=1)
        assert "\x1b" not in output
        assert [line[:8] for line in output.splitlines()] == ["FINDING "] * 4 + ["4 findin"]
        assert not store.seen(("put", "delete"))
        assert bucket(cluster, "check", "--json", "--bucket.read_only=true", status=1)["unknown"] == 0
        store.delete(f"blobs/zz/{ESCAPE}")
        for key, data in intact.items():
            store.write(key, data)


@pytest.mark.usefixtures("attached")
@pytest.mark.parametrize("storage_class", ["GLACIER", "DEEP_ARCHIVE"])
def test_check_reports_an_archive_class_only_if_the_object_is_unreadable(cluster, store, storage_class):
    _, [digest] = push(cluster)
    bucket(cluster, "wait")
    key = object_key(cluster, digest)
    store.requests.clear()
    assert bucket(cluster, "check", "--json")["clean"] and not store.seen(("get", "head"), key)
    store.storage_classes[key] = storage_class
    assert bucket(cluster, "check", "--json")["clean"]
    with store.refuse(403, "InvalidObjectState", op="get", key=key):
        [finding] = bucket(cluster, "check", "--json", status=1)["examples"]
        assert (finding["finding"], finding["digest"]) == ("archived", digest)
        wait_for_problem(cluster, "bucket_objects_archived", key)
    bucket(cluster, "wait")
    assert not store.seen(("put", "delete"), key)


@pytest.mark.large
def test_layer_with_an_archived_object_is_not_evicted(start_cluster, start_store):
    store = start_store("mock")
    cluster = start_cluster(storage=1, workers=1, settings=store.settings("tier", evict_after="1h"))
    _, [digest] = push(cluster)
    bucket(cluster, "wait")
    key = object_key(cluster, digest)
    store.storage_classes[key] = "GLACIER"
    store.refuse(403, "InvalidObjectState", op="get", key=key)
    # For a verified object, eviction relies on HEAD.
    cluster.query("UPDATE object SET verified_at = now(), used_at = now() - interval '1 day'")
    wait_for_problem(cluster, "bucket_objects_archived", key)
    assert cluster.query("SELECT cold FROM object WHERE key = %s", key) == [(False,)]
    cluster.stop()


@pytest.mark.parametrize("key", ["url", "endpoint", "credentials_file"])
def test_sas_in_a_setting_is_not_printed(cluster, store, key):
    settings = store.settings(**{key: "http://127.0.0.1:1/acme/layers?sv=1&sig=c2VjcmV0%3D"})
    done = subprocess.run([cluster.dir / "bin/packhouse-metadb", "bucket", "test",
                           *(f"--{name}={value}" for name, value in settings.items())],
                          capture_output=True, text=True, timeout=60, check=False, env={})
    assert done.returncode != 0 and "sig=***" in done.stderr and "c2VjcmV0" not in done.stdout + done.stderr
    assert ("a SAS belongs in" in done.stderr) == (key != "credentials_file")


@pytest.mark.usefixtures("attached")
def test_check_merges_several_pages_of_rows(cluster, store):
    keys = [f"blobs/{number % 256:02x}/{number:x}-1" for number in range(1, 2101)]
    for key in keys[1:]:
        store.write(key, b"x")
    cluster.query("INSERT INTO object (id, key, algorithm, digest, size, stored_at, used_at) SELECT -n, key, 1,"
                  " sha256('x'), 1, now(), now() FROM unnest(%s) WITH ORDINALITY k(key, n)", keys)
    store.requests.clear()
    try:
        assert [one["key"] for one in bucket(cluster, "check", "--json", status=1)["examples"]] == keys[:1]
        # The keeper may be verifying objects of earlier tests.
        assert {one.key for one in store.seen("head")} & set(keys) == {keys[0]}
    finally:
        cluster.query("DELETE FROM object WHERE id < 0")
        for key in keys:
            store.delete(key)


@pytest.mark.usefixtures("attached")
def test_sweep_deletes_only_old_unknown_objects_of_this_cluster(cluster, store):
    user, [digest] = push(cluster)
    bucket(cluster, "wait")
    upload = user.registry().start_upload(f"{user.login}/app")
    ok(user.registry().call("PATCH", upload, data=b"unfinished"), 202)
    [(known_gen,)] = cluster.query("SELECT object_key(max(gen)) FROM upload")
    unknown = {"blobs/01/ffffffffffffffff-1", known_gen + "0", "blobs/02/fffffff02-1"}
    # The files of registries whose prefixes are inside blobs/, and a stray file.
    foreign = (f"blobs/{MARKER}", "blobs/backups/1-1", f"blobs/01/{MARKER}", "blobs/01/blobs/01/1-1",
               f"blobs/02/{ESCAPE}")
    for key in (*unknown, *foreign, known_gen, "backups/old", "/outside"):
        store.write(key, b"12345", age=2 * DAY)
    store.write(object_key(cluster, digest), store.read(object_key(cluster, digest)), age=2 * DAY)
    store.write("blobs/03/fffffff03-1", b"x", age=DAY // 2)
    store.write("blobs/04/fffffff04-1", b"x", age=store.now() - DAY)  # a date in 1970 counts as unknown
    store.page_size = 3
    before = store.list("/")

    assert bucket(cluster, "sweep", "--json") == {"deleted": False, "objects": 3, "bytes": 15, "recent": 2}
    assert bucket(cluster, "sweep", "--json", "--keeper.trash_window=1h")["recent"] == 2  # the keeper's delay is longer
    assert "bucket.read_only" in bucket(cluster, "sweep", "--yes", "--bucket.read_only=true", status=1)
    ok(cluster.admin("POST", "manage/v1/read-only", {"enabled": True}))
    assert "read-only or maintenance" in bucket(cluster, "sweep", "--yes", status=1)
    ok(cluster.admin("POST", "manage/v1/read-only", {"enabled": False}))
    marker = json.loads(store.read(MARKER))
    with Stopped(cluster, "metadb"):
        store.write(MARKER, json.dumps({**marker, "cluster": "0" * 8 + marker["cluster"][8:]}).encode())
        for words in (["sweep", "--yes"], ["check"], ["delete", "old"], ["put", "/dev/null", "new"]):
            assert "belongs to another registry" in bucket(cluster, *words, status=1)
        store.write(MARKER, json.dumps({**marker, "adoption": marker["adoption"] + 1}).encode())
        for words in (["delete", "old"], ["put", "/dev/null", "new"], ["own", "--yes"], ["sweep", "--yes"]):
            assert "packhouse adopt" in bucket(cluster, *words, status=1)  # the database is older than the marker
    assert store.list("/").keys() == before.keys()

    packhouse(cluster, "adopt")
    output = bucket(cluster, "sweep", "--yes")
    assert output.count("\n") == 4
    assert before.keys() - store.list("/").keys() == unknown
    assert audited_objects(cluster, "bucket.sweep") == [3]
    for key in (*foreign, known_gen, "backups/old", "blobs/03/fffffff03-1", "blobs/04/fffffff04-1"):
        store.delete(key)


@pytest.mark.usefixtures("attached")
def test_backup_files(cluster, store, tmp_path):
    large, file = random_bytes(1 << 20) * 32 + b"\x1b", tmp_path / "file"
    file.write_bytes(large)
    with store.refuse(403, "AccessDenied", op="part", key="backups/", part=2):
        assert "AccessDenied" in bucket(cluster, "put", file, "large.tar", status=2)
    assert store.uploads() == []
    with store.lose_response(op="complete", key="backups/"):
        assert bucket(cluster, "put", "-", "large.tar", "--json", input=large)["size"] == len(large)
    bucket(cluster, "put", "/dev/null", "empty")
    store.write(f"backups/{ESCAPE}", b"x", age=time.time() - 1_700_000_000.5)
    store.page_size = 2

    def plain(*words, **options):
        return without_database(cluster, store.settings(), *words, **options)

    assert plain("list")[0].decode().splitlines()[0] == "\\u001b[2J\\u000aFINDING\t1\t2023-11-14T22:13:20Z"
    assert [(one["name"], one["size"]) for one in json.loads(plain("list", "--json")[0])[1:]] == [
        ("empty", 0), ("large.tar", len(large))]
    assert plain("get", "large.tar", "-")[0] == large
    with store.refuse(403, "AccessDenied", op="get", key="backups/"):
        plain("get", "large.tar", tmp_path / "partial", status=2)
    assert "there is no file absent" in plain("get", "absent", tmp_path / "partial", status=1)[1]
    assert "NoSuchBucket" in without_database(cluster, store.settings(url="s3://absent"), "get", "a", "-", status=2)[1]
    plain("get", "empty", file)
    assert list(tmp_path.iterdir()) == [file] and (file.read_bytes(), file.stat().st_mode & 0o777) == (b"", 0o600)

    assert "invalid name" in bucket(cluster, "delete", f"../{MARKER}", status=2)
    assert "cannot read" in bucket(cluster, "put", tmp_path, "directory", status=2)
    for name in ("empty", "large.tar"):
        bucket(cluster, "delete", name)
    store.delete(f"backups/{ESCAPE}")
    assert bucket(cluster, "list", "--json") == []


@pytest.mark.usefixtures("attached")
@pytest.mark.large
def test_failed_push_appears_in_the_status(cluster, store):
    configure(cluster, {"bucket.mode": "primary"})
    wait_for_status(cluster, mode="primary", writable=True, error=None)
    user, blob = cluster.new_user(), random_bytes(100)
    cluster.query("UPDATE bucket_state SET marked_at = now() + interval '59 seconds'")  # no periodic update
    with store.refuse(403, "AccessDenied", op="put", times=None):
        upload = user.registry().start_upload(f"{user.login}/app")
        ok(user.registry().call("PUT", upload, params={"digest": digest_of(blob)}, data=blob), 503)
        wait_for_status(cluster, reachable=True, writable=False)
        output = packhouse(cluster, "status", status=1)
        assert "bucket: pushes fail: " in output and "AccessDenied" in output
    wait_for_status(cluster, writable=True, error=None)
    user.registry().push_blob(f"{user.login}/app", b"small")  # a full bucket may accept this, and the marker
    assert "bucket_write_failed" in packhouse(cluster, "status", status=1)
    wait_for_problem(cluster, "bucket_write_failed", "AccessDenied")
    ok(user.registry().call("PUT", upload, params={"digest": digest_of(blob)}), 201)
    wait_for_no_problem(cluster, "bucket_write_failed")
    marker = store.read(MARKER)
    store.delete(MARKER)
    cluster.query("UPDATE bucket_state SET marked_at = '-infinity'")
    wait_for_status(cluster, reachable=False)
    time.sleep(1)  # a gateway asks the database once a second
    upload = user.registry().start_upload(f"{user.login}/app")
    ok(user.registry().call("PUT", upload, params={"digest": digest_of(b"new")}, data=b"new"), 503)
    store.write(MARKER, marker)
    wait_for_status(cluster, writable=True, error=None)
    with store.hold(op="get", key=MARKER, times=None):
        cluster.query("UPDATE bucket_state SET marked_at = '-infinity'")
        wait_for_status(cluster, writable=False, error="the bucket is not responding")
    wait_for_status(cluster, writable=True, error=None)


@pytest.mark.usefixtures("attached")
def test_worker_keeps_its_key_while_the_file_is_unreadable(cluster, store):
    cluster.restart("gateway-1")  # it has sent no request to the bucket
    mode = store.credentials_file.stat().st_mode
    store.credentials_file.chmod(0)
    try:
        wait_for_problem(cluster, "bucket_credentials_unreadable", "gateway-1")
        push(cluster)
    finally:
        store.credentials_file.chmod(mode)
    wait_for_no_problem(cluster, "bucket_credentials_unreadable")


@pytest.mark.usefixtures("attached")
def test_bucket_is_unset_only_after_detach(cluster, store):
    user, [digest] = push(cluster)
    bucket(cluster, "wait")
    before, objects = snapshot(cluster), store.list("blobs/")
    for value in (None, ""):
        with pytest.raises(Failed, match="bucket detach --yes"):
            configure(cluster, {"bucket.url": value})
    assert snapshot(cluster) == before
    assert "set bucket.mode to drain" in bucket(cluster, "detach", "--yes", "--bucket.mode=drain", status=1)

    configure(cluster, {"bucket.mode": "tier", "bucket.evict_after": "1s"})
    wait_until_cold(cluster, digest)
    with store.hold(op="get", key="blobs/", times=None):
        configure(cluster, {"bucket.mode": "drain"})
        assert "only in the bucket" in bucket(cluster, "detach", "--yes", status=1)
    bucket(cluster, "wait")
    cluster.query("INSERT INTO partition_owes (part, node, urgent, not_before) VALUES (0, 0, false, 'infinity')")
    assert "still verifying" in bucket(cluster, "wait", "--timeout", "0", status=1)
    assert "still verifying" in bucket(cluster, "detach", "--yes", status=1)
    cluster.query("DELETE FROM partition_owes")
    assert "confirm with --yes" in bucket(cluster, "detach", status=1)
    assert bucket(cluster, "detach", "--yes", "--json") == {"detached": len(objects)}
    assert audited_objects(cluster, "bucket.detach") == [len(objects)]
    configure(cluster, {"bucket.url": None})
    assert "bucket.mode" not in (cluster.dir / "packhouse.options").read_text(encoding="utf-8")
    assert store.list("blobs/") == objects
    assert digest_of(user.registry().blob(f"{user.login}/app", digest).content) == digest
    wait_for("the status remains", lambda: cluster.admin("GET", "manage/v1/storage/bucket").status_code == 404)
