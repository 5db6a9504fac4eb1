"""A source registry for imports: docker-registry behind a proxy that imitates GitHub, Docker Hub and Harbor."""

import base64
import collections
import contextlib
import json
import os
import re
import signal
import subprocess
from urllib.parse import urlsplit

import requests

from .cluster import free_ports
from .mock import Mock, body_of, send
from .registry import INDEX, Registry
from .run import wait_for

CONFIG = """version: 0.1
log: {{level: error, accesslog: {{disabled: true}}}}
storage: {storage}
http: {{addr: "{host}:{port}"}}
"""


class DockerRegistry:
    """Without authentication; .registry pushes there."""

    def __init__(self, folder, storage=None, host="127.0.0.1"):
        self.folder, self.host = folder, host
        self.storage = {**(storage or {"filesystem": {"rootdirectory": f"{folder}/data"}}), "delete": {"enabled": True}}
        while not self.start():  # another process has taken the port
            pass

    def start(self):
        port = free_ports(1)
        config = self.folder / "config.yml"
        config.write_text(CONFIG.format(storage=json.dumps(self.storage), host=self.host, port=port), encoding="ascii")
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen(["docker-registry", "serve", config], stdout=log, stderr=log,
                                            env={"PATH": os.environ["PATH"]})  # no AWS_* variables for its S3 driver
        self.url = f"http://{self.host}:{port}"
        self.registry = Registry(self.url)
        wait_for("docker-registry answers", lambda: self.process.poll() is not None or self.answers())
        return self.process.poll() is None

    def answers(self):
        with contextlib.suppress(OSError):
            return requests.get(self.url + "/v2/", timeout=60).status_code == 200
        return False

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        self.process.wait(120)


class Front(Mock):
    """The front end of a hosted registry: a login, an API and limits. `.api` is {path with query: JSON response, or
    public bytes}, and `.referrers` is {digest: descriptors}. `.refuse(method, path)` may return (status, headers)
    instead of the response. `.asked` counts (method, path) under /v2. `.ranges` has the requested ranges of the blob
    `.broken`, whose first GET ends halfway. With `.lenient`, a wrong password counts as an anonymous request, as in
    Harbor."""

    LOGIN = "mover:a secret/+ word"

    def __init__(self, behind, host="127.0.0.1"):
        self.behind = behind
        self.api, self.referrers = {}, {}
        self.refuse = lambda method, path: None
        self.broken, self.ranges = None, []
        self.asked = collections.Counter()
        self.lenient = False
        super().__init__(host)

    def answer(self, request):
        body = body_of(request)
        path, given = urlsplit(request.path).path, request.headers.get("Authorization")
        basic = "Basic " + base64.b64encode(self.LOGIN.encode()).decode()
        refused = self.refuse(request.command, request.path)
        if refused:
            send(request, refused[0], {"errors": [{"code": "REFUSED", "message": "not now"}]}, **refused[1])
        elif self.lenient and given != basic and (path == "/token" or path.endswith("/projects")):
            send(request, 200, {"token": "anonymous"} if path == "/token" else [])
        elif re.match(r"/api/v2.0/projects/\d+/", path) and request.headers.get("X-Is-Resource-Name") != "true":
            send(request, 404, {"errors": [{"code": "NOT_FOUND", "message": "no project has this id"}]})
        elif path == "/token":
            send(request, *((200, {"token": "a-bearer"}) if given == basic else (401, {"details": "wrong password"})))
        elif path == "/v2/auth/token":  # Docker Hub's
            known = json.loads(body) == dict(zip(("identifier", "secret"), self.LOGIN.split(":")))
            send(request, *((200, {"access_token": "hub-bearer"}) if known else (401, {"detail": "Unauthorized"})))
        elif isinstance(self.api.get(request.path), bytes):
            send(request, 200, self.api[request.path])
        elif request.path in self.api:
            assert given in (basic, "token " + self.LOGIN.split(":")[1], "Bearer hub-bearer"), given
            send(request, 200, self.api[request.path])
        elif not path.startswith("/v2/"):
            send(request, 404, {"message": "Not Found"})
        elif given != "Bearer a-bearer":
            challenge = f'Bearer realm="{self.url}/token",service="elsewhere",scope="repository:x:pull"'
            send(request, 401, {"errors": [{"code": "UNAUTHORIZED"}]}, **{"WWW-Authenticate": challenge})
        else:
            self.serve(request, path)

    def serve(self, request, path):
        self.asked[request.command, path] += 1
        last = path.rsplit("/", 1)[1]
        if "/referrers/" in path:
            send(request, 200, {"schemaVersion": 2, "mediaType": INDEX, "manifests": self.referrers.get(last, [])})
        elif last == self.broken:
            self.ranges.append(request.headers.get("Range"))
            if self.ranges == [None]:
                data = requests.get(self.behind + path, timeout=300).content
                request.send_response(200)
                request.send_header("Content-Length", str(len(data)))
                request.end_headers()
                request.wfile.write(data[:len(data) // 2])
                request.close_connection = True
            else:
                send(request, 307, {}, Location=self.behind + request.path)
        else:
            send(request, 307, {}, Location=self.behind + request.path)


def harbor_project(front, name, number, members=(), robots=(), repositories=("app",), quota=-1, **metadata):
    """Adds a project to the mock of Harbor's API, and returns its entry in the list of projects."""
    project = {"project_id": number, "name": name, "metadata": {"public": "false", **metadata}}
    front.api |= {
        "/api/v2.0/ping": b"Pong",
        f"/api/v2.0/projects?name={name}&page_size=100": [project, {"name": f"{name}-2", "metadata": {}}],
        f"/api/v2.0/projects/{name}/members?page_size=100": [
            {"entity_id": 1, "entity_name": who, "entity_type": kind, "role_id": role} for who, kind, role in members],
        f"/api/v2.0/projects/{name}/repositories?page_size=100": [{"name": f"{name}/{one}"} for one in repositories],
        f"/api/v2.0/projects/{name}/summary": {"quota": {"hard": {"storage": quota}}},
        f"/api/v2.0/projects/{name}/immutabletagrules?page_size=100": [],
        f"/api/v2.0/projects/{name}/webhook/policies?page_size=100": [],
        f"/api/v2.0/robots?q=Level%3Dproject%2CProjectID%3D{number}&page_size=100": list(robots)}
    for one in repositories:
        front.api[f"/api/v2.0/projects/{name}/repositories/{one.replace('/', '%252F')}/artifacts?page_size=100"] = []
    return project


def harbor_robot(number, name, project, *actions, **more):
    access = [{"resource": "repository", "action": action} for action in actions]
    return {"id": number, "name": name, "expires_at": -1, "disable": False, **more,
            "permissions": [{"kind": "project", "namespace": project, "access": access}]}


def virtual_sleep(cluster, log):
    """The environment for a client whose pauses are written to `log`, and last until its standard input ends."""
    return {"LD_PRELOAD": str(cluster.build_dir / "tests/interpose/virtual_sleep.so"), "VIRTUAL_SLEEP": str(log)}
