"""Mocks of the three sources of temporary credentials. Each issues credentials that its MockStore accepts."""

import os
from urllib.parse import parse_qsl, urlsplit

from .bucket_mock import document, iso_time, xml
from .mock import Mock, body_of, send


class CredentialSource(Mock):
    def __init__(self, store, lifetime=3600):
        self.store, self.lifetime = store, lifetime
        self.issued = []  # Credentials
        self.requests = []  # (method, path)
        self.failure = None  # an HTTP status for all requests
        self.token_file = store.dir / f"{self.name}.token"
        self.rotate_token()
        super().__init__()

    def rotate_token(self):
        """Replaces the token file. The previous token is refused from now on."""
        self.token = os.urandom(24).hex()
        new = self.token_file.with_suffix(".new")
        new.write_text(self.token, encoding="ascii")
        new.chmod(0o644)
        new.rename(self.token_file)

    def settings(self, mode=None, **more):
        """All bucket.* settings, as Store.settings() returns them."""
        return self.store.settings(mode, **{"credentials": self.name, "credentials_file": None,
                                            "credentials_url": self.url, **self.own_settings(), **more})

    def own_settings(self):
        return {}

    def answer(self, request):
        self.requests.append((request.command, urlsplit(request.path).path))
        body = body_of(request)
        if self.failure:
            send(request, self.failure)
        else:
            self.respond(request, body)

    def issue(self, token_field):
        self.issued.append(issued := self.store.issue_credentials(self.lifetime))
        return {"AccessKeyId": issued.access_key, "SecretAccessKey": issued.secret, token_field: issued.token,
                "Expiration": iso_time(issued.expires).replace(".000", "")}


class WebIdentity(CredentialSource):
    """AssumeRoleWithWebIdentity of STS."""

    name, role = "web_identity", "arn:aws:iam::123456789012:role/packhouse"

    def own_settings(self):
        return {"token_file": self.token_file, "role": self.role}

    def respond(self, request, body):
        form = dict(parse_qsl(body.decode() or urlsplit(request.path).query))
        if (form.get("Action"), form.get("Version")) != ("AssumeRoleWithWebIdentity", "2011-06-15"):
            status, code = 400, "InvalidAction"
        elif not 2 <= len(form.get("RoleSessionName", "")) <= 64:
            status, code = 400, "ValidationError"
        elif form.get("WebIdentityToken") != self.token:
            status, code = 400, "InvalidIdentityToken"
        elif form.get("RoleArn") != self.role:
            status, code = 403, "AccessDenied"
        else:
            status, code = 200, None
        if code:
            reply = document("ErrorResponse", xml("Error", Type="Sender", Code=code, Message=code))
        else:
            reply = document("AssumeRoleWithWebIdentityResponse",
                             xml("AssumeRoleWithWebIdentityResult", xml("Credentials", **self.issue("SessionToken"))))
        send(request, status, reply, **{"Content-Type": "text/xml"})


class ContainerAgent(CredentialSource):
    """The agent of ECS or of EKS Pod Identity. It requires the token as the Authorization header."""

    name, path = "container", "/v1/credentials"

    def own_settings(self):
        return {"credentials_url": self.url + self.path, "token_file": self.token_file}

    def respond(self, request, _):
        if (request.command, request.path) != ("GET", self.path):
            send(request, 404)
        elif request.headers["Authorization"] != self.token:
            send(request, 401, {"code": "AccessDenied", "message": "the authorization token is invalid"})
        else:
            send(request, 200, self.issue("Token"))


class InstanceMetadata(CredentialSource):
    """IMDSv2. Requests without a session token get 401."""

    name, role, path = "instance", "packhouse-role", "/latest/meta-data/iam/security-credentials/"

    def respond(self, request, _):
        if (request.command, request.path) == ("PUT", "/latest/api/token"):
            valid = 1 <= int(request.headers.get("X-aws-ec2-metadata-token-ttl-seconds", 0)) <= 21600
            send(request, 200 if valid else 400, self.token.encode() if valid else b"")
        elif request.headers["X-aws-ec2-metadata-token"] != self.token:
            send(request, 401)
        elif (request.command, request.path) == ("GET", self.path):
            send(request, 200, self.role.encode())
        elif (request.command, request.path) == ("GET", self.path + self.role):
            send(request, 200, {"Code": "Success", "Type": "AWS-HMAC", **self.issue("Token")})
        else:
            send(request, 404)
