"""Updates of storage daemons in three zones. The zones have no node affinity, so one node is enough."""

import pytest

from harness.run import wait_for
from release import PATIENCE, Load, Release, call
from test_upgrades import image_values, released_chart, rollback

STORAGE = "app.kubernetes.io/component=storage"
ZONES = "{a,b,c}"


def storage_pods(release):
    """name → uid of the storage pods that are ready."""
    return {pod["metadata"]["name"]: pod["metadata"]["uid"] for pod in release.get("pods", "-l", STORAGE)["items"]
            if "deletionTimestamp" not in pod["metadata"]
            and any(container["ready"] for container in pod["status"].get("containerStatuses", []))}


def update_one_at_a_time(release, *arguments):
    before = storage_pods(release)
    call(*release.helm(*arguments))

    def finished():
        ready = storage_pods(release)
        assert len(ready) >= len(before) - 1, ready
        return len(ready) == len(before) and not set(ready.values()) & set(before.values())

    wait_for("the storage pods were not replaced", finished, PATIENCE)
    release.await_ready()


@pytest.fixture(scope="module", name="release")
def release_with_zones():
    release = Release()
    try:
        release.upgrade(storage__zones=ZONES, storage__zoneLabel="", storage__replicas=2, backup__enabled="false")
        yield release
    finally:
        release.remove()


def test_update_of_three_zones_fails_no_request(release):
    with Load(release):
        update_one_at_a_time(release, "--set=storage.podAnnotations.rolled=yes")


def test_broken_template_stops_one_daemon_and_rollback_replaces_it(release):
    before = storage_pods(release)
    with Load(release):
        call(*release.helm("--set=storage.nodeSelector.missing=label"))
        wait_for("no pod was replaced", lambda: "Pending" in release.kubectl("get", "pods", "-l", STORAGE), PATIENCE)
        wait_for("the keeper did not wait", lambda: "packhouse-storage-a-0 is not ready" in release.kubectl(
            "logs", "-l", "app.kubernetes.io/component=keeper", "--tail=3"), PATIENCE)
        rollback(release)
    after = storage_pods(release)
    assert [name for name in before if after[name] != before[name]] == ["packhouse-storage-a-0"]


def test_zones_of_the_released_chart_upgrade_one_at_a_time_and_roll_back(tmp_path):
    old, new = image_values("PACKHOUSE_RELEASED_IMAGE"), image_values("PACKHOUSE_SECOND_IMAGE")
    chart = released_chart(tmp_path)
    release = Release()
    try:
        release.values.update(old, **{"storage.zones": ZONES, "storage.zoneLabel": "", "storage.replicas": 1,
                                      "backup.enabled": "false"})
        call(*release.helm(chart=chart))
        release.await_ready()
        release.kubectl("wait", "--for=condition=Complete", "job", "--all", "--timeout=15m")
        release.push_images("kept")
        release.values.update(new)
        update_one_at_a_time(release)
        release.pull_images("kept")

        rollback(release)
        wait_for("the registry did not recover", lambda: "failed" not in release.ask("pull_image", "kept"))
    finally:
        release.remove()
