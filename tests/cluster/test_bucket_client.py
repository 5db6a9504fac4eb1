"""The S3 client on the mock, without a cluster: faults, credentials and the probe."""

import contextlib
from urllib.parse import parse_qs, urlsplit

import pytest
import requests

from harness.bucket_contract import *  # noqa: F401, F403
from harness.bucket_contract import MIB
from harness.bucket_mock import MockStore
from harness.bucket_roles import ContainerAgent, InstanceMetadata, WebIdentity
from harness.registry import ok, random_bytes
from harness.run import wait_for


@pytest.fixture(scope="module")
def mock():
    with contextlib.closing(MockStore()) as opened:
        yield opened


@pytest.fixture
def store(mock):
    yield mock
    mock.heal()
    mock.write_credentials(mock.access_key, mock.secret)
    for contents in mock.requests, mock.objects, mock.multipart:
        contents.clear()


@pytest.fixture(scope="module")
def sources(mock):
    with contextlib.ExitStack() as ends:
        yield {kind.name: ends.enter_context(contextlib.closing(kind(mock)))
               for kind in (WebIdentity, ContainerAgent, InstanceMetadata)}


@pytest.fixture(params=["web_identity", "container", "instance"])
def source(request, sources):
    chosen = sources[request.param]
    chosen.lifetime, chosen.failure, chosen.issued = 3600, None, []
    return chosen


def test_throttled_requests_are_retried_and_counted(store, connect):
    s3, data = connect(timeout="5m"), random_bytes(MIB + 1)
    refused = store.refuse(times=12)
    file = s3.new_file(data)
    results = s3.concurrently([{"op": "put", "key": f"k{i}", "file": file, "stream": i % 2 == 0} for i in range(10)])
    assert {done.result for done in results} == {"ok"} and all(store.read(f"k{i}") == data for i in range(10))
    assert s3.requests() == {("put", "5xx"): len(refused.requests), ("put", "2xx"): 10}


@pytest.mark.parametrize("status, code", [(503, "SlowDown"), (429, "TooManyRequests"), (400, "RequestTimeout")])
def test_persistent_failure_is_unavailable_after_the_timeout(store, connect, status, code):
    s3 = connect(timeout="300ms")
    with store.refuse(status, code):
        done = s3.attempt("put", "k", bytes(100000), stream=True)
    assert done.result == "unavailable" and done.code in (code, "")  # on a busy machine, the response may time out
    assert not s3.call("status")["reachable"]
    wait_for("a request succeeds", lambda: s3.attempt("put", "k", b"x").result == "ok")
    assert s3.call("status")["reachable"]


@pytest.mark.parametrize("outage", ["stopped", "paused"])
def test_outage_is_unavailable(store, connect, outage):
    s3 = connect(timeout="200ms")
    with getattr(store, outage)():
        assert s3.attempt("put", "k", bytes(100000)).result == s3.read("k", 5).result == "unavailable"
        assert s3.findings() == {("unreachable", "list")}
    assert s3.call("status")["error"] and {status for _, status in s3.requests()} == {"none"}


@pytest.mark.parametrize("status, code, result", [(403, "AccessDenied", "denied"), (501, "NotImplemented", "protocol"),
                                                  (404, "", "protocol"), (301, "PermanentRedirect", "denied")])
def test_permanent_failure_is_not_retried(store, connect, status, code, result):
    store.refuse(status, code)
    done = connect().attempt("delete", "blobs/k")
    assert (done.result, done.code, len(store.seen())) == (result, code, 1)
    assert done.reason.startswith(f"DELETE blobs/k: {status}")


def test_truncated_404_is_retried(store, connect):
    store.break_body()
    assert connect().attempt("get", "blobs/k", max=9).result == "not_found" and len(store.seen()) == 2


def test_error_text_of_the_store_is_made_printable(store, connect):
    store.refuse(403, "A\u009b2J\nB")
    assert connect().attempt("delete", "k").reason == "DELETE k: 403 A??2J?B: A??2J?B"


def test_failure_of_the_source_is_not_retried(store, connect):
    s3 = connect()
    done = s3.attempt("put", "k", bytes(2 * MIB), stream=True, fail_at=MIB)
    assert done.result == "unavailable" and "cannot read the data" in done.reason
    assert s3.requests() == {("put", "none"): 1} and s3.call("status")["reachable"] and store.read("k") is None


def test_error_in_the_body_of_a_200_is_retried(store, connect):
    s3 = connect()
    upload = s3.call("create", "blobs/k")
    etag = s3.call("part", "blobs/k", b"data", upload=upload, number=1)
    store.refuse(200, "InternalError", times=1, op="complete")
    s3.call("complete", "blobs/k", upload=upload, etags=[etag])
    assert store.read("blobs/k") == b"data" and len(store.seen("complete")) == 2


def test_only_plain_headers_are_sent(store, connect):
    """Some stores refuse checksum headers, aws-chunked bodies, conditional writes or Expect."""
    assert connect().call("probe") == []
    assert {name.lower() for request in store.requests for name in request.headers} == {
        "accept", "authorization", "content-length", "content-type", "host", "range", "user-agent",
        "x-amz-content-sha256", "x-amz-date"}


def test_broken_read_resumes_at_its_offset(store, connect):
    data = random_bytes(MIB)
    store.write("blobs/k", data)
    store.break_body(times=2)
    assert connect().read("blobs/k", MIB).value == data
    assert [request.headers["Range"] for request in store.seen()] == [
        f"bytes={first}-{MIB - 1}" for first in (0, MIB // 2, 3 * MIB // 4)]


def test_silent_read_resumes_only_if_it_has_advanced(store, connect):
    s3 = connect(timeout="300ms")
    store.write("k", b"abcd")
    with store.hold_body(times=None):  # the responses deliver two bytes, one byte and none
        wait_for("the read is not resumed", lambda: s3.read("k", 4).value == b"abc")


def test_read_fails_if_the_store_ignores_the_range(store, connect):
    store.write("k", b"0123456789")
    store.ignores_ranges = True
    done = connect().read("k", 10, 5)
    assert (done.result, done.value) == ("protocol", b"")


def test_whole_object_range_may_get_a_200(store, connect):
    s3, data = connect(), random_bytes(1000)
    store.write("k", data)
    store.whole_range_status = 200
    store.break_body()
    assert s3.read("k", 1000).value == data and [request.status for request in store.requests] == [200, 206]
    assert s3.findings() == set()
    store.ignores_ranges = True
    assert s3.read("k", 1000, 0, 500).result == s3.read("k", 999).result == "protocol"


def test_md5_is_sent_once_the_store_requires_it(store, connect):
    s3, data = connect(), random_bytes(4 * MIB + 1)
    store.requires_md5 = True
    for stream, size in (True, len(data)), (False, len(data)), (False, 1), (True, 0):
        s3.call("put", "k", data[:size], stream=stream)
        assert store.read("k") == data[:size]
    assert [request.status for request in store.requests] == [400, 200, 200, 200, 200]
    assert "cannot read the data" in s3.attempt("put", "k", data, stream=True, fail_at=MIB).reason
    assert s3.findings() == set()
    store.requests.clear()
    store.refuse(400, "MissingContentMD5")
    assert connect().attempt("part", "k", b"x", upload="u", number=1).result == "protocol" and len(store.requests) == 2


def test_listing_follows_continuation_tokens(store, connect):
    store.page_size = 2
    for i in range(5):
        store.write(f"blobs/{i}", bytes(i))
    assert [(key, size) for key, size, _ in connect().call("list", "blobs/")] == [(f"blobs/{i}", i) for i in range(5)]


def test_invalid_keys_and_read_only_writes_send_nothing(store, connect):
    s3 = connect()
    assert {s3.attempt("delete", key).result for key in ("", "/", "a/../b", "/..", "./a", "x" * 1024)} == {"syntax"}
    s3 = connect(read_only="on")
    assert {s3.attempt(op, "k", b"x", upload="u", number=1, etags=["e"]).result
            for op in ("put", "delete", "create", "part", "complete", "abort")} == {"denied"}
    assert store.requests == []
    assert s3.findings() == set() and [(one.op, one.key) for one in store.requests] == [("get", "packhouse.json")]


def test_host_addressing_and_public_endpoint(store, connect):
    s3 = connect(endpoint=f"http://localhost:{store.port}", addressing="host", public_endpoint="https://S3.test:443/")
    s3.call("put", "k", b"x")
    assert store.requests[0].headers["Host"] == f"layers.localhost:{store.port}" and s3.call("list")[0][0] == "k"
    assert s3.call("presign", "k").startswith("https://layers.s3.test/prod/k?")


def test_rejected_signed_urls_are_no_missing_permission_to_read(store, connect):
    store.rejects_signed_urls = True
    [finding] = connect(redirect="all").call("probe")
    assert finding["hint"].startswith("Allow signed URLs")


def test_certificate_is_verified(connect):
    with contextlib.closing(MockStore(tls=True)) as secure:
        assert connect(secure).findings() == set()
        assert connect(secure, ca=None).findings() == {("unreachable", "list")} and len(secure.seen("list", "")) == 1


@pytest.mark.parametrize("ahead", [1200, -1200])
@pytest.mark.parametrize("op", ["head", "get"])
def test_clock_skew_is_corrected(store, connect, ahead, op):
    s3 = connect(redirect_ttl="5m")
    store.write("blobs/k", b"data")
    for store.clock_ahead in ahead, 0:
        store.requests.clear()
        s3.call(op, "blobs/k", max=9)
        s3.call(op, "blobs/k", max=9)
        ok(requests.get(s3.call("presign", "blobs/k"), timeout=60))
        assert [request.status for request in store.seen()] == [403, 200, 200, 200]


def test_rotated_credentials_file_is_read_after_a_rejection(store, connect):
    s3, first = connect(), store.issue_credentials(3600)
    store.write_credentials(*first[:3])
    s3.call("put", "k", b"x")
    del store.credentials[first.access_key]
    store.write_credentials(store.access_key, store.secret)
    s3.call("put", "k", b"x")
    assert [request.status for request in store.requests] == [200, 403, 200]


def test_previous_keys_are_kept_while_the_file_is_invalid(store, connect):
    s3 = connect()
    s3.call("put", "k", b"x")
    store.credentials_file.write_text("")
    store.refuse(400, "ExpiredToken", times=1)
    s3.call("put", "k", b"x")
    assert "cannot renew the bucket credentials" in s3.log.read_text() and store.secret not in s3.log.read_text()


def test_concurrent_requests_share_one_renewal(store, connect, source):
    s3 = connect(source)
    for issued in 1, 2:
        assert {done.result for done in s3.concurrently([{"op": "delete", "key": "k"}] * 20)} == {"ok"}
        assert len(source.issued) == issued
        last = source.issued[-1]
        store.credentials[last.access_key] = last._replace(expires=1)
        source.rotate_token()


def test_credentials_are_renewed_without_a_rejection(store, connect, source):
    source.lifetime = 2
    s3 = connect(source)
    s3.call("presign", "k")
    wait_for("a renewal", lambda: s3.call("presign", "k") and len(source.issued) > 1)
    url = s3.call("presign", "k")  # may renew them again
    assert source.issued[-1].access_key in url and store.requests == []


def test_presigned_url_ends_with_its_credentials(store, connect, source):
    source.lifetime = 600
    store.write("k", b"data")
    url = connect(source).call("presign", "k")
    assert 0 < int(parse_qs(urlsplit(url).query)["X-Amz-Expires"][0]) <= 600
    assert ok(requests.get(url, timeout=60)).content == b"data"


@pytest.mark.parametrize("status, result", [(500, "unavailable"), (403, "denied")])
def test_failed_source_is_reported_and_no_other_is_tried(store, connect, source, status, result):
    source.failure = status
    s3 = connect(source, timeout="300ms" if status == 500 else "1m", credentials_file=store.credentials_file,
                 env={"AWS_ACCESS_KEY_ID": store.access_key, "AWS_SECRET_ACCESS_KEY": store.secret})
    done = s3.attempt("delete", "k")
    assert done.result == result and f"cannot obtain {source.name} credentials" in done.reason
    assert s3.findings() == {("no_credentials", "list")} and store.requests == []
    source.failure = None
    wait_for("the source is asked again", lambda: s3.attempt("delete", "k").result == "ok")


def test_old_credentials_are_used_while_the_source_fails(store, connect, source):
    s3 = connect(source)
    s3.call("delete", "k")
    source.failure = 500
    store.refuse(400, "ExpiredToken", times=1)
    s3.call("delete", "k")
    log = s3.log.read_text()
    assert "cannot renew" in log and not any(secret in log for secret in (source.token, *source.issued[0][1:3]))


def test_role_settings_default_to_the_environment(store, connect, source):
    s3 = connect(source, token_file=None, role=None, env={
        "AWS_WEB_IDENTITY_TOKEN_FILE": str(source.token_file), "AWS_ROLE_ARN": WebIdentity.role,
        "AWS_CONTAINER_AUTHORIZATION_TOKEN": source.token})
    s3.call("delete", "k")
    assert store.requests[0].access_key == source.issued[0].access_key


def test_only_sts_and_the_store_are_reached_through_a_proxy(store, connect, source):
    """The proxy is the mock store, which rejects such requests."""
    s3 = connect(source, env={"http_proxy": store.endpoint})
    done = s3.attempt("presign", "k")
    assert (done.result == "ok", store.requests == []) == (source.name != "web_identity",) * 2


@pytest.mark.parametrize("op, request_name, permission", [
    ("list", "list", "ListBucket"), ("put", "put", "PutObject"), ("get", "get", "GetObject"),
    ("delete", "delete", "DeleteObject"), ("abort", "multipart_abort", "AbortMultipartUpload")])
def test_probe_names_a_missing_permission(store, connect, op, request_name, permission):
    store.refuse(403, "AccessDenied", op=op, message="no access to arn:aws:s3:::kms-quota")
    finding, = connect().call("probe")
    assert (finding["name"], finding["request"]) == ("missing_permission", request_name)
    assert f"s3:{permission}" in finding["hint"]


@pytest.mark.parametrize("status, code, message, name, advice", [
    (403, "AccessDenied", "Bucket size quota is reached", "quota_exceeded", "quota"),
    (400, "XMinioAdminBucketQuotaExceeded", "", "quota_exceeded", "quota"),
    (501, "", "", "request_failed", "quota"),  # unlike 500, it is not retried
    (413, "", "", "request_too_large", "client_max_body_size"),
    (403, "AccessDenied", f"{'r' * 220} may not perform kms:GenerateDataKey", "missing_permission", "kms:Decrypt"),
    (400, "KMS.DisabledException", "", "missing_permission", "KMS key is enabled")],
    ids=["garage quota", "minio quota", "server error", "body limit", "kms policy", "kms key"])
def test_probe_names_the_cause_of_a_rejected_write(store, connect, status, code, message, name, advice):
    store.refuse(status, code, message=message, larger_than=100000)
    finding, = connect().call("probe")
    assert (finding["name"], finding["request"]) == (name, "multipart_put_large") and advice in finding["hint"]
    assert store.list("test/") == {} and store.uploads() == []


@pytest.mark.large
def test_probe_names_both_causes_of_a_large_write_without_a_response(store, connect):
    store.lose_response(times=None, larger_than=100000)
    finding, = connect().call("probe")
    assert finding["name"] == "request_too_large"
    assert "client_max_body_size" in finding["hint"] and "bucket.timeout" in finding["hint"]


def test_unresponsive_instance_metadata_service_suggests_the_hop_limit(store, connect, sources):
    s3 = connect(sources["instance"], credentials_url=store.endpoint, timeout="100ms")
    with store.stopped():
        assert "hop limit of 2" in s3.attempt("delete", "k").reason


def test_probe_names_unsuitable_stores(store, connect):
    store.ignores_ranges = store.public = True
    assert connect().findings() == {("ranges_ignored", "range"), ("public_read", "anonymous_get")}
    assert store.list("test/") == {}
    store.heal()
    store.flip_bit(key="test/")
    assert connect().findings() == {("wrong_content", "get")}


def test_probe_tolerates_objects_that_appear_late(store, connect):
    store.hide_for = 0.2
    assert connect().findings() == set()
