"""A host whose registry, data disk and backups are on loop devices."""

import hashlib
import os
import pathlib
import re
import subprocess
import tempfile
import time

from harness.cluster import ROOT, Cluster
from harness.power import cut_power
from harness.registry import random_bytes
from harness.run import Failed, run

# Files that need not be durable, and those that running processes write, for which the pulls vouch.
VOLATILE = re.compile(r"""(.*/)?(lost\+found|journal-\w+|\.lock|\.packhouse-\w+|openssl\.log|log|cache)
    |(.*/)?run/(?!needs-restore|restoring|promoting|.*\.leaves).*
    |var/data/postgres(\.new)?/(?!\w+\.(conf|signal)$).*
    |(var/data/)?storage-[\w.-]+/.*
    |var/scanner/data/(?!database(/6)?$|database/6/(vulnerability\.db|import\.json)$).*""", re.X)
# No restart may change these.
IDENTITY = re.compile(r"var/(packhouse\.options|data/keys/.*|tls/.*)")


class Host(Cluster):
    """`system` has the registry's directory, and `other` is for --disk and backups."""

    def __init__(self, build_dir, system, other):
        super().__init__(build_dir, storage=1, workers=1, settings={"keeper.trash_window": "8d"})
        self.dir.rmdir()
        self.system, self.other, self.dir = system, other, system.path / "var"
        self.common[1] = self.dir
        self.build_options = self.common[2:-1]
        self.user, self.images = None, {}
        self.environment = {**os.environ, "HOME": str(system.path / "home"), "XDG_CONFIG_HOME": "",
                            "PACKHOUSE_UP": " ".join(map(str, self.build_options))}

    def create(self, *options):
        """Starts a registry with an image. Everything is durable afterward, so a test sees only its own command."""
        self.dir.mkdir()
        self.clone_database()
        self.first += options
        self.up()
        self.push()
        self.sync()

    def sync(self):
        self.system.sync()
        self.other.sync()

    def push(self, size=300_000):
        self.user = self.user or self.new_user()
        tag, layers = f"v{len(self.images)}", [random_bytes(size)]
        self.images[tag] = (self.user.registry().push_image(f"{self.user.login}/app", tag, layers), layers)

    def pull_all(self):
        for tag, image in self.images.items():
            assert self.user.registry().pull_image(f"{self.user.login}/app", tag) == image

    def command_line(self, *words):
        return [str(word) for word in (ROOT / "deploy/packhouse", "--dir", self.dir, *words)]

    def packhouse(self, *words):
        return run(*self.command_line(*words), env=self.environment)

    def entries(self):
        """Yields the name on its disk and the os.DirEntry of everything that has to be durable."""
        pending = [(disk.path, "") for disk in (self.system, self.other)]
        for directory, prefix in pending:
            try:
                entries = list(os.scandir(directory))
            except FileNotFoundError:
                continue
            for entry in entries:
                if not VOLATILE.fullmatch(name := prefix + entry.name):
                    yield name, entry
                    if entry.is_dir(follow_symlinks=False):
                        pending.append((entry.path, name + "/"))

    def files(self):
        def describe(path):
            status = path.lstat()
            content = (path.readlink() if path.is_symlink() else
                       path.is_file() and hashlib.sha256(path.read_bytes()).hexdigest())
            return oct(status.st_mode), status.st_uid, content

        return {name: describe(pathlib.Path(entry.path)) for name, entry in self.entries()}

    def identity(self):
        return {name: file for name, file in self.files().items() if IDENTITY.fullmatch(name)}

    def cut(self):
        """Asserts that a cut changes no file."""
        before = self.files()
        cut_power(self.system, self.other)
        self.idle.clear()
        assert not (changed := dict(sorted(before.items() ^ self.files().items(), key=str))), changed

    def boot(self):
        """Asserts that a plain `up` starts the same registry, with all of its images."""
        before = self.identity()
        self.up()
        assert self.identity() == before, self.identity().items() ^ before.items()
        self.pull_all()

    def run_until(self, changes, command, stdin=""):
        """Cuts the power once the command was seen to change files so many times. Returns False in that case."""
        def names():
            return {(name, entry.inode()) for name, entry in self.entries()}

        seen = names()
        with tempfile.TemporaryFile("w+") as output, subprocess.Popen(
                command, env=self.environment, stdin=subprocess.PIPE, stdout=output, stderr=output, text=True,
                start_new_session=True) as process:
            process.stdin.write(stdin)
            process.stdin.close()
            while process.poll() is None:
                before, seen = seen, names()
                if seen != before and (changes := changes - 1) == 0:
                    cut_power(self.system, self.other, session=process.pid, commit_journal=True)
                    self.idle.clear()
                    print("cut after a change of", *sorted({name for name, _ in seen ^ before}))
                    return False
                time.sleep(0.005 if changes > 0 else 0.1)
            output.seek(0)
            if process.returncode != 0:
                raise Failed(command, process.returncode, output.read())
        return True
