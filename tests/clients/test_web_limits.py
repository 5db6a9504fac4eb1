"""Restrictions, expiries, limits and delivery logs in an organization's settings; the scenario is web/limits.mjs."""

from harness.people import OWNER_SCOPES, Person
from harness.registry import ok

SHARES_CLUSTER = True


def test_settings_show_restrictions_limits_and_attempts(cluster, web_program):
    owner, former = Person(cluster, OWNER_SCOPES), Person(cluster, OWNER_SCOPES)
    org = f"limits-{owner.login}"
    cluster.new_organization(org, owner.login)
    owner.do("PUT", f"orgs/{org}/memberships/{former.login}", {"role": "admin"})
    former.do("POST", f"orgs/{org}/robots", {"name": "build"})
    former.do("POST", f"orgs/{org}/robots/build/tokens",
              {"note": "old", "scopes": ["write:packages"], "expires_at": "2099-01-01T00:00:00Z"})
    owner.do("POST", f"orgs/{org}/package-roles",
             {"robot": f"{org}+build", "role": "write", "pattern": f"./{org}/payments/settlement-service/*"})
    hook = owner.do("POST", f"orgs/{org}/hooks", {"active": False, "config": {"url": f"{cluster.url()}/hook"}})["id"]
    for image in "full:1", "full:2", "roomy:1":
        owner.registry().push_image(*f"{org}/{image}".split(":"), [image.encode()])
    ok(cluster.admin("PUT", f"orgs/{org}/quota", {"versions": 2}), 200)
    ended = owner.do("POST", "user/tokens", {"note": "ended", "scopes": ["read:packages"]})["id"]
    cluster.query("UPDATE token SET expires_at = now() - interval '2 days' WHERE id = %s", ended)
    # A message that has failed 51 times.
    [(message,)] = cluster.query("INSERT INTO hook_delivery (hook_id, package_id, event, payload, tries, next_at)"
                                 " VALUES (%s, 0, 'quota', '{}', 2, now() + '1 hour') RETURNING id", hook)
    cluster.query("SELECT hook_sent(%s, 500, 1, '{}', 'broken') FROM generate_series(1, 51)", message)
    cluster.query("UPDATE hook_delivery SET next_at = now() + '1 hour' WHERE id = %s", message)
    cluster.query("UPDATE hook SET rests_until = now(), look_at = now(), failures = 0 WHERE id = %s", hook)
    owner.do("PATCH", f"orgs/{org}/hooks/{hook}", {"active": True, "events": ["quota"]})
    web_program("limits", owner, org=org, former=former.login, hook=hook)
