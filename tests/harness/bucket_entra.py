"""Entra ID's token endpoint and Azure's instance metadata service, as one mock on a loopback address."""

import base64
import json
import time
from urllib.parse import parse_qsl, urlsplit

from .mock import Mock, body_of, send

CLIENT, TENANT = "11111111-2222-3333-4444-555555555555", "66666666-7777-8888-9999-000000000000"


class Entra(Mock):
    """`seen` has the path and the parameters of each request. Responses in `scripted` are sent first.

    The metadata service responds with 404 or 410 during its updates, and throttles with 429 (Microsoft Learn,
    how-to-use-vm-token, "Retry guidance").
    """

    def __init__(self, store):
        self.store, self.seen, self.scripted, self.lifetime = store, [], [], 3600
        self.token_file = store.dir / "federated-token"
        self.token_file.write_text("first.assertion\n", encoding="ascii")
        super().__init__()

    def settings(self, credentials, **more):
        """Always has the mock's address, so that no process uses a default one."""
        url = f"{self.url}/{TENANT}/oauth2/v2.0/token" if credentials == "web_identity" else self.url
        return {**self.store.settings(**{"credentials": credentials, "credentials_file": None, "role": CLIENT,
                                         "token_file": self.token_file, **more}), "bucket.credentials_url": url}

    def access_token(self, now=None, oid=CLIENT):
        now = now or int(time.time())
        claims = {"aud": "https://storage.azure.com", "iss": f"https://sts.windows.net/{TENANT}/", "oid": oid,
                  "tid": TENANT, "iat": now, "nbf": now - 60, "exp": now + self.lifetime + 600, "jti": len(self.seen)}
        parts = (json.dumps(part).encode() for part in ({"alg": "RS256", "typ": "JWT"}, claims, "signature"))
        return ".".join(base64.urlsafe_b64encode(part).decode().rstrip("=") for part in parts)

    def answer(self, request):
        url, now = urlsplit(request.path), int(time.time())
        self.seen.append((url.path, dict(parse_qsl(url.query or body_of(request).decode()))))
        if self.scripted:
            send(request, *self.scripted.pop(0))
        elif request.command == "POST":
            send(request, 200, {"access_token": self.access_token(now), "expires_in": self.lifetime})
        elif request.headers["Metadata"] == "true":  # a cached token, which was issued for a day
            send(request, 200, {"access_token": self.access_token(now), "expires_in": "86400",
                                "expires_on": str(now + self.lifetime)})
        else:
            send(request, 400, {"error": "invalid_request", "error_description": "no Metadata header"})
