"""The REST API for remotes: validation, permissions, passwords and deletion.

Remotes with a public URL are inactive, so only the mock upstream is ever contacted.
"""

import contextlib
import copy
import itertools
import json
import ssl
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.people import Person, enroll, refused, walk
from harness.registry import ok
from harness.run import run, wait_for
from harness.upstream import Front

SHARES_CLUSTER = True

PASSWORD = "correct-horse-battery"
LOGIN = {"username": "bot", "password": PASSWORD}
serial = itertools.count()


class Organization:
    def __init__(self, cluster):
        self.cluster, self.owner = cluster, Person(cluster)
        self.name = f"org-{self.owner.login}"
        self.remotes = f"orgs/{self.name}/remotes"
        cluster.new_organization(self.name, self.owner.login)

    def post(self, mode="cache", person=None, **fields):
        body = {"mode": mode, "url": "https://registry.example.org", "active": False, **fields}
        return (person or self.owner).ask("POST", self.remotes, body)

    def add(self, mode="cache", person=None, **fields):
        """Returns the path of a new remote."""
        return f"{self.remotes}/{ok(self.post(mode, person, **fields), 201).json()['id']}"

    def patch(self, path, person=None, **fields):
        return (person or self.owner).ask("PATCH", path, fields)

    def second_owner(self):
        person = Person(self.cluster)
        enroll(self.cluster, self.name, person.login, "admin")
        return person


@pytest.fixture
def org(cluster):
    return Organization(cluster)


def rejected(response, field, words):
    [error] = refused(response, 422, "Validation Failed")["errors"]
    assert error["field"] == field and words in error["message"], error


def subset(remote, expected):
    assert {key: remote.get(key, "absent") for key in expected} == expected


def test_create_update_list_and_delete(org):
    response = ok(org.post(url="docker.io", **LOGIN), 201)
    cache = response.json()
    path = f"{org.remotes}/{cache['id']}"
    assert response.headers["Location"].endswith(path)
    subset(cache, {"mode": "cache", "url": "https://docker.io", "token_url": "https://auth.docker.io",
                   "default_path": "library", "username": "bot", "has_password": True, "password": "absent",
                   "packages": ["*"], "max_age": 300, "keep_days": 30, "max_size": None, "tags": "absent"})
    assert cache["status"] == {"state": "ok", "message": None, "succeeded_at": None, "rests_until": None,
                               "waiting_images": 0,
                               "rate_limit_remaining": None, "quota_full": False, "waiting": 0, "failing": 0,
                               "conflicts": 0}
    assert org.owner.get(path) == cache and org.owner.get(org.remotes) == [cache]

    changed = ok(org.patch(path, max_age="1h", keep_days=None, max_size=1 << 40, packages="alpine,grafana/*"), 200)
    subset(changed.json(), {"max_age": 3600, "keep_days": None, "max_size": 1 << 40, "has_password": True,
                            "packages": ["library/alpine", "grafana/*"], "default_path": "library"})
    subset(ok(org.patch(path, url="quay.io", password=None), 200).json(),
           {"token_url": None, "default_path": None, "username": None, "has_password": False, "max_age": 3600})
    ok(org.owner.ask("DELETE", path), 204)
    refused(org.owner.ask("GET", path), 404)
    assert org.owner.get(org.remotes) == []


@pytest.mark.parametrize("typed, stored", [
    ("GHCR.io/acme/", "https://ghcr.io/acme"), ("https://registry.example.org:443/", "https://registry.example.org"),
    ("https://registry-1.docker.io", "https://docker.io")])
def test_url_is_normalized(org, typed, stored):
    assert ok(org.post("pull", url=typed), 201).json()["url"] == stored


INVALID = [
    ({"mode": "proxy"}, "mode", "cache, pull or push"),
    ({"url": f"https://bot:{PASSWORD}@registry.example.org"}, "url", "must not contain a user name"),
    ({"url": "ftp://registry.example.org"}, "url", "https://"),
    ({"url": "a.example/v2/"}, "url", "Use https://a.example, or https://a.example/v2/v2 if"),
    ({"url": "a.example/v2/acme"}, "url", "Use https://a.example/acme, or https://a.example/v2/v2/acme if"),
    ({"url": ""}, "url", "valid host"),
    ({"token_url": "https://auth.example.org/?a=b"}, "token_url", "query"),
    ({"api_prefix": "/a/../b"}, "api_prefix", "must be a path"),
    ({"api_prefix": "https://a.example/b"}, "api_prefix", "must be a path"),
    ({"api_prefix": "/docker/v2/"}, "api_prefix", "without /v2"),
    ({"username": "bot"}, "password", "required"),
    ({"password": PASSWORD}, "username", "required"),
    ({**LOGIN, "username": "a:b"}, "username", "colon"),
    ({**LOGIN, "password": "x" * 8193}, "password", "8192"),
    ({"auth": "aws"}, "auth", "access key"),
    ({"auth": "aws", **LOGIN}, "auth", "dkr.ecr"),
    ({"ca_certificate": "ca.pem"}, "ca_certificate", "PEM"),
    ({"packages": []}, "packages", "1 to 100"),
    ({"packages": ["app"] * 101}, "packages", "1 to 100"),
    ({"packages": ["app", "App:1"]}, "packages", "packages[1]"),
    ({"packages": ["a*" * 9]}, "packages", "at most 8"),
    ({"mode": "pull", "tags": ["v[0-9]"]}, "tags", "tags[0]"),
    ({"tags": ["v*"]}, "tags", "only to pull and push"),
    ({"mode": "push", "max_age": 5}, "max_age", "only to a cache"),
    ({"max_age": -1}, "max_age", "0s to"),
    ({"keep_days": 0}, "keep_days", "1d to"),
    ({"max_size": 0}, "max_size", "at least 1"),
    ({"prefetch": ["linux/amd64", "arm64"]}, "prefetch", "prefetch[1] must be one lowercase platform"),
    ({"prefetch": ["linux/arm/v7/x"]}, "prefetch", "such as linux/amd64"),
    ({"prefetch": ["wasi/wasm", "linux/amd46"]}, "prefetch", "prefetch[1] has the unknown architecture amd46"),
    ({"prefetch": ["linu/amd64"]}, "prefetch", "unknown operating system linu"),
    ({"prefetch": ["linux/x86_64"]}, "prefetch", "Did you mean amd64?"),
    ({"prefetch": ["linux/aarch64/v8"]}, "prefetch", "Did you mean arm64?"),
    ({"prefetch": None}, "prefetch", "[]"),
    ({"prefetch": ["linux/amd64"] * 17}, "prefetch", "at most 16"),
    ({"mode": "pull", "prefetch": ["linux/amd64"]}, "prefetch", "only to a cache"),
    ({"default_path": "/library"}, "default_path", "such as library"),
    ({"team": "nobody"}, "team", "slug"),
    ({"mode": "push", "tag": ["v*"]}, "tag", "Did you mean tags?"),
    ({"pasword": PASSWORD}, "pasword", "Did you mean password?"),
    ({"filter": "app"}, "filter", "unknown parameter"),
]


def test_invalid_fields_are_explained_and_create_nothing(org):
    for fields, field, words in INVALID:
        response = org.post(**fields)
        rejected(response, field, words)
        assert PASSWORD not in response.text
    rejected(org.owner.ask("POST", org.remotes, {"mode": "cache"}), "url", "")
    rejected(org.owner.ask("POST", "user/remotes", {"mode": "cache", "url": "docker.io"}), "mode", "organization")
    assert org.owner.get(org.remotes) == []
    rejected(org.patch(org.add(), mode="pull"), "mode", "cannot be changed")


def test_cache_needs_an_empty_organization_and_rules_are_limited(cluster, org):
    paths = [org.add("pull") for _ in range(20)]
    rejected(org.post("push"), "url", "at most 20")
    assert [f"{org.remotes}/{one['id']}" for one in walk(org.owner, f"{org.remotes}?per_page=7")] == paths
    refused(org.post(), 409, "replication rules")

    other = Organization(cluster)
    refused(other.owner.ask("GET", paths[0].replace(org.name, other.name)), 404)
    other.owner.registry().push_image(f"{other.name}/app", "1", [b"layer"])
    refused(other.post(), 409, "has packages")
    ok(other.owner.ask("DELETE", f"orgs/{other.name}/packages/container/app"), 204)
    other.add()
    for mode in ("cache", "pull", "push"):
        refused(other.post(mode), 409, "is a cache")


def test_cache_is_created_with_its_organization_or_not_at_all(cluster, org):
    login = f"cache-{org.owner.login}"
    body = {"mode": "cache", "url": "https://registry.example.org", "active": False, "login": login,
            "visibility": "internal"}
    rejected(cluster.admin("POST", "admin/remotes", {**body, "team": "absent"}), "team", "slug of a team")
    rejected(cluster.admin("POST", "admin/remotes", {**body, "mode": "pull"}), "mode", "must be cache")
    ok(cluster.admin("GET", f"users/{login}"), 404)
    created = ok(cluster.admin("POST", "admin/remotes", body), 201)
    assert created.headers["Location"].endswith(f"/api/v3/orgs/{login}/remotes/{created.json()['id']}")
    assert ok(cluster.admin("GET", f"orgs/{login}")).json()["default_package_visibility"] == "internal"
    assert ok(cluster.admin("POST", "admin/remotes", body), 422).json()["errors"][0]["code"] == "already_exists"

    ok(org.owner.ask("PATCH", f"orgs/{org.name}", {"package_visibilities": ["private", "internal"]}))
    rejected(org.post(visibility="public"), "visibility", "package_visibilities")
    rejected(org.post("pull", visibility="internal"), "visibility", "only to a new cache")
    rejected(org.post(login=login), "login", "only to /admin/remotes")
    assert org.owner.get(org.remotes) == []
    org.add(visibility="internal")
    assert org.owner.get(f"orgs/{org.name}")["default_package_visibility"] == "internal"


def test_unsaved_remote_is_tested_within_the_address_rules(cluster, org, upstream):
    def test(url=upstream.url, **fields):
        return org.owner.ask("POST", f"{org.remotes}/test", {"mode": "pull", "url": url, **fields})

    for password, state in ((upstream.password, "ok"), ("wrong", "unauthorized"), (upstream.password, "ok")):
        subset(ok(test(username=upstream.username, password=password)).json(), {"ok": state == "ok", "state": state})
    with contextlib.closing(Front(upstream.behind, host="127.0.0.2")) as outside:  # not in gateway.remote_networks
        assert ok(test(outside.url)).json()["state"] == "refused"
        refused(test(outside.url, allow_private_network=True), 403, "site administrator")
        assert outside.count() == 0
        body = {"mode": "cache", "login": "untested", "url": outside.url, "allow_private_network": True}
        assert ok(cluster.admin("POST", "admin/remotes/test", body)).json()["ok"]
    ok(cluster.admin("GET", "users/untested"), 404)
    assert org.owner.get(org.remotes) == []


def test_password_is_encrypted_and_bound_to_its_destination(cluster, org):
    path = org.add("push", **LOGIN)
    stored = "SELECT password FROM remote WHERE id = %s", int(path.rpartition("/")[2])
    [(before,)] = cluster.query(*stored)
    assert before.startswith("packhouse:v1:")
    for fields in ({"url": "other.example.org"}, {"token_url": "auth.example.org"}, {"auth": "aws"},
                   {"api_prefix": "/other"}):
        rejected(org.patch(path, **fields), "password", "sent again")
    ok(org.patch(path, url="REGISTRY.example.org/", tags=["v*"]), 200)
    assert cluster.query(*stored) == [(before,)]
    ok(org.patch(path, url="other.example.org", password=PASSWORD + "2"), 200)
    assert cluster.query(*stored) != [(before,)]
    ok(org.owner.ask("DELETE", path), 204)

    events = cluster.query("SELECT l.action, l.detail::text FROM audit l JOIN account a ON a.id = l.namespace_id "
                           "WHERE a.login = %s AND l.action LIKE 'remote.%%' ORDER BY l.id", org.name)
    assert [action for action, _ in events] == ["remote.create", "remote.update", "remote.update", "remote.delete"]
    subset(json.loads(events[1][1]), {"tags": ["v*"], "packages": "absent", "password_changed": "absent"})
    subset(json.loads(events[2][1]), {"url": "https://other.example.org", "password_changed": True})
    texts = [*(detail for _, detail in events), ok(org.owner.ask("GET", f"orgs/{org.name}/audit-log"), 200).text,
             *(log.read_text(errors="replace") for log in cluster.dir.glob("log/*.log"))]
    assert not any(PASSWORD in text or before in text for text in texts)


def with_token(person, scopes, **fields):
    """The same user with another token."""
    other = copy.copy(person)
    other.token = ok(person.ask("POST", "user/tokens", {"note": f"t{next(serial)}", "scopes": scopes, **fields}),
                     201).json()["token"]
    return other


def test_scopes_and_limited_tokens(cluster, org):
    reader = with_token(org.owner, ["admin:org", "read:packages"])
    writer = with_token(org.owner, ["admin:org", "write:packages"])
    refused(org.post("pull", reader), 403, "write:packages")
    refused(org.post("pull", writer, prune=True), 403, "delete:packages")
    path = org.add("pull", prune=True)
    assert reader.get(path)["prune"]
    refused(org.patch(path, writer, packages=["other"]), 403, "delete:packages")
    ok(org.patch(path, writer, active=False), 200)
    ok(org.patch(path, writer, prune=False), 200)

    for account, remotes in ((org.name, org.remotes), (org.owner.login, "user/remotes")):
        org.owner.registry().push_image(f"{account}/app", "1", [b"layer"])
        limited = with_token(org.owner, ["write:packages", "admin:org"],
                             limits=[{"namespace": account, "package": "app"}])
        refused(limited.ask("GET", remotes), 403)
        refused(limited.ask("POST", remotes, {"mode": "push", "url": "registry.example.org", "active": False}), 403)
    cluster.query("UPDATE account SET sso_required = true WHERE login = %s RETURNING 1", org.name)
    for response in (org.owner.ask("GET", path), org.post("push")):
        assert ok(response, 403).headers["X-GitHub-SSO"]


def delegation(org, path):
    found = [one for one in org.owner.get(f"orgs/{org.name}/delegations?kind=remote")
             if one["id"] == f"remote-{path.rpartition('/')[2]}"]
    return found[0] if found else None


def change_delegation(org, ask, action, path):
    return ask("POST", f"orgs/{org.name}/delegations/{action}", {"ids": [delegation(org, path)["id"]]})


def test_remote_stops_when_its_creator_loses_ownership(cluster, org, upstream):
    creator = org.second_owner()
    paths = [org.add("push", creator, url=upstream.url, active=True, interval=0) for _ in range(4)]
    ok(org.patch(paths[0], tags=["v*"]), 200)
    assert ok(org.patch(paths[3], **LOGIN), 200).json()["creator"]["login"] == org.owner.login
    enroll(cluster, org.name, creator.login)

    def states():
        return [(delegation(org, path)["state"], org.owner.get(path)["active"], cluster.query(
            "SELECT remote_enabled(r) FROM remote r WHERE id = %s", int(path.rpartition("/")[2]))[0][0])
            for path in paths]

    disabled, active = ("disabled", False, False), ("active", True, True)
    assert states() == [disabled, disabled, disabled, active]
    refused(org.owner.ask("POST", f"{paths[0]}/runs", {}), 409, "creator lost access")
    ok(org.patch(paths[0], tags=["*"]), 200)
    ok(org.patch(paths[1], active=True), 200)
    ok(change_delegation(org, org.owner.ask, "take-over", paths[2]), 204)
    assert states() == [disabled, active, active, active]
    ok(change_delegation(org, org.owner.ask, "revoke", paths[0]), 204)
    refused(org.owner.ask("GET", paths[0]), 404)


def test_revoked_cache_loses_its_login(org):
    path = org.add(**LOGIN)
    ok(change_delegation(org, org.owner.ask, "revoke", path), 204)
    subset(org.owner.get(path), {"active": False, "username": None, "has_password": False})
    assert delegation(org, path) is None


def test_site_admin_cannot_export_private_packages(cluster, org):
    body = {"mode": "push", "url": "registry.example.org", "active": False}
    for remotes in (org.remotes, f"users/{org.owner.login}/remotes"):
        refused(cluster.admin("POST", remotes, body), 403, "Only an owner")
    path = org.add("push", packages=["public/*"])
    for fields in ({"packages": ["*"]}, {"url": "other.example.org"}, {"active": True}):
        refused(cluster.admin("PATCH", path, fields), 403, "Only an owner")
    refused(change_delegation(org, cluster.admin, "take-over", path), 403, "Only an owner")
    ok(cluster.admin("PATCH", path, {"active": False}), 200)
    admin = copy.copy(org.owner)
    admin.token = cluster.env["PACKHOUSE_ADMIN_TOKEN"]
    assert org.owner.get(path) in walk(admin, "admin/remotes")
    ok(cluster.admin("DELETE", path), 204)


def test_private_network_needs_a_site_admin(cluster, org):
    refused(org.post("pull", allow_private_network=True), 403, "site administrator")
    admin = Person(cluster)
    ok(cluster.admin("PUT", f"users/{admin.login}/site_admin"), 204)
    admin.token = cluster.new_token(admin.login, ["site_admin"])
    path = org.add("pull", admin, allow_private_network=True, packages=["app"])
    for fields in ({"url": "other.example.org"}, {"token_url": "auth.example.org"}, {"packages": ["*"]}, LOGIN):
        refused(org.patch(path, **fields), 403, "site administrator")
    assert ok(org.patch(path, interval=0), 200).json()["allow_private_network"]
    second, third = (org.add("pull", admin, allow_private_network=True) for _ in range(2))
    assert not ok(org.patch(second, url="other.example.org", allow_private_network=False), 200).json()[
        "allow_private_network"]

    enroll(cluster, org.name, admin.login, "admin")
    ok(cluster.admin("DELETE", f"users/{admin.login}/site_admin"), 204)
    subset(org.owner.get(path), {"allow_private_network": False, "disabled": False})
    ok(change_delegation(org, cluster.admin, "take-over", path), 204)
    assert not org.owner.get(path)["allow_private_network"]
    ok(cluster.admin("DELETE", f"orgs/{org.name}/memberships/{admin.login}"), 204)
    for remote in (org.owner.get(path), ok(org.patch(third, active=True), 200).json()):
        assert remote["status"]["state"] == "refused" and "allow_private_network" in remote["status"]["message"]
    assert org.owner.get(second)["status"]["state"] == "ok"
    assert ok(cluster.admin("PATCH", third, {"allow_private_network": True}), 200).json()["status"]["state"] == "ok"


def test_organization_names_its_cache_to_those_who_can_pull(cluster, org):
    member = Person(cluster)
    enroll(cluster, org.name, member.login)
    ok(org.owner.ask("POST", f"orgs/{org.name}/teams", {"name": "devs"}), 201)
    ok(org.owner.ask("PUT", f"orgs/{org.name}/teams/devs/memberships/{member.login}", {}), 200)
    outsider = Person(cluster)

    def informed():
        return ["remote" in person.get(f"orgs/{org.name}") for person in (org.owner, member, outsider)]

    assert informed() == [False, False, False]
    path = org.add()
    assert informed() == [True, False, False]
    assert ok(org.patch(path, team="devs"), 200).json()["team"] == "devs"
    assert informed() == [True, True, False]
    ok(org.owner.ask("DELETE", f"orgs/{org.name}/teams/devs"), 204)
    assert org.owner.get(path)["team"] is None and informed() == [True, False, False]
    ok(org.owner.ask("PATCH", f"orgs/{org.name}", {"default_package_visibility": "internal"}), 200)
    assert informed() == [True, True, True]


def test_deleting_the_account_deletes_its_remotes(cluster, org):
    cache = ok(org.post(**LOGIN), 201).json()
    user = Person(cluster)
    rule = ok(user.ask("POST", "user/remotes", {"mode": "push", "url": "ghcr.io/me", "active": False}), 201).json()
    ok(org.owner.ask("DELETE", f"orgs/{org.name}"), 202, 204)
    ok(cluster.admin("DELETE", f"admin/users/{user.login}"), 204)
    assert cluster.query("SELECT id FROM remote WHERE id IN (%s, %s)", cache["id"], rule["id"]) == []


def test_purge_deletes_more_packages_than_one_batch(cluster, org):
    path = org.add()
    cluster.query("INSERT INTO package (namespace_id, name, publisher_id, published_at) "
                  "SELECT id, 'p' || n, id, now() FROM account, generate_series(1, 450) n WHERE login = %s "
                  "RETURNING id", org.name)
    assert org.owner.get(f"orgs/{org.name}/packages/container/p1")["remote"] == {
        "id": org.owner.get(path)["id"], "mode": "cache", "url": "https://registry.example.org/p1"}
    refused(org.owner.ask("DELETE", path), 409, "purge=true")
    rejected(org.owner.ask("DELETE", f"{path}?prge=true"), "prge", "Did you mean purge?")
    writer = with_token(org.owner, ["admin:org", "write:packages"])
    refused(writer.ask("DELETE", f"{path}?purge=true"), 403, "delete:packages")
    ok(org.owner.ask("DELETE", f"{path}?purge=true"), 204)
    assert org.owner.get(f"orgs/{org.name}/packages?package_type=container") == []
    assert org.owner.get(f"orgs/{org.name}/deleted-packages") == []
    org.owner.registry().push_image(f"{org.name}/p1", "1", [b"layer"])


def test_runs_and_packages_validate_their_input(org, upstream):
    path = org.add("pull", url=upstream.url, packages=["tools/*"], interval=0)
    refused(org.owner.ask("POST", f"{path}/runs", {}), 409, "inactive")
    ok(org.patch(path, active=True), 200)
    for packages, words in ((["app"], "none of the remote's patterns"), (["tools/*"], "no tag or wildcard"), ([], "1")):
        rejected(org.owner.ask("POST", f"{path}/runs", {"packages": packages}), "packages", words)
    rejected(org.owner.ask("GET", f"{path}/packages?state=failed"), "state", "failing")
    assert org.owner.get(f"{path}/packages") == []
    assert ok(org.owner.ask("POST", f"{path}/runs", {"packages": ["tools/a"]}), 202).json() == {"waiting": 1}
    assert [one["name"] for one in org.owner.get(f"{path}/packages")] == ["tools/a"]
    ok(org.owner.ask("DELETE", path), 204)


def test_connection_test_with_a_private_ca(org, upstream, tmp_path):
    key, certificate = tmp_path / "key.pem", tmp_path / "certificate.pem"
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", key,
        "-out", certificate, "-subj", "/CN=upstream", "-addext", "subjectAltName=IP:127.0.0.1")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    image = upstream.put_image("library/app", "latest")
    with contextlib.closing(Front(upstream.behind, tls=context)) as front:
        path = org.add(url=front.url, active=True, default_path="library", packages=["app"])

        def test(**fields):
            return org.owner.ask("POST", f"{path}/test", fields)

        subset(ok(test(), 200).json(), {"ok": False, "state": "unreachable"})
        assert "certificate" in org.owner.get(path)["status"]["message"]
        rejected(org.patch(path, ca_certificate=certificate.read_text() + key.read_text()), "ca_certificate", "key")
        changed = ok(org.patch(path, ca_certificate=certificate.read_text()), 200).json()
        assert changed["has_ca_certificate"] and changed["status"]["state"] == "ok"
        assert ok(test(package="app"), 200).json() == {"ok": True, "state": "ok", "message": None,
                                                       "digest": image.digest}
        rejected(test(package="other"), "package", "none of the remote's patterns")
        rejected(test(package="app", tag="../x"), "tag", "such as")
        rejected(test(tag="1"), "package", "required")
    assert org.owner.get(f"orgs/{org.name}/packages?package_type=container") == []


def test_owner_cannot_delete_or_redirect_a_mirrored_cache(cluster, org):
    """The mirror is created while the first deletion runs."""
    path, host = org.add(), f"{org.name}.example"
    assert org.owner.get(path)["mirrors"] == []
    try:
        with ThreadPoolExecutor() as pool, cluster.database() as database, database.cursor() as cursor:
            cursor.execute("BEGIN; SELECT pg_backend_pid(), mirror_set(ROW(NULL, NULL, NULL, NULL), %s, %s, NULL, 100)",
                           [host, org.name])
            blocked = "SELECT pid FROM pg_stat_activity WHERE %s = ANY (pg_blocking_pids(pid))", cursor.fetchone()[0]
            deletion = pool.submit(org.owner.ask, "DELETE", path)
            wait_for("the deletion does not wait", lambda: deletion.done() or cluster.query(*blocked))
            cursor.execute("COMMIT")
        refused(deletion.result(), 409, "A mirror uses the cache")
        refused(org.owner.ask("DELETE", path + "?purge=true"), 409, "A mirror uses the cache")
        assert org.owner.get(path)["mirrors"] == [host]
        for fields in ({"url": "other.example.org"}, {"default_path": "other"}):
            refused(org.patch(path, **fields), 403, "site administrator")
            ok(cluster.admin("PATCH", path, fields), 200)
        ok(org.patch(path, url="other.example.org", max_age=5, **LOGIN), 200)
    finally:
        cluster.admin("DELETE", f"admin/mirrors/{host}")
    ok(org.owner.ask("DELETE", path), 204)
