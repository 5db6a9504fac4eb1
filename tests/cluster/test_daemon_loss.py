"""Storage daemons killed while images are pushed and pulled: one is not noticed, two stop pushes only."""

import os
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
import requests

from harness.image import make_image
from harness.registry import digest_of, random_bytes
from harness.run import Failed, run
from harness.whole import assert_clean, wait_for, wait_for_gateways, wait_until_whole

pytestmark = pytest.mark.slow

DAEMONS = ("storage-1", "storage-2", "storage-3")
MANY = 40


@pytest.mark.basic
@pytest.mark.quick
def test_one_killed_among_pushes_and_pulls(cluster, user):
    old = [random_bytes(3 << 20)]
    old_manifest = user.registry().push_image(f"{user.login}/old", "v1", old)
    started = threading.Semaphore(0)

    def push(number):
        layers = [random_bytes(2 << 20), random_bytes(100_000)]
        registry = user.registry(1 + number % 2)
        started.release()
        manifest = registry.push_image(f"{user.login}/new-{number}", "v1", layers)
        return number, manifest, layers

    def pull(number):
        registry = user.registry(1 + number % 2)
        started.release()
        for _ in range(3):
            assert registry.pull_image(f"{user.login}/old", "v1") == (old_manifest, old)

    with ThreadPoolExecutor(2 * MANY) as pool:
        pushes = [pool.submit(push, number) for number in range(MANY)]
        pulls = [pool.submit(pull, number) for number in range(MANY)]
        for _ in range(MANY):
            assert started.acquire(timeout=120)
        cluster.kill("storage-2")
        for future in pulls:
            future.result(timeout=600)
        pushed = [future.result(timeout=600) for future in pushes]
        pushed.append(push(MANY))  # the others may have ended before that

    # whatever was acknowledged is whole, with one daemon still down
    for number, manifest, layers in pushed:
        assert user.registry().pull_image(f"{user.login}/new-{number}", "v1") == (manifest, layers)
    wait_for("a push that missed a copy leaves no record of what is owed",
             lambda: cluster.query("SELECT count(*) FROM partition_owes")[0][0] > 0)
    wait_for("the keeper's metrics do not show what is owed",
             lambda: cluster.metrics("metadb")["packhouse_keeper_partitions_owing"] > 0)
    back = cluster.query("SELECT now()")[0][0]
    cluster.up()
    wait_for("it is not settled", lambda: requests.get(cluster.private("storage-2") + "/settledz", timeout=120).ok)
    # whoever has copied something has the partition compared once more: that is no debt of before
    assert cluster.query("SELECT part FROM partition_owes o JOIN node n ON n.id = o.node "
                         "WHERE o.urgent AND n.name = 'storage-2' AND o.since < %s", back) == []


@pytest.mark.basic
def test_skopeo_logs_in_pushes_and_pulls_while_a_daemon_is_lost(cluster, user, tmp_path):
    host = f"127.0.0.1:{cluster.port}"
    package = f"docker://{host}/{user.login}/app"

    def skopeo(command, *words):
        return run("skopeo", "--insecure-policy", command, f"--authfile={tmp_path}/auth.json", *words)

    def log_in(login, token):
        skopeo("login", "--tls-verify=false", f"--username={login}", f"--password={token}", host)

    def copy(source, target):
        skopeo("copy", "--preserve-digests", "--src-tls-verify=false", "--dest-tls-verify=false", source, target)

    def blobs(directory):
        return {path.name: digest_of(path.read_bytes()) for path in (tmp_path / directory / "blobs/sha256").iterdir()}

    with pytest.raises(Failed, match="invalid username/password"):
        log_in(user.login, "wrong")
    log_in(user.login, user.token)
    wait_for_gateways(cluster)
    copy(f"oci:{make_image(tmp_path / 'before')}:latest", f"{package}:before")
    cluster.kill("storage-1")
    copy(f"oci:{make_image(tmp_path / 'after')}:latest", f"{package}:after")
    for tag in "before", "after":
        copy(f"{package}:{tag}", f"oci:{tmp_path}/pulled-{tag}:latest")
        assert blobs(f"pulled-{tag}") == blobs(tag)
    stranger = cluster.new_user()
    log_in(stranger.login, stranger.token)
    with pytest.raises(Failed, match="denied"):
        copy(f"{package}:before", f"oci:{tmp_path}/denied:latest")
    cluster.up()


def push_all_copies(cluster, user, name):
    """Pushes, and waits until each member has its copy of everything, and is reached."""
    layers = [random_bytes(3 << 20)]
    manifest = user.registry().push_image(name, "v1", layers)
    wait_for("what is owed is not paid",
             lambda: cluster.query("SELECT count(*) FROM partition_owes WHERE urgent") == [(0,)])
    wait_for_gateways(cluster)
    return manifest, layers


def readiness(cluster):
    return requests.get(cluster.private("gateway-1") + "/readyz", timeout=120)


def test_two_killed(cluster, user):
    name = f"{user.login}/before"
    manifest, layers = push_all_copies(cluster, user, name)
    _, uncached = push_all_copies(cluster, user, f"{name}-unread")
    cluster.kill("storage-1")
    cluster.kill("storage-3")

    # what is there is served by the one that is left: each chunk has three copies
    assert user.registry().pull_image(name, "v1") == (manifest, layers)

    registry, data = user.registry(), random_bytes(1 << 20)
    answer = registry.call("POST", f"/v2/{user.login}/half/blobs/uploads/")
    if answer.status_code == 202:
        answer = registry.finish_upload(answer.headers["Location"], data, digest_of(data))
    assert answer.status_code == 503
    assert int(answer.headers["Retry-After"]) > 0
    assert answer.json()["errors"][0]["code"] == "UNAVAILABLE"
    assert not registry.has_blob(f"{user.login}/half", digest_of(data))

    # a load balancer goes on with what can be pulled, as long as there is something
    wait_for("it is not said what is missing",
             lambda: "reads only: 1 storage daemons are reachable" in readiness(cluster).text)
    assert readiness(cluster).status_code == 200
    cluster.kill("storage-2")
    wait_for("it is not said that none is left", lambda: ": 0 storage daemons are reachable" in readiness(cluster).text)
    assert readiness(cluster).status_code == 200  # a client hears 503 and when to come back, not a closed port
    assert user.registry().call("GET", f"/v2/{name}-unread/blobs/{digest_of(uncached[0])}").status_code == 503

    cluster.up()
    assert user.registry().pull_image(name, "v1") == (manifest, layers)
    user.registry().push_image(f"{user.login}/half", "v1", layers)


class Names:
    """Processes that begin with `prefix` have this /etc/hosts."""

    def __init__(self, path):
        self.path = path
        self.prefix = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', path]

    def point(self, name, *addresses):
        self.path.write_text("".join(f"{address} {name}\n" for address in addresses), encoding="ascii")


@pytest.mark.skipif(os.geteuid(), reason="only root mounts a file")
@pytest.mark.large
def test_keepers_that_share_a_name(cluster, user, tmp_path):
    """Each of them hears every daemon, wherever it is by now, and they share the work."""
    port = cluster.ports()["metadb"]
    names = Names(tmp_path / "hosts")
    names.point("keepers.test", "127.0.0.1")
    with open("/proc/net/if_inet6", encoding="ascii") as file:
        places = [("0.0.0.0", "127.0.0.1"), ("::", "::1") if " lo" in file.read() else ("0.0.0.0", "127.0.0.1")]
    for daemon, (everywhere, here) in zip(DAEMONS, [*places, places[0]]):
        cluster.restart(daemon, names.prefix, flags=[
            f"--keeper.announce=keepers.test:{port}", f"--storage.bind={everywhere}", f"--storage.advertise={here}"])
    environment, command = cluster.command("metadb")
    second = cluster.launch("second", [*environment, *command, f"--keeper.bind=127.0.0.2:{port}",
                                       "--keeper.private=127.0.0.2:0", f"--pidfile={cluster.dir}/run/second"])
    before = {daemon: len(cluster.log(daemon)) for daemon in DAEMONS}
    names.point("keepers.test", "127.0.0.1", "127.0.0.2")

    def heard(address):
        return all(f'msg="connected to a keeper" keeper={address}:{port}' in log for log in logs())

    def logs():
        return [cluster.log(daemon)[begin:] for daemon, begin in before.items()]

    try:
        cluster.restart("metadb")
        wait_for("one of them does not hear all", lambda: heard("127.0.0.1") and heard("127.0.0.2"))
        environment, command = cluster.command("storage-2")
        cluster.kill("storage-2")
        user.registry().push_image(f"{user.login}/two-keepers", "v1", [random_bytes(1 << 20) for _ in range(20)])
        cluster.launch("storage-2", [*names.prefix, *environment, *command])
        wait_until_whole(cluster)
        assert_clean(cluster)
    finally:
        second.terminate()
        assert second.wait(timeout=120) == 0
