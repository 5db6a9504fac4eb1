"""The suites, which tests/README.md describes: their packages, builds and jobs."""

import collections
import dataclasses
import itertools
import json
import os
import platform
import re
import subprocess
import sys
import zlib

from jobs import ROOT, Job

RUNNER = ROOT / "tests/runner"
PROGRAMS = ["gateway/all", "storage/all", "metadb/all", "deploy/client/all", "deploy/scanner/all"]
THREADED_UNIT_TESTS = ("base", "buf", "chunkstore_threads", "task")
TARGETS = {  # of each preset; dev builds everything
    "release": [*PROGRAMS, *(f"tests/{name}/all" for name in ("bench", "interpose", "net", "scale", "unit"))],
    "asan": [*PROGRAMS, *(f"tests/{name}/all" for name in ("bench", "db", "interpose", "net", "unit"))],
    "tsan": [*(f"packhouse-{name}" for name in ("gateway", "storage", "metadb", "client")),
             *(f"test_{name}" for name in THREADED_UNIT_TESTS)],
    "dev": [],
    "fuzz": ["tests/fuzz/all"],
}
# The unit suite runs the chunk store's random tests in full. Sanitizers and emulators make them eight times slower.
FEWER_STEPS = {"PACKHOUSE_MODEL_OPERATIONS": "5000", "PACKHOUSE_CRASH_STATES": "500"}
RANDOM_UNIT_TESTS = ("unit_chunkstore_model", "unit_chunkstore_crash")
# Sanitizers make these simulations five times slower, so only the suite sanitized uses them.
SIMULATIONS = "unit_(plan_random|host_groups|cache_admission|retention_policy|node_timeout)"
# With the default quarantine of 256 MB, a process takes a page fault for nearly every allocation in a short test.
ASAN = {"ASAN_OPTIONS": "abort_on_error=0:detect_stack_use_after_return=1:quarantine_size_mb=32",
        "UBSAN_OPTIONS": "print_stacktrace=1", **FEWER_STEPS}
EMULATOR_FAILURES = {  # tests that the suite arm64 skips, with the evidence
    "unit_generated_files": "it runs arm64 programs from a shell script, which fails with \"Exec format error\" "
                            "without a binfmt handler",
}
# Tests with large or released databases are left to the full run. The basic run also omits those that take long.
NOT_QUICK = r"db_(\w+_scale|graph_walks|readable|released)"
NOT_BASIC = NOT_QUICK + r"|db_(outage|connections|managed|upgrade)|unit_clang_tidy"
# The full run leaves these tests, or their rarer variants, to the suite large.
LARGE = r"db_\w+_scale|net_memory"
PARTLY_LARGE = "db_graph_walks|db_readable|db_released"
NOT_LARGE = {"PYTEST_ADDOPTS": "-m 'not large'"}
# The number of clusters for the files of tests/cluster with SHARES_CLUSTER = True. Other layouts, directories and
# suites have one. A hash of its name assigns a file to one of them, so that a new file changes the group of no other.
SHARED_CLUSTERS = {"cluster": 5, "quick": 5, "sanitized": 5, "production": 5, "asan": 2}

ALL = ["lint", "unit", "cluster", "extended", "faults", "clients", "chart", "fuzz", "asan", "trust", "power"]
RELEASE = ["large", "long_fuzz", "sanitized", "production", "fresh", "reproducible", "compose", "postgres", "gitea",
           "bucket", "samba", "tsan"]
GROUPS = {"all": ALL, "release": RELEASE}
BY_NAME = ["db", "install", "arm64", "bench", "kubernetes"]
SOAKS = sorted(f"soak:{path.name}" for path in (ROOT / "tests/soak").iterdir() if os.access(path, os.X_OK))
PACKAGES = {  # lists of deploy/packages beyond those that package_lists() adds
    **dict.fromkeys(["quick", "cluster", "extended", "faults", "clients", "asan", "sanitized", "bucket", "trust",
                     "production", "power", "arm64", *SOAKS], ["clients"]),
    "large": ["clients", "chart", "release"],
    **dict.fromkeys(["chart", "kubernetes"], ["chart", "release"]),
    "reproducible": ["chart", "release", "cross-amd64" if platform.machine() == "aarch64" else "cross-arm64"],
    "install": ["fresh"], "fresh": ["fresh"], "compose": ["clients", "fresh"], "bench": ["bench"],
    "soak:fanout": ["bench"], "soak:partitions": ["patroni"], "samba": ["samba"],
}


def package_lists(suites: list[str]) -> list[str]:
    more = {name for suite in suites if suite != "basic" for name in ["test", *PACKAGES.get(suite, [])]}
    return ["build", "run", "test-basic", *sorted(more)]


def marks_all(text, mark):
    return re.search(rf"^pytestmark = .*\bmark\.{mark}\b", text, flags=re.M)


def has_quick_tests(path):
    """May is_quick() in conftest.py select a test of this file?"""
    text = path.read_text(encoding="utf-8")
    return "mark.quick" in text or path.parent.name == "cluster" and not (
        re.search("^TAKES_LONG = True", text, flags=re.M) or marks_all(text, "slow"))


def has_regular_tests(path):
    return not marks_all(path.read_text(encoding="utf-8"), "large")


def is_sanitized(path):
    """Does the suite asan run this file of tests/cluster? The release build has no failpoints."""
    return (path.name in (RUNNER / "sanitized.txt").read_text(encoding="utf-8").splitlines()
            or "harness.failpoints" in path.read_text(encoding="utf-8"))


def share_clusters(jobs: list[Job], prefix: str) -> list[Job]:
    """Merges the jobs of files with the same SHARES_CLUSTER, unless they also have TAKES_LONG."""
    merged, groups = [], collections.defaultdict(list)
    for job in jobs:
        text = "".join(path.read_text(encoding="utf-8") for path in job.test_files)
        found = re.search(r'^SHARES_CLUSTER = (?:True|"(\w+)")', text, flags=re.M)
        if found and not re.search("^TAKES_LONG = True", text, flags=re.M):
            count = SHARED_CLUSTERS.get(job.suite, 1) if prefix.endswith("cluster") and not found[1] else 1
            number = zlib.crc32(job.test_files[0].name.encode()) % count + 1
            groups[f"{prefix}_{found[1] or 'shared'}_{number}"].append(job)
        else:
            merged.append(job)
    for name, (first, *others) in groups.items():
        command = [*first.command, *(path for job in others for path in job.test_files)]
        merged.append(dataclasses.replace(first, name=name, command=command))
    return merged


def ctest_jobs(suite, preset, label, environment=None, prefix="", tools=True, needs_file=None):
    """The tests with this label in build/PRESET, after the download of their tools.

    needs_file(path) is false for a pytest file whose tests would all be deselected, which then starts no process.
    """
    listing = subprocess.run(["ctest", "--show-only=json-v1", "-L", f"^{label}$"], cwd=ROOT / "build" / preset,
                             stdout=subprocess.PIPE, check=True, timeout=300).stdout
    tests, setup = [], None
    for test in json.loads(listing)["tests"]:
        known = {one["name"]: one["value"] for one in test["properties"]}
        job = Job(suite, prefix + test["name"], test["command"], known["WORKING_DIRECTORY"], environment or {},
                  known.get("TIMEOUT", 900))
        if "FIXTURES_SETUP" in known:
            setup = job
        elif not needs_file or all(map(needs_file, job.test_files)):
            tests.append(job)
    tests = share_clusters(tests, prefix + label)
    if setup is None or not tools:
        return tests
    setup.then = lambda: tests
    return [setup]


def unsanitized_cluster_jobs():
    """The part of the suite cluster that the suite asan leaves out."""
    def has_release_tests(path):
        return is_sanitized(path) and "mark.release" in path.read_text(encoding="utf-8")

    return [*ctest_jobs("cluster", "release", "cluster", NOT_LARGE,
                        needs_file=lambda path: has_regular_tests(path) and not is_sanitized(path)),
            *ctest_jobs("cluster", "release", "cluster", {"PYTEST_ADDOPTS": "-m 'release and not large'"}, "release_",
                        needs_file=has_release_tests),
            *(job for job in ctest_jobs("cluster", "release", "net") if not re.fullmatch(LARGE, job.name))]


def has_large_tests(path):
    """A fixture of the file's directory can also have the mark."""
    sources = [path, *path.parent.glob("conftest.py")]
    return any("mark.large" in source.read_text(encoding="utf-8") for source in sources)


def large_jobs() -> list[Job]:
    """Whole files, because a test may depend on the state that earlier ones leave."""
    jobs = [job for label in ("db", "net") for job in ctest_jobs("large", "dev", label)
            if re.fullmatch(f"{LARGE}|{PARTLY_LARGE}", job.name)]
    for label in "cluster", "extended", "faults", "clients", "chart", "trust", "power":
        jobs += ctest_jobs("large", "dev", label, needs_file=has_large_tests)
    return jobs


def postgres_jobs():
    """The db tests on versions of PostgreSQL that Debian does not have, and once with a Turkish collation."""
    def tests(version, language):
        return ctest_jobs("postgres", "dev", "db", prefix=f"{version}{language}_", environment={
            "PACKHOUSE_TEST_POSTGRES_PROGRAMS": f"{ROOT}/build/postgres/{version}/bin",
            "PACKHOUSE_TEST_POSTGRES_ICU": language, "PACKHOUSE_TEST_DATABASE_URL": ""})

    return [Job("postgres", f"get_{version}", [RUNNER / "get_conda", f"postgres/{version}", f"postgresql={version}"],
                then=lambda version=version: tests(version, "") + (tests(version, "tr-TR") if version == 18 else []))
            for version in (16, 17, 18)]


def compose_jobs():
    """Debian 12 has neither Compose 2 nor buildx, so this uses conda-forge's Compose and the classic builder."""
    test = Job("compose", "compose", [ROOT / "tests/compose/run"], timeout=3 * 3600, environment={
        "PATH": f"{os.environ['PATH']}:{ROOT}/build/compose/bin", "DOCKER_BUILDKIT": "0"})
    minio = Job("compose", "get_minio", [RUNNER / "get_tools", "compose"], then=lambda: [test])
    return [Job("compose", "get_compose", [RUNNER / "get_conda", "compose", "docker-compose"], then=lambda: [minio])]


def gitea_jobs():
    test = Job("gitea", "gitea", [RUNNER / "pytest", f"--build-dir={ROOT}/build/dev", "gitea"])
    return [Job("gitea", "get_gitea", [RUNNER / "get_conda", "gitea", "gitea=1.25.5"], then=lambda: [test])]


def tsan_jobs() -> list[Job]:
    units = [Job("tsan", f"unit_{name}", [ROOT / f"build/tsan/tests/unit/test_{name}"]) for name in THREADED_UNIT_TESTS]
    return [*units, Job("tsan", "tsan", [RUNNER / "pytest", f"--build-dir={ROOT}/build/tsan", "tsan"])]


def bucket_jobs():
    """tests/bucket; then the protocol and client tests on each real store, with and without redirects.

    Of the browser tests, only the one that reads layers is repeated.
    """
    def repeats():
        protocol = [f"cluster/test_{name}.py" for name in ("protocol", "push_pull", "uploads", "manifests", "delete")]
        for store, redirect in itertools.product(("minio", "garage", "seaweedfs", "azurite"), ("never", "all")):
            prefix = f"{store}_redirect_{redirect}_"
            environment = {"PACKHOUSE_TEST_BUCKET": f"{store} redirect={redirect} evict_after=2s"}
            yield Job("bucket", prefix + "protocol", [RUNNER / "pytest", *protocol, "bucket/variant.py"],
                      environment=environment)
            yield from ctest_jobs("bucket", "release", "clients", environment, prefix, tools=False,
                                  needs_file=lambda path: not re.match("test_web(?!_files)", path.stem))

    def tests():
        site = Job("bucket", "azurite_second_site", [RUNNER / "pytest", "cluster/test_second_site.py"],
                   environment={"PACKHOUSE_TEST_BUCKET": "azurite"})
        return [site, *ctest_jobs("bucket", "release", "bucket", tools=False), *repeats()]

    clients = Job("bucket", "get_clients", [RUNNER / "get_tools", "clients"], then=tests)
    return [Job("bucket", "get_stores", [RUNNER / "get_tools", "bucket"], then=lambda: [clients])]


def arm64_jobs():
    """Cross-compiles, and then runs the unit tests and a cluster of both architectures; see arm64/README.md."""
    def tests():
        units = ctest_jobs("arm64", "arm64", "unit", {"QEMU_CPU": "neoverse-n1", **FEWER_STEPS})
        for job in units:
            if reason := EMULATOR_FAILURES.get(job.name):
                job.command = ["printf", r"SKIPPED %s\n1 skipped\n", reason]
        return [*units, Job("arm64", "cluster", [RUNNER / "pytest", f"--build-dir={ROOT}/build/dev", "arm64"])]

    return [Job("arm64", "build", [ROOT / "tests/arm64/build", *TARGETS["release"]], then=tests)]


def plan(suite, beside_asan):
    """(preset, jobs): the build that the suite needs, or None, and a function that returns its jobs afterwards.

    beside_asan: the suite omits the tests that the suite asan runs.
    """
    def labels(preset, *names, omit="", **options):
        return preset, lambda: [job for name in names for job in ctest_jobs(suite, preset, name, **options)
                                if not re.fullmatch(omit, job.name)]

    def script(preset, *command):
        return preset, lambda: [Job(suite, suite.replace(":", "_"), [ROOT / command[0], *command[1:]],
                                    timeout=7 * 86400 if suite in SOAKS else 3 * 3600)]

    match suite:
        case "basic":
            return labels("dev", "unit", "db", "cluster", omit=NOT_BASIC, tools=False,
                          environment={"PYTEST_ADDOPTS": "-m basic", **FEWER_STEPS},
                          needs_file=lambda path: "mark.basic" in path.read_text(encoding="utf-8"))
        case "quick":
            return labels("dev", "lint", "unit", "db", "cluster", "clients", omit=NOT_QUICK, tools=False,
                          environment={"PYTEST_ADDOPTS": "--quick"}, needs_file=has_quick_tests)
        case "lint":
            return None, lambda: [Job(suite, "lint_all", [sys.executable, "-B", ROOT / "tests/lint/run.py"])]
        case "db":
            return labels("dev", suite)
        case "faults":
            return labels("asan", suite, environment=ASAN | NOT_LARGE)
        case "unit" if beside_asan:
            preset, jobs = labels("release", suite)
            return preset, lambda: [job for job in jobs() if job.name in RANDOM_UNIT_TESTS
                                    or re.fullmatch(SIMULATIONS, job.name)]
        case "cluster" if beside_asan:
            return "release", unsanitized_cluster_jobs
        case "cluster":
            return labels("release", "cluster", "net", omit=LARGE, environment=NOT_LARGE, needs_file=has_regular_tests)
        case "unit" | "clients" | "chart" | "extended" | "trust" | "power":
            return labels("release", suite, environment=NOT_LARGE, needs_file=has_regular_tests)
        case "large":
            return "dev", large_jobs
        case "fuzz":
            return labels("fuzz", suite)
        case "long_fuzz":
            return labels("fuzz", "fuzz", environment={"PACKHOUSE_FUZZ_SECONDS": "20"})
        case "asan":
            return labels("asan", "unit", "db", "cluster", omit=f"{LARGE}|{SIMULATIONS}", needs_file=is_sanitized,
                          environment={**ASAN, "PYTEST_ADDOPTS": "-m 'not release and not large'",
                                       "PACKHOUSE_TEST_WORLDS": "2"})
        case "sanitized":
            return labels("asan", "unit", "cluster", "extended", "faults", "net", "trust", environment=ASAN)
        case "tsan":
            return "tsan", tsan_jobs
        case "production":
            return labels("release", "cluster", environment={"PYTEST_ADDOPTS": "--production"})
        case "postgres":
            return "dev", postgres_jobs
        case "arm64":
            return "dev", arm64_jobs
        case "gitea":
            return "dev", gitea_jobs
        case "samba":
            return script("dev", "tests/runner/pytest", f"--build-dir={ROOT}/build/dev", "samba")
        case "bucket":
            return "release", bucket_jobs
        case "install":
            return script(None, "tests/fresh/run", "root")
        case "fresh":
            return script(None, "tests/fresh/run")
        case "reproducible":
            return script(None, "tests/chart/check_release")
        case "compose":
            return None, compose_jobs
        case "kubernetes":
            return script(None, "tests/kubernetes/run")
        case "bench":
            return script("release", "tests/bench/run", "--no-build", "--no-install")
    return script("release", f"tests/soak/{suite.removeprefix('soak:')}")


def first_jobs(suites, beside_asan):
    """The builds, and the tests that need none."""
    plans = [plan(suite, beside_asan) for suite in suites]
    jobs = [job for preset, then in plans if preset is None for job in then()]
    for preset, targets in TARGETS.items():
        users = [then for wanted, then in plans if wanted == preset]
        if any(suite in SOAKS for suite in suites):
            targets = []
        if users:
            jobs.append(Job("build", preset, [RUNNER / "build", preset, *targets],
                            then=lambda users=users: [job for then in users for job in then()]))
    return jobs
