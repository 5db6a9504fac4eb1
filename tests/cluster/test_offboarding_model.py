"""Random changes to people, identity providers and time, compared with a model of the offboarding rules.

After each step, real requests check that only active accounts have working credentials, that revoked credentials
stay dead, that members keep their direct grants, and that the lists show the same state.

Renewals and syncs are due once a day, so the keeper acts only in the steps that wait for it.
PACKHOUSE_TEST_SEED selects other sequences (separated by commas), and PACKHOUSE_TEST_STEPS their length.
"""

import contextlib
import itertools
import os
import random
from math import inf

import pytest

from harness.device import device_token
from harness.offboarding_model import RACE, Account, Entry, Model
from harness.offboarding_world import GROUPS, LOCKS, Clock, DirectorySource, OidcSource
from harness.people import OWNER_SCOPES, Person
from harness.provider import Browser
from harness.registry import ok
from test_sign_in import PASSWORD, set_up

TAKES_LONG = True

DEFAULT_SEED, DEFAULT_STEPS = "1087", 200
SEEDS = os.environ.get("PACKHOUSE_TEST_SEED", DEFAULT_SEED).split(",")
STEPS = int(os.environ.get("PACKHOUSE_TEST_STEPS", DEFAULT_STEPS))
PEOPLE = 9
WEIGHTS = {"sign_in": 22, "disable": 10, "enable": 12, "leave": 4, "rename": 3, "reuse_login": 4, "release_login": 2,
           "link": 10, "unlink": 3, "resume": 3, "change_groups": 6, "reorganize": 3, "change_mapping": 3, "grant": 12,
           "remove_member": 1, "disable_source": 2, "enable_source": 4, "delete_source": 1, "change_secret": 1,
           "switch_renewal": 3, "set_max_age": 3, "elapse": 12}
SITUATIONS = ("refusal despite another identity", "sign-in after a block", "limit without a refresh token",
              "renewal missed", "blocked account unlinked", "suspension lifted", "disabled while removals are held",
              "groups of a disabled issuer ended", "dormant grants returned", "dormant grants expired",
              "revoked credential of an active account")
GRANTS = ("package", "repository", "team")  # each gives access to the package of that name
UNNOTICED = object()


class NotApplicable(Exception):
    """The step has nothing to act on."""


class Sequence:
    """Each step changes both the registry and the model, and returns the account if it affects only one.

    A step that changes only a provider's entries returns UNNOTICED.
    """

    def __init__(self, cluster, seed, sources):
        self.cluster, self.sources, self.clock = cluster, sources, Clock(cluster)
        *self.providers, self.directory = sources
        self.random, self.model = random.Random(seed), Model()
        self.client, self.owner = cluster.anonymous(), Person(cluster, (*OWNER_SCOPES, "repo"))
        self.org = f"{self.owner.login}-org"
        self.names = (f"{self.org}-p{number}" for number in itertools.count())
        self.mappings, self.checked_passwords = {}, {}

    def create_organization(self):
        org, do = f"orgs/{self.org}", self.owner.do
        self.cluster.new_organization(self.org, self.owner.login)
        do("PATCH", org, {"default_repository_permission": "none"})
        for name in ("mapped", *GRANTS):
            self.owner.registry().push_image(f"{self.org}/{name}", "v1", [b"a layer"])
        for name in ("mapped", "team"):
            do("POST", f"{org}/teams", {"name": name})
            do("POST", f"{org}/package-roles", {"team": name, "role": "read", "pattern": name})
        do("POST", f"{org}/repos", {"name": "code", "private": True})
        do("PUT", f"{org}/packages/container/repository/repository", {"repository": f"{self.org}/code"})
        do("PUT", f"{org}/packages/container/repository/access/inherit", {"inherit": True})

    def run(self):
        self.create_organization()
        for source in self.sources:
            source.register()
            self.toggle_mapping(source, GROUPS[0])
        for source in itertools.islice(itertools.cycle([self.directory, *self.sources]), PEOPLE):
            self.check(self.hire(next(self.names), source))
        deck = [step for step, weight in WEIGHTS.items() for _ in range(weight)]
        steps = [step for _ in range(0, STEPS, len(deck)) for step in self.random.sample(deck, len(deck))]
        for step in steps[:STEPS]:
            with contextlib.suppress(NotApplicable):
                if (affected := getattr(self, step)()) is not UNNOTICED:
                    self.check(affected)
                self.model.seen[step] += 1

    def log(self, text):
        print(f"day {self.model.now}: {text}")

    def admin(self, method, path, body=None):
        headers = {"Authorization": f"token {self.cluster.env['PACKHOUSE_ADMIN_TOKEN']}"}
        return ok(self.client.call(method, f"/api/v3/{path}", json=body, headers=headers))

    def pick(self, choices):
        if not (choices := list(choices)):
            raise NotApplicable
        return self.random.choice(choices)

    def entries(self, *statuses):
        return [(account, entry) for account in self.model.accounts for entry in account.entries.values()
                if entry.status in statuses]

    # Checks

    def list_states(self, path):
        return {user["login"]: user["account_state"] for user in self.admin("GET", path).json()}

    def works(self, account, kind, credential):
        if kind == "session":
            response = credential.call("GET", "user")
        elif kind == "password":
            response = Browser(self.cluster).call("POST", "session", {"login": account.login, "password": credential})
        else:
            response = self.client.call("GET", "/token", auth=("anybody", credential))
        return ok(response, 200, 201, 401, 403).ok

    def check(self, only):
        users = self.list_states(f"admin/users?q={self.org}-&per_page=100")
        members = self.list_states(f"orgs/{self.org}/members?per_page=100")
        for account in list(self.model.accounts):
            self.model.update_grants(account)
            self.check_account(account, users[account.login], members, only in (None, account))

    def check_account(self, account, state, members, with_requests):
        login = account.login
        assert state in self.model.states(account), f"the state of {login}"
        account.state, account.may_unblock = state, False
        assert members.get(login) == (state if account.is_member() else None), f"{login} in the member list"
        if not with_requests:
            return
        active = state == "active"
        for kind, credential in account.credentials.items():
            if kind == "session" and active:  # many changes sign a user out
                continue
            if kind == "password":  # hashing is slow, and attempts are limited
                if self.checked_passwords.get(credential) == state:
                    continue
                self.checked_passwords[credential] = state
            assert self.works(account, kind, credential) == active, f"the {kind} of {login}, who is {state}"
        for kind, credential in account.revoked:
            if active or kind != "password":
                assert not self.works(account, kind, credential), f"a revoked {kind} of {login} works"
        if active:
            self.model.seen["revoked credential of an active account"] += len(account.revoked)
            account.revoked = []
        if token := account.credentials.get("token"):
            readable = {"mapped", *account.grants} if account.is_member() else set()
            for name in ("mapped", *GRANTS) if active else ("mapped",):
                status = self.client.call("GET", f"/v2/{self.org}/{name}/manifests/v1", auth=(login, token)).status_code
                assert status == (401 if not active else 200 if name in readable else 403), f"{login} pulls {name}"

    # People

    def add_entry(self, account, source):
        entry = account.entries[source] = Entry(source, account.login, {GROUPS[0]})
        source.add(entry)
        return entry

    def hire(self, login, source):
        account = Account(login)
        self.model.accounts.append(account)
        self.model.link(account, self.add_entry(account, source))
        return self.sign_in_with(account, account.entries[source])

    def leave(self):
        account, _ = self.pick(self.entries("active", "disabled"))
        self.log(f"{account.login} is deleted at every source")
        for entry in account.entries.values():
            entry.status = "deleted"
            entry.source.publish(entry)
        account.entries = {}
        return UNNOTICED

    def sign_in(self):
        choices = [(account, entry) for account, entry in self.entries("active")
                   if entry.source.enabled and account.link_to(entry)]
        blocked = [choice for choice in choices if choice[0].state == "blocked"]
        return self.sign_in_with(*self.pick(choices + blocked))

    def sign_in_with(self, account, entry):
        self.log(f"{account.login} signs in through {entry.source.name}")
        browser = Browser(self.cluster)
        response = ok(entry.source.sign_in(browser, entry), 201, 303, 401, 403)
        assert response.ok == self.model.sign_in(account, entry), f"the sign-in of {account.login}: {response.text}"
        if response.ok:
            assert ok(browser.call("GET", "user"), 200).json()["login"] == account.login
            account.credentials["session"] = browser
            if "token" not in account.credentials:
                self.create_credentials(account, browser)
        return account

    def create_credentials(self, account, browser):
        def create(path, **body):
            return ok(browser.call("POST", path, body), 201).json()

        account.credentials["token"] = device_token(browser, "read:packages")
        self.cluster.query("DELETE FROM sign_in_try")  # the limit on device logins from one address
        if "workflow token" not in account.credentials and self.random.random() < 0.5:
            repository = create("user/repos", name=next(self.names))["full_name"]
            account.credentials["workflow token"] = create(f"repos/{repository}/workflow-tokens")["token"]
        if self.random.random() < 0.2:
            self.check(account)  # a new password would hide an old one that still works
            account.credentials["password"] = f"{PASSWORD} {next(self.names)}"
            set_up(self.cluster, account.login, account.credentials["password"])

    def disable(self, source=None):
        account, entry = self.pick((account, entry) for account, entry in self.entries("active")
                                   if source in (None, entry.source))
        entry.status, lock = "disabled", self.pick(LOCKS) if entry.source.is_directory else ""
        self.log(f"{account.login} is disabled at {entry.source.name} {lock}")
        entry.source.publish(entry, lock)
        return UNNOTICED

    def enable(self):
        account, entry = self.pick(self.entries("disabled"))
        self.log(f"{account.login} is enabled at {entry.source.name}")
        entry.status = "active"
        entry.source.publish(entry)
        return UNNOTICED

    def rename(self):
        (account, entry), name = self.pick(self.entries("active", "disabled")), next(self.names)
        if self.random.random() < 0.5:
            self.rename_account(account, name)
        else:
            self.log(f"{account.login} is renamed to {name} at {entry.source.name}")
            entry.source.rename(entry, name)
        return account

    def rename_account(self, account, login):
        self.log(f"the account {account.login} is renamed to {login}")
        self.admin("PATCH", f"admin/users/{account.login}", {"login": login})
        account.login = login

    def pick_leaver(self):
        return self.pick((account, source) for account in self.model.accounts for source in account.last_linked
                         if source.enabled and not account.entries)

    def reuse_login(self):
        account, source = self.pick_leaver()
        self.log(f"a new employee gets the login {account.login} at {source.name}")
        if (link := account.link_to(account.last_linked[source])) and self.random.random() < 0.5:
            self.check(self.remove_link(account, link))
        return self.add_link(account, self.add_entry(account, source))

    def release_login(self):
        account, source = self.pick_leaver()
        login = account.login
        if account.state == "active":
            self.rename_account(account, next(self.names))
        self.log(f"the login {login} is released for a new employee")
        account.login = self.admin("DELETE", f"admin/usernames/{login}").json()["login"]
        self.model.release(account)
        self.hire(login, source)

    # Identities

    def link(self):
        account, source = self.pick((account, source) for account in self.model.accounts for source in self.sources
                                    if account.entries and source.enabled
                                    and not account.link_to(account.entries.get(source)))
        return self.add_link(account, account.entries.get(source) or self.add_entry(account, source))

    def add_link(self, account, entry):
        self.log(f"{account.login} is linked to {entry.source.name}")
        self.admin("POST", f"admin/users/{account.login}/identities", {
            "issuer": entry.source.server.url, "subject": entry.subject})
        self.model.link(account, entry)
        if entry.status == "active" and self.random.random() < 0.7:
            self.check(account)
            self.sign_in_with(account, entry)
        return account

    def unlink(self):
        return self.remove_link(*self.pick(self.model.links_at(self.pick(self.sources))))

    def remove_link(self, account, link):
        self.log(f"{account.login} ({account.state}) is unlinked from {link.entry.source.name}")
        path = f"admin/users/{account.login}/identities"
        ids = {(one["issuer"], one["subject"]): one["id"] for one in self.admin("GET", path).json()}
        self.admin("DELETE", f"{path}/{ids[link.entry.source.server.url, link.entry.subject]}")
        self.model.unlink(account, link)
        return account

    def resume(self):
        account = self.pick(account for account in self.model.accounts if account.links
                            and account.suspended_for and account.suspended_for not in account.links)
        self.log(f"an administrator resumes {account.login}")
        self.admin("DELETE", f"users/{account.login}/suspended")
        account.suspended_for = None
        return account

    # Groups and grants

    def change_groups(self):
        account, entry = self.pick(self.entries("active"))
        entry.groups ^= {self.pick(GROUPS)}
        self.log(f"{account.login} has the groups {sorted(entry.groups)} at {entry.source.name}")
        entry.source.publish(entry)
        return UNNOTICED

    def reorganize(self):
        source = self.pick([self.directory, self.directory, *self.sources])
        self.log(f"the groups at {source.name} swap their members")
        for _, entry in self.entries("active", "disabled"):
            if entry.source is source and len(entry.groups) == 1:
                entry.groups ^= set(GROUPS)
                source.publish(entry)
        return self.disable(source)

    def change_mapping(self):
        self.toggle_mapping(self.pick(source for source in self.sources if source.enabled), self.pick(GROUPS))

    def toggle_mapping(self, source, name):
        source.mapped ^= {name}
        self.log(f"the mapped groups of {source.name} are {sorted(source.mapped)}")
        path = f"orgs/{self.org}/group-mappings"
        if name in source.mapped:
            self.mappings[source, name] = self.owner.do("POST", path, {
                "issuer": source.server.url, "group": source.group_name(name), "team": "mapped"})["id"]
        else:
            self.owner.do("DELETE", f"{path}/{self.mappings[source, name]}")

    def grant(self):
        account, kind = self.pick((account, kind) for account in self.model.accounts for kind in GRANTS
                                  if account.is_member() and not account.suspended_for and kind not in account.grants)
        self.log(f"{account.login} gets a {kind} role")
        path, body = {"package": (f"orgs/{self.org}/packages/container/package/access/users", {"role": "read"}),
                      "repository": (f"repos/{self.org}/code/collaborators", {"permission": "pull"}),
                      "team": (f"orgs/{self.org}/teams/team/memberships", {"role": "member"})}[kind]
        self.owner.do("PUT", f"{path}/{account.login}", body)
        account.grants.add(kind)
        return account

    def remove_member(self):
        account = self.pick(account for account in self.model.accounts if account.grants and not account.is_member())
        self.log(f"the owner removes {account.login}, whose grants are dormant")
        self.owner.do("DELETE", f"orgs/{self.org}/members/{account.login}")
        account.grants = set()
        return account

    # Providers and time

    def disable_source(self):
        self.set_enabled(self.pick(source for source in self.sources if source.enabled), False)

    def enable_source(self):
        source = self.pick(source for source in self.sources if not source.enabled)
        self.set_enabled(source, True)
        if source.is_directory:
            self.sync(True)

    def set_enabled(self, source, enabled):
        self.log(f"{source.name} is {'enabled' if enabled else 'disabled'}")
        self.admin("PATCH", source.path, {"enabled": enabled})
        source.enabled = enabled

    def delete_source(self):
        source = self.pick(self.sources)
        self.log(f"{source.name} is deleted and registered again")
        self.admin("DELETE", source.path)
        self.model.delete_source(source)
        source.register()
        self.toggle_mapping(source, GROUPS[0])

    def change_secret(self):
        source = self.pick(self.providers)
        self.log(f"{source.name} has a new client secret")
        source.server.client_secret += "!"
        self.admin("PATCH", f"{source.path}/sign-in/settings", {"client_secret": source.server.client_secret})

    def switch_renewal(self):
        source = self.pick(self.providers)
        for on in (True,) if not source.renewal else self.pick([(False,), (False, True), (False, True)]):
            self.log(f"renewal at {source.name} is turned {'on' if on else 'off'}")
            self.model.set_renewal(source, on)
            source.configure()

    def set_max_age(self):
        days = self.pick([4, 10, 25]) if self.model.max_age == inf else inf
        self.model.set_max_age(days)
        self.log(f"the maximum age is {days} days")
        self.admin("PATCH", "admin/sign-in-policy", {"max_sign_in_age": None if days == inf else f"{days}d"})

    def elapse(self):
        days = self.pick([1, 1, 1, 2, 3, 4, 5, 7, 11, 19])
        down = [source for source in self.sources if self.random.random() < 0.15]
        self.model.advance(days)
        self.log(f"{days} days have passed, with outages of {[source.name for source in down]}")
        for source in down:
            source.set_outage(True)
        self.clock.advance(days)
        for source in self.providers:
            source.wait_for_renewals()
            self.model.renew(source, source.enabled and source not in down)
        if self.directory.enabled:
            self.sync(self.directory not in down)
        for source in down:
            source.set_outage(False)

    def sync(self, reachable):
        if held := self.directory.wait_for_sync():
            self.confirm_removals(held)
        if reachable:
            self.model.sync(self.directory)

    def confirm_removals(self, held):
        self.log(f"the sync holds {held} removals")
        for account, link in self.model.links_at(self.directory):
            if link.entry.status == "disabled" and (token := account.credentials.get("token")):
                self.model.seen["disabled while removals are held"] += not account.suspended_for
                assert not self.works(account, "token", token), f"the suspension of {account.login} is held"
        self.admin("POST", f"{self.directory.path}/sync", {"removals": 1000})
        assert not self.directory.wait_for_sync()


@pytest.fixture(scope="module")
def cluster(start_cluster):
    started = start_cluster(storage=1, replicas=1, workers=1, settings={
        "gateway.session_idle": "365d", "gateway.session_life": "365d"})
    yield started
    started.stop()


@pytest.fixture
def sources(cluster):
    started = [OidcSource(cluster, "oidc-a"), OidcSource(cluster, "oidc-b"), DirectorySource(cluster, "ldap")]
    yield started
    for source in started:
        source.stop()
    for source in started:
        cluster.admin("DELETE", source.path)
    cluster.admin("PATCH", "admin/sign-in-policy", {"max_sign_in_age": None})


@pytest.mark.parametrize("seed", SEEDS)
def test_access_follows_the_model(cluster, sources, seed):
    print(f"PACKHOUSE_TEST_SEED={seed} PACKHOUSE_TEST_STEPS={STEPS}")
    sequence = Sequence(cluster, seed, sources)
    sequence.run()
    missing = [name for name in (*WEIGHTS, *SITUATIONS) if not sequence.model.seen[name]]
    print(f"occurred: {dict(+sequence.model.seen)}\nmissing: {missing}")
    if (seed, STEPS) == (DEFAULT_SEED, DEFAULT_STEPS):
        assert not missing and not sequence.model.seen[RACE], "change DEFAULT_SEED, or raise DEFAULT_STEPS"
