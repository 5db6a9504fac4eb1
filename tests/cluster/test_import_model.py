"""Random changes to visibility, members, robots and images, in Harbor and here, with imports between them.

After each import, every person, every secret that a robot has had, and an anonymous client try to pull and push.

1. Nobody has more access than at the source or by an owner's grant, except through a revoked grant that the import
   reported. No such grant remains after --prune.
2. Every revoked grant that remains is reported, even if it makes no difference to a pull.
3. What an owner removed stays removed, unless Harbor has granted it again.
4. A package that is more visible than at the source, without an owner's decision, gets no new image.
5. All other images and grants arrive, and an owner's grants and visibility stay.

PACKHOUSE_TEST_SEED selects other sequences (separated by commas), and PACKHOUSE_TEST_STEPS their length.
"""

import collections
import contextlib
import itertools
import json
import os
import random
import subprocess

import pytest

from harness.cluster import free_ports
from harness.harbor import PASSWORD, ROLES, Harbor
from harness.people import OWNER_SCOPES
from harness.registry import Registry, digest_of, ok

TAKES_LONG = True

DEFAULT_SEEDS, DEFAULT_STEPS = "2,5", 30  # together, these seeds have every step and every outcome
SEEDS = os.environ.get("PACKHOUSE_TEST_SEED", DEFAULT_SEEDS).split(",")
STEPS = int(os.environ.get("PACKHOUSE_TEST_STEPS", DEFAULT_STEPS))
WEIGHTS = {"run_import": 14, "push_there": 7, "switch_project": 6, "change_member": 8, "add_robot": 2,
           "switch_robot": 3, "delete_robot": 2, "change_permissions": 3, "refresh_secret": 3, "push_here": 2,
           "change_visibility": 5, "grant_package": 4, "revoke_package": 1, "remove_member": 4, "remove_robot": 4}
NONE, PULL, PUSH = range(3)
PRIVATE, INTERNAL, PUBLIC = range(3)
VISIBILITIES = ("private", "internal", "public")
PACKAGES = ("app", "web", "job")
SECRET = "secret"  # in place of a project, for changes to a robot's login


class Impossible(Exception):
    """The step has nothing to act on."""


class Account:
    """A person or a robot. `name` is Harbor's username, and `sessions` has a client for each secret, oldest first."""

    def __init__(self, name, session, robot=None):
        self.name, self.sessions, self.robot = name, [session], robot
        self.login = None if robot else name  # here; an import chooses that of a robot
        self.is_deleted = False
        self.awaits_prune = False  # until then, the secret of a deleted robot may occupy its username

    def __repr__(self):
        return self.name


class Package:
    """`visibility` is None until it exists here. `baseline` is the source's visibility at the last import that found
    the package no more visible, or more visible by a decision."""

    def __init__(self, project, name):
        self.project, self.short_name, self.name = project, name, f"{project}/{name}"
        self.path = f"orgs/{project}/packages/container/{name}"
        self.visibility = self.baseline = None
        self.tags, self.readers = {}, {}  # here: {tag: digest}, and {account: the path of an owner's grant}

    def __repr__(self):
        return self.name


class Sequence:
    def __init__(self, cluster, owner, harbor, seed, directory):
        self.cluster, self.owner, self.harbor, self.directory = cluster, owner, harbor, directory
        self.random, self.numbers, self.seen = random.Random(seed), itertools.count(1), collections.Counter()
        self.people = [Account(user.login, user.registry()) for user in (cluster.new_user() for _ in range(3))]
        self.prefix, self.robots, self.anonymous = f"site{cluster.users}", [], cluster.anonymous()
        self.projects = [f"{self.prefix}-shop", f"{self.prefix}_data.lab"]
        self.packages = [Package(project, name) for project in self.projects for name in PACKAGES]
        # These have the key (account, project).
        self.held = collections.Counter()  # the access that imports have delivered, and nobody has removed
        self.changes, self.imported_changes = collections.Counter(), {}  # in Harbor: until now, and the last import
        self.removed = {}  # by an owner: the key of `changes` that can bring the grant back, and its value then
        self.changed_since_prune = set()  # accounts

    def pick(self, choices):
        if not (choices := list(choices)):
            raise Impossible
        return self.random.choice(choices)

    def api(self, method, path, body=None):
        response = ok(self.owner.call(method, f"/api/v3/{path}", json=body))
        return response.json() if response.content else None

    def packhouse(self, *arguments):
        return subprocess.run(
            [self.cluster.build_dir / "deploy/client/packhouse-client", *arguments], cwd=self.directory, text=True,
            capture_output=True, stdin=subprocess.DEVNULL, timeout=600, check=False,
            env={"PACKHOUSE_URL": self.cluster.url(), "PACKHOUSE_TOKEN": self.cluster.env["PACKHOUSE_ADMIN_TOKEN"],
                 "PACKHOUSE_CA": self.cluster.env.get("PACKHOUSE_CA", ""), "PACKHOUSE_IMPORT_LOGIN": Harbor.LOGIN})

    def succeed(self, *arguments):
        done = self.packhouse(*arguments)
        assert done.returncode == 0, done.stdout + done.stderr

    def run(self):
        for project, public in zip(self.projects, self.random.sample([False, True], 2)):
            self.harbor.add_project(project, public)
            self.harbor.add_image(f"{project}/app", "latest")
            for person in self.random.sample(self.people, 2):
                self.set_member(person, project, self.pick(ROLES))
        for project in (*self.projects, None):
            self.create_robot(project)
        self.succeed("import", self.harbor.url, "--write-config", "harbor.yaml")
        self.succeed("apply", "harbor.yaml")
        self.import_and_check(prune=False)
        steps, previous = 0, "run_import"
        while steps < STEPS:
            step, = self.random.choices(list(WEIGHTS), WEIGHTS.values())
            if step != previous:
                with contextlib.suppress(Impossible):
                    getattr(self, step)()
                    self.seen[step] += 1
                    steps, previous = steps + 1, step
        self.import_and_check(prune=True)
        self.succeed("import", self.harbor.url, "--verify")

    # Changes in Harbor

    def note_change(self, account, *projects):
        self.changes.update((account, project) for project in projects)
        self.changed_since_prune.add(account)

    def push_there(self):
        package, tag = self.pick(self.packages), self.pick(["latest", f"v{next(self.numbers)}"])
        print(f"Harbor: push {package}:{tag}")
        self.harbor.add_image(package.name, tag)

    def switch_project(self):
        project = self.harbor.projects[self.pick(self.projects)]
        project.public = not project.public
        print(f"Harbor: {project.name} becomes {'public' if project.public else 'private'}")
        if self.random.random() < 0.5:
            self.harbor.add_image(f"{project.name}/app", "latest")

    def change_member(self):
        person, project = self.pick(self.people), self.pick(self.projects)
        current = self.harbor.roles(person.name, self.harbor.projects[project])
        roles = [role for role in ROLES if role not in current]
        self.set_member(person, project, self.pick(roles + [None] * 4 * len(current)))

    def set_member(self, person, project, role):
        print(f"Harbor: {person} has the role {role} in {project}")
        self.harbor.set_member(project, person.name, role)
        self.note_change(person, project)

    def pick_robot(self):
        return self.pick(robot for robot in self.robots if not robot.is_deleted)

    def pick_permissions(self, robot):
        namespaces = [robot.partition("+")[0]] if "+" in robot else self.pick(
            [["*"], self.projects, self.projects[:1], self.projects[1:]])
        return {namespace: self.pick(["pull", "pull push", "pull push", "pull", "list"]) for namespace in namespaces}

    def add_robot(self):
        self.create_robot(self.pick([*self.projects, None]))

    def create_robot(self, project, name=None):
        """Robots share a secret, unless one replaces a deleted robot of the same name."""
        secret = f"Secret{next(self.numbers)}" if name else PASSWORD
        name = name or f"{project or self.prefix}{'+' if project else '-'}ci{next(self.numbers)}"
        permissions = self.pick_permissions(name)
        print(f"Harbor: the new robot {name} has {permissions}")
        self.harbor.add_robot(name, permissions, secret)
        self.robots.append(Account(f"robot${name}", self.session(f"robot${name}", secret), name))

    def session(self, username, secret):
        return Registry(self.cluster.url(), username, secret, self.cluster.ca)

    def switch_robot(self):
        robot = self.pick_robot()
        disable = not self.harbor.robots[robot.robot]["disable"]
        print(f"Harbor: {robot} is {'disabled' if disable else 'enabled'}")
        self.harbor.set_disabled(robot.robot, disable)
        self.note_change(robot, SECRET, *self.projects)

    def delete_robot(self):
        robot = self.pick_robot()
        print(f"Harbor: {robot} is deleted")
        del self.harbor.robots[robot.robot]
        robot.is_deleted = True
        self.note_change(robot)
        if self.random.random() < 0.5:
            self.create_robot(None, robot.robot)
            self.robots[-1].awaits_prune = True

    def change_permissions(self):
        robot = self.pick_robot()
        before = {project: self.granted(robot, project) for project in self.projects}
        permissions = self.pick_permissions(robot.robot)
        print(f"Harbor: {robot} has {permissions}")
        self.harbor.set_permissions(robot.robot, permissions)
        self.note_change(robot, *(project for project in before if self.granted(robot, project) != before[project]))

    def refresh_secret(self):
        robot, secret = self.pick_robot(), f"Secret{next(self.numbers)}"
        print(f"Harbor: {robot} has the secret {secret}")
        self.harbor.set_secret(robot.robot, secret)
        robot.sessions.append(self.session(robot.name, secret))
        self.note_change(robot, SECRET)

    # Changes here

    def existing_packages(self):
        return [package for package in self.packages if package.visibility is not None]

    def default_visibility(self, project):
        return VISIBILITIES.index(self.api("GET", f"orgs/{project}")["default_package_visibility"])

    def push_here(self):
        package, tag = self.pick(self.packages), f"local-{next(self.numbers)}"
        print(f"Here: push {package}:{tag}")
        package.tags[tag] = digest_of(self.owner.push_image(package.name, tag, [tag.encode()]))
        if package.visibility is None:
            package.visibility = self.default_visibility(package.project)

    def change_visibility(self):
        package = self.pick(self.existing_packages())
        package.visibility = self.pick(one for one in (PRIVATE, PRIVATE, INTERNAL, PUBLIC, PUBLIC)
                                       if one != package.visibility)
        print(f"Here: {package} becomes {VISIBILITIES[package.visibility]}")
        self.api("PUT", f"{package.path}/visibility", {"visibility": VISIBILITIES[package.visibility]})

    def grant_package(self):
        package = self.pick(self.existing_packages())
        account = self.pick(one for one in self.people + self.robots if one.login and one not in package.readers)
        print(f"Here: {account} may read {package}")
        if account.robot:
            path = f"orgs/{package.project}/package-roles"
            role = self.api("POST", path, {"robot": account.login, "role": "read", "pattern": package.short_name})
            package.readers[account] = f"{path}/{role['id']}"
            return
        if self.membership(account, package.project) is None:
            self.api("PUT", f"orgs/{package.project}/memberships/{account.login}", {"role": "member"})
        package.readers[account] = f"{package.path}/access/users/{account.login}"
        self.api("PUT", package.readers[account], {"role": "read"})

    def revoke_package(self):
        package, account = self.pick((package, account) for package in self.packages for account in package.readers)
        print(f"Here: {account} loses the role on {package}")
        self.api("DELETE", package.readers.pop(account))

    def membership(self, person, project):
        return ok(self.owner.call("GET", f"/api/v3/orgs/{project}/memberships/{person.login}"), 200, 404).json().get(
            "role")

    def pick_grant(self, accounts):
        return self.pick((one, project) for one in accounts for project in self.projects if self.held[one, project])

    def note_removal(self, account, project, renewed_by):
        self.held[account, project] = NONE
        self.removed[account, project] = (account, renewed_by), self.imported_changes[account, renewed_by]

    def remove_member(self):
        person, project = self.pick_grant(self.people)
        if self.random.random() < 0.5 and self.membership(person, project) == "member":
            print(f"Here: {person} leaves the teams of {project}")
            for team in self.api("GET", f"orgs/{project}/teams"):
                ok(self.owner.call("DELETE", f"/api/v3/orgs/{project}/teams/{team['slug']}/memberships/{person.login}"),
                   204, 404)
        else:
            print(f"Here: {person} leaves {project}")
            self.api("DELETE", f"orgs/{project}/memberships/{person.login}")
            for package in self.packages:
                if package.project == project:
                    package.readers.pop(person, None)
        self.note_removal(person, project, project)

    def remove_robot(self):
        robot, project = self.pick_grant(self.robots)
        what, path = self.pick(["role", "secret", "account"]), "orgs/{}/robots/{}".format(*robot.login.split("+"))
        print(f"Here: {robot} loses its {what}" + (f" in {project}" if what == "role" else ""))
        if what == "role":
            for role in self.api("GET", f"orgs/{project}/package-roles?per_page=100"):
                if (role["robot"], role["pattern"]) == (robot.login, "*"):
                    self.api("DELETE", f"orgs/{project}/package-roles/{role['id']}")
            self.note_removal(robot, project, project)
            return
        if what == "secret":
            for token in self.api("GET", f"{path}/tokens"):
                self.api("DELETE", f"{path}/tokens/{token['id']}")
        else:
            self.api("DELETE", path)
            robot.login = None
            for package in self.packages:
                package.readers.pop(robot, None)
        for project in self.projects:
            if (robot, project) not in self.removed:
                self.note_removal(robot, project, SECRET)

    # Imports

    def granted(self, account, project):
        """The access that Harbor gives the account, apart from the project's visibility."""
        project = self.harbor.projects[project]
        if account.is_deleted or not self.harbor.permits(account.name, project, "repository:pull", ROLES):
            return NONE
        return PUSH if self.harbor.can(account.name, "push", project.name) else PULL

    def source_visibility(self, project):
        return PUBLIC if self.harbor.projects[project].public else PRIVATE

    def source_tags(self, package):
        return {name: tag["digest"] for name, tag in self.harbor.repository(package.name).tags.items()}

    def is_overexposed(self, package):
        """Is it more visible than at the source, without an owner's decision?"""
        there = self.source_visibility(package.project)
        return (package.visibility or PRIVATE) > there and (package.baseline is None or package.baseline > there)

    def run_import(self):
        self.import_and_check(prune=self.random.random() < 0.35)

    def import_and_check(self, prune):
        defaults = {project: self.default_visibility(project) for project in self.projects}
        (self.directory / "robots.csv").write_text(self.harbor.robots_csv(), encoding="ascii")
        done = self.packhouse("import", self.harbor.url, "--robot-secrets", "robots.csv", "--untagged", "--json",
                              *(["--prune"] if prune else []))
        assert done.stdout, done.stderr
        report = json.loads(done.stdout)
        print(f"Import{' with --prune' if prune else ''}: exit status {done.returncode}\n{done.stderr}", end="")
        for key in ("revoked", "failed", "left"):
            print("".join(f"    {key}: {entry}\n" for entry in report[key]), end="")
        assert all(entry["removed"] == prune for entry in report["revoked"])
        self.imported_changes = self.changes.copy()
        self.find_robot_logins()
        for robot in self.robots:
            robot.awaits_prune &= not prune
        packages = [package for package in self.packages if self.source_tags(package)]
        refused = [package for package in packages if not self.check_package(package, report, prune, defaults)]
        assert done.returncode == bool(refused)
        self.check_grants(report, prune)
        self.check_logins([] if prune else report["revoked"])
        for package in packages:
            if package.visibility is not None:
                self.check_access(package, [] if prune else report["revoked"])

    def find_robot_logins(self):
        """The description of an imported robot starts with Harbor's name."""
        known = {robot.login for robot in self.robots}
        for organization in (*self.projects, "harbor-robots"):
            response = ok(self.owner.call("GET", f"/api/v3/orgs/{organization}/robots?per_page=100"), 200, 404)
            for found in response.json() if response.ok else []:
                for robot in self.robots:
                    if not robot.is_deleted and found["login"] not in known and (
                            found["description"].startswith(f"{robot.name} ")):
                        robot.login = found["login"]

    def check_package(self, package, report, prune, defaults):
        """Checks its images and visibility. Returns False if the import had to refuse an image."""
        there, is_refused = self.source_visibility(package.project), False
        if package.visibility is None:
            # The organization's default would expose a new package before it gets its visibility.
            is_refused = defaults[package.project] > there and not prune
            package.visibility = None if is_refused else there
        elif self.is_overexposed(package):
            assert any(entry["image"] == package.name for entry in report["revoked"]), f"{package} is not reported"
            is_refused = not prune
            package.visibility = there if prune else package.visibility
            self.seen["pruned visibility"] += prune
        else:
            self.seen["visible by decision"] += package.visibility > there
        if not is_refused:
            package.baseline = there
            package.tags |= self.source_tags(package)
        listed = ok(self.owner.call("GET", f"/v2/{package}/tags/list"), 200, 404).json().get("tags") or []
        assert {tag: digest_of(self.owner.manifest(package.name, tag).content) for tag in listed} == package.tags, (
            f"the images of {package}")
        if package.visibility is not None:
            assert self.api("GET", package.path)["visibility"] == VISIBILITIES[package.visibility], package
        is_complete = self.source_tags(package).items() <= package.tags.items()
        self.seen["refused image"] += not is_complete
        return is_complete

    def is_reported(self, revoked, account, project):
        """A system robot's secret is listed under Harbor's address instead of a project."""
        return any(entry["grantee"] in (account.name, account.login)
                   and entry["image"].split("/")[0] in (project, self.harbor.address) for entry in revoked)

    def check_grants(self, report, prune):
        changed = {name for account in self.changed_since_prune for name in (account.name, account.login)}
        assert {entry["grantee"] for entry in report["revoked"]} <= {*changed, "anyone", "all accounts"}
        for key in itertools.product(self.people + self.robots, self.projects):
            granted = self.granted(*key)
            if self.held[key] > granted:
                assert self.is_reported(report["revoked"], *key), f"the revoked grant {key} is not reported"
                self.seen["pruned grant" if prune else "revoked grant"] += 1
            if self.is_due(key):
                self.held[key] = granted if prune else max(granted, self.held[key])
        if prune:
            self.changed_since_prune.clear()

    def check_logins(self, revoked):
        """A secret that Harbor rejects must not stay valid, even without roles: it could read internal packages."""
        for robot in self.robots:
            is_active = not robot.is_deleted and self.harbor.active_robot(robot.name)
            for session in robot.sessions[:-1] if is_active else robot.sessions:
                if ok(session.call("GET", "/v2/"), 200, 401).ok:
                    assert any(entry["grantee"] in (robot.name, robot.login) for entry in revoked), (
                        f"a revoked secret of {robot} is valid")

    def is_due(self, key):
        """Must an import deliver the grant? It may, but need not, restore one that Harbor has granted again."""
        return key not in self.removed and not key[0].awaits_prune

    def stays_removed(self, key):
        return key in self.removed and self.changes[self.removed[key][0]] == self.removed[key][1]

    @staticmethod
    def try_access(session, package):
        """An empty manifest is rejected with 400 only if the client may push."""
        pulls = ok(session.manifest(package.name, min(package.tags)), 200, 401, 403, 404).ok
        pushes = ok(session.put_manifest(package.name, "probe", b"{}"), 400, 401, 403, 404).status_code == 400
        return PUSH if pushes else PULL if pulls else NONE

    def check_access(self, package, revoked):
        project = package.project
        assert self.try_access(self.anonymous, package) == (PULL if package.visibility == PUBLIC else NONE), package
        for account in self.people + self.robots:
            key, is_open = (account, project), package.visibility > PRIVATE or account in package.readers
            for session in account.sessions:
                access = self.try_access(session, package)
                granted = self.granted(*key) if session is account.sessions[-1] else NONE
                who = f"{account} (secret {account.sessions.index(session) + 1})"
                # check_package() has compared the visibility with the source's.
                if access > max(granted, is_open):
                    assert self.is_reported(revoked, *key), f"{who} has too much access to {package}"
                if self.stays_removed(key):
                    assert access <= is_open, f"{who} has regained access to {package}"
                    self.seen["removal kept"] += granted > is_open
                if self.is_due(key):
                    assert access >= granted, f"{who} lacks access to {package}"
                if not account.robot:
                    assert access >= is_open, f"{who} has lost an owner's grant on {package}"


@pytest.fixture(scope="module")
def cluster(start_cluster):
    started = start_cluster(storage=1, replicas=1, workers=1)
    yield started
    started.stop()


@pytest.fixture(scope="module")
def owner(cluster):
    """The importing administrator, who owns every organization."""
    login = ok(cluster.admin("GET", "user"), 200).json()["login"]
    return Registry(cluster.url(), login, cluster.new_token(login, (*OWNER_SCOPES, "site_admin")), cluster.ca)


@pytest.mark.parametrize("seed", SEEDS)
def test_import_never_widens_access(cluster, owner, seed, tmp_path):
    print(f"PACKHOUSE_TEST_SEED={seed} PACKHOUSE_TEST_STEPS={STEPS}")
    with contextlib.closing(Harbor(port=free_ports(1))) as harbor:  # records of imports name the address
        sequence = Sequence(cluster, owner, harbor, seed, tmp_path)
        sequence.run()
    print(f"occurred: {dict(+sequence.seen)}")
