"""The commands of README.md and of the manual run as they are printed.

All blocks of a page that are fenced as `sh` are run in one shell, one after the other, in a folder that looks like a
clone with a running registry. Who reads a page has followed the first steps before, and mostly other pages, too: so
they do not get into each other's way. What cannot run here (another machine, a file for cron, an answer) is fenced as
`text`, `console`, `json` and so on. Blocks of `shell` have a test of their own.

A page whose examples "continue the quick start" begins with the variables that the quick start has set.
"""

import functools
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

import pytest

from harness.clone import make_clone
from harness.cluster import ROOT
from harness.dockerd import Dockerd
from harness.proxy import Proxy

TAKES_LONG = True

README = ROOT / "README.md"
FIRST_STEPS = ROOT / "deploy/docs/quick-start.md"
PAGES = [README, FIRST_STEPS, *sorted(set(FIRST_STEPS.parent.rglob("*.md")) - {FIRST_STEPS})]

# In the first line, which is a page's heading: what fails is named with its line in the page.
STRICT = "set -eEuo pipefail; trap 'echo \"${BASH_SOURCE##*/}:$LINENO: this failed: $BASH_COMMAND\"' ERR"
CONTINUES = re.compile(r"continues? the \[quick start\]")


def commands_of(page):
    """The page as a script: commands stand in the lines in which they are printed, all else is empty."""
    lines, fence = [], None
    for line in page.read_text(encoding="utf-8").splitlines():
        mark = re.match(r"\s*```(\w*)", line)
        if mark:
            fence = mark.group(1) if fence is None else None
        lines.append(line if fence == "sh" and not mark else "")
    assert fence is None, f"{page.name}: a fence is not closed"
    return lines


PAGES_WITH_COMMANDS = [page for page in PAGES if any(commands_of(page))]
# Other tests run the same commands.
LARGE_PAGES = {"quick-start-zh", "configuration", "disaster-recovery", "disks", "networking"}


@pytest.fixture(name="docker", scope="module")
def docker_daemon():
    """A daemon of the tests' own; /var/tmp, because /tmp may be small and in memory."""
    if os.getuid() != 0:
        pytest.skip("a docker daemon needs root")
    folder = pathlib.Path(tempfile.mkdtemp(prefix="packhouse-manual-", dir="/var/tmp"))
    folder.chmod(0o755)
    daemon = Dockerd(folder)
    yield daemon
    daemon.stop()
    shutil.rmtree(folder, ignore_errors=True)


class Reader:
    """Somebody with a clone in which `deploy/up` has been run, and with docker."""

    def __init__(self, cluster, docker, folder):
        self.cluster, self.followed = cluster, set()
        self.clone, self.home = folder / "clone", folder / "home"
        self.home.mkdir()
        make_clone(self.clone, cluster)
        shutil.copy(README, self.clone)
        self.environment = {"PATH": f"{self.clone}/deploy:{os.environ['PATH']}", "LANG": "C.UTF-8",
                            "HOME": str(self.home),
                            "PACKHOUSE_UP": " ".join(str(word) for word in cluster.common[2:]),
                            "DOCKER_HOST": docker.socket, "DOCKER_CONFIG": str(self.home / "docker")}

    def follow(self, page):
        if page not in (README, FIRST_STEPS) and FIRST_STEPS not in self.followed:
            self.follow(FIRST_STEPS)
        self.followed.add(page)
        lines = commands_of(page)
        assert not lines[0], f"{page.name} begins with a heading"
        lines[0] = STRICT
        if page == FIRST_STEPS:
            lines.append('declare -p "${!PACKHOUSE_@}" >~/quick-start.env')
        elif page != README and CONTINUES.search(page.read_text(encoding="utf-8")):
            lines[0] += "; . ~/quick-start.env"
        script = self.home / page.name
        script.write_text("\n".join([*lines, ""]), encoding="utf-8")
        done = subprocess.run(["bash", script], cwd=self.clone, env=self.environment, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=900, check=False)
        print(done.stdout)
        assert done.returncode == 0, f"{page.relative_to(ROOT)}:\n{done.stdout[-6000:]}"


@pytest.fixture(name="new_reader", scope="module")
def make_reader(start_cluster, docker, tmp_path_factory):
    return lambda **options: Reader(start_cluster(storage=3, **options), docker, tmp_path_factory.mktemp("reader"))


@pytest.fixture(name="reader", scope="module")
def reader_of_most_pages(new_reader):
    with Proxy() as proxy:  # it refuses the example hosts, such as the identity provider
        yield functools.cache(lambda: new_reader(settings={"gateway.outgoing_proxy": proxy.url,
                                                           "gateway.outgoing_no_proxy": "localhost,127.0.0.1"}))


def needs_a_registry_of_its_own(page):
    """It begins one, or starts and stops processes."""
    return page == README or any(re.search(r"(deploy/|packhouse )(up|down)\b", line) for line in commands_of(page))


@pytest.mark.parametrize("page", [
    pytest.param(page, id=page.stem, marks=[pytest.mark.large] if page.stem in LARGE_PAGES else [])
    for page in PAGES_WITH_COMMANDS])
def test_page(page, reader, new_reader):
    if needs_a_registry_of_its_own(page):
        own = new_reader()
        own.follow(page)
        own.cluster.stop()
    else:
        reader().follow(page)
