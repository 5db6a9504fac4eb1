"""Builds tar layers, and pushes manifests whose layers have any media type."""

import gzip
import io
import json
import struct
import tarfile

from harness.registry import CONFIG, MANIFEST, descriptor, ok


def tar_of(*entries):
    """Each entry is (path, bytes) for a file, or (path, {TarInfo attribute: value})."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for path, content in entries:
            info = tarfile.TarInfo(path)
            attributes, data = (content, b"") if isinstance(content, dict) else ({"size": len(content)}, content)
            for name, value in attributes.items():
                setattr(info, name, value)
            tar.addfile(info, io.BytesIO(data))
    return out.getvalue()


def gzip_of(data):
    return gzip.compress(data, 1, mtime=0)


def zstd_of(data, window_log=17):
    """A zstd frame of raw blocks (RFC 8878), because Python has no zstd module."""
    size = 1 << 17
    blocks = (struct.pack("<I", len(data[at:at + size]) << 3 | (at + size >= len(data)))[:3] + data[at:at + size]
              for at in range(0, len(data), size))
    return b"\x28\xb5\x2f\xfd\x00" + bytes([(window_log - 10) << 3]) + b"".join(blocks)


def push_version(registry, name, tag, layers, config=b'{"architecture":"amd64","os":"linux"}', config_type=CONFIG,
                 **more):
    """Pushes layers of the form (bytes or None, descriptor fields) and their manifest. None is not uploaded."""
    for data in (config, *(data for data, _ in layers if data is not None)):
        registry.push_blob(name, data)
    manifest = {"schemaVersion": 2, "mediaType": MANIFEST, "config": descriptor(config, config_type), **more,
                "layers": [{**descriptor(data or b"absent", "application/vnd.oci.image.layer.v1.tar+gzip"), **fields}
                           for data, fields in layers]}
    ok(registry.put_manifest(name, tag, json.dumps(manifest).encode()), 201)
