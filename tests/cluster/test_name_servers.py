"""Outgoing requests while the first of two name servers is down, so that each lookup takes six seconds."""

import contextlib
import os
import socket
import socketserver
import threading

import pytest

from harness.bucket_mock import MockStore
from harness.issuer import Issuer, Key
from harness.registry import random_bytes
from test_outgoing import exchange_token, proxy, serve, tls, trust  # noqa: F401

pytestmark = [pytest.mark.slow, pytest.mark.skipif(os.geteuid(), reason="only root can mount files")]

DEAD, ALIVE = "127.0.53.2", "127.0.53.3"
LOOPBACK_RECORD = bytes.fromhex("c00c 0001 0001 0000003c 0004 7f000001")


class NameServer(socketserver.DatagramRequestHandler):
    """Resolves every name to 127.0.0.1."""

    def handle(self):
        question = self.packet[12:self.packet.index(0, 12) + 5]
        count = int(question[-3] == 1)  # no record for IPv6
        self.wfile.write(self.packet[:2] + bytes([0x81, 0x80, 0, 1, 0, count, 0, 0, 0, 0]) + question
                         + count * LOOPBACK_RECORD)


@pytest.fixture(scope="module")
def cluster(start_cluster, tls):  # noqa: F811
    with (socket.socket(type=socket.SOCK_DGRAM) as dead, socketserver.UDPServer((ALIVE, 53), NameServer) as alive,
          contextlib.closing(MockStore()) as store):
        dead.bind((DEAD, 53))
        threading.Thread(target=alive.serve_forever, daemon=True).start()
        made = start_cluster(storage=1, workers=1, settings=store.settings("primary"))
        trust(made, tls.certificate)
        config = made.dir / "resolv.conf"
        config.write_text(f"nameserver {DEAD}\nnameserver {ALIVE}\noptions timeout:6\n")
        config.chmod(0o644)
        made.restart(
            "gateway-1", ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"', config],
            flags=[f"--gateway.outgoing_ca={made.dir}/ca.crt", f"--bucket.endpoint=http://bucket.test:{store.port}"])
        yield made
        made.stop()
        alive.shutdown()


def test_push_reaches_the_bucket(cluster):
    user, layers = cluster.new_user(), [random_bytes(1000)]
    manifest = user.registry().push_image(f"{user.login}/app", "1", layers)
    assert user.registry().pull_image(f"{user.login}/app", "1") == (manifest, layers)


def test_oidc_keys_are_fetched(cluster, serve):  # noqa: F811
    exchange_token(cluster, serve(Issuer([Key("EdDSA", "key")])))
