"""An email match needs confirmation, and elevation after a provider's sign-in needs a recent auth_time."""

import time
from urllib.parse import parse_qs, urlsplit

import pytest

import test_oidc_sign_in
from harness.provider import Browser
from harness.registry import ok
from test_admin_api import refused
from test_oidc_sign_in import CREATES, link, newcomer, told, whoami
from test_sign_in import PASSWORD, set_up

SHARES_CLUSTER = True

key, providers = test_oidc_sign_in.key, test_oidc_sign_in.providers
REQUEST = "session/identity-request"


def claim_address_of(user, provider, subject="77"):
    """Returns the body that confirms this identity."""
    provider.person = {"sub": subject, "preferred_username": "at-provider", "email": f"{user.login}@example.org",
                       "email_verified": True}
    return {"issuer": provider.url, "subject": subject}


def sign_in_otherwise(cluster, browser, user, provider):
    provider.person = {"sub": user.login}
    link(cluster, user.login, provider, user.login)
    assert browser.sign_in(provider).status_code == 303


def identities(cluster, user, provider):
    listed = ok(cluster.admin("GET", f"admin/users/{user.login}/identities"), 200).json()
    return [one["subject"] for one in listed if one["issuer"] == provider.url]


def test_email_match_signs_in_only_after_the_account_confirms(cluster, providers):
    provider, user, browser = providers(CREATES, links="email"), cluster.new_user(), Browser(cluster)
    identity = claim_address_of(user, provider)
    answer = browser.sign_in(provider, "?return_to=/acme")
    told(answer, 403, f"ask a site administrator to link it: issuer {provider.url}, subject 77")
    assert answer.headers["Refresh"] == f"0; url={browser.base}/login/link?return_to=/acme"
    assert user.login not in answer.text and identities(cluster, user, provider) == []
    assert ok(browser.call("GET", REQUEST), 200).json() == {
        **identity, "username": "at-provider", "email": f"{user.login}@example.org", "matches_account": False}
    refused(browser.call("POST", REQUEST, identity), 401, "Requires authentication")
    sign_in_otherwise(cluster, browser, user, providers())
    assert ok(browser.call("GET", REQUEST), 200).json()["matches_account"]
    ok(browser.call("POST", REQUEST, identity), 204)
    refused(browser.call("GET", REQUEST), 404, "not started in this browser")
    later = Browser(cluster)
    assert later.sign_in(provider).status_code == 303 and whoami(later) == user.login
    log = ok(cluster.admin("GET", f"admin/audit-log?phrase=action:user.identity_add%20actor:{user.login}"), 200).json()
    assert len(log) == 1


def test_site_admin_confirms_an_email_match(cluster, providers):
    provider, user, browser = providers(links="email"), cluster.new_user(), Browser(cluster)
    claim_address_of(user, provider)
    told(browser.sign_in(provider), 403, "must confirm the link")
    link(cluster, user.login, provider, "77")
    assert browser.sign_in(provider).status_code == 303 and whoami(browser) == user.login


def test_confirmation_needs_both_proofs_in_one_browser(cluster, providers):
    provider, other = providers(links="email"), providers()
    victim, attacker = cluster.new_user(("user",)), cluster.new_user()
    victims, attackers = Browser(cluster), Browser(cluster)
    sign_in_otherwise(cluster, victims, victim, other)
    sign_in_otherwise(cluster, attackers, attacker, other)
    forged = claim_address_of(victim, provider, "attacker")
    told(attackers.sign_in(provider), 403, "must confirm")
    refused(attackers.call("POST", REQUEST, forged), 403, "cannot confirm")
    with_token = attackers.session.post(f"{attackers.base}/api/v3/{REQUEST}", json=forged, timeout=60,
                                        headers={"Authorization": f"Bearer {victim.token}"})
    refused(with_token, 403, "")
    # Neither the confirmation page nor the provider's response can be forwarded.
    refused(victims.call("GET", REQUEST), 404, "not started in this browser")
    told(victims.land(*attackers.begin(provider)), 400, "not started in this browser")
    own = claim_address_of(victim, provider, "victim")
    told(victims.sign_in(provider), 403, "must confirm")
    refused(victims.call("POST", REQUEST, forged), 404, "not started in this browser")
    refused(victims.call("POST", REQUEST, own, site="cross-site"), 401, "Requires authentication")
    assert identities(cluster, victim, provider) == []


@pytest.mark.parametrize("change, status", [("expiry", 404), ("links", 403), ("promotion", 403)])
def test_identity_request_is_validated_again_at_confirmation(cluster, providers, change, status):
    provider, user, browser = providers(links="email"), cluster.new_user(), Browser(cluster)
    sign_in_otherwise(cluster, browser, user, providers())
    identity = claim_address_of(user, provider)
    told(browser.sign_in(provider), 403, "must confirm")
    if change == "expiry":
        cluster.query("UPDATE identity_request SET ends_at = now() WHERE issuer_id = %s RETURNING 1", provider.id)
    elif change == "links":
        ok(cluster.admin("PUT", provider.path + "/sign-in", {"client_id": provider.client_id}), 200)
    else:
        ok(cluster.admin("PUT", f"users/{user.login}/site_admin"), 204)
    refused(browser.call("POST", REQUEST, identity), status, "")
    assert identities(cluster, user, provider) == []


@pytest.mark.parametrize("verifies, status", [(False, 403), (True, 200)])
def test_address_of_a_created_account_counts_only_from_a_verifying_provider(cluster, providers, verifies, status):
    """Otherwise an attacker could prepare an account that the owner of the address is later signed in to."""
    creating, linking = providers(CREATES, verifies_email=verifies), providers(links="email", verifies_email=True)
    newcomer(cluster, creating, email_verified=True)
    assert Browser(cluster).sign_in(creating).status_code == 303
    linking.person = creating.person
    assert Browser(cluster).sign_in(linking).status_code == status


@pytest.fixture
def admin(cluster, providers):
    """A site admin, and the provider that is linked to the account."""
    provider, user = providers(), cluster.new_user()
    ok(cluster.admin("PUT", f"users/{user.login}/site_admin"), 204)
    link(cluster, user.login, provider, provider.person["sub"])
    return user, provider


def test_elevation_needs_a_recent_auth_time(cluster, admin):
    _, provider = admin
    now, browser = int(time.time()), Browser(cluster)
    for auth_time, message in ((now - 864000, "prompt=login"), (now + 864000, "did not report"),
                               (str(now), "did not report"), (1e300, "did not report")):
        provider.claims = {"auth_time": auth_time}
        assert browser.sign_in(provider, "?prompt=login").status_code == 303
        assert ok(browser.call("GET", "session"), 200).json()["user"]["elevation"]["needs_password"]
        refused(browser.call("POST", "session/elevation", {}), 403, message)
    provider.claims = {"auth_time": int(time.time())}
    assert browser.sign_in(provider).status_code == 303
    ok(browser.call("POST", "session/elevation", {}), 201)
    ok(browser.call("GET", "admin/issuers"), 200)


def test_prompt_login_asks_the_provider_to_authenticate_again(cluster, admin):
    _, provider = admin
    browser = Browser(cluster)
    for query, expected in (("", (None, None)), ("?prompt=login", (["login"], ["0"]))):
        sent = parse_qs(urlsplit(browser.get(f"/login/oidc/{provider.id}{query}").headers["Location"]).query)
        assert (sent.get("prompt"), sent.get("max_age")) == expected
    told(browser.get(f"/login/oidc/{provider.id}?prompt=none"), 400, "prompt must be")


def test_password_elevates_when_the_provider_omits_auth_time(cluster, admin):
    (user, provider), browser = admin, Browser(cluster)
    set_up(cluster, user.login)
    assert browser.sign_in(provider).status_code == 303
    refused(browser.call("POST", "session/elevation", {}), 403, f"packhouse user password {user.login}")
    assert ok(browser.call("GET", "session"), 200).json()["user"]["elevation"]["auth_time_missing"]
    ok(browser.call("POST", "session/elevation", {"password": PASSWORD}), 201)
