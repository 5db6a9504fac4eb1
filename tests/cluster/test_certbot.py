"""The manual's recipe for Let's Encrypt, with certbot and the ACME test server pebble."""

import json
import os
import re
import socket
import ssl
import subprocess

import pytest
import requests

from harness.cluster import ROOT, free_ports
from harness.manual import read_example, substitute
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


@pytest.fixture(name="pebble")
def running_pebble(tmp_path):
    """Returns the URL of the ACME directory, and the root certificate."""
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
        yield f"https://127.0.0.1:{acme}/dir", root.text
    finally:
        for server in servers:
            server.kill()
            server.wait()


def test_recipe_prints_public_links_and_survives_a_renewal(pebble, start_cluster, tmp_path):
    cluster, (directory, root) = start_cluster(storage=1, workers=1, tls=True), pebble
    copies, live = cluster.dir / "tls/copies", tmp_path / "etc/live" / NAME
    (cluster.dir / ".new").touch()  # `up` prints the administrator's link again
    run("sysctl", "net.ipv4.ip_unprivileged_port_start=443")  # for this namespace; the package's unit has a capability

    def shell(script):
        return run("bash", "-ec", f"""
            certbot() {{ command certbot "$@" --server {directory} --config-dir {tmp_path}/etc \\
                --work-dir {tmp_path}/work --logs-dir {tmp_path}/log --no-eff-email; }}
            packhouse() {{ {ROOT}/deploy/packhouse --dir {cluster.dir} "$@"; }}
            {script}""", timeout=900, env={**os.environ, "REQUESTS_CA_BUNDLE": str(tmp_path / "tls.crt"),
                                           "PACKHOUSE_UP": " ".join(map(str, cluster.common[2:]))})

    def served():
        with ssl.create_default_context(cadata=root).wrap_socket(socket.create_connection(("127.0.0.1", 443), 600),
                                                                 server_hostname=NAME) as connection:
            return connection.getpeercert()["serialNumber"]

    output = shell(substitute(read_example("networking.md", "certbot certonly"),
                              {"registry.example.org": NAME, "/etc/packhouse": str(copies)}))
    assert f"running at https://{NAME}\n" in output and f"https://{NAME}/setup#" in output
    cluster.read_environment()
    assert (cluster.env["PACKHOUSE_URL"], cluster.env["PACKHOUSE_REGISTRY"]) == (f"https://{NAME}", NAME)

    first = served()
    shell("certbot renew --force-renewal --no-random-sleep-on-renew")
    wait_for("the gateway serves the old certificate", lambda: served() != first)
    assert f"https://{NAME}/setup#" in shell(f"set -a; . {cluster.dir}/packhouse.env; packhouse user add ada")

    with pytest.raises(Failed, match="hook for certbot"):
        shell(f"packhouse up --set gateway.tls_key={live}/privkey.pem")
    self_signed(copies, "DNS:*.example.test")
    assert re.search("warning: .*gateway.public_url", shell("packhouse up"))
    assert "running at https://hub.example.test\n" in shell(
        "packhouse up --set gateway.public_url=https://hub.example.test/")
    assert "https://hub.example.test/setup#" in shell("packhouse user add grace")
