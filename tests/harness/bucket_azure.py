"""Azurite, the emulator of Azure Blob Storage, as a store for tests."""

import base64
import email.utils
import hmac
import os
import shutil
import ssl
from urllib.parse import parse_qsl, quote, urlencode, urlsplit
from xml.etree import ElementTree

import requests

from .bucket_store import RealStore, Store
from .cluster import ROOT, free_ports
from .mock import Mock, body_of, send
from .registry import ok
from .run import assert_installed
from .slapd import make_certificate

FOLDER = ROOT / "build/azurite"
VERSION = "2021-12-02"


class Azurite(RealStore):
    """With tls=True, it also accepts access tokens. It checks their times and audience, but not their signature."""

    kind, account = "azurite", "packhousetest"
    verifies_payload_hash = verifies_region = False

    def __init__(self, tls=False, **options):
        assert_installed(FOLDER)
        Store.__init__(self, free_ports(1), **options)
        self.program, self.secret = shutil.which("node"), base64.b64encode(os.urandom(64)).decode()
        self.write_credentials(self.account, self.secret)
        self.ca = self.dir / "tls.crt" if tls else None
        if tls:
            self.scheme = "https"
            make_certificate(self.dir, "tls", self.host)
        self.start()
        ok(self.call("PUT", query={"restype": "container"}))

    @property
    def url(self):
        return f"azure://{self.account}/{self.bucket}/{self.prefix}".rstrip("/")

    def settings(self, mode=None, **more):
        return super().settings(mode, **{"ca": self.ca, **more})

    def credentials_text(self, access_key, secret, token=None):
        return f"AZURE_STORAGE_SAS_TOKEN={token}\n" if token else f"AZURE_STORAGE_KEY={secret}\n"

    def start(self):
        tls = ("--oauth", "basic", "--cert", self.ca, "--key", self.dir / "tls.key") if self.ca else ()
        self.launch(FOLDER / "node_modules/azurite/dist/src/blob/main.js", "--disableTelemetry", "--silent",
                    "--blobHost", self.host, "--blobPort", str(self.port), "--location", self.dir, *tls,
                    AZURITE_ACCOUNTS=f"{self.account}:{self.secret}")

    def stop(self):
        """Azurite saves its metadata only every few seconds, and when it ends in good order."""
        self.process.terminate()
        self.process.wait(120)

    def sign(self, text):
        return base64.b64encode(hmac.digest(base64.b64decode(self.secret), text.encode(), "sha256")).decode()

    def sas(self, permissions, expiry="2099-01-01T00:00:00Z"):
        """A shared access signature for the container."""
        text = f"{permissions}\n\n{expiry}\n/blob/{self.account}/{self.bucket}\n\n\n\n{VERSION}\nc" + "\n" * 7
        return urlencode({"sp": permissions, "se": expiry, "sv": VERSION, "sr": "c", "sig": self.sign(text)})

    def call(self, method, key="/", query=None, body=b"", headers=None):
        path, query = quote(f"/{self.account}/{self.bucket}/{self.absolute(key)}".removesuffix("/")), query or {}
        headers = {"x-ms-date": email.utils.formatdate(usegmt=True), "x-ms-version": VERSION, **(headers or {})}
        if method == "PUT" and not query:
            headers["x-ms-blob-type"] = "BlockBlob"
        lines = [method, "", "", str(len(body) or ""), *[""] * 7, headers.get("Range", ""),
                 *(f"{name}:{value}" for name, value in sorted(headers.items()) if name.startswith("x-ms-")),
                 f"/{self.account}{path}", *(f"{name}:{value}" for name, value in sorted(query.items()))]
        headers["Authorization"] = f"SharedKey {self.account}:" + self.sign("\n".join(lines))
        with requests.Session() as session:
            session.trust_env = False
            return session.request(method, f"{self.endpoint}{path}?{urlencode(query, quote_via=quote)}", data=body,
                                   headers=headers, verify=str(self.ca) if self.ca else True, timeout=300)

    def list(self, below="", **more):
        found, query = {}, {"restype": "container", "comp": "list", "prefix": self.absolute(below), **more}
        while True:
            page = ElementTree.fromstring(ok(self.call("GET", query=query)).content)
            found.update((self.relative(one.findtext("Name")), int(one.findtext("Properties/Content-Length")))
                         for one in page.iterfind("Blobs/Blob"))
            if not page.findtext("NextMarker"):
                return found
            query["marker"] = page.findtext("NextMarker")

    def uploads(self):
        """The keys below the prefix that have only uncommitted blocks."""
        return sorted(self.list(include="uncommittedblobs").keys() - self.list().keys())


class StrictAccount(Mock):
    """Forwards requests to an Azurite with TLS, but first rejects the signed URLs that Azure would reject.

    - Under a SAS expiration policy, a SAS needs a start time (azure-docs, sas-expiration-policy). The text of the
      error is from issue 8845 of microsoft/AzureStorageExplorer.
    - revoke() invalidates all user delegation keys so far (azure-docs, storage-blob-user-delegation-sas-create-cli).
    """

    def __init__(self, store):
        self.store, self.keys, self.revoked = store, set(), set()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(store.ca, store.dir / "tls.key")
        super().__init__(store.host)
        self.server.RequestHandlerClass.do_DELETE = self.server.RequestHandlerClass.do_GET
        self.server.get_request = lambda: (context.wrap_socket(
            self.server.socket.accept()[0], server_side=True, do_handshake_on_connect=False), None)
        self.url = f"https://{self.address}"

    def revoke(self):
        self.revoked |= self.keys

    def answer(self, request):
        query, body = dict(parse_qsl(urlsplit(request.path).query)), body_of(request)
        detail = ("Policy violated by no signed start." if "sig" in query and "st" not in query
                  else "The key was revoked." if query.get("skt") in self.revoked else None)
        if detail:
            send(request, 403, authentication_failed(detail), **{"x-ms-error-code": "AuthenticationFailed"})
            return
        with requests.Session() as session:
            session.trust_env = False
            response = session.request(request.command, self.store.endpoint + request.path, data=body,
                                       headers=dict(request.headers), verify=str(self.store.ca), timeout=60)
        if query.get("comp") == "userdelegationkey":
            self.keys.add(ElementTree.fromstring(response.content).findtext("SignedStart"))
        send(request, response.status_code, response.content, Connection="close",
             **{name.title(): value for name, value in response.headers.items()
                if name.lower() not in ("connection", "keep-alive", "transfer-encoding")})


def authentication_failed(detail):
    return ("<Error><Code>AuthenticationFailed</Code><Message>Server failed to authenticate the request.</Message>"
            f"<AuthenticationErrorDetail>{detail}</AuthenticationErrorDetail></Error>").encode()
