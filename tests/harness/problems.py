"""Reads the registry's list of problems."""

import json

from harness.cluster import ROOT
from harness.registry import ok
from harness.run import Failed, run, wait_for


def list_problems(cluster):
    """Returns the entries by code."""
    return {one["code"]: one for one in ok(cluster.admin("GET", "manage/v1/problems"), 200).json()["problems"]}


def wait_for_problem(cluster, code, text=""):
    """Waits until one of the code's details contains the text."""
    def is_listed():
        problems = list_problems(cluster)
        return any(text in detail for detail in problems.get(code, {}).get("details", []))

    wait_for(f"the problem {code} is not listed", is_listed)


def wait_for_no_problem(cluster, code):
    wait_for(f"the problem {code} is still listed", lambda: code not in list_problems(cluster))


def read_status(directory, prefix=()):
    """Returns the report of `packhouse status`."""
    try:
        output = run(*prefix, ROOT / "deploy/packhouse", "--dir", directory, "status", "--json")
    except Failed as failure:
        output = failure.output
    return json.loads(output)


def run_status(directory):
    """Returns the findings of `packhouse status` by code."""
    report = read_status(directory)
    return {one["code"]: one for one in report["problems"] + report["hints"]}
