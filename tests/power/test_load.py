"""Power cuts during pushes, pulls and deletions lose nothing that was acknowledged."""

import pytest

from harness.load import Load
from harness.power import cut_power
from harness.registry import ok


@pytest.mark.parametrize("kind, daemons, cuts", [
    ("xfs", 1, 1), pytest.param("xfs", 3, 3, marks=pytest.mark.large),
    pytest.param("ext4", 3, 3, marks=pytest.mark.large)])
def test_acknowledged_changes_survive(host, daemons, cuts):
    host.create("--storage", daemons, "--keys")
    loads = []
    for seed in range(cuts):
        revoked = host.new_user()
        with Load(host.new_user(), clients=3, seed=seed, breaks=True) as load:
            load.await_more(pushed=10)
            ok(host.admin("PUT", f"users/{revoked.login}/suspended"), 204)
            cut_power(host.system, commit_journal=seed % 2 == 1)
        loads.append(load)
        host.boot()
        for load in loads:
            load.pull_everything()
        assert host.query("SELECT suspended_at IS NOT NULL FROM account WHERE login = %s", revoked.login) == [(True,)]
