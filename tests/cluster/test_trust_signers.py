"""Signers, and how attachments are found and verified again. The tests play the scanner."""

import json
import uuid

import pytest
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa

from harness.cluster import ROOT
from harness.manifests import BUNDLE, Package
from harness.people import OWNER_SCOPES, Person, enroll, refused, walk
from harness.problems import wait_for_no_problem, wait_for_problem
from harness.registry import INDEX, MANIFEST, descriptor, digest_of, ok
from harness.run import wait_for
from harness.scanner import Scanner, component, finding
from harness.signing import IN_TOTO, SIGNATURE, Authority, Key, Subject, attach, simple_signing, statement

pytestmark = pytest.mark.slow

KEY = Key()
OPENVEX = "https://openvex.dev/ns/v0.2.0"
GITHUB = "https://token.actions.githubusercontent.com"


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


def test_trusted_root_of_one_mib_reaches_the_scanner(package, image, tmp_path):
    signer = Authority(tmp_path).signer("ci@example.org")
    root = signer["trusted_root"]

    def size(value):
        return len(json.dumps(value, separators=(",", ":")))

    root["certificateAuthorities"] *= ((1 << 20) - size(root)) // size(root["certificateAuthorities"]) + 1
    assert len(json.dumps(signer)) > 1 << 20 >= size(root)
    ok(package.owner.ask("PUT", "effect/user/signers/ci", signer), 200)
    ok(package.owner.ask("PUT", "user/signers/ci", signer), 201)
    assert package.owner.get("user/signers")[0]["trusted_root"] == root
    job = package.scanner.verify(image.attach(KEY.bundle(statement(image.digest))))
    assert job["signers"][1]["trusted_root"] == root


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
        (KEY.signer | {"source": {"owner_ids": ["1"]}}, "source", "not allowed"),
        (keyless | {"source": {}}, "source", "at least one"),
        (keyless | {"source": "https://github.com/acme/*"}, "source", ""),
        (keyless | {"source": {"repository": ["https://github.com/acme/*"]}}, "source.repository", "unknown"),
        (keyless | {"source": {"refs": []}}, "source.refs", "1 to 100"),
        (keyless | {"source": {"owner_ids": ["1"] * 101}}, "source.owner_ids", "1 to 100"),
        (keyless | {"source": {"refs": ["main"]}}, "source.refs", "refs/heads/main"),
        (keyless | {"source": {"repositories": ["acme/app"]}}, "source.repositories", "URLs"),
        (keyless | {"source": {"repositories": ["https://a b"]}}, "source.repositories", "printable"),
        (keyless | {"source": {"owner_ids": ["4*"]}}, "source.owner_ids", "numeric"),
        (keyless | {"source": {"repository_ids": [1001]}}, "source.repository_ids", "text"),
        (keyless | {"trusted_root": {}}, "trusted_root", "trusted-root create"),
        (with_root(extra=[]), "trusted_root", "only mediaType"),
        (with_root(tlogs=[KEY.private_pem]), "trusted_root", "private key"),
        (with_root(tlogs=[{}]), "trusted_root", "tlogs[0]"),
        (with_root(tlogs=["x" * (1 << 20)]), "trusted_root", "1 MiB"),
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
    assert excepted_after("affected", 5) == ""
    assert excepted_after("not_affected", 6, year=2999) == ""
    assert image.trust()["signed_by"] == []


class Vulnerable:
    """An image of an organization whose policy trusts the VEX statements of `release`. It has one component."""

    def __init__(self, cluster, scanner, *findings):
        self.cluster, self.scanner, self.owner = cluster, scanner, Person(cluster)
        self.org = organization(cluster, self.owner)
        ok(self.owner.ask("PUT", f"orgs/{self.org}/signers/release", KEY.signer), 201)
        self.set_policy()
        self.image = self.push("app")
        scanner.read(self.image.digest, [component(self.org, "1", findings or [finding("CVE-2031-2")])])

    def set_policy(self, *names):
        ok(self.owner.ask("PUT", f"orgs/{self.org}/policy", {
            "mode": "enforce", "vulnerabilities": {"severity": "high", "vex": ["release"]},
            "exceptions": [{"vulnerability": name, "reason": "reviewed"} for name in names]}), 200)

    def push(self, name):
        """The same image in any package."""
        manifest = self.owner.registry().push_image(f"{self.org}/{name}", "v1", [self.org.encode()])
        return Subject(self.owner, f"{self.org}/{name}", digest_of(manifest))

    def attest(self, status, timestamp, image=None, suffix=None, name="CVE-2031-2", **more):
        """Attaches and verifies a statement. Returns the attachment's digest."""
        image = image or self.image
        claim = {"vulnerability": name, "status": status, "timestamp": timestamp and f"{timestamp}T00:00:00Z", **more}
        payload = statement(image.digest, OPENVEX, claim)
        digest = image.attach(KEY.att_layer(payload) if suffix else KEY.bundle(payload), suffix=suffix)
        verify_vex(self.scanner.take("verify", digest), [claim])
        return digest

    def served(self, image=None):
        """Whether the keeper's verdict lets the image be pulled. The list of findings must agree."""
        image = image or self.image
        wait_until_idle(self.cluster)
        served = ok(image.reader.manifest(image.package, image.digest), 200, 403).status_code == 200
        assert all(one["excepted"] for one in self.owner.get(f"{image.path}/vulnerabilities")) == served
        return served


def verify_vex(job, statements):
    ids = [one["id"] for one in job["signers"]]
    ok(job.finish(predicate_type=OPENVEX, signers=ids, vex=[one | {"signers": ids} for one in statements]), 204)


def wait_until_idle(cluster):
    wait_for("the keeper still has work", lambda: not cluster.query("SELECT trust_pending() OR scans_pending()")[0][0])


def entries_read(cluster, query, *values):
    """The number of index entries that a query reads."""
    counter = "SELECT sum(pg_stat_get_xact_tuples_returned(indexrelid)) FROM pg_stat_user_indexes"
    with cluster.pooled_connection() as connection, connection.cursor() as cursor:
        cursor.execute(f"{query}; BEGIN; {counter}", values)  # the first run also plans the query
        [before] = cursor.fetchone()
        cursor.execute(f"{query}; {counter}", values)
        [after] = cursor.fetchone()
        cursor.execute("ROLLBACK")
    return after - before


def test_exception_for_one_cve_excepts_only_that_cve(cluster, scanner):
    first, second, advisory = "CVE-2032-1", "CVE-2032-2", "ALAS2023-2032-1"
    app = Vulnerable(cluster, scanner, finding(advisory, aliases=[first, second, "GHSA-first"]))
    for names, served in (([first], False), (["GHSA-first"], False), ([first, second.lower()], True),
                          ([advisory], True), ([second], False)):
        app.set_policy(*names)
        assert app.served() == served, names
    app.attest("not_affected", "2026-01-01", name=second, aliases=[first, advisory])
    assert not app.served()
    app.attest("not_affected", "2026-01-01", name=first)
    assert app.served()
    app.set_policy()
    app.attest("not_affected", "2026-01-02", name=advisory)
    app.attest("affected", "2026-01-03", name=first)
    assert not app.served()

    app = Vulnerable(cluster, scanner, finding("GHSA-one", aliases=["CVE-2032-3"]),
                     finding("CVE-2032-4", aliases=["GHSA-two", "CVE-2032-5"]))
    for names, served in ((["GHSA-one", "CVE-2032-4"], True), (["CVE-2032-3", "GHSA-two"], True),
                          (["GHSA-one", "CVE-2032-5"], False)):
        app.set_policy(*names)
        assert app.served() == served, names


def test_retraction_outlives_its_tag_and_its_version(cluster, scanner):
    app = Vulnerable(cluster, scanner)
    image = app.image
    app.attest("not_affected", "2026-01-01", suffix="att")
    assert app.served()
    retraction = app.attest("affected", "2026-01-02", suffix="att")
    ok(app.owner.ask("DELETE", f"{image.package_path}/tags/{image.digest.replace(':', '-')}.att"), 204)
    app.attest("not_affected", "2026-01-01", suffix="att")
    assert not app.served()

    # As a retention rule deletes an untagged version, and garbage collection then purges it.
    number = int(image.version_path(retraction).rsplit("/", 1)[1])
    cluster.query("SELECT versions_take(NULL, package_id, ARRAY[id], '{}') FROM manifest WHERE id = %s", number)
    ok(app.owner.ask("POST", f"{image.package_path}/versions/{number}/purge"), 202, 204)
    assert not app.served()
    app.attest("not_affected", "2026-01-02")
    assert not app.served()
    app.attest("not_affected", "2026-01-03")
    assert app.served()


def test_retraction_counts_in_all_packages_until_an_admin_deletes_it(cluster, scanner):
    app = Vulnerable(cluster, scanner)
    copy, scratch = app.push("copy"), app.push("scratch")
    app.attest("not_affected", "2026-01-01", copy)
    assert app.served(copy) and not app.served()

    entry = descriptor(app.image.registry.manifest(copy.package, copy.digest).content, MANIFEST)
    data = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": [entry]}).encode()
    ok(app.image.registry.put_manifest(app.image.package, "all", data, INDEX), 201)
    index = Subject(app.owner, app.image.package, digest_of(data))
    retraction = index.version_path(app.attest("affected", "2026-01-02", index))
    assert not app.served(copy)
    scratch.delete(app.attest("affected", "2026-01-02", scratch))
    assert not app.served(copy)
    ok(app.owner.ask("DELETE", retraction), 204)  # deferred
    assert not app.served(copy)
    ok(app.owner.ask("DELETE", f"{retraction}?dependents=revoke"), 204)
    assert app.served(copy)
    ok(app.owner.ask("POST", f"{retraction}/restore"), 204)
    verify_vex(scanner.take("verify", app.owner.get(retraction)["name"]),
               [{"vulnerability": "CVE-2031-2", "status": "affected", "timestamp": "2026-01-02T00:00:00Z"}])
    ok(app.owner.ask("DELETE", f"{index.path}?dependents=cascade"), 204)
    assert not app.served(copy)


def test_copies_keep_the_time_of_the_first_push(cluster, scanner):
    def backdate(digest):
        cluster.query("UPDATE vex_document SET pushed_at = '2026-01-02' WHERE manifest_id = %s",
                      app.image.version_path(digest).rsplit("/", 1)[1])

    app = Vulnerable(cluster, scanner)
    app.attest("not_affected", "2026-01-01")
    undated = app.attest("affected", None)
    assert not app.served()
    backdate(undated)
    backdate(app.attest("not_affected", "2026-01-04", suffix="att"))  # postdated at that time
    app.attest("not_affected", None, suffix="att")
    app.attest("not_affected", "2026-01-04")
    assert not app.served()
    app.attest("not_affected", "2026-01-03")
    app.attest("affected", None)
    assert app.served()


def test_flood_neither_displaces_nor_delays_verified_attachments(cluster, scanner):
    app, writer = Vulnerable(cluster, scanner), Person(cluster)
    image = app.image
    enroll(cluster, app.org, writer.login)
    ok(app.owner.ask("PUT", f"{image.package_path}/access/users/{writer.login}", {"role": "write"}), 200, 201, 204)
    ok(app.owner.ask("PUT", f"orgs/{app.org}/signers/other", Key().signer), 201)
    app.attest("not_affected", "2026-01-01")
    wait_until_idle(cluster)
    for job in scanner.jobs("verify"):
        ok(job.finish(error="left from another test"), 204)
    registry, empty = writer.registry(), descriptor(b"{}", "application/vnd.oci.empty.v1+json")

    def flood(numbers, media):
        for number in numbers:
            data = json.dumps({"schemaVersion": 2, "mediaType": MANIFEST, "artifactType": media, "config": empty,
                               "layers": [descriptor(b"{}", media)], "annotations": {"n": str(number)},
                               "subject": {"mediaType": MANIFEST, "digest": image.digest, "size": 1}}).encode()
            ok(registry.put_manifest(image.package, digest_of(data), data, MANIFEST), 201)
        wait_until_idle(cluster)

    flood(range(5), BUNDLE)
    signature = image.attach(KEY.bundle(statement(image.digest)))
    flood(range(5, 202), BUNDLE)
    jobs = scanner.jobs("verify")
    [job] = [one for one in (next(jobs), next(jobs)) if one["digest"] == signature]
    ok(job.finish(predicate_type=SIGNATURE, signers=[job["signers"][0]["id"]]), 204)
    for number, job in enumerate(jobs):  # copies of another signer's signature, and of a VEX document
        if number % 2:
            ok(job.finish(predicate_type=SIGNATURE, signers=[job["signers"][1]["id"]]), 204)
        else:
            verify_vex(job, [{"vulnerability": "CVE-2031-3", "status": status} for status in ("fixed", "affected")])
    report = image.trust()
    assert app.served() and report["signed_by"] == ["other", "release"] and len(report["attachments"]) == 100
    assert ["release"] in [one["signers"] for one in report["attachments"]]
    assert entries_read(cluster, "SELECT version_signers(id), version_violations(id) FROM manifest WHERE id = %s",
                        image.path.rsplit("/", 1)[1]) < 100


def test_work_for_a_page_of_findings_does_not_grow_with_exceptions(cluster, scanner):
    names = [f"CVE-2033-{number}" for number in range(2000)]
    app = Vulnerable(cluster, scanner, *map(finding, names[:200]))

    def work():
        wait_until_idle(cluster)
        return entries_read(cluster, "SELECT report_findings_page(package_id, id, 0::smallint, false, NULL, 0, 100)"
                            " FROM manifest WHERE id = %s", app.image.path.rsplit("/", 1)[1])

    ok(app.owner.ask("DELETE", f"orgs/{app.org}/policy"), 204)
    without = work()
    app.set_policy(*names[:1000:2])
    verify_vex(scanner.take("verify", app.image.attach(KEY.bundle(statement(app.image.digest, OPENVEX)))),
               [{"vulnerability": name, "status": "fixed" if number % 2 else "affected"}
                for number, name in enumerate(names)])
    assert app.served() and work() < 2 * without


def test_source_counts_only_if_the_scanner_has_checked_it(cluster, package, image, scanner, tmp_path):
    signer = Authority(tmp_path).signer("https://github.com/acme/*") | {"source": {"owner_ids": ["4242"]}}
    ok(package.owner.ask("PUT", "user/signers/ci", signer), 201)
    digest = image.attach(KEY.bundle(statement(image.digest, OPENVEX)))

    def verify(**result):
        job = scanner.take("verify", digest)
        ids = [one["id"] for one in job["signers"] if one.get("source") == signer["source"]]
        ok(job.finish(signers=ids, predicate_type=OPENVEX, **result,
                      vex=[{"vulnerability": "CVE-2021-1", "status": "fixed", "signers": ids}]), 204)
        return cluster.query("SELECT count(*) FROM vex_document WHERE signer_id = %s", *ids)[0][0]

    assert verify() == 0
    assert "upgrade it" in image.wait("untrusted")["attachments"][0]["error"]
    ok(package.owner.ask("POST", f"{image.path}/scan"), 202)
    assert verify(source_checked=True) == 1
    [attachment] = image.wait("verified")["attachments"]
    assert (attachment["signers"], attachment["error"]) == (["ci"], None)


def test_source_of_a_workflow_defaults_to_the_owner_in_its_identity(cluster, tmp_path):
    owner, authority = Person(cluster), Authority(tmp_path)

    def put(issuer, identity, source=None):
        return owner.ask("PUT", "user/signers/ci", authority.signer(identity, issuer) | {"source": source})

    for issuer, identity, source, pattern in [
        (GITHUB, "https://github.com/Acme/*/.github/workflows/a.yml@*", None, "https://github.com/Acme/*"),
        (GITHUB, "https://github.com/*", {"repository_ids": ["1001"]}, None),
        (GITHUB, "https://github.com/acme/*", {"refs": ["refs/tags/*"]}, "https://github.com/acme/*"),
        ("https://ghe.example/_services/token", "https://ghe.example/acme/*", None, "https://ghe.example/acme/*"),
        ("https://gitlab.com", "https://gitlab.com/acme/team/app//ci.yml@*", None, "https://gitlab.com/acme/*"),
        ("https://a.example/git", "https://a.example/git/acme/*", None, "https://a.example/git/acme/*"),
        ("https://gitlab.example", "*@acme.example", None, None),
        ("https://oidc.example", "https://kubernetes.io/namespaces/ci/*", None, None),
    ]:
        stored = ok(put(issuer, identity, source), 200, 201).json()
        assert (stored.get("source"), stored.get("default_source")) == (source, pattern and {"repositories": [pattern]})
        assert ok(owner.ask("PUT", "user/signers/ci", stored), 200).json() == stored
    for identity in ("*", "https://github.com/*/app/*", "https://github.com/acme*", "https://*/acme/*", "*@refs/*"):
        [error] = refused(put(GITHUB, identity), 422)["errors"]
        assert error["field"] == "source.repositories" and "one owner" in error["message"]
    assert owner.get("user/signers/ci") == stored


def test_upgrade_restricts_a_stored_signer_and_names_it_if_that_rejects_a_signature(cluster, package, tmp_path):
    owner, scanner = package.owner, package.scanner
    signer = Authority(tmp_path).signer("https://github.com/shared/ci/.github/workflows/sign.yml@v1", GITHUB)
    ok(owner.ask("PUT", "user/signers/ci", signer), 201)
    cluster.query("UPDATE signer SET default_source = NULL WHERE document ->> 'identity' = %s", signer["identity"])
    owner.token = cluster.new_token(owner.login, [*OWNER_SCOPES, "repo"])
    for name, url in (("app", "https://github.com/Acme/app.git"), ("elsewhere", "https://gitlab.com/other/app")):
        ok(owner.ask("POST", "user/repos", {"name": name, "source_url": url}), 201)
    ok(owner.ask("PUT", f"{package.path}/policy", {"mode": "enforce", "signers": ["ci"]}), 200)
    ours, unlucky, held, foreign = images = [subject_of(package, package.image(tag)) for tag in "abcd"]
    signatures = {one: one.attach(KEY.bundle(statement(one.digest))) for one in images}
    for one in images:
        scanner.verify(signatures[one], signers=["ci"])
        one.wait_for_pull(200)
    ok(owner.ask("PUT", f"{package.path}/holds/production", {"digests": [held.digest]}), 200)

    def pulls():
        wait_for("the keeper still has work", lambda: not cluster.query("SELECT trust_pending()")[0][0])
        return [one.reader.manifest(one.package, one.digest).status_code for one in images]

    cluster.query((ROOT / "metadb/schema/changes/0631_fill_default_source.sql").read_text())
    source = {"repositories": ["https://github.com/shared/*", "https://github.com/Acme/*"]}
    assert pulls() == [200] * 4
    job = scanner.verify(signatures[ours], signers=["ci"], source_checked=True)
    assert [one.get("source") for one in job["signers"]] == [None, source]
    scanner.verify(signatures[unlucky], error="the disk is full")
    assert not cluster.query("SELECT FROM problems_of_signers()")
    for one in (held, foreign):
        scanner.verify(signatures[one], signers=[], source_checked=True)
    assert pulls() == [200, 200, 200, 403]
    wait_for_problem(cluster, "signer_restricted", f"{owner.login}/ci no longer accepts a signature of {package.name}")

    for same_owner in (signer, signer | {"identity": signer["identity"].replace("v1", "v2")}):
        assert ok(owner.ask("PUT", "user/signers/ci", same_owner), 200).json()["default_source"] == source
    assert "default_source" not in ok(owner.ask("PUT", "user/signers/ci", signer | {"source": source}), 200).json()
    wait_for_no_problem(cluster, "signer_restricted")
