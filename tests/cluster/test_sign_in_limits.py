"""One client's password attempts neither lock an account for others nor use up the hashing thread."""

import concurrent.futures

import pytest

import test_sign_in
from harness.registry import ok
from test_admin_api import refused
from test_sign_in import PASSWORD, Browser, signed_in

pytestmark = pytest.mark.slow

person = test_sign_in.person


@pytest.fixture(scope="module")
def cluster(start_cluster):
    """One worker. Tests choose their client address with X-Forwarded-For."""
    made = start_cluster(storage=1, workers=1, settings={"gateway.trusted_proxies": "127.0.0.1"})
    yield made
    made.stop()


def sign_in_from(cluster, address, login, password=PASSWORD):
    return Browser(cluster).sign_in(login, password, **{"X-Forwarded-For": address})


def fail_from(cluster, address, login, times):
    """Counts failed attempts as a gateway does, without the cost of hashing."""
    cluster.query("SELECT sign_in_try_add(%s, %s, 10, 100, '15 minutes') FROM generate_series(1, %s)",
                  login, address, times)


@pytest.mark.parametrize("addresses, neighbour, other", [
    (["192.0.2.1"], "192.0.2.1", "192.0.2.2"),
    (["::ffff:192.0.2.1"], "::ffff:192.0.2.1", "::ffff:192.0.2.2"),
    ([f"2001:db8::{n}" for n in range(1, 12)], "2001:db8::ffff", "2001:db8:0:1::1"),
    ([f"2001:db8:0:{n}::1" for n in range(1, 12)], "2001:db8:0:ffff::1", "2001:db8:1::1")],
    ids=["ipv4", "mapped", "prefix64", "prefix48"])
def test_one_network_cannot_lock_an_account_for_others(cluster, person, addresses, neighbour, other):
    for address in addresses:
        fail_from(cluster, address, person.login, 101)
    refused(sign_in_from(cluster, neighbour, person.login), 429, "Too many failed password attempts")
    ok(sign_in_from(cluster, other, person.login), 201)


def test_distributed_guessing_is_limited_and_leaves_open_sessions_usable(cluster, person):
    ok(cluster.admin("PUT", f"users/{person.login}/site_admin"), 204)
    browser = signed_in(cluster, person)
    for number in range(10):
        fail_from(cluster, f"192.0.2.{number}", person.login, 10)
    refused(sign_in_from(cluster, "198.51.100.1", person.login), 429, "Too many failed password attempts")
    ok(browser.call("POST", "session/elevation", {"password": PASSWORD}), 201)
    ok(browser.call("PUT", "user/password", {"old_password": PASSWORD, "password": "another horse battery"}), 204)


def test_guessing_with_a_session_is_limited_per_address(cluster, person):
    ok(cluster.admin("PUT", f"users/{person.login}/site_admin"), 204)
    browser, counter = signed_in(cluster, person), f"{person.login} signed in"
    change = {"old_password": "wrong", "password": PASSWORD}
    fail_from(cluster, "127.0.0.1", counter, 9)
    ok(browser.call("POST", "session/elevation", {"password": PASSWORD}), 201)  # resets the count
    refused(browser.call("PUT", "user/password", change), 403, "old password")
    fail_from(cluster, "127.0.0.1", counter, 101)
    refused(browser.call("PUT", "user/password", change), 429, "Too many failed password attempts")
    refused(browser.call("POST", "session/elevation", {"password": PASSWORD}), 429, "Too many failed password attempts")
    ok(browser.call("POST", "session/elevation", {"password": PASSWORD}, **{"X-Forwarded-For": "192.0.2.1"}), 201)


def test_one_network_gets_a_share_of_the_hashing_thread(cluster, person):
    with concurrent.futures.ThreadPoolExecutor(48) as pool:
        flood = [pool.submit(sign_in_from, cluster, f"2001:db8:0:{n}::1", f"nobody-{n}") for n in range(48)]
        first = next(one.result() for one in concurrent.futures.as_completed(flood) if one.result().status_code != 401)
        ok(sign_in_from(cluster, "192.0.2.1", person.login), 201)
    refused(first, 429, "concurrent password checks from this address")
    assert {one.result().status_code for one in flood} == {401, 429}
    ok(sign_in_from(cluster, "2001:db8::1", person.login), 201)
