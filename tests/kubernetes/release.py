"""A release of the chart on the cluster of KUBECONFIG, in a namespace of its own, and a load on it."""

import json
import os
import pathlib
import secrets
import subprocess

from harness.run import wait_for

ROOT = pathlib.Path(__file__).resolve().parents[2]
LOAD = (ROOT / "tests/kubernetes/load.sh").read_text(encoding="utf-8")
PATIENCE = 900  # seconds that pods get to be ready


def call(*command, text=None):
    done = subprocess.run([str(word) for word in command], input=text, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=2 * PATIENCE, check=False)
    assert done.returncode == 0, f"{' '.join(map(str, command))}\nended with {done.returncode}:\n{done.stdout[-3000:]}"
    return done.stdout


class Release:
    def __init__(self):
        self.namespace = f"packhouse-test-{secrets.token_hex(3)}"
        self.values = {"storage.size": "1Gi", "database.embedded.size": "1Gi", "gateway.drain": "1m",
                       "backup.enabled": "true", "backup.size": "1Gi", r"settings.keeper\.replace_after": "10s",
                       r"settings.keeper\.reconcile_rate": "2000", r"settings.keeper\.reconcile_tasks": "16"}
        manifest = {"apiVersion": "v1", "kind": "Namespace", "metadata": {
            "name": self.namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}
        call("kubectl", "apply", "-f", "-", text=json.dumps(manifest))

    def kubectl(self, *words, text=None):
        return call("kubectl", "-n", self.namespace, *words, text=text)

    def upgrade(self, **more):
        """Installs or upgrades, and waits until all pods are of this version and ready."""
        self.values.update({key.replace("__", "."): value for key, value in more.items()})
        files = ["--values", os.environ["PACKHOUSE_VALUES"]] if "PACKHOUSE_VALUES" in os.environ else []
        call("helm", "upgrade", "--install", "packhouse", ROOT / "deploy/chart", "-n", self.namespace, *files,
             *(f"--set={key}={value}" for key, value in self.values.items()))
        self.await_ready()

    def await_ready(self):
        for name in ("statefulset/packhouse-database", "deployment/packhouse-keeper", "statefulset/packhouse-storage",
                     "deployment/packhouse-gateway"):
            self.kubectl("rollout", "status", name, f"--timeout={PATIENCE}s")

    def pods(self):
        """Those whose container was started: name → its id and restarts."""
        listed = json.loads(self.kubectl("get", "pods", "-l", "app.kubernetes.io/component!=setup", "-o", "json"))
        return {pod["metadata"]["name"]: (pod["metadata"]["uid"], pod["status"]["containerStatuses"][0]["restartCount"])
                for pod in listed["items"] if "app.kubernetes.io/name" in pod["metadata"].get("labels", {})
                and "containerStatuses" in pod["status"]}

    def ask(self, *words):
        """What load.sh says to these, in the pod of the keeper."""
        token = self.kubectl("get", "secret", "packhouse-admin", "-o", "go-template={{.data.token | base64decode}}")
        return self.kubectl("exec", "deployment/packhouse-keeper", "-c", "keeper", "--", "env", f"ADMIN={token}",
                            "URL=http://packhouse-gateway", "sh", "-c", LOAD, "load.sh", *words).strip()

    def metadb(self, *words):
        return self.kubectl("exec", "deployment/packhouse-keeper", "-c", "keeper", "--", "packhouse-metadb", *words)

    def capacities(self):
        """Sizes of the storage daemons' volumes."""
        claims = json.loads(self.kubectl("get", "pvc", "-l", "app.kubernetes.io/component=storage", "-o", "json"))
        return {claim["status"].get("capacity", {}).get("storage") for claim in claims["items"]}

    def backup(self, name, *arguments):
        """Runs the backup's job now, with these arguments instead of its own."""
        job = json.loads(self.kubectl("create", "job", name, "--from=cronjob/packhouse-backup", "--dry-run=client",
                                      "-o", "json"))
        if arguments:
            job["spec"]["template"]["spec"]["containers"][0]["args"] = arguments
        self.kubectl("apply", "-f", "-", text=json.dumps(job))
        self.kubectl("wait", "--for=condition=Complete", f"job/{name}", f"--timeout={PATIENCE}s")

    def scale(self, component, replicas):
        self.kubectl("scale", f"deployment/packhouse-{component}", f"--replicas={replicas}")
        if replicas == 0:
            self.kubectl("wait", "--for=delete", "pod", "-l", f"app.kubernetes.io/component={component}",
                         f"--timeout={PATIENCE}s")
        else:
            self.kubectl("rollout", "status", f"deployment/packhouse-{component}", f"--timeout={PATIENCE}s")

    def evict(self, pod):
        """As a drained node does: asks again while the disruption budget forbids it."""
        path = f"/api/v1/namespaces/{self.namespace}/pods/{pod}/eviction"
        body = json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}})

        def accepted():
            done = subprocess.run(["kubectl", "create", "--raw", path, "-f", "-"], input=body, text=True, check=False,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=PATIENCE)
            assert done.returncode == 0 or "disruption budget" in done.stdout, done.stdout
            return done.returncode == 0

        wait_for(f"{pod} may not be evicted", accepted, PATIENCE)

    def remove(self):
        call("kubectl", "delete", "namespace", self.namespace, "--wait=false")


class Load:
    """Pushes and pulls without a pause, in a pod; leaving it checks that none has failed."""

    def __init__(self, release):
        self.release = release

    def __enter__(self):
        keeper = json.loads(self.release.kubectl("get", "deployment", "packhouse-keeper", "-o", "json"))
        spec = keeper["spec"]["template"]["spec"]
        container = spec["containers"][0]
        manifest = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "load"}, "spec": {
            "securityContext": spec["securityContext"], "restartPolicy": "Never", "terminationGracePeriodSeconds": 0,
            "enableServiceLinks": False, "containers": [{
                "name": "load", "image": container["image"], "imagePullPolicy": container["imagePullPolicy"],
                "securityContext": container["securityContext"],
                "command": ["sh", "-c", LOAD], "resources": {"requests": {"cpu": "500m"}},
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
        failed = [line for line in lines if line not in ("push 201", "pull 200")]
        assert not failed, f"{len(failed)} of {len(lines)} failed: {failed[:10]}"
        return False
