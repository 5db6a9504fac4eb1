"""The order of the steps of deploy/chart/restore, with a script in place of kubectl."""

import subprocess

import pytest

from test_chart import CHART

ABSENT = "*--dry-run*) echo 'these storage daemons have not reported: s-1. Their disks'; exit 1 ;;"


@pytest.fixture(name="restore")
def restore_with_a_mock(tmp_path):
    """`cases` override the responses of a healthy cluster. Each reading of the clock advances it by 40 seconds."""
    def run(cases, *arguments):
        for name, text in {"sleep": "", "date": "echo >>clock; echo $(($(wc -l <clock) * 40))", "kubectl": f"""
                echo "$*" >>calls
                case $* in
                {cases}
                'get deployment '*) echo deployment/x-backup ;;
                'get pod '*) echo pod ready ;;
                *' verify '*) echo x.dump ;;
                *'-c gateway'*) echo ok ;;
                *'-- sh -c'*) exit 1 ;;
                esac"""}.items():
            (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
            (tmp_path / name).chmod(0o755)
        done = subprocess.run([CHART / "restore", *arguments], env={"PATH": f"{tmp_path}:/usr/bin:/bin"}, cwd=tmp_path,
                              capture_output=True, text=True, timeout=120, check=False)
        return done.returncode, done.stdout + done.stderr, (tmp_path / "calls").read_text()

    return run


def test_interruption_resumes_the_pods_and_asks_for_a_repetition(restore):
    status, output, calls = restore("delete*) kill -TERM $PPID ;;", "--", "y.dump")
    assert status == 130 and "repeat the command" in output
    assert "verify y.dump" in calls and '"paused": null' in calls.splitlines()[-1]


@pytest.mark.parametrize("cases, message", [
    ("*' backup') echo 'usage: backup [--identity] dump'; exit 1 ;;", "older than release 0.5.0"),
    ("*gateway,keeper*) echo x-keeper-1 unreachable node-2 ;;", "kubectl delete node node-2"),
    ("*'(backup-tools)'*) echo x-backup-1 unschedulable volume node affinity conflict ;;", "volume of x-backup-1"),
    ("*'(database)'*) echo x-database-0 starting ;;", "waiting for a database pod: x-database-0 starting")])
def test_unmet_precondition_stops_no_pod(restore, cases, message):
    status, output, calls = restore(cases, "--adopt")
    assert status == 1 and message in output and "nothing was changed" in output
    assert "paused" not in calls


def test_keeper_that_does_not_stop_leaves_the_gateways_running(restore):
    status, output, calls = restore("'delete pod'*) exit 1 ;;")
    assert status == 1 and "a keeper pod does not stop" in output and "=gateway" not in calls


@pytest.mark.parametrize("state, adopts", [("unschedulable", True), ("unreachable node-2", True), ("starting", False)])
def test_only_the_adoption_waits_and_only_for_daemons_with_a_node(restore, state, adopts):
    status, output, calls = restore(f"{ABSENT} *'(storage)'*) echo s-0 ready; echo s-1 {state} ;;", "--adopt")
    assert calls.index('x-gateway -p {"spec": {"paused": null}}') < calls.index("adopt --dry-run")
    assert (status == 0, "adopt --timeout=0" in calls, "continuing without" in output) == (adopts,) * 3
    assert ("waiting for the storage daemons: s-1" in output) != adopts


def test_success_requires_a_gateway_that_accepts_pushes(restore):
    status, output, _ = restore("*'-c gateway'*) echo too few for a write quorum ;;", "--adopt")
    assert status == 1 and "pushes still fail: too few" in output


def test_identity_is_passed_on_standard_input(restore, tmp_path):
    (tmp_path / "key").write_text("private")
    _, output, _ = restore('exec*) echo "$* <$(cat)" >&2; exit 1 ;;', "--identity", "key")
    assert output.endswith("-- backup --identity verify  <private\nrestore: nothing was changed\n")
