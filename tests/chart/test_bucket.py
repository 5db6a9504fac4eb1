"""The values for a bucket: its settings and Secrets, service accounts, ephemeral storage and uploaded dumps."""

import pytest

from test_chart import check_objects, find, objects_of, render, render_error
from test_values import HELM, objects_with, pod_spec

KEYS = {"url": "s3://layers/prod", "endpoint": "https://s3.example.org", "existingSecret": "keys", "caSecret": "ca"}
URL = ("bucket.url=s3://layers", "bucket.existingSecret=keys")
AZURE = "bucket.url=azure://acme/layers"


def bucket_variables(container):
    return {variable["name"].removeprefix("PACKHOUSE_BUCKET_"): variable["value"] for variable in container["env"]
            if variable["name"].startswith("PACKHOUSE_BUCKET_")}


def test_every_container_that_uses_the_bucket_has_its_settings_and_secrets():
    objects = objects_with(bucket=KEYS, settings={"bucket.addressing": "path", "bucket.read_only": False},
                           backup={"enabled": True, "toBucket": True, "unencrypted": True},
                           secrets={"create": False, "cluster": "c", "encryption": "e"})
    check_objects(objects)
    for kind, name, wanted in (("Deployment", "gateway", "gateway"), ("Deployment", "keeper", "keeper"),
                               ("Deployment", "backup", "bucket"), ("CronJob", "backup", "bucket"),
                               ("Job", "preflight", "bucket")):
        pod = pod_spec(objects, kind, name)
        [container] = [one for one in pod["containers"] if one["name"] == wanted]
        assert bucket_variables(container) == {
            "URL": "s3://layers/prod", "ENDPOINT": "https://s3.example.org", "MODE": "copy", "CREDENTIALS": "file",
            "REDIRECT": "never", "ADDRESSING": "path", "READ_ONLY": "false", "CA": "/etc/packhouse/bucket-ca/ca.crt",
            "CREDENTIALS_FILE": "/etc/packhouse/bucket/credentials"}
        secrets = {volume["name"]: volume.get("secret", {}).get("secretName") for volume in pod["volumes"]}
        mounted = {mount["mountPath"]: secrets[mount["name"]] for mount in container["volumeMounts"]}
        assert (mounted["/etc/packhouse/bucket"], mounted["/etc/packhouse/bucket-ca"]) == ("keys", "ca")
    assert container["command"] == ["packhouse-metadb", "bucket", "test"] and "args" not in container
    assert [one["name"] for one in pod_spec(objects, "CronJob", "backup")["initContainers"]] == ["backup"]


@pytest.mark.parametrize("url, expected", [("azure://acme/layers/prod", "true"), ("s3://layers", None)])
def test_pods_that_use_the_bucket_ask_aks_for_workload_identity(url, expected):
    objects = objects_with(bucket={"url": url, "credentials": "web_identity"},
                           serviceAccount={"annotations": {"azure.workload.identity/client-id": "id"}},
                           backup={"enabled": True, "toBucket": True, "unencrypted": True})
    check_objects(objects)

    def label(kind, name):
        spec = find(objects, kind, f"packhouse-{name}")["spec"]
        pod = spec["jobTemplate"]["spec"]["template"] if kind == "CronJob" else spec["template"]
        return pod["metadata"]["labels"].get("azure.workload.identity/use")

    assert {label("CronJob", "backup"), *(label("Deployment", name) for name in ("gateway", "keeper", "backup"))} == {
        expected}
    assert label("StatefulSet", "storage") is None
    assert {thing["kind"] for thing in objects
            if "azure.workload.identity/client-id" in thing["metadata"].get("annotations", {})} == {"ServiceAccount"}


@pytest.mark.parametrize("credentials", ["instance", "web_identity"])
@pytest.mark.parametrize("value", ["bucket.role=id", r"settings.bucket\.role=id"])
def test_client_id_reaches_the_pods(credentials, value):
    objects = objects_of(render(HELM, None, f"--set={AZURE},bucket.credentials={credentials},{value}"))
    assert bucket_variables(pod_spec(objects, "Deployment", "keeper")["containers"][0])["ROLE"] == "id"


@pytest.mark.parametrize("name, file", [("accountKey", "AZURE_STORAGE_KEY"), ("sasToken", "AZURE_STORAGE_SAS_TOKEN")])
def test_azure_key_is_mounted_under_the_name_of_its_variable(name, file):
    objects = objects_with(bucket={"url": "azure://acme/layers", "existingSecret": "keys", "keys": {name: "mine"}})
    [volume] = [one for one in pod_spec(objects, "Deployment", "gateway")["volumes"] if one["name"] == "bucket"]
    assert volume["secret"]["items"] == [{"key": "mine", "path": f"credentials/{file}"}]


def test_enabling_a_bucket_restarts_neither_storage_daemons_nor_postgresql():
    before, after = objects_with(), objects_with(bucket=KEYS)
    for name in ("packhouse-storage", "packhouse-database"):
        assert find(after, "StatefulSet", name) == find(before, "StatefulSet", name)


@pytest.mark.parametrize("strategy", ["OnDelete", "RollingUpdate"])
def test_annotated_accounts_give_no_kubernetes_permissions_to_gateways_or_backups(strategy):
    objects = objects_of(render(HELM, "bucket", f"--set=storage.updateStrategy={strategy}"))
    for kind, name in (("Deployment", "gateway"), ("Deployment", "keeper"), ("CronJob", "backup")):
        account = find(objects, "ServiceAccount", pod_spec(objects, kind, name)["serviceAccountName"])
        assert "eks.amazonaws.com/role-arn" in account["metadata"]["annotations"]
    bound = {subject["name"] for thing in objects if thing["kind"] == "RoleBinding" for subject in thing["subjects"]}
    assert not bound & {"packhouse-gateway", "packhouse-backup"}
    assert "serviceAccountName" not in pod_spec(objects, "StatefulSet", "storage")


def test_ephemeral_storage_has_no_claims_and_a_bounded_cache():
    objects = objects_of(render(HELM, "bucket"))
    assert [thing["metadata"]["name"] for thing in objects if thing["kind"] == "PersistentVolumeClaim"] == [
        "packhouse-backup"]
    assert "volumeClaimTemplates" not in find(objects, "StatefulSet", "packhouse-storage")["spec"]
    assert pod_spec(objects, "StatefulSet", "storage")["volumes"] == [
        {"name": "data", "emptyDir": {"sizeLimit": "100Gi"}}]
    assert "--storage.capacity=100Gi" in pod_spec(objects, "StatefulSet", "storage")["containers"][0]["args"]
    [keeper] = pod_spec(objects, "Deployment", "keeper")["containers"]
    assert "--keeper.replace_after=10s" in keeper["args"]
    assert bucket_variables(keeper)["CACHE_SIZE"] == f"{50 << 20}Ki"

    objects = objects_of(render(HELM, "bucket", r"--set=settings.bucket\.cache_size=1G",
                                r"--set=settings.keeper\.replace_after=1m"))
    [keeper] = pod_spec(objects, "Deployment", "keeper")["containers"]
    assert [flag for flag in keeper["args"] if "replace_after" in flag] == ["--keeper.replace_after=1m"]
    assert bucket_variables(keeper)["CACHE_SIZE"] == "1G"


@pytest.mark.parametrize("values, message", [
    (("storage.ephemeral=true",), "requires bucket.url and bucket.mode primary"),
    ((*URL, "bucket.mode=tier", "storage.ephemeral=true"), "requires bucket.url and bucket.mode primary"),
    ((*URL, "bucket.mode=primary", "storage.ephemeral=true", r"settings.bucket\.read_only=true"), "bucket.read_only"),
    (("backup.enabled=true", "backup.toBucket=true"), "requires backup.enabled and bucket.url"),
    (("bucket.url=s3://layers",), "bucket.existingSecret must name a Secret"),
    (("bucket.url=https://layers",), "/bucket/url"),
    ((*URL, "bucket.url=azure://acme/Layers"), "/bucket/url"),
    ((*URL, "bucket.url=azure://acme/la--yers"), "consecutive hyphens"),
    ((AZURE, "bucket.credentials=container"), "for Azure, use file"),
    ((AZURE, "bucket.credentials=web_identity"), "needs a client ID"),
    ((AZURE, "bucket.credentials=instance", "bucket.endpoint=http://127.0.0.1:1"), "must start with https://"),
    ((*URL, "bucket.role=a", r"settings.bucket\.role=b"), "remove one"),
    ((*URL, "bucket.mode=cache"), "/bucket/mode"),
    ((*URL, r"settings.bucket\.mode=tier"), "use the chart value bucket.mode"),
    ((r"settings.bucket\.tasks=8",), "requires the chart value bucket.url")])
def test_invalid_values_are_rejected(values, message):
    assert message in render_error(*values)


def test_only_an_upgrade_may_upload_dumps_without_a_choice_of_encryption():
    values = *URL, "backup.enabled=true", "backup.toBucket=true"
    assert "backup.recipients, or backup.unencrypted" in render_error(*values)
    upgrade = "--is-upgrade", f"--set={','.join(values)}"
    assert render(HELM, None, *upgrade).count("name: NO_RECIPIENT") == 2
    assert "name: NO_RECIPIENT" not in render(HELM, None, *upgrade, "--set=backup.unencrypted=true")
