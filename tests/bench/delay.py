"""Proxies that lengthen each round trip: from a client to a registry, or from a gateway to its storage daemons."""

import contextlib
import fcntl
import os
import queue
import re
import socket
import socketserver
import threading
import time

from sides import Packhouse

DAEMONS, PROXIES = "127.0.0.1", "127.0.0.2"
MIB = 1 << 20
IN_FLIGHT = 4096  # reads per connection: 64 MiB even if each returns a single TLS record


class DelayingProxy(socketserver.ThreadingTCPServer):
    """Delays the requests by the whole round trip, so that the kernel can forward the responses without a copy."""

    daemon_threads, allow_reuse_address, request_queue_size = True, True, 128

    def __init__(self, port, seconds):
        super().__init__((PROXIES, port), None)
        self.seconds = seconds
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, client_address):
        with contextlib.suppress(OSError), socket.create_connection((DAEMONS, self.server_address[1])) as daemon:
            delayed = queue.Queue(IN_FLIGHT)
            for end in request, daemon:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=self.receive, args=(request, delayed), daemon=True).start()
            threading.Thread(target=send_when_due, args=(delayed, daemon), daemon=True).start()
            forward(daemon, request)

    def receive(self, source, delayed):
        with contextlib.suppress(OSError):
            while data := source.recv(MIB):
                delayed.put((time.monotonic() + self.seconds, data))
        delayed.put(None)


class Relay(DelayingProxy):
    """Puts a registry at a distance for the length of a `with` block."""

    def finish_request(self, request, client_address):
        time.sleep(self.seconds)  # TCP's handshake
        super().finish_request(request, client_address)

    def __exit__(self, *_):
        self.socket.shutdown(socket.SHUT_RDWR)  # wakes serve_forever()
        self.shutdown()
        self.server_close()


def send_when_due(delayed, target):
    with contextlib.suppress(OSError):
        for due, data in iter(delayed.get, None):
            if (early := due - time.monotonic()) > 0:
                time.sleep(early)
            target.sendall(data)
        target.shutdown(socket.SHUT_WR)


def forward(source, target):
    output, intake = os.pipe()
    try:
        fcntl.fcntl(intake, fcntl.F_SETPIPE_SZ, MIB)
        while left := os.splice(source.fileno(), intake, MIB):
            while left:
                left -= os.splice(output, target.fileno(), left)
    finally:
        os.close(output)
        os.close(intake)


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex((DAEMONS, port)) == 0


class Delayed(Packhouse):
    """The daemons advertise another loopback address, on which the proxies listen at the same ports."""

    def __init__(self, milliseconds, *arguments):
        super().__init__(*arguments)
        self.seconds, self.proxies = milliseconds / 1000, []

    def start(self):
        self.options += ["--set", f"storage.advertise={PROXIES}"]
        threading.Thread(target=self.start_proxies, daemon=True).start()
        super().start()

    def start_proxies(self):
        """deploy/up requires a daemon's ports to be free before it starts it, and to be reachable afterward."""
        deadline, started = time.monotonic() + 600, set()
        while len(started) < 4 * self.storage and time.monotonic() < deadline:
            time.sleep(0.1)
            with contextlib.suppress(OSError):
                ports = (self.folder / "packhouse.ports").read_text(encoding="ascii")
                for port in re.findall(r"(?m)^storage-\d+(?:\.bulk|\.read|\.write)?=(\d+)$", ports):
                    if port not in started and is_listening(int(port)):
                        self.proxies.append(DelayingProxy(int(port), self.seconds))
                        started.add(port)

    def stop(self, keep):
        super().stop(keep)
        for proxy in self.proxies:
            proxy.shutdown()
            proxy.server_close()
