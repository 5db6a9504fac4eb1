"""The previews of a pull policy, a deletion and a block, in a real browser."""

from harness.registry import digest_of, ok
from harness.reports import Organization

SHARES_CLUSTER = True


def test_previews_agree_with_results(cluster, web_program):
    org = Organization(cluster)
    many = [org.push("many", f"v{number}") for number in range(10)]
    org.hold("many", many[5], "production")
    strict = {"mode": "enforce", "workflows": [{"repository": "linked"}], "spare_running": False}
    excepted = [{"digest": digest_of(one), "reason": "reviewed"} for one in many]
    ok(org.owner.ask("PUT", f"{org.path}/policy", {**strict, "packages": ["many"]}), 200)
    ok(org.owner.ask("PUT", f"{org.package('many')}/policy", {**strict, "mode": "audit", "exceptions": excepted}), 200)
    for tag in "a1", "b1", "b2", "c1", None:
        org.push("app", tag)
    amd64, arm64 = (org.push("multi", None, architecture=name) for name in ("amd64", "arm64"))
    index = org.push_index("multi", "1", [amd64, arm64])
    web_program("previews", org.owner, org=org.login, version=org.version("multi", index).rsplit("/", 1)[1],
                index=digest_of(index))
    assert org.owner.registry().tags(f"{org.login}/app") == ["c1"]
    assert [one["digest"] for one in org.owner.get(f"{org.path}/policy/blocks")] == [digest_of(arm64)]
    ok(org.owner.registry().manifest(f"{org.login}/multi", digest_of(amd64)), 200)
