"""actionlint on the GitHub workflows. Debian does not package it, so it comes from conda-forge."""

import json
import shutil

from tree import Skipped

PACKAGE = "actionlint=1.7.12"


def check(tree):
    if shutil.which("micromamba") is None:
        raise Skipped("installing actionlint needs micromamba")
    tree.run("tests/runner/get_conda", "actionlint", PACKAGE, statuses=(0,))
    paths = [path for path in tree.select(".yml", ".yaml") if path.startswith(".github/workflows/")]
    for item in json.loads(tree.run("build/actionlint/bin/actionlint", "-format", "{{json .}}", *paths)):
        yield item["filepath"], item["line"], f"{item['kind']}: {item['message']}"
