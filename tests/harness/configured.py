"""A directory, pull policies, retention rules and quotas that the previous release's client sets up before an upgrade.

The registry is a Cluster, or any other object with its url(), ca, env, admin() and query().
"""

import contextlib
import json
import re
import secrets

from . import directory, releases, slapd
from .cluster import User
from .registry import digest_of, ok, random_bytes
from .retention import make_older, run_rules
from .run import run, wait_for

UNCHANGED = re.compile(r"^0 changes, \d+ unchanged, 0 pending$", re.M)
GROUP = f"cn=developers,ou=groups,{slapd.BASE}"
POLICY = {"mode": "enforce", "workflows": [{"repository": "linked"}]}  # no image of these tests meets it
RETENTION = {"protect": ["pr-kept"], "fixed_tags": ["v*"],
             "rules": [{"name": "reviews", "tags": ["pr-*"], "keep": {"pushed_within": "1d"}}]}


def document(server):
    return {
        "users": {"load": {"quota": {"size": "1T"}}},
        "directories": [server.settings(bind_password={"env": "SECRET"})],
        "organizations": {
            "full": {"owners": ["load"], "quota": {"size": "64K"}},
            "shop": {
                "owners": ["load"], "teams": {"developers": {}},
                "robots": {"deploy": {"tokens": {"cluster": {"scopes": ["read:packages"], "file": "robot.token"}}}},
                "package_roles": [{"team": "developers", "role": "read"}, {"robot": "shop+deploy", "role": "read"}],
                "group_mappings": [{"issuer": server.url, "group": GROUP, "team": "developers", "role": "member"}],
                "policy": {**POLICY, "packages": ["prod/*"]}, "retention": RETENTION,
                "webhooks": [{"active": False,
                              "config": {"url": "https://hooks.example.org/", "secret": {"env": "SECRET"}}}]}}}


@contextlib.contextmanager
def configured(cluster, home, host="127.0.0.1"):
    """The directory listens at `host`, and `release` selects the client."""
    server = slapd.Slapd(slapd.person("lin") + slapd.group(GROUP, slapd.user_dn("lin")), host)
    try:
        yield Configuration(cluster, server, home)
    finally:
        server.stop()


class Configuration:
    """`owner` is the account for the load: its own namespace also has a policy, retention rules and a quota."""

    def __init__(self, cluster, server, home):
        self.cluster, self.server, self.home = cluster, server, home
        self.old_build = releases.build(releases.PREVIOUS, [releases.CLIENT]) / "programs"
        audited = {**POLICY, "mode": "audit"}  # the load pulls its own images
        for name, content in ("registry", document(server)), ("policy", audited), ("retention", RETENTION):
            (home / f"{name}.json").write_text(json.dumps(content))
        self.client("apply registry.json --name upgrade")
        self.directory = f"admin/directories/{ok(cluster.admin('GET', 'admin/directories')).json()[0]['id']}"
        token = re.search(r"ph_\w+", self.client("token add load --scope write:packages --scope delete:packages"))[0]
        self.owner = User(cluster, "load", token)
        self.robot = User(cluster, "shop+deploy", (home / "robot.token").read_text().strip())
        for kind in "policy", "retention":
            self.client(f"{kind} set load --file {kind}.json --yes", token=token)
        self.push("shop/app:v1", "shop/app:pr-kept", "shop/app:pr-first", "shop/prod/app:v1")
        self.owner.registry().push_image("full/app", "v1", [random_bytes(40000)])
        self.session, self.member = directory.with_token(cluster, "lin")

    def client(self, command, build=None, token=None):
        return run((build or self.old_build) / releases.CLIENT, *command.split(), cwd=self.home, env={
            "HOME": self.home, "SECRET": slapd.READER_PASSWORD, "PACKHOUSE_URL": self.cluster.url(),
            "PACKHOUSE_TOKEN": token or self.cluster.env["PACKHOUSE_ADMIN_TOKEN"]})

    def push(self, *images):
        for image in images:
            self.owner.registry().push_image(*image.split(":"), [random_bytes(100)])

    def assert_in_force(self, build):
        """The previous release's client and the one in `build` find nothing to change, and every rule applies."""
        for one in build, self.old_build:
            output = self.client("apply registry.json --name upgrade --prune", one)
            assert UNCHANGED.search(output), output
        self.assert_directory_decides()
        self.assert_policy_refuses()
        self.assert_quota_refuses()
        self.assert_retention_deletes()

    def assert_directory_decides(self):
        ok(self.session.call("GET", "user"), 200)
        ok(directory.attempt(self.cluster, "lin", "wrong"), 401)
        directory.sign_in(self.cluster, "lin")
        for members, status in ([], 403), ([slapd.user_dn("lin")], 200):
            self.server.replace(GROUP, "member", slapd.ROOT_DN, *members)
            assert slapd.sync(self.cluster, self.directory)["error"] is None
            ok(self.member.registry().manifest("shop/app", "v1"), status)

    def assert_policy_refuses(self):
        self.push("shop/prod/app:new")
        self.robot.registry().pull_image("shop/app", "v1")
        for tag in "v1", "new":
            assert "policy of shop" in ok(self.robot.registry().manifest("shop/prod/app", tag), 403).text

    def assert_quota_refuses(self):
        """The layer exceeds the quota only together with the one from before the upgrade."""
        registry, layer = self.owner.registry(), random_bytes(40000)
        wait_for("the usage is not counted", lambda: self.cluster.admin("GET", "orgs/full/storage").json()["size"])
        response = registry.finish_upload(registry.start_upload("full/app"), layer, digest_of(layer))
        assert "quota exceeded" in ok(response, 403).text

    def assert_retention_deletes(self):
        registry, recent = self.owner.registry(), f"pr-{secrets.token_hex(4)}"
        make_older(self.cluster, "shop", 2)
        self.push(f"shop/app:{recent}")
        self.cluster.query("UPDATE retention_place SET seen_at = '-infinity'")  # ends the claim of a replaced keeper
        run_rules(self.cluster, lambda: set(registry.tags("shop/app")) == {"v1", "pr-kept", recent})
        other = ok(registry.manifest("shop/app", "pr-kept")).content
        assert "immutable" in ok(registry.put_manifest("shop/app", "v1", other), 403).text
