"""The polling helper that all tests use."""

import pytest

from harness.run import wait_for

SHARES_CLUSTER = True


def test_wait_for_returns_the_first_true_value():
    values = iter([0, None, "ready", "later"])
    assert wait_for("not ready", lambda: next(values)) == "ready"


def test_wait_for_reports_the_last_values_it_saw():
    def replicas():
        return 2

    def metrics():
        return {"unrelated": 1, "chunks": 7}

    with pytest.raises(AssertionError) as failure:
        wait_for("replicas are missing", lambda: replicas() == 3 or metrics()["chunks"] == 8, seconds=0.02)
    assert "replicas are missing; last seen: replicas() = 2; metrics() = {'chunks': 7}" in str(failure.value)
