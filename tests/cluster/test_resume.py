"""Any gateway takes the next request of an upload: also after one was killed, and for clients that went away."""

import contextlib
import itertools
import os
import signal
import threading
import time

import pytest
import requests

from harness.cluster import is_alive
from harness.registry import digest_of, is_proxy_error, ok, random_bytes
from harness.run import wait_for
from harness.slow import Slow
from harness.whole import wait_for_gateways

pytestmark = pytest.mark.slow

MIB = 1 << 20
BROKEN = (requests.ConnectionError, requests.exceptions.ChunkedEncodingError)
UPLOADS = int(os.environ.get("PACKHOUSE_TEST_UPLOADS", "16"))
LEFT = 'msg="upload progress recorded after the client disconnected"'
KILL_EVERY = float(os.environ.get("PACKHOUSE_TEST_KILL_EVERY", "3"))


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=3, gateways=2, settings={"gateway.drain_timeout": "500ms"})
    yield made
    made.stop()


def stands_at(registry, place):
    """The byte at which the session goes on; an empty one says 0-0, like one of a single byte."""
    last = int(ok(registry.call("GET", place), 204).headers["Range"].split("-")[1])
    return last + 1 if last > 0 else 0


def part_headers(start, end):
    return {"Content-Range": f"{start}-{end - 1}", "Content-Type": "application/octet-stream"}


@pytest.mark.parametrize("algorithm", ["sha256", "sha512"])
@pytest.mark.quick
def test_each_request_at_another_gateway(user, algorithm):
    """The state of the hash travels along, also in the middle of a block of it."""
    import hashlib

    name, data = f"{user.login}/travels", random_bytes(9 * MIB + 7, seed=algorithm)
    both = itertools.cycle([user.registry(1), user.registry(2)])
    start = ok(next(both).call("POST", f"/v2/{name}/blobs/uploads/?digest-algorithm={algorithm}"), 202)
    place, sent = start.headers["Location"], 0
    for size in (1, 63, 64, 65, 4 * MIB, 5, 3 * MIB + 1, 127, len(data)):
        part = data[sent:sent + size]
        answer = next(both).call("PATCH", place, data=part, headers=part_headers(sent, sent + len(part)))
        sent += len(part)
        assert ok(answer, 202).headers["Range"] == f"0-{sent - 1}"
        assert stands_at(next(both), place) == (sent if sent > 1 else 0)
    digest = f"{algorithm}:{hashlib.new(algorithm, data).hexdigest()}"
    ok(next(both).finish_upload(place, b"", digest), 201)
    assert ok(next(both).blob(name, digest)).content == data


def test_a_part_that_is_sent_again_to_another_gateway(user):
    """Also to one that remembers the session as it was when its Location was given."""
    name, data = f"{user.login}/again", random_bytes(2 * MIB)
    for first, second in ((1, 2), (2, 1)):
        place = user.registry(second).start_upload(name)
        ok(user.registry(first).call("PATCH", place, data=data), 202)
        for gateway in (second, first, second):
            answer = user.registry(gateway).call("PATCH", place, data=data)
            assert answer.status_code == 416 and answer.headers["Range"] == f"0-{len(data) - 1}"
        ok(user.registry(second).finish_upload(place, b"", digest_of(data)), 201)


def test_gateway_killed_in_the_middle_of_a_body(cluster, user):
    """What was recorded by then, every other second, is where another gateway goes on."""
    name, two, data = f"{user.login}/killed", user.registry(2), random_bytes(48 * MIB)
    place, sent = two.start_upload(name), 0
    slow = Slow(user, place, len(data), gateway=1)

    def is_recorded():
        nonlocal sent
        if sent < 47 * MIB:
            slow.send(data[sent:sent + MIB])
            sent += MIB
        time.sleep(0.2)
        return stands_at(two, place) > 0

    def is_taken_on():
        stands = stands_at(two, place)
        assert 4 * MIB <= stands <= sent and stands % (4 * MIB) == 0
        answer = two.call("PATCH", place, data=data[stands:], headers=part_headers(stands, len(data)))
        return ok(answer, 202, 416).status_code == 202  # 416: PostgreSQL was still at what the dead one had told it

    wait_for("the offset is not recorded", is_recorded)
    cluster.kill("gateway-1")
    wait_for("the upload does not resume", is_taken_on)
    cluster.up()
    ok(user.registry(1).finish_upload(place, b"", digest_of(data)), 201)
    assert ok(user.registry(1).blob(name, digest_of(data))).content == data


def test_two_writers_at_two_gateways(user):
    """One wins; the other is told at its first record where the session stands, before it has sent everything."""
    name, registry = f"{user.login}/duel", user.registry()
    data = random_bytes(10 * MIB)
    place = registry.start_upload(name)
    loser = Slow(user, place, 4000 * MIB, gateway=2)
    loser.send(random_bytes(MIB))
    wait_for("the offset is not 0", lambda: stands_at(registry, place) == 0)
    time.sleep(0.2)
    ok(registry.call("PATCH", place, data=data), 202)
    deadline = time.monotonic() + 600
    while not loser.has_answer():
        assert time.monotonic() < deadline
        try:
            loser.send(random_bytes(MIB, seed="loser"))
        except (BrokenPipeError, ConnectionResetError):
            break
        time.sleep(0.3)
    answer = loser.answer()
    assert answer.status == 416 and answer.headers["Range"] == f"0-{len(data) - 1}"
    assert stands_at(user.registry(2), place) == len(data)
    ok(user.registry(2).finish_upload(place, b"", digest_of(data)), 201)
    assert ok(registry.blob(name, digest_of(data))).content == data


@contextlib.contextmanager
def slow_storage(cluster):
    """All daemons stand still, for less than the two or three seconds after which they are taken for dead."""
    for number in (1, 2, 3):
        cluster.kill(f"storage-{number}", signal.SIGSTOP)
    try:
        yield
    finally:
        for number in (1, 2, 3):
            cluster.kill(f"storage-{number}", signal.SIGCONT)


def start_when_there_is_storage(registry, name):
    answers = []
    wait_for("no upload can start", lambda: answers.append(registry.call("POST", f"/v2/{name}/blobs/uploads/"))
             or answers[-1].status_code == 202)
    return answers[-1].headers["Location"]


@pytest.mark.parametrize("whole, reset", [(False, False), (True, False), (True, True)])
def test_client_lost_while_storage_is_slow(cluster, user, whole, reset):
    """The request is over, but what it brought is stored and recorded all the same."""
    name, registry, data, sent = f"{user.login}/lost", user.registry(), random_bytes(11 * MIB), 8 * MIB
    place = start_when_there_is_storage(registry, name)
    with slow_storage(cluster):
        slow = Slow(user, place, sent if whole else len(data))
        slow.send(data[:sent])
        slow.wait_until_read()
        time.sleep(0.5)
        slow.break_off(reset)
        time.sleep(0.3)
        assert stands_at(registry, place) == 0
    wait_for("the offset is not recorded", lambda: stands_at(registry, place) >= sent)
    stands = stands_at(registry, place)
    assert stands == sent
    wait_for_gateways(cluster)
    if whole:
        wait_for("the disconnect is not logged", lambda: LEFT in cluster.log("gateway-1"))
    ok(registry.finish_upload(place, data[stands:], digest_of(data)), 201)
    assert ok(user.registry(2).blob(name, digest_of(data))).content == data


def test_gateway_stopped_while_storage_is_slow(cluster, user):
    """The time to drain is over and the request is dropped; the gateway still waits for what it has sent to storage."""
    name, two, data = f"{user.login}/stopped", user.registry(2), random_bytes(11 * MIB)
    for _ in range(20):
        place, since = start_when_there_is_storage(two, name), len(cluster.log("gateway-1"))
        with slow_storage(cluster):
            slow = Slow(user, place, len(data), gateway=1)
            slow.send(data[:8 * MIB])
            slow.wait_until_read()
            time.sleep(0.5)
            parent = cluster.pid("gateway-1")
            os.kill(parent, signal.SIGTERM)
            wait_for("the drain does not time out",
                     lambda: 'msg="drain timeout reached;' in cluster.log("gateway-1")[since:])
            assert stands_at(two, place) == 0
        wait_for("the gateway is still running", lambda: not is_alive(parent))
        if "aborted requests did not finish" not in cluster.log("gateway-1")[since:]:
            break
        cluster.up()
    assert cluster.log("gateway-1")[since:].count(LEFT) == 1
    stands = stands_at(two, place)
    assert stands == 8 * MIB
    wait_for_gateways(cluster, "gateway-2")
    ok(two.finish_upload(place, data[stands:], digest_of(data)), 201)
    cluster.up()
    assert ok(user.registry(1).blob(name, digest_of(data))).content == data


class Uploader:
    """Pushes blobs in parts, each request to the next gateway, and goes on wherever it is told to."""

    def __init__(self, user, number):
        self.registries = itertools.cycle([user.registry(1), user.registry(2)])
        self.name = f"{user.login}/robin"
        self.data = random_bytes(3 * MIB + number % 7 * 3 * MIB + number, seed=f"robin/{number}")
        self.digest = digest_of(self.data)
        self.troubles = 0
        self.deadline = time.monotonic() + 600

    def call(self, *args, **options):
        """The next gateway that answers, with anything but 503 or a proxy's 502."""
        while True:
            assert time.monotonic() < self.deadline, "no gateway answers"
            try:
                answer = next(self.registries).call(*args, **options)
                whole = len(answer.content) == int(answer.headers.get("Content-Length", 0))
                if answer.status_code != 503 and not is_proxy_error(answer) and whole:  # the client does not check it
                    return answer
            except BROKEN:
                pass
            self.troubles += 1
            time.sleep(0.1)

    def once(self, *args, **options):
        """The next gateway's answer, None when there is none."""
        try:
            answer = next(self.registries).call(*args, **options)
            if answer.status_code not in (503, 416) and not is_proxy_error(answer):
                return answer
        except BROKEN:
            pass
        self.troubles += 1
        return None

    def push(self):
        place = ok(self.call("POST", f"/v2/{self.name}/blobs/uploads/"), 202).headers["Location"]
        stands = 0
        while stands < len(self.data):
            end = min(stands + 4 * MIB + 1000, len(self.data))
            answer = self.once("PATCH", place, data=self.data[stands:end], headers=part_headers(stands, end))
            if answer is None:
                answer = ok(self.call("GET", place), 204)
            last = int(ok(answer, 202, 204).headers["Range"].split("-")[1])
            stands = last + 1 if last > 0 else 0
        # a repetition of what was done already is answered 201 as well
        ok(self.call("PUT", f"{place}&digest={self.digest}"), 201)
        assert ok(self.call("GET", f"/v2/{self.name}/blobs/{self.digest}")).content == self.data


def kill_in_turn(cluster, over, kills):
    for name in itertools.cycle(["gateway-1", "gateway-2"]):
        if over.wait(KILL_EVERY):
            return
        cluster.kill(name)
        kills.append(name)
        cluster.up()


@pytest.mark.large
def test_round_robin_while_gateways_are_killed(cluster, user):
    """Every upload completes: so many, and more until each gateway was killed."""
    numbers, wrong, kills, over, uploaders = itertools.count(), [], [], threading.Event(), []

    def work():
        while True:
            number = next(numbers)
            if number >= UPLOADS and (len(kills) >= 2 or not killer.is_alive()):
                return
            try:
                uploader = Uploader(user, number)
                uploaders.append(uploader)
                uploader.push()
            except Exception as error:  # told below, by the test's own thread
                wrong.append(f"{number}: {error!r}")

    killer = threading.Thread(target=kill_in_turn, args=(cluster, over, kills))
    workers = [threading.Thread(target=work) for _ in range(3)]
    for thread in (killer, *workers):
        thread.start()
    for thread in workers:
        thread.join()
    over.set()
    killer.join()
    cluster.up()
    print(f"{len(uploaders)} uploads, {len(kills)} kills, {sum(u.troubles for u in uploaders)} broken requests")
    assert not wrong
    assert len(kills) >= 2 and len(uploaders) >= UPLOADS and any(uploader.troubles for uploader in uploaders)
    assert cluster.query("SELECT count(*) FROM chunk c JOIN blob b USING (gen) WHERE b.lost_at IS NOT NULL") == [(0,)]
