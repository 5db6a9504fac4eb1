"""One registry on three hosts: `packhouse invite`, `join` and `leave`, and a host that is lost, compromised,
restored or moved. The first host uses the test's network namespace. The others have their own, connected by a
bridge.
"""

import base64
import contextlib
import gzip
import json
import os
import pathlib
import shutil
import signal
import tempfile

import pytest

from harness.cluster import ROOT, Cluster, children_of, is_alive
from harness.hosts import BridgedHost, bridge
from harness.load import Load, Resting
from harness.members import change
from harness.registry import Registry, random_bytes
from harness.run import Failed, run, wait_for
from harness.whole import assert_clean, wait_until_whole

TAKES_LONG = True

FIRST, NEXT = "10.78.0.1", "10.78.0.9"


class Host(BridgedHost):
    """A name, a network and two disks. Its programs are those of the first one."""

    def __init__(self, cluster, place, folder):
        super().__init__(f"host-{place}", f"10.78.0.{place}", folder / f"host-{place}")
        self.disks = [folder / f"disk-{place}-{disk}" for disk in "ab"]
        self.options = ["--build-dir", cluster.build_dir, "--no-build", "--no-install"]
        for disk in self.disks:
            disk.mkdir()

    def join(self, invitation, *words, **options):
        return self.packhouse("join", invitation, *words, *self.options, **options)

    def pids(self):
        found = []
        for path in (self.dir / "run").glob("*.pid"):
            pid = int(path.read_text(encoding="ascii"))
            with contextlib.suppress(FileNotFoundError):
                if str(self.dir).encode() in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes():
                    found += [pid, *children_of(pid)]
        return found

    def lose(self):
        """Its link is cut first, so the other hosts do not see its connections close."""
        run("ip", "link", "set", self.cable, "down")
        pids = self.pids()
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        wait_for("a lost host lives", lambda: not any(map(is_alive, pids)))

    def close(self):
        with contextlib.suppress(FileNotFoundError):
            self.lose()
        self.holder.kill()
        self.holder.wait()


def up(cluster, *words):
    return run(ROOT / "deploy/up", *cluster.common, *words, timeout=900)


@pytest.fixture(name="cluster", scope="module")
def start_first(request):
    """The first host, with two disks. It has served for a while, alone, when others are let in."""
    if os.geteuid() != 0:
        pytest.skip("only root can create the networks of several hosts")
    with bridge(FIRST):
        made = Cluster(request.config.getoption("--build-dir"), storage=2, settings={
            "keeper.reconcile_rate": 10000, "storage.zone": "host-1"})
        made.up()
        user = made.new_user()
        image = user.registry().push_image(f"{user.login}/alone", "v1", [random_bytes(300_000)])
        assert "restarting postgres" in up(made, "--hosts", FIRST)
        assert user.registry().pull_image(f"{user.login}/alone", "v1")[0] == image
        yield made
        made.down(purge=not getattr(request.session, "packhouse_failed", False))


@pytest.fixture(name="hosts", scope="module")
def make_hosts(cluster):
    folder = pathlib.Path(tempfile.mkdtemp(prefix="packhouse-hosts-", dir="/var/tmp"))
    folder.chmod(0o755)
    with contextlib.ExitStack() as ends:
        ends.callback(shutil.rmtree, folder)
        made = []
        for place in (2, 3):
            made.append(Host(cluster, place, folder))
            ends.callback(made[-1].close)
        yield made


def first(cluster, *words):
    return run(ROOT / "deploy/packhouse", "--dir", cluster.dir, *words, timeout=1800)


def invite(cluster, *options):
    file = cluster.dir / "invitation"
    first(cluster, "invite", "--out", file, *options)
    assert file.stat().st_mode & 0o777 == 0o600
    return file.read_text(encoding="ascii").strip()


def changed(invitation, **values):
    """A copy of the invitation with changed fields."""
    told = json.loads(gzip.decompress(base64.b64decode(invitation)))
    return base64.b64encode(gzip.compress(json.dumps({**told, **values}).encode())).decode()


@pytest.mark.quick
def test_failed_join_is_explained_and_keeps_the_invitation_valid(cluster, hosts):
    """And the invitation is still good."""
    two = hosts[0]
    good, disk = invite(cluster, "--keeper"), ["--disk", two.disks[0]]

    def refused(invitation, words, *options):
        with pytest.raises(Failed, match=words):
            two.join(invitation, *(options or disk))
        assert not two.dir.exists()

    refused(good[:300], "the invitation is invalid or truncated")
    refused(changed(good, until="2026-01-02T03:04:05Z"), "the invitation expired at 2026-01-02")
    refused(changed(good, made="4000000000"), "correct the clock")
    refused(changed(good, version="packhouse 99.0"), "the registry runs packhouse 99.0: install the same version")
    refused(changed(good, database=f"{FIRST}:9"), "cannot reach the registry's database")
    refused(changed(good, keepers=f"{FIRST}:9"), f"cannot reach the keeper at {FIRST}:9:")
    refused(changed(good, password="another"), "the invitation has already been used or has expired")
    refused(good, "the registry already has a host named host-1", *disk, "--name", "host-1")
    refused(good, "the directory does not exist", "--disk", two.disks[0] / "nothing")
    refused(good, "contains data of a storage daemon, storage-1", "--disk", (cluster.dir / "data").resolve())
    refused(changed(good, keeper="no"), "this host has nothing to run", "--port", "5000")
    refused(good, "expected a number from 0 to 64", *disk, "--gateways", "many")
    refused(good, f"{cluster.dir} already contains a registry: delete it with "
            f"`deploy/down --dir {cluster.dir} --purge`", *disk, "--dir", cluster.dir)

    clock = two.disks[1] / "date"  # of a machine whose clock is ten minutes ahead
    clock.write_text('#!/bin/sh\n[ "$*" != +%s ] || exec /bin/date -d "10 minutes" +%s\nexec /bin/date "$@"\n',
                     encoding="ascii")
    clock.chmod(0o755)
    with pytest.raises(Failed, match=r"the clock of this host is (599|6\d\d) seconds ahead"):
        two.join(good, *disk, env={"PATH": f"{clock.parent}:/usr/sbin:/usr/bin:/sbin:/bin"})
    clock.unlink()

    with pytest.raises(Failed, match="has no permission to listen on port 80"):
        two.join(good, *disk, "--gateways", 1, "--bind", two.address, "--no-tls", "--port", 80)
    with pytest.raises(Failed, match="this host has already joined"):
        two.join(good, *disk)
    said = two.packhouse("up", "--port", 5000, *two.options)  # which knows all else
    assert "This host has joined as host-2. Its processes: gateway-1, keeper, storage-201" in said
    with pytest.raises(Failed, match="the invitation has already been used or has expired"):
        hosts[1].join(good, "--disk", hosts[1].disks[0])


def test_a_host_joins_under_load_and_one_is_lost(cluster, hosts):
    """Every image stays available, and the lost host's replicas are rebuilt on the others."""
    two, three = hosts
    user = cluster.new_user()
    with Load(user, clients=2, largest=300_000, kind=Resting) as load:
        load.await_more(pushed=3)
        with load.paced():  # each image prolongs the copying, during which the load pushes more
            three.join(invite(cluster, "--keeper"), "--disk", three.disks[0])
            found = change(cluster, "replicas", 3)
        assert {name: node["host"] for name, node in found.items()} == {
            "storage-1": "host-1", "storage-2": "host-1", "storage-201": "host-2", "storage-301": "host-3"}
        assert found["storage-201"]["places"] == found["storage-301"]["places"] == 16384  # one copy on each host
        load.await_more(pushed=3, pulled=3)
        assert load.counts()["refused"] == 0

        three.packhouse("refresh")
        assert cluster.query("SELECT host, error FROM host_refresh") == [("host-3", None)]
        three.lose()
        load.await_more(pushed=3, pulled=3)
        wait_for("it counts as there, or host-2 does not", lambda: [
            node["heard"] for node in json.loads(cluster.metadb("nodes", "--json"))["nodes"][2:]] == [True, False])
        with pytest.raises(Failed, match="host-2 is still reachable"):
            first(cluster, "leave", "host-2")
        first(cluster, "leave", "host-3")
        assert not cluster.query("TABLE host_refresh")
        assert [line.split()[1] for line in cluster.metadb("key", "list").splitlines()
                if "storage-301" in line] == ["revoked"]
        load.await_more(pushed=3, pulled=3)
    load.pull_everything()
    wait_for("its disk is still in the list", lambda: "storage-301" not in cluster.metadb("nodes"))
    wait_until_whole(cluster)
    assert_clean(cluster)

    elsewhere = Registry(f"http://{two.address}:5000", user.login, user.token)
    for client in load.clients:
        for digest in client.present:
            elsewhere.pull_image(client.package, digest)


@pytest.mark.large
def test_keeper_key_is_rotated_after_a_host_is_compromised(cluster, hosts, tmp_path):
    """host-3 had a keeper. The others get a new key without downtime."""
    two, three = hosts
    stolen = shutil.copy(three.dir / "data/keys/metadb", tmp_path / "stolen")
    old = cluster.metadb("key", f"--cluster.key_file={stolen}").strip()
    assert old == cluster.metadb("key").strip()
    assert "until all storage daemons know the new one" in up(cluster, "--new-keeper-key")
    assert cluster.metadb("key").strip() == old
    with pytest.raises(Failed, match="this host runs a keeper"):
        two.join(invite(cluster, "--again"))
    two.join(invite(cluster, "--again", "--keeper"))

    def has_next(keeper, once_more):
        return keeper().strip() != old or not once_more()

    # A machine that is busy may need more than one `up` until all storage daemons have answered.
    wait_for("the keeper of host-2 has its old key", lambda: has_next(
        lambda: two.packhouse("key"), lambda: two.packhouse("up", *two.options)))
    wait_for("that of host-1 has it", lambda: has_next(lambda: cluster.metadb("key"), lambda: up(cluster)))
    new = cluster.metadb("key").strip()
    assert two.packhouse("key").strip() == new

    def is_refused():
        try:
            cluster.metadb("check", "--sample", 1, f"--cluster.key_file={stolen}", f"--cluster.keeper_keys={new},{old}")
            return False
        except Failed as failed:
            return " 0 of 3 storage daemons answer" in failed.output

    wait_for("a storage daemon listens to the stolen key", is_refused)
    assert_clean(cluster)


def test_hosts_share_the_keys_that_encrypt_secrets(cluster, hosts):
    """By an invitation, which hides them from PostgreSQL; and by the token, on hosts that joined without them."""
    two = hosts[0]
    files = [host.dir / "data/keys/secrets" for host in (cluster, two)]
    first(cluster, "secrets", "rotate")
    invitation, keys = invite(cluster, "--again", "--keeper"), files[0].read_text(encoding="ascii")
    with cluster.database(superuser=True) as database, database.cursor() as cursor:
        cursor.execute("SELECT convert_from(decode(secrets, 'base64'), 'UTF8') FROM packhouse.invitation")
        waiting = str(cursor.fetchall())
    assert "encryption" in waiting and keys.split()[-1] not in waiting
    two.join(invitation)
    assert files[1].read_text(encoding="ascii") == keys and len(keys.split()) == 2

    first(cluster, "secrets", "decrypt")  # as under a release without encryption
    for file in files:
        file.unlink()
    up(cluster)
    two.packhouse("up", *two.options)
    assert files[0].read_text(encoding="ascii") == files[1].read_text(encoding="ascii") != keys
    for file in files:
        file.write_text(keys, encoding="ascii")
    first(cluster, "secrets", "encrypt")


def test_overlong_path_is_rejected_before_any_change(cluster):
    folder = pathlib.Path("/var/tmp") / ("a" * 100)
    with pytest.raises(Failed, match="is too long for PostgreSQL's Unix socket"):
        run(ROOT / "deploy/up", "--dir", folder, *cluster.common[2:], "--hosts", FIRST)
    assert not folder.exists()


def test_up_refuses_to_disconnect_a_joined_host(cluster):
    with pytest.raises(Failed, match="would disconnect host-2: first run `packhouse leave` on each"):
        up(cluster, "--hosts", "")


@pytest.mark.large
def test_host_leaves_once_its_disk_is_not_needed(cluster, hosts):
    """Not as long as its disk is needed. Then nothing of it is left, and it can come back."""
    two = hosts[0]
    with pytest.raises(Failed, match="cannot remove storage-201: .*fewer active storage daemons than replicas"):
        two.packhouse("leave")
    cluster.query("UPDATE upload SET expires_at = now()")  # one that was refused when host-3 was lost would hold it
    change(cluster, "replicas", 2, replicas=2)
    remove = two.disks[1] / "rm"  # interrupted when only the directory is left
    remove.write_text(f'#!/bin/sh\n[ "$*" != "-rf {two.dir}" ] || exit 1\nexec /bin/rm "$@"\n', encoding="ascii")
    remove.chmod(0o755)
    with pytest.raises(Failed, match="could not remove all"):
        two.packhouse("leave", env={"PATH": f"{remove.parent}:/usr/sbin:/usr/bin:/sbin:/bin"})
    remove.unlink()
    assert "this host has left the registry" in two.packhouse("leave")
    assert not two.dir.exists() and not list(two.disks[0].iterdir())
    assert "storage-201" not in cluster.metadb("nodes")
    with pytest.raises(Failed, match="there is no host host-2"):  # nor may any role log in that it had
        first(cluster, "leave", "host-2")
    wait_until_whole(cluster)  # what has moved is compared once more, also after its disk has left
    assert_clean(cluster)
    two.join(invite(cluster), "--disk", two.disks[0])
    assert ['"keeper": "remote"' in (host.dir / "targets.json").read_text() for host in (cluster, two)] == [False, True]
    assert "storage-401" in cluster.metadb("nodes")


@pytest.mark.large
def test_postgresql_serves_an_address_that_appears_after_boot(cluster, hosts):
    """PostgreSQL begins without it, after a boot, and serves the other hosts as soon as it is there."""
    cluster.stop()
    run("ip", "address", "delete", f"{FIRST}/24", "dev", "bridge")
    with pytest.raises(Failed):
        cluster.up()
    run("ip", "address", "add", f"{FIRST}/24", "dev", "bridge")
    cluster.up()
    assert "storage-401" in hosts[0].packhouse("nodes")


@pytest.mark.large
def test_other_hosts_have_access_to_a_restored_database(cluster, hosts, tmp_path):
    """The database is recreated without the hosts' roles. The backup raises the deletion delay for all keepers."""
    first(cluster, "backup", tmp_path, "--no-disks")
    assert cluster.query("SELECT deletion_delay('1 day') = '8 days'") == [(True,)]
    cluster.stop()
    with pytest.raises(Failed, match="cannot check for other hosts"):
        up(cluster, "--hosts", "")
    shutil.rmtree(cluster.dir / "data/postgres")
    first(cluster, "restore", tmp_path)
    assert "storage-401" in hosts[0].packhouse("nodes")
    first(cluster, "adopt")


@pytest.mark.large
def test_first_host_changes_its_address(cluster, hosts):
    two = hosts[0]
    run("ip", "address", "delete", f"{FIRST}/24", "dev", "bridge")
    run("ip", "address", "add", f"{NEXT}/24", "dev", "bridge")
    up(cluster, "--hosts", NEXT)
    two.join(invite(cluster, "--again"))
    wait_for("host-2 is not heard", lambda: all(
        node["heard"] for node in json.loads(two.packhouse("nodes", "--json"))["nodes"]))


@pytest.mark.large
def test_joined_host_changes_its_address(cluster, hosts):
    """The replicas that it has missed cannot be repaired before its daemon restarts."""
    two, user = hosts[0], cluster.new_user()
    two.packhouse("up", "--bind", two.address, "--no-tls", "--monitor", f"{two.address}:9200", *two.options)
    run(*two.prefix, "ip", "address", "delete", f"{two.address}/24", "dev", "eth")
    two.address = "10.78.0.12"
    run(*two.prefix, "ip", "address", "add", f"{two.address}/24", "dev", "eth")
    cluster.query("SELECT partitions_due('{1}', id, true) FROM node WHERE host = 'host-2' AND retired_at IS NULL")
    assert "restarting all of its processes" in two.packhouse("up", "--hosts", two.address, *two.options)
    assert f"{two.address}:9200" in (two.dir / "packhouse.options").read_text(encoding="utf-8")
    user.registry().push_image(f"{user.login}/moved", "v1", [random_bytes(300_000)])
    wait_until_whole(cluster)
