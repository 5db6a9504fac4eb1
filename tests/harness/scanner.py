"""Plays a scanner over HTTP, with results that the test supplies.

    scanner = Scanner(cluster)
    scanner.read(digest, [component("log4j-core", "2.14.1", [finding("CVE-2021-44228", "critical", "2.15.0")])])
    scanner.update_database({"log4j-core": [finding("CVE-2021-45046", "high")]})
    scanner.verify(attachment_digest, signers=["release"])

The queue and the components belong to the whole registry, so use a cluster of your own, and give each test its own
layers and component names: a known digest is copied instead of read, and a known component keeps its findings until
update_database(). The keeper evaluates versions after a job has finished, so wait for what you expect.
"""

import itertools
import time

import requests

from harness.registry import ok
from harness.run import wait_for

DEBIAN = {"id": "debian", "versionID": "12"}
SIGNATURE = "https://sigstore.dev/cosign/sign/v1"
NUMBERS = itertools.count(1)
BUILD_TIMES = itertools.count(int(time.time()) - 6 * 3600)


def finding(name, severity="critical", fixed_in=None, **more):
    """more: aliases, exploited, url, summary."""
    return {"id": name, "severity": severity, "fixed_in": fixed_in, **more}


def component(name, version="1.0", findings=(), path=None, **record):
    """record: type, purl, or other members of the record."""
    record = {"name": name, "version": version, "type": "deb", "purl": f"pkg:generic/{name}@{version}", **record}
    return {"record": record, "path": path or "/var/lib/dpkg/status", "findings": list(findings)}


def newer_database():
    """A build time in the recent past, later than all that this function has returned."""
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(next(BUILD_TIMES)))


class Job(dict):
    """The members of a leased job. Its methods return the response, whatever the status."""

    def __init__(self, scanner, members):
        super().__init__(members)
        self.scanner = scanner

    def call(self, method, path, body=None, **options):
        return self.scanner.call(method, f"jobs/{self['id']}/{path}", body, **options)

    def put(self, number, components, distro=DEBIAN):
        return self.call("PUT", f"parts/{number}",
                         {"components": list(components), **({"distro": distro} if self["type"] == "read" else {})})

    def finish(self, **result):
        return self.call("POST", "finish", result)

    def release(self):
        return self.call("DELETE", "lease")

    def complete(self, components, distro=DEBIAN, **coverage):
        """Uploads one part and finishes the job. Both must succeed. coverage: more members of the result."""
        ok(self.put(0, components, distro), 204)
        ok(self.finish(parts=1, **coverage), 204)


class Scanner:
    """A registered scanner. `built_at` is the build time of its database: any RFC 3339 time, or None."""

    def __init__(self, cluster, name=None, built_at=newer_database):
        self.cluster, self.name = cluster, name or f"played-{next(NUMBERS)}"
        self.built_at = built_at() if callable(built_at) else built_at
        made = ok(cluster.admin("POST", "admin/scanners", {"name": self.name}), 201).json()
        self.id, self.token = made["id"], made["token"]
        self.known = {}  # (name, version): the findings that were reported last

    def remove(self):
        ok(self.cluster.admin("DELETE", f"admin/scanners/{self.id}"), 204)

    def call(self, method, path, body=None, **options):
        return requests.request(method, f"{self.cluster.url()}/api/v3/scanner/{path}", json=body, timeout=120,
                                verify=self.cluster.ca, headers={"Authorization": "Bearer " + self.token}, **options)

    def poll(self):
        """The next job, or None."""
        body = {"database_built_at": self.built_at, "programs": {"played": "1.0"}}
        response = ok(self.call("POST", "jobs", body), 201, 204)
        return Job(self, response.json()) if response.status_code == 201 else None

    def jobs(self, kind, digest=None):
        """Yields waiting jobs of this type until there are none. Other jobs are held meanwhile, and then released."""
        others = []
        try:
            while job := self.poll():
                if job["type"] == kind and digest in (None, job.get("digest")):
                    yield job
                else:
                    others.append(job)
        finally:
            for job in others:
                ok(job.release(), 204, 409)

    def take(self, kind, digest=None):
        """Waits for a job of this type, and for this digest if one is given."""
        def first():
            jobs = self.jobs(kind, digest)
            job = next(jobs, None)
            jobs.close()
            return job

        return wait_for(f"no {kind} job for {digest or 'any digest'}", first, 120)

    def read(self, digest=None, components=(), distro=DEBIAN, error=None, **coverage):
        """Finishes the read job of an image with these components, or with an error."""
        job = self.take("read", digest)
        if error:
            ok(job.finish(error=error), 204)
            return job
        for one in components:
            self.known[one["record"]["name"], one["record"].get("version")] = one["findings"]
        job.complete(components, distro, **coverage)
        return job

    def update_database(self, changes=None, built_at=None, **coverage):
        """Switches to a newer database and runs all match jobs. Returns the number of matched components.

        `changes` maps a name, or a pair of name and version, to all its findings. Other components keep those that this
        scanner has reported.
        """
        self.built_at, changes, matched = built_at or newer_database(), changes or {}, 0
        for job in self.jobs("match"):
            results = []
            for one in job["components"]:
                key = one["record"]["name"], one["record"].get("version")
                self.known[key] = list(changes.get(key, changes.get(key[0], self.known.get(key, []))))
                results.append({"id": one["id"], "findings": self.known[key]})
            job.complete(results, **coverage)
            matched += len(results)
        return matched

    def verify(self, digest=None, signers=None, predicate_type=SIGNATURE, error=None, **more):
        """Finishes an attachment's verify job. signers: names or IDs; by default all. more: provenance, vex."""
        job = self.take("verify", digest)
        ids = [one["id"] for one in job["signers"] if signers is None or {one["id"], one.get("name")} & set(signers)]
        ok(job.finish(error=error) if error else job.finish(signers=ids, predicate_type=predicate_type, **more), 204)
        return job
