"""Eviction from pull-through caches. Time passes by moving the stored timestamps back."""

import concurrent.futures
import threading

import pytest

from harness.people import Person, enroll
from harness.registry import ok, random_bytes
from harness.run import wait_for
from harness.upstream import Cache
from harness.whole import assert_clean

pytestmark = pytest.mark.slow

SHARES_CLUSTER = True
LAYER = 100_000
VERSIONS = "SELECT m.id FROM manifest m JOIN package p ON p.id = m.package_id JOIN account a ON a.id = p.namespace_id" \
           " WHERE a.login = %s AND (%s::text[] IS NULL OR digest_text(m.algorithm, m.digest) = ANY (%s))"


class AgingCache(Cache):
    """It has no limits at first, so that nothing is evicted while a test prepares it."""

    def __init__(self, cluster, upstream, **options):
        super().__init__(cluster, upstream, keep_days=None, **options)
        self.upstream, self.client, self.requests = upstream, self.owner.registry(), 0

    def fetch(self, name, reference, image):
        """Pulls the manifest, and the layers or the children."""
        assert ok(self.client.manifest(f"{self.org}/{name}", reference), 200).content == image.manifest
        self.requests += 1
        for child in image.children:
            self.fetch(name, child.digest, child)
        for layer, digest in zip(image.layers, image.layer_digests):
            assert ok(self.client.blob(f"{self.org}/{name}", digest), 200).content == layer
        return image

    def add(self, name, tag, layers=None):
        return self.fetch(name, tag, self.upstream.put_image(name, tag, layers or [random_bytes(LAYER)]))

    def package(self, name):
        return f"orgs/{self.org}/packages/container/{name}"

    def wait_for_counts(self):
        wait_for("the pulls are not counted", lambda: self.cluster.query(
            "SELECT coalesce(sum(d.downloads), 0) FROM download_package d JOIN package p ON p.id = d.package_id"
            " JOIN account a ON a.id = p.namespace_id WHERE a.login = %s", self.org) == [(self.requests,)], 60)

    def age(self, interval, *images):
        """Moves every use of these images, or of all, into the past."""
        digests = [image.digest for image in images] or None
        for table, key, column in (("manifest", "id", "created_at"), ("manifest", "id", "pushed_again_at"),
                                   ("tag", "manifest_id", "updated_at"), ("tag_loss", "manifest_id", "lost_at"),
                                   ("download_version", "manifest_id", "last_at"),
                                   ("download_check", "manifest_id", "last_at")):
            self.cluster.query(f"UPDATE {table} SET {column} = {column} - %s::interval WHERE {key} IN ({VERSIONS})",
                               interval, self.org, digests, digests)
        self.cluster.query("UPDATE package p SET created_at = now() - interval '1 hour' FROM account a"
                           " WHERE a.id = p.namespace_id AND a.login = %s", self.org)

    def stored(self):
        return {digest for digest, in self.cluster.query(
            f"SELECT digest_text(algorithm, digest) FROM manifest WHERE deleted_at IS NULL AND id IN ({VERSIONS})",
            self.org, None, None)}

    def wait_for_scan(self):
        """Until a scan that began after this call has ended."""
        for _ in range(2):
            (start,), = self.cluster.query("SELECT now()")
            wait_for("the cache is not scanned", lambda: self.cluster.query(
                "UPDATE cache_eviction SET scan_time = '0' WHERE remote_id = %s RETURNING scanned_at > %s",
                self.id, start) == [(True,)], 60)

    def expect(self, *images):
        """Exactly these remain, also after another scan."""
        digests = {image.digest for image in images}
        wait_for("too much is stored", lambda: self.stored() <= digests, 60)
        self.wait_for_scan()
        assert self.stored() == digests


def evicted_total(cluster):
    return cluster.metrics("metadb")["packhouse_keeper_cache_evicted_total"]


def test_unused_images_are_purged_with_their_parts_and_package(cluster, upstream):
    cache = AgingCache(cluster, upstream)
    index = cache.fetch("old", "v1", upstream.put_index("old", "v1"))
    for subject in (index, upstream.put_image("old", "never-pulled")):
        referrer = upstream.put_referrer("old", subject)
        cache.fetch("old", referrer.digest, referrer)
    used = cache.fetch("used", "v1", upstream.put_index("used", "v1"))
    local = Person(cluster)
    local.registry().push_image(f"{local.login}/old", "v1", [index.children[0].layers[0]])
    cache.wait_for_counts()
    cache.age("31 days")
    cache.age("-2 days", used.children[1])  # the use of one platform keeps the whole image
    before = evicted_total(cluster)
    stored = cache.stored()
    cluster.query("INSERT INTO second_site (name, reported_at) VALUES ('silent', 'epoch')")
    try:
        cache.update(keep_days=30)
        cache.wait_for_scan()
        assert cache.stored() == stored
    finally:
        cluster.query("DELETE FROM second_site")
    cache.expect(used, *used.children)
    assert evicted_total(cluster) == before + 2
    assert [package["name"] for package in cache.owner.get(f"orgs/{cache.org}/packages?package_type=container")] == [
        "used"]
    assert cache.owner.ask("POST", cache.package("old") + "/restore").status_code == 404
    assert cluster.query("SELECT detail ->> 'reason' FROM audit WHERE action = 'manifest.evict'"
                         " AND detail ->> 'digest' = %s", index.digest) == [("age",)]
    local.registry().pull_image(f"{local.login}/old", "v1")
    cache.fetch("old", "v1", index)


def test_least_recently_used_are_evicted_down_to_80_percent(cluster, upstream):
    cache = AgingCache(cluster, upstream)
    images = [cache.add(f"app{number % 3}", f"v{number}") for number in range(10)]
    cache.wait_for_counts()
    order = [images[number] for number in (7, 2, 9, 0, 4, 1, 8, 3, 6, 5)]
    for hours, image in enumerate(reversed(order), 1):
        cache.age(f"{hours} hours", image)
    cache.update(max_size=int(11.5 * LAYER))  # 87% full
    cache.expect(*images)
    cache.update(max_size=int(10.5 * LAYER))
    cache.expect(*order[2:])
    ok(cluster.admin("PUT", f"orgs/{cache.org}/quota", {"size": 7 * LAYER}), 200)
    cache.expect(*order[5:])


def test_layers_shared_between_packages_do_not_end_eviction_early(cluster, upstream):
    cache = AgingCache(cluster, upstream)
    shared = [random_bytes(2 * LAYER)]
    images = [cache.add("a", "v1", shared), cache.add("b", "v1"), cache.add("b", "v2"),
              cache.add("c", "v1", [*shared, b"more"])]
    cache.wait_for_counts()
    for hours, image in enumerate(reversed(images), 1):
        cache.age(f"{hours} hours", image)
    cache.update(max_size=4 * LAYER)
    cache.expect(*images[2:])


def test_held_immutable_protected_and_recent_images_stay(cluster, upstream):
    cache = AgingCache(cluster, upstream)
    held = cache.fetch("app", "held", upstream.put_index("app", "held"))
    immutable, protected, recent, popular = (cache.add("app", tag) for tag in ("1.0", "stable", "recent", "popular"))
    cache.add("shared", "v1")
    ok(cache.owner.ask("PUT", cache.package("app") + "/holds/prod", {"digests": [held.children[0].digest]}), 200)
    ok(cache.owner.ask("PUT", cache.package("app") + "/retention", {"protect": ["stable"]}), 200)
    ok(cache.owner.ask("PUT", f"orgs/{cache.org}/retention", {"fixed_tags": ["*.*"]}), 200)
    ok(cache.owner.ask("PUT", cache.package("app") + "/visibility", {"visibility": "public"}), 200)
    member = Person(cluster).login
    enroll(cluster, cache.org, member)
    ok(cache.owner.ask("PUT", f"{cache.package('shared')}/access/users/{member}", {"role": "read"}), 200, 201, 204)
    cache.wait_for_counts()
    cluster.query(f"UPDATE download_version SET popular = true WHERE manifest_id IN ({VERSIONS})",
                  cache.org, [popular.digest], [popular.digest])
    cache.age("11 minutes")
    cache.age("-10 minutes", recent)
    cache.update(max_size=1)
    cache.expect(held, *held.children, immutable, protected, recent)
    cache.owner.get(cache.package("shared"))  # an empty package keeps its grants


def test_age_does_not_count_while_images_cannot_be_fetched_again(cluster, upstream):
    cache = AgingCache(cluster, upstream)
    image = cache.add("app", "v1")
    cache.wait_for_counts()
    cache.age("40 days")
    cache.update(keep_days=30, active=False)
    cache.expect(image)
    cache.update(keep_days=50, active=True)
    upstream.stop()
    wait_for("upstream counts as reachable", lambda: cache.client.manifest(f"{cache.org}/other", "v1").status_code
             and cache.status()["state"] == "unreachable", 60)
    cache.age("40 days")
    cache.expect(image)
    # After an outage of this registry, clients could not have pulled.
    cluster.query("UPDATE clock SET seen_at = now() - interval '2 days'")
    try:
        cluster.query("UPDATE remote SET state = 0 WHERE id = %s", cache.id)
        cache.expect(image)
    finally:
        cluster.query("UPDATE clock SET seen_at = now(), paused_until = DEFAULT")
    cache.expect()


def test_outage_suspends_max_size_until_the_cache_grows(cluster, upstream):
    cache = AgingCache(cluster, upstream, **upstream.login)
    images = [cache.add("app", f"v{number}") for number in range(4)]
    cache.wait_for_counts()
    for hours, image in enumerate(reversed(images), 1):
        cache.age(f"{hours} hours", image)
    # With a wrong password the state keeps failing, although public images are still fetched.
    cache.update(password="wrong")
    assert cache.test()["state"] == "unauthorized"
    cache.update(max_size=2 * LAYER)
    cache.expect(*images)
    wait_for("the size is not noted", lambda: cluster.query(
        "SELECT FROM cache_eviction WHERE remote_id = %s AND outage_size IS NOT NULL", cache.id), 60)
    images.append(cache.add("app", "large", [random_bytes(LAYER * 3 // 2)]))
    cache.expect(*images[2:])
    assert cache.status()["state"] == "unauthorized"
    ok(cluster.admin("PUT", f"orgs/{cache.org}/quota", {"size": LAYER * 7 // 2}), 200)
    cache.expect(*images[3:])
    cache.update(**upstream.login)
    cache.expect(images[4])


def test_expired_lookups_are_deleted(cluster, upstream):
    cache = AgingCache(cluster, upstream)
    cache.add("app", "v1")
    ok(cache.client.manifest(f"{cache.org}/app", "missing"), 404)
    assert len(cluster.query("UPDATE remote_ref SET checked_at = checked_at - interval '1 day', claimed_until = NULL"
                             " WHERE remote_id = %s RETURNING 1", cache.id)) >= 2
    cache.wait_for_scan()
    assert cluster.query("SELECT DISTINCT reference FROM remote_ref WHERE remote_id = %s", cache.id) == [("v1",)]


def test_eviction_during_pulls(cluster, upstream):
    cache = AgingCache(cluster, upstream, max_size=1)
    base, done = random_bytes(LAYER), threading.Event()
    images = [(f"app{number % 2}", f"v{number}") for number in range(4)]
    images = [(name, tag, upstream.put_image(name, tag, [base, random_bytes(LAYER)])) for name, tag in images]

    def pull(gateway):
        client = cache.owner.registry(gateway)
        while not done.is_set():
            for name, tag, image in images:
                assert ok(client.manifest(f"{cache.org}/{name}", tag), 200).content == image.manifest
                for layer, digest in zip(image.layers, image.layer_digests):
                    assert ok(client.blob(f"{cache.org}/{name}", digest), 200).content == layer

    def evict():
        """What the keeper would do if the pulls that it has not seen yet were the first ones in a long time."""
        cache.age("1 hour")
        cluster.query(f"DELETE FROM download WHERE manifest_id IN ({VERSIONS})", cache.org, None, None)
        cluster.query("UPDATE cache_eviction SET scan_time = '0' WHERE remote_id = %s", cache.id)
        return evicted_total(cluster) >= goal or any(future.done() for future in futures)

    goal = evicted_total(cluster) + 16
    with concurrent.futures.ThreadPoolExecutor() as pool:
        futures = [pool.submit(pull, gateway) for gateway in (1, 2)]
        try:
            wait_for("too few images are evicted", evict, 120)
        finally:
            done.set()
        for future in futures:
            future.result()
    assert_clean(cluster)
