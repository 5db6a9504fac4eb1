"""The order, parallelism and fault isolation of verdicts and download counts."""

import contextlib

import pytest

from harness.policy import Jobs, Project, without_keeper
from harness.registry import ok
from harness.run import wait_for

VERSIONS = 230  # more than trust_stage_versions() returns at once


@pytest.fixture(scope="module")
def cluster(start_cluster):
    return start_cluster(storage=1, workers=1, settings={"keeper.downloads_interval": "200ms"})


@pytest.fixture
def projects(cluster):
    with contextlib.closing(Jobs(cluster)) as jobs:
        yield Project(cluster, jobs), Project(cluster, jobs)


@pytest.fixture
def stopped_keeper(cluster, projects):
    with without_keeper(cluster):
        yield


@contextlib.contextmanager
def transaction(cluster):
    """The transaction begins with its first statement."""
    with contextlib.closing(cluster.database()) as connection, connection.cursor() as cursor:
        connection.autocommit = False
        yield cursor
        connection.commit()


@contextlib.contextmanager
def trigger(cluster, table, condition, statement, deferred=False):
    kind, when = ("CONSTRAINT TRIGGER", "INITIALLY DEFERRED") if deferred else ("TRIGGER", "")
    cluster.query("CREATE FUNCTION fault() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER "
                  f"AS $$BEGIN {statement}; RETURN NULL; END$$;"
                  f"CREATE {kind} fault AFTER INSERT ON {table} {when} FOR EACH ROW WHEN ({condition}) "
                  "EXECUTE FUNCTION fault()")
    try:
        yield
    finally:
        cluster.query("DROP FUNCTION fault CASCADE")


def add_versions(project, digest, count):
    return [row[0] for row in project.cluster.query(
        "INSERT INTO manifest (package_id, algorithm, digest, kind, media_type, size, pushed_by, bytes, variety) "
        "SELECT package_id, 1, sha256(n::text::bytea), 1, media_type, size, pushed_by, bytes, 1 "
        "FROM manifest, generate_series(1, %s) n WHERE id = %s RETURNING id", count, project.version_id(digest))]


def wait_for_verdicts(cluster):
    wait_for("verdicts are still queued", lambda: not cluster.query("SELECT trust_pending()")[0][0])


def enforce(*projects):
    for one in projects:
        ok(one.owner.ask("PUT", one.policy_path, {"mode": "enforce", "workflows": one.workflows}), 200)


def queue_pulls(project, count, age="0"):
    """Returns the day of each pull."""
    return project.cluster.query(
        "INSERT INTO download (package_id, manifest_id, day, downloads, checks, last_at) SELECT package_id, id, "
        "pulled AT TIME ZONE 'UTC', 1, 0, pulled FROM manifest, (SELECT now() - %s::interval) t(pulled), "
        "generate_series(1, %s) WHERE id = %s RETURNING day::text",
        age, count, project.version_id(project.built))


def wait_for_downloads(projects, counts):
    wait_for(f"the counts are not {counts}",
             lambda: [one.owner.get(one.path)["download_count"] for one in projects] == counts)


def test_policy_reaches_running_recent_and_tagged_images_first(cluster, projects):
    project = projects[0]
    platform = project.push("platform")
    index = project.push_index("running", [platform])
    project.hold(index)
    latest = project.push("latest", name=f"{project.org}/second")
    large, small = add_versions(project, project.built, VERSIONS), add_versions(project, latest, 20)
    cluster.query("INSERT INTO tag (package_id, name, manifest_id, updated_by) "
                  "SELECT package_id, id, id, pushed_by FROM manifest WHERE id = ANY (%s)", large[-5:] + small[-5:])
    cluster.query("CREATE TABLE evaluated (id bigint, place serial)")
    wait_for_verdicts(cluster)
    with trigger(cluster, "version_trust", "true", "INSERT INTO evaluated VALUES (NEW.manifest_id)"):
        enforce(project)
        wait_for_verdicts(cluster)

    order = [row[0] for row in cluster.query("SELECT id FROM evaluated ORDER BY place")]
    assert order[:2] == [project.version_id(index), project.version_id(platform)]
    assert set(order[2:13]) == {project.version_id(latest), *large[-5:], *small[-5:]}
    assert order[13] == project.version_id(project.built)
    assert [one for one in order if one in large] == large[::-1]
    assert len(order) == VERSIONS + 24


def test_policy_marks_a_large_account_in_several_statements_of_one_transaction(cluster, projects, stopped_keeper):
    project = projects[0]
    account = project.owner.get(f"orgs/{project.org}")["id"]
    cluster.query("INSERT INTO package (namespace_id, name, publisher_id) SELECT %s, 'p' || n, 1 "
                  "FROM generate_series(1, 600) n; CREATE TABLE marked (at timestamptz)", account)
    guarded = "SELECT DISTINCT guarded FROM package WHERE namespace_id = %s"
    policy = {"mode": "enforce", "workflows": project.workflows}
    ok(project.owner.ask("PUT", project.policy_path, {**policy, "exempt": ["nobody"]}), 422)
    with trigger(cluster, "trust_due", "true", "IF (SELECT name = 'p99' FROM package WHERE id = NEW.package_id) "
                 "THEN RAISE lock_not_available; END IF"):
        assert not project.owner.ask("PUT", project.policy_path, policy).ok
    assert cluster.query(guarded, account) == [(False,)]
    assert project.owner.get(project.policy_path)["mode"] == "off"
    with trigger(cluster, "trust_due", "true", "INSERT INTO marked VALUES (statement_timestamp())"):
        for _ in range(2):  # the same policy again changes nothing
            ok(project.owner.ask("PUT", project.policy_path, policy), 200)
    assert cluster.query("SELECT count(DISTINCT at) FROM marked") == [(2,)]
    assert cluster.query(guarded, account) == [(True,)]
    ok(project.owner.ask("DELETE", project.policy_path), 204)
    assert cluster.query(guarded, account) == [(False,)]
    cluster.query("DELETE FROM trust_due WHERE account_id = %s", account)


def test_two_keepers_evaluate_different_packages_of_one_account(cluster, projects):
    project = projects[0]
    for digest in (project.built, project.push("v1", name=f"{project.org}/second")):
        add_versions(project, digest, 55)
    wait_for_verdicts(cluster)
    account = project.owner.get(f"orgs/{project.org}")["id"]
    evaluated = ("SELECT DISTINCT p.id FROM version_trust t JOIN package p ON p.id = t.package_id "
                 f"WHERE p.namespace_id = {account}")
    with transaction(cluster) as first:
        with without_keeper(cluster):
            enforce(project)
            cluster.query("UPDATE trust_due SET stage = 3")
            first.execute(f"SELECT trust_run_turn({account}, false); {evaluated}")
            [[busy]] = first.fetchall()
            cluster.query("SELECT trust_mark(%s)", busy)
        wait_for("the other package waits", lambda: cluster.query("SELECT package_id FROM trust_due") == [(busy,)] * 2)
        [[other]] = cluster.query(evaluated)
        assert other != busy


def test_canceled_verdict_does_not_stop_other_accounts(cluster, projects):
    slow, other = projects
    wait_for_verdicts(cluster)
    with trigger(cluster, "version_trust", f"NEW.manifest_id = {slow.version_id(slow.built)}",
                 "PERFORM pg_cancel_backend(pg_backend_pid()), pg_sleep(60)"):
        enforce(*projects)
        wait_for("the verdict is not postponed", lambda: cluster.query("SELECT FROM trust_due WHERE due_at > now()"))
        wait_for("the other account waits", lambda: other.state(other.built) == "passed")
        assert slow.state(slow.built) == "waiting"
    cluster.query("UPDATE trust_due SET due_at = now()")
    wait_for_verdicts(cluster)
    assert slow.state(slow.built) == "passed"


def test_two_keepers_count_different_packages(cluster, projects):
    with transaction(cluster) as first:
        with without_keeper(cluster):
            for one in projects:
                queue_pulls(one, 20)
            first.execute("SELECT downloads_aggregate(10, NULL)")
        wait_for_downloads(projects, [0, 20])
    wait_for_downloads(projects, [20, 20])


def test_failing_download_count_postpones_only_its_account(cluster, projects):
    version = projects[0].version_id(projects[0].built)
    with trigger(cluster, "download_version", f"NEW.manifest_id = {version}", "RAISE 'injected'"):
        for one in projects:
            queue_pulls(one, 20)
        wait_for_downloads(projects, [0, 20])
        wait_for("the error is not logged", lambda: ": injected" in cluster.log("metadb"))
    wait_for_downloads(projects, [20, 20])


def test_retention_runs_during_a_backlog_and_sees_queued_pulls(cluster, projects, stopped_keeper):
    project = projects[0]
    queue_pulls(project, 1, "1 hour")
    cluster.query("UPDATE retention_place SET began_at = now() - interval '1 minute', keeper = 0, "
                  "seen_at = now() - interval '11 minutes', account_id = NULL; SELECT retention_next(7, 1)")
    assert cluster.query("SELECT keeper FROM retention_place") == [(7,)]
    assert cluster.query("SELECT pulled = now() FROM versions_used(%s::bigint[])",
                         [project.version_id(project.built)]) == [(True,)]


def test_dashboard_includes_counts_that_arrive_days_late(cluster, projects):
    project, expected = projects[0], []
    for count, age in enumerate((40, 20, 3, 0, 0, 3, 1, 0), 1):
        expected += queue_pulls(project, count, f"{age} days")
        wait_for_downloads([project], [len(expected)])
        days = project.owner.get(f"dashboard?owner={project.org}")["days"]
        assert [one["pulls"] for one in days] == [expected.count((one["day"],)) for one in days]
