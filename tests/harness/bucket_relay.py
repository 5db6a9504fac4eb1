"""Records the requests that a real store receives."""

import contextlib
import http.client
import socket
import socketserver
import threading


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        store = self.server.store
        with contextlib.suppress(OSError), socket.create_connection((store.host, store.port)) as target:
            threading.Thread(target=self.forward_responses, args=(target,), daemon=True).start()
            while line := self.rfile.readline():
                if b"/blobs/" in line:
                    self.server.methods.append(line.split()[0].decode())
                headers = http.client.parse_headers(self.rfile)
                target.sendall(line + "".join(f"{name}: {text}\r\n" for name, text in headers.items()).encode()
                               + b"\r\n")
                target.sendall(self.rfile.read(int(headers.get("Content-Length", 0))))
            target.shutdown(socket.SHUT_RDWR)

    def forward_responses(self, target):
        with contextlib.suppress(OSError):
            while data := target.recv(1 << 20):
                self.connection.sendall(data)
        with contextlib.suppress(OSError):  # also after a reset, or the client would wait for a response
            self.connection.shutdown(socket.SHUT_RDWR)


class Relay(socketserver.ThreadingTCPServer):
    """Forwards requests to `endpoint` unchanged, so that their signatures stay valid."""

    daemon_threads = True

    def __init__(self, store):
        super().__init__(("127.0.0.1", 0), Handler)
        self.store, self.methods = store, []
        self.endpoint = f"http://127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def take(self):
        """The methods of the requests for blobs since the last call, sorted."""
        methods, self.methods = self.methods, []
        return sorted(methods)

    def close(self):
        self.shutdown()
        self.server_close()
