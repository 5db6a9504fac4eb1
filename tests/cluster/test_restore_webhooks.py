"""A restore disables webhooks and push rules, and an adoption or an operator enables them."""

import json
import urllib.parse

import pytest

from cluster.test_backup_forms import ACTIVE, BLOCK, Chart, administer, query
from cluster.test_hooks import Receiver
from harness.client import new_shell  # noqa: F401
from harness.cluster import ROOT
from harness.people import OWNER_SCOPES, Person
from harness.problems import list_problems, wait_for_no_problem, wait_for_problem
from harness.registry import ok
from harness.run import run, wait_for

pytestmark = pytest.mark.slow

RULE = ("INSERT INTO remote (account_id, mode, creator_id, url, interval_seconds, packages) "
        "SELECT min(id), 3, min(id), 'https://127.0.0.1:1', 0, '{none}' FROM account")
HOOK = ("INSERT INTO hook (url, secret, events, format, form, insecure, active, origin, since) "
        "VALUES ('http://localhost/never', '', '{}', 1, false, false, true, '', 0)")


@pytest.fixture(name="cluster", scope="module")
def own_cluster(start_cluster):
    cluster = start_cluster(production=False, storage=1, gateways=1, workers=1,
                            settings={"keeper.hook_networks": "127.0.0.1"})
    cluster.is_external = False
    yield cluster
    cluster.stop()


def add_hook(cluster, receiver, active=True):
    """Returns the owner of a new organization, its name, and the path of its webhook."""
    owner = Person(cluster, OWNER_SCOPES)
    cluster.new_organization(org := f"{owner.login}-org", owner.login)
    hook = {"name": "web", "events": ["package"], "active": active,
            "config": {"url": receiver.url, "content_type": "json"}}
    return owner, org, f"orgs/{org}/hooks/{ok(owner.ask('POST', f'orgs/{org}/hooks', hook), 201).json()['id']}"


def restore(cluster, directory, *options, running=("gateway-1", "metadb"), **variables):
    """Restores a dump that appears to come from another server."""
    for name in running:
        cluster.kill(name)
    cluster.query("UPDATE cluster SET adopted_system = 1")
    form = Chart(cluster, directory)
    output = form.restore(form.dump(), *options, PRIVATE_SERVER="yes", **variables)
    cluster.up()
    cluster.idle.clear()
    return output


def test_adoption_enables_them_and_delivers_waiting_events_once(cluster, tmp_path):
    def tags():
        return [json.loads(body)["package"]["package_version"]["container_metadata"]["tag"]["name"]
                for headers, body in receiver.got if headers["X-GitHub-Event"] == "package"]

    owner, org, path = add_hook(cluster, receiver := Receiver())
    cluster.query(RULE)
    owner.registry().push_image(f"{org}/app", "sent", [b"layer"])
    wait_for("it was not sent", lambda: [one["status"] for one in owner.get(f"{path}/deliveries")] == ["OK"] * 2)
    cluster.kill("metadb")
    owner.registry().push_image(f"{org}/app", "waiting", [b"layer"])
    restore(cluster, tmp_path, "--original", running=["gateway-1"])
    wait_for("it was not queued", lambda: len(owner.get(f"{path}/deliveries")) == 3)
    assert cluster.query(ACTIVE) == [(False,)] and tags() == ["sent"]

    assert "are enabled again" in cluster.metadb("adopt")
    assert cluster.query(ACTIVE) == [(True,)] and "disabled_by_restore" not in list_problems(cluster)
    receiver.wait(3)
    owner.registry().push_image(f"{org}/app", "later", [b"layer"])
    receiver.wait(4)
    assert tags() == ["sent", "waiting", "later"]


def test_operator_decides_in_a_rehearsal(cluster, packhouse, tmp_path):
    cluster.query(f"DELETE FROM hook; DELETE FROM remote; {RULE}")
    receiver = Receiver()
    kept, changed, suspended, revoked, _ = (add_hook(cluster, receiver, active) for active in [True] * 4 + [False])
    assert "problem fix disabled_by_restore" in restore(cluster, tmp_path)
    assert "may be a copy: 5." in cluster.metadb("adopt")
    wait_for_problem(cluster, "disabled_by_restore")
    ok(changed[0].ask("PATCH", changed[2], {"active": False}), 200)
    for owner, _, _ in suspended, revoked:
        ok(cluster.admin("PUT", f"users/{owner.login}/suspended"), 204)
    cluster.query("SELECT credentials_revoke(NULL, id, '') FROM account WHERE login = %s", revoked[0].login)
    ok(cluster.admin("DELETE", f"users/{revoked[0].login}/suspended"), 204)
    assert kept[0].ask("POST", "manage/v1/problems/disabled_by_restore/fix").status_code in (403, 404)

    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    assert "follow their remedy" in packhouse.error("problem", "dismiss", "keeper_down")
    assert packhouse.json("problem", "fix", "disabled_by_restore") == {"count": 2, "skipped": 1}
    assert cluster.query("SELECT active FROM hook ORDER BY id") == [(True,)] + [(False,)] * 4
    wait_for_no_problem(cluster, "disabled_by_restore")

    restore(cluster, tmp_path, "--original")
    packhouse("problem", "dismiss", "disabled_by_restore")
    assert "enabled again" not in cluster.metadb("adopt")
    assert cluster.query(ACTIVE) == [(False,)] and list_problems(cluster)["disabled_by_restore"]["dismissed"]
    assert cluster.query("SELECT action FROM audit WHERE action LIKE 'registry.problem%%' AND actor_id IS NOT NULL "
                         "ORDER BY id") == [("registry.problem_fix",), ("registry.problem_dismiss",)]


@pytest.mark.large
@pytest.mark.parametrize("release", ["0.2.0", "0.5.0", "0.7.0"])
def test_older_dump_gets_removals_and_webhooks_through_its_migration(cluster, release, tmp_path):
    """Dumps before 0.7.0 have no table for blocks. The last restore is repeated as after an interruption."""
    name = f"release{release.replace('.', '')}"
    url = urllib.parse.urlsplit(cluster.env["PACKHOUSE_DATABASE_URL"])._replace(path=f"/{name}").geturl()
    administer(cluster, "postgres", f"CREATE DATABASE {name} OWNER packhouse")
    run("tar", "-C", tmp_path, "-xzf", ROOT / f"tests/db/released/{release}.backup.tar.gz", "--exclude=disks")
    [dump] = tmp_path.glob("backup/*/database.dump*")
    identity = "".join(file.read_text() for file in tmp_path.glob("identity"))
    form = Chart(cluster, tmp_path, url)
    form.restore(dump, "--original", "--without-key", BACKUP_IDENTITY=identity)
    administer(cluster, name, HOOK)
    form.call("write", f"--file={dump}")
    if release < "0.7.0":
        cluster.metadb("migrate", f"--database.url={url}")
    administer(cluster, name, f"SELECT {BLOCK}; UPDATE token SET revoked_at = now()")
    for _ in range(2):
        assert "the site blocks sha256:" in form.restore(dump, "--original", "--without-key")
    cluster.metadb("migrate", f"--database.url={url}")
    assert query(url, """SELECT (SELECT count(*) FROM digest_block WHERE reason = 'it''s'),
        (SELECT active FROM hook ORDER BY id DESC LIMIT 1),
        (SELECT bool_and(revoked_at IS NOT NULL OR expires_at < now()) FROM token)""") == [(1, False, True)]
    assert query(url, "SELECT cluster_adopt(); SELECT bool_or(active) FROM hook") == [(True,)]
