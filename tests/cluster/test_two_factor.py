"""Two-factor sign-in, with codes from oathtool."""

import concurrent.futures
import contextlib
import time
import urllib.parse

import pytest

import test_oidc_sign_in
from harness import client, directory
from harness.provider import Browser
from harness.registry import ok
from harness.run import Failed, run, wait_for
from harness.slapd import BASE, Slapd, group, password_of, person, user_dn
from test_identity_confirmation import REQUEST, claim_address_of
from test_sign_in import PASSWORD, set_up
from test_sign_in_policy import set_policy
from test_usernames import unlink

OWN = "user/two-factor"
key, providers, new_shell = test_oidc_sign_in.key, test_oidc_sign_in.providers, client.new_shell


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, gateways=2, workers=1)
    yield made
    made.stop()


@pytest.fixture(autouse=True)
def default_policy(cluster):
    yield
    set_policy(cluster, two_factor="optional")


def refusal(response, status=403):
    assert "Set-Cookie" not in response.headers
    return ok(response, status).json()["message_code"].removeprefix("two_factor_")


def next_code(secret):
    """The code of the next step stays valid for at least a minute."""
    return run("oathtool", "--totp", "--base32", f"--now=@{int(time.time()) + 30}", secret).strip()


class Account:
    """A new local user, or the directory's user `name`, with a browser."""

    def __init__(self, cluster, name=None, admin=False):
        self.cluster, self.browser, self.secret, self.recovery = cluster, Browser(cluster), None, []
        self.user = None if name else cluster.new_user()
        self.login, self.password = (name, password_of(name)) if name else (self.user.login, PASSWORD)
        if admin:
            ok(cluster.admin("PUT", f"users/{self.login}/site_admin"), 204)
        if not name:
            set_up(cluster, self.login)

    def sign_in(self, browser=None, **fields):
        body = {"login": self.login, "password": self.password, **fields}
        return (browser or self.browser).call("POST", "session", body)

    def confirm(self, method, path, **fields):
        return self.browser.call(method, path, {"password": self.password, **fields})

    def new_secret(self):
        secret = ok(self.browser.call("POST", "session/two-factor-secret", {"login": self.login}), 200).json()["secret"]
        return {"new_secret": secret, "new_code": next_code(secret)}

    def enroll(self):
        new = self.new_secret()
        self.secret, self.recovery = new["new_secret"], ok(self.sign_in(**new), 201).json()["recovery_codes"]
        return self

    def code(self):
        """An unused code. The used steps move far ahead, as if the clock had been wrong."""
        self.cluster.query("UPDATE two_factor SET used_steps = ARRAY[used_steps[1] + 100000] RETURNING 1")
        return next_code(self.secret)

    def age_sessions(self):
        self.cluster.query("UPDATE token t SET created_at = t.created_at - interval '1 hour' FROM account a"
                           " WHERE a.id = t.account_id AND a.login = %s RETURNING 1", self.login)

    def signed_in(self):
        return self.browser.call("GET", "user").status_code == 200

    def audit(self):
        return [row[0] for row in self.cluster.query(
            "SELECT substr(action, 17) FROM audit l JOIN account a ON a.id = l.namespace_id WHERE a.login = %s"
            " AND action ~ 'two_factor' ORDER BY l.id", self.login)]


def test_enrollment_ends_other_sessions_and_changes_need_a_code(cluster):
    ada, other = Account(cluster), Browser(cluster)
    ok(ada.sign_in(), 201)
    ok(ada.sign_in(other), 201)
    device = ok(other.session.post(f"{other.base}/login/device/code", data={"client_id": "packhouse"}), 200).json()
    ok(other.call("POST", "session/device-login", {"user_code": device["user_code"], "decision": "approve"}), 200)
    ok(ada.confirm("PUT", OWN, **{**ada.new_secret(), "new_code": "wrong"}), 422)
    assert refusal(ada.confirm("PUT", OWN, **ada.new_secret(), password="wrong")) == "password_wrong"
    new = ada.new_secret()
    first = ok(ada.confirm("PUT", OWN, **new), 200).json()["recovery_codes"]
    assert refusal(ada.sign_in(code=new["new_code"])) == "wrong"
    ok(other.call("GET", "user"), 401)
    assert other.session.post(f"{other.base}/login/oauth/access_token", data={
        "client_id": "packhouse", "device_code": device["device_code"],
        "grant_type": "urn:ietf:params:oauth:grant-type:device_code"}).json()["error"] == "access_denied"
    ada.user.registry().push_image(f"{ada.login}/app", "v1", [b"tokens need no code"])

    for response in (ada.sign_in(**ada.new_secret()), ada.confirm("PUT", OWN, **ada.new_secret()),
                     ada.confirm("DELETE", OWN), ada.confirm("POST", f"{OWN}/recovery-codes")):
        assert refusal(response) == "required"
    second = ok(ada.confirm("POST", f"{OWN}/recovery-codes", code=first[0]), 200).json()["recovery_codes"]
    assert refusal(ada.sign_in(code=first[1])) == "wrong"
    set_up(cluster, ada.login)
    assert refusal(ada.sign_in()) == "required"
    ok(ada.sign_in(code=second[0].upper().replace("-", " ")), 201)
    assert ada.browser.call("GET", OWN).json() == {"enabled": True, "required": False, "recovery_codes_left": 9}
    ada.secret = new["new_secret"]
    ok(ada.confirm("DELETE", OWN, code=ada.code()), 204)
    ok(ada.sign_in(), 201)
    assert ada.audit() == ["enroll", "recover", "codes", "recover", "disable"]


def test_the_last_recovery_code_allows_one_replacement(cluster, providers):
    ada, provider, external, recent = Account(cluster).enroll(), providers(), Browser(cluster), Browser(cluster)
    cluster.query("UPDATE two_factor SET recovery_hashes = recovery_hashes[:1] RETURNING 1")
    ada.age_sessions()
    identity = {"issuer": provider.url, "subject": provider.person["sub"]}
    ok(cluster.admin("POST", f"admin/users/{ada.login}/identities", identity), 201)
    external.sign_in(provider)
    ok(ada.sign_in(recent, code=ada.recovery[0]), 201)
    body = {"password": PASSWORD, **ada.new_secret()}
    for browser in ada.browser, external:
        assert refusal(browser.call("PUT", OWN, body)) == "required"
    for method, path in ("DELETE", OWN), ("POST", f"{OWN}/recovery-codes"):
        assert refusal(recent.call(method, path, {"password": PASSWORD})) == "required"
    assert refusal(recent.call("PUT", OWN, {**body, "password": "wrong"})) == "password_wrong"
    ok(recent.call("PUT", OWN, body), 200)
    assert refusal(recent.call("PUT", OWN, body)) == "required"


def test_promotion_to_auditor_ends_password_links_and_automatic_linking(cluster, providers):
    login, provider = cluster.new_user().login, providers(links="subject")
    link = ok(cluster.admin("POST", f"admin/users/{login}/password-setup"), 201).json()["setup_token"]
    ok(cluster.admin("PUT", f"users/{login}/auditor"), 204)
    ok(Browser(cluster).call("POST", "password/check", {"setup_token": link}), 403)
    provider.person["sub"] = login
    assert "auditor" in ok(Browser(cluster).sign_in(provider), 403).text


def test_a_code_works_once_across_gateways(cluster):
    ada = Account(cluster).enroll()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for code in (ada.code(), ada.recovery[0]):
            attempts = [pool.submit(ada.sign_in, Browser(cluster, gateway), code=code) for gateway in (1, 2)]
            assert sorted(one.result().status_code for one in attempts) == [201, 403]


def test_only_the_password_holder_can_exhaust_the_limits(cluster):
    ada = Account(cluster).enroll()
    for _ in range(5):
        ok(ada.sign_in(password="wrong", code="wrong!"), 401)
        assert refusal(ada.sign_in(code="wrong!")) == "wrong"
    set_up(cluster, ada.login)
    assert refusal(ada.sign_in(code=ada.code()), 429) == "throttled"
    cluster.query("UPDATE sign_in_try SET until = now() WHERE remote = 'code' RETURNING 1")
    ok(ada.sign_in(code=ada.code()), 201)
    cluster.query("UPDATE sign_in_try SET tries = 30 WHERE remote = 'day' RETURNING 1")
    assert "Wait" in ok(ada.sign_in(code=ada.code()), 429).text
    ok(ada.sign_in(code=ada.recovery[0]), 201)
    ok(ada.sign_in(code=ada.code()), 201)


def test_a_stolen_password_cannot_block_recovery_from_another_address(cluster):
    ada = Account(cluster).enroll()

    def is_throttled(remote):
        return cluster.query("SELECT wait_seconds IS NOT NULL FROM account, two_factor_use("
                             "(NULL, NULL, NULL, %s)::actor, id, NULL, '') WHERE login = %s", remote, ada.login)[0][0]

    for remote in ("192.0.2.1:{}", "[2001:db8::{}]:0", "[2001:db8:1::1]:{}"):
        assert [is_throttled(remote.format(n)) for n in range(6)] == [False] * 5 + [True]
    ok(ada.sign_in(code=ada.recovery[0]), 201)


def test_only_the_issuer_of_the_label_ends_with_a_colon(cluster):
    uri = ok(Browser(cluster).call("POST", "session/two-factor-secret", {"login": "ada"}), 200).json()["uri"]
    assert urllib.parse.unquote(urllib.parse.urlsplit(uri).path).count(":") == 1


def test_the_policy_gives_no_session_before_enrollment(cluster, packhouse):
    root, ada = Account(cluster, admin=True), Account(cluster)
    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    for account in (root, ada):
        ok(account.sign_in(), 201)
    packhouse("apply", "-", "--yes", stdin="sign_in_policy: {two_factor: administrators}")
    assert (root.signed_in(), ada.signed_in()) == (False, True)
    ok(cluster.admin("PUT", f"users/{ada.login}/auditor"), 204)
    assert not ada.signed_in()
    assert refusal(root.sign_in()) == "enrollment_required"
    root.enroll().age_sessions()
    assert refusal(root.confirm("POST", "session/elevation")) == "required"
    ok(root.confirm("POST", "session/elevation", code=root.code()), 201)
    assert refusal(root.confirm("DELETE", OWN, code=root.code()), 409) == "mandatory"
    assert refusal(root.browser.call("DELETE", f"admin/users/{root.login}/two-factor")) == "own"

    assert "everyone" in packhouse("sign-in", "set", "--two-factor", "everyone")
    assert root.signed_in()
    ada.enroll()
    assert [packhouse("user", verb, ada.login).split()[-1] for verb in ("show", "list")] == ["yes", "yes"]
    assert "Confirm with --yes" in packhouse.error("user", "reset-two-factor", ada.login)
    packhouse("user", "reset-two-factor", ada.login, "--yes")
    cluster.metadb("reset-two-factor", "--login", root.login)
    for account in (root, ada):
        assert (account.signed_in(), account.audit()) == (False, ["enroll", "reset"])
    with pytest.raises(Failed, match="no user of this name"):
        cluster.metadb("reset-two-factor", "--login", root.login)


def test_directory_passwords(cluster):
    local, admins = Account(cluster).enroll(), f"cn=admins,ou=groups,{BASE}"
    dotted, name = local.login.replace("-", "."), {"issuer": None, "subject": local.login}
    with contextlib.ExitStack() as cleanup:
        slapd = Slapd(person("boss") + person(local.login) + person(dotted) + group(admins, user_dn("boss")))
        cleanup.callback(slapd.stop)
        cleanup.callback(cluster.admin, "DELETE", directory.add(cluster, slapd.settings(link_by_username=True)))
        ok(cluster.admin("POST", "admin/group-mappings", {"issuer": slapd.url, "group": admins}), 201)
        namesake, boss = Account(cluster, local.login), Account(cluster, "boss")
        assert refusal(namesake.sign_in()) == "required"
        assert cluster.admin("GET", f"admin/users/{local.login}/identities").json() == []
        ok(cluster.admin("POST", f"admin/users/{local.login}/identities", name), 201)
        assert refusal(Account(cluster, dotted).sign_in()) == "username_offered"
        ok(namesake.sign_in(code=local.code()), 201)
        # A new entry with this name is not linked, so the account's code is of no use to it.
        unlink(local.user)
        slapd.delete(user_dn(local.login))
        slapd.change(person(local.login))
        assert refusal(namesake.sign_in()) == "username_offered"
        assert ok(namesake.sign_in(new_account=True), 201).json()["login"] != local.login

        set_policy(cluster, two_factor="administrators")
        assert refusal(boss.sign_in()) == "enrollment_required"
        assert boss.enroll().signed_in()
        assert {refusal(boss.sign_in()) for _ in range(11)} == {"required"}
        assert refusal(boss.confirm("POST", "session/elevation")) == "required"
        ok(boss.confirm("POST", "session/elevation", code=boss.code()), 201)


def test_a_provider_is_not_linked_automatically(cluster, providers):
    ada, provider, browser = Account(cluster).enroll(), providers(links="subject"), Browser(cluster)
    provider.person["sub"] = ada.login
    assert "two-factor" in ok(browser.sign_in(provider), 403).text
    identity = {"issuer": provider.url, "subject": ada.login}
    ok(cluster.admin("POST", f"admin/users/{ada.login}/identities", identity), 201)
    browser.sign_in(provider)
    ok(browser.call("GET", "user"), 200)


def test_a_provider_session_needs_no_code_unless_it_uses_a_password(cluster, providers):
    root, provider = Account(cluster, admin=True), providers()
    identity = {"issuer": provider.url, "subject": provider.person["sub"]}
    ok(cluster.admin("POST", f"admin/users/{root.login}/identities", identity), 201)
    set_policy(cluster, two_factor="everyone")
    root.browser.sign_in(provider)
    cluster.query("UPDATE session SET auth_time = NULL RETURNING 1")
    assert refusal(root.confirm("POST", "session/elevation", **root.new_secret())) == "elevation"


def test_a_verified_email_address_links_only_after_a_code(cluster, providers):
    ada, provider, browser = Account(cluster).enroll(), providers(links="email", verifies_email=True), Browser(cluster)
    identity = claim_address_of(ada.user, provider)
    ok(browser.sign_in(provider), 403)
    assert refusal(ada.sign_in(browser)) == "required"
    ok(browser.call("POST", REQUEST, identity), 401)
    ok(ada.sign_in(browser, code=ada.code()), 201)
    ok(browser.call("POST", REQUEST, identity), 204)
    ok(Browser(cluster).sign_in(provider), 303)


def test_secrets_follow_the_key_and_recovery_codes_need_none(cluster):
    ada = Account(cluster).enroll()

    def stored():
        return cluster.query("SELECT secret FROM two_factor JOIN account ON id = account_id AND login = %s", ada.login)

    def rotated():
        cluster.query("UPDATE secret_process SET since = since - interval '2 minutes' RETURNING 1")
        return stored() != before

    before = stored()
    assert before[0][0].startswith("packhouse:v1:")
    cluster.metadb("secrets", "rotate")
    wait_for("the secret was not re-encrypted", rotated)
    ok(ada.sign_in(code=ada.code()), 201)
    cluster.query("UPDATE two_factor SET secret = replace(secret, secret_key_id(secret), 'lost') RETURNING 1")
    assert refusal(ada.sign_in(code=ada.code())) == "unreadable"
    with pytest.raises(Failed, match=f"secret of {ada.login}: .* reset-two-factor {ada.login}`"):
        cluster.metadb("secrets", "status")
    ok(ada.sign_in(code=ada.recovery[0]), 201)
    ok(cluster.admin("DELETE", f"admin/users/{ada.login}"), 204)
    assert cluster.query("SELECT id FROM two_factor JOIN account ON id = account_id WHERE deleted_at IS NOT NULL") == []
