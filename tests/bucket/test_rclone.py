"""`rclone serve s3` responds to a range request with 200, so deploy/up must reject it."""

import contextlib

import pytest

from harness.bucket import configure
from harness.bucket_store import RealStore
from harness.run import Failed


class Rclone(RealStore):
    kind = "rclone"

    def start(self):
        (self.dir / "data").mkdir(exist_ok=True)
        self.launch("serve", "s3", "--addr", f"127.0.0.1:{self.port}", "--auth-key",
                    f"{self.access_key},{self.secret}", self.dir / "data")


def test_up_rejects_a_store_that_ignores_ranges(start_cluster):
    cluster = start_cluster(storage=1)

    def state():
        return cluster.pids(), [(cluster.dir / f"packhouse.{name}").read_bytes() for name in ("options", "conf")]

    before = state()
    with contextlib.closing(Rclone()) as store, pytest.raises(Failed, match="ranges_ignored"):
        configure(cluster, store.settings("primary"))
    assert state() == before
