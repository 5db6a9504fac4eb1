"""`packhouse apply` and `packhouse export`."""

import contextlib
import itertools
import json
import os
import queue
import subprocess

import jsonschema
import pytest

from harness.client import push
from harness.mock import Mock, body_of, send
from harness.registry import ok, open_connection
from harness.signing import Key

SECRETS = {"CLIENT": "client-secret-1", "HOOK": "hook-secret-1", "LOGIN": "login-secret-1"}
EVERYTHING = """
x-hook: &hook {events: [quota, package], config: {url: "https://hooks.example.org/a", secret: {env: HOOK}}}
users:
  ada: {email: ada@example.org, name: Ada, quota: {size: 2G}}
  on: {}
  no:
site_admins: [ada]
suspended_users: [no]
issuers:
  - issuer: https://id.example.org
    audience: packhouse
    sign_in: {client_id: 0123, client_secret: {env: CLIENT}, scopes: [openid, email], renewal: false}
    rules: [{match: {sub: "system:serviceaccount:*"}, robot: acme+ci}]
  - {issuer: https://id.example.org, audience: second, enabled: off}
directories:
  - {url: "ldaps://ldap.example.org", kind: openldap, base_dn: "dc=example,dc=org", bind_dn: cn=reader, enabled: false,
     bind_password: {env: CLIENT}, sync_interval: 1h}
group_mappings:
  - {issuer: https://id.example.org, group: Admins}
  - {issuer: "ldaps://ldap.example.org", group: "CN=Ärzte und Admins, DC=example, DC=org"}
sign_in_policy: {owner_invitations: true, emergency_accounts: [ada], max_token_lifetime: 90d}
webhooks: [*hook]
mirrors:
  index.docker.io: {organization: hub}
organizations:
  hub:
    owners: [site-admin]
    default_package_visibility: public
    sso: {issuer: https://id.example.org}
    sso_required: true
    max_sign_in_age: 7d
    cache: {url: docker.io, username: me, password: {env: LOGIN}, max_age: 10m, keep_days: null, active: false,
      delay: 3d, delay_tags: [latest, "alpine:3*"]}
  acme:
    description: "Grüße: 1"
    owners: [ada, site-admin]
    members: [on]
    sso: {issuer: https://id.example.org}
    robots:
      ci: {may_create_packages: true}
    teams:
      web: {parent_team_slug: core-team, members: [on, acme+ci]}
      core-team: {name: Core Team, privacy: closed, maintainers: [on], members: [ada]}
    repositories:
      App: {source_url: "https://git.example.org/acme/app", teams: {web: push}, collaborators: {on: admin}}
    package_roles: [{team: web, role: write, pattern: "web/*"}, {robot: acme+CI, role: read}]
    group_mappings:
      - {issuer: https://id.example.org, group: /web, team: web, role: maintainer}
      - {issuer: https://id.example.org, group: /web}
    replication:
      - {mode: pull, url: "https://Other.example.org/x/", packages: [a], active: false}
      - {mode: pull, url: "https://other.example.org/x", packages: [b], active: false}
      - {mode: push, url: "https://other.example.org/y", active: false, share_private: true}
    signers:
      release: {type: key, public_key: KEY}
    policy: {mode: audit, workflows: [{repository: linked}], exempt: [acme+ci]}
    quota: {size: 50G}
    retention:
      protect: [1.10, no]
      protect_referrers: true
      rules: [{name: old, tags: ["*"], keep: {newest: 5, pushed_within: 14 days}}]
    webhooks:
      - <<: *hook
        active: false
""".replace("KEY", json.dumps(Key().public_pem))


class Client:
    """Runs the client in a directory, against one registry."""

    def __init__(self, cluster, directory):
        self.directory, self.program = directory, cluster.dir / "bin/packhouse-client"
        self.env = {"PACKHOUSE_URL": cluster.url(), "PACKHOUSE_TOKEN": cluster.env["PACKHOUSE_ADMIN_TOKEN"], **SECRETS}
        self.stderr = ""  # of the last command

    def __call__(self, *words, text="", status=0, warning="", **env):
        done = subprocess.run([self.program, *words], input=text.encode(), env={**self.env, **env}, check=False,
                              cwd=self.directory, capture_output=True, timeout=300)
        output = (done.stderr if status == 1 else done.stdout).decode()
        assert done.returncode == status, (done.stdout.decode(), done.stderr.decode())
        assert b"-secret-" not in done.stdout + done.stderr
        self.stderr = done.stderr.decode()
        assert warning in self.stderr
        unexpected = [line for line in self.stderr.splitlines() if " matches 0 stored " not in line]
        assert status == 1 or warning or words[0] == "export" or not unexpected, unexpected
        return output

    def apply(self, text, *words, **options):
        """The action of each object that has one."""
        steps = json.loads(self("apply", "-", "--json", "--yes", *words, text=text, **options))
        return {step["object"].removeprefix("organizations/"): step["action"] for step in steps}

    def error(self, text, *words, **options):
        return self("apply", "-", "--yes", *words, text=text, status=1, **options)


class Proxy(Mock):
    """Forwards requests. Responds to the first with 429, and kills the client after the registry's `last` change."""

    def __init__(self, cluster):
        self.registry, self.clients, self.last, self.is_busy = cluster.url(), queue.Queue(), 0, True
        super().__init__()
        handler = self.server.RequestHandlerClass
        handler.do_DELETE = handler.do_PATCH = handler.do_GET

    def answer(self, request):
        body = body_of(request)
        if self.is_busy:
            self.is_busy = False
            send(request, 429, {}, **{"Retry-After": "1"})
            return
        with contextlib.closing(open_connection(self.registry)) as registry:
            registry.request(request.command, request.path, body or None, dict(request.headers))
            response = registry.getresponse()
            content = response.read()
        if request.command != "GET" and not any(word in request.path for word in
                                                ("preview", "comparison", "authoriz", "dry-runs")):
            self.last -= 1
        if self.last == 0:
            self.clients.get(timeout=300).kill()
        else:
            send(request, response.status, content, **{"X-OAuth-Scopes": response.getheader("X-OAuth-Scopes", "")})


@pytest.fixture(name="cluster", scope="module")
def own_cluster(start_cluster):
    cluster = start_cluster(storage=1, workers=1)
    yield cluster
    cluster.stop()


@pytest.fixture(name="client")
def new_client(cluster, tmp_path):
    return Client(cluster, tmp_path)


def test_export_recreates_the_registry_even_if_apply_is_killed(cluster, client, start_cluster, tmp_path):
    assert set(client.apply(EVERYTHING, "--dry-run", status=2).values()) == {"create", "update"}
    ok(cluster.admin("GET", "users/ada"), 404)
    client.apply(EVERYTHING)
    records = cluster.query("SELECT * FROM managed_object ORDER BY 1, 2")
    assert client.apply(EVERYTHING) == client.apply(EVERYTHING, "--dry-run") == {}
    assert cluster.query("SELECT * FROM managed_object ORDER BY 1, 2") == records and "-secret-" not in str(records)
    assert cluster.query("SELECT FROM token WHERE note LIKE 'Temporary%%' AND revoked_at IS NULL") == []

    exported, document = client("export"), json.loads(client("export", "--json"))
    jsonschema.validate(document, json.loads(client("export", "--schema")))
    acme = document["organizations"]["acme"]
    assert acme["retention"]["protect"] == ["1.10", "no"] and '- "1.10"\n      - "no"\n' in exported
    assert acme["teams"]["web"] == {"privacy": "closed", "parent_team_slug": "core-team", "members": ["acme+ci", "on"]}
    assert acme["repositories"]["App"]["collaborators"] == {"on": "admin"}
    assert document["issuers"][0]["sign_in"]["client_id"] == "0123"
    assert document["organizations"]["hub"]["cache"]["password"] == {"env": "ORGANIZATIONS_HUB_CACHE_PASSWORD"}

    empty = start_cluster(storage=1, workers=1)
    other = Client(empty, tmp_path)
    other.env |= {line.split()[-1]: "x" for line in exported.splitlines() if " env: " in line}
    (tmp_path / "all.yaml").write_text(exported, encoding="utf-8")
    with contextlib.closing(Proxy(empty)) as proxy:
        for attempt in itertools.count():
            proxy.last, proxy.clients = 3 + 2 * attempt, queue.Queue()
            with subprocess.Popen([other.program, "apply", tmp_path / "all.yaml"], stdout=subprocess.DEVNULL,
                                  env={**other.env, "PACKHOUSE_URL": proxy.url}) as process:
                proxy.clients.put(process)
            if process.returncode != -9:
                break
    assert process.returncode == 0 and attempt > 3
    assert other("export") == exported and other.apply(exported) == {}
    empty.stop()

    assert client.apply(EVERYTHING, LOGIN="login-secret-2") == {"hub/cache": "update"}
    [hook] = ok(cluster.admin("GET", "admin/hooks"), 200).json()
    ok(cluster.admin("PATCH", f"admin/hooks/{hook['id']}/config", {"secret": None}), 200)
    ok(cluster.admin("PATCH", "orgs/acme", {"description": "by hand"}), 200)
    plan = client("apply", "-", "--dry-run", text=EVERYTHING, status=2, LOGIN="login-secret-2")
    assert 'description: "by hand" -> "Grüße: 1"' in plan and "config.secret: (secret)" in plan and "2 changes" in plan

    rest = "users: {ada: {}, no: {}}"
    assert set(client.apply(rest).values()) == {"keep"}
    client.apply(rest, "--prune", "--name", "default")
    left = json.loads(client("export", "--json"))
    assert set(left) == {"authoritative", "users", "site_admins", "organizations", "sign_in_policy", "issuers"}
    assert [issuer["audience"] for issuer in left["issuers"]] == ["packhouse"]
    assert left["site_admins"] == ["site-admin"]
    assert left["organizations"]["acme"]["owners"] == ["ada", "site-admin"]
    settings = set(document["organizations"]["hub"]) - {"sso", "cache", "max_sign_in_age"}
    assert set(left["organizations"]["acme"]) == settings | {"description"}
    assert "cache" not in left["organizations"]["hub"] and "sso" in left["organizations"]["hub"]


def test_prune_spares_unmanaged_shared_and_needed_objects(cluster, client):
    owner, member = cluster.new_user(["admin:org", "read:packages"]), cluster.new_user()
    cluster.new_organization("two", owner.login)
    client.env["PACKHOUSE_TOKEN"] = owner.token
    for team in ("manual", "adopted"):
        ok(cluster.admin("POST", "orgs/two/teams", {"name": team}), 201)

    def teams(text):
        return f"organizations: {{two: {{teams: {{{text}}}}}}}"

    first = (f"organizations: {{two: {{owners: [{owner.login}], members: [{member.login}],"
             "teams: {adopted, a, both, parent: {privacy: closed}}}}")
    assert client.apply(first, "--name", "a")["two/teams/adopted"] == "adopt"
    client.apply(teams("b, both, child: {parent_team_slug: parent}"), "--name", "b")
    assert "--prune needs --name" in client.error(teams(""), "--prune")
    assert "declare nothing" in client.error("# empty", "--prune", "--name", "a")
    assert client.apply(teams(f"a: {{members: [{member.login}]}}"), "--prune", "--name", "a") == {
        f"two/teams/a/members/{member.login}": "create", "two/teams/adopted": "delete", "two/teams/both": "keep",
        "two/teams/parent": "keep", f"two/members/{owner.login}": "keep"}
    assert {team["slug"] for team in ok(cluster.admin("GET", "orgs/two/teams"), 200).json()} == {
        "manual", "a", "b", "both", "parent", "child"}
    assert client.apply(teams("b, child"), "--prune", "--name", "b") == {
        "two/teams/both": "delete", "two/teams/child": "keep"}
    base = f"organizations: {{two: {{members: [{member.login}], teams: {{t}}, robots: {{r}}}}}}"
    client.apply(teams("a"), "--prune", "--name", "a")
    client.apply(base, "--name", "base")
    client.apply(f"organizations: {{two: {{teams: {{b: {{members: [{member.login}]}}}},"
                 "package_roles: [{team: t, role: read}, {robot: two+r, role: read}]}}", "--name", "roles")
    assert client.apply(teams(""), "--prune", "--name", "base") == {
        f"two/members/{member.login}": "keep", "two/teams/t": "keep", "two/robots/r": "keep"}
    role = "organizations: {two: {package_roles: [{team: t, role: read, pattern: %s}]}}"
    assert "use web, or write ./two/web" in client.error(role % "two/web")
    assert "create" in client.apply(role % "./two/web", "--name", "literal", warning="matches 0 stored").values()
    for pattern in "./two/web", "two/web":
        assert client.apply(role % pattern, "--name", "literal", "--prune") == {}
    assert "no longer be an owner" in client.error(f"organizations: {{two: {{members: [{owner.login}]}}}}")
    assert "would lose access" in client.error("organizations: {two: {sso: {issuer: x}, sso_required: true}}")
    assert "with the scope repo" in client.error("organizations: {two: {repositories: {a}}}")
    assert "needs a site administrator" in client.error("organizations: {two: {quota: {size: 1}}}")

    # An owner's false records must not make an administrator's run delete the quota, or another organization's team.
    admin = cluster.env["PACKHOUSE_ADMIN_TOKEN"]
    ok(cluster.admin("PUT", "orgs/two/quota", {"size": 5}), 200)
    client("api", "orgs/two/managed-objects", "-X", "PATCH", "--data", json.dumps({"configuration": "site", "objects": [
        {"name": "organizations/two/quota"}, {"name": "site_admins/site-admin"}, {"name": "x", "secret": "guess"}]}))
    comparison = {"configuration": "site", "name": "x", "secret": "guess"}
    for token, matches in ((owner.token, True), (admin, False)):
        assert json.loads(client("api", "orgs/two/managed-objects/comparison", "--data", json.dumps(comparison),
                                 PACKHOUSE_TOKEN=token)) == {"matches": matches}
    assert client.apply(teams(""), "--prune", "--name", "site", PACKHOUSE_TOKEN=admin) == {"two": "adopt"}
    assert "add site-admin to the owners" in client.error("organizations: {two: {repositories: {a}}}",
                                                          PACKHOUSE_TOKEN=admin)
    ok(cluster.admin("DELETE", "orgs/two"), 202)
    assert cluster.query("SELECT FROM managed_object WHERE name LIKE 'organizations/two%%'") == []


def test_pending_roles_previews_and_tokens(cluster, client, user, tmp_path):
    text = f"""organizations:
      three:
        owners: [site-admin, {user.login}]
        robots: {{pull: {{tokens: {{cluster: {{scopes: [read:packages], file: token}}}}}}}}
        packages:
          a/b: {{users: {{three+pull: read}}, webhooks: [{{config: {{url: "https://example.org"}}}}]}}
    """
    role, token = "three/packages/a:b/users/three+pull", "three/robots/pull/tokens/cluster"
    assert client.apply(text, "--name", "three")[role] == "pending"
    first = (tmp_path / "token").read_text()
    assert (tmp_path / "token").stat().st_mode & 0o777 == 0o600
    digest = push(user, "three/a/b", "1")
    push(user, "three/a/b", "2")
    assert client.apply(text, "--name", "three")[role] == "create"
    assert json.loads(client("export", "three", "--packages", "--json"))["organizations"]["three"]["packages"]["a/b"][
        "users"]["three+pull"] == "read"
    (tmp_path / "token").unlink()
    assert client.apply(text, "--name", "three") == {}
    (tmp_path / "token").touch()
    assert client.apply(text, "--name", "three") == {token: "update"}
    assert "401" in client("whoami", status=1, PACKHOUSE_TOKEN=first)
    assert "three+pull" in client("whoami", PACKHOUSE_TOKEN=(tmp_path / "token").read_text())

    hooks = 'organizations: {three: {webhooks: [{config: {url: "https://example.org"}}]}}'
    creator = cluster.new_token(user.login, ["admin:org", "read:packages"])
    client.apply(hooks, "--name", "hooks", PACKHOUSE_TOKEN=creator)
    ok(cluster.admin("PUT", f"orgs/three/memberships/{user.login}", {"role": "member"}), 200)
    assert list(client.apply(hooks, "--name", "hooks").values()) == ["update"]
    assert not ok(cluster.admin("GET", "orgs/three/hooks"), 200).json()[0]["disabled"]

    rules = """organizations:
      three:
        retention: {minimum_age: 0s, rules: [{name: all, tags: ["*"], keep: {newest: 0}}]}
        policy: {mode: enforce, workflows: [{repository: linked}]}
    """
    plan = client("apply", "-", "--dry-run", "--name", "rules", text=rules, status=2)
    assert f"delete a/b@{digest} [1]: all" in plan and f"refuse a/b@{digest} [1]: not pushed by" in plan
    ok(user.registry().manifest("three/a/b", "1"), 200)

    # The preview includes images below the minimum age, and those that lose their protection.
    rules = rules.replace("minimum_age: 0s, ", "")
    later = f"delete later a/b@{digest} [1]: all"
    assert later in client("apply", "-", "--dry-run", "--name", "rules", text=rules, status=2)
    client.apply(rules + '    packages: {a/b: {retention: {protect: ["1"]}}}', "--name", "rules")
    assert later in client("apply", "-", "--dry-run", "--prune", "--name", "rules", text=rules, status=2)

    wider = text.replace("read:packages", "write:packages")
    assert "replaces the current one" in client("apply", "-", "--dry-run", "--name", "three", text=wider, status=2)
    assert "missing/token" in client.error(wider.replace("file: token", "file: missing/token"), "--name", "three")
    assert cluster.query("SELECT FROM token WHERE note LIKE 'Temporary%%' AND revoked_at IS NULL") == []


def test_repeated_entries_and_drift_from_an_export(cluster, client):
    def declare(*entries):
        hooks = [{"config": {"url": "https://example.org/a", **config}, **fields} for config, fields, _ in entries]
        rules = [{"mode": "pull", "url": "https://example.org", "active": False, **rule} for _, _, rule in entries]
        client.apply(json.dumps({"organizations": {"four": {
            "owners": ["site-admin"], "repositories": {"app": {}}, "webhooks": hooks, "replication": rules}}}),
            "--name", "four", "--prune")
        return json.loads(client("export", "four", "--json"))["organizations"]["four"]

    login = {"username": "me", "password": {"env": "LOGIN"}}
    first = ({"secret": {"env": "HOOK"}, "content_type": "json"}, {"events": ["quota"]},
             {"packages": ["a"], "prune": True, "tags": ["v*"], **login})
    second = ({}, {}, {"packages": ["b"]})
    both, one = declare(first, second), declare(second)
    assert (one["webhooks"], one["replication"]) == (both["webhooks"][1:], both["replication"][1:])

    for path in ("a-b", "a/b"):
        ok(cluster.admin("POST", "orgs/four/hooks", {"config": {"url": f"https://example.org/{path}", "secret": "x"}}),
           201)
    exported = client("export", "four")
    secrets = {line.split()[-1]: "x" for line in exported.splitlines() if " env: " in line}
    assert len(secrets) == 2
    client.apply(exported, "--name", "four", **secrets)
    client.apply("organizations: {four: {repositories: {app: {visibility: public}},"
                 'webhooks: [{config: {url: "https://example.org/a", insecure_ssl: "1"}}]}}', "--name", "four")
    assert len(client.apply(exported, "--name", "four", **secrets)) == 2
    assert client("export", "four") == exported


def test_export_marks_literal_patterns(cluster, client):
    document = """organizations: {lab: {owners: [site-admin], teams: {t: {}},
      cache: {url: "https://upstream.invalid/vendor", active: false, packages: [./vendor/*, tools/*]},
      package_roles: [{team: t, role: read, pattern: ./lab/a/*}],
      policy: {mode: audit, packages: [./vendor/*]},
      retention: {fixed_tags: ["./lab/tool:v*", "!./lab/tool:v0"],
                  rules: [{name: r, tags: ["*"], packages: [./asp.net/*], keep: {newest: 1}}]}}}"""
    client.apply(document)
    exported = client("export", "lab")
    assert exported.count("./") == document.count("./")
    # Without their records, the objects are like those that were made by hand.
    cluster.query("DELETE FROM managed_object WHERE starts_with(name, 'organizations/lab')")
    assert set(client.apply(exported, "--dry-run", "--name", "lab").values()) == {"adopt"}
    ok(cluster.admin("PUT", "orgs/lab/retention", {"fixed_tags": [], "rules": []}), 200)
    assert client.apply(exported, warning="matches 0 stored")["lab/retention"] == "update"
    assert client("export", "lab") == exported
    client.apply(exported.replace("  lab:", "  lab2:"))


def test_apply_warns_of_patterns_that_match_nothing(cluster, client, user):
    cluster.new_organization("typos", user.login)
    token = cluster.new_token(user.login, ["admin:org", "write:packages", "delete:packages"])
    user.registry().push_image("typos/prod/web", "v1", [b"web"])
    document = """organizations: {typos: {teams: {t: {}}, package_roles: [{team: t, role: read, pattern: NAME/*}],
      replication: [{mode: push, url: "https://upstream.invalid", active: false, packages: [NAME/*]}],
      policy: {mode: audit, packages: [NAME/*]}, retention: {fixed_tags: ["NAME/*:v*"]}}}"""
    for words, status in (["--dry-run"], 2), ([], 0):
        client.apply(document.replace("NAME", "prdo"), *words, status=status, PACKHOUSE_TOKEN=token,
                     warning="typos/retention: fixed_tags: prdo/*:v* matches 0 stored tags")
        assert client.stderr.count("matches 0 stored") == 4
    client.apply(document.replace("NAME", "prod"), PACKHOUSE_TOKEN=token)
    assert not client.stderr


def test_files_as_people_save_them(client, tmp_path):
    data = tmp_path / "map/..2026"
    data.mkdir(parents=True)
    (data / "a.yaml").write_bytes("\ufeff# a comment\r\nusers:\r\n  yes: {}\r\n---\r\nusers: {off: {}}\r\n".encode())
    (data / "b.json").write_text('{\n\t"users": {"null": {"name": "\\ud83d\\ude00", "quota": {"size": 1e+06}}}\n}',
                                 encoding="utf-16")
    (tmp_path / "map/..data").symlink_to("..2026")
    for name in os.listdir(data):
        (tmp_path / "map" / name).symlink_to(f"..data/{name}")
    assert client("apply", "map", "--dry-run", "--name", "files", status=2).splitlines()[:-1] == [
        "create users/yes", "create users/off", "create users/null", '    name: "😀"', "create users/null/quota",
        "    size: 1000000"]

    bomb = "x-0: &0 [a, a]\n" + "".join(f"x-{n + 1}: &{n + 1} [*{n}, *{n}, *{n}]\n" for n in range(25))
    org = "users: {eve: {}}\norganizations:\n  bad:\n    owners: [eve]\n    "
    for text, message in (
            ("user: {}", ":1: unknown key user; did you mean users?"),
            ("users:\n  a: {}\n  a: {}", ":3: the key a is already in line 2"),
            ("users:\n\ta: {}", "indent with spaces"),
            ("users: {a_b: {}}", ":1: a name in users is not a valid name: use a-z"),
            ("", ":1: the file is empty"),
            ("organizations: {bad: {owners: [site-admin], sso_required: true, repositories: {a}}}", "authorized for"),
            (bomb, "with its aliases expanded"),
            (org + "members: [EVE]", ":5: organizations/bad/members/eve is already declared at (standard input):4"),
            (org + "members: [nobody]", ":5: nobody is neither declared"),
            (org + "retention: {protect: [*]}", "put quotes around a value that starts with *"),
            (org + "retention: {rules: [{name: a, keep: {newest: 010}}]}", ":5: newest must be a whole number"),
            (org + "cache: {url: a.example, username: a, password: my-secret-1}", ":5: password is a secret"),
            (org + "cache: {url: a.example, username: a, password: {env: UNSET}}", "UNSET is not set"),
            (org + "package_roles: [{role: read}]", "robot"),
            (org + "package_roles: [{robot: ci, role: read}]", "as ORG+ci"),
            ("organizations: {site-admin: {owners: [site-admin]}}", "already_exists"),
            (org + "max_sign_in_age: 30s", "max_sign_in_age must be at least 60"),
            (org + "robots: {r: {tokens: {a: {scopes: [read:package], file: t}}}}", "must be one of: read:packages"),
            (org + "robots: {r: {tokens: {a: &t {scopes: [read:packages], file: t}, b: *t}}}", "already the file of"),
            (org + "robots: {r: {tokens: {a: {scopes: [read:packages], file: map/..data/a.yaml}}}}", "only a token"),
            (org + "teams: {a: {parent_team_slug: b}, b: {parent_team_slug: a}}", "cycle")):
        assert message in client.error(text), text
    assert "users/eve" in client.apply("users: {eve: {}}", "--dry-run", status=2)
