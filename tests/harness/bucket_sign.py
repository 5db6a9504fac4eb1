"""AWS Signature Version 4 for S3, independent of the product's implementation."""

import hashlib
import hmac
from urllib.parse import quote

ALGORITHM = "AWS4-HMAC-SHA256"
UNSIGNED = "UNSIGNED-PAYLOAD"
TIME_FORMAT = "%Y%m%dT%H%M%SZ"


def canonical_query(query):
    pairs = sorted((quote(name, safe=""), quote(str(value), safe="")) for name, value in query.items())
    return "&".join(f"{name}={value}" for name, value in pairs)


def signature(secret, scope, timestamp, method, path, query, headers, payload):
    """`path` and `query` are not percent-encoded; `headers` has the signed headers, with names in lower case."""
    names = sorted(headers)
    request = [method, quote(path), canonical_query(query),
               *(f"{name}:{' '.join(headers[name].split())}" for name in names), "", ";".join(names), payload]
    text = "\n".join([ALGORITHM, timestamp, scope, hashlib.sha256("\n".join(request).encode()).hexdigest()])
    key = f"AWS4{secret}".encode()
    for part in [*scope.split("/"), text]:
        key = hmac.digest(key, part.encode(), "sha256")
    return key.hex()
