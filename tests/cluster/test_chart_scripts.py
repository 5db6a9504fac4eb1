"""The chart's scripts with only the shell and the commands of its image, a real registry and a mock Kubernetes API."""

import contextlib
import json
import re
import time

import pytest
import yaml

from chart import images, rules
from harness.cluster import ROOT
from harness.mock import Mock, body_of, send
from harness.run import Failed, run, wait_for

pytestmark = pytest.mark.slow

CHART = ROOT / "deploy/chart"
SECRETS = "/api/v1/namespaces/here/secrets"
STATEFULSETS = "/apis/apps/v1/namespaces/here/statefulsets"


class Kubernetes(Mock):
    """Serves `objects` by path, adds the ones that are posted, and records patches and deletions in `changes`."""

    def __init__(self):
        super().__init__()
        self.objects, self.changes = {}, []
        handler = self.server.RequestHandlerClass
        handler.do_PATCH = handler.do_DELETE = handler.do_GET

    def answer(self, request):
        path, body = request.path.partition("?")[0], json.loads(body_of(request) or "null")
        if request.headers["Authorization"] != "Bearer pod-token":
            send(request, 401)
        elif request.command == "POST":
            created = self.objects.setdefault(f"{path}/{body['metadata']['name']}", body) is body
            send(request, 201 if created else 409)
        elif path not in self.objects:
            send(request, 404)
        else:
            if request.command != "GET":
                self.changes.append((request.command, path, body))
            send(request, 200, self.objects[path])


class Pod:
    """Runs scripts as the Packhouse image would, with a temporary directory in place of the pod's volumes."""

    def __init__(self, cluster, kubernetes, directory, codename):
        commands = images.busybox_commands(directory / "bin", codename)
        images.link(commands, cluster.dir.glob("bin/packhouse-*"))
        self.environment = {"PATH": str(commands), "PACKHOUSE_DATABASE_URL": cluster.env["PACKHOUSE_DATABASE_URL"]}
        self.directory = directory
        self.places = {"/var/run/secrets/kubernetes.io/serviceaccount": directory, "/tmp": directory / "tmp",
                       "/data/": f"{directory}/", "https://kubernetes.default.svc": kubernetes.url}
        (directory / "tmp").mkdir()
        (directory / "token").write_text("pod-token")
        (directory / "namespace").write_text("here")

    def run(self, script, *arguments, **variables):
        return run("sh", "-c", images.relocate(script, self.places), "script", *arguments,
                   env={**self.environment, **variables})


def script(*names):
    return "".join((CHART / f"{name}.sh").read_text() for name in names)


@pytest.fixture(name="containers", scope="module")
def containers_of_the_manifests():
    objects = yaml.load_all((ROOT / "deploy/kustomize/packhouse.yaml").read_text(), yaml.CSafeLoader)
    return {container["name"]: container for pod in filter(None, map(rules.pod_of, filter(None, objects)))
            for container in pod["spec"]["containers"]}


@pytest.fixture(name="store", scope="module")
def mock_store(start_store):
    return start_store("mock")


@pytest.fixture(name="cluster", scope="module")
def cluster_with_a_bucket(start_cluster, store):
    cluster = start_cluster(storage=1, workers=1, settings=store.settings("primary"))
    yield cluster
    cluster.stop()


@pytest.fixture(name="kubernetes")
def mock_kubernetes():
    with contextlib.closing(Kubernetes()) as kubernetes:
        yield kubernetes


@pytest.fixture(name="pod", params=images.CODENAMES)
def pod_of_each_release(request, cluster, kubernetes, tmp_path):
    return Pod(cluster, kubernetes, tmp_path, request.param)


def test_setup_creates_each_secret_once(cluster, kubernetes, pod):
    kinds = ["encryption", "database", "cluster", "admin", "scanner"]
    for outcome in ("created the Secret packhouse-{}", "the Secret packhouse-{} already exists"):
        for kind in kinds:
            text = script("setup", "setup-scanner") if kind == "scanner" else script("setup")
            assert outcome.format(kind) in pod.run(text, kind, "packhouse")
    secrets = {kind: kubernetes.objects[f"{SECRETS}/packhouse-{kind}"]["stringData"] for kind in kinds}
    assert re.fullmatch("[0-9a-f]{64}", secrets["encryption"]["keys"])
    assert re.fullmatch("[0-9a-f]{48}", secrets["database"]["password"])
    assert secrets["cluster"]["keeper.key"].split() == (pod.directory / "tmp/keeper.key").read_text().split()
    assert secrets["scanner"]["token"]
    assert "pushed, pulled and deleted" in pod.run(script("test"), cluster.url(), ADMIN_TOKEN=secrets["admin"]["token"])


def test_setup_deletes_only_an_outdated_database_pod(kubernetes, pod):
    path = "/api/v1/namespaces/here/pods/packhouse-database-0"
    kubernetes.objects[path] = {"metadata": {"uid": "17", "labels": {"controller-revision-hash": "old"}}}
    for revision, changes in ("old", []), ("new", [("DELETE", path, {"preconditions": {"uid": "17"}})]):
        kubernetes.objects[f"{STATEFULSETS}/packhouse-database"] = {"status": {"updateRevision": revision}}
        pod.run(script("setup"), "database-pod", "packhouse")
        assert kubernetes.changes == changes


def test_on_delete_sets_the_strategy_and_releases_the_field(kubernetes, pod):
    kubernetes.objects[f"{STATEFULSETS}/zone-a"] = {}
    assert pod.run(script("on-delete"), "zone-a") == "zone-a now has the OnDelete strategy\n"
    strategy, release = (body for _, _, body in kubernetes.changes)
    assert strategy["spec"]["updateStrategy"] == {"type": "OnDelete", "rollingUpdate": None}
    assert [step["op"] for step in release] == ["test", "remove"]


def test_backup_job_uploads_the_newest_dump_and_deletes_expired_ones(cluster, store, pod):
    new, recent, old = (time.strftime("packhouse-%Y-%m-%dT%H%M%SZ.dump", time.gmtime(time.time() - days * 86400))
                        for days in (0, 6, 7))
    settings = {f"PACKHOUSE_{key.upper().replace('.', '_')}": value for key, value in store.settings("primary").items()}
    for key in list(store.list("backups/")):  # an earlier test's dumps would count among the newest three
        pod.run('packhouse-metadb bucket delete "$1"', key.removeprefix("backups/"), **settings)
    for name in (new, recent):
        (pod.directory / name).write_text(name)
    with pytest.raises(Failed, match="set backup.recipients, or backup.unencrypted"):
        pod.run(script("backup-upload"), pod.directory, DAYS="7", NO_RECIPIENT="yes", **settings)
    for name in (recent, old, f"{old}.age"):
        store.write(f"backups/{name}", b"earlier")
    before = set(store.list("backups/"))
    cluster.query("DELETE FROM last_backup")
    with store.refuse(403, "AccessDenied", op="put", key="backups/"), pytest.raises(Failed, match="AccessDenied"):
        pod.run(script("backup-upload"), pod.directory, DAYS="7", **settings)
    assert not cluster.query("TABLE last_backup")
    pod.run(script("backup-upload"), pod.directory, DAYS="7", NO_RECIPIENT="yes", **settings)
    assert set(store.list("backups/")) == before - {f"backups/{old}"} | {f"backups/{new}"}
    assert store.read(f"backups/{new}") == new.encode()
    assert cluster.query("SELECT in_bucket, encrypted FROM last_backup") == [(True, False)]
    (pod.directory / f"{new}.age").write_text("encrypted")
    pod.run(script("backup-upload"), pod.directory, DAYS="7", **settings)
    assert store.read(f"backups/{new}.age") == b"encrypted"
    assert cluster.query("SELECT in_bucket, encrypted FROM last_backup") == [(True, True)]


def test_inline_scripts_start_the_keeper_and_the_storage_daemon(containers, pod):
    assert "keeper.bind = [::]:7000" in pod.run(containers["keeper"]["command"][2], "--dump", POD_IPS="2001:db8::1")
    assert "storage.name = one" in pod.run(containers["storage"]["command"][2], "--storage.name=one", "--dump")
    assert (pod.directory / "storage").is_dir()


def test_startup_probe_passes_only_when_the_gateway_is_ready(cluster, containers, kubernetes, pod):
    probe = containers["gateway"]["startupProbe"]["exec"]["command"][2].replace("-m 1 ", "")  # for a busy machine
    assert pod.run(probe.replace("localhost:9090", cluster.private("gateway-1"))) == "ok\n"
    with pytest.raises(Failed) as failure:
        pod.run(probe.replace("localhost:9090", kubernetes.url))
    assert failure.value.output.strip() in ("", "curl: (22) The requested URL returned error: 401")


def test_startup_probe_does_not_wait_for_adoption(cluster, containers, pod):
    first_minute = containers["gateway"]["startupProbe"]["exec"]["command"][2].replace("-gt 60", "-lt -999999999")
    probe = first_minute.replace("-m 1 ", "").replace("localhost:9090", cluster.private("gateway-1"))
    cluster.query("UPDATE cluster SET behind = true RETURNING 0")
    try:
        wait_for("the gateway does not notice the restore", lambda: "adopt" in pod.run(probe))
    finally:
        cluster.query("SELECT cluster_adopt()")
