"""A test mentions each setting, and its "read by" column names exactly the programs whose code uses it.

A program's code is everything that check_arrows.py lets the directory of its main() include.
"""

import re
from collections.abc import Iterator

from check_arrows import BELOW, room_of
from csource import code_of
from tree import Finding, Tree

TABLE = "proto/settings/settings_table.h"
PROGRAMS = {"BY_GATEWAY": "gateway", "BY_KEEPER": "metadb/cli", "BY_STORAGE": "storage/daemon",
            "BY_SCANNER": "deploy/scanner"}
NOT_USED_BY = {("database.direct_url", "BY_GATEWAY"),  # only validated, for `--check`
               ("cluster.peer_timeout", "BY_SCANNER")}  # read by peer_timeout_ms(), which this program does not call
NO_TESTS = ("tests/unit/test_settings.c", "tests/lint/", "tests/bench/")  # these do not check the effect of a setting
ROW = re.compile(r'SETTING_\w+\((\w+), "([\w.]+)", \([^)]*\), ([^,]+),')


def check(tree: Tree) -> Iterator[Finding]:
    members = {path: set(re.findall(r"(?:->|\bvalues\.)(\w+)", code_of(tree.text(path))))
               for path in tree.select(".c", ".h") if room_of(path)}
    tested = {name for path in tree.select(".c", ".py") if path.startswith("tests/") and not path.startswith(NO_TESTS)
              for name in re.findall(r"\w+(?:\.\w+)?", tree.text(path))}
    for number, line in tree.lines(TABLE):
        if not (row := ROW.match(line)):
            continue
        member, key, column = row.groups()
        if not tested & {key, member} and not any(name.endswith(f".{member}") for name in tested):
            yield TABLE, number, f"no test mentions {key}: test its effect, as in tests/cluster/test_setting_effects.py"
        listed = PROGRAMS if column == "BY_ALL" else column.split(" | ")
        for reader, directory in PROGRAMS.items():
            users = [path for path, used in members.items() if member in used and room_of(path) in BELOW[directory]]
            if users and reader not in listed and (key, reader) not in NOT_USED_BY:
                yield TABLE, number, f"{users[0]} reads {key}: add {reader} to its readers"
            elif reader in listed and not users:
                yield TABLE, number, f"no code of that program reads {key}: remove {reader} from its readers"
