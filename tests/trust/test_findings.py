"""The findings that the registry stores equal those of grype on the image itself, after a scan and after a match."""

import json
import struct
import subprocess

import pytest

from harness.image import Layout, layer_of
from harness.mock import Mock, body_of, send
from harness.people import OWNER_SCOPES, Person
from harness.registry import ok
from harness.run import run, wait_for
from harness.scanner_faults import Relay
from harness.trust_tools import (LOG4SHELL, Image, Worker, advisory, apk_system, debian, hours_ago, jar, log4j,
                                 make_database, tool, tool_environment)

ADVISORIES = [
    LOG4SHELL,
    advisory("GHSA-aaaa-aaaa-aaaa", "org.example:large", "2.0", "medium", aliases=["CVE-2030-1", "CVE-2030-2"]),
    advisory("CVE-2030-3", "openssl", "3.0.2-1", distro="debian:12"),
    advisory("CVE-2030-4", "zlib", None, "negligible", distro="debian:12"),
    advisory("CVE-2030-5", "zlib", "1.2.0-1", distro="debian:12"),
    advisory("CVE-2030-12", "linux", None, distro="debian:12"),  # grype ignores it in the kernel's headers
    advisory("CVE-2030-13", "linux-libc-dev", None, distro="debian:12"),
    advisory("CVE-2030-6", "openssl", "3.1.5-r0", distro="alpine:3.19"),
    advisory("CVE-2030-7", "busybox:busybox", "1.37.0", "medium", ecosystem="cpe"),
    advisory("CVE-2030-8", "curl", "8.1.0-r0", distro="wolfi"),
    advisory("CVE-2021-44228", "unaffected", "0", distro="wolfi"),  # version 0: the distribution disputes it
    advisory("GHSA-bbbb-bbbb-bbbb", "github.com/spf13/cobra", "99.0.0", ecosystem="go-module", aliases=["CVE-2030-9"]),
    advisory("CVE-2030-10", "golang:go", "99.0.0", ecosystem="cpe"),
]
LARGE_MANIFEST = "".join(f"Header-{n}: {'x' * 50}\n" for n in range(1000))


def go_program():
    """A minimal ELF file with cosign's build information. syft finds no modules in conda-forge's build itself."""
    program = tool("cosign").read_bytes()
    start = program.index(b"\xff Go buildinf:\x08\x02")
    data = program[start:start + 65536]
    header = struct.pack("<16sHHIQQQIHHHHHH", b"\x7fELF\2\1\1", 2, 62, 1, 0, 64, 0, 0, 64, 56, 1, 64, 0, 0)
    segment = struct.pack("<IIQQQQQQ", 1, 6, 4096, 4096, 4096, len(data), len(data), 4096)
    return (header + segment).ljust(4096, b"\0") + data


# name: a function that returns the files, and the findings that both sides must report
IMAGES = {
    "debian": (lambda: debian(("libssl3", "3.0.1-1", "openssl", {}), ("zlib1g", "1.2.13-1", "zlib", {}),
                              ("linux-libc-dev", "6.1.0-1", "linux", {}),
                              ("liblog4j2-java", "2.13.0-1", "apache-log4j2", log4j("2.13.0", "usr/share/java")))
               | log4j("2.14.1"), ["CVE-2021-44228", "CVE-2030-13", "CVE-2030-3", "CVE-2030-4"]),
    "alpine": (lambda: apk_system("alpine", "3.19.1", ("libssl3", "3.1.4-r5", "openssl", {}),
                                  ("busybox", "1.36.1-r15", "busybox", {})), ["CVE-2030-6", "CVE-2030-7"]),
    "wolfi": (lambda: apk_system("wolfi", "20230201", ("libcurl", "8.0.0-r0", "curl", {}),
                                 ("unaffected", "1.0-r0", "unaffected", log4j("2.12.0", "usr/share/one")),
                                 ("affected", "1.0-r0", "affected", log4j("2.11.0", "usr/share/two"))),
              ["CVE-2021-44228", "CVE-2030-8"]),
    "java": (lambda: log4j("2.14.1") | log4j("2.14.1", "copy") | log4j("2.17.1")
             | {"large-1.0.jar": jar("org.example", "large", "1.0", LARGE_MANIFEST)},
             ["CVE-2021-44228", "GHSA-aaaa-aaaa-aaaa"]),
    "go": (lambda: {"bin/cosign": go_program()}, ["CVE-2030-10", "CVE-2030-9"]),
}


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, settings={"keeper.hook_networks": "127.0.0.1"})
    yield made
    made.stop()


def findings_of_grype(files, home):
    """A set of (advisory, component, version, severity, fixed version)."""
    layout = Layout(home / "image")
    layout.name("latest", layout.add_image([layer_of(files)]))
    done = subprocess.run([tool("grype"), "oci-dir:image", "-o", "json"], cwd=home, env=tool_environment(home),
                          stdout=subprocess.PIPE, timeout=600, check=True)
    return {(one["vulnerability"]["id"], one["artifact"]["name"], one["artifact"]["version"],
             one["vulnerability"]["severity"].lower().replace("negligible", "low"),
             "".join(one["vulnerability"]["fix"]["versions"])) for one in json.loads(done.stdout)["matches"]}


def findings_of_registry(image):
    return {(next((name for name in one["aliases"] if name.startswith("GHSA")), one["id"]), one["component"]["name"],
             one["component"]["version"], one["severity"], one["fixed_in"] or "") for one in image.findings()}


def wait_for_database(image, built_at):
    wait_for("the components are not matched again", lambda: image.scan()["database_built_at"] == built_at)


@pytest.mark.large
def test_findings_equal_those_of_grype(cluster, tmp_path):
    person, times = Person(cluster), [hours_ago(hours) for hours in (9, 8, 7)]
    database, expected = make_database(ADVISORIES, times[0]), {}
    (tmp_path / "new.db").write_bytes(database)
    run(tool("grype"), "db", "import", "new.db", cwd=tmp_path, env=tool_environment(tmp_path))
    with Worker(cluster, database) as worker:
        for name, (files, ids) in IMAGES.items():
            home = tmp_path / name
            home.mkdir()
            (home / "db").symlink_to(tmp_path / "db")
            image = Image(person, files())
            expected[image] = findings_of_grype(files(), home)
            assert not image.wait()["partial"], name
            assert findings_of_registry(image) == expected[image], name
            assert image.finding_ids() == ids, name

        # Match jobs mix the stored records of different images.
        for advisories, built_at in (([], times[1]), (ADVISORIES, times[2])):
            assert worker.import_database(make_database(advisories, built_at)).returncode == 0
            for image, findings in expected.items():
                wait_for_database(image, built_at)
                assert findings_of_registry(image) == (findings if advisories else set())
            system = next(iter(expected))
            wait_for("the coverage is outdated", lambda: system.scan()["partial"] == (not advisories))

        for release, distributions in ((b"", []), (b"ID=ours\n", ["ours"]),
                                       (b"ID=debian\nVERSION_ID=99\n", ["debian 99"]),
                                       (b"ID=ours\nID_LIKE=debian\nVERSION_ID=12\nVERSION_CODENAME=x\n", ["ours 12"])):
            files = debian(("libssl3", "3.0.1-1", "openssl", {})) | {"etc/os-release": release, "cut.jar": b"PK\3\4"}
            image = Image(person, {path: data for path, data in files.items() if data})
            scan = image.wait()
            assert (scan["distributions"], scan["unmatched_packages"], image.findings()) == (distributions, 1, [])
            assert (scan["unreadable_files"], scan["unreadable_paths"]) == (1, ["/cut.jar"])


@pytest.mark.large
def test_large_image_is_sent_in_parts(cluster):
    packages = [(f"package-{n}-{'x' * 60}", "1.0", "source", {}) for n in range(1200)]
    relay, person = Relay(cluster), Person(cluster)
    with Worker(cluster, make_database([], hours_ago(9)), url=relay.url):
        image = Image(person, debian(*packages))
        assert image.wait()["components"] == 1200
        assert relay.count("PUT .*/parts/1$") == 1


class Receiver(Mock):
    def __init__(self):
        self.events = []
        super().__init__()

    def answer(self, request):
        body = body_of(request)
        if request.headers["X-GitHub-Event"] == "vulnerability":
            self.events.append(json.loads(body))
        send(request, 200)


def test_new_database_reaches_the_inventory_and_webhooks_without_reading_layers(cluster):
    owner, receiver, relay = Person(cluster, OWNER_SCOPES), Receiver(), Relay(cluster)
    cluster.new_organization("acme", owner.login)
    hook = {"name": "web", "events": ["vulnerability"], "config": {"url": receiver.url, "content_type": "json"}}
    ok(owner.ask("POST", "orgs/acme/hooks", hook), 201)
    with Worker(cluster, make_database([], hours_ago(3)), url=relay.url) as worker:
        files = {"parser-1.0.jar": jar("org.example", "parser", "1.0")}
        images = [Image(owner, files, package=f"acme/{name}") for name in ("api", "web")]
        for image in images:
            image.wait()
            assert image.findings() == []
        ok(owner.ask("PUT", f"{images[0].package_path}/holds/production", {"digests": [images[0].digest], "days": 1}))
        downloads = relay.count("GET ")

        new = advisory("GHSA-cccc-cccc-cccc", "org.example:parser", "1.1", "critical", aliases=["CVE-2030-11"])
        assert worker.import_database(make_database([new], hours_ago(2))).returncode == 0
        path = "orgs/acme/inventory?vulnerability=CVE-2030-11"
        wait_for("the inventory lacks the CVE", lambda: len(owner.get(path)["matches"]) == 2)
        assert {one["package"]: one["running"] for one in owner.get(path)["matches"]} == {
            "acme/api": ["production"], "acme/web": []}
        wait_for("a webhook is missing", lambda: len(receiver.events) >= 2)
        assert sorted(one["package"]["name"] for one in receiver.events) == ["api", "web"]
        assert relay.count("GET ") == downloads
