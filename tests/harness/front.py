"""A reverse proxy with TLS in front of a gateway, whose faults the test selects."""

import contextlib
import datetime
import http.client
import pathlib
import socket
import ssl
import tempfile

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from .mock import Mock, body_of, send


class Authority:
    """A CA, whose certificate is in the file `path`."""

    def __init__(self):
        self.directory = tempfile.TemporaryDirectory(prefix="packhouse-ca-")
        pathlib.Path(self.directory.name).chmod(0o755)
        self.key = ec.generate_private_key(ec.SECP256R1())
        self.path = self.sign("ca", self.key, 30, x509.BasicConstraints(ca=True, path_length=None))

    def sign(self, name, key, days, extension):
        def named(text):
            return x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, text)])

        now = datetime.datetime.now(datetime.timezone.utc)
        certificate = x509.CertificateBuilder(
            named("ca"), named(name), key.public_key(), x509.random_serial_number()).not_valid_before(
            now - datetime.timedelta(30)).not_valid_after(now + datetime.timedelta(days)).add_extension(
            extension, critical=True).sign(self.key, hashes.SHA256())
        path = pathlib.Path(self.directory.name, f"{name}{days}.crt")
        path.write_bytes(certificate.public_bytes(serialization.Encoding.PEM))
        path.with_suffix(".key").write_bytes(key.private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
        return path

    def issue(self, host="localhost", days=30, alt_name=True):
        """Returns the files of a certificate that expires after `days`, and of its key."""
        path = self.sign(host, ec.generate_private_key(ec.SECP256R1()), days,
                         x509.SubjectAlternativeName([x509.DNSName(host)]) if alt_name
                         else x509.BasicConstraints(ca=False, path_length=None))
        return path, path.with_suffix(".key")


class Front(Mock):
    """Forwards https://localhost:PORT to the port `backend`. `seen` has the path and the headers of each request."""

    def __init__(self):
        self.authority, self.backend, self.seen = Authority(), None, []
        self.context = self.context_for()
        self.intercept = None  # a function of the request that may change it, or respond and return True
        self.listen(0)
        self.port = self.server.server_port
        self.url = f"https://localhost:{self.port}"

    def context_for(self, **certificate):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*self.authority.issue(**certificate))
        return context

    def listen(self, port):
        def finish_request(connection, address):
            with contextlib.suppress(OSError), self.context.wrap_socket(connection, server_side=True) as secured:
                secured.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self.server.RequestHandlerClass(secured, address, self.server)

        super().__init__(port=port)
        self.server.finish_request = finish_request

    def answer(self, request):
        self.seen.append((request.path, dict(request.headers)))
        body = body_of(request)
        if self.intercept and self.intercept(request):
            return
        try:
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.backend, timeout=120)) as backend:
                backend.request(request.command, request.path, body, dict(request.headers))
                response = backend.getresponse()
                send(request, response.status, response.read(), **dict(response.getheaders()))
        except (OSError, http.client.HTTPException):
            send(request, 502, b"Bad Gateway")

    def settings(self):
        return {"gateway.public_url": self.url, "gateway.outgoing_ca": self.authority.path,
                "gateway.probe_public_url": "on", "gateway.probe_interval": "1s"}

    @contextlib.contextmanager
    def changed(self, name, value):
        before = getattr(self, name)
        setattr(self, name, value)
        try:
            yield
        finally:
            setattr(self, name, before)

    def presenting(self, **certificate):
        return self.changed("context", self.context_for(**certificate))

    def responding(self, prefix, status, body=b"<html>"):
        """The proxy itself responds to the paths that begin with `prefix`."""
        return self.changed("intercept", lambda request: request.path.startswith(prefix) and not send(
            request, status, body))

    def refusing(self, part):
        """The proxy responds with 403 to the paths that contain `part`."""
        return self.changed("intercept", lambda request: part in request.path and not send(request, 403, b"<html>"))

    def dropping(self, header, prefix="/"):
        return self.changed("intercept", lambda request: request.path.startswith(prefix)
                            and request.headers.__delitem__(header))

    @contextlib.contextmanager
    def stopped(self):
        self.close()
        try:
            yield
        finally:
            url = self.url
            self.listen(self.port)
            self.url = url
