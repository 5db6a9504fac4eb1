"""Pull records name each client, outlive what they refer to, stay bounded, and show their gaps."""

import contextlib
import hashlib
import io
import json
import os
import re
import signal
import tarfile
import time
from urllib.parse import quote

import pytest

from harness import nginx
from harness.client import new_shell  # noqa: F401
from harness.cluster import is_alive
from harness.issuer import KubernetesCluster, pod_session, robot_rule
from harness.people import OWNER_SCOPES, Person, enroll, invalid
from harness.policy import Jobs, Project
from harness.provider import Browser
from harness.registry import ok
from harness.run import wait_for
from harness.upstream import Cache
from test_sign_in import PASSWORD, set_up

DETECT = "SELECT pull_gaps_detect(s) FROM pull_state s"


@pytest.fixture(scope="module")
def cluster(start_cluster):
    return start_cluster(storage=1, workers=1, settings={
        "keeper.downloads_interval": "200ms", "keeper.pull_record_days": 30,
        "gateway.trusted_proxies": f"127.0.0.1,{nginx.ADDRESS}", "gateway.remote_networks": "127.0.0.1"})


@pytest.fixture
def project(cluster):
    with contextlib.closing(Jobs(cluster)) as jobs:
        yield Project(cluster, jobs)


@pytest.fixture
def sql(cluster):
    """Runs statements in a transaction that excludes the keeper and is rolled back."""
    def run(statement, *values):
        cursor.execute(statement, values)
        return cursor.fetchall() if cursor.description else None

    with contextlib.closing(cluster.database()) as connection, connection.cursor() as cursor:
        run("BEGIN; SELECT pg_advisory_xact_lock(1885430650, -1); LOCK pull_source IN EXCLUSIVE MODE")
        for table in "batch", "gap", "record", "allowance", "source", "reporter":
            run(f"DELETE FROM pull_{table}")
        yield run


def records(project, query=""):
    found, cursor = [], ""
    while cursor is not None:
        page = project.owner.get(f"orgs/{project.org}/pull-records?package=app&per_page=2&cursor={cursor}&{query}")
        found, cursor = found + page["records"], page["cursor"]
    return found


def batch(*changes):
    now = int(time.time())
    return json.dumps([{"package": 1, "digest": "d", "account": 0, "repository": 0, "token": 0, "subject": "",
                        "network": "", "address": "::1", "first": now, "last": now, "pulls": 1, "checks": 0,
                        "namespace": 1, "has_role": 1, **change} for change in changes])


def reasons(sql, package=1):
    return {gap["reason"] for gap in sql("SELECT pull_gaps(ARRAY[%s])", package)[0][0]}


def aggregate(sql):
    while sql("SELECT pull_records_aggregate()") == [(True,)]:
        pass


def test_records_name_each_client_and_outlive_it(cluster, project, packhouse):
    owner, user, robot = project.owner, Person(cluster), f"{project.org}+nodes"
    index, other = project.push_index("all", [project.built]), project.push("other")
    ok(project.pull("all", user.registry()), 403)
    enroll(cluster, project.org, user.login)
    ok(owner.ask("PUT", f"{project.path}/visibility", {"visibility": "public"}))
    ok(owner.ask("POST", f"orgs/{project.org}/robots", {"name": "nodes"}))
    kubernetes = KubernetesCluster("production")
    kubernetes.register(cluster, robot_rule(robot, "shop"))
    pod = pod_session(cluster.url(), kubernetes.pod_token("shop", "web"), project.name)
    ok(pod.call("HEAD", f"/v2/{project.name}/manifests/all"))
    ok(owner.ask("POST", f"{project.path}/rename", {"name": "former"}))
    ok(owner.ask("POST", f"{project.package_path('former')}/rename", {"name": "app"}))
    for name, address in ("app", 'fe80::1%"'), ("former", "2001:db8::1"), ("app", "2001:db8::2"):
        for client, tag in (user.registry(), "all"), (cluster.anonymous(), "other"):
            ok(client.call("GET", f"/v2/{project.org}/{name}/manifests/{tag}", headers={"X-Forwarded-For": address}))
    wait_for("pulls are missing", lambda: sum(one["pull_count"] for one in records(project)) == 7)

    found = {one["repository"] or one["account"]["login"]: one for one in records(project, f"digest={index}")}
    assert set(found) == {user.login, robot, project.repository}
    assert found[user.login].items() >= {"pull_count": 3, "check_count": 0, "last_address": "2001:db8::2",
                                         "tag": "all", "token_last_eight": user.token[-8:]}.items()
    assert found[robot].items() >= {"check_count": 1, "subject": "system:serviceaccount:shop:web"}.items()
    assert found[project.repository]["digest"] == project.built and found[project.repository]["subject"]
    assert {(one["account"], one["last_address"], one["pull_count"]) for one in records(project, f"digest={other}")
            } == {(None, "127.0.0.1", 1), (None, "2001:db8::2", 2)}

    packhouse("login", cluster.url(), stdin=user.token)
    assert "admin" in packhouse.error("package", "pulls", project.name)
    ok(owner.ask("PUT", f"repos/{project.repository}/collaborators/{user.login}", {"permission": "admin"}))
    assert len(packhouse.json("version", "pulls", f"{project.name}:all")["records"]) == 3

    ok(cluster.admin("DELETE", f"admin/users/{user.login}"))
    package = owner.get(project.path)["id"]
    ok(owner.ask("DELETE", project.path))
    ok(owner.ask("POST", f"orgs/{project.org}/deleted-packages/{package}/purge"))
    wait_for("the versions remain", lambda: not cluster.query("SELECT FROM manifest WHERE package_id = %s", package))
    project.push("again")
    assert len(records(project)) == 5
    auditor = Person(cluster)
    ok(cluster.admin("PUT", f"users/{auditor.login}/auditor"))
    auditing = cluster.new_token(auditor.login, ["read:site_config"])
    for token in owner.token, auditing, cluster.env["PACKHOUSE_ADMIN_TOKEN"]:
        packhouse("login", cluster.url(), stdin=token)
        assert re.search(rf"{user.login} \(deleted\) +{user.token[-8:]} +2001:db8::2",
                         packhouse("version", "pulls", f"{project.name}@{index}"))
    assert "Give the full digest" in packhouse.error("version", "pulls", f"{project.name}:all")
    assert "the digest is wrong" in packhouse.attempt("version", "pulls", f"{project.name}@sha256:{'0' * 64}").stderr
    assert owner.get(f"{project.path}/pull-records")["since"] >= found[user.login]["last_at"]
    for field in "digest", "cursor":
        invalid(owner.ask("GET", f"{project.path}/pull-records?{field}=x"), field, "invalid")


def test_admins_see_only_what_they_may_know(cluster, project, packhouse):
    owner, member, other = project.owner, Person(cluster), Project(cluster, project.jobs)
    robot = f"{other.org}+secret"
    ok(owner.ask("PUT", f"{project.path}/visibility", {"visibility": "public"}))
    ok(other.owner.ask("POST", f"orgs/{other.org}/robots", {"name": "secret"}))
    kubernetes = KubernetesCluster("outside")
    kubernetes.register(cluster, robot_rule(robot, "shop"))
    pod = pod_session(cluster.url(), kubernetes.pod_token("shop", "web"), project.name)
    enroll(cluster, project.org, member.login)
    for client in pod, other.job, project.job, member.registry():
        ok(client.call("GET", f"/v2/{project.name}/manifests/built"))
    ok(other.owner.ask("POST", f"{project.path}/versions/{project.version_id(project.built)}/copy",
                       {"package": other.name, "tag": "copy", "check_policy": True}))
    wait_for("pulls are missing", lambda: [one["pull_count"] for one in records(project)] == [1] * 5)

    def shown(found):
        fields = "repository", "subject", "token_id", "token_last_eight", "last_address"
        return {(one["account"]["login"], one["redacted"], *(key for key in fields if one[key])) for one in found}

    token = "token_id", "token_last_eight", "last_address"
    limited = cluster.new_token(owner.login, ["write:packages"])
    cluster.query("WITH t AS (UPDATE token SET limited = true WHERE hash = sha256(%s) RETURNING id) INSERT INTO "
                  "token_limit SELECT t.id, a.id, 'app' FROM t, account a WHERE login = %s",
                  limited.encode(), project.org)
    assert (project.org, True, *token) in shown(
        ok(cluster.anonymous().call("GET", f"/api/v3/{project.path}/pull-records",
                                    headers={"Authorization": f"Bearer {limited}"})).json()["records"])
    packhouse("login", cluster.url(), stdin=limited)
    assert packhouse("package", "pulls", project.name).count("workflow of (hidden)") == 1
    ok(owner.ask("DELETE", f"orgs/{project.org}/members/{member.login}"))
    ok(owner.ask("DELETE", f"repos/{project.repository}"))
    enroll(cluster, project.org, other.owner.login)
    assert shown(records(project)) == {(other.org, True), (other.owner.login, True), (member.login, False, *token),
                                       (project.org, False, "repository", "subject", *token)}
    everything = ok(cluster.admin("GET", f"orgs/{project.org}/pull-records?package=app"))
    assert robot in everything.text and other.repository in everything.text
    assert not any(one["redacted"] for one in everything.json()["records"])
    [hint] = [one["token_last_eight"] for one in everything.json()["records"]
              if one["account"]["login"] == other.owner.login]
    for query in f"account={quote(robot)}", f"token_last_eight={hint}":
        assert ok(cluster.admin("GET", f"admin/pull-records?{query}")).json()["records"]
        assert records(project, query) == records(project, f"{query}&digest={project.built}") == []
    assert len(records(project, f"account={other.org}")) == 2
    assert robot in ok(cluster.admin("GET", f"admin/pull-records?account={other.org}")).text
    packhouse("login", cluster.url(), stdin=owner.token)
    for flag, value, warning in ("--token-last-eight", hint, "hidden from you"), ("--account", robot, "ORGANIZATION"):
        assert warning in packhouse.attempt("package", "pulls", project.org, flag, value).stderr
    assert "package pulls OWNER" in packhouse.error("package", "pulls", "--account", robot)
    assert "a date" in packhouse.attempt("package", "pulls", project.org, "--from", "yesterday").stderr
    assert ok(cluster.admin("GET", f"admin/pull-records?token_last_eight={hint}")).json()["omitted"] == [
        "merged_tokens"]
    assert {one["account"]["login"]: one["record_count"] for one in owner.get(
        f"orgs/{project.org}/pull-records?totals=true")["totals"]} == {
            other.org: 2, other.owner.login: 1, member.login: 1, project.org: 1}
    ok(owner.ask("POST", f"{project.path}/transfer", {"new_owner": owner.login}))
    assert {one[1:] for one in shown(owner.get("user/pull-records?package=app")["records"])} == {(True,)}


def test_records_of_a_deleted_owner_remain_for_auditors(cluster, packhouse):
    owner, visitor, auditor, heir = (Person(cluster, OWNER_SCOPES) for _ in range(4))
    org = f"{owner.login}-org"
    cluster.new_organization(org, owner.login)
    owner.registry().push_image(f"{org}/app", "v1", [b"layer"])
    path = f"orgs/{org}/packages/container/app"
    owner.do("PUT", f"{path}/visibility", {"visibility": "internal"})
    manifest, browser = f"{path}/versions/{owner.get(f'{path}/versions')[0]['id']}/manifest", Browser(cluster)
    set_up(cluster, owner.login)
    ok(browser.call("POST", "session", {"login": owner.login, "password": PASSWORD}), 201)
    ok(browser.call("GET", manifest))
    ok(cluster.anonymous().call("GET", f"/api/v3/{manifest}", headers={
        "Authorization": f"Bearer {visitor.token}", "If-None-Match": ok(visitor.ask("GET", manifest)).headers["ETag"]}),
       304)
    wait_for("the download is missing, or the browser's view is not", lambda: [(visitor.login, 1, 1)] == [
        (one["account"]["login"], one["pull_count"], one["check_count"])
        for one in owner.get(f"orgs/{org}/pull-records")["records"]])

    ok(owner.ask("DELETE", f"orgs/{org}"))
    wait_for("the organization is not emptied", lambda: not cluster.query("SELECT FROM account WHERE closing"))
    cluster.new_organization(org, heir.login)
    heir.registry().push_image(f"{org}/app", "v1", [b"layer"])
    for query in "", "package=app", f"owner={org}", f"account={visitor.login}":
        assert heir.get(f"orgs/{org}/pull-records?{query}")["records"] == []
    ok(heir.ask("GET", f"admin/pull-records?owner={org}"), 403, 404)
    ok(cluster.admin("PUT", f"users/{auditor.login}/auditor"))
    packhouse("login", cluster.url(), stdin=cluster.new_token(auditor.login, ["read:site_config"]))
    for words in [f"{org}/app"], [org.upper(), "--from", "1h"], ["--token-last-eight", visitor.token[-8:]]:
        assert re.search(rf"{org}/app \(deleted owner\) .* {visitor.login} ", packhouse("package", "pulls", *words))
    assert packhouse.json("package", "pulls", org, "--to", "2020-01-01")["records"] == []
    assert "does not exist" in packhouse.error("package", "pulls", "--account", "nobody-has-this-login")
    for query, field in (("from=today", "from"), ("from=2026-01-02T00:00:00Z&to=2026-01-01T00:00:00Z", "to"),
                         (f"token_last_eight={visitor.token}", "token_last_eight"), ("package=app", "owner")):
        invalid(cluster.admin("GET", f"admin/pull-records?{query}"), field, "invalid")
    for name in "account", "owner", "token_last_eight":
        assert cluster.admin("GET", f"admin/pull-records?{name}=%ff%fe%fd12345").status_code in (400, 404, 422)


def test_searches_follow_former_names_and_digests(cluster, packhouse):
    owner, other = Person(cluster, OWNER_SCOPES), Person(cluster, OWNER_SCOPES)
    org, user = f"{owner.login}-org", owner.login
    cluster.new_organization(org, user)
    for person, name in (owner, f"{org}/old"), (owner, f"{org}/gift"), (other, f"{other.login}/copy"):
        person.registry().push_image(name, "v1", [b"searched"])
        digest = ok(person.registry().manifest(name, "v1")).headers["Docker-Content-Digest"]
    owner.do("POST", f"orgs/{org}/packages/container/old/rename", {"name": "new"})
    assert owner.get(f"orgs/{org}/pull-records")["omitted"] == []
    owner.do("POST", f"orgs/{org}/packages/container/gift/transfer", {"new_owner": user})

    def found(ask, path):
        return sorted(one["package"] for one in ok(ask("GET", path)).json()["records"])

    site = f"admin/pull-records?digest={digest}"
    everywhere = sorted([f"{org}/new", f"{user}/gift", f"{other.login}/copy"])
    wait_for("pulls are missing", lambda: found(cluster.admin, site) == everywhere)
    for query in f"digest={digest}", "package=old":
        assert found(owner.ask, f"orgs/{org}/pull-records?{query}") == [f"{org}/new"]
    assert owner.get(f"orgs/{org}/pull-records")["omitted"] == ["transferred_packages"]
    ok(owner.ask("GET", f"orgs/{org}/pull-records?package=gift"), 404)
    assert found(cluster.admin, f"{site}&owner={org}&package=gift") == [f"{user}/gift"]
    cluster.query("UPDATE package SET created_at = date_trunc('second', now()) + '0.9 s' WHERE name = 'new'")
    assert [(owner.get(f"orgs/{org}/pull-records?package=new")["since"],)] == cluster.query(
        "SELECT rfc3339(date_trunc('second', created_at)) FROM package WHERE name = 'new'")

    ok(cluster.admin("PATCH", f"admin/users/{user}", {"login": f"{user}-2"}), 200, 202)
    assert found(owner.ask, f"orgs/{org}/pull-records?account={user}") == [f"{org}/new"]
    assert other.get(f"users/{user}")["login"] == f"{user}-2"  # so the match reveals nothing

    cluster.query("INSERT INTO package (namespace_id, name, publisher_id) SELECT id, 'p' || n, id "
                  "FROM account, generate_series(1, 4999) n WHERE login = %s", other.login)
    assert len(found(cluster.admin, site)) == 1  # the page ends between the matches
    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    page = packhouse.json("package", "pulls", "--digest", digest)
    assert (len(page["records"]), page["digest_unknown"]) == (3, False)
    assert packhouse.json("package", "pulls", "--digest", f"sha256:{'0' * 64}")["digest_unknown"]


def test_each_route_that_reads_an_image_leaves_a_record(cluster, packhouse):
    owner, archive = Person(cluster), io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        tar.addfile(tarfile.TarInfo("file"))
    layer, path = f"sha256:{hashlib.sha256(archive.getvalue()).hexdigest()}", "user/packages/container/app"
    owner.registry().push_image(f"{owner.login}/app", "v1", [archive.getvalue()])
    [version], browser = owner.get(f"{path}/versions"), Browser(cluster)
    set_up(cluster, owner.login)
    ok(browser.call("POST", "session", {"login": owner.login, "password": PASSWORD}), 201)
    for route in (f"versions/{version['id']}/contents", f"versions/{version['id']}/file-changes?base={version['id']}",
                  f"blobs/{layer}", f"blobs/{layer}/files", f"blobs/{layer}/files/0"):
        ok(browser.call("GET", f"{path}/{route}"))
        ok(owner.ask("GET", f"{path}/{route}"))
    expected = [(False, version["name"], 1, 2), (True, layer, 2, 1)]
    wait_for("requests are missing, or the browser's are not", lambda: expected == sorted(
        (one["blob"], one["digest"], one["pull_count"], one["check_count"])
        for one in owner.get(f"{path}/pull-records?digest={version['name']}")["records"]))
    packhouse("login", cluster.url(), stdin=owner.token)
    assert f"{layer[:19]} (layer)" in packhouse("version", "pulls", f"{owner.login}/app:v1")


def test_filters_and_totals_cover_many_records_in_bounded_pages(cluster, packhouse):
    """The outsider's 25,100 records exceed what one page examines. The owner's seven records are a day apart."""
    owner, outsider = Person(cluster, OWNER_SCOPES), Person(cluster)
    for name in "ab":
        owner.registry().push_image(f"{owner.login}/{name}", "v1", [b"layer"])
    insert = """
        INSERT INTO pull_record (package_id, digest, client, account_id, repository_id, namespace_id, token_hint, pulls,
            checks, first_at, last_at, day, merged, address)
        SELECT p.id, 'd' || mod(n, 3), md5(a.login || n), a.id, 0, CASE a.id WHEN o.id THEN o.id ELSE 0 END, %s, 2, 1,
            at - interval '1 hour', at, at, false, '::1'
        FROM generate_series(1, %s) n, account a, account o, package p, LATERAL (SELECT now() - n * %s::interval) t(at)
        WHERE a.login = %s AND o.login = %s AND p.namespace_id = o.id AND p.name = chr(97 + mod(n, 2))"""
    cluster.query(insert, "insider1", 7, "1 day", owner.login, owner.login)
    cluster.query(insert, "outsider", 25100, "20 seconds", outsider.login, owner.login)
    cluster.query("UPDATE pull_record SET day = day - 10 WHERE token_hint = 'outsider'")  # few records are recent

    def pages(ask, path):
        found = [ok(ask("GET", path)).json()]
        while found[-1]["cursor"]:
            found.append(ok(ask("GET", f"{path}&cursor={found[-1]['cursor']}")).json())
        return found

    def ago(hours):
        return time.strftime("%FT%TZ", time.gmtime(time.time() - hours * 3600))

    for ask, path in (owner.ask, "user/pull-records?"), (cluster.admin, "admin/pull-records?"):
        for query in f"account={owner.login}", "token_last_eight=insider1":
            found = pages(ask, f"{path}{query}&per_page=2")
            assert [len(page["records"]) for page in found] == [2, 2, 2, 1]
            assert len({one["id"] for page in found for one in page["records"]}) == 7
            [page] = pages(ask, f"{path}{query}&from={ago(4 * 24 + 0.5)}&to={ago(2 * 24 + 0.5)}")
            assert len(page["records"]) == 3
        assert [page["records"] for page in pages(ask, f"{path}to={ago(1000)}")] == [[], []]
    recent = pages(cluster.admin, f"admin/pull-records?from={ago(3 * 24 + 0.5)}&totals=true")
    assert len(recent) == 1
    [hidden], [unknown] = (pages(owner.ask, f"user/pull-records?token_last_eight={hint}&totals=true")
                           for hint in ("outsider", "whatever"))
    assert hidden["totals"] == unknown["totals"] == []
    packhouse("login", cluster.url(), stdin=owner.token)
    totals = packhouse.json("package", "pulls", owner.login, "--totals")["totals"]
    assert sorted((one["record_count"], one["pull_count"], one["check_count"], one["account"]["login"])
                  for one in totals) == [(7, 14, 7, owner.login), (25100, 50200, 25100, outsider.login)]
    assert {(one["first_at"], one["last_at"]) for one in totals} == set(cluster.query(
        "SELECT rfc3339(min(first_at)), rfc3339(max(last_at)) FROM pull_record "
        "WHERE token_hint IN ('insider1', 'outsider') GROUP BY token_hint"))
    assert re.search(rf"{owner.login} +3 ", packhouse("package", "pulls", f"{owner.login}/a", "--totals"))
    for login, hint in (owner.login, None), (outsider.login, None), (None, "insider1"), (None, "outsider"):
        [([plan],)] = cluster.query(
            "EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) SELECT * FROM pull_records_search(NULL, NULL, NULL, NULL, NULL, "
            "NULL, %s, %s, 'epoch', 'infinity', false, NULL, NULL, 2, NULL, NULL)", login, hint)
        assert plan["Plan"]["Shared Hit Blocks"] + plan["Plan"]["Shared Read Blocks"] < 5000
    cluster.query("DELETE FROM pull_record WHERE token_hint = 'outsider'")


def test_roles_and_memberships_reveal_nothing_without_consent(cluster):
    owner, visitor = Person(cluster, [*OWNER_SCOPES, "repo"]), Person(cluster)
    org, account = f"{owner.login}-org", visitor.get("user")["id"]
    cluster.new_organization(org, owner.login)

    def path(name):
        return ("orgs/{}" if name.startswith(org) else "users/{}").format(name.replace("/", "/packages/container/"))

    def create(name):
        owner.registry().push_image(name, "v1", [b"layer"])
        owner.do("PUT", f"{path(name)}/access/users/{visitor.login}", {"role": "read"})

    def set_visibility(name, visibility):
        owner.do("PUT", f"{path(name)}/visibility", {"visibility": visibility})

    def is_revealed(name):
        package, digest = owner.get(path(name)), os.urandom(8).hex()
        cluster.query("SELECT pull_records_add(%s, 1000)", batch(
            {"package": package["id"], "namespace": package["owner"]["id"], "account": account, "digest": digest}))
        [record] = [one for one in owner.get(f"{path(name)}/pull-records")["records"] if one["digest"] == digest]
        return record["last_address"] is not None

    name = f"{owner.login}/app"
    create(name)
    assert is_revealed(name)
    for visibility in "public", "private":
        set_visibility(name, visibility)
        assert not is_revealed(name)
    owner.do("POST", f"{path(name)}/rename", {"name": "former"})
    create(f"{owner.login}/other")
    assert not is_revealed(f"{owner.login}/other")

    name = f"{org}/app"
    owner.do("POST", f"orgs/{org}/teams", {"name": "devs"})
    owner.do("PUT", f"orgs/{org}/teams/devs/memberships/{visitor.login}", {})
    create(name)
    assert is_revealed(name)
    for visibility in "internal", "private":
        set_visibility(name, visibility)
        assert not is_revealed(name)
    owner.do("DELETE", path(name))
    create(name)
    assert not is_revealed(name)
    create(f"{org}/web")
    set_visibility(f"{org}/web", "internal")
    owner.do("POST", f"{path(f'{org}/web')}/rename", {"name": "former"})
    owner.do("DELETE", f"{path(f'{org}/former')}/aliases/{org}/web")
    create(f"{org}/web")
    assert not is_revealed(f"{org}/web")
    visitor.do("DELETE", f"orgs/{org}/members/{visitor.login}")
    for role in "member", "admin":
        owner.do("PUT", f"orgs/{org}/memberships/{visitor.login}", {"role": role})
        assert not is_revealed(name)
    visitor.registry().push_image(name, "v2", [b"layer"])
    assert is_revealed(name)
    cluster.query("SELECT record(NULL, 'org.member_set', id, NULL, %s) FROM account WHERE login = %s",
                  json.dumps({"account": account, "role": "member", "by": "group_mapping"}), org)
    assert not is_revealed(name)


def test_pulls_through_a_cache(cluster, upstream):
    index = upstream.put_index("app", "v1")
    cache, image = Cache(cluster, upstream), index.children[0].digest
    for reference in "v1", "v1", image:
        ok(cache.owner.registry().manifest(f"{cache.org}/app", reference))
    expected = {(index.digest, "v1", 2, False), (image, None, 1, False)}
    wait_for("pulls are missing", lambda: expected == {(one["digest"], one["tag"], one["pull_count"], one["redacted"])
                                                       for one in records(cache, f"digest={index.digest}")})
    package, unstored = cache.owner.get(f"orgs/{cache.org}/packages/container/app")["id"], index.children[1].digest
    cluster.query("SELECT pull_records_add(%s, 1000)", batch({"package": package, "digest": unstored}))
    assert unstored in [one["digest"] for one in records(cache, f"digest={index.digest}")]


def test_floods_are_merged_and_then_reported_without_hiding_other_accounts(sql):
    flood = batch(*({"network": str(n)} for n in range(10)),
                  *({"account": 1, "package": 2, "digest": str(n)} for n in range(10)), {"account": 2, "package": 2})
    for _ in range(2):
        sql("SELECT pull_records_add(%s, 3)", flood)
    assert sql("SELECT account_id, merged, count(*), sum(pulls) FROM pull_record GROUP BY 1, 2 ORDER BY 1, 2") == [
        (0, False, 3, 6), (0, True, 1, 14), (1, False, 3, 6), (1, True, 3, 6), (2, False, 1, 2)]
    assert (reasons(sql, 1), reasons(sql, 2)) == (set(), {"overflow"})
    sql("UPDATE pull_allowance SET day = day - 1; SELECT pull_records_add(%s, 3)", flood)
    assert sql("SELECT count(*) FROM pull_record WHERE account_id = 0") == [(7,)]


def test_a_late_batch_counts_once_and_closes_its_gap(sql):
    append = "SELECT pull_records_append(1, %s, 600000, %s, %s, NULL, false, false)"
    sql(f"{append}; {DETECT}", 0, 600000, None)
    assert reasons(sql) == {"gateway_lost"}
    for _ in range(2):
        sql(append, 1, 0, batch({}))
    aggregate(sql)
    assert sql("SELECT pulls FROM pull_record") == [(1,)] and not reasons(sql)
    sql(append, 2, 0, None)  # the database has lost batch 2
    aggregate(sql)
    assert reasons(sql) == {"restore"}


@pytest.mark.parametrize("reason, event", [
    ("restore", "UPDATE pull_state SET adoption = 0"),
    ("outage", "UPDATE pull_state SET checked_at = now() - interval '2 hours'"),
    ("outage", "SELECT pulls_report(1, 'gateway', 'far', 0, 1000, false, false)"),
    ("outage", "SELECT pulls_report(1, 'gateway', '', 0, at, false, false) FROM unnest(ARRAY[1000, 0]) at")])
def test_gaps_that_no_worker_reports(sql, reason, event):
    sql(f"{event}; {DETECT}")
    aggregate(sql)
    assert reasons(sql) == {reason}


def test_records_expire_after_their_last_pull(cluster):
    cluster.query("SELECT pull_records_add(%s, 10); UPDATE pull_state SET since = '2020-01-01'", batch(*(
        {"package": -1, "account": -1, "digest": str(days), "first": 0, "last": int(time.time()) - days * 86400}
        for days in (28, 32))))
    cluster.restart("metadb")
    wait_for("nothing expires",
             lambda: cluster.query("SELECT digest FROM pull_record WHERE package_id < 0") == [("28",)])
    assert cluster.query("SELECT since > now() - interval '32 days' FROM pull_state") == [(True,)]


def test_a_stopping_gateway_stores_its_records_unless_recording_is_off(cluster, project):
    prefix, command = cluster.command("gateway-1")
    path = f"{project.path}/pull-records"
    for flags in ["--gateway.pull_records=off"], []:
        ok(project.pull("built", project.owner.registry()))
        pid = cluster.pid("gateway-1")
        cluster.kill("gateway-1", signal.SIGTERM)
        wait_for("the gateway does not exit", lambda pid=pid: not is_alive(pid))
        timed_out = cluster.query("SELECT FROM pull_source WHERE NOT exited")  # which becomes a gap
        cluster.launch("gateway-1", [*prefix, *command, *flags])
        wait_for("the gateway is not ready", lambda: cluster.is_ready("gateway-1"))
        wait_for("no gap is shown", lambda: "disabled" in [gap["reason"] for gap in project.owner.get(path)["gaps"]])
    wait_for("batches are waiting", lambda: not cluster.query("SELECT FROM pull_batch"))
    counts = [one["pull_count"] for one in records(project)]
    assert counts == [1] or timed_out and not counts
