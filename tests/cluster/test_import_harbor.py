"""`packhouse import` translates Harbor's configuration, never widens access, and verifies the result."""

import contextlib
import hashlib
import json
import os
import random
import re
import stat
import subprocess
import time

import pytest
import yaml

from harness.cluster import free_ports
from harness.harbor import PASSWORD, ROLES, Harbor
from harness.mock import Mock, body_of, send
from harness.registry import Registry, digest_of, manifest_of, ok, open_connection
from harness.run import SEED, Failed, run, wait_for
from harness.source_registry import virtual_sleep

SHARES_CLUSTER = True


class Site:
    """A Harbor with the project `.name`, and a client that imports from it."""

    def __init__(self, cluster, folder):
        self.cluster, self.folder = cluster, folder
        self.harbor = Harbor(port=free_ports(1))  # the records of imports name the address
        self.harbor.external_url = None
        self.name = "h" + hashlib.sha256(str(folder).encode()).hexdigest()[:8]
        self.project, self.app = self.harbor.add_project(self.name), f"{self.name}/app"
        self.file = folder / "harbor.yaml"
        self.owner = cluster.new_user(("write:packages", "admin:org"))
        self.program = cluster.build_dir / "deploy/client/packhouse-client"
        self.environment = {
            **os.environ, **virtual_sleep(cluster, folder / "pauses"), "PACKHOUSE_URL": cluster.url(),
            "PACKHOUSE_IMPORT_LOGIN": Harbor.LOGIN, "PACKHOUSE_CA": cluster.env.get("PACKHOUSE_CA", ""),
            "PACKHOUSE_TOKEN": cluster.env["PACKHOUSE_ADMIN_TOKEN"]}

    def client(self, *words):
        return run(self.program, *words, env=self.environment)

    def run(self, *options, path=""):
        return self.client("import", self.harbor.url + path, *options)

    def fail(self, *options, path=""):
        with pytest.raises(Failed) as failed:
            self.run(*options, path=path)
        return failed.value.output

    def verify(self, *options, path=""):
        """Returns the report, after checking that it agrees with the exit status."""
        done = subprocess.run([self.program, "import", self.harbor.url + path, "--verify", "--json", *options],
                              env=self.environment, capture_output=True, timeout=600, check=False)
        report = json.loads(done.stdout)
        assert report["passed"] == (done.returncode == 0)
        return report

    def acceptance(self, *options):
        """The option that a failed check prints."""
        return re.search(r"--accept-unchecked \S+", self.fail("--verify", *options))[0].split()

    def create(self, name=None):
        self.cluster.new_organization(name or self.name, self.owner.login)

    def translate(self, *options):
        """Returns the file's comments and organizations."""
        self.file.unlink(missing_ok=True)
        self.run("--write-config", self.file, *options)
        text = self.file.read_text(encoding="utf-8")
        return "\n".join(re.findall("^#.*", text, re.MULTILINE)), {
            name: fields for document in yaml.safe_load_all(text) if document
            for name, fields in document["organizations"].items()}

    def secrets(self):
        (self.folder / "robots.csv").write_text(self.harbor.robots_csv(), encoding="ascii")
        return "--robot-secrets", self.folder / "robots.csv"

    def call(self, method, path, body=None):
        return self.owner.registry().call(method, f"/api/v3/orgs/{self.name}{path}", json=body)

    def set_visibility(self, visibility):
        assert self.call("PUT", "/packages/container/app/visibility", {"visibility": visibility}).ok

    def status(self, reference, *login):
        return Registry(self.cluster.url(), *login).manifest(self.app, reference).status_code


@pytest.fixture(name="site")
def opened(cluster, tmp_path):
    site = Site(cluster, tmp_path)
    yield site
    site.harbor.close()


def test_file_has_the_configuration_and_comments_on_the_rest(cluster, site):
    harbor, name, boss = site.harbor, site.name, cluster.new_user().login
    site.project.public, site.project.quota = True, 1 << 30
    site.project.metadata |= {"auto_scan": "true"}
    harbor.set_member(name, boss, "projectAdmin")
    harbor.set_member(name, f"{name}-absent", "guest")
    harbor.add_robot(f"{name}+ci", {name: "pull push artifact:delete"})
    harbor.add_robot(name, {"*": "pull"})
    harbor.add_immutable_rule(name, "{v*,stable}", "prod/**")
    harbor.add_immutable_rule(name, "rc", "web-*")
    harbor.add_webhook(name, "deploy\u2028site_admins: [x]\n\uffff", "https://ci.example.org/a",
                       auth_header="Bearer s3", events=("PUSH_ARTIFACT", "PULL_ARTIFACT"))
    harbor.add_webhook(name, "chat", "https://chat.example.org/t0ken", type="slack")
    upstream = harbor.add_registry("hub", "https://hub.docker.com", "docker-hub", username="puller")["id"]
    harbor.add_project(f"{name}_cache", registry_id=upstream)
    harbor.add_replication("offsite", upstream)
    harbor.add_image(site.app, "1")

    comments, organizations = site.translate()
    for expected in ("auto_scan: true", "immutable tags rc in web-*, because", "PULL_ARTIFACT", "artifact:delete",
                     "replication rule", "login puller", "keeper.hook_networks",
                     f"user {name}-absent: no such user"):
        assert expected in comments
    assert "user admin" not in comments and not re.search("s3|t0ken", site.file.read_text(encoding="utf-8"))
    assert stat.S_IMODE(site.file.stat().st_mode) == 0o600 and not harbor.pulls
    assert "already exists" in site.fail("--write-config", site.file)
    assert organizations[name]["owners"] == [cluster.env["PACKHOUSE_ADMIN_LOGIN"], boss]
    assert organizations[f"{name}_cache"]["cache"] == {"url": "https://docker.io"}
    assert name in organizations["harbor-robots"]["robots"]
    ok(cluster.admin("GET", f"orgs/{name}"), 404)

    site.client("apply", site.file)
    exported = yaml.safe_load(site.client("export", name))["organizations"][name]
    assert exported["default_package_visibility"] == "public" and exported["quota"]["size"] == 1 << 30
    assert exported["retention"]["fixed_tags"] == ["prod/*:v*", "prod/*:stable"]
    assert {hook["config"]["format"]: hook["active"] for hook in exported["webhooks"]} == {
        "slack": False, "harbor": False}
    assert {"robot": f"{name}+ci", "role": "write"} in exported["package_roles"]
    output = site.run(*site.secrets())
    assert "--write-config" not in output and "not applied" not in output
    assert site.status("1", f"robot${name}", PASSWORD) == 200
    site.run("--verify")


def test_patterns_that_look_like_an_owner_or_a_host_are_imported(cluster, site):
    for first in site.name, "ghcr.io":
        site.harbor.add_immutable_rule(site.name, "v*", f"{first}/**")
    site.translate()
    site.client("apply", site.file)
    retention = ok(cluster.admin("GET", f"orgs/{site.name}/retention"), 200).json()
    assert retention["fixed_tags"] == [f"{site.name}/*:v*", "ghcr.io/*:v*"]
    site.harbor.add_project("quay.io")
    site.harbor.add_robot("quay.io+ci", {"quay.io": "pull"})
    site.create(shared := f"{site.name}-shared")
    site.run("--to", f"{shared}/quay.io", *site.secrets(), path="/quay.io")
    assert "quay.io/*" in site.client("role", "list", shared)


def test_import_adds_nothing_that_was_deleted_from_the_file(cluster, site):
    kept, dropped, later = (cluster.new_user() for _ in range(3))
    for user in (kept, dropped):
        site.harbor.set_member(site.name, user.login, "guest")
    site.harbor.add_image(site.app, "1")
    _, organizations = site.translate()
    organizations[site.name]["teams"][f"{site.name}-guests"]["members"].remove(dropped.login)
    site.file.write_text(json.dumps({"organizations": organizations}), encoding="ascii")
    site.client("apply", site.file)
    site.harbor.set_member(site.name, later.login, "guest")
    site.harbor.set_member(site.name, dropped.login, "developer")
    assert re.search(f"not applied: {dropped.login}", site.run())
    assert [site.status("1", user.login, user.token) for user in (kept, dropped, later)] == [200, 403, 200]

    ok(cluster.admin("DELETE", f"orgs/{site.name}/members/{kept.login}"), 204)
    comments, organizations = site.translate()
    assert f"removed here: {kept.login}" in comments and kept.login not in json.dumps(organizations)


@pytest.mark.parametrize("rules, expected", [
    ([("latestPushedK", 5, "pr-*"), ("nDaysSinceLastPush", 7, "pr-*"), ("always", None, "{v*,stable}")],
     {"protect": ["v*", "stable"], "rules": [{"name": "from Harbor", "tags": ["pr-*"], "packages": ["*"],
                                              "keep": {"newest": 5, "pushed_within": "7d"}}]}),
    ([("latestPushedK", 5), ("latestPushedK", 50, "v*")], "overlap"),
    ([("latestPushedK", 5, "**", "web*")], "no patterns"),
    ([("latestPushedK", 5), ("always", None, "!dev")], "no patterns"),
    ([("latestPushedK", 5)], "would not spare"),
    ([("latestPushedK", 5), ("nDaysSinceLastPull", 30)], "pull times"),
])
def test_retention_is_translated_only_if_it_deletes_no_more(site, rules, expected):
    for rule in rules:
        site.harbor.add_retention_rule(site.name, *rule)
    if expected == "would not spare":
        site.harbor.add_immutable_rule(site.name, "v[0-9]*")
    comments, organizations = site.translate()
    assert "retention" not in organizations[site.name]
    if isinstance(expected, str):
        assert "inactive retention" not in comments and comments.count(expected) == len(rules)
    else:
        assert json.loads(re.search("inactive retention.*?({.*)", comments)[1]) == expected
        site.create()
        owner = site.cluster.new_user(("write:packages", "delete:packages", "admin:org"))
        ok(site.cluster.admin("PUT", f"orgs/{site.name}/memberships/{owner.login}", {"role": "admin"}), 200)
        ok(owner.registry().call("PUT", f"/api/v3/orgs/{site.name}/retention", json=expected), 200)
        assert "inactive retention" not in site.run()


def test_dry_run_and_verification_pull_nothing(site):
    site.create()
    site.harbor.add_retention_rule(site.name, "latestPulledN", 3)
    site.harbor.add_index(site.app, "1")
    plan, = json.loads(site.run("--dry-run", "--json").splitlines()[-1])
    assert plan["new"] == 1 and plan["size"] > 0
    assert "depends on pull times" in site.run("--dry-run")
    assert re.search(f"{site.app}:1 +is missing", site.fail("--verify"))
    assert not site.harbor.pulls and ok(site.call("GET", "/teams"), 200).json() == []


@pytest.mark.parametrize("option, status", [("--prune", 401), ("--keep-access", 200)])
def test_project_that_turns_private_publishes_nothing(site, option, status):
    site.create()
    site.project.public = True
    site.harbor.add_image(site.app, "1")
    assert "needs a review with --write-config: the visibility public" in site.run()
    site.project.public = False
    assert re.search("(?s)still granted here.*the visibility public", site.run())
    assert "still granted here" in site.fail("--verify")
    secret = site.harbor.add_image(site.app, "2").digest
    assert "the source is private, but the package is public" in site.fail()
    site.run(option, "--dry-run")
    assert site.status(secret) == 404
    site.run(option)
    assert site.status(secret) == status and site.status(secret, site.owner.login, site.owner.token) == 200
    site.run("--verify")


def test_owner_can_publish_a_private_project(site):
    site.create()
    site.harbor.add_image(site.app, "1")
    site.run()
    site.set_visibility("public")
    site.harbor.add_image(site.app, "2")
    assert "Revoked" not in site.run("--prune") and site.status("2") == 200


def test_project_that_turns_private_during_the_import_publishes_nothing(site):
    site.create()
    site.project.public = True
    site.harbor.add_image(site.app, "1")

    def turn_private(_, path):
        if "/tags/list" in path:
            site.project.public = False

    site.harbor.refuse = turn_private
    site.run()
    assert site.status("1") == 401 and site.status("1", site.owner.login, site.owner.token) == 200


def test_plain_registry_is_probed_anonymously(site):
    site.create()
    ok(site.call("PATCH", "", {"default_package_visibility": "public"}), 200)
    site.harbor.add_image(site.app, "1")
    assert "the source is private, but new packages" in site.fail("--kind", "registry")
    site.project.public = True
    site.run("--kind", "registry")
    site.project.public = False
    site.harbor.add_image(site.app, "2")
    assert "the source is private, but the package is public" in site.fail("--kind", "registry")
    assert (site.status("1"), site.status("2")) == (200, 404)
    site.run("--kind", "registry", "--keep-access")
    assert "does not list its untagged images" in site.fail("--kind", "registry", "--verify")
    accepted = site.acceptance("--kind", "registry")
    site.run("--kind", "registry", "--verify", *accepted)
    site.harbor.add_image(site.app, "2")  # which leaves an untagged image
    site.run("--kind", "registry")
    site.fail("--kind", "registry", "--verify", *accepted)


def test_revoked_grants_are_named_and_removed_on_request(cluster, site):
    harbor, name = site.harbor, site.name
    boss, gone, helper = (cluster.new_user() for _ in range(3))
    for user, role in ((boss, "projectAdmin"), (gone, "developer"), (helper, "developer")):
        harbor.set_member(name, user.login, role)
    harbor.add_robot(f"{name}+off", {name: "pull"})
    harbor.add_robot(f"{name}+demoted", {name: "pull push"})
    harbor.add_image(site.app, "1")
    site.translate()
    site.client("apply", site.file)
    site.run(*site.secrets())
    ok(boss.registry().call("PUT", f"/api/v3/orgs/{name}/packages/container/app/access/users/{helper.login}",
                            json={"role": "read"}), 200, 201, 204)
    harbor.set_member(name, boss.login, "guest")
    for user in (gone, helper):
        harbor.set_member(name, user.login, None)
    harbor.robots[f"{name}+off"]["disable"] = True
    harbor.set_permissions(f"{name}+demoted", {name: "pull"})
    logins = [(user.login, user.token) for user in (boss, gone, helper)] + [
        (f"robot${name}+{robot}", PASSWORD) for robot in ("off", "demoted")]

    def pushes():
        return [Registry(cluster.url(), *login).call("POST", f"/v2/{site.app}/blobs/uploads/").status_code == 202
                for login in logins if "+off" not in login[0]]

    revoked = json.loads(site.run(*site.secrets(), "--jq", ".revoked").splitlines()[-1])
    assert {one["grantee"] for one in revoked} == {boss.login, gone.login, helper.login, f"{name}+off",
                                                   f"robot${name}+off", f"{name}+demoted"}
    harbor.refuse = lambda method, path: (403, {}) if re.search("/members|/robots", path) else None
    assert "Revoked" not in site.fail("--prune")
    harbor.refuse = lambda method, path: None
    assert all(pushes()) and "Do not turn off the source" in site.fail("--verify")

    assert f"{helper.login} stays in {name}" in site.run(*site.secrets(), "--prune")
    assert [site.status("1", *login) for login in logins] == [200, 403, 200, 401, 200] and not any(pushes())
    ok(cluster.admin("GET", f"orgs/{name}/memberships/{gone.login}"), 404)
    site.run("--verify")
    harbor.set_member(name, gone.login, "guest")
    harbor.robots[f"{name}+off"]["disable"] = False
    site.run(*site.secrets())
    assert [site.status("1", *login) for login in logins] == [200] * 5


def test_members_that_release_0_5_imported_are_not_restored(cluster, site):
    """It recorded the project, the roles and the robots, but no members."""
    name, team = site.name, f"{site.name}-developers"
    removed, revoked = cluster.new_user(), cluster.new_user()
    site.create()
    site.harbor.add_image(site.app, "1")
    site.harbor.set_member(name, removed.login, "developer")
    roles = [{"team": team, "role": "write", "pattern": "*"}, {"robot": f"{name}+old", "role": "write", "pattern": "*"}]
    for method, path, body in [("POST", "/teams", {"name": team}), ("POST", "/robots", {"name": "old"}),
                               ("PUT", f"/teams/{team}/memberships/{revoked.login}", {}),
                               ("POST", "/robots/old/tokens", {"note": f"imported from {site.harbor.address}",
                                                               "scopes": ["write:packages"]}),
                               *(("POST", "/package-roles", role) for role in roles)]:
        assert cluster.admin(method, f"orgs/{name}{path}", body).ok
    records = {f"project {name}": "", "robot 7": f"{name}+old", "token 7": "", **{
        f"POST orgs/{name}/package-roles {json.dumps(role, separators=(',', ':'))}": "" for role in roles}}
    for key, value in records.items():
        cluster.query("INSERT INTO import_record VALUES (%s, %s, %s) RETURNING 1", site.harbor.address, key, value)
    assert f"team join {name}/{team} {removed.login}" in site.run()
    site.run("--prune")
    assert [site.status("1", user.login, user.token) for user in (removed, revoked)] == [403, 403]
    assert cluster.admin("GET", f"orgs/{name}/robots/old/tokens").json() == []
    assert not any(role["robot"] for role in cluster.admin("GET", f"orgs/{name}/package-roles").json())


def test_teams_are_never_shared(cluster, site):
    """Neither with a project whose name differs only in punctuation, nor with an owner's team."""
    first, second, local = (cluster.new_user() for _ in range(3))
    site.create()
    assert site.call("POST", "/teams", {"name": f"{site.name}-guests"}).ok
    assert cluster.admin("PUT", f"orgs/{site.name}/teams/{site.name}-guests/memberships/{local.login}", {}).ok
    for project, user in (("a.b", first), ("a_b", second)):
        site.harbor.add_project(project)
        site.harbor.set_member(project, user.login, "guest")
    for project in site.harbor.projects:
        site.harbor.add_image(f"{project}/app", "1")
    for _ in range(2):
        site.run("--to", site.name)
        assert [[project for project in site.harbor.projects if user.registry().manifest(
            f"{site.name}/{project}/app", "1").ok] for user in (first, second, local)] == [["a.b"], ["a_b"], []]


def test_project_never_lands_in_a_namesakes_account(cluster, site):
    user = site.owner.login
    site.harbor.add_project(user)
    site.harbor.add_image(f"{user}/app", "1")
    site.harbor.set_member(site.name, site.name, "guest")
    assert f"{user} is a user here" in site.fail("--write-config", site.file, "--create-users")
    ok(cluster.admin("GET", f"users/{site.name}"), 404)
    assert f"{user} is a user here" in site.fail(path=f"/{user}")
    ok(site.owner.registry().manifest(f"{user}/app", "1"), 404)
    site.run("--to", user, path=f"/{user}")
    ok(site.owner.registry().manifest(f"{user}/app", "1"), 200)

    site.file.unlink()
    site.run("--to", f"{user}-images", "--write-config", site.file, path=f"/{user}")
    site.client("apply", site.file)
    assert len(cluster.admin("GET", f"orgs/{user}-images/package-roles").json()) == 3
    assert f"{user}-images/app:1" in site.run("--json")


def test_member_with_a_projects_name_keeps_access_after_a_rename(cluster, site):
    user = cluster.new_user()
    site.harbor.add_project(user.login)
    site.harbor.set_member(user.login, user.login, "developer")
    for name in (user.login, site.name):  # the second member has no account, and cannot get one
        site.harbor.set_member(site.name, name, "guest")
    site.harbor.add_image(site.app, "1")
    site.fail("--write-config", site.file)
    site.client("apply", site.file)
    site.client("user", "rename", user.login, f"{user.login}-person", "--yes")
    site.client("user", "release", user.login, "--yes")
    site.translate("--create-users")
    site.client("apply", site.file)
    assert "Revoked" not in site.run("--create-users", "--prune")
    assert site.status("1", user.login, user.token) == 200
    user.registry().push_image(f"{user.login}/app", "1", [b"layer"])
    assert re.search(f"(?s)stop working:.*{site.name} +has no account", site.run("--verify"))


def test_renamed_organization_is_refused(cluster, site):
    site.create()
    site.harbor.add_image(site.app, "1")
    site.run()
    assert cluster.admin("PATCH", f"admin/organizations/{site.name}", {"login": f"{site.name}-new"}).ok
    assert "has been renamed" in site.fail()
    assert f"was imported as {site.name}" in site.fail("--to", f"{site.name}-new", "--verify", path=f"/{site.name}")


def test_secret_follows_harbor_unless_an_owner_revokes_it(cluster, site):
    robot, tokens = f"{site.name}+ci", f"orgs/{site.name}/robots/ci/tokens"
    site.create()
    site.harbor.add_robot(robot, {site.name: "pull"}, expires_at=4102444800)
    site.harbor.add_image(site.app, "1")
    site.run(*site.secrets())
    token, = cluster.admin("GET", tokens).json()
    assert token["expires_at"] == "2100-01-01T00:00:00Z"
    old = site.harbor.robots_csv()
    assert "pass it as --robot-secrets" in site.fail("--robot-tokens", site.secrets()[1])
    site.harbor.robots[robot]["update_time"] = "2001-01-01T00:00:00.000Z"
    site.run(*site.secrets())
    assert [one["id"] for one in cluster.admin("GET", tokens).json()] == [token["id"]]
    site.harbor.set_secret(robot, "Second12345")
    assert "export it again" in site.run() and "export it again" in site.fail("--verify")
    site.run(*site.secrets())
    (site.folder / "old.csv").write_text(old, encoding="ascii")
    assert "export it again" in site.run("--robot-secrets", site.folder / "old.csv")
    assert [site.status("1", f"robot${robot}", secret) for secret in (PASSWORD, "Second12345")] == [401, 200]
    site.harbor.robot_prefix = "bot-"
    site.run(*site.secrets())
    assert [site.status("1", prefix + robot, "Second12345") for prefix in ("robot$", "bot-")] == [401, 200]
    ok(cluster.admin("DELETE", f"{tokens}/{cluster.admin('GET', tokens).json()[0]['id']}"), 204)
    site.harbor.set_permissions(robot, {site.name: "pull push"})
    site.run(*site.secrets())
    (site.folder / "old.csv").touch()
    site.run("--robot-secrets", site.folder / "old.csv")
    assert cluster.admin("GET", tokens).json() == []
    assert re.search(rf"(?s)stop working:.*bot-{site.name}\+ci +has no secret", site.run("--verify"))
    for secret in ("Third12345", "Fourth12345"):  # a robot that is created again has a new ID
        site.harbor.add_robot(robot, {site.name: "pull"}, secret)
        site.run(*site.secrets(), "--prune")
        assert site.status("1", f"bot-{robot}", secret) == 200


@pytest.mark.parametrize("text, message", [
    ("", "is empty"), (" id | name | salt | secret\n", "four columns"), ("1,a,b,c\n", "line 1 must be id,name"),
    ("id,name,salt,secret\n1,a,salt,tooshort\n", "line 2 needs"), ("id,name,salt,secret\n1,other,s," + "0" * 32, None)])
def test_wrong_export_of_secrets_is_explained(site, text, message):
    (site.folder / "wrong.csv").write_text(text, encoding="ascii")
    if message is not None:
        assert message in site.fail("--robot-secrets", site.folder / "wrong.csv")
        return
    site.create()
    site.harbor.add_robot(f"{site.name}+ci", {site.name: "pull"})
    assert "must come from this Harbor" in site.run("--robot-secrets", site.folder / "wrong.csv")


def test_late_referrers_of_every_part_are_found(site):
    harbor = site.harbor
    site.create()
    index, untagged = harbor.add_index(site.app, "1"), harbor.add_image(site.app)
    sbom = harbor.add_referrer(site.app, index.digest)
    site.run()
    site.run("--verify")
    late = [harbor.add_referrer(site.app, digest).digest
            for digest in (index.children[0]["digest"], untagged.digest, sbom.digest)]
    assert sorted(re.findall(r"@(\S+) +is missing", site.fail("--verify"))) == sorted(late)
    site.run()
    assert [site.status(digest, site.owner.login, site.owner.token) for digest in late] == [200] * 3
    site.run("--verify")
    for refused in ("/referrers/", "/artifacts", "/manifests/", "/users"):
        harbor.refuse = lambda method, path, refused=refused: (403, {}) if refused in path else None
        assert "Missing or not checked" in site.fail("--verify")
    harbor.refuse = lambda method, path: (404, {}) if "/referrers/" in path else None  # as a proxy might
    assert "refused to list the referrers" in site.fail("--verify")


def test_image_whose_tag_was_pushed_here_is_kept_by_digest(site):
    site.create()
    site.harbor.add_image(site.app, "1")
    site.run()
    site.owner.registry().push_image(site.app, "1", [b"local"])
    theirs = site.harbor.add_image(site.app, "1").digest
    assert re.search(f"{theirs} +is missing", site.fail("--verify"))
    site.run()
    assert re.search("(?s)Different here:.*pushed to this registry", site.run("--verify"))


def test_moved_source_keeps_its_records(cluster, site):
    harbor, user, former = site.harbor, cluster.new_user(), site.harbor.address
    site.create()
    harbor.set_member(site.name, user.login, "guest")
    harbor.add_robot(f"{site.name}+ci", {site.name: "pull"})
    harbor.add_image(site.app, "1")
    site.run(*site.secrets())
    ok(site.call("DELETE", f"/members/{user.login}"), 204)
    harbor.external_url = harbor.url
    harbor.move(free_ports(1))
    moved = harbor.add_image(site.app, "1").digest
    assert "Copied 1 tag." in site.run(*site.secrets())
    assert site.status(moved, f"robot${site.name}+ci", PASSWORD) == 200
    assert site.status("1", user.login, user.token) == 403 and len(site.call("GET", "/robots").json()) == 1
    harbor.add_image(site.app, "1")
    harbor.external_url = None
    assert "Copied 1 tag." in site.run("--kind", "registry", "--former-host", former)


def test_new_project_does_not_take_over_what_exists(cluster, site):
    """It can have the name of an organization or of a deleted project."""
    harbor, user = site.harbor, cluster.new_user()
    site.create()
    site.owner.registry().push_image(site.app, "1", [b"local"])
    for _ in range(2):
        harbor.add_project(site.name, creation_time="2100-01-01T00:00:00.000Z")
        harbor.set_member(site.name, user.login, "guest")
        digest = harbor.add_image(site.app).digest
        assert "is older than this project" in site.fail()
        assert site.status("1", user.login, user.token) == 403
        assert site.status(digest, site.owner.login, site.owner.token) == 404
        site.run(path=f"/{site.name}")
        site.run()
        assert site.status("1", user.login, user.token) == 200
        user = cluster.new_user()
    harbor.add_project("other")
    harbor.add_image("other/secret", "1")
    assert "members of another project can read" in site.fail("--to", site.name, path="/other")


def test_robot_survives_an_interruption_but_not_an_owners_removal(site):
    robot, login = f"{site.name}+ci", (f"robot${site.name}+ci", PASSWORD)
    site.create()
    site.harbor.add_robot(robot, {site.name: "pull"})
    site.harbor.add_robot(f"{site.name}-denied", {"*": "pull"})["permissions"].append({
        "kind": "project", "namespace": site.name,
        "access": [{"resource": "repository", "action": "pull", "effect": "deny"}]})
    site.harbor.add_image(site.app, "1")
    with subprocess.Popen([site.program, "import", site.harbor.url, *site.secrets()], env=site.environment,
                          stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as first:
        assert b"add the team" in first.stderr.readline()
        first.terminate()
    assert "gets no role" in site.run(*site.secrets()) and site.status("1", *login) == 200
    role, = (one for one in site.call("GET", "/package-roles").json() if one["robot"])
    ok(site.call("DELETE", f"/package-roles/{role['id']}"), 204)
    for disable in (True, False):
        site.harbor.robots[robot]["disable"] = disable
        site.run(*site.secrets())
    assert site.status("1", *login) == 403


def test_unknown_role_and_effect_grant_nothing(cluster, site, monkeypatch):
    user = cluster.new_user()
    site.create()
    monkeypatch.setitem(ROLES, "inspector", 9)
    site.harbor.set_member(site.name, user.login, "inspector")
    [permission] = site.harbor.add_robot(f"{site.name}+ci", {site.name: "pull"})["permissions"]
    permission["access"] = [{"resource": "repository", "action": "pull", "effect": "audit"}]
    site.harbor.add_image(site.app, "1")
    assert "role 9 or type u is unknown" in site.run(*site.secrets())
    assert site.status("1", user.login, user.token) == 403
    assert site.status("1", f"robot${site.name}+ci", PASSWORD) in (401, 403)


def test_revocation_follows_a_renamed_user(cluster, site):
    user = cluster.new_user()
    site.create()
    site.harbor.set_member(site.name, user.login, "guest")
    site.harbor.add_image(site.app, "1")
    site.run()
    assert cluster.admin("PATCH", f"admin/users/{user.login}", {"login": f"{user.login}-new"}).ok
    site.harbor.set_member(site.name, user.login, None)
    assert f"{user.login}-new as a member" in site.run("--prune")
    assert site.status("1", user.login, user.token) == 403


def test_account_is_not_given_to_another_harbor_user(site):
    first, second, login = f"{site.name}.doe", f"{site.name}-doe", f"{site.name}-doe"

    def teams():
        return [team for team in ("admins", "developers", "guests")
                if site.call("GET", f"/teams/{site.name}-{team}/memberships/{login}").ok]

    site.create()
    site.harbor.set_member(site.name, first, "developer")
    site.harbor.set_member(site.name, second, "guest")
    assert f"--accept-user {second}" in site.run("--create-users")
    for name in (first, second):
        site.harbor.set_member(site.name, name, None)
    del site.harbor.users[first]
    site.harbor.set_member(site.name, first, "projectAdmin")
    assert f"--accept-user {first}" in site.run("--create-users")
    assert teams() == ["developers"]
    site.run("--accept-user", first)
    assert "--accept-user" not in site.run()
    assert "admins" in teams()


def test_move_can_be_repeated_after_a_rehearsal(cluster, site):
    user = cluster.new_user()
    site.harbor.set_member(site.name, user.login, "guest")
    site.harbor.add_robot(f"{site.name}+ci", {site.name: "pull"})
    site.harbor.add_image(site.app, "1")
    for attempt in range(2):
        site.translate()
        site.client("apply", site.file)
        site.run(*site.secrets())
        assert site.status("1", user.login, user.token) == site.status("1", f"robot${site.name}+ci", PASSWORD) == 200
        if attempt == 0:
            site.client("org", "delete", site.name, "--yes")


def test_error_at_the_source_does_not_lower_the_visibility(site):
    site.create()
    site.project.public = True
    site.harbor.add_image(site.app, "1")
    site.run()
    site.harbor.add_image(site.app, "2")
    site.harbor.refuse = lambda method, path: (400, {}) if path.endswith(f"/projects/{site.name}") else None
    assert "did not report whether" in site.fail("--prune") and site.status("1") == 200


def test_another_harbor_at_the_same_address_gets_its_own_records(site):
    site.create()
    site.run()
    site.project.fields["creation_time"] = "2001-01-01T00:00:00.000Z"
    assert "another Harbor was imported from" in site.fail()
    site.run("--former-host", f"{site.name}.example.org")
    site.run()


def test_unreachable_harbor_is_not_taken_for_another_registry(site):
    for options in (["--write-config", site.file], ["--untagged"]):
        with pytest.raises(Failed, match="cannot reach"):
            site.client("import", f"http://127.0.0.1:{free_ports(1)}", *options)


def test_verification_finds_public_packages_of_a_private_cache(cluster, site):
    with contextlib.closing(Harbor()) as upstream:
        upstream.add_project("library", public=True)
        upstream.add_image("library/app", "1")
        site.project.public = True
        site.project.fields["registry_id"] = site.harbor.add_registry("upstream", upstream.url)["id"]
        site.translate()
        site.client("apply", site.file)
        Registry(cluster.url()).pull_image(f"{site.name}/library/app", "1")
    site.run("--verify")
    site.project.public = False
    site.run("--prune")
    assert "its cache here has public packages" in site.fail("--verify")


def test_report_names_the_packages_that_are_dated_by_their_build(site):
    site.create()
    site.harbor.add_image(site.app, "1")
    assert json.loads(site.run("--json").splitlines()[-1])["dated_by_build"] == []
    site.harbor.add_image(site.app, "2")
    plan, = json.loads(site.run("--kind", "registry", "--dry-run", "--json").splitlines()[-1])
    assert plan["dated_by_build"] and "build time" in site.run("--kind", "registry", "--dry-run")
    assert json.loads(site.run("--kind", "registry", "--json").splitlines()[-1])["dated_by_build"] == [site.app]
    assert "build time" not in site.run("--kind", "registry")
    for number in range(5):
        site.harbor.add_image(f"{site.app}{number}", "1")
    assert re.search(f"5 packages: {site.app}0, {site.app}1, {site.app}2, ...\n.*created_at is the build time",
                     site.run("--kind", "registry"))


def test_login_file_may_have_windows_line_endings(site):
    site.create()
    site.harbor.add_image(site.app, "1")
    (site.folder / "login").write_bytes(f"{Harbor.LOGIN}\r\n".encode())
    assert "Copied 1 tag" in site.run("--login", site.folder / "login")


def test_issuer_without_sign_in_is_reported(cluster, site):
    issuer = f"https://127.0.0.1:1/{site.name}"
    created = ok(cluster.admin("POST", "admin/issuers", {"issuer": issuer, "audience": "x"}), 201).json()
    site.create()
    assert "cannot sign in through" in site.fail("--issuer", issuer, "--write-config", site.file)
    assert "cannot sign in through" in site.run("--issuer", issuer, "--dry-run") and not site.file.exists()
    ok(cluster.admin("DELETE", f"admin/issuers/{created['id']}"), 204)


class Inventory:
    """Fills a Harbor with every kind of content, and imports it. Each method `lose_*` then removes one item here or
    adds one there, and returns a pattern for the failure that must name it."""

    def __init__(self, site, generator):
        self.site, self.harbor, self.random = site, site.harbor, generator
        harbor, name = site.harbor, site.name
        self.repositories = [f"{name}/{one}" for one in ("app", "tools/cli")]
        self.signatures, self.cache = f"{name}/signatures", f"{name}-cache"
        self.images, self.indexes, self.referrers, self.bases = {}, {}, {}, {}
        self.has_referrers = harbor.version >= (2, 8)
        for repository in self.repositories:
            image = self.images[repository] = harbor.add_image(repository, "image")
            self.indexes[repository] = harbor.add_index(repository, "index")
            self.referrers[repository] = harbor.add_referrer(repository, image.digest)
            self.bases[repository] = generator.randbytes(100)
            harbor.add_foreign_image(repository, "stored", generator.randbytes(100))
            harbor.add_foreign_image(repository, "external", self.bases[repository], is_stored=False)
            harbor.add_signature(repository, image.digest)
            harbor.add_image(repository)
            self.add_oci_chart(repository, "chart")
        harbor.add_referrer(self.repositories[0], self.images[self.repositories[0]].digest, into=self.signatures)
        harbor.add_project(self.cache, registry_id=harbor.add_registry("hub", "https://docker.io", "docker-hub")["id"])
        harbor.add_image(f"{self.cache}/library/base", "1")
        harbor.add_robot(f"{name}+ci", {name: "pull"})
        if not self.has_referrers:
            harbor.with_chartmuseum = harbor.with_notary = True
            site.project.charts["web"] = ["1.0.0"]
        self.comments = site.translate()[0]
        site.client("apply", site.file)
        site.run(*site.secrets())
        token = site.cluster.admin("POST", f"admin/users/{site.cluster.env['PACKHOUSE_ADMIN_LOGIN']}/authorizations",
                                   {"note": name, "scopes": ["write:packages", "delete:packages"]}).json()["token"]
        self.here = Registry(site.cluster.url(), "owner", token)

    def add_oci_chart(self, repository, tag):
        config, archive = json.dumps({"name": tag}).encode(), self.random.randbytes(100)
        manifest = json.loads(manifest_of(config, [archive]))
        manifest["config"]["mediaType"] = "application/vnd.cncf.helm.config.v1+json"
        manifest["layers"][0]["mediaType"] = "application/vnd.cncf.helm.chart.content.v1.tar+gzip"
        return self.harbor.add_manifest(repository, tag, json.dumps(manifest).encode(), [config, archive])

    def remove(self, repository, reference):
        ok(self.here.call("DELETE", f"/v2/{repository}/manifests/{reference}?dependents=revoke"))
        return f"{repository}[:@]{reference} is missing"

    def lose_tag(self, repository):
        return self.remove(repository, self.random.choice(["stored", "chart"]))

    def lose_signature_tag(self, repository):
        return self.remove(repository, f"sha256-{self.images[repository].digest[7:]}.sig")

    def lose_referrer(self, repository):
        return self.remove(repository, self.referrers[repository].digest)

    def lose_layer(self, repository):
        child = self.harbor.repositories[repository].artifacts[
            self.random.choice(self.indexes[repository].children)["digest"]]
        self.site.cluster.query("UPDATE blob SET lost_at = now() WHERE digest = %s RETURNING 1",
                                bytes.fromhex(child.blobs[-1]["digest"][7:]))
        return f"{repository}:index lacks layers"

    def lose_foreign_layer(self, repository):
        self.harbor.repositories[repository].blobs[digest_of(self.bases[repository])] = self.bases[repository]
        return f"{repository}:external lacks layers"

    def lose_untagged_image(self, repository):
        return f"{repository}@{self.harbor.add_image(repository).digest} is missing"

    def lose_oci_chart(self, repository):
        self.add_oci_chart(repository, "chart2")
        return f"{repository}:chart2 is missing"

    def lose_referrer_of_a_platform(self, repository):
        platform = self.random.choice(self.indexes[repository].children)["digest"]
        return f"{repository}@{self.harbor.add_referrer(repository, platform).digest} is missing"

    def lose_nested_referrer(self, repository):
        return f"{repository}@{self.harbor.add_referrer(repository, self.referrers[repository].digest).digest} is miss"

    def lose_separate_signature(self, repository):
        subject = self.random.choice(self.indexes[repository].children)["digest"]
        return f"{self.signatures}@{self.harbor.add_referrer(repository, subject, into=self.signatures).digest} is miss"

    def lose_repository(self, repository):
        self.harbor.add_image(f"{repository}-new", "1")
        return f"{repository}-new:1 is missing"

    def lose_cached_repository(self, _):
        self.harbor.add_image(f"{self.cache}/library/other", "1")
        return f"{self.cache} unchecked .*proxy cache"

    def lose_member(self, _):
        login = self.site.cluster.new_user().login
        self.harbor.set_member(self.site.name, login, "guest")
        return f"missing: {login} as a member"

    def lose_chart(self, _):
        name = self.random.choice(["web", "api"])
        self.site.project.charts.setdefault(name, []).append("2.0.0")
        return f"unchecked .*the chart {name} "


KINDS = [kind for kind in vars(Inventory) if kind.startswith("lose_")]


@pytest.mark.parametrize("version, kinds", [
    pytest.param((2, 14), [kind for kind in KINDS if kind != "lose_chart"], marks=pytest.mark.large),
    ((2, 7), ["lose_chart"]),
    *(pytest.param((2, minor), KINDS, marks=pytest.mark.large) for minor in (3, 7))])
def test_check_names_each_kind_of_missing_content(site, version, kinds):
    site.harbor.version, generator = version, random.Random(f"{SEED} {version}")
    inventory = Inventory(site, generator)
    expected = ["proxy cache", *(["may hold signatures"] if inventory.has_referrers else ["chart web", "Notary"])]
    report = site.verify()
    assert not report["passed"] and report["totals"]["other_problems"] == 0 and len(report["failed"]) == len(expected)
    assert all(text in json.dumps(report["unchecked"]) for text in expected)
    assert inventory.has_referrers or re.search("(?s)Notary.*chart web", inventory.comments)
    assert {one["reason"] for one in report["absent"]} == set(map(digest_of, inventory.bases.values()))

    accepted, present = site.acceptance(), len(site.harbor.projects)
    stored = {name: site.harbor.repositories[name] for name in (*inventory.repositories, inventory.signatures)}
    for one in stored.values():
        present += 1 + len(one.tags) + len(one.artifacts) + sum(
            blob["digest"] in one.blobs for artifact in one.artifacts.values() for blob in artifact.blobs)
    assert site.run("--verify", *accepted).splitlines()[-1] == (
        f"Present here: {present}. Absent at the source too: 2. Unchecked: {len(expected)} ({len(expected)} accepted). "
        "Missing, or other problems: 0.")

    for kind in generator.sample(kinds, len(kinds)):
        name = generator.choice(inventory.repositories)
        pattern = getattr(inventory, kind)(name)
        report = site.verify(*accepted)
        assert any(re.search(pattern, f"{one['image']} {one['reason']}") for one in report["failed"]), (kind, report)
        assert not report["passed"]
        accepted = accepted[0], ",".join(one["id"] for one in report["unchecked"])
        if "unchecked" not in pattern:
            site.run(path=f"/{name}" if re.match(rf"{name}[:@\[]", pattern) else "")
    assert site.verify()["totals"]["other_problems"] == 0
    for name, repository in stored.items():
        assert all(inventory.here.manifest(name, digest).ok for digest in repository.artifacts)
        assert all(inventory.here.has_blob(name, digest) for digest in repository.blobs)


@pytest.mark.large
def test_check_compares_the_counts_of_the_source(site):
    site.create()
    site.harbor.add_image(site.app, "1")
    site.run()
    site.project.fields |= {"repo_count": 2, "chart_count": 1}
    site.harbor.with_chartmuseum = True
    site.harbor.repositories[site.app].fields["artifact_count"] = 2
    paginate = site.harbor.paginate
    site.harbor.paginate = lambda path, *more: (*paginate(path, *more)[:2], {"X-Total-Count": str(
        len(more[1]) + path.endswith("/projects"))})
    reasons = [one["reason"] for one in site.verify()["unchecked"]]
    assert sorted(re.search(r"counts (\d \w+)", reason)[1] for reason in reasons) == [
        "1 chart", "2 entries", "2 repositories", "2 versions"]
    accepted = site.acceptance()
    site.fail("--verify", accepted[0], accepted[1].partition(",")[2])
    for refused in ("/chartrepo/", "/systeminfo"):
        site.harbor.refuse = lambda method, path, refused=refused: (403, {}) if refused in path else None
        assert site.verify(*accepted)["totals"]["other_problems"] == 1
    assert "applies only to --verify" in site.fail(*accepted)
    site.harbor.add_project(f"{site.name}-new")
    assert f"no user or organization {site.name}-new" in site.fail("--verify")


@pytest.mark.large
def test_repository_with_signature_tags_of_other_images_is_searched(site):
    harbor, mixed, plain = site.harbor, f"{site.name}/mixed", f"{site.name}/plain"
    site.create()
    image = harbor.add_image(site.app, "1")  # Harbor lists this repository last
    harbor.add_signature(mixed, image.digest)
    harbor.add_signature(plain, harbor.add_index(plain, "1").children[0]["digest"], "att")
    own = harbor.add_image(mixed, "1")
    hidden = {name: harbor.add_referrer(site.app, image.digest, into=name).digest for name in (mixed, plain)}
    hidden[site.app] = harbor.add_referrer(mixed, own.digest, into=site.app).digest
    harbor.add_signature(site.app, own.digest, "att")

    def copied():
        return {name for name, digest in hidden.items() if site.owner.registry().manifest(name, digest).ok}

    harbor.version = 2, 10
    assert site.run("--signatures", plain).count("Harbor reveals them from version 2.11 on") == 3
    harbor.version = 2, 11
    assert {one["image"] for one in site.verify()["failed"]} == {f"{name}@{hidden[name]}" for name in (mixed, site.app)}
    assert "not_listed" in site.run("--json")
    assert copied() == {mixed, site.app}

    # Nothing reveals the third signature, so the verdict states its limit.
    verdict, limit, totals = site.run("--verify").splitlines()[-3:]
    assert "No checked image" in verdict and "--signatures REPOSITORY" in limit and "Unchecked: 0" in totals
    assert "must name a repository" in site.fail("--signatures", "plain")
    assert limit in site.run("--signatures", plain) and copied() == set(hidden)
    report = site.verify("--signatures", plain)
    assert report["not_listed"] == limit and report["totals"]["present"] == 1 + sum(
        1 + len(one.tags) + sum(1 + len(artifact.blobs) for artifact in one.artifacts.values())
        for one in harbor.repositories.values())


def test_many_candidates_are_named_instead_of_searched(site):
    harbor, show = site.harbor, site.harbor.show_artifact
    site.create()
    harbor.add_signature(site.app, digest_of(b"gone"), "att")
    harbor.add_image(site.app, "1")
    harbor.show_artifact = lambda *arguments: show(*arguments) | {
        "references": [{"child_digest": digest_of(b"%d" % number)} for number in range(2500)]}
    for number in range(3):
        harbor.delete_artifact(f"{site.app}{number}", harbor.add_image(f"{site.app}{number}").digest)
    assert site.run().count("pass --signatures") == 4
    assert sum("/referrers/" in path for _, path in harbor.asked) == 2


@pytest.mark.large
def test_old_harbor_lists_replaced_signatures_only_in_its_api(site):
    site.harbor.version = 2, 5
    site.create()
    image = site.harbor.add_image(site.app, "1")
    platform = site.harbor.add_index(site.app, "2").children[0]["digest"]
    replaced = []
    for subject in (image.digest, platform, None):  # the last one is a signature
        replaced.append(site.harbor.add_signature(site.app, subject or replaced[-1]).digest)
        site.harbor.add_signature(site.app, subject or replaced[-2])
    site.run("--tagged-only")
    assert {one["image"] for one in site.verify()["failed"]} == {f"{site.app}@{digest}" for digest in replaced}
    site.run()
    assert "--signatures" not in site.run("--verify")
    site.harbor.refuse = lambda method, path: (403, {}) if "/artifacts/" in path else None
    assert "the accessories of" in site.fail("--verify")
    site.harbor.refuse = lambda method, path: None
    site.harbor.version = 2, 2
    assert "upgrade it to 2.3" in site.run() and "upgrade it to 2.3" in site.fail("--verify")


def test_loss_of_an_image_that_is_damaged_in_harbor_can_be_accepted(site):
    harbor = site.harbor
    site.create()
    layer, repository = os.urandom(100), harbor.repository(site.app)
    harbor.add_image(site.app, "layer", [layer])
    del repository.blobs[digest_of(layer)]
    harbor.add_image(site.app, "manifest")
    harbor.refuse = lambda method, path: (404, {}) if path.endswith("/manifests/manifest") else None
    assert site.fail().count("is damaged at the source") == 2
    report = site.verify()
    assert {one["image"] for one in report["unchecked"]} == {f"{site.app}:layer", f"{site.app}:manifest"}
    site.run("--verify", "--accept-unchecked", ",".join(one["id"] for one in report["unchecked"]))

    repository.blobs[digest_of(layer)], harbor.refuse = layer, lambda method, path: None
    site.run()
    harbor.add_manifest(site.app, "alias", harbor.resolve(repository, "layer").data)
    report = site.verify()
    assert not report["unchecked"] and [one["reason"] for one in report["failed"]] == ["is missing here"]


def test_check_notices_a_writable_harbor_and_one_that_was_replaced(site):
    site.create()
    site.harbor.add_image(site.app, "1")
    site.run()
    assert "is not read-only" in site.run("--verify") and site.verify()["source_writable"]
    site.harbor.read_only = True
    assert "is not read-only" not in site.run("--verify")
    site.harbor.add_image(f"{site.name}/bare")
    assert site.verify("--kind", "registry")["absent"] == []
    site.harbor.refuse = lambda method, path: (404, {}) if path.startswith("/api/") else None
    assert "no longer responds as Harbor" in site.fail("--verify")


def test_import_exceeds_only_the_quota_that_it_has_translated(cluster, site):
    def replace_image(tag):
        site.harbor.repositories.pop(site.app, None)
        site.harbor.add_image(site.app, tag, [os.urandom(20000)])

    site.create()
    site.project.quota = 30000
    replace_image("1")
    site.run()
    replace_image("2")
    site.run()
    site.project.quota = 35000  # the quota here stays
    replace_image("3")
    time.sleep(1)  # a gateway caches the absence of quotas for this long
    assert "may exceed a quota" not in site.run("--dry-run")
    assert "Copied 1 tag" in site.run()
    wait_for("the check reports the quota", lambda: "has used up its quota" in site.run("--verify"))
    wait_for("a push is refused", lambda: site.owner.registry().call(
        "POST", f"/v2/{site.app}/blobs/uploads/").status_code == 403)
    replace_image("4")
    ok(site.call("PUT", "/packages/container/app/quota", {"size": 50000}), 200)
    assert re.search("could not be copied.*quota", site.fail())
    ok(site.call("PUT", "/packages/container/app/quota", {"size": None}), 200)
    ok(cluster.admin("PUT", f"orgs/{site.name}/quota", {"size": 40000}), 200)
    assert re.search("could not be copied.*quota", site.fail())


@pytest.mark.large
def test_check_names_what_harbor_has_deleted_and_logins_that_it_ignores(site):
    harbor, name = site.harbor, site.name
    site.create()
    site.project.public = True
    harbor.add_user("ada")["admin_role_in_auth"] = True
    site.environment["PACKHOUSE_IMPORT_LOGIN"] = f"ada:{PASSWORD}"
    harbor.add_robot(f"{name}+off", {name: "pull"}, disable=True)
    harbor.add_robot(f"{name}+old", {name: "pull"}, expires_at=1)
    for repository, tag in (("app", "1"), ("app", "2"), ("app", "3"), ("gone", "1"), ("other", "1")):
        harbor.add_image(f"{name}/{repository}", tag)
    harbor.add_image(site.app, "4")
    bare, index = harbor.add_image(f"{name}/bare").digest, harbor.add_index(site.app).digest
    signature = harbor.add_referrer(site.app, harbor.repositories[site.app].tags["1"]["digest"]).digest
    harbor.add_referrer(site.app, index)
    site.run()
    site.owner.registry().push_image(site.app, "3", [b"local"])
    tags = harbor.repositories[site.app].tags
    del harbor.repositories[f"{name}/gone"], harbor.repositories[f"{name}/bare"], tags["2"]
    replaced, platforms = tags["3"]["digest"], harbor.repositories[site.app].artifacts[index].children
    for digest in (replaced, tags["4"]["digest"], index, signature, *(one["digest"] for one in platforms)):
        harbor.delete_artifact(site.app, digest)
    report = site.verify()
    assert report["passed"] and {one["image"].partition("/")[2]: one["reason"] for one in report["deleted"]} == {
        "app:2": "is public; the source has deleted only the tag", "app:4": "is public", "gone:1": "is public",
        **dict.fromkeys((f"app@{replaced}", f"app@{index}", f"app@{signature}", f"bare@{bare}"),
                        "is public; it has no tag, and may have been pushed here")}
    assert [one["image"] for one in report["logins"] if "refuses it public images" in one["reason"]] == [
        f"robot${name}+off", f"robot${name}+old"]
    assert site.status("1", f"robot${name}+old", PASSWORD) == 401
    assert site.verify(path=f"/{name}/other")["deleted"] == []


class LossyProxy(Mock):
    """Forwards requests to the registry, but closes the connection on the first GET of each path."""

    def __init__(self, registry):
        self.registry, self.lost = registry, set()
        super().__init__()
        handler = self.server.RequestHandlerClass
        handler.do_DELETE = handler.do_PATCH = handler.do_GET

    def answer(self, request):
        if request.command == "GET" and request.path not in self.lost:
            self.lost.add(request.path)
            return
        with contextlib.closing(open_connection(self.registry)) as registry:
            registry.request(request.command, request.path, body_of(request) or None, dict(request.headers))
            response = registry.getresponse()
            send(request, response.status, response.read(),
                 **{"X-OAuth-Scopes": response.getheader("X-OAuth-Scopes", "")})


def test_configuration_is_imported_despite_lost_connections(cluster, site):
    member = cluster.new_user()
    site.create()
    site.harbor.set_member(site.name, member.login, "developer")
    site.harbor.add_image(site.app, "1")
    with contextlib.closing(LossyProxy(cluster.url())) as proxy:
        site.environment["PACKHOUSE_URL"] = proxy.url
        site.run()
    assert "/api/v3/openapi.json" in proxy.lost and site.status("1", member.login, member.token) == 200
