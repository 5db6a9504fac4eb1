"""A registry of 100,000 packages, a million versions and a million tags, written straight into the database.

The first packages are the organization big's, 6/10 of them or all; the others are shared by two hundred organizations.
Its name is part-N/iNNN or iNNN; of three one is private, one internal, one public; in big every fourth is linked to one
of 2,000 repositories, and every eighth inherits from it. A package in five hundred is deleted. big's last ones are
large:

    images     100,000 versions, each with three tags
    indexes    100,000: of three versions one is an index of the two before it, and has the tag
    deleted    100,000: every second one is deleted
    referrers  100,000: half of them are about the first one
    t1 … t20   10,000 versions each

and all others have four, with a tag each. Versions of all packages come in turns, so those of one lie apart. Of the
people ada owns big, bob is a member who was given a thousand packages and has a team with as many, eve is nobody's.
"""

import contextlib
import time

from harness.people import OWNER_SCOPES, Person
from harness.registry import random_bytes
from harness.run import wait_for

MEDIA = "application/vnd.oci.image."
ROWS = {
    "repository": """INSERT INTO repository (owner_id, name, visibility)
        SELECT %(big)s, 'r' || i, i %% 3 FROM generate_series(1, %(repositories)s) i""",
    "account": """INSERT INTO account (kind, login) SELECT 2, 'org-' || i FROM generate_series(0, 199) i""",
    "statistics": "ANALYZE repository, account",
    # As a push does it: a row first, published by its first manifest. The triggers make words and marks.
    "package": """INSERT INTO package (namespace_id, name, visibility, publisher_id, created_at, inherits,
            repository_id, linked_by)
        SELECT CASE WHEN i <= %(owned)s THEN %(big)s
                ELSE (SELECT id FROM account WHERE login = 'org-' || i %% 200 AND deleted_at IS NULL) END,
            CASE WHEN i %% 10 = 0 THEN 'part-' || i %% 100 || '/' ELSE '' END || 'i' || i, i %% 3, %(ada)s,
            now() - (%(n)s - i + 100) * interval '1 minute', i %% 8 = 1 AND l, CASE WHEN l THEN
            (SELECT id FROM repository WHERE owner_id = %(big)s AND deleted_at IS NULL
                AND key = 'r' || i / 4 %% %(repositories)s + 1) END,
            CASE WHEN l THEN 3 END
        FROM generate_series(1, %(n)s) i CROSS JOIN LATERAL (SELECT i %% 4 = 1 AND i <= %(owned)s AS l) linked
        ORDER BY i""",
    "scale": """CREATE TABLE scale AS SELECT p.id, p.i, n.name, CASE WHEN n.name IS NULL THEN %(small)s
            WHEN n.name LIKE 't%%' THEN %(medium)s WHEN n.name = 'images' THEN %(images)s ELSE %(n)s END AS versions
        FROM (SELECT id, namespace_id, row_number() OVER (ORDER BY id) AS i FROM package WHERE name ~ 'i[0-9]+$') p
        LEFT JOIN LATERAL (SELECT (ARRAY['images', 'indexes', 'deleted', 'referrers'] ||
            ARRAY(SELECT 't' || k FROM generate_series(1, 20) k))[%(owned)s - p.i + 1] AS name
            WHERE p.i BETWEEN %(owned)s - 23 AND %(owned)s) n ON true""",
    "names": "UPDATE package p SET name = s.name FROM scale s WHERE s.id = p.id AND s.name IS NOT NULL",
    "published": """UPDATE package SET published_at = created_at, tagged_at = created_at, description =
            CASE id %% 100 WHEN 1 THEN 'A fast proxy for images' WHEN 2 THEN 'Number ' || id END
        WHERE id IN (SELECT id FROM scale)""",
    "package_blob": """INSERT INTO package_blob (package_id, algorithm, digest, protect_until, review_at)
        SELECT s.id, 1, b.digest, now(), NULL FROM scale s CROSS JOIN unnest(ARRAY[
            (%(blobs)s::bytea[])[1 + s.id %% 16], (%(blobs)s::bytea[])[17 + s.id %% 16]]) b(digest)""",
    # Every row's place among all, so that large packages grow beside the others.
    "version": """CREATE TABLE scale_version AS SELECT row_number() OVER (ORDER BY j / versions::float, id) AS at, *,
            convert_to(format('{"schemaVersion":2,"mediaType":"%%s","n":"%%s-%%s"}', CASE WHEN is_index
                THEN %(media)s || 'index.v1+json' ELSE %(media)s || 'manifest.v1+json' END, id, j), 'UTF8') AS bytes
        FROM (SELECT s.id, s.i, s.name, s.versions, j, s.name = 'indexes' AND j %% 3 = 0 AS is_index,
            s.name = 'referrers' AND j > 1 AND j %% 2 = 0 AS refers FROM scale s
            CROSS JOIN LATERAL generate_series(1, s.versions) j) v""",
    "manifest": """INSERT INTO manifest (id, package_id, algorithm, digest, kind, media_type, artifact_type, size,
            subject_algorithm, subject_digest, pushed_by, bytes, variety, platform, created_at, deleted_at, deleted_by)
        OVERRIDING SYSTEM VALUE
        SELECT at + %(before)s, id, 1, sha256(bytes), CASE WHEN is_index THEN 2 ELSE 1 END,
            %(media)s || CASE WHEN is_index THEN 'index.v1+json' ELSE 'manifest.v1+json' END,
            CASE WHEN refers THEN 'example/' || j %% 7 END, length(bytes), CASE WHEN refers THEN 1 END,
            CASE WHEN refers THEN sha256(convert_to(format('{"schemaVersion":2,"mediaType":"%%s","n":"%%s-1"}',
                %(media)s || 'manifest.v1+json', id), 'UTF8')) END, %(ada)s, bytes,
            CASE WHEN is_index THEN 2 WHEN refers THEN 3 ELSE 1 END, CASE WHEN NOT is_index THEN 'linux/amd64' END,
            now() - (%(all)s - at + 1000) * interval '30 seconds',
            CASE WHEN name = 'deleted' AND j %% 2 = 0 THEN now() - interval '1 hour' END,
            CASE WHEN name = 'deleted' AND j %% 2 = 0 THEN %(ada)s END
        FROM scale_version ORDER BY at""",
    "sequence": "SELECT setval(pg_get_serial_sequence('manifest', 'id'), (SELECT max(id) FROM manifest))",
    "manifest_blob": """INSERT INTO manifest_blob (manifest_id, package_id, algorithm, digest)
        SELECT v.at + %(before)s, v.id, 1, b.digest FROM scale_version v CROSS JOIN unnest(ARRAY[
            (%(blobs)s::bytea[])[1 + v.id %% 16], (%(blobs)s::bytea[])[17 + v.id %% 16]]) b(digest)
        WHERE NOT v.is_index""",
    "manifest_child": """INSERT INTO manifest_child (manifest_id, package_id, algorithm, digest)
        SELECT i.at + %(before)s, i.id, 1, sha256(c.bytes) FROM scale_version i CROSS JOIN generate_series(1, 2) k
        JOIN scale_version c ON c.id = i.id AND c.j = i.j - k WHERE i.is_index""",
    "tag": """INSERT INTO tag (package_id, name, manifest_id, updated_by, created_at, updated_at)
        SELECT v.id, t.name, v.at + %(before)s, %(ada)s, t.set_at, t.set_at FROM scale_version v
        CROSS JOIN LATERAL (SELECT 'v' || v.j || CASE k WHEN 1 THEN '' ELSE '-' || k END AS name,
            now() - (%(all)s - at + 1000) * interval '30 seconds' AS set_at
            FROM generate_series(1, CASE WHEN v.name = 'images' THEN %(tags)s ELSE 1 END) k) t
        WHERE v.name IS NULL OR v.name = 'images' OR v.is_index OR (v.name = 'deleted' AND v.j %% 2 = 1)
        OR (v.name = 'referrers' AND NOT v.refers) OR v.name LIKE 't%%'""",
    "download_version": """INSERT INTO download_version (manifest_id, package_id, downloads, last_at, popular)
        SELECT at + %(before)s, id, j, now() - interval '1 day', false FROM scale_version WHERE j %% 2 = 0""",
    # Each day, a tenth of the packages is pulled and a hundredth gets a push.
    "download_package_day": """INSERT INTO download_package_day SELECT id, current_date - d, i %% 97 + d
        FROM generate_series(29, 0, -1) d, scale WHERE (i + d) %% 10 = 0""",
    "usage_day": """INSERT INTO usage_day SELECT 1, id, current_date - d, 1000, 1
        FROM generate_series(29, 0, -1) d, scale WHERE (i + d) %% 100 = 0 ON CONFLICT DO NOTHING""",
    "deleted": "UPDATE package SET deleted_at = now(), deleted_by = %(ada)s WHERE id IN "
               "(SELECT id FROM scale WHERE i %% 500 = 7)",
    "package_grant": """INSERT INTO package_grant (package_id, account_id, role, namespace_id, name)
        SELECT p.id, %(bob)s, 1, p.namespace_id, p.name FROM package p JOIN scale s USING (id)
        WHERE s.i %% 60 = 3 AND p.namespace_id = %(big)s AND NOT p.inherits""",
    "team": "INSERT INTO team (organization_id, slug, name) VALUES (%(big)s, 'devs', 'devs')",
    "team_path": "INSERT INTO team_path SELECT id, id, 0 FROM team",
    "team_member": "INSERT INTO team_member (team_id, account_id) SELECT id, %(bob)s FROM team",
    "package_team": """INSERT INTO package_team (package_id, team_id, role, namespace_id, name)
        SELECT p.id, t.id, 1, p.namespace_id, p.name FROM team t CROSS JOIN package p JOIN scale s ON s.id = p.id
        WHERE s.i %% 60 = 6 AND p.namespace_id = %(big)s AND NOT p.inherits""",
    "membership": "INSERT INTO membership (organization_id, account_id, role) VALUES (%(big)s, %(bob)s, 1)",
    "repository_grant": """INSERT INTO repository_grant (repository_id, account_id, role)
        SELECT id, %(bob)s, 3 FROM repository WHERE owner_id = %(big)s AND id %% 40 = 0""",
}


def fill(cluster, people, blobs, packages, owned, rows=ROWS, **sizes):
    """people: ids by name. blobs: 32 digests that are linked somewhere. owned: so many packages are big's. 24 of them
    have some 600,000 versions, all others four each. `sizes` overrides these proportions."""
    with contextlib.closing(cluster.database()) as database, database.cursor() as cursor:
        cursor.execute("SELECT coalesce(max(id), 0) FROM manifest")
        values = {**people, "n": packages, "owned": owned, "media": MEDIA, "before": cursor.fetchone()[0],
                  "blobs": [bytes.fromhex(blob.split(":")[1]) for blob in blobs], "repositories": 2000,
                  "small": 4, "medium": packages // 10, "images": packages, "tags": 3, **sizes}
        values["all"] = packages * (3 + values["small"]) + 20 * values["medium"] + values["images"]
        # As in the registry's sessions, JIT is off: the triggers run for each row.
        cursor.execute("SET enable_seqscan = on; SET work_mem = '256MB'; SET jit = off")
        for name, statement in rows.items():
            begin = time.monotonic()
            cursor.execute(statement, values)
            print(f"{name}: {cursor.rowcount} rows in {time.monotonic() - begin:.0f} s", flush=True)
        cursor.execute("DROP TABLE scale_version")
        cursor.execute("DELETE FROM rights_change")  # of years, which the keeper would forget all at once
        cursor.execute("VACUUM ANALYZE")


def create_accounts(cluster):
    """Returns the people by name, and the arguments `people` and `blobs` of fill()."""
    people = {name: Person(cluster, (*OWNER_SCOPES, "repo", "read:audit_log"))
              for name in ("ada", "bob", "eve")}
    cluster.new_organization("big", people["ada"].login)
    blobs = [people["ada"].registry().push_blob("big/blobs", random_bytes(100, i)) for i in range(32)]
    ids = {name: cluster.query("SELECT id FROM account WHERE login = %s", login)[0][0]
           for name, login in [("big", "big"), *((name, who.login) for name, who in people.items())]}
    return people, ids, blobs


def populate(cluster, packages, owned):
    """Makes people, organizations and all that they have; the people by name, and ids of theirs and of big."""
    people, ids, blobs = create_accounts(cluster)
    fill(cluster, ids, blobs, packages, owned)
    # It would have counted them as they came, over years.
    wait_for("the keeper does not count the versions", lambda: cluster.query(
        "SELECT id = (SELECT max(id) FROM manifest) FROM version_count_place") == [(True,)], 1800)
    return people, ids
