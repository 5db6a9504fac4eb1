"""A gateway dies during a push with bucket.mode=primary, and another one finishes the upload."""

import pytest
import requests

from harness.bucket import object_key
from harness.registry import digest_of, ok, random_bytes

TAKES_LONG = True
PART = 32 << 20


@pytest.fixture(scope="module", name="store")
def store_fixture(start_store):
    return start_store("mock")


@pytest.fixture(scope="module")
def cluster(start_cluster, points, store):
    made = start_cluster(storage=1, gateways=2, workers=1, settings=store.settings("primary"))
    yield made
    for path in points.folder.iterdir():
        path.unlink()
    made.stop()


@pytest.mark.parametrize("point, size, expected", [
    ("bucket.upload.sealed", 1000, ["put"]),
    ("gateway.commit.before", 1000, ["put", "put"]),
    ("bucket.upload.sealed", PART + 1, ["create", "part", "part", "complete"]),
    ("bucket.part.sent", PART + 1, ["create", "part", "part", "part", "complete"]),
    ("bucket.object.sent", PART + 1, ["create", "part", "part", "complete", "complete", "head", "abort"]),
])
def test_other_gateway_sends_only_what_is_missing(cluster, points, store, user, point, size, expected):
    data, name, survivor = random_bytes(size), f"{user.login}/app", user.registry(2)
    store.requests.clear()
    location = ok(survivor.call("PATCH", survivor.start_upload(name), data=data), 202).headers["Location"]
    path = location[location.index("/v2/"):]
    points.set(point, "crash once by gateway-1")
    with pytest.raises(requests.ConnectionError):
        user.registry(1).finish_upload(path, b"", digest_of(data))
    points.wait_for_crash(point)
    assert not survivor.has_blob(name, digest_of(data))

    ok(survivor.finish_upload(path, b"", digest_of(data)), 201)
    assert [request.op for request in store.seen()] == expected
    assert digest_of(store.read(object_key(cluster, digest_of(data)))) == digest_of(data)
    assert not store.uploads()
    points.release(point)
    points.revive(cluster)
