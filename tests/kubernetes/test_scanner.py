"""The chart's scanner with the real tools, and a vulnerability database that the test builds."""

import contextlib
import re
import subprocess
import types

import pytest

from harness.registry import Registry
from harness.trust_tools import LOG4SHELL, log4j, make_database, push_files
from release import PATIENCE, Release


@pytest.fixture(scope="module")
def database():
    return make_database([LOG4SHELL])


@pytest.fixture(scope="module")
def release():
    installed = Release()
    try:
        installed.upgrade(scanner__enabled="true", scanner__databaseUrl="off", scanner__resources__requests__cpu="20m")
        yield installed
    finally:
        installed.remove()


def packhouse(release, token, *words):
    return release.kubectl("exec", "deployment/packhouse-keeper", "-c", "keeper", "--", "env",
                           f"PACKHOUSE_TOKEN={token}", "PACKHOUSE_URL=http://packhouse-gateway", "packhouse", *words)


@contextlib.contextmanager
def forward_gateway(release):
    command = ["kubectl", "-n", release.namespace, "port-forward", "service/packhouse-gateway", ":80"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield "http://" + re.search(r"127\.0\.0\.1:\d+", process.stdout.readline())[0]
        finally:
            process.terminate()


def test_scanner_reports_the_vulnerability_of_a_pushed_image(database, release):
    subprocess.run(["kubectl", "-n", release.namespace, "exec", "-i", "deployment/packhouse-scanner", "--",
                    "packhouse-scanner", "database", "-"], input=database, timeout=PATIENCE, check=True)
    admin = release.kubectl("get", "secret", "packhouse-admin", "-o", "go-template={{.data.token | base64decode}}")
    packhouse(release, admin, "user", "add", "ada")
    token = re.search(r"ph_\w+", packhouse(release, admin, "token", "add", "ada"))[0]
    with forward_gateway(release) as url:
        push_files(types.SimpleNamespace(registry=lambda: Registry(url, "ada", token)), "ada/app", "1", log4j())
    report = packhouse(release, token, "image", "report", "ada/app:1", "--wait", "--timeout", "10m")
    assert "done at" in report, release.kubectl("logs", "deployment/packhouse-scanner")
    assert "CVE-2021-44228" in packhouse(release, token, "image", "vulnerabilities", "ada/app:1")
