"""In mode `primary`, every acknowledged push survives the loss of all disks, and of the whole host after a backup."""

import json
import os
import subprocess

from harness.bucket import assert_bucket_clean, wipe_disks
from harness.cluster import ROOT, Cluster
from harness.registry import digest_of, ok, random_bytes
from harness.run import run, wait_for
from harness.whole import assert_clean, number, wait_until_whole

TAKES_LONG = True


def load_command(cluster, user, *arguments):
    return [cluster.build_dir / "tests/bench/packhouse-load", *arguments, "--url", cluster.url(), "--user", user.login,
            "--password", user.token, "--repository", f"{user.login}/load", "--connections", "4", "--deadline", "600"]


def verify(cluster, user, journal):
    result = subprocess.run(load_command(cluster, user, "verify", "--from", journal), stdout=subprocess.PIPE,
                            timeout=1200, check=True)
    assert json.loads(result.stdout)["operations"] > 0


def packhouse(cluster, *words):
    environment = {**os.environ, "PACKHOUSE_UP": f"--no-build --no-install --build-dir {cluster.build_dir}"}
    return run(ROOT / "deploy/packhouse", "--dir", cluster.dir, *words, timeout=1200, env=environment)


def wait_until_writable(registry, name):
    def push():
        data = random_bytes(3 << 20)
        response = ok(registry.call("POST", f"/v2/{name}/blobs/uploads/?digest={digest_of(data)}", data=data), 201, 503)
        return response.status_code == 201

    wait_for("the new disks accept no push", push)


def test_acknowledged_pushes_survive_the_loss_of_all_disks(start_with_store, real_store, tmp_path):
    cluster = start_with_store("primary", {"keeper.replace_after": "3s"}, storage=3)
    user, journal = cluster.new_user(), tmp_path / "journal"
    name, data = f"{user.login}/unfinished", random_bytes(5 << 20)
    registry = user.registry()
    unfinished = ok(registry.call("PATCH", registry.start_upload(name), data=data), 202).headers["Location"]
    old_nodes = [row[0] for row in cluster.query("SELECT id FROM node")]

    journal.touch()
    pusher = subprocess.Popen(load_command(cluster, user, "push-image", "--layers", "3", "--seconds", "600", "--size",
                                           "80:16KiB,17:2MiB,3:40MiB", "--acknowledged", journal))
    try:
        wait_for("few pushes are acknowledged", lambda: journal.read_text(encoding="utf-8").count("\n") >= 200)
        for process in "gateway-1", "metadb":
            cluster.kill(process)
        wipe_disks(cluster)
    finally:
        pusher.terminate()
        pusher.wait()
    cluster.up()
    verify(cluster, user, journal)

    wait_until_writable(user.registry(), name)
    # Until the new disks are repaired, a gateway cannot tell that the upload's bytes are lost.
    wait_for("the lost upload stays", lambda: "BLOB_UPLOAD_UNKNOWN" in ok(
        user.registry().finish_upload(unfinished, b"", digest_of(data)), 404, 503).text)
    wait_for("the old nodes stay", lambda: number(
        cluster, "SELECT count(*) FROM node WHERE id = ANY (%s) AND retired_at IS NULL", old_nodes) == 0)
    wait_until_whole(cluster)
    assert_clean(cluster)
    assert_bucket_clean(cluster)
    verify(cluster, user, journal)

    packhouse(cluster, "backup", "--bucket", "--unencrypted")
    cluster.stop()
    restored = Cluster(cluster.build_dir, on_disk=True)
    restored.dir.rmdir()
    restored.first = []
    try:
        packhouse(restored, "restore", real_store.url, "--port", restored.port, "--set",
                  f"bucket.endpoint={real_store.endpoint}", "--set",
                  f"bucket.credentials_file={real_store.credentials_file}")
        restored.up()
        verify(restored, user, journal)
    finally:
        if restored.dir.exists():
            restored.down(purge=True)


def test_gateway_without_storage_daemons_serves_pulls(start_with_store):
    cluster = start_with_store("primary", storage=3)
    user = cluster.new_user()
    name, layers = f"{user.login}/app", [random_bytes(1000), random_bytes(33 << 20)]
    manifest = user.registry().push_image(name, "v1", layers)
    wipe_disks(cluster)
    assert user.registry().pull_image(name, "v1") == (manifest, layers)
    cluster.restart("gateway-1")  # waits until it is ready
    assert user.registry().pull_image(name, "v1") == (manifest, layers)
