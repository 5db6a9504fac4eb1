"""Migration on a PostgreSQL that is restricted like a managed service: test_managed.py PACKHOUSE-METADB

Runs in with_postgres --own, whose superuser is postgres. The migrating role owns nothing. `migrate --dry-run` lists
the privileges that it lacks, and those must suffice.
"""

import os
import re
import subprocess
import sys
import unittest

from icu import require_icu

PROGRAM = sys.argv.pop()
PSQL = f"{os.environ['PACKHOUSE_TEST_POSTGRES_PROGRAMS']}/psql"
SOCKET = os.environ["PACKHOUSE_TEST_POSTGRES"]

# As on Aurora. PostgreSQL calls its built-in functions regardless of their rows, so they are renamed.
HIDE = """
SET allow_system_table_mods = on;
UPDATE pg_proc SET proname = 'hidden_' || proname WHERE proname IN ('pg_current_wal_lsn', 'pg_current_wal_flush_lsn',
    'pg_walfile_name', 'pg_last_wal_replay_lsn', 'pg_last_wal_receive_lsn', 'pg_last_xact_replay_timestamp');
CREATE FUNCTION pg_catalog.pg_last_xact_replay_timestamp() RETURNS timestamptz LANGUAGE plpgsql AS $$ BEGIN
    RAISE 'currently not supported' USING ERRCODE = 'feature_not_supported'; END $$;
ALTER VIEW pg_stat_wal_receiver RENAME TO hidden_wal_receiver;
CREATE VIEW pg_catalog.pg_stat_wal_receiver AS SELECT WHERE pg_last_xact_replay_timestamp() IS NULL;
GRANT SELECT ON pg_stat_wal_receiver TO PUBLIC;
CREATE FUNCTION pg_catalog.pg_current_wal_lsn() RETURNS pg_lsn LANGUAGE plpgsql AS $$ BEGIN
    RAISE 'wal_level must be set to ''logical''' USING ERRCODE = 'object_not_in_prerequisite_state'; END $$;
CREATE FUNCTION pg_catalog.pg_walfile_name(pg_lsn) RETURNS text LANGUAGE plpgsql AS $$ BEGIN
    RAISE 'pg_walfile_name() is currently not supported' USING ERRCODE = 'feature_not_supported'; END $$;
"""


def sql(base, text, role="postgres"):
    done = subprocess.run([PSQL, "-XqAt", "-v", "ON_ERROR_STOP=1", "-h", SOCKET, "-U", role, "-d", base], input=text,
                          text=True, capture_output=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout.splitlines()


def metadb(role, base, *words, status=0):
    """Returns its output and its log."""
    done = subprocess.run([PROGRAM, *words, f"--database.url=postgresql://{role}@/{base}?host={SOCKET}"], text=True,
                          capture_output=True, check=False, timeout=600)
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout, done.stderr


class Managed(unittest.TestCase):
    def given(self, name, *options):
        """A database that another role owns, and a role that may connect to it."""
        sql("postgres", f"CREATE ROLE {name} LOGIN; CREATE DATABASE {name}_base {' '.join(options)}")
        sql("postgres", f"REVOKE ALL ON DATABASE {name}_base FROM PUBLIC;"
            f"GRANT CONNECT ON DATABASE {name}_base TO {name}")
        return name, f"{name}_base"

    def test_dry_run_lists_sufficient_privileges_for_one_schema(self):
        role, base = self.given("guest")
        said, _ = metadb(role, base, "migrate", "--dry-run", status=1)
        advice = re.search(r"missing: the role guest cannot create tables in any schema .* run (.*)", said)[1]
        self.assertIn(advice, metadb(role, base, "migrate", status=1)[1])
        sql(base, advice)
        self.assertNotIn("missing", metadb(role, base, "migrate", "--dry-run")[0])
        metadb(role, base, "migrate")
        self.assertIn("nothing to do", metadb(role, base, "migrate", "--dry-run")[0])
        self.assertEqual(sql(base, "SELECT relnamespace::regnamespace FROM pg_class WHERE relname = 'package'"), [role])
        self.assertRegex(metadb(role, base, "admin-token", "--login", "ann")[0], "^ph_")

    def test_minimum_server_version_is_14(self):
        role, base = self.given("dated")
        sql(base, f"CREATE SCHEMA {role} AUTHORIZATION {role}; ALTER ROLE {role} SET search_path = {role}, pg_catalog")
        for version, status in (130020, 1), (140000, 0):
            sql(base, f"CREATE OR REPLACE FUNCTION {role}.current_setting(text) RETURNS text RETURN CASE $1"
                f" WHEN 'server_version_num' THEN '{version}' ELSE pg_catalog.current_setting($1) END")
            output, _ = metadb(role, base, "migrate", "--dry-run", status=status)
            self.assertEqual("the minimum is version 14" in output, status == 1, output)

    def test_new_tables_are_created_in_the_existing_schema(self):
        role, base = self.given("moved")
        sql(base, f"CREATE SCHEMA old AUTHORIZATION {role}; ALTER ROLE {role} SET search_path = old")
        metadb(role, base, "migrate")
        sql(base, f"ALTER ROLE {role} RESET search_path; ALTER ROLE {role} SET search_path = {role}, old;"
            f"CREATE SCHEMA {role} AUTHORIZATION {role}; DELETE FROM old.schema_version WHERE version = 134")
        said, _ = metadb(role, base, "migrate", "--dry-run", status=1)
        advice = re.search(r"missing: the tables are in the schema old, .* run (.*)", said)[1]
        sql(base, advice + "; DROP TABLE old.repository_alias")
        metadb(role, base, "migrate")
        self.assertIn("nothing to do", metadb(role, base, "migrate", "--dry-run")[0])

    def test_another_encoding_or_owner_is_refused(self):
        role, base = self.given("latin", "TEMPLATE template0 ENCODING 'LATIN1' LOCALE 'C'")
        sql(base, f"CREATE SCHEMA {role} AUTHORIZATION {role}")
        self.assertIn("the encoding of the database is LATIN1", metadb(role, base, "migrate", status=1)[1])
        role, base = self.given("owner")
        sql(base, f"CREATE SCHEMA {role} AUTHORIZATION {role}")
        metadb(role, base, "migrate")
        sql(base, "CREATE ROLE server LOGIN; GRANT CONNECT ON DATABASE owner_base TO server;"
            "GRANT ALL ON SCHEMA owner TO server; GRANT ALL ON ALL TABLES IN SCHEMA owner TO server;"
            "ALTER ROLE server SET search_path = owner; DELETE FROM owner.schema_version WHERE version = 134")
        said, _ = metadb("server", base, "migrate", "--dry-run", status=1)
        self.assertIn("the tables belong to the role owner", said)

    def test_serving_role_finds_the_owner_schema(self):
        """The schema has the name of the owner, who may not alter other roles."""
        role, base = self.given("host")
        sql(base, f"CREATE SCHEMA {role} AUTHORIZATION {role}; CREATE ROLE waiter LOGIN;"
            f"GRANT CONNECT ON DATABASE {base} TO waiter")
        metadb(role, base, "migrate", "--database.serving_role=waiter")
        said, _ = metadb(role, base, "migrate", "--dry-run", "--database.serving_role=waiter")
        self.assertNotIn("GRANT", said)
        sql(base, re.search(r"^ALTER ROLE waiter .* SET search_path = host$", said, re.M)[0])
        self.assertIn("nothing to do", metadb(role, base, "migrate", "--dry-run", "--database.serving_role=waiter")[0])
        self.assertRegex(metadb("waiter", base, "admin-token", "--login", "ann")[0], "^ph_")
        metadb("waiter", base, "migrate", "--database.serving_role=waiter")     # at each start; nothing is missing
        # A role that may alter roles needs no advice. A list of schemas is not a single name.
        sql(base, f"ALTER ROLE waiter IN DATABASE {base} RESET ALL; ALTER ROLE {role} SUPERUSER;"
            f"ALTER ROLE {role} IN DATABASE {base} SET search_path = {role}, public")
        metadb(role, base, "migrate", "--database.serving_role=waiter")
        self.assertEqual(sql(base, "SHOW search_path; SHOW enable_seqscan", "waiter"), [role, "off"])

    def test_any_schema_and_role_names_work(self):
        role, base = self.given("plain")
        sql(base, f'ALTER ROLE {role} RENAME TO "Svc.Box"; CREATE SCHEMA "Svc.Box" AUTHORIZATION "Svc.Box";'
            "CREATE ROLE helper LOGIN")
        metadb("Svc.Box", base, "migrate", "--database.serving_role=helper")
        metadb("Svc.Box", base, "migrate", "--database.serving_role=helper")
        self.assertIn("nothing to do", metadb("Svc.Box", base, "migrate", "--dry-run")[0])
        sql(base, 'ALTER SCHEMA "Svc.Box" RENAME TO box; ALTER ROLE "Svc.Box" SET search_path = box')
        metadb("Svc.Box", base, "migrate")
        sql(base, "INSERT INTO account (login, kind) VALUES ('acme', 2);"
            "INSERT INTO repository (owner_id, name) SELECT id, 'site' FROM account", "Svc.Box")

    def test_repository_lookup_ignores_case_in_every_locale(self):
        """In Turkish the small letter of I has no dot."""
        require_icu(self, lambda text: sql("postgres", text))
        role, base = self.given("turkish", "TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'tr-TR'")
        sql(base, f"CREATE SCHEMA {role} AUTHORIZATION {role}")
        metadb(role, base, "migrate")
        sql(base, "INSERT INTO account (login, kind) VALUES ('acme', 2);"
            "INSERT INTO repository (owner_id, name) SELECT id, 'Site' FROM account", role)
        self.assertEqual(sql(base, "SELECT lower('SITE') = 'site', repository_named(NULL, 'acme', 'SITE', true) ="
                             " (SELECT id FROM repository)", role), ["f|t"])

    def test_migration_works_when_the_wal_position_is_hidden(self):
        role, base = self.given("hidden")
        sql(base, f"CREATE SCHEMA {role} AUTHORIZATION {role};" + HIDE)
        self.assertIn("does not report its write-ahead log position", metadb(role, base, "migrate", "--dry-run")[0])
        metadb(role, base, "migrate")
        # It is the adopted one, without a position, also when daemons know one of a server from before.
        self.assertEqual(sql(base, "SELECT adopted(), server_timeline()", role), ["t|0"])
        look = ("SELECT is_adopted, is_behind, place, failed_over"
                " FROM server_examine({}, 1, server_timeline(), 0, '{{}}', false)")
        self.assertEqual(sql(base, look.format("0, 0, 0"), role), ["t|f|0|f"])
        # A backup is recognized by what was given out since.
        self.assertEqual(sql(base, look.format("1, 0, 1 << 40"), role), ["f|t|0|f"])
        self.assertEqual(sql(base, look.format("1, 4711, 0"), role), ["f|t|0|f"])
        self.assertEqual(sql(base, "SELECT cluster_adopt(); SELECT adopted()", role), ["t", "t"])
        # Without a replay time, the rows that keepers write date the data.
        sql(base, "UPDATE cluster SET silence_at = now() - interval '1 day'", role)
        self.assertEqual(sql(base, "SELECT standby_lag_ms() / 86400000, streams FROM promotion_state('')", role),
                         ["1|f"])


unittest.main(verbosity=2)
