"""The releases of Packhouse: their commits, sources and programs."""

import fcntl
import shutil
import subprocess

import pytest

from .cluster import ROOT
from .run import run

COMMITS = {"0.1.0": "3805427", "0.2.0": "f17b25ec", "0.3.0": "7149c5ba", "0.4.0": "ea64b370", "0.5.0": "15ec69cd",
           "0.6.0": "a0fbae37", "0.7.0": "34569c28"}
PREVIOUS = list(COMMITS)[-1]
SERVERS = ("gateway/packhouse-gateway", "storage/packhouse-storage", "metadb/packhouse-metadb")
CLIENT = "deploy/client/packhouse-client"


def extract(release, directory):
    """Writes the sources of a release into an existing directory. Skips the test if the history lacks them."""
    git = ["git", f"--git-dir={ROOT}/.git"]
    if not shutil.which("git") or subprocess.run([*git, "cat-file", "-e", COMMITS[release]], check=False).returncode:
        pytest.skip(f"the Git history lacks release {release}: this is a shallow clone or a source archive")
    archive = subprocess.run([*git, "archive", COMMITS[release]], stdout=subprocess.PIPE, check=True).stdout
    subprocess.run(["tar", "-xC", directory], input=archive, check=True)


def build(release, programs=SERVERS):
    """Returns the sources of a release, with the programs in programs/. They are built once, unoptimized."""
    root = ROOT / "build/released" / release
    root.mkdir(parents=True, exist_ok=True)
    with open(root / "lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not all((root / "programs" / program).exists() for program in programs):
            extract(release, root)
            run("cmake", "-S", root, "-B", root / "programs", "-G", "Ninja", "-DPACKHOUSE_BUILD=check",
                "-DPACKHOUSE_TESTS=OFF", f"-DCMAKE_C_COMPILER_LAUNCHER={shutil.which('ccache') or ''}", timeout=600)
            run("env", "CCACHE_DEPEND=1", f"CCACHE_BASEDIR={root}",
                "ninja", "-C", root / "programs", *programs, timeout=1400)
    return root
