"""Random sequences of pushes, moved tags, blocks, copies, replication, restores, eviction and time.

No blocked manifest is served or spread, no cached tag advances early, and every cached tag advances in the end.
A tag follows at once if upstream moves back to a good image that the tag has served.
No tag advances or returns to a withdrawn image, and a block by tag stops only an image that the operator was shown.
"""

import collections
import os
import random

import pytest

from harness.delay import DAY, DelayingCache
from harness.registry import ok
from harness.rules import Rule

SHARES_CLUSTER = "workers"
STEPS = int(os.environ.get("PACKHOUSE_TEST_STEPS", 60))
DELAYS = {"latest": 3 * DAY, "edge": 0}
WEIGHTS = {"move": 16, "move_back": 6, "withdraw": 3, "wait": 12, "release": 2, "block": 7, "block_tag": 6, "lift": 4,
           "roll_back": 4, "push": 7, "copy": 4, "replicate": 3, "delete": 2, "restore": 3, "evict": 1}
INCIDENT_WEIGHTS = {"move": 12, "move_back": 5, "withdraw": 2, "wait": 5, "block_tag": 6, "lift": 4, "roll_back": 1}


def digests(image, deep=True):
    """What a block can name. A cache knows the layers of an index only for the images that it has fetched."""
    return {image.digest, *image.layer_digests}.union(
        *(digests(child) if deep else {child.digest} for child in image.children))


class Tag:
    def __init__(self, name):
        self.name, self.delay = name, DELAYS[name]
        self.upstream = self.cached = self.released = None
        self.last = None  # the last digest that was cached, which eviction and pruning do not reset
        self.history, self.served = [], set()
        self.seen = {}  # digest: when a pull first found it upstream
        self.steady = None, 0  # the digest that all pulls have found upstream since that time
        self.observed, self.order = None, []  # what lookups have found upstream: last, and by first appearance
        self.withdrawn = set()  # the digests from which they have seen the tag return, until it points to them again
        self.once_withdrawn = set()
        self.excused = set()  # the digests that need not wait
        self.may_return = self.must_return = None  # the served digest to which upstream has moved back

    def observe(self, exact):
        """`exact`: nothing but this tag's history decides whether it follows a move back."""
        digest = self.upstream and self.upstream.digest
        if digest != self.observed:
            self.once_withdrawn |= self.withdrawn
            self.may_return = digest if digest in self.served - self.withdrawn else None
            earlier = self.order[:self.order.index(self.cached)] if self.cached in self.order else ()
            self.must_return = self.may_return if exact and digest in set(earlier) - self.once_withdrawn else None
            if digest in self.order:
                self.withdrawn |= set(self.order[self.order.index(digest):])
            elif digest:
                self.order.append(digest)
            else:
                self.withdrawn.add(self.observed)
            self.withdrawn.discard(digest)
            self.observed = digest


class Sequence:
    def __init__(self, cluster, upstream, seed):
        self.cluster, self.upstream, self.random = cluster, upstream, random.Random(seed)
        self.cache = DelayingCache(cluster, upstream, delay=DELAYS["latest"], delay_tags=["latest"], prune=True)
        self.work = Rule(cluster, upstream, "push", packages=["app"], active=False)
        self.replica = Rule(cluster, upstream, "pull", self.work.org, packages=["app"], active=False)
        self.bases = [self.random.randbytes(50) for _ in range(4)]
        self.tags, self.images, self.gone = [Tag(name) for name in DELAYS], {}, set()
        self.pushed, self.deleted, self.blocks = [], {}, set()  # blocks: (owner or None, digest)
        self.now, self.counts = 0, collections.Counter()
        self.exact = True  # no tag has taken an image of the other one, and nothing was evicted

    def new_image(self, side, tag):
        if self.random.random() < 0.3:
            image = side.put_index("app", tag, layers=[self.random.randbytes(50)])
        else:
            image = side.put_image("app", tag, [self.random.choice(self.bases), self.random.randbytes(50)])
        self.images[image.digest] = image
        return image

    def is_blocked(self, remote, image, deep=True):
        return any(owner in (None, remote) and digest in digests(image, deep) for owner, digest in self.blocks)

    def blocks_request(self, owner, method, path="", body=None):
        if owner is None:
            return self.cluster.admin(method, f"admin/policy/blocks{path}", body)
        return owner.owner.ask(method, f"orgs/{owner.org}/policy/blocks{path}", body)

    def pull(self, remote, name, reference):
        """Pulls all platforms as containerd would. Returns the digest that the reference resolves to, or None."""
        client, name = remote.owner.registry(self.random.choice((1, 2))), f"{remote.org}/{name}"
        head = client.call("HEAD", f"/v2/{name}/manifests/{reference}")
        if ok(head, 200, 403, 404).status_code != 200:
            assert client.manifest(name, reference).status_code == head.status_code
            return None
        image = self.images[head.headers["Docker-Content-Digest"]]
        for part, by in ((image, self.random.choice((reference, image.digest))),
                         *((child, child.digest) for child in image.children)):
            response = client.manifest(name, by)
            if response.status_code == 403:
                assert self.is_blocked(remote, image) and "blocked by" in response.text, response.text
                self.counts["refused"] += 1
                break
            assert ok(response, 200).content == part.manifest
            assert not self.is_blocked(remote, part, remote is not self.cache), f"{name} has served {part.digest}"
            for layer in part.layer_digests:
                ok(client.blob(name, layer), 200)
        else:
            assert not self.is_blocked(remote, image)
        return image.digest

    def cached(self, tag):
        return self.cache.owner.ask("GET", self.cache.tag_path(tag.name)).json().get("digest")

    def look_up(self, tag):
        """A pull or an operator's request asks upstream about the tag."""
        newest = tag.upstream and tag.upstream.digest
        if tag.steady[0] != newest:
            tag.steady = newest, self.now
        if newest in (None, tag.cached):
            tag.seen = {digest: at for digest, at in tag.seen.items()
                        if newest is None and self.is_blocked(self.cache, self.images[digest])}
        else:
            tag.seen.setdefault(newest, self.now)
        tag.observe(self.exact and newest and not self.is_blocked(self.cache, tag.upstream))
        tag.excused |= {tag.released, tag.may_return}  # also after upstream has moved on
        if tag.released != newest or tag.cached == newest:
            tag.released = None
        if tag.cached == newest:
            tag.may_return = tag.must_return = None
        return newest

    def pull_cached(self, tag):
        newest = self.look_up(tag)
        served, before, tag.cached = self.pull(self.cache, "app", tag.name), tag.cached, self.cached(tag)
        if not before and not tag.cached:  # the cache need not record a tag that it does not store
            self.exact &= not tag.order
            tag.observed, tag.order, tag.withdrawn = None, [], set()
        tag.served.add(tag.cached)
        assert served in tag.served or not tag.cached
        last, tag.last = before or tag.last, tag.cached or before or tag.last
        if (before or tag.delay and last) and tag.cached not in (last, None):
            image = self.images[tag.cached]
            if self.now - tag.seen.pop(tag.cached) < tag.delay:
                assert tag.cached in tag.excused, "early"
                self.counts["followed back"] += newest == tag.may_return
            tag.excused.discard(tag.cached)
            assert tag.cached not in self.gone | tag.withdrawn, "withdrawn"
            assert not self.is_blocked(self.cache, image, deep=False)
            self.counts[f"{tag.name} advanced"] += 1
        elif before and not tag.cached:
            assert newest is None and self.now - tag.steady[1] >= tag.delay, "pruned early"
            self.counts["pruned"] += 1
        if newest and not self.is_blocked(self.cache, tag.upstream):
            if self.now - tag.steady[1] >= tag.delay or newest in (tag.released, tag.must_return):
                assert served == tag.cached == newest, "late"
            self.counts["held"] += tag.cached != newest
        if tag.cached == newest:
            tag.released = tag.may_return = tag.must_return = None

    def move(self):
        tag = self.random.choice(self.tags + self.tags[:1])
        tag.upstream = self.new_image(self.upstream, tag.name)
        tag.history.append(tag.upstream)

    def move_back(self):
        """To any earlier image, sometimes one of the other tag."""
        tag = self.random.choice(self.tags + self.tags[:1])
        source = self.random.choice(self.tags + [tag] * 4)
        if images := [image for image in source.history if image.digest not in self.gone]:
            tag.upstream = self.random.choice(images)
            self.exact &= source is tag
            self.cache.point(tag.upstream, tag.name)

    def withdraw(self):
        tag = self.random.choice(self.tags)
        if images := [image for image in tag.history[-3:] if image.digest not in self.gone]:
            image = self.random.choice(images)
            self.cache.withdraw(image)
            self.gone.add(image.digest)
            for one in self.tags:
                one.upstream = None if one.upstream is image else one.upstream

    def wait(self, seconds=None):
        seconds = seconds or self.random.choice((DAY // 8, DAY, 2 * DAY, 3 * DAY))
        self.cache.pass_time(seconds)
        self.now += seconds

    def release(self):
        tag = self.tags[0]
        if tag.upstream:
            response = self.cache.owner.ask("POST", self.cache.tag_path() + "/release", {"digest": tag.upstream.digest})
            if tag.cached:
                self.look_up(tag)
            if ok(response, 200, 404, 409).status_code == 200:
                tag.released = tag.upstream.digest

    def block(self):
        if self.images:
            image = self.random.choice(list(self.images.values())[-4:])
            owners = (self.work, self.replica) if image in self.pushed else (self.cache,)
            digest = self.random.choice([image.digest, *image.layer_digests, *(
                digest for child in image.children for digest in (child.digest, *child.layer_digests))])
            owner = self.random.choice((None, *owners))
            ok(self.blocks_request(owner, "POST", body={"images": [digest], "reason": "by the model"}), 200)
            self.blocks.add((owner, digest))

    def lift(self):
        if self.blocks:
            block = self.random.choice(sorted(self.blocks, key=lambda one: (one[1], one[0].org if one[0] else "")))
            ok(self.blocks_request(block[0], "DELETE", f"/{block[1]}"), 204)
            self.blocks.remove(block)

    def block_tag(self):
        """Blocks the tag as an advisory names it. If that is ambiguous, blocks one of the candidates."""
        tag = self.random.choice(self.tags + self.tags[1:])
        name, before = f"{self.cache.org}/app:{tag.name}", self.cached(tag)
        if not before:
            return
        preview = self.cache.preview(name)
        shown = {one["digest"]: one["state"] for entry in preview["ambiguous"] for one in entry["candidates"]}
        asked = {name, *(one["tag"] for package in preview["packages"] for one in package["revertible"])}
        for one in self.tags:
            if f"{self.cache.org}/app:{one.name}" in asked:
                self.look_up(one)
        assert set(tag.order) - {before} <= set(shown), "a candidate is missing"
        assert not {digest for digest, state in shown.items() if state == "former"} & tag.withdrawn
        if shown:
            ok(self.cache.try_block(name, revert=[name]), 422)
            assert shown[before] == "current" and self.cached(tag) == before
        digest = self.random.choice([before] * max(len(shown), 1) + list(shown))
        result = ok(self.cache.try_block(digest if shown else name, revert=[name]), 200).json()
        self.blocks.add((self.cache, digest))
        assert {one["digest"] for one in self.cache.owner.get(f"orgs/{self.cache.org}/policy/blocks?per_page=100")} == {
            blocked for owner, blocked in self.blocks if owner is self.cache}
        self.counts["ambiguous" if shown else "blocked by tag"] += 1
        self.check_return(tag, result["reverted"][0]["digest"])

    def check_return(self, tag, digest):
        """A request has asked upstream about the tag, and has tried to return it."""
        self.look_up(tag)
        if digest:
            assert self.is_blocked(self.cache, self.images[tag.cached])
            assert digest in tag.served and not self.is_blocked(self.cache, self.images[digest], False)
            assert digest not in self.gone | tag.withdrawn, "returned to a withdrawn image"
            assert not {digest, tag.cached} <= set(tag.order[tag.order.index(tag.cached):]
                                                   if tag.cached in tag.order else ()), "returned to a later image"
            tag.seen[tag.cached], tag.steady, tag.cached = self.now, (None, self.now), digest
            self.counts["rolled back"] += 1

    def roll_back(self):
        for tag in self.tags:
            response = self.cache.owner.ask("POST", self.cache.tag_path(tag.name) + "/rollback")
            if ok(response, 200, 404, 409).status_code != 404 and tag.cached:
                self.check_return(tag, response.json().get("digest"))

    def push(self):
        self.pushed.append(self.new_image(self.work.here, f"v{len(self.pushed)}"))

    def version(self):
        """A random live version of the package that receives pushes: its image and its REST path."""
        path = f"orgs/{self.work.org}/packages/container/app/versions"
        if images := [image for image in self.pushed[-4:] if image.digest not in self.deleted]:
            image = self.random.choice(images)
            return image, f"{path}/{self.work.owner.get(f'{path}?digest={image.digest}')[0]['id']}"
        return None, None

    def copy(self):
        image, path = self.version()
        if image:
            response = self.work.owner.ask("POST", path + "/copy", {"package": f"{self.work.org}/copy", "tag": "v"})
            ok(response, 403 if self.is_blocked(self.work, image) else 201)
            self.counts[f"copy {response.status_code}"] += 1

    def replicate(self):
        for rule in self.work, self.replica:
            before = rule.target.tags("app")
            rule.update(active=True)
            rule.run()
            rule.update(active=False)
            after = rule.target.tags("app")
            for tag in rule.source.tags("app") - before:
                assert (tag in after) != self.is_blocked(rule, self.pushed[int(tag[1:])]), tag
                self.counts["replicated" if tag in after else "not replicated"] += 1

    def delete(self):
        image, path = self.version()
        if image and len(self.pushed) - len(self.deleted) > 1:
            self.work.owner.do("DELETE", path)
            self.deleted[image.digest] = path

    def restore(self):
        if self.deleted:
            self.work.owner.do("POST", self.deleted.popitem()[1] + "/restore")
            self.counts["restored"] += 1

    def evict(self):
        kept = {digest for digest in self.cache.stored()
                if digest in self.images and self.is_blocked(self.cache, self.images[digest], deep=False)}
        kept |= {tag.cached for tag in self.tags if tag.cached and tag.upstream and tag.steady[0] == tag.upstream.digest
                 and tag.steady[0] != tag.cached and not tag.released and not tag.may_return
                 and self.now - tag.seen[tag.steady[0]] < tag.delay}
        before = self.cache.stored()
        self.cache.evict()
        self.exact = False
        assert kept <= self.cache.stored()
        self.counts["evicted"] += len(before - self.cache.stored())
        for tag in self.tags:
            tag.cached, tag.must_return = self.cached(tag), None

    def check(self):
        for tag in self.tags:
            if self.random.random() < 0.8:
                self.pull_cached(tag)
        if self.pushed:
            number = self.random.randrange(max(len(self.pushed) - 4, 0), len(self.pushed))
            self.pull(*self.random.choice(((self.work, "app", f"v{number}"), (self.work, "copy", "v"),
                                           (self.replica, "app", self.pushed[number].digest))))

    def run(self, weights, steps):
        try:
            for step in self.random.choices(list(weights), list(weights.values()), k=steps):
                print(step, end=" ")
                getattr(self, step)()
                self.check()
        finally:
            while self.blocks:
                self.lift()
        for _ in range(2):
            for tag in self.tags:
                self.pull_cached(tag)
            self.wait(DELAYS["latest"])
        assert [tag.cached for tag in self.tags] == [tag.upstream and tag.upstream.digest for tag in self.tags]
        print(f"\noccurred: {dict(+self.counts)}")


def seeds(count, in_full_run):
    return pytest.mark.parametrize("seed", [
        pytest.param(seed, marks=() if seed in in_full_run else pytest.mark.large) for seed in range(1, count + 1)])


@seeds(20, in_full_run=[3])
def test_blocks_and_delays_hold(cluster, upstream, seed):
    Sequence(cluster, upstream, seed).run(WEIGHTS, STEPS)


@seeds(30, in_full_run=[1])
def test_incidents_never_serve_a_withdrawn_image(cluster, upstream, seed):
    Sequence(cluster, upstream, seed).run(INCIDENT_WEIGHTS, STEPS * 2 // 3)
