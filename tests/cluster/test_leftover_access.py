"""The consistency check names access that outlived its removal, and a migration repairs what no command can."""

import contextlib
import subprocess

import pytest

from harness.client import logged_in_owner, new_shell, push  # noqa: F401
from harness.cluster import ROOT
from harness.people import Person
from harness.registry import ok
from harness.whole import check

ACCOUNT = "(SELECT id FROM account WHERE login = %s)"


@pytest.fixture(scope="module")
def cluster(start_cluster):
    return start_cluster(storage=1, workers=1)


@pytest.fixture(name="sql")
def session(cluster):
    with contextlib.closing(cluster.database()) as connection, connection.cursor() as cursor:
        def run(statement, *values):
            cursor.execute(statement, values)
            return cursor.fetchall() if cursor.description else None

        yield run


def test_check_lists_leftovers_with_commands_that_remove_them(cluster, packhouse, owner, sql):
    org, package = owner.org, f"{owner.org}/team/app"
    raced, own, converted, returned, guest = (Person(cluster, ["repo", "write:packages"]) for _ in range(5))

    def api(method, path, *fields):
        return packhouse("api", "-X", method, path, *(f"-f{field}" for field in fields))

    for name in "team/app", "public", "linked":
        push(owner, f"{org}/{name}", "v1")
    for name in "app", "other", "moved", "gone":
        packhouse("repo", "add", f"{org}/{name}")
    packhouse("team", "add", f"{org}/devs")
    packhouse("package", "link", f"{org}/linked", "gone")
    packhouse("package", "visibility", f"{org}/public", "public", "--yes")
    packhouse("access", "grant", package, "write", "--actions", "moved")
    api("PUT", f"orgs/{org}/packages/container/team%2Fapp/access/codespaces/{org}/moved")
    api("POST", f"repos/{org}/moved/codespace-tokens")
    for person in raced, own, converted, returned:
        packhouse("team", "join", f"{org}/devs", person.login)
        packhouse("access", "grant", package, "read", "--user", person.login)
        api("PUT", f"repos/{org}/app/collaborators/{person.login}", "permission=admin")
    for table in "repository_grant", "package_grant", "team_member":
        sql(f"CREATE TEMP TABLE saved_{table} AS SELECT * FROM {table} WHERE account_id = {ACCOUNT}", raced.login)
    for person in raced, own, returned:
        api("DELETE", f"orgs/{org}/members/{person.login}")

    # These are intended: outside collaborators, also former members, and grants that were made on a public package.
    api("PUT", f"orgs/{org}/outside_collaborators/{converted.login}")
    api("PUT", f"repos/{org}/app/collaborators/{returned.login}", "permission=admin")
    returned.do("PUT", f"repos/{org}/app/collaborators/{returned.login}", {"permission": "push"})
    packhouse("access", "grant", f"{org}/public", "read", "--user", guest.login, "--user", returned.login)
    packhouse("package", "visibility", f"{org}/public", "private", "--yes")
    assert check(cluster, "--sample=1")[1]["leftover_access"] == []

    # The rows that concurrent requests left in release 0.6.0.
    for table in "repository_grant", "package_grant", "team_member":
        sql(f"INSERT INTO {table} TABLE saved_{table}")
    repository = f"(SELECT id FROM repository WHERE owner_id = {ACCOUNT} AND name = %s)"
    sql(f"WITH g AS (INSERT INTO repository_grant SELECT {repository}, {ACCOUNT}, 5 RETURNING *) "
        f"INSERT INTO audit (action, actor_id, namespace_id, detail) SELECT 'repo.access_set', account_id, {ACCOUNT}, "
        "jsonb_build_object('repository', repository_id, 'account', account_id) FROM g", org, "app", own.login, org)
    sql(f"WITH g AS (INSERT INTO package_grant SELECT id, {ACCOUNT}, 1 FROM package WHERE namespace_id = {ACCOUNT} "
        "AND name = 'team/app' RETURNING *) INSERT INTO audit (action, namespace_id, package_id) "
        "SELECT 'package.access_set', namespace_id, package_id FROM g", own.login, org)
    sql(f"INSERT INTO repository_grant SELECT {repository}, {ACCOUNT}, 5", org, "other", own.login)  # without an event
    sql(f"UPDATE repository SET owner_id = {ACCOUNT} WHERE id = {repository}", guest.login, org, "moved")
    sql(f"UPDATE repository SET deleted_at = now() WHERE id = {repository}", org, "gone")

    status, report = check(cluster, "--sample=1")
    assert status == 0 and report["warnings"]["leftover_access"] == 10, report
    text = subprocess.run([cluster.dir / "bin/packhouse-metadb", "check", "--sample=1",
                           f"--config={cluster.dir}/packhouse.conf"], capture_output=True, text=True, check=True).stdout
    tokens = {f"an owner of {org}": owner.token, "a site administrator": cluster.env["PACKHOUSE_ADMIN_TOKEN"]}
    for number, row in enumerate(report["leftover_access"], 1):
        assert f"{row['description']}. To remove this, run as {row['run_by']}:\n    {row['command']}\n" in text
        packhouse(*row["command"].split()[1:], "--yes", PACKHOUSE_URL=cluster.url(),
                  PACKHOUSE_TOKEN=tokens[row["run_by"]])
        assert sql("SELECT count(*) FROM leftover_access()") == [(10 - number,)], row


def test_migration_renames_and_closes_robots(cluster, sql):
    owner, long = Person(cluster), "x" * 36 + "-yz"
    org, gone = f"{owner.login}-org", f"{owner.login}-gone"
    for login, names in (org, ["a", "b", "c", "d", "ci", long]), (gone, ["ci"]):
        cluster.new_organization(login, owner.login)
        for name in names:
            owner.do("POST", f"orgs/{login}/robots", {"name": name})
    owner.do("POST", f"orgs/{gone}/robots/ci/tokens", {"scopes": ["read:packages"]})
    for name, login in ("a", "old+free"), ("b", "old+ci"), ("c", "older+ci"), ("d", f"old+{long}"):
        sql("UPDATE account SET login = %s WHERE login = %s", login, f"{org}+{name}")
    owner.registry().push_image(f"{org}/app", "v1", [b"layer"])
    sql(f"INSERT INTO package_grant SELECT p.id, a.id, 1 FROM package p, account a WHERE p.namespace_id = {ACCOUNT} "
        "AND a.login = ANY (%s)", org, [f"{gone}+ci", "old+free"])
    sql("UPDATE account SET deleted_at = now() WHERE login = %s", gone)
    assert check(cluster, "--sample=1")[1]["checks"]["robot_and_organization_disagree"] == 5

    [script] = (ROOT / "metadb/schema/changes").glob("*_repair_robots.sql")
    sql(script.read_text())
    status, report = check(cluster, "--sample=1")
    assert (status, report["leftover_access"]) == (0, [])
    assert sql("SELECT a.login FROM package_grant g JOIN account a ON a.id = g.account_id "
               f"WHERE g.namespace_id = {ACCOUNT} ORDER BY 1", org) == [(owner.login,), (f"{org}+free",)]
    for name in "free", "ci", "ci-2", "ci-3", long, "x" * 36 + "-2":
        ok(owner.ask("DELETE", f"orgs/{org}/robots/{name}"), 204)
