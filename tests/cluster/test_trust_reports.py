"""The reports about one version, and the event for new vulnerabilities. The test plays the scanner."""

import pytest

from harness.people import Person, enroll, invalid, links, refused, walk
from harness.registry import digest_of, manifest_of, ok
from harness.reports import Organization
from harness.run import wait_for
from harness.scanner import Scanner, component, finding

pytestmark = pytest.mark.slow

LOG4SHELL = finding("CVE-2021-44228", "critical", "2.15.0", aliases=["GHSA-jfh8-c2jp-5v3q"], exploited=True,
                    url="https://example.org/44228", summary="JNDI lookups")
LOG4J = component("log4j-core", "2.14.1", [LOG4SHELL, finding("CVE-2021-44832", "medium")], "/app/app.jar",
                  type="java-archive", language="java", purl="pkg:maven/org.apache.logging.log4j/log4j-core@2.14.1",
                  cpes=[{"cpe": "cpe:2.3:a:apache:log4j:2.14.1:*:*:*:*:*:*:*"}])
ZLIB = component("zlib1g", "1:1.2.13", [finding("CVE-2023-45853", "high")])
BASH = component("bash", "5.2")
COUNTS = {"critical": 1, "high": 1, "medium": 1, "low": 0, "unknown": 0, "fixable": 1}


@pytest.fixture(scope="module")
def cluster(start_cluster):
    return start_cluster(storage=1, replicas=1, gateways=1, workers=1)


@pytest.fixture
def org(cluster):
    scanner = Scanner(cluster)
    yield Organization(cluster, scanner)
    scanner.remove()


def test_without_a_scanner_nothing_looks_clean(cluster):
    org = Organization(cluster)
    version = org.version("app", org.push("app", "1"))
    assert org.owner.get(f"{version}/trust") == {
        "scan": {"state": "off", "error": None, "scanned_at": None, "database_built_at": None, "stale": False,
                 "pending": False, "components": None, "partial": False, "distributions": [],
                 "unmatched_packages": None, "unreadable_files": None, "unreadable_paths": [], "missing_platforms": []},
        "vulnerabilities": None, "signed_by": [], "verifying": False, "origin": None, "running": [], "attachments": [],
        "policy": {"state": "none", "violations": []}}
    for report in ("vulnerabilities", "components", "sbom"):
        refused(org.owner.ask("GET", f"{version}/{report}"), 409, "no scanner is registered")
    assert org.owner.get(f"{org.path}/inventory?component=bash") == {
        "matches": [], "unscanned": 1, "stale": False, "cursor": None}


def test_waiting_failed_and_unsupported_versions_have_no_counts(org):
    image = org.push("app", "1")
    org.owner.registry().push_blob(f"{org.login}/app", b"{}")
    chart = manifest_of(b"{}", []).replace(b"vnd.oci.image.config.v1+json", b"vnd.cncf.helm.config.v1+json")
    ok(org.owner.registry().put_manifest(f"{org.login}/app", "chart", chart), 201)

    def check(manifest, state, words):
        report = org.owner.get(f"{org.version('app', manifest)}/trust")
        assert (report["scan"]["state"], report["vulnerabilities"]) == (state, None)
        refused(org.owner.ask("GET", f"{org.version('app', manifest)}/vulnerabilities"), 409, words)
        return report["scan"]

    check(chart, "unsupported", "not an image")
    check(image, "waiting", "not been scanned yet")
    org.scanner.read(digest_of(image), error="layer 1 is not a tar archive")
    assert check(image, "failed", "failed")["error"] == "layer 1 is not a tar archive"


def test_report_findings_and_components_of_an_image(org):
    version = org.version("app", org.push("app", "1", [ZLIB, LOG4J, BASH]))
    report = org.owner.get(f"{version}/trust")
    assert report["vulnerabilities"] == COUNTS and report["scan"].pop("scanned_at")
    assert report["scan"].pop("database_built_at") <= org.scanner.built_at
    assert report["scan"] == {
        "state": "done", "error": None, "stale": False, "pending": False, "components": 3, "partial": False,
        "distributions": ["debian 12"], "unmatched_packages": 0, "unreadable_files": None, "unreadable_paths": [],
        "missing_platforms": []}

    def ids(query):
        return [one["id"] for one in walk(org.owner, f"{version}/vulnerabilities?{query}")]

    assert org.owner.get(f"{version}/vulnerabilities")[0] == {
        **LOG4SHELL, "platforms": ["linux/amd64"], "excepted": False,
        "component": {"name": "log4j-core", "version": "2.14.1", "type": "java-archive", "path": "/app/app.jar",
                      "purl": LOG4J["record"]["purl"]}}
    assert ids("per_page=1") == ["CVE-2021-44228", "CVE-2023-45853", "CVE-2021-44832"]
    assert ids("severity=high") == ["CVE-2021-44228", "CVE-2023-45853"]
    assert ids("fixable=true") == ids("q=ghsa-JFH8") == ["CVE-2021-44228"]
    assert ids("q=ZLIB") == ["CVE-2023-45853"] and ids("q=%25") == []
    invalid(org.owner.ask("GET", f"{version}/vulnerabilities?severity=severe"), "severity", "invalid")
    assert [one["name"] for one in walk(org.owner, f"{version}/components?per_page=2")] == [
        "bash", "log4j-core", "zlib1g"]
    assert [one["name"] for one in org.owner.get(f"{version}/components?q=LOG4J")] == ["log4j-core"]

    ok(org.owner.ask("POST", f"{version}/scan"), 202)
    rescanning = org.owner.get(f"{version}/trust")
    assert rescanning["scan"]["pending"] and rescanning["vulnerabilities"] == COUNTS


def test_failed_rescan_reports_its_error_beside_the_previous_result(org):
    image = org.push("app", "1", [LOG4J, ZLIB])
    version = org.version("app", image)
    before = org.owner.get(f"{version}/trust")
    for error in ("the disk is full", "the scan timed out", None):
        ok(org.owner.ask("POST", f"{version}/scan"), 202)
        org.scanner.read(digest_of(image), [LOG4J, ZLIB], error=error)
        assert org.owner.get(f"{version}/trust") == {**before, "scan": {**before["scan"], "error": error}}


def test_list_marks_a_scan_without_components(org):
    org.push("app", "bash", [BASH])
    org.push("app", "empty", [])
    assert [one["trust"]["empty"] for one in org.owner.get(f"{org.package('app')}/tags?include=trust")] == [False, True]


def test_an_exception_marks_its_finding(org):
    version = org.version("app", org.push("app", "1", [ZLIB, LOG4J]))
    ok(org.owner.ask("PUT", f"{org.package('app')}/policy", {
        "mode": "audit", "vulnerabilities": {"severity": "high"},
        "exceptions": [{"vulnerability": "GHSA-jfh8-c2jp-5v3q", "reason": "JNDI is removed"}]}), 200)
    assert [one["excepted"] for one in org.owner.get(f"{version}/vulnerabilities")] == [True, False, False]


def test_findings_of_an_old_database_are_stale_until_they_are_matched_again(cluster, org):
    def stale(manifest, name):
        return {org.owner.get(f"{org.version(name, manifest)}/trust")["scan"]["stale"],
                *(org.owner.get(f"{org.package(name)}/{path}?include=trust")[0]["trust"]["stale"]
                  for path in ("tags", "versions")),
                org.owner.get(f"{org.package(name)}/inventory?vulnerability=CVE-2030-9999")["stale"]}

    current = org.push("current", "1", [component("modern")])
    org.scanner.built_at = "2020-01-01T00:00:00Z"
    old = org.push("old", "1", [component("ancient")])
    assert org.owner.get(f"{org.version('old', old)}/trust")["scan"]["database_built_at"] == "2020-01-01T00:00:00Z"
    assert (stale(old, "old"), stale(current, "current")) == ({True}, {False})
    assert org.owner.get(f"{org.path}/inventory?vulnerability=CVE-2030-9999")["stale"]
    assert not org.owner.get(f"{org.path}/inventory?component=ancient")["stale"]
    org.scanner.update_database()
    assert stale(old, "old") == {False}


def test_an_index_counts_each_finding_once_and_waits_for_all_images(org):
    amd64, arm64 = org.push("app", None, [LOG4J, BASH]), org.push("app", architecture="arm64")
    version = org.version("app", org.push_index("app", "1", [amd64, arm64]))
    assert org.owner.get(f"{version}/trust")["scan"]["state"] == "waiting"
    org.scanner.read(digest_of(arm64), [LOG4J, ZLIB])
    report = org.owner.get(f"{version}/trust")
    assert (report["vulnerabilities"], report["scan"]["components"]) == (COUNTS, 3)
    assert [one["platforms"] for one in org.owner.get(f"{version}/vulnerabilities?severity=high")] == [
        ["linux/amd64", "linux/arm64"], ["linux/arm64"]]
    refused(org.owner.ask("GET", f"{version}/sbom"), 422, "one of its images")


def test_sbom_is_cyclonedx(org):
    odd = component('<b>"quoted\\', "", purl="")
    image = org.push("app", "1", [LOG4J, odd])
    sbom = org.owner.get(f"{org.version('app', image)}/sbom")
    assert sbom["metadata"]["component"] == {"type": "container", "bom-ref": "image", "name": f"{org.login}/app",
                                             "version": digest_of(image)}
    first, log4j, system = sbom["components"]
    assert first["name"] == '<b>"quoted\\' and not {"version", "purl", "cpe"} & first.keys()
    assert (log4j["purl"], log4j["cpe"]) == (LOG4J["record"]["purl"], LOG4J["record"]["cpes"][0]["cpe"])
    assert {"name": "syft:location:0:path", "value": "/app/app.jar"} in log4j["properties"]
    assert (system["type"], system["name"], system["version"]) == ("operating-system", "debian", "12")


def test_lists_include_the_summary_on_request(org):
    org.push("app", "new")
    image = org.push("app", "old", [LOG4J, ZLIB])
    package = org.package("app")
    done = {"scan": "done", "stale": False, "partial": False, "empty": False, "vulnerabilities": COUNTS,
            "signed_by": [], "policy": "none"}
    waiting = {**done, "scan": "waiting", "vulnerabilities": None}
    for query, expected in (("versions?", [done, waiting]), ("versions?after=&", [done, waiting]),
                            ("versions?tag=old&", [done]), ("tags?", [waiting, done]), ("tags?q=old&", [done])):
        assert [one["trust"] for one in org.owner.get(f"{package}/{query}include=trust")] == expected, query
        assert not any("trust" in one for one in org.owner.get(f"{package}/{query}include=counts"))
    both = ok(org.owner.ask("GET", f"{package}/tags?include=counts,trust&per_page=1"), 200)
    assert "tags=2" in both.headers["X-Package-Counts"] and "trust" in links(both)["next"]
    assert [one["trust"] for one in org.owner.get(f"{package}?include=tags,trust")["tags"]] == [done, waiting]
    assert org.owner.get(f"{org.version('app', image)}/contents?include=version,trust")["version"]["trust"] == done


def test_reports_need_read_access_and_clusters_need_a_role(cluster, org):
    image = org.push("app", "1", [BASH])
    org.push("other", "1")
    version, stranger = org.version("app", image), Person(cluster)
    org.hold("app", image, "production")
    assert org.owner.get(f"{version}/trust")["running"] == ["production"]
    for report in ("trust", "vulnerabilities", "components", "sbom"):
        stranger.get(f"{version}/{report}", 404)
        org.owner.get(f"{version.replace('/app/', '/other/')}/{report}", 404)
    ok(org.owner.ask("PUT", org.package("app") + "/visibility", {"visibility": "public"}), 200)
    assert stranger.get(f"{version}/trust")["running"] is None
    ok(cluster.anonymous().call("GET", f"/api/v3/{version}/sbom"), 200)

    headers = {"Authorization": f"token {cluster.new_token(org.owner.login, ['admin:org'])}"}
    package = org.package("app")

    def without_scope(path, method="GET", **options):
        return cluster.anonymous().call(method, f"/api/v3/{path}", headers=headers, **options)

    assert ok(without_scope(f"{version}/trust"), 200).json()["running"] is None
    assert ok(without_scope(version), 200).json()["pushed_by"] is None
    assert ok(without_scope(f"{package}/inventory?component=bash"), 200).json()["matches"][0]["running"] is None
    ok(without_scope(f"{package}/inventory?component=bash&running=true"), 403)
    ok(without_scope(f"{package}/holds/other", "PUT", json={"digests": [digest_of(image)]}), 403)

    member = Person(cluster)
    enroll(cluster, org.login, member.login)
    reports = [f"{version}/{report}" for report in ("trust", "vulnerabilities", "components", "sbom")]
    lists = [f"{package}?include=tags,trust", f"{package}/tags?include=trust", f"{package}/versions?include=trust",
             f"{version}/contents?include=version,trust"]
    cluster.restart("gateway-1", flags=["--gateway.public_reports=off"])
    for ask, visible in ((lambda path: org.owner.ask("GET", path), True), (lambda path: member.ask("GET", path), True),
                         (lambda path: stranger.ask("GET", path), False), (without_scope, False),
                         (lambda path: cluster.anonymous().call("GET", f"/api/v3/{path}"), False)):
        for path in (*reports, f"{package}/inventory?component=bash"):
            ok(ask(path), 200 if visible else 403)
        for path in lists:
            assert ('"signed_by"' in ok(ask(path), 200).text) == visible, path
    cluster.restart("gateway-1", flags=["--gateway.public_reports=on"])


def test_new_vulnerabilities_cause_one_event_an_hour(cluster, org):
    def events(action="package.vulnerable"):
        return [one["data"] for one in org.owner.get(f"{org.path}/audit-log?phrase=action:{action}&order=asc")]

    def delivered(hook):
        return [one for one in org.owner.get(f"{hook}/deliveries") if one["action"] == "package.vulnerable"]

    known = [finding("CVE-2030-0001")]
    curl = component("curl", "8.0", known)
    org.push("app", "1", [curl])
    org.hold("app", org.push("app", None, [curl]), "production")
    org.push("app", None, [curl])
    org.push_index("app", "2", [org.push("app", None, [curl])])
    hooks = {event: f"{org.path}/hooks/" + str(ok(org.owner.ask("POST", f"{org.path}/hooks", {
        "events": [event], "config": {"url": f"{cluster.url()}/no-receiver"}}), 201).json()["id"])
        for event in ("vulnerability", "*", "package_change")}

    known += [finding("CVE-2030-0002", "high"), finding("CVE-2030-0003", "medium")]
    org.scanner.update_database({"curl": known})
    wait_for("no event was delivered", lambda: delivered(hooks["vulnerability"]) and delivered(hooks["*"]))
    assert events() == [{"vulnerabilities": ["CVE-2030-0002"], "versions": 3}]
    [delivery] = delivered(hooks["vulnerability"])
    payload = org.owner.get(f"{hooks['vulnerability']}/deliveries/{delivery['id']}")["request"]["payload"]
    assert (delivery["event"], payload["package"]["name"], payload["data"]) == ("vulnerability", "app", events()[0])
    assert not delivered(hooks["package_change"])

    org.scanner.update_database({"curl": [*known, finding("CVE-2030-0004")]})
    ours = f"package_id = {payload['package']['id']}"
    wait_for("the finding was not noticed", lambda: cluster.query(
        f"SELECT count(pending) FROM vulnerability_notice WHERE {ours}") == [(3,)])
    assert cluster.query(f"SELECT due_at - written_at = '1 hour' FROM vulnerability_event WHERE {ours}") == [(True,)]
    assert len(events()) == 1
    cluster.query(f"UPDATE vulnerability_event SET due_at = now() WHERE {ours}")
    wait_for("the second event is missing", lambda: len(events()) == 2)
    assert events()[1] == {"vulnerabilities": ["CVE-2030-0004"], "versions": 3}
