"""A dry run that names a package by a former name remains a dry run when the client follows the redirect."""

import pytest

from harness.people import Person

SHARES_CLUSTER = True


@pytest.mark.parametrize("marker", ["dry-run", "effect"])
def test_redirected_dry_run_changes_nothing(cluster, marker):
    owner = Person(cluster)
    packages = f"users/{owner.login}/packages/container"
    owner.registry().push_image(f"{owner.login}/old", "v1", [b"a layer"])
    owner.do("POST", f"{packages}/old/rename", {"name": "new"})
    response = owner.ask("DELETE", f"{marker}/{packages}/old")
    assert response.ok and response.url.endswith(f"/api/v3/{marker}/{packages}/new")
    assert owner.get(f"{packages}/new")["name"] == "new"
