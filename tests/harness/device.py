"""The device flow: its requests, and `packhouse login`."""

import contextlib
import re
import subprocess

from harness.registry import ok

GRANT = "urn:ietf:params:oauth:grant-type:device_code"
USER_CODE = re.compile(r"\b[A-Z]{4}-[A-Z]{4}\b")


def device_token(browser, scope):
    """Returns the token of a device login that this browser approves."""
    def post(path, **form):
        return ok(browser.session.post(f"{browser.base}/login/{path}", form, timeout=120), 200).json()

    codes = post("device/code", client_id="test", scope=scope)
    ok(browser.call("POST", "session/device-login", {"user_code": codes["user_code"], "decision": "approve"}), 200)
    return post("oauth/access_token", device_code=codes["device_code"], grant_type=GRANT)["access_token"]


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
