"""The reports about one version, and the event for new vulnerabilities. The test plays the scanner."""

import json
import tarfile
from unittest.mock import ANY

import pytest

from harness.layers import gzip_of, push_version, tar_of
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
        "distinct_vulnerabilities": None, "policy": {"state": "none", "violations": []}}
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


def test_failed_rescan_reports_its_error_beside_the_previous_result(cluster, org):
    image = org.push("app", "1", [LOG4J, ZLIB])
    version = org.version("app", image)
    cluster.query("UPDATE version_scan SET scanned_at = now() - interval '1 hour' WHERE manifest_id = %s",
                  int(version.rpartition("/")[2]))
    before = org.owner.get(f"{version}/trust")
    for error in ("the disk is full", "the scan timed out", None):
        ok(org.owner.ask("POST", f"{version}/scan"), 202)
        org.scanner.read(digest_of(image), [LOG4J, ZLIB], error=error)
        after = org.owner.get(f"{version}/trust")
        assert (after["scan"]["scanned_at"] > before["scan"]["scanned_at"]) == (error is None)
        assert after == {**before, "scan": {**before["scan"], "error": error, "scanned_at": ANY}}


def test_upgrades_group_findings_and_name_the_highest_fix(org):
    def image(architecture):
        return org.push("app", None, architecture=architecture, components=[
            ZLIB, component("log4j-core", "2.14.1", [LOG4SHELL, finding("CVE-2021-44832", "medium")],
                            purl=f"pkg:maven/log4j-core?arch={architecture}"),
            *(component(name, "1", [finding(f"CVE-2000-{name}{at}", "low", fix) for at, fix in enumerate(fixes)])
              for name, fixes in {"a": ["2.9.0", "2.17.0", "2.17.0-rc1"], "b": ["1:1.0-1", "9.0-1", "1:1.0~b-2"],
                                  "c": [f"1.{n}" for n in range(30)]}.items())])

    version = org.version("app", org.push_index("app", "1", [image("amd64"), image("arm64")]))
    upgrades = list(walk(org.owner, f"{version}/upgrades?per_page=2"))
    assert [(one["name"], one["upgrade_to"], len(one["findings"])) for one in upgrades] == [
        ("log4j-core", "2.15.0", 2), ("c", "1.29", 25), ("a", "2.17.0", 3), ("b", "1:1.0-1", 3), ("zlib1g", None, 1)]
    assert upgrades[0]["counts"] == {**COUNTS, "high": 0} and upgrades[1]["counts"]["low"] == 30
    assert upgrades[0]["findings"][0]["platforms"] == ["linux/amd64", "linux/arm64"]
    assert [one["name"] for one in org.owner.get(f"{version}/upgrades?severity=high&fixable=true")] == ["log4j-core"]


def test_comparison_is_favorable_only_without_gaps(org):
    def compare(base, head):
        found = org.owner.get(f"{org.version('app', head)}/comparison?base={org.version('app', base).split('/')[-1]}")
        changes = {key: [one["id"] for one in part["items"]] for key, part in (found["vulnerabilities"] or {}).items()}
        return found["verdict"], [(one["side"], one["code"]) for one in found["gaps"]], changes, found

    patched = component("log4j-core", "2.17.1", type="java-archive")
    old, new = org.push("app", "1", [LOG4J, ZLIB]), org.push("app", "2", [patched, ZLIB, BASH])
    *result, found = compare(old, new)
    assert result == ["better", [], {"fixed": ["CVE-2021-44228", "CVE-2021-44832"], "introduced": [],
                                     "remaining": ["CVE-2023-45853"]}]
    assert [(one["change"], one["name"], one["before"], one["after"]) for one in found["components"]["items"]] == [
        ("added", "bash", [], ["5.2"]), ("changed", "log4j-core", ["2.14.1"], ["2.17.1"])]
    assert [compare(*pair)[0] for pair in ((new, old), (old, old))] == ["worse", "same"]
    assert compare(old, org.push("app", None, []))[:2] == ("incomplete", [("head", "no_components")])

    # A platform that was dropped fixes nothing, and one that gains a vulnerability is not hidden by the others.
    clean, vulnerable = (org.push("app", None, [one], "arm64") for one in (BASH, LOG4J))
    verdict, gaps, changes, _ = compare(org.push_index("app", None, [new, vulnerable]), new)
    assert (verdict, gaps, changes["fixed"]) == ("incomplete", [("base", "platforms")], [])
    verdict, gaps, changes, found = compare(org.push_index("app", None, [old, clean]),
                                            org.push_index("app", None, [old, vulnerable]))
    assert (verdict, gaps, len(found["images"])) == ("worse", [], 2)
    assert found["vulnerabilities"]["introduced"]["items"][0]["platforms"] == ["linux/arm64"]

    partial = org.push("app")
    assert compare(old, partial)[:3] == ("unknown", [("head", "waiting")], {})
    org.scanner.read(digest_of(partial), [BASH], unreadable_files=1, unreadable_paths=["/app.jar"])
    assert compare(old, partial)[:2] == ("incomplete", [("head", "partial")])
    foreign = org.version("other", org.push("other", "1", [BASH])).split("/")[-1]
    for resource in ("comparison", "file-changes"):
        org.owner.get(f"{org.version('app', new)}/{resource}?base={foreign}", 404)
        org.owner.get(f"{org.version('app', new)}/{resource}", 422)


def test_file_changes_apply_whiteouts_and_compare_contents(cluster):
    org = Organization(cluster)

    def compare(*sides):
        ids = []
        for tag, layers in zip("ab", sides):
            push_version(org.owner.registry(), f"{org.login}/app", tag, [(one, {}) for one in layers])
            ids.append(org.owner.get(f"{org.package('app')}/tags/{tag}")["version_id"])
        response = org.owner.ask("GET", f"{org.package('app')}/versions/{ids[1]}/file-changes?base={ids[0]}")
        *lines, last = map(json.loads, ok(response, 200).text.splitlines())
        return {one["path"]: one["type"] for one in lines if "path" in one}, last

    def link(kind, target):
        return {"type": kind, "linkname": target}

    lower = gzip_of(tar_of(*((name, b"old") for name in (
        "./edited", "rebuilt", "gone/a", "gone-not", "opaque/old", "again", "replaced/inner", "setuid", "linked")),
        ("symlink", link(tarfile.SYMTYPE, "a"))))
    upper = tar_of(("edited", b"new"), ("x/../rebuilt", b"old"), (".wh.gone", b""), ("opaque/new", b""),
                   ("opaque/.wh..wh..opq", b""), ("again", b"old"), (".wh.again", b""), ("replaced", b""),
                   ("setuid", {"mode": 0o4755}), ("linked", link(tarfile.LNKTYPE, "./rebuilt")),
                   ("symlink", link(tarfile.SYMTYPE, "b")), ("opaque", {"type": tarfile.DIRTYPE}))
    assert compare([lower], [lower, upper]) == (
        {"/edited": "changed", "/setuid": "changed", "/symlink": "changed", "/gone/a": "removed",
         "/opaque/old": "removed", "/replaced/inner": "removed", "/opaque/new": "added", "/replaced": "added"},
        {"type": "end", "added": 2, "removed": 3, "changed": 3})
    assert compare([lower, upper], [upper, lower, upper])[0] == {}
    changes, last = compare([lower], [lower, upper, b"text"])
    assert (changes, last["type"], last["code"], last["layer"]) == ({}, "error", "not_tar", digest_of(b"text"))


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
    assert [one["excepted"] for one in org.owner.get(f"{version}/upgrades")[0]["findings"]] == [True, False]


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
            "distinct_vulnerabilities": COUNTS, "signed_by": [], "policy": "none"}
    waiting = {**done, "scan": "waiting", "vulnerabilities": None, "distinct_vulnerabilities": None}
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
    for report in ("trust", "vulnerabilities", "upgrades", "components", "sbom"):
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
    reports = [f"{version}/{report}" for report in ("trust", "vulnerabilities", "upgrades", "components", "sbom")]
    lists = [f"{package}?include=tags,trust", f"{package}/tags?include=trust", f"{package}/versions?include=trust",
             f"{version}/contents?include=version,trust"]
    cluster.restart("gateway-1", flags=["--gateway.public_reports=off"])
    for ask, visible in ((lambda path: org.owner.ask("GET", path), True), (lambda path: member.ask("GET", path), True),
                         (lambda path: stranger.ask("GET", path), False), (without_scope, False),
                         (lambda path: cluster.anonymous().call("GET", f"/api/v3/{path}"), False)):
        for path in (*reports, f"{package}/inventory?component=bash"):
            ok(ask(path), 200 if visible else 403)
        compared = ok(ask(f"{version}/comparison?base={version.rpartition('/')[2]}"), 200).json()
        assert (compared["verdict"] != "unknown", compared["components"] is not None) == (visible, visible)
        for path in lists:
            assert ('"signed_by"' in ok(ask(path), 200).text) == visible, path
    base = version.rpartition("/")[2]
    own = ok(stranger.ask("POST", f"{version}/copy", {"package": f"{stranger.login}/own"}), 201).json()["version_id"]
    compared = stranger.get(f"user/packages/container/own/versions/{own}/comparison?base={base}"
                            f"&base_package={org.login}/app")
    assert compared["gaps"] == [{"side": "base", "code": "hidden", "platforms": []}]
    stranger.do("DELETE", "user/packages/container/own")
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
