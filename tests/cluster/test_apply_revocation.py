"""`packhouse apply` takes access away: removed lines, renames, several configurations and failed steps."""

import contextlib
import datetime
import json
import pathlib
import re
import uuid

import pytest

from cluster.test_apply import Client, Proxy
from cluster.test_group_mappings import Company
from harness.client import push
from harness.mock import body_of, send
from harness.registry import ok

TRUTH = "authoritative: true\n"


@pytest.fixture(name="cluster", scope="module")
def own_cluster(start_cluster):
    cluster = start_cluster(storage=1, workers=1)
    for login in ("ada", "bob", "cy", "dee"):
        ok(cluster.admin("POST", "admin/users", {"login": login}), 201)
    yield cluster
    cluster.stop()


@pytest.fixture(name="client")
def new_client(cluster, tmp_path):
    return Client(cluster, tmp_path)


def org(name, text):
    return f"organizations: {{{name}: {{{text}}}}}\n"


def get(cluster, path):
    return ok(cluster.admin("GET", path), 200).json()


def roles(cluster, name):
    return {one["login"]: one["role"] for one in get(cluster, f"orgs/{name}/members") if one["login"] != "site-admin"}


def test_memberships_end_with_their_reason(cluster, client):
    def prune(text, start=""):
        return client.apply(start + org("left", text), "--name", "left", "--prune")

    repository = "repositories: {app: {collaborators: {dee: read}}}"
    prune(f"owners: [site-admin, bob, dee], teams: {{web: {{members: [bob, cy]}}}}, {repository}")
    prune(f"owners: [site-admin], teams: {{web: {{members: [bob]}}}}, {repository}")
    assert roles(cluster, "left") == {"bob": "member", "dee": "member"}
    prune(f"owners: [site-admin], {repository}", TRUTH)
    assert roles(cluster, "left") == {}
    assert prune(f"owners: [site-admin], {repository}", TRUTH) == {}


def test_owners_and_administrators_added_by_hand_are_drift(cluster, client):
    text, name = "site_admins: []\n" + org("hand", "owners: [ada]"), ("--name", "hand")
    client.apply(text, *name)
    client.apply(org("hand", "owners: [dee]"), "--name", "second")
    for login in ("bob", "cy", "site-admin"):
        ok(cluster.admin("PUT", f"orgs/hand/memberships/{login}", {"role": "admin"}), 200)
    ok(cluster.admin("PUT", "users/bob/site_admin"), 204)
    cluster.query("UPDATE membership m SET followed = true FROM account a, account o WHERE a.id = account_id "
                  "AND o.id = m.organization_id AND a.login = 'cy' AND o.login = 'hand' RETURNING 1")
    assert client.apply(text, *name, "--prune") == {}
    assert client.apply(TRUTH + org("hand", ""), "--name", "part", "--prune") == {"hand": "adopt"}
    client.apply(TRUTH + text, *name, "--dry-run", status=2)
    assert client.apply(TRUTH + text, *name, "--prune") == {
        "hand/members/bob": "delete", "site_admins/bob": "delete",
        "hand/members/site-admin": "keep", "site_admins/site-admin": "keep"}
    assert roles(cluster, "hand") == {"ada": "admin", "cy": "admin", "dee": "admin"}
    client.apply(TRUTH + text, *name, "--dry-run")


def test_mapped_owner_is_no_drift_and_is_not_locked_out(cluster, client):
    def declare(*mappings):
        return TRUTH + org(company.org, f"owners: [{company.owner.login}], group_mappings: {json.dumps(mappings)}")

    company, words = Company(cluster), ("--name", "mapped", "--prune")
    text = declare(company.mapping("a", role="admin"), company.mapping("b", role="admin"))
    client.env["PACKHOUSE_TOKEN"] = cluster.new_token(company.owner.login, ["admin:org"])
    client.apply(text, *words)
    with contextlib.closing(company.provider):
        company.sign_in(groups=["a"])
    assert client.apply(text, *words) == {}
    client.env["PACKHOUSE_TOKEN"] = cluster.new_token(company.login, ["admin:org", "user"])
    assert "another owner must lower" in client.error(declare(company.mapping("a")), *words)
    assert list(client.apply(declare(), *words).values()) == ["keep", "delete"]
    assert company.role() == ("admin", True, None)


def test_removed_issuers_lose_their_rules(cluster, client):
    url, words = "https://two.example.org", ("--name", "issuers", "--prune")
    text = TRUTH + org("jobs", f"owners: [ada], robots: {{ci}}, sso: {{issuer: '{url}'}}")
    issuer = {"issuer": url, "audience": "a", "rules": [{"match": {"sub": "x"}, "robot": "jobs+ci"}]}
    issuers = [issuer, {**issuer, "audience": "b", "sign_in": {"client_id": "c"}}]
    client.apply(f"{text}issuers: {json.dumps(issuers)}", *words)
    client.apply(text, *words)
    assert [(one["audience"], one["rules"]) for one in get(cluster, "admin/issuers") if one["issuer"] == url] == [
        ("b", [])]


def test_omitted_fields_return_to_their_defaults(client):
    template = """
sign_in_policy: {<owner_invitations: true, emergency_accounts: [ada]>}
issuers:
- {issuer: "https://id.example.org", audience: a, <algorithms: [RS256], jwks_url: "https://id.example.org/k",
   enabled: false, rules: [{match: {sub: x}, robot: lines+ci}]>}
directories:
- {url: "ldaps://example.org", kind: openldap, base_dn: dc=a, enabled: false, <bind_dn: cn=a,
   bind_password: {env: LOGIN}, user_filter: (a=b), login_attribute: cn, group_base_dn: dc=b, link_by_username: true>}
users: {ada: {<email: ada@example.org>}}
organizations:
  hub: {owners: [ada], cache: {url: docker.io, active: false, visibility: internal, <keep_days: null, max_size: 9G>}}
  lines: {owners: [site-admin], <name: L, description: d, email: l@example.org, default_repository_permission: admin,
    members_can_create_packages: false, package_visibilities: [public], default_package_visibility: public,
    packages_inherit_access_default: false, max_token_lifetime: 90d,>
    robots: {ci: {<description: d, may_create_packages: true>}},
    teams: {a: {<name: A, description: d, privacy: closed>}, b: {<parent_team_slug: a, privacy: closed>}},
    repositories: {app: {<description: d, homepage: "https://a.example", source_url: "https://a.example/a/b",
      visibility: public>}},
    webhooks: [{config: {url: "https://example.org", <secret: {env: HOOK}>}, <events: [quota], active: false>}],
    replication: [{mode: pull, url: example.org, packages: [a], active: false, <prune: true, username: u,
      password: {env: LOGIN}>}]}
"""
    parts, name = template.replace(">", "<").split("<"), ("--name", "lines")
    short, full = "".join(parts[::2]), "".join(parts)
    client.apply(TRUTH + short, *name)
    defaults = client("export")
    assert client.apply(TRUTH + short, *name) == {}
    client.apply(full, *name)
    for _ in range(2):
        assert "(undeclared fields stay: description, may_create_packages)" in client("apply", "-", *name, text=short)
    client.apply(TRUTH + short, *name)
    assert client("export") == defaults and client.apply(TRUTH + short, *name) == {}


@pytest.mark.parametrize("name", ["current", "released"])
def test_records_follow_renames(cluster, client, name):
    text = org(name, f"owners: [ada, {name}-x], robots: {{ci}}, teams: {{web: {{members: [cy]}}}},"
                     "package_roles: [{team: web, role: admin}]")
    client.apply(f"users: {{{name}-x}}\nsite_admins: [{name}-x]\n" + text, "--name", name)
    ok(cluster.admin("PATCH", f"admin/users/{name}-x", {"login": f"{name}-y"}), 202)
    if name == "released":
        cluster.query("DELETE FROM managed_object WHERE configuration = 'released' AND state = 'implied' RETURNING 1")
        cluster.query("UPDATE managed_object SET target_ids = NULL, fields = NULL, account_id = NULL "
                      "WHERE configuration = 'released' RETURNING 1")
        script = pathlib.Path(__file__).parents[2] / "metadb/schema/changes/0370_resolve_managed_objects.sql"
        for statement in script.read_text().split(";")[:-1]:
            cluster.query(statement + " RETURNING 1")
    ok(cluster.admin("PATCH", f"orgs/{name}/teams/web", {"name": "www"}), 200)
    assert f"web was renamed to organizations/{name}/teams/www" in client.error(text, "--name", name)
    new = f"{name}-2"
    ok(cluster.admin("PATCH", f"admin/organizations/{name}", {"login": new}), 202)
    client.apply(org(new, "owners: [ada], teams: {www}"), "--name", name, "--prune")
    assert roles(cluster, new) == {"ada": "admin"} and not get(cluster, f"users/{name}-y")["site_admin"]
    assert get(cluster, f"orgs/{new}/robots") == get(cluster, f"orgs/{new}/package-roles") == []


def test_key_of_a_team_is_its_slug_whatever_its_name(cluster, client):
    for slug, name, more in (("ops", "Ops", ""), ("ops", "运维组", ""), ("sre", "On call", "renamed_from: ops")):
        teams = f"api: {{name: 后端组, members: [cy]}}, {slug}: {{name: {name}, {more}}}"
        client.apply(org("slugs", f"owners: [ada], teams: {{{teams}}}"), "--name", "slugs")
        assert {one["slug"]: one["name"] for one in get(cluster, "orgs/slugs/teams")} == {"api": "后端组", slug: name}
    assert client("apply", "-", "--name", "slugs", text=client("export", "slugs")).startswith("0 changes")


def test_a_file_renames_objects(cluster, client, user):
    def declare(n):
        return f"""
users: {{u{n}: {{renamed_from: u{n - 1}}}}}
issuers: [{{issuer: "https://sso.example.org", audience: a, sign_in: {{client_id: a}}}}]
organizations:
  o{n}:
    renamed_from: o{n - 1}
    owners: [site-admin, {user.login}]
    robots: {{ci, r{n}}}
    teams: {{t{n}: {{renamed_from: t{n - 1}, members: [u{n}, o{n}+ci]}}}}
    repositories: {{app{n}: {{source_url: "https://example.org/a/b", teams: {{t{n}: read}}}}}}
    package_roles: [{{team: t{n}, role: read, pattern: "a/*"}}, {{robot: o{n}+ci, role: read}}]
    group_mappings: [{{issuer: "https://sso.example.org", group: /a b, team: t{n}}}]
    packages: {{a/p{n}: {{renamed_from: a/p{n - 1}, users: {{u{n}: read}}}}}}
    webhooks: [{{config: {{url: "https://example.org", secret: {{env: HOOK}}}}}}]
"""

    words = ("--name", "renames", "--prune")
    client.apply(declare(1), *words)
    push(user, "o1/a/p1", "1")
    client.apply(declare(1), *words)
    assert client.apply(declare(2), *words, "--dry-run", status=2) == client.apply(declare(2), *words) == {
        "users/u2": "update", "o2": "update", "o2/teams/t2": "update", "o2/repositories/app2": "update",
        "o2/packages/a:p2": "update", "o2/robots/r1": "delete", "o2/robots/r2": "create"}
    assert client("apply", "-", *words, text=declare(2)).startswith("0 changes")
    reverted = re.sub(r"renamed_from: [\w/]+(, )?", "", declare(1))
    assert "add `renamed_from: u2`" in client.error(reverted, *words)
    assert client.apply(reverted.replace("{u1: {}}", "{u1: {renamed_from: u2}}"), *words) == {
        "users/u1": "update", "o1": "update", "o1/teams/t1": "update", "o1/repositories/app1": "update",
        "o1/packages/a:p1": "update", "o1/robots/r2": "delete", "o1/robots/r1": "create"}
    assert "both users/ada and bob exist" in client.error("users: {bob: {renamed_from: ada}}")
    assert "another site administrator" in client.error("users: {root: {renamed_from: site-admin}}")


def test_configurations_do_not_damage_each_other(cluster, client):
    first = org("both", "owners: [ada], description: a, robots: {ci}, retention: {protect: [v*]}")
    second = org("both", "description: b, retention: {minimum_age: 48h}")
    client.apply(first, "--name", "a")
    assert client.apply(TRUTH + org("both", "name: B"), "--name", "b") == {"both": "update"}
    assert client.apply(TRUTH + first, "--name", "a") == {}
    assert client.error(second, "--name", "b").count("the configuration a manages") == 2
    client.apply(second, "--name", "b", "--take-over")
    client.apply(second.replace("48h", "72h").replace(": b", ": c"), "--name", "b")
    assert client.error(first, "--name", "a").count("the configuration b manages") == 2

    client.apply(org("far", "owners: [ada], package_roles: [{robot: both+ci, role: read}]"), "--name", "far")
    rest = org("both", "owners: [ada]")
    client.apply(org("both", "teams: {web}"), "--name", "a",
                 PACKHOUSE_TOKEN=cluster.new_token("ada", ["admin:org", "read:packages"]))
    assert client.apply(rest, "--name", "a", "--prune") == {"both/robots/ci": "keep", "both/teams/web": "keep"}
    assert client.apply(rest, "--name", "a", "--prune", "--take-over") == {
        "both/robots/ci": "delete", "both/teams/web": "delete"}


def test_a_failed_step_does_not_block_revocations(cluster, client):
    class Failing(Proxy):
        def answer(self, request):
            self.is_busy, self.last = False, -1
            if request.command == "PATCH" and request.path.endswith("/teams/child"):
                body_of(request)
                send(request, 500, {"message": "Internal error"})
            else:
                super().answer(request)

    words = ("--name", "fails", "--prune")
    client.apply(org("fails", "owners: [ada, bob], teams: {top: {privacy: closed}, child: {parent_team_slug: top}}"),
                 *words)
    text = TRUTH + org("fails", "owners: [ada], teams: {child}")
    with contextlib.closing(Failing(cluster)) as proxy:
        errors = client.error(text, *words, PACKHOUSE_URL=proxy.url)
    assert "teams/top: skipped, because" in errors and "2 steps failed" in errors
    assert roles(cluster, "fails") == {"ada": "admin"}
    assert client.apply(text, *words) == {"fails/teams/child": "update", "fails/teams/top": "delete"}


def test_token_survives_reordered_scopes_and_reports_its_expiry(cluster, client):
    def declare(*scopes):
        tokens = json.dumps({"a": {"file": "t", "scopes": scopes}})
        return org("keys", f"owners: [ada], robots: {{ci: {{tokens: {tokens}}}}}")

    end = f"{datetime.date.today() + datetime.timedelta(days=3)}T00:00:00Z"
    short = ok(cluster.admin("POST", "admin/users/site-admin/authorizations",
                             {"scopes": ["site_admin"], "expires_at": end}), 201).json()["token"]
    client.apply(declare("read:packages", "write:packages"), "--name", "keys", PACKHOUSE_TOKEN=short,
                 warning=f"expires at {end}")
    assert set(client.apply(declare("write:packages", "read:packages"), "--name", "copy").values()) == {"adopt"}


def test_pruning_a_provider_keeps_its_users_linked(cluster, client):
    def apply(text):
        return client.apply(TRUTH + "users: {dee}\n" + text, "--name", "linked", "--prune")

    urls = ["https://linked.example.org", "ldaps://127.0.0.1:1"]
    text = (f'issuers: [{{issuer: "{urls[0]}", audience: a, sign_in: {{client_id: a}}}}]\n'
            f'directories: [{{url: "{urls[1]}", kind: openldap, base_dn: dc=linked, bind_dn: cn=a,'
            " bind_password: {env: HOOK}}]")
    apply(text.replace("kind:", "user_filter: (uid=*), kind:"))
    assert apply(text) and apply(text) == {}
    for url in urls:
        ok(cluster.admin("POST", "admin/users/dee/identities", {"issuer": url, "subject": str(uuid.UUID(int=1))}), 201)
    assert "directory set" in client.error(TRUTH + text.replace(':1"', ':2"'), "--name", "linked", "--prune")
    for declared in "", "", text:
        apply(declared)
        assert cluster.query("SELECT enabled FROM issuer x JOIN account_identity ON issuer_id = x.id"
                             " WHERE url = ANY (%s)", urls) == [(bool(declared),)] * 2
