"""The chart's job that places holds tells started containers from pending pods."""

import json
import pathlib
import subprocess

SCRIPT = pathlib.Path(__file__).resolve().parents[2] / "deploy/chart/running.sh"
CURL = """#!/bin/sh
for word; do
    case $word in
    @*.json) cat "${word#@}" >>FOLDER/bodies && echo >>FOLDER/bodies && printf 200 ;;
    *continue=) cat FOLDER/pods ;;
    esac
done
"""


def test_images_of_pending_pods_are_reported_as_not_started(tmp_path):
    host = "registry.example.org"
    running, pending = (f"sha256:{letter * 64}" for letter in "ab")

    def pod(digest, started):
        image = f"{host}/acme/app@{digest}"
        return {"spec": {"containers": [{"image": image}]},
                "status": {"containerStatuses": [{"image": image, "imageID": image if started else ""}]}}

    pods = [pod(running, True), pod(running, False), pod(pending, False)]
    (tmp_path / "pods").write_text(json.dumps({"items": pods}))
    (tmp_path / "curl").write_text(CURL.replace("FOLDER", str(tmp_path)))
    (tmp_path / "curl").chmod(0o755)
    (tmp_path / "token").write_text("secret")
    script = SCRIPT.read_text()
    for directory in ("/var/run/secrets/kubernetes.io/serviceaccount", "/etc/packhouse/running", "/tmp"):
        script = script.replace(directory, "@FOLDER@")
    subprocess.run(["sh", "-c", script.replace("@FOLDER@", str(tmp_path)), "running", f"https://{host}", "prod"],
                   env={"PATH": f"{tmp_path}:/usr/bin:/bin"}, timeout=300, check=True)
    assert [json.loads(line) for line in (tmp_path / "bodies").read_text().splitlines()] == [
        {"digests": [pending], "started": False}, {"digests": [running]}]
