"""Two-factor sign-in in a real browser, with oathtool as the authenticator and zbarimg as its camera."""

import pytest

from harness.registry import ok

TAKES_LONG = True


@pytest.fixture(scope="module")
def cluster(start_cluster):
    """The scenario changes the sign-in policy."""
    made = start_cluster(storage=1, workers=1)
    yield made
    made.stop()


def test_an_administrator_enrolls_and_recovers(cluster, web_program, tmp_path):
    admin, colleague = cluster.new_user(), cluster.new_user()
    ok(cluster.admin("PUT", f"users/{admin.login}/site_admin"), 204)
    setup = ok(cluster.admin("POST", f"admin/users/{colleague.login}/password-setup"), 201).json()["setup_token"]
    ok(cluster.admin("POST", "admin/organizations", {"login": "acme", "admin": admin.login}), 201)
    ok(cluster.admin("PATCH", "admin/sign-in-policy", {"owner_invitations": True}), 200)
    invitation = ok(cluster.admin("POST", "orgs/acme/invitations", {}), 201).json()["invitation_token"]
    web_program("two_factor", admin, colleague=colleague.login, setup=setup, directory=str(tmp_path),
                invitation=invitation)
