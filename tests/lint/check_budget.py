"""The recorded costs of the full run do not exceed its budget; see tests/README.md."""

import pathlib
import sys
from collections.abc import Iterator

from tree import Finding, Tree

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "runner"))
from budget import describe_excess  # noqa: E402
from history import full_run_cost  # noqa: E402


def check(tree: Tree) -> Iterator[Finding]:
    if message := describe_excess(full_run_cost()):
        yield "tests/runner/costs.txt", 1, message
