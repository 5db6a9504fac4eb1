"""The real scanner and cosign verify signatures, provenance and VEX statements."""

import json

import pytest
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from harness.people import Person
from harness.policy import without_keeper
from harness.registry import INDEX, MANIFEST, descriptor, digest_of, ok
from harness.run import wait_for
from harness.scanner_faults import replace_tool
from harness.signing import (IN_TOTO, SIGNATURE, Authority, Cosign, Identity, Key, Subject, attach, b64, simple_signing,
                             statement)
from harness.trust_tools import LOG4SHELL, Worker, log4j, make_database, push_files, tool

KEY, STRANGER = Key(), Key()
OTHER_DIGEST = digest_of(b"another image")
SPDX, OPENVEX = "https://spdx.dev/Document", "https://openvex.dev/ns/v0.2.0"
SLSA_02, SLSA_1 = "https://slsa.dev/provenance/v0.2", "https://slsa.dev/provenance/v1"
WORKFLOW = "https://git.example.org/acme/app/release.yml@refs/heads/main"


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1)
    yield made
    made.stop()


@pytest.fixture(scope="module")
def worker(cluster):
    with Worker(cluster, database=make_database([LOG4SHELL])) as running:
        yield running


@pytest.fixture
def owner(cluster, worker):
    """A user with the signer `release`."""
    assert worker.process.poll() is None
    made = Person(cluster)
    ok(made.ask("PUT", "user/signers/release", KEY.signer), 201)
    return made


@pytest.fixture
def cosign(cluster, owner, tmp_path):
    return Cosign(cluster, owner.login, owner.token, tmp_path)


def new_image(owner, files=None):
    package = f"{owner.login}/app"
    return Subject(owner, package, push_files(owner.user, package, "latest", files or {"file": b"text"}))


def enforce(owner, **rules):
    ok(owner.ask("PUT", "user/policy", {"mode": "enforce", **rules}), 200)


@pytest.mark.parametrize("bundle", [True, False], ids=["bundle", "tag"])
def test_push_sign_verify_and_repair_under_enforce(cluster, owner, cosign, bundle):
    enforce(owner, signers=["release"])
    image = new_image(owner)
    ok(image.reader.manifest(image.package, "latest"), 403)
    wait_for("the image is not refused", lambda: image.trust()["policy"]["state"] == "refused")
    with without_keeper(cluster):
        cosign.sign(KEY, image.package, image.digest, bundle=bundle)
        report = image.trust()
        assert report["verifying"] and report["policy"]["state"] == "waiting"
    report = image.wait("verified")
    assert report["signed_by"] == ["release"] and report["attachments"][0]["predicate_type"] == SIGNATURE
    assert report["attachments"][0]["format"] == ("bundle" if bundle else "tag")
    image.wait_for_pull(200)
    cosign.verify(KEY, image.package, image.digest)
    new_image(owner)
    ok(image.reader.manifest(image.package, "latest"), 403)


def test_second_signature_is_awaited(cluster, owner, cosign):
    enforce(owner, signers=["release"])
    image = new_image(owner)
    cosign.sign(STRANGER, image.package, image.digest)
    image.wait("untrusted")
    wait_for("the image is not refused", lambda: image.trust()["policy"]["state"] == "refused")
    with without_keeper(cluster):
        cosign.sign(KEY, image.package, image.digest)
    assert wait_for("the policy waits", lambda: (state := image.trust()["policy"]["state"]) != "waiting" and state
                    ) == "passed"


@pytest.mark.large
def test_either_format_suffices(owner, cosign):
    enforce(owner, signers=["release"])
    image = new_image(owner)
    for bundle in (True, False):
        cosign.sign(KEY, image.package, image.digest, bundle=bundle)
    first, second = (f"{image.package_path}/versions/{one['version_id']}"
                     for one in image.wait("verified", "verified")["attachments"])
    for remaining, deleted in ((second, first), (first, second)):
        ok(owner.ask("DELETE", f"{deleted}?dependents=revoke"), 204)
        assert image.wait("verified")["signed_by"] == ["release"]
        image.wait_for_pull(200)
        ok(owner.ask("DELETE", f"{remaining}?dependents=revoke"), 204)
        image.wait_for_pull(403)
        for path in (first, second):
            ok(owner.ask("POST", f"{path}/restore"), 204)
        image.wait("verified", "verified")


@pytest.mark.large
@pytest.mark.parametrize("generate", [lambda: ec.generate_private_key(ec.SECP384R1()),
                                      lambda: ec.generate_private_key(ec.SECP521R1()),
                                      lambda: rsa.generate_private_key(65537, 3072)], ids=["p384", "p521", "rsa"])
def test_other_key_types(owner, cosign, generate):
    key, image = Key(generate()), new_image(owner)
    ok(owner.ask("PUT", "user/signers/other", key.signer), 201)
    for bundle in (True, False):
        cosign.sign(key, image.package, image.digest, bundle=bundle)
    assert image.wait("verified", "verified")["signed_by"] == ["other"]


def test_other_key_other_digest_and_signed_sbom_are_no_signature(owner, cosign):
    enforce(owner, signers=["release"])
    image = new_image(owner)
    cosign.sign(STRANGER, image.package, image.digest)
    cosign.attest(KEY, image.package, image.digest, SPDX, {"spdxVersion": "SPDX-2.3"})
    image.attach(KEY.bundle(statement(OTHER_DIGEST)))
    image.attach(KEY.sig_layer(simple_signing(OTHER_DIGEST)), STRANGER.sig_layer(simple_signing(image.digest)),
                 suffix="sig")
    # A stranger's signature next to a trusted SBOM that is annotated as a signature.
    data, media, _ = KEY.att_layer(statement(image.digest, SPDX))
    image.attach(STRANGER.att_layer(statement(image.digest)), (data, media, {"predicateType": SIGNATURE}), suffix="att")
    # A trusted SBOM's signature on another payload, and a second payload in the same envelope.
    data, media, _ = KEY.bundle(statement(image.digest, SPDX))
    signed, wanted = (b64(statement(image.digest, kind)).encode() for kind in (SPDX, SIGNATURE))
    image.attach((data.replace(signed, wanted), media, {}))
    image.attach((data.replace(b'"payload":', b'"payload":"%s","payload":' % wanted), media, {}))
    report = image.wait("untrusted", "verified", "untrusted", "untrusted", "verified", "untrusted", "failed")
    assert report["signed_by"] == []
    assert [one["predicate_type"] for one in report["attachments"] if one["state"] == "verified"] == [SPDX, SPDX]
    ok(image.reader.manifest(image.package, image.digest), 403)

    ok(owner.ask("PUT", "user/signers/release", STRANGER.signer), 200)
    image.wait("verified", "untrusted", "untrusted", "verified", "verified", "untrusted", "failed")
    image.wait_for_pull(200)


def test_unreadable_layer_does_not_hide_a_signature(owner):
    image = new_image(owner)
    layer = KEY.sig_layer(simple_signing(image.digest))
    image.attach((b"\xff\x00", layer[1], layer[2]), layer, suffix="sig")
    assert image.wait("verified")["signed_by"] == ["release"]


def test_keyless_identity_issuer_and_root_must_match(owner, tmp_path):
    authority, image = Authority(tmp_path), new_image(owner)
    for name, signer in {"exact": authority.signer(WORKFLOW),
                         "glob": authority.signer("https://git.example.org/acme/*@refs/heads/main"),
                         "prefix": authority.signer(WORKFLOW[:-1]), "suffix": authority.signer(WORKFLOW[1:]),
                         "dot": authority.signer(WORKFLOW.replace("acme", "ac.e")),
                         "regexp": authority.signer(f"(x|{WORKFLOW})"), "long": authority.signer("/" * 500),
                         "issuer": authority.signer(WORKFLOW, "https://other.example.org"),
                         "root": Authority(tmp_path).signer(WORKFLOW),
                         "needs-log": authority.signer(WORKFLOW, log=True)}.items():
        ok(owner.ask("PUT", f"user/signers/{name}", signer), 201)
    job = Identity(authority, WORKFLOW)
    image.attach(job.bundle(statement(image.digest)))
    image.attach(job.sig_layer(simple_signing(image.digest)), suffix="sig")
    image.attach(Identity(authority, WORKFLOW, timestamps=False).bundle(statement(image.digest)))
    report = image.wait("verified", "verified", "untrusted")
    assert [one["signers"] for one in report["attachments"]] == [["exact", "glob"], ["exact", "glob"], []]


@pytest.mark.large
def test_untrusted_keyless_signature_has_a_reason(owner, tmp_path):
    authority, image = Authority(tmp_path), new_image(owner)
    ok(owner.ask("PUT", "user/signers/ci", authority.signer(WORKFLOW)), 201)
    for job in (Identity(authority, WORKFLOW + "2"), Identity(authority, WORKFLOW, timestamps=False)):
        image.attach(job.bundle(statement(image.digest)))
    image.attach(Identity(authority, WORKFLOW).bundle(statement(OTHER_DIGEST)))
    image.attach(Identity(authority, WORKFLOW).bundle(statement(image.digest)))
    reasons = [one["error"] for one in image.wait(*["untrusted"] * 3, "verified")["attachments"]]
    assert "identity" in reasons[0] and "timestamp" in reasons[1] and "another digest" in reasons[2] and not reasons[3]
    for signer, reason in ((authority.signer(WORKFLOW, "https://other.example.org"), "issuer"),
                           (authority.signer(WORKFLOW, log=True), "log entry"),
                           (Authority(tmp_path).signer(WORKFLOW), "valid signed timestamp")):
        ok(owner.ask("PUT", "user/signers/ci", signer), 200)
        wait_for("the signatures are not verified again", lambda: not image.trust()["verifying"])
        assert reason in image.wait(*["untrusted"] * 4)["attachments"][3]["error"]


@pytest.mark.large
def test_keyless_tags_with_a_log_entry(owner, tmp_path):
    authority, image = Authority(tmp_path), new_image(owner)
    ok(owner.ask("PUT", "user/signers/ci", authority.signer(WORKFLOW, log=True)), 201)
    job = Identity(authority, WORKFLOW, log=True, timestamps=False)
    image.attach(job.sig_layer(simple_signing(image.digest)), suffix="sig")
    image.attach(job.att_layer(statement(image.digest, SPDX)), suffix="att")
    assert image.wait("verified", "verified")["signed_by"] == ["ci"]
    authority.log = Key()  # promises that the trusted log did not sign
    image.attach(job.sig_layer(simple_signing(image.digest)), suffix="sig")
    assert image.wait("verified", "untrusted")["signed_by"] == []


def test_keyless_bundle_with_inclusion_proof_and_certificate_timestamp(owner, tmp_path):
    authority, image = Authority(tmp_path), new_image(owner)
    proofs = {"log": True, "timestamps": False, "certificate_log": True}
    ok(owner.ask("PUT", "user/signers/ci", authority.signer(WORKFLOW, **proofs)), 201)
    enforce(owner, signers=["ci"])
    job, payload = Identity(authority, WORKFLOW, **proofs), statement(image.digest)
    image.attach(Identity(authority, WORKFLOW + "2", **proofs).bundle(payload))
    image.attach(Identity(authority, WORKFLOW, log=True, timestamps=False).bundle(payload))
    for change in (lambda entry: entry["inclusionProof"].update(hashes=[b64(bytes(32))]),
                   lambda entry: entry["kindVersion"].update(kind="intoto")):
        data, media, notes = job.bundle(payload)
        bundle = json.loads(data)
        change(bundle["verificationMaterial"]["tlogEntries"][0])
        image.attach((json.dumps(bundle).encode(), media, notes))
    for attachment, reason in zip(image.wait(*["untrusted"] * 4)["attachments"],
                                  ("identity", "certificate transparency", "valid transparency log entry", "intoto")):
        assert reason in attachment["error"]
    ok(image.reader.manifest(image.package, image.digest), 403)
    image.attach(job.bundle(payload))
    assert image.wait(*["untrusted"] * 4, "verified")["signed_by"] == ["ci"]
    image.wait_for_pull(200)


def test_provenance(owner, cosign):
    image, source = new_image(owner), "git+https://git.example.org/acme/app@refs/heads/main"
    cosign.attest(KEY, image.package, image.digest, SLSA_1, {
        "runDetails": {"builder": {"id": "https://ci.example.org/one"}},
        "buildDefinition": {"buildType": "https://ci.example.org/type", "externalParameters": {},
                            "resolvedDependencies": [{"uri": "pkg:docker/debian"},
                                                     {"uri": source, "digest": {"gitCommit": "1a2b"}}]}})
    cosign.attest(KEY, image.package, image.digest, SLSA_02, {
        "builder": {"id": "https://ci.example.org/two"}, "buildType": "https://ci.example.org/type",
        "invocation": {"configSource": {"uri": source, "digest": {"sha1": "3c4d"}}}}, bundle=False)
    cosign.attest(STRANGER, image.package, image.digest, SLSA_02, {"builder": {"id": "forged"}, "buildType": "x"},
                  bundle=False)
    built = {"builder": {"id": ""}, "metadata": {"https://mobyproject.org/buildkit@v1#metadata": {
        "vcs": {"source": "https://git.example.org/acme/app.git", "revision": "5e6f"}}}}
    said = attach(image.registry, image.package, None, [
        (statement(image.digest, kind, predicate), IN_TOTO, {"in-toto.io/predicate-type": kind})
        for kind, predicate in ((SPDX, {}), (SLSA_02, built))], "")
    index = {"schemaVersion": 2, "mediaType": INDEX, "manifests": [
        descriptor(image.registry.manifest(image.package, image.digest).content, MANIFEST),
        said | {"annotations": {"vnd.docker.reference.type": "attestation-manifest",
                                "vnd.docker.reference.digest": image.digest}}]}
    ok(image.registry.put_manifest(image.package, "all", json.dumps(index).encode(), INDEX), 201)
    image.wait("verified", "verified", "unsigned")
    wait_for("BuildKit's provenance is not read",
             lambda: all(one["provenance"] for one in image.trust()["attachments"]))
    report = image.wait("verified", "verified", "unsigned")
    assert report["signed_by"] == []
    assert [(one["predicate_type"], one["provenance"]) for one in report["attachments"]] == [
        (SLSA_1, {"builder": "https://ci.example.org/one", "source": source, "commit": "1a2b"}),
        (SLSA_02, {"builder": "https://ci.example.org/two", "source": source, "commit": "3c4d"}),
        (SLSA_02, {"builder": None, "source": "https://git.example.org/acme/app.git", "commit": "5e6f"})]


def test_openvex_excepts_findings(owner, cosign):
    enforce(owner, vulnerabilities={"severity": "critical", "vex": ["release"]})
    image = new_image(owner, log4j("2.14.1") | log4j("2.9.0"))
    wait_for("the image is not scanned", lambda: image.trust()["scan"]["state"] == "done")
    purl, states = "pkg:maven/org.apache.logging.log4j/log4j-core", []

    def document(day, status, digest=image.digest, subcomponents=()):
        product = {"@id": f"pkg:oci/app@{digest.replace(':', '%3A')}",
                   "subcomponents": [{"@id": one} for one in subcomponents]}
        return {"@context": OPENVEX, "timestamp": f"2026-01-{day:02}T10:00:00.123456789+02:00",
                "statements": [{"vulnerability": {"name": "CVE-2021-44228"}, "products": [product], "status": status}]}

    def excepted():
        states.append("verified")
        image.wait(*states)
        return sorted(one["component"]["version"] for one in owner.get(f"{image.path}/vulnerabilities")
                      if one["excepted"])

    # A trusted SBOM in the same manifest does not vouch for a stranger's statement.
    image.attach(STRANGER.att_layer(statement(image.digest, OPENVEX, document(9, "not_affected"))),
                 KEY.att_layer(statement(image.digest, SPDX)), suffix="att")
    assert excepted() == []
    for predicate, expected, status in (
            (document(1, "not_affected", OTHER_DIGEST), [], 403),
            (document(2, "not_affected", subcomponents=["log4j", f"{purl}@2.9.0?type=jar"]), ["2.9.0"], 403),
            (document(4, "fixed"), ["2.14.1", "2.9.0"], 200),
            (document(3, "affected"), ["2.14.1", "2.9.0"], 200),
            (document(5, "affected"), [], 403)):
        cosign.attest(KEY, image.package, image.digest, OPENVEX, predicate)
        assert excepted() == expected
        image.wait_for_pull(status)


@pytest.mark.parametrize("script", ["exit 0", *(pytest.param(script, marks=pytest.mark.large) for script in (
    "exit 1", "echo panic >&2; exit 2", "echo 'error during command execution: unknown flag: --key' >&2; exit 1"))])
def test_broken_cosign_is_failed_and_can_be_retried(owner, worker, script):
    image = new_image(owner)
    replace_tool(worker, "cosign", script)
    try:
        image.attach(KEY.bundle(statement(image.digest)))
        assert image.wait("failed")["signed_by"] == []
    finally:
        worker.install(tool("cosign").resolve())
    ok(owner.ask("POST", f"{image.path}/scan"), 202)
    assert image.wait("verified")["signed_by"] == ["release"]


@pytest.mark.parametrize("bundle", [True, pytest.param(False, marks=pytest.mark.large)], ids=["bundle", "tag"])
def test_copy_keeps_its_signature(owner, cosign, bundle):
    enforce(owner, signers=["release"])
    image, target = new_image(owner), f"{owner.login}/release"
    ok(owner.ask("POST", f"{image.path}/copy", {"package": target, "tag": "1"}), 403)
    cosign.sign(KEY, image.package, image.digest, bundle=bundle)
    image.wait_for_pull(200)
    ok(owner.ask("POST", f"{image.path}/copy", {"package": target, "tag": "1"}), 201)
    Subject(owner, target, image.digest).wait_for_pull(200)
    cosign.verify(KEY, target, image.digest)
