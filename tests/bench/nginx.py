"""The side `nginx`: static files, as a reference for the cost of HTTP and TLS alone."""

import pathlib
import shutil
import subprocess

from sides import Other, Side, free_port, terminate, wait_for

# With sendfile and TLS, nginx reads files into output_buffers. Larger ones than the default save system calls.
CONFIG = """daemon off;
pid nginx.pid;
worker_processes {workers};
worker_rlimit_nofile 8192;
events {{ worker_connections 4096; }}
http {{
    access_log off;
    sendfile on;
    tcp_nopush on;
    output_buffers 2 256k;
    keepalive_requests 1000000;
    default_type application/octet-stream;
    {temporary}
    server {{
        listen 127.0.0.1:{port} reuseport backlog=4096 {tls};
        root files;
        location = /v2/ {{ default_type application/json; return 200 '{{}}'; }}
    }}
}}
"""
TEMPORARY_PATHS = "client_body", "proxy", "fastcgi", "uwsgi", "scgi"  # only root can create the defaults
TLS = "ssl http2; ssl_protocols TLSv1.3; ssl_certificate {0.file}; ssl_certificate_key {0.key}"


class Nginx(Side):
    """A private docker-registry receives the pushes, and nginx serves hard links to its files."""

    name = "nginx"

    def __init__(self, folder, workers, certificate):
        self.folder, self.workers, self.certificate = folder, workers, certificate
        self.registry, self._process = Other(self.name, folder), None

    def start(self):
        self.registry.start()
        port, config = free_port(), self.folder / "nginx.conf"
        config.write_text(CONFIG.format(
            workers=self.workers, port=port, tls=TLS.format(self.certificate) if self.certificate else "",
            temporary=" ".join(f"{kind}_temp_path tmp;" for kind in TEMPORARY_PATHS)), encoding="utf-8")
        self._process = subprocess.Popen([shutil.which("nginx") or "/usr/sbin/nginx", "-p", self.folder, "-c", config,
                                          "-e", "stderr"])
        wait_for(port, self._process)
        self.set_address("127.0.0.1", port)

    def takes_part(self, work):
        return work.prepare is not None and work.measure[0] != "whole-pull" and not work.client

    def push(self, load, arguments, journal):
        self.registry.push(load, arguments, journal)
        for line in pathlib.Path(journal).read_text(encoding="ascii").splitlines():
            kind, repository, digest, _, _, *tags = line.split()
            directory = self.folder / "files/v2" / repository / ("manifests" if kind == "manifest" else "blobs")
            directory.mkdir(parents=True, exist_ok=True)
            for name in digest, *tags:
                (directory / name).hardlink_to(
                    self.folder / "data/docker/registry/v2/blobs/sha256" / digest[7:9] / digest[7:] / "data")

    def delete_data(self):
        self.registry.delete_data()
        shutil.rmtree(self.folder / "files", ignore_errors=True)

    def roots(self):
        return {self._process.pid: self.name}

    def stop(self, keep):
        terminate(self._process)
        self.registry.stop(keep)
