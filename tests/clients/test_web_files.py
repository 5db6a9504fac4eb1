"""The file browser and the pages of Helm charts and artifacts in a real browser. The scenarios are in web/files.mjs."""

import json
import random
import tarfile

from harness.layers import gzip_of, push_version, tar_of, zstd_of
from harness.registry import INDEX, MANIFEST, descriptor, ok
from harness.run import wait_for

SHARES_CLUSTER = True

MARKUP = b"<img src=x onerror=harmed=1>"
LOWER = tar_of(
    ("./etc/motd", b"old"), ("etc/removed", b"x"), ("etc/again", b"old"), ("opt/old/lib", b"x"),
    ("replaced/inner", b"x"), ("bin/tool", b"\0binary"), ("bin/su", {"mode": 0o4755}),
    ("opt/localtime", {"type": tarfile.SYMTYPE, "linkname": "/usr/share/zoneinfo/Europe/Amsterdam"}),
    ("sbin", {"type": tarfile.SYMTYPE, "linkname": "bin"}),
    *((f"many/file-{number:04}", b"") for number in range(3000)))
UPPER = tar_of(
    ("etc/motd", MARKUP), ("etc/.wh.removed", b""), ("etc/again", b"new"), ("etc/.wh.again", b""),
    ("etc/issue", {"type": tarfile.LNKTYPE, "linkname": "etc/motd"}), ("opt/new", b"x"), ("opt/.wh..wh..opq", b""),
    ("replaced", b"now a file"))
ENCODED = tar_of(*(("文/" + name.encode("gbk").decode(errors="surrogateescape"), name.encode("gbk")) for name in "订单"),
                 ("文/cafe\u0301", "\ufffd".encode()), *((str(number), b"") for number in range(15)))
CHART = tar_of(("shop/charts/db/README.md", b"subchart"), ("shop/README.md", b"Sells things."),
               ("shop/values.yaml", b"replicas: 3\n"))
CARD = b"---\nlicense: mit\n---\n# Tiny\n\nPredicts words.\n\n---\n\nSecond part.\n"
FOREIGN = {"mediaType": "application/vnd.docker.image.rootfs.foreign.diff.tar.gzip", "size": 2_100_000_000}


def test_files_charts_and_artifacts(cluster, web_program, request):
    user = cluster.new_user()
    registry, packages, addresses = user.registry(), f"/users/{user.login}/packages/container", {}

    def push(name, tag, layers, **more):
        push_version(registry, f"{user.login}/{name}", tag, layers, **more)
        version = ok(registry.call("GET", f"/api/v3{packages}/{name}/tags/{tag}")).json()["version_id"]
        addresses[name] = f"{packages}/{name}/{version}"

    push("image", "v0", [(gzip_of(LOWER), {})])
    push("image", "v1", [(gzip_of(LOWER), {}), (zstd_of(UPPER), {})])
    push("encoded", "v0", [(tar_of(("0", b"")), {})])
    push("encoded", "v1", [(ENCODED, {})])
    push("broken", "v1", [(None, FOREIGN), (gzip_of(UPPER)[:-9], {}), (b"text", {}), (tar_of(("intact", b"")), {}),
                          (gzip_of(tar_of(("cut", random.Random(1).randbytes(400_000))))[:300_000], {})])
    push("shop", "1.2.0_b5", [(gzip_of(CHART), {"mediaType": "application/vnd.cncf.helm.chart.content.v1.tar+gzip"})],
         config=b'{"name":"shop","version":"1.2.0+b5","appVersion":"4.5.6"}',
         config_type="application/vnd.cncf.helm.config.v1+json")
    title = {"org.opencontainers.image.title": "data.csv"}
    push("data", "v1", [(b"1,2", {"mediaType": "text/csv", "annotations": title})], config=b"{}",
         config_type="application/vnd.oci.empty.v1+json", artifactType="application/vnd.example.dataset")
    data = ok(registry.call("GET", f"/v2/{user.login}/data/manifests/v1", headers={"Accept": MANIFEST})).content
    index = {"schemaVersion": 2, "mediaType": INDEX, "manifests": [descriptor(data, MANIFEST)]}
    ok(registry.put_manifest(f"{user.login}/data", "all", json.dumps(index).encode(), INDEX), 201)

    def model_file(path, data, kind):
        return data, {"mediaType": f"application/vnd.cncf.model.{kind}",
                      "annotations": {"org.cncf.model.filepath": path}}

    weights = [model_file(f"part-{number}.bin", None, "weight.v1.raw") for number in range(300)]
    weights = [(None, descriptor(b"{}", "") | fields) for _, fields in weights]  # the config's blob
    for name, card in ("raw", CARD), ("tar", tar_of(("README.md", CARD))):
        push(name, "v1", [*weights, model_file("README.md", card, f"doc.v1.{name}")], config=b"{}",
             config_type="application/vnd.cncf.model.config.v1+json")
    push("llama", "v1", [(b"GGUF", {"mediaType": "application/vnd.ollama.image.model"})])
    push("cache", "v1", [(gzip_of(UPPER), {})], config_type="application/vnd.buildkit.cacheconfig.v0")
    push("volume", "v1", [(gzip_of(UPPER), {})], config=b"{}", config_type="application/vnd.example.volume")
    scanner = ok(cluster.admin("POST", "admin/scanners", {"name": user.login}), 201).json()
    request.addfinalizer(lambda: ok(cluster.admin("DELETE", f"admin/scanners/{scanner['id']}"), 204))
    policy = f"/api/v3{packages}/volume/policy"
    ok(registry.call("PUT", policy, json={"mode": "enforce", "vulnerabilities": {"severity": "high"}}))
    wait_for("the policy is still pending", lambda: "pending" not in ok(registry.call("GET", policy)).json())

    web_program("files", user, packages=packages, markup=MARKUP.decode(), **addresses)
