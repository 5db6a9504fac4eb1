"""With a short lease: renewal while a tool runs, and kill -9 in each step of a job."""

import contextlib
import signal

import pytest

from harness.cluster import is_alive
from harness.people import Person
from harness.run import wait_for
from harness.scanner_faults import BLOCK, Relay, blocked_tool, replace_tool
from harness.trust_tools import LOG4SHELL, Image, Worker, hours_ago, log4j, make_database, tool

BUILT_AT = hours_ago(1)


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, settings={"gateway.scan_lease": "6s"})
    yield made
    made.stop()


@pytest.fixture
def relay(cluster):
    with contextlib.closing(Relay(cluster)) as made:
        yield made


@pytest.fixture
def worker(cluster, relay):
    with contextlib.closing(Worker(cluster, make_database([LOG4SHELL], BUILT_AT), url=relay.url)) as made:
        yield made


@pytest.mark.parametrize("step", ["/parts/", *(
    pytest.param(step, marks=pytest.mark.large) for step in ("/manifests/", "/blobs/", "syft", "grype", "/finish"))])
def test_job_is_repeated_after_kill(cluster, worker, relay, step):
    is_tool = not step.startswith("/")
    if is_tool:
        replace_tool(worker, step, BLOCK)
    else:
        relay.intercept(step, lambda: (worker.process.kill(), (503, {}))[1])
    worker.start()
    image = Image(Person(cluster), log4j())
    if is_tool:
        pid = blocked_tool(worker)
        worker.process.kill()
        wait_for("the tool survives the scanner", lambda: not is_alive(pid))
        worker.install(tool(step).resolve())
    assert worker.process.wait(600) == -signal.SIGKILL
    [leftover] = (worker.dir / "scratch").iterdir()
    assert image.scan()["state"] == "waiting"

    worker.start()
    assert not leftover.exists()
    image.wait()
    assert image.finding_ids() == ["CVE-2021-44228"]


def test_lease_is_renewed_while_a_tool_runs_and_its_loss_ends_the_tool(cluster, worker, relay):
    cluster.restart("gateway-1", flags=["--gateway.scan_lease=15s"])  # a stall must not end this lease
    replace_tool(worker, "syft", BLOCK)
    worker.start()
    image = Image(Person(cluster), log4j())
    pid = blocked_tool(worker)
    wait_for("the lease is not renewed", lambda: relay.count("POST .*/lease") >= 5)
    assert is_alive(pid) and worker.log().count("job started") == 1

    worker.install(tool("syft").resolve())
    relay.intercept("POST .*/lease", lambda: (409, {"message": "the lease has ended"}))
    wait_for("the tool survives the lease", lambda: not is_alive(pid))
    image.wait()
    assert relay.count("/finish") == 1
