"""Credentials: tokens that people and organizations make and take back, robots, and single sign-on's authorizations."""

import datetime
import time
from base64 import b64encode
from hashlib import sha256
from urllib.parse import urlencode

import pytest

from harness.registry import MANIFEST, Registry, ok
from harness.whole import wait_for
from test_admin_api import refused, rest

SHARES_CLUSTER = True
pytestmark = pytest.mark.basic

NOBODY = ("GET", "user")


def later(**delta):
    return (datetime.datetime.utcnow() + datetime.timedelta(**delta)).strftime("%Y-%m-%dT%H:%M:%SZ")


@pytest.fixture(scope="module")
def person(cluster):
    return cluster.new_user(("user", "write:packages"))


@pytest.fixture(scope="module")
def owner(cluster):
    """Of an organization of her own, `.org`."""
    user = cluster.new_user(("user", "admin:org", "write:packages", "delete:packages"))
    user.org = f"tokens-of-{user.login}"
    cluster.new_organization(user.org, user.login)
    return user


def make(cluster, token, status=201, path="user/tokens", **body):
    return ok(rest(cluster, "POST", path, token, json=body), status).json()


def test_a_person_makes_lists_and_revokes_tokens(cluster, person):
    made = make(cluster, person.token, scopes=["read:packages"], note="laptop", expires_at=later(days=30),
                limits=[{"namespace": person.login.upper(), "package": "tool"}])
    assert made["token"].startswith("ph_") and made["token"].endswith(made["token_last_eight"])
    assert made["limits"] == [{"namespace": person.login, "package": "tool"}] and made["scopes"] == ["read:packages"]
    shown = ok(rest(cluster, "GET", f"user/tokens/{made['id']}", person.token), 200).json()
    assert "token" not in shown and {**shown, "token": made["token"]} == made
    assert shown["last_used_at"] is None
    listed = ok(rest(cluster, "GET", "user/tokens", person.token), 200).json()
    assert [one["id"] for one in listed] == sorted((one["id"] for one in listed), reverse=True)
    assert listed[0] == shown and all("token" not in one for one in listed)
    one = rest(cluster, "GET", "user/tokens?per_page=1", person.token)
    assert len(one.json()) == 1 and 'rel="next"' in one.headers["Link"]
    ok(rest(cluster, *NOBODY, made["token"]), 200)
    ok(rest(cluster, "DELETE", f"user/tokens/{made['id']}", person.token), 204)
    refused(rest(cluster, *NOBODY, made["token"]), 401, "Bad credentials")
    refused(rest(cluster, "GET", f"user/tokens/{made['id']}", person.token), 404, "Not Found")
    refused(rest(cluster, "DELETE", f"user/tokens/{made['id']}", person.token), 404, "Not Found")


@pytest.mark.parametrize("revoke", [True, False])
@pytest.mark.parametrize("route", ["manifest", "team"])
def test_slow_request_is_authorized_again(cluster, owner, route, revoke):
    made, name = make(cluster, owner.token, scopes=["admin:org", "write:packages"]), f"slow-{route}-{revoke:d}"
    manifest = owner.registry().push_image(f"{owner.org}/{name}", "first", [b"layer"])
    method, path, media, body = {
        "manifest": ("PUT", f"/v2/{owner.org}/{name}/manifests/late", MANIFEST, manifest),
        "team": ("POST", f"/api/v3/orgs/{owner.org}/teams", "application/json", b'{"name": "%s"}' % name.encode()),
    }[route]

    def slowly():
        yield body[:5]
        time.sleep(2)
        if revoke:
            ok(rest(cluster, "DELETE", f"user/tokens/{made['id']}", owner.token), 204)
        yield body[5:]

    registry = Registry(cluster.url(), owner.login, made["token"])
    ok(registry.call(method, path, data=slowly(), headers={"Content-Type": media}), 401 if revoke else 201)


def test_a_use_is_noted(cluster, person):
    made = make(cluster, person.token)
    ok(rest(cluster, *NOBODY, made["token"]), 200)
    wait_for("its use is not noted", lambda: ok(rest(
        cluster, "GET", f"user/tokens/{made['id']}", person.token), 200).json()["last_used_at"] is not None)


def test_the_tokens_of_others_are_nobodys_business(cluster, person):
    other = cluster.new_user(("user",))
    made = make(cluster, person.token)
    for method in ("GET", "DELETE"):
        refused(rest(cluster, method, f"user/tokens/{made['id']}", other.token), 404, "Not Found")
    assert made["id"] not in [one["id"] for one in rest(cluster, "GET", "user/tokens", other.token).json()]
    ok(rest(cluster, *NOBODY, made["token"]), 200)


@pytest.mark.parametrize("wrong", [
    {"scopes": ["all"]}, {"scopes": "user"}, {"scopes": [1]}, {"note": "x" * 256}, {"note": 3}, {"expires_at": "soon"},
    {"expires_at": "2001-01-01T00:00:00Z"}, {"limits": {}}, {"limits": ["acme"]}, {"limits": [{"package": "x"}]},
    {"limits": [{"namespace": "nobody-there"}]}, {"limits": [{"namespace": "a_b"}]}, {"limits": [{"namespace": 1}]},
    {"limits": [{"namespace": "acme", "package": "UPPER"}]}, {"limits": [{"namespace": "acme", "package": 7}]},
    {"limits": [{"namespace": f"n-{n}"} for n in range(65)]}])
def test_bodies_that_are_none(cluster, person, wrong):
    refused(rest(cluster, "POST", "user/tokens", person.token, json=wrong), 422, "Validation Failed")


@pytest.mark.parametrize("wrong", ["0", "000", "0x1", "-1", "1" * 19, "a", "%20"])
def test_ids_that_are_none(cluster, person, wrong):
    for method in ("GET", "DELETE"):
        refused(rest(cluster, method, f"user/tokens/{wrong}", person.token), 404, "Not Found")


def test_a_token_passes_on_no_more_than_it_has(cluster, person):
    inner = make(cluster, person.token, scopes=["user", "read:packages"], expires_at=later(days=7),
                 limits=[{"namespace": person.login, "package": "tool"}])["token"]
    refused(rest(cluster, "POST", "user/tokens", inner, json={"scopes": ["write:packages"], "expires_at": later(
        days=1)}), 403, "a scope")
    refused(rest(cluster, "POST", "user/tokens", inner, json={"expires_at": later(days=8)}), 403, "outlive")
    assert later(days=6) < make(cluster, inner)["expires_at"] <= later(days=7)
    refused(rest(cluster, "POST", "user/tokens", inner, json={
        "expires_at": later(days=1), "limits": [{"namespace": person.login}]}), 403, "more packages")
    last = make(cluster, inner, scopes=["read:user", "read:packages"], expires_at=later(days=1))
    assert last["limits"] == [{"namespace": person.login, "package": "tool"}]
    refused(rest(cluster, "GET", "user/tokens", last["token"]), 403, "scope user")
    refused(rest(cluster, "POST", "user/tokens", person.token, json={"scopes": ["site_admin"]}), 422, "Validation")


def test_only_some_credentials_manage_tokens(cluster, owner):
    plain = cluster.new_token(owner.login, ["write:packages", "admin:org"])
    for method, path in (("GET", "user/tokens"), ("POST", "user/tokens"), ("GET", "user/tokens/1"),
                         ("DELETE", "user/tokens/1"), ("PUT", f"user/tokens/1/sso/{owner.org}"),
                         ("DELETE", f"user/tokens/1/sso/{owner.org}")):
        refused(rest(cluster, method, path, plain), 403, "scope user")
        refused(rest(cluster, method, path), 401, "Requires authentication")
    ok(rest(cluster, "GET", "user/tokens", cluster.env["PACKHOUSE_ADMIN_TOKEN"]), 200)


def test_the_scopes_that_clients_of_github_ask_for(cluster, person):
    wanted = ["read:org", "write:org", "admin:org", "read:user", "user:email", "repo", "workflow", "gist"]
    made = ok(cluster.admin("POST", f"admin/users/{person.login}/authorizations", {"scopes": wanted}), 201).json()
    assert set(made["scopes"]) == set(wanted) - {"read:org", "write:org"}  # implied ones are not repeated


def test_site_admins_see_and_revoke_all_tokens(cluster, person):
    made = make(cluster, person.token, note="seen")
    listed = ok(cluster.admin("GET", f"admin/users/{person.login}/authorizations"), 200).json()
    assert listed[0]["id"] == made["id"] and listed[0]["user"]["login"] == person.login
    assert made["id"] in [one["id"] for one in ok(cluster.admin("GET", "admin/tokens?per_page=100"), 200).json()]
    ok(cluster.admin("DELETE", f"admin/tokens/{made['id']}"), 204)
    refused(cluster.admin("DELETE", f"admin/tokens/{made['id']}"), 404, "Not Found")
    refused(rest(cluster, *NOBODY, made["token"]), 401, "Bad credentials")
    refused(cluster.admin("GET", "admin/users/nobody-here/authorizations"), 404, "Not Found")


# robots


def robots(cluster, owner, method="GET", name="", **options):
    return rest(cluster, method, f"orgs/{owner.org}/robots{'/' if name else ''}{name}", owner.token, **options)


def test_robots(cluster, owner):
    made = ok(robots(cluster, owner, "POST", json={"name": "CI", "description": "builds"}), 201).json()
    assert (made["name"], made["login"], made["type"]) == ("ci", f"{owner.org}+ci", "Bot")
    assert made["may_create_packages"] is False and made["description"] == "builds"
    assert ok(robots(cluster, owner, name="Ci"), 200).json() == made
    changed = ok(robots(cluster, owner, "PATCH", "ci", json={"may_create_packages": True}), 200).json()
    assert changed["may_create_packages"] is True and changed["description"] == "builds"
    assert ok(robots(cluster, owner, "PATCH", "ci", json={}), 200).json() == changed
    assert ok(robots(cluster, owner), 200).json() == [changed]
    ok(robots(cluster, owner, "POST", "ci/tokens", json={"scopes": ["read:packages"]}), 201)
    tokens = ok(robots(cluster, owner, name="ci/tokens"), 200).json()
    assert ok(robots(cluster, owner, name="ci?include=tokens"), 200).json() == {
        **changed, "access": {**changed["access"], "token_scopes": ["read:packages"]}, "tokens": tokens}
    again = refused(robots(cluster, owner, "POST", json={"name": "ci"}), 422, "Validation Failed")
    assert again["errors"][0]["code"] == "already_exists"
    wide = refused(robots(cluster, owner, "POST", "ci/tokens", json={"scopes": ["read:packages"], "note": "é" * 200}),
                   422, "Validation Failed")
    assert wide["errors"][0]["message"] == "is too long (at most 255 bytes)"
    ok(robots(cluster, owner, "DELETE", "ci"), 204)
    for method in ("GET", "PATCH", "DELETE"):
        refused(robots(cluster, owner, method, "ci", json={}), 404, "Not Found")


@pytest.mark.parametrize("wrong", [{}, {"name": ""}, {"name": "a+b"}, {"name": "-a"}, {"name": "a" * 40}, {"name": 1},
                                   {"name": "x", "description": "d" * 256}, {"name": "x", "description": 1},
                                   {"name": "x", "may_create_packages": "yes"}])
def test_robots_that_are_none(cluster, owner, wrong):
    refused(robots(cluster, owner, "POST", json=wrong), 422, "Validation Failed")


def test_robots_are_the_owners_matter(cluster, owner):
    member = cluster.new_user(("admin:org",))
    ok(robots(cluster, owner, "POST", json={"name": "kept"}), 201)
    path = f"orgs/{owner.org}/robots"
    refused(rest(cluster, "GET", path, member.token), 404, "Not Found")
    ok(cluster.admin("PUT", f"orgs/{owner.org}/memberships/{member.login}", {"role": "member"}), 200)
    for method, more in (("GET", ""), ("POST", ""), ("GET", "/kept"), ("PATCH", "/kept"), ("DELETE", "/kept"),
                         ("GET", "/kept/tokens"), ("POST", "/kept/tokens"), ("DELETE", "/kept/tokens/1")):
        refused(rest(cluster, method, path + more, member.token, json={"name": "more"}), 403, "owner")
    ok(cluster.admin("GET", path), 200)


def test_a_robot_has_tokens_and_no_more(cluster, owner):
    """It is somebody, but manages nothing, joins nothing and owns nothing."""
    ok(robots(cluster, owner, "POST", json={"name": "builder"}), 201)
    tokens = f"orgs/{owner.org}/robots/builder/tokens"
    made = make(cluster, owner.token, path=tokens, scopes=["read:packages", "delete:packages"], note="in the cellar")
    shown = {key: value for key, value in made.items() if key != "token"}
    assert ok(rest(cluster, "GET", tokens, owner.token), 200).json() == [shown]
    me = ok(rest(cluster, "GET", "user", made["token"]), 200).json()
    assert me["type"] == "Bot" and me["login"] == f"{owner.org}+builder"
    refused(rest(cluster, "GET", "user/tokens", made["token"]), 403, "Managing your own credentials")
    refused(rest(cluster, "POST", "user/tokens", made["token"], json={}), 403, "Managing your own credentials")
    refused(cluster.admin("PUT", f"orgs/{owner.org}/memberships/{owner.org}+builder", {"role": "admin"}), 404, "Not")
    refused(cluster.admin("POST", f"admin/users/{owner.org}+builder/authorizations", {}), 404, "Not Found")
    refused(cluster.admin("POST", "admin/organizations", {"login": "of-a-robot", "admin": f"{owner.org}+builder"}), 422,
            "Validation Failed")
    refused(rest(cluster, "POST", tokens, owner.token, json={"scopes": ["admin:org"]}), 422, "Validation Failed")
    narrow = cluster.new_token(owner.login, ["admin:org"])
    refused(rest(cluster, "POST", tokens, narrow, json={"scopes": ["read:packages"]}), 403, "a scope")
    ok(rest(cluster, "DELETE", f"{tokens}/{made['id']}", owner.token), 204)
    refused(rest(cluster, "DELETE", f"{tokens}/{made['id']}", owner.token), 404, "Not Found")
    refused(rest(cluster, *NOBODY, made["token"]), 401, "Bad credentials")
    last = make(cluster, owner.token, path=tokens, scopes=["read:packages"])
    ok(robots(cluster, owner, "DELETE", "builder"), 204)
    refused(rest(cluster, *NOBODY, last["token"]), 401, "Bad credentials")
    ok(robots(cluster, owner, "POST", json={"name": "builder"}), 201)
    refused(rest(cluster, *NOBODY, last["token"]), 401, "Bad credentials")
    assert ok(rest(cluster, "GET", tokens, owner.token), 200).json() == []


# single sign-on


def test_owners_list_and_withdraw_authorizations(cluster, owner, person):
    made = make(cluster, person.token, note="authorized", scopes=["read:packages"])
    path = f"orgs/{owner.org}/credential-authorizations"
    assert ok(rest(cluster, "GET", path, owner.token), 200).json() == []
    refused(rest(cluster, "PUT", f"user/tokens/{made['id']}/sso/{owner.org}", person.token), 403, "Sign in")
    refused(rest(cluster, "DELETE", f"user/tokens/{made['id']}/sso/{owner.org}", person.token), 404, "Not Found")
    for _ in ("withdrawn by an owner", "withdrawn by its owner"):
        cluster.query("INSERT INTO token_sso (token_id, organization_id) SELECT %s, id FROM account WHERE login = %s"
                      " RETURNING 1", made["id"], owner.org)
        [shown] = ok(rest(cluster, "GET", path, owner.token), 200).json()
        assert shown["login"] == person.login and shown["credential_id"] == made["id"]
        assert shown["credential_type"] == "personal access token" and shown["scopes"] == ["read:packages"]
        assert shown["authorized_credential_note"] == "authorized" and shown["credential_authorized_at"]
        assert shown["token_last_eight"] == made["token_last_eight"]
        assert len(ok(rest(cluster, "GET", f"{path}?login={person.login}", owner.token), 200).json()) == 1
        assert ok(rest(cluster, "GET", f"{path}?login={owner.login}", owner.token), 200).json() == []
        if _.endswith("an owner"):
            refused(rest(cluster, "DELETE", f"{path}/{made['id']}", person.token), 404, "Not Found")
            ok(rest(cluster, "DELETE", f"{path}/{made['id']}", owner.token), 204)
            refused(rest(cluster, "DELETE", f"{path}/{made['id']}", owner.token), 404, "Not Found")
        else:
            ok(rest(cluster, "DELETE", f"user/tokens/{made['id']}/sso/{owner.org}", person.token), 204)
        assert ok(rest(cluster, "GET", path, owner.token), 200).json() == []


# tokens that turned up somewhere


def find(cluster, **query):
    return ok(cluster.admin("GET", f"admin/tokens?{urlencode(query)}"), 200).json()


def test_a_leaked_token_is_found_by_its_last_eight_characters(cluster, person):
    made = make(cluster, person.token, note="leaked", scopes=["read:packages"])
    ok(rest(cluster, *NOBODY, made["token"]), 200)
    [found] = find(cluster, token_last_eight=made["token_last_eight"])
    assert (found["id"], found["user"]["login"], found["kind"]) == (made["id"], person.login, "personal")
    assert (found["state"], found["revoked_at"], found["repository"]) == ("active", None, None)
    assert ok(cluster.admin("GET", f"admin/tokens/{made['id']}"), 200).json()["id"] == found["id"]
    assert find(cluster, token_last_eight="00000000") == []
    # What was done with it, and which lines of the gateways' logs are its own.
    make(cluster, cluster.new_token(person.login, ["user"]), note="another one's")
    ok(rest(cluster, "PATCH", "user", person.token, json={"name": "Some One"}), 200)
    for term in (f"token_last_eight:{person.token[-8:]}",
                 f'hashed_token:"{b64encode(sha256(person.token.encode()).digest()).decode()}"'):
        done = ok(cluster.admin("GET", f"admin/audit-log?{urlencode({'phrase': term})}"), 200).json()
        assert {one["token_last_eight"] for one in done} == {person.token[-8:]}
        assert {"token.create", "user.update"} <= {one["action"] for one in done}
    line = f" token_id={made['id']} token_last_eight={made['token'][-8:]}\n"
    wait_for("its use has no line", lambda: line in cluster.log("gateway-1"))  # written after the answer
    # Also when it is revoked.
    ok(cluster.admin("DELETE", f"admin/tokens/{made['id']}"), 204)
    [found] = find(cluster, token_last_eight=made["token_last_eight"])
    assert found["state"] == "revoked" and found["revoked_at"]
    assert made["id"] not in [one["id"] for one in find(cluster, per_page=100)]


def test_a_whole_token_is_no_question_and_stands_in_no_log(cluster, person):
    made = make(cluster, person.token)["token"]
    for path in ("admin/tokens?token_last_eight=", "admin/audit-log?phrase=token_last_eight:", "admin/tokens?x="):
        answer = cluster.admin("GET", path + made)
        assert made not in answer.text
        if not path.endswith("x="):
            assert answer.status_code == 422 and "the last eight characters" in answer.json()["message"]
    ok(rest(cluster, *NOBODY, made), 200)
    wait_for("its use has no line", lambda: "ph_" + 32 * "*" + made[-8:] in cluster.log("gateway-1"))
    assert made not in cluster.log("gateway-1")
    assert not cluster.query("SELECT 1 FROM audit WHERE detail::text LIKE %s", f"%{made}%")


def test_whoever_finds_a_token_ends_it(cluster, owner, person):
    """GitHub's way: nobody needs a credential for that, and only site admins learn whose it was."""
    ok(robots(cluster, owner, "POST", json={"name": "leaky"}), 201)
    tokens = f"orgs/{owner.org}/robots/leaky/tokens"
    one, other = make(cluster, person.token), make(cluster, owner.token, path=tokens, scopes=["read:packages"])
    body = {"credentials": [one["token"], "ghp_somebody-elses", one["token"][:-1] + "!"]}
    for _ in ("once", "again"):
        assert ok(rest(cluster, "POST", "credentials/revoke", json=body), 202).json() == {}
    refused(rest(cluster, *NOBODY, one["token"]), 401, "Bad credentials")
    told = ok(cluster.admin("POST", "credentials/revoke", {"credentials": [one["token"], other["token"]]}), 202).json()
    assert [(a["id"], a["user"]["login"], a["state"]) for a in told["revoked"]] == [
        (other["id"], f"{owner.org}+leaky", "revoked")]
    refused(rest(cluster, *NOBODY, other["token"]), 401, "Bad credentials")
    assert ok(rest(cluster, "POST", "credentials/revoke", person.token, json=body), 202).json() == {}
    done = cluster.query("SELECT detail->>'reason' FROM audit WHERE action = 'token.revoke' AND detail->>'token' IN"
                         " (%s, %s)", str(one["id"]), str(other["id"]))
    assert done == [("exposed",)] * 2
    for wrong in ({}, {"credentials": []}, {"credentials": "x"}, {"credentials": [1]}, {"credentials": ["x"] * 1001}):
        refused(rest(cluster, "POST", "credentials/revoke", json=wrong), 422, "Validation Failed")


def alive(cluster, *tokens):
    return [rest(cluster, *NOBODY, one["token"]).status_code != 401 for one in tokens]


def ids(tokens):
    return sorted(one["id"] for one in tokens)


@pytest.mark.parametrize("route", ["user", "itself", "admin", "leaked", "logged out"])
def test_revocation_reaches_the_derived_tokens_of_the_account(cluster, owner, route):
    name = route.replace(" ", "-")
    ok(robots(cluster, owner, "POST", json={"name": name}), 201)
    ok(rest(cluster, "POST", f"orgs/{owner.org}/repos", cluster.new_token(owner.login, ["repo"]), json={"name": name}),
       201)
    scopes = ["user", "admin:org", "write:packages", "delete:packages", "repo"]
    root = ok(cluster.admin("POST", f"admin/users/{owner.login}/authorizations", {"scopes": scopes}), 201).json()
    middle, child = (make(cluster, root["token"], scopes=scopes) for _ in range(2))
    leaf = make(cluster, middle["token"])
    job = make(cluster, child["token"], path=f"repos/{owner.org}/{name}/workflow-tokens")
    robot = make(cluster, middle["token"], path=f"orgs/{owner.org}/robots/{name}/tokens", scopes=["read:packages"])
    for token in (middle, root) if route == "logged out" else (middle,):
        ok(cluster.anonymous().call("POST", "/login/oauth/revoke", data={"token": token["token"]}), 200)
    path = f"user/tokens/{root['id']}"
    preview = ok(rest(cluster, "DELETE", f"dry-run/{path}", owner.token), 200).json()
    assert (ids(preview["revoked"]), ids(preview["remaining"])) == (ids([child, leaf, job]), [robot["id"]])
    assert all(alive(cluster, child, leaf, job))
    ok(rest(cluster, "DELETE", path, cluster.new_user(("user",)).token), 404)

    if route == "leaked":
        result = ok(cluster.admin("POST", "credentials/revoke", {"credentials": [root["token"]]}), 202).json()
        assert (ids(result["revoked"]), ids(result["remaining"])) == (ids([root, child, leaf, job]), [robot["id"]])
    elif route == "admin":
        assert ok(cluster.admin("DELETE", f"admin/tokens/{root['id']}"), 200).json() == preview
    else:
        assert ok(rest(cluster, "DELETE", path, root["token"] if route == "itself" else owner.token),
                  200).json() == preview
    assert alive(cluster, root, child, leaf, job, robot) == [False, False, False, False, True]
    ok(rest(cluster, "DELETE", path, owner.token), 404)


def test_rotation_keeps_derived_tokens_for_a_later_revocation(cluster, person):
    first = make(cluster, person.token, scopes=["user"])
    second, other = (make(cluster, first["token"], scopes=["user"]) for _ in range(2))
    path = f"user/tokens/{first['id']}"
    result = ok(rest(cluster, "DELETE", f"{path}?keep_derived=true", first["token"]), 200).json()
    assert (result["revoked_count"], ids(result["remaining"])) == (0, ids([second, other]))
    assert alive(cluster, first, second, other) == [False, True, True]
    result = ok(rest(cluster, "DELETE", path, second["token"]), 200).json()
    assert (ids(result["revoked"]), ids(result["remaining"])) == ([other["id"]], [second["id"]])
    ok(rest(cluster, "POST", "credentials/revoke", second["token"], json={"credentials": [first["token"]]}), 202)
    assert alive(cluster, second, other) == [False, False]


def test_what_an_operator_sees_of_all_tokens(cluster, owner, person):
    """Robots' too; expired ones, those of suspended people, and what nobody has used."""
    ok(robots(cluster, owner, "POST", json={"name": "seen"}), 201)
    robot = make(cluster, owner.token, path=f"orgs/{owner.org}/robots/seen/tokens", scopes=["write:packages"])
    gone = cluster.new_user(("user",))
    suspended = make(cluster, gone.token, note="of a suspended person")
    expired, old = make(cluster, person.token, expires_at=later(days=1)), make(cluster, person.token)
    ok(cluster.admin("PUT", f"users/{gone.login}/suspended"), 204)
    cluster.query("UPDATE token SET expires_at = now() - interval '1 s' WHERE id = %s RETURNING 1", expired["id"])
    cluster.query("UPDATE token SET created_at = '2020-01-01' WHERE id = %s RETURNING 1", old["id"])

    def states(**query):
        return {one["id"]: one["state"] for one in find(cluster, per_page=100, **query)}

    everything = states()
    assert [everything[one["id"]] for one in (robot, suspended, expired, old)] == [
        "active", "suspended", "expired", "active"]
    shown = [one for one in find(cluster, kind="robot", per_page=100) if one["id"] == robot["id"]][0]
    assert shown["user"]["login"] == f"{owner.org}+seen" and shown["scopes"] == ["write:packages"]
    ok(cluster.admin("GET", shown["user"]["url"].split("/api/v3/")[1]), 200)
    assert robot["id"] not in states(kind="personal")
    for state, one in (("suspended", suspended), ("expired", expired), ("active", robot)):
        assert one["id"] in states(state=state) and set(states(state=state).values()) == {state}
    assert list(states(unused_since="2021-01-01T00:00:00Z")) == [old["id"]]
    # Page after page, in both ways.
    for begin in ("per_page=2", "per_page=2&after=", "per_page=2&state=active"):
        ids, url = [], f"{cluster.url()}/api/v3/admin/tokens?{begin}"
        while url:
            answer = ok(cluster.admin("GET", url.split("/api/v3/")[1]), 200)
            ids += [one["id"] for one in answer.json()]
            url = answer.links.get("next", {}).get("url")
        assert ids == sorted(set(ids), reverse=True) and robot["id"] in ids
    for wrong in ({"kind": "x"}, {"state": "x"}, {"unused_since": "x"}, {"after": "?"}, {"state": "active", "page": 2}):
        refused(cluster.admin("GET", f"admin/tokens?{urlencode(wrong)}"), 422, "Validation Failed")


def test_a_robots_token_needs_scopes(cluster, owner):
    ok(robots(cluster, owner, "POST", json={"name": "idle"}), 201)
    for body in ({}, {"scopes": []}, {"scopes": ["repo"]}):
        said = refused(rest(cluster, "POST", f"orgs/{owner.org}/robots/idle/tokens", owner.token, json=body), 422,
                       "read:packages, write:packages, delete:packages")
        assert said["errors"][0]["field"] == "scopes" and said["errors"][0]["code"] == "invalid"
