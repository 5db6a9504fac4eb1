"""Manifests as builders write them: what is taken, warned of and refused; what they say; guarded changes."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.registry import CONFIG, INDEX, LAYER, MANIFEST, descriptor, digest_of, ok, random_bytes

SHARES_CLUSTER = True

DOCKER = "application/vnd.docker.distribution.manifest.v2+json"
WINDOWS = {"os": "windows", "architecture": "amd64", "os.version": "10.0.20348.2340", "os.features": ["win32k"]}
NOTHING = object()


class Shelf:
    """A package of one user."""

    def __init__(self, user):
        self.user, self.name, self.registry = user, f"{user.login}/shelf", user.registry()
        self.config = json.dumps({"os": "linux", "architecture": "arm64", "rootfs": {"diff_ids": []}}).encode()
        self.layer = random_bytes(700)
        for data in (self.config, self.layer, b"{}"):
            self.registry.push_blob(self.name, data)

    def image(self, **more):
        """With its members in the order that they were given; NOTHING leaves one out."""
        whole = {"schemaVersion": 2, "mediaType": MANIFEST, "config": descriptor(self.config, CONFIG),
                 "layers": [descriptor(self.layer, LAYER)], **more}
        return json.dumps({key: value for key, value in whole.items() if value is not NOTHING}).encode()

    def put(self, reference, data, media=MANIFEST, **headers):
        headers = {key.replace("_", "-"): value for key, value in headers.items()}
        return self.registry.call("PUT", f"/v2/{self.name}/manifests/{reference}", data=data,
                                  headers={**({"Content-Type": media} if media else {}), **headers})

    def put_index(self, reference, *children, **more):
        data = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": children, **more}).encode()
        ok(self.put(reference, data, INDEX), 201)
        return data

    def pulled(self, reference):
        """(bytes, type)"""
        answer = ok(self.registry.manifest(self.name, reference), 200)
        return answer.content, answer.headers["Content-Type"]

    def version(self, tag):
        [found] = ok(self.registry.call("GET", f"/api/v3/user/packages/container/shelf/versions?tag={tag}"), 200).json()
        return found


@pytest.fixture(name="shelf")
def a_shelf(user):
    return Shelf(user)


def refused(answer, status, code):
    assert answer.status_code == status, f"{answer.status_code} {answer.text[:300]}"
    [error] = answer.json()["errors"]
    assert error["code"] == code
    return error


def test_what_is_missing_and_has_one_meaning_is_taken(shelf):
    taken = {
        "no-layers": shelf.image(layers=NOTHING),
        "null-layers": shelf.image(layers=None),
        "empty-type": shelf.image(mediaType=""),
        "null-annotation": shelf.image(annotations={"a": None, "b": "c"}),
        "nulls": shelf.image(manifests=None, subject=None, annotations=None, artifactType=None),
    }
    for tag, data in taken.items():
        answer = ok(shelf.put(tag, data), 201)
        assert "Warning" not in answer.headers
        assert shelf.pulled(tag) == (data, MANIFEST)


def test_who_pushes_what_some_cannot_pull_is_warned(shelf):
    """It is kept as it came."""
    short = {**descriptor(shelf.layer, LAYER), "size": 5}
    unsized = {"mediaType": LAYER, "digest": digest_of(shelf.layer)}
    untyped = {"digest": digest_of(shelf.layer), "size": len(shelf.layer)}
    there = f"{digest_of(shelf.layer)} has 700 bytes"
    for data, said in (
            (shelf.image(layers=[short]), f"layers[0].size is 5, but {there}"),
            (shelf.image(layers=[descriptor(shelf.layer, LAYER), unsized]), f"layers[1].size is 0, but {there}"),
            (shelf.image(layers=[untyped]), "layers[0].mediaType is missing"),
            (shelf.image(layers=[descriptor(shelf.layer, "tar")]), "layers[0].mediaType is missing or invalid"),
            (shelf.image(config={**descriptor(shelf.config, CONFIG), "size": 1}), "config.size is 1, but")):
        warning = ok(shelf.put("odd", data), 201).headers["Warning"]
        assert warning.startswith('299 - "' + said) and warning.endswith('"'), warning
        assert shelf.pulled("odd") == (data, MANIFEST)
    # many of them are said in a few words
    many = shelf.image(layers=[{**short, "size": size} for size in range(500)])
    assert 50 < len(ok(shelf.put("odd", many), 201).headers["Warning"]) <= 4096


def test_children_without_type_are_what_is_here(shelf):
    """A manifest, or else a blob; nothing is guessed of what is missing."""
    image = shelf.image()
    ok(shelf.put("v1", image), 201)
    children = [{"digest": digest_of(image), "size": len(image) + 1}, {"digest": digest_of(shelf.layer), "size": 700}]
    data = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": children}).encode()
    warning = ok(shelf.put("all", data, INDEX), 201).headers["Warning"]
    assert "manifests[0].mediaType is missing" in warning and f"has {len(image)} bytes" in warning
    assert refused(shelf.registry.call("DELETE", f"/v2/{shelf.name}/manifests/{digest_of(image)}"), 405, "DENIED")
    assert refused(shelf.registry.call("DELETE", f"/v2/{shelf.name}/blobs/{digest_of(shelf.layer)}"), 405, "DENIED")
    absent = {"digest": digest_of(b"absent"), "size": 6}
    data = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": [*children, absent]}).encode()
    error = refused(shelf.put("all", data, INDEX), 404, "MANIFEST_BLOB_UNKNOWN")
    assert error["detail"] == {"digest": digest_of(b"absent")}


def test_a_member_of_the_wrong_kind_is_named(shelf):
    image = shelf.image()
    ok(shelf.put("v1", image), 201)
    child = descriptor(image, MANIFEST)
    data = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": [
        child, child, {**child, "platform": {"os": "linux", "architecture": "arm", "variant": 7}}]}).encode()
    message = refused(shelf.put("v2", data, INDEX), 400, "MANIFEST_INVALID")["message"]
    assert message == 'manifests[2].platform.variant is a number, but must be a string such as "v8"'


def test_a_manifest_without_type_is_what_its_members_make_it(shelf):
    image = shelf.image(mediaType=NOTHING)
    for wrong in (None, "text/plain", INDEX, DOCKER.replace("v2", "v1")):
        ok(shelf.put("v1", image, wrong), 201)
        assert shelf.pulled("v1") == (image, MANIFEST)
    # who says it is believed, from then on, and who says nothing takes nothing back
    for media in (DOCKER, None):
        ok(shelf.put("v1", image, media), 201)
        assert shelf.pulled("v1") == (image, DOCKER)
        assert shelf.version("v1")["media_type"] == DOCKER
    ok(shelf.put("v1", image, MANIFEST), 201)
    assert shelf.pulled(digest_of(image)) == (image, MANIFEST)


def test_sizes_of_an_index_that_lists_indexes(shelf):
    """Each blob counts once; what another index needs as well is no one's alone."""
    blobs = [random_bytes(size) for size in (1000, 2000, 4000)]
    images = []
    for data in blobs:
        shelf.registry.push_blob(shelf.name, data)
        images.append(shelf.image(layers=[descriptor(data, LAYER)]))
        ok(shelf.put(digest_of(images[-1]), images[-1]), 201)
    children = [descriptor(image, MANIFEST) for image in images]
    inner = shelf.put_index("inner", *children[:2])
    outer = shelf.put_index("outer", descriptor(inner, INDEX), children[2])
    shelf.put_index("top", descriptor(outer, INDEX), descriptor(inner, INDEX))
    whole = sum(map(len, blobs)) + len(shelf.config)
    for tag, size, alone in (("inner", 3000 + len(shelf.config), 3000), ("top", whole, whole)):
        found = shelf.version(tag)
        assert (found["compressed_size"], found["unique_size"]) == (size, alone), tag
    shelf.put_index("other", children[0], name="other")
    found = shelf.version("top")
    assert (found["compressed_size"], found["unique_size"]) == (whole, 6000)


def test_the_system_that_an_image_is_for(shelf):
    """By its config, or by the index that lists it."""
    config = json.dumps(WINDOWS).encode()
    shelf.registry.push_blob(shelf.name, config)
    ok(shelf.put("config", shelf.image(config=descriptor(config, CONFIG))), 201)
    assert shelf.version("config")["platform"] == {**WINDOWS, "variant": None}
    image = shelf.image(config=descriptor(b"{}", CONFIG))
    ok(shelf.put("index", image), 201)
    assert shelf.version("index")["platform"] is None
    shelf.put_index("all", {**descriptor(image, MANIFEST), "platform": WINDOWS})
    assert shelf.version("index")["platform"] == {**WINDOWS, "variant": None}


@pytest.mark.parametrize("media", [CONFIG, "application/vnd.example.config.v1+json"])
def test_an_artifact_is_for_the_platform_that_its_config_names(shelf, media):
    artifact = shelf.image(config=descriptor(shelf.config, media), artifactType="application/vnd.example.tool")
    ok(shelf.put("tool", artifact), 201)
    found = shelf.version("tool")
    assert found["kind"] == "artifact"
    assert found["platform"] == {"os": "linux", "architecture": "arm64", "variant": None}


def test_of_those_who_create_a_tag_at_once_one_does(shelf):
    images = [shelf.image(annotations={"number": str(number)}) for number in range(8)]
    with ThreadPoolExecutor(len(images)) as pool:
        made = list(pool.map(lambda n: Shelf.put(
            type("Other", (), {"registry": shelf.user.registry(1 + n % 2), "name": shelf.name})(),
            "once", images[n], If_None_Match="*"), range(len(images))))
    won = [number for number, answer in enumerate(made) if answer.status_code == 201]
    assert len(won) == 1, [answer.status_code for answer in made]
    assert shelf.pulled("once")[0] == images[won[0]]
    for number, answer in enumerate(made):
        if number not in won:
            error = refused(answer, 412, "PRECONDITION_FAILED")
            assert error["detail"] == {"digest": digest_of(images[won[0]])} and "once" in error["message"]
            assert shelf.registry.manifest(shelf.name, digest_of(images[number])).status_code == 404  # nothing is left


def test_a_tag_moves_only_from_where_it_is_believed_to_be(shelf):
    one, two, three = (shelf.image(annotations={"number": number}) for number in "123")
    refused(shelf.put("v1", one, If_Match="*"), 412, "PRECONDITION_FAILED")
    ok(shelf.put("v1", one, If_None_Match="*"), 201)
    tag = ok(shelf.registry.manifest(shelf.name, "v1")).headers["ETag"]
    ok(shelf.put("v1", two, If_Match=f'"x", {tag}'), 201)
    for guard in ({"If_Match": tag}, {"If_Match": f'W/"{digest_of(two)}"'}, {"If_None_Match": f'W/"{digest_of(two)}"'}):
        answer = shelf.put("v1", three, **guard)
        assert refused(answer, 412, "PRECONDITION_FAILED")["detail"] == {"digest": digest_of(two)}
        assert answer.headers["ETag"] == f'"{digest_of(two)}"'
    assert shelf.pulled("v1")[0] == two
    for wrong in (digest_of(two), '"open', "", '"*"', '"\xe9"'):
        refused(shelf.put("v1", three, If_Match=wrong), 400, "REQUEST_INVALID")
    ok(shelf.put("v1", three, If_Match="*", If_None_Match=tag), 201)
    # by digest: whether it is there
    refused(shelf.put(digest_of(two), two, If_None_Match="*"), 412, "PRECONDITION_FAILED")
    ok(shelf.put(digest_of(two), two, If_Match="*"), 201)


def test_what_is_not_what_somebody_believes_is_not_deleted(shelf):
    one, two = (shelf.image(annotations={"number": number}) for number in "12")
    ok(shelf.put("v1", one), 201)
    ok(shelf.put("v1", two), 201)

    def delete(reference, **headers):
        return shelf.registry.call("DELETE", f"/v2/{shelf.name}/manifests/{reference}", headers=headers)

    refused(delete("v1", **{"If-Match": f'"{digest_of(one)}"'}), 412, "PRECONDITION_FAILED")
    refused(delete("v1", **{"If-None-Match": "*"}), 412, "PRECONDITION_FAILED")
    refused(delete("v2", **{"If-Match": "*"}), 404, "MANIFEST_UNKNOWN")
    refused(delete(digest_of(two), **{"If-Match": f'"{digest_of(one)}"'}), 412, "PRECONDITION_FAILED")
    refused(delete(digest_of(b""), **{"If-Match": '"x"'}), 404, "MANIFEST_UNKNOWN")
    assert shelf.pulled("v1")[0] == two
    ok(delete("v1", **{"If-Match": f'"{digest_of(two)}"'}), 202)
    ok(delete(digest_of(two), **{"If-Match": f'"{digest_of(two)}"'}), 202)
    ok(delete(digest_of(one), **{"If-Match": "*"}), 202)
