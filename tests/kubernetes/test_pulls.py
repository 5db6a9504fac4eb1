"""Pods pull private images with their service account tokens. README.md has the kubelet configuration for this file."""

import io
import json
import os
import pathlib
import re
import secrets
import subprocess
import tarfile
import time

import pytest

from harness.issuer import KubernetesCluster, pod_login, pod_session, robot_rule
from harness.registry import Registry, ok
from harness.run import wait_for
from release import PATIENCE, ROOT, Release, attempt, call

HOST = "pulls.packhouse.test"  # also the audience
PROVIDER = "packhouse-credential-provider"
ROBOT = "acme+cluster"
KEEPER = ["deployment/packhouse-keeper", "-c", "keeper", "--"]
BATCH = 5  # the kubelet starts at most five pulls per second


@pytest.fixture(scope="module")
def release():
    if not {"PACKHOUSE_REGISTRY_HOSTS", "PACKHOUSE_PROVIDER_DIR"} <= os.environ.keys():
        pytest.skip("PACKHOUSE_REGISTRY_HOSTS or PACKHOUSE_PROVIDER_DIR is not set")
    made = Release()
    made.values.update({"backup.enabled": "false", "gateway.replicas": 1, "gateway.workers": 1, "keeper.replicas": 1,
                        "storage.replicas": 1})
    config = pathlib.Path(os.environ["PACKHOUSE_REGISTRY_HOSTS"], HOST, "hosts.toml")
    try:
        made.upgrade()
        made.url = "http://" + made.get("service", "packhouse-gateway")["spec"]["clusterIP"]
        config.parent.mkdir(parents=True, exist_ok=True)
        config.write_text(f'server = "{made.url}"\n[host."{made.url}"]\n', encoding="utf-8")
        with pathlib.Path(os.environ["PACKHOUSE_PROVIDER_DIR"], PROVIDER).open("wb") as program:
            subprocess.run(["kubectl", "-n", made.namespace, "exec", *KEEPER, "cat", f"/usr/bin/{PROVIDER}"],
                           stdout=program, timeout=PATIENCE, check=True)
        yield made
    finally:
        config.unlink(missing_ok=True)
        call("kubectl", "delete", "namespaces,clusterroles,clusterrolebindings", "-l", made.namespace, "--wait=false")
        made.remove()


def create(objects):
    call("kubectl", "create", "-f", "-", text=json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))


def push(registry, package):
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as archive:
        archive.addfile(tarfile.TarInfo(secrets.token_hex(8)))
    registry.push_image(package, "v1", [layer.getvalue()])


def pull(packages):
    """Starts a pod for each namespace and package. Returns each one's error message, or None if it got its image."""
    name = f"pull-{secrets.token_hex(3)}"
    container = {"name": "image", "imagePullPolicy": "Always", "command": ["absent"]}
    spec = {"hostNetwork": True, "automountServiceAccountToken": False, "restartPolicy": "Never",
            "terminationGracePeriodSeconds": 0}
    create([{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": namespace},
             "spec": {**spec, "containers": [{**container, "image": f"{HOST}/{package}:v1"}]}}
            for namespace, package in packages.items()])
    results = {}

    def all_finished():
        events = json.loads(call("kubectl", "get", "events", "-A", "-o", "json",
                                 f"--field-selector=involvedObject.name={name}"))["items"]
        for event in events:
            if event["reason"] == "Pulled":
                results[event["metadata"]["namespace"]] = None
            elif event["message"].startswith("Failed to pull") and "QPS exceeded" not in event["message"]:
                results[event["metadata"]["namespace"]] = event["message"]
        return len(results) == len(packages) or time.sleep(1)

    wait_for("the kubelet does not pull", all_finished, PATIENCE)
    return [results[namespace] for namespace in packages]


def allow_audience(release):
    """Runs the manual's commands, and checks them with a node's identity, which the test's kubelet may not have."""
    page = (ROOT / "deploy/docs/ci-authentication.md").read_text(encoding="utf-8")
    commands = re.search(r"^kubectl apply .*?^(?=```)", page, re.M | re.S)[0]
    pod = release.get("pods", "-l", "app.kubernetes.io/component=gateway")["items"][0]
    request = ["kubectl", "-n", release.namespace, "create", "token", pod["spec"]["serviceAccountName"],
               f"--audience={HOST}", "--bound-object-kind=Pod", f"--bound-object-name={pod['metadata']['name']}",
               f"--bound-object-uid={pod['metadata']['uid']}", f"--as=system:node:{pod['spec']['nodeName']}",
               "--as-group=system:nodes"]
    assert "audience" in attempt(*request).stdout
    call("sh", "-ec", commands.replace("production.registry.example.org", HOST)
         .replace("packhouse-pulls", release.namespace))
    call("kubectl", "label", "clusterrole,clusterrolebinding", release.namespace, f"{release.namespace}=")
    wait_for("the node may not request a token", lambda: attempt(*request).returncode == 0)


def test_pods_in_50_namespaces_pull_without_a_secret(release):
    admin_token = release.admin_token()
    admin = Registry(release.url, "site-admin", admin_token)

    def rest(method, path, caller=admin, **body):
        return ok(caller.call(method, f"/api/v3/{path}", json=body))

    def service_account_token(namespace, audience=HOST):
        return call("kubectl", "-n", namespace, "create", "token", "default", f"--audience={audience}").strip()

    rest("POST", "admin/users", login="owner", email="owner@example.org")
    owner = Registry(release.url, "owner", rest("POST", "admin/users/owner/authorizations", note="test",
                                                scopes=["admin:org", "write:packages"]).json()["token"])
    for organization in "acme", "globex", "initech":
        rest("POST", "admin/organizations", login=organization, admin="owner")
        push(owner, f"{organization}/app")
    rest("POST", "orgs/acme/robots", owner, name="cluster")
    for organization in "acme", "globex":
        rest("POST", f"orgs/{organization}/package-roles", owner, robot=ROBOT, role="read")

    allow_audience(release)
    *allowed, other = [f"{release.namespace}-{name}" for name in (*(f"team-{number}" for number in range(50)), "other")]
    create([{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "labels": {release.namespace: ""}}}
            for name in (*allowed, other)])
    wait_for("the service accounts are missing", lambda: call(
        "kubectl", "get", "serviceaccounts", "-A", "--field-selector=metadata.name=default")
        .count(f"{release.namespace}-") == 51, PATIENCE)
    url = json.loads(call("kubectl", "get", "--raw", "/.well-known/openid-configuration"))["issuer"]
    release.kubectl("exec", "-i", *KEEPER, "env", "PACKHOUSE_URL=http://packhouse-gateway",
                    f"PACKHOUSE_TOKEN={admin_token}", "packhouse", "kubernetes", "set", HOST, "--robot=acme/cluster",
                    f"--namespace={release.namespace}-team-*", f"--issuer={url}", "--keys=-",
                    text=call("kubectl", "get", "--raw", "/openid/v1/jwks"))

    for start in range(0, 50, BATCH):
        packages = {allowed[n]: ("acme/app", "globex/app")[n % 2] for n in range(start, start + BATCH)}
        assert pull(packages) == [None] * BATCH
    push(owner, "globex/later")
    later, no_role, no_rule = pull({allowed[0]: "globex/later", allowed[1]: "initech/app", other: "acme/app"})
    assert later is None and f"the robot {ROBOT} may not read it" in no_role
    assert f"no rule maps system:serviceaccount:{other}:default" in no_rule
    assert release.namespace + "-" not in call("kubectl", "get", "secrets", "-A")

    wrong = service_account_token(allowed[0], "elsewhere")
    assert "audience" in ok(pod_login(release.url, wrong, "acme/app"), 401).text
    mock = KubernetesCluster("mock")  # the API server issues no token for less than ten minutes
    rest("POST", "admin/issuers", issuer=mock.url, audience="mock", jwks=mock.jwks(), rules=[robot_rule(ROBOT, "*")])
    expired = mock.pod_token("shop", exp=int(time.time()) - 61)
    assert "expired" in ok(pod_login(release.url, expired, "acme/app"), 401).text
    session = pod_session(release.url, service_account_token(allowed[0]), "acme/app", "pull,push")
    ok(session.call("POST", "/v2/acme/app/blobs/uploads/"), 403)
    ok(session.manifest("acme/app", "v1"), 200)

    [issuer] = [one for one in ok(admin.call("GET", "/api/v3/admin/issuers")).json() if one["audience"] == HOST]
    rest("PATCH", f"admin/issuers/{issuer['id']}", rules=[])
    ok(session.manifest("acme/app", "v1"), 401)
    assert "no rule maps" in pull({allowed[0]: "acme/app"})[0]
