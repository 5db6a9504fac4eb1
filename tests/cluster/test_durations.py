"""Every duration of the REST API has the syntax of the settings."""

import datetime
import json

import pytest

from harness.cluster import ROOT
from harness.people import Person, invalid
from harness.registry import digest_of, ok
from harness.run import Failed, run

SHARES_CLUSTER = True


@pytest.fixture(name="owner")
def an_owner(cluster):
    return Person(cluster)


def rules(duration):
    keep = {"pushed_within": duration, "pulled_within": duration}
    return {"minimum_age": duration, "rules": [{"name": "all", "tags": ["*"], "keep": keep}]}


@pytest.mark.parametrize("written", ["0s", "30m", "168h0m0s", "14 days"])
def test_retention_shows_durations_as_written(owner, written):
    expected = {"fixed_tags": [], "protect": [], **rules(written)}
    assert ok(owner.ask("PUT", "user/retention", rules(written)), 200).json() == expected
    assert ok(owner.ask("PUT", "user/retention", {"protect": []}), 200).json() == expected
    ok(owner.ask("PUT", "user/retention", {"rules": []}), 200)


def test_rounded_rules_from_a_gateway_of_the_previous_release_are_stored_as_written(cluster, owner):
    cluster.query("SELECT account_retention_set(NULL, id, '{}', '{}', %s) FROM account WHERE login = %s",
                  json.dumps({**rules("1h"), "as_written": rules("30m")}), owner.login)
    assert owner.get("user/retention") == {"fixed_tags": [], "protect": [], **rules("30m")}
    ok(owner.ask("PUT", "user/retention", {"rules": []}), 200)


def test_stored_rules_apply_with_their_exact_duration(owner):
    for tag in ("a", "latest"):
        owner.registry().push_image(f"{owner.login}/app", tag, [tag.encode()])
    path = "user/packages/container/app/retention"
    ok(owner.ask("PUT", path, {**rules("20m"), "protect": ["latest"]}), 200)

    def deleted_after(minutes):
        at = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(minutes=minutes)
        preview = ok(owner.ask("POST", f"{path}/preview", {"at": at.strftime("%Y-%m-%dT%H:%M:%SZ")}), 200).json()
        return [image["tags"] for image in preview["images"]]

    assert (deleted_after(1), deleted_after(21)) == ([], [["a"]])


def test_numbers_with_a_unit_accept_durations(cluster, owner):
    digest = digest_of(owner.registry().push_image(f"{owner.login}/app", "a", [b"a"]))
    holds = "user/packages/container/app/holds"
    for name, days in (("number", "14"), ("text", "2 weeks")):
        ok(owner.ask("PUT", f"{holds}/{name}", {"digests": [digest], "days": days}), 200)
    first, second = (datetime.datetime.fromisoformat(hold["until"]) for hold in owner.get(holds))
    assert abs(first - second) < datetime.timedelta(hours=1)
    for wrong in ("36h", "13w", "0s", "soon", 1.5):
        invalid(owner.ask("PUT", f"{holds}/x", {"digests": [digest], "days": wrong}), "days", "invalid")
    for wrong in (-1, 2**62, "367d", "90", " +90"):
        invalid(cluster.admin("PATCH", "manage/v1/storage", {"out_paused_for": wrong}), "out_paused_for", "invalid")
    for duration, paused in (("1m30s", True), (90, True), ("0", False)):
        storage = ok(cluster.admin("PATCH", "manage/v1/storage", {"out_paused_for": duration}), 200).json()
        assert bool(storage["out_paused_until"]) == paused


def test_commands_accept_durations(cluster, owner):
    def packhouse(*words):
        return run(ROOT / "deploy/packhouse", "--dir", cluster.dir, *words)

    token = json.loads(packhouse("token", "add", owner.login, "--days", "2 weeks", "--json"))
    lifetime = datetime.datetime.fromisoformat(token["expires_at"]) - datetime.datetime.now(datetime.timezone.utc)
    assert round(lifetime / datetime.timedelta(days=1)) == 14
    for wrong in ("36h", "3 months"):
        with pytest.raises(Failed, match="expected a number of days"):
            packhouse("token", "add", owner.login, "--days", wrong)
    with pytest.raises(Failed, match="--interval.* needs a unit, as in 7d, 7h or 7s"):
        packhouse("remote", "add", owner.login, "--pull", "https://registry.example", "--interval", "7")
    for option, words in (("--max-age", "with a unit, from 0s to 365d"),
                          ("--keep-days", "in whole days from 1d to 3650d")):
        with pytest.raises(Failed, match=rf"{option} must be a duration {words} \(422"):
            packhouse("remote", "add", owner.login, "--cache", "https://registry.example", option, "-1d")
    for duration, paused in (("1h30m", True), ("0s", False)):
        cluster.metadb("nodes", "pause", "--out", duration)
        assert bool(ok(cluster.admin("GET", "manage/v1/storage"), 200).json()["out_paused_until"]) == paused
