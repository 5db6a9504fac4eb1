"""Creates a realistic package for the screenshot in README.md."""

import base64
import json

from harness.registry import INDEX, descriptor, digest_of, manifest_of, ok, random_bytes

OWNER, ORGANIZATION, NAME = "ada", "acme", "shop"
README = """The shop front of acme: catalogue, basket and checkout.

```sh
docker run -p 8080:8080 -e DATABASE_URL=postgresql://shop@db/shop acme/shop
```

| variable | meaning |
|---|---|
| `DATABASE_URL` | where orders are stored |
| `PORT` | 8080, unless it says otherwise |
"""
VERSIONS = {"1.3.0": "1 hour", "1.2.1": "6 days", "1.2.0": "9 days", "1.1.0": "23 days", "1.0.0": "41 days"}


def push(registry, tag):
    """For two platforms, which share no layer."""
    name, images = f"{ORGANIZATION}/{NAME}", []
    for architecture in ("amd64", "arm64"):
        layers = [random_bytes(3_300_000, seed=architecture), f"{tag} {architecture}".encode() * 9000]
        config = json.dumps({"architecture": architecture, "os": "linux", "config": {}, "rootfs": {
            "type": "layers", "diff_ids": [digest_of(layer) for layer in layers]}}).encode()
        for data in (*layers, config):
            registry.push_blob(name, data)
        image = manifest_of(config, layers)
        ok(registry.put_manifest(name, digest_of(image), image), 201)
        images.append({**descriptor(image, "application/vnd.oci.image.manifest.v1+json"),
                       "platform": {"os": "linux", "architecture": architecture}})
    index = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": images, "annotations": {
        "org.opencontainers.image.description": "Catalogue, basket and checkout of the shop",
        "org.opencontainers.image.licenses": "Apache-2.0"}}).encode()
    ok(registry.put_manifest(name, tag, index, INDEX), 201)


def make(cluster, set_password):
    """The package, and its owner with a password; the page's address."""
    ok(cluster.admin("POST", "admin/users", {"login": OWNER}), 201)
    cluster.new_organization(ORGANIZATION, OWNER)
    set_password(cluster, OWNER)
    token = cluster.new_token(OWNER, ("repo", "admin:org", "write:packages", "delete:packages"))
    registry = cluster.anonymous()
    registry.session.auth = (OWNER, token)
    for tag in reversed(VERSIONS):
        push(registry, tag)

    def ask(method, path, body):
        return ok(registry.call(method, f"/api/v3/{path}", json=body)).json()
    package = f"orgs/{ORGANIZATION}/packages/container/{NAME}"
    ask("POST", f"orgs/{ORGANIZATION}/repos", {"name": NAME})
    ask("PUT", f"repos/{ORGANIZATION}/{NAME}/readme", {"content": base64.b64encode(README.encode()).decode()})
    ask("PUT", f"{package}/repository", {"repository": f"{ORGANIZATION}/{NAME}"})
    number = ask("GET", package, None)["id"]
    with cluster.database() as connection, connection.cursor() as cursor:
        for tag, age in VERSIONS.items():
            cursor.execute("UPDATE tag SET updated_at = now() - %s::interval WHERE package_id = %s AND name = %s",
                           (age, number, tag))
        cursor.execute("INSERT INTO download_package_day SELECT %s, (now() AT TIME ZONE 'UTC')::date - d, "
                       "40 + 25 * sin(d) + (d * 37) %% 29 FROM generate_series(0, 29) d", (number,))
        cursor.execute("INSERT INTO download_version SELECT manifest_id, package_id, 53 + 97 * (manifest_id %% 7), "
                       "now(), false FROM tag WHERE package_id = %s", (number,))
        cursor.execute("INSERT INTO download_package SELECT %s, sum(downloads), now() - interval '4 minutes' "
                       "FROM download_package_day WHERE package_id = %s", (number, number))
    return f"/orgs/{ORGANIZATION}/packages/container/package/{NAME}"
