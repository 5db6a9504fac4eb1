"""Databases of released versions migrate to the schema of a new database without losing data.

pytest runs it in with_postgres; see CMakeLists.txt. released/RELEASE.sql.gz has rows in every table.
"""

import contextlib
import functools
import gzip
import os
import pathlib
import re
import signal
import subprocess
import sys
import unittest

import pytest
from icu import require_icu

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from harness.run import wait_for  # noqa: E402

BIN = pathlib.Path(os.environ["PACKHOUSE_TEST_POSTGRES_PROGRAMS"])
HERE = pathlib.Path(__file__).resolve().parent
RELEASED = sorted((HERE / "released").glob("*.sql.gz"))
FIRST_AND_PREVIOUS = [RELEASED[0], RELEASED[-1]]
PROGRAM = os.environ["PACKHOUSE_TEST_METADB"]
SERVER = os.environ["PACKHOUSE_TEST_DATABASE_URL"]
PREFIX = f"released_{os.getpid()}_"

OTHERS = "FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()"
TABLES = "SELECT relname FROM pg_class WHERE relkind = 'r' AND relnamespace = 'public'::regnamespace ORDER BY 1"


def url(name):
    return re.sub(r"/\w*\?", f"/{PREFIX}{name}?", SERVER)


def sql(name, text, address=None):
    """Returns the lines of the result."""
    done = subprocess.run([BIN / "psql", "-XqAt", "-v", "ON_ERROR_STOP=1", address or url(name)], input=text, text=True,
                          capture_output=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout.splitlines()


def await_other(name, state):
    """Until another connection to it is in that state."""
    wait_for(f"no connection with {state}", lambda: sql(name, f"SELECT count(*) {OTHERS} AND {state}") != ["0"])


@contextlib.contextmanager
def held(name, statement):
    """Another session has run the statement and keeps its transaction open."""
    words = [BIN / "psql", "-Xq", url(name), "-c", f"BEGIN; {statement}; SELECT pg_sleep(600);"]
    with subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
        try:
            await_other(name, "wait_event = 'PgSleep'")
            yield
        finally:
            sql(name, f"SELECT pg_terminate_backend(pid) {OTHERS} AND wait_event = 'PgSleep'")


@contextlib.contextmanager
def polling(name, application, statement):
    """Another session repeats the statement."""
    with subprocess.Popen([BIN / "psql", "-Xq", url(name)], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                          text=True, env={**os.environ, "PGAPPNAME": application}) as session:
        try:
            print(statement, "\\watch 0.2", file=session.stdin, flush=True)
            await_other(name, f"application_name = '{application}' AND state = 'idle' AND query <> ''")
            yield
        finally:
            session.kill()


def create(name, content="", template="template1"):
    sql(None, f"DROP DATABASE IF EXISTS {PREFIX}{name}; CREATE DATABASE {PREFIX}{name} TEMPLATE {template}", SERVER)
    if content:
        sql(name, content)


@functools.cache
def restored(dump):
    """The name of a database to clone, into which the dump was restored."""
    name = f"dump_{RELEASED.index(dump)}"
    create(name, gzip.decompress(dump.read_bytes()).decode())
    return PREFIX + name


def released(name, dump):
    create(name, template=restored(dump))


def command(name, *options):
    return [PROGRAM, "migrate", f"--database.url={url(name)}", *options]


def migrate(name, *options, status=0):
    """Returns its output or, with another status, its log."""
    done = subprocess.run(command(name, *options), capture_output=True, text=True, check=False, timeout=600)
    assert done.returncode == status, done.stderr
    return done.stderr if status else done.stdout


def dump(name, part):
    """`part` as an option of pg_dump. Newer ones put a word into it that is another one each time."""
    said = subprocess.run([BIN / "pg_dump", part, "--no-owner", url(name)], text=True, capture_output=True,
                          check=True).stdout
    return re.sub(r"^\\(un)?restrict .*\n", "", said, flags=re.M)


def schema(name):
    """All objects as text. PostgreSQL writes chains of AND otherwise once it has read them back."""
    # PostgreSQL 18 names a NOT NULL constraint after its column, and keeps that name when the column is renamed.
    text = re.sub(r"CONSTRAINT \w+_not_null (?=NOT NULL)", "", dump(name, "-s"))
    return re.sub(r"(?<=CHECK )\(.*\)(?=,?$)|(?<=ROW WHEN )\(.*\)(?= EXECUTE)", lambda m: re.sub(r"[()]", "", m[0]),
                  text, flags=re.M)


def settings(name):
    return sql(name, "SELECT unnest(setconfig) FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase"
               " WHERE datname = current_database() ORDER BY 1")


def rows(name, columns):
    """{table: how many rows, and a digest of them}"""
    return dict(zip(columns, sql(name, "".join(
        f"SELECT count(*), md5(string_agg(t::text, '' ORDER BY t::text)) FROM (SELECT {listed} FROM {table}) t;"
        for table, listed in columns.items())), strict=True))


class Released(unittest.TestCase):
    maxDiff = 4000

    @classmethod
    def setUpClass(cls):
        create("new")
        migrate("new")
        cls.new = schema("new")

    @classmethod
    def tearDownClass(cls):
        for (name,) in (line.split("|") for line in sql(
                None, f"SELECT datname FROM pg_database WHERE starts_with(datname, '{PREFIX}')", SERVER)):
            sql(None, f"DROP DATABASE {name} WITH (FORCE)", SERVER)

    def assert_like_new(self, name):
        self.assertEqual(schema(name), self.new)
        self.assertEqual(settings(name), settings("new"))
        self.assertEqual(sql(name, "SELECT part, digest, found FROM schema_state ORDER BY 1"),
                         sql("new", "SELECT part, digest, found FROM schema_state ORDER BY 1"))
        self.assertEqual(sql(name, "SELECT count(*) FROM pg_index WHERE NOT indisvalid"), ["0"])
        self.assertEqual(sql(name, "SELECT version FROM schema_version WHERE version > 111 OR version < 0 ORDER BY 1"),
                         sql("new", "SELECT version FROM schema_version ORDER BY 1"))

    def test_migrated_database_matches_a_new_one_and_keeps_all_rows(self, dumps=FIRST_AND_PREVIOUS):
        for dump in dumps:
            with self.subTest(dump.name):
                released("old", dump)
                columns = dict(line.split("|") for line in sql(
                    "old", "SELECT relname, string_agg(quote_ident(attname), ', ' ORDER BY attnum)"
                    f" FROM ({TABLES}) t JOIN pg_attribute ON attrelid = relname::text::regclass"
                    " WHERE relname NOT LIKE 'schema_%' AND attnum > 0 AND NOT attisdropped"
                    " AND attname NOT IN ('old_keeper_at', 'age_paused_until') GROUP BY 1"))
                columns.pop("retention_default", None)  # dropped, like those two columns
                columns.pop("rights_change", None)  # a migration invalidates the authorization cache
                columns.pop("block_stamp", None)  # and the gateways' verdicts
                columns.pop("package_word")  # and adds the endings of names to the search index
                if "version_count_place" in columns:  # and restarts versions_reclassify()
                    columns["version_count_place"] = "id"
                columns["account_identity"] = columns["account_identity"].replace(", limit_from", "")  # and limits
                if "identity_renewal" in columns:
                    [last_renewal] = sql("old", "SELECT max(id) FROM identity_renewal")
                [began] = sql("old", "SELECT now()")
                written = {table: columns[table].replace(", more", ", coalesce(more -> 'as_written', more)")
                           for table in columns.keys() & {"account_retention", "package_retention"}}
                before = rows("old", columns | written)
                self.assertEqual([table for table, said in before.items() if said.startswith("0|")], [])
                migrate("old")
                if dump in RELEASED[:3]:  # the migration requests a recount and new verdicts
                    sql("old", "DELETE FROM quota_change WHERE bytes IS NULL")
                    sql("old", "DELETE FROM trust_due WHERE due_at >= (SELECT min(upgraded_at) FROM policy)")
                sql("old", f"DELETE FROM trust_due WHERE due_at BETWEEN '{began}' AND now()")
                sql("old", f"DELETE FROM account_identity WHERE issuer_id IS NULL AND created_at >= '{began}'")
                if "identity_renewal" in columns:
                    sql("old", f"DELETE FROM identity_renewal WHERE id > {last_renewal}")
                self.assertEqual(rows("old", columns), before)
                self.assert_like_new("old")
                words = rows("old", {"package_word": "*"})
                sql("old", "SELECT index_package(p) FROM package p")
                self.assertEqual(rows("old", {"package_word": "*"}), words)

    @pytest.mark.large
    def test_imported_accounts_get_their_external_names(self):
        released("names", RELEASED[5])
        sql("names", """
            SELECT outside_account_create(actor, replace(name, '.', '-'), name, NULL) FROM (VALUES
                ('by-sync', NULL::actor), ('by.dot', NULL), ('by-harbor', '(1,,,)'), ('by-hand', '(1,,,)')
            ) v (name, actor);
            INSERT INTO import_record SELECT 'h', 'person 7 By-Harbor', id FROM account WHERE login = 'by-harbor'""")
        migrate("names")
        self.assertEqual(sql("names", "SELECT subject FROM account_identity WHERE subject ~ '^by[-.]' ORDER BY 1"),
                         ["by-harbor", "by-sync", "by.dot"])

    def test_every_table_can_be_changed_while_it_is_published(self):
        create("published", template=PREFIX + "new")
        sql(None, "CREATE PUBLICATION everything FOR ALL TABLES", url("published") + "&user=postgres")
        sql("published", "".join(f"DELETE FROM {table} WHERE random() > 1;" for table in sql("published", TABLES)))

    def test_released_types_are_unchanged(self, dumps=FIRST_AND_PREVIOUS):
        """The old functions construct values of these types until the migration replaces the functions."""
        types = ("SELECT relname, array_agg((attname, atttypid::regtype) ORDER BY attnum) FROM pg_class c"
                 " JOIN pg_attribute ON attrelid = c.oid WHERE relkind = 'c' GROUP BY 1")
        for dump in dumps:
            released("types", dump)
            old, new = (dict(line.split("|") for line in sql(name, types)) for name in ("types", "new"))
            self.assertIn("caller", old.keys() & new.keys())
            self.assertEqual([name for name in old if new.get(name, old[name]) != old[name]], [])

    def test_released_authorization_returns_the_same_rows(self, dumps=FIRST_AND_PREVIOUS):
        """Releases before 0.3.0 call find_rights(), whose columns are the first of permissions_all()."""
        query = ("SELECT r.* FROM token t, package p JOIN account n ON n.id = p.namespace_id, {}(ARRAY[t.hash],"
                 " '{{}}', '{{}}', ARRAY[n.login], ARRAY[p.name], '{{}}') r ORDER BY t.id, p.id LIMIT 2000")
        for dump in dumps:
            released("rights", dump)
            before = sql("rights", query.format("find_rights" if dump in RELEASED[:2] else "permissions_all"))
            self.assertTrue(before)
            migrate("rights")
            for old, new in zip(before, sql("rights", query.format("permissions_all")), strict=True):
                self.assertEqual(new.split("|")[:old.count("|") + 1], old.split("|"))

    def test_only_processes_before_the_previous_release_prevent_the_migration(self):
        previous, older = (dump.name.removesuffix(".sql.gz") for dump in RELEASED[:-3:-1])
        report = "SELECT process_report(1, '{}', '{{}}', false, 'gateway-1', 'host', now())".format
        for dump, name, poll, is_old in (
                (RELEASED[0], "gateway-1/0", "SELECT 1", True), (RELEASED[0], "gateway-1/0 10.0.0", "SELECT 1", False),
                (RELEASED[-2], f"packhouse-metadb {older}", "SELECT 1", True),
                (RELEASED[-1], "renamed", report(older), True), (RELEASED[-1], "exporter/1", report(previous), False)):
            released("used", dump)
            with polling("used", name, poll):
                if is_old:
                    self.assertRegex(migrate("used", status=1), f"Stop all gateways and keepers.*Found: {name}")
                migrate("used", "--dry-run", status=int(is_old))

    def test_report_of_a_stopped_process_does_not_prevent_the_migration(self):
        released("stopped", RELEASED[-1])
        sql("stopped", "SELECT process_report(1, '0.1.0', '{}', false, 'gateway-1', 'host', now());"
            "UPDATE secret_process SET seen_at = now() - interval '8 seconds' WHERE instance = 1")
        migrate("stopped", "--dry-run")

    @pytest.mark.large
    def test_releases_between_the_first_and_the_previous_one(self):
        self.test_migrated_database_matches_a_new_one_and_keeps_all_rows(RELEASED[1:-1])
        self.test_released_types_are_unchanged(RELEASED[1:-1])
        self.test_released_authorization_returns_the_same_rows(RELEASED[1:-1])

    @pytest.mark.large
    def test_rights_changes_of_one_transaction_are_merged(self):
        released("changes", RELEASED[3])
        sql("changes", "INSERT INTO rights_change (xid, token_id, package_id) VALUES ('7', 1, 0), ('7', 2, 0)")
        migrate("changes")
        self.assertEqual(sql("changes", "SELECT subject FROM rights_change WHERE xid = '7'"), ["0"])

    @pytest.mark.large
    def test_backups_of_0_7_0_still_count_and_their_problem_stays_dismissed(self):
        released("backups", RELEASED[6])
        sql("backups", "SELECT backup_record(false, false, now()), problem_dismiss(NULL, 'backup_stopped', '[\"\"]')")
        migrate("backups")
        self.assertEqual(sql("backups", "SELECT backup_overdue()"), ["backups are not checked"])
        sql("backups", "SELECT problem_dismiss(NULL, 'backup_old', NULL), backup_record_failure(false)")
        self.assertEqual(sql("backups", "SELECT backup_overdue() IS NULL"), ["t"])

    def test_workflow_signers_of_0_7_0_get_the_owners_whose_jobs_have_run(self):
        released("signers", HERE / "released/0.7.0.sql.gz")
        sql("signers", """
            CREATE TEMP TABLE r AS SELECT *, 'https://token.actions.ghe.example' AS issuer FROM repository
            WHERE deleted_at IS NULL LIMIT 1;
            INSERT INTO ci_identity SELECT 'repository', coalesce(public_id, id), issuer, 'one/app', '1' FROM r;
            INSERT INTO version_origin SELECT -1, id, issuer, '{"repository": "Two/app"}' FROM r;
            INSERT INTO signer (account_id, name, document)
            SELECT owner_id, v.name, jsonb_build_object('issuer', coalesce(v.issuer, r.issuer), 'identity', identity)
            FROM r, (VALUES ('t1', NULL, 'https://ghe.example/*'), ('t2', 'https://gitlab.example', '*'),
                ('t3', 'https://accounts.example', 'ci@acme.example')) v (name, issuer, identity)""")
        migrate("signers")
        self.assertEqual(
            sql("signers", "SELECT default_source -> 'repositories' FROM signer WHERE name ~ '^t[1-3]$' ORDER BY name"),
            ['["https://ghe.example/Two/*", "https://ghe.example/one/*"]', "[]", ""])

    def test_blobs_of_deleted_and_purged_versions_are_withdrawn(self):
        """Versions 1 and 2 are deleted, and 3 is live. A purged one has left `purged` behind."""
        released("withdrawn", RELEASED[6])
        sql("withdrawn", """
            INSERT INTO package_blob (package_id, algorithm, digest, protect_until, released_at, reused_at)
            SELECT -1, 1, d::bytea, now(), CASE WHEN d = 'purged' THEN now() END, CASE WHEN d = 'pushing' THEN now() END
            FROM unnest('{deleted,purged,pushing,shared,unused}'::text[]) d;
            INSERT INTO manifest (id, package_id, algorithm, digest, kind, media_type, size, pushed_by, bytes,
                deleted_at) OVERRIDING SYSTEM VALUE
            SELECT -n, -1, 1, int4send(n), 1, '', 0, 0, '', CASE WHEN n < 3 THEN now() END
            FROM generate_series(1, 3) n;
            INSERT INTO manifest_blob VALUES (-1, -1, 1, 'deleted'), (-2, -1, 1, 'pushing'), (-2, -1, 1, 'shared'),
                (-3, -1, 1, 'shared')""")
        migrate("withdrawn")
        self.assertEqual(sql("withdrawn", "SELECT encode(digest, 'escape'), link_withdrawn(l), link_served(l)"
                             " FROM package_blob l WHERE package_id = -1 ORDER BY 1"),
                         ["deleted|t|f", "purged|t|f", "pushing|f|f", "shared|f|t", "unused|f|t"])

    @pytest.mark.large
    def test_fallback_key_of_0_4_0_becomes_read_only(self):
        released("keys", RELEASED[3])
        sql("keys", "SELECT gateway_key_note(sha256('a'), 'fallback key 1', NULL)")
        migrate("keys")
        self.assertEqual(sql("keys", "SELECT name, kind FROM peer_key ORDER BY 1"), ["fallback key 1|2", "gateway-1|1"])

    @pytest.mark.large
    def test_offboarding_limits_start_at_the_upgrade(self):
        """`moved` has an ended sign-in, and an older one at a directory."""
        released("limits", RELEASED[3])
        sql("limits", """
            DELETE FROM account_identity; UPDATE issuer SET enabled = true;
            UPDATE issuer_sign_in SET renewal = true, renewal_limit = 30 * 86400;
            UPDATE sign_in_policy SET sign_ins_end = true, max_sign_in_age = 86400;
            INSERT INTO account (kind, login) SELECT 1, unnest('{ended,moved,synced,tokenless,renewed}'::text[]);
            INSERT INTO account_identity (issuer_id, subject, account_id, last_used_at, verified_at, ended_at)
            SELECT (SELECT min(issuer_id) FROM issuer_sign_in), login, id, now() - interval '1 hour', NULL,
                CASE WHEN login IN ('ended', 'moved') THEN now() END
            FROM account WHERE login IN ('ended', 'moved', 'tokenless', 'renewed') UNION ALL
            SELECT (SELECT min(issuer_id) FROM directory), login, id, now() - interval '1 year', now(), NULL
            FROM account WHERE login IN ('moved', 'synced');
            INSERT INTO identity_renewal (identity_id, issuer_id, refresh_token, subject, token_url, secret_in_form,
                due_at) SELECT id, issuer_id, 'a', '', '', false, now() FROM account_identity WHERE subject = 'renewed'
            """)
        migrate("limits")
        states = sql("limits", """
            SELECT login, (account_state(id)).state, (SELECT round(extract(epoch FROM min(due_at) - now()) / 3600)
                FROM sign_ins_due() WHERE account_id = id)
            FROM account WHERE id IN (SELECT account_id FROM account_identity WHERE issuer_id IS NOT NULL)
            ORDER BY 1""")
        self.assertEqual(states, [
            "ended|blocked|", "moved|active|168", "renewed|active|", "synced|active|720", "tokenless|active|24"])
        self.assertEqual(sql("limits", "SELECT shadow_grace_until > now() + '29 days' FROM directory_limit"), ["t"])
        self.assertRegex("".join(sql("limits", "SELECT * FROM problems_of_accounts()")),
                         "(?=.*sign_in_limit_near.users who must sign in: 2).*sign_ins_due.users who must sign in: 2")
        sql("limits", "UPDATE account_identity SET limit_from = limit_from - interval '31 days'")
        self.assertEqual(sql("limits", "SELECT (account_state(id)).state FROM account WHERE login = 'synced'"),
                         ["blocked"])

    def test_limit_without_renewal_starts_at_the_upgrade(self):
        """`lapsed` is beyond the maximum age, so the upgrade must not revive its delegations."""
        released("unrenewed", next(dump for dump in RELEASED if dump.name.startswith("0.7.0")))
        sql("unrenewed", """
            DELETE FROM account_identity; UPDATE issuer SET enabled = true;
            UPDATE issuer_sign_in SET renewal = false, renewal_limit = 3600;
            UPDATE sign_in_policy SET max_sign_in_age = 100 * 86400;
            INSERT INTO account (kind, login) VALUES (1, 'idle'), (1, 'lapsed');
            INSERT INTO account_identity (issuer_id, subject, account_id, last_used_at)
            SELECT (SELECT min(issuer_id) FROM issuer_sign_in WHERE scopes <> ''), login, id,
                now() - CASE login WHEN 'idle' THEN 60 ELSE 200 END * interval '1 day'
            FROM account WHERE login IN ('idle', 'lapsed')""")
        settings = "SELECT scopes, renewal, renewal_limit FROM issuer_sign_in ORDER BY issuer_id"
        before = sql("unrenewed", settings)
        migrate("unrenewed")
        self.assertEqual(sql("unrenewed", settings), before)
        self.assertEqual(sql("unrenewed", """
            SELECT i.subject, creator_standing(i.account_id), round(extract(epoch FROM r.due_at - now()) / 86400)
            FROM account_identity i JOIN identity_renewal r ON r.identity_id = i.id ORDER BY 1"""),
                         ["idle|1|30", "lapsed|0|30"])

    @pytest.mark.large
    def test_limit_of_github_sign_ins_starts_at_the_upgrade(self):
        released("github", next(dump for dump in RELEASED if dump.name.startswith("0.7.0")))
        sql("github", """
            DELETE FROM account_identity; DELETE FROM github_app;
            INSERT INTO issuer (url, audience, algorithms) VALUES ('https://git.example/login/oauth', 'new', 1);
            INSERT INTO issuer_sign_in (issuer_id, client_id, scopes, subject_claim)
            SELECT id, 'x', '', 'sub' FROM issuer WHERE audience = 'new';
            INSERT INTO github_app SELECT id, 'https://git.example/api/v3', 1, '' FROM issuer WHERE audience = 'new';
            INSERT INTO account (kind, login) VALUES (1, 'idle');
            INSERT INTO account_identity (issuer_id, subject, account_id, last_used_at)
            SELECT issuer_id, '1', id, now() - interval '60 days' FROM account, github_app WHERE login = 'idle'""")
        migrate("github")
        self.assertEqual(sql("github", """
            SELECT (account_state(i.account_id)).state, round(extract(epoch FROM r.due_at - now()) / 86400),
                r.due_at = renewal_limit_at(i, s)
            FROM account_identity i JOIN identity_renewal r ON r.identity_id = i.id
            JOIN issuer_sign_in s ON s.issuer_id = i.issuer_id"""), ["active|30|t"])

    @pytest.mark.large
    def test_former_identities_and_public_logins_come_from_the_audit_log(self):
        released("logins", RELEASED[3])
        sql("logins", """
            INSERT INTO account (kind, login) VALUES (1, 'leaver'), (1, 'bystander');
            INSERT INTO audit (action, namespace_id, package_id, detail)
            SELECT action, id, package, detail::jsonb FROM account, (VALUES
                ('user.identity_add', NULL, '{"identity": 9000, "issuer": 9000, "subject": "old"}'),
                ('issuer.delete', NULL, '{"issuer": 9000, "url": "https://id.example"}'),
                ('package.transfer', 9000, '{}'), ('package.visibility_set', 9000, '{"visibility": "public"}')
            ) v (action, package, detail) WHERE login = 'leaver'
            """)
        migrate("logins")
        self.assertEqual(sql("logins", """
            SELECT login, provider, subject, (login_release(NULL, login)).refusal FROM account
            LEFT JOIN former_identity ON account_id = id WHERE login IN ('leaver', 'bystander') ORDER BY 1
            """), ["bystander|||active", "leaver|https://id.example|old|public"])

    def test_former_names_and_codespaces_come_from_the_audit_log(self):
        released("names", RELEASED[-1])
        sql("names", """
            INSERT INTO account (id, kind, login, organization_id) OVERRIDING SYSTEM VALUE
            VALUES (-1, 2, 'third', NULL), (-2, 3, 'third+ci', -1), (-3, 2, 'heir', NULL);
            INSERT INTO package (id, namespace_id, name, publisher_id) OVERRIDING SYSTEM VALUE VALUES (-1, -3, 'c', -3);
            INSERT INTO repository (id, owner_id, name) OVERRIDING SYSTEM VALUE VALUES (-1, -1, 'later');
            INSERT INTO audit (action, actor_id, namespace_id, package_id, detail) VALUES
                ('package.link', -2, -1, -1, '{"repository": -1, "team": -1, "issuer": -1}'),
                ('org.rename', NULL, -1, NULL, '{"from": "first", "to": "second"}'),
                ('package.rename', NULL, -1, -1, '{"before": "a", "name": "b"}'),
                ('repo.rename', NULL, -1, NULL, '{"repository": -1, "before": "early", "name": "later"}'),
                ('package.link', -2, -1, -1, '{"repository": -1}'),
                ('org.rename', NULL, -1, NULL, '{"from": "second", "to": "third"}'),
                ('team.delete', NULL, -1, NULL, '{"team": -1, "slug": "crew"}'),
                ('issuer.delete', NULL, NULL, NULL, '{"issuer": -1, "url": "https://id.example"}'),
                ('package.transfer', NULL, -1, -1, '{"name": "b", "from": -1, "to": -3}');
            SELECT token_record(NULL, -1, jsonb_build_object('token', -kind, 'kind', kind))
            FROM generate_series(3, 4) kind;
            INSERT INTO pull_record SELECT -1, -3, -1, -1, -kind, 1, 0, now(), now(), now(), false, 'd', kind, NULL,
                NULL, '::1' FROM generate_series(3, 4) kind""")
        migrate("names")
        self.assertEqual(sql("names", """
            SELECT actor, namespace, package, audit_detail_names(detail::jsonb, id, NULL) FROM audit_search(
                jsonb_populate_record(NULL::audit_wish, '{"actor_id": -2}'), '{}', 9, 9999, 99) WHERE id > 0"""), [
            'second+ci|second|b|{"repository": "second/later"}',
            'first+ci|first|a|{"team": "crew", "issuer": "https://id.example", "repository": "first/early"}'])
        self.assertEqual(sql("names", "SELECT token_id FROM pull_record WHERE codespace"), ["-4"])

    @pytest.mark.large
    def test_password_links_get_their_creator_from_the_audit_log(self):
        """266 has a link from account 1. 265 has set a password since, 143 was promoted, and 1 has no audit row."""
        released("links", RELEASED[0])
        sql("links", "INSERT INTO password_setup SELECT id, sha256(login::bytea), now() + interval '1 day'"
            " FROM account WHERE id IN (1, 143, 265); DELETE FROM audit WHERE namespace_id = 1")
        migrate("links")
        self.assertEqual(sql("links", "SELECT account_id, creator_id FROM password_setup ORDER BY 1"), ["1|", "266|1"])

    def test_tokens_get_their_parent_from_the_audit_log(self):
        """Token 1 created 2 and the deleted 3, which created 4. The event of 5 has expired."""
        released("parents", RELEASED[-1])
        sql("parents", """
            INSERT INTO token (id, account_id, kind, hash, hint, scopes) OVERRIDING SYSTEM VALUE
            SELECT 900000 + n, (SELECT min(id) FROM account), 1, sha256(n::text::bytea), '', 0
            FROM unnest('{1, 2, 4, 5}'::int[]) n;
            WITH made AS (INSERT INTO audit (action, token_id, detail)
                SELECT 'token.create', 900000 + parent, jsonb_build_object('token', 900000 + n)
                FROM (VALUES (1, NULL), (2, 1), (3, 1), (4, 3)) v(n, parent) RETURNING id, detail)
            INSERT INTO token_made SELECT (detail ->> 'token')::bigint, id FROM made""")
        migrate("parents")
        self.assertEqual(sql("parents", "SELECT id % 10, parent_id % 10 FROM token WHERE id > 900000 ORDER BY id"),
                         ["1|", "2|1", "4|1", "5|"])

    @pytest.mark.large
    def test_tokens_and_webhooks_get_their_creator_from_the_audit_log(self):
        """Webhook 1 was only edited by another account, 2 was redirected by it, and 3 has no audit row."""
        released("creators", RELEASED[0])
        migrate("creators")
        self.assertEqual(sql("creators", "SELECT creator_id FROM token WHERE id = 477"), ["1"])
        sql("creators", """
            INSERT INTO hook (url, secret, events, format, form, insecure, active, origin, since)
            SELECT 'https://a.test/', '', '{}', 1, false, false, true, '', 0 FROM generate_series(1, 3);
            INSERT INTO audit (action, actor_id, detail)
            SELECT action, actor, jsonb_build_object('hook', hook, 'url', url) FROM (VALUES
                ('hook.create', 1, 1, 'https://a.test'), ('hook.create', 1, 2, 'https://b.test'),
                ('hook.update', 265, 1, 'https://a.test'), ('hook.update', 265, 2, 'https://a.test'),
                ('hook.update', 1, 2, 'https://a.test')) v(action, actor, hook, url);
            DELETE FROM schema_version WHERE version = 191""")
        migrate("creators")
        self.assertEqual(sql("creators", "SELECT creator_id, hook_enabled(h) FROM hook h ORDER BY id"),
                         ["1|t", "265|f", "|t"])

    @pytest.mark.large
    def test_composite_keys_of_rules_keep_their_meaning(self):
        released("rules", RELEASED[2])
        sql("rules", """
            INSERT INTO rule_tag (remote_id, name, reference)
            SELECT min(id), 'app', 'sha256:aa/sha256:bb' FROM remote WHERE mode = 2;
            INSERT INTO rule_manifest VALUES (1, 'a.test:5000/sha256:cc', '', 'unsupported manifest')""")
        migrate("rules")
        self.assertIn("app|sha256:bb|sha256:aa|f",
                      sql("rules", "SELECT name, digest, subject, pending FROM rule_referrer"))
        self.assertIn("a.test:5000|sha256:cc|unsupported manifest",
                      sql("rules", "SELECT host, digest, message FROM rule_unsupported"))
        self.assertEqual(sql("rules", "SELECT reference FROM rule_tag WHERE reference LIKE '%/%'"
                             " UNION SELECT digest FROM rule_manifest WHERE media_type = ''"), [])

    def test_running_grace_period_ends_and_its_holds_spare_nothing(self):
        """Version 1461 is unsigned, and has been held since the period's second day."""
        released("grace", RELEASED[-1])
        sql("grace", """
            UPDATE policy SET upgraded_at = now() - interval '2 days', grace_ended = false,
                created_at = now() - interval '9 days', enforced_since = now() - interval '9 days';
            UPDATE manifest SET created_at = now() - interval '8 days',
                refused_from = (SELECT max(upgraded_at) + interval '336 hours' FROM policy) WHERE id = 1461;
            UPDATE version_trust SET stamp = policy_stamp_of(141), violations = jsonb_set(violations, '{0,from}',
                to_jsonb(refused_from)) FROM manifest WHERE id = manifest_id AND id = 1461;
            INSERT INTO retention_hold (package_id, algorithm, digest, cluster, until, since)
            SELECT 141, algorithm, digest, 'c', 'infinity', now() - interval '1 day' FROM manifest WHERE id = 1461;
            DELETE FROM trust_due""")
        state = "SELECT policy_state(id), refused_from < now() FROM manifest WHERE id = 1461"
        self.assertEqual(sql("grace", state), ["grace|f"])
        migrate("grace")
        self.assertIn("141", sql("grace", "DELETE FROM trust_due RETURNING package_id"))
        self.assertEqual(sql("grace", state), ["refused|t"])
        sql("grace", "UPDATE retention_hold SET since = since - interval '2 days'")
        self.assertEqual(sql("grace", state), ["spared|t"])

    @pytest.mark.large
    def test_existing_descriptions_are_searchable_in_every_script_and_locale(self):
        description = ("订单服务：处理支付和退款，基于Java构建。Überwachung, Straße, «СЕРВИС» ΟΔΟΣ İZMİR Łódź データベース 결제서비스 🐳whale "
                       + " ".join(f"w{number}" for number in range(70)))
        found = ["支付", "款", "订单服务 退款", "基于java", "ＪＡＶＡ", "überw", "U\u0308BERWACHUNG", "uberwachung", "STRASSE",
                 "сервис", "οδός", "izmir", "lodz", "ﾍﾞｰｽ", "서비스", "whale", "w69"]
        content = gzip.decompress(RELEASED[3].read_bytes()).decode()
        for locale in ("LOCALE 'C'", "LOCALE_PROVIDER icu ICU_LOCALE 'tr' LOCALE 'C.UTF-8'"):
            if "icu" in locale:
                require_icu(self, lambda text: sql(None, text, SERVER))
            create("words", content, template=f"template0 ENCODING 'UTF8' {locale}")
            sql("words", f"UPDATE package SET description = '{description}'")
            migrate("words")
            self.assertEqual(found, sql("words", f"""
                SELECT q FROM unnest(ARRAY{[*found, "付支", "务处", "wachung", "ヘース"]}) q
                WHERE (SELECT bool_and(EXISTS (SELECT FROM package_word WHERE starts_with(word, w)))
                       FROM words_of(q) w)"""), locale)

    def test_data_only_dump_restores_completely(self):
        """A restore runs with an empty search_path, and triggers fire."""
        released("source", RELEASED[0])
        migrate("source")
        create("target", dump("source", "-s"))
        sql("target", dump("source", "-a"))
        stamps = ("rights_change", "node_stamp", "block_stamp", "graph_stamp")
        columns = {table: "*" for table in sql("source", TABLES) if table not in stamps}
        self.assertEqual(rows("target", columns), rows("source", columns))

    def test_migration_can_be_interrupted_at_any_point(self):
        released("cut", RELEASED[0])
        ended, pause = None, 0.02
        while ended != 0:
            with subprocess.Popen(command("cut"), stderr=subprocess.DEVNULL) as program:
                try:
                    ended = program.wait(pause)
                except subprocess.TimeoutExpired:
                    program.send_signal(signal.SIGKILL)
                    pause *= 1.25
                else:
                    self.assertEqual(ended, 0)
        self.assert_like_new("cut")

    def test_concurrent_migrations_succeed(self):
        """A waiting migration must not block an index that the first one is building."""
        released("several", RELEASED[0])
        programs = [subprocess.Popen(command("several"), stderr=subprocess.DEVNULL) for _ in range(3)]
        try:
            self.assertEqual([program.wait(600) for program in programs], [0, 0, 0])
        finally:
            for program in programs:
                program.kill()
                program.wait()
        self.assert_like_new("several")

    def test_waiting_migration_holds_no_long_transaction(self):
        """CREATE INDEX CONCURRENTLY waits for the end of one that it has met in the middle of a statement."""
        create("turn")
        with held("turn", "SELECT pg_advisory_xact_lock(1885430635, 1)"):
            program = subprocess.Popen(command("turn"), stderr=subprocess.DEVNULL)
            await_other("turn", "state = 'idle' AND query = 'ROLLBACK'")
        self.assertEqual(program.wait(600), 0)

    def test_dry_run_reports_and_writes_nothing(self):
        released("dry", RELEASED[0])
        before = schema("dry")
        said = migrate("dry", "--dry-run")
        self.assertIn("briefly blocks queries on account (", said)
        self.assertIn("functions: will be replaced", said)
        self.assertEqual(schema("dry"), before)
        self.assertIn("nothing to do", migrate("new", "--dry-run"))

    def test_skipped_migration_is_applied(self):
        create("gap", template=PREFIX + "new")
        migrate("gap")
        sql("gap", "DELETE FROM schema_version WHERE version = 134; DROP TABLE repository_alias")
        self.assertIn("0134_former_repositories", migrate("gap", "--dry-run"))
        migrate("gap")
        self.assert_like_new("gap")

    def test_manual_schema_changes_are_corrected(self):
        create("hand", template=PREFIX + "new")
        migrate("hand")
        sql("hand", "CREATE OR REPLACE FUNCTION role_word(role smallint) RETURNS text LANGUAGE sql AS 'SELECT ''x'''")
        sql("hand", "ALTER TABLE package DISABLE TRIGGER package_words; ALTER ROLE CURRENT_USER IN DATABASE "
            f"{PREFIX}hand RESET enable_seqscan")
        self.assertIn("functions: will be replaced", migrate("hand", "--dry-run"))
        migrate("hand")
        self.assert_like_new("hand")

    def test_newer_schema_is_untouched_and_prerelease_schema_is_rejected(self):
        create("other", template=PREFIX + "new")
        migrate("other")
        sql("other", "INSERT INTO schema_version (version, name) VALUES (9999, 'later'); DROP FUNCTION role_word")
        migrate("other")
        self.assertEqual(sql("other", "SELECT count(*) FROM pg_proc WHERE proname = 'role_word'"), ["0"])
        sql("other", "DELETE FROM schema_version; INSERT INTO schema_version (version, name) VALUES (110, 'earlier')")
        self.assertIn("predates release 0.1.0", migrate("other", status=1))

    def test_migration_blocks_other_sessions_only_briefly(self):
        """Others have every table open, for reading and writing, as a backup and slow requests have."""
        released("busy", RELEASED[0])
        tables = ", ".join(sql("busy", TABLES))
        ask = "\n".join(f"BEGIN; LOCK TABLE {table} IN ROW EXCLUSIVE MODE; COMMIT;" for table in tables.split(", "))
        with held("busy", f"LOCK TABLE {tables} IN ROW EXCLUSIVE MODE"):
            program = subprocess.Popen(command("busy"), stderr=subprocess.DEVNULL)
            for _ in range(4):  # fails if a migration waits for the others to exit
                await_other("busy", "wait_event_type = 'Lock'")
                sql("busy", "SET lock_timeout = '60s';" + ask)
        self.assertEqual(program.wait(600), 0)
        self.assert_like_new("busy")
