"""The previews of a pull policy and of a bulk deletion agree with what then happens."""

import json

import pytest

from harness.client import new_shell  # noqa: F401
from harness.registry import digest_of, ok
from harness.reports import Organization
from harness.run import wait_for

SHARES_CLUSTER = True
STRICT = {"mode": "enforce", "workflows": [{"repository": "linked"}]}


@pytest.fixture
def org(cluster):
    return Organization(cluster)


def excepting(*manifests):
    return {**STRICT, "exceptions": [{"digest": digest_of(one), "reason": "reviewed"} for one in manifests]}


def preview(org, path, policy):
    """Maps each listed image to its action and to what else refuses it."""
    images = org.owner.do("POST", f"{path}/policy/preview", {"policy": policy})["images"]
    return {f"{one['package']}:{one['tags'][0]}": (one["action"], one["refused_by"]) for one in images}


def refused_pulls(org, *images):
    reader = org.owner.registry()
    return {image for image in images if reader.manifest(*f"{org.login}/{image}".split(":")).status_code == 403}


def test_policy_preview_names_the_other_policy_and_blocks(cluster, org, packhouse):
    both, own, blocked = (org.push("app", tag) for tag in ("both", "own", "blocked"))
    package, names = org.package("app"), ("app:both", "app:own", "app:blocked")
    ok(org.owner.ask("PUT", f"{org.path}/policy", excepting(both, blocked)), 200)
    org.owner.do("POST", f"{org.path}/policy/blocks", {"images": [digest_of(blocked)], "reason": "malware"})
    block = ("refuse", {"type": "block", "name": None})
    draft = excepting(both, own, blocked)
    expected = {"app:own": ("refuse", {"type": "owner", "name": org.login}), "app:blocked": block}
    assert preview(org, package, draft) == expected
    assert preview(org, package, {**STRICT, "mode": "audit"}) == {**expected, "app:both": ("warn", None)}
    packhouse("login", cluster.url(), stdin=org.owner.token)
    listed = packhouse.attempt("policy", "set", f"{org.login}/app", "--file", "-", "--dry-run", stdin=json.dumps(draft))
    assert f"policy of {org.login}: not pushed" in listed.stdout and "2 images would still be refused" in listed.stderr
    ok(org.owner.ask("PUT", f"{package}/policy", draft), 200)
    wait_for("the pulls differ from the preview", lambda: refused_pulls(org, *names) == set(expected))

    ok(org.owner.ask("PUT", f"{package}/policy", excepting(own, blocked)), 200)
    assert preview(org, org.path, draft) == {
        "app:both": ("refuse", {"type": "package", "name": f"{org.login}/app"}), "app:blocked": block}
    ok(org.owner.ask("PUT", f"{package}/policy", {**STRICT, "mode": "audit"}), 200)
    assert preview(org, org.path, draft) == {"app:blocked": block}


def test_policy_preview_covers_a_former_name(cluster, org):
    image = org.push("prod/app", "1")
    version = int(org.version("prod/app", image).rsplit("/", 1)[1])
    ok(org.owner.ask("POST", f"{org.package('prod/app')}/rename", {"name": "app"}), 200)
    policy = {**STRICT, "packages": ["prod/*"]}
    assert preview(org, org.path, policy) == {"prod/app:1": ("refuse", None)}
    ok(org.owner.ask("PUT", f"{org.path}/policy", policy), 200)
    assert refused_pulls(org, "app:1", "prod/app:1") == {"prod/app:1"}
    [(current, former)] = cluster.query(
        "SELECT pull_refusal_now(%s, id, 'app'), pull_refusal_now(%s, id, 'prod/app') FROM account WHERE login = %s",
        version, version, org.login)
    assert current is None and former.startswith(f"refused by the policy of {org.login}: not pushed")


def test_deletion_by_id_keeps_the_last_tagged_version_of_any_kind(org):
    ids = [int(org.version("app", org.push("app", tag)).rsplit("/", 1)[1]) for tag in "12"]

    def delete(**more):
        result = org.owner.do("POST", f"{org.package('app')}/versions/delete", {"ids": ids, **more})
        return [one["tags"] for one in result["deleted"]], [(one["tags"], one["reason"]) for one in result["refused"]]
    assert delete(dry_run=True) == ([["1"]], [(["2"], "last_tagged")])
    org.push("app", "next-arm64", architecture="arm64")  # a selection by conditions would not count it
    assert delete(dry_run=True) == delete() == ([["2"], ["1"]], [])
