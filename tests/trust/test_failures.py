"""A bad image, a failing tool or an unavailable registry affects one job, and the scanner continues."""

import contextlib
import hashlib
import json
import os

import pytest

from harness.cluster import is_alive
from harness.image import layer_of
from harness.people import Person
from harness.registry import digest_of, manifest_of, ok, random_bytes
from harness.run import wait_for
from harness.scanner_faults import BLOCK, Relay, blocked_tool, replace_tool
from harness.trust_tools import LOG4SHELL, Image, Worker, hours_ago, log4j, make_database, tool

BUILT_AT = hours_ago(1)


def syft_output(*artifacts):
    """A script that reports these packages for the image Image(person, log4j())."""
    source = {"metadata": {"layers": [{"digest": digest_of(layer_of(log4j()))}]}}
    return f"echo '{json.dumps({'artifacts': artifacts, 'source': source})}'"


EMPTY = syft_output()


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1)
    yield made
    made.stop()


@pytest.fixture
def person(cluster):
    return Person(cluster)


@pytest.fixture
def relay(cluster):
    with contextlib.closing(Relay(cluster)) as made:
        yield made


@pytest.fixture
def worker(cluster, relay):
    """It is not started yet. Jobs that a test leaves for a retry are not given to the next test."""
    with contextlib.closing(Worker(cluster, make_database([LOG4SHELL], BUILT_AT), url=relay.url)) as made:
        yield made
    cluster.query("DELETE FROM scan_job")


def test_bad_images_fail_only_their_own_jobs(worker, person, relay):
    worker.start(image_max="1M")
    oversized = Image(person, {"data": random_bytes(2 << 20)})
    assert "exceed scanner.image_max" in oversized.wait("failed")["error"]
    assert relay.count("/blobs/") == 0
    assert "invalid tar header" in Image(person, layers=[b"no archive" * 1000]).wait("failed")["error"]
    assert "the unpacked image exceeds 68 MiB" in Image(person, {"zeros": bytes(150 << 20)}).wait("failed")["error"]
    other = {"diff_ids": [digest_of(layer_of(log4j()))]}
    assert "do not match rootfs.diff_ids" in Image(person, {"clean": b""}, rootfs=other).wait("failed")["error"]
    good = Image(person, layers=[layer_of(log4j())] * 2, types=["application/spdx+json"] * 2)
    good.wait()
    assert good.finding_ids() == ["CVE-2021-44228"]
    wait_for("the files of a job remain", lambda: not list((worker.dir / "scratch").iterdir()))


def test_media_types_name_an_unsupported_format_but_never_prevent_a_scan(worker, person):
    worker.start()
    nydus = "application/vnd.oci.image.layer.nydus.blob.v1"
    for media, name in (nydus, "Nydus images"), ("application/vnd.ollama.image.model", "ollama models"):
        error = Image(person, layers=[b"no archive" * 1000], types=[media]).wait("failed")["error"]
        assert error.startswith(f"the scanner does not support {name}")
    tar = layer_of(log4j())
    disguised = push_single_layer(person, tar, digest_of(tar), mediaType=nydus)
    assert disguised.wait() and disguised.finding_ids() == ["CVE-2021-44228"]
    bootstrap = {"containerd.io/snapshot/nydus-bootstrap": "true"}
    assert "Nydus" in push_single_layer(person, tar, digest_of(tar), annotations=bootstrap).wait("failed")["error"]


def sha512(data):
    return f"sha512:{hashlib.sha512(data).hexdigest()}"


def push_single_layer(person, data, diff_id, **fields):
    """Pushes an image whose layer has a sha512 digest."""
    def push(user, package, tag, _):
        registry, config = user.registry(), json.dumps({"rootfs": {"diff_ids": [diff_id]}}).encode()
        ok(registry.call("POST", f"/v2/{package}/blobs/uploads/?digest={sha512(data)}", data=data), 201)
        registry.push_blob(package, config)
        manifest = json.loads(manifest_of(config, [data]))
        manifest["layers"][0] |= {"digest": sha512(data), **fields}
        return ok(registry.put_manifest(package, tag, json.dumps(manifest).encode())).headers["Docker-Content-Digest"]

    return Image(person, layers=[data], push=push)


def test_sha512_diff_ids_are_verified(worker, person):
    worker.start()
    tar = layer_of(log4j())
    image = push_single_layer(person, tar, sha512(tar))
    assert not image.wait()["partial"] and image.finding_ids() == ["CVE-2021-44228"]
    assert "sha512 in rootfs.diff_ids" in push_single_layer(person, tar, sha512(b"other")).wait("failed")["error"]


def test_timeout_kills_the_tool_and_its_children(worker, person):
    replace_tool(worker, "syft", "sleep 600 & echo $! >tmp/new; mv tmp/new tmp/pid; wait")
    worker.start(timeout="5s")
    image = Image(person, log4j())
    child = blocked_tool(worker)
    assert "did not finish within scanner.timeout" in image.wait("failed")["error"]
    wait_for("the child of the tool survives", lambda: not is_alive(child))
    replace_tool(worker, "syft", EMPTY)
    assert Image(person, log4j()).wait()["components"] == 0


@pytest.mark.parametrize("script, error", [
    ("kill -9 $$", "syft was killed by signal 9"),
    ("echo '{\"artifacts\": ['", "cannot use the output of syft: it is not valid JSON"),
    ("""echo '{"artifacts": []}'""", "syft has read 0 of 1 layers"),
    ("echo '{}'", "it has no list of packages"),
    ("printf 'bad \\377\\033]0;title\\n' >&2; exit 1", "syft cannot read the image: bad ]0;title"),
    ("""echo '{"artifacts": ['; seq -f '{"id": "%g", "name": "a"},' 100000; echo '{"id": "a", "name": "a"}]}'""",
     "more than 20,000 components"),
])
def test_failure_of_a_tool_is_never_a_clean_result(worker, person, script, error):
    replace_tool(worker, "syft", script)
    worker.start()
    assert error in Image(person, log4j()).wait("failed")["error"]


def test_tools_get_no_token_environment_or_network(worker, person, relay, monkeypatch):
    if "not restricted" in worker.run("check").stdout:
        pytest.skip("this kernel lacks Landlock or seccomp")
    monkeypatch.setenv("SECRET_OF_THE_SCANNER", "1")
    attempts = {"image": "cat image/index.json", "tmp": "touch tmp/file", "token": f"cat {worker.home}/token",
                "environment": "env | grep SECRET_OF", "parent": "cat /proc/$PPID/environ",
                "database": f"touch {worker.dir}/database/file", "input": "touch image/file",
                "network": f"exec 3<>/dev/tcp/127.0.0.1/{relay.server.server_port}"}
    replace_tool(worker, "syft", "".join(
        f"({command}) >/dev/null 2>&1 && echo {name} >&2; " for name, command in attempts.items()) + "exit 1")
    worker.start()
    assert Image(person, log4j()).wait("failed")["error"] == "syft cannot read the image: image tmp"


def test_sigterm_returns_the_job_and_ends_the_tool(worker, person, relay):
    replace_tool(worker, "syft", BLOCK)
    image = Image(person, log4j())
    for stops in range(1, 5):  # more often than a job may lose its lease
        worker.start()
        pid = blocked_tool(worker)
        assert worker.stop() == 0
        assert not is_alive(pid) and not list((worker.dir / "scratch").iterdir())
        assert relay.count("DELETE .*/lease") == stops
    worker.install(tool("syft").resolve())
    worker.start()
    image.wait()


def test_missing_tool_returns_the_job(worker, person):
    worker.start()
    (worker.tools / "syft").unlink()
    image = Image(person, log4j())
    wait_for("the job is not returned", lambda: "cannot start syft" in worker.log())
    assert image.scan()["state"] == "waiting"
    worker.install(tool("syft").resolve())
    image.wait()


def test_requests_are_repeated_while_the_registry_is_unavailable(worker, person, relay):
    replace_tool(worker, "syft", EMPTY)
    for pattern in ("/jobs$", "/jobs$", "/manifests/", "/blobs/", "/parts/", "/finish"):
        relay.intercept(pattern, lambda: (503, {"message": "read-only mode"}))
    worker.start()
    Image(person, log4j()).wait()
    assert not relay.rules
    assert 'why="read-only mode (HTTP 503)" retry_ms=2000' in worker.log()


@pytest.mark.parametrize("body, error", [(b"{}", "does not match the digest"), (bytes(1 << 20), "has more than")],
                         ids=["wrong", "long"])
def test_download_is_verified(worker, person, relay, body, error):
    relay.intercept("/blobs/", lambda: (200, body))
    worker.start()
    assert error in Image(person, log4j()).wait("failed")["error"]


def test_rejected_token_is_read_again(worker, person):
    replace_tool(worker, "syft", EMPTY)
    worker.write("token", "phs_" + "a" * 40)
    worker.start()
    wait_for("the token is accepted", lambda: "the registry rejects the token" in worker.log())
    worker.write("token", worker.scanner["token"])
    Image(person, log4j()).wait()


def test_advisories_of_one_cve_become_one_finding(worker, person):
    def match(name, severity, fix):
        return {"artifact": {"id": "0"}, "relatedVulnerabilities": [{"id": "CVE-2030-1"}],
                "vulnerability": {"id": name, "severity": severity, "fix": {"versions": fix}}}

    replace_tool(worker, "syft", syft_output({"id": "a", "name": "merged", "version": "1"}))
    matches = [match("GHSA-2", "Low", ["1.10"]), match("GHSA-1", "High", []), match("GO-1", "Odd", ["1.9"])]
    replace_tool(worker, "grype", f"echo '{json.dumps({'matches': matches})}'")
    worker.start()
    image = Image(person, log4j())
    image.wait()
    assert [(one["id"], one["aliases"], one["severity"], one["fixed_in"]) for one in image.findings()] == [
        ("CVE-2030-1", ["GHSA-1", "GHSA-2", "GO-1"], "high", "1.10")]


def test_grype_gets_no_kernel_source_and_no_oversized_list_of_cpes(worker, person):
    replace_tool(worker, "syft", syft_output(
        {"id": "a", "name": "linux-libc-dev", "type": "deb", "metadata": {"source": "linux"}},
        {"id": "b", "name": "kernel-headers", "type": "rpm", "metadata": {"sourceRpm": "kernel-5.14-1.src.rpm"}},
        {"id": "c", "name": "long", "type": "python", "cpes": [{"cpe": "cpe:2.3:a:" + "x" * 200}] * 100}))
    replace_tool(worker, "grype", """! grep -E '"linux"|src.rpm|cpe:' sbom.json >&2 && echo '{"matches": []}'""")
    worker.start()
    assert Image(person, log4j()).wait()["components"] == 3


def test_nul_in_a_name_is_replaced(worker, person):
    replace_tool(worker, "syft", syft_output({"id": "a", "name": "a\0b\\u0000", "version": "1"}))
    worker.start()
    image = Image(person, log4j())
    image.wait()
    assert [one["name"] for one in person.get(f"{image.path}/components")] == ["a\ufffdb\\u0000"]


def test_check_reports_missing_and_old_tools(worker):
    assert worker.run("check").returncode == 0
    replace_tool(worker, "grype", "true", version="0.99.1")
    (worker.tools / "cosign").unlink()
    checked = worker.run("check")
    assert checked.returncode == 1
    assert "is version 0.99.1, which is too old" in checked.stdout and "cosign is missing" in checked.stdout
    assert "too old" in worker.run("serve").stdout


def test_second_scanner_cannot_use_the_same_directory(worker):
    worker.start()
    second = worker.run("serve")
    assert second.returncode == 1 and "another scanner is using it" in second.stdout


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
def test_scanner_refuses_to_run_as_root(worker):
    worker.as_user = {}
    for words in (["serve"], ["database", "-"]):
        refused = worker.run(*words)
        assert refused.returncode == 1 and "refusing to run as root" in refused.stdout


@pytest.mark.parametrize("setting, value, error", [
    ("url", "", "scanner.url"), ("url", "http://127.0.0.1:1/v2", "without a path"), ("dir", "", "is required"),
    ("token_file", "missing", "scanner.token_file"), ("database_url", "ftp://127.0.0.1", "expected off, or an http")])
def test_invalid_setting_prevents_the_start(worker, setting, value, error):
    worker.settings[setting] = value
    refused = worker.run("serve")
    assert refused.returncode == 2 and error in refused.stdout
