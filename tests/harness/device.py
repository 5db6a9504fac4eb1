"""Runs `packhouse login` through the device flow."""

import contextlib
import re
import subprocess

USER_CODE = re.compile(r"\b[A-Z]{4}-[A-Z]{4}\b")


@contextlib.contextmanager
def pending_login(program, *arguments, **options):
    """Yields the URL and the code to approve, and then waits for the login to succeed without showing a token."""
    with subprocess.Popen([program, "login", "--web", *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, **options) as process:
        try:
            line = process.stdout.readline()
            assert USER_CODE.search(line), line
            yield line.split()[1], USER_CODE.search(line)[0]
            output = process.communicate(timeout=300)[0]
            assert process.returncode == 0 and "ph_" not in output, output
        finally:
            process.kill()
