"""Outgoing connections: OIDC, webhooks and forge sync through a proxy, the address guard, and the trusted CAs."""

import contextlib
import os
import shutil
import ssl
import types

import pytest
import requests

from harness.cluster import ROOT
from harness.forge_world import World
from harness.forges import GitHub
from harness.issuer import Issuer, Key
from harness.mock import Mock, body_of, send
from harness.people import OWNER_SCOPES, Person
from harness.problems import wait_for_no_problem, wait_for_problem
from harness.proxy import Proxy
from harness.registry import ok
from harness.run import Failed, run, wait_for

PASSWORD = "s3cret/@word"


@pytest.fixture(scope="module")
def tls(tmp_path_factory):
    """`context` serves the self-signed `certificate`. `other` is an unrelated certificate."""
    directory = tmp_path_factory.mktemp("tls")
    for name in ("ours", "other"):
        run("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", f"/CN={name}", "-days", "9",
            "-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost,DNS:outside.test",
            "-keyout", directory / f"{name}.key", "-out", directory / f"{name}.crt")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(directory / "ours.crt", directory / "ours.key")
    return types.SimpleNamespace(context=context, certificate=directory / "ours.crt", other=directory / "other.crt")


@pytest.fixture(scope="module")
def proxy():
    with Proxy(login=("packhouse", PASSWORD)) as started:
        yield started


@pytest.fixture(scope="module")
def cluster(start_cluster, proxy, tls):
    """No private network is allowed, although the proxy is in one."""
    made = start_cluster(storage=1, gateways=1, workers=1, settings={"gateway.outgoing_proxy": proxy.url})
    trust(made, tls.certificate)
    made.first = ["--set", f"gateway.outgoing_ca={made.dir}/ca.crt"]
    made.up()
    yield made
    made.stop()


def trust(cluster, certificate):
    shutil.copy(certificate, cluster.dir / "ca.new")
    os.replace(cluster.dir / "ca.new", cluster.dir / "ca.crt")


@pytest.fixture
def serve(tls, proxy):
    """Switches a mock to TLS under a host name. By default only the proxy can resolve that name."""
    mocks = []

    def switch(mock, host="outside.test"):
        mocks.append(mock)
        mock.server.socket = tls.context.wrap_socket(mock.server.socket, server_side=True)
        mock.target = f"{host}:{mock.server.server_port}"
        mock.url = mock.url.replace(f"http://{mock.address}", f"https://{mock.target}")
        return mock

    proxy.seen.clear()
    yield switch
    for mock in mocks:
        mock.close()


class Receiver(Mock):
    """Leaves it to the client to close a connection."""

    def __init__(self):
        super().__init__()
        self.server.RequestHandlerClass.protocol_version = "HTTP/1.1"
        self.headers, self.sockets = [], []

    def answer(self, request):
        body_of(request)
        self.headers.append(request.headers)
        self.sockets.append(request.connection)
        send(request, 200)


def ping(cluster, url, **config):
    """Creates a webhook, and returns the result of its first delivery."""
    owner = Person(cluster, (*OWNER_SCOPES, "repo"))
    cluster.new_organization(f"{owner.login}-org", owner.login)
    hooks = f"orgs/{owner.login}-org/hooks"
    hook = ok(owner.ask("POST", hooks, {"name": "web", "events": ["package"], "config": {"url": url, **config}}), 201)
    deliveries = f"{hooks}/{hook.json()['id']}/deliveries"
    wait_for("the ping was not sent", lambda: owner.get(deliveries)[0]["status"] != "pending")
    result = owner.get(deliveries)[0]
    ok(owner.ask("DELETE", f"{hooks}/{hook.json()['id']}"), 204)
    return result


def exchange_token(cluster, issuer):
    owner = Person(cluster, ("repo",))
    ok(owner.ask("POST", "user/repos", {"name": "app"}), 201)
    ok(cluster.admin("POST", "admin/issuers", {"issuer": issuer.url, "audience": "packhouse", "rules": [
        {"match": {"sub": "a job"}, "repository": f"{owner.login}/app", "packages": "read"}]}), 201)
    ok(requests.post(f"{cluster.url()}/api/v3/oidc/token", timeout=60, data={
        "grant_type": "urn:ietf:params:oauth:grant-type:token-exchange", "subject_token": issuer.token(),
        "subject_token_type": "urn:ietf:params:oauth:token-type:jwt"}), 200)


def test_oidc_keys_are_fetched_through_the_proxy(cluster, proxy, serve):
    issuer = serve(Issuer([Key("EdDSA", "key")]))
    exchange_token(cluster, issuer)
    assert ("CONNECT", issuer.target) in proxy.seen


def test_plain_http_to_an_issuer_does_not_leave_the_machine(cluster, proxy):
    proxy.seen.clear()
    with contextlib.closing(Issuer([Key("EdDSA", "key")])) as issuer:
        exchange_token(cluster, issuer)
    assert not proxy.seen


def test_webhook_leaves_no_idle_connection(cluster, serve):
    """It would block a single-threaded receiver."""
    receiver = serve(Receiver())
    assert [ping(cluster, receiver.url)["status_code"] for _ in range(2)] == [200, 200]
    assert len(set(receiver.sockets)) == 2
    wait_for("a connection is still open", lambda: all(each.fileno() < 0 for each in receiver.sockets))


def test_webhook_uses_the_proxy_and_a_replaced_ca_file(cluster, proxy, serve, tls):
    receiver = serve(Receiver())
    assert ping(cluster, receiver.url)["status_code"] == 200
    assert proxy.seen == [("CONNECT", receiver.target)]
    assert "Proxy-Authorization" not in receiver.headers[0]
    trust(cluster, tls.other)
    try:
        assert ping(cluster, receiver.url, insecure_ssl="1")["status_code"] == 200
        assert "certificate" in ping(cluster, receiver.url)["error"]
    finally:
        trust(cluster, tls.certificate)


def test_plain_http_goes_through_the_proxy(cluster, proxy):
    receiver = Receiver()
    target = f"outside.test:{receiver.server.server_port}"
    assert ping(cluster, f"http://{target}/hook")["status_code"] == 200
    assert ("POST", target) in proxy.seen
    receiver.close()


@pytest.fixture(scope="module")
def world(cluster):
    return World(cluster, people="a")


def github_of(world):
    forge = GitHub(world.org)
    forge.owners, forge.members = [world.owner.login], [world.a]
    return forge


def test_forge_sync_uses_the_proxy_unless_no_proxy_matches(world, proxy, serve):
    forge = serve(github_of(world), "localhost")
    world.follow(forge, "--gateway.outgoing_no_proxy=example.org,localhost")
    assert world.a in world.members() and not proxy.seen
    forge.members = []
    world.follow(forge, "--gateway.outgoing_no_proxy=example.org")
    assert world.a not in world.members() and ("CONNECT", forge.target) in proxy.seen


@pytest.mark.parametrize("host", ["127.0.0.1", "127.0.0.1.", "2130706433", "localhost"])
def test_guard_applies_through_the_proxy(world, proxy, serve, host):
    with pytest.raises(Failed, match="127.0.0.1 is a private address"):
        world.follow(serve(github_of(world), host), "--keeper.forge_networks=")
    assert not proxy.seen


def test_proxy_with_tls(world, serve, tls):
    forge = serve(github_of(world))
    with Proxy(tls=tls.context) as secure:
        world.follow(forge, f"--gateway.outgoing_proxy={secure.url}")
        assert ("CONNECT", forge.target) in secure.seen
        secure.seen.clear()
        with pytest.raises(Failed, match="certificate"):
            world.follow(forge, f"--gateway.outgoing_proxy={secure.url}", f"--gateway.outgoing_ca={tls.other}")
        assert not secure.seen


def test_forge_sync_uses_the_proxy_of_the_environment(cluster, world, proxy, serve):
    forge = serve(github_of(world), "localhost")
    cluster.metadb("sync", "--forges", *world.options(forge), "--gateway.outgoing_proxy=", "--keeper.forge_networks=",
                   env={**os.environ, "https_proxy": proxy.url, "no_proxy": "", "NO_PROXY": ""})
    assert ("CONNECT", forge.target) in proxy.seen


def test_proxy_errors_omit_the_password(cluster, world, proxy, serve):
    forge = serve(github_of(world))
    with pytest.raises(Failed, match=f"the proxy http://{proxy.address} responded to CONNECT with status 407"):
        world.follow(forge, f"--gateway.outgoing_proxy=http://packhouse:s3cret@{proxy.address}")
    assert "407" in world.status(forge) and "s3cret" not in world.status(forge)
    assert not [log for log in (cluster.dir / "log").glob("*.log") if b"s3cret" in log.read_bytes()]


def test_up_reads_the_proxy_from_standard_input(cluster, proxy):
    run("sh", "-c", 'echo "$0" | "$@"', proxy.url, ROOT / "deploy/up", *cluster.common,
        "--set", "gateway.outgoing_proxy=-")
    assert f"gateway.outgoing_proxy={proxy.url}" in (cluster.dir / "packhouse.options").read_text(encoding="utf-8")


class KubernetesApi(Mock):
    def __init__(self):
        super().__init__()
        self.seen = []

    def answer(self, request):
        self.seen.append((request.path, request.headers["Authorization"]))
        send(request, 403, {"message": "this account may not list them"})


@pytest.mark.skipif(os.geteuid() != 0, reason="mounts a service account")
def test_kubernetes_api_has_its_own_ca_and_no_proxy(cluster, proxy, serve, tls):
    api = serve(KubernetesApi(), "127.0.0.1")
    mount = """mount -t tmpfs none /var/run && account=/var/run/secrets/kubernetes.io/serviceaccount &&
        umask 022 && mkdir -p $account && cat "$0" >$account/ca.crt && echo ours >$account/namespace &&
        echo secret >$account/token && exec "$@" """
    trust(cluster, tls.other)
    try:
        cluster.restart("metadb", ["unshare", "--mount", "sh", "-c", mount, str(tls.certificate)],
                        ["KUBERNETES_SERVICE_HOST=127.0.0.1", f"KUBERNETES_SERVICE_PORT={api.server.server_port}"],
                        ["--keeper.storage_pods=app=storage"])
        wait_for("the error is not logged", lambda: "403: this account may not list them" in cluster.log("metadb"))
        wait_for_problem(cluster, "rollout_blocked", "403")
    finally:
        trust(cluster, tls.certificate)
    assert api.seen[0] == ("/apis/apps/v1/namespaces/ours/statefulsets?labelSelector=app%3Dstorage", "Bearer secret")
    assert not proxy.seen
    cluster.restart("metadb")
    wait_for_no_problem(cluster, "rollout_blocked")
