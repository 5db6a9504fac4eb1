"""Users who leave lose access: the maximum age of sign-ins, their renewal, and the maximum lifetime of tokens."""

import json
import threading
import time

import pytest

from harness.issuer import Key
from harness.people import refused
from harness.problems import wait_for_no_problem, wait_for_problem
from harness.provider import Browser, Provider
from harness.registry import Registry, ok
from harness.run import run, wait_for
from test_admin_api import rest
from test_sign_in import set_up

SHARES_CLUSTER = True

DAY = 86400
SCOPES = ["write:packages", "admin:org", "user", "repo"]
RENEWAL = {"renewal": True, "scopes": ["openid", "offline_access"]}
PASSWORD = "correct horse battery"


def configure(cluster, provider, **settings):
    return ok(cluster.admin("PUT", f"admin/issuers/{provider.id}/sign-in", {
        "client_id": provider.client_id, "client_secret": provider.client_secret, **settings}), 200).json()


@pytest.fixture(scope="module")
def key():
    return Key("ES256", "the key")


@pytest.fixture
def providers(cluster, key):
    created = []

    def create(offers=None, **settings):
        provider = Provider([key])
        provider.offers = offers or {}
        provider.id = ok(cluster.admin("POST", "admin/issuers", {"issuer": provider.url, "audience": "jobs"}),
                         201).json()["id"]
        created.append(provider)
        configure(cluster, provider, **settings)
        return provider

    yield create
    cluster.query("UPDATE sign_in_policy SET max_sign_in_age = NULL, max_token_lifetime = NULL,"
                  " emergency_accounts = '{}'")
    for provider in created:
        cluster.admin("DELETE", f"admin/issuers/{provider.id}")
        provider.close()


class Employee:
    """The owner of an organization that requires single sign-on, with an authorized token and two private images."""

    def __init__(self, cluster, provider):
        self.cluster = cluster
        self.login = cluster.new_user().login
        self.org = f"{self.login}-org"
        cluster.new_organization(self.org, self.login)
        self.link(provider)
        self.sign_in()
        created = ok(self.browser.call("POST", "user/tokens", {"scopes": SCOPES}), 201).json()
        self.token, self.token_id = created["token"], created["id"]
        self.registry = Registry(cluster.url(), self.login, self.token)
        for namespace in (self.org, self.login):
            self.registry.push_image(f"{namespace}/app", "v1", [b"a layer"])
        ok(self.browser.call("PUT", f"orgs/{self.org}/sso", {"issuer": provider.url}), 200)
        ok(self.browser.call("PUT", f"user/tokens/{self.token_id}/sso/{self.org}"), 204)
        self.set_org(sso_required=True)

    def link(self, provider):
        self.provider = provider
        self.identity = ok(self.cluster.admin("POST", f"admin/users/{self.login}/identities", {
            "issuer": provider.url, "subject": self.login}), 201).json()["id"]

    def state(self):
        users = ok(self.cluster.admin("GET", f"admin/users?q={self.login}"), 200).json()
        return next((u["account_state"], u["account_state_reason"]) for u in users if u["login"] == self.login)

    def sign_in(self):
        self.provider.person = {"sub": self.login}
        self.browser = Browser(self.cluster)
        ok(self.browser.sign_in(self.provider), 303)

    def set_org(self, **fields):
        return ok(self.cluster.admin("PATCH", f"orgs/{self.org}", fields), 200).json()

    def rest(self, method, path, body=None):
        return rest(self.cluster, method, path, self.token, json=body)

    def pull(self, namespace=None):
        return self.registry.manifest(f"{namespace or self.org}/app", "v1")

    def backdate(self, seconds, columns=("last_used_at", "verified_at")):
        changes = ", ".join(f"{column} = now() - make_interval(secs => {seconds})" for column in columns)
        self.cluster.query(f"UPDATE account_identity SET {changes} WHERE id = %s", self.identity)

    def renewal(self, columns):
        """These columns of the queued renewal, or None."""
        rows = self.cluster.query(f"SELECT {columns} FROM identity_renewal WHERE identity_id = %s", self.identity)
        return rows[0] if rows else None

    def make_due(self):
        self.cluster.query("UPDATE identity_renewal SET due_at = '2000-01-01' WHERE identity_id = %s", self.identity)

    def wait_for_renewal(self):
        wait_for("the sign-in is not renewed", lambda: self.renewal(
            "due_at > now() + interval '3 minutes' AND failures = 0") == (True,))

    def wait_for_end(self):
        """Returns the reason in the audit log."""
        wait_for("the sign-in has not ended", lambda: self.renewal("id") is None)
        [(reason,)] = self.cluster.query(
            "SELECT detail ->> 'reason' FROM audit WHERE action = 'user.sign_in_end' AND detail ->> 'identity' = %s",
            str(self.identity))
        for namespace in (self.org, self.login):  # although the site has no maximum age
            assert "sign in with your identity provider" in ok(self.pull(namespace), 401).text
        ok(self.browser.call("GET", "user"), 401)
        return reason

    def workflow_token(self):
        ok(self.rest("POST", f"orgs/{self.org}/repos", {"name": "code"}), 201)
        return ok(self.rest("POST", f"repos/{self.org}/code/workflow-tokens", {}), 201).json()["token"]


def output(cluster, *words):
    environment = {"PACKHOUSE_URL": cluster.url(), "PACKHOUSE_TOKEN": cluster.env["PACKHOUSE_ADMIN_TOKEN"]}
    return run(cluster.dir / "bin/packhouse-client", *words, env=environment)


def client(cluster, *words):
    return json.loads(output(cluster, *words, "--json"))


def token_status(cluster, token):
    return cluster.anonymous().call("GET", "/token", auth=("anybody", token))


def test_organization_requires_a_recent_sign_in(cluster, providers):
    ada = Employee(cluster, providers())
    workflow = ada.workflow_token()
    ok(ada.rest("POST", f"orgs/{ada.org}/robots", {"name": "ci"}), 201)
    robot = ok(ada.rest("POST", f"orgs/{ada.org}/robots/ci/tokens", {"scopes": ["read:packages"]}), 201).json()
    ada.backdate(8 * DAY)
    ok(ada.pull(), 200)
    assert ada.set_org(max_sign_in_age="7d")["max_sign_in_age"] == 7 * DAY
    url = f"{cluster.url()}/orgs/{ada.org}/sso"
    assert f"sign in at {url}" in ok(ada.pull(), 403).text
    ok(ada.pull(ada.login), 200)
    response = ada.rest("GET", f"orgs/{ada.org}/members")
    refused(response, 403, url)
    assert response.headers["X-GitHub-SSO"] == f"required; url={url}"
    refused(ada.browser.call("GET", f"orgs/{ada.org}/members"), 403, url)
    assert ok(ada.rest("GET", f"orgs/{ada.org}/packages?package_type=container"), 200).json() == []
    ok(token_status(cluster, workflow), 200)
    ok(token_status(cluster, robot["token"]), 200)

    set_up(cluster, ada.login)
    ok(Browser(cluster).call("POST", "session", {"login": ada.login, "password": PASSWORD}), 201)
    ok(ada.pull(), 403)
    ada.sign_in()
    ok(ada.pull(), 200)

    # No write marks the deadline, so the cached authorization must expire by itself. The trigger for a sign-in that
    # is moved back runs before the result is cached.
    ada.backdate(7 * DAY - 2)
    ada.pull()
    wait_for("the deadline has not passed", lambda: cluster.query(
        "SELECT verified_at < now() - interval '7 days' FROM account_identity WHERE id = %s", ada.identity)[0][0])
    ok(ada.pull(), 403)
    assert ada.set_org(max_sign_in_age=None, sso_required=False)["max_sign_in_age"] is None
    for wrong in ("7d", "7 dyas", 0):
        ok(cluster.admin("PATCH", f"orgs/{ada.org}", {"max_sign_in_age": wrong}), 422)


def test_site_blocks_all_credentials_of_a_user(cluster, providers):
    ada, local = Employee(cluster, providers()), cluster.new_user()
    workflow = ada.workflow_token()
    bearer = ok(cluster.anonymous().call("GET", f"/token?scope=repository:{ada.login}/app:pull",
                                         auth=(ada.login, ada.token)), 200).json()["token"]
    set_up(cluster, ada.login)
    ada.sign_in()
    ada.backdate(31 * DAY)
    ok(cluster.admin("PATCH", "admin/sign-in-policy", {"max_sign_in_age": "30d"}), 200)
    url = f"{cluster.url()}/login"
    assert url in ok(token_status(cluster, ada.token), 401).text
    assert url in ok(cluster.anonymous().call("GET", f"/v2/{ada.login}/app/manifests/v1",
                                              headers={"Authorization": f"Bearer {bearer}"}), 401).text
    refused(ada.rest("GET", "user"), 401, url)
    refused(ada.browser.call("GET", "user"), 401, url)
    refused(Browser(cluster).call("POST", "session", {"login": ada.login, "password": PASSWORD}), 403,
            "identity provider")
    ok(token_status(cluster, workflow), 200)
    assert ok(cluster.admin("GET", f"admin/tokens/{ada.token_id}"), 200).json()["state"] == "suspended"
    ok(token_status(cluster, local.token), 200)

    ok(cluster.admin("PATCH", "admin/sign-in-policy", {"emergency_accounts": [ada.login]}), 200)
    ok(token_status(cluster, ada.token), 200)
    ok(cluster.admin("PATCH", "admin/sign-in-policy", {"emergency_accounts": []}), 200)
    ada.sign_in()
    ok(ada.pull(), 200)
    ada.backdate(31 * DAY)
    ok(cluster.admin("DELETE", f"admin/users/{ada.login}/identities/{ada.identity}"), 204)
    ok(token_status(cluster, ada.token), 401)
    ada.link(ada.provider)
    assert ada.state() == ("blocked", "max_sign_in_age")


def test_lifetime_limits_apply_to_existing_and_derived_tokens(cluster, providers):
    ada = Employee(cluster, providers())
    ada.set_org(sso_required=False)
    operator = "creator_id IS NULL AND scopes & 8 <> 0"
    cluster.query(f"UPDATE token SET created_at = now() - interval '100 days' WHERE id = %s OR {operator}",
                  ada.token_id)
    derived = ok(ada.rest("POST", "user/tokens", {"scopes": ["read:packages"]}), 201).json()["token"]
    ok(ada.pull(), 200)
    assert client(cluster, "org", "limits", ada.org, "--max-token-lifetime", "90d")["max_token_lifetime"] == 90 * DAY
    assert "/settings/tokens" in ok(ada.pull(), 403).text
    ok(Registry(cluster.url(), ada.login, derived).manifest(f"{ada.org}/app", "v1"), 403)
    ok(ada.pull(ada.login), 200)
    ok(ada.browser.call("GET", f"orgs/{ada.org}/packages/container/app"), 200)

    ok(cluster.admin("PATCH", "admin/sign-in-policy", {"max_token_lifetime": "90d"}), 200)
    for token in (ada.token, derived):
        assert "expired" in ok(token_status(cluster, token), 401).text
    assert ok(cluster.admin("GET", f"admin/tokens/{ada.token_id}"), 200).json()["state"] == "expired"
    late = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 91 * DAY))
    response = ada.browser.call("POST", "user/tokens", {"scopes": SCOPES, "expires_at": late})
    assert "limits the lifetime" in ok(response, 422).text
    fresh = ok(ada.browser.call("POST", "user/tokens", {"scopes": SCOPES}), 201).json()
    assert fresh["created_at"] < fresh["expires_at"] < late
    ok(rest(cluster, "POST", "user/tokens", fresh["token"], json={"scopes": ["read:packages"]}), 201)
    ok(Registry(cluster.url(), ada.login, fresh["token"]).manifest(f"{ada.org}/app", "v1"), 200)


def test_renewal_extends_a_sign_in_until_it_is_refused(cluster, providers):
    provider = providers()
    shown = client(cluster, "sign-in", "renewal", provider.url, "on", "--interval", "20m")
    assert (shown["scopes"], shown["renewal_interval"]) == (["openid", "offline_access"], 1200)
    ada, bob, eve, old = (Employee(cluster, provider) for _ in range(4))
    [stored] = ada.renewal("refresh_token")
    assert stored.startswith("packhouse:v1:")
    ada.set_org(max_sign_in_age="1d")
    ada.backdate(2 * DAY)
    ok(ada.pull(), 403)
    old.backdate(31 * DAY, ["last_used_at"])
    provider.people[ada.login] = {"sub": ada.login, "groups": ["ops"]}
    provider.people[eve.login] = {"sub": "somebody else"}
    del provider.people[bob.login]
    for user in (ada, bob, eve, old):
        user.make_due()
    ada.wait_for_renewal()
    ok(ada.pull(), 200)
    assert [user.wait_for_end() for user in (bob, eve, old)] == ["invalid_grant", "subject_changed", "renewal_limit"]
    [identity] = ok(cluster.admin("GET", f"admin/users/{bob.login}/identities"), 200).json()
    assert identity["sign_in_ended_at"] is not None
    ok(cluster.admin("DELETE", f"admin/users/{eve.login}/identities/{eve.identity}"), 204)
    ok(eve.pull(), 401)
    bob.sign_in()
    ok(bob.pull(), 200)

    # Okta needs the scopes, and Entra ID may omit the signature. A scope that ada has not granted ends nothing.
    configure(cluster, provider, renewal=True, scopes=["openid", "offline_access", "added"])
    provider.ungranted_scopes, provider.header, provider.forms = {"added"}, {"alg": "none"}, []
    ada.make_due()
    ada.wait_for_renewal()
    assert [form.get("scope") for form in provider.forms] == ["openid offline_access added", None]

    # The mock accepts only the rotated token. Without an ID token, the groups stay.
    provider.spoil = lambda response: {**response, "id_token": None, "refresh_expires_in": 600}
    ada.make_due()
    ada.wait_for_renewal()
    assert ada.renewal("due_at <= now() + interval '5 minutes'") == (True,)
    assert cluster.query("SELECT groups FROM account_identity WHERE id = %s", ada.identity) == [(["ops"],)]
    ada.backdate(31 * DAY, ["last_used_at"])
    ok(ada.pull(), 403)
    configure(cluster, provider, renewal=False)
    assert ada.wait_for_end() == "renewal_limit"


@pytest.mark.parametrize("offers, settings, expected", [
    ({"scopes_supported": ["offline_access"]}, {}, (True, ["openid", "email", "offline_access"])),
    ({"grant_types_supported": ["refresh_token"]}, {}, (True, ["openid", "email"])),
    ({"grant_types_supported": ["refresh_token"], "token_endpoint": "http://127.0.0.1/login/oauth/access_token"}, {},
     (False, ["openid", "email"])),
    ({"scopes_supported": ["offline_access"]}, {"renewal": False}, (False, ["openid", "email"])),
    ({}, {}, (False, ["openid", "email"]))])
def test_only_a_new_provider_starts_renewal_by_itself(cluster, providers, tmp_path, offers, settings, expected):
    provider = providers(offers, scopes=["openid", "email"], **settings)
    provider.offers = {"scopes_supported": ["offline_access"]}
    shown = configure(cluster, provider, scopes=["openid", "email"])
    assert (shown["renewal"], shown["scopes"]) == expected
    file = tmp_path / "issuer.json"
    file.write_text(json.dumps({"issuers": [{"issuer": provider.url, "audience": "jobs", "sign_in": {
        "client_id": provider.client_id, "scopes": ["openid", "email"]}}]}))
    assert not any(word in output(cluster, "apply", file, "--dry-run") for word in ("renewal", "scopes"))


def test_limit_without_renewal_is_announced_and_ends_only_personal_credentials(cluster, providers):
    provider = providers()
    ada = Employee(cluster, provider)
    workflow = ada.workflow_token()
    ok(ada.rest("POST", "user/repos", {"name": "own"}), 201)
    own = ok(ada.rest("POST", f"repos/{ada.login}/own/workflow-tokens", {}), 201).json()["token"]
    ok(ada.rest("POST", f"orgs/{ada.org}/hooks", {"active": False, "config": {"url": provider.url}}), 201)

    def due():
        return ok(ada.rest("GET", f"user/tokens/{ada.token_id}"), 200).json()["sign_in_due_at"]

    def delegations():
        return {one["state"] for one in ok(cluster.admin("GET", f"orgs/{ada.org}/delegations"), 200).json()}

    assert (due(), ada.state(), delegations()) == (None, ("active", None), {"active"})
    ada.backdate(90 * DAY)
    ada.backdate(24 * DAY, ["limit_from"])
    ada.make_due()
    ada.wait_for_renewal()
    [token] = ok(ada.browser.call("GET", "dashboard"), 200).json()["tokens"]
    assert token["sign_in_due"] and token["expires_at"] == due()
    wait_for_problem(cluster, "sign_in_limit_near", ada.login)
    assert not cluster.query("SELECT * FROM problems_of_renewals()")
    ok(ada.pull(), 200)

    ada.backdate(31 * DAY, ["limit_from"])
    with cluster.pooled_connection() as connection, connection.cursor() as cursor:
        cursor.execute("BEGIN; UPDATE account SET site_admin = (login = %s) WHERE site_admin OR login = %s;"
                       "SELECT renewal_finish(%s, 3, NULL, NULL, 0, NULL);"
                       "SELECT (account_state(id)).state FROM account WHERE site_admin",
                       (ada.login, ada.login, *ada.renewal("id")))
        last_admin = cursor.fetchall()
        cursor.execute("ROLLBACK")
    assert last_admin == [("active",)]
    ada.make_due()
    assert ada.wait_for_end() == "renewal_limit"
    ok(token_status(cluster, workflow), 200)
    ok(token_status(cluster, own), 401)
    assert delegations() == {"inherited"}
    wait_for_no_problem(cluster, "sign_in_limit_near")
    ada.sign_in()
    ok(ada.pull(), 200)
    assert (due(), delegations()) == (None, {"active"})


def test_refusal_outlasts_other_identities_and_shows_in_reviews(cluster, providers):
    old, new = providers(), providers(**RENEWAL)
    ada = Employee(cluster, old)
    workflow = ada.workflow_token()
    assert cluster.new_user().login in output(cluster, "user", "list", "--state", "not_verified")
    ada.link(new)
    ada.sign_in()
    assert ada.state() == ("active", None)
    ok(ada.pull(), 200)
    del new.people[ada.login]
    ada.make_due()
    assert ada.wait_for_end() == "invalid_grant"
    assert "disabled" in ok(token_status(cluster, workflow), 401).text

    wait_for_problem(cluster, "owners_inactive")
    for words in ("user", "list", ada.login), ("org", "members", ada.org):
        assert "blocked: the provider refused the user" in output(cluster, *words)
    assert {user["account_state"] for user in client(cluster, "user", "list", "--state", "blocked")} == {"blocked"}
    assert ok(cluster.admin("GET", "admin/accounts?sort=state"), 200).json()[0]["account_state"] == "blocked"
    ada.set_org(sso_required=False)
    shown = ok(cluster.admin("GET", f"orgs/{ada.org}/packages/container/app/access/explain?token={ada.token_id}"),
               200).json()
    assert shown["token"]["state"] == "suspended"
    assert shown["account"]["explanation"].startswith("none: the account is blocked because")

    assert "but is blocked" in output(cluster, "user", "resume", ada.login)
    for provider in new, old:
        ok(cluster.admin("DELETE", f"admin/issuers/{provider.id}"), 204)
        assert ada.state() == ("blocked", "provider_refused")
        ok(ada.pull(), 401)
    assert "blocked" not in output(cluster, "user", "resume", ada.login)
    assert ada.state() == ("active", None)
    assert "revoked" in ok(token_status(cluster, ada.token), 401).text


def test_sign_ins_that_cannot_be_renewed_end_at_the_limit(cluster, providers):
    provider = providers()
    early = Employee(cluster, provider)
    ok(cluster.admin("DELETE", f"admin/issuers/{provider.id}/sign-in"), 204)
    early.backdate(90 * DAY)
    configure(cluster, provider, **RENEWAL)
    wait_for_problem(cluster, "refresh_token_missing", provider.url)
    wait_for_problem(cluster, "sign_ins_due", "the first deadline")
    early.make_due()
    early.wait_for_renewal()
    assert early.state() == ("active", "sign_in_due")

    stranded, moved = Employee(cluster, provider), Employee(cluster, provider)
    retired = moved.identity
    moved.link(providers(**RENEWAL))
    moved.sign_in()
    moved.identity = retired
    ok(cluster.admin("PATCH", f"admin/issuers/{provider.id}", {"enabled": False}), 200)
    provider.forms = []
    stranded.make_due()
    stranded.wait_for_renewal()
    assert (provider.forms, stranded.state(), moved.state()) == ([], ("active", "sign_in_due"), ("active", None))

    for user in early, stranded, moved:
        user.backdate(31 * DAY, ["last_used_at", "verified_at", "limit_from"])
        user.make_due()
    assert [user.wait_for_end() for user in (early, stranded)] == ["renewal_limit"] * 2
    wait_for("the sign-in has not ended", lambda: moved.renewal("id") is None)
    ok(moved.pull(moved.login), 200)


@pytest.mark.parametrize("path, change", [("", {"enabled": False}), ("/sign-in/settings", {"renewal": False})])
def test_expired_user_is_blocked_when_no_other_provider_verifies(cluster, providers, path, change):
    old = providers(**RENEWAL)
    ada = Employee(cluster, old)
    ada.backdate(DAY, ["last_used_at"])
    ada.link(providers(**RENEWAL, renewal_limit=3600))
    ada.sign_in()
    ada.backdate(7200)
    ada.make_due()
    wait_for("the sign-in has not ended", lambda: ada.renewal("id") is None)
    ok(ada.pull(ada.login), 200)
    ok(cluster.admin("PATCH", f"admin/issuers/{old.id}{path}", change), 200)
    ok(ada.pull(ada.login), 401)


def test_renewal_limit_ends_no_sign_in_while_the_clock_is_in_doubt(cluster, providers):
    ada = Employee(cluster, providers(**RENEWAL, renewal_limit=3600))
    cluster.query("UPDATE clock SET paused_until = now() + interval '1 day'")
    try:
        ada.backdate(7200, ["last_used_at", "verified_at", "limit_from"])
        ada.make_due()
        wait_for("the renewal is not postponed", lambda: ada.renewal("due_at > now() + '3 minutes'") == (True,))
    finally:
        cluster.query("UPDATE clock SET paused_until = DEFAULT")
    ada.make_due()
    assert ada.wait_for_end() == "renewal_limit"


def test_changing_the_renewal_limit_keeps_the_other_settings(cluster, providers):
    command = ("sign-in", "renewal", providers().url, "on")
    client(cluster, *command, "--consent", "--no-offline-scope")
    shown = client(cluster, *command, "--max-age", "7d")
    assert (shown["renewal_consent"], shown["scopes"]) == (True, ["openid"])


def test_ended_sign_in_neither_gives_roles_nor_costs_tokens_after_another_sign_in(cluster, providers):
    old = providers()
    ada = Employee(cluster, old)
    cluster.query("SELECT identity_groups_set(%s, '{leads}'), identity_sign_in_end(%s, 'invalid_grant')",
                  ada.identity, ada.identity)
    ended = ada.identity
    ada.link(providers())
    ada.sign_in()
    assert cluster.query("SELECT groups FROM account_identity WHERE id = %s", ended) == [([],)]
    token = ok(ada.browser.call("POST", "user/tokens", {"scopes": SCOPES}), 201).json()["token"]
    cluster.query("DELETE FROM account_identity WHERE id IN (%s, %s)", ended, ada.identity)  # as for one issuer
    ok(token_status(cluster, token), 200)


def test_lasting_errors_for_one_user_count_as_a_refusal(cluster, providers):
    provider = providers(**RENEWAL)
    ada, bob = Employee(cluster, provider), Employee(cluster, provider)
    provider.failures = {bob.login: (400, b'{"error":"invalid_request"}')}
    cluster.query("UPDATE identity_renewal SET due_at = now(), failures = 20 WHERE identity_id = %s", bob.identity)
    wait_for("the renewal has not failed", lambda: bob.renewal("failures") == (21,))
    ada.make_due()
    ada.wait_for_renewal()
    bob.make_due()
    assert bob.wait_for_end() == "renewal_failed"


def test_errors_of_a_provider_end_no_sign_in(cluster, providers):
    errors = {"status 401, invalid_client": (401, b'{"error":"invalid_client"}'),
              "status 429": (429, b'{"error":"invalid_grant"}'), "server error": (503, b'{"error":"invalid_grant"}'),
              "status 200": (200, b"<html>")}
    provider = providers(renewal=True, scopes=["openid", "offline_access"])
    users = [Employee(cluster, provider) for _ in errors]
    provider.failures = {user.login: error for user, error in zip(users, errors.values(), strict=True)}
    cluster.query("UPDATE identity_renewal SET due_at = now(), failures = 1 WHERE issuer_id = %s", provider.id)
    for text, user in zip(errors, users, strict=True):
        wait_for_problem(cluster, "sign_in_renewal_failing", text)
        ok(user.pull(), 200)
    provider.failures = {}
    for user in users:
        user.make_due()
    wait_for_no_problem(cluster, "sign_in_renewal_failing")

    # A restored database neither uses its tokens nor keeps them when it is adopted.
    with cluster.pooled_connection() as connection, connection.cursor() as cursor:
        cursor.execute("BEGIN; UPDATE identity_renewal SET due_at = now(); UPDATE cluster SET behind = true;"
                       "SELECT count(*) FROM renewals_claim('{}', 9, 9)")
        claimed = cursor.fetchone()
        cursor.execute("SELECT cluster_adopt(); SELECT max(refresh_token) FROM identity_renewal")
        kept = cursor.fetchone()
        cursor.execute("ROLLBACK")
    assert (claimed, kept) == ((0,), ("",))

    configure(cluster, provider, renewal=True)
    users[0].sign_in()
    wait_for_problem(cluster, "refresh_token_missing", "affected users: 1")
    ok(users[0].pull(), 200)


def test_slow_provider_delays_only_its_own_users(cluster, providers):
    slow, fast = (providers(renewal=True, scopes=["openid", "offline_access"]) for _ in range(2))
    ada = Employee(cluster, fast)
    slow.gate = threading.Event()
    cluster.query("WITH i AS (INSERT INTO account_identity (issuer_id, subject, account_id, last_used_at)"
                  " SELECT %s, n, id, now() FROM account, generate_series(1, 300) n WHERE login = %s RETURNING *)"
                  " INSERT INTO identity_renewal (identity_id, issuer_id, refresh_token, subject, token_url,"
                  " secret_in_form, due_at) SELECT id, issuer_id, 'unknown', subject, %s, false, '1999-01-01' FROM i",
                  slow.id, ada.login, slow.url + "/token")
    try:
        wait_for("the slow provider has no request", lambda: slow.forms)
        ada.make_due()
        ada.wait_for_renewal()
    finally:
        configure(cluster, slow, renewal=False)
        slow.gate.set()
