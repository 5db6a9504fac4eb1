"""skopeo, podman, containerd and dockerd pull through a cache, by its name and as a mirror of other registries."""

import json
import os
import socket

import pytest
import requests

from harness.client import new_shell  # noqa: F401
from harness.containerd import Containerd
from harness.delay import DAY, DelayingCache
from harness.dockerd import Dockerd
from harness.people import Person
from harness.registry import digest_of, ok
from harness.run import Failed, run, wait_for
from harness.upstream import Cache

# A client that cannot use its mirror falls back to the real registry.
pytestmark = pytest.mark.skipif(os.getuid() != 0 or [name for _, name in socket.if_nameindex()] != ["lo"],
                                reason="needs root, and a network namespace that has only loopback")
PLATFORM = "linux/arm64"


@pytest.fixture(scope="module")
def cluster(start_cluster):
    """Not shared, because a mirror changes how the whole registry treats `ns`."""
    return start_cluster(storage=1, gateways=2, workers=1, settings={"gateway.remote_networks": "127.0.0.1"})


@pytest.fixture(scope="module")
def containerd(work):
    daemon = Containerd(work / "containerd")
    yield daemon
    daemon.stop()


@pytest.fixture(scope="module")
def dockerd(cluster, work):
    (work / "mirror-docker").mkdir()
    daemon = Dockerd(work / "mirror-docker", {"registry-mirrors": ["https://" + server_name(cluster)]})
    yield daemon
    daemon.stop()


@pytest.fixture
def podman(work, tmp_path):
    (tmp_path / "registries.conf").touch()
    (tmp_path / "auth.json").write_text("{}", encoding="ascii")

    def call(*arguments):
        return run("podman", "--root", work / "mirror", "--runroot", work / "run", "--storage-driver", "vfs",
                   "--cgroup-manager", "cgroupfs", "--events-backend", "none", *arguments,
                   env={**os.environ, "CONTAINERS_REGISTRIES_CONF": str(tmp_path / "registries.conf"),
                        "REGISTRY_AUTH_FILE": str(tmp_path / "auth.json")})
    return call


def address(cluster, gateway=1):
    return cluster.url(gateway).removeprefix("https://")


def server_name(cluster):
    return "127.0.0.1:" + address(cluster, 2).split(":")[1]


def set_mirror(cluster, host, organization, **fields):
    """Adds a mirror, and waits until the only worker of each gateway knows it."""
    def is_refused(port, ns):
        return "is not a mirror of" in requests.get(
            f"http://127.0.0.1:{port}/v2/probe/manifests/v1", params={"ns": ns}, timeout=300).text

    ok(cluster.admin("PUT", f"admin/mirrors/{host}", {"organization": organization, **fields}), 200)
    # A worker that knows no mirror at all refuses nothing.
    wait_for("a gateway does not know the mirror", lambda: all(
        is_refused(port, "unknown.example") and not is_refused(port, host)
        for port in range(cluster.port, cluster.port + cluster.gateways)))


def hosts_directory(directory, url, token=None, fallback=False):
    """Without `fallback`, a URL that has no images takes the place of the original registry."""
    (directory / "_default").mkdir(exist_ok=True)
    (directory / "_default/hosts.toml").write_text(
        ("" if fallback else f'server = "{url}/api/v3/absent"\n')
        + f'[host."{url}"]\n  capabilities = ["pull", "resolve"]\n'
        + (f'  header = {{authorization = "Bearer {token}"}}\n' if token else ""), encoding="ascii")
    return directory


def assert_only_platform_fetched(upstream, index):
    other, wanted = index.children
    assert upstream.count("GET", wanted.layer_digests[0]) == 1
    assert [upstream.count(None, digest) for digest in (other.digest, *other.layer_digests)] == [0, 0]


@pytest.mark.parametrize("media", ["oci", "docker"])
def test_pull_by_the_name_of_the_cache(cluster, upstream, skopeo, podman, containerd, dockerd, tmp_path, media):
    cache = Cache(cluster, upstream, max_age=0)
    owner, prefix = cache.owner, f"{address(cluster)}/{cache.org}"
    credentials = f"{owner.login}:{owner.token}"
    dockerd("login", "-u", owner.login, "-p", owner.token, address(cluster))

    def pull_with_podman(name):
        podman("pull", "--tls-verify=false", "--creds", credentials, "--platform", PLATFORM, name)
        digests = podman("inspect", "--format", "{{.RepoDigests}}", name)
        podman("rmi", name)
        return digests

    def pull_with_docker(name):
        output = dockerd("pull", "--platform", PLATFORM, name)
        dockerd("rmi", name)
        return output

    def copy_with_skopeo(name):
        skopeo("copy", "--all", "--src-tls-verify=false", "--src-creds", credentials, "docker://" + name,
               f"dir:{tmp_path}/copy")
        return digest_of((tmp_path / "copy/manifest.json").read_bytes())

    clients = {"podman": pull_with_podman, "docker": pull_with_docker, "skopeo": copy_with_skopeo,
               "ctr": lambda name: containerd.pull(name, *containerd.use_https(address(cluster)),
                                                   "--user", credentials, "--platform", PLATFORM)}
    indexes = {client: upstream.put_index(client, "v1", media=media, layers=(300_000,)) for client in clients}
    for client, pull in clients.items():
        assert indexes[client].digest in pull(f"{prefix}/{client}:v1"), client
        if client != "skopeo":
            assert_only_platform_fetched(upstream, indexes[client])
    upstream.stop()
    for client, pull in clients.items():
        assert indexes[client].digest in pull(f"{prefix}/{client}:v1"), client


def test_podman_and_dockerd_use_a_mirror_of_docker_hub(cluster, upstream, podman, dockerd, tmp_path):
    cache = Cache(cluster, upstream, visibility="public", max_age=0)
    set_mirror(cluster, "docker.io", cache.org, server_name=server_name(cluster))
    (tmp_path / "registries.conf").write_text(
        f'[[registry]]\nlocation = "docker.io"\n'
        f'mirror = [{{location = "{address(cluster)}/{cache.org}", insecure = true}}]\n', encoding="ascii")
    (dockerd.folder / "config").mkdir(exist_ok=True)
    (dockerd.folder / "config/config.json").write_text(json.dumps({"auths": {"https://index.docker.io/v1/": {
        "auth": "aHViOnBhc3N3b3Jk"}}}), encoding="ascii")  # hub:password
    indexes = [upstream.put_index("library/app", tag) for tag in ("podman", "docker")]
    for _ in ("miss", "upstream is down"):
        podman("pull", "--platform", PLATFORM, "docker.io/library/app:podman")
        assert indexes[0].digest in podman("inspect", "--format", "{{.RepoDigests}}", "docker.io/library/app:podman")
        assert indexes[1].digest in dockerd("pull", "--platform", PLATFORM, "app:docker")
        podman("rmi", "--all")
        dockerd("rmi", "app:docker")
        upstream.stop()
    # dockerd sends its login only after a challenge.
    lines = [line for line in cluster.log("gateway-2").splitlines() if "agent=\"docker/" in line]
    assert lines and not [line for line in lines if "status=401" in line or "path=/token" in line]


def test_containerd_uses_one_file_for_all_mirrors(cluster, upstream, containerd, tmp_path):
    hub, kubernetes = Cache(cluster, upstream, visibility="public"), Cache(cluster, upstream, visibility="internal")
    private, user = Cache(cluster, upstream, max_age=0), Person(cluster)
    user.registry().push_image(f"{user.login}/copied", "v1", [b"local"])
    images = {"docker.io/library/app:v1": upstream.put_index("library/app", "v1"),
              "registry.k8s.io/pause:v1": upstream.put_index("pause", "v1"),
              f"ghcr.io/{user.login}/app:v1": upstream.put_index(f"{user.login}/app", "v1")}
    for host, cache in (("docker.io", hub), ("registry.k8s.io", kubernetes)):
        ok(cluster.admin("PUT", f"admin/mirrors/{host}", {"organization": cache.org}), 200)
    ok(cluster.admin("PUT", "admin/mirrors/old.example", {"organization": None}), 200)
    set_mirror(cluster, "ghcr.io", private.org)

    def pull(name, *options, token=None, url=cluster.url()):
        return containerd.pull(name, "--hosts-dir", hosts_directory(tmp_path, url, token), "--platform", PLATFORM,
                               *options)

    public_name, internal_name, private_name = images
    assert pull(public_name) == images[public_name].digest
    for name in (internal_name, private_name):
        with pytest.raises(Failed):
            pull(name)
    assert pull(internal_name, "--user", f"{user.login}:{user.token}") == images[internal_name].digest
    assert pull(private_name, token=private.owner.token) == images[private_name].digest
    for index in images.values():
        assert_only_platform_fetched(upstream, index)
    upstream.stop()
    assert pull(private_name, token=private.owner.token) == images[private_name].digest

    # After a 401, containerd sends an anonymous token in addition to the configured one. nginx rejects two
    # Authorization headers with 400, so only a direct request gets the gateway's explanation.
    revoked = Person(cluster)
    ok(cluster.anonymous().call("POST", "/api/v3/credentials/revoke", json={"credentials": [revoked.token]}), 202)
    for token in (revoked.token, user.token[:-1]):
        with pytest.raises(Failed, match="server message: invalid_token"):
            pull(public_name, token=token, url=f"http://127.0.0.1:{cluster.port}")

    def fetch_local(host):
        return containerd("content", "fetch", "--hosts-dir", hosts_directory(tmp_path, cluster.url(), user.token),
                          f"{host}/{user.login}/copied:v1")

    fetch_local("old.example")
    with pytest.raises(Failed):
        fetch_local("unknown.example")


def test_policy_holds_only_for_clients_without_fallback(cluster, upstream, podman, containerd, tmp_path):
    cache, origin = Cache(cluster, upstream), upstream.address
    owner, refused = cache.owner, f"{origin}/refused:v1"
    for name in ("refused", "allowed"):
        upstream.put_image(name, "v1")
    owner.do("PUT", f"orgs/{cache.org}/policy", {
        "mode": "enforce", "packages": ["refused"], "workflows": [{"repository": "linked"}]})
    set_mirror(cluster, origin, cache.org)
    podman("login", "--tls-verify=false", "-u", owner.login, "-p", owner.token, address(cluster))
    hosts = hosts_directory(tmp_path, cluster.url(), owner.token, fallback=True) / "_default/hosts.toml"
    mirror = hosts.read_text(encoding="ascii")
    location = f'location = "{address(cluster)}/{cache.org}"'

    def with_podman(name):
        podman("pull", name)
        podman("rmi", name)

    def with_containerd(name):
        containerd.pull(name, "--hosts-dir", tmp_path)

    for pull, path, fallback, strict in (
            (with_podman, tmp_path / "registries.conf",
             f'[[registry]]\nlocation = "{origin}"\ninsecure = true\nmirror = [{{{location}, insecure = true}}]\n',
             f'[[registry]]\nprefix = "{origin}"\n{location}\ninsecure = true\n'),
            (with_containerd, hosts, mirror, f'server = "{cluster.url()}"\n{mirror}')):
        path.write_text(strict, encoding="ascii")
        pull(f"{origin}/allowed:v1")
        with pytest.raises(Failed, match="refused by the policy"):
            pull(refused)
        path.write_text(fallback, encoding="ascii")
        pull(refused)


class Incident:
    """Upstream's `latest` moves to a bad image. Podman and containerd pull as two users, through both gateways."""

    def __init__(self, cluster, upstream, podman, containerd, **options):
        self.cache = DelayingCache(cluster, upstream, visibility="internal", prune=True, **options)
        self.podman, self.containerd, self.users = podman, containerd, (Person(cluster), Person(cluster))
        self.hosts = [f"localhost:{cluster.port + number}" for number in range(2)]
        self.good = upstream.put_index("app", "latest")
        self.expect(":latest", self.good)
        self.bad = upstream.put_index("app", "latest")

    def with_podman(self, name):
        user = self.users[0]
        self.podman("pull", "--tls-verify=false", "--creds", f"{user.login}:{user.token}", "--platform", PLATFORM, name)
        digests = self.podman("inspect", "--format", "{{.RepoDigests}}", name)
        self.podman("rmi", "--all")
        return digests

    def with_containerd(self, name, platform=PLATFORM):
        credentials = f"{self.users[1].login}:{self.users[1].token}"
        return self.containerd.pull(name, "--plain-http", "--user", credentials, "--platform", platform)

    def pulls(self, reference):
        return [(pull, f"{host}/{self.cache.org}/app{reference}")
                for host in self.hosts for pull in (self.with_podman, self.with_containerd)]

    def expect(self, reference, image):
        for pull, name in self.pulls(reference):
            assert image.digest in pull(name)

    def expect_refusal(self, reference):
        for pull, name in self.pulls(reference):
            # containerd shows the reason for a refused HEAD only since July 2026.
            with pytest.raises(Failed, match="steals secrets" + "|403 Forbidden" * (pull == self.with_containerd)):
                pull(name)


def test_delay_keeps_a_bad_image_from_all_clients(cluster, upstream, podman, containerd):
    incident = Incident(cluster, upstream, podman, containerd, delay="3d")
    cache, good, bad = incident.cache, incident.good, incident.bad
    incident.expect(":latest", good)
    cache.pass_time(DAY // 8)
    cache.withdraw(bad)
    incident.expect(":latest", good)
    fixed = upstream.put_index("app", "latest")
    assert cache.served() == good.digest
    cache.withdraw(good.children[0])
    with pytest.raises(Failed, match="holds the tag latest on an earlier image"):
        incident.with_containerd(f"{incident.hosts[0]}/{cache.org}/app:latest", "linux/amd64")
    cache.pass_time(3 * DAY - DAY // 8)  # the bad image would be due now
    incident.expect(":latest", good)
    cache.pass_time(DAY // 8)
    incident.expect(":latest", fixed)
    assert upstream.count("GET", "|".join(image.digest for image in (bad, *bad.children))) == 0


def test_one_command_stops_a_bad_image_and_lists_its_pullers(cluster, upstream, podman, containerd, packhouse):
    incident = Incident(cluster, upstream, podman, containerd)
    cache, bad, unseen = incident.cache, incident.bad, upstream.put_index("app", "0.69.5")
    incident.expect(":latest", bad)
    packhouse("login", f"http://127.0.0.1:{cluster.port}", stdin=cache.owner.token)
    assert cache.candidates() == [(bad.digest, "current"), (incident.good.digest, "former")]
    images = bad.digest, unseen.digest, "--owner", cache.org
    wait_for("the pulls are not recorded", lambda: all(
        user.login in packhouse("block", "show", *images) for user in incident.users))
    output = packhouse("block", "add", *images, "--reason", "steals secrets", "--yes")
    assert all(user.login in output for user in incident.users)
    for reference in ":latest", f"@{bad.digest}", f"@{bad.children[1].digest}", ":0.69.5":
        incident.expect_refusal(reference)
    incident.expect_refusal(f"@{unseen.children[0].digest}")
    fetched = [request.path for request in upstream.seen("GET", f"{unseen.digest}|/0[.]69[.]5$")]
    assert fetched == [f"/v2/app/manifests/{unseen.digest}"]
    assert upstream.count("GET", "|".join(image.digest for image in unseen.children)) == 0
    packhouse("tag", "rollback", f"{cache.org}/app:latest", "--yes")
    incident.expect(":latest", incident.good)
    cache.withdraw(bad)
    assert cache.served() == incident.good.digest
    ok(cache.get(bad.digest), 403)
