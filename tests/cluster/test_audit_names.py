"""Audit events keep the names of their time, and are found by those names and by the words that the log displays."""

from urllib.parse import quote

import pytest

from harness.client import new_server, new_shell  # noqa: F401
from harness.people import OWNER_SCOPES, Person, enroll
from harness.registry import Registry, ok
from harness.run import wait_for

SHARES_CLUSTER = True


class Organization:
    def __init__(self, cluster):
        self.cluster, self.owner = cluster, Person(cluster, (*OWNER_SCOPES, "repo"))
        self.login = f"history-{self.owner.login}"
        cluster.new_organization(self.login, self.owner.login)

    def do(self, method, path, body=None):
        return self.owner.do(method, f"orgs/{self.login}/{path}", body)

    def log(self, phrase):
        return self.do("GET", f"audit-log?order=asc&phrase={quote(phrase)}")

    def actions(self, phrase):
        return [entry["action"] for entry in self.log(phrase)]

    def push_as_new_robot(self, name):
        login = self.do("POST", "robots", {"name": name})["login"]
        self.do("POST", "package-roles", {"robot": login, "role": "write"})
        token = self.do("POST", f"robots/{name}/tokens", {"note": "push", "scopes": ["write:packages"]})["token"]
        Registry(self.cluster.url(), login, token).push_image(f"{self.login}/app", "v1", [token.encode()])
        return login


@pytest.fixture
def org(cluster):
    return Organization(cluster)


def test_deleted_robot_stays_named_and_searchable(org):
    robot = org.push_as_new_robot("r6")
    org.do("DELETE", "robots/r6")
    assert [entry["names"] for entry in org.log(f"{robot} action:token") + org.log("action:robot.delete")] == [
        {"account": robot}, {"robot": robot}]
    assert org.actions(f"actor:{robot} action:manifest") == ["manifest.push"]
    org.push_as_new_robot("r6")
    org.do("DELETE", "robots/r6")
    ok(org.cluster.admin("PATCH", f"admin/organizations/{org.login}", {"login": f"{org.login}-new"}))
    org.login += "-new"
    pushes = org.log(f"actor:{robot} action:manifest")
    assert [entry["actor"] for entry in pushes] == [robot] * 2 and pushes[0]["actor_id"] != pushes[1]["actor_id"]
    assert org.actions(f"-actor:{robot} action:manifest") == []


def test_renames_leave_earlier_events_unchanged(org):
    cluster, old, member = org.cluster, org.login, org.cluster.new_user()
    enroll(cluster, old, member.login)
    robot = org.push_as_new_robot("ci")
    member.registry().push_image(f"{old}/tool", "v1", [b"tool"])
    org.do("POST", "repos", {"name": "Source"})
    org.do("POST", "teams", {"name": "后端组", "slug": "crew"})
    before = org.log("")
    org.do("POST", "packages/container/app/rename", {"name": "shop"})
    org.owner.do("PATCH", f"repos/{old}/Source", {"name": "code"})
    team = org.do("PATCH", f"teams/{before[-1]['data']['slug']}", {"name": "Other"})
    org.do("DELETE", f"teams/{team['slug']}")
    ok(cluster.admin("PATCH", f"admin/users/{member.login}", {"login": f"renamed-{member.login}"}))
    ok(cluster.admin("PATCH", f"admin/organizations/{old}", {"login": f"new-{old}"}))
    org.login = f"new-{old}"
    member.registry().push_image(f"{org.login}/tool", "v2", [b"tool"])
    ok(cluster.admin("DELETE", f"admin/users/renamed-{member.login}"))
    assert org.log("")[:len(before)] == before

    def pushes(phrase):
        return [(one["actor"], one["org"], one["package"]) for one in org.log(f"action:manifest.push {phrase}")]

    for phrase in f"actor:{robot}", "package:app", "package:shop", f"package:{old}/app", f"org:{old} {old}/app":
        assert pushes(phrase) == [(robot, old, "app")], phrase
    for login in member.login, f"renamed-{member.login}":
        assert pushes(f"actor:{login}") == [(member.login, old, "tool"), (f"renamed-{member.login}", org.login, "tool")]
    assert org.actions("repo:source") == ["repo.create", "repo.rename"]


def test_neither_owner_learns_the_names_that_the_other_gave(org):
    heir = org.owner.login
    org.owner.registry().push_image(f"{org.login}/early", "v1", [b"layer"])
    org.do("POST", "packages/container/early/rename", {"name": "app"})
    org.do("POST", "packages/container/app/transfer", {"new_owner": heir})
    org.owner.do("POST", "user/packages/container/app/rename", {"name": "secret"})
    assert {entry["package"] for entry in org.log("")} == {None, "early", "app"}
    assert org.log("secret") == org.log("package:secret") == []
    assert "early" not in org.owner.ask("GET", "user/audit-log").text


def test_events_are_found_by_the_displayed_words(org, server):
    member = org.cluster.new_user().login
    org.do("PUT", f"memberships/{member}", {"role": "admin"})
    org.do("DELETE", f"members/{member}")
    hook = org.do("POST", "hooks", {"name": "web", "active": False, "config": {"url": server.url}})
    org.do("DELETE", f"hooks/{hook['id']}")
    for phrase in "removed", f'"removed {member} from {org.login}"', "移出了", "role=none":
        assert [entry["variant"] for entry in org.log(phrase)] == ["off"], phrase
    for phrase in "gave", "的所有者", f"role=owner account={member}":
        assert [entry["data"]["role"] for entry in org.log(f"{phrase} {member}")] == ["owner"], phrase
    assert len(org.log(f"{org.owner.login} gave {member} the owner role " * 2)) == 1  # a long pasted sentence
    assert org.actions("webhook") == ["hook.create", "hook.delete"]
    assert org.actions("webhook -added") == org.actions("webhook -添加") == ["hook.delete"]
    assert org.log("role=member") == org.log("grantee") == []


def test_webhook_events_identify_it_without_its_path(org, server):
    config = {"url": f"{server.url}/first-secret"}
    hook = org.do("POST", "hooks", {"name": "web", "config": config})["id"]
    org.do("PATCH", f"hooks/{hook}/config", {"url": f"{server.url}/second-secret"})
    org.do("PATCH", f"hooks/{hook}/config", {"url": f"https://{server.address}?third-secret", "secret": "a-secret"})
    org.do("POST", f"hooks/{hook}/pings")
    delivery = org.do("GET", f"hooks/{hook}/deliveries")[0]["id"]
    org.do("POST", f"hooks/{hook}/deliveries/{delivery}/attempts")
    org.do("DELETE", f"hooks/{hook}")
    log = org.log(f"hook={hook} actor:{org.owner.login}")
    assert [entry["action"][5:] for entry in log] == ["create", "update", "update", "ping", "redeliver", "delete"]
    assert [(entry["data"]["changed"], entry["data"].get("before")) for entry in log[1:3]] == [
        (["url"], None), (["url", "secret"], {"url": server.url})]
    assert log[4]["data"]["delivery"] == delivery and "-secret" not in str(log)


def test_codespace_is_not_called_a_workflow(org, packhouse):
    owner, name = org.owner, f"{org.login}/app"
    owner.registry().push_image(name, "v1", [b"layer"])
    org.do("POST", "repos", {"name": "shop"})
    org.do("PUT", "packages/container/app/visibility", {"visibility": "public"})
    for kind in "workflow", "codespace":
        token = owner.do("POST", f"repos/{org.login}/shop/{kind}-tokens", {})["token"]
        Registry(org.cluster.url(), owner.login, token).pull_image(name, "v1")
        ok(org.cluster.anonymous().call("DELETE", "/api/v3/installation/token",
                                        headers={"Authorization": f"Bearer {token}"}))
    assert [entry["codespace"] for entry in org.log("action:token.revoke")] == [False, True]
    owner.do("PATCH", f"orgs/{org.login}", {"max_token_lifetime": 365 * 86400})
    packhouse("login", org.cluster.url(), stdin=owner.token)
    assert "max_token_lifetime=365d" in packhouse("audit", "list", org.login)
    wait_for("pulls are missing", lambda: len(org.do("GET", "pull-records")["records"]) == 2)
    output = packhouse("package", "pulls", name)
    assert output.count("workflow of") == output.count(f"codespace of {org.login}/shop ({owner.login})") == 1
