"""Password links, sessions and elevation end with the status that they were granted under."""

import concurrent.futures

import pytest

import test_sign_in
from harness.registry import ok
from harness.run import wait_for
from test_admin_api import refused, rest
from test_sign_in import PASSWORD, Browser, signed_in

SHARES_CLUSTER = True

person = test_sign_in.person


def use_link(cluster, link):
    return rest(cluster, "PUT", "password", json={"setup_token": link, "password": "another horse battery"})


@pytest.mark.parametrize("event", ["password", "suspension", "promotion"])
def test_password_link_ends_when_its_account_changes(cluster, person, event):
    link = ok(cluster.admin("POST", f"admin/users/{person.login}/password-setup"), 201).json()["setup_token"]
    if event == "password":
        change = {"old_password": PASSWORD, "password": "a third horse battery"}
        ok(rest(cluster, "PUT", "user/password", person.token, json=change), 204)
    elif event == "suspension":
        ok(cluster.admin("PUT", f"users/{person.login}/suspended"), 204)
        ok(cluster.admin("DELETE", f"users/{person.login}/suspended"), 204)
    else:
        ok(cluster.admin("PUT", f"users/{person.login}/site_admin"), 204)
    refused(use_link(cluster, link), 403, "setup_token")


@pytest.mark.parametrize("requests", [
    [("DELETE", "users/{}/site_admin"), ("PUT", "users/{}/site_admin")],
    [("PUT", "users/{}/suspended"), ("DELETE", "users/{}/suspended")],
    [("DELETE", "admin/users/{}")]], ids=["demotion", "suspension", "deletion"])
def test_password_link_ends_with_its_creator(cluster, requests):
    admin, user = cluster.new_user(), cluster.new_user()
    ok(cluster.admin("PUT", f"users/{admin.login}/site_admin"), 204)
    token = ok(cluster.admin("POST", f"admin/users/{admin.login}/authorizations", {"scopes": ["site_admin"]}), 201)
    link = ok(rest(cluster, "POST", f"admin/users/{user.login}/password-setup", token.json()["token"]), 201).json()
    for method, path in requests:
        ok(cluster.admin(method, path.format(admin.login)), 204)
        refused(use_link(cluster, link["setup_token"]), 403, "setup_token")


def test_migrated_password_link_of_a_former_admin_is_refused(cluster):
    user = cluster.new_user()
    link = ok(cluster.admin("POST", f"admin/users/{user.login}/password-setup"), 201).json()["setup_token"]
    cluster.query("UPDATE password_setup SET creator_id = account_id WHERE hash = sha256(%s) RETURNING 1",
                  link.encode())
    refused(use_link(cluster, link), 403, "setup_token")


def test_sessions_do_not_return_after_a_suspension(cluster, person):
    browser = signed_in(cluster, person)
    ok(cluster.admin("PUT", f"users/{person.login}/suspended"), 204)
    ok(cluster.admin("DELETE", f"users/{person.login}/suspended"), 204)
    refused(browser.call("GET", "user"), 401, "")
    ok(rest(cluster, "GET", "user", person.token), 200)


def test_elevation_ends_at_demotion(cluster, person):
    ok(cluster.admin("PUT", f"users/{person.login}/site_admin"), 204)
    browser = signed_in(cluster, person)
    ok(browser.call("POST", "session/elevation", {}), 201)
    ok(cluster.admin("DELETE", f"users/{person.login}/site_admin"), 204)
    ok(cluster.admin("PUT", f"users/{person.login}/site_admin"), 204)
    refused(browser.call("GET", "admin/users"), 403, "site_admin")


@pytest.mark.parametrize("by_admin", [False, True])
def test_sign_out_everywhere(cluster, person, by_admin):
    first, second = signed_in(cluster, person), signed_in(cluster, person, gateway=2)
    if by_admin:
        ok(cluster.admin("DELETE", f"admin/users/{person.login}/sessions"), 204)
    else:
        assert "Max-Age=0" in ok(first.call("DELETE", "user/sessions"), 204).headers["Set-Cookie"]
    for browser in (first, second):
        refused(browser.call("GET", "user"), 401, "")
    assert ok(rest(cluster, "GET", "user/sessions", person.token), 200).json() == []
    assert cluster.query("SELECT l.detail FROM audit l JOIN account a ON a.id = l.namespace_id WHERE a.login = %s"
                         " AND l.action = 'user.sign_out_everywhere'", person.login) == [({"sessions": 2},)]


def test_sign_in_that_overlaps_a_password_change_opens_no_session(cluster, person):
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        with cluster.pooled_connection() as connection, connection.cursor() as cursor:
            cursor.execute("BEGIN; UPDATE account_password SET secret = 'changed'"
                           " WHERE account_id = (SELECT id FROM account WHERE login = %s)", [person.login])
            attempt = pool.submit(Browser(cluster).sign_in, person.login)
            wait_for("the sign-in neither waits nor ends", lambda: attempt.done() or cluster.query(
                "SELECT 1 FROM pg_stat_activity WHERE %s = ANY (pg_blocking_pids(pid))", connection.get_backend_pid()))
            cursor.execute("COMMIT")
        refused(attempt.result(), 401, "Incorrect username or password")
