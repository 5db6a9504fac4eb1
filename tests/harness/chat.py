"""Mock chat and monitoring services, which check each request's form, size and signature."""

import base64
import hmac
import json
import secrets
import time
import urllib.parse

from harness.mock import Mock, body_of, send
from harness.run import wait_for

CHAT_FORMATS = ("slack", "teams", "feishu", "dingtalk", "wecom")
# The responses to an accepted, a refused and a rate-limited request.
RESPONSES = {
    "slack": ((200, b"ok"), (400, b"invalid_payload"), (429, b"rate_limited")),
    "teams": ((202, b""), (400, {"error": {"code": "InvalidRequestContent"}}),
              (200, b"Microsoft Teams endpoint returned HTTP error 429")),
    "feishu": ((200, {"code": 0}), (200, {"code": 19021, "msg": "sign match fail"}), (200, {"code": 11232})),
    "dingtalk": ((200, {"errcode": 0}), (200, {"errcode": 310000, "errmsg": "sign not match"}),
                 (200, {"errcode": 410100})),
    "wecom": ((200, {"errcode": 0}), (200, {"errcode": 40058, "errmsg": "invalid"}), (200, {"errcode": 45009})),
    "heartbeat": ((200, b"OK"), (200, b"OK (not found)"), (200, b"OK (rate limited)")),
}


class Service(Mock):
    """`messages` has the accepted texts. `clock` returns the time against which signatures are checked."""

    def __init__(self, kind, clock=time.time):
        super().__init__()
        self.kind, self.clock, self.messages, self.limited = kind, clock, [], False
        self.token, self.secret = secrets.token_hex(12), "SEC" + secrets.token_hex(12)
        self.url += f"/send?key={self.token}" if kind in ("dingtalk", "wecom", "teams") else f"/hook/{self.token}"
        self.config = {"url": self.url, "format": kind}
        if kind in ("feishu", "dingtalk"):
            self.config["secret"] = self.secret

    def verify(self, fields, per_second):
        stamped = f"{fields['timestamp']}\n{self.secret}".encode()
        key, text = (stamped, b"") if self.kind == "feishu" else (self.secret.encode(), stamped)
        assert base64.b64decode(fields["sign"]) == hmac.digest(key, text, "sha256")
        assert abs(int(fields["timestamp"]) / per_second - self.clock()) < 3600

    def text_of(self, request, body):
        if self.kind == "heartbeat":
            assert request.command == "GET" and not body
            return "heartbeat"
        assert request.command == "POST" and request.headers["Content-Type"] == "application/json"
        body = json.loads(body)
        if self.kind == "slack":
            return body["text"]
        if self.kind == "teams":
            [attachment] = body["attachments"]
            assert (body["type"], attachment["contentType"]) == ("message", "application/vnd.microsoft.card.adaptive")
            return attachment["content"]["body"][0]["text"] + "\n" + attachment["content"]["actions"][0]["url"]
        if self.kind == "feishu":
            self.verify(body, 1)
            return body["content"][body["msg_type"]]
        if self.kind == "dingtalk":
            self.verify(dict(urllib.parse.parse_qsl(request.path.partition("?")[2])), 1000)
        return body[body["msgtype"]]["content"]

    def answer(self, request):
        (accepted, refused, limited), body = RESPONSES[self.kind], body_of(request)
        if self.token not in request.path:
            return send(request, 404, f"no webhook {request.path[-24:]}".encode(), Location=request.path)
        if self.limited:
            return send(request, *limited)
        try:
            text = self.text_of(request, body)
            assert len(text) <= 2000 and len(text.encode()) <= 2048
        except (AssertionError, LookupError, ValueError):
            return send(request, *refused)
        self.messages.append(text)
        return send(request, *accepted)

    def wait(self, text):
        """Returns the first message that contains the text."""
        wait_for(f"no {self.kind} message contains {text}", lambda: any(text in one for one in self.messages))
        return next(one for one in self.messages if text in one)
