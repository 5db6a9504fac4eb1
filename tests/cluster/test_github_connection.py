"""The connection to GitHub, and signing in through it."""

import contextlib
import json
import re
import secrets
from urllib.parse import parse_qs, urlsplit

import pytest

from harness.client import new_shell  # noqa: F401 (a fixture)
from harness.cluster import ROOT
from harness.github_server import CLIENT_SECRET, GitHubServer
from harness.issuer import Issuer, Key
from harness.people import invalid, refused
from harness.provider import Browser
from harness.registry import ok
from harness.run import run, wait_for
from test_workflow_tokens import exchange

PATH = "admin/github"
PASSWORD = "correct horse battery"


@pytest.fixture(scope="module")
def cluster(start_cluster):
    """A site has only one connection."""
    made = start_cluster(storage=1, workers=1, settings={"keeper.forge_networks": "127.0.0.1"})
    yield made
    made.stop()


def unique(name):
    return f"{name}-{secrets.token_hex(3)}"


@pytest.fixture
def github(cluster):
    with contextlib.closing(GitHubServer(unique("Acme"))) as server:
        server.owners.append("founder")
        yield server
        ok(cluster.admin("DELETE", PATH), 204, 404)


@pytest.fixture
def connected(cluster, github):
    ok(cluster.admin("PUT", PATH, github.settings()), 200)
    return github


@pytest.fixture
def admin(cluster, packhouse):
    """Runs the client as the site administrator, and returns its output."""
    def call(*words, status=0, **options):
        done = packhouse.attempt(*words, PACKHOUSE_URL=cluster.url(),
                                 PACKHOUSE_TOKEN=cluster.env["PACKHOUSE_ADMIN_TOKEN"], **options)
        assert done.returncode == status, done
        return done.stdout + done.stderr
    return call


def new_member(github):
    github.members.append(unique("ada"))
    return github.members[-1]


def login_of(browser):
    return ok(browser.call("GET", "user"), 200).json()["login"]


def set_password(cluster, login):
    token = ok(cluster.admin("POST", f"admin/users/{login}/password-setup"), 201).json()["setup_token"]
    ok(Browser(cluster).call("PUT", "password", {"setup_token": token, "password": PASSWORD}), 204)


def problems(cluster, settings):
    result = ok(cluster.admin("POST", f"{PATH}/test", settings), 200).json()
    assert result["ok"] == (result["problems"] == [])
    return "\n".join(result["problems"])


@pytest.mark.parametrize("url, origin", [(None, "https://github.com"), ("https://GitHub.com/", "https://github.com"),
                                         ("https://git.example.org", "https://git.example.org")])
def test_registration_link_asks_only_for_read_access(cluster, admin, url, origin):
    link = admin("github", "link", "acme", *(["--url", url] if url else [])).split()[0]
    assert link.startswith(f"{origin}/organizations/acme/settings/apps/new?")
    assert parse_qs(urlsplit(link).query) == {
        "name": ["acme-packhouse"], "url": [cluster.url()], "public": ["false"], "webhook_active": ["false"],
        "callback_urls[]": [f"{cluster.url()}/login/oidc/github/callback"],
        "members": ["read"], "metadata": ["read"], "organization_administration": ["read"],
        "organization_custom_org_roles": ["read"]}


def test_invalid_settings_change_nothing(cluster, github):
    user, one = cluster.new_user().login, {"name": github.name, "id": 1}
    for field, value in (("url", "http://git.example.org"), ("url", f"{github.url}/api/v3"), ("private_key", "secret"),
                         ("enterprise", "a/b"),
                         ("organizations", [{"name": "a/../b", "id": 1}]), ("organizations", [one, {**one, "id": 2}]),
                         ("organizations", [one, {"name": "other", "id": 1}]),
                         ("organizations", [one, {"name": user, "id": 2}])):
        invalid(cluster.admin("PUT", PATH, github.settings(**{field: value})), field, "invalid")
    invalid(cluster.admin("PUT", PATH, github.settings(organizations=[{"name": "acme"}])), "organizations[0].id",
            "missing_field")
    for method, path in ("PUT", PATH), ("POST", f"{PATH}/test"):
        assert "name" in ok(cluster.admin(method, path, github.settings(organizations=[{"id": 1}])), 422).text
    refused(cluster.admin("GET", PATH), 404, "not connected")
    ok(cluster.admin("GET", f"orgs/{github.name}"), 404)


def test_the_test_names_what_is_missing(cluster, github):
    assert problems(cluster, github.settings()) == ""
    assert "the App ID and the private key" in problems(cluster, github.settings(app_id=1))
    assert "incorrect_client_credentials" in problems(cluster, github.settings(client_secret="wrong"))
    assert "not that of the App" in problems(cluster, github.settings(client_id="other"))
    github.new_token_statuses = [401]
    del github.installation["permissions"]["organization_custom_org_roles"]
    result = ok(cluster.admin("POST", f"{PATH}/test", github.settings()), 200).json()
    assert result["ok"] and "Custom organization roles" in result["notes"][0]
    github.installation.update(permissions={}, repository_selection="selected", suspended_at="2026-01-01T00:00:00Z")
    assert re.search("(?s)Members: read.*Metadata: read.*suspended.*All repositories",
                     problems(cluster, github.settings()))
    github.installation = None
    assert f"{github.url}/apps/packhouse/installations/new" in problems(cluster, github.settings())
    github.odd = lambda path, query: (502, {})
    assert "unreachable" in problems(cluster, github.settings())


def test_connect_sets_up_the_organization_and_its_jobs(cluster, github, packhouse, admin):
    (packhouse.home / "app.pem").write_text(github.pem)
    connect = ("github", "connect", github.name.lower(), "--url", github.url, "--app-id", github.app_id, "--client-id",
               github.client_id, "--client-secret", "-", "--private-key", "app.pem")
    assert "nothing was changed" in admin(*connect, stdin="wrong", status=1)
    assert "hunter2" not in admin("github", "connect", "--client-secret", "hunter2", status=1)
    assert "is a private key" in admin("github", "connect", "--client-secret", "app.pem", status=1)
    assert "not connected" in admin("github", "show", status=1)

    def rules():
        [issuer] = [one for one in ok(cluster.admin("GET", "admin/issuers?per_page=100"), 200).json()
                    if one["issuer"] == f"{github.url}/_services/token"]
        assert issuer["audience"] == urlsplit(cluster.url()).netloc
        return issuer["rules"]

    for _ in range(2):
        assert re.search(f"register repositories of:? +{github.name}", admin(*connect, stdin=CLIENT_SECRET))
        assert rules() == [{"repository": "{repository}", "packages": "write", "register": True, "match": {
            "repository_owner_id": str(github.id_of("organization")), "repository": f"{github.name}/*"}}]
    ok(cluster.admin("GET", f"orgs/{github.name.lower()}"), 200)
    second = github.another(unique("second")).name
    assert f"workflows of {github.name} can still push" in admin("github", "connect", github.name, second, "--no-ci")
    assert len(rules()) == 1 and second in admin("github", "test")
    admin("github", "connect", github.name, second)
    assert re.search(f"keep their roles in {second}.*its jobs will be deleted.*--yes",
                     admin("github", "connect", github.name, status=1))
    admin("github", "connect", github.name, "--yes")
    [connected_rule] = rules()
    own_rule = {**connected_rule, "match": {**connected_rule["match"], "repository": f"{github.name}/app"}}
    cluster.query("UPDATE issuer SET rules = %s WHERE url = %s", json.dumps([own_rule, connected_rule]),
                  f"{github.url}/_services/token")
    admin("github", "disconnect", "--dry-run")
    browser = github.signed_in(cluster, login := new_member(github))
    assert len(rules()) == 2
    admin("github", "disconnect", "--yes")
    assert rules() == [own_rule]
    ok(browser.call("GET", "user"), 401)
    ok(Browser(cluster).get("/login/oidc/github"), 404)
    cluster.query("UPDATE account SET creators = 0 WHERE login = lower(%s)", github.name)
    assert re.search("already exists.*owners: .*Owners only.*--yes", admin(*connect, stdin=CLIENT_SECRET, status=1))
    admin(*connect, "--yes", stdin=CLIENT_SECRET)
    assert login_of(github.signed_in(cluster, login)) == login


def test_secrets_are_encrypted_and_stay_with_their_server(cluster, connected):
    [(stored, issuer)] = cluster.query(
        "SELECT client_secret || private_key, issuer_id FROM github_app JOIN issuer_sign_in USING (issuer_id)")
    for text in stored, ok(cluster.admin("GET", PATH), 200).text, str(cluster.query("SELECT audit::text FROM audit")):
        assert CLIENT_SECRET not in text and "PRIVATE KEY" not in text
    with contextlib.closing(GitHubServer("other")) as other:
        invalid(cluster.admin("POST", f"{PATH}/test", {"url": other.url}), "url", "invalid")
    ok(cluster.admin("PUT", f"admin/issuers/{issuer}/sign-in", {"client_id": "other", "links": "subject"}), 404)
    ok(cluster.admin("PATCH", f"admin/issuers/{issuer}/sign-in/settings", {"links": "subject"}), 404)
    assert problems(cluster, {}) == ""


def test_apply_declares_the_connection(cluster, github, packhouse, admin):
    github.another(unique("Aaa"))
    document = {"github": github.settings(client_secret={"env": "SECRET"}, private_key={"file": "app.pem"})}
    (packhouse.home / "app.pem").write_text(github.pem)
    (packhouse.home / "site.json").write_text(json.dumps(document))
    admin("apply", "site.json", "--dry-run", SECRET=CLIENT_SECRET, status=2)
    assert "client secret" in admin("apply", "site.json", SECRET="wrong", status=1)
    ok(cluster.admin("GET", PATH), 404)
    admin("apply", "site.json", SECRET=CLIENT_SECRET)
    admin("apply", "site.json", "--dry-run", SECRET=CLIENT_SECRET)
    assert problems(cluster, {}) == ""
    exported = admin("export")
    assert github.client_id in exported and f"{github.url}/login/oauth" not in exported


def test_a_member_has_their_roles_at_the_first_sign_in(cluster, github):
    github.team("web")
    ok(cluster.admin("PUT", PATH, github.settings()), 200)
    wait_for("the team is not synced", lambda: cluster.query(
        "SELECT FROM team t JOIN account o ON o.id = t.organization_id WHERE o.login = %s AND t.forge_id > 0",
        github.name.lower()))
    github.odd = lambda path, query: (501, {}) if path.endswith("/repos") else None  # stops the syncs
    login = new_member(github)
    web, github.page_size = github.teams.pop("web"), 100
    for number in range(1100):
        github.team(f"team-{number}", **{login: "member"})
        if number == 150:
            github.teams["web"] = {**web, "members": {login: "member"}}
    browser = github.signed_in(cluster, login)
    assert github.asked.count("/api/v3/user/teams") <= 10  # of 12 pages
    assert ok(browser.call("GET", "session"), 200).json()["organizations"] == [github.name.lower()]
    ok(cluster.admin("GET", f"orgs/{github.name}/teams/web/memberships/{login}"), 200)
    assert ok(browser.call("GET", "user"), 200).json()["name"] == login.title()
    [identity] = ok(browser.call("GET", "user/identities"), 200).json()
    assert identity["subject"] == str(github.id_of(login))


def test_only_active_members_sign_in(cluster, connected):
    def refusal(login, status=403, **changes):
        browser = Browser(cluster)
        text = ok(connected.sign_in(browser, login, **changes), status).text
        ok(browser.call("GET", "user"), 401)
        return text

    login, stranger = new_member(connected), unique("stranger")
    assert "as a member" in refusal(stranger)
    assert "bad_verification_code" in refusal(login, code="guessed")
    assert "different identity provider" in refusal(login, 400, iss="https://other.example")
    membership = connected.membership(None, None, login)
    for response, status in (((200, {**membership, "state": "pending"}), 403),
                             ((200, {**membership, "role": "billing_manager"}), 403),
                             ((200, {**membership, "user": {"id": 1}}), 403),
                             ((200, {**membership, "organization": {"id": 1}}), 403), ((200, b"{"), 503),
                             ((429, {}), 503), ((500, {}), 503)):
        connected.odd = lambda path, query, response=response: response if "/memberships/" in path else None
        refusal(login, status)
    connected.asked.clear()
    for response in ((503, {}), (302, {}, {"Location": f"{connected.url}/elsewhere"}),
                     (200, {**membership, "more": [0] * 30000}), (200, {**membership, "more": "x" * 2 ** 20})):
        connected.odd = lambda path, query, response=response: response if "/memberships/" in path else None
        refusal(login, 503)
    assert sum(path.endswith(f"/memberships/{login}") for path in connected.asked) == 5  # only 503 is retried
    assert "/elsewhere" not in connected.asked
    for name in login, stranger:
        ok(cluster.admin("GET", f"users/{name}"), 404)
    connected.odd = None
    connected.signed_in(cluster, login)
    connected.members.remove(login)
    assert "as a member" in refusal(login)


def test_sign_in_shows_what_github_said(cluster, connected):
    """For rate limits, see github/docs, rate-limits-for-the-rest-api. The text about the allow list is made up."""
    def respond(part, message):
        connected.odd = lambda path, _query: (403, {"message": message}) if part in path else None

    login = new_member(connected)
    respond("/memberships/", f"the {connected.name.lower()} organization has an IP allow list")
    text = ok(connected.sign_in(Browser(cluster), login), 403).text
    assert "has an IP allow list" in text and connected.name.lower() not in text.lower()
    for part, name in ("/memberships/", login), ("/user/memberships/", "stranger"):
        respond(part, "API rate limit exceeded")
        assert "API rate limit exceeded" in ok(connected.sign_in(Browser(cluster), name), 503).text
    limits = [(403, {}, {"Retry-After": "1"})]
    connected.odd = lambda path, _query: limits.pop() if limits and "/memberships/" in path else None
    connected.signed_in(cluster, login)


def test_refusals_of_the_code_and_of_the_user_show_their_message(cluster, connected):
    login, busy = new_member(connected), {"message": "Slow down"}
    for end, response, status, text in (
            ("/access_token", (429, busy), 503, '"Slow down"; try again'),
            ("/access_token", (403, busy, {"Retry-After": "60"}), 503, '"Slow down"; try again'),
            ("/access_token", (500, busy, {"Retry-After": "60"}), 503, '"Slow down"; try again'),
            ("/access_token", (200, {"error": "x", "error_description": "Bad\x1b" + "x" * 999}), 403, "Bad\\u001"),
            ("/user", (403, {"message": "Your account was suspended"}), 403, "was suspended")):
        connected.odd = lambda path, _query, end=end, response=response: response if path.endswith(end) else None
        shown = ok(connected.sign_in(Browser(cluster), login), status).text
        assert text in shown and len(shown) < 700 and ("try again" in shown) == (status == 503)


@pytest.mark.large
def test_one_temporary_error_fails_no_sign_in_or_test(cluster, connected):
    login, faults = new_member(connected), {}
    connected.odd = lambda path, _query: faults.pop(path.rpartition("/")[2], None)
    faults.update({"access_token": (403, {}, {"Retry-After": "1"}), "user": (504, {})})
    connected.signed_in(cluster, login)
    faults.update({"access_token": (500, {}), "app": (500, {})})
    assert problems(cluster, {}) == "" and not faults


def test_no_sign_in_lifts_the_block_of_a_suspended_user(cluster, connected):
    browser = connected.signed_in(cluster, login := new_member(connected))
    sync = "sync", "--forges", "--org", connected.name.lower()
    connected.gone.add(login)
    cluster.metadb(*sync)
    assert "suspended" in ok(connected.sign_in(Browser(cluster), login), 403).text
    ok(browser.call("GET", "user"), 401)
    connected.gone.clear()
    cluster.metadb(*sync)
    assert login_of(connected.signed_in(cluster, login)) == login


@pytest.mark.large
@pytest.mark.parametrize("end", ["/members", "/memberships/founder", "/users/founder", "/organization-roles"])
def test_the_test_makes_the_requests_of_sync_and_sign_in(cluster, github, end):
    github.odd = lambda path, _query: (403, {"message": "an IP allow list is on"}) if path.endswith(end) else None
    assert "status 403 (an IP allow list is on)" in problems(cluster, github.settings())


def test_sign_in_ends_at_the_renewal_limit(cluster, connected, admin):
    """Without SCIM, GitHub keeps a member whom the identity provider has disabled."""
    browser = connected.signed_in(cluster, login := new_member(connected))
    assert ok(cluster.admin("GET", PATH), 200).json()["renewal_limit"] == 30 * 86400
    cluster.query("UPDATE account_identity SET last_used_at = now() - interval '8 days' WHERE issuer_id IN"
                  " (SELECT issuer_id FROM github_app)")
    ok(browser.call("GET", "user"), 200)
    assert str(7 * 86400) in admin("github", "connect", "--max-age", "7d")
    wait_for("the sign-in does not end", lambda: browser.call("GET", "user").status_code == 401)
    assert login_of(connected.signed_in(cluster, login)) == login
    assert not cluster.query("SELECT * FROM sign_ins_due() JOIN account ON id = account_id WHERE login = %s", login)


def test_enterprise_has_its_own_issuer(cluster, connected, admin):
    """See github/docs, actions/reference/security/oidc."""
    issuer, audience = f"{connected.url}/_services/token/acme-inc", urlsplit(cluster.url()).netloc

    def trusted():
        return [url for url, in cluster.query("SELECT url FROM issuer WHERE starts_with(url, %s) AND rules <> '[]'",
                                              f"{connected.url}/_services")]

    ok(cluster.admin("PUT", PATH, connected.settings(ci=True)), 200)
    assert "check the enterprise's name" in admin("github", "connect", "--enterprise", "acme-ink", status=1)
    with contextlib.closing(Issuer([Key("ES256", "key")])) as keys:
        token = keys.token(iss=issuer, aud=audience, repository=f"{connected.name}/app", repository_id="7",
                           repository_owner_id=str(connected.id_of("organization")))
        assert f"(issuer {issuer}, audience {audience})" in ok(exchange(cluster, token), 400).text
        admin("github", "connect", "--enterprise", "acme-inc")
        cluster.query("UPDATE issuer SET jwks = %s WHERE url = %s", json.dumps(keys.jwks()), issuer)
    ok(exchange(cluster, token), 200)
    assert trusted() == [issuer]
    shown = ok(cluster.admin("PUT", PATH, connected.settings(ci=False)), 200).json()
    assert (shown["enterprise"], shown["ci_organizations"]) == ("acme-inc", [connected.name])
    admin("github", "connect", "--enterprise", "none", "--no-ci")
    assert ok(cluster.admin("GET", PATH), 200).json()["enterprise"] is None
    assert trusted() == [] and not cluster.query(
        "SELECT 1 FROM token t JOIN issuer i ON i.id = t.issuer_id WHERE i.url = %s AND revoked_at IS NULL", issuer)


def test_members_have_no_base_permission_until_it_is_known(cluster, github):
    del github.installation["permissions"]["organization_administration"]
    assert "Administration" in problems(cluster, github.settings())
    ok(cluster.admin("PUT", PATH, github.settings()), 200)
    assert cluster.query("SELECT base_role FROM account WHERE login = %s", github.name.lower()) == [(0,)]


def test_an_organization_is_known_by_its_id(cluster, github, admin):
    former, local, number = github.name, github.name.lower(), github.id_of("organization")
    github.repository("app")
    with contextlib.closing(Issuer([Key("ES256", "key")])) as keys:
        actions = {"iss": f"{github.url}/_services/token", "aud": urlsplit(cluster.url()).netloc}
        issuer = ok(cluster.admin("POST", "admin/issuers", {
            "issuer": actions["iss"], "audience": actions["aud"], "jwks": keys.jwks(), "rules": [{
                "match": {"sub": f"repo:{former}/old:*"}, "repository": "other/old", "packages": "read"}]}), 201).json()

    def job(repository, repository_id, owner_id=number):
        return exchange(cluster, keys.token(**actions, repository=repository, repository_id=str(repository_id),
                                            repository_owner_id=str(owner_id)))

    def sync():
        cluster.metadb("sync", "--forges", "--org", local)
        return cluster.query("SELECT r.name, r.forge_id FROM repository r JOIN account o ON o.id = r.owner_id"
                             " WHERE o.login = %s ORDER BY 1", local)

    ok(cluster.admin("PUT", PATH, github.settings(ci=True)), 200)
    [(_, app)] = sync()
    github.name = unique("renamed")
    for _ in "before", "after a sync":
        github.signed_in(cluster, new_member(github))
        assert github.name in admin("github", "test")
        ok(job(f"{github.name}/app", app), 200)
        ok(job(f"{github.name}/new", 77), 200)
        ok(job(f"{github.name}/app", 78), 400)
        ok(job(f"{former}/app", app, number + 1000), 400)
        assert sync() == [("app", app), ("new", None)]
    assert re.search(f"(?s){github.name} \\({local} here\\).*repositories of:? +{github.name}", admin("github", "show"))
    assert f"replace it in the rules of the issuer {issuer['id']}" in cluster.metadb("sync", "--status")

    # The new name does not make the next sync a first one, which would forget the repositories' IDs.
    assert cluster.query("SELECT forge_begin(organization_id, split_part(place, ' ', 1) || ' third', true)"
                         " FROM organization_forge JOIN github_organization USING (organization_id)") == [(True,)]
    github.name, github.ids["organization"] = former, number + 1000
    assert "another organization" in problems(cluster, {"organizations": [{"name": former}]})
    ok(github.sign_in(Browser(cluster), new_member(github)), 403)


def test_the_identity_is_the_numeric_id(cluster, connected):
    login = new_member(connected)
    connected.signed_in(cluster, login)
    connected.ids[new_member(connected)] = connected.ids.pop(login)
    assert login_of(connected.signed_in(cluster, connected.members[-1])) == login
    assert "account=new" in ok(connected.sign_in(Browser(cluster), login), 403).text
    assert login_of(connected.signed_in(cluster, login, "?account=new")) == f"{login}-2"


def test_only_the_owner_links_an_existing_account(cluster, connected):
    login, browser, other = cluster.new_user().login, Browser(cluster), Browser(cluster)
    identity = {"issuer": f"{connected.url}/login/oauth", "subject": str(connected.id_of(login))}
    set_password(cluster, login)
    for one in browser, other:
        ok(one.call("POST", "session", {"login": login, "password": PASSWORD}), 201)
    ok(connected.sign_in(browser, login, "?account=link"), 403)  # not a member
    connected.members.append(login)
    assert "account=link" in ok(connected.sign_in(Browser(cluster), login), 403).text
    assert "/login/link" in ok(connected.sign_in(browser, login, "?account=link"), 303).headers["Location"]
    ok(other.call("POST", "session/identity-request", identity), 404)
    cluster.query("UPDATE token SET created_at = now() - interval '11 minutes' FROM account a"
                  " WHERE a.id = account_id AND a.login = %s", login)
    assert not ok(browser.call("GET", "session/identity-request"), 200).json()["matches_account"]
    ok(browser.call("POST", "session/identity-request", identity), 403)
    ok(browser.call("POST", "session", {"login": login, "password": PASSWORD}), 201)
    assert ok(browser.call("GET", "session/identity-request"), 200).json()["matches_account"]
    ok(browser.call("POST", "session/identity-request", identity), 204)
    assert login_of(connected.signed_in(cluster, login)) == login
    assert "already linked" in ok(connected.sign_in(browser, login, "?account=link"), 403).text


def test_elevation_needs_a_password_of_the_registry(cluster, connected):
    connected.signed_in(cluster, login := new_member(connected))
    ok(cluster.admin("PUT", f"users/{login}/site_admin"), 204)
    set_password(cluster, login)
    browser = connected.signed_in(cluster, login, "?prompt=login")
    refused(browser.call("POST", "session/elevation", {}), 403, "GitHub")
    ok(browser.call("GET", PATH), 403)
    ok(browser.call("POST", "session/elevation", {"password": PASSWORD}), 201)
    ok(browser.call("GET", PATH), 200)


@pytest.mark.large
def test_the_private_key_is_reencrypted(cluster, connected):
    for action, is_plain in ("decrypt", True), ("encrypt", False):
        run(ROOT / "deploy/packhouse", "--dir", cluster.dir, "secrets", action)
        wait_for(f"the keeper does not {action} the key", lambda is_plain=is_plain: is_plain == (
            cluster.query("SELECT private_key FROM github_app") == [(connected.pem,)]))
    assert problems(cluster, {}) == ""
