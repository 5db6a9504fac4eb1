"""Requests during an outage of the primary: they wait for a restart, and pulls fall back to a standby."""

import contextlib
import hashlib
import os
import signal
import socket
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.cluster import free_ports, is_alive
from harness.issuer import admit_pods, pod_session
from harness.load import Load, Puller, Pusher
from harness.policy import Jobs, Project
from harness.registry import Registry, digest_of, manifest_of, ok, random_bytes
from harness.run import Failed
from harness.standbys import first_server, pause_replay, wait_for_replay
from harness.whole import wait_for

LAG = "X-Packhouse-Standby-Lag"
OUTAGE_SECONDS = int(os.environ.get("PACKHOUSE_TEST_OUTAGE", "0"))  # set by soak/outage


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, workers=1, settings={"database.outage_wait": "5m"})
    made.gateway_command = made.command("gateway-1")
    yield made
    made.stop()


@pytest.fixture(scope="module")
def user(cluster):
    return cluster.new_user()


@pytest.fixture(scope="module")
def standby(cluster):
    made = first_server(cluster).standby(free_ports(1))
    made.url = cluster.env["PACKHOUSE_DATABASE_URL"].replace(f":{cluster.ports()['postgres']}/", f":{made.port}/")
    yield made
    made.control("stop", "--mode=immediate")


def restart_gateway(cluster, *flags):
    """Replaces the flags of an earlier call."""
    cluster.kill("gateway-1")
    (cluster.dir / "run/gateway-1.pid").unlink()
    cluster.launch("gateway-1", [*cluster.gateway_command[0], *cluster.gateway_command[1], *flags])
    wait_for("the gateway is not ready", lambda: cluster.is_ready("gateway-1"))


@contextlib.contextmanager
def outage(cluster, how="immediate"):
    """The primary is shut down in this mode, or frozen."""
    primary = first_server(cluster)
    if how == "frozen":
        primary.signal(signal.SIGSTOP)
        try:
            yield
        finally:
            primary.signal(signal.SIGCONT)
        return
    command, pid = cluster.command("postgres"), primary.pid()
    primary.control("stop", f"--mode={how}")
    wait_for("the primary still runs", lambda: not is_alive(pid))
    try:
        yield
    finally:
        cluster.launch("postgres", [*command[0], *command[1]])
        cluster.idle.clear()
        wait_for("the primary does not start", lambda: accepts_connections(primary))


def accepts_connections(server):
    return subprocess.run([f"{server.programs}/pg_isready", "-qh127.0.0.1", f"-p{server.port}"],
                          check=False, timeout=120).returncode == 0


def metric(cluster, name):
    return cluster.metrics()[f"packhouse_gateway_{name}"]


def wait_for_primary(cluster):
    wait_for("the gateway stays on the standby", lambda: metric(cluster, "database_fallback") == 0)


@pytest.mark.parametrize("how", ["fast", "immediate"])
def test_restart_of_a_lone_server_fails_no_request(cluster, user, how):
    with Load(user, clients=8, largest=64 << 10, kind=Pusher) as load:
        load.await_more(pushed=8, pulled=2)
        with outage(cluster, how):
            wait_for("the requests do not wait",
                     lambda: load.assert_none_failed() or metric(cluster, "database_waiting_requests") == 8)
            assert cluster.is_ready("gateway-1")
        load.await_more(pushed=8, pulled=2)
    load.assert_none_failed()
    load.pull_everything()


def test_push_is_repeated_after_the_response_to_a_commit_was_lost(cluster, user):
    """A commit that waits for a missing synchronous standby is durable, and its backend can be ended."""
    primary, registry, name = first_server(cluster), user.registry(), f"{user.login}/repeated"

    def interrupted(function, method, path, status, **options):
        def set_standbys(names):
            primary.sql(f"ALTER SYSTEM SET synchronous_standby_names = '{names}'", "SELECT pg_reload_conf()")

        waiting = "FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
        set_standbys("missing")
        try:
            wait_for("no commit waits", lambda: primary.sql(f"SELECT count(*) {waiting}") != "0")
            response = threads.submit(registry.call, method, path, **options)
            # The keeper's commits are released too, because they hold locks.
            wait_for(f"{function} is not called", lambda: response.done() or "t" in primary.sql(
                f"SELECT CASE WHEN query ~ '{function}' THEN pg_terminate_backend(pid) "
                f"ELSE pg_cancel_backend(pid) IS NULL END {waiting}"))
        finally:
            set_standbys("")
        return ok(response.result(), status)

    layer, config = random_bytes(3000), b'{"architecture":"amd64","os":"linux"}'
    with ThreadPoolExecutor(1) as threads:
        place = interrupted("upload_start", "POST", f"/v2/{name}/blobs/uploads/", 202).headers["Location"]
        place = interrupted("upload_record", "PATCH", place, 202, data=layer[:1000]).headers["Location"]
        interrupted("upload_(commit|seal)", "PUT", f"{place}&digest={digest_of(layer)}", 201, data=layer[1000:])
        registry.push_blob(name, config)
        interrupted("manifest_", "PUT", f"/v2/{name}/manifests/v1", 201, data=manifest_of(config, [layer]),
                    headers={"Content-Type": "application/vnd.oci.image.manifest.v1+json"})
    assert registry.pull_image(name, "v1")[1] == [layer]


def test_waiting_requests_use_at_most_half_of_the_limit(cluster, user):
    restart_gateway(cluster, "--gateway.requests=4")
    with outage(cluster), contextlib.ExitStack() as clients:
        for _ in range(2):
            client = clients.enter_context(socket.create_connection(("127.0.0.1", cluster.port)))
            client.sendall(b"GET /v2/a/b/tags/list HTTP/1.1\r\nHost: x\r\n\r\n")
        wait_for("the requests do not wait", lambda: metric(cluster, "database_waiting_requests") == 2)
        assert ok(user.registry().manifest("a/b", "v1"), 503).headers["Retry-After"]


@pytest.mark.parametrize("how", ["immediate", "frozen"])
def test_no_pull_fails_while_the_primary_is_down(cluster, user, standby, how):
    flags = [f"--database.standby_url={standby.url}", "--database.outage_wait=0"]
    if how == "frozen":  # with the default timeouts
        flags += ["--database.timeout=5s", "--database.stall_timeout=5s", "--database.connect_timeout=3s"]
        if OUTAGE_SECONDS == 0:  # a busy machine can stall the standby, too
            flags += ["--database.outage_wait=5m"]
    restart_gateway(cluster, *flags)
    registry, name = user.registry(), f"{user.login}/{how}"
    registry.push_image(name, "v1", [b"layer"])
    pod_token = admit_pods(cluster, user, name)
    project = Project(cluster, Jobs(cluster))
    load = Load(user, clients=8, largest=64 << 10, kind=Puller)
    wait_for_replay(cluster, standby)
    with contextlib.closing(project.jobs), contextlib.ExitStack() as ends:
        with load:
            load.await_more(pulled=8)
            ends.enter_context(outage(cluster, how))
            load.await_more(pulled=24)
            with load.paced():
                time.sleep(OUTAGE_SECONDS)
        load.assert_none_failed()
        wait_for("the fallback is not reported", lambda: metric(cluster, "database_fallback") == 1)
        restart_gateway(cluster, *flags)
        registry = user.registry()
        assert registry.pull_image(name, "v1")[1] == [b"layer"]
        assert pod_session(cluster.url(), pod_token, name).pull_image(name, "v1")[1] == [b"layer"]
        job_token = project.jobs.token(repository=project.repository, access="write")
        pod_session(cluster.url(), job_token, project.name).pull_image(project.name, "built")
        assert registry.has_blob(name, digest_of(b"layer"))
        assert LAG in ok(registry.call("GET", f"/token?scope=repository:{name}:pull"), 200).headers
        if how != "frozen":
            assert LAG not in ok(registry.call("POST", f"/v2/{name}/blobs/uploads/"), 503).headers
            assert "standby connection lost" not in cluster.log("gateway-1")
        assert metric(cluster, "standby_requests_total") >= 5
    returned = time.monotonic()
    wait_for_primary(cluster)
    registry.push_image(name, "v2", [b"another"])
    print(f"{load.counts()}; a push succeeded {time.monotonic() - returned:.1f} s after the outage")
    assert LAG not in ok(registry.manifest(name, "v2"), 200).headers


def test_imported_secret_logs_in_while_the_primary_is_down(cluster, user, standby):
    restart_gateway(cluster, f"--database.standby_url={standby.url}", "--database.outage_wait=0")
    cluster.new_organization("imported", user.login)
    ok(cluster.admin("POST", "orgs/imported/robots", {"name": "ci"}), 201)
    ok(cluster.admin("POST", "orgs/imported/robots/ci/imported-secrets", {
        "username": "robot$ci", "salt": "salt", "scopes": ["read:packages"],
        "hash": hashlib.pbkdf2_hmac("sha256", b"Secret123", b"salt", 4096, 16).hex()}), 201)
    wait_for_replay(cluster, standby)
    with outage(cluster):
        wait_for("the fallback does not start", lambda: metric(cluster, "database_fallback") == 1)
        for path in "/v2/", "/service/token":
            assert LAG in ok(Registry(cluster.url(), "robot$ci", "Secret123").call("GET", path), 200).headers
            ok(Registry(cluster.url(), "robot$ci", "Wrong123").call("GET", path), 401)
    wait_for_primary(cluster)


def test_staleness_is_bounded(cluster, user, standby):
    revoked = cluster.new_user()
    private, public = f"{revoked.login}/private", f"{revoked.login}/public"
    for name in private, public:
        revoked.registry().push_image(name, "v1", [b"layer"])
    ok(revoked.registry().call("PUT", "/api/v3/user/packages/container/public/visibility",
                               json={"visibility": "public"}), 200)
    user.registry().push_image(f"{user.login}/own", "v1", [b"layer"])
    flags = [f"--database.standby_url={standby.url}", "--database.outage_wait=0"]
    restart_gateway(cluster, *flags)
    pause_replay(cluster, standby)
    assert cluster.admin("PUT", f"users/{revoked.login}/suspended", {"reason": "test"}).status_code == 204
    ok(revoked.registry().manifest(private, "v1"), 401, 403)

    with outage(cluster):
        assert LAG in ok(revoked.registry().manifest(private, "v1"), 200).headers
        restart_gateway(cluster, *flags, "--database.standby_max_lag=1s")
        registry = revoked.registry()
        wait_for("private pulls continue", lambda: registry.manifest(private, "v1").status_code == 503)
        refusal = registry.manifest(private, "v1").json()
        assert "database.standby_max_lag" in refusal["errors"][0]["message"]
        assert ok(registry.manifest(f"{revoked.login}/missing", "v1"), 503).json() == refusal
        for path in (f"/v2/{private}/blobs/{digest_of(b'layer')}", f"/v2/{private}/tags/list", "/v2/_catalog",
                     f"/token?scope=repository:{private}:pull", "/api/v3/user/packages?package_type=container",
                     "/api/v3/user/packages/container/public"):
            ok(registry.call("GET", path), 503)
        for client in registry, user.registry(), cluster.anonymous():
            ok(client.call("GET", f"/token?scope=repository:{public}:pull"), 200)
            assert client.pull_image(public, "v1")[1] == [b"layer"]
        wait_for("the lag is not reported", lambda: metric(cluster, "standby_lag_seconds") >= 1)
    wait_for_primary(cluster)
    user.registry().pull_image(f"{user.login}/own", "v1")
    standby.sql("SELECT pg_wal_replay_resume()")


def test_lagging_standby_fails_no_request_during_a_restart(cluster, standby):
    restart_gateway(cluster, f"--database.standby_url={standby.url}")
    pause_replay(cluster, standby)
    new = cluster.new_user()
    name = f"{new.login}/new"
    new.registry().push_image(name, "v1", [b"layer"])
    form = {"grant_type": "password", "password": new.token, "scope": f"repository:{name}:pull"}
    with ThreadPoolExecutor(2) as threads:
        with outage(cluster):
            wait_for("the fallback does not start", lambda: metric(cluster, "database_fallback") == 1)
            assert LAG in ok(cluster.anonymous().manifest(name, "v1"), 401).headers
            responses = [threads.submit(new.registry().manifest, name, "v1"),
                         threads.submit(cluster.anonymous().call, "POST", "/token", data=form)]
            wait_for("the requests do not wait", lambda: any(response.done() for response in responses)
                     or metric(cluster, "database_waiting_requests") == 2)
        for response in responses:
            assert LAG not in ok(response.result(), 200).headers
    standby.sql("SELECT pg_wal_replay_resume()")


def test_standby_that_was_lagging_is_not_used_for_a_restart(cluster, user, standby):
    """The standby's own clock reports no lag, as if it had been set back."""
    name = f"{user.login}/moved"
    user.registry().push_image(name, "v1", [b"old"])
    ok(user.registry().call("PUT", "/api/v3/user/packages/container/moved/visibility",
                            json={"visibility": "public"}), 200)
    [(original,)] = cluster.query("SELECT pg_get_functiondef('standby_lag_ms'::regproc)")
    cluster.query("CREATE OR REPLACE FUNCTION standby_lag_ms() RETURNS bigint LANGUAGE sql AS 'SELECT 0'")
    pause_replay(cluster, standby)
    cluster.query(original)
    flags = [f"--database.standby_url={standby.url}", "--database.standby_max_lag=1s"]
    restart_gateway(cluster, *flags)
    wait_for("the lag does not grow", lambda: metric(cluster, "standby_lag_seconds") >= 3)
    manifest = user.registry().push_image(name, "v1", [b"new"])
    with ThreadPoolExecutor(1) as threads:
        with outage(cluster):
            response = threads.submit(cluster.anonymous().manifest, name, "v1")
            wait_for("the pull does not wait", lambda: response.done() or metric(cluster, "database_waiting_requests"))
        assert ok(response.result(), 200).content == manifest
    restart_gateway(cluster, *flags, "--database.outage_wait=1s")
    wait_for("the lag does not grow", lambda: metric(cluster, "standby_lag_seconds") >= 3)
    with outage(cluster):
        assert cluster.anonymous().pull_image(name, "v1")[1] == [b"old"]
        wait_for("the limit does not apply", lambda: user.registry().call("GET", "/api/v3/user").status_code == 503)
    standby.sql("SELECT pg_wal_replay_resume()")


@pytest.mark.parametrize("pooled", ["off", "on"])
def test_empty_primary_does_not_displace_the_standby(cluster, user, standby, pooled):
    primary, name = first_server(cluster), f"{user.login}/kept"
    restart_gateway(cluster)
    user.registry().push_image(name, "v1", [b"layer"])
    wait_for_replay(cluster, standby)
    url = cluster.env["PACKHOUSE_DATABASE_URL"].rsplit("/", 1)[0] + f"/empty_{pooled}"
    flags = [f"--database.url={url}", f"--database.standby_url={standby.url}", f"--database.pooled={pooled}"]
    restart_gateway(cluster, *flags)
    logged = len(cluster.log("gateway-1"))

    def assert_standby_serves(reason):
        wait_for("the primary is not rejected", lambda: reason in cluster.log("gateway-1")[logged:])
        assert LAG in ok(user.registry().manifest(name, "v1"), 200).headers

    primary.sql(f"CREATE DATABASE empty_{pooled} OWNER packhouse")
    assert_standby_serves("lacks the registry's tables")
    cluster.metadb("migrate", f"--database.url={url}")
    assert_standby_serves("belongs to another registry")
    restart_gateway(cluster, *flags)
    assert user.registry().pull_image(name, "v1")[1] == [b"layer"]


def test_only_reachable_host_must_be_a_primary(cluster, standby):
    with pytest.raises(Failed, match="hot standby"):
        cluster.metadb("nodes", "--database.url=" + standby.url.replace("@", f"@127.0.0.1:{free_ports(1)},"))


def test_primary_is_not_reported_as_a_standby(cluster):
    restart_gateway(cluster, f"--database.standby_url={cluster.env['PACKHOUSE_DATABASE_URL']}")
    wait_for("it is accepted", lambda: "it is not in recovery" in cluster.admin("GET", "manage/v1/problems").text)


def test_gateway_leaves_a_promoted_standby(cluster, standby):
    promoted = first_server(cluster).standby(free_ports(1))
    try:
        restart_gateway(cluster, "--database.standby_url=" + standby.url.replace("@", f"@127.0.0.1:{promoted.port},"))
        sessions = "SELECT count(*) FROM pg_stat_activity WHERE usename = 'packhouse'"
        wait_for("the gateway does not connect", lambda: promoted.sql(sessions) != "0")
        promoted.control("promote")
        wait_for("the gateway stays", lambda: promoted.sql(sessions) == "0" and metric(cluster, "standby_up") == 1)
    finally:
        promoted.control("stop", "--mode=immediate")


def test_standby_of_another_registry_is_not_used(cluster):
    primary = first_server(cluster)
    primary.sql("CREATE DATABASE other OWNER packhouse")
    url = cluster.env["PACKHOUSE_DATABASE_URL"].rsplit("/", 1)[0] + "/other"
    with contextlib.closing(cluster.database(superuser=True, name="other")) as other:
        other.cursor().execute("SET ROLE packhouse; CREATE TABLE cluster AS SELECT gen_random_uuid() AS uuid; "
                               "CREATE TABLE schema_version AS SELECT 1 AS version")
    restart_gateway(cluster, f"--database.standby_url={url}")
    wait_for("the standby is accepted", lambda: "another registry" in cluster.admin("GET", "manage/v1/problems").text)
    assert metric(cluster, "standby_up") == 0


def test_lag_limit_must_be_below_the_deletion_delay(cluster):
    result = subprocess.run([cluster.dir / "bin/packhouse-gateway", "--check", "--database.url=host=one",
                             "--database.standby_url=host=two", "--keeper.trash_window=6h"],
                            check=False, capture_output=True, text=True, timeout=120)
    assert result.returncode != 0 and "must be less than keeper.trash_window" in result.stdout + result.stderr
