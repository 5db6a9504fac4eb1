"""Running programs in tests, and waiting: always with a deadline, and with words in the failure's text."""

import subprocess
import time


class Failed(AssertionError):
    """A program ended with another status than 0; its words are in .output."""

    def __init__(self, command, status, output):
        super().__init__(f"{' '.join(map(str, command))}\nended with {status} and said:\n{output[-6000:]}")
        self.output = output


def run(*command, timeout=600, **options):
    """Its stdout and stderr together; raises Failed."""
    done = subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=timeout, check=False, stdin=subprocess.DEVNULL, **options)
    if done.returncode != 0:
        raise Failed(command, done.returncode, done.stdout)
    return done.stdout


def wait_for(what, happened, seconds=600):
    """A bound for what would never happen; what takes how long is not tested."""
    began, pause = time.monotonic(), 0.01
    while not happened():
        waited = time.monotonic() - began
        assert waited < seconds, f"after {seconds} s: {what}"
        time.sleep(pause)
        pause = min(2 * pause, max(0.2, waited / 10), 1)  # a look may cost a process, or a new connection


def await_installed(folder):
    """What tests/runner/get_npm installs there: it begins beside the tests, and holds its lock meanwhile."""
    folder.mkdir(parents=True, exist_ok=True)
    run("flock", "--timeout", 600, folder / ".lock", "true", timeout=660)
    failed = folder / "failed"
    assert (folder / "made-for").exists(), (
        failed.read_text(encoding="utf-8") if failed.exists() else "tests/runner/get_npm was not called")
