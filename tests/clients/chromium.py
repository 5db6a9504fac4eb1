"""One Node.js process with one Chromium, which runs the programs in web/ for all tests of a session."""

import json
import os
import shutil
import subprocess

from harness.cluster import ROOT
from harness.nginx import certificate
from harness.run import Failed, assert_installed

INSTALLED = ROOT / "build/web"  # by tests/runner/get_npm


class Chromium:
    def __init__(self, directory):
        assert_installed(INSTALLED)
        shutil.copytree(ROOT / "tests/clients/web", directory)
        (directory / "node_modules").symlink_to(INSTALLED / "node_modules")
        self.directory, self.process = directory, None

    def run(self, program, fixtures):
        """Runs web/PROGRAM.mjs and prints its output. After a failure, the next program gets a new browser."""
        self.process = self.process or subprocess.Popen(
            ["node", "main.mjs", shutil.which("chromium-headless-shell")], cwd=self.directory, text=True,
            env={"PATH": os.environ["PATH"], "HOME": self.directory, "TMPDIR": self.directory,
                 "NODE_EXTRA_CA_CERTS": certificate(),
                 "PACKHOUSE_BROWSER_TIMEOUT": os.environ.get("PACKHOUSE_BROWSER_TIMEOUT", "300")},
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        try:
            print(json.dumps([program, fixtures]), file=self.process.stdin, flush=True)
            output = ""
            for line in self.process.stdout:
                if line == "passed\n":
                    return
                print(line, end="")
                output += line
            raise Failed([f"{program}.mjs"], self.process.wait(), output)
        except BaseException:  # pytest's timeout is not an Exception
            self.process.kill()
            self.close()
            raise

    def close(self):
        process, self.process = self.process, None
        if process:
            process.communicate(timeout=600)
