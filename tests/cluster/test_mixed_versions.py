"""Released and current programs serve one registry, in turn and at the same time.

tests/soak/upgrade builds the released programs and passes their location.
"""

import itertools
import os
import pathlib
import shutil
import socket

import pytest
import requests

import harness.cluster
from harness import openapi
from harness.load import Load
from harness.people import Person
from harness.registry import ok
from harness.run import run, wait_for
from test_secrets import assert_accepted, bearer

TODAY = harness.cluster.ROOT
RELEASED = os.environ.get("PACKHOUSE_TEST_RELEASED")

pytestmark = pytest.mark.skipif(not RELEASED, reason="tests/soak/upgrade builds released programs")


@pytest.fixture(scope="module")
def cluster(start_cluster):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(openapi, "check", lambda *_: None)  # the current schema does not apply to released gateways
        with patch.context() as start:
            start.setattr(harness.cluster, "ROOT", pathlib.Path(RELEASED))
            unknown = dict.fromkeys(  # to the releases
                ["database.stall_timeout", "cluster.peer_timeout", "gateway.cache_size"])
            made = start_cluster(storage=3, gateways=2, template=False, settings=unknown,
                                 build_dir=f"{RELEASED}/build/release")
        yield made
        made.stop()


def up(cluster, root):
    """deploy/up of that version, with its programs."""
    cluster.common[cluster.common.index("--build-dir") + 1] = pathlib.Path(root) / "build/release"
    return run(pathlib.Path(root) / "deploy/up", *cluster.common, timeout=900)


def test_migration_fails_no_request(cluster, user):
    """Functions and triggers are replaced several times: what may fail does so for a moment."""
    with Load(user, clients=4, largest=1 << 16) as load:
        load.await_more(pushed=5, pulled=5)
        for _ in range(5):
            run(TODAY / "build/release/metadb/packhouse-metadb", "migrate", f"--config={cluster.dir}/packhouse.conf")
            cluster.query("UPDATE schema_state SET digest = '' RETURNING part")
            load.await_more(pushed=5, pulled=5)
    load.pull_everything()
    print(load.counts())
    assert load.counts()["refused"] == 0


def test_released_gateways_are_recognized(cluster):
    """Secrets are not encrypted while the database lists a process without keys."""
    wait_for("none is listed", lambda: cluster.query("SELECT name FROM secret_processes() WHERE key_ids IS NULL"))
    cluster.query("DELETE FROM secret_process")
    wait_for("none is listed again", lambda: cluster.query("SELECT name FROM secret_processes() WHERE key_ids IS NULL"))


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@pytest.mark.parametrize("dry_run", [True, False])
def test_bulk_deletion_pages_alternate_between_releases(cluster, dry_run):
    variables, command = cluster.command("gateway-2")
    program = cluster.dir / "bin/new-gateway"
    shutil.copy(TODAY / "build/release/gateway/packhouse-gateway", program)
    port = harness.cluster.free_ports(1)
    gateway = cluster.launch("new-gateway", [*variables, program, *command[1:], f"--gateway.port={port}", "--pidfile=",
                                             "--gateway.private=127.0.0.1:0", "--gateway.name=new",
                                             "--gateway.handover="])
    try:
        owner = Person(cluster)
        for number in range(8):
            owner.registry().push_image(f"{owner.login}/app", f"v{number}", [str(number).encode()])
        wait_for("the new gateway does not listen", lambda: is_listening(port))
        body, deleted = {"tags": ["v*"], "keep": 2, "limit": 1, "dry_run": dry_run}, set()
        for url in itertools.cycle([f"http://127.0.0.1:{port}"] * 2 + [cluster.url()]):
            page = ok(requests.post(f"{url}/api/v3/user/packages/container/app/versions/delete", json=body, timeout=120,
                                    headers={"Authorization": f"token {owner.token}"}), 200).json()
            deleted.update(tag for version in page["deleted"] for tag in version["tags"])
            if page["cursor"] is None:
                break
            body["cursor"] = page["cursor"]
        assert deleted and not deleted & {"v6", "v7"}
    finally:
        gateway.terminate()
        gateway.wait(120)


def test_upgrade_and_downgrade_reject_no_request(cluster, user):
    """Connections to a gateway of the first release may break while it is restarted; no request is refused."""
    with Load(user, clients=4, largest=1 << 20, breaks=True) as load:
        for root in (TODAY, RELEASED, TODAY):
            up(cluster, root)
            load.await_more(pushed=20, pulled=20, seconds=600)
            print(root, load.counts())
    load.pull_everything()
    assert load.counts()["refused"] == 0


def test_downgrade_works_after_secrets_are_encrypted(cluster, user):
    """Without `secrets decrypt`, and with bearer tokens that an encrypted key has signed."""
    def encrypted():
        cluster.query("UPDATE secret_process SET since = '-infinity'")
        cluster.query("DELETE FROM secret_process WHERE instance = 0 AND seen_at < now() - interval '15 seconds'")
        return not cluster.query("SELECT id FROM signing_key WHERE encrypted_seed IS NULL")

    wait_for("the signing key is not encrypted", encrypted)
    cluster.restart("gateway-1")  # it signs with the new key at once
    token = bearer(cluster, 1)
    with Load(user, clients=4, largest=1 << 16, breaks=True) as load:
        load.await_more(pushed=5, pulled=5)
        up(cluster, RELEASED)
        load.await_more(pushed=20, pulled=20, seconds=600)
    load.pull_everything()
    assert load.counts()["refused"] == 0
    assert_accepted(cluster, token)
    assert_accepted(cluster, bearer(cluster, 1))
