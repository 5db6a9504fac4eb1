"""A directory that imitates a clone with a running registry, in which the manual's commands run as printed."""

import pathlib
import re
import shlex
import subprocess

from .cluster import ROOT


def make_clone(folder, cluster):
    """Its `var` is the cluster, and its scripts are those of the real clone, for this cluster."""
    (folder / "deploy").mkdir(parents=True)
    (folder / "var").symlink_to(cluster.dir)
    for name, options in (("up", cluster.common), ("down", cluster.common[:2]), ("packhouse", cluster.common[:2])):
        script = folder / "deploy" / name
        words = shlex.join(str(word) for word in (ROOT / "deploy" / name, *options))
        script.write_text(f'#!/bin/sh\nexec {words} "$@"\n', encoding="utf-8")
        script.chmod(0o755)


def blocks_of(page):
    """What is fenced as `shell`: commands that a test of their own runs, one block after the other."""
    return re.findall(r"^```shell\n(.*?)^```", page.read_text(encoding="utf-8"), re.DOTALL | re.MULTILINE)


def run_in_place(clone, commands, places):
    """Runs them in the clone, where they see other things at some `places`: {path: what is there}."""
    binds = [f"mount --rbind {shlex.quote(str(there))} {shlex.quote(str(path))}" for path, there in places.items()]
    script = "\n".join(["set -eEuo pipefail", "trap 'echo \"this failed: $BASH_COMMAND\"' ERR", *binds, commands])
    packhouse_up = shlex.join(str(word) for word in ("--build-dir", pathlib.Path(clone / "var/bin").resolve(),
                                                     "--no-build", "--no-install"))
    done = subprocess.run(["unshare", "--mount", "bash", "-c", script], cwd=clone, stdin=subprocess.DEVNULL,
                          env={"PATH": f"{clone}/deploy:/usr/sbin:/usr/bin:/sbin:/bin", "LANG": "C.UTF-8", "HOME": "/",
                               "PACKHOUSE_UP": packhouse_up},
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=900, check=False)
    assert done.returncode == 0, done.stdout[-6000:]
    return done.stdout
