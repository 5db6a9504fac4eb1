"""Running programs in tests, and waiting: always with a deadline, and with words in the failure's text."""

import os
import re
import shlex
import subprocess
import sys
import time

SEED = os.environ.get("PACKHOUSE_TEST_SEED") or "1"  # soaks choose a new one in each run


class Failed(AssertionError):
    """A program ended with another status than 0; its words are in .output."""

    def __init__(self, command, status, output):
        super().__init__(f"{' '.join(map(str, command))}\nended with {status} and said:\n{output[-6000:]}")
        self.output = output


def strip_asan_notice(output):
    """Removes the line that AddressSanitizer prints when a program starts its first task."""
    return re.sub(r"==\d+==WARNING: ASan doesn't fully support makecontext.*\n", "", output)


def run(*command, timeout=600, terminal=False, **options):
    """Its stdout and stderr together; raises Failed."""
    if terminal:
        command = ("env", "TERM=xterm", "SHELL=/bin/sh", "script", "-qec", shlex.join(map(str, command)), "/dev/null")
    done = subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=timeout, check=False, stdin=subprocess.DEVNULL, **options)
    output = strip_asan_notice(done.stdout)
    if done.returncode != 0:
        raise Failed(command, done.returncode, output)
    return output


def assert_no_real_credentials_source(settings):
    """Without bucket.credentials_url, these kinds of credentials come from a cloud's metadata address."""
    if settings.get("bucket.credentials") in ("instance", "container"):
        assert re.match(r"https?://(127\.[\d.]+|localhost):", settings.get("bucket.credentials_url") or ""), (
            "bucket.credentials_url must be the loopback address of a mock")


def wait_for(what, happened, seconds=600):
    """The suite's only polling loop: calls happened() until it returns a true value, and returns that value.

    The limit only ends a wait that would never end; no test asserts how long something takes. The failure message is
    `what`, followed by the values that the last call saw.
    """
    began, pause = time.monotonic(), 0.01
    while (waited := time.monotonic() - began) < seconds:
        if value := happened():
            return value
        time.sleep(pause)
        pause = min(2 * pause, max(0.2, waited / 10), 1)  # a look may cost a process, or a new connection
    value, seen = observe(happened)
    assert value, f"after {seconds} s: {what}; last seen: " + "; ".join([*seen[-8:], f"result {value!r}"])
    return value


def observe(condition):
    """Calls condition(). Returns its result, and what each Python function that it called directly returned: a
    comparison such as `count() == 0` yields only False."""
    here, seen = sys._getframe(), []

    def record(frame, event, value):
        caller = frame.f_back
        if event != "return" or caller is None or caller.f_back is not here:
            return
        if isinstance(value, dict):  # of hundreds of metrics, those that the condition names
            named = [*caller.f_code.co_consts, *(one for one in caller.f_locals.values() if isinstance(one, str))]
            value = {key: one for key, one in value.items() if key in named} or value
        text = repr(value)
        seen.append(f"{frame.f_code.co_name}() = {text if len(text) <= 600 else text[:100] + '…' + text[-500:]}")

    sys.setprofile(record)
    try:
        return condition(), seen
    finally:
        sys.setprofile(None)


def assert_installed(folder):
    """tests/runner/get_npm has installed its packages there."""
    failed = folder / "failed"
    assert (folder / "made-for").exists(), (
        failed.read_text(encoding="utf-8") if failed.exists() else f"run tests/runner/get_npm {folder.name} first")
