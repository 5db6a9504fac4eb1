"""The audit log and pull records in a real browser, after the accounts that they name were deleted."""

from harness.client import new_server  # noqa: F401
from harness.people import OWNER_SCOPES, Person, enroll
from harness.registry import Registry, ok
from harness.run import wait_for

SHARES_CLUSTER = True


def test_history_is_displayed_as_it_happened(cluster, web_program, server):
    owner, member = Person(cluster, (*OWNER_SCOPES, "repo")), cluster.new_user().login
    org = f"history-{owner.login}"
    cluster.new_organization(org, owner.login)
    path = f"orgs/{org}"
    enroll(cluster, org, member)
    owner.do("DELETE", f"{path}/members/{member}")
    ok(cluster.admin("DELETE", f"admin/users/{member}"))
    robot = owner.do("POST", f"{path}/robots", {"name": "r6"})["login"]
    owner.do("POST", f"{path}/package-roles", {"robot": robot, "role": "write"})
    token = owner.do("POST", f"{path}/robots/r6/tokens", {"note": "push", "scopes": ["write:packages"]})["token"]
    Registry(cluster.url(), robot, token).push_image(f"{org}/app", "v1", [b"layer"])
    owner.do("DELETE", f"{path}/robots/r6")
    hook = owner.do("POST", f"{path}/hooks", {"active": False, "config": {"url": server.url}})["id"]
    owner.do("PATCH", f"{path}/hooks/{hook}/config", {"url": f"https://{server.address}/in"})
    owner.do("PATCH", path, {"max_token_lifetime": 365 * 86400})
    owner.do("POST", f"{path}/repos", {"name": "shop"})
    owner.do("PUT", f"{path}/packages/container/app/access/codespaces/{org}/shop")
    token = owner.do("POST", f"repos/{org}/shop/codespace-tokens", {})["token"]
    Registry(cluster.url(), owner.login, token).pull_image(f"{org}/app", "v1")
    cluster.query("SELECT record(NULL, 'manifest.delete', p.namespace_id, p.id, %s) FROM package p "
                  "JOIN account a ON a.id = p.namespace_id WHERE login = %s", '{"tags": ["v0"], "rule": "old"}', org)
    wait_for("the pull is not recorded", lambda: owner.get(f"{path}/pull-records")["records"])
    web_program("audit", owner.user, org=org, member=member, hook=hook, receiver=server.address)
