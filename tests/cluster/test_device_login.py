"""Device login: the protocol and its limits, `packhouse login` and `logout`, and the credential helper."""

import concurrent.futures
import json
import os
import secrets
import subprocess

import pytest
import requests

from harness.client import new_server, new_shell  # noqa: F401
from harness.cluster import ROOT
from harness.device import GRANT, pending_login
from harness.provider import Browser
from harness.registry import ok
from test_admin_api import refused, rest

NOT_FOUND = "credentials not found in native keychain\n"


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, gateways=2, workers=1, settings={"gateway.trusted_proxies": "127.0.0.1"})
    yield made
    made.stop()


@pytest.fixture(autouse=True)
def defaults(cluster):
    cluster.query("DELETE FROM device_login; DELETE FROM sign_in_try;"
                  " UPDATE sign_in_policy SET device_login = true, max_token_lifetime = NULL")


def new_browser(cluster):
    """A new user's session, without the cost of hashing a password."""
    made, cookie = Browser(cluster), f"s{secrets.token_hex(32)}"
    made.user = cluster.new_user(("write:packages", "user"))
    [(made.id, _)] = cluster.query(
        "SELECT a.id, session_make(NULL, a.id, NULL, sha256(%s), t.scopes, '1 day', '1 day', login, '::1', '')"
        " FROM account a JOIN token t ON t.account_id = a.id WHERE login = %s", cookie.encode(), made.user.login)
    made.session.cookies.set("packhouse", cookie)
    return made


@pytest.fixture
def browser(cluster):
    return new_browser(cluster)


def start(cluster, scope="write:packages", address="192.0.2.1"):
    return requests.post(f"{cluster.url()}/login/device/code", {"client_id": "test", "scope": scope}, timeout=120,
                         headers={"X-Forwarded-For": address})


def poll(cluster, codes, grant=GRANT):
    response = requests.post(f"{cluster.url(2)}/login/oauth/access_token", timeout=120,
                             data={"device_code": codes["device_code"], "grant_type": grant})
    return ok(response, 400 if "error" in response.json() else 200).json()


def review(browser, code, site="same-origin", **decision):
    return browser.call("POST", "session/device-login", {"user_code": code, **decision}, site)


def approved(cluster, browser):
    codes = ok(start(cluster), 200).json()
    ok(review(browser, codes["user_code"], decision="approve"), 200)
    return codes


def test_approved_code_gives_one_expiring_token(cluster, browser):
    cluster.new_organization("weekly", browser.user.login)
    cluster.query("UPDATE account SET max_token_lifetime = 7 * 86400 WHERE login = 'weekly'")
    codes = ok(start(cluster, "write:packages,read:org gist"), 200).json()
    assert ok(review(browser, codes["user_code"].lower().replace("-", " ")), 200).json() == {
        "scopes": ["write:packages", "read:org"], "addresses": ["192.0.2.1"], "token_lifetime": 30 * 86400,
        "organization_lifetimes": {"weekly": 7 * 86400}}
    assert poll(cluster, codes)["error"] == "authorization_pending"
    cluster.query("UPDATE device_login SET polled_at = 'infinity' WHERE device_hash = sha256(%s)",
                  codes["device_code"].encode())
    assert poll(cluster, codes)["error"] == "slow_down"
    ok(review(browser, codes["user_code"], decision="approve"), 200)
    ok(review(new_browser(cluster), codes["user_code"], decision="approve"), 404)
    assert poll(cluster, codes, "password")["error"] == "unsupported_grant_type"
    cluster.query("UPDATE sign_in_policy SET max_token_lifetime = 86400")
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        [grant] = [one for one in pool.map(lambda _: poll(cluster, codes), range(4)) if "error" not in one]
    assert (grant["scope"], grant["expires_in"]) == ("write:packages read:org", 86400)
    cluster.query("UPDATE sign_in_policy SET max_token_lifetime = NULL")
    token = ok(browser.call("GET", "user/tokens"), 200).json()[0]
    assert token["note"] == "packhouse login (192.0.2.1)" and token["expires_at"]
    assert ok(rest(cluster, "GET", "user", grant["access_token"]), 200).json()["login"] == browser.user.login
    ok(browser.call("DELETE", f"user/tokens/{token['id']}"), 204)
    ok(rest(cluster, "GET", "user", grant["access_token"]), 401)


def test_json_is_accepted_and_the_code_belongs_to_its_client(cluster, browser):
    def post(path, status, **body):
        return ok(requests.post(f"{cluster.url()}/login/{path}", json=body, timeout=120), status).json()

    assert post("device/code", 400) == post("device/code", 400, client_id=1)
    codes = post("device/code", 200, client_id="a", scope="read:packages")
    ok(review(browser, codes["user_code"], decision="approve"), 200)
    grant = {"device_code": codes["device_code"], "grant_type": GRANT}
    assert post("oauth/access_token", 400, client_id="b", **grant)["error"] == "invalid_grant"
    token = post("oauth/access_token", 200, client_id="a", **grant)["access_token"]
    post("oauth/revoke", 200, token=token)
    assert "packhouse login" in requests.get(f"{cluster.url()}/token", auth=("x", token), timeout=120).text


def test_only_a_session_decides_and_only_within_its_scopes(cluster, browser):
    for scope in ("site_admin", "read:site_config", "user unknown"):
        assert ok(start(cluster, scope), 400).json()["error"] == "invalid_scope"
    assert ok(start(cluster, "user " * 1000), 400).json()["error"] == "invalid_request"
    codes = start(cluster).json()
    body = {"user_code": codes["user_code"], "decision": "approve"}
    refused(rest(cluster, "POST", "session/device-login", browser.user.token, json=body), 403, "browser session")
    ok(review(browser, codes["user_code"], "cross-site", decision="approve"), 401)
    ok(review(browser, codes["user_code"], decision="deny"), 200)
    assert poll(cluster, codes)["error"] == "access_denied"


@pytest.mark.parametrize("change, message", [
    ("UPDATE account SET suspended_at = now() WHERE id = %s", "session has ended"),
    ("SELECT sessions_revoke(NULL, %s)", "session has ended"),
    ("SELECT account_block_add(%s, 'provider_refused')", "session has ended"),
    ("UPDATE device_login SET expires_at = now() WHERE %s > 0", "has expired"),
    ("INSERT INTO token (account_id, kind, hash, hint, scopes)"
     " SELECT %s, 1, sha256(int4send(n)), '', 0 FROM generate_series(1, 999) n", "too many tokens"),
], ids=["suspended", "signed-out", "blocked", "expired", "full"])
def test_redemption_repeats_the_checks(cluster, browser, change, message):
    codes = approved(cluster, browser)
    cluster.query(change, browser.id)
    assert message in poll(cluster, codes)["error_description"]


def test_password_session_does_not_authorize_single_sign_on(cluster, browser):
    cluster.new_organization("device-sso", browser.user.login)
    cluster.query("WITH i AS (INSERT INTO issuer (url, audience, algorithms) VALUES ('https://id.invalid', 'a', 1)"
                  " RETURNING id), o AS (UPDATE account SET sso_required = true WHERE login = 'device-sso'"
                  " RETURNING id) INSERT INTO organization_sso SELECT o.id, i.id FROM o, i")
    assert "access_token" in poll(cluster, approved(cluster, browser))
    assert [one["authorized_tokens"] for one in ok(browser.call("GET", "user/sso"), 200).json()] == [[]]


def test_guesses_are_limited_for_each_account(cluster, browser):
    code = start(cluster).json()["user_code"]
    for _ in range(10):
        ok(review(browser, code), 200)  # does not reset the count
        ok(review(browser, "AAAA-AAAA"), 404)
    ok(review(browser, code), 429)
    ok(review(new_browser(cluster), code), 200)


def test_busy_network_neither_blocks_nor_evicts_others(cluster, browser):
    oldest = start(cluster).json()
    cluster.query("UPDATE sign_in_try SET tries = 30, until = now() + '1 day'")
    ok(start(cluster), 429)
    cluster.query("INSERT INTO device_login SELECT int4send(n), int4send(n), 0, '', '{2001:db8::/48}',"
                  " now() + '1 day' FROM generate_series(1, 4999) n")
    for codes in (ok(start(cluster, address="192.0.2.2"), 200).json(), oldest):
        ok(review(browser, codes["user_code"]), 200)
    assert cluster.query("SELECT count(*) FROM device_login") == [(5000,)]


def test_client_asks_for_a_token_without_the_flow(cluster, browser, packhouse, server):
    codes = approved(cluster, browser)
    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    assert "--scope: " in packhouse.error("login", cluster.url(), "--scope", "site_admin")
    assert packhouse.json("sign-in", "set", "--device-login", "off")["device_login"] is False
    assert poll(cluster, codes)["error"] == "device_flow_disabled"
    server.responses["/login/device/code"] = (404, b"not found", {})
    for url, reason in ((server.url, "does not offer it"), (cluster.url(), "turned device login off")):
        status, screen = packhouse.on_terminal("login", url, prompt="Token: ", reply=browser.user.token)
        assert status == 0 and reason in screen
    (packhouse.home / "site.yaml").write_text("sign_in_policy: {device_login: true}\n")
    packhouse("apply", "site.yaml", "--yes", PACKHOUSE_TOKEN=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    assert poll(cluster, codes)["error"] == "expired_token"


@pytest.fixture
def helper(packhouse):
    program = packhouse.home / "docker-credential-packhouse"
    program.symlink_to(packhouse.program)
    return lambda action, text="": subprocess.run(
        [program, action], input=text, env={"HOME": packhouse.home}, capture_output=True, text=True, timeout=300,
        check=False, **packhouse.options).stdout


def write(packhouse, name, document):
    path = packhouse.home / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps(document))
    for one in packhouse.home.rglob("*"):
        os.chown(one, packhouse.options.get("user", -1), -1)
    return path


def test_login_configures_tools_and_logout_undoes_it(cluster, browser, packhouse, helper):
    host, home = cluster.url().partition("//")[2], packhouse.home
    before = {"dotfiles/docker": {"auths": {"other": {"auth": "eDp5"}}, "credHelpers": {"a": "b", host: "pass"}},
              ".config/containers/auth.json": {"auths": {f"{host}/team": {"auth": "eDp5"}}},
              ".config/helm/registry/config.json": {"auths": {"other": {}}}}
    files = [write(packhouse, *one) for one in before.items()]
    (home / "config.json").symlink_to(files[0])
    variables = {"PATH": home, "DOCKER_CONFIG": home, "XDG_RUNTIME_DIR": home}

    def configs():
        return [json.loads(file.read_text()) for file in files]

    packhouse("login", cluster.url(), stdin=browser.user.token, **variables)
    packhouse("login", cluster.url(), "--yes", stdin=browser.user.token, DOCKER_CONFIG=home)  # no helper in PATH
    assert configs() == list(before.values())
    tokens = []
    for _ in range(2):
        with pending_login(packhouse.program, cluster.url(), "--yes", env={"HOME": home, **variables},
                           **packhouse.options) as (_url, code):
            ok(review(browser, code, decision="approve"), 200)
        tokens.append(json.loads(helper("get", f"https://{host}/v2/\n"))["Secret"])
    assert [one.get("credHelpers") for one in configs()] == [{"a": "b", host: "packhouse"}, {host: "packhouse"}, None]
    assert [rest(cluster, "GET", "user", one).status_code for one in (browser.user.token, *tokens)] == [200, 401, 200]
    scopes = "write:packages,read:org,user"
    assert f"`packhouse login {cluster.url()} --scope {scopes}`" in packhouse.error("token", "list")
    ok(start(cluster, scopes), 200)
    packhouse("logout")
    ok(rest(cluster, "GET", "user", tokens[1]), 401)
    assert configs() == list(before.values()) and (home / "config.json").is_symlink()
    assert not list(packhouse.login_file.parent.iterdir())


@pytest.mark.parametrize("reply", ["n", ""])
def test_login_asks_before_it_edits(packhouse, helper, server, reply):
    server.responses["/login/device/code"] = (200, {"device_code": "d", "interval": 1}, {})
    server.responses["/login/oauth/access_token"] = (200, {"access_token": "t", "expires_in": 0}, {})
    server.responses["/login/oauth/revoke"] = (503, b"", {})
    assert packhouse.on_terminal("login", server.url, prompt="[Y/n]", reply=reply, typed_ahead="\n",
                                 PATH=packhouse.home, XDG_RUNTIME_DIR=packhouse.home)[0] == 0
    assert (packhouse.home / ".docker/config.json").exists() == (reply == "")
    assert helper("get", server.url) == NOT_FOUND  # an expired token would prevent anonymous pulls
    assert "its token is still valid" in packhouse.error("logout")
    assert not (packhouse.home / ".docker").exists()


@pytest.mark.parametrize("docker_was_used", [False, True])
def test_login_does_not_hide_the_logins_of_podman(packhouse, helper, server, docker_was_used):
    home = packhouse.home
    before = {write(packhouse, name, {}) for name in ["containers/auth.json"] + [".docker/x.json"] * docker_was_used}
    packhouse("login", server.url, "--yes", stdin="token", PATH=home, XDG_RUNTIME_DIR=home)
    assert {str(one.relative_to(home)) for one in home.rglob("*.json") if "credHelpers" in one.read_text()} == (
        {".docker/config.json"} if docker_was_used else
        {"containers/auth.json", ".config/containers/auth.json", ".config/helm/registry/config.json"})
    packhouse("logout")
    assert set(home.rglob("*.json")) == before


@pytest.mark.parametrize("first, second", [("", "y"), ("", ""), ("y" * 20, "n")])
def test_login_asks_a_podman_user_before_it_creates_the_file_of_docker(packhouse, helper, server, first, second):
    home = packhouse.home
    write(packhouse, "containers/auth.json", {})
    assert packhouse.on_terminal("login", server.url, "--with-token", earlier=[("Token: ", "t"), ("[Y/n]", first)],
                                 prompt="[y/N]", reply=second, PATH=home, XDG_RUNTIME_DIR=home)[0] == 0
    assert (home / ".docker/config.json").exists() == (second == "y")
    packhouse("logout")
    assert not (home / ".docker").exists()


def test_helper_prints_its_version_and_errors_on_standard_output(helper):
    assert helper("version").startswith("docker-credential-packhouse ")
    assert "expected a JSON object" in helper("store", "{}")


def test_each_host_has_its_own_login(cluster, browser, packhouse, helper, server):
    write(packhouse, packhouse.login_file, {"url": cluster.url(), "token": browser.user.token})  # as 0.4.0 writes it
    packhouse("login", server.url, stdin="mock-token")
    assert packhouse("whoami").startswith("mock ")
    assert browser.user.login in packhouse("whoami", PACKHOUSE_URL=cluster.url())
    assert helper("get", "localhost:1") == helper("get") == NOT_FOUND
    helper("store", json.dumps({"ServerURL": server.url, "Username": "robot", "Secret": "pasted"}))
    assert json.loads(helper("get", server.url))["Secret"] == "pasted"
    assert sorted(json.loads(helper("list")).values()) == ["robot", "token"]
    helper("erase", server.url)
    assert helper("get", server.url) == NOT_FOUND and packhouse("whoami").startswith("mock ")
    packhouse("logout", server.url)
    assert browser.user.login in packhouse("whoami")
    assert browser.user.token in subprocess.check_output(
        [ROOT / "deploy/docker-credential-packhouse", "get"], input=cluster.url(), text=True, timeout=300,
        env={"HOME": packhouse.home, "PATH": os.environ["PATH"], "PACKHOUSE_CLIENT": packhouse.program})
