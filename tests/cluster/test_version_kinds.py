"""The content decides the kind of a version and the order of its tags. The manifests imitate BuildKit, oras, cosign
and helm."""

import datetime

import pytest

from harness.manifests import COSIGN, Package
from harness.registry import CONFIG, INDEX, LAYER, descriptor, ok
from harness.run import wait_for

SHARES_CLUSTER = True
CACHE = "application/vnd.buildkit.cacheconfig.v0"
CHART = "application/vnd.cncf.helm.config.v1+json"
EMPTY = "application/vnd.oci.empty.v1+json"


@pytest.fixture(name="package")
def a_package(cluster):
    return Package(cluster)


def kinds(package):
    return {one["name"]: one["kind"] for one in package.owner.get(f"{package.path}/versions?per_page=100")}


def deleted_by(package, **rule):
    """The first tags of the images that the rule would delete next week."""
    at = (datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(7)).strftime("%Y-%m-%dT%H:%M:%SZ")
    preview = ok(package.owner.ask("POST", f"{package.path}/retention/preview",
                                   {"at": at, "rules": [{"name": "rule", "tags": ["*"], **rule}]}), 200).json()
    return {image["tags"][0] for image in preview["images"]}


def push_examples(package):
    """Returns (digest, kind, the variety that earlier releases stored) for each."""
    subject, blob = package.image("v1"), descriptor(b"{}", LAYER)
    unknown = {**package.image(None, "text/plain"), "platform": {"os": "unknown", "architecture": "unknown"}}

    def attach(artifact_type, layer=LAYER):
        return package.image(None, layer, EMPTY, artifactType=artifact_type, subject=subject)

    def under_tag(suffix, layer=LAYER, config=CONFIG):
        return package.image(f"sha256-{package.count:064}.{suffix}", layer, config)

    examples = [
        (package.put(INDEX, "cache-old", manifests=[blob, descriptor(b"{}", CACHE)]), "artifact", 2),
        (package.image("cache-new", LAYER, CACHE), "artifact", 3),
        (package.put(INDEX, "blobs", manifests=[blob, unknown]), "index", 2),
        (unknown, "attestation", 4),
        (attach("application/spdx+json"), "attestation", 3),
        (attach("application/vnd.cyclonedx+xml"), "attestation", 3),
        (attach("application/vnd.unknown.artifact.v1", "text/spdx"), "attestation", 3),
        (attach("application/sarif+json"), "artifact", 3),
        (package.image("sbom", LAYER, EMPTY, artifactType="application/spdx+json"), "artifact", 3),
        (package.image("ollama", "application/vnd.ollama.image.model"), "artifact", 1),
        (under_tag("sig"), "image", 5),
        (under_tag("att", "application/vnd.docker.image.rootfs.diff.tar.gzip"), "image", 4),
        (under_tag("sig", LAYER, CHART), "artifact", 5),
        (under_tag("sig", COSIGN), "signature", 5),
        (under_tag("sbom", "text/spdx+json"), "attestation", 4),
    ]
    return [(manifest["digest"], kind, former) for manifest, kind, former in examples]


def assert_classified(package, examples):
    found = kinds(package)
    assert [found[digest] for digest, _, _ in examples] == [kind for _, kind, _ in examples]
    assert deleted_by(package, kinds=["cache"], keep={"newest": 0}) == {"cache-old", "cache-new"}
    assert deleted_by(package, kinds=["index"], keep={"newest": 0}) == {"blobs"}


def test_pushes_are_classified_by_content(package):
    assert_classified(package, push_examples(package))


@pytest.mark.parametrize("classified", [True, False])
def test_keeper_corrects_versions_of_earlier_releases(cluster, package, classified):
    examples, package_id = push_examples(package), package.owner.get(package.path)["id"]
    for digest, _, former in examples:
        cluster.query("UPDATE manifest SET variety = %s, artifact_type = CASE kind WHEN 1 THEN artifact_type END"
                      " WHERE package_id = %s AND digest = decode(%s, 'hex')",
                      former if classified else None, package_id, digest[7:])
    if classified:
        cluster.query("UPDATE version_count_place SET reclassify_upto = DEFAULT")  # as after the migration

    def finished():
        cluster.query("SELECT versions_describe(5)")  # the keeper's step, in batches smaller than the examples
        return cluster.query("SELECT FROM manifest WHERE variety IS NULL"
                             " UNION ALL SELECT FROM version_count_place WHERE reclassify_upto > 0") == []

    wait_for("the versions are not reclassified", finished)
    assert_classified(package, examples)


def test_charts_follow_semver(package):
    tags = ["1.8.0_up1", "1.9.0_up2", "2.0.0-1", "2.0.0-main.9", "2.0.0-main.10", "2.0.0"]
    for tag in reversed(tags):
        package.image(tag, "application/vnd.cncf.helm.chart.content.v1.tar+gzip", CHART)
    listed = package.owner.get(f"{package.path}/tags?sort=version&direction=asc")
    assert [tag["name"] for tag in listed] == ["latest", *tags]
    keep = {"newest": 1, "order": "version"}
    assert deleted_by(package, keep=keep) == {"1.8.0_up1", "1.9.0_up2"}
    assert deleted_by(package, keep={**keep, "group_suffixes": True}) == {"1.8.0_up1", "1.9.0_up2", "2.0.0-main.9"}
