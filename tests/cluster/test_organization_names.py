"""Any first component of an image name can be the name of an organization."""

import json
import pathlib
import re

import pytest
import requests

from harness.client import new_shell  # noqa: F401 (a fixture)
from harness.issuer import Issuer, Key
from harness.people import OWNER_SCOPES, Person, invalid, refused, walk
from harness.registry import Registry, ok
from harness.run import wait_for
from test_workflow_tokens import exchange

SHARES_CLUSTER = True

ROOT = pathlib.Path(__file__).parents[2]
LONG = "l" * 251  # leaves room for /app
NAMES = ["public", "admin", "api", "docs", "v2", "token", "orgs", "service", "2024", "data_science", "team.web", "1.5",
         "a__b", "a--b", LONG]


@pytest.fixture(name="owner", scope="module")
def owner_of_organizations(cluster):
    """Owns an organization for each of NAMES, with the package `app`."""
    owner = Person(cluster, (*OWNER_SCOPES, "repo", "read:audit_log"))
    for name in NAMES:
        cluster.new_organization(name, owner.login)
        owner.registry().push_image(f"{name}/app", "v1", [b"a layer"])
    yield owner
    for name in NAMES:
        owner.do("DELETE", f"orgs/{name}")


def create(cluster, owner, name):
    return cluster.admin("POST", "admin/organizations", {"login": name, "admin": owner.login})


def rename(cluster, old, new):
    return cluster.admin("PATCH", f"admin/organizations/{old}", {"login": new})


def bearer_session(cluster, login, token, package):
    response = requests.get(f"{cluster.url()}/token", {"scope": f"repository:{package}:pull"}, auth=(login, token),
                            timeout=60)
    registry = Registry(cluster.url())
    registry.session.headers["Authorization"] = "Bearer " + ok(response, 200).json()["token"]
    return registry


@pytest.mark.parametrize("name", NAMES, ids=lambda name: name[:12])
def test_images_and_pages_are_served(cluster, owner, name):
    token = owner.do("POST", "user/tokens", {"scopes": ["read:packages"], "limits": [{"namespace": name}]})["token"]
    assert bearer_session(cluster, owner.login, token, f"{name}/app").tags(f"{name}/app") == ["v1"]
    [package] = owner.get(f"packages?owner={name}")
    page = package["owner"]["html_url"]
    assert page.endswith(f"/orgs/{name}") == (name not in ("service", "2024"))
    for url in page, package["html_url"], f"{cluster.url()}/orgs/{name}/people":
        response = ok(cluster.anonymous().call("GET", requests.utils.urlparse(url).path), 200)
        assert response.headers["Content-Type"].startswith("text/html")


def test_routes_are_not_shadowed(cluster, owner):
    def get(path):
        return cluster.anonymous().call("GET", path, allow_redirects=False)

    ok(get("/v2/"), 401)
    assert "token" in ok(get("/token"), 200).json()
    assert get("/docs/").headers["Location"] == "/docs/README.md"
    for path in "/public", "/favicon.ico", "/orgs/a..b":
        ok(get(path), 404)
    assert get("/team.web/").headers["Location"] == "/orgs/team.web"
    assert get("/team.web/app:v1").headers["Location"].endswith("/team.web/packages/container/package/app?version=v1")


@pytest.mark.parametrize("name", ["data_science", LONG], ids=["underscore", "long"])
def test_robots_teams_and_repositories(cluster, owner, name):
    robot = owner.do("POST", f"orgs/{name}/robots", {"name": "r" * 39})["login"]
    owner.do("POST", f"orgs/{name}/teams", {"name": "core"})
    owner.do("POST", f"orgs/{name}/package-roles", {"team": "core", "pattern": "*", "role": "read"})
    owner.do("POST", "orgs/team.web/package-roles", {"robot": robot, "pattern": "*", "role": "read"})
    token = owner.do("POST", f"orgs/{name}/robots/{'r' * 39}/tokens", {"scopes": ["read:packages"]})["token"]
    assert bearer_session(cluster, robot, token, "team.web/app").tags("team.web/app") == ["v1"]
    assert ok(Registry(cluster.url(), robot, token).call("GET", "/api/v3/user"), 200).json()["login"] == robot
    access = walk(owner, "orgs/team.web/packages/container/app/access/effective?per_page=1")
    assert robot in json.dumps(access)

    owner.do("POST", f"orgs/{name}/repos", {"name": "site"})
    assert owner.get(f"repos/{name}/site")["html_url"].endswith(f"/orgs/{name}")
    owner.do("PUT", f"orgs/{name}/packages/container/app/repository", {"repository": f"{name}/site"})
    assert len(owner.get(f"packages?repository={name}/site")) == 1
    owner.do("PUT", f"orgs/{name}/policy", {"mode": "audit", "workflows": [{"repository": f"{name}/site"}]})
    assert owner.get(f"orgs/{name}/audit-log?phrase=package:{name}/app")


def test_issuer_rule_selects_a_repository(cluster, owner):
    owner.do("POST", "orgs/a__b/repos", {"name": "site"})
    key = Key("ES256", "names")
    issuer = Issuer([key])
    rules = [{"match": {"sub": "job"}, "repository": "{repository}", "packages": "write"}]
    body = {"issuer": issuer.url, "audience": "packhouse", "rules": rules}
    row = ok(cluster.admin("POST", "admin/issuers", body), 201)
    try:
        token = ok(exchange(cluster, issuer.token(key, sub="job", repository="a__b/site")), 200).json()["access_token"]
        Registry(cluster.url(), "job", token).push_image("a__b/built", "v1", [b"a layer"])
    finally:
        issuer.close()
        ok(cluster.admin("DELETE", f"admin/issuers/{row.json()['id']}"), 204)


def test_webhook_links_to_the_page(cluster, owner):
    wanted = {"events": ["package"], "config": {"url": f"{cluster.url()}/no-receiver"}}
    hook = f"orgs/public/hooks/{owner.do('POST', 'orgs/public/hooks', wanted)['id']}"
    wait_for("the ping is not logged", lambda: owner.get(f"{hook}/deliveries"))
    delivery = owner.get(f"{hook}/deliveries/{owner.get(f'{hook}/deliveries')[0]['id']}")
    owner.do("DELETE", hook)
    assert delivery["request"]["payload"]["organization"]["html_url"].endswith("/orgs/public")


def test_c_sql_and_javascript_reserve_the_same_words():
    def words(file, pattern):
        return re.findall(r"[\w-]+", re.search(pattern, (ROOT / file).read_text(), re.S)[1])

    assert (words("proto/model/name.c", r"RESERVED\[\] = \{(.*?)\}") ==
            words("metadb/schema/functions/identity/accounts.sql", r"p_login = ANY \('\{(.*?)\}") ==
            words("gateway/web/site/core.js", r"RESERVED = `(.*?)`"))


def test_invalid_names_are_refused(cluster, owner):
    for name in "a..b", "a___b", "a_-b", "_a", "a.", "a+b", "a/b", "a:1", "a" * 256:
        invalid(create(cluster, owner, name), "login", "invalid")
    for name in "apps", "first.last":
        invalid(cluster.admin("POST", "admin/users", {"login": name}), "login", "invalid")
        invalid(cluster.admin("PATCH", f"admin/users/{owner.login}", {"login": name}), "login", "invalid")
    refused(owner.ask("POST", "admin/organizations", {"login": "apps", "admin": owner.login}), 403)
    refused(owner.ask("PATCH", "admin/organizations/public", {"login": "apps"}), 403)


def test_rename_keeps_the_former_name(cluster, owner):
    old, longest = f"{owner.login}.old", owner.login.ljust(255, "x")
    ok(create(cluster, owner, old), 201)
    owner.do("POST", f"orgs/{old}/robots", {"name": "r" * 39})
    owner.registry().push_image(f"{old}/app", "v1", [b"a layer"])
    ok(rename(cluster, old, longest), 202)
    invalid(create(cluster, owner, old), "login", "already_exists")
    assert owner.registry().tags(f"{old}/app") == ["v1"]
    ok(owner.ask("GET", f"orgs/{old}/packages/container/app"), 404)  # its new name is too long
    owner.do("DELETE", f"orgs/{longest}")


def test_retired_name_is_explained(cluster, owner):
    name = f"{owner.login}-retired"
    ok(create(cluster, owner, name), 201)
    owner.registry().push_image(f"{name}/app", "v1", [b"a layer"])
    owner.do("PUT", f"orgs/{name}/packages/container/app/visibility", {"visibility": "public"})
    assert create(cluster, owner, name).json()["message_code"] == "value_taken"
    owner.do("DELETE", f"orgs/{name}")
    for response in (create(cluster, owner, name), rename(cluster, "public", name),
                     cluster.admin("POST", "admin/users", {"login": name})):
        invalid(response, "login", "already_exists")
        refused(response, 422, "is retired, because a deleted account")


def test_name_and_mirror_host_exclude_each_other(cluster, owner):
    host, server, org = (f"{owner.login}.{word}.test" for word in ("host", "server", "org"))

    def mirror(name, organization, **fields):
        return cluster.admin("PUT", f"admin/mirrors/{name}", {"organization": organization, **fields})

    ok(create(cluster, owner, f"{org}.old"), 201)
    ok(rename(cluster, f"{org}.old", org), 202)
    for name in org, f"{org}.old":
        invalid(mirror(name, None), "host", "already_exists")
        invalid(mirror(host, "public", server_name=name), "server_name", "already_exists")
    ok(mirror(host, org, server_name=server), 200)
    try:
        for name in host, server:
            refused(create(cluster, owner, name), 422, "host name of a mirror")
            invalid(rename(cluster, "public", name), "login", "already_exists")
        # The mirror's own organization serves the same images under both meanings of the name.
        ok(rename(cluster, org, host), 202)
        ok(mirror(host, host), 200)
    finally:
        ok(cluster.admin("DELETE", f"admin/mirrors/{host}"), 204)


def test_client_distinguishes_owners_from_hosts(cluster, owner, packhouse):  # noqa: F811
    packhouse("login", cluster.url(), stdin=owner.token)
    for package in "team.web/app", cluster.url().partition("://")[2] + "/team.web/app":
        assert [tag["name"] for tag in packhouse.json("tag", "list", package)] == ["v1"]
    packhouse("copy", "team.web/app:v1", "1.5/copied")
    [found] = packhouse.json("package", "list", "--search", "team.web/app")
    assert found["owner"]["login"] == "team.web"
    assert "is not in the registry" in packhouse.error("tag", "list", "other.invalid/team.web/app")
    assert packhouse.json("webhook", "list", "Admin") == []  # in lower case, it means the whole registry


def test_apply_and_export(cluster, owner, packhouse):  # noqa: F811
    new = f"{owner.login}.new_org"
    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    file = packhouse.home / "names.yaml"
    file.write_text(f"""
organizations:
  {new}: {{owners: [{owner.login}], robots: {{ci: {{}}}}}}
  1.5: {{package_roles: [{{robot: {new}+ci, pattern: "*", role: read}}]}}
""")
    packhouse("apply", file, "--name", owner.login, "--yes")
    assert owner.get("orgs/1.5/package-roles")[0]["robot"] == f"{new}+ci"
    file.write_text(packhouse("export", new, "1.5"))
    assert ": 0 changes" in packhouse("apply", file, "--name", owner.login, "--dry-run")
