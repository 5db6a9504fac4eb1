"""REST errors name the actual fault of a request."""

import base64

import pytest

from harness.people import OWNER_SCOPES, Person
from harness.registry import ok

SHARES_CLUSTER = True
PACKAGE = "user/packages/container/app"


@pytest.fixture(scope="module")
def owner(cluster):
    person = Person(cluster, [*OWNER_SCOPES, "repo"])
    person.registry().push_image(f"{person.login}/app", "v1", [b"layer"])
    return person


@pytest.mark.parametrize("method, path, body, fault", [
    ("GET", f"{PACKAGE}/versions?digest=sha256:12", None, "is not a valid digest"),
    ("GET", f"{PACKAGE}/versions?digest=sha256:{'0' * 64}&tag=v1", None, "cannot be combined with tag"),
    ("GET", f"{PACKAGE}/versions?kind=imge", None, "is not a valid list of kinds (image, index, "),
    ("POST", f"{PACKAGE}/versions/delete", {"tags": ["1,2"]}, "has an element that is not a valid tag pattern"),
    ("POST", f"{PACKAGE}/versions/delete", {"tags": ["a"] * 21}, "must be a list (1 to 20 elements)"),
    ("POST", "user/repos", {"name": "r", "source_url": "htps://x"}, "is not a valid repository URL"),
    ("POST", "user/repos", {"name": "r", "homepage": "htps://x"}, "has an invalid value. An http or https URL."),
    ("POST", "user/repos", {"name": "r", "source_url": "x" * 2049}, "is too long (at most 2048 characters)"),
    ("POST", "user/repos", {"name": ""}, "must not be empty"),
    ("POST", "user/repos", {"name": 5}, "must be text"),
    ("PUT", f"{PACKAGE}/readme", {"content": "?"}, "is not valid Base64"),
    ("PUT", f"{PACKAGE}/readme", {"content": base64.b64encode(b"\xff").decode()}, "must be UTF-8")])
def test_rejected_value_is_explained(owner, method, path, body, fault):
    [error] = ok(owner.ask(method, path, body), 422).json()["errors"]
    assert error["message"].startswith(fault)


def test_oversized_readme_is_rejected_with_the_readme_limit(owner):
    ok(owner.ask("POST", "user/repos", {"name": "documented"}), 201)
    body = {"content": base64.b64encode(b"x" * 800_000).decode()}
    for path in PACKAGE, f"repos/{owner.login}/documented":
        assert ok(owner.ask("PUT", f"{path}/readme", body), 413).json()["message"] == "A README must not exceed 512 KiB"


@pytest.mark.parametrize("typo", ["versionz", f"blobs/sha256:{'0' * 64}/file"])
def test_mistyped_route_is_not_reported_as_a_missing_package(owner, typo):
    assert owner.get(f"{PACKAGE}/{typo}", 404)["message"] == (
        f"Not Found: no route matches this path, and no package named app/{typo} was found")


def test_unencoded_name_does_not_reveal_a_private_package(cluster, owner):
    stranger, path = Person(cluster), f"users/{owner.login}/packages/container/team/secret"
    missing = stranger.get(path, 404)
    owner.registry().push_image(f"{owner.login}/team/secret", "v1", [b"layer"])
    owner.get("user/packages/container/team%2Fsecret")
    assert stranger.get(path, 404) == missing
