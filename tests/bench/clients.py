"""Pushes and pulls with crane and skopeo, directly or through a relay that lengthens each round trip."""

import base64
import contextlib
import gzip
import json
import os
import shutil
import subprocess
import time
import urllib.parse

from delay import PROXIES, Relay

SKOPEO = ["skopeo", "--insecure-policy", "copy", "--quiet", "--preserve-digests"]  # fails rather than recompress
COMMANDS = {
    ("crane", "push"): ["crane", "push", "{layout}", "{image}"],
    ("crane", "pull"): ["crane", "pull", "--format=oci", "{image}", "{layout}"],
    ("skopeo", "push"): [*SKOPEO, "oci:{layout}:latest", "docker://{image}"],
    ("skopeo", "pull"): [*SKOPEO, "docker://{image}", "oci:{layout}:latest"],
}


def blobs_of(layout):
    return {blob.name: blob.stat().st_size for blob in layout.glob("blobs/sha256/*")}


class Clients:
    """Holds the current image. Each side receives it once, so that its layers are new to every registry."""

    def __init__(self, folder):
        self.source, self.home, self.tag = folder / "image", folder / "client", 0

    def make_image(self, sizes):
        # These need Python packages that build() installs.
        from harness.image import LAYER_GZIP, Layout, layer_of
        from harness.registry import CONFIG, MANIFEST, digest_of

        shutil.rmtree(self.source, ignore_errors=True)
        layout, layers = Layout(self.source), [layer_of({"data": os.urandom(size)}) for size in sizes]
        config = {"architecture": "amd64", "os": "linux",
                  "rootfs": {"type": "layers", "diff_ids": [digest_of(layer) for layer in layers]}}
        # Layout.add_image() would spend seconds in trying to compress random bytes.
        manifest = {"schemaVersion": 2, "mediaType": MANIFEST,
                    "config": layout.add(json.dumps(config).encode(), CONFIG),
                    "layers": [layout.add(gzip.compress(layer, 0), LAYER_GZIP) for layer in layers]}
        layout.name("latest", layout.add(json.dumps(manifest).encode(), MANIFEST))
        self.tag += 1

    def make_home(self, side, address):
        """Returns the environment of a client that has the side's credentials, and no caches."""
        self.home.mkdir()
        auths = {address: {"auth": base64.b64encode(side.credentials.encode()).decode()}} if side.credentials else {}
        (self.home / "config.json").write_text(json.dumps({"auths": auths}), encoding="ascii")
        return {"PATH": os.environ["PATH"], "HOME": self.home, "SSL_CERT_FILE": side.certificate.file,
                "DOCKER_CONFIG": self.home, "REGISTRY_AUTH_FILE": self.home / "config.json",
                # skopeo then keeps its blob-info cache in memory. As root, it would otherwise use /var/lib.
                "XDG_DATA_HOME": os.devnull, "_CONTAINERS_ROOTLESS_UID": "1"}

    def transfer(self, side, client, action, milliseconds=0):
        """Returns figures under the names that packhouse-load uses."""
        url = urllib.parse.urlsplit(side.url)
        address = f"{PROXIES}:{url.port}" if milliseconds else url.netloc
        layout = self.source if action == "push" else self.home / "pulled"
        command = [word.format(layout=layout, image=f"{address}/bench/image:{self.tag}")
                   for word in COMMANDS[client, action]]
        environment = self.make_home(side, address)
        with Relay(url.port, milliseconds / 1000) if milliseconds else contextlib.nullcontext():
            before, begin = os.times(), time.monotonic()
            result = subprocess.run(command, env=environment, capture_output=True, text=True, check=False, timeout=600)
            elapsed, after = time.monotonic() - begin, os.times()
        blobs = blobs_of(self.source)
        if result.returncode != 0 or blobs_of(layout) != blobs:
            raise RuntimeError(f"{side.name}: {' '.join(command)} did not copy the image:\n{result.stderr}")
        shutil.rmtree(self.home)
        total = sum(blobs.values())
        return {"tool": client, "operations": 1, "bytes": total, "bytes_per_busy_second": total / elapsed,
                "client_cpu_seconds": sum(after[2:4]) - sum(before[2:4]),
                "latency_ms": {"p50": 1000 * elapsed, "p99": 1000 * elapsed}}
