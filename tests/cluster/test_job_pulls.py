"""A CI job pulls with its OIDC token as the password. test_standby.py does so during an outage."""

import pytest

from harness.issuer import pod_login, pod_session
from harness.policy import Jobs, Project, denied
from harness.registry import Registry, ok

SHARES_CLUSTER = True


@pytest.fixture
def project(cluster):
    jobs = Jobs(cluster)
    yield Project(cluster, jobs)
    jobs.close()


def session(project, package, repository=None):
    token = project.jobs.token(repository=repository or project.repository, access="write")
    return pod_session(project.cluster.url(), token, package, "pull,push,delete registry:catalog:*")


def test_login_only_pulls_and_writes_nothing(cluster, project):
    project.push("manual")
    project.set_policy()
    job = session(project, project.name)
    ok(job.call("GET", "/v2/"), 200)
    job.pull_image(project.name, "built")
    denied(project.pull("manual", job), "workflows")
    for name in project.name, f"{project.org}/new":
        refusal = ok(session(project, name).call("POST", f"/v2/{name}/blobs/uploads/"), 403).text
        assert "can only pull: exchange the token" in refusal
    ok(job.call("DELETE", f"/v2/{project.name}/manifests/built"), 403)
    for path in "/v2/_catalog", "/token", f"/api/v3/{project.path}":
        ok(job.call("GET", path), 401)
    assert cluster.query("SELECT count(*) FROM token WHERE issuer_id = %s", project.jobs.id) == [(1,)]  # project.job


def test_login_reads_what_an_exchanged_token_reads(cluster, project):
    user = project.owner.login
    project.owner.do("POST", "user/repos", {"name": "personal"})
    packages = [project.name, f"{project.org}/internal", f"{project.org}/private", f"{user}/private"]
    for name in packages[1:]:
        project.push("built", name=name)
    project.owner.do("PUT", f"{project.package_path('internal')}/visibility", {"visibility": "internal"})
    for sso in False, True:
        cluster.query("UPDATE account SET sso_required = %s WHERE login = %s", sso, project.org)
        for repository, expected in ((project.repository, [200, 200, 403, 403]),
                                     (f"{user}/personal", [403, 403 if sso else 200, 403, 403])):
            exchanged = Registry(cluster.url(), "job", project.jobs.registry_token(repository, "read"))
            for name, status in zip(packages, expected):
                ok(exchanged.manifest(name, "built"), status)
                ok(session(project, name, repository).manifest(name, "built"), status)


@pytest.mark.parametrize("source", ["issuer", "repository", "grant"])
def test_access_ends_at_the_next_request(cluster, project, source):
    job = session(project, project.name)
    ok(project.pull("built", job), 200)
    if source == "issuer":
        ok(cluster.admin("PATCH", f"admin/issuers/{project.jobs.id}", {"enabled": False}), 200)
    elif source == "repository":
        project.owner.do("DELETE", f"repos/{project.repository}")
    else:
        project.owner.do("DELETE", f"{project.path}/access/actions/{project.repository}")
    ok(project.pull("built", job), 403 if source == "grant" else 401)


def test_refusals_name_the_cause(cluster, project):
    for words, claims in (("match none of the issuer's rules", {}),
                          ("does not exist", {"access": "read", "repository": f"{project.org}/absent"}),
                          ("valid repository name", {"access": "read", "repository": 'a/"b'})):
        assert words in ok(pod_login(cluster.url(), project.jobs.token(**claims), project.name), 401).text
