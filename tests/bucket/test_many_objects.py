"""Copying and deleting 10,000 blobs costs one request per blob. Run pytest with -s to see the times."""

import concurrent.futures
import time

from harness.bucket import metric_sum, wait_until_stored
from harness.run import wait_for

BLOBS = 10000
AZURITE_BLOBS = 2000  # its deletions become slower as the number of blobs grows
CLIENTS = 4


def test_each_blob_is_copied_and_deleted_with_one_request(start_with_store, real_store):
    def requests(op):
        return metric_sum(cluster, f'packhouse_keeper_bucket_requests_total{{op="{op}"')

    def push(first):
        registry = user.registry()
        for number in range(first, blobs, CLIENTS):
            registry.push_blob(f"{user.login}/app", f"blob {number}".encode())

    blobs = AZURITE_BLOBS if real_store.kind == "azurite" else BLOBS
    cluster = start_with_store("drain", {"keeper.trash_window": 0})
    user = cluster.new_user()
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as clients:
        list(clients.map(push, range(CLIENTS)))
    cluster.restart("metadb", flags=["--bucket.mode=copy"])
    began = time.monotonic()
    wait_until_stored(cluster)
    print(f"\n{real_store.kind}: copied in {time.monotonic() - began:.0f} s")
    assert len(real_store.list("blobs/")) == blobs and blobs <= requests("put") < blobs * 1.01

    began = time.monotonic()
    cluster.query("UPDATE package_blob SET protect_until = now(), review_at = now()")
    wait_for("objects remain", lambda: not cluster.query("SELECT FROM object LIMIT 1"))
    print(f"{real_store.kind}: collected and deleted in {time.monotonic() - began:.0f} s")
    assert list(real_store.list()) == ["packhouse.json"] and blobs <= requests("delete") < blobs * 1.01
    assert requests("head") == 0
