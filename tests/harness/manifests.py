"""Builds a package from manifests of any type, such as signatures in each format. All share one blob."""

import json

from .people import Person
from .registry import CONFIG, INDEX, LAYER, MANIFEST, descriptor, digest_of, ok

COSIGN = "application/vnd.dev.cosign.simplesigning.v1+json"
BUNDLE = "application/vnd.dev.sigstore.bundle.v0.3+json"


class Package:
    """A package of a new user, or of that user's new organization, with an image `latest` that no test deletes."""

    def __init__(self, cluster, in_organization=False):
        self.cluster, self.owner = cluster, Person(cluster)
        self.registry, self.name = self.owner.registry(), f"{self.owner.login}/app"
        self.path = "user/packages/container/app"
        if in_organization:
            org = f"{self.owner.login}-org"
            cluster.new_organization(org, self.owner.login)
            self.name, self.path = f"{org}/app", f"orgs/{org}/packages/container/app"
        self.registry.push_blob(self.name, b"{}")
        self.count = 0
        self.image("latest")

    def put(self, media, tag, **fields):
        """Pushes a new manifest and returns its descriptor."""
        self.count += 1
        data = json.dumps({"schemaVersion": 2, "mediaType": media, "annotations": {"n": str(self.count)},
                           **fields}).encode()
        ok(self.registry.put_manifest(self.name, tag or digest_of(data), data, media), 201)
        return descriptor(data, media)

    def image(self, tag=None, layer=LAYER, config=CONFIG, **fields):
        return self.put(MANIFEST, tag, config=descriptor(b"{}", config), layers=[descriptor(b"{}", layer)], **fields)

    def refer(self, subject):
        return self.image(None, BUNDLE, artifactType=BUNDLE, subject=subject)

    def sign(self, subject):
        """Attaches a cosign tag, a referrer with a signature of its own, and the referrers tag schema."""
        prefix = subject["digest"].replace(":", "-")
        self.image(f"{prefix}.sig", COSIGN)
        self.image(f"{prefix}.att", "application/vnd.dsse.envelope.v1+json")
        referrer = self.refer(subject)
        self.refer(referrer)
        self.put(INDEX, prefix, manifests=[referrer])

    def versions(self):
        """{digest: (id, tags)} of the live versions."""
        return {one["name"]: (one["id"], set(one["metadata"]["container"]["tags"]))
                for one in self.owner.get(f"{self.path}/versions?per_page=100")}

    def delete(self, manifest, dependents="defer", force=False):
        """Returns the version's id."""
        number = self.versions()[manifest["digest"]][0]
        query = f"dependents={dependents}&force={str(force).lower()}"
        ok(self.owner.ask("DELETE", f"{self.path}/versions/{number}?{query}"), 204)
        return number

    def restore(self, number):
        ok(self.owner.ask("POST", f"{self.path}/versions/{number}/restore"), 204)
