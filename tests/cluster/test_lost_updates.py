"""The preconditions that keep a read-modify-write of retention settings or of a tag from losing another change."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
import requests

from harness.people import Person, invalid, refused
from harness.registry import digest_of, ok

SHARES_CLUSTER = True
WRITERS = 6


def push(person, tag):
    return digest_of(person.registry().push_image(f"{person.login}/app", tag, [tag.encode()]))


def race(person, path, bodies):
    """Sends the bodies at once. Checks that all but one conflict, and returns that one."""
    start = threading.Barrier(len(bodies))

    def put(body):
        start.wait()
        return person.ask("PUT", path, body).status_code

    with ThreadPoolExecutor(len(bodies)) as pool:
        statuses = list(pool.map(put, bodies))
    assert statuses.count(409) == len(bodies) - 1 and min(statuses) in (200, 201), statuses
    return bodies[statuses.index(min(statuses))]


@pytest.mark.parametrize("path", ["user/packages/container/app/retention", "user/retention", "orgs/{}/retention"])
def test_retention_settings_are_stored_only_on_their_base(cluster, path):
    owner = Person(cluster)
    push(owner, "1")
    cluster.new_organization(f"{owner.login}-org", owner.login)
    path = path.format(f"{owner.login}-org")
    rules = [{"name": "old", "tags": ["pr-*"], "keep": {"pushed_within": "14 days"}}]

    # The first round starts without a stored document.
    for field in ("protect", "fixed_tags"):
        base = owner.get(path)
        winner = race(owner, path, [{field: [f"v{n}"], "rules": rules, "base": base} for n in range(WRITERS)])
        assert owner.get(path) == {**base, field: winner[field], "rules": rules}

    stored = owner.get(path)
    refused(owner.ask("PUT", path, {"minimum_age": "1h", "base": base}), 409, "no longer match base")
    for incomplete in ({"protect": stored["protect"]}, None, "", []):
        refused(owner.ask("PUT", path, {"minimum_age": "1h", "base": incomplete}), 422)
    assert owner.get(path) == stored
    assert ok(owner.ask("PUT", path, {"minimum_age": "1h"})).json() == {**stored, "minimum_age": "1h"}


def test_tag_moves_only_from_its_base_digest(cluster):
    owner, path = Person(cluster), "user/packages/container/app/tags/prod"
    digests = [push(owner, str(n)) for n in range(WRITERS)]
    refused(owner.ask("PUT", path, {"digest": digests[0], "base_digest": digests[1]}), 409, "base_digest")
    invalid(owner.ask("PUT", path, {"digest": digests[0], "base_digest": "*"}), "base_digest", "invalid")

    base = ""
    for _ in range(2):
        base = race(owner, path, [{"digest": one, "base_digest": base} for one in digests if one != base])["digest"]
        assert owner.get(path)["digest"] == base
    assert len(owner.get(f"{path}/history")) == 2

    push(owner, "prod")
    refused(owner.ask("PUT", path, {"digest": digests[0], "base_digest": base}), 409, "base_digest")
    assert ok(owner.ask("PUT", path, {"digest": digests[0]})).json()["digest"] == digests[0]


def test_tag_is_deleted_only_at_its_base_digest(cluster):
    owner, path = Person(cluster), "user/packages/container/app/tags/prod"
    other, current = push(owner, "1"), push(owner, "prod")
    refused(owner.ask("DELETE", f"{path}?base_digest={other}"), 409, "base_digest")
    refused(owner.ask("DELETE", path, {"base_digest": other}), 409, "base_digest")
    for malformed in ("", "*"):
        invalid(owner.ask("DELETE", f"{path}?base_digest={malformed}"), "base_digest", "invalid")
    ok(owner.ask("DELETE", f"{path}?base_digest={current}"), 204)
    refused(owner.ask("DELETE", f"{path}?base_digest={current}"), 404)


def test_unsupported_tag_conditions_are_rejected(cluster):
    owner, path = Person(cluster), "user/packages/container/app/tags/prod"
    other, current = push(owner, "1"), push(owner, "prod")
    for condition in ({"base_digest": None}, {"base_sha": other}, {"expected_digest": other}):
        answer = owner.ask("PUT", path, {"digest": other, **condition})
        assert answer.status_code == 422 and "base_digest" in answer.text, condition
    for headers in ({"If-Match": f'"{other}"'}, {"If-None-Match": "*"}):
        for method, body in (("PUT", {"digest": other}), ("DELETE", None)):
            invalid(requests.request(method, f"{cluster.url()}/api/v3/{path}", json=body, timeout=120,
                                     headers={"Authorization": f"token {owner.token}", **headers}),
                    "base_digest", "invalid")
    refused(owner.ask("PUT", path, {"digest": other, "base_digest": ""}), 409, f"exists and points to {current}")
    assert owner.get(path)["digest"] == current
