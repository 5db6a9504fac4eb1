"""The usernames of new accounts, reused usernames, and accounts that pass to another person."""

import json
import re
import uuid

import pytest

from harness.client import new_shell  # noqa: F401 (a fixture)
from harness.cluster import User
from harness.problems import wait_for_no_problem, wait_for_problem
from harness.provider import Browser
from harness.registry import ok
from harness.slapd import Slapd, password_of, person, sync, user_dn
from test_admin_api import rest
from test_oidc_sign_in import key, link, providers, told, whoami  # noqa: F401

EVERYONE = {"match": {"sub": "*"}, "login": "{preferred_username}", "email": "{email}"}


@pytest.fixture(name="cluster", scope="module")
def start_small_cluster(start_cluster):
    cluster = start_cluster(storage=1, replicas=1, gateways=1, workers=1)
    yield cluster
    cluster.stop()


@pytest.fixture(name="issuer")
def issuer_factory(providers):  # noqa: F811
    return lambda creates=EVERYONE, **settings: providers(creates, **settings)


def attempt(cluster, provider, name, query="", **claims):
    provider.person = {"sub": str(uuid.uuid4()), "preferred_username": name, "email_verified": True, **claims}
    browser = Browser(cluster)
    response = browser.land(*provider.authorize(browser.get(f"/login/oidc/{provider.id}{query}").headers["Location"]))
    response.browser = browser
    return response


def user_of(cluster, browser):
    scopes = ["write:packages", "delete:packages", "admin:org"]
    token = ok(browser.call("POST", "user/tokens", {"scopes": scopes}), 201).json()["token"]
    return User(cluster, whoami(browser), token)


def sign_in(cluster, *arguments, **claims):
    response = attempt(cluster, *arguments, **claims)
    assert response.status_code < 400, response.text
    return user_of(cluster, response.browser)


def works(user):
    return rest(user.cluster, "GET", "user", user.token).status_code == 200


def block(user, reason="renewal_limit"):
    user.cluster.query("SELECT account_block_add(id, %s) FROM account WHERE login = %s", reason, user.login)
    assert not works(user)


def unlink(user):
    path = f"admin/users/{user.login}/identities"
    for identity in ok(user.cluster.admin("GET", path), 200).json():
        ok(user.cluster.admin("DELETE", f"{path}/{identity['id']}"), 204)


def test_any_name_gets_an_account(cluster, issuer):
    provider = issuer()
    for name, expected in {
            "Café": "cafe", "Łódź.Straße": "lodz-strasse", "Việt": "viet", "nai\u0308ve": "naive", "o'test": "otest",
            "_a.-b__c_": "a-b-c", "g_example.com#EXT#@example.org": "g-example-com-ext", "Security": "security-user",
            "x" * 38 + ".y": "x{38}", "4711": "4711", "+15550100": r"user-\d{6}", "测试": r"user-\d{6}"}.items():
        assert re.fullmatch(expected, sign_in(cluster, provider, name).login)
    assert sign_in(cluster, provider, "用户1", email="yong.hu@example.org").login == "yong-hu"


def test_a_taken_name_offers_a_separate_account(cluster, issuer):
    provider, name = issuer(), "t" * 39
    sign_in(cluster, provider, f"{name}@one.example")
    told(attempt(cluster, provider, f"{name}@two.example"), 403, f"?account=new to create the account {name[:37]}-2")
    for number in (2, 3):
        assert sign_in(cluster, provider, name, "?account=new").login == f"{name[:37]}-{number}"
    query = "?account=new&return_to=/login/device"
    told(attempt(cluster, provider, name, "?return_to=/login/device"), 403, query)
    assert "/login/device?" in attempt(cluster, provider, name, query).headers["Location"]
    told(attempt(cluster, issuer(None), name, "?account=new"), 403, "no account is linked")


def test_a_separate_account_does_not_bypass_a_suspension(cluster, issuer):
    provider = issuer()
    user = sign_in(cluster, provider, "barred", sub="1")
    ok(cluster.admin("PUT", "users/barred/suspended"), 204)
    told(attempt(cluster, provider, "barred", "?account=new", sub="1"), 403, "suspended")
    told(attempt(cluster, issuer(), "barred", "?account=new"), 403, "already taken")
    unlink(user)
    told(attempt(cluster, provider, "barred", "?account=new", sub="1"), 403, "already taken")
    assert sign_in(cluster, provider, "barred", "?account=new", sub="2").login == "barred-2"

    sign_in(cluster, provider, "twin")
    second = sign_in(cluster, provider, "twin", "?account=new", sub="3", email="twin@example.org")
    ok(cluster.admin("PUT", "users/twin-2/suspended"), 204)
    told(attempt(cluster, issuer(), "twin", "?account=new", email="twin@example.org"), 403, "already taken")
    unlink(second)
    told(attempt(cluster, provider, "twin", "?account=new", sub="3"), 403, "already taken")


@pytest.mark.parametrize("setting, offered", [("subject_claim", False), ("client_id", False), ("groups_claim", True)])
def test_new_subjects_do_not_bypass_a_suspension(cluster, issuer, setting, offered):
    provider = issuer()
    user = sign_in(cluster, provider, setting)
    ok(cluster.admin("PUT", f"users/{user.login}/suspended"), 204)
    changed = ok(cluster.admin("PATCH", f"{provider.path}/sign-in/settings", {setting: "oid"}), 200).json()
    provider.client_id = changed["client_id"]
    response = attempt(cluster, provider, setting, oid="1")
    told(response, 403, "maps to the existing account")
    assert ("?account=new" in response.text) == offered
    ok(attempt(cluster, provider, setting, "?account=new", oid="1"), 303 if offered else 403)


def test_a_suspended_users_token_is_refused_with_the_reason(cluster):
    user = cluster.new_user()
    ok(cluster.admin("PUT", f"users/{user.login}/suspended"), 204)
    message = ok(rest(cluster, "GET", "user", user.token), 401).json()["message"]
    assert message.startswith("Bad credentials: the account that owns this token is suspended")


def test_a_derived_name_never_links_accounts(cluster, issuer):
    first, linking = issuer(), issuer(links="subject", subject_claim="preferred_username")
    for existing, arriving in (("resume", "résumé"), ("élan", "elan")):
        sign_in(cluster, first, existing)
        told(attempt(cluster, linking, arriving), 403, "?account=new")


@pytest.mark.parametrize("subject", ["same", "other"])
@pytest.mark.parametrize("way", ["admin", "email", "recreated"])
def test_only_another_subject_revokes_credentials_after_an_unlink(cluster, issuer, way, subject):
    settings, name = {"links": "email", "verifies_email": True}, f"{way}-{subject}"
    provider = issuer(**settings)
    user = sign_in(cluster, provider, name, sub="same", email=f"{name}@example.org")
    if way == "recreated":
        ok(cluster.admin("DELETE", provider.path), 204)
        provider.id = ok(cluster.admin("POST", "admin/issuers", {"issuer": provider.url, "audience": "a"})).json()["id"]
        provider.path = f"admin/issuers/{provider.id}"
        ok(cluster.admin("PUT", f"{provider.path}/sign-in", {
            "client_id": provider.client_id, "client_secret": provider.client_secret, **settings}), 200)
    unlink(user)
    if way != "admin" and subject == "other":
        namesake = attempt(cluster, provider, name, sub=subject, email=f"{name}@example.org").browser
        ok(namesake.call("GET", "user"), 401)
        ok(namesake.call("GET", "session/identity-request"), 200)
    if way == "admin" or subject == "other":
        link(cluster, name, provider, subject)
    assert sign_in(cluster, provider, name, sub=subject, email=f"{name}@example.org").login == name
    assert works(user) == (subject == "same")


def test_another_provider_revokes_credentials_only_of_a_blocked_account(cluster, issuer):
    old, new = issuer(), issuer(links="subject")
    users = [sign_in(cluster, old, name) for name in ("stays", "left")]
    block(users[1])
    told(attempt(cluster, new, "left", sub="left"), 403, "already taken")
    link(cluster, "left", new, "left")
    for user in users:
        assert sign_in(cluster, new, user.login, sub=user.login).login == user.login
    assert [works(user) for user in users] == [True, False]
    block(sign_in(cluster, old, "refused"), "provider_refused")
    told(attempt(cluster, new, "refused", sub="refused"), 403, "release the username")


def test_a_second_subject_inherits_neither_tokens_nor_groups(cluster, issuer):
    provider = issuer()
    early = sign_in(cluster, provider, "handover", sub="1")
    link(cluster, "handover", provider, "2")
    assert not works(early)
    cluster.new_organization("crew", cluster.new_user().login)
    ok(cluster.admin("POST", "orgs/crew/group-mappings", {"issuer": provider.url, "group": "g", "role": "member"}), 201)
    late = sign_in(cluster, provider, "handover", sub="1", groups=["g"])
    ok(cluster.admin("GET", "orgs/crew/memberships/handover"), 200)
    cluster.query("SELECT identity_sign_in_end(id, 'invalid_grant') FROM account_identity WHERE groups = '{g}'")
    assert works(sign_in(cluster, provider, "handover", sub="2")) and not works(late)
    ok(cluster.admin("GET", "orgs/crew/memberships/handover"), 404)


def test_a_released_name_gets_a_new_account(cluster, issuer, packhouse):
    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    provider = issuer(links="email", verifies_email=True)
    leaver = sign_in(cluster, provider, "re.used", sub="1", email="re.used@example.org")
    leaver.registry().push_image("re-used/app", "v1", [b"layer"])
    assert "Suspend or rename" in packhouse.error("user", "release", "re-used")
    block(leaver)
    assert "re-used-former" in packhouse("user", "release", "re-used")
    ok(cluster.admin("DELETE", "admin/usernames/re-used"), 404)
    successor = sign_in(cluster, provider, "re.used", email="re.used@example.org")
    assert successor.login == "re-used" and not works(leaver)
    assert cluster.query("SELECT login FROM outside_name_find('re.used', 're-used')") == [("re-used",)]
    ok(successor.registry().manifest("re-used/app", "v1"), 404)
    ok(successor.registry().manifest("re-used-former/app", "v1"), 403)
    told(attempt(cluster, provider, "re.used", sub="1"), 403, "suspended")
    packhouse("user", "resume", "re-used-former")
    assert works(sign_in(cluster, provider, "re.used", sub="1")) and not works(leaver)


@pytest.mark.parametrize("way", ["released", "relinked", "resumed"])
def test_a_successor_inherits_no_active_webhook_or_rule(cluster, issuer, way):
    provider = issuer()
    user = sign_in(cluster, provider, way)
    cluster.new_organization(f"{way}-org", way)
    paths = []
    for kind, body in (("hooks", {"config": {"url": provider.url}, "events": ["quota"]}),
                       ("remotes", {"mode": "push", "url": provider.url.replace("http:", "https:")})):
        path = f"orgs/{way}-org/{kind}"
        paths.append(f"{path}/{ok(rest(cluster, 'POST', path, user.token, json=body), 201).json()['id']}")
    ok(cluster.admin("PUT", f"users/{way}/suspended"), 204)
    if way == "released":
        ok(cluster.admin("DELETE", f"admin/usernames/{way}"), 200)
    elif way == "relinked":
        link(cluster, way, provider, "successor")
    ok(cluster.admin("DELETE", f"users/{way}{'-former' * (way == 'released')}/suspended"), 204)
    assert [ok(cluster.admin("GET", path), 200).json()["active"] for path in paths] == [way == "resumed"] * 2


@pytest.mark.parametrize("history", ["private", "public", "transferred"])
def test_a_former_name_is_released_unless_it_served_public_packages(cluster, issuer, history):
    user = sign_in(cluster, issuer(), f"was-{history}")
    registry, package = user.registry(), "user/packages/container/app"
    registry.push_image(f"{user.login}/app", "v1", [b"layer"])
    if history == "transferred":
        cluster.new_organization("acme", user.login)
        ok(rest(cluster, "POST", f"{package}/transfer", user.token, json={"new_owner": "acme"}), 200)
        package = "orgs/acme/packages/container/app"
    for visibility in () if history == "private" else ("public", "private"):
        ok(rest(cluster, "PATCH", f"{package}/settings", user.token, json={"visibility": visibility}), 200)
    ok(cluster.admin("PATCH", f"admin/users/{user.login}", {"login": f"now-{history}"}), 202)
    ok(registry.manifest(f"{user.login}/app", "v1"), 200)
    ok(cluster.admin("DELETE", f"admin/usernames/{user.login}"), 200 if history == "private" else 409)
    assert registry.manifest(f"{user.login}/app", "v1").ok == (history != "private")


def test_directory_users_get_accounts_and_inherit_no_tokens(cluster, request):
    slapd = Slapd("".join(person(name, mail="mu.lu@example.org") for name in ("fiance", "fiancé", "目录")))
    request.addfinalizer(slapd.stop)
    directory = ok(cluster.admin("POST", "admin/directories", slapd.settings(link_by_username=True)), 201).json()
    path, browser = f"admin/directories/{directory['id']}", Browser(cluster)

    def enter(name, status=201, **more):
        body = {"login": name, "password": password_of(name), **more}
        return ok(browser.call("POST", "session", body), status).json()

    def preview(name):
        return ok(cluster.admin("POST", f"{path}/test", {"username": name}), 200).json()["user"]

    ok(cluster.admin("POST", "admin/users", {"login": "fiance"}), 201)
    assert preview("目录")["account"] == enter("目录")["login"] == "mu-lu"
    assert preview("fiancé")["sign_in"] == "username_taken"
    assert enter("fiancé", 403)["errors"][0]["field"] == "new_account"
    assert enter("fiancé", new_account=True)["login"] == "fiance-2"
    assert enter("fiance")["login"] == "fiance"
    for by_admin in (True, False):
        leaver = user_of(cluster, browser)
        slapd.delete(user_dn("fiance"))
        slapd.change(person("fiance"))
        if by_admin:
            sync(cluster, path)
            link(cluster, "fiance", slapd, preview("fiance")["subject"])
            sync(cluster, path)
        else:
            unlink(leaver)
            assert preview("fiance")["sign_in"] == "username_taken"
            enter("fiance", 403)
            link(cluster, "fiance", slapd, preview("fiance")["subject"])
        browser = Browser(cluster)
        assert enter("fiance")["login"] == "fiance" and not works(leaver)


def test_imported_account_is_linked_only_to_its_own_name(cluster, request, issuer):
    pairs = (("John-Doe", "john.doe"), ("Jane.Roe", "jane-roe"))
    slapd = Slapd("".join(person(name) for pair in pairs for name in pair))
    request.addfinalizer(slapd.stop)
    directory = ok(cluster.admin("POST", "admin/directories", slapd.settings(link_by_username=True)), 201).json()
    path, provider = f"admin/directories/{directory['id']}", issuer(links="subject")
    request.addfinalizer(lambda: cluster.admin("DELETE", path))
    for name, namesake in pairs:
        login = ok(cluster.admin("POST", "admin/import/user", {"name": name, "create": True}), 200).json()["login"]
        told(attempt(cluster, provider, namesake, sub=namesake), 403, "?account=new")
        for who, preview, status in ((namesake, "username_taken", 403), (name, "links_account", 201)):
            user = ok(cluster.admin("POST", f"{path}/test", {"username": who}), 200).json()["user"]
            assert user["sign_in"] == preview
            body = ok(Browser(cluster).call("POST", "session", {"login": who, "password": password_of(who)}), status)
            assert status == 201 or body.json()["errors"][0]["field"] == "new_account"
        assert body.json()["login"] == sign_in(cluster, provider, name, sub=name).login == login


def test_account_from_a_sign_in_is_linked_only_to_its_own_name(cluster, issuer):
    first, linking = issuer(), issuer(links="subject")
    sign_in(cluster, first, "mary-major")
    told(attempt(cluster, linking, "mary.major", sub="mary.major"), 403, "?account=new")
    assert sign_in(cluster, linking, "mary-major", sub="Mary-Major").login == "mary-major"


def test_single_sign_in_settings_change_alone(cluster, issuer, packhouse):
    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    provider = issuer(renewal=True, renewal_limit=600, links="email", scopes=["openid", "offline_access"])
    path = f"{provider.path}/sign-in"
    before = ok(cluster.admin("GET", path), 200).json()
    provider.client_secret = "rotated"
    packhouse("sign-in", "secret", provider.url, "-", stdin="rotated\n")
    after = ok(cluster.admin("PATCH", f"{path}/settings", {"links": None, "renewal_interval": "1m"}), 200).json()
    assert after == {**before, "links": None, "renewal_interval": 60, "updated_at": after["updated_at"]}
    assert works(sign_in(cluster, provider, "rotated"))
    for invalid in ({"client_id": None}, {"token_url": None}, {"scopes": ["email"]}):
        ok(cluster.admin("PATCH", f"{path}/settings", invalid), 422)
    ok(cluster.admin("DELETE", path), 204)
    ok(cluster.admin("PATCH", f"{path}/settings", {"renewal": True}), 404)


def test_users_who_no_longer_match_the_rule_are_reported(cluster, issuer):
    provider = issuer({**EVERYONE, "match": {"realm_access.roles": "dev_*", "hd": "example.org"}},
                      groups_claim="realm_access.roles")
    roles = {"realm_access": {"roles": ["dev_web"]}}
    for name in ("matches", "moved", "regrouped"):
        sign_in(cluster, provider, name, sub=name, hd="example.org", **roles)
    link(cluster, cluster.new_user().login, provider, "never-matched")
    for name in ("moved", "never-matched"):
        sign_in(cluster, provider, name, sub=name, **roles)
    cluster.query("SELECT identity_groups_set(id, '{dev-web}') FROM account_identity WHERE subject = 'regrouped'")
    wait_for_problem(cluster, "users_outside_creation_rule", "2, including moved, regrouped")
    sign_in(cluster, provider, "moved", sub="moved", hd="example.org", **roles)
    ok(cluster.admin("PUT", "users/regrouped/suspended"), 204)
    wait_for_no_problem(cluster, "users_outside_creation_rule")


def test_hidden_rules_and_rules_for_any_owner_are_reported(cluster):
    def rule(packages, path="acme/app", owner="7", branch=None):
        refs = {"ref": [f"refs/heads/{branch}", "refs/tags/v*"]} if branch else {}
        return {"match": {"repository_owner_id": owner, "repository": path, **refs}, "repository": "{repository}",
                "packages": packages}

    def hidden(*rules):
        stored = ok(cluster.admin("PATCH", path, {"rules": rules}), 200).json()
        return [(one["rule"], one["hidden_by"]) for one in stored["hidden_rules"]]

    body = {"issuer": "https://token.actions.githubusercontent.com", "audience": "hidden-rules"}
    number = ok(cluster.admin("POST", "admin/issuers", body), 201).json()["id"]
    path, main, read = f"admin/issuers/{number}", rule("write", branch="main"), rule("read")
    try:
        assert hidden(main, read, rule("write", "acme/*")) == []
        assert hidden(rule("write", "acme/a_p"), rule("write", "acme/*", "8"), read, rule("read", "acme/a*")) == []
        # Release 0.7.0's form left these, after a change of the branch or of the owner's ID.
        assert hidden(rule("write", branch="release"), main, read) == [(3, 2)]
        assert hidden(rule("write", owner="8", branch="main"), main, read, rule("read", owner="8")) == [(4, 2)]
        assert hidden(main, rule("write", "acme/*"), read) == [(3, 2)]
        wait_for_problem(cluster, "issuer_rules_too_wide", f"rule 3 of the issuer {number} ")

        for match in {"ref": "refs/heads/main"}, {"repository": ["acme/app", "*/app"]}, {"sub": "repo:*"}:
            anyone = {**read, "match": match}
            assert "any owner" in ok(cluster.admin("PATCH", path, {"rules": [main, anyone]}), 422).text
        cluster.query("UPDATE issuer SET rules = %s WHERE id = %s", json.dumps([anyone]), number)
        assert hidden(anyone, {**read, "match": {"sub": "repo:acme/*"}}) == [(2, 1)]
        wait_for_problem(cluster, "issuer_rules_too_wide", "accepts the jobs of any owner")
        assert hidden(read, read) == [(2, 1)]
        wait_for_no_problem(cluster, "issuer_rules_too_wide")
    finally:
        ok(cluster.admin("DELETE", path), 204)


@pytest.mark.parametrize("table, column", [("issuer", "rules"), ("issuer_sign_in", "creates"), ("policy", "document")])
def test_new_claim_exclusions_are_refused_and_stored_ones_reported(cluster, issuer, table, column):
    provider, org = issuer(), f"excluding-{column}"
    cluster.new_organization(org, cluster.new_user().login)

    def store(*patterns):
        rule = {"match": {"ref": patterns}}
        return cluster.admin(*{
            "rules": ("PATCH", provider.path, {"rules": [{**rule, "repository": "a/b", "packages": "read"}]}),
            "creates": ("PUT", f"{provider.path}/sign-in", {"client_id": "c", "creates": {**rule, "login": "{sub}"}}),
            "document": ("PUT", f"orgs/{org}/policy",
                         {"mode": "audit", "workflows": [{**rule, "repository": "linked"}]})}[column])

    for patterns in (("refs/*", "!refs/pull/*"), ("!guests", "*"), ("v*", "!*-rc")):
        assert "cannot exclude" in ok(store(*patterns), 422).text
    for patterns in (("!staff",), ("staff", "!staff", "dev-*", "!s*"), ("*", "NOT-guests")):
        ok(store(*patterns), 200)
    cast = "jsonb" if table == "policy" else "text"
    cluster.query(f"UPDATE {table} SET {column} = replace({column}::text, 'NOT-', '!')::{cast}")
    wait_for_problem(cluster, "claim_exclusion_ignored", f"{org if table == 'policy' else provider.url} has the")
    ok(store("*", "!guests", "more"), 200)
    ok(store("*", "!guests", "!more"), 422)
    ok(store("staff"), 200)
    wait_for_no_problem(cluster, "claim_exclusion_ignored")
