"""deploy/docs/monitoring.md documents every metric, and none that does not exist."""

import re

METRICS, METRICS_PAGE = "proto/base/metrics_table.h", "deploy/docs/monitoring.md"
METRIC_NAME = r"packhouse_(?:process|gateway|storage|keeper)_\w+"


def check(tree):
    told = set(re.findall(METRIC_NAME, tree.text(METRICS_PAGE)))
    known = set(re.findall(rf'"({METRIC_NAME})"', tree.text(METRICS)))
    for name in sorted(known - told):
        yield METRICS_PAGE, 1, f"does not tell the metric {name}: say what it means, and what to do about it"
    # a histogram has a sum, a count and buckets
    for name in sorted({re.sub("_(sum|count|bucket)$", "", name) for name in told} - known):
        yield METRICS_PAGE, 1, f"there is no metric {name}: {METRICS} lists all"
