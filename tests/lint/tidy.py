"""tidy.py BUILD: runs clang-tidy on the C files and headers that are not in legacy_files.txt.

It uses the compile commands of build/BUILD. .clang-tidy selects the checks.
"""

import concurrent.futures
import functools
import json
import os
import pathlib
import re
import sys

from cache import cached
from legacy import new_files
from tree import Finding, ToolError, Tree

TREE = Tree(pathlib.Path(__file__).resolve().parents[2])
BATCH = 8  # files for each process


@functools.cache
def direct_includes(path: str, build: str) -> list[str]:
    names = re.findall(r'^\s*#\s*include\s+"(.+?)"', TREE.text(path), flags=re.M)
    places = [os.path.join(directory, name) for name in names for directory in (os.path.dirname(path), "", build)]
    return [os.path.normpath(place) for place in places if (TREE.root / place).is_file()]


def with_includes(path: str, build: str) -> list[str]:
    found = [path]
    for file in found:
        found += [header for header in direct_includes(file, build) if header not in found]
    return found


def lint(build: str, paths: list[str]) -> list[Finding]:
    headers = "|".join(path for path in new_files(TREE) if path.endswith(".h"))

    def check(batch: list[str]) -> list[Finding]:
        output = TREE.run("clang-tidy-22", "-p", build, "--quiet", f"--header-filter=/({headers})$", *batch)
        errors = re.findall(r"^(.+?):(\d+):\d+: error: (.*)", output, flags=re.M)
        if output.strip() and not errors:
            raise ToolError(output)
        return [(os.path.relpath(path, TREE.root), int(line), message) for path, line, message in errors]

    batches = [paths[first:first + BATCH] for first in range(0, len(paths), BATCH)]
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        return [finding for findings in pool.map(check, batches) for finding in findings]


def main() -> int:
    if len(sys.argv) != 2:
        raise ToolError("usage: tidy.py BUILD, where BUILD is a subdirectory of build/")
    build = f"build/{sys.argv[1]}"
    if not (TREE.root / build / "compile_commands.json").exists():
        raise ToolError(f"{build}/compile_commands.json does not exist: build there first")
    os.environ["GLIBC_TUNABLES"] = "glibc.malloc.hugetlb=1:glibc.malloc.top_pad=16777216"  # as in runner/build
    flags = {one["command"].partition(" -o ")[0].replace(str(TREE.root), "")
             for one in json.loads(TREE.text(f"{build}/compile_commands.json"))}
    inputs = {path: with_includes(path, build) for path in new_files(TREE) if path.endswith(".c")}
    findings = cached(TREE, "tidy", inputs, functools.partial(lint, build), " ".join(sorted(flags)))
    for path, line, message in sorted(set(findings)):
        print(f"{path}:{line}: {message}")
    return 1 if findings else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except ToolError as error:
        sys.exit(f"tests/lint/tidy.py: {error}")
