"""The temporary pull rule of `packhouse import`, in a registry that allows no private networks."""

import contextlib
import os
import ssl
import subprocess

import pytest

from harness.cluster import ROOT
from harness.people import Person, invalid
from harness.registry import ok, random_bytes
from harness.run import Failed, run, wait_for
from harness.source_registry import virtual_sleep
from harness.upstream import Front

TAKES_LONG = True


@pytest.fixture(name="cluster", scope="module")
def default_cluster(start_cluster):
    cluster = start_cluster(storage=1, workers=1)
    yield cluster
    cluster.stop()


@pytest.fixture(name="owner")
def organization_owner(cluster):
    owner = Person(cluster, ("write:packages", "admin:org", "repo"))
    owner.org = f"{owner.login}-org"
    cluster.new_organization(owner.org, owner.login)
    return owner


def import_command(cluster, source, target):
    return [ROOT / "deploy/packhouse", "--dir", cluster.dir, "import", f"{source.url}/acme", "--to", target]


def environment(source, **more):
    return {**os.environ, "PACKHOUSE_IMPORT_LOGIN": f"{source.username}:{source.password}", **more}


def test_private_source_with_its_own_ca_and_storage_needs_no_setting(cluster, upstream, owner, tmp_path):
    run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=source", "-days", "9",
        "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", tmp_path / "key", "-out", tmp_path / "crt")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "crt", tmp_path / "key")
    image = upstream.put_image("acme/app", "v1")
    with contextlib.closing(Front(upstream.behind, tls=context)) as source:
        source.private.add("acme/app")
        source.fault("/blobs/", redirect=source.storage(tls=context).url)
        run(*import_command(cluster, source, f"{owner.org}/old"),
            env=environment(source, CURL_CA_BUNDLE=str(tmp_path / "crt")))
    assert owner.registry().pull_image(f"{owner.org}/old/app", "v1") == (image.manifest, image.layers)
    assert cluster.admin("GET", "admin/remotes").json() == []


def test_source_that_only_the_gateways_understand(cluster, upstream, owner, tmp_path):
    """It sends no digests, and names a token service on another origin without quotes. The password has several
    lines, as a Google key does."""
    image = upstream.put_image("acme/app", "v1")
    service = upstream.storage()
    for server in (upstream, service):
        server.username, server.password = "_json_key", '{\n  "private_key": "a:b"\n}'
    upstream.private.add("acme/app")
    upstream.challenge = lambda scope: f"Bearer realm={service.url}/token,service=front"
    upstream.fault("/manifests/", headers={"Docker-Content-Digest": None})
    (tmp_path / "login").write_text(f"\n_json_key:{upstream.password}\n", encoding="ascii")
    run(*import_command(cluster, upstream, owner.org), "--login", tmp_path / "login")
    assert owner.registry().pull_image(f"{owner.org}/app", "v1") == (image.manifest, image.layers)
    assert {request.path for request in upstream.requests if "curl" in request.headers.get("User-Agent", "")} == {
        "/api/v2.0/ping"}


def test_steps_reach_no_private_address_without_the_permission_of_the_rule(cluster, upstream, owner):
    rule = ok(owner.ask("POST", f"orgs/{owner.org}/remotes", {
        "mode": "pull", "url": f"https://{upstream.address}", "interval": 0}), 201).json()
    route = f"admin/remotes/{rule['id']}/import"
    for step, fields in (("listing", {"path": ""}), ("comparison", {"source": "acme/app"})):
        ok(cluster.admin("POST", f"{route}/{step}", fields), 200)
        wait_for("the step is not done", lambda: cluster.admin("GET", route).json()["state"] == "done")
        assert "is not allowed" in cluster.admin("GET", route).json()["message"]
    ok(owner.ask("DELETE", f"orgs/{owner.org}/remotes/{rule['id']}"), 204)


def test_labels_link_only_new_packages_and_shared_layers_are_downloaded_once(cluster, upstream, owner):
    url, layer = f"https://git.example.org/{owner.org}/app", random_bytes(1000)
    ok(owner.ask("POST", f"orgs/{owner.org}/repos", {"name": "app", "source_url": url}), 201)
    image = upstream.put_image("acme/app", "v1", [layer], labels={"org.opencontainers.image.source": url})
    upstream.put_image("acme/web", "v1", [layer], labels={"org.opencontainers.image.source": url})
    owner.registry().push_image(f"{owner.org}/web", "old", [b"old"])
    run(*import_command(cluster, upstream, owner.org), env=environment(upstream))
    assert owner.get(f"orgs/{owner.org}/packages/container/app")["repository"]["name"] == "app"
    assert owner.get(f"orgs/{owner.org}/packages/container/web")["repository"] is None
    assert upstream.count("GET", image.layer_digests[0]) == 1


@pytest.mark.parametrize("stop, left", [("terminate", 0), ("kill", 1)])
def test_interrupted_import_leaves_no_rule(cluster, upstream, owner, stop, left):
    """After SIGKILL, the next import deletes it."""
    upstream.put_image("acme/app", "v1")
    command = import_command(cluster, upstream, owner.org)
    with upstream.fault("/blobs/", hang=True), subprocess.Popen(command, env=environment(upstream)) as process:
        wait_for("a layer is requested", lambda: upstream.count("GET", "/blobs/"))
        getattr(process, stop)()
        process.wait()
    assert len(cluster.admin("GET", "admin/remotes").json()) == left
    run(*command, env=environment(upstream))
    ok(owner.registry().manifest(f"{owner.org}/app", "v1"), 200)
    assert cluster.admin("GET", "admin/remotes").json() == []


def expire_rules(cluster):
    def gone():
        cluster.query("UPDATE remote SET updated_at = updated_at - interval '1 hour' RETURNING id")
        cluster.query("UPDATE remote_job SET succeeded_at = succeeded_at - interval '1 hour' RETURNING name")
        return not cluster.admin("GET", "admin/remotes").json()

    wait_for("the rule does not expire", gone)


def test_idle_rule_expires_and_a_running_import_replaces_it(cluster, upstream, owner, tmp_path):
    """While the command waits for the source, its rule is as idle as that of a killed one."""
    upstream.put_image("acme/app", "v1")
    upstream.put_image("acme/web", "v1")
    upstream.fault("/acme/web/", times=1, status=429, headers={"Retry-After": "600"})
    with subprocess.Popen(import_command(cluster, upstream, owner.org), stdin=subprocess.PIPE,
                          env=environment(upstream, **virtual_sleep(cluster, tmp_path / "asleep"))) as process:
        wait_for("the command does not wait", (tmp_path / "asleep").exists)
        assert len(cluster.admin("GET", "admin/remotes").json()) == 1
        expire_rules(cluster)
    assert process.returncode == 0
    ok(owner.registry().manifest(f"{owner.org}/web", "v1"), 200)


def test_lock_excludes_other_imports_until_it_expires(cluster, upstream, owner, tmp_path):
    def other_machine(**fields):
        holder = {"host": "laptop", "pid": 2**31 - 1, "pid_namespace": "another", "started_at": ""}
        return cluster.admin("POST", "admin/import/state", {"holder": holder, **fields})

    def expire_at(when):
        cluster.query("UPDATE import_lock SET expires_at = %s RETURNING 1", when)

    upstream.put_image("acme/app", "v1")
    upstream.fault("/acme/app/", times=1, status=429, headers={"Retry-After": "600"})
    command, record = import_command(cluster, upstream, owner.org), {"scope": "a/b", "key": "c", "value": "d"}
    with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                          env=environment(upstream, **virtual_sleep(cluster, tmp_path / "asleep"))) as first:
        wait_for("the command does not wait", (tmp_path / "asleep").exists)
        expire_at("infinity")
        with pytest.raises(Failed, match=f"another import is running .process {first.pid} "):
            run(*command, env=environment(upstream))
        assert len(cluster.admin("GET", "admin/remotes").json()) == 1
        assert not other_machine(lock="acquire", records=[record]).json()["held"]
        expire_at("-infinity")
        assert other_machine(lock="acquire", scope="a/b").json()["records"] == {}
        assert "another one took over" in first.communicate()[1] and first.returncode == 1
    invalid(other_machine(records=[{**record, "key": "x" * 3000}]), "records", "invalid")
    for fields in ({"records": [{"scope": "a"}]}, {"records": [{**record, "value": None}]}, {"holder": None}):
        ok(other_machine(**fields), 422)
    expire_at("infinity")
    with pytest.raises(Failed, match="on laptop"):
        run(*command, env=environment(upstream))
    expire_at("-infinity")
    run(*command, env=environment(upstream))


def test_http_url_needs_a_permitted_network(owner):
    response = owner.ask("POST", f"orgs/{owner.org}/remotes", {"mode": "pull", "url": "http://127.0.0.1:1"})
    assert "gateway.remote_networks" in ok(response, 422).json()["errors"][0]["message"]


def test_invalid_batch_is_rejected(cluster, owner):
    remotes = f"orgs/{owner.org}/remotes"
    rule = ok(owner.ask("POST", remotes, {"mode": "pull", "url": "https://127.0.0.1:1", "active": False}), 201).json()
    digest = "sha256:" + "0" * 64
    batch = {"source": "acme/app", "package": "app", "images": [{"digest": digest}]}
    for field, value in [("source", "../app"), ("package", "App"), ("images", []), ("images", [{"digest": "x"}]),
                         ("images", [{"digest": digest, "tag": "a/b"}]), ("publisher_id", 10**9)]:
        invalid(cluster.admin("PUT", f"admin/remotes/{rule['id']}/import", {**batch, field: value}), field, "invalid")
    for field, value in [("source", "../app"), ("images", [{}]), ("images", [{"tag": "a/b"}])]:
        fields = {"source": "acme/app", field: value}
        invalid(cluster.admin("POST", f"admin/remotes/{rule['id']}/import/comparison", fields), field, "invalid")
    ok(owner.ask("DELETE", f"{remotes}/{rule['id']}"), 204)
    ok(cluster.admin("PUT", f"admin/remotes/{rule['id']}/import", batch), 404)
