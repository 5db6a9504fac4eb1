"""With bucket.mode=primary, 201 for a blob means that its object is complete in the bucket."""

import concurrent.futures
import hashlib
import json

import pytest

from harness.bucket import count_blobs, object_key, wait_until_cold, wipe_disks
from harness.cached_layer import CachedLayer
from harness.registry import INDEX, MANIFEST, digest_of, ok, random_bytes
from harness.rules import Rule
from harness.run import wait_for
from harness.upstream import Cache
from harness.whole import wait_for_gateways

TAKES_LONG = True
MIB = 1 << 20
PART = 32 * MIB
SETTINGS = {"gateway.remote_networks": "127.0.0.1", "keeper.trash_window": 0, "keeper.replace_after": "1s"}


@pytest.fixture(scope="module", name="mock")
def mock_fixture(start_store):
    return start_store("mock")


@pytest.fixture(name="store")
def store_fixture(mock):
    mock.requests.clear()
    yield mock
    mock.heal()


@pytest.fixture(scope="module")
def cluster(start_cluster, mock):
    made = start_cluster(storage=1, gateways=2, workers=1,
                         settings={**SETTINGS, **mock.settings("primary", timeout="5m")})
    yield made
    made.stop()


@pytest.fixture(name="pool")
def pool_fixture():
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        yield pool


class Push:
    """One upload session. Each request may go to another gateway."""

    def __init__(self, user, package="app"):
        self.user, self.name = user, f"{user.login}/{package}"
        self.path = self.relative(user.registry().start_upload(self.name))
        self.id = self.path.partition("?")[0].rpartition("/")[2]

    @staticmethod
    def relative(location):
        return location[location.index("/v2/"):]

    def patch(self, data, gateway=1, **options):
        response = self.user.registry(gateway).call("PATCH", self.path, data=data, **options)
        if response.status_code == 202:
            self.path = self.relative(response.headers["Location"])
        return response

    def close(self, digest, data=b"", gateway=1, **options):
        return self.user.registry(gateway).call("PUT", f"{self.path}&digest={digest}", data=data, **options)

    def status(self):
        return self.user.registry().call("GET", self.path)


def assert_stored(cluster, store, data, digest=None):
    """Does not wait: the response has promised it."""
    digest = digest or digest_of(data)
    assert count_blobs(cluster, "o.stored_at IS NOT NULL AND o.dead_at IS NULL AND b.lost_at IS NULL", [digest]) == 1
    assert digest_of(store.read(key := object_key(cluster, digest))) == digest_of(data)
    etag = store.objects[store.absolute(key)].etag
    assert cluster.query("SELECT etag FROM object WHERE key = %s", key) == [(etag.strip('"'),)]


def assert_unavailable(response):
    assert ok(response, 503).headers["Retry-After"]
    assert "bucket" in response.json()["errors"][0]["message"]


def writes(store):
    return sorted(request.op for request in store.seen(("put", "create", "part", "complete")))


def make_waiting(cluster, digest):
    """Leaves the blob like one from a gateway in another mode, whose copy the keeper has postponed."""
    cluster.query("UPDATE object SET stored_at = NULL, due_at = now() + interval '1 hour' WHERE key = %s",
                  object_key(cluster, digest))


@pytest.mark.parametrize("size", [1, 300_000, 5 * MIB])
@pytest.mark.parametrize("method", ["POST", "PUT", "PATCH"])
def test_small_blob_costs_one_request(cluster, store, user, method, size):
    data = random_bytes(size)
    if method == "POST":
        response = user.registry().call("POST", f"/v2/{user.login}/app/blobs/uploads/?digest={digest_of(data)}",
                                        data=data)
    else:
        push = Push(user)
        if method == "PATCH":
            ok(push.patch(data), 202)
        response = push.close(digest_of(data), data if method == "PUT" else b"", gateway=2)
    ok(response, 201)
    assert_stored(cluster, store, data)
    [request] = store.seen()
    assert request.headers["x-amz-content-sha256"] == hashlib.sha256(data).hexdigest()


def test_empty_blob_has_no_object(store, user):
    digest = user.registry().push_blob(f"{user.login}/app", b"")
    ok(user.registry().call("POST", f"/v2/{user.login}/other/blobs/uploads/?mount={digest}&from={user.login}/app"), 201)
    assert not store.seen()


def test_blob_of_exactly_one_part_is_not_multipart(cluster, store, user):
    data, push = random_bytes(PART), Push(user)
    ok(push.patch(data), 202)
    ok(push.close(digest_of(data)), 201)
    assert_stored(cluster, store, data)
    assert writes(store) == ["put"]


def test_parts_are_equal_and_sent_before_the_closing_request(cluster, store, user):
    sizes = [1, 40 * MIB, 63, 23 * MIB, MIB + 5]
    data, push, offset = random_bytes(sum(sizes)), Push(user), 0
    for number, size in enumerate(sizes):
        ok(push.patch(data[offset:offset + size], gateway=1 + number % 2), 202)
        offset += size
        assert [request.size for request in store.seen("part")] == [PART] * (offset // PART)
    ok(push.close(digest_of(data), gateway=2), 201)
    assert [request.op for request in store.seen()] == ["create", "part", "part", "part", "complete"]
    assert_stored(cluster, store, data)


def test_sha512_digest_that_appears_at_the_end(cluster, store, user):
    data, push = random_bytes(5000), Push(user)
    digest = "sha512:" + hashlib.sha512(data).hexdigest()
    ok(push.patch(data[:3000]), 202)
    with store.refuse(403, "AccessDenied", op="put", key="blobs/"):
        assert_unavailable(push.close(digest, data[3000:]))
    ok(push.close(digest, data[3000:], gateway=2), 201)
    assert_stored(cluster, store, data, digest)


def test_wrong_digest_sends_nothing(store, user):
    push = Push(user)
    ok(push.close(digest_of(b"other"), b"bytes"), 400)
    ok(push.status(), 404)
    assert not store.seen()


@pytest.mark.parametrize("gateway", [1, 2])
@pytest.mark.parametrize("form", ["empty", "body", "range", "chunked"])
def test_upload_can_be_closed_again_after_a_failure(cluster, store, user, form, gateway):
    """Gateway 1 has cached the session as it was before the first attempt."""
    data, push = random_bytes(4096), Push(user)
    with store.refuse(403, "AccessDenied", op="put", key="blobs/"):
        assert_unavailable(push.close(digest_of(data), data, gateway=2))
    assert not user.registry().has_blob(push.name, digest_of(data))
    assert ok(push.status(), 204).headers["Range"] == "0-4095"
    body = {"empty": b"", "chunked": iter([data])}.get(form, data)
    headers = {"Content-Range": "0-4095"} if form == "range" else {}
    for _ in range(2):  # the second time as after a lost response
        ok(push.close(digest_of(data), body, gateway, headers=headers), 201)
    assert_stored(cluster, store, data)


def test_failed_monolithic_post_leaves_no_session(cluster, store, user):
    data, before = random_bytes(100), cluster.query("SELECT max(gen) FROM instance")[0][0] or 0
    with store.refuse(403, "AccessDenied", op="put", key="blobs/"):
        assert_unavailable(
            user.registry().call("POST", f"/v2/{user.login}/app/blobs/uploads/?digest={digest_of(data)}", data=data))
    assert not cluster.query("SELECT FROM upload WHERE gen > %s", before)


def test_failed_parts_do_not_interrupt_the_body(cluster, store, user):
    data, push = random_bytes(PART + 9 * MIB), Push(user)
    with store.refuse(403, "AccessDenied", op="part"):
        assert_unavailable(push.close(digest_of(data), data))
    store.lose_response(op="complete")
    ok(push.close(digest_of(data), data, gateway=2), 201)
    assert_stored(cluster, store, data)
    assert len(store.seen("create")) == 1 and not store.uploads()


def test_multipart_upload_that_the_store_has_dropped_starts_again(cluster, store, user):
    data, push = random_bytes(PART + 1), Push(user)
    ok(push.patch(data), 202)
    store.multipart.clear()
    ok(push.close(digest_of(data)), 201)
    assert_stored(cluster, store, data)


def test_slow_down_is_retried(cluster, store, user):
    with store.refuse(op="put", key="blobs/", times=2):
        user.registry().push_blob(f"{user.login}/app", data := random_bytes(100))
    assert [request.status for request in store.seen()] == [503, 503, 200]
    assert_stored(cluster, store, data)


def test_seal_admits_one_of_two_writers(cluster, store, user, pool):
    first, second, push = random_bytes(1000), random_bytes(1000), Push(user)
    with store.hold(op="put", key="blobs/") as held:
        closing = pool.submit(push.close, digest_of(first), first, 2)
        held.wait()
        for gateway in (1, 2):
            ok(push.close(digest_of(second), second, gateway), 416)
            ok(push.close(digest_of(first + second), second, gateway, headers={"Content-Range": "1000-1999"}), 416)
            response = ok(push.patch(second, gateway, headers={"Content-Range": "1000-1999"}), 416)
            assert "already closed it" in response.json()["errors"][0]["message"]
    ok(closing.result(), 201)
    assert_stored(cluster, store, first)
    assert writes(store) == ["put"]


def test_concurrent_closing_requests_both_succeed(cluster, store, user, pool):
    data, push = random_bytes(1000), Push(user)
    with store.hold(op="put", key="blobs/") as held:
        closing = pool.submit(push.close, digest_of(data), data)
        held.wait()
        ok(push.close(digest_of(data), data, 2), 201)
    ok(closing.result(), 201)
    assert_stored(cluster, store, data)


def test_concurrent_pushes_of_one_blob_leave_one_object(cluster, store, user, pool):
    data = random_bytes(1000)
    with store.hold(op="put", key="blobs/") as held:
        closing = pool.submit(Push(user).close, digest_of(data), data)
        late = held.wait().key
        ok(Push(user, "other").close(digest_of(data), data, 2), 201)
    ok(closing.result(), 201)
    wait_for("the second object is deleted", lambda: store.seen("delete", late))
    assert_stored(cluster, store, data)


def test_push_of_a_stored_blob_only_checks_its_object(cluster, store, user):
    user.registry().push_blob(f"{user.login}/app", data := random_bytes(1000))
    user.registry(2).push_blob(f"{user.login}/other", data)
    assert [request.op for request in store.seen()] == ["put", "head"]
    assert_stored(cluster, store, data)


class Reuse:
    """An image, and each kind of request that acknowledges its layer without receiving it."""

    ROUTES = ("mount", "repeat", "manifest", "index")

    def __init__(self, user):
        self.data, self.push, self.registry = random_bytes(1000), Push(user), user.registry()
        self.digest, self.name = digest_of(self.data), self.push.name
        ok(self.push.close(self.digest, self.data), 201)
        self.image = self.registry.push_image(self.name, "v1", [self.data])

    def mount(self):
        return self.registry.call("POST", f"/v2/{self.name}-2/blobs/uploads/?mount={self.digest}&from={self.name}")

    def repeat(self):
        return self.push.close(self.digest)

    def upload(self):
        return Push(self.push.user).close(self.digest, self.data)

    def manifest(self):
        return self.registry.put_manifest(self.name, "v2", self.image)

    def index(self):
        entry = {"mediaType": MANIFEST, "digest": digest_of(self.image), "size": len(self.image)}
        index = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": [entry]}).encode()
        return self.registry.put_manifest(self.name, "all", index, INDEX)


@pytest.mark.parametrize("route", [*Reuse.ROUTES, "upload"])
@pytest.mark.parametrize("state", ["waiting", "missing", "changed"])
def test_reused_hot_blob_is_written_to_the_bucket_before_the_201(cluster, store, user, state, route):
    reuse = Reuse(user)
    if state == "waiting":
        make_waiting(cluster, reuse.digest)
    (store.corrupt if state == "changed" else store.delete)(object_key(cluster, reuse.digest))
    assert reuse.registry.has_blob(reuse.name, reuse.digest)
    ok(getattr(reuse, route)(), 201)
    assert_stored(cluster, store, reuse.data)


@pytest.mark.parametrize("route, missing, changed", [
    ("mount", 202, 202), ("repeat", 404, 404), ("manifest", 404, 503), ("index", 404, 503)])
def test_reused_cold_blob_with_a_damaged_object_must_be_uploaded(cluster, store, user, route, missing, changed):
    for damage, status in ((store.delete, missing), (store.corrupt, changed)):
        reuse = Reuse(user)
        key = object_key(cluster, reuse.digest)
        cluster.query("UPDATE object SET used_at = now() - interval '1 year' WHERE key = %s", key)
        wait_until_cold(cluster, reuse.digest)
        ok(getattr(reuse, route)(), 201)
        damage(key)
        ok(getattr(reuse, route)(), status)
        assert not reuse.registry.has_blob(reuse.name, reuse.digest)
        ok(reuse.upload(), 201)
        ok(getattr(reuse, route)(), 201)
        assert_stored(cluster, store, reuse.data)


def test_push_replaces_an_imported_object_only_while_the_disks_have_its_blob(cluster, store, user):
    reuse = Reuse(user)
    [(gen,)] = cluster.query("WITH o AS (UPDATE object SET id = -id, key = '/old/absent' WHERE key = %s RETURNING id)"
                             " UPDATE blob SET object = o.id FROM o WHERE object = -o.id RETURNING gen",
                             object_key(cluster, reuse.digest))
    last_byte = f"UPDATE chunk SET len = len + %s WHERE gen = {gen}"
    cluster.query(last_byte, -1)  # the blob cannot be read
    ok(reuse.mount(), 202)
    assert object_key(cluster, reuse.digest) == "/old/absent"
    cluster.query(last_byte, 1)
    ok(reuse.mount(), 201)
    assert_stored(cluster, store, reuse.data)


@pytest.mark.parametrize("state", ["cold", "lost"])
def test_push_replaces_the_object_of_a_blob_without_chunks(cluster, store, user, state):
    registry, name = user.registry(), f"{user.login}/app"
    digest = registry.push_blob(name, data := random_bytes(1000))
    old = object_key(cluster, digest)
    store.delete(old)
    cluster.query("WITH o AS (UPDATE object SET cold = true WHERE key = %s RETURNING id) UPDATE blob SET cold = true,"
                  " lost_at = CASE WHEN %s THEN now() END WHERE object = (SELECT id FROM o)", old, state == "lost")
    registry.push_blob(name, data)
    assert_stored(cluster, store, data)
    assert count_blobs(cluster, "b.cold OR o.cold", [digest]) == 0
    wait_for("the old object is deleted", lambda: store.seen("delete", old))


def test_canceled_upload_leaves_no_multipart_upload(store, user):
    push = Push(user)
    ok(push.patch(bytes(PART + 1)), 202)
    assert store.uploads()
    ok(user.registry().call("DELETE", push.path), 204)
    wait_for("the multipart upload is aborted", lambda: not store.uploads())


def test_cache_fills_and_pull_rules_store_objects(cluster, store, upstream):
    cache, layer = Cache(cluster, upstream), random_bytes(PART + 1)
    registry, name = cache.owner.registry(), f"{cache.org}/app"
    upstream.put_image("app", "v1", layers=[layer])
    with store.hold(op="complete") as held, concurrent.futures.ThreadPoolExecutor(1) as pool:
        pull = pool.submit(registry.blob, name, digest_of(layer))
        held.wait()
        assert count_blobs(cluster, "true", [digest_of(layer)]) == 0
        held.release()
        assert ok(pull.result(), 200).content == layer
    wait_for("the layer is committed", lambda: count_blobs(cluster, "true", [digest_of(layer)]))
    assert_stored(cluster, store, layer)

    rule = Rule(cluster, upstream, "pull")
    image = rule.there.put_image("tool", "v1")
    assert rule.run()["tool"]["state"] == "done"
    assert_stored(cluster, store, image.layers[0])

    store.delete(object_key(cluster, digest_of(image.layers[0])))
    rule.there.put_image("tool", "v2", layers=[image.layers[0], 100])
    assert rule.run()["tool"]["state"] == "done"
    assert_stored(cluster, store, image.layers[0])


def test_cache_relays_without_the_bucket_and_does_not_link_a_waiting_blob(cluster, store, upstream):
    first = CachedLayer(cluster, upstream, 1000)
    with store.refuse(403, "AccessDenied", op="put", key="blobs/") as refused:
        first.pull()
        refused.wait()
        first.assert_nothing_stored()
    wait_for("the cache stores the layer", lambda: first.pull() == "hit")
    first.wait_until_complete()
    make_waiting(cluster, first.digest)
    second = CachedLayer(cluster, upstream, first.data, cache=first.cache, repository="library/other")
    second.pull()
    second.wait_until_complete()
    assert_stored(cluster, store, first.data)


def test_upload_whose_chunks_are_gone_ends_with_404(cluster, store, user):
    data, pushes = random_bytes(1000), [Push(user), Push(user)]
    for push in pushes:
        ok(push.patch(data), 202)
    wipe_disks(cluster)
    cluster.up()
    for push, digest in zip(pushes, (digest_of(data), "sha512:" + hashlib.sha512(data).hexdigest())):
        wait_for("the upload ends", lambda p=push, d=digest: ok(p.close(d), 404, 503).status_code == 404)
        ok(push.status(), 404)
    user.registry().push_blob(pushes[0].name, data)
    assert_stored(cluster, store, data)


# The remaining tests leave gateway 2 with other settings.


def test_unreachable_or_overloaded_bucket_fails_pushes_but_not_hot_pulls(cluster, store, user):
    data, push = random_bytes(100), Push(user)
    digest = user.registry().push_blob(push.name, hot := random_bytes(100))
    cluster.restart("gateway-2", flags=["--bucket.timeout=1s"])
    wait_for_gateways(cluster)
    with store.stopped():
        assert_unavailable(push.close(digest_of(data), data, gateway=2))
        assert ok(user.registry(2).blob(push.name, digest), 200).content == hot
        # Gateway 1, which would retry for five minutes, learns of the outage and rejects uploads at their start.
        wait_for("uploads are accepted",
                 lambda: user.registry().call("POST", f"/v2/{push.name}/blobs/uploads/").status_code == 503)
    user.registry().start_upload(push.name)
    with store.refuse(op="put", key="blobs/"):
        assert_unavailable(push.close(digest_of(data), data, gateway=2))
    ok(push.close(digest_of(data)), 201)
    assert_stored(cluster, store, data)


def test_read_only_bucket_rejects_pushes(cluster, store, user):
    data, push, reuse = random_bytes(1000), Push(user), Reuse(user)
    cluster.restart("gateway-2", flags=["--bucket.read_only=true"])
    wait_for_gateways(cluster)
    reuse.registry = user.registry(2)
    ok(reuse.manifest(), 201)
    store.delete(object_key(cluster, reuse.digest))
    store.requests.clear()
    for response in (reuse.registry.call("POST", f"/v2/{push.name}/blobs/uploads/"), reuse.manifest(), reuse.mount(),
                     push.close(digest_of(data), data, gateway=2)):
        assert "bucket.read_only is set" in ok(response, 503).text
    assert not writes(store)
