"""Runs the commands of deploy/docs/kubernetes*.md as printed. The tests follow one another on one release.

Only the namespace and the example image repository are replaced. A second file gives Helm the cluster's other values,
and Helm gets a longer timeout.
"""

import json
import os
import re
import shutil
import subprocess

import pytest
import yaml

from harness.dockerd import Dockerd
from harness.run import wait_for
from release import CHART, ROOT, Load, Release, attempt, call

PAGES = "".join(page.read_text(encoding="utf-8") for page in sorted(ROOT.glob("deploy/docs/kubernetes*.md")))
PRELUDE = """set -euo pipefail
helm() { if [ "$1" = upgrade ]; then set -- "$@" -f cluster.json --timeout=15m; fi; command helm "$@"; }
"""


class Operator:
    """Follows the manual in a directory that contains the chart."""

    def __init__(self, directory):
        self.directory, self.release = directory, Release()
        shutil.copytree(CHART, directory / "deploy/chart")
        values = {}
        if "PACKHOUSE_VALUES" in os.environ:
            with open(os.environ["PACKHOUSE_VALUES"], encoding="utf-8") as file:
                values = yaml.safe_load(file)
        self.repository = values.get("image", {}).pop("repository", "localhost/packhouse")
        (directory / "cluster.json").write_text(json.dumps(values))

    def blocks(self, heading):
        [section] = re.findall(rf"^#+ {re.escape(heading)}\n(.*?)(?=^#+ |\Z)", PAGES, flags=re.M | re.S)
        section = section.replace("-n packhouse", f"-n {self.release.namespace}")
        section = section.replace("mirror.example.org/packhouse", self.repository)
        return re.findall(r"^```console\n(.*?)^```", section, flags=re.M | re.S)

    def run(self, commands, **environment):
        return call("bash", "-c", PRELUDE + commands, cwd=self.directory, env={**os.environ, **environment})

    def follow(self, heading):
        [commands] = self.blocks(heading)
        output = self.run(commands)
        self.release.await_ready()
        assert {image.rsplit(":", 1)[0] for image in self.release.images()} == {self.repository}
        return output

    def backup(self, *words):
        return attempt("kubectl", "-n", self.release.namespace, "exec", "deployment/packhouse-backup", "--", "backup",
                       *words).stdout


@pytest.fixture(scope="module", name="operator")
def make_operator(tmp_path_factory):
    operator = Operator(tmp_path_factory.mktemp("operator"))
    yield operator
    operator.release.remove()


def test_install(operator):
    assert re.search(r"Phase: +Succeeded", operator.follow("2. Install"))
    operator.run(f"helm test packhouse -n {operator.release.namespace}")


@pytest.mark.skipif(os.getuid() != 0, reason="a Docker daemon needs root")
def test_push_through_a_forwarded_port(operator, tmp_path_factory):
    forward, push = operator.blocks("3. Push an image")
    directory = tmp_path_factory.mktemp("docker")
    call("tar", "-cf", directory / "image.tar", "-C", CHART, "Chart.yaml")
    docker = Dockerd(directory)
    try:
        docker("import", directory / "image.tar", "debian:12")
        with subprocess.Popen(["bash", "-c", f"exec {forward}"], stdout=subprocess.PIPE, text=True) as process:
            try:
                assert process.stdout.readline().startswith("Forwarding from 127.0.0.1:5000")
                assert "digest: sha256:" in operator.run(push, DOCKER_HOST=docker.socket, DOCKER_CONFIG=str(directory))
            finally:
                process.terminate()
    finally:
        docker.stop()


def test_host_name_and_backups_fail_no_request(operator):
    release = operator.release
    release.push_images("dumped")
    database = release.pods()["packhouse-database-0"]
    with Load(release):
        notes = operator.follow("4. Set a host name")
        assert "URL is https://registry.example.org" in notes and "WARNING" not in notes
        assert "created packhouse-" in operator.follow("Scheduled backups")
        release.kubectl("create", "job", "nightly", "--from=cronjob/packhouse-backup")
        release.kubectl("wait", "--for=condition=Complete", "job/nightly", "--timeout=15m")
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
    assert "uploaded.dump (damaged" in operator.backup("list")


def test_recover_a_lost_database_volume(operator):
    [commands] = operator.blocks("Recovering a lost database volume")
    *replace, restore = commands.splitlines()
    operator.run("\n".join(replace))
    dumps = operator.backup("list")
    wait_for("the empty database was not refused", lambda: "is empty" in operator.backup("dump"))
    assert operator.backup("list") == dumps
    operator.run(restore)
    operator.release.pull_images("dumped")
    operator.release.push_images("recovered")


def test_recover_a_lost_namespace(operator):
    """The storage claims stay in place of retained volumes: the suite changes nothing outside its namespace."""
    release = operator.release
    operator.run(operator.blocks("Off-cluster backups")[0])
    key = release.get("secret", "packhouse-encryption")["data"]
    call("helm", "uninstall", "packhouse", "-n", release.namespace, "--wait")
    release.kubectl("delete", "jobs,pods,secrets", "--all")
    release.kubectl("delete", "pvc", "-l", "app.kubernetes.io/component!=storage")
    operator.run(operator.blocks("Recovering a lost namespace")[1])
    assert release.get("secret", "packhouse-encryption")["data"] == key
    release.pull_images("dumped")
    release.push_images("moved")


def test_correct_a_storage_class(tmp_path):
    operator = Operator(tmp_path)
    try:
        [install] = operator.blocks("2. Install")
        operator.run(install.partition(" --wait")[0] + " --set storage.storageClassName=mistyped")
        operator.follow("Correcting a StorageClass")
        operator.release.push_images("stored")
    finally:
        operator.release.remove()
