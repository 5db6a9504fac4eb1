"""Passwords and sessions: signing in and out, cookies, requests from other sites, tries without end."""

import datetime

import pytest
import requests

from harness.passwords import set_password
from harness.registry import ok
from harness.whole import wait_for
from test_admin_api import refused, rest

SHARES_CLUSTER = True

PASSWORD = "correct horse battery"


class Browser:
    """Keeps cookies and says where its requests come from."""

    def __init__(self, cluster, gateway=1):
        self.base = cluster.url(gateway)
        self.session = requests.Session()
        self.session.trust_env = False

    def call(self, method, path, body=None, site="same-origin", **headers):
        if site:
            headers["Sec-Fetch-Site"] = site
        return self.session.request(method, f"{self.base}/api/v3/{path}", json=body, headers=headers, timeout=60)

    def sign_in(self, login, password=PASSWORD, **options):
        return self.call("POST", "session", {"login": login, "password": password}, **options)


@pytest.fixture
def person(cluster):
    """With a password."""
    user = cluster.new_user(("user",))
    set_up(cluster, user.login)
    return user


def set_up(cluster, login, password=PASSWORD):
    return set_password(cluster, login, password)


def signed_in(cluster, person, gateway=1):
    browser = Browser(cluster, gateway)
    ok(browser.sign_in(person.login), 201)
    return browser


def test_checking_a_setup_token_names_its_user_and_does_not_use_it(cluster):
    user = cluster.new_user()
    made = ok(cluster.admin("POST", f"admin/users/{user.login}/password-setup"), 201).json()
    link = {"setup_token": made["setup_token"]}
    assert ok(rest(cluster, "POST", "password/check", json=link), 200).json() == {"login": user.login}
    ok(rest(cluster, "PUT", "password", json={**link, "password": PASSWORD}), 204)
    refused(rest(cluster, "POST", "password/check", json=link), 403, "already used")


def test_a_person_signs_in_and_out(cluster, person):
    browser = Browser(cluster)
    refused(browser.call("GET", "user"), 401, "Requires authentication")
    said = ok(browser.sign_in(person.login.upper()), 201)
    cookie = said.headers["Set-Cookie"]
    name, value = cookie.split(";")[0].split("=")
    assert name == "packhouse" and len(value) == 65
    assert cookie.split("; ", 1)[1] == "Path=/; HttpOnly; SameSite=Lax" and said.headers["Cache-Control"] == "no-store"
    assert ok(browser.call("GET", "user"), 200).json()["login"] == person.login
    # Only its hash is stored; as a token it is none; and the registry does not know it.
    assert cluster.query("SELECT kind FROM token WHERE hash = sha256(%s)", value.encode()) == [(5,)]
    assert not cluster.query("SELECT 1 FROM token t WHERE t::text LIKE %s", f"%{value[:20]}%")
    refused(rest(cluster, "GET", "user", value), 401, "Bad credentials")
    assert browser.session.get(f"{browser.base}/v2/", timeout=60).status_code == 401
    assert browser.session.get(f"{browser.base}/token", timeout=60).status_code == 200  # nobody's
    out = ok(browser.call("DELETE", "session"), 204)
    assert "Max-Age=0" in out.headers["Set-Cookie"]
    browser.session.cookies.set("packhouse", value)
    refused(browser.call("GET", "user"), 401, "")
    refused(rest(cluster, "DELETE", "session", person.token), 403, "not authenticated with a session")


def test_the_session_says_who_is_signed_in(cluster, person):
    """Also that nobody is: an ended session is no error."""
    browser, org = Browser(cluster), f"session-{person.login}"
    cluster.new_organization(org, person.login)
    nobody = ok(browser.call("GET", "session"), 200).json()
    assert nobody["user"] is None and nobody["organizations"] == [] and nobody["read_only"] is None
    assert nobody["sign_in"]["password"] is True
    ok(browser.sign_in(person.login), 201)
    said = ok(browser.call("GET", "session"), 200).json()
    assert said["user"]["login"] == person.login
    assert said["organizations"] == said["owned_organizations"] == [org]
    ended = Browser(cluster)
    ended.session.cookies.set("packhouse", "s" + "0" * 64)
    assert ok(ended.call("GET", "session"), 200).json() == nobody
    assert ok(Browser(cluster).call("GET", "session", Authorization="Bearer wrong"), 200).json() == nobody


def test_a_site_admin_confirms_who_he_is(cluster, person):
    """Then the session has the scope site_admin for a while, and the audit log says so."""
    browser = signed_in(cluster, person)

    def elevation():
        return ok(browser.call("GET", "session"), 200).json()["user"]["elevation"]
    refused(browser.call("POST", "session/elevation", {"password": PASSWORD}), 403, "site admin")
    assert elevation() is None
    ok(cluster.admin("PUT", f"users/{person.login}/site_admin"), 204)
    refused(browser.call("GET", "admin/users"), 403, "site_admin")
    assert elevation() == {"expires_at": None, "needs_password": False}
    session = ("UPDATE token SET {} WHERE kind = 5 AND account_id = (SELECT id FROM account WHERE login = %s) "
               "RETURNING kind")
    assert cluster.query(session.format("created_at = created_at - interval '6 minutes'"), person.login) == [(5,)]
    assert elevation() == {"expires_at": None, "needs_password": True}
    refused(browser.call("POST", "session/elevation", {}), 403, "Enter your password")
    refused(browser.call("POST", "session/elevation", {"password": "wrong"}), 403, "Incorrect password")
    made = ok(browser.call("POST", "session/elevation", {"password": PASSWORD}), 201).json()
    assert elevation()["expires_at"] == made["expires_at"]
    [found] = ok(browser.call("GET", f"admin/users?q={person.login}&per_page=1"), 200).json()
    assert found["login"] == person.login and found["site_admin"] and found["suspended_at"] is None
    refused(rest(cluster, "GET", "admin/users", person.token), 403, "site_admin")
    assert cluster.query(session.format("elevated_until = now()"), person.login) == [(5,)]
    refused(browser.call("GET", "admin/users"), 403, "site_admin")
    log = ok(cluster.admin("GET", f"admin/audit-log?phrase=action:user.elevate%20actor:{person.login}"), 200).json()
    assert [entry["user"] for entry in log] == [person.login]


def test_a_browser_ends_maintenance(cluster, person):
    """Whoever began it there may have lost the session meanwhile."""
    ok(cluster.admin("PUT", f"users/{person.login}/site_admin"), 204)
    ok(cluster.admin("POST", "manage/v1/maintenance", {"enabled": True, "maintenance_mode_message": "soon"}), 200)
    try:
        browser = signed_in(cluster, person)
        assert ok(browser.call("GET", "session"), 200).json()["maintenance"] == "soon"
        assert requests.get(f"{cluster.url()}/admin", timeout=60).status_code == 200
        ok(browser.call("POST", "session/elevation", {}), 201)
        ok(browser.call("POST", "manage/v1/maintenance", {"enabled": False, "maintenance_mode_message": ""}), 200)
        assert ok(browser.call("GET", "user"), 200).json()["login"] == person.login
    finally:
        ok(cluster.admin("POST", "manage/v1/maintenance", {"enabled": False, "maintenance_mode_message": ""}), 200)


@pytest.mark.parametrize("mode", ["maintenance", "read-only"])
def test_signing_out_works_in_every_mode(cluster, person, mode):
    browser = signed_in(cluster, person)
    ok(cluster.admin("POST", f"manage/v1/{mode}", {"enabled": True}), 200)
    try:
        ok(browser.call("DELETE", "session"), 204)
        ok(rest(cluster, "DELETE", "user/sessions", person.token), 204)
        ok(cluster.admin("DELETE", f"admin/users/{person.login}/sessions"), 204)
        ok(requests.post(f"{cluster.url()}/login/oauth/revoke", {"token": person.token}, timeout=60), 200)
    finally:
        ok(cluster.admin("POST", f"manage/v1/{mode}", {"enabled": False}), 200)
    assert not cluster.query("SELECT 1 FROM token t JOIN account a ON a.id = t.account_id "
                             "WHERE a.login = %s AND t.revoked_at IS NULL", person.login)


def test_browsers_open_no_password_window_for_our_pages(cluster):
    """They do where an answer has a challenge; over plain http only Referer tells who asks."""
    url = f"{cluster.url()}/api/v3/user/tokens"
    for method, headers, challenged in (
            ("GET", {}, True), ("GET", {"Sec-Fetch-Mode": "navigate"}, True),
            ("GET", {"Sec-Fetch-Mode": "cors"}, False), ("GET", {"Sec-Fetch-Mode": "same-origin"}, False),
            ("GET", {"Referer": cluster.url() + "/"}, False), ("POST", {}, True),
            ("POST", {"Sec-Fetch-Mode": "no-cors"}, False), ("POST", {"Sec-Fetch-Mode": "navigate"}, False)):
        answer = requests.request(method, url, headers=headers, timeout=60)
        refused(answer, 401, "Requires authentication")
        assert ("WWW-Authenticate" in answer.headers) == challenged, (method, headers)


def test_every_wrong_way_is_answered_alike(cluster, person):
    without = cluster.new_user()
    gone = cluster.new_user()
    set_up(cluster, gone.login)
    cluster.query("UPDATE account SET suspended_at = now() WHERE login = %s RETURNING 1", gone.login)
    answers = [Browser(cluster).sign_in(login, password) for login, password in (
        (person.login, "wrong horse battery"), ("nobody-there", PASSWORD), (without.login, PASSWORD),
        ("a--b", PASSWORD), (gone.login, "wrong horse battery"), ("acme", "x"), (person.login, "x" * 300))]
    for answer in answers:
        refused(answer, 401, "Incorrect username or password")
        assert answer.content == answers[0].content and "Set-Cookie" not in answer.headers
    answer = Browser(cluster).sign_in(gone.login, PASSWORD)
    refused(answer, 401, "This account is suspended")
    assert "Set-Cookie" not in answer.headers
    for wrong in ({}, {"login": person.login}, {"password": "x"}, {"login": 1, "password": "x"}):
        refused(Browser(cluster).call("POST", "session", wrong), 422, "Validation Failed")


def test_changes_from_other_sites_have_no_session(cluster, person):
    browser = signed_in(cluster, person)
    for site in ("cross-site", "same-site", "none", None):
        refused(browser.call("POST", "user/tokens", {}, site=site), 401, "Requires authentication")
    refused(browser.call("POST", "user/tokens", {}, site=None, Origin="https://evil.example"), 401, "Requires")
    ok(browser.call("POST", "user/tokens", {}, site=None, Origin=browser.base), 201)
    ok(browser.call("POST", "user/tokens", {"scopes": ["write:packages"]}), 201)
    refused(Browser(cluster).sign_in(person.login, site="cross-site"), 403, "Cross-site")


def test_what_a_browser_adds_by_itself_changes_nothing(cluster, person):
    """Basic credentials, once typed into its own window, go with every POST that needs no preflight."""
    url, basic = f"{cluster.url()}/api/v3/user/tokens", (person.login, person.token)
    foreign = {"Origin": "https://evil.example", "Content-Type": "text/plain"}
    for headers in ({"Sec-Fetch-Site": "cross-site"}, {"Sec-Fetch-Site": "same-site"}, {}):
        answer = requests.post(url, data="{}", auth=basic, headers={**foreign, **headers}, timeout=60)
        refused(answer, 401, "Bad credentials")
    # What scripts of other sites send on purpose counts, and so does what no browser sends.
    ok(requests.post(url, json={}, auth=basic, headers={"Origin": "https://ui.example"}, timeout=60), 201)
    ok(requests.post(url, data="{}", headers={**foreign, "Authorization": f"Bearer {person.token}"}, timeout=60), 201)
    ok(requests.post(url, data="{}", auth=basic, timeout=60), 201)


def test_pages_of_other_sites_read_nothing_with_a_session(cluster, person):
    """Their scripts may ask (CORS), as nobody; who follows a link from there comes himself."""
    browser = signed_in(cluster, person)
    for site, more in (("cross-site", {"Sec-Fetch-Mode": "cors"}), ("same-site", {"Sec-Fetch-Mode": "no-cors"}),
                       (None, {"Origin": "https://evil.example"})):
        for method in ("GET", "HEAD"):
            answer = browser.call(method, "user", site=site, **more)
            assert answer.status_code == 401, (site, more)
            assert answer.headers["Access-Control-Allow-Origin"] == "*"
            assert "Access-Control-Allow-Credentials" not in answer.headers
    for site, more in (("cross-site", {"Sec-Fetch-Mode": "navigate"}), ("none", {}), ("same-origin", {}),
                       (None, {"Origin": browser.base}), (None, {})):
        ok(browser.call("GET", "user", site=site, **more), 200)


def test_what_a_session_makes_stays(cluster, person):
    browser = signed_in(cluster, person)
    scopes = ["user", "write:packages", "admin:org", "repo"]
    made = ok(browser.call("POST", "user/tokens", {"scopes": scopes}), 201).json()
    assert made["expires_at"] is None
    refused(browser.call("POST", "user/tokens", {"scopes": ["site_admin"]}), 422, "Validation Failed")
    ok(browser.call("DELETE", "session"), 204)
    ok(rest(cluster, "GET", "user", made["token"]), 200)


def test_sessions_are_listed_and_ended(cluster, person):
    first, second = signed_in(cluster, person), signed_in(cluster, person, gateway=2)
    listed = ok(second.call("GET", "user/sessions"), 200).json()
    assert [one["current"] for one in listed] == [True, False]
    assert {(one["address"], one["user_agent"][:8]) for one in listed} == {("127.0.0.1", "python-r")}
    seen = ok(rest(cluster, "GET", "user/sessions", person.token), 200).json()
    assert [one["current"] for one in seen] == [False, False]
    ok(second.call("DELETE", f"user/sessions/{listed[1]['id']}"), 204)
    refused(first.call("GET", "user"), 401, "")
    refused(second.call("DELETE", f"user/sessions/{listed[1]['id']}"), 404, "Not Found")
    other = cluster.new_user(("user",))
    refused(rest(cluster, "DELETE", f"user/sessions/{listed[0]['id']}", other.token), 404, "Not Found")
    ok(second.call("GET", "user"), 200)


def test_a_session_ends_by_itself(cluster, person):
    """A use moves its end along, but not past the last one."""
    browser = signed_in(cluster, person)
    [(one,)] = cluster.query("SELECT t.id FROM token t JOIN account a ON a.id = t.account_id WHERE a.login = %s"
                             " AND t.kind = 5", person.login)
    change = ("UPDATE token SET last_used_at = now() - interval '2 hours', expires_at = now() + interval '1 hour'"
              " WHERE id = %s RETURNING expires_at")

    def ends_after_a_use():
        ok(browser.call("GET", "user"), 200)
        return cluster.query("SELECT expires_at FROM token WHERE id = %s", one)[0][0]

    [(before,)] = cluster.query(change, one)
    wait_for("its end does not move along", lambda: ends_after_a_use() > before + datetime.timedelta(hours=5))
    [(last,)] = cluster.query("UPDATE session SET ends_at = now() + interval '30 minutes' WHERE token_id = %s"
                              " RETURNING ends_at", one)
    cluster.query(change, one)
    wait_for("it goes on past its last end", lambda: ends_after_a_use() == last)
    cluster.query("UPDATE token SET expires_at = now() WHERE id = %s RETURNING 1", one)
    refused(browser.call("GET", "user"), 401, "")


def test_a_new_password_ends_all_other_sessions(cluster, person):
    first, second = signed_in(cluster, person), signed_in(cluster, person)
    new = "another horse battery"
    refused(first.call("PUT", "user/password", {"old_password": "wrong horse", "password": new}), 403, "old password")
    for wrong in ("short", "x" * 257, None, 7):
        refused(first.call("PUT", "user/password", {"old_password": PASSWORD, "password": wrong}), 422, "Validation")
    ok(first.call("PUT", "user/password", {"old_password": PASSWORD, "password": new}), 204)
    ok(first.call("GET", "user"), 200)
    refused(second.call("GET", "user"), 401, "")
    refused(Browser(cluster).sign_in(person.login), 401, "Incorrect username")
    ok(Browser(cluster).sign_in(person.login, new), 201)
    [(secret,)] = cluster.query("SELECT p.secret FROM account_password p JOIN account a ON a.id = p.account_id"
                                " WHERE a.login = %s", person.login)
    assert secret.startswith("scrypt$15$8$1$") and new not in secret


def test_what_sets_a_password_does_so_once(cluster, person):
    browser = signed_in(cluster, person)
    used = set_up(cluster, person.login, "a password by an admin")
    refused(browser.call("GET", "user"), 401, "")
    refused(rest(cluster, "PUT", "password", json={"setup_token": used, "password": PASSWORD}), 403, "already used")
    first = ok(cluster.admin("POST", f"admin/users/{person.login}/password-setup"), 201).json()["setup_token"]
    second = ok(cluster.admin("POST", f"admin/users/{person.login}/password-setup"), 201).json()["setup_token"]
    refused(rest(cluster, "PUT", "password", json={"setup_token": first, "password": PASSWORD}), 403, "already used")
    cluster.query("UPDATE password_setup SET ends_at = now() RETURNING 1")
    refused(rest(cluster, "PUT", "password", json={"setup_token": second, "password": PASSWORD}), 403, "already used")
    ok(Browser(cluster).sign_in(person.login, "a password by an admin"), 201)
    refused(cluster.admin("POST", "admin/users/nobody-here/password-setup"), 404, "Not Found")


def test_whoever_guesses_waits(cluster, person):
    for _ in range(10):
        refused(Browser(cluster).sign_in(person.login, "wrong horse battery"), 401, "Incorrect username")
    for password in ("wrong horse battery", PASSWORD):
        answer = Browser(cluster, 2).sign_in(person.login, password)
        refused(answer, 429, "Too many failed password attempts")
        assert 0 < int(answer.headers["Retry-After"]) <= 900
    cluster.query("UPDATE sign_in_try SET until = now() - interval '1 second' WHERE login = %s RETURNING 1",
                  person.login)
    ok(Browser(cluster).sign_in(person.login), 201)
    cluster.query("UPDATE sign_in_try SET tries = 100, until = now() + interval '1 minute' WHERE login = %s"
                  " AND remote = '' RETURNING 1", person.login)
    refused(Browser(cluster).sign_in(person.login), 429, "Too many")
