"""Runs the lint checks, as many at a time as there are CPUs.

run.py [--counts-to FILE] [CHECK...]

Each check_NAME.py has a function check(tree) that yields (path, line, message). If the module sets ADVISORY, its
findings are printed as notes and do not fail it.
"""

import argparse
import collections
import concurrent.futures
import importlib
import os
import pathlib
import sys

from tree import Skipped, ToolError, Tree

HERE = pathlib.Path(__file__).resolve().parent


def run_check(name):
    """Returns the outcome (passed, failed or skipped) and the lines to print."""
    module = importlib.import_module("check_" + name)
    begin = sum(os.times()[:4])
    try:
        findings = sorted(set(module.check(Tree(HERE.parent.parent))))
    except Skipped as reason:
        return "skipped", [f"lint {name}: skipped: {reason}"]
    except ToolError as error:
        return "failed", [f"lint {name}: failed: {error}"]
    advisory = getattr(module, "ADVISORY", False)
    outcome = "failed" if findings and not advisory else "passed"
    lines = [f"{path}:{line}: {'note: ' if advisory else ''}{message}" for path, line, message in findings]
    return outcome, [*lines, f"lint {name}: {outcome} ({sum(os.times()[:4]) - begin:.1f} s of CPU time)"]


def main():
    known = sorted(file.stem.removeprefix("check_") for file in HERE.glob("check_*.py"))
    parser = argparse.ArgumentParser(description="Runs the lint checks.")
    parser.add_argument("--counts-to", metavar="FILE", help='write "PASSED FAILED" to this file')
    parser.add_argument("checks", nargs="*", metavar="CHECK", help=f"default: all of {', '.join(known)}")
    options = parser.parse_args()
    for name in options.checks:
        if name not in known:
            parser.error(f"unknown check {name}; choose from {', '.join(known)}")
    counts = collections.Counter()
    with concurrent.futures.ProcessPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        for outcome, lines in pool.map(run_check, options.checks or known):
            print(*lines, sep="\n", flush=True)
            counts[outcome] += 1
    if options.counts_to:
        with open(options.counts_to, "w", encoding="utf-8") as file:
            print(counts["passed"], counts["failed"], file=file)
    sys.exit(1 if counts["failed"] else 0)


if __name__ == "__main__":
    main()
