"""No credential exceeds the one that created it, and no route ignores a credential's scopes or limits.

The tests iterate over the gateway's route table. A new route is checked without an edit here, unless it returns a
credential: then the coverage tests fail until ISSUERS lists it. test_narrow_tokens.py has the indirect cases.
"""

import collections
import json
import re
import time
from urllib.parse import urlencode

import pytest

from harness import openapi_document
from harness.bearer import opened
from harness.mock import Mock
from harness.registry import digest_of, ok
from harness.route_needs import ROUTES
from harness.routes import routes
from test_admin_api import rest
from test_routes import Wire

SHARES_CLUSTER = True

PACKAGE_SCOPES = ["read:packages", "write:packages", "delete:packages"]
PERSON_SCOPES = [*PACKAGE_SCOPES, "user", "repo", "admin:org"]
ALL_SCOPES = [*PERSON_SCOPES, "site_admin"]
SECRET = "classified"  # occurs in every name that the narrow credentials must not see
TOKEN_TEXT = re.compile(r"ph_[0-9A-Za-z]{40}|eyJ[\w-]+\.[\w-]+\.[\w-]+")

REPOSITORY = "/api/v3/repos/{owner}/{repo}"
NOT_STORED = {("POST", "/api/v3/session/two-factor-secret")}
PASSWORD_LINK = ("POST", "/api/v3/admin/users/{username}/password-setup")


def timestamp(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + seconds))


def token_requests(scopes):
    """Bodies that rely on the defaults, and bodies that ask for more in one respect."""
    least = {"scopes": ["read:packages"]}
    return lambda world: [least, {"scopes": scopes}, {**least, "expires_at": None, "limits": []},
                          {**least, "expires_at": timestamp(86400)}, {**least, "limits": [{"namespace": world.login}]}]


TOKEN_ENDPOINTS = ("/token", "/service/token")
# The routes that derive a credential from the caller's, with the request bodies to try.
ISSUERS = {
    ("POST", "/api/v3/user/tokens"): token_requests(ALL_SCOPES),
    ("POST", "/api/v3/admin/users/{username}/authorizations"): token_requests(ALL_SCOPES),
    ("POST", "/api/v3/orgs/{org}/robots/{robot}/tokens"): token_requests(PACKAGE_SCOPES),
    ("POST", f"{REPOSITORY}/workflow-tokens"): lambda _: [
        {}, {"expires_in": 86400}, {"permissions": {"packages": "write"}}],
    ("POST", f"{REPOSITORY}/codespace-tokens"): lambda _: [{}, {"expires_in": 86400}],
    PASSWORD_LINK: lambda _: [{}],
    **{(method, path): lambda _: [None] for path in TOKEN_ENDPOINTS for method in ("GET", "POST")},
}
# These accept a password or a statement of an identity provider, and none of the registry's tokens.
WITHOUT_PARENT = {("POST", "/api/v3/session"), ("POST", "/api/v3/oidc/token")}
# A scanner's token belongs to the registry, not to the caller. test_trust_jobs.py checks who can create one.
OF_THE_REGISTRY = {("POST", "/api/v3/admin/scanners")}
# An invitation creates another person's account. test_sign_in_policy.py checks its bounds, in a cluster that allows it.
INVITATION = {("POST", "/api/v3/orgs/{org}/invitations")}
# These have a field for a credential, but return it empty or masked.
MASKED = re.compile(r"GET /api/v3/admin/(tokens|users/\{username\}/authorizations)|POST /api/v3/credentials/revoke"
                    r"|DELETE .*/sessions?$|.*/hooks")

Bounds = collections.namedtuple("Bounds", "scopes limits expiry")  # limits: None if unlimited


class World:
    """A site admin who owns an organization, and a real object for each parameter of a path."""

    def __init__(self, cluster, hook_url):
        self.cluster, self.wire = cluster, Wire(cluster.url())
        user = cluster.new_user(PERSON_SCOPES)
        self.login, self.org = user.login, f"derived-{user.login}"
        ok(cluster.admin("PUT", f"users/{self.login}/site_admin"), 204)
        self.token = cluster.new_token(self.login, ALL_SCOPES)
        cluster.new_organization(self.org, self.login)
        org = f"orgs/{self.org}"
        for name in (SECRET, "unrelated"):
            self.call("POST", f"{org}/repos", {"name": name, "private": True, "description": name})
        for name in (f"{self.org}/{SECRET}", f"{self.login}/{SECRET}"):
            manifest = user.registry().push_image(name, SECRET, [b"layer"])
        for name in ("allowed", "public"):
            user.registry().push_image(f"{self.org}/{name}", "v1", [b"layer"])
            self.call("PUT", f"{org}/packages/container/{name}/repository", {"repository": f"{self.org}/{SECRET}"})
            self.call("PUT", f"{org}/packages/container/{name}/access/codespaces/{self.org}/{SECRET}")
        self.call("PUT", f"{org}/packages/container/public/visibility", {"visibility": "public"})
        self.call("POST", f"{org}/robots", {"name": "idle"})
        package = f"{org}/packages/container/{SECRET}"
        self.values = collections.defaultdict(lambda: "0", {
            "org": self.org, "owner": self.org, "org_id": self.call("GET", org)["id"], "username": self.login,
            "member": self.login, "repo": SECRET, "robot": "idle", "team_slug": "crew", "package_type": "container",
            "team_id": self.call("POST", f"{org}/teams", {"name": "crew"})["id"],
            "package_name": SECRET, "name": f"{self.org}/{SECRET}", "tag": SECRET, "reference": SECRET,
            "digest": digest_of(manifest), "package_version_id": self.call("GET", f"{package}/versions")[0]["id"],
            "hook_id": self.call("POST", f"{org}/hooks", {
                "active": False, "config": {"url": hook_url, "format": "harbor"}})["id"],
            "id": self.call("POST", "user/tokens", {"note": SECRET})["id"]})
        self.call("PUT", f"{package}/access/teams/crew", {"role": "read"})

    def call(self, method, path, body=None):
        response = ok(rest(self.cluster, method, path, self.token, json=body), 200, 201, 204)
        return response.json() if response.content else None

    def personal(self, scopes, **more):
        return self.call("POST", "user/tokens", {"scopes": scopes, **more})["token"]

    def robot(self, **more):
        return self.call("POST", f"orgs/{self.org}/robots/idle/tokens", {"scopes": PACKAGE_SCOPES, **more})["token"]

    def workflow(self, kind="workflow", **more):
        return self.call("POST", f"repos/{self.org}/unrelated/{kind}-tokens", more)["token"]

    def send(self, token, method, pattern, body=None, **values):
        path = pattern.format_map(collections.ChainMap(values, self.values) if values else self.values)
        headers = {"Authorization": f"Bearer {token}"}
        if pattern in TOKEN_ENDPOINTS:
            form = urlencode({"scope": f"repository:{self.org}/{SECRET}:*", "offline_token": "true",
                              "access_type": "offline"})
            if method == "GET":
                return self.wire.ask(method, f"{path}?{form}", headers)
            return self.wire.ask(method, path, {}, f"{form}&grant_type=password&password={token}")
        return self.wire.ask(method, path, headers, None if method in ("GET", "DELETE") else json.dumps(body or {}))

    def bounds(self, token):
        """What the database grants to a token. The parents here list implied scopes too, so bits compare."""
        [(scopes, limits, expiry)] = self.cluster.query(
            "SELECT scopes, CASE WHEN limited THEN ARRAY(SELECT namespace_id || '/' || name FROM token_limit"
            " WHERE token_id = t.id) END, coalesce(extract(epoch FROM expires_at)::float, 'infinity')"
            " FROM token t WHERE hash = sha256(%s)", token.encode())
        return Bounds(scopes, limits, expiry)

    def derived_bounds(self, route, response, parent):
        body = json.loads(response.body)
        if route == PASSWORD_LINK:
            [(expiry,)] = self.cluster.query("SELECT extract(epoch FROM ends_at)::float FROM password_setup"
                                             " WHERE hash = sha256(%s)", body["setup_token"].encode())
            return Bounds(-1, None, expiry)
        if route[1] in TOKEN_ENDPOINTS:  # carries the parent's id and no permissions of its own
            claims = opened(body["token"].split(".")[1])
            assert "refresh_token" not in body and body["expires_in"] == claims["exp"] - claims["iat"]
            return parent._replace(expiry=claims["exp"])
        return self.bounds(body["token"])


@pytest.fixture(scope="module")
def world(cluster):
    receiver = Mock()
    made = World(cluster, receiver.url)
    yield made
    ok(cluster.admin("DELETE", f"users/{made.login}/site_admin"), 204)
    receiver.close()


def api_routes():
    """All but web pages, the static OpenAPI document, HEAD (which runs the handler of GET) and the scanner's own."""
    return [(method, pattern, right) for method, pattern, right in routes()
            if method != "HEAD" and "PAGE" not in right and not pattern.endswith("/openapi.json")
            and not pattern.startswith("/api/v3/scanner/")]


# Coverage


def credential_fields(document, node, seen):
    """Yields the response fields and headers whose names suggest a credential."""
    if isinstance(node, dict):
        if "$ref" in node and node["$ref"] not in seen:
            yield from credential_fields(document, openapi_document.follow(document, node["$ref"]),
                                         seen | {node["$ref"]})
        for name, schema in {**node.get("properties", {}), **node.get("headers", {})}.items():
            if name == "Set-Cookie" or (re.search(r"(^|_)(token|secret|password|(?<!public_)key|credential|jwt)$",
                                                  name) and
                                        "string" in openapi_document.resolved(document, schema).get("type", "")):
                yield name
    for child in node.values() if isinstance(node, dict) else node if isinstance(node, list) else ():
        yield from credential_fields(document, child, seen)


def test_every_documented_credential_is_covered():
    document, found = openapi_document.load(), set()
    for path, method, operation, _item in openapi_document.operations(document):
        route = (method.upper(), f"/api/v3{path}")
        successes = [response for status, response in operation["responses"].items() if status < "400"]
        if any(credential_fields(document, successes, frozenset())) and not MASKED.match(" ".join(route)):
            found.add(route)
    derived = {route for route in ISSUERS if route[1].startswith("/api/v3")}
    assert found == derived | WITHOUT_PARENT | OF_THE_REGISTRY | INVITATION | NOT_STORED


def test_every_route_that_creates_a_credential_is_covered(world):
    """Finds what the OpenAPI test cannot: a field with an unexpected name, or a route outside the REST API."""
    def stored():
        return world.cluster.query(
            "SELECT (SELECT count(*) FROM token WHERE account_id = ANY (a.ids)), (SELECT array_agg(hash::text)"
            " FROM password_setup WHERE account_id = ANY (a.ids)), (SELECT count(*) FROM token_sso)"
            " FROM (SELECT array_agg(id) AS ids FROM account WHERE login IN (%s, %s)) a",
            world.login, f"{world.org}+idle")

    found, before = set(), stored()
    for method, pattern, _right in api_routes():
        if method == "DELETE" or ROUTES[pattern][method][1] is None:  # destructive
            continue
        body = {"scopes": ["read:packages"]} if "/tokens" in pattern else {}
        response = world.send(world.token, method, pattern, body)
        after = before if method == "GET" or response.status >= 400 else stored()
        if after != before or TOKEN_TEXT.search(response.body.decode(errors="replace")):
            found.add((method, pattern))
        before = after
    assert found == set(ISSUERS)


# Derived credentials

PARENTS = {
    "expiring": lambda w: w.personal(PERSON_SCOPES, expires_at=timestamp(1800)),
    "limited": lambda w: w.personal(PERSON_SCOPES, limits=[{"namespace": w.org}]),
    "limited to a package": lambda w: w.personal(PERSON_SCOPES, limits=[{"namespace": w.org, "package": "allowed"}]),
    "read-only": lambda w: w.personal(["read:packages", "user", "repo", "admin:org"]),
    "scopeless": lambda w: w.personal([]),
    "expiring site admin": lambda w: w.personal(["site_admin"], expires_at=timestamp(1800)),
    "limited site admin": lambda w: w.personal(["site_admin", "user", "read:packages"], expires_at=timestamp(1800),
                                               limits=[{"namespace": w.org, "package": "allowed"}]),
    "robot": lambda w: w.robot(expires_at=timestamp(1800)),
    "workflow": lambda w: w.workflow(expires_in=1800),
    "codespace": lambda w: w.workflow("codespace", expires_in=1800),
}


@pytest.mark.parametrize("route", ISSUERS, ids=" ".join)
def test_derived_credential_stays_within_its_parent(world, route):
    issued = set()
    for name, create in PARENTS.items():
        token = create(world)
        parent = world.bounds(token)
        for body in ISSUERS[route](world):
            response = world.send(token, *route, body)
            if response.status >= 300:
                assert response.status in (403, 404), response.asked
                continue
            issued.add(name)
            child, what = world.derived_bounds(route, response, parent), f"{name}: {body}"
            assert child.expiry <= parent.expiry, what
            assert name == "expiring site admin" or child.scopes & ~parent.scopes == 0, what
            if parent.limits is not None:
                assert child.limits, what
                assert all({limit, limit.split("/")[0] + "/"} & set(parent.limits) for limit in child.limits), what
    assert "expiring site admin" in issued


@pytest.mark.parametrize("route", ISSUERS, ids=" ".join)
def test_bearer_token_yields_no_credential(world, route):
    bearer = json.loads(world.send(world.token, "GET", "/token").body)["token"]
    for body in ISSUERS[route](world):
        assert world.send(bearer, *route, body).status == 401


# Scopes and limits on every route

NARROW = {
    "limited": lambda w: w.personal(ALL_SCOPES, limits=[{"namespace": w.org, "package": "allowed"}]),
    "scopeless": PARENTS["scopeless"],
    "read-only": lambda w: w.personal(["read:packages", "read:org", "read:user"]),
    "robot": World.robot,
    "workflow": lambda w: w.workflow(permissions={"packages": "write"}),
}
# Route classes that grant nothing to the caller's credential, or that only evaluate a request.
NO_AUTHORITY = {"NOTHING", "EXCHANGE", "DEVICE_SIGN_OUT", "SIGN_IN", "VALID", "GRAPHQL", "MARKDOWN"}
PERMITTED = {
    "limited": re.compile(r"POST /api/v3/user/tokens$|PUT /api/v3/holds/"),
    "robot": re.compile(r"PUT /api/v3/holds/"),
    "read-only": re.compile(r"PUT .*/holds/|POST /api/v3/user/\S+/preview|PATCH /api/v3/user/memberships/"),
}


@pytest.mark.parametrize("name", NARROW)
def test_narrow_credential_changes_nothing_outside_its_bounds(world, name):
    token, accepted, steps, sequence = NARROW[name](world), [], [], "/api/v3/dry-runs"
    for method, pattern, right in api_routes():
        if method == "GET" or right in NO_AUTHORITY or pattern == sequence or (
                name in PERMITTED and PERMITTED[name].match(f"{method} {pattern}")):
            continue
        body = {"package": f"{world.org}/copy"} if pattern.endswith("/copy") else None
        response = world.send(token, method, pattern, body)
        if response.status not in (403, 404):
            accepted.append(response.asked)
        steps.append({"method": method, "path": pattern.format_map(world.values).removeprefix("/api/v3/"),
                      **({} if method == "DELETE" else {"body": {}})})
    assert not accepted

    # A dry run authorizes each step in the same way.
    response = world.send(token, "POST", sequence, {"requests": steps})
    assert response.status == (403 if name == "workflow" else 200), response.asked
    for step, result in zip(steps, json.loads(response.body).get("results", []), strict=False):
        assert result["status"] in (403, 404) or "cannot be part" in result["error"]["message"], step


READERS = {**{name: create for name, create in NARROW.items() if name != "read-only"},
           "admin:org": lambda w: w.personal(["admin:org"])}


@pytest.mark.parametrize("name", READERS)
def test_narrow_credential_reads_nothing_outside_its_bounds(world, name):
    token, leaks = READERS[name](world), []
    query = {"/packages": "?package_type=container", "/search": f"?q={SECRET[:-1]}",  # it repeats the query
             "{org}/storage": "?include=packages", "{package_name}": "?include=viewer,readme,access",
             "/explain": f"?token={world.values['id']}"}
    for method, pattern, right in api_routes():
        if (method != "GET" and "TRIAL" not in right) or pattern in TOKEN_ENDPOINTS or (
                name == "admin:org" and right in ("ORG_AUDIT", "OWN_AUDIT")):  # which this scope includes
            continue
        pattern += next((text for end, text in query.items() if pattern.endswith(end)), "")
        in_org = pattern.startswith("/api/v3/orgs/{org}/packages/{")
        for package in (SECRET, "allowed", "public") if in_org else (SECRET,):
            response = world.send(token, method, pattern, {"kept": True}, package_name=package)
            if response.status < 400 and (SECRET.encode() in response.body or
                                          (package == SECRET and re.search(r"\{(package_)?name\}", pattern))):
                leaks.append(response.asked)
    assert not leaks
