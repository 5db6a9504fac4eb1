"""The standby of the bundled PostgreSQL. The tests follow one another on one release."""

import io
import json
import os
import pathlib
import secrets
import tarfile

import pytest

from harness.registry import Registry, ok
from harness.run import wait_for
from manual import SMALL, Operator
from release import PATIENCE, Load, Release, attempt

STANDBY = "packhouse-standby-0"


@pytest.fixture(scope="module")
def release():
    made = Release()
    made.values.update({"backup.enabled": "false", "gateway.replicas": 1, "gateway.workers": 1, "keeper.replicas": 1,
                        r"settings.gateway\.cache_size": 0})
    made.upgrade()
    made.push_images("before")
    made.upgrade(database__standby__enabled="true")
    yield made
    made.remove()


def query_standby(release, sql):
    """The result, or the error message."""
    return attempt("kubectl", "-n", release.namespace, "exec", STANDBY, "-c", "postgresql", "--", "env",
                   "PGPASSFILE=/tmp/pgpass", "psql", "-XwAt", "-h", "localhost", "-c", sql).stdout.strip()


def wait_for_replay(release, tag):
    release.push_images(tag)
    wait_for("the standby does not follow the primary",
             lambda: query_standby(release, f"SELECT count(*) FROM tag WHERE name = '{tag}'") == "1", PATIENCE)


def scale(release, name, replicas):
    release.kubectl("scale", "statefulset", f"packhouse-{name}", f"--replicas={replicas}")
    if replicas == 0:
        release.kubectl("wait", "--for=delete", f"pod/packhouse-{name}-0", f"--timeout={PATIENCE}s")


def replace_gateways(release):
    old = release.kubectl("get", "pods", "-l", "app.kubernetes.io/component=gateway", "-o", "name").split()
    release.kubectl("rollout", "restart", "deployment/packhouse-gateway")
    release.kubectl("wait", "--for=delete", *old, f"--timeout={PATIENCE}s")


def wait_for_fallback_key(release):
    wait_for("the storage daemons do not know the fallback key",
             lambda: query_standby(release, "SELECT fallback_signing_key('') > 0") == "t", PATIENCE)


def push_private_images(release, url):
    """Each image has a layer that the node does not have. Returns a token that can pull them."""
    admin = Registry(url, "site-admin", release.admin_token())
    ok(admin.call("POST", "/api/v3/admin/users", json={"login": "kubelet", "email": "kubelet@example.org"}))
    token = ok(admin.call("POST", "/api/v3/admin/users/kubelet/authorizations",
                          json={"note": "pull", "scopes": ["write:packages"]})).json()["token"]
    for tag in "deleted", "down", "new-gateway":
        layer = io.BytesIO()
        with tarfile.open(fileobj=layer, mode="w") as archive:
            member = tarfile.TarInfo("data")
            member.size = 1 << 20
            archive.addfile(member, io.BytesIO(secrets.token_bytes(member.size)))
        Registry(url, "kubelet", token).push_image("kubelet/app", tag, [layer.getvalue()])
    return token


@pytest.fixture
def kubelet_pull(release):
    """A function that makes the kubelet pull an image. It fails if the first attempt does."""
    if "PACKHOUSE_REGISTRY_HOSTS" not in os.environ:
        pytest.skip("PACKHOUSE_REGISTRY_HOSTS is not set")
    host = release.get("service", "packhouse-gateway")["spec"]["clusterIP"] + ":80"
    config = pathlib.Path(os.environ["PACKHOUSE_REGISTRY_HOSTS"], host, "hosts.toml")
    config.parent.mkdir(parents=True)
    config.write_text(f'server = "http://{host}"\n[host."http://{host}"]\n', encoding="utf-8")
    context = release.get("deployment", "packhouse-keeper")["spec"]["template"]["spec"]
    token = push_private_images(release, f"http://{host}")
    release.kubectl("create", "secret", "docker-registry", "pull", f"--docker-server={host}",
                    "--docker-username=kubelet", f"--docker-password={token}")

    def pull(tag):
        name = f"pull-{tag}"
        release.kubectl("create", "-f", "-", text=json.dumps({
            "apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {
                "securityContext": context["securityContext"], "imagePullSecrets": [{"name": "pull"}],
                "restartPolicy": "Never", "terminationGracePeriodSeconds": 0, "containers": [{
                    "name": "image", "image": f"{host}/kubelet/app:{tag}", "imagePullPolicy": "Always",
                    "command": ["absent"], "securityContext": context["containers"][0]["securityContext"]}]}}))

        def outcomes():
            events = release.get("events", f"--field-selector=involvedObject.name={name}")["items"]
            return [event["message"] for event in events
                    if event.get("message", "").startswith(("Successfully pulled", "Failed to pull"))]

        wait_for("the kubelet does not pull", outcomes, PATIENCE)
        assert all(message.startswith("Successfully") for message in outcomes()), outcomes()
        release.kubectl("delete", "pod", name, "--wait=false")

    yield pull
    config.unlink()
    config.parent.rmdir()


def test_kubelet_pulls_while_the_primary_is_down(release, kubelet_pull):
    wait_for_replay(release, "last")
    wait_for_fallback_key(release)
    release.kubectl("delete", "pod", "packhouse-database-0", "--wait=false")
    kubelet_pull("deleted")
    scale(release, "database", 0)
    try:
        kubelet_pull("down")
        replace_gateways(release)
        kubelet_pull("new-gateway")
    finally:
        scale(release, "database", 1)
    release.await_ready()
    wait_for("pushes do not resume", lambda: release.ask("push", "after") == "push 201", PATIENCE)


def test_draining_storage_pods_while_the_primary_is_down_fails_no_pull(release):
    wait_for_fallback_key(release)
    with Load(release, pushes=False) as load:
        wait_for_replay(release, "drained")
        scale(release, "database", 0)
        try:
            wait_for("the keeper does not use the standby", lambda: "served from a standby" in attempt(
                "kubectl", "-n", release.namespace, "exec", "deployment/packhouse-keeper", "--", "packhouse-metadb",
                "status").stdout)
            release.kubectl("delete", "pod", "-l", "app.kubernetes.io/component=keeper")
            assert "no keeper is ready" in attempt(*release.helm("--no-hooks", "--set=storage.replicas=2")).stdout
            for number in range(3):
                release.evict(f"packhouse-storage-{number}")  # waits until the previous pod is ready
            load.await_more()
            replace_gateways(release)
            load.await_more()
        finally:
            scale(release, "database", 1)
        release.await_ready()
    wait_for("pushes do not resume", lambda: release.ask("push", "after") == "push 201", PATIENCE)


def test_standby_that_cannot_follow_is_cloned_again(release):
    release.kubectl("exec", STANDBY, "-c", "postgresql", "--", "sh", "-c",
                    'cd /data/postgresql-* && echo "recovery_min_apply_delay = 1d" >>postgresql.auto.conf && '
                    'kill -HUP "$(head -n 1 postmaster.pid)"')
    wait_for("the standby has no delay", lambda: query_standby(release, "SHOW recovery_min_apply_delay") == "1d")
    wait_for_replay(release, "cloned")
    assert query_standby(release, "SELECT pg_is_in_recovery()") == "t"


def test_standby_can_be_turned_off(release):
    release.upgrade(database__standby__enabled="false")
    release.kubectl("wait", "--for=delete", f"pod/{STANDBY}", f"--timeout={PATIENCE}s")
    release.push_images("without")
    release.pull_images("before")


def test_lost_database_volume_is_recovered_from_the_standby(tmp_path):
    operator = Operator(tmp_path)
    release = operator.release
    try:
        operator.install({**SMALL, "backup": {"enabled": True, "size": "1Gi"},
                          "database": {**SMALL["database"], "standby": {"enabled": True}}})
        with Load(release, pushes=False):
            wait_for_replay(release, "newest")
            operator.replace_volumes("packhouse-database-0")
            wait_for("the standby does not notice the empty primary",
                     lambda: "its registry (empty) is not" in release.kubectl("logs", STANDBY), PATIENCE)
        operator.run(operator.blocks("Losing a node")[-1])
        release.pull_images("newest")
        wait_for_replay(release, "recovered")
    finally:
        release.remove()
