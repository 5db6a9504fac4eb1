"""An image has the same status in every list of the API and on every page; see web/status.mjs."""

import pytest

from harness.people import Person
from harness.registry import digest_of, ok
from harness.reports import Organization
from harness.run import wait_for
from harness.scanner import Scanner, component, finding

REASON = "恶意 – <b>malware</b>"
EXPECTED = {"blocked": ["blocked"], "refused": ["refused"], "exempt": ["exempted"], "excepted": ["exempted"],
            "held": ["held"], "mixed": ["refused", "partly_scanned"], "good": []}


@pytest.fixture(scope="module")
def cluster(start_cluster):
    """Not shared, because a scanner changes the pages of all packages."""
    return start_cluster(storage=1, replicas=1, gateways=1, workers=1, production=False,
                         settings={"gateway.public_reports": "off"})


def states(image):
    return [one["state"] for one in image["status"]]


def listed(person, org, name):
    return person.get(f"{org.package(name)}/versions?include=trust&tag=latest")[0]


@pytest.fixture(scope="module")
def org(cluster):
    """Has a package for each key of EXPECTED. In `blocked`, latest has also pointed to an image that is deleted."""
    org = Organization(cluster, Scanner(cluster))
    critical = [component("lib", findings=[finding("CVE-2030-1")])]
    gone = org.push("blocked", "latest", [component("fine")])
    images = {name: org.push(name, "latest", [component("fine")]) for name in ("blocked", "held", "good")}
    images |= {name: org.push(name, "latest", critical) for name in ("refused", "exempt", "excepted")}
    parts = [org.push("mixed", None, critical), org.push("mixed", architecture="arm64")]
    org.scanner.read(digest_of(parts[1]), error="not a tar archive")
    org.push_index("mixed", "latest", parts)
    org.owner.do("DELETE", org.version("blocked", gone))
    org.hold("held", images["held"], "production")
    org.owner.do("PUT", f"{org.path}/policy/blocks/{digest_of(images['blocked'])}", {"reason": REASON})
    org.owner.do("PUT", f"{org.path}/policy", {
        "mode": "enforce", "vulnerabilities": {"severity": "critical"},
        "exceptions": [{"digest": digest_of(images["exempt"]), "reason": "vendor image",
                        "until": "2099-01-01T00:00:00Z"},
                       {"vulnerability": "CVE-2030-1", "packages": ["excepted", "good"], "reason": "unused",
                        "until": "2099-01-01T00:00:00Z"}]})
    wait_for("the keeper has not applied the policy", lambda: "pending" not in org.owner.get(f"{org.path}/policy")
             and not org.owner.get("security")["pending"])
    return org


@pytest.fixture(scope="module")
def admin(cluster, org):
    """An admin of two packages who is not an owner."""
    admin = Person(cluster)
    ok(cluster.admin("PUT", f"{org.path}/memberships/{admin.login}", {"role": "member"}), 200)
    for name in ("good", "blocked"):
        org.owner.do("PUT", f"{org.package(name)}/access/users/{admin.login}", {"role": "admin"})
    return admin


def test_all_lists_agree(org):
    owner = org.owner
    summaries = {one["name"]: one["summary"] for one in owner.get(f"packages?owner={org.login}&include=summary")}
    lists = [owner.get("dashboard")["recent_pushes"],
             owner.get("security/images")["images"]]
    for name, expected in EXPECTED.items():
        version = listed(owner, org, name)
        assert states(version) == expected, name
        others = [summaries[name], owner.get(f"{org.package(name)}/tags?include=trust")[0],
                  owner.get(f"{org.package(name)}/tags/latest/history")[0],
                  owner.get(f"search?q={org.login}/{name}:latest")["images"][0],
                  *(next(one for one in images if one["package"] == f"{org.login}/{name}") for images in lists)]
        assert [one["status"] for one in others] == [version["status"]] * 6, name
    assert listed(owner, org, "blocked")["status"][0]["reason"] == REASON
    assert listed(owner, org, "excepted")["status"][0]["until"] == "2099-01-01T00:00:00Z"
    assert listed(owner, org, "mixed")["status"][1]["reason"] == "linux/arm64"
    assert states(owner.get(f"{org.package('blocked')}/tags/latest/history")[-1]) == ["deleted"]
    assert "?? - <b>" in owner.registry().manifest(f"{org.login}/blocked", "latest").text
    ok(owner.ask("PUT", f"{org.path}/policy/blocks/sha256:{'0' * 64}", {"reason": "   "}), 422)


def test_strangers_learn_only_what_a_pull_tells(cluster, org):
    stranger = Person(cluster)
    for name, expected in ("refused", ["refused"]), ("exempt", []), ("held", []):
        org.owner.do("PUT", f"{org.package(name)}/visibility", {"visibility": "public"})
        for image in listed(stranger, org, name), stranger.get(f"search?q={org.login}/{name}:latest")["images"][0]:
            assert [(one["state"], one["reason"]) for one in image["status"]] == [(one, None) for one in expected]


def test_pages(org, admin, web_program):
    ids = {name: listed(org.owner, org, name)["id"] for name in EXPECTED}
    web_program("status", admin, org=org.login, admin=True, ids=ids)
    web_program("status", org.owner, org=org.login, reason=REASON, ids=ids)
