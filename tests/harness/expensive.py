"""One account that sends its most expensive permitted requests from many connections.

The benchmark uses this module too, so it needs only the standard library.
"""

import collections
import contextlib
import hashlib
import http.client
import json
import socket
import ssl
import threading
import urllib.parse

from .registry import open_connection

INDEX = "application/vnd.oci.image.index.v1+json"
TAGS_PER_PUSH = 63
# The maximum of 20 rules with 20 patterns each. Every pattern fails only near the end of a tag.
SLOW_RULES = {"rules": [{"name": f"r{n}", "tags": ["*" + "a" * 62 + "b", "*" + "a" * 120 + "b"] * 10,
                         "keep": {"newest": 1}} for n in range(20)]}


def digest_of(data):
    return "sha256:" + hashlib.sha256(data).hexdigest()


def index_of(children=(), **annotations):
    return json.dumps({"schemaVersion": 2, "mediaType": INDEX, "annotations": annotations, "manifests": [
        {"mediaType": INDEX, "digest": digest_of(child), "size": len(child)} for child in children]}).encode()


class ExpensiveAccount:
    def __init__(self, url, login, token, ca=None):
        self.url, self.login, self.token, self.ca = urllib.parse.urlsplit(url), login, token, ca

    def connect(self):
        if self.url.scheme == "https":
            return http.client.HTTPSConnection(self.url.netloc, timeout=300,
                                               context=ssl.create_default_context(cafile=self.ca))
        return open_connection(self.url.geturl())

    def send(self, connection, method, path, body=None):
        """Returns the status and the body of the response."""
        connection.request(method, path, body, {
            "Authorization": f"Bearer {self.token}", "Accept-Encoding": "gzip" if method == "GET" else "identity",
            "Content-Type": INDEX if method == "PUT" else "application/json"})
        response = connection.getresponse()
        return response.status, response.read()

    def put(self, package, manifest, tags=()):
        query = "?" + "&".join(f"tag={tag}" for tag in tags) if tags else ""
        return "PUT", f"/v2/{self.login}/{package}/manifests/{digest_of(manifest)}{query}", manifest

    def rest(self, method, package, path, body=None):
        return (method, f"/api/v3/users/{self.login}/packages/container/{package}/{path}",
                body and json.dumps(body).encode())

    def prepare(self, tagged_versions, indexes, children):
        """Pushes the data and returns {name: request}. Each tagged version has about 1,000 tags."""
        leaves = [index_of(n=str(n)) for n in range(children)]
        wide = [index_of(leaves, n=str(n)) for n in range(indexes)]
        large = index_of(**{f"key-{n}": "v" * 16 for n in range(120000)})
        pushes = [self.put("indexes", manifest) for manifest in leaves + wide] + [self.put("large", large)]
        for version in range(tagged_versions):
            for push in range(16):
                ends = [f"{version:03}{push:02}{n:02}" for n in range(TAGS_PER_PUSH)]
                pushes.append(self.put("tags", index_of(n=str(version)), ["a" * 121 + end for end in ends]))
                if version < 9:  # at most 10,000 tags can be sorted by version
                    pushes.append(self.put("numbers", index_of(), ["1." * 60 + end[::-1] for end in ends]))
        with contextlib.closing(self.connect()) as connection:
            for push in pushes:
                status, body = self.send(connection, *push)
                assert status == 201, (status, body)
            _, body = self.send(connection, *self.rest("POST", "large", "versions/delete", {
                "untagged": True, "older_than": "2100-01-01T00:00:00Z", "dry_run": True}))
        untagged = {"minimum_age": "1h", "at": "2100-01-01T00:00:00Z",
                    "rules": [{"name": "all", "untagged": True, "keep": {"pushed_within": "1d"}}]}
        return {
            "preview-patterns": self.rest("POST", "tags", "retention/preview", SLOW_RULES),
            "preview-indexes": self.rest("POST", "indexes", "retention/preview", untagged),
            "list-tags": self.rest("GET", "tags", "versions?per_page=100"),
            "sort-tags": self.rest("GET", "numbers", "tags?sort=version"),
            "list-indexes": self.rest("GET", "indexes", "versions?per_page=100"),
            "dry-run-patterns": self.rest("POST", "tags", "versions/delete",
                                          {"tags": ["*" + "a" * 62 + "b"] * 19 + ["*"], "dry_run": True}),
            "contents": self.rest("GET", "large", f"versions/{json.loads(body)['deleted'][0]['id']}/contents"),
            "put-large": self.put("large", large),
            "put-index": self.put("indexes", wide[0]),
        }

    @contextlib.contextmanager
    def flood(self, requests, connections=32, until_served=False):
        """Each connection repeats one of the requests; with `until_served`, only until it has succeeded once.

        Yields a counter of (request's position, status).
        """
        statuses, lock, stop = collections.Counter(), threading.Lock(), threading.Event()

        def repeat(connection, position):
            while not stop.is_set():
                try:
                    status = self.send(connection, *requests[position])[0]
                except (OSError, http.client.HTTPException):
                    status = "disconnected"
                    connection.close()
                with lock:
                    if not stop.is_set():
                        statuses[position, status] += 1
                if until_served and status in (200, 201):
                    return

        opened = [self.connect() for _ in range(connections)]
        threads = [threading.Thread(target=repeat, args=(connection, n % len(requests)))
                   for n, connection in enumerate(opened)]
        for thread in threads:
            thread.start()
        try:
            yield statuses
        finally:
            stop.set()
            for connection in opened:
                with contextlib.suppress(OSError, AttributeError):  # it may be closed already
                    connection.sock.shutdown(socket.SHUT_RDWR)
            for thread, connection in zip(threads, opened, strict=True):
                thread.join()
                connection.close()
