"""The storage report of the REST API, while the cluster map changes."""

import contextlib
from concurrent.futures import ThreadPoolExecutor

from harness.registry import ok
from harness.run import wait_for
from harness.whole import number


def test_the_map_is_replaced_while_the_report_waits_for_the_database(start_cluster):
    cluster = start_cluster(storage=1, workers=1)
    cluster.kill("metadb")  # it writes to storage_day too
    epoch = number(cluster, "SELECT max(epoch) FROM cluster_map")
    with ThreadPoolExecutor(1) as pool:
        with contextlib.closing(cluster.database()) as holder, holder.cursor() as cursor:
            cursor.execute("SET idle_in_transaction_session_timeout = 0; BEGIN; LOCK TABLE storage_day")
            report = pool.submit(cluster.admin, "GET", "manage/v1/storage?include=days")
            wait_for("the request does not wait", lambda: number(
                cluster, "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'"
                " AND query LIKE 'SELECT to_char(day%%'"))
            cluster.query("INSERT INTO cluster_map (epoch, replicas, parts, reason) SELECT epoch + 1, replicas, parts,"
                          " 'test' FROM cluster_map WHERE epoch = %s", epoch)
            wait_for("the gateway does not read the map", lambda: f"epoch={epoch + 1} " in cluster.log("gateway-1"))
        assert ok(report.result(), 200).json()["epoch"] == epoch
    cluster.stop()
