"""An unattended registry keeps working for 400 simulated days, and sends a message only when it needs a person."""

import contextlib
import os
import pathlib
import random
import tempfile
import time

import pytest

from harness.cluster import children_of
from harness.disasters import SmallDisk
from harness.problems import read_status
from harness.registry import ok, random_bytes
from harness.run import Failed, wait_for
from harness.slapd import Slapd, person
from harness.whole import assert_clean

from .simulated_host import DAY, HOUR, Host
from .unattended import APP, NEWEST, PACKAGES, Unattended

DAYS = 400
SETTINGS = {"keeper.hook_networks": "127.0.0.1", "gateway.remote_networks": "127.0.0.1", "keeper.trash_window": "8d",
            "database.outage_wait": None, "gateway.probe_interval": None,
            "keeper.stall_timeout": "20s",  # of real time
            "keeper.out_after": 0}  # each step of the clock would exceed it


def assert_well(site):
    status = read_status(site.cluster.dir)
    assert status["well"], "\n".join(map(str, status["problems"]))


def quiet_month(site):
    site.pass_days(33)
    site.advance(0)  # until the next check, the heartbeats look days old
    assert not site.messages
    assert_well(site)


@contextlib.contextmanager
def deleting_nothing(site):
    """The block skips more time than the rules and the restore window allow."""
    tag = site.push("v")
    version = f"{PACKAGES}/app/versions/{site.owner.get(f'{PACKAGES}/app/tags/{tag}')['version_id']}"
    site.owner.do("DELETE", version)
    kept = (site.kept() | {site.push("pr")}) - {tag}
    yield
    site.owner.do("POST", f"{version}/restore")
    site.pull([tag, *kept])


def clock_ahead(site):
    """The clock is months ahead, until the operator reads the message."""
    error = site.rng.randrange(90, 366) * DAY
    with deleting_nothing(site):
        site.set_clock(error)
        site.allowed.add("backup_old")
        site.pull([site.push("build")])
        site.expect("Warning", "clock_jumped")
        site.set_clock(-error)
        site.pull([site.push("build")])
        site.expect("Warning", "clock_set_back")


def clock_back(site):
    """The clock goes back by hours and stays there, so the newest builds have earlier times than their predecessors."""
    for _ in range(NEWEST):
        site.push("build")
    site.set_clock(-site.rng.randrange(6, 13) * HOUR)
    site.pull([site.push("build") for _ in range(NEWEST)])
    site.expect("Warning", "clock_set_back")
    site.check_schedules()


def shutdown(site):
    with deleting_nothing(site):
        with site.power:
            site.checks.detach()
            site.cluster.stop()
            site.host.step(60 * DAY)
            site.cluster.up()
            site.checks.attach()
        site.pull([site.push("build")])
        site.allowed.add("backup_old")
        site.expect("Warning", "clock_jumped")


def outdated_processes(site):
    def is_outdated(pid):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            return any(str(site.host.dir) in line and line.endswith("(deleted)")
                       for line in pathlib.Path(f"/proc/{pid}/maps").read_text().splitlines())

    return {name for name, pid in site.cluster.pids().items() if any(map(is_outdated, [pid, *children_of(pid)]))}


def replaced_libraries(site):
    """The timer restarts everything except PostgreSQL, which needs the operator."""
    site.host.install_libraries()
    assert outdated_processes(site) == set(site.cluster.pids())
    site.refresh()
    assert outdated_processes(site) == {"postgres"}
    site.expect("Warning", "restart_pending")
    site.pass_days(site.rng.randrange(2, 8))
    site.checks.detach()
    site.cluster.up()
    site.checks.attach()
    assert not outdated_processes(site)


def full_disk(site):
    """A runaway job pushes until it is refused. Days later, the operator purges its images."""
    registry = site.owner.registry()
    with pytest.raises(AssertionError, match="503"):
        for number in range(200):
            registry.push_image("acme/runaway", str(number), [random_bytes(4 << 20)])
    site.disk.fill(leave=site.disk.room() - (16 << 20))  # other programs take more than cleanup frees
    site.pushes_work = False
    # A full disk tries to give replicas away, and the last write may have reached only two disks.
    site.allowed |= {"disk_nearly_full", "rebalancing_blocked", "replicas_missing"}
    site.expect("Critical", "disk_full")
    site.pass_days(site.rng.randrange(2, 8))
    with pytest.raises(AssertionError, match="no space left"):
        site.robot.push_image(APP, "refused", [b"layer"])
    site.owner.do("DELETE", f"{PACKAGES}/runaway")
    site.owner.do("POST", f"{PACKAGES}/runaway/purge")
    full = site.disk.room()
    site.packhouse("reclaim", "--yes")
    wait_for("no space is freed", lambda: site.disk.room() > full + (200 << 20), 120)
    site.pushes_work = True


def stopped_backups(site):
    site.backups_work = False
    site.pass_days(3)
    site.expect("Warning", "backup_old")
    site.pass_days(site.rng.randrange(10, 30))
    site.backups_work = True


def expiring_token(site):
    """The owner ignores the warning, and replaces the token after it has expired."""
    site.replace_robot_token(expires_at=time.strftime("%FT%TZ", time.gmtime(site.host.now() + 16.5 * DAY)))
    site.pass_days(12)
    site.expect("Warning", "token_expiring")
    site.pass_days(3)
    site.pushes_work = False
    site.pass_days(3)
    ok(site.robot.call("GET", "/v2/"), 401)
    site.expect("Getting worse", "token_expiring")
    site.replace_robot_token()
    site.pushes_work = True


EVENTS = {event.__name__: event for event in (
    quiet_month, clock_ahead, clock_back, shutdown, replaced_libraries, full_disk, stopped_backups, expiring_token)}


@pytest.fixture
def site(start_cluster, upstream, monkeypatch, seed):
    users = [f"employee{number}" for number in range(2 * len(EVENTS))]
    with contextlib.ExitStack() as cleanup:
        slapd = Slapd("".join(map(person, users)))
        cleanup.callback(slapd.stop)
        directory = cleanup.enter_context(tempfile.TemporaryDirectory(dir=os.environ.get("PACKHOUSE_TEST_TMPFS")))
        cluster = start_cluster(storage=3, gateways=1, workers=1, settings=SETTINGS)
        host = Host(pathlib.Path(directory), cluster.build_dir)
        disk = SmallDisk(cluster, "storage-1", cluster.dir / "data")
        cluster.stop()
        disk.mount(1 << 30)
        cleanup.callback(disk.unmount)
        cleanup.callback(cluster.stop)
        for name, value in host.environment.items():
            monkeypatch.setenv(name, value)
        cluster.up()
        yield Unattended(cluster, host, disk, slapd, users, upstream, random.Random(seed))


def check_cleanup(site):
    """After a year, the cache and the disks must have dropped old data."""
    [(age,)] = site.cluster.query(
        "SELECT now() - min(m.created_at) FROM manifest m JOIN package p ON p.id = m.package_id "
        "WHERE p.name = 'tool' AND m.deleted_at IS NULL")
    assert age.days < 150  # an image can be in use for 100 days, and is then kept for 30
    assert not site.cluster.query("SELECT id FROM manifest WHERE deleted_at < now() - interval '35 days'")
    assert not site.cluster.query("SELECT gen FROM instance WHERE dead_at < now() - interval '13 days'")


def test_year(site):
    chosen = os.environ.get("PACKHOUSE_TEST_FAULTS", "").split()
    with site.pulling():
        for name in chosen or site.rng.sample(list(EVENTS), len(EVENTS)):
            site.pass_days(3 if chosen else site.rng.randrange(10, 22))
            site.log(name)
            EVENTS[name](site)
            site.recover()
        if not chosen:
            site.log("no further events")
            site.pass_days(max(DAYS + 1 - site.day, 10))
            site.check_schedules()
            check_cleanup(site)
        site.advance(0)
    assert chosen or site.day >= DAYS
    assert_well(site)
    site.checks.detach()
    assert_clean(site.cluster)
    with pytest.raises(Failed, match="ended with 2 "):  # intact, but made without layers
        site.packhouse("backup", "verify", site.backups)
    site.counts["images deleted by retention"] = len(set(site.images) - site.tags())
    site.log(", ".join(f"{count} {name}" for name, count in site.counts.items()))
