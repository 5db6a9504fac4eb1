"""The chart's alerts and its dashboard: they ask for metrics that there are, and each alert comes when it should.

promtool plays the metrics of two hours; tests/runner/get_promtool fetches it.
"""

import json
import pathlib
import re
import subprocess

import pytest
import yaml

ROOT = pathlib.Path(__file__).resolve().parents[2]
CHART = ROOT / "deploy/chart"
PROMTOOL = ROOT / "build/promtool/usr/bin/promtool"
ALERTS = {rule["alert"]: rule for rule in yaml.safe_load((CHART / "alerts.yaml").read_text())["groups"][0]["rules"]}
METRIC = r"packhouse_[a-z0-9_]+"

# A registry that is well, a value a minute; a gateway without TLS.
WELL = {
    "packhouse_gateway_requests_running": "1x130",
    'packhouse_gateway_requests_total{class="2xx"}': "0+600x130",
    'packhouse_gateway_requests_total{class="5xx"}': "0x130",
    "packhouse_gateway_tls_certificate_end_seconds": "0x130",
    "packhouse_process_database_failures_total": "0x130",
    'packhouse_process_loop_lag_seconds_bucket{le="0.25"}': "0+300x130",
    'packhouse_process_loop_lag_seconds_bucket{le="+Inf"}': "0+300x130",
    "packhouse_keeper_epoch": "3x130",
    "packhouse_keeper_adopted": "1x130",
    "packhouse_keeper_nodes": "3x130",
    "packhouse_keeper_nodes_alive": "3x130",
    "packhouse_keeper_partitions_lacking": "0x130",
    "packhouse_keeper_moves_stuck": "0x130",
    "packhouse_keeper_out_held": "0x130",
    "packhouse_keeper_mode": "0x130",
    "packhouse_keeper_rollout_blocked": "0x130",
    "packhouse_keeper_forge_failed": "0x130",
    "packhouse_keeper_forge_held": "0x130",
    "packhouse_keeper_blobs_lost_total": "0x130",
    "packhouse_storage_full": "0x130",
    "packhouse_storage_poisoned": "0x130",
    "packhouse_storage_bad_copies_found_total": "0x130",
    "packhouse_storage_room_bytes": "1000000000000x130",
}
WRONG = {
    "PackhouseGone": {name: None for name in WELL},
    "PackhouseKeeperGone": {name: None for name in WELL if "keeper" in name},
    "PackhouseDatabaseFails": {"packhouse_process_database_failures_total": "0+3x130"},
    "PackhouseDatabaseNotAdopted": {"packhouse_keeper_adopted": "0x130"},
    "PackhouseRequestsFail": {'packhouse_gateway_requests_total{class="5xx"}': "0+10x130"},
    "PackhouseEventLoopBlocked": {'packhouse_process_loop_lag_seconds_bucket{le="0.25"}': "0+295x130"},
    "PackhouseDaemonAway": {"packhouse_keeper_nodes_alive": "2x130"},
    "PackhouseDaemonsAway": {"packhouse_keeper_nodes_alive": "1x130"},
    "PackhouseDaemonOut": {'packhouse_keeper_out_held{why="a zone"}': "1x130"},
    "PackhouseCopiesMissing": {"packhouse_keeper_partitions_lacking": "7x130"},
    "PackhouseTransactionStuck": {'packhouse_keeper_moves_stuck{why="process 7"}': "1x130"},
    "PackhouseModeOn": {"packhouse_keeper_mode": "1x130"},
    "PackhouseRolloutBlocked": {"packhouse_keeper_rollout_blocked": "1x130"},
    "PackhouseForgeFails": {'packhouse_keeper_forge_failed{why="acme"}': "1x130"},
    "PackhouseForgeHeld": {'packhouse_keeper_forge_held{why="acme"}': "1x130"},
    "PackhouseLayersLost": {"packhouse_keeper_blobs_lost_total": "0x100 1x30"},
    "PackhouseDataDamaged": {"packhouse_storage_bad_copies_found_total": "0x100 1x30"},
    "PackhouseDiskFull": {"packhouse_storage_full": "1x130"},
    "PackhouseDiskFullSoon": {"packhouse_storage_room_bytes": "1000000000000-1000000000x130"},
    "PackhouseDiskFails": {"packhouse_storage_poisoned": "1x130"},
    "PackhouseCertificateEnds": {"packhouse_gateway_tls_certificate_end_seconds": "1000000x130"},
}


def play(name, series):
    """Nothing but the alert of this name has come after two hours, or after a day if it waits for so long."""
    minutes = 1500 if ALERTS.get(name, {}).get("for") == "1d" else 120

    def named(metric):
        return re.sub(r"^(\w+)\{?", r'\1{namespace="here",', metric).rstrip("},") + "}"

    came = [{"labels": f'{{alertname="{name}"}}', "value": 1}] if name in ALERTS else []
    return {"name": name, "interval": "1m", "promql_expr_test": [
        {"expr": 'count by (alertname) (ALERTS{alertstate="firing"})', "eval_time": f"{minutes}m",
         "exp_samples": came}],
        "input_series": [{"series": named(metric), "values": re.sub("x130$", f"x{minutes + 10}", values)}
                         for metric, values in series.items() if values]}


def play_all(folder, tests):
    file = folder / "tests.yaml"
    file.write_text(json.dumps({"rule_files": [str(CHART / "alerts.yaml")], "tests": tests}))
    done = subprocess.run([PROMTOOL, "test", "rules", file], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, timeout=300, check=False)
    assert done.returncode == 0, done.stdout


def test_each_alert_comes_when_it_should_and_alone(tmp_path):
    assert WRONG.keys() == ALERTS.keys()
    if not PROMTOOL.exists():
        pytest.skip("promtool is not installed")
    tests = [play(name, {**WELL, **changed}) for name, changed in WRONG.items()]
    play_all(tmp_path, [*tests, play("nothing is wrong", WELL)])


# By which alert's trouble each text of the dashboard's first panel is tried.
SHOWN = {
    "no gateway reachable": "PackhouseGone",
    "no keeper reachable": "PackhouseKeeperGone",
    "PostgreSQL queries failing": "PackhouseDatabaseFails",
    "database not adopted": "PackhouseDatabaseNotAdopted",
    "storage daemon unreachable": "PackhouseDaemonAway",
    "disk full": "PackhouseDiskFull",
    "disk write failed": "PackhouseDiskFails",
    "layers lost in the last day": "PackhouseLayersLost",
}


def test_the_dashboard_says_what_is_wrong(tmp_path):
    if not PROMTOOL.exists():
        pytest.skip("promtool is not installed")
    panel = json.loads((CHART / "dashboard.json").read_text())["panels"][0]
    texts = panel["fieldConfig"]["defaults"]["mappings"][0]["options"]
    codes = {shown["text"]: int(code) for code, shown in texts.items()}
    assert codes.keys() == SHOWN.keys() | {"read-only or maintenance"}
    well = {**WELL, "packhouse_keeper_mode": "0x130"}
    tries = [("none", None, {})] + [(text, codes[text], WRONG[alert]) for text, alert in SHOWN.items()]
    tries.append(("mode", codes["read-only or maintenance"], {"packhouse_keeper_mode": "1x130"}))
    expr = "min(" + " or ".join(target["expr"].replace("$namespace", "here") for target in panel["targets"]) + ")"
    tests = [{**play(name, {**well, **changed}), "promql_expr_test": [
        {"expr": expr, "eval_time": "2h", "exp_samples": [{"labels": "{}", "value": code}] if code else []}]}
        for name, code, changed in tries]
    play_all(tmp_path, tests)


def test_alerts_and_dashboard_ask_for_metrics_that_there_are():
    table = (ROOT / "proto/base/metrics_table.h").read_text(encoding="utf-8")
    asked = re.findall(METRIC, (CHART / "alerts.yaml").read_text() + (CHART / "dashboard.json").read_text())
    assert len(asked) > 20
    assert {name for name in asked if f'"{name.removesuffix("_bucket")}"' not in table} == set()


def test_the_manual_has_a_section_for_each_alert():
    """The alert names it, and has the most important line itself: for whoever has only the alert."""
    text = (ROOT / "deploy/docs/alerts.md").read_text(encoding="utf-8")
    sections = dict(re.findall(r"^## (Packhouse\w+)\n(.*?)(?=^## |\Z)", text, re.MULTILINE | re.DOTALL))
    assert sections.keys() == ALERTS.keys()
    for name, rule in ALERTS.items():
        assert rule["annotations"]["runbook"]
        assert rule["annotations"]["manual"] == f"alerts.md#{name.lower()}"
        told = "- **Diagnosis:**" in sections[name] and "- **Resolution:**" in sections[name]
        assert told or re.search(r"\(#packhouse\w+\)", sections[name]), name
