"""`packhouse backup` during pushes, and `packhouse restore` with and without the original disks."""

import contextlib
import fcntl
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import threading

import pytest

from harness.cluster import ROOT, Cluster
from harness.registry import random_bytes
from harness.run import Failed, run
from harness.whole import wait_for

TAKES_LONG = True


@pytest.fixture(name="folder", scope="module")
def backup_folder():
    path = pathlib.Path(tempfile.mkdtemp(prefix="packhouse-backup-", dir="/var/tmp"))
    yield path
    shutil.rmtree(path, ignore_errors=True)


def environment(cluster):
    """With the programs that were built."""
    return {**os.environ, "PACKHOUSE_UP": f"--no-build --no-install --build-dir {cluster.build_dir}"}


def packhouse(cluster, *words, **options):
    return run(ROOT / "deploy/packhouse", "--dir", cluster.dir, *words, timeout=1200, env=environment(cluster),
               **options)


def reseal(backup):
    """After a change to its files."""
    run("sh", "-c", "find . -type f ! -name SHA256SUMS -exec sha256sum {} + >SHA256SUMS", cwd=backup)


def push_until(done, registry, name):
    while not done.is_set():
        registry.push_image(name, "noise", [random_bytes(100_000)])


def all_images(cluster, user, images):
    registry = user.registry()
    return {tag: registry.pull_image(f"{user.login}/kept", tag) for tag in images}


@contextlib.contextmanager
def open_folder(path):
    file = os.open(path, os.O_RDONLY)
    try:
        yield file
    finally:
        os.close(file)


def is_clean(cluster):
    try:
        return json.loads(cluster.metadb("check", "--json"))["clean"]
    except Failed:
        return False


@pytest.mark.quick
def test_restore_recovers_deleted_images(cluster, folder):
    """Every image that was complete at the time of the backup can be pulled. Later ones are reported as lost."""
    user = cluster.new_user(("write:packages", "delete:packages"))
    registry = user.registry()
    images = {}
    for number in range(4):
        layers = [random_bytes(300_000), random_bytes(5 << 20)]
        images[f"v{number}"] = (registry.push_image(f"{user.login}/kept", f"v{number}", layers), layers)
    cluster.query("INSERT INTO remote (account_id, mode, creator_id, url, interval_seconds, packages) "
                  "SELECT min(id), 3, min(id), 'https://127.0.0.1:1', 0, '{none}' FROM account RETURNING id")
    cluster.query("INSERT INTO hook (url, secret, events, format, form, insecure, active, origin, since) VALUES"
                  " ('http://localhost/never', '', '{}', 1, false, false, true, '', 9223372036854775807)")
    done, pids = threading.Event(), cluster.pids()
    noise = threading.Thread(target=push_until, args=(done, user.registry(2), f"{user.login}/noise"))
    noise.start()
    try:
        said = packhouse(cluster, "backup", folder, "--keep", 3, terminal=True)
    finally:
        done.set()
        noise.join()
    assert "raising the deletion delay to 4 days" in said and cluster.pids() == pids
    assert cluster.query("SELECT deletion_delay('1 day') = '4 days'") == [(True,)]
    with open_folder(cluster.dir) as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        with pytest.raises(Failed, match="another backup of .* is in progress"):
            packhouse(cluster, "backup", folder, "--keep", 3)

    cluster.admin("DELETE", f"admin/users/{user.login}")
    later = cluster.new_user()
    key_file = cluster.dir / "data/keys/secrets"
    packhouse(cluster, "secrets", "rotate")
    keys = key_file.read_text(encoding="ascii").split()
    key_file.write_text(keys[-1], encoding="ascii")  # the key of the backup is removed
    with pytest.raises(Failed, match="The database of .* will be replaced. Confirm with --yes") as failed:
        packhouse(cluster, "restore", folder)
    assert "1\tuser.delete" in failed.value.output and f"{user.login} was deleted, and returns" in failed.value.output
    restored = packhouse(cluster, "restore", folder, "--yes", terminal=True)
    assert f"run `packhouse --dir {cluster.dir} adopt`" in restored
    assert "\x1b[K" in said and "\x1b[K" in restored, "a progress bar was erased"
    assert all_images(cluster, user, images) == images
    assert key_file.read_text(encoding="ascii").split() == keys
    assert "problem:" not in packhouse(cluster, "secrets")
    assert cluster.metrics("metadb")["packhouse_keeper_adopted"] == 0  # nothing is deleted before the adoption
    for words in (["delete", f"{user.login}/kept:v0"],
                  ["prune", f"{user.login}/kept", "--tag", "v0", "--ignore-pulls"]):
        with pytest.raises(Failed, match=r"adopt.*\(503\)"):
            run(ROOT / "deploy/packhouse", "--dir", cluster.dir, "version", *words, "--dry-run",
                env={**os.environ, "PACKHOUSE_TOKEN": user.token})
    packhouse(cluster, "adopt")
    assert cluster.admin("GET", f"users/{later.login}").status_code == 404
    user.registry().push_image(f"{user.login}/kept", "again", [random_bytes(1000)])
    wait_for("only what the database knows is stored", lambda: is_clean(cluster))


def begin_restore(cluster, folder):
    return subprocess.Popen([ROOT / "deploy/packhouse", "--dir", cluster.dir, "restore", folder, "--yes"],
                            env=environment(cluster), start_new_session=True, stderr=subprocess.PIPE, text=True)


def sessions_that_replace(cluster):
    return cluster.query("SELECT pid FROM pg_stat_activity WHERE query LIKE '%%tables regclass%%' AND state <> 'idle'"
                         " AND pid <> pg_backend_pid()")


def group_of(restore):
    os.killpg(restore.pid, signal.SIGINT)


@pytest.mark.large
@pytest.mark.parametrize("interrupt", [group_of, subprocess.Popen.terminate, subprocess.Popen.kill],
                         ids=["ctrl-c", "its process is ended", "its process is killed"])
def test_interrupted_restore_blocks_no_requests(cluster, folder, interrupt):
    """The restore waits for a reader of the old rows. Pushes and pulls continue meanwhile, and after it is
    interrupted."""
    user = cluster.new_user()
    layers = [random_bytes(1000)]
    with contextlib.closing(cluster.database()) as reader, reader.cursor() as cursor:
        cursor.execute("SET idle_in_transaction_session_timeout = 0")
        cursor.execute("BEGIN")
        cursor.execute("SELECT count(*) FROM audit")
        restore = begin_restore(cluster, folder)
        assert any(f"process {reader.info.backend_pid} " in line for line in restore.stderr)  # after two tries
        assert sessions_that_replace(cluster)
        user.registry().push_image(f"{user.login}/meanwhile", "v1", layers)
        with pytest.raises(Failed, match="another .* is running on"):
            packhouse(cluster, "restore", folder, "--yes")
        interrupt(restore)
        restore.communicate(timeout=1200)
        wait_for("its session ends with it", lambda: not sessions_that_replace(cluster))
        assert user.registry().pull_image(f"{user.login}/meanwhile", "v1")[1] == layers
        user.registry().push_image(f"{user.login}/meanwhile", "v2", layers)
        cursor.execute("ROLLBACK")


WAITS_INSIDE = """
    CREATE SCHEMA test;
    CREATE FUNCTION test.wait() RETURNS event_trigger LANGUAGE plpgsql AS
        $$ BEGIN PERFORM pg_advisory_lock(7); END $$;
    CREATE EVENT TRIGGER wait ON ddl_command_start WHEN TAG IN ('CREATE TYPE') EXECUTE FUNCTION test.wait();
    SELECT pg_advisory_lock(7)"""


def test_an_interrupted_restore_changes_nothing(cluster, folder):
    """It has removed the old tables already, and the gateways do not run."""
    with contextlib.closing(cluster.database(superuser=True, name="packhouse")) as other, other.cursor() as cursor:
        cursor.execute(WAITS_INSIDE)
        restore = begin_restore(cluster, folder)
        wait_for("it makes the new tables", lambda: cluster.query(
            "SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND objid = 7 AND NOT granted"))
        restore.terminate()
        assert "the database is unchanged" in restore.communicate(timeout=1200)[1]
        assert cluster.admin("GET", "admin/users").status_code == 200
        cursor.execute("DROP EVENT TRIGGER wait; DROP SCHEMA test CASCADE")


def test_truncated_file_is_copied_again(cluster, folder):
    """The directory may be a relative path."""
    disk, = (folder / "disks").iterdir()
    segment = min(disk.glob("segments/*"))
    os.truncate(segment, segment.stat().st_size // 2)
    output = packhouse(cluster, "backup", os.path.relpath(folder), "--disks", "--keep", 3, "--json")
    assert json.loads(output.splitlines()[-1]) == {"path": str(max(folder.glob("20*")))}
    original = cluster.dir / "data" / disk.name / segment.relative_to(disk)
    assert not original.exists() or segment.stat().st_size == original.stat().st_size


def epochs(cluster):
    return {name: cluster.metrics(name)["packhouse_storage_epoch"] for name in ("storage-1", "storage-2", "storage-3")}


def logins(cluster):
    return sorted(user["login"] for user in cluster.admin("GET", "admin/users").json())


def lose_system_disk(cluster):
    """All but the folders of the storage daemons."""
    cluster.stop()
    shutil.rmtree(cluster.dir / "data/postgres")
    with pytest.raises(Failed, match="data/postgres is missing, and nothing was changed"):
        cluster.up()
    for path in cluster.dir.iterdir():
        if path.is_file():
            path.unlink()


def test_restore_into_an_empty_directory_is_isolated_from_the_original(cluster, folder):
    """A restore as on another machine, while the first registry still runs. The second never contacts it, even if its
    settings point there, and reuses its own surviving disks."""
    backup = max(folder.glob("20*"))
    with open(backup / "packhouse.options", "a", encoding="ascii") as options:
        options.write(f"set=database.url={cluster.env['PACKHOUSE_DATABASE_URL']}\n"
                      f"set=database.direct_url={cluster.env['PACKHOUSE_DATABASE_URL']}\n"
                      f"set=keeper.announce=127.0.0.1:{cluster.ports()['metadb']}\nbind=127.0.0.1,127.0.0.2\n")
    reseal(backup)
    later = cluster.new_user()
    before = epochs(cluster), logins(cluster)
    other = Cluster(cluster.build_dir, gateways=2)
    other.dir.rmdir()
    other.first = []
    try:
        with pytest.raises(Failed, match=f"port {cluster.port}, needed for gateway-1, is in use"):
            packhouse(other, "restore", backup)
        output = packhouse(other, "restore", backup, "--port", other.port)
        options = (other.dir / "packhouse.options").read_text(encoding="ascii")
        assert "direct_url" not in options and "127.0.0.2" not in options and "--bind 127.0.0.1,127.0.0.2" in output
        assert "webhooks are disabled in this copy" in output and "push rules are inactive in this copy" in output
        packhouse(other, "adopt")
        other.up()
        for query in ("SELECT active FROM hook", "SELECT active FROM remote"):
            assert other.query(query) == [(False,)] != cluster.query(query)
        assert logins(other) == [login for login in logins(cluster) if login != later.login]
        wait_for("the layers are there", lambda: is_clean(other))

        with tempfile.TemporaryDirectory(dir="/var/tmp") as alone:
            packhouse(other, "backup", alone, "--no-disks")
            lose_system_disk(other)
            packhouse(other, "restore", alone)
        packhouse(other, "adopt")
        wait_for("the layers are there still", lambda: is_clean(other))
        assert (epochs(cluster), logins(cluster)) == before
    finally:
        other.down(purge=True)


def test_backup_and_restore_reject_another_registry(cluster, folder):
    about = max(folder.glob("20*")) / "about.json"
    about.write_text(json.dumps({**json.loads(about.read_text(encoding="utf-8")),
                                 "cluster": "00000000-0000-4000-8000-000000000000"}), encoding="utf-8")
    reseal(about.parent)
    with pytest.raises(Failed, match="the backup belongs to a different registry than the one in"):
        packhouse(cluster, "restore", folder, "--yes")
    before = sorted(folder.rglob("*"))
    with pytest.raises(Failed, match="contains backups of another registry"):
        packhouse(cluster, "backup", folder, "--disks", "--keep", 3)
    assert sorted(folder.rglob("*")) == before
    assert cluster.admin("GET", "admin/users").status_code == 200
