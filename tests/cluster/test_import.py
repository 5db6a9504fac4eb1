"""`packhouse import` copies another registry's images completely and only once, with the metadata from its API."""

import base64
import contextlib
import json
import os
import pathlib
import re
import stat
import subprocess
import threading
import time

import pytest

from harness.cluster import ROOT
from harness.mock import Mock, body_of, send
from harness.source_registry import DockerRegistry, Front, harbor_project, harbor_robot, virtual_sleep
from harness.registry import INDEX, MANIFEST, Registry, descriptor, digest_of, ok, random_bytes
from harness.run import Failed, run, wait_for

SHARES_CLUSTER = True
TAKES_LONG = True
EMPTY = "application/vnd.oci.empty.v1+json"


@pytest.fixture(name="docker_registry", scope="module")
def started(tmp_path_factory):
    made = DockerRegistry(tmp_path_factory.mktemp("elsewhere"))
    yield made
    made.stop()


@pytest.fixture(name="front")
def opened(docker_registry):
    made = Front(docker_registry.url)
    yield made
    made.close()


class House:
    """An organization that images move into."""

    def __init__(self, cluster, login):
        self.login = login
        self.owner = cluster.new_user(("write:packages", "repo", "admin:org"))
        cluster.new_organization(login, self.owner.login)
        self.registry = self.owner.registry()

    def get(self, path):
        return ok(self.registry.call("GET", f"/api/v3/{path}"), 200).json()

    def package(self, name, more=""):
        return self.get(f"orgs/{self.login}/packages/container/{name}{more}")


@pytest.fixture(name="move")
def command(cluster, front, tmp_path):
    """move(SOURCE, OPTION…) returns the output of a client that has only a token. With `on_host`, it runs the host's
    command, without a token. Pauses take no time, and are listed in the file `pauses`."""
    def call(source, *options, terminal=False, on_host=False):
        environment = {**os.environ, **virtual_sleep(cluster, tmp_path / "pauses"), "PACKHOUSE_URL": cluster.url(),
                       "PACKHOUSE_IMPORT_LOGIN": front.LOGIN, "PACKHOUSE_CA": cluster.env.get("PACKHOUSE_CA", ""),
                       **({} if on_host else {"PACKHOUSE_TOKEN": cluster.env["PACKHOUSE_ADMIN_TOKEN"]})}
        program = [ROOT / "deploy/packhouse", "--dir", cluster.dir] if on_host else [
            cluster.build_dir / "deploy/client/packhouse-client"]
        return run(*program, "import", source, *options, env=environment, terminal=terminal)

    return call


def push_all_kinds(registry, name):
    """An index of images, one of indexes, a signature with a tag, an attachment without: {tag: digest}, and that."""
    images = [registry.push_image(name, f"part-{n}", [random_bytes(2000), b"the same for all"]) for n in (1, 2)]
    index = json.dumps({"schemaVersion": 2, "mediaType": INDEX,
                        "manifests": [descriptor(image, MANIFEST) for image in images]}).encode()
    nested = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": [descriptor(index, INDEX)]}).encode()
    for data in (b"{}", b"signed"):
        registry.push_blob(name, data)
    empty = descriptor(b"{}", EMPTY)
    signature, sbom = (json.dumps({"schemaVersion": 2, "mediaType": MANIFEST, "config": empty, **more, "layers": [
        descriptor(b"signed", "text/plain")]}).encode() for more in ({}, {
            "artifactType": "text/plain", "subject": descriptor(index, INDEX)}))
    tags = {"1": index, "all": nested, f"sha256-{digest_of(index)[7:]}.sig": signature}
    for tag, data in tags.items():
        ok(registry.put_manifest(name, tag, data, json.loads(data)["mediaType"]), 201)
    ok(registry.put_manifest(name, digest_of(sbom), sbom), 201)
    for n, image in enumerate(images, 1):  # no tag leads to them any more
        ok(registry.put_manifest(name, f"part-{n}", signature), 201)
        tags[f"part-{n}"] = signature
    return {tag: digest_of(data) for tag, data in tags.items()}, sbom


@pytest.mark.quick
def test_all_images_are_imported_once(cluster, docker_registry, front, move):
    house = House(cluster, "moved-all")
    tags, sbom = push_all_kinds(docker_registry.registry, "all/kinds")
    front.referrers[tags["1"]] = [descriptor(sbom, MANIFEST)]
    plan, = json.loads(move(f"{front.url}/all", "--to", house.login, "--dry-run", "--json").splitlines()[-1])
    assert (plan["package"], plan["from"], plan["new"]) == ("moved-all/kinds", "all/kinds", 5) and plan["size"] > 4000
    assert house.registry.call("GET", "/v2/moved-all/kinds/tags/list").status_code == 404

    output = move(f"{front.url}/all", "--to", house.login, terminal=True)
    assert "\x1b[K" in output, "a progress bar was erased"
    assert "Copied 5 tags. 0 were already imported, 0 failed." in output
    assert "Untagged images cannot be listed" in output
    name = f"{house.login}/kinds"
    for tag, digest in tags.items():
        assert ok(house.registry.manifest(name, tag), 200).headers["Docker-Content-Digest"] == digest
    for image in house.registry.manifest(name, "1").json()["manifests"]:
        house.registry.pull_image(name, image["digest"])
    attached = ok(house.registry.call("GET", f"/v2/{name}/referrers/{tags['1']}"), 200).json()["manifests"]
    assert [one["digest"] for one in attached] == [digest_of(sbom)]
    pulled = {path: count for (method, path), count in front.asked.items() if method == "GET" and "/manifests/" in path}
    assert set(pulled.values()) == {1}

    front.asked.clear()
    assert "Copied 0 tags. 5 were already imported, 0 failed." in move(f"{front.url}/all", "--to", house.login)
    assert {path: count for (method, path), count in front.asked.items() if "/manifests/" in path} == {
        f"/v2/all/kinds/manifests/{tag}": 1 for tag in tags}

    # Two tags lead to this layer, through one index and through two.
    child = house.registry.manifest(name, "1").json()["manifests"][0]["digest"]
    layer = house.registry.pull_image(name, child)[1][0]
    cluster.query("UPDATE blob SET lost_at = now() WHERE digest = decode(%s, 'hex')", digest_of(layer)[7:])
    plan, = json.loads(move(f"{front.url}/all", "--to", house.login, "--dry-run", "--json").splitlines()[-1])
    assert (plan["new"], plan["size"]) == (2, len(layer))
    assert "Copied 2 tags. 3 were already imported, 0 failed." in move(f"{front.url}/all", "--to", house.login)
    assert house.registry.pull_image(name, child)[1][0] == layer
    tokens = cluster.admin("GET", f"admin/users/{house.owner.login}/authorizations?per_page=100").json()
    assert {one["note"] for one in tokens} == {"test"}  # that of the import has ended with it


def test_lost_layer_of_a_platforms_referrer_is_restored(cluster, docker_registry, front, move):
    house, there, layer = House(cluster, "moved-parts"), docker_registry.registry, random_bytes(100)
    _, sbom = push_all_kinds(there, "parts/app")
    platform = there.manifest("parts/app", "1").json()["manifests"][0]
    there.push_blob("parts/app", layer)
    sbom = json.dumps({**json.loads(sbom), "subject": platform, "layers": [descriptor(layer, "text/plain")]}).encode()
    ok(there.put_manifest("parts/app", digest_of(sbom), sbom), 201)
    front.referrers[platform["digest"]] = [descriptor(sbom, MANIFEST)]
    move(f"{front.url}/parts", "--to", house.login)
    assert cluster.query("UPDATE blob SET lost_at = now() WHERE digest = decode(%s, 'hex') RETURNING true",
                         digest_of(layer)[7:])
    assert "Copied 0 tags. 5 were already imported, 0 failed." in move(f"{front.url}/parts", "--to", house.login)
    assert house.registry.pull_image(f"{house.login}/app", digest_of(sbom))[1] == [layer]


def test_failed_images_are_imported_by_the_next_run(cluster, docker_registry, front, move):
    """An interrupted layer resumes in the middle. Rejected images are reported and do not block the rest."""
    house = House(cluster, "moved-later")
    registry = docker_registry.registry
    large, lost = random_bytes(300_000), random_bytes(500)
    images = {"a": registry.push_image("later/app", "a", [large]), "b": registry.push_image("later/app", "b", [lost])}
    front.broken = digest_of(large)
    waits = iter([(429, {"Retry-After": "0"})])
    front.refuse = lambda method, path: (404, {}) if path.endswith(digest_of(lost)) else (
        next(waits, None) if "/blobs/" in path else None)
    with pytest.raises(Failed) as failed:
        move(f"{front.url}/later/app", "--to", house.login)
    assert "Copied 1 tag. 0 were already imported, 1 failed." in failed.value.output
    assert re.search(rf"moved-later/app:b +{digest_of(lost)} could not be copied: 404", failed.value.output)
    assert front.ranges == [None, "bytes=150000-"]
    assert house.registry.pull_image("moved-later/app", "a")[1] == [large]

    front.refuse = lambda method, path: None
    front.asked.clear()
    assert "Copied 1 tag. 1 was already imported, 0 failed." in move(f"{front.url}/later/app", "--to", house.login)
    assert house.registry.pull_image("moved-later/app", "b")[0] == images["b"]
    assert not [path for method, path in front.asked if method == "GET" and "/manifests/" in path]


def test_interrupted_import_leaves_no_tokens_or_processes(cluster, docker_registry, front, move):
    """No tokens or running processes remain, and the next import completes the copy."""
    house = House(cluster, "moved-halfway")
    docker_registry.registry.push_image("half/way", "1", [random_bytes(100)])
    asked, go_on = threading.Event(), threading.Event()

    def hold(_, path):
        if "/blobs/" in path:
            asked.set()
            go_on.wait(600)

    front.refuse = hold
    with subprocess.Popen([ROOT / "deploy/packhouse", "--dir", cluster.dir, "import", f"{front.url}/half", "--to",
                           house.login], env={**os.environ, "PACKHOUSE_IMPORT_LOGIN": front.LOGIN}) as moving:
        assert asked.wait(600)
        moving.terminate()
        assert moving.wait(600) == 130
    wait_for("nothing goes on copying", lambda: not runs_with(front.address))
    go_on.set()
    tokens = cluster.admin("GET", f"admin/users/{house.owner.login}/authorizations?per_page=100").json()
    assert {one["note"] for one in tokens} == {"test"}
    assert "Copied 1 tag. 0 were already imported, 0 failed." in move(f"{front.url}/half", "--to", house.login)


def runs_with(word):
    """Is there a program with this among its arguments?"""
    for file in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):  # it has ended
            if word.encode() in file.read_bytes():
                return True
    return False


def test_locally_pushed_tag_is_not_overwritten(cluster, docker_registry, front, move):
    house = House(cluster, "moved-on")
    there = docker_registry.registry
    for tag in ("kept", "followed"):
        there.push_image("on/app", tag, [random_bytes(100)])
    move(f"{front.url}/on", "--to", house.login)
    ours = house.registry.push_image("moved-on/app", "kept", [random_bytes(100)])
    theirs = there.push_image("on/app", "followed", [random_bytes(100)])
    said = move(f"{front.url}/on", "--to", house.login)
    assert "Copied 1 tag. 0 were already imported, 0 failed." in said and "pushed to this registry after" in said
    assert house.registry.manifest("moved-on/app", "kept").content == ours
    assert house.registry.manifest("moved-on/app", "followed").content == theirs
    assert "Copied 1 tag. 1 was already imported" in move(f"{front.url}/on", "--to", house.login, "--replace")
    assert house.registry.manifest("moved-on/app", "kept").content == there.manifest("on/app", "kept").content


def test_tag_that_is_pushed_during_the_import_is_not_overwritten(cluster, docker_registry, front, move):
    house, ours = House(cluster, "raced"), {}
    docker_registry.registry.push_image("raced/app", "old", [random_bytes(100)])
    move(f"{front.url}/raced")
    for tag in ("old", "new"):
        docker_registry.registry.push_image("raced/app", tag, [random_bytes(100)])

    def push(method, path):
        if method == "GET" and "/manifests/" in path and not ours:
            ours.update({tag: house.registry.push_image("raced/app", tag, [tag.encode()]) for tag in ("old", "new")})

    front.refuse = push
    assert move(f"{front.url}/raced").count("the tag was changed during the import") == 2
    assert {tag: house.registry.manifest("raced/app", tag).content for tag in ("old", "new")} == ours


def test_tag_from_another_source_is_not_overwritten(cluster, docker_registry, front, move):
    house = House(cluster, "moved-twice")
    there, layer = docker_registry.registry, random_bytes(100)
    first, second = (there.push_image(f"{team}/api", "1", [random_bytes(100)]) for team in "pq")
    shared = there.push_image("p/api", "shared", [layer])
    for blob in json.loads(shared)["layers"] + [json.loads(shared)["config"]]:
        there.push_blob("q/api", there.call("GET", f"/v2/p/api/blobs/{blob['digest']}").content)
    ok(there.put_manifest("q/api", "shared", shared, MANIFEST), 201)

    def run_import(team, *options):
        return move(f"{front.url}/{team}", "--to", house.login, *options)

    run_import("p")
    assert re.search(f"api:1 +the tag was imported from {front.address}/p/api; use --replace", run_import("q"))
    assert house.registry.manifest("moved-twice/api", "1").content == first
    shared = there.push_image("p/api", "shared", [random_bytes(100)])
    run_import("p")
    assert house.registry.manifest("moved-twice/api", "shared").content == shared
    assert re.search(r"NEW +MOVED.*\n.* q/api +2 +0 +2 ", run_import("q", "--replace", "--dry-run"))
    plan, = json.loads(run_import("q", "--replace", "--dry-run", "--json"))
    assert (plan["new"], plan["added"], plan["moved"]) == (2, 0, 2)
    run_import("q", "--replace")
    assert house.registry.manifest("moved-twice/api", "1").content == second


def test_tag_that_an_earlier_release_imported_is_updated(cluster, docker_registry, front, move):
    """Its record has no source."""
    house = House(cluster, "moved-earlier")
    old = house.registry.push_image("moved-earlier/app", "1", [random_bytes(100)])
    new = docker_registry.registry.push_image("earlier/app", "1", [random_bytes(100)])
    (cluster.dir / "import").mkdir(exist_ok=True)
    with open(cluster.dir / "import/led", "a", encoding="ascii") as records:
        records.write(f"moved-earlier/app:1 {digest_of(old)}\n")
    move(f"{front.url}/earlier", "--to", house.login, on_host=True)
    assert house.registry.manifest("moved-earlier/app", "1").content == new


def test_password_in_a_url_is_not_printed(front, move):
    secret_url = front.url.replace("//", "//bot:Hunter2@")
    for arguments, message in (([f"{secret_url}/team"], "cannot contain credentials"),
                               ([f"{front.url}/team", "--kind", "github", "--api", f"{secret_url}/none"], "/none: ")):
        with pytest.raises(Failed) as failed:
            move(*arguments)
        assert message in failed.value.output and "Hunter2" not in failed.value.output


def test_locally_rolled_back_tag_is_not_overwritten(cluster, docker_registry, front, move):
    """Also to an image that the other registry has: who goes back to it does not want the newer one at night."""
    house = House(cluster, "moved-back")
    there = docker_registry.registry
    good = there.push_image("back/app", "1", [random_bytes(100)])
    there.push_image("back/app", "production", [random_bytes(100)])
    move(f"{front.url}/back", "--to", house.login)
    ok(house.registry.put_manifest("moved-back/app", "production", good, MANIFEST), 201)
    for _ in range(2):
        assert re.search("production +the tag was pushed to this registry after",
                         move(f"{front.url}/back", "--to", house.login))
        assert house.registry.manifest("moved-back/app", "production").content == good
        there.push_image("back/app", "production", [random_bytes(100)])
    move(f"{front.url}/back", "--to", house.login, "--replace")
    newest = there.push_image("back/app", "production", [random_bytes(100)])
    move(f"{front.url}/back", "--to", house.login)
    assert house.registry.manifest("moved-back/app", "production").content == newest


def test_tag_is_updated_after_the_source_deletes_its_old_image(cluster, docker_registry, front, move):
    """The source keeps only its newest image and has moved the tag. Without a local push, the tag follows."""
    house = House(cluster, "moved-pruned")
    there = docker_registry.registry
    first = there.push_image("pruned/app", "latest", [random_bytes(100)])
    move(f"{front.url}/pruned", "--to", house.login)
    newer = there.push_image("pruned/app", "latest", [random_bytes(100)])
    ok(there.call("DELETE", f"/v2/pruned/app/manifests/{digest_of(first)}"), 202)
    assert "Copied 1 tag. 0 were already imported, 0 failed." in move(f"{front.url}/pruned", "--to", house.login)
    assert house.registry.manifest("moved-pruned/app", "latest").content == newer


def test_deletion_at_the_source_does_not_fail_the_import(cluster, docker_registry, front, move):
    """Nor is a repository that has only an unfinished push."""
    house = House(cluster, "moved-gone")
    there = docker_registry.registry
    there.push_blob("gone/begun", b"a layer without an image")
    kept, lost = (there.push_image("gone/app", tag, [random_bytes(100)]) for tag in ("kept", "lost"))

    def delete(method, path):
        if method == "HEAD" and path.endswith("/lost"):
            there.call("DELETE", f"/v2/gone/app/manifests/{digest_of(lost)}")

    front.refuse = delete
    assert "Copied 1 tag. 0 were already imported, 0 failed." in move(f"{front.url}/gone", "--to", house.login)
    assert house.registry.manifest("moved-gone/app", "kept").content == kept


def test_signatures_are_retried_after_an_error(cluster, docker_registry, front, move):
    house = House(cluster, "moved-signed")
    there = docker_registry.registry
    for name in ("a", "b"):
        image = there.push_image(f"signed/{name}", "1", [random_bytes(100)])
        there.push_blob(f"signed/{name}", b"{}")
        sbom = json.dumps({"schemaVersion": 2, "mediaType": MANIFEST, "artifactType": "text/plain", "layers": [],
                           "config": descriptor(b"{}", EMPTY), "subject": descriptor(image, MANIFEST)}).encode()
        ok(there.put_manifest(f"signed/{name}", digest_of(sbom), sbom), 201)
        front.referrers[digest_of(image)] = [descriptor(sbom, MANIFEST)]
    front.refuse = lambda method, path: (503, {"Retry-After": "0"}) if "/signed/a/referrers/" in path else None
    with pytest.raises(Failed) as failed:
        move(f"{front.url}/signed", "--to", house.login)
    assert "Copied 2 tags. 0 were already imported, 1 failed." in failed.value.output
    assert "did not list the referrers of 1 images" in failed.value.output
    front.refuse = lambda method, path: None
    move(f"{front.url}/signed", "--to", house.login)
    for name in ("a", "b"):
        digest = digest_of(there.manifest(f"signed/{name}", "1").content)
        found = ok(house.registry.call("GET", f"/v2/moved-signed/{name}/referrers/{digest}"), 200).json()["manifests"]
        assert len(found) == 1, name


def test_comparison_survives_an_expired_token_and_a_rate_limit(cluster, docker_registry, front, move):
    house = House(cluster, "moved-slowly")
    docker_registry.registry.push_image("slowly/app", "1", [random_bytes(100)])
    answers = iter([(401, {}), (429, {"Retry-After": "0"})])
    front.refuse = lambda method, path: next(answers, None) if method == "HEAD" and path.endswith("/1") else None
    assert "Copied 1 tag. 0 were already imported, 0 failed." in move(f"{front.url}/slowly", "--to", house.login)


def test_more_than_a_hundred_tags_are_compared_after_a_rate_limit(cluster, docker_registry, front, move):
    house = House(cluster, "moved-many")
    image = docker_registry.registry.push_image("many/app", "0", [random_bytes(100)])
    front.api["/v2/many/app/tags/list?n=1000"] = json.dumps({"tags": list(map(str, range(110)))}).encode()
    limit = iter([(429, {"Retry-After": "0"})])
    front.refuse = lambda method, path: next(limit, (200, {"Docker-Content-Digest": digest_of(image)})) if (
        method == "HEAD" and re.search(r"/manifests/\d+$", path)) else None
    plan, = json.loads(move(f"{front.url}/many/app", "--to", house.login, "--dry-run", "--json").splitlines()[-1])
    assert (plan["tags"], plan["new"], plan["moved"]) == (110, 110, 0)


def test_rejected_layer_is_reported_with_the_reason(cluster, docker_registry, front, move):
    house = House(cluster, "moved-full")
    large = random_bytes(200_000)
    docker_registry.registry.push_image("full/app", "1", [large])
    ok(cluster.admin("PUT", "orgs/moved-full/quota", {"size": 1000}), 200)
    wait_for("the quota is known", lambda: house.registry.call(
        "POST", f"/v2/moved-full/app/blobs/uploads/?digest={digest_of(large)}", data=large).status_code != 201)
    with pytest.raises(Failed) as failed:
        move(f"{front.url}/full", "--to", house.login)
    assert re.search(r"could not be copied to this registry: .*quota.* \(\d+\)", failed.value.output)


def test_dry_run_checks_quotas(cluster, docker_registry, front, move):
    house = House(cluster, "moved-plan")
    for tag in ("1", "2"):
        docker_registry.registry.push_image("plan/app", tag, [random_bytes(100_000)])

    def plan(**quota):
        ok(cluster.admin("PUT", "orgs/moved-plan/quota", quota), 200)
        time.sleep(1)  # a gateway caches a quota for this long
        return move(f"{front.url}/plan", "--to", house.login, "--dry-run")

    output = plan(size=1000, versions=1)
    assert "1 kB is left, and the import adds up to 200 kB" in output and "room for 1 of the 2 images" in output
    with pytest.raises(Failed, match="(?s)Cannot be imported:.*quota for storage or versions is exhausted"):
        plan(size=0)
    assert "warning" not in plan(size=1_000_000)
    house.registry.push_image("moved-plan/app", "own", [b"layer"])
    with pytest.raises(Failed, match="quota for storage or versions is exhausted"):
        plan(versions=1)


def test_suspended_owner_does_not_block_the_import(cluster, docker_registry, front, move):
    house = House(cluster, "moved-anyway")
    other = cluster.new_user(())
    ok(cluster.admin("PUT", f"orgs/moved-anyway/memberships/{other.login}", {"role": "admin"}), 200)
    docker_registry.registry.push_image("anyway/app", "1", [random_bytes(100)])
    ok(cluster.admin("PUT", f"users/{house.owner.login}/suspended", {"reason": "away"}), 204)
    assert "Copied 1 tag." in move(f"{front.url}/anyway", "--to", house.login)


def test_distributable_layer_with_urls_is_copied(cluster, docker_registry, front, move):
    """Only those of a kind that may not be passed on are left to their addresses."""
    house = House(cluster, "moved-addresses")
    registry, layer = docker_registry.registry, random_bytes(100)
    image = json.loads(registry.push_image("addresses/app", "plain", [layer]))
    image["layers"][0]["urls"] = []
    data = json.dumps(image).encode()
    ok(registry.put_manifest("addresses/app", "plain", data), 201)
    assert "Copied 1 tag. 0 were already imported, 0 failed." in move(f"{front.url}/addresses", "--to", house.login)
    assert house.registry.manifest("moved-addresses/app", "plain").content == data


def test_source_without_a_catalog_requires_names(cluster, docker_registry, front, move):
    house = House(cluster, "moved-unlisted")
    docker_registry.registry.push_image("unlisted/app", "1", [random_bytes(100)])
    front.refuse = lambda method, path: (404, {}) if "_catalog" in path else None
    with pytest.raises(Failed) as failed:
        move(f"{front.url}/unlisted", "--to", house.login)
    assert f"if {front.address} lists nothing, specify {front.address}/OWNER/NAME" in failed.value.output
    assert "no packages are visible under unlisted; check the name" in failed.value.output
    with pytest.raises(Failed) as failed:
        move(f"{front.url}/unlisted/typo", "--to", house.login)
    assert "(404); check the name" in failed.value.output and "OWNER/NAME" not in failed.value.output
    arguments = (f"{front.url}/unlisted/app", "--to", house.login)
    assert re.search(r"^\d+ B would be copied", move(*arguments, "--dry-run"), re.MULTILINE)
    assert "Copied 1 tag." in move(*arguments)
    assert "Nothing would be copied.\nTags that are already imported: 1." in move(*arguments, "--dry-run")


def test_github_visibility_and_repositories_are_imported(cluster, docker_registry, front, move):
    house = House(cluster, "moved-hubbers")
    for name in ("web", "tools/cli"):
        docker_registry.registry.push_image(f"octo/{name}", "1", [random_bytes(100)])
    source = {"id": 7, "name": "Web-App", "full_name": "Octo/Web-App", "private": True, "description": "The shop",
              "html_url": "https://github.com/Octo/Web-App"}
    common = {"package_type": "container", "version_count": 1, "created_at": "2026-01-02T03:04:05Z"}
    front.api["/api/v3/orgs/octo/packages?package_type=container&per_page=100"] = [
        {"id": 1, "name": "web", "visibility": "public", "repository": source, **common},
        {"id": 2, "name": "tools/cli", "visibility": "internal", **common},
        {"id": 3, "name": "Old___name", "visibility": "private", **common}]
    for name in ("web", "tools%2Fcli"):
        front.api[f"/api/v3/orgs/octo/packages/container/{name}/versions?per_page=100"] = []
    said = move(f"{front.url}/Octo", "--to", house.login, "--kind", "github", "--api", f"{front.url}/api/v3")
    assert "Copied 2 tags. 0 were already imported, 0 failed." in said
    assert "moved-hubbers/Old___name is not a valid package name" in said
    web = house.package("web")
    assert (web["visibility"], web["inherits"]) == ("public", True)
    assert web["repository"]["full_name"] == "moved-hubbers/Web-App"
    assert house.package("tools%2Fcli")["visibility"] == "internal"
    made = house.get("repos/moved-hubbers/Web-App")
    assert (made["visibility"], made["description"], made["source_url"]) == ("private", "The shop", source["html_url"])


def test_docker_hub_visibility_and_readme_are_imported(cluster, docker_registry, front, move):
    house = House(cluster, "moved-whales")
    for name in ("shown", "hidden"):
        docker_registry.registry.push_image(f"whales/{name}", "1", [random_bytes(100)])
    first, second = (f"/v2/namespaces/whales/repositories?{page}page_size=100" for page in ("", "page=2&"))
    common = {"namespace": "whales", "repository_type": "image", "status": 1, "star_count": 0, "pull_count": 12}
    front.api[first] = {"count": 2, "next": front.url + second, "previous": None, "results": [
        {"name": "shown", "description": "Short", "is_private": False, **common}]}
    front.api[second] = {"count": 2, "next": None, "previous": front.url + first, "results": [
        {"name": "hidden", "description": "", "is_private": True, **common}]}
    front.api["/v2/namespaces/whales/repositories/shown"] = {
        "name": "shown", "description": "Short", "full_description": "# Shown\n\nto all", **common}
    move(f"{front.url}/whales", "--to", house.login, "--kind", "hub", "--api", front.url)
    shown = house.package("shown", "?include=readme")
    assert shown["visibility"] == "public"
    assert base64.b64decode(shown["readme"]["content"]) == b"# Shown\n\nto all\n"
    assert house.package("hidden")["visibility"] == "private"


def test_a_harbor_project_under_another_name_gets_roles_on_its_own_packages_only(cluster, docker_registry, front, move):
    house = House(cluster, "moved-ships")
    people = [cluster.new_user(()).login for _ in range(2)]
    docker_registry.registry.push_image("fleet/sub/app", "1", [random_bytes(100)])
    harbor_project(front, "fleet", 4, [(people[0], "u", 1), (people[1], "u", 2), ("cn=crew", "g", 3),
                                       ("absent-user", "u", 2)],
                   [harbor_robot(1, "robot$fleet+ci", "fleet", "pull")], ["sub/app"], quota=1 << 30)
    said = move(f"{front.url}/fleet", "--to", house.login)
    for expected in ("Copied 1 tag.", "the group cn=crew has access in Harbor", "no role on future packages",
                     "robot$fleet+ci has access in Harbor", "cannot read the system robots", "1.07 GB was not set",
                     "its guests can create packages"):
        assert expected in said
    assert re.search(r"(?s)Skipped:.*fleet +user absent-user: no such user", said)
    access = house.package("sub%2Fapp", "/access")
    assert {one["team"]["slug"]: one["role"] for one in access["teams"]} == {
        "fleet-admins": "admin", "fleet-developers": "write", "fleet-guests": "read"}
    assert [one["login"] for one in house.get(f"orgs/{house.login}/teams/fleet-developers/members")] == [people[1]]
    assert house.get(f"orgs/{house.login}/package-roles") == house.get(f"orgs/{house.login}/robots") == []


def test_harbor_groups_robots_and_quotas_are_imported_once(cluster, docker_registry, front, move, tmp_path):
    docks, yards = House(cluster, "docks"), House(cluster, "yards")
    issuer = "https://127.0.0.1:1/harbor"
    created = ok(cluster.admin("POST", "admin/issuers", {"issuer": issuer, "audience": "x"}), 201).json()
    ok(cluster.admin("PUT", f"admin/issuers/{created['id']}/sign-in", {"client_id": "x", "renewal": False}), 200)
    guest = cluster.new_user()
    docker_registry.registry.push_image("docks/app", "1", [random_bytes(100)])
    robots = [harbor_robot(11, "robot$docks+ci_1", "docks", "pull", "push", "delete", expires_at=4102444800),
              harbor_robot(12, "robot$docks+off", "docks", "pull", disable=True),
              harbor_robot(13, "robot$docks+expired", "docks", "pull", expires_at=1),
              harbor_robot(14, "robot$docks+taken", "docks", "pull")]
    everything = [{"decoration": "repoMatches", "pattern": "**"}]
    front.api["/api/v2.0/projects?page_size=100"] = [
        harbor_project(front, "docks", 6, [("the crew", "g", 2), (guest.login, "u", 5)], robots, quota=1 << 30,
                       retention_id="3"),
        harbor_project(front, "yards", 7, repositories=(), prevent_vul="true", severity="high")]
    front.api |= {
        "/api/v2.0/robots?page_size=100": [harbor_robot(15, "robot$cluster", "*", "pull")],
        "/api/v2.0/retentions/3": {"rules": [{
            "template": "latestPushedK", "params": {"latestPushedK": 10}, "scope_selectors": {"repository": everything},
            "tag_selectors": [{"decoration": "excludes", "pattern": "dev-*"}]}]}}
    ok(docks.registry.call("POST", "/api/v3/orgs/docks/robots", json={"name": "taken"}), 201)
    options = (front.url, "--issuer", issuer, "--robot-tokens", tmp_path / "tokens")
    with pytest.raises(Failed, match="is not the URL of an identity provider"):
        move(front.url, "--issuer", f"{issuer}s")
    move(*options, "--dry-run")
    assert docks.get("orgs/docks/package-roles") == [] and not (tmp_path / "tokens").exists()
    (cluster.dir / "import").mkdir(exist_ok=True)
    with open(cluster.dir / "import/led", "a", encoding="ascii") as record:  # as an older release left it
        print(f"docks/old:1 {digest_of(b'')}", file=record)
    assert "docks has earlier imports" in move(f"{front.url}/docks", on_host=True)
    assert docks.get("orgs/docks/package-roles") == [] and docks.get("orgs/docks/quota")["size"] is None

    said = move(*options)
    assert "retention rule: keep latestPushedK 10 of tags except dev-* in **" in said and "severity high" in said
    assert "loses these permissions: repository:delete" in said
    ok(guest.registry().call("GET", "/v2/docks/app/manifests/1"), 200)
    ok(guest.registry().call("POST", "/v2/docks/new/blobs/uploads/"), 403)
    assert "docks+taken" not in [role["robot"] for role in docks.get("orgs/docks/package-roles")]
    assert docks.get("orgs/docks/quota")["size"] == 1 << 30 and yards.get("orgs/yards/quota")["size"] is None
    mapping, = docks.get("orgs/docks/group-mappings")
    assert (mapping["group"], mapping["team"]) == ("the crew", "docks-developers")
    lines = (tmp_path / "tokens").read_text(encoding="ascii")
    assert stat.S_IMODE((tmp_path / "tokens").stat().st_mode) == 0o600
    tokens = dict(line.split("\t")[1:] for line in lines.splitlines())
    assert list(tokens) == ["docks+ci-1", "docks+taken-14", "harbor-robots+cluster"]
    assert not any(token in said for token in tokens.values())
    assert docks.get("orgs/docks/robots/ci-1/tokens")[0]["expires_at"] == "2100-01-01T00:00:00Z"
    pusher, _, puller = (Registry(cluster.url(), login, token) for login, token in tokens.items())
    pusher.push_image("docks/later", "1", [b"later"])
    yards.registry.push_image("yards/later", "1", [b"later"])
    for name in ("docks/later", "yards/later"):
        ok(puller.call("GET", f"/v2/{name}/manifests/1"), 200)
    ok(pusher.call("GET", "/v2/yards/later/manifests/1"), 403)

    ok(docks.registry.call("DELETE", f"/api/v3/orgs/docks/group-mappings/{mapping['id']}"), 204)
    move(*options)
    assert docks.get("orgs/docks/group-mappings") == []
    assert (tmp_path / "tokens").read_text(encoding="ascii") == lines


def test_harbor_proxy_caches_numeric_names_and_pull_policies(cluster, docker_registry, front, move):
    house = House(cluster, "moved-policies")
    for tag in ("1", "blocked"):
        docker_registry.registry.push_image("2024/app", tag, [random_bytes(100)])
    front.api |= {
        "/api/v2.0/ping": b"Pong",
        "/api/v2.0/projects?page_size=100": [
            {"project_id": 4, "name": "2024", "metadata": {"public": "false"}},
            {"project_id": 5, "name": "cache", "registry_id": 1, "metadata": {"public": "true"}}],
        "/api/v2.0/projects/2024/members?page_size=100": [],
        "/api/v2.0/projects/2024/repositories/app/artifacts?page_size=100": [],
        "/api/v2.0/projects/2024/repositories?page_size=100": [{"id": 1, "name": "2024/app"}]}
    front.refuse = lambda method, path: (412, {}) if path.endswith("/manifests/blocked") else None
    with pytest.raises(Failed) as failed:
        move(front.url, "--to", house.login)
    assert "Copied 1 tag. 0 were already imported, 1 failed." in failed.value.output
    assert re.search("app:blocked .*412: a pull policy", failed.value.output)
    assert re.search("cache +is a proxy cache", failed.value.output)


def test_a_named_docker_hub_repository_needs_no_listing(cluster, docker_registry, front, move):
    house = House(cluster, "moved-named")
    docker_registry.registry.push_image("named/app", "1", [random_bytes(100)])
    front.api["/v2/namespaces/named/repositories/app"] = {"namespace": "named", "name": "app", "is_private": False}
    front.refuse = lambda method, path: (403, {}) if "/repositories?" in path else None
    assert "Copied 1 tag." in move(f"{front.url}/named/app", "--to", house.login, "--kind", "hub", "--api", front.url)
    assert house.package("app")["visibility"] == "public"


@pytest.mark.parametrize("kind", ["harbor", "registry", "github", "hub", "without a challenge"])
def test_a_wrong_password_fails(front, move, tmp_path, kind):
    (tmp_path / "login").write_text("mover:expired\n", encoding="ascii")
    front.lenient = True
    if kind == "without a challenge":  # /v2/ is open, and only the catalog requires a login
        kind, front.lenient = "registry", False
        front.refuse = lambda method, path: (200, {}) if path == "/v2/" else None
    with pytest.raises(Failed) as failed:
        move(f"{front.url}/acme", "--kind", kind, "--api", front.url, "--login", tmp_path / "login")
    assert f"{front.address} rejected the credentials" in failed.value.output
    assert kind == "hub" or "Packhouse accept only tokens" in failed.value.output
    assert "a space" not in failed.value.output


@pytest.mark.parametrize("kind", ["registry", "hub"])
def test_a_space_in_a_rejected_login_gets_a_hint(front, move, tmp_path, kind):
    (tmp_path / "login").write_bytes(f"{front.LOGIN} \r\n".encode())
    with pytest.raises(Failed, match="rejected the credentials.*\n.*begins or ends with a space"):
        move(f"{front.url}/acme", "--kind", kind, "--api", front.url, "--login", tmp_path / "login")


def test_a_plain_http_source_without_its_scheme_gets_a_hint(upstream, move):
    with pytest.raises(Failed) as failed:
        move(f"{upstream.address}/acme", "--kind", "registry")
    assert f"specify it as http://{upstream.address}/acme" in failed.value.output


@pytest.mark.parametrize("reset_after, copied", [(21600, 2), (10**6, 0)])
def test_a_six_hour_rate_limit_is_waited_out(cluster, docker_registry, front, move, tmp_path, reset_after, copied):
    """On a virtual clock. The bearer expires in every pause, and each window allows one manifest."""
    house, pauses = House(cluster, f"moved-window-{copied}"), tmp_path / "pauses"
    for tag in ("1", "2"):
        docker_registry.registry.push_image(f"window{copied}/app", tag, [random_bytes(100)])
    pauses.touch()
    state, lock = {"renewed": 0, "pulled": 0}, threading.Lock()

    def limit(method, path):
        with lock:
            now = sum(map(int, pauses.read_text(encoding="ascii").split()))
            if path.startswith("/token"):
                state["renewed"] = now
            if method != "GET" or "/manifests/" not in path:
                return None
            if now > state["renewed"]:
                return 401, {"WWW-Authenticate": f'Bearer realm="{front.url}/token"'}
            if now < state["pulled"] + reset_after:
                return 429, {"RateLimit-Remaining": "0;w=21600"}
            state["pulled"] = now
            return None

    front.refuse = limit
    try:
        said = move(f"{front.url}/window{copied}", "--to", house.login)
    except Failed as failed:
        said = failed.output
    assert f"Copied {copied} tag{'s' * (copied != 1)}. 0 were already imported, {2 - copied} failed." in said


def test_import_that_release_0_4_interrupted_resumes(cluster, docker_registry, front, move, tmp_path):
    """It had created a robot without a token, and roles that an owner has deleted since."""
    house, there = House(cluster, "resumed"), docker_registry.registry
    harbor_project(front, "resumed", 9, robots=[harbor_robot(21, "robot$resumed+ci", "resumed", "pull")])
    ok(house.registry.call("POST", "/api/v3/orgs/resumed/robots", json={"name": "ci"}), 201)
    here = {tag: digest_of(house.registry.push_image("resumed/app", tag, [tag.encode()])) for tag in ("moved", "own")}
    for tag in ("moved", "own", "rest"):
        there.push_image("resumed/app", tag, [random_bytes(100)])
    tags = [("moved", digest_of(b"")), *((n, digest_of(b"")) for n in range(1100)), ("own", here["own"]),
            ("moved", here["moved"]), ("own", digest_of(b""))]
    changes = ["project resumed\t", "robot 21\tresumed+ci", *(
        f'POST orgs/resumed/package-roles {{"team":"resumed-{team}","role":"{role}","pattern":"*"}}\t'
        for team, role in (("admins", "admin"), ("developers", "write"), ("guests", "read")))]
    saved = cluster.dir / "import"
    saved.mkdir(exist_ok=True)
    (saved / "led").write_text("".join(f"resumed/app:{tag} {digest} {front.address}/resumed/app\n"
                                       for tag, digest in tags) + "resumed/app:moved sha256:12", encoding="ascii")
    (saved / "applied").write_text("".join(f"{front.address} {change}\n" for change in changes), encoding="ascii")
    assert "ignoring a damaged line" in cluster.up()
    assert "damaged" not in move(f"{front.url}/resumed", "--dry-run", on_host=True), "the files are read only once"
    (saved / "led").unlink()

    assert "Copied 2 tags." in move(f"{front.url}/resumed", "--robot-tokens", tmp_path / "tokens")
    assert digest_of(house.registry.manifest("resumed/app", "own").content) == here["own"]
    assert [role["robot"] for role in house.get("orgs/resumed/package-roles")] == ["resumed+ci"]
    assert (tmp_path / "tokens").read_text(encoding="ascii").split("\t")[1] == "resumed+ci"


def test_harbor_users_are_matched_by_their_external_names(cluster, docker_registry, front, move):
    house = House(cluster, "crew")
    ok(cluster.admin("POST", "admin/users", {"login": "some-one"}), 201)
    ok(cluster.admin("PUT", f"orgs/crew/memberships/{cluster.env['PACKHOUSE_ADMIN_LOGIN']}", {"role": "member"}), 200)
    docker_registry.registry.push_image("crew/app", "1", [b"layer"])
    harbor_project(front, "crew", 10, [(name, "u", 2) for name in ("First.Last", "some.one", "not!valid")])
    assert "add user first-last" in move(f"{front.url}/crew", "--create-users", "--dry-run")
    ok(cluster.admin("GET", "users/first-last"), 404)
    for options in (["--create-users"], []):
        output = move(f"{front.url}/crew", *options)
        assert re.findall(r"crew +user (\S+): (\w+)", output) == [("not!valid", "no"), ("some.one", "maps")]
    assert [user["login"] for user in house.get("orgs/crew/teams/crew-developers/members")] == ["first-last"]


@pytest.mark.parametrize("kind", ["github", "harbor", "hub"])
def test_push_order_and_untagged_images(cluster, docker_registry, front, move, kind):
    house, name = House(cluster, f"ordered-{kind}"), "app" if kind == "hub" else "sub/app"
    untagged, *digests = (digest_of(docker_registry.registry.push_image(f"{house.login}/{name}", tag,
                                                                        [random_bytes(100)])) for tag in "ccab")
    versions = [(digest, tags, f"2024-01-0{day}T00:00:00.5Z")
                for day, (digest, tags) in enumerate(zip([untagged, *digests], ([], ["c"], ["a"], ["b"])), 1)]
    harbor_project(front, house.login, 11, repositories=[name])
    github, hub = f"/api/v2.0/orgs/{house.login}/packages", f"/v2/namespaces/{house.login}/repositories"
    front.api |= {
        f"{github}?package_type=container&per_page=100": [{"name": name, "visibility": "private"}],
        f"{github}/container/sub%2Fapp/versions?per_page=100": [
            {"name": digest, "created_at": at, "updated_at": "2024-02-01T00:00:00Z" if tags == ["c"] else at,
             "metadata": {"container": {"tags": tags}}}
            for digest, tags, at in versions],
        f"/api/v2.0/projects/{house.login}/repositories/sub%252Fapp/artifacts?page_size=100": [
            {"digest": digest, "push_time": at, "tags": [{"name": tag, "push_time": at} for tag in tags] or None}
            for digest, tags, at in versions],
        f"{hub}?page_size=100": {"results": [{"namespace": house.login, "name": name}]},
        f"{hub}/app": {"namespace": house.login, "name": name},
        f"{hub}/app/tags?page_size=100": {
            "results": [{"name": tags[0], "tag_last_pushed": at} for _, tags, at in versions[1:]]}}
    arguments = (f"{front.url}/{house.login}", "--kind", kind, "--api", front.url + "/api/v2.0" * (kind != "hub"))
    complete, arguments = arguments, (*arguments, "--tagged-only")
    if kind == "harbor":  # the next import repairs the order
        refuse, front.refuse = front.refuse, lambda method, path: (403, {}) if "/artifacts" in path else None
        assert "cannot list the push times" in move(*arguments)
        front.refuse = refuse
    output = move(*arguments)
    assert [version["name"] for version in house.package(name.replace("/", "%2F"), "/versions")] == digests[::-1]
    cluster.query("UPDATE version_copy c SET image_id = NULL, source_at = NULL FROM manifest m"
                  " WHERE m.id = c.manifest_id AND 'sha256:' || encode(m.digest, 'hex') = %s RETURNING 1", digests[0])
    assert "Copied 0 tags." in move(*arguments), "an image that an older release imported gets its time"
    assert [version["name"] for version in house.package(name.replace("/", "%2F"), "/versions")] == digests[::-1]
    preview = ok(house.registry.call(
        "POST", f"/api/v3/orgs/{house.login}/packages/container/{name.replace('/', '%2F')}/retention/preview", json={
            "rules": [{"name": "all", "tags": ["*"], "keep": {"newest": 1}}],
            "at": time.strftime("%FT%TZ", time.gmtime(time.time() + 2 * 86400))}), 200).json()
    assert {image["tags"][0] for image in preview["images"]} == set("a" if kind == "github" else "ac"), "a rollback"
    if kind == "hub":
        with pytest.raises(Failed, match="only GitHub and Harbor list.*--kind github --api"):
            move(*complete, "--untagged")
        assert "Untagged images cannot be listed" in move(*complete)
        return
    assert not [path for _, path in front.asked if untagged in path]
    assert "were left out: 1. Omit --tagged-only" in output and "cannot be listed" not in output
    output = move(*complete, "--jq", ".untagged")
    assert output.splitlines()[-1] == "1" and "1 of 1 untagged images left" in output
    house.registry.pull_image(f"{house.login}/{name}", untagged)
    assert move(*arguments, "--jq", ".untagged_skipped") == "0\n"
    front.refuse = lambda method, path: (403, {}) if re.search("/versions|/artifacts", path) else None
    with pytest.raises(Failed, match="cannot list the push times and the untagged images"):
        move(*complete)


def test_top_level_repository_needs_an_owner(cluster, docker_registry, front, move):
    house = House(cluster, "moved-top")
    docker_registry.registry.push_image("toplevel", "1", [random_bytes(100)])
    assert f"import {front.url}/toplevel with `--to OWNER`" in move(f"{front.url}/toplevel")
    move(f"{front.url}/toplevel", "--to", house.login)
    house.registry.pull_image("moved-top/toplevel", "1")


class Recorder(Mock):
    """Responds to GET with an empty list and to POST with 404, and records the credentials."""

    def __init__(self):
        self.credentials = []
        super().__init__()

    def answer(self, request):
        body_of(request)
        self.credentials.append(request.headers.get("Authorization"))
        send(request, *((200, []) if request.command == "GET" else (404, {"message": "Not Found"})))


def test_login_follows_no_redirect_or_link_to_another_server(front, move):
    arguments = (f"{front.url}/acme", "--kind", "hub", "--api", front.url)
    with contextlib.closing(Recorder()) as other:
        front.api["/v2/namespaces/acme/repositories?page_size=100"] = {"results": [], "next": f"{other.url}/2"}
        for moved, message in (("/none", "link to another host"), ("/auth/", "307"), ("/namespaces/", "not found")):
            front.refuse = lambda method, path, moved=moved: (307, {"Location": other.url}) if moved in path else None
            with pytest.raises(Failed, match=message):
                move(*arguments)
    assert other.credentials == [None]


def test_rate_limit_of_the_source_api_is_waited_out(front, move, tmp_path):
    responses = iter([(403, {"Retry-After": "45"}), (502, {}), (429, {}), (401, {})])
    front.refuse = lambda method, path: next(responses) if "/packages" in path else None
    with pytest.raises(Failed, match=r"(?s)resuming at.*not now \(401\)"):
        move(f"{front.url}/acme", "--kind", "github", "--api", front.url)
    assert sum(map(int, (tmp_path / "pauses").read_text(encoding="ascii").split())) == 45 + 2 + 960


def test_older_registry_and_missing_permission_are_explained(cluster, front):
    """The cluster is also the local registry, which must replace neither the URL nor the token."""
    with contextlib.closing(Recorder()) as older:
        for url, message in ((older.url, "older than this client"), (cluster.url(), "site administrator's token")):
            with pytest.raises(Failed, match=message):
                run(cluster.build_dir / "deploy/client/packhouse-client", "import", front.url,
                    env={**os.environ, "PACKHOUSE_URL": url, "PACKHOUSE_TOKEN": cluster.new_user().token,
                         "PACKHOUSE_DEFAULT_DIR": str(cluster.dir),
                         "PACKHOUSE_CA": cluster.env.get("PACKHOUSE_CA", "")})


@pytest.mark.parametrize("words, complaint", [
    (["acme/app"], "acme/app: expected HOST/OWNER or HOST/OWNER/NAME, such as ghcr.io/acme"),
    (["ghcr.io/acme/app:1"], "a source cannot have a tag"),
    (["127.0.0.1:1/acme", "--kind", "quay"], "expected github, hub, harbor or registry"),
    (["127.0.0.1:1/acme", "--kind", "github"], "--api is required"),
])
def test_invalid_arguments_are_reported(move, words, complaint):
    with pytest.raises(Failed) as failed:
        move(*words)
    assert complaint in failed.value.output
