"""The client's commands for reports, the inventory, pull policies, signers and scanners. The tests play the scanner."""

import hashlib
import json
import os
import re

import pytest

from harness.client import push
from harness.client import logged_in_owner, new_server, new_shell  # noqa: F401
from harness.cluster import ROOT
from harness.layers import push_version, tar_of
from harness.people import enroll
from harness.policy import without_keeper
from harness.run import Failed, run, wait_for
from harness.scanner import Scanner, component, finding
from harness.signing import Authority, Key, attach, simple_signing

pytestmark = pytest.mark.slow

LOG4J = component("log4j-core", "2.14.1", [finding("CVE-2021-44228", "critical", "2.15.0", exploited=True),
                                           finding("ELSA-2021-1", "medium")], type="java-archive")


@pytest.fixture(scope="module")
def cluster(start_cluster):
    return start_cluster(storage=1, replicas=1, gateways=1, workers=1)


@pytest.fixture
def scanner(cluster):
    played = Scanner(cluster)
    yield played
    played.remove()


def unchecked_message(packhouse, *words, **login):
    done = packhouse.attempt(*words, **login)
    assert done.returncode == 2, done
    packhouse(*words, "--allow-unchecked", **login)
    return done.stderr


def test_report_of_a_blocked_image_fails(packhouse, owner):
    image = f"{owner.org}/app:1"
    report = ("image", "report", image, "--wait", "--allow-unchecked")
    push(owner, f"{owner.org}/app", "1")
    assert packhouse.json(*report)["block"] is None
    packhouse("block", "add", image, "--owner", owner.org, "--reason", "malware", "--yes")
    done = packhouse.attempt(*report)
    assert done.returncode == 1 and "a block refuses" in done.stderr and re.search("Block: .*malware", done.stdout)
    assert "malware" in packhouse.json("image", "report", image)["block"]
    packhouse("package", "delete", f"{owner.org}/app", "--yes")


def test_nothing_passes_without_a_scanner(packhouse, owner):
    push(owner, f"{owner.org}/app", "1")
    assert "no scanner" in unchecked_message(packhouse, "image", "report", f"{owner.org}/app:1", "--wait")
    message = unchecked_message(packhouse, "find", "CVE-2021-44228", "--owner", owner.org, "--json")
    assert "in 1 image without a complete scan; no scanner" in message
    packhouse("package", "delete", f"{owner.org}/app", "--yes")


def test_scanner_commands(cluster, packhouse):
    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    token = packhouse("scanner", "add", "one")
    assert re.fullmatch(r"phs_\w{40}\n", token)
    assert "already" in packhouse.error("scanner", "add", "one")
    assert packhouse("scanner", "add", "one", "--replace") != token
    assert re.search(r"^one +unreachable +never .*\nImages to scan: \d", packhouse("scanner", "list"), flags=re.M)
    assert packhouse.json("find", "absent", "--allow-unchecked")["matches"] == []
    assert "last scanner" in packhouse("scanner", "remove", "one", "--dry-run")
    packhouse("scanner", "remove", "one", "--yes")
    assert packhouse.json("scanner", "list")["scanners"] == []
    assert "no scanner one" in packhouse.error("scanner", "remove", "one", "--yes")


def on_server(cluster, *words, **variables):
    """The output of a command that must fail."""
    with pytest.raises(Failed) as failure:
        run(ROOT / "deploy/packhouse", "--dir", cluster.dir, *words, env={**os.environ, **variables})
    return failure.value.output


def test_status_names_policies_that_lack_a_scanner(cluster, packhouse, owner):
    scanner, package = Scanner(cluster), f"{owner.org}/app"
    push(owner, package, "1")
    packhouse("policy", "set", package, "--file", "-", stdin='{"mode":"enforce","vulnerabilities":{"severity":"low"}}')
    scanner.remove()
    assert f"pull policies need one: {package}" in on_server(cluster, "status")
    assert f"need a scanner: {package}" in run(ROOT / "deploy/packhouse", "--dir", cluster.dir, "scanner", "list")
    packhouse("policy", "delete", package, "--yes")
    assert cluster.admin("GET", "admin/scanners").json()["required_by"] == []


def test_missing_package_scope_does_not_suggest_the_site_administrator(cluster, owner):
    push(owner, f"{owner.org}/app", "1")
    reader = {"PACKHOUSE_TOKEN": cluster.new_token(owner.login, ["read:packages"])}
    assert "site administrator, run" not in on_server(cluster, "image", "scan", f"{owner.org}/app:1", **reader)
    assert "site administrator, run" in on_server(cluster, "scanner", "list", **reader)


def test_protection_does_not_suggest_the_site_administrator(packhouse, cluster, owner):
    push(owner, f"{owner.org}/app", "1")
    packhouse("retention", "set", owner.org, "--protect", "1", "--yes")
    refusal = on_server(cluster, "org", "delete", owner.org, "--yes", PACKHOUSE_TOKEN=owner.token)
    assert "protected tag (app:1)" in refusal and "--as-admin" not in refusal
    packhouse("package", "delete", f"{owner.org}/app", "--force", "--yes")


def test_compare_says_what_it_could_not_compare(packhouse, owner, scanner):
    package, digests = f"{owner.org}/app", {}
    for tag in ("1", "2"):
        push_version(owner.registry(), package, tag, [(tar_of(("etc/version", tag.encode())), {})])
        digests[tag] = packhouse.json("version", "view", package, tag)["name"]
    scanner.read(digests["1"], [LOG4J])
    output = packhouse("compare", package, "1", "2")
    assert "2 may have new vulnerabilities" in output and "Not compared: 2 has not been scanned yet" in output
    scanner.read(digests["2"], [component("bash", "5.2")])
    assert re.search(r"(?s)introduces none.*fixed: 2\n.*CVE-2021-44228 +critical.*added +bash.*changed +/etc/version",
                     packhouse("compare", f"{package}:1", f"{package}:2"))
    result = packhouse.json("compare", f"{package}:2", "1", "--no-files", "--platform", "linux/amd64")
    assert result["verdict"] == "worse" and "error" in result["files"]
    assert "in common: linux/amd64" in packhouse.error("compare", package, "1", "2", "--platform", "linux/arm")


def test_components_are_sorted_by_version_number(packhouse, owner, scanner):
    versions = [f"1.{minor}.0" for minor in range(120)]  # more than one page
    scanner.read(push(owner, f"{owner.org}/app", "1"), [component("lodash", version) for version in versions])
    assert [one["version"] for one in packhouse.json("image", "components", f"{owner.org}/app:1")] == versions


def test_image_reports_and_find(packhouse, owner, scanner):
    package, image = f"{owner.org}/app", f"{owner.org}/app:1"
    digest = push(owner, package, "1")
    assert "still waiting" in packhouse.error("image", "report", image, "--wait", "--timeout", "0s")
    assert "scan" in packhouse.error("image", "vulnerabilities", image)
    message = unchecked_message(packhouse, "find", "log4j-core", "--owner", owner.org)
    listing = re.search("miss matches in 1 image .*`packhouse api '(.*)'`", message)[1]
    wait_for("the image is not listed", lambda: digest in packhouse("api", listing))
    scanner.read(digest, [LOG4J, component("bash", "5.2")])

    report = packhouse("image", "report", f"{package}@{digest}", "--wait")
    assert "2 components" in report and "1 critical, 0 high, 1 medium" in report
    assert packhouse.json("image", "report", package, "1")["scan"]["state"] == "done"
    assert re.search(r"CVE-2021-44228 +critical +log4j-core +2.14.1 +2.15.0 .*exploited\nELSA",
                     packhouse("image", "vulnerabilities", image))
    for narrow in ("--severity=high", "--fixable", "--limit=1"):
        assert [one["id"] for one in packhouse.json("image", "vulnerabilities", image, narrow)] == ["CVE-2021-44228"]
    assert "--severity" in packhouse.error("image", "vulnerabilities", image, "--severity", "bad")
    assert [one["name"] for one in packhouse.json("image", "components", image, "--search", "bas")] == ["bash"]
    assert json.loads(packhouse("image", "sbom", image))["bomFormat"] == "CycloneDX"
    assert "the version latest of" in packhouse.error("image", "sbom", package)

    for words, count in (("cve-2021-44228 --tagged", 1), ("ELSA-2021-1 --vulnerability", 1), ("bash --running", 0),
                         ("log4j-core --below 2.17.0 --type java-archive", 1), ("log4j-core --below 2.9", 0)):
        assert len(packhouse.json("find", *words.split(), "--owner", package)["matches"]) == count, words
    assert re.search(rf"{package} .* log4j-core 2.14.1", packhouse("find", "log4j-core", "--owner", owner.org))
    assert "complete name" in packhouse.attempt("find", "cve-bin-tool", "--owner", owner.org).stderr
    for words in ("CVE-2021", "CVE_2021_44228", "log4j-core --below 2,17"):
        assert "such as" in packhouse.error("find", *words.split(), "--owner", owner.org)
    assert package in packhouse("find", "CVE-2021-44228")
    wait_for("the summary lacks the image", lambda: packhouse.json("security")["images"]["scanned"] == 1)
    assert re.search(rf"1 critical[^$]*CVE-2021-44228 +critical +log4j-core +2.15.0[^$]*{package}",
                     packhouse("security", "--owner", owner.org))
    assert "similar name: log4j-core" in packhouse.attempt("find", "log4j").stderr
    policy = '{"mode": "enforce", "vulnerabilities": {"severity": "high"}}'
    assert re.search("refuse .*CVE-2021-44228",
                     packhouse("policy", "set", package, "--file", "-", "--dry-run", stdin=policy))
    assert packhouse.json("policy", "show", package) == {"mode": "off"}
    assert "only to a component" in packhouse.error("find", "CVE-2021-44228", "--below", "2")
    assert "--pulled-within" in packhouse.error("find", "bash", "--pulled-within", "soon")

    assert image in packhouse("image", "scan", image)
    assert "a new scan is queued" in packhouse("image", "report", image)
    scanner.read(digest, error="disk full")
    assert "a later scan failed: disk full" in packhouse("image", "report", image)
    scanner.read(push(owner, package, "broken"), error="not a tar file")
    assert f"{package}:broken failed" in packhouse.error("image", "report", package, "broken", "--wait")


def test_signers_and_policies(cluster, packhouse, owner, scanner, tmp_path):
    package, image, key = f"{owner.org}/app", f"{owner.org}/app:1", Key()
    digest = push(owner, package, "1")
    scanner.read(digest, [])
    assert "was not sent" in packhouse.error("signer", "set", owner.org, "release", "--key", "-", stdin=key.private_pem)
    assert "--key" in packhouse.error("signer", "set", owner.org, "release", "--key", "-", stdin="no key")
    assert "created" in packhouse("signer", "set", owner.org, "release", "--key", "-", stdin=Key().public_pem)
    assert "replaced" in packhouse("signer", "set", owner.org, "release", "--key", "-", stdin=key.public_pem)
    assert hashlib.sha256(key.public_pem.encode()).hexdigest()[:12] in packhouse("signer", "list", owner.org)
    assert key.public_pem in packhouse("signer", "show", owner.org, "release")
    keyless = Authority(tmp_path).signer("ci@example.org")
    packhouse("signer", "set", owner.org, "ci", "--issuer", keyless["issuer"], "--identity", keyless["identity"],
              "--trusted-root", "-", stdin=json.dumps(keyless["trusted_root"]))
    words = ("signer", "set", owner.org, "ci", "--issuer", keyless["issuer"], "--identity", keyless["identity"],
             "--trusted-root", "-", "--source", "https://a/*", "--source", "https://b/*", "--source-id", "1001",
             "--source-ref", "refs/tags/*", "--source-owner-id")
    for wrong in ("acme", ""):
        assert "--source-owner-id" in packhouse.error(*words, wrong, stdin=json.dumps(keyless["trusted_root"]))
    packhouse(*words, "4242", stdin=json.dumps(keyless["trusted_root"]))
    assert re.search(r"https://a/\*, ?https://b/\*\n.* 1001\n.* 4242\n.* refs/tags",
                     packhouse("signer", "show", owner.org, "ci"))
    workflow = ("signer", "set", owner.org, "actions", "--issuer", "https://token.actions.githubusercontent.com",
                "--trusted-root", "-", "--identity")
    root = json.dumps(keyless["trusted_root"])
    assert "--source" in packhouse.error(*workflow, "https://github.com/*", stdin=root)
    assert "for jobs of https://github.com/acme/*" in packhouse(*workflow, "https://github.com/acme/a/*", stdin=root)
    packhouse("signer", "delete", owner.org, "actions", "--yes")
    assert re.search(r"ci +keyless .*ci@example.org\nrelease +key", packhouse("signer", "list", owner.org))

    assert "recognized no component" in packhouse.attempt("image", "report", image).stderr
    packhouse("image", "scan", image)
    scanner.read(digest, [component("trimmed")], {}, unreadable_files=1, unreadable_paths=["/cut.jar"])
    unchecked = "1 system package, because no /etc/os-release names the distribution; 1 unreadable file (/cut.jar)"
    assert unchecked in packhouse("image", "report", image)
    assert unchecked in unchecked_message(packhouse, "image", "report", image, "--wait")
    assert unchecked in packhouse.attempt("image", "vulnerabilities", image).stderr
    with without_keeper(cluster):
        other = attach(owner.registry(), package, digest, [Key().sig_layer(simple_signing(digest))], "att")
        assert "still waiting" in packhouse.error("image", "report", image, "--wait", "--timeout", "0s")
    scanner.verify(other["digest"], signers=[], reason="no timestamp")
    assert re.search(r"untrusted .* no timestamp", packhouse("image", "report", image))

    exception = {"vulnerability": "CVE-2021-1", "until": "2020-01-01T00:00:00Z", "reason": "old"}
    useless = json.dumps({"mode": "enforce", "packages": ["a?p", "prod/*"], "exceptions": [exception]})
    warnings = packhouse.attempt("policy", "set", owner.org, "--file", "-", stdin=useless).stderr
    assert re.fullmatch(r"1 rule will start to apply:\n.*\n"
                        r".*no rule.*\n.*exceptions\[0\] has expired\npackages: a\?p matches 1 stored package\n"
                        r".*warning: packages: prod/\* matches 0 stored packages\n", warnings)
    assert "one ID" in packhouse.error("policy", "set", owner.org, "--file", "-", stdin=useless.replace("2021-1", "21"))
    packhouse("policy", "delete", owner.org, "--yes")

    assert "no pull policy" in packhouse.error("policy", "set", owner.org, "--mode", "enforce")
    assert "signer" in packhouse.error("policy", "set", owner.org, "--file", "-", stdin='{"mode":"audit","signer":1}')
    packhouse("policy", "set", owner.org, "--file", "-", "--mode", "audit", stdin='{"signers": ["release"]}')
    packhouse("policy", "set", owner.org, "--file", "-", stdin=packhouse("policy", "show", owner.org))
    assert "may also apply" in packhouse.attempt("policy", "show", package).stderr
    assert packhouse.json("image", "report", image, "--wait", "--allow-unchecked")["policy"]["state"] == "audit"
    assert re.search(r"audit +not signed by release", packhouse("policy", "violations", owner.org))
    packhouse("policy", "set", owner.org, "--mode", "enforce")
    assert "policy refuses" in packhouse.error("image", "report", image, "--wait")

    packhouse("package", "rename", package, "moved")
    only_former = {"mode": "enforce", "signers": ["release"], "packages": [package.partition("/")[2]]}
    packhouse("policy", "set", owner.org, "--file", "-", stdin=json.dumps(only_former))
    assert re.search(f"^{package} .* refused ", packhouse("policy", "violations", owner.org), flags=re.M)
    packhouse("package", "rename", f"{owner.org}/moved", package.partition("/")[2])

    signature = attach(owner.registry(), package, digest, [key.sig_layer(simple_signing(digest))], "sig")
    scanner.verify(signature["digest"], signers=["release"])
    report = packhouse("image", "report", image, "--wait", "--allow-unchecked")
    assert re.search(r"Signed by: +release\n.*Policy: +passed\n.* tag +verified +release", report, flags=re.S)

    narrow = cluster.new_token(owner.login, ["write:packages"])
    for words in (("set", owner.org, "--mode", "audit"), ("violations", owner.org)):
        assert "admin:org" in packhouse.error("policy", *words, PACKHOUSE_TOKEN=narrow)

    member = cluster.new_user(["admin:org"])
    enroll(cluster, owner.org, member.login)
    for words in (("policy", "delete", owner.org), ("signer", "remove", owner.org, "ci")):
        assert "owner" in packhouse.error(*words, "--dry-run", PACKHOUSE_TOKEN=member.token)
    for option in ("--dry-run", "--yes"):
        assert "policy" in packhouse.error("signer", "remove", owner.org, "release", option)
    assert "--yes" in packhouse.error("policy", "delete", owner.org)
    packhouse("policy", "delete", owner.org, "--dry-run")
    packhouse("policy", "delete", owner.org, "--yes")
    assert json.loads(packhouse("policy", "show", owner.org)) == {"mode": "off"}
    packhouse("signer", "remove", owner.org, "release", "--yes")
    assert "signer release" in packhouse.error("signer", "show", owner.org, "release")


def test_find_follows_the_cursor_past_empty_pages(packhouse, server):
    path = "/api/v3/users/ada/packages/container/app/inventory?component=bash&per_page=100"
    server.responses[path] = 200, {"matches": [], "unscanned": 1, "stale": True, "cursor": "next"}, {}
    server.responses[f"{path}&cursor=next"] = 200, {"matches": [{"version_id": 1}], "unscanned": 2, "cursor": None}, {}
    words, login = ("find", "bash", "--owner", "ada/app"), {"PACKHOUSE_URL": server.url, "PACKHOUSE_TOKEN": "token"}
    assert packhouse.json(*words, "--allow-unchecked", **login) == {
        "matches": [{"version_id": 1}], "unscanned": 2, "stale": True}
    server.responses[path] = 200, {"matches": [], "unscanned": 0, "stale": True, "cursor": None}, {}
    assert "database is outdated" in unchecked_message(packhouse, *words, **login)
