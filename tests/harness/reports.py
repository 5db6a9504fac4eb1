"""An organization with scanned images, for the tests of reports and the inventory."""

import json
import urllib.parse

from harness.people import OWNER_SCOPES, Person
from harness.registry import MANIFEST, descriptor, digest_of, manifest_of, ok, random_bytes

INDEX = "application/vnd.oci.image.index.v1+json"


class Organization:
    """A new organization and its owner. `scanner` is a harness.scanner.Scanner, or None."""

    def __init__(self, cluster, scanner=None):
        self.scanner = scanner
        self.owner = Person(cluster, (*OWNER_SCOPES, "read:audit_log"))
        self.login = f"org-{self.owner.login}"
        self.path = f"orgs/{self.login}"
        cluster.new_organization(self.login, self.owner.login)

    def package(self, name):
        return f"{self.path}/packages/container/{urllib.parse.quote(name, safe='')}"

    def push(self, name, tag=None, components=None, architecture="amd64"):
        """Pushes a new image and returns its manifest. With `components`, the scanner reports those."""
        registry, layer = self.owner.registry(), random_bytes(64)
        config = json.dumps({"architecture": architecture, "os": "linux",
                             "rootfs": {"type": "layers", "diff_ids": [digest_of(layer)]}}).encode()
        for blob in (layer, config):
            registry.push_blob(f"{self.login}/{name}", blob)
        manifest = manifest_of(config, [layer])
        ok(registry.put_manifest(f"{self.login}/{name}", tag or digest_of(manifest), manifest), 201)
        if components is not None:
            self.scanner.read(digest_of(manifest), components)
        return manifest

    def push_index(self, name, tag, manifests):
        entries = [descriptor(one, json.loads(one).get("mediaType", MANIFEST)) for one in manifests]
        index = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": entries}).encode()
        ok(self.owner.registry().put_manifest(f"{self.login}/{name}", tag or digest_of(index), index, INDEX), 201)
        return index

    def version(self, name, manifest):
        """The REST path of a version."""
        [found] = self.owner.get(f"{self.package(name)}/versions?digest={digest_of(manifest)}")
        return f"{self.package(name)}/versions/{found['id']}"

    def hold(self, name, manifest, cluster_name):
        ok(self.owner.ask("PUT", f"{self.package(name)}/holds/{cluster_name}", {"digests": [digest_of(manifest)]}), 200)


def pages(person, path):
    """Yields all pages of an inventory search or of a list of violations."""
    cursor = ""
    while cursor is not None:
        page = person.get(f"{path}{'&' if '?' in path else '?'}cursor={cursor}")
        yield page
        cursor = page["cursor"]


def matches(person, path):
    return [match for page in pages(person, path) for match in page["matches"]]
