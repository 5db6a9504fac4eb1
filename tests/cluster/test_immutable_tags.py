"""Immutable tags: the errors that clients receive when they try to move or delete one.

tests/db/test_immutable_tags.c covers every operation that could do so.
"""

import pytest

from harness.people import Person, enroll, invalid, refused
from harness.registry import digest_of, ok

SHARES_CLUSTER = True
NO_RULES = {"fixed_tags": [], "protect": [], "minimum_age": "24h", "rules": []}


@pytest.fixture(name="owner", scope="module")
def an_owner(cluster):
    return Person(cluster)


@pytest.fixture(name="org", scope="module")
def an_organization(cluster, owner):
    name = f"fixed-{owner.login}"
    cluster.new_organization(name, owner.login)
    return name


def denied(answer, *words):
    """The message that docker shows immediately, on one line."""
    [error] = ok(answer, 403).json()["errors"]
    assert error["code"] == "DENIED" and len(error["message"]) < 200
    assert all(word in error["message"] for word in words), error


def test_immutable_tag_cannot_be_moved_or_deleted(owner, org):
    name, path = f"{org}/app", f"orgs/{org}/packages/container/app"
    registry = owner.registry()
    first = registry.push_image(name, "1.0", [b"first"])
    second = registry.push_image(name, "latest", [b"second"])
    assert owner.get(f"{path}/tags/1.0")["fixed_by"] is None
    set_rules = ok(owner.ask("PUT", f"orgs/{org}/retention", {"fixed_tags": ["?.*"]}), 200).json()
    assert set_rules == {**NO_RULES, "fixed_tags": ["?.*"]}
    assert {tag["name"]: tag["fixed_by"] for tag in owner.get(f"{path}/tags")} == {"1.0": "?.*", "latest": None}

    denied(registry.put_manifest(name, "1.0", second), "1.0", "?.*", org)
    ok(registry.put_manifest(name, "1.0", first), 201)
    denied(registry.call("DELETE", f"/v2/{name}/manifests/1.0"), "1.0")
    denied(registry.call("DELETE", f"/v2/{name}/manifests/{digest_of(first)}"), "1.0")
    version = owner.get(f"{path}/tags/1.0")["version_id"]
    refused(owner.ask("PUT", f"{path}/tags/1.0", {"digest": digest_of(second)}), 403, "the tag 1.0 is immutable")
    for more in ("/tags/1.0", f"/versions/{version}", ""):
        refused(owner.ask("DELETE", path + more), 403, "the tag 1.0 is immutable under the rule ?.* of")
    for dry in (True, False):
        wanted = {"kinds": ["image"], "force": True, "dry_run": dry}
        said = ok(owner.ask("POST", f"{path}/versions/delete", wanted), 200).json()
        assert [(one["id"], one["reason"]) for one in said["refused"]] == [(version, "fixed_tag")]
        assert [one["name"] for one in said["deleted"]] == [digest_of(second)]
    ok(owner.ask("PUT", f"orgs/{org}/retention", {"fixed_tags": []}), 200)
    ok(owner.ask("DELETE", path), 204)


def test_setting_immutable_tags_requires_permission(cluster, owner, org):
    member = Person(cluster)
    enroll(cluster, org, member.login)
    refused(member.ask("PUT", f"orgs/{org}/retention", {"fixed_tags": ["x"]}), 403)
    assert member.get(f"orgs/{org}/retention") == NO_RULES
    member.registry().push_image(f"{org}/own", "x", [b"own"])
    path = f"orgs/{org}/packages/container/own"
    ok(member.ask("PUT", f"{path}/retention", {"fixed_tags": ["x"]}), 200)
    refused(owner.ask("DELETE", f"{path}/tags/x"), 403, "A package admin can change the rule")
    for wrong in (["a b"], [""], [7], ["*" * 9]):
        invalid(member.ask("PUT", f"{path}/retention", {"fixed_tags": wrong}), "fixed_tags", "invalid")
    refused(member.ask("PUT", f"{path}/retention", {"fixed_tags": [], "fixed_tag": ["x"]}), 422)
    ok(member.ask("PUT", "user/retention", {"fixed_tags": ["*"]}), 200)
    assert member.get("user/retention")["fixed_tags"] == ["*"]
