"""GET /dashboard, and package lists that are sorted by a figure."""

import base64
import json

import pytest

from harness.people import OWNER_SCOPES, Person, enroll, invalid, links, walk
from harness.registry import ok, random_bytes
from harness.reports import Organization
from harness.run import wait_for
from harness.signing import attach

SORTS = ("size", "pulls", "severity", "tag_severity", "updated", "name")


def settle(cluster):
    wait_for("the keeper has not counted the storage", lambda: not cluster.query("SELECT FROM usage_due LIMIT 1"))


def add_package(org, name, visibility, size, pulls):
    """Half of its pulls are a week old. More are outside of the 30 days."""
    org.owner.registry().push_image(f"{org.login}/{name}", "v1", [random_bytes(size)])
    package = org.owner.do("PUT", f"{org.package(name)}/visibility", {"visibility": visibility})["id"]
    org.owner.cluster.query(
        "INSERT INTO download_package_day SELECT %s, (now() AT TIME ZONE 'UTC')::date - d.age, d.pulls "
        "FROM (VALUES (1, %s), (7, %s), (31, 9999)) d(age, pulls)", package, pulls // 2, pulls // 2)
    settle(org.owner.cluster)
    return package


def totals(person, org):
    found = person.get(f"dashboard?owner={org.login}")
    return found["package_count"], *(sum(day[key] for day in found["days"]) for key in ("pulls", "pushes"))


def sorted_names(person, org, sort, more=""):
    return [one["name"] for one in walk(person, f"packages?owner={org.login}&sort={sort}&per_page=1{more}")]


@pytest.fixture(scope="module")
def cluster(start_cluster):
    return start_cluster(storage=1, workers=1,
                         settings={"gateway.public_reports": "off", "keeper.downloads_interval": "500ms"})


@pytest.fixture
def org(cluster):
    return Organization(cluster)


def test_lists_are_sorted_filtered_and_summarized(org):
    for name, size, pulls in (("app-large", 9000, 2), ("app-popular", 100, 80), ("tie", 4000, 2), ("new", 2000, 40)):
        add_package(org, name, "private", size, pulls)
    org.push("app-popular", "v2")

    assert sorted_names(org.owner, org, "size") == ["app-large", "tie", "new", "app-popular"]
    assert sorted_names(org.owner, org, "pulls") == ["app-popular", "new", "tie", "app-large"]
    assert sorted_names(org.owner, org, "updated") == ["app-popular", "new", "tie", "app-large"]
    assert sorted_names(org.owner, org, "size", "&q=ap") == ["app-large", "app-popular"]
    assert sorted_names(org.owner, org, "size", "&q=app+pop") == ["app-popular"]
    for nothing in ("&visibility=public", "&since=2999-01-01T00:00:00Z", "&creator=" + Person(org.owner.cluster).login):
        assert sorted_names(org.owner, org, "size", nothing) == []
    [summary] = (one["summary"] for one in org.owner.get(f"packages?owner={org.login}&q=new&include=summary"))
    assert summary == {"size": org.owner.get(f"{org.package('new')}/storage")["size"], "recent_pulls": 40,
                       "tags": ["v1"], "vulnerabilities": None, "truncated": False, "trust": None, "status": [],
                       "version_id": org.owner.get(f"{org.package('new')}/tags/v1")["version_id"]}
    invalid(org.owner.ask("GET", "packages?sort=largest"), "sort", "invalid")
    foreign = base64.urlsafe_b64encode(b"1:7:word").decode().rstrip("=")
    assert len(org.owner.get(f"packages?owner={org.login}&sort=size&after={foreign}")) == 4


def test_a_list_features_the_default_tag_and_the_dashboard_the_newest(org):
    release = org.push("app", "2.1.0")
    for tag in ("2.1", "2", "latest"):
        ok(org.owner.registry().put_manifest(f"{org.login}/app", tag, release), 201)
    org.push("app", "1.0.1")

    [listed] = org.owner.get(f"packages?owner={org.login}&include=summary")
    assert org.owner.get(f"{org.package('app')}?include=default_tag")["default_tag"]["name"] == "latest"
    assert listed["summary"]["tags"] == ["2.1.0", "latest"]
    [push] = org.owner.get(f"dashboard?owner={org.login}")["recent_pushes"]
    assert (push["package"], push["tags"], push["pusher"]) == (f"{org.login}/app", ["1.0.1"], org.owner.login)


def test_pushes_and_storage_have_a_history(cluster, org):
    def sizes():
        settle(cluster)
        days = org.owner.get(f"dashboard?owner={org.login}")["days"]
        assert days[-1]["size"] == org.owner.get(f"{org.path}/storage")["size"]
        return days[0]["size"], days[-3]["size"], days[-1]["size"]

    index = org.push_index("app", "v1", [org.push("app", architecture=one) for one in ("amd64", "arm64")])
    attach(org.owner.registry(), f"{org.login}/app", json.loads(index)["manifests"][0]["digest"],
           [(b"signature", "application/octet-stream", {})], "sig")
    ok(org.owner.registry().put_manifest(f"{org.login}/app", "again", index, json.loads(index)["mediaType"]), 201)
    first = sizes()[2]
    assert totals(org.owner, org) == (1, 0, 1)

    cluster.query("UPDATE usage_day SET day = day - 5 WHERE kind = 2 AND id = %s", org.owner.get(org.path)["id"])
    for name in ("copy", "twin"):
        org.owner.registry().push_image(f"{org.login}/{name}", "v1", [b"shared" * 1000])
    before, earlier, now = sizes()
    assert (before, earlier) == (0, first) and 6000 < now - first < 12000
    for name in ("copy", "twin"):
        org.owner.do("DELETE", org.package(name))
    assert sizes() == (0, first, first)


def test_unreadable_packages_change_no_figure_and_no_cursor(cluster, org):
    member, stranger, limited = Person(cluster), Person(cluster), Person(cluster)
    enroll(cluster, org.login, member.login)
    for name, visibility, size in (("open", "public", 1000), ("inside", "internal", 3000), ("given", "private", 5000)):
        add_package(org, name, visibility, size, size)
    org.owner.do("PUT", f"{org.package('given')}/access/users/{member.login}", {"role": "read"})
    limited.token = org.owner.do("POST", "user/tokens", {
        "note": "limited", "scopes": ["write:packages"],
        "limits": [{"namespace": org.login, "package": "given"}]})["token"]

    def pages(person, path):
        while path:
            response = ok(person.ask("GET", path), 200)
            path = links(response).get("next", "").partition("/api/v3/")[2]
            yield response.json(), path

    def seen():
        paths = ["dashboard",
                 *(f"packages?owner={org.login}&sort={sort}&include=summary&per_page=1" for sort in SORTS)]
        return [list(pages(person, path)) for person in (member, stranger, limited) for path in paths]

    without = seen()
    for size in (2000, 4000, 9000):
        hidden = add_package(org, f"hidden-{size}", "private", size, size)
        cluster.query("INSERT INTO package_security (package_id, critical, images, scanned) VALUES (%s, 9, 1, 1) "
                      "ON CONFLICT DO NOTHING", hidden)
    ok(cluster.admin("PUT", f"{org.path}/quota", {"size": 10_000}), 200)
    assert seen() == without
    assert [totals(person, org) for person in (org.owner, member, stranger)] == [
        (6, 24000, 6), (3, 9000, 3), (2, 4000, 2)]


def test_findings_that_the_caller_may_not_see_do_not_affect_the_order(cluster, org):
    for name, critical, high in (("worst", 1, 0), ("bad", 0, 5000), ("clean", 0, 0)):
        cluster.query("INSERT INTO package_security (package_id, critical, high, images, scanned) "
                      "VALUES (%s, %s, %s, 1, 1)", add_package(org, name, "public", 10, 2), critical, high)
    stranger = Person(cluster)

    assert sorted_names(org.owner, org, "severity") == ["worst", "bad", "clean"]
    assert org.owner.get(f"packages?owner={org.login}&q=bad&include=summary")[0]["summary"]["vulnerabilities"] == {
        "critical": 0, "high": 5000, "medium": 0, "low": 0, "unknown": 0}
    assert sorted_names(stranger, org, "severity") == ["clean", "bad", "worst"]
    assert not any(one["summary"]["vulnerabilities"]
                   for one in stranger.get(f"packages?owner={org.login}&include=summary"))


def test_only_owners_see_quotas_remotes_and_tokens(cluster, org):
    member, narrow = Person(cluster, OWNER_SCOPES), Person(cluster)
    enroll(cluster, org.login, member.login)
    narrow.token = cluster.new_token(org.owner.login, ["write:packages"])
    add_package(org, "app", "internal", 5000, 2)
    ok(cluster.admin("PUT", f"{org.path}/quota", {"size": 1_000_000, "warn_size": 1000}), 200)
    org.owner.do("PUT", f"{org.package('app')}/quota", {"size": 100})
    org.owner.do("POST", f"{org.path}/robots", {"name": "ci"})
    for note, age, left in (("soon", 80, 2), ("later", 80, 9), ("short", 1, 2), ("expired", 80, -1)):
        token = org.owner.do("POST", f"{org.path}/robots/ci/tokens", {"note": note, "scopes": ["read:packages"]})
        cluster.query("UPDATE token SET created_at = now() - make_interval(days => %s), "
                      "expires_at = now() + make_interval(days => %s) WHERE id = %s", age, left, token["id"])
    # These rules have no jobs, so they never run.
    cluster.query("INSERT INTO remote (account_id, mode, creator_id, url, interval_seconds, state, active) "
                  "SELECT %s, 2, %s, %s, 0, state, active FROM (VALUES (0, true), (2, true), (1, false)) r(state, "
                  "active)", org.owner.get(org.path)["id"], org.owner.get("user")["id"], cluster.url())

    def problems(person):
        found = person.get("dashboard")
        return ([one["package"] for one in found["quotas"]], [one["problem"] for one in found["remotes"]],
                [(one["robot"], one["note"]) for one in found["tokens"]])

    wait_for("a quota is missing", lambda: problems(org.owner)[0] == ["app", None])
    assert problems(org.owner)[1:] == (["unauthorized"], [(f"{org.login}+ci", "soon")])
    assert problems(member) == problems(narrow) == ([], [], [])

    robot = "account_id = (SELECT account_id FROM token WHERE id = %s)"
    cluster.query(f"UPDATE token SET last_used_at = now() - interval '1 day' WHERE {robot}", token["id"])
    assert [(one["note"], one["expired"]) for one in org.owner.get("dashboard")["tokens"]] == [
        ("expired", True), ("soon", False), ("short", False)]
    org.owner.do("POST", f"{org.path}/robots/ci/tokens", {"note": "expired", "scopes": ["read:packages"]})
    cluster.query(f"UPDATE token SET created_at = expires_at - interval '1 hour' WHERE note = 'short' AND {robot}",
                  token["id"])
    assert problems(org.owner)[2] == [(f"{org.login}+ci", "soon")]

    hook = org.owner.do("POST", f"{org.package('app')}/hooks", {"config": {"url": f"{cluster.url()}/v2/secret"}})
    cluster.query("UPDATE hook SET failures = 3 WHERE id = %s", hook["id"])
    assert org.owner.get("dashboard")["webhooks"] == [{"id": hook["id"], "owner": org.login, "package": "app",
                                                       "receiver": cluster.url().split("/")[2], "problem": "failing"}]
    assert member.get("dashboard")["webhooks"] == narrow.get("dashboard")["webhooks"] == []


def test_figures_and_rankings_span_several_statements(cluster, org):
    template = add_package(org, "app", "private", 1000, 0)
    cluster.query(
        "WITH p AS (INSERT INTO package (namespace_id, name, publisher_id, published_at, visibility) "
        "SELECT namespace_id, 'many-' || n, publisher_id, now(), n %% 2 FROM package, generate_series(1, 1100) n "
        "WHERE id = %s RETURNING id, namespace_id, substr(name, 6)::int AS n), "
        "w AS (INSERT INTO package_word SELECT id, 'many', namespace_id FROM p), "
        "u AS (INSERT INTO usage_sum SELECT 1, id, 10, 0, 0, 0 FROM p) "
        "INSERT INTO download_package_day SELECT id, current_date - 2, n FROM p", template)
    stranger = Person(cluster)

    assert totals(org.owner, org) == (1101, sum(range(1101)), 1)
    assert totals(stranger, org) == (550, sum(range(1, 1101, 2)), 0)
    assert [one.get(f"dashboard?owner={org.login}")["days"][-1]["size"] for one in (org.owner, stranger)] == [
        org.owner.get(f"{org.path}/storage")["size"], 5500]
    for person, numbers in ((org.owner, range(1100, 0, -1)), (stranger, range(1099, 0, -2))):
        listed = walk(person, f"packages?owner={org.login}&sort=pulls&q=many&per_page=100")
        assert [one["name"] for one in listed] == [f"many-{n}" for n in numbers]
