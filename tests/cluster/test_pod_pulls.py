"""Pods pull with service account tokens: robot rules, the client command, and the kubelet's credential provider."""

import json
import subprocess
import time

import pytest

from harness.client import new_shell  # noqa: F401
from harness.issuer import Key, KubernetesCluster, pod_login, pod_session, robot_rule
from harness.registry import Registry, ok
from harness.run import wait_for

APP, PUBLIC, ROBOT = "acme/app", "acme/public", "acme+cluster"
CONTAINERD = {"User-Agent": "containerd/v1.7.27"}


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, gateways=1, workers=1)
    made.owner = made.new_user(("admin:org", "write:packages"))
    made.new_organization("acme", made.owner.login)
    for package in APP, PUBLIC, "acme/secret":
        made.owner.registry().push_image(package, "v1", [b"layer"])
    as_owner(made, "PUT", "packages/container/public/visibility", visibility="public")
    add_robot(made, "cluster")
    yield made
    made.stop()


@pytest.fixture
def kubernetes(cluster):
    made = KubernetesCluster("production")
    made.path = made.register(cluster, robot_rule(ROBOT, "shop", "team-*"))
    yield made
    for issuer in ok(cluster.admin("GET", "admin/issuers")).json():
        ok(cluster.admin("DELETE", f"admin/issuers/{issuer['id']}"), 204)


def as_owner(cluster, method, path, **body):
    return ok(cluster.owner.registry().call(method, f"/api/v3/orgs/acme/{path}", json=body or None))


def add_robot(cluster, name):
    as_owner(cluster, "POST", "robots", name=name)
    as_owner(cluster, "PUT", f"packages/container/app/access/users/acme+{name}", role="write")


def session(cluster, kubernetes, namespace, package=APP):
    return pod_session(cluster.url(), kubernetes.pod_token(namespace), package)


def status(registry):
    return registry.manifest(APP, "v1").status_code


def refusal(cluster, token):
    return ok(pod_login(cluster.url(), token, APP), 401).json()["errors"][0]["message"]


def test_login_only_pulls_and_writes_nothing(cluster, kubernetes):
    state = "SELECT (SELECT max(id) FROM audit), array_agg(xmin::text) FROM token WHERE issuer_id IS NOT NULL"
    before, token = cluster.query(state), kubernetes.pod_token("team-a", "web")
    assert pod_session(cluster.url(), token, APP).pull_image(APP, "v1")[1] == [b"layer"]
    basic = Registry(cluster.url(), "anyone", token)
    issued = ok(basic.call("GET", f"/token?offline_token=true&scope=repository:{APP}:pull,push,delete"), 200).json()
    assert issued["expires_in"] <= 300 and "refresh_token" not in issued
    bearer = Registry(cluster.url())
    bearer.session.headers["Authorization"] = f"Bearer {issued['token']}"
    assert "write:packages" in ok(bearer.call("POST", f"/v2/{APP}/blobs/uploads/"), 403).text
    ok(bearer.call("DELETE", f"/v2/{APP}/manifests/v1"), 403)
    ok(bearer.call("GET", "/token"), 401)
    for registry in basic, bearer:
        ok(registry.call("GET", "/api/v3/orgs/acme/packages/container/app"), 401)
    direct = ok(basic.manifest(APP, "v1"), 401)
    assert "only at /token" in direct.text and direct.headers["WWW-Authenticate"].startswith("Bearer realm=")
    ok(session(cluster, kubernetes, "shop", "acme/secret").manifest("acme/secret", "v1"), 403)
    assert cluster.query(state) == before
    wait_for("the pull is not logged with its subject", lambda: any(
        "/blobs/" in line and "subject=system:serviceaccount:team-a:web" in line
        for line in cluster.log("gateway-1").splitlines()))

    ok(cluster.admin("POST", "manage/v1/read-only", {"enabled": True}))
    try:
        assert status(session(cluster, kubernetes, "shop")) == 200
    finally:
        ok(cluster.admin("POST", "manage/v1/read-only", {"enabled": False}))


def test_refusals_name_the_remedy_also_to_containerd(cluster, kubernetes):
    def challenge(token, package=APP):
        registry = Registry(cluster.url())
        registry.session.headers.update(CONTAINERD)
        bearer = registry.call("GET", f"/token?scope=repository:{package}:pull", auth=("x", token)).json()["token"]
        response = registry.call("HEAD", f"/v2/{package}/manifests/v1", headers={"Authorization": f"Bearer {bearer}"})
        return ok(response, 401).headers["WWW-Authenticate"].partition(",error=")[2]

    for words, token in (("no rule maps system:serviceaccount:other:default", kubernetes.pod_token("other")),
                         ("no rule maps a???b to", kubernetes.pod_token("other", sub='a"\r\nb')),
                         ("audience are not registered", kubernetes.pod_token("shop", aud="staging")),
                         ("expired", kubernetes.pod_token("shop", exp=int(time.time()) - 61)),
                         ("signature is invalid", kubernetes.pod_token("shop", key=Key("ES256", "production"))),
                         ("store the new keys", kubernetes.pod_token("shop", key=Key("ES256", "rotated"))),
                         ("not a valid JSON Web Token", "a.b.c")):
        assert words in refusal(cluster, token) and words in challenge(token)
    for package in "acme/secret", "acme/absent":
        assert f"{package} does not exist or the robot {ROBOT}" in challenge(kubernetes.pod_token("shop"), package)
    ok(session(cluster, kubernetes, "other", PUBLIC).manifest(PUBLIC, "v1"), 200)
    private = {"issuer": "http://127.0.0.1:1", "audience": "production"}
    ok(cluster.admin("POST", "admin/issuers", private), 201)
    token = kubernetes.pod_token("shop", iss=private["issuer"])
    assert "cannot fetch" in ok(pod_login(cluster.url(), token, APP), 503).text and "cannot fetch" in challenge(token)


def test_rule_changes_end_only_the_affected_bearer_tokens(cluster, kubernetes):
    def change(**fields):
        return ok(cluster.admin("PATCH", kubernetes.path, fields), 200).json()

    for_jobs = {"match": {"sub": "*"}, "repository": "acme/app", "packages": "read"}
    shop = session(cluster, kubernetes, "shop")
    wide = robot_rule(ROBOT, "shop", "team-*", *(f"more-{number}" for number in range(500)))
    rules = [robot_rule(ROBOT, "first"), for_jobs, wide, robot_rule(ROBOT, "last"), for_jobs]
    assert change(rules=rules)["rules"] == rules
    first, last = session(cluster, kubernetes, "first"), session(cluster, kubernetes, "last")
    assert [status(registry) for registry in (shop, first, last)] == [200, 200, 200]
    change(rules=[robot_rule(ROBOT, "last"), robot_rule(ROBOT, "team-*")], jwks=kubernetes.jwks())
    assert [status(registry) for registry in (shop, first, last)] == [401, 401, 200]
    assert len(change(enabled=False)["rules"]) == 2
    assert status(last) == 401 and "disabled" in refusal(cluster, kubernetes.pod_token("last"))
    change(enabled=True)
    again = session(cluster, kubernetes, "last")
    assert (status(last), status(again)) == (401, 200)
    ok(cluster.admin("DELETE", kubernetes.path), 204)
    assert status(again) == 401


def test_rule_is_a_delegation_and_ends_with_its_robot(cluster, kubernetes):
    def rules():
        return ok(cluster.admin("GET", kubernetes.path)).json()["rules"]

    assert as_owner(cluster, "GET", "robots/cluster/tokens").json() == []
    assert ok(cluster.admin("GET", "admin/tokens?kind=robot")).json() == []
    shop = session(cluster, kubernetes, "shop")
    [delegation] = as_owner(cluster, "GET", "delegations").json()
    assert (delegation["kind"], delegation["subject"], delegation["state"]) == ("issuer_rule", ROBOT, "active")
    as_owner(cluster, "POST", "delegations/revoke", ids=[delegation["id"]])
    assert status(shop) == 401 and rules() == []

    for wrong in robot_rule("acme+new", "a"), robot_rule("acme", "a"), {**robot_rule(ROBOT, "a"), "packages": "write"}:
        assert "rules[0]" in ok(cluster.admin("PATCH", kubernetes.path, {"rules": [wrong]}), 422).text
    add_robot(cluster, "new")
    ok(cluster.admin("PATCH", kubernetes.path, {"rules": [robot_rule("acme+new", "shop")]}))
    shop = session(cluster, kubernetes, "shop")
    as_owner(cluster, "DELETE", "robots/new")
    add_robot(cluster, "new")
    assert status(shop) == 401 and rules() == [] and "no rule" in refusal(cluster, kubernetes.pod_token("shop"))


def test_clusters_with_one_url_are_distinct(cluster, kubernetes):
    staging = KubernetesCluster("staging")
    path = staging.register(cluster, robot_rule(ROBOT, "test"))
    assert "signing key" in refusal(cluster, staging.pod_token("shop", aud="production"))
    both = ["production", "staging"]
    assert "no rule" in refusal(cluster, staging.pod_token("shop", aud=both))
    for token in staging.pod_token("test", aud=both), kubernetes.pod_token("shop", aud=both):
        assert status(pod_session(cluster.url(), token, APP)) == 200
    assert "another issuer" in ok(cluster.admin("PATCH", path, {"audience": "production"}), 422).text

    ok(cluster.admin("PUT", f"{path}/sign-in", {"client_id": "web", "renewal": False}))
    ok(cluster.admin("PUT", f"{kubernetes.path}/sign-in", {"client_id": "web", "renewal": False}), 409)
    ok(cluster.admin("POST", f"admin/users/{cluster.owner.login}/identities", {"issuer": staging.url, "subject": "1"}))
    assert cluster.query("SELECT audience FROM account_identity JOIN issuer i ON i.id = issuer_id") == [("staging",)]


def test_robot_rules_exclude_the_audience_of_the_api_server(cluster, kubernetes):
    def rejected(method, path, **body):
        return "Kubernetes API" in ok(cluster.admin(method, path, body), 422).text

    url, rules = "https://127.0.0.1:1", [robot_rule(ROBOT, "shop")]
    for audience in url, "https://kubernetes.default.svc.cluster.local":
        assert rejected("POST", "admin/issuers", issuer=url, audience=audience, rules=rules)
        made = ok(cluster.admin("POST", "admin/issuers", {"issuer": url, "audience": audience}), 201).json()
        assert rejected("PATCH", f"admin/issuers/{made['id']}", rules=rules)
    assert rejected("PATCH", kubernetes.path, audience=kubernetes.url)
    ok(cluster.admin("PATCH", kubernetes.path, {"audience": kubernetes.url, "rules": []}), 200)


def test_client_registers_the_cluster_of_kubectl(cluster, kubernetes, packhouse):
    def serve(source):
        kubectl = packhouse.home / "kubectl"
        kubectl.write_text(f"#!/bin/sh\ncase $4 in *jwks) echo '{json.dumps(source.jwks())}' ;;\n"
                           f"*) echo '{json.dumps({'issuer': source.url})}' ;; esac\n", encoding="utf-8")
        kubectl.chmod(0o755)

    edge, path = KubernetesCluster("edge"), str(packhouse.home)
    command = ["kubernetes", "set", "edge", "--robot", "acme/cluster", "--namespace"]
    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    assert "give --issuer and --keys" in packhouse.error(*command, "shop", PATH=path)
    serve(edge)
    assert "repeat the option" in packhouse.error(*command, "shop,web", PATH=path)
    assert "registered" in packhouse(*command, "shop", "--service-account", "web", PATH=path)
    assert "no rule" in refusal(cluster, edge.pod_token("shop"))
    assert "these namespaces: shop" in packhouse.error(*command, "blog", PATH=path)
    assert "all service accounts, not only web" in packhouse.error(*command, "*", PATH=path)
    packhouse(*command, "shop", "--namespace", "blog", "--yes", PATH=path)
    assert "Kubernetes API" in packhouse.error("kubernetes", "set", edge.url, *command[3:], "shop", PATH=path)
    assert "A second cluster" in packhouse.error(*command, "shop", "--issuer", "https://127.0.0.1:1")
    edge.keys.insert(0, Key("ES256", "next"))
    serve(edge)
    packhouse("kubernetes", "set", "edge", PATH=path)
    serve(kubernetes)
    assert "use another audience" in packhouse.error("kubernetes", "set", "edge", PATH=path)
    blog = session(cluster, edge, "blog")
    assert status(blog) == 200
    assert [row["namespaces"] for row in packhouse.json("kubernetes", "list")] == [["shop", "blog"], ["shop", "team-*"]]
    packhouse("kubernetes", "remove", "edge", "--yes")
    assert status(blog) == 401

    packhouse(*command, "team-*", "--issuer", edge.url)
    add_robot(cluster, "second")
    done = packhouse.attempt(*command[:4], "acme/second", "--namespace", "team-a", "--namespace", "web", PATH=path)
    assert "pods in team-a still pull as acme+cluster" in done.stderr and done.returncode == 0
    assert cluster.query("SELECT jwks FROM issuer WHERE audience = 'edge'") == [("",)]


def test_provider_returns_the_token_for_the_registry_of_the_image(cluster):
    def provide(text):
        return subprocess.run([cluster.build_dir / "deploy/client/packhouse-credential-provider"], input=text,
                              capture_output=True, text=True, timeout=300, check=False)

    request = {"apiVersion": "credentialprovider.kubelet.k8s.io/v1", "image": "registry.example.org:5000/acme/app"}
    response = json.loads(provide(json.dumps({**request, "serviceAccountToken": "a.b.c"})).stdout)
    assert response["auth"] == {"registry.example.org:5000": {"username": "kubernetes", "password": "a.b.c"}}
    for text, words in ((json.dumps(request), "add tokenAttributes"), ("{", "not a CredentialProviderRequest"),
                        (json.dumps({**request, "apiVersion": "v0"}), "apiVersion"), (" " * (1 << 21), "exceeds")):
        done = provide(text)
        assert (done.returncode, done.stdout) == (1, "") and words in done.stderr


def test_rate_limits_apply_to_each_namespace(cluster, kubernetes):
    """It is last, because it uses up the limits of this address."""
    def login(token):
        return pod_login(cluster.url(), token, APP).status_code

    def exhaust(token):
        wait_for("the limit is not reached", lambda: [login(token) for _ in range(3)] == [429] * 3)

    cluster.restart("gateway-1", flags=["--gateway.rate_per_caller=2", "--gateway.rate_per_address=2"])
    for namespace in *(f"team-{number}" for number in range(3)), *["other"] * 4:
        ok(cluster.anonymous().manifest(APP, "v1"), 401)
        login(kubernetes.pod_token(namespace))
    for token in kubernetes.pod_token("team-busy"), kubernetes.pod_token("other"), kubernetes.pod_token("a", aud="x"):
        exhaust(token)
    assert [login(kubernetes.pod_token(f"team-{number}")) for number in range(5)] == [200] * 5
    forged = kubernetes.pod_token("shop", key=Key("ES256", "production"))
    wait_for("signatures are still checked",
             lambda: "too many tokens with an invalid signature" in pod_login(cluster.url(), forged, APP).text)
    cluster.restart("gateway-1", flags=["--gateway.rate_per_caller=0", "--gateway.rate_per_address=0"])
