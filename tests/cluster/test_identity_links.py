"""Whoever was here before he first came through an issuer; and what people are called elsewhere."""

import re
import time

from harness.provider import Browser
from harness.registry import ok
from test_admin_api import refused, rest
from test_oidc_sign_in import key, link, newcomer, provider, providers, told, whoami  # noqa: F401

SHARES_CLUSTER = True


def linked(answer, login, words):
    """He is signed in, is told whose account he has, and goes on by himself."""
    assert answer.status_code == 200, answer.text
    assert f"signed in as {login}." in answer.text and words in answer.text, answer.text
    assert re.search(r"url=(https://127\.0\.0\.1:\d+)?/acme$", answer.headers["Refresh"])
    assert answer.headers["Set-Cookie"].removeprefix("__Host-").startswith("packhouse=s")


def arrive(browser, provider):
    place, answer = provider.authorize(browser.get(f"/login/oidc/{provider.id}?return_to=/acme").headers["Location"])
    return browser.land(place, answer)


def test_who_was_imported_is_known_by_a_verified_address(cluster, providers):  # noqa: F811
    provider = providers({"match": {"sub": "*"}, "login": "{preferred_username}"}, links="email", verifies_email=True)
    known, browser = cluster.new_user(("user",)), Browser(cluster)
    said = {"sub": f"new {known.login}", "preferred_username": known.login, "email": f"{known.login}@Example.org"}
    for verified in (None, False, "no"):
        provider.person = {**said, "email_verified": verified}
        told(browser.sign_in(provider), 403, f"the username {known.login} is already taken")
    provider.person = {**said, "email_verified": True}
    linked(arrive(browser, provider), known.login, f"because the email address matches: {said['email']}")
    assert whoami(browser) == known.login
    assert browser.sign_in(provider).status_code == 303  # he is told once
    [(by,)] = cluster.query("SELECT detail->>'by' FROM audit WHERE action = 'user.identity_add' AND"
                            " detail->>'subject' = %s", said["sub"])
    assert by == "email"
    # Another subject with the same address is somebody else.
    provider.person = {**said, "sub": f"other {known.login}", "email_verified": True}
    told(Browser(cluster).sign_in(provider), 403, "the matching account is already linked")


def test_an_address_that_one_gives_oneself_takes_nobody_in(cluster, providers):  # noqa: F811
    provider = providers(links="email", verifies_email=True)
    attacker, victim = cluster.new_user(("user",)), f"victim-{time.time_ns()}@example.org"
    ok(rest(cluster, "PATCH", "user", attacker.token, json={"email": victim}), 200)
    provider.person = {"sub": victim, "email": victim, "email_verified": True}
    told(Browser(cluster).sign_in(provider), 403, "no account is linked")
    # A site admin's word counts, for one account: others are refused the address.
    ok(cluster.admin("PATCH", f"admin/users/{attacker.login}", {"email": victim}), 202)
    other = cluster.new_user().login
    ok(cluster.admin("PATCH", f"admin/users/{other}", {"email": victim}), 422)
    # Accounts of before that rule may share one, which then says nothing.
    share = "UPDATE account SET email = %s WHERE login = %s RETURNING id"
    number = cluster.query(share, victim, other)[0][0]
    cluster.query("UPDATE account_address SET email = %s WHERE account_id = %s RETURNING email", victim, number)
    told(Browser(cluster).sign_in(provider), 403, "no account is linked")
    cluster.query(share, "", other)
    linked(arrive(Browser(cluster), provider), attacker.login, victim)


def test_site_admins_are_linked_by_hand(cluster, providers):  # noqa: F811
    provider = providers(links="subject", subject_claim="preferred_username")
    admin = cluster.new_user()
    ok(cluster.admin("PUT", f"users/{admin.login}/site_admin"), 204)
    provider.person = {"sub": "x", "preferred_username": admin.login}
    told(Browser(cluster).sign_in(provider), 403, "belongs to a site administrator")
    link(cluster, admin.login, provider, admin.login)
    assert Browser(cluster).sign_in(provider).status_code == 303


def test_an_issuer_that_is_trusted_with_logins(cluster, providers):  # noqa: F811
    provider = providers(links="subject", subject_claim="preferred_username")
    known = cluster.new_user()
    provider.person = {"sub": "x", "preferred_username": f"{known.login}@evil.example"}
    told(Browser(cluster).sign_in(provider), 403, "no account is linked")
    provider.person = {"sub": "x", "preferred_username": known.login.replace("-", ".").upper()}
    linked(arrive(Browser(cluster), provider), known.login, "because the username matches")
    suspended = cluster.new_user()
    ok(cluster.admin("PUT", f"users/{suspended.login}/suspended"), 204)
    provider.person = {"sub": "x", "preferred_username": suspended.login}
    told(Browser(cluster).sign_in(provider), 403, "your account is suspended")
    ok(cluster.admin("DELETE", f"users/{suspended.login}/suspended"), 204)
    shown = ok(cluster.admin("GET", provider.path + "/sign-in"), 200).json()
    assert shown["links"] == "subject"
    ok(cluster.admin("PUT", provider.path + "/sign-in", {"client_id": provider.client_id}), 200)
    told(Browser(cluster).sign_in(provider), 403, "no account is linked")


def test_dots_and_underscores_are_hyphens_here(cluster, provider):  # noqa: F811
    login = newcomer(cluster, provider)
    first, last = login.split("-")
    provider.person["preferred_username"] = f"{first}.{last}@corp.example"
    browser = Browser(cluster)
    assert browser.sign_in(provider).status_code == 303 and whoami(browser) == login
    # Somebody else whose name comes to the same gets nothing, and both are named.
    provider.person = {**provider.person, "sub": "another one", "preferred_username": f"{first}_{last}"}
    told(Browser(cluster).sign_in(provider), 403, f"{first}_{last} maps to the existing account {login}, which")
    names = {one["subject"]: one["issuer"] for one in
             ok(cluster.admin("GET", f"admin/users/{login}/identities"), 200).json()}
    assert names == {f"subject of {login}": provider.url, f"{first}.{last}@corp.example": None}


def test_names_that_somebody_has_elsewhere(cluster):
    """By them sync knows whom an API means."""
    user, name = cluster.new_user(), f"Octo_Cat{time.time_ns()}"
    path = f"admin/users/{user.login}/identities"
    made = ok(cluster.admin("POST", path, {"issuer": None, "subject": name}), 201).json()
    assert (made["issuer"], made["subject"]) == (None, name.lower())
    again = refused(cluster.admin("POST", f"admin/users/{cluster.new_user().login}/identities", {
        "issuer": None, "subject": name.lower()}), 422, "Validation")
    assert again["errors"][0]["code"] == "already_exists"
    ok(cluster.admin("DELETE", f"{path}/{made['id']}"), 204)
    assert ok(cluster.admin("GET", path), 200).json() == []


def test_refused_change_of_a_user_stores_neither_the_login_nor_the_address(cluster):
    user, other = cluster.new_user().login, cluster.new_user().login
    new, address = f"{user}-new", f"{user}@example.org"

    def patch(status, **fields):
        ok(cluster.admin("PATCH", f"admin/users/{user}", fields), status)
        return cluster.query("SELECT login, email FROM account WHERE login IN (%s, %s)", user, new)

    ok(cluster.admin("PATCH", f"admin/users/{other}", {"email": f"{other}@example.org"}), 202)
    before = patch(202, login=user)
    assert patch(422, login=other, email=f"new-{address}") == before
    assert patch(422, login=new, email=f"{other}@example.org") == before
    assert patch(202, login=new, email=address) == [(new, address)]
