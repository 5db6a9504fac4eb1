"""An organization with a source repository, CI jobs that push for it, and a pull policy."""

import contextlib
import json
import secrets
from urllib.parse import quote

from .issuer import Issuer, Key, openssl
from .people import OWNER_SCOPES, Person
from .registry import INDEX, MANIFEST, Registry, descriptor, digest_of, ok, random_bytes
from .run import wait_for


class Jobs(Issuer):
    """An issuer that the registry trusts for any repository."""

    def __init__(self, cluster):
        super().__init__([Key("ES256", "key")])
        self.cluster = cluster
        self.id = ok(cluster.admin("POST", "admin/issuers", {"issuer": self.url, "audience": "packhouse", "rules": [
            {"match": {"access": access}, "repository": "{repository}", "packages": access}
            for access in ("write", "read")]}), 201).json()["id"]

    def registry_token(self, repository, access="write", **claims):
        return ok(self.cluster.anonymous().call("POST", "/api/v3/oidc/token", data={
            "grant_type": "urn:ietf:params:oauth:grant-type:token-exchange",
            "subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
            "subject_token": self.token(repository=repository, access=access, **claims)}), 200).json()["access_token"]

    def close(self):
        self.cluster.admin("DELETE", f"admin/issuers/{self.id}")
        super().close()


def new_signer():
    private = openssl("genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256")
    return {"type": "key", "public_key": openssl("pkey", "-pubout", data=private).decode()}


class Project:
    """The package ORG/app, which a job of the repository ORG/source has created with the tag `built`."""

    def __init__(self, cluster, jobs):
        self.cluster, self.jobs = cluster, jobs
        self.owner = Person(cluster, (*OWNER_SCOPES, "repo", "read:audit_log"))
        self.org = f"org-{secrets.token_hex(4)}"
        cluster.new_organization(self.org, self.owner.login)
        ok(self.owner.ask("POST", f"orgs/{self.org}/repos", {"name": "source", "private": True}), 201)
        self.repository, self.name = f"{self.org}/source", f"{self.org}/app"
        self.policy_path, self.path = f"orgs/{self.org}/policy", self.package_path("app")
        self.workflows = [{"repository": self.repository}]
        self.registry = self.owner.registry()
        self.read_token = cluster.new_token(self.owner.login, ["read:packages"])
        self.reader = Registry(cluster.url(), self.owner.login, self.read_token)
        self.job_token = jobs.registry_token(self.repository)
        self.job = Registry(cluster.url(), "job", self.job_token)
        self.built = self.push("built", self.job)

    def package_path(self, name):
        return f"orgs/{self.org}/packages/container/{quote(name, safe='')}"

    def job_with(self, **claims):
        return Registry(self.cluster.url(), "job", self.jobs.registry_token(self.repository, **claims))

    def push(self, tag, registry=None, name=None):
        """Pushes a new image, by default as the owner, and returns its digest."""
        return digest_of((registry or self.registry).push_image(name or self.name, tag, [random_bytes(100)]))

    def push_index(self, tag, digests, registry=None):
        entries = [descriptor(ok(self.job.manifest(self.name, digest), 200).content, MANIFEST) for digest in digests]
        index = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": entries}).encode()
        ok((registry or self.registry).put_manifest(self.name, tag, index, INDEX), 201)
        return digest_of(index)

    def set_policy(self, path=None, **fields):
        """Stores a policy, by default one that enforces `workflows`, and waits until the keeper has applied it."""
        path = path or self.policy_path
        ok(self.owner.ask("PUT", path, {"mode": "enforce", "workflows": self.workflows, **fields}), 200)
        wait_for("the policy is still pending", lambda: "pending" not in self.owner.get(path))

    def add_signer(self, name):
        ok(self.owner.ask("PUT", f"orgs/{self.org}/signers/{name}", new_signer()), 201)

    def version_id(self, digest):
        return self.cluster.query(
            "SELECT m.id FROM manifest m JOIN package p ON p.id = m.package_id JOIN account a ON a.id = p.namespace_id "
            "WHERE a.login = %s AND m.digest = decode(%s, 'hex')", self.org, digest.split(":")[1])[0][0]

    def state(self, digest):
        return self.cluster.query("SELECT policy_state(%s)", self.version_id(digest))[0][0]

    def wait_for_state(self, digest, state):
        wait_for(f"the policy's state is not {state}", lambda: self.state(digest) == state)

    def pull(self, reference, registry=None):
        return (registry or self.reader).manifest(self.name, reference)

    def hold(self, *digests, cluster="production", **fields):
        ok(self.owner.ask("PUT", f"{self.path}/holds/{cluster}", {"digests": digests, **fields}), 200)


@contextlib.contextmanager
def without_keeper(cluster):
    """Kills the keeper rather than suspending it, because a suspended one could hold locks."""
    prefix, command = cluster.command("metadb")
    cluster.kill("metadb")
    (cluster.dir / "run/metadb.pid").unlink()
    try:
        yield
    finally:
        cluster.launch("metadb", [*prefix, *command])
        wait_for("the keeper is not ready", lambda: cluster.is_ready("metadb"))


def denied(answer, rule, policy="owner"):
    """Asserts that a policy refused the pull, and returns the message."""
    [error] = ok(answer, 403).json()["errors"]
    assert (error["code"], error["detail"]) == ("DENIED", {"policy": policy, "rule": rule}), error
    return error["message"]
