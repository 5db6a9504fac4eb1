"""Crosses every route that deletes images with every protection. A new deleting route must be added to a table here."""

import re

import pytest

from harness import whole
from harness.manifests import Package
from harness.people import refused
from harness.registry import INDEX, digest_of, ok
from harness.routes import routes
from harness.run import wait_for
from harness.upstream import Cache

SHARES_CLUSTER = True
PROTECTIONS = ("held untagged", "held", "protected", "immutable", "signature")
WORDS = {"held untagged": "has a hold", "held": "has a hold", "protected": "protected tag", "immutable": "immutable"}

# What each request does under each of PROTECTIONS:
#   defers, refuses   unless it is forced, which deletes the version. Nothing forces an immutable tag or a signature
#   skips             it succeeds and leaves the version; `force` matters only for a purge
#   needs             it fails, because something uses the object
#   deletes           a signature goes with its package, and a deleted version has no immutable tag
#   -                 the case cannot occur
TABLE = {
    "DELETE {package}/versions/{package_version_id}": "defers refuses refuses refuses defers",
    "DELETE /v2/{name}/manifests/{reference} by digest": "defers refuses refuses refuses defers",
    "DELETE /v2/{name}/manifests/{reference} by tag": "- refuses refuses refuses -",
    "DELETE {package}/tags/{tag}": "- refuses refuses refuses -",
    "DELETE /v2/{name}/blobs/{digest}": "needs needs needs needs needs",
    "POST {package}/versions/delete": "skips skips skips skips defers",
    "DELETE {package}": "refuses refuses refuses refuses deletes",
    "DELETE {owner}": "refuses refuses refuses refuses deletes",
    "DELETE /api/v3/admin/users/{username}": "refuses refuses refuses refuses deletes",
    "DELETE {owner}/remotes/{remote_id}": "refuses refuses refuses refuses -",
    "POST {package}/versions/{package_version_id}/purge": "refuses refuses refuses deletes needs",
    "POST {package}/versions/purge": "skips skips skips deletes skips",
    "POST {package}/purge": "refuses refuses refuses deletes deletes",
    "POST {owner}/deleted-packages/{package_id}/purge": "refuses refuses refuses deletes deletes",
    "POST /api/v3/admin/orphaned-packages/{package_id}/purge": "refuses refuses refuses - deletes",
}

# The routes that remove something other than images, by the collection that they remove it from.
OTHERS = re.compile(r"""/( access | aliases | auditor | blocks | collaborators | credential-authorizations
    | directories | dormant-grants | github | group-mappings | holds | hooks | invitations | identities | issuers
    | lease | members | memberships | mirrors | outside_collaborators | package-aliases | package-roles | policy
    | repos | repository | repository_invitations | robots | scanners | sessions? | signers | site_admin | sites | sso
    | suspended | teams? | tokens? | two-factor | uploads | usernames
    | reclaim  # frees only what was purged before
    )(/\{\w+\})*(/(sign-in | (users | teams | actions | codespaces)(/\{\w+\})+))?$""", re.X)


def test_every_deleting_route_is_in_the_table():
    found = set()
    for method, path, right in routes():
        if method == "DELETE" or right in ("DELETE", "PACKAGE_PURGE") or (
                method == "POST" and re.search(r"(delete|remove|purge|prune|evict|reclaim|clean)\w*$", path)):
            path = re.sub(r"^/api/v3/(orgs/\{org\}|users/\{username\}|user)(?=/|$)", "{owner}", path)
            if not OTHERS.search(path):
                found.add(f"{method} {path.replace('{owner}/packages/{package_type}/{package_name}', '{package}')}")
    assert found == {route.split(" by ")[0] for route in TABLE}


class Scene:
    """A version under one protection, in the state in which `route` applies to it."""

    def __init__(self, cluster, route, protection, request):
        self.cluster, self.route, self.cache = cluster, route, None
        tag = None if protection in ("held untagged", "signature") else "v1"
        if "remotes" in route:
            upstream = request.getfixturevalue("upstream")
            self.cache, self.digest = Cache(cluster, upstream), upstream.put_image("app", tag).digest
            self.owner, self.name = self.cache.owner, f"{self.cache.org}/app"
            ok(self.owner.registry().manifest(self.name, tag or self.digest), 200)
        else:
            package = Package(cluster, in_organization="admin/users" not in route)
            self.digest = (package.refer(package.image("v1")) if protection == "signature"
                           else package.image(tag))["digest"]
            self.owner, self.name = package.owner, package.name
        self.account = f"{'users' if 'admin/users' in route else 'orgs'}/{self.name.split('/')[0]}"
        self.path = f"{self.account}/packages/container/app"
        self.package_id = self.owner.get(self.path)["id"]
        [self.id] = [one["id"] for one in self.owner.get(f"{self.path}/versions") if one["name"] == self.digest]
        if protection.startswith("held"):
            self.owner.do("PUT", f"{self.path}/holds/prod", {"digests": [self.digest]})
        elif protection == "protected":
            self.owner.do("PUT", f"{self.path}/retention", {"protect": ["v*"]})
        if "orphaned" in route:
            self.owner.do("DELETE", f"{self.account}?force=true")
        elif route.endswith("purge"):
            self.owner.do("DELETE", f"{self.path}{f'/versions/{self.id}' if 'versions' in route else ''}?force=true")
        if protection == "immutable":
            settings = "user" if "admin/users" in route else self.account
            self.owner.do("PUT", f"{settings}/retention", {"fixed_tags": ["v*"]})

    def send(self, force):
        method, path = self.route.split()[:2]
        path = path.format(package=self.path, owner=self.account, name=self.name, package_version_id=self.id, tag="v1",
                           reference="v1" if "by tag" in self.route else self.digest, digest=digest_of(b"{}"),
                           username=self.owner.login, package_id=self.package_id,
                           remote_id=f"{self.cache and self.cache.id}")
        if re.search("versions/(delete|purge)", path):
            kinds = {"kinds": ["image", "child"]} if self.query("subject_digest IS NULL") else {"kinds": ["signature"]}
            body = {"ids": [self.id], "force": force, **(kinds if "delete" in path else {})}
            return self.owner.ask(method, path, body)
        path += "?" + "&".join(["purge=true"] * bool(self.cache) + ["force=true"] * (force and "blobs" not in path))
        if path.startswith("/v2"):
            return self.owner.registry().call(method, path)
        if path.startswith("/api/v3/"):
            return self.cluster.admin(method, path.removeprefix("/api/v3/"))
        return self.owner.ask(method, path)

    def query(self, condition):
        return self.cluster.query(f"SELECT FROM manifest m JOIN package p ON p.id = m.package_id WHERE m.id = %s "
                                  f"AND {condition}", self.id) != []

    def survives(self):
        if self.route.endswith("purge"):
            return self.query("m.deleted_at IS DISTINCT FROM 'epoch' AND p.purged_at IS NULL")
        reference = "v1" if "tag" in self.route else self.digest  # a cache would fetch it again, hence the query
        return self.query("p.deleted_at IS NULL") and self.owner.registry().manifest(self.name, reference).ok


@pytest.mark.parametrize("route, protection, outcome", [
    (route, protection, outcome) for route, outcomes in TABLE.items()
    for protection, outcome in zip(PROTECTIONS, outcomes.split(), strict=True) if outcome != "-"])
def test_protection_binds_route(cluster, request, route, protection, outcome):
    scene = Scene(cluster, route, protection, request)
    response = scene.send(force=False)
    assert response.status_code in {"refuses": (403,), "needs": (405, 409)}.get(outcome, (200, 202, 204)), response.text
    assert scene.survives() == (outcome != "deletes")
    if outcome == "refuses":
        assert WORDS[protection] in response.text and ("force=true" in response.text) == (protection != "immutable")
    if outcome == "defers" and response.status_code != 200:
        assert response.headers["X-Packhouse-Deletion"] == "deferred" and "deferred" in response.headers["Warning"]
    if outcome == "deletes":
        return

    scene.send(force=True)
    forced = protection not in ("immutable", "signature") and outcome != "needs" and "versions/delete" not in route
    assert scene.survives() != forced
    [last] = cluster.query("SELECT detail ? 'forced' FROM audit WHERE namespace_id = (SELECT namespace_id FROM package "
                           "WHERE id = %s) AND action ~ '^(manifest|tag|package|org|user)[.](delete|purge)$' "
                           "ORDER BY id DESC LIMIT 1", scene.package_id) or [(False,)]
    assert last == (True,) or not forced


@pytest.mark.parametrize("protection", ["held", "protected", "immutable"])
def test_protection_is_reported_before_milder_refusals(cluster, request, protection):
    scene = Scene(cluster, "DELETE {package}/versions/{package_version_id}", protection, request)
    scene.owner.do("DELETE", f"{scene.path}/tags/latest")
    version = f"{scene.path}/versions/{scene.id}"
    for path in (version, f"{version}?dry_run=true", f"{version}?dependents=cascade"):
        refused(scene.owner.ask("DELETE", path), 403, WORDS[protection])
    predicted = str(scene.owner.get(f"{version}?include=viewer")["viewer"]["actions"]["delete"])
    assert WORDS[protection] in predicted and ("force=true" in predicted) == (protection != "immutable")

    scene.owner.do("PUT", f"{scene.path}/visibility", {"visibility": "public"})
    cluster.query("INSERT INTO download_version (manifest_id, package_id, downloads, last_at, popular) "
                  "VALUES (%s, %s, 5001, now(), true)", scene.id, scene.package_id)
    for path in (version, f"{version}?dry_run=true", scene.path):
        refused(scene.owner.ask("DELETE", path), 403, WORDS[protection])
    for path in (version, scene.path) if protection != "immutable" else ():
        refused(scene.owner.ask("DELETE", f"{path}?force=true"), 400, "popular=true")
    assert scene.survives()


@pytest.mark.parametrize("held", ["index", "platform"])
def test_deferred_image_stays_whole_until_its_hold_ends(cluster, held):
    package = Package(cluster)
    parts = {"platform": package.image()}
    parts["index"] = package.put(INDEX, None, manifests=[parts["platform"]])
    parts["signature"] = package.refer(parts["index"])
    for name in ("east", "west"):
        package.owner.do("PUT", f"{package.path}/holds/{name}", {"digests": [parts[held]["digest"]]})

    def served():
        return [package.registry.manifest(package.name, one["digest"]).status_code for one in parts.values()]

    for one in parts.values():
        package.delete(one)
    package.owner.do("DELETE", f"{package.path}/holds/east")
    wait_for("the keeper does not look at the hold", lambda: not cluster.query("SELECT FROM ended_hold"))
    assert served() == [200] * 3
    assert whole.check(cluster)[1]["checks"]["deferred_manifest_that_no_index_needs"] == 0
    package.owner.do("DELETE", f"{package.path}/holds/west")
    wait_for("the deletion is not completed", lambda: served() == [404] * 3)


def test_cascade_stops_at_a_protected_index(cluster):
    package = Package(cluster)
    platform = package.image()
    package.put(INDEX, "v1", manifests=[platform])
    package.owner.do("PUT", "user/retention", {"protect": ["a*:v*", "!v2"]})
    path = f"{package.path}/versions/{package.versions()[platform['digest']][0]}?dependents=cascade"
    for query in ("&dry_run=true", ""):
        refused(package.owner.ask("DELETE", path + query), 403, "protected tag (v1)")
    package.delete(package.image("v2"))


def test_refusal_names_only_a_package_that_the_caller_can_read(cluster):
    package = Package(cluster, in_organization=True)
    org = f"orgs/{package.name.split('/')[0]}"
    package.owner.do("PUT", f"{org}/retention", {"protect": ["latest"]})
    refused(package.owner.ask("DELETE", org), 403, "protected tag (app:latest)")
    package.owner.token = cluster.new_token(package.owner.login, ["admin:org"])
    refused(package.owner.ask("DELETE", org), 403, "protected tag. ")


def test_gateway_of_the_previous_release_gets_a_refusal_that_it_knows(cluster):
    package = Package(cluster, in_organization=True)
    package.owner.do("PUT", f"{package.path}/retention", {"protect": ["latest"]})
    assert cluster.query("SELECT organization_delete(ROW(publisher_id, NULL, NULL, NULL)::actor, namespace_id) "
                         "FROM package WHERE id = %s", package.owner.get(package.path)["id"]) == [(2,)]
    ok(package.registry.manifest(package.name, "latest"), 200)
