"""The export procedure of import-images.md, as it is printed, with docker-registry as the target."""

import os
import subprocess

import pytest

from harness.clone import blocks_of, make_clone
from harness.cluster import ROOT
from harness.registry import ok
from harness.rules import Side
from harness.upstream import Cache

pytestmark = pytest.mark.slow


def test_export_copies_everything_or_fails(start_cluster, upstream, tmp_path):
    cluster = start_cluster(storage=1, workers=1, settings={"gateway.remote_networks": "127.0.0.1"})
    idle, user = cluster.new_user(), cluster.new_user()
    cluster.new_organization("Acme", idle.login)
    ok(cluster.admin("PUT", f"orgs/acme/memberships/{user.login}", {"role": "admin"}), 200)
    ok(cluster.admin("PUT", f"users/{idle.login}/suspended", {"reason": "first owner of Acme"}), 204)
    own, acme = (Side(user.registry(), name) for name in (user.login, "acme"))
    index = acme.put_index("tools/app", "v1")
    sbom, signature = acme.put_referrer("tools/app", index), acme.put_signature("tools/app", index)
    untagged, tagged = own.put_image("app", None), own.put_image("app", "latest")
    of_untagged = own.put_referrer("app", untagged)
    cache = Cache(cluster, upstream)
    upstream.put_image("cached", "1")
    cache.owner.registry().pull_image(f"{cache.org}/cached", "1")

    make_clone(tmp_path, cluster)
    source = f"localhost:{cluster.port}"
    (tmp_path / "login").write_text(f"{upstream.username}:{upstream.password}\n")
    (tmp_path / ".config/containers").mkdir(parents=True)
    (tmp_path / ".config/containers/registries.conf").write_text(
        "".join(f'[[registry]]\nlocation = "{host}"\ninsecure = true\n' for host in (source, upstream.address)))

    def export(before="", script="".join(blocks_of(ROOT / "deploy/docs/import-images.md"))):
        return subprocess.run(
            ["bash", "-c", before + script], cwd=tmp_path, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=600, check=False, env={
                "PATH": f"{tmp_path}/deploy:{os.environ['PATH']}", "HOME": str(tmp_path), "SOURCE": source,
                "TARGET": upstream.url})

    own_copy, acme_copy = (Side(upstream.registry, side.path) for side in (own, acme))
    foreign = acme_copy.put_image("tools/app", "v1")
    with upstream.fault(f"/manifests/{of_untagged.digest}", "PUT", status=400):
        done = export()
    assert done.returncode == 1 and done.stdout.endswith(f"INCOMPLETE for: acme {user.login}\n"), done.stdout
    assert "acme/tools/app:v1 differs at the target" in done.stdout

    acme_copy.delete("tools/app", foreign)
    done = export()
    assert done.returncode == 0 and done.stdout.endswith("All 2 packages were exported.\n"), done.stdout
    for image in tagged, untagged:
        ok(upstream.registry.call("DELETE", f"/v2/{user.login}/app/blobs/{image.layer_digests[0]}"), 202)
    done = export(script=f"bash export-owner {user.login}")
    assert done.returncode == 0, done.stdout
    assert (acme_copy.digest("tools/app", "v1"), own_copy.digest("app", "latest")) == (index.digest, tagged.digest)
    assert acme.tags("tools/app") | {index.digest.replace(":", "-")} == acme_copy.tags("tools/app")
    for copy, name, images in ((acme_copy, "tools/app", (*index.children, sbom, signature)),
                               (own_copy, "app", (tagged, untagged, of_untagged))):
        for image in images:
            assert copy.pull(name, image.digest) == (image.manifest, image.layers)

    assert export(before='packhouse() { [ "$1" = remote ] && echo []; }\n').returncode == 1  # the listing fails
    ok(cluster.admin("PUT", f"users/{user.login}/suspended", {"reason": "last owner of Acme"}), 204)
    for owner, message in ("Acme", "no owner who is not suspended"), (idle.login, "lists no package"):
        done = export(script=f"bash export-owner {owner}")
        assert done.returncode == 1 and message in done.stdout, done.stdout
    assert not cluster.query("SELECT 1 FROM remote WHERE id <> %s", cache.id)
    assert not cluster.query("SELECT 1 FROM token WHERE note = 'export' AND revoked_at IS NULL")
