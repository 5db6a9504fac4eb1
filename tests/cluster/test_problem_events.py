"""Problems reach webhooks, and operators can dismiss them. tests/db/test_problem_events.c has the rules."""

import json

import pytest

from cluster.test_hooks import Receiver
from harness.client import new_shell  # noqa: F401
from harness.people import Person, invalid, refused
from harness.problems import read_status
from harness.registry import ok
from harness.run import wait_for

pytestmark = pytest.mark.slow


@pytest.fixture(name="cluster", scope="module")
def own_cluster(start_cluster):
    cluster = start_cluster(production=False, storage=1, gateways=1, workers=1,
                            settings={"keeper.hook_networks": "127.0.0.1"})
    cluster.query("SELECT backup_record(false, false, now() - interval '9 days'), backup_record_layers(false)")
    user = cluster.new_user()
    user.registry().push_image(f"{user.login}/app", "1", [b"layer"])
    yield cluster
    cluster.stop()


def subscription(receiver, **config):
    return {"events": ["problem"], "config": {"url": receiver.url, "content_type": "json", **config}}


def test_events_are_delivered_in_read_only_mode(cluster):
    site, tenant, owner = Receiver(), Receiver(), Person(cluster)
    cluster.new_organization("acme", owner.login)
    owner.registry().push_image("acme/app", "1", [b"layer"])
    invalid(owner.ask("POST", "orgs/acme/packages/container/app/hooks", subscription(tenant)), "events", "invalid")
    invalid(owner.ask("POST", "orgs/acme/hooks", subscription(tenant, format="harbor")), "events", "invalid")
    hook = owner.do("POST", "orgs/acme/hooks", {**subscription(tenant), "events": ["*", "problem"]})
    assert owner.do("PATCH", f"orgs/acme/hooks/{hook['id']}", {"remove_events": ["problem"]})["events"] == ["*"]
    owner.do("POST", "orgs/acme/hooks", subscription(tenant))
    ok(cluster.admin("POST", "admin/hooks", subscription(site)), 201)
    owner.do("POST", "orgs/acme/robots", {"name": "ci"})
    owner.do("POST", "orgs/acme/robots/ci/tokens", {"note": "deploy", "scopes": ["read:packages"]})
    cluster.query("UPDATE token SET expires_at = now() + interval '1 day', last_used_at = now() "
                  "WHERE note = 'deploy' OR account_id = %s", owner.get("user")["id"])
    ok(cluster.admin("POST", "manage/v1/read-only", {"enabled": True}), 200)

    def events(receiver):
        cluster.query("UPDATE problem_object SET since = 'epoch' WHERE code IN ('backup_old', 'token_expiring')")
        return [json.loads(body) for headers, body in receiver.got if headers["X-GitHub-Event"] == "problem"]

    wait_for("an event is missing", lambda: events(site) and events(tenant))
    assert events(site)[0] == {"action": "opened", "problem": {
        "code": "backup_old", "severity": "warning", "details": ["the last backup is 9 days old"],
        "summary": "No complete backup was recorded in the last two days",
        "html_url": f"{cluster.url()}/admin"}}
    [event] = events(tenant)
    [detail] = event["problem"]["details"]
    assert event["organization"]["login"] == "acme" and "(deploy) of acme+ci expires" in detail


def test_dismissal_applies_to_status_and_the_metric(cluster, packhouse):
    def wait_for_metric(value):
        name = 'packhouse_keeper_problems{code="backup_old",severity="warning"}'
        wait_for(f"the metric is not {value}", lambda: cluster.metrics("metadb")[name] == value)

    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    wait_for_metric(1)
    refused(cluster.admin("POST", "manage/v1/problems/no_such_code/dismiss"), 404, "no problem with this code")
    packhouse("problem", "dismiss", "backup_old")
    assert "dismissed: No complete backup" in packhouse("status") and read_status(cluster.dir)["well"]
    wait_for_metric(0)
    packhouse("problem", "undismiss", "backup_old")
    assert not read_status(cluster.dir)["well"]
    assert cluster.query("SELECT action FROM audit WHERE detail ->> 'code' = 'backup_old' ORDER BY id") == [
        ("registry.problem_dismiss",), ("registry.problem_undismiss",)]
