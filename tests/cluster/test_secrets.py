"""Secrets at rest: encryption, key rotation, and missing keys."""

import hashlib
import hmac
import os

import pytest

from harness.chat import Service
from harness.cluster import ROOT
from harness.issuer import Key
from harness.problems import wait_for_no_problem, wait_for_problem
from harness.provider import Browser, Provider
from harness.registry import ok
from harness.run import Failed, run, wait_for
from harness.upstream import Cache
from test_hooks import Receiver

HOOK_SECRET = "the webhook's secret"


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, gateways=2, workers=1, settings={
        "keeper.hook_networks": "127.0.0.1", "gateway.remote_networks": "127.0.0.1"})
    yield made
    made.stop()


class Secrets:
    """A webhook and an OIDC provider with secrets, and checks that the registry uses them."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.key_file = cluster.dir / "data/keys/secrets"
        self.receiver, self.provider = Receiver(), Provider([Key("ES256", "the key")])
        self.provider.id = ok(cluster.admin("POST", "admin/issuers", {
            "issuer": self.provider.url, "audience": "jobs", "algorithms": ["ES256"]}), 201).json()["id"]
        self.provider.person = {"sub": "someone", "groups": ["dev"]}
        self.config = {"url": self.receiver.url, "content_type": "json", "secret": HOOK_SECRET}
        self.hook = ok(cluster.admin("POST", "admin/hooks", {"name": "web", "config": self.config}), 201).json()["id"]
        self.receiver.wait(1)
        self.chat = Service("slack")
        self.chat_hook = ok(cluster.admin("POST", "admin/hooks", {"config": self.chat.config}), 201).json()["id"]
        ok(self.put_client_secret(), 200)

    def put_client_secret(self):
        return self.cluster.admin("PUT", f"admin/issuers/{self.provider.id}/sign-in", {
            "client_id": self.provider.client_id, "client_secret": self.provider.client_secret,
            "creates": {"match": {"groups": ["dev"]}, "login": "{sub}"},
            "scopes": ["openid", "offline_access"], "renewal": True})

    def ping(self):
        ok(self.cluster.admin("POST", f"admin/hooks/{self.hook}/pings"), 204)

    def assert_usable(self):
        count = len(self.receiver.got)
        self.chat.messages.clear()
        ok(self.cluster.admin("POST", f"admin/hooks/{self.chat_hook}/pings"), 204)
        self.ping()
        self.chat.wait("test message")
        headers, body = self.receiver.wait(count + 1)
        signature = hmac.new(HOOK_SECRET.encode(), body, hashlib.sha256).hexdigest()
        assert headers["X-Hub-Signature-256"] == f"sha256={signature}"
        ok(Browser(self.cluster).sign_in(self.provider), 303)

    def stored(self):
        return [value for value, in self.cluster.query(
            "(SELECT secret || secret_url FROM hook ORDER BY id) UNION ALL SELECT client_secret FROM issuer_sign_in"
            " UNION ALL SELECT refresh_token FROM identity_renewal")]

    def wait_until_encrypted(self):
        """With the newest key of the file. It skips the minute for which the keeper watches the other processes."""
        digest = hmac.new(bytes.fromhex(self.key_file.read_text().split()[-1]), b"packhouse key id", hashlib.sha256)
        prefix = f"packhouse:v1:{digest.hexdigest()[:16]}:"
        skip_wait(self.cluster)
        wait_for("not all secrets have the newest key", lambda: all(
            value.startswith(prefix) for value in self.stored()) and seeds(self.cluster)[0].startswith(prefix))


@pytest.fixture(scope="module")
def secrets(cluster):
    return Secrets(cluster)


def skip_wait(cluster):
    cluster.query("UPDATE secret_process SET since = since - interval '1 hour'")


def seeds(cluster):
    return [seed for seed, in cluster.query("""SELECT coalesce(encrypted_seed, encode(seed, 'hex')) FROM signing_key
        WHERE encrypted_seed IS DISTINCT FROM '' ORDER BY id DESC""")]


def active_key(cluster):
    return cluster.query("SELECT key_id FROM secret_state")[0][0]


def wait_for_keeper(cluster):
    """Until it has reported once more, and so has considered activating a key."""
    [(now,)] = cluster.query("SELECT now()")
    wait_for("the keeper does not report", lambda: cluster.query(
        "SELECT 1 FROM secret_process WHERE name LIKE 'packhouse-metadb %%' AND seen_at > %s", now))


def packhouse(cluster, *words):
    return run(ROOT / "deploy/packhouse", "--dir", cluster.dir, *words)


def problems(cluster, *words):
    with pytest.raises(Failed) as failure:
        packhouse(cluster, *words)
    return failure.value.output


def dump(cluster):
    version = int(cluster.query("SHOW server_version_num")[0][0]) // 10000
    return run(f"/usr/lib/postgresql/{version}/bin/pg_dump", cluster.env["PACKHOUSE_DATABASE_URL"])


def bearer(cluster, gateway):
    headers = {"Authorization": f"Bearer {cluster.env['PACKHOUSE_ADMIN_TOKEN']}"}
    return ok(cluster.anonymous(gateway).call("GET", "/token", headers=headers), 200).json()["token"]


def assert_accepted(cluster, token):
    for gateway in (1, 2):
        ok(cluster.anonymous(gateway).call("GET", "/v2/", headers={"Authorization": f"Bearer {token}"}), 200)


def test_a_dump_contains_no_secret(cluster, secrets):
    secrets.assert_usable()
    text = dump(cluster)
    assert secrets.receiver.url in text
    for secret in (HOOK_SECRET, secrets.provider.client_secret, secrets.key_file.read_text().strip(),
                   (cluster.dir / "data/keys/token").read_text(), cluster.env["PACKHOUSE_ADMIN_TOKEN"]):
        assert secret not in text
    assert [seed[:13] for seed in seeds(cluster)] == ["packhouse:v1:"]
    assert secrets.key_file.stat().st_mode & 0o777 == (0o600 if os.geteuid() else 0o640)  # for the gateways' group
    status = packhouse(cluster, "secrets")
    assert f"encrypted with key {active_key(cluster)}" in status and "note:" not in status
    assert "the subcommands are: status, rotate" in problems(cluster, "secrets", "forget")


def test_rotation_waits_until_every_process_has_the_key(cluster, secrets, upstream):
    cache = Cache(cluster, upstream, **upstream.login)
    before, token = active_key(cluster), bearer(cluster, 1)
    cluster.query("INSERT INTO secret_process (instance, name, key_ids, seen_at) "
                  "VALUES (2, 'remote/1', ARRAY[%s], 'infinity')", before)
    packhouse(cluster, "secrets", "rotate")
    skip_wait(cluster)
    wait_for("the processes do not reread the file", lambda: cluster.query(
        "SELECT count(*) FROM secret_processes() WHERE cardinality(key_ids) = 2") == [(3,)])
    wait_for_keeper(cluster)
    assert active_key(cluster) == before
    assert "remote/1 does not have key" in packhouse(cluster, "secrets")
    cluster.query("DELETE FROM secret_process WHERE instance = 2")
    secrets.wait_until_encrypted()
    secrets.assert_usable()
    assert_accepted(cluster, token)
    wait_for("a remote's password has the old key", lambda: cluster.query(
        "SELECT id FROM remote WHERE password LIKE %s", f"packhouse:v1:{active_key(cluster)}:%"))
    assert cache.test()["ok"] and any(request.login for request in upstream.requests)
    ok(cache.owner.ask("DELETE", cache.path), 204)


def test_decrypt_lasts_until_encrypt(cluster, secrets):
    assert "paused" in packhouse(cluster, "secrets", "decrypt")
    wait_for_keeper(cluster)
    assert secrets.stored() == [HOOK_SECRET, secrets.chat.url, secrets.provider.client_secret,
                                [*secrets.provider.refresh_tokens][-1]]
    assert active_key(cluster) == ""
    wait_for("no signing key is in plain text", lambda: not seeds(cluster)[0].startswith("packhouse:v1:"))
    plain = [seeds(cluster)[0], *secrets.stored()]
    ok(secrets.put_client_secret(), 200)
    assert secrets.stored() == plain[1:]
    packhouse(cluster, "secrets", "encrypt")
    secrets.wait_until_encrypted()
    text = dump(cluster)
    assert not [secret for secret in plain if secret in text]
    secrets.assert_usable()


def test_a_missing_key_stops_no_pull_and_loses_no_secret(cluster, secrets):
    keys, stored, count = secrets.key_file.read_text(), secrets.stored(), len(secrets.receiver.got)
    secrets.key_file.write_text("damaged\n")
    assert "line 1: expected a key of 64 hex digits" in problems(cluster, "secrets", "rotate")
    cluster.restart("gateway-1")
    assert_accepted(cluster, bearer(cluster, 1))
    wait_for("nothing is logged", lambda: "lacks the active key" in cluster.log("gateway-1"))
    wait_for_problem(cluster, "secrets_key_missing", "gateway-1")
    wait_for_problem(cluster, "secrets_key_invalid", "line 1")
    assert "cluster.secrets_key_file" in ok(secrets.put_client_secret(), 503).text
    ok(Browser(cluster).sign_in(secrets.provider), 503)
    secrets.ping()
    wait_for("the delivery is not refused", lambda: cluster.query(
        "SELECT 1 FROM hook_delivery WHERE answer LIKE %s", "%cannot decrypt%"))
    assert len(secrets.receiver.got) == count and secrets.stored() == stored
    secrets.key_file.write_text(keys)
    secrets.assert_usable()
    wait_for_no_problem(cluster, "secrets_key_invalid")


def test_a_lost_key_is_replaced_only_on_request(cluster, secrets):
    before, stored = active_key(cluster), secrets.stored()
    secrets.key_file.unlink()
    assert "is missing, but the database contains encrypted secrets" in cluster.up()
    assert not list(secrets.key_file.parent.glob("secrets*"))
    packhouse(cluster, "secrets", "rotate")
    cluster.query("DELETE FROM secret_process WHERE seen_at < now() - interval '5 seconds'")  # the killed gateway
    skip_wait(cluster)
    wait_for("the new key is not activated", lambda: active_key(cluster) != before)
    wait_for("the metric is not set", lambda: cluster.metrics("metadb")["packhouse_keeper_secrets_unreadable"])
    wait_for_problem(cluster, "secrets_unreadable", f"secret of webhook {secrets.hook}")
    status = problems(cluster, "secrets")
    assert f"secret of webhook {secrets.hook}:" in status and f"of issuer {secrets.provider.id}:" in status
    assert secrets.stored() == stored
    ok(secrets.put_client_secret(), 200)
    ok(cluster.admin("PATCH", f"admin/hooks/{secrets.hook}", {"config": secrets.config}), 200)
    assert f"URL of webhook {secrets.chat_hook}:" in status
    ok(cluster.admin("PATCH", f"admin/hooks/{secrets.chat_hook}", {"config": secrets.chat.config}), 200)
    secrets.assert_usable()  # the sign-in replaces the unreadable refresh token
    secrets.wait_until_encrypted()
    assert "problem:" not in packhouse(cluster, "secrets")
