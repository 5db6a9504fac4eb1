"""Bulk deletion and retention rules agree on what an image is and on what counts as use."""

import concurrent.futures
import datetime
import itertools
import json

import pytest

from harness.people import Person, invalid
from harness.registry import INDEX, MANIFEST, descriptor, digest_of, ok
from harness.run import wait_for

SHARES_CLUSTER = True

EVER = "2999-01-01T00:00:00Z"
EMPTY = "application/vnd.oci.empty.v1+json"
SIGNATURE = "application/vnd.dev.cosign.simplesigning.v1+json"
CACHE = "application/vnd.buildkit.cacheconfig.v0"
IN_TOTO = "application/vnd.in-toto+json"
names = (f"bulk-{number}" for number in itertools.count())


def in_days(days):
    return (datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days)).strftime("%Y-%m-%dT%H:%M:%SZ")


def media_type(manifest):
    return json.loads(manifest)["mediaType"]


def describe(manifest):
    return descriptor(manifest, media_type(manifest))


def digests(*manifests):
    return set(map(digest_of, manifests))


def tag_for(subject, suffix=""):
    return digest_of(subject).replace(":", "-") + suffix


class Package:
    """A new package. Versions are the bytes of their manifests."""

    def __init__(self, cluster, owner):
        name = next(names)
        self.cluster, self.owner, self.registry = cluster, owner, owner.registry()
        self.name, self.path = f"{owner.login}/{name}", f"user/packages/container/{name}"
        self.layers = json.loads(self.registry.push_image(self.name, "first", [b"{}"]))
        self.serial = itertools.count()

    def put(self, manifest, tag=None):
        ok(self.registry.put_manifest(self.name, tag or digest_of(manifest), manifest, media_type(manifest)), 201)
        return manifest

    def new(self, tag, **fields):
        annotations = {"serial": str(next(self.serial))}
        return self.put(json.dumps({"schemaVersion": 2, "annotations": annotations, **fields}).encode(), tag)

    def image(self, tag=None):
        return self.new(tag, mediaType=MANIFEST, config=self.layers["config"], layers=self.layers["layers"])

    def index(self, *children, tag=None):
        return self.new(tag, mediaType=INDEX, manifests=list(map(describe, children)))

    def artifact(self, kind, subject=None, tag=None):
        return self.new(tag, mediaType=MANIFEST, artifactType=kind, config=descriptor(b"{}", EMPTY),
                        layers=[descriptor(b"{}", kind)], **({"subject": describe(subject)} if subject else {}))

    def cache(self, tag):
        return self.new(tag, mediaType=MANIFEST, config=descriptor(b"{}", CACHE), layers=self.layers["layers"])

    def release(self, tag, platforms=("amd64", "arm64")):
        """An index, followed by its tagged platforms."""
        images = [self.image(f"{tag}-{name}") for name in platforms]
        return [self.index(*images, tag=tag), *images]

    def delete(self, manifest):
        [version] = [one for one in self.owner.get(f"{self.path}/versions") if one["name"] == digest_of(manifest)]
        ok(self.owner.ask("DELETE", f"{self.path}/versions/{version['id']}"), 204)

    def delete_first(self):
        self.delete(json.dumps(self.layers).encode())

    def tag(self, name, manifest):
        ok(self.owner.ask("PUT", f"{self.path}/tags/{name}", {"digest": digest_of(manifest)}), 200, 201)

    def request(self, method, reference):
        ok(self.registry.call(method, f"/v2/{self.name}/manifests/{reference}"), 200)

    def age(self, days):
        package = self.owner.get(self.path)["id"]
        for table, column in (("manifest", "created_at"), ("manifest", "pushed_again_at"), ("tag", "updated_at")):
            self.cluster.query(f"UPDATE {table} SET {column} = {column} - make_interval(days => %s) "
                               "WHERE package_id = %s RETURNING 1", days, package)

    def pages(self, body):
        cursor = {}
        while cursor.get("cursor", "") is not None:
            page = ok(self.owner.ask("POST", f"{self.path}/versions/delete", {**body, **cursor}), 200).json()
            cursor = {"cursor": page["cursor"]}
            yield page

    def bulk(self, dry_run=True, **body):
        """The digests of the deleted images and their parts; none may be deferred."""
        pages = list(self.pages({**body, "dry_run": dry_run}))
        assert not any(page["deferred"] for page in pages)
        return {one["name"] for page in pages for image in page["deleted"] for one in (image, *image.get("parts", ()))}

    def refused(self, **body):
        return {one["name"]: one["reason"] for page in self.pages(body) for one in page["refused"]}

    def reasons(self, keep, at=None, **rule):
        body = {"rules": [{"name": "rule", "keep": keep, **rule}], "kept": True, "at": at}
        images = ok(self.owner.ask("POST", f"{self.path}/retention/preview", body), 200).json()["images"]
        return {one["name"]: one["reason"] for one in images}

    def by_rule(self, keep, **rule):
        return {name for name, reason in self.reasons(keep, **rule).items() if reason == "rule"}


@pytest.fixture(name="owner", scope="module")
def an_owner(cluster):
    return Person(cluster)


@pytest.fixture(name="package")
def a_package(cluster, owner):
    return Package(cluster, owner)


def cosign_tags(package, tag):
    image = package.image(tag)
    return [image, package.artifact(SIGNATURE, tag=tag_for(image, ".sig")),
            package.artifact(IN_TOTO, tag=tag_for(image, ".att"))]


def referrers(package, tag):
    image = package.image(tag)
    report = package.artifact("application/x-report", image)
    return [image, report, package.artifact(SIGNATURE, report)]


def referrers_tag_schema(package, tag):
    image = package.image(tag)
    signature = package.artifact(SIGNATURE, image)
    return [image, signature, package.index(signature, tag=tag_for(image))]


def buildkit_attestations(package, tag):
    parts = [package.image(), package.image(), package.artifact(IN_TOTO)]
    return [package.index(*parts, tag=tag), *parts]


def nested_indexes(package, tag):
    platform = package.image()
    inner = package.index(platform)
    return [package.index(inner, tag=tag), inner, platform, package.artifact(SIGNATURE, platform)]


FORMATS = (cosign_tags, referrers, referrers_tag_schema, buildkit_attestations, nested_indexes)


@pytest.mark.parametrize("push", FORMATS)
def test_an_image_is_counted_and_deleted_with_its_parts(package, push):
    tagged = [push(package, f"v{number}") for number in range(3)]
    untagged = [push(package, None) for _ in range(3)]
    package.age(2)
    assert package.by_rule({"newest": 2}, tags=["v*"]) == digests(tagged[0][0])
    assert package.by_rule({"newest": 2}, untagged=True) == digests(untagged[0][0])
    assert package.bulk(untagged=True, kinds=["image", "index", "artifact"], keep=2) == digests(*untagged[0])
    assert package.bulk(tags=["*"], keep=3, limit=2) == {digest_of(json.dumps(package.layers).encode())}
    [page] = package.pages({"tags": ["v0"], "dry_run": True})
    assert [one["tags"] for one in page["deleted"]] == [["v0"]]
    for dry_run in (True, False):
        assert package.bulk(dry_run, tags=["v*"], keep=2, limit=3) == digests(*tagged[0])


def test_superseded_signatures_do_not_displace_images(package):
    old, kept = package.image(), package.image()
    signatures = [package.artifact(SIGNATURE, kept) for _ in range(2)]
    for count in (1, 2):
        package.index(*signatures[:count], tag=tag_for(kept))
    package.age(2)
    assert package.bulk(untagged=True, keep=1) == package.by_rule({"newest": 1}, untagged=True) == digests(old)


def test_tagged_platforms_are_counted_with_their_index(package):
    builds = [package.release(f"v{number}") for number in range(3)]
    package.age(2)
    assert package.bulk(tags=["v*"], keep=2, limit=1) == digests(*builds[0])
    assert package.by_rule({"newest": 2}, tags=["v*"]) == digests(*builds[0])
    assert package.reasons({"newest": 0}, tags=["*-amd64"])[digest_of(builds[0][1])] == "part"


def assert_both_delete(package, keep, expected, **conditions):
    assert package.by_rule({"newest": keep}, at=in_days(2), **conditions) == digests(*expected)
    for limit in (1, 1000):
        assert package.bulk(keep=keep, limit=limit, **conditions) == digests(*expected)


def test_platforms_that_wait_for_their_index_do_not_displace_releases(package):
    releases = [package.release(f"v{number}") for number in range(3)]
    platforms = [package.image("v3-linux-arm-v7")]
    package.index(package.image(), package.artifact(IN_TOTO), tag="v3-s390x")  # as BuildKit pushes one platform
    assert_both_delete(package, 2, releases[0], tags=["v*"])
    package.index(*platforms, tag="v3")
    assert_both_delete(package, 2, releases[0] + releases[1], tags=["v*"])


def test_an_index_that_does_not_match_does_not_change_the_order(package):
    images = [package.image(f"1.{number}.0") for number in range(4)]
    package.index(images[0], tag="prod")
    package.index(images[1], tag="staging")
    reasons = package.reasons({"newest": 2}, tags=["*.*.*"], at=in_days(2))
    assert [reasons[digest_of(one)] for one in images] == ["part", "part", "newest", "newest"]
    for limit in (1, 1000):
        body = {"tags": ["*.*.*"], "keep": 2, "limit": limit, "dependents": "refuse"}
        assert package.bulk(**body) == set()
        assert package.refused(**body) == dict.fromkeys(digests(*images[:2]), "needed")


def test_a_release_ranks_as_its_newest_matching_platform(package):
    releases = [package.release(f"v{number}") for number in range(3)]
    package.put(releases[0][1], "v0-amd64")
    assert_both_delete(package, 2, releases[1], tags=["v*"])
    assert set(package.refused(tags=["v*-*"], keep=2, limit=1, dependents="refuse")) == digests(*releases[1][1:])


def test_orphaned_platforms_do_not_displace_images(package):
    builds = [buildkit_attestations(package, "latest") for _ in range(4)]
    orphans = [package.image(), package.image()]
    package.delete(package.index(*orphans, tag="bad"))
    assert package.by_rule({"newest": 2}, untagged=True, at=in_days(2)) == digests(builds[0][0])
    assert package.bulk(untagged=True, keep=2, limit=3, older_than=EVER) == digests(*builds[0])


def test_caches_are_counted_separately(package):
    images = [package.image(f"v{number}") for number in range(3)]
    caches = [package.cache(f"v-cache-{number}") for number in range(3)]
    package.artifact("application/x-report", tag="report")
    assert_both_delete(package, 2, [images[0], caches[0]], tags=["v*"])
    assert package.bulk(kinds=["cache"]) == digests(*caches)


OTHER_TAGS = {
    "cache": lambda package, _image: package.cache("cache"),
    "platform": lambda package, _image: package.image("next-arm64"),
    "referrer": lambda package, image: package.artifact(IN_TOTO, image, "scan"),
}


@pytest.mark.parametrize("other", OTHER_TAGS)
def test_only_an_image_replaces_the_last_tagged_image(package, other):
    image = package.image("v1")
    OTHER_TAGS[other](package, image)
    package.delete_first()
    assert package.reasons({"newest": 0}, tags=["v*"], at=in_days(2))[digest_of(image)] == "last_tagged"
    assert package.refused(tags=["v*"]) == {digest_of(image): "last_tagged"}
    assert package.bulk(tags=["v*"], force=True) == digests(image)


@pytest.mark.parametrize("platforms", (("amd64", "arm64"), ("linux", "windows")))
def test_the_last_tagged_version_is_a_whole_release(package, platforms):
    release = package.release("v1", platforms)
    package.delete_first()
    package.put(release[1], f"v1-{platforms[0]}")
    assert_both_delete(package, 0, [], tags=["*"])


def test_a_cursor_is_rejected_with_other_conditions(package):
    for number in range(3):
        package.image(f"v{number}")
    body = {"tags": ["v*"], "keep": 1, "limit": 1}
    cursor = next(package.pages(body))["cursor"]
    for change in ({"keep": 3}, {"keep": 0}, {"tags": ["v0"]}):
        response = package.owner.ask("POST", f"{package.path}/versions/delete", {**body, **change, "cursor": cursor})
        invalid(response, "cursor", "invalid")


def test_renewing_a_hold_reports_a_deleted_image(package):
    image = package.image("v1")
    path, hold = f"{package.path}/holds/prod", {"digests": [digest_of(image)]}
    assert ok(package.owner.ask("PUT", path, hold), 200).json() == {"unknown": []}
    ok(package.registry.call("DELETE", f"/v2/{package.name}/manifests/{digest_of(image)}?force=true"), 202)
    assert ok(package.owner.ask("PUT", path, hold), 200).json() == {"unknown": [digest_of(image)]}


def test_a_head_by_digest_is_use_but_does_not_change_the_order(package):
    image, platform = package.image("v1"), package.image()
    index, unused = package.index(platform, tag="v2"), package.image("v3")
    package.age(40)
    for manifest in (image, platform):
        package.request("HEAD", digest_of(manifest))
    wait_for("the requests do not count", lambda: package.bulk(tags=["v*"], last_pulled_before=in_days(-7))
             == digests(unused))
    assert package.by_rule({"pulled_within": "7d"}, tags=["v*"]) == digests(unused)
    assert package.by_rule({"newest": 1, "pulled_within": "0s"}, tags=["v*"]) == digests(image, index)


def test_a_pull_within_the_minimum_age_keeps_an_image(package):
    pulled, unused = package.image("v1"), package.image("v2")
    signature = package.artifact(SIGNATURE, pulled)
    package.age(3)
    package.request("GET", "v1")
    wait_for("the pull does not count", lambda: package.bulk(tags=["v*"]) == digests(unused))
    assert package.refused(tags=["v1"], dependents="cascade") == {digest_of(pulled): "recently_pulled"}
    assert package.reasons({"newest": 0}, tags=["v*"])[digest_of(pulled)] == "recently_pulled"
    assert package.by_rule({"newest": 0}, tags=["v1"], at=in_days(2)) == digests(pulled)
    assert package.bulk(ids=[package.owner.get(f"{package.path}/tags/v1")["version_id"]]) == digests(pulled, signature)
    assert package.bulk(False, kinds=["signature"], dependents="revoke") == digests(signature)
    assert package.bulk(False, tags=["v1"], ignore_pulls=True) == digests(pulled)


def test_a_push_in_progress_is_neither_deleted_nor_counted(package):
    old = package.image()
    package.image()
    package.age(2)
    platform = package.image()
    assert package.bulk(untagged=True, keep=1) == package.by_rule({"newest": 1}, untagged=True) == digests(old)
    assert package.refused(untagged=True) == {digest_of(platform): "minimum_age"}
    assert package.bulk(untagged=True, older_than=EVER) == digests(platform)


def test_a_rollback_makes_an_image_newer_after_the_tag_has_moved_on(package):
    reverted, bad = package.image("v1"), package.image("v2")
    package.tag("prod", reverted)
    package.tag("prod", package.image("v3"))
    assert_both_delete(package, 2, [bad], tags=["v*", "prod"])


@pytest.mark.parametrize("restored", ["version", "package"])
def test_the_week_after_a_restore_does_not_bind_a_deletion_by_name(package, restored):
    index, *parts = buildkit_attestations(package, "v1")
    ids = {one["name"]: one["id"] for one in package.owner.get(f"{package.path}/versions")}
    paths = [f"{package.path}/versions/{ids[digest_of(one)]}" for one in (parts[0], index)]
    for path in paths if restored == "version" else [package.path]:
        ok(package.owner.ask("DELETE", path), 204)
        ok(package.owner.ask("POST", f"{path}/restore"), 204)
    named = {"ids": [ids[digest_of(index)]]}
    assert package.refused(tags=["v1"], **named) == {digest_of(index): "held"}
    assert package.bulk(**named) == package.bulk(False, **named) == digests(index, *parts)


def test_a_preview_names_tagged_referrers(package):
    scan = package.artifact("application/x-report", package.image("v1"), "scan-1")
    package.age(2)
    assert package.reasons({"newest": 0}, tags=["scan-*"])[digest_of(scan)] == "part"
    assert package.bulk(tags=["scan-*"], dependents="revoke") == digests(scan)


def delete_tag(package, _image):
    ok(package.owner.ask("DELETE", f"{package.path}/tags/spare"), 204)


def tag_and_move_on(package, image):
    package.tag("prod", image)
    package.tag("prod", package.image())


PUSHES = {
    "push with its tag": lambda package, image: package.put(image, "v1"),
    "push by digest": lambda package, image: package.put(image),
    "tag again": lambda package, image: package.tag("v1", image),
    "tag that moves on": tag_and_move_on,
    "tag that is pushed over": lambda package, _image: package.image("spare"),
    "tag that is deleted": delete_tag,
}


@pytest.mark.parametrize("use", PUSHES)
def test_pushes_and_tag_changes_count_as_use(package, use):
    used, unused = package.put(package.image("v1"), "spare"), package.image("v2")
    package.age(40)
    PUSHES[use](package, used)
    for condition in ("older_than", "last_pulled_before"):
        assert package.bulk(tags=["v*", "spare"], **{condition: in_days(-7)}) == digests(unused)
    for condition in ("pushed_within", "pulled_within"):
        assert package.by_rule({condition: "7d"}, tags=["v*", "spare"], at=in_days(2)) == digests(unused)


def test_a_repeated_push_makes_an_image_the_newest(package):
    reverted, newer = package.image("v1"), package.image("v2")
    package.put(reverted, "v1")
    assert package.bulk(tags=["v*"], keep=1) == digests(newer)


def test_losing_a_tag_does_not_displace_newer_images(package):
    older, newer = package.image("spare"), package.image()
    delete_tag(package, older)
    reasons = package.reasons({"newest": 1}, untagged=True, at=in_days(2))
    assert (reasons[digest_of(older)], reasons[digest_of(newer)]) == ("rule", "newest")


def test_a_head_by_tag_and_a_pull_of_any_part_count_as_use(cluster, package):
    unused, checked = package.image("v-unused"), package.image("v-checked")
    pulled = [push(package, f"v-{push.__name__}")[-1] for push in FORMATS]
    package.age(40)
    package.request("HEAD", "v-checked")
    for part in pulled:
        package.request("GET", digest_of(part))
    wait_for("the requests do not count", lambda: package.bulk(tags=["v*"], last_pulled_before=in_days(-7))
             == digests(unused))
    wait_for("the requests are not aggregated", lambda: cluster.query(
        "SELECT FROM download_check c JOIN manifest m ON m.id = c.manifest_id WHERE m.bytes = %s", checked))
    assert package.by_rule({"pulled_within": "7d"}, tags=["v*"]) == digests(unused)
    assert digests(checked) < package.bulk(tags=["v*"], older_than=in_days(-7), ignore_pulls=True)


def test_holds_and_protected_tags_apply_but_a_tagged_image_needs_no_minimum_age(package):
    held, young, platform = package.image("v1"), package.image("v2"), package.image("v3-amd64")
    protected = package.index(platform, tag="v3")
    ok(package.owner.ask("PUT", f"{package.path}/retention", {"protect": ["v3"], "minimum_age": "30d"}), 200)
    ok(package.owner.ask("PUT", f"{package.path}/holds/prod", {"digests": [digest_of(held)], "days": 7}), 200)
    assert package.bulk(tags=["v*"], dependents="cascade") == digests(young)
    assert package.refused(tags=["v*"]) == {digest_of(held): "held", digest_of(protected): "protected",
                                            digest_of(platform): "protected"}
    assert [package.reasons({"newest": 0}, tags=["v1"], at=in_days(days))[digest_of(held)]
            for days in (6, 31)] == ["held", "rule"]


def test_the_newest_tagged_image_is_the_one_that_stays(package):
    newest = package.put([package.image(f"v{number}") for number in range(3)][1], "v1")
    assert package.refused(older_than=EVER, limit=1) == {digest_of(newest): "last_tagged"}
    assert package.registry.tags(package.name) == ["v1"]


def test_ids_restrict_the_selection(package):
    def ids(of, *tags):
        return [of.owner.get(f"{of.path}/tags/{tag}")["version_id"] for tag in tags]

    other = Package(package.cluster, package.owner)
    other.image("v0")
    images = [package.image(f"v{number}") for number in range(5)]
    listed = ids(package, "v1", "v4", "v2", "v1") + ids(other, "v0")
    for wrong in ([], [0], ["x"], [1] * 1001):
        ok(package.owner.ask("POST", f"{package.path}/versions/delete", {"tags": ["v*"], "ids": wrong}), 422)
    assert package.bulk(dry_run=False, tags=["v*"], keep=2, ids=listed, limit=1) == digests(*images[1:3])
    assert package.bulk(dry_run=False, ids=listed) == digests(images[4])
    assert package.registry.tags(other.name) == ["first", "v0"]


def test_a_time_in_1970_is_a_condition(package):
    package.image("v1")
    assert package.bulk(tags=["v*"], older_than="1970-01-01T00:00:00Z") == set()


@pytest.mark.parametrize("dependents", ["defer", "cascade"])
def test_runnable_image_under_a_signature_tag_is_not_deleted_with_the_subject(package, dependents):
    old, new = package.image("v1"), package.image("v2")
    signature = package.artifact(SIGNATURE, tag=tag_for(old, ".sig"))
    runnable = [package.image(tag_for(old, ".att")), package.image(tag_for(new, ".sig"))]
    package.age(3)
    assert package.by_rule({"newest": 2}, tags=["*"]) == digests(json.dumps(package.layers).encode())

    body = {"tags": ["v1"], "dependents": dependents}
    assert package.bulk(**body) == package.bulk(False, **body) == digests(old, signature)
    assert package.bulk(untagged=True) == package.by_rule({"newest": 0}, untagged=True) == set()
    assert package.bulk(tags=["sha256-*"]) == package.bulk(False, tags=["sha256-*"]) == digests(*runnable)


@pytest.mark.parametrize("change", [
    "UPDATE tag SET name = 'new' WHERE name = 'old' AND package_id = %s",
    "INSERT INTO download_check SELECT manifest_id, now() FROM tag WHERE name = 'old' AND package_id = %s"])
def test_an_image_that_changes_during_the_request_is_reported(cluster, package, change):
    image, package_id = package.image("old"), package.owner.get(package.path)["id"]
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        with cluster.pooled_connection() as connection, connection.cursor() as cursor:
            cursor.execute("BEGIN; SELECT deletions_lock(%s)", [package_id])
            refused = pool.submit(package.refused, tags=["old"])
            wait_for("the deletion does not wait", lambda: cluster.query(
                "SELECT 1 FROM pg_stat_activity WHERE %s = ANY (pg_blocking_pids(pid))", connection.get_backend_pid()))
            cursor.execute(f"{change}; COMMIT", [package_id])
        assert refused.result() == {digest_of(image): "changed"}
    package.request("GET", digest_of(image))
