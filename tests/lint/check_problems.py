"""Each problem code has a test that names it and a Chinese text, and the manual lists the codes of `status` itself."""

import re

CATALOG = "proto/problems/problem_table.h"
STATUS = "deploy/host/command/status.sh"
ACCOUNTS = "metadb/schema/functions/operations/problem_events.sql"
TRANSLATIONS = "gateway/web/text/problem_text.zh.json"
COMMAND = re.compile("`packhouse[^`]*`")
# The suites in which a problem is caused, and not simulated.
SUITES = ("tests/db/", "tests/cluster/", "tests/bucket/", "tests/faults/", "tests/trust/", "tests/kubernetes/")


def check(tree):
    tests = "".join(tree.text(path) for path in tree.select(".py", ".c") if path.startswith(SUITES))
    catalog = dict(find(tree, CATALOG, r'^PROBLEM\(\w+, "(\w+)"'))
    local = {code: number for code, number in find(tree, STATUS, r"report_finding \w+ (\w+)") if code not in catalog}
    translated = dict(find(tree, TRANSLATIONS, r'^\t+"(\w+)": \["'))
    for path, codes in (CATALOG, catalog), (STATUS, local):
        for code, number in codes.items():
            if f'"{code}"' not in tests:
                yield path, number, f"no test causes the problem {code}"
    for code in catalog.keys() - translated.keys():
        yield CATALOG, catalog[code], f"{TRANSLATIONS} has no text for {code}"
    of_accounts = dict(find(tree, ACCOUNTS, r"SELECT '(\w+)', "))
    for code in of_accounts.keys() - translated.keys():
        yield ACCOUNTS, of_accounts[code], f"{TRANSLATIONS} has no text for {code}"
    for code in translated.keys() - catalog.keys() - of_accounts.keys():
        yield TRANSLATIONS, translated[code], f"{code} is not in {CATALOG}"
    english, chinese = dict(tree.lines(CATALOG)), dict(tree.lines(TRANSLATIONS))
    for code in catalog.keys() & translated.keys():
        if set(COMMAND.findall(english[catalog[code]])) != set(COMMAND.findall(chinese[translated[code]])):
            yield TRANSLATIONS, translated[code], f"the commands of {code} differ from those in {CATALOG}"
    for code, number in local.items():
        if f"| `{code}` |" not in tree.text("deploy/docs/problems.md"):
            yield STATUS, number, f"deploy/docs/problems.md does not list {code}"


def find(tree, path, pattern):
    for number, line in tree.lines(path):
        if not line.startswith("#") and (found := re.search(pattern, line)):
            yield found[1], number
