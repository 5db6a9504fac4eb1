"""Programs of a released version and today's serve one registry, one after the other and side by side.

soak/upgrade builds the released ones, and says where they are.
"""

import os
import pathlib

import pytest

import harness.cluster
from harness import openapi
from harness.load import Load
from harness.run import run

TODAY = harness.cluster.ROOT
RELEASED = os.environ.get("PACKHOUSE_TEST_RELEASED")

pytestmark = pytest.mark.skipif(not RELEASED, reason="tests/soak/upgrade builds released programs")


@pytest.fixture(scope="module")
def cluster(start_cluster):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(openapi, "check", lambda *_: None)  # today's description is not of released answers
        with patch.context() as start:
            start.setattr(harness.cluster, "ROOT", pathlib.Path(RELEASED))
            made = start_cluster(storage=3, gateways=2, template=False, settings={  # releases do not know these
                "database.stall_timeout": None, "cluster.peer_timeout": None})
            up(made, RELEASED)
        yield made
        made.stop()


def up(cluster, root):
    """deploy/up of that version, with its programs."""
    cluster.common[cluster.common.index("--build-dir") + 1] = pathlib.Path(root) / "build/release"
    return run(pathlib.Path(root) / "deploy/up", *cluster.common, timeout=900)


def test_nobody_notices_a_migration(cluster, user):
    """Functions and triggers are replaced several times: what may fail does so for a moment."""
    with Load(user, clients=4, largest=1 << 16) as load:
        load.await_more(pushed=5, pulled=5)
        for _ in range(5):
            run(TODAY / "build/release/metadb/packhouse-metadb", "migrate", f"--config={cluster.dir}/packhouse.conf")
            cluster.query("UPDATE schema_state SET digest = '' RETURNING part")
            load.await_more(pushed=5, pulled=5)
    load.pull_everything()
    print(load.counts())
    assert load.counts()["refused"] == 0


def test_programs_are_replaced_and_come_back(cluster, user):
    """Connections to a gateway of the first release may break while it is restarted; no request is refused."""
    with Load(user, clients=4, largest=1 << 16, breaks=True) as load:
        for root in (TODAY, RELEASED, TODAY):
            up(cluster, root)
            load.await_more(pushed=20, pulled=20, seconds=600)
            print(root, load.counts())
    load.pull_everything()
    assert load.counts()["refused"] == 0
