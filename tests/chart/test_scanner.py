"""The values for scanners: their pods, token and network policy."""

import json
import shutil
import subprocess

import pytest

from test_chart import VERSIONS, check_objects, find, objects_of, render, render_error
from test_values import objects_with, pod_spec

ON = {"enabled": True}


def scanner_of(objects):
    return pod_spec(objects, "Deployment", "scanner")["containers"][0]


def setup_containers(objects):
    [job] = [one for one in objects if one["kind"] == "Job" and "-setup-" in one["metadata"]["name"]]
    return {container["name"]: container for container in job["spec"]["template"]["spec"]["containers"]}


def outside_ports(objects):
    gateways, dns, *others = find(objects, "NetworkPolicy", "packhouse-scanner")["spec"]["egress"]
    [peer] = gateways["to"]
    assert peer["podSelector"]["matchLabels"]["app.kubernetes.io/component"] == "gateway"
    assert [port["port"] for port in gateways["ports"] + dns["ports"]] == [5000, 53, 53]
    return [port["port"] for rule in others for port in rule["ports"]]


@pytest.mark.parametrize("version", VERSIONS)
def test_enabling_scanners_restarts_no_other_pod(version):
    before = objects_of(render(version, None))
    after = objects_of(render(version, None, "--set=scanner.enabled=true", r"--set=settings.scanner\.timeout=1h"))
    check_objects(after)
    changed = {(one["kind"], one["metadata"]["labels"]["app.kubernetes.io/component"])
               for one in after if one not in before}
    assert changed == {("Deployment", "scanner"), ("NetworkPolicy", "scanner"), ("Job", "setup"), ("Role", "setup")}
    assert "--scanner.timeout=1h" in scanner_of(after)["args"]


def test_scanners_get_no_secret_except_their_token():
    objects = objects_with(scanner=ON, image={"repository": "mirror.example.org:5000/packhouse", "tag": "1"},
                           bucket={"url": "s3://layers", "existingSecret": "keys"})
    pod = pod_spec(objects, "Deployment", "scanner")
    assert [volume["secret"]["secretName"] for volume in pod["volumes"] if "secret" in volume] == ["packhouse-scanner"]
    assert "secretKeyRef" not in json.dumps(pod) and "serviceAccountName" not in pod
    assert scanner_of(objects)["image"] == "mirror.example.org:5000/packhouse-scanner:1"
    assert "--scanner.url=http://packhouse-gateway" in scanner_of(objects)["args"]
    policy = find(objects, "NetworkPolicy", "packhouse-scanner")["spec"]
    assert policy["policyTypes"] == ["Ingress", "Egress"] and "ingress" not in policy


@pytest.mark.parametrize("scanner, others, ports", [
    ({}, {}, [443]),
    ({"databaseUrl": "off"}, {}, []),
    ({"databaseUrl": False}, {"outgoing": {"proxySecret": "proxy"}}, []),
    ({"databaseUrl": "http://mirror.example.org:8080/grype"}, {}, [8080]),
    ({}, {"outgoing": {"proxy": "http://proxy.example.org:3128"}}, [443, 3128]),
    ({"databaseUrl": "off", "caSecret": "ca"}, {"tls": {"secretName": "tls"}, "publicUrl": "https://r.example:8443"},
     [8443]),
    ({"egress": [{"ports": [{"port": 3129, "protocol": "TCP"}]}]}, {"outgoing": {"proxySecret": "proxy"}}, [3129]),
])
def test_scanners_can_reach_only_gateways_dns_and_the_ports_of_their_urls(scanner, others, ports):
    objects = objects_with(scanner=ON | scanner, **others)
    check_objects(objects)
    assert outside_ports(objects) == ports


def test_an_existing_token_secret_replaces_the_generated_one():
    objects = objects_with(scanner=ON | {"tokenSecret": "ours"})
    assert {"name": "token", "secret": {"secretName": "ours"}} in pod_spec(objects, "Deployment", "scanner")["volumes"]
    assert "scanner" not in setup_containers(objects)


@pytest.mark.parametrize("value, message", [
    ("secrets.create=false,secrets.cluster=c,secrets.encryption=e", "requires scanner.tokenSecret"),
    ("tls.secretName=tls", "requires publicUrl or scanner.url"),
    ("image.digest=sha256:" + "0" * 64, "set scanner.image"),
    ("outgoing.proxySecret=proxy", "allow the proxy in scanner.egress"),
    (r"settings.scanner\.database_url=off", "chart value scanner.databaseUrl"),
    ("scanner.databaseUrl=mirror.example.org", "/scanner/databaseUrl"),
])
def test_incomplete_scanner_values_are_rejected(value, message):
    assert message in render_error("scanner.enabled=true", value)


FAKES = {
    "curl": """case "$*" in
        *--data-binary*) cat >DIR/created; printf '{} 201' ;;
        *) if [ -e DIR/created ]; then printf '{} 200'; else printf '{} 404'; fi ;;
        esac""",
    "packhouse-metadb": 'echo "$*" >>DIR/commands; [ "$1" = migrate ] || echo phs_token',
}


def test_the_setup_job_creates_the_token_once_with_only_busybox(tmp_path):
    if shutil.which("busybox") is None:
        pytest.skip("busybox is not installed")
    subprocess.run(["busybox", "--install", "-s", tmp_path], check=True, timeout=60)
    for name, text in FAKES.items():
        (tmp_path / name).write_text("#!/bin/sh\n" + text.replace("DIR", str(tmp_path)))
        (tmp_path / name).chmod(0o755)
    for name in ("namespace", "token"):
        (tmp_path / name).write_text(name)
    objects = objects_with(scanner=ON)
    command = [word.replace("/var/run/secrets/kubernetes.io/serviceaccount", str(tmp_path))
               for word in setup_containers(objects)["scanner"]["command"]]
    for expected in ("created the Secret packhouse-scanner\n", "the Secret packhouse-scanner already exists\n"):
        done = subprocess.run(command, env={"PATH": str(tmp_path)}, capture_output=True, text=True, timeout=300,
                              check=False)
        assert (done.returncode, done.stdout) == (0, expected), done.stderr
    assert json.loads((tmp_path / "created").read_text())["stringData"] == {"token": "phs_token"}
    assert (tmp_path / "commands").read_text().count("scanner-token") == 1
    assert "packhouse-scanner" in json.dumps(find(objects, "Role", "packhouse-setup")["rules"])
