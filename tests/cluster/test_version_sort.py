"""The orders of version and package lists, and the unit of severity counts."""

import pytest

from harness.people import Person, invalid, links, refused, walk
from harness.registry import ok, random_bytes
from harness.reports import Organization
from harness.run import wait_for
from harness.scanner import Scanner, component, finding


@pytest.fixture(scope="module")
def cluster(start_cluster):
    return start_cluster(storage=1, replicas=1, gateways=1, workers=1, settings={"gateway.public_reports": "off"})


@pytest.fixture
def org(cluster):
    scanner = Scanner(cluster)
    yield Organization(cluster, scanner)
    scanner.remove()


def tags_of(versions):
    return [" ".join(sorted(one["metadata"]["container"]["tags"])) for one in versions]


def listed(org, query):
    """Numbered pages and cursors must agree."""
    path = f"{org.package('app')}/versions?per_page=2&{query}"
    tags = tags_of(walk(org.owner, path))
    assert tags_of(walk(org.owner, f"{path}&after=")) == tags
    return tags


def test_versions_sort_by_number_and_age(org):
    pushed = ["v1.17.0", "", "1.8.0 9f3c2ab", "2.0.0-rc.10", "main", "2 2.0.0 2.0.0-rc.11 latest", "77e01bc",
              "2.0.0-rc.2", "v1.32.0"]
    for tags in pushed:
        manifest = org.push("app")
        for tag in tags.split():
            ok(org.owner.registry().put_manifest(f"{org.login}/app", tag, manifest), 201)
    releases = ["1.8.0 9f3c2ab", "v1.17.0", "v1.32.0", "2.0.0-rc.2", "2.0.0-rc.10", "2 2.0.0 2.0.0-rc.11 latest"]
    assert listed(org, "sort=version") == [*releases[::-1], "77e01bc", "main", ""]
    assert listed(org, "sort=version&direction=asc&tagged=true") == [*releases, "main", "77e01bc"]
    assert listed(org, "direction=asc") == pushed
    assert listed(org, "sort=version&kind=index") == []


def test_pushes_and_deletions_do_not_shift_a_cursor(org):
    path = f"{org.package('app')}/versions"
    for tag in ("1.2", "1.4", "1.1", "1.3"):
        org.push("app", tag)
    first = ok(org.owner.ask("GET", f"{path}?sort=version&per_page=2&after="), 200)
    for one in first.json():
        ok(org.owner.ask("DELETE", f"{path}/{one['id']}"), 204)
    org.push("app", "1.5")
    assert tags_of(org.owner.get(f"{path}?{links(first)['next'].split('?')[1]}")) == ["1.2", "1.1"]
    assert listed(org, "state=deleted&sort=version") == ["1.4", "1.3"]
    other_order = links(org.owner.ask("GET", f"{path}?per_page=1&after="))["next"].split("?")[1]
    invalid(org.owner.ask("GET", f"{path}?sort=size&{other_order}"), "after", "invalid")


def test_versions_sort_by_size(org):
    for size in (2000, 3000, 1000):
        org.owner.registry().push_image(f"{org.login}/app", f"s{size}", [random_bytes(size)])
    assert listed(org, "sort=size") == ["s3000", "s2000", "s1000"]
    assert listed(org, "sort=size&direction=asc") == ["s1000", "s2000", "s3000"]


def test_packages_sort_by_name(org):
    names = ["b", "a" * 200, "10", "c/d", "9"]
    for name in names:
        org.push(name, "1")
    path = f"packages?owner={org.login}&sort=name&per_page=1"
    assert [one["name"] for one in walk(org.owner, path)] == sorted(names)
    assert walk(Person(org.owner.cluster), path) == []


def test_severity_counts_distinct_vulnerabilities(cluster, org):
    copies = [component(f"copy-{n}", findings=[finding("CVE-2030-1", "high" if n else "low")]) for n in range(4)]
    two = [component("two", findings=[finding("CVE-2030-2", "high"), finding("CVE-2030-3", "high")])]
    org.push("other", "latest", two)
    org.push("app", "two", two)
    org.push("app", "critical", [component("worst", findings=[finding("CVE-2030-4")])])
    org.push("app", "clean", [component("clean")])
    version = org.version("app", org.push("app", "latest", copies))
    org.push("app", "waiting")
    wait_for("the keeper has not summarized the scans",
             lambda: (found := org.owner.get("security"))["images"]["scanned"] == 5 and not found["pending"])
    assert listed(org, "sort=severity") == ["critical", "two", "latest", "clean", "waiting"]
    assert listed(org, "sort=severity&direction=asc") == ["clean", "latest", "two", "critical", "waiting"]
    packages = f"packages?owner={org.login}&include=summary"
    for sort, names in {"severity": ["app", "other"], "tag_severity": ["other", "app"]}.items():
        assert [one["name"] for one in walk(org.owner, f"{packages}&sort={sort}&per_page=1")] == names

    stranger = Person(cluster)
    for name in ("app", "other"):
        org.owner.do("PUT", f"{org.package(name)}/visibility", {"visibility": "public"})
    refused(stranger.ask("GET", f"{org.package('app')}/versions?sort=severity"), 403, "reports")
    assert [(one["name"], one["summary"]["trust"]) for one in stranger.get(f"{packages}&sort=tag_severity")] == [
        ("app", None), ("other", None)]

    for stored in ("distinct_counts", "NULL"):  # release 0.4.0 did not store them
        cluster.query(f"UPDATE version_trust SET distinct_counts = {stored}")
        summary = org.owner.get(packages)[0]["summary"]
        assert summary["vulnerabilities"]["critical"] == 1 and version.endswith(f"/{summary['version_id']}")
        for report in (summary["trust"], org.owner.get(f"{version}/trust")):
            assert report["vulnerabilities"]["high"] == 3
            assert report["distinct_vulnerabilities"] == {
                "critical": 0, "high": 1, "medium": 0, "low": 0, "unknown": 0, "fixable": 0}
