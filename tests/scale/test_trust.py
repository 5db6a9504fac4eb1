"""100,000 scanned images, each with 400 of 200,000 components, written directly into the database.

The test asserts the size of the tables and the results. It prints the times, for which the goals are 500 ms for a page
of the inventory, 1 s for a security summary, and 15 minutes to evaluate a new CVE in every image.
PACKHOUSE_TEST_IMAGES sets the number of images.

Component 1 (libc6) is in every image. Components 2 to 501 are versions of openssl, and every image has one of them. The
last (log4j-core) is in ten images. A tenth of the components have five findings each.
"""

import contextlib
import os
import time

import pytest

from harness.registry import digest_of, ok
from harness.reports import Organization, pages
from harness.run import wait_for
from harness.scanner import Scanner, finding

IMAGES = int(os.environ.get("PACKHOUSE_TEST_IMAGES", "100000"))
COMPONENTS = max(2 * IMAGES, 2000)
PACKAGES = max(IMAGES // 200, 1)
BYTES_PER_IMAGE = 15000
TABLES = ("component", "component_match", "vulnerability", "finding", "version_scan", "version_trust")
ROWS = (
    """INSERT INTO package (namespace_id, name, publisher_id, published_at)
        SELECT p.namespace_id, 'app-' || n, p.publisher_id, now() FROM package p, generate_series(1, %(packages)s) n""",
    """INSERT INTO manifest (package_id, algorithm, digest, kind, media_type, artifact_type, size, config_algorithm,
            config_digest, pushed_by, bytes, variety, platform, created_at)
        SELECT p.id, 1, sha256(int4send(n)), m.kind, m.media_type, m.artifact_type, m.size, m.config_algorithm,
            m.config_digest, m.pushed_by, m.bytes, 1, m.platform, now() - interval '1 day'
        FROM manifest m, generate_series(1, %(images)s) n
        JOIN package p ON p.name = 'app-' || n %% %(packages)s + 1 ORDER BY n""",
    """INSERT INTO tag (package_id, name, manifest_id, updated_by)
        SELECT package_id, 'v' || id, id, pushed_by FROM manifest WHERE id > 1""",
    """INSERT INTO component (hash, distro_id, name, version, type, purl, record)
        SELECT sha256(int4send(n)), d.id, name, version, 'deb', purl, jsonb_build_object('name', name, 'version',
            version, 'type', 'deb', 'purl', purl,
            'metadata', jsonb_build_object('description', repeat(md5(n::text), 20)))
        FROM distro d, generate_series(1, %(components)s) n,
        LATERAL (SELECT CASE WHEN n = 1 THEN 'libc6' WHEN n <= 501 THEN 'openssl'
            WHEN n = %(components)s THEN 'log4j-core' ELSE 'lib' || n / 20 END AS name, '2.' || n AS version) c,
        format('pkg:deb/debian/%%s@%%s?arch=amd64&distro=debian-12', name, version) purl ORDER BY n""",
    """INSERT INTO component_match (component_id, distro_id, matched_with, tried_with)
        SELECT id, distro_id, %(built_at)s, %(built_at)s FROM component""",
    """INSERT INTO vulnerability (name, summary)
        SELECT 'CVE-2020-' || n, repeat(md5(n::text), 8) FROM generate_series(1, %(components)s / 10) n""",
    """INSERT INTO finding (component_id, vulnerability_id, severity)
        SELECT id, (id + k * 7) %% (%(components)s / 10) + 1, k %% 3 + 1 FROM component, generate_series(1, 5) k
        WHERE id %% 10 = 5 ON CONFLICT DO NOTHING""",
    """INSERT INTO version_scan (manifest_id, package_id, digest, state, scanned_at, components, paths)
        SELECT m.id, m.package_id, m.digest, 'done', m.created_at, c.ids,
            ARRAY(SELECT CASE WHEN k %% 4 = 0 THEN '/app/node_modules/lib' || k || '/package.json'
                ELSE '/var/lib/dpkg/status' END FROM unnest(c.ids) k)
        FROM manifest m, LATERAL (SELECT ARRAY[1, 2 + m.id::integer %% 500] || ARRAY(
            SELECT 502 + (m.id * 7919 + k * ((%(components)s - 502) / 398)) %% (%(components)s - 502)
            FROM generate_series(1, 398) k ORDER BY 1)::integer[]
            || CASE WHEN m.id %% (%(images)s / 10) = 2 THEN ARRAY[%(components)s] END AS ids OFFSET 0) c
        WHERE m.id > 1""",
)


@pytest.fixture(scope="module")
def org(start_cluster):
    cluster = start_cluster(storage=1, replicas=1, gateways=1, workers=1, on_disk=True)
    made = Organization(cluster, Scanner(cluster))
    made.cluster = cluster
    made.scanner.read(digest_of(made.push("model", "1")))
    values = {"images": IMAGES, "components": COMPONENTS, "packages": PACKAGES, "built_at": made.scanner.built_at}
    with contextlib.closing(cluster.database()) as database, database.cursor() as cursor:
        cursor.execute("SET enable_seqscan = on; SET work_mem = '256MB'")
        for statement in ROWS:
            cursor.execute(statement, values)
        cursor.execute("VACUUM ANALYZE")
    begin = time.monotonic()
    policy = {"mode": "enforce", "vulnerabilities": {"severity": "critical"}}
    ok(made.owner.ask("PUT", f"{made.path}/policy", policy), 200)
    wait_until("the policy is still pending", lambda: not made.owner.get(f"{made.path}/policy").get("pending"))
    print(f"\na new policy is evaluated for {IMAGES} images in {time.monotonic() - begin:.0f} s")
    return made


def wait_until(what, condition):
    """Polls once a second, so that the polling does not slow the keeper down."""
    wait_for(what, lambda: condition() or time.sleep(1), 300 + IMAGES / 20)


def search(org, path, most_pages=1000):
    """Returns the number of matches on the first pages, and prints the time of the slowest page."""
    times, found, begin = [], 0, time.monotonic()
    for page in pages(org.owner, f"{org.path}/{path}"):
        times.append(time.monotonic() - begin)
        found += len(page["matches"])
        if len(times) == most_pages:
            break
        begin = time.monotonic()
    print(f"{max(times) * 1000:6.0f} ms for the slowest of {len(times):3} pages, {found:5} matches: {path}")
    return found


def test_the_tables_are_compact(org):
    sizes = {table: org.cluster.query("SELECT pg_total_relation_size(%s)", table)[0][0] for table in TABLES}
    print("\n" + ", ".join(f"{table} {size / 1e6:.0f} MB" for table, size in sizes.items()))
    assert sum(sizes.values()) < BYTES_PER_IMAGE * IMAGES


def test_inventory_pages(org):
    print()
    assert search(org, "inventory?component=log4j-core") == 10
    assert search(org, "inventory?component=absent") == 0
    assert search(org, "inventory?component=libc6&per_page=100", 5) == 500
    assert search(org, "inventory?component=openssl&per_page=100", 5) == 500
    assert search(org, "inventory?component=openssl&below=2.40&per_page=100", 1) > 0
    assert search(org, "inventory?component=openssl&running=true") == 0
    assert search(org, "inventory?component=libc6&tagged=true&pulled_within=30d") == 0


def test_security_summaries(org):
    wait_until("the summaries are still pending", lambda: not org.owner.get("security")["pending"])
    assert org.owner.get("security")["images"]["total"] == IMAGES + 1
    print()
    for path in ("", f"?owner={org.login}", "/images?severity=high", "/vulnerabilities", "/components?q=lib"):
        begin = time.monotonic()
        assert org.owner.get(f"security{path}")
        print(f"{(time.monotonic() - begin) * 1000:6.0f} ms: security{path}")


def test_a_new_cve_in_every_image(org):
    org.cluster.query("UPDATE component_match SET tried_with = 'infinity' WHERE component_id > 1")
    begin = time.monotonic()
    assert org.scanner.update_database({"libc6": [finding("CVE-2030-1", "critical")]}) == 1
    assert search(org, "inventory?vulnerability=CVE-2030-1&per_page=100", 5) == 500
    wait_until("not all images are refused", lambda: org.cluster.query(
        "SELECT count(*) FROM version_trust WHERE violations IS NOT NULL") == [(IMAGES,)])
    print(f"a new CVE is evaluated for {IMAGES} images in {time.monotonic() - begin:.0f} s")
    assert search(org, "policy/violations?per_page=100", 5) == 500
    wait_until("not every package has an event", lambda: org.cluster.query(
        "SELECT count(*) FROM audit WHERE action = 'package.vulnerable'") == [(PACKAGES,)])
