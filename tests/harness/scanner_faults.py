"""Ways to interrupt a real packhouse-scanner: scripts in place of its tools, and a relay in front of the registry."""

import http.client
import re

from .mock import Mock, body_of, send
from .run import wait_for

BLOCK = "echo $$ >tmp/new && mv tmp/new tmp/pid && exec sleep 600"


def replace_tool(worker, name, script, version="99.0.0"):
    """The script runs for jobs. The scanner's questions about versions and the database get fixed answers."""
    worker.write(f"tools/{name}", f"""#!/bin/bash
case $1 in
version) echo '{{"version": "{version}", "gitVersion": "v{version}"}}' ;;
db) echo '{{"valid": true, "built": "2020-01-01T00:00:00Z"}}' ;;
*) {script} ;;
esac
""", 0o755)


def blocked_tool(worker):
    """Waits until a tool runs BLOCK, and returns its process ID."""
    [path] = wait_for("the tool does not start", lambda: list(worker.dir.glob("scratch/*/tmp/pid")))
    return int(path.read_text(encoding="ascii"))


class Relay(Mock):
    """Forwards requests to a gateway and records them as "METHOD PATH". intercept() can answer instead."""

    def __init__(self, cluster):
        self.port, self.requests, self.rules = cluster.port, [], []
        super().__init__()
        self.server.RequestHandlerClass.do_DELETE = lambda request: self.answer(request)

    def intercept(self, pattern, respond, times=1):
        """respond() returns a status and a body for the next requests that match the pattern."""
        self.rules += [(pattern, respond)] * times

    def count(self, pattern):
        return sum(re.search(pattern, line) is not None for line in self.requests)

    def answer(self, request):
        line, body = f"{request.command} {request.path}", body_of(request)
        self.requests.append(line)
        for rule in self.rules:
            if re.search(rule[0], line):
                self.rules.remove(rule)
                return send(request, *rule[1]())
        gateway = http.client.HTTPConnection("127.0.0.1", self.port, timeout=120)
        gateway.request(request.command, request.path, body, dict(request.headers))
        with gateway.getresponse() as response:
            send(request, response.status, response.read())
        return gateway.close()
