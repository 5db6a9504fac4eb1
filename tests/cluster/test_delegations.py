"""Delegated authority ends with its source: nothing that an account created acts for it after it has lost access.

Every route that can store something is either in DELEGATIONS, where it is tried, or in NO_DELEGATION, with the reason.
"""

import hashlib
import itertools
import re

import pytest
import requests

from harness.cluster import ROOT
from harness.people import OWNER_SCOPES, Person, enroll, invalid, refused
from harness.registry import Registry, digest_of, ok
from harness.routes import routes
from harness.run import run, wait_for
from test_hooks import Receiver

SHARES_CLUSTER = "small"
pytestmark = pytest.mark.slow

SCOPES = (*OWNER_SCOPES, "repo")
PACKAGE = "/packages/{package_type}/{package_name}"
OWN = r"user(/packages/\S+)?"
serial = itertools.count()

NO_DELEGATION = {
    "policies and signers belong to their owner or package": r"\S+/(policy|signers/\{signer\})",
    "blocks belong to their owner or the site": r"\S+/policy/blocks(/\{digest\})?",
    "scanners and their jobs belong to the registry": r"admin/scanners|scanner/\S+|\S+/scan",
    "stores nothing": r"(/service)?/token|/api/graphql|markdown/html|.*/preview|.*_?invitations/\S+|credentials/revoke"
                      r"|\S+/managed-objects/comparison|admin/(directories/\{id\}|github)/test|dry-runs|/v2/_probe",
    "stores content, or acts at once": r"/v2/.*|.*/(restore|purge|copy|readme|topics|versions/delete|tags/\{tag\}.*)"
                                       r"|.*/retention/runs"
                                       r"|.*/delegations/revoke|admin/import/.*|manage/v1/.*",
    "configuration that the owners see, and that stays when its author leaves":
        r"orgs/\{org\}(/(sso|repos|robots(/\{robot\})?|(memberships|outside_collaborators)/\S+))?"
        r"|.*/(retention|quota|visibility|repository|settings|access/.*|teams?(/.*)?)"
        r"|repos/\{owner\}/\{repo\}(/transfer|/collaborators/\S+|/ci-identities)?"
        r"|users/\{username\}/(suspended|site_admin|auditor)"
        r"|orgs/\{org\}/package-roles|\S+/managed-objects|admin/github|admin/directories(/\{id\}(/sync)?)?"
        r"|admin/(issuers.*|mirrors/.*|organizations.*|users(/\{username\}(/identities)?)?)",
    "belongs to the caller's own account, and stops with it":
        rf"{OWN}/(hooks.*|holds/\S+|rename|transfer|delegations/take-over)"
        r"|user(/(repos|password|two-factor.*|memberships/.*|tokens.*))?|session.*|password(/check)?",
    "the site's policy, and the use of an invitation": r"admin/sign-in-policy|invitation/\S+",
    "an ordinary personal token; see test_device_login.py": r"/login/(device|oauth)/\S+",
    "an issuer is its source; see test_workflow_tokens.py": r"oidc/token",
    "tested separately below": r".*/hooks/\{hook_id\}.*|.*/delegations/take-over",
    "places the same holds as the route of a package": r"holds/\{cluster\}",
    "tested in test_remotes_api.py": r".*/remotes(/.*)?",
}


@pytest.fixture(scope="module")
def receiver():
    made = Receiver()
    yield made
    made.close()


class World:
    """`owner` has an organization. `creator` is a second owner, an admin of owner's own packages, and a site admin."""

    def __init__(self, cluster, receiver):
        self.cluster, self.receiver = cluster, receiver
        self.owner, self.creator = Person(cluster, SCOPES), Person(cluster, SCOPES)
        self.org = f"org-{self.owner.login}"
        cluster.new_organization(self.org, self.owner.login)
        enroll(cluster, self.org, self.creator.login, "admin")
        ok(cluster.admin("PUT", f"users/{self.creator.login}/site_admin"), 204)
        self.creator.token = cluster.new_token(self.creator.login, [*SCOPES, "site_admin"])
        ok(self.owner.ask("POST", f"orgs/{self.org}/repos", {"name": "code"}), 201)
        ok(self.owner.ask("POST", f"orgs/{self.org}/robots", {"name": "ci"}), 201)
        self.personal_grants, self.watched = [], []

    def place(self, pattern):
        """The namespace that a route is about, and its path."""
        if pattern.startswith("users/"):
            return self.owner.login, f"users/{self.owner.login}"
        return self.org, f"orgs/{self.org}"

    def package(self, pattern):
        """A new package that the creator administers: its name, its path and the digest of its image."""
        (namespace, path), name = self.place(pattern), f"p{next(serial)}"
        digest = digest_of(self.owner.registry().push_image(f"{namespace}/{name}", "1", [b"layer"]))
        path += f"/packages/container/{name}"
        if namespace != self.org:
            self.personal_grants.append(f"{path}/access/users/{self.creator.login}")
            ok(self.owner.ask("PUT", self.personal_grants[-1], {"role": "admin"}), 200, 201, 204)
        return f"{namespace}/{name}", path, digest

    def create(self, method, path, body=None):
        return ok(self.creator.ask(method, path, body), 200, 201).json()

    def lose(self, how):
        login = self.creator.login
        if how == "roles":
            ok(self.cluster.admin("DELETE", f"users/{login}/site_admin"), 204)
            for path in (f"orgs/{self.org}/members/{login}", *self.personal_grants):
                ok(self.owner.ask("DELETE", path), 204)
        elif how == "suspension":
            ok(self.cluster.admin("PUT", f"users/{login}/suspended"), 204)
        else:
            ok(self.cluster.admin("DELETE", f"admin/users/{login}"), 204)

    def authenticates(self, token):
        return ok(Registry(self.cluster.url(), "x", token).call("GET", "/v2/"), 200, 401).status_code == 200

    def resolves(self, name):
        return ok(self.owner.registry().manifest(name, "1"), 200, 404).status_code == 200

    def push_new_tag(self):
        """To every package with a webhook. Waits until the keeper has processed the pushes."""
        self.tag = f"t{next(serial)}x"
        for name in self.watched:
            self.owner.registry().push_image(name, self.tag, [b"layer"])
        [(position,)] = self.cluster.query("SELECT max(id) FROM audit")
        wait_for("the push was not processed", lambda: self.cluster.query(
            "SELECT done >= %s AND NOT EXISTS (SELECT FROM hook_unread) FROM hook_place", position) == [(True,)])

    def was_notified(self, hook):
        return self.cluster.query("SELECT 1 FROM hook_delivery WHERE hook_id = %s AND strpos(payload, %s) > 0",
                                  hook, self.tag) != []


# Each of these uses a route as the creator. It returns the path of the list that must show the result, the start of its
# id, and a function that tells whether it still works.

def repository_token(w, pattern):
    made = w.create("POST", pattern.format(owner=w.org, repo="code"), {})
    return f"orgs/{w.org}", f"token-{made['id']}", lambda: w.authenticates(made["token"])


def robot_token(w, pattern):
    made = w.create("POST", pattern.format(org=w.org, robot="ci"), {"note": "ci", "scopes": ["read:packages"]})
    return f"orgs/{w.org}", f"token-{made['id']}", lambda: w.authenticates(made["token"])


def imported_secret(w, pattern):
    username, digest = f"robot${w.org}+ci", hashlib.pbkdf2_hmac("sha256", b"Secret123", b"salt", 4096, 16)
    made = w.create("POST", pattern.format(org=w.org, robot="ci"),
                    {"username": username, "salt": "salt", "hash": digest.hex(), "scopes": ["read:packages"]})
    return (f"orgs/{w.org}", f"token-{made['id']}",
            lambda: Registry(w.cluster.url(), username, "Secret123").call("GET", "/v2/").ok)


def personal_token(w, pattern):
    made = w.create("POST", pattern.format(username=w.owner.login), {"scopes": ["read:packages"]})
    return "admin", f"token-{made['id']}", lambda: w.authenticates(made["token"])


def password_link(w, pattern):
    login = w.cluster.new_user().login
    w.create("POST", pattern.format(username=login))
    account = w.owner.get(f"users/{login}")["id"]
    return "admin", f"link-{account}", lambda: w.cluster.query(
        "SELECT 1 FROM password_setup l WHERE account_id = %s AND password_setup_valid(l)", account) != []


def invitation(w, pattern):
    ok(w.cluster.admin("PATCH", "admin/sign-in-policy", {"owner_invitations": True}), 200)
    made = w.create("POST", pattern.format(org=w.org), {})
    link = {"invitation_token": made["invitation_token"]}
    return f"orgs/{w.org}", f"invitation-{made['id']}", lambda: w.owner.ask("POST", "invitation/check", link).ok


def webhook(w, pattern):
    name, package, _ = w.package(pattern)
    place = "admin" if pattern.startswith("admin/") else w.place(pattern)[1]
    made = w.create("POST", f"{package if PACKAGE in pattern else place}/hooks", {"config": {"url": w.receiver.url}})
    w.watched.append(name)
    return place, f"webhook-{made['id']}", lambda: w.was_notified(made["id"])


def hold(w, pattern):
    _, package, digest = w.package(pattern)
    w.create("PUT", f"{package}/holds/eu-1", {"digests": [digest]})
    return w.place(pattern)[1], f"hold-{w.owner.get(package)['id']}-", lambda: w.owner.get(f"{package}/holds") != []


def renamed(w, pattern):
    name, package, _ = w.package(pattern)
    w.create("POST", f"{package}/rename", {"name": f"new{next(serial)}"})
    return w.place(pattern)[1], f"alias-{name.split('/')[1]}", lambda: w.resolves(name)


def transferred(w, pattern):
    """Out of the organization, through the path in `pattern`, which also finds an organization's packages."""
    name, package, _ = w.package("orgs/")
    target = f"to{next(serial)}-{w.owner.login}"
    w.cluster.new_organization(target, w.owner.login)
    enroll(w.cluster, target, w.creator.login)
    w.create("POST", f"{pattern.split('/')[0]}/{package.removeprefix('orgs/')}/transfer", {"new_owner": target})
    return f"orgs/{w.org}", f"alias-{name.split('/')[1]}", lambda: w.resolves(name)


def group_mapping(w, pattern):
    issuer, path = f"https://{next(serial)}.example.org", pattern.format(org=w.org)
    issuer_id = w.create("POST", "admin/issuers", {"issuer": issuer, "audience": "x"})["id"]
    w.create("PUT", f"admin/issuers/{issuer_id}/sign-in", {"client_id": "x", "renewal": False})
    made = w.create("POST", path, {"issuer": issuer, "group": "staff"})
    return (path.removesuffix("/group-mappings"), f"mapping-{made['id']}",
            lambda: made in w.cluster.admin("GET", path).json())


# route: (function, its state after the creator has lost access; None if it is deleted)
DELEGATIONS = {
    r"repos/\S+/(workflow|codespace)-tokens": (repository_token, "disabled"),
    r"orgs/\{org\}/robots/\{robot\}/tokens": (robot_token, "inherited"),
    r"orgs/\{org\}/robots/\{robot\}/imported-secrets": (imported_secret, "inherited"),
    r"admin/users/\{username\}/authorizations": (personal_token, "disabled"),
    r"admin/users/\{username\}/password-setup": (password_link, None),
    r"orgs/\{org\}/invitations": (invitation, "disabled"),
    r"(admin|(orgs|users)/\S+)/hooks": (webhook, "disabled"),
    r"(orgs|users)/\S+/holds/\{cluster\}": (hold, "inherited"),
    r"(admin|orgs/\S+)/group-mappings": (group_mapping, "inherited"),
    r"(orgs|users)/\S+/rename": (renamed, "inherited"),
    r"(orgs|users)/\S+/transfer": (transferred, "disabled"),
}
WRITING = sorted({pattern.removeprefix("/api/v3/") for method, pattern, _ in routes()
                  if method in ("POST", "PUT", "PATCH")})
TRIED = {pattern: case for pattern in WRITING for expression, case in DELEGATIONS.items()
         if re.fullmatch(expression, pattern)}


def test_every_writing_route_is_classified():
    assert [pattern for pattern in WRITING if pattern not in TRIED
            and not any(re.fullmatch(expression, pattern) for expression in NO_DELEGATION.values())] == []
    assert set(TRIED.values()) == set(DELEGATIONS.values())


def listed(cluster, place, start):
    found = [one for one in ok(cluster.admin("GET", f"{place}/delegations?per_page=100"), 200).json()
             if one["id"] == start or (start.endswith("-") and one["id"].startswith(start))]
    assert len(found) <= 1, found
    return found[0] if found else {}


@pytest.mark.parametrize("how", ["roles", "suspension", "deletion"])
def test_nothing_acts_for_a_creator_who_lost_access(cluster, receiver, how):
    w = World(cluster, receiver)
    made = {pattern: function(w, pattern) for pattern, (function, _) in TRIED.items()}

    def observed():
        w.push_new_tag()
        return {pattern: (listed(cluster, place, start).get("state"), works())
                for pattern, (place, start, works) in made.items()}

    def change(action):
        for place, start, _ in made.values():
            if one := listed(cluster, place, start):
                ok(cluster.admin("POST", f"{place}/delegations/{action}", {"ids": [one["id"]]}), 204)

    assert observed() == dict.fromkeys(made, ("active", True))
    w.lose(how)
    expected = {pattern: (state, state == "inherited") for pattern, (_, state) in TRIED.items()}
    if how == "deletion":  # revokes all tokens of the account itself
        expected.update({pattern: (None, False) for pattern in TRIED if TRIED[pattern][0] is repository_token})
    assert observed() == expected
    assert {listed(cluster, place, start)["creator"]["login"] for pattern, (place, start, _) in made.items()
            if expected[pattern][0]} == {w.creator.login}
    if how == "roles":
        change("take-over")
        assert observed() == {pattern: ("active", True) if state else (None, False)
                              for pattern, (state, _) in expected.items()}
    change("revoke")
    assert observed() == dict.fromkeys(made, (None, False))


class Member:
    """An organization with an ordinary member, who is the admin of the package `app` as its first pusher."""

    def __init__(self, cluster):
        self.owner, self.member = Person(cluster, SCOPES), Person(cluster, SCOPES)
        self.org = f"org-{self.owner.login}"
        cluster.new_organization(self.org, self.owner.login)
        enroll(cluster, self.org, self.member.login)
        self.member.registry().push_image(f"{self.org}/app", "1", [b"layer"])
        self.package, self.delegations = f"orgs/{self.org}/packages/container/app", f"orgs/{self.org}/delegations"

    def hook(self, person, url):
        made = ok(person.ask("POST", f"{self.package}/hooks", {"config": {"url": url, "content_type": "json"}}), 201)
        return f"{self.package}/hooks/{made.json()['id']}"

    def remove(self):
        ok(self.owner.ask("DELETE", f"orgs/{self.org}/members/{self.member.login}"), 204)


@pytest.fixture
def m(cluster):
    return Member(cluster)


def test_workflow_token_stops_when_a_team_loses_its_role(cluster, m):
    """The gateway has cached its permissions by then, and a bearer token was issued for it."""
    team = f"orgs/{m.org}/teams/ci"
    ok(m.owner.ask("POST", f"orgs/{m.org}/repos", {"name": "code"}), 201)
    ok(m.owner.ask("POST", f"orgs/{m.org}/teams", {"name": "ci"}), 201)
    ok(m.owner.ask("PUT", f"{team}/memberships/{m.member.login}", {}), 200)
    ok(m.owner.ask("PUT", f"{team}/repos/{m.org}/code", {"permission": "admin"}), 204)
    made = ok(m.member.ask("POST", f"repos/{m.org}/code/workflow-tokens", {"permissions": {"packages": "write"}}), 201)
    job = Registry(cluster.url(), "x", made.json()["token"])
    job.push_image(f"{m.org}/built", "1", [b"layer"])
    bearer = ok(job.call("GET", f"/token?scope=repository:{m.org}/built:pull"), 200).json()["token"]
    ok(m.owner.ask("PUT", f"{team}/repos/{m.org}/code", {"permission": "push"}), 204)
    assert "its creator no longer has permission" in ok(job.manifest(f"{m.org}/built", "1"), 401).text
    ok(requests.get(f"{cluster.url()}/v2/{m.org}/built/manifests/1", headers={"Authorization": f"Bearer {bearer}"},
                    timeout=60), 401)
    assert ok(cluster.admin("GET", f"admin/tokens/{made.json()['id']}"), 200).json()["state"] == "suspended"


def test_token_derived_from_an_issued_token_stops_with_the_issuing_admin(cluster, receiver):
    w = World(cluster, receiver)
    w.owner.token = w.create("POST", f"admin/users/{w.owner.login}/authorizations", {"scopes": ["user"]})["token"]
    derived = ok(w.owner.ask("POST", "user/tokens", {"note": "kept", "scopes": ["user"]}), 201).json()["token"]
    assert w.authenticates(derived)
    ok(cluster.admin("DELETE", f"users/{w.creator.login}/site_admin"), 204)
    assert not w.authenticates(derived)


def test_repositories_of_a_removed_member_lose_their_access_to_public_packages(cluster, m):
    ok(m.member.ask("PUT", f"{m.package}/visibility", {"visibility": "public"}), 200)
    ok(m.member.ask("POST", "user/repos", {"name": "mine"}), 201)
    ok(m.member.ask("PUT", f"{m.package}/access/actions/{m.member.login}/mine", {"role": "write"}), 200, 201, 204)
    m.remove()
    assert m.owner.get(f"{m.package}/access/actions") == []


def test_webhook_belongs_to_the_account_that_last_set_its_url(m, receiver):
    redirected, edited = m.hook(m.owner, receiver.url), m.hook(m.owner, receiver.url)
    ok(m.member.ask("PATCH", f"{redirected}/config", {"url": f"{receiver.url}/mine"}), 200)
    ok(m.member.ask("PATCH", edited, {"events": ["*"], "active": True}), 200)
    m.remove()
    assert [(one["active"], one["disabled"]) for one in m.owner.get(f"{m.package}/hooks")] == [(False, True),
                                                                                               (True, False)]
    delivery = m.owner.get(f"{redirected}/deliveries")[0]["id"]
    refused(m.owner.ask("POST", f"{redirected}/pings"), 403, "its creator lost access")
    refused(m.owner.ask("POST", f"{redirected}/deliveries/{delivery}/attempts"), 403, "its creator lost access")
    assert ok(m.owner.ask("PATCH", redirected, {"events": ["*"]}), 200).json()["disabled"]
    assert ok(m.owner.ask("PATCH", redirected, {"active": True}), 200).json()["active"]
    assert {one["creator"]["login"] for one in m.owner.get(m.delegations)} == {m.owner.login}


def test_pending_messages_wait_while_a_webhook_is_disabled(cluster, m):
    receiver = Receiver()
    hook = int(m.hook(m.member, receiver.url).rsplit("/", 1)[1])
    receiver.wait(1)
    m.remove()
    cluster.query("WITH d AS (INSERT INTO hook_delivery (hook_id, package_id, event, payload)"
                  " VALUES (%s, 1, 'package', '{}')) INSERT INTO hook_told VALUES (%s) RETURNING 1", hook, hook)
    wait_for("the keeper has not looked at the webhook", lambda: cluster.query(
        "SELECT look_at = 'infinity' AND NOT EXISTS (SELECT FROM hook_told WHERE hook_id = id) FROM hook WHERE id = %s",
        hook) == [(True,)])
    assert len(receiver.got) == 1
    ok(m.owner.ask("POST", f"{m.delegations}/take-over", {"ids": [f"webhook-{hook}"]}), 204)
    assert receiver.wait(2)[1] == b"{}"
    receiver.close()


def test_filters_errors_and_audit(cluster, m, receiver):
    other = Member(cluster)
    foreign = "webhook-" + other.hook(other.owner, receiver.url).rsplit("/", 1)[1]
    ids = ["webhook-" + m.hook(person, receiver.url).rsplit("/", 1)[1] for person in (m.owner, m.member)]
    refused(m.member.ask("GET", m.delegations), 403, "owner")
    m.remove()
    for query, expected in (("", ids), ("state=disabled", ids[1:]), (f"creator={m.owner.login.upper()}", ids[:1]),
                            ("kind=hold,alias", []), ("page=2&per_page=1", ids[1:]), ("page=1000000", [])):
        assert [one["id"] for one in m.owner.get(f"{m.delegations}?{query}")] == expected, query
    invalid(m.owner.ask("GET", f"{m.delegations}?state=disabeld"), "state", "invalid")
    invalid(m.owner.ask("GET", f"{m.delegations}?creator=no-such-login"), "creator", "invalid")
    for wrong in (foreign, "webhok-1", "x" * 290):
        assert wrong in ok(m.owner.ask("POST", f"{m.delegations}/revoke", {"ids": [ids[1], wrong]}), 422).text
    assert len(m.owner.get(m.delegations)) == 2
    ok(m.owner.ask("POST", f"{m.delegations}/take-over", {"ids": ids[1:]}), 204)
    [entry] = ok(cluster.admin("GET", f"orgs/{m.org}/audit-log?phrase=action:delegation.take_over"), 200).json()
    assert (entry["actor"], entry["data"]["delegation"]) == (m.owner.login, ids[1])


@pytest.mark.parametrize("action, kind, missing", [
    ("revoke", "hold", "delete:packages"), ("take-over", "hold", "delete:packages"), ("take-over", "token", "repo"),
    ("take-over", "token", "delete:packages"), ("take-over", "webhook", "write:packages")])
def test_changes_need_the_scopes_of_their_effect(cluster, m, action, kind, missing):
    m.owner.token = cluster.new_token(m.owner.login, [*set(SCOPES) - {missing}, "read:packages"])
    refused(m.owner.ask("POST", f"{m.delegations}/{action}", {"ids": [f"{kind}-1"]}), 403, missing)


def test_alias_shows_its_target_without_revealing_a_private_name(m):
    ok(m.owner.ask("POST", f"{m.package}/transfer", {"new_owner": m.owner.login}), 200)
    assert [one["detail"] for one in m.owner.get(m.delegations)] == [f"{m.owner.login}/*"]
    ok(m.owner.ask("PUT", "user/packages/container/app/visibility", {"visibility": "public"}), 200)
    assert [one["detail"] for one in m.owner.get(m.delegations)] == [f"{m.owner.login}/app"]


def test_command_manages_delegations(cluster, m, receiver):
    def packhouse(*words):
        return run(ROOT / "deploy/packhouse", "--dir", cluster.dir, "delegation", *words, "--org", m.org)

    name = "webhook-" + m.hook(m.member, receiver.url).rsplit("/", 1)[1]
    m.remove()
    assert packhouse("list", "--state", "disabled", "--creator", m.member.login).splitlines()[1].split()[:5] == [
        name, "webhook", "disabled", m.member.login, "app"]
    packhouse("takeover", name)
    preview = packhouse("revoke", name, name, "--dry-run")
    assert name in preview and "1 delegation will be permanently revoked" in preview
    assert m.owner.get(m.delegations)[0]["state"] == "active"
    assert f'"id":"{name}"' in packhouse("revoke", name, "--yes", "--json")
    assert m.owner.get(m.delegations) == []
