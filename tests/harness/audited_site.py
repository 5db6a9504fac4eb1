"""A site with one private object of each kind, whose secrets and image content contain known words."""

import json

from harness.image import layer_of
from harness.issuer import Key
from harness.provider import Browser, Provider
from harness.registry import Registry, digest_of, manifest_of, ok
from harness.run import wait_for
from harness.scanner import Scanner, component, finding

SECRET, CONTENT = "planted-secret", "planted-content"


class AuditedSite:
    """The site admin `olga` owns the organization `acme`. `values` has the parameters of the routes' patterns."""

    def __init__(self, cluster):
        self.cluster, self.provider = cluster, Provider([Key("ES256", "key")], client_secret=SECRET)
        ok(cluster.admin("POST", "admin/users", {"login": "olga", "email": "olga@example.org"}), 201)
        ok(cluster.admin("PUT", "users/olga/site_admin"), 204)
        self.token = cluster.new_token("olga", ["site_admin", "admin:org", "repo", "user", "write:packages",
                                                "delete:packages"])
        cluster.new_organization("acme", "olga")
        url, org, package = self.provider.url, "orgs/acme", "orgs/acme/packages/container/app"
        self.provider.id = self.call("POST", "admin/issuers", {"issuer": url, "audience": "jobs"})["id"]
        self.call("PUT", f"admin/issuers/{self.provider.id}/sign-in", {
            "client_id": self.provider.client_id, "client_secret": SECRET,
            "creates": {"match": {"sub": "*"}, "login": "{sub}"}})
        self.call("POST", "admin/directories", {
            "url": url.replace("http:", "ldaps:"), "base_dn": "dc=example", "bind_dn": "cn=reader",
            "bind_password": SECRET, "kind": "openldap", "enabled": False})
        scanner, registry = Scanner(cluster), Registry(cluster.url(), "olga", self.token)
        layer = layer_of({CONTENT: CONTENT.encode()})
        config = json.dumps({"os": "linux", "architecture": "amd64", "history": [{"created_by": CONTENT}],
                             "config": {"Env": [f"A={CONTENT}"], "Labels": {"note": CONTENT}}}).encode()
        manifest = json.dumps({**json.loads(manifest_of(config, [layer])), "annotations": {"note": CONTENT}}).encode()
        for blob in layer, config:
            registry.push_blob("acme/app", blob)
        ok(registry.put_manifest("acme/app", "v1", manifest), 201)
        scanner.read(digest_of(manifest), [component("openssl", findings=[finding("CVE-2024-1")])])
        registry.push_image("olga/app", "v1", [layer])
        for place in "admin", "user", package, org:
            hook = self.call("POST", f"{place}/hooks", {
                "active": False, "config": {"url": f"{url}/{SECRET}", "secret": SECRET, "format": "harbor"}})
        team = self.call("POST", f"{org}/teams", {"name": "crew", "privacy": "secret"})
        remote = self.call("POST", f"{org}/remotes", {
            "mode": "pull", "url": url, "username": "reader", "password": SECRET, "active": False,
            "allow_private_network": True, "packages": ["app"]})
        for request in (("POST", f"{org}/repos", {"name": "source", "private": True}),
                        ("PUT", f"{org}/teams/crew/repos/acme/source", {"permission": "push"}),
                        ("POST", f"{org}/robots", {"name": "ci"}),
                        ("POST", f"{org}/robots/ci/tokens", {"scopes": ["read:packages"]}),
                        ("POST", "admin/users/olga/password-setup"),
                        ("PUT", f"{org}/retention", {"protect": ["v1"]}),
                        ("PUT", f"{package}/access/teams/crew", {"role": "read"}),
                        ("PUT", f"{package}/access/actions/acme/source", {"role": "read"}),
                        ("PUT", f"{package}/policy", {"mode": "audit", "workflows": [{"repository": "acme/source"}]})):
            self.call(*request)
        wait_for("the keeper has not summarized the scan", lambda: self.call("GET", "security/components?q=openssl"))
        self.values = {
            "org": "acme", "owner": "acme", "org_id": self.call("GET", org)["id"], "username": "olga", "member": "olga",
            "repo": "source", "robot": "ci", "team_slug": "crew", "team_id": team["id"], "package_type": "container",
            "package_name": "app", "name": "acme/app", "tag": "v1", "reference": "v1", "digest": digest_of(layer),
            "package_version_id": self.call("GET", f"{package}/versions")[0]["id"], "hook_id": hook["id"],
            "remote_id": remote["id"], "id": self.provider.id}

    def call(self, method, path, body=None):
        response = ok(self.cluster.anonymous().call(method, f"/api/v3/{path}", json=body,
                                                    headers={"Authorization": f"Bearer {self.token}"}), 200, 201, 204)
        return response.json() if response.content else None

    def sign_in(self, login, **claims):
        self.provider.person, browser = {"sub": login, **claims}, Browser(self.cluster)
        ok(browser.sign_in(self.provider), 303)
        return browser

    def environment(self, token=None):
        return {"PACKHOUSE_URL": self.cluster.url(), "PACKHOUSE_TOKEN": token or self.token}

    def close(self):
        self.provider.close()
