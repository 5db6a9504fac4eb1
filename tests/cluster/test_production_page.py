"""The commands of the manual's page "Going to production", with certbot and the ACME test server pebble.

The tests run in order, on one registry. tests/fresh installs the package.
"""

import contextlib
import json
import os
import re
import socket
import ssl
import subprocess

import pytest
import requests

from harness.chat import Service
from harness.cluster import ROOT, free_ports
from harness.manual import substitute
from harness.registry import Registry, ok
from harness.run import Failed, run, wait_for

TAKES_LONG = True
NAME = "registry.example.test"  # only pebble's DNS server resolves it


def self_signed(directory, names):
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc",
        "-subj", "/CN=test", "-addext", f"subjectAltName={names}",
        "-keyout", directory / "tls.key", "-out", directory / "tls.crt")


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@pytest.fixture(name="pebble", scope="module")
def running_pebble(tmp_path_factory):
    """Returns the URL of the ACME directory, its certificate's file, and the root certificate."""
    tmp_path = tmp_path_factory.mktemp("pebble")
    if os.geteuid() != 0 or "PACKHOUSE_TEST_TMPFS" not in os.environ:
        pytest.skip("certbot needs root, and port 80 in a network namespace")
    acme, management, dns, dns_management = range(first := free_ports(4), first + 4)
    self_signed(tmp_path, "IP:127.0.0.1")
    (tmp_path / "pebble.json").write_text(json.dumps({"pebble": {
        "listenAddress": f"127.0.0.1:{acme}", "managementListenAddress": f"127.0.0.1:{management}",
        "certificate": "tls.crt", "privateKey": "tls.key", "httpPort": 80}}))
    env = {**os.environ, "PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0"}
    servers = [subprocess.Popen(command, cwd=tmp_path, env=env) for command in (
        ["pebble-challtestsrv", f"-dns01=127.0.0.1:{dns}", f"-management=127.0.0.1:{dns_management}", "-http01=",
         "-https01=", "-tlsalpn01=", "-defaultIPv6="],
        ["pebble", "-config=pebble.json", f"-dnsserver=127.0.0.1:{dns}"])]
    try:
        wait_for("pebble does not listen", lambda: all(map(is_listening, (acme, management, dns))))
        root = requests.get(f"https://127.0.0.1:{management}/roots/0", verify=str(tmp_path / "tls.crt"), timeout=600)
        yield f"https://127.0.0.1:{acme}/dir", tmp_path / "tls.crt", root.text
    finally:
        for server in servers:
            server.kill()
            server.wait()


@pytest.fixture(name="cluster", scope="module")
def new_registry(pebble, start_cluster):
    made = start_cluster(workers=1, tls=True, settings={"keeper.hook_networks": "127.0.0.1"})
    (made.dir / ".new").touch()  # `up` prints the administrator's link again
    run("sysctl", "net.ipv4.ip_unprivileged_port_start=443")  # for this namespace; the package's unit has a capability
    yield made
    made.stop()


@pytest.fixture(name="shell", scope="module")
def root_shell(pebble, cluster):
    state = cluster.dir / "certbot"
    return lambda script: run("bash", "-ec", f"""
        certbot() {{ command certbot "$@" --server {pebble[0]} --config-dir {state}/etc \\
            --work-dir {state}/work --logs-dir {state}/log --no-eff-email; }}
        packhouse() {{ {ROOT}/deploy/packhouse --dir {cluster.dir} "$@"; }}
        {script}""", timeout=900, env={**os.environ, "REQUESTS_CA_BUNDLE": str(pebble[1]),
                                       "PACKHOUSE_UP": " ".join(map(str, cluster.common[2:]))})


@pytest.mark.filterwarnings("ignore:Unverified HTTPS")  # only pebble resolves the certificate's name
def test_every_step_of_the_page_works(cluster, shell, tmp_path):
    page = (ROOT / "deploy/docs/production.md").read_text(encoding="utf-8")
    script = "".join(re.findall(r"^```shell\n(.*?)^```", page, flags=re.M | re.S))
    with contextlib.closing(Service("slack")) as chat, contextlib.closing(Service("heartbeat")) as monitor:
        output = shell(substitute(script, {
            "registry.example.org": NAME, "/etc/packhouse": f"{cluster.dir}/tls/copies",
            "/srv/backup": f"{tmp_path}/backup",
            "--format slack": f"--format slack <<<{chat.url}",
            "--format heartbeat": f"--format heartbeat <<<{monitor.url}"}))
        assert chat.wait("test") and monitor.wait("heartbeat")
    assert script.count("packhouse backup") == 1
    assert cluster.query("SELECT complete_at = made_at FROM last_backup") == [(True,)]
    assert cluster.query("SELECT DISTINCT origin FROM hook") == [(f"https://{NAME}",)]
    assert f"running at https://{NAME}\n" in output and output.rstrip().endswith("No problems found.")
    assert output.count(f"https://{NAME}/setup#") == 2 and f"https://{NAME}/join#" in output
    cluster.read_environment()
    assert (cluster.env["PACKHOUSE_URL"], cluster.env["PACKHOUSE_REGISTRY"]) == (f"https://{NAME}", NAME)

    ci, deploy = (Registry("https://127.0.0.1", "robot", token, ca=False)
                  for token in re.findall(r"^ph_\w+$", output, flags=re.M))
    for tag in "1.0.0", "pr-1":
        ci.push_image("acme/web", tag, [tag.encode()])
    assert deploy.pull_image("acme/web", "pr-1")[1] == [b"pr-1"]
    ok(deploy.call("POST", "/v2/acme/web/blobs/uploads/"), 401, 403)
    ok(Registry("https://127.0.0.1", ca=False).manifest("acme/web", "pr-1"), 401)
    for days, deleted in (13, ""), (15, "pr-1"), (400, "pr-1"):
        assert shell(f"packhouse retention preview acme --in {days}d --jq '.[].tags[]'").strip() == deleted


@pytest.mark.large
def test_restore_works_without_the_certificate(cluster, shell, tmp_path):
    copies, restored = cluster.dir / "tls/copies", cluster.dir.with_name(f"{cluster.dir.name}-restored")
    shell(f"packhouse backup {tmp_path}")
    moved = copies.rename(copies.with_name("moved"))
    try:
        shell(f"""packhouse --dir {restored} restore {tmp_path} --port {free_ports(1)} 2>{tmp_path}/log
                  packhouse --dir {restored} adopt""")
        assert "will use a generated certificate" in (tmp_path / "log").read_text()
        assert "PACKHOUSE_URL='https://localhost:" in (restored / "packhouse.env").read_text()
    finally:
        moved.rename(copies)
        shell(f"packhouse down --dir {restored} --purge --yes")


def test_renewal_keeps_the_public_links(pebble, cluster, shell):
    copies, live = cluster.dir / "tls/copies", cluster.dir / "certbot/etc/live" / NAME

    def served():
        with ssl.create_default_context(cadata=pebble[2]).wrap_socket(
                socket.create_connection(("127.0.0.1", 443), 600), server_hostname=NAME) as connection:
            return connection.getpeercert()["serialNumber"]

    first = served()
    shell("certbot renew --force-renewal --no-random-sleep-on-renew")
    wait_for("the gateway serves the old certificate", lambda: served() != first)
    assert f"https://{NAME}/setup#" in shell(f"set -a; . {cluster.dir}/packhouse.env; packhouse user add bob")

    with pytest.raises(Failed, match="hook for certbot"):
        shell(f"packhouse up --set gateway.tls_key={live}/privkey.pem")
    self_signed(copies, "DNS:*.example.test")
    assert re.search("warning: .*gateway.public_url", shell("packhouse up"))
    assert "running at https://hub.example.test\n" in shell(
        "packhouse up --set gateway.public_url=https://hub.example.test/")
    assert "https://hub.example.test/setup#" in shell("packhouse user add grace")
