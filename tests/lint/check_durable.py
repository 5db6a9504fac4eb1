"""A host's scripts rename files with `durably`, and C with proto/base/file.h, so that a power cut undoes nothing."""

import re
from collections.abc import Iterator

from tree import Finding, Tree

SCRIPTS = re.compile(r"deploy/(up|down|compose/.*|host/.*\.sh)")
BARE_MOVE = re.compile(r'(?<!durably )(?<!durably "\$\{as_owner\[@\]\}" )\bmv ')
BARE_RENAME = re.compile(r"\b(rename|mko?stemp)\(")
# These rename scratch files, sockets and pid files, or have their own disk layer.
EXEMPT = ("tests/", "storage/chunkstore/", "proto/base/file.c", "proto/async/failpoint.c", "proto/settings/process.c",
          "gateway/process/handover.c", "deploy/scanner/")


def check(tree: Tree) -> Iterator[Finding]:
    for path in tree.paths:
        if SCRIPTS.fullmatch(path):
            pattern, remedy = BARE_MOVE, "install_file, or `durably mv` after a sync"
        elif path.endswith(".c") and not path.startswith(EXEMPT):
            pattern, remedy = BARE_RENAME, "file_replace() or file_rename()"
        else:
            continue
        for number, line in tree.lines(path):
            if pattern.search(line):
                yield path, number, f"a power cut can undo this: use {remedy}"
