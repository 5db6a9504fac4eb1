"""Shared by the ESLint and TypeScript checks: the npm tools, and the web UI's scripts joined into modules.

A script in gateway/web/site is not a complete module. The gateway serves it after its texts and before the scripts
that embed.cmake appends to it, so the tools must see the same concatenation, once for each language.
"""

import contextlib
import pathlib
import re
import tempfile

from tree import Tree

WEB = "gateway/web"


def input_files(tree: Tree) -> list[str]:
    """The scripts, the rules that join them, and the sources of the API's types."""
    description = [path for path in tree.paths if path.startswith(("gateway/openapi/", "tests/harness/openapi"))]
    return [*tree.select(".js", ".mjs", ".cjs", ".ts", ".en.json", ".zh.json"), f"{WEB}/embed.cmake", *description]


def install_tools(tree):
    """Returns the directory that contains node_modules."""
    tree.run("tests/runner/get_npm", "linters", statuses=(0,))
    return tree.root / "build/linters"


class Workspace:
    """A directory of generated files that maps their lines back to the sources."""

    def __init__(self, tree, directory):
        self.tree = tree
        self.directory = directory
        self.sources = {}

    def add(self, name, sources):
        file = self.directory / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text("".join(map(self.tree.text, sources)), encoding="utf-8")
        self.sources[file] = sources

    def locate(self, file, line):
        """Returns the source path and line of a line in a generated file."""
        sources = self.sources.get((self.tree.root / file).resolve(), [file])
        for source in sources[:-1]:
            length = self.tree.text(source).count("\n")
            if line <= length:
                return source, line
            line -= length
        return sources[-1], line


@contextlib.contextmanager
def ui_modules(tree, tools):
    """A workspace with LANGUAGE/NAME.js for each module. It is inside `tools` so that imports find node_modules."""
    appended = {name: parts.split() for name, parts in
                re.findall(r"^set\(behind_(\w+) (.*)\)$", tree.text(f"{WEB}/embed.cmake"), flags=re.M)}
    names = {file.stem for file in tree.root.glob(f"{WEB}/site/*.js")}.difference(*appended.values())
    languages = [file.name.split(".")[1] for file in tree.root.glob(f"{WEB}/text/core.*.js")]
    with tempfile.TemporaryDirectory(dir=tools) as directory:
        workspace = Workspace(tree, pathlib.Path(directory).resolve())
        for language in languages:
            for file in tree.root.glob(f"{WEB}/text/*.{language}.json"):
                workspace.add(f"{language}/{file.name}", [f"{WEB}/text/{file.name}"])
            for name in names:
                parts = [f"{WEB}/text/{name}.{language}.js",
                         *(f"{WEB}/site/{part}.js" for part in [name, *appended.get(name, [])])]
                workspace.add(f"{language}/{name}.js", [part for part in parts if part in tree.paths])
        yield workspace
