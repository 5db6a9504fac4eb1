"""A rename keeps an exception in force, and frees a deleted package's name, in a real browser."""

import contextlib

from harness.policy import Jobs, Project
from harness.registry import ok

SHARES_CLUSTER = True


def test_renamed_package_keeps_its_exception_and_frees_its_name(cluster, web_program):
    with contextlib.closing(Jobs(cluster)) as jobs:
        project = Project(cluster, jobs)
    project.owner.do("DELETE", project.path)
    digest = project.push("manual")
    project.set_policy(exceptions=[{"digest": digest, "packages": ["app"], "reason": "accepted"}])
    web_program("renames", project.owner, org=project.org)
    ok(project.reader.manifest(f"{project.org}/new", "manual"), 200)
    ok(project.pull("built"), 200)
