"""Runs the commands of deploy/docs/kubernetes*.md as printed. The tests follow one another on one release."""

import re

import pytest

from harness.run import wait_for
from manual import Operator
from release import CHART, Load, attempt, call


@pytest.fixture(scope="module", name="operator")
def make_operator(tmp_path_factory):
    operator = Operator(tmp_path_factory.mktemp("operator"))
    yield operator
    operator.release.remove()


def test_install(operator):
    operator.install({"apply": {"document": "organizations: {acme: {owners: [site-admin]}}"}})
    for _ in range(2):
        assert re.search(r"Phase: +Succeeded", operator.run(f"helm test packhouse -n {operator.release.namespace}"))


def test_enabling_backups_fails_no_request(operator):
    release = operator.release
    release.push_images("dumped")
    database = release.pods()["packhouse-database-0"]
    with Load(release):
        output = operator.follow("Scheduled backups")
        assert re.search(r"packhouse-\S+\.dump \(accounts", output) and "Defaulted" not in output
    assert release.pods()["packhouse-database-0"] == database


@pytest.mark.parametrize("tag", ["first", "second"])
def test_restore(operator, tag):
    release = operator.release
    release.push_images(tag)
    output = operator.follow("Restoring a dump")
    assert re.search(r"restored packhouse-\S+\.dump \(accounts: \d+, packages: \d+\)", output)
    release.pull_images("dumped")
    assert ": 404 " in release.ask("pull_image", tag).splitlines()[0]
    release.push_images(f"after-{tag}")


def test_restore_of_a_missing_or_damaged_dump_stops_no_pod(operator):
    before = operator.release.pods()
    for arguments, message in ((["missing.dump"], "there is no dump"), (["--file", CHART / "Chart.yaml"], "damaged")):
        done = attempt(CHART / "restore", "-n", operator.release.namespace, *arguments)
        assert done.returncode != 0 and message in done.stdout, done.stdout
    assert operator.release.pods() == before
    assert "uploaded.dump" not in operator.backup("list")


def test_upgrade_with_a_missing_postgresql_library_stops_no_pod(operator):
    release = operator.release
    before = release.pods()["packhouse-database-0"]
    operator.run(f"! helm upgrade packhouse deploy/chart -n {release.namespace} -f values.yaml "
                 "--set database.embedded.parameters.shared_preload_libraries=mistyped")
    assert '"mistyped"' in release.kubectl("logs", "job/packhouse-preflight-database")
    assert release.pods()["packhouse-database-0"] == before


def test_recover_a_lost_database_volume(operator):
    restore = operator.blocks("Losing a node")[-1].splitlines()[-1].replace("--file standby.dump", "")
    operator.replace_volumes("packhouse-database-0")
    dumps = operator.backup("list")
    wait_for("the empty database was not refused", lambda: "is empty" in operator.backup("dump"))
    assert operator.backup("list") == dumps
    operator.run(restore)
    operator.release.pull_images("dumped")
    operator.release.push_images("recovered")


def test_recover_a_lost_namespace(operator):
    operator.run(operator.blocks("Off-cluster backups")[1])
    volumes = (operator.directory / "volumes.txt").read_text().split()
    try:
        operator.lose_and_recover_namespace()
        assert [claim["spec"]["volumeName"] for claim in operator.release.claims()] == volumes
    finally:
        call("kubectl", "patch", "pv", *volumes, "-p", '{"spec": {"persistentVolumeReclaimPolicy": "Delete"}}')
    operator.release.pull_images("dumped")
    operator.release.push_images("moved")


def test_correct_a_storage_class(tmp_path):
    operator = Operator(tmp_path)
    try:
        (tmp_path / "values.yaml").write_text(f"image: {{repository: {operator.repository}}}")
        operator.run(f"helm upgrade --install packhouse deploy/chart -n {operator.release.namespace} -f values.yaml "
                     "--set storage.storageClassName=mistyped")
        operator.follow("Correcting a StorageClass")
        operator.release.push_images("stored")
    finally:
        operator.release.remove()
