"""Backups of a registry with a bucket, and their restoration onto empty disks."""

import hmac
import io
import os
import re
import shutil
import subprocess
import tarfile
from urllib.parse import urlsplit

import pytest
import requests

from cluster.test_hooks import Receiver
from harness.age import AgeKey
from harness.bucket import configure, object_key, wait_until_cold
from harness.cluster import ROOT, Cluster
from harness.problems import list_problems
from harness.registry import Registry, digest_of, ok, random_bytes
from harness.run import Failed, run, wait_for

TAKES_LONG = True
UNCHECKED = "the objects in the bucket were not checked: run `packhouse bucket check`"


@pytest.fixture(name="store", scope="module")
def mock_store(start_store):
    return start_store("mock")


@pytest.fixture(name="cluster", scope="module")
def cluster_with_a_cold_image(start_cluster, store):
    cluster = start_cluster(storage=1, workers=1, settings={
        **store.settings("primary", evict_after="1s"), "keeper.trash_window": "31d",
        "keeper.hook_networks": "127.0.0.1"})
    cluster.user, layers = cluster.new_user(), [random_bytes(2 << 20), random_bytes(1000)]
    cluster.image = cluster.user.registry().push_image(f"{cluster.user.login}/app", "v1", layers), layers
    wait_until_cold(cluster)
    yield cluster
    cluster.stop()


@pytest.fixture(name="other")
def empty_directory(cluster):
    other = Cluster(cluster.build_dir)
    other.dir.rmdir()
    other.first = []
    yield other
    other.down(purge=True)


def packhouse(cluster, *words):
    return run(ROOT / "deploy/packhouse", "--dir", cluster.dir, *words, timeout=1200,
               env={**os.environ, "PACKHOUSE_UP": f"--no-build --no-install --build-dir {cluster.build_dir}"})


def access(store):
    return "--set", f"bucket.endpoint={store.endpoint}", "--set", f"bucket.credentials_file={store.credentials_file}"


def days_ago(days):
    return run("date", "-u", "-d", f"{days} days ago", "+%Y-%m-%dT%H%M%SZ").strip()


def newest_backup(store):
    return store.read(max(key for key in store.list("backups/") if key.endswith("Z.tar")))


def test_invalid_arguments_are_rejected(cluster, store, tmp_path):
    for words, message in (
            (("backup",), "DIR is missing"), (("backup", tmp_path, "--bucket"), "either DIR or --bucket"),
            (("backup", "--bucket"), "needs --recipient"), (("backup", "schedule", "--bucket"), "needs --recipient"),
            (("backup", "--bucket", "--unencrypted", "--recipient", "age1"), "either --recipient or --unencrypted"),
            (("backup", store.url), "use --bucket"), (("backup", "--bucket", "--disks"), "cannot be combined"),
            (("backup", tmp_path, "--disks"), "would miss the layers that are only in the bucket"),
            (("restore", store.url, "--set", "gateway.port=1"), "expected a setting of the bucket"),
            (("restore", store.url, *access(store)), "there is no backup in s3://layers/prod/backups")):
        with pytest.raises(Failed, match=message):
            packhouse(cluster, *words)
    assert not list(tmp_path.iterdir()) and not store.list("backups/")


def test_backups_expire_and_pass_on_their_retention_period(cluster, store):
    recent, old, foreign = (f"backups/{name}" for name in (f"{days_ago(20)}.tar", f"{days_ago(40)}.tar", "notes.tar"))
    for key in (recent, old, foreign):
        store.write(key, b"not a backup")
    with pytest.raises(Failed, match="cannot read the retention period .* specify --keep"):
        packhouse(cluster, "backup", "--bucket")
    key = AgeKey(store.dir / "backup.key")
    cluster.query("UPDATE package SET published_at = now() - interval '3 days'")
    assert "backup_old" in list_problems(cluster)
    assert "deleting" not in packhouse(cluster, "backup", "--bucket", "--keep", 30, "--recipient", key.recipient)
    assert UNCHECKED in packhouse(cluster, "backup", "verify", store.url, "--identity", key.file)
    assert not {"backup_old", "backup_no_recipient"} & set(list_problems(cluster))
    assert f"deleting {old}" in packhouse(cluster, "backup", "--bucket")
    assert "./config.tar.age" in tarfile.open(fileobj=io.BytesIO(newest_backup(store))).getnames()
    assert {recent, foreign} < set(store.list("backups/")) and store.read(old) is None
    with pytest.raises(Failed, match=f"{recent} is truncated, or is not a backup"):
        packhouse(cluster, "backup", "verify", f"{store.url}/{recent}")


def test_verify_reports_a_loss_that_the_backup_discovered(cluster, store):
    layer = cluster.image[1][1]
    key = object_key(cluster, digest_of(layer))
    store.delete(key)
    with pytest.raises(Failed, match="the backup is incomplete"):
        packhouse(cluster, "backup", "--bucket", "--unencrypted")
    with pytest.raises(Failed, match="0 of 1 images are complete; some layers were lost"):
        packhouse(cluster, "backup", "verify", store.url)
    store.write(key, layer)
    cluster.metadb("bucket", "wait")


def test_copy_restored_from_a_file_serves_cold_layers_and_leaves_the_bucket_alone(cluster, store, other, tmp_path):
    key = AgeKey(store.dir / "copy.key")
    packhouse(cluster, "backup", tmp_path, "--keep", 30, "--recipient", key.recipient)
    assert f"1 of 1 images are complete (1 with layers in the bucket); {UNCHECKED}" in packhouse(
        cluster, "backup", "verify", tmp_path, "--identity", key.file)
    keys, own_key = store.dir / "copy.keys", store.issue_credentials(3600)
    keys.write_text(f"AWS_ACCESS_KEY_ID={own_key.access_key}\nAWS_SECRET_ACCESS_KEY={own_key.secret}\n"
                    f"AWS_SESSION_TOKEN={own_key.token}\n")
    output = packhouse(other, "restore", tmp_path, "--port", other.port, "--set", f"bucket.credentials_file={keys}",
                       "--identity", key.file)
    assert (other.dir / "data/keys/secrets").read_text() == (cluster.dir / "data/keys/secrets").read_text()
    assert cluster.env["PACKHOUSE_ADMIN_TOKEN"] in (other.dir / "packhouse.env").read_text()
    assert "The bucket is read-only in this copy" in output and "--unset bucket.read_only" in output
    registry = Registry(f"http://127.0.0.1:{other.port}", cluster.user.login, cluster.user.token)
    name = f"{cluster.user.login}/app"
    assert registry.pull_image(name, "v1") == cluster.image
    assert "you must also unset bucket.read_only" in output
    assert "Pushes still fail" in packhouse(other, "adopt")
    assert "bucket.read_only is set" in registry.call("POST", f"/v2/{name}/blobs/uploads/").text
    with pytest.raises(Failed, match="because bucket.read_only is set"):
        packhouse(other, "backup", "--bucket")
    operations = {request.op for request in store.requests if request.access_key == own_key.access_key}
    assert "get" in operations and operations <= {"get", "head", "list"}
    cluster.user.registry().push_image(name, "original", [random_bytes(1000)])

    options = other.dir / "packhouse.options"  # as after a move out of the bucket
    options.write_text(options.read_text().replace(f"set=bucket.url={store.url}\n", ""))
    with pytest.raises(Failed, match=f"this backup needs the bucket {store.url}, .*: 3 layers were only there"):
        packhouse(other, "restore", tmp_path, "--identity", key.file, "--yes")


def assert_has_no_keys(cluster, archive):
    with tarfile.open(fileobj=io.BytesIO(archive)) as tar:
        dump = tar.extractfile("./database.dump").read()
        assert not [name for name in tar.getnames() if re.match(r"\./(keys/|tls)", name)]
    sql = subprocess.run(["pg_restore", "--file=-"], input=dump, stdout=subprocess.PIPE, timeout=300, check=True).stdout
    assert not re.search(rb"^COPY \S+\.signing_key ", sql, flags=re.M)
    for secret in cluster.env["PACKHOUSE_ADMIN_TOKEN"], urlsplit(cluster.env["PACKHOUSE_DATABASE_URL"]).password:
        assert secret.encode() not in archive + sql


def test_restore_from_the_bucket_after_the_loss_of_the_machine(cluster, store):
    name, layers = f"{cluster.user.login}/app", [random_bytes(1000)]
    latest = cluster.user.registry().push_image(name, "latest", layers), layers
    password, api = "correct horse battery", f"{cluster.url()}/api/v3"
    link = ok(cluster.admin("POST", f"admin/users/{cluster.user.login}/password-setup"), 201).json()
    ok(requests.put(f"{api}/password", json={"setup_token": link["setup_token"], "password": password},
                    timeout=60), 204)
    receiver = Receiver()
    hook = ok(cluster.admin("POST", "admin/hooks", {"name": "web", "config": {
        "url": receiver.url, "content_type": "json", "secret": "hook-secret"}}), 201).json()["id"]
    options = cluster.dir / "packhouse.options"
    saved = options.read_text()
    options.write_text(saved + "".join(f"set=database.{key}={cluster.env['PACKHOUSE_DATABASE_URL']}\n"
                                       for key in ("url", "direct_url")))
    for record in cluster.dir.glob("backup-recipients-*"):  # release 0.7.0 kept none
        record.unlink()
    store.write(f"backups/{days_ago(1)}.tar", b"an earlier run of the job")
    assert "omits all keys" in packhouse(cluster, "backup", "--bucket", "--keep", 30)
    options.write_text(saved)
    assert list_problems(cluster)["backup_no_recipient"]["severity"] == "warning"
    assert_has_no_keys(cluster, newest_backup(store))
    encryption_key = (cluster.dir / "data/keys/secrets").read_text()
    later = random_bytes(1234)
    cluster.user.registry().push_blob(name, later)
    cluster.stop()
    shutil.rmtree(cluster.dir)

    with pytest.raises(Failed, match="check the bucket's name"):
        packhouse(cluster, "restore", "s3://mistyped/prod", *access(store))
    with pytest.raises(Failed, match="the dump needs the encryption key"):
        packhouse(cluster, "restore", store.url, "--original", *access(store))
    key_file, owner = cluster.dir / "data/keys/secrets", (cluster.dir / "data/keys").stat()
    key_file.touch(0o600)
    key_file.write_text(encryption_key)
    os.chown(key_file, owner.st_uid, owner.st_gid)
    output = packhouse(cluster, "restore", store.url, "--original", *access(store))
    assert "reads their layers from the bucket" in output and f"run `packhouse --dir {cluster.dir} adopt`" in output
    assert "The bucket is read-only in this copy" in output  # the original may run on another machine
    packhouse(cluster, "restore", store.url, "--yes")  # the dump lacks the new token of the administrator
    cluster.up()  # reads the new token and database password
    assert cluster.admin("GET", "admin/users").status_code == 200
    ok(requests.post(f"{api}/session", json={"login": cluster.user.login, "password": password},
                     headers={"Sec-Fetch-Site": "same-origin"}, timeout=60), 201)
    wait_for("the keeper has created no signing key", lambda: cluster.query(
        "SELECT 1 FROM signing_key WHERE encrypted_seed <> ''"))
    registry = cluster.user.registry()
    assert (registry.pull_image(name, "v1"), registry.pull_image(name, "latest")) == (cluster.image, latest)
    configure(cluster, {"bucket.read_only": None})
    packhouse(cluster, "adopt")
    count = len(receiver.got)
    ok(cluster.admin("POST", f"admin/hooks/{hook}/pings"), 204)
    headers, body = receiver.wait(count + 1)
    assert headers["X-Hub-Signature-256"] == "sha256=" + hmac.new(b"hook-secret", body, "sha256").hexdigest()
    registry.push_image(name, "new", [random_bytes(1000)])
    assert len(later) in store.list("blobs/").values()
    with pytest.raises(Failed) as findings:
        cluster.metadb("bucket", "check", "--read", "--json")
    assert "unknown" in findings.value.output
    assert not cluster.query("SELECT 1 FROM blob WHERE lost_at IS NOT NULL")
