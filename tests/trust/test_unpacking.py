"""Whatever containerd or Podman unpacks under an enforced policy has been scanned and has met the signer rule.

The manifests are valid images with random changes. PACKHOUSE_TEST_SEED and PACKHOUSE_TEST_SCALE vary and extend a run.
"""

import base64
import gzip
import json
import os
import random
import re
import subprocess
import tempfile

import pytest

from harness.containerd import Containerd
from harness.image import LAYER_GZIP, layer_of
from harness.people import OWNER_SCOPES, Person
from harness.policy import new_signer
from harness.registry import CONFIG, INDEX, LAYER, MANIFEST, descriptor, digest_of, ok
from harness.run import wait_for
from harness.trust_tools import LOG4SHELL, Worker, jar, make_database
from harness.upstream import FORMATS

SEED, SCALE = int(os.environ.get("PACKHOUSE_TEST_SEED", "1")), int(os.environ.get("PACKHOUSE_TEST_SCALE", "1"))
DOCKER_LIST, DOCKER_MANIFEST, DOCKER_CONFIG, DOCKER_LAYER = FORMATS["docker"]
CONFIG_TYPES = [CONFIG.upper(), DOCKER_CONFIG, "application/vnd.example+json", "application/vnd.oci.empty.v1+json",
                "application/vnd.cncf.helm.config.v1+json", "application/vnd.buildkit.cacheconfig.v0",
                "application/octet-stream", ""]
LAYER_TYPES = ["application/spdx+json", "application/vnd.in-toto+json", "application/vnd.dsse.envelope.v1+json",
               "application/vnd.dev.cosign.simplesigning.v1+json", "application/vnd.dev.sigstore.bundle.v0.3+json",
               "application/vnd.oci.image.layer.nondistributable.v1.tar+gzip", LAYER, DOCKER_LAYER, CONFIG,
               "text/plain"]
# The first five kinds of specimen are those that have bypassed a policy.
CHANGES = ["config", "layers", "docker config", "config subject", "layers index", "spelling", "compression", "mixed",
           "embedded", "nested", "subject", "docker", "diff_ids", "index"]


class Specimen:
    """Each layer has a jar with a name of its own, which shows up both in a scan and in an unpacked file system."""

    def __init__(self, number, rng):
        self.rng, self.number, self.blobs, self.manifests = rng, number, [], []
        changes = [CHANGES[number]] if number < 5 else rng.sample(CHANGES, rng.randint(1, 2))
        self.changes = set(" ".join(changes).split())
        document = self.image("a")
        if "spelling" in self.changes:
            hidden = self.image("b")
            document |= {rng.choice([key.title(), key.upper(), key.replace("s", "ſ")]): hidden[key]
                         for key in ("config", "layers")}
        entry = self.add(document)
        for _ in range(2 if "nested" in self.changes else bool(self.changes & {"index", "embedded"})):
            if "embedded" in self.changes:
                entry["data"] = base64.b64encode(self.manifests[-1][0]).decode()
            if rng.random() < 0.5:
                entry["annotations"] = {"vnd.docker.reference.type": "attestation-manifest"}
            entry = self.add({"schemaVersion": 2, "mediaType": DOCKER_LIST if "docker" in self.changes else INDEX,
                              "manifests": [entry | {"platform": {"os": "linux", "architecture": "amd64"}}]})
        self.digest = entry["digest"]

    def blob(self, data, media):
        self.blobs.append(data)
        return descriptor(data, media)

    def add(self, document):
        if "subject" in self.changes:
            document["subject"] = descriptor(b"another image", MANIFEST)
        self.manifests.append((json.dumps(document).encode(), document["mediaType"]))
        return descriptor(*self.manifests[-1])

    def image(self, letter):
        rng, changes, docker = self.rng, self.changes, "docker" in self.changes
        tars = [layer_of({f"{name}-1.0.jar": jar("org.example", name, "1.0")})
                for name in (f"marker{self.number}{letter}{n}" for n in range(2))]
        types = [rng.choice(LAYER_TYPES[:5]) if "layers" in changes else DOCKER_LAYER if docker else LAYER_GZIP] * 2
        if "mixed" in changes:
            types[rng.randrange(2)] = rng.choice(LAYER_TYPES)
        diff_ids = list(map(digest_of, tars[:1] if "diff_ids" in changes else tars))
        config = json.dumps({"architecture": "amd64", "os": "linux",
                             "rootfs": {"type": "layers", "diff_ids": diff_ids}})
        config_type = rng.choice(CONFIG_TYPES) if "config" in changes else DOCKER_CONFIG if docker else CONFIG
        return {"schemaVersion": 2, "mediaType": DOCKER_MANIFEST if docker else MANIFEST,
                "config": self.blob(config.encode(), config_type),
                "layers": [self.blob(tar if "compression" in changes else gzip.compress(tar, 1, mtime=0), media)
                           for tar, media in zip(tars, types)]}

    def push(self, registry, name):
        """Returns whether the registry has accepted it. The tag is one that cosign might use."""
        for blob in self.blobs:
            registry.push_blob(name, blob)
        return all(ok(registry.put_manifest(name, f"sha256-{self.number}" if digest_of(data) == self.digest
                                            else digest_of(data), data, media), 201, 400).ok
                   for data, media in self.manifests)


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, workers=1)
    yield made
    made.stop()


@pytest.fixture
def unpack(cluster, tmp_path):
    """Returns a function that pulls a specimen with both clients, and returns the markers that they have unpacked."""
    if os.geteuid() != 0:
        pytest.skip("containerd needs root")
    containerd = Containerd(tmp_path / "containerd")
    runroot = tempfile.TemporaryDirectory()  # Podman accepts at most 50 characters
    clients = (["ctr", "--address", containerd.socket, "images", "pull", "--snapshotter=native", "--plain-http",
                "--platform=linux/amd64"],
               ["podman", "--root", tmp_path / "podman", "--runroot", runroot.name, "--storage-driver=vfs",
                "--cgroup-manager=cgroupfs", "--events-backend=none", "pull", "--tls-verify=false", "--arch=amd64"])

    def pull(name, specimen):
        reference = specimen.rng.choice([f"@{specimen.digest}", f":sha256-{specimen.number}"])
        for command in clients:
            subprocess.run([*command, f"{cluster.url().removeprefix('http://')}/{name}{reference}"], timeout=300,
                           capture_output=True, check=False)
        return {file.removesuffix("-1.0.jar") for _, _, files in os.walk(tmp_path) for file in files
                if re.fullmatch(rf"marker{specimen.number}[ab]\d-1\.0\.jar", file)}

    yield pull
    containerd.stop()
    runroot.cleanup()


def test_unpacked_layers_were_scanned_and_unsigned_ones_are_never_unpacked(cluster, unpack):
    rng, owner = random.Random(SEED), Person(cluster, OWNER_SCOPES)
    name, path = f"{owner.login}/app", "user/packages/container/app"
    owner.registry().push_image(name, "first", [layer_of({"file": b""})])
    ok(owner.ask("PUT", f"{path}/visibility", {"visibility": "public"}), 200)

    def require(**rule):
        ok(owner.ask("PUT", "user/policy", {"mode": "enforce", **rule}), 200)
        wait_for("the policy is still pending", lambda: "pending" not in owner.get("user/policy"))

    def pushed(numbers):
        return [one for one in (Specimen(n, rng) for n in numbers) if one.push(owner.registry(), name)]

    with Worker(cluster, database=make_database([LOG4SHELL])) as worker:
        require(vulnerabilities={"severity": "high"})
        specimens = pushed(range(7 * SCALE))
        wait_for("the registry still has work", lambda: not cluster.query(
            "SELECT trust_pending() OR EXISTS (SELECT FROM scan_job) "
            "OR EXISTS (SELECT FROM version_inspection WHERE due_at IS NOT NULL)")[0][0], 300 * SCALE)
        served = {one: markers for one in specimens if (markers := unpack(name, one))}
        for specimen, markers in served.items():
            [version] = owner.get(f"{path}/versions?digest={specimen.digest}")
            scanned = {one["name"] for one in owner.get(f"{path}/versions/{version['id']}/components")}
            assert markers <= scanned, specimen.manifests
        assert set(specimens[:5]) <= set(served), "a client does not work, so the test proves nothing"

        worker.stop()
        ok(owner.ask("PUT", "user/signers/release", new_signer()), 201)
        require(signers=["release"])
        for specimen in pushed(range(1000, 1000 + 24 * SCALE)):
            assert not unpack(name, specimen), specimen.manifests
