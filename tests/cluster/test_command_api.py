"""`packhouse api`: methods, request bodies, paging, tokens and usage errors."""

import json
import os
import subprocess

import pytest

from harness.cluster import ROOT

SHARES_CLUSTER = True


@pytest.fixture(name="api")
def api_command(cluster):
    def call(*arguments, token=None, stdin=""):
        environment = {**os.environ, **({"PACKHOUSE_TOKEN": token} if token else {})}
        return subprocess.run([ROOT / "deploy/packhouse", "--dir", cluster.dir, "api", *arguments], input=stdin,
                              env=environment, capture_output=True, text=True, timeout=120, check=False)
    return call


def test_bodies_methods_and_paging(api, cluster, tmp_path):
    org = f"{cluster.new_user().login}-org"
    owner = json.loads(api("/api/v3/user").stdout)["login"]
    assert api("admin/organizations", "--data", json.dumps({"login": org, "admin": owner})).returncode == 0
    (tmp_path / "team.json").write_text('\ufeff{"name": "one"}\r\n', encoding="utf-8")
    assert json.loads(api(f"orgs/{org}/teams", "--input", tmp_path / "team.json").stdout)["slug"] == "one"
    assert json.loads(api(f"orgs/{org}/teams", "--input", "-", stdin='{"name": "two"}').stdout)["slug"] == "two"

    pages = api(f"orgs/{org}/teams?per_page=1", "--paginate").stdout.splitlines()
    assert sorted(team["slug"] for page in pages for team in json.loads(page)) == ["one", "two"]
    assert len(json.loads(api(f"orgs/{org}/teams?per_page=1").stdout)) == 1

    deleted = api(f"orgs/{org}/teams/one", "--method", "delete")
    assert (deleted.returncode, deleted.stdout) == (0, "")
    missing = api(f"orgs/{org}/teams/one")
    assert (missing.returncode, missing.stdout) == (1, "") and "(404)" in missing.stderr


def test_token_in_the_environment_replaces_the_administrator(api, cluster):
    user = cluster.new_user()
    assert json.loads(api("user", token=user.token).stdout)["login"] == user.login
    assert api("admin/tokens", token=user.token).returncode == 1
    assert "(401)" in api("user", token="wrong").stderr
    assert "white space" in api("user", token="one\nX-Other: header").stderr


@pytest.mark.parametrize("arguments, message", [
    (["https://registry.example.org/api/v3/user"], "path below /api/v3/"),
    (["user", "--method", "GTE"], "--method must be"),
    (["user", "--input", "missing.json"], "cannot read the file missing.json"),
    (["user", "--input", "-", "--data", "{}"], "cannot be combined"),
    (["user", "--data", "{}", "--paginate"], "only with GET"),
])
def test_usage_errors(api, arguments, message):
    result = api(*arguments)
    assert result.returncode == 1 and message in result.stderr
