"""A layer that a cache does not have is fetched once, streamed while it is stored, and never stored unverified."""

import concurrent.futures
import hashlib

import pytest

from harness.cached_layer import MIB, CachedLayer
from harness.registry import digest_of, ok, random_bytes
from harness.run import wait_for
from harness.upstream import Cache

SHARES_CLUSTER = "workers"
NO_LENGTH = {"Content-Length": None}


def assert_names_upstream(response, upstream, status=503):
    assert upstream.address in ok(response, status).json()["errors"][0]["message"]


def total(cluster, result):
    return sum(cluster.metrics(f"gateway-{number}").get(
        f'packhouse_gateway_cache_requests_total{{result="{result}"}}', 0) for number in (1, 2))


@pytest.mark.parametrize("size", [0, 1, 300_000, 9 * MIB])
def test_miss_is_stored_and_then_served_without_upstream(cluster, upstream, size):
    layer = CachedLayer(cluster, upstream, size)
    misses, hits = total(cluster, "miss"), total(cluster, "hit")
    assert layer.pull() == "miss"
    upstream.stop()
    assert [layer.pull(1), layer.pull(2)] == ["hit", "hit"]
    assert layer.ranges() == [None]
    assert total(cluster, "miss") > misses and total(cluster, "hit") >= hits + 2
    layer.wait_until_complete()


def test_fifty_clients_of_two_gateways_cause_one_request(cluster, upstream):
    layer = CachedLayer(cluster, upstream, 6 * MIB)
    with layer.fault(rate=4 * MIB), concurrent.futures.ThreadPoolExecutor(50) as pool:
        assert "miss" in list(pool.map(layer.pull, [1, 2] * 25))
    assert layer.ranges() == [None] and upstream.count("HEAD", layer.digest) == 0


def test_clients_receive_bytes_before_upstream_has_finished(cluster, upstream):
    layer = CachedLayer(cluster, upstream, 14 * MIB)
    with layer.fault(rate=8 * MIB, stall_after=13 * MIB):
        first = layer.open(1).read(12 * MIB)
        late = [layer.open(gateway).read(MIB) for gateway in (1, 2)]
        resumed = layer.open(2, "1000-").read(MIB)
        stored, tail = ok(layer.get(2, "10-109"), 206), ok(layer.get(2, "-100"), 206)
        assert (stored.content, stored.headers["X-Packhouse-Cache"]) == (layer.data[10:110], "miss")
        assert (tail.content, tail.headers["X-Packhouse-Cache"]) == (layer.data[-100:], "relayed")
        assert tail.headers["Content-Range"] == f"bytes {14 * MIB - 100}-{14 * MIB - 1}/{14 * MIB}"
    for download in (first, *late):
        assert download.finish() == layer.data and download.headers["X-Packhouse-Cache"] == "miss"
    assert resumed.finish() == layer.data[1000:]
    assert layer.ranges() == [None, f"bytes={14 * MIB - 100}-"]


def test_slow_layer_reaches_other_gateways_before_its_first_chunk_is_full(cluster, upstream):
    layer = CachedLayer(cluster, upstream, 3 * MIB)
    with layer.fault(rate=MIB, stall_after=2 * MIB):
        downloads = [layer.open(gateway).read(1000) for gateway in (1, 2)]
    assert [download.finish() for download in downloads] == [layer.data] * 2


@pytest.mark.parametrize("quota", [None, 1])
def test_ranges_of_a_missing_layer(cluster, upstream, quota):
    layer = CachedLayer(cluster, upstream, MIB)
    if quota:
        layer.cache.set_quota(quota)
    with upstream.fault(layer.digest, "GET", ignore_range=True), layer.fault(hang=True, times=0 if quota else 1):
        assert ok(layer.get(1, f"{MIB}-"), 416).headers["Content-Range"] == f"bytes */{MIB}"
        wait_for("the range starts no fill", lambda: quota or layer.ranges())
        joined = ok(layer.get(1, "700000-700009,500000-500009"), 206)
        assert joined.content == layer.data[500000:700010]
        assert joined.headers["Content-Range"] == f"bytes 500000-700009/{MIB}"
    assert ok(layer.get(2, "5-"), 206).content == layer.data[5:]


def test_image_is_completed_after_the_first_client_has_left(cluster, upstream):
    layer = CachedLayer(cluster, upstream, 6 * MIB, 1000, MIB)
    with layer.fault(stall_after=2 * MIB):
        layer.open().read(MIB).response.close()
    layer.wait_until_complete()
    upstream.stop()
    assert layer.cache.owner.registry(2).pull_image(layer.name, layer.image.digest)[1] == layer.image.layers
    assert [upstream.count("GET", digest) for digest in layer.image.layer_digests] == [1, 1, 1]


def test_head_starts_no_fill(cluster, upstream):
    layer = CachedLayer(cluster, upstream, 5000)
    unlisted = upstream.registry.push_blob("library/app", random_bytes(700))
    registry = layer.cache.owner.registry()
    for digest, size in ((layer.digest, "5000"), (unlisted, "700")):
        headers = ok(registry.call("HEAD", f"/v2/{layer.name}/blobs/{digest}"), 200).headers
        assert (headers["Content-Length"], headers["Docker-Content-Digest"]) == (size, digest)
        assert upstream.count("GET", digest) == 0
    assert [upstream.count("HEAD", digest) for digest in (layer.digest, unlisted)] == [0, 1]
    assert not registry.has_blob(layer.name, digest_of(b"unknown"))
    ok(registry.blob(layer.name, "sha256:abc"), 400)


@pytest.mark.parametrize("ignore_range", [False, True])
def test_interrupted_layer_is_resumed(cluster, upstream, ignore_range):
    layer = CachedLayer(cluster, upstream, 6 * MIB)
    layer.fault(ignore_range=ignore_range)
    layer.fault(times=1, cut_after=4 * MIB if ignore_range else 3 * MIB, ignore_range=ignore_range)
    layer.fault(times=1, status=503)
    layer.fault(times=1, cut_after=MIB)
    assert layer.pull() == "miss"
    assert layer.ranges() == [None, f"bytes={MIB}-", f"bytes={MIB}-", f"bytes={4 * MIB}-"]


def test_resume_renews_the_token_and_the_redirect(cluster, upstream):
    layer = CachedLayer(cluster, upstream, 2 * MIB)
    storage = upstream.storage()
    with layer.fault(redirect=storage.url), storage.fault(times=1, stall_after=MIB):
        download = layer.open().read(MIB // 2)
        upstream.tokens.clear()
        other = upstream.storage()
        layer.fault(redirect=other.url)
        storage.stop()
        assert download.finish() == layer.data
    assert other.count("GET") == 1 and len(layer.ranges()) == 2


def test_fill_fails_after_five_tries_without_progress(cluster, upstream):
    layer = CachedLayer(cluster, upstream, 5000)
    with layer.fault(cut_after=1000, ignore_range=True):
        assert_names_upstream(layer.get(), upstream)
    assert layer.ranges() == [None] + ["bytes=1000-"] * 5
    layer.assert_nothing_stored()
    assert layer.pull() == "miss"


@pytest.mark.parametrize("quota", [None, 1])
def test_invalid_response_stores_nothing_and_names_upstream(cluster, upstream, quota):
    layer = CachedLayer(cluster, upstream, 5000)
    if quota:
        layer.cache.set_quota(quota)
    for fault in ({"corrupt": True}, {"extra": 1}, {"extra": 1, "headers": NO_LENGTH},
                  {"headers": {"Content-Length": 4999}}, {"status": 200, "body": b"<html>Sign in</html>"},
                  {"status": 206, "body": b"x", "headers": {"Content-Range": "bytes 7-7/5000"}}):
        with layer.fault(**fault):
            assert_names_upstream(layer.get(), upstream)
        layer.assert_nothing_stored()
    assert layer.pull() == ("relayed" if quota else "miss")


@pytest.mark.parametrize("quota", [None, 1])
def test_corrupt_layer_is_cut_off_for_every_client(cluster, upstream, quota):
    layer = CachedLayer(cluster, upstream, 3 * MIB)
    if quota:
        layer.cache.set_quota(quota)
    with layer.fault(corrupt=True):
        with layer.fault(corrupt=True, rate=MIB, stall_after=3 * MIB - 10):
            downloads = [layer.open(gateway).read(1000) for gateway in (1, 2)]
        assert all(len(download.finish()) < 3 * MIB for download in downloads)
        if not quota:
            assert_names_upstream(layer.get(1, f"{3 * MIB - 1}-"), upstream)  # as docker resumes
    layer.assert_nothing_stored()
    assert layer.pull() == ("relayed" if quota else "miss")


@pytest.mark.parametrize("quota", [None, 1])
@pytest.mark.parametrize("headers", [{}, NO_LENGTH])
def test_blob_that_no_manifest_lists(cluster, upstream, headers, quota):
    layer = CachedLayer(cluster, upstream, 1000)
    if quota:
        layer.cache.set_quota(quota)
    layer.data = random_bytes(5 * MIB)
    layer.digest = upstream.registry.push_blob("library/app", layer.data)
    with layer.fault(headers=headers):
        assert [layer.pull(), layer.pull()] == (["relayed"] * 2 if quota else ["miss", "hit"])
    assert ok(layer.get(2, "-10"), 206).content == layer.data[-10:]


def test_sha512_blob_of_a_package_that_is_not_cached_yet(cluster, upstream):
    cache, data = Cache(cluster, upstream), random_bytes(MIB)
    digest = "sha512:" + hashlib.sha512(data).hexdigest()
    with upstream.fault(digest, status=200, body=data):
        for result in ("miss", "hit"):
            response = ok(cache.owner.registry().blob(f"{cache.org}/library/app", digest), 200)
            assert (response.content, response.headers["X-Packhouse-Cache"]) == (data, result)


def test_layer_above_the_size_limit_is_rejected(cluster, upstream):
    layer, digest = CachedLayer(cluster, upstream, 1000), digest_of(b"huge")
    with upstream.fault(digest, headers={"Content-Length": str(1 << 50)}, status=200, body=b"x"):
        assert "gateway.blob_max" in ok(layer.get(digest=digest), 503).text


def test_upstream_errors_are_reported(cluster, upstream):
    layer = CachedLayer(cluster, upstream, 1000)
    for fault, status in (({"status": 404}, 404), ({"status": 500}, 503),
                          ({"status": 429, "headers": {"Retry-After": "7"}}, 429)):
        with layer.fault(**fault):
            assert_names_upstream(layer.get(), upstream, status)
    assert layer.pull() == "miss"  # a rate limit pauses only manifests


def test_layer_of_another_package_is_linked_once_upstream_confirms_it(cluster, upstream):
    first = CachedLayer(cluster, upstream, MIB)
    first.pull()
    second = CachedLayer(cluster, upstream, first.data, cache=first.cache, repository="library/other")
    assert [second.pull(), second.pull()] == ["miss", "hit"]
    assert (upstream.count("GET", first.digest), upstream.count("HEAD", "other/blobs/" + first.digest)) == (1, 1)
    second.wait_until_complete()
    third = CachedLayer(cluster, upstream, 1000, cache=first.cache, repository="library/third")
    ok(third.get(digest=first.digest), 404)


def test_manifest_cannot_name_a_layer_of_another_account(cluster, upstream, user):
    layer = CachedLayer(cluster, upstream, 5000)
    user.registry().push_image(f"{user.login}/secret", "v1", [layer.data])
    with upstream.fault(layer.digest, status=404):
        ok(layer.get(), 404)
    assert layer.pull() == "miss" and len(layer.ranges()) == 2


def test_public_package_takes_only_layers_that_upstream_gives_to_everybody(cluster, upstream):
    layer = CachedLayer(cluster, upstream, 5000, visibility="public", **upstream.login)
    upstream.private.add("library/app")
    upstream.tokens.clear()
    ok(cluster.anonymous().blob(layer.name, layer.digest), 404)
    assert layer.ranges() == []
    upstream.private.clear()
    upstream.tokens.clear()
    assert ok(cluster.anonymous().blob(layer.name, layer.digest), 200).content == layer.data
    assert [(request.method, request.login) for request in upstream.seen(None, layer.digest)] == [
        ("HEAD", False), ("GET", True)]


def test_layer_of_unknown_size_that_outgrows_the_quota_is_relayed_to_its_end(cluster, upstream):
    layer = CachedLayer(cluster, upstream, 1000)
    layer.data = random_bytes(12 * MIB)
    layer.digest = upstream.registry.push_blob("library/app", layer.data)
    layer.cache.set_quota(10 * MIB)
    with layer.fault(headers=NO_LENGTH):
        assert layer.pull() in ("miss", "relayed")
    assert len(layer.ranges()) == 2
    layer.assert_nothing_stored()


def test_new_fill_removes_old_and_abandoned_ones(cluster, upstream):
    layer = CachedLayer(cluster, upstream, 1000)
    cluster.query("SELECT fill_claim(%s, p.id, 1::smallint, sha256('abandoned'), -1, '0', '1 day', '1 hour') "
                  "FROM package p JOIN remote r ON r.account_id = p.namespace_id WHERE r.id = %s",
                  layer.cache.id, layer.cache.id)
    cluster.query("UPDATE fill SET claimed_until = '2000-01-01' WHERE remote_id = %s", layer.cache.id)
    layer.pull()
    assert cluster.query("SELECT digest::text FROM fill WHERE remote_id = %s", layer.cache.id) == [
        ("\\x" + layer.digest[7:],)]
    assert layer.count("SELECT count(*) FROM upload WHERE package_id IN (TABLE mine)") == 0


def test_refusal_by_a_redirect_target_is_not_a_missing_blob(cluster, upstream):
    layer, storage = CachedLayer(cluster, upstream, 1000), upstream.storage()
    with layer.fault(redirect=storage.url), storage.fault(status=403):
        assert_names_upstream(layer.get(), upstream)


def test_resume_continues_after_error_responses(cluster, upstream):
    layer = CachedLayer(cluster, upstream, 2 * MIB)
    layer.fault(times=3, status=503)
    layer.fault(times=1, cut_after=MIB)
    assert layer.pull() == "miss" and layer.ranges() == [None] + [f"bytes={MIB}-"] * 4


@pytest.mark.parametrize("rejection", ["status", "redirect"])
def test_get_replaces_a_rejected_head(cluster, upstream, rejection):
    """An object store rejects HEAD for a URL that was signed for GET."""
    storage = upstream.storage()
    storage.fault(status=403)
    upstream.fault("/blobs/", "HEAD", **{"status": {"status": 405}, "redirect": {"redirect": storage.url}}[rejection])
    first = CachedLayer(cluster, upstream, 5000, visibility="public", **upstream.login)
    assert first.pull() == "miss"
    assert [request.login for request in upstream.seen("GET", first.digest)] == [False, True]
    second = CachedLayer(cluster, upstream, first.data, cache=first.cache, repository="library/other")
    assert [second.pull(), second.pull()] == ["miss", "hit"]
    upstream.registry.push_blob("library/secret", first.data)
    upstream.private.add("library/secret")
    ok(cluster.anonymous().blob(f"{first.cache.org}/library/secret", first.digest), 401)


def test_rejected_head_requests_do_not_pause_the_repository(cluster, upstream):
    layer, storage = CachedLayer(cluster, upstream, 1000), upstream.storage()
    unlisted = upstream.registry.push_blob("library/app", random_bytes(700))
    registry = layer.cache.owner.registry
    with storage.fault(status=403, hang=True) as held, concurrent.futures.ThreadPoolExecutor(8) as pool:
        upstream.fault(unlisted, "HEAD", redirect=storage.url)
        probes = [pool.submit(registry().has_blob, layer.name, unlisted) for _ in range(8)]
        wait_for("not all probes have arrived", lambda: storage.count("HEAD") == 8)
        with upstream.fault(unlisted, "GET", hang=True):
            held.end()
            wait_for("not all probes fall back", lambda: upstream.count("GET", unlisted) == 8)
            assert layer.pull() == "miss"
        assert all(probe.result() for probe in probes)


def test_conditional_request_for_a_missing_layer_fetches_nothing(cluster, upstream):
    layer = CachedLayer(cluster, upstream, 1000)
    for digest, status in ((layer.digest, 304), (digest_of(b"unknown"), 404)):
        ok(layer.cache.owner.registry().blob(layer.name, digest, headers={"If-None-Match": f'"{digest}"'}), status)
        assert upstream.count("GET", digest) == 0


def test_lost_layer_is_fetched_again(cluster, upstream):
    layer = CachedLayer(cluster, upstream, 2 * MIB)
    layer.pull()
    cluster.query("UPDATE blob SET lost_at = now() WHERE digest = %s", bytes.fromhex(layer.digest[7:]))
    assert [layer.pull(), layer.pull(2)] == ["miss", "hit"] and len(layer.ranges()) == 2
