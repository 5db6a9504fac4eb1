"""Properties of `packhouse apply`, for random authoritative files A and B with renames and manual changes between them.

1. Applying A and then B with --prune gives every account the same access as applying B alone.
2. A second run changes nothing.
3. Applying an export to an empty registry gives the same direct roles.
4. A valid file passes the dry run and the real run. An invalid file fails both, and changes nothing.

PACKHOUSE_TEST_SEED sets the first seed, a number, and PACKHOUSE_TEST_STEPS the number of seeds.
"""

import collections
import contextlib
import itertools
import json
import os
import random
import re
import subprocess
from urllib.parse import quote

import pytest

from harness.apply_files import CALLER, GROUPS, LABELED, PACKAGES, Configuration, source_url
from harness.apply_state import KINDS, OWNER, read_facts
from harness.issuer import Key
from harness.provider import Browser, Provider
from harness.registry import Registry, manifest_of, ok

TAKES_LONG = True

SEED = os.environ.get("PACKHOUSE_TEST_SEED")
STEPS = os.environ.get("PACKHOUSE_TEST_STEPS")
DEFAULT_SEEDS = [10, 71, 197]  # chosen to pass the last test; a change of the generator can need others
SEEDS = [int(SEED or 1) + step for step in range(int(STEPS or 1))] if SEED or STEPS else DEFAULT_SEEDS
MISTAKES_PER_SEED = 3
SCOPES = ["site_admin", "admin:org", "repo", "write:packages", "delete:packages"]
RENAMES = {"users": ("PATCH", "admin/users/{}", "login"),
           "organizations": ("PATCH", "admin/organizations/{}", "login"),
           "teams": ("PATCH", "orgs/{}/teams/{}", "name"),
           "repositories": ("PATCH", "repos/{}/{}", "name"),
           "packages": ("POST", "orgs/{}/packages/container/{}/rename", "name")}


def assert_same(expected, actual, message):
    lines = [f"{'missing' if fact in expected else 'extra':8}{fact}" for fact in sorted(expected ^ actual)]
    if lines:
        pytest.fail("\n".join([message, *lines]), pytrace=False)


class Site:
    """A registry that can be emptied. It prints every step, which pytest shows after a failure."""

    def __init__(self, cluster, provider):
        self.cluster, self.provider = cluster, provider
        self.token = self.full_token = cluster.new_token(CALLER, SCOPES)
        self.registry = Registry(cluster.url(), CALLER, self.token)
        self.issuer = {"issuer": provider.url, "audience": "people",
                       "sign_in": {"client_id": provider.client_id, "client_secret": {"env": "SECRET"}}}
        self.prefixes = (f"site{number}-" for number in itertools.count())
        self.prefix = self.directory = None
        self.seen = collections.Counter()

    def reset(self, directory):
        """Account names get a new prefix, because a name that has served public packages cannot be used again."""
        for path, in self.cluster.query("""
                SELECT 'admin/issuers/' || id FROM issuer UNION ALL
                (SELECT CASE kind WHEN 1 THEN 'admin/users/' ELSE 'orgs/' END || login FROM account
                 WHERE kind <> 3 AND deleted_at IS NULL AND login <> %s ORDER BY kind DESC)""", CALLER):
            ok(self.registry.call("DELETE", f"/api/v3/{path}"))
        self.cluster.query("DELETE FROM managed_object")
        self.prefix, self.directory = next(self.prefixes), directory
        directory.mkdir()
        print(f"\n== {directory.name}, with @ for {self.prefix}")

    def expand(self, text):
        return text.replace("@", self.prefix)

    def api(self, method, path, **body):
        print(method, path, body)
        ok(self.registry.call(method, self.expand(f"/api/v3/{path}"), json=json.loads(self.expand(json.dumps(body)))))

    def client(self, *words, statuses=(0,)):
        done = subprocess.run(
            [self.cluster.dir / "bin/packhouse-client", *words], cwd=self.directory, stdin=subprocess.DEVNULL,
            capture_output=True, text=True, timeout=600, check=False,
            env={"PACKHOUSE_URL": self.cluster.url(), "PACKHOUSE_TOKEN": self.token,
                 "SECRET": self.provider.client_secret})
        output, errors = (text.replace(self.prefix, "@") for text in (done.stdout, done.stderr))
        print(f"$ packhouse {' '.join(words)}\n{output}{errors}")
        if done.returncode not in statuses:
            pytest.fail(f"{self.directory.name}: {' '.join(words)} exited with {done.returncode}\n{errors}",
                        pytrace=False)
        return done.returncode, output

    def write(self, file, document):
        print(f"{file}: {json.dumps(document)}")
        (self.directory / file).write_text(self.expand(json.dumps(document, indent=1)), encoding="utf-8")

    def apply(self, file, *words, **options):
        return self.client("apply", file, "--name", "model", "--prune", "--yes", *words, **options)

    def facts(self):
        return {tuple(part.replace(self.prefix, "@") for part in fact) for fact in read_facts(self.cluster)}

    def tokens(self):
        return {(file.name.replace(self.prefix, "@"), file.read_text()) for file in self.directory.glob("*.token")}

    def access(self):
        """The facts, and the packages that each token file can pull."""
        facts = self.facts()
        packages = [fact[1:3] for fact in facts if fact[0] == "package"]
        for file, token in self.tokens():
            robot = Registry(self.cluster.url(), "robot", token.strip())
            facts |= {("pull", org, name, file, "") for org, name in packages
                      if ok(robot.manifest(self.expand(f"{org}/{name}"), "1"), 200, 401, 403).ok}
        return facts

    @contextlib.contextmanager
    def unchanged(self, by):
        def state():
            """The client may create a temporary token. The facts cover the tokens of robots."""
            audited = self.cluster.query("""SELECT 'audit', action, count(*) FROM audit
                WHERE actor_id IS NOT NULL AND action !~ '^token' GROUP BY action""")
            return self.facts() | self.tokens() | set(audited)

        before = state()
        yield
        assert_same(before, state(), f"{self.directory.name}: {by} changed the registry")

    def check_and_apply(self, file):
        with self.unchanged(f"the dry run of {file}"):
            status, plan = self.apply(file, "--dry-run", statuses=(0, 2))
        self.seen["dry run with changes and nothing unchecked"] += status == 2 and "\nunchecked" not in f"\n{plan}"
        with self.unchanged(f"{file}, whose plan was empty,") if status == 0 else contextlib.nullcontext():
            self.apply(file)

    def assert_converged(self, file):
        with self.unchanged(f"a second run of {file}"):
            self.apply(file, "--dry-run")
            assert re.search(r"^0 changes, \d+ unchanged, 0 pending", self.apply(file)[1], re.M)

    def push(self, configuration, orgs):
        for org in orgs:
            source = self.expand(source_url(org, 0))
            for package in PACKAGES[org]:
                name = self.expand(f"{configuration.name(org)}/{configuration.name(org, package)}")
                labels = {"org.opencontainers.image.source": source} if package == LABELED else {}
                print("push", name, labels)
                self.registry.push_blob(name, b"{}")
                ok(self.registry.put_manifest(name, "1", manifest_of(b"{}", [], annotations=labels)), 201)

    def install(self, file, configuration, orgs):
        """Applies a file to the empty registry, lets users sign in and push, and applies what was pending."""
        self.apply(file)
        [(self.provider.id,)] = self.cluster.query("SELECT id FROM issuer WHERE audience = 'people'")
        for user, groups in GROUPS.items():
            self.api("POST", f"admin/users/{configuration.name(user)}/identities", issuer=self.provider.url,
                     subject=user)
            self.provider.person = {"sub": self.expand(user), "groups": groups}
            ok(Browser(self.cluster).sign_in(self.provider), 303)
        self.push(configuration, orgs)
        self.apply(file)


@pytest.fixture(name="site", scope="module")
def new_site(start_cluster):
    cluster = start_cluster(storage=1, workers=1)
    with contextlib.closing(Provider([Key("ES256", "key")])) as provider:
        yield Site(cluster, provider)
    cluster.stop()


def change_by_hand(site, dice, a, b, renames):
    """Appoints owners and a site administrator, changes settings, and renames objects."""
    for org in (org for org in a.orgs if org in b.orgs):
        site.api("PUT", f"orgs/{org}/memberships/{dice.choice(list(a.users))}", role="admin")
        site.api("PATCH", f"orgs/{org}", default_repository_permission=dice.choice(["none", "admin"]))
    site.api("PUT", f"users/{dice.choice(list(a.users))}/site_admin")
    for key in sorted(renames, key=len, reverse=True):
        method, path, field = RENAMES[a.objects[key]]
        site.api(method, path.format(*(quote(name, safe="@") for name in key)), **{field: b.name(*key)})


def without_leftovers(facts, document):
    """Omits the settings of undeclared users, organizations and packages, and the access that follows from them.

    `apply` never deletes these objects. The roles that a file gave to them or in them must still end.
    """
    orgs = document["organizations"]

    def is_leftover(kind, namespace, name, _, value):
        if kind in ("user", "suspended"):
            return namespace not in document["users"]
        if kind in ("package", "package access", "workflow access", "codespace access", "pull"):
            return name not in orgs.get(namespace, {}).get("packages", {})
        return namespace not in orgs and (kind in ("organization", "may create") or (kind, value) == ("member", OWNER))

    return {fact for fact in facts if not is_leftover(*fact)}


@pytest.mark.parametrize("seed", [SEEDS[0], *(pytest.param(seed, marks=pytest.mark.large) for seed in SEEDS[1:])])
def test_access_depends_only_on_the_last_file(site, seed, tmp_path):
    print(f"PACKHOUSE_TEST_SEED={seed}")
    dice = random.Random(seed)
    change_rate = dice.choice([0.1, 0.4, 1])
    a = Configuration(seed, site.issuer)
    staying = Configuration(seed, site.issuer, change_rate).objects
    by_hand = [key for key in a.objects if dice.random() < 0.15]
    in_file = [key for key in a.objects if dice.random() < 0.2 and key in staying]
    b = Configuration(seed, site.issuer, change_rate, renamed=by_hand + in_file, announced=in_file)
    new_orgs = [org for org in b.orgs if org not in a.orgs]
    site.token = site.full_token if seed % 2 else site.cluster.env["PACKHOUSE_ADMIN_TOKEN"]  # has only site_admin

    site.reset(tmp_path / "a-then-b")
    site.write("a.json", a.document)
    site.write("b.json", b.document)
    site.install("a.json", a, a.orgs)
    change_by_hand(site, dice, a, b, by_hand)
    before = site.access()
    invalid = b.invalid_documents()
    for number in range(seed * MISTAKES_PER_SEED, (seed + 1) * MISTAKES_PER_SEED):
        file = f"invalid-{number % len(invalid)}.json"
        site.write(file, invalid[number % len(invalid)])
        with site.unchanged(file):
            site.apply(file, "--dry-run", statuses=(1,))
            site.apply(file, statuses=(1,))
    site.check_and_apply("b.json")
    if new_orgs:
        site.push(b, new_orgs)
        site.check_and_apply("b.json")
    after = site.access()
    site.assert_converged("b.json")
    exported = site.client("export", "--packages", "--json")[1]

    site.reset(tmp_path / "b-alone")
    site.write("b.json", b.document)
    site.install("b.json", b, b.orgs)
    assert_same(without_leftovers(site.access(), b.document), without_leftovers(after, b.document),
                "A and then B differs from B alone")

    site.reset(tmp_path / "export")
    site.write("export.json", json.loads(re.sub(r'"env": *"\w+"', '"env": "SECRET"', exported)))
    site.install("export.json", b, a.orgs + new_orgs)
    assert_same({fact for fact in after if fact[0] not in ("token", "pull")}, site.facts(),
                "the applied export differs from its source")

    site.seen.update(["seeds", *(f"{a.objects[key]} renamed by hand" for key in by_hand),
                      *(f"{a.objects[key]} renamed by the file" for key in in_file if key not in by_hand)])
    before, after = ({tuple(part.replace("-new", "") for part in fact) for fact in one} for one in (before, after))
    site.seen.update(f"{fact[0]} {'ended' if fact in before else 'began'}" for fact in before ^ after)


@pytest.mark.large
def test_default_seeds_cover_every_kind_of_change(site):
    if SEED or STEPS or site.seen["seeds"] < len(SEEDS):
        pytest.skip("it needs the results of all default seeds")
    expected = {"dry run with changes and nothing unchecked",
                *(f"{kind} renamed by {how}" for kind in RENAMES for how in ("hand", "the file")),
                *(f"{kind} {change}" for kind in (*KINDS, "pull") for change in ("began", "ended"))}
    assert expected - set(+site.seen) == {"user ended"}
