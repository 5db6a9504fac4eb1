"""The SQL functions of this release and the previous one fit the tables: test_sql_check.py PACKHOUSE-METADB

Runs in with_postgres. Migrations install functions without checking their bodies, so an error would otherwise appear
only when its statement runs. Statements that EXECUTE builds at run time are not checked.
"""

import gzip
import os
import pathlib
import re
import subprocess
import sys
import unittest

HERE = pathlib.Path(__file__).resolve().parent
PSQL = pathlib.Path(os.environ["PACKHOUSE_TEST_POSTGRES_PROGRAMS"]) / "psql"
SERVER = os.environ["PACKHOUSE_TEST_DATABASE_URL"]
PROGRAM = sys.argv.pop()
SCRIPTS = sorted((HERE.parents[1] / "metadb/schema/changes").glob("*.sql"))
PREVIOUS = max((HERE / "released").glob("*.sql.gz"), key=lambda path: [int(n) for n in path.name.split(".")[:3]])

# These trigger functions have a branch for each table. Each error is in the branch of another table.
OTHER_BRANCHES = {
    ("dormant_target_changed on repository", 'record "new" has no field "namespace_id"'),
    ("still_needed on blob", "column g.id does not exist"),
    ("still_needed on blob", "column g.package_id does not exist"),
    ("still_needed on instance", "column g.algorithm does not exist"),
    ("still_needed on instance", "column g.id does not exist"),
    ("still_needed on instance", "column g.package_id does not exist"),
    ("still_needed on manifest", "column g.gen does not exist"),
    ("still_needed on package_blob", "column g.gen does not exist"),
    ("still_needed on package_blob", "column g.id does not exist"),
}


def sql(url, text):
    """Returns the lines of the result."""
    done = subprocess.run([PSQL, "-XqAt", "-v", "ON_ERROR_STOP=1", url], input=text, encoding="utf-8",
                          capture_output=True, check=False, timeout=600)
    assert done.returncode == 0, done.stderr
    return done.stdout.splitlines()


def misspell(function, right, wrong):
    """The psql command that replaces text in an installed function."""
    return f"SELECT replace(pg_get_functiondef('{function}'::regproc), '{right}', '{wrong}') \\gexec\n"


class Database(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        name = f"sql_check_{os.getpid()}"
        sql(SERVER, f"CREATE DATABASE {name}")
        cls.addClassCleanup(sql, SERVER, f"DROP DATABASE {name} WITH (FORCE)")
        cls.url = re.sub(r"/\w*\?", f"/{name}?", SERVER)
        sql(cls.url + "&user=postgres", (HERE / "sql_check.sql").read_text(encoding="utf-8"))

    def errors(self, change="", functions=".*"):
        """The errors in these functions after a change, which is rolled back. Lines count from the body's start."""
        rows = sql(self.url, f"BEGIN; SET check_function_bodies = off; {change};"
                   f" SELECT * FROM sql_check.errors('^({functions})$'); ROLLBACK")
        return [f"{subject}: {message}" + (f" (line {line})" if line else "")
                for subject, line, message in (row.split("|", 2) for row in rows)
                if (subject, message) not in OTHER_BRANCHES]

    def assert_detected(self, change, function, message):
        self.assertRegex("\n".join(self.errors(change, function)), f"{function}.*: .*{message}")


class ThisRelease(Database):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        subprocess.run([PROGRAM, "migrate", f"--database.url={cls.url}"], check=True, timeout=600)

    def test_functions_have_no_errors(self):
        self.assertEqual(self.errors(), [])

    def test_next_release_can_add_a_column_to_every_table(self):
        self.assertEqual(self.errors("SELECT format('ALTER TABLE %I ADD added_later integer', tablename)"
                                     " FROM pg_tables WHERE schemaname = 'public' \\gexec\n"), [])

    def test_variables_of_package_slice_do_not_clash_with_new_columns(self):
        columns = ", ".join(f"ADD IF NOT EXISTS {name} bigint" for name in ("size", "after", "ids"))
        self.assertEqual(self.errors(f"ALTER TABLE package {columns}", "package_slice"), [])

    def test_misspelled_column_in_plpgsql_is_detected(self):
        self.assert_detected(misspell("package_slice", "p.publisher_id", "p.publsher_id"), "package_slice", "publsher")

    def test_misspelled_column_in_sql_is_detected(self):
        self.assert_detected(misspell("finding_json", "v.summary", "v.sumary"), "finding_json", "sumary")

    def test_misspelled_column_in_a_trigger_function_with_exemptions_is_detected(self):
        self.assert_detected(misspell("still_needed", "g.gen", "g.gem"), "still_needed", "g.gem")


class PreviousRelease(Database):
    """Its database at the point where a migration is about to replace the functions."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        sql(cls.url, gzip.decompress(PREVIOUS.read_bytes()).decode())
        applied = {int(version) for version in sql(cls.url, "SELECT version FROM schema_version")}
        for script in SCRIPTS:
            text = script.read_text(encoding="utf-8")
            if int(script.name[:4]) not in applied and not text.startswith("-- after the functions\n"):
                sql(cls.url, text if text.startswith("-- outside a transaction\n") else f"BEGIN; {text}\n; COMMIT")

    def test_new_scripts_break_no_function(self):
        self.assertEqual(self.errors(), [], f"scripts in metadb/schema/changes break functions of {PREVIOUS.name}")

    def test_renamed_column_is_detected(self):
        self.assert_detected("ALTER TABLE package_blob RENAME digest TO hash", "usage_walk", "digest does not exist")

    def test_added_column_that_clashes_with_a_parameter_is_detected(self):
        self.assert_detected("ALTER TABLE package_blob ADD upto bigint", "usage_walk", '"upto" is ambiguous')


def main():
    """Prints the summary that tests/run counts."""
    if not sql(SERVER, "SELECT name FROM pg_available_extensions WHERE name = 'plpgsql_check'"):
        print("SKIPPED db_sql_check: this PostgreSQL server lacks the extension plpgsql_check\n0 passed, 1 skipped")
        return 0
    result = unittest.main(verbosity=2, exit=False).result
    failed = [test for test, _ in result.failures + result.errors]
    print(f"{result.testsRun - sum(isinstance(test, Database) for test in failed)} passed, {len(failed)} failed")
    return 1 if failed else 0


sys.exit(main())
