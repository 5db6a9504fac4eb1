"""Trust reports, the inventory, pull policies, signers and scanners in a real browser. The test plays the scanner."""

import contextlib

import pytest

from harness.people import Person, enroll
from harness.policy import Jobs, Project
from harness.registry import ok
from harness.run import wait_for
from harness.scanner import Scanner, component, finding
from harness.signing import Authority, Key, attach

TAKES_LONG = True

BUNDLE = "application/vnd.dev.sigstore.bundle.v0.3+json"
HOSTILE = "<img src=x onerror=harmed=1>\u202e" + "w" * 90
COMPONENTS = [
    component("log4j-core", "2.14.1", type="java-archive", path="/app/lib/log4j-core-2.14.1.jar", findings=[
        finding("CVE-2021-44228", "critical", "2.15.0", exploited=True, url="https://example.org/CVE-2021-44228",
                summary="Remote code execution through JNDI lookups")]),
    component(HOSTILE, HOSTILE, path=HOSTILE,
              findings=[finding("CVE-2024-1000", "high", url="javascript:harmed=1", summary=HOSTILE)]),
    *(component(f"lib{number}", findings=[finding(f"CVE-2020-10{number}", "low")]) for number in range(10, 32))]


@pytest.fixture(scope="module")
def cluster(start_cluster):
    """Not shared, because a scanner changes the pages of all packages."""
    return start_cluster(storage=1, workers=1)


def test_trust_pages(cluster, web_program, tmp_path):
    with contextlib.closing(Jobs(cluster)) as jobs:
        project = Project(cluster, jobs)
        job = project.job_with(workflow_ref=f"{project.repository}/.github/workflows/release.yml@refs/heads/main",
                               sha="1a2b3c4d" * 5)
        digests = {"vulnerable": project.push("1.0", job), "failed": project.built, "waiting": project.push("new")}
        ok(project.pull("1.0", job), 200)
    owner, member, key = project.owner, Person(cluster), Key()
    digests["stale"] = project.push("old")
    ok(cluster.admin("PUT", f"users/{owner.login}/site_admin"), 204)
    enroll(cluster, project.org, member.login)
    ok(owner.ask("PUT", f"{project.path}/visibility", {"visibility": "public"}), 200)
    for client in member.registry(), Person(cluster).registry(), cluster.anonymous():
        ok(client.manifest(project.name, "1.0"), 200)
    given = {"org": project.org, "token": owner.token, "publicKey": key.public_pem, "privateKey": key.private_pem,
             "root": Authority(tmp_path).signer("")["trusted_root"],
             "ids": {name: project.version_id(digest) for name, digest in digests.items()}}
    web_program("trust", owner, stage="without a scanner", **given)

    Scanner(cluster, "offline", "2020-01-01T00:00:00Z").read(
        digests["stale"], [component("busybox")], {"id": HOSTILE}, unreadable_files=1, unreadable_paths=[HOSTILE])
    scanner = Scanner(cluster, "current")
    scanner.read(digests["vulnerable"], COMPONENTS)
    scanner.read(digests["failed"], error=HOSTILE)
    ok(owner.ask("POST", f"{project.path}/versions/{given['ids']['stale']}/scan"), 202)
    scanner.read(digests["stale"], error="the disk is full")
    signature = attach(project.registry, project.name, digests["vulnerable"], [(b'{"a": 1}', BUNDLE, {})])
    scanner.verify(signature["digest"])
    provenance = attach(project.registry, project.name, digests["vulnerable"], [(b'{"a": 2}', BUNDLE, {})])
    scanner.verify(provenance["digest"], predicate_type="https://slsa.dev/provenance/v1",
                   provenance={"builder": HOSTILE, "source": "https://example.org/source", "commit": None})
    project.hold(digests["stale"])
    report = f"{project.path}/versions/{given['ids']['vulnerable']}/trust"
    wait_for("the signature does not count", lambda: owner.get(report)["signed_by"] == ["release"])
    records = f"{project.path}/pull-records?digest={digests['vulnerable']}"
    wait_for("the pulls are not recorded", lambda: None in [one["account"] for one in owner.get(records)["records"]])
    cluster.query("SELECT pull_gap_add(0, 'restore', now() - interval '1 hour', now())")
    web_program("trust", owner, stage="as an owner", **given)
    web_program("trust", member, stage="as a member", **given)
    ok(owner.ask("PUT", f"repos/{project.repository}/collaborators/{member.login}", {"permission": "admin"}))
    web_program("trust", member, stage="as a package admin", **given)

    ok(owner.ask("POST", f"{project.path}/rename", {"name": "moved"}))
    project.set_policy(workflows=None, signers=["release"], packages=["app"])
    web_program("trust", owner, stage="after a rename", **given)
