"""The effect of a change: which routes have one, what it may reveal, and what it may delay."""

import concurrent.futures
import contextlib
import json
import re

import pytest

from harness.pair_runner import Runner
from harness.pair_table import APP, ORG, REQUESTS, TOKEN, gives
from harness.registry import ok

# {reason: expression for the names of REQUESTS} for those that take something away, but report no effect of it.
EXEMPT = {
    "part of the registry protocol, which has no confirmation": r"(blob|manifest)-delete|push-(immutable|move-tag)",
    "protects images, and takes nothing from anyone": r"hold|cluster-report",
    "deletes the one object that it names, on which no access depends":
        r"(dormant-grant|scanner)-delete|invitation-revoke|username-release|cluster-retire|(site-)?delegation-revoke",
    "removes only what is already deleted, and has its own preview": r"\S+-purge(-by-id)?|orphan-restore",
    "its dry run lists the tokens that it revokes": r"token-revoke(-any)?|ci-identity-accept",
    "revokes the credential that it presents": r"(device|workflow)-token-revoke|token-revoke-leaked",
    "concerns passwords and sessions, not roles":
        r"password-\S+|two-factor-\S+|recovery-codes|sessions?-end\S*|sign-out",
    "depends on what an identity provider says, or on each token's authorization":
        r"issuer-sign-in\S*|directory-delete|github-disconnect|identity-unlink|sso-de\S+"
        r"|sign-in-policy",
    "concerns names that only an upstream registry knows": r"mirror-delete",
    "has an effect, but takes nothing away on this site":
        r"repo-rename|(signer|remote)-delete|tag-immutable|(site-)?mapping-delete",
}


@pytest.fixture(scope="module")
def runner(start_cluster):
    cluster = start_cluster(storage=1, gateways=2, workers=1, settings={
        "gateway.remote_networks": "127.0.0.1", "keeper.hook_networks": "127.0.0.1"})
    with contextlib.closing(Runner(cluster)) as made:
        yield made
    cluster.stop()


@pytest.fixture
def site(runner):
    runner.restore()
    return runner.site


def dry(request):
    return request._replace(path=request.path.replace("/api/v3/", "/api/v3/effect/"))


def lines(effect):
    return {" ".join(filter(None, [section["kind"], *map(entry.get, ("type", "name", "target", "before", "after"))]))
            for section in effect["sections"] for entry in section["entries"]}


def effect_of(site, *request):
    return ok(site.send(dry(gives(*request))), 200).json()


def test_every_route_that_takes_away_reports_it_and_changes_nothing(runner, site):
    silent = set()
    for name, request in REQUESTS.items():
        response = site.send(dry(request)) if request.path.startswith("/api/v3/") else None
        if response is not None and "reports no effect" not in response.text:
            ok(response, 200)
        if request.targets and not (response and response.json()["sections"]):
            silent.add(name)
    assert runner.observe({}).rows == set()
    exempt = [{name for name in REQUESTS if re.fullmatch(expression, name)} for expression in EXEMPT.values()]
    assert all(exempt) and silent == set().union(*exempt)


def test_a_refusal_is_that_of_the_real_request(site):
    for request in (gives("manager", f"POST {APP}/rename", {"name": "lib"}), gives("writer", f"DELETE {APP}"),
                    gives("stranger", f"DELETE {APP}"), gives("owner", f"DELETE {ORG}/teams/absent"),
                    gives("owner", "DELETE organizations/x/team/y"), gives("nobody", f"DELETE {ORG}")):
        expected, real = site.send(dry(request)), site.send(request)
        assert (expected.status_code, expected.json()["message"]) == (real.status_code, real.json()["message"])


def test_the_callers_own_loss_comes_first(site):
    effect = effect_of(site, "owner", f"PUT {ORG}/memberships/owner", {"role": "member"})
    assert effect["takes_away"] and lines(effect) == {f"access_lost user owner {change}" for change in (
        "acme owner member", "acme/app admin write", "acme/lib admin write")}
    effect = effect_of(site, "manager", f"DELETE {APP}/access/users/manager")
    assert lines(effect) == {"access_lost user manager acme/app admin"}
    assert effect_of(site, "owner", f"DELETE {APP}")["sections"][1]["entries"][0]["name"] == "owner"
    assert not effect_of(site, "manager", f"PUT {APP}/access/users/writer", {"role": "admin"})["takes_away"]


def test_a_setting_that_stops_applying_is_a_loss(site):
    exception = {"vulnerability": "CVE-2021-44228", "packages": ["app"], "reason": "not reachable"}
    policy = {"mode": "audit", "packages": ["lib", "new"], "exceptions": [exception]}
    site.do("owner", f"PUT {ORG}/policy", {**policy, "exempt": ["acme+ci"]})
    site.do("manager", "POST user/tokens", {**TOKEN, "note": "ours", "limits": [{"namespace": "acme"}]})
    for line, *request in (
            ("rules_ended exemption acme+ci acme/lib", "owner", f"PUT {ORG}/policy", policy),
            ("rules_ended exemption acme+ci acme/lib", "owner", f"DELETE {ORG}/robots/ci"),
            ("rules_ended exception CVE-2021-44228 acme/app", "owner", f"POST {APP}/rename", {"name": "new"}),
            ("pushes_stopped package acme/app", "owner", f"POST {APP}/rename", {"name": "app2"}),
            ("rules_ended token_limit ours acme/app", "manager", f"POST {APP}/transfer", {"new_owner": "other"}),
            ("rules_ended creation acme", "owner", f"PATCH {ORG}", {"members_can_create_packages": False}),
            (f"rules_ended remote {site['url']}", "root", "PATCH orgs/hub/remotes/{hub}", {"active": False})):
        assert line in lines(effect_of(site, *request))
    assert not any(line.startswith("pushes") for line in lines(effect_of(site, "staff", "DELETE admin/users/writer")))


def test_it_reveals_only_what_the_caller_can_see(site):
    site.do("owner", f"DELETE {APP}/access/users/manager")
    site.do("owner", f"PUT {APP}/access/teams/ops", {"role": "read"})
    site.do("owner", f"PUT {APP}/access/actions/acme/code", {"role": "write"})
    site.do("owner", f"PUT {ORG}/teams/ops/memberships/acme+ci")
    # guest administers the repository and lib, but has no role on app. manager can only read app.
    for actor, line, hidden in (("guest", "DELETE repos/acme/code", "acme/app"),
                                ("manager", f"DELETE {ORG}/teams/ops/memberships/acme+ci", "acme/app")):
        assert hidden in json.dumps(effect_of(site, "owner", line))
        effect = effect_of(site, actor, line)
        assert effect["restricted"] and effect["sections"] and hidden not in json.dumps(effect)
    site.add_actor("narrow", site.cluster.new_token("founder", ["admin:org"]))
    effect = effect_of(site, "narrow", "DELETE orgs/other/members/manager")
    assert effect["restricted"] and lines(effect) == {"access_lost user manager other member"}


@pytest.mark.parametrize("stage", ["change", "facts"])
def test_it_gives_way_to_a_request_that_waits_for_it(runner, site, stage):
    """The change or the reading of its result would take ten minutes, but the other request gets its lock."""
    pause = "BEGIN PERFORM pg_sleep(0.02) FROM generate_series(1, 30000) WHERE %s; RETURN NULL; END"
    [(original,)] = runner.query("SELECT pg_get_functiondef('pull_refusal_now'::regproc)")
    if stage == "change":
        runner.query(f"CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$ {pause % 'true'} $$")
        runner.query("CREATE TRIGGER slow AFTER UPDATE ON package FOR EACH ROW WHEN (NEW.name = 'slow') "
                     "EXECUTE FUNCTION slow()")
    else:
        runner.query(original.partition("$function$")[0] + "$$" + pause % "p_name = 'slow'" + "$$")
    try:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            running = pool.submit(effect_of, site, "manager", f"POST {APP}/rename", {"name": "slow"})
            while not runner.query("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"):
                assert not running.done(), running.result()
            ok(site.send(gives("owner", f"POST {APP}/rename", {"name": "real"}), 2), 200)
        assert running.result() == {"takes_away": True, "complete": False, "restricted": False, "sections": []}
    finally:
        runner.query(f"DROP FUNCTION IF EXISTS slow CASCADE; {original}")


@pytest.mark.large
def test_it_is_bounded_in_a_large_organization(start_cluster):
    cluster = start_cluster(storage=1)
    cluster.new_organization("big", "site-admin")
    ok(cluster.admin("POST", "orgs/big/repos", {"name": "code"}), 201)
    cluster.query("""
        WITH o AS (SELECT id FROM account WHERE login = 'big'),
        a AS (INSERT INTO account (kind, login) SELECT 1, 'many-' || i FROM generate_series(1, 5000) i RETURNING id),
        m AS (INSERT INTO membership (organization_id, account_id, role) SELECT o.id, a.id, 1 FROM o, a)
        INSERT INTO package (namespace_id, name, publisher_id, published_at, inherits, repository_id, linked_by)
        SELECT o.id, 'p' || i, o.id, now(), true, r.id, 3 FROM o, repository r, generate_series(1, 20000) i; ANALYZE""")
    for method, path, body, kind in (
            ("PATCH", "orgs/big", {"default_repository_permission": "none"}, "access_lost"),
            ("DELETE", "orgs/big/members/many-7", None, "access_lost"), ("DELETE", "orgs/big", None, "deleted")):
        effect = ok(cluster.admin(method, f"effect/{path}", body), 200).json()
        assert not effect["complete"] and effect["takes_away"]
        assert not any(one["kind"] == "access_gained" for one in effect["sections"])
        [section] = [one for one in effect["sections"] if one["kind"] == kind]
        assert section["count"] > len(section["entries"]) == 100
    cluster.stop()
