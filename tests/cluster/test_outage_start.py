"""A host and a new gateway start while the primary is unreachable."""

import pytest

from harness.cluster import free_ports
from harness.registry import random_bytes
from harness.run import Failed
from harness.standbys import first_server, pause_replay
from harness.whole import wait_for


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, workers=1, keys=True, shared_account=True,  # for peer authentication
                         settings={"storage.local_reads": "off", "database.outage_wait": "30s"})
    yield made
    made.stop()


@pytest.fixture(scope="module")
def standby(cluster):
    made = first_server(cluster).standby(free_ports(1))
    yield made
    made.control("stop", "--mode=immediate")


def test_new_gateway_reads_layers_with_the_fallback_key(cluster, standby):
    user, layer = cluster.new_user(), random_bytes(300_000)
    name = f"{user.login}/app"
    user.registry().push_image(name, "v1", [layer])
    standby_url = cluster.env["PACKHOUSE_DATABASE_URL"].replace(f":{cluster.ports()['postgres']}/", f":{standby.port}/")
    cluster.restart("gateway-1", flags=[f"--database.standby_url={standby_url}"])
    wait_for("the daemon does not know the fallback key", lambda: standby.sql("SELECT fallback_signing_key('')") != "0")

    for process in "gateway-1", "metadb", "storage-1":
        cluster.kill(process)
    (cluster.gateway_path("keys") / "gateway-1").unlink()
    link = cluster.dir / "primary"  # the primary is unreachable until this link exists
    cluster.first = ["--set", f"database.url=postgresql://packhouse@/packhouse?host={link}"
                              f"&port={cluster.ports()['postgres']}", "--set", f"database.standby_url={standby_url}"]
    with pytest.raises(Failed, match="gateways serve pulls from the standby. Skipped"):
        cluster.up()
    assert "migration skipped" in cluster.log("migrate") and "using the fallback key" in cluster.log("gateway-1")
    assert user.registry().pull_image(name, "v1")[1] == [layer]
    cluster.first = ["--new-keeper-key"]
    with pytest.raises(Failed, match="need the primary; nothing was changed"):
        cluster.up()

    link.symlink_to(standby.socket)
    user.registry().push_image(name, "v2", [random_bytes(300_000)])  # waits for the gateway's own key
    assert "switched from the fallback key" in cluster.log("gateway-1")
    assert "read-only" in cluster.metadb("key", "list")
    cluster.first = []
    assert "nothing to restart" in cluster.up()


def test_keeper_on_an_empty_primary_leaves_the_daemons_to_the_standby(cluster, standby):
    """It continues with the settings of the previous test."""
    user, layer, primary = cluster.new_user(), random_bytes(300_000), first_server(cluster)
    name = f"{user.login}/app"
    user.registry().push_image(name, "v1", [layer])
    pause_replay(cluster, standby)
    primary.sql("CREATE DATABASE empty OWNER packhouse")
    cluster.metadb("migrate", f"--database.url={cluster.env['PACKHOUSE_DATABASE_URL'].rsplit('/', 1)[0]}/empty")

    def swap_databases():
        primary.sql(r"\c postgres", "ALTER DATABASE packhouse ALLOW_CONNECTIONS false",
                    "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'packhouse'",
                    "ALTER DATABASE packhouse RENAME TO old", "ALTER DATABASE old ALLOW_CONNECTIONS true",
                    "ALTER DATABASE empty RENAME TO packhouse", "ALTER DATABASE old RENAME TO empty")

    swap_databases()
    wait_for("the running keeper accepts it", lambda: "belongs to another registry" in cluster.log("metadb"))
    assert primary.sql("SELECT count(*) FROM node") == "0"
    swap_databases()
    wait_for("the keeper does not return", lambda: cluster.is_ready("metadb"))

    command = cluster.command("metadb")
    cluster.kill("metadb")
    swap_databases()
    (cluster.dir / "run/metadb.pid").unlink()
    cluster.launch("metadb", [*command[0], *command[1]])
    wait_for("the keeper accepts the daemon", lambda: "its disk belongs to another cluster" in cluster.log("metadb"))
    assert user.registry().pull_image(name, "v1")[1] == [layer] and cluster.is_ready("storage-1")
