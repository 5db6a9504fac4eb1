"""Random changes, each first run dry: the effect is the difference in what real pulls, pushes and CI logins do.

PACKHOUSE_TEST_SEED and PACKHOUSE_TEST_STEPS choose another run.
"""

import collections
import os
import random

import pytest

from harness.issuer import Issuer, Key
from harness.people import OWNER_SCOPES, Person
from harness.registry import Registry, ok
from harness.run import wait_for
from test_workflow_tokens import exchange

SHARES_CLUSTER = True

SEED, STEPS = os.environ.get("PACKHOUSE_TEST_SEED"), int(os.environ.get("PACKHOUSE_TEST_STEPS", "40"))
SEEDS = [SEED] if SEED else ["1", *(pytest.param(str(seed), marks=pytest.mark.large) for seed in range(2, 7))]
ROLES, TAGS = [None, "read", "write", "admin"], ("built", "manual")

# roles: {(holder, package): index of ROLES}. served: the NAME:TAG that can be pulled. logins: the jobs that can log in.
# names: {(type, name): ID}. It identifies holders and packages across renames.
State = collections.namedtuple("State", "roles served logins names")


class World:
    """Two organizations of one owner, with users, teams, a robot, repositories with CI, and packages."""

    def __init__(self, cluster, seed):
        self.cluster, self.dice, self.count = cluster, random.Random(seed), 0
        self.owner, self.reader, self.stranger, *self.users = (Person(cluster) for _ in range(6))
        ok(cluster.admin("PUT", f"users/{self.owner.login}/site_admin"), 204)
        self.owner.token = cluster.new_token(self.owner.login, [*OWNER_SCOPES, "repo", "site_admin"])
        self.prefix, self.issuer, self.pulled = f"{self.owner.login}-", Issuer([Key("ES256", "key")]), set()
        home = self.home = self.prefix + "a"
        for org in home, self.prefix + "b":
            cluster.new_organization(org, self.owner.login)
            self.owner.do("PUT", f"orgs/{org}/memberships/{self.reader.login}", {"role": "admin"})
        for user in self.users[:2]:
            self.owner.do("PUT", f"orgs/{home}/memberships/{user.login}")
        for team, user in zip(("dev", "ops"), self.users, strict=False):
            self.owner.do("POST", f"orgs/{home}/teams", {"name": team, "privacy": "closed"})
            self.owner.do("PUT", f"orgs/{home}/teams/{team}/memberships/{user.login}")
        robot = self.owner.do("POST", f"orgs/{home}/robots", {"name": "ci"})
        token = self.owner.do("POST", f"orgs/{home}/robots/ci/tokens", {"scopes": OWNER_SCOPES[:2]})["token"]
        self.clients = {one.get("user")["id"]: one.registry() for one in (self.stranger, *self.users)}
        self.clients |= {robot["id"]: Registry(cluster.url(), "robot", token), None: cluster.anonymous()}
        self.rule = {"match": {"repository_owner_id": "42"}, "repository": "{repository}", "packages": "write"}
        self.issuer_path = "admin/issuers/%d" % self.owner.do("POST", "admin/issuers", {
            "issuer": self.issuer.url, "audience": "packhouse", "rules": [self.rule]})["id"]
        self.jobs, self.owners = {}, {}
        for name in "code", "tools":
            number = self.owner.do("POST", f"orgs/{home}/repos", {"name": name, "private": True})["id"]
            self.jobs[f"{home}/{name}"] = -number, self.issuer.token(
                repository=f"{home}/{name}", repository_id=name, repository_owner_id="42", exp=2**31)
        for package, repository in ("app", "code"), ("lib", "tools"), ("prod-web", "code"):
            self.log_in(f"{home}/{repository}").push_image(f"{home}/{package}", "built", [package.encode()])
            self.owner.registry().push_image(f"{home}/{package}", "manual", [b"manual"])
        self.manual = self.reader.registry().manifest(f"{home}/app", "manual").headers["Docker-Content-Digest"]

    def log_in(self, job):
        response = exchange(self.cluster, self.jobs[job][1])
        return Registry(self.cluster.url(), "job", response.json()["access_token"]) if response.ok else None

    def names(self):
        """Repositories have negative IDs."""
        return {(kind, name): number for kind, name, number in self.cluster.query("""
            WITH o AS (SELECT id, login FROM account WHERE login LIKE %s AND kind = 2 AND deleted_at IS NULL)
            SELECT 'organization', login, id FROM o
            UNION ALL SELECT 'package', login || '/' || name, p.id FROM package p JOIN o ON o.id = namespace_id
                WHERE deleted_at IS NULL AND published_at IS NOT NULL
            UNION ALL SELECT 'workflow', login || '/' || name, -coalesce(public_id, r.id) FROM repository r
                JOIN o ON o.id = owner_id WHERE deleted_at IS NULL
            UNION ALL SELECT 'team', login || '/teams/' || slug, t.id FROM team t JOIN o ON o.id = organization_id
            UNION ALL SELECT CASE kind WHEN 1 THEN 'user' ELSE 'robot' END, login, id FROM account
                WHERE id = ANY (%s) AND deleted_at IS NULL ORDER BY 3""", self.prefix + "%", list(self.clients))}

    def observe(self):
        wait_for("verdicts are still queued", lambda: not self.cluster.query("SELECT trust_pending()")[0][0])
        names, jobs = self.names(), {job: self.log_in(job) for job in self.jobs}
        packages = {name: number for (kind, name), number in names.items() if kind == "package"}
        clients = self.clients | {self.jobs[job][0]: client for job, client in jobs.items() if client}
        roles = {(holder, number): role_of(client, name) for holder, client in clients.items()
                 for name, number in packages.items()}
        for (holder, number), role in roles.items():  # the holder of a dead token can still pull anonymously
            roles[holder, number] = max(role, roles[None, number])
        self.pulled |= packages.keys()
        self.owners |= {name: number for (kind, name), number in names.items() if kind == "organization"}
        reader = self.reader.registry()
        return State(roles, {f"{name}:{tag}" for name in self.pulled for tag in TAGS if reader.manifest(name, tag).ok},
                     {job for job, client in jobs.items() if client}, names)

    def change(self, names):
        """A random request, which may well be refused."""
        def some(kind):
            return pick([name for one, name in names if one == kind] or ["absent/absent"])

        pick, self.count = self.dice.choice, self.count + 1
        org, team, repository, user = some("organization"), some("team"), some("workflow"), pick(self.users).login
        owner, name = some("package").split("/")
        package, role = f"orgs/{owner}/packages/container/{name}", {"role": pick(ROLES[1:])}
        permission, new = {"permission": pick(["pull", "push", "admin"])}, pick(["", "prod-"]) + f"n{self.count}"
        policy = {"mode": pick(["enforce", "enforce", "audit"]),
                  "workflows": [{"repository": pick(["linked", repository])}],
                  "exceptions": pick([[], [{"digest": self.manual, "reason": "needed"}]])}
        roles = self.cluster.query("SELECT id FROM package_role ORDER BY id") or [(0,)]
        return pick([
            *((method, path, body if method == "PUT" else None) for method in ("PUT", "PUT", "DELETE")
              for path, body in (
                (f"{package}/access/users/{pick([user, some('robot')])}", role),
                (f"{package}/access/teams/{team.rpartition('/')[2]}", role),
                (f"{package}/access/actions/{repository}", role),
                (f"{package}/repository", {"repository": repository}), (f"{package}/policy", policy),
                (f"orgs/{org}/policy", {**policy, "packages": pick([["*"], ["prod-*"], [name]]), "exceptions": [
                    {**one, "packages": [name]} for one in policy["exceptions"]]}),
                (f"orgs/{org}/memberships/{user}", {"role": pick(["member", "member", "admin"])}),
                (f"orgs/{team}/memberships/{user}", None), (f"orgs/{team}/repos/{repository}", permission),
                (f"repos/{repository}/collaborators/{user}", permission))),
            *[("PUT", f"{package}/visibility", {"visibility": pick(["private", "private", "internal", "public"])}),
              ("PUT", f"{package}/access/inherit", {"inherit": pick([True, False])}),
              ("POST", f"{package}/rename", {"name": new}), ("POST", f"{package}/transfer", {"new_owner": org})] * 3,
            ("DELETE", f"{package}/aliases/{pick(sorted(self.pulled))}", None),
            ("PATCH", f"admin/organizations/{org}", {"login": self.prefix + new}),
            ("PATCH", f"orgs/{org}", {"default_repository_permission": pick(["none", "read", "write"])}),
            ("PATCH", f"repos/{repository}", {"name": new}),
            ("POST", f"repos/{repository}/transfer", {"new_owner": org}),
            ("PATCH", f"orgs/{team}", {"name": new, "parent_team_id": pick([None, names.get(("team", some("team")))])}),
            ("POST", f"orgs/{org}/package-roles", {**role, "pattern": "prod-*", **pick([
                {"team": team.rpartition("/")[2]}, {"robot": some("robot")}])}),
            ("DELETE", f"orgs/{org}/package-roles/{pick(roles)[0]}", None),
            (pick(["PUT", "DELETE", "DELETE"]), f"users/{user}/suspended", None),
            (pick(["PUT", "DELETE"]), f"orgs/{org}/policy/blocks/{self.manual}", {"reason": "bad"}),
            ("PATCH", self.issuer_path, pick([{"rules": [self.rule]}, {"enabled": True}, {"enabled": False}, {"rules": [
                {**self.rule, "match": {"repository": pick(sorted(self.jobs))}}]}])),
            ("DELETE", pick([f"orgs/{team}", f"repos/{repository}", f"{package}?force=true", f"orgs/{org}/robots/ci"]),
             None)])


def role_of(client, name):
    """The push and the deletion name things that do not exist, so they change nothing."""
    if not client.call("GET", f"/v2/{name}/tags/list").ok:
        return 0
    if client.put_manifest(name, "new", b"{}").status_code in (401, 403):
        return 1
    return 3 if client.call("DELETE", f"/v2/{name}/manifests/absent").status_code == 404 else 2


def compare(world, effect, before, after):
    entries = collections.defaultdict(list, {one["kind"]: one["entries"] for one in effect["sections"]})
    assert effect["complete"] and all(one["count"] == len(one["entries"]) for one in effect["sections"])
    logins = {one["name"] for one in entries["logins_stopped"] if one["type"] == "workflow"}
    assert logins == before.logins - after.logins

    renamed = {name for (kind, name), number in before.names.items() if kind in ("package", "organization")
               and (kind, name) not in after.names and number in {its for key, its in after.names.items()
                                                                  if key[0] == kind}}
    assert {one["name"] for one in entries["pushes_stopped"]} == {
        name for name in renamed if name.rpartition("/")[0] not in renamed}
    assert all(role_of(world.owner.registry(), name) < 2 for name in renamed & world.pulled)

    names, reported, open_to = before.names | after.names, {}, {}
    for one in entries["access_lost"] + entries["access_gained"]:
        if one["target_type"] == "package":
            change, package = (ROLES.index(one["before"]), ROLES.index(one["after"])), names["package", one["target"]]
            if one["name"] is None:
                open_to[one["type"], package] = change
            else:
                reported[names.get((one["type"], one["name"]), 0), package] = change
    jobs = {number: job for job, (number, _) in world.jobs.items()}
    for key in before.roles.keys() | after.roles.keys():
        holder, package = key
        if holder in jobs and jobs[holder] not in before.logins & after.logins:
            continue
        real, expected = (before.roles.get(key, 0), after.roles.get(key, 0)), reported.get(key)
        if expected is None:  # it has no role, or one that stays
            general = [open_to.get((kind, package)) for kind in ("anyone", "all_accounts")[:1 + (holder is not None)]]
            assert real[0] == real[1] and (holder is not None or general == [None]) or real in general, key
        else:
            assert real == expected, key

    # A tag also counts as stopped or served under its package's new name, if that differs from the former name.
    stopped, served = before.served - after.served, after.served - before.served
    for (kind, name), number in after.names.items():
        if kind == "package" and (kind, name) not in before.names:
            [former] = [one for (its_kind, one), its in before.names.items() if (its_kind, its) == (kind, number)]
            for tag in TAGS:
                was, now = f"{former}:{tag}" in before.served, f"{name}:{tag}" in after.served
                stopped |= {f"{name}:{tag}"} if was and not now else set()
                served -= {f"{name}:{tag}"} if was else set()

    def current(tags):
        """An organization's former logins resolve like its current one, which is the one that an effect shows."""
        return {(world.owners[tag.split("/")[0]], tag.split("/")[1]) for tag in tags}

    assert current(one["name"] for one in entries["tags_stopped"]) == current(stopped)
    assert current(one["name"] for one in entries["tags_served"]) <= current(after.served)
    assert current(served) - current(before.served) <= current(one["name"] for one in entries["tags_served"])


@pytest.mark.parametrize("seed", SEEDS)
def test_an_effect_is_what_the_change_does(cluster, seed):
    world, done = World(cluster, seed), 0
    after = world.observe()
    while done < STEPS:
        method, path, body = world.change(after.names)
        dry, real = world.owner.ask(method, f"effect/{path}", body), world.owner.ask(method, path, body)
        assert dry.status_code == (200 if real.ok else real.status_code), (method, path, dry.text, real.text)
        if real.ok:
            print(method, path, body, dry.json()["sections"])
            before, after, done = after, world.observe(), done + 1
            compare(world, dry.json(), before, after)
    ok(cluster.admin("DELETE", world.issuer_path), 204)
    ok(cluster.admin("DELETE", f"users/{world.owner.login}/site_admin"), 204)
    world.issuer.close()
