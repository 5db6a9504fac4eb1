"""The client's retention commands: summaries, warnings and validation errors."""

import json
import re

import pytest

from harness.client import push, tags_of
from harness.client import logged_in_owner, new_server, new_shell  # noqa: F401
from harness.manifests import Package
from harness.mock import body_of, send
from harness.problems import wait_for_problem
from harness.registry import ok
from harness.retention import make_older, run_rules
from harness.run import wait_for

SHARES_CLUSTER = True

pytestmark = pytest.mark.slow


def test_retention_marks_the_images_that_are_already_due(packhouse, server):
    path = "/api/v3/users/ada/packages/container/app/retention"
    due, young = ({"id": number, "tags": [tag], "deleted": True} for number, tag in enumerate(("due", "young")))
    respond = server.answer

    def answer(request):
        if request.path == f"{path}/preview":
            send(request, 200, {"images": [due, young] if "at" in json.loads(body_of(request)) else [due]})
        else:
            respond(request)

    server.answer = answer
    plan = packhouse("retention", "set", "ada/app", "--minimum-age", "2d", "--dry-run", PACKHOUSE_URL=server.url,
                     PACKHOUSE_TOKEN="token")
    assert re.findall(r"(\w+) +delete (\w+)$", plan, flags=re.M) == [("due", "now"), ("young", "later")]


def test_retention_uses_the_minimum_age_that_applies(packhouse, owner):
    package, rule = f"{owner.org}/app", ("prs", "--tag", "pr-*", "--keep", "0")
    for tag in ("pr-1", "stable"):
        push(owner, package, tag)
    shown = packhouse("retention", "show", package)
    assert re.search(r"^Minimum age: +1 day$", shown, flags=re.M) and "also apply" not in shown
    packhouse("retention", "set", owner.org, "--minimum-age", "1h", "--yes")
    assert re.search(r"^Minimum age: +1 hour \(set by", packhouse("retention", "show", package), flags=re.M)

    packhouse("retention", "set", owner.org, "--minimum-age", "30d", "--yes")
    plan = packhouse("retention", "add", package, *rule, "--dry-run")
    assert re.search(r"pr-1 +delete later", plan) and "minimum age of 30 days (set by the namespace)." in plan
    assert re.search(r"^Minimum age: +30 days ", packhouse("retention", "show", package), flags=re.M)

    packhouse("retention", "set", package, "--immutable", "v*", "--yes")
    packhouse("retention", "set", owner.org, "--minimum-age", "0s", "--yes")
    plan = packhouse("retention", "add", owner.org, *rule, "--yes")
    assert re.search(r"pr-1 +delete later", plan) and "minimum age of 1 day (set by a package)." in plan
    assert f"The settings of {owner.org} also apply (1 rule," in packhouse("retention", "show", package)


def test_images_that_are_kept_for_their_other_tags_are_explained(packhouse, owner):
    package = f"{owner.org}/app"
    for tag in ("pr-1", "pr-2", "pr-3", "stable"):
        push(owner, package, tag)
    for number in (1, 2):
        packhouse("tag", "set", package, f"sha-{number}", f"pr-{number}")
    explanation = "2 images match, but are kept because they have other tags, such as sha-2."
    prune = ("version", "prune", package, "--tag", "pr-*", "--dry-run")
    assert explanation in packhouse.attempt(*prune).stderr
    for more in (("--tag", "sha-*"), ("--older-than", "1d")):
        assert "other tags" not in packhouse.attempt(*prune, *more).stderr
    added = packhouse.attempt("retention", "add", package, "prs", "--tag", "pr-*", "--keep", "1", "--yes")
    assert explanation in added.stderr
    preview = packhouse("api", f"orgs/{owner.org}/retention/preview", "--method", "POST", "--data", "{}")
    assert json.loads(preview)["packages"][0]["kept_matches"] == {"minimum_age": 1}


def test_retention_set_names_the_patterns_that_it_removes(packhouse, owner):
    change = ("retention", "set", owner.org)
    packhouse(*change, "--immutable", "v*", "--immutable", "r*", "--protect", "latest", "--yes")
    assert "no longer" not in packhouse(*change, "--minimum-age", "2d", "--dry-run")
    warning = packhouse.error(*change, "--immutable", "r*", "--no-protect")
    assert "removed from the immutable tags: v*." in warning and "removed from the protected tags: latest." in warning
    stored = packhouse.json(*change, "--no-immutable", "--yes")
    assert (stored["fixed_tags"], stored["protect"]) == ([], ["latest"])
    assert "added to the protected tags: new." in packhouse.error(*change, "--protect", "latest", "--protect", "new")


def test_retention_add_names_the_rule_that_it_replaces(packhouse, owner):
    add = ("retention", "add", owner.org, "prs", "--tag", "pr-*")
    assert "replaced" not in packhouse(*add, "--keep", "1", "--yes")
    summary = packhouse(*add, "--pushed-within", "30d", "--dry-run")
    assert "rule prs (tags: pr-*; keep: newest=1) will be replaced" in summary and "preview --in" in summary
    assert "add --in" in packhouse.attempt("retention", "preview", owner.org).stderr

    from_file = ("retention", "set", owner.org, "--file", "-", "--yes")
    assert "standard input contains no settings" in packhouse.error(*from_file, stdin="{}")
    rule = {"name": "x", "tags": ["x*"], "untagged": True, "kinds": ["image"], "keep": {"newest": 3}}
    summary = packhouse(*from_file, stdin=json.dumps({"rules": [rule]}))
    assert "rule prs (tags: pr-*; keep: newest=1) will be removed" in summary
    summary = packhouse("retention", "remove", owner.org, "x", "--dry-run")
    assert "rule x (tags: x*; untagged images; kinds: image; keep: newest=3) will be removed" in summary


def test_retention_shows_matches_before_saving(packhouse, owner):
    done = packhouse.attempt("retention", "add", owner.org, "r", "--tag", "*", "--package", "*", "--package", "!prdo/*",
                             "--keep", "1", "--dry-run")
    assert done.returncode == 0 and "warning: rules[0].packages: !prdo/* matches 0 stored packages" in done.stderr


def test_retention_spells_out_durations_and_warns_below_the_minimum_age(packhouse, owner):
    add = ("retention", "add", owner.org, "prs", "--tag", "pr-*", "--yes", "--pushed-within")
    assert "write three months as 90d" in packhouse.error(*add, "3 months")
    assert re.findall("warning: (.*)", packhouse.attempt(*add, "24h").stderr) == [
        "rules[0].tags: pr-* matches 0 stored tags"]
    done = packhouse.attempt(*add, "6m")
    assert "The new rule is prs (tags: pr-*; keep: pushed_within=6 minutes)" in done.stdout
    assert "is 6 minutes, which is less than the minimum age of 1 day" in done.stderr
    assert "pushed_within=6 minutes" in packhouse("retention", "show", owner.org)
    stored = packhouse.json("retention", "show", owner.org)
    assert (stored["minimum_age"], stored["rules"][0]["keep"]) == ("24h", {"pushed_within": "6m"})


def test_retention_warns_about_shadowed_rules(packhouse, owner):
    def is_shadowed(*selections):
        rules = [{"name": f"r{i}", "keep": {"newest": 1}, **one} for i, one in enumerate(selections)]
        done = packhouse.attempt("retention", "preview", owner.org, "--file", "-", stdin=json.dumps({"rules": rules}))
        assert done.returncode == 0, done.stderr
        return "will never apply" in done.stderr

    everything, images = {"tags": ["*"]}, {"tags": ["*"], "kinds": ["image"]}
    assert is_shadowed({"tags": ["a*"]}, {"untagged": True}, {"tags": ["a?", "ab*"], "untagged": True})
    assert is_shadowed({"tags": ["a?*"]}, {"tags": ["a?*"]})
    assert is_shadowed({**images, "kinds": ["index", "image"]}, images)
    assert not is_shadowed({"tags": ["a?"]}, {"tags": ["a*"]})
    assert not is_shadowed({"tags": ["a*"]}, {"tags": ["a1", "b1"]})
    assert not is_shadowed(everything, {**everything, "untagged": True})
    assert not is_shadowed(images, everything)
    assert not is_shadowed(images, {**images, "kinds": ["index", "image"]})
    assert not is_shadowed({**everything, "keep": {"newest": 1, "order": "version"}}, everything)

    packhouse("retention", "add", owner.org, "prs", "--tag", "pr-*", "--keep", "1", "--yes")
    assert "the rule first will never apply, because earlier rules (prs) match" in packhouse.error(
        "retention", "add", owner.org, "first", "--tag", "pr-1", "--keep", "5")


def test_retention_errors_name_the_option_and_the_value(packhouse, owner):
    add, change = ("add", owner.org, "new", "--untagged", "--keep", "1"), ("set", owner.org)
    packhouse("retention", "add", owner.org, "old", "--tag", "pr-*", "--keep", "1", "--yes")
    for words, option, value in ((add, "--pushed-within", "14"), (add, "--pulled-within", "3M"), (add, "--tag", "a b"),
                                 (add, "--keep", 2000000), (change, "--immutable", "v[0-9]*"),
                                 (change, "--protect", "a,b"), (change, "--minimum-age", "2 dys")):
        error = packhouse.error("retention", *words, option, value)
        assert error.startswith(f"packhouse: {option} must be ") and f"; got {json.dumps(value)} " in error, error

    from_file = ("retention", *change, "--file", "-")
    assert "packhouse: protect: " in packhouse.error(*from_file, stdin='{"protect": ["a b"]}')
    for field in ("protected", "base", "at"):
        assert f"unknown field {field}; valid fields: rules, protect, minimum_age, fixed_tags," in packhouse.error(
            *from_file, stdin=json.dumps({field: []}))


def test_a_silent_site_pauses_deletion_by_last_pull(cluster, packhouse, owner):
    package = f"{owner.org}/app"
    for tag in ("commit", "pr", "stable"):
        push(owner, package, tag)
    make_older(cluster, owner.org, 9)
    cluster.query("INSERT INTO second_site (name, reported_at, lag_ms) VALUES ('a/b', '2020-01-01Z', 7000)")
    try:
        plan = packhouse.attempt("retention", "add", package, "used", "--tag=commit", "--pushed-within=7d", "--yes")
        assert "paused until a silent second site" in plan.stderr and re.search("commit +delete later", plan.stdout)
        assert "paused until" in packhouse.attempt("retention", "show", package).stderr
        images = packhouse.json("retention", "preview", package, "--kept")
        reasons = {image["tags"][0]: image["reason"] for image in images}
        assert reasons == {"commit": "paused", "pr": "no_rule", "stable": "no_rule"}
        pruned = packhouse.attempt("version", "prune", package, "--tag=pr", "--yes")
        assert "paused until" in pruned.stderr and re.search("paused.*nothing to delete", pruned.stdout, flags=re.S)
        assert "delete" in packhouse("version", "prune", package, "--tag=pr", "--ignore-pulls", "--dry-run").split()

        packhouse("retention", "add", package, "prs", "--tag=pr", "--pushed-within=7d", "--pulled-within=0s", "--yes")
        run_rules(cluster, lambda: "pr" not in tags_of(packhouse, package))
        assert "commit" in tags_of(packhouse, package)

        packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
        assert re.search(r"^a/b +silent +2020-01-01T00:00:00Z +7s$", packhouse("site", "list"), flags=re.M)
        packhouse("site", "remove", "a/b", "--yes")
        assert "no site a/b" in packhouse.error("site", "remove", "a/b", "--yes")
    finally:
        cluster.query("DELETE FROM second_site")
    assert cluster.query("SELECT detail ->> 'site' FROM audit WHERE action = 'site.delete'") == [("a/b",)]
    run_rules(cluster, lambda: owner.registry().tags(package) == ["stable"])


def test_version_delete_respects_holds_and_revokes_signatures(packhouse, cluster):
    package = Package(cluster)
    image, token = package.image("v1"), {"PACKHOUSE_URL": cluster.url(), "PACKHOUSE_TOKEN": package.owner.token}
    signature = f"{package.name}@{package.refer(image)['digest']}"
    plan = ("version", "delete", f"{package.name}:v1", "--dry-run")
    assert "is held" not in packhouse.attempt(*plan, **token).stderr
    package.owner.ask("PUT", f"{package.path}/holds/prod", {"digests": [image["digest"]], "days": 1})
    assert "--force" in packhouse.error(*plan, **token)
    assert "is held: the cluster prod is running it" in packhouse.attempt(*plan, "--force", **token).stderr
    held = [image["digest"], package.image("v2")["digest"]]
    package.image("v3")
    package.owner.ask("PUT", f"{package.path}/holds/prod", {"digests": held, "days": 1})
    warnings = packhouse.attempt("version", "delete", package.name, "v1", "v3", *held, "--dry-run", "--force",
                                 **token).stderr
    assert sorted(re.findall(r"@(\S+) is held", warnings)) == sorted(held)

    done = packhouse.attempt("version", "delete", signature, "--yes", **token)
    assert "1 deferred, and still served" in done.stdout and "add --revoke" in done.stderr
    assert "nothing to delete" in packhouse("version", "delete", signature, "--force", "--yes", **token)
    assert "deferred" in packhouse("version", "list", package.name, "--deleted", **token)
    packhouse("version", "delete", signature, "--revoke", "--yes", **token)
    assert "deferred" not in packhouse("version", "list", package.name, "--deleted", **token)

    assert "--revoke" in packhouse.error("retention", "set", package.owner.login, "--protect-referrers", "off", **token)

    untagged = package.image()["digest"]
    package.owner.ask("PUT", f"{package.path}/holds/prod", {"digests": [untagged], "days": 1})
    output = packhouse("version", "delete", package.name, untagged, "--yes", **token)
    assert "keep until its hold ends" in output and f"deferred the deletion of {package.name}@" in output
    again = ("version", "delete", package.name, untagged, "--yes")
    assert "--force overrides a hold" in packhouse.attempt(*again, **token).stderr
    ok(package.registry.manifest(package.name, untagged), 200)
    assert "deleted 1 version of" in packhouse(*again, "--force", **token)
    ok(package.registry.manifest(package.name, untagged), 404)
    for command in (("tag", "delete", f"{package.name}:v2"), ("package", "delete", package.name)):
        assert "has a hold" in packhouse.error(*command, "--yes", **token)
        packhouse(*command, "--force", "--yes", **token)


def test_version_delete_reports_a_protection_before_the_last_tagged_version(packhouse, cluster):
    package = Package(cluster)
    token = {"PACKHOUSE_URL": cluster.url(), "PACKHOUSE_TOKEN": package.owner.token}
    tagged, untagged = package.image("latest")["digest"], package.image()["digest"]
    delete = ("version", "delete", package.name, "latest")
    package.owner.do("PUT", f"{package.path}/holds/prod", {"digests": [untagged]})
    assert re.search(f"{untagged} is held.*last tagged", packhouse.error(*delete, untagged, "--yes", **token), re.S)
    package.owner.do("PUT", f"{package.path}/holds/prod", {"digests": [tagged]})
    for option in ("--dry-run", "--yes"):
        assert re.search("has a hold.*Retention tab", packhouse.error(*delete, option, **token))
    plan = packhouse.attempt(*delete, "--with-parts", "--force", "--dry-run", **token)
    assert "is held" in plan.stderr and "frees" not in plan.stderr


def test_exclusions_and_package_patterns_survive_export_and_apply(packhouse, owner):
    file = packhouse.home / "registry.yaml"
    packhouse("retention", "set", owner.org, "--immutable", "prod/*:*", "--immutable", "!latest", "--yes")
    packhouse("retention", "add", owner.org, "ci", "--tag", "*", "--tag", "!main", "--package", "ci/*", "--keep", "5",
              "--yes")
    assert "never apply" not in packhouse.attempt("retention", "add", owner.org, "main", "--tag", "main", "--keep", "1",
                                                  "--dry-run").stderr
    states = []
    for _ in range(2):
        states.append((packhouse("export", owner.org), packhouse.json("retention", "show", owner.org)))
        packhouse("retention", "set", owner.org, "--protect-referrers", "on", "--no-immutable", "--yes")
    for exported, document in states:
        file.write_text(exported)
        packhouse("apply", file)
        assert packhouse.json("retention", "show", owner.org) == document
        assert document["rules"][0]["packages"] == ["ci/*"]


def test_operator_ends_the_pause_after_a_shutdown(cluster, packhouse):
    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    cluster.query("UPDATE clock SET seen_at = now() - interval '60 days'")
    try:
        wait_for_problem(cluster, "clock_jumped", "paused until")
        packhouse("problem", "fix", "clock_set_back")
        assert cluster.query("SELECT deletion_paused()") == [(True,)]
    finally:
        packhouse("problem", "fix", "clock_jumped")
    assert cluster.query("SELECT deletion_paused()") == [(False,)]
    wait_for("the pause is not logged", lambda: "pausing deletion" in cluster.log("metadb"))
