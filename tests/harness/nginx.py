"""Debian's nginx in front of a gateway, with HTTPS, its own certificate, another host name and decoded slashes."""

import os
import pathlib
import shutil
import signal
import tempfile

from .cluster import free_ports, is_alive
from .run import run
from .whole import wait_for

ADDRESS = "127.0.0.9"  # its source address, the only proxy that the shared clusters trust

# As the manual has it, but with a path behind proxy_pass, which makes nginx decode the request's: %2F becomes a slash.
CONFIGURATION = """
pid {folder}/pid;
error_log {folder}/error.log;
events {{}}
http {{
    access_log off;
    client_body_temp_path {folder}/body;
    proxy_temp_path {folder}/proxy;
    fastcgi_temp_path {folder}/fastcgi;
    uwsgi_temp_path {folder}/uwsgi;
    scgi_temp_path {folder}/scgi;
    server {{
        listen 127.0.0.1:{port} ssl;
        ssl_certificate {folder}/tls.crt;
        ssl_certificate_key {folder}/tls.key;
        client_max_body_size 0;
        location / {{
            proxy_pass {gateway}/;
            proxy_bind {address};
            proxy_http_version 1.1;
            proxy_request_buffering off;
            proxy_buffering off;
            proxy_read_timeout 300s;
            proxy_set_header Host $http_host;
            proxy_set_header X-Forwarded-Proto $scheme;
            proxy_set_header X-Forwarded-Host $http_host;
            proxy_set_header X-Forwarded-For $remote_addr;
        }}
    }}
}}
"""


class Nginx:
    """With Nginx(gateway, name) as url: https://NAME:PORT leads to the gateway."""

    def __init__(self, gateway, name):
        self.gateway, self.name = gateway, name
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="packhouse-nginx-"))

    def __enter__(self):
        folder, port = self.folder, free_ports(1)
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", 1,
            "-subj", f"/CN={self.name}", "-addext", f"subjectAltName=DNS:{self.name}", "-keyout", folder / "tls.key",
            "-out", folder / "tls.crt")
        configuration = folder / "nginx.conf"
        configuration.write_text(CONFIGURATION.format(folder=folder, port=port, gateway=self.gateway,
                                                      address=ADDRESS), encoding="utf-8")
        run("/usr/sbin/nginx", "-e", folder / "error.log", "-c", configuration)  # comes back when it listens
        return f"https://{self.name}:{port}"

    def __exit__(self, *_):
        pid = int((self.folder / "pid").read_text(encoding="ascii"))
        os.kill(pid, signal.SIGTERM)
        wait_for("nginx goes on", lambda: not is_alive(pid))
        shutil.rmtree(self.folder)
