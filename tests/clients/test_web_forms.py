"""Every form, dialog and button reports bad input and failed requests in words; see web/forms.mjs."""

import random
import re

import pytest

from harness.cluster import ROOT
from harness.passwords import set_password
from harness.people import OWNER_SCOPES, Person, enroll
from harness.policy import new_signer
from harness.registry import ok
from harness.run import SEED

TAKES_LONG = True

SAMPLE = 6  # pages
PACKAGE = "/orgs/{org}/packages/container/"


@pytest.fixture(scope="module")
def cluster(start_cluster):
    """Not shared, because scanners, issuers and directories change the pages of other tests."""
    return start_cluster(storage=1, workers=1, production=False, settings={"keeper.hook_networks": "127.0.0.1"})


def page_patterns():
    table = (ROOT / "gateway/request/route_table.h").read_text()
    rows = re.findall(r'^\s*ROUTE_PAGE\((P )?"([^"]+)"', table, re.M)
    assert len(rows) == len(re.findall(r"^\s*ROUTE_PAGE\(", table, re.M))
    return [PACKAGE + "package/{name}", *(PACKAGE + path if prefix else path for prefix, path in rows)]


@pytest.fixture(scope="module")
def site(cluster):
    """A site admin with one object of each kind, so that the lists have their buttons. Every URL is the registry's."""
    owner, member = Person(cluster, (*OWNER_SCOPES, "repo")), Person(cluster)
    url, org, signer = cluster.env["PACKHOUSE_URL"], "orgs/acme", new_signer()
    ok(cluster.admin("PUT", f"users/{owner.login}/site_admin"), 204)
    set_password(cluster, member.login, "correct horse battery")
    for name in "acme", "closed", "guests":
        cluster.new_organization(name, owner.login)
    enroll(cluster, "acme", member.login)
    for name, tag in [("acme/app", "v1"), ("acme/app", "v2"), ("acme/app", "v3"), ("acme/gone", "v1"),
                      ("closed/lib", "v1"), (f"{owner.login}/own", "v1")]:
        owner.registry().push_image(name, tag, [tag.encode()])
    package = f"{org}/packages/container/app"
    version, blocked, deleted = owner.get(f"{package}/versions")
    for path in f"{package}/versions/{deleted['id']}", f"{org}/packages/container/gone", "orgs/closed":
        owner.do("DELETE", path)
    ok(cluster.admin("POST", "admin/scanners", {"name": "first"}), 201)
    issuer = ok(cluster.admin("POST", "admin/issuers", {"issuer": url, "audience": "jobs", "algorithms": ["ES256"]}))
    ok(cluster.admin("PUT", f"admin/issuers/{issuer.json()['id']}/sign-in", {"client_id": "web", "renewal": False}))
    ok(cluster.admin("PUT", f"{org}/sso", {"issuer": url}))
    for method, path, body in [
        ("POST", f"{org}/repos", {"name": "shop"}),
        ("POST", "user/repos", {"name": "shop"}),
        ("POST", f"{org}/teams", {"name": "Back End", "privacy": "closed"}),
        ("PUT", f"{org}/teams/back-end/memberships/{member.login}", {"role": "member"}),
        ("POST", f"{org}/robots", {"name": "ci"}),
        ("POST", f"{org}/robots/ci/tokens", {"note": "ci", "scopes": ["read:packages"]}),
        ("POST", f"{org}/package-roles", {"robot": "acme+ci", "role": "read", "pattern": "app"}),
        ("POST", f"{org}/hooks", {"active": False, "config": {"url": url}}),
        ("POST", f"{org}/remotes", {"mode": "push", "url": url.replace("http:", "https:"), "active": False}),
        ("PUT", f"{org}/signers/release", signer),
        ("PUT", f"{org}/policy", {"mode": "audit", "vulnerabilities": {"severity": "high"}}),
        ("PUT", f"{org}/policy/blocks/{blocked['name']}", {"reason": "test"}),
        ("PUT", f"{org}/retention", {"rules": [{"name": "old", "tags": ["pr-*"], "keep": {"newest": 5}}]}),
        ("PUT", f"{package}/access/teams/back-end", {"role": "read"}),
        ("PUT", f"{package}/repository", {"repository": "acme/shop"}),
    ]:
        owner.do(method, path, body)
    ok(cluster.admin("PATCH", "admin/sign-in-policy", {"owner_invitations": True}), 200)
    invitation = ok(owner.ask("POST", "orgs/guests/invitations", {}), 201).json()["invitation_url"]
    setup = ok(cluster.admin("POST", f"admin/users/{member.login}/password-setup"), 201).json()["setup_token"]
    secrets = {"/join": "#" + invitation.split("#")[1], "/setup": f"#{setup}"}
    names = {"org": "acme", "name": "app", "id": version["id"], "repo": "shop", "team_slug": "back-end"}
    # A page with another parameter fails here, until it gets an object above.
    pages = [pattern.format(**names) + secrets.get(pattern, "") for pattern in page_patterns()]
    return owner, pages, {"member": member.login, "key": signer["public_key"], "digest": version["name"]}


@pytest.mark.parametrize("part", ["sample", pytest.param("all", marks=pytest.mark.large)])
@pytest.mark.parametrize("locale", ["en-GB", "zh-CN"])
def test_forms_report_every_failure(site, web_program, locale, part):
    owner, pages, values = site
    if part == "sample":
        pages = random.Random(f"{SEED} {locale}").sample(pages, SAMPLE // 2)
    web_program("forms", owner, pages=pages, values=values, locale=locale, seed=SEED, everything=part == "all")


def test_tokens_signers_exceptions_and_filters_explain_their_errors(site, web_program):
    owner, _, values = site
    web_program("form_errors", owner, **values)
