"""A gateway that is started takes the sockets of the one that runs, and only when it is ready."""

import base64
import os
import signal
import socket
from urllib.parse import urlsplit

import pytest

from harness.cluster import is_alive
from harness.load import Load
from harness.registry import ok
from harness.whole import wait_for

pytestmark = pytest.mark.slow

NAME = "gateway-1"
NOWHERE = ("--database.url=host=127.0.0.1 port=1", "--database.standby_url=")  # with these no gateway gets ready


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, gateways=1, settings={"gateway.drain_timeout": "5m"})
    yield made
    made.stop()


def start_successor(cluster, *flags):
    before, own = cluster.command(NAME)
    return cluster.launch(NAME, [*before, *own, *flags])


def replace(cluster, *flags):
    """Returns when the successor serves; the predecessor's pid."""
    before = cluster.pid(NAME)
    successor = start_successor(cluster, *flags)
    wait_for("it does not take over", lambda: cluster.pid(NAME) == successor.pid)
    return before


def is_served(cluster):
    return cluster.anonymous().call("GET", "/v2/").status_code == 401


def await_words(cluster, words, since):
    wait_for(f"no word of \"{words}\"", lambda: words in cluster.log(NAME)[since:])


def test_no_request_fails_while_gateways_replace_each_other(cluster, user):
    with Load(user, clients=4) as load:
        for _ in range(3):
            load.await_more(pushed=5, pulled=5)
            before = replace(cluster)
            wait_for("the predecessor does not end", lambda pid=before: not is_alive(pid))
            assert cluster.is_ready(NAME)
        load.await_more(pushed=5, pulled=5)
    load.pull_everything()
    assert load.counts()["refused"] == 0


def test_a_running_upload_is_finished_by_the_predecessor(cluster, user):
    place = urlsplit(user.registry().start_upload(f"{user.login}/begun"))
    secret = base64.b64encode(user.credentials.encode()).decode()
    with socket.create_connection(("127.0.0.1", cluster.port), timeout=120) as connection:
        connection.sendall(f"PATCH {place.path}?{place.query} HTTP/1.1\r\nHost: localhost\r\n"
                           f"Authorization: Basic {secret}\r\nContent-Length: 20\r\n\r\n".encode() + b"x" * 10)
        before = replace(cluster)
        assert is_served(cluster) and is_alive(before)
        connection.sendall(b"y" * 10)
        assert connection.recv(65536).startswith(b"HTTP/1.1 202 ")
    wait_for("the predecessor does not end", lambda: not is_alive(before))
    assert cluster.pid(NAME) != before  # which has left the pid file alone


def test_a_successor_that_never_gets_ready_changes_nothing(cluster):
    before, since = cluster.pid(NAME), len(cluster.log(NAME))
    successor = start_successor(cluster, *NOWHERE)
    await_words(cluster, "getting ready to take over", since)
    assert cluster.is_ready(NAME) and all(is_served(cluster) for _ in range(50))
    successor.kill()
    successor.wait()
    await_words(cluster, "the new gateway exited before it was ready", since)
    assert cluster.pid(NAME) == before and cluster.is_ready(NAME) and all(is_served(cluster) for _ in range(50))


def test_the_later_of_two_successors_takes_over(cluster):
    since = len(cluster.log(NAME))
    first = start_successor(cluster, *NOWHERE)
    await_words(cluster, "getting ready to take over", since)
    before = replace(cluster)
    assert first.wait(timeout=120) == 1
    assert "another new gateway is taking over instead of this one" in cluster.log(NAME)[since:]
    wait_for("the predecessor does not end", lambda: not is_alive(before))
    assert is_served(cluster)


@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGTERM])
def test_a_successor_serves_alone_when_the_predecessor_dies(cluster, number):
    since = len(cluster.log(NAME))
    successor = start_successor(cluster, *NOWHERE)
    await_words(cluster, "getting ready to take over", since)
    cluster.kill(NAME, number)
    wait_for("it does not take over", lambda: cluster.pid(NAME) == successor.pid)
    replace(cluster, "--database.url=" + cluster.env["PACKHOUSE_DATABASE_URL"])
    wait_for("it is not ready", lambda: cluster.is_ready(NAME))
    ok(cluster.anonymous().call("GET", "/v2/"), 401)


def test_another_address_is_served_without_a_refusal(cluster):
    """0.0.0.0 instead of 127.0.0.1: both gateways listen on the port until the old one has ended."""
    before = replace(cluster, "--gateway.bind=0.0.0.0")
    assert all(is_served(cluster) for _ in range(50))
    wait_for("the predecessor does not end", lambda: not is_alive(before))
    socket.create_connection(("127.0.0.2", cluster.port), timeout=120).close()


def test_sockets_go_to_the_same_user_only(cluster):
    path = cluster.gateway_path("run") / "gateway-1.handover"
    assert path.is_socket() and path.stat().st_mode & 0o777 == 0o600
    if path.stat().st_uid == os.geteuid():
        pytest.skip("the cluster runs as this user")
    since = len(cluster.log(NAME))
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as stranger:
        stranger.settimeout(120)
        stranger.connect(str(path))
        try:
            stranger.send(b"A1")
            assert stranger.recv(100) == b""
        except (BrokenPipeError, ConnectionResetError):
            pass
    await_words(cluster, "runs as a different user", since)
