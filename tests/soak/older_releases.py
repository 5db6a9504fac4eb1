"""Direct upgrades from the real programs of releases 0.1.0 to 0.6.0. soak/upgrade runs this file."""

import shutil

import pytest

import harness.cluster
from harness import openapi, releases
from harness.cluster import ROOT
from harness.configured import configured
from harness.registry import random_bytes
from harness.run import Failed, run, wait_for
from harness.whole import assert_clean

UNKNOWN_SETTINGS = dict.fromkeys(["database.stall_timeout", "cluster.peer_timeout", "gateway.cache_size"])


@pytest.mark.parametrize("release, schema", [("0.1.0", "0.1.0"), ("0.2.0", "0.2.0"), ("0.3.0", "0.3.0"),
                                             ("0.1.0", "0.3.0"), ("0.2.0", "0.3.0"), ("0.3.0", "0.4.0"),
                                             ("0.4.0", "0.4.0"), ("0.4.0", "0.5.0"), ("0.5.0", "0.5.0"),
                                             ("0.5.0", "0.6.0"), ("0.6.0", "0.6.0"), ("0.6.0", "0.7.0")])
def test_older_release_is_refused_stopped_and_locked_out(request, monkeypatch, start_cluster, release, schema):
    old = releases.build(release)
    programs = (ROOT / "tests" / request.config.getoption("--build-dir")).resolve()
    monkeypatch.setattr(openapi, "check", lambda *_: None)
    with monkeypatch.context() as start:
        start.setattr(harness.cluster, "ROOT", old)
        cluster = start_cluster(storage=1, workers=1, template=False, settings=UNKNOWN_SETTINGS,
                                build_dir=old / "programs")
    config = f"--config={cluster.dir}/packhouse.conf"
    run(releases.build(schema) / "programs/metadb/packhouse-metadb", "migrate", config)
    user, layers = cluster.new_user(), [random_bytes(1000)]
    name = f"{user.login}/app"
    user.registry().push_image(name, "v1", layers)

    def assert_refused(process):
        with pytest.raises(Failed, match=f"older than release 0.7.0.*Found: .*{process}"):
            run(programs / "metadb/packhouse-metadb", "migrate", config)

    # Each kind of process is recognized on its own.
    variables, gateway = cluster.command("gateway-1")
    keeper = cluster.command("metadb")
    cluster.kill("metadb")
    assert_refused("gateway-1/1")
    assert user.registry().pull_image(name, "v1")[1] == layers
    cluster.kill("gateway-1")
    cluster.launch("metadb", [*keeper[0], *keeper[1]])
    wait_for("the keeper is not ready", lambda: cluster.is_ready("metadb"))
    assert_refused("packhouse-metadb")

    old_gateway = shutil.copy(gateway[0], cluster.dir / "bin/old-gateway")
    old_config = shutil.copy(cluster.dir / "packhouse.conf", cluster.dir / "old.conf")
    cluster.common[cluster.common.index("--build-dir") + 1] = programs
    assert "runs a release older than 0.7.0" in cluster.up()
    assert user.registry().pull_image(name, "v1")[1] == layers
    assert_clean(cluster)

    cluster.kill("gateway-1")
    old_config.chmod(0o644)
    cluster.launch("gateway-1", [*variables, old_gateway, *gateway[1:], f"--config={old_config}"])
    if release >= "0.2.0":
        wait_for("it logs no reason", lambda: "start release 0.7.0 or later" in cluster.log("gateway-1"))
        assert not cluster.is_ready("gateway-1")
    else:
        wait_for("it does not start", lambda: cluster.is_ready("gateway-1"))
        assert user.registry().manifest(name, "v1").status_code == 503
    cluster.stop()


@pytest.mark.parametrize("release", ["0.4.0", "0.5.0", "0.6.0"])
def test_older_client_configures_the_current_release(start_cluster, tmp_path, release):
    cluster = start_cluster(storage=1, workers=1)
    with configured(cluster, tmp_path, release=release) as configuration:
        configuration.assert_in_force(cluster.build_dir)
