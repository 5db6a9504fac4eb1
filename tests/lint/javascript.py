"""Shared by the checks that run npm tools."""

from tree import Tree

WEB = "gateway/web"


def input_files(tree: Tree) -> list[str]:
    """The scripts, their texts, and the sources of the API's types."""
    return [*tree.select(".js", ".mjs", ".cjs", ".ts"),
            *(path for path in tree.paths if path.startswith(("gateway/openapi/", "tests/harness/openapi"))),
            *(path for path in tree.select(".json") if path.startswith(WEB))]


def install_tools(tree):
    """Returns the directory that contains node_modules."""
    tree.run("tests/runner/get_npm", "linters", statuses=(0,))
    return tree.root / "build/linters"
