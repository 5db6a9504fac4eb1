"""A cleanup script cannot delete the signatures of a tagged or held image, unless it revokes them."""

import pytest

from harness import whole
from harness.manifests import COSIGN, Package
from harness.people import refused
from harness.registry import INDEX, ok

SHARES_CLUSTER = True


@pytest.fixture(name="package")
def a_package(cluster):
    return Package(cluster)


def served(package, *references):
    return {one for one in references
            if package.registry.call("HEAD", f"/v2/{package.name}/manifests/{one}").status_code == 200}


def referrers(package, subject):
    listed = package.registry.call("GET", f"/v2/{package.name}/referrers/{subject['digest']}").json()
    return [one["digest"] for one in listed["manifests"]]


def deferred(package):
    return {one["name"] for one in package.owner.get(f"{package.path}/versions?state=deleted") if one["deferred"]}


def path_of(package, manifest):
    return f"{package.path}/versions/{package.versions()[manifest['digest']][0]}"


def bulk(package, **body):
    return ok(package.owner.ask("POST", f"{package.path}/versions/delete", body), 200).json()


@pytest.mark.parametrize("newest_first", [False, True])
def test_release_keeps_all_signature_formats_until_it_is_deleted(package, newest_first):
    platform = package.image()
    index = package.put(INDEX, "v1", manifests=[platform])
    package.sign(index)
    package.sign(platform)
    before = package.versions()
    parts = {digest: number for digest, (number, tags) in before.items() if not tags & {"v1", "latest"}}
    references = {*parts, *(tag for digest in parts for tag in before[digest][1])}
    for number in sorted(parts.values(), reverse=newest_first):
        response = ok(package.owner.ask("DELETE", f"{package.path}/versions/{number}"), 204)
        assert response.headers["X-Packhouse-Deletion"] == "deferred"
    assert deferred(package) == set(parts) and served(package, *references) == references
    assert package.owner.get(path_of(package, index))["signed"]
    assert references - set(parts) < {tag["name"] for tag in package.owner.get(f"{package.path}/tags")}

    number = package.delete(index)
    assert not deferred(package) and not served(package, *references)
    package.restore(number)
    assert package.versions() == before


def test_only_revoke_deletes_a_protected_signature(package):
    image = package.image("v1")
    signature = package.refer(image)
    path, ask = path_of(package, signature), package.owner.ask
    assert ask("DELETE", f"{path}?dry_run=true").json()["attached_to"][0]["tags"] == ["v1"]
    refused(ask("DELETE", f"{path}?dependents=refuse"), 409, "dependents=revoke")
    ok(ask("DELETE", f"{path}?dependents=cascade"), 204)
    refused(ask("POST", f"{path}/purge"), 409, "dependents=revoke")
    assert referrers(package, image) == [signature["digest"]]
    assert "X-Packhouse-Deletion" not in ok(ask("DELETE", f"{path}?dependents=revoke"), 204).headers
    package.restore(package.delete(image))
    assert not referrers(package, image) and not deferred(package)


def test_untagged_image_protects_its_signature_only_while_held(package):
    running, unused = package.image(), package.image()
    ok(package.owner.ask("PUT", f"{package.path}/holds/prod", {"digests": [running["digest"]], "days": 1}), 200)
    for image in (running, unused):
        package.delete(package.refer(image))
    assert referrers(package, running) and not referrers(package, unused)


def test_bulk_deletion_defers_signatures_unless_it_revokes_them(package):
    image = package.image("v1")
    package.image(None, COSIGN, subject=image)
    assert len(bulk(package, kinds=["signature"], dependents="revoke")["deleted"]) == 1
    signature = package.image(None, COSIGN, subject=image)
    assert len(bulk(package, kinds=["signature"])["deferred"]) == 1
    package.put(INDEX, None, manifests=[signature])  # a superseded index of the referrers tag schema
    assert len(bulk(package, untagged=True)["deleted"]) == 1
    assert referrers(package, image) == [signature["digest"]]
    bulk(package, tags=["v1"])
    assert not served(package, signature["digest"])


def test_deferred_signature_is_listed_again_when_its_tag_moves(package):
    tag = package.image("v1")["digest"].replace(":", "-") + ".sig"
    first = package.image(tag, COSIGN)
    package.delete(first)
    package.image(tag, COSIGN)
    package.delete(first)
    assert not served(package, first["digest"])


def test_former_setting_is_accepted_and_has_no_effect(package):
    image = package.image("v1")
    response = ok(package.owner.ask("PUT", "user/retention", {"protect_referrers": False}), 200)
    assert "no effect" in response.headers["Warning"]
    package.delete(package.refer(image))
    assert referrers(package, image)


def test_buildkit_attestation_is_deleted_with_its_index(package):
    platform, attestations = package.image(), []
    for _ in range(3):
        attestations.append(package.image(None, "application/vnd.in-toto+json", subject=platform,
                                          artifactType="application/vnd.docker.attestation.manifest.v1+json"))
        index = package.put(INDEX, "v1", manifests=[platform, attestations[-1]])
        if len(attestations) == 1:
            package.delete(index)  # leaves the attestation for `untagged`
    bulk(package, untagged=True, older_than="2100-01-01T00:00:00Z")
    assert referrers(package, platform) == [attestations[-1]["digest"]]


def test_buildkit_attestation_stays_with_a_tagged_platform(package):
    platform = package.image("v1-amd64")
    attestation = package.image(None, "application/vnd.in-toto+json", subject=platform,
                                artifactType="application/vnd.docker.attestation.manifest.v1+json")
    package.put(INDEX, None, manifests=[platform, attestation])
    deleted = [bulk(package, untagged=True, older_than="2100-01-01T00:00:00Z")["deleted"] for _ in range(2)]
    assert list(map(len, deleted)) == [1, 0]
    assert referrers(package, platform) == [attestation["digest"]]


def test_cascade_keeps_an_attachment_that_another_release_shares(package):
    first, second = package.image("v1"), package.image("v2")
    tags = [one["digest"].replace(":", "-") + ".sig" for one in (first, second)]
    shared = package.image(tags[0], COSIGN)
    ok(package.owner.ask("PUT", f"{package.path}/tags/{tags[1]}", {"digest": shared["digest"]}), 201)
    for image, remains in ((first, {tags[1]}), (second, set())):
        ok(package.owner.ask("DELETE", f"{path_of(package, image)}?dependents=cascade"), 204)
        assert served(package, tags[1]) == remains


def test_deferred_signatures_are_consistent_and_exported(cluster, package):
    image = package.image("v1")
    tag = image["digest"].replace(":", "-") + ".sig"
    for signature in (package.refer(image), package.image(tag, COSIGN)):
        package.delete(signature)
    assert (tag,) in cluster.query("SELECT tag FROM rule_export_page(%s, 0, '')", package.owner.get(package.path)["id"])
    checks = whole.check(cluster)[1]["checks"]
    assert checks["tag_of_a_deleted_manifest"] == checks["deferred_manifest_that_no_index_needs"] == 0
