"""Cluster keys: enabling, rotating and revoking them online, and rejecting unauthenticated peers."""

import contextlib
import pathlib
import re
import signal
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

import harness.cluster
from harness import releases
from harness.cable import may_lay
from harness.cluster import ROOT, Stopped, free_ports
from harness.extra_daemon import Beside
from harness.load import Load, Resting
from harness.problems import run_status
from harness.registry import random_bytes
from harness.run import Failed, run
from harness.whole import assert_clean, number, wait_for, wait_until_whole

TAKES_LONG = True

DAEMONS = ("storage-1", "storage-2", "storage-3")
HERE = "10.77.0.1"  # another address of this machine
# A ZeroMQ client's greeting: its signature, version 3.0 and the security mechanism.
GREETING = b"\xff" + bytes(8) + b"\x7f\x03\x00%s" + bytes(32)
READY = b"\x04\x1c\x05READY\x0bSocket-Type\x00\x00\x00\x06DEALER"


def start_without_keys(start_cluster, **settings):
    """Release 0.7.0's scripts start the current programs. test_mixed_versions.py also has its programs."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(harness.cluster, "ROOT", releases.build("0.7.0"))
        return start_cluster(storage=3, template=False, settings={"cluster.peer_timeout": "10s", **settings})


@pytest.fixture(scope="module")
def cluster(start_cluster):
    """Without keys at first. The gateway reads and writes as if it were on another machine."""
    made = start_without_keys(start_cluster, **{"storage.local_reads": "off"})
    yield made
    made.stop()


def expose_cluster():
    """These options expose a cluster to other machines. Without a private network, tests only enable keys."""
    if not may_lay():
        return []
    run("ip", "address", "add", f"{HERE}/32", "dev", "lo")
    keeper = f"{HERE}:{free_ports(1)}"
    settings = {"storage.bind": "0.0.0.0", "storage.advertise": HERE, "keeper.bind": keeper, "keeper.announce": keeper}
    return [word for key, value in settings.items() for word in ("--set", f"{key}={value}")]


def addresses(cluster):
    """Where the keeper and the storage daemons listen: [(host, port)]."""
    conf = (cluster.dir / "packhouse.conf").read_text(encoding="utf-8")
    texts = re.findall(r"^keeper\.(?:open_)?bind = (.+)$", conf, flags=re.M)
    for row in cluster.query("SELECT control, bulk FROM node WHERE retired_at IS NULL"):
        texts += row
    return [(host, int(port)) for host, port in (text.rsplit(":", 1) for text in texts)]


def accepts_without_key(address):
    """Is a client without a key answered, beyond the greeting?"""
    with socket.create_connection(address, timeout=120) as client:
        heard = b""
        try:
            client.sendall(GREETING % b"NULL".ljust(20, b"\0") + READY)
            while len(heard) <= 64:
                more = client.recv(100)
                if not more:
                    return False
                heard += more
            return True
        except ConnectionError:
            return False


def reached(cluster):
    """How many daemons the gateway's workers reach, all together."""
    return cluster.metrics()["packhouse_process_store_nodes_up"]


def has_keys(cluster, name):
    return "cluster.keeper_keys" in (cluster.dir / f"run/{name}.started").read_text(encoding="utf-8")


def miss_a_replica(cluster, user, up):
    """The last daemon without a key stands still: what is pushed then, it can only get from those with keys.

    deploy/up waits meanwhile. If it was faster than this test, there is no such daemon any more.
    """
    wait_for("the others have no keys", lambda: all(
        has_keys(cluster, name) and cluster.is_ready(name) for name in DAEMONS[:2]), 1800)
    up.send_signal(signal.SIGSTOP)
    try:
        if has_keys(cluster, DAEMONS[2]) or not cluster.is_ready(DAEMONS[2]):
            return
        wait_for("the gateway does not reach them", lambda: reached(cluster) == 6)
        with Stopped(cluster, DAEMONS[2]):
            wait_for("the gateway does not miss it", lambda: reached(cluster) == 4)
            user.registry().push_blob(f"{user.login}/missed", random_bytes(1000))
    finally:
        up.send_signal(signal.SIGCONT)


def test_keys_are_enabled_without_downtime(cluster, user):
    """Even if the last daemon without a key lacks replicas. The keeper's own key is replaced too."""
    assert all(map(accepts_without_key, addresses(cluster)))
    before, keeper = cluster.pid("gateway-1"), cluster.metadb("key")
    with Load(user, clients=2, largest=300_000, kind=Resting) as load, ThreadPoolExecutor(1) as beside:
        load.await_more(pushed=3, pulled=3)
        words = (ROOT / "deploy/up", *cluster.common, *expose_cluster(), "--new-keeper-key")
        up = subprocess.Popen([str(word) for word in words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True)
        said = beside.submit(up.communicate, timeout=1800)
        miss_a_replica(cluster, user, up)
        said = said.result()[0]
        assert up.returncode == 0, said
        load.await_more(pushed=3, pulled=3)
    assert load.counts()["refused"] == 0
    assert all(f"restarting {name}: changed cluster.keeper_keys, cluster.token, keeper.announce" in said
               for name in DAEMONS), said
    assert cluster.pid("gateway-1") == before and cluster.metadb("key") != keeper
    load.pull_everything()
    wait_until_whole(cluster)
    assert_clean(cluster)
    assert "nothing to restart" in run(ROOT / "deploy/up", *cluster.common, timeout=900)


def test_peer_without_a_key_is_rejected(cluster):
    places = addresses(cluster)
    assert len(places) == 7 and (not may_lay() or {host for host, _ in places} == {HERE})
    assert not any(map(accepts_without_key, places))
    assert "metadb.open" not in cluster.ports()


def test_layer_reads_are_encrypted(cluster, user):
    """Reads use the read ports, which disconnect a client that sends plaintext."""
    def came_that_way():
        """Uses a new layer, because a read that precedes the connection still fills the chunk cache."""
        data, registry = random_bytes(300_000), user.registry()
        digest = registry.push_blob(f"{user.login}/layer", data)
        before = cluster.metrics()["packhouse_process_store_streamed_reads_total"]
        assert registry.blob(f"{user.login}/layer", digest).content == data
        return cluster.metrics()["packhouse_process_store_streamed_reads_total"] > before

    wait_for("layers come as messages", came_that_way)
    for name in DAEMONS:
        with socket.create_connection(("127.0.0.1", cluster.ports()[f"{name}.read"]), timeout=120) as client:
            client.sendall(b"\1\0\0\0\0\0\0\0?")
            heard = b""
            with contextlib.suppress(ConnectionError):
                while more := client.recv(1000):
                    heard += more
            assert len(heard) < 20  # at most an alert of TLS


def test_large_chunks_use_the_write_ports(cluster, user):
    """Those ports reject a client without a token."""
    def push_uses_all():
        before = cluster.metrics()["packhouse_process_store_encrypted_writes_total"]
        data = random_bytes(300_000)
        digest = user.registry().push_blob(f"{user.login}/large", data)
        assert user.registry().blob(f"{user.login}/large", digest).content == data
        return cluster.metrics()["packhouse_process_store_encrypted_writes_total"] >= before + 3

    wait_for("chunks use the bulk ports", push_uses_all)
    assert not any(accepts_without_key(("127.0.0.1", cluster.ports()[f"{name}.write"])) for name in DAEMONS)


def test_garbage_on_cluster_ports_is_harmless(cluster, user):
    greeting = GREETING % b"CURVE".ljust(20, b"\0")
    for address in addresses(cluster):
        for noise in (b"GET / HTTP/1.0\r\n\r\n", random_bytes(10_000), greeting + b"\x04\xc8\x05HELLO" + bytes(194),
                      greeting + b"\x06" + b"\xff" * 8):
            with socket.create_connection(address, timeout=120) as client:
                client.sendall(noise)
    user.registry().push_blob(f"{user.login}/noise", random_bytes(1000))
    wait_for("the gateway misses a daemon", lambda: reached(cluster) == 6)


def test_unknown_key_is_rejected(cluster, tmp_path):
    """Of a keeper, which would find nothing to compare, and of a storage daemon without the token."""
    with pytest.raises(Failed, match="this keeper's public key is missing from cluster.keeper_keys"):
        cluster.metadb("check", f"--cluster.key_file={tmp_path}/key")
    with pytest.raises(Failed, match="cluster.key_file must be set to this keeper's key file"):
        cluster.metadb("check", "--cluster.key_file=")
    environment, command = cluster.command("storage-3")
    owner = (cluster.dir / "data/storage-3").stat()
    folder = cluster.dir / "data/stranger"
    process = cluster.launch("stranger", [
        *environment, *command, "--storage.name=stranger", f"--storage.dir={folder}", "--storage.port=0",
        "--storage.bulk_port=0", "--storage.read_port=0", "--storage.write_port=0", "--storage.private=127.0.0.1:0",
        f"--pidfile={folder}.pid", "--cluster.token=wrong"])
    try:
        assert owner.st_uid == pathlib.Path(f"/proc/{process.pid}").stat().st_uid or process.poll() is None
        wait_for("nobody has refused it", lambda: "name=stranger" in cluster.log("metadb"))
        assert number(cluster, "SELECT count(*) FROM node WHERE name = 'stranger'") == 0
    finally:
        process.kill()
        process.wait(120)


def test_daemon_authenticates_clients_while_keepers_are_down(cluster):
    cluster.kill("metadb")
    environment, command = cluster.command("storage-1")
    cluster.kill("storage-1")
    wait_for("the gateway does not miss it", lambda: reached(cluster) == 4)
    cluster.launch("storage-1", [*environment, *command])
    wait_for("the gateway does not reach it", lambda: reached(cluster) == 6)
    cluster.up()


def test_daemon_key_is_rotated(cluster):
    cluster.kill("storage-2")
    (cluster.dir / "data/storage-2/key").unlink()
    cluster.up()
    wait_for("the gateway does not reach it", lambda: reached(cluster) == 6)


def test_revoked_key_is_rejected_on_open_connections(cluster, user):
    """Also on connections that are open. The gateway's next start makes another one."""
    keys = dict(reversed(line.split()[:2]) for line in cluster.metadb("key", "list").splitlines())
    cluster.metadb("key", "revoke", keys["gateway"])
    wait_for("a daemon still listens to it", lambda: reached(cluster) == 0)
    cluster.kill("gateway-1")
    (cluster.gateway_path("keys") / "gateway-1").unlink()
    cluster.up()
    user.registry().push_blob(f"{user.login}/again", random_bytes(1000))
    with pytest.raises(Failed, match="no gateway or storage daemon has this key"):
        cluster.metadb("key", "revoke", 64 * "0")


def test_daemon_with_a_revoked_key_counts_as_unreachable(cluster, user):
    """No request waits for it. With a new key and the token, it rejoins."""
    wait_for("the gateway does not reach all", lambda: reached(cluster) == 6)  # or 4 may be others than are meant
    keys = {line.split()[3]: line.split()[0] for line in cluster.metadb("key", "list").splitlines()}
    cluster.metadb("key", "revoke", keys["storage-3"])
    wait_for("the gateway still speaks with it", lambda: reached(cluster) == 4)
    user.registry().push_blob(f"{user.login}/without", random_bytes(1000))
    cluster.kill("storage-3")
    (cluster.dir / "data/storage-3/key").unlink()
    cluster.up()
    wait_for("the gateway does not reach it", lambda: reached(cluster) == 6)
    assert keys["storage-3"] not in (line.split()[0] for line in cluster.metadb("key", "list").splitlines()
                                     if line.split()[1] == "storage")


@pytest.mark.large
def test_all_keys_are_rotated_without_downtime(cluster, user):
    """One storage daemon after the other; the gateway's old key goes when all its workers have noticed."""
    def keys():
        return {tuple(line.split()[:2]) for line in cluster.metadb("key", "list").splitlines()}

    before, file = keys(), cluster.gateway_path("keys") / "gateway-1"
    pair = file.read_bytes()
    with Load(user, clients=2, largest=300_000, kind=Resting) as load:
        load.await_more(pushed=3, pulled=3)
        cluster.metadb("key", "rotate")
        wait_for("a storage daemon has its old key",
                 lambda: not any(kind == "storage" for _, kind in before & keys()), 900)
        wait_for("the gateway has its old key", lambda: file.read_bytes() != pair)
        wait_for("the gateway does not reach all", lambda: reached(cluster) == 6)
        load.await_more(pushed=3, pulled=3)
    assert load.counts()["refused"] == 0
    assert len(keys()) == len(before) + 1
    (old,) = wait_for("no key is marked as replaced", lambda: re.findall(
        r"(?m)^(\w+) .*  replaced; expires at [-\d]{10} \d\d:\d\d UTC$", cluster.metadb("key", "list")))
    assert (old, "gateway") in before


@pytest.mark.large
def test_interrupted_conversion_keeps_the_daemons_of_the_operator(start_cluster):
    mixed = start_without_keys(start_cluster)
    up = (ROOT / "deploy/up", *mixed.common)
    with Beside(mixed, "own", "own"):
        wait_for("it is not registered", lambda: number(mixed, "SELECT count(*) FROM node WHERE name = 'own'"))
        mixed.metadb("nodes", "admit", "own")
        with Load(mixed.new_user(), clients=2, largest=300_000, kind=Resting) as load:
            with subprocess.Popen([str(word) for word in up], stdin=subprocess.DEVNULL) as first:
                wait_for("no daemon has a key", lambda: has_keys(mixed, DAEMONS[0]) and mixed.is_ready(DAEMONS[0]), 900)
                first.kill()
            run("flock", mixed.dir / ".lock", "true")  # its children inherit the lock
            assert "accepts storage daemons without a key, for own" in run(*up, timeout=900)
            load.await_more(pushed=3, pulled=3)
        assert load.counts()["refused"] == 0 and all(has_keys(mixed, name) for name in DAEMONS)
        mixed.stop()
        mixed.up()
        assert "cluster_keys_missing" in run_status(mixed.dir)
        run(*up, "--keys", timeout=900)
    with Beside(mixed, "own", "own"):
        wait_for("it has no key", lambda: number(mixed, "SELECT count(key) FROM node") == 4)
        assert not any(map(accepts_without_key, addresses(mixed)))
        assert "cluster_keys_missing" not in run_status(mixed.dir)
        load.pull_everything()
    mixed.stop()


def test_writes_over_loopback_are_not_encrypted(start_cluster):
    """Other users cannot see that traffic. The write port still requires a token."""
    local = start_cluster(storage=1, workers=1)
    user, port = local.new_user(), local.ports()["storage-1.write"]

    def push(size):
        """Returns how many bytes the write port has received."""
        data = random_bytes(size)
        digest = user.registry().push_blob(f"{user.login}/layer", data)
        assert user.registry().blob(f"{user.login}/layer", digest).content == data
        return sum(map(int, re.findall(r"bytes_received:(\d+)", run("ss", "-tni", f"sport = :{port}"))))

    before = wait_for("small chunks do not use the write port", lambda: (got := push(100_000)) > 100_000 and got)
    assert push(300_000) > before + 300_000
    assert local.metrics()["packhouse_process_store_encrypted_writes_total"] == 0
    assert not any(map(accepts_without_key, [*addresses(local), ("127.0.0.1", port)]))
    local.stop()


@pytest.mark.quick
def test_a_new_cluster_has_keys_and_serves_layers_over_encrypted_links(start_cluster):
    keyed = start_cluster(storage=1, workers=1, settings={"storage.local_reads": "off"})
    user, layers = keyed.new_user(), [random_bytes(300_000)]
    manifest = user.registry().push_image(f"{user.login}/keyed", "v1", layers)
    assert user.registry().pull_image(f"{user.login}/keyed", "v1") == (manifest, layers)
    assert not any(map(accepts_without_key, addresses(keyed)))
    (keyed.dir / "data/keys/metadb.next").touch()  # as after an interrupted `up --new-keeper-key`
    assert "key_rotation_unfinished" in run_status(keyed.dir)
    keyed.stop()
