"""Caches and rules work with imitations of public registries (gateway/upstream/README.md)."""

import base64
import contextlib
import hashlib
import hmac
import re
import time

import pytest

from harness.mock import Mock, body_of, send
from harness.registry import ok
from harness.run import wait_for
from harness.upstream import Cache, Remote, registry_error

SHARES_CLUSTER = "workers"
DENIED = registry_error("DENIED", "denied")


def pull(cache, name="app", tag="v1"):
    return cache.owner.registry().pull_image(f"{cache.org}/{name}", tag)[0]


def override_tokens(front, refusal):
    """`refusal(request)` returns the status and body of a token response, or None for the usual one."""
    issue = front.issue_token

    def issue_or_refuse(handler, request):
        refused = refusal(request)
        return send(handler, *refused) if refused else issue(handler, request)

    front.issue_token = issue_or_refuse


def test_docker_hub(cluster, upstream):
    image = upstream.put_image("library/app", "v1")
    auth, cdn = upstream.storage(), upstream.storage()
    upstream.challenge = lambda scope: (f'Bearer realm="{auth.url}/token",service="registry.docker.io",'
                                        f'scope="{scope}",error="insufficient_scope"')
    auth.token_response = lambda token: {"token": token, "access_token": token, "expires_in": 300,
                                         "issued_at": "2009-11-10T23:00:00Z"}
    upstream.fault("/manifests/", headers={"ratelimit-limit": "100;w=21600", "ratelimit-remaining": "76;w=21600"})
    upstream.fault("/blobs/", redirect=cdn.url)
    cache = Cache(cluster, upstream, token_url=auth.url, default_path="library", **upstream.login)
    assert pull(cache) == image.manifest
    assert [request.login for request in upstream.seen("GET", "/manifests/")] == [True]
    assert cdn.requests and not any("Authorization" in request.headers for request in cdn.requests)
    assert cache.status()["rate_limit_remaining"] == 76
    assert cache.test(package="app", tag="v1")["digest"] == image.digest

    upstream.fault("/manifests/", status=429, body=b"You have reached your pull rate limit.",
                   headers={"ratelimit-remaining": "0;w=21600"})
    assert ok(cache.owner.registry().manifest(f"{cache.org}/app", "v2"), 429).headers["Retry-After"] == "60"


def test_ghcr(cluster, upstream):
    image = upstream.put_image("app", "v1")
    upstream.private = {"app"}
    upstream.challenge = lambda scope: (f'Bearer realm="{upstream.realm}",service="ghcr.io",'
                                        f'scope="{scope or "repository:user/image:pull"}"')
    upstream.token_response = lambda token: {"token": token}
    override_tokens(upstream, lambda request: (403, DENIED) if "forbidden" in str(request.query)
                    or "Authorization" in request.headers and not request.login else None)
    cache = Cache(cluster, upstream, **upstream.login)
    assert cache.test()["ok"]
    denied = cache.test(package="forbidden", tag="v1")
    assert "403: denied" in denied["message"] and "login" not in denied["message"]
    assert cache.status()["state"] == "ok"
    assert pull(cache) == image.manifest
    assert not any("user/image" in str(request.query) for request in upstream.requests)

    upstream.password = "changed"
    assert "the login was rejected" in cache.test()["message"] and cache.status()["state"] == "unauthorized"


def quay_refusal(request):
    if not request.login and "scope" not in request.query:
        return 401, registry_error("UNAUTHORIZED")
    scopes = request.query.get("scope", [])
    valid = all(re.fullmatch(r"repository:[^:]+:((pull|push|\*),?)+", scope) for scope in scopes)
    return None if valid else (400, registry_error("INVALID_REQUEST", "Unable to decode repository and actions"))


def test_quay(cluster, upstream):
    image = upstream.put_image("app", "v1")
    upstream.challenge = lambda scope: f'Bearer realm="{upstream.realm}",service="quay.io"'
    upstream.token_response = lambda token: {"token": token}
    override_tokens(upstream, quay_refusal)
    cache = Cache(cluster, upstream)
    assert cache.test()["ok"]
    assert pull(cache) == image.manifest


def test_quay_deletes_with_the_push_action(cluster, upstream):
    upstream.actions["DELETE"] = "push"
    override_tokens(upstream, quay_refusal)
    rule = Remote(cluster, upstream, "push", prune=True, share_private=True, **upstream.login)
    registry = rule.owner.registry()
    registry.push_image(f"{rule.org}/app", "v1", [b"layer"])
    wait_for("not pushed", lambda: any(package["copied_tags"] for package in rule.owner.get(rule.path + "/packages")))
    ok(registry.call("DELETE", f"/v2/{rule.org}/app/manifests/v1"))
    wait_for("not deleted", lambda: upstream.count("DELETE"))


def test_registry_k8s_io(cluster, upstream):
    image = upstream.put_image("pause", "v1")
    upstream.auth, backend, bucket = None, upstream.storage(), upstream.storage()
    bucket.fault(headers={"Docker-Content-Digest": None, "Content-Type": "binary/octet-stream"})
    upstream.fault("/manifests/", redirect=backend.url)
    upstream.fault("/blobs/", redirect=bucket.url)
    cache = Cache(cluster, upstream)
    assert cache.test()["ok"]
    assert pull(cache, "pause") == image.manifest
    assert backend.count("HEAD", "/manifests/v1") == 1 and bucket.count("GET", image.layer_digests[0]) == 1
    ok(cache.owner.registry().manifest(f"{cache.org}/pause", "v2"), 404)


class EcrApi(Mock):
    """GetAuthorizationToken. It verifies the request's Signature Version 4, and returns the front's password."""

    KEY = {"auth": "aws", "username": "AKIDEXAMPLE", "password": "secret/key+"}

    def __init__(self, front):
        self.front, self.calls, self.lifetime = front, 0, 43200
        super().__init__()

    def is_signed(self, request, body):
        key_id, scope, names, signature = re.fullmatch(
            r"AWS4-HMAC-SHA256 Credential=(\w+)/(\d+/us-east-1/ecr/aws4_request), ?"
            r"SignedHeaders=(\S+), ?Signature=(\w+)", request.headers["Authorization"]).groups()
        headers = "".join(f"{name}:{request.headers[name]}\n" for name in names.split(";"))
        canonical = "\n".join([request.command, request.path, "", headers, names, hashlib.sha256(body).hexdigest()])
        key = b"AWS4" + self.KEY["password"].encode()
        for part in (*scope.split("/"), "\n".join(["AWS4-HMAC-SHA256", request.headers["X-Amz-Date"], scope,
                                                   hashlib.sha256(canonical.encode()).hexdigest()])):
            key = hmac.digest(key, part.encode(), "sha256")
        return (key_id, signature) == (self.KEY["username"], key.hex())

    def answer(self, request):
        body = body_of(request)
        self.calls += 1
        assert request.headers["X-Amz-Target"] == "AmazonEC2ContainerRegistry_V20150921.GetAuthorizationToken"
        assert (request.headers["Content-Type"], body) == ("application/x-amz-json-1.1", b"{}")
        if not self.is_signed(request, body):
            send(request, 400, {"__type": "InvalidSignatureException", "message": "The signature does not match"})
            return
        token = base64.b64encode(f"AWS:{self.front.password}".encode()).decode()
        send(request, 200, {"authorizationData": [{"authorizationToken": token,
                                                   "expiresAt": time.time() + self.lifetime}]})


def test_ecr(cluster, upstream):
    image = upstream.put_image("app", "v1")
    upstream.auth, upstream.username, upstream.password = "basic", "AWS", "p" * 1500
    with contextlib.closing(EcrApi(upstream)) as api:
        cache = Cache(cluster, upstream, token_url=api.url, max_age=0, share_private=True, **api.KEY)
        client = cache.owner.registry()  # one connection, and therefore one worker

        def revalidates():
            return client.manifest(f"{cache.org}/app", "v1").headers["X-Packhouse-Cache"] == "revalidated"

        ok(client.manifest(f"{cache.org}/app", "v1"), 200)
        assert revalidates() and api.calls == 1
        api.lifetime = 3
        expired = registry_error("DENIED", "Your authorization token has expired. Reauthenticate and try again.")
        with upstream.fault("/manifests/", times=1, status=403, body=expired):
            assert revalidates() and api.calls == 2
        wait_for("the password is not renewed", lambda: revalidates() and api.calls == 3)
        assert pull(cache) == image.manifest
        cache.check_attachments(upstream, "app", image)

        cache.update(password="wrong")
        result = cache.test()
        assert result["state"] == "unauthorized" and "The signature does not match" in result["message"]


@pytest.mark.parametrize("status", [400, 403])
def test_ecr_public_reports_an_expired_token_without_a_challenge(cluster, upstream, status):
    upstream.put_image("app", "v1")
    upstream.challenge = lambda _: f'Bearer realm="{upstream.realm}",service="public.ecr.aws",scope="aws"'
    cache = Cache(cluster, upstream, max_age=0)
    client = cache.owner.registry()
    ok(client.manifest(f"{cache.org}/app", "v1"), 200)
    upstream.fault("/manifests/", times=1, status=status, body=DENIED)
    assert client.manifest(f"{cache.org}/app", "v1").headers["X-Packhouse-Cache"] == "revalidated"
    assert upstream.count("GET", "/token") == 2
