"""Replica placement, scaling and the loss of a node, on a cluster with at least three nodes."""

import collections
import concurrent.futures
import contextlib
import json
import random
import threading
import time

import pytest
import requests

from harness import places
from harness.registry import Registry, ok
from harness.run import wait_for
from manual import Operator
from release import CHART, PATIENCE, Load, Release, attempt, call, required
from test_standby import wait_for_fallback_key, wait_for_replay
from test_upgrades import DATABASE, ServiceCluster, image_values, released_chart

REQUESTS = {"resources": {"requests": {"cpu": "20m"}}}
VOLUME = {**REQUESTS, "size": "1Gi"}


def values_with(**storage):
    """Without the gateways' cache, every pull reads from a storage daemon."""
    return {"gateway": {**REQUESTS, "workers": 1}, "keeper": REQUESTS, "storage": {**VOLUME, **storage},
            "database": {"embedded": VOLUME, "standby": {"enabled": True}}, "backup": {**VOLUME, "enabled": True},
            "settings": {"gateway.cache_size": 0, "keeper.reconcile_rate": 10000, "keeper.reconcile_tasks": 16}}


def usable_nodes():
    return [node["metadata"]["name"] for node in json.loads(call("kubectl", "get", "nodes", "-o", "json"))["items"]
            if not node["spec"].get("taints")]


@pytest.fixture(scope="module", autouse=True)
def three_nodes():
    if len(usable_nodes()) < 3:
        pytest.skip("the cluster has fewer than three nodes without taints")


def nodes_of(release, component):
    pods = release.get("pods", "-l", f"app.kubernetes.io/component={component}")["items"]
    return {pod["metadata"]["name"]: pod["spec"].get("nodeName") for pod in pods}


def partitions_sharing_a_node(release):
    """Compares the cluster map with what Kubernetes says about the pods."""
    nodes = nodes_of(release, "storage")
    names = json.loads(release.query("SELECT json_object_agg(id, name) FROM node"))
    table = places.decode(bytes.fromhex(
        release.query("SELECT encode(parts, 'hex') FROM cluster_map ORDER BY epoch DESC LIMIT 1")))
    return sum(len({nodes[names[str(member)]] for member in row[:3]}) < 3 for row in table)


def wait_for_rebalancing(release, daemons):
    def finished():
        report = json.loads(release.metadb("nodes", "--json"))
        return report["places_to_copy"] + report["moves"]["under_way"] == 0 and daemons == sum(
            node["places"] > 0 for node in report["nodes"])

    wait_for("the rebalancing did not finish", finished, PATIENCE)


@contextlib.contextmanager
def powered_off(release, node):
    """Begins when Kubernetes has noticed the loss."""
    def has_ready_pods():
        pods = release.get("pods", f"--field-selector=spec.nodeName={node}")["items"]
        return any((condition["type"], condition["status"]) == ("Ready", "True")
                   for pod in pods for condition in pod["status"]["conditions"])

    call(required("PACKHOUSE_NODE_COMMAND"), "off", node)
    try:
        wait_for(f"the pods of {node} are still ready", lambda: not has_ready_pods())
        time.sleep(5)  # nothing reports when kube-proxy has removed them from the Services
        yield
    finally:
        call(required("PACKHOUSE_NODE_COMMAND"), "on", node)
        wait_for(f"{node} did not return", lambda: node in usable_nodes())


class Client(Registry):
    def call(self, method, path, **options):
        """A connection attempt that was routed to a deleted pod would otherwise outlast the outage."""
        return super().call(method, path, timeout=(3, PATIENCE), **options)


class Images:
    """Private images, which this machine pulls through the Service without retrying."""

    def __init__(self, release, count=100):
        cluster, generator = ServiceCluster(release), random.Random(1)
        ok(cluster.admin("POST", "admin/users", {"login": "nodes"}), 201)
        self.account = cluster.url(), "nodes", cluster.new_token("nodes", ["write:packages"])
        self.layers = {str(number): [generator.randbytes(100_000)] for number in range(count)}
        for tag, layers in self.layers.items():
            Client(*self.account).push_image("nodes/app", tag, layers)
        wait_for_replay(release, "last")
        wait_for_fallback_key(release)

    def pull(self, *tags):
        for tag in tags or self.layers:
            assert Client(*self.account).pull_image("nodes/app", tag)[1] == self.layers[tag]

    @contextlib.contextmanager
    def pulling(self):
        """Yields a growing list of the pulls that failed, each with its start, its end and its error."""
        failures, stop = [], threading.Event()

        def loop():
            tags = collections.deque(self.layers)
            while not stop.wait(0.2):
                start = time.monotonic()
                try:
                    self.pull(tags[0])
                except (AssertionError, requests.RequestException) as error:
                    failures.append((start, time.monotonic(), error))
                tags.rotate()

        with concurrent.futures.ThreadPoolExecutor() as threads:
            future = threads.submit(loop)
            try:
                yield failures
            finally:
                stop.set()
            future.result()


class TestScaling:
    """The tests follow one another on one release."""

    TAGS = tuple(f"image-{number}" for number in range(30))

    @pytest.fixture(scope="class", name="operator")
    def installed(self, tmp_path_factory):
        operator = Operator(tmp_path_factory.mktemp("operator"))
        try:
            operator.install(values_with(replicas=3))
            operator.release.push_images(*self.TAGS)
            yield operator
        finally:
            operator.release.remove()

    def test_backups_avoid_the_node_of_the_database(self, operator):
        [node] = nodes_of(operator.release, "backup-tools").values()
        assert node != nodes_of(operator.release, "database")[DATABASE]

    def test_six_daemons_keep_replicas_on_different_nodes(self, operator):
        with Load(operator.release):
            operator.install(values_with(replicas=6))
            wait_for_rebalancing(operator.release, 6)
        assert partitions_sharing_a_node(operator.release) == 0

    def test_rollback_and_upgrade_to_three_daemons_are_refused(self, operator):
        release = operator.release
        before = release.pods()
        for command in (["upgrade", "packhouse", CHART, "--reuse-values", "--set=storage.replicas=3"],
                        ["rollback", "packhouse", 1]):
            assert attempt("helm", *command, "-n", release.namespace, "--wait").returncode != 0
            assert "nodes remove packhouse-storage-3 packhouse-storage-4 packhouse-storage-5" in release.kubectl(
                "logs", "job/packhouse-preflight", "--all-containers")
        call("helm", "rollback", "packhouse", 2, "-n", release.namespace, "--wait")
        assert release.pods() == before

    def test_every_image_can_be_pulled_with_any_node_off(self, operator, restarts):
        required("PACKHOUSE_NODE_COMMAND")
        images = Images(operator.release)
        for node in sorted(set(nodes_of(operator.release, "storage").values())):
            with powered_off(operator.release, node):
                images.pull()
            operator.release.await_ready()
        restarts.take()

    def test_returning_to_three_daemons_fails_no_request(self, operator):
        operator.write_values(values_with(replicas=3))
        with Load(operator.release):
            operator.follow("Storage volumes")
        assert len(operator.release.claims()) == 3
        operator.release.pull_images(*self.TAGS)


def test_service_prefers_the_gateway_on_the_node_of_the_client():
    """kube-proxy follows these hints. A version that lacks them must still accept the values."""
    release = Release()
    try:
        release.upgrade(service__trafficDistribution="PreferSameNode", backup__enabled="false")
        if int(json.loads(call("kubectl", "get", "--raw", "/version"))["minor"].rstrip("+")) < 34:
            assert "trafficDistribution" not in release.get("service", "packhouse-gateway")["spec"]
            return

        def hinted_nodes():
            slices = release.get("endpointslices", "-l", "kubernetes.io/service-name=packhouse-gateway")["items"]
            return {node["name"] for one in slices for endpoint in one["endpoints"] or []
                    for node in endpoint.get("hints", {}).get("forNodes", [])}

        wait_for("the endpoints have no hints", lambda: hinted_nodes() == set(nodes_of(release, "gateway").values()))
        release.push_images("local")
    finally:
        release.remove()


def test_upgrade_from_the_released_chart_keeps_six_daemons_and_their_separation(tmp_path):
    old, new = image_values("PACKHOUSE_RELEASED_IMAGE"), image_values("PACKHOUSE_SECOND_IMAGE")
    release = Release()
    release.values.update({**old, "storage.replicas": 6, "backup.enabled": "false"})
    try:
        call(*release.helm(chart=released_chart(tmp_path)))
        release.await_ready()
        release.push_images(*TestScaling.TAGS)
        release.values.update(new)
        assert attempt(*release.helm("--set=storage.replicas=5")).returncode != 0
        assert "nodes remove packhouse-storage-5" in release.kubectl("logs", "job/packhouse-preflight", "-c", "daemons")
        with Load(release):
            release.upgrade()
            wait_for_rebalancing(release, 6)
        assert partitions_sharing_a_node(release) == 0
        release.pull_images(*TestScaling.TAGS)
    finally:
        release.remove()


@pytest.mark.parametrize("replicas, spread", [(3, "required"), (6, "preferred")])
def test_node_of_the_database_is_lost_permanently(tmp_path, replicas, spread):
    """On three nodes, `required` leaves the new storage pod without a node."""
    required("PACKHOUSE_NODE_COMMAND")
    operator = Operator(tmp_path)
    release = operator.release
    remove, list_pods, _, restore = operator.blocks("Losing a node")
    try:
        operator.install(values_with(replicas=replicas, spread=spread))
        images, node = Images(release), nodes_of(release, "database")[DATABASE]
        lost = [DATABASE, *(pod for pod, place in nodes_of(release, "storage").items() if place == node)]
        with powered_off(release, node), images.pulling() as failures:
            refusal = attempt(CHART / "restore", "-n", release.namespace, "--adopt")
            assert refusal.returncode != 0 and f"kubectl delete node {node}" in refusal.stdout, refusal.stdout
            operator.run(remove.replace("node-2", node))
            wait_for("the lost claims are not listed",
                     lambda: all(f"data-{pod}" in operator.run(list_pods) for pod in lost))
            print(operator.run(list_pods))
            operator.replace_volumes(*lost)
            release.kubectl("rollout", "status", "statefulset/packhouse-database", f"--timeout={PATIENCE}s")
            images.pull()
            assert not failures
            print(operator.run(restore))
            images.pull()
            release.push_images("recovered")
        print(f"pulls paused for {failures[-1][1] - failures[0][0]:.0f} seconds")
        release.await_ready()
        wait_for_replay(release, "cloned")
    finally:
        release.remove()
