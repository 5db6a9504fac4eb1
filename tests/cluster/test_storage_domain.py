"""Storage daemons that change their addresses while the primary is down, as replaced pods do."""

import os
import socket

import pytest
import requests

from harness.registry import random_bytes
from harness.run import wait_for
from harness.standbys import wait_for_replay
from test_standby import outage, standby, wait_for_primary  # noqa: F401

pytestmark = pytest.mark.skipif(os.geteuid(), reason="only root can mount files")

MOUNT = 'mount --bind "$0/hosts" /etc/hosts && mount --bind "$0/resolv.conf" /etc/resolv.conf && exec "$@"'


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=2, replicas=2, workers=1, keys=True,
                         settings={"storage.local_reads": "off", "gateway.cache_size": "0"})
    yield made
    made.stop()


@pytest.fixture
def silent_dns(tmp_path):
    """The prefix of a command that resolves names with tmp_path/hosts, and otherwise with a silent server."""
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("127.0.53.1", 53))
        (tmp_path / "resolv.conf").write_text("nameserver 127.0.53.1\noptions timeout:30 attempts:5\n")
        (tmp_path / "hosts").touch()
        yield ["unshare", "--mount", "sh", "-c", MOUNT, tmp_path]


def test_gateways_find_a_daemon_by_name(cluster, standby, silent_dns, tmp_path):  # noqa: F811
    user, layers = cluster.new_user(), [random_bytes(1 << 20)]
    manifest = user.registry().push_image(f"{user.login}/app", "1", layers)
    [(control, bulk)] = cluster.query("SELECT control, bulk FROM node WHERE name = 'storage-1'")

    def move(host):
        cluster.restart("storage-1", flags=[f"--storage.bind={host}", f"--storage.port={control.split(':')[1]}",
                                            f"--storage.bulk_port={bulk.split(':')[1]}"], reconnect=False)

    def pull(host):
        wait_for("the gateway does not reach the daemon",
                 lambda: f"address={host}:" in cluster.log("gateway-1").rpartition("daemon is up")[2].split("\n")[0])
        assert user.registry().pull_image(f"{user.login}/app", "1") == (manifest, layers)

    (tmp_path / "hosts").write_text("::1 storage-1.pods.test\n127.0.0.2 storage-1.pods.test\n")
    cluster.restart("gateway-1", silent_dns, flags=[
        f"--database.standby_url={standby.url}", "--gateway.storage_domain=pods.test", "--cluster.peer_timeout=3s"])
    wait_for("a replica is missing", lambda: not cluster.query("SELECT 1 FROM partition_owes WHERE urgent"))
    wait_for("there is no fallback key", lambda: standby.sql("SELECT fallback_signing_key('') > 0") == "t")
    wait_for_replay(cluster, standby)
    with outage(cluster):
        cluster.kill("storage-2")  # its lookups get no response
        move("127.0.0.2")
        assert "primary database is down" in requests.get(cluster.private("storage-1") + "/settledz", timeout=60).text
        pull("127.0.0.2")
        cluster.restart("gateway-1", silent_dns)
        pull("127.0.0.2")
    wait_for_primary(cluster)
    move("127.0.0.3")  # DNS is now outdated
    pull("127.0.0.3")
