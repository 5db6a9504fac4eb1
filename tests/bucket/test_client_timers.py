"""Behavior of the S3 client that takes more than 10 seconds to show."""

import contextlib
import pathlib

import pytest

from harness.bucket_contract import MIB, connect  # noqa: F401
from harness.bucket_mock import MockStore
from harness.registry import random_bytes
from harness.run import wait_for


@pytest.fixture
def store():
    with contextlib.closing(MockStore()) as opened:
        yield opened


def test_credentials_file_is_read_again_without_a_rejection(store, connect):  # noqa: F811
    s3, rotated = connect(), store.issue_credentials(3600)
    s3.call("delete", "k")
    store.write_credentials(*rotated[:3])
    wait_for("the new keys are used",
             lambda: s3.call("delete", "k") or store.requests[-1].access_key == rotated.access_key)
    assert {request.status for request in store.requests} == {204}


def test_stalled_reader_gives_up_its_connection_and_resumes(store, connect):  # noqa: F811
    """The stall is also longer than bucket.timeout, toward which it does not count."""
    s3, data = connect(timeout="10s"), random_bytes(MIB + 1000)
    store.write("blobs/k", data)
    read = {"op": "read", "key": "blobs/k", "size": len(data), "length": len(data)}
    calls = [{**read, "file": s3.new_file(), "stall_ms": 25000} for _ in range(256)]
    calls.append({**read, "file": s3.new_file(), "delay_ms": 20000})
    assert {done.result for done in s3.concurrently(calls)} == {"ok"}
    assert all(pathlib.Path(call["file"]).read_bytes() == data for call in calls)
    assert [request.headers["Range"].startswith("bytes=0-") for request in store.seen()] == [True] * 257 + [False]
