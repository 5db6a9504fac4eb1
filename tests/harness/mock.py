"""A mock HTTP server whose responses the test defines."""

import contextlib
import http.server
import json
import socket
import threading


class Mock:
    """At 127.0.0.1 or another address. Subclasses have answer(request), a http.server.BaseHTTPRequestHandler."""

    def __init__(self, host="127.0.0.1", port=0):
        answer = {f"do_{method}": lambda request: self.answer(request) for method in ("GET", "HEAD", "POST", "PUT")}
        handler = type("Handler", (http.server.BaseHTTPRequestHandler,), {**answer, "log_message": lambda *_: None})
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        server = type("Server", (http.server.ThreadingHTTPServer,), {"address_family": family})
        self.server = server((host, port), handler)
        self.address = f"{f'[{host}]' if ':' in host else host}:{self.server.server_port}"
        self.url = f"http://{self.address}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def answer(self, request):
        raise NotImplementedError

    def close(self):
        self.server.shutdown()
        self.server.server_close()


def body_of(request):
    return request.rfile.read(int(request.headers.get("Content-Length", 0)))


def send(request, status, answer=b"", **headers):
    """Sends bytes unchanged and anything else as JSON. Tolerates a client that has disconnected."""
    body = answer if isinstance(answer, bytes) else json.dumps(answer).encode()
    request.send_response(status)
    for name, value in {"Content-Length": str(len(body)), "Content-Type": "application/json", **headers}.items():
        request.send_header(name, value)
    request.end_headers()
    if request.command != "HEAD":
        with contextlib.suppress(OSError):
            request.wfile.write(body)
