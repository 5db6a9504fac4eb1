"""A new registry's first users, in a real browser. web/journey.mjs runs the commands that the pages show."""

import pytest

from harness.cable import may_lay
from harness.cluster import ROOT
from harness.dockerd import Dockerd
from harness.registry import ok
from harness.run import run

TAKES_LONG = True

ADDRESS = "10.77.0.3"  # Docker accepts plain HTTP and any certificate on a loopback address
HELM = ROOT / "build/helm/4.2.0/bin"


@pytest.fixture(name="dockerd")
def unconfigured_dockerd(work, language):
    if not may_lay() or not HELM.exists():
        pytest.skip("needs root, a network namespace and Helm")
    (work / language).mkdir()
    daemon = Dockerd(work / language)
    yield daemon
    daemon.stop()


@pytest.mark.parametrize("language, scheme", [("en", "http"), pytest.param("zh", "https", marks=pytest.mark.large)])
def test_from_the_first_link_to_a_colleagues_pull(start_cluster, chromium, dockerd, language, scheme):
    run("ip", "address", "replace", f"{ADDRESS}/32", "dev", "lo")
    cluster = start_cluster(storage=1, workers=1, tls=scheme == "https", bind=f"127.0.0.1,{ADDRESS}", production=False)
    admin = ok(cluster.admin("GET", "user"), 200).json()["login"]
    setup = ok(cluster.admin("POST", f"admin/users/{admin}/password-setup"), 201).json()["setup_token"]
    chromium.run("journey", {
        "url": f"{scheme}://{ADDRESS}:{cluster.port}", "language": language, "admin": admin, "setup": setup,
        "password": "correct horse battery", "ca": str(cluster.ca), "helm": str(HELM),
        "dockerd": {"pid": dockerd.process.pid, "socket": dockerd.socket, "directory": str(dockerd.folder)}})
    cluster.stop()
