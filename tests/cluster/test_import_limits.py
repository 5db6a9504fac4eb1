"""`packhouse import` into a registry that has rate limits."""

import os

import pytest

from harness.cluster import ROOT
from harness.source_registry import DockerRegistry, Front
from harness.registry import random_bytes
from harness.run import run

TAKES_LONG = True
pytestmark = pytest.mark.large


def test_import_waits_out_the_local_rate_limit(cluster, tmp_path):
    run(ROOT / "deploy/up", *cluster.common, "--set", "gateway.rate_per_caller=60", timeout=300)
    there = DockerRegistry(tmp_path)
    front = Front(there.url)
    cluster.new_organization("limited", cluster.new_user(()).login)
    there.registry.push_image("limited/app", "1", [random_bytes(100) for _ in range(40)])
    try:
        said = run(ROOT / "deploy/packhouse", "--dir", cluster.dir, "import", f"{front.url}/limited",
                   env={**os.environ, "PACKHOUSE_IMPORT_LOGIN": front.LOGIN}, timeout=900)
    finally:
        front.close()
        there.stop()
    assert "Copied 1 tag. 0 were already imported, 0 failed." in said
