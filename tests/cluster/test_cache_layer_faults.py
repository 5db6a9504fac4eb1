"""A pull through a cache survives the failure of a gateway, of storage and of the database's writes."""

import concurrent.futures
import contextlib
import itertools
import signal

import pytest

from harness.cached_layer import MIB, CachedLayer
from harness.cluster import children_of, is_alive
from harness.failpoints import Failpoints, require_failpoints
from harness.memory import Watch, anonymous_of
from harness.registry import digest_of, ok
from harness.run import wait_for
from harness.upstream import Cache
from harness.whole import check, wait_for_gateways

TAKES_LONG = True
BUDGET = 16 * MIB
ERR_UNAVAILABLE = -1001


@pytest.fixture(scope="module")
def failpoint_directory():
    with contextlib.closing(Failpoints()) as made:
        yield made


@pytest.fixture(scope="module")
def cluster(start_cluster, failpoint_directory):  # pylint: disable=unused-argument # it must exist first
    made = start_cluster(storage=3, gateways=2, workers=1, settings={
        "gateway.remote_networks": "127.0.0.1", "buffers.budget": BUDGET, "gateway.drain_timeout": "5m",
        "gateway.manifest_max": "128K"})
    yield made
    status, findings = check(made)
    assert status == 0, findings
    made.stop()


@pytest.fixture
def points(cluster, failpoint_directory):
    require_failpoints(cluster)
    return failpoint_directory


def revive(cluster):
    cluster.up()
    wait_for_gateways(cluster)


@pytest.mark.large
def test_32_concurrent_fills_stay_within_the_buffer_budget(cluster, upstream):
    layer = CachedLayer(cluster, upstream, *[4 * MIB] * 32)
    [worker] = children_of(cluster.pid("gateway-1"))
    before = anonymous_of(worker)
    with Watch(cluster) as memory, concurrent.futures.ThreadPoolExecutor(32) as pool:
        with upstream.fault("/blobs/", "GET", stall_after=3 * MIB):
            pulls = [pool.submit(layer.get, digest=digest) for digest in layer.image.layer_digests]
            wait_for("not all fills run at once",
                     lambda: sum(request.sent == 3 * MIB for request in upstream.seen("GET", "/blobs/")) == 32)
        assert [digest_of(pull.result().content) for pull in pulls] == layer.image.layer_digests
    assert {pull.result().headers["X-Packhouse-Cache"] for pull in pulls} == {"miss"}
    assert [upstream.count("GET", digest) for digest in layer.image.layer_digests] == [1] * 32
    print(f"the worker grew by {(memory.peak[f'gateway-1/{worker}'] - before) / MIB:.1f} MiB")
    memory.check(before + BUDGET + 16 * MIB, [f"gateway-1/{worker}"])


@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGTERM])
def test_other_gateway_continues_the_fill_from_the_recorded_byte(cluster, upstream, how):
    layer, gateway = CachedLayer(cluster, upstream, 14 * MIB), cluster.pid("gateway-1")
    with layer.fault(times=1, rate=8 * MIB, stall_after=13 * MIB):
        first = layer.open(1).read(12 * MIB)
        second = layer.open(2).read(MIB)
        first.response.close()
        cluster.kill("gateway-1", how)
        wait_for("the fill keeps the gateway running", lambda: not is_alive(gateway))
        assert second.finish() == layer.data
    whole, rest = layer.ranges()
    assert whole is None and MIB <= int(rest.removeprefix("bytes=").removesuffix("-")) <= 13 * MIB
    revive(cluster)
    assert layer.pull(1) == "hit"


def test_fill_that_died_before_its_commit_needs_no_further_request(cluster, upstream, points):
    layer = CachedLayer(cluster, upstream, MIB)
    points.set("gateway.append.done", "crash once")
    with contextlib.suppress(OSError):
        layer.get(1)
    points.wait_for_crash("gateway.append.done")
    points.release("gateway.append.done")
    complete = layer.recorded() == MIB  # unless a slow machine has closed the first chunk early
    cluster.query("UPDATE fill SET claimed_until = now() WHERE status = 0")
    assert layer.pull(2) == "miss" and len(layer.ranges()) == (1 if complete else 2)
    revive(cluster)


def test_gateway_that_has_lost_its_lease_follows_the_new_holder(cluster, upstream, points):
    layer = CachedLayer(cluster, upstream, 3 * MIB)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        with points.pause("gateway.append.before"):
            first = pool.submit(layer.pull, 1)
            points.wait("gateway.append.before")
            second = pool.submit(layer.pull, 2)
            wait_for("no takeover", lambda: second.done() or cluster.query(
                "UPDATE fill SET claimed_until = now() WHERE status = 0 AND claim = 1"))
        assert [first.result(), second.result()] == ["miss", "miss"]
    assert layer.ranges() == [None, None]


@pytest.mark.parametrize("corrupt", [False, True])
def test_failure_to_store_turns_running_responses_into_verified_relays(cluster, upstream, points, corrupt):
    """A stalled fill may not have recorded its last four chunks, so the corrupt byte must precede them."""
    layer = CachedLayer(cluster, upstream, 34 * MIB)
    with layer.fault(times=1, rate=8 * MIB, stall_after=33 * MIB, corrupt=corrupt):
        downloads = [layer.open(1).read(33 * MIB - 1), layer.open(2).read(MIB)]
        wait_for("the middle is not recorded", lambda: layer.recorded() > 17 * MIB)
        points.set("gateway.append.before", f"error {ERR_UNAVAILABLE}")
    try:
        received = [download.finish() for download in downloads]
    finally:
        points.release("gateway.append.before")
    # A response is complete only if it is correct.
    assert len(received[0]) < 34 * MIB if corrupt else received == [layer.data] * 2
    assert len(received[1]) < 34 * MIB or received[1] == layer.data
    layer.assert_nothing_stored()
    assert layer.pull() == "miss"


def test_read_only_registry_relays(cluster, upstream):
    layer = CachedLayer(cluster, upstream, MIB)
    ok(cluster.admin("POST", "manage/v1/read-only", {"enabled": True}), 200)
    try:
        assert [layer.pull(1), layer.pull(2)] == ["relayed"] * 2
    finally:
        ok(cluster.admin("POST", "manage/v1/read-only", {"enabled": False}), 200)
    layer.assert_nothing_stored()
    wait_for("layers are still relayed", lambda: layer.pull() == "hit")


def test_registry_with_an_unadopted_database_relays(cluster, upstream):
    layer = CachedLayer(cluster, upstream, MIB)
    cluster.query("UPDATE cluster SET adopted_system = adopted_system + 1")
    try:
        assert [layer.pull(1), layer.pull(2)] == ["relayed"] * 2
    finally:
        cluster.query("UPDATE cluster SET adopted_system = adopted_system - 1")  # `adopt` would compare all partitions
    wait_for("layers are still relayed", lambda: layer.pull() == "hit")


def test_registry_without_a_write_quorum_relays(cluster, upstream):
    layer = CachedLayer(cluster, upstream, MIB)
    cluster.kill("storage-1")
    cluster.kill("storage-2")
    wait_for("the gateway has a quorum", lambda: cluster.metrics()["packhouse_process_store_nodes_up"] == 1)
    assert layer.pull() == "relayed"
    layer.assert_nothing_stored()
    revive(cluster)
    assert layer.pull() == "miss"


def test_deleting_the_package_does_not_fail_a_running_pull(cluster, upstream):
    layer = CachedLayer(cluster, upstream, 3 * MIB)
    with layer.fault(times=1, stall_after=2 * MIB):
        download = layer.open().read(MIB)
        ok(layer.cache.owner.ask("DELETE", f"orgs/{layer.cache.org}/packages/container/library%2Fapp"), 204)
    assert download.finish() == layer.data
    assert layer.pull() == "miss"


def test_large_manifests_do_not_pile_up_behind_their_configs(cluster, upstream):
    cache, numbers = Cache(cluster, upstream), itertools.count()

    def put_image():
        name = f"app{next(numbers)}"
        upstream.put_image(name, "v1", annotations={"padding": "x" * 110_000})
        return name

    def pull(name):
        return cache.owner.registry().manifest(f"{cache.org}/{name}", "v1").headers.get("X-Packhouse-Cache")

    def relayed_without_its_config():
        """Fails if the machine is so slow that the first four have stopped waiting for their configs."""
        *first, last = (put_image() for _ in range(5))
        with concurrent.futures.ThreadPoolExecutor(4) as pool, upstream.fault("/blobs/", "GET", hang=True):
            pool.map(pull, first)
            wait_for("the configs are not requested", lambda: all(upstream.count("GET", f"/{n}/blobs/") for n in first))
            return pull(last) == "relayed" and not upstream.count("GET", f"/{last}/blobs/") and last

    name = wait_for("a fifth manifest waits for its config", relayed_without_its_config, 120)
    wait_for("the manifest is not stored later", lambda: pull(name) in ("miss", "hit"), 120)


def test_manifest_is_relayed_if_its_config_hangs(cluster, upstream):
    cache, image = Cache(cluster, upstream), upstream.put_image("app", "v1")

    def pull(gateway):
        response = ok(cache.owner.registry(gateway).manifest(f"{cache.org}/app", "v1"), 200)
        assert response.content == image.manifest
        return response.headers["X-Packhouse-Cache"]

    with concurrent.futures.ThreadPoolExecutor(2) as pool, upstream.fault("/blobs/", "GET", hang=True):
        assert list(pool.map(pull, (1, 2))) == ["relayed"] * 2
    assert pull(1) == "miss"
    wait_for("relayed pulls are not recorded", lambda: [
        one["pull_count"] for one in cache.owner.get(f"orgs/{cache.org}/pull-records?package=app")["records"]] == [3])


def test_download_outlasts_a_restart_of_upstream_and_pauses_nothing(cluster, upstream):
    layer = CachedLayer(cluster, upstream, 2 * MIB)

    def failures():
        return cluster.metrics()['packhouse_gateway_remote_requests_total{outcome="unreachable"}']

    before = failures()
    with layer.fault(times=1, stall_after=MIB):
        download = layer.open().read(MIB // 2)
        upstream.stop()
    wait_for("the download gives up", lambda: failures() >= before + 6, 60)
    status = layer.cache.status()
    upstream.start()
    assert (status["state"], status["rests_until"]) == ("unreachable", None)
    assert download.finish() == layer.data


def test_miss_ends_a_pause_once_upstream_is_back(cluster, upstream):
    for tag in ("stored", "new"):
        upstream.put_image("app", tag)
    cache = Cache(cluster, upstream, max_age=0)

    def get(tag, gateway=1):
        return cache.owner.registry(gateway).manifest(f"{cache.org}/app", tag)

    ok(get("stored"), 200)
    cluster.query("UPDATE remote SET state = 1, message = 'secret/app failed', rests_until = now() + interval '1 hour'"
                  " WHERE id = %s", cache.id)
    upstream.requests.clear()
    warning = ok(get("stored"), 200).headers["Warning"]
    assert f"{upstream.address} is unavailable" in warning and "secret" not in warning and not upstream.requests
    assert cache.status()["message"] == "secret/app failed"
    with concurrent.futures.ThreadPoolExecutor(1) as pool, upstream.fault("/manifests/", hang=True):
        probe = pool.submit(get, "new")
        wait_for("no request is let through", lambda: upstream.count(None, "/manifests/new"), 60)
        refusal = ok(get("other"), 503)
        assert refusal.headers["Retry-After"] == "3" and "secret" not in refusal.text
        assert not upstream.count(None, "/manifests/other")
    ok(probe.result(), 200)
    assert cache.status()["rests_until"] is None
    assert ok(get("stored", 2), 200).headers["X-Packhouse-Cache"] == "revalidated"


def test_layer_is_relayed_if_its_package_cannot_be_created(cluster, upstream):
    cache, data = Cache(cluster, upstream), b"a layer"
    digest = upstream.registry.push_blob("refused", data)
    cluster.query("ALTER TABLE package ADD CONSTRAINT refused CHECK (name <> 'refused')")
    try:
        response = ok(cache.owner.registry().blob(f"{cache.org}/refused", digest), 200)
    finally:
        cluster.query("ALTER TABLE package DROP CONSTRAINT refused")
    assert (response.content, response.headers["X-Packhouse-Cache"]) == (data, "relayed")
