"""Anonymous REST requests can read public packages, and reveal nothing about other packages."""

import pytest

from harness.registry import ok
from test_admin_api import refused, rest

SHARES_CLUSTER = True

VISIBILITIES = ("public", "internal", "private")


@pytest.fixture(scope="module")
def org(cluster):
    """An organization with a package of each visibility, called by it."""
    return make_organization(cluster)


def make_organization(cluster):
    user = cluster.new_user(("write:packages", "delete:packages", "repo", "admin:org"))
    org = f"reads-{user.login}"
    cluster.new_organization(org, user.login)
    for visibility in VISIBILITIES:
        user.registry().push_image(f"{org}/{visibility}", "v1", [visibility.encode()])
        ok(rest(cluster, "PUT", f"orgs/{org}/packages/container/{visibility}/visibility", user.token,
                json={"visibility": visibility}))
    return org


def test_a_public_package_is_read_without_an_account(cluster, org):
    base = f"orgs/{org}/packages/container/public"
    for path in ("", "?include=viewer,tags,readme,downloads", "/versions", "/tags", "/tags/v1", "/downloads"):
        ok(rest(cluster, "GET", base + path), 200)
    [version] = rest(cluster, "GET", f"{base}/versions").json()
    for path in ("", "/contents", "/manifest"):
        ok(rest(cluster, "GET", f"{base}/versions/{version['id']}{path}"), 200)
    for method, path in (("DELETE", ""), ("PUT", "/tags/v2"), ("GET", "/access"), ("GET", "/access/explain")):
        body = {} if method == "PUT" else None
        refused(rest(cluster, method, base + path, json=body), 401, "Requires authentication")


def test_non_public_package_is_indistinguishable_from_a_missing_one(cluster, org):
    for path in ("", "/versions", "/tags/v1"):
        answers = [rest(cluster, "GET", f"orgs/{org}/packages/container/{name}{path}")
                   for name in ("internal", "private", "missing")]
        for answer in answers:
            refused(answer, 401, "Requires authentication")
            assert answer.content == answers[0].content


def test_expired_session_reads_anonymously(cluster, org):
    """Browsers keep sending its cookie."""
    ended = {"Cookie": "packhouse=s" + "0" * 64}
    base = f"orgs/{org}/packages/container"
    for path in (f"packages?owner={org}", f"{base}/public", f"{base}/public/versions"):
        assert ok(rest(cluster, "GET", path, headers=ended), 200).json() == rest(cluster, "GET", path).json()
    for path in (f"{base}/private", "user"):
        refused(rest(cluster, "GET", path, headers=ended), 401, "Requires authentication")
    refused(rest(cluster, "GET", f"{base}/public", "ph_wrong"), 401, "Bad credentials")


def test_cross_origin_reads_require_a_token(cluster, org):
    """Otherwise any page that a user opens in a private network could read the public packages there."""
    user = cluster.new_user(("read:packages",))
    page = {"Origin": "https://page.example", "Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "cors"}
    for path in (f"packages?owner={org}", f"orgs/{org}/packages/container/public"):
        answer = ok(rest(cluster, "GET", path, headers=page), 200)
        assert "Access-Control-Allow-Origin" not in answer.headers
        answer = ok(rest(cluster, "GET", path, user.token, headers=page), 200)
        assert answer.headers["Access-Control-Allow-Origin"] == "*"


def test_lists_have_public_packages_only(cluster, org):
    def names(query):
        return [one["name"] for one in ok(rest(cluster, "GET", f"packages?owner={org}{query}"), 200).json()]

    assert names("") == names("&after=") == names("&visibility=public") == ["public"]
    assert names("&visibility=internal") == names("&visibility=private") == []
    assert ok(rest(cluster, "GET", "packages?owner=nobody-here"), 200).json() == []
    assert names(f"&creator={org.removeprefix('reads-')}") == []  # who pushed it


def test_a_search_finds_public_packages(cluster, org):
    """test_list_isolation.py checks that other packages leave no trace in a search."""
    path = f"packages?owner={org}&q="
    assert [one["name"] for one in ok(rest(cluster, "GET", f"{path}pub"), 200).json()] == ["public"]
    assert ok(rest(cluster, "GET", f"{path}pub+none"), 200).json() == []
    assert ok(rest(cluster, "GET", f"{path}priv"), 200).json() == []


def test_public_reads_setting_disables_anonymous_access(start_cluster):
    cluster = start_cluster(storage=1, settings={"gateway.public_reads": "off"})
    org = make_organization(cluster)
    for path in ("packages", f"orgs/{org}/packages/container/public"):
        refused(rest(cluster, "GET", path), 401, "Requires authentication")
    cluster.stop()
