"""How the keeper evaluates the rules on vulnerabilities and signers. The tests act as the scanner."""

import contextlib
import datetime
import json
import secrets

import pytest

from harness.policy import Jobs, Project, denied, without_keeper
from harness.registry import CONFIG, INDEX, LAYER, MANIFEST, descriptor, digest_of, ok, random_bytes
from harness.run import wait_for
from harness.scanner import Scanner, component, finding

pytestmark = pytest.mark.slow

BUNDLE = "application/vnd.dev.sigstore.bundle.v0.3+json"
SIMPLE_SIGNING = "application/vnd.dev.cosign.simplesigning.v1+json"
IN_TOTO = "application/vnd.in-toto+json"
EMPTY = "application/vnd.oci.empty.v1+json"


@pytest.fixture(scope="module")
def cluster(start_cluster):
    """Not shared, because the scanner's queue belongs to the whole registry."""
    made = start_cluster(storage=1, workers=1, settings={"gateway.sparse_indexes": "on"})
    yield made
    made.stop()


@pytest.fixture(scope="module")
def jobs(cluster):
    with contextlib.closing(Jobs(cluster)) as issuer:
        yield issuer


@pytest.fixture(scope="module")
def scanner(cluster):
    return Scanner(cluster)


@pytest.fixture
def project(cluster, jobs, scanner):
    assert scanner.id
    return Project(cluster, jobs)


@pytest.fixture
def library():
    """A component name that no other test uses."""
    return f"lib-{secrets.token_hex(4)}"


def wait_until_idle(cluster):
    wait_for("the keeper still has work", lambda: not cluster.query("SELECT trust_pending() OR scans_pending()")[0][0])


def report(project, digest, part="trust"):
    return project.owner.get(f"{project.path}/versions/{project.version_id(digest)}/{part}")


def require(project, exceptions=(), **rule):
    project.set_policy(workflows=None, vulnerabilities={"severity": "high", **rule}, exceptions=list(exceptions))


def refused_from(project, digest):
    return project.cluster.query("SELECT refused_from FROM manifest WHERE id = %s", project.version_id(digest))[0][0]


def manifest_with(config, layers, **more):
    return json.dumps({"schemaVersion": 2, "mediaType": MANIFEST, "config": descriptor(b"{}", config),
                       "layers": layers, **more}).encode()


def attach(project, layer_type, subject=None, tag=None):
    """Pushes a manifest with one layer, as a referrer of `subject` or with an image config. Returns its digest."""
    layer, more = random_bytes(50), {}
    for blob in (b"{}", layer):
        project.registry.push_blob(project.name, blob)
    if subject:
        found = ok(project.pull(subject, project.job), 200)
        more = {"artifactType": layer_type, "subject": descriptor(found.content, found.headers["Content-Type"])}
    manifest = manifest_with(EMPTY if subject else CONFIG, [descriptor(layer, layer_type)], **more)
    ok(project.registry.put_manifest(project.name, tag or digest_of(manifest), manifest), 201)
    return digest_of(manifest)


def test_manifests_are_classified_by_content(cluster):
    def layers(*types):
        return [descriptor(b"layer", one) for one in types]

    for manifest, has_subject, expected in (
            (manifest_with(CONFIG, layers(LAYER)), True, "image"),
            (manifest_with(CONFIG, []), False, "image"),
            (manifest_with(CONFIG, layers(SIMPLE_SIGNING, LAYER)), False, "image"),
            (manifest_with("application/octet-stream", layers(LAYER)), True, "image"),
            (manifest_with(CONFIG, layers(SIMPLE_SIGNING), Layers=layers(LAYER)), False, "image"),
            (manifest_with(CONFIG, [{**layers(IN_TOTO)[0], "mediatype": LAYER}]), False, "image"),
            (manifest_with(CONFIG, layers(LAYER), annotations={"unparsable": "\0"}), True, "image"),
            (manifest_with(CONFIG, layers(SIMPLE_SIGNING, IN_TOTO)), False, "attachment"),
            (manifest_with(EMPTY, layers(BUNDLE)), False, "attachment"),
            (manifest_with(EMPTY, layers("text/plain")), True, "attachment"),
            (manifest_with(EMPTY, layers("text/plain")), False, "other")):
        assert cluster.query("SELECT manifest_content_class(%s, %s)", manifest, has_subject) == [(expected,)], manifest


def test_severity_fixable_and_exceptions(project, scanner, library):
    scanner.read(project.built, [component(library, "2.14.1", [
        finding("CVE-2031-1", "critical", aliases=["GHSA-aaaa-bbbb-cccc"]), finding("CVE-2031-2", "high", "2.15.0"),
        finding("CVE-2031-3", "medium"), finding("CVE-2031-4", "unknown")])])

    def reason():
        return denied(project.pull("built"), "vulnerabilities").partition(": ")[2].partition("; see ")[0]

    require(project, severity="low")
    assert reason() == f"CVE-2031-1 (critical) in {library} 2.14.1, and 2 more"
    began = refused_from(project, project.built)
    require(project, fixable=True)
    assert reason() == f"CVE-2031-2 (high) in {library} 2.14.1, fixed in 2.15.0"
    by_alias = {"vulnerability": "GHSA-aaaa-bbbb-cccc", "reason": "not reachable"}
    elsewhere = {"vulnerability": "CVE-2031-2", "packages": ["other"], "reason": "not reachable"}
    require(project, [by_alias, elsewhere])
    assert reason().startswith("CVE-2031-2") and refused_from(project, project.built) == began
    assert [one["excepted"] for one in report(project, project.built, "vulnerabilities")] == [True, False, False, False]

    # An exception with an end sets the time of the refusal in advance.
    until = datetime.datetime.now(datetime.timezone.utc).replace(microsecond=0) + datetime.timedelta(days=1)
    require(project, [by_alias, {**elsewhere, "packages": ["a?p"], "until": until.strftime("%Y-%m-%dT%H:%M:%SZ")}])
    assert (project.state(project.built), refused_from(project, project.built)) == ("grace", until)
    ok(project.pull("built"), 200)


def test_only_findings_of_a_later_database_have_a_grace_period(cluster, project, scanner, library):
    scanner.read(project.built, [component(library)])
    require(project, grace="7d")
    scanner.update_database({library: [finding("CVE-2031-5")]})
    project.wait_for_state(project.built, "grace")
    [(since,)] = cluster.query(
        "SELECT since FROM finding JOIN component c ON c.id = component_id WHERE name = %s", library)
    assert refused_from(project, project.built) == since + datetime.timedelta(days=7)
    known = project.push("known")
    scanner.read(known, [component(library, "2", [finding("CVE-2031-5")])])
    project.wait_for_state(known, "refused")
    scanner.update_database({library: []})
    for digest in (project.built, known):
        project.wait_for_state(digest, "passed")
        assert refused_from(project, digest) is None


@pytest.mark.parametrize("first, later, rule, state", [
    (("high", None), ("critical", None), {}, "refused"),
    (("high", None), ("high", "2"), {}, "refused"),
    (("high", "2"), ("critical", "2"), {"fixable": True}, "refused"),
    (("medium", None), ("critical", None), {}, "grace"),
    (("critical", None), ("critical", "2"), {"fixable": True}, "grace")])
def test_grace_begins_when_a_finding_violates_the_rule(cluster, project, scanner, library, first, later, rule, state):
    scanner.read(project.built, [component(library)])
    require(project, severity="high", grace="7d", **rule)
    scanner.update_database({library: [finding("CVE-2031-9", *first)]})
    cluster.query("UPDATE finding SET since = since - interval '8 days', reached_at = ARRAY("
                  "SELECT t - interval '8 days' FROM unnest(reached_at) t)"
                  " WHERE component_id = (SELECT id FROM component WHERE name = %s)", library)
    scanner.update_database({library: [finding("CVE-2031-9", *later)]})
    wait_until_idle(cluster)
    assert project.state(project.built) == state


def test_report_waits_for_the_keeper_after_the_findings_change(cluster, project, scanner, library):
    scanner.read(project.built, [component(library)])
    require(project)
    wait_until_idle(cluster)
    with without_keeper(cluster):
        scanner.update_database({library: [finding("CVE-2031-10")]})
        assert report(project, project.built)["policy"]["state"] == "waiting"
    project.wait_for_state(project.built, "refused")


def test_hold_placed_while_an_image_waits_for_its_scan_does_not_spare_it(cluster, project, scanner, library):
    require(project)
    new = project.push("new")
    wait_until_idle(cluster)
    denied(project.pull(new), "waiting")
    project.hold(new)
    scanner.read(new, [component(library, findings=[finding("CVE-2031-6")])])
    project.wait_for_state(new, "refused")
    denied(project.pull(new), "vulnerabilities")


def test_index_has_the_findings_and_the_worst_state_of_its_images(cluster, project, scanner, library):
    first, second, attestation = project.built, project.push("second"), attach(project, IN_TOTO)
    entries = [descriptor(ok(project.pull(one), 200).content, MANIFEST) for one in (first, second, attestation)]
    for entry in entries[1:]:  # an image cannot hide as an attestation
        entry["platform"] = {"os": "unknown", "architecture": "unknown"}
    content = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": entries}).encode()
    ok(project.registry.put_manifest(project.name, "index", content, INDEX), 201)
    index, shared = digest_of(content), component(library, "1", [finding("CVE-2031-7", "medium", "2")])
    scanner.read(first, [shared])
    require(project, unscanned="allow")
    ok(project.pull(index), 200)
    require(project)
    denied(project.pull(index), "waiting")
    assert report(project, index)["vulnerabilities"] is None

    scanner.read(second, [shared, component(library, "0", [finding("CVE-2031-8")])])
    project.wait_for_state(index, "refused")
    assert [report(project, one)["scan"]["state"] for one in (index, attestation)] == ["done", "unsupported"]
    assert report(project, index)["vulnerabilities"] == {
        "critical": 1, "high": 0, "medium": 1, "low": 0, "unknown": 0, "fixable": 1}
    for digest, status in ((first, 200), (attestation, 200), (second, 403), (index, 403)):
        ok(project.pull(digest), status)
    for excepted in (index, second):
        require(project, [{"digest": excepted, "reason": "rollback"}])
        assert [project.state(one) for one in (index, second)] == ["passed", "passed"]

    # The same data again writes no row.
    def row_versions():
        return cluster.query("SELECT m.ctid::text, t.ctid::text FROM manifest m "
                             "JOIN version_trust t ON t.manifest_id = m.id WHERE m.id >= %s ORDER BY m.id",
                             project.version_id(first))

    require(project)
    before = row_versions()
    scanner.update_database()
    cluster.query("SELECT trust_mark_account(NULL)")
    wait_until_idle(cluster)
    assert len(before) == 4 and row_versions() == before


def is_partial(project, tag):
    """The report, the list and the inventory must agree."""
    wait_until_idle(project.cluster)
    [listed] = project.owner.get(f"{project.path}/tags?q={tag}&include=trust")
    unscanned = project.owner.get(f"{project.path}/inventory?vulnerability=CVE-2031-1")["unscanned"]
    assert report(project, listed["digest"])["scan"]["partial"] == listed["trust"]["partial"] == (unscanned == 1)
    return unscanned == 1


@pytest.mark.parametrize("distro, cause", [
    ({}, "no /etc/os-release names the distribution"), ({"id": "ours", "versionID": "1"}, "does not cover ours 1"),
    ({"id": "ours", "idLike": ["debian"]}, None)])
def test_system_packages_of_an_unknown_distribution_are_unscanned(project, scanner, library, distro, cause):
    scanner.read(project.built, [component(library), component(library, type="npm")], distro)
    require(project)
    assert is_partial(project, "built") == (cause is not None)
    if cause:
        message = denied(project.pull("built"), "unscanned")
        assert "1 system package could not be checked" in message and cause in message
        require(project, unscanned="allow")
    ok(project.pull("built"), 200)


def test_coverage_of_a_distribution_follows_the_newest_database(cluster, project, scanner, library):
    distro, older = {"id": "debian", "versionID": library}, scanner.built_at
    scanner.read(project.built, [component(library)], distro, distro_covered=False)
    require(project)
    assert f"does not cover debian {library}" in denied(project.pull("built"), "unscanned")

    index = project.push_index("index", [project.built])
    project.wait_for_state(index, "refused")

    scanner.update_database(distro_covered=True)
    project.wait_for_state(index, "passed")
    newest, scanner.built_at = scanner.built_at, older
    late = project.push("late")
    scanner.read(late, [component(library)], distro, distro_covered=False)
    scanner.built_at = newest
    project.wait_for_state(late, "passed")


def test_unreadable_files_and_absent_platforms_are_reported_but_not_refused(project, scanner, library):
    require(project)
    entries = [descriptor(ok(project.pull("built", project.job), 200).content, MANIFEST)] + [
        {**descriptor(name.encode(), MANIFEST), "platform": {"os": os, "architecture": name}}
        for os, name in (("linux", "arm64"), ("unknown", "unknown"))]

    def push_index(listed):
        content = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": listed}).encode()
        ok(project.registry.put_manifest(project.name, "built", content, INDEX), 201)
        return digest_of(content)

    scanner.read(project.built, [component(library)], unreadable_files=2, unreadable_paths=["/a\n.jar"])
    scan = report(project, project.built)["scan"]
    assert (scan["unreadable_files"], scan["unreadable_paths"]) == (2, ["/a\\u000a.jar"])
    assert is_partial(project, "built")
    ok(project.pull("built"), 200)
    ok(project.owner.ask("POST", f"{project.path}/versions/{project.version_id(project.built)}/scan"), 202)
    scanner.read(project.built, [component(library)], unreadable_files=0)
    assert not is_partial(project, "built")

    scan = report(project, push_index(entries))["scan"]
    assert (scan["state"], scan["missing_platforms"]) == ("done", ["linux/arm64"]) and is_partial(project, "built")
    ok(project.pull("built"), 200)
    scan = report(project, push_index(entries[1:]))["scan"]
    assert (scan["state"], scan["missing_platforms"]) == ("waiting", ["linux/arm64"])
    ok(project.pull("built"), 200)


def test_findings_of_an_outdated_database_are_refused_until_they_are_matched_again(project, scanner, library):
    scanner.read(project.built, [component(library)])
    require(project, max_database_age="1d", unscanned="allow")
    assert "max_database_age_seconds" not in project.owner.get(project.policy_path)["vulnerabilities"]
    assert report(project, project.built)["policy"] == {"state": "passed", "violations": []}
    deadline = refused_from(project, project.built)
    assert deadline.timestamp() == datetime.datetime.fromisoformat(scanner.built_at).timestamp() + 86400
    scanner.update_database()
    wait_for("the deadline does not move", lambda: refused_from(project, project.built) > deadline)

    newest, scanner.built_at = scanner.built_at, "2020-01-01T00:00:00Z"
    old = project.push("old")
    scanner.read(old, [component(library, "0")])
    scanner.built_at = newest
    project.wait_for_state(old, "refused")
    assert "database of 2020-01-01, which is older than 1d" in denied(project.pull(old), "outdated")
    scanner.update_database()
    project.wait_for_state(old, "passed")
    for age in ("0h", "soon", 7):
        rule = {"severity": "high", "max_database_age": age}
        ok(project.owner.ask("PUT", project.policy_path, {"mode": "audit", "vulnerabilities": rule}), 422)


def test_oversized_index_is_not_called_clean(cluster, project, scanner):
    scanner.read(project.built)
    require(project)
    index = project.push_index("index", [project.built])
    project.wait_for_state(index, "passed")
    cluster.query("UPDATE manifest SET size = 17 << 20 WHERE id = %s RETURNING trust_mark(package_id, id)",
                  project.version_id(project.built))
    project.wait_for_state(index, "refused")
    assert "the index is too large" in denied(project.pull(index), "unscanned")
    scan = report(project, index)["scan"]
    assert (scan["state"], scan["error"]) == ("failed", "the index is too large; see the reports of its images")
    [tag] = project.owner.get(f"{project.path}/tags?q=index&include=trust")
    assert tag["trust"]["scan"] == "failed"
    assert project.owner.get(f"{project.path}/inventory?component=bash")["unscanned"] == 1


def test_either_signature_suffices_and_deleting_the_last_refuses(cluster, project, scanner):
    for name in ("release", "other"):
        project.add_signer(name)
    index = project.push_index("index", [project.built])
    scanner.verify(attach(project, BUNDLE, index), ["other"])
    scanner.verify(attach(project, BUNDLE, index), ["release"], "https://cyclonedx.org/bom")
    project.set_policy(workflows=None, signers=["release"])
    assert "not signed by release" in denied(project.pull(project.built), "signers")

    tag = index.replace(":", "-") + ".sig"
    bundle = attach(project, BUNDLE, index)
    for signature in (bundle, attach(project, SIMPLE_SIGNING, tag=tag)):
        scanner.verify(signature, ["release"])
    version = f"{project.path}/versions/{project.version_id(bundle)}"
    ok(project.owner.ask("DELETE", version), 204)
    wait_until_idle(cluster)
    ok(project.pull(project.built), 200)
    ok(project.registry.call("DELETE", f"/v2/{project.name}/manifests/{tag}"), 202)
    wait_until_idle(cluster)
    ok(project.pull(project.built), 200)  # the bundle's deletion is deferred
    ok(project.owner.ask("DELETE", f"{version}?dependents=revoke"), 204)
    wait_until_idle(cluster)
    for digest in (index, project.built):
        denied(project.pull(digest), "signers")
    ok(project.owner.ask("POST", f"{version}/restore"), 204)
    scanner.verify(bundle, ["release"])
    project.wait_for_state(project.built, "passed")


def test_vex_of_a_named_signer_excepts_the_named_components(cluster, project, scanner, library):
    for name in ("security", "other"):
        project.add_signer(name)
    scanner.read(project.built, [
        component(f"{library}-{n}", "1", [finding("CVE-2031-9")], purl=f"pkg:deb/{library}-{n}@1?arch=amd64")
        for n in "ab"])
    index = project.push_index("index", [project.built])
    require(project, vex=["security"])

    def state(signer, purl):
        job = scanner.take("verify", attach(project, BUNDLE, index))
        ids = [one["id"] for one in job["signers"] if one["name"] == signer]
        ok(job.finish(signers=ids, predicate_type="https://openvex.dev/ns", vex=[
            {"vulnerability": "CVE-2031-9", "status": "not_affected", "purls": [purl], "signers": ids}]), 204)
        wait_until_idle(cluster)

    state("other", f"pkg:deb/{library}-b")
    state("security", f"pkg:deb/{library}-a@1")
    assert f"in {library}-b 1; see" in denied(project.pull(index), "vulnerabilities")
    state("security", f"pkg:deb/{library}-b")
    assert [project.state(one) for one in (index, project.built)] == ["passed", "passed"]
