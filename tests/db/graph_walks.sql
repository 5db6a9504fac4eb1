-- Builds graphs of indexes and referrers, and counts the buffers of statements. See test_graph_walks.py.
CREATE SCHEMA walks;

-- Each graph has its own owner and package. `root` is its newest index, and `leaf` its first image.
CREATE TABLE walks.graph (name text PRIMARY KEY, edges bigint, owner bigint, package bigint, root bigint, leaf bigint,
	root_digest bytea, leaf_digest bytea, versions bigint[]);
CREATE TABLE walks.known (clearance bigint, block_id bigint);

CREATE FUNCTION walks.digest(p_level integer, p_number integer) RETURNS bytea LANGUAGE sql IMMUTABLE AS $$
	SELECT sha256((p_level || ' ' || p_number)::bytea)
$$;

-- p_widths are the numbers of versions on each level, from the images upward. Every version has a parent on the next
-- level, and each index lists p_random more. With p_referrers, the higher levels are referrers instead, of one
-- version each. The images share the layer sha256('base'). An unrelated block and an unrelated hold exist.
CREATE FUNCTION walks.build(p_name text, p_widths integer[], p_random integer, p_referrers boolean) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE
	g walks.graph;
BEGIN
	INSERT INTO account (kind, login) VALUES (1, p_name) RETURNING id INTO g.owner;
	g.package := (package_make(ROW(g.owner, NULL, NULL, NULL), g.owner, 'app')).id;
	FOR level IN 1 .. cardinality(p_widths) LOOP
		INSERT INTO manifest (package_id, algorithm, digest, kind, media_type, size, pushed_by, bytes, variety,
			subject_algorithm, subject_digest, created_at)
		SELECT g.package, 1, walks.digest(level, n), kind, 'x', 2, g.owner, '{}', kind,
			CASE WHEN attached THEN 1 END,
			CASE WHEN attached THEN walks.digest(level - 1, 1 + n % p_widths[level - 1]) END,
			now() - interval '2 days'
		FROM generate_series(1, p_widths[level]) n, LATERAL (SELECT p_referrers AND level > 1 AS attached,
			CASE WHEN p_referrers OR level = 1 THEN 1 ELSE 2 END AS kind) k;
		CONTINUE WHEN p_referrers OR level = 1;
		INSERT INTO manifest_child SELECT DISTINCT (SELECT m.id FROM manifest m WHERE m.package_id = g.package
			AND m.algorithm = 1 AND m.digest = walks.digest(level, e.parent)), g.package, 1,
			walks.digest(level - 1, e.child)
		FROM (SELECT 1 + n % p_widths[level], 1 + n % p_widths[level - 1]
			FROM generate_series(1, greatest(p_widths[level], p_widths[level - 1])) n
			UNION ALL SELECT n, 1 + floor(random() * p_widths[level - 1])::integer
			FROM generate_series(1, p_widths[level]) n, generate_series(1, p_random)) AS e(parent, child)
		ORDER BY 1;
	END LOOP;
	INSERT INTO package_blob (package_id, algorithm, digest, protect_until)
	VALUES (g.package, 1, sha256('base'), now());
	INSERT INTO manifest_blob SELECT m.id, g.package, 1, sha256('base') FROM manifest m
	WHERE m.package_id = g.package AND m.kind = 1;
	g.versions := ARRAY(SELECT m.id FROM manifest m WHERE m.package_id = g.package ORDER BY m.id);
	g.name := p_name;
	g.leaf := g.versions[1];
	g.root := CASE WHEN p_referrers THEN g.leaf ELSE g.versions[cardinality(g.versions)] END;
	g.leaf_digest := walks.digest(1, 1);
	g.root_digest := (SELECT m.digest FROM manifest m WHERE m.id = g.root);
	g.edges := CASE WHEN p_referrers THEN cardinality(g.versions) - 1
		ELSE (SELECT count(*) FROM manifest_child c WHERE c.package_id = g.package) END;
	INSERT INTO walks.graph SELECT g.*;
	INSERT INTO tag (package_id, name, manifest_id, updated_by) VALUES (g.package, 'root', g.root, g.owner);
	INSERT INTO retention_hold (package_id, algorithm, digest, cluster, until, since)
	VALUES (g.package, 1, sha256('unrelated'), 'cluster', 'infinity', now());
	PERFORM walks.block(g.owner, sha256('unrelated'));
END $$;

CREATE FUNCTION walks.block(p_owner bigint, p_digest bytea, p_at timestamptz DEFAULT now()) RETURNS void
LANGUAGE sql AS $$
	INSERT INTO digest_block (account_id, algorithm, digest, reason, created_by, created_at)
	VALUES (p_owner, 1, p_digest, 'test', p_owner, p_at) ON CONFLICT DO NOTHING
$$;

CREATE FUNCTION walks.buffers() RETURNS bigint LANGUAGE sql AS $$
	SELECT sum(pg_stat_get_xact_blocks_fetched(c.oid))::bigint FROM pg_class c
	WHERE c.relnamespace = 'public'::regnamespace
$$;

-- The buffers that p_query reads after p_setup. Both can use the graph's row as `g`, and are rolled back.
CREATE FUNCTION walks.cost(p_name text, p_setup text, p_query text) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	graph CONSTANT text := format('WITH g AS MATERIALIZED (SELECT * FROM walks.graph WHERE name = %L) ', p_name);
	statement text;
	cost bigint;
BEGIN
	FOREACH statement IN ARRAY string_to_array(p_setup, ';') LOOP
		EXECUTE graph || statement;
	END LOOP;
	cost := walks.buffers();
	EXECUTE graph || 'SELECT ' || p_query || ' FROM g';
	cost := walks.buffers() - cost;
	RAISE SQLSTATE 'ROLLB';
EXCEPTION WHEN SQLSTATE 'ROLLB' THEN
	RETURN cost;
END $$;

-- The definition of an inherited block, which follows every path: the time of that block, or NULL.
CREATE FUNCTION walks.inherited(p_owner bigint, p_version bigint) RETURNS timestamptz LANGUAGE plpgsql AS $$
BEGIN
	RETURN (WITH parent AS MATERIALIZED (SELECT m.*, least(walks.inherited(p_owner, m.id), (SELECT b.created_at
				FROM digest_block b WHERE b.digest = m.digest AND b.account_id = p_owner)) AS blocked_at
			FROM version_parents(ARRAY[p_version], '-infinity', NULL) AS q(id)
			CROSS JOIN LATERAL (SELECT * FROM manifest l WHERE l.id = q.id LIMIT 1) m)
		SELECT o.at FROM (SELECT min(blocked_at) AS at FROM parent) o
		WHERE NOT EXISTS (SELECT FROM parent p WHERE p.blocked_at IS NULL AND p.deleted_at IS NULL
			AND p.created_at < o.at AND (content_block(p_owner, p.id)).id IS NULL));
END $$;
