"""The web UI in a real browser: user flows, appearance and error handling.

The scenarios are in web/*.mjs. They drive Debian's Chromium with playwright-core.
"""

import base64
import contextlib
import json
import re
import subprocess
from pathlib import Path

import pytest
import requests

from harness.cluster import SHARED_SETTINGS, free_ports
from harness.issuer import Key
from harness.nginx import ADDRESS, Nginx, virtual_server
from harness.passwords import set_password
from harness.provider import Provider
from harness.registry import MANIFEST, digest_of, manifest_of, ok

TAKES_LONG = True

PASSWORD = "correct horse battery"
HOSTILE = "<img src=x onerror=harmed=1><script>harmed=1</script>\u202e " + "w" * 900
README = f"""# {HOSTILE}

[a link](javascript:harmed=1) ![a picture](https://example.org/x.png) <iframe src=https://example.org></iframe>

| a | b |
|---|---|
| `code` | **strong** |

{"`*[" * 3000}

# a{" " * 60000}b

- a{" " * 30000}\u2028b
{"<!--" * 15000}
"""


def setup_secret(cluster, login):
    return ok(cluster.admin("POST", f"admin/users/{login}/password-setup"), 201).json()["setup_token"]


class World:
    """A person with a password, an organization of hers, and packages with good and with hostile texts."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.user = cluster.new_user(("repo", "admin:org", "user", "write:packages", "delete:packages"))
        self.org = f"web-{self.user.login}"
        cluster.new_organization(self.org, self.user.login)
        self.stranger, newcomer, admin = (cluster.new_user() for _ in range(3))
        ok(cluster.admin("PUT", f"users/{admin.login}/site_admin"), 204)
        for user in (self.user, self.stranger, admin):
            set_password(cluster, user.login, PASSWORD)
        registry = self.user.registry()
        for name, tags in {"web": ["1.0.0", "1.2.0", "1.3.0-rc.1"], "secret": ["v1"], "plain": ["v1"],
                           "guarded": ["held", "next", "pr-1", "pr-2", "pr-3", "stable"],
                           "many": [f"v{number:02}" for number in range(40)]}.items():
            for tag in tags:
                registry.push_image(f"{self.org}/{name}", tag, [f"{name}:{tag}".encode()])
        for name in ("package", "team/app", "team/versions"):
            registry.push_image(f"{self.org}/{name}", "v1", [name.encode()])
        registry.push_image(f"{self.org}/{self.version('package')}", "v1", [b"number"])
        ok(self.ask("PUT", f"orgs/{self.org}/packages/container/web/visibility", {"visibility": "public"}))
        registry.push_image(f"{self.user.login}/team/app", "v1", [b"own"])
        self.pulled("web", "1.2.0", {2: 40, 9: 7, 90: 1000})
        self.push_hostile(registry)
        self.crowd(registry)
        self.fill_house()
        self.issuers = []
        self.guard()
        self.welcome()
        self.given = {"url": cluster.env["PACKHOUSE_URL"], "password": PASSWORD, "org": self.org,
                      "login": self.user.login, "token": self.user.token, "admin": admin.login,
                      "stranger": self.stranger.login, "newcomer": newcomer.login,
                      "house": self.house, "team": self.team, "guarded": self.guarded, "full": self.exceed_quota(),
                      "issuer": self.provider.url, "guest": self.provider.person["preferred_username"],
                      "version": self.version("hostile"), "setup": setup_secret(cluster, newcomer.login)}

    def fill_house(self):
        """An organization whose members and teams change. Its names are untrusted text."""
        self.house = f"house-{self.user.login}"
        self.cluster.new_organization(self.house, self.user.login)
        ok(self.ask("PATCH", "user", {"name": HOSTILE[:200]}))
        ok(self.ask("POST", f"orgs/{self.house}/repos", {"name": "shop", "description": HOSTILE[:300]}), 201)
        team = {"name": "Harmless " + HOSTILE[:80], "privacy": "closed", "description": HOSTILE}
        self.team = ok(self.ask("POST", f"orgs/{self.house}/teams", team), 201).json()["slug"]
        registry = self.user.registry()
        for name in ("gone", "wrong"):
            registry.push_image(f"{self.house}/{name}", "v1", [name.encode()])
            ok(self.ask("DELETE", f"orgs/{self.house}/packages/container/{name}", None), 204)
        registry.push_image(f"{self.house}/kept", "v1", [b"kept"])
        kept = f"orgs/{self.house}/packages/container/kept"
        ok(self.ask("PUT", f"{kept}/access/teams/{self.team}", {"role": "read"}), 204)
        registry.push_image(f"{self.user.login}/own", "v1", [b"own"])
        ok(self.ask("DELETE", "user/packages/container/own", None), 204)

    def exceed_quota(self):
        """Returns an organization that uses more than its quota."""
        org = f"full-{self.user.login}"
        self.cluster.new_organization(org, self.user.login)
        self.user.registry().push_image(f"{org}/app", "v1", [b"more than one byte"])
        ok(self.cluster.admin("PUT", f"orgs/{org}/quota", {"size": 1}), 200)
        return org

    def guard(self):
        """An organization that requires single sign-on, through an issuer that is never contacted."""
        self.guarded, issuer = f"guarded-{self.user.login}", "http://127.0.0.1:9"
        self.add_issuer(issuer, {"client_id": "registry", "renewal": False})
        self.cluster.new_organization(self.guarded, self.user.login)
        for org in (self.guarded, self.house):
            ok(self.cluster.admin("PUT", f"orgs/{org}/sso", {"issuer": issuer}), 200)
        ok(self.cluster.admin("PATCH", f"orgs/{self.guarded}", {"sso_required": True}), 200)

    def add_issuer(self, url, sign_in):
        row = {"issuer": url, "audience": "jobs", "algorithms": ["ES256"]}
        path = f"admin/issuers/{ok(self.cluster.admin('POST', 'admin/issuers', row), 201).json()['id']}"
        self.issuers.append(path)
        ok(self.cluster.admin("PUT", f"{path}/sign-in", sign_in), 200)

    def welcome(self):
        """An issuer for the sign-in of a user who has no password and no account yet."""
        self.provider = Provider([Key("ES256", "web")])
        self.provider.person = {"sub": "a guest", "preferred_username": f"guest-{self.user.login}"}
        self.add_issuer(self.provider.url, {
            "client_id": self.provider.client_id, "client_secret": self.provider.client_secret,
            "creates": {"match": {"sub": "a guest"}, "login": "{preferred_username}"}})

    def end(self):
        for path in self.issuers:
            ok(self.cluster.admin("DELETE", path), 204)
        self.provider.close()

    def pulled(self, name, tag, days):
        """A version was pulled so often, so many days ago."""
        [version] = self.ask("GET", f"orgs/{self.org}/packages/container/{name}/versions?tag={tag}", None).json()
        for ago, number in days.items():
            self.cluster.query("INSERT INTO download_version_day SELECT %s, (now() AT TIME ZONE 'UTC')::date - %s, %s "
                               "RETURNING 1", version["id"], ago, number)

    def crowd(self, registry):
        """10,000 versions with a tag each, 1.0.0 to 1.99.99, beside one that was pushed."""
        registry.push_image(f"{self.org}/crowd", "first", [b"crowd"])
        package = self.ask("GET", f"orgs/{self.org}/packages/container/crowd", None).json()["id"]
        made = self.cluster.query("""
            WITH made AS (
                INSERT INTO manifest (package_id, algorithm, digest, kind, media_type, size, pushed_by, bytes, variety)
                SELECT package_id, 1, sha256(convert_to('crowd' || i, 'UTF8')), 1, %s, 2, pushed_by, '{}', 1
                FROM manifest, generate_series(0, 9999) i WHERE package_id = %s RETURNING *)
            INSERT INTO tag (package_id, name, manifest_id, updated_by)
            SELECT package_id, format('1.%%s.%%s', n / 100, n %% 100), id, pushed_by
            FROM (SELECT *, row_number() OVER (ORDER BY id) - 1 AS n FROM made) m RETURNING 1""", MANIFEST, package)
        assert len(made) == 10000

    def ask(self, method, path, body):
        return requests.request(method, f"{self.cluster.url()}/api/v3/{path}", json=body, timeout=300,
                                headers={"Authorization": f"Bearer {self.user.token}"})

    def version(self, name):
        return self.ask("GET", f"orgs/{self.org}/packages/container/{name}/versions", None).json()[0]["id"]

    def push_hostile(self, registry):
        """Labels, the README and a token's name are untrusted text."""
        name = f"{self.org}/hostile"
        ok(self.ask("POST", f"orgs/{self.org}/repos", {"name": "hostile", "description": HOSTILE[:300]}), 201)
        ok(self.ask("PUT", f"repos/{self.org}/hostile/readme", {"content": base64.b64encode(README.encode()).decode()}))
        labels = {"org.opencontainers.image.description": HOSTILE[:500],
                  "org.opencontainers.image.licenses": HOSTILE[:200],
                  "org.opencontainers.image.source": f"{self.cluster.env['PACKHOUSE_URL']}/{self.org}/hostile"}
        layer = b"hostile"
        config = json.dumps({"architecture": "<b>amd64</b>", "os": "linux", "config": {"Labels": labels},
                             "rootfs": {"type": "layers", "diff_ids": [digest_of(layer)]}}).encode()
        for data in (layer, config):
            registry.push_blob(name, data)
        ok(registry.put_manifest(name, "A" * 128, manifest_of(config, [layer], annotations=labels)), 201)
        ok(self.ask("PUT", f"orgs/{self.org}/packages/container/hostile/repository",
                    {"repository": f"{self.org}/hostile"}), 200)
        ok(self.ask("POST", "user/tokens", {"note": HOSTILE[:200], "scopes": ["read:packages"]}), 201)


@pytest.fixture(scope="module")
def browser(cluster, chromium):
    """browser("user_flows") runs user_flows.mjs."""
    world = World(cluster)

    def call(program, **more):
        try:
            chromium.run(program, {**world.given, **more})
        finally:  # a program may fail while it has read-only mode turned on
            ok(cluster.admin("POST", "manage/v1/read-only", {"enabled": False}), 200)
    call.world = world
    yield call
    world.end()


@pytest.mark.parametrize("program", [
    "sessions", "permissions", "user_flows", "settings", "organization", "appearance", "site", "cross_origin",
    "manual", *(pytest.param(name, marks=pytest.mark.large)
                for name in ("urls", "failures", "chinese_errors", "components", "input"))])
def test_browser_scenario(browser, program):
    browser(program)


@pytest.mark.large
def test_every_page_is_accessible_and_within_its_budgets(browser):
    browser("appearance", auditsEveryPage=True)


def test_identity_linking_and_elevation(browser, cluster):
    member, provider = cluster.new_user(), Provider([Key("ES256", "identities")])
    set_password(cluster, member.login, PASSWORD)
    provider.person = {"sub": "subject-77", "preferred_username": "<b>name</b>",
                       "email": f"{member.login}@example.org", "email_verified": True, "groups": ["<i>dev</i>"]}
    browser.world.add_issuer(provider.url, {"client_id": provider.client_id, "client_secret": provider.client_secret,
                                            "links": "email"})
    try:
        browser("identities", member=member.login, provider=provider.url, subject="subject-77")
    finally:
        provider.close()


def test_sign_in_policy_and_invitations(browser, cluster):
    provider = Provider([Key("ES256", "invitations")])
    provider.person = {"sub": "subject-78", "preferred_username": "invited-by-provider"}
    browser.world.add_issuer(provider.url, {"client_id": provider.client_id, "client_secret": provider.client_secret})
    admin = cluster.new_user()
    set_password(cluster, admin.login, PASSWORD)
    ok(cluster.admin("PUT", f"users/{admin.login}/site_admin"), 204)
    cluster.new_organization("inviting", admin.login)
    for name in "crew", "支付 一组":
        ok(cluster.admin("POST", "orgs/inviting/teams", {"name": name}), 201)
    try:
        browser("invitations", admin=admin.login, org="inviting", provider=provider.url)
    finally:
        defaults = {"password_sign_in": True, "emergency_accounts": [], "owner_invitations": False}
        ok(cluster.admin("PATCH", "admin/sign-in-policy", defaults), 200)
        provider.close()


@pytest.fixture(scope="module")
def cluster(start_cluster):
    """Not the production layout: the cross-origin scenarios serve pages of the same site over plain HTTP."""
    return start_cluster(production=False, gateways=2, settings={**SHARED_SETTINGS, "gateway.trusted_proxies": ADDRESS})


@pytest.fixture(scope="module")
def proxied(cluster):
    """An nginx that decodes addresses; its own is not the gateway's."""
    port = free_ports(1)
    with contextlib.closing(Nginx(virtual_server("registry.test", port, [cluster.port], decode=True))):
        yield f"https://registry.test:{port}"


@pytest.mark.large
def test_urls_work_behind_a_proxy(browser, proxied):
    browser("urls", url=proxied)


@pytest.mark.large
def test_ui_works_over_plain_http_with_a_host_name(browser, cluster):
    browser("transports", url=f"http://registry.test:{cluster.port}")


@pytest.mark.large
def test_ui_works_behind_an_https_proxy(browser, proxied):
    browser("transports", url=proxied)


def test_ui_works_over_https(browser, https_site):
    cluster = https_site.cluster
    user = cluster.new_user()
    set_password(cluster, user.login, PASSWORD)
    user.registry().push_image(f"{user.login}/team/app", "v1", [b"own"])
    browser("transports", url=cluster.env["PACKHOUSE_URL"], login=user.login)


def test_every_embedded_script_parses_and_imports_only_core(request):
    scripts = list(Path(request.config.getoption("--build-dir"), "gateway/web_assets.c.files").glob("*/*.js"))
    assert len(scripts) > 50
    program = """for (const file of process.argv.slice(1))
        for (const {specifier} of new vm.SourceTextModule(fs.readFileSync(file, "utf8")).moduleRequests)
            if (specifier !== "./core.js" || file.endsWith("/core.js")) console.log(file, specifier);"""
    assert subprocess.check_output(["node", "--experimental-vm-modules", "-e", program, *scripts], text=True,
                                   timeout=300) == ""


@pytest.mark.quick
def test_assets_are_compressed_and_cacheable(cluster):
    page = requests.get(cluster.url() + "/login", timeout=300, headers={"Accept-Language": "fr, zh-TW;q=0.8, en;q=0.5"})
    assert '<html lang="zh"' in page.text
    policy = page.headers["Content-Security-Policy"]
    assert "default-src 'none'" in policy and "unsafe" not in policy and "frame-ancestors 'none'" in policy
    [style] = re.findall(r'href="(/assets/[^"]+\.css)"', page.text)
    for encoding in ("gzip", "identity"):
        answer = ok(requests.get(cluster.url() + style, timeout=300, headers={"Accept-Encoding": encoding}), 200)
        assert answer.headers.get("Content-Encoding", "identity") == encoding and "--accent" in answer.text
        assert "immutable" in answer.headers["Cache-Control"]
    other = re.sub(r"/assets/\w+/", "/assets/0123456789abcdef/", style)
    assert requests.get(cluster.url() + other, timeout=300).headers["Cache-Control"] == "no-store"
    for wrong in ("/en/none.js", "/en/frame.js", "/en/core.en.js",
                  "/xx/style.css", "/en/..%2Fstyle.css", "/en/en%2Fcore.js"):
        ok(requests.get(cluster.url() + style.rsplit("/", 2)[0] + wrong, timeout=300), 404)
