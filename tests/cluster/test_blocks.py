"""Blocks by digest: what they stop, their preview, and who may change them."""

import json
import shutil
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import pytest

from harness.client import Interrupter, Shell, logged_in_owner, new_shell  # noqa: F401
from harness.cluster import children_of
from harness.people import Person, enroll, refused
from harness.registry import INDEX, digest_of, ok, random_bytes
from harness.rules import Rule, Side
from harness.run import wait_for
from harness.upstream import Cache, Upstream


@pytest.fixture(scope="module")
def cluster(start_cluster):
    """Not shared, because these tests block for the whole site and imitate an old gateway."""
    made = start_cluster(storage=1, workers=1, settings={"gateway.remote_networks": "127.0.0.1",
                                                         "gateway.sparse_indexes": "on"})
    yield made
    made.stop()


@pytest.fixture(scope="module")
def upstream(tmp_path_factory):
    made = Upstream(tmp_path_factory.mktemp("upstream"))
    yield made
    made.close()


class Org(Side):
    def __init__(self, cluster):
        self.owner = Person(cluster, ("admin:org", "write:packages", "delete:packages", "read:audit_log"))
        super().__init__(self.owner.registry(), f"{self.owner.login}-org")
        cluster.new_organization(self.path, self.owner.login)
        self.blocks, self.app = f"orgs/{self.path}/policy/blocks", f"orgs/{self.path}/packages/container/app"

    def block(self, *images):
        return ok(self.owner.ask("POST", self.blocks, {"images": images, "reason": "malware"}), 200).json()

    def preview(self, *images):
        return ok(self.owner.ask("POST", self.blocks + "/preview", {"images": images}), 200).json()

    def served(self, *images, name="app"):
        return [ok(self.registry.manifest(name, image.digest), 200, 403).ok for image in images]

    def version(self, image):
        return next(f"{self.app}/versions/{one['id']}" for one in self.owner.get(f"{self.app}/versions")
                    if one["name"] == image.digest)

    def put_list(self, tag, *images, name="app"):
        return self.put_manifest(name, tag, INDEX, {"manifests": [image.descriptor for image in images]})

    def put_layers(self, tag, *layers):
        manifest = self.client.push_image(f"{self.path}/app", tag, list(layers))
        return type("Image", (), {"digest": digest_of(manifest)})


@pytest.fixture
def org(cluster):
    return Org(cluster)


def whole_preview(org, *images):
    """On a busy machine, a page can end after any package."""
    whole = page = org.preview(*images)
    while page["cursor"] is not None:
        request = {"images": images, "cursor": page["cursor"]}
        page = ok(org.owner.ask("POST", org.blocks + "/preview", request), 200).json()
        whole.update({key: whole[key] + page[key] for key in ("packages", "copies")})
    return whole


def test_block_stops_every_get_of_the_manifest_until_it_is_lifted(cluster, org):
    bad, good, other = org.put_image("app", "bad"), org.put_image("app", "good"), Org(cluster)
    other.put_tag("app", "bad", bad)
    assert org.block(f"{cluster.url()}/{org.path}/app:bad")["digests"] == [bad.digest]
    path = f"/v2/{org.path}/app/manifests/bad"
    for headers in ({}, {"If-None-Match": f'"{bad.digest}"'}, {"User-Agent": "cosign/2"}):
        [error] = ok(org.client.call("GET", path, headers=headers), 403).json()["errors"]
        assert error["message"] == f"blocked by {org.path}: malware (block of {bad.digest})"
    ok(org.client.call("HEAD", path), 200)
    refused(org.owner.ask("GET", org.version(bad) + "/manifest"), 403, "malware")
    assert "malware" in org.owner.get(org.version(bad) + "/contents")["block"]
    refused(org.owner.ask("POST", org.version(bad) + "/copy", {"package": f"{org.path}/copy"}), 403, "malware")
    version = org.version(bad)
    ok(org.owner.ask("DELETE", version), 204)
    ok(org.owner.ask("POST", version + "/restore"), 204)
    assert org.served(bad, good) + other.served(bad) == [False, True, True]
    assert [(one["digest"], one["created_by"]) for one in org.owner.get(org.blocks)] == [(bad.digest, org.owner.login)]
    ok(org.owner.ask("DELETE", f"{org.blocks}/{bad.digest}"), 204)
    assert org.served(bad) == [True]
    actions = [one["action"] for one in org.owner.get(f"orgs/{org.path}/audit-log")]
    assert [action for action in actions if "block" in action] == ["org.block_lift", "org.block_set"]


def test_each_changed_block_has_an_audit_event_without_tokens(org):
    digests = [digest_of(bytes([n])) for n in range(3)]
    for listed in digests[:2], digests:
        ok(org.owner.ask("POST", org.blocks, {"images": listed, "reason": "leaks ph_" + "A" * 40}), 200)
    events = [one for one in org.owner.get(f"orgs/{org.path}/audit-log") if one["action"] == "org.block_set"]
    assert [one["data"] for one in events[::-1]] == [
        {"digest": digest, "reason": "leaks ph_***" + "A" * 8} for digest in digests]


def test_blocks_of_another_owner_apply_to_copies_and_former_names(cluster, org):
    image, home = org.put_image("app", "1"), org.owner.login
    ok(org.owner.ask("PUT", f"user/policy/blocks/{image.digest}", {"reason": "mine"}), 200)
    refused(org.owner.ask("POST", org.version(image) + "/copy", {"package": f"{home}/copy"}), 403, "mine")
    ok(org.owner.ask("DELETE", f"user/policy/blocks/{image.digest}"), 204)
    org.block(image.layer_digests[0], digest_of(b"in no package"))
    refused(org.owner.ask("POST", org.app + "/transfer", {"new_owner": home}), 403,
            f"`packhouse block lift {image.layer_digests[0]} --owner {org.path}`")
    ok(org.owner.ask("PUT", f"user/policy/blocks/{image.layer_digests[0]}", {"reason": "mine"}), 200)
    ok(org.owner.ask("POST", org.app + "/transfer", {"new_owner": home}), 200, 202)
    ok(org.client.manifest(f"{home}/app", "1"), 403)
    ok(org.owner.ask("DELETE", f"user/policy/blocks/{image.layer_digests[0]}"), 204)
    ok(org.client.manifest(f"{home}/app", "1"), 200)
    assert org.served(image) == [False]


def test_layer_blocks_its_images_and_an_image_does_not_block_its_layers(org):
    base, payload = random_bytes(100), random_bytes(100)
    org.block(digest_of(payload))
    bad, first, second = (org.put_layers(f"t{n}", base, layer)
                          for n, layer in enumerate((payload, random_bytes(9), random_bytes(9))))
    org.block(first.digest)
    assert org.served(bad, first, second) == [False, False, True]


@pytest.mark.parametrize("target", ["index", "image", "layer", "outer"])
def test_preview_lists_exactly_the_versions_that_the_block_stops(org, target):
    own, shared, tagged = (org.put_image("app", tag) for tag in (None, None, "tagged"))
    index, other = org.put_list(None, own, shared, tagged), org.put_list("other", shared)
    outer = org.put_list("outer", index)
    everything = (own, shared, tagged, index, other, outer)
    digest = {"index": index.digest, "image": own.digest, "layer": own.layer_digests[0], "outer": outer.digest}[target]
    [package] = org.preview(digest)["packages"]
    org.block(digest)
    inherits = target in ("index", "outer")
    assert org.served(*everything) == [False, True, not inherits, False, True, False]
    stopped = {one.digest for one in (own, index, outer, *[tagged] * inherits)}
    assert {one["digest"] for one in package["images"]} == stopped
    assert package["shared"] == [shared.digest] * inherits
    assert not any(one["block"] for one in package["images"])


PULL = """INSERT INTO pull_record (package_id, account_id, repository_id, namespace_id, pulls, checks, first_at,
        last_at, day, merged, digest, client, address)
    SELECT p.id, 0, 0, p.namespace_id, 1, 0, now(), now(), current_date, false, %s, 'client', %s
    FROM package p JOIN account a ON a.id = p.namespace_id WHERE a.login = %s AND p.name LIKE %s"""


def test_preview_finds_every_trace_of_a_digest(cluster, org):
    other, digest = Org(cluster), digest_of(random_bytes(9))
    names = ["manifest_absent", "manifest_missing_blob", "manifest_foreign_blob", "waiting", "relayed"]
    images = {name: org.put_image(name, "1") for name in (*names, "unaffected")}
    other.put_image("relayed", "1")
    for table in names[:3]:
        cluster.query(f"INSERT INTO {table} SELECT id, package_id, 1, digest_bytes(%s) {', 9' * ('missing' in table)} "
                      "FROM manifest WHERE digest = digest_bytes(%s)", digest, images[table].digest)
    cluster.query("INSERT INTO waiting_image SELECT package_id, '1', %s FROM manifest WHERE digest = digest_bytes(%s)",
                  digest, images["waiting"].digest)
    for owner in org, other:
        cluster.query(PULL, digest, "192.0.2.1", owner.path, "relayed")
    assert [one["package"] for one in whole_preview(org, digest)["packages"]] == [f"{org.path}/{n}" for n in names]
    # The digest occurs six times. Beyond the limit, every package of the owner is a candidate.
    counts = ("SELECT count(*), count(c.digests) FROM account a, block_candidates(a.id, ARRAY[%s], '{}', 0, %s) c "
              "WHERE a.login = %s")
    assert [cluster.query(counts, digest, most, org.path) for most in (6, 5)] == [[(5, 5)], [(6, 0)]]


def test_preview_reads_no_unaffected_package(cluster, org):
    index = org.put_index("app", "1")
    images = json.dumps([index.digest, *(digest_of(bytes([n])) for n in range(50))])
    with closing(cluster.database()) as session, session.cursor() as cursor:
        def buffers():
            for _ in range(2):  # the first run also reads the catalog
                cursor.execute("EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) SELECT block_preview(a.id, %s, 0, NULL, '{}') "
                               "FROM account a WHERE a.login = %s", (images, org.path))
            plan = cursor.fetchone()[0][0]["Plan"]
            return plan["Shared Hit Blocks"] + plan["Shared Read Blocks"]

        cursor.execute("BEGIN")
        before = buffers()
        cursor.execute("""
            WITH p AS (INSERT INTO package (namespace_id, name, publisher_id) SELECT a.id, 'p' || n, a.id
                FROM account a, generate_series(1, 1000) n WHERE a.login = %s RETURNING id),
            m AS (INSERT INTO manifest (package_id, algorithm, digest, kind, media_type, size, pushed_by, bytes)
                SELECT id, 1, sha256(int8send(id)), 1, '', 2, 0, '{}' FROM p RETURNING id, package_id, digest)
            INSERT INTO manifest_absent SELECT id, package_id, 1, sha256(digest) FROM m""", (org.path,))
        cursor.execute(PULL, (digest_of(b"other"), "", org.path, "p%"))
        after = buffers()
        cursor.execute("ROLLBACK")
    assert after < before + 1000, "an index may have gained a level, but there is no buffer for each package"


def test_preview_lists_the_copies_of_an_indexs_platforms(cluster, org):
    own, shared, absent = (org.put_image(name, None) for name in ("app", "app", "evicted"))
    org.put_list("old", shared)
    index = org.put_list("bad", own, shared, absent)
    for name, image in ("copy", own), ("good", shared), ("whole", own), ("whole", index):
        org.put_tag(name, image.digest, image)
    Org(cluster).put_tag("stranger", "1", own)
    org.put_image("relayed", "1")
    cluster.query(PULL, absent.digest, "192.0.2.1", org.path, "relayed")

    def copies():
        return {one["package"].split("/")[1]: (one["digests"], one["image_count"], one["puller_count"])
                for one in whole_preview(org, index.digest)["copies"]}

    expected = {"copy": ([own.digest], 1, 0), "evicted": ([absent.digest], 1, 0), "relayed": ([absent.digest], 0, 1)}
    assert copies() == expected
    org.block(index.digest)
    assert copies() == expected
    org.block(own.digest)
    assert copies() == {**expected, "copy": ([], 1, 0)}


def test_nothing_done_after_the_block_releases_an_image_of_an_index(cluster, org):
    images = tagged, wrapped, restored, beside_bad, bad = [org.put_image("app", None) for _ in range(5)]
    org.put_image("app", "keep")
    org.put_list("stopped", beside_bad, bad)
    index, old = org.put_list("1", *images[:4]), org.version(org.put_list("old", restored))
    ok(org.owner.ask("DELETE", old), 204)
    org.block(index.digest, bad.digest)
    org.put_tag("app", "1-amd64", tagged)
    wrap = org.put_list("wrap", wrapped)
    ok(org.owner.ask("POST", old + "/restore"), 204)
    ok(cluster.admin("PUT", f"admin/policy/blocks/{index.digest}", {"reason": "later"}), 200)
    assert org.served(*images) == [False] * 5
    ok(org.registry.manifest("app", "1-amd64"), 403)
    ok(org.owner.ask("POST", org.version(wrap) + "/copy", {"package": f"{org.path}/copy"}), 403)
    [package] = org.preview(index.digest)["packages"]
    assert package["shared"] == [] and all(one["block"] for one in package["images"])
    ok(org.owner.ask("DELETE", org.version(index)), 204)
    cluster.query("UPDATE manifest SET deleted_at = now() - interval '10 years' WHERE digest = digest_bytes(%s);"
                  "SELECT manifests_collect('9 years', 100)", index.digest)
    assert org.served(tagged) == [False]


def test_restoring_a_good_index_releases_its_shared_image_again(org):
    """The gateway remembers each of these verdicts."""
    def served():
        return org.served(shared, shared, shared), org.registry.blob("app", shared.layer_digests[0]).status_code

    shared, own = org.put_image("app", None), org.put_image("app", None)
    good, bad = org.version(org.put_list("1.0", shared)), org.put_list("1.1", shared, own)
    org.block(bad.digest)
    for n in range(2):
        assert served() == ([True] * 3, 200)
        ok(org.owner.ask("DELETE", good), 204)
        assert served() == ([False] * 3, 403)
        org.block(digest_of(b"unrelated %d" % n))
        assert org.served(shared) == [False]
        ok(org.owner.ask("POST", good + "/restore"), 204)
    assert org.served(shared, own) == [True, False]


def test_cached_index_is_refused_once_its_blocked_image_is_stored(cluster, upstream):
    cache, index = Cache(cluster, upstream, **upstream.login), upstream.put_index("late", "1")
    client, name, image = cache.owner.registry(), f"{cache.org}/late", index.children[0]
    ok(cache.owner.ask("PUT", f"orgs/{cache.org}/policy/blocks/{image.layer_digests[-1]}", {"reason": "bad"}), 200)
    assert [client.manifest(name, "1").status_code for _ in range(4)] == [200] * 4
    ok(client.manifest(name, image.digest), 403)
    assert [client.manifest(name, "1").status_code for _ in range(4)] == [403] * 4


def test_tag_that_was_served_is_refused_once_a_blocked_index_lists_its_image(org):
    image = org.put_image("app", "1-amd64")
    index = org.put_list(None, image, name="draft")
    org.block(index.digest)
    assert [org.registry.manifest("app", "1-amd64").status_code for _ in range(3)] == [200] * 3
    org.put_tag("app", index.digest, index)
    ok(org.registry.manifest("app", "1-amd64"), 403)


def test_cache_refuses_the_platform_tag_of_a_blocked_index(cluster, upstream):
    cache, index = Cache(cluster, upstream, **upstream.login), upstream.put_index("platforms", "1")
    client, name, image = cache.owner.registry(), f"{cache.org}/platforms", index.children[0]
    ok(upstream.registry.put_manifest("platforms", "1-amd64", image.manifest, image.media), 201)
    for reference in "1", image.digest:
        ok(client.manifest(name, reference), 200)
    ok(cache.owner.ask("PUT", f"orgs/{cache.org}/policy/blocks/{index.digest}", {"reason": "malware"}), 200)
    for reference in "1-amd64", image.digest, "1-amd64":
        ok(client.manifest(name, reference), 403)


def test_version_that_was_served_becomes_blocked_by_a_later_push_or_transfer(org):
    """The gateway remembers that each of these versions was not blocked."""
    def statuses(name, tag):
        return [org.client.manifest(name, tag).status_code for _ in range(3)]

    image, late, moved = org.put_image("app", None), org.put_image("draft", "1"), org.put_image("moved", "1")
    index = org.put_list(None, image, name="draft")
    org.put_list("sparse", late)
    org.block(index.digest, late.layer_digests[0])
    ok(org.owner.ask("PUT", f"user/policy/blocks/{moved.digest}", {"reason": "mine"}), 200)
    assert statuses(f"{org.path}/app", "sparse") + statuses(f"{org.path}/moved", "1") == [200] * 6
    assert org.served(image, image) == [True, True]
    org.put_tag("app", index.digest, index)
    org.put_tag("app", late.digest, late)
    assert org.served(image) + statuses(f"{org.path}/app", "sparse") == [False, 403, 403, 403]
    home = org.owner.login
    ok(org.owner.ask("POST", f"orgs/{org.path}/packages/container/moved/transfer", {"new_owner": home}), 200, 202)
    assert statuses(f"{home}/moved", "absent") + statuses(f"{home}/moved", "1") == [404] * 3 + [403] * 3
    org.put_tag("app", "again", moved)
    assert statuses(f"{org.path}/app", "again") == [200] * 3
    org.block(moved.digest)
    assert statuses(f"{org.path}/app", "again") == [403] * 3


def test_index_with_many_images_is_blocked_by_one_of_them(org):
    image = org.put_image("app", None)
    absent = [type("Absent", (), {"descriptor": {**image.descriptor, "digest": digest_of(random_bytes(9))}})
              for _ in range(600)]
    index = org.put_list("large", *absent, image)
    org.block(digest_of(b"unrelated"))
    assert org.served(index) == [True]
    org.block(image.layer_digests[0])
    assert org.served(index) == [False]


def test_list_is_read_in_the_forms_that_people_copy(org):
    a, b, c, d, e = (digest_of(bytes([n])) for n in range(5))
    image = org.put_image("app", "1")
    found = org.preview(f"| Digest | Tag |\r\n| `{a}` | 0.69.4 |\n\n{b[7:].upper()}\n"
                        f"docker-pullable://docker.io/x/y:1@{c}, {d.replace(':', '%3A')}\n"
                        f'  - image: "{org.path}/app:1"', e.replace(":", "-"), a)
    assert (found["digests"], found["ignored"]) == ([a, b, c, d, image.digest, e], ["| Digest | Tag |"])
    for text, words in ((f"see {a[:30]}…", "complete digest"), (f"{org.path}/app:2", "not a tag"),
                        ("a b", "no digest")):
        response = org.owner.ask("POST", org.blocks, {"images": [text], "reason": "x"})
        assert words in ok(response, 422).text
    assert org.owner.get(org.blocks) == []


def test_unresolved_references_do_not_stop_the_digests(org):
    good, digest = org.put_image("app", "good"), digest_of(b"bad")
    others = ["aquasec/trivy:0.69.4", f"ghcr.io/{org.path}/app:good", digest[:19]]
    line = f"# {digest} is bad"
    assert org.preview(*others, line)["sources"] == [{"digest": digest, "line": line, "reason": None}]
    result = org.block(*others, line)
    assert (result["digests"], result["unresolved"], org.served(good)) == ([digest], others, [True])


def test_json_values_are_shown_with_their_keys(org):
    image, tag = org.put_image("app", "1"), f"{org.path}/app:1"
    a, b, c, long = *(digest_of(bytes([n])) for n in range(3)), "f" * 128
    found = org.preview(json.dumps({"fixed": {"digest": a, "sha512": long}, "unaffected": [b], "patched": [tag],
                                    "image": tag, "k" * 300: {"已修复": f"See\n{'x ' * 200}{c}"}}))
    assert [(one["digest"], one["line"]) for one in found["sources"]] == [
        (a, f"fixed.digest: {a}"), (f"sha512:{long}", f"fixed.sha512: {long}"), (b, f"unaffected: {b}"),
        (c, f"{'k' * 40}.已修复: {'x ' * 100}")]
    assert found["unresolved"] == [f"patched: {tag}", f"image: {tag}"]
    assert org.preview(json.dumps([tag]))["digests"] == [image.digest]


def test_name_of_a_package_is_unresolved_and_other_values_are_ignored(cluster, org):
    other, name, digest = Org(cluster), f"{org.path}/app", digest_of(b"bad")
    org.put_image("app", "1"), other.put_image("app", "1")
    entries = [{"image": name, "tags": ["1"]}, {"image": f"{other.path}/app", "tags": ["1"]}, {"digest": digest}]
    found = org.preview(json.dumps({"affected": entries}), f"- {cluster.url()}/{name}")
    assert found["unresolved"] == [f"affected.image: {name}", f"{cluster.url().partition('//')[2]}/{name}"]
    assert found["ignored"] == ["affected.tags: 1", f"affected.image: {other.path}/app"]
    refused(org.owner.ask("POST", org.blocks, {"images": [name], "reason": "x"}), 422, "write OWNER/NAME:TAG")


def test_upstreams_tag_is_resolved_through_its_cache(cluster, org, upstream):
    cache, image = Cache(cluster, upstream, **upstream.login), upstream.put_image("library/named", "1")
    ok(cache.owner.registry().manifest(f"{cache.org}/library/named", "1"), 200)
    preview, name = f"orgs/{cache.org}/policy/blocks/preview", f"{upstream.url}/library/named:1"
    [package] = ok(cache.owner.ask("POST", preview, {"images": [name]}), 200).json()["packages"]
    assert package["irreversible"] == [f"{cache.org}/library/named:1"]
    ok(org.owner.ask("POST", org.blocks + "/preview", {"images": [name]}), 422)
    names = ["named:1", "library/named:1", "docker.io/library/named:1", f"{cache.org}/named:1", "quay.io/named:1"]
    # The change is rolled back, so no gateway sees this URL.
    cluster.query("""DO $$ DECLARE owner bigint := (SELECT id FROM account WHERE login = %s); list record; BEGIN
        UPDATE remote SET url = 'https://registry-1.docker.io', default_path = 'library' WHERE account_id = owner;
        list := block_list_read(owner, %s, '{}', NULL);
        ASSERT list.digests = ARRAY[%s] AND list.unresolved = '{quay.io/named:1}', list::text;
        RAISE no_data_found; EXCEPTION WHEN no_data_found THEN END $$""", cache.org, json.dumps(names), image.digest)


def test_owner_cannot_lift_the_sites_block_or_see_other_accounts(cluster, org):
    other, member = Org(cluster), Person(cluster)
    enroll(cluster, org.path, member.login)
    image = other.put_image("app", "1")
    assert org.preview(image.digest)["packages"] == []
    ok(org.owner.ask("POST", org.blocks + "/preview", {"images": [f"{other.path}/app:1"]}), 422)
    ok(member.ask("POST", org.blocks, {"images": [image.digest], "reason": "x"}), 403)
    request = {"images": [f"{other.path}/app:1"]}
    assert cluster.admin("POST", "admin/policy/blocks/preview", request).json()["packages"][0]["image_count"] == 1
    ok(cluster.admin("POST", "admin/policy/blocks", {**request, "reason": "advisory"}), 200)
    ok(other.owner.ask("DELETE", f"{other.blocks}/{image.digest}"), 404)
    assert "blocked by the site administrators: advisory" in ok(other.registry.manifest("app", "1"), 403).text


def test_block_names_second_sites(cluster, org):
    cluster.query("INSERT INTO second_site (name, reported_at) VALUES ('frankfurt', now())")
    try:
        lagging = org.block(digest_of(b"old"))["lagging"]
        assert [one for one in lagging if one["kind"] != "standby"] == [{"kind": "site", "name": "frankfurt"}]
    finally:
        cluster.query("DELETE FROM second_site")


def test_cleanup_keeps_the_evidence_and_the_last_good_images(cluster, org):
    older, previous, _, release, bad = (org.put_image("app", tag) for tag in ("latest", "latest", "1", "2", "latest"))
    org.block(bad.digest)
    kept = cluster.query("SELECT digest_text(v.algorithm, v.digest) FROM manifest m, image_versions(m.package_id, "
                         "ARRAY(SELECT id FROM manifest WHERE package_id = m.package_id), now(), 'infinity', true) v "
                         "WHERE m.digest = digest_bytes(%s) AND v.held", older.digest)
    assert {digest for digest, in kept} == {previous.digest, release.digest, bad.digest}


@pytest.mark.parametrize("mode", ["push", "pull"])
def test_rule_does_not_copy_blocked_images(cluster, upstream, mode):
    rule = Rule(cluster, upstream, mode, packages=["app"])
    layer = random_bytes(100)
    blocks = f"orgs/{rule.org}/policy/blocks/{digest_of(layer)}"
    ok(rule.owner.ask("PUT", blocks, {"reason": "malware"}), 200)
    bad = rule.source.client.push_image(f"{rule.source.path}/app", "bad", [layer])
    rule.source.put_image("app", "good")
    assert "malware" in json.dumps(rule.run())
    assert rule.target.tags("app") == {"good"}
    ok(rule.target.registry.manifest("app", digest_of(bad)), 404)
    ok(rule.owner.ask("DELETE", blocks), 204)
    rule.run()
    assert rule.target.tags("app") == {"good", "bad"}


def test_cache_does_not_relay_a_blocked_manifest(cluster, upstream):
    cache, image = Cache(cluster, upstream, **upstream.login), upstream.put_image("relayed", "1")
    ok(cluster.admin("PUT", f"orgs/{cache.org}/quota", {"size": 1}), 200)
    ok(cache.owner.ask("PUT", f"orgs/{cache.org}/policy/blocks/{image.layer_digests[0]}", {"reason": "malware"}), 200)
    assert "malware" in ok(cache.owner.registry().manifest(f"{cache.org}/relayed", "1"), 403).text


def test_command_shows_who_has_a_cached_image_and_returns_its_tag(cluster, upstream, packhouse, owner):
    ok(owner.registry().call("POST", f"/api/v3/orgs/{owner.org}/remotes",
                             json={"mode": "cache", "url": upstream.url, "max_age": 0, **upstream.login}), 201)
    name, scope = f"{owner.org}/trivy", ("--owner", owner.org)
    images = []
    for _ in range(2):
        images.append(upstream.put_image("trivy", "latest"))
        owner.registry().pull_image(name, "latest")
    good, bad = images
    ok(owner.registry().call("PUT", f"/api/v3/orgs/{owner.org}/packages/container/trivy/holds/production",
                             json={"digests": [bad.digest]}), 200)
    wait_for("the pull is not recorded",
             lambda: packhouse.json("block", "show", bad.digest, *scope)["packages"][0]["pullers"])
    add = ("block", "add", "--file", "-", *scope, "--reason", "malware")
    assert "--revert" in packhouse.error(*add, stdin=bad.digest)
    assert "Dry run" in packhouse(*add, "--revert", "--dry-run", stdin=bad.digest)
    ok(owner.registry().manifest(name, bad.digest), 200)
    done = packhouse.attempt(*add, "--revert", "--yes", stdin=bad.digest)
    assert done.returncode == 0 and "can still start it" in done.stderr, done.stderr
    assert all(text in done.stdout for text in ("latest", f" {owner.login} ", "production", "blocked 1 digest"))
    assert digest_of(ok(owner.registry().manifest(name, "latest"), 200).content) == good.digest
    assert bad.digest in packhouse("block", "list", *scope)
    again = packhouse.attempt(*add, "--revert", "--yes", stdin=f"{name}:latest")
    assert again.returncode != 0, again.stderr
    ok(owner.registry().manifest(name, good.digest), 200)
    packhouse("block", "lift", bad.digest, *scope, "--yes")
    ok(owner.registry().manifest(name, bad.digest), 200)


def test_commands_mark_blocked_images_and_lifting_resumes(packhouse, owner):
    name, scope, other = f"{owner.org}/app", ("--owner", owner.org), digest_of(b"other")
    bad = digest_of(owner.registry().push_image(name, "1", [random_bytes(9)]))
    advisory = packhouse.home / "advisory.txt"
    advisory.write_text(f"“café” {other}\naquasec/trivy:0.69.4\n{bad}\n", encoding="cp1252")
    given = ("--file", str(advisory), *scope)
    assert "not blocked" in packhouse("block", "show", *given)
    done = packhouse.attempt("block", "add", *given, "--reason", "malware é", "--yes")
    assert f"from: ?caf?? {other}" in done.stdout and "1 unresolved reference skipped" in done.stdout, done
    assert "SKIPPED aquasec/trivy:0.69.4" in done.stderr and "not ASCII" in done.stderr
    assert all("malware" in packhouse(*command)
               for command in (("block", "show", *given), ("version", "show", name, "1")))
    assert all(" blocked\n" in packhouse(what, "list", name) for what in ("tag", "version"))
    assert "malware" in packhouse.attempt("tag", "set", name, "2", bad, "--yes").stderr
    owner.registry().push_image(name, "1", [random_bytes(9)])
    assert "malware" in packhouse.error("tag", "rollback", name, "1", "--yes")
    assert packhouse.attempt("block", "add", f"{name}:1", *scope, "--reason", "again", "--yes").returncode != 0
    packhouse("block", "lift", other, *scope, "--yes")
    assert f"{name}:2" in packhouse("block", "lift", *given, "--dry-run")
    packhouse("block", "lift", *given, "--yes")
    ok(owner.registry().manifest(name, bad), 200)
    assert "nothing was lifted" in packhouse.error("block", "lift", *given, "--yes")


def test_commands_list_the_images_of_an_ambiguous_tag_and_fail(cluster, upstream, packhouse):
    cache, other = Cache(cluster, upstream, max_age=0, **upstream.login), digest_of(b"other")
    client, name, images = cache.owner.registry(), f"{cache.org}/moving", []
    for _ in range(2):
        images.append(upstream.put_image("moving", "latest").digest)
        ok(client.manifest(name, "latest"), 200)
    cluster.query(PULL, images[0], "192.0.2.7", cache.org, "moving")
    packhouse("login", cluster.url(), stdin=cache.owner.token)
    add = ("add", "--reason", "malware")
    for words, blocked in ((("show",), []), ((*add, "--yes"), []), ((*add, other, "--dry-run"), []),
                           ((*add, other, "--yes"), [other]), (("lift", other, "--yes"), [])):
        done = packhouse.attempt("block", *words, f"{name}:latest", "--owner", cache.org)
        assert done.returncode == 1 and "give the digest" in done.stderr, done
        assert all(text in done.stdout for text in (f"{images[0]} (former", f"{images[1]} (current", "192.0.2.7")), done
        assert [one["digest"] for one in cache.owner.get(f"orgs/{cache.org}/policy/blocks")] == blocked


def test_unresolved_argument_fails_the_command_after_the_rest_is_blocked(packhouse, owner):
    name, scope, reason = f"{owner.org}/app", ("--owner", owner.org), ("--reason", "malware")
    owner.registry().push_image(name, "latest", [random_bytes(9)])
    typo, file = f"{name}:latets", ("--file", "-")
    for words, skipped in (((typo, "DIGEST"), typo), (("latest", "DIGEST"), "latest"), ((typo, *file), typo),
                           ((typo, "DIGEST", *file), typo), (("DIGEST", *file), None), (file, None)):
        digest = digest_of(random_bytes(9))
        done = packhouse.attempt("block", "add", *(word.replace("DIGEST", digest) for word in words), *scope, *reason,
                                 "--yes", stdin=f"Affected:\nelsewhere/app:1\n{digest}")
        assert done.returncode == bool(skipped) and (not skipped or f"skipped {skipped}, because" in done.stderr), done
        assert digest in packhouse("block", "list", *scope)
    for words in (("show",), ("add", *reason, "--dry-run"), ("lift", "--yes")):
        done = packhouse.attempt("block", *words, digest, typo, *scope)
        assert done.returncode == 1 and f"skipped {typo}, because" in done.stderr, done
    assert digest not in packhouse("block", "list", *scope)


def test_command_offers_to_block_copies_but_yes_does_not_accept(packhouse, owner):
    side = Side(owner.registry(), owner.org)
    indexes = [side.put_index("app", tag) for tag in "12"]
    for tag, index in zip("12", indexes):
        side.put_tag("copy", tag, index.children[0])
    add = ("block", "add", "--owner", owner.org, "--reason", "malware")
    done = packhouse.attempt(*add, indexes[0].digest, "--yes")
    assert done.returncode == 0 and f"{owner.org}/copy" in done.stdout, done
    ok(side.registry.manifest("copy", "1"), 200)
    packhouse(*done.stderr.partition("run: packhouse ")[2].split(), "--yes")
    ok(side.registry.manifest("copy", "1"), 403)
    status, screen = packhouse.on_terminal(*add, indexes[1].digest, earlier=[("Add the copies", "yes")],
                                           prompt="This blocks 2 digests", reply="yes")
    assert status == 0, screen
    ok(side.registry.manifest("copy", "2"), 403)


class Recorder(Interrupter):
    def __init__(self, cluster):
        self.changes = []
        super().__init__(cluster, 1000)

    def answer(self, request):
        if request.command != "GET":
            self.changes.append(request.path.rpartition("/")[2])
        super().answer(request)


def test_yes_blocks_before_the_preview_and_lifting_reads_one_page(cluster, packhouse, owner):
    digest, scope = digest_of(random_bytes(9)), ("--owner", owner.org, "--yes", "--json")
    for name in "ab":
        owner.registry().push_image(f"{owner.org}/{name}", "1", [random_bytes(9)])
    cluster.query(PULL, digest, "1" * 1000000, owner.org, "%")  # each of the two fills a page
    with closing(Recorder(cluster)) as proxy:
        login = {"PACKHOUSE_URL": proxy.url, "PACKHOUSE_TOKEN": owner.token}
        done = packhouse.attempt("block", "add", digest, "--reason", "malware", *scope, **login)
        packhouse("block", "lift", digest, *scope, **login)
    assert proxy.changes == ["blocks", "preview", "preview", "preview", digest, digest]  # its effect, and the lift
    assert "1 affected package so far; at least 1 more" in done.stderr
    assert len(json.loads(done.stdout)["packages"]) == 2


def test_command_says_until_when_the_pullers_are_complete(cluster, packhouse, owner):
    with closing(cluster.database()) as session, session.cursor() as cursor:
        # While this session has the keeper's lock, the batch stays in the queue.
        cursor.execute("BEGIN; SELECT pull_records_expire(10000)")
        cluster.query("INSERT INTO pull_batch (since, until) SELECT since, since FROM pull_state")
        [(since,)] = cluster.query("SELECT rfc3339(since) FROM pull_state")
        assert f"from {since} to {since}" in packhouse("block", "show", digest_of(b"none"), "--owner", owner.org)


def test_apply_declares_blocks(packhouse, owner):
    def apply(blocks, *options):
        packhouse("apply", "-", "--name", "blocks", *options,
                  stdin=json.dumps({"organizations": {owner.org: {"blocks": blocks}}}))
        return {one["digest"]: one["reason"] for one in packhouse.json("block", "list", "--owner", owner.org)}

    first, second = digest_of(b"1"), digest_of(b"2")
    assert apply({first: "a", second: "b"}) == {first: "a", second: "b"}
    assert apply({first: "c"}, "--prune", "--yes") == {first: "c"}


def cpu_seconds(cluster):
    stats = [Path(f"/proc/{pid}/schedstat") for name in ("postgres", "gateway-1")
             for pid in children_of(cluster.pid(name))
             if name != "postgres" or "gateway" in str(cluster.query(
                 "SELECT application_name FROM pg_stat_activity WHERE pid = %s", pid))]
    return {stat: int(stat.read_text().split()[0]) / 1e9 for stat in stats if stat.exists()}


@pytest.mark.large
def test_pulls_with_many_blocks_and_versions(start_cluster):
    """Prints the CPU time of a pull in PostgreSQL and the gateway, with and without blocks."""
    cluster = start_cluster(storage=1, workers=1)
    org, other = Org(cluster), Org(cluster)
    seed, image = org.put_image("app", "seed"), other.put_image("app", "image", layers=(9,) * 10)
    index = other.put_index("app", "index", ("amd64", "arm64", "s390x", "ppc64le"), layers=(9,) * 10)
    cluster.kill("metadb")
    cluster.query("""
        WITH seed AS (SELECT * FROM manifest WHERE digest = digest_bytes(%s)),
        added AS (INSERT INTO manifest (package_id, algorithm, digest, kind, media_type, size, pushed_by, bytes,
                variety)
            SELECT package_id, 1, sha256(int8send(n)), kind, media_type, 2, pushed_by, '{}', variety
            FROM seed, generate_series(1, 1000000) n RETURNING id, package_id, digest)
        INSERT INTO manifest_blob SELECT id, package_id, 1, CASE WHEN id %% 10 = 0 THEN digest_bytes(%s)
            ELSE sha256(digest) END FROM added; ANALYZE""", seed.digest, seed.layer_digests[0])

    def measure(label):
        platform = json.loads(index.manifest)["manifests"][0]["digest"]
        for tag in ("image", "index", platform) * 3:
            before = cpu_seconds(cluster)
            for _ in range(1500):
                ok(other.registry.manifest("app", tag), 200)
            used = sum(now - before.get(stat, 0) for stat, now in cpu_seconds(cluster).items())
            print(f"{label}, {tag[:6]}: {used / 1500 * 1e6:.0f} microseconds")

    measure("no blocks")
    digests = [digest_of(str(n).encode()) for n in range(10000)]
    ok(cluster.admin("POST", "admin/policy/blocks", {"images": digests, "reason": "list"}), 200)
    measure("10,000 blocks")
    with ThreadPoolExecutor() as pool:
        work, waits = pool.submit(lambda: (org.preview(seed.layer_digests[0]), org.block(seed.layer_digests[0]))), []
        while not work.done():
            start = time.monotonic()
            ok(other.registry.manifest("app", "image"), 200)
            waits.append(time.monotonic() - start)
    print(f"{len(waits)} pulls of another account in {sum(waits):.1f} s; the slowest took {max(waits):.3f} s")
    preview, _ = work.result()
    assert preview["packages"][0]["image_count"] == 100001 and len(waits) > 10
    assert org.served(seed) + other.served(image) == [False, True]
    ok(org.registry.manifest("app", preview["packages"][0]["images"][-1]["digest"]), 403)
    cluster.stop()


@pytest.mark.large
def test_blocking_long_lists_in_a_large_registry(start_cluster):
    """Prints the time of `block add --yes` with 20,000 packages, 250,000 versions and a million tags."""
    cluster = start_cluster(storage=1, workers=1)
    org, packhouse = Org(cluster), Shell(cluster)
    cluster.kill("metadb")
    cluster.query("""
        WITH p AS (INSERT INTO package (namespace_id, name, publisher_id, published_at)
            SELECT a.id, 'p' || n, a.id, now() FROM account a, generate_series(1, 20000) n WHERE a.login = %s
            RETURNING id),
        m AS (INSERT INTO manifest (package_id, algorithm, digest, kind, media_type, size, pushed_by, bytes, variety)
            SELECT id, 1, sha256((id || '.' || n)::bytea), 1, '', 2, 0, '{}', 0
            FROM p, generate_series(1, 12 + id %% 2) n RETURNING id, package_id, digest),
        b AS (INSERT INTO manifest_blob SELECT id, package_id, 1, sha256(digest) FROM m)
        INSERT INTO tag (package_id, name, manifest_id, updated_by)
        SELECT package_id, 't' || id || '-' || n, id, 0 FROM m, generate_series(1, 4) n""", org.path)
    cluster.query("INSERT INTO package_blob (package_id, algorithm, digest, protect_until, review_at) "
                  "SELECT package_id, 1, digest, now(), NULL FROM manifest_blob")
    cluster.query(PULL.replace("%s", "digest_text(1::smallint, sha256((p.id || '.1')::bytea))", 1), "", org.path, "%")
    cluster.query("ANALYZE")
    packhouse("login", cluster.url(), stdin=org.owner.token)
    stored = (digest_of(f"{id}.1".encode()) for id, in cluster.query("SELECT id FROM package"))
    for listed, affected in ((1, 1),) * 3 + ((5000, 1),) * 3 + ((5000, 5000),):
        digests = [next(stored) if n < affected else digest_of(random_bytes(9)) for n in range(listed)]
        before, start = cpu_seconds(cluster), time.monotonic()
        result = packhouse.json("block", "add", "--file", "-", "--owner", org.path, "--reason", "list", "--yes",
                                stdin="\n".join(digests))
        elapsed = time.monotonic() - start
        used = sum(now - before.get(stat, 0) for stat, now in cpu_seconds(cluster).items())
        print(f"{listed} digests, {affected} affected packages: {elapsed:.3f} s, {used:.3f} s of the servers' CPU")
        assert len(result["packages"]) == affected
    shutil.rmtree(packhouse.home)
    cluster.stop()
