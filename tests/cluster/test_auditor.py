"""An auditor reads the whole site, and gets no change, secret or image content on any route."""

import collections
import contextlib
import json
import re

import pytest

from harness.audited_site import CONTENT, SECRET, AuditedSite
from harness.client import new_shell  # noqa: F401
from harness.people import enroll, refused
from harness.registry import ok
from harness.route_needs import ROUTES
from test_admin_api import rest
from test_derived_credentials import TOKEN_TEXT, api_routes

# The reads that the role must not open. It must open all others, so that a new route requires a decision.
CLOSED = re.compile(r"^/(v2|token|login|orgs)|^/api/v3/(user|session)/|/hooks/|/blobs/|/managed-objects|/(im|ex)port$"
                    r"|/(contents|manifest|comparison|file-changes|sbom|readme|topics|conflicts|deleted-packages)$"
                    r"|(repo|slug|team_id)\}/invitations|/storage/(bucket|layout|nodes/)|/(checks|syncs)|/dashboard"
                    r"|/patterns$")
QUERIES = {"{org}/packages": "package_type=container", "{username}/packages": "package_type=container",
           "/search": "q=app", "/inventory": "vulnerability=CVE-2024-1", "/explain": "user=olga",
           "{package_name}": "include=viewer,tags,readme,access,aliases,default_tag,source,trust",
           "/components": "q=openssl", "/audit-log": "per_page=100", "/contents": "include=version",
           "{org}/pull-records": "package=app", "{username}/pull-records": "package=app"}


@pytest.fixture(scope="module")
def cluster(start_cluster):
    return start_cluster(storage=1, workers=1, settings={"keeper.hook_networks": "127.0.0.1"})


@pytest.fixture(scope="module")
def site(cluster):
    with contextlib.closing(AuditedSite(cluster)) as made:
        yield made


def new_auditor(site, login):
    browser = site.sign_in(login)
    site.call("PUT", f"users/{login}/auditor")
    return browser


def new_token(browser, scope="read:site_config", **more):
    return ok(browser.call("POST", "user/tokens", {"scopes": [scope], **more}), 201).json()["token"]


def sweep(site, browser, token=None, changes=True):
    """The response of every route, and with a token of its dry run. The caller's own settings are left out."""
    headers = {"Authorization": f"Bearer {token}"} if token else {"Sec-Fetch-Site": "same-origin"}
    responses = {}
    for method, pattern, right in api_routes():
        if right in ("NOTHING", "EXCHANGE", "DEVICE_SIGN_OUT", "OIDC_CALLBACK") or right.startswith("OWN_") or (
                method != "GET" and (not changes or re.match(r"/api/v3/(user|session|installation)\b", pattern))):
            continue
        path = pattern.format_map(collections.defaultdict(lambda: "1", site.values))
        query = next((text for end, text in QUERIES.items() if pattern.endswith(end) and method == "GET"), "")
        body = None if method in ("GET", "DELETE") else {"package": "olga/copy"} if path.endswith("/copy") else {}
        # nginx closes the connection without notice if the gateway responds before the body has arrived.
        closing = {} if body is None else {"Connection": "close"}
        for prefix in ("/api/v3/",) if method == "GET" or not token else ("/api/v3/", "/api/v3/dry-run/"):
            responses[method, pattern, prefix] = browser.session.request(
                method, browser.base + path.replace("/api/v3/", prefix), params=query, json=body,
                headers={**headers, **closing}, timeout=120)
    return responses


@pytest.mark.parametrize("credential", [pytest.param("session", marks=pytest.mark.large), "token"])
def test_role_opens_only_the_expected_reads(site, credential):
    browser = new_auditor(site, f"by-{credential}")
    token = new_token(browser) if credential == "token" else None
    of_owner, with_role = sweep(site, browser, site.token, changes=False), sweep(site, browser, token)
    site.call("DELETE", f"users/by-{credential}/auditor")
    without_role, wrong = sweep(site, browser, token), []
    for planted in SECRET, CONTENT:
        assert any(planted in response.text for response in of_owner.values())
    for route, response in with_role.items():
        is_open = route[0] == "GET" and not CLOSED.search(route[1])
        expected = (of_owner if is_open else without_role)[route]
        is_stable_list = expected.text[:1] == "[" and not re.search("/audit-log|/manage/", route[1])
        if SECRET in response.text or CONTENT in response.text or TOKEN_TEXT.search(response.text):
            wrong.append(f"{route} leaks: {response.text}")
        if response.status_code != expected.status_code or (
                is_open and is_stable_list and len(response.json()) != len(expected.json())):
            wrong.append(f"{route}: {response} {response.text[:100]} instead of {expected} {expected.text[:100]}")
        if ROUTES[route[1]][route[0]][0] in ("site", "settings") and without_role[route].ok:
            wrong.append(f"{route} outlasts the role")
    assert not wrong, "\n".join(wrong)


def test_other_tokens_and_indirect_requests_gain_nothing(cluster, site):
    browser = new_auditor(site, "indirect")
    personal, pusher = new_token(browser, "user"), new_token(browser, "write:packages")
    for token in personal, pusher, new_token(browser, "read:config"), new_token(
            browser, limits=[{"namespace": "indirect"}]):
        assert "read:site_config" in ok(rest(cluster, "GET", "admin/audit-log", token), 403).text
    ok(rest(cluster, "POST", "user/tokens", personal, json={"scopes": ["read:site_config"]}), 403)
    ok(browser.call("POST", "user/tokens", {"scopes": ["site_admin"]}), 422)
    ok(browser.call("POST", "session/elevation", {}), 403)
    steps = {"requests": [{"method": "PUT", "path": "users/indirect/site_admin", "body": {}},
                          {"method": "PATCH", "path": "orgs/acme", "body": {}}]}
    results = ok(rest(cluster, "POST", "dry-runs", new_token(browser), json=steps), 200).json()["results"]
    assert [one["status"] for one in results] == [403, 404]
    ok(cluster.anonymous().call("POST", f"/v2/indirect/own/blobs/uploads/?from=acme/app&mount={site.values['digest']}",
                                headers={"Authorization": f"Bearer {pusher}"}), 202)


def test_role_does_not_replace_the_elevation_of_a_site_admin(site):
    browser = new_auditor(site, "unelevated")
    site.call("PUT", "users/unelevated/site_admin")
    ok(browser.call("POST", "user/tokens", {"scopes": ["read:site_config"]}), 403)


def test_role_adds_to_those_of_an_owner(cluster, site):
    browser = new_auditor(site, "both")
    for role in "member", "admin":
        enroll(cluster, "acme", "both", role)
        for place in "orgs/acme", "orgs/acme/packages/container/app":
            assert (SECRET in ok(browser.call("GET", f"{place}/hooks"), 200).text) == (role == "admin")
    ok(browser.call("PATCH", "orgs/acme", {"description": "changed"}), 200)
    assert SECRET not in ok(browser.call("GET", "admin/hooks"), 200).text


def test_single_sign_on_does_not_hide_an_organization(cluster, site):
    token = new_token(new_auditor(site, "outsider"))
    cluster.query("UPDATE account SET sso_required = true WHERE login = 'acme' RETURNING id")
    try:
        for path in "repos", "teams", "packages?package_type=container", "packages/container/app/versions":
            assert len(ok(rest(cluster, "GET", f"orgs/acme/{path}", token), 200).json()) == 1
    finally:
        cluster.query("UPDATE account SET sso_required = false WHERE login = 'acme' RETURNING id")


def test_groups_grant_the_two_site_roles_independently(site, packhouse):
    def roles(*groups):
        user = site.sign_in("mapped", groups=groups).call("GET", "user").json()
        return {role for role in ("site_admin", "auditor", "auditor_mapped") if user.get(role)}

    for group, role in ("audit", "--auditor"), ("ops", "--site-admin"):
        packhouse("group", "map", group, role, "--issuer", site.provider.url, **site.environment())
    assert [one["group"] for one in site.call("GET", "admin/group-mappings")] == ["ops"]
    assert len(site.call("GET", "admin/delegations?kind=group_mapping")) == 2
    assert roles("audit") == {"auditor", "auditor_mapped"}
    assert roles("audit", "ops") == {"auditor", "auditor_mapped", "site_admin"}
    assert roles("ops") == {"site_admin"}
    packhouse("user", "promote", "mapped", "--auditor", **site.environment())
    assert roles() == roles("audit") == {"auditor"}
    browser = site.sign_in("mapped", groups=["audit"])
    site.call("DELETE", "users/mapped/auditor?direct=true")
    assert "user.auditor_add" in ok(browser.call("GET", "admin/audit-log"), 200).text
    effect = packhouse("group", "unmap", "audit", "--auditor", "--dry-run", **site.environment())
    assert "the user mapped on the site: from auditor to no role" in effect
    packhouse("group", "unmap", "audit", "--auditor", "--yes", **site.environment())
    ok(browser.call("GET", "admin/audit-log"), 403)


def apply(packhouse, environment, document, *options):
    (packhouse.home / "site.json").write_text(json.dumps(document))
    return packhouse.attempt("apply", packhouse.home / "site.json", *options, **environment)


def test_apply_assigns_and_removes_the_role(site, packhouse):
    direct, mapped = site.sign_in("declared"), site.sign_in("reviewer", groups=["review"])
    declared = {"auditors": ["declared"],
                "group_mappings": [{"issuer": site.provider.url, "group": "review", "role": "auditor"}]}
    former = {"group_mappings": [{"issuer": site.provider.url, "group": "review"}]}
    assert apply(packhouse, site.environment(), former, "--name", "roles", "--yes").returncode == 0
    assert site.call("GET", "users/reviewer")["site_admin"]
    for document, status in (declared, 200), ({"organizations": {"acme": {}}}, 403):
        for option in "--yes", "--dry-run":
            done = apply(packhouse, site.environment(), document, "--name", "roles", "--prune", option)
            assert done.returncode == 0, done
        for browser in direct, mapped:
            ok(browser.call("GET", "admin/users"), status)
        assert not site.call("GET", "users/reviewer")["site_admin"]


def test_commands_explain_the_role(site, packhouse):
    admin, own = site.environment(), site.environment(new_token(new_auditor(site, "aud")))
    assert "`packhouse user demote aud --auditor`" in packhouse("user", "demote", "aud", **admin)
    for environment in admin, own:
        assert "auditor" in packhouse("user", "show", "aud", **environment)
    assert "auditor role" in apply(packhouse, own, {"auditors": ["aud"]}, "--dry-run", "--skip-secrets").stderr
    assert apply(packhouse, admin, {"auditors": ["aud"]}, "--name", "last").returncode == 0
    done = apply(packhouse, admin, {"authoritative": True, "auditors": []}, "--name", "last", "--prune")
    assert "declare nothing" in done.stderr and "auditor" in packhouse("user", "show", "aud", **own)


def test_export_is_complete_and_its_masks_cannot_be_applied(cluster, site, packhouse):
    exported = packhouse.json("export", "--packages", **site.environment(new_token(new_auditor(site, "exporter"))))
    full = packhouse("export", "--packages", "--json", **site.environment()).replace("_PLANTED_SECRET", "")
    assert exported == json.loads(full.replace(SECRET, "********")) and "exporter" in exported["auditors"]
    del exported["webhooks"][0]["config"]["secret"]
    done = apply(packhouse, site.environment(), {"webhooks": exported["webhooks"]})
    assert done.returncode == 1 and "url is masked" in done.stderr
    body = {"config": {"url": f"{site.provider.url}/********"}}
    for method, path in ("POST", "orgs/acme/hooks"), ("PATCH", f"orgs/acme/hooks/{site.values['hook_id']}"):
        assert "masked" in str(refused(cluster.admin(method, path, body), 422))


def test_read_only_token_sees_only_declared_urls(cluster, site, packhouse):
    hooks = {"webhooks": [{"active": False, "config": {"url": f"{site.provider.url}/Declared?a=1"}}]}
    document = {**hooks, "organizations": {"acme": {**hooks, "packages": {"app": hooks}}}}
    token, auditor = cluster.new_token("olga", ["read:site_config"]), new_auditor(site, "curious")
    for environment, options in (site.environment(), []), (site.environment(token), ["--dry-run", "--skip-secrets"]):
        done = apply(packhouse, environment, document, "--name", "hooks", *options)
        assert done.returncode == 0, done
    for place in "admin", "orgs/acme", "orgs/acme/packages/container/app":
        listed = ok(rest(cluster, "GET", f"{place}/hooks", token), 200).json()
        assert [hook["config"]["url"].rpartition("/")[2] for hook in listed] == ["********", "Declared?a=1"]
        assert "Declared" not in auditor.call("GET", f"{place}/hooks").text + auditor.call(
            "GET", "admin/audit-log").text
        site.call("DELETE", f"{place}/hooks/{listed[1]['id']}")
