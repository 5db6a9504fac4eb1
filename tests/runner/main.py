"""main.py [--packages] ARGUMENT...: the command line and the summary of tests/run.

It builds each configuration once, and runs the tests of all suites in one pool. With --packages it only prints the
package lists that the suites need.
"""

import argparse
import os
import pathlib
import re
import signal
import subprocess
import sys
import time
import typing

import history
from jobs import REPORTS, Job, run_jobs
from suites import ALL, BY_NAME, GROUPS, RELEASE, RUNNER, SOAKS, first_jobs, package_lists

USAGE = f"""usage: tests/run [SUITE...] [--shard N/M] [--rerun] [--record-costs]

Installs missing packages, builds Packhouse and runs the given test suites (see tests/README.md).

  basic    the default: unit and database tests, and pushes, pulls and access rules on a cluster
  quick    lint, unit and database tests, and the shorter cluster tests
  all      these suites: {' '.join(ALL)}
  release  the additional suites that a release requires: {' '.join(RELEASE)}

  --shard N/M     run only part N of M; together, the parts run every test once
  --rerun         run only the jobs that failed or did not finish; without a suite, those of the last run
  --record-costs  write the CPU time of each job to tests/runner/costs.txt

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
    for flag in "--rerun", "--record-costs", "--packages":
        parser.add_argument(flag, action="store_true")
    options = parser.parse_intermixed_args(words)
    if options.rerun and not options.suites:
        if not (last := history.last_arguments()):
            parser.error("--rerun found no earlier run in this clone; name the suites to run")
        options = parser.parse_intermixed_args([*last, *words])
    if options.record_costs and options.shard[1] > 1:
        parser.error("--record-costs would move jobs between the shards; name the suites, without --shard")
    for word in options.suites:
        if word not in ["basic", "quick", *GROUPS, *ALL, *RELEASE, *BY_NAME, *SOAKS]:
            parser.error(f'unknown suite "{word}"')
    suites = [suite for word in options.suites or ["basic"] for suite in GROUPS.get(word, [word])]
    options.suites = list(dict.fromkeys(suites))
    return options


def shared_postgres_seconds() -> float:
    """CPU time of the finished sessions of the server that with_postgres started for the db tests; it is in no job."""
    if not (directory := os.environ.get("PACKHOUSE_TEST_POSTGRES")):
        return 0
    pid = pathlib.Path(directory, "data/postmaster.pid").read_text(encoding="utf-8").split()[0]
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text(encoding="utf-8").rsplit(")", 1)[1].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


def print_summary(selection: history.Selection, jobs: list[Job], seconds: float) -> int:
    """Returns the number of failures. A suite without any test counts as one, unless the selection omitted its jobs."""
    print("\n==== summary; suites run at the same time, so their times overlap")
    passed = failed = 0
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
    postgres = shared_postgres_seconds()
    print(f"{'PostgreSQL of the db tests':49} {postgres:6.0f} s CPU")
    print(f"{'total':49} {postgres + sum(job.cpu_seconds for job in jobs):6.0f} s CPU\n\nthe most expensive jobs:")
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
    if failed:
        print("to repeat only the jobs that failed: tests/run --rerun")
    print(f"elapsed: {seconds // 60:.0f} min {seconds % 60:.0f} s\n{passed} passed, {failed} failed")
    return failed


def main() -> int:
    options, began = parse(sys.argv[1:]), time.monotonic()
    suites = options.suites
    if options.packages:
        print(*package_lists(suites))
        return 0
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    selection = history.Selection(suites, *options.shard, options.rerun)
    history.remember_arguments([*suites, f"--shard={selection.shard}/{selection.shards}"])
    if not options.rerun:
        selection.delete_reports()
    print(f"running {' '.join(suites)}; logs are in {REPORTS}", flush=True)
    if os.environ.get("PACKHOUSE_TEST_BUCKET"):
        subprocess.run([RUNNER / "get_tools", "bucket"], check=True)
    # Benchmarks and soaks have the machine to themselves, and their output is their result.
    alone = [suite for suite in suites if suite == "bench" or suite in SOAKS]
    together = [suite for suite in suites if suite not in alone]
    jobs = run_jobs(first_jobs(together), selection.select, history.save_result)
    for suite in alone:
        jobs += run_jobs(first_jobs([suite]), selection.select, history.save_result)
        if jobs[-1].suite == suite and not jobs[-1].failed:
            print(jobs[-1].log.read_text(encoding="utf-8", errors="replace"))
    if options.record_costs and any(job.then and job.failed for job in jobs):
        print("no costs were recorded, because a build or a download failed")
    elif options.record_costs:
        history.record_costs(suites, jobs + selection.passed_before)
    return 1 if print_summary(selection, jobs, time.monotonic() - began) else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
