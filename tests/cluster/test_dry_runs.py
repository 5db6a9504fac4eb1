"""Dry runs, and the read-only scopes for the configuration."""

import concurrent.futures

import pytest
import requests

from harness.client import push
from harness.registry import ok

STATE = "SELECT (SELECT count(*) FROM account), (SELECT count(*) FROM token), (SELECT max(id) FROM audit)"


@pytest.fixture(name="cluster", scope="module")
def own_cluster(start_cluster):
    cluster = start_cluster(storage=1, workers=1)
    yield cluster
    cluster.stop()


def api(cluster, method, path, token, body=None):
    return requests.request(method, f"{cluster.url()}/api/v3/{path}", json=body, timeout=120,
                            headers={"Authorization": f"token {token}"})


def attempt(cluster, *steps, token=None):
    body = {"requests": [dict(zip(("method", "path", "body"), step)) for step in steps]}
    return ok(api(cluster, "POST", "dry-runs", token or cluster.env["PACKHOUSE_ADMIN_TOKEN"], body), 200).json()


def statuses(response):
    return [result["status"] for result in response["results"]]


def test_requests_see_earlier_changes_and_leave_none(cluster):
    organization = ("POST", "admin/organizations", {"login": "fresh", "admin": "site-admin"})
    hook = ("POST", "orgs/fresh/hooks", {"config": {"url": "https://example.org"}})
    before = cluster.query(STATE)
    response = attempt(cluster, organization, organization, hook, ("DELETE", "orgs/fresh/hooks/{2}"),
                       ("DELETE", "orgs/fresh/hooks/{2}"), ("DELETE", "orgs/fresh/hooks/{99}"),
                       ("POST", "orgs/fresh/hooks/{2}/pings"), ("POST", "dry-runs"), ("PUT", "%zz"),
                       ("DELETE", "dry-run/orgs/fresh/teams/a"), ("POST", "orgs/fresh/robots", {"name": "ci"}),
                       ("POST", "orgs/fresh/robots/ci/tokens", {"scopes": ["read:packages"]}))
    assert statuses(response) == [201, 422, 201, 204, 404, 404, 400, 400, 400, 400, 201, 201]
    assert response["results"][-1] == {"status": 201} and response["incomplete"] is None
    assert cluster.query(STATE) == before


@pytest.mark.parametrize("interruption", ["UPDATE account SET name = 'real' WHERE login = '{org}'",
                                          "SELECT pg_terminate_backend({pid})"], ids=["waiter", "disconnect"])
def test_an_interrupted_sequence_stops_and_commits_nothing(cluster, user, interruption):
    org = f"{user.login}-org"
    cluster.new_organization(org, user.login)
    cluster.query("CREATE OR REPLACE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS "
                  "'BEGIN PERFORM pg_sleep(0.1); RETURN NULL; END'")
    cluster.query("CREATE OR REPLACE TRIGGER slow AFTER UPDATE ON account FOR EACH ROW "
                  "WHEN (NEW.name ~ '^slow') EXECUTE FUNCTION slow()")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        running = pool.submit(attempt, cluster, *[("PATCH", f"orgs/{org}", {"name": f"slow {n}"}) for n in range(500)])
        while not (found := cluster.query("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep' "
                                          "AND datname = current_database()")):
            assert not running.done(), running.result()
        cluster.query(interruption.format(org=org, pid=found[0][0]))
    assert running.result()["incomplete"] not in (None, "the time limit was reached")
    assert cluster.query("SELECT FROM account WHERE name ~ '^slow'") == []


def test_dry_run_of_a_large_accounts_policy_is_rolled_back(cluster, user):
    """With more than 500 packages, the change takes several statements in one transaction."""
    cluster.query("INSERT INTO package (namespace_id, name, publisher_id) SELECT id, 'p' || n, id "
                  "FROM account, generate_series(1, 501) n WHERE login = %s", user.login)
    path, policy = f"users/{user.login}/policy", {"mode": "enforce", "workflows": [{"repository": "linked"}]}
    guarded = "SELECT DISTINCT p.guarded FROM package p JOIN account a ON a.id = p.namespace_id WHERE a.login = %s"
    before = cluster.query(STATE), cluster.query(guarded, user.login)
    ok(cluster.admin("PUT", f"dry-run/{path}", policy), 200)
    assert (cluster.query(STATE), cluster.query(guarded, user.login)) == before
    ok(cluster.admin("PUT", path, policy), 200)
    assert cluster.query(guarded, user.login) != before[1]


def test_dry_run_of_a_large_packages_transfer_is_rolled_back(cluster, user):
    """With 200 blobs, the package is measured against the quota in several statements of one transaction."""
    cluster.new_organization("heir", user.login)
    user.registry().push_image(f"{user.login}/large", "1", [b"%d" % n for n in range(200)])
    token, path = cluster.new_token(user.login, ["write:packages", "delete:packages"]), "user/packages/container/large"
    for size, status in ((1, 403), (1 << 30, 200)):
        ok(cluster.admin("PUT", "orgs/heir/quota", {"size": size}), 200)
        ok(api(cluster, "POST", f"dry-run/{path}/transfer", token, {"new_owner": "heir"}), status)
    assert ok(api(cluster, "GET", path, token), 200).json()["owner"]["login"] == user.login


def test_read_only_scopes_only_inspect_the_configuration(cluster, user):
    cluster.new_organization("mine", user.login)
    cluster.new_organization("other", "site-admin")
    push(user, "mine/app", "1")
    own, site = cluster.new_token(user.login, ["read:config"]), cluster.new_token("site-admin", ["read:site_config"])
    robots = [("POST", f"orgs/{org}/robots", {"name": "ci"}) for org in ("mine", "other", "missing")]
    assert statuses(attempt(cluster, *robots, token=own)) == [201, 404, 404]
    assert statuses(attempt(cluster, *robots, token=site)) == [201, 201, 404]
    assert statuses(attempt(cluster, *robots, token=cluster.new_token(user.login, ["read:org"]))) == [403, 404, 404]
    access = ok(api(cluster, "GET", "orgs/mine/packages/container/app/access/users", own), 200)
    assert access.headers["X-OAuth-Scopes"] == "read:config"
    ok(api(cluster, "GET", "admin/users", cluster.new_token("site-admin", ["read:config"])), 403)
    for token in (own, site):
        for method, path in (("POST", "orgs/mine/robots"), ("POST", "user/tokens"), ("POST", "invitation/accept"),
                             ("POST", "orgs/mine/managed-objects/comparison"), ("GET", "orgs/mine/audit-log"),
                             ("POST", "admin/users/site-admin/authorizations"), ("GET", "admin/tokens"),
                             ("GET", "orgs/mine/packages/container/app/versions")):
            assert api(cluster, method, path, token).status_code in (403, 404), path
    for held, wanted, status in ((["admin:org"], ["read:config"], 403),
                                 (["admin:org", "repo", "write:packages"], ["read:config"], 201),
                                 (["admin:org", "repo", "write:packages"], ["read:site_config"], 403),
                                 (["site_admin"], ["read:config", "repo"], 422)):
        ok(api(cluster, "POST", "user/tokens", cluster.new_token("site-admin", ["user", *held]), {"scopes": wanted}),
           status)
