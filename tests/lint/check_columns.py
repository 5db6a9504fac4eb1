"""Line width: 96 columns in C, 120 in scripts and SQL. A tab counts as eight columns."""

from collections.abc import Iterator

from tree import Finding, Tree

C_COLUMNS = 96
SCRIPT_COLUMNS = 120


def check(tree: Tree) -> Iterator[Finding]:
    for path in tree.paths:
        if path.endswith((".c", ".h")):
            yield from long_lines(tree, path, C_COLUMNS)
        elif tree.is_script(path) or (path.startswith("metadb/schema/") and path.endswith(".sql")):
            yield from long_lines(tree, path, SCRIPT_COLUMNS)


def long_lines(tree: Tree, path: str, limit: int) -> Iterator[Finding]:
    exempt = False  # data tables that clang-format skips may be wider
    for number, line in tree.lines(path):
        if "clang-format off" in line:
            exempt = True
        elif "clang-format on" in line:
            exempt = False
        width = len(line.expandtabs(8))
        if width > limit and not exempt:
            yield path, number, f"line has {width} columns; the limit is {limit}"
