"""The values that adapt the chart to a cluster: placement, names, existing Secrets, CAs, hosts and a parent chart."""

import re
import shutil

import pytest
import yaml

import rules
from test_chart import CHART, ROOT, VERSIONS, check_objects, find, objects_of, render, render_error, run_helm
from test_values import HELM, objects_with, pod_spec

ALL_JOBS = {"publicUrl": "https://registry.example.org", "running": {"enabled": True, "tokenSecret": "pull"},
            "apply": {"document": "{}", "podAnnotations": {"own": "yes"}}}


def placement(name):
    term = {"matchExpressions": [{"key": name, "operator": "Exists"}]}
    return {"nodeSelector": {name: "yes"}, "tolerations": [{"key": name}], "priorityClassName": name, "affinity": {
        "nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}}}


@pytest.mark.parametrize("name", ["inherited", "jobs"])
def test_every_job_has_a_placement_and_annotations(name):
    shared = placement("inherited")
    objects = objects_with(**ALL_JOBS, gateway=shared, keeper=shared, database={"embedded": shared}, jobs={
        "podAnnotations": {"mesh": "off"}, "podLabels": {"mesh": "off"}, **(placement(name) if name == "jobs" else {})})
    pods = [rules.pod_of(thing) for thing in objects if thing["kind"] in ("Job", "CronJob", "Pod")]
    assert len(pods) == 6 and sum("own" in pod["metadata"]["annotations"] for pod in pods) == 1
    for pod in pods:
        pod["spec"]["affinity"].pop("podAffinity", None)
        assert pod["spec"].items() >= placement(name).items()
        assert pod["metadata"]["annotations"]["mesh"] == pod["metadata"]["labels"]["mesh"] == "off"


def test_only_names_that_kubernetes_rejects_are_shortened():
    def names(release):
        done = run_helm(HELM, "template", release, CHART, "--set=backup.enabled=true",
                        "--set=storage.zones={eight-ch,nine-char,northamerica-northeast1-a}")
        assert done.returncode == 0, done.stderr
        found = {(thing["kind"], thing["metadata"]["name"]) for thing in objects_of(done.stdout)}
        limits = {"StatefulSet": 52, "CronJob": 52, "Job": 63, "Service": 63}
        assert all(len(name) <= limits.get(kind, 253) for kind, name in found)
        return found

    assert {name for kind, name in names("platform-registry-prod-eu") if kind == "StatefulSet"} == {
        "platform-registry-p-41f933-northamerica-northeast1-a", "platform-registry-prod-eu-packhouse-41f933-nine-char",
        "platform-registry-prod-eu-packhouse-database", "platform-registry-prod-eu-packhouse-storage-eight-ch"}
    assert not names("a" * 53) & names("a" * 52 + "b")


def test_objects_have_the_namespace_of_the_release():
    objects = objects_of(render(HELM, "production", "--namespace=team", "--values", CHART / "examples/gateway-api.yaml",
                                "--set=running.enabled=true,running.tokenSecret=pull,scanner.enabled=true",
                                "--set=apply.document=x,backup.enabled=true,monitoring.dashboard=true"))
    assert [thing["kind"] for thing in objects if thing["metadata"].get("namespace") != "team"] == [
        "ClusterRole", "ClusterRoleBinding"]


def test_separate_keys_and_extra_cas_reach_every_container_that_needs_them():
    objects = objects_with(
        **ALL_JOBS, scanner={"enabled": True}, backup={"enabled": True, "toBucket": True, "unencrypted": True},
        extraCAs=[{"secret": "a"}, {"configMap": "b", "key": "bundle.pem"}],
        bucket={"url": "s3://layers", "existingSecret": "s3", "keys": {"accessKeyId": "id", "secretAccessKey": "key"}},
        database={"existingSecret": "db", "url": "postgresql://$(host)/x", "userKey": "login", "passwordKey": "word",
                  "standby": {"url": "postgresql://standby/x"}})
    check_objects(objects)
    for pod in filter(None, map(rules.pod_of, objects)):
        for container in rules.containers_of(pod):
            names = [variable["name"] for variable in container.get("env", [])]
            mounts = {mount["name"] for mount in container.get("volumeMounts", [])}
            assert len(names) == len(set(names))
            assert mounts <= {"data", *(volume["name"] for volume in pod["spec"].get("volumes", []))}
            if "PACKHOUSE_DATABASE_URL" in names:
                assert {"DATABASE_host", "PGUSER", "PGPASSWORD"} <= set(names[:names.index("PACKHOUSE_DATABASE_URL")])
            if "PACKHOUSE_BUCKET_URL" in names or container["name"] == "running":
                assert "ca-bundle" in mounts and "extra-cas" in [one["name"] for one in pod["spec"]["initContainers"]]
    assert pod_spec(objects, "Deployment", "scanner")["containers"][0]["volumeMounts"][-1]["name"] == "ca-bundle"
    assert {"name": "bucket", "secret": {"secretName": "s3", "items": [
        {"key": "id", "path": "credentials/AWS_ACCESS_KEY_ID"},
        {"key": "key", "path": "credentials/AWS_SECRET_ACCESS_KEY"}]}} in pod_spec(
            objects, "Deployment", "keeper")["volumes"]


def test_further_hosts_route_defaults_and_load_balancer_fields():
    service = {"type": "LoadBalancer", "loadBalancerClass": "a.example/b", "loadBalancerSourceRanges": ["192.0.2.0/24"]}
    entry = {"enabled": True, "host": "a", "annotations": {"x": "y"}}
    hosts = [{"host": "*.b"}, {"host": "c", "tlsSecretName": "own"}]
    objects = objects_with(service=service, ingress={**entry, "tlsSecretName": "main", "extraHosts": hosts},
                           publicUrl="https://a",
                           route={**entry, "extraHosts": ["b"], "parentRefs": [{"name": "p"}]})
    check_objects(objects)
    assert find(objects, "Service", "packhouse-gateway")["spec"].items() >= service.items()
    ingress, route = find(objects, "Ingress", "packhouse")["spec"], find(objects, "HTTPRoute", "packhouse")
    assert [rule["host"] for rule in ingress["rules"]] == ["a", "*.b", "c"]
    assert ingress["tls"] == [{"hosts": ["a", "*.b"], "secretName": "main"}, {"hosts": ["c"], "secretName": "own"}]
    assert (route["spec"]["hostnames"], route["metadata"]["annotations"]) == (["a", "b"], {"x": "y"})
    assert route["spec"]["parentRefs"] == [{"group": "gateway.networking.k8s.io", "kind": "Gateway", "name": "p"}]
    [rule] = route["spec"]["rules"]
    assert rule["matches"] and rule["backendRefs"][0].keys() >= {"group", "kind", "weight"}


def test_empty_ingress_class_is_omitted_and_keeps_the_nginx_annotations():
    default, empty = (find(objects_with(ingress={"enabled": True, "host": "a", **more}), "Ingress", "packhouse")
                      for more in ({}, {"className": ""}))
    assert default["spec"].pop("ingressClassName") == "nginx"
    assert empty == default


@pytest.mark.parametrize("version", VERSIONS)
@pytest.mark.parametrize("values, expected", [
    ("", {"request": "0s", "backendRequest": "0s"}), ("timeouts: {request: 1h}", {"request": "1h"}),
    ("timeouts: {}", "absent"), ("timeouts: null", "absent")])
def test_route_timeouts_can_be_replaced_or_removed(tmp_path, version, values, expected):
    (tmp_path / "values.yaml").write_text(f"route: {{{values}}}")
    objects = objects_of(render(version, "gateway-api", "--values", tmp_path / "values.yaml"))
    [rule] = find(objects, "HTTPRoute", "packhouse")["spec"]["rules"]
    assert rule.get("timeouts", "absent") == expected


def test_production_example_matches_its_database():
    cluster = yaml.safe_load((CHART / "examples/production/postgresql.yaml").read_text())
    name, spec = cluster["metadata"]["name"], cluster["spec"]
    objects = objects_of(render(HELM, "production/values"))
    gateway, backup = (pod_spec(objects, "Deployment", one)["containers"][0] for one in ("gateway", "backup"))
    variables = {one["name"]: one.get("value") or one.get("valueFrom") for one in gateway["env"]}
    url = "postgresql://{owner}@{}:5432/{database}?sslmode=verify-full"
    assert variables["PACKHOUSE_DATABASE_URL"] == url.format(f"{name}-rw", **spec["bootstrap"]["initdb"])
    assert variables["PACKHOUSE_DATABASE_STANDBY_URL"] == url.format(f"{name}-ro", **spec["bootstrap"]["initdb"])
    assert variables["PGPASSWORD"] == {"secretKeyRef": {"name": f"{name}-app", "key": "password"}}
    assert re.search(r":\d+", backup["image"])[0] == re.search(r":\d+", spec["imageName"])[0]


def test_postgresql_parameters_override_the_charts_on_both_servers_and_are_checked():
    parameters = {"jit": True, "max_wal_size": 2000000, "random_page_cost": 1.1, "wal_keep_size": "1GB"}
    flags = ["--jit=true", "--max_wal_size=2000000", "--random_page_cost=1.1", "--wal_keep_size=1GB"]
    objects = objects_with(database={"standby": {"enabled": True}, "embedded": {"parameters": parameters}})
    for name in "database", "standby":
        assert pod_spec(objects, "StatefulSet", name)["containers"][0]["args"][-4:] == flags
    assert pod_spec(objects, "Job", "preflight-database")["containers"][0]["command"][-4:] == flags


@pytest.mark.parametrize("version", VERSIONS)
def test_parent_chart_has_several_aliases_with_conditions(tmp_path, version):
    shutil.copytree(CHART, tmp_path / "charts/packhouse")
    (tmp_path / "Chart.yaml").write_text(yaml.safe_dump({
        "apiVersion": "v2", "name": "parent", "version": "1.0.0", "dependencies": [
            {"name": "packhouse", "version": "*", "alias": name, "condition": f"{name}.enabled"} for name in "abc"]}))
    done = run_helm(version, "template", "shop", tmp_path,
                    "--set=global.x=1,a.enabled=true,b.enabled=true,b.instanceOverride=cache,c.enabled=false")
    assert done.returncode == 0, done.stderr
    assert [(thing["metadata"]["name"], thing["spec"]["selector"]["matchLabels"]["app.kubernetes.io/instance"])
            for thing in objects_of(done.stdout) if thing["kind"] == "Deployment"] == [
        (f"{name}-packhouse-{component}", name) for name in ("cache", "shop") for component in ("gateway", "keeper")]


@pytest.mark.parametrize("values, message", [
    ("database.url=postgresql://db/x", "requires database.existingSecret"),
    ("database.url=postgresql://a:$(password)@db/x,database.existingSecret=db", "database.passwordKey"),
    ("database.userKey=login", "requires database.url"), ("bucket.keys.accessKeyId=id", "secretAccessKey"),
    ("extraCAs[0].secret=a,outgoing.caSecret=b", "move that Secret"), ("extraCAs[0].key=a", "configMap"),
    ("database.embedded.parameters.port=1", "cannot contain port"),
    ("route.timeouts.request=1d", "timeouts/request"),
    ("secrets.create=false,secrets.encryption=e", "requires secrets.cluster"),
    ("secrets.create=false,secrets.cluster=c", "requires secrets.encryption"),
    ("service.type=LoadBalancer", "requires tls.secretName"), ("service.type=NodePort", "requires tls.secretName"),
    ("service.loadBalancerClass=a", "requires service.type LoadBalancer")])
def test_incomplete_or_conflicting_values_are_rejected(values, message):
    assert message in render_error(values)


def test_manual_needs_at_most_ten_commands_for_the_first_pod():
    steps = (ROOT / "deploy/docs/kubernetes.md").read_text(encoding="utf-8").partition("## Entry points")[0]
    script = "".join(re.findall(r"^```console\n(.*?)^```", steps, flags=re.M | re.S))
    commands = re.sub(r"<<EOF.*?EOF|[\\|]\n", "", script, flags=re.S).splitlines()
    assert len(commands) <= 10 and "pod/hello" in commands[-1]
