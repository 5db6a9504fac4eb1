"""Renewal with the real oidc-provider, and what registry clients print when a sign-in has ended."""

import shutil
import subprocess

import pytest

from harness.cluster import ROOT
from harness.provider import Browser
from harness.registry import ok
from harness.run import Failed, assert_installed, wait_for

SHARES_CLUSTER = True

INSTALLED = ROOT / "build/provider"  # by tests/runner/get_npm


@pytest.fixture
def issuer(production_site):
    """The provider's URL and its ID in the registry."""
    cluster = production_site.cluster
    assert_installed(INSTALLED)
    program = shutil.copy(ROOT / "tests/clients/provider/server.mjs", INSTALLED)
    with subprocess.Popen(["timeout", "600", "node", program], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True) as node:
        url = next(line for line in node.stdout if line.startswith("issuer ")).split()[1]
        number = ok(cluster.admin("POST", "admin/issuers", {"issuer": url, "audience": "jobs"}), 201).json()["id"]
        settings = ok(cluster.admin("PUT", f"admin/issuers/{number}/sign-in", {
            "client_id": "packhouse", "client_secret": "a secret/+", "scopes": ["openid", "offline_access"],
            "renewal": True, "renewal_consent": True}), 200).json()
        callback = f"/login/oidc/{number}/callback"
        print(f"{cluster.url()}{callback} https://{production_site.registry}{callback}", file=node.stdin, flush=True)
        assert settings["renewal"] and "ready\n" in node.stdout
        yield url, number
        cluster.admin("PATCH", "admin/sign-in-policy", {"emergency_accounts": []})
        cluster.admin("DELETE", f"admin/issuers/{number}")
        node.terminate()


def test_disabled_user_loses_access(production_site, issuer, skopeo, docker, image):
    cluster, (url, number) = production_site.cluster, issuer
    user = cluster.new_user(("write:packages", "admin:org"))
    org = f"{user.login}-org"
    cluster.new_organization(org, user.login)
    name = f"{production_site.registry}/{org}/app:v1"
    skopeo("copy", *production_site.options("dest-"), "--dest-creds", user.credentials, image, f"docker://{name}")
    ok(cluster.admin("POST", f"admin/users/{user.login}/identities", {"issuer": url, "subject": user.login}), 201)
    ok(cluster.admin("PUT", f"orgs/{org}/sso", {"issuer": url}), 200)
    ok(cluster.admin("PATCH", f"orgs/{org}", {"sso_required": True}), 200)
    browser = Browser(cluster)
    start = ok(browser.get(f"/login/oidc/{number}"), 303).headers["Location"]
    ok(browser.session.get(f"{start}&login_hint={user.login}", timeout=120), 200)
    [token] = ok(browser.call("GET", "user/tokens"), 200).json()
    ok(browser.call("PUT", f"user/tokens/{token['id']}/sso/{org}"), 204)
    docker("login", "-u", user.login, "-p", user.token, production_site.registry)

    def renew():
        """Returns the new refresh token, or None if the sign-in has ended."""
        cluster.query("UPDATE identity_renewal SET due_at = now() WHERE issuer_id = %s", number)
        wait_for("the keeper has not finished", lambda: not cluster.query(
            "SELECT FROM identity_renewal WHERE issuer_id = %s AND due_at < now() + interval '3 minutes'", number))
        return cluster.query("SELECT max(refresh_token) FROM identity_renewal WHERE issuer_id = %s", number)[0][0]

    def assert_clients_print(text):
        for pull in (lambda: docker("pull", name),
                     lambda: skopeo("inspect", *production_site.options(), "--creds", user.credentials,
                                    f"docker://{name}")):
            with pytest.raises(Failed) as failure:
                pull()
            assert text in failure.value.output

    assert renew() and renew()
    skopeo("inspect", "--raw", *production_site.options(), "--creds", user.credentials, f"docker://{name}")
    ok(browser.session.post(f"{url}/disable/{user.login}", timeout=120), 200)
    assert renew() is None
    ok(browser.call("GET", "user"), 401)
    assert_clients_print("/login and try again")
    # The site exempts an emergency account, but the organization does not.
    ok(cluster.admin("PATCH", "admin/sign-in-policy", {"emergency_accounts": [user.login]}), 200)
    assert_clients_print(f"/orgs/{org}/sso and try again")
    docker("logout", production_site.registry)
