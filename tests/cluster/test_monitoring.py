"""Monitoring interfaces: service discovery, JSON logs and trace IDs."""

import json
import os
import socket

import pytest
import requests

from harness.cluster import Cluster, free_ports
from harness.run import wait_for


@pytest.fixture(name="cluster", scope="module")
def monitored_cluster(request):
    made = Cluster(request.config.getoption("--build-dir"), storage=1, settings={"log.format": "json"})
    with socket.create_server(("127.0.0.1", made.port)):  # which the gateway is to have
        made.first += ["--monitor", f"127.0.0.1:{free_ports(67)}"]
    made.up()
    yield made
    made.down(purge=not getattr(request.session, "packhouse_failed", False))


def test_discovery_endpoint_lists_all_processes(cluster):
    answer = requests.get(cluster.env["PACKHOUSE_TARGETS_URL"], timeout=60)
    assert answer.headers["Content-Type"] == "application/json"
    found = {one["labels"]["process"]: one["targets"] for one in answer.json()}
    assert set(found) == {"metadb", "storage-1", "gateway-1"}
    # by these the chart's alerts and dashboard tell machines and processes apart
    assert {(one["labels"]["namespace"], one["labels"]["pod"]) for one in answer.json()} == {
        (os.uname().nodename, name) for name in found}
    for name, (address,) in found.items():
        kind = {"metadb": "keeper"}.get(name, name.partition("-")[0])
        assert f"packhouse_{kind}_" in requests.get(f"http://{address}/metrics", timeout=60).text


def rows_of(cluster):
    """The lines of all logs; one without its end is being written."""
    logs = [cluster.log(name) for name in ("gateway-1", "metadb", "storage-1")]
    return [json.loads(line) for log in logs for line in log.split("\n")[:-1]]


def test_log_lines_are_json_with_the_trace_id(cluster):
    trace, parent = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"
    answer = requests.get(f'{cluster.url()}/v2/"x"', headers={"traceparent": f"00-{trace}-{parent}-01"}, timeout=60)

    def is_its_line(row):
        return row.get("rq") == answer.headers["X-Request-Id"] and row["msg"] == "request"

    wait_for("it has no line", lambda: any(map(is_its_line, rows_of(cluster))))  # which is written after the response
    rows = rows_of(cluster)
    row, = filter(is_its_line, rows)
    assert (row["trace_id"], row["parent_id"], row["status"]) == (trace, parent, answer.status_code)
    assert isinstance(row["us"], int) and row["caller"] == "-" and "x" in row["path"]
    assert all(isinstance(row["ts"], str) for row in rows)
