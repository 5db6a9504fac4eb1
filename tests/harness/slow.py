"""A request whose body is sent piece by piece; a PATCH of an upload, unless said otherwise."""

import select
import socket
import struct

from .registry import open_connection
from .run import wait_for


class Slow:
    def __init__(self, user, place, length, gateway=1, method="PATCH", media="application/octet-stream"):
        self.connection = open_connection(user.cluster.url(gateway), ca=user.cluster.ca)
        self.connection.putrequest(method, place)
        for name, value in (("Authorization", f"Bearer {user.token}"), ("Content-Length", str(length)),
                            ("Content-Type", media)):
            self.connection.putheader(name, value)
        self.connection.endheaders()

    def send(self, data):
        self.connection.send(data)

    def has_answer(self):
        """Is there one already, before the body's end?"""
        return bool(select.select([self.connection.sock], [], [], 0)[0])

    def answer(self):
        """The answer, its text as .body."""
        got = self.connection.getresponse()
        got.body = got.read()
        return got

    def break_off(self, reset=False):
        """Closes in the middle; with reset as somebody whose machine was restarted."""
        if reset:
            self.connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.connection.close()

    def wait_until_read(self):
        """Waits until the server has read all that was sent. A reset discards what is still in a socket buffer."""
        client, server = self.connection.sock.getsockname()[1], self.connection.sock.getpeername()[1]

        def is_read():
            with open("/proc/net/tcp", encoding="ascii") as file:
                rows = [line.split()[1:5] for line in file.readlines()[1:]]
            queues = {(int(near[-4:], 16), int(far[-4:], 16)): sizes for near, far, _, sizes in rows}  # send:receive
            return queues.get((client, server), "")[:8] == queues.get((server, client), "")[9:] == "00000000"

        wait_for("the server does not read the body", is_read)
