"""The keeper records which job first pushed a version, and applies a policy however a version arrives."""

import contextlib

import pytest

from harness.people import Person, enroll, refused
from harness.policy import Jobs, Project, denied, without_keeper
from harness.registry import Registry, ok
from harness.run import wait_for

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def cluster(start_cluster):
    """Not shared, because these tests stop the keeper and need a registry that has never had a scanner."""
    made = start_cluster(storage=1, workers=1)
    yield made
    made.stop()


@pytest.fixture(scope="module")
def jobs(cluster):
    with contextlib.closing(Jobs(cluster)) as issuer:
        yield issuer


@pytest.fixture
def project(cluster, jobs):
    return Project(cluster, jobs)


def wait_until_idle(cluster):
    wait_for("the keeper still has work", lambda: not cluster.query("SELECT trust_pending()")[0][0])


def origin(project, digest):
    return project.owner.get(f"{project.path}/versions/{project.version_id(digest)}/trust")["origin"]


def test_origin_is_the_job_that_pushed_first(cluster, project):
    token = ok(project.owner.ask("POST", f"repos/{project.repository}/workflow-tokens",
                                 {"permissions": {"packages": "write"}}), 201).json()["token"]
    release = project.push("release", project.job_with(ref="refs/tags/v1"))
    manual = project.push("manual")
    unvouched = project.push("unvouched", Registry(cluster.url(), "job", token))
    other_job = project.job_with(ref="refs/heads/other")
    for digest in (release, manual):
        content = ok(project.pull(digest), 200).content
        ok(project.owner.ask("DELETE", f"{project.path}/versions/{project.version_id(digest)}"), 204)
        ok(other_job.put_manifest(project.name, "again", content), 201)
    wait_until_idle(cluster)
    found = origin(project, release)
    assert (found["repository"], found["issuer"]) == (project.repository, project.jobs.url)
    assert found["claims"]["ref"] == "refs/tags/v1"
    assert origin(project, manual) is None and origin(project, unvouched) is None
    assert cluster.query("SELECT count(*) FROM version_trust WHERE manifest_id >= %s",
                         project.version_id(project.built)) == [(0,)]

    # After an upgrade, the keeper reads the whole log.
    with without_keeper(cluster):
        cluster.query("DELETE FROM version_origin")
        cluster.query("UPDATE trust_place SET done = 0, upto = 0")
    wait_until_idle(cluster)
    assert origin(project, release) == found and origin(project, manual) is None


def test_claims_match_patterns_in_which_only_the_star_is_special(cluster, project):
    project.set_policy(workflows=[
        {"repository": project.repository, "match": {"ref": ["refs/tags/v*", "a_b%?\\"], "environment": "prod"}}])
    cases = [({"ref": "refs/tags/v1/x", "environment": "prod"}, 200), ({"ref": "a_b%?\\", "environment": "prod"}, 200),
             ({"ref": "axb%?\\", "environment": "prod"}, 403), ({"ref": "a_bxx?\\", "environment": "prod"}, 403),
             ({"ref": "refs/tags/v1"}, 403), ({"ref": "refs/tags/v" + "1" * 300, "environment": "prod"}, 403)]
    with without_keeper(cluster):
        pushed = [(project.push("new", project.job_with(**claims)), status) for claims, status in cases]
        for digest, status in pushed:
            ok(project.pull(digest), status)
    wait_until_idle(cluster)
    for digest, status in pushed:
        ok(project.pull(digest), status)


def test_linked_follows_the_link_immediately(cluster, project):
    ok(project.owner.ask("POST", f"orgs/{project.org}/repos", {"name": "other", "private": True}), 201)
    project.set_policy(workflows=[{"repository": "linked"}])
    ok(project.pull("built"), 200)
    with without_keeper(cluster):
        ok(project.owner.ask("PUT", f"{project.path}/repository", {"repository": f"{project.org}/other"}), 200)
        denied(project.pull("built"), "workflows")
    project.wait_for_state(project.built, "refused")
    ok(project.owner.ask("PUT", f"{project.path}/repository", {"repository": project.repository}), 200)
    ok(project.pull("built"), 200)
    project.wait_for_state(project.built, "passed")


def test_parts_inherit_from_an_index_until_it_is_deleted(project):
    part = project.push("part")
    project.set_policy()
    denied(project.pull(part), "workflows")
    index = project.push_index("index", [part], project.job)
    project.wait_for_state(part, "passed")
    ok(project.pull(part), 200)
    version = f"{project.path}/versions/{project.version_id(index)}"
    ok(project.owner.ask("DELETE", version), 204)
    ok(project.owner.ask("POST", f"{version}/purge"), 204)
    project.wait_for_state(part, "refused")
    denied(project.pull(part), "workflows")


def test_version_is_refused_from_the_moment_it_appears(cluster, project):
    owner, org = project.owner, project.org
    restored, repushed = project.push("restored"), project.push("repushed")
    content = ok(project.pull(repushed), 200).content
    for digest in (restored, repushed):
        ok(owner.ask("DELETE", f"{project.path}/versions/{project.version_id(digest)}"), 204)
    for name in (f"{org}/staging", f"{org}/app-deleted", f"{owner.login}/app-moved"):
        project.push("v1", name=name)
    ok(owner.ask("DELETE", project.package_path("app-deleted")), 204)
    project.set_policy(packages=["app*"])
    ok(project.reader.manifest(f"{org}/staging", "v1"), 200)

    def check():
        for digest in (restored, repushed):
            denied(project.pull(digest), "workflows")
        for name in ("app-new", "app-renamed", "app-deleted", "app-moved"):
            denied(project.reader.manifest(f"{org}/{name}", "v1"), "workflows")

    with without_keeper(cluster):
        ok(owner.ask("POST", f"{project.path}/versions/{project.version_id(restored)}/restore"), 204)
        ok(project.registry.put_manifest(project.name, "repushed", content), 201)
        project.push("v1", name=f"{org}/app-new")
        ok(owner.ask("POST", f"{project.package_path('staging')}/rename", {"name": "app-renamed"}), 200)
        ok(owner.ask("POST", f"{project.package_path('app-deleted')}/restore"), 204)
        ok(owner.ask("POST", "user/packages/container/app-moved/transfer", {"new_owner": org}), 200)
        check()
    wait_until_idle(cluster)
    check()

    ok(owner.ask("DELETE", project.policy_path), 204)
    wait_until_idle(cluster)
    assert cluster.query("SELECT count(*) FROM manifest m JOIN package p ON p.id = m.package_id JOIN account a "
                         "ON a.id = p.namespace_id WHERE a.login = %s AND (p.guarded OR m.refused_from IS NOT NULL)",
                         org) == [(0,)]


def test_only_an_owner_moves_a_package_out_of_the_policy(cluster, project):
    member = Person(cluster)
    enroll(cluster, project.org, member.login)
    digest = project.push("v1", member.registry(), f"{project.org}/prod-a")
    project.set_policy(packages=["prod-*"], exceptions=[{"digest": digest, "packages": ["prod-old"], "reason": "test"}])
    path = project.package_path("prod-b")
    ok(member.ask("POST", f"{project.package_path('prod-a')}/rename", {"name": "prod-b"}), 200)
    for name in ("test", "prod-old"):
        refused(member.ask("POST", f"{path}/rename", {"name": name}), 403, "pull policy")
    refused(member.ask("POST", f"{path}/transfer", {"new_owner": member.login}), 403, "pull policy")
    denied(project.reader.manifest(f"{project.org}/prod-b", "v1"), "workflows")
    ok(project.owner.ask("POST", f"{path}/rename", {"name": "test"}), 200)
    ok(project.reader.manifest(f"{project.org}/test", "v1"), 200)


def test_purging_and_deleting_leave_no_rows(cluster, project):
    project.add_signer("release")
    project.set_policy()
    project.set_policy(f"{project.path}/policy")
    version = project.version_id(project.built)
    [(package, account)] = cluster.query(
        "SELECT id, namespace_id FROM package WHERE id = (SELECT package_id FROM manifest WHERE id = %s)", version)

    def rows():
        return cluster.query(
            "SELECT (SELECT count(*) FROM version_origin WHERE manifest_id = %s), "
            "(SELECT count(*) FROM version_trust WHERE manifest_id = %s), "
            "(SELECT count(*) FROM policy WHERE package_id = %s), (SELECT count(*) FROM policy WHERE account_id = %s), "
            "(SELECT count(*) FROM signer WHERE account_id = %s)", version, version, package, account, account)[0]

    wait_until_idle(cluster)
    assert rows() == (1, 1, 1, 1, 1)
    ok(project.owner.ask("DELETE", project.path), 204)
    ok(project.owner.ask("POST", f"{project.path}/purge"), 204)
    wait_for("rows of the purged package remain", lambda: rows() == (0, 0, 0, 1, 1))
    ok(project.owner.ask("DELETE", f"orgs/{project.org}"), 202, 204)
    assert rows() == (0, 0, 0, 0, 0)


def test_pushes_and_other_accounts_do_not_wait_for_a_large_package(cluster, jobs, project):
    other = Project(cluster, jobs)
    wait_until_idle(cluster)
    with without_keeper(cluster):
        cluster.query(
            "INSERT INTO manifest (package_id, algorithm, digest, kind, media_type, size, pushed_by, bytes, variety) "
            "SELECT package_id, 1, sha256(n::text::bytea), 1, media_type, size, pushed_by, bytes, 1 "
            "FROM manifest, generate_series(1, 500) n WHERE id = %s", project.version_id(project.built))
        for one in (project, other):
            ok(one.owner.ask("PUT", one.policy_path, {"mode": "enforce", "workflows": one.workflows}), 200)
        new = project.push("new")
        one_turn = "SELECT trust_run_turn(account_id, urgent) FROM trust_next_turn(false)"
        wait_for("the push or the other account was not evaluated",
                 lambda: cluster.query(one_turn) and other.state(other.built) == "passed")
        assert cluster.query("SELECT count(*) FROM version_trust WHERE manifest_id = %s",
                             project.version_id(new)) == [(1,)]
        assert cluster.query("SELECT count(*) FROM version_trust WHERE manifest_id > %s",
                             other.version_id(other.built))[0][0] <= 101
    wait_until_idle(cluster)
    assert cluster.query("SELECT count(*) FROM version_trust WHERE manifest_id > %s AND violations IS NOT NULL",
                         other.version_id(other.built)) == [(501,)]


def test_locked_version_does_not_block_the_others(cluster, project):
    first, second = project.push("first"), project.push("second")
    wait_until_idle(cluster)
    with contextlib.closing(cluster.database()) as session, session.cursor() as cursor:
        cursor.execute("BEGIN; SELECT FROM manifest WHERE id = %s FOR UPDATE", (project.version_id(first),))
        ok(project.owner.ask("PUT", project.policy_path, {"mode": "enforce", "workflows": project.workflows}), 200)
        project.wait_for_state(second, "refused")
        assert project.state(first) == "waiting"
    project.wait_for_state(first, "refused")
