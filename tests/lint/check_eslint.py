"""ESLint's recommended rules on the web UI and on new JavaScript tests."""

import json
import os
import shutil
from collections.abc import Iterator

from cache import cached
from javascript import input_files, install_tools
from legacy import new_files
from tree import Finding, Tree

CONFIG = "tests/lint/linters/eslint.config.mjs"


def check(tree):
    return cached(tree, "eslint", {"all": input_files(tree)}, lambda _: lint(tree))


def lint(tree: Tree) -> Iterator[Finding]:
    tools = install_tools(tree)
    scripts = [path for path in new_files(tree) if path.endswith((".js", ".mjs", ".cjs"))]
    report = tree.run("node", tools / "node_modules/eslint/bin/eslint.js", "--format=json",
                      "--config", shutil.copy(tree.root / CONFIG, tools), *scripts)
    for file in json.loads(report):
        path = os.path.relpath(file["filePath"], tree.root)
        for item in file["messages"]:
            yield path, item.get("line", 1), f"{item['ruleId'] or 'eslint'}: {item['message']}"
