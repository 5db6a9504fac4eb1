"""A host of a second site, set up with `packhouse invite --site` and `packhouse join`.

    first = start_cluster(hosts=add_address(), settings=store.settings("primary"))
    with SecondSite(first) as site:
        site.registry(user).pull_image(…)

Both sites share the test's network namespace. The site reaches the first site's PostgreSQL only through `site.link`.
"""

import base64
import contextlib
import gzip
import json
import select
import socket
import socketserver
import threading

import pytest

from .cable import may_lay
from .cluster import ROOT, Cluster
from .registry import Registry
from .run import run, wait_for

ADDRESS = "10.79.0.1"


def add_address():
    """`--hosts` needs an address that is not a loopback address."""
    if not may_lay():
        pytest.skip("only root in a network namespace of its own can add an address")
    run("ip", "address", "replace", f"{ADDRESS}/32", "dev", "lo")
    return ADDRESS


def invite(first, *options):
    return run(ROOT / "deploy/packhouse", "--dir", first.dir, "invite", *options).splitlines()[-1]


class Forwarder(socketserver.BaseRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError), socket.create_connection(self.server.target) as target:
            while True:
                source = select.select([self.request, target], [], [])[0][0]
                data = source.recv(1 << 20)
                self.server.passing.wait()
                if not data:
                    return
                (target if source is self.request else self.request).sendall(data)


class Link(socketserver.ThreadingTCPServer):
    """A TCP proxy that can delay all data."""

    daemon_threads, request_queue_size = True, 64

    def __init__(self, target, address=ADDRESS):
        super().__init__((address, 0), Forwarder)
        self.target, self.passing = target, threading.Event()
        self.passing.set()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    @contextlib.contextmanager
    def delayed(self):
        """No byte crosses in either direction until the block ends. Connections stay open."""
        self.passing.clear()
        try:
            yield
        finally:
            self.passing.set()


class SecondSite(Cluster):
    """It inherits the settings of the first site; `settings` overrides them."""

    def __init__(self, first, name="frankfurt", settings=None):
        super().__init__(first.build_dir, storage=0)
        self.first, self.first_site = [], first
        self.link = Link((ADDRESS, first.ports()["postgres"]))
        self.options = ["--build-dir", self.build_dir, "--no-build", "--no-install"]
        invitation = json.loads(gzip.decompress(base64.b64decode(invite(first, "--site", name))))
        if invitation["certificate"]:  # of the built-in PostgreSQL
            invitation["database"] = f"{ADDRESS}:{self.link.server_address[1]}"
        file = first.dir / "invitation"
        file.write_bytes(base64.b64encode(gzip.compress(json.dumps(invitation).encode())))
        options = [word for key, value in (settings or {}).items() for word in ("--set", f"{key}={value}")]
        self.packhouse("join", file, "--name", f"{name}-1", "--address", ADDRESS, "--port", self.port, *self.options,
                       *options)
        self.read_environment()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.dir.exists():  # `packhouse leave` deletes it
            self.down(purge=False)
        self.link.shutdown()
        self.link.server_close()

    def packhouse(self, *words, **options):
        return run(ROOT / "deploy/packhouse", "--dir", self.dir, *words, timeout=900, **options)

    def registry(self, user):
        return Registry(self.url(), user.login, user.token, self.ca)

    def catch_up(self):
        """Waits until the standby has replayed what the first site has committed."""
        position = self.first_site.query("SELECT pg_current_wal_flush_lsn()")[0][0]
        with contextlib.closing(self.database(superuser=True)) as standby, standby.cursor() as cursor:
            def replayed():
                cursor.execute("SELECT pg_last_wal_replay_lsn() >= %s", (position,))
                return cursor.fetchone()[0]

            wait_for("the standby lags", replayed)
