"""Remembers the inputs in which an external linter found nothing, so that it does not read them again.

A key is the hash of the input files, the linters' code and configuration, and the versions of all Debian packages,
which stand for the tools and the system headers. Findings are never cached. All clones of a user share the cache.
"""

import contextlib
import functools
import hashlib
import os
import pathlib
from collections.abc import Callable, Iterable

from tree import Finding, Tree

PACKAGE_VERSIONS = pathlib.Path("/var/lib/dpkg/status")
CONFIGURATION = (".clang-format", ".clang-tidy", ".flake8", ".shellcheckrc")
MAX_KEYS = 20_000  # of each linter; the least recently used are dropped


def cached(tree: Tree, name: str, inputs: dict[str, list[str]], lint: Callable[[list[str]], Iterable[Finding]],
           options: str = "") -> list[Finding]:
    """Calls lint() with those keys of `inputs` whose files have not passed in their present state."""
    if not PACKAGE_VERSIONS.exists():
        return list(lint(list(inputs)))

    @functools.cache
    def hash_file(path: str) -> str:
        return path + hashlib.sha256((tree.root / path).read_bytes()).hexdigest()

    def hash_all(prefix: str, paths: list[str]) -> str:
        return hashlib.sha256("\0".join([prefix, *map(hash_file, paths)]).encode()).hexdigest()

    linters = [path for path in tree.paths if path.startswith("tests/lint/") or path.endswith(CONFIGURATION)]
    common = hash_all(options, [str(PACKAGE_VERSIONS), *linters])
    keys = {unit: hash_all(common + unit, paths) for unit, paths in inputs.items()}
    home = os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")
    file, clean = pathlib.Path(home, "packhouse-lint", name), {}
    with contextlib.suppress(OSError):  # without a usable cache, everything is checked
        clean = dict.fromkeys(file.read_text(encoding="ascii", errors="ignore").split())
    changed = [unit for unit, key in keys.items() if key not in clean]
    findings = list(lint(changed)) if changed else []
    faulty = {path for path, _, _ in findings}
    if not faulty <= set(changed):  # as in a header: any of the units may have caused it
        faulty = set(changed)
    hash_file.cache_clear()  # a file that was edited meanwhile may not have been checked
    passed = {key for unit, key in keys.items() if unit not in faulty and key == hash_all(common + unit, inputs[unit])}
    with contextlib.suppress(OSError):
        file.parent.mkdir(parents=True, exist_ok=True)
        older = [key for key in clean if key not in passed]
        file.write_text("\n".join([*older, *passed][-MAX_KEYS:]), encoding="ascii")
    return findings
