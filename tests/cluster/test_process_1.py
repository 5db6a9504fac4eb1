"""The programs as process 1 of a container, where the kernel ends nobody by itself: SIGTERM ends them at any time."""

import os
import pathlib
import signal
import socket
import subprocess
import time

import pytest

from harness.whole import wait_for

if os.geteuid():
    pytest.skip("only root makes a process 1 without more ado", allow_module_level=True)


@pytest.fixture
def program(request):
    """program("gateway/packhouse-gateway", flag…) starts it as process 1; its pid as it is called here."""
    started = []

    def start(path, *flags):
        file = pathlib.Path(request.config.getoption("--build-dir")).resolve() / path
        outside = subprocess.Popen(["unshare", "--pid", "--fork", "--mount-proc", "--kill-child", file, *flags])
        started.append(outside)
        children = pathlib.Path(f"/proc/{outside.pid}/task/{outside.pid}/children")
        wait_for("it does not start", lambda: children.read_text("ascii"))
        pid = int(children.read_text("ascii"))
        wait_for("it is not that program", lambda: os.readlink(f"/proc/{pid}/exe") == str(file))
        return outside, pid

    yield start
    for outside in started:
        outside.kill()
        outside.wait()


@pytest.fixture
def silent_database():
    """Takes connections and says nothing: the settings that lead there, and how to wait for a connection."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(120)
        yield f"--database.url=host=127.0.0.1 port={server.getsockname()[1]} user=a dbname=a", server.accept


def ends(outside, pid):
    os.kill(pid, signal.SIGTERM)
    return outside.wait(timeout=300)


def test_migrating_ends_while_the_database_is_silent(program, silent_database):
    flag, connected = silent_database
    outside, pid = program("metadb/packhouse-metadb", "migrate", flag)
    connection = connected()
    assert ends(outside, pid) == 128 + signal.SIGTERM
    connection[0].close()


@pytest.mark.parametrize("path, flags", [
    ("metadb/packhouse-metadb", ["serve"]),
    ("gateway/packhouse-gateway", ["--gateway.port=15000"]),
])
def test_servers_end_while_the_database_is_silent(program, silent_database, path, flags):
    flag, connected = silent_database
    outside, pid = program(path, *flags, flag)
    connection = connected()
    assert ends(outside, pid) == 0
    connection[0].close()


def test_a_daemon_ends_while_it_recovers_its_disk(program, tmp_path):
    """A pipe instead of a file holds it there: whoever opens that waits for a writer."""
    os.mkfifo(tmp_path / "identity")
    outside, pid = program("storage/packhouse-storage", "--storage.name=a", f"--storage.dir={tmp_path}")
    wait_for("it does not open its disk", lambda: (tmp_path / "LOCK").exists())
    time.sleep(0.5)  # it is a few system calls from there to the pipe, and right before it as well
    assert ends(outside, pid) == 128 + signal.SIGTERM


def test_orphans_leave_no_zombies(program, silent_database):
    flag, connected = silent_database
    outside, pid = program("metadb/packhouse-metadb", "serve", flag)
    connection = connected()
    subprocess.run(["nsenter", "--target", str(pid), "--pid", "sh", "-c", "(sleep 0.1 &)"], check=True)
    children = pathlib.Path(f"/proc/{pid}/task/{pid}/children")
    wait_for("an orphan stays", lambda: not children.read_text("ascii"))
    assert ends(outside, pid) == 0
    connection[0].close()
