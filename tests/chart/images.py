"""Directories that contain only the commands of a container image, for use as the PATH of its scripts."""

import os
import pathlib
import shutil
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
CODENAMES = ["bookworm", "trixie"]  # deploy/image uses the packages of the Debian release that it runs on


def link(directory, files):
    """Links the files into the directory, unless it has a command of that name, and returns the directory."""
    directory.mkdir(exist_ok=True)
    for file in map(pathlib.Path, files):
        if not os.path.lexists(directory / file.name):
            (directory / file.name).symlink_to(file)
    return directory


def busybox_commands(directory, codename):
    """The image of deploy/image, without the Packhouse programs.

    BusyBox is the image's own static binary. This machine's programs stand in for the dynamically linked ones.
    """
    done = subprocess.run([ROOT / "tests/chart/get_image_packages"], stderr=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        pytest.skip(done.stderr)
    files = (ROOT / "build/image-packages" / codename / "usr/bin").iterdir()
    return link(directory, filter(None, (file if file.resolve().name == "busybox" else shutil.which(file.name)
                                         for file in files)))
