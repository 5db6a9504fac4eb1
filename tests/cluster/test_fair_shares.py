"""One account's expensive requests do not stall another account's pulls."""

import contextlib
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.expensive import SLOW_RULES, ExpensiveAccount, index_of
from harness.people import Person
from harness.registry import INDEX, digest_of, ok, random_bytes
from harness.run import wait_for

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def cluster(start_cluster):
    # One worker, so that both accounts use the same pool. Blocked statements must not time out.
    made = start_cluster(storage=1, workers=1, settings={
        "database.timeout": "600s", "gateway.blob_cache": 0, "gateway.progress_timeout": "600s"})
    yield made
    made.stop()


@pytest.fixture
def pull(cluster):
    """A function that pulls an image as another account, and fails on any error."""
    user, layer = cluster.new_user(), random_bytes(300_000)
    name = f"{user.login}/app"
    user.registry().push_image(name, "v1", [layer])

    def run():
        assert user.registry().tags(name) == ["v1"]
        assert user.registry().pull_image(name, "v1")[1] == [layer]

    return run


@pytest.fixture
def person(cluster):
    return Person(cluster)


@pytest.fixture
def account(cluster, person):
    return ExpensiveAccount(cluster.url(), person.login, person.token)


def running_requests(cluster):
    return cluster.metrics()["packhouse_gateway_requests_running"]


@contextlib.contextmanager
def locked(cluster, table):
    with contextlib.closing(cluster.database()) as connection, connection.cursor() as cursor:
        cursor.execute(f"BEGIN; LOCK TABLE {table}")
        yield


def test_pulls_succeed_beside_the_most_expensive_requests(account, pull):
    requests = list(account.prepare(tagged_versions=1, indexes=3, children=40).values())
    with account.flood(requests, until_served=True) as statuses:
        def every_kind_was_served():
            pull()
            return len({position for position, status in list(statuses) if status in (200, 201)}) == len(requests)

        wait_for("a response to every kind of request", every_kind_was_served)
    assert {status for _, status in statuses} <= {200, 201, 503}  # 503: it waited too long for its own share


def test_blocked_statements_of_one_account_leave_connections_to_others(cluster, person, account, pull):
    ok(person.registry().put_manifest(f"{person.login}/p", "v1", index_of(), INDEX), 201)
    with contextlib.ExitStack() as lock:
        lock.enter_context(locked(cluster, "download_version"))  # version lists read it, pulls do not
        with account.flood([account.rest("GET", "p", "versions")]) as statuses:
            wait_for("32 requests", lambda: running_requests(cluster) >= 32)
            pull()
            assert not statuses
            lock.close()
            wait_for("the queued requests", lambda: statuses[0, 200] >= 32)
    assert statuses.keys() == {(0, 200)}
    assert cluster.metrics()["packhouse_process_database_throttled_total"] >= 29


@contextlib.contextmanager
def exceeding_share(cluster, statement, request, connections):
    """Sends eight requests, which wait for the statement's locks until the block ends, and must then succeed."""
    def throttled():
        return cluster.metrics()["packhouse_process_database_throttled_total"]

    def waiting():
        return cluster.query("SELECT count(*) FROM pg_locks WHERE NOT granted AND pid IN "
                             "(SELECT pid FROM pg_stat_get_activity(NULL) WHERE application_name ~ 'gateway')")[0][0]

    with ThreadPoolExecutor(8) as pool, contextlib.closing(cluster.database()) as connection:
        connection.cursor().execute(f"BEGIN; {statement}")
        before, responses = throttled(), [pool.submit(request) for _ in range(8)]
        wait_for("a full share", lambda: throttled() > before and waiting() >= connections)
        yield
        assert not any(response.done() for response in responses)
    for response in responses:
        ok(response.result(), 200, 201)


def test_blocked_pushes_of_one_account_leave_a_write_connection_to_others(cluster, person):
    other = Person(cluster)

    def push():
        return person.registry().put_manifest(f"{person.login}/p", "v1", index_of(), INDEX)

    ok(push(), 201)
    package = person.get("user/packages/container/p")["id"]
    with exceeding_share(cluster, f"SELECT FROM manifest WHERE package_id = {package} FOR UPDATE", push, 3):
        other.registry().push_image(f"{other.login}/app", "v1", [b"layer"])
        other.do("PUT", "user/packages/container/app/visibility", {"visibility": "public"})


def test_statements_of_authorization_count_against_the_share(cluster, person):
    other, organization = Person(cluster), f"{person.login}-org"
    cluster.new_organization(organization, person.login)
    with exceeding_share(cluster, "LOCK TABLE membership", lambda: person.ask("GET", f"orgs/{organization}/hooks"), 4):
        other.get("user/tokens")


def test_unfinished_request_bodies_of_one_account_leave_memory_to_others(cluster, person, account, pull):
    with contextlib.ExitStack() as stack:
        for _ in range(32):
            connection = stack.enter_context(contextlib.closing(account.connect()))
            connection.request("PUT", f"/v2/{person.login}/p/manifests/v1", b"{", {
                "Authorization": f"Bearer {person.token}", "Content-Length": str(4 << 20)})
        wait_for("32 requests", lambda: running_requests(cluster) >= 32)
        wait_for("the account's share", lambda: cluster.metrics()["packhouse_process_buffer_bytes"] >= 16 << 20)
        pull()
        assert cluster.metrics()["packhouse_process_buffer_bytes"] < 32 << 20


def test_retention_result_does_not_depend_on_evaluation_steps(person, account):
    """The protected tag sorts last, so the third step matches it."""
    tags = [f"t{n:03}" for n in range(600)]
    with contextlib.closing(account.connect()) as connection:
        for first in range(0, len(tags), 60):
            assert account.send(connection, *account.put("p", index_of(), tags[first:first + 60]))[0] == 201
    rules = {**SLOW_RULES, "protect": ["*599"], "kept": True, "at": "2100-01-01T00:00:00Z"}
    preview = ok(person.ask("POST", f"users/{person.login}/packages/container/p/retention/preview", rules), 200)
    assert [(image["reason"], image["tag"]) for image in preview.json()["images"]] == [("protected", "t599")]


def test_deeply_nested_index_is_refused_with_the_limits(person):
    registry, name, index = person.registry(), f"{person.login}/deep", index_of()
    for _ in range(16):
        ok(registry.put_manifest(name, digest_of(index), index, INDEX), 201)
        index = index_of([index])
    error = ok(registry.put_manifest(name, "v1", index, INDEX), 400).json()["errors"][0]
    assert error["code"] == "MANIFEST_INVALID" and "16 levels" in error["message"]
    ok(registry.manifest(name, digest_of(index)), 404)


@pytest.mark.parametrize("process", ["gateway-1", "metadb", "storage-1"])
def test_event_loop_lag_is_exported(cluster, process):
    wait_for("a sample", lambda: cluster.metrics(process)["packhouse_process_loop_lag_seconds_count{}"] > 0)
