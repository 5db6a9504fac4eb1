"""New C files are exactly as clang-format makes them."""

import re
import shutil
import subprocess
from collections.abc import Iterator

from cache import cached
from legacy import new_files
from tree import Finding, Skipped, Tree


def check(tree):
    if shutil.which("clang-format-22") is None:
        raise Skipped("clang-format-22 is not installed, and other versions format differently")
    paths = [path for path in new_files(tree) if path.endswith((".c", ".h"))]
    return cached(tree, "format", {path: [path] for path in paths}, lambda changed: lint(tree, changed))


def lint(tree: Tree, paths: list[str]) -> Iterator[Finding]:
    result = subprocess.run(["clang-format-22", "--dry-run", *paths], cwd=tree.root, capture_output=True, text=True,
                            check=False)
    seen = set()
    for path, number in re.findall(r"^(\S+?):(\d+):\d+: (?:warning|error): code should be clang-formatted",
                                   result.stderr, flags=re.M):
        if path not in seen:  # one line a file is enough
            seen.add(path)
            yield path, int(number), "incorrect formatting: run clang-format-22 -i " + path
    if result.returncode != 0 and not seen:
        yield ".clang-format", 1, "clang-format-22 failed: " + result.stderr.strip()[-300:]
