"""Direct roles, package settings and references in `packhouse apply` and `packhouse export`."""

import contextlib
import json
import signal
import subprocess

import jsonschema
import pytest

from harness.client import push
from harness.registry import ok
from harness.scanner import Scanner
from harness.signing import Authority, Key
from test_apply import Proxy, new_client  # noqa: F401
from test_group_mappings import company  # noqa: F401

SHARES_CLUSTER = "small"


class Organization:
    """An organization with the repositories `one` and `two`, which is configured under its own name."""

    def __init__(self, cluster, client):
        self.client, self.member = client, cluster.new_user()
        self.owner = cluster.new_user(["repo", "write:packages"])
        self.name = f"org-{self.owner.login}"
        self.apply()

    def document(self, **fields):
        return json.dumps({"authoritative": True, "organizations": {self.name: {
            "owners": ["site-admin", self.owner.login], "members": [self.member.login],
            "repositories": {"one": {}, "two": {}}, **fields}}})

    def apply(self, **fields):
        """Applies the fields, checks that the registry then matches them, and returns the export."""
        self.client.apply(self.document(**fields), "--name", self.name, "--prune")
        assert self.client.apply(self.document(**fields), "--name", self.name, "--prune", "--dry-run") == {}
        return json.loads(self.export("--json"))["organizations"][self.name]

    def error(self, **fields):
        return self.client.error(self.document(**fields), "--name", self.name)

    def export(self, *words):
        return self.client("export", self.name, "--packages", *words)

    def api(self, method, path, body, status=0):
        return self.client("api", f"orgs/{self.name}/{path}", "-X", method, "--data", json.dumps(body), status=status,
                           PACKHOUSE_TOKEN=self.owner.token)


@pytest.fixture(name="org")
def new_organization(cluster, client):
    return Organization(cluster, client)


def test_export_and_comparison_use_direct_roles(org):
    member = org.member.login
    teams = {"all": {"privacy": "closed"}, "web": {"parent_team_slug": "all", "members": [member, org.owner.login]}}
    for role in "read", "admin", "write":
        repositories = {"one": {"teams": {"all": "admin", "web": role}, "collaborators": {member: role}},
                        "two": {"collaborators": {member: role, org.owner.login: role}}}
        exported = org.apply(default_repository_permission="write", teams=teams, repositories=repositories)
        for name, roles in repositories.items():
            assert roles.items() <= exported["repositories"][name].items()
        assert "members" not in exported["teams"]["all"] and "maintainers" not in exported["teams"]["web"]


def test_mapped_roles_are_not_exported_and_direct_ones_can_be_added(client, company):  # noqa: F811
    company.owner.do("POST", company.path, company.mapping("dev", role="admin"))
    company.owner.do("POST", company.path, company.mapping("dev", team="dev"))
    company.sign_in(groups=["dev"])
    exported = client("export", company.org)
    assert company.login not in exported
    assert set(client.apply(exported, "--name", "mapped", "--prune").values()) == {"adopt"}
    for section, action, direct in ("members", "create", "member"), ("owners", "update", "admin"):
        steps = client.apply(f"organizations: {{{company.org}: {{{section}: [{company.login}]}}}}", "--name", "mapped")
        assert steps[f"{company.org}/members/{company.login}"] == action
        assert company.role() == ("admin", direct != "admin", direct)


def test_direct_and_mapped_roles_end_separately(client, company):  # noqa: F811
    def apply(**fields):
        text = json.dumps({"authoritative": True, "organizations": {company.org: {
            "owners": ["site-admin", company.owner.login], "teams": {"dev": {}},
            "repositories": {"code": {"collaborators": {company.login: "read"}}}, **fields}}})
        client.apply(text, "--name", company.org, "--prune")
        assert client.apply(text, "--name", company.org, "--prune", "--dry-run") == {}
        return company.role(), company.role("/teams/dev")

    company.sign_in(groups=["dev"])
    mappings, teams = [company.mapping("dev", team="dev")], {"dev": {"maintainers": [company.login]}}
    mapped, direct = (("member", True, None),) * 2, (("member", False, "member"), ("maintainer", False, "maintainer"))
    assert apply(group_mappings=mappings) == mapped
    assert apply(teams=teams) == apply(teams=teams, group_mappings=mappings) == direct
    assert apply(group_mappings=mappings) == mapped
    assert apply() == (None, None)


def test_mapped_owner_cannot_make_own_roles_direct(company):  # noqa: F811
    company.owner.do("POST", company.path, company.mapping("dev", role="admin"))
    company.owner.do("POST", company.path, company.mapping("dev", team="dev"))
    browser = company.sign_in(groups=["dev"])
    for place, role in ("", "admin"), ("", "member"), ("/teams/dev", "member"):
        ok(browser.call("PUT", f"orgs/{company.org}{place}/memberships/{company.login}?direct=true", {"role": role}))
        assert company.role() == ("admin", True, None) and company.role("/teams/dev")[1:] == (True, None)


def test_package_settings_converge_and_are_exported(org, client):
    push(org.owner, f"{org.name}/app", "1")
    org.api("PUT", "packages/container/app/repository", {"repository": f"{org.name}/one"})
    org.api("PUT", "packages/container/app/access/inherit", {"inherit": True})
    users = {org.member.login: "read"}
    defaults = {"visibility": "private", "repository": None, "inherits": False}
    assert org.apply(packages={"app": {"users": users}})["packages"]["app"] == {
        **defaults, "repository": "one", "actions_access": {"one": "admin"}, "users": users}
    client("api", "user/repos", "--data", '{"name": "fork", "private": false}', PACKHOUSE_TOKEN=org.owner.token)
    for settings in ({"repository": "two", "inherits": True, "actions_access": {"one": "admin"}},
                     {"repository": "one", "actions_access": {"one": "admin"}, "users": users},
                     {"visibility": "public", "actions_access": {f"{org.owner.login}/fork": "read"}},
                     {"visibility": "internal", "repository": "two", "codespaces_access": ["one", "two"]}, {}):
        assert org.apply(packages={"app": settings})["packages"]["app"] == defaults | settings
        assert client.apply(org.export(), "--name", org.name, "--prune") == {}

    exported = org.export()
    assert exported.startswith("authoritative: true\n")
    settings = "packages/container/app/settings"
    assert "405" in org.api("PATCH", "packages/container/app", {}, 1)  # it would break exports of the 0.4.0 client
    assert "not linked" in org.api("PATCH", settings, {"visibility": "public", "inherits": True}, 1)
    assert "does not exist" in org.api("PATCH", settings, {"repository": "three"}, 1)
    assert "cannot have users" in org.error(packages={"app": {"inherits": True, "users": users}})
    assert "three is neither declared" in org.error(packages={"app": {"codespaces_access": [f"{org.name}/three"]}})
    assert org.export() == exported
    org.api("PATCH", settings, {"visibility": "public", "repository": "one"})
    plan = client("apply", "-", "--dry-run", "--name", org.name, text=exported, status=2)
    assert 'visibility: "public" -> "private"' in plan and 'repository: "one" -> null' in plan


def test_secret_webhook_url_is_never_printed(cluster, org, client):
    hooks, ids = [{"active": False, "config": {"url": {"env": "CHAT"}}}], set()
    for url in "http://127.0.0.1:21400/url-secret-1", "http://127.0.0.1:21400/url-secret-2":
        client.env["CHAT"] = url  # the client's wrapper rejects any output with "-secret-"
        [exported] = org.apply(webhooks=hooks)["webhooks"]
        [hook] = ok(cluster.admin("GET", f"orgs/{org.name}/hooks"), 200).json()
        assert hook["config"]["url"] == url
        ids.add(hook["id"])
    assert len(ids) == 1
    reader = cluster.new_token(org.owner.login, ["read:config"])
    assert "CHAT" in client("api", f"orgs/{org.name}/hooks", PACKHOUSE_TOKEN=reader)
    assert client.apply(org.document(webhooks=hooks), "--name", org.name, "--dry-run", "--skip-secrets", "--prune",
                        CHAT="") == {f"{org.name}/webhooks/CHAT": "unchanged"}
    jsonschema.validate(json.loads(org.export("--json")), json.loads(client("export", "--schema")))
    assert client.apply(org.export(), "--name", org.name, **{exported["config"]["url"]["env"]: url}) == {}
    assert "url must be {env" in org.error(webhooks=[{"config": {"url": url, "url_name": "chat"}}])
    assert "webhooks" not in org.apply()


def test_signer_with_a_source_and_a_policy_that_requires_its_provenance(cluster, org, tmp_path):
    scanner, source = Scanner(cluster), {"repositories": ["https://github.com/acme/*"], "owner_ids": ["4242"]}
    signer = Authority(tmp_path).signer("https://github.com/acme/*")
    rest = {"policy": {"mode": "audit", "provenance": ["ci"]}, "retention": {"protect_referrers": True}}
    try:
        exported = org.apply(signers={"ci": signer | {"source": source}}, **rest)
        assert (exported["signers"]["ci"]["source"], exported["policy"]["provenance"]) == (source, ["ci"])
        assert "source" not in org.apply(signers={"ci": signer}, **rest)["signers"]["ci"]
        assert org.client.apply(org.document(signers={"ci": signer}, **rest), "--name", org.name) == {}
        narrower = {"repository_ids": ["1001"]}
        assert org.apply(signers={"ci": signer | {"source": narrower}}, **rest)["signers"]["ci"]["source"] == narrower
        assert "signers/ci (a declared object needs it)" in org.client(
            "apply", "-", "--name", org.name, "--prune", text=org.document(signers={}, **rest))
    finally:
        scanner.remove()


def test_key_files_and_input_errors(org, client, tmp_path):
    signers = {"release": {"type": "key", "public_key": {"file": "key.pub"}}}
    assert "cannot read the file key.pub" in org.error(signers=signers)
    key = Key().public_pem
    (tmp_path / "key.pub").write_text(key)
    exported = org.apply(signers=signers, retention={"protect_referrers": False})
    assert exported["signers"]["release"]["public_key"].strip() == key.strip()
    assert 'write `platform-team: {name: "Platform Team"}`' in org.error(teams={"Platform Team": {}})
    assert "rules has no value; write []" in org.error(retention={"rules": None})
    assert ":1: email must be an address" in client.error("users: {new: {email: nobody}}")
    (tmp_path / "org.json").write_text(org.document())
    (tmp_path / "robots").symlink_to("moved")
    assert "cannot read ./robots" in client("apply", ".", status=1)


def test_export_in_read_only_mode(cluster, org):
    push(org.owner, f"{org.name}/app", "1")
    exported = org.export()
    ok(cluster.admin("POST", "manage/v1/read-only", {"enabled": True}))
    try:
        assert org.export() == exported and "inherits" in exported
    finally:
        ok(cluster.admin("POST", "manage/v1/read-only", {"enabled": False}))


def test_signal_revokes_the_temporary_token(cluster, org, client, tmp_path):
    class Interrupter(Proxy):
        def answer(self, request):
            self.is_busy, self.last = False, -1
            if request.path.endswith("/authorizations"):
                self.clients.get(timeout=300).terminate()
            super().answer(request)

    (tmp_path / "org.json").write_text(org.document(repositories={"three": {}}))
    with contextlib.closing(Interrupter(cluster)) as proxy, subprocess.Popen(
            [client.program, "apply", tmp_path, "--name", org.name],
            env={**client.env, "PACKHOUSE_URL": proxy.url}) as process:
        proxy.clients.put(process)
    assert process.returncode == -signal.SIGTERM
    assert cluster.query("SELECT FROM token WHERE note LIKE 'Temporary%%' AND revoked_at IS NULL") == []
