"""A cached tag stays on its stored image while the new one is delayed or blocked. Time passes in the stored rows."""

import contextlib
import json
from pathlib import Path

import pytest

from harness.client import new_shell  # noqa: F401
from harness.delay import DAY, PACKAGES, DelayingCache
from harness.people import Person, refused
from harness.registry import digest_of, ok, random_bytes
from harness.run import wait_for

SHARES_CLUSTER = "workers"
CHANGES = Path(__file__).resolve().parents[2] / "metadb/schema/changes"


@pytest.fixture
def cache(cluster, upstream):
    return DelayingCache(cluster, upstream, delay="3d")


def test_moved_tag_waits_on_every_gateway_and_says_so(cache, upstream):
    cache.update(max_age=30 * DAY)
    old = cache.move()
    new = upstream.put_image("app", "latest")
    ok(cache.owner.ask("POST", cache.path + "/runs", {}), 202)
    assert cache.served() == old.digest
    [waiting] = cache.waiting()
    assert (waiting["digest"], waiting["blocked"]) == (new.digest, False)
    checks = upstream.count("HEAD")
    for gateway in (1, 2) * 3:
        for method in "HEAD", "GET":
            headers = ok(cache.get(gateway=gateway, method=method), 200).headers
            assert (headers["Docker-Content-Digest"], headers["X-Packhouse-Cache"]) == (old.digest, "delayed")
            assert f"{new.digest}, which the cache delays until {waiting['until']}" in headers["Warning"]
    assert (upstream.count("HEAD"), upstream.count(None, new.digest)) == (checks, 0)
    assert cache.served(new.digest) == new.digest
    cache.pass_time(3 * DAY - 600)
    assert cache.served() == old.digest
    cache.pass_time(600)  # long before max_age
    assert (cache.served(), cache.waiting()) == (new.digest, [])
    assert "Warning" not in cache.get().headers


def test_tag_that_moves_daily_advances_daily(cache):
    images = [cache.move()]
    for day in range(6):
        images.append(cache.move())
        assert cache.served() == images[max(day - 2, 0)].digest
        cache.pass_time(DAY)
    assert [one["digest"] for one in cache.waiting()] == [image.digest for image in images[:3:-1]]


@pytest.mark.parametrize("how", ["deleted", "tag returned", "tag deleted"])
def test_withdrawn_image_is_never_promoted(cache, upstream, how):
    cache.update(prune=True)
    good, bad = cache.move(), cache.move()
    cache.pass_time(DAY)
    if how == "tag returned":
        cache.point(good)
        cache.served()
    elif how == "tag deleted":
        with upstream.fault("/manifests/latest", status=404):
            assert cache.served() == good.digest
    fixed = cache.move()
    if how == "deleted":
        cache.withdraw(bad)
    cache.pass_time(2 * DAY)
    assert (cache.served(), [one["digest"] for one in cache.waiting()]) == (good.digest, [fixed.digest])
    cache.pass_time(DAY)
    assert cache.served() == fixed.digest


@pytest.mark.parametrize("known_as", ["1.0", "digest"])
def test_move_back_to_any_known_image_withdraws_the_waiting_one(cache, upstream, known_as):
    old = upstream.put_image("app", None) if known_as == "digest" else cache.move(known_as)
    cache.served(old.digest)
    held = cache.move()
    cache.pass_time(3 * DAY)
    assert cache.served() == held.digest
    cache.move()
    cache.pass_time(DAY)
    cache.point(old)
    cache.served()
    cache.pass_time(2 * DAY)
    assert (cache.served(), [one["digest"] for one in cache.waiting()]) == (held.digest, [old.digest])


@pytest.mark.parametrize("seen_by", ["pull", "preview"])
def test_tag_follows_at_once_when_upstream_returns_to_an_image_that_it_has_served(cache, seen_by):
    good, skipped, bad = cache.move(), cache.move(), cache.move()
    cache.pass_time(3 * DAY)
    assert cache.served() == bad.digest
    cache.served(skipped.digest)
    cache.point(skipped)
    assert cache.served() == bad.digest
    cache.move()
    cache.point(good)
    if seen_by == "preview":
        assert (good.digest, "waiting") in cache.candidates()
    assert (cache.served(), cache.served(gateway=2), cache.waiting()) == (good.digest, good.digest, [])
    cache.point(bad)
    assert cache.served() == good.digest


@pytest.mark.parametrize("how", ["tag deleted", "tag returned"])
def test_return_to_a_withdrawn_image_waits(cache, upstream, how):
    cache.update(delay=0)
    good, bad = cache.move(), cache.move()
    if how == "tag deleted":
        with upstream.fault("/manifests/latest", status=404):
            cache.served()
    else:
        cache.point(good)
        cache.served()
    fixed = cache.move()
    cache.update(delay=DAY)
    cache.point(bad)
    assert cache.served() == cache.served() == fixed.digest


@pytest.mark.parametrize("route", ["preview", "add", "ambiguous before"])
@pytest.mark.parametrize("delay", [0, DAY])
def test_upstream_is_asked_before_a_tag_is_blocked(cache, upstream, route, delay):
    cache.update(delay=delay)
    name, good = f"{cache.org}/app:latest", cache.move()
    if route == "ambiguous before":
        cache.move()
    bad = upstream.put_image("app", "latest")
    if route == "preview":
        assert cache.candidates() == [(bad.digest, "waiting"), (good.digest, "current")]
        cache.point(good)
        assert cache.candidates() == [(good.digest, "current"), (bad.digest, "withdrawn")]
    else:
        message = ok(cache.try_block(name, revert=[name]), 422).text
        assert good.digest in message and bad.digest in message
    assert cache.served(good.digest) == good.digest
    if not delay:
        cache.served()
        assert cache.waiting() == []


@pytest.mark.parametrize("outage", [{"status": 503}, {"hang": True}])
def test_outage_of_upstream_does_not_prevent_a_block_by_tag(cache, upstream, outage):
    image = cache.move()
    with upstream.fault("/manifests/", **outage):
        assert ok(cache.try_block(f"{cache.org}/app:latest"), 200).json()["digests"] == [image.digest]


def test_line_that_names_different_images_in_two_caches_is_ambiguous(cluster, cache, upstream):
    def preview():
        return ok(cluster.admin("POST", "admin/policy/blocks/preview", {"images": [name]}), 200).json()

    tag, other = cache.org, DelayingCache(cluster, upstream)
    name, old = f"{upstream.url}/app:{tag}", cache.move(tag)
    other.served(tag)
    assert preview()["digests"] == [old.digest]
    other.owner.do("DELETE", f"orgs/{other.org}/packages/container/app")
    new = other.move(tag)
    with upstream.fault("/manifests/", status=503):
        result = preview()
    [entry] = result["ambiguous"]
    assert (result["digests"], [one["digest"] for one in entry["candidates"]]) == ([], [new.digest, old.digest])


def test_preview_names_the_image_to_which_the_tag_would_return_now(cache):
    cache.update(delay=0)
    first, _, bad = cache.move(), cache.move(), cache.move()
    cache.point(first)
    assert cache.preview(bad.digest)["packages"][0]["revertible"][0]["digest"] == first.digest


def test_tag_that_follows_another_one_advances(cache):
    cache.update(delay_tags=["latest"])
    cache.move()
    images = [cache.move("edge") for _ in range(2)]
    for image in images:
        cache.point(image)
        cache.served()
        cache.pass_time(2 * DAY)
    assert cache.served() == images[0].digest


@pytest.mark.parametrize("delay", [0, DAY])
def test_tag_that_has_moved_is_blocked_only_by_a_digest(cache, delay):
    cache.update(delay=delay)
    name, good, other = f"{cache.org}/app:latest", cache.move(), cache.move("other")
    assert cache.preview(name)["digests"] == [good.digest]
    bad = cache.move()
    assert cache.candidates() == ([(bad.digest, "waiting"), (good.digest, "current")] if delay else
                                  [(bad.digest, "current"), (good.digest, "former")])
    cache.point(good)
    cache.served()
    assert cache.candidates() == [(good.digest, "current"), (bad.digest, "withdrawn")]
    message = ok(cache.try_block(name, revert=[name]), 422).text
    assert good.digest in message and bad.digest in message
    result = ok(cache.try_block(name, f"{cache.org}/app:other", f"- {name}", revert=[name]), 200).json()
    assert result["digests"] == [one["digest"] for one in result["sources"]] == [other.digest]
    [entry] = result["ambiguous"]
    assert (entry["line"], entry["tag"]) == (name, name)
    assert [(one["until"] is None, one["blocked"]) for one in entry["candidates"]] == [(True, False), (False, False)]
    assert cache.served() == good.digest
    cache.age_history(31)
    assert cache.preview(name)["digests"] == [good.digest]


def test_repeated_block_of_a_tag_spares_the_image_to_which_it_has_returned(cache):
    cache.update(delay=0)
    name, good, bad = f"{cache.org}/app:latest", cache.move(), cache.move()
    wait_for("the pull is not recorded", lambda: [cache.owner.login] == [
        one["account"] for one in cache.preview(name)["ambiguous"][0]["candidates"][0]["pullers"]], 60)
    cache.age_history(31)
    result = ok(cache.try_block(name, revert=[f"{name}-unknown", name]), 200).json()
    assert result["digests"] == [bad.digest]
    assert [one["digest"] for one in result["reverted"]] == [None, good.digest]
    ok(cache.try_block(name, revert=[name]), 422)
    cache.point(good)
    assert cache.served() == good.digest
    cache.age_history(31)
    assert ok(cache.try_block(name, revert=[name]), 200).json()["digests"] == [bad.digest]


@pytest.mark.parametrize("how", ["tag returned", "tag deleted", "later than the blocked image"])
def test_tag_never_returns_to_a_withdrawn_image(cache, upstream, how):
    cache.update(delay=0)
    name, first, second, bad = f"{cache.org}/app:latest", cache.move(), cache.move(), cache.move()
    if how == "tag deleted":
        with upstream.fault("/manifests/latest", status=404):
            cache.served()
    else:
        cache.point(second)
        cache.served()
    blocked = [second] if how == "later than the blocked image" else [second, cache.move()]
    cache.block(*(image.digest for image in blocked))
    assert cache.preview(blocked[-1].digest)["packages"][0]["revertible"] == [{"tag": name, "digest": first.digest}]
    cache.block(first.digest)
    refused(cache.owner.ask("POST", cache.tag_path() + "/rollback"), 409, "withdrawn")
    assert ok(cache.try_block(first.digest, revert=[name]), 200).json()["reverted"][0]["digest"] is None
    cache.lift(first.digest)
    assert ok(cache.owner.ask("POST", cache.tag_path() + "/rollback"), 200).json()["digest"] == first.digest
    assert cache.served(bad.digest) == bad.digest


@pytest.mark.parametrize("route", ["rollback", "revert"])
@pytest.mark.parametrize("how", ["deleted", "tag returned", "unreachable"])
def test_upstream_is_asked_before_a_tag_returns(cache, upstream, route, how):
    cache.update(delay=0)
    good, _, also_bad, bad = images = [cache.move() for _ in range(4)]
    cache.block(bad.digest)
    if how == "deleted":
        cache.withdraw(images[1]), cache.withdraw(also_bad)
    else:
        cache.point(good)
    with upstream.fault("/manifests/", status=503) if how == "unreachable" else contextlib.nullcontext():
        ok(cache.owner.ask("POST", cache.tag_path() + "/rollback") if route == "rollback" else
           cache.try_block(bad.digest, revert=[f"{cache.org}/app:latest"]), 200)
    assert cache.owner.get(cache.tag_path())["digest"] == (also_bad if how == "unreachable" else good).digest


def test_withdrawn_image_is_no_fallback(cache, upstream):
    cache.update(delay=0)
    good, _ = cache.move(), cache.move()
    cache.owner.registry().pull_image(f"{cache.org}/app", "latest")
    cache.point(good)
    with upstream.fault("/blobs/", status=503):
        assert cache.served() == good.digest


def test_pruning_waits_too(cache):
    cache.update(prune=True)
    image = cache.move()
    cache.withdraw(image)
    assert cache.served() == image.digest
    cache.pass_time(3 * DAY)
    ok(cache.get(), 404)
    recreated = cache.move()
    assert cache.served() == image.digest
    cache.pass_time(3 * DAY)
    assert cache.served() == recreated.digest


def test_eviction_does_not_end_the_delay(cache, upstream):
    old = {tag: cache.move(tag) for tag in ("latest", "gone", "same", "full", "due")}
    due = cache.move("due")
    cache.pass_time(3 * DAY)
    cache.cluster.query(f"UPDATE package SET created_at = now() - interval '1 day' WHERE id IN ({PACKAGES})", cache.org)
    wait_for("too much is stored", lambda: cache.evict() or not cache.stored())
    new = {tag: upstream.put_image("app", tag) for tag in ("latest", "gone", "full")}
    cache.withdraw(old["gone"])
    for tag in "latest", "gone":
        assert (cache.served(tag), cache.served(tag, 2)) == (old[tag].digest,) * 2
        assert [one["digest"] for one in cache.waiting(tag)] == [new[tag].digest]
    assert (cache.served("same"), cache.served("due")) == (old["same"].digest, due.digest)
    cache.pass_time(3 * DAY)
    assert cache.served() == new["latest"].digest
    cache.owner.do("DELETE", cache.tag_path())
    assert cache.move().digest == cache.served()
    cache.set_quota(1)
    assert cache.served("full") == old["full"].digest
    assert new["full"].digest in cache.get("full").headers["Warning"]


def test_full_queue_keeps_its_oldest_images_and_the_newest(cluster, cache, packhouse):
    packhouse("login", cluster.url(), stdin=cache.owner.token)
    cache.move()
    digests = [f"sha256:{number:02x}{'0' * 62}" for number in range(102)]
    for digest in digests:
        cluster.query(f"SELECT cache_tag_observe(({PACKAGES}), 'latest', %s, NULL)", cache.org, digest)
    waiting = cache.waiting()[::-1]
    assert [one["digest"] for one in waiting] == digests[:99] + digests[-1:]
    shown = ", ".join(f"{one['digest'][:19]} until {one['until']}" for one in waiting[:3])
    assert f"{shown}, and 97 more" in packhouse("tag", "list", f"{cache.org}/app")


def test_only_selected_tags_wait(cache):
    cache.update(delay_tags=["v?", "app:stable", "other:*", "sha256-*"])
    for tag, waits in ("v1", True), ("stable", True), ("latest", False), (f"sha256-{'0' * 64}.sig", False):
        images = cache.move(tag), cache.move(tag)
        assert cache.served(tag) == images[not waits].digest, tag
    cache.update(default_path="library")
    assert cache.cluster.query("SELECT cache_tag_delay(r, 'library/app', 'stable') FROM remote r WHERE id = %s",
                               cache.id) == [(3 * DAY,)]
    for fields in {"delay_tags": ["App:v1"]}, {"delay_tags": ["a:b:c"]}, {"delay_tags": []}, {"delay": -1}:
        assert ok(cache.owner.ask("PATCH", cache.path, fields), 422).json()["errors"][0]["field"] in fields


def test_turning_the_delay_off_leaves_nothing_waiting(cluster, cache, packhouse):
    packhouse("login", cluster.url(), stdin=cache.owner.token)
    _, _, newest = cache.move(), cache.move(), cache.move()
    cache.update(max_age=DAY)
    assert cache.served() != newest.digest
    packhouse("remote", "set", cache.org, cache.id, "--delay", "0")
    assert (cache.served(), cache.waiting()) == (newest.digest, [])
    assert "needs a unit, as in 3d" in packhouse.attempt("remote", "set", cache.org, cache.id, "--delay", "3").stderr
    changed = packhouse.json("remote", "set", cache.org, cache.id, "--delay", "3d", "--delay-tags", "l*")
    assert (changed["delay"], changed["delay_tags"]) == (3 * DAY, ["l*"])


def test_administrator_releases_the_image_that_upstream_has_now(cluster, cache, upstream, packhouse):
    packhouse("login", cluster.url(), stdin=cache.owner.token)
    ok(cache.owner.ask("PATCH", f"orgs/{cache.org}", {"default_package_visibility": "internal"}), 200)
    release = cache.tag_path() + "/release"
    cache.move()
    refused(cache.owner.ask("POST", release), 409, "No image is waiting")
    replaced = cache.move()
    ok(Person(cluster).ask("POST", release), 403)
    fix = upstream.put_image("app", "latest")
    with upstream.fault("/manifests/latest", status=400):
        assert ok(cache.owner.ask("POST", release), 200).json()["waiting"][0]["released"]
    assert cache.served() == replaced.digest
    cache.update(max_age=DAY)
    assert cache.served() == cache.served(gateway=2) == replaced.digest
    assert f"{fix.digest[7:19]} until" in packhouse("tag", "list", f"{cache.org}/app")
    typo = packhouse.attempt("tag", "release", f"{cache.org}/app:latest", "sha256:" + "0" * 64, "--dry-run")
    assert "is not waiting for this tag" in typo.stderr
    assert f"released {fix.digest}" in packhouse("tag", "release", f"{cache.org}/app:latest", "--yes")
    assert cache.served(gateway=2) == cache.served() == fix.digest
    unseen = upstream.put_image("app", "latest")
    ok(cache.owner.ask("POST", release, {"digest": unseen.digest}), 200)
    assert cache.served() == unseen.digest
    assert cluster.query("SELECT e.detail ->> 'digest' FROM audit e JOIN account a ON a.id = e.actor_id "
                         "WHERE a.login = %s AND e.action = 'tag.release' ORDER BY e.id", cache.owner.login) == [
        (image.digest,) for image in (replaced, fix, unseen)]


@pytest.mark.parametrize("replaced", [False, True])
def test_withdrawn_or_unrelated_image_is_not_released(cache, upstream, replaced):
    old, new = cache.move(), cache.move()
    if replaced:
        upstream.put_image("app", "latest")
    cache.withdraw(new)
    for body in None, {"digest": new.digest}, {"digest": upstream.put_image("app", "other").digest}:
        refused(cache.owner.ask("POST", cache.tag_path() + "/release", body), 409, "has withdrawn this image")
    assert cache.served() == old.digest


def test_released_image_is_served_although_upstream_moves_on(cache, upstream):
    _, released = cache.move(), cache.move()
    for _ in range(2):
        newest = upstream.put_image("app", "latest")
        ok(cache.owner.ask("POST", cache.tag_path() + "/release", {"digest": released.digest}), 200)
    assert cache.served() == released.digest
    assert cache.waiting()[0]["digest"] == newest.digest and not any(one["released"] for one in cache.waiting())


def test_release_of_an_unseen_image_ends_if_upstream_tags_another(cache, upstream):
    old, other = cache.move(), upstream.put_image("app", "other")
    upstream.put_image("app", "latest")
    with upstream.fault("/manifests/latest", status=400):
        ok(cache.owner.ask("POST", cache.tag_path() + "/release", {"digest": other.digest}), 200)
    assert cache.served() == old.digest


def test_lost_platform_of_the_held_image_is_explained(cache, upstream):
    old = upstream.put_index("app", "latest", ("amd64", "arm64"))
    amd64, arm64 = old.children
    assert (cache.served(), cache.served(amd64.digest)) == (old.digest, amd64.digest)
    cache.withdraw(arm64)
    ok(cache.get(arm64.digest), 404)
    upstream.put_index("app", "latest")
    assert cache.served() == old.digest
    with upstream.fault("/blobs/", status=404):
        layer = cache.owner.registry().blob(f"{cache.org}/app", amd64.layer_digests[0])
    for response in cache.get(arm64.digest), layer:
        assert "holds the tag latest on an earlier image" in ok(response, 410).json()["errors"][0]["message"]


def test_full_quota_does_not_relay_the_waiting_image(cache):
    old = cache.move()
    cache.set_quota(1)
    new = cache.move()
    assert cache.served() == old.digest
    cache.pass_time(3 * DAY)
    assert cache.served() == new.digest


def test_blocked_digest_is_not_fetched(cache, upstream):
    cache.update(delay=0, prefetch=["linux/amd64"])
    good = cache.move()
    bad = upstream.put_image("app", "latest")
    cache.point(bad, "new")
    index = upstream.put_index("app", "index")
    cache.block(bad.digest, index.children[0].digest)
    assert "which is blocked" in cache.get().headers["Warning"] and cache.served() == good.digest
    for reference in "new", bad.digest:
        headers = ok(cache.get(reference, method="HEAD"), 200).headers
        assert (headers["Docker-Content-Digest"], int(headers["Content-Length"])) == (bad.digest, len(bad.manifest))
    for reference in "new", bad.digest, "index", index.children[0].digest:
        assert "steals secrets" in ok(cache.get(reference), 403).text
    assert upstream.count("GET", f"{bad.digest}|{index.children[0].digest}|/new") == 0
    refused(cache.owner.ask("POST", cache.tag_path() + "/release"), 409, "Lift the block first")
    cache.lift(bad.digest)
    assert cache.served() == bad.digest


@pytest.mark.parametrize("part", ["index", "image", "layer"])
def test_image_that_is_blocked_while_it_waits_is_never_promoted(cache, upstream, part):
    good = upstream.put_index("app", "latest")
    cache.served(), cache.served(good.children[0].digest)
    bad = upstream.put_index("app", "latest")
    cache.served()
    cache.block({"index": bad.digest, "image": bad.children[1].digest, "layer": bad.children[0].layer_digests[0]}[part])
    cache.pass_time(4 * DAY)
    assert cache.served() == good.digest
    assert [(one["blocked"], one["until"]) for one in cache.waiting()] == [(True, None)]


def test_rolled_back_tag_keeps_the_last_good_image(cluster, cache, packhouse):
    packhouse("login", cluster.url(), stdin=cache.owner.token)
    cache.update(delay=0, prune=True)
    rollback = cache.tag_path() + "/rollback"
    _, good, also_bad, bad = (cache.move() for _ in range(4))
    ok(cache.owner.ask("POST", rollback), 409)
    cache.block(bad.digest, also_bad.digest)
    ok(cache.get(), 403)
    assert good.digest in packhouse("tag", "rollback", f"{cache.org}/app:latest", "--yes")
    assert cache.served() == cache.served(gateway=2) == good.digest
    cache.withdraw(bad)
    assert cache.served() == good.digest
    fixed = cache.move()
    assert (cache.served(), cache.waiting()) == (fixed.digest, [])


def test_images_of_a_blocked_index_are_not_fetched(cache, upstream):
    index = upstream.put_index("app", "latest")
    cache.served()
    cache.block(index.digest)
    ok(cache.get(index.children[0].digest), 403)
    assert upstream.count("GET", index.children[0].digest) == 0


@pytest.mark.parametrize("reference", ["new tag", "moved tag", "digest"])
def test_blocked_index_that_was_never_stored_stops_its_images(cache, upstream, reference):
    good = cache.move("amd64")
    if reference == "moved tag":
        cache.move()
    index = upstream.put_index("app", "latest")
    image = index.children[0]
    cache.block(index.digest)
    cache.update(delay=0, prefetch=["linux/amd64"])
    ok(cache.get(index.digest if reference == "digest" else "latest", method="HEAD"), 200)
    cache.point(image, "amd64"), cache.point(image, "other")
    for name in index.digest, image.digest, "other":
        assert "steals secrets" in ok(cache.get(name), 403).text
    assert cache.served("amd64") == good.digest
    assert (upstream.count("GET", index.digest), upstream.count("GET", f"{image.digest}|/other")) == (1, 0)


def test_only_an_older_index_exempts_an_image_that_is_not_stored(cache, upstream):
    def publish(tag, *images):
        return upstream.put_manifest("app", tag, bad.media, {
            "manifests": [image.descriptor for image in images], "annotations": {"tag": tag}})

    bad = upstream.put_index("app", "latest")
    shared, own = bad.children
    publish("older", shared), publish("newer", own)
    cache.served("older"), cache.served()
    cache.block(bad.digest)
    cache.get("newer")
    assert cache.served(shared.digest) == shared.digest
    assert "is a platform of that blocked index" in ok(cache.get(own.digest), 403).text
    assert upstream.count("GET", own.digest) == 0


def test_refusal_of_a_shared_platform_names_its_remedy(cache, upstream):
    bad = upstream.put_index("app", "latest")
    shared, own = bad.children
    cache.served(), cache.served(shared.digest)
    cache.block(bad.digest)
    upstream.put_manifest("app", "old", bad.media, {"manifests": [shared.descriptor]})
    cache.get("old")
    assert "is a platform of that blocked index" in ok(cache.get(shared.digest), 403).text
    assert "platform" not in ok(cache.get(bad.digest), 403).text
    cache.block(own.digest)
    cache.lift(bad.digest)
    cache.served("old"), cache.served(shared.digest)
    ok(cache.get(bad.digest), 403)


def test_preview_of_a_block_names_the_tags_that_wait_for_the_image(cluster, cache, packhouse):
    packhouse("login", cluster.url(), stdin=cache.owner.token)
    _, new = cache.move(), cache.move()
    assert "while it is blocked: latest" in packhouse("block", "show", new.digest, "--owner", cache.org)


def test_blocked_image_is_not_prefetched(cluster, cache, upstream):
    def selected():
        return cluster.query("SELECT FROM tag t, cache_prefetch_images(%s, t.manifest_id) "
                             f"WHERE t.package_id IN ({PACKAGES})", cache.id, cache.org)

    index = upstream.put_index("app", "latest")
    cache.served()
    cache.update(prefetch=["linux/amd64"])
    assert selected()
    cache.block(index.digest)
    ok(cache.get(method="HEAD"), 200)
    assert not selected() and not cluster.query("SELECT FROM remote_job WHERE remote_id = %s", cache.id)
    assert upstream.count(None, index.children[0].digest) == 0


def test_blocked_blob_is_not_downloaded(cache, upstream):
    cache.update(delay=0)
    good = cache.move()
    bad = upstream.put_image("app", "latest", [100, 100, 100])
    config, (layer, other, unrequested) = json.loads(bad.manifest)["config"]["digest"], bad.layer_digests
    cache.block(config, layer)
    assert cache.served() == good.digest
    for digest in config, layer, other:
        assert "steals secrets" in ok(cache.owner.registry().blob(f"{cache.org}/app", digest), 403).text
    wait_for("the image is being completed", lambda: not cache.cluster.query(
        "SELECT FROM remote_job WHERE remote_id = %s", cache.id), 20)
    assert upstream.count(None, f"{config}|{layer}|{other}|{unrequested}") == 0


def test_blocked_index_is_not_compared_with_the_previous_image(cache, upstream):
    cache.update(delay=0)
    old = upstream.put_index("app", "latest")
    cache.served(), cache.owner.registry().pull_image(f"{cache.org}/app", old.children[0].digest)
    new = upstream.put_index("app", "latest")
    with upstream.fault(new.children[0].digest, status=404):
        assert cache.served() == old.digest
    cache.block(new.digest)
    requests = upstream.count(None, new.children[0].digest)
    ok(cache.get(method="HEAD"), 200)
    assert upstream.count(None, new.children[0].digest) == requests


def test_nothing_in_an_advisory_is_dropped_silently(cache):
    image, name = cache.move("1.4"), f"{cache.org}/app:1.4"
    a, b, c, d = (f"sha256:{digit * 64}" for digit in "abcd")

    def read(text):
        found = cache.preview(text, d)
        return found["digests"][:-1], found["unresolved"]

    assert read(json.dumps({"details": f"Affected:\n{a}\n{b[7:]}\t<b>{c[7:]}\n{name}\n"}).replace(">", "\\u003e")) == (
        [a, b, c], [f"details: {name}"])
    assert read(json.dumps([name, {a: 1, "fixed": f"{name}.1"}])) == ([image.digest, a], [f"fixed: {name}.1"])
    assert read(f'{{"id": "{a}", "id": "{b}", "fixed": "{name}"}}') == ([a, b], [f"fixed: {name}"])
    for text in f'{{"cut": "x\\n{a[7:]}', f'["\\u0000", "{a}"]', "[" * 40 + f'"{a}"' + "]" * 40, "[" * 100000 + a:
        assert read(text) == ([a], [])
    for line in ("{} # comment", "- {} (malicious)", "1. {}", "• {}", "| {} | x |", "docker pull {}", "{}\u00a0",
                 "Upgrade to {}.", "请升级到：{}"):
        assert read(line.format(name)) == ([], [name]), line
    assert read(f"{name}, app:1.5 {a} x/y:1@{b}") == ([a, b], [name, "app:1.5"])
    assert read(f"ID {a[7:19]}, {b[7:-1]} and {c}c") == ([], [a[7:19], b[7:-1], c + "c"])
    prose = "Note: 2026-03-19T18:24:00Z, CVSS:3.1/AV:N/AC:L, https://example.com/a, 123456789012"
    assert (read(prose), cache.preview(prose, d)["ignored"]) == (([], []), [prose])
    assert "split the list" in ok(cache.try_block("a b\n" * 10001 + a), 422).text


def test_refusal_of_a_blocked_tag_names_the_waiting_fix(cache):
    bad, fix = cache.move(), cache.move()
    cache.update(max_age=DAY)
    cache.block(bad.digest)
    for _ in range(3):  # a lookup, its stored result, and a tag that is known to be fresh
        message = ok(cache.get(), 403).text
        assert "steals secrets" in message and fix.digest in message and "packhouse tag release" in message
    ok(cache.get(method="HEAD"), 200)


def test_blocked_image_is_no_fallback(cache, upstream):
    cache.update(delay=0)
    bad = cache.move()
    cache.owner.registry().pull_image(f"{cache.org}/app", "latest")
    new = cache.move()
    with upstream.fault("/blobs/", status=503):
        assert cache.served() == bad.digest
        cache.block(bad.digest)
        assert cache.served() == new.digest


def test_eviction_keeps_held_images_evidence_and_the_last_good_image(cache):
    cache.update(delay_tags=["held"])
    held, _ = cache.move("held"), cache.move("held")
    _, _, good, withdrawn = cache.move("unused"), cache.move(), cache.move(), cache.move()
    with cache.upstream.fault("/manifests/latest", status=404):
        cache.served()
    bad = cache.move()
    cache.block(bad.digest)
    cache.move("newer")  # otherwise cleanup keeps the package's newest good tag
    kept = {held.digest, good.digest, withdrawn.digest, bad.digest}
    wait_for("too much is stored", lambda: cache.evict() or cache.stored() <= kept)
    cache.evict()
    assert cache.stored() == kept


def test_upgrade_reconstructs_the_history_of_tags(cluster, cache):
    """Runs the migrations' statements for this package, as if 0.7.0 had moved its tag."""
    cache.update(delay=0)
    first, good, _ = cache.move(), cache.move(), cache.move()
    cache.point(good)
    cache.served()
    cache.update(delay=DAY)
    cache.move()
    candidates = cache.candidates()
    assert [state for _, state in candidates] == ["waiting", "current", "withdrawn", "former"]
    (package,), = cluster.query(PACKAGES, cache.org)
    cluster.query("DELETE FROM upstream_image WHERE package_id = %s", package)
    cluster.query("UPDATE tag_loss SET package_id = NULL WHERE package_id = %s", package)
    for name in "0641_fill_tag_loss_package.sql", "0643_fill_upstream_images.sql":
        for statement, in cluster.query((CHANGES / name).read_text().replace("%", "%%")):
            if statement.startswith("UPDATE") or f"package_id = {package} AND" in statement:
                cluster.query(statement)
    assert cache.candidates() == candidates
    assert cache.preview(good.digest)["packages"][0]["revertible"][0]["digest"] == first.digest


def test_list_is_resolved_without_the_lock_on_the_account(cluster, cache):
    cache.move(), cache.move()
    with contextlib.closing(cluster.database()) as connection, connection.cursor() as cursor:
        cursor.execute("BEGIN; SELECT FROM account WHERE login = %s FOR NO KEY UPDATE", [cache.org])
        ok(cache.try_block(f"{cache.org}/app:latest"), 422)


def test_tag_outside_a_cache_remembers_its_blocked_image_among_any_number_of_versions(cluster):
    owner = Person(cluster, ("user", "write:packages"))
    registry, name = owner.registry(), f"{owner.login}/app"

    def block(status=200):
        return ok(owner.ask("POST", "user/policy/blocks", {"images": [f"{name}:1"], "reason": "x"}), status)

    good, bad = (digest_of(registry.push_image(name, "1", [random_bytes(9)])) for _ in range(2))
    assert block().json()["digests"] == [bad]
    registry.push_image(name, "1", [random_bytes(9)])
    assert bad in block(422).text
    # The versions and the move are rolled back.
    cluster.query(f"""DO $$ DECLARE t tag; BEGIN
        UPDATE tag SET manifest_id = (SELECT id FROM manifest WHERE digest = digest_bytes(%s))
        WHERE name = '1' AND package_id IN ({PACKAGES}) RETURNING * INTO t;
        DELETE FROM tag_loss WHERE package_id = t.package_id AND lost_at = now();
        INSERT INTO manifest (package_id, algorithm, digest, kind, media_type, size, pushed_by, bytes, variety)
        SELECT package_id, 1, sha256(int8send(n)), kind, media_type, 2, pushed_by, '{{}}', variety
        FROM manifest, generate_series(1, 1100) n WHERE id = t.manifest_id;
        ASSERT block_tag_source(t) ->> 'digest' = %s;
        RAISE no_data_found; EXCEPTION WHEN no_data_found THEN END $$""", good, owner.login, bad)
