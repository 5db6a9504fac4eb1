"""Truncated results, severity marks and version orders in a browser and the client; see web/findings.mjs."""

import re

import pytest

from harness.client import new_shell  # noqa: F401
from harness.registry import digest_of, ok
from harness.reports import Organization
from harness.run import wait_for
from harness.scanner import Scanner, component, finding

pytestmark = pytest.mark.large


@pytest.fixture(scope="module")
def cluster(start_cluster):
    """Not shared, because a scanner changes the pages of all packages."""
    return start_cluster(storage=1, replicas=1, gateways=1, workers=1)


@pytest.fixture(scope="module")
def org(cluster):
    org = Organization(cluster, Scanner(cluster))
    org.owner.do("PUT", f"{org.path}/policy", {"mode": "enforce", "vulnerabilities": {"severity": "critical"}})
    many = [finding(f"CVE-2029-{n}", "low" if n else "unknown") for n in range(1002)]
    org.push("large", "1", [component("large", findings=many)])
    org.push("app", "1.9.0", [component(f"copy-{n}", findings=[finding("CVE-2030-1")]) for n in range(25)])
    for tag in ("1.10.0", "2.0.0-rc.1", "1.2.0"):
        org.push("app", tag, [component("fixed", findings=[finding(f"CVE-2030-{n}", "medium") for n in (2, 3)])])
    wait_for("the keeper has not summarized the scans",
             lambda: (found := org.owner.get("security"))["images"]["scanned"] == 5 and not found["pending"])
    return org


@pytest.fixture(scope="module")
def mixed(cluster, org):
    """Another owner, with a failed scan and a vulnerability in different components of two packages."""
    mixed = Organization(cluster, org.scanner)
    for name in ("one", "two"):
        mixed.push(name, "1", [component(name, f"1.{n}", [finding("CVE-2031-1")]) for n in range(22)])
    mixed.push("one", "2", [component("one", "2")])
    org.scanner.read(digest_of(mixed.push("two", "broken")), error="not a tar archive")
    wait_for("the keeper has not summarized the scans", lambda: not (found := mixed.owner.get("security"))["pending"]
             and (found["images"]["scanned"], found["images"]["total"]) == (3, 4))
    return mixed


def test_pages_and_exports(cluster, org, mixed, web_program):
    cluster.query("INSERT INTO token (account_id, kind, hint, hash, note, scopes) SELECT account_id, kind, hint, "
                  "sha256(hash || n::text::bytea), 'extra-' || n, scopes FROM token, generate_series(1, 101) n "
                  "WHERE id = (SELECT min(id) FROM token WHERE account_id = (SELECT id FROM account WHERE login = %s))",
                  org.owner.login)
    token = ok(cluster.admin("POST", f"admin/users/{mixed.owner.login}/password-setup"), 201).json()["setup_token"]
    ok(cluster.anonymous().call("PUT", "/api/v3/password",
                                json={"setup_token": token, "password": "correct horse battery"}), 204)
    web_program("findings", org.owner, org=org.login, mixed=mixed.owner.login)


def test_client_tables(cluster, org, packhouse):
    packhouse("login", cluster.url(), stdin=org.owner.token)
    app = f"{org.login}/app"
    assert "1 critical, 0 high" in packhouse("image", "report", f"{app}:1.9.0")
    assert "; and 5 more" in packhouse("find", "CVE-2030-1", "--allow-unchecked")
    assert re.search(r"\n.* 1 +0 +1\.9\.0 +refused\n",
                     packhouse("version", "list", app, "--sort", "severity", "--limit", "1"))
    rows = packhouse("version", "list", app, "--sort", "version", "--reverse").splitlines()[1:]
    assert [row.removesuffix("refused").split()[-1] for row in rows] == ["1.2.0", "1.9.0", "1.10.0", "2.0.0-rc.1"]
    assert re.search(rf"{app} +1\.10\.0 +0 +0 ", packhouse("package", "list", "--sort", "tag_severity"))
    assert "--sort must be" in packhouse.error("version", "list", app, "--sort", "name")


def test_client_marks_truncated_lists_and_counts(cluster, org, mixed, packhouse):
    packhouse("login", cluster.url(), stdin=org.owner.token)
    assert " and 5 more " in packhouse("compare", f"{org.login}/app", "1.9.0", "1.10.0", "--no-files")
    output = packhouse("security")
    assert "1 critical, 0 high, 2 medium, 1000+ low, 0+ unknown" in output
    assert re.search(r"critical +copy-\d+ and 24 more .* 1 +0\n", output)
    assert re.search(r"low +large  .* 1\+ +0\+\n", output)
    assert packhouse.json("security")["vulnerabilities"]["low"] == 1000
    packhouse("login", cluster.url(), stdin=mixed.owner.token)
    assert "two and 1+ more" in packhouse("security")
    assert re.search(r"changed +one .* and 2 more +2 ",
                     packhouse("compare", f"{mixed.login}/one", "1", "2", "--no-files"))


def test_omitted_images_are_reported(cluster, org, packhouse):
    packhouse("login", cluster.url(), stdin=org.owner.token)
    cluster.kill("metadb")  # it would correct the summaries
    for omitted in (True, False):
        cluster.query("UPDATE package_security SET truncated = %s, images_truncated = %s", omitted, omitted)
        summary = org.owner.get("security")
        assert summary["images"]["truncated"] == summary["top_packages"][0]["truncated"] == omitted
        assert bool(re.search(r"(?s)Images:? +5\+.*/app +1\+ +0\+", packhouse("security"))) == omitted
        assert org.owner.get("security/images?state=unscanned")["truncated"] == omitted
        assert org.owner.get("packages?include=summary")[0]["summary"]["truncated"] == omitted
