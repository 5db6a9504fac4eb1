"""Fixtures for tests of the command-line client: a Unix account with the client, a mock registry and a proxy."""

import contextlib
import json
import os
import pathlib
import pty
import queue
import re
import select
import shutil
import signal
import subprocess
import tempfile
import termios

import pytest

from harness.mock import Mock, body_of, send
from harness.registry import digest_of, open_connection, random_bytes

NOBODY = 65534
SCOPES = [f"--scope={scope}" for scope in ("write:packages", "delete:packages", "repo", "user", "admin:org")]


class Shell:
    """An account with its own home directory and its own copy of the client, named `packhouse`."""

    def __init__(self, cluster):
        self.home = pathlib.Path(tempfile.mkdtemp(prefix="packhouse-client-"))
        self.program = shutil.copy(cluster.dir / "bin/packhouse-client", self.home / "packhouse")
        self.login_file = self.home / ".config/packhouse/login.json"
        self.options = {"cwd": self.home}
        if os.getuid() == 0:
            os.chown(self.home, NOBODY, NOBODY)
            self.options.update(user=NOBODY, group=NOBODY, extra_groups=[])

    def attempt(self, *words, stdin="", **variables):
        return subprocess.run([self.program, *map(str, words)], input=stdin, env={"HOME": self.home, **variables},
                              capture_output=True, text=True, timeout=300, check=False, **self.options)

    def __call__(self, *words, **options):
        done = self.attempt(*words, **options)
        assert done.returncode == 0, (words, done.stdout, done.stderr)
        return done.stdout

    def json(self, *words, **options):
        return json.loads(self(*words, "--json", **options))

    def error(self, *words, **options):
        done = self.attempt(*words, **options)
        assert done.returncode == 1, (words, done.stdout, done.stderr)
        return done.stderr

    def on_terminal(self, *words, prompt, reply, meanwhile=lambda: None, columns=0, typed_ahead="", earlier=(),
                    **variables):
        """Waits for the prompt, calls `meanwhile` and types the reply, after the same for the `earlier` pairs of a
        prompt and a reply. Returns the exit status and the screen."""
        terminal, child = pty.openpty()
        termios.tcsetwinsize(child, (24, columns))
        os.write(terminal, typed_ahead.encode())
        with subprocess.Popen([self.program, *words], stdin=child, stdout=child, stderr=child, start_new_session=True,
                              env={"HOME": self.home, **variables}, **self.options) as process:
            screen = b""
            for expected, typed in (*earlier, (prompt, reply)):
                while expected.encode() not in screen:
                    assert select.select([terminal], [], [], 300)[0], screen
                    screen += os.read(terminal, 4096)
                meanwhile()
                os.write(terminal, f"{typed}\n".encode())
            process.wait(300)
        os.write(child, b"\0")
        while b"\0" not in screen:  # the echo of a reply that nobody read can follow it
            assert select.select([terminal], [], [], 300)[0], screen
            screen += os.read(terminal, 4096)
        os.close(child)
        os.close(terminal)
        return process.returncode, screen.decode()


@pytest.fixture(name="packhouse")
def new_shell(cluster):
    shell = Shell(cluster)
    yield shell
    shutil.rmtree(shell.home)


@pytest.fixture(name="owner")
def logged_in_owner(cluster, packhouse):
    """A user who is logged in and owns the organization `owner.org`."""
    owner = cluster.new_user([scope.partition("=")[2] for scope in SCOPES])
    owner.org = f"{owner.login}-org"
    cluster.new_organization(owner.org, owner.login)
    packhouse("login", cluster.url(), stdin=owner.token)
    return owner


def push(user, package, tag):
    return digest_of(user.registry().push_image(package, tag, [random_bytes(100)]))


def tags_of(packhouse, package):
    return {tag["name"]: tag["digest"] for tag in packhouse.json("tag", "list", package)}


class Interrupter(Mock):
    """Forwards a command's requests to the registry, and terminates the command instead of forwarding one change."""

    def __init__(self, cluster, allowed_changes):
        self.registry, self.allowed_changes, self.clients = cluster.url(), allowed_changes, queue.Queue()
        super().__init__()
        self.server.RequestHandlerClass.do_DELETE = self.server.RequestHandlerClass.do_GET

    def answer(self, request):
        body = body_of(request)
        if request.command != "GET" and not re.search(b"dry_run|/v3/effect/", request.path.encode() + body):
            self.allowed_changes -= 1
        if self.allowed_changes < 0:
            self.clients.get(timeout=300).terminate()
            return
        with contextlib.closing(open_connection(self.registry)) as registry:
            registry.request(request.command, request.path, body or None, dict(request.headers))
            response = registry.getresponse()
            scopes = {"X-OAuth-Scopes": response.getheader("X-OAuth-Scopes", "")}
            send(request, response.status, response.read(), **scopes)


@pytest.fixture(name="interrupted")
def interrupted_command(cluster, packhouse, owner):
    """Runs a command until it has made `changes` changes, and returns its standard output and standard error."""
    def run_until(changes, *words):
        with contextlib.closing(Interrupter(cluster, changes)) as proxy, subprocess.Popen(
                [packhouse.program, *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                env={"PACKHOUSE_URL": proxy.url, "PACKHOUSE_TOKEN": owner.token}) as client:
            proxy.clients.put(client)
            output = client.communicate(timeout=300)
        assert client.returncode == -signal.SIGTERM, output
        return output

    return run_until


class Server(Mock):
    """Records requests, and responds with `self.responses[path]`: status, body and headers."""

    def __init__(self):
        self.requests, self.responses = [], {}
        super().__init__()

    def answer(self, request):
        self.requests.append((request.path, request.headers, body_of(request)))
        status, body, headers = self.responses.get(request.path, (200, {"login": "mock"}, {}))
        send(request, status, body, **headers)


@pytest.fixture(name="server")
def new_server():
    server = Server()
    yield server
    server.close()
