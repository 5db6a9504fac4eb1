"""deploy/up on a running cluster brings in a new build and other settings; pushes and pulls go on without an error."""

import pathlib
import shutil
import socket
import subprocess
import tempfile

import pytest
import requests

from harness.cluster import ROOT, free_ports, is_alive
from harness.load import Load, Resting
from harness.run import Failed, run
from harness.whole import wait_for

TAKES_LONG = True

PROGRAMS = ("gateway/packhouse-gateway", "storage/packhouse-storage", "metadb/packhouse-metadb")
EACH = {"metadb", "storage-1", "storage-2", "storage-3", "gateway-1"}


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=3, gateways=1, settings={"log.level": "error"})  # deploy/up needs no words of a log
    yield made
    made.stop()


@pytest.fixture(scope="module")
def new_build(cluster):
    """new_build() makes the cluster's one build more, whose programs differ by bytes behind their end.

    With a gateway only this one is new.
    """
    place, folders = cluster.common.index("--build-dir") + 1, []

    def build(gateway=None):
        folder = pathlib.Path(tempfile.mkdtemp(prefix="packhouse-build-", dir="/var/tmp"))
        folders.append(folder)
        for path in PROGRAMS:
            (folder / path).parent.mkdir()
            shutil.copy(pathlib.Path(cluster.common[place]) / path, folder / path)
            if not gateway:
                with open(folder / path, "ab") as file:
                    file.write(b"\n")
        if gateway:
            shutil.copy(gateway, folder / PROGRAMS[0])
        cluster.common[place] = folder

    yield build
    for folder in folders:
        shutil.rmtree(folder)


def up(cluster, *options):
    """What it said."""
    return run(ROOT / "deploy/up", *cluster.common, *options, timeout=600)


def processes(cluster):
    return {name: pid for name, pid in cluster.pids().items() if name != "postgres"}


def replaced(cluster, before):
    """Names of processes that are others than they were, and run."""
    now = processes(cluster)
    assert all(is_alive(pid) for pid in now.values())
    return {name for name, pid in now.items() if before.get(name) != pid}


def is_served(port):
    return requests.get(f"http://127.0.0.1:{port}/v2/", timeout=120).status_code == 401


def test_200_pushes_and_pulls_go_on_while_all_is_replaced(cluster, user, new_build):
    before, database = processes(cluster), cluster.pid("postgres")
    with Load(user, clients=4, largest=1 << 20, kind=Resting) as load:
        load.await_more(pushed=5, pulled=5)
        counted = load.counts()
        new_build()
        said = up(cluster, "--set", "gateway.blob_max=2G")
        during = {key: value - counted[key] for key, value in load.counts().items()}
        load.await_more(pushed=max(5, 200 - during["pushed"]), pulled=max(5, 200 - during["pulled"]), seconds=600)
    print(f"while deploy/up worked: {during}")
    load.pull_everything()
    assert load.counts()["refused"] == 0 and during["pushed"] > 0 and during["pulled"] > 0
    assert replaced(cluster, before) == EACH and cluster.pid("postgres") == database
    assert all(f"{name}: new program" in said for name in EACH)
    wait_for("one of before still runs", lambda: not any(is_alive(pid) for pid in before.values()))


@pytest.mark.quick
def test_a_setting_concerns_those_who_read_it(cluster):
    before = processes(cluster)
    said = up(cluster, "--set", "gateway.head_timeout=20s", "--set", "gateway.tls_handshakes=500")
    assert "replacing gateway-1: changed gateway.head_timeout, gateway.tls_handshakes\n" in said
    assert "No such file" not in said
    assert replaced(cluster, before) == {"gateway-1"}


def test_gateways_come_and_go_and_move(cluster):
    before, port = processes(cluster), free_ports(3)
    up(cluster, "--gateways", 2, "--port", port)
    assert is_served(port) and is_served(port + 1)
    up(cluster, "--port", port + 1)  # where the other one was
    assert is_served(port + 1) and is_served(port + 2)
    with pytest.raises(requests.ConnectionError):
        is_served(port)
    up(cluster, "--gateways", 1, "--port", cluster.port)
    assert is_served(cluster.port) and set(processes(cluster)) == EACH
    assert replaced(cluster, before) == {"gateway-1"}


def test_tls_begins_and_ends_and_a_new_certificate_is_read(cluster):
    up(cluster, "--tls")
    before, ca = processes(cluster), str(cluster.dir / "tls/ca.crt")
    (cluster.dir / "tls/server.crt").unlink()
    assert "reloading the certificate of gateway-1" in up(cluster)
    assert requests.get(f"https://localhost:{cluster.port}/v2/", verify=ca, timeout=120).status_code == 401
    assert "nothing to restart" in up(cluster) and not replaced(cluster, before)
    up(cluster, "--no-tls")
    assert is_served(cluster.port)
    assert "level=info" not in cluster.log("gateway-1")  # which is to tell errors only


def test_a_gateway_that_cannot_start_leaves_the_old_one(cluster, new_build):
    before, good = processes(cluster), list(cluster.common)
    new_build(gateway="/usr/bin/true")
    with pytest.raises(Failed, match="gateway-1 exited before it became ready"):
        up(cluster)
    assert is_served(cluster.port) and not replaced(cluster, before)
    cluster.common[:] = good
    assert "nothing to restart" in up(cluster)


def await_line(words, process):
    while words not in (line := process.stderr.readline()):
        assert line


def start_up(cluster, *options):
    return subprocess.Popen([str(word) for word in (ROOT / "deploy/up", *cluster.common, *options)],
                            stderr=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True)


@pytest.mark.large
def test_a_daemon_that_a_wrong_setting_keeps_from_serving_is_corrected(cluster):
    before = processes(cluster)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        first = start_up(cluster, "--set", f"keeper.announce=127.0.0.1:{silent.getsockname()[1]}")
        await_line("still waiting for storage-1: no keeper has responded yet", first)
        first.kill()
        first.communicate()
        said = up(cluster, "--unset", "keeper.announce")
    assert "restarting storage-1: changed keeper.announce" in said and replaced(cluster, before) == {"storage-1"}


@pytest.mark.large
def test_what_was_interrupted_is_finished_by_the_next(cluster, new_build):
    before = processes(cluster)
    new_build()
    first = start_up(cluster)
    await_line("restarting storage-2", first)
    first.kill()
    first.communicate()
    done = {name for name, pid in processes(cluster).items() if before.get(name) != pid}  # it may have come further
    said = up(cluster)
    assert replaced(cluster, before) == EACH
    assert "storage-1" in done and "storage-1" not in said
    assert all(f"{name}: new program" in said for name in EACH - done - {"storage-2"})
    assert "nothing to restart" in up(cluster)
