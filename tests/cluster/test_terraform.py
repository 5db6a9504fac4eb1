"""Terraform's GitHub provider finds what it has set, by the calls that it makes: otherwise it sets it for ever, or
forgets it."""

import pytest
import requests

from harness.people import Person, invalid, refused
from harness.registry import ok

SHARES_CLUSTER = True

SCOPES = ("write:packages", "delete:packages", "admin:org", "user", "repo")


class Plan:
    """An organization that is kept by a program; it knows it by its number, too."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.owner, self.member = Person(cluster, SCOPES), Person(cluster, SCOPES)
        self.login = f"plan-{self.owner.login}"
        cluster.new_organization(self.login, self.owner.login)
        self.id = self.owner.get(f"orgs/{self.login}")["id"]
        ok(self.owner.ask("PUT", f"orgs/{self.login}/memberships/{self.member.login}", {"role": "member"}), 200)

    def has(self, path, fields):
        found = self.owner.get(path)
        assert {name: found[name] for name in fields} == fields
        return found


@pytest.fixture(scope="module")
def plan(cluster):
    return Plan(cluster)


def test_a_team_by_its_number(plan):
    fields = {"name": "Deep Sea", "description": "below", "privacy": "closed",
              "notification_setting": "notifications_disabled"}
    made = ok(plan.owner.ask("POST", f"orgs/{plan.login}/teams", fields), 201).json()
    place = f"organizations/{plan.id}/team/{made['id']}"
    assert plan.has(place, fields) == plan.owner.get(f"orgs/{plan.login}/teams/deep-sea")
    for one in plan.owner.get(f"{place}/members"):
        ok(plan.owner.ask("DELETE", f"orgs/{plan.login}/teams/deep-sea/memberships/{one['login']}"), 204)
    ok(plan.owner.ask("PUT", f"{place}/memberships/{plan.member.login}", {"role": "maintainer"}), 200)
    plan.has(f"{place}/memberships/{plan.member.login}", {"role": "maintainer", "state": "active"})
    assert plan.owner.get(f"{place}/invitations") == []
    above = ok(plan.owner.ask("POST", f"orgs/{plan.login}/teams", {"name": "Above", "privacy": "closed"}), 201).json()
    wanted = {**fields, "name": "Shallow", "parent_team_id": above["id"]}
    changed = ok(plan.owner.ask("PATCH", place, wanted), 200).json()
    assert changed["slug"] == "shallow" and changed["parent"]["id"] == above["id"]
    assert [team["id"] for team in plan.owner.get(f"organizations/{plan.id}/team/{above['id']}/teams")] == [made["id"]]
    assert ok(plan.owner.ask("PATCH", place, {**fields, "parent_team_id": None}), 200).json()["parent"] is None
    repository = f"{place}/repos/{plan.login}/hold"
    ok(plan.owner.ask("POST", f"orgs/{plan.login}/repos", {"name": "hold"}), 201)
    ok(plan.owner.ask("PUT", repository, {"permission": "push"}), 204)
    answer = requests.get(f"{plan.cluster.url()}/api/v3/{repository}", timeout=60, headers={
        "Authorization": f"token {plan.owner.token}", "Accept": "application/vnd.github.v3.repository+json"})
    assert ok(answer, 200).json()["role_name"] == "write"
    assert [one["name"] for one in plan.owner.get(f"{place}/repos")] == ["hold"]
    ok(plan.owner.ask("DELETE", repository), 204)
    refused(Person(plan.cluster, SCOPES).ask("GET", place), 404)
    ok(plan.owner.ask("DELETE", place), 204)
    refused(plan.owner.ask("GET", place), 404)


def test_numbers_of_one_organization_are_none_of_another(plan):
    other = Plan(plan.cluster)
    team = ok(plan.owner.ask("POST", f"orgs/{plan.login}/teams", {"name": "Own"}), 201).json()
    refused(other.owner.ask("GET", f"organizations/{other.id}/team/{team['id']}"), 404)
    refused(other.owner.ask("DELETE", f"organizations/{other.id}/team/{team['id']}"), 404)
    refused(other.owner.ask("GET", f"organizations/{plan.id}/team/{team['id']}"), 404)
    for number in ("0", "x", plan.owner.get("user")["id"], "9" * 30):
        refused(plan.owner.ask("GET", f"organizations/{number}/team/{team['id']}"), 404)
        refused(plan.owner.ask("GET", f"organizations/{number}"), 404)
    assert plan.owner.get(f"organizations/{plan.id}")["login"] == plan.login


def test_a_repository(plan):
    fields = {"name": "site", "description": "all", "homepage": "", "visibility": "private", "has_downloads": True,
              "has_issues": True, "has_discussions": False, "has_projects": True, "has_wiki": True,
              "is_template": False, "allow_merge_commit": True, "allow_squash_merge": True,
              "allow_rebase_merge": False, "allow_auto_merge": False, "delete_branch_on_merge": True,
              "auto_init": True, "license_template": "mit", "gitignore_template": "C", "archived": False,
              "allow_update_branch": False, "merge_commit_title": "MERGE_MESSAGE",
              "merge_commit_message": "PR_TITLE", "squash_merge_commit_title": "COMMIT_OR_PR_TITLE",
              "squash_merge_commit_message": "COMMIT_MESSAGES", "web_commit_signoff_required": False}
    place = f"repos/{plan.login}/site"
    ok(plan.owner.ask("POST", f"orgs/{plan.login}/repos", fields), 201)
    ok(plan.owner.ask("PATCH", place, {**fields, "visibility": "public", "topics": []}), 200)
    found = {name: value for name, value in fields.items() if name not in (
        "auto_init", "license_template", "gitignore_template", "homepage")}
    plan.has(place, {**found, "visibility": "public", "private": False, "default_branch": "main"})
    [listed] = [one for one in plan.owner.get(f"orgs/{plan.login}/repos") if one["name"] == "site"]
    assert listed["has_wiki"] is True
    ok(plan.owner.ask("PATCH", place, {"has_wiki": False}), 200)
    plan.has(place, {**found, "visibility": "public", "has_wiki": False})
    assert ok(plan.owner.ask("PUT", f"{place}/topics", {"names": ["web", "c"]}), 200).json() == {"names": ["web", "c"]}
    plan.has(place, {"topics": ["web", "c"]})
    assert plan.owner.get(f"{place}/topics") == {"names": ["web", "c"]}
    invalid(plan.owner.ask("PATCH", place, {"has_wiki": "maybe"}), "has_wiki", "invalid")


def test_who_has_a_role_on_a_repository(plan):
    ok(plan.owner.ask("POST", f"orgs/{plan.login}/repos", {"name": "shared"}), 201)
    ok(plan.owner.ask("POST", f"orgs/{plan.login}/teams", {"name": "Crew", "privacy": "closed"}), 201)
    place = f"repos/{plan.login}/shared"
    ok(plan.owner.ask("PUT", f"{place}/collaborators/{plan.member.login}", {"permission": "push"}), 204)
    crew = f"orgs/{plan.login}/teams/crew/repos/{plan.login}/shared"
    ok(plan.owner.ask("PUT", crew, {"permission": "maintain"}), 204)
    direct = plan.owner.get(f"{place}/collaborators?affiliation=direct&per_page=100")
    assert {one["login"]: one["role_name"] for one in direct}[plan.member.login] == "write"
    [team] = plan.owner.get(f"{place}/teams")
    assert (team["slug"], team["permission"], team["access_source"]) == ("crew", "maintain", "direct")
    for path in (f"{place}/invitations", "user/repository_invitations", f"orgs/{plan.login}/invitations"):
        assert plan.owner.get(path) == []
    for method, path in (("PATCH", f"{place}/invitations/1"), ("DELETE", f"{place}/invitations/1"),
                         ("PATCH", "user/repository_invitations/1"), ("DELETE", "user/repository_invitations/1")):
        refused(plan.owner.ask(method, path), 404)


def test_settings_of_an_organization(plan):
    fields = {"billing_email": "bills@example.org", "company": "Plan", "blog": "https://plan.example",
              "location": "here", "twitter_username": "plan", "has_organization_projects": True,
              "has_repository_projects": True,
              "default_repository_permission": "read", "members_can_create_pages": True,
              "members_can_fork_private_repositories": False, "web_commit_signoff_required": True,
              "dependabot_alerts_enabled_for_new_repositories": True, "members_can_create_repositories": True}
    place = f"orgs/{plan.login}"
    changed = ok(plan.owner.ask("PATCH", place, fields), 200).json()
    assert {name: changed[name] for name in fields} == fields
    plan.has(place, fields)
    stranger = Person(plan.cluster, SCOPES).get(place)
    assert stranger["blog"] == "https://plan.example" and "billing_email" not in stranger


def test_who_makes_repositories(plan):
    """Of what an organization says of its members these rules are kept, not only remembered."""
    place, own = f"orgs/{plan.login}", {"name": f"own-{plan.member.login}"}
    ok(plan.owner.ask("PATCH", place, {"members_can_create_public_repositories": False}), 200)
    refused(plan.member.ask("POST", f"{place}/repos", {**own, "private": False}), 403, "only owners may create")
    ok(plan.member.ask("POST", f"{place}/repos", own), 201)
    refused(plan.member.ask("PATCH", f"repos/{plan.login}/{own['name']}", {"private": False}), 403)
    ok(plan.owner.ask("PATCH", f"repos/{plan.login}/{own['name']}", {"private": False}), 200)
    ok(plan.owner.ask("PATCH", place, {"members_can_create_repositories": False}), 200)
    refused(plan.member.ask("POST", f"{place}/repos", {"name": "none"}), 403)
    ok(plan.member.ask("POST", "user/repos", {"name": "mine"}), 201)
    refused(plan.member.ask("POST", f"repos/{plan.member.login}/mine/transfer", {"new_owner": plan.login}), 403)
    ok(plan.owner.ask("POST", f"{place}/repos", {"name": "by-owner", "private": False}), 201)


def test_a_membership_is_accepted(plan):
    place = f"user/memberships/orgs/{plan.login}"
    assert ok(plan.member.ask("PATCH", place, {"state": "active"}), 200).json() == plan.member.get(place)
    invalid(plan.member.ask("PATCH", place, {"state": "pending"}), "state", "invalid")
    refused(Person(plan.cluster, SCOPES).ask("PATCH", place, {"state": "active"}), 404)


def test_a_team_gets_its_repositories_and_parent_by_name(plan):
    place = f"orgs/{plan.login}/teams"
    for name in ("one", "two"):
        ok(plan.owner.ask("POST", f"orgs/{plan.login}/repos", {"name": name}), 201)
    ok(plan.owner.ask("POST", place, {"name": "Root", "privacy": "closed"}), 201)
    names = [f"{plan.login}/one", f"{plan.login}/two"]
    made = ok(plan.owner.ask("POST", place, {"name": "Leaf", "parent_team_slug": "root", "repo_names": names,
                                             "permission": "push"}), 201).json()
    assert made["parent"]["slug"] == "root" and made["repos_count"] == 2
    assert {one["role_name"] for one in plan.owner.get(f"{place}/leaf/repos")} == {"write"}
    for field, value in (("repo_names", ["one"]), ("repo_names", [f"{plan.login}/nowhere"]),
                         ("parent_team_slug", "nowhere"), ("repo_names", names * 51)):
        answer = plan.owner.ask("POST", place, {"name": "Never", field: value})
        invalid(answer, field, "too_long" if len(value) > 100 else "invalid")
    refused(plan.owner.ask("GET", f"{place}/never"), 404)
    invalid(plan.member.ask("POST", place, {"name": "Never", "repo_names": names}), "repo_names", "invalid")


def test_an_address_is_one_persons(plan):
    first, second = f"{plan.login}@Example.org", f"other-{plan.login}"
    made = plan.cluster.admin("POST", "admin/users", {"login": second, "email": first, "suspended": True})
    assert ok(made, 201).json()["suspended_at"] is not None
    again = plan.cluster.admin("POST", "admin/users", {"login": f"{second}-2", "email": first.lower()})
    invalid(again, "email", "already_exists")
    invalid(plan.member.ask("PATCH", "user", {"email": first.upper()}), "email", "already_exists")
    changed = ok(plan.member.ask("PATCH", "user", {"email": f"new-{first}", "blog": "x", "hireable": True}), 200).json()
    assert (changed["blog"], changed["hireable"], changed["email"]) == ("x", True, f"new-{first}")
    ok(plan.member.ask("PATCH", "user", {"email": f"new-{first}"}), 200)
    # With a login that is none nothing is changed.
    wrong = plan.cluster.admin("PATCH", f"admin/users/{second}", {"login": "-", "email": f"third-{first}"})
    invalid(wrong, "login", "invalid")
    assert plan.cluster.query("SELECT email FROM account WHERE login = %s", second) == [(first,)]
