"""The chart's holds job, with pods whose images the kubelet pulls directly and through a mirror."""

import base64
import contextlib
import io
import json
import os
import pathlib
import secrets
import shutil
import tarfile

import pytest

from harness.registry import Registry, digest_of, ok
from harness.run import wait_for
from harness.upstream import Upstream
from manual import SMALL, Operator
from release import PATIENCE, call

MIRRORED = "upstream.packhouse.test"
PACKAGES = ("acme/app", "hub/library/tool")


@pytest.fixture(name="registry")
def installed_registry(tmp_path):
    """An operator, the registry's host, an upstream, and the stack of cleanups."""
    if not {"PACKHOUSE_REGISTRY_HOSTS", "PACKHOUSE_LOCAL_ADDRESS"} <= os.environ.keys():
        pytest.skip("PACKHOUSE_REGISTRY_HOSTS or PACKHOUSE_LOCAL_ADDRESS is not set")
    address, port = os.environ["PACKHOUSE_LOCAL_ADDRESS"], 30000 + secrets.randbelow(2000)
    with contextlib.ExitStack() as stack:
        operator = Operator(tmp_path)
        stack.callback(operator.release.remove)
        stack.callback(call, "helm", "uninstall", "packhouse", "-n", operator.release.namespace, "--ignore-not-found")
        upstream = stack.enter_context(contextlib.closing(Upstream(tmp_path, host=address, auth=None)))
        operator.install({**SMALL, "publicUrl": f"http://{address}:{port}", "outgoing": {"remoteNetworks": [address]},
                          "service": {"type": "NodePort", "nodePort": port, "externalTrafficPolicy": "Local"},
                          "running": {"enabled": True, "tokenSecret": "pull"}})
        yield operator, f"{address}:{port}", upstream, stack


def configure_node(stack, host, token):
    for name in host, MIRRORED:
        directory = pathlib.Path(os.environ["PACKHOUSE_REGISTRY_HOSTS"], name)
        directory.mkdir(parents=True)
        stack.callback(shutil.rmtree, directory)
        (directory / "hosts.toml").write_text(f'server = "http://{host}"\n[host."http://{host}"]\n'
                                              f'header = {{authorization = "Bearer {token}"}}\n', encoding="utf-8")


def runnable_layer(busybox):
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as archive:
        for name, data in ("sleep", busybox), ("unique", secrets.token_bytes()):
            member = tarfile.TarInfo(name)
            member.size, member.mode = len(data), 0o755
            archive.addfile(member, io.BytesIO(data))
    return layer.getvalue()


def run_pods(release, *images):
    """More than one page of the pod list consists of pods that are never scheduled."""
    template = release.get("deployment", "packhouse-keeper")["spec"]["template"]["spec"]

    def pod(name, image, **spec):
        return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {
            "securityContext": template["securityContext"], "terminationGracePeriodSeconds": 0, **spec, "containers": [{
                "name": "main", "image": image, "imagePullPolicy": "Always", "command": ["/sleep", "100000"],
                "securityContext": template["containers"][0]["securityContext"]}]}}

    running = [pod(f"running-{number}", image) for number, image in enumerate(images)]
    idle = [pod(f"idle-{number}", "localhost/absent:1", schedulerName="absent") for number in range(110)]
    release.kubectl("create", "-f", "-", text=json.dumps({"apiVersion": "v1", "kind": "List", "items": running + idle}))
    release.kubectl("wait", "--for=condition=Ready", "--timeout=5m", "pod",
                    *(one["metadata"]["name"] for one in running))


def test_running_images_survive_retention_and_eviction(registry):
    operator, host, upstream, stack = registry
    release, url = operator.release, f"http://{host}"

    def api(client, method, path, **body):
        return ok(client.call(method, f"/api/v3/{path}", json=body))

    admin = Registry(url, "site-admin", release.admin_token())
    api(admin, "POST", "admin/users", login="ada", email="ada@example.org")
    token, pull_token = (
        api(admin, "POST", "admin/users/ada/authorizations", note="test", scopes=scopes).json()["token"]
        for scopes in (["write:packages", "delete:packages", "admin:org"], ["read:packages"]))
    ada = Registry(url, "ada", token)
    for org in "acme", "hub":
        api(admin, "POST", "admin/organizations", login=org, admin="ada")
    api(ada, "POST", "orgs/hub/remotes", mode="cache", url=upstream.url)
    api(admin, "PUT", f"admin/mirrors/{MIRRORED}", organization="hub")
    configure_node(stack, host, pull_token)
    release.kubectl("create", "secret", "generic", "pull", f"--from-literal=token={pull_token}\n")

    busybox = base64.b64decode(release.kubectl("exec", "packhouse-storage-0", "--", "base64", "/usr/bin/busybox"))
    running = {digest_of(ada.push_image("acme/app", "running", [runnable_layer(busybox)])),
               digest_of(upstream.registry.push_image("library/tool", "running", [runnable_layer(busybox)]))}
    ada.push_image("acme/app", "unused", [secrets.token_bytes()])
    stable = digest_of(ada.push_image("acme/app", "stable", [secrets.token_bytes()]))  # rules keep the last tag
    upstream.put_image("library/tool", "unused")
    ada.pull_image("hub/library/tool", "unused")
    run_pods(release, f"{host}/acme/app:running", f"{MIRRORED}/library/tool:running")
    assert "images held: 2, unprotected: 0," in operator.run(operator.blocks("Placing holds from Kubernetes")[0])
    api(ada, "PUT", "orgs/acme/retention",
        rules=[{"name": "old", "tags": ["running", "unused"], "keep": {"newest": 0}}])

    def remaining():
        """Makes cleanup due, with all images unused for 40 days. Returns the remaining ones except `stable`."""
        return set(release.query("""
            UPDATE manifest SET created_at = now() - interval '40 days', pushed_again_at = NULL;
            UPDATE tag SET updated_at = now() - interval '40 days';
            UPDATE download_version SET last_at = now() - interval '40 days';
            UPDATE download_check SET last_at = now() - interval '40 days';
            UPDATE retention_place SET began_at = '-infinity' WHERE account_id IS NULL;
            UPDATE cache_eviction SET scan_time = '0';
            SELECT digest_text(algorithm, digest) FROM manifest WHERE deleted_at IS NULL""").split()) - {stable}

    wait_for("the unused images are not deleted", lambda: len(remaining()) <= 2, PATIENCE)
    assert remaining() == running
    upstream.stop()
    for name in PACKAGES:
        ada.pull_image(name, "running")
    upstream.start()

    release.query("UPDATE hold_cluster SET renewed_at = now() - interval '8 days'; "
                  "UPDATE retention_hold SET until = now() - interval '1 day'")
    assert "the cluster kubernetes of ada last renewed" in ok(admin.call("GET", "/api/v3/manage/v1/problems")).text
    assert remaining() == running
    release.query("DELETE FROM hold_cluster")
    wait_for("the images survive without their holds", lambda: not remaining(), PATIENCE)
