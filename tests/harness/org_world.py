"""The organization that the tests of access rights start from."""

import itertools

from .people import Person, enroll

SCOPES = ("user", "repo", "admin:org", "write:packages", "delete:packages")
numbers = itertools.count(1)


class OrgWorld:
    """A new organization with the private package `app`. ann is its owner, bob a member, and cid an outsider."""

    def __init__(self, cluster, scopes=SCOPES, publisher="ann"):
        self.cluster = cluster
        self.ann, self.bob, self.cid = (Person(cluster, scopes) for _ in range(3))
        self.org = f"world-{next(numbers)}"
        self.app = f"orgs/{self.org}/packages/container/app"
        cluster.new_organization(self.org, self.ann.login)
        self.enroll(self.bob.login)
        getattr(self, publisher).registry().push_image(f"{self.org}/app", "v1", [b"a layer"])

    def enroll(self, login, role="member"):
        enroll(self.cluster, self.org, login, role)
