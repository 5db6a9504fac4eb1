"""Groups of an identity provider grant roles. tests/db/test_groups.c has the rules for combining them."""

import concurrent.futures
import json

import pytest

from harness.client import new_shell  # noqa: F401
from harness.issuer import Key
from harness.people import OWNER_SCOPES, Person, invalid, refused
from harness.provider import Browser, Provider
from harness.registry import Registry, ok
from harness.run import wait_for

SHARES_CLUSTER = True


class Company:
    """An organization whose team `dev` can read the package `app`, and a provider that creates accounts."""

    def __init__(self, cluster):
        self.cluster, self.owner = cluster, Person(cluster, (*OWNER_SCOPES, "repo"))
        self.org = f"org-{self.owner.login}"
        self.path = f"orgs/{self.org}/group-mappings"
        cluster.new_organization(self.org, self.owner.login)
        self.owner.do("POST", f"orgs/{self.org}/teams", {"name": "dev"})
        self.owner.registry().push_image(f"{self.org}/app", "1", [b"layer"])
        self.owner.do("PUT", f"orgs/{self.org}/packages/container/app/access/teams/dev", {"role": "read"})
        self.provider = Provider([Key("ES256", "key")])
        self.provider.id = ok(cluster.admin("POST", "admin/issuers", {
            "issuer": self.provider.url, "audience": "jobs"}), 201).json()["id"]
        self.configure()
        self.login = f"new-{self.owner.login}"

    def configure(self, **settings):
        return ok(self.cluster.admin("PUT", f"admin/issuers/{self.provider.id}/sign-in", {
            "client_id": self.provider.client_id, "client_secret": self.provider.client_secret,
            "creates": {"match": {"sub": "*"}, "login": "{sub}"}, **settings}), 200).json()

    def mapping(self, group, **fields):
        return {"issuer": self.provider.url, "group": group, **fields}

    def sign_in(self, **claims):
        self.provider.person, browser = {"sub": self.login, **claims}, Browser(self.cluster)
        ok(browser.sign_in(self.provider), 303)
        return browser

    def role(self, place=""):
        """The user's role, whether it is mapped, and the direct role."""
        return next(((one["role"], one["mapped"], one["direct_role"])
                     for one in self.owner.get(f"orgs/{self.org}{place}/members") if one["login"] == self.login), None)


@pytest.fixture
def company(cluster):
    made = Company(cluster)
    yield made
    cluster.admin("DELETE", f"admin/issuers/{made.provider.id}")
    made.provider.close()


def test_new_user_pulls_until_removed_from_the_group(cluster, company):
    company.owner.do("POST", company.path, company.mapping("/eng/dev", team="Dev"))
    browser = company.sign_in(groups=["other", "/eng/dev"])
    token = ok(browser.call("POST", "user/tokens", {"scopes": ["read:packages"]}), 201).json()["token"]

    def pull():
        return Registry(cluster.url(2), company.login, token).manifest(f"{company.org}/app", "1").status_code

    assert pull() == 200
    assert company.role() == company.role("/teams/dev") == ("member", True, None)
    assert [one["users_count"] for one in company.owner.get(f"{company.path}?team=dev")] == [1]
    assert company.owner.get(f"{company.path}?team=ops") == []
    company.sign_in(_claim_names={"groups": "src1"}, _claim_sources={"src1": {"endpoint": company.provider.url}})
    [identity] = ok(browser.call("GET", "user/identities"), 200).json()
    assert identity["groups"] == ["/eng/dev", "other"] and identity["groups_unknown_since"] and pull() == 200
    company.sign_in()
    [identity] = ok(cluster.admin("GET", f"admin/users/{company.login}/identities"), 200).json()
    assert (identity["groups"], identity["groups_unknown_since"]) == ([], None)
    assert pull() == 403 and company.role() is None


def test_a_mistyped_groups_claim_is_logged(cluster, company):
    company.configure(groups_claim="rolse")
    company.sign_in(roles=["dev"])
    wait_for("the gateway logs no warning", lambda: any("check groups_claim" in line and company.provider.url in line
                                                        for line in cluster.log("gateway-1").splitlines()))


class Grants:
    """The user is a member by group, and has one direct grant of each kind."""

    def __init__(self, company):
        self.owner, org, login = company.owner, company.org, company.login
        self.package, self.repository = f"orgs/{org}/packages/container/app", f"repos/{org}/code"
        self.path = f"orgs/{org}/dormant-grants"
        self.owner.do("POST", company.path, company.mapping("staff"))
        self.browser = company.sign_in(groups=["staff"])
        ok(self.browser.call("POST", "user/repos", {"name": "own", "visibility": "public"}), 201)
        self.owner.do("POST", f"orgs/{org}/repos", {"name": "code"})
        self.owner.do("PUT", f"{self.package}/visibility", {"visibility": "public"})
        self.items = {f"orgs/{org}/teams/dev/memberships/{login}": {"role": "maintainer"},
                      f"{self.repository}/collaborators/{login}": {"permission": "triage"},
                      f"{self.package}/access/actions/{login}/own": {"role": "read"},
                      f"{self.package}/access/users/{login}": {"role": "write"}}
        for path, body in self.items.items():
            self.owner.do("PUT", path, body)

    def dormant(self):
        return [one["role"] for one in self.owner.get(self.path)]


ALL_ROLES = ["maintainer", "triage", "read", "write"]


def test_direct_grants_return_with_the_membership(cluster, company):
    grants = Grants(company)
    token = ok(grants.browser.call("POST", "user/tokens", {"scopes": ["write:packages"]}), 201).json()["token"]

    def push():
        return Registry(cluster.url(2), company.login, token).call("POST", f"/v2/{company.org}/app/blobs/uploads/")

    for _ in range(2):
        company.sign_in()
        ok(push(), 403)
        assert grants.dormant() == ALL_ROLES and company.role("/teams/dev") is None
        company.sign_in(groups=["staff"])
        ok(push(), 202)
        assert grants.dormant() == [] and company.role("/teams/dev")[0] == "maintainer"


@pytest.mark.parametrize("event", ["revoked", "deleted", "removed", "transferred", "inherited", "expired"])
def test_dormant_grants_do_not_return(cluster, company, event):
    grants, owner, org, remaining = Grants(company), company.owner, company.org, []
    company.sign_in()
    if event == "revoked":
        for path in grants.items:
            owner.do("DELETE", path)
    elif event == "deleted":
        cluster.new_organization(f"{org}-2", owner.login)
        for one in owner.get(grants.path):
            refused(owner.ask("DELETE", f"orgs/{org}-2/dormant-grants/{one['id']}"), 404)
            owner.do("DELETE", f"{grants.path}/{one['id']}")
    elif event == "removed":
        owner.do("DELETE", f"orgs/{org}/members/{company.login}")
        refused(owner.ask("DELETE", f"orgs/{org}/members/{company.login}"), 404)
    elif event == "transferred":
        for path in (grants.package, grants.repository):
            owner.do("POST", f"{path}/transfer", {"new_owner": owner.login})
        owner.do("DELETE", f"orgs/{org}/teams/dev")
    elif event == "inherited":
        owner.do("PUT", f"{grants.package}/repository", {"repository": f"{org}/code"})
        owner.do("PUT", f"{grants.package}/access/inherit", {"inherit": True})
        owner.do("PUT", f"{grants.package}/visibility", {"visibility": "private"})
        remaining = ALL_ROLES[:2]
    else:
        rows = "WHERE organization_id = (SELECT id FROM account WHERE login = %s)"
        cluster.query(f"UPDATE dormant_grant SET expires_at = expires_at - interval '30 days' {rows} RETURNING id", org)
        wait_for("the keeper deletes them", lambda: not cluster.query(f"SELECT id FROM dormant_grant {rows}", org))
    assert grants.dormant() == remaining
    company.sign_in(groups=["staff"])
    company.sign_in()
    assert grants.dormant() == remaining


def test_client_lists_and_revokes_dormant_grants(cluster, company, packhouse):
    grants, org = Grants(company), company.org
    company.sign_in()
    packhouse("login", cluster.url(), stdin=company.owner.token)
    assert f"{company.login}/own" in packhouse("group", "dormant", org)
    packhouse("group", "forget", org, str(packhouse.json("group", "dormant", org)[0]["id"]))
    packhouse("access", "revoke", f"{org}/app", "--user", company.login, "--yes")
    assert grants.dormant() == ["triage", "read"]
    ok(grants.browser.call("PATCH", f"repos/{company.login}/own", {"visibility": "private"}), 200)
    assert grants.dormant() == ["triage"]


@pytest.mark.parametrize("repairs_mapping", [False, True])
def test_prune_deletes_dormant_grants(cluster, company, packhouse, repairs_mapping):
    grants, login = Grants(company), company.login
    packhouse("login", cluster.url(), stdin=company.owner.token)

    def apply(**organization):
        document = {"organizations": {company.org: organization}}
        (packhouse.home / "registry.yaml").write_text(json.dumps(document), encoding="ascii")
        packhouse("apply", "registry.yaml", "--name=grants", "--prune", "--yes")

    apply(teams={"dev": {"maintainers": [login]}}, repositories={"code": {"collaborators": {login: "triage"}}},
          packages={"app": {"users": {login: "write"}, "actions_access": {f"{login}/own": "read"}}})
    company.sign_in(groups=["renamed"])
    assert grants.dormant() == ALL_ROLES
    apply(teams={"dev": {}}, repositories={"code": {}}, packages={"app": {}},
          group_mappings=[company.mapping("renamed")] if repairs_mapping else [])
    company.sign_in(groups=["staff"])
    company.sign_in()
    assert grants.dormant() == []


def test_creating_something_gives_no_role_that_outlasts_the_group(cluster, company):
    org, owner = company.org, company.owner
    for mapping in (company.mapping("staff"), company.mapping("dev", team="dev"), company.mapping("own", role="admin")):
        owner.do("POST", company.path, mapping)
    owner.do("POST", f"orgs/{org}/package-roles", {"team": "dev", "role": "write", "pattern": "web/*"})
    browser = company.sign_in(groups=["dev"])
    token = ok(browser.call("POST", "user/tokens", {"scopes": ["write:packages"]}), 201).json()["token"]
    registry = Registry(cluster.url(), company.login, token)
    for name in (f"{org}/web/new", f"{org}/as-member", f"{company.login}/moved"):
        registry.push_image(name, "1", [b"layer"])
    company.sign_in(groups=["own"])
    registry.push_image(f"{org}/as-owner", "1", [b"layer"])
    ok(browser.call("POST", "user/packages/container/moved/transfer", {"new_owner": org}), 200)
    ok(browser.call("POST", f"orgs/{org}/teams", {"name": "all"}), 201)
    owner.do("POST", f"orgs/{org}/package-roles", {"team": "all", "role": "admin"})
    company.sign_in(groups=["staff"])
    assert [name for name in ("web/new", "as-member", "as-owner", "moved")
            if registry.manifest(f"{org}/{name}", "1").status_code != 403] == ["as-member"]


@pytest.mark.parametrize("claims", [{}, {"hasgroups": True}])
def test_groups_of_a_disabled_issuer_end_at_the_next_sign_in(cluster, company, claims):
    company.owner.do("POST", company.path, company.mapping("staff"))
    company.sign_in(groups=["staff"])
    successor = Company(cluster)
    try:
        successor.login = company.login
        ok(cluster.admin("POST", f"admin/users/{company.login}/identities",
                         {"issuer": successor.provider.url, "subject": company.login}), 201)
        successor.sign_in(**claims)
        ok(cluster.admin("PATCH", f"admin/issuers/{company.provider.id}", {"enabled": False}), 200)
        assert company.role() is not None
        successor.sign_in(**claims)
        assert company.role() is None
    finally:
        cluster.admin("DELETE", f"admin/issuers/{successor.provider.id}")
        successor.provider.close()


CLAIMS = [
    ("groups", {"groups": "a, b"}, ["a, b"]),
    ("groups", {"groups": ["b", 1, None, "", "x" * 1025, {"a": 1}, 'q"\\{},NULL', "b", "É"]},
     ["b", 'q"\\{},NULL', "É"]),
    ("groups", {"hasgroups": True}, None),
    ("groups", {"groups": {"a": 1}}, []),
    ("groups", {"groups": [f"{n:040}" for n in range(3000)]}, [f"{n:040}" for n in range(3000)]),
    ("realm_access.roles", {"realm_access": {"roles": ["a"]}}, ["a"]),
    ("/resource_access/a.b/roles", {"resource_access": {"a.b": {"roles": ["b"]}}}, ["b"]),
    ("https://example.org/groups", {"https://example.org/groups": ["c"]}, ["c"]),
    ("roles", {"hasgroups": True, "_claim_names": {"groups": "src1"}}, []),
]


def test_forms_of_the_claim(company):
    for name, claims, expected in CLAIMS:
        assert company.configure(groups_claim=name)["groups_claim"] == name
        [identity] = company.sign_in(**claims).call("GET", "user/identities").json()
        assert (None if identity["groups_unknown_since"] else identity["groups"]) == expected, name


def test_only_those_who_can_grant_a_role_map_it(cluster, company):
    owner, path = company.owner, company.path
    maintainer = Person(cluster)
    owner.do("PUT", f"orgs/{company.org}/teams/dev/memberships/{maintainer.login}", {"role": "maintainer"})
    refused(maintainer.ask("POST", path, company.mapping("g", team="dev")), 403)
    refused(maintainer.ask("GET", path), 403)
    assert owner.ask("POST", "admin/group-mappings", company.mapping("g")).status_code in (403, 404)
    for field, wrong in (("team", {"team": "ops"}), ("issuer", {"issuer": company.provider.url + "/"}),
                         ("role", {"role": "maintainer"}), ("role", {"team": "dev", "role": "admin"}),
                         ("group", {"group": "é" * 600})):
        invalid(owner.ask("POST", path, {**company.mapping("g"), **wrong}), field, "invalid")
    refused(owner.ask("POST", path, company.mapping("g", tema="dev")), 422)
    assert owner.get(path) == []

    site = ok(cluster.admin("POST", "admin/group-mappings", company.mapping("root")), 201).json()
    refused(owner.ask("DELETE", f"{path}/{site['id']}"), 404)
    browser = company.sign_in(groups=["root"])
    assert ok(cluster.admin("GET", f"admin/users?q={company.login}"), 200).json()[0]["site_admin_mapped"]
    refused(browser.call("POST", "admin/group-mappings", company.mapping("g")), 403)  # not elevated
    ok(cluster.admin("DELETE", f"admin/group-mappings/{site['id']}"), 204)
    assert not browser.call("GET", "user").json()["site_admin"]


def test_changed_mapping_applies_to_stored_groups(cluster, company):
    company.sign_in(groups=["staff"])
    made = ok(company.owner.ask("POST", company.path, company.mapping("staff", role="admin")), 201).json()
    assert company.role() == ("admin", True, None)
    assert ok(company.owner.ask("POST", company.path, company.mapping("staff")), 200).json()["id"] == made["id"]
    assert company.role() == ("member", True, None)
    company.owner.do("DELETE", f"{company.path}/{made['id']}")
    assert company.role() is None
    cluster.query("INSERT INTO group_mapping (issuer_id, group_name, organization_id, role) "
                  "SELECT %s, 'staff', id, 1 FROM account WHERE login = %s "
                  "RETURNING group_backlog_add(group_mapping, true)",
                  company.provider.id, company.org)
    wait_for("the keeper applies the backlog", company.role)


def test_client_commands(cluster, company, packhouse):
    packhouse("login", cluster.url(), stdin=company.owner.token)
    org, team, issuer = company.org, f"{company.org}/dev", f"--issuer={company.provider.url}"
    company.sign_in(groups=["a b"])
    assert "known users in it: 1" in packhouse("group", "map", "a b", team, issuer)
    packhouse("group", "map", "a b", org, "--role=owner", issuer)
    assert "already grants the role owner" in packhouse("group", "map", "a b", org, issuer)
    assert "with a lower role" in packhouse("group", "map", "a b", org, "--role=member", issuer, "--dry-run")
    assert "owner (by group)" in packhouse("org", "members", org)
    assert [one["role"] for one in packhouse.json("group", "list", org)] == ["member", "admin"]
    assert "devs" in packhouse.error("group", "map", "a b", f"{team}s", issuer)
    assert "is not mapped" in packhouse.error("group", "unmap", "A B", org, "--yes")
    assert "either ORG" in packhouse.error("group", "map", "a b")
    assert "in the team dev: from member to no role" in packhouse("group", "unmap", "a b", team, "--dry-run")
    packhouse("group", "unmap", "a b", org, "--yes")
    assert [one["team"] for one in packhouse.json("group", "list", team)] == ["dev"]
    assert company.role() == ("member", True, None)
    granted = packhouse.attempt("role", "grant", org, "read", "--team=dev", "--pattern=web/*")
    assert granted.returncode == 0 and "web/* matches 0 stored packages" in granted.stderr
    assert packhouse.json("group", "show") == []


def test_concurrent_sign_ins_and_changes(cluster, company):
    other = f"{company.org}-2"
    cluster.new_organization(other, company.owner.login)
    for org, group in ((company.org, "a"), (other, "b")):
        company.owner.do("POST", f"orgs/{org}/group-mappings", company.mapping(group, role="admin"))
    begun = []
    for n in range(12):
        company.provider.person = {"sub": f"{company.login}-{n % 4}", "groups": ["b", "a", "c", f"only-{n}"]}
        browser = Browser(cluster, 1 + n % 2)
        begun.append((browser, browser.begin(company.provider)))
    with concurrent.futures.ThreadPoolExecutor(13) as pool:
        results = [pool.submit(browser.land, *answer) for browser, answer in begun]
        company.owner.do("POST", company.path, company.mapping("c", team="dev"))
        assert [result.result().status_code for result in results] == [303] * 12
    for path in (f"{company.org}/members?role=admin", f"{other}/members?role=admin",
                 f"{company.org}/teams/dev/members"):
        assert len(company.owner.get(f"orgs/{path}")) == 5
