"""The client for other registries: credentials, redirects, the address guard, pauses and messages."""

import concurrent.futures
import os
import re
import ssl
from urllib.parse import parse_qs

import pytest

from harness.cluster import ROOT
from harness.mock import send
from harness.proxy import Proxy
from harness.registry import ok
from harness.rules import Rule
from harness.run import Failed, run, wait_for
from harness.upstream import Cache, Fault, Remote, basic, registry_error


@pytest.fixture(name="proxy", scope="module")
def proxy_with_login():
    with Proxy(login=("proxy user", "p@ss")) as proxy:
        yield proxy


@pytest.fixture(name="cluster", scope="module")
def single_worker_cluster(start_cluster, proxy):
    """Tokens and failure counts belong to a worker, so one worker makes them predictable."""
    cluster = start_cluster(storage=1, workers=1, settings={
        "gateway.remote_networks": "127.0.0.1", "gateway.outgoing_proxy": proxy.url,
        "gateway.outgoing_no_proxy": "127.0.0.0/8"})
    yield cluster
    cluster.stop()


def get(cache, name="app", tag="v1"):
    return cache.owner.registry().manifest(f"{cache.org}/{name}", tag)


def pull(cache, name="app", tag="v1"):
    return cache.owner.registry().pull_image(f"{cache.org}/{name}", tag)[0]


def message_of(response, status):
    return ok(response, status).json()["errors"][0]["message"]


def authorizations(front):
    return {request.headers.get("Authorization") for request in front.requests}


@pytest.mark.parametrize("auth", ["bearer", "basic"])
def test_connection_test_resolves_a_private_tag(cluster, upstream, auth):
    image = upstream.put_image("team/app", "v1")
    upstream.auth, upstream.private = auth, {"team/app"}
    cache = Cache(cluster, upstream, url=upstream.url + "/team", **upstream.login)
    assert cache.test() == {"ok": True, "state": "ok", "message": None, "digest": None}
    assert cache.test(package="app", tag="v1") == {"ok": True, "state": "ok", "message": None, "digest": image.digest}
    assert upstream.count("GET", "/manifests/") == 0
    missing = cache.test(package="app", tag="v2")
    assert (missing["ok"], missing["state"]) == (False, "ok") and "404: manifest unknown" in missing["message"]

    upstream.password = "changed"
    for result in (cache.test(), cache.test(package="app", tag="v1"), cache.status()):
        assert result["state"] == "unauthorized" and upstream.address in result["message"]
    cache.update(password="changed")
    assert cache.test()["ok"] and cache.status()["state"] == "ok"


@pytest.mark.parametrize("fault", [{"status": 404}, {"status": 200, "body": b"<html>",
                                                     "headers": {"Content-Type": "text/html"}}])
def test_connection_test_recognizes_a_web_server(cluster, upstream, fault):
    upstream.auth = None
    upstream.fault(**fault)
    result = Cache(cluster, upstream).test()
    assert not result["ok"] and "is not a container registry" in result["message"]


@pytest.mark.parametrize("status, media", [(200, "text/html"), (403, "text/html"), (404, "text/html"),
                                           (404, "text/plain")])
def test_page_of_a_front_end_is_an_outage(cluster, upstream, status, media):
    page = {"status": status, "body": b"<html>Maintenance</html>", "headers": {"Content-Type": media}}
    cache, rule = Cache(cluster, upstream), Rule(cluster, upstream, "pull", packages=["app"], tags=["v1"])
    rule.there.put_image("app", "v1")
    assert rule.run()["app"]["state"] == "done"
    with upstream.fault("/manifests/", **page):  # /v2/ still responds as a registry
        get(cache)
    assert cache.status()["state"] == "ok"

    upstream.auth = None
    with upstream.fault(**page):
        assert "is not a container registry" in message_of(get(cache, tag="v2"), 503)
        assert cache.status()["state"] == "unreachable"
        job = rule.run()["app"]
        assert job["state"] == "failing" and "is not a container registry" in job["message"]
        assert rule.status()["state"] == "unreachable"
    assert cache.test()["ok"] and cache.status()["state"] == "ok"


def test_concurrent_requests_share_a_token_and_the_challenge_is_remembered(cluster, upstream):
    tags = [f"v{n}" for n in range(8)]
    for tag in tags:
        upstream.put_image("app", tag)
    upstream.put_image("other", "v1")
    cache = Cache(cluster, upstream)
    upstream.fault("/token", delay=0.3)
    with concurrent.futures.ThreadPoolExecutor(len(tags)) as pool:
        list(pool.map(lambda tag: pull(cache, tag=tag), tags))
    upstream.faults.clear()
    challenges = sum(request.challenged for request in upstream.requests)
    pull(cache, "other")
    assert sum(request.challenged for request in upstream.requests) == challenges
    assert [request.query for request in upstream.seen("GET", "/token")] == [
        {"service": ["front"], "scope": [f"repository:{name}:pull"]} for name in ("app", "other")]


def test_token_is_renewed_when_it_expires_or_is_rejected(cluster, upstream):
    upstream.put_image("app", "v1")
    cache = Cache(cluster, upstream, max_age=0)
    upstream.token_response = lambda token: {"access_token": token, "expires_in": 1}
    pull(cache)
    upstream.requests.clear()
    upstream.token_response = lambda token: {"token": token, "expires_in": 1e300}
    wait_for("no new token", lambda: ok(get(cache)) and upstream.count("GET", "/token"))
    assert not any(request.challenged for request in upstream.requests)
    upstream.tokens.clear()
    assert get(cache).headers["X-Packhouse-Cache"] == "revalidated"
    assert upstream.count("GET", "/token") == 2


@pytest.mark.parametrize("body", [b"<html>", {}, {"token": "a\r\nX-Injected: b"}, {"token": "a" * 100_000}],
                         ids=["html", "empty", "newline", "oversized"])
def test_invalid_token_response_is_an_error(cluster, upstream, body):
    upstream.fault("/token", status=200, body=body)
    assert message_of(get(Cache(cluster, upstream)), 503).startswith(f"{upstream.address} sent a token response")


def test_rejected_password_continues_anonymously_and_is_not_repeated(cluster, upstream):
    images = {name: upstream.put_image(name, "v1") for name in ("app", "other")}
    cache = Cache(cluster, upstream, username=upstream.username, password="wrong")
    assert pull(cache) == images["app"].manifest
    status = cache.status()
    assert status["state"] == "unauthorized" and "incorrect username or password" in status["message"]
    upstream.requests.clear()
    assert pull(cache, "other") == images["other"].manifest
    assert basic(upstream.username, "wrong") not in authorizations(upstream)
    assert cache.status()["state"] == "unauthorized"


def test_password_goes_to_a_foreign_realm_only_with_token_url(cluster, upstream):
    image = upstream.put_image("app", "v1")
    realm = upstream.storage()
    upstream.realm = realm.url + "/token?account=secret"
    cache = Cache(cluster, upstream, **upstream.login)
    assert pull(cache) == image.manifest
    for result in (cache.test(), cache.status()):
        assert result["state"] == "unauthorized"
        assert f"{realm.url}/token on another origin" in result["message"] and "token_url" in result["message"]
    assert authorizations(realm) == {None}
    cache.update(token_url=realm.url, **upstream.login)
    assert cache.test()["ok"]
    assert realm.requests[-1].login and realm.requests[-1].query["account"] == ["secret"]


@pytest.mark.parametrize("auth", ["bearer", "basic"])
def test_redirect_to_another_port_has_no_authorization(cluster, upstream, auth):
    image = upstream.put_image("app", "v1")
    upstream.auth, storage = auth, upstream.storage()
    upstream.fault("/blobs/", redirect=storage.url)
    assert pull(Cache(cluster, upstream, share_private=True, **upstream.login)) == image.manifest
    assert storage.count("GET", image.layer_digests[0]) == 1 and authorizations(storage) == {None}


def test_redirects_keep_authorization_only_within_the_origin(cluster, upstream):
    upstream.put_image("app", "v1")
    cache, storage = Cache(cluster, upstream, **upstream.login), upstream.storage()
    with upstream.fault("/manifests/", times=10, redirect=upstream.url):
        assert cache.test(package="app", tag="v1")["ok"]
    with upstream.fault("/manifests/", times=11, redirect=upstream.url):
        assert "redirected more than 10 times" in cache.test(package="app", tag="v1")["message"]
    with upstream.fault("/manifests/", redirect=storage.url), storage.fault(redirect=upstream.url):
        assert not cache.test(package="app", tag="v1")["ok"]
        assert "Authorization" not in upstream.requests[-1].headers
    with upstream.fault("/token", redirect=storage.url):
        cache.test()
        assert storage.count("GET", "/token") and authorizations(storage) == {None}


@pytest.mark.parametrize("auth", [None, "bearer"])
def test_registry_behind_a_redirect_is_asked_anonymously(cluster, upstream, auth):
    image, target = upstream.put_image("app", "v1"), upstream.storage()
    upstream.put_image("secret", "v1")
    upstream.auth, target.auth, target.tokens, target.private = auth, "bearer", {}, {"secret"}
    target.challenge = lambda _: 'Bearer realm="/token",service="target"'
    upstream.fault("/v2/", redirect=target.url)
    cache = Cache(cluster, upstream, max_age=0, **upstream.login)
    assert pull(cache) == image.manifest and target.count("GET", "/token") == 1
    issued = set(target.tokens)
    target.tokens.clear()
    assert get(cache).headers["X-Packhouse-Cache"] == "revalidated"
    assert "401" in message_of(get(cache, "secret"), 404)
    assert cache.test()["ok"]
    assert authorizations(target) <= {None, *(f"Bearer {token}" for token in (*issued, *target.tokens))}
    assert not authorizations(target) & authorizations(upstream) - {None}

    hidden = upstream.storage(host="127.0.0.2")
    target.challenge = lambda _: f'Bearer realm="{hidden.url}/token"'
    assert cache.test(package="app", tag="v1")["state"] == "refused" and not hidden.requests


def test_api_below_a_path(cluster, upstream, user):
    image, serve = upstream.put_image("team/app", "v1"), upstream.serve

    def serve_below_path(handler, request):
        if request.path.startswith("/v2/"):
            return send(handler, 404, b"Not Found")
        handler.path, request.path = (path.removeprefix("/Repo/docker") for path in (handler.path, request.path))
        return serve(handler, request)

    upstream.serve, upstream.private = serve_below_path, {"team/app"}
    cache = Cache(cluster, upstream, url=upstream.url + "/team", **upstream.login)
    assert "/v2/ returned status 404" in cache.test()["message"]
    assert cache.update(api_prefix="Repo/docker/", **upstream.login)["api_prefix"] == "/Repo/docker"
    assert cache.test()["ok"] and pull(cache) == image.manifest
    run(ROOT / "deploy/packhouse", "--dir", cluster.dir, "import", upstream.url + "/team/app", "--to", user.login,
        "--api-prefix", "/Repo/docker",
        env={**os.environ, "PACKHOUSE_IMPORT_LOGIN": f"{upstream.username}:{upstream.password}"})
    assert user.registry().pull_image(f"{user.login}/app", "v1")[0] == image.manifest
    assert cache.update(url=upstream.storage().url, **upstream.login)["api_prefix"] is None


def test_scope_of_the_challenge_is_added(cluster, upstream):
    upstream.put_image("app", "v1")
    upstream.actions["GET"] = "metadata_read"
    cache = Cache(cluster, upstream, **upstream.login)
    for _ in range(2):
        assert ok(cache.owner.registry().call("GET", f"/v2/{cache.org}/app/tags/list"), 200).json()["tags"] == ["v1"]
    assert [request.query["scope"] for request in upstream.seen("GET", "/token")] == [
        ["repository:app:pull"], ["repository:app:pull,metadata_read"]]


def test_challenge_is_taken_from_the_api_root_if_a_401_has_none(cluster, upstream):
    image = upstream.put_image("app", "v1")
    challenge = upstream.challenge
    upstream.challenge = lambda scope: "Unknown" if scope else challenge(scope)
    assert pull(Cache(cluster, upstream)) == image.manifest


@pytest.mark.parametrize("username, grant", [("robot", "password"), ("<token>", "refresh_token")])
def test_token_service_that_requires_oauth(cluster, upstream, username, grant):
    image, issue_token = upstream.put_image("app", "v1"), upstream.issue_token

    def issue_for_form(handler, request):
        request.query = parse_qs(request.body.decode())
        request.login = (request.query["grant_type"], request.query[grant]) == ([grant], [upstream.password])
        issue_token(handler, request)

    upstream.private, upstream.issue_token = {"app"}, issue_for_form
    upstream.fault("/token", "GET", status=405)
    cache = Cache(cluster, upstream, username=username, password=upstream.password)
    assert pull(cache) == image.manifest
    other = upstream.storage()
    with upstream.fault("/token", "POST", redirect=other.url):
        assert not cache.test()["ok"] and not other.requests
    upstream.fault("/token", "POST", status=400, body={"error": "invalid_grant"})
    assert cache.test()["state"] == "unauthorized"


def test_shared_layer_is_confirmed_with_get_if_head_is_unauthorized(cluster, upstream):
    images = {name: upstream.put_image(name, "v1", [b"base layer"]) for name in ("app", "other")}
    upstream.fault("/blobs/", "HEAD", status=401)
    cache = Cache(cluster, upstream)
    for name, image in images.items():
        assert pull(cache, name) == image.manifest


@pytest.mark.parametrize("pattern, method, status", [("/manifests/", "HEAD", 403), ("/manifests/sha256", "GET", 404)])
def test_manifest_that_is_served_only_for_get_or_by_tag(cluster, upstream, pattern, method, status):
    image = upstream.put_image("app", "v1")
    upstream.fault(pattern, method, status=status)
    assert pull(Cache(cluster, upstream)) == image.manifest


def test_basic_challenge_of_a_redirect_target_is_ignored(cluster, upstream):
    storage = upstream.storage()
    storage.auth = "basic"
    upstream.fault("/manifests/", redirect=storage.url)
    result = Cache(cluster, upstream, **upstream.login).test(package="app", tag="v1")
    assert result["message"] == f"{storage.address} (for {upstream.address}) responded with status 401"
    assert authorizations(storage) == {None}


@pytest.mark.parametrize("way", ["url", "realm", "redirect"])
def test_address_outside_remote_networks_is_refused(cluster, upstream, way):
    hidden = upstream.storage(host="127.0.0.2")
    cache = Cache(cluster, upstream)
    if way == "url":  # the API rejects this URL, but the setting may change after a remote was created
        cluster.query("UPDATE remote SET url = %s, version = version + 1 WHERE id = %s", hidden.url, cache.id)
    elif way == "realm":
        upstream.realm = hidden.url + "/token"
    else:
        upstream.fault("/manifests/", redirect=hidden.url)
    assert "gateway.remote_networks" in message_of(get(cache), 503)
    for result in (cache.status(), cache.test(package="app", tag="v1")):
        assert result["state"] == "refused" and "gateway.remote_networks" in result["message"]
        assert ("allow_private_network" in result["message"]) == (way == "url")  # it does not cover the others
        assert "127.0.0.2" in result["message"] and "hush" not in result["message"]
    assert not hidden.requests


def test_private_network_flag_covers_only_the_remotes_own_origins(cluster, upstream):
    upstream.put_image("app", "v1")
    hidden, other = upstream.storage(host="127.0.0.2"), upstream.storage(host="127.0.0.2")
    rule = Remote(cluster, upstream, "pull", interval=0, packages=["none"])
    fields = {"mode": "pull", "url": hidden.url, "interval": 0, "packages": ["app"], "allow_private_network": True}
    created = ok(cluster.admin("POST", f"orgs/{rule.org}/remotes", fields), 201).json()

    def test():
        path = f"orgs/{rule.org}/remotes/{created['id']}/test"
        return ok(cluster.admin("POST", path, {"package": "app", "tag": "v1"})).json()

    assert test()["ok"]
    hidden.fault(redirect=other.url)
    assert test()["state"] == "refused" and not other.requests
    hidden.fault("/v2/", redirect=upstream.url)
    upstream.realm = hidden.url + "/token"
    assert test()["state"] == "refused" and not hidden.count("GET", "/token")


@pytest.mark.parametrize("text, shown", [
    ("bad\x1b[2J\r\nline \u202e https://s3.example/a?signature=hush end", "bad [2J  line     https://s3.example/a end"),
    ("x" * 5000, "x" * 198), ("you sent a secret/+ word", None)], ids=["control", "long", "password"])
def test_upstream_error_text_is_safe_to_show(cluster, upstream, text, shown):
    upstream.fault("/token", status=500, body=registry_error("UNKNOWN", text))
    expected = f"{upstream.address} responded with status 500" + (f": {shown}" if shown else "")
    assert Cache(cluster, upstream, **upstream.login).test()["message"] == expected


@pytest.mark.parametrize("fault", [{"status": 429}, {"status": 502}, {"status": 408}])
def test_brief_failure_is_retried(cluster, upstream, fault):
    image = upstream.put_image("app", "v1")
    cache = Cache(cluster, upstream)
    upstream.fault("/manifests/", times=1, **fault)
    assert pull(cache) == image.manifest and cache.status()["state"] == "ok"


def test_pause_after_a_rate_limit_starts_at_one_second_and_doubles(cluster, upstream):
    cache = Cache(cluster, upstream)
    upstream.fault("/manifests/", status=429)
    assert ok(get(cache), 429).headers["Retry-After"] == "1" and upstream.count(None, "/manifests/") == 3
    assert ok(get(cache, tag="v2"), 429).headers["Retry-After"] == "2"
    assert upstream.count(None, "/manifests/v2") >= 1  # it waited for the end of the pause


def test_rate_limit_pauses_other_repositories_only_after_three(cluster, upstream):
    upstream.put_image("app", "v1")
    cache = Cache(cluster, upstream, max_age=0)
    upstream.fault("/v2/busy|/tags/", status=429, headers={"Retry-After": "120"})
    for tag in ("v1", "v2"):
        ok(get(cache, "busy", tag), 429)
    assert upstream.count(None, "/v2/busy") == 1
    ok(cache.owner.registry().call("GET", f"/v2/{cache.org}/app/tags/list"), 429)
    pull(cache)
    for name in ("busy1", "busy2", "busy3"):
        assert cache.status()["rests_until"] is None
        ok(get(cache, name), 429)
    assert cache.status()["rests_until"] and get(cache).headers["X-Packhouse-Cache"] == "stale"


def limit_anonymous(upstream, pattern):
    take_fault = upstream.take_fault
    limit = Fault(status=429, headers={"RateLimit-Remaining": "0;w=21600"})
    upstream.take_fault = lambda request: (limit if not request.login and re.search(pattern, request.path)
                                           else take_fault(request))


def test_anonymous_rate_limit_does_not_stop_the_login(cluster, upstream, user):
    images = {name: upstream.put_image(name, "v1") for name in ("app", "secret")}
    unlisted, index = upstream.put_image("app", "unlisted"), upstream.put_index("app", "multi")
    upstream.private = {"secret"}
    cache = Cache(cluster, upstream, visibility="internal", **upstream.login)
    limit_anonymous(upstream, "/manifests/")
    upstream.fault("/manifests/", headers={"RateLimit-Remaining": "190;w=21600"})
    assert user.registry().pull_image(f"{cache.org}/app", "v1")[0] == images["app"].manifest
    with upstream.fault("/tags/", status=200, body={"tags": ["v1"]}):
        assert "share_private" in message_of(user.registry().manifest(f"{cache.org}/app", "unlisted"), 429)
        ok(user.registry().manifest(f"{cache.org}/app", unlisted.digest), 429)
    for reference in ("multi", index.children[0].digest):
        ok(user.registry().manifest(f"{cache.org}/app", reference), 200)
    assert pull(cache, "secret") == images["secret"].manifest
    assert user.registry().manifest(f"{cache.org}/secret", "v1").status_code in (403, 404)
    assert (cache.status()["rate_limit_remaining"], cache.status()["rests_until"]) == (190, None)


def test_image_is_only_relayed_if_no_anonymous_check_is_possible(cluster, upstream, user):
    image = upstream.put_image("app", "v1")
    cache = Cache(cluster, upstream, visibility="internal", **upstream.login)
    limit_anonymous(upstream, "")
    assert pull(cache) == image.manifest
    ok(user.registry().manifest(f"{cache.org}/app", "v1"), 429)
    del upstream.take_fault
    assert cache.test()["ok"]
    assert user.registry().pull_image(f"{cache.org}/app", "v1")[0] == image.manifest


@pytest.mark.parametrize("header, seconds", [({"Retry-After": "120"}, 120), ({}, 60), ({"Retry-After": "99999"}, 3600)])
def test_spent_allowance_pauses_manifests_but_not_layers(cluster, upstream, header, seconds):
    image = upstream.put_image("app", "v1")
    cache = Cache(cluster, upstream)
    ok(get(cache), 200)
    with upstream.fault("/manifests/", status=429, headers={"RateLimit-Remaining": "0", **header}):
        assert ok(get(cache, tag="v2"), 429).headers["Retry-After"] == str(seconds)
    upstream.requests.clear()
    assert 0 < int(ok(get(cache, "other"), 429).headers["Retry-After"]) <= seconds
    assert pull(cache) == image.manifest
    assert upstream.count(None, "/manifests/") == 0
    status = cache.status()
    assert status["state"] == "limited" and status["rests_until"]
    assert cache.test()["ok"] and cache.status()["rests_until"] is None
    ok(get(cache, tag="v3"), 404)


def test_pause_in_the_status_row_applies_to_every_worker(cluster, upstream):
    cache = Cache(cluster, upstream)
    cluster.query("SELECT remote_report(id, version, 3::smallint, 'limited elsewhere',"
                  " extract(epoch FROM now())::bigint + 600, -1) FROM remote WHERE id = %s", cache.id)
    assert message_of(get(cache), 429).startswith(f"{upstream.address} is rate-limiting requests; the next attempt")
    assert not upstream.requests


def test_three_failures_pause_the_remote(cluster, upstream):
    upstream.put_image("app", "v1")
    cache = Cache(cluster, upstream)
    upstream.stop()
    for attempt in range(3):
        assert cache.status()["rests_until"] is None
        assert message_of(get(cache, tag=f"t{attempt}"), 503).startswith(f"{upstream.address} is unreachable")
    for _ in range(5):  # each failed test doubles the pause
        assert not cache.test()["ok"]
    cluster.query("UPDATE remote SET rests_until = NULL WHERE id = %s", cache.id)
    ok(get(cache, tag="t3"), 503)
    upstream.start()
    tags = cache.owner.registry().call("GET", f"/v2/{cache.org}/app/tags/list")  # which never probes
    assert "the next attempt is in" in message_of(tags, 503) and not upstream.requests
    status = cache.status()
    assert status["state"] == "unreachable" and status["rests_until"]
    wait_for("no gauge", lambda: cluster.metrics("metadb")['packhouse_keeper_remotes{state="unreachable"}'] > 0)
    assert cache.test()["ok"]
    pull(cache)


def test_failing_repository_does_not_pause_the_others(cluster, upstream):
    upstream.put_image("app", "v1")
    cache = Cache(cluster, upstream)
    upstream.fault("/v2/bad/", status=500)
    for attempt in range(6):
        ok(get(cache, "bad", f"t{attempt}"), 503)
    assert 4 <= upstream.count(None, "/v2/bad/") < 7  # one retry; a slow machine lets a probe through
    pull(cache)
    assert cache.status()["state"] == "ok"


def test_status_row_is_not_written_for_every_request(cluster, upstream):
    upstream.put_image("app", "v1")
    cache = Cache(cluster, upstream, max_age=0)
    pull(cache)
    row = cluster.query("SELECT xmin::text FROM remote WHERE id = %s", cache.id)
    for _ in range(5):
        assert get(cache).headers["X-Packhouse-Cache"] == "revalidated"
    assert cluster.query("SELECT xmin::text FROM remote WHERE id = %s", cache.id) == row


def test_inactive_remote_sends_nothing(cluster, upstream):
    result = Cache(cluster, upstream, active=False).test()
    assert not result["ok"] and "inactive" in result["message"] and not upstream.requests


def test_keeper_counts_failing_packages_of_rules(cluster, upstream):
    upstream.put_image("app", "v1")
    upstream.fault("/tags/", status=500)
    Remote(cluster, upstream, "pull", packages=["app"])
    wait_for("no gauge", lambda: cluster.metrics("metadb")["packhouse_keeper_remote_packages_failing"] > 0)


def test_another_packhouse_accepts_the_login(cluster, user):
    user.registry().push_image(f"{user.login}/app", "v1", [b"layer"])
    cache = Cache(cluster, None, url=f"{cluster.url()}/{user.login}", username=user.login, password=user.token)
    assert cache.test()["ok"] and cache.test(package="app", tag="v1")["ok"]
    cache.update(password="wrong")
    assert "the login was rejected" in cache.test(package="app", tag="v1")["message"]


def self_signed(directory, name, subject="test"):
    """A server's TLS context, and its certificate as text."""
    certificate, key = directory / "crt", directory / "key"
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
        "-subj", f"/CN={subject}", "-addext", f"subjectAltName={name}", "-keyout", key, "-out", certificate)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    return tls, certificate.read_text()


def test_https_through_a_connect_proxy(cluster, proxy, upstream, tmp_path):
    tls, certificate = self_signed(tmp_path, "DNS:registry.test")
    image = upstream.put_image("app", "v1", [300_000])
    secure = upstream.storage(tls=tls)
    address = f"registry.test:{secure.bind[1]}"
    secure.auth, secure.realm, secure.private = "bearer", f"https://{address}/token", {"app"}
    cache = Cache(cluster, secure, url=f"https://{address}", **secure.login)
    assert "certificate" in cache.test()["message"] and not secure.requests
    cache.update(ca_certificate=certificate, **secure.login)
    assert pull(cache) == image.manifest
    cache.check_attachments(upstream, "app", image)

    secure.realm = f"http://{address}/token"  # as a registry behind a TLS proxy may write its own URLs
    with secure.fault("/manifests/", times=1, redirect=f"http://{address}"):
        assert cache.test(package="app", tag="v1")["ok"]
    with secure.fault("/manifests/", redirect=upstream.url):
        assert "unusable redirect" in cache.test(package="app", tag="v1")["message"]
    secure.realm = upstream.realm
    assert "unusable token service" in cache.test()["message"]
    assert set(proxy.seen) == {("CONNECT", address)} and not upstream.requests

    # The proxy would resolve this name, but plain HTTP requires an address in gateway.remote_networks.
    upstream.fault("/manifests/", redirect=f"http://{address}")
    result = Cache(cluster, upstream).test(package="app", tag="v1")
    assert result["state"] == "refused" and ("HEAD", address) not in proxy.seen


def test_ca_certificate_applies_only_to_its_remote(cluster, upstream, tmp_path):
    """The other remotes must not inherit the open connection or the TLS session either."""
    tls, certificate = self_signed(tmp_path, "IP:127.0.0.1")
    other_tls, other_certificate = self_signed(tmp_path, "DNS:other.test")
    image, secure = upstream.put_image("app", "v1"), upstream.storage(tls=tls)
    cache = Cache(cluster, secure, ca_certificate=other_certificate + certificate)
    assert pull(cache) == image.manifest
    secure.requests.clear()
    wrong_name = upstream.storage(tls=other_tls)
    cache.update(ca_certificate=None)
    for untrusting in (cache, Cache(cluster, secure), Cache(cluster, secure, ca_certificate=other_certificate),
                       Cache(cluster, wrong_name, ca_certificate=other_certificate)):
        assert "certificate" in untrusting.test()["message"]
    assert not secure.requests and not wrong_name.requests


def test_ca_certificate_does_not_apply_to_the_proxy(cluster, proxy, upstream, tmp_path):
    proxy_tls, proxy_certificate = self_signed(tmp_path, "IP:127.0.0.1", "proxy")
    tls, certificate = self_signed(tmp_path, "DNS:registry.test")
    url, trusted = f"https://registry.test:{upstream.storage(tls=tls).bind[1]}", cluster.dir / "trusted.crt"
    trusted.write_text(certificate)
    with Proxy(tls=proxy_tls) as secure:
        cluster.restart("gateway-1", flags=[f"--gateway.outgoing_proxy={secure.url}",
                                            f"--gateway.outgoing_ca={trusted}"])
        try:
            result = Cache(cluster, None, url=url, ca_certificate=proxy_certificate).test()
            assert not result["ok"] and "certificate" in result["message"] and not secure.seen
            trusted.write_text(proxy_certificate)
            assert Cache(cluster, None, url=url, ca_certificate=certificate).test()["ok"]
        finally:
            cluster.restart("gateway-1", flags=[f"--gateway.outgoing_proxy={proxy.url}", "--gateway.outgoing_ca="])


@pytest.mark.slow
def test_import_prints_the_proxy_error(cluster, proxy, upstream, user, monkeypatch):
    upstream.put_image("acme/app", "v1")
    monkeypatch.setattr(proxy, "authorization", "another password")
    with pytest.raises(Failed) as failed:
        run(ROOT / "deploy/packhouse", "--dir", cluster.dir, "import", f"http://localhost:{upstream.bind[1]}/acme/app",
            "--to", user.login)
    assert "cannot reach localhost" in failed.value.output and "status 407" in failed.value.output


def test_guard_resolves_names_before_it_uses_the_proxy(cluster, proxy, upstream, tmp_path):
    hosts = tmp_path / "hosts"
    hosts.write_text("127.0.0.1 localhost allowed.test mixed.test\n127.0.0.2 inside.test mixed.test\n")
    cluster.restart("gateway-1", ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hosts])
    tls, certificate = self_signed(tmp_path, "DNS:allowed.test,DNS:inside.test,DNS:mixed.test")
    port = upstream.storage(tls=tls).bind[1]
    proxy.seen.clear()
    assert Cache(cluster, None, url=f"https://allowed.test:{port}", ca_certificate=certificate).test()["ok"]
    for host in ("inside.test", "mixed.test"):
        cache = Cache(cluster, None, url=f"https://{host}:{port}", ca_certificate=certificate)
        for result in (cache.test(), cache.test()):  # a refusal is not remembered as a pass
            assert result["state"] == "refused" and "127.0.0.2 is a private address" in result["message"]
    assert set(proxy.seen) == {("CONNECT", f"allowed.test:{port}")}
