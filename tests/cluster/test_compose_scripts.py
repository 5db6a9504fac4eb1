"""The services of deploy/compose.yaml without Docker, with only the commands of their images.

Directories replace the volumes, and loopback addresses replace the network. tests/compose runs the real containers.
"""

import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile

import pytest
import yaml

from chart import images
from harness.age import AgeKey
from harness.cluster import ROOT, SETTINGS
from harness.registry import Registry
from harness.run import run, wait_for

pytestmark = pytest.mark.slow

SERVICES = yaml.safe_load((ROOT / "deploy/compose.yaml").read_text())["services"]
ADDRESSES = {name: f"127.0.1.{number}" for number, name in enumerate(SERVICES, 1)}
DAEMONS = ["database", "keeper", "storage-1", "storage-2", "storage-3", "gateway"]
URL = f"http://{ADDRESSES['gateway']}:5000"
USER = {} if os.geteuid() else {"user": "nobody", "group": "nogroup", "extra_groups": []}  # PostgreSQL refuses root


class Project:
    """The files of both images are below `root`. A service finds its volume in $DATA and its address in $ADDRESS."""

    def __init__(self, root, build_dir):
        self.root, self.processes = root, {}
        for name in ("tmp", "usr/bin", *(f"volumes/{name}" for name in DAEMONS)):
            (root / name).mkdir(parents=True)
        for name in ("gateway/packhouse-gateway", "storage/packhouse-storage", "metadb/packhouse-metadb",
                     "deploy/client/packhouse-client"):
            shutil.copy(build_dir / name, root / "usr/bin")
        deploy = shutil.copytree(ROOT / "deploy", root / "usr/lib/packhouse/deploy")
        (root / "usr/bin/packhouse").symlink_to("packhouse-client")
        images.database_commands(root / "database-commands")
        images.compose_commands(root / "packhouse-commands")
        places = {"/database": "/database", "/data": "$DATA", "127.0.0.1:1'": "127.0.0.1:1'",
                  **{path: f"{root}{path}" for path in ("/usr/lib/packhouse", "/usr/bin", "/volumes", "/tmp")},
                  **{name: name.replace(service, ADDRESSES[service]) for service, name in (
                      ("database", "@database/"), ("keeper", "keeper:7000"), ("gateway", "gateway:5000"))},
                  "127.0.0.1": "$ADDRESS", "0.0.0.0": "$ADDRESS", "='*": "=$ADDRESS'",
                  "hostname -I": 'echo $ADDRESS "$(hostname -I)"'}
        for script in (*deploy.glob("compose/*"), *deploy.glob("chart/*.sh")):
            script.write_text(images.relocate(script.read_text(), places))
        if USER:
            run("chown", "-hR", "nobody:nogroup", root)

    def options(self, service):
        image = "database" if service == "database" else "packhouse"
        path = ("usr/lib/packhouse/deploy/compose", "usr/bin", f"{image}-commands")
        data = self.root / "volumes" / (service if service in DAEMONS else "keeper")
        return {**USER, "cwd": self.root, "env": {
            "PATH": ":".join(str(self.root / name) for name in path), "ADDRESS": ADDRESSES[service],
            **SERVICES["keeper"]["environment"], "DATA": data, "PACKHOUSE_DIR": data, "PACKHOUSE_URL": URL,
            **{f"PACKHOUSE_{key.upper().replace('.', '_')}": value for key, value in SETTINGS.items()}}}

    def exec(self, service, *command, data=b""):
        done = subprocess.run(command, input=data, capture_output=True, timeout=600, check=False,
                              **self.options(service))
        assert done.returncode == 0, done.stderr.decode()
        return done.stdout

    def log(self, service):
        return (self.root / f"{service}.log").read_text()

    def is_healthy(self, service):
        assert self.processes[service].poll() is None, self.log(service)
        check = [word.replace("127.0.0.1", ADDRESSES[service]) for word in SERVICES[service]["healthcheck"]["test"][1:]]
        return subprocess.run(check, capture_output=True, timeout=600, **self.options(service)).returncode == 0

    def up(self):
        self.exec("setup", *SERVICES["setup"]["entrypoint"], *SERVICES["setup"]["command"])
        for service in DAEMONS:
            command = [re.sub(r"\$\{\w+:-(.*)\}", r"\1", word) for word in SERVICES[service]["command"]]
            with open(self.root / f"{service}.log", "wb") as log:
                self.processes[service] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                                           start_new_session=True, **self.options(service))
        wait_for("a service is not healthy", lambda: all(map(self.is_healthy, DAEMONS)))

    def stop(self, *services):
        for service in services:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.processes[service].pid, signal.SIGINT)
            self.processes.pop(service).wait(600)
            run("flock", self.root / "volumes" / service, "true")  # a container's other processes end with it


@pytest.fixture(name="project")
def running_project(request):
    with tempfile.TemporaryDirectory(dir=os.environ.get("PACKHOUSE_TEST_TMPFS", "/var/tmp")) as root:
        project = Project(pathlib.Path(root), pathlib.Path(request.config.getoption("--build-dir")))
        try:
            project.up()
            yield project
        finally:
            project.stop(*reversed(project.processes))


@pytest.mark.parametrize("name", sorted(path.name for path in ROOT.glob("deploy/compose*.yaml")))
def test_a_release_runs_the_same_services_from_its_image(tmp_path, name):
    images.write_compose_files(tmp_path, "9.8.7")
    source, released = (yaml.safe_load((parent / name).read_text()) for parent in (ROOT / "deploy", tmp_path))
    for service in source["services"].values():
        if service.pop("build", None) or "image" in service:
            service.update(image="localhost/packhouse-compose:9.8.7", pull_policy="never")
    source["services"].get("database", {})["stop_signal"] = "SIGINT"  # the Dockerfile's STOPSIGNAL
    assert released["services"] == source["services"] and released.get("volumes") == source.get("volumes")


def test_services_start_accept_a_push_and_restore_a_dump(project, tmp_path):
    wait_for("no setup link", lambda: f"{URL}/setup#" in project.log("gateway"))
    assert b"storage-3" in project.exec("keeper", "packhouse", "nodes")
    project.exec("keeper", "packhouse", "user", "add", "ada")
    token = project.exec("keeper", "packhouse", "token", "add", "ada").decode().strip()
    Registry(URL, "ada", token).push_image("ada/app", "1", [b"layer"])
    assert (project.root / "volumes/storage-1/storage/reserve").exists()

    key = AgeKey(tmp_path / "key")
    dump = project.exec("database", "database", "dump", key.recipient)
    with_key = "database", "env", f"BACKUP_IDENTITY={key.text}", "database"
    assert project.exec(*with_key, "verify", data=dump) == b"the dump is complete\n"
    project.stop("gateway", "keeper")
    with pytest.raises(AssertionError, match="is encrypted: pass its private key"):
        project.exec("database", "database", "restore", data=dump)
    assert project.exec(*with_key, "restore", data=dump).endswith(b"(accounts: 2, packages: 1)\n")
    assert not re.findall(".*not found$", "".join(map(project.log, DAEMONS)), flags=re.M)


def test_restored_full_backup_starts_without_webhooks(project):
    project.exec("keeper", "packhouse", "webhook", "add", "admin", "https://receiver.test/never")
    project.stop(*reversed(DAEMONS))
    archive = project.exec("volumes", "volumes", "backup")
    run("find", project.root / "volumes", "-mindepth", 2, "-delete")
    project.exec("volumes", "volumes", "restore", data=archive)
    project.up()
    enabled = project.exec("keeper", "packhouse", "problem", "fix", "disabled_by_restore", "--json")
    assert json.loads(enabled)["count"] == 1
