"""The chart's job that places holds, with the shell and the commands of its image and a fake curl."""

import json
import subprocess

import pytest

import images

HOST = "registry.example.org"
ONE, TWO = (f"sha256:{letter * 64}" for letter in "ab")
CURL = """#!/bin/sh
# Kubernetes returns two pages of pods, and the registry returns 200, or 403 for the public package.
for word; do
    case $word in
    @*.json) body=$(cat "${word#@}") ;;
    *continue=) cat first ;;
    *continue=next) cat last ;;
    */orgs/*) echo "$word $body" >>requests; case $word in */open/*) printf 403 ;; *) printf 200 ;; esac ;;
    esac
done
"""


@pytest.fixture(name="run_job", params=images.CODENAMES)
def job(request, tmp_path):
    """run_job(FIRST, LAST) takes two pages of pods, and returns the output and the registry's (path, body) pairs."""
    commands = images.busybox_commands(tmp_path / "bin", request.param)
    (commands / "curl").unlink()
    (commands / "curl").write_text(CURL)
    (commands / "curl").chmod(0o755)
    for name in ("token", "answer", "requests"):
        (tmp_path / name).touch()
    script = images.relocate((images.ROOT / "deploy/chart/running.sh").read_text(), dict.fromkeys(
        ["/var/run/secrets/kubernetes.io/serviceaccount", "/etc/packhouse/running", "/tmp"], "."))

    def run_job(first, last=()):
        (tmp_path / "first").write_text(json.dumps({"metadata": {"continue": "next"}, "items": first}))
        (tmp_path / "last").write_text(json.dumps({"metadata": {}, "items": last}))
        done = subprocess.run(["sh", "-c", script, "running", f"https://{HOST}", "prod"], env={"PATH": str(commands)},
                              cwd=tmp_path, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300,
                              check=False)
        assert done.returncode == 0, done.stdout
        lines = (line.split(" ", 1) for line in (tmp_path / "requests").read_text().splitlines())
        return done.stdout, [(url.split("/container/")[1], json.loads(body)) for url, body in lines]

    return run_job


def pod(image, image_id=""):
    """The label `continue` must not disturb the paging."""
    return {"metadata": {"labels": {"continue": "wrong"}}, "spec": {"containers": [{"image": image}]},
            "status": {"containerStatuses": [{"image": image, "imageID": image_id}]}}


def test_all_digests_are_reported_to_each_package(run_job):
    """A node reports only one name per image."""
    output, requests = run_job([pod(f"{HOST}/acme/prod/app:1", f"{HOST}/acme/test@{ONE}")],
                               [pod(f"{HOST}/acme/open:1", f"docker.io/library/open@{TWO}")])
    assert output.splitlines() == ["acme/open: not protected from retention rules: ",
                                   f"this cluster runs 3 packages from https://{HOST}"]
    assert requests == [(f"{name}/holds/prod", {"digests": [ONE, TWO]}) for name in ("open", "prod%2Fapp", "test")]


def test_images_of_pending_pods_are_reported_as_not_started(run_job):
    running, pending = f"{HOST}/acme/app@{ONE}", f"{HOST}/acme/app@{TWO}"
    _, requests = run_job([pod(running, running), pod(running), pod(pending)])
    assert [body for _, body in requests] == [{"digests": [TWO], "started": False}, {"digests": [ONE]}]


def test_images_are_reported_if_no_container_has_started(run_job):
    _, requests = run_job([pod(f"{HOST}/acme/app@{ONE}")])
    assert [body for _, body in requests] == [{"digests": [ONE], "started": False}]


def test_a_request_has_at_most_1000_digests(run_job):
    digests = [f"sha256:{number:064x}" for number in range(1001)]
    _, requests = run_job([pod(f"{HOST}/acme/app:1", digest) for digest in digests])
    assert [body for _, body in requests] == [{"digests": digests[:1000]}, {"digests": digests[1000:]}]
