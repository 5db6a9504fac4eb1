"""The project's files as the checks see them: what git tracks or would track, read once."""

import os
import pathlib
import re
import subprocess

TOOL_TIMEOUT = 900  # seconds

Finding = tuple[str, int, str]  # path, line, message


class Skipped(Exception):
    """The check cannot run on this machine; the argument is the reason."""


class ToolError(Exception):
    """An external tool could not be installed, or failed without a finding."""


class Tree:
    def __init__(self, root):
        self.root = pathlib.Path(root)
        self.paths = self._list()
        self._text = {}

    def _list(self):
        command = ["git", "-c", "safe.directory=*", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
        try:
            out = subprocess.run(command, cwd=self.root, check=True, capture_output=True).stdout
            names = out.decode().split("\0")
        except (subprocess.CalledProcessError, FileNotFoundError):
            names = list(self._walk())  # unpacked from an archive
        return sorted({name for name in names if name and (self.root / name).is_file()})

    def _walk(self):
        for folder, below, files in os.walk(self.root):
            here = os.path.relpath(folder, self.root)
            below[:] = [b for b in below if not (here == "." and (b in ("var", ".git") or b.startswith("build")))]
            for name in files:
                yield os.path.normpath(os.path.join(here, name))

    def select(self, *endings):
        return [path for path in self.paths if path.endswith(endings)]

    def run(self, *command, statuses=(0, 1)):
        """Runs a tool in the root directory. Most linters exit with 1 if they have findings."""
        try:
            result = subprocess.run(command, cwd=self.root, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                                    timeout=TOOL_TIMEOUT, check=False)
        except FileNotFoundError as error:
            raise ToolError(f"{command[0]} is not installed; see deploy/packages/test") from error
        except subprocess.TimeoutExpired as error:
            raise ToolError(f"{command[0]} did not finish in {TOOL_TIMEOUT} s") from error
        # An interpreter also exits with 1 if it crashes or lacks the linter's module, but prints no findings then.
        if result.returncode not in statuses or (result.returncode != 0 and not result.stdout):
            output = (result.stderr or result.stdout).strip()[-1000:]
            raise ToolError(f"{command[0]} exited with status {result.returncode}: {output}")
        return result.stdout

    def text(self, path):
        if path not in self._text:
            self._text[path] = (self.root / path).read_text(encoding="utf-8", errors="replace")
        return self._text[path]

    def lines(self, path):
        """(number, line) from 1; a binary file has no lines"""
        text = self.text(path)
        return [] if "\0" in text else list(enumerate(text.splitlines(), 1))

    def is_script(self, path):
        return path.endswith((".sh", ".py")) or self.text(path).startswith("#!")

    def is_shell(self, path):
        return path.endswith((".sh", ".bash")) or re.match(r"#!.*\b(ba)?sh\b", self.text(path)) is not None
