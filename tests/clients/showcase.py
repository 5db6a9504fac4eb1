"""Fills an empty registry with 30 days of realistic data, for README.md's screenshots and for browser scenarios.

`ada` is a site admin and owns the organizations, and `grace` is a member of acme. The module plays the scanner, so
use a cluster of your own. The remotes point at the registry itself and are never run.
"""

import base64
import json

from harness.layers import gzip_of, push_version, tar_of
from harness.passwords import set_password
from harness.people import enroll
from harness.policy import new_signer
from harness.registry import CONFIG, INDEX, MANIFEST, Registry, descriptor, digest_of, ok, random_bytes
from harness.run import wait_for
from harness.scanner import SIGNATURE, Scanner, component, finding
from harness.signing import attach

OWNER, MEMBER, PASSWORD = "ada", "grace", "correct horse battery"
LAYER = "application/vnd.oci.image.layer.v1.tar+gzip"
BUNDLE = "application/vnd.dev.sigstore.bundle.v0.3+json"
ORGANIZATIONS = {"acme": ("Acme Corporation", "Services and base images of the online shop"),
                 "labs": ("Acme Labs", "Data science and experiments"),
                 "hub": ("Public images", "")}
README = """The storefront of acme: catalog, cart and checkout.

```sh
docker run -p 8080:8080 -e DATABASE_URL=postgresql://shop@db/shop acme/shop
```

| Variable | Meaning |
|---|---|
| `DATABASE_URL` | Where orders are stored |
| `PORT` | The port to listen on; 8080 by default |
"""


def library(name, version, kind, *findings):
    path = None if kind == "deb" else f"/app/lib/{name}-{version}"
    return component(name, version, type=kind, path=path, findings=[
        finding(cve, severity, fix, summary=summary, url=f"https://nvd.nist.gov/vuln/detail/{cve}",
                exploited=cve in ("CVE-2021-44228", "CVE-2023-44487")) for cve, severity, fix, summary in findings])


LIBC = library("libc6", "2.36-9", "deb", ("CVE-2019-9192", "low", None, "Unbounded recursion in regexec"))
# Each stack has an outdated and a current list of components.
STACKS = {
    "java": ([LIBC, library("log4j-core", "2.14.1", "java-archive",
                            ("CVE-2021-44228", "critical", "2.15.0", "Remote code execution through JNDI lookups"),
                            ("CVE-2021-45046", "critical", "2.16.0", "Incomplete fix for JNDI lookups"),
                            ("CVE-2021-45105", "medium", "2.17.0", "Infinite recursion in lookups")),
              library("snakeyaml", "1.30", "java-archive",
                      ("CVE-2022-25857", "high", "1.31", "Denial of service through nested collections"))],
             [LIBC, library("log4j-core", "2.17.1", "java-archive"),
              library("snakeyaml", "1.31", "java-archive",
                      ("CVE-2022-41854", "medium", "1.32", "Stack overflow in the parser")),
              library("guava", "31.1", "java-archive",
                      ("CVE-2023-2976", "medium", "32.0.0", "Temporary files are readable by other users"))]),
    "node": ([LIBC, library("lodash", "4.17.20", "npm",
                            ("CVE-2021-23337", "high", "4.17.21", "Command injection through templates"),
                            ("CVE-2020-28500", "medium", "4.17.21", "Slow regular expression in trim"))],
             [LIBC, library("lodash", "4.17.21", "npm")]),
    "go": ([library("golang.org/x/net", "0.15.0", "go-module",
                    ("CVE-2023-44487", "high", "0.17.0", "Denial of service through HTTP/2 stream resets"))],
           [library("golang.org/x/net", "0.33.0", "go-module")]),
    "python": ([LIBC, library("pyyaml", "5.3.1", "python",
                              ("CVE-2020-14343", "critical", "5.4", "Code execution through full_load")),
                library("urllib3", "1.26.4", "python",
                        ("CVE-2021-33503", "high", "1.26.5", "Slow regular expression for URLs"))],
               [LIBC, library("pyyaml", "6.0.1", "python"), library("urllib3", "2.2.3", "python")]),
}
# Name, stack, description, pulls per day, and releases from the oldest. A "!" marks outdated components.
PACKAGES = [
    ("acme/shop", "java", "Catalog, cart and checkout", 420, "1.0.0! 1.1.0! 1.2.0! 1.2.1 1.3.0"),
    ("acme/billing", "java", "Invoices and payment runs", 160, "2.0.0! 2.1.0! 2.2.0!"),
    ("acme/search", "java", "Product search and suggestions", 130, "4.6.0! 4.7.0"),
    ("acme/web", "node", "The storefront's user interface", 380, "7.0.0! 7.1.0! 7.2.0 7.3.0"),
    ("acme/gateway", "go", "Routes and authenticates API requests", 310, "3.4.0! 3.5.0 3.5.1"),
    ("acme/accounts", "go", "Customer profiles and sign-in", 120, "1.8.0! 1.9.0"),
    ("acme/inventory", "go", "Stock levels of the warehouses", 90, "0.9.0! 1.0.0!"),
    ("acme/mailer", "node", "Order confirmations and newsletters", 45, "2.2.0! 2.3.0"),
    ("acme/reports", "python", "Nightly sales reports", 12, "0.4.0!"),
    *((f"acme/{name}", "go", about, 25, "1.0.0") for name, about in [
        ("shipping", "Labels and parcel tracking"), ("reviews", "Product ratings"), ("coupons", "Discount codes"),
        ("thumbnails", "Resizes product photos"), ("tools/migrate", "Database migrations"), ("tools/backup", "")]),
    *((f"acme/base/{stack}", stack, f"Base image for {stack.title()} services", 200, "12.1.0") for stack in STACKS),
    ("labs/notebook", "python", "Notebook server with the team's libraries", 30, "5.0.0! 5.1.0! 5.2.0"),
    ("labs/trainer", "python", "Trains the ranking model", 18, "0.7.0! 0.8.0!"),
    ("labs/recommender", "python", "Serves product recommendations", 140, "1.4.0! 1.5.0"),
    *((f"labs/{name}", "python", "", 2, "0.1.0") for name in ("forecast", "labeler", "scraper", "features")),
    ("ada/sandbox", "node", "", 1, "0.0.1!"),
]
MULTI_PLATFORM = {"acme/shop", "acme/gateway"}
SIGNED = {"acme/shop", "acme/gateway", "acme/web", "acme/accounts"}
RUNNING = {"production": ["acme/shop:1.2.0", "acme/billing:2.2.0", "acme/web:7.3.0", "acme/gateway:3.5.1",
                          "labs/recommender:1.4.0"],
           "staging": ["acme/shop:1.3.0", "acme/search:4.7.0"]}


def releases():
    """Yields the age in hours, the index in PACKAGES, and the name of each release."""
    for number, package in enumerate(PACKAGES):
        for older, release in enumerate(reversed(package[4].split())):
            yield 2 + number * number * 3 // 4 + 5 * number + older * 151, number, release


class Showcase:
    def __init__(self, cluster):
        self.cluster, self.digests, self.components, self.holders = cluster, {}, {}, {}
        for login in (OWNER, MEMBER):
            ok(cluster.admin("POST", "admin/users", {"login": login}), 201)
            set_password(cluster, login, PASSWORD)
        ok(cluster.admin("PUT", f"users/{OWNER}/site_admin"), 204)
        self.token = cluster.new_token(OWNER, ("repo", "admin:org", "user", "write:packages", "delete:packages"))
        self.registry = Registry(cluster.url(), OWNER, self.token)
        for login, (name, description) in ORGANIZATIONS.items():
            cluster.new_organization(login, OWNER)
            self.ask("PATCH", f"orgs/{login}", {"name": name, "description": description})
        enroll(cluster, "acme", MEMBER)
        self.ask("PUT", "orgs/acme/signers/release", new_signer())
        scanner = Scanner(cluster, "scanner-1")
        self.push_chart()
        for hours, number, release in sorted(releases(), reverse=True):
            self.push_release(hours, number, release)
        self.scan(scanner)
        self.configure()
        self.finish_history()

    def ask(self, method, path, body=None):
        response = ok(self.registry.call(method, f"/api/v3/{path}", json=body))
        return response.json() if response.content else None

    @staticmethod
    def path(package):
        owner, name = package.split("/", 1)
        return f"{'users' if owner == OWNER else 'orgs'}/{owner}/packages/container/{name.replace('/', '%2F')}"

    def push_image(self, name, stack, release, architecture, size):
        """Pushes the blobs of one platform, and returns the manifest."""
        version, components = release.rstrip("!"), STACKS[stack][not release.endswith("!")]
        base = [("etc/os-release", b'ID=debian\nVERSION_ID="12"\n'),
                (f"usr/bin/{stack}", random_bytes(900_000, seed=stack + architecture))]
        application = [("app/config.yaml", f"version: {version}\nport: 8080\n".encode()),
                       ("app/server", random_bytes(size, seed=name + version + architecture)),
                       *((one["path"][1:], one["record"]["purl"].encode()) for one in components if one is not LIBC)]
        layers = [self.push_layer(name, (stack, architecture), base), self.push_layer(name, None, application)]
        config = json.dumps({
            "architecture": architecture, "os": "linux",
            "config": {"Entrypoint": ["/app/server"], "Env": [f"VERSION={version}"], "ExposedPorts": {"8080/tcp": {}}},
            "history": [{"created_by": f"RUN install-runtime {stack}"}, {"created_by": "COPY build/ /app"}],
            "rootfs": {"type": "layers", "diff_ids": [diff_id for _, diff_id in layers]}}).encode()
        self.registry.push_blob(name, config)
        return {"schemaVersion": 2, "mediaType": MANIFEST, "config": descriptor(config, CONFIG),
                "layers": [layer for layer, _ in layers]}, components

    def push_layer(self, name, key, files):
        """Returns the descriptor and the diff ID. A layer whose key is known is mounted."""
        if key in self.holders:
            holder, layer = self.holders[key]
            ok(self.registry.call("POST", f"/v2/{name}/blobs/uploads/?mount={layer[0]['digest']}&from={holder}"), 201)
            return layer
        tar = tar_of(*files)
        data = gzip_of(tar)
        self.registry.push_blob(name, data)
        layer = descriptor(data, LAYER), digest_of(tar)
        if key:
            self.holders[key] = name, layer
        return layer

    def push_release(self, hours, number, release):
        name, stack, description, pulls, all_releases = PACKAGES[number]
        version, newest, images = release.rstrip("!"), all_releases.endswith(release), []
        annotations = {"org.opencontainers.image.licenses": "Apache-2.0",
                       **({"org.opencontainers.image.description": description} if description else {})}
        if name == "acme/shop":
            annotations |= {"org.opencontainers.image.source": "https://git.example.org/acme/shop",
                            "org.opencontainers.image.revision": digest_of(version.encode())[-40:]}
        for architecture in ("amd64", "arm64") if name in MULTI_PLATFORM else ("amd64",):
            manifest, components = self.push_image(name, stack, release, architecture,
                                                   560_000 - number * 137_000 % 500_000)
            data, media = json.dumps({**manifest, "annotations": annotations}).encode(), MANIFEST
            self.components[digest_of(data)] = components
            if name in MULTI_PLATFORM:
                ok(self.registry.put_manifest(name, digest_of(data), data), 201)
                images.append({**descriptor(data, media), "platform": {"os": "linux", "architecture": architecture}})
        if images:
            index = {"schemaVersion": 2, "mediaType": INDEX, "manifests": images, "annotations": annotations}
            data, media = json.dumps(index).encode(), INDEX
        for tag in (version, version.rsplit(".", 1)[0], "latest") if newest and " " in all_releases else (version,):
            ok(self.registry.put_manifest(name, tag, data, media), 201)
        if name in SIGNED:
            attach(self.registry, name, digest_of(data), [(json.dumps([name, version]).encode(), BUNDLE, {})])
        self.digests[f"{name}:{version}"] = digest_of(data)
        self.backdate(hours, digest_of(data), pulls if newest else pulls / 12)

    def backdate(self, hours, digest, pulls):
        """Moves the last push into the past. Pushes must be moved in order, starting with the oldest."""
        query = self.cluster.query
        query(BACKDATE, hours, digest[7:], pulls)
        wait_for("the storage is not counted",
                 lambda: query("SELECT usage_step(usage_accounts(-2, 1000), 1000)")
                 and not query("SELECT FROM usage_due"))
        if hours >= 24:
            query(BACKDATE_USAGE, hours // 24)

    def push_chart(self):
        chart = gzip_of(tar_of(("shop/README.md", b"Installs the shop."), ("shop/values.yaml", b"replicas: 3\n")))
        name = "acme/charts/shop"
        push_version(self.registry, name, "1.3.0",
                     [(chart, {"mediaType": "application/vnd.cncf.helm.chart.content.v1.tar+gzip"})],
                     config=b'{"name":"shop","version":"1.3.0","appVersion":"1.3.0"}',
                     config_type="application/vnd.cncf.helm.config.v1+json")
        self.backdate(900, ok(self.registry.call("HEAD", f"/v2/{name}/manifests/1.3.0", headers={
            "Accept": MANIFEST})).headers["Docker-Content-Digest"], 9)

    def scan(self, scanner):
        """Runs jobs until all images are read and all signatures are verified."""
        unread = set(self.components)
        signatures = sum(name.split(":")[0] in SIGNED for name in self.digests)

        def finished():
            nonlocal signatures
            while job := scanner.poll():
                if job["type"] == "read":
                    job.complete(self.components.get(job["digest"], []))
                    unread.discard(job["digest"])
                elif job["type"] == "verify":
                    ok(job.finish(signers=[one["id"] for one in job["signers"]], predicate_type=SIGNATURE), 204)
                    signatures -= 1
                else:
                    ok(job.release(), 204)
                    break
            return not unread and signatures <= 0
        wait_for("some images are not scanned", finished)

    def configure(self):
        self.ask("POST", "orgs/acme/repos", {"name": "shop"})
        self.ask("PUT", "repos/acme/shop/readme", {"content": base64.b64encode(README.encode()).decode()})
        self.ask("PUT", f"{self.path('acme/shop')}/repository", {"repository": "acme/shop"})
        for name in ("acme/web", "acme/gateway", "acme/search", *(f"acme/base/{stack}" for stack in STACKS)):
            self.ask("PUT", f"{self.path(name)}/visibility", {"visibility": "public" if "base" in name else "internal"})
        for cluster, images in RUNNING.items():
            for image in images:
                self.ask("PUT", f"{self.path(image.split(':')[0])}/holds/{cluster}", {"digests": [self.digests[image]]})
        self.ask("PUT", "orgs/acme/policy", {"mode": "enforce", "vulnerabilities": {"severity": "critical"}})
        self.ask("PUT", "orgs/labs/policy", {"mode": "audit", "vulnerabilities": {"severity": "high"}})
        for login, size in (("acme", 50_000_000), ("labs", 3_000_000)):
            ok(self.cluster.admin("PUT", f"orgs/{login}/quota", {"size": size, "warn_size": size * 8 // 10}), 200)
        self.cluster.new_token(OWNER, ["write:packages"])
        self.cluster.query(
            "UPDATE token SET note = 'release pipeline', expires_at = now() + interval '75 hours', "
            "created_at = now() - interval '87 days' WHERE id = (SELECT max(id) FROM token)")
        self.cluster.query(
            "INSERT INTO remote (account_id, mode, creator_id, url, interval_seconds, state, message, reported_at) "
            "SELECT a.id, r.mode, (SELECT id FROM account WHERE login = %s), %s || r.path, 0, r.state, r.message, "
            "now() FROM (VALUES ('hub', 1, '/library', 0, NULL), ('labs', 2, '/models', 2, 'the password was "
            "rejected')) r(login, mode, path, state, message) JOIN account a USING (login)", OWNER, self.cluster.url())

    def finish_history(self):
        query = self.cluster.query
        query("UPDATE package p SET (created_at, published_at) = (SELECT min(created_at), min(created_at) "
              "FROM manifest WHERE package_id = p.id)")
        wait_for("the pulls are not counted", lambda: not query("SELECT FROM download"))
        wait_for("a policy is pending",
                 lambda: not any("pending" in self.ask("GET", f"orgs/{org}/policy") for org in ("acme", "labs")))
        wait_for("the keeper has not summarized the scans", lambda: not self.ask("GET", "security")["pending"])


# Moves a version, its platforms and its tags back by some hours, and gives it pulls per day, most of them on weekdays.
# For the days before its push, they go to the release that was the newest then.
BACKDATE = """
WITH v AS (SELECT m.*, now() - make_interval(hours => %s) AS at FROM manifest m WHERE digest = decode(%s, 'hex')),
moved AS (UPDATE manifest m SET created_at = v.at FROM v WHERE m.id = v.id OR m.subject_digest = v.digest
    OR m.digest IN (SELECT digest FROM manifest_child WHERE manifest_id = v.id)),
tags AS (UPDATE tag SET created_at = v.at, updated_at = v.at FROM v WHERE manifest_id = v.id)
INSERT INTO download (package_id, manifest_id, day, downloads, checks, last_at)
SELECT v.package_id, coalesce((SELECT max(t.manifest_id) FROM tag t WHERE t.package_id = v.package_id
        AND t.updated_at < d.at AND d.at < v.at), v.id), d.at AT TIME ZONE 'UTC',
    ceil(%s * (1.2 - n / 80.0 + 37 * n %% 13 / 60.0) * CASE WHEN extract(isodow FROM d.at) > 5 THEN 0.4 ELSE 1 END),
    0, d.at
FROM v, generate_series(0, 29) n, LATERAL (SELECT now() - make_interval(days => n, mins => 4) AS at) d
WHERE d.at > v.at OR EXISTS (SELECT FROM tag t WHERE t.package_id = v.package_id AND t.updated_at < d.at)
"""
BACKDATE_USAGE = """
WITH today AS (DELETE FROM usage_day WHERE day = (now() AT TIME ZONE 'UTC')::date RETURNING *)
INSERT INTO usage_day AS d SELECT kind, id, day - %s, growth, pushes FROM today
ON CONFLICT (kind, id, day) DO UPDATE SET growth = d.growth + excluded.growth, pushes = d.pushes + excluded.pushes
"""
