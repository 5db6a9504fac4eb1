"""Administrative changes lock accounts, but delay neither revocations, pulls nor ordinary pushes.

test_request_pairs.py checks the outcomes of concurrent changes.
"""

import contextlib
import json
import uuid
from concurrent.futures import ThreadPoolExecutor

import pytest
import requests

from harness.people import OWNER_SCOPES, Person, enroll
from harness.registry import ok
from harness.run import wait_for
from test_keeper_queues import trigger

SHARES_CLUSTER = True
NONE, MEMBER = 0, 1


class Organization:
    """It has a package, and two owners. `first` will remove `second`."""

    def __init__(self, cluster):
        self.cluster, self.login = cluster, f"guard-{uuid.uuid4().hex[:8]}"
        self.first, self.second = (Person(cluster, (*OWNER_SCOPES, "repo")) for _ in range(2))
        cluster.new_organization(self.login, self.first.login)
        enroll(cluster, self.login, self.second.login, "admin")
        self.image, self.path = f"{self.login}/app", f"orgs/{self.login}/packages/container/app"
        self.first.registry().push_image(self.image, "1", [b"layer"])
        [(self.id, self.package)] = cluster.query(
            "SELECT a.id, p.id FROM account a JOIN package p ON p.namespace_id = a.id WHERE a.login = %s", self.login)

    def remove_second(self):
        self.first.do("DELETE", f"orgs/{self.login}/members/{self.second.login}")

    def sync_of_second(self, role):
        """The statement with which a forge sync sets the membership."""
        return f"SELECT membership_set(NULL, {self.id}, (namespace_find('{self.second.login}')).id, {role}::smallint)"

    @contextlib.contextmanager
    def blocked(self, statement, request):
        """Starts a request that waits for the statement's locks until the block ends. Yields its future."""
        with ThreadPoolExecutor(1) as pool, self.holding(statement) as holder:
            future = pool.submit(request)
            self.wait_until_blocked(future, holder)
            assert not future.done(), future.result().text
            yield future

    def wait_until_blocked(self, future, holder):
        wait_for("the request to wait", lambda: future.done() or self.cluster.query(
            "SELECT 1 FROM pg_locks WHERE NOT granted AND %s = ANY (pg_blocking_pids(pid))", holder))

    @contextlib.contextmanager
    def slow_changes(self, deferred=False):
        """Until the block ends, changes of the package neither finish nor yield, as if they were computing.

        Yields a function that starts a request, and one that waits until a request is in that state, or done.
        """
        wait = f"SET LOCAL lock_timeout = 0; PERFORM pg_advisory_xact_lock_shared({self.id})"
        with (trigger(self.cluster, "audit", f"NEW.package_id = {self.package}", wait, deferred),
              ThreadPoolExecutor(8) as pool, self.holding(f"SELECT pg_advisory_xact_lock({self.id})") as holder):
            yield pool.submit, lambda future: self.wait_until_blocked(future, holder)

    def publish(self, gateway=1):
        return self.second.ask("PUT", f"{self.path}/visibility", {"visibility": "internal"}, gateway)

    def new_member(self):
        """Returns the path whose deletion removes the member."""
        login = self.cluster.new_user().login
        enroll(self.cluster, self.login, login)
        return f"orgs/{self.login}/members/{login}"

    @contextlib.contextmanager
    def holding(self, statement):
        with contextlib.closing(self.cluster.database()) as connection, connection.cursor() as cursor:
            cursor.execute(f"BEGIN; {statement}")
            yield connection.get_backend_pid()
            cursor.execute("COMMIT")


@pytest.fixture
def org(cluster):
    return Organization(cluster)


def test_pulls_and_ordinary_pushes_lock_no_account(org):
    registry = org.second.registry()
    with org.holding(f"SELECT FROM account WHERE login IN ('{org.login}', '{org.second.login}') FOR UPDATE"):
        registry.push_image(org.image, "2", [b"another layer"])
        assert registry.pull_image(org.image, "2")[1] == [b"another layer"]
        [version] = [v["id"] for v in org.second.get(f"{org.path}/versions")
                     if v["metadata"]["container"]["tags"] == ["2"]]
        org.second.do("DELETE", f"{org.path}/versions/{version}")


@pytest.mark.parametrize(("removed", "status", "visibility"), [(True, 404, "private"), (False, 200, "internal")])
def test_waiting_change_does_not_delay_a_revocation(org, removed, status, visibility):
    with org.blocked(f"SELECT FROM package WHERE id = {org.package} FOR UPDATE", org.publish) as response:
        if removed:
            org.remove_second()
        else:
            enroll(org.cluster, org.login, Person(org.cluster).login)
    ok(response.result(), status)
    assert org.first.get(org.path)["visibility"] == visibility


@pytest.mark.parametrize(("revocation", "status"), [("removal", 404), ("suspension", 401), ("own token", 401)])
def test_revocation_preempts_many_slow_changes(cluster, org, revocation, status):
    [(token,)] = cluster.query("SELECT id FROM token WHERE account_id = (namespace_find(%s)).id", org.second.login)
    with org.slow_changes() as (start, wait_until_slow):
        responses = [start(org.publish, 1 + number % 2) for number in range(8)]
        wait_until_slow(responses[0])
        wait_for("both gateways to use the account's share", lambda: cluster.query(
            "SELECT count(*) >= 6 FROM pg_locks WHERE locktype = 'advisory' AND mode = 'ShareLock' "
            "AND classid <> 0 AND objid = %s", org.id)[0][0])
        if revocation == "removal":
            org.remove_second()
        elif revocation == "suspension":
            ok(cluster.admin("PUT", f"users/{org.second.login}/suspended", {"reason": "test"}), 204)
        else:
            org.second.do("DELETE", f"user/tokens/{token}")
        assert {response.result().status_code for response in responses} == {status}
    assert org.first.get(org.path)["visibility"] == "private"


@pytest.mark.parametrize(("revocations", "status", "visibility"), [(1, 200, "internal"), (4, 503, "private")])
def test_preempted_change_is_repeated_three_times(org, revocations, status, visibility):
    members = [org.new_member() for _ in range(revocations)]
    with org.slow_changes() as (start, wait_until_slow):
        response = start(org.publish, 2)
        for member in members:
            wait_until_slow(response)
            org.first.do("DELETE", member)
    assert ("the change was rolled back" in ok(response.result(), status).text.lower()) == (status == 503)
    assert org.first.get(org.path)["visibility"] == visibility


def test_revocation_that_names_a_stranger_does_not_preempt(cluster, org):
    other = Organization(cluster)
    grant = f"{other.path}/access/users/{org.second.login}"
    other.first.do("PUT", f"{other.path}/visibility", {"visibility": "public"})
    other.first.do("PUT", grant, {"role": "write"})
    holders = "SELECT pid, virtualtransaction FROM pg_locks WHERE locktype = 'advisory' AND NOT granted AND objid = %s"
    with org.slow_changes() as (start, wait_until_slow):
        response = start(org.publish)
        wait_until_slow(response)
        before = cluster.query(holders, org.id)
        other.first.do("DELETE", grant)
        assert cluster.query(holders, org.id) == before != []
    ok(response.result(), 200)


def test_commit_is_not_preempted(cluster, org):
    with org.slow_changes(deferred=True) as (start, wait_until_slow):
        response = start(org.publish)
        wait_until_slow(response)
        removal = start(org.remove_second)
        wait_for("an overdue change", lambda: removal.done() or cluster.query("SELECT changes_overdue()"))
        with contextlib.closing(cluster.database(superuser=True, name="packhouse")) as connection:
            [(schema,)] = cluster.query("SELECT current_schema()")
            connection.cursor().execute(f"SET search_path = {schema}; SELECT changes_preempt()")
    removal.result()
    ok(response.result(), 200, 202)
    assert org.first.get(org.path)["visibility"] == "internal"


def test_bulk_deletion_stops_after_a_revocation_without_delaying_it(org):
    for number in range(3):
        org.first.registry().push_image(org.image, f"old-{number}", [b"%d" % number])

    def delete():
        return org.second.ask("POST", f"{org.path}/versions/delete", {"tags": ["old-*"]})

    with org.blocked(f"SELECT deletions_lock({org.package})", delete) as response:
        org.remove_second()
    assert len(ok(response.result(), 200).json()["deleted"]) == 1  # the deletion that was in progress
    assert len(org.first.registry().tags(org.image)) == 3
    ok(delete(), 404)


def test_restarted_request_keeps_its_body(org):
    """The owner becomes a member, who may still change the team as its maintainer."""
    org.first.do("POST", f"orgs/{org.login}/teams", {"name": "web", "maintainers": [org.second.login]})
    body = json.dumps({"description": "second attempt"}).encode()

    def change():
        return requests.patch(f"{org.cluster.url()}/api/v3/orgs/{org.login}/teams/web", data=iter([body]),
                              headers={"Authorization": f"token {org.second.token}"}, timeout=120)

    with org.blocked(org.sync_of_second(MEMBER), change) as response:
        pass
    assert ok(response.result(), 200).json()["description"] == "second attempt"


def test_policy_of_a_large_organization_does_not_delay_a_revocation(org):
    org.cluster.query("INSERT INTO package (namespace_id, name, publisher_id) "
                      "SELECT %s, 'p' || n, %s FROM generate_series(1, 501) n", org.id, org.id)
    policy = f"orgs/{org.login}/policy"

    def change():
        return org.second.ask("PUT", policy, {"mode": "audit"})

    with org.blocked(f"SELECT FROM package WHERE id = {org.package} FOR UPDATE", change) as response:
        org.remove_second()
    ok(response.result(), 404)
    assert org.cluster.query("SELECT FROM policy WHERE account_id = %s", org.id) == []


def test_collaborator_cannot_undo_a_removal_by_a_sync(org):
    collaborator = Person(org.cluster, ["repo"])
    repository = org.first.do("POST", f"orgs/{org.login}/repos", {"name": "app"})["id"]
    path = f"repos/{org.login}/app/collaborators/{collaborator.login}"
    org.first.do("PUT", path, {"permission": "admin"})
    with org.blocked(f"SELECT repository_grant_set(NULL, {repository}, '{collaborator.login}', {NONE}::smallint)",
                     lambda: collaborator.ask("PUT", path, {"permission": "admin"})) as response:
        pass
    ok(response.result(), 404)


def test_transfer_of_a_large_package_checks_its_actor_again_and_survives_preemption(org):
    """Under a quota, it measures the package in steps, in an open transaction."""
    org.first.registry().push_image(org.image, "large", [b"%d" % n for n in range(200)])
    ok(org.cluster.admin("PUT", f"users/{org.second.login}/quota", {"size": 10**9}), 200)

    def transfer():
        return org.second.ask("POST", f"{org.path}/transfer", {"new_owner": org.second.login})

    with org.blocked(org.sync_of_second(NONE), transfer) as response:
        pass
    ok(response.result(), 404)

    enroll(org.cluster, org.login, org.second.login, "admin")
    member = org.new_member()
    with org.slow_changes() as (start, wait_until_slow):
        response = start(transfer)
        wait_until_slow(response)
        org.first.do("DELETE", member)
    ok(response.result(), 200, 202)
    org.second.get("user/packages/container/app")


@pytest.mark.parametrize("kind", ["package", "repository"])
def test_transfer_waits_for_a_change_of_the_new_owner(cluster, org, kind):
    heir = Organization(cluster)
    enroll(cluster, heir.login, org.first.login)
    org.first.do("POST", f"orgs/{org.login}/repos", {"name": "app"})
    heir.first.do("DELETE", heir.path)
    path = org.path if kind == "package" else f"repos/{org.login}/app"
    only_owners = json.dumps({"creators": 0, "kept": {"members_can_create_repositories": False}})
    with org.blocked(f"SELECT organization_edit(NULL, {heir.id}, '{only_owners}')",
                     lambda: org.first.ask("POST", f"{path}/transfer", {"new_owner": heir.login})) as response:
        pass
    ok(response.result(), 403)


def test_changes_of_different_site_administrators_wait_for_each_other(cluster, org):
    """The site's own objects belong to no account, and the pair test uses one administrator."""
    ok(cluster.admin("PUT", f"users/{org.first.login}/site_admin"), 204)
    none = "ROW(0, NULL, NULL, 0)"
    change = (f"SELECT change_guard(account_id, id, true, true, '{{}}', false, {none}, {none}, {none}) "
              f"FROM token WHERE account_id = (namespace_find('{org.first.login}')).id")
    with org.blocked(change, lambda: cluster.admin("POST", "admin/users", {"login": f"{org.login}-user"})) as response:
        pass
    ok(response.result(), 201)
    ok(cluster.admin("DELETE", f"users/{org.first.login}/site_admin"), 204)


def test_change_whose_object_is_gone_before_the_response_is_not_reported_as_refused(org):
    """The trigger stands for a deletion that follows the commit at once."""
    with trigger(org.cluster, "audit", f"NEW.namespace_id = {org.id} AND NEW.action = 'team.create'",
                 f"DELETE FROM team WHERE organization_id = {org.id}"):
        response = org.first.ask("POST", f"orgs/{org.login}/teams", {"name": "web"})
    assert "The change was made" in ok(response, 202).json()["message"]
    ok(org.first.ask("PATCH", f"orgs/{org.login}/teams/web", {"description": "none"}), 404)


def test_restored_package_loses_an_alias_that_another_package_has_taken(org):
    renamed = f"orgs/{org.login}/packages/container/web"
    org.first.do("POST", f"{org.path}/rename", {"name": "web"})
    org.first.do("DELETE", renamed)
    org.first.registry().push_image(org.image, "other", [b"layer"])
    org.first.do("POST", f"{renamed}/restore")
    org.first.do("DELETE", org.path)
    ok(org.first.registry().manifest(org.image, "1"), 404)
