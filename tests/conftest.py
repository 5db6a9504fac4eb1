"""Fixtures of all tests that talk to real clusters: see harness/README.md."""

import collections
import contextlib
import faulthandler
import functools
import gc
import os
import pathlib
import random
import signal
import sys

import pytest

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE))
sys.dont_write_bytecode = not sys.pycache_prefix

from harness import nginx, openapi, shortcuts  # noqa: E402
from harness.bucket import VARIANT, VARIANT_SETTINGS, open_store  # noqa: E402
from harness.chunk_cache import damaging_caches  # noqa: E402
from harness.cluster import DEPLOYED, SHARED_SETTINGS, Cluster  # noqa: E402
from harness.keep_alive import reusing_connections  # noqa: E402
from harness.pauses import pausing  # noqa: E402
from harness.production import REPLACED_OPTIONS, ProductionCluster  # noqa: E402
from harness.run import SEED  # noqa: E402
from harness.upstream import Upstream  # noqa: E402

# The values of SHARES_CLUSTER; see cluster/README.md.
SHARED_LAYOUTS = {True: {"storage": 3, "gateways": 2, "workers": 1},
                  "workers": {"storage": 3, "gateways": 2, "workers": 2},
                  "small": {"storage": 1, "gateways": 1, "workers": 1,
                            "settings": {**SHARED_SETTINGS, "keeper.hook_networks": "127.0.0.1"}}}
# A failing test may wait ten minutes, and leave a cluster on which all later tests do the same.
MAX_FAILURES_PER_FILE = 2
MAX_FAILED_SECONDS = 1000
FAILURES = collections.defaultdict(dict)  # {file: {test: seconds}}

openapi.watch()
shortcuts.install()
gc.set_threshold(10_000)  # the default of 700 scans pytest's objects and the API description again and again


def pytest_addoption(parser):
    parser.addoption("--build-dir", default=str(HERE.parent / "build/release"), help="where the programs were built")
    parser.addoption("--longest", type=int, default=0, help="seconds after which a test hangs, and fails; 0: never")
    parser.addoption("--keep-going", action="store_true", help="skip no tests after failures")
    parser.addoption("--pauses", metavar="SEED", default=os.environ.get("PACKHOUSE_TEST_PAUSES"),
                     help="pause the processes of clusters at random")
    parser.addoption("--quick", action="store_true", help="only the tests of the quick run")
    parser.addoption("--production", action="store_true", help="start every cluster in the production layout")


def pytest_configure(config):
    config.addinivalue_line("markers", "basic: part of the default run")
    config.addinivalue_line("markers", "quick: part of the quick run, although its file is not")
    config.addinivalue_line("markers", "slow: not part of the quick run, although its file is")
    config.addinivalue_line("markers", "large: runs in the suite large instead of the full run")
    config.addinivalue_line("markers", "release: the full run uses the release build, where it asserts more")


def is_quick(item):
    """Cluster tests are in the quick run unless their file has TAKES_LONG; the marks quick and slow override that."""
    if item.get_closest_marker("large"):
        return False
    if item.get_closest_marker("quick"):
        return True
    return item.path.parent.name == "cluster" and not (
        item.get_closest_marker("slow") or getattr(item.module, "TAKES_LONG", False))


def skip_inapplicable(items):
    """Skips the tests that runner/not_production.txt lists, with the reason above them."""
    reasons = {}
    for paragraph in (HERE / "runner/not_production.txt").read_text(encoding="utf-8").split("\n\n")[1:]:
        reason, *names = paragraph.splitlines()
        reasons.update(dict.fromkeys(names, reason.removeprefix("# ")))
    for item in items:
        if reason := reasons.get(item.path.name) or reasons.get(f"{item.path.name}::{item.originalname}"):
            item.add_marker(pytest.mark.skip(reason=f"not on the production layout: {reason}"))


def pytest_collection_modifyitems(config, items):
    if config.getoption("--production"):
        if not nginx.SYSTEM_CAS:
            raise pytest.UsageError("--production needs the mount namespace that tests/runner/pytest creates")
        skip_inapplicable(items)
    if config.getoption("--quick"):
        config.hook.pytest_deselected(items=[item for item in items if not is_quick(item)])
        items[:] = filter(is_quick, items)


def break_off(*_):
    faulthandler.dump_traceback()
    pytest.fail("it hangs; stderr has what each thread did")


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_protocol(item):
    """With --longest, and some minutes later once more: what clears up after a test may hang as well."""
    signal.signal(signal.SIGALRM, break_off)
    signal.setitimer(signal.ITIMER_REAL, item.config.getoption("--longest"), 300)
    yield
    signal.setitimer(signal.ITIMER_REAL, 0)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    outcome = yield
    if outcome.get_result().failed:
        item.session.packhouse_failed = True
        FAILURES[item.path][item.name] = FAILURES[item.path].get(item.name, 0) + call.duration


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    """Unlike pytest's --maxfail, this still runs the other files of a job, and reports the tests that it omits."""
    random.seed(f"{SEED} {item.path.name} {item.name}")
    if item.config.getoption("--keep-going"):
        return
    if len(FAILURES[item.path]) >= MAX_FAILURES_PER_FILE:
        pytest.skip(f"not run: {MAX_FAILURES_PER_FILE} tests of {item.path.name} have failed")
    if sum(sum(tests.values()) for tests in FAILURES.values()) >= MAX_FAILED_SECONDS:
        pytest.skip(f"not run: failed tests took {MAX_FAILED_SECONDS} seconds before this part of {item.path.name}")


@pytest.fixture(scope="session")
def start_store():
    """start_store(kind) starts one of harness.bucket.STORES with an empty bucket; all end with the session."""
    with contextlib.ExitStack() as ends:
        yield lambda kind="mock", **options: ends.enter_context(contextlib.closing(open_store(kind, **options)))


@pytest.fixture(scope="session")
def start_cluster(request, start_store):
    """start_cluster(storage=1, set={…}) starts one more cluster; all end with the session.

    The folders of a session with a failed test are kept, for their logs.
    """
    clusters = []

    def start(template=True, build_dir=None, production=False, **options):
        store, settings = None, options.pop("settings", None) or {}
        if request.config.getoption("--production") and not production:
            if conflicts := [name for name in REPLACED_OPTIONS if options.get(name) or settings.get(name)]:
                pytest.skip(f"not on the production layout: the test sets {', '.join(conflicts)} itself")
            production, options = True, {"gateways": 1, **options}
        if VARIANT and "bucket.url" not in settings:
            store = start_store(VARIANT[0], host="127.0.0.2", on_disk=options.get("on_disk", False))
            settings = {**store.settings(**VARIANT_SETTINGS), **settings}
        if build_dir:  # of a release that lacks the setting
            settings = {"database.outage_wait": None, **settings}
        number = len(clusters) if template and len(clusters) < 3 else None  # few sessions start more
        layout = functools.partial(ProductionCluster, template_number=number) if production else Cluster
        cluster = layout(build_dir or request.config.getoption("--build-dir"), settings=settings, **options)
        cluster.store = store
        if number is not None and not production:
            cluster.clone_database(number)
        clusters.append(cluster)
        cluster.up()
        return cluster

    pauses = request.config.getoption("--pauses")
    with (damaging_caches(clusters) if DEPLOYED else contextlib.nullcontext(),
          pausing(clusters, pauses) if pauses else contextlib.nullcontext()):
        yield start
    with contextlib.ExitStack() as ends:  # all of them, also after one that fails
        for cluster in clusters:
            ends.callback(cluster.down, purge=not getattr(request.session, "packhouse_failed", False))


@pytest.fixture(scope="session")
def shared_clusters(start_cluster):
    """shared_clusters(layout) returns the cluster of the modules with that SHARES_CLUSTER.

    No test waits for one of its time-outs, so they are longer than a busy machine stands still.
    """
    settings = {**SHARED_SETTINGS, "gateway.trusted_proxies": nginx.ADDRESS}
    return functools.cache(lambda layout: start_cluster(**{"settings": settings, **SHARED_LAYOUTS[layout]}))


@pytest.fixture(scope="module")
def cluster(request, start_cluster, shared_clusters):
    """Three storage daemons, two gateways: a module's own, so that it may kill what it likes, unless it shares."""
    if layout := getattr(request.module, "SHARES_CLUSTER", False):
        shared = shared_clusters(layout)
        with contextlib.nullcontext() if layout == "workers" else reusing_connections(shared):
            yield shared
        # The keeper would scan this module's caches twice a second until the session ends.
        shared.query("UPDATE cache_eviction SET keeper = 0, claimed_until = 'infinity'")
        return
    made = start_cluster(storage=3, gateways=2, settings={"gateway.remote_networks": "127.0.0.1"})
    yield made
    made.stop()


@pytest.fixture
def user(cluster):
    """A new account with a token that may write packages."""
    return cluster.new_user()


@pytest.fixture
def upstream(tmp_path_factory):
    """An empty docker-registry behind a front, for caches and replication rules."""
    with contextlib.closing(Upstream(tmp_path_factory.mktemp("upstream"))) as registry:
        yield registry
