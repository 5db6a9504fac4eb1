"""A public address gets TLS by default. A registry that already serves plain HTTP refuses remote administrators."""

import contextlib
import json

import pytest

from harness.cable import Cable, may_lay
from harness.cluster import ROOT
from harness.problems import wait_for_no_problem, wait_for_problem
from harness.registry import ok
from harness.run import Failed, run

pytestmark = pytest.mark.skipif(not may_lay(), reason="needs root and a network namespace")
PASSWORD = "correct horse battery"


@pytest.fixture(scope="module")
def cable():
    with contextlib.closing(Cable()) as made:
        yield made


@pytest.fixture(scope="module")
def cluster(start_cluster, cable):
    """The harness passes --no-tls."""
    made = start_cluster(storage=1, workers=1, bind=f"127.0.0.1,{cable.NEAR}")
    yield made
    made.stop()


def up(cluster, *options):
    return run(ROOT / "deploy/up", *cluster.common, *options, timeout=900)


def curl(cluster, prefix, path, *words, scheme="http"):
    """Returns the status, and the response with its headers."""
    text = run(*prefix, "curl", "-sSi", "--noproxy", "*", "-m", 120, *words,
               f"{scheme}://{Cable.NEAR}:{cluster.port}{path}")
    return int(text.split()[1]), text


def test_administrators_are_refused_until_plain_http_is_confirmed(cluster, cable):
    token, user = cluster.env["PACKHOUSE_ADMIN_TOKEN"], cluster.new_user()

    def set_password(prefix):
        setup = ok(cluster.admin("POST", "admin/users/site-admin/password-setup"), 201).json()["setup_token"]
        return curl(cluster, prefix, "/api/v3/password", "-X", "PUT", "--json",
                    json.dumps({"setup_token": setup, "password": PASSWORD}))[0]

    assert set_password(cable.prefix) < 300
    password = ("/api/v3/session", "--json", json.dumps({"login": "site-admin", "password": PASSWORD}))
    issue = ("/token?scope=repository:site-admin/app:pull,push", "-u",
             "x:" + cluster.new_token("site-admin", ["write:packages"]))
    cookie = curl(cluster, [], *password)[1].split("Set-Cookie: ")[1].split(";")[0]
    bearer = json.loads(curl(cluster, [], *issue)[1].splitlines()[-1])["token"]
    calls = [password, issue, ("/api/v3/user", "-b", cookie), ("/api/v3/admin/users", "-u", f"x:{token}"),
             ("/v2/", "-u", f"x:{token}"),
             ("/v2/site-admin/app/blobs/uploads/", "-X", "POST", "--oauth2-bearer", bearer)]
    assert "plain HTTP" not in up(cluster)
    for call in calls:
        status, text = curl(cluster, cable.prefix, *call)
        assert status < 300, text

    options = cluster.dir / "packhouse.options"  # as an earlier release saved them
    options.write_text("".join(line for line in options.read_text().splitlines(True) if "--no-tls" not in line))
    assert "serves plain HTTP on a public address" in up(cluster)
    for call in calls:
        status, text = curl(cluster, cable.prefix, *call)
        assert status == 403 and "packhouse up --tls" in text and "Set-Cookie" not in text, call
        assert curl(cluster, [], *call)[0] < 300, call
    assert curl(cluster, cable.prefix, "/api/v3/user", "-u", user.credentials)[0] == 200
    assert set_password(cable.prefix) == 403
    wait_for_problem(cluster, "tls_missing")
    with pytest.raises(Failed, match="tls_missing"):
        run(ROOT / "deploy/packhouse", "--dir", cluster.dir, "status")

    up(cluster, "--no-tls")
    assert "gateway.plain_http = on" in (cluster.dir / "packhouse.conf").read_text()
    assert curl(cluster, cable.prefix, *issue)[0] == 200
    wait_for_no_problem(cluster, "tls_missing")


def test_new_public_address_gets_the_generated_certificate(cluster, cable):
    up(cluster, "--bind", "localhost")
    assert "Clients must trust the CA" in up(cluster, "--bind", f"127.0.0.1,{cable.NEAR}")
    assert curl(cluster, cable.prefix, "/api/v3/admin/users", "--cacert", cluster.dir / "tls/ca.crt", "-u",
                "x:" + cluster.env["PACKHOUSE_ADMIN_TOKEN"], scheme="https")[0] == 200
