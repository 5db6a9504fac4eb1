"""The gateways test the registry as a client does. test_claims.py compares the outcome with a real client."""

import base64
import contextlib
import json
import re

import pytest
import requests

from cluster.test_symptoms import failing_writes
from harness.cluster import ROOT
from harness.front import Front
from harness.mock import send
from harness.problems import list_problems, wait_for_no_problem, wait_for_problem
from harness.registry import ok, random_bytes
from harness.restarts import killed
from harness.run import Failed, run, wait_for
from harness.whole import assert_clean, number

pytestmark = pytest.mark.slow


@pytest.fixture(name="front", scope="module")
def own_front():
    with contextlib.closing(Front()) as front:
        yield front


@pytest.fixture(name="cluster", scope="module")
def own_cluster(start_cluster, front):
    cluster = start_cluster(production=False, storage=1, gateways=1, workers=2,
                            settings={**front.settings(), "gateway.rate_per_address": 1})
    front.backend = cluster.port
    yield cluster
    cluster.stop()


def probes(cluster):
    return {one["kind"]: one for one in ok(cluster.admin("GET", "manage/v1/status"), 200).json()["probes"]}


def wait_for_probes(cluster, **states):
    wait_for(f"the probes are not {states}",
             lambda: {kind: one["state"] for kind, one in probes(cluster).items()} == states)


def wait_for_rounds(cluster, count=1):
    """Waits until this many rounds have begun and ended."""
    for _ in range(count + 1):
        [(last,)] = cluster.query("SELECT max(expires_at) FROM self_probe")
        wait_for("the probe has stopped", lambda last=last: cluster.query(
            "SELECT FROM self_probe WHERE expires_at > %s", last))


@contextlib.contextmanager
def mode(cluster, name):
    ok(cluster.admin("POST", f"manage/v1/{name}", {"enabled": True}), 200)
    try:
        yield
    finally:
        ok(cluster.admin("POST", f"manage/v1/{name}", {"enabled": False}), 200)


def status_text(cluster):
    """Waits until `status` succeeds. It fails while a process on a busy machine does not respond."""
    def attempt():
        try:
            return run(ROOT / "deploy/packhouse", "--dir", cluster.dir, "status")
        except Failed as failure:
            print(failure)
            return None

    return wait_for("status reports a problem", attempt)


def test_probe_passes_and_leaves_nothing(cluster, front):
    wait_for_probes(cluster, public="passed")
    events, generation = number(cluster, "SELECT count(*) FROM audit"), "SELECT last_value FROM instance_gen_seq"
    first = number(cluster, generation)
    wait_for_rounds(cluster, 2)
    assert number(cluster, generation) > first and number(cluster, "SELECT count(*) FROM audit") == events
    wait_for("the probe's chunks are kept", lambda: number(cluster, "SELECT count(*) FROM instance") == 0)
    for table in ("package", "blob", "pull_record", "usage_due", "quota_change"):
        assert number(cluster, f"SELECT count(*) FROM {table}") == 0
    assert "/v2/_probe" not in cluster.log("gateway-1") and "purged" not in cluster.log("metadb")
    assert f"Probe of {front.url}: passed at" in status_text(cluster)
    assert_clean(cluster)


def test_charts_restore_script_knows_the_size_of_the_probes_chunks(cluster):
    """The script clears the volumes of a new installation, which the probe has already written to."""
    [size] = re.findall(r"probe_bytes=(\d+)", (ROOT / "deploy/chart/restore").read_text(encoding="utf-8"))

    def has_only_such_chunks():
        metrics = cluster.metrics("storage-1")
        return 0 < metrics["packhouse_storage_live_bytes"] == metrics["packhouse_storage_chunks"] * int(size)

    with killed(cluster, "metadb"):
        wait_for("the probe's chunks have another size", has_only_such_chunks)


@pytest.mark.parametrize("step, fault, error", [
    ("connect", lambda front: front.stopped(), "connect"),
    ("tls", lambda front: front.presenting(host="other.test"), "name"),
    ("tls", lambda front: front.presenting(alt_name=False), "no subjectAltName"),
    ("ping", lambda front: front.responding("/", 502), "HTTP status 502"),
    ("identity", lambda front: front.responding("/", 401), "does not use this registry's database"),
    ("token", lambda front: front.responding("/token", 404), "HTTP status 404"),
    ("token", lambda front: front.dropping("Authorization", "/token"), "the Authorization header did not reach"),
    ("manifest", lambda front: front.dropping("Authorization", "/v2/"), "the Authorization header did not reach"),
    ("manifest", lambda front: front.responding("/v2/_", 204, b""), "HTTP status 204"),
    ("blob", lambda front: front.refusing("/blobs/"), "HTTP status 403"),
    ("write", lambda front: front.changed("intercept", lambda request: request.command == "POST" and not send(
        request, 204, b"")), "HTTP status 204"),
])
def test_failure_names_its_step(cluster, front, step, fault, error):
    wait_for_probes(cluster, public="passed")
    with fault(front):
        wait_for_problem(cluster, "probe_failed", f"at the step {step}: ")
        problem = list_problems(cluster)["probe_failed"]
        assert problem["severity"] == "critical" and error in problem["details"][0]
        assert problem["detail_codes"][0]["message_params"]["url"] == front.url
    wait_for_no_problem(cluster, "probe_failed")


def test_probe_fails_while_tags_are_locked(cluster):
    wait_for_probes(cluster, public="passed")
    with contextlib.closing(cluster.database()) as database, database.cursor() as cursor:
        cursor.execute("BEGIN; LOCK tag")
        wait_for("the probe passes", lambda: cluster.query(
            "SELECT FROM self_probe WHERE step = 'manifest' AND failing_since IS NOT NULL"))
    wait_for_probes(cluster, public="passed")
    wait_for_no_problem(cluster, "probe_failed")


def test_gateway_of_the_previous_release_is_sent_only_what_it_knows(cluster, front):
    def previous_gateway(request):
        return request.command == "GET" and "Authorization" in request.headers and not send(request, 401, {})

    cluster.query("INSERT INTO secret_process (instance, name, version, keeper, seen_at)"
                  " VALUES (1, 'old', '0.7.0', false, now() + interval '1 hour')")
    try:
        wait_for_rounds(cluster)
        with front.changed("intercept", previous_gateway):
            wait_for_rounds(cluster)
            wait_for_probes(cluster, public="passed")
    finally:
        cluster.query("DELETE FROM secret_process WHERE instance = 1")


def test_status_warns_of_a_failure_that_is_not_yet_a_problem(cluster):
    """No gateway probes this listener, so its failure never becomes a problem."""
    wait_for_probes(cluster, public="passed")
    cluster.query("""
        INSERT INTO self_probe (target, is_public, site, identity, expires_at, checked_at, failing_since, operation,
            step, error)
        VALUES ('other', false, '', database_identity(), 'infinity', now(), now(), 'write', 'ping', 'a test')""")
    try:
        assert probes(cluster)["listener"]["state"] == "failing"
        assert status_text(cluster).rstrip().endswith("a probe has not passed.")
    finally:
        cluster.query("DELETE FROM self_probe WHERE target = 'other'")


def test_former_address_is_not_listed(cluster):
    cluster.query("""
        INSERT INTO self_probe (target, is_public, site, identity, expires_at, checked_at, passed_at, operation)
        VALUES ('https://z.test', true, '', database_identity(), 'infinity', now(), now(), 'write')""")
    assert "z.test" not in str(probes(cluster))
    cluster.query("DELETE FROM self_probe WHERE target = 'https://z.test'")


@pytest.mark.parametrize("reset", [
    "DELETE FROM self_probe",  # as for a new address
    "UPDATE self_probe SET identity = 'the original'",
    pytest.param("UPDATE cluster SET behind = true; SELECT cluster_adopt()", marks=pytest.mark.large),
], ids=["new address", "restored files", "adoption"])
def test_another_registry_gets_no_credential_and_leaves_the_address_unconfirmed(cluster, front, reset):
    def other_registry(request):
        send(request, 401, {}, **{"WWW-Authenticate": "Bearer realm=x", "Packhouse-Probe-Proof": "a guess"})
        return True

    def is_seen_to_end():
        return cluster.query("SELECT problem_end_observed(o) FROM json_populate_record(NULL::problem_object, %s) o",
                             json.dumps({"code": "probe_failed", "object": front.url, "since": "epoch"})) == [(True,)]

    wait_for_probes(cluster, public="passed")
    with front.changed("intercept", other_registry):
        wait_for_problem(cluster, "probe_failed", "at the step identity: ")
        front.seen.clear()
        cluster.query(reset)
        wait_for_probes(cluster, public="unused", listener="passed")
        assert "probe_failed" not in list_problems(cluster) and not is_seen_to_end()
        with pytest.raises(Failed, match="warning: .*public_address_unconfirmed"):
            run(ROOT / "deploy/packhouse", "--dir", cluster.dir, "status")
        assert {path for path, _ in front.seen} == {"/v2/"} and "Credential" not in str(front.seen)
        assert "Authorization" not in str(front.seen)
    wait_for_probes(cluster, public="passed")
    assert is_seen_to_end()
    wait_for_no_problem(cluster, "public_address_unconfirmed")


def test_client_confirms_an_address_that_the_gateways_cannot_reach(cluster, front):
    wait_for_probes(cluster, public="passed")
    with front.dropping("Packhouse-Probe"):
        cluster.query("DELETE FROM self_probe")
        wait_for_probes(cluster, public="unused", listener="passed")
        requests.get(cluster.url() + "/token", timeout=120)
        requests.get(front.url + "/v2/", verify=front.authority.path, timeout=120)
        wait_for_rounds(cluster)
        wait_for_problem(cluster, "public_address_unconfirmed", "at the step identity: ")
        requests.get(front.url + "/token", verify=front.authority.path, timeout=120)
        wait_for_no_problem(cluster, "public_address_unconfirmed")
        assert "Clients may be affected" not in status_text(cluster)


def test_challenge_and_credential_are_good_for_nothing_else(cluster):
    [(challenge, credential)] = cluster.query(
        "INSERT INTO self_probe_attempt (operation) VALUES ('write') RETURNING challenge, credential")

    def call(method, path, **headers):
        return requests.request(method, cluster.url() + path, data=b"x" * 1024 * (method == "POST"), timeout=120,
                                headers={"Packhouse-Probe": challenge, **headers})

    bearer = {"Authorization": "Bearer " + ok(call("GET", "/token"), 200).json()["token"]}
    assert "Packhouse-Probe-Proof" not in call("GET", "/v2/_catalog").headers
    assert "Packhouse-Probe-Proof" not in call("GET", "/token", Authorization="Basic eDp4").headers
    secret = {"Packhouse-Probe-Credential": credential}
    login = {"Authorization": "Basic " + base64.b64encode(f"_probe:{credential}".encode()).decode(), **secret}
    assert "Packhouse-Probe-Proof" not in call("GET", "/token", Authorization="Basic eDp4", **secret).headers
    token = ok(call("GET", "/token?scope=registry:catalog:*", **login), 200).json()["token"]
    assert call("GET", "/token", **login).status_code in (401, 429)
    assert call("GET", "/v2/_catalog", Authorization=f"Bearer {token}", **secret).status_code in (401, 429)
    for path in ("/v2/_probe/manifests/x", "/v2/_probe/blobs/x"):
        assert call("GET", path).status_code == 403
        assert call("GET", path, **bearer, **{"Packhouse-Probe-Credential": challenge}).status_code in (403, 429)
        ok(call("GET", path, **bearer, **secret), 204)
        assert call("GET", path, **bearer, **secret).status_code in (403, 429)
    assert call("GET", "/api/v3/user", Authorization=f"Bearer {credential}").status_code in (401, 429)
    assert [call("POST", "/v2/_probe", **bearer, **{"Packhouse-Probe-Credential": one}).status_code
            for one in (challenge, credential, credential)] == [403, 200, 403]


def test_read_only_mode_only_reads_and_does_not_end_a_failure_of_writes(cluster, front):
    wait_for_probes(cluster, public="passed")
    with mode(cluster, "read-only"):
        wait_for("the probe still writes", lambda: probes(cluster)["public"]["operation"] == "none")
    user = cluster.new_user()
    user.registry().push_image(f"{user.login}/app", "1", [random_bytes(100)])
    with failing_writes(cluster, "chunk"):
        wait_for_problem(cluster, "probe_failed", "at the step write: HTTP status 503: cannot store")
        with mode(cluster, "read-only"):
            wait_for_rounds(cluster, 2)
            assert "probe_failed" in list_problems(cluster)
    wait_for_probes(cluster, public="passed")
    with mode(cluster, "read-only"):
        wait_for("the probe does not read", lambda: probes(cluster)["public"]["operation"] == "read")
        generation = number(cluster, "SELECT last_value FROM instance_gen_seq")
        wait_for_rounds(cluster)
        assert number(cluster, "SELECT last_value FROM instance_gen_seq") == generation
        assert probes(cluster)["public"]["state"] == "passed"


def test_certificate_that_the_proxy_hides_is_not_critical(cluster, front):
    wait_for_probes(cluster, public="passed")
    cluster.query("INSERT INTO problem_report VALUES ('test', 'certificate_invalid', '{x}', now() + interval '25 s')")
    assert "certificate_invalid" not in list_problems(cluster)
    with front.stopped():
        wait_for("the problem is hidden", lambda: cluster.query(
            "UPDATE problem_report SET reported_at = now()") or "certificate_invalid" in list_problems(cluster))
    cluster.query("DELETE FROM problem_report WHERE reporter = 'test'")


def test_probe_that_cannot_run_is_a_problem(cluster):
    with failing_writes(cluster, "self_probe"):
        wait_for_problem(cluster, "probe_failed", "cannot run the probe")
    wait_for_no_problem(cluster, "probe_failed")
