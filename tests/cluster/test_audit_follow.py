"""Readers that follow the audit log miss no event: over REST, with `audit list --follow` and with the manual's loop."""

import contextlib
import json
import os
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.client import logged_in_owner, new_server, new_shell  # noqa: F401
from harness.manual import read_example, substitute
from harness.people import Person, refused
from harness.registry import ok
from harness.run import wait_for

SHARES_CLUSTER = True
EVENT = "SELECT record(NULL, %s, id, NULL, '{}'), currval('audit_id_seq') FROM account WHERE login = %s"


def write(cluster, login, action):
    return cluster.query(EVENT, action, login)[0][1]


@contextlib.contextmanager
def transaction(cluster, statement, *values):
    """Runs the statement, and commits at the end of the block."""
    with contextlib.closing(cluster.database()) as connection, connection.cursor() as cursor:
        cursor.execute(f"BEGIN; {statement}", values)
        yield
        cursor.execute("COMMIT")


@contextlib.contextmanager
def running(packhouse, *command):
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, start_new_session=True,
                          env={"HOME": packhouse.home, "PATH": f"{packhouse.home}:{os.environ['PATH']}"},
                          **packhouse.options) as process:
        try:
            yield process
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


def following(packhouse, *words):
    return running(packhouse, "timeout", "120", "packhouse", "audit", "list", "--follow", *map(str, words))


def test_ascending_pages_withhold_events_behind_an_open_transaction(cluster):
    user, other = Person(cluster), Person(cluster)
    first = write(cluster, user.login, "test.first")
    wait_for("the keeper has not read it", lambda: cluster.query("SELECT FROM hook_place WHERE done >= %s", first))
    log = "user/audit-log?phrase=action:test"
    with ThreadPoolExecutor() as pool, transaction(cluster, EVENT, "test.slow", user.login):
        write(cluster, user.login, "test.fast")
        start, after, before = pool.map(lambda query: user.ask("GET", f"{log}&{query}"),
                                        ["order=asc", f"order=asc&after={first}", f"before={first}"])
        assert [event["action"] for event in start.json()] == ["test.first"] and "next" in start.links
        for response in after, before:
            refused(response, 503, "an earlier change")
            assert response.headers["Retry-After"]
        assert [event["action"] for event in user.get(log)] == ["test.fast", "test.first"]
        assert other.get("user/audit-log?order=asc")
    assert [event["action"] for event in user.get(f"{log}&order=asc&after={first}")] == ["test.slow", "test.fast"]


def test_own_changes_are_listed_despite_a_backup_and_a_stalled_keeper(cluster):
    user = Person(cluster)
    with transaction(cluster, "SELECT count(*), txid_current() FROM audit; SELECT FROM hook_place FOR UPDATE"):
        event = write(cluster, user.login, "test.own")
        assert user.get("user/audit-log?order=asc")[-1]["_document_id"] == str(event)


def test_follower_prints_lines_until_its_pipe_closes_or_its_token_is_revoked(cluster, packhouse, owner):
    first = write(cluster, owner.org, "test.first")
    write(cluster, owner.org, "test.second")
    with following(packhouse, owner.org, "--limit", 1) as text, \
            following(packhouse, owner.org, "--json", "--after", first, "--search", "action:test") as lines:
        assert text.stdout.readline().split()[2:] == ["-", "test.second", owner.org]
        text.stdout.close()
        assert text.wait() == -signal.SIGPIPE
        assert json.loads(lines.stdout.readline())["action"] == "test.second"
        for action in "other.event", "test.third":
            write(cluster, owner.org, action)
        assert json.loads(lines.stdout.readline())["action"] == "test.third"
        ok(cluster.anonymous().call("POST", "/api/v3/credentials/revoke", json={"credentials": [owner.token]}), 202)
        assert lines.wait() == 1 and lines.stdout.read() == ""
        errors = lines.stderr.read()
        assert "(401)" in errors and "has no event" not in errors


def test_follower_retries_and_continues_from_an_empty_page(packhouse, server):
    packhouse("login", server.url, stdin="token")
    log = "/api/v3/orgs/acme/audit-log"
    page = f"{log}?order=asc&per_page=100&after="
    server.responses = {f"{log}?per_page=1&after=6": (200, [], {}),
                        f"{page}5": (429, {"message": "slow down"}, {"Retry-After": "2"}),
                        f"{page}9": (200, [{"_document_id": "12"}], {}), f"{page}12": (503, {"message": "away"}, {})}
    with following(packhouse, "acme", "--after", 5, "--jq", "._document_id") as follower:
        assert "has no event 5" in follower.stderr.readline()
        assert "slow down (429); retrying in 2 s" in follower.stderr.readline()
        server.responses[f"{page}5"] = 200, [], {"Link": f'<{server.url}{page}9>; rel="next"'}
        assert follower.stdout.readline() == "12\n"
        assert any("away (503); retrying" in line for line in follower.stderr)
        server.close()
        assert any("retrying" in line and "(503)" not in line for line in follower.stderr)


@pytest.mark.parametrize("words", ["--after 1", "--follow --after x", "--follow --after 1 --limit 1"])
def test_follower_rejects_invalid_options(packhouse, owner, words):
    assert "--after" in packhouse.attempt("audit", "list", owner.org, *words.split()).stderr


def test_manual_loop_resumes_after_the_last_accepted_event(cluster, packhouse, owner, server):
    loop = substitute(read_example("audit-log.md", "[ -s audit.cursor ]"),
                      {"acme": owner.org, "https://siem.example.com": server.url})

    def sent():
        return [json.loads(body) for _, _, body in server.requests]

    write(cluster, owner.org, 'test.with"\\quotes')
    before = packhouse.json("audit", "list", owner.org)[::-1]
    with running(packhouse, "bash", "-c", loop) as process:
        wait_for("events are missing", lambda: sent() == before, 120)
        server.responses["/events"] = 500, {}, {}
        write(cluster, owner.org, "test.refused")
        assert process.wait(120) != 0
    server.responses.clear()
    write(cluster, owner.org, "test.later")
    with running(packhouse, "bash", "-c", loop):
        wait_for("the loop does not resume", lambda: [event["action"] for event in sent()[len(before):]] == [
            "test.refused", "test.refused", "test.later"], 120)
