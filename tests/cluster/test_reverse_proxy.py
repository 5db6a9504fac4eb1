"""Client addresses, Cache-Control and URLs, as a reverse proxy sees them. The tests act as the trusted proxy."""

import re
import subprocess
from urllib.parse import unquote

import pytest

from harness.frames import Frames
from harness.problems import wait_for_no_problem, wait_for_problem
from harness.registry import digest_of, ok
from harness.whole import wait_for

PASSWORD = "correct horse battery"
RATE = 30


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, workers=1, tls=True, settings={
        "gateway.trusted_proxies": "127.0.0.1, 10.0.0.0/8", "gateway.rate_per_address": RATE,
        "gateway.hsts_max_age": "365d"})
    yield made
    made.stop()


def test_hsts_is_sent_on_all_surfaces(cluster):
    for path in ("/login", "/v2/", "/api/v3/missing"):
        assert cluster.anonymous().call("GET", path).headers["Strict-Transport-Security"] == "max-age=31536000"


def both(x_for, forwarded):
    return {"X-Forwarded-For": x_for, "Forwarded": f'for="{forwarded}"'}


def sign_in(cluster, user, password, headers):
    return cluster.anonymous().call("POST", "/api/v3/session", json={"login": user.login, "password": password},
                                    headers=headers)


@pytest.mark.parametrize("headers, address", [
    ({}, "127.0.0.1"),
    ({"X-Forwarded-For": "198.51.100.1, 192.0.2.1, 10.0.0.1"}, "192.0.2.1"),
    ({"Forwarded": 'for="[2001:db8::7]:4711", for=10.0.0.1'}, "2001:db8::7"),
    (both("192.0.2.2", "198.51.100.1"), "192.0.2.2")])
def test_logs_record_the_client(cluster, user, headers, address):
    responses = [ok(sign_in(cluster, user, "wrong", headers), 401),
                 ok(cluster.anonymous().call("POST", "/api/v3/admin/users", json={"login": f"new-{user.login}"},
                                             auth=("x", cluster.env["PACKHOUSE_ADMIN_TOKEN"]), headers=headers), 201)]
    audited = {entry["request_id"]: entry["actor_ip"] for entry in cluster.admin("GET", "admin/audit-log").json()}
    for response in responses:
        assert audited[response.headers["X-Request-Id"]] == address
    line = rf"{responses[0].headers['X-Request-Id']}.* remote=127.0.0.1:\d+ client={address} "
    wait_for("the access log lacks the client", lambda: re.search(line, cluster.log("gateway-1")))


@pytest.mark.parametrize("headers", [
    lambda n: both("192.0.2.10", f"198.51.100.{n}"),
    lambda n: both(f"198.51.100.{n}", "192.0.2.11"),
    lambda n: both("192.0.2.12", "unknown"),
    lambda n: {"X-Forwarded-For": '", 192.0.2.13'}], ids=["forwarded", "x-forwarded", "unknown", "quote"])
def test_forged_header_does_not_lift_the_rate_limit(cluster, headers):
    registry = cluster.anonymous()
    assert any(registry.call("GET", "/token", headers=headers(n)).status_code == 429 for n in range(5 * RATE))


def test_password_attempts_count_for_both_addresses(cluster, user):
    def counters():
        return dict(cluster.query("SELECT remote, tries FROM sign_in_try WHERE login = %s", user.login))

    setup = ok(cluster.admin("POST", f"admin/users/{user.login}/password-setup"), 201).json()["setup_token"]
    ok(cluster.anonymous().call("PUT", "/api/v3/password", json={"setup_token": setup, "password": PASSWORD}), 204)
    headers = both("192.0.2.20", "[2001:db8::20]")
    ok(sign_in(cluster, user, "wrong", headers), 401)
    assert counters() == {"192.0.2.20": 1, "2001:db8::/64": 1, "2001:db8::/48": 1, "": 1}
    ok(sign_in(cluster, user, PASSWORD, headers), 201)
    assert counters() == {"2001:db8::/48": 1, "": 1}
    assert cluster.query("SELECT remote FROM session") == [("192.0.2.20",)]
    cluster.query("SELECT sign_in_try_add(%s, '192.0.2.22', 10, 100, '1 hour') FROM generate_series(1, 10)", user.login)
    for forged in (both("192.0.2.22", "192.0.2.21"), both("192.0.2.23", "192.0.2.22"), both("192.0.2.22", "unknown")):
        assert "failed password attempts" in ok(sign_in(cluster, user, PASSWORD, forged), 429).text
    assert counters()[""] == 11, "a blocked client cannot lock the account for others"


def test_caches_may_not_store_content_or_errors(cluster, user):
    registry, name = user.registry(), f"{user.login}/app"
    registry.push_image(name, "v1", [b"a layer"])
    blob = f"/v2/{name}/blobs/{digest_of(b'a layer')}"
    with Frames(cluster, user=user) as h2:
        for path, headers, status in (
                (f"/v2/{name}/manifests/v1", {}, 200), (blob, {"range": "bytes=0-1"}, 206),
                (blob, {"range": "bytes=0-0,3-4"}, 206), (blob, {"range": "bytes=99-"}, 416),
                (blob, {"if-none-match": f'"{digest_of(b"a layer")}"'}, 304), (f"/{name}:v1", {}, 303),
                (blob, {f"x-{n}": "1" for n in range(101)}, 431)):
            response = ok(registry.call("GET", path, headers=headers, allow_redirects=False), status)
            assert response.headers["Cache-Control"] == "no-store"
            response = h2.call("GET", path, tuple(headers.items()))
            assert (response.status, response.headers["cache-control"]) == (status, "no-store")


@pytest.mark.parametrize("name", ["team/policy", "team/tags/v1", "team/sub/versions"])
def test_urls_survive_a_proxy_that_decodes_paths(cluster, user, name):
    def follow(url, status=200, method="GET", **options):
        path = unquote(url.removeprefix(cluster.url()))
        return ok(user.registry().call(method, path, allow_redirects=False, **options), status)

    packages = f"/api/v3/users/{user.login}/packages/container"
    for package, tag in (("team", "v1"), ("old", "v1"), ("old", "v2")):
        user.registry().push_image(f"{user.login}/{package}", tag, [tag.encode()])
    url = follow(f"{packages}/old/rename", method="POST", json={"name": name}).json()["url"]
    assert follow(url).json()["name"] == name
    assert follow(f"{packages}/old", 301).headers["Location"] == url
    assert ok(user.registry().call("GET", f"{packages}/{name.replace('/', '%2F')}"), 200).json()["url"] == url
    next_page = follow(f"{url}/versions?per_page=1").links["next"]["url"]
    assert next_page.startswith(url)
    [version] = follow(next_page).json()
    assert follow(version["url"]).json()["id"] == version["id"]
    hook = follow(f"{url}/hooks", 201, "POST", json={"active": False, "config": {"url": "https://localhost"}}).json()
    assert hook["url"] == f"{url}/hooks/{hook['id']}"
    follow(url, 204, "DELETE")
    follow(url, 404)


@pytest.mark.parametrize("path", ["/", "/registry"])
def test_public_url_with_a_path_causes_a_warning(cluster, path):
    command = [cluster.dir / "bin/packhouse-gateway", "--check", "--config", cluster.dir / "packhouse.conf",
               f"--gateway.public_url=https://r.example{path}"]
    output = subprocess.run(command, check=True, capture_output=True, text=True, timeout=120).stderr
    assert ("do not work under a path" in output) == (path != "/")


def test_setting_resolves_conflicting_headers(cluster):
    def realm():
        response = cluster.anonymous().call("GET", "/v2/", headers={
            "Forwarded": "proto=http;host=a.example", "X-Forwarded-Proto": "https", "X-Forwarded-Host": "b.example"})
        return re.search('realm="(.*?)/token"', response.headers["WWW-Authenticate"])[1]

    assert realm() == cluster.url()
    wait_for_problem(cluster, "proxy_headers_conflict")
    cluster.restart("gateway-1", flags=["--gateway.proxy_headers=x-forwarded"])
    assert realm() == "https://b.example"
    wait_for_no_problem(cluster, "proxy_headers_conflict")
