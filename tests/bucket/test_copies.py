"""An original and its copy share a prefix on MinIO, and both delete images. PACKHOUSE_TEST_SEED selects the images."""

import contextlib
import os
import random
import signal
import tempfile

import pytest

from harness.bucket import configure, object_key, wait_until_cold
from harness.cluster import ROOT, Cluster, signal_family
from harness.problems import wait_for_problem
from harness.registry import Registry, digest_of, ok
from harness.run import SEED, Failed, run, wait_for

TAKES_LONG = True
DELAYS = {"keeper.trash_window": 0, "keeper.restore_window": 0, "gateway.blob_protection": "3s"}
WATCH = "24s"  # the original has a quarter of this for five requests, which take seconds on a busy machine


class Images:
    """The images of the original, each in its own package and with one layer."""

    def __init__(self, cluster, store):
        self.cluster, self.store, self.user = cluster, store, cluster.new_user()
        self.random, self.kept = random.Random(SEED), {}

    def registry(self, cluster):
        return Registry(cluster.url(), self.user.login, self.user.token)

    def push(self):
        name, layers = f"{self.user.login}/{self.random.getrandbits(32):x}", [self.random.randbytes(5000)]
        self.kept[name] = self.registry(self.cluster).push_image(name, "v1", layers), layers

    def delete(self, cluster, name):
        """Returns the key of the layer's object, once only the watch keeps the keeper from deleting it."""
        key = object_key(cluster, digest_of(self.kept[name][1][0]))
        ok(self.registry(cluster).call("DELETE", f"/api/v3/user/packages/container/{name.split('/')[1]}"), 204)
        wait_for("the object is not dead",
                 lambda: not cluster.query("SELECT FROM object WHERE key = %s AND dead_at IS NULL", key))
        return key

    def assert_intact(self):
        for name, image in self.kept.items():
            assert self.store.read(object_key(self.cluster, digest_of(image[1][0]))) == image[1][0]
            assert self.registry(self.cluster).pull_image(name, "v1") == image


@pytest.fixture(scope="module", name="images", params=["minio", "azurite"])
def images_fixture(request, start_store, start_cluster):
    store = start_store(request.param)
    cluster = start_cluster(storage=1, workers=1,
                            settings={**DELAYS, **store.settings("primary", evict_after="1s", watch_time=WATCH)})
    return Images(cluster, store)


def packhouse(cluster, *words):
    return run(ROOT / "deploy/packhouse", "--dir", cluster.dir, *words, timeout=900,
               env={**os.environ, "PACKHOUSE_UP": f"--no-build --no-install --build-dir {cluster.build_dir}"})


def copy_directory(original, copy):
    run("cp", "-a", original.dir, copy.dir)
    for path in (copy.dir / "packhouse.ports", *copy.dir.glob("run/*.pid"), *copy.dir.glob("data/*/postmaster.pid"),
                 *copy.dir.glob("run/postgres/.s.*")):
        path.unlink()


def cloned_directory(original, copy):
    original.stop()
    copy_directory(original, copy)
    original.up()


def volume_snapshot(original, copy):
    frozen = original.pids().values()
    for pid in frozen:
        signal_family(pid, signal.SIGSTOP)
    try:
        copy_directory(original, copy)
    finally:
        for pid in frozen:
            signal_family(pid, signal.SIGCONT)


def loaded_dump(original, copy):
    with tempfile.TemporaryDirectory() as backups:
        packhouse(original, "backup", backups, "--no-disks")
        packhouse(copy, "restore", backups, "--port", copy.port)
    packhouse(copy, "adopt")  # succeeds, because the copy only reads the bucket so far
    original.query("DELETE FROM keeper_delay")  # as when the backup has expired


def wait_one_watch(cluster):
    [(since,)] = cluster.query("SELECT now()")
    wait_for("the keeper does not watch",
             lambda: cluster.query("SELECT FROM bucket_state WHERE watched_at > %s + watch_time", since))


@pytest.mark.parametrize("make_copy", [cloned_directory, volume_snapshot, loaded_dump])
def test_copy_deletes_no_layer_of_the_original(images, make_copy):
    print(f"PACKHOUSE_TEST_SEED={SEED}")
    original, store = images.cluster, images.store
    for _ in range(images.random.randint(3, 5)):
        images.push()
    wait_until_cold(original)
    copy = Cluster(original.build_dir)
    copy.dir.rmdir()
    try:
        make_copy(original, copy)
        # The worst case: the copy has deletions pending, and its database looks newer than the original's.
        configure(copy, {"bucket.read_only": "on", "bucket.mode": "tier"}, "--port", copy.port)
        unwanted, *doomed = images.random.sample(sorted(images.kept), 3)
        for name in doomed:
            images.delete(copy, name)
        images.registry(copy).push_blob(f"{images.user.login}/staging", b"only in the copy")
        with contextlib.closing(copy.database(superuser=True)) as connection:
            for _ in range(4):
                connection.cursor().execute("SELECT pg_logical_emit_message(true, '', ''), pg_switch_wal()")
        wait_for("the original does not hold the bucket",
                 lambda: original.query("SELECT FROM bucket_writer_state() WHERE sole"))
        configure(copy, {**DELAYS, "bucket.read_only": None, "bucket.mode": "primary"})
        wait_for_problem(original, "bucket_shared")
        wait_for_problem(copy, "bucket_taken")
        assert copy.query("SELECT adopted(), registry_is_copy()") == [(True, True)]
        dead = images.delete(original, unwanted)
        del images.kept[unwanted]
        images.push()
        with pytest.raises(Failed, match="another registry is running.*--take-over"):
            packhouse(copy, "adopt")
        for cluster in original, copy:
            with pytest.raises(Failed, match="another registry"):
                packhouse(cluster, "bucket", "sweep", "--yes")
        wait_one_watch(copy)
        assert store.read(dead) is not None
    finally:
        copy.down(purge=True)
    wait_one_watch(original)
    assert store.read(dead) is not None  # the copy was adopted too, so an operator must choose
    packhouse(original, "adopt")
    wait_for("the original deletes nothing", lambda: store.read(dead) is None)
    wait_until_cold(original)
    images.assert_intact()


def test_up_warns_a_new_registry_about_a_prefix_in_use(images):
    other = Cluster(images.cluster.build_dir, storage=1, workers=1, settings=images.store.settings("primary"))
    try:
        assert "belongs to another registry" in other.up()
    finally:
        other.down(purge=True)
