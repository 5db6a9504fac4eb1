"""main.py [--packages] ARGUMENT...: the command line and the summary of tests/run.

It builds each configuration once, and runs the tests of all suites in one pool. With --packages it only prints the
package lists that the suites need.
"""

import argparse
import os
import re
import shutil
import signal
import subprocess
import sys
import time
import typing

import budget
import history
from jobs import REPORTS, ROOT, Job, run_jobs
from suites import ALL, BY_NAME, GROUPS, RELEASE, RUNNER, SOAKS, first_jobs, package_lists

NODE = 26  # the oldest major version of Node.js; also in each package.json
USAGE = f"""usage: tests/run [SUITE...] [--shard N/M] [--rerun] [--record-costs] [--pauses SEED]

Installs missing packages, builds Packhouse and runs the given test suites (see tests/README.md).

  basic    the default: unit and database tests, and pushes, pulls and access rules on a cluster
  quick    lint, unit and database tests, and the shorter cluster tests
  all      these suites: {' '.join(ALL)}
  release  the additional suites that a release requires: {' '.join(RELEASE)}

  --shard N/M     run only part N of M; together, the parts run every test once
  --rerun         run only the jobs that failed or did not finish; without a suite, those of the last run
  --record-costs  write the cost of each job to tests/runner/costs.txt; suites of `all` run as they do there
  --pauses SEED   pause the processes of clusters at random, to find tests that depend on timing

Other suites: {' '.join(BY_NAME)}
Long-running suites: {' '.join(SOAKS)}"""


class Parser(argparse.ArgumentParser):
    def error(self, message: str) -> typing.NoReturn:
        self.exit(2, f"tests/run: {message}\n{USAGE}\n")

    def print_help(self, file: object = None) -> None:
        print(USAGE, file=sys.stderr)  # tests/run reads the package lists from stdout


def parse_shard(text: str) -> tuple[int, int]:
    found = re.fullmatch(r"([0-9]{1,3})/([0-9]{1,3})", text)
    if not found or not 1 <= int(found[1]) <= int(found[2]):
        raise argparse.ArgumentTypeError(f'"{text}" is not N/M with 1 <= N <= M <= 999, such as 1/2')
    return int(found[1]), int(found[2])


def parse(words: list[str]) -> argparse.Namespace:
    parser = Parser(allow_abbrev=False)
    parser.add_argument("suites", nargs="*")
    parser.add_argument("--shard", type=parse_shard, default=(1, 1))
    parser.add_argument("--pauses", type=int)
    for flag in "--rerun", "--record-costs", "--packages":
        parser.add_argument(flag, action="store_true")
    options = parser.parse_intermixed_args(words)
    if options.rerun and not options.suites:
        if not (last := history.last_arguments()):
            parser.error("--rerun found no earlier run in this clone; name the suites to run")
        options = parser.parse_intermixed_args([*last, *words])
    if options.record_costs and options.shard[1] > 1:
        parser.error("--record-costs would move jobs between the shards; name the suites, without --shard")
    if options.record_costs and options.pauses is not None:
        parser.error("--pauses would distort the costs; run --record-costs without it")
    for word in options.suites:
        if word not in ["basic", "quick", *GROUPS, *ALL, *RELEASE, *BY_NAME, *SOAKS]:
            parser.error(f'unknown suite "{word}"')
    suites = [suite for word in options.suites or ["basic"] for suite in GROUPS.get(word, [word])]
    options.suites = list(dict.fromkeys(suites))
    return options


def require_node() -> None:
    """Puts conda-forge's Node.js first on PATH, unless the one there is new enough."""
    if shutil.which("node") and int(subprocess.check_output(["node", "--version"])[1:].split(b".")[0]) >= NODE:
        return
    done = subprocess.run([RUNNER / "get_conda", "node", f"nodejs={NODE}"], capture_output=True, text=True, check=False)
    if done.returncode:
        reason = done.stderr.strip().removeprefix("tests/run: ")
        sys.exit(f"tests/run: these suites need Node.js {NODE} or later: install it, or correct this error: {reason}")
    links = ROOT / "build/node/path"  # bin/ would also replace the system's openssl, zstd and nghttp
    links.mkdir(exist_ok=True)
    for name in "node", "npm":
        if not (links / name).exists():
            (links / name).symlink_to(f"../bin/{name}")
    os.environ["PATH"] = f"{links}:{os.environ['PATH']}"


def check_budget(jobs: list[Job], factor: float) -> int:
    """Returns 1 if the recorded costs and the jobs without a row exceed the budget, or if a row is out of date."""
    jobs, recorded = [job for job in jobs if job.suite in ALL], history.recorded_rows()
    measured = {key: row.seconds for key, row in history.measured_rows(jobs).items()}
    missing = {key: seconds for key, seconds in measured.items()
               if seconds >= history.SMALLEST_COST and key not in recorded}
    grown = [job for job in jobs
             if job.key in recorded and 0 < recorded[job.key].size * (1 + budget.MAX_GROWTH) < job.size]
    print(f"\n==== budget, in reference seconds; one CPU second of this host is {factor:.2f}")
    print(f"recorded for the full run: {history.full_run_cost()} of {budget.BUDGET}")
    print(f"measured for those of its jobs that passed now: {sum(measured.values())}")
    for key, seconds in missing.items():
        print(f"missing in tests/runner/costs.txt: {key} {seconds}")
    if message := budget.describe_excess(history.full_run_cost() + sum(missing.values())):
        print(f"FAILED: {message}")
    for job in grown:
        print(f"FAILED: the tests of {job.key} have grown from {recorded[job.key].size} to {job.size} bytes since "
              f"their cost was recorded: run `tests/run {job.suite} --record-costs`")
    return int(bool(message or grown))


def print_summary(selection: history.Selection, jobs: list[Job], seconds: float, failed: int) -> int:
    """Adds the failures of the jobs to `failed`. A suite without any test is one, unless its jobs were omitted."""
    print("\n==== summary; suites run at the same time, so their times overlap")
    passed = 0
    may_be_empty = {"build", *(job.suite for job in selection.other_shards + selection.passed_before)}
    for suite in dict.fromkeys([*(job.suite for job in jobs), *selection.suites]):
        own = [job for job in jobs if job.suite == suite]
        good, bad = sum(job.passed for job in own), sum(job.failed for job in own)
        if suite not in may_be_empty and good + bad == 0:
            print(f"FAILED: no test of the suite {suite} ran")
            bad = 1
        print(f"{suite:14} {good:5} passed {bad:5} failed {sum(job.seconds for job in own):6.0f} s"
              f" {sum(job.cpu_seconds for job in own):6.0f} s CPU")
        passed, failed = passed + good, failed + bad
    print(f"{'total':49} {sum(job.cpu_seconds for job in jobs):6.0f} s CPU\n\nthe most expensive jobs:")
    for job in sorted(jobs, key=lambda one: -one.cpu_seconds)[:10]:
        print(f"{job.key:49} {job.cpu_seconds:6.0f} s CPU")
    print()
    for job in jobs + selection.passed_before:
        for line in job.skipped:
            print(f"{job.key}: {line}")
    for reason, omitted in (("belong to other shards", selection.other_shards),
                            ("passed in an earlier run", selection.passed_before)):
        if omitted:
            print(f"jobs that did not run because they {reason}: {len(omitted)}")
    for job in jobs:
        if job.failed:
            # A CI server may show only the end of this output.
            print(f"FAILED: {job.log}", *job.error_lines(), sep="\n    ")
    if any(job.failed for job in jobs):
        print("to repeat only the jobs that failed: tests/run --rerun")
    print(f"elapsed: {seconds // 60:.0f} min {seconds % 60:.0f} s\n{passed} passed, {failed} failed")
    return failed


def main() -> int:
    options, began = parse(sys.argv[1:]), time.monotonic()
    suites = options.suites
    if options.packages:
        print(*package_lists(suites))
        return 0
    if "lint" in suites or {"clients", "chart"} & set(package_lists(suites)):
        require_node()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    if options.pauses is not None:
        os.environ["PACKHOUSE_TEST_PAUSES"] = str(options.pauses)
    selection = history.Selection(suites, *options.shard, options.rerun, options.record_costs)
    history.remember_arguments([*suites, f"--shard={selection.shard}/{selection.shards}"])
    if not options.rerun:
        selection.delete_reports()
    print(f"running {' '.join(suites)}; logs are in {REPORTS}", flush=True)
    if os.environ.get("PACKHOUSE_TEST_BUCKET"):
        subprocess.run([RUNNER / "get_tools", "bucket"], check=True)
    # Benchmarks and soaks have the machine to themselves, and their output is their result.
    alone = [suite for suite in suites if suite == "bench" or suite in SOAKS]
    together = [suite for suite in suites if suite not in alone]
    is_budgeted, speed = options.record_costs or set(ALL) <= set(suites), budget.HostSpeed()

    def on_end(job: Job) -> None:
        history.save_result(job, speed.factor() if is_budgeted else None)  # in case the run is interrupted
        if is_budgeted:
            speed.sample()

    # Alone, some suites also run the tests of the suite asan, which would then be recorded twice.
    jobs = run_jobs(first_jobs(together, options.record_costs or "asan" in suites), selection.select, on_end)
    for suite in alone:
        jobs += run_jobs(first_jobs([suite], False), selection.select, history.save_result)
        if jobs[-1].suite == suite and not jobs[-1].failed:
            print(jobs[-1].log.read_text(encoding="utf-8", errors="replace"))
    for job in jobs if is_budgeted else []:
        history.save_result(job, speed.factor())
    if options.record_costs and any(job.then and job.failed for job in jobs):
        print("no costs were recorded, because a build or a download failed")
    elif options.record_costs:
        history.record_costs(suites, jobs + selection.passed_before)
    failed = check_budget(jobs + selection.passed_before, speed.factor()) if is_budgeted else 0
    return 1 if print_summary(selection, jobs, time.monotonic() - began, failed) else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
