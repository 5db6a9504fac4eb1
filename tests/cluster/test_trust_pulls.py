"""What a pull policy does to requests for manifests."""

import collections
import concurrent.futures
import contextlib
import functools
import json
import re
import threading
import time

import pytest

from harness.people import Person, enroll
from harness.policy import Jobs, Project, denied, without_keeper
from harness.registry import INDEX, MANIFEST, Registry, descriptor, digest_of, manifest_of, ok, random_bytes
from harness.run import wait_for
from harness.scanner import SIGNATURE, Scanner, component, finding
from harness.signing import Key, attach, simple_signing, statement
from harness.upstream import Cache

REFUSALS = 'packhouse_gateway_policy_refusals_total{mode="%s"}'
BUNDLE = "application/vnd.dev.sigstore.bundle.v0.3+json"
SLSA = "https://slsa.dev/provenance/v1"
KEY = Key()
CRANE = "crane/0.21.6 go-containerregistry/v0.21.6"


@pytest.fixture(scope="module")
def cluster(start_cluster):
    """Not shared, because these tests stop the keeper and act as the scanner."""
    made = start_cluster(storage=1, workers=1, settings={"gateway.remote_networks": "127.0.0.1",
                                                         "gateway.sparse_indexes": "on",
                                                         "gateway.policy_wait": "2m",
                                                         "keeper.downloads_interval": "500ms"})
    yield made
    made.stop()


@pytest.fixture(scope="module")
def jobs(cluster):
    with contextlib.closing(Jobs(cluster)) as issuer:
        yield issuer


@pytest.fixture
def project(cluster, jobs):
    """`.manual` is an image that the owner has pushed."""
    made = Project(cluster, jobs)
    made.manual = made.push("manual")
    return made


@pytest.fixture
def scanner(cluster):
    made = Scanner(cluster)
    yield made
    made.remove()


def get(project, reference, registry=None, method="GET", **headers):
    return (registry or project.reader).call(method, f"/v2/{project.name}/manifests/{reference}", headers=headers)


def replace_policy(project, **fields):
    """Unlike set_policy(), does not wait for the keeper."""
    body = {"mode": "enforce", "workflows": project.workflows, **fields}
    ok(project.owner.ask("PUT", project.policy_path, body), 200)


def bundle_for(project, digest):
    """Pushes the blobs of a signature in cosign's bundle format, and returns its manifest."""
    subject, signature = ok(project.pull(digest, project.job), 200), random_bytes(50)
    for blob in (b"{}", signature):
        project.registry.push_blob(project.name, blob)
    return json.dumps({"schemaVersion": 2, "mediaType": MANIFEST, "artifactType": BUNDLE,
                       "subject": descriptor(subject.content, subject.headers["Content-Type"]),
                       "config": descriptor(b"{}", "application/vnd.oci.empty.v1+json"),
                       "layers": [descriptor(signature, BUNDLE)]}).encode()


def test_only_the_image_of_an_accepted_job_is_served(cluster, project):
    project.set_policy()
    project.wait_for_state(project.built, "passed")
    assert "Warning" not in ok(project.pull("built"), 200).headers
    before = cluster.metrics()[REFUSALS % "enforce"]
    page = project.owner.get(f"{project.path}/versions/{project.version_id(project.manual)}")["html_url"]
    for reference in ("manual", project.manual):
        message = denied(project.pull(reference), "workflows")
        assert message.startswith(f"refused by the policy of {project.org}: not pushed by an accepted workflow")
        assert message.endswith(f"; see {page}") and "source" not in message
    assert cluster.metrics()[REFUSALS % "enforce"] == before + 2
    # Pushing the same image again does not change its origin.
    ok(project.job.put_manifest(project.name, "promoted", ok(project.pull("manual", project.job), 200).content), 201)
    project.wait_for_state(project.push("next", project.job), "passed")
    ok(project.pull("next"), 200)
    denied(project.pull("promoted"), "workflows")


def test_claims_of_gitlab_can_be_required(project):
    claims = {"ci_config_ref_uri": "gitlab.example.org/acme/app//.gitlab-ci.yml@refs/tags/v1", "ref_type": "tag",
              "ref_protected": "true"}
    project.set_policy(workflows=[{"repository": project.repository, "match": claims}])
    project.wait_for_state(project.push("good", project.job_with(**claims)), "passed")
    project.wait_for_state(project.push("bad", project.job_with(**{**claims, "ref_protected": "false"})), "refused")


def test_head_and_not_modified_are_served_and_a_refusal_is_no_download(cluster, project):
    project.set_policy()
    project.wait_for_state(project.built, "passed")
    denied(project.pull("manual"), "workflows")
    assert ok(get(project, "manual", method="HEAD"), 200).headers["Docker-Content-Digest"] == project.manual
    ok(get(project, "manual", **{"If-None-Match": f'"{project.manual}"'}), 304)
    ok(project.pull("built"), 200)

    def downloads(digest):
        return project.owner.get(f"{project.path}/versions/{project.version_id(digest)}")["download_count"]

    wait_for("the download is not counted", lambda: downloads(project.built) == 1)
    assert downloads(project.manual) == 0


def test_audit_mode_serves_with_a_warning(cluster, project):
    project.set_policy(mode="audit")
    project.wait_for_state(project.manual, "audit")
    before = cluster.metrics()[REFUSALS % "audit"]
    answer = ok(project.pull("manual"), 200)
    assert answer.headers["Warning"].startswith(f'299 - "would be refused by the policy of {project.org}: not pushed')
    assert cluster.metrics()[REFUSALS % "audit"] == before + 1
    wait_for("the access log has no mark", lambda: re.search(
        f"{project.name}/manifests/manual.* status=200 .* policy=audit$", cluster.log("gateway-1"), re.M))


def test_policies_of_owner_and_package_apply_independently(cluster, project):
    project.set_policy(mode="audit")
    project.set_policy(f"{project.path}/policy")
    assert f"policy of {project.name}: " in denied(project.pull("manual"), "workflows", "package")
    project.set_policy(f"{project.path}/policy", exempt=[project.owner.login])
    assert "Warning" in ok(project.pull("manual"), 200).headers
    project.set_policy()
    denied(project.pull("manual"), "workflows")
    project.set_policy(packages=["prod/*"])
    ok(project.pull("manual"), 200)
    other = f"{project.org}/prod/new"
    project.push("1", name=other)
    assert "/container/prod%2Fnew/" in ok(project.reader.manifest(other, "1"), 403).text


def test_callers_that_are_always_served(cluster, project):
    reader = Person(cluster)
    enroll(cluster, project.org, reader.login)
    ok(project.owner.ask("PUT", f"{project.path}/visibility", {"visibility": "public"}))
    project.set_policy()

    def pull(registry, agent="docker/27.0"):
        """As real clients do, with a bearer token that can only pull."""
        token = ok(registry.call("GET", f"/token?scope=repository:{project.name}:pull"), 200).json()["token"]
        return get(project, "manual", cluster.anonymous(), **{"Authorization": f"Bearer {token}", "User-Agent": agent})

    ok(pull(project.job), 200)
    denied(pull(project.job_with(access="read")), "workflows")
    agent = "cosign/v3.0.4 (linux; amd64)"
    ok(pull(project.registry, agent), 200)
    for registry in (reader.registry(), project.reader, cluster.anonymous()):
        denied(pull(registry, agent), "workflows")
    project.set_policy(exempt=[reader.login])
    ok(pull(reader.registry()), 200)
    denied(pull(project.registry), "workflows")


def test_account_reads_back_what_it_has_just_pushed(cluster, project):
    colleague = Person(cluster)
    enroll(cluster, project.org, colleague.login, "admin")
    other = colleague.registry()
    for registry in (other, project.registry, project.reader):
        registry.session.headers["User-Agent"] = CRANE
    project.set_policy()
    new = project.push("new")

    def head(registry, actions):
        token = ok(registry.call("GET", f"/token?scope=repository:{project.name}:{actions}"), 200).json()["token"]
        ok(get(project, new, cluster.anonymous(), "HEAD", Authorization=f"Bearer {token}"), 200)

    content = ok(project.pull("new", project.registry), 200).content
    denied(project.pull("manual", project.registry), "workflows")
    denied(project.pull(new, project.reader), "workflows")
    head(other, "pull")
    ok(get(project, new, other, "HEAD"), 200)
    denied(project.pull(new, other), "workflows")
    # The manifest is already stored. Some clients send it again, and others only check that it exists.
    for push in (lambda: ok(other.put_manifest(project.name, new, content), 201), lambda: head(other, "pull,push")):
        cluster.query("UPDATE recent_push SET until = until - interval '1 hour'")
        denied(project.pull(new, other), "workflows")
        push()
        ok(project.pull(new, other), 200)
        denied(project.pull(new, project.registry), "workflows")
    assert not cluster.query("SELECT FROM recent_push WHERE until <= now()")


def test_only_tools_that_sign_or_assemble_read_back_a_push(project):
    project.set_policy()
    new = project.push("new")
    for agent in (CRANE, "go-containerregistry/v0.20.2", "notation/1.3.2", "oras/1.2.3", "regclient/regctl (v0.9.0)",
                  "buildkit/v0.25", "containerd/2.2.3+unknown", "Docker-Client/28.2.2 (linux)", "Buildah/1.28.2"):
        ok(get(project, "new", project.registry, **{"User-Agent": agent}), 200)
    for agent in (None, "containerd/v2.1.4", "containerd/1.6.20~ds1", "cri-o/1.33.0 go/go1.24 os/linux arch/amd64",
                  "containers/5.23.1 (github.com/containers/image)",
                  "docker/28.2.2 containerd-client/2.1.1+unknown UpstreamClient(Docker-Client/28.2.2 \\(linux\\))"):
        for reference in ("new", new):
            message = denied(get(project, reference, project.registry, **{"User-Agent": agent}), "workflows")
            assert "use crane, buildx or buildah" in message
    for refusal in (project.pull("manual", project.registry), project.pull("new")):
        assert "crane" not in denied(refusal, "workflows")


def test_job_of_an_exempt_user_is_not_exempt(cluster, jobs):
    user = Person(cluster, ("write:packages", "repo"))
    ok(user.ask("POST", "user/repos", {"name": "source", "private": True}), 201)
    name, repository = f"{user.login}/app", f"{user.login}/source"
    Registry(cluster.url(), "job", jobs.registry_token(repository)).push_image(name, "1", [random_bytes(100)])
    ok(user.ask("PUT", "user/policy", {"mode": "enforce", "exempt": [user.login], "workflows": [
        {"repository": repository, "match": {"ref": "refs/heads/main"}}]}), 200)
    job = Registry(cluster.url(), "job", jobs.registry_token(repository, "read"))
    wait_for("the job is served", lambda: job.manifest(name, "1").status_code == 403)
    assert f"/users/{user.login}/packages/" in job.manifest(name, "1").text
    ok(user.registry().manifest(name, "1"), 200)
    # Nor does the job's push count as the user's.
    ok(user.ask("PUT", "user/policy", {"mode": "enforce", "workflows": [
        {"repository": repository, "match": {"ref": "refs/heads/main"}}]}), 200)
    Registry(cluster.url(), "job", jobs.registry_token(repository)).push_image(name, "2", [random_bytes(100)])
    denied(user.registry().manifest(name, "2"), "workflows")


def test_attachments_are_known_by_their_content(cluster, project):
    project.set_policy()
    subject = descriptor(ok(project.pull("manual", project.job), 200).content, MANIFEST)
    signature_tag, attestation_tag = (project.manual.replace(":", "-") + suffix for suffix in (".sig", ".att"))
    bundle = bundle_for(project, project.manual)
    for blob in (b"config", b"layer"):
        project.registry.push_blob(project.name, blob)
    image = manifest_of(b"config", [b"layer"], subject=subject)
    hidden = manifest_of(b"config", [b"layer"])
    index = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": [
        {**descriptor(hidden, MANIFEST), "platform": {"os": "unknown", "architecture": "unknown"},
         "annotations": {"vnd.docker.reference.type": "attestation-manifest",
                         "vnd.docker.reference.digest": project.manual}}]}).encode()

    def check():
        for reference in (signature_tag, digest_of(bundle)):
            ok(project.pull(reference), 200)
        for reference in ("latest", attestation_tag, digest_of(image), digest_of(hidden)):
            ok(project.pull(reference), 403)

    with without_keeper(cluster):
        for reference, manifest in ((signature_tag, bundle), ("latest", bundle), (attestation_tag, image),
                                    (digest_of(hidden), hidden)):
            ok(project.registry.put_manifest(project.name, reference, manifest), 201)
        ok(project.registry.put_manifest(project.name, "index", index, INDEX), 201)
        check()
    project.wait_for_state(digest_of(index), "refused")
    project.wait_for_state(digest_of(bundle), "refused")  # under the tag `latest`
    check()


def test_looser_policy_applies_at_the_next_request(cluster, project):
    index = project.push_index("index", [project.manual])
    project.set_policy()
    with without_keeper(cluster):
        ok(project.pull(project.push("unseen")), 403)
        replace_policy(project, exceptions=[{"digest": index, "reason": "rollback"}])
        ok(project.pull("index"), 200)
        ok(project.pull("manual"), 200)
        ok(project.pull("unseen"), 403)
        replace_policy(project, exceptions=[{"digest": index, "reason": "over", "until": "2020-01-01T00:00:00Z"}])
        denied(project.pull("index"), "workflows")
        replace_policy(project, mode="audit")
        assert "Warning" in ok(project.pull("index"), 200).headers
        ok(project.owner.ask("DELETE", project.policy_path), 204)
        assert "Warning" not in ok(project.pull("unseen"), 200).headers
        assert project.state(index) == "none"


def test_only_a_container_that_started_before_the_refusal_is_spared(cluster, project):
    pending, late, restored, part, platform, sibling = (project.push(f"v{n}") for n in range(6))
    index, by_platform = project.push_index("index", [part]), project.push_index("other", [platform, sibling])
    project.hold(project.manual, index, platform)
    project.hold(pending, started=False)
    version = f"{project.path}/versions/{project.version_id(restored)}"
    ok(project.owner.ask("DELETE", version), 204)
    ok(project.owner.ask("POST", f"{version}/restore"), 204)
    project.hold(restored, cluster="restored")
    project.set_policy()
    project.hold(late)
    project.hold(project.manual, started=False)  # the pod has moved to another node
    since = {hold["digest"]: hold["since"] for hold in project.owner.get(f"{project.path}/holds")}
    assert since[pending] is None and since[project.manual] and since[late]
    wrapper = project.push_index("wrapper", [project.manual])
    for digest in (project.manual, index, part, by_platform, platform):
        project.wait_for_state(digest, "spared")
        ok(project.pull(digest), 200)
    project.hold(pending)
    project.set_policy(exceptions=[{"vulnerability": "CVE-2021-44228", "reason": "an unrelated change"}])
    for digest in (pending, late, restored, sibling, wrapper):
        project.wait_for_state(digest, "refused")
        denied(project.pull(digest), "workflows")
    project.set_policy(spare_running=False)
    denied(project.pull("manual"), "workflows")
    project.set_policy()
    ok(project.pull("manual"), 200)
    ok(project.owner.ask("DELETE", f"{project.path}/holds/production"), 204)
    denied(project.pull("manual"), "workflows")


def move(project, action, **body):
    """Renames or transfers the project's package, and follows it."""
    ok(project.owner.ask("POST", f"{project.path}/{action}", body))
    project.org, name = body.get("new_owner", project.org), body.get("name", project.name.partition("/")[2])
    project.name, project.path = f"{project.org}/{name}", project.package_path(name)


def assert_states(project, **states):
    """Each keyword is a state, and its value lists the digests that reach it."""
    for state, digests in states.items():
        for digest in digests:
            project.wait_for_state(digest, state)
            ok(project.pull(digest), 403 if state == "refused" else 200)


@pytest.mark.parametrize("start", ["uncovered", "excepted"])
def test_hold_counts_only_from_the_rename_under_a_policy(cluster, project, start):
    project.hold(project.manual, project.built)
    exception = {"digest": project.manual, "packages": ["app*"], "reason": "an experiment"}
    fields = {"packages": ["prod/*"]} if start == "uncovered" else {"exceptions": [exception]}
    project.set_policy(**fields)
    with without_keeper(cluster):
        move(project, "rename", name="prod/app")
        project.hold(project.manual, cluster="before-the-keeper")
        denied(project.pull("manual"), "workflows")
        move(project, "rename", name="prod/again")
        replace_policy(project, **fields, exempt=[Person(cluster).login])
    assert_states(project, refused=[project.manual], passed=[project.built])
    project.set_policy(**fields, workflows=[{"repository": project.repository, "match": {"ref": "other"}}])
    move(project, "rename", name="prod/last")
    assert_states(project, refused=[project.manual], spared=[project.built])


def test_hold_does_not_survive_a_transfer_under_a_policy(cluster, project):
    target = f"{project.org}-target"
    cluster.new_organization(target, project.owner.login)
    project.hold(project.manual)
    project.set_policy(f"orgs/{target}/policy", workflows=[{"repository": "linked"}])
    # The first owner's exception ends after the transfer, but before the keeper sees it.
    project.set_policy(exceptions=[{"digest": project.manual, "until": "2999-01-01T00:00:00Z", "reason": "mine"}])
    with without_keeper(cluster):
        move(project, "transfer", new_owner=target)
        cluster.query("UPDATE version_trust SET violations = jsonb_set(violations, '{0,from}', to_jsonb(now())) "
                      "WHERE manifest_id = %s", project.version_id(project.manual))
    assert_states(project, refused=[project.manual])


def test_hold_does_not_spare_what_is_restored_under_a_new_policy(project):
    running = project.push("running")
    project.hold(project.manual, running)
    hidden, seen = (f"{project.path}/versions/{project.version_id(one)}" for one in (project.manual, running))
    ok(project.owner.ask("DELETE", f"{hidden}?force=true"), 204)
    project.set_policy()
    ok(project.owner.ask("DELETE", f"{seen}?force=true"), 204)
    for version in (hidden, seen):
        ok(project.owner.ask("POST", f"{version}/restore"), 204)
    assert_states(project, refused=[project.manual], spared=[running])
    ok(project.owner.ask("DELETE", project.policy_path), 204)
    ok(project.owner.ask("DELETE", f"{project.path}?force=true"), 204)
    project.set_policy()
    ok(project.owner.ask("POST", f"{project.path}/restore"), 204)
    assert_states(project, refused=[running])


def test_hold_does_not_survive_a_link_to_another_repository(project):
    project.set_policy(workflows=[{"repository": "linked"}])
    project.hold(project.built)
    ok(project.owner.ask("DELETE", f"{project.path}/repository"))
    assert_states(project, spared=[project.built])
    ok(project.owner.ask("POST", f"orgs/{project.org}/repos", {"name": "other", "private": True}), 201)
    ok(project.owner.ask("PUT", f"{project.path}/repository", {"repository": f"{project.org}/other"}))
    assert_states(project, refused=[project.built])


def test_hold_does_not_cover_what_was_not_scanned_or_not_pushed_yet(project, scanner):
    bad = [component("held-early", findings=[finding("CVE-2030-7")])]
    project.set_policy(workflows=None, vulnerabilities={"severity": "high", "unscanned": "allow"})
    early = project.push("early")
    wrapper = project.push_index("wrapper", [project.built, early])
    for blob in (b"config", b"late"):
        project.registry.push_blob(project.name, blob)
    late = manifest_of(b"config", [b"late"])
    sparse = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": [descriptor(late, MANIFEST)]}).encode()
    ok(project.registry.put_manifest(project.name, "sparse", sparse, INDEX), 201)
    scanner.read(project.built, [component("held-clean")])
    assert_states(project, waiting=[early, wrapper], passed=[project.built])
    project.hold(project.built, early, digest_of(sparse), digest_of(late))
    ok(project.registry.put_manifest(project.name, digest_of(late), late), 201)
    for digest in (early, digest_of(late)):
        scanner.read(digest, bad)
    assert_states(project, refused=[early, wrapper, digest_of(late), digest_of(sparse)])


def test_hold_does_not_outlast_an_exception(project):
    project.set_policy()
    project.hold(project.manual)
    for seconds, state in ((3600, "grace"), (0, "refused")):
        until = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + seconds + 1))
        project.set_policy(exceptions=[{"digest": project.manual, "reason": "a fix is due", "until": until}])
        assert_states(project, **{state: [project.manual]})
    project.set_policy()
    assert_states(project, refused=[project.manual])


LATER = {"reason": "a fix is due", "until": "2999-01-01T00:00:00Z"}


@pytest.mark.parametrize("end", ["backdated", "deleted", "replaced"])
def test_hold_does_not_outlast_an_exception_that_ends_early(project, end):
    older = project.push("older")
    project.hold(older)
    exceptions = [{"digest": digest, **LATER} for digest in (project.manual, older)]
    project.set_policy(exceptions=exceptions)
    project.hold(project.manual)
    policy = {"mode": "enforce", "workflows": project.workflows, "exceptions": {
        "backdated": [{**one, "until": "2020-01-01T00:00:00Z"} for one in exceptions], "deleted": [],
        "replaced": [{"digest": digest_of(other), **LATER} for other in (b"1", b"2")]}[end]}
    preview = ok(project.owner.ask("POST", f"{project.policy_path}/preview", {"policy": policy}), 200).json()
    assert [image["action"] for image in preview["images"]] == ["refuse", "spare"]
    project.set_policy(**policy)
    assert [project.pull(tag).status_code for tag in ("manual", "older")] == [403, 200]


@pytest.mark.parametrize("expired", [False, True])
def test_hold_of_a_named_account_outlasts_a_deleted_exception(cluster, project, expired):
    named = {"hold_accounts": [project.owner.login]}
    project.set_policy(**named, exceptions=[{"digest": project.manual, **LATER}])
    project.hold(project.manual)
    if expired:
        cluster.query("UPDATE version_trust SET violations = jsonb_set(violations, '{0,from}', to_jsonb(now())) "
                      "WHERE manifest_id = %s", project.version_id(project.manual))
    project.set_policy(**named)
    ok(project.pull("manual"), 200)
    project.set_policy()
    denied(project.pull("manual"), "workflows")


def test_exception_of_a_vulnerability_ends_holds_only_when_it_is_withdrawn(project, scanner):
    def require(severity, *excepted):
        project.set_policy(workflows=None, vulnerabilities={"severity": severity},
                           exceptions=[{"vulnerability": f"CVE-2033-{n}", **LATER} for n in excepted])

    scanner.read(project.built, [component("kept", findings=[finding("CVE-2033-1"), finding("CVE-2033-3", "low")])])
    scanner.read(project.manual, [component("withdrawn", findings=[finding("CVE-2033-2")])])
    require("high", 1, 2)
    project.hold(project.built, project.manual)
    require("high", 1)
    denied(project.pull("manual"), "vulnerabilities")
    require("low", 1)
    assert_states(project, spared=[project.built], refused=[project.manual])


def test_violation_begins_at_a_policy_change_during_the_keepers_transaction(cluster, project):
    project.set_policy()
    with without_keeper(cluster), contextlib.closing(cluster.database()) as keeper, keeper.cursor() as cursor:
        cursor.execute("BEGIN")
        project.hold(project.built)
        replace_policy(project, workflows=[{"repository": project.repository, "match": {"ref": "other"}}])
        for _ in range(2):
            cursor.execute("SELECT verdict_store(m, 'image') FROM manifest m WHERE id = %s",
                           [project.version_id(project.built)])
        cursor.execute("COMMIT")
        ok(project.pull("built"), 200)


def test_holds_from_audit_mode_count_only_for_named_accounts(cluster, project):
    reporter = Person(cluster)
    enroll(cluster, project.org, reporter.login)
    project.hold(project.manual)
    project.set_policy(mode="audit")
    claimed, reported = project.push("claimed"), project.push("reported")
    project.hold(claimed, reported)
    assert_states(project, spared=[project.manual], audit=[claimed, reported])
    project.set_policy()
    assert_states(project, spared=[project.manual], refused=[claimed, reported])

    project.set_policy(mode="audit", hold_accounts=[reporter.login])
    ok(reporter.ask("PUT", f"{project.path}/holds/production", {"digests": [reported]}), 200)
    project.set_policy(**project.owner.get(project.policy_path) | {"mode": "enforce"})
    assert project.owner.get(project.policy_path)["hold_accounts"] == [reporter.login]
    assert_states(project, spared=[reported], refused=[project.manual, claimed])
    unknown = {"mode": "audit", "hold_accounts": ["nobody-at-all"]}
    assert "hold_accounts" in ok(project.owner.ask("PUT", project.policy_path, unknown), 422).text


def test_policy_applies_to_a_former_name(cluster, project):
    former, running, org = project.name, project.push("running"), project.org
    project.hold(running)
    move(project, "rename", name="web")
    project.set_policy(packages=["other"])
    ok(project.registry.manifest(former, "manual"), 200)

    def check(current):
        assert f"former name of {project.name})" in denied(project.registry.manifest(former, "manual"), "workflows")
        for name, tag in ((former, "built"), (former, "running"), (project.name, "manual")):
            assert "Warning" not in ok(project.registry.manifest(name, tag), 200).headers
        [listed] = project.owner.get(f"{project.policy_path}/violations")["former_names"]
        assert (listed["name"], listed["package"], listed["complete"]) == (former, current, current is not None)
        assert [(one["digest"], one["policy"]["state"]) for one in listed["matches"]] == (
            [(running, "spared"), (project.manual, "refused")] if current else [])

    project.set_policy(packages=["app"])
    check(project.name)
    cluster.new_organization(f"{org}-target", project.owner.login)
    move(project, "transfer", new_owner=f"{org}-target")
    check(None)
    project.set_policy(packages=["app"], mode="audit")
    assert "would be refused" in ok(project.registry.manifest(former, "manual"), 200).headers["Warning"]
    for fields in ({"exempt": [project.owner.login]}, {"exceptions": [{"digest": project.manual, "reason": "known"}]}):
        project.set_policy(packages=["app"], **fields)
        ok(project.registry.manifest(former, "manual"), 200)


@pytest.mark.parametrize("rule, predicate", [("signers", SIGNATURE),
                                             pytest.param("provenance", SLSA, marks=pytest.mark.large)])
def test_former_name_accepts_a_signature_that_the_new_owner_verifies(cluster, project, scanner, rule, predicate):
    former, org, target = project.name, project.org, f"{project.org}-target"
    project.add_signer("release")
    project.set_policy(workflows=None, **{rule: ["release"]})
    bundle = bundle_for(project, project.manual)
    ok(project.registry.put_manifest(project.name, digest_of(bundle), bundle), 201)
    scanner.verify(digest_of(bundle), predicate_type=predicate)
    cluster.new_organization(target, project.owner.login)
    key = project.owner.get(f"orgs/{org}/signers/release")["public_key"]
    ok(project.owner.ask("PUT", f"orgs/{target}/signers/same", {"type": "key", "public_key": key}), 201)
    move(project, "transfer", new_owner=target)
    scanner.verify(digest_of(bundle), predicate_type=predicate)
    for reference in ("manual", digest_of(bundle)):
        ok(project.registry.manifest(former, reference), 200)
    denied(project.registry.manifest(former, "built"), rule)


def test_provenance_and_signers_are_separate_rules(cluster, project, scanner):
    project.add_signer("ci")
    project.add_signer("release")
    assert "no signer" in ok(project.owner.ask("PUT", project.policy_path, {"mode": "audit", "provenance": ["x"]}),
                             422).text
    ok(project.owner.ask("PUT", project.policy_path, {"mode": "off", "provenance": ["ci"]}), 422)
    project.set_policy(workflows=None, provenance=["ci"])
    assert [name for name in project.owner.get(project.policy_path) if "provenance" in name] == ["provenance"]
    ok(project.owner.ask("DELETE", f"orgs/{project.org}/signers/ci"), 409)

    def push_bundle():
        bundle = bundle_for(project, project.manual)
        ok(project.registry.put_manifest(project.name, digest_of(bundle), bundle), 201)
        return digest_of(bundle)

    for signer, predicate in (("ci", SIGNATURE), ("ci", "https://spdx.dev/Document"), ("release", SLSA)):
        scanner.verify(push_bundle(), [signer], predicate)
        project.wait_for_state(project.manual, "refused")
        assert "no provenance signed by ci" in denied(project.pull("manual"), "provenance")
    with without_keeper(cluster):
        digest = push_bundle()
        denied(project.pull("manual"), "waiting")
        assert project.state(project.manual) == "waiting"
    scanner.verify(digest, ["ci"], SLSA)
    project.wait_for_state(project.manual, "passed")
    ok(project.pull("manual"), 200)
    project.set_policy(workflows=None, provenance=["ci"], signers=["release"])
    assert "provenance" not in denied(project.pull("manual"), "signers")


def test_passing_pull_sends_no_more_statements_than_without_a_policy(cluster, project):
    def statements(tag):
        """{statement: executions per GET}. Rounding removes the gateway's periodic statements."""
        start, pulls = len(cluster.log("postgres")), 100
        for _ in range(pulls):
            project.pull(tag)
        log = cluster.log("postgres")[start:]
        sent = re.findall(r"^gateway-1/\d+ \S+ LOG: +(?:execute \S+|statement:) (.*)", log, re.M)
        return {text: round(n / pulls) for text, n in collections.Counter(sent).items() if round(n / pulls)}

    with cluster.database(superuser=True).cursor() as cursor:
        cursor.execute("ALTER SYSTEM SET log_line_prefix = '%a '")
        cursor.execute("ALTER SYSTEM SET log_statement = 'all'")
        cursor.execute("SELECT pg_reload_conf()")
        wait_for("statements are not logged", lambda: statements("built"))
        plain = statements("built")
        project.set_policy()
        project.wait_for_state(project.built, "passed")
        passing, failing = statements("built"), statements("manual")
        cursor.execute("ALTER SYSTEM RESET log_statement")
        cursor.execute("SELECT pg_reload_conf()")
    assert plain and passing == plain
    expected = {**plain, "SELECT * FROM inspection_for_pull($1)": 1}
    [extra] = failing.keys() - expected.keys()
    assert "manifest_refusal(" in extra and failing == {**expected, extra: 1}


def test_cache_and_mirror_obey_the_policy_on_a_miss(cluster, upstream):
    cache = Cache(cluster, upstream, visibility="public")
    owner, registry = cache.owner, cache.owner.registry()
    images = {name: upstream.put_image(name, "1") for name in ("stored", "mirrored", "relayed", "excepted", "free")}
    ok(owner.ask("PUT", f"orgs/{cache.org}/policy", {
        "mode": "enforce", "packages": ["*ed"], "workflows": [{"repository": "linked"}],
        "exceptions": [{"digest": images["excepted"].digest, "reason": "reviewed"}]}), 200)
    for _ in ("miss", "hit"):
        assert "refused by the policy" in ok(registry.manifest(f"{cache.org}/stored", "1"), 403).text
    ok(cluster.admin("PUT", "admin/mirrors/registry.example.org", {"organization": cache.org}), 200)
    mirrored = "/v2/mirrored/manifests/1?ns=registry.example.org"

    def first_response():
        answer = registry.call("GET", mirrored)
        return [answer] if upstream.count(None, "/mirrored/manifests/") else None

    assert "refused by the policy" in ok(wait_for("the mirror is not in effect", first_response)[0], 403).text
    ok(cluster.admin("DELETE", "admin/mirrors/registry.example.org"), 204)

    ok(cluster.admin("PUT", f"orgs/{cache.org}/quota", {"size": 1}), 200)
    wait_for("usage is not counted", lambda: owner.get(f"orgs/{cache.org}/quota")["used_size"] > 0)
    assert "cannot store it" in denied(registry.manifest(f"{cache.org}/relayed", "1"), "unscanned")
    ok(registry.call("HEAD", f"/v2/{cache.org}/relayed/manifests/1"), 200)
    for name in ("excepted", "free"):
        assert ok(registry.manifest(f"{cache.org}/{name}", "1"), 200).content == images[name].manifest


class GuardedCache(Cache):
    """A cache with the signer `release`, and a scanner that counts as running."""

    def __init__(self, cluster, upstream, scanner, **fields):
        super().__init__(cluster, upstream, **fields)
        ok(self.owner.ask("PUT", f"orgs/{self.org}/signers/release", KEY.signer), 201)
        list(scanner.jobs("match"))

    def enforce(self, **rules):
        self.owner.do("PUT", f"orgs/{self.org}/policy", {"mode": "enforce", **rules})
        wait_for("the policy is still pending", lambda: "pending" not in self.owner.get(f"orgs/{self.org}/policy"))

    def pull(self, reference, method="GET"):
        return self.owner.registry().call(method, f"/v2/{self.org}/app/manifests/{reference}")

    def pull_during(self, reference, work):
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            response = pool.submit(self.pull, reference)
            work()
            return response.result()


def sign_under_tag(registry, name, digest):
    return attach(registry, name, digest, [KEY.sig_layer(simple_signing(digest))], "sig")["digest"]


def test_first_pull_through_a_cache_fetches_the_signature_of_an_index(cluster, upstream, scanner):
    """The upstream has no referrers API."""
    cache = GuardedCache(cluster, upstream, scanner, visibility="public", **upstream.login)
    cache.enforce(signers=["release"])
    by_tag, by_bundle = upstream.put_index("app", "tag"), upstream.put_index("app", "bundle")
    bundle = attach(upstream.registry, "app", by_bundle.digest, [KEY.bundle(statement(by_bundle.digest))])
    upstream.put_manifest("app", by_bundle.digest.replace(":", "-"), INDEX, {"manifests": [
        {**bundle, "artifactType": "application/vnd.oci.empty.v1+json"}]})
    sbom = upstream.put_referrer("app", by_tag)
    for tag, index, signature in (("tag", by_tag, sign_under_tag(upstream.registry, "app", by_tag.digest)),
                                  ("bundle", by_bundle, bundle["digest"])):
        ok(cache.pull_during(tag, functools.partial(scanner.verify, signature)), 200)
        ok(cache.pull(index.children[0].digest), 200)
        assert upstream.count(None, index.children[0].digest[7:]) == 2  # HEAD and GET, but no search for signatures
    assert upstream.count(None, sbom.digest) == upstream.count(None, "[.]att$") == 0


@pytest.mark.large
def test_cache_relays_nothing_that_needs_provenance(cluster, upstream, scanner):
    cache = GuardedCache(cluster, upstream, scanner)
    cache.enforce(provenance=["release"])
    upstream.put_image("app", "1")
    upstream.put_image("app", "2")
    assert "no provenance" in denied(cache.pull("2"), "provenance")
    cache.set_quota(1)
    wait_for("usage is not counted", lambda: cache.owner.get(f"orgs/{cache.org}/quota")["used_size"] > 0)
    assert "cannot store it" in denied(cache.pull("1"), "unscanned")


def test_cache_fetches_referrers_for_a_later_policy(cluster, project, scanner):
    cache = GuardedCache(cluster, None, scanner, url=f"{cluster.url()}/{project.org}", username=project.owner.login,
                         password=project.read_token)
    attach(project.registry, project.name, project.manual, [KEY.bundle(statement(project.manual))])
    ok(cache.pull(project.manual), 200)
    cache.enforce(signers=["release"])

    def verify():
        """Upstream is in the same registry, and has a job for the same digest but no signers."""
        for job in scanner.jobs("verify"):
            ids = [signer["id"] for signer in job["signers"]]
            ok(job.finish(signers=ids, predicate_type=SIGNATURE), 204)
            if ids:
                return True
        return False

    ok(cache.pull_during(project.manual, lambda: wait_for("the signature is not fetched", verify)), 200)


def test_refused_pulls_share_a_search_and_find_a_later_signature(cluster, upstream, scanner):
    cache, image = GuardedCache(cluster, upstream, scanner), upstream.put_image("app", "1")
    cache.enforce(signers=["release"])

    def age(seconds):
        cluster.query("UPDATE remote_ref SET checked_at = now() - %s * interval '1 second' WHERE remote_id = %s",
                      seconds, cache.id)

    for searches, status in ((1, 404), (2, 406)):
        with upstream.fault("[.]sig$", status=status):
            for _ in range(5):
                message = denied(cache.pull(image.digest), "signers")
                assert ("could not fetch signatures" in message) == (status == 406)
                age(-3600)
        assert upstream.count("HEAD", "[.]sig$") == upstream.count("GET", "/referrers/") == searches
        age(30)
    signature = sign_under_tag(upstream.registry, "app", image.digest)
    ok(cache.pull_during(image.digest, lambda: scanner.verify(signature)), 200)


def test_audit_mode_fetches_signatures_without_waiting(cluster, upstream, scanner):
    cache, image = GuardedCache(cluster, upstream, scanner), upstream.put_image("app", "1")
    signature = sign_under_tag(upstream.registry, "app", image.digest)
    cache.enforce(mode="audit", signers=["release"])
    with upstream.fault("[.]sig$", hang=True):
        assert "would be refused" in ok(cache.pull(image.digest), 200).headers["Warning"]
    scanner.verify(signature)
    assert "Warning" not in ok(cache.pull(image.digest), 200).headers


def test_prefetched_image_passes_during_an_outage(cluster, upstream, scanner):
    cache, index = GuardedCache(cluster, upstream, scanner, prefetch=["linux/amd64"]), upstream.put_index("app", "1")
    image = index.children[0]
    cache.enforce(signers=["release"], vulnerabilities={"severity": "high", "vex": ["release"]})
    signatures = [sign_under_tag(upstream.registry, "app", one.digest) for one in (index, image)]
    vex = attach(upstream.registry, "app", image.digest, [KEY.att_layer(statement(image.digest))], "att")
    ok(cache.pull("1", "HEAD"), 200)
    wait_for("the job is running", lambda: not cluster.query("SELECT FROM remote_job WHERE remote_id = %s", cache.id))
    upstream.stop()
    for signature in signatures:
        scanner.verify(signature)
    scanner.read(image.digest, [component("excused", findings=[finding("CVE-2030-7")])])
    job = scanner.take("verify", vex["digest"])
    ids = [job["signers"][0]["id"]]
    [layer] = ok(job.call("GET", f"manifests/{vex['digest']}"), 200).json()["layers"]
    ok(job.call("GET", f"blobs/{layer['digest']}"), 200)
    finish = functools.partial(job.finish, signers=ids, predicate_type="https://openvex.dev/ns", vex=[
        {"vulnerability": "CVE-2030-7", "status": "not_affected", "signers": ids}])
    wait_for("a verdict is pending", lambda: "pending" not in cache.owner.get(f"orgs/{cache.org}/policy"))
    with without_keeper(cluster):  # so the index keeps its outdated verdict
        ok(cache.pull_during(image.digest, lambda: ok(finish(), 204)), 200)
        ok(cache.pull("1"), 200)


def test_limited_number_of_pulls_wait_for_a_running_scanner(cluster, upstream, scanner):
    cache, image = GuardedCache(cluster, upstream, scanner), upstream.put_image("app", "1")
    cache.enforce(vulnerabilities={"severity": "high"})
    cluster.query("UPDATE scanner SET seen_at = NULL")
    assert "no scanner is running" in denied(cache.pull("1"), "waiting")
    job = scanner.take("read", image.digest)
    with concurrent.futures.ThreadPoolExecutor(65) as pool:
        pulls = [pool.submit(cache.pull, "1") for _ in range(65)]
        assert "try again shortly" in denied(next(concurrent.futures.as_completed(pulls)).result(), "waiting")
        job.complete([component("awaited")])
        assert collections.Counter(pull.result().status_code for pull in pulls) == {200: 64, 403: 1}


def test_relayed_tag_of_a_stored_version_has_its_verdict(cluster, upstream, scanner):
    cache, image = GuardedCache(cluster, upstream, scanner), upstream.put_image("app", "1")
    cache.enforce(vulnerabilities={"severity": "high", "unscanned": "allow"})
    ok(cache.pull("1"), 200)
    scanner.read(image.digest, [component("relayed", findings=[finding("CVE-2030-8")])])
    wait_for("the image is not refused", lambda: cache.pull("1").status_code == 403)
    ok(upstream.registry.put_manifest("app", "2", image.manifest), 201)
    ok(cluster.admin("POST", "manage/v1/read-only", {"enabled": True}), 200)
    try:
        denied(cache.pull("2"), "vulnerabilities")
    finally:
        ok(cluster.admin("POST", "manage/v1/read-only", {"enabled": False}), 200)


def test_image_is_refused_until_a_scan_finds_it_clean(cluster, project, scanner):
    rule = {"workflows": None, "vulnerabilities": {"severity": "high"}}
    project.set_policy(**rule)
    with without_keeper(cluster):
        new = project.push("new")
        assert "no scanner is running" in denied(project.pull("new"), "waiting")
        list(scanner.jobs("match"))  # its first request
        assert "not checked yet, try again shortly" in denied(project.pull("new"), "waiting")
        assert project.state(new) == "waiting"
    scanner.read(new, [component("harmless", findings=[finding("CVE-2030-1", "medium")])])
    scanner.read(project.built, error="the layer is not an archive")
    scanner.read(project.manual, [component('l\u00f6g"\x1b[2J' + "g" * 200, findings=[finding("CVE-2030-2")])])
    for digest, state in ((new, "passed"), (project.built, "refused"), (project.manual, "refused")):
        project.wait_for_state(digest, state)
    ok(project.pull("new"), 200)
    assert "could not be scanned: " in denied(project.pull("built"), "unscanned")
    pushed = ok(project.pull(project.manual, project.job), 200).content
    ok(project.registry.put_manifest(project.name, "manual", pushed), 201)
    project.registry.session.headers["User-Agent"] = CRANE
    ok(project.registry.manifest(project.name, project.manual), 200)
    denied(project.registry.manifest(project.name, "manual"), "vulnerabilities")
    reason = denied(project.pull("manual"), "vulnerabilities").partition("; see ")[0]
    assert "CVE-2030-2 (critical) in l" in reason and re.fullmatch("[ -~]{1,200}", reason)
    with without_keeper(cluster):
        replace_policy(project, **rule, exceptions=[{"vulnerability": "CVE-2030-2", "reason": "not reachable"}])
        ok(project.pull("manual"), 200)

    # The previous result applies throughout a rescan.
    ok(project.owner.ask("POST", f"{project.path}/versions/{project.version_id(new)}/scan"), 202)
    job = scanner.take("read", new)
    ok(project.pull("new"), 200)
    ok(job.put(0, [component("harmless", "2", [finding("CVE-2030-3")])]), 204)
    ok(project.pull("new"), 200)
    ok(job.finish(parts=1), 204)
    project.wait_for_state(new, "refused")
    denied(project.pull("new"), "vulnerabilities")


def test_refusal_names_all_violations_and_a_missing_scanner(cluster, project):
    scanner = Scanner(cluster)
    project.add_signer("release")
    project.set_policy(workflows=None, signers=["release"], vulnerabilities={"severity": "high"})
    scanner.read(project.manual, [component("listed", findings=[finding("CVE-2030-6")])])

    def reason(tag):
        return denied(project.pull(tag), "signers").partition(": ")[2].partition("; see ")[0]

    assert reason("built") == "not signed by release; also not checked yet"
    silent = "not signed by release; also not checked yet, and no scanner is running"
    cluster.query("UPDATE scanner SET seen_at = now() - interval '1 hour'")
    assert reason("built") == silent
    scanner.remove()
    assert reason("built") == silent
    project.set_policy(f"{project.path}/policy")
    assert reason("manual") == ("not signed by release; also CVE-2030-6 (critical) in listed 1.0; "
                                "also not pushed by an accepted workflow (package policy)")


def test_new_vulnerability_gets_a_grace_period_and_then_spares_what_runs(project, scanner):
    for digest in (project.built, project.manual):
        scanner.read(digest, [component("aging")])
    project.set_policy(workflows=None, vulnerabilities={"severity": "high", "grace": "7d"})
    project.wait_for_state(project.built, "passed")
    project.hold(project.built)
    scanner.update_database({"aging": [finding("CVE-2030-4")]})
    project.wait_for_state(project.manual, "grace")
    ok(project.pull("manual"), 200)
    project.set_policy(workflows=None, vulnerabilities={"severity": "high"})
    project.wait_for_state(project.built, "spared")
    ok(project.pull("built"), 200)
    denied(project.pull("manual"), "vulnerabilities")
    project.hold(project.manual)
    denied(project.pull("manual"), "vulnerabilities")
    report = project.owner.get(f"{project.path}/versions/{project.version_id(project.manual)}/trust")["policy"]
    assert report["state"] == "refused"
    assert [(one["policy"], one["rule"]) for one in report["violations"]] == [("owner", "vulnerabilities")]


def test_pulls_succeed_throughout_a_new_database_and_a_rescan(project, scanner):
    scanner.read(project.built, [component("steady")])
    project.set_policy(workflows=None, vulnerabilities={"severity": "high"})
    project.wait_for_state(project.built, "passed")
    version, done, statuses = f"{project.path}/versions/{project.version_id(project.built)}", threading.Event(), set()

    def pull():
        while not done.wait(0.01):
            statuses.add(project.pull("built").status_code)

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        puller = pool.submit(pull)
        try:
            scanner.update_database({"steady": [finding("CVE-2030-5", "low")]})
            ok(project.owner.ask("POST", f"{version}/scan"), 202)
            scanner.read(project.built, [component("steady", "2")])
            project.wait_for_state(project.built, "passed")
        finally:
            done.set()
        puller.result()
    assert statuses == {200}


def test_signing_works_under_an_enforced_policy_and_covers_the_parts(project, scanner):
    project.add_signer("release")
    project.set_policy(workflows=None, signers=["release"])
    index = project.push_index("index", [project.manual])
    project.wait_for_state(index, "refused")
    assert "not signed by release" in denied(project.pull("index"), "signers")
    ok(get(project, index, project.registry, **{"User-Agent": "cosign/v3.0.4"}), 200)
    bundle = bundle_for(project, index)
    ok(project.registry.put_manifest(project.name, digest_of(bundle), bundle), 201)
    assert project.state(index) == "waiting"  # a pipeline that polls must not see the earlier refusal
    ok(project.pull(digest_of(bundle)), 200)
    scanner.verify(digest_of(bundle))
    for digest in (index, project.manual):
        project.wait_for_state(digest, "passed")
        ok(project.pull(digest), 200)
    denied(project.pull("built"), "signers")
