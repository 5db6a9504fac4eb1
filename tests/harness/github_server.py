"""GitHub servers through which users sign in: the project's mock, and the emulator behind a proxy.

Both are laid out as an Enterprise Server, with the API below /api/v3.
"""

import base64
import hashlib
import json
import re
import secrets
import shutil
import subprocess
from urllib.parse import parse_qsl, urlsplit

import requests

from .cluster import ROOT, free_ports
from .forges import Forge, GitHubApp
from .issuer import Issuer, Key
from .mock import body_of, send
from .provider import Browser
from .registry import ok
from .run import assert_installed

CLIENT_SECRET = "a secret of the App/+"
ENTERPRISE_ISSUER = "/_services/token/acme-inc"


class GitHubServer(GitHubApp):
    """Adds the OAuth flow with PKCE, which reports errors with the status 200."""

    def __init__(self, name):
        super().__init__(name)
        self.codes, self.user_tokens = {}, {}

    def settings(self, **changes):
        return {"url": self.url, "app_id": self.app_id, "client_id": self.client_id, "client_secret": CLIENT_SECRET,
                "private_key": self.pem, "organizations": [{"name": name, "id": org.id_of("organization")}
                                                           for name, org in self.organizations.items()], **changes}

    def sign_in(self, browser, login, query="", **changes):
        """Returns the response to the callback."""
        place = ok(browser.get(f"/login/oidc/github{query}"), 303).headers["Location"]
        asked = dict(parse_qsl(urlsplit(place).query))
        assert place.startswith(f"{self.url}/login/oauth/authorize?") and asked["client_id"] == self.client_id
        assert asked["redirect_uri"] == f"{browser.base}/login/oidc/github/callback" and "prompt" not in asked
        code = secrets.token_hex(10)
        self.codes[code] = login, asked["code_challenge"]
        return browser.land(asked["redirect_uri"], {"code": code, "state": asked["state"],
                                                    "iss": f"{self.url}/login/oauth", **changes})

    def signed_in(self, cluster, login, query=""):
        browser = Browser(cluster)
        ok(self.sign_in(browser, login, query), 303)
        return browser

    def exchange(self, form):
        if (form.get("client_id"), form.get("client_secret")) != (self.client_id, CLIENT_SECRET):
            return {"error": "incorrect_client_credentials"}
        login, challenge = self.codes.pop(form["code"], (None, ""))
        if hashlib.sha256(form.get("code_verifier", "").encode()).digest() != base64.urlsafe_b64decode(challenge + "="):
            return {"error": "bad_verification_code"}
        token = f"ghu_{secrets.token_hex(18)}"
        self.user_tokens[token] = login
        return {"access_token": token, "token_type": "bearer", "scope": ""}

    def authorize(self, path, query, token):
        if path == "/login/oauth/access_token":
            return 200, self.exchange(dict(parse_qsl(query["POST"].decode()))), {}
        if path == f"{ENTERPRISE_ISSUER}/.well-known/openid-configuration":
            return 200, {"issuer": self.url + ENTERPRISE_ISSUER}, {}
        login = self.user_tokens.get(token)
        if login is None:
            return super().authorize(path, query, token)
        if path == "/api/v3/user":
            return 200, self.user(login, name=login.title(), email=None), {}
        if path == "/api/v3/user/teams":
            teams = [self.team_json(slug) for slug, team in self.teams.items() if login in team["members"]]
            return Forge.page(self, path, query, teams)
        if path == "/api/v3/user/memberships/orgs":
            return 200, [one for org in self.organizations.values() if (one := org.membership(None, None, login))], {}
        org = next((org for org in self.organizations.values() if org.name == path.split("/")[4]), None)
        return org.route(path.removeprefix("/api/v3"), query) if org else (404, {"message": "Not Found"}, {})


class Emulator(Issuer):
    """The npm package emulate. The proxy adds what it lacks: the list of repositories, the roles in lists, renamed
    users (`renamed` maps the emulator's login to the new one), and the issuer of GitHub Actions."""

    INSTALLED = ROOT / "build/github"  # by tests/runner/get_npm
    APP_ID, CLIENT_ID, ACTIONS = 4711, "Iv23liExample", "/_services/token"

    def __init__(self):
        super().__init__([Key("RS256", "actions")])
        self.app_key, self.renamed, self.repositories, self.node = Key("RS256", "app"), {}, [], None
        self.port = free_ports(1)

    def start(self, organization, owner, members, others, callback, permissions):
        """Stands for the registration and installation of the App."""
        assert_installed(self.INSTALLED)
        seed = {"tokens": {"owner": {"login": owner, "scopes": ["repo", "admin:org"]}}, "github": {
            "users": [{"login": login} for login in (owner, *members, *others)],
            "orgs": [{"login": organization,
                      "members": [{"login": owner, "role": "admin"}, *({"login": login} for login in members)]}],
            "oauth_apps": [{"client_id": self.CLIENT_ID, "client_secret": CLIENT_SECRET, "name": "Packhouse",
                            "redirect_uris": [callback]}],
            "apps": [{"app_id": self.APP_ID, "slug": "packhouse", "name": "Packhouse", "permissions": permissions,
                      "private_key": self.app_key.file.read().decode(),
                      "installations": [{"installation_id": 1, "account": organization}]}]}}
        program = shutil.copy(ROOT / "tests/clients/github/server.mjs", self.INSTALLED)
        self.node = subprocess.Popen(["node", program, str(self.port), json.dumps(seed)], stdin=subprocess.PIPE,
                                     stdout=subprocess.PIPE, text=True)
        assert "ready\n" in self.node.stdout

    def close(self):
        super().close()
        if self.node:
            self.node.communicate(timeout=120)

    def as_owner(self, method, path, body=None):
        response = requests.request(method, f"http://127.0.0.1:{self.port}/{path}", json=body, timeout=120,
                                    headers={"Authorization": "token owner"})
        return response.json() if ok(response, 200, 201, 204).content else None

    def add_repository(self, organization, name):
        self.repositories.append(self.as_owner("POST", f"orgs/{organization}/repos", {"name": name, "private": True}))
        return self.repositories[-1]

    def description(self):
        return {"issuer": self.url + self.ACTIONS, "jwks_uri": f"{self.url}{self.ACTIONS}/keys"}

    def job_token(self, repository, audience):
        return self.token(iss=self.url + self.ACTIONS, aud=audience, repository=repository["full_name"],
                          repository_id=str(repository["id"]), repository_owner_id=str(repository["owner"]["id"]),
                          ref="refs/heads/master")

    def answer(self, request):
        if request.path.startswith(ENTERPRISE_ISSUER):
            return send(request, 200, {"issuer": self.url + ENTERPRISE_ISSUER})
        if request.path.startswith(self.ACTIONS):
            request.path = request.path.removeprefix(self.ACTIONS)
            return super().answer(request)
        path, _, query = request.path.removeprefix("/api/v3").partition("?")
        if re.fullmatch(r"/orgs/[^/]+/repos", path):
            return send(request, 200, self.repositories)
        if path.endswith("/organization-roles"):
            return send(request, 200, {"total_count": 0, "roles": []})
        former = {new: old for old, new in self.renamed.items()}
        path = "/".join(former.get(part, part) for part in path.split("/"))
        response = requests.request(request.command, f"http://127.0.0.1:{self.port}{path}?{query}", timeout=120,
                                    data=body_of(request), headers=dict(request.headers), allow_redirects=False)
        body = response.content
        if "json" in response.headers.get("Content-Type", ""):
            body = json.loads(body, object_hook=lambda one: {
                **one, "login": self.renamed.get(one["login"], one["login"])} if "login" in one else one)
        if response.ok and re.fullmatch(r"/orgs/[^/]+/teams/[^/]+/repos", path):
            body = [{**one, "permissions": GitHubApp.permissions("pull")} for one in body]
        if response.ok and re.fullmatch(r"/orgs/[^/]+", path):
            body["default_repository_permission"] = "none"
        headers = {name: response.headers[name] for name in ("Content-Type", "Location") if name in response.headers}
        return send(request, response.status_code, body, **headers)
