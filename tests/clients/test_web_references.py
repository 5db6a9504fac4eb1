"""Pasted lines, pull commands, and the addresses of deleted and renamed things, in a real browser."""

import json

from harness.people import OWNER_SCOPES, Person
from harness.registry import INDEX, MANIFEST, descriptor, digest_of, manifest_of, ok

SHARES_CLUSTER = True


def test_references_lead_to_the_right_image(cluster, web_program):
    owner, commits = Person(cluster, OWNER_SCOPES), {"latest": "3e5d" * 10, "1.0.0": "6c2b" * 10, "old": "8a4f" * 10}
    registry, name, path = owner.registry(), f"{owner.login}/former", "user/packages/container"
    for tag, commit in commits.items():
        config = json.dumps({"os": "linux", "architecture": "arm64",
                             "config": {"Labels": {"org.opencontainers.image.revision": commit}}}).encode()
        image = manifest_of(config, [])
        registry.push_blob(name, config)
        ok(registry.put_manifest(name, digest_of(image), image), 201)
        child = {**descriptor(image, MANIFEST), "platform": {"os": "linux", "architecture": "arm64"}}
        index = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": [child]}).encode()
        ok(registry.put_manifest(name, tag, index, INDEX), 201)
    registry.push_blob(name, b"{}")
    layer = {**descriptor(b"{}", "text/plain"), "annotations": {"org.opencontainers.image.title": "/tmp/notes.txt"}}
    artifact = json.loads(manifest_of(b"{}", [], artifactType="application/vnd.example")) | {"layers": [layer]}
    artifact["config"]["mediaType"] = "application/vnd.oci.empty.v1+json"
    ok(registry.put_manifest(name, "v9", json.dumps(artifact).encode()), 201)
    ids = {tag: owner.get(f"{path}/former/versions?tag={tag}")[0]["id"] for tag in (*commits, "v9")}
    owner.do("POST", f"{path}/former/rename", {"name": "app"})
    ok(owner.ask("POST", f"{path}/app/versions/delete", {"tags": ["old"]}), 200)
    web_program("references", owner, commits=commits, ids=ids)
