"""Profiles of the mock upstream that imitate hosted registries.

No live service was contacted. Each behavior comes from the public source that its comment cites; OWNER/NAME#N is an
issue on GitHub. A profile always shows the behavior, even if the service does so only for some accounts or under load.

    with contextlib.closing(Ghcr(upstream)) as service:
        cache = Cache(cluster, service, **service.reader)
"""

import re
from http.server import BaseHTTPRequestHandler
from typing import Any

from .mock import send
from .registry import digest_of
from .upstream import REPOSITORY, Fault, Front, Request, Upstream, registry_error

Response = tuple[int, Any, dict[str, str]]  # the status, the body and the headers


def error(status: int, code: str, message: str, headers: dict[str, str] | None = None) -> Response:
    return status, registry_error(code, message), headers or {}


def matches(request: Request, methods: str, pattern: str) -> bool:
    return request.method in methods.split() and re.search(pattern, request.path) is not None


class Service(Front):
    """Another front for the registry of an Upstream."""

    catalog = True  # False if a source says that the usual login cannot list repositories
    deletes = True

    def __init__(self, upstream: Upstream):
        super().__init__(upstream.behind)
        self.registry = upstream.registry

    @property
    def reader(self) -> dict[str, str]:
        """The fields of a remote that only pulls."""
        return self.login

    def quirk(self, request: Request) -> Response | None:
        """The response to an authorized request, or None for that of the registry."""
        return None

    def forward(self, handler: BaseHTTPRequestHandler, request: Request, fault: Fault) -> None:
        if request.path == "/v2/_catalog" and not self.catalog:
            response = error(401, "UNAUTHORIZED", "authentication required",
                             {"WWW-Authenticate": self.challenge("registry:catalog:*")})
        else:
            response = self.quirk(request)
        if response:
            send(handler, response[0], response[1], **response[2])
        else:
            super().forward(handler, request, fault)

    def redirect_blobs(self) -> None:
        """To an object store, which sends no digest."""
        store = self.storage()
        store.fault(headers={"Docker-Content-Digest": None})
        self.fault("/blobs/sha256:", "GET", redirect=store.url)

    def stored_tags(self, request: Request) -> list[str] | None:
        """The tags of the repository, if the request lists them and it has any."""
        return self.registry.call("GET", request.path).json().get("tags") if matches(
            request, "GET", "/tags/list$") else None

    def has_manifest(self, request: Request) -> bool:
        return self.registry.manifest(*request.path.removeprefix("/v2/").split("/manifests/")).status_code == 200


class DockerHub(Service):
    catalog = False  # docker/hub-feedback#2094

    def __init__(self, upstream: Upstream):
        super().__init__(upstream)
        # The token service is on another host: docker/hub-feedback#2094.
        self.auth_host = self.storage()
        self.auth_host.token_response = lambda token: {"token": token, "access_token": token, "expires_in": 300}
        self.realm = self.auth_host.url + "/token"
        # The remaining pulls, with a window suffix: docker/hub-feedback#2464.
        self.fault("/manifests/", headers={"ratelimit-limit": "200;w=21600", "ratelimit-remaining": "190;w=21600"})

    @property
    def login(self) -> dict[str, str]:
        return {**super().login, "token_url": self.auth_host.url}

    def quirk(self, request: Request) -> Response | None:
        # Other machines with the same address have used up the anonymous limit: docker/hub-feedback#2025.
        if matches(request, "GET HEAD", "/manifests/") and not request.login:
            return error(429, "TOOMANYREQUESTS", "pull rate limit", {"ratelimit-remaining": "0;w=21600"})
        return None


class Ghcr(Service):
    deletes = False

    def __init__(self, upstream: Upstream):
        super().__init__(upstream)
        # A limit that ends within milliseconds, and says so only in the body: falcosecurity/plugins#1069.
        self.fault("/manifests/", "GET", times=1, status=429,
                   body=registry_error("TOOMANYREQUESTS", "retry-after: 1.16676ms, allowed: 44000/minute"))

    def quirk(self, request: Request) -> Response | None:
        # podman-container-tools/skopeo#1880
        if request.method == "DELETE":
            return error(405, "UNSUPPORTED", "the operation is unsupported")
        # A chunk has at most 4 MiB: oras-project/rust-oci-client#35.
        if "Content-Range" in request.headers and len(request.body) > 4 << 20:
            return error(416, "REQUESTED_RANGE_NOT_SATISFIABLE", "the request body is too large")
        # Tags are in the order of their creation, and `last` is a position in it: renovatebot/renovate#36103. Here
        # that order is the reverse of the lexical one, and a page has two tags.
        if tags := self.stored_tags(request):
            tags, [last] = sorted(tags, reverse=True), request.query.get("last", [None])
            rest = tags[tags.index(last) + 1:] if last in tags else tags
            link = {"Link": f'<{request.path}?last={rest[1]}&n=2>; rel="next"'} if len(rest) > 2 else {}
            return 200, {"name": REPOSITORY.match(request.path)[1], "tags": rest[:2]}, link
        return None


class EcrPublic(Service):
    def __init__(self, upstream: Upstream):
        super().__init__(upstream)
        # The challenge names no repository: helm/helm#12491.
        self.challenge = lambda _: f'Bearer realm="{self.realm}",service="public.ecr.aws",scope="aws"'
        self.redirect_blobs()  # distribution/distribution#4383
        # One anonymous pull per second: https://docs.aws.amazon.com/AmazonECR/latest/public/public-service-quotas.html
        self.fault("/manifests/", "GET", times=1, status=429, body=registry_error("TOOMANYREQUESTS", "Rate exceeded"))

    @property
    def reader(self) -> dict[str, str]:
        return {}

    def quirk(self, request: Request) -> Response | None:
        # An anonymous token is valid for the GET of a blob, but not for its HEAD: aws/containers-roadmap#2671.
        if matches(request, "HEAD", "/blobs/") and not request.login:
            return error(401, "DENIED", "Not Authorized", {"WWW-Authenticate": self.challenge("")})
        return None


class Acr(Service):
    """Azure Container Registry, with the token of a scope map."""

    catalog = False  # Azure/acr#675

    def __init__(self, upstream: Upstream):
        super().__init__(upstream)
        self.token_response = lambda token: {"access_token": token}  # docs/Token-BasicAuth.md in Azure/acr
        # https://learn.microsoft.com/en-us/azure/container-registry/container-registry-dedicated-data-endpoints
        self.redirect_blobs()

    def action(self, request: Request) -> str:
        # argoproj-labs/argocd-image-updater#1502, renovatebot/renovate#14708
        return "metadata_read" if request.path.endswith("/tags/list") else super().action(request)


class Gcr(Service):
    """gcr.io, which Artifact Registry serves."""

    DETAILS = {"imageSizeBytes": "0", "layerId": "", "mediaType": "", "tag": [], "timeCreatedMs": "0",
               "timeUploadedMs": "0"}

    def quirk(self, request: Request) -> Response | None:
        # One page, with a member that describes every digest: google/go-containerregistry#897.
        if tags := self.stored_tags(request):
            digests = {f"sha256:{n:064x}": self.DETAILS for n in range(15_000 if len(tags) > 2 else 1)}
            return 200, {"child": [], "manifest": digests, "tags": tags}, {}
        # No chunked uploads: dotnet/sdk-container-builds#287.
        if "Content-Range" in request.headers:
            return error(405, "UNSUPPORTED", "chunked uploads are not supported")
        return None


class Harbor(Service):
    """A project that requires signatures, with a robot account of the project. Paths are in goharbor/harbor."""

    catalog = False  # src/server/middleware/v2auth/auth.go

    def __init__(self, upstream: Upstream):
        super().__init__(upstream)
        self.unsigned: set[str] = set()  # the digests that were pushed through this front

    def quirk(self, request: Request) -> Response | None:
        name, _, reference = request.path.removeprefix("/v2/").partition("/manifests/")
        if request.method == "PUT" and reference.endswith(".sig"):
            self.unsigned.discard(reference.removesuffix(".sig").replace("-", ":"))
        # The policy applies to HEAD as well as GET: src/server/registry/route.go. Harbor has the referrers API, so
        # the fallback tags that docker-registry needs are exempt.
        if request.method == "PUT" and reference and not re.fullmatch(r"sha256-\w+", reference):
            self.unsigned.add(digest_of(request.body))
        if matches(request, "GET HEAD", "/manifests/") and self.unsigned and digest_of(
                self.registry.manifest(name, reference).content) in self.unsigned:
            return error(412, "PROJECTPOLICYVIOLATION", "the image is not signed")
        # Only a digest can be deleted: src/server/registry/manifest.go.
        if request.method == "DELETE" and reference and ":" not in reference:
            return error(405, "UNSUPPORTED", "unsupported digest")
        return None


class Artifactory(Service):
    """A virtual repository with a member that the user cannot read."""

    def quirk(self, request: Request) -> Response | None:
        # google/go-containerregistry#1691, sigstore/cosign#2973
        if matches(request, "GET HEAD", "/manifests/") and not self.has_manifest(request):
            return error(403, "DENIED", "forbidden")
        return None


SERVICES = (DockerHub, Ghcr, EcrPublic, Acr, Gcr, Harbor, Artifactory)
