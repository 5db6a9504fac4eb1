"""A pull rule with a million tags."""

from harness.rules import Rule

SHARES_CLUSTER = "small"
TAKES_LONG = True


def test_tags_of_a_pull_rule_are_limited(cluster, upstream):
    rule = Rule(cluster, upstream, "pull", interval=0)
    rule.there.put_image("app", "v1")
    cluster.query("INSERT INTO rule_tag (remote_id, name, reference) "
                  "SELECT %s, 'other', n FROM generate_series(1000001, 1999999) n", rule.id)
    assert rule.run()["app"]["message"] is None
    rule.there.put_image("app", "v2")
    assert "more than 1,000,000 tags" in rule.run()["app"]["message"]
    assert rule.here.tags("app") == {"v1"}
