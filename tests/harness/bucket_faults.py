"""The faults that the S3 mock injects, and the requests that they select."""

import dataclasses
import random
import re
import threading

from .run import wait_for


@dataclasses.dataclass(eq=False)
class Request:
    op: str  # get, head, put, delete, list, create, part, complete, abort or unsupported
    key: str  # as Store.relative() returns it
    query: dict
    headers: object
    part: int  # 0 unless op is "part"
    size: int = 0  # of the request body
    access_key: str = ""
    status: int = 0  # 0 until the response begins
    code: str = ""  # of an error

    def matches(self, op=None, key="", part=None, prefix="", larger_than=-1):
        """op: one name or several; key: a regular expression that must match the beginning of the key; prefix: a part
        of the prefix of a listing; larger_than: bytes of the request body."""
        return ((op is None or self.op in ([op] if isinstance(op, str) else op)) and re.match(key, self.key)
                and part in (None, self.part) and prefix in self.query.get("prefix", "") and self.size > larger_than)


class S3Error(Exception):
    def __init__(self, status, code, message=""):
        super().__init__(message or code)
        self.status, self.code = status, code


class Fault:
    """Applies to `share` of the matching requests, at most `times` times. As a context manager, it ends on exit."""

    def __init__(self, kind, match, times=None, share=1, error=None):
        self.kind, self.match, self.times, self.share, self.error = kind, match, times, share, error
        self.requests = []  # those that it was applied to
        self.released = threading.Event()

    def applies(self, request):
        if (self.released.is_set() or len(self.requests) == self.times or not request.matches(**self.match)
                or random.random() >= self.share):
            return False
        self.requests.append(request)
        return True

    def wait(self, count=1):
        """Waits until it has been applied to `count` requests, and returns the last of them."""
        wait_for(f"no request matches {self.match}", lambda: len(self.requests) >= count)
        return self.requests[count - 1]

    def release(self):
        """Ends the fault. Held requests continue."""
        self.released.set()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.release()


class Faults:
    """The fault methods of MockStore. `match` stands for op=, key= and part=, as in Request.matches()."""

    def __init__(self):
        self.faults, self.lock = [], threading.Lock()
        self.heal()

    def heal(self):
        """Ends all faults."""
        for fault in self.faults:
            fault.release()
        self.faults = []
        self.empty_listings = False
        self.hide_for = 0  # seconds for which an object that is written from now on is not found or listed
        self.clock_ahead = 0  # seconds
        self.ignores_ranges = self.ignores_payload_hash = False
        self.whole_range_status = 206  # for a range that covers the whole object
        self.requires_md5 = False  # like a bucket with Object Lock
        self.public = False  # anonymous clients may read objects
        # Like a bucket policy that denies s3:authType REST-QUERY-STRING (Amazon S3's policy keys for Signature V4).
        self.rejects_signed_urls = False
        self.page_size = 1000
        self.storage_classes = {}  # by key; only reported, so use refuse() to make an object unreadable

    def add_fault(self, *arguments, **options):
        self.faults.append(fault := Fault(*arguments, **options))
        return fault

    def refuse(self, status=503, code="SlowDown", share=1, times=None, message="", **match):
        """Responds with an error and changes nothing. refuse(200, "InternalError", op="complete") is valid in S3."""
        return self.add_fault("refuse", match, times, share, (status, code, message))

    def fail_after(self, status=500, code="InternalError", times=1, **match):
        """Executes the request, and then responds with an error."""
        return self.add_fault("fail_after", match, times, error=(status, code))

    def lose_response(self, times=1, **match):
        """Executes the request, and then closes the connection without a response."""
        return self.add_fault("lose_response", match, times)

    def hold(self, times=1, **match):
        """Receives the request, but does not execute it until release()."""
        return self.add_fault("hold", match, times)

    def hold_response(self, times=1, **match):
        """Executes the request, but does not respond until release()."""
        return self.add_fault("hold_response", match, times)

    def hold_body(self, times=1, op="get", **match):
        """Sends half of the response body, and the rest after release()."""
        return self.add_fault("hold_body", {"op": op, **match}, times)

    def break_body(self, times=1, op="get", **match):
        """Sends half of the response body, and closes the connection."""
        return self.add_fault("break_body", {"op": op, **match}, times)

    def flip_bit(self, times=1, op=("put", "part"), key="blobs/", **match):
        """Changes one bit of what it stores or, with op="get", of what it sends."""
        return self.add_fault("flip_bit", {"op": op, "key": key, **match}, times)

    def fault(self, kind, request):
        with self.lock:
            return next((one for one in self.faults if one.kind == kind and one.applies(request)), None)

    def block(self, kind, request):
        if fault := self.fault(kind, request):
            fault.released.wait(1500)

    def fail(self, kind, request):
        if fault := self.fault(kind, request):
            raise S3Error(*fault.error)
