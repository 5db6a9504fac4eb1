"""The same backups and restores with the commands of a host, of Compose and of the chart.

Each form works on the bundled database, and on the manual's external one behind PgBouncer. The scripts of Compose and
the chart run without containers, with only the commands of their images.
"""

import contextlib
import json
import os
import re
import secrets
import subprocess
import urllib.parse

import psycopg2
import pytest

from chart import images
from harness.cluster import ROOT
from harness.problems import list_problems
from harness.production import database_url
from harness.registry import ok
from harness.run import Failed, run
from harness.whole import await_position

TAKES_LONG = True
pytestmark = pytest.mark.slow

ACTIVE = "SELECT active FROM hook UNION SELECT active FROM remote WHERE mode = 3"
NEIGHBOR = "CREATE SCHEMA neighbor; CREATE TABLE neighbor.package AS SELECT 7"
BLOCK = "blocks_add(ROW(1, NULL, NULL, NULL), 0, to_jsonb(ARRAY['sha256:' || repeat('a', 64)]), 'it''s', '[]', '{}')"
TRICKY_TEXT = "COPY public.hook (packhouse.hook) FROM stdin;"


class Form:
    """Works on the database at `url`, with the encryption keys in `keys`."""

    def __init__(self, cluster, directory, url=None):
        self.cluster, self.directory = cluster, directory
        self.url = url or cluster.env["PACKHOUSE_DATABASE_URL"]
        self.pooler = database_url(cluster.pooler.listen) if cluster.is_external and not url else None
        self.keys = (cluster.dir / "data/keys/secrets").read_text()
        self.path = str(images.database_commands(directory / "bin"))

    def database_variables(self):
        if not self.pooler:
            return {"PACKHOUSE_DATABASE_URL": self.url}
        return {"PACKHOUSE_DATABASE_URL": self.pooler, "PACKHOUSE_DATABASE_DIRECT_URL": self.url,
                "PACKHOUSE_DATABASE_POOLED": "on"}

    def restore_registry(self, dump):
        for name in "gateway-1", "metadb":
            self.cluster.kill(name)
        self.restore(dump)
        self.cluster.up()


class Host(Form):
    def call(self, *words):
        return run(ROOT / "deploy/packhouse", "--dir", self.cluster.dir, *words, timeout=1200)

    def dump(self):
        self.call("backup", self.directory, "--no-disks")
        return max(self.directory.glob("20*/database.dump"))

    def restore(self, dump):
        for directory in dump.parent, self.cluster.dir / "data":
            (directory / "keys/secrets").write_text(self.keys)
        run("sh", "-c", "find . -type f ! -name SHA256SUMS -exec sha256sum {} + >SHA256SUMS", cwd=dump.parent)
        return self.call("restore", dump.parent, "--yes")

    restore_registry = restore


class Compose(Form):
    def script(self, name):
        return images.relocate((ROOT / "deploy/compose" / name).read_text(), {
            "/usr/lib/packhouse": ROOT, "/volumes": self.directory, "/database": "/database",
            "exec sh $chart/database-start.sh": "true",
            "/data": self.directory / "database"})

    def call(self, redirection, *words, **settings):
        url = urllib.parse.urlsplit(self.url)
        for volume in "database", "keeper", "gateway", "storage-1":
            (self.directory / volume).mkdir(exist_ok=True)
        (self.directory / "database/password").write_text(url.password)
        (self.directory / "keeper/secrets-key").write_text(self.keys)
        dotenv = self.database_variables() if self.pooler or url.path != "/packhouse" else {}
        dotenv |= settings
        run("bash", "-c", self.script("volumes"), "volumes", "setup",
            env={"PATH": f"{self.cluster.dir}/bin:{os.environ['PATH']}", "PACKHOUSE_URL": "http://localhost", **dotenv})
        return run("bash", "-c", f"exec {redirection}\n{self.script('database')}", "database", *words,
                   env={"PATH": self.path, "PGPORT": str(url.port)})

    def dump(self):
        self.call(f">{self.directory}/packhouse.dump", "dump")
        return self.directory / "packhouse.dump"

    def restore(self, dump, *options, **settings):
        return self.call(f"<{dump}", "restore", *options, **settings)


class Chart(Form):
    def call(self, *words, **variables):
        (self.directory / "keys").write_text(self.keys)
        return run("sh", ROOT / "deploy/chart/backup.sh", *words, env={
            "PATH": self.path, "DAYS": "7", "BACKUP_DIR": self.directory, "POOLED": "yes" if self.pooler else "",
            "PACKHOUSE_CLUSTER_SECRETS_KEY_FILE": self.directory / "keys", **self.database_variables(), **variables})

    def dump(self):
        return self.directory / self.call("dump").split()[1]

    def restore(self, dump, *options, **variables):
        return self.call(*options, "restore", dump, **variables)


def query(url, statement):
    with contextlib.closing(psycopg2.connect(url)) as connection, connection.cursor() as cursor:
        cursor.execute(statement)
        return cursor.fetchall()


def administer(cluster, database, statement):
    with contextlib.closing(cluster.database(superuser=True, name=database)) as connection:
        connection.cursor().execute(statement)


@pytest.fixture(name="cluster", scope="module", params=["bundled", pytest.param("external", marks=pytest.mark.large)])
def registry_with_a_webhook_and_a_push_rule(request, start_cluster):
    external = request.param == "external"
    cluster = start_cluster(production=external, storage=1, gateways=1, workers=1,
                            settings={"keeper.trash_window": "8d"})
    cluster.is_external, cluster.user = external, cluster.new_user()
    cluster.user.registry().push_image(f"{cluster.user.login}/app", "saved", [b"saved"])
    cluster.query("INSERT INTO remote (account_id, mode, creator_id, url, interval_seconds, packages) "
                  "SELECT min(id), 3, min(id), 'https://127.0.0.1:1', 0, '{none}' FROM account")
    cluster.query("INSERT INTO hook (url, secret, events, format, form, insecure, active, origin, since) VALUES"
                  " ('http://localhost/never', '', '{}', 1, false, false, true, %s, 9223372036854775807)", TRICKY_TEXT)
    administer(cluster, "packhouse", NEIGHBOR)
    yield cluster
    cluster.stop()


@pytest.fixture(name="other")
def empty_database_of_the_other_kind(cluster):
    """The URL of a database in which the registry's schema has another name than in the cluster's."""
    administer(cluster, "postgres", f"CREATE DATABASE other {'OWNER packhouse' if cluster.is_external else ''}")
    if not cluster.is_external:
        administer(cluster, "other", f"CREATE SCHEMA packhouse AUTHORIZATION packhouse; {NEIGHBOR}")
    yield urllib.parse.urlsplit(cluster.env["PACKHOUSE_DATABASE_URL"])._replace(path="/other").geturl()
    administer(cluster, "postgres", "DROP DATABASE other WITH (FORCE)")


@pytest.mark.parametrize("kind", [Host, pytest.param(Compose, marks=pytest.mark.large), Chart])
def test_restore_needs_an_intact_dump_and_its_key_and_undoes_later_pushes(cluster, kind, tmp_path):
    form, name = kind(cluster, tmp_path), f"{cluster.user.login}/app"
    cluster.query("DELETE FROM last_backup")
    leaver = cluster.new_user()
    dump = form.dump()
    assert cluster.query("TABLE last_backup")
    cluster.user.registry().push_image(name, "later", [secrets.token_bytes()])
    ok(cluster.admin("PUT", f"users/{leaver.login}/suspended"), 204)

    data, keys, pids = dump.read_bytes(), form.keys, cluster.pids()
    if kind is Host:
        for options, preview in ([], "except the.*are carried over"), (["--no-carry-over"], "including the.*undone"):
            with pytest.raises(Failed, match=f"(?s)undo them, {preview}.*  {leaver.login} is suspended"):
                form.call("restore", dump.parent, *options)
    dump.write_bytes(data[:-100])
    with pytest.raises(Failed, match="damaged"):
        form.restore(dump)
    dump.write_bytes(data)
    form.keys = "" if kind is Host else secrets.token_hex(32)  # a running keeper would activate another key
    with pytest.raises(Failed, match=f"encryption key {cluster.query('SELECT key_id FROM secret_state')[0][0]}"):
        form.restore(dump)
    assert cluster.pids() == pids and cluster.user.registry().manifest(name, "later").ok

    form.keys = keys
    form.restore_registry(dump)
    cluster.idle.clear()
    assert cluster.query(ACTIVE) == [(False,)] and cluster.admin("GET", f"users/{leaver.login}").json()["suspended_at"]
    assert "adopted:" in cluster.metadb("adopt")
    registry = cluster.user.registry()
    assert registry.pull_image(name, "saved")[1] == [b"saved"] and registry.manifest(name, "later").status_code == 404
    registry.push_image(name, "again", [secrets.token_bytes()])
    assert cluster.query(ACTIVE) == [(True,)] and cluster.query("TABLE last_backup")
    administer(cluster, "packhouse", "TABLE neighbor.package")


@pytest.mark.parametrize("cluster", ["bundled"], indirect=True)
@pytest.mark.parametrize("tool", ["packhouse", pytest.param("pg_restore", marks=pytest.mark.large)])
def test_dump_restored_on_the_same_server_is_detected_without_disks_or_keeper(cluster, other, tool, tmp_path):
    """No process uses `other`, so nothing can tell it about the later upload."""
    start_upload = "SELECT gen FROM warming_start(1, 1::smallint)"
    dump = Chart(cluster, tmp_path).dump()
    [(later,)] = query(cluster.env["PACKHOUSE_DATABASE_URL"], start_upload)
    if tool == "packhouse":
        Chart(cluster, tmp_path, other).restore(dump, "--original")
        run("psql", "-X", other, "-c", "UPDATE cluster SET adopted_table = tableoid")  # as when an old dump is migrated
    else:
        administer(cluster, "other", "DROP SCHEMA packhouse; GRANT ALL ON SCHEMA public TO packhouse")
        run("pg_restore", "--exit-on-error", "--no-owner", "--schema=public", f"--dbname={other}", dump)
    with pytest.raises(psycopg2.Error, match="has not been adopted"):
        assert query(other, start_upload) != [(later,)]
    assert query(other, f"SELECT cluster_adopt(); {start_upload}")[0][0] > later


# Ann (101), Bob (102) and Cy (103) have every kind of access in an organization (100).
OBJECTS = """
    INSERT INTO account (id, kind, login, site_admin, auditor) OVERRIDING SYSTEM VALUE
    VALUES (100, 2, 'acme', false, false), (101, 1, 'ann', true, true), (102, 1, 'bob', true, false),
        (103, 1, 'cy', false, false);
    INSERT INTO team (id, organization_id, slug, name) OVERRIDING SYSTEM VALUE VALUES (100, 100, 'a', 'a');
    INSERT INTO repository (id, owner_id, name, visibility) OVERRIDING SYSTEM VALUE VALUES (100, 100, 'a', 2);
    INSERT INTO package (id, namespace_id, name, visibility, publisher_id, repository_id, linked_by, inherits)
    OVERRIDING SYSTEM VALUE VALUES (100, 100, 'a', 2, 101, 100, 3, true);
    INSERT INTO issuer (id, url, audience, algorithms) OVERRIDING SYSTEM VALUE VALUES (100, 'https://a', 'a', 1)"""
ACCESS = """
    INSERT INTO membership SELECT 100, id, 2 FROM account WHERE id > 100;
    INSERT INTO team_member SELECT 100, id, 2 FROM account WHERE id > 100;
    INSERT INTO package_grant SELECT 100, id, 3 FROM account WHERE id > 100;
    INSERT INTO repository_grant SELECT 100, id, 5 FROM account WHERE id > 100;
    INSERT INTO package_team VALUES (100, 100, 3); INSERT INTO repository_team VALUES (100, 100, 5);
    INSERT INTO package_actions VALUES (100, 100, 3); INSERT INTO package_codespace VALUES (100, 100);
    INSERT INTO package_role (organization_id, team_id, role, pattern) VALUES (100, 100, 3, '*'), (100, 100, 3, 'b');
    INSERT INTO token (account_id, kind, hash, hint, scopes)
    SELECT id, 1, sha256((login || n)::bytea), '', 0 FROM account, generate_series(1, 3) n WHERE id > 100;
    INSERT INTO account_password SELECT id, 'old' FROM account WHERE id > 100;
    INSERT INTO two_factor SELECT id, 'old', '{}', '{old}' FROM account WHERE id > 100;
    INSERT INTO account_identity (issuer_id, subject, account_id, groups)
    SELECT 100, login, id, '{a,b}' FROM account WHERE id > 100;
    INSERT INTO password_setup VALUES (103, sha256('a'), 'infinity');
    INSERT INTO invitation (organization_id, role, team_ids, hash, creator_id, expires_at)
    VALUES (100, 1, '{}', sha256('a'), 103, 'infinity');
    INSERT INTO scanner (name, token_hash) VALUES ('a', 'a'), ('b', 'b');
    SELECT cluster_adopt(), peer_key_add(sha256('a'), 1, 'a', NULL)"""
REMOVALS = f"""
    UPDATE account SET site_admin = false, auditor = false WHERE id = 101;
    UPDATE account SET suspended_at = now() WHERE id = 102; UPDATE account SET base_role = 0 WHERE id = 100;
    UPDATE package SET visibility = 1, inherits = false WHERE id = 100; UPDATE repository SET visibility = 0;
    SELECT membership_end(100, 101), {BLOCK}, key_revoke(sha256('a')), enrollment_set(false),
        account_block_add(103, 'sign_in_ended'), two_factor_remove(NULL, 101);
    UPDATE membership SET role = 1 WHERE account_id = 102; UPDATE team_member SET role = 1;
    UPDATE package_grant SET role = 1 WHERE account_id = 102; UPDATE repository_grant SET role = 1;
    DELETE FROM package_team; UPDATE repository_team SET role = 1; UPDATE package_actions SET role = 1;
    DELETE FROM package_codespace; DELETE FROM package_role WHERE pattern = 'b'; UPDATE package_role SET role = 1;
    UPDATE token SET revoked_at = now() WHERE hash = sha256('cy1'); DELETE FROM token WHERE hash = sha256('cy2');
    UPDATE token SET expires_at = now() WHERE hash = sha256('cy3');
    UPDATE account_password SET secret = 'new', changed_at = now() WHERE account_id = 102;
    DELETE FROM account_password WHERE account_id = 101; DELETE FROM password_setup; DELETE FROM invitation;
    UPDATE two_factor SET secret = 'new', recovery_hashes = '{{new}}' WHERE account_id = 102;
    DELETE FROM account_identity WHERE account_id = 101; UPDATE account_identity SET groups = '{{a}}';
    UPDATE account_identity SET ended_at = now(), ends_delegations = true WHERE account_id = 103;
    DELETE FROM scanner WHERE name = 'a'; UPDATE scanner SET token_hash = 'c'"""
ACCESS_TABLES = {
    "account": "id, site_admin, auditor, suspended_at IS NULL, base_role", "package": "id, visibility, inherits",
    "repository": "visibility", "token WHERE revoked_at IS NULL": "hash::text, expires_at", "account_password": "*",
    "two_factor": "*", "account_identity": "id, groups, ended_at, ends_delegations", "account_block": "*",
    "password_setup": "account_id",
    "invitation": "id", "scanner": "name, token_hash::text", "peer_key WHERE kind = 0": "name",
    "cluster": "enrollment_open", "digest_block": "digest::text, reason, created_by",
    **dict.fromkeys(["membership", "team_member", "package_grant", "package_team", "package_role", "package_actions",
                     "package_codespace", "repository_grant", "repository_team"], "*")}


def read_access(url):
    return {table: query(url, f"SELECT {columns} FROM {table} ORDER BY 1{', 2' * (columns == '*')}")
            for table, columns in ACCESS_TABLES.items()}


@pytest.fixture(name="acme")
def database_with_every_kind_of_access(cluster, other, tmp_path):
    """The form for that database, and its dump. older.dump has the objects without the access."""
    form = Chart(cluster, tmp_path, other)
    assert "nothing is carried over" in form.restore(Chart(cluster, tmp_path).dump())
    for name, statements in ("older", OBJECTS), ("acme", ACCESS):
        administer(cluster, "other", f"SET search_path = packhouse; {statements}")
        form.call("write", f"--file={tmp_path}/{name}.dump")
    return form, tmp_path / "acme.dump"


@pytest.mark.parametrize("cluster", ["bundled"], indirect=True)
def test_restore_carries_over_every_removal_of_access_also_when_repeated(cluster, other, acme):
    form, dump = acme
    granted = read_access(other)
    administer(cluster, "other", f"SET search_path = packhouse; {REMOVALS}; DELETE FROM audit")
    removed = read_access(other)
    assert not [table for table in granted if granted[table] == removed[table]]
    preview = form.restore(dump, "--dry-run")
    assert "  ann is not a member of acme\n" in preview and "Warning" not in preview
    for _ in range(2):
        form.restore(dump)
        assert read_access(other) == removed
    assert ("bob is suspended",) in query(
        other, "SELECT detail ->> 'change' FROM audit WHERE action = 'registry.restore_carry'")
    for options, access in (["--dry-run"], removed), ([], granted):
        output = form.restore(dump, "--no-carry-over", *options)
        assert "valid again:\n" in output and "  bob is suspended\n" in output and "are carried over" not in output
        assert read_access(other) == access
    administer(cluster, "other", "SET ROLE packhouse; CREATE TABLE carry_change ()")  # the comparison then fails
    assert "cannot be listed" in form.restore(dump, "--no-carry-over")


@pytest.mark.parametrize("cluster", ["bundled"], indirect=True)
def test_restore_skips_deletions_strangers_and_the_last_administrator_and_owner(cluster, other, acme, tmp_path):
    """Bob's ID has been reused, Cy and the team are deleted, and a table is lost."""
    form, dump = acme
    granted = read_access(other)
    administer(cluster, "other", """SET search_path = packhouse;
        UPDATE account SET created_at = now(), suspended_at = now() WHERE id = 102;
        DELETE FROM package_grant WHERE account_id = 102; DELETE FROM membership WHERE account_id = 103;
        SELECT account_close(NULL, 103); DELETE FROM team; DROP TABLE scanner CASCADE""")
    output = form.restore(dump)
    assert "cy was deleted, and returns" in output and "scanners cannot be read" in output
    assert read_access(other) == granted

    form.restore(tmp_path / "older.dump")
    assert "restored from an older backup" in form.restore(dump)
    assert read_access(other) == granted | {"password_setup": [(1,)]}  # a link has no creation time

    administer(cluster, "other", """SET search_path = packhouse;
        UPDATE account SET site_admin = false, suspended_at = now() WHERE kind = 1; DELETE FROM membership""")
    assert form.restore(dump).count("because no other would remain") == 2
    assert query(other, "SELECT login FROM account WHERE site_admin OR kind = 1 AND suspended_at IS NULL") == [
        ("site-admin",)]
    assert query(other, "SELECT account_id, role FROM membership") == [(101, 2)]


def test_restore_refuses_a_database_in_use(cluster, tmp_path):
    form = Chart(cluster, tmp_path)
    dump = form.dump()
    with pytest.raises(Failed, match="gateways or keepers still use it: .+ on "):
        form.restore(dump)


@pytest.mark.parametrize("cluster", ["bundled"], indirect=True)
def test_rehearsal_refuses_the_dumped_database_and_a_writable_bucket(cluster, other, tmp_path):
    original, copy = Chart(cluster, tmp_path), Compose(cluster, tmp_path, other)
    dump = original.dump()
    with pytest.raises(Failed, match="the database that was dumped"):
        original.restore(dump, "--copy")
    with pytest.raises(Failed, match="either --copy or --original"):
        original.restore(dump, "--copy", "--original")
    (tmp_path / "bucket.keys").write_text("AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=secret\n")
    bucket = {"PACKHOUSE_BUCKET_URL": "s3://layers", "PACKHOUSE_BUCKET_ENDPOINT": f"http://127.0.0.1:{cluster.port}",
              "PACKHOUSE_BUCKET_CREDENTIALS_FILE": tmp_path / "bucket.keys"}
    with pytest.raises(Failed, match="set bucket.read_only"):
        copy.restore(dump, "--copy", **bucket)
    copy.restore(dump, "--copy", **bucket, PACKHOUSE_BUCKET_READ_ONLY="true")
    assert query(other, ACTIVE) == [(False,)]


def test_dump_of_a_host_becomes_a_paused_copy_in_another_schema(cluster, other, tmp_path):
    """The second restore finds the same registry in the database, which is still a copy."""
    dump = Host(cluster, tmp_path).dump()
    for kind in Chart, Compose:
        form = kind(cluster, tmp_path, other)
        form.keys = secrets.token_hex(32)
        output = form.restore(dump, "--without-key")
        assert query(other, ACTIVE) == [(False,)]
        assert "webhooks are disabled" in output and "push rules are inactive" in output
        assert "(IDs: 1)" in output and "problem fix disabled_by_restore" in output
        assert query(other, "SELECT control FROM node") != cluster.query("SELECT control FROM node")
    assert query(other, "SELECT origin FROM hook") == [(TRICKY_TEXT,)]
    functions = ("SELECT proname, prosrc, replace(proconfig::text, '=' || current_schema(), '') FROM pg_proc"
                 " WHERE pronamespace = current_schema()::regnamespace ORDER BY 1, 2, 3")
    assert query(other, functions) == cluster.query(functions)


@pytest.mark.large
@pytest.mark.parametrize("cluster", ["bundled"], indirect=True)
def test_oldest_backup_of_a_host_moves_to_the_external_database_of_a_chart(cluster, other, tmp_path):
    """test_released.py restores the backups of all releases on a host."""
    run("tar", "-C", tmp_path, "-xzf", ROOT / "tests/db/released/0.2.0.backup.tar.gz", "--exclude=disks")
    [dump] = tmp_path.glob("backup/*/database.dump")
    Chart(cluster, tmp_path, other).restore(dump, DAEMONS="pod-0,pod-1", ALL_DAEMONS="yes")
    cluster.metadb("migrate", f"--database.url={other}")
    assert query(other, "SELECT name FROM node WHERE retired_at IS NULL") == [("pod-0",)]


@pytest.mark.large
@pytest.mark.parametrize("cluster", ["external"], indirect=True)
def test_restore_spares_dependent_objects_and_serves_the_role_of_the_gateways(cluster, other, tmp_path):
    dump, form = Chart(cluster, tmp_path).dump(), Chart(cluster, tmp_path, other)
    administer(cluster, "other", """CREATE ROLE serving LOGIN PASSWORD 'serving'; CREATE SCHEMA report;
        CREATE TABLE public.ours (id int PRIMARY KEY); CREATE VIEW report.ids AS TABLE public.ours;
        CREATE TABLE report.notes (id int REFERENCES public.ours)""")
    with pytest.raises(Failed, match="would delete .* on report.ids, .* on report.notes"):
        form.restore(dump)
    administer(cluster, "other", "DROP TABLE public.ours CASCADE")
    serving = f"postgresql://serving:serving@{other.partition('@')[2]}"
    with contextlib.closing(psycopg2.connect(serving)) as pooled:
        output = form.restore(dump, "--original", PACKHOUSE_DATABASE_URL=serving, PACKHOUSE_DATABASE_DIRECT_URL=other,
                              POOLED="yes")
        with pytest.raises(psycopg2.Error):
            pooled.cursor().execute("SELECT pg_sleep(60)")
    assert query(serving, ACTIVE) == [(False,)]
    assert "webhooks are disabled until the adoption" in output and "push rules are inactive until the" in output


@pytest.mark.parametrize("cluster", ["bundled"], indirect=True)
def test_dump_for_the_bucket_is_not_recorded_before_its_upload(cluster, tmp_path):
    cluster.query("DELETE FROM last_backup")
    for lacks_recipient in "yes", "":
        Chart(cluster, tmp_path).call("dump", TO_BUCKET="yes", NO_RECIPIENT=lacks_recipient)
        assert ("backup_no_recipient" in list_problems(cluster)) == bool(lacks_recipient)
    assert not cluster.query("TABLE last_backup")


@pytest.fixture(name="overdue")
def registry_without_a_backup(cluster):
    cluster.query("DELETE FROM last_backup; UPDATE package SET published_at = now() - interval '3 days'")
    assert list_problems(cluster)["backup_old"]["severity"] == "warning"


@pytest.mark.parametrize("cluster", ["bundled"], indirect=True)
@pytest.mark.usefixtures("overdue")
def test_only_the_full_backup_of_compose_is_complete(cluster, tmp_path):
    (tmp_path / "volumes").mkdir()
    form = Compose(cluster, tmp_path / "volumes")
    assert "not a complete backup" in form.call(">/dev/null", "dump")
    assert cluster.query("SELECT delay::text FROM keeper_delay WHERE address = 'dump'") == [("8 days",)]
    assert "lacks the layers" in list_problems(cluster)["backup_old"]["details"][0]
    volumes = form.script("volumes").replace("/tmp/$marker", f"{tmp_path}/$marker")
    volumes = volumes.replace("-p /tmp/keeper", f"-p {tmp_path}/keeper").replace("-C /tmp ", f"-C {tmp_path} ")
    for external in "postgresql://elsewhere", "":
        run("bash", "-c", f"exec >/dev/null\n{volumes}", "volumes", "backup",
            env={"PATH": os.environ["PATH"], "PACKHOUSE_DATABASE_URL": external})
        form.call("</dev/null", "start")
        assert ("backup_old" in list_problems(cluster)) == bool(external)
    assert not (form.directory / "database/backup-made").exists()


@pytest.mark.parametrize("cluster", ["bundled"], indirect=True)
@pytest.mark.usefixtures("overdue")
@pytest.mark.large
def test_schedule_prints_a_cron_line_in_a_clone(cluster, tmp_path):
    host, target = Host(cluster, tmp_path), tmp_path / "it's 100% $HOME"
    for words, message in (([], "crontab -l"), (["-"], "pipe"), ([target, "--off"], "no other"),
                           ([tmp_path / "a\nb"], "control character"),
                           ([target, "--recipient", "age1typo"], "schedule was not changed")):
        with pytest.raises(Failed, match=message):
            host.call("backup", "schedule", *words)
    output = host.call("backup", "schedule", target, "--keep", "3")
    assert "Nothing is scheduled yet" in output and "backup_old" not in list_problems(cluster)
    [command] = re.findall(r"^0 3 \* \* \* ((?:\\%|[^%\n])*)$", output, flags=re.M)  # cron ends it at a bare %
    run("env", "-i", "PATH=/usr/bin:/bin", "sh", "-c", command.replace(r"\%", "%"))
    assert len(list(target.glob("20*Z"))) == 2


@pytest.mark.parametrize("cluster", ["bundled"], indirect=True)
def test_schedule_saves_the_command_of_the_timer(cluster, tmp_path):
    """A function stands in for systemd here; tests/fresh runs the real timer."""
    saved, active = tmp_path / "command", tmp_path / "active"
    script = (ROOT / "deploy/packhouse").read_text().replace("*) run_command", f"""*) units=yes schedule_file={saved}
        systemctl() {{ case $1 in start) touch {active} ;; stop) rm {active} ;; *) test -e {active} ;; esac; }}
        run_command""")

    def schedule(*words):
        return run("bash", "-c", script, ROOT / "deploy/packhouse", "--dir", cluster.dir, "backup", "schedule", *words)

    assert "No backup is scheduled" in schedule()
    ok(cluster.admin("POST", "manage/v1/problems/backup_old/dismiss"), 204)
    for name in "first", "second":
        assert "every night" in schedule(tmp_path / name)
    assert "backup_old" not in list_problems(cluster)
    with pytest.raises(Failed, match="schedule was not changed"):
        schedule(saved / "typo")
    assert json.loads(schedule("--json")) == {"scheduled": True, "command": saved.read_text().strip()}
    run("env", "-i", "PATH=/usr/bin:/bin", "sh", saved)
    assert [len(list(tmp_path.glob(f"{name}/20*Z"))) for name in ("first", "second")] == [1, 2]
    active.unlink()
    with pytest.raises(Failed, match="timer is not active"):
        schedule()
    active.touch()
    assert "No backup is scheduled" in schedule("--off") and not active.exists()


@pytest.mark.parametrize("cluster", ["bundled"], indirect=True)
def test_adopt_waits_for_the_daemon_that_knows_a_newer_database(cluster):
    await_position(cluster)  # a new cluster's daemon may not know the adoption yet
    for name in "storage-1", "metadb":
        cluster.kill(name)
    cluster.query("UPDATE cluster SET adoption = 0")
    with pytest.raises(Failed, match="have not reported: storage-1"):
        cluster.metadb("adopt", "--dry-run", "--timeout=1s")
    command = [cluster.dir / "bin/packhouse-metadb", "adopt", "--timeout=10m", f"--config={cluster.dir}/packhouse.conf"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as adopt:
        assert any("waiting for storage-1" in line for line in adopt.stderr)
        cluster.up()
        assert adopt.communicate(timeout=900)[0].startswith("adopted:")
