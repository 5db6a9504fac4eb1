"""The chart with a MinIO server on this machine. The tests follow one another on one release."""

import json
import os
import secrets

import pytest

from harness.bucket_store import Minio
from harness.run import wait_for
from manual import Operator
from release import CHART, PATIENCE, Load, Release, attempt, call

TAGS = [f"image-{number}" for number in range(20)]


@pytest.fixture(scope="module")
def store():
    if "PACKHOUSE_LOCAL_ADDRESS" not in os.environ:
        pytest.skip("PACKHOUSE_LOCAL_ADDRESS is not set")
    server = Minio(host=os.environ["PACKHOUSE_LOCAL_ADDRESS"])
    yield server
    server.close()


@pytest.fixture(scope="module")
def operator(tmp_path_factory):
    return Operator(tmp_path_factory.mktemp("operator"))


@pytest.fixture(scope="module")
def release(store, operator):
    installed = operator.release
    try:
        installed.kubectl("create", "secret", "generic", "bucket", f"--from-file=credentials={store.credentials_file}")
        installed.upgrade(bucket__url=store.url, bucket__endpoint=store.endpoint, bucket__mode="primary",
                          bucket__existingSecret="bucket", backup__toBucket="true", backup__unencrypted="true")
        installed.push_images(*TAGS)
        yield installed
    finally:
        installed.remove()


def upload_dump(release):
    job = release.kubectl("create", "job", f"now-{secrets.token_hex(3)}", "--from=cronjob/packhouse-backup", "-o=name")

    def finished():
        status = release.get(job.strip())["status"]
        assert not status.get("failed"), release.kubectl("logs", job.strip(), "--all-containers")
        return status.get("succeeded")

    wait_for("the backup did not finish", finished, PATIENCE)


def check_recovery_from_the_bucket(operator, release):
    upload_dump(release)
    name = ("packhouse", "-n", release.namespace)
    # Without a revision, Helm would return the values of a failed upgrade.
    [revision] = [one["revision"] for one in json.loads(call("helm", "history", *name, "-o=json"))
                  if one["status"] == "deployed"]
    values = call("helm", "get", "values", *name, f"--revision={revision}", "-o=yaml")
    (operator.directory / "values.yaml").write_text(values)
    operator.lose_and_recover_namespace()
    release.pull_images(*TAGS)
    wait_for("pushes did not resume", lambda: release.ask("push", secrets.token_hex()) == "push 201", PATIENCE)


def test_rehearsal_serves_images_beside_the_original(operator, release):
    upload_dump(release)
    operator.run(f"helm get values packhouse -n {release.namespace} -o yaml >values.yaml")
    operator.run(operator.blocks("Off-cluster backups")[0])
    copy = Release()  # creates the namespace
    try:
        commands = operator.blocks("Rehearsing a recovery")[0].partition("\n")[2]
        operator.run(commands.replace("-n rehearsal", f"-n {copy.namespace}"))
        copy.pull_images(TAGS[0])
        release.push_images("rehearsed")
    finally:
        copy.remove()


def test_lost_namespace_is_recovered_onto_new_volumes(operator, release):
    check_recovery_from_the_bucket(operator, release)


def test_conversion_to_ephemeral_storage_fails_no_request(release):
    with Load(release):
        release.metadb("bucket", "wait")
        release.kubectl("delete", "statefulset", "packhouse-storage", "--cascade=orphan")
        release.upgrade(storage__ephemeral="true")
        release.kubectl("delete", "pvc", "-l", "app.kubernetes.io/component=storage")
    rows = [line.split() for line in release.metadb("nodes").splitlines()]
    assert [row[5] for row in rows if row[1:3] == ["active", "yes"]] == ["0.7"] * 3  # 1 GiB without the reserve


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
    release.push_images("saved")
    output = release.kubectl("exec", "deployment/packhouse-backup", "--", "backup", "dump")
    assert "is not uploaded to the bucket" in output and "Defaulted container" not in output
    upload_dump(release)
    dump = max(store.list("backups/")).removeprefix("backups/")
    release.push_images("later")

    release.kubectl("exec", "deployment/packhouse-backup", "--", "rm", f"/backup/{dump}")
    assert f"restored {dump}" in call(CHART / "restore", "-n", release.namespace, "--adopt")
    release.await_ready()
    release.pull_images("saved")
    assert "404" in release.ask("pull_image", "later").splitlines()[0]
    wait_for("pushes did not resume", lambda: release.ask("push", "restored") == "push 201", PATIENCE)


def test_upgrade_to_a_missing_bucket_changes_nothing(release):
    before = release.pods()
    assert attempt(*release.helm("--set=bucket.url=s3://missing/prod")).returncode != 0
    assert release.pods() == before
    release.pull_images("saved")


def test_lost_namespace_is_recovered_with_ephemeral_storage(operator, release):
    check_recovery_from_the_bucket(operator, release)
