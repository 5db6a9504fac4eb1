"""A missing body, a misspelled field or a value beyond a declared limit is an error on every route, but the requests
of GitHub's clients are accepted.
"""

import re

import pytest
import requests

from harness import openapi_document
from harness.people import Person, refused
from harness.registry import ok

SHARES_CLUSTER = True

DOCUMENT = openapi_document.load()
CONFIG = {"url": "http://127.0.0.1:1/"}
SCOPES = ("write:packages", "delete:packages", "admin:org", "user", "repo", "site_admin")


def fields_of(schema):
    schema = openapi_document.resolved(DOCUMENT, schema)
    return [*schema.get("properties", {}), *(name for part in schema.get("allOf", []) for name in fields_of(part))]


def bodies():
    """(method, path, whether a body is required, its fields) of each operation that has a JSON body."""
    for path, method, operation, _item in openapi_document.operations(DOCUMENT):
        body = openapi_document.resolved(DOCUMENT, operation.get("requestBody", {}))
        if "application/json" in body.get("content", {}) and not path.startswith("/scanner/"):  # not for users' tokens
            yield method.upper(), path, body.get("required"), fields_of(body["content"]["application/json"]["schema"])


class Site:
    """A site administrator who owns one of everything that a path can name."""

    def __init__(self, cluster):
        self.owner = owner = Person(cluster)
        ok(cluster.admin("PUT", f"users/{owner.login}/site_admin"), 204)
        owner.token = cluster.new_token(owner.login, SCOPES)
        self.org = f"typos-{owner.login}"
        cluster.new_organization(self.org, owner.login)
        for namespace in (self.org, owner.login):
            owner.registry().push_image(f"{namespace}/app", "v1", [b"layer"])
        self.create(f"orgs/{self.org}/repos", {"name": "app"})
        self.create(f"orgs/{self.org}/robots", {"name": "app"})
        issuer = self.create("admin/issuers", {"issuer": f"{cluster.url()}/{self.org}", "audience": "registry"})
        self.words = {"org": self.org, "owner": self.org, "username": owner.login, "member": owner.login,
                      "package_type": "container", "id": issuer["id"], "org_id": owner.get(f"orgs/{self.org}")["id"],
                      "team_id": self.create(f"orgs/{self.org}/teams", {"name": "app"})["id"], "node": "storage-1",
                      "digest": "sha256:" + "0" * 64}
        self.hooks = {}

    def create(self, path, body):
        return ok(self.owner.ask("POST", path, body), 201).json()

    def path(self, pattern):
        if "{hook_id}" in pattern:
            hooks = self.path(pattern.split("/{hook_id}")[0])
            if hooks not in self.hooks:
                self.hooks[hooks] = self.create(hooks, {"config": CONFIG, "active": False})["id"]
            pattern = pattern.replace("{hook_id}", str(self.hooks[hooks]))
        return re.sub(r"\{(\w+)\}", lambda word: str(self.words.get(word[1], "app")), pattern).lstrip("/")

    def send(self, method, path, data):
        return requests.request(method, f"{self.owner.cluster.url()}/api/v3/{path}", data=data, timeout=120,
                                headers={"Authorization": f"token {self.owner.token}"})


@pytest.fixture(name="site", scope="module")
def a_site(cluster):
    site = Site(cluster)
    yield site
    for hooks, hook in site.hooks.items():
        ok(site.owner.ask("DELETE", f"{hooks}/{hook}"), 204)
    ok(site.owner.ask("DELETE", site.path("admin/issuers/{id}")), 204)
    ok(cluster.admin("DELETE", f"users/{site.owner.login}/site_admin"), 204)


def suggested(answer, field, meant):
    [error] = refused(answer, 422, "Validation Failed")["errors"]
    assert error["field"] == field, answer.text
    assert error["message"].endswith(f"mean {meant}?"), answer.text


def test_every_put_that_replaces_a_document_needs_a_body(site):
    paths = [site.path(path) for method, path, required, _ in bodies() if method == "PUT" and required]
    assert {f"orgs/{site.org}/quota", "user/retention", f"repos/{site.org}/app/topics"} <= set(paths)
    for path in paths:
        for data in ("", " \r\n", "\ufeff".encode()):
            refused(site.send("PUT", path, data), 400, "body is empty")
        for data in ("null", "[]"):
            refused(site.send("PUT", path, data), 400, "not a JSON object")


def test_a_quota_is_removed_only_on_purpose(site):
    path = f"orgs/{site.org}/quota"
    assert ok(site.owner.ask("PUT", f"{path}?size=1000000"), 200).json()["size"] == 1000000
    refused(site.owner.ask("PUT", path), 400)
    refused(site.owner.ask("PUT", path, {"used_size": 1}), 422, "set size")
    assert site.owner.get(path)["size"] == 1000000
    assert ok(site.owner.ask("PUT", path, {"size": 2000000, "used_size": 1}), 200).json()["size"] == 2000000
    assert ok(site.owner.ask("PUT", path, {}), 200).json()["size"] is None


def test_puts_with_an_optional_body_work_without_one(cluster, site):
    login = cluster.new_user().login
    for path in (f"orgs/{site.org}/memberships/{login}", f"orgs/{site.org}/teams/app/memberships/{login}",
                 f"orgs/{site.org}/teams/app/repos/{site.org}/app", f"repos/{site.org}/app/collaborators/{login}",
                 f"users/{login}/suspended"):
        ok(site.owner.ask("PUT", path), 200, 201, 204)


def test_every_route_names_the_field_that_was_meant(site):
    for method, pattern, _required, fields in bodies():
        if pattern.startswith(("/oidc/", "/session/")):  # OAuth has its own errors; the others need a cookie
            continue
        for field in fields[:1] + fields[1:][-1:]:
            camel = re.sub(r"_(.)", lambda letter: letter[1].upper(), field)
            for name in {field.title(), field.replace("_", "-"), camel, field[:-1] + "x"} - set(fields):
                suggested(site.owner.ask(method, site.path(pattern), {name: "x"}), name, field)


@pytest.mark.parametrize("method, path, body, field, meant", [
    ("POST", "orgs/{org}/hooks", {"secret": "s", "config": CONFIG}, "secret", "config.secret"),
    ("POST", "orgs/{org}/hooks", {"Content-Type": "json", "config": CONFIG}, "Content-Type", "config.content_type"),
    ("POST", "orgs/{org}/hooks", {"config": {**CONFIG, "Secret": "s"}}, "config.Secret", "config.secret"),
    ("POST", "orgs/{org}/hooks", {"config": {**CONFIG, "secert": "s"}}, "config.secert", "config.secret"),
    ("POST", "orgs/{org}/hooks", {"config": {**CONFIG, "content-type": "json"}}, "config.content-type",
     "config.content_type"),
    ("POST", "orgs/{org}/hooks", {"config": {**CONFIG, "events": ["quota"]}}, "config.events", "events"),
    ("POST", "orgs/{org}/hooks", {"event": ["quota"], "config": CONFIG}, "event", "events"),
    ("POST", "orgs/{org}/hooks?event=quota", {"config": CONFIG}, "event", "events"),
    ("PATCH", "orgs/{org}/hooks/{hook_id}", CONFIG, "url", "config.url"),
    ("PATCH", "orgs/{org}/hooks/{hook_id}/config", {"config": {"secret": "s"}}, "config.secret", "secret"),
    ("PATCH", "orgs/{org}", {"package_visibility": ["private"]}, "package_visibility", "package_visibilities"),
    ("PATCH", "orgs/{org}/teams/app", {"parent": "other"}, "parent", "parent_team_slug"),
    ("POST", "user/tokens", {"namespace": "acme"}, "namespace", "limits[].namespace"),
    ("POST", "user/tokens", {"limits": [{"namespace": "a"}, {"packages": "b"}]}, "limits[1].packages",
     "limits[1].package"),
    ("POST", "user/tokens", {"limits": [{"namespace": "a", "name": "b"}]}, "limits[0].name", "limits[0].package"),
    ("POST", "orgs/{org}/hooks", {"config": {**CONFIG, "enabled": False}}, "config.enabled", "active"),
    ("POST", "repos/{org}/app/workflow-tokens", {"packages": "read"}, "packages", "permissions.packages"),
    ("PUT", "user/retention", {"rules": [{}, {"newest": 1}]}, "rules[1].newest", "rules[1].keep.newest"),
    ("PUT", "user/retention", {"rules": [{"minimum_age": "1d"}]}, "rules[0].minimum_age", "minimum_age"),
])
def test_nested_and_misplaced_fields(site, method, path, body, field, meant):
    suggested(site.owner.ask(method, site.path(path), body), field, meant)


@pytest.mark.parametrize("method, path, meant, body", [
    *(("POST", path, "expires_at", {"expires_in_days": 3, "days": 3, "ttl": 3, "expiration": "2027-01-01",
                                    "expiry": "3d", "lifetime": "3d", "validUntil": "2027-01-01"})
      for path in ("user/tokens", "orgs/{org}/robots/app/tokens", "admin/users/{username}/authorizations")),
    ("POST", "user/tokens", "limits", {"repositories": ["a/b"], "repository": "a/b", "organizations": ["a"]}),
    ("POST", "user/tokens", "scopes", {"permissions": {"packages": "read"}, "read_only": True}),
    ("POST", "repos/{org}/app/workflow-tokens", "expires_in", {"ttl": 60, "minutes": 1}),
    ("POST", "repos/{org}/app/workflow-tokens", "permissions", {"scopes": ["read:packages"]}),
    ("POST", "admin/issuers", "enabled", {"active": False, "disabled": True}),
    ("PATCH", "admin/issuers/{id}", "enabled", {"active": False, "disabled": True}),
    ("POST", "orgs/{org}/hooks", "active", {"enabled": False, "disabled": True}),
    ("PATCH", "orgs/{org}/hooks/{hook_id}", "active", {"enabled": False, "disabled": True}),
    ("POST", "admin/users", "suspended", {"active": False, "disabled": True}),
    ("PATCH", "repos/{org}/app", "private", {"public": False}),
    ("PATCH", "orgs/{org}", "sso_required", {"require_sso": True}),
])
def test_restrictions_under_another_name(site, method, path, meant, body):
    for name, value in body.items():
        suggested(site.owner.ask(method, site.path(path), {name: value}), name, meant)
        suggested(site.owner.ask(method, f"{site.path(path)}?{name}=false", {}), name, meant)


def test_another_name_is_accepted_if_the_result_is_the_intended_one(site):
    hooks = site.path("orgs/{org}/hooks")
    for more, active in (({"enabled": True}, True), ({"disabled": False}, True),
                         ({"enabled": False, "active": False}, False)):
        hook = site.create(hooks, {"config": {**CONFIG, "format": "harbor"}, **more})
        ok(site.owner.ask("DELETE", f"{hooks}/{hook['id']}"), 204)
        assert hook["active"] == active
    assert site.create("user/tokens", {"scopes": ["read:packages"], "repositories": []})["limits"] == []


@pytest.mark.parametrize("pattern, change", [
    ("user", {"login": "other"}),
    ("orgs/{org}", {"login": "other"}), ("orgs/{org}/robots/app", {"name": "other"}),
    ("orgs/{org}/robots/app", {"disabled": True}), ("orgs/{org}/hooks/{hook_id}", {"disabled": True, "active": True}),
    ("admin/users/{username}", {"site_admin": False}), ("admin/users/{username}", {"suspended": True})])
def test_a_read_only_field_cannot_be_changed(site, pattern, change):
    path = site.path(pattern)
    current = site.owner.get(path.replace("admin/users", "users"))
    [error] = refused(site.owner.ask("PATCH", path, {**current, **change}), 422, "Validation Failed")["errors"]
    assert error["field"] == next(iter(change))


def test_events_are_added_and_removed(site):
    path = site.path("orgs/{org}/hooks/{hook_id}")
    for body, events in (({"add_events": ["quota", "package"]}, ["package", "quota"]),
                         ({"add_events": ["package_change"], "remove_events": ["package"]},
                          ["package_change", "quota"]),
                         ({"events": ["package", "quota"], "remove_events": ["quota"]}, ["package"])):
        assert sorted(ok(site.owner.ask("PATCH", path, body), 200).json()["events"]) == events
    for body, words in (({"add_events": ["push"]}, "add_events: must contain only"),
                        ({"remove_events": ["package"]}, "at least one event"),
                        ({"events": ["*"], "remove_events": ["quota"]}, "has no effect")):
        refused(site.owner.ask("PATCH", path, body), 422, words)
    assert site.owner.get(path)["events"] == ["package"]


def test_messages_name_the_actual_mistake(site):
    refused(site.send("PUT", f"orgs/{site.org}/quota", '{"size": 5e10}'), 422, "exponent")
    rule = {"match": {"id": 5}, "repository": "a/b", "packages": "read"}
    refused(site.owner.ask("PATCH", site.path("admin/issuers/{id}"), {"rules": [rule]}), 422, "numbers and booleans")


RULE = {"name": "x", "tags": ["*"], "keep": {"newest": 1}}


MATCH = {"match": {"a": "b"}}
# Handlers parse these objects themselves and report only the first fault, so the other fields must be valid.
VALID = {"RetentionRule": RULE, "Policy": {"mode": "audit"}, "PolicyVulnerabilities": {"severity": "high"},
         "PolicyWorkflow": {"repository": "a/b"}, "PolicyException": {"vulnerability": "CVE-2026-1", "reason": "r"},
         "IssuerRule": {**MATCH, "repository": "a/b", "packages": "read"}, "IssuerCreates": {**MATCH, "login": "{sub}"}}
REQUIRED = {"client_id": "x", "issuer": "https://other.invalid", "audience": "x"}


def valid(schema):
    if (name := schema.get("$ref", "").rpartition("/")[2]) in VALID:
        return VALID[name]
    schema = {**openapi_document.resolved(DOCUMENT, schema), **schema}
    if "properties" in schema:
        return {name: REQUIRED[name] for name in schema.get("required", []) if name in REQUIRED}
    return schema.get("enum", [schema.get("minimum", "a")])[0]


def beyond(schema, path=""):
    """Yields (the path of a field, a value of the schema in which that field is just beyond one of its limits)."""
    base, schema = valid(schema), {**openapi_document.resolved(DOCUMENT, schema), **schema}
    items = schema.get("items", {})
    for low, high, make in (("minimum", "maximum", int), ("minLength", "maxLength", lambda n: "a" * n),
                            ("minItems", "maxItems", lambda n: [valid(items)] * n),
                            ("minProperties", "maxProperties", lambda n: {f"a{i}": "a" for i in range(n)})):
        yield from ((path, make(schema[limit] + step)) for limit, step in ((low, -1), (high, 1)) if limit in schema)
    for part in schema.get("allOf", []) + schema.get("anyOf", []):
        yield from beyond(part, path)
    if items:
        yield from ((field, [value]) for field, value in beyond(items, f"{path}[0]"))
    if isinstance(schema.get("additionalProperties"), dict):
        yield from ((field, {"a": value}) for field, value in beyond(schema["additionalProperties"], path))
    for name, part in schema.get("properties", {}).items():
        if name != "base":  # it is only compared with the stored document
            yield from ((field, {**(base if isinstance(base, dict) else {}), name: value})
                        for field, value in beyond(part, f"{path}.{name}".lstrip(".")))


def requests_beyond_limits():
    """Yields (method, pattern, field, query, body)."""
    for pattern, method, operation, item in openapi_document.operations(DOCUMENT):
        if pattern.startswith(("/scanner/", "/oidc/", "/session/identity-request")):  # not for users' tokens
            continue
        for parameter in item.get("parameters", []) + operation.get("parameters", []):
            parameter = openapi_document.resolved(DOCUMENT, parameter)
            if parameter["in"] == "query":
                for field, value in beyond(parameter["schema"], parameter["name"]):
                    yield method.upper(), pattern, field, f"?{field}={value}", None
        body = openapi_document.resolved(DOCUMENT, operation.get("requestBody", {}))
        for field, value in beyond(body.get("content", {}).get("application/json", {}).get("schema", {})):
            yield method.upper(), pattern, field, "", value


def test_a_value_beyond_any_declared_limit_is_rejected(site):
    cases, wrong = list(requests_beyond_limits()), []
    assert ("PATCH", "/manage/v1/storage/nodes/{node}", "weight", "", {"weight": 10001}) in cases
    with requests.Session() as session:
        session.trust_env = False  # reading the environment would be most of the cost
        session.headers["Authorization"] = f"token {site.owner.token}"
        for method, pattern, field, query, body in cases:
            url = f"{site.owner.cluster.url()}/api/v3/{site.path(pattern)}{query}"
            answer = session.request(method, url, json=body, timeout=120)
            # An error about an element can name its list. The audit log's errors have only a message.
            named = f'"field":"{field.removesuffix("[0]")}"' if '"errors"' in answer.text else field
            if answer.status_code != 422 or named not in answer.text:
                wrong.append(f"{method} {pattern} {field}: {answer.status_code} {answer.text[:300]}")
    assert not wrong, "\n".join(wrong)


def complete(schema, samples):
    """A value of the schema that has all required fields."""
    base, schema = valid(schema), {**openapi_document.resolved(DOCUMENT, schema), **schema}
    if "items" in schema:
        return [complete(schema["items"], samples)]
    if "properties" in schema:
        return {**{name: samples.get(name) or complete(schema["properties"][name], samples)
                   for name in schema.get("required", [])}, **base}
    return {"integer": 1, "boolean": False}.get(str(schema.get("type")), base)


def incomplete(schema, samples):
    """Yields (the name of a required field at any depth, a value of the schema that lacks only that field)."""
    base, schema = complete(schema, samples), {**openapi_document.resolved(DOCUMENT, schema), **schema}
    for name in schema.get("required", []):
        yield name, {key: value for key, value in base.items() if key != name} if isinstance(base, dict) else {}
    for part in schema.get("allOf", []) + schema.get("anyOf", []):
        yield from incomplete(part, samples)
    if "items" in schema:
        yield from ((field, [value]) for field, value in incomplete(schema["items"], samples))
    for name, part in schema.get("properties", {}).items():
        yield from ((field, {**base, name: value}) for field, value in incomplete(part, samples) if name != "base")


# The first five are read only after a valid secret. An incomplete summary is ignored, so that the holds are renewed.
UNCHECKED = {("/invitation/sign-up", "login"), ("/password", "password"), ("/user/password", "password"),
             ("/admin/github", "name"), ("/admin/github/test", "name"),
             ("/holds/{cluster}", "held"), ("/holds/{cluster}", "unprotected")}


def test_a_body_without_a_required_field_is_rejected(site):
    """The handlers check this, not the validator."""
    samples = {"digest": "sha256:" + "0" * 64, "package": f"{site.org}/app", "url": "ldaps://127.0.0.1:1",
               "base_dn": "dc=example", "path": "/user", "started_at": "2026-01-01T00:00:00Z", "hash": "0" * 32}
    wrong = []
    for pattern, method, operation, _item in openapi_document.operations(DOCUMENT):
        if (pattern.startswith(("/scanner/", "/oidc/", "/session/", "/user/two-factor"))
                or pattern.endswith(("/bucket/blobs", "/export"))):
            continue  # these need another credential, a bucket or a push rule
        body = openapi_document.resolved(DOCUMENT, operation.get("requestBody", {}))
        for field, value in incomplete(body.get("content", {}).get("application/json", {}).get("schema", {}), samples):
            if (pattern, field) in UNCHECKED:
                continue
            if pattern.endswith("/import"):
                value["dry_run"] = True  # otherwise it needs a package too
            response = site.owner.ask(method.upper(), site.path(pattern.replace("{remote_id}", "1")), value)
            if response.status_code != 422 or field not in response.text:
                wrong.append(f"{method} {pattern} {field}: {response.status_code} {response.text[:300]}")
    assert not wrong, "\n".join(wrong)


def test_values_that_releases_accepted_still_work(site):
    for query in ("per_page=0", "per_page=101", "page=0", f"per_page={'9' * 30}"):
        ok(site.owner.ask("GET", f"user/packages/container/app/versions?{query}"), 200)
    for method, pattern, body in (
            ("PUT", "repos/{org}/app/topics", {"names": ["a" * 51]}),
            ("PATCH", "repos/{org}/app", {"visibility": "private", "private": "true", "has_wiki": None}),
            ("PATCH", "admin/issuers/{id}", {"audience": None, "algorithms": None}),
            ("PUT", "admin/issuers/{id}/sign-in", {"client_id": "x", "links": ""}),
            ("PATCH", "orgs/{org}/hooks/{hook_id}",
             {"name": None, "active": None, "config": None, "events": [], "add_events": ["package"]}),
            ("PATCH", "orgs/{org}/hooks/{hook_id}/config", {"insecure_ssl": False, "secret": None, "format": None})):
        ok(site.owner.ask(method, site.path(pattern), body), 200)
    site.create(f"orgs/{site.org}/teams", {"name": "a" + "é" * 99, "permission": "write"})


@pytest.mark.parametrize("method, path, body, field", [
    ("PUT", "user/retention", {"rules": [RULE, RULE, {**RULE, "keep": {"newest": "20"}}]}, "rules[2].keep.newest"),
    ("PATCH", "orgs/{org}/hooks/{hook_id}", {"config": {"secret": 1234}}, "config.secret"),
    ("PATCH", "orgs/{org}/hooks/{hook_id}", {"config": CONFIG["url"]}, "config"),
    ("PATCH", "orgs/{org}/hooks/{hook_id}", {"active": "yes"}, "active"),
    ("PATCH", "orgs/{org}/hooks/{hook_id}/config", {"events": ["quota"]}, "events"),
    ("PATCH", "admin/issuers/{id}", {"rules": [{"match": {"a": "b"}, "repository": "a/b", "packages": "all"}]},
     "rules[0].packages"),
    ("PUT", "admin/issuers/{id}/sign-in", {"client_id": "x", "enabled": False}, "enabled"),
    ("PUT", "admin/issuers/{id}/sign-in", {"client_id": "x", "creates": {"match": {"a": "b"}, "login": "same"}},
     "creates.login"),
    ("POST", "user/tokens", {"limits": [{"namespace": "a"}, {"namespace": 7}]}, "limits[1].namespace"),
])
def test_validation_errors_have_the_path_of_the_field(site, method, path, body, field):
    [error] = refused(site.owner.ask(method, site.path(path), body), 422, "Validation Failed")["errors"]
    assert error["field"] == field


def test_the_message_names_the_invalid_element_of_a_list(site):
    for wrong in ("a b", 7):
        refused(site.owner.ask("PUT", "user/retention", {"protect": ["a", wrong]}), 422, "protect[1] must be")


@pytest.mark.parametrize("method, pattern", [
    ("PATCH", "user"), ("PATCH", "orgs/{org}"), ("PATCH", "repos/{org}/app"), ("PATCH", "orgs/{org}/robots/app"),
    ("PATCH", "orgs/{org}/hooks/{hook_id}"), ("PATCH", "orgs/{org}/hooks/{hook_id}/config"),
    ("PATCH", "orgs/{org}/teams/app"), ("PATCH", "admin/issuers/{id}"), ("PUT", "admin/issuers/{id}/sign-in"),
    ("PUT", "orgs/{org}/quota"), ("PUT", "orgs/{org}/retention"), ("PUT", "repos/{org}/app/topics"),
    ("PUT", "orgs/{org}/packages/container/app/tags/v1")])
def test_a_response_can_be_sent_back(site, method, pattern):
    path = site.path(pattern)
    if path.endswith("sign-in"):
        ok(site.owner.ask("PUT", path, {"client_id": "x"}), 200)
    ok(site.owner.ask(method, path, site.owner.get(path)), 200)


@pytest.mark.parametrize("method, path, body", [
    ("PATCH", "orgs/{org}/hooks/{hook_id}", {"url": "", "name": "web", "active": "false", "config": {
        **CONFIG, "insecure_ssl": "0", "username": "u", "password": "p", "token": "t", "digest": "sha256"}}),
    ("PATCH", "orgs/{org}/hooks/{hook_id}", {"add_events": None, "secret": None, "comment": "unrelated"}),
    ("PATCH", "orgs/{org}/teams/app", {"name": "app", "ldap_dn": "", "parent_team_id": None, "team_slug": "app"}),
    ("PATCH", "repos/{org}/app", {"repo": "app", "archived": False, "auto_init": False, "has_pages": False,
                                  "master_branch": "main", "source": {"id": 1}, "license": {"key": "a", "name": "b"},
                                  "security_and_analysis": {"secret_scanning": {"status": "disabled"}}}),
    ("PATCH", "orgs/{org}", {"default_repository_settings": "read", "members_can_create_teams": True,
                             "members_can_delete_repositories": True, "two_factor_requirement_enabled": False}),
])
def test_fields_of_github_clients_are_accepted(site, method, path, body):
    ok(site.owner.ask(method, site.path(path), body), 200)


@pytest.mark.parametrize("data, cause", [
    ('{"size": 1,\n}', "line 2, column 1: trailing comma on line 1"),
    ('{"size": [1, ]}', "line 1, column 14: trailing comma"),
    ('{"size": 1},', "line 1, column 12: trailing comma"),
    ('{\r\n  "size": 1 // bytes\r\n}', "line 2, column 13: JSON has no comments"),
    ("{'size': 1}", "line 1, column 2: strings need double quotes"),
    ("{\u201csize\u201d: 1}", "line 1, column 2: typographic quote"),
    ('{"size":\u00a01}', "line 1, column 9: no-break space"),
    ('{"size": 1\n "versions": 2}', "line 2, column 11: ',' or '}' expected"),
    ('{"size": 1, "size": 2}', "line 1, column 18: duplicate object key near '\"size\"'"),
    ('{"size": "C:\\keys"}', "line 1, column 14: invalid escape"),
    ('{"size": 1', "line 1, column 10: unexpected end of input"),
])
def test_json_errors_have_line_column_and_cause(site, data, cause):
    refused(site.send("PUT", f"orgs/{site.org}/quota", data.encode()), 400, f"Problems parsing JSON: {cause}")
