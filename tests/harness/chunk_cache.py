"""A cluster whose gateway reads over the network, and observations of that gateway's chunk cache."""

import contextlib

from .registry import ok, random_bytes

MIB = 1 << 20
SIZE = 64 * MIB
SETTINGS = {"storage.local_reads": "off", "storage.segment_size": "16M", "gateway.cache_size": SIZE}


class CachedBlobs:
    """Pushes and pulls the blobs of one new user."""

    def __init__(self, cluster):
        self.cluster, self.user = cluster, cluster.new_user()
        self.name = f"{self.user.login}/app"
        self.directory = cluster.dir / "cache/gateway-1"
        self.contents = {}

    def push(self, size):
        data = random_bytes(size)
        digest = self.user.registry().push_blob(self.name, data)
        self.contents[digest] = data
        return digest

    def pull(self, digest):
        """Uses a new connection, so that either worker may serve it."""
        same = ok(self.user.registry().blob(self.name, digest), 200).content == self.contents[digest]
        assert same

    def sent_by_daemons(self):
        return sum(self.cluster.metrics(f"storage-{number + 1}")["packhouse_storage_read_bytes_total"]
                   for number in range(self.cluster.storage))

    def fetched_by_pull(self, digest):
        """The bytes that the storage daemons send for one pull."""
        before = self.sent_by_daemons()
        self.pull(digest)
        return self.sent_by_daemons() - before

    def metric(self, name):
        return self.cluster.metrics()[f"packhouse_gateway_cache_{name}"]

    def files(self):
        """{path: contents} of the cache files."""
        found = {}
        for path in self.directory.glob("*.chunk"):
            with contextlib.suppress(FileNotFoundError):  # it was evicted meanwhile
                found[path] = path.read_bytes()
        return found
