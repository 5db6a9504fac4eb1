"""A SQL function that no program reaches belongs in retired.sql, and no program reaches a function there.

A function is reached if product code, a trigger, a table or a reached function calls it. Calls from tests do not count.
Functions are identified by name, so the check cannot find an unused overload.
"""

import collections
import re
from collections.abc import Iterator

from csource import TOKEN
from tree import Finding, Tree

FUNCTIONS = "metadb/schema/functions/"
RETIRED = FUNCTIONS + "operations/retired.sql"
DEFINITION = re.compile(r"^CREATE OR REPLACE FUNCTION (\w+)", re.M)
CALL = re.compile(r"\b(\w+)\(")
MACRO_ARGUMENT = re.compile(r'\b[A-Z_]+\("(\w+)"\)')  # a macro can build a call from a function's name
SQL_COMMENT = re.compile(r"(?<!\S)-- .*")


def sql_of(tree: Tree, path: str) -> str:
    """Returns the parts of a file that can call a SQL function."""
    if path.endswith((".c", ".h")):
        text = MACRO_ARGUMENT.sub(r'"\1()"', tree.text(path))
        return " ".join(token for token in TOKEN.findall(text) if token[0] == '"')
    if path.endswith(".sql"):
        return re.sub(r"DROP FUNCTION[^;]*", "", SQL_COMMENT.sub("", tree.text(path)))
    if path.startswith("deploy/") and tree.is_shell(path):
        return re.sub(r"(?<!\S)# .*|^\w+\(\) [{(]", "", tree.text(path), flags=re.M)
    return ""


def check(tree: Tree) -> Iterator[Finding]:
    definitions = []
    callees = collections.defaultdict(set)
    pending = set()
    for path in tree.paths:
        if path.startswith(FUNCTIONS):
            head, *parts = DEFINITION.split(sql_of(tree, path))
            line = head.count("\n") + 1
            for name, body in zip(parts[::2], parts[1::2]):
                definitions.append((path, line, name))
                line += body.count("\n")
                if path != RETIRED:
                    callees[name].update(CALL.findall(body))
        elif not path.startswith("tests/"):
            pending.update(CALL.findall(sql_of(tree, path)))
    reached = set()
    while pending:
        reached |= pending
        pending = {callee for name in pending for callee in callees.get(name, ())} - reached
    for path, line, name in definitions:
        if path != RETIRED and name not in reached:
            yield path, line, f"no program calls {name}(): retire it if the previous release does, or else drop it"
        elif name in reached and name not in callees:
            yield path, line, f"{name}() is retired, but a program still calls it"
