"""An organization's cleanup is run, attributed and undone in a real browser."""

from harness.people import OWNER_SCOPES, Person
from harness.retention import RULE, push_old_builds

SHARES_CLUSTER = True


def test_cleanup_is_run_and_undone_in_a_browser(cluster, web_program):
    owner = Person(cluster, OWNER_SCOPES)
    org, packages = f"{owner.login}-org", ["api", "app", "tools/cli"]
    cluster.new_organization(org, owner.login)
    push_old_builds(cluster, owner, org, packages)
    owner.do("PUT", f"orgs/{org}/retention", {"rules": [RULE]})
    web_program("cleanup", owner, org=org)
    assert [len(owner.registry().tags(f"{org}/{name}")) for name in packages] == [3, 3, 3]
