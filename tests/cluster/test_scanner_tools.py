"""One scan by packhouse-scanner with the real syft and grype. The suite `trust` has the other tests of the program."""

import pytest

from harness.people import Person
from harness.trust_tools import LOG4SHELL, Image, Worker, log4j, make_database

pytestmark = pytest.mark.slow


def test_scanner_finds_a_vulnerable_library(start_cluster):
    database = make_database([LOG4SHELL])
    cluster = start_cluster(storage=1)
    with Worker(cluster, database) as worker:
        image = Image(Person(cluster), log4j("2.14.1") | log4j("2.17.1"))
        assert image.wait()["components"] == 2
        [finding] = image.findings()
        assert (finding["id"], finding["aliases"]) == ("CVE-2021-44228", ["GHSA-jfh8-c2jp-5v3q"])
        assert (finding["severity"], finding["fixed_in"], finding["exploited"]) == ("critical", "2.15.0", True)
        assert finding["component"]["path"] == "/app/log4j-core-2.14.1.jar"
        assert worker.stop() == 0
        assert not list((worker.dir / "scratch").iterdir())
    cluster.stop()
