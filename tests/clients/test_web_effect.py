"""Confirmations show the effect that the server computes, and adding never lowers a role; see web/effect.mjs."""

import pytest

from harness.passwords import set_password
from harness.people import OWNER_SCOPES, Person, enroll

SHARES_CLUSTER = True


@pytest.mark.parametrize("part", ["main", pytest.param("rare", marks=pytest.mark.large)])
def test_confirmations_show_the_effect(cluster, web_program, part):
    owner, second, member = (Person(cluster, (*OWNER_SCOPES, "repo")) for _ in range(3))
    org = f"effect-{owner.login}"
    for name in org, f"{org}-other":
        cluster.new_organization(name, owner.login)
    enroll(cluster, org, second.login, "admin")
    enroll(cluster, org, member.login)
    for person in second, member:
        set_password(cluster, person.login, "correct horse battery")
    owner.do("POST", f"orgs/{org}/repos", {"name": "shop", "source_url": "git@git.example.org:forge/shop.git"})
    owner.do("POST", f"orgs/{org}/repos", {"name": "deploy"})
    owner.do("POST", f"orgs/{org}/teams", {"name": "devs", "privacy": "closed"})
    owner.do("POST", f"orgs/{org}/robots", {"name": "ci"})
    owner.do("POST", f"orgs/{org}/package-roles", {"robot": f"{org}+ci", "role": "write", "pattern": "web"})
    for name, tags in (f"{org}/app", 7), (f"{org}/linked", 1), (f"{member.login}/own", 1):
        for tag in range(tags):
            (member if name.endswith("own") else owner).registry().push_image(name, f"v{tag}", [b"a layer"])
    packages = f"orgs/{org}/packages/container"
    for path, body in {
        f"orgs/{org}/teams/devs/memberships/{second.login}": {"role": "maintainer"},
        f"orgs/{org}/teams/devs/repos/{org}/shop": {"permission": "push"},
        f"repos/{org}/shop/collaborators/{member.login}": {"permission": "maintain"},
        f"{packages}/app/access/teams/devs": {"role": "write"},
        f"{packages}/app/access/users/{member.login}": {"role": "admin"},
        f"{packages}/app/access/actions/{org}/shop": {"role": "admin"},
        f"{packages}/linked/repository": {"repository": f"{org}/shop"},
        f"{packages}/linked/access/inherit": {"inherit": True},
    }.items():
        owner.do("PUT", path, body)
    cluster.query("UPDATE account SET site_admin = true WHERE login = %s", owner.login)
    web_program("effect", owner, part=part, org=org, second=second.login, member=member.login, token=owner.token)
