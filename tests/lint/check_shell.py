"""ShellCheck on new shell scripts.

Each file is checked alone, because following `source` makes ShellCheck analyze the libraries again for every script.
Its findings about unused and unassigned variables are therefore compared with the project's other shell files here.
"""

import json
import re
from collections.abc import Iterator

from cache import cached
from legacy import new_files
from tree import Finding, Tree

NOT_FOLLOWED = "SC1091"
# Finding: the pattern that refutes it if another file matches it. NAME stands for the variable.
USED = r"\$\{?[#!]?NAME\b|\(\(.*\bNAME\b"
ASSIGNED = r"\bNAME(\[.*\])?\+?=|\b(read|mapfile|for|local|declare|printf -v)\b.* NAME\b|\{NAME\}[<>]"
REFUTED_BY = {2034: USED, 2153: ASSIGNED, 2154: ASSIGNED}


def check(tree):
    scripts = [path for path in tree.paths if tree.is_shell(path)]
    return cached(tree, "shell", {"all": scripts}, lambda _: lint(tree, scripts))


def lint(tree: Tree, scripts: list[str]) -> Iterator[Finding]:
    for path in filter(tree.is_shell, new_files(tree)):
        for item in json.loads(tree.run("shellcheck", "--format=json", "--exclude", NOT_FOLLOWED, path)):
            if not is_refuted(item, (tree.text(other) for other in scripts if other != path)):
                yield path, item["line"], f"SC{item['code']}: {item['message']}"


def is_refuted(item, other_scripts):
    if item["code"] not in REFUTED_BY:
        return False
    name = re.match(r"(?:Possible misspelling: )?(\w+)", item["message"])[1]
    pattern = re.compile(REFUTED_BY[item["code"]].replace("NAME", name))
    return any(name in text and pattern.search(text) for text in other_scripts)
