"""Signers, and how attachments are found and verified again. The tests play the scanner."""

import json
import uuid

import pytest
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa

from harness.manifests import Package
from harness.people import OWNER_SCOPES, Person, enroll, refused, walk
from harness.registry import INDEX, MANIFEST, ok
from harness.run import wait_for
from harness.scanner import Scanner, component, finding
from harness.signing import IN_TOTO, SIGNATURE, Authority, Key, Subject, attach, simple_signing, statement

pytestmark = pytest.mark.slow

KEY = Key()
OPENVEX = "https://openvex.dev/ns/v0.2.0"


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, workers=1)
    yield made
    made.stop()


@pytest.fixture(scope="module")
def scanner(cluster):
    return Scanner(cluster)


@pytest.fixture
def package(cluster, scanner):
    """Its owner has the signer `release`."""
    made = Package(cluster)
    ok(made.owner.ask("PUT", "user/signers/release", KEY.signer), 201)
    made.scanner = scanner
    return made


@pytest.fixture
def image(package):
    return subject_of(package, package.image("v1"))


def subject_of(package, manifest):
    return Subject(package.owner, package.name, manifest["digest"])


def organization(cluster, owner):
    login = f"org-{uuid.uuid4().hex[:8]}"
    cluster.new_organization(login, owner.login)
    return login


def test_signer_lifecycle_permissions_and_audit_rows(cluster, tmp_path):
    owner, member = Person(cluster, (*OWNER_SCOPES, "repo")), Person(cluster)
    org = organization(cluster, owner)
    enroll(cluster, org, member.login)
    path, keyless = f"orgs/{org}/signers", Authority(tmp_path).signer("https://git.example.org/*")
    created = ok(owner.ask("PUT", f"{path}/release", KEY.signer), 201).json()
    assert created.items() >= {"name": "release", **KEY.signer}.items()
    assert ok(owner.ask("PUT", f"{path}/release", created), 200).json() == created
    ok(owner.ask("PUT", f"{path}/ci", KEY.signer), 201)
    replaced = ok(owner.ask("PUT", f"{path}/ci", keyless), 200).json()
    assert replaced.items() >= keyless.items() and "public_key" not in replaced
    assert walk(member, f"{path}?per_page=1") == [replaced, created] and member.get(f"{path}/ci") == replaced

    ok(owner.ask("POST", f"orgs/{org}/repos", {"name": "code"}), 201)
    job = Person(cluster)
    job.token = ok(owner.ask("POST", f"repos/{org}/code/workflow-tokens", {"permissions": {"packages": "write"}}),
                   201).json()["token"]
    for caller in (member, job):
        ok(caller.ask("PUT", f"{path}/release", Key().signer), 403)
        ok(caller.ask("DELETE", f"{path}/release"), 403)
    ok(job.ask("PUT", "user/signers/release", KEY.signer), 403)
    ok(Person(cluster).ask("GET", path), 403, 404)

    ok(owner.ask("DELETE", f"{path}/ci"), 204)
    for method in ("GET", "DELETE"):
        ok(owner.ask(method, f"{path}/ci"), 404)
    rows = cluster.query("SELECT action, detail ->> 'signer', detail ->> 'type' FROM audit"
                         " WHERE action LIKE '%%.signer_%%'"
                         " AND namespace_id = (SELECT id FROM account WHERE login = %s) ORDER BY id", org)
    assert rows == [("org.signer_set", "release", "key"), ("org.signer_set", "ci", "key"),
                    ("org.signer_set", "ci", "keyless"), ("org.signer_remove", "ci", "keyless")]


def test_invalid_signers_are_rejected(cluster, tmp_path):
    owner, keyless = Person(cluster), Authority(tmp_path).signer("ci@example.org")
    root = keyless["trusted_root"]

    def key(text):
        return {"type": "key", "public_key": text}

    def with_root(**members):
        return keyless | {"trusted_root": root | members}

    for body, field, words in [
        ({"type": "notation"}, "type", "keyless"),
        ({"type": "key"}, "public_key", "required"),
        (KEY.signer | {"issuer": "https://example.org"}, "issuer", "not allowed"),
        (KEY.signer | {"color": "red"}, "color", ""),
        (key("cosign.pub"), "public_key", "PEM"),
        (key(KEY.public_pem * 2), "public_key", "one public key"),
        (key(KEY.private_pem), "public_key", "private key"),
        (key(KEY.public_pem + KEY.private_pem), "public_key", "private key"),
        (Key(ed25519.Ed25519PrivateKey.generate()).signer, "public_key", "Ed25519"),
        (Key(ec.generate_private_key(ec.SECP256K1())).signer, "public_key", "P-256"),
        (Key(rsa.generate_private_key(65537, 1024)).signer, "public_key", "2048"),
        (keyless | {"issuer": "https://*.example.org"}, "issuer", "wildcards"),
        (keyless | {"identity": "a\nb"}, "identity", "printable"),
        (keyless | {"identity": "^https://git.example.org/.*$"}, "identity", "regular expression"),
        (keyless | {"identity": "a" * 501}, "identity", "500"),
        (keyless | {"trusted_root": {}}, "trusted_root", "trusted-root create"),
        (with_root(extra=[]), "trusted_root", "only mediaType"),
        (with_root(tlogs=[KEY.private_pem]), "trusted_root", "private key"),
        (with_root(tlogs=[{}]), "trusted_root", "tlogs[0]"),
        (with_root(tlogs=["x" * 70000]), "trusted_root", "64 KiB"),
        (with_root(certificateAuthorities=[]), "trusted_root", "certificate authority"),
        (with_root(certificateAuthorities=[{"certChain": {"certificates": [{"rawBytes": "AAAA"}]}}]), "trusted_root",
         "certificateAuthorities[0]"),
        (with_root(timestampAuthorities=[]), "trusted_root", "timestamp authority"),
    ]:
        response = owner.ask("PUT", "user/signers/bad", body)
        [error] = refused(response, 422)["errors"]
        assert error["field"] == field and words in error["message"], error
        assert KEY.private_pem.splitlines()[1] not in response.text
    for name in ("Release", "-x", "x" * 65):
        ok(owner.ask("PUT", f"user/signers/{name}", KEY.signer), 422)
    assert owner.get("user/signers") == []
    assert KEY.private_pem.splitlines()[1] not in cluster.log("gateway-1")


def test_owner_has_at_most_20_signers(cluster):
    owner = Person(cluster)
    for number in range(20):
        ok(owner.ask("PUT", f"user/signers/s{number}", KEY.signer), 201)
    assert "at most 20" in ok(owner.ask("PUT", "user/signers/more", KEY.signer), 422).text
    ok(owner.ask("PUT", "user/signers/s0", Key().signer), 200)


def test_signer_cannot_be_deleted_while_a_policy_names_it(package):
    owner = package.owner
    for path, rule, holder in (("user", {"signers": ["release"]}, owner.login),
                               (package.path, {"vulnerabilities": {"severity": "high", "vex": ["release"]}},
                                package.name)):
        ok(owner.ask("PUT", f"{path}/policy", {"mode": "audit", **rule}), 200)
        refused(owner.ask("DELETE", "user/signers/release"), 409, f"policy of {holder} names")
        ok(owner.ask("DELETE", f"{path}/policy"), 204)
    ok(owner.ask("DELETE", "user/signers/release"), 204)


def test_attachments_are_found_by_content(package, image):
    about = {"mediaType": MANIFEST, "digest": image.digest, "size": 1}
    empty, notary = "application/vnd.oci.empty.v1+json", "application/vnd.cncf.notary.signature"
    digests = [image.attach(KEY.bundle(statement(image.digest))),
               image.attach(KEY.sig_layer(simple_signing(image.digest)), suffix="sig"),
               image.attach(KEY.att_layer(statement(image.digest)), suffix="att"),
               package.image(None, "application/jose+json", empty, artifactType=notary, subject=about)["digest"],
               package.image(None, "application/spdx+json", empty, artifactType="application/spdx+json",
                             subject=about)["digest"]]
    package.image(image.digest.replace(":", "-") + ".sbom")  # an image, whatever its tag
    report = image.wait("waiting", "waiting", "waiting", "unsupported", "unsigned")
    assert [one["format"] for one in report["attachments"]] == ["bundle", "tag", "tag", "notation", "other"]
    job = package.scanner.verify(digests[1])
    assert (job["subject"], job["format"]) == (image.digest, "tag")
    assert [one["public_key"] for one in job["signers"]] == [KEY.public_pem]
    listed = walk(package.owner, f"{package.path}/versions?subject={image.digest}&per_page=2")
    assert [one["name"] for one in listed] == digests
    assert [one["name"] for one in package.owner.get(f"{image.path}/contents?include=attached")["attached"]] == digests


def test_index_passes_on_signatures_and_shows_buildkit_provenance(package):
    platform = package.image()
    said = attach(package.registry, package.name, None, [(statement(platform["digest"]), IN_TOTO, {})], "")
    entry = said | {"platform": {"os": "unknown", "architecture": "unknown"}, "annotations": {
        "vnd.docker.reference.type": "attestation-manifest", "vnd.docker.reference.digest": platform["digest"]}}
    index = subject_of(package, package.put(INDEX, "v1", manifests=[platform, entry]))
    part = subject_of(package, platform)
    provenance = {"builder": "buildkit", "source": None, "commit": "1a2b"}
    job = package.scanner.verify(said["digest"], predicate_type="https://slsa.dev/provenance/v0.2",
                                 provenance=provenance)
    assert (job["subject"], job["format"], job["signers"]) == (platform["digest"], "buildkit", [])
    package.scanner.verify(index.attach(KEY.bundle(statement(index.digest))))
    for version in (index, part):
        report = version.wait("unsigned", "verified")
        assert report["signed_by"] == ["release"] and report["attachments"][0]["provenance"] == provenance


def test_signature_tag_that_moves_or_is_deleted(package, image):
    ok(package.owner.ask("PUT", f"{package.path}/policy", {"mode": "enforce", "signers": ["release"]}), 200)
    layer, other = (key.sig_layer(simple_signing(image.digest)) for key in (KEY, Key()))
    tag = f"{package.path}/tags/{image.digest.replace(':', '-')}.sig"
    first = image.attach(layer, suffix="sig")
    package.scanner.verify(first)
    image.wait_for_pull(200)

    # A second signature moves the tag. The first one counts while the new manifest waits.
    both = image.attach(layer, other, suffix="sig")
    job = package.scanner.take("verify", both)
    assert image.wait("verified")["signed_by"] == ["release"]
    ok(package.registry.manifest(package.name, image.digest), 200)
    ok(job.release(), 204)
    package.scanner.verify(both)

    image.attach(other, suffix="sig")
    image.wait_for_pull(403)
    ok(package.owner.ask("PUT", tag, {"digest": first}))
    package.scanner.verify(first)
    image.wait_for_pull(200)

    # The result does not follow the manifest to another subject, and neither does a job's.
    victim = subject_of(package, package.image("v2"))
    ok(package.owner.ask("PUT", f"{package.path}/tags/{victim.digest.replace(':', '-')}.sig", {"digest": first}))
    ok(package.owner.ask("PUT", "user/signers/second", Key().signer), 201)
    job = package.scanner.take("verify", first)
    ok(package.owner.ask("DELETE", tag), 204)
    image.wait_for_pull(403)
    victim.wait("waiting")
    ok(job.finish(signers=[one["id"] for one in job["signers"]], predicate_type=SIGNATURE), 204)
    assert victim.wait("waiting")["signed_by"] == []
    assert package.scanner.verify(first, signers=[])["subject"] == victim.digest


def test_results_stand_until_verified_with_the_changed_signers(package, image):
    owner, scanner = package.owner, package.scanner
    signature = image.attach(KEY.bundle(statement(image.digest)))
    scanner.verify(signature)
    ok(owner.ask("PUT", "user/signers/second", Key().signer), 201)
    scanner.verify(signature, error="the disk is full")
    assert image.wait("verified")["signed_by"] == ["release"]

    ok(owner.ask("PUT", "user/signers/release", Key().signer), 200)
    job = scanner.take("verify", signature)
    assert image.trust()["signed_by"] == ["release"]
    ok(job.finish(error="the disk is full"), 204)
    assert image.wait("failed")["signed_by"] == []

    ok(owner.ask("PUT", "user/signers/release", KEY.signer), 200)
    scanner.verify(signature, signers=["release"])
    assert image.wait("verified")["signed_by"] == ["release"]
    ok(owner.ask("DELETE", "user/signers/release"), 204)
    assert image.wait("untrusted")["signed_by"] == []


def test_transferred_package_is_verified_with_the_new_owners_signers(cluster, package, image):
    signature = image.attach(KEY.bundle(statement(image.digest)))
    package.scanner.verify(signature)
    org = organization(cluster, package.owner)
    ok(package.owner.ask("PUT", f"orgs/{org}/signers/theirs", KEY.signer), 201)
    ok(package.owner.ask("POST", f"{package.path}/transfer", {"new_owner": org}), 200)
    moved = Subject(package.owner, f"{org}/app", image.digest)
    assert "release" not in json.dumps(moved.trust())
    package.scanner.verify(signature)
    assert moved.wait("verified")["signed_by"] == ["theirs"]


def test_newest_vex_statement_of_a_named_signer_wins(package):
    owner, scanner = package.owner, package.scanner
    image = subject_of(package, package.image("v1", annotations={"unique": uuid.uuid4().hex}))
    scanner.read(image.digest, [component(name, "1.0", [finding("CVE-2031-1", aliases=["GHSA-x"])]) for name in "ab"])
    ok(owner.ask("PUT", "user/signers/other", Key().signer), 201)
    ok(owner.ask("PUT", f"{package.path}/policy",
                 {"mode": "enforce", "vulnerabilities": {"severity": "high", "vex": ["release"]}}), 200)

    def excepted_after(status, day, purls=None, signer="release", name="CVE-2031-1", year=2026):
        job = scanner.take("verify", image.attach(KEY.bundle(statement(image.digest, OPENVEX))))
        ids = {one["name"]: one["id"] for one in job["signers"]}
        ok(job.finish(predicate_type=OPENVEX, signers=list(ids.values()), vex=[{
            "vulnerability": name, "status": status, "timestamp": f"{year}-01-{day:02}T00:00:00Z",
            "signers": [ids[signer]], **({"purls": purls} if purls else {})}]), 204)
        return "".join(sorted(one["component"]["name"] for one in owner.get(f"{image.path}/vulnerabilities")
                              if one["excepted"]))

    wait_for("the image is not scanned", lambda: image.trust()["scan"]["state"] == "done")
    assert excepted_after("not_affected", 1, signer="other") == ""
    assert excepted_after("not_affected", 2, ["pkg:generic/a@1.0", "pkg:generic/b@2.0"]) == "a"
    assert excepted_after("fixed", 3, ["pkg:generic/b"], name="GHSA-x") == "ab"
    image.wait_for_pull(200)
    assert excepted_after("affected", 1) == "ab"
    assert excepted_after("under_investigation", 4, ["pkg:generic/a@1.0"]) == "b"
    image.wait_for_pull(403)
    assert excepted_after("not_affected", 5) == "ab"
    assert excepted_after("affected", 5) == "b"
    assert excepted_after("not_affected", 6, year=2999) == "b"
    assert image.trust()["signed_by"] == []
