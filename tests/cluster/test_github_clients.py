"""What clients of GitHub's REST look for: scopes, conditional requests, the server's own paths, who the caller is."""

import itertools
import json
import xml.etree.ElementTree

import pytest
import requests

from harness.people import Person, enroll, refused
from harness.registry import ok

SHARES_CLUSTER = True

numbers = itertools.count(1)


@pytest.fixture(name="owner", scope="module")
def an_owner(cluster):
    owner = Person(cluster, ("admin:org", "repo", "write:packages"))
    owner.org = f"clients-{owner.login}"
    cluster.new_organization(owner.org, owner.login)
    return owner


def ask(cluster, path, token=None, method="GET", **headers):
    if token is not None:
        headers["Authorization"] = f"token {token}"
    return requests.request(method, f"{cluster.url()}/api/v3/{path}", timeout=120, headers=headers)


def scopes(answer):
    """(what the token has, any of what is wanted), None for a header that is not there."""
    return tuple(None if value is None else set(filter(None, value.split(", "))) for value in (
        answer.headers.get("X-OAuth-Scopes"), answer.headers.get("X-Accepted-OAuth-Scopes")))


def test_responses_state_the_expiry_of_the_token(cluster):
    person, header = Person(cluster), "GitHub-Authentication-Token-Expiration"
    person.registry().push_image(f"{person.login}/app", "1", [b"layer"])
    account, expire = person.get("user")["id"], "UPDATE token SET expires_at = %s WHERE account_id = %s"
    assert header not in person.ask("GET", "user").headers
    cluster.query(expire, "2100-01-02 11:04:05+08", account)
    for path in "api/v3/user", "token", *[f"v2/{person.login}/app/manifests/1"] * 2:
        response = requests.get(f"{cluster.url()}/{path}", auth=(person.login, person.token), timeout=120)
        assert ok(response, 200).headers[header] == "2100-01-02 03:04:05 UTC", path
    cluster.query(expire, "2001-01-01", account)
    error = person.get("user", 401)
    assert (error["message"], error["message_code"]) == ("Bad credentials", "bad_credentials")
    assert "has expired" in error["errors"][0]["message"]


def test_scopes_of_the_token_and_of_the_route(cluster, owner):
    has = {"admin:org", "repo", "write:packages"}
    admins = {"admin:org"}
    members = {"read:org", "write:org", "admin:org"}
    for path, wanted in (("", set()), ("user", set()), (f"orgs/{owner.org}/members", members),
                         (f"orgs/{owner.org}/robots", admins), (f"repos/{owner.org}/none", {"repo"}),
                         (f"orgs/{owner.org}/packages/container/none", {"read:packages", "write:packages"}),
                         ("admin/issuers", {"site_admin"})):
        assert scopes(ask(cluster, path, owner.token)) == (has, wanted), path
    few = cluster.new_token(owner.login, ["read:org"])
    answer = ask(cluster, f"orgs/{owner.org}/robots", few)
    refused(answer, 403, "scope admin:org")
    assert scopes(answer) == ({"read:org"}, admins)
    assert scopes(ask(cluster, "", cluster.new_token(owner.login, []))) == (set(), set())
    assert scopes(ask(cluster, "no/such/path", owner.token)) == (None, None)  # nobody is looked up for it


def test_head_is_get_without_a_body(cluster, owner):
    """As scripts read a token's scopes."""
    for path in ("user", f"orgs/{owner.org}/members?per_page=1", f"users/{owner.login}", "meta", "", "no/such/path",
                 f"orgs/{owner.org}/packages/container/none"):
        got, head = (ask(cluster, path, owner.token, method) for method in ("GET", "HEAD"))
        assert head.status_code == got.status_code and head.content == b"", path
        assert scopes(head) == scopes(got), path
        for name in ("Content-Length", "Content-Type", "ETag", "Link"):
            assert head.headers.get(name) == got.headers.get(name), (path, name)
    assert ask(cluster, "user", None, "HEAD").status_code == 401
    tag = ask(cluster, "user", owner.token, "HEAD").headers["ETag"]
    assert ask(cluster, "user", owner.token, "HEAD", **{"If-None-Match": tag}).status_code == 304
    log = ask(cluster, f"orgs/{owner.org}/audit-log", cluster.new_token(owner.login, ["read:audit_log"]), "HEAD",
              Accept="application/x-ndjson")
    assert ok(log, 200).headers["Content-Type"] == "application/x-ndjson" and "Content-Length" not in log.headers


def test_each_account_has_a_picture(cluster, owner):
    """Which tells nobody whether an account is there."""
    shown = [owner.get("user"), owner.get(f"orgs/{owner.org}"), owner.get(f"users/{owner.login}")]
    urls = [account["avatar_url"] for account in shown]
    assert urls[0] == urls[2] != urls[1]
    drawn = [requests.get(url + "&s=64", timeout=60) for url in urls]  # as web pages ask for a size
    for answer in drawn:
        assert ok(answer, 200).headers["Content-Type"] == "image/svg+xml"
        assert answer.headers["Content-Security-Policy"] == "default-src 'none'"
        assert "public, max-age=" in answer.headers["Cache-Control"]
        assert xml.etree.ElementTree.fromstring(answer.text).tag == "{http://www.w3.org/2000/svg}svg"
    assert drawn[0].text != drawn[1].text
    again = requests.get(urls[0], headers={"If-None-Match": drawn[0].headers["ETag"]}, timeout=60)
    assert again.status_code == 304 and not again.content
    nobody = urls[0].replace(f"/{shown[0]['id']}?", "/999999999999?")
    assert {name: value for name, value in ok(requests.get(nobody, timeout=60), 200).headers.items()
            if name not in ("Date", "X-Request-Id", "Content-Length")} == {
                name: value for name, value in drawn[0].headers.items()
                if name not in ("Date", "X-Request-Id", "Content-Length")}
    for wrong in ("0", "x", "1x", "01", "1" * 30, "%3Csvg%3E"):
        answer = ok(requests.get(f"{cluster.url()}/assets/avatars/{wrong}", timeout=60), 404)
        assert answer.headers["Content-Type"].startswith("text/plain") and wrong not in answer.text


def test_how_many_repositories_an_account_has(cluster):
    """Private ones are counted for oneself alone."""
    ann, bob = (Person(cluster, ("repo", "admin:org")) for _ in range(2))
    for name, private in (("open", False), ("closed", True), ("also-closed", True)):
        ok(ann.ask("POST", "user/repos", {"name": name, "private": private}), 201)
    mine = ann.get("user")
    assert (mine["public_repos"], mine["owned_private_repos"]) == (1, 2)
    assert ann.get(f"users/{ann.login}") == mine
    shown = bob.get(f"users/{ann.login}")
    assert shown["public_repos"] == 1 and "owned_private_repos" not in shown


def test_scripts_of_any_page_may_ask(cluster, owner):
    """CORS as GitHub's: with a token of their own."""
    asked = {"Origin": "https://page.example", "Access-Control-Request-Method": "DELETE",
             "Access-Control-Request-Headers": "authorization"}
    for path in ("user", "no/such/path", f"orgs/{owner.org}/packages/container/none"):
        answer = ok(ask(cluster, path, None, "OPTIONS", **asked), 204)
        assert answer.headers["Access-Control-Allow-Origin"] == "*" and not answer.content
        assert "DELETE" in answer.headers["Access-Control-Allow-Methods"]
        assert "Authorization" in answer.headers["Access-Control-Allow-Headers"]
    for path, status in (("user", 200), ("no/such/path", 404)):
        answer = ok(ask(cluster, path, owner.token, Origin="https://page.example"), status)
        assert answer.headers["Access-Control-Allow-Origin"] == "*"
        shown = answer.headers["Access-Control-Expose-Headers"].split(", ")
        assert {"Link", "ETag", "X-OAuth-Scopes", "X-RateLimit-Remaining"} <= set(shown)


def test_who_has_no_scopes(cluster, owner):
    """Nobody, wrong tokens, and tokens that act for a repository: clients ask nothing then."""
    ok(owner.ask("POST", f"orgs/{owner.org}/repos", {"name": "site"}), 201)
    body = {"permissions": {"packages": "read"}}
    workflow = ok(owner.ask("POST", f"repos/{owner.org}/site/workflow-tokens", body), 201).json()["token"]
    for token, status in ((None, 200), ("nonsense", 401), (workflow, 200)):
        answer = ok(ask(cluster, "", token), status)
        assert scopes(answer) == (None, None), status
        assert answer.headers["X-GitHub-Request-Id"] == answer.headers["X-Request-Id"]
        assert answer.headers["X-GitHub-Api-Version-Selected"] == "2022-11-28"


def test_asked_again_when_nothing_has_changed(cluster, owner):
    path = f"orgs/{owner.org}/members?per_page=1"
    first = ok(ask(cluster, path, owner.token), 200)
    tag = first.headers["ETag"]
    assert tag.startswith('W/"') and "no-cache" in first.headers["Cache-Control"]
    for known in (tag, f'"other", {tag}', tag.removeprefix("W/"), "*"):
        answer = ask(cluster, path, owner.token, **{"If-None-Match": known})
        assert answer.status_code == 304 and answer.content == b"" and answer.headers["ETag"] == tag, known
        assert scopes(answer) == scopes(first)
    assert ok(ask(cluster, path, owner.token, **{"If-None-Match": '"other"'}), 200).json() == first.json()
    enroll(cluster, owner.org, Person(cluster).login)
    answer = ok(ask(cluster, path, owner.token, **{"If-None-Match": tag}), 200)
    assert answer.json() == first.json() and "next" in answer.links, "what stands in Link has changed"


def test_answers_are_packed_for_who_takes_them(cluster, owner):
    for path in (f"orgs/{owner.org}", "openapi.json"):
        plain, packed, again = (ask(cluster, path, owner.token, **{"Accept-Encoding": accepted})
                                for accepted in ("identity", "gzip", "gzip;q=0, br"))
        assert packed.headers["Content-Encoding"] == "gzip" and packed.json() == plain.json() == again.json()
        assert "Content-Encoding" not in plain.headers and "Content-Encoding" not in again.headers
        assert int(packed.headers["Content-Length"]) < len(plain.content) * 2 / 3
        assert packed.headers["ETag"] == plain.headers["ETag"] and "Accept-Encoding" in packed.headers["Vary"]
        known = {"Accept-Encoding": "gzip", "If-None-Match": plain.headers["ETag"]}
        assert ask(cluster, path, owner.token, **known).status_code == 304
    assert "Content-Encoding" not in ask(cluster, "meta", owner.token).headers  # too short to be worth it


def test_rights_come_before_conditions(cluster, owner):
    """A tag is no key: whoever may not see a thing any more is told so, and nothing else."""
    member = Person(cluster, ("read:org",))
    enroll(cluster, owner.org, member.login)
    path = f"orgs/{owner.org}/members"
    tag = {"If-None-Match": ok(ask(cluster, path, member.token), 200).headers["ETag"]}
    assert ask(cluster, path, member.token, **tag).status_code == 304
    ok(owner.ask("DELETE", f"{path}/{member.login}"), 204)
    for token, status in ((member.token, 404), (None, 401), ("nonsense", 401)):
        assert ask(cluster, path, token, **tag, **{"X-Try": "1"}).status_code == status
    assert ask(cluster, path, owner.token, method="POST", **tag).status_code == 405


def test_the_server_tells_of_itself(cluster, owner):
    for token in (None, owner.token):
        assert ok(ask(cluster, "", token), 200).json()["rate_limit_url"] == f"{cluster.url()}/api/v3/rate_limit"
        meta = ok(ask(cluster, "meta", token), 200).json()
        assert meta["verifiable_password_authentication"] is False and meta["installed_version"][0].isdigit()
        refused(ask(cluster, "rate_limit", token), 404, "Rate limiting is not enabled.")


class Moving:
    """An organization with a repository and a package, that get other names; a stranger, and what each is answered."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.owner = Person(cluster, ("admin:org", "repo", "write:packages", "delete:packages"))
        self.stranger = Person(cluster, ("admin:org", "repo", "write:packages"))
        self.org = f"moving-{self.owner.login}"
        cluster.new_organization(self.org, self.owner.login)
        self.owner.registry().push_image(f"{self.org}/app", "v1", [b"a layer"])
        ok(self.owner.ask("POST", f"orgs/{self.org}/repos", {"name": "site", "private": True}), 201)

    def leads(self, method, path, now, body=None):
        """From a former name, with the query; clients follow it by themselves."""
        answer = requests.request(method, f"{self.cluster.url()}/api/v3/{path}", json=body, allow_redirects=False,
                                  headers={"Authorization": f"token {self.owner.token}"}, timeout=60)
        assert answer.status_code == (301 if method in ("GET", "HEAD") else 307), answer.text
        assert answer.headers["Location"] == f"{self.cluster.url()}/api/v3/{now}"
        assert method == "HEAD" or answer.json()["url"] == answer.headers["Location"]

    def hidden(self, path, status=404):
        """Nobody else is told that there was something."""
        for method in ("GET", "DELETE"):
            answer = self.stranger.ask(method, path)
            assert answer.status_code == status and not answer.history, (path, answer.text)


@pytest.fixture(name="moving")
def what_moves(cluster):
    return Moving(cluster)


def test_a_former_name_of_a_repository(moving):
    org, owner = moving.org, moving.owner
    ok(owner.ask("PATCH", f"repos/{org}/site", {"name": "Pages"}), 200)
    moving.leads("GET", f"repos/{org}/site", f"repos/{org}/Pages")
    moving.leads("HEAD", f"repos/{org}/SITE/teams?page=2&x=%2F", f"repos/{org}/Pages/teams?page=2&x=%2F")
    moving.leads("PATCH", f"repos/{org}/site", f"repos/{org}/Pages", {"description": "x"})
    assert ok(owner.ask("PATCH", f"repos/{org}/site", {"description": "x"}), 200).json()["name"] == "Pages"
    moving.hidden(f"repos/{org}/site")
    # Of these routes the handler knows who may.
    moving.leads("POST", f"repos/{org}/site/workflow-tokens", f"repos/{org}/Pages/workflow-tokens", {})
    answer = moving.stranger.ask("POST", f"repos/{org}/site/workflow-tokens", {})
    assert answer.status_code == 404 and not answer.history and "Pages" not in answer.text
    ok(owner.ask("POST", f"repos/{org}/Pages/transfer", {"new_owner": owner.login}), 202)
    for former in ("site", "pages"):
        moving.leads("GET", f"repos/{org}/{former}", f"repos/{owner.login}/Pages")
    ok(owner.ask("POST", f"orgs/{org}/repos", {"name": "site"}), 201)  # a new one has the name
    assert owner.get(f"repos/{org}/site")["full_name"] == f"{org}/site"
    ok(owner.ask("DELETE", f"repos/{org}/site"), 204)
    refused(owner.ask("GET", f"repos/{org}/site"), 404, "Not Found")
    ok(owner.ask("DELETE", f"repos/{owner.login}/Pages"), 204)
    refused(owner.ask("GET", f"repos/{org}/pages"), 404, "Not Found")


def test_a_former_name_of_a_package(moving):
    org, owner = moving.org, moving.owner
    ok(owner.ask("POST", f"orgs/{org}/packages/container/app/rename", {"name": "web/app"}), 200)
    moving.leads("GET", f"orgs/{org}/packages/container/app/versions?per_page=1",
                 f"orgs/{org}/packages/container/web%2Fapp/versions?per_page=1")
    moving.hidden(f"orgs/{org}/packages/container/app")
    ok(owner.ask("POST", f"orgs/{org}/packages/container/web%2Fapp/transfer", {"new_owner": owner.login}), 200)
    moving.leads("DELETE", f"orgs/{org}/packages/docker/app/tags/v1",
                 f"users/{owner.login}/packages/container/web%2Fapp/tags/v1")
    moving.hidden(f"orgs/{org}/packages/container/app")
    ok(owner.ask("DELETE", f"orgs/{org}/packages/container/app"), 204)  # as the client follows
    refused(owner.ask("GET", f"users/{owner.login}/packages/container/web%2Fapp"), 404, "Package not found.")


def test_a_former_name_of_an_account(moving):
    org, now, owner = moving.org, f"{moving.org}-now", moving.owner
    ok(moving.cluster.admin("PATCH", f"admin/organizations/{org}", {"login": now}), 200, 202)
    for path in ("", "/members?page=1", "/repos", "/packages?package_type=container", "/packages/container/app"):
        moving.leads("GET", f"orgs/{org}{path}", f"orgs/{now}{path}")
    moving.leads("GET", f"users/{org}", f"users/{now}")
    moving.leads("GET", f"repos/{org}/site", f"repos/{now}/site")
    moving.leads("POST", f"orgs/{org}/repos", f"orgs/{now}/repos", {"name": "more"})
    assert ok(owner.ask("POST", f"orgs/{org}/repos", {"name": "more"}), 201).json()["full_name"] == f"{now}/more"
    for path in ("members/x", "packages/container/app", "packages/container/none", "teams/none"):
        moving.hidden(f"orgs/{org}/{path}")
    refused(owner.ask("GET", f"orgs/{org}/packages/container/none"), 404, "Package not found.")


def graphql(cluster, token, query, status=200):
    headers = {"Authorization": f"bearer {token}"} if token else {}
    return ok(requests.post(f"{cluster.url()}/api/graphql", json=query, headers=headers, timeout=120), status).json()


def test_who_am_i(cluster, owner):
    me = owner.get("user")
    said = graphql(cluster, owner.token, {"query": "query UserCurrent{viewer{login}}", "variables": None})
    assert said == {"data": {"viewer": {"login": owner.login}}}
    said = graphql(cluster, owner.token, {"query": "{viewer{databaseId name email id __typename createdAt}}"})
    assert said["data"]["viewer"] == {"databaseId": me["id"], "name": None, "email": me["email"], "id": me["node_id"],
                                      "__typename": "User", "createdAt": me["created_at"]}
    for query, words in (("{viewer{repositories}}", "'repositories' doesn't exist on type 'User'"),
                         ("{organization{login}}", "'organization' doesn't exist"), ("{viewer{login}", "Parse error"),
                         ("mutation{viewer{login}}", "not mutation"), (7, "must be a string"),
                         ("{viewer{login " + "#" * 20000 + "\n}}", "16 KiB")):
        [mistake] = graphql(cluster, owner.token, {"query": query})["errors"]
        assert words in mistake["message"], (query, mistake)
    for token in (None, "nonsense"):
        assert graphql(cluster, token, {"query": "{viewer{login}}"}, 401)["status"] == "401"
    broken = requests.post(f"{cluster.url()}/api/graphql", data=b"{", timeout=120,
                           headers={"Authorization": f"bearer {owner.token}"})
    assert json.loads(ok(broken, 400).text)["message"].startswith("Problems parsing JSON")
