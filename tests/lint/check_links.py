"""Every link in a Markdown file, and every page of the manual that a message or comment names, exists."""

import os
import re

MANUAL = "deploy/docs/"
LINK = re.compile(r"\]\(([^)\s]+)\)")
MENTION = re.compile(r"(?<![a-zA-Z\d_%-])((?:api/)?[a-z][a-z-]+\.md(?:#[\w.-]*\w)?)(?![a-zA-Z\d_])")
# Files of the OCI specifications, generated files, and the files of the tests' own repositories.
OTHER_FILES = {"annotations.md", "config.md", "descriptor.md", "image-index.md", "layer.md", "manifest.md",
               "media-types.md", "readme.md", "schemas.md", "version-notes.md", "guide.md"}


def prose_of(tree, path):
    """(number, line) of the lines outside code blocks."""
    fenced = False
    for number, line in tree.lines(path):
        fenced ^= line.lstrip().startswith("```")
        if not fenced:
            yield number, line


def anchors_of(tree, path):
    """The anchors that GitHub derives from the headings."""
    titles = (LINK.sub("", line.lstrip("#").strip().lower()) for _, line in prose_of(tree, path) if line[:1] == "#")
    return {re.sub(r"[^\w\- ]", "", title).replace(" ", "-") for title in titles}


def rows_of(tree, path):
    """The anchors that only the served manual has: the rows of generated tables."""
    tables = re.findall(r"^<!-- table: .*\n((?:\|.*\n)+)", tree.text(path), flags=re.M)
    return set(re.findall(r"^\| `([^`]+)`", "".join(tables), flags=re.M))


def exists(tree, source, link):
    name, _, anchor = link.partition("#")
    target = os.path.normpath(os.path.join(os.path.dirname(source), name)) if name else source
    return (tree.root / target).exists() and (
        not anchor or anchor in anchors_of(tree, target) or (source == MANUAL and anchor in rows_of(tree, target)))


def check(tree):
    for path in tree.paths:
        if path.endswith(".md"):
            for number, line in prose_of(tree, path):
                for link in LINK.findall(line):
                    if "://" not in link and not exists(tree, path, link):
                        yield path, number, f"the link to {link} is broken"
        elif ".md" in tree.text(path) and path != "tests/lint/legacy_files.txt":
            for number, line in tree.lines(path):
                for link in MENTION.findall(line):
                    if link not in OTHER_FILES and not exists(tree, MANUAL, link):
                        yield path, number, f"the manual has no {link}"
