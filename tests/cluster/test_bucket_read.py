"""Pulls with a bucket: cold blobs, the fallback from the disks to the object, usage records and redirects."""

import base64
import concurrent.futures
import contextlib
import email
import json
import signal
import socket
from urllib.parse import urlsplit

import pytest
import requests

from harness.bucket import count_blobs, object_key, wait_until_cold, wait_until_stored
from harness.cluster import is_alive
from harness.layers import gzip_of, tar_of
from harness.problems import wait_for_no_problem, wait_for_problem
from harness.registry import digest_of, manifest_of, ok, random_bytes
from harness.rules import Rule
from harness.run import wait_for
from harness.whole import wait_for_gateways

MIB = 1 << 20
CONFIG = json.dumps({"architecture": "arm64", "os": "linux", "config": {"Labels": {"from": "bucket"}}}).encode()
COLD = {"byte": b"x", "small": random_bytes(300_000), "limit": random_bytes(MIB), "large": random_bytes(3 * MIB + 1),
        "huge": random_bytes(12 * MIB), "tiny": random_bytes(2000), "config": CONFIG,
        "tar": gzip_of(tar_of(("file", b"content")))}
HOT = {"hot": random_bytes(9 * MIB), "hot_small": random_bytes(200_000), "cached": b'{"os": "linux"}'}
BLOBS = {**COLD, **HOT}


class Site:
    """The keeper runs only on request, so blobs stay cold and all requests to the store are the gateway's."""

    def __init__(self, cluster, store):
        self.cluster, self.store, self.user = cluster, store, cluster.new_user()
        self.registry, self.name = self.user.registry(), f"{self.user.login}/blobs"
        self.digests = {name: self.registry.push_blob(self.name, data) for name, data in BLOBS.items()}
        self.keeper_command = cluster.command("metadb")
        wait_until_stored(cluster)
        self.evict(*(self.digests[name] for name in COLD))
        self.stop_keeper()

    def evict(self, *digests):
        for digest in digests:
            self.update(digest, "used_at = now() - interval '1 year'")
        wait_until_cold(self.cluster, *digests)

    def stop_keeper(self):
        pid = self.cluster.pid("metadb")
        self.cluster.kill("metadb", signal.SIGTERM)
        wait_for("the keeper is still running", lambda: not is_alive(pid))

    @contextlib.contextmanager
    def keeper(self):
        self.cluster.query("UPDATE object SET due_at = NULL WHERE cold")
        self.cluster.launch("metadb", [*self.keeper_command[0], *self.keeper_command[1]])
        wait_for("the keeper is not ready", lambda: self.cluster.is_ready("metadb"))
        try:
            yield
        finally:
            self.stop_keeper()

    def update(self, digest, change):
        self.cluster.query(f"UPDATE object SET {change} WHERE key = %s", object_key(self.cluster, digest))

    def holds(self, name, condition):
        return self.cluster.query(f"SELECT {condition} FROM object WHERE key = %s", self.key(name))[0][0]

    def key(self, name):
        return object_key(self.cluster, self.digests[name])

    def get(self, name, method="GET", gateway=1, stream=False, **headers):
        return self.user.registry(gateway).call(
            method, f"/v2/{self.name}/blobs/{self.digests[name]}", allow_redirects=False, stream=stream,
            headers={key.replace("_", "-"): value for key, value in headers.items()})

    def assert_served(self, name, **options):
        assert digest_of(ok(self.get(name, **options), 200).content) == self.digests[name]

    def readiness(self):
        return ok(requests.get(self.cluster.private("gateway-1") + "/readyz", timeout=60), 200).text

    def reads(self, source, gateway=1):
        return self.cluster.metrics(f"gateway-{gateway}")[f'packhouse_gateway_blob_reads_total{{from="{source}"}}']

    @contextlib.contextmanager
    def replaced(self, name, data):
        """The object has other bytes or, with None, does not exist."""
        key = self.key(name)
        self.store.delete(key)
        if data is not None:
            self.store.write(key, data)
        try:
            yield
        finally:
            self.store.write(key, BLOBS[name])

    def assert_reported(self, name):
        """Also clears the report, as the keeper would."""
        wait_for("the object is not reported", lambda: self.holds(name, "suspect AND due_at IS NOT NULL"))
        assert self.holds(name, "verified_at IS NULL")
        self.update(self.digests[name], "suspect = false, verified_at = now()")

    def push_cold(self, name):
        """Adds a large blob that no gateway has reported yet, and returns its bytes."""
        data = random_bytes(2 * MIB + 1)
        digest = self.digests[name] = self.registry.push_blob(self.name, data)
        with self.keeper():
            wait_until_stored(self.cluster, digest)
            self.evict(digest)
        return data

    def assert_cut_off(self, name):
        with pytest.raises((requests.RequestException, AssertionError)):
            response = self.get(name)
            assert len(response.content) == int(response.headers["Content-Length"])

    def stalled_pull(self, name):
        """Returns a socket that has sent a GET and has a small receive buffer."""
        connection = socket.socket()
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        connection.settimeout(120)
        connection.connect(("127.0.0.1", self.cluster.port))
        connection.sendall(f"GET /v2/{self.name}/blobs/{self.digests[name]} HTTP/1.1\r\nHost: registry\r\n"
                           f"Authorization: Basic {base64.b64encode(self.user.credentials.encode()).decode()}\r\n"
                           "Connection: close\r\n\r\n".encode())
        assert connection.recv(12, socket.MSG_WAITALL) == b"HTTP/1.1 200"
        return connection


@pytest.fixture(scope="module")
def shared_site(start_cluster, start_store):
    store = start_store("mock")
    settings = store.settings("tier", timeout="10s", public_endpoint=f"http://localhost:{store.port}")
    settings.update({"buffers.budget": "16M", "gateway.remote_networks": "127.0.0.1"})
    cluster = start_cluster(storage=1, gateways=2, workers=1, settings=settings)
    yield Site(cluster, store)
    cluster.stop()


@pytest.fixture
def site(shared_site):
    shared_site.store.heal()
    shared_site.store.requests.clear()
    return shared_site


def assert_unavailable(response):
    assert int(ok(response, 503).headers["Retry-After"]) > 0


def parts_of(response):
    head = f"Content-Type: {ok(response, 206).headers['Content-Type']}\r\n\r\n".encode()
    return [part.get_payload(decode=True) for part in email.message_from_bytes(head + response.content).get_payload()]


# cold blobs

@pytest.mark.parametrize("name", ["byte", "small", "limit", "large"])
def test_cold_pull_makes_one_request(site, name):
    data, before = COLD[name], site.reads("bucket")
    site.assert_served(name)
    assert [request.op for request in site.store.seen()] == ["get"] and site.reads("bucket") == before + 1
    first = len(data) // 3
    response = ok(site.get(name, Range=f"bytes={first}-"), 206)
    assert response.content == data[first:]
    assert response.headers["Content-Range"] == f"bytes {first}-{len(data) - 1}/{len(data)}"


@pytest.mark.parametrize("name, requests_made", [("small", 1), ("large", 3)])
def test_cold_pull_with_several_ranges(site, name, requests_made):
    data = COLD[name]
    assert parts_of(site.get(name, Range="bytes=0-9,100000-199999,-5")) == [data[:10], data[100000:200000], data[-5:]]
    assert len(site.store.seen()) == requests_made


def test_many_ranges_of_a_cold_blob_do_not_multiply_requests(site):
    site.assert_served("large", Range="bytes=" + ",".join(f"{at}-{at}" for at in range(0, 3 * MIB, 10_000)))
    assert len(site.store.seen()) == 1


def test_hot_pulls_head_and_304_do_not_use_the_bucket(site):
    before = site.reads("disks")
    site.assert_served("hot")
    assert int(ok(site.get("hot", "HEAD"), 200).headers["Content-Length"]) == len(HOT["hot"])
    ok(site.get("large", If_None_Match=f'"{site.digests["large"]}"'), 304)
    ok(site.get("large", Range="bytes=99999999-"), 416)
    assert site.store.seen() == [] and site.reads("disks") == before + 1


@pytest.mark.parametrize("name", ["small", "large"])
def test_broken_transfer_is_resumed(site, name):
    site.store.break_body(times=2)
    site.assert_served(name)
    starts = [int(request.headers["Range"][6:].partition("-")[0]) for request in site.store.seen()]
    assert len(starts) == 3 and starts[0] < starts[1] < starts[2]


def test_rest_api_reads_cold_blobs(site):
    package = f"/api/v3/users/{site.user.login}/packages/container/blobs"
    ok(site.registry.put_manifest(site.name, "v1", manifest_of(CONFIG, [COLD["tar"]])), 201)
    assert site.store.seen("get", site.key("config"))
    assert site.cluster.query("SELECT count(*) FROM manifest m WHERE m::text LIKE '%%arm64%%'") == [(1,)]
    assert ok(site.registry.call("GET", f"{package}/blobs/{site.digests['large']}"), 200).content == COLD["large"]
    assert ok(site.registry.call("GET", f"{package}/blobs/{site.digests['tar']}/files/0"), 200).content == b"content"


def test_corrupt_small_object_is_neither_served_nor_cached(site):
    site.update(site.digests["tiny"], "due_at = NULL, verified_at = now()")
    with site.replaced("tiny", bytes(len(COLD["tiny"]))):
        assert_unavailable(site.get("tiny"))
        assert_unavailable(site.get("tiny", Range="bytes=0-9"))
    site.assert_reported("tiny")
    site.assert_served("tiny")


@pytest.mark.parametrize("name, data", [("large", None), ("limit", bytes(4 * MIB))], ids=["missing", "wrong_size"])
def test_unusable_object_is_503(site, name, data):
    with site.replaced(name, data):
        assert_unavailable(site.get(name))
    site.assert_reported(name)


def test_corrupt_large_object_is_cut_off_and_requested_again(site):
    site.store.flip_bit(op="get")  # the ETag does not change
    assert site.holds("huge", "crc32c IS NOT NULL")
    site.assert_cut_off("huge")
    wait_for("a push would skip the blob", lambda: site.get("huge", "HEAD").status_code == 404)
    site.assert_reported("huge")


def test_only_cold_pulls_fail_while_the_bucket_is_unreachable(site):
    with site.store.stopped():
        assert_unavailable(site.get("large"))
        site.assert_served("hot")
        ok(site.get("large", "HEAD"), 200)
        site.readiness()
    site.assert_served("large")


def test_slow_cold_pulls_leave_buffers_for_other_pulls(site):
    """With full-size buffers, these pulls would hold more than the whole budget."""
    with contextlib.ExitStack() as pulls:
        for _ in range(70):
            pulls.enter_context(site.stalled_pull("huge"))
        site.assert_served("hot")
        site.assert_served("limit")
        site.registry.push_blob(site.name, random_bytes(MIB))
        assert site.cluster.metrics()["packhouse_process_buffer_bytes"] <= 8 * MIB


# usage records

def test_pulls_are_recorded_and_make_cold_objects_due(site):
    """It uses the second gateway, which has reported none of these blobs and would not drop them as repeats."""
    names = ("tar", "cached", "hot_small", "huge")
    ok(site.user.registry(2).put_manifest(site.name, "v2", manifest_of(HOT["cached"], [])), 201)  # caches its config
    for name in names:
        site.update(site.digests[name], "used_at = now() - interval '2 hours', due_at = NULL")
    ok(site.get("tar", "HEAD", gateway=2), 200)
    site.assert_served("cached", gateway=2)
    assert site.cluster.metrics("gateway-2")["packhouse_gateway_blob_cache_hits_total"] == 1
    site.assert_served("hot_small", gateway=2)
    ok(site.get("huge", gateway=2, Range="bytes=0-0"), 206)
    wait_for("used_at is not updated for exactly the pulled blobs", lambda: [
        site.holds(name, "used_at > now() - interval '1 hour'") for name in names] == [False, True, True, True])
    assert [site.holds(name, "due_at IS NULL") for name in names] == [True, True, True, False]


# redirects

@pytest.fixture
def redirecting(site):
    """redirecting("cold") sets the mode of the second gateway."""
    def restart(mode):
        if f"PACKHOUSE_BUCKET_REDIRECT={mode}" not in site.cluster.command("gateway-2")[0]:
            site.cluster.restart("gateway-2", environment=[f"PACKHOUSE_BUCKET_REDIRECT={mode}"])
            wait_for_gateways(site.cluster)
    return restart


def test_redirect_leads_to_the_object(site, redirecting):
    redirecting("cold")
    response = ok(site.get("large", gateway=2, Range="bytes=5-"), 307)
    assert response.headers["Docker-Content-Digest"] == site.digests["large"]
    assert response.headers["Cache-Control"] == "no-store"
    assert site.store.seen() == [] and site.reads("redirect", 2) == 1
    assert ok(site.user.registry(2).blob(site.name, site.digests["large"]), 200).content == COLD["large"]
    assert "Authorization" not in site.store.seen()[0].headers
    assert "X-Amz-Signature" not in site.cluster.log("gateway-2")
    ok(site.cluster.anonymous(2).blob(site.name, site.digests["large"], allow_redirects=False), 401)


@pytest.mark.parametrize("name, status, options", [
    ("hot", 200, {}), ("limit", 200, {}), ("large", 200, {"method": "HEAD"}),
    ("large", 200, {"Origin": "https://example.org"}), ("large", 206, {"Range": "bytes=0-0,100000-100001"}),
    ("large", 200, {"Range": "bytes=5-", "If_Range": '"other"'}), ("large", 200, {"Range": "lines=1-2"}),
    ("large", 416, {"Range": "bytes=99999999-"}), ("large", 200, {"Host": "LocalHost:1"}),
    ("large", 307, {"Host": "host"}), ("large", 307, {"Host": "registry.localhost"})])
def test_redirect_conditions(site, redirecting, name, status, options):
    redirecting("cold")
    ok(site.get(name, gateway=2, **options), status)


def test_redirect_all_needs_a_stored_object_and_a_reachable_bucket(site, redirecting):
    redirecting("all")
    assert urlsplit(ok(site.get("hot", gateway=2), 307).headers["Location"]).path.endswith(site.key("hot"))
    waiting = site.registry.push_blob(site.name, random_bytes(MIB + 1))
    ok(site.user.registry(2).blob(site.name, waiting, allow_redirects=False), 200)
    with reported_unreachable(site):
        site.assert_served("hot", gateway=2)
    with site.replaced("hot", None):
        site.cluster.restart("gateway-2", environment=["PACKHOUSE_BUCKET_REDIRECT=all"])  # forgets the last check
        wait_for_gateways(site.cluster)
        site.assert_served("hot", gateway=2)
    site.assert_reported("hot")


def test_redirect_all_warms_only_blobs_that_the_gateway_serves(site, redirecting):
    redirecting("all")
    for name, status in (("huge", 307), ("tar", 200)):
        site.update(site.digests[name], "used_at = now() - interval '2 hours', due_at = NULL")
        ok(site.get(name, gateway=2), status)
    wait_for("the small object is not due", lambda: site.holds("tar", "due_at IS NOT NULL"))
    assert site.holds("huge", "due_at IS NULL AND used_at > now() - interval '1 hour'")


def test_gateway_serves_blobs_while_the_store_rejects_signed_urls(site):
    def restart():
        site.cluster.restart("gateway-2", environment=["PACKHOUSE_BUCKET_REDIRECT=all"])
        wait_for_gateways(site.cluster)

    site.store.rejects_signed_urls = True
    restart()
    wait_for_problem(site.cluster, "bucket_redirects_rejected", "the policy denies signed URLs")
    site.assert_served("hot", gateway=2)
    site.store.heal()
    wait_for_no_problem(site.cluster, "bucket_redirects_rejected")
    ok(site.get("hot", gateway=2), 307)
    restart()  # or the gateway would keep trying this blob's URL during the following tests


@contextlib.contextmanager
def reported_unreachable(site):
    change = "UPDATE bucket_state SET figures = jsonb_set(coalesce(figures, '{}'), '{reachable}', %s)"
    site.cluster.query(change, "false")
    try:
        yield
    finally:
        site.cluster.query(change, "true")


# These tests start the keeper, which may warm the blobs above. The last one stops the storage daemon.

def test_pull_compares_the_crc_and_a_mismatch_discards_it(site):
    data = site.push_cold("wrong_crc")
    ok(site.registry.put_manifest(site.name, "crc", manifest_of(CONFIG, [data])), 201)
    site.assert_served("wrong_crc")
    site.update(site.digests["wrong_crc"], "crc32c = crc32c # 1")
    rest = f"/api/v3/users/{site.user.login}/packages/container/blobs/blobs/{site.digests['wrong_crc']}"
    assert ok(site.registry.call("GET", rest), 200).content == data  # only pulls rely on the CRC
    site.assert_cut_off("wrong_crc")
    site.assert_reported("wrong_crc")
    site.assert_served("wrong_crc")


def with_same_crc(data):
    """Adds the CRC32C's polynomial to the last bytes."""
    return data[:-5] + (int.from_bytes(data[-5:], "little") ^ 0x105EC76F1).to_bytes(5, "little")


def test_object_that_is_replaced_before_a_transfer_resumes_is_cut_off(site):
    data = site.push_cold("resumed")
    site.store.break_body()
    with concurrent.futures.ThreadPoolExecutor() as pool, site.store.hold_response(op="get") as first:
        pull = pool.submit(site.assert_cut_off, "resumed")
        first.wait()
        site.store.write(site.key("resumed"), with_same_crc(data))
    pull.result()
    site.store.write(site.key("resumed"), data)
    site.assert_served("resumed")


@pytest.mark.parametrize("change", ["etag = etag", "etag = NULL"], ids=["other_etag", "unknown_etag"])
def test_replaced_object_with_the_same_crc_is_cut_off(site, change):
    data = site.push_cold("replaced")
    site.update(site.digests["replaced"], change)
    site.store.write(site.key("replaced"), with_same_crc(data))
    site.assert_cut_off("replaced")
    site.assert_reported("replaced")
    site.store.write(site.key("replaced"), data)


@pytest.mark.parametrize("change", ["crc32c = NULL", "crc32c = crc32c # 1, etag = 'other'"], ids=["no_crc", "new_etag"])
def test_digest_decides_without_a_usable_crc(site, change):
    site.push_cold("hashed")
    site.update(site.digests["hashed"], change)
    site.assert_served("hashed")
    site.store.flip_bit(op="get")
    site.assert_cut_off("hashed")
    site.assert_reported("hashed")


def test_push_rule_reads_cold_blobs_without_warming_them(site, upstream):
    rule = Rule(site.cluster, upstream, "push", tags=["none"])
    image = rule.here.put_image("app", "v1", layers=(2 * MIB,))
    layer = digest_of(image.layers[0])
    with site.keeper():
        wait_until_stored(site.cluster)
        site.evict(layer)
    rule.update(tags=["v1"])
    assert rule.run()["app"]["state"] == "done"
    assert rule.there.pull("app", "v1") == (image.manifest, image.layers)
    assert count_blobs(site.cluster, "b.cold AND o.due_at IS NULL", [layer]) == 1


def test_pull_continues_from_the_object_after_eviction(site):
    data = random_bytes(16 * MIB)
    digest = site.digests["evicted"] = site.registry.push_blob(site.name, data)
    gen = site.cluster.query("SELECT gen FROM blob WHERE size = %s", len(data))[0][0]
    with site.keeper():
        wait_until_stored(site.cluster, digest)
        site.update(digest, "used_at = now() - interval '2 hours'")
        with site.stalled_pull("evicted") as pull:
            wait_for("the pull is not recorded", lambda: site.holds("evicted", "used_at > now() - interval '1 hour'"))
            site.evict(digest)
            wait_for("the chunks are not purged",
                     lambda: not site.cluster.query("SELECT FROM instance WHERE gen = %s", gen))
            before = site.reads("bucket")
            pull.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, MIB)
            assert digest_of(pull.makefile("rb").read().partition(b"\r\n\r\n")[2]) == digest
    assert site.reads("bucket") == before + 1


def test_gateway_without_daemons_is_ready_and_serves_objects(site):
    waiting = site.registry.push_blob(site.name, random_bytes(200_000))
    site.cluster.kill("storage-1")
    site.cluster.restart("gateway-1")
    assert "reads only: 0 storage daemons" in site.readiness()
    for name in ("hot", "hot_small", "large"):
        site.assert_served(name)
    assert parts_of(site.get("hot", Range="bytes=0-0,-3")) == [HOT["hot"][:1], HOT["hot"][-3:]]
    assert_unavailable(site.user.registry().blob(site.name, waiting))

    site.update(site.digests["hot_small"], "due_at = NULL")
    with site.replaced("hot_small", None):
        assert_unavailable(site.get("hot_small"))
    wait_for("the object is not due", lambda: site.holds("hot_small", "due_at IS NOT NULL"))

    # as in a database that was restored from a backup older than the object, with and without a queued copy
    site.update(site.digests["hot"], "stored_at = NULL, used_at = NULL")
    site.assert_served("hot")
    site.update(site.digests["hot"], "used_at = now()")  # an object that was found damaged
    assert_unavailable(site.get("hot"))
    site.cluster.query("UPDATE blob SET object = NULL WHERE size = %s", len(HOT["hot"]))
    site.assert_served("hot")
