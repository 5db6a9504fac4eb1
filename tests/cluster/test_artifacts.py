"""Models, SOCI indexes and versions with many blobs. The manifests imitate modctl, ollama and soci."""

import re

import pytest

from harness.client import new_shell  # noqa: F401
from harness.manifests import Package
from harness.registry import CONFIG, INDEX, LAYER, MANIFEST, descriptor, digest_of, ok
from harness.run import wait_for

SHARES_CLUSTER = True
SOCI = "application/vnd.amazon.soci.index.v2+json"
AMD64 = {"platform": {"os": "linux", "architecture": "amd64"}}


@pytest.fixture(name="package")
def a_package(cluster):
    return Package(cluster)


def version(package, manifest):
    return package.owner.get(f"{package.path}/versions?digest={manifest['digest']}")[0]


def migrate_from(package, assignment):
    """Changes the package's manifests to what an earlier release stored, and restarts the keeper's correction."""
    package.cluster.query(f"UPDATE manifest SET {assignment} AND package_id = %s",
                          package.owner.get(package.path)["id"])
    package.cluster.query("UPDATE version_count_place SET reclassify_upto = DEFAULT")


def test_versions_with_many_blobs_have_a_size(package):
    blobs = [b"%010d" % number for number in range(258)]
    for data in blobs:
        ok(package.registry.call("POST", f"/v2/{package.name}/blobs/uploads/?digest={digest_of(data)}", data=data), 201)

    def image(layers, **fields):
        return package.put(MANIFEST, None, config=descriptor(b"{}", CONFIG),
                           layers=[descriptor(data, LAYER) | fields for data in layers])

    large, misdeclared = image(blobs + blobs[:1]), image(blobs, size=1)
    assert [version(package, large)[f"{key}_size"] for key in ("compressed", "unique", "shared")] == [2582, None, None]
    index = package.put(INDEX, None, manifests=[image(blobs[:150]) | AMD64, image(blobs[108:]) | AMD64])
    nested = package.put(INDEX, None, manifests=[index])

    def measured():
        sizes = [version(package, one)["compressed_size"] for one in (large, misdeclared, index, nested)]
        sizes += [one["compressed_size"] for one in version(package, index)["platforms"]]
        return sizes == [2582] * 4 + [1502] * 2

    wait_for("new versions are not measured", measured)
    migrate_from(package, "compressed_size = NULL WHERE true")
    wait_for("stored versions are not measured", measured)


def test_soci_index_is_no_platform_but_an_image_with_its_type_is(package):
    entries = [package.image(), package.image(None, "application/octet-stream", SOCI),
               package.image(None, artifactType=SOCI), package.image(None, LAYER, SOCI)]
    index = package.put(INDEX, "v1", manifests=[one | AMD64 for one in entries])
    found = version(package, index)
    assert len(found["platforms"]) == 3
    listed = package.owner.get(f"{package.path}/versions/{found['id']}/contents")["manifests"]
    assert [one["platform"] is None for one in listed] == [False, True, False, False]
    assert package.cluster.query("SELECT %s IN (SELECT version_images(%s))", listed[2]["version_id"], found["id"])[0][0]
    migrate_from(package, "platform = 'linux/amd64' WHERE kind = 1")
    wait_for("the SOCI index keeps its platform", lambda: len(version(package, index)["platforms"]) == 3)


def test_client_lists_the_files_of_a_model(cluster, package, packhouse):
    weights = descriptor(b"{}", "application/vnd.cncf.model.weight.v1.raw")
    package.put(MANIFEST, "v1", config=descriptor(b"{}", "application/vnd.cncf.model.config.v1+json"),
                layers=[weights | {"annotations": {"org.cncf.model.filepath": "model.gguf"}}])
    packhouse("login", cluster.url(), stdin=package.owner.user.token)
    output = packhouse("version", "show", f"{package.name}:v1")
    assert re.search(r"Artifact type: +application/vnd.cncf.model.*\nmodel.gguf\s+2 B", output, flags=re.S)
    assert packhouse("version", "show", f"{package.name}:v1", "--jq", ".kind").strip() == "artifact"


def test_ollama_gets_the_location_of_a_blob(package):
    path = f"/v2/{package.name}/blobs/{digest_of(b'{}')}"
    for agent, location in ("ollama/0.24.0 (amd64 linux)", path), ("containerd/2.0", None):
        response = ok(package.registry.call("GET", path, headers={"User-Agent": agent}), 200)
        assert response.headers.get("Location") == location
