"""The pages of an auditor in a real browser."""

import contextlib

import pytest

from harness.audited_site import AuditedSite
from test_web_admin import new_person

TAKES_LONG = True


@pytest.fixture(scope="module")
def cluster(start_cluster):
    return start_cluster(storage=1, workers=1, settings={"keeper.hook_networks": "127.0.0.1"})


@pytest.mark.large
def test_auditor_gets_pages_without_actions(cluster, web_program):
    with contextlib.closing(AuditedSite(cluster)) as site:
        web_program("auditor", cluster.new_user(), admin=new_person(cluster, site_admin=True).login, **site.values)
