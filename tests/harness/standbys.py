"""Runs PostgreSQL standbys and promotes them, as a high-availability tool would."""

import re
import signal

from .cluster import free_ports, is_alive, signal_family
from .run import run
from .whole import wait_for


class Server:
    """One PostgreSQL server of a cluster, with its directory and its port."""

    def __init__(self, cluster, data, port):
        self.cluster = cluster
        self.owner = cluster.dir.joinpath("data").stat().st_uid
        version = (cluster.dir / "data/postgres/PG_VERSION").read_text(encoding="ascii").strip()
        self.programs = f"/usr/lib/postgresql/{version}/bin"
        self.data = data
        self.port = port
        self.socket = cluster.dir / "run/postgres"

    def run(self, program, *arguments):
        return run(f"{self.programs}/{program}", *arguments, user=self.owner, cwd="/").strip()

    def sql(self, *statements):
        words = [word for statement in statements for word in ("-c", statement)]
        return self.run("psql", "-h", self.socket, "-p", self.port, "-U", "postgres", "-d", "packhouse", "-Atq", *words)

    def control(self, *verb):
        self.run("pg_ctl", "--pgdata", self.data, "--wait", "--timeout=500", "--silent", *verb)

    def start(self):
        options = (f"-c port={self.port} -c unix_socket_directories={self.socket}"
                   f" -c external_pid_file={self.data}.pid -c cluster_name={self.data.name}")
        self.control("--log", f"{self.cluster.dir}/log/{self.data.name}.log", "--options", options, "start")

    def pid(self):
        return int((self.data / "postmaster.pid").read_text(encoding="ascii").split()[0])

    def runs(self):
        try:
            return is_alive(self.pid())
        except FileNotFoundError:
            return False

    def signal(self, number):
        """To every process of it at once, as when its machine stands still, or is gone."""
        pids = signal_family(self.pid(), number)
        if number == signal.SIGKILL:
            wait_for("a killed PostgreSQL lives", lambda: not any(map(is_alive, pids)))

    def standby(self, port):
        """A new one that streams from here."""
        made = Server(self.cluster, self.cluster.dir / f"data/postgres-{port}", port)
        with (self.data / "pg_hba.conf").open("a", encoding="utf-8") as file:
            file.write("local replication all peer map=operators\n")
        # The checkpoint of a base backup would remove the WAL that an earlier standby has not received.
        self.configure("wal_keep_size", "256MB")
        self.run("pg_basebackup", "--pgdata", made.data, "--write-recovery-conf", "--checkpoint=fast",
                 "--host", self.socket, "--port", self.port, "--username=postgres")
        made.start()
        wait_for("the standby does not stream", lambda: self.wal_sender(made))
        return made

    def wal_sender(self, standby):
        """Returns the ID of the process that streams to `standby`, or 0."""
        return int(self.sql("SELECT coalesce(max(pid), 0) FROM pg_stat_replication"
                            f" WHERE state = 'streaming' AND application_name = '{standby.data.name}'"))

    def configure(self, name, value):
        self.sql(f"ALTER SYSTEM SET {name} = '{value}'", "SELECT pg_reload_conf()")

    def wait_for_standby(self, sync):
        count = f"SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = '{sync}'"
        wait_for("no standby follows", lambda: self.sql(count) == "1")

    def commits_wait(self, wait):
        """For a standby, or for none."""
        self.configure("synchronous_standby_names", "*" if wait else "")
        self.wait_for_standby(sync="sync" if wait else "async")


def first_server(cluster):
    """The one that deploy/up has started."""
    return Server(cluster, cluster.dir / "data/postgres", cluster.ports()["postgres"])


def wait_for_replay(cluster, standby):
    """Waits until the standby has replayed what the primary has written so far."""
    position = cluster.query("SELECT pg_current_wal_lsn()")[0][0]
    wait_for("the standby is behind", lambda: standby.sql(f"SELECT pg_last_wal_replay_lsn() >= '{position}'") == "t")


def pause_replay(cluster, standby):
    wait_for_replay(cluster, standby)
    standby.sql("SELECT pg_wal_replay_pause()")
    wait_for("replay continues", lambda: standby.sql("SELECT pg_get_wal_replay_pause_state()") == "paused")


def know_servers(cluster, count):
    """The programs, and the tests, find whichever of so many servers is the primary; the ports of the later ones."""
    first = free_ports(count - 1)
    own = cluster.ports()["postgres"]
    ports = [own, *range(first, first + count - 1)]
    hosts = ",".join(f"127.0.0.1:{port}" for port in ports)
    address = cluster.env["PACKHOUSE_DATABASE_URL"].replace(f"127.0.0.1:{own}", hosts)
    for config in cluster.config_files():
        config.write_text(re.sub(r"(?m)^database\.url *=.*$", f"database.url = {address}", config.read_text("utf-8")),
                          encoding="utf-8")
    for name in ("metadb", *(f"gateway-{1 + number}" for number in range(cluster.gateways))):
        cluster.restart(name)
    cluster.env["PACKHOUSE_DATABASE_URL"] = f"{address}?target_session_attrs=read-write"
    return ports[1:]
