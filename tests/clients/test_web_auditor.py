"""The pages of an auditor in a real browser."""

import contextlib

import pytest

from harness.audited_site import AuditedSite
from harness.registry import ok
from harness.run import wait_for
from test_web_admin import new_person

TAKES_LONG = True
pytestmark = pytest.mark.large


@pytest.fixture(scope="module")
def cluster(start_cluster):
    return start_cluster(storage=1, workers=1, settings={"keeper.hook_networks": "127.0.0.1"})


def test_auditor_gets_pages_without_actions(cluster, web_program):
    gone = cluster.new_user()
    gone.registry().push_image(f"{gone.login}/tool", "v1", [b"layer"])
    gone.registry().pull_image(f"{gone.login}/tool", "v1")
    ok(cluster.admin("DELETE", f"admin/users/{gone.login}"))
    with contextlib.closing(AuditedSite(cluster)) as site:
        path = f"admin/pull-records?owner={gone.login}"
        wait_for("the pull is not recorded", lambda: ok(cluster.admin("GET", path)).json()["records"])
        web_program("auditor", cluster.new_user(), admin=new_person(cluster, site_admin=True).login, gone=gone.login,
                    pulled=cluster.admin("GET", path).json()["records"][0]["digest"], **site.values)
