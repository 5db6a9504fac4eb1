"""Backups of an external PostgreSQL behind PgBouncer, and its logical replication. The tests run in order."""

import contextlib
import os
import shutil

import psycopg2
import pytest

from chart import images
from harness import nginx
from harness.cluster import ROOT, free_ports
from harness.manual import read_example
from harness.problems import wait_for_no_problem, wait_for_problem
from harness.production import PASSWORD, POOL_SIZE, ExternalDatabase, database_url
from harness.run import Failed, run, wait_for
from harness.whole import check

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def cluster(start_cluster):
    """PgBouncer requires TLS, and changes the server connection with each transaction, as it does under load."""
    made = start_cluster(production=True, storage=1, gateways=1, workers=1,
                         settings={"database.direct_url": None, "keeper.trash_window": "8d"})
    made.user = made.new_user()
    made.user.registry().push_image(f"{made.user.login}/app", "v1", [b"first"])
    pooler = made.pooler
    for name in ("tls.crt", "tls.key"):
        os.chown(shutil.copy(nginx.certificate().with_name(name), pooler.folder), pooler.owner, -1)
    with open(pooler.config, "a", encoding="utf-8") as file:
        file.write("server_round_robin = 1\nclient_tls_sslmode = require\n"
                   f"client_tls_cert_file = {pooler.folder}/tls.crt\nclient_tls_key_file = {pooler.folder}/tls.key\n")
    pooler.kill()
    pooler.start()
    yield made
    made.stop()


def packhouse(cluster, *words):
    return run(ROOT / "deploy/packhouse", "--dir", cluster.dir, *words)


def set_url(cluster, key, url, *options):
    return run("sh", "-c", 'echo "$0" | "$@"', url, ROOT / "deploy/up", *cluster.common, f"--set={key}=-", *options)


def session_settings(cluster):
    """Returns the settings that clients have left in PgBouncer's server connections, of which it opens at least six."""
    found = set()
    with contextlib.ExitStack() as stack:
        for _ in range(min(max(6, cluster.pooler.server_connections()), POOL_SIZE)):
            connection = psycopg2.connect(database_url(cluster.pooler.listen))
            cursor = stack.enter_context(contextlib.closing(connection)).cursor()
            stack.callback(connection.rollback)
            cursor.execute("SELECT name FROM pg_settings WHERE source = 'session' AND setting <> reset_val"
                           " AND name <> 'application_name'")
            found.update(cursor.fetchall())
    return found


def test_backup_without_a_direct_url_leaves_pooled_sessions_unchanged(cluster, tmp_path):
    before = session_settings(cluster)
    assert "warning" not in packhouse(cluster, "backup", tmp_path).lower()
    assert session_settings(cluster) == before
    text = run(f"{cluster.primary.programs}/pg_restore", "--file=-", next(tmp_path.glob("*/database.dump")))
    assert "set_config('search_path', '', false)" in text and f"\t{cluster.user.login}\t" in text


@pytest.mark.large
def test_chart_dumps_and_restores_through_the_pooler_and_leaves_its_sessions_unchanged(cluster, tmp_path):
    def backup(command, pooled="yes"):
        return run("sh", ROOT / "deploy/chart/backup.sh", command, *tmp_path.glob("*.dump"), env={
            "PATH": str(programs), "DAYS": "7", "BACKUP_DIR": tmp_path, "POOLED": pooled,
            "PACKHOUSE_CLUSTER_SECRETS_KEY_FILE": cluster.dir / "data/keys/secrets",
            "PACKHOUSE_DATABASE_URL": database_url(cluster.pooler.listen)})

    run("sh", "-c", images.relocate((ROOT / "deploy/chart/backup-relay.sh").read_text(), {"/relay": tmp_path}),
        env={"PATH": f"{cluster.dir}/bin:{os.environ['PATH']}"})
    programs = images.postgres_commands(tmp_path / "bin")
    (programs / "packhouse-metadb").symlink_to(tmp_path / "run")
    for name in cluster.pids():
        if name.startswith(("gateway", "metadb")):
            cluster.kill(name)
    before = session_settings(cluster)
    for command in "dump", "verify", "prepare":
        backup(command)
        assert session_settings(cluster) == before
    for pooled in "", "yes":  # the second also ends the pooler's sessions, which would hide their settings
        assert "restored" in backup("restore", pooled)
        assert session_settings(cluster) <= before
    cluster.up()
    cluster.idle.clear()
    assert "adopted:" in cluster.metadb("adopt")


def test_up_and_status_ask_for_the_direct_url(cluster):
    assert "--set database.direct_url=-" in cluster.up()
    wait_for_problem(cluster, "direct_url_missing")
    output = set_url(cluster, "database.direct_url", database_url(cluster.primary.port))
    assert "--set database.direct_url" not in output and PASSWORD not in output
    wait_for_no_problem(cluster, "direct_url_missing")


def test_direct_url_must_lead_to_the_same_database(cluster):
    for url, message in ((database_url(cluster.standby.port), "another server or database"),
                         (database_url(cluster.primary.port, "postgres"), "another server or database"),
                         (database_url(cluster.primary.port, "absent"), "cannot use database.direct_url.*not exist"),
                         ("postgresql://[", "database.direct_url.*not a valid connection URL")):
        with pytest.raises(Failed, match=message):
            cluster.metadb("dump", "true", f"--database.direct_url={url}")


def test_backup_uses_the_direct_url(cluster, tmp_path):
    """PgBouncer logs when a client leaves inside a transaction, as pg_dump does."""
    def count_pooled_dumps():
        return cluster.pooler.log.read_text(encoding="utf-8").count("client disconnect while server was not ready")

    before = count_pooled_dumps()
    packhouse(cluster, "backup", tmp_path)
    assert count_pooled_dumps() == before > 0


@pytest.mark.large
def test_logical_switchover_and_backup_of_a_schema_with_a_quoted_name(cluster, tmp_path):
    old, name, port = cluster.primary, f"{cluster.user.login}/app", free_ports(2)
    old.sql("ALTER SYSTEM SET wal_level = logical", "CREATE PUBLICATION everything FOR ALL TABLES",
            "ALTER TABLE policy REPLICA IDENTITY DEFAULT")
    assert check(cluster, "--sample=1")[1]["checks"]["table_without_a_replica_identity"] == 1
    old.sql("ALTER TABLE policy REPLICA IDENTITY FULL")
    cluster.stop()
    old.control("--mode=fast", "stop")
    cluster.up()
    with contextlib.closing(ExternalDatabase(cluster, port, port + 1)) as external:
        new, source = external.primary, f"{cluster.postgres_socket()} user=postgres dbname=packhouse"
        new.run("pg_dump", "--schema-only", "--no-publications", f"--file={external.dir}/schema.sql", source)
        new.sql("DROP SCHEMA packhouse", f"\\i {external.dir}/schema.sql",
                f"CREATE SUBSCRIPTION everything CONNECTION '{source}' PUBLICATION everything")
        wait_for("the initial copy does not end",
                 lambda: new.sql("SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel") == "t")
        cluster.user.registry().push_image(name, "v2", [b"second"])
        cluster.stop()
        end = old.sql("SELECT pg_current_wal_lsn()")
        wait_for("it does not catch up",
                 lambda: old.sql(f"SELECT confirmed_flush_lsn >= '{end}' FROM pg_replication_slots") == "t")
        new.sql("DROP SUBSCRIPTION everything")
        run("sh", "-c", read_example("postgresql.md", "psql -XAt"),
            env={**os.environ, "OLD": database_url(old.port), "NEW": database_url(port)})
        new.sql('ALTER SCHEMA packhouse RENAME TO "Registry"', 'ALTER ROLE packhouse SET search_path = "Registry"')
        set_url(cluster, "database.url", database_url(port),
                *(f"--unset=database.{key}" for key in ("direct_url", "standby_url", "pooled")))
        cluster.metadb("adopt")
        registry = cluster.user.registry()
        wait_for("uploads stay disabled", lambda: registry.call("POST", f"/v2/{name}/blobs/uploads/").ok)
        registry.push_image(name, "v3", [b"third"])
        assert [registry.pull_image(name, f"v{n}")[1] for n in (1, 2, 3)] == [[b"first"], [b"second"], [b"third"]]
        assert check(cluster, "--sample=1")[0] == 0
        packhouse(cluster, "backup", tmp_path)
        assert "Registry package " in run(f"{new.programs}/pg_restore", "--list", next(tmp_path.glob("*/*.dump")))
        cluster.stop()
