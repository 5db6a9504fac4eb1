"""What `packhouse apply` checks and shows before its first change."""

import contextlib
import re

import pytest

from harness.client import push
from harness.mock import body_of, send
from harness.registry import ok
from test_apply import EVERYTHING, SECRETS, Proxy, new_client, own_cluster  # noqa: F401 (fixtures)

STATE = "SELECT (SELECT count(*) FROM managed_object), (SELECT count(*) FROM token), (SELECT max(id) FROM audit)"
CHECK = ("--dry-run", "--skip-secrets")


@pytest.mark.parametrize("text, message", [
    ("retention: {rules: [{name: a, untagged: true, keep: {pushed_within: 1 month}}]}", "pushed_within"),
    ("webhooks: [{config: {url: example.org/hook}}]", "url"),
    ("teams: {a: {}, b: {parent_team_slug: a, members: [first]}}", "secret"),
    ("robots: {r: {tokens: {a: {scopes: [read:packages], file: t, expires_at: 2127-06-01}}}}", "expires_at"),
    ("signers: {a: {type: key, public_key: cosign.pub}}", "public_key"),
    ("policy: {mode: enforce, vulnerabilities: {severity: high}}", "scanner"),
    ("repositories: {a: &a {source_url: 'https://example.org/a/a'}, b: *a}", "source_url"),
    ("cache: {url: example.org, username: me}", "password"),
    ("max_sign_in_age: 7d", "max_sign_in_age"),
    ("\n  site-admin: {owners: [first], robots: {a, b}}", "login"),
    ("\nsuspended_users: [site-admin]", "suspend")])
def test_a_rejected_value_changes_nothing(cluster, client, text, message):
    text = "users: {first: {}}\norganizations:\n  bad:\n    owners: [site-admin]\n    " + text
    before = cluster.query(STATE)
    for words in (["--dry-run"], []):
        error, summary = client.error(text, *words).splitlines()
        assert error.startswith(f"(standard input):{len(text.splitlines())}: ") and message in error
        assert "nothing was changed" in summary
    assert cluster.query(STATE) == before


def test_a_read_only_token_checks_a_file_without_secrets(cluster, client):
    site = {"PACKHOUSE_TOKEN": cluster.new_token("site-admin", ["read:site_config"]), **dict.fromkeys(SECRETS, "")}
    assert "read-only" in client.error(EVERYTHING, **site)
    assert "needs --dry-run" in client.error(EVERYTHING, "--skip-secrets")
    assert client.apply(EVERYTHING, *CHECK, status=2, **site) == client.apply(EVERYTHING)
    ada = cluster.new_user()
    ok(cluster.admin("PUT", f"orgs/acme/memberships/{ada.login}", {"role": "admin"}), 200)
    push(ada, "acme/web", "1")
    client.apply("organizations: {acme: {packages: {web: {repository: App, actions_access: {App: read}}}}}")
    own = {"PACKHOUSE_TOKEN": cluster.new_token(ada.login, ["read:config"])}

    before = cluster.query(STATE)
    plan = client("apply", "-", *CHECK, text=EVERYTHING, **site)
    assert "unchecked organizations/hub/cache (the secret password was skipped)" in plan and "0 changes" in plan
    assert client("export", "--packages", **site) == client("export", "--packages")
    text = client("export", "acme", "--packages", **own)
    assert "repository: app" in text and "0 changes" in client("apply", "-", *CHECK, text=text, **own)
    text = re.sub("(?i)app: read", "app: write", text.replace("newest: 5", "newest: 4"))
    assert "2 changes" in client("apply", "-", *CHECK, text=text, status=2, **own)
    assert cluster.query(STATE) == before


def test_the_plan_shows_changed_paths_and_incomplete_previews(cluster, client, user):
    rules = ", ".join(f"{{name: rule{n}, tags: ['{n}-*'], keep: {{pushed_within: {n}0d}}}}" for n in range(1, 5))
    text = f"organizations:\n plan:\n  owners: [site-admin, {user.login}]\n  retention: {{rules: [{rules}]}}\n"
    client.apply(text, "--name", "plan")
    push(user, "plan/app", "1")
    text = text.replace("40d", "4d")
    assert client("apply", "-", "--dry-run", "--name", "plan", text=text, status=2).splitlines()[1:-1] == [
        '    rules[3].keep.pushed_within: "40d" -> "4d"']
    text += "  packages: {app: {retention: {rules: [{name: all, tags: ['*'], keep: {newest: 0}}]}}, later: {}}"
    plan = client("apply", "-", "--dry-run", "--name", "plan", text=text, status=2)
    assert "unchecked organizations/plan/packages/app/retention (the list of images may be incomplete" in plan
    assert "unchecked organizations/plan/packages/later" in plan and "3 unchecked" in plan


def test_apply_stops_if_the_gateway_cannot_try_the_changes(cluster, client):
    class OlderGateway(Proxy):
        def answer(self, request):
            if request.path.endswith("/dry-runs"):
                body_of(request)
                send(request, 404, {})
            else:
                super().answer(request)

    with contextlib.closing(OlderGateway(cluster)) as proxy:
        proxy.last, proxy.is_busy = -1, False
        words, options = ("apply", "-", "--name", "old"), {"text": "users: {old}", "PACKHOUSE_URL": proxy.url}
        assert "add --allow-unchecked" in client(*words, status=1, **options)
        plan = client(*words, "--dry-run", "--allow-unchecked", status=2, **options)
        assert cluster.admin("GET", "users/old").status_code == 404
        client(*words, "--allow-unchecked", warning="could not be validated", **options)
    assert cluster.admin("GET", "users/old").status_code == 200
    client(*words, "--require-validation", text="users: {old: {email: old@example.org}}")
    assert "unchecked users/old (not validated: the registry is older" in plan
