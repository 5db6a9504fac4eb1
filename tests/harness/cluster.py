"""A cluster started by deploy/up in a folder of its own."""

import contextlib
import itertools
import os
import pathlib
import random
import re
import select
import shlex
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import warnings

import requests

from . import template
from .registry import Registry
from .run import assert_no_real_credentials_source, run, strip_asan_notice, wait_for

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
PURGE = (ROOT / "deploy/down", "--purge", "--yes")  # also while a test points ROOT to a release that has no --yes
# A test's machine may stand still for some seconds, and its disk for longer: that is no outage.
# Tests whose subject is one of these timeouts set a short one. None selects the default.
SETTINGS = {"storage.segment_size": "1M", "database.timeout": "1m", "gateway.storage_timeout": "2m",
            "database.connect_timeout": "1m", "database.stall_timeout": "2m", "cluster.peer_timeout": "1m",
            "database.outage_wait": "1s"}
# Tests count requests and chunks, and name public addresses that are not theirs. Release 0.6.0 has no probe.
WITHOUT_PROBE = {"gateway.probe_interval": 0, "gateway.probe_public_url": "off"}
SHARED_SETTINGS = {  # of a cluster that many tests use
    "keeper.downloads_interval": "500ms", "gateway.head_timeout": "5m", "gateway.idle_timeout": "10m",
    "gateway.progress_timeout": "10m", "keeper.forges": "{dir}/forges.json", "keeper.heartbeat_timeout": "5m",
    "database.reconnect_timeout": "30s", "keeper.forge_interval": "1s", "keeper.forge_networks": "127.0.0.1",
    "gateway.remote_networks": "127.0.0.1"}
# For soaks: all data crosses encrypted connections and a small chunk cache.
DEPLOYED = os.environ.get("PACKHOUSE_TEST_DEPLOYED") and {
    "storage.local_reads": "off", "gateway.cache_size": "128M", "gateway.cache_pushes": "on"}
PORT_OFFSETS = itertools.count(random.randrange(7000))


def free_ports(count):
    """The first of `count` consecutive unused ports. They are assigned in order, because an earlier caller's server
    may not be listening now, and with gaps for gateways that a test adds later."""
    while True:
        offset, *_ = itertools.islice(PORT_OFFSETS, count + 8)
        first = 12000 + offset % 7000
        sockets = []
        try:
            for port in range(first, first + count):
                sockets.append(socket.create_server(("127.0.0.1", port)))
            return first
        except OSError:
            continue
        finally:
            for one in sockets:
                one.close()


class Cluster:
    def __init__(self, build_dir, storage=3, replicas=0, gateways=1, workers=2, settings=None, tls=False,
                 bind=None, keys=False, on_disk=False, hosts=None, port=None, shared_account=False):
        """`{dir}` in a setting is the cluster's folder. on_disk: for tests of durability, and for large amounts of
        data; other clusters are on a tmpfs if tests/runner/isolate has mounted one. keys: matters only to
        older releases."""
        assert_no_real_credentials_source(settings or {})
        self.tmpfs = None if on_disk else os.environ.get("PACKHOUSE_TEST_TMPFS")
        self.dir = pathlib.Path(tempfile.mkdtemp(prefix="packhouse-cluster-", dir=self.tmpfs or "/var/tmp"))
        self.dir.chmod(0o755)
        self.build_dir = pathlib.Path(build_dir).resolve()
        self.storage = storage
        self.gateways = gateways
        self.port = port or free_ports(gateways)
        self.first = ["--port", self.port, "--storage", storage, "--replicas", replicas, "--gateways", gateways,
                      "--workers", workers, *(["--bind", bind] if bind else []),
                      *(["--tls"] if tls else ["--no-tls"] if bind else []),
                      *(["--keys"] if keys else []), *(["--hosts", hosts] if hosts else []),
                      *(["--no-gateway-account"] if shared_account else [])]
        defaults = {**SETTINGS, **(WITHOUT_PROBE if (ROOT / "gateway/probe").exists() else {})}
        for key, value in {**defaults, **(DEPLOYED or {}), **(settings or {})}.items():
            if value is not None:
                self.first += ["--set", f"{key}={value}".replace("{dir}", str(self.dir))]
        self.common = ["--dir", self.dir, "--build-dir", self.build_dir, "--no-build", "--no-install", "--detach"]
        self.env = {}
        self.hosts = {}  # of processes whose private listener is not on 127.0.0.1
        self.users = 0
        self.store = None  # with PACKHOUSE_TEST_BUCKET
        self.idle = []  # connections that query() has opened

    # start and stop

    def clone_database(self, number=0):
        """Before the first start: saves deploy/up the time of initdb and of the migrations. Clones of templates with
        different numbers have different identities."""
        template.clone(ROOT, self.build_dir, self.dir, number)

    def up(self):
        """Starts what does not run; deploy/up's words."""
        said = run(ROOT / "deploy/up", *self.common, *self.first, timeout=900)
        self.idle.clear()  # PostgreSQL may be another one now
        forges = self.dir / "forges.json"
        if f"keeper.forges={forges}" in self.first and not forges.exists():  # a missing list is a warning
            forges.write_text('{"forges": []}', encoding="ascii")
        self.first = []  # from now on the cluster knows them
        self.read_environment()
        return said

    def read_environment(self):
        for line in (self.dir / "packhouse.env").read_text(encoding="utf-8").splitlines():
            if line and not line.startswith("#"):
                key, value = line.split("=", 1)
                self.env[key] = shlex.split(value)[0]

    def stop(self):
        """Returns when nothing holds a port or a file any more: that is a moment after a process has lost its name."""
        self.idle.clear()
        running = [pid for pid in self.pids().values() if self.is_ours(pid)]
        run(ROOT / "deploy/down", "--dir", self.dir, timeout=600)
        wait_for("it still runs", lambda: not any(map(is_alive, running)))
        self.assert_sanitizers_quiet()

    def is_ours(self, pid):
        """Or does a number in an old pid file belong to somebody else by now?"""
        try:
            return str(self.dir).encode() in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes()
        except OSError:
            return False

    def assert_sanitizers_quiet(self):
        """What a sanitized program reports stands in its log, also what it has not freed at its end."""
        for log in (self.dir / "log").glob("*.log"):
            words = log.read_text(encoding="utf-8", errors="replace")
            at = re.search(r"^.*(ERROR: \w+Sanitizer|WARNING: ThreadSanitizer|: runtime error: )", words, flags=re.M)
            assert at is None, f"{log.name}: {words[at.start():][:3000]}"

    def down(self, purge):
        if any(map(self.is_ours, self.pids().values())):
            self.stop()
        self.assert_sanitizers_quiet()
        if purge:
            run(*PURGE, "--dir", self.dir, timeout=600)
        else:
            logs = pathlib.Path("/var/tmp", self.dir.name, "log")
            if self.tmpfs:
                shutil.copytree(self.dir / "log", logs, dirs_exist_ok=True)
            print(f"\nlogs of a cluster: {logs}")

    # processes

    def pid(self, name):
        return int((self.dir / "run" / f"{name}.pid").read_text(encoding="ascii").split()[0])

    def kill(self, name, number=signal.SIGKILL):
        """Sends a signal. After SIGKILL waits until the process is gone, and a gateway's workers, which follow it;
        after SIGSTOP until it stands still."""
        pid = self.pid(name)
        family = [pid, *(children_of(pid) if name.startswith("gateway-") else [])]
        os.kill(pid, number)
        if number == signal.SIGKILL:
            wait_for(f"{name} survived SIGKILL", lambda: not any(map(is_alive, family)))
        elif number == signal.SIGSTOP:
            wait_for(f"{name} goes on", lambda: stands_still(pid))

    def restart(self, name, prefix=(), environment=(), flags=(), reconnect=True):
        """Kills a process and starts it as deploy/up had, with this command before it, more variables and flags.

        For deploy/up and deploy/down it is the same process, until it is killed. Pass reconnect=False if a gateway or
        the keeper will be unable to reach a running daemon.
        """
        command = self.command(name)
        self.kill(name)
        (self.dir / "run" / f"{name}.pid").unlink()
        with self.reconnecting([name]) if reconnect else contextlib.nullcontext():
            self.launch(name, [*prefix, *command[0], *environment, *command[1], *flags])
            wait_for(f"{name} is not ready, see {self.dir}/log", lambda: self.is_ready(name))

    @contextlib.contextmanager
    def reconnecting(self, names):
        """The block starts these dead processes. Afterward, each connection that they had to a daemon is back."""
        if any(name.startswith("storage-") for name in names):
            names = self.pids().keys() | names
            # Until a process has noticed the loss, it counts its old connection.
            self.wait_for_connections(names, lambda count, responding, alive: count <= alive)
        yield
        self.wait_for_connections(names, lambda count, responding, alive: count >= responding)

    def wait_for_connections(self, names, is_expected):
        """Compares the connections of the gateways and the keeper among `names` with the daemons that run.

        It ignores dead and stopped processes. It cannot see a fault such as a cut link, so it only warns in the end.
        """
        def is_settled(name):
            alive = {name: pid for name, pid in self.pids().items() if is_alive(pid)}
            daemons = [pid for name, pid in alive.items() if name.startswith("storage-")]
            if name not in alive or stands_still(alive[name]):
                return True
            workers = 1 if name == "metadb" else len(children_of(alive[name]))
            return is_expected(self.metrics(name)["packhouse_process_store_nodes_up"],
                               workers * sum(not stands_still(pid) for pid in daemons), workers * len(daemons))

        def is_done(name):
            if time.monotonic() > deadline:
                warnings.warn(f"{name} is not connected to exactly the running storage daemons")
                return True
            with contextlib.suppress(OSError, IndexError):  # a process is starting or ending
                return is_settled(name)

        deadline = time.monotonic() + 30
        for name in names:
            if not name.startswith("storage-") and f"{name}.private" in self.ports():
                wait_for(f"{name} does not reconnect", lambda name=name: is_done(name))

    def command(self, name):
        """What starts a running process once more: the words up to its variables, and its own."""
        proc = pathlib.Path("/proc") / str(self.pid(name))
        command = proc.joinpath("cmdline").read_text(encoding="utf-8").split("\0")[:-1]
        variables = proc.joinpath("environ").read_text(encoding="utf-8").split("\0")[:-1]
        status = proc.stat()
        owner = [] if os.geteuid() else ["setpriv", f"--reuid={status.st_uid}", f"--regid={status.st_gid}",
                                         "--init-groups"]
        return [*owner, "env", "-i", *variables], command

    def launch(self, name, command):
        """Starts it as deploy/up does."""
        pidfile, link = self.dir / f"gateway/run/{name}.pid", self.dir / f"run/{name}.pid"
        if f"--pidfile={pidfile}" in command and not link.is_symlink():  # the test has deleted the pid file
            pidfile.unlink(missing_ok=True)
            link.symlink_to(f"../gateway/run/{name}.pid")
        with open(self.dir / "log" / f"{name}.log", "ab") as log:
            return subprocess.Popen(command, cwd=self.dir, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                    start_new_session=True, umask=0o077)

    def is_ready(self, name):
        try:
            return requests.get(self.private(name) + "/readyz", timeout=60).status_code == 200
        except OSError:
            return False

    def pids(self):
        """Of all that have a pid file; who ends takes his away."""
        pids = {}
        for path in (self.dir / "run").glob("*.pid"):
            with contextlib.suppress(FileNotFoundError):
                pids[path.stem] = int(path.read_text(encoding="ascii").split()[0])
        return pids

    def family(self):
        """{pid: name} of all processes but PostgreSQL's; a gateway's workers are gateway-1/PID, and so on."""
        family = {}
        for name, pid in self.pids().items():
            if name != "postgres":
                family[pid] = name
                family.update((child, f"{name}/{child}") for child in children_of(pid))
        return family

    def gateway_path(self, name):
        """packhouse.conf, run, log or keys, of which gateways have their own if root has started the cluster."""
        if (self.dir / "gateway/run").exists():
            return self.dir / "gateway" / name
        return self.dir / name.replace("keys", "data/keys")

    def config_files(self):
        return {self.dir / "packhouse.conf", self.gateway_path("packhouse.conf")}

    def log(self, name):
        return strip_asan_notice((self.dir / "log" / f"{name}.log").read_text(encoding="utf-8", errors="replace"))

    # what it says about itself

    def url(self, gateway=1):
        return f"{self.env['PACKHOUSE_URL'].split(':')[0]}://127.0.0.1:{self.port + gateway - 1}"

    @property
    def ca(self):
        """The file with the CA that users are to trust; True, as requests has it, without."""
        return self.env["PACKHOUSE_CA"] or True

    def ports(self):
        text = (self.dir / "packhouse.ports").read_text(encoding="utf-8")
        return {name: int(port) for name, port in re.findall(r"^([\w.-]+)=(\d+)$", text, flags=re.M)}

    def private(self, name):
        return f"http://{self.hosts.get(name, '127.0.0.1')}:{self.ports()[name + '.private']}"

    def metrics(self, name="gateway-1"):
        """{'name{labels}': value} of one process's private listener."""
        lines = requests.get(self.private(name) + "/metrics", timeout=120).text.splitlines()
        pairs = (line.rsplit(" ", 1) for line in lines if line and line[0] != "#")
        return {key: float(value) for key, value in pairs}

    def postgres_socket(self):
        return f"host={self.dir}/run/postgres port={self.ports()['postgres']}"

    def database(self, superuser=False, name="postgres"):
        """A new connection, in autocommit mode; a superuser's to the database with this name."""
        import psycopg2  # only tests that look into the database need it

        address = self.env["PACKHOUSE_DATABASE_URL"]
        if superuser:
            address = f"{self.postgres_socket()} user=postgres dbname={name}"
        connection = psycopg2.connect(address, connect_timeout=120)
        connection.autocommit = True
        return connection

    def query(self, statement, *values):
        """Its rows, if it is to have any. Who loses by a deadlock with the keeper was rolled back, and begins anew."""
        import psycopg2

        with self.pooled_connection() as connection, connection.cursor() as cursor:
            while True:
                try:
                    cursor.execute(statement, values)
                    return cursor.fetchall() if cursor.description is not None else []
                except psycopg2.errors.DeadlockDetected:
                    pass

    @contextlib.contextmanager
    def pooled_connection(self):
        """A new connection costs PostgreSQL far more than the query of a polling test."""
        try:
            connection = self.idle.pop()
        except IndexError:
            connection = self.database()
        readable = select.poll()
        readable.register(connection, select.POLLIN)
        if readable.poll(0):  # the server has closed it
            self.idle.clear()
            connection = self.database()
        yield connection
        self.idle.append(connection)

    def metadb(self, *arguments, **options):
        """packhouse-metadb COMMAND [OPTION]…; what it said."""
        return run(self.dir / "bin/packhouse-metadb", *arguments, f"--config={self.dir}/packhouse.conf", **options)

    # accounts

    def admin(self, method, path, body=None, **headers):
        """A call of the REST API by the site administrator; the answer, whatever its status."""
        return requests.request(method, f"{self.url()}/api/v3/{path}", json=body, timeout=120, verify=self.ca,
                                headers={"Authorization": "token " + self.env["PACKHOUSE_ADMIN_TOKEN"], **headers})

    def new_user(self, scopes=("write:packages", "delete:packages")):
        self.users += 1
        login = f"user-{self.users}"
        made = self.admin("POST", "admin/users", {"login": login, "email": f"{login}@example.org"})
        assert made.status_code == 201, made.text
        return User(self, login, self.new_token(login, scopes))

    def new_token(self, login, scopes):
        made = self.admin("POST", f"admin/users/{login}/authorizations", {"scopes": list(scopes), "note": "test"})
        assert made.status_code == 201, made.text
        return made.json()["token"]

    def new_organization(self, login, admin):
        made = self.admin("POST", "admin/organizations", {"login": login, "admin": admin, "profile_name": login})
        assert made.status_code == 201, made.text

    def anonymous(self, gateway=1):
        return Registry(self.url(gateway), ca=self.ca)


class User:
    """An account with a token."""

    def __init__(self, cluster, login, token):
        self.cluster = cluster
        self.login = login
        self.token = token

    def registry(self, gateway=1):
        return Registry(self.cluster.url(gateway), self.login, self.token, self.cluster.ca)

    @property
    def credentials(self):
        return f"{self.login}:{self.token}"


class Stopped:
    """With Stopped(cluster, "postgres"): this process does not run, nor do its children."""

    def __init__(self, cluster, name):
        self.pid = cluster.pid(name)

    def __enter__(self):
        signal_family(self.pid, signal.SIGSTOP)

    def __exit__(self, *_):
        signal_family(self.pid, signal.SIGCONT)


def signal_family(first, number):
    """To a process and all its children; those that it has. It stands still first: PostgreSQL begins and ends some at
    any moment, also between the signal and its effect."""
    os.kill(first, signal.SIGSTOP)
    wait_for(f"{first} goes on", lambda: stands_still(first))
    children = children_of(first)
    for pid in children:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)
    os.kill(first, number)
    return [first, *children]


def children_of(pid):
    with open(f"/proc/{pid}/task/{pid}/children", encoding="ascii") as file:
        return [int(child) for child in file.read().split()]


def stands_still(pid):
    """With all its threads: one that is in a system call comes to its end first."""
    for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has ended just now
            words = thread.joinpath("stat").read_text(encoding="ascii", errors="replace")
            if words.rsplit(")", 1)[1].split()[0] not in "TtZX":
                return False
    return True


def is_alive(pid):
    """Also while only threads of it are left: they keep its files and ports open until the last one has ended."""
    try:
        with open(f"/proc/{pid}/stat", encoding="ascii", errors="replace") as file:
            fields = file.read().rsplit(")", 1)[1].split()
    except (FileNotFoundError, ProcessLookupError):
        return False
    state, threads = fields[0], int(fields[17])
    return state != "Z" or threads > 1
