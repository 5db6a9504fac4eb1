"""The gateway's routes, read from its source: so that a test that goes through all of them cannot miss a new one."""

import pathlib
import re

TABLE = pathlib.Path(__file__).resolve().parents[2] / "gateway/route_table.c"


def expanded(text, macro):
    """The table with the calls of a macro expanded. Its parameters are a path and any number of rights."""
    rows = re.search(rf"^#define {macro}\(P((?:, \w+)*)\)[ \t]*\\\n((?:.*\\\n)*.*\n)", text, flags=re.M)

    def expand(call):
        lines = re.sub(r"[ \t]*\\$", "", rows[2], flags=re.M)
        for parameter, right in zip(rows[1].split(", ")[1:], call[2].split(", ")[1:]):
            lines = re.sub(rf"\b{parameter},", f"{right},", lines)
        return re.sub(r'P(?: "([^"]+)")?,', lambda row: f'"{call[1]}{row[1] or ""}",', lines)

    return re.sub(rf'^\t{macro}\("([^"]+)"((?:, \w+)*)\)$', expand, text.replace(rows[0], ""), flags=re.M)


def routes():
    """[(method, pattern, the name of the right it needs)], in the table's order. HEAD stands beside GET, unless that
    changes something."""
    text = TABLE.read_text(encoding="utf-8")
    for macro in ("PACKAGE", "PACKAGE_PAGES", "TEAM", "HOOKS", "REMOTES", "TRUST", "DELEGATIONS"):
        text = expanded(text, macro)
    paths = dict(re.findall(r'^#define (UPLOADS?) +"([^"]+)"', text, flags=re.M))
    rows = re.findall(r'^\t\{([A-Z_ |]+), +("[^"]+"|UPLOADS?), +([A-Z_]+),', text, flags=re.M)
    assert len(rows) == len(re.findall(r"^\t\{[A-Z]", text, flags=re.M)) > 20
    found = []
    for methods, path, right in rows:
        for method in methods.split(" | "):
            found.append((method.removeprefix("METHOD_"), paths.get(path, path.strip('"')), right))
            if method == "METHOD_GET" and right != "OIDC_CALLBACK":
                found.append(("HEAD", *found[-1][1:]))
    return found
