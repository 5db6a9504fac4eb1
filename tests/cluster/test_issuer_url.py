"""Testing an OpenID Connect provider, and correcting its URL."""

import contextlib
import types

import pytest

from harness.client import logged_in_owner, new_shell  # noqa: F401
from harness.issuer import Issuer, Key
from harness.policy import Jobs, Project
from harness.provider import Provider
from harness.registry import ok

SHARES_CLUSTER = True
KEY = Key("ES256", "key")


@pytest.fixture
def provider():
    with contextlib.closing(Provider([KEY])) as made:
        yield made


@pytest.fixture
def add(cluster):
    """add(url) registers an issuer until the test ends."""
    with contextlib.ExitStack() as ends:
        def register(url, sign_in=False, **more):
            body = {"issuer": url, "audience": "corrected", **more}
            number = ok(cluster.admin("POST", "admin/issuers", body), 201).json()["id"]
            path = f"admin/issuers/{number}"
            ends.callback(cluster.admin, "DELETE", path)
            if sign_in:
                ok(cluster.admin("PUT", f"{path}/sign-in", {"client_id": "registry", "renewal": False}), 200)
            return types.SimpleNamespace(id=number, move=lambda to: cluster.admin("PATCH", path, {"issuer": to}))

        yield register


def failure(cluster, **body):
    return ok(cluster.admin("POST", "admin/issuers/test", body), 422).json()["errors"][0]["message"]


def test_test_names_what_is_wrong(cluster, provider, add):
    ok(cluster.admin("POST", "admin/issuers/test", {"issuer": provider.url, "sign_in": True}), 204)
    assert f"own URL is {provider.url}," in failure(cluster, issuer=provider.url + "/")
    assert "/realm/.well-known/openid-configuration: status 500" in failure(cluster, issuer=provider.url + "/realm")
    assert "/lost: status 500" in failure(cluster, id=add(provider.url, jwks_url=provider.url + "/lost").id)
    with contextlib.closing(Issuer([KEY])) as jobs:
        ok(cluster.admin("POST", "admin/issuers/test", {"issuer": jobs.url}), 204)
        assert "no sign-in" in failure(cluster, id=add(jobs.url, sign_in=True).id)
    ok(cluster.admin("POST", "admin/issuers/test", {"id": 1 << 40}), 404)


def test_client_warns_and_corrects_the_url(cluster, packhouse, provider):
    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    added = packhouse.attempt("issuer", "add", provider.url + "/", "--audience", "cli", "--jq", ".id")
    number = added.stdout.strip()
    assert added.returncode == 0 and f"issuer set {number} --issuer URL" in added.stderr
    assert "own URL" in packhouse.error("issuer", "test", number)
    assert "warning" not in packhouse.attempt("issuer", "set", number, "--issuer", provider.url, "--yes").stderr
    assert "passed" in packhouse("issuer", "test", number)
    packhouse("issuer", "delete", number, "--yes")


def test_identities_and_groups_stay_with_their_provider(cluster, provider, add):
    user, linked, mapped = cluster.new_user(), add(provider.url + "/", True), add(provider.url + "/groups", True)
    ok(cluster.admin("POST", f"admin/users/{user.login}/identities", {"issuer": provider.url + "/", "subject": "7"}))
    cluster.new_organization(f"org-{user.login}", user.login)
    ok(cluster.admin("POST", f"orgs/org-{user.login}/group-mappings",
                     {"issuer": provider.url + "/groups", "group": "staff", "role": "member"}))
    for issuer in linked, mapped:
        assert "bound to this provider" in ok(issuer.move(provider.url + "/other"), 422).text
    assert ok(linked.move(provider.url), 200).json().items() >= {"issuer": provider.url, "has_identities": True}.items()


def test_new_url_is_checked_like_that_of_a_new_issuer(provider, add):
    add(provider.url, sign_in=True, audience="first")
    assert "already sign in" in ok(add(provider.url + "/a", sign_in=True).move(provider.url), 409).text
    jobs = add(provider.url + "/b", audience="first",
               rules=[{"match": {"ref": "main"}, "repository": "{repository}", "packages": "read"}])
    for url, words in ((provider.url, "another issuer"), ("ldap://directory.invalid", "https URL"),
                       ("https://token.actions.githubusercontent.com", "any owner")):
        assert words in ok(jobs.move(url), 422).text


def test_change_revokes_tokens_and_keeps_bound_repositories(cluster):
    with contextlib.closing(Jobs(cluster)) as jobs:
        project, path = Project(cluster, jobs), f"admin/issuers/{jobs.id}"
        job = project.job_with()
        ok(project.pull(project.built, job), 200)
        for url in jobs.url + "/other", jobs.url:
            ok(cluster.admin("PATCH", path, {"issuer": url}), 200)
        ok(project.pull(project.built, job), 401)
        jobs.registry_token(project.repository, repository_id="77", repository_owner_id="7")
        assert "bound to this provider" in ok(cluster.admin("PATCH", path, {"issuer": jobs.url + "/"}), 422).text
