"""Maintenance of a second site's host, real clients, and a first site with an external PostgreSQL."""

import pathlib
import shutil
import tempfile

import pytest

from cluster.test_second_site import PATIENT, assert_independent, push
from cluster.test_second_site import new_user, start_first, start_minio  # noqa: F401
from harness.bucket import configure
from harness.cluster import ROOT, free_ports
from harness.dockerd import Dockerd
from harness.registry import ok, random_bytes
from harness.run import Failed, run, wait_for
from harness.second_site import ADDRESS, Link, SecondSite, invite
from harness.standbys import first_server


@pytest.fixture(name="site", scope="module")
def start_site(first):
    with SecondSite(first, settings=PATIENT) as site:
        yield site


def assert_follows(site, user):
    layer = random_bytes(1000)
    assert site.registry(user).pull_image(push(user, site, layer), "latest")[1] == [layer]


def test_docker_and_podman_show_the_first_site(first, site, user, request):
    folder = pathlib.Path(tempfile.mkdtemp(prefix="packhouse-site-", dir="/var/tmp"))
    request.addfinalizer(lambda: shutil.rmtree(folder, ignore_errors=True))
    docker = Dockerd(folder)
    request.addfinalizer(docker.stop)
    registry, message = f"127.0.0.1:{site.port}", f"read-only site frankfurt.*{ADDRESS}:{first.port}"
    image = f"{registry}/{user.login}/new:1"
    run("tar", "-C", "/etc", "-cf", folder / "layer.tar", "hostname")
    site.catch_up()
    docker("login", "-u", user.login, "-p", user.token, registry)
    docker("import", folder / "layer.tar", image)
    with pytest.raises(Failed, match=message) as failure:
        docker("push", image)
    assert "Retrying" not in failure.value.output
    podman = ["podman", "--root", folder / "root", "--runroot", folder / "run", "--storage-driver", "vfs",
              "--cgroup-manager", "cgroupfs", "--events-backend", "none"]
    run(*podman, "import", folder / "layer.tar", image)
    with pytest.raises(Failed, match=message) as failure:
        run(*podman, "push", "--tls-verify=false", "--creds", user.credentials, image)
    assert "retrying" not in failure.value.output


def test_pulls_use_the_first_site_only_while_the_standby_is_down(site, user):
    name = push(user, site, random_bytes(1000))

    def sources():
        """Whether the standby has answered, for enough connections to reach every worker."""
        responses = [ok(site.registry(user).manifest(name, "latest"), 200) for _ in range(20)]
        return {"X-Packhouse-Standby-Lag" in response.headers for response in responses}

    first_server(site).control("stop")
    wait_for("the gateway still uses the standby", lambda: sources() == {False})
    site.up()
    wait_for("the gateway does not return to the standby", lambda: sources() == {True})
    with site.link.delayed():
        assert sources() == {True}


def test_hundred_images_are_served_without_the_first_site(first, site, user):
    assert_independent(first, site, user, 100)
    first.up()
    assert_follows(site, user)


def test_standby_follows_a_higher_max_connections(first, site, user):
    server = first_server(first)
    server.sql("ALTER SYSTEM SET max_connections = 600")
    first.stop()
    first.up()
    wait_for("the standby has not noticed", lambda: "recovery has paused" in site.log("postgres"))
    assert "raise max_connections" in site.up()
    assert_follows(site, user)


def test_standby_is_rebuilt_after_a_new_invitation(first, site, user):
    site.stop()
    shutil.rmtree(site.dir / "data/postgres")
    with pytest.raises(Failed, match="--again --site frankfurt"):
        site.packhouse("join", invite(first, "--again"), *site.options)
    invitation = invite(first, "--again", "--site", "frankfurt")
    assert "copying the database" in site.packhouse("join", invitation, *site.options)
    assert_follows(site, user)


def test_host_that_leaves_cannot_replicate(first, site):
    site.packhouse("leave")
    assert first_server(first).sql("SELECT count(*) FROM pg_roles WHERE rolreplication AND rolcanlogin"
                                   " AND NOT rolsuper") == "0"


def test_typos_in_join_can_be_corrected(first, store, request):
    folder = pathlib.Path(tempfile.mkdtemp(prefix="packhouse-site-", dir="/var/tmp"))
    request.addfinalizer(lambda: shutil.rmtree(folder, ignore_errors=True))
    folder.chmod(0o755)
    packhouse = [ROOT / "deploy/packhouse", "--dir", folder / "registry"]
    join = [*packhouse, "join", invite(first, "--site", "paris"), "--name", "paris-1", "--address", ADDRESS,
            "--build-dir", first.build_dir, "--no-build", "--no-install"]
    for options, message in ((["--disk", folder], "omit --disk"),
                             (["--set", "site.primary_url=registry.example.org"], "the settings are invalid"),
                             (["--set", f"bucket.url=s3://{store.bucket}-typo/x"], "the test of the bucket failed")):
        with pytest.raises(Failed, match=message) as failure:
            run(*join, *options)
        assert "has joined" not in failure.value.output

    # The port is in use, so the host joins but does not start.
    with pytest.raises(Failed, match="(?s)has joined.*--set KEY=VALUE to correct"):
        run(*join, "--port", first.port)
    for command in (["status"], ["site", "list"]):
        with pytest.raises(Failed, match="`packhouse up` to finish the first start"):
            run(*packhouse, *command)
    assert "has left the registry" in run(*packhouse, "leave", "--yes")


def test_external_postgresql_needs_the_operators_standby(first, user):
    own = first.ports()["postgres"]
    url, link, port = first.env["PACKHOUSE_DATABASE_URL"], Link(("127.0.0.1", own)), free_ports(1)
    configure(first, {"database.url": url.replace(f"127.0.0.1:{own}", f"{ADDRESS}:{link.server_address[1]}")})
    with pytest.raises(Failed, match="create a standby of it here"):
        SecondSite(first)
    standby, layer = first_server(first).standby(port), random_bytes(1000)
    user.registry().push_image(f"{user.login}/app", "external", [layer])
    try:
        with SecondSite(first, settings={"database.standby_url": url.replace(f":{own}/", f":{port}/")}) as site:
            assert set(site.pids()) == {"gateway-1"}
            wait_for("the standby lags", lambda: site.registry(user).manifest(f"{user.login}/app", "external").ok)
            assert site.registry(user).pull_image(f"{user.login}/app", "external")[1] == [layer]

            # A forced promotion after pg_ctl's stops the running first site, which has the same bucket.
            standby.control("promote")
            with pytest.raises(Failed, match="primary PostgreSQL server responds"):
                site.packhouse("promote", "--yes")
            site.packhouse("promote", "--yes", "--force", "--storage", 1)
            site.registry(user).push_image(f"{user.login}/app", "promoted", [layer, random_bytes(1000)])
            wait_for("the first site has not noticed", lambda: first.query("SELECT behind FROM cluster") == [(True,)])
    finally:
        standby.control("stop")
