"""TypeScript in strict mode on the web UI's JSDoc types. Checking every language also finds missing translations."""

import json
import re
from collections.abc import Iterator

from api_types import declarations
from cache import cached
from javascript import WEB, input_files, install_tools
from tree import Finding, Tree

CONFIG = "tests/lint/linters/tsconfig.json"
# Indented lines continue the message; errors in the configuration have no position.
ERROR = re.compile(r"^(?:(.+?)\((\d+),\d+\): )?error (TS\d+: .*(?:\n .*)*)", re.M)


def check(tree):
    return cached(tree, "types", {"all": input_files(tree)}, lambda _: lint(tree))


def lint(tree: Tree) -> Iterator[Finding]:
    tools = install_tools(tree)
    (tools / "api.d.ts").write_text(declarations(), encoding="utf-8")
    for texts in tree.root.glob(f"{WEB}/text/core.*.js"):
        language = texts.name.split(".")[1]
        project = {"extends": str(tree.root / CONFIG), "include": ["api.d.ts", f"{tree.root}/{WEB}/site"],
                   "compilerOptions": {"moduleSuffixes": [f".{language}", ""]}}
        (tools / "tsconfig.json").write_text(json.dumps(project), encoding="utf-8")
        report = tree.run("node", tools / "node_modules/typescript/bin/tsc", "--pretty", "false",
                          "--project", tools, statuses=(0, 1, 2))
        for file, line, message in ERROR.findall(report):
            yield file or CONFIG, int(line or 1), f"{message} ({language})"
