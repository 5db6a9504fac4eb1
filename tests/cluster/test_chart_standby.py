"""The chart's scripts for the bundled PostgreSQL and its standby, with real servers and a shorter polling interval."""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile

import pytest

from chart import images
from harness.cluster import ROOT, free_ports
from harness.run import Failed, run, wait_for

OWNER = {} if os.geteuid() else {"user": 65534, "group": 65534}


class Pod:
    def __init__(self, root, script, port, primary_port):
        self.root, self.port, self.data, self.log = root, port, root / script, root / f"{script}.log"
        self.script = images.relocate((ROOT / f"deploy/chart/database-{script}.sh").read_text(), {
            "/data": self.data, "/tmp/": f"{root}/", "/etc/packhouse-secret": root,
            "sleep 5": "sleep 0.05 && echo poll", "-ge 12": "-ge 4"})
        self.environment = {"PATH": f"{root}/bin", "PGHOST": "127.0.0.1", "PGPORT": str(primary_port),
                            "PGUSER": "packhouse", "PASSWORD": "secret", "REPLICATION": "yes"}
        self.process = None

    def launch(self, *options):
        self.data.mkdir(exist_ok=True)
        self.data.chmod(0o777)
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                ["sh", "-c", self.script, "start", "--listen_addresses=127.0.0.1", f"--port={self.port}", *options],
                env=self.environment, cwd="/", stdout=log, stderr=log, start_new_session=True, **OWNER)

    def start(self, *options):
        self.launch(*options)
        self.wait_until(lambda: self.sql("SELECT 1") == "1")

    def stop(self):
        if self.process and self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGTERM)
            self.process.wait(timeout=300)

    def sql(self, statement):
        return subprocess.run(["psql", "-XAtq", f"-p{self.port}", "-c", statement], capture_output=True, text=True,
                              env={**self.environment, "PGPASSWORD": "secret"}, timeout=300, check=False).stdout.strip()

    def wait_until(self, condition):
        wait_for(f"see {self.log}", lambda: self.process.poll() is not None or condition())
        assert self.process.poll() is None, self.log.read_text()

    def wait_for_log(self, text, times=1):
        before = self.log.read_text().count(text)
        self.wait_until(lambda: self.log.read_text().count(text) >= before + times)

    def packages(self):
        return self.sql("SELECT name FROM package")

    def create_registry(self, uuid, package, adopted):
        self.sql(f"""CREATE TABLE cluster AS SELECT '{uuid}' AS uuid, {adopted} AS adopted; CREATE TABLE account ();
                     CREATE TABLE package AS SELECT '{package}' AS name;
                     CREATE FUNCTION adopted() RETURNS boolean RETURN (SELECT adopted FROM cluster)""")

    @contextlib.contextmanager
    def replaced(self, command, script):
        """Replaces a command of the image. The shell caches its path, so the link itself changes."""
        path = self.root / "bin" / command
        real, fake = path.readlink(), self.root / command
        fake.write_text(f"#!/bin/sh\nreal={real}\n{script}\n")
        fake.chmod(0o755)
        fake.rename(path)
        yield
        fake.symlink_to(real)
        fake.rename(path)


@pytest.fixture(name="pods")
def start_pods():
    with contextlib.ExitStack() as stack:
        directory = tempfile.TemporaryDirectory(dir=os.environ.get("PACKHOUSE_TEST_TMPFS"))
        root = pathlib.Path(stack.enter_context(directory))
        root.chmod(0o777)
        (root / "password").write_text("secret")
        images.postgres_commands(root / "bin")
        port = free_ports(2)
        primary, standby = Pod(root, "start", port, port), Pod(root, "standby", port + 1, port)
        for pod in primary, standby:
            stack.callback(pod.stop)
            pod.start()
        primary.create_registry("ours", "old", adopted=True)
        standby.wait_until(lambda: standby.packages() == "old")
        standby.wait_for_log("poll", 2)
        yield primary, standby


@pytest.mark.large
def test_following_standby_keeps_its_data(pods):
    primary, standby = pods
    standby.wait_for_log("poll", 10)
    assert "has not followed" not in standby.log.read_text()

    # The states that release 0.4.0 and an interrupted replacement leave need no primary.
    primary.stop()
    [folder] = standby.data.glob("postgresql-*")
    for name in "postgresql-discarded", "complete":
        standby.stop()
        folder.rename(standby.data / name)
        standby.start()
        assert standby.packages() == "old"


def test_old_copy_serves_until_a_clone_of_the_same_registry_is_complete(pods):
    primary, standby = pods

    def keeps_data(reason):
        standby.wait_for_log(reason)
        assert standby.packages() == "old"

    primary.stop()
    shutil.rmtree(primary.data)
    primary.start()
    keeps_data("its registry (empty) is not the standby's (ours)")
    primary.create_registry("foreign", "new", adopted=True)
    keeps_data("its registry (foreign) is not")
    standby.stop()
    standby.launch("--max_connections=10")  # PostgreSQL exits
    assert standby.process.wait(timeout=300) == 1 and "its registry (foreign) is not" in standby.log.read_text()
    standby.start()
    primary.sql("UPDATE cluster SET uuid = 'ours', adopted = false")
    keeps_data("it may have older data")

    with standby.replaced("pg_basebackup", '$real "$@"; echo the copy failed; exit 1'):
        with standby.replaced("df", "echo volume 100 90 10"):
            primary.sql("UPDATE cluster SET adopted = true")
            keeps_data("the volume has 10 MiB free")
        keeps_data("the copy failed")
        standby.stop()
    with standby.replaced("pg_basebackup", 'exec $real --max-rate=32k "$@"'):
        standby.start()
        standby.wait_until((standby.data / "new/backup_label").exists)
        assert standby.packages() == "old"
        standby.stop()
    standby.start()
    standby.wait_until(lambda: standby.packages() == "new")
    assert sorted(path.name.split("-")[0] for path in standby.data.iterdir()) == ["postgresql", "registry"]


def test_primary_refuses_the_data_of_another_major_version(tmp_path):
    images.postgres_commands(tmp_path / "bin")
    pod = Pod(tmp_path, "start", 0, 0)
    (pod.data / "postgresql-13").mkdir(parents=True)
    with pytest.raises(Failed, match="the volume has a database of PostgreSQL 13"):
        run("sh", "-c", pod.script, env=pod.environment)
    assert [path.name for path in pod.data.iterdir()] == ["postgresql-13"]
