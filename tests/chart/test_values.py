"""The optional values, the announced URL, the pre-upgrade checks, and what an upgrade must leave unchanged."""

import json
import re
import shutil

import pytest
import yaml

import rules
from test_chart import CHART, VERSIONS, check_objects, find, objects_of, render, render_error, run_helm

HELM = VERSIONS[-1]
INGRESS = ("--set=ingress.enabled=true", "--set=ingress.host=registry.example.org")
ROUTE = ("gateway-api", "--set=tls.secretName=tls")
WORKLOADS = {"gateway": "Deployment", "keeper": "Deployment", "storage": "StatefulSet"}
# Values that the first chart did not have. `helm upgrade --reuse-values` from that chart leaves them undefined.
ADDED = {"fullnameOverride", "zoneLabel", "affinity", "extraEnv", "extraVolumes", "extraVolumeMounts", "encryption",
         "backendTls", "nodePort", "loadBalancerIP", "preflight", "updateStrategy", "bucket", "serviceAccount",
         "ephemeral", "toBucket", "recipients", "scanner", "standby", "site", "apply", "commonLabels", "extraObjects",
         "topologySpreadConstraints", "clusterIP", "externalTrafficPolicy", "evictable", "directKey", "readKey",
         "readFromStandby", "instanceOverride", "jobs", "extraCAs", "url", "userKey", "passwordKey", "parameters",
         "shmSize", "extraHosts", "loadBalancerClass", "loadBalancerSourceRanges", "caKey", "trafficDistribution",
         "unencrypted"}
OWN_SECRETS = {"create": False, "cluster": "c", "encryption": "e"}


def objects_with(**values):
    return objects_of(render(HELM, None, *(f"--set-json={key}={json.dumps(value)}" for key, value in values.items())))


def pod_spec(objects, kind, name):
    return rules.pod_of(find(objects, kind, f"packhouse-{name}"))["spec"]


def render_copy(chart, *arguments):
    done = run_helm(HELM, "template", "packhouse", chart, *arguments)
    assert done.returncode == 0, done.stderr
    return objects_of(done.stdout)


def notes(tmp_path, *arguments):
    """NOTES.txt, which `helm template` does not print, rendered into a ConfigMap."""
    chart = shutil.copytree(CHART, tmp_path / "chart", dirs_exist_ok=True)
    (chart / "templates/notes.yaml").write_text(
        'kind: ConfigMap\nmetadata: {name: notes}\ntext: {{ include "packhouse/templates/NOTES.txt" . | quote }}\n')
    return find(render_copy(chart, *arguments), "ConfigMap", "notes")["text"]


def test_database_pod_is_independent_of_packhouse_image_and_chart_version(tmp_path):
    chart = shutil.copytree(CHART, tmp_path / "chart")
    about = yaml.safe_load((chart / "Chart.yaml").read_text())
    (chart / "Chart.yaml").write_text(yaml.safe_dump({**about, "version": "99.0.0", "appVersion": "99.0.0"}))
    with open(chart / "database-start.sh", "a", encoding="utf-8") as script:
        script.write("# a newer version\n")
    before = objects_of(render(HELM, None))
    after = render_copy(chart, "--set=image.repository=mirror.example.org/other", "--set=backup.enabled=true")
    assert find(after, "StatefulSet", "packhouse-database")["spec"] == find(
        before, "StatefulSet", "packhouse-database")["spec"]


@pytest.mark.parametrize("values, tag", [
    ({}, r"17\.6-bookworm"),  # another default would restart the database in a rolling upgrade
    ({"embedded": {"image": "docker.io/library/postgres:18.7-trixie"}}, r"18\.7-trixie")])
def test_servers_and_backups_keep_postgresql_17_unless_the_values_name_an_image(values, tag):
    objects = objects_with(database={**values, "standby": {"enabled": True}}, backup={"enabled": True})
    for kind, name in (("StatefulSet", "database"), ("StatefulSet", "standby"), ("Job", "preflight-database"),
                       ("Deployment", "backup"), ("CronJob", "backup")):
        image = pod_spec(objects, kind, name)["containers"][0]["image"]
        assert re.fullmatch(f"docker.io/library/postgres:{tag}", image)


def test_standby_is_reachable_only_by_gateways_and_keepers_and_avoids_the_primary():
    objects = objects_with(database={"standby": {"enabled": True}})
    check_objects(objects)
    gateway = pod_spec(objects, "Deployment", "gateway")
    for container in (*gateway["initContainers"], *gateway["containers"],
                      *pod_spec(objects, "Deployment", "keeper")["containers"]):
        assert {"name": "PACKHOUSE_DATABASE_STANDBY_URL",
                "value": "postgresql://packhouse@packhouse-standby:5432/packhouse"} in container["env"]
    [term] = pod_spec(objects, "StatefulSet", "standby")["affinity"]["podAntiAffinity"][
        "preferredDuringSchedulingIgnoredDuringExecution"]
    assert term["podAffinityTerm"]["labelSelector"] == find(
        objects, "StatefulSet", "packhouse-database")["spec"]["selector"]

    def clients(name):
        [rule] = find(objects, "NetworkPolicy", f"packhouse-{name}")["spec"]["ingress"]
        return [peer["podSelector"]["matchLabels"]["app.kubernetes.io/component"] for peer in rule["from"]]

    assert clients("standby") == ["gateway", "keeper"] and "standby" in clients("database")


def test_external_standby_keeps_its_password_in_the_secret():
    objects = objects_with(database={"existingSecret": "ours", "standby": {"key": "standby"}})
    for name in "gateway", "keeper":
        assert {"name": "PACKHOUSE_DATABASE_STANDBY_URL", "valueFrom": {"secretKeyRef": {
            "name": "ours", "key": "standby"}}} in pod_spec(objects, "Deployment", name)["containers"][0]["env"]
    assert "has a password" in render_error("database.standby.url=postgresql://packhouse:secret@standby/packhouse")
    assert "only to the bundled" in render_error("database.standby.enabled=true", "database.existingSecret=ours")


def test_gateways_get_the_read_standbys():
    def variables(**database):
        gateway = pod_spec(objects_with(database=database), "Deployment", "gateway")["containers"][0]
        return {variable["name"].removeprefix("PACKHOUSE_DATABASE_"): variable for variable in gateway["env"]}

    external = variables(existingSecret="ours", readKey="reads")
    assert external["READ_URLS"]["valueFrom"] == {"secretKeyRef": {"name": "ours", "key": "reads"}}
    bundled = variables(standby={"enabled": True}, readFromStandby=True)
    assert bundled["READ_URLS"]["value"] == "$(PACKHOUSE_DATABASE_STANDBY_URL)"
    assert list(bundled).index("STANDBY_URL") < list(bundled).index("READ_URLS")
    assert "requires a value in database.standby" in render_error("database.readFromStandby=true")
    assert "requires database.existingSecret" in render_error("database.readKey=reads")


def test_pooled_database_is_dumped_with_the_relay_or_a_direct_url():
    pooled = (r"--set=database.existingSecret=ours,backup.enabled=true,settings.database\.pooled=true",)
    direct = (*pooled, "--set=database.directKey=direct")
    objects = objects_of(render(HELM, "bucket", *pooled, "--set=backup.toBucket=true"))
    check_objects(objects)
    for kind in "Deployment", "CronJob":
        pod = pod_spec(objects, kind, "backup")
        containers = {one["name"]: one for one in pod["initContainers"] + pod["containers"]}
        assert list(containers)[-3:] == ["relay", "backup", "bucket"]
        assert "/usr/local/bin/packhouse-metadb" in [one["mountPath"] for one in containers["backup"]["volumeMounts"]]
    objects = objects_of(render(HELM, None, *direct))
    for kind, name in ("Deployment", "keeper"), ("Deployment", "backup"), ("CronJob", "backup"):
        variables = pod_spec(objects, kind, name)["containers"][0]["env"]
        assert {"name": "PACKHOUSE_DATABASE_DIRECT_URL",
                "valueFrom": {"secretKeyRef": {"name": "ours", "key": "direct"}}} in variables
        assert name == "keeper" or {"name": "POOLED", "value": "yes"} in variables
    assert "database.directKey" in render_error(r"settings.database\.direct_url=postgresql://server/packhouse")


def test_labels_spread_service_budgets_and_extra_objects():
    spread = {"topologyKey": "rack", "maxSkew": 2, "whenUnsatisfiable": "DoNotSchedule"}
    objects = objects_with(
        commonLabels={"team": "platform"}, topologySpreadConstraints=[spread], database={"evictable": False},
        keeper={"podLabels": {"team": "own"}, "topologySpreadConstraints": [{**spread, "labelSelector": {}}]},
        service={"type": "NodePort", "externalTrafficPolicy": "Local", "clusterIP": "10.96.0.50"},
        publicUrl="http://a.example:30500",
        extraObjects=[{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"x": "{{ . }}"}},
                      "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: {{ .Release.Name }}-b}"])
    check_objects(objects)
    assert find(objects, "ConfigMap", "a")["data"] == {"x": "{{ . }}"}
    assert [thing["metadata"]["name"] for thing in objects
            if thing["metadata"].get("labels", {}).get("team") != "platform"] == ["a", "packhouse-b"]
    for component, kind in WORKLOADS.items():
        workload = find(objects, kind, f"packhouse-{component}")["spec"]
        own = component == "keeper"
        assert workload["template"]["metadata"]["labels"]["team"] == ("own" if own else "platform")
        assert workload["template"]["spec"]["topologySpreadConstraints"] == [
            {**spread, "labelSelector": {} if own else workload["selector"]}]
    service = find(objects, "Service", "packhouse-gateway")["spec"]
    assert (service["externalTrafficPolicy"], service["clusterIP"]) == ("Local", "10.96.0.50")
    assert [find(objects, "PodDisruptionBudget", f"packhouse-{name}")["spec"]["maxUnavailable"]
            for name in ("keeper", "database")] == [1, 0]
    assert "which the chart sets" in render_error(r"commonLabels.app\.kubernetes\.io/name=other")


def test_apply_document_is_passed_unchanged_or_rejected():
    def rendered(document):
        objects = objects_with(apply={"document": document, "robotTokens": [
            {"robot": "acme+pull", "secret": "pull", "namespace": "apps"}]})
        [rule] = find(objects, "Role", "default-packhouse-apply")["rules"]
        assert rule["resourceNames"] == ["pull"]
        return find(objects, "ConfigMap", "packhouse-apply")["data"]["document.yaml"]

    text = "  on: {tag: 1.10} # {{ 名 }}\r\n"
    assert rendered(text) == text
    assert '"size": 53687091200,' in rendered({"size": 50 << 30, "tag": "1.10"})
    for document in {"tags": [1.10]}, {"size": 10 ** 17}, {"teams": {"true": {}}}:
        done = run_helm(HELM, "template", CHART, f"--set-json=apply.document={json.dumps(document)}")
        assert "may not be what you wrote" in done.stderr


def test_authoritative_document_must_declare_the_robots_of_its_tokens():
    values = {"takeOver": True, "robotTokens": [{"robot": "acme+pull", "secret": "pull"}],
              "document": "authoritative: true\n---\norganizations: {acme: {robots: {pull: }}}"}
    assert "--take-over" in pod_spec(objects_with(apply=values), "Job", "apply")["containers"][0]["args"]
    values["document"] = {"authoritative": True}
    assert "declare the robot acme+pull" in run_helm(
        HELM, "template", CHART, f"--set-json=apply={json.dumps(values)}").stderr


def test_values_of_the_first_chart_render_the_defaults(tmp_path):
    def without_added(values):
        return {key: without_added(value) if isinstance(value, dict) else value
                for key, value in values.items() if key not in ADDED}

    chart = shutil.copytree(CHART, tmp_path / "chart")
    (chart / "values.yaml").write_text(yaml.safe_dump(without_added(yaml.safe_load(
        (CHART / "values.yaml").read_text()))))
    arguments = ("--values", CHART / "examples/zones.yaml", "--values", CHART / "examples/gateway-api.yaml",
                 "--set=backup.enabled=true")
    assert render_copy(chart, *arguments) == render_copy(CHART, *arguments)


def test_preflight_checks_the_arguments_of_each_workload():
    objects = objects_with(settings={"log.level": "verbose"}, tls={"secretName": "tls"})
    annotations = find(objects, "Job", "packhouse-preflight")["metadata"]["annotations"]
    assert annotations["helm.sh/hook"] == "pre-upgrade,pre-rollback"
    job = pod_spec(objects, "Job", "preflight")
    daemons = job["containers"].pop(2)
    assert daemons["args"] == pod_spec(objects, "Deployment", "keeper")["containers"][0]["args"]
    for check, (component, kind) in zip(job["containers"], WORKLOADS.items(), strict=True):
        real = pod_spec(objects, kind, component)["containers"][0]
        assert (check["image"], check["command"], check["args"]) == (
            real["image"], real["command"], [*real["args"], "--check"])
        assert {mount["name"] for mount in check["volumeMounts"]} <= {volume["name"] for volume in job["volumes"]}
    assert {"name": "gateway-tls", "secret": {"secretName": "tls"}} in job["volumes"]
    assert "preflight" not in [thing["metadata"]["labels"]["app.kubernetes.io/component"]
                               for thing in objects_with(preflight={"enabled": False}) if thing["kind"] == "Job"]


def test_preflight_finds_the_deployed_daemons_under_another_name_prefix():
    check = pod_spec(objects_with(), "Job", "preflight")["containers"][2]
    [source] = [one["valueFrom"]["configMapKeyRef"] for one in check["env"] if one["name"] == "DEPLOYED"]
    deployed = find(objects_with(fullnameOverride="old", storage={"replicas": 2}), "ConfigMap", source["name"])
    assert source["optional"] and deployed["data"][source["key"]] == "old-storage-0,old-storage-1"


@pytest.mark.parametrize("name", ["preflight", "preflight-database"])
def test_preflight_requires_no_generated_secret(name):
    job = pod_spec(objects_with(), "Job", name)
    references = [volume["secret"] for volume in job.get("volumes", []) if "secret" in volume]
    references += [variable["valueFrom"]["secretKeyRef"] for container in job["containers"]
                   for variable in container["env"] if "secretKeyRef" in variable.get("valueFrom", {})]
    assert references and all(reference.get("optional") for reference in references)


@pytest.mark.parametrize("arguments, scheme, warns", [
    ((), "https", False),
    (("--values", CHART / "examples/openshift.yaml"), "https", False),
    (("--set=publicUrl=http://registry.example.org",), "http", False),
    (("--is-upgrade",), "http", True),
    (("--is-upgrade", "--set=ingress.tlsSecretName=tls"), "https", False),
    (("--is-upgrade", "--set=publicUrl=https://registry.example.org"), "https", False),
    (("--is-upgrade", "--set=publicUrl=http://registry.example.org"), "http", False)])
def test_ingress_scheme(tmp_path, arguments, scheme, warns):
    url = f"{scheme}://registry.example.org"
    gateway = pod_spec(objects_of(render(HELM, None, *INGRESS, *arguments)), "Deployment", "gateway")
    assert f"--gateway.public_url={url}" in gateway["containers"][0]["args"]
    text = notes(tmp_path, *INGRESS, *arguments)
    assert f"{url}/setup#" in text
    assert ("WARNING" in text) == warns


def test_route_to_a_tls_port_has_a_backend_tls_policy(tmp_path):
    def policies(*arguments):
        return [thing for thing in objects_of(render(HELM, *arguments)) if thing["kind"] == "BackendTLSPolicy"]

    [policy] = policies(*ROUTE)
    assert policy["apiVersion"] == "gateway.networking.k8s.io/v1"
    assert policy["spec"] == {
        "targetRefs": [{"group": "", "kind": "Service", "name": "packhouse-gateway", "sectionName": "https"}],
        "validation": {"hostname": "registry.example.org", "wellKnownCACertificates": "System"}}
    [policy] = policies(*ROUTE, "--set=route.backendTls.caConfigMap=ca", "--set=route.backendTls.hostname=inner",
                        "--api-versions=gateway.networking.k8s.io/v1alpha3/BackendTLSPolicy")
    assert policy["apiVersion"] == "gateway.networking.k8s.io/v1alpha3"
    assert policy["spec"]["validation"] == {
        "hostname": "inner", "caCertificateRefs": [{"group": "", "kind": "ConfigMap", "name": "ca"}]}
    assert not policies("gateway-api")
    assert not policies(*ROUTE, "--set=route.backendTls.enabled=false")
    older = "--api-versions=gateway.networking.k8s.io/v1/HTTPRoute"
    assert not policies(*ROUTE, older)
    text = notes(tmp_path, "--values", CHART / "examples/gateway-api.yaml", ROUTE[1], older)
    assert "does not support BackendTLSPolicy" in text


def test_service_node_port_and_load_balancer_address():
    objects = objects_with(service={"type": "LoadBalancer", "nodePort": 30500, "loadBalancerIP": "192.0.2.7"},
                           tls={"secretName": "tls"})
    service = find(objects, "Service", "packhouse-gateway")["spec"]
    assert (service["ports"][0]["nodePort"], service["loadBalancerIP"]) == (30500, "192.0.2.7")
    assert "requires service.type" in render_error("service.nodePort=30500")
    assert "requires service.type" in render_error("service.loadBalancerIP=192.0.2.7")


@pytest.mark.parametrize("kubernetes, value, accepted", [
    ("1.20.0", None, False), ("1.33.9", None, False), ("1.34.0-eks.1", None, True),
    ("1.30.9", "PreferClose", False), ("1.31.0", "PreferClose", True)])
def test_traffic_distribution_is_set_only_where_kubernetes_accepts_it(tmp_path, kubernetes, value, accepted):
    arguments = ["--values", CHART / "examples/production/values.yaml", f"--kube-version={kubernetes}",
                 *([f"--set=service.trafficDistribution={value}"] if value else [])]
    service = find(render_copy(CHART, *arguments), "Service", "packhouse-gateway")["spec"]
    assert service.get("trafficDistribution") == ((value or "PreferSameNode") if accepted else None)
    assert ("service.trafficDistribution" in notes(tmp_path, *arguments)) != accepted


def test_reinstallation_must_use_every_storage_claim_that_may_hold_data(tmp_path):
    """A file replaces `lookup`, which needs a cluster. tests/kubernetes has the real case."""
    claims = [one for one in objects_with(storage={"replicas": 7}, backup={"enabled": True})
              if one["kind"] == "PersistentVolumeClaim"]
    for claim in claims:
        claim["spec"]["volumeName"] = "volume"
    pending, deleted, foreign = (find(claims, "PersistentVolumeClaim", f"data-packhouse-storage-{n}") for n in "456")
    del pending["spec"]["volumeName"]
    deleted["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z"
    foreign["metadata"]["labels"]["app.kubernetes.io/instance"] = "other"
    chart = shutil.copytree(CHART, tmp_path / "chart")
    (chart / "claims.json").write_text(json.dumps({"items": claims}))
    template = chart / "templates/preflight.yaml"
    template.write_text(template.read_text().replace(
        'lookup "v1" "PersistentVolumeClaim" .Release.Namespace ""', '.Files.Get "claims.json" | fromJson'))
    assert "layers: data-packhouse-storage-3. Use" in run_helm(HELM, "template", "packhouse", chart).stderr
    for argument in "--set=storage.replicas=4", "--set=preflight.enabled=false", "--is-upgrade":
        render_copy(chart, argument)


def test_extra_environment_volumes_and_affinity():
    variable, mount = {"name": "TZ", "value": "UTC"}, {"name": "extra", "mountPath": "/extra"}
    volume = {"name": "extra", "configMap": {"name": "extra"}}
    nodes = {"preferredDuringSchedulingIgnoredDuringExecution": [
        {"weight": 1, "preference": {"matchExpressions": [{"key": "fast", "operator": "Exists"}]}}]}
    extras = {"extraEnv": [variable], "extraVolumes": [volume], "extraVolumeMounts": [mount],
              "affinity": {"nodeAffinity": nodes}}
    objects = objects_with(**dict.fromkeys(WORKLOADS, extras), database={"embedded": extras},
                           backup={"enabled": True, **extras})
    check_objects(objects)
    for component, kind in [*WORKLOADS.items(), ("database", "StatefulSet"), ("backup", "CronJob"),
                            ("backup", "Deployment")]:
        pod = pod_spec(objects, kind, component)
        assert variable in pod["containers"][0]["env"] and mount in pod["containers"][0]["volumeMounts"]
        assert volume in pod["volumes"] and pod["affinity"]["nodeAffinity"] == nodes


def test_storage_daemons_learn_their_node():
    variables = pod_spec(objects_with(), "StatefulSet", "storage")["containers"][0]["env"]
    assert {"name": "PACKHOUSE_STORAGE_HOST", "valueFrom": {"fieldRef": {"fieldPath": "spec.nodeName"}}} in variables


def test_storage_affinity_keeps_the_rules_for_zones_and_spread():
    required = "requiredDuringSchedulingIgnoredDuringExecution"
    expressions = [{"key": key, "operator": "Exists"} for key in ("ssd", "nvme")]
    apart = {"topologyKey": "rack", "labelSelector": {"matchLabels": {"app": "other"}}}
    objects = objects_with(storage={"zones": ["a", "b"], "spread": "required", "affinity": {
        "nodeAffinity": {required: {"nodeSelectorTerms": [{"matchExpressions": [one]} for one in expressions]}},
        "podAntiAffinity": {required: [apart]}}})
    for zone in "ab":
        affinity = pod_spec(objects, "StatefulSet", f"storage-{zone}")["affinity"]
        in_zone = {"key": "topology.kubernetes.io/zone", "operator": "In", "values": [zone]}
        assert affinity["nodeAffinity"][required]["nodeSelectorTerms"] == [
            {"matchExpressions": [one, in_zone]} for one in expressions]
        assert [term["topologyKey"] for term in affinity["podAntiAffinity"][required]] == [
            "rack", "kubernetes.io/hostname"]
    anywhere = objects_with(storage={"zones": ["a"], "zoneLabel": ""})
    assert "nodeAffinity" not in pod_spec(anywhere, "StatefulSet", "storage-a")["affinity"]


def test_fullname_override_renames_every_object():
    objects = objects_with(fullnameOverride="registry", backup={"enabled": True})
    objects.remove(find(objects, "ConfigMap", "packhouse-deployed-daemons"))  # the checks must find it after a renaming
    assert all(thing["metadata"]["name"].startswith(("registry-", "data-registry-")) for thing in objects)
    assert "more than 36 characters" in render_error("fullnameOverride=" + "a" * 37)


def test_backup_volume_prefers_another_node_and_zone_than_the_database():
    objects = objects_with(backup={"enabled": True})
    database = find(objects, "StatefulSet", "packhouse-database")["spec"]["selector"]
    assert pod_spec(objects, "Deployment", "backup")["affinity"] == {"podAntiAffinity": {
        "preferredDuringSchedulingIgnoredDuringExecution": [
            {"weight": 100, "podAffinityTerm": {"labelSelector": database, "topologyKey": key}}
            for key in ("kubernetes.io/hostname", "topology.kubernetes.io/zone")]}}


def test_backup_volume_has_a_consumer_at_once():
    objects = objects_with(backup={"enabled": True})
    claim = {"name": "backup", "persistentVolumeClaim": {"claimName": "packhouse-backup"}}
    assert claim in pod_spec(objects, "Deployment", "backup")["volumes"]
    [term] = pod_spec(objects, "CronJob", "backup")["affinity"]["podAffinity"][
        "requiredDuringSchedulingIgnoredDuringExecution"]
    assert term["labelSelector"] == find(objects, "Deployment", "packhouse-backup")["spec"]["selector"]


@pytest.mark.parametrize("flag", ["--set", "--set-json"])  # an integer, and a float as from a values file
def test_numeric_image_tag(flag):
    objects = objects_of(render(HELM, None, f"{flag}=image.tag=20261226"))
    assert pod_spec(objects, "Deployment", "gateway")["containers"][0]["image"] == "localhost/packhouse:20261226"


def test_malformed_image_and_schedule_are_rejected():
    assert "move the tag to image.tag" in render_error("image.repository=mirror.example.org:5000/packhouse:1")
    assert "/backup/schedule" in render_error("backup.schedule=daily")
    render(HELM, None, "--set=image.repository=mirror.example.org:5000/packhouse", "--set=backup.schedule=@daily")


def test_chart_is_self_contained():
    assert not [path for path in CHART.rglob("*") if path.is_symlink()]
    assert "helm upgrade --install" in run_helm(HELM, "show", "readme", CHART).stdout


@pytest.mark.parametrize("values, managed", [
    ({}, True), ({"storage.updateStrategy": "RollingUpdate"}, False), ({"secrets": OWN_SECRETS}, False),
    ({"secrets": OWN_SECRETS, "storage.updateStrategy": "OnDelete"}, True)])
def test_keepers_may_delete_only_storage_pods_and_only_if_they_update_them(values, managed, tmp_path):
    values = {**values, "storage.zones": ["a", "b"], "storage.replicas": 1}
    objects = objects_with(**values)
    check_objects(objects)
    for zone in "ab":
        assert ("updateStrategy" in find(objects, "StatefulSet", f"packhouse-storage-{zone}")["spec"]) == managed
    assert pod_spec(objects, "Deployment", "keeper")["automountServiceAccountToken"] == managed
    if managed:
        writing = [rule for rule in find(objects, "Role", "packhouse-keeper")["rules"] if rule["verbs"] != ["list"]]
        assert [rule["resourceNames"] for rule in writing] == [["packhouse-storage-a-0", "packhouse-storage-b-0"]]
    text = notes(tmp_path, *(f"--set-json={key}={json.dumps(value)}" for key, value in values.items()))
    assert "fewer than three storage daemons" in text
    assert ("in every zone at the same time" in text) != managed


@pytest.mark.parametrize("example", ["bucket", "cloudnative-pg", "production", "production/values"])
def test_rehearsal_has_its_own_database_and_no_writable_bucket(example):
    original = example, "--set=backup.enabled=true"
    assert ("name: WRITABLE_BUCKET" in render(HELM, *original)) == (example in ("bucket", "production/values"))
    copy = render(HELM, *original, "--values", CHART / "rehearsal.yaml")
    assert "name: WRITABLE_BUCKET" not in copy and "kind: Ingress" not in copy
    assert "name: REHEARSAL" in copy and "name: REHEARSAL" not in render(HELM, *original)
    assert find(objects_of(copy), "StatefulSet", "packhouse-database")


def test_recipients_are_checked_and_reach_the_backup_container_with_age():
    key = "age1" + "q" * 58
    objects = objects_with(backup={"enabled": True, "recipients": [key, key]}, secrets=OWN_SECRETS)
    check_objects(objects)
    for kind in "Deployment", "CronJob":
        pod = pod_spec(objects, kind, "backup")
        [installer], [backup] = pod["initContainers"], pod["containers"]
        assert installer["command"] == ["cp", "/usr/bin/age", "/age/age"]
        assert {"name": "RECIPIENTS", "value": f"{key} {key}"} in backup["env"]
        assert "/usr/local/bin/age" in (mount["mountPath"] for mount in backup["volumeMounts"])
    assert f"--recipient={key}" in pod_spec(objects, "Job", "preflight")["containers"][-1]["command"]
    assert "/backup/recipients/0" in render_error(f"backup.recipients[0]={key[:-1]}")


def test_numeric_variable_is_rejected_and_a_missing_certificate_is_mentioned(tmp_path):
    assert "/gateway/extraEnv/0/value" in render_error("gateway.extraEnv[0].name=A", "gateway.extraEnv[0].value=1")
    assert "has no TLS Secret" in notes(tmp_path, *INGRESS)


def test_ca_key_keeps_the_rest_of_the_secret_out_of_the_pods():
    objects = objects_with(database={"existingSecret": "db", "caSecret": "ca", "caKey": "tls.crt"})
    secret = {"secretName": "ca", "items": [{"key": "tls.crt", "path": "ca.crt"}]}
    assert {"name": "database-ca", "secret": secret} in pod_spec(objects, "Deployment", "gateway")["volumes"]
