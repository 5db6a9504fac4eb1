"""Exclusions and package patterns in retention settings, and mistaken patterns in every setting that has any."""

import functools
import random
import re

import pytest
import requests

from harness.bulk_model import list_matches
from harness.people import Person, enroll, invalid, refused
from harness.registry import MANIFEST, ok
from harness.retention import make_older, run_rules

SHARES_CLUSTER = True


class Organization:
    def __init__(self, cluster):
        self.owner = Person(cluster)
        self.login = f"org-{self.owner.login}"
        cluster.new_organization(self.login, self.owner.login)

    def path(self, package=None):
        return f"orgs/{self.login}" + (f"/packages/container/{package.replace('/', '%2F')}" if package else "")

    def push(self, package, *images):
        """Each image is its tags, separated by spaces."""
        registry, name = self.owner.registry(), f"{self.login}/{package}"
        for first, *others in map(str.split, images):
            manifest = registry.push_image(name, first, [first.encode()])
            for tag in others:
                ok(registry.put_manifest(name, tag, manifest, MANIFEST), 201)

    def put(self, package=None, **document):
        return self.owner.ask("PUT", f"{self.path(package)}/retention", document)

    def tags(self, package):
        return {tag["name"]: tag["fixed_by"] for tag in self.owner.get(f"{self.path(package)}/tags")}


@pytest.fixture(name="org")
def an_organization(cluster):
    return Organization(cluster)


def rule(*tags, **more):
    return {"name": "rule", "tags": tags, "keep": {"newest": 0}, **more}


def test_excluded_tag_is_mutable(org):
    ok(org.put(fixed_tags=["*", "!latest", "!cache:*"]), 200)
    org.push("app", "v1 latest", "v2 latest")
    org.push("cache", "v1", "v2 v1")
    ok(org.put("app", fixed_tags=["v*", "!v1"]), 200)
    assert org.tags("app") == {"latest": None, "v1": "*", "v2": "*"}
    assert org.owner.get(f"{org.path('app')}/versions")[0]["immutable_tags"] == ["v2"]
    for path in (f"{org.path('app')}/tags/v1", org.path("app")):
        refused(org.owner.ask("DELETE", path), 403, "the tag v1 is immutable")
    ok(org.owner.ask("DELETE", org.path("cache")), 204)


def test_keeper_spares_excluded_tags_and_packages(cluster, org):
    for package in ("app", "ci/base", "ci/web"):
        org.push(package, "pr-1", "pr-2 stable", "v1")
    make_older(cluster, org.login, 2)
    ok(org.put(protect=["ci/*:v*"], rules=[rule("*", "!stable", packages=["ci/*", "!ci/base"])]), 200)
    run_rules(cluster, lambda: "pr-1" not in org.tags("ci/web"))
    assert set(org.tags("ci/web")) == {"pr-2", "stable", "v1"}
    assert len(org.tags("app")) == len(org.tags("ci/base")) == 4


def test_random_documents_agree_with_the_model(org):
    dice, packages, images = random.Random(1), ("a_b", "a/b", "web"), ("v1", "v2 latest", "v_ pr-1", "pr-2")
    tags, names = ("*", "v?", "v_", "latest", "pr-*", "*1"), ("*", "a_b", "a*", "a?b", "web")
    qualified = tags * 3 + tuple(f"{name}:{tag}" for name in names for tag in tags)
    for package in packages:
        org.push(package, *images)

    def draw(choices):
        return [dice.choice(choices), *(dice.choice(("", "!")) + one for one in dice.sample(choices, 2))]

    def listed(patterns, package, tag):
        full = [one if ":" in one else "!" * one.startswith("!") + "*:" + one.lstrip("!") for one in patterns]
        return list_matches(full, f"{package}:{tag}")

    for _ in range(40):
        package, one = dice.choice(packages), rule(*draw(tags), packages=draw(names))
        field, reason = dice.choice((("fixed_tags", "fixed_tag"), ("protect", "protected")))
        lists = {None: draw(qualified), package: draw(tags[2:])}
        for target, patterns in lists.items():
            ok(org.put(target, **{"fixed_tags": [], "protect": [], field: patterns}), 200)
        guarded = {tag for tag in " ".join(images).split() if any(listed(p, package, tag) for p in lists.values())}
        assert {tag for tag, by in org.tags(package).items() if by} == (guarded if field == "fixed_tags" else set())
        trial = {"rules": [one], "kept": True, "at": "2100-01-01T00:00:00Z"}
        preview = ok(org.owner.ask("POST", f"{org.path()}/retention/preview", trial), 200).json()
        found = [image for image in preview["images"] if image["package"] == package]
        assert len(found) == len(images) * list_matches(one["packages"], package)
        for image in found:
            matches = all(list_matches(one["tags"], tag) for tag in image["tags"])
            expected = reason if guarded & set(image["tags"]) else "rule" if matches else "no_rule"
            assert image["reason"].replace("last_tagged", "rule") == expected, (lists, one, image)


def test_ambiguous_and_malformed_patterns_are_rejected(org):
    org.push("app", "v1")
    for patterns in (["!latest"], ["*", "!"], ["*", "!!a"], [":a"], ["a:"], ["A:b"], ["a:b:c"], ["a:!b"]):
        invalid(org.put(protect=patterns), "protect", "invalid")
    for patterns in ([], ["!app"], ["App"], [1], "app"):
        invalid(org.put(rules=[rule("*", packages=patterns)]), "rules[0].packages", "invalid")
    invalid(org.put(rules=[rule("!v1", untagged=True)]), "rules[0].tags", "invalid")
    invalid(org.put(rules=[rule("a", packages=["app"]), rule("b")]), "rules[1].name", "invalid")
    invalid(org.put("app", fixed_tags=["app:*"]), "fixed_tags", "invalid")
    invalid(org.put("app", rules=[rule("*", packages=["app"])]), "rules[0].packages", "invalid")
    invalid(org.owner.ask("POST", f"{org.path('app')}/versions/delete", {"tags": ["!v1"]}), "tags", "invalid")

    ok(org.put(rules=[rule("*", packages=["ci/*"])]), 200)
    invalid(org.put(rules=[rule("*")]), "rules", "invalid")
    ok(org.put(rules=[rule("*", packages=["*"])]), 200)
    ok(org.put(rules=[rule("*")]), 200)


def test_renamed_rule_cannot_lose_its_packages(org):
    other = rule("a", name="other")
    ok(org.put(rules=[other, rule("*", packages=["ci/*"])]), 200)
    for name in "renamed", "other":
        invalid(org.put(rules=[other, rule("*", name=name)]), "rules", "invalid")
    ok(org.put(rules=[other, rule("*", name="renamed", packages=["ci/*"])]), 200)
    ok(org.put(rules=[other]), 200)


def test_mistaken_package_patterns_get_a_correction(org):
    base = f"{org.login}/ci/base"
    for document, corrected in (({"fixed_tags": [f"{org.login}/prod/*:*"]}, "prod/*:*"),
                                ({"protect": [f"{base}:v*"]}, "ci/base:v*"),
                                ({"rules": [rule("*", packages=["*", f"!{base}"])]}, "!ci/base")):
        for response in org.put(**document), org.owner.ask("POST", f"{org.path()}/retention/preview", document):
            assert f"use {corrected}" in ok(response, 422).text
    org.push(base, "v1")
    invalid(org.put(protect=[f"{base}:v*"]), "protect", "invalid")
    ok(org.put(protect=[f"./{base}:v*"]), 200)
    ok(org.put(minimum_age="2d"), 200)


REMOTE = {"url": "https://upstream.invalid/vendor", "active": False}
EXCEPTION = {"vulnerability": "CVE-2021-1", "reason": "unused"}
# The method, the path, the field, what follows the package's pattern, and the body for a pattern.
SETTINGS = {
    "policy": ("PUT", "policy", "packages", "", lambda one: {"mode": "audit", "packages": [one]}),
    "exception": ("PUT", "policy", "exceptions[0].packages", "",
                  lambda one: {"mode": "audit", "exceptions": [{**EXCEPTION, "packages": [one]}]}),
    "protect": ("PUT", "retention", "protect", ":v*", lambda one: {"protect": [one]}),
    "fixed": ("PUT", "retention", "fixed_tags", ":v*", lambda one: {"fixed_tags": [one]}),
    "rule": ("PUT", "retention", "rules[0].packages", "", lambda one: {"rules": [rule("*", packages=[one])]}),
    "role": ("POST", "package-roles", "pattern", "", lambda one: {"team": "dev", "role": "read", "pattern": one}),
    "push": ("POST", "remotes", "packages", "", lambda one: {**REMOTE, "mode": "push", "packages": [one]}),
}


def api(cluster, method, path, body=None, token=None):
    return requests.request(method, f"{cluster.url()}/api/v3/{path}", json=body, timeout=120,
                            headers={"Authorization": f"Bearer {token}"})


def matches(org, path=None):
    return {one["pattern"]: one["matches"] for one in org.owner.get(f"{path or org.path()}/patterns")}


def reported(org):
    return [(one["pattern"], one["prefix"]) for one in org.owner.get("dashboard")["patterns"]]


@pytest.mark.parametrize("setting", SETTINGS)
def test_every_setting_refuses_mistaken_patterns_and_reports_stored_ones(cluster, org, setting):
    method, path, field, tag, body = SETTINGS[setting]
    org.owner.do("POST", f"{org.path()}/teams", {"name": "dev"})
    org.push("prod/app", "v1 v2 latest")
    org.push(f"{org.login}/tool", "v1")  # it changes neither the refusal nor the report
    good, bad = f"prod/*{tag}", f"{org.login}/prod/*{tag}"
    broad = f"{org.login}/*{tag}"

    def save(pattern):
        return org.owner.ask(method, f"{org.path()}/{path}", body(pattern))

    for pattern in bad, f"registry.example.org/{bad}", f"localhost/{bad}", f"registry.example.org/{good}":
        response = save(pattern)
        invalid(response, field, "invalid")
        assert f"use {good}, or write ./{pattern} " in response.text
    # The rest of these would select every package, or be refused too.
    for pattern in broad, f"asp.net/*{tag}", f"{org.login}/{bad}":
        text = ok(save(pattern), 422).text
        assert f"write ./{pattern} if you mean {org.login}/{pattern.removesuffix(tag)}" in text and "use " not in text
    for pattern in f"localhost:5000/{bad}", f"{org.login}/a b{tag}", f"{org.login}/{'*a' * 9}{tag}":
        assert not re.search(r"use |\./", ok(save(pattern), 422).json()["errors"][0]["message"])
    assert "Warning" not in ok(save(good), 200, 201).headers
    assert matches(org) == {good: 2 if tag else 1}

    saved = ok(save(f"./{bad}"), 200, 201)
    assert f"{bad} matches no stored" in saved.headers["Warning"] and "./" not in saved.text
    assert matches(org)[bad] == 0 and reported(org) == []
    # Without its confirmation, the pattern is what an earlier release has stored.
    cluster.query("DELETE FROM literal_pattern WHERE entry = %s", bad)
    assert reported(org) == [(bad, f"{org.login}/")]
    assert Person(cluster).get("dashboard")["patterns"] == []
    [(notices,)] = cluster.query("SELECT problems_of_account(a) FROM account a WHERE login = %s", org.login)
    assert [notice["code"] for notice in notices] == ["pattern_has_owner"]
    if path == "remotes":
        method, path = "PATCH", f"remotes/{saved.json()['id']}"
    ok(save(bad), 200)
    assert matches(org)[bad] == 0 and reported(org) == [(bad, f"{org.login}/")]
    assert org.owner.get(f"{org.path()}/patterns/literal") == [{"pattern": bad}]
    ok(save(f"./{bad}"), 200)
    assert reported(org) == []
    ok(save(f"./{broad}"), 200, 201)
    cluster.query("DELETE FROM literal_pattern WHERE entry = %s", broad)
    assert reported(org) == [(broad, f"{org.login}/")]


def test_tag_patterns_get_no_suggestion_that_would_be_refused(org):
    for document in {"rules": [rule(f"{org.login}/prod/web:v*")]}, {"protect": [f"{org.login}/prod/*"]}:
        assert "use " not in ok(org.put(**document), 422).json()["errors"][0]["message"]


def test_cache_patterns_omit_the_cache_and_upstream(cluster, org):
    login = f"hub-{org.login}"
    cache = {**REMOTE, "mode": "cache", "login": login, "delay": "3d"}
    for front in login, "upstream.invalid", "upstream.invalid/vendor", "vendor", f"{login}/upstream.invalid/vendor":
        for field, tag in ("delay_tags", ":latest"), ("packages", ""):
            response = cluster.admin("POST", "admin/remotes", {**cache, field: [f"{front}/tool{tag}"]})
            invalid(response, field, "invalid")
            assert f"use tool{tag}," in response.text
    created = ok(cluster.admin("POST", "admin/remotes", {**cache, "delay_tags": [f"./{login}/tool:latest"]}), 201)
    assert created.json()["delay_tags"] == [f"{login}/tool:latest"]
    [listed] = ok(cluster.admin("GET", f"orgs/{login}/patterns"), 200).json()
    assert listed["prefix"] is None
    invalid(cluster.admin("PUT", f"orgs/{login}/policy", {"mode": "audit", "packages": ["vendor/*"]}),
            "packages", "invalid")


def test_matches_are_shown_to_those_who_manage_the_setting(cluster, org):
    org.push("prod/app", "v1 v2")
    org.push("ci", "v3")
    ok(org.put(protect=["v*", "!v1"], rules=[rule("v?", packages=["ci"])]), 200)
    assert matches(org) == {"v*": 3, "!v1": 1, "v?": 1, "ci": 1}
    org.owner.do("PUT", f"{org.path('ci')}/retention", {"protect": ["v*", "V3"]})
    assert matches(org, org.path("ci")) == {"v*": 1, "V3": 0}
    assert ok(org.put("ci", protect=list("abcde")), 200).headers["Warning"].count("matches no") == 3
    member = Person(cluster)
    enroll(cluster, org.login, member.login)
    draft = {"protect": ["c*:v3", "c*:v4"]}
    # Nobody gets counts who could not list the same tags with a preview.
    narrow = cluster.new_token(org.owner.login, ["admin:org"])
    for ask, status in (member.ask, 403), (functools.partial(api, cluster, token=narrow), 403), (cluster.admin, 200):
        ok(ask("GET", f"{org.path()}/patterns"), status)
        counted = ok(ask("POST", f"{org.path()}/patterns/preview", {"setting": "retention", "document": draft}), status)
        listed = ok(ask("POST", f"{org.path()}/retention/preview", {**draft, "kept": True}), status).json()
    assert ["v3"] in [image["tags"] for image in listed["images"]]
    assert [one["matches"] for one in counted.json()] == [1, 0]
    assert all(one in listed["patterns"] for one in counted.json())
    assert "Warning" not in ok(api(cluster, "PUT", f"{org.path()}/policy", {"mode": "audit", "packages": ["x"]},
                                   narrow), 200).headers

    def preview(*packages):
        policy = {"mode": "audit", "packages": packages}
        return org.owner.ask("POST", f"{org.path()}/policy/preview", {"policy": policy})

    assert [one["matches"] for one in ok(preview("prod/*", "prd/*"), 200).json()["patterns"]] == [1, 0]
    assert "use prod/*" in ok(preview(f"{org.login}/prod/*"), 422).text
    for malformed in 7, None, {"packages": 1}, ["x"], "a/b\\", "./", "!", "%/:":
        for document in {"packages": [malformed]}, {"exceptions": malformed or 0}, {"exceptions": [malformed]}:
            ok(org.owner.ask("PUT", f"{org.path()}/policy", {"mode": "audit", **document}), 422)


def test_immutable_tags_survive_a_rename_and_a_transfer(cluster, org):
    admin = Person(cluster)
    enroll(cluster, org.login, admin.login)
    admin.registry().push_image(f"{org.login}/prod-a", "v1", [b"1"])
    org.push("prod-a", "latest")
    for document in ({"protect": ["prod-*:*"]}, {"protect": [], "rules": [rule("pr-*", packages=["*", "!prod-*"])]},
                     {"rules": [], "fixed_tags": ["prod-*:*", "!latest"]}):
        ok(org.put(**document), 200)
        refused(admin.ask("POST", f"{org.path('prod-a')}/rename", {"name": "dev"}), 403, "Only an owner")
    ok(admin.ask("POST", f"{org.path('prod-a')}/rename", {"name": "prod-b"}), 200)
    ok(org.owner.ask("POST", f"{org.path('prod-b')}/rename", {"name": "dev"}), 200)
    assert org.tags("dev") == {"v1": "prod-*:*", "latest": None}
    ok(org.owner.ask("POST", f"{org.path('dev')}/transfer", {"new_owner": org.owner.login}), 200, 202)
    refused(org.owner.ask("DELETE", "user/packages/container/dev/tags/v1"), 403, "immutable")
    ok(org.owner.ask("DELETE", "user/packages/container/dev/tags/latest"), 204)


def test_protected_tags_survive_a_rename_and_a_transfer(org):
    def protected(path):
        return org.owner.get(f"{path}/retention")["protect"]

    org.push("prod-a", "v1", "v2", "latest")
    ok(org.put(protect=["prod-*:v*", "!prod-*:v2", "latest", "unused"]), 200)
    ok(org.owner.ask("POST", f"{org.path('prod-a')}/rename", {"name": "prod-b"}), 200)
    assert protected(org.path("prod-b")) == []
    ok(org.owner.ask("POST", f"{org.path('prod-b')}/rename", {"name": "dev"}), 200)
    assert protected(org.path("dev")) == ["v*", "!v2"]
    ok(org.owner.ask("PUT", f"{org.path('dev')}/retention", {"minimum_age": "5m"}), 200)  # is stored in two forms
    ok(org.owner.ask("POST", f"{org.path('dev')}/transfer", {"new_owner": org.owner.login}), 200, 202)
    assert protected("user/packages/container/dev") == ["latest", "v*"]


def test_new_exclusion_requires_the_scope_to_delete(cluster, org):
    org.push("app", "v1")
    writer, path = Person(cluster, ["write:packages"]), f"{org.path('app')}/retention"
    enroll(cluster, org.login, writer.login, "admin")
    ok(org.put(rules=[rule("*")]), 200)
    for patterns, status in ((["*", "!a"], 200), (["*"], 200), (["*", "!a"], 403)):
        ok(writer.ask("PUT", path, {"protect": patterns}), status)
