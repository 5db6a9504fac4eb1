"""Pages stay current after a change, after Back and while work is pending; the scenario is web/redraw.mjs."""

from harness.people import OWNER_SCOPES, Person

SHARES_CLUSTER = True


def test_pages_stay_current(cluster, web_program):
    owner = Person(cluster, OWNER_SCOPES)
    org = f"redraw-{owner.login}"
    cluster.new_organization(org, owner.login)
    for tag in "1.0.0", "2.0.0":
        owner.registry().push_image(f"{org}/app", tag, [tag.encode()])
    owner.do("POST", f"orgs/{org}/robots", {"name": "ci"})
    owner.do("POST", f"orgs/{org}/package-roles", {"robot": f"{org}+ci", "role": "read", "pattern": "*"})
    cluster.query("UPDATE account SET site_admin = true WHERE login = %s", owner.login)
    web_program("redraw", owner, org=org, token=owner.token)
