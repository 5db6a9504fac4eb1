"""The gateway's chunk cache. With one replica there are no hedged reads, so the daemon's byte counts are exact."""

import concurrent.futures
import os
import shutil

import pytest

from harness.chunk_cache import MIB, SETTINGS, SIZE, CachedBlobs
from harness.problems import wait_for_no_problem, wait_for_problem
from harness.registry import digest_of, ok, random_bytes
from harness.run import run, wait_for

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, keys=True, settings=SETTINGS)
    yield made
    made.stop()
    assert not [*made.dir.glob("cache/*/*.chunk")], "a stopped gateway deletes its cache"


@pytest.fixture
def blobs(cluster):
    return CachedBlobs(cluster)


def warm(blobs, digest):
    wait_for("pulls still read from the daemon", lambda: blobs.fetched_by_pull(digest) == 0)


def test_concurrent_pulls_fetch_each_chunk_once(blobs):
    size = 13 * MIB + 5
    digest = blobs.push(size)
    before, fills = blobs.sent_by_daemons(), blobs.metric('chunks_total{result="fill"}')
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(blobs.pull, [digest] * 12))
    assert blobs.sent_by_daemons() - before == size
    assert blobs.metric('chunks_total{result="fill"}') - fills == 4


def test_a_stalled_client_does_not_keep_fetched_chunks_in_memory(blobs):
    """Runs while the cache has space, so that no new file is evicted."""
    digest = blobs.push(32 * MIB)
    before, fills, files = blobs.sent_by_daemons(), blobs.metric('chunks_total{result="fill"}'), {*blobs.files()}
    response = blobs.user.registry().blob(blobs.name, digest, stream=True)
    wait_for("fetched chunks are not written", lambda: 2 <= len({*blobs.directory.glob("*.chunk")} - files)
             == blobs.metric('chunks_total{result="fill"}') - fills)
    same = ok(response, 200).content == blobs.contents[digest]
    assert same
    assert blobs.sent_by_daemons() - before == 32 * MIB


def test_ranges_use_the_cache_but_short_ones_do_not_fill_it(blobs):
    digest = blobs.push(9 * MIB)
    ranges = [(70_000, 300_000), (MIB - 70_000, MIB + 70_000), (4 * MIB - 1, 4 * MIB), (9 * MIB - 1, 9 * MIB - 1)]

    def fetched_by(wanted):
        before = blobs.sent_by_daemons()
        for first, last in wanted:
            response = blobs.user.registry().blob(blobs.name, digest, headers={"Range": f"bytes={first}-{last}"})
            same = ok(response, 206).content == blobs.contents[digest][first:last + 1]
            assert same, (first, last)
        return blobs.sent_by_daemons() - before

    assert 0 < fetched_by(ranges) < MIB
    assert fetched_by([(70_001, 9 * MIB - 2)]) == 9 * MIB
    assert fetched_by(ranges) == 0


def test_a_large_pull_keeps_the_hot_set_and_the_size_limit(blobs):
    hot = blobs.push(10 * MIB)
    blobs.pull(hot)
    blobs.pull(hot)
    blobs.pull(blobs.push(SIZE + 16 * MIB))
    wait_for("the cache exceeds its size", lambda: sum(map(len, blobs.files().values())) <= SIZE)
    assert any(data == blobs.contents[hot][:4 * MIB] for data in blobs.files().values())
    assert blobs.fetched_by_pull(hot) == 0


def count_chunks(blobs, action, *arguments):
    """The hits and the fills that the action causes."""
    names = ['chunks_total{result="hit"}', 'chunks_total{result="fill"}']
    before = [*map(blobs.metric, names)]
    action(*arguments)
    return [blobs.metric(name) - count for name, count in zip(names, before)]


def test_a_large_layer_enters_at_its_second_pull_and_stays_partly_cached(blobs):
    digest, capacity = blobs.push(2 * SIZE), SIZE // (4 * MIB)

    def pull_with_interruption():
        registry = blobs.user.registry()
        with registry.blob(blobs.name, digest, stream=True) as response:
            head = response.raw.read(9 * MIB)
        tail = ok(registry.blob(blobs.name, digest, headers={"Range": f"bytes={len(head)}-"}), 206).content
        assert digest_of(head + tail) == digest

    def hits_without_fills():
        hits, fills = count_chunks(blobs, blobs.pull, digest)
        return hits >= 0.8 * capacity and fills == 0

    assert count_chunks(blobs, pull_with_interruption) == [0, 0]
    assert count_chunks(blobs, blobs.pull, digest)[1] > 0
    wait_for("every pull rewrites the cache", hits_without_fills)


def test_concurrent_pulls_share_a_new_large_layer_in_a_full_cache(blobs):
    """The clients read in lockstep. Only the first one's head start is fetched twice."""
    digest, before = blobs.push(2 * SIZE), blobs.sent_by_daemons()
    streams = [blobs.user.registry().blob(blobs.name, digest, stream=True).raw for _ in range(4)]
    for at in range(0, 2 * SIZE, MIB):
        assert all(stream.read(MIB) == blobs.contents[digest][at:at + MIB] for stream in streams)
    assert blobs.sent_by_daemons() - before < 1.5 * 2 * SIZE


def require_direct_io(directory):
    try:
        os.close(os.open(directory / "packhouse.ports", os.O_RDONLY | os.O_DIRECT))
    except OSError:
        pytest.skip("the cluster's file system has no direct I/O")


def test_only_the_first_two_reads_of_a_piece_bypass_the_daemons_page_cache(blobs):
    require_direct_io(blobs.cluster.dir)
    registry, length = blobs.user.registry(), 7 * MIB // 4  # ends with a full piece, and is too short to be cached

    def read_directly(digest):
        metric = "packhouse_storage_direct_read_bytes_total"
        before = blobs.cluster.metrics("storage-1")[metric]
        response = registry.blob(blobs.name, digest, headers={"Range": f"bytes=0-{length - 1}"})
        same = ok(response, 206).content == blobs.contents[digest][:length]
        assert same
        return blobs.cluster.metrics("storage-1")[metric] - before

    # A worker uses the bulk port until it has connected to the read port.
    wait_for("no first read is direct", lambda: read_directly(blobs.push(4 * MIB)) == MIB)
    assert [read_directly([*blobs.contents][-1]) for _ in range(3)] == [MIB, 0, 0]


def test_permissions_and_deletion_apply_to_cached_blobs(blobs):
    digest = blobs.push(MIB)
    warm(blobs, digest)
    stranger = blobs.cluster.new_user()
    ok(stranger.registry().blob(blobs.name, digest), 403)
    stranger.registry().push_blob(f"{stranger.login}/app", b"another blob")
    ok(stranger.registry().blob(f"{stranger.login}/app", digest), 404)
    ok(blobs.user.registry().call("DELETE", f"/v2/{blobs.name}/blobs/{digest}"), 202)
    ok(blobs.user.registry().blob(blobs.name, digest), 404)


def test_a_layer_of_a_deleted_version_is_not_served_from_the_cache(blobs):
    registry, layer = blobs.user.registry(), random_bytes(MIB)
    manifest = registry.push_image(blobs.name, "1", [layer])
    registry.push_image(blobs.name, "2", [b"another layer"])
    ok(registry.blob(blobs.name, digest_of(layer)), 200)
    ok(registry.call("DELETE", f"/v2/{blobs.name}/manifests/{digest_of(manifest)}"), 202)
    ok(registry.blob(blobs.name, digest_of(layer)), 404)


def flip_a_byte(path):
    with path.open("r+b") as file:
        file.seek(700_000)
        byte = file.read(1)[0]
        file.seek(700_000)
        file.write(bytes([byte ^ 1]))


@pytest.mark.parametrize("damage", [flip_a_byte, lambda path: os.truncate(path, 500_000),
                                    lambda path: shutil.rmtree(path.parent)], ids=["corrupt", "truncated", "deleted"])
def test_a_damaged_file_is_fetched_again(blobs, damage):
    digest = blobs.push(2 * MIB)

    def good_files():
        return [path for path, data in blobs.files().items() if data == blobs.contents[digest]]

    blobs.pull(digest)
    (path,) = wait_for("the chunk is not cached", good_files)
    damaged, bypassed = blobs.metric("damaged_total"), blobs.metric('chunks_total{result="bypass"}')
    damage(path)
    deleted = not path.exists()
    wait_for("the chunk is not cached again", lambda: blobs.pull(digest) or good_files())
    assert blobs.metric("damaged_total") > damaged
    assert not deleted or blobs.metric('chunks_total{result="bypass"}') > bypassed, "a missing file is not a hit"
    warm(blobs, digest)


def test_pushed_layers_are_cached_once_they_are_committed(blobs):
    def caches_a_push():
        digest = blobs.push(MIB)
        blobs.pull(digest)  # waits for the cache's write
        return blobs.contents[digest] in blobs.files().values()

    blobs.cluster.restart("gateway-1", flags=["--gateway.cache_pushes=on"])
    try:
        registry, data = blobs.user.registry(), random_bytes(9 * MIB)
        location = ok(registry.call("POST", f"/v2/{blobs.name}/blobs/uploads/"), 202).headers["Location"]
        location = ok(registry.call("PATCH", location, data=data), 202).headers["Location"]
        wait_for("the push is not cached", lambda: blobs.metric("bytes") == len(data))
        ok(registry.blob(blobs.name, digest_of(data)), 404)
        ok(registry.call("PUT", location, params={"digest": digest_of(data)}), 201)
        blobs.contents[digest_of(data)] = data
        assert blobs.fetched_by_pull(digest_of(data)) == 0

        blobs.push(SIZE + 16 * MIB)
        assert blobs.fetched_by_pull(digest_of(data)) == 0

        blobs.cluster.restart("storage-1", flags=["--storage.local_reads=on"])
        wait_for("a gateway that reads the daemon's files fills its cache", lambda: not caches_a_push())
    finally:
        blobs.cluster.restart("storage-1", flags=["--storage.local_reads=off"])
        blobs.cluster.restart("gateway-1", flags=["--gateway.cache_pushes=off"])


@pytest.mark.parametrize("size", ["0", "1K"])
def test_a_disabled_or_tiny_cache_deletes_leftovers_and_is_bypassed(blobs, size):
    digest = blobs.push(MIB)
    warm(blobs, digest)
    wait_for("nothing is cached", blobs.files)
    blobs.cluster.restart("gateway-1", flags=[f"--gateway.cache_size={size}"])
    wait_for("the killed gateway's files remain", lambda: not blobs.files())
    blobs.pull(digest)
    assert [blobs.metric(f'chunks_total{{result="{result}"}}') for result in ("fill", "bypass")] == [0, 1]
    blobs.cluster.restart("gateway-1", flags=[f"--gateway.cache_size={SIZE}"])


def test_an_unusable_directory_is_reported(blobs):
    missing = blobs.directory / "missing/parent"
    blobs.cluster.restart("gateway-1", flags=[f"--gateway.cache_dir={missing}"])
    blobs.pull(blobs.push(MIB))
    wait_for("no worker reports the failure", lambda: blobs.metric("failing_workers") == 1)
    wait_for_problem(blobs.cluster, "chunk_cache_failing", "gateway-1: could not use its chunk cache")
    assert f'path="{missing}"' in blobs.cluster.log("gateway-1")
    assert blobs.metric("bytes") == 0
    blobs.cluster.restart("gateway-1", flags=[f"--gateway.cache_dir={blobs.directory}"])
    wait_for_no_problem(blobs.cluster, "chunk_cache_failing")


def test_expired_and_leftover_files_are_deleted_and_other_files_are_not(blobs):
    blobs.pull(blobs.push(MIB))
    leftovers = set(wait_for("nothing is cached", blobs.files))
    other = blobs.directory / "notes.chunk"
    other.touch()
    blobs.cluster.restart("gateway-1", flags=["--gateway.cache_ttl=1s"])
    wait_for("the killed gateway's files remain", lambda: not leftovers & set(blobs.files()))
    blobs.pull(blobs.push(MIB))
    assert blobs.metric('chunks_total{result="fill"}') == 1
    wait_for("unused data remains", lambda: [*blobs.files()] == [other] and blobs.metric("bytes") == 0)
    other.unlink()


@pytest.mark.skipif(os.geteuid() != 0, reason="only root may mount a small file system")
def test_a_full_file_system_only_pauses_the_cache(blobs):
    digest = blobs.push(20 * MIB)
    shutil.rmtree(blobs.directory)  # as the manual says
    run("mount", "-t", "tmpfs", "-o", "size=6m", "packhouse-test", blobs.directory.parent)
    try:
        assert "its cache directory is missing" in blobs.cluster.up()
        wait_for("the cache is not paused", lambda: blobs.pull(digest) or blobs.metric("pauses_total") > 0)
        blobs.pull(digest)
        assert "of 6 MiB are free" in blobs.cluster.log("gateway-1")
    finally:
        run("umount", "--lazy", blobs.directory.parent)
