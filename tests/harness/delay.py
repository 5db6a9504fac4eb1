"""A cache of the upstream package `app`, for the tests of delays and blocks."""

import time

from .registry import ok
from .run import wait_for
from .upstream import Cache

DAY = 86400
PACKAGES = "SELECT p.id FROM package p JOIN account a ON a.id = p.namespace_id WHERE a.login = %s"
VERSIONS = f"SELECT id FROM manifest WHERE package_id IN ({PACKAGES})"
USES = (("manifest", "id", "created_at"), ("manifest", "id", "pushed_again_at"), ("tag", "manifest_id", "updated_at"),
        ("tag_loss", "manifest_id", "lost_at"), ("download_version", "manifest_id", "last_at"),
        ("download_check", "manifest_id", "last_at"))


class DelayingCache(Cache):
    def __init__(self, cluster, upstream, **options):
        super().__init__(cluster, upstream, **{"max_age": 0, "keep_days": None, **options})
        self.upstream = upstream
        self.registries = {gateway: self.owner.registry(gateway) for gateway in range(1, cluster.gateways + 1)}

    def get(self, reference="latest", gateway=1, method="GET"):
        return self.registries[gateway].call(method, f"/v2/{self.org}/app/manifests/{reference}")

    def served(self, reference="latest", gateway=1):
        return ok(self.get(reference, gateway), 200).headers["Docker-Content-Digest"]

    def move(self, tag="latest"):
        """Publishes a new image upstream, and lets the cache see it."""
        image = self.upstream.put_image("app", tag, [100])
        self.served(tag)
        return image

    def point(self, image, tag="latest"):
        ok(self.upstream.registry.put_manifest("app", tag, image.manifest, image.media), 201)

    def withdraw(self, image):
        """distribution deletes the manifest's tags with it."""
        ok(self.upstream.registry.call("DELETE", f"/v2/app/manifests/{image.digest}"), 202)

    def tag_path(self, tag="latest"):
        return f"orgs/{self.org}/packages/container/app/tags/{tag}"

    def waiting(self, tag="latest"):
        return self.owner.get(self.tag_path(tag))["waiting"]

    def block(self, *digests):
        self.owner.do("POST", f"orgs/{self.org}/policy/blocks", {"images": digests, "reason": "steals secrets"})

    def try_block(self, *images, revert=()):
        return self.owner.ask("POST", f"orgs/{self.org}/policy/blocks",
                              {"images": images, "reason": "steals secrets", "revert": revert})

    def preview(self, *images):
        return ok(self.owner.ask("POST", f"orgs/{self.org}/policy/blocks/preview", {"images": images}), 200).json()

    def candidates(self, tag="latest"):
        """The digests and states of the images that the tag can mean, if it is ambiguous."""
        return [(one["digest"], one["state"]) for entry in self.preview(f"{self.org}/app:{tag}")["ambiguous"]
                for one in entry["candidates"]]

    def age_history(self, days):
        for table, columns in ("upstream_image", ("first_at", "since", "until")), ("tag_loss", ("lost_at",)):
            changes = ", ".join(f"{column} = {column} - interval '{days} days'" for column in columns)
            self.cluster.query(f"UPDATE {table} SET {changes} WHERE package_id IN ({PACKAGES})", self.org)

    def lift(self, digest):
        self.owner.do("DELETE", f"orgs/{self.org}/policy/blocks/{digest}")

    def pass_time(self, seconds):
        """A new version of the remote makes the workers forget the tags that were fresh."""
        self.cluster.query("UPDATE waiting_image SET seen_at = seen_at - make_interval(secs => %s) "
                           f"WHERE package_id IN ({PACKAGES})", seconds, self.org)
        self.cluster.query("UPDATE remote_ref SET checked_at = checked_at - make_interval(secs => %s) "
                           "WHERE remote_id = %s", seconds, self.id)
        self.cluster.query("UPDATE remote SET version = version + 1 WHERE id = %s", self.id)

    def stored(self):
        return {digest for digest, in self.cluster.query(
            f"SELECT digest_text(algorithm, digest) FROM manifest WHERE deleted_at IS NULL AND id IN ({VERSIONS})",
            self.org)}

    def evict(self):
        """Evicts what cleanup does not keep, except for images whose last pull is reported late."""
        time.sleep(1.1)  # gateways report pulls once a second
        wait_for("the pulls are not counted", lambda: not self.cluster.query(
            f"SELECT FROM download WHERE manifest_id IN ({VERSIONS})", self.org), 60)
        for table, key, column in USES:
            self.cluster.query(
                f"UPDATE {table} SET {column} = {column} - interval '2 days' WHERE {key} IN ({VERSIONS})", self.org)
        self.update(keep_days=1)
        for _ in range(2):  # the first scan may have begun earlier
            (start,), = self.cluster.query("SELECT now()")
            wait_for("the cache is not scanned", lambda: self.cluster.query(
                "UPDATE cache_eviction SET scan_time = '0' WHERE remote_id = %s RETURNING scanned_at > %s",
                self.id, start) == [(True,)], 60)
        self.update(keep_days=None)
