"""Rules between two Packhouse registries, and rules whose gateway stops."""

import signal

import pytest

from harness.cluster import is_alive
from harness.registry import ok
from harness.rules import Rule, Side
from harness.run import wait_for
from harness.upstream import Remote

TAKES_LONG = True


@pytest.fixture(name="registries", scope="module")
def two_registries(start_cluster):
    both = [start_cluster(storage=1, workers=1, settings={
        "gateway.remote_networks": "127.0.0.1", "gateway.sparse_indexes": sparse}) for sparse in ("off", "on")]
    yield both
    for registry in both:
        registry.stop()


def connect(rule, other, **fields):
    """Points the rule at the organization of another rule."""
    rule.update(url=f"{other.cluster.url()}/{other.org}", username=other.owner.login, password=other.owner.token,
                share_private=False, **fields)
    rule.there = Side(other.owner.registry(), other.org)


def pushes(rule):
    return rule.cluster.query("SELECT count(*) FROM audit WHERE action IN ('manifest.push', 'tag.delete')")


def test_two_registries_push_to_each_other_without_a_loop(registries, upstream):
    west, east = (Rule(registry, upstream, "push", prune=True) for registry in registries)
    connect(west, east)
    connect(east, west)
    index = west.here.put_index("app", "v1")
    sbom = west.here.put_referrer("app", index)
    for tag in ("latest", "gone"):
        west.here.put_tag("app", tag, index)
    wait_for("east has all", lambda: east.here.tags("app") == {"v1", "latest", "gone"}
             and east.here.referrers("app", index) == [sbom.digest])
    east.run()
    newer = east.here.put_image("app", "latest")
    west.here.delete_tag("app", "gone")
    wait_for("each follows the other", lambda: west.here.digest("app", "latest") == newer.digest
             and east.here.tags("app") == {"v1", "latest"})
    before = [pushes(west), pushes(east)]
    for rule in (west, east, west):
        job = rule.run()["app"]
        assert (job["state"], job["conflicts"]) == ("done", [])
    assert [pushes(west), pushes(east)] == before


def test_push_rule_sends_nothing_to_a_repository_that_would_be_public(registries, upstream):
    west = Rule(registries[0], upstream, "push", interval=0)
    east = Rule(registries[1], upstream, "push", active=False)
    ok(east.owner.ask("PATCH", f"orgs/{east.org}", {"default_package_visibility": "public"}), 200)
    connect(west, east)
    image = west.here.put_image("app", "v1")
    assert "the target serves its repository without a login" in west.run()["app"]["message"]
    assert east.here.digest("app", image.digest) is None
    assert east.here.registry.blob("app", image.layer_digests[0]).status_code == 404
    ok(east.owner.ask("PUT", f"orgs/{east.org}/packages/container/app/visibility", {"visibility": "private"}), 200)
    assert west.run()["app"]["state"] == "done" and east.here.digest("app", "v1") == image.digest


def test_checks_of_a_rule_are_not_counted_as_use(registries, upstream):
    def checks(tag):
        return east.cluster.query("SELECT checks FROM download_tag_day d JOIN package p ON p.id = d.package_id "
                                  "WHERE p.name = 'checked' AND tag = %s AND checks > 0", tag)

    west, east = Rule(registries[0], upstream, "pull"), Rule(registries[1], upstream, "push", active=False)
    connect(west, east, tags=["v1"])
    for tag in ("v1", "used"):
        east.here.put_image("checked", tag)
    west.run()
    ok(east.owner.registry().call("HEAD", f"/v2/{east.org}/checked/manifests/used"), 200)
    wait_for("the client's request is not counted", lambda: checks("used"))
    assert west.here.tags("checked") == {"v1"} and not checks("v1")


def test_immutable_or_protected_tag_at_the_target_is_a_conflict(registries, upstream):
    west, east = Rule(registries[0], upstream, "push"), Rule(registries[1], upstream, "push", active=False)
    connect(west, east, replace=True, prune=True)
    first = west.here.put_image("app", "v1")
    west.here.put_image("app", "v2")
    west.run()
    ok(east.owner.ask("PUT", f"orgs/{east.org}/retention", {"fixed_tags": ["v*"]}), 200)
    west.here.put_image("app", "v1")
    west.here.delete_tag("app", "v2")
    job = west.run()["app"]
    assert (job["state"], job["conflicts"]) == ("done", ["v1", "v2"])
    assert east.here.digest("app", "v1") == first.digest
    ok(east.owner.ask("PUT", f"orgs/{east.org}/retention", {"fixed_tags": [], "protect": ["v2"]}), 200)
    job = west.run()["app"]
    assert (job["state"], job["conflicts"]) == ("done", ["v2"])


def test_pull_rule_reads_the_catalog_and_new_referrers(registries, upstream):
    west, east = Rule(registries[0], upstream, "pull"), Rule(registries[1], upstream, "push", active=False)
    connect(west, east)
    image = east.here.put_image("tools/app", "v1")
    assert west.run()["tools/app"]["copied_tags"] == 1
    sbom = east.here.put_referrer("tools/app", image)
    west.run()
    assert west.here.referrers("tools/app", image) == [sbom.digest]
    west.here.delete("tools/app", sbom)
    west.run()
    assert west.here.referrers("tools/app", image) == []
    west.run(again=True)
    assert west.here.referrers("tools/app", image) == [sbom.digest]


@pytest.mark.parametrize("mode", ["push", "pull"])
def test_late_referrers_and_revocations_reach_the_target(registries, upstream, mode):
    rule, other = Rule(registries[0], upstream, mode, interval=0), Rule(registries[1], upstream, "push", active=False)
    connect(rule, other, prune=True)
    source, target = (rule.here, rule.there) if mode == "push" else (rule.there, rule.here)
    index = source.put_index("app", "v1")
    sbom = source.put_referrer("app", index)
    rule.run()
    subjects = (index, index.children[0], sbom)
    late = [source.put_referrer("app", subject) for subject in subjects]
    rule.run()
    assert [target.digest("app", each.digest) for each in late] == [each.digest for each in late]

    foreign = target.put_referrer("app", index)
    target.put_tag("app", "pinned", late[0])
    for revoked in (*reversed(late), sbom):
        source.delete("app", revoked)
    if mode == "push":
        wait_for("no comparison is needed", lambda: not target.referrers("app", index.children[0]))
    assert f"the referrer {late[0].digest} was deleted at the source" in rule.run()["app"]["message"]
    assert [set(target.referrers("app", subject)) for subject in subjects] == [
        {foreign.digest, late[0].digest}, set(), set()]
    target.delete_tag("app", "pinned")
    rule.run()
    assert target.referrers("app", index) == [foreign.digest]


def test_incomplete_index_is_pulled_only_with_sparse_indexes(registries, upstream):
    strict, sparse = (Rule(registry, upstream, "pull", path="acme", interval=0) for registry in registries)
    index = strict.there.put_index("app", "v1")
    upstream.fault(f"/manifests/{index.children[0].digest}", status=404)
    assert "gateway.sparse_indexes" in strict.run()["app"]["message"]
    assert sparse.run()["app"]["message"] is None
    assert (strict.here.digest("app", "v1"), sparse.here.digest("app", "v1")) == (None, index.digest)
    assert sparse.here.pull("app", index.children[1].digest)[1] == index.children[1].layers


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
def test_job_continues_after_its_gateway_stops(registries, upstream, number):
    """The gateway stops while the target sets the tag, so the rule cannot record that it did."""
    cluster = registries[0]
    rule = Rule(cluster, upstream, "push")
    with upstream.fault("/manifests/v1", "PUT", hang=True):
        first = rule.here.put_image("app", "v1")
        wait_for("the tag is being set", lambda: upstream.count("PUT", "/manifests/v1"))
        second = rule.here.put_image("app", "v1")
        prefix, command = cluster.command("gateway-1")
        pid = cluster.pid("gateway-1")
        cluster.kill("gateway-1", number)
        wait_for("the gateway has exited", lambda: not is_alive(pid))
    wait_for("the target has set the tag", lambda: rule.there.digest("app", "v1") == first.digest)
    leased = cluster.query("UPDATE remote_job SET due_at = now() WHERE lease IS NOT NULL AND remote_id = %s "
                           "RETURNING name", rule.id)  # shortens the wait for the end of the lease
    assert bool(leased) == (number == signal.SIGKILL)
    (cluster.dir / "run/gateway-1.pid").unlink(missing_ok=True)
    cluster.launch("gateway-1", prefix + command)
    wait_for("the rule continues", lambda: rule.there.digest("app", "v1") == second.digest)
    wait_for("the gateway is ready", lambda: cluster.is_ready("gateway-1"))


def test_jobs_pause_in_read_only_mode(registries, upstream):
    cluster = registries[0]
    rule = Rule(cluster, upstream, "pull", interval=0)
    rule.there.put_image("app", "v1")
    with upstream.fault("/tags/list", hang=True):
        rule.start(packages=["app"])
        wait_for("the job runs", lambda: upstream.count(pattern="/tags/list"))
        cluster.query("UPDATE registry_mode SET read_only = true RETURNING one")
        wait_for("the job is released", lambda: rule.packages()["app"]["state"] == "waiting")
    assert not cluster.query("SELECT * FROM remote_job_claim('{}')")
    cluster.query("UPDATE registry_mode SET read_only = false RETURNING one")
    wait_for("the job continues", lambda: rule.here.tags("app") == {"v1"})


def test_cache_completes_an_image_of_which_one_layer_was_pulled(registries, upstream):
    cache = Remote(registries[0], upstream, "cache")
    image = upstream.put_image("app", "v1", [1000] * 6)
    client = cache.owner.registry()
    ok(client.manifest(f"{cache.org}/app", "v1"), 200)
    ok(client.call("GET", f"/v2/{cache.org}/app/blobs/{image.layer_digests[0]}"), 200)
    wait_for("the job has ended", lambda: upstream.count("GET", "/blobs/") == 7 and not cache.status()["waiting"])
    upstream.stop()
    assert client.pull_image(f"{cache.org}/app", image.digest) == (image.manifest, image.layers)


@pytest.mark.slow
@pytest.mark.large
def test_tags_of_a_pull_rule_are_limited(registries, upstream):
    rule = Rule(registries[0], upstream, "pull", interval=0)
    rule.there.put_image("app", "v1")
    rule.cluster.query("INSERT INTO rule_tag (remote_id, name, reference) "
                       "SELECT %s, 'other', n FROM generate_series(1000001, 1999999) n", rule.id)
    assert rule.run()["app"]["message"] is None
    rule.there.put_image("app", "v2")
    assert "more than 1,000,000 tags" in rule.run()["app"]["message"]
    assert rule.here.tags("app") == {"v1"}
