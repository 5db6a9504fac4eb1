"""The permissions that the REST API reports for the caller (include=viewer) match the outcome of each action,
including its error message.
"""

import base64
import itertools

import pytest
import requests

from harness.people import OWNER_SCOPES, Person, enroll, invalid, refused
from harness.registry import ok

SHARES_CLUSTER = True

names = (f"viewed-{number}" for number in itertools.count(1))


class House:
    """An organization with a public package `open` of two versions, and a private one, `shut`."""

    def __init__(self, cluster):
        self.cluster, self.login = cluster, next(names)
        self.owner = Person(cluster, (*OWNER_SCOPES, "repo"))
        self.admin, self.writer, self.stranger = (Person(cluster) for _ in range(3))
        cluster.new_organization(self.login, self.owner.login)
        self.path = f"orgs/{self.login}/packages/container/"
        registry = self.owner.registry()
        for name, tag in (("open", "v1"), ("open", "v2"), ("shut", "v1")):
            registry.push_image(f"{self.login}/{name}", tag, [tag.encode()])
        ok(self.owner.ask("PUT", f"{self.path}open/visibility", {"visibility": "public"}), 200)
        for person, role in ((self.admin, "admin"), (self.writer, "write")):
            enroll(cluster, self.login, person.login)
            for name in ("open", "shut"):
                ok(self.owner.ask("PUT", f"{self.path}{name}/access/users/{person.login}", {"role": role}), 204)

    def viewer(self, person, name="open"):
        return person.get(f"{self.path}{name}?include=viewer")["viewer"]


@pytest.fixture(scope="module")
def house(cluster):
    return House(cluster)


def allowed(viewer):
    for one in viewer["actions"].values():
        assert one["allowed"] == (one["reason"] is None), viewer
    return {name for name, one in viewer["actions"].items() if one["allowed"]}


def test_package_reports_the_allowed_actions_of_each_caller(house):
    everything = {"push", "delete", "restore", "purge", "settings", "make_private", "make_internal", "make_public"}
    people = house.owner, house.admin, house.writer, house.stranger
    owner, admin, writer, stranger = (house.viewer(one) for one in people)
    assert [one["role"] for one in (owner, admin, writer, stranger)] == ["admin", "admin", "write", "read"]
    assert allowed(owner) == everything
    assert allowed(admin) == everything - {"purge", "make_private", "make_internal"}
    assert allowed(writer) == {"push"} and allowed(stranger) == set()
    assert writer["explanation"] == "write: granted directly"
    assert stranger["explanation"] == "read: the package is public"
    assert "viewer" not in house.owner.get(f"{house.path}open")
    assert allowed(house.viewer(house.admin, "shut")) == everything - {"purge"}
    refused(house.stranger.ask("GET", f"{house.path}shut?include=viewer"), 404, "Package not found.")
    invalid(house.owner.ask("GET", f"{house.path}open?include=viewer,all"), "include", "invalid")


def test_package_includes_its_settings_for_admins(house):
    """Only for callers who may change them."""
    path = f"{house.path}open?include=access,aliases"
    ok(house.owner.ask("POST", f"{house.path}open/rename", {"name": "opened"}), 200)
    ok(house.owner.ask("POST", f"{house.path}opened/rename", {"name": "open"}), 200)
    whole = house.owner.get(path)
    assert whole["access"] == house.owner.get(f"{house.path}open/access")
    assert [one["name"] for one in whole["aliases"]] == ["opened"]
    for other in (house.writer, house.stranger):
        whole = other.get(path)
        assert whole["access"] is None and whole["aliases"] is None


def test_reported_reason_matches_the_error_message(house):
    for person in (house.writer, house.stranger, Person(house.cluster, ("read:packages",))):
        said = house.viewer(person)["actions"]
        for action, method, more, body in (
                ("delete", "DELETE", "", None), ("settings", "POST", "/rename", {"name": "x"}),
                ("make_private", "PUT", "/visibility", {"visibility": "private"}),
                ("push", "PUT", "/tags/v3", {"version_id": 1})):
            if not said[action]["allowed"]:
                answer = refused(person.ask(method, f"{house.path}open{more}", body), 403)
                assert answer["message"] == said[action]["reason"]
    answer = refused(house.admin.ask("PUT", f"{house.path}open/visibility", {"visibility": "private"}), 403)
    assert answer["message"] == house.viewer(house.admin)["actions"]["make_private"]["reason"]


def test_anonymous_caller_is_told_to_authenticate(house):
    """A public package reports that all other actions require authentication."""
    anonymous = house.cluster.anonymous()
    path = f"/api/v3/{house.path}open"
    whole = ok(anonymous.call("GET", f"{path}?include=viewer,tags,readme,downloads"), 200).json()
    assert whole["viewer"]["role"] == "read" and allowed(whole["viewer"]) == set()
    assert {one["reason"] for one in whole["viewer"]["actions"].values()} == {"Requires authentication"}
    tag = whole["tags"][0]
    assert tag["updated_by"] is None
    version = f"{path}/versions/{tag['version_id']}"
    assert ok(anonymous.call("GET", f"{version}/contents"), 200).json()["name"] == tag["digest"]
    assert allowed(ok(anonymous.call("GET", f"{version}?include=viewer"), 200).json()["viewer"]) == set()


def test_organization_policy_is_reported_as_the_reason(cluster):
    house = House(cluster)
    rules = {"package_visibilities": ["private"], "default_package_visibility": "private"}
    ok(house.owner.ask("PATCH", f"orgs/{house.login}", rules), 200)
    said = house.viewer(house.owner, "shut")["actions"]["make_public"]
    answer = refused(house.owner.ask("PUT", f"{house.path}shut/visibility", {"visibility": "public"}), 422)
    assert not said["allowed"] and said["reason"] == answer["message"]


def test_version_reports_whether_it_can_be_deleted(house):
    [only] = house.owner.get(f"{house.path}shut/versions")
    said = house.owner.get(f"{house.path}shut/versions/{only['id']}?include=viewer")["viewer"]
    assert said["role"] == "admin" and allowed(said) == {"tag"}
    assert said["actions"]["delete"]["allowed_with"] == "force=true"
    answer = refused(house.owner.ask("DELETE", f"{house.path}shut/versions/{only['id']}"), 400)
    assert answer["message"] == said["actions"]["delete"]["reason"]
    for one in house.owner.get(f"{house.path}open/versions"):
        path = f"{house.path}open/versions/{one['id']}"
        assert allowed(house.owner.get(f"{path}?include=viewer")["viewer"]) == {"tag", "delete"}
        assert allowed(house.writer.get(f"{path}?include=viewer")["viewer"]) == {"tag"}
        assert "viewer" not in house.owner.get(path)


def test_organization_reports_who_can_manage_it(house):
    path = f"orgs/{house.login}"
    people = house.owner, house.writer, house.stranger
    said = {person: person.get(f"{path}?include=viewer")["viewer"] for person in people}
    assert [one["role"] for one in said.values()] == ["admin", "member", None]
    assert allowed(said[house.owner]) == {"create_package", "manage", "read_audit_log"}
    assert allowed(said[house.writer]) == {"create_package"} and allowed(said[house.stranger]) == set()
    for person in (house.writer, house.stranger):
        answer = person.ask("PATCH", path, {"name": "x"})
        if answer.status_code == 403:
            assert answer.json()["message"] == said[person]["actions"]["manage"]["reason"]
    ok(house.owner.ask("PATCH", path, {"members_can_create_packages": False}), 200)
    reason = house.writer.get(f"{path}?include=viewer")["viewer"]["actions"]["create_package"]["reason"]
    assert reason.startswith(f"You do not have permission to create packages in {house.login}")
    assert "viewer" not in house.owner.get(path)
    invalid(house.owner.ask("GET", f"{path}?include=all"), "include", "invalid")


def test_package_page_needs_one_request(house):
    path = f"{house.path}open"
    ok(house.owner.ask("POST", f"orgs/{house.login}/repos", {"name": "source", "private": True}), 201)
    ok(house.owner.ask("PUT", f"repos/{house.login}/source/readme", {"content": "IyBPcGVu"}), 200)
    ok(house.owner.ask("PUT", f"{path}/repository", {"repository": f"{house.login}/source"}), 200)
    whole = house.owner.get(f"{path}?include=viewer,tags,readme,downloads")
    assert whole["tags"] == house.owner.get(f"{path}/tags?sort=updated")
    assert [one["name"] for one in whole["tags"]] == ["v2", "v1"]
    before, days = whole["downloads"]["days"], house.owner.get(f"{path}/downloads")["days"]
    assert before == days or before[1:] == days[:-1]  # a day may have begun meanwhile
    assert whole["readme"] == house.owner.get(f"repos/{house.login}/source/readme")
    plain = house.owner.get(path)
    assert {key: whole[key] for key in plain} == plain and "tags" not in plain
    assert house.stranger.get(f"{path}?include=readme")["readme"] is None
    assert house.owner.get(f"{house.path}shut?include=readme")["readme"] is None


def test_repository_readme_requires_access_to_the_repository(house):
    """A token without the scope repo shows a package, and not the readme of its private repository."""
    house = House(house.cluster)
    ok(house.owner.ask("POST", f"orgs/{house.login}/repos", {"name": "source", "private": True}), 201)
    ok(house.owner.ask("PUT", f"repos/{house.login}/source/readme", {"content": "IyBPcGVu"}), 200)
    ok(house.owner.ask("PUT", f"{house.path}open/repository", {"repository": f"{house.login}/source"}), 200)
    weak = ok(house.owner.ask("POST", "user/tokens", {"scopes": ["read:packages"]}), 201).json()["token"]
    for token, readable in ((house.owner.token, True), (weak, False)):
        ask = {"headers": {"Authorization": f"token {token}"}, "timeout": 120}
        base = f"{house.cluster.url()}/api/v3"
        package = ok(requests.get(f"{base}/{house.path}open?include=readme", **ask), 200).json()
        assert (package["readme"] is not None) == readable
        assert (requests.get(f"{base}/repos/{house.login}/source/readme", **ask).status_code == 200) == readable


def test_package_readme_overrides_the_repository_readme(house):
    """It comes before that of the linked repository, and goes with an empty text."""
    house = House(house.cluster)
    path, source = f"{house.path}open/readme", f"repos/{house.login}/source/readme"
    refused(house.stranger.ask("GET", path), 404)
    text = base64.b64encode("# 店 open\n".encode()).decode()
    made = ok(house.admin.ask("PUT", path, {"content": text}), 200).json()
    assert made["content"] == text and made["url"].endswith(f"/{path}")
    assert house.stranger.get(path) == made == house.stranger.get(f"{house.path}open?include=readme")["readme"]
    ok(house.owner.ask("POST", f"orgs/{house.login}/repos", {"name": "source"}), 201)
    ok(house.owner.ask("PUT", source, {"content": "IyBPcGVu"}), 200)
    ok(house.owner.ask("PUT", f"{house.path}open/repository", {"repository": f"{house.login}/source"}), 200)
    assert house.owner.get(path) == made
    refused(house.writer.ask("PUT", path, {"content": ""}), 403)
    invalid(house.admin.ask("PUT", path, {"content": "no base64!"}), "content", "invalid")
    invalid(house.admin.ask("PUT", path, {"content": base64.b64encode(b"x" * 524289).decode()}), "content", "too_long")
    ok(house.admin.ask("PUT", path, {"content": ""}), 200)
    assert house.owner.get(path) == house.owner.get(source)
