"""Servers write only to their own directories and leave no core dumps, and `status` shows what each obtained."""

import contextlib
import errno
import os
import pathlib
import resource
import shutil
import subprocess

import pytest

from harness.cluster import ROOT, children_of, is_alive
from harness.failpoints import Failpoints, require_failpoints
from harness.problems import read_status
from harness.registry import digest_of, ok, random_bytes
from harness.run import run, wait_for

REFUSED = "write=0 create=0 truncate=0 delete=0"
ALLOWED = "write=1 create=1 truncate=1 delete=1"


@pytest.fixture(scope="module")
def points():
    with contextlib.closing(Failpoints()) as made:
        yield made


@pytest.fixture(scope="module")
def cluster(start_cluster, points):
    made = start_cluster(storage=1, workers=1, shared_account=True)  # so that file permissions refuse nothing
    require_failpoints(made)
    if "cannot restrict writes" in made.log("gateway-1"):
        pytest.skip("this kernel has no Landlock")
    shutil.copy(made.build_dir / "tests/interpose/old_landlock.so", made.dir / "bin")
    (made.dir / "bin/old_landlock.so").chmod(0o755)
    yield made
    made.stop()


def push(cluster):
    """Returns a function that tells whether the new layer can be pulled."""
    user, data = cluster.new_user(), random_bytes(300_000)
    user.registry().push_blob(f"{user.login}/app", data)
    return lambda: user.registry().blob(f"{user.login}/app", digest_of(data)).content == data


def push_and_pull(cluster):
    assert push(cluster)()


def try_writes(cluster, points, path, name="gateway-1"):
    """Makes the running process try to change the file, and returns what succeeded."""
    point = "gateway.upload.started" if name == "gateway-1" else "storage.get.before"
    points.set(point, f"write {path} once")
    push_and_pull(cluster)
    points.wait(point)
    return cluster.log(name).rpartition(f"path={path} ")[2][:len(REFUSED)]


def new_file(cluster, directory):
    """A file that the registry's user may change."""
    path, owner = cluster.dir / directory / "victim", (cluster.dir / directory).stat()
    path.write_text("data", encoding="ascii")
    os.chown(path, owner.st_uid, owner.st_gid)
    return path


def wait_for_state(cluster, name, state):
    def states():
        return {one["name"]: one["confinement"]
                for one in ok(cluster.admin("GET", "manage/v1/status"), 200).json()["processes"]}

    wait_for(f"{name} is not {state}", lambda: states()[name] == state)


def with_landlock(cluster, version):
    return [f"LD_PRELOAD={cluster.dir}/bin/old_landlock.so", f"LANDLOCK_VERSION={version}"]


def count_filters(pid):
    status = pathlib.Path(f"/proc/{pid}/status").read_text(encoding="utf-8")
    return int(status.partition("Seccomp_filters:")[2].split()[0])


def dump_filter(pid):
    return int(pathlib.Path(f"/proc/{pid}/coredump_filter").read_text(encoding="ascii"), 16)


def test_gateway_cannot_change_replicas_or_the_database(cluster, points):
    push_and_pull(cluster)
    segment = next((cluster.dir / "data/storage-1/segments").glob("*.seg"))
    for path in segment, cluster.dir / "data/postgres/global/pg_control", cluster.dir / "run/gateway-1.started":
        assert try_writes(cluster, points, path) == REFUSED, path
    assert try_writes(cluster, points, new_file(cluster, "cache/gateway-1")) == ALLOWED


def test_local_reads_give_the_gateway_no_writable_file(cluster):
    push_and_pull(cluster)
    (worker,) = children_of(cluster.pid("gateway-1"))

    def segment_modes():
        with contextlib.suppress(FileNotFoundError):
            return {link.lstat().st_mode & 0o700 for link in pathlib.Path(f"/proc/{worker}/fd").iterdir()
                    if os.readlink(link).endswith(".seg")}
        return None

    assert wait_for("nothing is read locally", lambda: push_and_pull(cluster) or segment_modes()) == {0o500}


def test_daemon_cannot_change_the_database(cluster, points):
    assert try_writes(cluster, points, cluster.dir / "data/postgres/global/pg_control", "storage-1") == REFUSED


def test_daemon_writes_to_an_index_that_was_moved_to_another_disk(cluster):
    index, moved = cluster.dir / "data/storage-1/index", cluster.dir / "data/moved-index"
    cluster.kill("storage-1")
    index.rename(moved)
    index.symlink_to(moved)
    cluster.up()
    push_and_pull(cluster)
    cluster.kill("storage-1")
    index.unlink()
    moved.rename(index)
    cluster.up()


def test_servers_leave_no_core_dumps(cluster):
    for pid in cluster.family():
        limits = pathlib.Path(f"/proc/{pid}/limits").read_text(encoding="ascii")
        limit = "1" if resource.getrlimit(resource.RLIMIT_CORE)[1] else "0"
        assert limits.partition("Max core file size")[2].split()[:2] == [limit, limit]
        assert dump_filter(pid) == 0


def test_markdown_is_converted_in_a_sandbox(cluster):
    assert "<em>a</em>" in ok(cluster.admin("POST", "markdown/html", {"text": "*a*"}), 200).text
    with subprocess.Popen([cluster.dir / "bin/packhouse-gateway", "--convert-markdown"], stdin=subprocess.PIPE,
                          stdout=subprocess.DEVNULL) as child:
        wait_for("the child has no filter", lambda: count_filters(child.pid) > count_filters("self"))


def test_status_shows_the_state_of_each_server(cluster):
    wait_for_state(cluster, "storage-1", "full")
    assert {one["kind"]: one["confinement"] for one in read_status(cluster.dir)["components"]} == {
        "database": None, "gateway": "full", "keeper": "full", "storage": "full"}
    assert "confinement.state" not in ok(cluster.admin("GET", "manage/v1/settings"), 200).text
    cluster.query("UPDATE process_settings SET settings = settings - 'confinement.state'")  # as 0.6.0 reports them
    wait_for_state(cluster, "gateway-1", "unknown")


def test_restarting_daemon_keeps_its_rules_and_exits_if_its_directory_was_replaced(cluster):
    directory, pull = cluster.dir / "data/storage-1", push(cluster)
    cluster.restart("storage-1", environment=with_landlock(cluster, 2))  # each set of rules now has a filter
    pid = cluster.pid("storage-1")
    filters = count_filters(pid)
    os.truncate(directory / "index/data.mdb", 8192)
    wait_for("the layer does not return", lambda: pull() and "rebuilding it" in cluster.log("storage-1"))
    assert count_filters(pid) == filters > count_filters("self")
    pull = push(cluster)
    cluster.restart("storage-1", environment=["STORAGE_RESTARTS="])
    pid, former = cluster.pid("storage-1"), directory.rename(cluster.dir / "data/former")
    run("cp", "-a", former, directory)
    os.truncate(former / "index/data.mdb", 8192)
    wait_for("the daemon does not exit", lambda: not pull() and not is_alive(pid))
    assert "storage.dir was replaced" in cluster.log("storage-1")
    cluster.up()
    push_and_pull(cluster)


@pytest.mark.parametrize("version, state, outcome", [
    pytest.param(1, "full", REFUSED, marks=pytest.mark.large), (2, "full", REFUSED),
    pytest.param(-errno.ENOSYS, "unavailable", ALLOWED, marks=pytest.mark.large),
    (-errno.EPERM, "unavailable", ALLOWED)])
def test_gateway_runs_on_older_kernels(cluster, points, version, state, outcome):
    cluster.restart("gateway-1", environment=with_landlock(cluster, version))
    assert try_writes(cluster, points, new_file(cluster, "data/storage-1")) == outcome
    wait_for_state(cluster, "gateway-1", state)
    assert f" {state}\n" in run(ROOT / "deploy/packhouse", "--dir", cluster.dir, "status")


def test_server_names_the_remedy_if_its_rules_do_not_match(cluster):
    environment, command = cluster.command("storage-1")
    directory = cluster.dir / "data/shared"
    directory.mkdir()
    os.chown(directory, (owner := directory.parent.stat()).st_uid, owner.st_gid)
    done = subprocess.run([*environment, *with_landlock(cluster, 2), "LANDLOCK_IGNORES_RULES=1", *command,
                           f"--storage.dir={directory}"], capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 1 and "confinement=off" in done.stderr and str(directory) in done.stderr
    assert list(directory.iterdir()) == []


def test_setting_turns_confinement_off(cluster, points):
    cluster.restart("gateway-1", environment=["LD_PRELOAD="], flags=["--confinement=off"])
    assert try_writes(cluster, points, new_file(cluster, "data/storage-1")) == ALLOWED
    assert dump_filter(cluster.pid("gateway-1")) == dump_filter("self")
    assert "<em>a</em>" in ok(cluster.admin("POST", "markdown/html", {"text": "*a*"}), 200).text
    wait_for_state(cluster, "gateway-1", "off")
