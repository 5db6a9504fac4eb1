"""A package serves the blobs of its live, unblocked versions, and no other that a version has used."""

import collections
import json
import os
import random

import pytest

from harness.bucket import wait_until_stored
from harness.cluster import free_ports
from harness.image import layer_of
from harness.people import Person
from harness.registry import INDEX, digest_of, ok, random_bytes
from harness.rules import Side
from harness.run import SEED, wait_for
from harness.standbys import first_server
from harness.upstream import Cache, Upstream

STEPS = int(os.environ.get("PACKHOUSE_TEST_STEPS", 25))
WEIGHTS = {"push": 4, "delete": 6, "restore": 2, "purge": 3, "block": 3, "lift": 2, "copy": 2, "mount": 1, "upload": 2}
REDIRECTED = layer_of({"large": bytes(1 << 20)})
ON_STANDBY = 'packhouse_gateway_database_lookups_total{server="standby"}'


@pytest.fixture(scope="module")
def cluster(start_cluster, start_store):
    """Lookups go to a read standby, and large blobs are redirected to a bucket."""
    store = start_store("mock")
    made = start_cluster(storage=1, workers=1, settings={
        **store.settings("primary", redirect="all", public_endpoint=f"http://localhost:{store.port}"),
        "gateway.remote_networks": "127.0.0.1"})
    primary = first_server(made)
    standby = primary.standby(free_ports(1))
    url = made.env["PACKHOUSE_DATABASE_URL"].replace(f":{primary.port}/", f":{standby.port}/")
    made.restart("gateway-1", environment=[f"PACKHOUSE_DATABASE_READ_URLS={url}"])
    yield made
    standby.control("stop", "--mode=immediate")
    made.stop()


@pytest.fixture(scope="module")
def upstream(tmp_path_factory):
    made = Upstream(tmp_path_factory.mktemp("upstream"))
    yield made
    made.close()


def blobs_of(image):
    return {digest_of(blob): blob for blob in (image.config, *image.layers)} if image.config else {}


class Package:
    """A public package. `versions` has the ID of each version that was not purged."""

    def __init__(self, owner, org, name):
        self.owner, self.client, self.org = owner, owner.registry(), org
        self.name, self.path = f"{org}/{name}", f"orgs/{org}/packages/container/{name}"
        self.versions, self.deleted, self.used, self.unused = {}, set(), set(), set()

    def publish(self):
        ok(self.owner.ask("PUT", self.path + "/visibility", {"visibility": "public"}), 200)

    def note(self, image):
        """Records that the package has the image now."""
        listed = {one["name"]: one["id"] for one in self.owner.get(f"{self.path}/versions?per_page=100")}
        for part in (*image.children, image):
            if part.digest in listed:
                self.versions[part.digest] = f"{self.path}/versions/{listed[part.digest]}"
                self.deleted.discard(part.digest)
                self.used |= set(blobs_of(part))

    def push(self, image):
        """As clients do: only what HEAD does not find is uploaded."""
        for part in (*image.children, image):
            for digest, blob in blobs_of(part).items():
                if not self.client.has_blob(self.name, digest):
                    self.client.push_blob(self.name, blob)
                    assert self.client.has_blob(self.name, digest)
            ok(self.client.put_manifest(self.name, part.digest, part.manifest, part.media), 201)
        self.note(image)

    def delete(self, image):
        ok(self.owner.ask("DELETE", self.versions[image.digest] + "?force=true"), 204)
        self.deleted.add(image.digest)

    def purge(self, image):
        return self.owner.ask("POST", self.versions[image.digest] + "/purge?force=true")

    def block(self, digest):
        self.owner.do("PUT", f"orgs/{self.org}/policy/blocks/{digest}", {"reason": "leak"})


class Cached(Package):
    def push(self, image):
        for part in (image, *image.children):
            if ok(self.client.manifest(self.name, part.digest), 200, 403).ok:
                for digest in blobs_of(part):
                    ok(self.client.blob(self.name, digest), 200)
                    wait_for("the blob is not stored", lambda: self.owner.ask(  # noqa: B023
                        "HEAD", f"{self.path}/blobs/{digest}").ok)  # noqa: B023
        self.note(image)


class Sequence:
    def __init__(self, cluster, upstream, seed):
        self.cluster, self.upstream, self.random = cluster, upstream, random.Random(seed)
        cache, self.reader = Cache(cluster, upstream, **upstream.login), Person(cluster)
        owner, self.mirror = cache.owner, f"{cache.org}.example.org"
        cluster.new_organization(org := f"{owner.login}-org", owner.login)
        self.own = [Package(owner, org, "app"), Package(owner, org, "release")]
        self.cache = Cached(owner, cache.org, "app")
        self.packages, self.blocks, self.counts = [*self.own, self.cache], [], collections.Counter()
        self.callers = self.reader.registry(), cluster.anonymous()
        base = layer_of({"base": random_bytes(9)})
        self.images = [upstream.put_image("app", None, [layer, layer_of({"own": random_bytes(9)})])
                       for layer in (base, base, REDIRECTED)]
        self.images.append(upstream.put_manifest("app", None, INDEX, {"manifests": [self.images[0].descriptor]},
                                                 children=self.images[:1]))
        self.blobs = {digest: blob for image in self.images for digest, blob in blobs_of(image).items()}
        self.layers = {digest for image in self.images for digest in image.layer_digests}
        for package in self.packages:
            for image in self.images[2:]:
                package.push(image)
            package.publish()
        wait_until_stored(cluster, digest_of(REDIRECTED))
        ok(cluster.admin("PUT", f"admin/mirrors/{self.mirror}", {"organization": cache.org}), 200, 201)
        wait_for("the mirror is not served", lambda: self.callers[1].call(
            "HEAD", f"/v2/app/manifests/{self.images[2].digest}?ns={self.mirror}").ok)

    def pick(self, deleted, packages=None):
        found = [(package, image) for package in packages or self.packages for image in self.images
                 if image.digest in package.versions and (image.digest in package.deleted) == deleted]
        return self.random.choice(found) if found else (None, None)

    # Each step returns the package that it has changed, or None if it was not possible.

    def push(self):
        package = self.random.choice(self.packages)
        package.push(self.random.choice(self.images))
        return package

    def delete(self):
        package, image = self.pick(deleted=False)
        if package:
            package.delete(image)
        return package

    def restore(self):
        package, image = self.pick(deleted=True)
        if package:
            ok(package.owner.ask("POST", package.versions[image.digest] + "/restore"), 204)
            package.note(image)
        return package

    def purge(self):
        package, image = self.pick(deleted=True)
        if package and ok(package.purge(image), 204, 409).ok:  # an index may list it
            del package.versions[image.digest]
            return package
        return None

    def block(self):
        package, image = self.pick(deleted=False)
        digest = image and self.random.choice([image.digest, image.digest, *image.layer_digests])
        if not image or (package.org, digest) in self.blocks:
            return None
        package.block(digest)
        self.blocks.append((package.org, digest))
        return package

    def lift(self):
        if not self.blocks:
            return None
        org, digest = self.blocks.pop(0)
        self.cache.owner.do("DELETE", f"orgs/{org}/policy/blocks/{digest}")
        return next(one for one in self.packages if one.org == org)

    def copy(self):
        (source, image), target = self.pick(False, self.own[:1]), self.own[1]
        if not source or not ok(source.owner.ask("POST", source.versions[image.digest] + "/copy",
                                                 {"package": target.name}), 200, 201, 403).ok:
            return None
        target.note(image)
        return target

    def mount(self):
        source, target = self.random.sample(self.own, 2)
        digest = self.random.choice(sorted(source.used))
        if not self.mounts(target.client, target.name, source, digest):
            return None
        target.unused.add(digest)
        return target

    def upload(self):
        package, digest = self.random.choice(self.own), self.random.choice(sorted(self.blobs))
        package.client.push_blob(package.name, self.blobs[digest])
        assert package.client.has_blob(package.name, digest)
        package.unused.add(digest)
        return package

    @staticmethod
    def mounts(client, name, source, digest):
        response = ok(client.call("POST", f"/v2/{name}/blobs/uploads/?mount={digest}&from={source.name}"), 201, 202)
        if response.status_code == 202:
            client.call("DELETE", response.headers["Location"])
        return response.status_code == 201

    def routes(self, package, digest):
        blob, rest = f"/v2/{package.name}/blobs/{digest}", f"/api/v3/{package.path}/blobs/{digest}"
        yield from (("GET", blob), ("HEAD", blob), ("GET", rest))
        if digest in self.layers:
            yield from (("GET", f"{rest}/files"), ("GET", f"{rest}/files/0"))
        if package is self.cache:
            yield "GET", f"/v2/app/blobs/{digest}?ns={self.mirror}"

    def live_blobs(self, package):
        """Other tests check which manifests are served. Here, HEAD and the REST API must agree with GET."""
        live = set()
        for image in self.images:
            path = f"/v2/{package.name}/manifests/{image.digest}"
            status = ok(self.callers[1].call("GET", path), 200, 403, 404).status_code
            assert self.callers[0].call("HEAD", path).status_code == status
            if status == 200:
                live |= set(blobs_of(image))
                self.counts["deferred"] += image.digest in package.deleted
            if image.config and image.digest in set(package.versions) - package.deleted:
                contents = self.reader.get(package.versions[image.digest] + "/contents")
                assert (contents["config"] is not None) == (status == 200)
        return live

    def check(self, package):
        live = self.live_blobs(package)
        for digest in sorted(package.used | package.unused):
            expected = digest in live or digest not in package.used and (package.org, digest) not in self.blocks
            for caller in self.callers:
                for method, path in self.routes(package, digest):
                    response = caller.call(method, path, allow_redirects=False)
                    self.counts[ok(response, *((200, 307) if expected else (403, 404))).status_code] += 1
            assert self.mounts(self.callers[0], f"{self.reader.login}/mine", package, digest) == expected

    def run(self):
        """Steps are drawn like cards, so that all kinds occur. One that is not possible yet is put back once."""
        cards = list(collections.Counter(WEIGHTS).elements())
        steps = [step for _ in range(0, STEPS, len(cards)) for step in self.random.sample(cards, len(cards))]
        drawn = len(steps)
        for number, step in enumerate(steps):
            changed = getattr(self, step)()
            print(step, changed and changed.name)
            if not changed:
                steps += [step] * (number < drawn)
                continue
            with self.upstream.fault("/v2/app/", status=404):  # the cache can serve only what it has stored
                for package in self.packages:
                    if package is changed or step in ("block", "lift") and package.org == changed.org:
                        self.check(package)
            self.cluster.query("DELETE FROM remote_ref WHERE manifest_id IS NULL")  # forgets those responses


@pytest.mark.parametrize("seed", [SEED, *(pytest.param(f"{SEED}.{n}", marks=pytest.mark.large) for n in range(9))])
def test_bytes_follow_versions(cluster, upstream, seed):
    sequence = Sequence(cluster, upstream, seed)
    sequence.run()
    print(f"occurred: {dict(+sequence.counts)}")
    assert all(sequence.counts[status] for status in (200, 307, 403, 404)) and cluster.metrics()[ON_STANDBY] > 0


@pytest.fixture
def app(cluster):
    """Has one image, `.image`, whose only layer is `.layer`."""
    owner = Person(cluster)
    cluster.new_organization(org := f"{owner.login}-org", owner.login)
    made = Package(owner, org, "app")
    made.side = Side(made.client, org)
    made.image = made.side.put_image("app", None)
    made.layer = made.image.layer_digests[0]
    made.note(made.image)
    made.publish()
    made.read = lambda: [cluster.anonymous().blob(made.name, made.layer).status_code for _ in range(3)]
    return made


def test_purge_unlinks_the_layer_until_it_is_uploaded_again(app):
    app.delete(app.image)
    assert not app.client.has_blob(app.name, app.layer)
    ok(app.purge(app.image), 204)
    assert "MANIFEST_BLOB_UNKNOWN" in app.client.put_manifest(app.name, "1", app.image.manifest).text
    app.client.push_blob(app.name, app.image.layers[0])
    ok(app.client.blob(app.name, app.layer), 200)
    assert app.read() == [404] * 3
    app.push(app.image)
    assert app.read() == [200] * 3


def test_push_that_has_found_a_layer_survives_its_purge(app):
    assert all(app.client.has_blob(app.name, digest) for digest in blobs_of(app.image))
    app.delete(app.image)
    ok(app.purge(app.image), 204)
    assert app.read() == [404] * 3
    ok(app.client.put_manifest(app.name, "1", app.image.manifest), 201)
    assert app.read() == [200] * 3


def test_only_an_admin_inspects_a_blocked_layer(app):
    index = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": [app.image.descriptor]}).encode()
    app.block(digest_of(index))
    assert app.read() == [200] * 3  # the gateway remembers this
    ok(app.client.put_manifest(app.name, "1", index, INDEX), 201)
    assert app.read() == [403] * 3
    assert "leak" in ok(app.client.blob(app.name, app.layer), 403).text
    assert app.client.has_blob(app.name, app.layer)
    ok(app.owner.ask("GET", f"{app.path}/blobs/{app.layer}/files/0"), 200)
    version = app.versions[app.image.digest]
    assert app.owner.get(version + "/contents")["config"]
    app.note(other := app.side.put_image("app", None))
    changes = f"{version}/file-changes?base={app.versions[other.digest].rpartition('/')[2]}"
    assert '"code":"blocked"' in Person(app.owner.cluster).ask("GET", changes).text
    assert '"type":"end"' in app.owner.ask("GET", changes).text


@pytest.mark.parametrize("actions, status", [("pull", 403), ("pull,push", 200), ("delete", 200)])
def test_head_of_a_blocked_manifest_needs_a_token_for_pushing_or_deleting(cluster, app, actions, status):
    app.block(app.image.digest)
    token = ok(app.client.call("GET", f"/token?scope=repository:{app.name}:pull,{actions}"), 200).json()["token"]
    ok(cluster.anonymous().call("HEAD", f"/v2/{app.name}/manifests/{app.image.digest}",
                                headers={"Authorization": f"Bearer {token}"}), status)


def test_cache_refuses_the_layers_of_a_blocked_image_unless_it_relays_another(cluster, upstream):
    cache, base = Cache(cluster, upstream, **upstream.login), random_bytes(100)
    bad, fix = (upstream.put_image("relayed", tag, [base, 100]) for tag in ("bad", "fix"))
    package = Cached(cache.owner, cache.org, "relayed")
    with upstream.fault(bad.layer_digests[1], status=404):
        ok(package.client.manifest(package.name, "bad"), 200)
        ok(package.client.blob(package.name, digest_of(base)), 200)
        package.block(bad.digest)
    for digest in bad.layer_digests:
        ok(package.client.blob(package.name, digest), 403)
    cache.set_quota(1)
    assert package.client.pull_image(package.name, "fix")[0] == fix.manifest


def test_layer_that_many_versions_share_follows_the_last_one(cluster, app):
    """With this many, the keeper's count replaces the search."""
    cluster.query("""WITH added AS (INSERT INTO manifest (package_id, algorithm, digest, kind, media_type, size,
                pushed_by, bytes, variety, deleted_at)
            SELECT package_id, 1, sha256(int8send(n)), kind, media_type, 2, pushed_by, '{}', variety, now()
            FROM manifest, generate_series(1, 200) n WHERE digest = digest_bytes(%s) RETURNING id, package_id)
        INSERT INTO manifest_blob SELECT id, package_id, 1, digest_bytes(%s) FROM added""",
                  app.image.digest, app.layer)
    app.delete(app.image)
    wait_for("the keeper has not counted the layer", lambda: cluster.query(
        "SELECT FROM package_blob WHERE digest = digest_bytes(%s) AND counted_for = 0", app.layer))
    assert app.read() == [404] * 3
    ok(app.owner.ask("POST", app.versions[app.image.digest] + "/restore"), 204)
    assert app.read() == [200] * 3
