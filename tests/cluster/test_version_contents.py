"""The contents of a version in the REST API: platforms, layers, history, config, manifest and related versions."""

import itertools
import json

import pytest

from harness.people import Person, invalid, refused, walk
from harness.registry import CONFIG, INDEX, MANIFEST, descriptor, digest_of, manifest_of, ok

SHARES_CLUSTER = True

names = (f"filled-{number}" for number in itertools.count(1))
BUILT = "2026-01-02T03:04:05Z"
HISTORY = [{"created": BUILT, "created_by": "COPY / /"}, {"created_by": "ENV A=1", "empty_layer": True},
           {"created_by": 7, "comment": "by hand"}]
RUN = {"Entrypoint": ["/app"], "Env": ["A=1"], "Labels": {"team": "<b>shop</b>", "odd": 7}}


class Package:
    """An index of two images, one with a signature."""

    def __init__(self, cluster):
        self.owner, self.name = Person(cluster), next(names)
        self.full, self.registry = f"{self.owner.login}/{self.name}", self.owner.registry()
        self.path = f"user/packages/container/{self.name}/versions"
        self.images = [self.push(architecture) for architecture in ("amd64", "arm64")]
        self.index = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "annotations": {"a": "b"}, "manifests": [
            {**descriptor(image, MANIFEST), "platform": {"os": "linux", "architecture": architecture}}
            for image, architecture in zip(self.images, ("amd64", "arm64"))]}).encode()
        ok(self.registry.put_manifest(self.full, "v1", self.index, INDEX), 201)
        self.signature = self.push("none", subject=descriptor(self.images[0], MANIFEST), artifactType="a/signature")

    def push(self, architecture, **more):
        config = json.dumps({"os": "linux", "architecture": architecture, "created": BUILT, "config": RUN,
                             "history": HISTORY, "rootfs": {"type": "layers", "diff_ids": []}}).encode()
        layers = [b"one of " + architecture.encode(), b"another"]
        for data in (*layers, config):
            self.registry.push_blob(self.full, data)
        manifest = manifest_of(config, layers, **more)
        ok(self.registry.put_manifest(self.full, digest_of(manifest), manifest), 201)
        return manifest

    def version(self, manifest):
        [found] = self.owner.get(f"{self.path}?digest={digest_of(manifest)}")
        return found

    def contents(self, manifest):
        return self.owner.get(f"{self.path}/{self.version(manifest)['id']}/contents")


@pytest.fixture(scope="module")
def package(cluster):
    return Package(cluster)


def test_an_image_shows_its_layers_history_and_config(package):
    said, manifest = package.contents(package.images[1]), json.loads(package.images[1])
    assert said["name"] == digest_of(package.images[1]) and said["kind"] == "image"
    assert said["layers"] == [{"digest": one["digest"], "media_type": one["mediaType"], "size": one["size"],
                               "title": None, "foreign": False} for one in manifest["layers"]]
    assert [step["layer"] for step in said["history"]] == [0, None, 1]
    assert [step["created_by"] for step in said["history"]] == ["COPY / /", "ENV A=1", None]
    assert said["history"][0]["created_at"] == said["built_at"] == BUILT
    assert json.dumps(said["config"], sort_keys=True) == json.dumps(RUN, sort_keys=True)  # 7 is not 7.0
    assert said["labels"] == {"team": "<b>shop</b>"}
    assert said["manifests"] == [] and said["manifest_count"] == 0


def test_an_index_shows_its_platforms(package):
    said = package.contents(package.index)
    assert said["annotations"] == {"a": "b"} and said["layers"] == said["history"] == [] and said["config"] is None
    assert said["manifest_count"] == 2
    for one, image, architecture in zip(said["manifests"], package.images, ("amd64", "arm64")):
        version = package.version(image)
        assert one["platform"] == {"os": "linux", "architecture": architecture, "variant": None}
        assert (one["version_id"], one["digest"], one["size"]) == (version["id"], digest_of(image), len(image))
        assert one["compressed_size"] == version["compressed_size"] > 0 and one["kind"] == "image"
    [tag] = package.owner.get(f"{package.path.removesuffix('/versions')}/tags")
    assert [(one["architecture"], one["compressed_size"]) for one in tag["platforms"]] == [
        (one["platform"]["architecture"], one["compressed_size"]) for one in said["manifests"]]
    assert package.version(package.index)["platforms"] == tag["platforms"] and tag["kind"] == "index"


def test_the_manifest_is_the_one_that_was_pushed(package):
    for manifest in (package.index, *package.images, package.signature):
        path = f"{package.path}/{package.version(manifest)['id']}/manifest"
        assert ok(package.owner.ask("GET", path), 200).content == manifest


def test_versions_are_filtered_by_related_version(package):
    def listed(query):
        return [one["name"] for one in walk(package.owner, f"{package.path}?per_page=1&{query}")]

    subject, parent = digest_of(package.images[0]), digest_of(package.index)
    assert listed(f"subject={subject}") == [digest_of(package.signature)] and listed(f"subject={parent}") == []
    assert listed(f"parent={parent}") == [digest_of(image) for image in package.images[::-1]]
    assert listed(f"parent={subject}") == []
    for query, field in (("subject=x", "subject"), ("parent=v1", "parent"), (f"parent={parent}&page=2", "page"),
                         (f"subject={subject}&parent={parent}", "parent")):
        invalid(package.owner.ask("GET", f"{package.path}?{query}"), field, "invalid")


def test_page_of_large_signatures_is_bounded(package):
    """Their annotations are read with them: a hundred of 4 MB each would fill a worker."""
    subject = descriptor(package.images[1], MANIFEST)
    pushed = [digest_of(package.push("none", subject=subject, annotations={"text": letter * 1500000}))
              for letter in "abc"]
    path = f"{package.path}?subject={subject['digest']}&per_page=100"
    assert [one["name"] for one in package.owner.get(path)] == pushed[:2]
    assert [one["name"] for one in walk(package.owner, path)] == pushed


def test_non_image_artifact_has_no_config(package):
    """A chart's config is its own, and a type that is an image's may lead to anything."""
    for kind, config in (("application/vnd.cncf.helm.config.v1+json", b'{"name":"shop"}'), (CONFIG, b"no JSON"),
                         (CONFIG, b'{"config":[],"history":{"a":1},"created":7}')):
        package.registry.push_blob(package.full, config)
        manifest = json.dumps({"schemaVersion": 2, "mediaType": MANIFEST, "config": descriptor(config, kind),
                               "layers": []}).encode()
        ok(package.registry.put_manifest(package.full, digest_of(manifest), manifest), 201)
        said = package.contents(manifest)
        assert said["config"] is None and said["labels"] == {} and said["history"] == [] and said["built_at"] is None


def test_version_with_deferred_deletion_is_not_listed(cluster):
    """As in all lists: only admins see who deleted it, and which tags it had."""
    package = Package(cluster)
    kept, gone = package.images
    ok(package.registry.put_manifest(package.full, "gone", gone), 201)
    ok(package.owner.ask("DELETE", f"{package.path}/{package.version(gone)['id']}"), 204)
    listed = package.owner.get(f"{package.path}?parent={digest_of(package.index)}")
    assert [one["name"] for one in listed] == [digest_of(kept)]
    shown = package.contents(package.index)["manifests"]
    assert [one["version_id"] is None for one in shown] == [False, True]
    assert [one["kind"] for one in shown] == ["image", "image"]


def test_a_deleted_version_has_no_contents(cluster):
    package = Package(cluster)
    path = f"{package.path}/{package.version(package.signature)['id']}"
    ok(package.owner.ask("DELETE", path), 204)
    for more in ("contents", "manifest"):
        refused(package.owner.ask("GET", f"{path}/{more}"), 404, "Package version not found.")
