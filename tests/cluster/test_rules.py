"""Push and pull rules, with docker-registry as the other registry."""

import contextlib
import json
import re

import pytest

from harness.image import LAYER_GZIP
from harness.registry import INDEX, MANIFEST, descriptor, digest_of, ok, random_bytes
from harness.rules import Rule
from harness.run import wait_for
from harness.upstream import Fault, Upstream, registry_error

SHARES_CLUSTER = "workers"
TAKES_LONG = True


def fallback_tag(image):
    return image.digest.replace(":", "-")


@pytest.mark.quick
def test_push_and_pull_keep_platforms_referrers_and_digests(cluster, upstream):
    push = Rule(cluster, upstream, "push", tags=["v*"])
    index = push.here.put_index("tools/app", "v1", layers=(300_000,))
    wait_for("the tag is pushed", lambda: push.there.digest("tools/app", "v1") == index.digest)
    sbom = push.here.put_referrer("tools/app", index)
    nested = push.here.put_referrer("tools/app", sbom)
    of_child = push.here.put_referrer("tools/app", index.children[1])
    signature = push.here.put_signature("tools/app", index)
    ignored = push.here.put_image("tools/app", "nightly")
    push.here.put_signature("tools/app", ignored)
    expected = {"v1", fallback_tag(index), fallback_tag(index) + ".sig", fallback_tag(sbom),
                fallback_tag(index.children[1])}
    wait_for("the referrers follow", lambda: push.there.tags("tools/app") == expected)
    push.wait()  # docker-registry lists a tag before it can serve it

    pull = Rule(cluster, upstream, "pull", path=push.org, tags=["v1"])
    assert pull.run()["tools/app"]["state"] == "done"
    assert pull.here.tags("tools/app") == expected
    assert pull.here.digest("tools/app", "v1") == index.digest
    for image in (*index.children, sbom, nested, of_child, signature):
        assert pull.here.pull("tools/app", image.digest) == (image.manifest, image.layers)
    assert pull.here.referrers("tools/app", index) == [sbom.digest]

    upstream.requests.clear()
    for rule in (push, pull):
        assert rule.run()["tools/app"]["state"] == "done"
    assert {request.method for request in upstream.seen(pattern="^/v2/.+/(manifests/(v1|sha256:)|blobs)")} == {"HEAD"}
    assert not upstream.seen("PUT")


def set_visibility(rule, name, visibility):
    ok(rule.owner.ask("PUT", f"orgs/{rule.org}/packages/container/{name}/visibility", {"visibility": visibility}), 200)


def test_pull_rule_keeps_private_images_private(cluster, upstream):
    rule = Rule(cluster, upstream, "pull", interval=0, packages=["open", "secret"])
    ok(rule.owner.ask("PATCH", f"orgs/{rule.org}", {"default_package_visibility": "public"}), 200)
    upstream.private.add(f"{rule.org}/secret")
    for name in "open", "secret":
        rule.there.put_image(name, "v1")
    assert {job["state"] for job in rule.run().values()} == {"done"}
    assert {one["name"]: one["visibility"] for one in rule.owner.get(
        f"orgs/{rule.org}/packages?package_type=container")} == {"open": "public", "secret": "private"}

    set_visibility(rule, "secret", "internal")
    newer = rule.there.put_image("secret", "v2")
    assert "make it private, or set `share_private`" in rule.run()["secret"]["message"]
    assert rule.here.tags("secret") == {"v1"} and not upstream.seen(pattern=newer.layer_digests[0])
    assert rule.update(share_private=True)["share_private"]
    assert rule.run()["secret"]["state"] == "done" and rule.here.digest("secret", "v2") == newer.digest


def test_push_rule_stops_when_its_target_becomes_public(cluster, upstream):
    rule = Rule(cluster, upstream, "push", interval=0, share_private=False)
    upstream.private.add(f"{rule.org}/app")
    first = rule.here.put_image("app", "v1")
    assert rule.run()["app"]["state"] == "done"

    upstream.private.clear()
    upstream.tokens.clear()
    rule.here.put_tag("app", "alias", first)
    newer = rule.here.put_image("app", "v2")
    assert "restrict the repository there, or set `share_private`" in rule.run()["app"]["message"]
    assert rule.there.tags("app") == {"v1"} and not upstream.seen(pattern=newer.layer_digests[0])
    set_visibility(rule, "app", "public")
    assert rule.run()["app"]["state"] == "done" and rule.there.tags("app") == {"v1", "v2", "alias"}


def test_index_that_lists_blobs_is_copied(cluster, upstream):
    """BuildKit stores its cache in this form."""
    push, layer = Rule(cluster, upstream, "push"), random_bytes(100)
    push.here.registry.push_blob("cache", layer)
    index = push.here.put_manifest("cache", "main", INDEX, {"manifests": [descriptor(layer, LAYER_GZIP)]})
    assert push.run()["cache"]["copied_size"] == len(layer)
    pull = Rule(cluster, upstream, "pull", path=push.org)
    assert pull.run()["cache"]["copied_size"] == len(layer)
    assert pull.here.digest("cache", "main") == index.digest


def serve_manifest(rule, upstream, fields, media):
    """The upstream serves a manifest that docker-registry would reject, as app:v1. Returns its digest."""
    body = json.dumps(fields).encode()
    upstream.fault(f"/app/manifests/(v1|{digest_of(body)})$", status=200, body=body,
                   headers={"Content-Type": media, "Docker-Content-Digest": digest_of(body)})
    upstream.fault(f"{rule.org}/app/tags/list", status=200, body={"tags": ["v1"]})
    return digest_of(body)


def test_index_entries_without_a_media_type_are_copied(cluster, upstream):
    rule, blob = Rule(cluster, upstream, "pull", interval=0), random_bytes(100)
    image = rule.there.put_image("app", None)
    rule.there.registry.push_blob("app", blob)
    upstream.fault(f"/manifests/{digest_of(blob)}", status=404)  # docker-registry responds with 500
    entries = [{"digest": digest_of(data), "size": len(data)} for data in (image.manifest, blob)]
    digest = serve_manifest(rule, upstream, {"schemaVersion": 2, "mediaType": INDEX, "manifests": entries}, INDEX)
    assert rule.run(packages=["app"])["app"]["message"] is None
    assert rule.here.digest("app", "v1") == digest
    assert rule.here.pull("app", image.digest) == (image.manifest, image.layers)
    assert ok(rule.here.registry.blob("app", digest_of(blob)), 200).content == blob


def test_unsupported_manifest_is_downloaded_once(cluster, upstream):
    rule = Rule(cluster, upstream, "pull", interval=0)
    serve_manifest(rule, upstream, {"schemaVersion": 1, "name": "app", "tag": "v1", "fsLayers": [], "history": []},
                   "application/vnd.docker.distribution.manifest.v1+prettyjws")
    for again, downloads in ((False, 1), (False, 1), (True, 2)):
        assert "unsupported manifest" in rule.run(packages=["app"], again=again)["app"]["message"]
        assert upstream.count("GET", "/manifests/") == downloads


def test_pull_rule_reads_all_pages_of_the_catalog_and_of_tags(cluster, upstream):
    rule = Rule(cluster, upstream, "pull", interval=0)
    for name, tag in (("app", "v1"), ("app", "v2"), ("web", "v1")):
        rule.there.put_image(name, tag)
    for path, key, items in (("_catalog", "repositories", [f"{rule.org}/app", f"{rule.org}/web"]),
                             (f"{rule.org}/app/tags/list", "tags", ["v1", "v2"])):
        upstream.fault(path, status=200, body={key: items[1:]})
        upstream.fault(path, times=1, status=200, body={key: items[:1]},
                       headers={"Link": f'</v2/{path}?last=first>; rel="next"'})
    assert {name: job["copied_tags"] for name, job in rule.run().items()} == {"app": 2, "web": 1}
    assert sum(request.query == {"last": ["first"]} for request in upstream.seen()) == 2


@pytest.mark.parametrize("second_page, copied", [({}, 2), ({"status": 405}, 1), (None, 1)])
def test_pull_rule_continues_after_a_full_page_without_a_link(cluster, upstream, second_page, copied):
    """The source obeys `last`, rejects it as Amazon ECR does, or ignores it."""
    rule = Rule(cluster, upstream, "pull", packages=["app"], tags=["v*"], interval=0)
    for tag in ("v1", "v2"):
        rule.there.put_image("app", tag)
    first = upstream.fault("tags/list", status=200, body={"tags": [*(f"b{n:03}" for n in range(999)), "v1"]})
    if second_page is not None:
        first.times = 1
        upstream.faults.append(Fault("tags/list", **{"status": 200, "body": {"tags": ["v2"]}, **second_page}))
    job = rule.run()["app"]
    assert (job["state"], job["copied_tags"]) == ("done", copied)
    assert [request.query.get("last") for request in upstream.seen(pattern="tags/list")] == [None, ["v1"]]


def test_pull_rule_accepts_a_small_catalog_limit_and_the_digest_map_of_gcr(cluster, upstream):
    rule = Rule(cluster, upstream, "pull", interval=0)
    rule.there.put_image("app", "v1")
    upstream.fault("_catalog", times=1, status=400)
    digests = {n: [0, 0, 0, '"]'] for n in range(25000)}
    upstream.fault("tags/list", status=200, body={"manifest": digests, "tags": ["v1"]})
    assert rule.run()["app"]["copied_tags"] == 1
    assert [request.query for request in upstream.seen(pattern="_catalog")] == [{"n": ["1000"]}, {}]


@pytest.mark.parametrize("response", [{"status": 403}, {"status": 200, "body": {"tags": ["other"]}}])
def test_pull_rule_copies_a_named_tag_that_is_not_listed(cluster, upstream, response):
    rule = Rule(cluster, upstream, "pull", packages=["app"], tags=["v1", "absent"], interval=0)
    signature = fallback_tag(image := rule.there.put_image("app", "v1")) + ".sig"
    rule.there.put_signature("app", image)
    upstream.fault("tags/list", **response)
    assert rule.run()["app"]["state"] == "done"
    assert rule.here.tags("app") == {"v1", signature}


def test_push_rule_creates_no_jobs_for_unknown_packages(cluster, upstream):
    rule = Rule(cluster, upstream, "push", interval=0)
    rule.here.put_image("app", "v1")
    assert list(rule.run(packages=["app", "typo"])) == ["app"]


def test_signature_follows_a_subject_that_is_tagged_later(cluster, upstream):
    rule = Rule(cluster, upstream, "push", tags=["v*"])
    image = rule.here.put_image("app", "candidate")
    rule.here.put_signature("app", image)
    assert rule.run()["app"]["copied_tags"] == 0
    rule.here.put_tag("app", "v1", image)
    wait_for("both tags arrive", lambda: rule.there.tags("app") == {"v1", fallback_tag(image) + ".sig"})


def test_push_rule_catches_up_after_an_outage(cluster, upstream):
    rule = Rule(cluster, upstream, "push", prune=True)
    shared = rule.here.put_image("app", "kept")
    for n in range(5):
        rule.here.put_tag("app", f"old-{n}", shared)
    assert rule.run()["app"]["copied_tags"] == 6
    upstream.stop()
    try:
        images = {f"new-{n}": rule.here.put_image("app", f"new-{n}").digest for n in range(20)}
        for n in range(5):
            rule.here.delete_tag("app", f"old-{n}")
        wait_for("the package fails", lambda: rule.status()["failing"] == 1)
        assert upstream.address in rule.packages()["app"]["message"]
    finally:
        upstream.start()

    def caught_up():
        cluster.query("UPDATE remote SET rests_until = NULL WHERE id = %s RETURNING id", rule.id)
        for table, idle in (("rule_tag", "true"), ("remote_job", "lease IS NULL")):  # skips the back-off
            cluster.query(f"UPDATE {table} SET due_at = due_at - interval '1 minute' "
                          f"WHERE remote_id = %s AND message IS NOT NULL AND {idle} RETURNING name", rule.id)
        return rule.there.tags("app") == {"kept", *images}

    wait_for("the rule retries", caught_up)
    rule.wait()  # docker-registry lists a tag before it can serve it
    assert {tag: rule.there.digest("app", tag) for tag in images} == images
    assert rule.there.digest("app", "kept") == shared.digest
    wait_for("the failure is cleared", lambda: rule.packages()["app"]["message"] is None)


@pytest.mark.parametrize("mode", ["push", "pull"])
def test_tag_that_someone_else_set_is_a_conflict(cluster, upstream, mode):
    rule = Rule(cluster, upstream, mode, prune=True, interval=0)
    foreign = rule.target.put_image("app", "taken")
    rule.target.put_tag("app", "only-there", foreign)
    rule.target.put_tag("app", "equal", foreign)
    rule.source.put_tag("app", "equal", foreign)
    images = {tag: rule.source.put_image("app", tag) for tag in ("taken", "moved", "changed", "pruned", "kept")}
    assert rule.run()["app"]["conflicts"] == ["taken"]

    rule.target.put_tag("app", "changed", foreign)
    moved = rule.source.put_image("app", "moved")
    for image in (images["changed"], images["pruned"], foreign):
        rule.source.delete("app", image)
    assert rule.run()["app"]["conflicts"] == ["changed", "taken"]
    assert rule.status()["conflicts"] == 2
    wait_for("the gauge", lambda: cluster.metrics("metadb")["packhouse_keeper_remote_tags_conflicting"] >= 2)
    assert rule.target.tags("app") == {"taken", "only-there", "equal", "moved", "changed", "kept"}
    assert rule.target.digest("app", "moved") == moved.digest
    assert rule.target.digest("app", "taken") == foreign.digest

    rule.update(replace=True, prune=False)
    rule.source.delete("app", images["kept"])
    rule.run()
    assert rule.target.digest("app", "taken") == images["taken"].digest
    assert rule.target.digest("app", "changed") == foreign.digest
    assert rule.target.digest("app", "kept") == images["kept"].digest


@pytest.mark.parametrize("mode", ["push", "pull"])
def test_signature_is_pruned_only_when_its_image_has_no_tag_at_the_target(cluster, upstream, mode):
    rule = Rule(cluster, upstream, mode, prune=True, interval=0)
    rule.source.put_image("app", "kept")
    index, plain = rule.source.put_index("app", "v1"), rule.source.put_image("app", "v2")
    signatures = [rule.source.put_signature("app", image) for image in (index, index.children[0], plain)]
    rule.run()
    rule.target.put_tag("app", "prod", index)
    for image in (index, plain, *signatures):
        rule.source.delete("app", image)
    assert rule.run()["app"]["state"] == "done"
    assert rule.target.tags("app") == {"kept", "prod", fallback_tag(index) + ".sig",
                                       fallback_tag(index.children[0]) + ".sig"}
    rule.target.put_image("app", "prod")
    rule.run()
    assert rule.target.tags("app") == {"kept", "prod"}


def test_signature_is_kept_if_the_target_has_too_many_other_tags(cluster, upstream):
    rule = Rule(cluster, upstream, "push", prune=True, interval=0)
    image = rule.here.put_image("app", "v1")
    signature = rule.here.put_signature("app", image)
    rule.run()
    with upstream.fault("/tags/list", status=200, body={"tags": [f"t{n}" for n in range(51)]}):
        for deleted in (image, signature):
            rule.here.delete("app", deleted)
        assert rule.run()["app"]["state"] == "done"
    assert rule.there.tags("app") == {fallback_tag(image) + ".sig"}
    assert not upstream.seen(pattern=r"/manifests/t\d")


@pytest.mark.parametrize("mode", ["push", "pull"])
def test_revocations_reach_the_target_without_a_referrers_api(cluster, upstream, mode):
    rule = Rule(cluster, upstream, mode, prune=True, interval=0)
    image = rule.source.put_image("app", "v1")
    signature, referrers = rule.source.put_signature("app", image), []
    for _ in range(2):  # each run leaves a fallback index that lists the first referrer
        referrers.append(rule.here.put_referrer("app", image) if mode == "push"
                         else Upstream.put_referrer(rule.there, "app", image))
        rule.run()
    revoked, kept = referrers
    for deleted in (signature, revoked):
        rule.source.delete("app", deleted)
    if mode == "pull":
        rule.there.put_manifest("app", fallback_tag(image), INDEX, {"manifests": [kept.descriptor]})
    assert rule.run()["app"]["message"] is None
    assert rule.target.tags("app") == {"v1", fallback_tag(image)}
    assert [rule.target.digest("app", each.digest) for each in referrers] == [None, kept.digest]
    listed = rule.target.registry.manifest("app", fallback_tag(image)).json()["manifests"]
    assert [entry["digest"] for entry in listed] == [kept.digest]


def test_pull_rule_prunes_no_referrer_during_an_outage(cluster, upstream):
    rule = Rule(cluster, upstream, "pull", prune=True, interval=0)
    image = rule.there.put_image("app", "v1")
    sbom = rule.there.put_referrer("app", image)
    with upstream.fault("/referrers/" + image.digest, status=200, body={"manifests": [sbom.descriptor]}):
        rule.run()
    upstream.fault("/referrers/", status=200, body={"manifests": []})
    for pattern, times in (("sha256:", None), (sbom.digest, 1)):
        with upstream.fault("/manifests/" + pattern, status=404, times=times):
            rule.run()
        assert rule.here.referrers("app", image) == [sbom.digest]
    rule.there.delete("app", sbom)
    rule.run()
    assert rule.here.referrers("app", image) == []


def test_again_restores_what_the_target_of_a_push_rule_has_lost(cluster, upstream):
    rule = Rule(cluster, upstream, "push", interval=0)
    index = rule.here.put_index("app", "v1")
    sbom = rule.here.put_referrer("app", index.children[0])
    rule.run()
    for image in (index.children[1], sbom):
        rule.there.delete("app", image)
    ok(rule.there.client.call("DELETE", f"/v2/{rule.org}/app/blobs/{index.children[0].layer_digests[0]}"), 202)
    with upstream.fault("/blobs/uploads/", status=400):
        assert rule.run(again=True)["app"]["state"] == "failing"
    assert rule.run()["app"]["state"] == "done"  # the verification is still pending
    for image in (*index.children, sbom):
        assert rule.there.pull("app", image.digest) == (image.manifest, image.layers)
    upstream.requests.clear()
    rule.run()
    assert not upstream.seen(pattern=f"{rule.org}/app/blobs/")


@pytest.mark.parametrize("again", [False, True])
def test_pull_rule_restores_a_lost_layer(cluster, upstream, again):
    rule = Rule(cluster, upstream, "pull", interval=0)
    image = rule.there.put_index("app", "v1").children[1]
    size = rule.run()["app"]["copied_size"]
    upstream.requests.clear()
    assert cluster.query("UPDATE blob SET lost_at = now() WHERE digest = decode(%s, 'hex') RETURNING true",
                         image.layer_digests[0].removeprefix("sha256:"))
    assert rule.run(again=again)["app"]["copied_size"] == size + len(image.layers[0])
    assert rule.here.pull("app", image.digest) == (image.manifest, image.layers)
    assert not upstream.seen("GET", f"{rule.org}/app/manifests/")


def test_first_run_of_a_push_rule_includes_a_package_that_changes_meanwhile(cluster, upstream):
    rule = Rule(cluster, upstream, "push", interval=0, packages=["other"])
    rule.here.put_image("app", "old")
    wait_for("the push is noticed", lambda: cluster.query("SELECT WHERE NOT rules_behind()"))
    # The search for packages is pending when the next push arrives.
    cluster.query("INSERT INTO remote_job (remote_id, name, due_at, compare_at) "
                  "VALUES (%s, '', now() + interval '1 hour', now()) RETURNING name", rule.id)
    rule.update(packages=["app"])
    rule.here.put_image("app", "new")
    wait_for("both tags arrive", lambda: rule.there.tags("app") == {"old", "new"})


@pytest.mark.parametrize("status, state", [(403, "failing"), (500, "failing"), (501, "done")])
def test_failing_referrers_api_does_not_hold_back_tags(cluster, upstream, status, state):
    rule = Rule(cluster, upstream, "pull", interval=0)
    index = rule.there.put_index("app", "a")
    for tag in "bcd":
        rule.there.put_tag("app", tag, index)
    upstream.fault("/referrers/", status=status)
    assert rule.run()["app"]["state"] == state
    assert rule.here.tags("app") == set("abcd")


def test_content_that_the_source_lists_but_does_not_serve_is_reported(cluster, upstream):
    rule = Rule(cluster, upstream, "pull", interval=0)
    image = rule.there.put_image("app", "v1")
    with upstream.fault("/manifests/v1", status=404):
        assert rule.run()["app"]["message"].startswith("v1: 404 Not Found")
    with upstream.fault("/referrers/", status=200, body={"manifests": [descriptor(b"{}", MANIFEST)]}):
        assert digest_of(b"{}") + " could not be copied" in rule.run()["app"]["message"]
    assert rule.here.digest("app", "v1") == image.digest


def test_prune_leaves_the_tag_if_the_target_cannot_delete(cluster, upstream):
    rule = Rule(cluster, upstream, "push", prune=True)
    image = rule.here.put_image("app", "v1")
    rule.run()
    with upstream.fault("/manifests/", "DELETE", status=405):
        rule.here.delete_tag("app", "v1")
        upstream.requests.clear()
        assert re.search("405.*turn off `prune`", rule.run()["app"]["message"])
    assert rule.there.digest("app", "v1") == image.digest and not upstream.seen("PUT")


def test_pull_rule_does_not_restore_a_deleted_tag(cluster, upstream):
    rule = Rule(cluster, upstream, "pull")
    for tag in ("stays-deleted", "moves"):
        rule.there.put_image("app", tag)
    rule.run()
    for tag in ("stays-deleted", "moves"):
        rule.here.delete_tag("app", tag)
    rule.there.put_image("app", "moves")
    rule.run()
    assert rule.here.tags("app") == {"moves"}
    rule.run(again=True)
    assert rule.here.tags("app") == {"stays-deleted", "moves"}


@pytest.mark.parametrize("fault", [
    {"status": 200, "body": {"tags": []}}, {"status": 404}, {"status": 200, "body": b"<html>"},
    {"status": 200, "body": {"tags": "v1"}},
    {"status": 200, "body": {"tags": ["other"]}, "headers": {"Link": '</v2/missing/tags/list>; rel="next"'}}])
def test_pull_rule_prunes_only_after_a_complete_list(cluster, upstream, fault):
    rule = Rule(cluster, upstream, "pull", prune=True, packages=["app"])
    rule.there.put_image("app", "v1")
    rule.run()
    with upstream.fault("/app/tags/list", **fault), upstream.fault("/manifests/", status=404):
        rule.run()
    assert rule.here.tags("app") == {"v1"}


def test_run_requested_during_a_failing_run_does_not_back_off(cluster, upstream):
    rule = Rule(cluster, upstream, "pull", packages=["app"], interval=0)
    rule.there.put_image("app", "v1")
    with upstream.fault("/app/tags/list", hang=True, status=404, times=1) as fault:
        rule.start(packages=["app"])
        wait_for("the rule does not list the tags", lambda: fault.times == 0)
        rule.start(packages=["app"])
    assert rule.wait()["app"]["state"] == "done"
    assert rule.here.tags("app") == {"v1"}


def test_job_queued_during_a_status_query_counts_as_waiting(cluster, upstream):
    rule = Rule(cluster, upstream, "pull", packages=["app"], interval=0, active=False)
    with contextlib.closing(cluster.database()) as connection, connection.cursor() as cursor:
        cursor.execute("BEGIN")
        cluster.query("SELECT rule_compare(%s, '{app}', false)", rule.id)
        cursor.execute("SELECT waiting FROM remote_job_counts(%s)", [rule.id])
        assert cursor.fetchall() == [(1,)]


def test_endless_tag_list_is_cut_off(cluster, upstream):
    rule = Rule(cluster, upstream, "pull", interval=0)
    link = {"Link": f'</v2/{rule.org}/app/tags/list?last=x>; rel="next"'}
    with upstream.fault("/tags/list", status=200, body={"tags": []}, headers=link):
        upstream.fault("/tags/list", times=1, status=200, body={"tags": ["v1"]}, headers=link)
        assert "more than 1000 pages" in rule.run(packages=["app"])["app"]["message"]
    assert not cluster.query("SELECT reference FROM rule_tag WHERE remote_id = %s", rule.id)


def test_pull_rule_without_a_catalog_uses_the_given_names(cluster, upstream):
    rule = Rule(cluster, upstream, "pull", packages=["app", "typo", "tools/*"], interval=0)
    for name in ("app", "tools/cli", "other"):
        rule.there.put_image(name, "v1")
    with upstream.fault("_catalog", status=404):
        assert {name: job["state"] for name, job in rule.run().items()} == {
            "*": "failing", "app": "done", "typo": "failing"}
        assert "does not list its repositories" in rule.packages()["*"]["message"]
        assert rule.run(packages=["tools/cli"])["tools/cli"]["copied_tags"] == 1
        assert rule.run(packages=["tools/typo"])["tools/typo"]["state"] == "failing"
    assert set(rule.run()) == {"app", "typo", "tools/cli"}


def test_broken_tag_does_not_block_the_others(cluster, upstream):
    rule = Rule(cluster, upstream, "pull", interval=0)
    images = {tag: rule.there.put_image("app", tag) for tag in "abcde"}
    broken = "|".join(images[tag].layer_digests[0] for tag in "abcd")
    with upstream.fault(broken, "GET", status=404):
        job = rule.run()["app"]
    assert job["state"] == "failing" and job["message"].startswith(f"a: {images['a'].layer_digests[0]}")
    assert rule.here.tags("app") == {"e"} and "404 Not Found" in job["message"]
    with upstream.fault(broken, "GET", status=403):
        message = rule.run()["app"]["message"]
    assert " 403" in message and " 404" not in message
    assert rule.run()["app"]["state"] == "done"
    assert rule.here.tags("app") == set(images)
    assert upstream.count("GET", "/manifests/" + images["a"].digest) == 1


def test_pull_rule_respects_immutable_tags_and_quotas(cluster, upstream):
    rule = Rule(cluster, upstream, "pull", replace=True, prune=True, interval=0)
    first = rule.there.put_image("app", "v1")
    rule.run()
    ok(rule.owner.ask("PUT", f"orgs/{rule.org}/retention", {"fixed_tags": ["v*"]}), 200)
    rule.there.put_image("app", "v1")
    assert rule.run()["app"]["conflicts"] == ["v1"]
    assert rule.here.digest("app", "v1") == first.digest

    ok(cluster.admin("PUT", f"orgs/{rule.org}/quota", {"size": 1000}), 200)
    large = random_bytes(200_000)
    wait_for("the quota applies", lambda: rule.here.client.call(
        "POST", f"/v2/{rule.org}/app/blobs/uploads/?digest={digest_of(large)}", data=large).status_code != 201)
    rule.there.put_image("app", "v2", [200_000])
    assert "quota" in rule.run()["app"]["message"]
    assert rule.here.tags("app") == {"v1"}


def test_push_rule_follows_a_renamed_package(cluster, upstream):
    rule = Rule(cluster, upstream, "push", prune=True, interval=0, packages=["app*"])
    rule.here.put_image("secret", "v1")
    rule.here.put_image("app", "v1")
    wait_for("the tag is pushed", lambda: rule.there.tags("app") == {"v1"})
    ok(rule.owner.ask("POST", f"orgs/{rule.org}/packages/container/app/rename", {"name": "app2"}), 200)
    wait_for("the tag is copied", lambda: rule.there.tags("app2") == {"v1"})
    assert not upstream.seen(pattern=f"{rule.org}/secret")
    wait_for("the job is deleted", lambda: list(rule.run()) == ["app2"])
    assert rule.there.tags("app") == {"v1"}


def test_push_rule_prunes_no_package_and_forgets_one_that_cannot_be_restored(cluster, upstream):
    rule = Rule(cluster, upstream, "push", prune=True, interval=0)
    for name in ("deleted", "old"):
        rule.here.put_image(name, "v1")
    rule.run()
    ok(rule.owner.ask("DELETE", f"orgs/{rule.org}/packages/container/deleted"), 204)
    ok(rule.owner.ask("POST", f"orgs/{rule.org}/packages/container/old/rename", {"name": "new"}), 200)
    wait_for("the job is deleted", lambda: list(rule.run()) == ["deleted", "new"])
    assert not cluster.query("SELECT FROM rule_tag WHERE remote_id = %s AND name = 'old'", rule.id)
    assert rule.there.tags("old") == rule.there.tags("deleted") == {"v1"}


def test_rule_stops_when_its_creator_is_no_longer_an_owner(cluster, upstream):
    rule, control = Rule(cluster, upstream, "push"), Rule(cluster, upstream, "push")
    successor = cluster.new_user(("write:packages", "admin:org"))
    ok(cluster.admin("PUT", f"orgs/{rule.org}/memberships/{successor.login}", {"role": "admin"}), 200)
    ok(cluster.admin("PUT", f"orgs/{rule.org}/memberships/{rule.owner.login}", {"role": "member"}), 200)
    successor.registry().push_image(f"{rule.org}/app", "v1", [random_bytes(100)])
    control.here.put_image("app", "v1")
    wait_for("a later change of another rule is pushed", lambda: control.there.tags("app") == {"v1"})
    assert not upstream.seen(pattern=rule.org)
    ok(successor.registry().call("PATCH", f"/api/v3/{rule.path}", json={"active": True}), 200)
    wait_for("the rule continues", lambda: rule.there.tags("app") == {"v1"})


def test_stalled_account_does_not_delay_another(cluster, upstream):
    stalled, other = Rule(cluster, upstream, "pull", interval=0), Rule(cluster, upstream, "pull", interval=0)
    other.there.put_image("app", "v1")
    with upstream.fault(f"/{stalled.org}/", hang=True):
        stalled.start(packages=[f"app{n}" for n in range(50)])
        wait_for("its jobs start", lambda: upstream.count(pattern=stalled.org) >= 4)
        assert other.run(packages=["app"])["app"]["copied_tags"] == 1
        assert stalled.status()["waiting"] == 50
        ok(stalled.owner.ask("DELETE", stalled.path), 204)


@pytest.mark.large
def test_change_in_a_package_with_2000_tags_costs_a_few_requests(cluster, upstream):
    rule = Rule(cluster, upstream, "push", active=False)
    image = rule.here.put_image("app", "first")
    for start in range(0, 2000, 50):
        query = "&".join(f"tag=t{n}" for n in range(start, start + 50))
        ok(rule.here.registry.put_manifest("app", f"{image.digest}?{query}", image.manifest, MANIFEST), 201)
    # The target claims to have these tags, which saves docker-registry 2,000 slow writes.
    with upstream.fault(r"/manifests/t\d+$", "HEAD", status=200, headers={"Docker-Content-Digest": image.digest}):
        rule.update(active=True)
        assert rule.wait()["app"]["copied_tags"] == 1
    assert len({request.path for request in upstream.seen("HEAD", rf"{rule.org}/app/manifests/t\d")}) == 2000
    upstream.requests.clear()
    rule.here.put_tag("app", "new", image)
    wait_for("the tag is pushed", lambda: rule.there.digest("app", "new") == image.digest)
    rule.wait()
    assert len(upstream.seen(pattern=rule.org)) == 3


def test_pull_rule_tells_an_old_harbor_from_a_missing_permission(cluster, upstream):
    rule = Rule(cluster, upstream, "pull", packages=["app"], interval=0)
    rule.there.put_image("app", "v1")
    for text, challenge, state in (("un-recognized request: GET /v2/", "", "done"),
                                   ("project not found", "", "failing"),
                                   ("un-recognized request: GET /v2/", upstream.challenge(""), "failing")):
        with upstream.fault("/referrers/", status=401, body=registry_error("UNAUTHORIZED", text),
                            headers={"WWW-Authenticate": challenge}):
            assert rule.run()["app"]["state"] == state, text
