"""A light load through nginx that never retries, and records the outcome of each pull, push and API change."""

import concurrent.futures
import contextlib
import dataclasses
import functools
import random
import time

import requests

from harness.registry import Registry, digest_of, ok

from .single_faults import repeating

LARGEST_LAYER = 1 << 20
CLIENTS = [("pull", 0.5), ("pull", 0.5), ("push", 2), ("push", 2), ("change", 2)]  # with their pauses, in seconds
ALARM_AFTER = 60  # seconds of failures after which status must report a problem
FAILURE_GAP = 20  # failures that are further apart are separate incidents


@dataclasses.dataclass
class Outcome:
    kind: str
    began: float
    ended: float = 0
    error: str = ""
    status: int = 0  # of the last response; 0 if the connection broke
    gateways: str = ""  # the addresses that nginx tried for it


def alarm_periods(failures):
    """Returns the intervals in which requests had been failing for ALARM_AFTER seconds, and still were."""
    incidents = []
    for failure in failures:
        if incidents and failure.began - incidents[-1][1] <= FAILURE_GAP:
            incidents[-1][1] = failure.ended
        else:
            incidents.append([failure.ended, failure.ended])
    return [(first + ALARM_AFTER, last) for first, last in incidents]


class Traffic:
    def __init__(self, user, seed):
        self.user, self.seed, self.package = user, seed, f"{user.login}/app"
        self.images = []  # the tag and the digest of each acknowledged push
        self.outcomes = []

    def connect(self):
        cluster = self.user.cluster
        return Registry(cluster.env["PACKHOUSE_URL"], self.user.login, self.user.token, cluster.ca)

    def warm_up(self):
        """Reaches every worker, each of which connects to a daemon's read and write ports on first use."""
        def push_and_pull(number):
            registry = self.connect()
            self.push(registry, random.Random(f"{self.seed}-warm-{number}"), LARGEST_LAYER)
            self.verify(registry, *self.images[-1])

        with concurrent.futures.ThreadPoolExecutor(32) as pool:
            list(pool.map(push_and_pull, range(64)))

    @contextlib.contextmanager
    def running(self):
        with contextlib.ExitStack() as clients:
            for number, (kind, pause) in enumerate(CLIENTS):
                source = random.Random(f"{self.seed}-{number}")
                clients.enter_context(repeating(functools.partial(self.attempt, kind, source), pause))
            yield

    def attempt(self, kind, source):
        registry, outcome = self.connect(), Outcome(kind, time.monotonic())

        def record(response, **_):
            outcome.status, outcome.gateways = response.status_code, response.headers.get("X-Test-Gateways", "")
            response.raw.enforce_content_length = True  # so that a broken connection differs from wrong bytes

        registry.session.hooks["response"] = record
        try:
            with registry.session:
                getattr(self, kind)(registry, source)
        except requests.RequestException as error:
            outcome.error, outcome.status = repr(error), 0
        except AssertionError as error:
            outcome.error = str(error) or "wrong content"
        outcome.ended = time.monotonic()
        self.outcomes.append(outcome)

    def push(self, registry, source, size=None):
        tag, layer = source.randbytes(8).hex(), source.randbytes(size or int(LARGEST_LAYER ** source.uniform(0.4, 1)))
        self.images.append((tag, digest_of(registry.push_image(self.package, tag, [layer]))))

    def pull(self, registry, source):
        self.verify(registry, *source.choice([self.images[-1], source.choice(self.images)]))

    def change(self, registry, source):
        ok(registry.call("PATCH", "/api/v3/user", json={"name": source.randbytes(8).hex()}), 200)

    def verify(self, registry, tag, digest):
        assert digest_of(registry.pull_image(self.package, tag)[0]) == digest, f"{tag} has another manifest"

    def works_since(self, moment):
        """Whether the latest five attempts of each kind began after that moment, and succeeded."""
        for kind in dict(CLIENTS):
            errors = [one.error for one in self.outcomes if one.kind == kind and one.began > moment]
            if errors[-5:] != [""] * 5:
                return False
        return True
