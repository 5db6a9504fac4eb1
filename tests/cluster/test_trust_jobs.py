"""The registry's side of the scanner protocol: tokens, leases, the order of jobs, and the storage of results."""

import concurrent.futures
import json
import random
import time

import pytest
import requests

from harness.bucket import wait_until_cold
from harness.people import Person, invalid, refused
from harness.registry import digest_of, manifest_of, ok, random_bytes
from harness.run import wait_for
from harness.scanner import DEBIAN, Scanner, component, finding, newer_database
from harness.upstream import Cache

pytestmark = pytest.mark.slow

LEVELS = ["unknown", "low", "medium", "high", "critical"]


class Image:
    """A pushed image. With `queued`, the constructor waits for its job."""

    def __init__(self, owner, package="app", layer=None, queued=True):
        self.cluster, self.owner, self.name = owner.cluster, owner, f"{owner.login}/{package}"
        self.layer = layer or random_bytes(100)
        self.manifest = owner.registry().push_image(self.name, "v1", [self.layer])
        self.digest = digest_of(self.manifest)
        [(self.id,)] = self.cluster.query(
            "SELECT m.id FROM manifest m JOIN package p ON p.id = m.package_id WHERE p.name = %s AND m.digest = %s "
            "ORDER BY m.id DESC LIMIT 1", package, bytes.fromhex(self.digest[7:]))
        self.path = f"users/{owner.login}/packages/container/{package}/versions/{self.id}"
        if queued:
            wait_for("the image has no job", self.jobs, 60)

    def jobs(self):
        return self.cluster.query("SELECT tries FROM scan_job WHERE manifest_id = %s", self.id)

    def state(self):
        rows = self.cluster.query("SELECT state, error FROM version_scan WHERE manifest_id = %s", self.id)
        return rows[0] if rows else None

    def components(self):
        return self.cluster.query(
            "SELECT c.name, e.path FROM version_scan s, unnest(s.components, s.paths) e(id, path) "
            "JOIN component c ON c.id = e.id WHERE s.manifest_id = %s ORDER BY 1", self.id)

    def counts(self):
        """Critical and high findings, as the keeper has evaluated them."""
        rows = self.cluster.query("SELECT counts[1:2] FROM version_trust WHERE manifest_id = %s", self.id)
        return rows[0][0] if rows else None

    def rescan(self):
        assert ok(self.owner.ask("POST", self.path + "/scan"), 202).json() == {"images": 1}


def findings(cluster, name):
    """{vulnerability: (severity, fixed_in, whether it has `since`)} of the components with this name."""
    rows = cluster.query("SELECT v.name, f.severity, f.fixed_in, f.since IS NOT NULL FROM component c "
                         "JOIN finding f ON f.component_id = c.id JOIN vulnerability v ON v.id = f.vulnerability_id "
                         "WHERE lower(c.name) = %s", name)
    return {row[0]: (LEVELS[row[1]], *row[2:]) for row in rows}


def settle(cluster):
    wait_for("the keeper has work left", lambda: cluster.query(
        "SELECT NOT scans_pending() AND NOT EXISTS (SELECT FROM trust_due)")[0][0], 120)


def expire(cluster, job):
    cluster.query("UPDATE scan_job SET lease_until = now() WHERE lease = %s", job["id"])
    refused(job.call("POST", "lease"), 409, "does not hold the job")
    wait_for("the lease remains", lambda: not cluster.query("SELECT FROM scan_job WHERE lease = %s", job["id"]), 60)


def status(cluster):
    return ok(cluster.admin("GET", "admin/scanners"), 200).json()


def rejected(response, words):
    assert words in refused(response, 422)["errors"][0]["message"]


@pytest.fixture(scope="module")
def registry(start_cluster, start_store):
    """Layers move to a bucket, to which pulls are redirected."""
    return start_cluster(storage=1, workers=1, settings={
        **start_store().settings(), "bucket.mode": "primary", "bucket.redirect": "all", "bucket.evict_after": "1s",
        "gateway.remote_networks": "127.0.0.1"})


@pytest.fixture(scope="module")
def early(registry):
    """An image that was pushed before the first scanner was registered."""
    image = Image(Person(registry), queued=False)
    refused(image.owner.ask("POST", image.path + "/scan"), 409, "No scanner is registered")
    assert status(registry)["scanners"] == [] and not status(registry)["stale"] and not image.jobs()
    return image


@pytest.fixture(scope="module")
def first_scanner(registry, early):
    scanner = Scanner(registry)
    scanner.read(early.digest)
    return scanner


@pytest.fixture
def scanner(registry, first_scanner):
    """A scanner with an empty queue. Components of earlier tests are never due for a match."""
    registry.query("DELETE FROM scan_job; UPDATE component_match SET tried_with = 'infinity'")
    return first_scanner


@pytest.fixture
def owner(registry, scanner):
    return Person(registry)


def test_first_scanner_scans_existing_images(early, scanner):
    assert early.state() == ("done", None) and early.components() == []


def test_registration_is_idempotent_and_audited(registry, owner):
    first, second = "phs_" + "a" * 40, "phs_" + "b" * 40

    def post(**body):
        return registry.admin("POST", "admin/scanners", {"name": "setup", **body})

    def poll(token):
        return requests.post(registry.url() + "/api/v3/scanner/jobs", json={}, timeout=60,
                             headers={"Authorization": "Bearer " + token}).status_code

    made = ok(post(token=first), 201).json()
    assert ok(post(token=first), 200).json() == made == {"id": made["id"], "name": "setup", "token": first}
    invalid(post(token=second), "name", "already_exists")
    invalid(post(name="other", token=first), "token", "already_exists")
    invalid(post(name="Upper Case"), "name", "invalid")
    invalid(post(token="phs_short"), "token", "invalid")
    refused(owner.ask("POST", "admin/scanners", {"name": "mine"}), 403)
    ok(post(token=second, replace=True), 200)
    assert (poll(first), poll(second)) == (401, 204)
    assert second not in json.dumps(status(registry)) + str(registry.query("SELECT * FROM scanner"))
    ok(registry.admin("DELETE", f"admin/scanners/{made['id']}"), 204)
    refused(registry.admin("DELETE", f"admin/scanners/{made['id']}"), 404)
    assert poll(second) == 401
    assert registry.query("SELECT action FROM audit WHERE detail ->> 'scanner' = 'setup' ORDER BY id") == [
        ("scanner.create",), ("scanner.create",), ("scanner.delete",)]


def test_expiring_token_cannot_register_a_scanner(registry, scanner):
    [(login,)] = registry.query("SELECT login FROM account WHERE site_admin LIMIT 1")
    token = registry.new_token(login, ["site_admin"])
    registry.query("UPDATE token SET expires_at = now() + interval '1 day' WHERE id = (SELECT max(id) FROM token)")
    refused(requests.post(registry.url() + "/api/v3/admin/scanners", json={"name": "brief"}, timeout=60,
                          headers={"Authorization": "token " + token}), 403, "A token that expires")


def test_scanner_and_account_tokens_are_not_interchangeable(registry, scanner, owner, early):
    for path in ("api/v3/user", "api/v3/admin/scanners", "v2/", f"v2/{early.name}/manifests/v1", "token"):
        assert requests.get(f"{registry.url()}/{path}", auth=("x", scanner.token), timeout=60).status_code == 401, path
    refused(owner.ask("POST", "scanner/jobs", {}), 401, "registered scanner")
    refused(registry.admin("POST", "scanner/jobs", {}), 401)
    refused(requests.post(registry.url() + "/api/v3/scanner/jobs", json={}, timeout=60), 401)


def test_job_serves_only_its_own_content(registry, scanner, owner):
    image, neighbor = Image(owner, layer=random_bytes(5 << 20)), Image(owner)
    wait_until_cold(registry, digest_of(image.layer))
    job = scanner.take("read", image.digest)
    assert (job["lease_seconds"], job["media_type"]) == (300, json.loads(image.manifest)["mediaType"])
    assert ok(job.call("GET", "manifests/" + image.digest), 200).content == image.manifest
    assert ok(job.call("GET", "blobs/" + digest_of(image.layer), allow_redirects=False), 200).content == image.layer
    for path in ("manifests/" + neighbor.digest, "blobs/" + digest_of(neighbor.layer), "blobs/" + image.digest,
                 "manifests/v1"):
        refused(job.call("GET", path), 404)
    other = Scanner(registry)
    refused(other.call("GET", f"jobs/{job['id']}/manifests/{image.digest}"), 409)
    held = other.take("read", neighbor.digest)
    other.remove()
    assert scanner.take("read", neighbor.digest)["id"] != held["id"] and neighbor.jobs() == [(0,)]
    job.complete([])
    refused(job.call("GET", "blobs/" + digest_of(image.layer)), 409)


def test_slow_result_is_refused_after_the_token_was_replaced(registry, scanner, owner):
    image, leaked = Image(owner), Scanner(registry)
    job = leaked.take("read", image.digest)

    def slowly():
        yield b'{"error": '
        time.sleep(2)
        ok(registry.admin("POST", "admin/scanners", {"name": leaked.name, "replace": True}), 200)
        yield b'"late"}'

    response = job.call("POST", "finish", data=slowly())
    leaked.remove()
    refused(response, 401)
    scanner.read(image.digest)
    assert image.state() == ("done", None)


def test_foreign_layer_is_served_only_from_the_package_and_its_scan_is_not_copied(registry, scanner, owner):
    layer, config = random_bytes(100), b"{}"
    manifest = manifest_of(config, [layer]).replace(b"layer.v1", b"layer.nondistributable.v1")
    for package, blobs, status_code in (("with", [config, layer], 200), ("without", [config], 404)):
        for blob in blobs:
            owner.registry().push_blob(f"{owner.login}/{package}", blob)
        ok(owner.registry().put_manifest(f"{owner.login}/{package}", "v1", manifest), 201)
        job = scanner.take("read", digest_of(manifest))
        ok(job.call("GET", "blobs/" + digest_of(layer)), status_code)
        job.complete([component("foreign")])


def test_cache_fetches_missing_layers_and_retries_after_an_outage(registry, scanner, upstream):
    cache, image = Cache(registry, upstream), upstream.put_image("library/base", "v1")
    ok(cache.owner.registry().manifest(f"{cache.org}/library/base", "v1"), 200)
    job, [layer] = scanner.take("read", image.digest), image.layer_digests
    with upstream.fault(pattern="/blobs/", status=404):
        refused(job.call("GET", "blobs/" + layer), 404)
    ok(job.finish(error="cannot download a layer"), 204)
    state = "SELECT state FROM version_scan WHERE digest = %s", bytes.fromhex(image.digest[7:])
    assert registry.query(*state) == [("failed",)] and scanner.poll() is None
    registry.query("UPDATE scan_job SET due_at = now(); DELETE FROM fill")
    job = scanner.take("read", image.digest)
    assert digest_of(ok(job.call("GET", "blobs/" + layer), 200).content) == layer
    job.complete([component("cached")])
    assert registry.query(*state) == [("done",)]


def test_expired_lease_is_lost_and_third_expiry_fails_the_job(registry, scanner, owner):
    image = Image(owner)
    ok(scanner.poll().release(), 204)
    assert image.jobs() == [(0,)]
    late = scanner.poll()
    ok(late.put(0, [component("late")]), 204)
    expire(registry, late)
    job = scanner.poll()
    refused(late.finish(parts=1), 409)
    rejected(job.finish(parts=1), "received none")
    expire(registry, job)
    expire(registry, scanner.poll())
    assert image.state() == ("failed", "the scanner stopped responding in three attempts") and scanner.poll() is None
    image.rescan()
    scanner.read(image.digest)
    assert image.state() == ("done", None)


def test_old_result_stands_until_the_new_one_is_complete(registry, scanner, owner):
    image = Image(owner)
    scanner.read(image.digest, [component("staged", findings=[finding("CVE-1-1", "low")])])
    image.rescan()
    image.rescan()
    scanner.read(image.digest, error="the disk is full")
    assert image.state() == ("done", "the disk is full") and not image.jobs()
    image.rescan()
    scanner.built_at = newer_database()
    job = scanner.take("read", image.digest)
    ok(job.put(1, [component("replaced")]), 204)
    rejected(job.finish(parts=1), "expected 1 parts")
    ok(job.put(0, [component("staged", findings=[finding("CVE-1-2")], path="/b")], distro=None), 204)
    rejected(job.finish(parts=2), "distro")
    ok(job.put(0, [component("staged", findings=[finding("CVE-1-2")], path="/b")]), 204)
    ok(job.put(1, [component("added"), component("staged", findings=[finding("CVE-1-2")], path="/a")]), 204)
    assert [name for name, _ in image.components()] == ["staged"] and list(findings(registry, "staged")) == ["CVE-1-1"]
    ok(job.finish(parts=2), 204)
    assert image.components() == [("added", "/var/lib/dpkg/status"), ("staged", "/a")]
    assert list(findings(registry, "staged")) == ["CVE-1-2"]


def test_rescan_needs_write_access_to_an_image(registry, owner, early):
    refused(owner.ask("POST", early.path + "/scan"), 404)
    image = Image(owner, queued=False)
    refused(owner.ask("POST", image.path.replace(f"versions/{image.id}", f"versions/{early.id}") + "/scan"), 404)
    owner.token = registry.new_token(owner.login, ["read:packages"])
    refused(owner.ask("POST", image.path + "/scan"), 403)
    wait_for("the image has no job", image.jobs, 60)


def test_known_digest_is_copied_and_deleted_version_is_skipped(registry, scanner, owner):
    image = Image(owner)
    twin, deleted = Image(owner, "twin", image.layer), Image(owner, "deleted")
    ok(owner.ask("DELETE", deleted.path.split("/versions/")[0]), 204)
    scanner.poll().complete([component("shared", findings=[finding("CVE-2-1")])])
    assert scanner.poll() is None and twin.components() == image.components() and not deleted.jobs()
    later = Image(Person(registry), "later", image.layer, queued=False)
    wait_for("the scan is not copied", lambda: later.counts() == [1, 0], 60)
    assert registry.query("SELECT s.scanned_at >= m.created_at FROM version_scan s "
                          "JOIN manifest m ON m.id = s.manifest_id WHERE m.id = %s", later.id) == [(True,)]


def test_owners_take_turns_and_old_versions_get_every_fourth_job(registry, scanner, owner):
    old = Image(owner, "old")
    registry.query("UPDATE scan_job SET priority = 4, turn = 0; INSERT INTO scan_job (type, manifest_id, priority) "
                   "SELECT 'read', %s, 4 FROM generate_series(1, 10000)", old.id)
    busy = [Image(owner, f"busy-{n}", queued=False) for n in range(5)]
    wait_for("an image has no job", lambda: all(image.jobs() for image in busy), 60)
    other = Image(Person(registry))
    order = [scanner.poll()["digest"] for _ in range(8)]
    assert order[:4].count(old.digest) == order[4:].count(old.digest) == 1
    assert [digest for digest in order if digest != old.digest].index(other.digest) == 1


def test_bulk_push_does_not_delay_the_owners_other_packages(registry, scanner, owner):
    bulk = [Image(owner, "bulk", queued=False) for _ in range(22)]
    wait_for("an image has no job", lambda: all(image.jobs() for image in bulk), 60)
    other = Image(owner, "other")
    urgent = "SELECT manifest_id FROM scan_job WHERE priority = 1 ORDER BY turn"
    assert registry.query(urgent)[20:] == [(other.id,)]
    late = next(image for image in bulk if (image.id,) not in registry.query(urgent))
    late.rescan()
    assert registry.query(urgent)[20:] == [(other.id,), (late.id,)]


def test_verify_comes_first_and_needs_no_database(registry, scanner, owner):
    image, attachment = Image(owner), Image(owner, "attachment")
    registry.query("SELECT verify_enqueue(%s), verify_enqueue(%s)", attachment.id, attachment.id)
    assert registry.query("SELECT type, manifest_id FROM scan_job ORDER BY priority, turn, id") == [
        ("verify", attachment.id), ("read", image.id), ("read", attachment.id)]
    # The version is no attachment, so the job is dropped when it is due.
    assert scanner.call("POST", "jobs", {}).status_code == 204
    assert registry.query("SELECT DISTINCT type FROM scan_job") == [("read",)]


def test_newer_database_changes_findings_and_verdicts(registry, scanner, owner):
    image = Image(owner)
    scanner.read(image.digest, [component("bystander"), component("aging", findings=[
        finding("CVE-3-1", "low"), finding("CVE-3-2", "low"), finding("CVE-3-3", "high"), finding("CVE-3-4", "high"),
        finding("GHSA-3-5", "negligible"), finding("CVE-3-6", "low"), finding("CVE-3-6", "medium")])])
    assert findings(registry, "aging")["CVE-3-6"] == ("medium", None, False)
    wait_for("the findings are not counted", lambda: image.counts() == [0, 2], 60)
    older = scanner.built_at
    assert scanner.update_database({"aging": [
        finding("CVE-3-1", "critical"), finding("CVE-3-2", "low", "2.0"), finding("CVE-3-3", "medium"),
        finding("CVE-3-5", "low", aliases=["GHSA-3-5"]), finding("CVE-3-7", "critical")]}) == 2
    expected = {"CVE-3-1": ("critical", None, True), "CVE-3-2": ("low", "2.0", True),
                "CVE-3-3": ("medium", None, False), "CVE-3-5": ("low", None, False),
                "CVE-3-7": ("critical", None, True)}
    assert findings(registry, "aging") == expected
    wait_for("the new findings are not counted", lambda: image.counts() == [2, 0], 60)
    scanner.built_at = older
    image.rescan()
    scanner.read(image.digest, [component("bystander"), component("aging")])
    assert findings(registry, "aging") == expected and scanner.poll() is None
    scanner.built_at = newer_database()


def test_same_data_writes_only_the_time_of_a_rescan(registry, scanner, owner):
    def row_versions():
        settle(registry)
        return {table: registry.query(f"SELECT ctid, xmin FROM {table} ORDER BY 1")
                for table in ("finding", "version_scan", "manifest", "component", "vulnerability")}

    def scans():
        return registry.query("SELECT to_jsonb(s) - 'repeated_at' FROM version_scan s ORDER BY manifest_id")

    image, reported = Image(owner), [component("steady", findings=[finding("CVE-4-1", summary="s", aliases=["A-1"])])]
    scanner.read(image.digest, reported)
    wait_for("it is not classified", lambda: not registry.query("SELECT FROM manifest WHERE variety IS NULL"), 60)
    before, results = row_versions(), scans()
    assert scanner.update_database() == 1
    assert row_versions() == before
    image.rescan()
    scanner.built_at = newer_database()
    scanner.read(image.digest, reported)
    assert {**row_versions(), "version_scan": before["version_scan"]} == before and scans() == results


def test_failed_match_is_halved_and_keeps_old_findings(registry, scanner, owner):
    names = ["half-a", "half-b", "half-c", "half-poison"]
    scanner.read(Image(owner).digest, [component(name, findings=[finding("CVE-5-1")], epoch=1) for name in names])
    scanner.built_at, sizes = newer_database(), []
    job = scanner.poll()
    assert job["distro"] == DEBIAN and status(registry)["queue"]["match"] == 4
    assert repr(job["components"][0]["record"]["epoch"]) == "1"
    rejected(job.put(0, [{"id": 2 ** 30, "findings": []}]), "does not belong")
    rejected(job.finish(parts=0), "every component")
    while job:
        sizes.append(len(job["components"]))
        if any(one["record"]["name"] == "half-poison" for one in job["components"]):
            ok(job.finish(error="crashed"), 204)
        else:
            job.complete({"id": one["id"], "findings": []} for one in job["components"])
        job = scanner.poll()
    assert sizes == [4, 2, 2, 1, 1] and [name for name in names if findings(registry, name)] == ["half-poison"]


def test_change_in_many_images_is_spread_in_batches(registry, scanner, owner):
    image = Image(owner)
    scanner.read(image.digest, [component("everywhere")])
    settle(registry)
    # Scans without a manifest fill the first batch, so that the next image is in the second.
    registry.query("INSERT INTO version_scan (manifest_id, package_id, digest, state, components) "
                   "SELECT manifest_id + n, package_id, '', 'done', components "
                   "FROM version_scan, generate_series(1, 1100) n WHERE manifest_id = %s", image.id)
    registry.query("SELECT setval(pg_get_serial_sequence('manifest', 'id'), %s)", image.id + 1100)
    last = Image(owner, "last", image.layer, queued=False)
    wait_for("the scan is not copied", lambda: last.counts() == [0, 0], 60)
    settle(registry)
    scanner.update_database({"everywhere": [finding("CVE-6-1", "high")]})
    wait_for("the finding is not counted", lambda: image.counts() == last.counts() == [0, 1], 120)
    settle(registry)
    registry.query("DELETE FROM version_scan WHERE digest = ''")


def test_concurrent_scanners_share_components(registry, scanner, owner):
    images = [Image(owner, f"parallel-{n}", queued=False) for n in range(6)]
    wait_for("an image has no job", lambda: all(image.jobs() for image in images), 60)
    shared = [component(f"parallel-{n}", findings=[finding(f"CVE-7-{n % 20}")]) for n in range(200)]
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        jobs = list(pool.map(lambda _: scanner.poll(), images))
        assert {job["digest"] for job in jobs} == {image.digest for image in images}
        list(pool.map(lambda job: job.complete(random.sample(shared, 200)), jobs))
    assert all(len(image.components()) == 200 for image in images)
    assert registry.query("SELECT count(*) FROM component WHERE name LIKE 'parallel-%%'") == [(200,)]
    assert "deadlock" not in registry.log("postgres")


def test_large_part_is_stored_completely(registry, scanner, owner):
    many = [finding(f"CVE-10-{n}", "high") for n in range(700)]
    image = Image(owner)
    scanner.read(image.digest, [component("kernel", str(version), many) for version in range(7)])
    wait_for("findings are missing", lambda: image.counts() == [0, 4900], 60)


def test_reported_text_is_escaped(registry, scanner, owner):
    image = Image(owner)
    job = scanner.poll()
    part = {"components": [component("a\0b\x1b[2J\u202eBYTE", path="/x\ny", findings=[
        finding("CVE-8-1", url="javascript:alert(1)", summary="line\r\n")])]}
    ok(job.call("PUT", "parts/0", data=json.dumps(part).encode().replace(b"BYTE", b"\xff")), 204)
    ok(job.finish(parts=1), 204)
    assert image.components() == [("a\ufffdb\\u001b[2J\\u202e?", "/x\\u000ay")]
    assert registry.query("SELECT url, summary FROM vulnerability WHERE name = 'CVE-8-1'") == [
        (None, "line\\u000d\\u000a")]
    failed = Image(owner)
    scanner.read(failed.digest, error="\x1b" + "é" * 5000)
    assert failed.state() == ("failed", "\\u001b" + "é" * 497)


def test_malformed_result_can_be_sent_again(scanner, owner):
    image = Image(owner)
    job = scanner.poll()
    for wrong, words in (({"record": {}, "findings": []}, "with a name"),
                         ({"record": {"name": "a"}}, "findings must be"),
                         ({**component("a"), "finding": []}, "unknown member finding"), (7, "must be an object"),
                         (component("a", version=1), "version must be a string"),
                         (component("a", findings=[finding("X", "High")]), "severity must be"),
                         (component("a", findings=[finding("")]), "must have an id")):
        rejected(job.put(0, [wrong]), words)
    invalid(job.put(1000, []), "part", "invalid")
    refused(job.call("PUT", "parts/0", data=b"{"), 400)
    refused(job.call("PUT", "parts/0", data=b" " * (8 << 20) + b"{}"), 413)
    rejected(job.finish(), "parts must be")
    rejected(job.finish(parts=0, distro_covered="no"), "distro_covered must be")
    rejected(job.finish(parts=0, unreadable_files=0, unreadable_paths=["/a"]), "unreadable_files must be")
    rejected(job.finish(error="x", parts=1), "unknown member parts")
    invalid(scanner.call("POST", "jobs", {"database_built_at": "2999-01-01T00:00:00Z"}), "database_built_at", "invalid")
    job.complete([component("well-formed")])
    assert image.state() == ("done", None)


def test_exceeded_limit_fails_the_job(scanner, owner):
    small = {"record": {"name": "many"}, "findings": []}
    cases = {"its record is larger than 16 KiB": [[component("large", metadata="x" * 16384)]],
             "name is longer than 1024 bytes": [[component("n" * 1025)]],
             "more than 20000 components": [[small], [small] * 20000]}
    images = [Image(owner, queued=False) for _ in cases]
    for image, (words, parts) in zip(images, cases.items()):
        job = scanner.take("read", image.digest)
        rejected([job.put(number, part) for number, part in enumerate(parts)][-1], words)
        refused(job.finish(parts=0), 409)
        assert image.state()[0] == "failed" and words in image.state()[1]


def test_unused_components_are_deleted_after_a_week(registry, scanner, owner):
    def sweep(days):
        registry.query("UPDATE component_match SET unused_since = unused_since - %s * interval '1 day'; "
                       "UPDATE scan_progress SET sweep_at = now()", days)
        settle(registry)
        return [name for (name,) in registry.query("SELECT name FROM component WHERE name LIKE 'swept-%%' ORDER BY 1")]

    image = Image(owner)
    scanner.read(image.digest, [component("swept-gone", findings=[finding("CVE-9-1")])], distro={"id": "swept"})
    image.rescan()
    scanner.read(image.digest, [component("swept-kept", findings=[finding("CVE-9-2")])])
    assert sweep(0) == sweep(6) == ["swept-gone", "swept-kept"] and sweep(2) == ["swept-kept"]
    assert not registry.query("SELECT FROM distro WHERE record ->> 'id' = 'swept'")
    assert not registry.query("SELECT FROM finding WHERE component_id NOT IN (SELECT id FROM component)")
    assert registry.query("SELECT name FROM vulnerability WHERE name LIKE %s", "CVE-9-_") == [("CVE-9-2",)]


def test_no_jobs_in_read_only_mode_or_before_adoption(registry, scanner, owner):
    image = Image(owner)
    for switch, words in (("registry_mode SET read_only", "read-only"), ("cluster SET behind", "adopt")):
        registry.query(f"UPDATE {switch} = true")
        try:
            refused(scanner.call("POST", "jobs", {"database_built_at": scanner.built_at}), 503, words)
        finally:
            registry.query(f"UPDATE {switch} = false")
    assert scanner.poll()["digest"] == image.digest


def test_status_and_metrics_report_stale_data_and_old_jobs(registry, scanner, owner):
    Image(owner)
    registry.query("UPDATE scan_job SET due_at = now() - interval '2 hours'")
    scanner.built_at = "2020-01-01T00:00:00Z"
    scanner.poll()
    now = status(registry)
    [own] = now["scanners"]
    assert now["stale"] and now["database_built_at"] == own["database_built_at"] == scanner.built_at
    assert (own["stale"], own["silent"], own["jobs"], own["programs"]) == (True, False, 1, {"played": "1.0"})
    assert (now["queue"]["read"], now["queue"]["running"]) == (1, 1) and now["queue"]["oldest_seconds"] >= 7200

    def exported():
        metrics = registry.metrics("metadb")
        return (metrics["packhouse_keeper_scan_oldest_seconds"] >= 7200 and metrics["packhouse_keeper_scan_jobs"] == 1
                and metrics["packhouse_keeper_scan_database_age_seconds"] > 86400 * 365)

    wait_for("the keeper does not export the queue", exported, 60)
    scanner.built_at = newer_database()
    assert scanner.poll() is None and not status(registry)["stale"]
