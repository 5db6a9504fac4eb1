"""Clients that push, pull and delete images of their own, and know what was acknowledged.

    with Load(user, clients=4) as load:
        …what goes wrong…
        load.await_more(pushed=5)
    load.pull_everything()

A client accepts what it asked for, whole and right, or 503 with Retry-After; where processes are killed (`breaks`),
also a connection that breaks. Anything else is wrong, and told by the next call of Load.
"""

import contextlib
import os
import random
import threading
import time

import requests

from .registry import Punctual, digest_of, is_proxy_error, manifest_of, random_bytes
from .whole import wait_for

PACE = float(os.environ.get("PACKHOUSE_TEST_PACE", "0.3"))  # seconds between the steps of a paced client; soaks set 0


class Interrupted(Exception):
    """503 or a broken connection. What it names is counted."""


class Client(threading.Thread):
    """Pushes, pulls and deletes, and remembers what was acknowledged."""

    loses_uploads = False

    def __init__(self, user, number, stop, seed, largest, breaks):
        super().__init__(name=f"client-{number}")
        self.random = random.Random(f"{seed}-{number}")
        self.registries = [Punctual(user.cluster.url(1 + gateway), user.login, user.token, user.cluster.ca)
                           for gateway in range(user.cluster.gateways)]
        self.package = f"{user.login}/load-{number}"
        self.stop = stop
        self.largest = largest
        self.breaks = breaks
        self.present = {}  # digest of a manifest → its layers' digests
        self.counts = {"pushed": 0, "pulled": 0, "deleted": 0, "refused": 0, "broken": 0}
        self.wrong = []
        self.steps = {self.push: 5, self.pull: 4, self.delete: 1}  # how often
        self.turn = threading.Lock()  # held during a step
        self.unpaced = threading.Event()
        self.unpaced.set()

    def run(self):
        os.setpriority(os.PRIO_PROCESS, self.native_id, 10)  # what the test waits for runs first
        while not self.stop.is_set() and not self.wrong:
            self.unpaced.wait(PACE)
            step = self.random.choices([*self.steps], [*self.steps.values()])[0]
            try:
                self.work(step)
            except Interrupted as why:
                self.counts[str(why)] += 1
                time.sleep(0.1)
            except Exception as error:  # pylint: disable=broad-except # told by the test
                self.wrong.append(f"{self.name}: {step.__name__}: {error!r}")

    def work(self, step):
        with self.turn:
            step()

    def call(self, method, path, wanted, **options):
        try:
            answer = self.random.choice(self.registries).call(method, path, **options)
        except (requests.ConnectionError, requests.exceptions.ChunkedEncodingError) as error:
            if not self.breaks:
                raise
            raise Interrupted("broken") from error
        if self.breaks and is_proxy_error(answer):
            raise Interrupted("broken")
        if answer.status_code == 503:
            assert answer.headers["Retry-After"]
            if self.counts["refused"] == 0:  # pytest shows it if the test fails
                print(f"{self.name}: first 503: {method} {path}: {answer.text[:300]}")
            raise Interrupted("refused")
        if self.loses_uploads and answer.status_code == 404 and "BLOB_UPLOAD_UNKNOWN" in answer.text:
            raise Interrupted("broken")
        assert answer.status_code == wanted, f"{method} {path}: {answer.status_code} {answer.text[:300]}"
        # requests does not tell when a body ends early
        if len(answer.content) < int(answer.headers["Content-Length"]):
            raise Interrupted("broken")
        return answer

    def push_blob(self, data):
        place = self.call("POST", f"/v2/{self.package}/blobs/uploads/", 202).headers["Location"]
        self.call("PUT", f"{place}&digest={digest_of(data)}", 201, data=data,
                  headers={"Content-Type": "application/octet-stream"})

    def push(self):
        sizes = [int(100 * (self.largest / 100) ** self.random.random()) for _ in range(2)]
        layers = [random_bytes(size, self.random.random()) for size in sizes]
        config = b'{"architecture":"amd64","os":"linux"}' + random_bytes(8, self.random.random()).hex().encode()
        for data in (*layers, config):
            self.push_blob(data)
        manifest = manifest_of(config, layers)
        self.call("PUT", f"/v2/{self.package}/manifests/{digest_of(manifest)}", 201, data=manifest,
                  headers={"Content-Type": "application/vnd.oci.image.manifest.v1+json"})
        self.present[digest_of(manifest)] = [digest_of(data) for data in (*layers, config)]
        self.counts["pushed"] += 1

    def pull(self, digest=None):
        if not self.present:
            return
        digest = digest or self.random.choice(list(self.present))
        for kind, wanted in [("manifests", digest), *(("blobs", layer) for layer in self.present[digest])]:
            answer = self.call("GET", f"/v2/{self.package}/{kind}/{wanted}", 200)
            assert digest_of(answer.content) == wanted, f"{kind} {wanted} has other bytes"
        self.counts["pulled"] += 1

    def delete(self):
        if len(self.present) < 5:
            return
        digest = self.random.choice(list(self.present))
        # From here on, unless it is acknowledged, nobody knows.
        del self.present[digest]
        self.call("DELETE", f"/v2/{self.package}/manifests/{digest}", 202)
        self.counts["deleted"] += 1


class LosingUploads(Client):
    """For tests that wipe disks: an unfinished upload whose chunks are gone ends with 404."""

    loses_uploads = True


class Puller(Client):
    """Pulls one image that it has pushed."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.push()
        self.steps = {self.pull: 1}


class Pusher(Client):
    """Sends layers in two requests. It deletes nothing, because a deletion is not repeated."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        del self.steps[self.delete]

    def push_blob(self, data):
        place = self.call("POST", f"/v2/{self.package}/blobs/uploads/", 202).headers["Location"]
        place = self.call("PATCH", place, 202, data=data).headers["Location"]
        self.call("PUT", f"{place}&digest={digest_of(data)}", 201)


class Resting(Client):
    """For what takes minutes. It works a third of the time: at full speed it would take the processors from what the
    test waits for, and each of its images is more to copy and to compare."""

    def work(self, step):
        began = time.monotonic()
        super().work(step)
        self.stop.wait(min(2 * (time.monotonic() - began), 1))


class Load:
    def __init__(self, user, clients=4, seed=None, largest=2 << 20, breaks=False, kind=Client):
        self.stop = threading.Event()
        self.clients = [kind(user, number, self.stop, seed if seed is not None else random.randrange(10**9),
                             largest, breaks) for number in range(clients)]

    def __enter__(self):
        for client in self.clients:
            client.start()
        return self

    def __exit__(self, *_):
        self.stop.set()
        for client in self.clients:
            client.join()

    @contextlib.contextmanager
    def paced(self):
        """Clients pause between their steps, so that waiting for a timeout or a restart costs little CPU time.

        Inject the fault before this block, while every client has a request in flight.
        """
        for client in self.clients:
            client.unpaced.clear()
        try:
            yield
        finally:
            for client in self.clients:
                client.unpaced.set()

    def assert_right(self):
        wrong = [wrong for client in self.clients for wrong in client.wrong]
        assert not wrong, wrong

    def assert_none_failed(self):
        self.assert_right()
        assert self.counts()["refused"] == self.counts()["broken"] == 0

    def counts(self):
        return {key: sum(client.counts[key] for client in self.clients) for key in self.clients[0].counts}

    def has_more(self, before, **wanted):
        """Were so many more of each counted than before?"""
        self.assert_right()
        now = self.counts()
        return all(now[key] - before[key] >= more for key, more in wanted.items())

    def await_more(self, seconds=600, **wanted):
        """Goes on until so many more of each were counted: await_more(pushed=5, pulled=5)."""
        before = self.counts()
        # counts() puts the numbers into the failure message
        wait_for(f"wanted {wanted} after {before}", lambda: self.counts() and self.has_more(before, **wanted), seconds)

    def pull_everything(self):
        """After it has ended: everything that was acknowledged is there, and right. Who was told during the load to
        come again may be told so once more: not every worker has noticed yet that all is well."""
        self.assert_right()
        patient = self.counts()["refused"] + self.counts()["broken"] > 0

        def pulled(client, digest):
            try:
                client.pull(digest)
                return True
            except Interrupted:
                if not patient:
                    raise
                return False

        for client in self.clients:
            for digest in client.present:
                wait_for(f"{digest} cannot be pulled", lambda client=client, digest=digest: pulled(client, digest))
