"""A push or pull rule, with the same helpers for both of its registries."""

from .registry import digest_of, ok
from .run import wait_for
from .upstream import Remote, Upstream


class Prefixed:
    """A registry client that puts `path` before each repository name."""

    def __init__(self, client, path):
        self.client, self.path = client, path

    def __getattr__(self, method):
        return lambda name, *arguments: getattr(self.client, method)(f"{self.path}/{name}", *arguments)


class Side:
    """The repositories below `path` in one registry."""

    put_manifest, put_image, put_index = Upstream.put_manifest, Upstream.put_image, Upstream.put_index
    put_signature = Upstream.put_signature

    def __init__(self, client, path):
        self.client, self.path, self.registry = client, path, Prefixed(client, path)

    def put_referrer(self, name, subject):
        """For a registry with the referrers API."""
        return self.put_image(name, None, artifactType="application/vnd.example.sbom", subject=subject.descriptor)

    def put_tag(self, name, tag, image):
        for blob in (image.config, *image.layers) if image.config else ():
            self.registry.push_blob(name, blob)
        ok(self.registry.put_manifest(name, tag, image.manifest, image.media), 201)

    def delete(self, name, image):
        """Deletes the manifest with all its tags, even if it is a signature."""
        path = f"/v2/{self.path}/{name}/manifests/{image.digest}"
        if "X-Packhouse-Deletion" in ok(self.client.call("DELETE", path), 202).headers:
            ok(self.client.call("DELETE", f"{path}?dependents=revoke"), 202)

    def delete_tag(self, name, tag):
        ok(self.client.call("DELETE", f"/v2/{self.path}/{name}/manifests/{tag}"), 202)

    def tags(self, name):
        return set(self.client.call("GET", f"/v2/{self.path}/{name}/tags/list").json().get("tags") or ())

    def digest(self, name, tag):
        response = self.registry.manifest(name, tag)
        return digest_of(response.content) if response.status_code == 200 else None

    def pull(self, name, reference):
        return self.registry.pull_image(name, reference)

    def referrers(self, name, subject):
        response = ok(self.client.call("GET", f"/v2/{self.path}/{name}/referrers/{subject.digest}"), 200)
        return [entry["digest"] for entry in response.json()["manifests"]]


class Rule(Remote):
    """`.here` is a new organization, and `.there` the upstream's `path`: by default the organization's name.

    The upstream's repositories are public unless a test lists them, so a push rule has `share_private` by default.
    """

    def __init__(self, cluster, upstream, mode, path=None, **fields):
        super().__init__(cluster, upstream, mode, **{**fields, "active": False, "interval": 0})
        path = path or self.org
        self.update(**{"url": f"{upstream.url}/{path}", "active": True, "interval": 3600,
                       "share_private": mode == "push", **upstream.login, **fields})
        self.here, self.there = Side(self.owner.registry(), self.org), Side(upstream.registry, path)
        self.source, self.target = (self.here, self.there) if mode == "push" else (self.there, self.here)

    def packages(self):
        return {job["name"]: job for job in self.owner.get(self.path + "/packages?per_page=100")}

    def start(self, **fields):
        ok(self.owner.ask("POST", self.path + "/runs", fields), 202)

    def wait(self):
        def is_finished():
            nonlocal jobs
            if self.status()["waiting"] > 0:
                return False
            jobs = self.packages()  # a retry may have become due meanwhile
            return all(job["state"] in ("done", "failing") for job in jobs.values())

        jobs = None
        wait_for("the rule has finished", is_finished)
        return jobs

    def run(self, **fields):
        """Compares now, and returns {package: its state}."""
        self.start(**fields)
        return self.wait()
