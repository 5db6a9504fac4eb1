"""Webhook deliveries, verified as GitHub's libraries verify them, and the addresses that are never contacted."""

import contextlib
import copy
import hashlib
import hmac
import json
import select
import threading
import urllib.parse

import pytest

from harness.cable import may_lay
from harness.mock import Mock, body_of
from harness.people import OWNER_SCOPES, Person, enroll, invalid, refused
from harness.registry import INDEX, MANIFEST, descriptor, digest_of, ok, random_bytes
from harness.run import run, wait_for
from test_apply import new_client  # noqa: F401

SHARES_CLUSTER = "small"
SECRET = "a long random word"


class Receiver(Mock):
    """Receives messages at 127.0.0.1, or at ::1, which is not an allowed address."""

    def __init__(self, host="127.0.0.1"):
        self.got, self.status, self.talks, self.location = [], 204, False, None
        self.holds, self.held, self.most_held, self.lock = False, 0, 0, threading.Lock()
        super().__init__(host)
        self.url += "/hook"

    def answer(self, request):
        body = body_of(request)
        with self.lock:
            self.held += 1
            self.most_held = max(self.held, self.most_held)
        self.got.append((dict(request.headers), body))
        while self.holds and not select.select([request.connection], [], [], 0.1)[0]:
            pass  # until the other side hangs up
        with self.lock:
            self.held -= 1
        request.send_response(self.status)
        if self.location:
            request.send_header("Location", self.location)
        request.end_headers()
        with contextlib.suppress(OSError):
            while self.talks:
                request.wfile.write(b"x" * 10000)

    def wait(self, count):
        wait_for(f"fewer than {count} messages have come", lambda: len(self.got) >= count)
        return self.got[count - 1]


@pytest.fixture(name="owner", scope="module")
def an_owner(cluster):
    return Person(cluster, (*OWNER_SCOPES, "repo"))


@pytest.fixture(name="org", scope="module")
def an_organization(cluster, owner):
    name = f"told-{owner.login}"
    cluster.new_organization(name, owner.login)
    return name


def tried(owner, path):
    """The result of the last message, once it was sent."""
    wait_for("it was not sent", lambda: owner.get(f"{path}/deliveries")[0]["status"] != "pending")
    return owner.get(f"{path}/deliveries")[0]


def test_push_is_delivered_once(cluster, owner, org):
    receiver, registry, name = Receiver(), owner.registry(), f"{org}/team/app"
    config = {"url": receiver.url, "content_type": "json", "secret": SECRET}
    wanted = {"name": "web", "events": ["package"], "config": config}
    hook = ok(owner.ask("POST", f"orgs/{org}/hooks", wanted), 201).json()
    assert hook["config"]["secret"] == "********"
    headers, body = receiver.wait(1)
    assert headers["X-GitHub-Event"] == "ping" and json.loads(body)["hook_id"] == hook["id"]

    image = registry.push_image(name, "child", [b"layer"])
    first = json.loads(receiver.wait(2)[1])
    assert first["organization"]["login"] == org and "repository" not in first
    ok(owner.ask("POST", f"orgs/{org}/repos", {"name": "Site", "private": True}), 201)
    linked = f"orgs/{org}/packages/container/team%2Fapp/repository"
    repository = ok(owner.ask("PUT", linked, {"repository": f"{org}/site"}), 200).json()["repository"]
    index = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": [descriptor(image, MANIFEST)]}).encode()
    ok(registry.put_manifest(name, "1.0", index, INDEX), 201)
    headers, body = receiver.wait(3)
    assert headers["X-Hub-Signature-256"] == "sha256=" + hmac.new(SECRET.encode(), body, hashlib.sha256).hexdigest()
    told = json.loads(body)
    version = told["package"]["package_version"]
    assert (told["action"], told["organization"]["login"], told["sender"]["login"]) == ("published", org, owner.login)
    for account, path in (told["sender"], f"users/{owner.login}"), (told["organization"], f"orgs/{org}"):
        shown = ok(owner.ask("GET", path), 200).json()
        shown["avatar_url"] = shown["avatar_url"].partition("?")[0]
        assert account == {key: shown[key] for key in account}
    assert version["package_url"] == f"{cluster.url().split('//')[1]}/{name}:1.0"
    assert version["container_metadata"]["tag"] == {"name": "1.0", "digest": digest_of(index)}
    same = ("id", "node_id", "name", "full_name", "private", "visibility", "description", "url", "html_url")
    assert {key: told["repository"][key] for key in same} == {key: repository[key] for key in same}
    assert told["repository"]["owner"]["login"] == org

    path = f"orgs/{org}/hooks/{hook['id']}"
    newest = tried(owner, path)
    assert (newest["event"], newest["status"], newest["guid"]) == ("package", "OK", headers["X-GitHub-Delivery"])
    assert (newest["package"], newest["tag"], newest["error"]) == (name, "1.0", None)
    whole = owner.get(f"{path}/deliveries/{newest['id']}")
    assert whole["request"]["payload"] == told
    ok(owner.ask("POST", f"{path}/deliveries/{newest['id']}/attempts"), 202)
    assert receiver.wait(4)[0]["X-GitHub-Delivery"] == newest["guid"]
    ok(owner.ask("DELETE", path), 204)
    receiver.close()


def test_log_keeps_each_attempt_and_is_filtered(cluster, owner, org, client):
    with contextlib.closing(Receiver()) as receiver:
        receiver.status = 503
        wanted = {"config": {"url": receiver.url, "format": "harbor"}}
        hook = str(ok(owner.ask("POST", f"orgs/{org}/hooks", wanted), 201).json()["id"])
        log = f"orgs/{org}/hooks/{hook}/deliveries"
        owner.registry().push_image(f"{org}/retried", "v1", [b"layer"])
        first = wait_for("no attempt is logged", lambda: owner.get(f"{log}?status=failure"))[-1]
        cluster.query("UPDATE hook_delivery SET next_at = now() WHERE hook_id = %s", int(hook))
        cluster.query("UPDATE hook SET rests_until = now(), look_at = now() WHERE id = %s", int(hook))
        wait_for("no retry is logged", lambda: len(owner.get(f"{log}?guid={first['guid']}")) > 1)
        assert owner.get(f"{log}/{first['id']}")["attempts"] == 1
        [retry] = owner.get(f"{log}?status=pending")
        assert retry["id"] > first["id"] and retry["next_attempt_at"] and not retry["redelivery"]
        assert owner.get(f"{log}?event=ping") == []
        assert owner.ask("GET", f"{log}?event=%ff&guid=%00").status_code < 500
        assert owner.ask("GET", f"{log}?event=%ff").status_code < 500
        invalid(owner.ask("GET", f"{log}?status=failed"), "status", "invalid")
        client("webhook", "redeliver", org, hook, str(first["id"]))
        assert " redelivery " in client("webhook", "deliveries", org, hook, "--guid", first["guid"])
        assert " 503 " not in client("webhook", "deliveries", org, hook, "--status", "success")
        ok(owner.ask("DELETE", f"orgs/{org}/hooks/{hook}"), 204)


def test_webhook_api_is_compatible_with_github_clients(owner, org):
    """Without a content type messages are forms, and `config` has an address of its own."""
    receiver, config = Receiver(), {"insecure_ssl": "0", "format": "github", "secret": "********"}
    wanted = {"config": {"url": receiver.url, "secret": SECRET}}
    hook = ok(owner.ask("POST", f"orgs/{org}/hooks", wanted), 201).json()
    headers, body = receiver.wait(1)
    assert headers["Content-Type"] == "application/x-www-form-urlencoded"
    assert headers["X-Hub-Signature-256"] == "sha256=" + hmac.new(SECRET.encode(), body, hashlib.sha256).hexdigest()
    [payload] = urllib.parse.parse_qs(body.decode())["payload"]
    assert json.loads(payload)["hook_id"] == hook["id"]
    path = f"orgs/{org}/hooks/{hook['id']}"
    assert owner.get(f"{path}/config") == {**config, "url": receiver.url, "content_type": "form"}
    changed = ok(owner.ask("PATCH", f"{path}/config", {"content_type": "json"}), 200).json()
    assert changed == {**config, "url": receiver.url, "content_type": "json"} == owner.get(path)["config"]
    invalid(owner.ask("PATCH", f"{path}/config", {"url": "here"}), "url", "invalid")
    ok(owner.ask("DELETE", path), 204)
    receiver.close()


def test_query_string_cannot_select_the_webhook_owner(cluster, owner):
    """Registry-wide webhooks receive the events of all private packages."""
    receiver = Receiver()
    wanted = {"config": {"url": receiver.url}}
    made = ok(owner.ask("POST", "user/hooks?ref=/api/v3/admin/hooks", wanted), 201).json()
    assert ok(cluster.admin("GET", "admin/hooks"), 200).json() == []
    assert made["url"].endswith(f"/api/v3/user/hooks/{made['id']}")
    path = f"user/hooks/{made['id']}"
    assert owner.get(f"{path}/deliveries?ref=/api/v3/admin/hooks")[0]["event"] == "ping"
    refused(Person(cluster).ask("GET", f"{path}?ref=/api/v3/admin/hooks"), 404)
    ok(owner.ask("DELETE", path), 204)
    receiver.close()


def test_endless_response_body_counts_as_delivered(owner, org):
    receiver = Receiver()
    receiver.status, receiver.talks = 200, True
    hook = ok(owner.ask("POST", f"orgs/{org}/hooks", {"config": {"url": f"{receiver.url}/me@work"}}), 201).json()
    assert tried(owner, f"orgs/{org}/hooks/{hook['id']}")["status"] == "OK"
    receiver.talks = False
    ok(owner.ask("DELETE", f"orgs/{org}/hooks/{hook['id']}"), 204)
    receiver.close()


@pytest.mark.parametrize("status", [302, 307])
def test_redirect_is_not_followed(owner, org, status):
    """The target has an allowed address, so the address guard does not decide this."""
    with contextlib.closing(Receiver()) as receiver, contextlib.closing(Receiver()) as target:
        receiver.status, receiver.location = status, target.url
        hook = ok(owner.ask("POST", f"orgs/{org}/hooks", {"config": {"url": receiver.url}}), 201).json()
        path = f"orgs/{org}/hooks/{hook['id']}"
        assert wait_for("no attempt is recorded", lambda: owner.get(f"{path}/deliveries")[0]["status_code"]) == status
        assert not target.got
        ok(owner.ask("DELETE", path), 204)


def test_one_owner_cannot_occupy_all_senders(cluster, owner, org):
    """Their receiver is slow. Several senders contact it at once, but never all of them."""
    slow, other, person, crowd = Receiver(), Receiver(), Person(cluster), 20
    hooks = [ok(owner.ask("POST", f"orgs/{org}/hooks", {"config": {"url": slow.url}}), 201).json()["id"]
             for _ in range(crowd)]
    ok(person.ask("POST", "user/hooks", {"config": {"url": other.url}}), 201)
    slow.wait(crowd)
    other.wait(1)
    slow.holds, slow.most_held = True, 0
    owner.registry().push_image(f"{org}/crowd", "1", [b"crowd"])
    slow.wait(crowd + 4)
    person.registry().push_image(f"{person.login}/app", "1", [b"app"])
    other.wait(2)
    slow.holds = False
    slow.wait(2 * crowd)
    assert slow.most_held < 8
    for hook in hooks:
        ok(owner.ask("DELETE", f"orgs/{org}/hooks/{hook}"), 204)
    slow.close()
    other.close()


def test_quota_warning_is_delivered_once(cluster, owner, org):
    """Each warning is delivered once, although pushes continue."""
    receiver, registry, bound = Receiver(), owner.registry(), {"warn_size": 10000}
    config = {"url": receiver.url, "content_type": "json"}
    hook = ok(owner.ask("POST", f"orgs/{org}/hooks", {"events": ["quota"], "config": config}), 201).json()
    receiver.wait(1)
    ok(cluster.admin("PUT", f"orgs/{org}/quota", bound), 200)
    registry.push_image(f"{org}/large", "1", [random_bytes(20000)])
    headers, body = receiver.wait(2)
    told = json.loads(body)
    assert (headers["X-GitHub-Event"], told["action"], told["package"]) == ("quota", "org.quota_warned", None)
    assert told["organization"]["login"] == org and told["data"]["used_size"] > told["data"]["warn_size"] == 10000
    registry.push_image(f"{org}/large", "2", [random_bytes(20000)])
    ok(owner.ask("PUT", f"orgs/{org}/packages/container/large/quota", bound), 200)
    told = json.loads(receiver.wait(3)[1])
    assert (told["action"], told["package"]["name"]) == ("package.quota_warned", "large")
    ok(owner.ask("DELETE", f"orgs/{org}/hooks/{hook['id']}"), 204)
    ok(cluster.admin("PUT", f"orgs/{org}/quota", {}), 200)
    receiver.close()


def test_harbor_format_has_no_ping(owner, org):
    """Its receivers refuse what they do not know."""
    receiver = Receiver()
    wanted = {"config": {"url": receiver.url, "format": "harbor", "secret": "Bearer x"}}
    path = f"orgs/{org}/hooks/{ok(owner.ask('POST', f'orgs/{org}/hooks', wanted), 201).json()['id']}"
    invalid(owner.ask("POST", f"{path}/pings"), "format", "custom")
    owner.registry().push_image(f"{org}/harbor", "1", [b"harbor"])
    headers, body = receiver.wait(1)
    assert (headers["Authorization"], json.loads(body)["type"]) == ("Bearer x", "PUSH_ARTIFACT")
    ok(owner.ask("DELETE", path), 204)
    receiver.close()


def test_private_addresses_are_refused(owner, org):
    receiver = Receiver("::1")
    wanted = {"events": ["*"], "config": {"url": receiver.url}}
    path = f"orgs/{org}/hooks/{ok(owner.ask('POST', f'orgs/{org}/hooks', wanted), 201).json()['id']}"
    last = tried(owner, path)
    assert (last["status_code"], receiver.got) == (0, [])
    assert "private address" in owner.get(f"{path}/deliveries/{last['id']}")["response"]["payload"]
    ok(owner.ask("DELETE", path), 204)
    receiver.close()


@pytest.mark.skipif(not may_lay(), reason="only where this network is the test's own")
def test_public_addresses_of_the_registry_are_refused(owner, org):
    """An address of this machine, so no other host is contacted."""
    run("ip", "address", "add", "203.0.113.7/32", "dev", "lo")
    receiver = Receiver("203.0.113.7")
    try:
        hook = ok(owner.ask("POST", f"orgs/{org}/hooks", {"config": {"url": receiver.url}}), 201).json()["id"]
        last = tried(owner, f"orgs/{org}/hooks/{hook}")
        assert (last["status_code"], receiver.got) == (0, [])
        words = owner.get(f"orgs/{org}/hooks/{hook}/deliveries/{last['id']}")["response"]["payload"]
        assert "203.0.113.7 is a private address or an address of the registry" in words
        ok(owner.ask("DELETE", f"orgs/{org}/hooks/{hook}"), 204)
    finally:
        receiver.close()
        run("ip", "address", "del", "203.0.113.7/32", "dev", "lo")


def test_webhook_permissions_and_validation(cluster, owner, org):
    refused(Person(cluster).ask("GET", f"orgs/{org}/hooks"), 404)
    good = {"url": "http://127.0.0.1:1/"}
    for config, field in (({}, "url"), ({"url": "ftp://example.org/"}, "url"),
                          ({"url": "https://me@example.org/"}, "url"), ({**good, "format": "x"}, "format"),
                          ({**good, "secret": "x\r\nX-More: y"}, "secret")):
        invalid(owner.ask("POST", f"orgs/{org}/hooks", {"config": config}), f"config.{field}", "invalid")
    invalid(owner.ask("POST", f"orgs/{org}/hooks", {"config": good, "events": ["push"]}), "events", "invalid")


@pytest.mark.parametrize("change, kept", [({"url": "http://127.0.0.1:1/other"}, False), ({"format": "harbor"}, False),
                                          ({"format": "harbor", "secret": SECRET}, True),
                                          ({"format": "harbor", "secret": "********"}, False),
                                          ({"url": "http://127.0.0.1:1/", "content_type": "json"}, True)])
def test_new_url_or_format_removes_the_secret(owner, org, change, kept):
    wanted = {"active": False, "config": {"url": "http://127.0.0.1:1/", "secret": SECRET}}
    path = f"orgs/{org}/hooks/{ok(owner.ask('POST', f'orgs/{org}/hooks', wanted), 201).json()['id']}"
    assert ("secret" in ok(owner.ask("PATCH", f"{path}/config", change), 200).json()) == kept
    ok(owner.ask("DELETE", path), 204)


def test_private_repository_is_hidden_from_package_admins_and_tokens_without_access(cluster, owner):
    org, member = f"hidden-{owner.login}", Person(cluster)
    cluster.new_organization(org, owner.login)
    enroll(cluster, org, member.login)
    ok(owner.ask("PATCH", f"orgs/{org}", {"default_repository_permission": "none"}), 200)
    ok(owner.ask("POST", f"orgs/{org}/repos", {"name": "secret-project", "private": True}), 201)
    member.registry().push_image(f"{org}/app", "1", [b"layer"])
    package = f"orgs/{org}/packages/container/app"
    ok(owner.ask("PUT", f"{package}/repository", {"repository": f"{org}/secret-project"}), 200)
    limited = copy.copy(owner)
    wanted = {"scopes": ["write:packages"], "limits": [{"namespace": org, "package": "app"}]}
    limited.token = ok(owner.ask("POST", "user/tokens", wanted), 201).json()["token"]
    receivers = {owner: Receiver(), member: Receiver(), limited: Receiver()}
    for person, receiver in receivers.items():
        wanted = {"config": {"url": receiver.url, "content_type": "json"}}
        receiver.path = f"{package}/hooks/{ok(person.ask('POST', f'{package}/hooks', wanted), 201).json()['id']}"
    member.registry().push_image(f"{org}/app", "2", [b"layer"])
    for person, receiver in receivers.items():
        assert (b"secret-project" in receiver.wait(2)[1]) == (person is owner)
        delivery = f"{receiver.path}/deliveries/{tried(owner, receiver.path)['id']}"
        assert "repository" in owner.get(delivery)["request"]["payload"]
        assert not any("repository" in other.get(delivery)["request"]["payload"] for other in (member, limited))
        receiver.close()
