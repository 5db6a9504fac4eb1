"""The accounts and objects on which the requests of pair_table.py act.

| Actor | Role |
|---|---|
| root, staff | Site administrators |
| founder, owner | Owners of the organizations acme and other |
| manager | Member of both. Admin of acme/app and of the repository code, and maintainer of the team ops |
| writer | Member of acme. Writes to acme/app and code through the team dev. Uses two-factor sign-in |
| guest | Outside collaborator. Admin of code, and thereby of acme/lib, which inherits from it |
| stranger, idle | No role in either organization. idle is a suspended auditor |
| ci, workflow | A robot of acme, and a workflow token of code |
| session, staff_session, writer_session | Browsers of manager, staff and writer |
| browser | manager, who is about to return from the identity provider |

acme/old is deleted, and acme/draft has a blob but no manifest yet. Tags named release-* are immutable.
"""

import base64
import re
import time

import requests
from cryptography.hazmat.primitives.hashes import SHA1
from cryptography.hazmat.primitives.twofactor.totp import TOTP

from .issuer import Key
from .pair_table import ADMIN, APP, BLOCKED, CODE, LIB, OLD, ORG, READ, ROBOT, RULE, TEAMS, TOKEN, USER, WRITE, gives
from .people import OWNER_SCOPES
from .provider import Browser, Provider
from .registry import MANIFEST, Registry, digest_of, manifest_of, ok
from .signing import Key as SigningKey

CONFIG = b"{}"


class Site(dict):
    """Maps the names in braces to their values. A function is called for each request."""

    def __init__(self, cluster):
        self.cluster, self.provider = cluster, Provider([Key("ES256", "key")])
        self.headers = {"nobody": {}}
        self.sessions = {gateway: requests.Session() for gateway in (1, 2)}
        for session in self.sessions.values():
            session.should_strip_auth = lambda *_: False  # a former name redirects to the first gateway
        super().__init__(url=self.provider.url, address=self.provider.address, password="correct horse battery staple",
                         layer=b"layer", layer_digest=digest_of(b"layer"), signer=SigningKey().signer)
        self["host"] = cluster.url().partition("//")[2]  # image names and labels must mean the same to both gateways
        self.add_actor("root", cluster.env["PACKHOUSE_ADMIN_TOKEN"])
        for step in (self.add_accounts, self.add_repositories, self.add_packages, self.add_orphan,
                     self.add_receivers, self.add_issuer, self.add_sessions):
            step()
        # Nothing may expire during a long run, and no request may start the background update of last_used_at.
        cluster.query("DELETE FROM sign_in_try")
        for table, columns in {"token": "created_at last_used_at", "device_login": "expires_at",
                               "identity_request": "ends_at", "upload": "expires_at"}.items():
            cluster.query(f"UPDATE {table} SET " + ", ".join(f"{one} = now() + '1 day'" for one in columns.split()))

    def __getitem__(self, name):
        value = super().__getitem__(name)
        return value() if callable(value) else value

    def fill(self, value):
        if isinstance(value, dict):
            return {key: self.fill(one) for key, one in value.items()}
        if isinstance(value, list):
            return [self.fill(one) for one in value]
        if isinstance(value, str):
            return self[value[1:-1]] if re.fullmatch(r"\{\w+\}", value) else value.format_map(self)
        return value

    def send(self, request, gateway=1):
        """Only one thread at a time may use a gateway."""
        if request.actor == "browser":
            browser = Browser(self.cluster, gateway)
            start = browser.get(f"/login/oidc/{self['issuer']}")
            return browser.land(*self.provider.authorize(start.headers["Location"])) if start.ok else start
        headers, body, session = self.headers[request.actor], self.fill(request.body), self.sessions[gateway]
        if "/manifests/" in request.path:
            headers = {**headers, "Content-Type": MANIFEST}
        session.cookies.clear()
        return session.request(request.method, self.cluster.url(gateway) + self.fill(request.path), headers=headers,
                               timeout=120, **{"json" if request.path.startswith("/api/") else "data": body})

    def do(self, *request):
        response = ok(self.send(gives(*request)))
        return response.json() if response.content else response.headers

    def add(self, name, *request):
        self[name] = self.do(*request)["id"]

    def add_actor(self, name, token):
        self[f"{name}_secret"] = token
        self.headers[name] = {"Authorization": "Basic " + base64.b64encode(f"x:{token}".encode()).decode(),
                              "Host": self["host"]}

    def add_browser(self, name, browser):
        cookies = "; ".join(f"{cookie.name}={cookie.value}" for cookie in browser.session.cookies)
        self.headers[name] = {"Cookie": cookies, "Sec-Fetch-Site": "same-origin"}

    def add_accounts(self):
        for login in ("staff", "founder", "owner", "manager", "writer", "guest", "previous", "idle"):
            self.do("root", f"POST {USER}", {"login": login, "email": f"{login}@example.org"})
        self.do("root", f"PATCH {USER}/previous", {"login": "stranger"})
        for role in ("staff/site_admin", "idle/auditor", "idle/suspended"):
            self.do("root", f"PUT users/{role}")
        for login in ("staff", "founder", "owner", "manager", "writer", "guest", "stranger"):
            scopes = [*OWNER_SCOPES, "repo", *(["site_admin"] if login == "staff" else [])]
            token = self.do("root", f"POST {USER}/{login}/authorizations", {"scopes": scopes, "note": login})
            self[f"{login}_token"] = token["id"]
            self.add_actor(login, token["token"])
        self.add("spare_token", "manager", "POST user/tokens", {**TOKEN, "note": "spare"})
        for org in ("acme", "other"):
            self.do("root", "POST admin/organizations", {"login": org, "admin": "founder"})
            self.do("founder", f"PUT orgs/{org}/memberships/owner", ADMIN)
            self.do("founder", f"PUT orgs/{org}/memberships/manager")
        self.do("owner", f"PUT {ORG}/memberships/writer")
        for team, login, role in (("dev", "writer", "member"), ("ops", "manager", "maintainer")):
            self.add(team, "owner", f"POST {TEAMS}", {"name": team, "privacy": "closed"})
            self.do("owner", f"PUT {TEAMS}/{team}/memberships/{login}", {"role": role})
        self.do("owner", f"POST {ORG}/robots", {"name": "ci", "may_create_packages": True})
        token = self.do("owner", f"POST {ROBOT}/tokens", {"note": "ci", "scopes": ["write:packages"]})
        self["ci_token"] = token["id"]
        self.add_actor("ci", token["token"])
        self.do("root", "PATCH admin/sign-in-policy", {"owner_invitations": True})
        invitation = self.do("owner", f"POST {ORG}/invitations", {"team_ids": ["{ops}"]})
        self.update(invitation=invitation["invitation_token"], invitation_id=invitation["id"])

    def add_repositories(self):
        for name in ("code", "tools"):
            self.do("owner", f"POST {ORG}/repos", {"name": name, "private": True})
        for login in ("manager", "guest"):
            self.do("owner", f"PUT {CODE}/collaborators/{login}", {"permission": "admin"})
        self.do("owner", f"PUT {TEAMS}/dev/repos/acme/code", {"permission": "push"})
        token = self.do("guest", f"POST {CODE}/workflow-tokens", {"permissions": {"packages": "write"},
                                                                  "expires_in": 86400})
        self["workflow"] = token["id"]
        self.add_actor("workflow", token["token"])

    def add_packages(self):
        source = {"org.opencontainers.image.source": f"{self.cluster.url()}/acme/code"}
        self.update(image=manifest_of(CONFIG, []), labeled_image=manifest_of(CONFIG, [], annotations=source))
        registry, versions = Registry(self.cluster.url(), "manager", self["manager_secret"]), {}
        for package, tags in {"former": "012", "lib": "1", "old": "1", "draft": ""}.items():
            registry.push_blob(f"acme/{package}", CONFIG)
            for tag in tags:
                versions[tag] = manifest_of(CONFIG, [], annotations={"tag": tag})
                ok(registry.put_manifest(f"acme/{package}", tag, versions[tag]), 201)
        self.do("manager", f"POST {ORG}/packages/container/former/rename", {"name": "app"})
        self.update(digest=digest_of(versions["1"]), loose_blob=registry.push_blob("acme/app", b"loose"),
                    lib_blob=registry.push_blob("acme/lib", b"lib"), old=self.do("manager", f"GET {OLD}")["id"])
        self["deleted_version"], self["version"], _ = (one["id"] for one in self.do("manager", f"GET {APP}/versions"))
        self.do("manager", f"DELETE {APP}/versions/{{deleted_version}}")
        self.do("manager", f"DELETE {OLD}")
        self.do("owner", f"PATCH {LIB}/settings", {"repository": "code", "inherits": True, "visibility": "internal"})
        self.do("owner", f"PUT {APP}/access/teams/dev", WRITE)
        self.do("owner", f"PUT {APP}/access/actions/acme/tools", READ)
        self.do("owner", f"PUT {APP}/access/codespaces/acme/tools")
        self.add("role", "owner", f"POST {ORG}/package-roles", {"robot": "acme+ci", "pattern": "lib", **READ})
        self["upload"] = self.do("writer", "POST /v2/acme/app/blobs/uploads/")["Docker-Upload-UUID"]
        self.do("owner", f"PUT {ORG}/retention", {"fixed_tags": ["release-*"]})
        self.do("writer", "PUT holds/east", {"images": [{"name": "{host}/acme/lib", "digest": "{digest}"}],
                                             "summary": {"held": 1, "unprotected": 0}})
        self.do("owner", f"PUT {ORG}/signers/key", "{signer}")
        for actor, scope in (("owner", ORG), ("staff", "admin")):
            self.do(actor, f"PUT {scope}/policy/blocks/{BLOCKED}", {"reason": "bad"})
        policy = {"mode": "audit", "workflows": [{"repository": "acme/tools"}]}
        self.do("owner", f"PUT {ORG}/policy", {**policy, "packages": ["lib", "new"]})
        self.do("owner", f"PUT {LIB}/policy", policy)
        # Only an identity provider makes a grant dormant.
        [(self["dormant_grant"],)] = self.cluster.query(
            "INSERT INTO dormant_grant (organization_id, account_id, team_id, role) SELECT organization_id,"
            " (SELECT id FROM account WHERE login = 'stranger'), id, 1 FROM team WHERE slug = 'dev' RETURNING id")

    def add_orphan(self):
        self.do("root", "POST admin/organizations", {"login": "closed", "admin": "founder"})
        registry = Registry(self.cluster.url(), "founder", self["founder_secret"])
        registry.push_blob("closed/left", CONFIG)
        ok(registry.put_manifest("closed/left", "1", self["image"]), 201)
        self.add("orphan", "founder", "GET orgs/closed/packages/container/left")
        self.do("founder", "DELETE orgs/closed")

    def add_receivers(self):
        hook = {"config": {"url": "{url}"}}
        for name, actor, owner in (("package", "manager", APP), ("org", "owner", ORG), ("site", "root", "admin")):
            self.add(f"{name}_hook", actor, f"POST {owner}/hooks", hook)
        self.add("remote", "owner", f"POST {ORG}/remotes", {**RULE, "url": "{url}/copy"})
        for login in ("hub", "proxy"):
            self.add(login, "root", "POST admin/remotes", {"mode": "cache", "login": login, "url": "{url}"})
        self.do("root", "PUT admin/mirrors/example.com", {"organization": "proxy"})
        self.add("scanner", "root", "POST admin/scanners", {"name": "scanner"})

    def add_issuer(self):
        provider = self.provider
        self["issuer"] = provider.id = self.do("root", "POST admin/issuers", {
            "issuer": "{url}", "audience": "packhouse", "algorithms": ["ES256"],
            "rules": [{"match": {"sub": "a job"}, "repository": "acme/code", "packages": "write"}]})["id"]
        self["job_token"] = lambda: provider.token(repository="acme/code", repository_id="1")
        self.do("root", "PUT admin/issuers/{issuer}/sign-in", {
            "client_id": provider.client_id, "client_secret": provider.client_secret, "links": "email",
            "groups_claim": "groups"})
        self.add("identity", "root", f"POST {USER}/manager/identities", {"issuer": "{url}", "subject": "first"})
        self.do("owner", f"PUT {ORG}/sso", {"issuer": "{url}"})
        group = {"issuer": "{url}", "group": "dev"}
        self.add("mapping", "owner", f"POST {ORG}/group-mappings", {**group, "team": "dev"})
        self.add("site_mapping", "root", "POST admin/group-mappings", {**group, "role": "auditor"})
        self.add("directory", "root", "POST admin/directories", {
            "url": "ldap://{address}", "kind": "openldap", "base_dn": "dc=first", "enabled": False})
        self.do("root", "PUT admin/github", {
            "url": "{url}", "app_id": 1, "client_id": "first", "client_secret": "secret",
            "private_key": Key("RS256", "app").file.read().decode(), "organizations": [{"name": "hub", "id": 1}]})

    def add_sessions(self):
        browsers = {login: Browser(self.cluster) for login in ("staff", "writer", "manager")}
        for login in browsers:
            token = self.do("root", f"POST {USER}/{login}/password-setup")["setup_token"]
            self.do("nobody", "PUT password", {"setup_token": token, "password": "{password}"})
        self["setup_token"] = self.do("staff", f"POST {USER}/manager/password-setup")["setup_token"]

        def new_secret(login):
            response = browsers[login].call("POST", "session/two-factor-secret", {"login": login})
            self["new_secret"] = ok(response).json()["secret"]

        def sign_in(login, **fields):
            body = self.fill({"login": login, "password": "{password}", **fields})
            return ok(browsers[login].call("POST", "session", body)).json()

        self["new_code"] = lambda: TOTP(base64.b32decode(self["new_secret"]), 6, SHA1(), 30).generate(
            time.time() + 30).decode()
        sign_in("staff")
        new_secret("writer")
        self["recovery_code"] = sign_in("writer", new_secret="{new_secret}", new_code="{new_code}")["recovery_codes"][0]
        self.provider.person = {"sub": "second", "email": "writer@example.org", "email_verified": True}
        ok(browsers["writer"].sign_in(self.provider), 403)  # the identity now awaits confirmation
        self.provider.person = {"sub": "first", "groups": []}
        ok(browsers["manager"].sign_in(self.provider), 303)
        new_secret("manager")
        self.provider.person = {"sub": "first", "groups": ["dev"]}
        for name, login in (("staff_session", "staff"), ("writer_session", "writer"), ("session", "manager")):
            self.add_browser(name, browsers[login])
        self["session"] = self.do("session", "GET user/sessions")[0]["id"]
        self.do("session", "PUT user/tokens/{manager_token}/sso/acme")
        approved, pending = (self.do("nobody", "POST /login/device/code", {"client_id": "test"}) for _ in range(2))
        self.do("session", "POST session/device-login", {"user_code": approved["user_code"], "decision": "approve"})
        self.update(device_code=approved["device_code"], user_code=pending["user_code"])
