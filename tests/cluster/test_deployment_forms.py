"""`packhouse` on a host, in the containers of Compose and Kubernetes, and with only a token."""

import json
import re
import subprocess

import pytest

from harness.client import new_server  # noqa: F401
from harness.cluster import ROOT
from harness.problems import list_problems, wait_for_problem
from harness.registry import ok
from harness.run import run, strip_asan_notice

KUBERNETES = "kubernetes/ci/hub-keeper"
KUBECTL = "kubectl -n ci exec deployment/hub-keeper -- packhouse"
FORMS = "host", "compose", "pod", "laptop"


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=2, replicas=1, gateways=1, workers=1)
    yield made
    made.stop()


@pytest.fixture
def packhouse(cluster):
    """Returns the exit status and the output of a command in a deployment form."""
    environments = {
        "host": {"PACKHOUSE_DIR": cluster.dir},
        "compose": {"PACKHOUSE_DEPLOYMENT": "compose", "PACKHOUSE_DIR": cluster.dir},
        "pod": {"PACKHOUSE_DEPLOYMENT": KUBERNETES, "PACKHOUSE_DATABASE_URL": cluster.env["PACKHOUSE_DATABASE_URL"]},
        "laptop": {"PACKHOUSE_URL": cluster.url(), "PACKHOUSE_TOKEN": cluster.env["PACKHOUSE_ADMIN_TOKEN"]}}

    def attempt(form, *words, **variables):
        program = ROOT / "deploy/packhouse" if form == "host" else cluster.dir / "bin/packhouse-client"
        done = subprocess.run([program, *words], capture_output=True, text=True, timeout=900, check=False, env={
            "PATH": f"{cluster.dir}/bin:/usr/bin:/usr/sbin", **environments[form], **variables})
        return done.returncode, done.stdout + strip_asan_notice(done.stderr)

    return attempt


@pytest.mark.parametrize("words, status, text", [
    (["--jq", ".nodes[].name", "nodes"], 0, "storage-1\nstorage-2\n"),
    (["nodes"], 0, "1 replicas of each of 16384 partitions.\n"),
    (["nodes", "drain", "storage-1", "--dry-run"], 0, "partition replicas would move"),
    (["nodes", "drain", "storage-1", "storage-2"], 1, "the change could not be completed"),
    (["nodes", "out", "it's $HOME", "--jq=."], 1, "unknown storage daemon: it's $HOME"),
    (["nodes", "set", "storage-1", "weight=0"], 2, "from 1 to 10000"),
    (["nodes", "drain"], 2, "NAME is missing"),
    (["nodes", "drian", "x"], 2, "nodes drain`?"),
    (["sync"], 2, "sync requires"),
    (["check", "--sample"], 2, "--sample needs a value"),
    (["bucket", "status"], 2, "bucket is configured"),
])
def test_results_are_the_same_in_every_form(packhouse, words, status, text):
    for form in FORMS:
        result = packhouse(form, *words)
        assert result[0] == status and text in result[1], (form, result)


def test_status_has_common_fields_and_text(cluster, packhouse):
    assert "\nLast backup: never\n" in packhouse("host", "status")[1]
    cluster.query("SELECT backup_record(true, false, now()), backup_record_recipient('bucket', false)")
    for form in FORMS:
        status, output = packhouse(form, "status", "--jq", ".")
        report = json.loads(output)
        assert status == (not report["well"]) and {"stale", "site", "deployment", "processes"} <= set(report)
        assert (report["copies"], len(report["disks"]), report["bucket"]) == (1, 2, None)
        assert report["backup"]["kind"] == "bucket"
        assert report["components"][0]["kind"] == "database"
        assert any(one["code"] == "backup_no_recipient" and one["summary"] for one in report["findings"])
        assert all(one["what"] and one["help"] for one in report["problems"])
        assert re.search(r"(?sm)^PROCESS +NAME.*^storage-2 +active.*^Last backup: 20\S*, without layers. "
                         r"Last complete backup: never$.*\(backup_no_recipient\)$",
                         packhouse(form, "status")[1]), form


def test_remedies_have_real_names_and_suit_the_form(cluster, packhouse):
    cluster.query("INSERT INTO scanner (name, token_hash, seen_at) VALUES ('a', 'a', 'epoch'), ('b', 'b', 'epoch')")
    cluster.query("""INSERT INTO problem_report (reporter, code, details, reported_at)
        SELECT i, code, ARRAY['d-1' || state, '$(id)' || state], now() + i * interval '30 s'
        FROM unnest('{daemon_marked_out,daemon_unreachable,bucket_shared,certificate_expiring}'::text[]) code,
        concat(' is unreachable', CASE code WHEN 'daemon_marked_out' THEN ' and marked out' END) state,
        generate_series(0, 40) i""")  # a report counts for 30 seconds
    try:
        assert "`packhouse scanner delete a`, `packhouse scanner delete b`" in \
            list_problems(cluster)["scanner_silent"]["remedy"]
        pod, compose = packhouse("pod", "status")[1], packhouse("compose", "status")[1]
        assert f"`{KUBECTL} nodes remove NAME`, `{KUBECTL} nodes remove d-1`" in pod and f"`{KUBECTL} adopt`" in pod
        assert "`docker compose exec keeper packhouse adopt`" in compose and "`docker compose up -d`" in compose
        assert "packhouse up" not in pod + compose and "the gateways reload them.\n" in compose
        host = packhouse("host", "--dir", cluster.dir, "status", PACKHOUSE_DIR="")[1]
        run("bash", "-c", re.search("`([^`]* scanner delete a)`", host)[1] + " --yes")
        assert cluster.query("SELECT name FROM scanner") == [("b",)]
    finally:
        cluster.query("DELETE FROM problem_report; DELETE FROM scanner")


def test_every_remedy_is_a_valid_command(cluster, packhouse):
    """Without a registry, a valid command fails only after its arguments were checked."""
    catalog = (ROOT / "proto/problems/problem_table.h").read_text(encoding="utf-8")
    for command in set(re.findall("`packhouse([^`]*)`", catalog)):
        words = re.sub(r"\bID\b", "1", command).split()
        output = packhouse("laptop", *words, PACKHOUSE_URL="")[1]
        if "must run on the server" not in output:
            assert "you are not logged in" in output, command
        elif "exec keeper packhouse" in output:
            cluster.metadb(*words, "--check")
        else:
            status, usage = packhouse("host", *words, "--help")
            assert status == 0 and all(word in usage for word in words if word.startswith("--")), command


def test_a_server_command_says_how_to_run_it(packhouse, server, tmp_path):
    server.responses["/api/v3/manage/v1/status"] = 200, {"deployment": KUBERNETES}, {}
    for words, command in ((["key", "revoke", "a'b"], f"{KUBECTL} key revoke 'a'\\''b'"),
                           (["backup"], "kubectl -n ci create job --from=cronjob/hub-backup backup-$(date +%s)")):
        status, output = packhouse("laptop", *words, PACKHOUSE_URL=server.url)
        assert status == 1 and output.endswith(f"run:\n  {command}\n") and "Compose" not in output
        assert ("backup.enabled" in output) == (words == ["backup"])
    assert packhouse("laptop", "bucket", "test")[1].endswith("On the host, run:\n  packhouse bucket test\n")
    for words in ["--", "down"], ["--dir", "/data", "backup"]:
        assert re.search("(?s)not available in a container.*\n  docker compose ", packhouse("compose", *words)[1])
    for form, *words in (["compose", "restore"], ["compose", "backup", "--recipient", "age1"],
                         ["pod", "restore", "old.dump"], ["pod", "--lines", "1", "--jq", ".", "logs"]):
        assert packhouse(form, *words)[1].endswith("follow that page.\n")
    assert "exec keeper packhouse nodes" in packhouse("compose", "nodes", PACKHOUSE_DIR=tmp_path)[1]


@pytest.mark.parametrize("words, meant", [
    (["promote", "acme/api:1", "acme/release"], "`packhouse copy`"),
    (["invite", "bob"], "`packhouse org invite`"),
    (["restore", "acme/api"], "`packhouse package restore`"),
])
def test_a_misunderstood_server_command_suggests_the_right_one(packhouse, words, meant):
    for form in FORMS:
        status, output = packhouse(form, *words)
        assert meant in output and "run:" not in output, (form, output)
        assert status == (2 if words[0] == "promote" and form in ("compose", "pod") else 1)


def test_valid_arguments_of_server_commands_get_no_suggestion(packhouse):
    for words in (["promote", "--storage", "3"], ["invite", "--out", "a/b"], ["restore", "/srv/backup"],
                  ["restore", "./a"], ["restore", "s3://a/b"], ["restore", "a/b", "--help"]):
        assert packhouse("laptop", *words)[1].endswith(f"On the host, run:\n  packhouse {' '.join(words)}\n")


def test_check_says_that_leftover_replicas_clear(packhouse, server):
    server.responses["/api/v3/manage/v1/checks"] = 200, {"id": 1, "finished_at": "2026-01-01T00:00:00Z", "result": {
        "clean": False, "checks": {"copy_at_a_node_that_is_no_member": 1}}}, {}
    status, output = packhouse("laptop", "check", PACKHOUSE_URL=server.url)
    assert status == 1 and "clears automatically" in output


def test_replaced_pods_are_not_listed(cluster, packhouse):
    cluster.query("""INSERT INTO secret_process (instance, name, key_ids, started_at, seen_at, keeper, label, host)
        SELECT i, '', key_ids, started_at + age, now() - interval '20 minutes', true, '0.0.0.0:7000', pod
        FROM secret_process, (VALUES (2, interval '-1 day', 'replaced'), (4, '0', 'crashed')) v (i, age, pod)
        WHERE keeper""")
    keepers = packhouse("pod", "status", "--jq", '.processes[] | select(.kind == "keeper") | .name')[1].split()
    assert "crashed" in keepers and "replaced" not in keepers and "replaced" in packhouse("laptop", "status")[1]


@pytest.mark.parametrize("body", [
    {"action": "drain"}, {"action": "set", "arguments": []}, {"action": "pause", "arguments": ["1h", "2h"]},
    {"action": "pause", "arguments": ["1h"], "dry_run": True}, {"action": "resume", "poll": True},
    {"action": "drain", "arguments": [None]}, {"action": None}, {}, {"action": "DRAIN"}, {"action": ""},
    {"action": "replicas", "arguments": [2]}])
def test_invalid_actions_are_rejected(cluster, body):
    ok(cluster.admin("POST", "manage/v1/storage/layout", body), 422)


def check_daemons(cluster, deployed, wanted, url=None):
    done = subprocess.run(
        [cluster.dir / "bin/packhouse-metadb", "check-daemons", *deployed.split(), f"--cluster.daemons={wanted}"],
        capture_output=True, text=True, timeout=900, check=False, env={
            "PACKHOUSE_DEPLOYMENT": KUBERNETES, "PACKHOUSE_DATABASE_URL": url or cluster.env["PACKHOUSE_DATABASE_URL"]})
    return done.returncode, done.stdout + strip_asan_notice(done.stderr)


def test_check_daemons_refuses_to_remove_a_daemon_with_partitions(cluster):
    both = "storage-1,storage-2"
    status, output = check_daemons(cluster, both, "storage-1,storage-20")
    assert status == 1 and f"{KUBECTL} nodes remove storage-2 --wait\n" in output
    assert check_daemons(cluster, f"{both},never-started", both) == (0, "")
    assert check_daemons(cluster, "storage-1", "storage-1") == (0, "")  # the chart does not manage storage-2


def test_check_daemons_without_a_database_refuses_only_a_removal(cluster, tmp_path):
    url = f"host={tmp_path} dbname=absent"
    status, output = check_daemons(cluster, "a-0,a-1", "a-0", url)
    assert status == 1 and "would remove a-1" in output
    for deployed in "", "a-0":
        status, output = check_daemons(cluster, deployed, "a-0,a-1", url)
        assert status == 0 and "were not compared" in output


def test_a_token_suffices_to_drain_a_disk(cluster, packhouse):
    """faults/test_moves.py waits for a whole drain."""
    assert packhouse("laptop", "nodes", "pause", "1h") == (0, "")
    wait_for_problem(cluster, "rebalancing_paused")
    drain = "nodes", "drain", "storage-2", "--jq", ".nodes[1].state, .finished"
    assert packhouse("laptop", *drain) == (0, "draining\nfalse\n")
    assert check_daemons(cluster, "storage-2", "storage-1")[0] == 1
    for program, place in ("client", f"--dir={cluster.dir}"), ("metadb", f"--config={cluster.dir}/packhouse.conf"):
        with subprocess.Popen(["timeout", "300", cluster.dir / f"bin/packhouse-{program}", *drain[:3], "--wait", place],
                              stderr=subprocess.PIPE, text=True) as waiting:
            assert any("rebalancing is paused" in line for line in waiting.stderr)
            waiting.terminate()
    assert packhouse("laptop", "nodes", "keep", "storage-2", "--jq", ".nodes[1].state") == (0, "active\n")
    assert packhouse("laptop", "nodes", "resume") == (0, "")


def test_local_commands_need_no_gateway(cluster, packhouse):
    cluster.kill("gateway-1")
    for form in "host", "compose", "pod":
        assert packhouse(form, "status", "--jq", ".copies")[1] == "1\n"
    assert re.search("(?s)cannot reach.*On the host.*With Compose.*On Kubernetes", packhouse("laptop", "adopt")[1])
