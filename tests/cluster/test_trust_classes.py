"""Which manifests a pull policy treats as images. tests/trust/test_unpacking.py compares the rule with real clients."""

import base64
import bz2
import contextlib
import gzip
import json
import lzma

import pytest

from harness.image import LAYER_GZIP, layer_of
from harness.policy import Jobs, Project, denied, without_keeper
from harness.registry import CONFIG, INDEX, LAYER, MANIFEST, descriptor, digest_of, ok, random_bytes
from harness.run import wait_for
from harness.scanner import Scanner
from harness.upstream import FORMATS, Cache

SHARES_CLUSTER = "small"
pytestmark = pytest.mark.slow

_, DOCKER_MANIFEST, _, DOCKER_LAYER = FORMATS["docker"]
SPDX, EMPTY, CUSTOM = "application/spdx+json", "application/vnd.oci.empty.v1+json", "application/vnd.example+json"
TAR = layer_of({"file": b"content"})
DOCUMENT = json.dumps({"spdxVersion": "SPDX-2.3", "comment": "0" * 1000}).encode()


def config_of(layer):
    return json.dumps({"os": "linux", "rootfs": {"type": "layers", "diff_ids": [digest_of(layer)]}}).encode()


ROOTFS = config_of(TAR)


@pytest.fixture(scope="module", autouse=True)
def idle_scanner(cluster):
    scanner = Scanner(cluster)
    yield
    scanner.remove()


@pytest.fixture(scope="module")
def jobs(cluster):
    with contextlib.closing(Jobs(cluster)) as issuer:
        yield issuer


@pytest.fixture
def project(cluster, jobs):
    return Project(cluster, jobs)


def put(project, document, tag=None):
    data = json.dumps(document).encode()
    return project.registry.put_manifest(project.name, tag or digest_of(data), data, document["mediaType"])


def manifest(project, config, *layers, **members):
    """Uploads the blobs, each given as (bytes, media type), and returns their manifest."""
    for data, _ in (config, *layers):
        project.registry.push_blob(project.name, data)
    return {"schemaVersion": 2, "mediaType": MANIFEST, "config": descriptor(*config),
            "layers": [descriptor(*layer) for layer in layers], "annotations": {"id": random_bytes(8).hex()}, **members}


def push(project, document):
    return ok(put(project, document), 201).headers["Docker-Content-Digest"]


def scan(project, digest):
    return project.owner.get(f"{project.path}/versions/{project.version_id(digest)}/trust")["scan"]


def reader(project):
    """A client that may pull, but has pushed nothing."""
    ok(project.owner.ask("PUT", f"{project.path}/visibility", {"visibility": "public"}), 200)
    return project.cluster.anonymous()


def disguised(project, **members):
    """Manifests that some client unpacks, although they do not look like images."""
    chunked = manifest(project, (config_of(DOCUMENT), CONFIG), (DOCUMENT, SPDX), **members)
    chunked["layers"][0]["annotations"] = {"io.github.containers.zstd-chunked.manifest-checksum": digest_of(b"")}
    archives = (TAR, gzip.compress(TAR), bz2.compress(TAR), lzma.compress(TAR), b"\x28\xb5\x2f\xfd",
                b"\x5a\x2a\x4d\x18", layer_of({'{"looks": "like JSON"}': b""}))
    return [chunked, *(manifest(project, (config_of(data), CONFIG), (data, SPDX), **members) for data in archives),
            # containerd runs these with the layers of another image.
            manifest(project, (ROOTFS, CONFIG), (DOCUMENT, SPDX), **members),
            manifest(project, (ROOTFS, CUSTOM), (DOCUMENT, SPDX), **members),
            manifest(project, (b"{}", CUSTOM), (TAR, DOCKER_LAYER), mediaType=DOCKER_MANIFEST, **members),
            manifest(project, (ROOTFS, CUSTOM), (TAR, LAYER), **members),
            manifest(project, (ROOTFS, CONFIG.upper()), (TAR, LAYER_GZIP), **members),
            manifest(project, (ROOTFS, EMPTY), (TAR, "application/vnd.erofs.layer.v1"), **members),
            manifest(project, (ROOTFS, "application/json"), (TAR, SPDX), **members),
            manifest(project, (b' {"n": 1e999, ' + ROOTFS[1:], CUSTOM), (TAR, LAYER), **members),
            manifest(project, (ROOTFS.replace(b"rootfs", "ROOTFſ".encode()), CUSTOM), (TAR, LAYER), **members),
            manifest(project, (b"{}", EMPTY), (ROOTFS, CONFIG), (TAR, LAYER), **members),
            manifest(project, (b"{}", EMPTY), (DOCUMENT, MANIFEST), **members)]


def genuine(project, **members):
    """An SBOM of cosign, files of oras with the default layer type, a BuildKit cache and a Helm chart."""
    return [manifest(project, (config_of(DOCUMENT), CONFIG), (DOCUMENT, SPDX), **members),
            manifest(project, (b"{}", EMPTY), (TAR, LAYER), (DOCUMENT, SPDX), **members),
            manifest(project, (b'{"name": "rocket"}', CUSTOM), (TAR, LAYER), **members),
            manifest(project, (b"name: rocket", "application/yaml"), (TAR, LAYER), **members),
            manifest(project, (b'{"layers": []}', "application/vnd.buildkit.cacheconfig.v0"), (TAR, LAYER), **members),
            manifest(project, (b'{"name": "chart"}', "application/vnd.cncf.helm.config.v1+json"),
                     (gzip.compress(TAR), "application/vnd.cncf.helm.chart.content.v1.tar+gzip"), **members)]


def test_subject_does_not_exempt_what_a_client_unpacks(cluster, project):
    subject = descriptor(ok(project.pull("built"), 200).content, MANIFEST)
    project.set_policy()
    anonymous = reader(project)
    with without_keeper(cluster):
        images = [push(project, one) for one in disguised(project, subject=subject)]
        *attachments, chart = (push(project, one) for one in genuine(project, subject=subject))
        images.append(chart)
        for digest in images:
            denied(project.pull(digest, anonymous), "workflows")
        for digest in attachments:
            ok(project.pull(digest, anonymous), 200)
    for digest in images + attachments:
        project.wait_for_state(digest, "refused" if digest in images else "passed")
    listed = project.owner.get(f"{project.path}/versions/{project.version_id(project.built)}/trust")["attachments"]
    assert {one["version_id"] for one in listed} == set(map(project.version_id, attachments))
    ok(project.registry.put_manifest(project.name, "report", project.pull(attachments[0]).content), 201)
    denied(project.pull("report", anonymous), "workflows")
    project.wait_for_state(attachments[0], "refused")


def test_index_does_not_turn_an_image_into_an_attestation(project):
    entry = descriptor(ok(project.pull("built"), 200).content, MANIFEST)
    push(project, {"schemaVersion": 2, "mediaType": INDEX,
                   "manifests": [entry | {"annotations": {"vnd.docker.reference.type": "attestation-manifest"}}]})
    assert project.cluster.query("SELECT variety FROM manifest WHERE id = %s",
                                 project.version_id(project.built)) == [(1,)]


def test_what_a_client_unpacks_is_scanned_without_a_pull(project):
    images, artifacts = ([push(project, one) for one in make(project)] for make in (disguised, genuine))
    for digest in images:
        wait_for("it is no image", lambda digest=digest: scan(project, digest)["state"] != "unsupported")
    project.set_policy(workflows=None, vulnerabilities={"severity": "high"})
    anonymous = reader(project)
    for digest in artifacts:
        project.wait_for_state(digest, "passed")
        assert scan(project, digest)["state"] == "unsupported"
    for digest in images:
        ok(project.pull(digest, anonymous), 403)


def test_image_with_layers_that_only_some_clients_unpack_cannot_be_scanned(project):
    digest = push(project, manifest(project, (ROOTFS, CONFIG), (TAR, LAYER), (layer_of({".wh.file": b""}), SPDX)))
    wait_for("the scan has not failed", lambda: scan(project, digest)["state"] == "failed")
    ok(project.owner.ask("POST", f"{project.path}/versions/{project.version_id(digest)}/scan"), 202)
    assert "clients unpack different layers" in scan(project, digest)["error"] and not scan(project, digest)["pending"]


@pytest.mark.parametrize("place, key", [
    ((), "Layers"), ((), "CONFIG"), ((), "manifeſts"), ((), "mediatype"), (("config",), "Digest"),
    (("layers", 0), "ſize"), (("layers", 0), "URLs"), (("layers", 0, "platform"), "OS")])
def test_manifest_with_an_ambiguous_key_is_rejected(project, place, key):
    document = target = manifest(project, (ROOTFS, CONFIG), (TAR, LAYER))
    document["layers"][0] |= {"platform": {}, "annotations": {"Digest": "not a field"}}
    for step in place:
        target = target[step]
    ok(put(project, document), 201)
    target[key] = None
    [error] = ok(put(project, document), 400).json()["errors"]
    assert error["code"] == "MANIFEST_INVALID" and f'the key "{key}"' in error["message"]
    [(fault,)] = project.cluster.query("SELECT (manifest_unpacking(%s)).fault", json.dumps(document).encode())
    assert f'the key "{key}"' in fault


def test_image_config_with_an_ambiguous_key_is_rejected(project):
    def response(members):
        return put(project, manifest(project, (b'{"os": "linux", ' + members + b"}", CONFIG), (TAR, LAYER)))

    for members, key in ((b'"RootFS": {}', "RootFS"), (b'"rootfs": {"DIFF_IDS": []}', "DIFF_IDS"), (b'"os": ""', "os"),
                         (b'"config": {"Cmd": [], "cmd": []}', "cmd")):
        assert f'"{key}"' in ok(response(members), 400).json()["errors"][0]["message"]
    ok(response(b'"config": {"entrypoint": [], "Labels": {"a": "", "A": ""}}, "Size": 1'), 201)


def test_cache_inspects_what_upstream_has_published(cluster, upstream):
    cache = Cache(cluster, upstream)

    def publish(layer):
        for blob in (config_of(layer), layer):
            upstream.registry.push_blob("app", blob)
        return upstream.put_manifest("app", None, MANIFEST, {"config": descriptor(config_of(layer), CONFIG),
                                                             "layers": [descriptor(layer, SPDX)]})

    def pull(published):
        return cache.owner.registry().manifest(f"{cache.org}/app", published.digest)

    sbom, image = publish(DOCUMENT), publish(TAR)
    embedded = upstream.put_manifest("app", None, INDEX, {"manifests": [
        {**image.descriptor, "data": base64.b64encode(image.manifest).decode()}]})
    ambiguous = upstream.put_manifest("app", None, INDEX, {"Manifests": [image.descriptor], "manifests": []})
    for published in (sbom, ambiguous):
        ok(pull(published), 200)
    path = f"orgs/{cache.org}/policy"
    ok(cache.owner.ask("PUT", path, {"mode": "enforce", "vulnerabilities": {"severity": "high"}}), 200)
    wait_for("the policy is still pending", lambda: "pending" not in cache.owner.get(path))
    for published in (embedded, ambiguous, image):
        ok(pull(published), 403)
    ok(pull(sbom), 200)
