"""Administration in a real browser. The last test kills a storage daemon."""

import urllib.parse

import pytest
import requests

from harness import slapd
from harness.issuer import Key
from harness.passwords import set_password
from harness.people import OWNER_SCOPES, Person
from harness.provider import Browser, Provider
from harness.registry import ok
from harness.run import wait_for

TAKES_LONG = True

PASSWORD = "correct horse battery"
SCOPES = (*OWNER_SCOPES, "repo")


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=2, replicas=2, workers=1, settings={"keeper.hook_networks": "127.0.0.1"})
    yield made
    made.stop()


def new_person(cluster, site_admin=False):
    """A user with a password and a token."""
    person = Person(cluster, SCOPES)
    set_password(cluster, person.login, PASSWORD)
    if site_admin:
        ok(cluster.admin("PUT", f"users/{person.login}/site_admin"), 204)
    return person


def test_operations_are_started_and_settings_are_listed(web_program, cluster):
    wait_for("no keeper reports", lambda: ok(cluster.admin("GET", "manage/v1/jobs"), 200).json()["jobs"])
    web_program("operations", None, admin=new_person(cluster, site_admin=True).login)


def test_accounts_repositories_webhooks_and_ci_are_managed(web_program, cluster):
    admin, owner = new_person(cluster, site_admin=True), Person(cluster, SCOPES)
    for org in ("globex", "spare", "closed"):
        cluster.new_organization(org, owner.login)
    for name in ("globex/web", "closed/web", "closed/lib", "closed/junk"):
        owner.registry().push_image(name, "1", [b"web"])
    owner.do("DELETE", "orgs/closed")
    admin.registry().push_image(f"{admin.login}/own", "1", [b"own"])
    ok(owner.ask("POST", "orgs/globex/repos", {"name": "api"}), 201)
    ok(owner.ask("POST", "orgs/globex/teams", {"name": "ops"}), 201)
    ok(owner.ask("POST", "orgs/globex/robots", {"name": "cluster"}), 201)
    issuer = Provider([Key("ES256", "ci")])

    def exchange(**claims):
        audience = urllib.parse.urlsplit(cluster.env["PACKHOUSE_URL"]).netloc
        return requests.post(f"{cluster.url()}/api/v3/oidc/token", timeout=300, data={
            "grant_type": "urn:ietf:params:oauth:grant-type:token-exchange",
            "subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
            "subject_token": issuer.token(aud=audience, **claims)})

    try:
        web_program("admin", owner, admin=admin.login, org="globex", spare="spare", issuer=issuer.url,
                    stranger=cluster.new_user().login, leaver=cluster.new_user().login)
        assert {"lib", "closed-web"} < {one["name"] for one in owner.get("orgs/globex/packages?package_type=container")}
        # The rules that the form wrote: only the main branch can push, and only for the right owner ID.
        for job, owner_id, ref in (({"repository": "globex/api"}, "repository_owner_id", "ref"),
                                   ({"project_path": "group/sub/api"}, "namespace_id", "ref_path")):
            for branch, can_push in (("main", True), ("topic", False)):
                granted = ok(exchange(**job, **{owner_id: "4242", ref: f"refs/heads/{branch}"}), 200).json()
                assert ("write:packages" in granted["scope"]) == can_push
            ok(exchange(**job, **{owner_id: "1", ref: "refs/heads/main"}), 400)
    finally:
        issuer.close()


def test_directory_page_and_sign_in(web_program, cluster):
    server = slapd.Slapd(slapd.person("lin") + slapd.group(f"cn=crew,ou=groups,{slapd.BASE}", slapd.user_dn("lin")))
    try:
        ok(cluster.admin("POST", "admin/users", {"login": "namesake"}), 201)
        ok(cluster.admin("PATCH", "admin/users/namesake", {"login": "renamed-namesake"}), 202)
        server.change(slapd.person("namesake", userPassword=slapd.password_of("lin")))
        web_program("directories", None, admin=new_person(cluster, site_admin=True).login,
                    settings={name: value for name, value in server.settings().items() if name != "kind"},
                    directoryPassword=slapd.password_of("lin"))
    finally:
        for directory in ok(cluster.admin("GET", "admin/directories"), 200).json():
            ok(cluster.admin("DELETE", f"admin/directories/{directory['id']}"), 204)
        server.stop()


def test_audit_log_does_not_name_private_repositories_of_other_owners(cluster):
    owner = Person(cluster, SCOPES)
    for org in ("library", "vault"):
        cluster.new_organization(org, owner.login)
        ok(owner.ask("POST", f"orgs/{org}/repos", {"name": "tools", "visibility": "private"}), 201)
    owner.registry().push_image("library/base", "1", [b"base"])
    package = "orgs/library/packages/container/base"
    ok(owner.ask("PUT", f"{package}/visibility", {"visibility": "public"}), 200)
    for org in ("library", "vault"):
        ok(owner.ask("PUT", f"{package}/access/actions/{org}/tools", {"role": "read"}), 204)
    query = "audit-log?order=asc&phrase=action:package.actions_set"
    assert [entry["names"] for entry in owner.get(f"orgs/library/{query}")] == [{"repository": "library/tools"}, {}]
    assert ok(cluster.admin("GET", f"admin/{query}"), 200).json()[-1]["names"] == {"repository": "vault/tools"}


@pytest.mark.large
def test_site_admins_are_warned_of_an_unreachable_disk(web_program, cluster):
    admin, user = new_person(cluster, site_admin=True), new_person(cluster)
    path = "session?include=storage_problems"

    def session_of(person):
        session = Browser(cluster)
        ok(session.call("POST", "session", {"login": person.login, "password": PASSWORD}), 201)
        return lambda: ok(session.call("GET", path), 200).json()

    state = session_of(admin)
    wait_for("a disk is unreachable", lambda: "unreachable_disks" not in state()["storage_problems"])
    cluster.kill("storage-2")
    wait_for("the dead disk is not reported", lambda: "unreachable_disks" in state()["storage_problems"])
    assert "storage_problems" not in session_of(user)() and "storage_problems" not in admin.get(path)
    web_program("health", None, admin=admin.login)
