"""Advisory size limits: a long file or function may be worth splitting, but never fails the suite."""

import re
from collections.abc import Iterator

from csource import functions_of
from tree import Finding, Tree

ADVISORY = True

FILE = 600
HEADER = 200
FUNCTION = 60
SQL_FUNCTION = re.compile(r"^CREATE OR REPLACE FUNCTION (\w+).*?^(?:END )?\$\$;$", re.M | re.S)


def check(tree: Tree) -> Iterator[Finding]:
    for path in tree.paths:
        if not path.endswith((".c", ".h", ".sql")) and not tree.is_script(path):
            continue
        text = tree.text(path)
        length, limit = text.count("\n"), HEADER if path.endswith(".h") else FILE
        if length > limit:
            yield path, limit, f"file has {length} lines (guideline: {limit})"
        for name, line, length in function_lengths(path, text):
            if length > FUNCTION:
                yield path, line, f"{name}() has {length} lines (guideline: {FUNCTION})"


def function_lengths(path: str, text: str) -> Iterator[tuple[str, int, int]]:
    """Yields the name, first line and length of each C or SQL function."""
    if path.endswith((".c", ".h")):
        for function in functions_of(text):
            yield function.name, function.line, function.length
    elif path.endswith(".sql"):
        for found in SQL_FUNCTION.finditer(text):
            yield found[1], text.count("\n", 0, found.start()) + 1, found[0].count("\n") + 1
