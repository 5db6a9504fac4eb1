"""Two concurrent requests act as if one came first.

One request is held after the first write, and before the commit, of each of its transactions while the other runs. The
statuses and the changed rows must be those of one serial order. harness/pair_table.py derives the pairs.
"""

import contextlib
import os
import re

import pytest

from harness import openapi_document
from harness.pair_runner import Runner
from harness.pair_table import NEUTRAL, REQUESTS, WRITING, derive_pairs, operation, operations_of, select

TAKES_LONG = True

SAMPLE = """
    collaborator-add-self+member-remove grant-actions+repo-transfer collaborator-add-self+collaborator-remove
    grant-user+writer-remove package-delete+push-immutable org-rename+robot-create org-delete+robot-create
    user-create+user-rename package-link+repo-delete package-link+repo-transfer org-policy-delete+package-rename
    collaborator-add-self+member-to-outsider repo-create+writer-remove robot-delete+robot-token
    other-member-remove+package-transfer push-first-robot+robot-delete push-first-linked+repo-delete
    version-copy+writer-remove token-create+user-delete grant-robot+robot-delete codespace-token+repo-delete
    founder-remove+owner-remove member-add+owner-demote admin-demote+admin-promote team-member-add+writer-remove
    grant-team+team-delete invitation-accept+invitation-revoke outsider-remove+workflow-token push+writer-remove
    package-protect+tag-delete org-protect+push-move-tag org-protect+package-delete package-transfer+push-immutable
    hold+package-delete
    hold+version-delete org-restrict+package-publish package-purge+package-restore issuer-disable+token-exchange
    sessions-end+token-create-in-session password-set+sign-in sign-in-oidc+user-suspend
    ci-identity-accept+token-exchange repo-transfer+token-exchange issuer-delete+sso-authorize package-rename+push
    org-rename+token-exchange issuer-sign-in+issuer-sign-in-delete
""".split()

# (pairs, what may differ, reason). The first two are regular expressions; see differences().
KNOWN_DIFFERENCES = [
    ("", "refusal", "The request that loses is refused by a later check, which may have another status."),
    ("", "202", "A response is read after the commit, when the other request may have removed the object."),
    ("sign-in|password|two-factor|recovery|elevate", "sign_in_try", "An attempt is counted before it is checked."),
    (r"issuer-.*\+sign-in-oidc", "audit|sign_in_state", "The callback is refused instead of the start, and logs that."),
    (r"^(recovery-codes|sign-in-two-factor|two-factor-disable)\+(two-factor-(disable|reset)|writer-delete)",
     "audit|200|403|session|token",
     "A code is checked and logged before the change. It is wrong once two-factor sign-in is off."),
    (r"(password-change|two-factor-enable)\+user-rename", "403|audit|password_setup|two_factor",
     "The password is checked under the former username, so the change is refused."),
    ("version-copy", "403|404|409|audit|package|package_blob|manifest_change|usage_due|trust_due",
     "A copy takes several steps, like a push. If the last is refused, an unpublished package remains."),
    (r"package-rename\+version-copy", "manifest|recent_push", "The renamed package takes the name of the copy."),
    (r"(blob-delete|manifest-delete|cluster-report|hold)\+package-transfer|package-transfer\+versions?-delete",
     "audit|manifest_change|usage_due|trust_due",
     "These changes of images lock no account, so their events may name the package's new owner."),
    (r"manifest-delete\+package-rename", "manifest", "The deleted image is marked for the new name's pull policy."),
    (r"org-policy\+push", "recent_push", "A push that began before the policy does not exempt its pusher from it."),
    (r"package-rename\+versions-delete", "audit|manifest|manifest_change|tag|usage_due|trust_due",
     "A bulk deletion refuses a version that has changed since it was selected, and reports that."),
    (r"(push-move-tag|tag-delete)\+versions-delete", "204|audit|manifest|tag_loss",
     "A bulk deletion selects a version before it loses its tag."),
    (r"team-delete\+team-move", "200|audit|name_history", "The deletion has found the team before it was renamed."),
    ("hook-create", "hook_log_size", "The size of the first ping depends on names and roles after the commit."),
]

PAIRS = derive_pairs()
RELEASE = select(PAIRS, SAMPLE, 300)
if wanted := os.environ.get("PACKHOUSE_TEST_PAIRS"):
    CASES = sorted(pair for pair in PAIRS if re.search(wanted, pair))
else:
    CASES = [pair if pair in SAMPLE else pytest.param(pair, marks=pytest.mark.large) for pair in RELEASE]


@pytest.fixture(scope="module")
def runner(start_cluster):
    cluster = start_cluster(storage=1, gateways=2, workers=1, settings={
        "gateway.remote_networks": "127.0.0.1", "keeper.hook_networks": "127.0.0.1"})
    with contextlib.closing(Runner(cluster)) as made:
        yield made
    cluster.stop()


def test_every_writing_route_is_classified_once():
    writing = {operation(*route) for route in WRITING}
    assert writing >= {operation(method.upper(), f"/api/v3{path}") for path, method, *_
                       in openapi_document.operations(openapi_document.load()) if method not in ("get", "head")}
    reached = {name: operations_of(request) for name, request in REQUESTS.items()}
    assert {name: found for name, found in reached.items() if len(found) != 1} == {}
    neutral = {reason: {one for one in writing if re.fullmatch(expression, one)}
               for reason, expression in NEUTRAL.items()}
    assert all(neutral.values()), neutral
    classes = [set().union(*reached.values()), *neutral.values()]
    assert [one for one in sorted(writing) if sum(one in found for found in classes) != 1] == []


def test_release_covers_every_request():
    assert PAIRS.keys() >= set(SAMPLE)
    assert {name for pair in RELEASE for name in pair.split("+")} == REQUESTS.keys()


def test_every_request_succeeds_alone(runner):
    failures = {}
    for name in REQUESTS:
        if runner.serial(name).statuses[name] >= 400 or not runner.stops[name]:
            failures[name] = f"{runner.response.status_code}, {runner.stops[name]} stops: {runner.response.text[:300]}"
    assert not failures, "\n".join(f"{name}: {failure}" for name, failure in failures.items())


def differences(outcome, order):
    """Yields (what, the difference). `what` is a table, the outcome's status, or "refusal" if both are errors."""
    for name, status in outcome.statuses.items():
        if status != (serial := order.statuses[name]):
            yield "refusal" if min(status, serial) >= 400 else str(status), f"serial status of {name}: {serial}"
    for side, rows in (("here", outcome.rows - order.rows), ("serial", order.rows - outcome.rows)):
        yield from ((row.split()[1], f"only {side} {row}") for row in sorted(rows))


def faults(pair, outcome, orders):
    """Yields what is wrong with the outcome of overlapping requests."""
    if max(outcome.statuses.values()) >= 500:
        yield "server error"
    if gained := min((outcome.access - order.access for order in orders), key=len):
        yield f"more access than both orders: {sorted(gained)}"
    # If both succeed although each order refuses one, whatever either has protected must stay.
    exclusive = max(outcome.statuses.values()) < 400 <= min(max(order.statuses.values()) for order in orders)
    if lost := (max if exclusive else min)((order.protected - outcome.protected for order in orders), key=len):
        yield f"fewer protected images than both orders: {sorted(lost)}"
    known = "|".join(what for pairs, what, _ in KNOWN_DIFFERENCES if re.search(pairs, pair))
    unknown = {" then ".join(order.statuses): [text for what, text in differences(outcome, order)
                                               if not re.fullmatch(known, what)] for order in orders}
    if all(unknown.values()):
        yield from ("\n    ".join([f"differs from {order}:", *texts]) for order, texts in unknown.items())


@pytest.mark.parametrize("pair", CASES)
def test_pair_acts_as_if_one_came_first(runner, pair):
    directions = [pair.split("+"), pair.split("+")[::-1]]
    orders, problems = [runner.serial(*names) for names in directions], []
    for order in orders:
        first, second = order.statuses.values()
        assert first < 400 and second < 500, order.statuses
    for held, other in directions:
        for stop in range(1, runner.stops[held] + 1):
            deadlocks = runner.deadlocks()
            outcome = runner.overlapping(held, stop, other)
            found = [*faults(pair, outcome, orders), *(["deadlock"] if runner.deadlocks() > deadlocks else [])]
            if found:
                problems.append("\n  ".join([f"{held} held at stop {stop}: {outcome.statuses}", *found]))
    if problems:
        pytest.fail("\n".join(problems), pytrace=False)
