-- Manifest and blob lookups for the pull path. They are functions so that PostgreSQL caches their plans, because
-- planning costs more than execution.
--
-- Each takes arrays with one element per lookup, and returns rows with the lookup's position (from 1) in `ord`. A
-- lookup that finds nothing has no row. Each table is accessed through its own LATERAL (… LIMIT 1), which the planner
-- cannot flatten into a join. This forces one index probe per table, even if the plan was cached while the table was
-- empty.

CREATE OR REPLACE FUNCTION find_manifest_bytes(ids bigint[])
RETURNS TABLE (ord bigint, bytes bytea) LANGUAGE plpgsql STABLE ROWS 10 AS $$
#variable_conflict use_column
BEGIN
	RETURN QUERY
	SELECT q.ord, m.bytes FROM unnest(ids) WITH ORDINALITY AS q(id, ord)
	CROSS JOIN LATERAL (SELECT manifest.bytes FROM manifest
		WHERE manifest.id = q.id AND manifest.deleted_at IS NULL LIMIT 1) m;
END $$;

-- The chunks of a gen in order, 36 bytes each: length (4, big-endian) and SHA-256. NULL: none
CREATE OR REPLACE FUNCTION chunk_list(of_gen bigint) RETURNS bytea LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT string_agg(int4send(len) || digest, ''::bytea ORDER BY idx)
		FROM chunk WHERE gen = of_gen);
END $$;

CREATE OR REPLACE FUNCTION find_chunks(gens bigint[])
RETURNS TABLE (ord bigint, chunks bytea) LANGUAGE plpgsql STABLE ROWS 10 AS $$
#variable_conflict use_column
BEGIN
	RETURN QUERY SELECT q.ord, chunk_list(q.gen)
	FROM unnest(gens) WITH ORDINALITY AS q(gen, ord);
END $$;

-- Returns a page of referrers in push order: at most `most` rows with IDs above `after`. The page ends once its
-- manifests total `room` bytes. That bounds the annotations, which are no longer than their manifest and are read only
-- for rows of the page. its_type: NULL for all, '' for those without a type. `more`: another page follows.
CREATE OR REPLACE FUNCTION find_referrers(in_package bigint, alg smallint, dig bytea, its_type text,
	after bigint, most integer, room bigint)
RETURNS TABLE (id bigint, algorithm smallint, digest bytea, media_type text, size integer, artifact_type text,
annotations text, more boolean) LANGUAGE plpgsql STABLE ROWS 10 SET enable_sort = off AS $$
#variable_conflict use_column
BEGIN
	RETURN QUERY
	SELECT m.id, m.algorithm, m.digest, m.media_type, m.size, m.artifact_type,
		m.annotations::text, p.place < p.found
	FROM (SELECT s.id, s.subject_digest, row_number() OVER w AS place, count(*) OVER () AS found,
			sum(s.size) OVER w - s.size AS before
		FROM (SELECT r.id, r.size, r.subject_digest FROM manifest r WHERE r.package_id = in_package
			AND r.subject_algorithm = alg AND r.subject_digest BETWEEN dig AND dig
			AND r.deleted_at IS NULL AND r.id > after
			AND (its_type IS NULL OR coalesce(r.artifact_type, '') = its_type)
			ORDER BY r.subject_digest, r.id LIMIT most + 1) s	-- as in subject_referrers()
		WINDOW w AS (ORDER BY s.subject_digest, s.id)) p
	CROSS JOIN LATERAL (SELECT * FROM manifest WHERE manifest.id = p.id LIMIT 1) m
	WHERE p.place <= most AND p.before < room
	ORDER BY p.subject_digest, p.id;
END $$;

-- Lists at most `most` packages that have the blob, those of the namespace first. The search is bounded, because some
-- blobs, such as the empty config, are in every package.
CREATE OR REPLACE FUNCTION find_blob_sources(alg smallint, dig bytea, in_namespace bigint, most integer)
RETURNS TABLE (namespace text, name text) LANGUAGE plpgsql STABLE ROWS 10 AS $$
#variable_conflict use_column
BEGIN
	RETURN QUERY
	SELECT n.login, p.name
	FROM (SELECT l.package_id FROM package_blob l WHERE l.algorithm = alg AND l.digest = dig
		AND l.deleted_at IS NULL LIMIT 1000) l
	CROSS JOIN LATERAL (SELECT * FROM package WHERE package.id = l.package_id
		AND package.deleted_at IS NULL LIMIT 1) p
	CROSS JOIN LATERAL (SELECT * FROM account WHERE account.id = p.namespace_id LIMIT 1) n
	ORDER BY p.namespace_id <> in_namespace, p.id LIMIT most;
END $$;

-- Finds a live version by its tag, or by its digest if the tag is NULL.
CREATE OR REPLACE FUNCTION named_version(in_package bigint, its_tag text, alg smallint, dig bytea)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF its_tag IS NOT NULL THEN
		RETURN (SELECT t.manifest_id FROM tag t WHERE t.package_id = in_package AND t.name = its_tag);
	END IF;
	RETURN (SELECT m.id FROM (SELECT * FROM manifest l WHERE l.package_id = in_package
		AND l.algorithm = alg AND l.digest = dig LIMIT 1) m
		WHERE m.deleted_at IS NULL AND m.deferred_at IS NULL);
END $$;
