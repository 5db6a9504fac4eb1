"""Mocks of the member, team and repository APIs of GitHub, Gitea and GitLab, on 127.0.0.1.

Responses follow docs.github.com/rest, Gitea's Swagger description and docs.gitlab.com/api. Lists have two elements
per page, regardless of the requested size, and every response has an ETag.
"""

import hashlib
import json
import re
from urllib.parse import parse_qs, unquote, urlencode, urlsplit

from .mock import Mock, send

TOKEN = "a-token-of-an-owner"
PAGE = 2


class Forge(Mock):
    """`odd(path, query)` may override a response by returning (status, body, headers), or else None."""

    kind = ""

    def __init__(self):
        self.ids, self.next_id, self.gone = {}, 100, set()  # gone: who is suspended
        self.extra = {}  # additional JSON members of a user, team or repository, by its name
        self.odd, self.asked, self.unchanged = None, [], 0
        super().__init__()

    def answer(self, request):
        url = urlsplit(request.path)
        query = {key: value[0] for key, value in parse_qs(url.query).items()}
        status, body, headers = self.find(url.path, query, request.headers)
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        etag = f'W/"{hashlib.sha256(data).hexdigest()[:32]}"'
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
        if headers["Authorization"] != f"Bearer {TOKEN}":
            return 401, {"message": "Bad credentials"}, {}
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
        if len(elements) > PAGE * number:
            following = urlencode({**query, "page": number + 1})
            headers["Link"] = f'<{self.url}{path}?{following}>; rel="next", <{self.url}{path}>; rel="first"'
        return 200, elements[PAGE * (number - 1):PAGE * number], headers


class GitHub(Forge):
    """An organization: owners, members, teams {slug: …}, repositories {name: …}."""

    kind = "github"

    def __init__(self, name):
        super().__init__()
        self.name, self.base, self.role = name, "read", "admin"
        self.owners, self.members, self.teams, self.repositories = [], [], {}, {}

    def team(self, slug, parent=None, **members):
        self.teams[slug] = {"name": slug.title(), "id": self.id_of(f"team {slug}"), "parent": parent,
                            "members": {login.replace("_", "-"): role for login, role in members.items()}}

    def repository(self, name, people=None, teams=None):
        self.repositories[name] = {"id": self.id_of(f"repository {name}"), "people": people or {}, "teams": teams or {}}

    def user(self, login, **more):
        return {"login": login, "id": self.id_of(login), "node_id": "U_x", "type": "User", "site_admin": False, **more,
                **self.extra.get(login, {})}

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
        (r"/orgs/([^/]+)/members", list_members),
        (r"/orgs/([^/]+)/teams", lambda self, _query, _org: [self.team_json(slug) for slug in self.teams]),
        (r"/orgs/([^/]+)/teams/([^/]+)/members", list_team),
        (r"/orgs/([^/]+)/repos", list_repositories),
        (r"/repos/([^/]+)/([^/]+)/collaborators", list_collaborators),
        (r"/repos/([^/]+)/([^/]+)/teams", list_repository_teams))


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
        number = int(query.get("page", 1))
        return 200, elements[PAGE * (number - 1):PAGE * number], {"X-Total-Count": str(len(elements))}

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
