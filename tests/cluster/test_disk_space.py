"""The reserve for PostgreSQL, the size limit of logs, and `packhouse reclaim`."""

import fcntl
import os
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from harness.cluster import ROOT
from harness.disasters import SmallDisk
from harness.problems import wait_for_no_problem, wait_for_problem
from harness.registry import digest_of, ok, random_bytes
from harness.restarts import killed
from harness.run import Failed, run, wait_for

pytestmark = pytest.mark.slow

ROUTE = "manage/v1/storage/reclaim"


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, settings={"keeper.trash_window": "8d", "log.max_size": "1M"})
    yield made
    made.stop()


def command(cluster, *words):
    return [ROOT / "deploy/packhouse", "--dir", cluster.dir, *words]


def preview(cluster, lagging_standby=None):
    def settled():
        shown = ok(cluster.admin("POST", ROUTE + "?dry_run=true"), 200).json()
        return not shown["collecting"] and shown["lagging_standby"] == lagging_standby and shown

    return wait_for(f"the keeper is still collecting, or the lagging standby is not {lagging_standby}", settled)


def reclaim(cluster, shown=None, status=200):
    return ok(cluster.admin("POST", ROUTE, {"confirmation": (shown or preview(cluster))["confirmation"]}), status)


class Image:
    """An image with one layer, in a package that has another version."""

    def __init__(self, user, name, layer=None):
        self.cluster, self.registry, self.name = user.cluster, user.registry(), f"{user.login}/{name}"
        self.layer = layer or random_bytes(100_000)
        self.digest = digest_of(self.layer)
        self.package = f"/api/v3/user/packages/container/{name}"
        self.registry.push_image(self.name, "other", [random_bytes(10)])
        self.registry.push_image(self.name, "v1", [self.layer])
        self.version = f"{self.package}/versions/{self.call('GET', self.package + '/tags/v1').json()['version_id']}"
        self.gen = self.cluster.query("SELECT gen FROM blob WHERE digest = decode(%s, 'hex')", self.digest[7:])[0][0]

    def call(self, method, path):
        return ok(self.registry.call(method, path), 200, 204)

    def purge(self, path=None):
        self.call("DELETE", path or self.version)
        self.call("POST", f"{path or self.version}/purge")
        return self

    def is_kept(self):
        return bool(self.cluster.query(
            "SELECT 1 FROM instance WHERE gen = %s AND dead_at IS DISTINCT FROM 'epoch'", self.gen))

    def wait_until_freed(self):
        wait_for("the layer is not freed", lambda: not self.cluster.query(
            "SELECT 1 FROM chunk WHERE gen = %s", self.gen))


def test_reclaim_takes_only_purged_data_that_was_shown(cluster, user):
    version, package, deleted, shared, before, after, locked, late = (Image(user, f"p{n}") for n in range(8))
    registry = user.registry()
    Image(user, "live", shared.layer)
    deleted.call("DELETE", deleted.version)
    assert registry.has_blob(before.name, before.digest)
    package.purge(package.package)
    for image in version, shared, before, after, locked:
        image.purge()
    registry.push_blob(version.name, b"no manifest yet")
    upload = registry.start_upload(before.name)
    with pytest.raises(Failed) as failure:
        run(*command(cluster, "reclaim"))
    assert "become incomplete" in failure.value.output and version.is_kept()

    shown = preview(cluster)
    assert shown["bytes"] // 100_000 == 5  # version, package, after, locked, and the duplicate of shared
    registry.push_blob(after.name, after.layer)
    late.purge()
    preview(cluster)
    with closing(cluster.database()) as push, push.cursor() as cursor:
        cursor.execute("BEGIN; SELECT FROM package_blob l JOIN blob USING (algorithm, digest) WHERE gen = %s "
                       "FOR KEY SHARE OF l", [locked.gen])
        assert reclaim(cluster, shown).json()["bytes"] // 100_000 == 3
    version.wait_until_freed()
    package.wait_until_freed()
    for image in deleted, shared, before, after, locked, late:
        assert image.is_kept() and cluster.query("SELECT FROM blob WHERE gen = %s", image.gen)
    deleted.call("POST", f"{deleted.version}/restore")
    for name, image in (deleted.name, deleted), (f"{user.login}/live", shared), (after.name, after):
        assert ok(registry.blob(name, image.digest), 200).content == image.layer
    assert registry.has_blob(version.name, digest_of(b"no manifest yet"))

    shown = preview(cluster)
    cluster.query("UPDATE package_blob SET reused_at = reused_at - interval '2 hours'")
    reclaim(cluster, shown, 409)  # it would now take more
    reclaim(cluster)
    assert before.is_kept() and not after.is_kept()
    ok(registry.finish_upload(upload, b"slow", digest_of(b"slow")), 201)
    assert len(cluster.query("SELECT 1 FROM audit WHERE action = 'registry.reclaim'")) == 2


def test_reclaim_waits_for_layers_that_the_keeper_has_locked(cluster, user):
    locked, other = Image(user, "locked").purge(), Image(user, "other").purge()
    shown = preview(cluster)
    with ThreadPoolExecutor() as pool, closing(cluster.database()) as keeper, keeper.cursor() as cursor:
        cursor.execute("BEGIN; SELECT FROM package_blob l JOIN blob USING (algorithm, digest) WHERE gen = %s "
                       "FOR UPDATE OF l", [locked.gen])
        request = pool.submit(reclaim, cluster, shown)
        wait_for("nothing is collected", lambda: not cluster.query("SELECT 1 FROM blob WHERE gen = %s", other.gen))
    assert request.result().json()["bytes"] == shown["bytes"]
    assert not locked.is_kept()


def test_preview_reports_a_removal_that_began_after_it(cluster, user):
    with closing(cluster.database()) as early, early.cursor() as cursor:
        cursor.execute("BEGIN")
        Image(user, "meanwhile").purge()
        preview(cluster)
        cursor.execute("SELECT result FROM reclaim_preview(1000)")
        assert cursor.fetchone()[0]["collecting"]
    reclaim(cluster)


def test_reclaim_respects_backups_and_standbys(cluster, user):
    image = Image(user, "app").purge()
    shown = preview(cluster)
    for wrong in "", "yes", "9" * 30 + "-0-0":
        reclaim(cluster, {"confirmation": wrong}, 409)
    # The backup blocks on its output after the dump has finished.
    with subprocess.Popen(command(cluster, "backup", "-"), stdout=subprocess.PIPE) as backup:
        assert backup.stdout.read(1)
        assert "A backup is running" in reclaim(cluster, shown, 409).text
        backup.stdout.read()
    assert "differ from the preview" in reclaim(cluster, shown, 409).text

    shown = preview(cluster)
    assert shown["backups_from"] <= shown["last_backup_at"] <= shown["backups_until"]
    with killed(cluster, "metadb"):
        cluster.query("UPDATE cluster SET adopted_timeline = adopted_timeline + 1")
        reclaim(cluster, shown, 503)
        cluster.query("UPDATE cluster SET adopted_timeline = adopted_timeline - 1")
        for site in "east", "":
            cluster.query("SELECT pulls_report(1, 'gateway', %s, 3600000, 0, false, true)", site)
            preview(cluster, site or "database.standby_url")
            assert reclaim(cluster, shown).json()["layers"] == 0
            cluster.query("DELETE FROM second_site; DELETE FROM pull_reporter")

    # A dump starts before the last step.
    (_, stamp, cutoff, gens, _), = cluster.query("SELECT * FROM reclaim_select(%s, 100)", shown["confirmation"])
    cluster.query("SELECT reclaim_collect(%s, %s)", cutoff, gens)
    with closing(cluster.database()) as dump, dump.cursor() as cursor:
        cursor.execute("SET application_name = pg_dump")
        assert cluster.query("SELECT refusal FROM reclaim_finish(NULL, %s, %s)", stamp, gens) == [("backup",)]
        cursor.execute("RESET application_name")
    assert image.is_kept()
    assert "is freeing" in run(*command(cluster, "reclaim", "--yes"))
    image.wait_until_freed()


def test_reclaim_works_while_deletion_is_paused(cluster, user):
    cluster.query("UPDATE clock SET paused_until = now() + interval '1 day'")
    version, package = Image(user, "version").purge(), Image(user, "package")
    package.purge(package.package)
    reclaim(cluster)
    version.wait_until_freed()
    package.wait_until_freed()
    cluster.query("UPDATE clock SET paused_until = DEFAULT")


def test_logs_are_limited(cluster):
    logs = [(cluster.dir / f"log/{name}.log").resolve() for name in ("gateway-1", "storage-1", "metadb", "postgres")]
    for log in logs:
        with open(log, "ab", buffering=0) as file:
            fcntl.flock(file, fcntl.LOCK_EX)  # a rotation during the write would lose its end
            file.write(b"filler\n" * 600_000 + b"ERROR: last\n")
    wait_for("a log keeps its size", lambda: all(log.stat().st_size < 1 << 20 for log in logs))
    for log in logs:
        old = log.with_suffix(".log.old").read_bytes()
        assert b"last\n" in old and len(old) < 3 << 20
        assert log.with_suffix(".log.old").stat().st_mode == log.stat().st_mode
        assert "ERROR: last" in run(*command(cluster, "logs", log.stem, "--problems", "--lines", 999))
    cluster.admin("GET", "users/after-rotation")
    wait_for("the gateway no longer logs", lambda: "after-rotation" in cluster.log("gateway-1"))
    assert b"\0" not in logs[0].read_bytes()


@pytest.fixture
def small_disk(cluster):
    """The database and the daemon share 1 GiB, of which they reserve 128 MiB in addition to the floor."""
    if os.geteuid() != 0:
        pytest.skip("only root can mount a small file system")
    disk = SmallDisk(cluster, "storage-1", cluster.dir / "data")
    cluster.kill("postgres", signal.SIGINT)
    wait_for("PostgreSQL does not stop", lambda: not (disk.folder / "postgres/postmaster.pid").exists())
    disk.mount(1 << 30)
    yield disk
    cluster.stop()
    disk.unmount()


def test_reserve(cluster, user, small_disk):
    (cluster.dir / "data/storage-1/reserve").unlink(missing_ok=True)  # as after an upgrade
    small_disk.fill(leave=360 << 20)
    cluster.up()
    wait_for_problem(cluster, "disk_reserve_missing", "storage-1")
    image, registry = Image(user, "app", random_bytes(48 << 20)), user.registry()
    manifest = registry.manifest(image.name, "other").content
    small_disk.free()
    wait_for_no_problem(cluster, "disk_reserve_missing")

    small_disk.fill(leave=375 << 20)
    cluster.restart("storage-1", flags=["--storage.floor=256M"])
    assert cluster.metrics("storage-1")["packhouse_storage_room_bytes"] > 64 << 20
    cluster.kill("storage-1")
    cluster.up()
    wait_for("manifests are accepted", lambda: "no space" in registry.put_manifest(image.name, "v2", manifest).text)
    registry.pull_image(image.name, "other")
    image.purge()
    wait_for_problem(cluster, "disk_full", "50.3 MB of deleted layers will be freed by 2")
    reclaim(cluster)
    wait_for("no space is freed", lambda: registry.put_manifest(image.name, "v2", manifest).status_code == 201)
