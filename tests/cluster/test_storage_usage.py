"""The storage usage of packages, organizations and users in the REST API."""

import json

import pytest

from harness.people import Person, enroll, refused
from harness.registry import ok, random_bytes
from harness.run import wait_for

SHARES_CLUSTER = True

COMMON, OWN = random_bytes(30000, seed="common"), random_bytes(5000, seed="own")


@pytest.fixture(name="owner", scope="module")
def an_owner(cluster):
    return Person(cluster)


@pytest.fixture(name="org", scope="module")
def an_organization(cluster, owner):
    name = f"used-{owner.login}"
    cluster.new_organization(name, owner.login)
    return name


def until(person, path, **wanted):
    """The keeper adds up in the background."""
    wait_for(f"{path} does not report {wanted}", lambda: wanted.items() <= person.get(path).items())


def push(person, name, layers):
    """Bytes of its config."""
    return json.loads(person.registry().push_image(name, "1", layers))["config"]["size"]


def test_each_layer_counts_once(cluster, owner, org):
    one = push(owner, f"{org}/one", [COMMON, OWN]) + len(OWN)
    two = push(owner, f"{org}/two", [COMMON])
    packages = f"orgs/{org}/packages/container"
    until(owner, f"{packages}/one/storage", size=one + len(COMMON), unique_size=one, shared_size=len(COMMON),
          deleted_size=0, complete=True)
    [version] = owner.get(f"{packages}/one/versions")
    said = owner.get(f"{packages}/one/versions/{version['id']}/storage")
    assert (said["unique_size"], said["shared_size"]) == (one, len(COMMON))
    # Shared sizes reveal information about other packages.
    until(owner, f"orgs/{org}/storage", size=one + two + len(COMMON), deleted_size=0, unique_size=None)
    assert ok(cluster.admin("GET", f"orgs/{org}/storage"), 200).json()["unique_size"] > 0
    whole = ok(cluster.admin("GET", "manage/v1/storage?include=packages"), 200).json()["packages"]
    assert whole["size"] >= one + two + len(COMMON)

    listed = owner.get(f"orgs/{org}/storage?include=packages")["packages"]
    assert [(package["name"], package["size"]) for package in listed] == [
        ("one", one + len(COMMON)), ("two", two + len(COMMON))]
    ok(owner.ask("DELETE", f"{packages}/two"), 204)
    until(owner, f"orgs/{org}/storage", size=one + len(COMMON), deleted_size=two)
    until(owner, f"{packages}/one/storage", size=one + len(COMMON))
    ok(owner.ask("POST", f"{packages}/two/restore"), 204)
    until(owner, f"orgs/{org}/storage", size=one + two + len(COMMON), deleted_size=0)


def test_only_owners_see_the_size_shared_with_other_packages(cluster, owner, org):
    """An admin of one package could find out what is in private ones by pushing guesses."""
    member = Person(cluster)
    enroll(cluster, org, member.login)
    push(owner, f"{org}/secret", [COMMON])
    size = push(member, f"{org}/guess", [COMMON])
    until(member, f"orgs/{org}/packages/container/guess/storage", size=size + len(COMMON), unique_size=None,
          shared_size=None)
    refused(member.ask("GET", f"orgs/{org}/storage"), 403)
    until(member, "user/storage", size=0, deleted_size=0)


def test_site_admins_see_who_uses_the_storage(cluster, owner):
    prefix = f"rank-{owner.login}"
    for name in "abc":
        cluster.new_organization(f"{prefix}-{name}", owner.login)
    large = push(owner, f"{prefix}-b/app", [random_bytes(5000)]) + 5000
    for name in ("one", "two"):
        push(owner, f"{prefix}-c/{name}", [b"small"])
    ok(cluster.admin("PUT", f"orgs/{prefix}-b/quota", {"size": 1000}), 200)
    until(owner, f"orgs/{prefix}-b/storage", size=large)

    def listed(query):
        return ok(cluster.admin("GET", f"admin/accounts?q={prefix.upper()}&{query}"), 200).json()

    for query, order in (("", "abc"), ("sort=packages", "cba"), ("sort=quota", "bac"), ("sort=created", "cba"),
                         ("type=user", ""), ("type=organization&sort=members&per_page=2&page=2", "c")):
        assert "".join(account["login"][-1] for account in listed(query)) == order, query
    first = listed("sort=size")[0]
    assert (first["size"], first["quota_size"], first["packages"], first["members"]) == (large, 1000, 1, 1)
    assert first["quota_used"] >= large
    storage = ok(cluster.admin("GET", "manage/v1/storage?include=accounts"), 200).json()
    sizes = [account["size"] for account in storage["accounts"]]
    assert sizes == sorted(sizes, reverse=True) and sizes[0] >= large
    ok(cluster.admin("GET", "admin/accounts?sort=largest"), 422)
