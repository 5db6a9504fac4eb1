"""Three listed servers with synchronous commits: which promotions are adopted automatically, and what happens to a
former primary. The tests run in order."""

import json
import os
import shutil
import signal

import pytest

from harness.cluster import ROOT, Stopped, children_of, is_alive
from harness.problems import list_problems, wait_for_no_problem, wait_for_problem
from harness.registry import ok
from harness.run import Failed, run, wait_for
from harness.second_site import Link
from harness.standbys import first_server, know_servers
from harness.whole import await_position, wait_for_jobs

TAKES_LONG = True


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, workers=1)
    made.owner = made.new_user()
    first = first_server(made)
    first.configure("wal_retrieve_retry_interval", "200ms")
    made.servers = [first, *map(first.standby, know_servers(made, 3))]
    first.configure("synchronous_standby_names", "*")
    wait_for("the keeper misses the standbys", lambda: first.sql("SELECT replicated FROM cluster") == "t")
    await_position(made)
    yield made
    for server in made.servers:
        if server.runs():
            crash(server)
    made.stop()


def crash(server):
    server.control("stop", "--mode=immediate")


def restart_and_promote(server, mode="immediate"):
    """As Patroni does after a crash, or after an outage of etcd."""
    server.control("stop", f"--mode={mode}")
    (server.data / "standby.signal").touch()
    server.start()
    server.control("promote")


def follow(standby, primary):
    standby.configure("primary_conninfo", f"host={primary.socket} port={primary.port} user=postgres")
    wait_for("the standby does not stream", lambda: primary.wal_sender(standby))


def upload(cluster):
    return cluster.owner.registry().call("POST", f"/v2/{cluster.owner.login}/app/blobs/uploads/")


def wait_for_uploads(cluster):
    wait_for("uploads do not resume", lambda: upload(cluster).status_code == 202, 120)


def revoke_token(cluster, primary):
    token = primary.sql("SELECT max(id) FROM token")
    ok(cluster.admin("DELETE", f"admin/tokens/{token}"), 204)


def run_backup_script(cluster, command):
    return run("env", "BACKUP_DIR=/", f"PACKHOUSE_DATABASE_URL={cluster.env['PACKHOUSE_DATABASE_URL']}",
               "sh", ROOT / "deploy/chart/backup.sh", command)


def log_in(cluster, user):
    return cluster.anonymous().call("GET", "/api/v3/user", headers={"Authorization": f"token {user.token}"}).status_code


def test_repeated_crash_recovery_is_adopted(cluster):
    with Stopped(cluster, "metadb"):
        restart_and_promote(cluster.servers[0])
        restart_and_promote(cluster.servers[0])
    wait_for_uploads(cluster)


def test_one_standby_is_proof_after_a_clean_shutdown(cluster):
    first, _, third = cluster.servers
    crash(third)
    restart_and_promote(first, "fast")
    wait_for_uploads(cluster)


def test_recovery_is_not_adopted_on_the_word_of_a_restarted_standby(cluster):
    """That standby may have been the synchronous one, and may have been rewound."""
    first, _, third = cluster.servers
    restart_and_promote(first)
    third.start()
    wait_for("no operator is requested", lambda: "adopt" in ok(upload(cluster), 503).text, 120)
    cluster.metadb("adopt")
    wait_for_uploads(cluster)


def test_two_synchronous_failovers_are_adopted(cluster):
    first, second, third = cluster.servers
    cluster.revoked = cluster.new_user()
    await_position(cluster)
    with Stopped(cluster, "metadb"):
        first.control("stop", "--mode=fast")
        second.configure("synchronous_standby_names", "*")
        second.control("promote")
        follow(third, second)
        wait_for("the gateway records nothing",
                 lambda: third.sql("SELECT synchronous_timeline > adopted_timeline FROM cluster") == "t", 120)
        revoke_token(cluster, second)
        crash(second)
        third.control("promote")
    wait_for_uploads(cluster)


def test_commands_skip_a_former_primary(cluster):
    """It is listed first, and no keeper has marked it."""
    first, _, third = cluster.servers
    await_position(cluster)
    with Stopped(cluster, "metadb"):
        first.start()
        assert run(cluster.dir / "bin/packhouse-metadb", "dump", f"--config={cluster.dir}/packhouse.conf", "--",
                   "psql", "-XAtc", "SHOW port").strip() == str(third.port)
        assert f"@127.0.0.1:{third.port}/" in run_backup_script(cluster, "server")
        cluster.metadb("migrate", timeout=120)
        with pytest.raises(Failed) as status:
            cluster.metadb("status", "--json")
        details = {one["code"]: one["details"] for one in json.loads(status.value.output)["problems"]}
        assert details["database_former_primary"] == [
            f"127.0.0.1:{first.port} is a former primary, which 127.0.0.1:{third.port} has replaced"]
        crash(first)


def test_new_gateway_learns_of_the_successor_from_a_storage_daemon(cluster):
    first, _, third = cluster.servers
    with Stopped(cluster, "metadb"):
        crash(third)
        first.start()
        first.configure("synchronous_standby_names", "")
        wait_for("the gateway does not try it", lambda: "former primary" in cluster.log("gateway-1"))
        assert log_in(cluster, cluster.revoked) == 503
        (worker,) = children_of(cluster.pid("gateway-1"))
        os.kill(worker, signal.SIGKILL)
        wait_for("the worker lives", lambda: not is_alive(worker))
        assert log_in(cluster, cluster.revoked) == 503
        third.start()
    wait_for_uploads(cluster)
    assert log_in(cluster, cluster.revoked) == 401
    wait_for_problem(cluster, "database_former_primary", f":{third.port} has replaced")
    assert "database_not_adopted" not in list_problems(cluster)


def test_keeper_notices_that_a_proxy_has_returned_to_the_former_primary(cluster):
    """Its own connections still lead to the successor."""
    first, _, third = cluster.servers
    url, proxy = cluster.env["PACKHOUSE_DATABASE_URL"], Link(("127.0.0.1", third.port), "127.0.0.1")
    host, port = proxy.server_address
    cluster.restart("metadb", flags=[f"--database.url={url.split('@')[0]}@{host}:{port}/packhouse"])
    first.sql("UPDATE cluster SET superseded_by = NULL")
    proxy.target = ("127.0.0.1", first.port)
    wait_for("it is not marked", lambda: first.sql("SELECT superseded_by FROM cluster"), 120)
    cluster.restart("metadb", flags=[f"--database.url={url}"])
    proxy.shutdown()


def test_former_primary_is_adopted_only_on_request(cluster):
    first, _, third = cluster.servers
    crash(third)
    for command in "adopt", "migrate":
        with pytest.raises(Failed, match="former primary"):
            cluster.metadb(command)
    for command in "write", "restore":
        with pytest.raises(Failed, match="former primary"):
            run_backup_script(cluster, command)
    assert "adopted:" in cluster.metadb("adopt", "--discard-newer")
    wait_for_uploads(cluster)
    assert log_in(cluster, cluster.revoked) == 200
    wait_for_no_problem(cluster, "database_former_primary")


def test_standby_that_missed_a_revocation_is_not_adopted(cluster):
    """It has every upload and every position that a keeper saw. The running primary is abandoned for it."""
    first, *others = cluster.servers
    for server in others:
        shutil.rmtree(server.data)
    second = first.standby(others[0].port)
    os.kill(sender := first.wal_sender(second), signal.SIGSTOP)  # it lags during the next base backup's checkpoint
    cluster.new_user()
    third = first.standby(others[1].port)
    os.kill(sender, signal.SIGCONT)
    first.configure("synchronous_standby_names", "*")
    wait_for("the keeper misses the standbys", lambda: second.sql("SELECT several_standbys FROM cluster") == "t")
    with Stopped(cluster, "metadb"):
        second.configure("primary_conninfo", "")
        wait_for("it still streams", lambda: not first.wal_sender(second))
        revoke_token(cluster, first)
        second.control("promote")
        wait_for_problem(cluster, "database_not_adopted")
    wait_for("no operator is requested", lambda: "adopt" in ok(upload(cluster), 503).text, 120)
    successor = wait_for("the former primary is not marked", lambda: third.sql("SELECT superseded_by FROM cluster"))
    assert successor == f"127.0.0.1:{second.port}"
    crash(first)
    crash(third)
    wait_for_jobs(cluster, "bootstrap", rounds=10)
    assert second.sql("SELECT adopted()") == "f"
