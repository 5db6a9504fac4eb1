-- Finds the images that blocks of some digests would stop, and who has them. It follows the rules of blocks.sql from
-- the other end: the digests lead to packages, and only those that the blocks cover are examined.
--
-- The planner takes every array for a short one. `(x IN (…)) IS TRUE` makes it use a hash table, not a nested loop.

-- The packages that store, list, await or have served one of the digests, each with that digest. A row can be repeated
-- or, rarely, wrong. The conditions `<> ''` select partial indexes, which the plans of other statements cannot use, and
-- the ORDER BY clauses keep those indexes in plans that were made for empty tables.
CREATE OR REPLACE FUNCTION digest_packages(p_digests text[], p_most integer)
RETURNS TABLE (package_id bigint, digest text) LANGUAGE plpgsql STABLE
SET enable_bitmapscan = off SET enable_sort = off AS $$
DECLARE
	bytes bytea[] := ARRAY(SELECT digest_bytes(unnest(p_digests)));
	prefixes text[] := ARRAY(SELECT substr(unnest(p_digests), 8, 7));
BEGIN
	RETURN QUERY SELECT s.package_id,
		digest_text(CASE length(s.digest) WHEN 32 THEN 1 ELSE 2 END::smallint, s.digest)
	FROM ((SELECT l.package_id, l.digest FROM manifest l
			WHERE left(encode(l.digest, 'hex'), 7) COLLATE "C" = ANY (prefixes)
			ORDER BY left(encode(l.digest, 'hex'), 7) COLLATE "C")
		UNION ALL SELECT b.* FROM unnest(p_digests, bytes) AS d(text, bytes) CROSS JOIN LATERAL (
			SELECT l.package_id, l.digest FROM package_blob l
			WHERE l.algorithm = ANY (ARRAY[digest_algorithm(d.text)]) AND l.digest = d.bytes
			ORDER BY l.algorithm OFFSET 0) b
		UNION ALL (SELECT DISTINCT l.package_id, l.digest FROM manifest_missing_blob l
			WHERE l.digest = ANY (bytes) AND l.digest <> '' ORDER BY l.digest, l.package_id)
		UNION ALL (SELECT DISTINCT l.package_id, l.digest FROM manifest_foreign_blob l
			WHERE l.digest = ANY (bytes) AND l.digest <> '' ORDER BY l.digest, l.package_id)
		UNION ALL (SELECT DISTINCT l.package_id, l.digest FROM manifest_absent l
			WHERE l.digest = ANY (bytes) AND l.digest <> '' ORDER BY l.digest, l.package_id)) s
	UNION ALL SELECT s.package_id, s.digest COLLATE "default"
	FROM ((SELECT DISTINCT l.package_id, l.digest FROM waiting_image l
			WHERE l.digest = ANY (p_digests) AND l.digest <> '' ORDER BY l.digest, l.package_id)
		UNION ALL (SELECT DISTINCT l.package_id, l.digest FROM pull_record l
			WHERE l.digest = ANY (p_digests) AND l.digest <> '' ORDER BY l.digest, l.package_id)) s
	LIMIT p_most;
END $$;

-- The versions of a package, also deleted ones, that have or directly list one of the digests; at most p_most.
CREATE OR REPLACE FUNCTION versions_naming(p_package bigint, p_algorithms smallint[], p_digests bytea[], p_most integer)
RETURNS bigint[] LANGUAGE plpgsql STABLE SET enable_bitmapscan = off AS $$
BEGIN
	RETURN ARRAY(SELECT DISTINCT s.id FROM (SELECT v.id FROM unnest(p_algorithms, p_digests) AS d(algorithm, digest)
		CROSS JOIN LATERAL (SELECT * FROM (SELECT id, package_id, algorithm, digest FROM manifest
				UNION ALL SELECT manifest_id, package_id, algorithm, digest FROM manifest_blob
				UNION ALL SELECT manifest_id, package_id, algorithm, digest FROM manifest_missing_blob
				UNION ALL SELECT manifest_id, package_id, algorithm, digest FROM manifest_foreign_blob
				UNION ALL SELECT manifest_id, package_id, algorithm, digest FROM manifest_absent) l
			WHERE l.package_id = p_package AND l.algorithm = d.algorithm AND l.digest = d.digest OFFSET 0) v
		LIMIT p_most) s);
END $$;

-- Splits the versions below p_indexes into those that inherit their block and those that do not. p_stopped are the
-- versions that are blocked for what they contain, including p_indexes.
CREATE OR REPLACE FUNCTION block_heirs(p_indexes bigint[], p_stopped bigint[], OUT heirs bigint[], OUT shared bigint[])
LANGUAGE plpgsql STABLE AS $$
DECLARE
	level bigint[] := p_indexes;
	edge record;
	blocked bigint[];
BEGIN
	heirs := '{}';
	shared := '{}';
	SELECT array_agg(q.id) AS children, array_agg(i.id) AS parents INTO edge
	FROM (SELECT unnest(versions_below(p_indexes, 1 << 30)) EXCEPT SELECT unnest(p_indexes)) AS q(id)
	CROSS JOIN version_parents(ARRAY[q.id], 'infinity', NULL) AS i(id)
	WHERE i.id NOT IN (SELECT unnest(p_stopped));
	blocked := ARRAY(SELECT unnest(versions_blocked(version_owner(min(q.id)), array_agg(q.id)))
		FROM (SELECT DISTINCT unnest(edge.children || edge.parents)) AS q(id)
		CROSS JOIN LATERAL (SELECT l.package_id FROM manifest l WHERE l.id = q.id LIMIT 1) m
		GROUP BY m.package_id);
	WHILE level <> '{}' LOOP
		shared := ARRAY(SELECT unnest(shared) UNION SELECT index_entries(level, 200000)
			EXCEPT SELECT unnest(p_indexes || heirs));
		level := ARRAY(SELECT unnest(shared) EXCEPT SELECT e.child
			FROM unnest(edge.children, edge.parents) AS e(child, parent)
			WHERE e.parent NOT IN (SELECT unnest(blocked || heirs))
			AND e.child NOT IN (SELECT unnest(blocked)));
		heirs := heirs || level;
	END LOOP;
END $$;

-- The element of the preview for one package, or NULL if it neither has, awaits nor has served any of the
-- digests. p_viewer is as in pull_record_redact().
CREATE OR REPLACE FUNCTION block_impact(p_package package, p_algorithms smallint[], p_digests bytea[], p_viewer bigint)
RETURNS jsonb LANGUAGE plpgsql STABLE SET enable_bitmapscan = off AS $$
DECLARE
	most CONSTANT integer := 200000;
	ids bigint[] := versions_naming(p_package.id, p_algorithms, p_digests, most);
	level bigint[] := ids;
	full_name text;
	named bigint[];
	below record;
	waiting text[] := ARRAY(SELECT DISTINCT w.tag FROM waiting_image w WHERE w.package_id = p_package.id
		AND digest_bytes(w.digest) IN (SELECT unnest(p_digests)) ORDER BY 1 LIMIT 100);
BEGIN
	IF ids = '{}' AND waiting = '{}' AND NOT EXISTS (
		SELECT FROM unnest(p_algorithms, p_digests) AS d(algorithm, digest)
		WHERE (SELECT true FROM pull_record r WHERE r.package_id = p_package.id
			AND r.digest = digest_text(d.algorithm, d.digest) LIMIT 1)) THEN
		RETURN NULL;
	END IF;
	WHILE level <> '{}' AND cardinality(ids) < most
		AND EXISTS (SELECT FROM manifest_child c WHERE c.package_id = p_package.id) LOOP
		level := ARRAY(SELECT version_parents(level, '-infinity', most) EXCEPT SELECT unnest(ids));
		ids := ids || level;
	END LOOP;
	named := ARRAY(SELECT m.id FROM unnest(p_algorithms, p_digests) AS d(algorithm, digest)
		CROSS JOIN LATERAL (SELECT l.id FROM manifest l WHERE l.package_id = p_package.id
			AND l.algorithm = d.algorithm AND l.digest = d.digest LIMIT 1) m);
	below := block_heirs(named, ids);
	ids := ARRAY(SELECT DISTINCT unnest(ids || below.heirs));
	full_name := (SELECT a.login FROM account a WHERE a.id = p_package.namespace_id) || '/' || p_package.name;
	RETURN (WITH version AS MATERIALIZED (
			SELECT m.* FROM unnest(ids) AS q(id) CROSS JOIN LATERAL (SELECT l.id, l.algorithm, l.digest,
				coalesce(l.deleted_at, p_package.deleted_at) IS NOT NULL AS deleted,
				EXISTS (SELECT FROM tag t WHERE t.manifest_id = l.id OFFSET 0) AS tagged
				FROM manifest l WHERE l.id = q.id LIMIT 1) m),
		-- Clients may also have manifests that a cache has relayed or evicted.
		known AS MATERIALIZED (SELECT v.algorithm, v.digest FROM version v
			UNION SELECT * FROM unnest(p_algorithms, p_digests)
			UNION SELECT a.algorithm, a.digest FROM manifest_absent a WHERE a.manifest_id = ANY (named)),
		cached AS MATERIALIZED (SELECT full_name || ':' || t.name AS tag,
				cache_tag_previous(p_package.id, t.name) AS previous
			FROM (SELECT l.name FROM version v JOIN tag l ON l.manifest_id = v.id WHERE NOT v.deleted
				AND (SELECT a.cache_id IS NOT NULL FROM account a WHERE a.id = p_package.namespace_id)
				ORDER BY l.updated_at DESC LIMIT 100) t),
		puller AS (SELECT r.account_id, r.address, sum(r.pulls) AS pulls, sum(r.checks) AS checks,
				max(r.last_at) AS last_at
			FROM known k CROSS JOIN LATERAL (SELECT l FROM pull_record l WHERE l.package_id = p_package.id
				AND l.digest = digest_text(k.algorithm, k.digest) OFFSET 0) s
			CROSS JOIN LATERAL pull_record_redact(s.l, p_package.namespace_id, p_viewer) r GROUP BY 1, 2)
		SELECT jsonb_build_object('package', full_name, 'complete', cardinality(ids) < most,
			'image_count', (SELECT count(*) FROM version),
			'images', ARRAY(SELECT jsonb_build_object('digest', digest_text(v.algorithm, v.digest),
					'block', block_message(block_by_id(p_package.namespace_id, ((SELECT
						version_blocks(p_package.namespace_id, ARRAY(SELECT l.id FROM version l
						ORDER BY l.tagged DESC, l.id DESC LIMIT 100))) -> v.id::text)::bigint)),
					'platforms', report_platforms(v.id
						|| ARRAY(SELECT index_entries(ARRAY[v.id], 100))),
					'deleted', v.deleted, 'tags', ARRAY(SELECT t.name FROM tag t
						WHERE t.manifest_id = v.id ORDER BY t.name LIMIT 20))
				FROM (SELECT * FROM version l ORDER BY l.tagged DESC, l.id DESC LIMIT 100) v),
			'shared', ARRAY(SELECT (SELECT digest_text(m.algorithm, m.digest)
				FROM manifest m WHERE m.id = s.id)
				FROM (SELECT unnest(below.shared) EXCEPT SELECT unnest(ids) LIMIT 100) AS s(id)),
			'puller_count', (SELECT count(*) FROM puller),
			'pullers', ARRAY(SELECT jsonb_build_object(
					'account', (SELECT a.login FROM account a WHERE a.id = r.account_id),
					'address', nullif(r.address, ''), 'pull_count', r.pulls,
					'check_count', r.checks, 'last_at', rfc3339(r.last_at))
				FROM puller r ORDER BY r.last_at DESC LIMIT 100),
			'clusters', ARRAY(SELECT DISTINCT h.cluster FROM known k CROSS JOIN LATERAL (
					SELECT * FROM retention_hold l WHERE l.package_id = p_package.id
					AND l.algorithm = k.algorithm AND l.digest = k.digest OFFSET 0) h
				WHERE h.since IS NOT NULL AND (h.until > now() OR hold_overdue(h))
				AND h.cluster <> 'restored' ORDER BY 1),
			'revertible', ARRAY(SELECT jsonb_build_object('tag', c.tag, 'digest',
					(SELECT digest_text(m.algorithm, m.digest) FROM manifest m
						WHERE m.id = c.previous AND m.id <> ALL (ids)))
				FROM cached c WHERE c.previous IS NOT NULL),
			'waiting_tags', waiting,
			'irreversible', ARRAY(SELECT c.tag FROM cached c WHERE c.previous IS NULL)));
END $$;

-- The digests of the images that would be blocked with the stored indexes among p_digests, whether those images are
-- stored or not. If several packages have an index, the first one to store it decides which of its images are shared.
CREATE OR REPLACE FUNCTION block_platforms(p_owner bigint, p_digests text[]) RETURNS text[]
LANGUAGE plpgsql STABLE SET enable_bitmapscan = off AS $$
DECLARE
	prefixes text[] := ARRAY(SELECT substr(unnest(p_digests), 8, 7));
	named bigint[];
	indexes bigint[];
	heirs bigint[];
BEGIN
	SELECT array_agg(s.id), array_agg(s.id) FILTER (WHERE s.kind = :MANIFEST_INDEX AND s.n = 1) INTO named, indexes
	FROM (SELECT m.id, m.kind, row_number() OVER (PARTITION BY m.digest ORDER BY m.id) AS n
		FROM (SELECT l.id, l.kind, l.algorithm, l.digest FROM manifest l
			WHERE left(encode(l.digest, 'hex'), 7) COLLATE "C" = ANY (prefixes) AND (p_owner = 0
				OR (SELECT p.namespace_id FROM package p WHERE p.id = l.package_id) = p_owner)
			LIMIT 200000) m
		WHERE (digest_text(m.algorithm, m.digest) IN (SELECT unnest(p_digests))) IS TRUE) s;
	IF indexes IS NULL THEN
		RETURN '{}';
	END IF;
	heirs := (block_heirs(indexes, named)).heirs;
	RETURN ARRAY(SELECT (SELECT digest_text(m.algorithm, m.digest) FROM manifest m WHERE m.id = q.id)
		FROM unnest(heirs) AS q(id)
		UNION SELECT digest_text(a.algorithm, a.digest) FROM (SELECT l.* FROM unnest(indexes || heirs) AS q(id)
			CROSS JOIN LATERAL (SELECT * FROM manifest_absent k WHERE k.manifest_id = q.id OFFSET 0) l
			LIMIT 200000) a
		WHERE NOT EXISTS (SELECT FROM manifest_absent l WHERE l.package_id = a.package_id
			AND l.algorithm = a.algorithm AND l.digest = a.digest
			AND CASE WHEN l.manifest_id NOT IN (SELECT unnest(named || heirs))
				THEN (SELECT m.deleted_at IS NULL FROM manifest m WHERE m.id = l.manifest_id)
				AND NOT version_blocked(l.manifest_id) END OFFSET 0)
		EXCEPT SELECT unnest(p_digests));
END $$;

-- What blocking p_platforms would add in a package to the blocks of p_digests, as an element of the preview with the
-- digests that have no block yet. NULL if the package has the platforms only as parts of the listed images.
CREATE OR REPLACE FUNCTION block_copies(p_owner bigint, p_package package, p_algorithms smallint[], p_digests bytea[],
	p_platforms text[], p_viewer bigint)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	stopped bigint[];
	tree bigint[];
	copies text[];
BEGIN
	IF p_platforms = '{}' THEN
		RETURN NULL;
	END IF;
	stopped := versions_naming(p_package.id, p_algorithms, p_digests, 200000);
	tree := versions_below(ARRAY(SELECT q.id FROM unnest(stopped) AS q(id)
		WHERE ((SELECT m.digest FROM manifest m WHERE m.id = q.id) IN (SELECT unnest(p_digests))) IS TRUE),
		200000);
	copies := ARRAY(SELECT d FROM (SELECT unnest(p_platforms)
			EXCEPT SELECT (SELECT digest_text(m.algorithm, m.digest) FROM manifest m WHERE m.id = q.id)
			FROM unnest(stopped || tree) AS q(id)
			EXCEPT SELECT digest_text(a.algorithm, a.digest) FROM manifest_absent a
			WHERE a.manifest_id = ANY (tree)) AS s(d)
		WHERE versions_naming(p_package.id, ARRAY[digest_algorithm(d)], ARRAY[digest_bytes(d)], 1) <> '{}'
		OR (SELECT true FROM pull_record r WHERE r.package_id = p_package.id AND r.digest = d LIMIT 1)
		ORDER BY 1);
	RETURN block_impact(p_package, ARRAY(SELECT digest_algorithm(unnest(copies))),
			ARRAY(SELECT digest_bytes(unnest(copies))), p_viewer)
		|| jsonb_build_object('digests', ARRAY(SELECT d FROM unnest(copies) d
			WHERE (digests_block(p_owner, ARRAY[digest_bytes(d)])).id IS NULL));
END $$;

-- The packages with IDs above p_after that the preview must examine, in order, each with those of p_digests and
-- p_platforms that it knows. If the digests occur more than p_most times in the registry, it is cheaper to ask each
-- package, so the result is the next 10,001 packages, without digests.
CREATE OR REPLACE FUNCTION block_candidates(p_owner bigint, p_digests text[], p_platforms text[], p_after bigint,
	p_most integer)
RETURNS TABLE (id bigint, digests text[], platforms text[]) LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY WITH hit AS MATERIALIZED (SELECT * FROM digest_packages(p_digests || p_platforms, p_most + 1))
	SELECT h.package_id,
		coalesce(array_agg(DISTINCT h.digest) FILTER (WHERE h.digest IN (SELECT unnest(p_digests))), '{}'),
		coalesce(array_agg(DISTINCT h.digest) FILTER (WHERE h.digest IN (SELECT unnest(p_platforms))), '{}')
	FROM hit h WHERE (SELECT count(*) FROM hit) <= p_most AND h.package_id > p_after GROUP BY h.package_id
	HAVING p_owner = 0 OR (SELECT p.namespace_id FROM package p WHERE p.id = h.package_id) = p_owner
	UNION ALL SELECT unnest(CASE WHEN (SELECT count(*) FROM hit) <= p_most THEN '{}'
		WHEN p_owner = 0 THEN ARRAY(SELECT p.id FROM package p WHERE p.id > p_after ORDER BY p.id LIMIT 10001)
		ELSE ARRAY(SELECT p.id FROM package p WHERE p.namespace_id = p_owner AND p.id + 0 > p_after
			ORDER BY p.id + 0 LIMIT 10001) END), NULL, NULL
	ORDER BY 1;
END $$;

-- A page of the preview, or an object with a `fault`. It covers the packages with IDs above p_after, also deleted
-- ones, and ends after a megabyte or half a second. Every page must find its packages again, so it gets up to two
-- seconds if that was slow.
CREATE OR REPLACE FUNCTION block_preview(p_owner bigint, p_images jsonb, p_after bigint, p_viewer bigint,
	p_hosts text[])
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	began timestamptz := clock_timestamp();
	list record := block_list_read(p_owner, p_images, p_hosts, p_viewer);
	platforms text[];
	deadline timestamptz;
	candidate record;
	p package;
	algorithms smallint[];
	digests bytea[];
	impact jsonb;
	copied jsonb;
	packages jsonb[] := '{}';
	copies jsonb[] := '{}';
	size bigint := 0;
	examined integer := 0;
	remaining bigint := 0;
BEGIN
	IF list.fault IS NOT NULL THEN
		RETURN list.fault;
	END IF;
	platforms := block_platforms(p_owner, list.digests);
	FOR candidate IN SELECT c.*, count(*) OVER () AS total
		FROM block_candidates(p_owner, list.digests, platforms, p_after, 200000) c
	LOOP
		deadline := coalesce(deadline,
			clock_timestamp() + least(greatest(clock_timestamp() - began, '0.5 s'), '2 s'));
		SELECT * INTO p FROM package l WHERE l.id = candidate.id;
		IF candidate.digests IS NOT NULL OR examined = 0 THEN
			SELECT array_agg(digest_algorithm(d)), array_agg(digest_bytes(d)) INTO algorithms, digests
			FROM unnest(coalesce(candidate.digests, list.digests)) d;
		END IF;
		impact := block_impact(p, algorithms, digests, p_viewer);
		copied := block_copies(p_owner, p, algorithms, digests, coalesce(candidate.platforms, platforms),
			p_viewer);
		packages := array_append(packages, impact);
		copies := array_append(copies, copied);
		size := size + length(concat(impact, copied));
		examined := examined + 1;
		remaining := candidate.total - examined;
		EXIT WHEN examined = 10000 OR size > 1000000 OR clock_timestamp() > deadline;
	END LOOP;
	RETURN jsonb_build_object('digests', list.digests, 'ignored', list.ignored, 'unresolved', list.unresolved,
		'sources', block_list_sources(p_owner, CASE WHEN p_after = 0 THEN list.sources END),
		'ambiguous', list.ambiguous,
		'packages', array_remove(packages, NULL), 'copies', array_remove(copies, NULL),
		'pulls_since', (SELECT rfc3339(s.since) FROM pull_state s),
		'pulls_until', (SELECT rfc3339(greatest(s.since, pull_records_until())) FROM pull_state s),
		-- A package with a gap may have relayed an image without keeping any trace of it.
		'pulls_complete', pull_gaps(ARRAY(SELECT DISTINCT g.package_id FROM pull_gap g WHERE p_owner = 0
			OR (SELECT l.namespace_id FROM package l WHERE l.id = g.package_id) = p_owner))::jsonb = '[]',
		'remaining', remaining, 'cursor', CASE WHEN remaining > 0 THEN p.id::text END);
END $$;
