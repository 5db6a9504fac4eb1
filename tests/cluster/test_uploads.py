"""Uploads in trouble: little memory, clients that stall or go away, two writers on one session."""

import hashlib
import pathlib
import re
import threading
import time

import pytest

from harness.frames import running
from harness.registry import digest_of, ok, random_bytes
from harness.run import wait_for
from harness.slow import Slow
from harness.whole import wait_for_copies

MIB = 1 << 20


@pytest.fixture(scope="module")
def cluster(start_cluster):
    """One worker with the smallest buffer budget there is."""
    made = start_cluster(storage=3, workers=1, settings={
        "buffers.budget": "16M", "gateway.storage_timeout": "4m", "gateway.progress_timeout": "5m"})
    yield made
    made.stop()


def test_buffer_deadlock(user):
    """Forty unfinished chunks fill the memory and none of their clients says more: others still get through.

    What is unfinished is cut short and sent to make room.
    """
    name, registry = f"{user.login}/stalled", user.registry()
    parts = [random_bytes(MIB + 37 * n, seed=f"stalled/{n}") for n in range(40)]
    stalled = []
    for data in parts:
        place = registry.start_upload(name)
        slow = Slow(user, place, len(data))
        slow.send(data[:len(data) * 2 // 3])
        stalled.append((slow, place))
    began = time.monotonic()
    other = random_bytes(9 * MIB)
    assert ok(registry.blob(name, registry.push_blob(name, other))).content == other
    assert time.monotonic() - began < 280  # those that stall have five minutes
    for (slow, place), data in zip(stalled, parts):
        slow.send(data[len(data) * 2 // 3:])
        assert slow.answer().status == 202
        ok(registry.finish_upload(place, b"", digest_of(data)), 201)
        assert ok(registry.blob(name, digest_of(data))).content == data


def test_many_at_once(user):
    """More than the memory holds, pushed and pulled at once; nobody is refused."""
    name, wrong = f"{user.login}/many", []

    def one(number):
        try:
            registry, data = user.registry(), random_bytes(5 * MIB + number, seed=f"many/{number}")
            assert ok(registry.blob(name, registry.push_blob(name, data))).content == data
        except Exception as error:  # told below, by the test's own thread
            wrong.append(f"{number}: {error!r}")

    threads = [threading.Thread(target=one, args=(number,)) for number in range(24)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert not wrong


def test_broken_off_upload_goes_on(user):
    """The connection breaks in the middle of a body: the session stands at a byte from which it goes on."""
    name, registry, data = f"{user.login}/broken", user.registry(), random_bytes(11 * MIB + 5)
    place = registry.start_upload(name)
    slow = Slow(user, place, len(data))
    slow.send(data[:7 * MIB + 1])
    slow.break_off()
    stands = 1 + wait_for("nothing of the broken upload was kept",
                          lambda: int(ok(registry.call("GET", place), 204).headers["Range"].split("-")[1]))
    assert 4 * MIB <= stands <= 7 * MIB + 1
    headers = {"Content-Range": f"{stands}-{len(data) - 1}", "Content-Type": "application/octet-stream"}
    ok(registry.call("PATCH", place, data=data[stands:], headers=headers), 202)
    ok(registry.finish_upload(place, b"", digest_of(data)), 201)
    assert ok(registry.blob(name, digest_of(data))).content == data


def test_two_writers(user):
    """Two clients write to one session: one wins, the other is told where it stands; no bytes are mixed."""
    name, registry = f"{user.login}/two", user.registry()
    texts = [random_bytes(3 * MIB, seed=who) for who in ("a", "b")]
    place = registry.start_upload(name)
    both = [Slow(user, place, len(text)) for text in texts]
    for slow, text in zip(both, texts):
        slow.send(text[:MIB])
    for slow, text in zip(both, texts):
        slow.send(text[MIB:])
    answers = [slow.answer() for slow in both]
    assert sorted(a.status for a in answers) == [202, 416]
    loser, winner = (answers[1], texts[0]) if answers[0].status == 202 else (answers[0], texts[1])
    assert loser.headers["Range"] == f"0-{3 * MIB - 1}"
    ok(registry.finish_upload(place, b"", digest_of(winner)), 201)
    assert ok(registry.blob(name, digest_of(winner))).content == winner


def sent_again(answer, size):
    """Refused, with the place from which it goes on."""
    assert answer.status_code == 416, answer.text
    assert answer.headers["Range"] == f"0-{size - 1}" and f"at byte {size}" in answer.json()["errors"][0]["message"]
    return answer.headers["Location"]


@pytest.mark.parametrize("chunked", [False, True])
def test_a_part_that_is_sent_again_is_not_there_twice(user, chunked):
    """A client has waited too long for the answer to a PATCH. Without Content-Range only the Location tells."""
    name, registry, data = f"{user.login}/again", user.registry(), random_bytes(3 * MIB)

    def patch(place, part):
        return registry.call("PATCH", place, data=iter([part] if part else []) if chunked else part)

    first = registry.start_upload(name)
    ok(patch(first, b""), 202)  # says nothing about where it stands
    second = ok(patch(first, data[:MIB]), 202).headers["Location"]
    assert sent_again(patch(first, data[:MIB]), MIB) == second
    third = ok(patch(second, data[MIB:2 * MIB]), 202).headers["Location"]
    for old in (first, second):
        assert sent_again(patch(old, data[MIB:2 * MIB]), 2 * MIB) == third
        ok(patch(old, b""), 202)
    ok(patch(third, data[2 * MIB:]), 202)
    for _ in range(2):  # the end is no part: it may come again
        ok(registry.finish_upload(first, b"", digest_of(data)), 201)
    assert ok(registry.blob(name, digest_of(data))).content == data


def test_repeated_put_gets_the_offset_to_resume_at(user):
    """The session has the first part of the body, as after a connection reset."""
    name, registry, data = f"{user.login}/repeated", user.registry(), random_bytes(3000)
    first = registry.start_upload(name)
    ok(registry.call("PATCH", first, data=data[:1000]), 202)
    sent_again(registry.finish_upload(first, data, digest_of(data)), 1000)
    ok(registry.finish_upload(first, data[1000:], digest_of(data)), 201)


def test_a_part_that_is_sent_again_while_it_still_comes(user):
    name, registry, data = f"{user.login}/twice", user.registry(), random_bytes(6 * MIB)
    place = registry.start_upload(name)
    hangs = Slow(user, place, len(data))
    hangs.send(data[:5 * MIB])
    answer = registry.call("PATCH", place, data=data)
    hangs.send(data[5 * MIB:])
    statuses = sorted([answer.status_code, hangs.answer().status])
    assert statuses == [202, 416]
    assert ok(registry.call("GET", place), 204).headers["Range"] == f"0-{len(data) - 1}"
    ok(registry.finish_upload(place, b"", digest_of(data)), 201)


def test_chunked_body_without_a_length(user):
    name, registry, data = f"{user.login}/chunked", user.registry(), random_bytes(5 * MIB + 3)
    place = registry.start_upload(name)
    pieces = (data[n:n + 70000] for n in range(0, len(data), 70000))
    answer = ok(registry.call("PATCH", place, data=pieces), 202)
    assert answer.headers["Range"] == f"0-{len(data) - 1}"
    ok(registry.finish_upload(place, b"", digest_of(data)), 201)
    assert ok(registry.blob(name, digest_of(data))).content == data


def test_sha512(user):
    """In one request, begun for it, and begun without saying so: the bytes are hashed anew then."""
    name, registry, data = f"{user.login}/long", user.registry(), random_bytes(MIB)
    digest = "sha512:" + hashlib.sha512(data).hexdigest()
    ok(registry.finish_upload(registry.start_upload(name), data, digest), 201)
    assert ok(registry.blob(name, digest)).content == data
    for query in ("?digest-algorithm=sha512", ""):
        other = data + query.encode() + b"."
        digest = "sha512:" + hashlib.sha512(other).hexdigest()
        start = ok(registry.call("POST", f"/v2/{name}/blobs/uploads/{query}"), 202)
        place = ok(registry.call("PATCH", start.headers["Location"], data=other), 202).headers["Location"]
        ok(registry.finish_upload(place, b"", digest), 201)
        assert ok(registry.blob(name, digest)).content == other


def test_a_refused_upload_leaves_no_copies(cluster, user):
    """What was stored of it has no rows, so nobody would know what to delete."""
    registry, name = user.registry(), f"{user.login}/refused"
    place = registry.start_upload(name)
    answer = registry.finish_upload(place, random_bytes(5 * MIB, seed="refused"), digest_of(b"something else"))
    assert (answer.status_code, answer.json()["errors"][0]["code"]) == (400, "DIGEST_INVALID")
    ok(registry.call("POST", f"/v2/{name}/blobs/uploads/?digest={digest_of(b'other')}", data=random_bytes(5000)), 400)
    wait_for_copies(cluster, "storage-1", "storage-2", "storage-3")
    assert "cannot record orphaned chunks" not in cluster.log("gateway-1")


def hash_thread_wakeups(cluster):
    statuses = [path.read_text() for pid, name in cluster.family().items() if name.startswith("gateway-1/")
                for path in pathlib.Path(f"/proc/{pid}/task").glob("*/status")]
    return sum(int(re.search(r"^voluntary_ctxt_switches:\s*(\d+)", status, re.M)[1])
               for status in statuses if status.startswith("Name:\thash-"))


def test_threads_hash_only_large_uploads(cluster, user):
    name, registry = f"{user.login}/hashed", user.registry()
    wait_for("earlier uploads have not ended", lambda: running(cluster) == 0)
    before = hash_thread_wakeups(cluster)
    registry.push_blob(name, random_bytes(300_000))
    assert hash_thread_wakeups(cluster) == before
    for size in (MIB // 2, 4 * MIB - 1, 4 * MIB, 9 * MIB + 63):
        data = random_bytes(size)
        assert digest_of(registry.blob(name, registry.push_blob(name, data)).content) == digest_of(data)
    assert hash_thread_wakeups(cluster) > before
