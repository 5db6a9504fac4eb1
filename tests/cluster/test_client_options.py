"""The client's output options, its completion, and the commands that show and change single objects."""

import json
import re
import unicodedata

from harness.client import logged_in_owner, new_shell, push  # noqa: F401
from harness.cluster import ROOT
from harness.issuer import KubernetesCluster
from harness.registry import MANIFEST, digest_of, ok
from harness.run import run

SHARES_CLUSTER = True


def test_output_can_be_filtered_limited_and_traced(packhouse, owner):
    for name in ("a", "b"):
        push(owner, f"{owner.org}/{name}", "1")
    packages = ("package", "list", owner.org)
    assert packhouse(*packages, "-L", "1", "-q", "length") == "1\n"
    assert packhouse(*packages, "--json-fields", "name, visibility", "-q", "sort[0]") == (
        '{"name":"a","visibility":"private"}\n')
    assert json.loads(packhouse("api", "user", "--json-fields", "login")) == {"login": owner.login}
    assert re.search("no field nam; the fields are .*name", packhouse.error(*packages, "--json-fields", "nam"))
    assert "--json-fields" in packhouse.error(*packages, "--json", "name")
    assert re.fullmatch(r"debug: GET http\S+/user: 200, \d+ ms, request ID \S+\n",
                        packhouse.attempt("api", "user", "--debug").stderr)


def test_tables_align_wide_and_combining_characters(packhouse, owner):
    for number, name in enumerate(("支付和退款组", "Cafe\u0301", "Сервис")):
        packhouse("api", f"orgs/{owner.org}/teams", "-f", f"name=t{number} {name}")

    def column_of_last_cell(line):
        return sum(0 if unicodedata.combining(one) else 1 + (unicodedata.east_asian_width(one) == "W")
                   for one in line[:line.rindex("  ")])

    lines = packhouse("team", "list", owner.org).splitlines()[1:]
    assert "支付和退款组" in lines[0] and len(set(map(column_of_last_cell, lines))) == 1, lines


def test_terminal_gets_colors_and_indented_json(packhouse, owner):
    assert f'\n  "login": "{owner.login}"' in packhouse.on_terminal("api", "user", prompt=owner.login, reply="")[1]
    command = f"{packhouse.program} org members {owner.org}"
    for variables, colored in (([], True), (["NO_COLOR=1"], False)):
        output = run("env", "-i", f"HOME={packhouse.home}", "TERM=xterm", *variables,
                     "script", "-qec", command, "/dev/null")
        assert ("\x1b[1mUSERNAME\x1b[m" in output) == colored


def test_ctrl_c_ends_a_hidden_prompt(cluster, packhouse):
    status, screen = packhouse.on_terminal("login", cluster.url(), "--with-token", prompt="Token: ", reply="typed\x03")
    assert status == 1 and "canceled" in screen and "typed" not in screen


def test_completion_script_loads_and_offers_teams(packhouse, owner):
    run("bash", "-ec", packhouse("completion", "bash") + "complete -p packhouse")
    assert packhouse("completion", "zsh").startswith("#compdef packhouse")
    assert "expected bash or zsh" in packhouse.error("completion", "fish")
    packhouse("team", "add", f"{owner.org}/Core Team")
    assert f"{owner.org}/core-team" in packhouse("complete", "team", "show", f"{owner.org}/c").split()
    assert packhouse("complete", "access", "grant", f"{owner.org}/app", "read", "--team", "") == "core-team\n"


def test_accounts_are_shown_and_changed(packhouse, owner):
    packhouse("org", "set", owner.org, "--description", "镜像", "--members-create", "off", "--base-role", "none")
    assert re.search(r"Description: +镜像\n.*Base role: +none\nMembers create packages: +no\n",
                     packhouse("org", "show", owner.org), flags=re.S)
    assert "镜像" not in packhouse("org", "set", owner.org, "--description", "")
    assert "--base-role must be" in packhouse.error("org", "set", owner.org, "--base-role", "reed")
    assert "expected on or off" in packhouse.error("org", "set", owner.org, "--inherit", "yes")
    assert "at least one setting" in packhouse.error("org", "set", owner.org)
    assert re.match(f"Username: +{owner.login}\n", packhouse("user", "show", owner.login))
    packhouse("team", "add", f"{owner.org}/core")
    assert re.search(r"Members: +\d", packhouse("team", "show", f"{owner.org}/core"))
    packhouse("robot", "add", f"{owner.org}/deploy")
    token = packhouse("robot", "token", f"{owner.org}/deploy", "--note", "cluster").strip()
    shown = packhouse("robot", "show", f"{owner.org}/deploy")
    assert re.search(r"cluster +\S*write:packages", shown) and token not in shown


def test_size_of_an_index_is_that_of_its_platforms(packhouse, owner):
    name, registry = f"{owner.org}/multi", owner.registry()
    images = {cpu: registry.push_image(name, cpu, [bytes(size)]) for cpu, size in (("amd64", 20000), ("arm64", 30000))}
    media_type = "application/vnd.oci.image.index.v1+json"
    index = {"schemaVersion": 2, "mediaType": media_type, "manifests": [
        {"mediaType": MANIFEST, "digest": digest_of(image), "size": len(image),
         "platform": {"os": "linux", "architecture": cpu}} for cpu, image in images.items()]}
    ok(registry.put_manifest(name, "both", json.dumps(index).encode(), media_type), 201)
    for command in ("tag", "list", name), ("version", "list", name), ("version", "show", f"{name}:both"):
        assert re.search(r"20(\.\d)? kB - 30(\.\d)? kB", packhouse(*command)), command


def test_robot_add_creates_the_role_and_the_token(packhouse, owner):
    org = owner.org
    token = packhouse("robot", "add", f"{org}/pusher", "--role", "write", "--pattern", "web/*", "--create-token")
    assert re.fullmatch(r"\w+\n", token)
    assert re.search(r"Roles: +write on web/\*\nCreates packages: +yes, through its role on web/\*\n",
                     packhouse("robot", "show", f"{org}/pusher"))
    for role, scopes in {"read": {"read:packages"}, "admin": {"write:packages", "delete:packages"}}.items():
        robot = packhouse.json("robot", "add", f"{org}/{role}", "--role", role, "--create-token")
        assert scopes <= set(robot["token"]["scopes"]) <= {"read:packages", *scopes}
        assert robot["access"]["roles"] == [{"pattern": "*", "role": role}]
    assert re.search(r"\+read\s+no\s.*read on \*\s+never", packhouse("robot", "list", org))
    for options, message in ((("--role", "read", "--pattern", "a b"), "deleted again"), (("--role", "x"), "expected"),
                             (("--pattern", "x"), "needs --role"),
                             (("--role", "read", "--pattern", f"{org}/web"), f"write ./{org}/web"),
                             (("--days", "1"), "need --create-token")):
        assert message in packhouse.error("robot", "add", f"{org}/refused", *options)
    assert "refused" not in packhouse("robot", "list", org)
    assert "already exists; `packhouse robot token" in packhouse.error("robot", "add", f"{org}/pusher")


def test_role_revoke_names_the_stored_pattern(packhouse, owner):
    role = "--robot", f"{owner.org}+literal", "--pattern", f"./{owner.org}/later/*"
    packhouse("robot", "add", f"{owner.org}/literal", "--role", "read", *role[2:])
    assert f"on {owner.org}/{owner.org}/later/*" in packhouse("role", "revoke", owner.org, *role, "--yes")


def test_robot_list_shows_what_a_robot_can_do(packhouse, owner):
    org = owner.org
    packhouse("robot", "add", f"{org}/narrow", "--role", "admin", "--create-token", "--scope", "read:packages",
              "--days", "3")
    packhouse("robot", "add", f"{org}/notoken", "--role", "write")
    assert "has no role yet" in packhouse.attempt("robot", "add", f"{org}/direct", "--create-token").stderr
    for name, role in ("one", "admin"), ("two", "read"):
        push(owner, f"{org}/{name}", "1")
        packhouse("access", "grant", f"{org}/{name}", role, "--robot", f"{org}+direct")
    packhouse("role", "grant", org, "read", "--robot", f"{org}+notoken", "--pattern", f"./{org}/web")
    listed = packhouse("robot", "list", org)
    for row in (r"\+narrow +needs a push token .* pull until [\d-]{10}$",
                r"\+direct .*up to admin on 2 packages .* pull,push$",
                rf"\+notoken +needs a push token .*matches only {org}/{org}/web.* none$"):
        assert re.search(row, listed, re.M), listed
    assert f"matches only {org}/{org}/web" in packhouse.attempt("role", "list", org).stderr
    words = ("access", "list", f"{org}/one")
    assert re.search(rf"^user +{org}\+direct", packhouse(*words), re.M)
    assert re.search(rf"^robot +{org}\+direct", packhouse.on_terminal(*words, prompt="TYPE", reply="")[1], re.M)


def test_webhook_keeps_the_settings_that_are_not_given(packhouse, owner):
    hook = packhouse.json("webhook", "add", owner.org, "https://a.invalid/", "--secret-file", "-", stdin="secret")
    change = ("webhook", "set", owner.org, hook["id"])
    assert "removes the webhook's secret" in packhouse.error(*change, "--url", "https://b.invalid/")
    packhouse(*change, "--url", "https://b.invalid/", "--secret-file", "-", stdin="secret")
    changed = packhouse.json(*change, "--active", "off")
    assert (changed["active"], changed["events"]) == (False, hook["events"])
    assert changed["config"] == {**hook["config"], "url": "https://b.invalid/"} and changed["config"]["secret"]
    assert not packhouse.json(*change, "--secret-file", "none")["config"].get("secret")


def test_issuers_are_managed(cluster, packhouse, owner):
    (packhouse.home / "keys").write_text(json.dumps(KubernetesCluster("cli").jwks()))  # so that nothing is fetched
    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    packhouse("robot", "add", f"{owner.org}/pods")
    rules = json.dumps([{"match": {"sub": "pod"}, "robot": f"{owner.org}+pods"}])
    issuer = packhouse.json("issuer", "add", "https://id.invalid", "--audience", "cli", "--rules", "-",
                            "--keys", "keys", stdin=rules)["id"]
    assert f"{owner.org}+pods" in packhouse("issuer", "show", issuer)
    assert "revokes the tokens" in packhouse.error("issuer", "set", issuer, "--enabled", "off")
    packhouse("issuer", "set", issuer, "--enabled", "off", "--rules", "none", "--yes")
    packhouse("issuer", "delete", issuer, "--dry-run")
    assert re.search(rf"^{issuer} +https://id.invalid +cli +no +0$", packhouse("issuer", "list"), flags=re.M)
    packhouse("issuer", "delete", issuer, "--yes")
    assert "was not found" in packhouse.error("issuer", "show", issuer)


def test_as_admin_overrides_the_token_only_for_the_local_registry(cluster, packhouse, owner):
    def on_server(*words, **variables):
        return run("env", f"HOME={packhouse.home}", f"PACKHOUSE_TOKEN={owner.token}",
                   *(f"{name}={value}" for name, value in variables.items()), ROOT / "deploy/packhouse", *words)

    admin = on_server("--dir", cluster.dir, "--as-admin", "api", "user", "-q", ".login", PACKHOUSE_TOKEN="")
    assert admin != on_server("--dir", cluster.dir, "api", "user", "-q", ".login") == f"{owner.login}\n"
    assert admin == on_server("--as-admin", "api", "user", "-q", ".login", PACKHOUSE_DIR=cluster.dir,
                              PACKHOUSE_URL="http://other.invalid")
    assert "storage-1" in on_server("--as-admin", "nodes", "--dir", cluster.dir)
    assert f"the token of {owner.login} cannot administer" in packhouse.error("org", "add", "x", "--owner", "y",
                                                                              "--as-admin")
    assert packhouse("--as-admin", "api", "user", "-q", ".login", PACKHOUSE_URL=cluster.url(),
                     PACKHOUSE_TOKEN=cluster.env["PACKHOUSE_ADMIN_TOKEN"]) == admin


def test_every_command_accepts_each_spelling_of_teams_and_robots(packhouse, owner):
    org, package = owner.org, f"{owner.org}/app"
    push(owner, package, "1")
    packhouse("team", "add", f"{org}/Core Team")
    packhouse("robot", "add", f"{org}/ci")
    spellings = [("--team", name, "core-team") for name in ("core-team", f"{org}/core-team", f"{org}/Core Team")]
    spellings += [("--robot", name, f"{org}+ci") for name in ("ci", f"{org}/ci", f"{org}+ci")]
    for option, name, canonical in spellings:
        for group, target in (("access", package), ("role", org)):
            packhouse(group, "grant", target, "write", option, name)
            assert canonical in packhouse("access", "review", org, option, name)
            packhouse(group, "revoke", target, option, name, "--yes")
            assert canonical not in packhouse("access", "list", package)
    packhouse("access", "grant", package, "read", "--user", f"{org}/ci")
    assert packhouse.json("access", "check", package, f"{org}/ci")["role"] == "read"
    assert packhouse.json("repo", "add", f"{org}/web", "--team", f"{org}/core-team=write")
    grant = ("access", "grant", package, "read")
    assert f"the team other/core-team in the organization {org}" in packhouse.error(*grant, "--team", "other/core-team")
    assert f"the robot {org}+{owner.login} was not found" in packhouse.error(*grant, "--robot", owner.login)
