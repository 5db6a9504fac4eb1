"""Clients that record every acknowledged write, also across database restores.

An unacknowledged write may take effect at any later time, or never.
"""

import contextlib
import copy

from harness.load import Client, Load
from harness.registry import MANIFEST, digest_of


class Witness(Client):
    """Knows, beside what must be there, what must be gone, and what its tag may mean."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.gone = []  # manifests whose deletion was acknowledged
        self.loose = set()  # blobs that were acknowledged, and their manifest not yet
        self.tagged = None  # the manifest that got the tag last
        self.maybe_tagged = set()  # those that may have got it, before or after that
        self.steps.update({self.tag: 1, self.look: 2})

    def push_blob(self, data):
        super().push_blob(data)
        self.loose.add(digest_of(data))

    def push(self):
        super().push()
        self.loose.difference_update(next(reversed(self.present.values())))

    def delete(self):
        spare = [digest for digest in self.present if digest != self.tagged and digest not in self.maybe_tagged]
        if len(spare) < 5:
            return
        digest = self.random.choice(spare)
        del self.present[digest]
        self.call("DELETE", f"/v2/{self.package}/manifests/{digest}", 202)
        self.gone.append(digest)
        self.counts["deleted"] += 1

    def tag(self):
        if not self.present:
            return
        digest = self.random.choice(list(self.present))
        data = self.call("GET", f"/v2/{self.package}/manifests/{digest}", 200).content
        known = digest in self.maybe_tagged
        self.maybe_tagged.add(digest)
        self.call("PUT", f"/v2/{self.package}/manifests/newest", 201, data=data, headers={"Content-Type": MANIFEST})
        self.tagged = digest
        if not known:
            self.maybe_tagged.discard(digest)

    def look(self):
        """At the tag, and for something that was deleted."""
        if self.tagged:
            digest = digest_of(self.call("GET", f"/v2/{self.package}/manifests/newest", 200).content)
            assert digest == self.tagged or digest in self.maybe_tagged, f"the tag means {digest}, not {self.tagged}"
        if self.gone:
            self.call("GET", f"/v2/{self.package}/manifests/{self.random.choice(self.gone)}", 404)

    def verify(self):
        """Call it after all faults and writes have ended."""
        self.look()
        for digest in self.gone:
            self.call("GET", f"/v2/{self.package}/manifests/{digest}", 404)
        for digest in self.loose:
            assert digest_of(self.call("GET", f"/v2/{self.package}/blobs/{digest}", 200).content) == digest

    KNOWN = ("present", "gone", "loose", "tagged", "maybe_tagged")

    def remember(self):
        return {name: copy.deepcopy(getattr(self, name)) for name in self.KNOWN}

    def go_back(self, past):
        """The database is as it was then: what was done since is undone."""
        for name, value in copy.deepcopy(past).items():
            setattr(self, name, value)


class Witnesses(Load):
    def __init__(self, user, clients, seed):
        super().__init__(user, clients, seed, largest=1 << 20, breaks=True, kind=Witness)

    @contextlib.contextmanager
    def paused(self):
        """Pauses all requests."""
        with contextlib.ExitStack() as turns:
            for client in self.clients:
                turns.enter_context(client.turn)
            yield

    def remember(self):
        return [client.remember() for client in self.clients]

    def go_back(self, past):
        for client, known in zip(self.clients, past):
            client.go_back(known)

    def verify(self):
        self.pull_everything()
        for client in self.clients:
            client.verify()
