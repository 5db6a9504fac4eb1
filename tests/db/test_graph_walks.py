"""Each walk over indexes and referrers costs in proportion to the graph.

pytest runs it in with_postgres; see CMakeLists.txt. graph_walks.sql builds the graphs. With -s, it prints every cost.
"""

import os
import pathlib
import re
import subprocess

import pytest

HERE = pathlib.Path(__file__).resolve().parent
PSQL = pathlib.Path(os.environ["PACKHOUSE_TEST_POSTGRES_PROGRAMS"]) / "psql"
SERVER = os.environ["PACKHOUSE_TEST_DATABASE_URL"]
DATABASE = f"graph_walks_{os.getpid()}"
URL = re.sub(r"/\w*\?", f"/{DATABASE}?", SERVER)
PROGRAM = os.environ["PACKHOUSE_TEST_METADB"]
SEED = int(os.environ.get("PACKHOUSE_TEST_SEED", 1))
SESSION = f"""SET enable_seqscan = off; SET plan_cache_mode = force_generic_plan; SET statement_timeout = '5min';
    DO $$ BEGIN PERFORM setseed(1.0 / {SEED}); END $$;"""

# The arguments of walks.build() for a small and a large graph.
SHAPES = {
    "wide": [([n, 1], 0, False) for n in (10, 100)],
    "shared": [([1, n], 0, False) for n in (35, 350)],
    "deep": [([n] * 16 + [1], 1, False) for n in (2, 12)],
    "taller": [([1] + [4] * n + [1], 30, False) for n in (2, 15)],
    "hourglass": [([n, 1, n, 1], 0, False) for n in (50, 150)],
    "attached": [([1, n], 0, True) for n in (10, 100)],
    "chained": [([1] + [4] * n, 0, True) for n in (3, 30)],
}
# The limits are 4,096 entries in an index, and 16 levels with 20,000 entries. Parents and referrers have none.
AT_THE_LIMITS = {
    "widest": [([n, 1], 0, False) for n in (409, 4096)],
    "densest": [([n] * 16 + [1], 4 * n, False) for n in (11, 36)],
    "everywhere": [([1, n], 0, False) for n in (1000, 10000)],
    "crowded": [([1, n], 0, True) for n in (300, 3000)],
}

WHO = "ROW(owner, NULL, NULL, NULL)::actor"
BLOCK_ROOT = "SELECT walks.block(owner, root_digest) FROM g"
BLOCK_LEAF = "SELECT walks.block(owner, leaf_digest) FROM g"
BLOCK_LAYER = "SELECT walks.block(owner, sha256('base')) FROM g"
HOLD_LEAF = "UPDATE retention_hold SET digest = leaf_digest FROM g WHERE package_id = package"
DELETE = """DELETE FROM tag WHERE package_id = (SELECT package FROM g);
    UPDATE manifest SET deleted_at = now() WHERE package_id = (SELECT package FROM g)"""
TAG_ALL = """INSERT INTO tag (package_id, name, manifest_id, updated_by)
    SELECT package, v, v, owner FROM g, unnest(versions) v"""
# Retention reads the parts of each image anew, up to 25,000 per statement, so images that share parts are not linear.
TAG_IMAGES = TAG_ALL + " WHERE (SELECT kind = 1 AND subject_digest IS NULL FROM manifest WHERE id = v)"
POLICY = """INSERT INTO policy (package_id, document, enforced_since) SELECT package,
        '{"workflows": [], "signers": ["a"], "signer_ids": [1], "spare_running": true}', now() FROM g;
    UPDATE manifest SET refused_from = now() WHERE package_id = (SELECT package FROM g)"""
PULL = "(block_refusal(leaf, NULL), block_refusal(root, NULL))"
LAYER = "link_state(package, 1::smallint, sha256('base'), NULL, false)"
PREVIEW = "(SELECT block_impact(p, '{1}', ARRAY[%s], owner) FROM package p WHERE p.id = package)"
MOVE = "ARRAY(SELECT tag_move_refusal(package, 'new', root, NULL, NULL, '1 minute'))"
FACTS = "ARRAY(SELECT image_versions(package, versions, now(), 'infinity', false))"
EACH = "ARRAY(SELECT %s FROM unnest(versions) v, LATERAL (SELECT * FROM manifest WHERE id = v LIMIT 1) m)"
REMOVE = f"ARRAY(SELECT version_remove({WHO}, package, %s, %d::smallint, true, false, '{{}}'))"
APPLY = f"ARRAY(SELECT deleted_image_apply({WHO}, package, root, %s, false, true, false, '{{}}'))"

OPERATIONS = {  # name: the statements that prepare it, and its expression
    "pull": ("", PULL),
    "pull below a block": (BLOCK_ROOT, PULL),
    "pull above a block": (BLOCK_LEAF, PULL),
    "layer below a block": (BLOCK_ROOT, LAYER),
    "preview of an index": ("", PREVIEW % "root_digest"),
    "preview of a blocked index": (BLOCK_ROOT, PREVIEW % "root_digest"),
    "preview of a blocked layer": (BLOCK_LAYER, PREVIEW % "sha256('base')"),
    "platforms of an index": (BLOCK_ROOT, "block_platforms(owner, ARRAY[digest_text(1::smallint, root_digest)])"),
    "fetch of an absent image": (
        f"""{BLOCK_ROOT}; INSERT INTO manifest_absent SELECT DISTINCT c.manifest_id, package, 1, sha256('absent')
            FROM g, manifest_child c WHERE c.package_id = package""",
        "cache_fetch_refusal(owner, package, 1::smallint, sha256('absent'))"),
    "last good version": (f"{BLOCK_ROOT}; {TAG_ALL}", "last_good_version(package)"),
    "tag move": ("", MOVE),
    "tag move under a policy": (POLICY, MOVE),
    "policy": (POLICY, "(policy_report(root), policy_report(leaf))"),
    "trust report": (POLICY, "trust_report(package, root, true, '1 day')"),
    "holds": ("", "(version_held_since(package, leaf, NULL), cluster_holds(package, ARRAY[root]))"),
    "push": ("", "index_check_limits(root)"),
    "retention": ("", FACTS),
    "retention below a block": (f"{BLOCK_ROOT}; {TAG_IMAGES}", FACTS),
    "attachments": ("", EACH % "version_attachments(m.id, 100)"),
    "attachments of a digest": ("", EACH % "versions_attached_to(package, m.algorithm, m.digest, 0, 100)"),
    "referrers": ("", EACH % "find_referrers(package, m.algorithm, m.digest, NULL, 0, 100, 1 << 20)"),
    "pending verification": ("", EACH % "CASE WHEN m.subject_digest IS NOT NULL THEN version_verifying(m.id) END"),
    "locks": ("", "versions_lock(versions)"),
    "deletion with parts": ("", "image_plan(package, root, 0::smallint, true, '{}', 100000)"),
    "deletion of a held image": (HOLD_LEAF, "image_plan(package, root, 0::smallint, true, '{}', 100000)"),
    "deletion with holders": ("", REMOVE % ("leaf", 2)),
    "deletion of deferred parts": (
        "UPDATE manifest SET deferred_at = now() FROM g WHERE package_id = package AND id <> root",
        REMOVE % ("root", 0)),
    "restore": (DELETE, APPLY % "false"),
    "purge": (DELETE, APPLY % "true"),
    "collection": (f"{BLOCK_ROOT}; {DELETE}", "block_needs_index(root, root_digest)"),
    "copy": ("", "ARRAY(SELECT copy_plan(package, root, NULL, 1000, 1 << 30, 100000))"),
    "usage": ("", "(usage_read_version(package, root, owner, 100000), version_sizes(root, 100000))"),
    "export": (
        "INSERT INTO manifest_foreign_blob SELECT leaf, package, 1, sha256('foreign') FROM g",
        """(ARRAY(SELECT foreign_layers_missing(package, 1::smallint, root_digest)),
            ARRAY(SELECT pushed_objects(package, '{}', '{}', '{1}', ARRAY[root_digest], false)))"""),
}


def sql(text, url=URL):
    """Returns the lines of the result."""
    done = subprocess.run([PSQL, "-XqAt", "-v", "ON_ERROR_STOP=1", url], input=SESSION + text, encoding="utf-8",
                          capture_output=True, check=False, timeout=600)
    assert done.returncode == 0, done.stderr
    return [line for line in done.stdout.splitlines() if line]


def build(name, widths, more=0, referrers=False):
    return f"SELECT walks.build('{name}', ARRAY{widths}, {more}, {referrers});"


def cost(name, setup, query):
    return f"SELECT walks.cost('{name}', $q${setup}$q$, $q${query}$q$);"


@pytest.fixture(scope="module")
def template():
    sql(f"CREATE DATABASE {DATABASE}", SERVER)
    subprocess.run([PROGRAM, "migrate", f"--database.url={URL}"], check=True, timeout=600)
    sql((HERE / "graph_walks.sql").read_text(encoding="utf-8"))
    sql(f"ALTER DATABASE {DATABASE} RENAME TO {DATABASE}_empty", SERVER)
    yield f"{DATABASE}_empty"
    sql(f"DROP DATABASE {DATABASE}_empty WITH (FORCE)", SERVER)


@pytest.fixture(autouse=True)
def database(template):
    """Each test starts with empty tables, as a new registry does, so that wrong indexes look cheap to the planner."""
    sql(f"CREATE DATABASE {DATABASE} TEMPLATE {template}", SERVER)
    yield
    sql(f"DROP DATABASE {DATABASE} WITH (FORCE)", SERVER)


@pytest.mark.parametrize("shape", [*SHAPES, *(pytest.param(one, marks=pytest.mark.large) for one in AT_THE_LIMITS)])
def test_ten_times_the_edges_cost_at_most_twelve_times_the_buffers(shape):
    """The large graph comes first, so that the B-trees that it makes deeper are as deep for the small one."""
    few, many, *costs = map(int, sql(
        "".join(build(f"{shape}{n}", *graph) for n, graph in enumerate((SHAPES | AT_THE_LIMITS)[shape]))
        + f"SELECT edges FROM walks.graph WHERE name ~ '^{shape}[01]' ORDER BY name;"
        + "".join(cost(f"{shape}{n}", *one) for one in OPERATIONS.values() for n in (1, 0))))
    results = dict(zip(OPERATIONS, zip(costs[1::2], costs[::2], strict=True), strict=True))
    growth = {name: round(large / small * 10 * few / many, 1) for name, (small, large) in results.items()}
    for name in sorted(growth, key=growth.get):
        print(f"{shape}, {few} and {many} edges, {name}: {results[name]} buffers, {growth[name]} per tenfold")
    assert [name for name in growth if growth[name] > 12] == []


def test_blocks_are_inherited_as_if_every_path_were_followed():
    """Indexes and blocks have random times, and some indexes are deleted."""
    rows = [line.split("|") for line in sql("".join(build(f"random{n}", [6, 5, 4, 3], 1) for n in range(20)) + """
        UPDATE manifest SET created_at = now() - random() * interval '2 days',
            deleted_at = CASE WHEN random() < 0.15 AND kind = 2 THEN now() END
        FROM walks.graph WHERE name LIKE 'random%' AND package_id = package;
        SELECT walks.block(owner, m.digest, now() - random() * interval '1 day') FROM walks.graph, manifest m
        WHERE name LIKE 'random%' AND package_id = package AND random() < 0.08 * m.kind;
        SELECT walks.inherited(owner, v), (block_by_id(owner, i.block_id)).created_at,
            (content_block(owner, v)).id, (version_block(owner, v)).id IS NOT NULL, v = ANY (b.blocked)
        FROM walks.graph CROSS JOIN versions_blocked(owner, versions) AS b(blocked)
        CROSS JOIN unnest(versions) v LEFT JOIN inherited_blocks(owner, ARRAY[v], '{}') i ON true
        WHERE name LIKE 'random%'""")]
    for expected, inherited, content, alone, together in rows:
        assert inherited == expected
        assert alone == together == ("t" if expected or content else "f")
    assert 30 < sum(bool(row[0]) for row in rows) < len(rows) - 30


def test_preview_applies_the_blocks_of_each_owner_to_its_own_package():
    """Both packages have an image in two indexes. The other index keeps it served, except where that is blocked."""
    assert sql(build("owner0", [1, 2]) + build("owner1", [1, 2]) + """
        SELECT walks.block(owner, walks.digest(2, 1), '-infinity') FROM walks.graph WHERE name = 'owner1';
        SELECT name FROM walks.graph WHERE leaf = ANY ((SELECT (block_heirs(array_agg(root), array_agg(root))).heirs
            FROM walks.graph WHERE name LIKE 'owner_')::bigint[])""") == ["owner1"]


@pytest.mark.parametrize("name, widths", [("parents", [1, 600]), ("nested", [4] * 13), ("entries", [600, 1])])
@pytest.mark.parametrize("related", [False, True])
def test_remembered_verdict_costs_the_same_in_any_graph(name, widths, related):
    """The lookup accepts the clearance of an unblocked version. Only block_verdict() accepts that of a blocked one."""
    name, version = f"{name}{int(related)}", "root" if name == "entries" else "leaf"
    setup = f"""{BLOCK_ROOT if related else "SELECT"}; INSERT INTO walks.known
        SELECT v.clearance, v.block_id FROM g, block_verdict({version}, NULL, 0, 0) v"""
    again = f"""(SELECT (block_verdict({version}, NULL, k.clearance, k.block_id), CASE k.block_id WHEN 0
        THEN 1 / (version_clearance({version}, package, 1::smallint, {version}_digest, s.stamp # {version}, k.clearance)
            = k.clearance)::integer END) FROM walks.known k, block_stamp s)"""
    [buffers] = sql(build(name, widths, 2) + cost(name, setup, again))
    assert int(buffers) < 60


def test_concurrent_changes_of_indexes_do_not_wait_and_each_ends_the_verdicts():
    clearance = "SELECT graph_clearance(0, package) FROM walks.graph WHERE name = 'busy';"
    change = "UPDATE manifest SET deleted_at = now() FROM walks.graph WHERE name = 'busy' AND id = root - %d;"
    seen = sql(build("busy", [1, 3]) + clearance)
    with subprocess.Popen([PSQL, "-XqAt", URL], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as first:
        print("BEGIN;", change % 0, "SELECT 'changed';", file=first.stdin, flush=True)
        assert first.stdout.readline() == "changed\n"
        seen += sql("SET lock_timeout = '30s';" + change % 1 + clearance)
        first.communicate("COMMIT;", timeout=600)
    seen += sql(clearance + change % 2 + clearance)
    assert len(set(seen)) == 4
    assert sql("SELECT count(*) FROM graph_stamp, walks.graph WHERE name = 'busy' AND package_id = package") == ["2"]


def test_clearance_of_an_index_ends_when_its_blocked_image_is_stored():
    """The lookup accepts block_stamp XOR the ID without calling version_clearance(), so that must not be the result."""
    ask = """SELECT c = 0, c = s.stamp # root FROM walks.graph, block_stamp s, version_clearance(root, package,
        1::smallint, root_digest, s.stamp # root, %s) c;"""
    again = ask % "(SELECT clearance FROM walks.known)"
    assert sql(build("late", [1, 1]) + """SELECT walks.block(owner, sha256('base')) FROM walks.graph;
        WITH c AS (DELETE FROM manifest_child RETURNING *) INSERT INTO manifest_absent SELECT * FROM c;
        INSERT INTO walks.known SELECT v.clearance FROM walks.graph, block_verdict(root, NULL, 0, 0) v;"""
               + ask % 0 + again + "SELECT child_arrives(package, 1::smallint, leaf_digest) FROM walks.graph;"
               + again) == ["f|f", "f|f", "t|f"]
