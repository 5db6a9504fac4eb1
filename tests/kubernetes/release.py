"""Installs a release of the chart in its own namespace on the cluster of KUBECONFIG, and generates load on it."""

import json
import os
import pathlib
import secrets
import subprocess

import pytest

from harness.run import wait_for

ROOT = pathlib.Path(__file__).resolve().parents[2]
CHART = ROOT / "deploy/chart"
LOAD = (ROOT / "tests/kubernetes/load.sh").read_text(encoding="utf-8")
PATIENCE = 900  # seconds that pods get to be ready


def required(variable):
    """The value of one of the variables in README.md. Skips the test if it is not set."""
    return os.environ.get(variable) or pytest.skip(f"{variable} is not set")


def attempt(*command, text=None, **options):
    """Runs a command, which may fail. Its standard error is part of the result's stdout."""
    return subprocess.run([str(word) for word in command], input=text, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=2 * PATIENCE, check=False, **options)


def call(*command, **options):
    done = attempt(*command, **options)
    assert done.returncode == 0, f"{' '.join(map(str, command))}\nended with {done.returncode}:\n{done.stdout[-3000:]}"
    return done.stdout


def is_rolled_out(workload):
    """`kubectl rollout status` does not support every update strategy."""
    status = workload["status"]
    return status.get("observedGeneration") == workload["metadata"]["generation"] and all(
        status.get(count) == workload["spec"]["replicas"] for count in ("replicas", "updatedReplicas", "readyReplicas"))


class Release:
    namespaces = set()  # of this session

    def __init__(self):
        self.namespace = f"packhouse-test-{secrets.token_hex(3)}"
        self.namespaces.add(self.namespace)
        self.values = {"storage.size": "1Gi", "database.embedded.size": "1Gi", "gateway.drain": "1m",
                       "backup.enabled": "true", "backup.size": "1Gi", r"settings.keeper\.replace_after": "10s",
                       r"settings.keeper\.reconcile_rate": "2000", r"settings.keeper\.reconcile_tasks": "16"}
        # Small requests, so that several releases fit on one small node.
        self.values.update({f"{component}.resources.requests.cpu": "20m"
                            for component in ("gateway", "keeper", "storage", "database.embedded", "backup")})
        manifest = {"apiVersion": "v1", "kind": "Namespace", "metadata": {
            "name": self.namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}
        call("kubectl", "apply", "-f", "-", text=json.dumps(manifest))

    def kubectl(self, *words, text=None):
        return call("kubectl", "-n", self.namespace, *words, text=text)

    def helm(self, *arguments, chart=CHART):
        """The command that installs or upgrades the release with its values."""
        files = ["--values", os.environ["PACKHOUSE_VALUES"]] if "PACKHOUSE_VALUES" in os.environ else []
        return ["helm", "upgrade", "--install", "packhouse", chart, "-n", self.namespace, *files,
                *(f"--set={key}={value}" for key, value in self.values.items()), *arguments]

    def upgrade(self, **more):
        """Installs or upgrades, and waits until all pods are of this version and ready."""
        self.values.update({key.replace("__", "."): value for key, value in more.items()})
        call(*self.helm())
        self.await_ready()

    def get(self, *words):
        return json.loads(self.kubectl("get", *words, "-o", "json"))

    def await_ready(self):
        def pending():
            return [workload["metadata"]["name"] for workload in self.get("deployments,statefulsets")["items"]
                    if not is_rolled_out(workload)]

        wait_for("the rollout did not finish", lambda: not pending(), PATIENCE)

    def pods(self):
        """The serving pods whose container was started: name → its id and restarts."""
        listed = self.get("pods", "-l", "app.kubernetes.io/component in (gateway, keeper, storage, database)")
        return {pod["metadata"]["name"]: (pod["metadata"]["uid"], pod["status"]["containerStatuses"][0]["restartCount"])
                for pod in listed["items"]
                if "containerStatuses" in pod["status"] and "deletionTimestamp" not in pod["metadata"]}

    def images(self):
        """The images of the gateways, keepers and storage daemons."""
        listed = self.get("pods", "-l", "app.kubernetes.io/component in (gateway, keeper, storage)")
        return {pod["spec"]["containers"][0]["image"] for pod in listed["items"]
                if "deletionTimestamp" not in pod["metadata"]}

    def admin_token(self):
        return self.kubectl("get", "secret", "packhouse-admin", "-o", "go-template={{.data.token | base64decode}}")

    def ask(self, *words):
        """The output of load.sh with these arguments, in the pod of the keeper."""
        token = self.admin_token()
        return self.kubectl("exec", "deployment/packhouse-keeper", "-c", "keeper", "--", "env", f"ADMIN={token}",
                            "URL=http://packhouse-gateway", "sh", "-c", LOAD, "load.sh", *words).strip()

    def push_images(self, *tags):
        assert set(self.ask("push_image", *tags).splitlines()) == {"push 201"}

    def pull_images(self, *tags):
        assert set(self.ask("pull_image", *tags).splitlines()) == {"pull 200"}

    def metadb(self, *words):
        return self.kubectl("exec", "deployment/packhouse-keeper", "-c", "keeper", "--", "packhouse-metadb", *words)

    def query(self, sql):
        return self.kubectl("exec", "packhouse-database-0", "-c", "postgresql", "--", "sh", "-c",
                            'PGPASSWORD=$PASSWORD psql -XAtq -h localhost -U packhouse -c "$0"', sql)

    def claims(self):
        """The volume claims of the storage daemons."""
        return self.get("pvc", "-l", "app.kubernetes.io/component=storage")["items"]

    def requested_sizes(self):
        return {claim["spec"]["resources"]["requests"]["storage"] for claim in self.claims()}

    def evict(self, pod):
        """Like a node drain, it retries while the disruption budget forbids the eviction."""
        path = f"/api/v1/namespaces/{self.namespace}/pods/{pod}/eviction"
        body = json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}})

        def accepted():
            done = attempt("kubectl", "create", "--raw", path, "-f", "-", text=body)
            assert done.returncode == 0 or "disruption budget" in done.stdout, done.stdout
            return done.returncode == 0

        wait_for(f"{pod} may not be evicted", accepted, PATIENCE)

    def remove(self):
        call("kubectl", "delete", "namespace", self.namespace, "--wait=false")


class Load:
    """Pushes and pulls without a pause, in a pod; leaving it checks that none has failed."""

    def __init__(self, release, pushes=True):
        self.release, self.pushes = release, pushes

    def __enter__(self):
        keeper = self.release.get("deployment", "packhouse-keeper")
        spec = keeper["spec"]["template"]["spec"]
        container = spec["containers"][0]
        manifest = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "load"}, "spec": {
            "securityContext": spec["securityContext"], "restartPolicy": "Never", "terminationGracePeriodSeconds": 0,
            "enableServiceLinks": False, "containers": [{
                "name": "load", "image": container["image"], "imagePullPolicy": container["imagePullPolicy"],
                "securityContext": container["securityContext"],
                "command": ["sh", "-c", LOAD, "load.sh", *([] if self.pushes else ["keep_pulling", "load"])],
                "resources": {"requests": {"cpu": "50m"}},
                "env": [{"name": "URL", "value": "http://packhouse-gateway"}, {"name": "ADMIN", "valueFrom": {
                    "secretKeyRef": {"name": "packhouse-admin", "key": "token"}}}]}]}}
        self.release.kubectl("apply", "-f", "-", text=json.dumps(manifest))
        self.release.kubectl("wait", "--for=condition=Ready", "pod/load", f"--timeout={PATIENCE}s")
        self.await_more()
        return self

    def lines(self):
        return self.release.kubectl("logs", "load").splitlines()

    def await_more(self):
        before = len(self.lines())
        wait_for("no push and no pull any more", lambda: len(self.lines()) > before + 10, PATIENCE)

    def __exit__(self, kind, *_):
        if kind is None:
            self.await_more()
        lines = self.lines()
        self.release.kubectl("delete", "pod", "load")
        print(f"load: {len(lines)} requests")
        failed = [line for line in lines if line not in ("push 201", "pull 200")]
        assert not failed, f"{len(failed)} of {len(lines)} failed: {failed[:10]}"
        return False
