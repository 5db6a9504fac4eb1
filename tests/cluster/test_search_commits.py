"""What a search for a commit offers to pull, and who finds a deleted image by its commit or its ID."""

import json

import requests

from harness.client import new_shell  # noqa: F401
from harness.people import OWNER_SCOPES, Person
from harness.registry import INDEX, MANIFEST, descriptor, digest_of, manifest_of, ok
from harness.run import wait_for

SHARES_CLUSTER = True

PATH = "user/packages/container/app"


def push(person, tags, commit):
    """Pushes an index with one image. Returns the digests of both."""
    config = json.dumps({"os": "linux", "architecture": "amd64",
                         "config": {"Labels": {"org.opencontainers.image.revision": commit}}}).encode()
    registry, name, image = person.registry(), f"{person.login}/app", manifest_of(config, [])
    registry.push_blob(name, config)
    ok(registry.put_manifest(name, digest_of(image), image), 201)
    child = {**descriptor(image, MANIFEST), "platform": {"os": "linux", "architecture": "amd64"}}
    index = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": [child]}).encode()
    for tag in tags:
        ok(registry.put_manifest(name, tag, index, INDEX), 201)
    return digest_of(index), digest_of(image)


def test_commit_is_pulled_by_a_release_tag_or_its_digest(cluster):
    person = Person(cluster)
    for number, (tags, expected) in enumerate([(["latest", "2.0", "2.0.0", "sha-0a0a0a0"], ":2.0.0"),
                                               (["production", "sha-1b1b1b1"], ":sha-1b1b1b1"), (["main"], None)]):
        commit = f"c{number}d5" * 10
        digest, _ = push(person, tags, commit)
        (found,) = person.get(f"search?q={commit}")["images"]
        assert found["reference"].endswith(f"/app{expected or '@' + digest}")
        for text in (commit, commit[:7], digest[:19]):
            assert [one["name"] for one in person.get(f"{PATH}/versions?q={text}")] == [digest]


def test_only_admins_find_a_deleted_image(cluster, packhouse):
    owner, stranger, commit = Person(cluster, OWNER_SCOPES), Person(cluster), "e7a1" * 10
    push(owner, ["2"], "0" * 40)
    digest, _ = push(owner, ["1"], commit)
    owner.do("PUT", f"{PATH}/visibility", {"visibility": "public"})
    (version,) = owner.get(f"{PATH}/versions?tag=1")
    ok(owner.ask("POST", f"{PATH}/versions/delete", {"tags": ["1"]}), 200)
    found = owner.get(f"search?q={commit}")
    assert (found["images"], [(one["digest"], one["tag"]) for one in found["deleted_images"]]) == ([], [(digest, "1")])
    assert [(run["versions"], run["images"]) for run in owner.get(f"{PATH}/versions/deletion-runs")] == [(2, 1)]
    packhouse("login", cluster.url(), stdin=owner.token)
    assert "DELETED IMAGE" in packhouse("search", "commit", commit)

    anonymous = requests.get(f"{cluster.url()}/api/v3/search?q={commit}", timeout=120).json()
    assert stranger.get(f"search?q={commit}")["deleted_images"] == anonymous["deleted_images"] == []
    query = f"packages/container/app/versions/last-deletion?version_id={version['id']}"
    assert owner.get(f"user/{query}")["deletion"]["digest"] == digest
    push(stranger, ["1"], commit)
    assert stranger.get(f"users/{owner.login}/{query}") == stranger.get(f"user/{query}") == {"deletion": None}

    ok(owner.ask("POST", f"{PATH}/versions/purge", {"all": True}), 200)
    assert owner.get(f"search?q={owner.login}/app@{commit}")["deleted_images"] == []


def test_pull_totals_count_a_multi_platform_image_once(cluster):
    person = Person(cluster, OWNER_SCOPES)
    index, image = push(person, ["1"], "a" * 40)
    _, alone = push(person, ["2"], "b" * 40)
    for digest in (index, image, alone):
        ok(person.registry().manifest(f"{person.login}/app", digest), 200)

    def totals(more=""):
        return [(one["record_count"], one["pull_count"])
                for one in person.get(f"user/pull-records?totals=true{more}")["totals"]]

    wait_for("three records count as two pulls", lambda: totals() == [(3, 2)])
    assert totals(f"&package=app&digest={image}") == [(1, 1)]
