"""Disks without any room: one is not noticed, two stop pushes only, and freeing them is all that has to be done."""

import os

import pytest
import requests

from harness import places
from harness.extra_daemon import Beside
from harness.disasters import SmallDisk
from harness.load import Load
from harness.members import change
from harness.problems import list_problems, wait_for_no_problem
from harness.registry import digest_of, ok, random_bytes
from harness.run import Failed
from harness.whole import assert_mended, check, number, wait_for

pytestmark = pytest.mark.slow

SETTINGS = {"keeper.reconcile_rate": 10000, "keeper.trash_window": 0, "keeper.restore_window": 0, "storage.floor": 0}
DAEMONS = ("storage-1", "storage-2", "storage-3")


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=3, gateways=2, settings=SETTINGS)
    yield made
    made.stop()


@pytest.fixture(scope="module")
def disks(cluster):
    """The three daemons', 128 MiB each."""
    if os.geteuid() != 0:
        pytest.skip("only root can mount a small file system")
    made = [SmallDisk(cluster, name) for name in DAEMONS]
    try:
        try:
            for disk in made:
                disk.mount(128 << 20)
        except Failed as error:
            pytest.skip(f"a small file system cannot be mounted here: {error.output}")
        cluster.up()
        yield made
    finally:
        cluster.stop()
        for disk in made:
            disk.unmount()


def push(registry, name, data):
    """The last answer, 201 or 503. What came in before that is given up, or it would fill the disks for a day."""
    answer = registry.call("POST", f"/v2/{name}/blobs/uploads/")
    if answer.status_code == 202:
        place = answer.headers["Location"]
        answer = registry.finish_upload(place, data, digest_of(data))
        if answer.status_code == 503:
            registry.call("DELETE", place)
    if answer.status_code == 503:
        assert answer.json()["errors"][0]["code"] == "UNAVAILABLE" and int(answer.headers["Retry-After"]) > 0
        return answer
    return ok(answer, 201)


def wait_while_full(disks, what, happened):
    """Compaction of what was deleted before may still make room."""
    def look():
        for disk in disks:
            disk.fill()
        return happened()

    wait_for(what, look)


def test_disks_filled_by_pushes_are_emptied_by_deletes(cluster, disks, user):
    """Pushes leave a reserve on each disk, which is enough to delete and to compact."""
    registry, pushed = user.registry(), {}
    for disk in disks:
        disk.fill(leave=32 << 20)
    for count in range(64):
        data = random_bytes(1 << 20)
        name = f"{user.login}/fills-{count}"
        response = push(registry, name, data)
        if response.status_code == 503:
            break
        pushed[name] = data
    assert "no space left on device" in response.text
    assert 10 < len(pushed) < 64
    assert all(disk.room() > 0 for disk in disks)
    for name, data in pushed.items():
        assert ok(registry.blob(name, digest_of(data)), 200).content == data
    for name, data in pushed.items():
        ok(registry.call("DELETE", f"/v2/{name}/blobs/{digest_of(data)}"), 202)
    data = random_bytes(8 << 20)
    wait_for("deleting made no room", lambda: push(
        registry, f"{user.login}/fits-again", data).status_code == 201)
    for disk in disks:
        disk.free()


def test_it_is_said_that_disks_are_full(cluster, disks, user):
    """To who pushes, in the status line, too: docker shows no more of a 503, and does not try again at these words."""
    def readiness():  # of all workers: each hears by itself that there is room again
        return "".join(ok(requests.get(cluster.private(name) + "/readyz", timeout=120), 200).text
                       for name in ("gateway-1", "gateway-2"))

    words = "no space left on device"
    wait_while_full(disks, "full disks are not noticed", lambda: words in push(
        user.registry(), f"{user.login}/x", b"x").reason)
    wait_while_full(disks, "the body does not tell", lambda: words in user.registry().call(
        "POST", f"/v2/{user.login}/x/blobs/uploads/").text)  # each worker hears of it by itself
    wait_while_full(disks, "/readyz does not tell", lambda: "reads only: no space left" in readiness())
    wait_for("the log does not tell", lambda: "reads only: no space left" in cluster.log("gateway-1"))
    for disk in disks:
        disk.free()
    wait_for("it still tells", lambda: "no space" not in readiness())
    wait_for("no push goes on", lambda: push(user.registry(), f"{user.login}/x", b"x").status_code == 201)


def await_refusals(load, disks):
    before = load.counts()
    wait_while_full(disks, "pushes go on, or pulls do not", lambda: load.has_more(before, refused=5, pulled=5))


def wait_for_free_space(cluster, name):
    """Each gateway worker learns of it by its own ping, which it sends every second while a disk is full."""
    pings = 'packhouse_storage_requests_total{op="ping"}'
    wait_for(f"{name} stays full", lambda: not cluster.metrics(name)["packhouse_storage_full"])
    before = cluster.metrics(name)[pings]
    wait_for(f"{name} gets no pings", lambda: cluster.metrics(name)[pings] > before + 10)


def test_full_disks(cluster, disks, user):
    for name in DAEMONS[1:]:
        wait_for_free_space(cluster, name)
    with Load(user, largest=512 << 10, breaks=True) as load:
        load.await_more(pushed=3)
        wait_while_full(disks[:1], "a full disk is not noticed", lambda: cluster.metrics(
            "storage-1")["packhouse_storage_full"])
        load.await_more(pushed=5, pulled=5)
        assert load.counts()["refused"] == 0
        wait_for("nothing is owed", lambda: number(cluster, "SELECT count(*) FROM partition_owes") > 0)
        for full in (2, 3):
            await_refusals(load, disks[:full])
        for name in DAEMONS:
            cluster.kill(name)
        cluster.up()
        await_refusals(load, disks)
        wait_while_full(disks, "no full disk is listed", lambda: "disk_full" in list_problems(cluster))
        for disk in disks:
            disk.free()
        load.await_more(pushed=5, pulled=5)
    assert_mended(cluster, load)
    wait_for_no_problem(cluster, "disk_full")


@pytest.mark.large
def test_a_full_disk_gives_places_away(cluster, disks, user):
    """Other programs fill one of four. The others get what it cannot have, and then nothing is owed to it."""
    registry, name = user.registry(), f"{user.login}/many"
    with Beside(cluster, "storage-4", "storage-4"):
        wait_for("the fourth daemon is not known", lambda: number(
            cluster, "SELECT count(*) FROM node WHERE name = 'storage-4'") == 1)
        change(cluster, "admit", "storage-4")
        node = number(cluster, "SELECT id FROM node WHERE name = 'storage-1'")

        def count_places():
            return sum(node in row[:-places.SPARES] for row in places.rows(cluster))

        before = count_places()
        for disk in disks:
            disk.resize(512 << 20)
        for _ in range(220):
            registry.push_blob(name, random_bytes(1 << 20))
        disks[0].fill(leave=3 << 20)
        for _ in range(40):
            registry.push_blob(name, random_bytes(10_000))
        wait_for("it keeps its places", lambda: 0 < count_places() < before * 0.95)

        def is_paid():  # what often failed is tried again after some minutes, or when somebody says so
            cluster.query("UPDATE partition_owes SET not_before = now(), tries = 0 WHERE tries > 2")
            return number(cluster, "SELECT count(*) FROM partition_owes WHERE node <> 0") == 0

        wait_for("copies are still owed to it", is_paid)
        # Some places may still come or go, as room does, and their old copies a moment later.
        wait_for("something is wrong, or left over", lambda: check(cluster)[0] == 0)
