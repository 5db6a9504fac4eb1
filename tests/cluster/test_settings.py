"""deploy/up restarts exactly the processes that read a changed setting, and accepts aliases."""

import pytest

from harness.cluster import ROOT
from harness.run import run

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, workers=1)
    yield made
    made.stop()


def restarted_by(cluster, *options):
    before = cluster.pids()
    run(ROOT / "deploy/up", *cluster.common, *options)
    return sorted(name for name, pid in cluster.pids().items() if pid != before[name])


@pytest.mark.parametrize("setting", ["gateway.outgoing_ca=/etc/ssl/certs/ca-certificates.crt",
                                     "keeper.restore_window=7d"])
def test_a_setting_restarts_readers_that_its_prefix_does_not_name(cluster, setting):
    assert restarted_by(cluster, "--set", setting) == ["gateway-1", "metadb"]


def test_sessions_inherit_plpgsql_so_that_a_package_update_cannot_break_them(cluster):
    assert "/plpgsql.so" in run("cat", f"/proc/{cluster.pid('postgres')}/maps")


def test_an_alias_is_stored_under_the_released_name(cluster):
    restarted = restarted_by(cluster, "--set", "keeper.trash_window=2d", "--set", "keeper.deletion_delay=3d")
    assert restarted == ["gateway-1", "metadb"]
    for name, line in ("conf", "keeper.trash_window = 3d\n"), ("options", "set=keeper.trash_window=3d\n"):
        text = (cluster.dir / f"packhouse.{name}").read_text(encoding="utf-8")
        assert line in text and "deletion_delay" not in text


def test_unread_settings_that_an_earlier_version_recorded_restart_nothing(cluster):
    started = cluster.dir / "run/gateway-1.started"
    lines = started.read_text(encoding="utf-8").splitlines(keepends=True) + ["database.serving_role = hosts\n"]
    started.write_text("".join(sorted(lines)), encoding="utf-8")
    assert not restarted_by(cluster)
