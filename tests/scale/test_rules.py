"""Retention rules on 100,000 packages with a million versions: a complete preview, then a keeper run during pushes.

The test prints timings, including those of the longest statements. It asserts the average number of database pages
per statement, and that the deletions match the preview. PACKHOUSE_TEST_PACKAGES sets the number of packages.
"""

import json
import os
import signal
import statistics
import subprocess
import time

import pytest

from harness.registry import ok

from .world import populate

PACKAGES = int(os.environ.get("PACKHOUSE_TEST_PACKAGES", "100000"))
SECONDS = "3"  # of pushes that are measured together
PAUSE = 25  # seconds between two pairs of such: the keeper yields to pushes, and would take hours beside them
PAGES = 20000
# Some of the oldest versions of the large packages, and in one of them the version that half of the others are about.
# Not by time: the keeper comes later than the preview.
RULES = {"rules": [{"name": "some", "tags": ["v1?", "v1??", "v1?-*", "v1??-*"], "keep": {"newest": 0}}]}
FIRST = {"rules": [{"name": "first", "tags": ["v1"], "keep": {"newest": 0}}]}
ROUND_IS_OVER = "SELECT account_id IS NULL AND began_at > '-infinity' FROM retention_place"
LONGEST = """SELECT max_exec_time, mean_exec_time, (shared_blks_hit + shared_blks_read) / calls, calls, query
    FROM pg_stat_statements WHERE dbid <> (SELECT oid FROM pg_database WHERE datname = current_database())
    AND query NOT LIKE 'COPY%' ORDER BY 1 DESC"""


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, replicas=1, gateways=1, workers=1)
    made.database(superuser=True).cursor().execute(
        "ALTER SYSTEM SET shared_preload_libraries = 'pg_stat_statements'")
    made.stop()
    made.up()
    return made


class Statements:
    """The statements of one part of the test, reported at its end."""

    def __init__(self, cluster, what):
        self.what = what
        self.cursor = cluster.database(superuser=True).cursor()
        self.cursor.execute("CREATE EXTENSION IF NOT EXISTS pg_stat_statements")

    def __enter__(self):
        self.cursor.execute("SELECT pg_stat_statements_reset()")
        self.begin = time.monotonic()

    def __exit__(self, *_):
        self.cursor.execute(LONGEST)
        found = self.cursor.fetchall()
        print(f"\n{self.what}: {time.monotonic() - self.begin:.0f} s; the longest statements:")
        for longest, mean, pages, calls, query in found[:12]:
            print(f"{longest:8.1f} ms, {mean:7.2f} on average, {pages:6} pages, {calls:7} times: {query[:100]}")
        assert max(row[2] for row in found) <= PAGES


def preview(ada):
    """How many images and versions would go."""
    images = versions = pages = 0
    wish = dict(RULES)
    while pages == 0 or wish["cursor"] is not None:
        page = ok(ada.ask("POST", "orgs/big/retention/preview", wish), 200).json()
        assert len(page["images"]) == sum(package["deleted"] for package in page["packages"])
        images += len(page["images"])
        versions += sum(package["deleted_versions"] for package in page["packages"])
        wish["cursor"] = page["cursor"]
        pages += 1
    print(f"{images} images and {versions} versions would go, on {pages} pages")
    return images


def push(cluster, user):
    """Four clients push small images for some seconds: how many milliseconds each push took, on average."""
    said = subprocess.run(
        [cluster.build_dir / "tests/bench/packhouse-load", "push-image", "--url", cluster.url(), "--user", user.login,
         "--password", user.token, "--repository", f"{user.login}/beside", "--layers", "1", "--size", "4KiB",
         "--connections", "4", "--seconds", SECONDS], stdout=subprocess.PIPE, text=True, check=True).stdout
    return json.loads(said)["latency_ms"]["mean"]


def slowdown(cluster, user):
    """How many times as long a push takes beside the keeper as right afterwards, while it is stopped. A machine's speed
    drifts by more than is to be measured, so only neighbours are compared."""
    beside = push(cluster, user)
    cluster.kill("metadb", signal.SIGSTOP)
    try:
        return beside / push(cluster, user)
    finally:
        cluster.kill("metadb", signal.SIGCONT)


def follow(cluster, user):
    """The keeper's next round begins now, and not when the keeper before it is taken for dead: slowdowns until its
    end."""
    cluster.query("UPDATE retention_place SET began_at = '-infinity', seen_at = now() - interval '11 minutes'")
    found = []
    while len(found) < 2 or cluster.query(ROUND_IS_OVER) == [(False,)]:
        time.sleep(PAUSE)
        found.append(slowdown(cluster, user))
    return found


def test_retention_at_scale_matches_the_preview(cluster):
    people, _ = populate(cluster, PACKAGES, PACKAGES)
    ada, user = people["ada"], people["eve"].user
    ok(ada.ask("PUT", "orgs/big/packages/container/referrers/retention", FIRST), 200)
    with Statements(cluster, "preview"):
        foreseen = preview(ada)
    ok(ada.ask("PUT", "orgs/big/retention", RULES), 200)
    with Statements(cluster, "rules followed"):
        found = follow(cluster, user)
    low, median, high = statistics.quantiles(found)
    print(f"a push beside the keeper takes {median:.3f} times as long (median of {len(found)} pairs; "
          f"quartiles {low:.3f} and {high:.3f})")
    [[gone]] = cluster.query("SELECT sum((detail ->> 'images')::bigint)::bigint FROM audit "
                             "WHERE action = 'package.retention_run'")
    assert gone == foreseen > 0
