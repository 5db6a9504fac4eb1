"""A damaged packhouse.options, .env or .ports stops every command, and `up --recover` loses nothing."""

import pathlib
import re
import tempfile

import pytest

from harness.cluster import ROOT
from harness.run import Failed, run

TAKES_LONG = True

DAMAGES = {"empty": lambda text: b"", "zeroed": lambda text: bytes(len(text)),
           "zeroed tail": lambda text: text[:-20] + bytes(20), "first line": lambda text: text[:30],
           "last lines": lambda text: b"".join(text.splitlines(keepends=True)[:-2])}


@pytest.fixture(name="cluster", scope="module")
def cluster_with_a_disk(start_cluster):
    with tempfile.TemporaryDirectory(prefix="packhouse-disk-", dir="/var/tmp") as disk:
        pathlib.Path(disk).chmod(0o755)
        cluster = start_cluster(storage=1, workers=1, tls=True, keys=True, settings={"gateway.blob_max": "20G"})
        up(cluster, "--storage", 2, "--disk", disk)
        yield cluster
        cluster.stop()


def up(cluster, *options):
    return run(ROOT / "deploy/up", *cluster.common, *options)


def packhouse(cluster, *words):
    return run(ROOT / "deploy/packhouse", "--dir", cluster.dir, *words)


def saved(cluster):
    return {name: (cluster.dir / f"packhouse.{name}").read_bytes() for name in ("options", "env", "ports", "conf")}


def as_released(text):
    """Release 0.6.0 wrote neither the first nor the last line."""
    return b"".join(text.splitlines(keepends=True)[1:-1])


def test_a_second_start_rewrites_nothing(cluster):
    def versions():
        files = [path for pattern in ("*", "bin/*", "tls/*", "data/keys/*", "run/*.started", "data/postgres/*.conf")
                 for path in cluster.dir.glob(pattern) if path.is_file()]
        return {path: (path.stat().st_ino, path.stat().st_mtime_ns) for path in files}

    before = versions()
    cluster.up()
    assert versions() == before


@pytest.mark.parametrize("name", ["env", *(pytest.param(one, marks=pytest.mark.large) for one in ("options", "ports"))])
def test_damage_stops_up_and_is_recovered_from_the_copy(cluster, name):
    file, before, pids = cluster.dir / f"packhouse.{name}", saved(cluster), cluster.pids()
    for damage in DAMAGES.values():
        file.write_bytes(damaged := damage(before[name]))
        with pytest.raises(Failed, match=f"{file} is damaged .* --recover`, which restores it from"):
            up(cluster)
        assert saved(cluster) == {**before, name: damaged}
    assert "nothing to restart" in up(cluster, "--recover")
    assert (saved(cluster), cluster.pids()) == (before, pids)
    assert file.with_name(f"{file.name}.damaged").read_bytes() == damaged


@pytest.mark.parametrize("name", ["options", pytest.param("env", marks=pytest.mark.large)])
def test_a_missing_file_is_recovered_from_the_copy(cluster, name):
    before = saved(cluster)
    (cluster.dir / f"packhouse.{name}").unlink()
    with pytest.raises(Failed, match=f"packhouse.{name} is missing.* --recover`"):
        up(cluster)
    up(cluster, "--recover")
    assert saved(cluster) == before


def test_a_typo_does_not_reach_the_copy(cluster):
    before = saved(cluster)
    for name, old, new, error in [("env", b"ADMIN_TOKEN=", b'ADMIN_TOKEN="', "has a stray quote"),
                                  ("ports", b"postgres=", b"postgress=", "lacks the port of postgres")]:
        (file := cluster.dir / f"packhouse.{name}").write_bytes(before[name].replace(old, new))
        with pytest.raises(Failed, match=error):
            up(cluster)
        file.write_bytes(file.with_name(f"{file.name}.copy").read_bytes())
        assert saved(cluster) == before


def test_other_commands_name_the_damage(cluster, tmp_path):
    before = saved(cluster)
    for name, command in [("options", ["backup", tmp_path]), ("env", ["status"]), ("env", ["user", "list"]),
                          ("ports", ["refresh"]), ("conf", ["nodes"])]:
        (file := cluster.dir / f"packhouse.{name}").write_bytes(b"")
        with pytest.raises(Failed, match=f"{file} is damaged .*up"):
            packhouse(cluster, *command)
        packhouse(cluster, "logs")
        file.write_bytes(before[name])


def test_files_of_an_earlier_release_are_refused_only_if_truncated(cluster):
    before = saved(cluster)
    for name, end in ("options", b"workers="), ("env", b"@127.0.0.1"):
        file, text = cluster.dir / f"packhouse.{name}", as_released(before[name])
        file.write_bytes(text[:text.index(end)])
        with pytest.raises(Failed, match=f"{file} is damaged"):
            up(cluster)
        file.write_bytes(text)
    for name in "ports", "conf":
        (cluster.dir / f"packhouse.{name}").write_bytes(as_released(before[name]))
    assert "storage-2" in packhouse(cluster, "nodes")
    assert "nothing to restart" in up(cluster)
    assert saved(cluster) == before


def test_four_empty_files_without_copies_are_recovered(cluster, user):
    """A power cut on XFS left a directory of release 0.6.0 like this."""
    image = user.registry().push_image(f"{user.login}/app", "v1", [b"layer"])
    before, ca = saved(cluster), (cluster.dir / "tls/ca.crt").read_bytes()
    cluster.stop()
    for copy in cluster.dir.glob("packhouse.*.copy"):
        copy.unlink()
    for file in [cluster.dir / f"packhouse.{name}" for name in before] + [*cluster.dir.glob("run/*.started")]:
        file.write_bytes(b"")
    with pytest.raises(Failed, match="packhouse.options is damaged .* --recover` with the registry's other options"):
        up(cluster)

    output = up(cluster, "--recover", "--port", cluster.port, "--workers", 1)
    assert "Pass all other options and settings" in output and "moving replicas" not in output
    options = saved(cluster)["options"]
    assert re.sub(rb"set=.*\n", b"", options) == re.sub(rb"set=.*\n", b"", before["options"])
    assert re.findall(rb"set=(.*)", options) == [b"keeper.restore_window=365d", b"keeper.trash_window=365d"]
    assert (cluster.dir / "tls/ca.crt").read_bytes() == ca
    cluster.read_environment()
    cluster.idle.clear()
    assert cluster.query("SELECT count(*) FROM node WHERE retired_at IS NULL") == [(2,)]
    assert user.login in packhouse(cluster, "user", "list")
    assert user.registry().pull_image(f"{user.login}/app", "v1") == (image, [b"layer"])
