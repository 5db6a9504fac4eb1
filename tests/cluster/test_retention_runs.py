"""An owner's runs of the retention rules: requesting, listing and undoing them, and who is named as the deleter."""

import datetime
import re

import pytest

from harness.client import new_shell  # noqa: F401
from harness.cluster import ROOT
from harness.manifests import Package
from harness.people import OWNER_SCOPES, Person, enroll, invalid, refused
from harness.registry import INDEX, manifest_of, ok
from harness.retention import RULE, make_older, push_old_builds, run_rules
from harness.run import wait_for

SHARES_CLUSTER = True

ALL_TAGS = ["latest", "v1", "v2"]


class Owner(Person):
    """A user, with packages in a new organization or else of their own."""

    def __init__(self, cluster, packages, organization=True):
        super().__init__(cluster, OWNER_SCOPES)
        self.cluster, self.namespace, self.path = cluster, self.login, "user"
        if organization:
            self.namespace = f"{self.login}-org"
            self.path = f"orgs/{self.namespace}"
            cluster.new_organization(self.namespace, self.login)
        self.runs = f"{self.path}/retention/runs"
        push_old_builds(cluster, self, self.namespace, packages)

    def package(self, name):
        return f"{self.path}/packages/container/{name}"

    def tags(self, name):
        return sorted(self.registry().tags(f"{self.namespace}/{name}"))

    def finished(self):
        wait_for("the run has not finished",
                 lambda: {run["state"] for run in self.get(self.runs)["runs"]} == {"finished"})
        return next(run for run in self.get(self.runs)["runs"] if run["images"] > 0)

    def clean_up(self):
        self.do("PUT", f"{self.path}/retention", {"rules": [RULE]})
        ok(self.ask("POST", self.runs), 202)
        return self.finished()

    def undo(self, run, **body):
        return self.do("POST", f"{self.runs}/{run['id']}/restore", body)


def from_now(time):
    return datetime.datetime.fromisoformat(time) - datetime.datetime.now(datetime.UTC)


@pytest.fixture(autouse=True)
def no_round_is_due(cluster):
    wait_for("a round is under way", lambda: cluster.query(
        "UPDATE retention_place SET began_at = now() WHERE account_id IS NULL RETURNING 1"))


def test_requested_run_is_undone_in_all_packages(cluster):
    owner, bystander = Owner(cluster, ["api", "app"]), Owner(cluster, ["app"], organization=False)
    assert owner.get(owner.runs) == {"next_run_at": None, "runs": []}
    refused(owner.ask("POST", owner.runs), 409, "Save a rule first")
    bystander.do("PUT", "user/retention", {"rules": [RULE]})
    run = owner.clean_up()
    assert (run["images"], run["packages"], run["requested_by"]["login"]) == (4, 2, owner.login)
    assert from_now(owner.get(owner.runs)["next_run_at"]) > datetime.timedelta(minutes=30)
    assert (owner.tags("api"), bystander.tags("app")) == (["latest"], ALL_TAGS)
    refused(bystander.ask("POST", f"{bystander.runs}/{run['id']}/restore", {}), 404, "no such run")
    invalid(owner.ask("POST", f"{owner.runs}/{run['id']}/restore", {"cursor": "1.x"}), "cursor", "invalid")

    plan = owner.undo(run, dry_run=True)
    assert [(one["package"], *one["tags"]) for one in plan["images"]] == [
        ("api", "v1"), ("api", "v2"), ("app", "v1"), ("app", "v2")]
    assert round(from_now(plan["exempt_until"]) / datetime.timedelta(days=1)) == 7 and owner.tags("api") == ["latest"]
    cursor = f"{owner.get(owner.package('app'))['id']}.{plan['images'][2]['id']}"
    assert owner.undo(run, cursor=cursor)["images"] == plan["images"][3:]
    owner.do("POST", f"{owner.package('api')}/versions/{plan['images'][0]['id']}/restore")
    assert owner.finished()["restored"] == 2
    assert owner.undo(run)["images"] == plan["images"][1:3]
    assert owner.tags("api") == owner.tags("app") == ALL_TAGS

    # A repeated undo does not reverse a later deletion.
    owner.do("DELETE", f"{owner.package('api')}/versions/{plan['images'][0]['id']}")
    assert owner.undo(run) == {"images": [], "refused": [], "exempt_until": None, "dry_run": False, "cursor": None}
    deleted, = owner.get(f"{owner.package('api')}/versions?state=deleted")
    assert (deleted["deleted_by"]["login"], deleted["deleted_by_rule"]) == (owner.login, None)


def test_undo_restores_platforms_and_signatures(cluster):
    package, runs = Package(cluster), "user/retention/runs"
    owner = package.owner
    package.sign(package.put(INDEX, "v1", manifests=[package.image(), package.image("v1-arm64")]))
    before = package.versions()
    make_older(cluster, owner.login, 3)
    owner.do("PUT", "user/retention", {"rules": [RULE]})
    run = owner.do("POST", runs)
    wait_for("the run has not finished", lambda: owner.get(runs)["runs"][0]["state"] == "finished")
    assert len(package.versions()) == 1
    assert len(owner.do("POST", f"{runs}/{run['id']}/restore", {})["images"]) == 2
    assert package.versions() == before


def test_undo_says_what_it_cannot_restore(cluster):
    owner = Owner(cluster, ["deleted", "full", "moved", "purged", "pushed"])
    run = owner.clean_up()
    owner.do("DELETE", owner.package("deleted"))
    owner.do("PUT", f"{owner.package('full')}/quota", {"versions": 1})
    owner.do("POST", f"{owner.package('moved')}/transfer", {"new_owner": owner.login})
    owner.do("POST", f"{owner.package('purged')}/versions/purge", {"all": True})
    pushed = f"{owner.namespace}/pushed"
    owner.registry().push_image(pushed, "v2", [f"{pushed}:v1".encode()])
    owner.do("PUT", f"{owner.path}/retention", {"rules": []})
    result = owner.undo(run)
    assert {(one["package"], one["reason"]) for one in result["refused"]} == {
        ("deleted", "package_deleted"), ("full", "quota"), (None, "transferred"), ("purged", "purged"),
        ("pushed", "pushed_again")}
    assert [one["tags_in_use"] for one in result["images"]] == [["v2"]] and result["exempt_until"] is None

    owner.do("POST", f"{owner.package('deleted')}/restore")
    owner.do("PUT", f"{owner.package('full')}/quota", {"versions": 10})
    assert len(owner.undo(run)["refused"]) == 5
    assert owner.tags("deleted") == owner.tags("full") == ALL_TAGS


def test_scheduled_run_of_a_package_rule_is_listed_until_it_expires(cluster):
    owner = Owner(cluster, ["app"], organization=False)
    package = owner.package("app")
    owner.do("PUT", f"{package}/retention", {"rules": [RULE]})
    run_rules(cluster, lambda: owner.tags("app") == ["latest"])
    run = owner.finished()
    assert (run["scheduled"], run["images"]) == (True, 2)
    # The previous release stored the rule only in the audit log.
    cluster.query("UPDATE manifest SET deletion_rule = NULL WHERE package_id = %s AND deleted_tags = '{v2}'",
                  owner.get(package)["id"])
    script = (ROOT / "metadb/schema/changes/0711_deletion_rules.sql").read_text()
    for statement, in cluster.query(script.replace("%", "%%")):
        cluster.query(statement)
    assert {(one["deleted_by"], one["deleted_by_rule"])
            for one in owner.get(f"{package}/versions?state=deleted")} == {(None, RULE["name"])}
    assert [(one["id"], one["rules"]) for one in owner.get(f"{package}/versions/deletion-runs")] == [
        (run["id"], [RULE["name"]])]
    assert "by the retention rule 'old builds'" in owner.registry().manifest(f"{owner.login}/app", "v1").text

    for _ in range(2):
        last = owner.get(owner.runs)["runs"][0]["id"]
        run_rules(cluster, lambda: owner.get(owner.runs)["runs"][0]["id"] != last)
    assert [one["images"] for one in owner.get(owner.runs)["runs"]] == [0, 2]
    account = owner.get("user")["id"]
    cluster.query("UPDATE retention_run SET started_at = now() - interval '32 days' "
                  "WHERE account_id = %s AND images > 0 RETURNING 1", account)
    run_rules(cluster, lambda: len(owner.get(owner.runs)["runs"]) == 1)
    assert cluster.query("SELECT 1 FROM retention_run_image WHERE account_id = %s", account) == []


@pytest.mark.large
def test_undo_of_a_large_run_has_pages(cluster):
    owner = Owner(cluster, ["app"])
    registry, name = owner.registry(), f"{owner.namespace}/app"
    registry.push_blob(name, b"{}")
    for tag in (f"v{number}" for number in range(3, 502)):
        ok(registry.put_manifest(name, tag, manifest_of(b"{}", [], annotations={"tag": tag})), 201)
    make_older(cluster, owner.namespace, 3)
    run, cursor, sizes = owner.clean_up(), None, []
    while cursor or not sizes:
        page = owner.undo(run, cursor=cursor)
        cursor = page["cursor"]
        sizes.append(len(page["images"]))
    assert sum(sizes) == 501 and max(sizes) <= 500 and owner.finished()["restored"] == 501


def test_runs_need_an_owner_and_the_scopes(cluster):
    owner, member = Owner(cluster, ["app"]), Person(cluster, OWNER_SCOPES)
    enroll(cluster, owner.namespace, member.login, "member")
    undo = f"{owner.runs}/{owner.clean_up()['id']}/restore"
    for method, path in (("GET", owner.runs), ("POST", owner.runs), ("POST", undo)):
        refused(member.ask(method, path), 403, "must be an owner")
    owner.token = cluster.new_token(owner.login, ["admin:org", "read:packages"])
    refused(owner.ask("POST", owner.runs), 403, "delete:packages")
    refused(owner.ask("POST", undo), 403, "write:packages")


def test_client_runs_lists_and_undoes(cluster, packhouse):
    owner = Owner(cluster, ["api", "app"])
    org = owner.namespace
    packhouse("login", cluster.url(), stdin=owner.token)
    owner.do("PUT", f"{owner.path}/retention", {"rules": [RULE]})
    assert "will delete 4 images now" in packhouse("retention", "run", org, "--dry-run")
    assert packhouse.json("retention", "runs", org) == []
    assert "deleted 4 images in 2 packages" in packhouse("retention", "run", org, "--wait", "--yes")
    assert re.search(r"Last run: .* deleted 4 images in 2 packages\nNext run: ", packhouse("retention", "show", org))
    assert "rule old builds" in packhouse("version", "list", f"{org}/app", "--deleted")
    assert "rule old builds" in packhouse("version", "deletions", f"{org}/app")
    owner.do("POST", f"{owner.package('api')}/versions/purge", {"tags": ["v1"]})
    done = packhouse.attempt("retention", "undo", org, packhouse.json("retention", "runs", org)[0]["id"], "--yes")
    assert done.returncode == 1 and "1 image could not be restored" in done.stderr
    assert "can delete these images again after" in done.stderr and "restored 3 images" in done.stdout
    assert owner.tags("app") == ALL_TAGS
