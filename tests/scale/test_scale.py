"""No statement of a request or a keeper job reads twice as many pages in a registry that is ten times as large.

Both registries get the same requests. For each request, and for the keeper, the test compares the most expensive
execution of each statement. exceptions.py lists the statements that may grow.
"""

import concurrent.futures
import re
import time

import pytest

from harness.cluster import ROOT
from harness.routes import routes

from . import writes
from .exceptions import EXCEPTIONS
from .meter import FEW_PAGES, KEEPER
from .probe import SETTINGS, Probe
from .reads import read_everything

SIZES = (20_000, 200_000)  # versions in the largest package
STEPS = (writes.start_keeper, writes.count_versions, writes.set_quotas, read_everything, writes.change_versions,
         writes.change_access, writes.send_webhooks, writes.aggregate_downloads, writes.apply_retention,
         writes.apply_policies, writes.restore_and_transfer, writes.delete_everything)
FEW_BACKGROUND_PAGES = 500  # background statements are planned, and meet dead rows in queues, at unpredictable moments
JOBS = {  # the jobs that get work, with their functions
    "gc": ("accounts_collect", "packages_collect", "manifests_collect", "links_collect", "blobs_collect",
           "versions_count", "audit_expire", "tokens_expire"),
    "permission changes": ("rights_changes_prune",), "retention": ("retention_next", "image_versions", "image_delete"),
    "download totals": ("downloads_aggregate",), "usage totals": ("usage_step",), "quota totals": ("quota_step",),
    "pull records": ("pull_records_aggregate",),
    "webhooks": ("hooks_read",), "verdicts": ("trust_run_turn",), "security summaries": ("security_summarize",),
    "problems": ("problem_list", "account_problems")}


def measure(cluster, versions):
    try:
        probe = Probe(cluster, versions)
        for step in STEPS:
            began = time.monotonic()
            step(probe)
            print(f"{versions} versions: {step.__name__} took {time.monotonic() - began:.0f} s", flush=True)
        return probe
    finally:
        cluster.kill("metadb")


@pytest.fixture(scope="module")
def probes(start_cluster):
    clusters = [start_cluster(storage=1, replicas=1, gateways=1, workers=1, settings=SETTINGS) for _ in SIZES]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return list(pool.map(measure, clusters, SIZES))


def growth(small, large):
    """Yields the request, the statement and both page counts wherever they more than double."""
    anywhere = {}
    for statements in small.values():
        for statement, pages in statements.items():
            anywhere[statement] = max(pages, anywhere.get(statement, 0))
    for request, statements in large.items():
        for statement, pages in statements.items():
            # Periodic statements coincide with different requests.
            before = small[request].get(statement, anywhere.get(statement, 0))
            background = request == KEEPER or statement not in small[request]
            if pages > 2 * max(before, FEW_BACKGROUND_PAGES if background else FEW_PAGES):
                yield request, statement, before, pages


def test_only_the_listed_statements_grow(probes):
    used, faults = {}, []
    for request, statement, before, pages in growth(*(probe.meter.pages for probe in probes)):
        allowed = [one for one in EXCEPTIONS if one.allows(request, statement, pages)]
        for one in allowed:
            used[one] = max(used.get(one, ()), (pages, before))
        if not allowed:
            faults.append(f"{before} -> {pages} pages: {request}\n    {statement}")
    print("\nExceptions:")
    for one, (pages, before) in used.items():
        print(f"{before:7} -> {pages:6} pages: {one.reason}")
    faults += [f"no longer needed: {one}" for one in EXCEPTIONS if one not in used]
    if faults:
        pytest.fail("\n".join(faults), pytrace=False)


def test_requests_have_the_same_result_at_both_sizes(probes):
    small, large = probes
    assert [request for request, status in large.statuses.items() if status >= 500] == []
    # The API refuses to sort more than 100,000 versions.
    assert 422 in [status for request, status in large.statuses.items() if re.search("/versions.*sort=size", request)]
    assert [request for request, status in large.statuses.items()
            if status != small.statuses[request] and not re.search(r"/versions.*(sort=|=asc)", request)] == []


def test_routes_and_jobs_are_covered(probes):
    """A route counts if it succeeded for any kind of owner. The web pages are static."""
    succeeded = "\n".join(f"{method} {path}" for method, path in probes[-1].succeeded)
    covered = {}
    for method, path, _ in routes():
        if method != "HEAD" and path.startswith(("/api/", "/v2/", "/token")):
            path = path.removeprefix("/api/v3")
            pattern = re.sub(r"{\w+}", r"[^/\\n]+", path.replace("/v2/{name}", "/v2/.+"))
            route = f"{method} " + re.sub(r"^/(orgs/{org}|users/{username}|user)/", "/OWNER/", path)
            covered[route] = covered.get(route) or bool(re.search(f"^{method} {pattern}$", succeeded, re.M))
    print(f"\n{len(probes[-1].statuses)} requests cover {sum(covered.values())} of {len(covered)} routes. Not covered:",
          *(route for route in covered if not covered[route]), sep="\n  ")
    jobs = re.findall(r'^JOB\("(.+?)"', (ROOT / "metadb/keeper/jobs/job_table.h").read_text(encoding="utf-8"), re.M)
    print("Jobs without a backlog:", ", ".join(job for job in jobs if job not in JOBS))
    for probe in probes:
        assert [name for names in JOBS.values() for name in names if not probe.meter.keeper_calls(name)] == []
    assert sum(covered.values()) > len(covered) / 2
