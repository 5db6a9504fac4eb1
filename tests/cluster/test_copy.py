"""Copying a version to another package. test_permissions.py covers the roles and scopes on both sides."""

import concurrent.futures
import json
import time

import pytest

from harness.client import new_shell  # noqa: F401
from harness.layers import push_version, tar_of
from harness.manifests import COSIGN, Package
from harness.people import Person, invalid, refused
from harness.policy import Jobs, Project, denied, new_signer
from harness.registry import CONFIG, INDEX, MANIFEST, descriptor, digest_of, ok
from harness.run import wait_for
from harness.scanner import SIGNATURE, Scanner, component
from harness.signing import Key, attach, simple_signing
from harness.upstream import Cache

SHARES_CLUSTER = True

TARGET = "user/packages/container/release"


class Source(Package):
    def __init__(self, cluster):
        super().__init__(cluster)
        self.target = f"{self.owner.login}/release"

    def copy(self, manifest, **body):
        return self.owner.ask("POST", f"{self.path}/versions/{self.versions()[manifest['digest']][0]}/copy",
                              {"package": self.target, **body})

    def target_tags(self):
        return {tag["name"]: tag["digest"] for tag in self.owner.get(f"{TARGET}/tags")}

    def signature(self, subject, *signers):
        layers = [{**descriptor(b"{}", COSIGN), "annotations": {"signer": signer}} for signer in signers]
        return self.put(MANIFEST, signature_tag(subject), config=descriptor(b"{}", CONFIG), layers=layers)["digest"]


def signature_tag(subject):
    return subject["digest"].replace(":", "-") + ".sig"


@pytest.fixture
def source(cluster):
    return Source(cluster)


@pytest.fixture
def project(cluster):
    jobs = Jobs(cluster)
    yield Project(cluster, jobs)
    jobs.close()


def copy_tag(registry, package, tag, target):
    """`package` is a path of the REST API."""
    version = ok(registry.call("GET", f"/api/v3/{package}/tags/{tag}"), 200).json()["version_id"]
    return registry.call("POST", f"/api/v3/{package}/versions/{version}/copy", json={"package": target, "tag": tag})


def events(cluster, version_id):
    return [row[0] for row in cluster.query(
        "SELECT detail FROM audit WHERE action = 'manifest.push' "
        "AND package_id = (SELECT package_id FROM manifest WHERE id = %s) ORDER BY id", version_id)]


def test_copy_has_platforms_and_attachments_and_is_idempotent(cluster, source):
    unrelated = set(source.versions())
    shared, other = source.image(), source.image()
    index = source.put(INDEX, "1.2", manifests=[shared, source.put(INDEX, None, manifests=[shared, other])])
    nested = source.refer(source.refer(other))
    source.put(INDEX, None, manifests=[index], subject=index)  # a cycle
    tags = {signature_tag(subject): source.signature(subject, "ci") for subject in (index, shared, nested)}
    for suffix in ".att", ".sbom":
        name = signature_tag(index).replace(".sig", suffix)
        tags[name] = source.image(name, "text/spdx")["digest"]

    result = ok(source.copy(index, tag="stable"), 201).json()
    assert source.owner.get(f"{TARGET}/versions/{result['version_id']}")["name"] == result["digest"] == index["digest"]
    assert source.target_tags() == {"stable": index["digest"], **tags}
    assert {version["name"] for version in source.owner.get(f"{TARGET}/versions")} == set(source.versions()) - unrelated
    assert source.registry.pull_image(source.target, other["digest"])[1] == [b"{}"]
    logged = events(cluster, result["version_id"])
    assert {(event["copied"], event["source"]) for event in logged} == {(True, source.name)}
    assert ok(source.copy(index, tag="stable"), 201).json() == result
    assert events(cluster, result["version_id"]) == logged


def test_copy_never_drops_a_signature_of_the_target(source):
    image = source.image()
    tag = signature_tag(image)
    for signers in ["ci"], ["ci", "release"]:
        signature = source.signature(image, *signers)
        assert ok(source.copy(image), 201).json()["kept_tags"] == []
        assert source.target_tags() == {tag: signature}
    source.signature(image, "ci", "test")
    assert ok(source.copy(image), 201).json()["kept_tags"] == [tag]
    assert source.target_tags() == {tag: signature}


def delete_copy(source, digest, dependents):
    [version] = [one["id"] for one in source.owner.get(f"{TARGET}/versions") if one["name"] == digest]
    ok(source.owner.ask("DELETE", f"{TARGET}/versions/{version}?dependents={dependents}&force=true"), 204)


def test_revoked_attachments_stay_revoked(cluster, source, packhouse):
    image = source.image("v1")
    revoked = sorted([source.signature(image, "stolen"), source.refer(image)["digest"]])
    ok(source.copy(image, tag="v1"), 201)
    delete_copy(source, image["digest"], "cascade")  # deletes the attachments without revoking them
    assert ok(source.copy(image, tag="v1"), 201).json()["revoked"] == []
    for digest in revoked:
        delete_copy(source, digest, "revoke")
    assert ok(source.copy(image, tag="v2"), 201).json()["revoked"] == revoked
    delete_copy(source, image["digest"], "cascade")
    extended = source.signature(image, "stolen", "new")
    assert f"{extended} was not copied" in packhouse.attempt(
        "copy", f"{source.name}:v1", source.target, PACKHOUSE_URL=cluster.url(),
        PACKHOUSE_TOKEN=source.owner.token).stderr
    assert [version["name"] for version in source.owner.get(f"{TARGET}/versions")] == [image["digest"]]
    replacement = source.signature(image, "new")
    ok(source.copy(image), 201)
    assert source.target_tags()[signature_tag(image)] == replacement


def test_rollback_after_a_cleanup_has_its_attachments(source):
    image = source.image()
    earlier, revoked, later = (source.refer(image)["digest"] for _ in range(3))
    signature = source.signature(image, "ci")
    for release in image, source.image():
        ok(source.copy(release, tag="stable"), 201)
    delete_copy(source, revoked, "revoke")
    for digest in earlier, image["digest"], later, signature:
        delete_copy(source, digest, "defer")
    assert ok(source.copy(image, tag="stable"), 201).json()["revoked"] == [revoked]
    assert {earlier, later, signature} < {version["name"] for version in source.owner.get(f"{TARGET}/versions")}


def test_client_asks_before_it_moves_a_tag(cluster, source, packhouse):
    first, second, third = (source.image(tag) for tag in "123")
    login = {"PACKHOUSE_URL": cluster.url(), "PACKHOUSE_TOKEN": source.owner.token}
    command = "copy", f"{source.name}:2", f"{source.target}:stable"
    ok(source.copy(first, tag="stable", base_digest=""), 201)
    refused(source.copy(second, tag="stable", base_digest=""), 409, "has changed")
    assert f"instead of {first['digest']}. Confirm with --yes" in packhouse.error(*command, **login)
    status, screen = packhouse.on_terminal(*command, prompt="Type yes", reply="yes", **login, meanwhile=lambda: ok(
        source.copy(third, tag="stable", base_digest=first["digest"]), 201))
    assert status == 1 and "has changed" in screen
    assert f"replacing {third['digest']}" in packhouse(*command, "--yes", **login)
    assert "replacing" not in packhouse(*command, **login)


def test_immutable_tag_refuses_the_copy(source):
    first, second = source.image(), source.image()
    source.signature(second, "ci")
    ok(source.copy(first, tag="v1"), 201)
    source.owner.do("PUT", f"{TARGET}/retention", {"fixed_tags": ["v*"]})
    refused(source.copy(second, tag="v1"), 403, "the tag v1 is immutable")
    ok(source.copy(first, tag="v1"), 201)
    assert source.target_tags() == {"v1": first["digest"]} and len(source.owner.get(f"{TARGET}/versions")) == 1


@pytest.mark.parametrize("quota", [{"size": 20000}, {"size": 30700}, {"versions": 1}], ids=str)
def test_quota_refuses_the_copy_and_no_version_is_stored(cluster, source, quota):
    org = f"org-{source.owner.login}"
    cluster.new_organization(org, source.owner.login)
    ok(cluster.admin("PUT", f"orgs/{org}/quota", quota), 200)
    time.sleep(1.05)  # workers remember for QUOTA_CACHE_MS that there was no quota
    image = descriptor(source.registry.push_image(source.name, "large", [bytes(30000)]), MANIFEST)
    signature = source.signature(image, "ci")
    refused(source.copy(image, package=f"{org}/app", tag="v1"), 403, "quota exceeded")
    for digest in image["digest"], signature:
        ok(source.registry.manifest(f"{org}/app", digest), 404)
    if "versions" in quota:
        unsigned = source.image()
        for tag in "fits", "adds-nothing":
            ok(source.copy(unsigned, package=f"{org}/app", tag=tag), 201)


def test_invalid_requests_create_nothing(cluster, source):
    image = source.image()
    for field, value in ("package", "web"), ("package", "a/b:1"), ("tag", ""), ("tag", "-x"), ("base_digest", "x"):
        invalid(source.copy(image, **{field: value}), field, "invalid")
    foreign = Source(cluster)
    [(version, _)] = foreign.versions().values()
    refused(source.owner.ask("POST", f"{source.path}/versions/{version}/copy", {"package": source.target}), 404)
    private, missing = (ok(source.copy(image, package=name), 403).text.replace(name, "")
                        for name in (foreign.name, foreign.target))
    assert private == missing
    subject = image
    for _ in range(32):
        subject = source.refer(subject)
    refused(source.copy(image), 409, "nested too deeply")
    source.owner.get(TARGET, 404)


def test_former_name_is_no_target(source):
    image = source.image()
    ok(source.copy(image), 201)
    source.owner.do("POST", f"{TARGET}/rename", {"name": "renamed"})
    refused(source.copy(image), 403, "has moved to")


def test_source_policy_exempts_no_pusher(project):
    target = f"{project.org}/release"
    project.set_policy(f"{project.path}/policy")
    manual = project.push("manual")
    project.registry.session.headers["User-Agent"] = "cosign/v2"
    for pusher in project.registry, project.job:
        ok(project.pull(manual, pusher), 200)
        refused(copy_tag(pusher, project.path, "manual", target), 403, "not pushed by an accepted workflow")

    # An image is no attachment, although it names an accepted image as its subject.
    attached = json.dumps({**project.pull(manual, project.job).json(),
                           "subject": descriptor(ok(project.pull("built"), 200).content, MANIFEST)}).encode()
    ok(project.registry.put_manifest(project.name, digest_of(attached), attached), 201)
    refused(copy_tag(project.job, project.path, "built", target), 403, f"/{project.version_id(digest_of(attached))}")
    project.owner.get(project.package_path("release"), 404)

    project.set_policy(f"{project.path}/policy", mode="audit")
    [warning] = ok(copy_tag(project.job, project.path, "manual", target), 201).json()["warnings"]
    assert warning.startswith("would be refused by the policy")


def test_only_force_moves_a_working_tag_to_a_refused_version(cluster, project, packhouse):
    """The owner who moves the tag is exempt from the policy."""
    target, path = f"{project.org}/release", project.package_path("release")
    login = {"PACKHOUSE_URL": cluster.url(), "PACKHOUSE_TOKEN": project.owner.token}
    good, bad = project.push("built", project.job, target), project.push("built")
    policy = {"packages": ["release"], "workflows": project.workflows, "exempt": [project.owner.login]}
    copy = "copy", f"{project.name}:built", target, "--yes"
    moves = copy, ("tag", "set", f"{target}:built", bad, "--yes"), ("tag", "rollback", f"{target}:built", "--yes")

    def tagged():
        return project.owner.get(f"{path}/tags/built")["digest"]

    project.owner.do("PUT", project.policy_path, {"mode": "audit", **policy})
    assert packhouse.json(*copy, **login)["pull_refusal"] is None and tagged() == bad
    project.owner.do("PUT", project.policy_path, {"mode": "enforce", **policy})
    for move in moves:
        assert "pull_refusal" not in ok(project.owner.ask("PUT", f"{path}/tags/built", {"digest": good}), 200).json()
        for words in [move] + [(*move, "--dry-run")] * (move != copy):
            message = packhouse.error(*words, **login)
            assert "not pushed by" in message and "force" in message and tagged() == good
        done = packhouse.attempt(*move, "--force", **login)
        assert done.returncode == 0 and "pulls are refused: not pushed by" in done.stderr and tagged() == bad

    # A tag that is new or already refused has no pulls to lose.
    worse = project.push("built")
    assert "not pushed by" in packhouse.error(*copy, "--check-policy", **login) and tagged() == bad
    assert packhouse.json(*copy, **login)["pull_refusal"]["rule"] == "workflows" and tagged() == worse
    assert ok(project.owner.ask("PUT", f"{path}/tags/new", {"digest": bad}), 201).json()["pull_refusal"]


def test_tag_does_not_move_to_an_index_with_a_blocked_platform(source):
    """The platform inherits the block of another index, so the new index itself is served."""
    good, platform = source.image("stable"), source.image()
    blocked = source.put(INDEX, None, manifests=[platform])
    ok(source.owner.ask("POST", "user/policy/blocks", {"images": [blocked["digest"]], "reason": "malware"}), 200, 201)
    index = source.put(INDEX, "next", manifests=[good, platform])
    ok(source.registry.manifest(source.name, "next"), 200)
    refused(source.owner.ask("PUT", f"{source.path}/tags/stable", {"digest": index["digest"]}), 409, "malware")


def test_copy_waits_for_the_verdict_before_it_moves_a_tag(start_cluster, packhouse):
    cluster = start_cluster(storage=1, workers=1)  # a scanner would affect the shared cluster
    source, scanner = Source(cluster), Scanner(cluster)
    scanner.poll()
    ok(source.owner.ask("PUT", "user/signers/ci", new_signer()), 201)
    old = digest_of(source.registry.push_image(source.target, "v1", [tar_of(("old", b""))]))
    source.owner.do("PUT", "user/policy", {"mode": "enforce", "packages": ["release"], "signers": ["ci"],
                                           "exceptions": [{"digest": old, "reason": "approved"}],
                                           "vulnerabilities": {"severity": "high", "unscanned": "refuse"}})
    digest = digest_of(source.registry.push_image(source.name, "v1", [tar_of(("file", b""))]))
    attach(source.registry, source.name, digest, [Key().sig_layer(simple_signing(digest))], "sig")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        copy = pool.submit(packhouse, "copy", f"{source.name}:v1", source.target, "--yes",
                           PACKHOUSE_URL=cluster.url(), PACKHOUSE_TOKEN=source.owner.token)
        wait_for("the copy is not stored",
                 lambda: copy.done() or digest in source.owner.ask("GET", f"{TARGET}/versions").text)
        assert source.target_tags()["v1"] == old
        refused(source.owner.ask("PUT", f"{TARGET}/tags/v1", {"digest": digest}), 409, "until the pull policy has")

        def scan():
            for job in scanner.jobs("read"):
                job.complete([component("libc")])
            for job in scanner.jobs("verify"):
                job.finish(signers=[one["id"] for one in job["signers"]], predicate_type=SIGNATURE)
            return copy.done()

        wait_for("the copy is still waiting", scan)
    assert "copied" in copy.result() and source.target_tags()["v1"] == digest
    cluster.stop()


def test_copying_job_is_not_the_builder(cluster, project):
    target = f"{project.org}/release"
    project.push("own", project.job, target)
    project.set_policy(packages=["release"])
    project.push_index("index", [project.push("manual")])
    for tag in "manual", "built", "index", "manual":
        ok(copy_tag(project.job, project.path, tag, target), 201)
        denied(project.reader.manifest(target, tag), "workflows")
    [(newest,)] = cluster.query("SELECT max(id) FROM audit")
    wait_for("the keeper has not read the log", lambda: cluster.query("SELECT done FROM trust_place")[0][0] >= newest)
    for tag in "manual", "built", "index":
        denied(project.reader.manifest(target, tag), "workflows")
    ok(project.reader.manifest(target, "own"), 200)


def test_audit_event_hides_the_source_of_another_owner(cluster, project):
    target = f"{project.owner.login}/app"
    result = ok(copy_tag(project.registry, project.path, "built", target), 201).json()
    assert project.name not in str(events(cluster, result["version_id"]))


def test_cache_is_a_source_once_it_has_everything_and_never_a_target(cluster, upstream):
    upstream.put_index("app", "v1")
    cache = Cache(cluster, upstream)
    registry, name, target = cache.owner.registry(), f"{cache.org}/app", f"{cache.owner.login}/app"
    path = f"orgs/{cache.org}/packages/container/app"
    with upstream.fault("/blobs/", status=404):
        children = ok(registry.manifest(name, "v1"), 200).json()["manifests"]
        refused(copy_tag(registry, path, "v1", target), 409, "pull all platforms")
    images = [registry.pull_image(name, child["digest"]) for child in children]
    wait_for("the copy is refused", lambda: copy_tag(registry, path, "v1", target).status_code == 201)
    assert [registry.pull_image(target, child["digest"]) for child in children] == images
    refused(copy_tag(registry, path, "v1", f"{cache.org}/other"), 403, "pull-through cache")


def test_client_copies_and_compares_across_packages(cluster, packhouse):
    owner = Person(cluster)
    staging, release = f"{owner.login}/staging/web", f"{owner.login}/web"
    login = {"PACKHOUSE_URL": cluster.url(), "PACKHOUSE_TOKEN": owner.token}
    for tag in "1", "2":
        push_version(owner.registry(), staging, tag, [(tar_of((f"file-{tag}", b"")), {})])
    assert f"to {release}:1" in packhouse("copy", f"{staging}:1", release, **login)
    packhouse("version", "delete", f"{staging}:1", "--yes", **login)
    files = packhouse.json("compare", f"{release}:1", f"{staging}:2", **login)["files"]["items"]
    assert [(file["type"], file["path"]) for file in files] == [("removed", "/file-1"), ("added", "/file-2")]
    assert "packhouse copy" in packhouse.error("tag", "set", f"{release}:2", f"{staging}:2", **login)
    digest = packhouse.json("copy", f"{staging}:2", f"{release}:stable", **login)["digest"]
    assert "without a tag" in packhouse("copy", f"{staging}@{digest}", release, **login)
    for target in f"{release}:", f"{release}@{digest}", "web":
        assert "OWNER/NAME" in packhouse.error("copy", f"{staging}:2", target, **login)
    assert owner.registry().tags(release) == ["1", "stable"]


def test_comparison_needs_access_to_the_base_package(cluster, source):
    other = Source(cluster)
    [(head, _)], [(base, _)] = source.versions().values(), other.versions().values()

    def compare(resource, package, status):
        return source.owner.get(f"{source.path}/versions/{head}/{resource}?base={base}&base_package={package}", status)

    for resource in "comparison", "file-changes":
        assert compare(resource, other.name, 404) == compare(resource, other.target, 404)
        compare(resource, source.name, 404)
    other.owner.do("PUT", f"{other.path}/visibility", {"visibility": "public"})
    compare("comparison", other.name, 200)
