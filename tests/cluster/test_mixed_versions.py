"""The previous release and the current one serve one registry, in turn and at the same time.

The tests run in order: the registry starts with the previous release's programs and schema.
"""

import contextlib
import itertools
import os
import shutil

import pytest
import requests

import harness.cluster
from harness import openapi, releases
from harness.cluster import ROOT, WITHOUT_PROBE, free_ports
from harness.configured import configured
from harness.load import Load, Resting
from harness.people import Person
from harness.pgbouncer import Pooler
from harness.problems import list_problems, wait_for_no_problem, wait_for_problem
from harness.registry import Registry, digest_of, ok
from harness.run import run, wait_for
from test_pgbouncer import wait_ready
from test_secrets import assert_accepted, bearer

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
            made = start_cluster(storage=3, gateways=2, workers=1, template=False, build_dir=previous[1],
                                 settings=dict.fromkeys(WITHOUT_PROBE))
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


def up(cluster, release, *options):
    root, programs = release
    cluster.common[cluster.common.index("--build-dir") + 1] = programs
    return run(root / "deploy/up", *cluster.common, *options, timeout=900)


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


def test_migration_fails_no_request(cluster, previous, current, pooled_url, configuration):
    """Functions and triggers are replaced several times, because a request that can fail does so only for a moment."""
    with extra_gateway(cluster, previous, f"--database.url={pooled_url}", "--database.pooled=on"):
        with load_without_failures(configuration.owner) as load:
            for _ in range(3):
                assert 'to="functions"' in migrate(cluster, current, f"--database.url={pooled_url}")
                cluster.query("UPDATE schema_state SET digest = ''")
                load.await_more(pushed=3, pulled=3)
    configuration.assert_in_force(previous[1])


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


def test_previous_processes_are_reported_and_obey_a_block(cluster, current):
    migrate(cluster, current)
    owner = Person(cluster)
    name = f"{owner.login}/app"
    digest = digest_of(owner.registry().push_image(name, "v1", [b"blocked"]))
    with extra_gateway(cluster, current) as extra:
        for process in "gateway-1", "metadb", "storage-1":
            wait_for_problem(cluster, "upgrade_unfinished", process)
        ok(Registry(extra, owner.login, owner.token).call("PUT", f"/api/v3/user/policy/blocks/{digest}",
                                                          json={"reason": "advisory"}), 200)
    assert "advisory" in ok(owner.registry().manifest(name, "v1"), 403).text


def test_upgrade_and_downgrade_fail_no_request(cluster, previous, current, configuration):
    for release in (current, previous):
        with load_without_failures(configuration.owner) as load:
            token = bearer(cluster, 1)
            assert "replacing gateway-2: new program" in up(cluster, release)
            assert_accepted(cluster, token)
            load.await_more(pushed=5, pulled=5)
        configuration.assert_in_force(release[1])
        assert cluster.query("SELECT count(key) FROM node") == [(3,)] and "metadb.open" not in cluster.ports()
        assert "cluster.keeper_keys" in (cluster.dir / "packhouse.conf").read_text(encoding="utf-8")
        wait_for("the probe does not pass", lambda: cluster.query("SELECT FROM self_probe WHERE passed_at IS NOT NULL"))
        wait_for_no_problem(cluster, "upgrade_unfinished")
        assert not {"probe_failed", "gateway_down"} & list_problems(cluster).keys()
        assert not cluster.query("SELECT code FROM problem_object WHERE confirmed AND account_id = 0")


@pytest.mark.large
@pytest.mark.skipif(os.geteuid() != 0, reason="only root starts gateways under their own account")
def test_upgrade_with_a_change_of_the_gateways_account_fails_no_request(cluster, previous, current, configuration):
    up(cluster, previous, "--no-gateway-account")
    with load_without_failures(configuration.owner) as load:
        up(cluster, current, "--gateway-account")
        assert (cluster.dir / "gateway/run/gateway-2.pid").exists()
        load.await_more(pushed=2, pulled=2)
