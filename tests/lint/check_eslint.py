"""ESLint's recommended rules on the web UI and on new JavaScript tests."""

import json
from collections.abc import Iterator

from cache import cached
from javascript import WEB, input_files, install_tools, ui_modules
from legacy import new_files
from tree import Finding, Tree

CONFIG = "tests/lint/linters/eslint.config.mjs"


def check(tree):
    return cached(tree, "eslint", {"all": input_files(tree)}, lambda _: lint(tree))


def lint(tree: Tree) -> Iterator[Finding]:
    tools = install_tools(tree)
    with ui_modules(tree, tools) as workspace:
        workspace.add("eslint.config.mjs", [CONFIG])
        for path in new_files(tree):
            if path.endswith((".js", ".mjs", ".cjs")) and not path.startswith(WEB) and path != CONFIG:
                workspace.add(path, [path])
        report = tree.run("node", tools / "node_modules/eslint/bin/eslint.js", "--format=json", workspace.directory)
        for file in json.loads(report):
            for item in file["messages"]:
                path, line = workspace.locate(file["filePath"], item.get("line", 1))
                yield path, line, f"{item['ruleId'] or 'eslint'}: {item['message']}"
