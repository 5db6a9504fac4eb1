-- Finds the images that blocks of some digests would stop, and who has them. It follows the rules of blocks.sql from
-- the other end, and reads only the packages that the blocks cover.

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
BEGIN
	heirs := '{}';
	shared := '{}';
	WHILE level <> '{}' LOOP
		shared := ARRAY(SELECT unnest(shared) UNION SELECT index_entries(level, 200000)
			EXCEPT SELECT unnest(p_indexes || heirs));
		level := ARRAY(SELECT unnest(shared) EXCEPT SELECT q.id FROM unnest(shared) AS q(id)
			CROSS JOIN version_parents(ARRAY[q.id], 'infinity', NULL) AS i(id)
			WHERE CASE WHEN i.id NOT IN (SELECT unnest(p_stopped || heirs))
				THEN NOT version_blocked(i.id) AND NOT version_blocked(q.id) END);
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
					'block', block_message(version_block(p_package.namespace_id, v.id)),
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

-- A page of the preview, or an object with a `fault`. It covers the packages with IDs above p_after, also deleted
-- ones, and ends after half a second or 20 affected packages.
CREATE OR REPLACE FUNCTION block_preview(p_owner bigint, p_images jsonb, p_after bigint, p_viewer bigint,
	p_hosts text[])
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	list record := block_list_read(p_owner, p_images, p_hosts, p_viewer);
	deadline timestamptz := clock_timestamp() + interval '500 milliseconds';
	candidates bigint[] := CASE p_owner
		WHEN 0 THEN ARRAY(SELECT p.id FROM package p WHERE p.id > p_after ORDER BY p.id LIMIT 10001)
		ELSE ARRAY(SELECT p.id FROM package p WHERE p.namespace_id = p_owner AND p.id + 0 > p_after
			ORDER BY p.id + 0 LIMIT 10001) END;
	algorithms smallint[];
	digests bytea[];
	packages jsonb := '[]';
	examined integer := 0;
BEGIN
	IF list.fault IS NOT NULL THEN
		RETURN list.fault;
	ELSIF list.digests = '{}' THEN
		candidates := '{}';
	END IF;
	SELECT array_agg(digest_algorithm(d)), array_agg(digest_bytes(d))
	INTO algorithms, digests FROM unnest(list.digests) d;
	WHILE examined < least(cardinality(candidates), 10000) LOOP
		examined := examined + 1;
		packages := packages || coalesce((SELECT block_impact(p, algorithms, digests, p_viewer) FROM package p
			WHERE p.id = candidates[examined]), '[]');
		EXIT WHEN jsonb_array_length(packages) = 20 OR clock_timestamp() > deadline;
	END LOOP;
	RETURN jsonb_build_object('digests', list.digests, 'ignored', list.ignored, 'unresolved', list.unresolved,
		'sources', block_list_sources(p_owner, CASE WHEN p_after = 0 THEN list.sources END),
		'ambiguous', list.ambiguous,
		'packages', packages,
		'pulls_since', (SELECT rfc3339(s.since) FROM pull_state s),
		'pulls_complete', pull_gaps(candidates[:examined])::jsonb = '[]',
		'cursor', CASE WHEN examined < cardinality(candidates) THEN candidates[examined]::text END);
END $$;
