"""The current programs open the database, the disk and the backups of released versions without loss."""

import gzip
import os
import shutil
import signal
import subprocess
import sys
import tempfile

import pytest
import requests

from harness import releases
from harness.cluster import ROOT, Cluster
from harness.manifests import Package
from harness.policy import denied
from harness.provider import Browser
from harness.registry import Registry, digest_of, ok, random_bytes
from harness.run import run
from harness.whole import check, wait_for, wait_until_whole

pytestmark = pytest.mark.slow

RELEASED = ROOT / "tests/db/released"
LOGIN, TOKEN = "user-1", "ph_VZliB9K3srDS2dAH4rBG9aFQGifCdziRNC3Y8tR9"  # of that registry only
THIRD_OWNER = "user-5001", "ph_xglO8ey9QEXjKZQeHtuCjbBHC8MxpAur7N3Dyono"  # added by release 0.3.0
PROGRAMS = ("gateway-1", "metadb", "storage-1")
OLD_GATEWAY = """
import sys, time, psycopg2
connection = psycopg2.connect(sys.argv[1], application_name="gateway-1/0")
connection.autocommit = True
print("connected", flush=True)
while True:
    connection.cursor().execute("SELECT 1")
    time.sleep(0.2)
"""


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, gateways=1, workers=1)
    yield made
    made.stop()


@pytest.fixture(scope="module")
def released(cluster):
    """Both are put in the place of the cluster's own; its programs do not run. What starts the gateway."""
    gateway = cluster.command("gateway-1")
    for name in PROGRAMS:
        cluster.kill(name)
        (cluster.dir / "run" / f"{name}.pid").unlink()
    connection = cluster.database(superuser=True)
    with connection.cursor() as cursor:
        cursor.execute("DROP DATABASE packhouse WITH (FORCE)")
        cursor.execute("CREATE DATABASE packhouse OWNER packhouse")
    connection.close()
    connection = cluster.database()
    with connection.cursor() as cursor:
        cursor.execute(gzip.decompress((RELEASED / "0.1.0.sql.gz").read_bytes()).decode())
    connection.close()
    disk = cluster.dir / "data/storage-1"
    owner = disk.stat()
    shutil.rmtree(disk)
    subprocess.run(["tar", "-C", disk.parent, "-xzf", RELEASED / "0.1.0.disk.tar.gz"], check=True)
    subprocess.run(["chown", "-R", f"{owner.st_uid}:{owner.st_gid}", disk], check=True)
    return gateway


def assert_accepts_pushes_and_is_clean(cluster):
    """The check compares every chunk that the database lists with the disk."""
    registry = Registry(cluster.url(), LOGIN, TOKEN)
    wait_for("uploads stay disabled", lambda: registry.call("POST", f"/v2/{LOGIN}/kept/blobs/uploads/").ok)
    pushed = registry.push_image(f"{LOGIN}/kept", "new", [random_bytes(2000)])
    assert digest_of(registry.pull_image(f"{LOGIN}/kept", "new")[0]) == digest_of(pushed)
    wait_until_whole(cluster)
    status, report = check(cluster)
    assert status == 0 and report["clean"], report


def test_a_gateway_waits_for_the_migration(cluster, released):
    """It would answer each request with 503, and a load balancer would send it some."""
    process = cluster.launch("gateway-1", [  # no migration has granted the serving role anything yet
        *released[0], *released[1], f"--database.url={cluster.env['PACKHOUSE_DATABASE_URL']}"])
    try:
        def why():
            try:
                return requests.get(cluster.private("gateway-1") + "/readyz", timeout=60)
            except requests.ConnectionError:
                return None

        wait_for("the gateway does not know", lambda: why() is not None and "has schema version 111" in why().text)
        assert why().status_code == 503 and "`packhouse-metadb migrate`" in why().text
    finally:
        process.terminate()
        process.wait(120)


def test_up_stops_old_processes_and_preserves_images_tokens_and_packages(cluster, released):
    assert "0112_kept_fields" in cluster.metadb("migrate", "--dry-run")
    pidfile, log = cluster.dir / "run/gateway-1.pid", cluster.gateway_path("log") / "gateway-1.log"
    lines = log.read_bytes()
    os.truncate(log, 201 << 20)  # releases up to 0.5.0 do not limit their logs
    with subprocess.Popen([sys.executable, "-c", OLD_GATEWAY, cluster.env["PACKHOUSE_DATABASE_URL"],
                           f"--pidfile={pidfile}"], stdout=subprocess.PIPE) as gateway:
        try:
            assert gateway.stdout.readline()
            pidfile.write_text(f"{gateway.pid}\n")
            output = cluster.up()
            assert gateway.poll() == -signal.SIGTERM
        finally:
            gateway.kill()
    assert output.index("too old for a rolling upgrade") < output.index("stopping gateway-1")
    wait_for("the log keeps its size", lambda: log.stat().st_size < 100 << 20)
    with open(f"{log}.saved", "rb") as saved:
        assert saved.read(len(lines)) == lines
    cluster.metadb("adopt")  # another server has the database now
    registry = Registry(cluster.url(), LOGIN, TOKEN)
    assert sorted(registry.tags(f"{LOGIN}/kept")) == ["latest", "old"]
    assert registry.pull_image(f"{LOGIN}/kept", "latest")[1] == [random_bytes(1000, "released")]
    ok(registry.manifest(f"{LOGIN}/many", "v519"), 200)
    versions = ok(requests.get(f"{cluster.url()}/api/v3/user/packages/container/kept/versions", timeout=60,
                               headers={"Authorization": f"token {TOKEN}"}), 200).json()
    assert [one["metadata"]["container"]["tags"] for one in versions] == [["old"], ["latest"]]
    assert_accepts_pushes_and_is_clean(cluster)


def assert_protects_by_default(cluster):
    cluster.users = 9000  # lower numbers are taken
    package = Package(cluster)
    image = package.image("v1")
    manifests = f"/v2/{package.name}/manifests"
    package.delete(signature := package.refer(image))
    ok(package.registry.call("HEAD", f"{manifests}/{signature['digest']}"), 200)
    package.owner.do("PUT", f"{package.path}/holds/production", {"digests": [image["digest"]]})
    assert "has a hold" in ok(package.registry.call("DELETE", f"{manifests}/{image['digest']}"), 403).text
    ok(package.registry.manifest(package.name, "v1"), 200)


def test_upgraded_registry_protects_referrers_and_held_images(cluster):
    """Uses the registry that the previous test has upgraded."""
    cluster.env["PACKHOUSE_ADMIN_TOKEN"] = cluster.metadb("admin-token", "--login", "site-admin").strip()
    assert_protects_by_default(cluster)


def assert_third_release(cluster):
    """The policy, scans, cache and encrypted secrets that release 0.3.0 added still work."""
    owner = Registry(cluster.url(), *THIRD_OWNER)
    assert owner.pull_image("third-release/app", "signed")[1] == [random_bytes(1000, "signed")]
    denied(owner.manifest("third-release/app", "unsigned"), "signers")
    url = f"{cluster.url()}/api/v3/orgs/third-release/packages/container/app/versions"

    def get(path):
        return ok(requests.get(url + path, headers={"Authorization": f"token {THIRD_OWNER[1]}"}, timeout=60), 200)

    found = {tag: get(f"/{version['id']}/vulnerabilities").text
             for version in get("").json() for tag in version["metadata"]["container"]["tags"]}
    assert "CVE-2022-37434" in found["signed"] and "CVE-2023-0286" in found["unsigned"]
    ok(cluster.admin("PUT", f"orgs/user-5002-cache/memberships/{LOGIN}", {"role": "admin"}), 200)
    digest = "sha256:208a273df24251a0405da0c0d1f9f232d280854c8d5e8efe598a680e1e2c327f"
    assert digest_of(Registry(cluster.url(), LOGIN, TOKEN).pull_image("user-5002-cache/app", digest)[0]) == digest
    assert "encrypted with key 27ab79a80398d500" in cluster.metadb("secrets")  # fails if one cannot be decrypted


def assert_applied(cluster, release, name):
    """The file that a release applied still matches the registry, including the fingerprints of its secrets."""
    run(ROOT / "deploy/packhouse", "--dir", cluster.dir, "apply", RELEASED / f"{release}.apply.yaml", "--name", name,
        "--prune", "--dry-run", env={**os.environ, "SECRET": "released", "HOOK_URL": "https://hooks.example.org/b"})


def assert_sixth_release(cluster):
    """The imported secret, second factor and pull records that release 0.6.0 added still work."""
    assert cluster.query("SELECT FROM pull_record WHERE tag = 'v1'")
    robot = Registry(cluster.url(), "robot$sixth", "Released6")
    assert robot.pull_image("sixth.release/app", "v1")[1] == [random_bytes(1000, "sixth")]
    login = {"login": "sixth-owner", "password": "mauve lantern quietly orbits"}
    ok(Browser(cluster).call("POST", "session", login), 403)
    code = run("oathtool", "--totp", "--base32", "USLAGL7OYU6G4LR6WZCIGOL4DTYB5MAT").strip()
    ok(Browser(cluster).call("POST", "session", {**login, "code": code}), 201)
    assert_applied(cluster, "0.6.0", "sixth")


def assert_seventh_release(cluster):
    """The block and the cache's delay that release 0.7.0 added are still in force."""
    registry = Registry(cluster.url(), LOGIN, TOKEN)
    assert registry.pull_image("seventh-release/app", "v1")[1] == [random_bytes(1000, "seventh")]
    assert "withdrawn by its authors" in ok(registry.manifest("seventh-release/app", "bad"), 403).text
    assert_applied(cluster, "0.7.0", "seventh")


# Each backup also has the data of all earlier releases.
@pytest.mark.parametrize("release", [
    release if release == releases.PREVIOUS else pytest.param(release, marks=pytest.mark.large)
    for release in list(releases.COMMITS)[1:]])
def test_released_backup_is_restored(request, release):
    other = Cluster(request.config.getoption("--build-dir"), storage=1, gateways=1)
    other.first = []
    try:
        with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
            run("tar", "-C", folder, "-xzf", RELEASED / f"{release}.backup.tar.gz")
            identity = ["--identity", f"{folder}/identity"] if release >= "0.4.0" else []
            run(ROOT / "deploy/packhouse", "--dir", other.dir, "restore", f"{folder}/backup", "--port", other.port,
                "--no-build", "--no-install", "--build-dir", other.build_dir, *identity, timeout=1200)
        other.metadb("adopt")
        other.up()
        registry = Registry(other.url(), LOGIN, TOKEN)
        assert registry.pull_image(f"{LOGIN}/kept", "latest")[1] == [random_bytes(1000, "released")]
        other.env["PACKHOUSE_ADMIN_TOKEN"] = other.metadb("admin-token", "--login", "site-admin").strip()
        ok(other.admin("PUT", f"orgs/second-release/memberships/{LOGIN}", {"role": "admin"}), 200)
        assert registry.pull_image("second-release/app", "v2")[1] == [random_bytes(1000, "base"),
                                                                      random_bytes(500, "v2")]
        if release >= "0.3.0":
            assert_third_release(other)
        if release >= "0.4.0":
            assert registry.pull_image("fourth-release/web/app", "v1")[1] == [random_bytes(1000, "fourth")]
            assert_applied(other, "0.4.0", "released")
        if release >= "0.5.0":
            assert registry.pull_image("fifth-release/web/app", "v1")[1] == [random_bytes(1000, "fifth")]
            assert_applied(other, "0.5.0", "fifth")
        if release >= "0.6.0":
            assert_sixth_release(other)
        if release >= "0.7.0":
            assert_seventh_release(other)
        assert_accepts_pushes_and_is_clean(other)
        assert_protects_by_default(other)
    finally:
        other.down(purge=True)
