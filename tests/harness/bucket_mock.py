"""An S3 server in memory that verifies signatures, records requests and injects faults."""

import base64
import calendar
import collections
import contextlib
import hashlib
import http.server
import os
import re
import socket
import ssl
import threading
import time
import zlib
from urllib.parse import parse_qsl, quote, unquote
from xml.etree import ElementTree
from xml.sax.saxutils import escape

from . import bucket_sign as sign
from .bucket_faults import Faults, Request, S3Error
from .bucket_store import Store, flipped
from .cluster import free_ports
from .run import run

Credentials = collections.namedtuple("Credentials", "access_key secret token expires")
Object = collections.namedtuple("Object", "data etag written visible")
Upload = collections.namedtuple("Upload", "key parts")  # parts: {number: Object}


def xml(name, *children, **fields):
    inner = "".join(f"<{tag}>{escape(str(text), {chr(34): '&quot;'})}</{tag}>" for tag, text in fields.items())
    return f"<{name}>{inner}{''.join(children)}</{name}>"


def document(name, *children, **fields):
    body = xml(name, *children, **fields)
    if name != "Error":
        body = body.replace(">", ' xmlns="http://s3.amazonaws.com/doc/2006-03-01/">', 1)
    return f'<?xml version="1.0" encoding="UTF-8"?>\n{body}'.encode()


def iso_time(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(seconds))


def operation(method, key, query):
    if not key:
        return "list" if method == "GET" and query.get("list-type") == "2" else "unsupported"
    if "uploadId" in query:
        return {"PUT": "part", "POST": "complete", "DELETE": "abort"}.get(method, "unsupported")
    if method == "POST":
        return "create" if "uploads" in query else "unsupported"
    return method.lower()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        self.server.connections.add(self.connection)
        with contextlib.suppress(OSError):
            super().handle()
        self.server.connections.discard(self.connection)

    def do_GET(self):
        self.server.store.serve(self)

    do_HEAD = do_PUT = do_POST = do_DELETE = do_GET

    def date_time_string(self, timestamp=None):
        return super().date_time_string(self.server.store.now())

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 1024


class MockStore(Store, Faults):
    """list(), read(), write(), delete() and uploads() access its memory: they are not recorded and see no faults.

    Like the strictest real stores, it always refuses parts of unequal size, checksum headers, aws-chunked bodies,
    conditional writes, copies and DeleteObjects.
    """

    kind = "mock"

    def __init__(self, tls=False, **options):
        Store.__init__(self, free_ports(1), **options)
        Faults.__init__(self)
        self.objects, self.multipart = {}, {}  # by absolute key; by upload id
        self.credentials = {self.access_key: Credentials(self.access_key, self.secret, None, None)}
        self.requests, self.running = [], threading.Event()
        self.server, self.ca = None, None
        if tls:
            self.scheme, self.ca = "https", self.dir / "ca.pem"
            run("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=bucket", "-addext",
                f"subjectAltName=IP:{self.host}", "-keyout", self.dir / "key.pem", "-out", self.ca)
            self.ca.chmod(0o644)
        self.start()

    def settings(self, mode=None, **more):
        return super().settings(mode, **{"ca": self.ca, **more})

    def start(self):
        server = Server((self.host, self.port), Handler)
        server.store, server.connections = self, set()
        if self.ca:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(self.ca, self.dir / "key.pem")
            server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        self.server = server
        self.resume()
        threading.Thread(target=server.serve_forever, args=(0.1,), daemon=True).start()

    def stop(self):
        if self.server:
            self.server.shutdown()
            self.server.server_close()
            for connection in self.server.connections.copy():
                with contextlib.suppress(OSError):
                    connection.shutdown(socket.SHUT_RDWR)
            self.server = None

    def pause(self):
        self.running.clear()

    def resume(self):
        self.running.set()

    # contents

    def list(self, below=""):
        start = self.absolute(below)
        return {self.relative(key): len(one.data) for key, one in self.objects.copy().items() if key.startswith(start)}

    def read(self, key):
        found = self.objects.get(self.absolute(key))
        return found.data if found else None

    def write(self, key, data, age=0):
        """age: seconds by which its modification time is in the past."""
        self.objects[self.absolute(key)] = self.new_object(data)._replace(written=self.now() - age, visible=0)

    def delete(self, key):
        self.objects.pop(self.absolute(key), None)

    def uploads(self):
        return sorted(self.relative(upload.key) for upload in self.multipart.copy().values())

    def seen(self, op=None, key="blobs/", part=None):
        """The recorded requests that match; by default, all requests for blobs. `requests.clear()` resets them."""
        return [request for request in self.requests.copy() if request.matches(op, key, part)]

    def issue_credentials(self, lifetime):
        """Temporary credentials that expire after `lifetime` seconds."""
        issued = Credentials("ASIA" + os.urandom(8).hex().upper(), os.urandom(20).hex() + "/+",
                             os.urandom(400).hex() + "/+==", int(self.now() + lifetime))
        self.credentials[issued.access_key] = issued
        return issued

    # the server

    def now(self):
        return time.time() + self.clock_ahead

    def new_object(self, data):
        return Object(data, f'"{len(data):024x}{zlib.crc32(data):08x}"', self.now(), time.monotonic() + self.hide_for)

    def serve(self, handler):
        self.running.wait(1500)
        path, _, query = handler.path.partition("?")
        path, query = unquote(path), dict(parse_qsl(query, keep_blank_values=True))
        hosted = re.match(r"(.+)\.localhost:", handler.headers.get("Host", ""))
        bucket, _, key = (f"{hosted[1]}{path}" if hosted else path[1:]).partition("/")
        request = Request(operation(handler.command, key, query), self.relative(key), query, handler.headers,
                          int(query.get("partNumber", 0)), int(handler.headers.get("Content-Length", 0)))
        self.requests.append(request)
        body = handler.rfile.read(request.size)
        if len(body) < request.size:
            raise ConnectionError("the request body is incomplete")
        try:
            self.check_headers(handler)
            self.authenticate(request, handler.command, path, body)
            self.check_md5(request, body)
            if bucket != self.bucket:
                raise S3Error(404, "NoSuchBucket")
            self.block("hold", request)
            self.fail("refuse", request)
            if body and self.fault("flip_bit", request):
                body = flipped(body)
            status, headers, body = getattr(self, "serve_" + request.op)(request, key, body)
            self.fail("fail_after", request)
        except S3Error as error:
            status, headers, request.code = error.status, {}, error.code
            body = document("Error", Code=error.code, Message=error)
        self.respond(handler, request, status, headers, body)

    def respond(self, handler, request, status, headers, body):
        self.block("hold_response", request)
        if self.fault("lose_response", request):
            raise ConnectionError("the response is lost")
        request.status = status
        handler.send_response(status)
        for name, value in {**headers, **({"Content-Length": len(body)} if status != 204 else {})}.items():
            handler.send_header(name, value)
        handler.end_headers()
        if handler.command == "HEAD" or not body:
            return
        body = memoryview(body)
        handler.wfile.write(body[:len(body) // 2])
        self.block("hold_body", request)
        if self.fault("break_body", request):
            raise ConnectionError("the body is broken")
        self.running.wait(1500)
        handler.wfile.write(body[len(body) // 2:])

    def check_headers(self, handler):
        for name in handler.headers:
            if re.match(r"x-amz-(checksum|sdk-checksum|trailer|copy-source|decoded)|if-(none-)?match|transfer-encoding",
                        name.lower()):
                handler.close_connection = True
                raise S3Error(501, "NotImplemented", f"the header {name} is not supported")
        if handler.command == "PUT" and "Content-Length" not in handler.headers:
            raise S3Error(411, "MissingContentLength")

    def check_md5(self, request, body):
        md5 = request.headers["Content-MD5"]
        if md5 and base64.b64decode(md5) != hashlib.md5(body).digest():
            raise S3Error(400, "BadDigest")
        if not md5 and self.requires_md5 and request.op in ("put", "part"):
            raise S3Error(400, "InvalidRequest", "Object Lock requires the header Content-MD5")

    def parse_authorization(self, request):
        """(credential, signed headers, signature, timestamp, session token, payload hash)"""
        query, headers = request.query, request.headers
        if "X-Amz-Signature" in query:
            if "Authorization" in headers:
                raise S3Error(400, "InvalidArgument", "only one authentication mechanism is allowed")
            fields = [query.get("X-Amz-" + name) for name in ("Credential", "SignedHeaders", "Signature", "Date")]
            if (None in fields or query.get("X-Amz-Algorithm") != sign.ALGORITHM
                    or not 1 <= int(query.get("X-Amz-Expires", 0)) <= 7 * 86400):
                raise S3Error(400, "AuthorizationQueryParametersError")
            return *fields, query.get("X-Amz-Security-Token"), sign.UNSIGNED
        if "Authorization" not in headers:
            raise S3Error(403, "AccessDenied")
        fields = re.fullmatch(sign.ALGORITHM + r" Credential=(\S+), ?SignedHeaders=(\S+), ?Signature=(\w+)",
                              headers["Authorization"])
        if not fields or not headers["x-amz-date"] or not headers["x-amz-content-sha256"]:
            raise S3Error(400, "AuthorizationHeaderMalformed")
        return *fields.groups(), headers["x-amz-date"], headers["x-amz-security-token"], headers["x-amz-content-sha256"]

    def authenticate(self, request, method, path, body):
        query, headers = dict(request.query), request.headers
        presigned = query.pop("X-Amz-Signature", None)
        if self.public and request.op in ("get", "head") and not presigned and "Authorization" not in headers:
            return
        credential, names, proof, timestamp, token, payload = self.parse_authorization(request)
        request.access_key, _, scope = credential.partition("/")
        known, names = self.credentials.get(request.access_key), names.split(";")
        if scope != f"{timestamp[:8]}/{self.region}/s3/aws4_request":
            raise S3Error(400, "AuthorizationHeaderMalformed", f"the scope is wrong; expecting '{self.region}'")
        if not known:
            raise S3Error(403, "InvalidAccessKeyId")
        if token != known.token:
            raise S3Error(400, "InvalidToken")
        if {name for name in map(str.lower, headers) if name == "host" or name.startswith("x-amz-")} - set(names):
            raise S3Error(403, "AccessDenied", "there are headers in the request that are not signed")
        signed = {name: headers.get(name, "") for name in names}
        if names != sorted(names) or proof != sign.signature(known.secret, scope, timestamp, method, path, query,
                                                             signed, payload):
            raise S3Error(403, "SignatureDoesNotMatch")
        if known.expires and self.now() > known.expires:
            raise S3Error(400, "ExpiredToken")
        age = self.now() - calendar.timegm(time.strptime(timestamp, sign.TIME_FORMAT))
        if presigned and not -900 <= age <= int(query["X-Amz-Expires"]):
            raise S3Error(403, "AccessDenied", "the request has expired or is not yet valid")
        if presigned and self.rejects_signed_urls:
            raise S3Error(403, "AccessDenied", "the policy denies signed URLs")
        if not presigned and abs(age) > 900:
            raise S3Error(403, "RequestTimeTooSkewed")
        if payload != sign.UNSIGNED and not self.ignores_payload_hash and payload != hashlib.sha256(body).hexdigest():
            raise S3Error(400, "XAmzContentSHA256Mismatch")

    def serve_unsupported(self, *_):
        raise S3Error(501, "NotImplemented")

    def serve_get(self, request, key, _):
        found = self.objects.get(key)
        if not found or found.visible > time.monotonic():
            raise S3Error(404, "NoSuchKey")
        data = memoryview(flipped(found.data) if self.fault("flip_bit", request) else found.data)
        headers = {"ETag": found.etag, "Accept-Ranges": "bytes", "Content-Type": "application/octet-stream"}
        if request.key in self.storage_classes:
            headers["x-amz-storage-class"] = self.storage_classes[request.key]
        wanted = re.fullmatch(r"bytes=(?=.*\d)(\d*)-(\d*)", request.headers.get("Range", ""))
        if not wanted or self.ignores_ranges:
            return 200, headers, data
        first = int(wanted[1]) if wanted[1] else max(len(data) - int(wanted[2]), 0)
        last = min(int(wanted[2]), len(data) - 1) if wanted[1] and wanted[2] else len(data) - 1
        if first > last:
            raise S3Error(416, "InvalidRange")
        if last - first + 1 == len(data) and self.whole_range_status == 200:
            return 200, headers, data
        return 206, {**headers, "Content-Range": f"bytes {first}-{last}/{len(data)}"}, data[first:last + 1]

    serve_head = serve_get

    def serve_put(self, _, key, body):
        self.objects[key] = stored = self.new_object(body)
        return 200, {"ETag": stored.etag}, b""

    def serve_delete(self, _, key, __):
        self.objects.pop(key, None)
        return 204, {}, b""

    def serve_list(self, request, *_):
        query, now = request.query, time.monotonic()
        after = bytes.fromhex(query.get("continuation-token", "").strip("/+=")).decode() or query.get("start-after", "")
        found = sorted((key, one) for key, one in self.objects.copy().items() if not self.empty_listings
                       and key.startswith(query.get("prefix", "")) and key > after and one.visible <= now)
        page = found[:min(int(query.get("max-keys", 1000)), self.page_size)]
        more = {"NextContinuationToken": f"/+{page[-1][0].encode().hex()}="} if 0 < len(page) < len(found) else {}
        encode = str
        if query.get("encoding-type") == "url":
            encode, more["EncodingType"] = quote, "url"
        entries = [xml("Contents", Key=encode(key), LastModified=iso_time(one.written), ETag=one.etag,
                       Size=len(one.data), StorageClass=self.storage_classes.get(self.relative(key), "STANDARD"))
                   for key, one in page]
        return 200, {}, document("ListBucketResult", *entries, Name=self.bucket, Prefix=query.get("prefix", ""),
                                 KeyCount=len(page), IsTruncated=str("NextContinuationToken" in more).lower(), **more)

    def serve_create(self, _, key, __):
        upload_id = os.urandom(12).hex() + "+/="
        self.multipart[upload_id] = Upload(key, {})
        return 200, {}, document("InitiateMultipartUploadResult", Bucket=self.bucket, Key=key, UploadId=upload_id)

    def find_upload(self, request, key):
        upload = self.multipart.get(request.query["uploadId"])
        if not upload or upload.key != key:
            raise S3Error(404, "NoSuchUpload")
        return upload

    def serve_part(self, request, key, body):
        if not 1 <= request.part <= 10000:
            raise S3Error(400, "InvalidArgument", "the part number must be between 1 and 10000")
        self.find_upload(request, key).parts[request.part] = part = self.new_object(body)
        return 200, {"ETag": part.etag}, b""

    def serve_complete(self, request, key, body):
        upload = self.find_upload(request, key)
        try:
            listed = [(int(part.findtext("{*}PartNumber")), part.findtext("{*}ETag").strip('"'))
                      for part in ElementTree.fromstring(body).iterfind("{*}Part")]
        except (ElementTree.ParseError, AttributeError, TypeError, ValueError):
            listed = []
        if not listed:
            raise S3Error(400, "MalformedXML")
        if [number for number, _ in listed] != sorted(dict(listed)):
            raise S3Error(400, "InvalidPartOrder")
        if any(number not in upload.parts or upload.parts[number].etag != f'"{etag}"' for number, etag in listed):
            raise S3Error(400, "InvalidPart")
        parts = [upload.parts[number].data for number, _ in listed]
        if any(len(part) < 5 << 20 for part in parts[:-1]):
            raise S3Error(400, "EntityTooSmall")
        if any(len(part) != len(parts[0]) for part in parts[:-1]) or len(parts[-1]) > len(parts[0]):
            raise S3Error(400, "InvalidPart", "all parts except the last must have the same size")
        self.objects[key] = stored = self.new_object(b"".join(parts))
        self.multipart.pop(request.query["uploadId"], None)
        return 200, {}, document("CompleteMultipartUploadResult", Bucket=self.bucket, Key=key, ETag=stored.etag)

    def serve_abort(self, request, key, _):
        self.find_upload(request, key)
        self.multipart.pop(request.query["uploadId"], None)
        return 204, {}, b""
