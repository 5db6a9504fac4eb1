"""Mocks of the member, team and repository APIs of GitHub, Gitea and GitLab, on 127.0.0.1.

Responses follow docs.github.com/rest, Gitea's Swagger description and docs.gitlab.com/api. Lists have two elements
per page, regardless of the requested size, and every response has an ETag.
"""

import base64
import functools
import hashlib
import json
import re
import time
from urllib.parse import parse_qs, unquote, urlencode, urlsplit

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding, rsa

from .mock import Mock, body_of, send

TOKEN = "a-token-of-an-owner"


class Forge(Mock):
    """`odd(path, query)` may override a response by returning (status, body, headers), or else None."""

    kind = ""
    page_size = 2

    def __init__(self):
        self.ids, self.next_id, self.gone = {}, 100, set()  # gone: who is suspended
        self.extra = {}  # additional JSON members of a user, team or repository, by its name
        self.odd, self.asked, self.unchanged = None, [], 0
        super().__init__()

    def answer(self, request):
        url = urlsplit(request.path)
        query = {key: value[0] for key, value in parse_qs(url.query).items()}
        if request.command == "POST":
            query["POST"] = body_of(request)
        status, body, headers = self.find(url.path, query, request.headers)
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        credential = request.headers.get("Authorization", "").encode()  # GitHub's ETags depend on it
        etag = f'W/"{hashlib.sha256(credential + data).hexdigest()[:32]}"'
        if status == 200 and request.headers["If-None-Match"] == etag:
            self.unchanged += 1
            status, data, headers = 304, b"", {}
        send(request, status, data, **{"ETag": etag, **headers})

    def id_of(self, thing):
        if thing not in self.ids:
            self.next_id += 1
            self.ids[thing] = self.next_id
        return self.ids[thing]

    def find(self, path, query, headers):
        self.asked.append(path)
        odd = self.odd(path, query) if self.odd else None
        if odd is not None:
            return (*odd, {})[:3] if len(odd) == 2 else odd
        return self.authorize(path, query, (headers["Authorization"] or "").removeprefix("Bearer "))

    def authorize(self, path, query, token):
        return self.route(path, query) if token == TOKEN else (401, {"message": "Bad credentials"}, {})

    def route(self, path, query):
        for pattern, method in self.routes:
            found = re.fullmatch(pattern, path)
            if found:
                body = method(self, query, *map(unquote, found.groups()))
                if body is None:
                    break
                return self.page(path, query, body) if isinstance(body, list) else (200, body, {})
        return 404, {"message": "Not Found"}, {}

    def page(self, path, query, elements):
        """Returns a page and the link to the next one, as GitHub does."""
        number = int(query.get("page", 1))
        headers = {}
        if len(elements) > self.page_size * number:
            following = urlencode({**query, "page": number + 1})
            headers["Link"] = f'<{self.url}{path}?{following}>; rel="next", <{self.url}{path}>; rel="first"'
        return 200, elements[self.page_size * (number - 1):self.page_size * number], headers


class GitHub(Forge):
    """An organization: owners, members, teams {slug: …}, repositories {name: …}."""

    kind = "github"

    def __init__(self, name):
        super().__init__()
        self.name, self.base, self.role = name, "read", "admin"
        self.owners, self.members, self.teams, self.repositories = [], [], {}, {}

    def team(self, slug, parent=None, **members):
        """An enterprise team's slug begins with ent: (github/docs, teams-in-an-enterprise)."""
        self.teams[slug] = {"name": slug.title(), "id": self.id_of(f"team {slug}"), "parent": parent,
                            "members": {login.replace("_", "-"): role for login, role in members.items()}}

    def repository(self, name, people=None, teams=None):
        self.repositories[name] = {"id": self.id_of(f"repository {name}"), "people": people or {}, "teams": teams or {}}

    def user(self, login, **more):
        return {"login": login, "id": self.id_of(login), "node_id": "U_x", "type": "User", "site_admin": False, **more,
                **self.extra.get(login, {})}

    def suspend_managed_user(self, login):
        """The membership stays, under a hashed name (github/docs, deprovisioning-and-reinstating-users)."""
        hashed = f"{hashlib.sha256(login.encode()).hexdigest()[:30]}_corp"
        self.ids[hashed] = self.id_of(login)
        self.members[self.members.index(login)] = hashed
        for roles in (*(one["members"] for one in self.teams.values()),
                      *(one["people"] for one in self.repositories.values())):
            if login in roles:
                roles[hashed] = roles.pop(login)

    def full_user(self, _query, login):
        """Enterprise Server shows a suspension here, but not in lists (PyGithub, issue 900)."""
        return self.user(login, suspended_at="2026-01-01T00:00:00Z" if login in self.gone else None)

    def list_members(self, query, _org):
        return [self.user(login) for login in (self.owners if query["role"] == "admin" else self.members)]

    def team_json(self, slug, **more):
        team, parent = self.teams[slug], self.teams[slug]["parent"]
        return {"id": team["id"], "name": team["name"], "slug": slug, "description": None, "privacy": "closed",
                "permission": "pull", "parent": parent and {"id": self.teams[parent]["id"], "slug": parent}, **more,
                **self.extra.get(slug, {})}

    def list_team(self, query, _org, slug):
        """With those of child teams, as GitHub does."""
        below = [one for one in self.teams.values() if one["parent"] == slug] if query["role"] == "member" else []
        logins = [login for login, role in self.teams[slug]["members"].items() if role == query["role"]]
        logins += [login for team in below for login in team["members"]]
        return [self.user(login) for login in dict.fromkeys(logins)]

    @staticmethod
    def permissions(role):
        names = ("pull", "triage", "push", "maintain", "admin")
        return {name: i <= names.index(role) for i, name in enumerate(names)}

    def list_repositories(self, _query, org):
        return [{"id": one["id"], "name": name, "full_name": f"{org}/{name}", "private": True, "description": None,
                 "homepage": None, "html_url": f"https://git.example/{org}/{name}", "visibility": "private",
                 **self.extra.get(name, {})} for name, one in self.repositories.items()]

    def list_collaborators(self, _query, _org, name):
        return [self.user(login, permissions=self.permissions(role), role_name="own")
                for login, role in self.repositories[name]["people"].items()]

    def list_repository_teams(self, _query, _org, name):
        return [self.team_json(slug, permissions=self.permissions(role))
                for slug, role in self.repositories[name]["teams"].items()]

    routes = (
        (r"/user/memberships/orgs/([^/]+)", lambda self, _query, _org: {"state": "active", "role": self.role}),
        (r"/orgs/([^/]+)", lambda self, _query, org: {
            "login": org, "id": self.id_of("organization"), "default_repository_permission": self.base}
         if org == self.name else None),
        (r"/users/([^/]+)", full_user),
        (r"/orgs/([^/]+)/members", list_members),
        (r"/orgs/([^/]+)/teams", lambda self, _query, _org: [self.team_json(slug) for slug in self.teams]),
        (r"/orgs/([^/]+)/teams/([^/]+)/members", list_team),
        (r"/orgs/([^/]+)/repos", list_repositories),
        (r"/repos/([^/]+)/([^/]+)/collaborators", list_collaborators),
        (r"/repos/([^/]+)/([^/]+)/teams", list_repository_teams))


@functools.cache
def app_key():
    return rsa.generate_private_key(65537, 2048)


class GitHubApp(GitHub):
    """A GitHub server with an App that is installed in its organization, and in those of another().

    The API is at the root and under /api/v3. `installation` is None if the App is not installed. `tokens` has the
    number of requests that each installation token has left, which stands for its expiry.
    """

    app_id, client_id = 4711, "Iv23liExample"

    def __init__(self, name):
        super().__init__(name)
        self.organizations, self.tokens, self.token_requests, self.prefix = {name: self}, {}, 10 ** 9, ""
        self.installation = {"repository_selection": "all", "suspended_at": None,
                             "permissions": {"members": "read", "metadata": "read",
                                             "organization_administration": "read",
                                             "organization_custom_org_roles": "read"}}
        self.roles = {}  # organization roles: {name: (base role, {login: assignment}, {slug: assignment})}
        # A new token may get 401 or 403 at first (octokit/auth-app.js, issues 65 and 589): the next statuses to send.
        self.new_token_statuses, self.rejections = [], {}
        self.pem = app_key().private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.TraditionalOpenSSL,
                                           serialization.NoEncryption()).decode()

    def another(self, name):
        """Adds an organization, which this server serves and whose users have the same IDs."""
        other = self.organizations[name] = GitHubApp(name)
        other.close()
        other.url, other.tokens = self.url, self.tokens
        other.id_of = lambda thing: self.id_of(thing if thing != "organization" else f"organization {name}")
        return other

    def signed_by_app(self, token):
        try:
            header, claims, signature = (base64.urlsafe_b64decode(part + "==") for part in token.split("."))
            app_key().public_key().verify(signature, token.rpartition(".")[0].encode(), padding.PKCS1v15(),
                                          hashes.SHA256())
        except (ValueError, InvalidSignature):
            return False
        claims = json.loads(claims)
        return (json.loads(header)["alg"] == "RS256" and claims["iss"] in (self.app_id, self.client_id)
                and claims["iat"] <= time.time() < claims["exp"] <= time.time() + 600)

    def installation_json(self):
        return self.installation and {"id": 9000 + self.id_of("organization"), "app_id": self.app_id, "account": {
            "login": self.name, "id": self.id_of("organization"), "type": "Organization"}, **self.installation}

    def as_app(self, path, query):
        if path == "/app":
            return 200, {"id": self.app_id, "client_id": self.client_id, "slug": "packhouse",
                         "html_url": f"{self.url}/apps/packhouse",
                         "permissions": {"members": "read", "metadata": "read"}}, {}
        installed = {org: org.installation_json() for org in self.organizations.values() if org.installation}
        if path == "/app/installations":
            return 200, list(installed.values()), {}
        for org, installation in installed.items():
            if path.lower() == f"/orgs/{org.name.lower()}/installation":
                return 200, installation, {}
            if path == f"/app/installations/{installation['id']}/access_tokens" and "POST" in query:
                if installation["suspended_at"]:
                    return 403, {"message": "This installation has been suspended"}, {}
                token = f"ghs_{installation['id']}_{len(self.tokens)}.{'x' * 500}.x"
                self.tokens[token], self.rejections[token] = self.token_requests, list(self.new_token_statuses)
                return 201, {"token": token, "expires_at": time.strftime("%FT%TZ", time.gmtime(time.time() + 3600)),
                             **{key: installation[key] for key in ("permissions", "repository_selection")}}, {}
        return 404, {"message": "Not Found"}, {}

    def authorize(self, path, query, token):
        prefix, path = re.fullmatch(r"(/api/v3)?(.*)", path).groups("")
        if re.fullmatch(r"/app(/.*)?|/orgs/[^/]+/installation", path):
            return self.as_app(path, query) if self.signed_by_app(token) else (
                401, {"message": "A JSON web token could not be decoded"}, {})
        org = next((org for org in self.organizations.values()
                    if org.installation and token.startswith(f"ghs_{org.installation_json()['id']}_")), None)
        if not org or not self.tokens.get(token):
            return 401, {"message": "Bad credentials"}, {}
        if self.rejections.get(token):
            return self.rejections[token].pop(0), {"message": "Bad credentials"}, {}
        self.tokens[token] -= 1
        if org.installation["suspended_at"] or re.fullmatch(r"/user(/.*)?|/repos/[^/]+/[^/]+/teams", path):
            return 403, {"message": "Resource not accessible by integration"}, {}
        org.prefix = prefix
        return org.route(path, query)

    def page(self, path, query, elements):
        return super().page(self.prefix + path, query, elements)

    def list_team_repositories(self, _query, org, slug):
        """With the roles that the team inherits, as GitHub does."""
        slugs = [slug]
        while self.teams[slugs[-1]]["parent"]:
            slugs.append(self.teams[slugs[-1]]["parent"])
        found = []
        for name, one in self.repositories.items():
            roles = [self.permissions(one["teams"][team]) for team in slugs if team in one["teams"]]
            if roles:
                found.append({"id": one["id"], "name": name, "full_name": f"{org}/{name}",
                              "permissions": max(roles, key=lambda role: sum(role.values()))})
        return found

    def membership(self, _query, _org, login):
        role = "admin" if login in self.owners else "member" if login in self.members else None
        return role and {"state": "active", "role": role, "user": self.user(login),
                         "organization": {"login": self.name, "id": self.id_of("organization")}}

    def organization(self, _query, org):
        shown = "organization_administration" in self.installation["permissions"]
        return {"login": org, "id": self.id_of("organization"),
                "default_repository_permission": self.base if shown else None} if org == self.name else None

    def list_visible_members(self, query, org):
        """Only owners are public members."""
        hidden = "members" not in self.installation["permissions"] and query["role"] != "admin"
        return [] if hidden else self.list_members(query, org)

    def list_roles(self, _query, _org):
        """See docs.github.com/rest/orgs/organization-roles."""
        return {"total_count": len(self.roles), "roles": [
            {"id": self.id_of(name), "name": name, "base_role": role[0]} for name, role in self.roles.items()]}

    def list_role_holders(self, _query, _org, number, kind):
        _, users, teams = next(role for name, role in self.roles.items() if self.id_of(name) == int(number))
        holders, describe = (users, self.user) if kind == "users" else (teams, self.team_json)
        return [describe(name, assignment=assignment) for name, assignment in holders.items()]

    routes = ((r"/orgs/([^/]+)", organization), (r"/orgs/([^/]+)/members", list_visible_members), *GitHub.routes,
              (r"/orgs/([^/]+)/teams/([^/]+)/repos", list_team_repositories),
              (r"/orgs/([^/]+)/organization-roles", list_roles),
              (r"/orgs/([^/]+)/organization-roles/(\d+)/(users|teams)", list_role_holders),
              (r"/orgs/([^/]+)/memberships/([^/]+)", membership))


class Gitea(Forge):
    """An organization's teams {name: …} and repositories. Lists report their total, but no next page."""

    kind = "gitea"

    def __init__(self, name):
        super().__init__()
        self.name, self.owner, self.teams, self.repositories = name, True, {}, {}

    def team(self, name, permission, members, repositories=(), **more):
        self.teams[name] = {"id": self.id_of(f"team {name}"), "permission": permission, "members": members,
                            "repositories": repositories, **more}

    def repository(self, name, **people):
        self.repositories[name] = {"id": self.id_of(f"repository {name}"),
                                   "people": {login.replace("_", "-"): role for login, role in people.items()}}

    def page(self, path, query, elements):
        return 200, super().page(path, query, elements)[1], {"X-Total-Count": str(len(elements))}

    def user(self, login):
        return {"id": self.id_of(login), "login": login, "login_name": "", "username": login, "active": False,
                "prohibit_login": login in self.gone, **self.extra.get(login, {})}

    def team_json(self, name):
        team = self.teams[name]
        return {"id": team["id"], "name": name, "description": "", "organization": None,
                "includes_all_repositories": team.get("all", False), "permission": team["permission"],
                "units_map": team.get("units", {}), "can_create_org_repo": False}

    def by_id(self, number):
        return next(one for one in self.teams.values() if one["id"] == int(number))

    def repository_json(self, name):
        return {"id": self.repositories[name]["id"], "name": name, "description": "", "private": True,
                "internal": False, "website": "", "html_url": f"https://git.example/{self.name}/{name}"}

    def permission(self, _query, _org, name, login):
        role = self.repositories[name]["people"][login]
        return {"permission": role, "role_name": role, "user": self.user(login)}

    routes = (
        (r"/api/v1/user", lambda self, _query: {"id": 1, "login": "robot", "is_admin": False}),
        (r"/api/v1/users/robot/orgs/([^/]+)/permissions", lambda self, _query, _org: {
            "is_owner": self.owner, "is_admin": self.owner, "can_write": True, "can_read": True}),
        (r"/api/v1/orgs/([^/]+)", lambda self, _query, org: {"id": self.id_of("organization"), "name": org}),
        (r"/api/v1/orgs/([^/]+)/teams", lambda self, _query, _org: [self.team_json(name) for name in self.teams]),
        (r"/api/v1/teams/(\d+)/members", lambda self, _query, team: [
            self.user(login) for login in self.by_id(team)["members"]]),
        (r"/api/v1/teams/(\d+)/repos", lambda self, _query, team: [
            self.repository_json(name) for name in self.by_id(team)["repositories"]]),
        (r"/api/v1/orgs/([^/]+)/repos", lambda self, _query, _org: [
            self.repository_json(name) for name in self.repositories]),
        (r"/api/v1/repos/([^/]+)/([^/]+)/collaborators", lambda self, _query, _org, name: [
            self.user(login) for login in self.repositories[name]["people"]]),
        (r"/api/v1/repos/([^/]+)/([^/]+)/collaborators/([^/]+)/permission", permission))


class GitLab(Forge):
    """Groups {path: {login: level}} and projects {path: {login: level}}; the first group is the organization."""

    kind = "gitlab"

    def __init__(self):
        super().__init__()
        self.groups, self.projects, self.invited, self.level = {}, {}, {}, 50

    def page(self, path, query, elements):
        status, page, headers = super().page(path, query, elements)
        return status, page, {**headers, "X-Total": str(len(elements))}

    def path_of(self, key, things):
        return next((path for path in things if key in (path, str(self.id_of(path)))), None)

    def member(self, login, level):
        return {"id": self.id_of(login), "username": login, "name": login.title(), "access_level": level,
                "state": "blocked" if login in self.gone else "active", "expires_at": None,
                "membership_state": "active"}

    def direct(self, things, key):
        return things[self.path_of(key, things)]

    def effective(self, path):
        """The highest level of each, also from the groups above and from invited ones."""
        levels = dict(self.projects.get(path, {}))
        above = [path[:i] for i in range(len(path) + 1) if i == len(path) or path[i] == "/"]
        found = [self.groups[one] for one in above if one in self.groups]
        found += [{login: min(level, most) for login, level in self.groups[other].items()}
                  for one in above for other, most in self.invited.get(one, {}).items()]
        for members in found:
            for login, level in members.items():
                levels[login] = max(level, levels.get(login, 0))
        return levels

    def list_all(self, _query, kind, key):
        path = self.path_of(key, self.groups if kind == "groups" else self.projects)
        return [self.member(*one) for one in self.effective(path).items()]

    def group_json(self, path):
        return {"id": self.id_of(path), "name": path.split("/")[-1], "path": path.split("/")[-1], "full_path": path,
                "description": "", "visibility": "private"}

    def project_json(self, path):
        group = path.rpartition("/")[0]
        return {"id": self.id_of(path), "name": path, "path_with_namespace": path, "description": None,
                "visibility": "private", "web_url": f"https://gitlab.example/{path}",
                "namespace": {"id": self.id_of(group), "kind": "group", "full_path": group},
                "shared_with_groups": [{"group_id": self.id_of(other), "group_access_level": most}
                                       for other, most in self.invited.get(path, {}).items()]}

    def below(self, things, key):
        top = self.path_of(key, self.groups)
        return [path for path in things if path.startswith(f"{top}/")]

    def find_group(self, _query, key):
        path = self.path_of(key, self.groups)
        return path and self.group_json(path)

    routes = (
        (r"/api/v4/user", lambda self, _query: {"id": 1, "username": "group_1_bot"}),
        (r"/api/v4/groups/([^/]+)", find_group),
        (r"/api/v4/groups/([^/]+)/members/all/1", lambda self, _query, _key: {"id": 1, "access_level": self.level}),
        (r"/api/v4/groups/([^/]+)/descendant_groups", lambda self, _query, key: [
            self.group_json(path) for path in self.below(self.groups, key)]),
        (r"/api/v4/groups/([^/]+)/projects", lambda self, _query, key: [
            self.project_json(path) for path in self.below(self.projects, key)]),
        (r"/api/v4/(groups|projects)/([^/]+)/members/all", list_all),
        (r"/api/v4/projects/([^/]+)/members", lambda self, _query, key: [
            self.member(*one) for one in self.direct(self.projects, key).items()]))
