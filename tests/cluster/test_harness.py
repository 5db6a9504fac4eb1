"""The helpers with which tests wait, restart processes and pause them."""

import os
import signal
import subprocess
import types

import pytest

from harness import pauses
from harness.cluster import stands_still
from harness.run import wait_for
from harness.whole import wait_for_jobs

SHARES_CLUSTER = True


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, workers=1)
    yield made
    made.stop()


def test_wait_for_returns_the_first_true_value():
    values = iter([0, None, "ready", "later"])
    assert wait_for("not ready", lambda: next(values)) == "ready"


def test_wait_for_reports_the_last_values_it_saw():
    def replicas():
        return 2

    def metrics():
        return {"unrelated": 1, "chunks": 7}

    with pytest.raises(AssertionError) as failure:
        wait_for("replicas are missing", lambda: replicas() == 3 or metrics()["chunks"] == 8, seconds=0.02)
    assert "replicas are missing; last seen: replicas() = 2; metrics() = {'chunks': 7}" in str(failure.value)


def test_wait_for_jobs_covers_work_that_was_due_before(cluster, user):
    user.registry().start_upload(f"{user.login}/expired")
    cluster.query("UPDATE upload SET expires_at = now() - interval '1 hour'")
    wait_for_jobs(cluster, "gc")
    assert not cluster.query("SELECT FROM upload")
    with pytest.raises(AssertionError, match="the keeper's jobs are .*'retention'"):
        wait_for_jobs(cluster, "no such job")


def test_restart_waits_until_the_gateway_and_the_keeper_have_reconnected(cluster):
    cluster.restart("storage-1")
    for name in "gateway-1", "metadb":
        assert "storage daemon is up" in cluster.log(name).rpartition("storage daemon is down")[2]
        assert cluster.metrics(name)["packhouse_process_store_nodes_up"] == 1


def test_pauses_do_not_resume_what_a_test_has_stopped(monkeypatch):
    monkeypatch.setattr(pauses, "LONGEST_PAUSE", 0.1)
    monkeypatch.setattr(pauses, "LONGEST_GAP", 0.1)
    running, stopped = processes = [subprocess.Popen(["sleep", "1000"]) for _ in range(2)]
    cluster = types.SimpleNamespace(pids=lambda: {"running": running.pid, "stopped": stopped.pid}, is_ours=bool)
    try:
        with pauses.pausing([cluster], 1):
            os.kill(stopped.pid, signal.SIGSTOP)
            for _ in range(3):
                wait_for("it is not paused", lambda: stands_still(running.pid))
                wait_for("it is not resumed", lambda: not stands_still(running.pid))
        assert stands_still(stopped.pid) and not stands_still(running.pid)
    finally:
        for process in processes:
            process.kill()
            process.wait()
