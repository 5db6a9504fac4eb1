"""The effects of settings that no feature test changes. Each test fails with the setting's default."""

import contextlib
import os
import pathlib
import re
import select
import shutil
import socket
import subprocess
import tempfile
import time
from urllib.parse import parse_qs, urlsplit

import pytest
import requests

from harness.cluster import ROOT, free_ports
from harness.people import Person
from harness.registry import ok, random_bytes
from harness.retention import make_older
from harness.run import run, wait_for
from harness.scanner import Scanner

pytestmark = pytest.mark.slow

SETTINGS = {
    "gateway.token_life": "2m", "gateway.upload_life": "7d", "gateway.auth_cache": 0, "gateway.scan_stale": "2h",
    "gateway.web_folder": "{dir}/web", "keeper.retention_interval": "1s", "keeper.compare_interval": "1d",
    "keeper.downloads_days": 3, "keeper.purge_chunks": 1, "keeper.trash_window": 0, "storage.compact_ratio": 90,
    "storage.threads": 2, "bucket.tasks": 6, "bucket.redirect": "all", "bucket.redirect_ttl": "7m"}


@pytest.fixture(scope="module")
def store(start_store):
    return start_store(host="127.0.0.2", tls=True)


@pytest.fixture(scope="module")
def cluster(start_cluster, store):
    made = start_cluster(storage=1, workers=1, tls=True, keys=True,
                         settings={**store.settings(timeout="10m"), "bucket.ca": store.ca, **SETTINGS})
    yield made
    made.stop()


@pytest.fixture
def owner(cluster):
    return Person(cluster)


def test_token_life_limits_bearer_tokens(owner):
    assert ok(owner.registry().call("GET", "/token")).json()["expires_in"] == 120


def test_upload_life_limits_how_long_an_upload_can_be_resumed(cluster, owner):
    registry = owner.registry()
    upload = registry.start_upload(f"{owner.login}/app")
    for _ in range(2):  # progress starts the period again
        cluster.query("UPDATE upload SET expires_at = expires_at - interval '6 days'")
        ok(registry.call("GET", upload), 204)
        upload = ok(registry.call("PATCH", upload, data=b"data"), 202).headers["Location"]
    cluster.query("UPDATE upload SET expires_at = expires_at - interval '9 days'")  # it may last a quarter longer
    wait_for("the upload does not expire", lambda: registry.call("GET", upload).status_code == 404)


def test_auth_cache_can_be_turned_off(cluster, owner):
    registry, name = owner.registry(), f"{owner.login}/app"
    registry.push_image(name, "v1", [b"layer"])
    for _ in range(3):
        registry.pull_image(name, "v1")
    assert cluster.metrics()["packhouse_gateway_rights_recalled_total"] == 0


def test_web_folder_is_read_on_each_request(cluster):
    run("cp", "-r", ROOT / "gateway/web", cluster.dir)
    run("chmod", "-R", "a+rX,u+w", cluster.dir / "web")
    for text in "// first edit", "// second edit":
        (cluster.dir / "web/site/settings.js").write_text(text, encoding="ascii")
        assert text in ok(cluster.anonymous().call("GET", "/assets/folder/en/settings.js")).text
    for path, start in (("en/frame", 'export * from "./frame.js"'), ("text/audit", 'export * from "./audit.en.js"'),
                        ("text/audit.en.json", "export default {"), ("style/base.css", "/*")):
        assert ok(cluster.anonymous().call("GET", f"/assets/folder/{path}"), 200).text.startswith(start)
    for path in "en/none.js", "xx/core.js", "en/..%2FREADME.md", "en/x%2F..%2F..%2Fasset.c", "en/a%22b":
        ok(cluster.anonymous().call("GET", f"/assets/folder/{path}"), 404)


def test_scan_stale_sets_the_age_of_a_stale_database(cluster):
    scanner = Scanner(cluster)
    for hours, stale in (3, True), (1, False):
        scanner.built_at = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - hours * 3600))
        scanner.poll()
        assert ok(cluster.admin("GET", "admin/scanners")).json()["stale"] == stale
    scanner.remove()


@contextlib.contextmanager
def running_scanner(cluster, ca):
    """Yields the log of a scanner that has an invalid token, and tools that only print a version."""
    with tempfile.TemporaryDirectory(dir="/var/tmp") as directory:
        home = pathlib.Path(directory)
        for tool in "syft", "grype", "cosign":
            (home / tool).write_text("""#!/bin/sh\necho '{"version": "99.0.0", "gitVersion": "99.0.0"}'\n""")
        (home / "token").write_text("invalid")
        program = shutil.copy(cluster.build_dir / "deploy/scanner/packhouse-scanner", home)
        flags = [f"--scanner.url={cluster.url()}", f"--scanner.token_file={home}/token", "--scanner.database_url=off",
                 f"--scanner.tools={home}", f"--scanner.dir={home}/data", f"--scanner.ca_file={shutil.copy(ca, home)}"]
        user = "nobody" if os.geteuid() == 0 else None
        for path in home, *home.iterdir():
            path.chmod(0o700)
            shutil.chown(path, user or os.geteuid())
        with open(home / "log", "wb") as log, subprocess.Popen([program, *flags], stderr=log, user=user) as process:
            try:
                yield home / "log"
            finally:
                process.terminate()
        assert (home / "data").is_dir()


def test_scanner_trusts_only_its_ca_file(cluster, store):
    for ca, expected in (cluster.ca, "the registry rejects the token"), (store.ca, "certificate"):
        with running_scanner(cluster, ca) as log:
            line = wait_for("the scanner sends no request", lambda: re.search(".*retry_ms", log.read_text()))
            assert expected in line[0]


def test_targets_file_is_read_on_each_request(cluster):
    path = re.search(r"(?m)^keeper.targets = (.*)", (cluster.dir / "packhouse.conf").read_text())[1]
    pathlib.Path(path).write_text('[{"targets": []}]')
    assert requests.get(cluster.private("metadb") + "/targets", timeout=120).json() == [{"targets": []}]


def test_storage_threads_sets_the_number_of_readers(cluster):
    names = [path.read_text() for path in pathlib.Path(f"/proc/{cluster.pid('storage-1')}/task").glob("*/comm")]
    assert sum(name.startswith("reader-") for name in names) == 2


def test_purge_chunks_and_compact_ratio_control_how_space_is_freed(cluster, owner):
    """A quarter of the data becomes garbage, which is too little for the default ratio."""
    registry, name = owner.registry(), f"{owner.login}/app"
    for _ in range(8):
        registry.push_blob(name, random_bytes(150_000))
        ok(registry.call("PATCH", registry.start_upload(name), data=random_bytes(50_000)), 202)
    cluster.query("UPDATE upload SET expires_at = now() - interval '1 day'")

    def batches():
        return [int(count) for count in re.findall(r"purged deleted blobs.* copies=(\d+)", cluster.log("metadb"))]

    wait_for("the uploads are not purged", lambda: sum(batches()) >= 8)
    assert max(batches()) <= 2  # an upload of another test has two chunks
    wait_for("nothing is compacted",
             lambda: cluster.metrics("storage-1")["packhouse_storage_compact_moved_bytes_total"] > 500_000)


def test_retention_interval_repeats_the_rules(cluster, owner):
    registry = owner.registry()
    cluster.new_organization("tidy", owner.login)
    rule = {"name": "old", "tags": ["pr-*"], "keep": {"pushed_within": "7d"}}
    ok(registry.call("PUT", "/api/v3/orgs/tidy/retention", json={"rules": [rule]}))
    registry.push_image("tidy/app", "latest", [b"latest"])
    for tag in "pr-1", "pr-2":
        registry.push_image("tidy/app", tag, [tag.encode()])
        make_older(cluster, "tidy", 8)
        wait_for("the rule is not applied", lambda: registry.tags("tidy/app") == ["latest"])


def test_bucket_tasks_sets_the_number_of_concurrent_copies(cluster, store, owner):
    with store.hold(times=None, op="put", key="blobs/") as held:
        owner.registry().push_image(f"{owner.login}/app", "v1", [random_bytes(100) for _ in range(8)])
        held.wait(6)
        assert len(held.requests) == 6
    cluster.metadb("bucket", "wait")


def test_redirect_ttl_limits_presigned_urls(cluster, owner):
    registry, name = owner.registry(), f"{owner.login}/app"
    digest = registry.push_blob(name, random_bytes(1_100_000))
    cluster.metadb("bucket", "wait")
    url = ok(registry.blob(name, digest, allow_redirects=False), 307).headers["Location"]
    assert parse_qs(urlsplit(url).query)["X-Amz-Expires"] == ["420"]


# The remaining tests restart a process.

def test_downloads_days_limits_the_daily_counts(cluster):
    def ages():
        return cluster.query("SELECT downloads FROM download_package_day WHERE package_id = 0")

    cluster.query("INSERT INTO download_package_day (package_id, day, downloads) "
                  "SELECT 0, (now() AT TIME ZONE 'UTC')::date - age, age FROM unnest('{1,3}'::int[]) age")
    cluster.restart("metadb")  # otherwise, the next pass is in ten minutes
    wait_for("the old count is kept", lambda: len(ages()) < 2)
    assert ages() == [(1,)]


def test_compare_interval_selects_the_partitions_to_compare(cluster):
    def unchecked():
        return cluster.query("SELECT part FROM partition_check WHERE checked_at < now() - interval '12 hours'")

    wait_for("comparisons are pending", lambda: not cluster.query("SELECT 1 FROM partition_owes LIMIT 1"))
    cluster.query("UPDATE partition_check SET checked_at = now() - part * interval '1 hour' WHERE part IN (22, 25)")
    cluster.restart("metadb")  # otherwise, the next pass is in a minute
    wait_for("no partition is compared", lambda: len(unchecked()) < 2)
    assert unchecked() == [(22,)]


def test_open_bind_listens_without_keys(cluster):
    def mechanism(port):
        with socket.create_connection(("127.0.0.1", port), timeout=120) as peer, peer.makefile("rb") as stream:
            peer.sendall(b"\xff" + bytes(8) + b"\x7f\x03")  # the start of a ZeroMQ greeting
            return stream.read(32)[12:].rstrip(b"\0")

    port = free_ports(1)
    cluster.restart("metadb", flags=[f"--keeper.open_bind=127.0.0.1:{port}"])
    assert (mechanism(cluster.ports()["metadb"]), mechanism(port)) == (b"CURVE", b"NULL")


def test_connections_beyond_the_limit_wait(cluster):
    cluster.restart("gateway-1", flags=["--gateway.connections=1"])
    with socket.create_connection(("127.0.0.1", cluster.port), timeout=120) as first:
        first.sendall(b"\x16")  # the start of a TLS handshake
        with socket.create_connection(("127.0.0.1", cluster.port), timeout=120) as second:
            second.sendall(b"GET / HTTP/1.0\r\n\r\n")
            assert not select.select([second], [], [], 0.5)[0]
            first.close()
            assert select.select([second], [], [], 120)[0]
    cluster.restart("gateway-1", flags=["--gateway.connections=100"])


def test_bucket_rate_slows_copies(cluster, store, owner):
    """The large layer needs more than 15 minutes, so later ones overtake it."""
    cluster.restart("metadb", flags=["--bucket.rate=1K"])
    registry, name = owner.registry(), f"{owner.login}/app"
    registry.push_blob(name, random_bytes(1_000_000))
    for size in 77, 78:
        registry.push_blob(name, random_bytes(size))
        wait_for("the small layer is not copied", lambda: size in store.list("blobs/").values())
    assert 1_000_000 not in store.list("blobs/").values()
