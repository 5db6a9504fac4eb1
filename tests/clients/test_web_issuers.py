"""The page of identity providers tests a provider when it is saved, and corrects its URL."""

import contextlib

from harness.issuer import Key
from harness.people import Person
from harness.provider import Provider
from harness.registry import ok

SHARES_CLUSTER = True


def test_wrong_url_is_reported_and_corrected(cluster, web_program):
    admin = Person(cluster)
    ok(cluster.admin("PUT", f"users/{admin.login}/site_admin"), 204)
    with contextlib.closing(Provider([Key("ES256", "key")])) as provider:
        web_program("issuers", admin, issuer=provider.url)
        [issuer] = [one for one in ok(cluster.admin("GET", "admin/issuers?per_page=100"), 200).json()
                    if one["issuer"] == provider.url]
        ok(cluster.admin("DELETE", f"admin/issuers/{issuer['id']}"), 204)
