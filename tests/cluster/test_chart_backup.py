"""The scripts of the PostgreSQL image, with only its commands, against a real PostgreSQL.

The Helm chart and Docker Compose run deploy/chart/backup.sh, and the chart also checks the version before an upgrade.
"""

import os
import re
import subprocess
import urllib.parse

import pytest

from chart import images
from harness.age import AgeKey
from harness.cluster import ROOT
from harness.run import Failed, run

SHARES_CLUSTER = True
SCRATCH = "chart_backup"
OLD = "packhouse-2001-01-01T000000Z.dump"


def major_version(cluster):
    return int(cluster.query("SHOW server_version_num")[0][0]) // 10000


class Backups:
    """A backup volume, the cluster's database as `source`, and an empty database as `scratch`."""

    def __init__(self, cluster, directory):
        self.cluster, self.directory = cluster, directory
        self.source = cluster.env["PACKHOUSE_DATABASE_URL"]
        self.scratch = urllib.parse.urlsplit(self.source)._replace(path=f"/{SCRATCH}").geturl()
        self.programs = images.database_commands(directory / "bin", major_version(cluster))

    def __call__(self, url, *arguments, status=0, stdin="", **variables):
        script = (ROOT / "deploy/chart/backup.sh").read_text()
        environment = {"PATH": str(self.programs), "DAYS": "7", "PACKHOUSE_DATABASE_URL": url,
                       "BACKUP_DIR": self.directory, "SQL_DIR": ROOT / "deploy/chart/sql",
                       "PACKHOUSE_CLUSTER_SECRETS_KEY_FILE": self.cluster.dir / "data/keys/secrets", **variables}
        done = subprocess.run(["sh", "-c", script, "backup", *arguments], stdout=subprocess.PIPE, text=True,
                              stderr=subprocess.STDOUT, timeout=600, check=False, env=environment, input=stdin)
        assert done.returncode == status, done.stdout
        return done.stdout

    def sql(self, statement, database=SCRATCH):
        connection = self.cluster.database(superuser=True, name=database)
        try:
            with connection.cursor() as cursor:
                cursor.execute(statement)
                return cursor.fetchall() if cursor.description else None
        finally:
            connection.close()

    def dumps(self):
        return sorted(path.name for path in self.directory.glob("*.dump*"))


@pytest.fixture(name="backup")
def make_backups(cluster, user, tmp_path):
    user.registry().push_image(f"{user.login}/app", "1", [b"layer"])
    backup = Backups(cluster, tmp_path)
    backup.sql(f"CREATE DATABASE {SCRATCH} OWNER packhouse", "postgres")
    yield backup
    backup.sql(f"DROP DATABASE {SCRATCH} WITH (FORCE)", "postgres")


def test_empty_database_is_not_dumped_and_old_dumps_stay(backup):
    (backup.directory / OLD).touch()
    os.utime(backup.directory / OLD, (0, 0))
    assert "the database is empty" in backup(backup.scratch, "dump", status=1)
    subprocess.run([backup.cluster.dir / "bin/packhouse-metadb", "migrate", f"--database.url={backup.scratch}"],
                   timeout=600, check=True)
    assert "the database is empty" in backup(backup.scratch, "dump", status=1)
    assert backup.dumps() == [OLD]
    spared = [OLD.replace("2001", year) for year in ("2002", "2003")]
    for name in spared:
        os.link(backup.directory / OLD, backup.directory / name)
    output = backup(backup.source, "dump")
    assert backup.dumps() == [*spared, output.split()[1]]
    assert f"removed './{OLD}'" in output


def test_failed_listing_deletes_no_dump(backup):
    (backup.directory / OLD).touch()
    os.utime(backup.directory / OLD, (0, 0))
    hook = backup.directory / "hooks/find"
    hook.parent.mkdir()
    hook.write_text(f'#!/bin/sh\ncase "$*" in *Z.dump*) exit 1;; esac\nexec {backup.programs}/find "$@"\n')
    hook.chmod(0o755)
    assert "cannot list the dumps" in backup(backup.source, "dump", status=1, PATH=f"{hook.parent}:{backup.programs}")
    assert OLD in backup.dumps()


def test_restore_skips_or_refuses_empty_damaged_and_foreign_dumps(backup):
    assert "no dump that contains data" in backup(backup.scratch, "restore", status=1)
    good, empty = backup(backup.source, "dump").split()[1], "packhouse-9999-01-01T000000Z.dump"
    subprocess.run([backup.programs / "pg_dump", "-Fc", "-f", backup.directory / empty, backup.scratch], timeout=600,
                   check=True)
    data = (backup.directory / good).read_bytes()
    (backup.directory / "truncated.dump").write_bytes(data[:-100])

    report = backup(backup.scratch, "--original", "restore")
    [(accounts, packages)] = counts = backup.sql("SELECT (SELECT count(*) FROM account), count(*) FROM package")
    assert packages > 0 and report.endswith(f"\nrestored {good} (accounts: {accounts}, packages: {packages})\n")
    assert report.startswith("Warning: nothing is carried over from the replaced database (it is empty)")
    assert "empty database" in backup(backup.scratch, "restore", empty, status=1)
    assert "damaged" in backup(backup.scratch, "restore", "truncated.dump", status=1)
    assert backup(backup.scratch, "verify", good) == f"the dump is complete\n{good}\n"
    backup.sql("UPDATE cluster SET uuid = gen_random_uuid()")
    assert "another registry" in backup(backup.scratch, "restore", good, status=1)
    assert backup.sql("SELECT (SELECT count(*) FROM account), count(*) FROM package") == counts


@pytest.mark.large
def test_only_an_explicit_original_resumes_heartbeats(backup):
    body = {"active": False, "config": {"url": "http://127.0.0.1/never", "format": "heartbeat"}}
    hook = backup.cluster.admin("POST", "admin/hooks", body).json()["id"]
    dump = backup(backup.source, "dump").split()[1]
    backup.cluster.admin("DELETE", f"admin/hooks/{hook}")
    for words, resumed in (("restore",), False), (("--original", "load"), False), (("--original", "restore"), True):
        backup(backup.scratch, *words, dump, PRIVATE_SERVER="yes")
        assert backup.sql(f"SELECT database_identity = database_identity() FROM hook WHERE id = {hook}") == [(resumed,)]


@pytest.mark.large
def test_tools_may_be_newer_than_the_server(backup):
    if not (newer := ROOT / "build/postgres/18/bin").exists():
        pytest.skip("PostgreSQL 18 is not in build/postgres")
    for url, command in (backup.source, "dump"), (backup.scratch, "restore"):
        backup(url, command, PATH=f"{newer}:{backup.programs}")
    assert backup.sql("SELECT 1 FROM package")


def test_plain_pg_dump_never_runs_through_a_pooler(backup):
    pooler = f"{backup.source}{'&' if '?' in backup.source else '?'}application_name=pooler"
    real = (backup.programs / "pg_dump").readlink()
    (backup.programs / "pg_dump").unlink()
    (backup.programs / "pg_dump").write_text(f'#!/bin/sh\ncase $* in *=pooler*) exit 1 ;; esac\nexec {real} "$@"\n')
    (backup.programs / "pg_dump").chmod(0o755)
    assert "created" in backup(pooler, "dump", POOLED="yes", PACKHOUSE_DATABASE_DIRECT_URL=backup.source)
    assert "direct connection is required" in backup(pooler, "dump", POOLED="yes", status=1)
    for command in "dump", "restore":
        assert "the same server" in backup(pooler, command, PACKHOUSE_DATABASE_DIRECT_URL=backup.scratch, status=1)


@pytest.mark.large
def test_dump_moves_into_and_out_of_a_schema_with_a_quoted_name(backup):
    schema = '"Our ""Registry.*/&"'
    backup.sql(f"CREATE SCHEMA {schema} AUTHORIZATION packhouse")
    for source, target in (backup.source, schema), (backup.scratch, "public"):
        name = backup(source, "dump").split()[1]
        backup.sql(f"ALTER ROLE packhouse IN DATABASE {SCRATCH} SET search_path = {target}")
        backup(backup.scratch, "restore", name)
    assert backup.sql(f"SELECT 1 FROM {schema}.package JOIN public.package USING (id)")


def test_encrypted_dump_needs_its_identity(backup):
    key, other = AgeKey(backup.directory / "key"), AgeKey(backup.directory / "other")
    assert "check backup.recipients" in backup(backup.source, "dump", RECIPIENTS=key.mistyped, status=1)
    name = backup(backup.source, "dump", RECIPIENTS=key.recipient, TO_BUCKET="yes").split()[1]
    assert backup.dumps() == [name] and backup(backup.source, "list") == f"{name} (encrypted)\n"
    assert "pass its private key" in backup(backup.scratch, "restore", status=1)
    assert "cannot decrypt" in backup(backup.scratch, "--identity", "restore", stdin=other.text, status=1)
    assert backup(backup.scratch, "--identity", "verify", stdin=key.text) == f"the dump is complete\n{name}\n"

    (backup.programs / "pg_dump").unlink()  # age succeeds with an empty input
    assert "pg_dump failed" in backup(backup.source, "dump", RECIPIENTS=key.recipient, status=1)
    assert backup.dumps() == [name]


def test_preflight_rejects_an_image_of_another_major_version(cluster, tmp_path):
    template = (ROOT / "deploy/chart/templates/preflight.yaml").read_text()
    script = re.search(r"^- -ec\n- \|\n((?:  .*\n)+)", template, flags=re.M)[1]
    url = urllib.parse.urlsplit(cluster.env["PACKHOUSE_DATABASE_URL"])
    environment = {"PATH": str(images.postgres_commands(tmp_path, major_version(cluster))), "PGHOST": url.hostname,
                   "PGPORT": str(url.port), "PGUSER": url.username, "PGPASSWORD": url.password}
    assert run("sh", "-ec", script, env=environment) == ""
    with pytest.raises(Failed, match="is PostgreSQL 99, which cannot read the data of PostgreSQL"):
        run("sh", "-ec", f"postgres() {{ echo 'postgres (PostgreSQL) 99.1'; }}\n{script}", env=environment)
