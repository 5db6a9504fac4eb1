"""metadb/schema defines each object once, lists every file in `order`, and cites no removed migration by number."""

import re

FOLDER = "metadb/schema/"

OBJECT = re.compile(r"^CREATE (?:OR REPLACE )?(?:UNIQUE )?(?:TABLE|TYPE|INDEX|SEQUENCE) \w+"
                    r"|^CREATE OR REPLACE FUNCTION \w+\(.*?\)\s+(?=RETURNS|LANGUAGE)", re.M | re.S)
TRIGGERED = re.compile(r"RETURNS trigger(?! LANGUAGE plpgsql SET search_path FROM CURRENT)")
NUMBER = re.compile(r"schema/0\d{3}\b|(?:--|//|^ ?\*).*\b(?:in|of|and|by) 0[01]\d\d\b")


def check(tree):
    files = [path for path in tree.select(".sql") if path.startswith(FOLDER)]
    order = tree.text(FOLDER + "order").split()
    today = [FOLDER + name for name in order]
    for path in files:
        if path not in today and "/changes/" not in path:
            yield FOLDER + "order", 1, f"does not list {path[len(FOLDER):]}: new databases would not include it"
        yield from check_triggers(tree, path)
    yield from check_once(tree, today)
    for path in tree.select(".sql", ".c", ".h", ".md", ".py"):
        for number, line in tree.lines(path):
            if NUMBER.search(line) and not path.startswith("tests/lint/"):
                yield path, number, "refers to a removed migration by number: name the function or current file"


def check_triggers(tree, path):
    text = tree.text(path)
    for found in TRIGGERED.finditer(text):
        yield (path, text.count("\n", 0, found.start()) + 1,
               "trigger function needs SET search_path FROM CURRENT: the caller's search path may differ")


def check_once(tree, paths):
    """Overloaded functions may share a name."""
    seen = {}
    for path in paths:
        text = tree.text(path)
        for found in OBJECT.finditer(text):
            words = " ".join(found[0].split())
            if words in seen:
                yield path, text.count("\n", 0, found.start()) + 1, f"{words} is also defined in {seen[words]}"
            seen[words] = path
