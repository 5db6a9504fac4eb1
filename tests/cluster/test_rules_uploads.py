"""A push rule sends few bytes, and works with targets that limit, interrupt or refuse requests."""

import contextlib
from http.server import BaseHTTPRequestHandler

import pytest
import requests

from harness.cluster import Cluster
from harness.mock import send
from harness.registry import random_bytes
from harness.rules import Rule
from harness.upstream import Fault, Request, Upstream

SHARES_CLUSTER = "workers"
TAKES_LONG = True
KIB = 1024


class Target(Upstream):
    """Limits or interrupts request bodies. It keeps what arrived of an interrupted one, as distribution 3 does."""

    body_max: int | None = None
    cut_after: int | None = None
    keeps_part = True
    mount_status: int | None = None
    chunk_status: int | None = None  # for chunks above chunk_max
    chunk_max = 0
    locations: dict[str, str] = {}  # {an upload's path: its current URL}

    def forward(self, handler: BaseHTTPRequestHandler, request: Request, fault: Fault) -> None:
        behind = f"http://{self.behind}"
        handler.path = self.locations.get(request.path, handler.path) if request.method == "GET" else handler.path
        if self.body_max and len(request.body) > self.body_max:
            send(handler, 413, b"<html>Request Entity Too Large</html>")
        elif self.mount_status and "mount" in request.query:
            send(handler, self.mount_status)
        elif self.chunk_status and "Content-Range" in request.headers and len(request.body) > self.chunk_max:
            send(handler, self.chunk_status)
        elif self.cut_after and request.method == "PATCH" and len(request.body) > self.cut_after:
            response = requests.patch(behind + handler.path, request.body[:self.cut_after], timeout=60)
            if self.keeps_part:  # docker-registry has the offset in the URL, and rejects an older one
                self.locations[request.path] = response.headers["Location"].removeprefix(behind)
            handler.close_connection = True
        else:
            super().forward(handler, request, fault)

    def bodies(self) -> list[int]:
        """The sizes of the requests that carried a part of a layer."""
        return [len(request.body) for request in self.seen(pattern="/blobs/uploads/") if len(request.body) >= 4 * KIB]


@pytest.fixture(name="target")
def started_target(tmp_path):
    with contextlib.closing(Target(tmp_path)) as target:
        yield target


def push(rule: Rule, size: int) -> None:
    image = rule.here.put_image("app", "v1", [random_bytes(size)])
    assert rule.run()["app"]["message"] is None
    assert rule.there.pull("app", "v1") == (image.manifest, image.layers)


def test_shared_layer_is_uploaded_once(cluster: Cluster, target: Target):
    """The first three packages are copied at the same time."""
    rule, layer = Rule(cluster, target, "push", active=False), random_bytes(10 * KIB)
    for name in ("a", "b", "c"):
        rule.here.put_image(name, "v1", [layer])
    target.fault("/blobs/uploads/", "PATCH", delay=0.1)
    rule.update(active=True)
    assert {job["state"] for job in rule.run().values()} == {"done"}
    assert target.bodies() == [len(layer)]
    assert all(rule.there.pull(name, "v1")[1] == [layer] for name in "abc")

    for name, status in (("denied", 403), ("broken", 500)):
        target.mount_status = status
        rule.here.put_image(name, "v1", [layer])
        assert rule.run()[name]["message"] is None
    assert target.bodies() == [len(layer)] * 3

    rule.update(url=f"{target.url}/elsewhere", **target.login)
    target.requests.clear()
    rule.run(packages=["a"])
    assert not any(rule.org in str(request.query) for request in target.requests)


def test_layer_is_sent_in_chunks_after_a_413(cluster: Cluster, target: Target):
    rule = Rule(cluster, target, "push")
    target.body_max = 300 * KIB
    push(rule, 600 * KIB)
    assert target.bodies() == [size * KIB for size in (600, 512, 256, 256, 88)]
    target.body_max = 100 * KIB
    rule.here.put_image("app", "v2", [random_bytes(200 * KIB)])
    assert "413. Raise the size limit" in rule.run()["app"]["message"]


def test_interrupted_upload_is_resumed(cluster: Cluster, target: Target):
    target.cut_after = 100 * KIB
    push(Rule(cluster, target, "push"), 350 * KIB)
    assert target.bodies() == [size * KIB for size in (350, 250, 150, 50)]


def test_later_run_resumes_the_upload(cluster: Cluster, target: Target):
    rule, layer = Rule(cluster, target, "push", active=False), random_bytes(300 * KIB)
    rule.here.put_image("app", "v1", [layer])
    target.cut_after = 200 * KIB
    with target.fault("/blobs/uploads/.", "GET", status=503):
        rule.update(active=True)
        assert "503" in rule.wait()["app"]["message"]
    assert rule.run()["app"]["message"] is None
    assert target.bodies() == [300 * KIB, 100 * KIB] and rule.there.pull("app", "v1")[1] == [layer]


def test_chunks_shrink_if_the_target_forgets_interrupted_uploads(cluster: Cluster, target: Target):
    target.cut_after, target.keeps_part = 300 * KIB, False
    push(Rule(cluster, target, "push"), 400 * KIB)
    assert target.bodies() == [size * KIB for size in (400, 400, 256, 144)]


@pytest.mark.parametrize("status, method", [(405, "PUT"), (501, "PUT"), (401, "PATCH"), (307, "PATCH")])
def test_refused_patch_is_repeated_in_another_form(cluster: Cluster, target: Target, status: int, method: str):
    forward = target.forward

    def refuse_once(handler: BaseHTTPRequestHandler, request: Request, fault: Fault) -> None:
        if len(request.body) == 10 * KIB and len(target.bodies()) == 1:
            send(handler, status, Location=handler.path)
        else:
            forward(handler, request, fault)

    target.forward = refuse_once
    push(Rule(cluster, target, "push"), 10 * KIB)
    assert [request.method for request in target.seen() if len(request.body) == 10 * KIB] == ["PATCH", method]


@pytest.mark.parametrize("status, chunk_max, sizes", [(416, 256, [600, 300, 256, 44]), (405, 0, [600, 300, 600])])
def test_resumption_is_refused(cluster: Cluster, target: Target, status: int, chunk_max: int, sizes: list[int]):
    """ghcr.io limits the size of a chunk, and gcr.io accepts none."""
    target.cut_after, target.chunk_status, target.chunk_max = 300 * KIB, status, chunk_max * KIB
    push(Rule(cluster, target, "push"), 600 * KIB)
    assert target.bodies() == [size * KIB for size in sizes]


def test_blob_is_found_with_get_if_head_is_refused(cluster: Cluster, target: Target):
    rule, layer = Rule(cluster, target, "push"), random_bytes(10 * KIB)
    target.fault("/blobs/", "HEAD", status=403)
    for tag in ("v1", "v2"):
        rule.here.put_image("app", tag, [layer], labels={"tag": tag})
    assert rule.run()["app"]["copied_tags"] == 2 and target.bodies() == [len(layer)]


def test_forbidden_tag_is_overwritten_only_with_replace(cluster: Cluster, target: Target):
    rule = Rule(cluster, target, "push", interval=0)
    foreign = rule.there.put_image("app", "v1")
    target.fault("/manifests/", "HEAD", status=403)
    image = rule.here.put_image("app", "v1")
    assert rule.run()["app"]["conflicts"] == ["v1"]
    with target.fault("/tags/list", status=403):
        assert "use a local repository" in rule.run()["app"]["message"]
        assert rule.there.digest("app", "v1") == foreign.digest
        rule.update(replace=True)
        assert rule.run()["app"]["message"] is None
    assert rule.there.digest("app", "v1") == image.digest
