"""The client shows the status of an image, and the mode of the registry."""

import re

from harness.client import logged_in_owner, new_server, new_shell, push  # noqa: F401

SHARES_CLUSTER = True


def test_lists_have_a_status_column_only_if_an_image_has_a_status(packhouse, owner):
    name = f"{owner.org}/app"
    gone, digest = push(owner, name, "1"), push(owner, name, "1")
    lists = [("search", f"{name}:1"), ("tag", "list", name), ("tag", "history", name, "1"), ("version", "list", name),
             ("version", "list", name, "--sort", "severity"), ("package", "list", owner.org),
             *(("package", "list", owner.org, "--sort", order) for order in ("size", "tag_severity"))]
    before = [packhouse(*command).splitlines()[0].split() for command in lists]
    assert "Status:" not in packhouse("version", "show", name, "1")

    packhouse("version", "delete", name, gone, "--yes")
    packhouse("block", "add", digest, "--owner", owner.org, "--reason", "malware", "--yes")
    for command, headings in zip(lists, before):
        lines = packhouse(*command).splitlines()
        assert lines[0].split()[:-1] == headings and lines[0].endswith("STATUS"), command
        assert lines[1].endswith(" blocked") and lines[1].count("blocked") == 1, command
    assert packhouse("tag", "history", name, "1").endswith(" deleted\n")
    assert re.search(r"^Status: +blocked \(owner\): malware$", packhouse("version", "show", name, "1"), re.M)


def test_status_ends_with_the_mode(packhouse, server):
    def status(*problems):
        server.responses["/api/v3/manage/v1/status"] = (200, {"stale": False, "problems": problems}, {})
        done = packhouse.attempt("status", PACKHOUSE_URL=server.url, PACKHOUSE_TOKEN="token")
        assert not problems or "No problems" not in done.stdout
        return done.returncode, done.stdout.splitlines()[-1]

    def mode(name):
        return {"code": "writes_disabled", "severity": "info", "details": [f"the registry is in {name} mode"]}

    maintenance = "The registry is in maintenance mode, so pulls and pushes are rejected."
    assert status() == (0, "No problems found.")
    assert status(mode("read-only")) == (0, "The registry is in read-only mode, so pushes are rejected.")
    assert status(mode("maintenance")) == (0, maintenance)
    assert status({"code": "maintenance_prolonged", "severity": "warning"}, mode("maintenance")) == (1, maintenance)
