"""deploy/compose.yaml on a real Docker engine, with the commands of deploy/docs/compose.md."""

import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tarfile
import types
import warnings

import pytest
import requests

from chart import images
from harness.bucket_store import Minio
from harness.registry import Registry
from harness.run import Failed, run, wait_for
from harness.trust_tools import LOG4SHELL, log4j, make_database, push_files, tool

ROOT = pathlib.Path(__file__).resolve().parents[2]
SERVICES = ["database", "gateway", "keeper", "storage-1", "storage-2", "storage-3"]
REGISTRY = "localhost:5080"
PASSWORD = "correct horse battery staple"


def setup_link(text):
    return re.search(r"(?P<url>\S+)/setup#(?P<token>\S+)", text)


def restart_engine():
    """The script `engine` starts dockerd again."""
    pid = int(pathlib.Path("/run/docker.pid").read_text(encoding="ascii"))
    os.kill(pid, signal.SIGTERM)
    wait_for("dockerd did not stop", lambda: not os.path.exists(f"/proc/{pid}"))
    wait_for("dockerd did not start",
             lambda: subprocess.run(["docker", "version"], capture_output=True, timeout=600).returncode == 0)


class Project:
    """A copy of the work tree, as git checks it out with CRLF line endings and a strict umask."""

    def __init__(self, directory):
        self.directory = directory
        self.deploy = directory / "deploy"
        for name in run("git", "-C", ROOT, "ls-files", "--cached", "--others", "--exclude-standard").splitlines():
            if name.startswith("tests/"):
                continue
            data = (ROOT / name).read_bytes()
            (directory / name).parent.mkdir(parents=True, exist_ok=True)
            (directory / name).write_bytes(data if b"\0" in data else data.replace(b"\n", b"\r\n"))
            (directory / name).chmod(0o600)

    def compose(self, *arguments):
        return run("docker", "compose", *arguments, cwd=self.deploy, timeout=1800)

    def pipe(self, *arguments, data=b""):
        """Runs `docker compose` with this stdin, and returns its stdout."""
        done = subprocess.run(["docker", "compose", *arguments], cwd=self.deploy, input=data, capture_output=True,
                              timeout=600, check=False)
        if done.returncode != 0:
            raise Failed(arguments, done.returncode, done.stderr.decode())
        return done.stdout

    def up(self, *options):
        self.compose("up", "-d", "--wait", *options)

    def down(self, *options):
        """Works around a dockerd that has miscounted a network's endpoints; see README.md."""
        try:
            self.compose("down", *options)
        except Failed as failure:
            if "has active endpoints" not in failure.output or run("docker", "ps", "--all", "--quiet"):
                raise
            warnings.warn("restarting dockerd, which counts endpoints although it has no containers")
            restart_engine()
            self.compose("down", *options)

    def create(self, *options):
        """Starts a new registry, and signs in as ada."""
        self.up(*options)
        self.link = wait_for("no setup link", lambda: setup_link(self.compose("logs", "gateway")))
        self.packhouse("user", "add", "ada")
        run("docker", "login", REGISTRY, "-u", "ada", "-p", self.packhouse("token", "add", "ada").strip())

    def packhouse(self, *arguments):
        return self.pipe("exec", "-T", "keeper", "packhouse", *arguments).decode()

    def inspect(self, service):
        return json.loads(run("docker", "inspect", f"packhouse-{service}-1"))[0]

    def address(self, service):
        return self.inspect(service)["NetworkSettings"]["Networks"]["packhouse_default"]["IPAddress"]

    def push(self, name):
        """Pushes a new image, and returns its reference and its id."""
        layer = self.directory / "layer"
        layer.write_bytes(os.urandom(9 << 20))
        with tarfile.open(f"{layer}.tar", "w") as archive:
            archive.add(layer, "layer")
        reference = f"{REGISTRY}/ada/{name}:1"
        image = run("docker", "import", f"{layer}.tar", reference).strip()
        run("docker", "push", reference)
        run("docker", "rmi", reference)
        return reference, image

    def pull(self, reference, image):
        assert "Pull complete" in run("docker", "pull", reference)
        assert run("docker", "inspect", "--format", "{{.Id}}", reference).strip() == image
        run("docker", "rmi", reference)


@pytest.fixture(scope="module", params=["13", "12", "release"])
def project(request, tmp_path_factory):
    assert "PACKHOUSE_TEST_ENGINE" in os.environ, "these tests delete volumes: start them with tests/compose/run"
    project = Project(tmp_path_factory.mktemp("checkout"))
    project.failures = request.session.testsfailed
    with pytest.MonkeyPatch.context() as patch:
        if request.param == "release":
            shutil.rmtree(project.deploy)
            project.deploy.mkdir()
            images.write_compose_files(project.deploy, "test")
            run("docker", "load", "--input", f"{os.environ['PACKHOUSE_TEST_ENGINE']}/release.tar")
        elif request.param != "13":
            patch.setenv("PACKHOUSE_BASE_IMAGE", f"debian:{request.param}")
        try:
            project.create("--build")
            yield project
        finally:
            print(project.compose("logs", "--tail", "40"))
            project.down("--volumes")


@pytest.fixture(autouse=True)
def replace_registry_after_failure(request, project):
    """A failed test may leave the registry stopped or without its data, which would fail the following tests."""
    if project.failures < request.session.testsfailed:
        (project.deploy / ".env").unlink(missing_ok=True)
        project.down("--volumes", "--remove-orphans")
        project.create()
        project.failures = request.session.testsfailed


@pytest.fixture
def settings(project):
    """The .env file, which is removed after the test."""
    yield project.deploy / ".env"
    (project.deploy / ".env").unlink()
    project.up()


def test_setup_link_sets_the_administrators_password(project):
    url, token = project.link.groups()
    assert url == f"http://{REGISTRY}"
    assert requests.get(f"{url}/setup", timeout=60).status_code == 200
    response = requests.put(f"{url}/api/v3/password", json={"setup_token": token, "password": PASSWORD}, timeout=60)
    assert response.status_code == 204
    response = requests.post(f"{url}/api/v3/session", json={"login": "site-admin", "password": PASSWORD}, timeout=60)
    assert response.status_code == 201


def test_secrets_and_internal_ports_are_not_exposed(project):
    conf = project.compose("exec", "-T", "keeper", "cat", "/data/packhouse.conf", "/data/packhouse.env")
    secrets = [re.search(pattern, conf).group(1)
               for pattern in (r"//packhouse:(\w{48})@", r"cluster.token = (\w{48})", r"ADMIN_TOKEN=(\w+)")]
    containers = {service: project.inspect(service) for service in SERVICES}
    visible = json.dumps(containers) + project.compose("config") + project.compose("logs")
    assert not [secret for secret in secrets if secret in visible]
    assert {service: container["HostConfig"]["PortBindings"] for service, container in containers.items()
            if container["HostConfig"]["PortBindings"]} == {
        "gateway": {"5000/tcp": [{"HostIp": "127.0.0.1", "HostPort": "5080"}]}}
    assert {container["Config"]["User"] for container in containers.values()} == {"65532:65532"}


def test_programs_have_no_failpoints(project):
    count = "grep -hczx PACKHOUSE_FAILPOINTS /usr/bin/packhouse-* || true"  # a whole string: the manual names it too
    assert project.compose("exec", "-T", "keeper", "sh", "-c", count).split() == ["0"] * 6


def test_data_survives_down_and_up_with_other_addresses(project):
    before = project.push("before")
    project.pull(*before)
    addresses = {project.address(service) for service in SERVICES}
    project.down()
    run("docker", "network", "create", "--subnet", re.sub(r"\d+\.\d+$", "0.0/16", min(addresses)), "occupied")
    try:
        project.up()
    finally:
        run("docker", "network", "rm", "occupied")
    assert addresses.isdisjoint(project.address(service) for service in SERVICES)
    wait_for("no hint", lambda: "For a new setup link" in project.compose("logs", "gateway"))
    assert not setup_link(project.compose("logs"))
    project.pull(*before)
    project.pull(*project.push("after"))


def test_killed_containers_restart(project):
    image = project.push("killed")
    for service in SERVICES:
        # Not `docker kill`, which Docker treats as a deliberate stop.
        os.kill(project.inspect(service)["State"]["Pid"], 9)

    def recovered(service):
        container = project.inspect(service)
        return container["RestartCount"] > 0 and container["State"]["Health"]["Status"] == "healthy"

    wait_for("a container did not recover", lambda: all(map(recovered, SERVICES)))
    project.pull(*image)
    project.pull(*project.push("recovered"))


def test_up_with_build_replaces_the_programs_and_keeps_the_data(project):
    if not (project.deploy / "Dockerfile").exists():
        pytest.skip("a release builds nothing")
    image = project.push("upgraded")
    before = {service: project.inspect(service)["Image"] for service in SERVICES}
    shutil.copy(ROOT / "README.md", project.directory / "LICENSE")  # changes the image without a compilation
    project.up("--build")
    assert [service for service in SERVICES if project.inspect(service)["Image"] == before[service]] == ["database"]
    project.pull(*image)


def test_env_file_sets_port_url_and_settings(project, settings):
    settings.write_bytes(b"PACKHOUSE_PORT=5081\r\nPACKHOUSE_GATEWAY_PUBLIC_URL=https://registry.example.org\r\n"
                         b"PACKHOUSE_GATEWAY_PROBE_PUBLIC_URL=off\r\n")
    project.up()
    challenge = requests.get("http://localhost:5081/v2/", timeout=60).headers["WWW-Authenticate"]
    assert 'realm="https://registry.example.org/token"' in challenge
    assert setup_link(project.packhouse("user", "password", "site-admin"))["url"] == "https://registry.example.org"


def test_misspelled_setting_is_found_without_stopping_the_registry(project, settings):
    settings.write_text("PACKHOUSE_GATEWAY_BLOB_MAXX=20G\n")
    with pytest.raises(Failed, match="did you mean gateway.blob_max"):
        project.compose("run", "--rm", "setup")
    project.pull(*project.push("checked"))


def test_invalid_setting_stops_the_start(project, settings):
    settings.write_text("PACKHOUSE_GATEWAY_BLOB_MAX=large\n")
    with pytest.raises(Failed, match="setup"):
        project.up()
    assert "gateway.blob_max = large: expected a size" in project.compose("logs", "setup")


def test_commands_refuse_what_would_damage_a_running_registry(project):
    for command, message in [(["run", "--rm", "-T", "volumes", "backup"], "database is running"),
                             (["run", "--rm", "-T", "volumes", "restore"], "the volumes are not empty"),
                             (["run", "--rm", "-T", "--no-deps", "database"], "another container"),
                             (["run", "--rm", "-T", "--no-deps", "gateway"], "another container"),
                             (["exec", "-T", "keeper", "packhouse", "up"], "not available in a container"),
                             (["exec", "-T", "gateway", "packhouse", "nodes"], "in the keeper's container")]:
        with pytest.raises(Failed, match=message):
            project.pipe(*command)


def test_full_backup_and_restore(project):
    image = project.push("saved")
    project.compose("stop")
    backup = project.pipe("run", "--rm", "-T", "volumes", "backup")
    project.pipe("run", "--rm", "-T", "volumes", "verify", data=backup)
    project.down("--volumes")
    with pytest.raises(Failed, match="the backup is truncated"):
        project.pipe("run", "--rm", "-T", "volumes", "restore", data=backup[:len(backup) // 2])
    with pytest.raises(Failed, match="setup"):
        project.up()
    project.pipe("run", "--rm", "-T", "volumes", "restore", data=backup)
    project.up()
    project.pull(*image)
    assert "Last backup: 20" in project.compose("exec", "-T", "keeper", "sh", "-c", "packhouse status || true")
    project.pull(*project.push("restored"))


def test_database_dump_and_restore(project):
    image = project.push("dumped")
    dump = project.pipe("exec", "-T", "database", "database", "dump")
    project.pipe("exec", "-T", "database", "database", "verify", data=dump)
    with pytest.raises(Failed, match="end of file"):
        project.pipe("exec", "-T", "database", "database", "verify", data=dump[:-100])
    later, _ = project.push("later")
    project.compose("stop", "gateway", "keeper")
    project.pipe("exec", "-T", "database", "database", "restore", data=dump)
    project.up()
    assert "adopted:" in project.packhouse("adopt")
    project.pull(*image)
    with pytest.raises(Failed, match="denied|not found|unknown"):
        run("docker", "pull", later)
    project.pull(*project.push("adopted"))


def test_scanner_reports_the_vulnerability_of_a_pushed_image(project):
    database = make_database([LOG4SHELL])
    settings = project.deploy / ".env"
    settings.write_text(f"COMPOSE_FILE=compose.yaml:compose.scanner.yaml\nSCANNER_TOOLS_DIR={tool('syft').parent}\n"
                        "PACKHOUSE_SCANNER_DATABASE_URL=off\n")
    try:
        project.up()
        project.up()  # registers the scanner again
        project.pipe("exec", "-T", "scanner", "packhouse-scanner", "database", "-", data=database)
        token = project.packhouse("token", "add", "ada").strip()
        registry = Registry(f"http://{REGISTRY}", "ada", token)
        as_ada = ("exec", "-T", "-e", f"PACKHOUSE_TOKEN={token}", "keeper", "packhouse")
        push_files(types.SimpleNamespace(registry=lambda: registry), "ada/scanned", "1", log4j())
        report = project.compose(*as_ada, "image", "report", "ada/scanned:1", "--wait", "--timeout", "5m")
        assert "done at" in report, project.compose("logs", "scanner")
        assert "CVE-2021-44228" in project.compose(*as_ada, "image", "vulnerabilities", "ada/scanned:1")
    finally:
        settings.unlink()
        project.up("--remove-orphans")
    project.packhouse("scanner", "remove", "scanner-1", "--yes")


def test_bucket_serves_the_layers_without_storage_daemons(project):
    """The last test, because the registry keeps the bucket."""
    before = project.push("copied")
    store = Minio(host=project.inspect("gateway")["NetworkSettings"]["Networks"]["packhouse_default"]["Gateway"])
    (project.deploy / ".env").write_text(
        f"COMPOSE_FILE=compose.yaml:compose.bucket.yaml\nBUCKET_CREDENTIALS_DIR={store.dir}\n"
        f"PACKHOUSE_BUCKET_URL={store.url}\nPACKHOUSE_BUCKET_ENDPOINT={store.endpoint}\n"
        "PACKHOUSE_BUCKET_MODE=primary\n")
    try:
        project.up()
        project.packhouse("bucket", "test")
        project.packhouse("bucket", "wait")
        after = project.push("primary")
        project.compose("stop", "storage-1", "storage-2", "storage-3")
        project.compose("up", "-d", "--wait", "--no-deps", "--force-recreate", "gateway")
        project.pull(*before)
        project.pull(*after)
    finally:
        store.close()
