"""The REST API of pull policies: validation, permissions, redaction and the audit log."""

import contextlib

import pytest
import requests

from harness.people import Person, enroll, refused
from harness.policy import Jobs, Project, without_keeper
from harness.registry import ok
from harness.run import wait_for

SHARES_CLUSTER = "small"
DIGEST = "sha256:" + "a" * 64
CVE = {"vulnerability": "CVE-2021-44228", "reason": "JNDI is removed"}
DEFAULTS = {"exceptions": [], "exempt": [], "spare_running": True}


@pytest.fixture(scope="module")
def jobs(cluster):
    with contextlib.closing(Jobs(cluster)) as issuer:
        yield issuer


@pytest.fixture
def project(cluster, jobs):
    return Project(cluster, jobs)


@pytest.fixture(scope="module")
def unchanged_project(cluster, jobs):
    return Project(cluster, jobs)


@contextlib.contextmanager
def registered_scanner(cluster):
    scanner = ok(cluster.admin("POST", "admin/scanners", {"name": "idle"}), 201).json()
    yield
    ok(cluster.admin("DELETE", f"admin/scanners/{scanner['id']}"), 204)


def put(project, body, path=None):
    return project.owner.ask("PUT", path or project.policy_path, body)


def settled(answer):
    return {name: value for name, value in ok(answer, 200).json().items() if name != "pending"}


def rejected(answer, field, words):
    [error] = refused(answer, 422, "Validation Failed")["errors"]
    assert error["field"] == field and words in error["message"], error


def ask_with(cluster, token, method, path, body=None):
    return requests.request(method, f"{cluster.url()}/api/v3/{path}", json=body, timeout=120,
                            headers={"Authorization": f"token {token}"})


def test_policy_is_stored_with_defaults_and_can_be_sent_back(cluster, project):
    project.add_signer("release")
    workflows = [{"repository": "linked", "match": {"ref": ["refs/heads/main", "refs/tags/v*"]}}, *project.workflows]
    with registered_scanner(cluster):
        stored = settled(put(project, {
            "mode": "enforce", "packages": ["prod/*"], "signers": ["release"], "exempt": [project.owner.login.upper()],
            "workflows": workflows, "vulnerabilities": {"severity": "high", "grace": "7d", "vex": ["release"]},
            "exceptions": [{**CVE, "vulnerability": "cve-2021-44228", "until": "2031-02-01T01:00:00+01:00"},
                           {"digest": DIGEST, "packages": ["prod/a_b"], "until": None, "reason": "rollback"}]}))
    assert stored == {
        "mode": "enforce", "packages": ["prod/*"], "signers": ["release"], "exempt": [project.owner.login],
        "workflows": workflows, "spare_running": True,
        "vulnerabilities": {"severity": "high", "fixable": False, "grace": "7d", "unscanned": "refuse",
                            "vex": ["release"]},
        "exceptions": [{**CVE, "until": "2031-02-01T00:00:00Z"},
                       {"digest": DIGEST, "packages": ["prod/a_b"], "reason": "rollback"}]}
    # Rules that are in force can stay although the scanner is gone.
    assert settled(put(project, {**stored, "pending": True})) == stored
    assert settled(project.owner.ask("GET", project.policy_path)) == stored
    assert settled(put(project, {"mode": "audit"})) == {"mode": "audit", **DEFAULTS}


def test_each_kind_of_owner_has_its_own_policy_and_audit_action(cluster, project):
    owner = project.owner
    paths = {project.policy_path: "org", f"{project.path}/policy": "package", "user/policy": "user"}
    for path in paths:
        assert owner.get(path) == {"mode": "off"}
        ok(put(project, {"mode": "off"}, path), 200)
        for _ in range(2):
            assert settled(put(project, {"mode": "audit"}, path)) == {"mode": "audit", **DEFAULTS}
    assert ok(cluster.admin("GET", f"users/{owner.login}/policy"), 200).json()["mode"] == "audit"
    for path, kind in paths.items():
        assert owner.get(path)["mode"] == "audit"
        for _ in range(2):
            ok(owner.ask("DELETE", path), 204)
        assert owner.get(path) == {"mode": "off"}
        assert cluster.query("SELECT l.detail ->> 'mode' FROM audit l JOIN account a ON a.id = l.actor_id WHERE "
                             "a.login = %s AND l.action = %s ORDER BY l.id", owner.login, f"{kind}.policy_set") == [
                                 ("audit",), ("off",)]
    assert len(owner.get(f"orgs/{project.org}/audit-log?phrase=action:org.policy_set")) == 2


@pytest.mark.parametrize("fields, field, words", [
    ({"mode": None}, "mode", "enforce"),
    ({"mode": "warn"}, "mode", "enforce"),
    ({"mode": "off", "workflows": [{"repository": "linked"}]}, "mode", "to keep the rules"),
    ({"workflow": []}, "workflow", "Did you mean workflows?"),
    ({"severity": "high"}, "severity", "vulnerabilities.severity"),
    ({"signer_ids": [1]}, "signer_ids", "unknown"),
    ({"workflows": []}, "workflows", "omit the field"),
    ({"workflows": [{"repository": "linked"}] * 21}, "workflows", "at most 20"),
    ({"workflows": [{}]}, "workflows[0].repository", "OWNER/NAME"),
    ({"workflows": [{"repository": "app"}]}, "workflows[0].repository", "OWNER/NAME"),
    ({"workflows": [{"repository": "no/such"}]}, "workflows[0].repository", "does not exist"),
    ({"workflows": [{"repository": "linked", "repository_id": 1}]}, "workflows[0].repository_id", "repository"),
    ({"workflows": [{"repository": "linked", "macth": {"ref": "x"}}]}, "workflows[0].macth", "workflows[0].match"),
    ({"workflows": [{"repository": "linked", "match": {}}]}, "workflows[0].match", "1 to 16 claims"),
    ({"workflows": [{"repository": "linked", "match": {"ref_protected": True}}]}, "workflows[0].match", "in quotes"),
    ({"workflows": [{"repository": "linked", "match": {"branch": "x"}}]}, "workflows[0].match.branch", "ref_type"),
    ({"signers": ["release"]}, "signers", "needs a scanner"),
    ({"vulnerabilities": {"severity": "high"}}, "vulnerabilities", "needs a scanner"),
    ({"vulnerabilities": {}}, "vulnerabilities.severity", "low, medium, high, critical"),
    ({"vulnerabilities": {"severity": "high", "fixable": "yes"}}, "vulnerabilities.fixable", "true or false"),
    ({"vulnerabilities": {"severity": "high", "grace": 7}}, "vulnerabilities.grace", "a duration"),
    ({"vulnerabilities": {"severity": "high", "grace": "3651d"}}, "vulnerabilities.grace", "at most 3650d"),
    ({"vulnerabilities": {"severity": "high", "unscanned": "deny"}}, "vulnerabilities.unscanned", "refuse, allow"),
    ({"vulnerabilities": {"severity": "high", "ignore": []}}, "vulnerabilities.ignore", "valid fields: severity"),
    ({"packages": ["Prod/*"]}, "packages[0]", "lower case"),
    ({"packages": ["a*" * 9]}, "packages[0]", "at most 8 wildcards"),
    ({"exempt": ["no-such-user"]}, "exempt", "no-such-user is neither"),
    ({"exempt": ["a b"]}, "exempt[0]", "login"),
    ({"exempt": ["admin"] * 21}, "exempt", "at most 20"),
    ({"exceptions": [CVE] * 501}, "exceptions", "at most 500"),
    ({"exceptions": [{**CVE, "packages": ["a"] * 20}] * 51}, "exceptions[50].packages", "at most 1000"),
    ({"exceptions": [{"reason": "x"}]}, "exceptions[0]", "either vulnerability or digest"),
    ({"exceptions": [{**CVE, "digest": DIGEST}]}, "exceptions[0]", "not both"),
    ({"exceptions": [CVE, {**CVE, "reason": " "}]}, "exceptions[1].reason", "is required"),
    ({"exceptions": [{**CVE, "vulnerability": "CVE-*"}]}, "exceptions[0].vulnerability", "without wildcards"),
    ({"exceptions": [{"digest": "latest", "reason": "x"}]}, "exceptions[0].digest", "sha256:"),
    ({"exceptions": [{**CVE, "until": "tomorrow"}]}, "exceptions[0].until", "such as 2027"),
    ({"exceptions": [{**CVE, "expires": "2031-01-01T00:00:00Z"}]}, "exceptions[0].expires", "until"),
])
def test_invalid_policy_is_rejected_with_the_fix(unchanged_project, fields, field, words):
    rejected(put(unchanged_project, {"mode": "enforce", **fields}), field, words)
    assert unchanged_project.owner.get(unchanged_project.policy_path) == {"mode": "off"}


def test_names_must_belong_to_the_owner(cluster, project, unchanged_project):
    other = unchanged_project
    other.add_signer("foreign")
    ok(other.owner.ask("POST", f"orgs/{other.org}/robots", {"name": "mirror"}), 201)
    with registered_scanner(cluster):
        rejected(put(project, {"mode": "audit", "signers": ["foreign"]}), "signers", "no signer foreign")
        rejected(put(project, {"mode": "audit", "vulnerabilities": {"severity": "low", "vex": ["foreign"]}}),
                 "vulnerabilities.vex", "no signer foreign")
    for login in (f"{other.org}+mirror", other.org):
        rejected(put(project, {"mode": "audit", "exempt": [login]}), "exempt", "neither a user nor a robot")
    rejected(put(project, {"mode": "audit", "workflows": other.workflows}), "workflows[0].repository", "does not exist")
    rejected(put(project, {"mode": "audit", "packages": ["app"]}, f"{project.path}/policy"), "packages", "of an owner")


def test_largest_policy_is_accepted_and_text_with_nul_is_not(project):
    exceptions = [{"vulnerability": f"CVE-2030-{n}", "packages": ["a*", f"b{n}"], "reason": "é" * 250}
                  for n in range(500)]
    assert settled(put(project, {"mode": "audit", "exceptions": exceptions}))["exceptions"] == exceptions
    ok(put(project, {"mode": "audit", "exceptions": [{**CVE, "reason": "a\0b"}]}), 400, 422)


def test_policy_follows_a_renamed_repository(project):
    project.set_policy()
    ok(project.owner.ask("PATCH", f"repos/{project.repository}", {"name": "renamed"}), 200)
    assert project.owner.get(project.policy_path)["workflows"] == [{"repository": f"{project.org}/renamed"}]


def test_policy_that_names_a_deleted_repository_can_be_changed(project):
    paths = (project.policy_path, f"{project.path}/policy")
    for path in paths:
        project.set_policy(path)
    ok(project.owner.ask("DELETE", f"repos/{project.repository}"), 204)
    ok(project.owner.ask("POST", f"orgs/{project.org}/repos", {"name": project.repository.split("/")[1]}), 201)
    for path in paths:
        stored = project.owner.get(path)
        assert stored["workflows"][0]["repository"].startswith("deleted:")
        project.set_policy(path, **stored | {"spare_running": False})
        assert project.owner.get(path)["workflows"] == stored["workflows"]
    project.wait_for_state(project.built, "passed")
    rejected(put(project, {"mode": "audit", "workflows": [{"repository": "deleted:x"}]}), "workflows[0].repository", "")


def test_only_owners_and_package_admins_change_a_policy(cluster, project):
    member, stranger = Person(cluster), Person(cluster)
    enroll(cluster, project.org, member.login)
    limited = ok(cluster.admin("POST", f"admin/users/{project.owner.login}/authorizations", {
        "scopes": ["write:packages", "admin:org"], "note": "limited",
        "limits": [{"namespace": project.org, "package": "app"}]}), 201).json()["token"]
    weak = cluster.new_token(project.owner.login, ["read:packages", "read:org"])
    project.set_policy()
    for method, body in (("PUT", {"mode": "audit"}), ("DELETE", None)):
        for token in (member.token, limited, weak, project.job_token):
            ok(ask_with(cluster, token, method, project.policy_path, body), 403)
        ok(stranger.ask(method, project.policy_path, body), 404)
        ok(stranger.ask(method, f"{project.path}/policy", body), 404)
        ok(ask_with(cluster, weak, method, f"{project.path}/policy", body), 403)
        refused(ask_with(cluster, project.job_token, method, f"{project.path}/policy", body), 403, "integration")
        ok(ask_with(cluster, limited, method, "user/policy", body), 403)
        ok(ask_with(cluster, limited, method, f"{project.path}/policy", body), 200, 204)
    assert project.owner.get(project.policy_path)["mode"] == "enforce"


def test_member_learns_no_name_that_they_cannot_read(cluster, project):
    member = Person(cluster)
    enroll(cluster, project.org, member.login)
    ok(project.owner.ask("PATCH", f"orgs/{project.org}", {"default_repository_permission": "none"}), 200)
    project.push("1", name=f"{project.org}/secret-plan")
    project.push("1", member.registry(), f"{project.org}/mine")
    shared = {"ref": "refs/heads/main", "workflow_ref": "*/.github/workflows/release.yml@*"}
    project.set_policy(packages=["secret-*", "m*"], workflows=[
        {"repository": project.repository, "match": shared},
        {"repository": "linked", "match": {**shared, "job_workflow_ref": f"{project.repository}/*"}}], exceptions=[
        {**CVE, "packages": ["secret-plan"]}, {"digest": DIGEST, "reason": "secret"},
        {**CVE, "packages": ["mine", "secret-plan"], "reason": "for secret-plan"}, CVE])
    seen = member.get(project.policy_path)
    assert seen == {
        **DEFAULTS, "mode": "enforce", "redacted": True, "packages": ["m*"],
        "workflows": [{"repository": None}, {"repository": "linked", "match": {**shared, "job_workflow_ref": None}}],
        "exceptions": [{**CVE, "packages": ["mine"], "reason": None}, {**CVE, "reason": None}]}
    rejected(put(project, seen), "redacted", "send a complete policy")
    without_packages = cluster.new_token(member.login, ["read:org"])
    assert ok(ask_with(cluster, without_packages, "GET", project.policy_path), 200).json()["packages"] == []

    mine = f"{project.package_path('mine')}/policy"
    project.set_policy(mine)
    assert member.get(mine) == {**DEFAULTS, "mode": "enforce", "workflows": [{"repository": None}], "redacted": True}
    rejected(member.ask("PUT", mine, {"mode": "audit", "workflows": project.workflows}),
             "workflows[0].repository", "does not exist")


def test_policy_is_pending_until_the_keeper_has_applied_it(cluster, project):
    with without_keeper(cluster):
        assert ok(put(project, {"mode": "enforce", "workflows": project.workflows}), 200).json()["pending"] is True
        assert project.state(project.built) == "waiting"
    wait_for("the policy is still pending", lambda: "pending" not in project.owner.get(project.policy_path))
    project.wait_for_state(project.built, "passed")
