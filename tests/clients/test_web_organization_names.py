"""The pages of organizations whose names no user could have, in a real browser."""

from harness.people import Person

SHARES_CLUSTER = True


def test_pages_are_below_orgs(cluster, web_program):
    owner, names = Person(cluster), ["packages", "team.web"]
    for name in names:
        cluster.new_organization(name, owner.login)
        owner.registry().push_image(f"{name}/app", "v1", [b"a layer"])
    retired = f"{owner.login}-retired"
    cluster.new_organization(retired, owner.login)
    owner.registry().push_image(f"{retired}/app", "v1", [b"a layer"])
    owner.do("PUT", f"orgs/{retired}/packages/container/app/visibility", {"visibility": "public"})
    cluster.query("UPDATE account SET site_admin = true WHERE login = %s", owner.login)
    web_program("organization_names", owner, names=names, retired=retired)
