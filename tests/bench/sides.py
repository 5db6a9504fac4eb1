"""The registries that are compared: how each is started, stopped, and reached by the load tool."""

import base64
import contextlib
import json
import os
import pathlib
import secrets
import select
import shlex
import shutil
import signal
import socket
import ssl
import subprocess
import time
import urllib.request

from harness.run import wait_for as wait_until

ROOT = pathlib.Path(__file__).resolve().parents[2]
# As on Kubernetes or across hosts: every byte between a gateway and a storage daemon crosses an encrypted connection.
DEPLOYED = ["--keys", "--set", "storage.local_reads=off"]
# These shorten the background work between measurements: the comparison after a start, and the deletion of data.
SETTINGS = ["keeper.reconcile_rate=10000", "keeper.trash_window=0", "storage.compact_rate=4G"]
CIPHER = "TLS_AES_128_GCM_SHA256"  # also in load/secure.c
EMPTY_SEGMENTS = 2  # files that a storage daemon keeps without data
MAX_STALE_CACHE = 4 << 30
STOP_SIGNALS = signal.SIGTERM, signal.SIGINT


def free_port():
    """A port outside the range of outgoing connections, so that none of those can take it."""
    for port in range(5600, 6000):
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
            return port
    raise RuntimeError("no free port from 5600 to 5999")


def say(text):
    print(text, flush=True)


@contextlib.contextmanager
def uninterrupted():
    """Delays STOP_SIGNALS until the end of the block. The programs that it starts would inherit a signal mask."""
    received = []
    handlers = {one: signal.signal(one, lambda number, _: received.append(number)) for one in STOP_SIGNALS}
    try:
        yield
    finally:
        for number, handler in handlers.items():
            signal.signal(number, handler)
        if received:
            signal.raise_signal(received[0])


class Certificate:
    """For 127.0.0.1 and the relays on 127.0.0.2, and its own CA."""

    def __init__(self, folder):
        self.file, self.key = folder / "tls.crt", folder / "tls.key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", "/CN=bench", "-addext", "subjectAltName=IP:127.0.0.1,IP:127.0.0.2",
                        "-keyout", self.key, "-out", self.file], check=True, stderr=subprocess.DEVNULL)
        self.key.chmod(0o644)  # for whoever runs the registries
        self.access = ["--ca", str(self.file)]


class Side:
    folder: pathlib.Path
    credentials = None  # USER:PASSWORD

    def takes_part(self, work):
        return True

    def set_address(self, host, port):
        self.url = f"http{'s' if self.certificate else ''}://{host}:{port}"
        self.access = ["--url", self.url, "--repository", "bench/load",
                       *(self.certificate.access if self.certificate else [])]

    def pull_headers(self):
        return []

    def push(self, load, arguments, journal):
        """Pushes the data that a workload pulls. `load` runs packhouse-load."""
        self.after_prepare(load(self, arguments, ["--acknowledged", journal])["operations"])

    def delete_data(self):
        """Starts to delete all blobs and manifests."""
        shutil.rmtree(self.folder / "data/docker", ignore_errors=True)

    def finish_deletion(self):
        """Returns when the side has freed the space."""

    def after_prepare(self, pushed):
        """Called when `pushed` operations have prepared a workload, before it is measured."""

    def layer_files(self):
        return [path for pattern in ("data/storage-*/segments/*", "cache/**/*.chunk", "data/docker/**/data")
                for path in self.folder.glob(pattern)]

    def evict(self):
        """Removes the side's layers from the page cache. Dirty pages stay, so sync first."""
        for path in self.layer_files():
            with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class Packhouse(Side):
    def __init__(self, name, folder, build, storage, replicas, options=(), certificate=None):
        self.name, self.folder, self.build = name, pathlib.Path(folder), build
        self.storage, self.replicas, self.options = storage, replicas, list(options)
        self.url, self.access, self._admin_token, self._token = None, [], None, None
        self.certificate, self.root = certificate, ROOT
        if certificate is not None:
            self.options += ["--set", f"gateway.tls_certificate={certificate.file}",
                             "--set", f"gateway.tls_key={certificate.key}"]
        self.promise = (f"201 = chunks durable (fdatasync) on {min(2, replicas)} of {replicas} "
                        f"{'copies' if replicas > 1 else 'copy'}, then the PostgreSQL commit durable")

    @uninterrupted()
    def deploy(self, script, *options, check=True):
        """The script has its own session, so that a signal to the process group cannot leave its work half done."""
        subprocess.run([self.root / "deploy" / script, "--dir", self.folder, *map(str, options)], check=check,
                       stdout=subprocess.DEVNULL, start_new_session=True)

    def up(self, *options):
        self.deploy("up", "--detach", "--build-dir", self.build, "--no-build", "--no-install", *options)

    def start(self):
        port = free_port()
        self.up("--port", port, "--storage", self.storage, "--replicas", self.replicas, *self.options)
        environment = dict(line.split("=", 1) for line in (self.folder / "packhouse.env").read_text().splitlines()
                           if "=" in line and not line.startswith("#"))
        self.set_address("127.0.0.1", port)
        self._database = environment["PACKHOUSE_DATABASE_URL"].strip("'")
        self._admin_token = environment["PACKHOUSE_ADMIN_TOKEN"].strip("'")
        self._token = self.add_user("bench")
        self.access += ["--user", "bench", "--password", self._token]
        self.credentials = f"bench:{self._token}"

    def pull_headers(self):
        basic = base64.b64encode(self.credentials.encode()).decode()
        with self.open("token?scope=repository:bench/load:pull", Authorization=f"Basic {basic}") as response:
            return [f"Authorization: Bearer {json.load(response)['token']}"]

    def sql(self, statements):
        return subprocess.check_output(["psql", "-XAtqc", statements, self._database], text=True, timeout=600).strip()

    def delete_data(self):
        """Hands everything to garbage collection. No API call ends the protection of a newly pushed blob."""
        self.sql("DELETE FROM tag")
        self.sql("UPDATE package_blob SET protect_until = now(), review_at = now()")
        self.sql("UPDATE manifest SET deleted_at = to_timestamp(0), deleted_tags = '{}'")

    def finish_deletion(self):
        wait_until(f"{self.name} has not collected its garbage; keeper.trash_window must be 0",
                   lambda: self.sql("SELECT count(*) FROM instance WHERE gen NOT IN (SELECT gen FROM upload)") == "0")
        wait_until(f"{self.name} has not compacted its segments", lambda: all(
            len(os.listdir(segments)) <= EMPTY_SEGMENTS for segments in self.folder.glob("data/storage-*/segments")))
        # Deleted layers stay in the chunk cache until a restart, and a full cache might not admit the next ones.
        if sum(file.stat().st_size for file in self.folder.glob("cache/**/*.chunk")) > MAX_STALE_CACHE:
            [gateway] = [pid for pid, name in self.roots().items() if name == "gateway-1"]
            with open(os.pidfd_open(gateway), "rb") as exited:
                os.kill(gateway, signal.SIGTERM)
                select.select([exited], [], [], 600)
            self.up()

    def add_user(self, login, *more_scopes):
        """Returns the new user's token."""
        self.admin("admin/users", {"login": login, "email": f"{login}@example.org"})
        return self.admin(f"admin/users/{login}/authorizations",
                           {"scopes": ["write:packages", *more_scopes], "note": "bench"})["token"]

    def admin(self, path, body=None, method=None):
        with self.open(f"api/v3/{path}", body and json.dumps(body).encode(), self._admin_token, method,
                       **{"Content-Type": "application/json"}) as answer:
            return json.load(answer)

    def open(self, path, body=None, token=None, method=None, **headers):
        """A request with the token of the user `bench`, or with another one."""
        request = urllib.request.Request(f"{self.url}/{path}", body,
                                         {"Authorization": f"Bearer {token or self._token}", **headers}, method=method)
        trusting = ssl.create_default_context(cafile=self.certificate.file) if self.certificate else None
        return urllib.request.urlopen(request, timeout=30, context=trusting)

    def roots(self):
        """{pid: name} of what deploy/up started."""
        return {int(file.read_text().split()[0]): file.stem for file in (self.folder / "run").glob("*.pid")}

    def stop(self, keep):
        log = self.folder / "log/gateway-1.log"
        if log.exists():
            with open(log, encoding="utf-8", errors="replace") as lines:
                if pause := next((line for line in lines if "cannot use gateway.cache_dir" in line), None):
                    print(f"warning: the figures of {self.name} include uncached pulls: {pause}", end="")
        self.deploy("down", check=False)
        if not keep:  # with this clone's script, because that of an older release has no --yes
            subprocess.run([ROOT / "deploy/down", "--dir", self.folder, "--purge", "--yes"], check=False,
                           start_new_session=True)


def programs_of(checkout):
    """The checkout's release build, or the unoptimized one that the tests keep in build/released/VERSION."""
    release = checkout / "build/release"
    return checkout / "programs" if not release.exists() and (checkout / "programs").exists() else release


class Previous(Packhouse):
    """Runs the release build of another checkout, with that checkout's scripts."""

    def __init__(self, name, folder, root, *arguments):
        super().__init__(name, folder, programs_of(root), *arguments)
        self.root = root


class WithPolicy(Packhouse):
    """Enforces a pull policy on the benchmark's packages. No scanner runs, so the policy allows unscanned images."""

    POLICY = {"mode": "enforce", "vulnerabilities": {"severity": "critical", "unscanned": "allow"}}

    def start(self):
        super().start()
        self.admin("admin/scanners", {"name": "bench"})
        self.admin("users/bench/policy", self.POLICY, "PUT")

    def after_prepare(self, pushed):
        """Waits until the keeper, which looks for pushes every second, has had nothing to evaluate for 3 seconds."""
        deadline, idle = time.monotonic() + 600, 0
        while idle < 3:
            if time.monotonic() > deadline:
                raise RuntimeError(f"{self.name} has not evaluated its versions after 10 minutes")
            time.sleep(1)
            idle = 0 if self.admin("users/bench/policy").get("pending") else idle + 1


class Other(Side):
    """A registry without authentication: Debian's docker-registry (CNCF distribution), as its package configures it, or
    whatever a command starts. In that, {port}, {data} and {config} are filled in; {config} is for distribution."""

    COMMAND = "docker-registry serve {config}"
    PROMISES = {
        "docker-registry":
            "201 = the file's bytes synced (fsync) before its rename; no folder is synced, so its name may be lost"}
    CONFIG = """version: 0.1
log: {{level: error, accesslog: {{disabled: true}}}}
storage:
  cache: {{blobdescriptor: inmemory}}
  {driver}
  delete: {{enabled: true}}
http: {{addr: "{host}:{port}", headers: {{X-Content-Type-Options: [nosniff]}}{tls}}}
health: {{storagedriver: {{enabled: true, interval: 10s, threshold: 3}}}}
"""

    def __init__(self, name, folder, certificate=None, command=COMMAND):
        self.name, self.command = name, command
        self.promise = self.PROMISES.get(name, "see its manual")
        self.folder, self.certificate = pathlib.Path(folder), certificate
        self.access, self._process = [], None

    def driver(self):
        return f"filesystem: {{rootdirectory: {self.folder / 'data'}}}"

    def start(self, host="127.0.0.1"):
        port = free_port()
        self.folder.mkdir(parents=True, exist_ok=True)
        config = self.folder / f"config-{host}.yml"
        own = self.certificate
        tls = f", tls: {{certificate: {own.file}, key: {own.key}}}" if own else ""
        config.write_text(self.CONFIG.format(driver=self.driver(), host=host, port=port, tls=tls),
                          encoding="utf-8")
        places = {"port": port, "data": self.folder / "data", "config": config}
        command = [word.format(**places) for word in shlex.split(self.command)]
        with open(self.folder / "log", "ab") as log:
            # By default, distribution 3 sends traces to a collector. The S3 driver of 2.8 fails with a CA bundle.
            self._process = subprocess.Popen(command, stdout=log, stderr=log,
                                             env={**os.environ, "OTEL_TRACES_EXPORTER": "none", "AWS_CA_BUNDLE": ""})
        wait_for(port, self._process, host)
        self.set_address(host, port)

    def roots(self):
        return {self._process.pid: self.name}

    def stop(self, keep):
        terminate(self._process)
        if not keep:
            shutil.rmtree(self.folder, ignore_errors=True)


class Minio:
    """A local MinIO with the bucket `layers`. It runs while any side uses it."""

    def __init__(self, folder, program):
        self.folder, self.program, self.secret = pathlib.Path(folder), program, secrets.token_hex(16)
        self.endpoint, self.process, self.users = None, None, set()

    def start(self, user):
        self.users.add(user)
        if self.process is not None:
            return
        port = free_port()
        self.endpoint = f"http://127.0.0.1:{port}"
        self.folder.mkdir(parents=True, exist_ok=True)
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen(
                [self.program, "server", "--quiet", "--address", f"127.0.0.1:{port}", self.folder / "data"], stdout=log,
                stderr=log, env={"HOME": str(self.folder), "MINIO_ROOT_USER": "bench", "MINIO_UPDATE": "off",
                                 "MINIO_ROOT_PASSWORD": self.secret, "MINIO_BROWSER": "off"})
        wait_for(port, self.process)
        subprocess.run(["curl", "-fsS", "--retry", "10", "--max-time", "30", "--aws-sigv4", "aws:amz:us-east-1:s3",
                        "-u", f"bench:{self.secret}", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "-X", "PUT",
                        f"{self.endpoint}/layers"], check=True)

    def stop(self, user, keep):
        self.users.discard(user)
        if not self.users:
            terminate(self.process)
            if not keep:
                shutil.rmtree(self.folder, ignore_errors=True)


class UsesMinio:
    """For a side with the attribute `minio`, whose CPU time and memory count as the side's."""

    def roots(self):
        return {**super().roots(), self.minio.process.pid: "minio"}

    def layer_files(self):
        return [*super().layer_files(), *self.minio.folder.glob("data/layers/**/part.*")]

    def stop(self, keep):
        super().stop(keep)
        self.minio.stop(self, keep)


class OnMinio(UsesMinio, Other):
    """distribution with its data in a local MinIO. Without redirects, the data takes two unencrypted hops."""

    def __init__(self, name, folder, minio, certificate=None, command=Other.COMMAND):
        super().__init__(name, folder, certificate, command)
        self.minio = minio

    def driver(self):
        return (f"s3: {{regionendpoint: '{self.minio.endpoint}', region: us-east-1, bucket: layers, accesskey: bench, "
                f"secretkey: '{self.minio.secret}', secure: false, forcepathstyle: true}}\n"
                "  redirect: {disable: true}")

    def start(self):
        self.minio.start(self)
        super().start()

    def delete_data(self):
        shutil.rmtree(self.minio.folder / "data/layers/docker", ignore_errors=True)


class InBucket(UsesMinio, Packhouse):
    """Packhouse with one storage daemon, in mode `primary`. With `cold`, it keeps no large blob on its disk."""

    def __init__(self, name, folder, build, minio, options=(), certificate=None, cold=False):
        super().__init__(name, folder, build, 1, 1, options, certificate)
        self.minio, self.cold, self.pushed = minio, cold, 0
        self.promise = ("201 = chunks durable (fdatasync) on 1 copy and the object complete in the bucket, then the "
                        "PostgreSQL commit durable")

    def start(self):
        self.minio.start(self)
        keys = self.minio.folder / f"{self.name}.keys"
        keys.write_text(f"AWS_ACCESS_KEY_ID=bench\nAWS_SECRET_ACCESS_KEY={self.minio.secret}\n", encoding="ascii")
        keys.chmod(0o644)  # for the user that runs the registry
        settings = {"url": f"s3://layers/{self.name}", "endpoint": self.minio.endpoint, "credentials_file": keys,
                    "mode": "primary", "cache_size": "1M" if self.cold else "1000G"}
        self.options[:0] = [word for name, value in settings.items() for word in ("--set", f"bucket.{name}={value}")]
        super().start()

    def takes_part(self, work):
        return not self.cold or work.wanted_cold is not None

    def finish_deletion(self):
        super().finish_deletion()
        self.pushed = 0
        wait_until(f"{self.name} has not emptied its bucket", lambda: self.sql("SELECT count(*) FROM object") == "0")

    def after_prepare(self, pushed):
        """Waits for the eviction of the blobs that were just pushed."""
        self.pushed += pushed
        deadline = time.monotonic() + 600
        while self.cold and self.admin("manage/v1/storage/bucket")["cold_blobs"] < self.pushed:
            if time.monotonic() > deadline:
                raise RuntimeError(f"{self.name} has not evicted its blobs after 10 minutes")
            time.sleep(1)


def terminate(process):
    if process is not None:
        process.send_signal(signal.SIGTERM)
        try:
            process.wait(10)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()


def wait_for(port, process, host="127.0.0.1"):
    for _ in range(200):
        if process.poll() is not None:
            raise RuntimeError(f"{process.args[0]} ended with status {process.returncode}")
        with contextlib.suppress(OSError), socket.create_connection((host, port), timeout=1):
            return
        time.sleep(0.05)
    raise RuntimeError(f"{process.args[0]} does not listen")
