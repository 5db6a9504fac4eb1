"""Decides which files the linters check: all but those in legacy_files.txt.

legacy.py SUFFIX...    prints the files with these suffixes that the linters check
"""

import collections
import os
import pathlib
import sys

from tree import Tree

HERE = pathlib.Path(__file__).resolve().parent


def new_files(tree):
    listed = {line for line in (HERE / "legacy_files.txt").read_text(encoding="utf-8").splitlines()
              if not line.startswith("#")}
    unlisted = [path for path in tree.paths if path not in listed]
    # A listed file that is gone has moved if exactly one unlisted file has its name.
    gone = {os.path.basename(path) for path in listed.difference(tree.paths)}
    counts = collections.Counter(map(os.path.basename, unlisted))
    moved = {name for name in gone if counts[name] == 1}
    return [path for path in unlisted if os.path.basename(path) not in moved]


if __name__ == "__main__":
    for file in new_files(Tree(HERE.parent.parent)):
        if file.endswith(tuple(sys.argv[1:])):
            print(file)
