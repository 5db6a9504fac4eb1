"""The chart with ephemeral storage daemons and a MinIO server on this machine. The tests share one release."""

import os

import pytest

from harness.bucket_store import Minio
from harness.run import wait_for
from release import CHART, PATIENCE, Load, Release, attempt, call


@pytest.fixture(scope="module")
def store():
    if "PACKHOUSE_LOCAL_ADDRESS" not in os.environ:
        pytest.skip("PACKHOUSE_LOCAL_ADDRESS is not set")
    server = Minio(host=os.environ["PACKHOUSE_LOCAL_ADDRESS"])
    yield server
    server.close()


@pytest.fixture(scope="module")
def release(store):
    installed = Release()
    try:
        installed.kubectl("create", "secret", "generic", "bucket", f"--from-file=credentials={store.credentials_file}")
        installed.upgrade(bucket__url=store.url, bucket__endpoint=store.endpoint, bucket__mode="primary",
                          bucket__existingSecret="bucket", storage__ephemeral="true", backup__toBucket="true")
        yield installed
    finally:
        installed.remove()


def test_images_survive_the_loss_of_all_storage_pods(release):
    release.metadb("bucket", "test")
    release.push_images("before")
    assert not release.claims()
    release.kubectl("delete", "pods", "-l", "app.kubernetes.io/component=storage")
    release.pull_images("before")
    release.await_ready()
    wait_for("pushes did not resume", lambda: release.ask("push", "after") == "push 201", PATIENCE)


def test_rolling_update_fails_no_request(release):
    with Load(release):
        release.upgrade(gateway__workers=3, storage__podAnnotations__rolled="yes")


def test_dump_is_restored_from_the_bucket(release, store):
    def in_backup_pod(*words):
        return release.kubectl("exec", "deployment/packhouse-backup", "-c", "bucket", "--", *words)

    def finished():
        status = release.get("job", "now")["status"]
        assert not status.get("failed"), release.kubectl("logs", "job/now", "--all-containers")
        return status.get("succeeded")

    release.push_images("saved")
    release.kubectl("create", "job", "now", "--from=cronjob/packhouse-backup")
    wait_for("the backup did not finish", finished, PATIENCE)
    [dump] = [key.removeprefix("backups/") for key in store.list("backups/")]
    release.push_images("later")

    in_backup_pod("rm", f"/backup/{dump}")
    assert dump in in_backup_pod("packhouse-metadb", "bucket", "list")
    in_backup_pod("packhouse-metadb", "bucket", "get", dump, f"/backup/{dump}")
    call(CHART / "restore", "-n", release.namespace, "--adopt", dump)
    release.await_ready()
    release.pull_images("saved")
    assert "404" in release.ask("pull_image", "later").splitlines()[0]
    wait_for("pushes did not resume", lambda: release.ask("push", "restored") == "push 201", PATIENCE)


def test_upgrade_to_a_missing_bucket_changes_nothing(release):
    before = release.pods()
    assert attempt(*release.helm("--set=bucket.url=s3://missing/prod")).returncode != 0
    assert release.pods() == before
    release.pull_images("saved")
