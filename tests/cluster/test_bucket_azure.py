"""Azure Blob Storage: a registry on Azurite, each kind of credentials, and the responses that Azurite never sends.

Every process gets the loopback addresses of its store and of its source of credentials before it starts.
"""

import contextlib
import json
import time
from urllib.parse import parse_qsl, urlsplit

import pytest
import requests

from harness.bucket import (assert_bucket_clean, assert_served, object_key, wait_until_cold, wait_until_stored,
                            wipe_disks)
from harness.bucket_azure import StrictAccount, authentication_failed
from harness.bucket_contract import MIB, connect  # noqa: F401
from harness.bucket_driver import Driver
from harness.bucket_entra import CLIENT, TENANT, Entra
from harness.mock import Mock, body_of, send
from harness.problems import wait_for_no_problem, wait_for_problem
from harness.registry import digest_of, ok, random_bytes
from harness.run import Failed, wait_for

# ruff: noqa: F811


@pytest.fixture(scope="module")
def store(start_store):
    return start_store("azurite", tls=True)


@pytest.fixture
def entra(store):
    with contextlib.closing(Entra(store)) as mock:
        yield mock


@pytest.fixture
def account(store):
    with contextlib.closing(StrictAccount(store)) as mock:
        yield mock


class Scripted(Mock):
    """Responds with respond(request), which returns the status, the body and the headers."""

    def __init__(self, respond):
        self.respond, self.seen = respond, []
        super().__init__()

    def answer(self, request):
        request.body = body_of(request)
        self.seen.append(request)
        status, body, headers = self.respond(request)
        send(request, status, body, **headers)


@pytest.fixture
def scripted(connect):
    """scripted(respond) returns a client whose store is a mock, and the requests that the mock receives."""
    with contextlib.ExitStack() as ends:
        def start(respond, **settings):
            mock = ends.enter_context(contextlib.closing(Scripted(respond)))
            return connect(endpoint=mock.url, **settings), mock.seen

        yield start


def error(status, code):
    body = f"<Error><Code>{code}</Code><Message>Refused.\nRequestId:1\nTime:2</Message></Error>"
    return status, body.encode(), {"x-ms-error-code": code}


def listing(names, marker=""):
    blobs = "".join(f"<Blob><Name>{name}</Name><Properties><Content-Length>1</Content-Length></Properties></Blob>"
                    for name in names)
    return 200, (f"<EnumerationResults><Blobs>{blobs}</Blobs><NextMarker>{marker}</NextMarker>"
                 "</EnumerationResults>").encode(), {}


def download(store, url, method="GET"):
    return requests.request(method, url, verify=store.ca, timeout=60)


def test_pushed_layers_survive_the_loss_of_all_disks(start_cluster, store):
    cluster = start_cluster(storage=1, workers=1, settings=store.settings("primary", url=store.url + "/registry"))
    user = cluster.new_user()
    name, layers = f"{user.login}/app", [random_bytes(1000), random_bytes(32 * MIB + 1)]
    manifest = user.registry().push_image(name, "v1", layers)
    assert_bucket_clean(cluster)
    wipe_disks(cluster)
    assert user.registry().pull_image(name, "v1") == (manifest, layers)
    assert_served(user.registry(), name, layers[0])
    cluster.stop()


def test_archived_layer_and_expiring_sas_are_reported(start_cluster, store):
    keys, expiry = store.dir / "sas", time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 86400))
    keys.write_text(f"AZURE_STORAGE_SAS_TOKEN={store.sas('rwdl', expiry)}")
    cluster = start_cluster(storage=1, workers=1, settings={"keeper.compare_interval": "2s", **store.settings(
        "primary", url=store.url + "/archive", evict_after="1s", credentials_file=keys)})
    wait_for_problem(cluster, "bucket_sas_expiring", f"the SAS expires at {expiry}")
    keys.write_text(f"AZURE_STORAGE_SAS_TOKEN={store.sas('rwdl')}")

    user, layer = cluster.new_user(), random_bytes(1000)
    name = f"{user.login}/app"
    user.registry().push_image(name, "v1", [layer])
    wait_until_cold(cluster)
    key = object_key(cluster, digest_of(layer))
    ok(store.call("PUT", f"archive/{key}", {"comp": "tier"}, headers={"x-ms-access-tier": "Archive"}))
    wait_for_problem(cluster, "bucket_objects_archived", key)  # from the keeper's own listing
    for flags in (), ("--read",):
        with pytest.raises(Failed) as failure:
            cluster.metadb("bucket", "check", "--json", *flags)
        result = json.loads(failure.value.output)
        assert (result["findings"], result["archived"]) == (1, 1) and name in result["examples"][0]["images"][0]
    with pytest.raises(Failed, match="archived"):
        cluster.metadb("bucket", "wait", "--timeout=1s")

    store.call("PUT", f"archive/{key}", {"comp": "tier"}, headers={"x-ms-access-tier": "Hot"}).raise_for_status()
    assert_bucket_clean(cluster)
    assert_served(user.registry(), name, layer)
    for code in "bucket_objects_archived", "bucket_sas_expiring":
        wait_for_no_problem(cluster, code)
    cluster.stop()


@pytest.mark.parametrize("expiry", ["2020-01-02T00:00:00Z", "2020-01-02T00:00Z", "2020-01-02"])
def test_expired_sas_is_named(store, connect, tmp_path, expiry):
    (tmp_path / "keys").write_text(f"AZURE_STORAGE_SAS_TOKEN={store.sas('rwdl', expiry)}")
    [finding] = connect(credentials_file=tmp_path / "keys").call("probe")
    assert finding["message"].startswith("the SAS expired at 2020-01-02T00:00:00Z") and "new SAS" in finding["hint"]


def test_recorded_part_is_replaced_by_no_later_request(store, connect):
    azure = connect()
    first, second = azure.call("create", "mixed"), azure.call("create", "mixed")
    blocks = [azure.call("part", "mixed", data, upload=first, number=number) for number, data in ((1, b"a"), (2, b"b"))]
    azure.call("part", "mixed", b"late", upload=first, number=1)
    other = azure.call("part", "mixed", b"x", upload=second, number=1)
    assert azure.attempt("head", "mixed").result == "not_found" and azure.call("list", "mixed") == []
    assert azure.attempt("complete", "mixed", upload=first, etags=blocks[::-1]).result == "conflict"
    azure.call("complete", "mixed", upload=first, etags=blocks)
    assert azure.attempt("complete", "mixed", upload=second, etags=[other]).result == "conflict"
    azure.call("abort", "mixed", upload=second)
    assert store.read("mixed") == b"ab"
    assert connect(read_only="true").attempt("create", "mixed").result == "denied"


def test_archived_blob_is_neither_present_nor_missing(store, connect):
    store.write("archived", b"layer")
    ok(store.call("PUT", "archived", {"comp": "tier"}, headers={"x-ms-access-tier": "Archive"}))
    azure = connect()
    for done in azure.attempt("head", "archived"), azure.read("archived", 5):
        assert (done.result, done.code) == ("denied", "BlobArchived")


def test_blob_with_a_snapshot_is_deleted(store, connect):
    store.write("snapshotted", b"layer")
    ok(store.call("PUT", "snapshotted", {"comp": "snapshot"}))
    connect().call("delete", "snapshotted")
    assert store.read("snapshotted") is None


def test_sas_works_but_is_never_given_to_clients(store, connect, tmp_path):
    (tmp_path / "keys").mkdir()
    (tmp_path / "keys/AZURE_STORAGE_SAS_TOKEN").write_text(f"?{store.sas('rwdl')}\n")
    assert connect(credentials_file=tmp_path / "keys").findings() == set()
    azure = connect(credentials_file=tmp_path / "keys", redirect="all")
    assert azure.attempt("presign", "k").result == "denied" and azure.findings() == {("cannot_redirect", "presign")}

    (tmp_path / "keys/AZURE_STORAGE_SAS_TOKEN").write_text(store.sas("rl"))
    [finding] = connect(credentials_file=tmp_path / "keys").call("probe")
    assert (finding["name"], finding["request"]) == ("missing_permission", "put") and "rwdl" in finding["hint"]
    assert "sig=" not in str(finding)


@pytest.mark.parametrize("credentials", ["file", "web_identity", "instance"])
def test_signed_url_permits_only_reading_one_blob(store, entra, connect, credentials):
    azure = connect(entra, credentials=credentials, credentials_file=store.credentials_file, redirect="all")
    assert azure.findings() == set()
    for key in "signed", "other":
        azure.call("put", key, b"layer")
    url = azure.call("presign", "signed")
    assert ok(download(store, url)).content == b"layer" and ("skoid=" in url) == (credentials != "file")
    assert download(store, url, "DELETE").status_code == 403
    assert download(store, url.replace("/signed?", "/other?")).status_code == 403
    assert len(entra.seen) == (credentials != "file")


@pytest.mark.parametrize("credentials", ["file", "instance"])
def test_signed_url_satisfies_an_expiration_policy(store, entra, account, connect, credentials):
    azure = connect(entra, credentials=credentials, credentials_file=store.credentials_file, redirect="all",
                    endpoint=account.url)
    azure.call("put", "signed", b"layer")
    url = azure.call("presign", "signed")
    query = dict(parse_qsl(urlsplit(url).query))
    assert ok(download(store, url)).content == b"layer" and query["st"] >= query.get("skt", "")


def test_probe_names_the_expiration_policy(store, account, connect, tmp_path):
    (tmp_path / "keys").write_text(f"AZURE_STORAGE_SAS_TOKEN={store.sas('rwdl')}")
    [finding] = connect(credentials_file=tmp_path / "keys", endpoint=account.url).call("probe")
    assert "no signed start" in finding["message"] and "SAS expiration policy" in finding["hint"]


@pytest.mark.parametrize("detail, shown", [
    ("The MAC signature found in the HTTP request 'hidden' is not the same as any computed signature. Server used "
     "following string to sign: 'GET hidden'.", "(The signature does not match.)"),
    ("Signature did not match. String to sign used was r\nhidden", "(The signature does not match.)"),
    ("Signature fields not well formed: sig=hidden", "the request."), ("Too old.\nhidden", "(Too old.)")])
def test_error_detail_is_shown_without_signed_text(scripted, detail, shown):
    azure, _ = scripted(lambda _: (403, authentication_failed(detail), {}))
    reason = azure.read("k", 1).reason
    assert reason.endswith(shown) and "hidden" not in reason


@pytest.mark.large
def test_gateway_replaces_a_revoked_delegation_key(request, start_cluster, start_store):
    """It waits for the gateway's regular test of a URL."""
    store = start_store("azurite", tls=True, host="127.0.0.2")  # there is no redirect to the registry's own host
    entra, account = Entra(store), StrictAccount(store)
    for mock in entra, account:
        request.addfinalizer(mock.close)
    cluster = start_cluster(storage=1, workers=1, settings=entra.settings(
        "instance", endpoint=account.url, redirect="all", token_file=None))
    user = cluster.new_user()
    digest = user.registry().push_blob(f"{user.login}/app", random_bytes(MIB + 1))
    wait_until_stored(cluster, digest)

    def redirected_status():
        url = user.registry().blob(f"{user.login}/app", digest, allow_redirects=False).headers.get("Location")
        return url and download(store, url, "HEAD").status_code

    wait_for("the pull is not redirected", lambda: redirected_status() == 200)
    account.revoke()
    wait_for("the key is not replaced", lambda: time.sleep(1) or redirected_status() == 200, 180)
    wait_for_no_problem(cluster, "bucket_redirects_rejected")
    cluster.stop()


def test_probe_outlasts_a_brief_failure_of_the_metadata_service(entra, connect):
    entra.scripted = [(429,), (410,), (404,), (500,)]
    assert connect(entra, credentials="instance").findings() == set()
    entra.scripted = [(410,)] * 9
    [finding] = connect(entra, credentials="instance", timeout="1s").call("probe")
    assert finding["name"] == "no_credentials" and "Try again later" in finding["hint"]


def test_workload_identity_uses_the_variables_of_aks_and_rereads_its_token(store, entra, connect):
    entra.lifetime = 3
    azure = connect(credentials="web_identity", credentials_file=None, env={
        "AZURE_AUTHORITY_HOST": entra.url + "/", "AZURE_TENANT_ID": TENANT, "AZURE_CLIENT_ID": CLIENT,
        "AZURE_FEDERATED_TOKEN_FILE": str(entra.token_file)})
    azure.call("put", "k", b"x")
    assert entra.seen[0] == (f"/{TENANT}/oauth2/v2.0/token", {
        "grant_type": "client_credentials", "scope": "https://storage.azure.com/.default", "client_id": CLIENT,
        "client_assertion": "first.assertion",
        "client_assertion_type": "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"})
    entra.token_file.write_text("second.assertion")
    wait_for("the token is renewed",
             lambda: azure.call("head", "k") and entra.seen[-1][1]["client_assertion"] == "second.assertion")


def test_managed_identity_outlasts_an_update_of_the_service_and_renews_a_cached_token(entra, connect):
    entra.lifetime, entra.scripted = 3, [(410,), (200, {"access_token": "no expiry"})]
    azure = connect(entra, credentials="instance", timeout="60s")
    azure.call("put", "k", b"x")
    assert entra.seen[0] == ("/metadata/identity/oauth2/token", {
        "api-version": "2018-02-01", "resource": "https://storage.azure.com/", "client_id": CLIENT})
    wait_for("the token is renewed", lambda: azure.call("head", "k") and len(entra.seen) > 3)


def test_rejected_access_token_is_replaced(entra, connect):
    entra.scripted = [(200, {"access_token": entra.access_token(1000), "expires_in": 3600})]
    connect(entra, credentials="web_identity").call("put", "k", b"x")
    assert len(entra.seen) == 2


@pytest.mark.parametrize("description, shown", [("AADSTS70021: No matching record.\r\nTrace ID: 1", True),
                                                ("AADSTS70021: first.assertion is invalid", False)])
def test_probe_shows_why_entra_refuses_but_not_the_assertion(entra, connect, description, shown):
    entra.scripted = [(400, {"error": "invalid_request", "error_description": description})] * 9
    [finding] = connect(entra, credentials="web_identity").call("probe")
    assert finding["name"] == "no_credentials" and finding["message"].endswith("No matching record.") == shown
    assert "first.assertion" not in finding["message"]


def test_identity_without_a_delegation_key_still_stores_layers(store, entra, connect):
    """Azurite copies the object ID from the token into the key, which is invalid without one."""
    entra.scripted = [(200, {"access_token": entra.access_token(oid=""), "expires_in": 3600})]
    assert connect(entra, credentials="web_identity", redirect="all").findings() == {("cannot_redirect", "presign")}


@pytest.mark.parametrize("settings, keys, message", [
    ({"credentials": "container"}, "", "for Azure, use file"),
    ({"credentials": "instance", "endpoint": "http://127.0.0.1:1"}, "", "must start with https://"),
    ({"credentials": "web_identity", "role": None}, "", "AZURE_CLIENT_ID"),
    ({"url": "azure://account"}, "", "azure://ACCOUNT/CONTAINER"),
    ({"url": "azure://account.blob.test/layers"}, "", "belongs in bucket.endpoint"),
    ({"url": "azure://account/la--yers"}, "", "single inner hyphens"),
    ({}, "AWS_ACCESS_KEY_ID=a", "expected the line AZURE_STORAGE_KEY"),
    ({}, "AZURE_STORAGE_KEY=AccountName=a;AccountKey=b", "not a connection string"),
    ({}, "AZURE_STORAGE_KEY=sv=1&sig=a", "use AZURE_STORAGE_SAS_TOKEN"),
    ({}, "AZURE_STORAGE_SAS_TOKEN=BlobEndpoint=a;SharedAccessSignature=sv=1&sig=a", "not a connection string"),
    ({}, "AZURE_STORAGE_SAS_TOKEN=sv=1&sig=a+b", "with %2B"),
    ({}, "AZURE_STORAGE_KEY=AAAA\nAZURE_STORAGE_SAS_TOKEN=sig=a", "keep only one"),
    ({}, "AZURE_STORAGE_SAS_TOKEN=https://a.test/c?sv=1&sig=a", "the query of a SAS URL")])
def test_invalid_settings_are_explained(request, entra, tmp_path, settings, keys, message):
    (tmp_path / "keys").write_text(keys)
    values = entra.settings(**{"credentials": "file", "credentials_file": tmp_path / "keys", **settings})
    azure = Driver(request.config, tmp_path, values)
    azure.process.communicate(timeout=60)
    assert message in azure.log.read_text() and entra.seen == []


def test_listing_continues_after_an_empty_page_and_after_throttling(scripted):
    pages = [listing([], "2!a/b="), error(503, "ServerBusy"), listing(["prod/a"], "3"), listing([])]
    azure, seen = scripted(lambda _: pages.pop(0))
    assert [key for key, _, _ in azure.call("list", "")] == ["a"]
    assert [dict(parse_qsl(urlsplit(one.path).query)).get("marker") for one in seen] == [None, "2!a/b=", "2!a/b=", "3"]


@pytest.mark.parametrize("response, result", [
    (error(404, "BlobNotFound"), "not_found"), (error(404, "ContainerNotFound"), "denied"),
    (error(404, "ResourceNotFound"), "denied"), ((404, b"", {}), "protocol")])
def test_only_blob_not_found_means_that_a_blob_is_missing(scripted, response, result):
    azure, _ = scripted(lambda _: response)
    for done in azure.attempt("head", "k"), azure.read("k", 1):
        assert done.result == result and "RequestId" not in done.reason


@pytest.mark.parametrize("setting, request_name", [("hierarchical", "head"), ("immutability", "put_wrong_hash")])
def test_probe_names_an_unsupported_setting(scripted, setting, request_name):
    blobs = {}

    def respond(request):
        path, _, query = request.path.partition("?")
        if "comp=list" in query:
            return listing([])
        if request.command == "PUT":
            if path in blobs and setting == "immutability":
                return error(409, "BlobImmutableDueToPolicy")
            blobs[path] = request.body
        if "Authorization" not in request.headers:
            return error(409, "PublicAccessNotPermitted")
        return 200, blobs[path], {"x-ms-resource-type": "file"} if setting == "hierarchical" else {}

    azure, _ = scripted(respond, timeout="1s")
    [finding] = [one for one in azure.call("probe") if one["name"] == "unsupported_setting"]
    assert finding["request"] == request_name and setting in finding["message"] + finding["hint"]
