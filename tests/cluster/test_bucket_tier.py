"""Eviction, warming, and what the keeper does when chunks or objects are missing."""

import concurrent.futures
import contextlib
import json

import pytest

from harness.bucket import (bucket_status, configure, count_blobs, object_key, wait_until_cold, wait_until_hot,
                            wait_until_stored, wipe_disks)
from harness.registry import digest_of, ok, random_bytes
from harness.run import wait_for

pytestmark = pytest.mark.asan
TAKES_LONG = True
MIB = 1 << 20


class Site:
    """A cluster in mode `tier` that evicts only the blobs that a test makes old, or that exceed the cache."""

    def __init__(self, cluster, store):
        self.cluster, self.store = cluster, store
        self.user = cluster.new_user()
        self.registry, self.name = self.user.registry(), self.user.login + "/app"

    def push(self, size=1000):
        data = random_bytes(size)
        wait_until_stored(self.cluster, self.registry.push_blob(self.name, data))
        return data

    def push_cold(self, size=1000):
        self.evict(data := self.push(size))
        return data

    def pull(self, data):
        assert ok(self.registry.blob(self.name, digest_of(data)), 200).content == data

    def update_object(self, data, assignments):
        self.cluster.query(f"UPDATE object SET {assignments} WHERE key = %s", self.key(data))

    def age(self, data):
        self.update_object(data, "used_at = now() - interval '31 days'")

    def evict(self, data):
        """Gateways report a pull up to a second later, which makes the blob recent again."""
        wait_for("the blob is not evicted", lambda: self.has(data, "b.cold") or self.age(data))

    def key(self, data):
        return object_key(self.cluster, digest_of(data))

    def has(self, data, condition):
        """The condition is SQL about its blob `b` and its object `o`."""
        return count_blobs(self.cluster, condition, [digest_of(data)]) == 1

    def wait(self, data, condition):
        wait_for(f"the blob does not have {condition}", lambda: self.has(data, condition))

    def requests(self, data):
        return [request.op for request in self.store.seen(key=self.key(data))]

    def metric(self, name):
        return self.cluster.metrics("metadb")[f"packhouse_keeper_{name}_total"]

    def count(self, table):
        return self.cluster.query(f"SELECT count(*) FROM {table}")[0][0]

    def list_now(self):
        self.cluster.query("UPDATE bucket_state SET listed_at = '-infinity'")
        self.cluster.restart("metadb")

    def assert_consistent(self):
        wait_for("repairs remain", lambda: self.count("partition_owes") == 0)
        assert json.loads(self.cluster.metadb("check", "--json"))["clean"]


@pytest.fixture(scope="module")
def shared_site(start_cluster, start_store):
    store = start_store("mock")
    settings = {"keeper.replace_after": "1s", "keeper.reconcile_rate": 5000, "storage.segment_size": "64M",
                **store.settings("tier", cache_size="40M")}
    return Site(start_cluster(storage=1, settings=settings), store)


@pytest.fixture
def site(shared_site):
    yield shared_site
    shared_site.store.heal()


def test_first_eviction_reads_the_object_back_and_a_pull_warms_the_blob(site):
    data, recent = site.push(9 * MIB + 1), site.push()
    site.evict(data)
    assert site.requests(data) == ["put", "get"]
    assert site.has(recent, "NOT b.cold")
    wait_for("the chunks are not purged", lambda: site.count("instance WHERE dead_at IS NOT NULL") == 0)

    site.pull(data)
    wait_until_hot(site.cluster, digest_of(data))
    site.pull(data)
    assert site.requests(data) == ["put", "get", "get", "get"]
    site.evict(data)
    assert site.requests(data)[4:] == ["head"]
    site.assert_consistent()
