"""How the client logs in, selects a registry, protects its token and sends API requests."""

import contextlib
import json
import os
import re
import ssl
import subprocess

import pytest

from harness.client import Server
from harness.client import logged_in_owner, new_server, new_shell  # noqa: F401
from harness.cluster import ROOT
from harness.run import run

SHARES_CLUSTER = True

pytestmark = pytest.mark.slow


def test_login_verifies_and_protects_the_token(cluster, packhouse):
    user = cluster.new_user()
    assert "(401)" in packhouse.error("login", cluster.url(), stdin="wrong")
    assert not packhouse.login_file.exists()
    status, screen = packhouse.on_terminal("login", f"{cluster.url()}/", "--with-token", prompt="Token: ",
                                           reply=user.token)
    assert status == 0 and f"as {user.login}" in screen and user.token not in screen
    assert packhouse.login_file.stat().st_mode & 0o777 == 0o600
    assert packhouse.json("whoami", PACKHOUSE_URL=cluster.url().upper())["login"] == user.login


def test_tokens_reach_only_their_own_registry(cluster, packhouse, owner, server):
    assert "there is no token for PACKHOUSE_URL" in packhouse.error("whoami", PACKHOUSE_URL=server.url)
    assert owner.login in packhouse("whoami", http_proxy=server.url)

    def on_server(*words, **variables):
        done = subprocess.run([ROOT / "deploy/packhouse", *words, "whoami"], capture_output=True, text=True,
                              env={"PATH": os.environ["PATH"], **variables}, timeout=300, check=False)
        return done.stdout + done.stderr

    local = ("--dir", cluster.dir)
    assert on_server(*local, PACKHOUSE_URL=server.url, HOME=packhouse.home).startswith(
        cluster.env["PACKHOUSE_ADMIN_LOGIN"])
    assert "is not the registry in" in on_server(*local, PACKHOUSE_URL=server.url, PACKHOUSE_TOKEN="other")
    assert not server.requests

    packhouse("login", server.url, stdin="mock-token")
    redirect = {"Location": f"{cluster.url()}/api/v3/user"}
    server.responses["/api/v3/user"] = (307, b"", redirect)
    assert "redirects are not followed" in packhouse.error("whoami")
    link = {"Link": f'<{cluster.url()}/api/v3/organizations?page=2>;rel=next'}
    server.responses["/api/v3/organizations?per_page=100"] = (200, [{"login": "one"}], link)
    server.responses["/api/v3/organizations?page=2"] = (200, [{"login": "two"}], {})
    assert packhouse("org", "list").split() == ["ORGANIZATION", "NAME", "one", "two"]


def test_default_directory_yields_to_a_login_or_a_token(cluster, packhouse, owner, server):
    def whoami(**variables):
        return subprocess.run([packhouse.program, "whoami"], capture_output=True, text=True, timeout=300, check=False,
                              env={"PACKHOUSE_DEFAULT_DIR": cluster.dir, **variables})

    admin, url = cluster.env["PACKHOUSE_ADMIN_LOGIN"], cluster.env["PACKHOUSE_URL"]
    assert whoami().stdout.split()[0] == whoami(PACKHOUSE_URL=url).stdout.split()[0] == admin
    assert whoami(PACKHOUSE_TOKEN=owner.token).stdout.split()[0] == owner.login
    assert "there is no token" in whoami(PACKHOUSE_URL=server.url).stderr and not server.requests
    packhouse("login", server.url, stdin="mock-token")
    assert whoami(HOME=packhouse.home).stdout.split()[0] == "mock"
    for done in whoami(PACKHOUSE_TOKEN=""), whoami(HOME=packhouse.home, PACKHOUSE_TOKEN=""):
        assert (done.returncode, done.stdout) == (1, "") and "PACKHOUSE_TOKEN is empty" in done.stderr
    assert "set PACKHOUSE_URL" in whoami(HOME=packhouse.home, PACKHOUSE_TOKEN=owner.token).stderr


def test_plain_http_to_another_host_warns(packhouse, server):
    """The mock is the proxy, so the name is never resolved."""
    done = packhouse.attempt("whoami", PACKHOUSE_URL="http://registry.invalid", PACKHOUSE_TOKEN="t",
                             http_proxy=server.url)
    assert done.returncode == 0 and "to http://registry.invalid without encryption" in done.stderr
    assert packhouse.attempt("whoami", PACKHOUSE_URL=server.url, PACKHOUSE_TOKEN="t").stderr == ""


def test_private_ca_and_the_local_certificate(packhouse):
    home = packhouse.home
    for name in ("ca", "served", "sibling"):
        signer = [] if name == "ca" else ["-CA", "ca.crt", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:FALSE",
                                          "-addext", "subjectAltName=IP:127.0.0.1"]
        run("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", f"/CN={name}", "-keyout", f"{name}.key",
            "-out", f"{name}.crt", *signer, **packhouse.options)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(home / "served.crt", home / "served.key")
    with contextlib.closing(Server()) as server:
        accept = server.server.get_request

        def accept_tls():
            connection, address = accept()
            return context.wrap_socket(connection, server_side=True), address

        server.server.get_request = accept_tls
        assert "--ca FILE" in packhouse.error("login", server.address, stdin="token")
        packhouse("login", server.address, "--ca", "ca.crt", stdin="token")
        assert packhouse("whoami") == f"mock at https://{server.address}\n"

        # On the server, the operator's certificate is trusted for any name, but its CA's other certificates are not.
        (home / "packhouse.env").write_text(
            f"PACKHOUSE_URL='https://localhost:{server.server.server_port}'\nPACKHOUSE_ADMIN_TOKEN='token'\n")
        (home / "packhouse.conf").write_text(f"gateway.tls_certificate = {home}/chain.crt\n")
        for name, status in (("served", 0), ("sibling", 1)):
            (home / "chain.crt").write_text((home / f"{name}.crt").read_text() + (home / "ca.crt").read_text())
            assert packhouse.attempt("--dir", home, "whoami").returncode == status


def test_api_accepts_the_flags_of_gh(packhouse, server):
    packhouse("login", server.url, stdin="mock-token")
    output = packhouse("-f", "a=1", "api", "-F", "b=1", "things", "-Fc[]=true", "-F", "c[]=@-", "-f", "d[e]=x=y",
                       "-H", "X-Test: yes", "-i", stdin="text")
    assert re.match(r'HTTP/1.0 200 OK\n.*\n\n\{"login": "mock"\}\n$', output, flags=re.S)
    _, headers, body = server.requests[-1]
    assert json.loads(body) == {"a": "1", "b": 1, "c": [True, "text"], "d": {"e": "x=y"}}
    assert (headers["X-Test"], headers["Authorization"]) == ("yes", "token mock-token")
    packhouse("api", "-XGET", "things?a=1", "-f", "q=a b&c")
    assert server.requests[-1][0] == "/api/v3/things?a=1&q=a%20b%26c"
