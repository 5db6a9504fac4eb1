"""The clients of the partition soak. They never retry, and record every operation in the history."""

import collections
import contextlib
import functools
import random

import requests

from harness.patroni import ADDRESSES
from harness.registry import digest_of, manifest_of, ok

from .history import Event
from .single_faults import repeating

PACKAGE, MOVING_TAG = "ada/app", "latest"
TIMEOUT = 45  # above database.outage_wait
SPARE_TOKENS = 60  # so that a token is older than the fault during which it is revoked
HOSTS = {address: name for name, address in ADDRESSES.items()}


def problem_codes(status):
    return sorted({problem["code"] for problem in status["problems"] if problem["severity"] != "info"})


class Clients:
    def __init__(self, cluster, history, seed):
        self.cluster, self.history, self.random = cluster, history, random.Random(seed)
        self.images, self.manifests, self.revoked = [], [], []  # acknowledged changes
        self.tokens, self.unrevoked = {}, collections.deque()
        admin = cluster.connect("balancer", cluster.admin_token)
        ok(admin.call("POST", "/api/v3/admin/users", json={"login": "ada", "email": "ada@example.org"}), 201)
        self.token = self.request_token(admin, "write:packages")["token"]
        cluster.connect("balancer", self.token).push_blob(PACKAGE, b"{}")
        for action in (self.push, self.move_tag, *[self.create_token] * SPARE_TOKENS, self.replace_token):
            action()
        assert not [one.error for one in history.events if one.error]

    @contextlib.contextmanager
    def running(self):
        actions = [(self.push, 3), (self.move_tag, 3), (self.replace_token, 5), (self.pull, 2)]  # with their pauses
        for via in ("balancer", *ADDRESSES):
            actions += [(functools.partial(self.read_manifest, MOVING_TAG, via), 2),
                        (lambda via=via: self.read_token(self.revoked[-1], via), 2)]
        with contextlib.ExitStack() as clients:
            for action, pause in actions:
                clients.enter_context(repeating(action, pause))
            yield

    @contextlib.contextmanager
    def operation(self, kind, key, via="balancer", token=None):
        """Yields a client and the event, which is recorded when the block ends or fails."""
        registry = self.cluster.connect(via, token or self.token)
        event = Event(kind, self.history.now(), key=key, via=via, host=via if via in ADDRESSES else "")

        def inspect(response, **_):
            event.host = HOSTS.get(response.headers.get("X-Test-Gateway"), event.host)
            lag = response.headers.get("X-Packhouse-Standby-Lag")
            event.lag = lag and float(lag)
            response.raw.enforce_content_length = True

        registry.session.hooks["response"] = inspect
        registry.call = functools.partial(registry.call, timeout=(5, TIMEOUT))
        try:
            with registry.session:
                yield registry, event
        except (requests.RequestException, AssertionError) as error:
            event.error = " ".join(str(error).split()) or "wrong content"
        self.history.add(event)

    def push(self):
        tag, layer = self.random.randbytes(8).hex(), self.random.randbytes(self.random.randint(2000, 200_000))
        with self.operation("write", f"image {tag}") as (registry, event):
            event.value = digest_of(registry.push_image(PACKAGE, tag, [layer]))
        if not event.error:
            self.images.append(tag)

    def move_tag(self):
        manifest = manifest_of(b"{}", [], annotations={"note": self.random.randbytes(8).hex()})
        with self.operation("write", f"manifest {MOVING_TAG}") as (registry, event):
            event.value = digest_of(manifest)
            ok(registry.put_manifest(PACKAGE, MOVING_TAG, manifest), 201)
        if not event.error:  # the next move would hide the loss of this one, but not that of its manifest
            self.history.mark("write", key=f"manifest {event.value}", value=event.value)
            self.manifests.append(event.value)

    def request_token(self, admin, scope):
        return ok(admin.call("POST", "/api/v3/admin/users/ada/authorizations",
                             json={"scopes": [scope], "note": self.random.randbytes(8).hex()}), 201).json()

    def create_token(self):
        name = self.random.randbytes(8).hex()
        with self.operation("write", f"token {name}", token=self.cluster.admin_token) as (admin, event):
            event.value = "valid"
            self.tokens[name] = self.request_token(admin, "read:packages")
            self.unrevoked.append(name)
        return not event.error

    def replace_token(self):
        if self.create_token():
            name = self.unrevoked.popleft()
            with self.operation("write", f"token {name}", token=self.cluster.admin_token) as (admin, event):
                ok(admin.call("DELETE", f"/api/v3/admin/tokens/{self.tokens[name]['id']}"), 204)
            if not event.error:
                self.revoked.append(name)

    def pull(self, tag=None, kind="read"):
        tag = tag or self.random.choice([self.images[-1], self.random.choice(self.images)])
        with self.operation(kind, f"image {tag}") as (registry, event):
            response = ok(registry.manifest(PACKAGE, tag), 200, 404)
            if response.ok:
                event.value = digest_of(response.content)
                for part in (response.json()["config"], *response.json()["layers"]):
                    if digest_of(ok(registry.blob(PACKAGE, part["digest"]), 200).content) != part["digest"]:
                        event.value = "corrupt"

    def read_manifest(self, reference, via="balancer", kind="read"):
        with self.operation(kind, f"manifest {reference}", via) as (registry, event):
            response = ok(registry.manifest(PACKAGE, reference), 200, 404)
            event.value = digest_of(response.content) if response.ok else None

    def read_token(self, name, via="balancer", kind="read"):
        with self.operation(kind, f"token {name}", via, self.tokens[name]["token"]) as (registry, event):
            event.value = "valid" if ok(registry.manifest(PACKAGE, MOVING_TAG), 200, 401).ok else None

    def read_status(self, via):
        with self.operation("status", "", via, self.cluster.admin_token) as (admin, event):
            event.value = problem_codes(ok(admin.call("GET", "/api/v3/manage/v1/status"), 200).json())
        return event

    def read_everything(self):
        for read, names in ((self.pull, self.images), (self.read_manifest, [MOVING_TAG, *self.manifests]),
                            (self.read_token, self.tokens)):
            for name in names:
                read(name, kind="final")
