"""Pages that depend on the state of the site or of the viewer's account; the scenarios are in web/site_state.mjs."""

import contextlib
import json

import pytest

from harness.issuer import Issuer, Key
from harness.passwords import set_password
from harness.people import OWNER_SCOPES, Person
from harness.registry import ok

SHARES_CLUSTER = True


@pytest.fixture(name="admin")
def a_site_admin(cluster):
    person = Person(cluster, (*OWNER_SCOPES, "repo"))
    ok(cluster.admin("PUT", f"users/{person.login}/site_admin"), 204)
    yield person
    ok(cluster.admin("DELETE", f"users/{person.login}/site_admin"), 204)


def test_maintenance_is_on_every_page_and_an_admin_ends_it(cluster, web_program, admin):
    def switch(enabled, message):
        body = {"enabled": enabled, "maintenance_mode_message": message}
        ok(cluster.admin("POST", "manage/v1/maintenance", body), 200)

    set_password(cluster, admin.login, "correct horse battery")
    switch(True, "Back at <b>noon</b>")
    try:
        web_program("site_state", None, step="maintenance", admin=admin.login)
    finally:
        switch(False, "")


def test_pages_follow_the_state_of_the_account(cluster, web_program, admin):
    owner, auditor, suspended = Person(cluster, (*OWNER_SCOPES, "repo")), cluster.new_user(), cluster.new_user()
    org = f"state-{owner.login}"
    cluster.new_organization(org, owner.login)
    owner.do("POST", f"orgs/{org}/repos", {"name": "web"})
    owner.registry().push_image(f"{org}/app", "v1", [b"layer"])
    assert owner.get("user")["has_password"] is False
    for user in (admin, auditor, suspended):
        set_password(cluster, user.login, "correct horse battery")
    assert admin.get("user")["has_password"] is True
    ok(cluster.admin("PUT", f"users/{auditor.login}/auditor"), 204)
    ok(cluster.admin("PUT", f"users/{suspended.login}/suspended", {}), 204)
    web_program("site_state", owner, step="accounts", org=org, admin=admin.login, auditor=auditor.login,
                suspended=suspended.login)
    ok(cluster.admin("DELETE", f"users/{auditor.login}/auditor"), 204)
    assert owner.get(f"repos/{owner.login}/web")["owner"]["login"] == owner.login


@pytest.mark.large
def test_ci_workflow_pushes_to_the_new_name_of_a_package(cluster, web_program, admin, tmp_path):
    org, result = f"alias-{admin.login}", tmp_path / "result.json"
    cluster.new_organization(org, admin.login)
    admin.registry().push_image(f"{org}/old", "v1", [b"layer"])
    admin.do("POST", f"orgs/{org}/packages/container/old/rename", {"name": "tools/new"})
    with contextlib.closing(Issuer([Key("ES256", "key of a forge")])) as forge:
        web_program("ci", admin, platform="GitLab CI", issuer=forge.url, fields={"source": f"{org}/old"},
                    result=str(result))
        for issuer in ok(cluster.admin("GET", "admin/issuers?per_page=100"), 200).json():
            if issuer["issuer"] == forge.url:
                ok(cluster.admin("DELETE", f"admin/issuers/{issuer['id']}"), 204)
    shown = json.loads(result.read_text())
    assert f"/{org}/tools/new:" in shown["workflow"] and shown["granted"] == 1
