"""A signer's `source` and the rule `provenance`, with the real scanner, cosign and GitHub's @actions/attest."""

import contextlib
import json
import os
import shutil
from urllib.parse import parse_qsl, urlsplit

import pytest

from harness.cluster import ROOT
from harness.issuer import Issuer, Key
from harness.mock import send
from harness.people import Person
from harness.policy import denied
from harness.registry import ok
from harness.run import assert_installed, run, wait_for
from harness.signing import DER, Authority, Identity, Subject, b64, simple_signing, statement
from harness.trust_tools import Worker, make_database, push_files
from harness.upstream import Cache

INSTALLED = ROOT / "build/attest"  # by tests/runner/get_npm
SHARED = "acme/shared/.github/workflows/release.yml@refs/heads/main"
WORKFLOW, APP = f"https://github.com/{SHARED}", "https://github.com/acme/app"


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, settings={"gateway.remote_networks": "127.0.0.1", "gateway.policy_wait": "2m"})
    with Worker(made, database=make_database([])):
        yield made
    made.stop()


class Actions(Issuer):
    """The token service of GitHub Actions. Every job calls acme's reusable workflow."""

    def answer(self, request):
        url = urlsplit(request.path)
        if url.path != "/token":
            return super().answer(request)
        job = dict(parse_qsl(url.query))
        token = self.token(aud=job.pop("audience"), **job, identity=WORKFLOW, job_workflow_ref=SHARED, sha="1a2b",
                           workflow_ref=f"{job['repository']}/.github/workflows/ci.yml@refs/heads/main",
                           ref="refs/heads/main", event_name="push", repository_id="1001", run_id="1", run_attempt="1",
                           runner_environment="github-hosted")
        return send(request, 200, json.dumps({"value": token}).encode())


def attest(jobs):
    """Runs the jobs, and returns a signer for their authorities that accepts only acme's repositories."""
    assert_installed(INSTALLED)
    shutil.copy(ROOT / "tests/trust/attest/attest.mjs", INSTALLED)
    with contextlib.closing(Actions([Key("ES256", "key")])) as actions:
        given = {"issuer": actions.url, "jobs": [job | {"tokenUrl": f"{actions.url}/token?{job['claims']}"}
                                                 for job in jobs]}
        output = run("node", INSTALLED / "attest.mjs", json.dumps(given), env={"PATH": os.environ["PATH"]})
    root = {name: [{"subject": {"commonName": "test"}, "uri": "https://github.invalid",
                    "validFor": {"start": "2020-01-01T00:00:00Z"},
                    "certChain": {"certificates": [{"rawBytes": one} for one in chain]}}]
            for name, chain in json.loads(output.splitlines()[-1]).items()}
    return {"type": "keyless", "issuer": actions.url, "identity": "https://github.com/acme/*",
            "source": {"repositories": ["https://github.com/acme/*"], "owner_ids": ["4242"]},
            "trusted_root": {"mediaType": "application/vnd.dev.sigstore.trustedroot+json;version=0.1", **root}}


def test_attestation_of_actions_attest_meets_the_rule_also_through_a_cache(cluster):
    owner = Person(cluster)
    package, credentials = f"{owner.login}/app", {"username": owner.login, "password": owner.token}
    callers = {"ours": "repository=acme/app&repository_owner_id=4242",
               "stranger": "repository=stranger/app&repository_owner_id=7",
               "reused-name": "repository=acme/app&repository_owner_id=7"}
    images = {tag: Subject(owner, package, push_files(owner.user, package, tag, {"file": tag.encode()}))
              for tag in callers}
    signer = attest([{"claims": claims, "image": f"{cluster.url().removeprefix('http://')}/{package}",
                      "digest": images[tag].digest, "credentials": credentials} for tag, claims in callers.items()])
    cache = Cache(cluster, None, url=f"{cluster.url()}/{owner.login}", username=owner.login,
                  password=cluster.new_token(owner.login, ["read:packages"]))

    def enforce(person, path):
        ok(person.ask("PUT", f"{path}/signers/ci", signer), 201)
        ok(person.ask("PUT", f"{path}/policy", {"mode": "enforce", "provenance": ["ci"]}), 200)

    # The cache goes first, while its upstream serves every image.
    enforce(cache.owner, f"orgs/{cache.org}")
    registry, cached = cache.owner.registry(), f"{cache.org}/app"
    ok(registry.manifest(cached, "ours"), 200)
    for tag in ("stranger", "reused-name"):
        assert "no provenance signed by ci" in denied(registry.manifest(cached, tag), "provenance")

    enforce(owner, "user")
    wait_for("the attestations are not verified", lambda: not any(one.trust()["verifying"] for one in images.values()))
    report = images["ours"].wait("verified")
    assert report["attachments"][0]["provenance"]["source"] == "git+https://github.invalid/acme/app@refs/heads/main"
    assert report["signed_by"] == []
    images["ours"].wait_for_pull(200)
    for tag, reason in (("stranger", "source repository"), ("reused-name", "source owner ID")):
        assert reason in images[tag].wait("untrusted")["attachments"][0]["error"]
        images[tag].wait_for_pull(403)


@pytest.mark.large
def test_every_list_of_a_source_must_match_the_certificate(cluster, tmp_path):
    owner, authority = Person(cluster), Authority(tmp_path)
    image = Subject(owner, f"{owner.login}/app", push_files(owner.user, f"{owner.login}/app", "1", {"file": b"text"}))
    for name, source in {
            "all": {"repositories": [f"{APP}2", "https://*/a*e/*p"], "refs": ["refs/tags/v*"],
                    "repository_ids": ["1001"], "owner_ids": ["1", "4242"]},
            "default": None, "prefix": {"repositories": [APP[:-1]]}, "longer": {"repositories": [f"{APP}*x"]},
            "ref": {"repositories": [APP], "refs": ["refs/heads/*"]},
            "id": {"repository_ids": ["100", "4242"]}}.items():
        ok(owner.ask("PUT", f"user/signers/{name}", authority.signer(WORKFLOW) | {"source": source}), 201)
    extensions = {12: APP, 14: "refs/tags/v1", 15: "1001", 17: "4242"}
    job = Identity(authority, WORKFLOW, extensions=extensions)
    image.attach(job.bundle(statement(image.digest)))
    image.attach(job.sig_layer(simple_signing(image.digest)), suffix="sig")
    image.attach(Identity(authority, WORKFLOW).bundle(statement(image.digest)))
    image.attach(Identity(authority, WORKFLOW, extensions=extensions | {17: "4242\0"}).bundle(statement(image.digest)))
    # The signature is made with a stranger's certificate, and a matching one is added for the source check to read.
    matching = {"rawBytes": b64(job.certificate.public_bytes(DER))}
    for name in ("x509CertificateChain", "x509_certificate_chain"):
        data, media, notes = Identity(authority, WORKFLOW).bundle(statement(image.digest))
        bundle = json.loads(data)
        material = bundle["verificationMaterial"]
        material |= {name: {"certificates": [material["certificate"]]}, "certificate": matching}
        image.attach((json.dumps(bundle).encode(), media, notes))
    report = image.wait("verified", "verified", "untrusted", "verified", "untrusted", "untrusted")
    assert [one["signers"] for one in report["attachments"]] == [
        ["all", "default"], ["all", "default"], [], ["default"], [], []]
