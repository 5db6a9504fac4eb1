"""actionlint on the GitHub workflows, which must also name every suite that tests/run groups as all or release.

Debian does not package actionlint, so it comes from conda-forge.
"""

import json
import re
import shutil

from tree import Skipped

PACKAGE = "actionlint=1.7.12"


def check(tree):
    if shutil.which("micromamba") is None:
        raise Skipped("installing actionlint needs micromamba")
    tree.run("tests/runner/get_conda", "actionlint", PACKAGE, statuses=(0,))
    paths = [path for path in tree.select(".yml", ".yaml") if path.startswith(".github/workflows/")]
    usage = tree.run("bash", "-c", "/usr/bin/python3 -B tests/runner/main.py --help 2>&1")
    for group, workflow in (("all", "tests"), ("release", "release"), ("release", "nightly")):
        path = f".github/workflows/{workflow}.yml"
        suites = json.dumps(re.findall(rf"^  {group} .*: (.*)", usage, flags=re.M)[0].split())
        if suites not in tree.text(path):
            yield path, 1, f"the workflow must run the suites of `tests/run {group}`: {suites}"
    for item in json.loads(tree.run("build/actionlint/bin/actionlint", "-format", "{{json .}}", *paths)):
        yield item["filepath"], item["line"], f"{item['kind']}: {item['message']}"
