-- What an image is and when it was last used. Retention rules, their preview and bulk deletion all read these facts
-- from image_versions(), and evaluate them in metadb/retention/policy.c.
--
--   part     a version without an ordinary tag that an index lists or that is attached to another version
--   image    any other version. It is evaluated, counted and deleted together with its parts
--   holder   an index that lists a version, or the subject that it is attached to, at any depth
--
-- p_since: versions that were deleted at or after this time still count as holders, so that the pages of a bulk
-- deletion all see the same images. 'infinity' means live versions only.

-- Is it a runnable image or a chart? A tag such as sha256-HEX.sig does not attach these to another version.
CREATE OR REPLACE FUNCTION version_standalone(p_version bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT coalesce(m.variety, :VERSION_IMAGE) IN (:VERSION_IMAGE, :VERSION_ARTIFACT)
		AND variety_certain(m.artifact_type, m.bytes) IS NOT NULL
		FROM manifest m WHERE m.id = p_version);
END $$;

-- The versions that p_version is attached to: by its subject, or by tags such as sha256-HEX.sig if it has no others.
-- The id is NULL for a digest that is not in this package; signatures can be kept in a package of their own.
-- A BuildKit attestation belongs to the index of its build instead, because identical rebuilds share its subject.
-- It stays attached to a subject that has a tag of its own.
CREATE OR REPLACE FUNCTION version_subjects(p_package bigint, p_version bigint, p_since timestamptz)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE ROWS 1 AS $$
BEGIN
	RETURN QUERY SELECT m.id FROM (
		SELECT l.subject_algorithm AS algorithm, l.subject_digest AS digest,
			l.artifact_type = 'application/vnd.docker.attestation.manifest.v1+json' AS of_build
			FROM manifest l WHERE l.id = p_version AND l.subject_digest IS NOT NULL
		UNION ALL SELECT CASE WHEN t.name LIKE 'sha256-%' THEN 1 ELSE 2 END,
			decode(substring(t.name FROM '^sha[0-9]+-([0-9a-f]+)'), 'hex'), false
			FROM tag t WHERE t.manifest_id = p_version AND t.aside AND NOT EXISTS (
				SELECT FROM tag o WHERE o.manifest_id = p_version AND NOT o.aside)
			AND NOT version_standalone(t.manifest_id)) d
	LEFT JOIN LATERAL (SELECT l.id, l.deleted_at FROM manifest l WHERE l.package_id = p_package
		AND l.algorithm = d.algorithm AND l.digest = d.digest LIMIT 1) m ON true
	WHERE m.id IS DISTINCT FROM p_version AND coalesce(m.deleted_at, 'infinity') >= p_since
	AND (d.of_build IS NOT TRUE OR NOT EXISTS (SELECT FROM version_parents(ARRAY[p_version], '-infinity', 1))
		OR EXISTS (SELECT FROM tag t WHERE t.manifest_id = m.id AND NOT t.aside OFFSET 0));
END $$;

-- Is it attached to a live version other than these, or to one in another package?
CREATE OR REPLACE FUNCTION version_serves(in_package bigint, which bigint, without bigint[])
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM version_subjects(in_package, which, 'infinity') AS s(id)
		WHERE s.id IS NULL OR s.id <> ALL (without));
END $$;

-- The indexes that list these versions, once for each entry; at most p_most.
CREATE OR REPLACE FUNCTION version_parents(p_versions bigint[], p_since timestamptz, p_most bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE ROWS 5 SET enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT c.manifest_id FROM unnest(p_versions) AS q(id)
	CROSS JOIN LATERAL (SELECT l.package_id, l.algorithm, l.digest FROM manifest l WHERE l.id = q.id LIMIT 1) m
	CROSS JOIN LATERAL (SELECT l.manifest_id FROM manifest_child l WHERE l.package_id = m.package_id
		AND l.algorithm = m.algorithm AND l.digest = m.digest OFFSET 0) c
	CROSS JOIN LATERAL (SELECT l.deleted_at FROM manifest l WHERE l.id = c.manifest_id LIMIT 1) i
	WHERE coalesce(i.deleted_at, 'infinity') >= p_since LIMIT p_most;
END $$;

-- The first p_most live versions after p_after that have this subject. BETWEEN demands an order that only the index
-- manifest_referrers has. With an equality, a plan that was cached for a small table can read the whole package.
CREATE OR REPLACE FUNCTION subject_referrers(p_package bigint, p_algorithm smallint, p_digest bytea, p_after bigint,
	p_most integer)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE ROWS 2 SET enable_sort = off SET enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT r.id FROM manifest r WHERE r.package_id = p_package AND r.subject_algorithm = p_algorithm
	AND r.subject_digest BETWEEN p_digest AND p_digest AND r.deleted_at IS NULL AND r.id > p_after
	ORDER BY r.subject_digest, r.id LIMIT p_most;
END $$;

-- The roots and all versions that they list, at any depth; NULL if that takes more than `most` index entries.
CREATE OR REPLACE FUNCTION versions_below(roots bigint[], most bigint) RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
DECLARE
	tree bigint[] := roots;
	level bigint[] := roots;
BEGIN
	WHILE cardinality(level) > 0 LOOP
		level := ARRAY(SELECT index_entries(level, most + 1));
		most := most - cardinality(level);
		IF most < 0 THEN
			RETURN NULL;
		END IF;
		level := ARRAY(SELECT unnest(level) EXCEPT SELECT unnest(tree));
		tree := tree || level;
	END LOOP;
	RETURN tree;
END $$;

-- These versions and the indexes above them, also deleted ones; at most p_most. Each is visited once.
CREATE OR REPLACE FUNCTION version_ancestors(p_versions bigint[], p_most integer) RETURNS bigint[]
LANGUAGE plpgsql STABLE SET enable_bitmapscan = off AS $$
BEGIN
	RETURN ARRAY(WITH RECURSIVE above (id) AS (
			SELECT unnest(p_versions)
			UNION SELECT c.manifest_id FROM above q
			CROSS JOIN LATERAL (SELECT l.package_id, l.algorithm, l.digest FROM manifest l
				WHERE l.id = q.id LIMIT 1) m
			CROSS JOIN LATERAL (SELECT l.manifest_id FROM manifest_child l WHERE l.package_id = m.package_id
				AND l.algorithm = m.algorithm AND l.digest = m.digest OFFSET 0) c)
		SELECT a.id FROM above a LIMIT p_most);
END $$;

-- The entries of these indexes, as two arrays of equal length, for walks that would otherwise read them repeatedly.
CREATE OR REPLACE FUNCTION index_edges(p_indexes bigint[], OUT parents bigint[], OUT children bigint[])
LANGUAGE plpgsql STABLE AS $$
BEGIN
	SELECT array_agg(q.id), array_agg(c.id) INTO parents, children
	FROM unnest(p_indexes) AS q(id) CROSS JOIN LATERAL index_entries(ARRAY[q.id], NULL) AS c(id);
END $$;

-- p_marks maps some IDs of p_tree to values, and may be NULL. Adds the indexes of p_tree that list one of those
-- versions at any depth, each with the value of a nearest one.
CREATE OR REPLACE FUNCTION marks_spread_up(p_tree bigint[], p_marks jsonb) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	edge record := index_edges(CASE WHEN p_marks IS NOT NULL THEN p_tree END);
	level jsonb := p_marks;
	marks jsonb := '{}';
BEGIN
	WHILE level IS NOT NULL LOOP
		marks := marks || level;
		level := (SELECT jsonb_object_agg(e.parent, level -> e.child::text)
			FROM unnest(edge.parents, edge.children) AS e(parent, child)
			WHERE level ? e.child::text AND NOT marks ? e.parent::text);
	END LOOP;
	RETURN marks;
END $$;

-- The versions with an ordinary tag that an index lists, at any depth, by descending id. Empty for an index that
-- image_versions() reports as unchecked because of its size.
CREATE OR REPLACE FUNCTION version_tagged_children(p_index bigint) RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN ARRAY(SELECT q.id FROM unnest((versions_below(ARRAY[p_index], 25000))[2:]) AS q(id)
		CROSS JOIN LATERAL (SELECT FROM tag t WHERE t.manifest_id = q.id AND NOT t.aside LIMIT 1) t
		ORDER BY q.id DESC);
END $$;

-- The roots, followed by the versions that are reachable from them: down to what they list and what is attached to
-- them, up to their holders, or both. cost is the number of references read. It exceeds p_most if the result is
-- incomplete, which is also the case after 64 levels.
CREATE OR REPLACE FUNCTION versions_related(p_package bigint, p_roots bigint[], p_down boolean, p_up boolean,
	p_since timestamptz, p_most integer, OUT ids bigint[], OUT cost integer)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	level bigint[] := p_roots;
	reached bigint[];
	budget integer;
BEGIN
	ids := p_roots;
	cost := 0;
	FOR depth IN 1 .. 64 LOOP
		budget := p_most - cost + 1;
		reached := '{}';
		IF p_down THEN
			reached := ARRAY(SELECT index_entries(level, budget)
				UNION ALL SELECT versions_about(p_package, level, budget) LIMIT budget);
		END IF;
		IF p_up THEN
			reached := reached || ARRAY(SELECT version_parents(level, p_since, budget)
				UNION ALL SELECT s.id FROM unnest(level) AS q(id)
				CROSS JOIN LATERAL version_subjects(p_package, q.id, p_since) AS s(id)
				WHERE s.id IS NOT NULL LIMIT budget);
		END IF;
		IF reached = '{}' THEN
			RETURN;
		END IF;
		cost := cost + cardinality(reached);
		level := ARRAY(SELECT unnest(reached) EXCEPT SELECT unnest(ids));
		ids := ids || level;
		EXIT WHEN cost > p_most;
	END LOOP;
	cost := greatest(cost, p_most + 1);
END $$;

-- The tagged or held image that keeps this version as its referrer, or NULL. The version is attached to that
-- image or to one of its parts. p_without count as deleted. A subject with too many holders to check counts as tagged.
CREATE OR REPLACE FUNCTION referrer_protected_by(p_version bigint, p_without bigint[])
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
DECLARE
	most CONSTANT integer := 200;
	in_package bigint := (SELECT m.package_id FROM manifest m WHERE m.id = p_version);
	subjects bigint[] := ARRAY(SELECT s.id FROM version_subjects(in_package, p_version, 'infinity') AS s(id)
		WHERE s.id IS NOT NULL AND s.id <> ALL (p_without));
	walk record;
BEGIN
	IF subjects = '{}' THEN
		RETURN NULL;
	END IF;
	walk := versions_related(in_package, subjects, false, true, 'infinity', most);
	RETURN (SELECT q.id FROM unnest(walk.ids) AS q(id) WHERE q.id <> ALL (p_without) AND (walk.cost > most
		OR EXISTS (SELECT FROM tag t WHERE t.manifest_id = q.id AND NOT t.aside OFFSET 0)
		OR cluster_holds(in_package, ARRAY[q.id])) LIMIT 1);
END $$;

-- One row with the last use of a version, other than a push. pulled: by a GET or a HEAD request; a request that the
-- keeper has not aggregated yet counts as made now. untagged: a tag moved away or was deleted. The planner inlines it.
CREATE OR REPLACE FUNCTION version_used(p_version bigint)
RETURNS TABLE (pulled timestamptz, untagged timestamptz, popular boolean) LANGUAGE sql STABLE AS $$
	SELECT greatest(max(d.last_at), (SELECT l.last_at FROM download_check l WHERE l.manifest_id = p_version),
			(SELECT now() FROM download l WHERE l.manifest_id = p_version LIMIT 1)),
		(SELECT max(l.lost_at) FROM tag_loss l WHERE l.manifest_id = p_version),
		coalesce(bool_or(d.popular), false)
	FROM download_version d WHERE d.manifest_id = p_version
$$;

-- The same for any of these versions.
CREATE OR REPLACE FUNCTION versions_used(p_versions bigint[], OUT pulled timestamptz, OUT untagged timestamptz,
	OUT popular boolean)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	SELECT max(u.pulled), max(u.untagged), coalesce(bool_or(u.popular), false)
	INTO pulled, untagged, popular FROM unnest(p_versions) AS q(id) CROSS JOIN LATERAL version_used(q.id) u;
END $$;

-- The facts about the live ones of these versions, by descending id; see struct retention_image. Holds are evaluated at
-- p_at. Without p_parts, the facts about a part are incomplete. The result ends early after 25,000 references, which
-- bounds the statement: call again with the ids below the last row.
CREATE OR REPLACE FUNCTION image_versions(p_package bigint, p_versions bigint[], p_at timestamptz, p_since timestamptz,
	p_parts boolean)
RETURNS TABLE (id bigint, algorithm smallint, digest bytea, kinds integer, tags text, sequence bigint, pushed bigint,
	pulled bigint, popular boolean, held boolean, unchecked boolean, part boolean, attached boolean,
	accessory boolean, holders bigint[])
LANGUAGE plpgsql STABLE ROWS 200 AS $$
#variable_conflict use_column
DECLARE
	most_parts CONSTANT integer := 25000;
	most_holders CONSTANT integer := 50;
	is_public boolean := (SELECT p.visibility = :VISIBILITY_PUBLIC FROM package p WHERE p.id = p_package);
	any_hold boolean := EXISTS (SELECT FROM retention_hold h WHERE h.package_id = p_package
		AND hold_in_force(h, p_at));
	restored boolean := EXISTS (SELECT FROM package p WHERE p.id = p_package
		AND p.restored_at > p_at - interval '7 days');
	any_waiting boolean := EXISTS (SELECT FROM waiting_image w WHERE w.package_id = p_package);
	any_attachment boolean := EXISTS (SELECT FROM versions_about(p_package, p_versions, 1));
	owner bigint := (SELECT p.namespace_id FROM package p WHERE p.id = p_package);
	any_block boolean := blocks_apply(owner);
	kept_by_blocks bigint[];
	spent integer := 0;
	v record;
	walk record;
	tree bigint[];
BEGIN
	IF any_block THEN
		kept_by_blocks := ARRAY(SELECT i.id FROM inherited_blocks(owner, p_versions, '{}') i)
			|| versions_last_good(owner, p_package, p_versions) || last_good_version(p_package);
	END IF;
	FOR v IN SELECT m.id, m.algorithm, m.digest, m.kind, m.artifact_type, t.names, t.aside, u.*, o.*,
			coalesce(m.variety, variety_undecided(m.id)) AS variety,
			greatest(m.created_at, m.pushed_again_at, t.newest, CASE WHEN u.untagged IS NOT NULL THEN (
				SELECT max(l.tagged_at) FROM tag_loss l WHERE l.manifest_id = m.id) END) AS pushed,
			m.subject_digest IS NOT NULL OR (t.aside IS NOT NULL AND t.names IS NULL) AS has_subject,
			-- RETENTION_CHILD or RETENTION_ORPHAN. Calling version_parents() for each row is slower.
			CASE WHEN EXISTS (SELECT FROM manifest_child c WHERE c.package_id = p_package
					AND c.algorithm = m.algorithm AND c.digest = m.digest
					AND (SELECT coalesce(i.deleted_at, 'infinity') >= p_since FROM manifest i
						WHERE i.id = c.manifest_id) OFFSET 0) THEN 4
				WHEN t.names IS NULL AND EXISTS (SELECT FROM manifest_child c
					WHERE c.package_id = p_package AND c.algorithm = m.algorithm
					AND c.digest = m.digest OFFSET 0) THEN 256
				ELSE 0 END AS listing
		FROM (SELECT q.id FROM unnest(p_versions) AS q(id) ORDER BY q.id DESC) q
		CROSS JOIN LATERAL (SELECT * FROM manifest l WHERE l.id = q.id LIMIT 1) m
		CROSS JOIN LATERAL (SELECT string_agg(g.name, ' ' ORDER BY g.name) FILTER (WHERE NOT g.aside) AS names,
			string_agg(g.name, ' ') FILTER (WHERE g.aside) AS aside,
			max(g.updated_at) FILTER (WHERE NOT g.aside) AS newest FROM tag g WHERE g.manifest_id = m.id) t
		CROSS JOIN LATERAL version_used(m.id) u
		LEFT JOIN version_copied(m.id) o ON true
		WHERE m.deleted_at IS NULL AND m.deferred_at IS NULL ORDER BY q.id DESC
	LOOP
		id := v.id;
		algorithm := v.algorithm;
		digest := v.digest;
		kinds := (ARRAY[1, 2, 32, 8, 16])[v.variety] | v.listing | CASE v.artifact_type
			WHEN 'application/vnd.buildkit.cacheconfig.v0' THEN 64
			WHEN 'application/vnd.cncf.helm.config.v1+json' THEN 128 ELSE 0 END;
		attached := false;
		IF v.has_subject THEN
			attached := EXISTS (SELECT FROM version_subjects(p_package, v.id, p_since));
		END IF;
		part := v.names IS NULL AND (attached OR kinds & 4 <> 0);
		IF part AND NOT p_parts THEN
			RETURN NEXT;
			CONTINUE;
		END IF;
		IF v.names IS NULL AND v.aside IS NOT NULL AND version_standalone(v.id) THEN
			kinds := kinds | 512;	-- RETENTION_RESERVED_TAGS
		END IF;
		tags := coalesce(v.names, CASE WHEN part OR kinds & 512 <> 0 THEN v.aside END, '');
		accessory := v.has_subject OR v.variety IN (:VERSION_ATTESTATION, :VERSION_SIGNATURE);
		unchecked := false;
		holders := '{}';
		tree := ARRAY[v.id];
		IF attached OR kinds & 4 <> 0 THEN
			walk := versions_related(p_package, tree, false, true, p_since, most_holders);
			holders := walk.ids[2:];
			unchecked := walk.cost > most_holders;
		END IF;
		IF v.kind = :MANIFEST_INDEX OR any_attachment THEN
			walk := versions_related(p_package, tree, true, false, p_since, most_parts);
			tree := walk.ids;
			unchecked := unchecked OR walk.cost > most_parts;
			spent := spent + walk.cost;
		END IF;
		-- A superseded index of the referrers tag schema lists only referrers.
		IF v.kind = :MANIFEST_INDEX AND v.names IS NULL AND NOT accessory THEN
			accessory := (SELECT coalesce(bool_and((SELECT l.subject_digest IS NOT NULL FROM manifest l
				WHERE l.id = c.id)), false) FROM index_entries(ARRAY[v.id], 100) AS c(id));
		END IF;
		IF cardinality(tree) > 1 THEN
			SELECT * INTO v.pulled, v.untagged, v.popular FROM versions_used(tree);
		END IF;
		sequence := extract(epoch FROM v.pushed) * 1000000;
		IF v.pushed > clock_timestamp() + interval '1 minute' THEN	-- by a fast clock
			kinds := kinds | 2048;
		ELSIF v.pushed <= v.copied_at THEN	-- RETENTION_UNORDERED or RETENTION_COPIED
			kinds := kinds | CASE WHEN v.ranked_at IS NULL THEN 2048 ELSE 1024 END;
			sequence := coalesce(extract(epoch FROM v.ranked_at) * 1000000, sequence);
			IF v.tagged_before > v.ranked_at THEN
				IF other_version_pushed(p_package, v.id, v.ranked_at, v.tagged_before) THEN
					kinds := kinds | 2048;
					sequence := extract(epoch FROM v.tagged_before) * 1000000;
				END IF;
			END IF;
		END IF;
		pushed := floor(extract(epoch FROM greatest(v.pushed, v.untagged)));
		pulled := coalesce(floor(extract(epoch FROM v.pulled)), 0);
		popular := is_public AND v.popular;
		held := (any_hold AND versions_running(p_package, tree, p_at))
			OR (any_waiting AND cache_version_kept(p_package, v.id));
		IF any_block AND NOT held THEN
			held := (v.id = ANY (kept_by_blocks)) IS TRUE OR (content_block(owner, v.id)).id IS NOT NULL;
		END IF;
		IF NOT held AND (restored OR (any_hold AND versions_held(p_package, tree, p_at))) THEN
			held := true;
			kinds := kinds | :RETENTION_RESTORED;
		END IF;
		RETURN NEXT;
		EXIT WHEN spent > most_parts;
	END LOOP;
END $$;
