"""The real syft, grype and cosign: vulnerability databases and images for them, and a running packhouse-scanner."""

import contextlib
import datetime
import functools
import gzip
import io
import json
import os
import pathlib
import pwd
import re
import shutil
import signal
import sqlite3
import subprocess
import tempfile
import uuid
import zipfile

import pytest

from .cluster import ROOT
from .image import LAYER_GZIP, layer_of
from .people import walk
from .registry import CONFIG, MANIFEST, descriptor, digest_of, ok
from .run import run, wait_for

TOOLS = pathlib.Path(os.environ.get("PACKHOUSE_TEST_SCANNER_TOOLS") or ROOT / "build/scanner-tools")
NAMES = ("syft", "grype", "cosign")


def tool(name):
    """The path of a real tool. Without it, the test is skipped."""
    if not (TOOLS / name).exists():
        pytest.skip(f"{name} is missing: run tests/runner/get_tools trust, or set PACKHOUSE_TEST_SCANNER_TOOLS")
    return TOOLS / name


def tool_environment(home):
    """For a tool that a test runs itself: no update checks or downloads, and grype's database in HOME/db."""
    return {"PATH": os.environ["PATH"], "HOME": str(home), "SYFT_CHECK_FOR_APP_UPDATE": "false",
            "GRYPE_CHECK_FOR_APP_UPDATE": "false", "GRYPE_DB_AUTO_UPDATE": "false", "GRYPE_DB_VALIDATE_AGE": "false",
            "GRYPE_DB_UPDATE_URL": "http://127.0.0.1:1", "GRYPE_DB_CACHE_DIR": f"{home}/db"}


# vulnerability databases

def advisory(name, package, fixed_in, severity="high", *, ecosystem="java-archive", distro=None, aliases=(),
             exploited=False):
    """Affects the versions of `package` below `fixed_in`, or all of them if that is None.

    `distro` is such as "debian:12" or "wolfi". With the ecosystem "cpe", the package is "VENDOR:PRODUCT".
    """
    if distro is not None:
        ecosystem = "deb" if distro.startswith("debian") else "apk"
    return {"name": name, "package": package, "fixed_in": fixed_in, "severity": severity, "ecosystem": ecosystem,
            "distro": distro, "aliases": list(aliases), "exploited": exploited}


LOG4SHELL = advisory("GHSA-jfh8-c2jp-5v3q", "org.apache.logging.log4j:log4j-core", "2.15.0", "critical",
                     aliases=["CVE-2021-44228"], exploited=True)


@functools.cache
def empty_database():
    """grype adds its tables when it imports a file that has only the metadata."""
    with tempfile.TemporaryDirectory() as home:
        with contextlib.closing(sqlite3.connect(f"{home}/seed.db")) as db:
            db.executescript("CREATE TABLE db_metadata (build_timestamp datetime, model integer, revision integer,"
                             " addition integer); INSERT INTO db_metadata VALUES ('2020-01-01 00:00:00', 6, 1, 4)")
        run(tool("grype"), "db", "import", f"{home}/seed.db", env=tool_environment(home), cwd=home)
        return pathlib.Path(home, "db/6/vulnerability.db").read_bytes()


def add_advisory(db, one):
    def row(table, **values):
        """The ID of a row with these values, which is inserted if there is none."""
        found = db.execute(f"SELECT rowid FROM {table} WHERE " + " AND ".join(f"{key} IS ?" for key in values),
                           [*values.values()]).fetchone()
        return found[0] if found else db.execute(
            f"INSERT INTO {table} ({', '.join(values)}) VALUES ({', '.join('?' * len(values))})",
            [*values.values()]).lastrowid

    def blob(**value):
        return db.execute("INSERT INTO blobs (value) VALUES (?)", [json.dumps(value)]).lastrowid

    name, fixed_in, ecosystem = one["name"], one["fixed_in"], one["ecosystem"]
    distro, _, release = (one["distro"] or "").partition(":")
    provider = distro or ("nvd" if ecosystem == "cpe" else "github")
    cves = [cve for cve in (name, *one["aliases"]) if cve.startswith("CVE-")]
    row("providers", id=provider)
    vulnerability = row("vulnerability_handles", name=name, status="active", provider_id=provider, blob_id=blob(
        id=name, description=f"A flaw in {one['package']}", aliases=one["aliases"],
        refs=[{"url": f"https://example.org/{name}"}], severities=[{"scheme": "CHMLN", "value": one["severity"]}]))
    version_type = {"java-archive": "maven", "go-module": "go", "cpe": ""}.get(ecosystem, ecosystem)
    affected = blob(cves=cves, ranges=[{
        "version": {"type": version_type, "constraint": f"< {fixed_in}" if fixed_in else ""},
        "fix": {"version": fixed_in, "state": "fixed"} if fixed_in else {"state": "not-fixed"}}])
    if one["exploited"]:
        row("known_exploited_vulnerability_handles", cve=cves[0], blob_id=blob(cve=cves[0]))
    if ecosystem == "cpe":
        vendor, product = one["package"].split(":")
        row("affected_cpe_handles", vulnerability_id=vulnerability, blob_id=affected,
            cpe_id=row("cpes", part="a", vendor=vendor, product=product))
        return
    major, _, minor = release.partition(".")
    system = row("operating_systems", name=distro, release_id=distro, major_version=major, minor_version=minor,
                 codename="bookworm" if distro == "debian" else "") if distro else None
    if distro and not release:
        row("operating_system_specifier_overrides", alias=distro, rolling=True)
    row("affected_package_handles", vulnerability_id=vulnerability, operating_system_id=system, blob_id=affected,
        package_id=row("packages", ecosystem=ecosystem, name=one["package"]))


def hours_ago(hours):
    moment = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(hours=hours)
    return moment.strftime("%Y-%m-%dT%H:%M:%SZ")


def make_database(advisories, built_at=None):
    """The bytes of an SQLite file that grype imports. `built_at` is such as hours_ago(3); by default it is now."""
    with tempfile.NamedTemporaryFile() as file:
        file.write(empty_database())
        file.flush()
        with contextlib.closing(sqlite3.connect(file.name)) as db, db:
            db.execute("UPDATE db_metadata SET build_timestamp = ?", [built_at or hours_ago(0)])
            for one in advisories:
                add_advisory(db, one)
        return pathlib.Path(file.name).read_bytes()


# images: each function returns {path: bytes} for layer_of()

def jar(group, artifact, version, manifest=""):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        archive.writestr(zipfile.ZipInfo("META-INF/MANIFEST.MF"), f"Manifest-Version: 1.0\n{manifest}")
        archive.writestr(zipfile.ZipInfo(f"META-INF/maven/{group}/{artifact}/pom.properties"),
                         f"groupId={group}\nartifactId={artifact}\nversion={version}\n")
    return data.getvalue()


def log4j(version="2.14.1", directory="app"):
    return {f"{directory}/log4j-core-{version}.jar": jar("org.apache.logging.log4j", "log4j-core", version)}


def debian(*packages):
    """Debian 12 with these packages: (name, version, source package, {path: bytes} of its files)."""
    files = {"etc/os-release": b'ID=debian\nVERSION_ID="12"\nVERSION_CODENAME=bookworm\n'}
    status = ""
    for name, version, source, owned in packages:
        status += (f"Package: {name}\nStatus: install ok installed\nArchitecture: amd64\nSource: {source}\n"
                   f"Version: {version}\n\n")
        files |= owned | {f"var/lib/dpkg/info/{name}.md5sums": "".join(
            f"{'0' * 32}  {path}\n" for path in owned).encode()}
    return files | {"var/lib/dpkg/status": status.encode()}


def apk_system(distro, release, *packages):
    """Alpine or Wolfi, with packages as for debian()."""
    files = {"etc/os-release": f"ID={distro}\nVERSION_ID={release}\n".encode()}
    installed = ""
    for name, version, origin, owned in packages:
        installed += f"P:{name}\nV:{version}\nA:x86_64\no:{origin}\n" + "".join(
            f"F:{os.path.dirname(path)}\nR:{os.path.basename(path)}\n" for path in owned) + "\n"
        files |= owned
    return files | {"lib/apk/db/installed": installed.encode()}


def push_layers(user, package, tag, layers, types=(), **config_members):
    """Pushes tar files as the gzip layers of a new image in the package OWNER/NAME. Returns its digest.

    `types` replaces the media types of the first layers.
    """
    registry, blobs = user.registry(), [gzip.compress(layer, 1, mtime=0) for layer in layers]
    config = json.dumps({"architecture": "amd64", "os": "linux", "config": {"Labels": {"id": uuid.uuid4().hex}},
                         "rootfs": {"type": "layers", "diff_ids": [digest_of(layer) for layer in layers]},
                         **config_members}).encode()
    for data in (config, *blobs):
        registry.push_blob(package, data)
    manifest = json.dumps({"schemaVersion": 2, "mediaType": MANIFEST, "config": descriptor(config, CONFIG),
                           "layers": list(map(descriptor, blobs, [*types, *[LAYER_GZIP] * len(blobs)]))}).encode()
    ok(registry.put_manifest(package, tag, manifest), 201)
    return digest_of(manifest)


def push_files(user, package, tag, files):
    return push_layers(user, package, tag, [layer_of(files)])


class Image:
    """A pushed image of a harness.people.Person, in the package OWNER/NAME, and its reports."""

    def __init__(self, person, files=None, layers=None, package=None, push=push_layers, **options):
        self.person, self.package = person, package or f"{person.login}/app-{uuid.uuid4().hex[:8]}"
        self.digest = push(person.user, self.package, "latest", layers or [layer_of(files)], **options)
        owner, name = self.package.split("/")
        self.package_path = f"{'users' if owner == person.login else 'orgs'}/{owner}/packages/container/{name}"
        [version] = [one for one in person.get(f"{self.package_path}/versions") if one["name"] == self.digest]
        self.path = f"{self.package_path}/versions/{version['id']}"

    def scan(self):
        return self.person.get(f"{self.path}/trust")["scan"]

    def wait(self, state="done"):
        """Waits for the end of the scan, which must have this state, and returns it."""
        wait_for("the image is not scanned", lambda: self.scan()["state"] in ("done", "failed"))
        scan = self.scan()
        assert scan["state"] == state, scan
        return scan

    def findings(self):
        return walk(self.person, f"{self.path}/vulnerabilities?per_page=100")

    def finding_ids(self):
        return sorted(one["id"] for one in self.findings())


class Worker:
    """`with Worker(cluster, database=make_database(…)) as worker:` registers a scanner and runs it.

    Keyword arguments are `scanner.*` settings. Without a database, the scanner only verifies signatures. When the
    tests run as root, it runs as the user nobody.
    """

    def __init__(self, cluster, database=None, **settings):
        real_tools = [tool(name).resolve() for name in NAMES]
        self.cluster, self.process = cluster, None
        self.home = pathlib.Path(tempfile.mkdtemp(prefix="packhouse-scanner-", dir="/var/tmp"))
        self.dir, self.tools = self.home / "data", self.home / "tools"
        self.as_user = {}
        if os.geteuid() == 0:
            account = pwd.getpwnam("nobody")
            self.as_user = {"user": account.pw_uid, "group": account.pw_gid, "extra_groups": []}
            os.chown(self.home, account.pw_uid, account.pw_gid)
        self.tools.mkdir()
        self.tools.chmod(0o755)
        for program in (*real_tools, cluster.build_dir / "deploy/scanner/packhouse-scanner"):
            self.install(program)
        self.scanner = ok(cluster.admin("POST", "admin/scanners", {"name": f"s-{uuid.uuid4().hex[:8]}"}), 201).json()
        self.settings = {"url": cluster.url(), "token_file": self.write("token", self.scanner["token"] + "\n"),
                         "dir": self.dir, "tools": self.tools, "database_url": "off", **settings}
        if cluster.ca is not True:
            self.settings.setdefault("ca_file", self.write("ca.crt", pathlib.Path(cluster.ca).read_text("ascii")))
        if database is not None:
            imported = self.import_database(database)
            assert imported.returncode == 0, imported.stdout

    def install(self, program):
        """The scanner's user may not be able to enter the source tree."""
        target = self.tools / program.name
        target.unlink(missing_ok=True)
        with contextlib.suppress(OSError):
            if program.stat().st_mode & 0o005 == 0o005:
                os.link(program, target)
                return
        shutil.copyfile(program, target)
        target.chmod(0o755)

    def write(self, name, text, mode=0o644):
        path = self.home / name
        path.unlink(missing_ok=True)  # it may be a link to a real tool
        path.write_text(text, encoding="utf-8")
        path.chmod(mode)
        return path

    def command(self, *words):
        return [self.tools / "packhouse-scanner", *words, "--log.level=debug",
                *(f"--scanner.{key}={value}" for key, value in self.settings.items())]

    def run(self, *words, stdin=b""):
        """A command that ends by itself. `stdout` of the result is text, and includes standard error."""
        done = subprocess.run(self.command(*words), input=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              cwd=self.home, timeout=600, check=False, **self.as_user)
        return subprocess.CompletedProcess(done.args, done.returncode, done.stdout.decode())

    def import_database(self, data):
        return self.run("database", "-", stdin=data)

    def start(self, **settings):
        self.settings |= settings
        pidfile = self.home / "pid"
        pidfile.unlink(missing_ok=True)
        with open(self.home / "log", "ab") as log:
            process = self.process = subprocess.Popen(
                self.command("serve", f"--pidfile={pidfile}"), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                cwd=self.home, **self.as_user)
        wait_for("the scanner does not start", lambda: pidfile.exists() or process.poll() is not None)
        assert pidfile.exists(), self.log()

    def stop(self, number=signal.SIGTERM):
        """Returns the exit status."""
        process, self.process = self.process, None
        process.send_signal(number)
        return process.wait(600)

    def log(self):
        path = self.home / "log"
        return path.read_text(encoding="utf-8", errors="replace") if path.exists() else ""

    def close(self):
        status, log = self.stop() if self.process else 0, self.log()
        print(log)
        ok(self.cluster.admin("DELETE", f"admin/scanners/{self.scanner['id']}"), 204, 404)
        shutil.rmtree(self.home)
        assert status == 0 and not re.search(r"ERROR: \w+Sanitizer|: runtime error: ", log), log[-3000:]

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.close()
