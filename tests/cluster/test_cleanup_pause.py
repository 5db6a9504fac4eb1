"""The problems and the pause of cleanup with a real standby. tests/db/test_problems.c checks how long pauses last.

The tests run in order.
"""

import re
import signal
import time

import pytest

from harness.cluster import ROOT, free_ports, is_alive
from harness.problems import list_problems, run_status, wait_for_no_problem, wait_for_problem
from harness.registry import ok
from harness.retention import make_older, run_rules
from harness.run import Failed, run, wait_for
from harness.standbys import first_server, wait_for_replay

RULES = {"rules": [{"name": "used", "tags": ["v*"], "keep": {"pulled_within": "7d"}}]}


@pytest.fixture(name="cluster", scope="module")
def start_with_standby(start_cluster, start_store):
    """gateway-2 belongs to a second site."""
    cluster = start_cluster(storage=1, gateways=2, workers=1, settings=start_store().settings("primary"))
    cluster.standby = first_server(cluster).standby(free_ports(1))
    url = cluster.env["PACKHOUSE_DATABASE_URL"].replace(f":{cluster.ports()['postgres']}/", f":{cluster.standby.port}/")
    for path in cluster.config_files():
        with path.open("a", encoding="utf-8") as config:
            config.write(f"database.standby_url = {url}\n")
    cluster.restart("gateway-1")
    cluster.restart("gateway-2", flags=["--site.name=frankfurt", f"--site.primary_url={cluster.url()}"],
                    reconnect=False)
    yield cluster
    if cluster.standby.runs():
        cluster.standby.control("stop", "--mode=immediate")
    cluster.stop()


def push_old_images(cluster):
    """Returns a user whose package `app` has three old images."""
    user = cluster.new_user()
    for tag in ("v1", "v2", "latest"):
        user.registry().push_image(f"{user.login}/app", tag, [tag.encode()])
    make_older(cluster, user.login, 9)
    wait_for_replay(cluster, cluster.standby)
    return user


def test_an_image_pulled_only_at_the_second_site_is_kept(cluster):
    user = push_old_images(cluster)
    name = f"{user.login}/app"
    ok(user.registry(2).manifest(name, "v1"), 200)
    wait_for("the pull is not counted", lambda: cluster.query("SELECT FROM download_version"))
    ok(user.registry().call("PUT", "/api/v3/user/retention", json=RULES), 200)
    run_rules(cluster, lambda: "v2" not in user.registry().tags(name))
    assert user.registry().tags(name) == ["latest", "v1"]
    wait_for("the site reports no lag", lambda: [
        site["name"] for site in cluster.admin("GET", "admin/sites").json()["sites"]
        if site["lag_seconds"] is not None and not site["silent"]] == ["frankfurt"])

    pid = cluster.pid("gateway-2")
    cluster.kill("gateway-2", signal.SIGTERM)
    wait_for("the gateway does not exit", lambda: not is_alive(pid))
    assert cluster.query("SELECT FROM pull_reporter WHERE site = 'frankfurt' AND reported_at IS NOT NULL") == []


def test_cleanup_is_paused_when_the_primary_returns(cluster):
    """The only gateway serves a pull from the standby, and is killed before it can store the count."""
    ok(cluster.admin("DELETE", "admin/sites/frankfurt"), 204)
    user, primary = push_old_images(cluster), first_server(cluster)
    name = f"{user.login}/app"
    commands = {process: sum(cluster.command(process), []) for process in ("postgres", "gateway-1")}
    assert "standby" in [one["kind"] for one in cluster.admin("GET", "manage/v1/status").json()["processes"]]
    pid = primary.pid()
    primary.control("stop", "--mode=fast")
    wait_for("the primary still runs", lambda: not is_alive(pid))
    pulled_at = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(round(time.time())))  # the API rounds `until`
    ok(user.registry().manifest(name, "v1"), 200)
    listed = ok(cluster.admin("GET", "manage/v1/problems"), 200).json()
    assert listed["stale"] and [problem["code"] for problem in listed["problems"]] == ["database_fallback"]
    assert "seconds behind" in listed["problems"][0]["details"][0]
    assert "only public" not in run_status(cluster.dir)["database_fallback"]["what"]
    for path in cluster.config_files():
        with path.open("a", encoding="utf-8") as config:
            config.write("database.standby_max_lag = 1s\n")
    with pytest.raises(Failed) as failure:
        run(ROOT / "deploy/packhouse", "--dir", cluster.dir, "status")
    for pattern in (r"gateway-1 +fallback", r"only public packages are served.*standby_max_lag is 1 seconds",
                    "Promote the standby.*raise that limit"):
        assert re.search(pattern, failure.value.output), failure.value.output
    with pytest.raises(Failed, match="unreachable; the standby is [0-9]+ seconds behind[^,]"):  # the limit may differ
        run("env", "PACKHOUSE_DEPLOYMENT=kubernetes/a/b", cluster.dir / "bin/packhouse-metadb", "status",
            f"--config={cluster.dir}/packhouse.conf", "--database.command_connect_timeout=3s")
    with pytest.raises(Failed, match="nodes: the primary database is unavailable; start it") as failure:
        cluster.metadb("nodes", "--database.command_connect_timeout=1s")
    assert "level=warn" not in failure.value.output

    cluster.kill("gateway-1")
    (cluster.dir / "run/gateway-1.pid").unlink()
    cluster.launch("postgres", commands["postgres"])
    cluster.idle.clear()
    cluster.launch("gateway-1", commands["gateway-1"])
    wait_for("the gateway does not use the primary", lambda: cluster.is_ready("gateway-1") and user.registry().call(
        "PUT", "/api/v3/user/retention", json=RULES).status_code == 200)
    preview = ok(user.registry().call("POST", "/api/v3/user/retention/preview", json={"kept": True}), 200).json()
    assert [image["reason"] for image in preview["images"]] == ["no_rule", "paused", "paused"]
    assert preview["cleanup_pause"]["until"] > preview["at"]
    wait_for_problem(cluster, "cleanup_paused", "gateway-1/1 may have lost pull counts")
    assert list_problems(cluster)["cleanup_paused"]["count"] == 1
    wait_for("no keeper starts the pause", lambda: cluster.query("SELECT FROM pull_reporter WHERE missed_at <= now()"))

    def pull_records():
        page = ok(user.registry().call("GET", "/api/v3/user/pull-records?package=app"), 200).json()
        return page["until"], [gap["reason"] for gap in page["gaps"] if gap["from"] <= pulled_at <= gap["to"]]

    until, gaps = pull_records()
    assert until <= pulled_at or gaps, "the list claims to cover the lost pull"
    cluster.query("SELECT pg_advisory_xact_lock(1885430650, -1); UPDATE pull_source SET reported_at = reported_at - "
                  "interval '1 minute' WHERE date_trunc('second', reported_at) <= %s; "
                  "SELECT pull_gaps_detect(s) FROM pull_state s", pulled_at)
    assert "gateway_lost" in pull_records()[1]


def test_a_faulty_standby_is_reported(cluster):
    cluster.standby.sql("SELECT pg_wal_replay_pause()")
    wait_for_problem(cluster, "standby_lagging", "gateway-1")
    assert "database_fallback" not in list_problems(cluster)
    cluster.standby.control("stop", "--mode=immediate")
    wait_for_problem(cluster, "standby_unusable", "gateway-1")
    wait_for_no_problem(cluster, "standby_lagging")
