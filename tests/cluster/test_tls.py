"""A gateway that speaks TLS: pushes and pulls, clients that speak something else, new certificates."""

import contextlib
import datetime
import hashlib
import os
import re
import select
import signal
import socket
import ssl
import subprocess
import time

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from harness.cluster import children_of, signal_family
from harness.frames import Frames
from harness.load import Load
from harness.problems import wait_for_no_problem, wait_for_problem
from harness.registry import digest_of, ok, random_bytes
from harness.run import Failed, run
from harness.whole import wait_for

pytestmark = pytest.mark.slow

PING = b"GET /v2/ HTTP/1.1\r\nHost: localhost\r\n\r\n"
LAST_PING = PING.replace(b"\r\n\r\n", b"\r\nConnection: close\r\n\r\n")
REFUSED = "the old certificate stays"
HANDSHAKES = 20


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, tls=True, settings={
        "gateway.head_timeout": "30s", "gateway.tls_handshakes": HANDSHAKES, "gateway.idle_timeout": "10m",
        "gateway.progress_timeout": "10m"})  # `deploy/up` runs meanwhile
    yield made
    made.stop()


@pytest.fixture(scope="module", autouse=True)
def silent(cluster):
    """Two clients that stop within their handshakes, one before it and one after a part of a record's head."""
    connections = [connect(cluster), connect(cluster)]
    connections[1].sendall(b"\x16\x03\x01")
    return connections


@pytest.fixture(scope="module")
def files(cluster):
    return cluster.dir / "tls"


def connect(cluster):
    return socket.create_connection(("127.0.0.1", cluster.port), timeout=300)


def trusting(cluster):
    return ssl.create_default_context(cafile=cluster.ca)


def tls(cluster, context=None, session=None):
    return (context or trusting(cluster)).wrap_socket(connect(cluster), server_hostname="localhost",
                                                      suppress_ragged_eofs=False, session=session)


def ping(connection):
    connection.sendall(PING)
    return connection.recv(65536)


def receive_all(connection):
    got = b""
    while piece := connection.recv(65536):
        got += piece
    return got


def serial(cluster):
    with tls(cluster) as connection:
        return connection.getpeercert()["serialNumber"]


def await_new_serial(cluster, before):
    """Until no worker shows the certificate of that number any more."""
    seen = []
    wait_for("the old certificate is still served", lambda: seen.append(serial(cluster)) or (
        len(seen) > 10 and before not in seen[-10:]))


# bytes


def test_push_and_pull(cluster, user):
    registry, name = user.registry(), f"{user.login}/image"
    layers = [random_bytes((37 << 20) + 5), random_bytes(17), random_bytes(16384)]
    pushed = registry.push_image(name, "v1", layers)
    assert registry.pull_image(name, "v1") == (pushed, layers)
    data = random_bytes(3 << 20)
    chunks = (data[n:n + 50001] for n in range(0, len(data), 50001))
    ok(registry.finish_upload(registry.start_upload(name), chunks, digest_of(data)), 201)
    part = registry.blob(name, digest_of(data), headers={"Range": "bytes=100000-2100000"})
    assert ok(part, 206).content == data[100000:2100001]


def test_urls_say_https(cluster):
    assert cluster.env["PACKHOUSE_URL"].startswith("https://")
    challenge = cluster.anonymous().call("GET", "/v2/").headers["WWW-Authenticate"]
    assert f'realm="{cluster.url()}/' in challenge


def test_a_sign_in_is_bound_to_https(cluster):
    url = "https://login.example"
    made = ok(cluster.admin("POST", "admin/issuers", {"issuer": url, "audience": "jobs"}), 201).json()
    ok(cluster.admin("PUT", f"admin/issuers/{made['id']}/sign-in", {
        "client_id": "us", "authorization_url": f"{url}/a", "token_url": f"{url}/t"}), 200)
    sent = cluster.anonymous().call("GET", f"/login/oidc/{made['id']}", allow_redirects=False)
    assert sent.status_code == 303, sent.text
    cookie, place = sent.headers["Set-Cookie"], sent.headers["Location"]
    assert re.fullmatch("__Host-packhouse-sign-in=[0-9a-f]{64}; Path=/; Max-Age=600; HttpOnly; SameSite=Lax; Secure",
                        cookie), cookie
    assert place.startswith(f"{url}/a?response_type=code&client_id=us&redirect_uri=https%3A%2F%2F"), place


def test_reader_that_pauses(cluster, user):
    """The gateway's writes stop in the middle of a record and go on."""
    data = random_bytes(24 << 20)
    registry, name = user.registry(), f"{user.login}/slow"
    digest = registry.push_blob(name, data)
    answer = registry.blob(name, digest, stream=True)
    seen = hashlib.sha256()
    for number, piece in enumerate(answer.iter_content(1 << 20)):
        time.sleep(0.02 if number < 10 else 0)
        seen.update(piece)
    assert "sha256:" + seen.hexdigest() == digest


@pytest.mark.parametrize("version", ["-tls1_2", "-tls1_3"])
def test_batches_of_the_smallest_records(cluster, user, version):
    """Such records have the most overhead, and the client reads them slowly enough to fill the socket."""
    data, name = random_bytes((12 << 20) + 1), f"{user.login}/fragments"
    digest = user.registry().push_blob(name, data)
    request = f"GET /v2/{name}/blobs/{digest} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {user.token}\r\n\r\n"
    command = ["openssl", "s_client", "-quiet", version, "-maxfraglen", "512", "-connect", f"127.0.0.1:{cluster.port}"]
    client = subprocess.run(command, input=request.encode() + LAST_PING, capture_output=True, timeout=600, check=True)
    assert client.stdout.partition(b"\r\n\r\n")[2].startswith(data + b"HTTP/1.1 401 ")


def test_pipelined_requests_in_one_record(cluster):
    with tls(cluster) as connection:
        connection.sendall(PING * 5 + LAST_PING)
        answer = receive_all(connection)  # raises when the end comes without close_notify
    assert answer.count(b"HTTP/1.1 401 ") == 6 and answer.count(b"Connection: close") == 1


def test_request_byte_by_byte(cluster):
    with tls(cluster) as connection:
        for byte in LAST_PING:
            connection.sendall(bytes([byte]))
        assert receive_all(connection).startswith(b"HTTP/1.1 401 ")


def test_client_that_ends_its_half(cluster):
    with tls(cluster) as connection:
        assert ping(connection).startswith(b"HTTP/1.1 401 ")
        plain = connection.unwrap()  # close_notify both ways
        assert plain.recv(1) == b""


# who may speak


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_versions_and_protocol(cluster, version):
    context = trusting(cluster)
    context.minimum_version = context.maximum_version = version
    context.set_alpn_protocols(["http/1.1", "h2"])
    with tls(cluster, context) as connection:
        assert connection.selected_alpn_protocol() == "h2"
    context.set_alpn_protocols(["http/0.9", "http/1.1"])
    with tls(cluster, context) as connection:
        assert connection.selected_alpn_protocol() == "http/1.1"
        assert ping(connection).startswith(b"HTTP/1.1 401 ")
        assert ping(connection).startswith(b"HTTP/1.1 401 ")


@pytest.mark.parametrize(("offered", "chosen"), [
    ("ECDHE+AES256:ECDHE+CHACHA20:ECDHE+AES128", "AES128"), ("ECDHE+CHACHA20:ECDHE+AES128", "CHACHA20"),
    ("ECDHE+AES256:ECDHE+CHACHA20", "AES256")])
def test_the_cheapest_cipher(cluster, offered, chosen):
    """A client that puts ChaCha20 first has no instructions for AES."""
    context = trusting(cluster)
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    context.set_ciphers(offered)
    with tls(cluster, context) as connection:
        assert chosen in connection.cipher()[0]


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_old_versions_are_refused(cluster):
    context = trusting(cluster)
    context.set_ciphers("ALL:@SECLEVEL=0")
    context.minimum_version = ssl.TLSVersion.TLSv1
    context.maximum_version = ssl.TLSVersion.TLSv1_1
    failed = cluster.metrics()["packhouse_gateway_tls_handshakes_failed_total"]
    with pytest.raises((ssl.SSLError, ConnectionError)):
        tls(cluster, context)
    wait_for("it was not counted", lambda: cluster.metrics()["packhouse_gateway_tls_handshakes_failed_total"] > failed)
    wait_for("it is not told", lambda: 'msg="TLS handshake failed" why="unsupported protocol"' in cluster.log(
        "gateway-1"))


@pytest.mark.parametrize("text", [PING, b"\x00\x01\x02\x03", b"\r\n"], ids=["http", "noise", "empty-line"])
def test_plain_text_is_answered_in_plain_text(cluster, text):
    with connect(cluster) as connection:
        connection.sendall(text)
        connection.shutdown(socket.SHUT_WR)
        got = receive_all(connection)
    assert got.startswith(b"HTTP/1.1 400 ") and b"use https" in got


@pytest.mark.parametrize("text", [b"\x16\x03\x01\x00\x05hello", b"\x16\x16\x16\x16\x16\x16\x16\x16\x16",
                                  b"\x16\x03\x01\xff\xff" + b"x" * 70000], ids=["record", "noise", "too-long"])
def test_bad_records_end_a_connection(cluster, text):
    before = {pid for pid, name in cluster.family().items() if name.startswith("gateway-1")}
    with connect(cluster) as connection:
        try:
            connection.sendall(text)
            receive_all(connection)
        except (ConnectionResetError, BrokenPipeError):
            pass
    assert {pid for pid, name in cluster.family().items() if name.startswith("gateway-1")} == before


# certificates


def test_new_certificate(cluster, user, files):
    """deploy/up makes a new one for a running gateway; a load does not notice."""
    before = serial(cluster)
    with tls(cluster) as old, Load(user, clients=2, largest=1 << 20) as load:
        load.await_more(pushed=2, pulled=2)
        (files / "server.crt").unlink()
        assert "creating a certificate" in cluster.up()
        await_new_serial(cluster, before)
        load.await_more(pushed=2, pulled=2)
        assert old.getpeercert()["serialNumber"] == before
    load.assert_right()


@contextlib.contextmanager
def standing_still(worker):
    """The other one takes all connections."""
    signal_family(worker, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(worker, signal.SIGCONT)


def session_of(cluster, context):
    """Its ticket comes behind the handshake."""
    with tls(cluster, context) as connection:
        assert ping(connection).startswith(b"HTTP/1.1 401 ")
        return connection.session


def is_resumed(cluster, context, session):
    with tls(cluster, context, session) as connection:
        assert ping(connection).startswith(b"HTTP/1.1 401 ")
        return connection.session_reused


def test_every_worker_resumes_a_session_until_the_certificate_changes(cluster, files):
    context, before = trusting(cluster), serial(cluster)
    old = session_of(cluster, context)
    assert is_resumed(cluster, context, old)
    (files / "server.crt").unlink()
    cluster.up()
    one, other = children_of(cluster.pid("gateway-1"))
    with standing_still(other):
        await_new_serial(cluster, before)
        assert not is_resumed(cluster, context, old)
        new = session_of(cluster, context)
    with standing_still(one):
        await_new_serial(cluster, before)
        assert is_resumed(cluster, context, new)


def test_no_ticket_for_tls_1_2(cluster):
    """Its keys would open what was recorded."""
    context = trusting(cluster)
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    session = session_of(cluster, context)
    assert not session.has_ticket and not is_resumed(cluster, context, session)


def counted(size, data):
    return len(data).to_bytes(size, "big") + data


def test_no_ticket_for_tls_1_2_that_says_how_it_would_resume_with_1_3(cluster):
    wishes = {10: counted(2, b"\x00\x17"), 11: counted(1, b"\x00"), 13: counted(2, b"\x04\x03\x08\x04"),  # P-256
              35: b"", 45: counted(1, b"\x01")}  # session_ticket, psk_key_exchange_modes
    extensions = b"".join(kind.to_bytes(2, "big") + counted(2, data) for kind, data in wishes.items())
    hello = (b"\x03\x03" + bytes(32) + counted(1, b"") + counted(2, b"\xc0\x2b\xc0\x2f") + counted(1, b"\x00")
             + counted(2, extensions))
    with connect(cluster) as connection, connection.makefile("rb") as answers:
        connection.sendall(b"\x16\x03\x01" + counted(2, b"\x01" + counted(3, hello)))
        head = answers.read(9)
        assert (head[0], head[5]) == (22, 2)  # a ServerHello
        answer = answers.read(int.from_bytes(head[6:], "big"))
    granted, rest = set(), answer[40 + answer[34]:]
    while rest:
        granted.add(int.from_bytes(rest[:2], "big"))
        rest = rest[4 + int.from_bytes(rest[2:4], "big"):]
    assert granted == {11}


def test_new_certificate_beside_streams(cluster, user, files):
    """An upload, an answer and a connection of HTTP/2 go on with the old one; the next connection sees the new one."""
    name, data, more = f"{user.login}/streams", random_bytes(2 << 20), random_bytes(2 << 20)
    digest = user.registry().push_blob(name, data)
    with Frames(cluster, user=user) as busy, Frames(cluster, user=user, greedy=False) as slow:
        place = busy.call("POST", f"/v2/{name}/blobs/uploads/").headers["location"] + "&digest=" + digest_of(more)
        upload = busy.request("PUT", place, [("content-length", str(len(more)))])
        busy.data(upload, more[:1 << 20])
        pull = slow.request("GET", f"/v2/{name}/blobs/{digest}", end=True)
        slow.until(lambda: len(slow.answers[pull].body) == 65535)
        before = busy.socket.getpeercert()["serialNumber"]
        (files / "server.crt").unlink()
        assert "creating a certificate" in cluster.up()
        await_new_serial(cluster, before)
        with Frames(cluster, user=user) as new:
            assert new.socket.getpeercert()["serialNumber"] != before
            assert new.call("GET", f"/v2/{name}/blobs/{digest}").body == data
        busy.data(upload, more[1 << 20:], end=True)
        assert busy.answer(upload).status == 201
        slow.widen(0, 4 << 20)
        slow.widen(pull, 4 << 20)
        assert slow.answer(pull).body == data
        assert slow.call("GET", "/v2/").status == 200 and not busy.goaways + slow.goaways


def test_broken_certificate_is_refused(cluster, files):
    good, before = (files / "server.key").read_bytes(), serial(cluster)
    refusals = cluster.log("gateway-1").count(REFUSED)
    with tls(cluster) as open_before:
        assert ping(open_before).startswith(b"HTTP/1.1 401 ")  # or its head would be waited for
        try:
            (files / "server.key").write_bytes(b"no key\n")
            cluster.kill("gateway-1", signal.SIGHUP)
            wait_for("no refusal in the log", lambda: cluster.log("gateway-1").count(REFUSED) > refusals)
            assert {serial(cluster) for _ in range(10)} == {before}
            assert ping(open_before).startswith(b"HTTP/1.1 401 ")
            wait_for_problem(cluster, "certificate_reload_failed")
        finally:
            (files / "server.key").write_bytes(good)
    wait_for_no_problem(cluster, "certificate_reload_failed")


@pytest.mark.parametrize(("host", "proxies", "warns"), [
    ("localhost:8443", "", False), ("[::2]", "", True), ("locahost", "", True), ("locahost", "10.0.0.0/8", False)])
def test_public_url_that_the_certificate_lacks_causes_a_warning(cluster, host, proxies, warns):
    command = [cluster.dir / "bin/packhouse-gateway", "--check", "--config", cluster.dir / "packhouse.conf",
               f"--gateway.public_url=https://{host}", f"--gateway.trusted_proxies={proxies}"]
    output = subprocess.run(command, check=True, capture_output=True, text=True, timeout=120).stderr
    assert (f"is not valid for {host.split(':8443')[0].strip('[]')}," in output) == warns, output


def test_changed_files_are_read_without_a_signal(cluster, files):
    """As a Secret of Kubernetes changes: its folder is a link to another one."""
    before, good = serial(cluster), (files / "server.crt").read_bytes()
    run("openssl", "req", "-new", "-key", files / "server.key", "-subj", "/CN=new", "-out", files / "new.csr")
    (files / "new.ext").write_text("subjectAltName=DNS:localhost", encoding="ascii")
    run("openssl", "x509", "-req", "-in", files / "new.csr", "-CA", files / "ca.crt", "-CAkey", files / "ca.key",
        "-days", "9", "-extfile", files / "new.ext", "-out", files / "new.crt")
    os.replace(files / "new.crt", files / "server.crt")
    await_new_serial(cluster, before)
    wait_for("its expiry is not reported", lambda: cluster.query(
        "SELECT 1 FROM problem_report WHERE code = %s", "certificate_expiring"))  # it is not valid for 127.0.0.1
    (files / "server.crt").write_bytes(good)
    wait_for("the first one is not read", lambda: {serial(cluster) for _ in range(10)} == {before})
    wait_for_no_problem(cluster, "certificate_expiring")


def test_certificate_outside_its_dates_is_critical(cluster, files):
    own_key, ca_key = (serialization.load_pem_private_key((files / name).read_bytes(), None)
                       for name in ("server.key", "ca.key"))

    def issue(subject, issuer, days):
        """Returns a certificate that is valid for 30 days, from that many days after now."""
        start = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days)
        made = (x509.CertificateBuilder().serial_number(x509.random_serial_number())
                .subject_name(x509.Name.from_rfc4514_string(f"CN={subject}"))
                .issuer_name(x509.Name.from_rfc4514_string(f"CN={issuer}"))
                .public_key((own_key if subject == "leaf" else ca_key).public_key())
                .not_valid_before(start).not_valid_after(start + datetime.timedelta(30)))
        return made.sign(ca_key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)

    def install(chain, *codes):
        (files / "server.crt").write_bytes(chain)
        cluster.kill("gateway-1", signal.SIGHUP)
        wait_for(f"the problems are not {codes}", lambda: [(code,) for code in codes] == cluster.query(
            "SELECT DISTINCT code FROM problems_reported() WHERE code LIKE %s ORDER BY 1", "certificate%"))

    good = (files / "server.crt").read_bytes()
    try:
        install(issue("leaf", "ca", -1) + issue("ca", "root", -40), "certificate_expiring", "certificate_invalid")
        install(issue("leaf", "root", -1) + issue("root", "root", -40))
        install(issue("leaf", "root", 1), "certificate_invalid")
    finally:
        install(good)


def test_webhooks_name_a_host_of_the_certificate(cluster, files):
    def origin(host):
        body = {"config": {"url": "http://127.0.0.1/never", "format": "harbor"}}
        hook = ok(cluster.admin("POST", "admin/hooks", body, Host=host), 201).json()["id"]
        return cluster.query("DELETE FROM hook WHERE id = %s RETURNING origin", hook)[0][0]

    assert [origin("[::1]:8443"), origin("other.test")] == ["https://[::1]:8443", cluster.url()]
    good, before = (files / "server.crt").read_bytes(), serial(cluster)
    run("openssl", "req", "-x509", "-CA", files / "ca.crt", "-CAkey", files / "ca.key", "-key", files / "server.key",
        "-subj", "/CN=packhouse", "-out", files / "server.crt", "-addext", "basicConstraints=CA:FALSE", "-addext",
        "subjectAltName=DNS:localhost,IP:127.0.0.1,DNS:*.hub.test,DNS:harbor.test")
    try:
        cluster.kill("gateway-1", signal.SIGHUP)
        await_new_serial(cluster, before)
        assert [origin(host) for host in ("localhost:8443", "other.test", "a.hub.test")] == [
            "https://harbor.test:8443", "https://harbor.test", "https://a.hub.test"]
    finally:
        before = serial(cluster)
        (files / "server.crt").write_bytes(good)
        cluster.kill("gateway-1", signal.SIGHUP)
        await_new_serial(cluster, before)


def test_the_end_of_the_certificate_is_a_metric(cluster):
    with tls(cluster) as connection:
        end = ssl.cert_time_to_seconds(connection.getpeercert()["notAfter"])
    assert cluster.metrics()["packhouse_gateway_tls_certificate_end_seconds"] == end


def test_expired_certificate_is_served_with_a_warning(cluster, files):
    good = {name: (files / name).read_bytes() for name in ("server.crt", "server.key")}
    try:
        run("openssl", "req", "-new", "-key", files / "server.key", "-subj", "/CN=old", "-out", files / "old.csr")
        run("openssl", "x509", "-req", "-in", files / "old.csr", "-signkey", files / "server.key", "-days", "-1",
            "-out", files / "server.crt")
        cluster.kill("gateway-1", signal.SIGHUP)
        wait_for("no warning", lambda: "the certificate has expired" in cluster.log("gateway-1"))
    finally:
        for name, data in good.items():
            (files / name).write_bytes(data)
    cluster.kill("gateway-1", signal.SIGHUP)
    wait_for("the good one is not read", lambda: re.search(r"has expired.*certificate reloaded",
                                                           cluster.log("gateway-1"), re.S))


@pytest.fixture(scope="module")
def saved(files):
    """The certificate and its key as people have them; and what is unusable."""
    folder, text = files / "saved", (files / "server.crt").read_text(encoding="ascii")
    folder.mkdir()
    key, ca = ((files / name).read_text(encoding="ascii") for name in ("server.key", "ca.crt"))
    chain = text + ca
    for name, data in {
            "marked.crt": b"\xef\xbb\xbf" + chain.replace("\n", "\r\n").encode(), "wide.crt": chain.encode("utf-16"),
            "wide.key": key.encode("utf-16"), "old_mac.key": key.replace("\n", "\r").encode(),
            "around.crt": "Société\n".encode("latin-1") + chain.encode(),
            "turned.crt": (ca + text).encode(), "both.pem": (key + text).encode(),
            "unmarked.crt": text.encode("utf-16-le"), "cut.crt": text[:400].encode()}.items():
        (folder / name).write_bytes(data)
    run("openssl", "x509", "-in", files / "server.crt", "-outform", "DER", "-out", folder / "server.der")
    run("openssl", "pkey", "-in", files / "server.key", "-aes128", "-passout", "pass:x", "-out", folder / "locked.key")
    run("openssl", "req", "-new", "-key", files / "server.key", "-subj", "/CN=old", "-out", folder / "old.csr")
    run("openssl", "x509", "-req", "-in", folder / "old.csr", "-signkey", files / "server.key", "-days", "-1",
        "-out", folder / "old.crt")
    return folder


def gateway(cluster, *flags):
    """What a gateway of this cluster says that cannot listen, in case it comes so far."""
    with pytest.raises(Failed) as failed:
        run(cluster.dir / "bin/packhouse-gateway", f"--config={cluster.dir}/packhouse.conf",
            f"--gateway.port={cluster.port}", *flags)
    return failed.value.output.splitlines()


@pytest.mark.parametrize("certificate, key", [
    ("saved/marked.crt", "server.key"), ("saved/wide.crt", "saved/wide.key"), ("saved/around.crt", "server.key"),
    ("saved/turned.crt", "server.key"), ("saved/both.pem", "saved/both.pem"),
    ("server.crt", "saved/old_mac.key")])
def test_files_as_people_save_them(cluster, files, saved, certificate, key):
    assert saved
    flags = [f"--gateway.tls_certificate={files}/{certificate}", f"--gateway.tls_key={files}/{key}"]
    assert run(cluster.dir / "bin/packhouse-gateway", f"--config={cluster.dir}/packhouse.conf", *flags, "--check") == ""
    assert 'msg="cannot listen"' in gateway(cluster, *flags)[0]


@pytest.mark.parametrize("flags, words", [
    (["--gateway.tls_certificate={files}/none"], "none: No such file or directory"),
    (["--gateway.tls_certificate={files}/names"], "not a PEM file"),
    (["--gateway.tls_certificate={files}/saved/server.der"], "openssl x509 -inform DER"),
    (["--gateway.tls_certificate={files}/saved/unmarked.crt"], "is UTF-16 without a byte-order mark"),
    (["--gateway.tls_certificate={files}/saved/cut.crt"], "certificate number 1 in the file is corrupt"),
    (["--gateway.tls_certificate={files}/server.key"], "are the certificate and key files swapped?"),
    (["--gateway.tls_key={files}/ca.key"], "the key does not match any certificate in {files}/server.crt"),
    (["--gateway.tls_key={files}/saved/locked.key"], "the key is protected by a passphrase"),
    (["--gateway.tls_key="], "must be set together"),
    (["--gateway.outgoing_ca={files}/server.key"], "gateway.outgoing_ca = {files}/server.key: the file contains a key"),
], ids=["no-file", "not-pem", "der", "unmarked", "cut", "swapped", "other-key", "pass-phrase", "no-key", "no-ca"])
def test_a_start_and_a_check_refuse_unusable_files(cluster, files, saved, flags, words):
    assert saved
    flags = [flag.format(files=files) for flag in flags]
    lines = gateway(cluster, *flags)
    assert len(lines) == 1 and words.format(files=files) in lines[0], lines
    assert gateway(cluster, *flags, "--check") == lines


def test_an_expired_certificate_fails_a_check_and_keeps_nobody_from_starting(cluster, saved):
    flag = f"--gateway.tls_certificate={saved}/old.crt"
    checked, started = gateway(cluster, flag, "--check"), gateway(cluster, flag)
    assert len(checked) == 1 and "the certificate has expired, so clients will reject it" in checked[0], checked
    assert "the certificate has expired" in started[0] and 'msg="cannot listen"' in started[-1], started


# last: their time began with the module


def test_handshakes_that_stop_are_ended(silent):
    for connection in silent:
        assert connection.recv(100) == b""
        connection.close()


def test_handshakes_are_bounded(cluster, user):
    """Of a hundred silent clients most are ended, not the youngest, and who speaks comes through."""
    ended = 'packhouse_gateway_connections_refused_total{why="handshake"}'
    many = [connect(cluster) for _ in range(100)]
    wait_for("none is ended", lambda: cluster.metrics()[ended] >= 100 - 2 * HANDSHAKES)
    wait_for("more are kept", lambda: cluster.metrics()["packhouse_gateway_tls_handshakes"] <= 2 * HANDSHAKES)
    wait_for("some are not told", lambda: len(select.select(many, [], [], 0)[0]) >= 100 - 2 * HANDSHAKES)
    closed = select.select(many, [], [], 0)[0]
    assert many[-1] not in closed and all(connection.recv(100) == b"" for connection in closed)
    data = random_bytes(100000)
    assert user.registry().push_blob(f"{user.login}/beside", data) == digest_of(data)
    assert 'msg="too many concurrent TLS handshakes; closing the oldest"' in cluster.log("gateway-1")
    for connection in many:
        connection.close()
