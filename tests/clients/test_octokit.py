"""Octokit, GitHub's own client for Node.js: each of its methods for packages, pages, refusals, workflows.

The programs are octokit/*.mjs.
"""

import json
import os
import re
import shutil

import pytest

from harness.cluster import ROOT
from harness.run import assert_installed, run

SHARES_CLUSTER = True

PROGRAMS = ROOT / "tests/clients/octokit"
INSTALLED = ROOT / "build/octokit"  # by tests/runner/get_npm
PACKAGES = {"pack/many": ["v5", "v4", "v3", "v2", "v1"], "single": ["v1"]}  # tags newest first, as versions are listed


class House:
    """A user and an organization of hers with the same packages, and what the programs are told of them."""

    def __init__(self, site):
        cluster = self.cluster = site.cluster
        self.ca = cluster.ca
        self.user = cluster.new_user(("repo", "admin:org", "user", "write:packages", "delete:packages"))
        self.org = f"octokit-{self.user.login}"
        cluster.new_organization(self.org, self.user.login)
        for owner in (self.user.login, self.org):
            for name, tags in PACKAGES.items():
                self.push(f"{owner}/{name}", tags)
        self.given = {
            "api": f"https://{site.registry}/api/v3", "token": self.user.token, "login": self.user.login,
            "org": self.org, "packages": list(PACKAGES), "tags": PACKAGES["pack/many"], "limit": site.limit,
            "stranger": cluster.new_user().token, "reader": cluster.new_token(self.user.login, ["read:packages"])}

    def push(self, name, tags):
        registry = self.user.registry()
        for tag in reversed(tags):
            registry.push_image(name, tag, [f"{name}:{tag}".encode()])


@pytest.fixture(scope="module")
def house(https_site):
    return House(https_site)


@pytest.fixture(scope="module")
def octokit(house, work):
    """octokit("pages") runs pages.mjs and returns what it said."""
    assert_installed(INSTALLED)
    folder = work / "octokit"
    folder.mkdir()
    for program in PROGRAMS.glob("*.mjs"):
        shutil.copy(program, folder)
    (folder / "node_modules").symlink_to(INSTALLED / "node_modules")

    def call(program):
        environment = {"NODE_EXTRA_CA_CERTS": str(house.ca), "PATH": os.environ["PATH"]}
        return run("node", f"{program}.mjs", json.dumps(house.given), cwd=folder, env=environment)
    return call


def test_no_lock_names_a_registry():
    locks = list(ROOT.glob("tests/*/*/package-lock.json"))
    assert locks
    assert [lock for lock in locks if '"resolved"' in lock.read_text(encoding="utf-8")] == []


def test_each_method_for_packages(octokit):
    assert re.match(r"29 methods", octokit("packages"))


def test_pages(octokit):
    octokit("pages")


def test_refusals(octokit):
    octokit("refusals")


def test_conditions_limits_and_versions_of_the_api(octokit):
    octokit("headers")


def test_heads_former_names_and_whole_objects(octokit):
    octokit("names")


def test_webhooks(octokit):
    octokit("hooks")


def test_workflows(octokit):
    octokit("workflow")
