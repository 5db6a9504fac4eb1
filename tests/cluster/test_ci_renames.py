"""CI logins follow a rename in the registry, unless that would admit other jobs or widen their access."""

import contextlib

import pytest

from harness.client import new_shell  # noqa: F401 (a fixture)
from harness.issuer import pod_login
from harness.policy import Jobs, Project, denied
from harness.registry import Registry, ok
from harness.signing import Authority
from test_ci_identities import GITLAB, committed_after_the_request_waits, new_ci  # noqa: F401 (a fixture)
from test_workflow_tokens import exchange

SHARES_CLUSTER = True


def rename(ci, repository, name):
    ok(ci.owner.ask("PATCH", f"repos/{repository}", {"name": name}), 200)


def rename_organization(ci):
    ok(ci.cluster.admin("PATCH", f"admin/organizations/{ci.org}", {"login": f"{ci.org}-new"}), 202)
    return f"{ci.org}-new"


def acts_for(ci, *arguments, **more):
    """The repository of a job, or None. The direct login, which stores nothing, must agree with the exchange."""
    token = ci.jwt(*arguments, **more)
    login, response = pod_login(ci.cluster.url(), token, ci.app), exchange(ci.cluster, token)
    assert (login.status_code, response.status_code) in ((200, 200), (401, 400)), (login.text, response.text)
    return response.json().get("repository", {}).get("full_name")


def logins(ci):
    return sorted(name for name, in ci.cluster.query(
        "SELECT name FROM ci_logins((SELECT id FROM namespace_find(%s)), NULL)", ci.org))


@pytest.mark.parametrize("register", [False, True])
def test_logins_follow_renames(ci, register):
    ok(ci.opt_in(register=register), 200)
    ci.job("app", "1").push_image(ci.app, "1", [b"layer"])
    rename(ci, ci.app, "web")
    rename(ci, f"{ci.org}/lib", "core")
    org = rename_organization(ci)
    assert logins(ci) == [ci.app]
    assert acts_for(ci, "app", "1") == f"{org}/web"
    assert acts_for(ci, "lib", "2") == f"{org}/core"  # its first login
    ci.job("app", "1").push_image(f"{org}/app", "2", [b"layer"])
    for name in "app", "lib":
        ok(ci.owner.ask("POST", f"orgs/{org}/repos", {"name": name}), 201)
    assert [acts_for(ci, *job) for job in (("app", "1"), ("lib", "2"))] == [f"{org}/web", f"{org}/core"]
    assert logins(ci) == [ci.app, f"{ci.org}/lib"]
    ok(ci.cluster.admin("PATCH", ci.path, {"enabled": False}), 200)
    assert logins(ci) == []


def test_rename_at_the_forge_follows_a_local_one(ci):
    ci.claims = GITLAB
    ok(ci.opt_in(), 200)
    ci.job("app", "1")
    rename(ci, ci.app, "local")
    org = rename_organization(ci)
    ci.job("new", "2")
    for name, number in ("site", "1"), ("app", "1"), ("newer", "2"):
        ci.job(name, number)
        assert acts_for(ci, name, number) == f"{org}/{name}"
    assert logins(ci) == [ci.app, f"{ci.org}/newer"]


def test_exchange_survives_a_concurrent_rename(ci):
    ci.job("app", "1")
    with committed_after_the_request_waits(ci.cluster, """SELECT repository_edit(NULL, %s, '{"name": "web"}')""",
                                           ci.owner.get(f"repos/{ci.app}")["id"]) as run:
        assert ok(run(exchange, ci.cluster, ci.jwt("app", "1")), 200).json()["repository"]["full_name"].endswith("/web")


def test_former_name_admits_no_other_job(ci):
    """The rule requires no ID."""
    rename(ci, ci.app, "web")
    assert acts_for(ci, "app", "1") is None
    ci.job("web", "1")
    assert acts_for(ci, "app", "2") is None
    assert "not known by this token's IDs" in ci.error("app", None, None)
    org = rename_organization(ci)
    for job in ("web", "1", "43"), ("lib", "3", "43"), ("lib", None, None):
        assert acts_for(ci, *job) is None
    assert acts_for(ci, "lib", "3") == f"{org}/lib"


def test_login_without_ids_is_known_to_stop(ci):
    ci.job("app", None, None, sub="pipeline")
    assert logins(ci) == ["pipeline"]
    rename(ci, ci.app, "web")
    assert logins(ci) == [] and acts_for(ci, "app", None, None) is None


def test_first_job_under_a_former_name_can_be_accepted(ci, packhouse):
    ok(ci.opt_in(), 200)
    ci.push("app", "app")
    rename(ci, ci.app, "web")
    packhouse(*ci.refusal("app", "1"))
    assert acts_for(ci, "app", "1") == f"{ci.org}/web"


def test_rule_keeps_the_repository_and_the_robot_that_it_names(ci):
    ok(ci.owner.ask("POST", f"orgs/{ci.org}/robots", {"name": "pods"}), 201)
    rules = [{"match": {"sub": "pod"}, "robot": f"{ci.org}+pods"},
             {"match": {"repository": ci.app}, "repository": ci.app, "packages": "write"},
             {"match": {"sub": "slug"}, "repository": f"{ci.org}/{{slug}}", "packages": "read"}]
    ok(ci.cluster.admin("PATCH", ci.path, {"rules": rules}), 200)
    assert logins(ci) == [f"{ci.org}+pods", ci.app]
    rename(ci, ci.app, "web")
    org = rename_organization(ci)
    stored = ci.cluster.admin("GET", ci.path).json()["rules"]
    assert stored == [{**rules[0], "robot": f"{org}+pods"}, {**rules[1], "repository": f"{org}/web"},
                      {**rules[2], "repository": f"{org}/{{slug}}"}]
    ok(pod_login(ci.cluster.url(), ci.issuer.token(sub="pod"), ci.app), 200)
    assert acts_for(ci, "other/x", None, None, sub="slug", slug="lib") == f"{org}/lib"
    # A configuration file may still have the former names.
    ok(ci.cluster.admin("PATCH", ci.path, {"rules": rules[1:2]}), 200)
    assert acts_for(ci, "app", None, None) == f"{org}/web"
    ok(ci.cluster.admin("PATCH", ci.path, {"rules": stored[:2]}), 200)
    ok(ci.owner.ask("POST", f"orgs/{org}/repos", {"name": "app"}), 201)
    assert acts_for(ci, "app", "1") == f"{org}/web"
    assert logins(ci) == [f"{org}+pods", ci.app]


@pytest.mark.parametrize("literal", [False, True])
def test_transfer_is_not_followed(ci, literal):
    ci.set_rule(ci.app if literal else "{repository}", repository=ci.app, repository_owner_id="42")
    ci.job("app", "1")
    ok(ci.owner.ask("POST", f"repos/{ci.app}/transfer", {"new_owner": ci.owner.login}), 202)
    assert "was transferred" in ci.error("app", "1")
    assert ci.cluster.query("SELECT FROM ci_logins(NULL, NULL) WHERE issuer = %s", ci.issuer.url) == []


def test_policy_keeps_its_workflows_and_signers(cluster, tmp_path):
    with contextlib.closing(Jobs(cluster)) as jobs:
        project, claims = Project(cluster, jobs), {"repository_id": "1", "repository_owner_id": "42"}
        jobs.registry_token(project.repository, **claims)
        project.set_policy()
        url = f"https://git.example.org/{project.repository}"
        signer = Authority(tmp_path).signer(f"{url}/*") | {"source": {"repositories": [url]}}
        ok(project.owner.ask("PUT", f"orgs/{project.org}/signers/ci", signer), 201)
        project.owner.do("PATCH", f"repos/{project.repository}", {"name": "web"})
        org = rename_organization(project)
        project.name = f"{org}/app"
        project.push("later", Registry(cluster.url(), "job", jobs.registry_token(project.repository, **claims)))
        project.push("manual")
        for tag in "built", "later":
            ok(project.pull(tag), 200)
        denied(project.pull("manual"), "workflows")
        assert project.owner.get(f"orgs/{org}/policy")["workflows"] == [{"repository": f"{org}/web"}]
        assert project.owner.get(f"orgs/{org}/signers/ci").items() >= signer.items()


def test_refused_first_push_names_the_setting(ci):
    ci.push("private")
    ok(ci.owner.ask("PATCH", f"orgs/{ci.org}", {"members_can_create_packages": False}), 200)
    job = ci.job("app", "1")
    missing, hidden, foreign = (ok(job.call("POST", f"/v2/{name}/blobs/uploads/"), 403).json()["errors"][0]["message"]
                                for name in (ci.app, f"{ci.org}/private", f"{ci.owner.login}/app"))
    assert "Package creation is Owners only" in missing and hidden == missing and "Owners only" not in foreign
