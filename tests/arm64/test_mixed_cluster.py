"""amd64 and emulated arm64 processes in one cluster. The tests run in order."""

import os
import pathlib
import re
import signal
import tempfile

import pytest

from harness.cluster import ROOT, is_alive
from harness.registry import digest_of, ok, random_bytes
from harness.run import run, wait_for
from harness.whole import wait_for_gateways

SIZES = (0, 1000, 200_001, 9_000_001)  # up to several chunks, which are written with direct I/O


@pytest.fixture(scope="module")
def build():
    """The directory build/, at a path that the cluster's account can enter."""
    if os.geteuid() != 0:
        yield ROOT / "build"
        return
    path = pathlib.Path(tempfile.mkdtemp())
    run("mount", "--bind", "-o", "ro", ROOT / "build", path)
    yield path
    run("umount", "--lazy", path)
    path.rmdir()


@pytest.fixture(scope="module")
def cluster(start_cluster):
    """Each disk has every chunk, and each read crosses an encrypted connection."""
    made = start_cluster(storage=2, replicas=2, gateways=2, workers=1, keys=True, on_disk=True, settings={
        "storage.local_reads": "off", "gateway.cache_size": "0", "storage.segment_size": "16M"})
    yield made
    made.stop()


@pytest.fixture(scope="module")
def user(cluster):
    return cluster.new_user()


@pytest.fixture(scope="module")
def pushed():
    """The layers of each tag."""
    return {}


@pytest.fixture(scope="module")
def start(cluster, build):
    """start(name, architecture) replaces a process. The emulator logs the instructions of storage daemons."""
    commands = {name: cluster.command(name) for name in ("storage-1", "storage-2", "gateway-2")}

    def start_process(name, architecture):
        variables, (program, *arguments) = commands[name]
        kind = name.split("-")[0]
        trace = ["-d", "in_asm", "-D", cluster.dir / f"log/{name}.instructions"] if kind == "storage" else []
        emulated = [build / "qemu/bin/qemu-execve-aarch64", "-cpu", "neoverse-n1", "-L", build / "sysroots/arm64",
                    *trace, build / f"arm64/{kind}/packhouse-{kind}"]
        stop(cluster, name)
        cluster.launch(name, [*variables, *(emulated if architecture == "arm64" else [program]), *arguments])
        wait_for(f"{name} is not ready, see {cluster.dir}/log", lambda: cluster.is_ready(name))

    return start_process


def stop(cluster, name):
    if pid := cluster.pids().get(name):
        os.kill(pid, signal.SIGTERM)
        wait_for(f"{name} still runs", lambda: not is_alive(pid))


def push(user, pushed, tag, gateway):
    pushed[tag] = [random_bytes(size) for size in SIZES]
    user.registry(gateway).push_image(f"{user.login}/app", tag, pushed[tag])


def pull_all(user, pushed):
    for gateway in (1, 2):
        for tag, layers in pushed.items():
            assert user.registry(gateway).pull_image(f"{user.login}/app", tag)[1] == layers


def test_both_architectures_push_and_pull(user, pushed, start):
    push(user, pushed, "before", gateway=1)
    start("storage-2", "arm64")
    start("gateway-2", "arm64")
    push(user, pushed, "amd64", gateway=1)
    push(user, pushed, "arm64", gateway=2)
    pull_all(user, pushed)


@pytest.mark.parametrize("first, second", [(1, 2), (2, 1)])
def test_upload_resumes_on_the_other_architecture(user, first, second):
    name, data = f"{user.login}/resumed", random_bytes(200_001)
    place = user.registry(first).start_upload(name)
    place = ok(user.registry(first).call("PATCH", place, data=data[:100_003]), 202).headers["Location"]
    ok(user.registry(second).finish_upload(place, data[100_003:], digest_of(data)), 201)
    assert ok(user.registry(first).blob(name, digest_of(data)), 200).content == data


def test_checksums_use_the_processors_instructions(cluster):
    """The gateway has the same code, but the emulator logs nothing of its workers."""
    log = (cluster.dir / "log/storage-2.instructions").read_text(encoding="ascii", errors="replace")
    assert {"crc32cx", "sha256h"} <= set(log.split())


@pytest.mark.parametrize("name, architecture, other", [("storage-1", "arm64", "storage-2"),
                                                       ("storage-2", "amd64", "storage-1")])
def test_daemon_opens_the_disk_of_the_other_architecture(cluster, user, pushed, start, name, architecture, other):
    start(name, architecture)
    wait_for_gateways(cluster)
    stop(cluster, other)
    recovery = re.findall("store recovered.*", cluster.log(name))[-1]
    assert re.search(r"chunks=[1-9]\d* bad=0 .* damaged=0 missing=0 .* rebuilt=0", recovery)
    pull_all(user, pushed)
