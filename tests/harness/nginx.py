"""Debian's nginx in front of gateways, with the configuration that the manual prints."""

import atexit
import functools
import os
import pathlib
import re
import shutil
import signal
import tempfile

from .cluster import is_alive
from .manual import read_example, substitute
from .run import run, wait_for

ADDRESS = "127.0.0.9"  # its source address, the only proxy that test clusters trust
SYSTEM_CAS = os.environ.get("PACKHOUSE_TEST_SYSTEM_CAS")  # a private copy, which tests/runner/isolate has mounted

# The part that Debian's nginx.conf provides. X-Test-Gateways lists the gateways that a request was routed to.
CONFIGURATION = """
pid pid;
events {{ worker_connections 768; }}
http {{
    access_log off;
    keepalive_timeout 10m;  # like gateway.idle_timeout of the shared cluster
    client_body_temp_path body;
    proxy_temp_path proxy;
    fastcgi_temp_path fastcgi;
    uwsgi_temp_path uwsgi;
    scgi_temp_path scgi;
    proxy_bind {address};
    add_header X-Test-Gateways $upstream_addr always;
{servers}
}}
"""


@functools.cache
def certificate():
    """Returns the path of the session's certificate. With SYSTEM_CAS, every program trusts it like a public one."""
    directory = pathlib.Path(tempfile.mkdtemp(prefix="packhouse-certificate-"))
    atexit.register(shutil.rmtree, directory)
    directory.chmod(0o755)
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", 30,
        "-subj", "/CN=registry.test", "-addext", "subjectAltName=DNS:registry.test,DNS:localhost,IP:127.0.0.1",
        "-keyout", directory / "tls.key", "-out", directory / "tls.crt")
    if SYSTEM_CAS:
        shutil.copyfile(directory / "tls.crt", SYSTEM_CAS)
        os.environ["REQUESTS_CA_BUNDLE"] = str(SYSTEM_CAS)  # requests 2.32 reads its default only once
    return directory / "tls.crt"


def virtual_server(name, port, gateway_ports, decode=False):
    """Returns the manual's configuration for https://NAME:PORT. With `decode`, nginx turns %2F into a slash."""
    example, upstream = read_example("networking.md", "upstream packhouse {"), f"{name}-{port}"
    servers = re.search(r"(?: *server 127\.0\.0\.1:500\d(.*;).*\n)+", example)
    return substitute(example, {
        "upstream packhouse": f"upstream {upstream}", "zone packhouse": f"zone {upstream}",
        servers[0]: "".join(f"    server 127.0.0.1:{gateway}{servers[1]}\n" for gateway in gateway_ports),
        "listen 443": f"listen 127.0.0.1:{port}", "registry.example.org": name,
        "/etc/packhouse": str(certificate().parent),
        "http://packhouse;": f"http://{upstream}{'/' if decode else ''};"})


class Nginx:
    """Serves the results of virtual_server() until close(). The first one on a port is its default."""

    def __init__(self, *servers):
        self.dir = pathlib.Path(tempfile.mkdtemp(prefix="packhouse-nginx-"))
        self.dir.chmod(0o755)
        self.log = self.dir / "nginx.log"
        (self.dir / "nginx.conf").write_text(CONFIGURATION.format(address=ADDRESS, servers="".join(servers)),
                                             encoding="utf-8")
        # The command returns when nginx listens.
        run("/usr/sbin/nginx", "-p", self.dir, "-c", "nginx.conf", "-e", self.log, "-g", f"error_log {self.log};")

    def close(self):
        pid = int((self.dir / "pid").read_text(encoding="ascii"))
        os.kill(pid, signal.SIGTERM)
        wait_for("nginx is still running", lambda: not is_alive(pid))
        shutil.rmtree(self.dir)
