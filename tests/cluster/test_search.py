"""The search for images by tag, commit and digest, and for packages by part of their name."""

import collections
import contextlib
import json
import re
import subprocess
import urllib.parse

import pytest
import requests

from harness.client import new_shell  # noqa: F401
from harness.cluster import ROOT
from harness.people import Person
from harness.registry import INDEX, MANIFEST, descriptor, digest_of, manifest_of, ok

SHARES_CLUSTER = True

COMMIT = "4f2a91c0d3b7e65a8812c4f09be7d1a35c6e2f70"
REVISION = "org.opencontainers.image.revision"


def push(person, name, tags, labels=None):
    """Pushes an image without layers. Returns its manifest."""
    config = json.dumps({"os": "linux", "architecture": "amd64", "config": {"Labels": labels}, "id": tags}).encode()
    registry, manifest = person.registry(), manifest_of(config, [])
    registry.push_blob(name, config)
    for reference in tags or [digest_of(manifest)]:
        ok(registry.put_manifest(name, reference, manifest), 201)
    return manifest


def search(person, text, more=""):
    return person.get(f"search?q={urllib.parse.quote(text)}{more}")


def images(person, text, more=""):
    return [f"{one['package'].partition('/')[2]}:{one['tag']} {one['matched']}"
            for one in search(person, text, more)["images"]]


@pytest.fixture(scope="module")
def owner(cluster):
    owner = Person(cluster)
    push(owner, f"{owner.login}/userservice", ["20240101-4f2a91c", "v2.5.4"])
    push(owner, f"{owner.login}/web-admin", ["2.5.4"], {REVISION: COMMIT[:7] + "f" * 33})
    owner.digest = digest_of(push(owner, f"{owner.login}/web", ["2.5.4", "RC"], {REVISION: COMMIT}))
    return owner


BY_COMMIT = ["web:2.5.4 commit", "userservice:20240101-4f2a91c tag"]


@pytest.mark.parametrize("text, expected", [
    (COMMIT, BY_COMMIT),
    (COMMIT[:8].upper(), BY_COMMIT),
    (f"https://git.example.org/acme/web/commit/{COMMIT}#diff", BY_COMMIT),
    (COMMIT[:7], ["web:2.5.4 commit", "web-admin:2.5.4 commit", BY_COMMIT[1]]),
    (COMMIT[:6], []),
    ("2.5.4", ["web:2.5.4 tag", "web-admin:2.5.4 tag", "userservice:v2.5.4 tag"]),
    ("rc", ["web:RC tag"]),
    ("vrc", []),
    ("service 2.5.4", ["userservice:v2.5.4 tag"]),
    ("% 2.5.4", []),
    ("{owner}/web 2.5.4", ["web:2.5.4 tag"]),
    ("docker pull localhost:5000/{owner}/web:2.5.4", ["web:2.5.4 tag"]),
    ("FROM --platform=linux/amd64 hub.example.org/{owner}/web:RC AS build", ["web:RC tag"]),
    ('  - image: "localhost:5000/{owner}/web:RC" # pinned', ["web:RC tag"]),
    ('"image": "{owner}/web:RC",', ["web:RC tag"]),
    ("'{owner}/web:RC'", ["web:RC tag"]),
    ("skopeo copy docker://localhost:5000/{owner}/web:RC oci-archive:web.tar", ["web:RC tag"]),
    ("docker run --rm -p 80:80 -v data:/data --platform linux/amd64 {owner}/web:RC bin/sh", ["web:RC tag"]),
    ("crane copy example.org/other/web:1 {host}/{owner}/web:RC", ["web:RC tag"]),
    ("helm pull oci://{host}/{owner}/web --version RC", ["web:RC tag"]),
    ("{host}/{owner}/web   RC   0123456789ab   2 days ago", ["web:RC tag"]),
    ('2026/03/01 10:00:00 Failed to pull image "hub.example.org/{owner}/web:RC": ' + "error " * 60, ["web:RC tag"]),
    ("IMAGE={owner}/web:RC", ["web:RC tag"]),
    ("请部署 {host}/{owner}/web:RC，谢谢", ["web:RC tag"]),
    ("镜像:{owner}/web:RC已部署", ["web:RC tag"]),
    ("“{owner}/web:RC”", ["web:RC tag"]),
    ("image: ${{REGISTRY}}/{owner}/web:RC", ["web:RC tag"]),
    ("docker pull $REGISTRY/{owner}/web:RC", ["web:RC tag"]),
    ("image: {{{{ .Values.registry }}}}/{owner}/web:RC", ["web:RC tag"]),
    ("GET /v2/{owner}/web/manifests/RC 200", ["web:RC tag"]),
    ('[10/Jan/2026:13:28:24 +0000] "HEAD /v2/{owner}/web/manifests/{digest}?ns=a HTTP/1.1"', ["web:2.5.4 digest"]),
    ('Get "https://{host}/v2/{owner}/web/manifests/RC": EOF', ["web:RC tag"]),
    (f"提交{COMMIT[:8]}已合并", BY_COMMIT),
    (f"   abc1234..{COMMIT[:8]}  main -> main", BY_COMMIT),
    (f" + abc1234...{COMMIT[:8]} main -> origin/main (forced update)", BY_COMMIT),
    (f"Merge: abc1234 {COMMIT[:8]}", BY_COMMIT),
    (f"{COMMIT[:8]} abc1234 is reverted", BY_COMMIT),
    (f"v1.0.0-3-g{COMMIT[:8]}", BY_COMMIT),
    (f"service v1.0.0-3-g{COMMIT[:8]}-dirty", BY_COMMIT[1:]),
    (f"commit {COMMIT}", BY_COMMIT),
    (f"commit {COMMIT} (HEAD -> main, origin/main)", BY_COMMIT),
    (f"{COMMIT[:8]} Bump example.org/other/library", BY_COMMIT),
    (f"HEAD is now at {COMMIT[:8]}", BY_COMMIT),
    (f"GIT_SHA={COMMIT}", BY_COMMIT),
    (f"service {COMMIT}", BY_COMMIT[1:]),
    (f"{{owner}}/web-admin {COMMIT}", []),
    ("1: digest: {digest} size: 528", ["web:2.5.4 digest"]),
    ("{owner}/web:other@{digest}", ["web:2.5.4 digest"]),
    ("{digest:.19}", ["web:2.5.4 digest"]),
    ("{hex}", ["web:2.5.4 digest"]),
    ("{digest:.19}0123456789", []),
])
def test_images_are_found(cluster, owner, text, expected):
    assert images(owner, text.format(owner=owner.login, digest=owner.digest, hex=owner.digest[7:19],
                                     host=cluster.url().partition("://")[2])) == expected


def test_every_commit_in_a_tag_is_found_also_after_an_upgrade(cluster):
    person = Person(cluster)
    commits = {"feedback-form-5e2a91c": "5e2a91c", "build6e2a91c": "6e2a91c", "releaseABCD123": "abcd123",
               "20260319-7654321": "7654321", "8e2a91c-9e2a91c": "9e2a91c", "v1.0.0-3-g7e2a91c": "7e2a91c"}
    push(person, f"{person.login}/app", list(commits))
    keys = ("tag_commit WHERE package_id = %s", person.get("user/packages/container/app")["id"])

    def assert_found():
        for tag, commit in commits.items():
            assert images(person, commit) == images(person, commit + "f" * 33) == [f"app:{tag} tag"]
            assert images(person, tag) == [f"app:{tag} tag"]

    assert_found()
    cluster.query(f"DELETE FROM {keys[0]}", keys[1])
    script = (ROOT / "metadb/schema/changes/0669_fill_tag_commits.sql").read_text(encoding="utf-8")
    for (statement,) in cluster.query(script.replace("%", "%%")):
        cluster.query(statement)
    assert_found()
    ok(person.ask("DELETE", "user/packages/container/app/tags/build6e2a91c"), 204)
    assert not cluster.query(f"SELECT FROM {keys[0]} AND name LIKE 'build%%'", keys[1])


def test_indexing_a_package_builds_no_hash_table(cluster, owner):
    """Its size would follow work_mem, which made publishing a package take 70 ms with 256 MB."""
    with contextlib.closing(cluster.database()) as database, database.cursor() as cursor:
        cursor.execute("SET work_mem = '256MB'; SET client_min_messages = log; SET debug_print_plan = on;"
                       "SET debug_pretty_print = off")
        database.notices = collections.deque()
        cursor.execute("SELECT index_package(p) FROM package p WHERE id = %s",
                       [owner.get("user/packages/container/web")["id"]])
        plans = " ".join(" ".join(database.notices).split())
    assert "{UNIQUE" in plans and ":aggstrategy 2" not in plans


def test_packages_are_found_by_part_of_their_name(owner):
    for path in ("packages?q=service", "packages?q=ERSERV&sort=name", f"packages?q=ce&owner={owner.login}"):
        assert [one["name"] for one in owner.get(path)] == ["userservice"]
    assert len(search(owner, f"{owner.login}/")["packages"]) == 3


def test_text_outside_ascii_is_searched_whole(cluster):
    person = Person(cluster)
    for name, description in ("one", "redis缓存服务 café"), ("two", "redis集群 cafeteria"):
        push(person, f"{person.login}/{name}", ["1"], {"org.opencontainers.image.description": description})
    for text in ("缓存", "redis缓存", "redis 服务", f"{person.login}/缓存", "café缓存"):
        assert [one["name"] for one in search(person, text)["packages"]] == ["one"], text


def test_search_reveals_nothing_about_unreadable_packages(cluster, owner):
    stranger = Person(cluster)
    for text in (COMMIT, "2.5.4", owner.digest, "service", f"{owner.login}/web:2.5.4"):
        anonymous = requests.get(f"{cluster.url()}/api/v3/search", {"q": text, "per_page": 1}, timeout=120)
        for found in (search(stranger, text, "&per_page=1"), ok(anonymous, 200).json()):
            assert not (found["images"] or found["packages"] or found["more_images"] or found["query"]["owner"])


def test_former_name_finds_the_package_for_its_readers(cluster):
    person, stranger = Person(cluster), Person(cluster)
    old = f"{person.login}/before"
    push(person, old, ["1"])
    person.do("POST", f"users/{person.login}/packages/container/before/rename", {"name": "after"})
    assert [one["name"] for one in search(person, old)["packages"]] == ["after"]
    push(person, f"{old}-tools", ["1"])
    assert images(person, f"localhost:5000/{old}:1") == ["after:1 tag"]
    assert [one["name"] for one in search(person, old)["packages"]] == ["before-tools"]
    assert search(stranger, f"{old}:1")["query"] == {"owner": None, "name": old, "version": "1"}
    assert requests.get(f"{cluster.url()}/api/v3/search?q=a/%ff:1", timeout=120).status_code in (400, 422)


def test_own_image_is_found_behind_many_unreadable_ones(cluster):
    first, second = Person(cluster), Person(cluster)
    push(first, f"{first.login}/old", ["common"])
    for number in range(9):
        push(second, f"{second.login}/new{number}", ["common"])
    assert images(first, "common", "&per_page=1") == ["old:common tag"]
    assert images(second, "common", "&per_page=2") == ["new8:common tag", "new7:common tag"]
    assert [search(one, "common", "&per_page=1")["more_images"] for one in (first, second)] == [False, True]


def test_index_stands_for_its_platforms_until_it_is_deleted(cluster):
    person, commit = Person(cluster), "abcdef12" * 5
    name = f"{person.login}/multi"
    push(person, name, ["other"])
    child = descriptor(push(person, name, [], {REVISION: commit}), MANIFEST)
    child["platform"] = {"os": "linux", "architecture": "amd64"}
    index = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": [child]}).encode()
    ok(person.registry().put_manifest(name, "all", index, INDEX), 201)
    assert images(person, commit) == ["multi:all commit"]
    ok(person.registry().call("DELETE", f"/v2/{name}/manifests/{digest_of(index)}"), 202)
    assert images(person, commit) == ["multi:None commit"] and images(person, digest_of(index)) == []


def test_client_prints_the_reference_to_pull(cluster, owner, packhouse):
    packhouse("login", cluster.url(), stdin=owner.token)
    assert f"{cluster.url().partition('://')[2]}/{owner.login}/web:2.5.4 " in packhouse("search", COMMIT)
    assert f"{owner.login}/userservice" in packhouse("search", "service")
    assert [one["tag"] for one in packhouse.json("search", "service", "2.5.4")["images"]] == ["v2.5.4"]
    assert "Nothing that you can read" in packhouse.attempt("search", "zzzz").stderr
    assert re.search(f"^Commit: +{COMMIT}$", packhouse("version", "show", f"{owner.login}/web:RC"), re.M)


def test_client_searches_public_packages_without_a_token(cluster, packhouse):
    person = Person(cluster)
    for name in "open", "closed":
        push(person, f"{person.login}/{name}", ["1"])
    person.do("PUT", f"users/{person.login}/packages/container/open/visibility", {"visibility": "public"})
    found = packhouse.json("search", f"{person.login}/", PACKHOUSE_URL=cluster.url())
    assert [one["name"] for one in found["packages"]] == ["open"]
    refused = subprocess.run([packhouse.program, "--dir", cluster.dir, "--as-admin", "search", "open"], env={},
                             capture_output=True, text=True, timeout=120, check=False)
    assert "can list packages, but has no access to their contents" in refused.stderr
