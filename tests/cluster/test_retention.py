"""Retention rules are previewed, then applied by the keeper. tests/db/test_retention.c checks which images they
delete.
"""

import copy
import datetime
import json

import pytest

from harness.people import Person, enroll, invalid, refused
from harness.registry import INDEX, MANIFEST, descriptor, digest_of, ok
from harness.retention import make_older, run_rules

SHARES_CLUSTER = True
RULES = {
    "protect": ["latest"],
    "rules": [
        {"name": "pull requests", "tags": ["pr-*"], "keep": {"newest": 1, "pushed_within": "7d"}},
        {"name": "without a tag", "untagged": True, "keep": {"pushed_within": "3d"}},
    ],
}


@pytest.fixture(name="owner", scope="module")
def an_owner(cluster):
    return Person(cluster)


@pytest.fixture(name="org", scope="module")
def an_organization(cluster, owner):
    name = f"tidy-{owner.login}"
    cluster.new_organization(name, owner.login)
    return name


def in_days(days):
    return (datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days)).strftime("%Y-%m-%dT%H:%M:%SZ")


def test_rules_are_previewed_and_then_applied(cluster, owner, org):
    registry, name, path = owner.registry(), f"{org}/app", f"orgs/{org}/packages/container/app"
    images = {tag: registry.push_image(name, tag, [tag.encode() * 100])
              for tag in ("latest", "pr-1", "pr-2", "pr-3", "platform")}
    index = {"schemaVersion": 2, "mediaType": INDEX, "manifests": [descriptor(images["platform"], MANIFEST)]}
    ok(registry.put_manifest(name, "pr-4", json.dumps(index).encode(), INDEX), 201)
    ok(owner.ask("DELETE", f"{path}/tags/platform"), 204)

    assert ok(owner.ask("POST", f"orgs/{org}/retention/preview", RULES), 200).json()["images"] == []
    wish = {**RULES, "at": in_days(8), "kept": True}
    later = ok(owner.ask("POST", f"orgs/{org}/retention/preview", wish), 200).json()
    assert {" ".join(image["tags"]): image["reason"] for image in later["images"]} == {
        "latest": "protected", "pr-4": "newest", "pr-3": "rule", "pr-2": "rule", "pr-1": "rule"}
    [package] = later["packages"]
    assert (package["name"], package["deleted"], later["cursor"]) == ("app", 3, None)
    assert package["freed_size"] > 3 * 400

    assert ok(owner.ask("PUT", f"orgs/{org}/retention", RULES), 200).json()["rules"] == RULES["rules"]
    running = {"digests": [digest_of(images["pr-2"]), digest_of(b"none")]}
    assert ok(owner.ask("PUT", f"{path}/holds/prod", running), 200).json() == {"unknown": [digest_of(b"none")]}
    make_older(cluster, org, 8)
    run_rules(cluster, lambda: set(registry.tags(name)) == {"latest", "pr-2", "pr-4"})
    registry.pull_image(name, digest_of(images["platform"]))

    log = {" ".join(entry["data"]["tags"]): entry for entry in
           owner.get(f"orgs/{org}/audit-log?phrase=action:manifest.delete")}
    assert log["pr-3"]["actor"] is None and log["pr-3"]["data"]["rule"] == "pull requests"
    gone = [one["id"] for one in owner.get(f"{path}/versions?state=deleted")
            if one["metadata"]["container"]["tags"] == ["pr-3"]]
    ok(owner.ask("POST", f"{path}/versions/{gone[0]}/restore"), 204)
    # It is as old as before, and stays when the next one goes.
    ok(owner.ask("DELETE", f"{path}/holds/prod"), 204)
    run_rules(cluster, lambda: "pr-2" not in registry.tags(name))
    assert registry.pull_image(name, "pr-3")[0] == images["pr-3"]
    ok(owner.ask("PUT", f"orgs/{org}/retention", {"rules": []}), 200)


def test_update_keeps_omitted_fields(owner, org):
    path = f"orgs/{org}/retention"
    ok(owner.ask("PUT", path, {"fixed_tags": ["*.*.*"]}), 200)
    ok(owner.ask("PUT", path, RULES), 200)
    both = ok(owner.ask("PUT", path, {"minimum_age": "48h"}), 200).json()
    assert (both["fixed_tags"], both["rules"], both["minimum_age"]) == (["*.*.*"], RULES["rules"], "48h")
    ok(owner.ask("PUT", path, {"fixed_tags": [], "rules": []}), 200)


def test_long_preview_is_paginated(owner, org):
    registry, seen, cursor = owner.registry(), [], None
    for number in range(3):
        registry.push_image(f"{org}/page{number}", "x", [b"page"])
    rules = {"rules": [{"name": "all", "tags": ["*"], "keep": {"newest": 0}}], "kept": True}
    path = f"orgs/{org}/packages/container/page1/retention/preview"
    [only] = ok(owner.ask("POST", path, rules), 200).json()["images"]
    assert (only["package"], only["reason"], only["tag"]) == ("page1", "minimum_age", "x")
    for start in (None, "0.page0", f"{only['id']}.page1"):
        page = ok(owner.ask("POST", f"orgs/{org}/retention/preview", {**rules, "cursor": start}), 200).json()
        cursor = page["cursor"]
        seen.append([image["package"] for image in page["images"] if image["package"].startswith("page")])
    assert seen == [["page0", "page1", "page2"], ["page1", "page2"], ["page2"]] and cursor is None


def test_rule_changes_respect_token_scopes_and_limits(cluster, owner):
    """Rules delete images; and those of an account are about all of its packages."""
    pushes = Person(cluster, ("write:packages",))
    rules = {"rules": [{"name": "x", "tags": ["*"], "keep": {"newest": 0}}]}
    refused(pushes.ask("PUT", "user/retention", rules), 403, "delete:packages")
    ok(pushes.ask("PUT", "user/retention", {"protect": ["x"]}), 200)

    limits = [{"namespace": owner.login, "package": "one"}]
    wanted = {"scopes": ["write:packages", "delete:packages"], "note": "ci", "limits": limits}
    limited = copy.copy(owner)
    limited.token = ok(owner.ask("POST", "user/tokens", wanted), 201).json()["token"]
    hook = {"config": {"url": "http://127.0.0.1:1/"}}
    for method, path, body in (("GET", "retention", None), ("PUT", "retention", rules), ("GET", "storage", None),
                               ("POST", "retention/preview", rules), ("GET", "quota", None), ("POST", "hooks", hook),
                               ("GET", "hooks", None)):
        refused(limited.ask(method, f"user/{path}", body), 403, "limited to")


def test_rules_require_the_right_role(cluster, owner, org):
    member = Person(cluster)
    enroll(cluster, org, member.login)
    owner.registry().push_image(f"{org}/open", "x", [b"open"])
    path = f"orgs/{org}/packages/container/open"
    ok(owner.ask("PUT", f"{path}/visibility", {"visibility": "public"}), 200)
    refused(member.ask("POST", f"orgs/{org}/retention/preview", {}), 403)
    digests = {"digests": [digest_of(b"none")]}
    refused(Person(cluster).ask("PUT", f"{path}/holds/mine", digests), 403, "You need a role")
    for wrong in ({}, {"digests": ["x"]}, {**digests, "days": 91}):
        refused(owner.ask("PUT", f"{path}/holds/mine", wrong), 422)
    rule = {"name": "x", "tags": ["*"]}
    invalid(owner.ask("PUT", f"orgs/{org}/retention", {"rules": [rule]}), "rules[0].keep", "invalid")
    refused(owner.ask("PUT", f"orgs/{org}/retention", {"rule": []}), 422)
