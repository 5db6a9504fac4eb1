"""flake8 on new Python files; .flake8 has its configuration."""

import re
from collections.abc import Iterator

from cache import cached
from legacy import new_files
from tree import Finding, Tree


def check(tree):
    paths = [path for path in new_files(tree) if path.endswith(".py") or re.match(r"#!.*python", tree.text(path))]
    return cached(tree, "python", {path: [path] for path in paths}, lambda changed: lint(tree, changed))


def lint(tree: Tree, paths: list[str]) -> Iterator[Finding]:
    for line in tree.run("/usr/bin/python3", "-m", "flake8", *paths).splitlines():
        path, number, _, text = line.split(":", 3)
        yield path, int(number), text.strip()
