"""The previous release and the current one serve one registry, in turn and at the same time.

The tests run in order: the registry starts with the previous release's programs and schema.
"""

import contextlib
import hashlib
import itertools
import os
import shutil

import pytest
import requests

import harness.cluster
from harness import openapi, releases
from harness.cluster import ROOT, free_ports
from harness.configured import configured
from harness.issuer import Key
from harness.load import Load, Resting
from harness.old_process import old_process
from harness.people import Person
from harness.pgbouncer import Pooler
from harness.provider import Provider
from harness.registry import Registry, ok
from harness.run import Failed, run
from test_pgbouncer import wait_ready
from test_secrets import assert_accepted, bearer
from test_two_factor import Account

TAKES_LONG = True


@pytest.fixture(scope="module")
def previous():
    """The sources and the programs of the previous release."""
    root = releases.build(releases.PREVIOUS, [*releases.SERVERS, releases.CLIENT])
    return root, root / "programs"


@pytest.fixture(scope="module")
def current(request):
    return ROOT, (ROOT / "tests" / request.config.getoption("--build-dir")).resolve()


@pytest.fixture(scope="module")
def cluster(start_cluster, previous):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(openapi, "check", lambda *_: None)  # the current schema does not apply to released gateways
        with patch.context() as start:
            start.setattr(harness.cluster, "ROOT", previous[0])
            made = start_cluster(storage=3, gateways=2, workers=1, template=False, build_dir=previous[1])
        yield made
        made.stop()


@pytest.fixture(scope="module")
def pooled_url(cluster):
    with contextlib.closing(Pooler(cluster, free_ports(1))) as pooler:
        yield f"postgresql://anyone@127.0.0.1:{pooler.listen}/packhouse"


@pytest.fixture(scope="module")
def configuration(cluster, tmp_path_factory):
    with configured(cluster, tmp_path_factory.mktemp("configuration")) as made:
        yield made


def up(cluster, release):
    root, programs = release
    cluster.common[cluster.common.index("--build-dir") + 1] = programs
    return run(root / "deploy/up", *cluster.common, timeout=900)


def migrate(cluster, release, *options):
    return run(release[1] / "metadb/packhouse-metadb", "migrate", f"--config={cluster.dir}/packhouse.conf", *options)


@contextlib.contextmanager
def extra_gateway(cluster, release, *flags):
    """Yields the URL of one more gateway."""
    variables, command = cluster.command("gateway-2")
    program = shutil.copy(release[1] / "gateway/packhouse-gateway", cluster.dir / "bin/extra-gateway")
    port = free_ports(2)
    gateway = cluster.launch("extra-gateway", [
        *variables, program, *command[1:], f"--gateway.port={port}", f"--gateway.private=127.0.0.1:{port + 1}",
        "--pidfile=", "--gateway.name=extra", "--gateway.handover=", "--gateway.cache_size=0", *flags])
    try:
        wait_ready(port + 1)
        yield f"http://127.0.0.1:{port}"
    finally:
        gateway.terminate()
        gateway.wait(120)


@contextlib.contextmanager
def load_without_failures(user):
    """A broken connection fails the test as well."""
    with Load(user, clients=2, largest=1 << 16, kind=Resting) as load:
        load.await_more(pushed=2, pulled=2)
        yield load
    print(load.counts())
    load.pull_everything()
    assert load.counts()["refused"] == 0


def test_older_process_behind_pgbouncer_prevents_the_migration(cluster, current, pooled_url):
    with old_process("0.4.0", pooled_url), pytest.raises(Failed, match="Found: gateway-1/0"):
        migrate(cluster, current, f"--database.url={pooled_url}")


def test_migration_fails_no_request(cluster, previous, current, pooled_url, configuration):
    """PgBouncer still has the session of the older process. Functions and triggers are replaced several times,
    because a request that can fail does so only for a moment."""
    with extra_gateway(cluster, previous, f"--database.url={pooled_url}", "--database.pooled=on"):
        with load_without_failures(configuration.owner) as load:
            for _ in range(3):
                assert 'to="functions"' in migrate(cluster, current, f"--database.url={pooled_url}")
                cluster.query("UPDATE schema_state SET digest = ''")
                load.await_more(pushed=3, pulled=3)
    configuration.assert_in_force(previous[1])


def test_previous_release_grants_an_auditor_nothing(cluster, previous, current, tmp_path):
    user = Person(cluster)
    with extra_gateway(cluster, current) as url, contextlib.closing(Provider([Key("ES256", "key")])) as provider:
        def call(method, path, token, body=None):
            return requests.request(method, f"{url}/api/v3/{path}", json=body, timeout=120,
                                    headers={"Authorization": f"Bearer {token}"})

        admin = cluster.env["PACKHOUSE_ADMIN_TOKEN"]
        ok(call("PUT", f"users/{user.login}/auditor", admin), 204)
        user.registry().push_image(f"{user.login}/own", "1", [b"own"])
        user.token = ok(call("POST", f"admin/users/{user.login}/authorizations", admin,
                             {"scopes": ["read:site_config"]}), 201).json()["token"]
        for path in "admin/hooks", "admin/audit-log":
            ok(call("GET", path, user.token), 200)
            ok(user.ask("GET", path), 403)
        ok(call("DELETE", f"users/{user.login}/auditor", admin), 204)

        # The previous release would export the mapping without its role, and so as one to site admins.
        issuer = ok(call("POST", "admin/issuers", admin, {"issuer": provider.url, "audience": "jobs"}), 201).json()
        ok(call("PUT", f"admin/issuers/{issuer['id']}/sign-in", admin, {"client_id": provider.client_id}), 200, 201)
        mapping = {"issuer": provider.url, "group": "inspectors", "role": "auditor"}
        ok(cluster.admin("POST", "admin/group-mappings", mapping), 422)
        ok(call("POST", "admin/group-mappings", admin, mapping), 201)
        for client, server in itertools.product((previous, current), (cluster.url(), url)):
            exported = run(client[1] / releases.CLIENT, "export", env={
                **os.environ, "HOME": str(tmp_path), "PACKHOUSE_URL": server, "PACKHOUSE_TOKEN": admin})
            assert ("inspectors" in exported) == ("role: auditor" in exported) == ((client, server) == (current, url))
        ok(call("DELETE", f"admin/issuers/{issuer['id']}", admin), 204)


def test_previous_release_refuses_an_imported_secret_and_can_revoke_it(cluster, current):
    robot, login = "orgs/imported/robots/ci", ("robot$ci", "Secret123")
    cluster.new_organization("imported", cluster.new_user().login)
    ok(cluster.admin("POST", "orgs/imported/robots", {"name": "ci"}), 201)
    with extra_gateway(cluster, current) as url:
        admin = Registry(url, "admin", cluster.env["PACKHOUSE_ADMIN_TOKEN"])
        ok(admin.call("POST", f"/api/v3/{robot}/imported-secrets", json={
            "username": login[0], "salt": "salt", "scopes": ["read:packages"],
            "hash": hashlib.pbkdf2_hmac("sha256", login[1].encode(), b"salt", 4096, 16).hex()}), 201)
        ok(Registry(url, *login).call("GET", "/v2/"), 200)
        ok(Registry(cluster.url(), *login).call("GET", "/v2/"), 401)
        [token] = ok(cluster.admin("GET", f"{robot}/tokens"), 200).json()
        ok(cluster.admin("DELETE", f"{robot}/tokens/{token['id']}"), 204)
        ok(Registry(url, *login).call("GET", "/v2/"), 401)


@pytest.mark.parametrize("dry_run", [True, False])
def test_bulk_deletion_pages_alternate_between_releases(cluster, current, dry_run):
    owner = Person(cluster)
    for number in range(8):
        owner.registry().push_image(f"{owner.login}/app", f"v{number}", [str(number).encode()])
    body, deleted = {"tags": ["v*"], "keep": 2, "limit": 1, "dry_run": dry_run}, set()
    with extra_gateway(cluster, current) as extra:
        for url in itertools.cycle([extra, extra, cluster.url()]):
            page = ok(requests.post(f"{url}/api/v3/user/packages/container/app/versions/delete", json=body, timeout=120,
                                    headers={"Authorization": f"token {owner.token}"}), 200).json()
            deleted.update(tag for version in page["deleted"] for tag in version["tags"])
            if page["cursor"] is None:
                break
            body["cursor"] = page["cursor"]
    assert deleted == {f"v{number}" for number in range(6)}


def test_upgrade_and_downgrade_fail_no_request(cluster, previous, current, configuration):
    log = cluster.dir / "log/gateway-1.log"
    lines = log.read_bytes()
    os.truncate(log, 201 << 20)  # the previous release does not limit its logs
    for release in (current, previous):
        with load_without_failures(configuration.owner) as load:
            token = bearer(cluster, 1)
            assert "replacing gateway-2: new program" in up(cluster, release)
            assert_accepted(cluster, token)
            load.await_more(pushed=5, pulled=5)
        configuration.assert_in_force(release[1])
    with open(f"{log}.saved", "rb") as saved:
        assert saved.read(len(lines)) == lines and log.stat().st_size < 100 << 20


def test_the_previous_release_cannot_bypass_a_second_factor(cluster, previous, current):
    migrate(cluster, current)
    root, ada = Account(cluster, admin=True), Account(cluster)
    with extra_gateway(cluster, current) as root.browser.base:
        ok(root.sign_in(), 201)
        ok(root.browser.call("POST", "session/elevation", {}), 201)
        policy = ("PATCH", "admin/sign-in-policy", {"two_factor": "everyone"})
        for request in (policy, ("POST", "session/two-factor-secret", {"login": root.login})):
            assert "older than release" in ok(root.browser.call(*request), 409).text
        cluster.query("UPDATE secret_process SET stopping = true")
        ok(root.enroll().browser.call("POST", "session/elevation", {}), 201)
        ok(root.browser.call(*policy), 200)
        session = root.browser.session.cookies["packhouse"]
    root.browser.base = cluster.url()
    root.browser.session.cookies.set("packhouse", session)
    root.age_sessions()
    migrate(cluster, previous)
    assert root.signed_in()
    ok(root.confirm("POST", "session/elevation"), 403)
    for account in (root, ada):
        response = account.sign_in()
        assert not response.ok and "Set-Cookie" not in response.headers
    cluster.query("UPDATE sign_in_policy SET two_factor = 'optional'")
    ok(ada.sign_in(), 201)
