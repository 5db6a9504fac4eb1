"""Runs the commands of the manual's Kubernetes pages as printed.

Only namespaces and the example image repository are replaced. A second file gives Helm the cluster's other values,
and Helm gets a longer timeout.
"""

import json
import os
import re
import shutil

import yaml

from release import CHART, ROOT, Release, attempt, call

# The values of a registry with few pods and small volumes.
SMALL = {"gateway": {"replicas": 1, "workers": 1}, "keeper": {"replicas": 1}, "storage": {"replicas": 1, "size": "1Gi"},
         "database": {"embedded": {"size": "1Gi"}}}
PAGES = "".join(page.read_text(encoding="utf-8") for page in [
    *sorted(ROOT.glob("deploy/docs/kubernetes*.md")), ROOT / "deploy/docs/retention.md"])
PRELUDE = """set -euo pipefail
helm() { if [ "$1" = upgrade ]; then set -- "$@" -f cluster.json --timeout=15m; fi; command helm "$@"; }
"""


class Operator:
    """Follows the manual in a directory that contains the chart."""

    def __init__(self, directory):
        self.directory, self.release = directory, Release()
        shutil.copytree(CHART, directory / "deploy/chart")
        values = {}
        if "PACKHOUSE_VALUES" in os.environ:
            with open(os.environ["PACKHOUSE_VALUES"], encoding="utf-8") as file:
                values = yaml.safe_load(file)
        self.repository = values.get("image", {}).pop("repository", "localhost/packhouse")
        (directory / "cluster.json").write_text(json.dumps(values))

    def blocks(self, heading):
        [section] = re.findall(rf"^#+ {re.escape(heading)}\n(.*?)(?=^#+ |\Z)", PAGES, flags=re.M | re.S)
        section = section.replace("-n packhouse", f"-n {self.release.namespace}")
        section = section.replace("namespace packhouse", f"namespace {self.release.namespace}")
        section = re.sub(r"(-n|namespace:) default", rf"\1 {self.release.namespace}", section)
        section = section.replace("mirror.example.org/packhouse", self.repository)
        return re.findall(r"^```console\n(.*?)^```", section, flags=re.M | re.S)

    def run(self, commands, **environment):
        return call("bash", "-c", PRELUDE + commands, cwd=self.directory, env={**os.environ, **environment})

    def follow(self, heading):
        [commands] = self.blocks(heading)
        output = self.run(commands)
        self.release.await_ready()
        assert {image.rsplit(":", 1)[0] for image in self.release.images()} == {self.repository}
        return output

    def write_values(self, values):
        (self.directory / "values.yaml").write_text(
            yaml.safe_dump({**values, "image": {"repository": self.repository}}))

    def install(self, values):
        """One `helm install` with one values file, which the manual's commands also use."""
        self.write_values(values)
        self.run(f"helm upgrade --install packhouse deploy/chart -n {self.release.namespace} -f values.yaml")
        self.release.await_ready()

    def replace_volumes(self, *pods):
        """Step 2 of "Losing a node", with these pods in place of the examples."""
        self.run(re.sub(r"(data-|)packhouse-database-0 \S+", lambda match: " ".join(match[1] + pod for pod in pods),
                        self.blocks("Losing a node")[2]))

    def lose_and_recover_namespace(self):
        self.run(self.blocks("Off-cluster backups")[0])
        key = self.release.get("secret", "packhouse-encryption")["data"]
        call("kubectl", "delete", "namespace", self.release.namespace, "--timeout=15m")
        self.follow("Recovering a lost namespace")
        assert self.release.get("secret", "packhouse-encryption")["data"] == key

    def backup(self, *words):
        return attempt("kubectl", "-n", self.release.namespace, "exec", "deployment/packhouse-backup", "--", "backup",
                       *words).stdout
