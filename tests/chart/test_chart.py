"""Tests of the Helm chart's rendered objects and of the kustomize manifests. No cluster is needed.

Tests that run Helm are skipped if tests/runner/get_tools could not install it.
"""

import functools
import json
import os
import pathlib
import re
import select
import subprocess

import pytest
import yaml

import rules

ROOT = pathlib.Path(__file__).resolve().parents[2]
CHART = ROOT / "deploy/chart"
PLAIN = ROOT / "deploy/kustomize/packhouse.yaml"
SCHEMAS = ROOT / "build/schemas"
VERSIONS = ("3.19.0", "4.2.0")
EXAMPLES = [None, "production/values"] + sorted(
    path.stem for path in (CHART / "examples").glob("*.yaml") if path.stem != "argo-cd")


def run_helm(version, *arguments):
    program = ROOT / "build/helm" / version / "bin/helm"
    if not program.exists():
        pytest.skip(f"Helm {version} is not installed")
    return subprocess.run([program, *arguments], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=120,
                          check=False, stdin=subprocess.DEVNULL, env={**os.environ, "GOMAXPROCS": "1"})  # less CPU time


def render(version, example, *more):
    values = [] if example is None else ["--values", CHART / "examples" / f"{example}.yaml"]
    done = run_helm(version, "template", "packhouse", CHART, *values, *more)
    assert done.returncode == 0, done.stderr
    return done.stdout


def render_error(*values):
    """Helm's error message for `--set VALUE`…, which must be rejected."""
    done = run_helm(VERSIONS[-1], "template", "packhouse", CHART, *(f"--set={value}" for value in values))
    assert done.returncode != 0, "Helm accepted the values"
    return done.stderr


def objects_of(text):
    found = [thing for thing in yaml.load_all(text, yaml.CSafeLoader) if thing is not None]
    return sorted(found, key=lambda thing: (thing["kind"], thing["metadata"]["name"]))


def find(objects, kind, name):
    return next(thing for thing in objects if (thing["kind"], thing["metadata"]["name"]) == (kind, name))


@functools.cache
def validator():
    """Loading the schemas costs more than all validations, so one process serves the session."""
    assert (SCHEMAS / "made-for").exists(), "tests/runner/get_npm schemas did not install them"
    return subprocess.Popen(["node", ROOT / "tests/chart/schemas/validate.cjs", SCHEMAS], stdin=subprocess.PIPE,
                            stdout=subprocess.PIPE, text=True)


def check_objects(objects):
    """Validates the objects against the current Kubernetes API schemas and rules.py."""
    print(json.dumps(objects), file=validator().stdin, flush=True)
    assert select.select([validator().stdout], [], [], 120)[0], "validate.cjs does not respond"
    complaints = json.loads(validator().stdout.readline())
    for thing in objects:
        for rule in (rules.check_pod_security, rules.check_chart_rules):
            complaints += [f"{thing['kind']} {thing['metadata']['name']}: {text}" for text in rule(thing)]
    assert not complaints, "\n".join(complaints)


@pytest.mark.parametrize("version", VERSIONS)
def test_helm_lint_passes(version):
    done = run_helm(version, "lint", "--strict", CHART)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize("example", EXAMPLES)
def test_example_renders_valid_objects(example):
    check_objects(objects_of(render(VERSIONS[-1], example)))


@pytest.mark.parametrize("example", [
    *EXAMPLES[:2], *(pytest.param(one, marks=pytest.mark.large) for one in EXAMPLES[2:])])
def test_example_renders_deterministically(example):
    text = render(VERSIONS[-1], example)
    assert text == render(VERSIONS[-1], example), "an upgrade with the same values would change something"
    assert objects_of(text) == objects_of(render(VERSIONS[0], example)), "Helm 3 and Helm 4 render different objects"


def test_argo_cd_values_are_valid(tmp_path):
    application = yaml.safe_load((CHART / "examples/argo-cd.yaml").read_text())
    values = tmp_path / "values.json"
    values.write_text(json.dumps(application["spec"]["source"]["helm"]["valuesObject"]))
    check_objects(objects_of(render(VERSIONS[-1], None, "--values", values)))


def test_monitoring_objects_are_valid():
    objects = objects_of(render(VERSIONS[-1], None, *(f"--set=monitoring.{name}=true" for name in (
        "serviceMonitor", "rules", "dashboard")), "--set=monitoring.labels.release=prometheus"))
    check_objects(objects)
    names = [(thing["kind"], thing["metadata"]["labels"]["release"]) for thing in objects
             if "release" in thing["metadata"]["labels"]]
    assert names == [("ConfigMap", "prometheus"), ("PrometheusRule", "prometheus"), ("ServiceMonitor", "prometheus")]


def test_deletion_delay_exceeds_backup_retention():
    objects = objects_of(render(VERSIONS[-1], None, "--set=backup.enabled=true", "--set=backup.keep=30"))
    check_objects(objects)
    keeper = rules.pod_of(find(objects, "Deployment", "packhouse-keeper"))["spec"]["containers"][0]
    assert "--keeper.trash_window=31d" in keeper["args"]
    assert "chart value backup.keep" in render_error("backup.enabled=true", r"settings.keeper\.trash_window=1d")


def test_outgoing_ca_is_mounted_in_gateways_and_keepers():
    objects = objects_of(render(VERSIONS[-1], None, "--set=outgoing.caSecret=ours"))
    check_objects(objects)
    for name in ("gateway", "keeper"):  # the keeper delivers webhooks
        pod = rules.pod_of(find(objects, "Deployment", f"packhouse-{name}"))["spec"]
        assert "--gateway.outgoing_ca=/etc/packhouse/outgoing/ca.crt" in pod["containers"][0]["args"]
        assert {"name": "outgoing-ca", "secret": {"secretName": "ours"}} in pod["volumes"]
    assert "chart value outgoing.caSecret" in render_error(
        "outgoing.caSecret=ours", r"settings.gateway\.outgoing_ca=/x")


def test_outgoing_proxy_reaches_gateways_and_keepers():
    def containers(*values):
        objects = objects_of(render(VERSIONS[-1], None, *(f"--set=outgoing.{value}" for value in values)))
        check_objects(objects)
        return [rules.pod_of(find(objects, "Deployment", f"packhouse-{name}"))["spec"]["containers"][0]
                for name in ("gateway", "keeper")]

    gateway, keeper = containers("proxy=http://p.example:3128", "noProxy={*.example.org,10.0.0.0/8}",
                                 "remoteNetworks={192.0.2.7,2001:db8::/32}")
    assert {"--gateway.outgoing_proxy=http://p.example:3128",
            "--gateway.outgoing_no_proxy=*.example.org,10.0.0.0/8"} <= set(gateway["args"]) & set(keeper["args"])
    assert "--gateway.remote_networks=192.0.2.7,2001:db8::/32" in set(gateway["args"]) - set(keeper["args"])
    for container in containers("proxySecret=ours"):
        assert {"name": "PACKHOUSE_GATEWAY_OUTGOING_PROXY",
                "valueFrom": {"secretKeyRef": {"name": "ours", "key": "url"}}} in container["env"]
    assert "use outgoing.proxySecret" in render_error("outgoing.proxy=http://u:p@p.example")
    assert "are both set" in render_error("outgoing.proxy=http://p.example", "outgoing.proxySecret=ours")


def test_running_images_job_requires_url_and_token():
    needed = ("--set=running.enabled=true", "--set=publicUrl=https://registry.example.org",
              "--set=running.tokenSecret=pull")
    check_objects(objects_of(render(VERSIONS[-1], None, *needed)))
    check_objects(objects_of(render(VERSIONS[-1], None, *needed, "--set=running.caSecret=ours")))
    assert "requires publicUrl" in render_error("running.enabled=true", "running.tokenSecret=pull")
    assert "requires running.tokenSecret" in render_error(
        "running.enabled=true", "publicUrl=https://registry.example.org")


@pytest.mark.parametrize("values, secret, created", [
    ((), "packhouse-encryption", True), (("secrets.encryption=ours",), "ours", False),
    (("secrets.create=false", "secrets.cluster=c", "secrets.encryption=ours"), "ours", False)])
def test_gateways_and_keepers_get_the_encryption_key(values, secret, created):
    text = render(VERSIONS[-1], None, "--no-hooks", *(f"--set={value}" for value in values))
    pods = [thing["spec"]["template"]["spec"] for thing in objects_of(text) if thing["kind"] == "Deployment"]
    assert len(pods) == 2
    for pod in pods:
        volumes = {volume["name"]: volume for volume in pod.get("volumes", [])}
        assert volumes.get("encryption", {}).get("secret", {}).get("secretName") == secret
    assert text.count("PACKHOUSE_CLUSTER_SECRETS_KEY_FILE") == text.count("mountPath: /etc/packhouse/encryption")
    assert text.count("PACKHOUSE_CLUSTER_SECRETS_KEY_FILE") == 2
    assert ("- encryption\n" in text) == created


def test_forges_secret_is_mounted_in_the_keeper():
    objects = objects_of(render(VERSIONS[-1], None, "--set=keeper.forgesSecret=forges"))
    check_objects(objects)
    pod = rules.pod_of(find(objects, "Deployment", "packhouse-keeper"))["spec"]
    assert "--keeper.forges=/etc/packhouse/forges/forges.json" in pod["containers"][0]["args"]
    assert {"name": "forges", "secret": {"secretName": "forges"}} in pod["volumes"]


def test_kustomize_manifests_are_valid_and_match_the_chart():
    objects = objects_of(PLAIN.read_text(encoding="utf-8"))
    check_objects(objects)
    assert objects == objects_of(render(VERSIONS[-1], None, "--no-hooks")), (
        "regenerate it: helm template packhouse deploy/chart --no-hooks >deploy/kustomize/packhouse.yaml")


def test_validation_detects_invalid_objects():
    objects = objects_of(PLAIN.read_text(encoding="utf-8"))
    spec = find(objects, "Deployment", "packhouse-gateway")["spec"]
    spec["template"]["spec"]["containers"][0]["readynessProbe"] = {}
    spec["template"]["spec"]["securityContext"]["runAsNonRoot"] = False
    with pytest.raises(AssertionError) as found:
        check_objects(objects)
    assert "readynessProbe: unknown field" in str(found.value)
    assert "the pod may run as root" in str(found.value)


def test_selectors_never_change():
    """Selectors are immutable, so a change would make upgrades fail."""
    objects = objects_of(PLAIN.read_text(encoding="utf-8"))
    for kind, component in (("Deployment", "gateway"), ("Deployment", "keeper"), ("StatefulSet", "storage"),
                            ("StatefulSet", "database")):
        thing = find(objects, kind, f"packhouse-{component}")
        assert thing["spec"]["selector"] == {"matchLabels": {
            "app.kubernetes.io/name": "packhouse", "app.kubernetes.io/instance": "packhouse",
            "app.kubernetes.io/component": component}}


def test_only_gateways_are_open_to_other_pods():
    objects = objects_of(render(VERSIONS[-1], None, "--set=backup.enabled=true"))
    open_ports = {}
    for thing in objects:
        if thing["kind"] == "NetworkPolicy":
            component = thing["spec"]["podSelector"]["matchLabels"]["app.kubernetes.io/component"]
            for_all = [rule for rule in thing["spec"].get("ingress", []) if "from" not in rule]
            open_ports[component] = [port["port"] for rule in for_all for port in rule["ports"]]
    pods = {rules.pod_of(thing)["metadata"]["labels"]["app.kubernetes.io/component"]
            for thing in objects if rules.pod_of(thing)}
    assert open_ports == {component: [5000] if component == "gateway" else [] for component in pods}


def test_gateways_and_keepers_reach_all_data_ports_of_storage_daemons():
    policy, = (thing["spec"] for thing in objects_of(render(VERSIONS[-1], None))
               if thing["kind"] == "NetworkPolicy" and thing["metadata"]["name"].endswith("-storage"))
    clients = {rule["ports"][0]["port"]: rule["from"] for rule in policy["ingress"]}
    for port in range(7001, 7005):
        components = {peer["podSelector"]["matchLabels"]["app.kubernetes.io/component"] for peer in clients[port]}
        assert components >= {"gateway", "keeper"}, port


def test_unknown_or_incomplete_values_are_rejected():
    assert "'gatway' not allowed" in render_error("gatway.replicas=2")
    assert "'replica' not allowed" in render_error("storage.replica=2")
    assert "/ingress/host" in render_error("ingress.enabled=true")


def test_unknown_reserved_or_invalid_settings_are_rejected():
    assert "unknown setting gateway.prot" in render_error(r"settings.gateway\.prot=1")
    assert "gateway.port" in render_error(r"settings.gateway\.port=1")
    assert "Secret with the cluster keys" in render_error(r"settings.cluster\.token=word")
    for drain in ("61m", "1h0m1s", "2 hours"):
        assert "the maximum is 1h" in render_error(f"gateway.drain={drain}")
    assert "expected a number from 1 to 64" in render_error(r"settings.keeper\.reconcile_tasks=900")
    assert "blob_max = large: expected a number" in render_error(r"settings.gateway\.blob_max=large")


def test_a_setting_restarts_only_the_programs_that_read_it():
    before = objects_of(render(VERSIONS[-1], None, "--no-hooks"))
    after = objects_of(render(VERSIONS[-1], None, "--no-hooks", r"--set=settings.storage\.scrub_rate=5M",
                              r"--set=settings.gateway\.rate_per_caller=1000000"))
    changed = [thing["metadata"]["name"] for old, thing in zip(before, after) if old != thing]
    assert changed == ["packhouse-gateway", "packhouse-storage"]
    gateway = find(after, "Deployment", "packhouse-gateway")["spec"]["template"]["spec"]["containers"][0]
    assert "--gateway.rate_per_caller=1000000" in gateway["args"]


@pytest.mark.parametrize("setting, readers", [
    (r"gateway\.outgoing_ca=/ca.crt", ["gateway", "keeper"]),
    (r"keeper\.restore_window=7d", ["gateway", "keeper"]),
    (r"cluster\.peer_timeout=10s", ["gateway", "keeper", "storage"]),
])
def test_a_setting_restarts_readers_that_its_prefix_does_not_name(setting, readers):
    before = objects_of(PLAIN.read_text(encoding="utf-8"))
    after = objects_of(render(VERSIONS[-1], None, "--no-hooks", f"--set=settings.{setting}"))
    changed = [thing["metadata"]["name"] for old, thing in zip(before, after) if old != thing]
    assert changed == [f"packhouse-{reader}" for reader in readers]


@pytest.mark.parametrize("version", VERSIONS)
def test_an_alias_renders_like_its_key(version):
    other = r"--set=settings.storage\.local_reads=off"  # sorts between the two names
    text = render(version, None, other, r"--set=settings.storage\.min_free=1G")
    assert "--storage.floor=1G" in text
    assert text == render(version, None, other, r"--set=settings.storage\.floor=1G")


def test_an_alias_is_checked_like_its_key():
    assert "storage.floor and storage.min_free are the same setting" in render_error(
        r"settings.storage\.floor=1G", r"settings.storage\.min_free=2G")
    assert "gateway.metrics_bind cannot be set here" in render_error(r"settings.gateway\.metrics_bind=:1")
    assert "chart value backup.keep" in render_error("backup.enabled=true", r"settings.keeper\.deletion_delay=1d")


def test_volume_resize_changes_only_the_claims():
    before = objects_of(render(VERSIONS[-1], None))
    after = objects_of(render(VERSIONS[-1], None, "--set=storage.size=70Gi"))
    assert {thing["kind"] for old, thing in zip(before, after) if old != thing} == {"PersistentVolumeClaim"}


def test_chart_version_matches_the_programs():
    version = re.search(r"^project\(packhouse VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text(), re.M).group(1)
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    assert chart["appVersion"] == version


def test_a_large_registry():
    objects = objects_of(render(VERSIONS[-1], None, "--set=gateway.replicas=100,storage.replicas=200"))
    text, names = json.dumps(objects), [f"packhouse-storage-{number}" for number in range(200)]
    claims = {one["metadata"]["name"] for one in objects if one["kind"] == "PersistentVolumeClaim"}
    assert claims >= {f"data-{name}" for name in names}
    assert f'"--cluster.daemons={",".join(names)}"' in text and '"--max_connections=1300"' in text
    assert len(text) < 1 << 20  # Helm stores a release in one Secret
    assert "at most 900 storage daemons" in render_error("storage.replicas=301", "storage.zones={a,b,c}")
