"""The production layout: the setup that the manual recommends, on one machine.

    client -TLS-> nginx -> gateways -cluster keys-> storage daemons
                           gateways, keeper -> PgBouncer -> external primary and standby

The registry's role has no privilege except for its own schema. Backups bypass PgBouncer with database.direct_url.
"""

import contextlib
import os
import pathlib
import shutil
import signal
import tempfile

from . import nginx, template
from .cluster import ROOT, Cluster, free_ports
from .manual import read_example, substitute
from .pgbouncer import Pooler
from .run import run
from .standbys import Server

POOL_SIZE = 20  # PgBouncer's default
# A test that sets one of these needs a layout of its own.
REPLACED_OPTIONS = ("tls", "bind", "hosts", "gateway.tls_certificate", "database.url", "database.standby_url")
PASSWORD = "5c1e7b09d2a4f863"  # the manual's is a word that also occurs in logs


def database_url(port, name="packhouse"):
    return f"postgresql://packhouse:{PASSWORD}@127.0.0.1:{port}/{name}"


class ExternalDatabase:
    """A primary and an asynchronous standby that deploy/up does not manage. Without a template, they have no tables."""

    def __init__(self, cluster, primary_port, standby_port, template_number=None):
        self.dir = pathlib.Path(tempfile.mkdtemp(prefix="packhouse-postgres-", dir=cluster.dir.parent))
        data, owner = self.dir / "data/postgres", (cluster.dir / "data").stat().st_uid
        os.chown(self.dir, owner, -1)
        run("mkdir", "-p", "data", "log", "run/postgres", user=owner, cwd=self.dir)

        def create_template(archive):
            server = self.create(data, owner, cluster.version, primary_port)
            run(cluster.build_dir / "metadb/packhouse-metadb", "migrate", f"--database.url={database_url(server.port)}")
            server.control("stop")
            run("tar", "-C", self.dir, "-cf", archive, "--remove-files", "data/postgres")

        if template_number is None:
            self.primary = self.create(data, owner, cluster.version, primary_port)
        else:
            template.extract(cluster.build_dir, f"external-{template_number}",
                             [pathlib.Path(__file__), ROOT / "deploy/docs/postgresql.md"], create_template, self.dir)
            self.primary = Server(self, data, primary_port)
            self.primary.start()
        self.standby = self.primary.standby(standby_port)

    def create(self, data, owner, version, port):
        """Returns a running server with the role and the database of the manual."""
        run(f"/usr/lib/postgresql/{version}/bin/initdb", "--no-sync", "--username=postgres", "--locale=C.UTF-8",
            "--auth-local=trust", "--auth-host=scram-sha-256", data, user=owner, cwd="/")
        server = Server(self, data, port)
        server.start()
        setup = substitute(read_example("postgresql.md", "CREATE ROLE packhouse LOGIN"),
                           {"registry": "packhouse", "secret": PASSWORD})
        server.run("psql", "-h", server.socket, "-p", port, "-U", "postgres", "-vON_ERROR_STOP=1",
                   *(f"--command={line}" for line in setup.splitlines()),
                   "--command=ALTER ROLE postgres SET search_path = packhouse, public")
        return server

    def close(self):
        for server in (self.primary, self.standby):
            if server.runs():
                server.signal(signal.SIGCONT)
                server.control("--mode=immediate", "stop")
        shutil.rmtree(self.dir)


class ProductionCluster(Cluster):
    """nginx balances env["PACKHOUSE_URL"] over all gateways, and routes url(N) to gateway N. `port` bypasses nginx.

    The process names "postgres" and "standby" refer to the external servers, which are also `primary` and `standby`.
    With `public_url`, the gateways are configured with their URL instead of taking it from nginx's headers.
    """

    def __init__(self, build_dir, gateways=2, settings=None, public_url=False, template_number=None, **options):
        first = free_ports(3 + 2 * gateways)
        primary, standby, pooler, self.proxy_port = range(first, first + 4)
        self.registry = f"localhost:{self.proxy_port}"
        # A gateway rejects a standby unless the deletion delay exceeds the permitted lag of 12 hours.
        uses_standby = str((settings or {}).get("keeper.trash_window", "1d")).endswith("d")
        super().__init__(build_dir, gateways=gateways, port=self.proxy_port + gateways, settings={
            "database.url": database_url(pooler),
            "database.standby_url": database_url(pooler, "standby") if uses_standby else None,
            "database.direct_url": database_url(primary), "database.pooled": "on", "storage.local_reads": "off",
            "gateway.trusted_proxies": nginx.ADDRESS, "gateway.proxy_headers": "x-forwarded",
            "gateway.public_url": f"https://{self.registry}" if public_url else None, **(settings or {})},
            **{**options, "keys": True})
        self.clone_database()  # only to create the account and to select the version
        bundled = self.dir / "data/postgres"
        self.version = (bundled / "PG_VERSION").read_text(encoding="ascii").strip()
        os.chown(bundled.parent, bundled.stat().st_uid, -1)
        shutil.rmtree(bundled)
        (self.dir / "packhouse.env").unlink()
        ports = range(self.port, self.port + gateways)
        with contextlib.ExitStack() as services:
            def own(service):
                return services.enter_context(contextlib.closing(service))

            self.external = own(ExternalDatabase(self, primary, standby, template_number))
            self.pooler = own(Pooler(self, pooler, POOL_SIZE,
                                     {"packhouse": database_url(primary), "standby": database_url(standby)}))
            self.nginx = own(nginx.Nginx(
                *(nginx.virtual_server("127.0.0.1", port - gateways, [port]) for port in ports),
                nginx.virtual_server("localhost", self.proxy_port, ports)))
            self.services = services.pop_all()
        self.primary, self.standby = self.external.primary, self.external.standby
        self.servers = {"postgres": self.primary, "standby": self.standby}

    def up(self):
        self.start_servers()
        return super().up()

    def start_servers(self):
        for server in self.servers.values():
            if not server.runs():
                server.start()

    def down(self, purge):
        with self.services:
            (self.dir / "log").mkdir(exist_ok=True)  # missing if the first start failed
            for log in [] if purge else [self.nginx.log, self.pooler.log, *self.external.dir.glob("log/*")]:
                shutil.copy(log, self.dir / "log" / f"external-{log.name}")
            super().down(purge)

    def read_environment(self):
        super().read_environment()
        self.env.update(PACKHOUSE_URL=f"https://{self.registry}", PACKHOUSE_REGISTRY=self.registry,
                        PACKHOUSE_CA=str(nginx.certificate()), PACKHOUSE_DATABASE_URL=database_url(self.primary.port))

    def url(self, gateway=1):
        return f"https://127.0.0.1:{self.proxy_port + gateway - 1}"

    def pid(self, name):
        return self.servers[name].pid() if name in self.servers else super().pid(name)

    def kill(self, name, number=signal.SIGKILL):
        if name in self.servers and number == signal.SIGKILL:
            self.servers[name].signal(number)  # PostgreSQL does not start again while one of its sessions is left
        else:
            super().kill(name, number)

    def log(self, name):
        if name == "postgres":
            return (self.external.dir / "log/postgres.log").read_text(encoding="utf-8", errors="replace")
        return super().log(name)

    def postgres_socket(self):
        return f"host={self.primary.socket} port={self.primary.port}"
