"""Searching users, organizations, members, teams and repositories by part of their name."""

import itertools

import pytest
import requests

from harness.people import OWNER_SCOPES, Person, enroll, invalid, links, walk
from harness.registry import ok

SHARES_CLUSTER = True

names = (f"sought{number}" for number in itertools.count(1))


class House:
    """An organization with members, teams and repositories; one name is in all of them."""

    def __init__(self, cluster):
        self.word = next(names)
        self.owner = Person(cluster, (*OWNER_SCOPES, "repo"))
        self.login = f"house-{self.word}-x"
        cluster.new_organization(self.login, self.owner.login)
        self.people = [f"{self.word}-a", f"b-{self.word}", "c-" + self.word[::-1]]
        for login in self.people:
            name = f"Ann {self.word.upper()}" if login[0] == "c" else ""
            ok(cluster.admin("POST", "admin/users", {"login": login, "name": name}), 201)
            enroll(cluster, self.login, login, "admin" if login[0] == "b" else "member")
        for name in (f"{self.word} one", "other", f"two {self.word}"):
            ok(self.owner.ask("POST", f"orgs/{self.login}/teams", {"name": name}), 201)
            repository = {"name": name.replace(" ", "-"), "private": True}
            ok(self.owner.ask("POST", f"orgs/{self.login}/repos", repository), 201)

    def found(self, path, key="login"):
        return [one[key] for one in walk(self.owner, path)]


@pytest.fixture(scope="module")
def house(cluster):
    return House(cluster)


def test_accounts_are_found_by_username_and_name(house):
    people = house.found(f"users?q={house.word}&per_page=1")
    assert set(people) == {house.login, *house.people}
    assert house.found(f"organizations?q={house.word.upper()}") == [house.login]
    assert house.found("users?q=no-such-part") == []
    answer = ok(house.owner.ask("GET", f"users?q={house.word}&per_page=2"), 200)
    assert f"q={house.word}" in links(answer)["next"]


def test_members_are_found_by_partial_name(house):
    path = f"orgs/{house.login}/members?q={house.word}&per_page=2"
    assert house.found(path) == house.people
    assert house.found(f"{path}&role=admin") == [house.people[1]]
    assert house.found(f"orgs/{house.login}/members?q={house.owner.login}") == [house.owner.login]
    invalid(house.owner.ask("GET", f"{path}&page=2"), "page", "invalid")


def test_teams_are_found_by_partial_name(house):
    path = f"orgs/{house.login}/teams"
    assert house.found(f"{path}?q={house.word}&per_page=1", "name") == [f"{house.word} one", f"two {house.word}"]
    assert house.found(f"{path}?q=OTHER", "slug") == ["other"] and len(house.found(f"{path}?q=", "slug")) == 3


def test_repositories_are_found_by_partial_name(house):
    path = f"orgs/{house.login}/repos?sort=full_name"
    wanted = [f"{house.word}-one", f"two-{house.word}"]
    for size in (1, 2, 3):
        assert house.found(f"{path}&q={house.word.upper()}&per_page={size}", "name") == wanted
    assert house.found(f"{path}&direction=desc&q={house.word}", "name") == wanted[::-1]
    assert house.found(f"user/repos?q={house.word}&sort=full_name", "name") == wanted
    assert house.found(f"{path}&q=none", "name") == []
    stranger = Person(house.owner.cluster, ("repo",))
    assert stranger.get(f"{path}&q={house.word}") == []


def test_overlong_query_is_rejected(house):
    for path in ("users", f"orgs/{house.login}/members", f"orgs/{house.login}/teams", f"orgs/{house.login}/repos"):
        invalid(house.owner.ask("GET", f"{path}?q={'a' * 129}"), "q", "invalid")


def test_combined_search_finds_packages_and_accounts(house):
    house.owner.registry().push_image(f"{house.login}/{house.word}", "v1", [b"found"])
    found = house.owner.get(f"search?q={house.word}")
    assert [one["name"] for one in found["packages"]] == [house.word]
    assert {one["login"] for one in found["accounts"]} == {house.login, *house.people}
    nobody = ok(requests.get(f"{house.owner.cluster.url()}/api/v3/search?q={house.word}", timeout=120), 200).json()
    assert nobody["packages"] == nobody["accounts"] == []
    invalid(house.owner.ask("GET", "search"), "q", "missing_field")


def test_query_length_is_counted_in_characters(house):
    for path in (f"search?q={'软' * 256}", f"packages?q={'软' * 256}", f"users?q={'软' * 128}"):
        ok(house.owner.ask("GET", path), 200)
    invalid(house.owner.ask("GET", f"search?q={'a' * 1001}"), "q", "invalid")


def test_names_and_audit_events_are_found_in_any_script(cluster):
    house = House(cluster)
    name = "Équipe СЕРВИС 支付和退款组"
    ok(house.owner.ask("POST", f"orgs/{house.login}/teams", {"name": name}), 201)
    ok(house.owner.ask("PATCH", f"orgs/{house.login}", {"name": name}), 200)
    ok(cluster.admin("PUT", f"users/{house.people[0]}/suspended", {"reason": name}), 204)
    for text, count in (("equipe", 1), ("E\u0301QUI", 1), ("серв", 1), ("退款", 1), ("款退", 0)):
        assert house.found(f"orgs/{house.login}/teams?q={text}", "name") == [name] * count
        assert house.found(f"organizations?q={text}") == [house.login] * count
        events = ok(cluster.admin("GET", f"admin/audit-log?phrase=suspend {house.people[0]} {text}"), 200).json()
        assert len(events) == count, text
