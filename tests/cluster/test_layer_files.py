"""Listing and downloading the files of layers through the REST API."""

import json
import tarfile

import pytest

from harness.layers import gzip_of, push_version, tar_of, zstd_of
from harness.registry import digest_of, ok, random_bytes
from harness.run import wait_for

SHARES_CLUSTER = "workers"
TAKES_LONG = True

LARGE = random_bytes(5_000_000, seed="layer files")  # spans two chunks
LONG_NAME = "données/" + "文" * 80 + '"\n.html'
SMALL = tar_of(("a", b"first"), ("b", LARGE[:300_000]))


class Package:
    def __init__(self, cluster):
        self.user = cluster.new_user()
        self.registry, self.name = self.user.registry(), f"{self.user.login}/files"
        self.path = f"/api/v3/users/{self.user.login}/packages/container/files"
        self.registry.push_image(self.name, "v1", [b"layer"])

    def push(self, data):
        self.registry.push_blob(self.name, data)
        return f"{self.path}/blobs/{digest_of(data)}"

    def get(self, path):
        return self.registry.call("GET", path)

    def lines(self, blob):
        return [json.loads(line) for line in ok(self.get(f"{blob}/files")).content.splitlines()]


@pytest.fixture(scope="module")
def package(cluster):
    return Package(cluster)


@pytest.mark.parametrize("compress", [
    bytes, gzip_of, zstd_of, lambda data: gzip_of(data[:700]) + gzip_of(data[700:]),
    lambda data: b"\x50\x2a\x4d\x18\0\0\0\0" + zstd_of(data[:700]) + zstd_of(data[700:])],
    ids=["plain", "gzip", "zstd", "gzip members", "zstd frames"])
def test_layer_is_listed_and_its_files_are_downloaded(package, compress):
    layer = compress(tar_of(
        ("empty", b""), ("bin", {"type": tarfile.DIRTYPE, "mode": 0o1777, "uid": 7, "gid": 8}), ("bin/large", LARGE),
        ("bin/soft", {"type": tarfile.SYMTYPE, "linkname": "large"}), ("pipe", {"type": tarfile.FIFOTYPE}),
        ("bin/hard", {"type": tarfile.LNKTYPE, "linkname": "bin/large"}), (LONG_NAME, b"<script>alert(1)</script>")))
    blob = package.push(layer)
    lines = package.lines(blob)
    entries = [line for line in lines if "index" in line]
    assert [(one["path"], one["type"], one["size"], one["link"]) for one in entries] == [
        ("empty", "file", 0, None), ("bin/", "directory", 0, None), ("bin/large", "file", len(LARGE), None),
        ("bin/soft", "symlink", 0, "large"), ("pipe", "special", 0, None), ("bin/hard", "hardlink", 0, "bin/large"),
        (LONG_NAME, "file", 25, None)]
    assert (entries[1]["mode"], entries[1]["uid"], entries[1]["gid"]) == (0o1777, 7, 8)
    assert any(line["type"] == "progress" and 0 < line["bytes"] <= len(layer) for line in lines)
    assert lines[-1] == {"type": "end", "bytes": len(layer)}
    assert [ok(package.get(f"{blob}/files/{index}")).content for index in (0, 2)] == [b"", LARGE]
    assert [package.get(f"{blob}/files/{index}").status_code for index in (1, 7)] == [404, 404]


def test_downloads_are_attachments_and_are_not_pulls(package):
    page = b"<html><script>alert(1)</script>"
    for path, name in ((package.push(tar_of(('dir/a "b"\r\n.html', page))) + "/files/0", "a%20%22b%22%0D%0A.html"),
                       (package.push(page) + "?filename=../x.html", "x.html")):
        response = ok(package.get(path))
        assert response.content == page
        assert response.headers["Content-Type"] == "application/octet-stream"
        assert response.headers["X-Content-Type-Options"] == "nosniff"
        assert response.headers["Content-Disposition"] == f"attachment; filename*=UTF-8''{name}"
        assert "sandbox" in response.headers["Content-Security-Policy"]
    assert ok(package.get(package.path)).json()["download_count"] == 0


def test_paths_and_links_are_not_resolved(package, tmp_path):
    """Names are listed as they are, and a download has only bytes of the layer."""
    existing = tmp_path / "existing"
    existing.write_bytes(b"outside")
    names = [str(existing), "../" * 12 + str(tmp_path / "new")[1:], "directory/through-link"]
    blob = package.push(tar_of(
        ("directory", {"type": tarfile.SYMTYPE, "linkname": str(tmp_path)}),
        ("soft", {"type": tarfile.SYMTYPE, "linkname": str(existing)}),
        ("hard", {"type": tarfile.LNKTYPE, "linkname": str(existing)}), *((name, b"inside") for name in names)))
    assert [line["path"] for line in package.lines(blob) if "index" in line] == ["directory", "soft", "hard", *names]
    for index in range(3):
        ok(package.get(f"{blob}/files/{index}"), 404)
        assert ok(package.get(f"{blob}/files/{index + 3}")).content == b"inside"
    assert list(tmp_path.iterdir()) == [existing] and existing.read_bytes() == b"outside"


def test_longest_paths_that_are_not_utf8_are_encoded(package):
    name = "\udcb6" * 4000
    link, plain = package.lines(package.push(tar_of(
        (f"%/{name}", {"type": tarfile.SYMTYPE, "linkname": name}), ("文", b""))))[:2]
    assert (link["encoded_path"], link["encoded_link"]) == ("%25/" + "%B6" * 4000, "%B6" * 4000)
    assert link["link"] == "\ufffd" * 4000 and "encoded_path" not in plain


def zeros_layer(size):
    """A small zstd layer with one file of `size` zeros."""
    info = tarfile.TarInfo("zeros")
    info.size = size
    run = b"\x02\x00\x10\x00"  # a block of 128 KiB of zeros
    return zstd_of(info.tobuf()) + b"\x28\xb5\x2f\xfd\x00\x38" + run * (size >> 17) + b"\x01\x00\x00"


def test_concurrent_reads_are_limited_per_account(cluster):
    busy, other = Package(cluster), Package(cluster)
    large, small = busy.push(zeros_layer(200 << 20)), other.push(SMALL)
    stalled = []  # downloads that are never read; each gateway worker accepts two
    try:
        while not stalled or stalled[-1].status_code == 200:
            assert len(stalled) < 40
            stalled.append(busy.registry.call("GET", f"{large}/files/0", stream=True))
        assert len(stalled) > 2
        assert "Too many concurrent reads" in ok(stalled[-1], 503).text
        assert other.lines(small)[-1]["type"] == "end"
    finally:
        for response in stalled:
            response.close()
    wait_for("closed downloads release their slots", lambda: busy.get(f"{large}/files/1").status_code == 404)


@pytest.mark.parametrize("layer, code", [
    (b"just text\n" * 200, "not_tar"),
    (gzip_of(b"just text\n" * 200), "not_tar"),
    (SMALL[:200_000], "damaged"),
    (SMALL[:1024] + b"x" * 512 + SMALL[1536:], "damaged"),
    (gzip_of(SMALL)[:-4], "damaged"),
    (gzip_of(SMALL)[:-8] + bytes(8), "damaged"),
    (zstd_of(SMALL)[:-1], "damaged"),
    (zstd_of(SMALL, window_log=27), "window"),
    (tar_of(("n" * 5000, b"")), "header"),
    (zeros_layer(1 << 32), "expansion"),
], ids=["text", "gzip text", "short tar", "bad header", "short gzip", "checksum", "short zstd", "window", "path",
        "bomb"])
def test_unreadable_layer_ends_with_its_reason(package, layer, code):
    blob = package.push(layer)
    last = package.lines(blob)[-1]
    assert (last["type"], last["code"]) == ("error", code)
    if code != "expansion":
        assert ok(package.get(f"{blob}/files/9"), 422).json()["message"] == last["message"]


def test_empty_layers_have_no_entries(package):
    for layer in (b"", gzip_of(b""), gzip_of(bytes(1024))):
        assert package.lines(package.push(layer)) == [{"type": "end", "bytes": len(layer)}]


def test_blob_must_belong_to_a_package_that_the_caller_can_read(cluster, package):
    other = Package(cluster)
    blob = package.push(SMALL)
    for suffix in ("", "/files", "/files/0"):
        ok(package.get(blob + suffix))
        ok(other.get(blob + suffix), 404)
        ok(other.get(f"{other.path}/blobs/{digest_of(SMALL)}{suffix}"), 404)


def test_contents_name_files_and_foreign_layers(package):
    push_version(package.registry, package.name, "mixed", [
        (b"1,2", {"annotations": {"org.opencontainers.image.title": "data.csv"}}),
        (None, {"mediaType": "application/vnd.docker.image.rootfs.foreign.diff.tar.gzip"})], config=b"{}")
    version = ok(package.get(f"{package.path}/tags/mixed")).json()["version_id"]
    contents = ok(package.get(f"{package.path}/versions/{version}/contents")).json()
    assert [(one["title"], one["foreign"]) for one in contents["layers"]] == [("data.csv", False), (None, True)]
    assert contents["config_digest"] == digest_of(b"{}")
