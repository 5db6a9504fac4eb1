"""Restoring an image restores its platforms, signatures and attestations, in every signature format."""

import pytest

from harness.manifests import Package
from harness.registry import INDEX, ok
from harness.run import wait_for

SHARES_CLUSTER = True


@pytest.fixture(name="package")
def a_package(cluster):
    return Package(cluster)


def delete_by_rule(package, _):
    for table, column in (("manifest", "created_at"), ("tag", "updated_at")):
        package.cluster.query(f"UPDATE {table} SET {column} = {column} - interval '3 days' WHERE package_id = %s"
                              " RETURNING 1", package.owner.get(package.path)["id"])
    rules = {"rules": [{"name": "old", "tags": ["v1"], "keep": {"newest": 0}}]}
    ok(package.owner.ask("PUT", f"{package.path}/retention", rules), 200)

    def only_latest_is_left():
        package.cluster.query("UPDATE retention_place SET began_at = '-infinity' WHERE account_id IS NULL RETURNING 1")
        return len(package.versions()) == 1

    wait_for("the rule has not deleted the image with its parts", only_latest_is_left)
    ok(package.owner.ask("PUT", f"{package.path}/retention", {"rules": []}), 200)


def delete_in_bulk(package, _):
    ok(package.owner.ask("POST", f"{package.path}/versions/delete", {"tags": ["v1"], "dependents": "cascade"}), 200)


def delete_with_cascade(package, index):
    package.delete(index, "cascade")


@pytest.mark.parametrize("delete", [delete_by_rule, delete_in_bulk, delete_with_cascade])
def test_restore_includes_all_signature_formats(package, delete):
    platforms = [package.image(), package.image()]
    index = package.put(INDEX, "v1", manifests=platforms)
    for subject in (index, *platforms):
        package.sign(subject)
    for _ in range(25):  # a rule needs more than one transaction for these
        package.refer(index)
    revoked = package.refer(index)
    package.delete(revoked, "revoke")
    before = package.versions()

    delete(package, index)
    assert len(package.versions()) <= len(before) - 31
    package.restore(before[index["digest"]][0])
    assert package.versions() == before


def test_attachment_of_two_images_is_restored_with_either(package):
    images = [package.image(), package.image()]  # untagged, or the other image keeps it
    tags = [image["digest"].replace(":", "-") + ".sbom" for image in images]
    sbom = package.image(tags[0], "text/spdx")
    ok(package.owner.ask("PUT", f"{package.path}/tags/{tags[1]}", {"digest": sbom["digest"]}))
    before = package.versions()
    for image in images:
        number = package.delete(image, "cascade")
        assert sbom["digest"] not in package.versions()
        package.restore(number)
        assert package.versions() == before


def test_signature_deleted_after_its_image_is_restored_unless_purged(package):
    image = package.image("v1")
    signature, purged = package.refer(image), package.refer(image)
    number = package.delete(image)
    package.delete(signature)
    ok(package.owner.ask("POST", f"{package.path}/versions/{package.delete(purged)}/purge"), 204)
    package.restore(number)
    assert signature["digest"] in package.versions() and purged["digest"] not in package.versions()


def test_restoring_a_signature_does_not_restore_its_image(package):
    image = package.image("v1")
    signature = package.refer(image)
    number = package.versions()[signature["digest"]][0]
    package.delete(image, "cascade")
    package.restore(number)
    assert image["digest"] not in package.versions()
