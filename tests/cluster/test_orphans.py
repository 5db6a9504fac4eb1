"""A site administrator restores the packages of a deleted account to another owner, or purges them."""

import re

import pytest

from harness.client import new_shell  # noqa: F401
from harness.people import OWNER_SCOPES, Person, enroll, invalid, links, refused
from harness.registry import ok
from harness.rules import Side
from harness.run import wait_for
from harness.signing import Key
from harness.whole import wait_for_jobs
from test_trust_policy import registered_scanner

SHARES_CLUSTER = "small"
ORPHANS = "admin/orphaned-packages"


class Org(Side):
    def __init__(self, cluster, login=None):
        self.cluster, self.owner = cluster, Person(cluster, (*OWNER_SCOPES, "repo", "read:audit_log"))
        super().__init__(self.owner.registry(), login or f"{self.owner.login}-org")
        cluster.new_organization(self.path, self.owner.login)
        self.api = f"orgs/{self.path}"
        self.id = self.owner.get(self.api)["id"]

    def package(self, name):
        return f"{self.api}/packages/container/{name}"

    def close(self):
        """Deletes the organization, and returns the IDs of its packages by name."""
        self.owner.do("DELETE", self.api)
        return {one["name"]: one["id"] for one in orphans(self.cluster, self.path) if one["owner"]["id"] == self.id}


def orphans(cluster, login):
    return ok(cluster.admin("GET", f"{ORPHANS}?owner={login}"), 200).json()


def restore(cluster, package, owner, **body):
    return cluster.admin("POST", f"{ORPHANS}/{package}/restore", {"new_owner": owner, **body})


@pytest.fixture
def org(cluster):
    return Org(cluster)


@pytest.fixture
def heir(cluster):
    return Org(cluster)


def test_package_returns_whole_and_without_its_former_access(cluster, org, heir):
    member, app = Person(cluster), org.package("app")
    for one in org, heir:
        enroll(cluster, one.path, member.login)
    index = org.put_index("former", "v1")
    signature, sbom = org.put_signature("former", index), org.put_referrer("former", index)
    org.owner.do("POST", org.package("former") + "/rename", {"name": "app"})
    org.owner.do("POST", f"{org.api}/repos", {"name": "code"})
    org.owner.do("PUT", f"{app}/repository", {"repository": f"{org.path}/code"})
    org.owner.do("PUT", f"{app}/visibility", {"visibility": "public"})
    org.owner.do("PUT", f"{app}/access/users/{member.login}", {"role": "admin"})
    heir.owner.do("POST", f"{heir.api}/repos", {"name": "ci", "private": False})
    org.owner.do("PUT", f"{app}/access/actions/{heir.path}/ci", {"role": "write"})
    size = sum(len(blob) for one in (*index.children, signature, sbom) for blob in (one.config, *one.layers))
    package = org.close()["app"]
    wait_for_jobs(cluster, "gc")

    ok(restore(cluster, package, heir.path.upper()), 204)
    assert heir.digest("app", "v1") == index.digest and heir.referrers("app", index) == [sbom.digest]
    assert heir.digest("app", index.digest.replace(":", "-") + ".sig") == signature.digest
    for image in index.children:
        assert heir.pull("app", image.digest) == (image.manifest, image.layers)
    restored = heir.owner.get(heir.package("app"))
    assert (restored["id"], restored["visibility"], restored["repository"]) == (package, "private", None)
    for part in "access/users", "access/actions", "aliases":
        assert heir.owner.get(f"{heir.package('app')}/{part}") == []
    for client in member.registry(), org.client, cluster.anonymous():
        for name in f"{heir.path}/app", f"{org.path}/app", f"{org.path}/former":
            ok(client.manifest(name, "v1"), 401, 403)
    wait_for("the usage has not moved", lambda: heir.owner.get(f"{heir.api}/storage")["size"] == size)
    events = [one for one in heir.owner.get(f"{heir.api}/audit-log") if one["action"].startswith("package.")]
    assert [one["action"] for one in events] == ["package.restore", "package.receive"]
    assert events[1]["data"]["former_owner"] == org.path and orphans(cluster, org.path) == []
    refused(restore(cluster, package, member.login), 404)
    refused(cluster.admin("POST", f"{ORPHANS}/{package}/purge"), 404)


def test_refused_restore_changes_nothing(cluster, org, heir):
    image = org.put_image("app", "v1")
    org.owner.do("PUT", f"{org.api}/policy/blocks/{image.digest}", {"reason": "malware"})
    heir.put_image("alias", "v1")
    heir.owner.do("POST", heir.package("alias") + "/rename", {"name": "app"})
    package = org.close()["app"]
    before = orphans(cluster, org.path)

    refused(heir.owner.ask("POST", f"{ORPHANS}/{package}/restore", {"new_owner": heir.path}), 403)
    invalid(restore(cluster, package, org.path), "new_owner", "invalid")
    invalid(restore(cluster, package, heir.path, name="a b"), "name", "invalid")
    refused(restore(cluster, package, heir.path, name="new"), 403, f"had blocked {image.digest}")
    for name in "app", "alias":
        refused(restore(cluster, package, heir.path, name=name, force=True), 409, "Choose another name")
    ok(cluster.admin("PUT", f"{heir.api}/quota", {"size": 1}), 200)
    refused(restore(cluster, package, heir.path, name="new", force=True), 403, "exceed a quota")
    ok(cluster.admin("PUT", f"{heir.api}/quota", {}), 200)
    ok(cluster.admin("POST", f"dry-run/{ORPHANS}/{package}/purge"), 204)
    assert orphans(cluster, org.path) == before

    heir.owner.do("PUT", f"{heir.api}/policy/blocks/{image.digest}", {"reason": "still malware"})
    ok(restore(cluster, package, heir.path, name="new"), 204)
    assert "still malware" in ok(heir.registry.manifest("new", "v1"), 403).text
    assert not cluster.query("SELECT FROM digest_block WHERE account_id = %s", org.id)


def test_policy_of_the_package_stays_until_the_new_owner_changes_it(cluster, org, heir):
    org.put_image("app", "v1")
    org.owner.do("PUT", f"{org.api}/signers/key", Key().signer)
    with registered_scanner(cluster):
        org.owner.do("PUT", org.package("app") + "/policy", {"mode": "enforce", "signers": ["key"]})
    ok(restore(cluster, org.close()["app"], heir.path), 204)
    assert "not signed by" in ok(heir.registry.manifest("app", "v1"), 403).text
    assert heir.owner.get(heir.package("app") + "/policy")["mode"] == "enforce"
    heir.owner.do("DELETE", heir.package("app") + "/policy")
    ok(heir.registry.manifest("app", "v1"), 200)


def test_layers_are_freed_by_a_purge_and_after_the_window(cluster, org):
    images = {name: org.put_image(name, "v1") for name in ("purged", "expired", "kept")}
    org.owner.do("PUT", f"{org.api}/policy/blocks/{images['kept'].digest}", {"reason": "malware"})
    ids = org.close()
    first = ok(cluster.admin("GET", f"{ORPHANS}?owner={org.path}&per_page=2"), 200)
    second = ok(cluster.admin("GET", links(first)["next"].partition("/api/v3/")[2]), 200)
    assert [one["name"] for one in first.json() + second.json()] == [*images] and "next" not in links(second)

    ok(cluster.admin("POST", f"{ORPHANS}/{ids['purged']}/purge"), 204)
    cluster.query("UPDATE package SET deleted_at = now() - interval '31 days', collect_at = now() - interval '31 days'"
                  " WHERE id = %s", ids["expired"])
    cluster.query("UPDATE package_blob SET protect_until = now(), review_at = now() WHERE package_id = ANY (%s)",
                  [*ids.values()])
    wait_for("the layers are not freed", lambda: [name for name, image in images.items() if cluster.query(
        "SELECT FROM blob WHERE digest = decode(%s, 'hex')", image.layer_digests[0][7:])] == ["kept"])
    assert [one["name"] for one in orphans(cluster, org.path)] == ["kept"]
    refused(restore(cluster, ids["expired"], org.owner.login), 404)
    ok(cluster.admin("POST", f"{ORPHANS}/{ids['kept']}/purge"), 204)
    assert not cluster.query("SELECT FROM digest_block WHERE account_id = %s", org.id)


def test_client_tells_accounts_with_the_same_login_apart(cluster, packhouse, org):
    login = org.path
    for name in "app", "lib", "old":
        org.put_image(name, "first")
    org.owner.do("DELETE", org.package("old"))
    org.owner.do("PUT", f"{org.api}/policy/blocks/{org.digest('lib', 'first')}", {"reason": "outdated"})
    org.close()
    second = Org(cluster, login)
    second.put_image("app", "second")
    second.close()
    third = Org(cluster, login)
    third.put_image("app", "third")
    assert third.owner.get(f"{third.api}/deleted-packages") == []
    refused(third.owner.ask("POST", third.package("lib") + "/restore"), 404)

    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    assert len(re.findall(rf"^\d+ +{login}/app ", packhouse("orphan", "list"), flags=re.M)) == 2
    assert "--owner-id" in packhouse.error("orphan", "restore", login, login, "--yes")
    command = ("orphan", "restore", login, login, "--owner-id", org.id, "--force")
    assert f"2 packages of {login} will belong to {login}" in packhouse.error(*command)
    assert "Choose another name" in packhouse.error(*command, "--dry-run") and len(orphans(cluster, login)) == 4
    partly = packhouse.attempt(*command, "--yes")
    assert (partly.returncode, partly.stdout) == (1, f"restored {login}/lib\n") and "1 of 2 packages" in partly.stderr
    packhouse("orphan", "restore", f"{login}/app", login, "--owner-id", second.id, "--name", "app2", "--yes")
    assert [third.tags(name) for name in ("app", "app2", "lib", "old")] == [{"third"}, {"second"}, {"first"}, set()]
    assert "permanently deleted" in packhouse.error("orphan", "purge", login)
    packhouse("orphan", "purge", login, "--yes")
    assert "no orphaned package" in packhouse.error("orphan", "purge", login, "--yes")


def test_package_of_a_user_is_restored(cluster):
    leaver, heir = cluster.new_user(), cluster.new_user()
    manifest = leaver.registry().push_image(f"{leaver.login}/app", "v1", [b"layer"])
    ok(cluster.admin("DELETE", f"admin/users/{leaver.login}"), 204)
    ok(restore(cluster, orphans(cluster, leaver.login)[0]["id"], heir.login), 204)
    assert heir.registry().pull_image(f"{heir.login}/app", "v1") == (manifest, [b"layer"])
