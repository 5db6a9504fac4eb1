-- Stores a manifest. This is the commit point of a push, and takes one call and one transaction.
--
-- The blob links are locked first, in digest order. Garbage collection locks a link, checks it again in a new statement
-- and then deletes it, so a push either finds the link and keeps it, or reports it as missing. The first manifest
-- publishes the package, and its pusher becomes the publisher and an admin.
--
-- The costs, in descending order, are: each additional index (partial or not) and its row; each statement; each CHECK
-- or trigger condition, which every statement parses again; and each array or PL/pgSQL expression, which every
-- transaction prepares again. A push therefore tests for all special cases at once, and empty arrays are passed as
-- NULL.
--
-- With gateway.sparse_indexes, an index may reference children that do not exist:
--
--   present child   manifest_child: it cannot be deleted while the index is live
--   absent child    manifest_absent: a marker that protects nothing
--
-- When a manifest is pushed or restored, the same transaction turns its markers into children. To avoid a leftover
-- marker, the index and the child must be serialized. The index inserts a row for each absent child and immediately
-- removes it, so a push of that child waits for the index, and the index waits for a push that came first. Deleted
-- children are locked, because restoring or pushing them again locks them too.

-- Returns the positions of the digests (sorted, distinct) that the package lacks, and locks the others in that order.
-- Each digest gets its own index probe. With a single scan, the planner would leave the digests out of the index
-- condition while statistics show few blobs per package, and a push would read every link of its package.
CREATE OR REPLACE FUNCTION blobs_missing(in_package bigint, algs smallint[], digs bytea[])
RETURNS bigint[] LANGUAGE plpgsql AS $$
DECLARE
	there bigint[];
BEGIN
	SELECT array_agg(w.ord) INTO there
	FROM unnest(algs, digs) WITH ORDINALITY AS w(alg, dig, ord)
	CROSS JOIN LATERAL (SELECT FROM package_blob l WHERE l.package_id = in_package
		AND l.algorithm = w.alg AND l.digest = w.dig AND l.deleted_at IS NULL
		LIMIT 1 FOR KEY SHARE) locked;
	IF cardinality(there) = cardinality(digs) THEN
		RETURN '{}';
	END IF;
	RETURN ARRAY(SELECT generate_series(1, cardinality(digs))
		     EXCEPT SELECT unnest(there) ORDER BY 1);
END $$;

CREATE OR REPLACE FUNCTION children_missing(in_package bigint, algs smallint[], digs bytea[])
RETURNS bigint[] LANGUAGE plpgsql AS $$
DECLARE
	there bigint[];
BEGIN
	IF cardinality(digs) = 0 THEN
		RETURN '{}';
	END IF;
	SELECT array_agg(w.ord) INTO there
	FROM unnest(algs, digs) WITH ORDINALITY AS w(alg, dig, ord)
	CROSS JOIN LATERAL (SELECT FROM manifest m WHERE m.package_id = in_package
		AND m.algorithm = w.alg AND m.digest = w.dig AND m.deleted_at IS NULL
		LIMIT 1 FOR KEY SHARE) locked;
	RETURN ARRAY(SELECT generate_series(1, cardinality(digs))
		     EXCEPT SELECT unnest(there) ORDER BY 1);
END $$;

-- Deletes a manifest for the registry API, which allows deleting the last tagged version.
-- status: 0 done, 1 no such manifest, 2 a live index references it (needed_by), 3 deferred
CREATE OR REPLACE FUNCTION manifest_delete(who actor, in_package bigint, alg smallint, dig bytea, p_revoke boolean,
	p_force boolean, OUT status smallint, OUT needed_by_algorithm smallint, OUT needed_by_digest bytea)
LANGUAGE plpgsql AS $$
DECLARE
	needs bigint[];
BEGIN
	SELECT CASE WHEN d.waits = '{}' THEN d.status ELSE 3 END, d.needs INTO status, needs
	FROM versions_delete(who, in_package, (SELECT m.id FROM manifest m WHERE m.package_id = in_package
		AND m.algorithm = alg AND m.digest = dig),
		CASE WHEN p_revoke THEN :VERSION_REVOKE ELSE :VERSION_DEFER_UNLISTED END::smallint, true, p_force) d;
	IF status = 2 THEN
		SELECT m.algorithm, m.digest INTO needed_by_algorithm, needed_by_digest
		FROM manifest m WHERE m.id = needs[cardinality(needs)];
	END IF;
END $$;

CREATE OR REPLACE FUNCTION child_arrived() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	IF EXISTS (SELECT FROM manifest_absent a WHERE a.package_id = NEW.package_id
		AND a.algorithm = NEW.algorithm AND a.digest = NEW.digest) THEN
		PERFORM child_arrives(NEW.package_id, NEW.algorithm, NEW.digest);
	END IF;
	RETURN NULL;
END $$;

-- The versions that these indexes list, once for each entry; at most p_most.
CREATE OR REPLACE FUNCTION index_entries(p_indexes bigint[], p_most bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE ROWS 10 SET enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT k.id FROM unnest(p_indexes) AS q(id)
	CROSS JOIN LATERAL (SELECT * FROM manifest_child l WHERE l.manifest_id = q.id OFFSET 0) c
	CROSS JOIN LATERAL (SELECT m.id FROM manifest m WHERE m.package_id = c.package_id
		AND m.algorithm = c.algorithm AND m.digest = c.digest LIMIT 1) k
	LIMIT p_most;
END $$;

-- Raises PH413 if a new index makes a chain of more than 16 indexes, or has more than 20,000 entries together with its
-- nested indexes; one that occurs on several levels counts on each. A new index has parents only if these are sparse.
-- Older releases had no limits, so queries must not rely on them.
CREATE OR REPLACE FUNCTION index_check_limits(p_index bigint) RETURNS void LANGUAGE plpgsql STABLE AS $$
DECLARE
	levels_left integer := 16;
	entries_left bigint := 20000;
	level bigint[] := ARRAY[p_index];
BEGIN
	WHILE levels_left >= 0 LOOP
		level := ARRAY(SELECT versions_needing(level));
		EXIT WHEN cardinality(level) = 0;
		levels_left := levels_left - 1;
	END LOOP;
	level := ARRAY[p_index];
	WHILE cardinality(level) > 0 LOOP
		level := ARRAY(SELECT index_entries(level, entries_left + 1));
		entries_left := entries_left - cardinality(level);
		levels_left := levels_left - 1;
		IF levels_left < 0 OR entries_left < 0 THEN
			RAISE EXCEPTION 'index % is nested too deeply or has too many entries', p_index
			USING ERRCODE = 'PH413';
		END IF;
		level := ARRAY(SELECT v.id FROM (SELECT DISTINCT unnest(level)) AS v(id)
			CROSS JOIN LATERAL (SELECT FROM manifest m
				WHERE m.id = v.id AND m.kind = :MANIFEST_INDEX LIMIT 1) m);
	END LOOP;
END $$;

-- Returns the positions of the children that are still absent after concurrent pushes and restores have finished, and
-- blocks new ones until this transaction ends.
CREATE OR REPLACE FUNCTION children_absent(in_package bigint, algs smallint[], digs bytea[], missed bigint[])
RETURNS bigint[] LANGUAGE plpgsql AS $$
DECLARE
	ids bigint[];
BEGIN
	WITH held AS (
		INSERT INTO manifest (package_id, algorithm, digest, kind, media_type, size, pushed_by, bytes,
			deleted_at)
		SELECT in_package, algs[n], digs[n], 1, '', 0, 0, '', now()
		FROM unnest(missed) AS n ORDER BY n
		ON CONFLICT (package_id, algorithm, digest) DO NOTHING RETURNING id)
	SELECT array_agg(id) INTO ids FROM held;
	DELETE FROM manifest WHERE id = ANY (ids);
	PERFORM FROM unnest(missed) AS n
	CROSS JOIN LATERAL (SELECT FROM manifest m WHERE m.package_id = in_package
		AND m.algorithm = algs[n] AND m.digest = digs[n] LIMIT 1 FOR SHARE) locked;
	RETURN children_missing(in_package, algs, digs);
END $$;

-- Records the children (sorted, distinct) of an index that manifest_push() has stored without any: references to those
-- that exist, and markers for the others. A restored index may have lost children since it was deleted.
CREATE OR REPLACE FUNCTION index_children(index_id bigint, in_package bigint, algs smallint[], digs bytea[])
RETURNS void STRICT LANGUAGE plpgsql AS $$
DECLARE
	absent bigint[] := children_missing(in_package, algs, digs);
	is_new boolean := NOT EXISTS (SELECT FROM manifest_child c WHERE c.manifest_id = index_id)
		AND NOT EXISTS (SELECT FROM manifest_absent a WHERE a.manifest_id = index_id);
BEGIN
	IF cardinality(absent) > 0 THEN
		absent := children_absent(in_package, algs, digs, absent);
	END IF;
	DELETE FROM manifest_child c USING unnest(absent) AS n
	WHERE c.manifest_id = index_id AND c.algorithm = algs[n] AND c.digest = digs[n];
	INSERT INTO manifest_absent (manifest_id, package_id, algorithm, digest)
	SELECT index_id, in_package, algs[n], digs[n] FROM unnest(absent) AS n
	ON CONFLICT (manifest_id, algorithm, digest) DO NOTHING;
	INSERT INTO manifest_child (manifest_id, package_id, algorithm, digest)
	SELECT index_id, in_package, c.alg, c.dig
	FROM unnest(algs, digs) WITH ORDINALITY AS c(alg, dig, n) WHERE c.n <> ALL (absent)
	ON CONFLICT (manifest_id, algorithm, digest) DO NOTHING;
	INSERT INTO version_size_due (manifest_id) VALUES (index_id);
	IF is_new THEN
		PERFORM index_check_limits(index_id);
	END IF;
END $$;

-- Turns the markers of an absent child into references, and copies the index's description of it. manifest_push() calls
-- this for a pushed child, and a trigger for a restored one.
CREATE OR REPLACE FUNCTION child_arrives(in_package bigint, alg smallint, dig bytea)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	ids bigint[];
	said jsonb;
BEGIN
	ids := ARRAY(SELECT i.id FROM manifest i WHERE i.id IN (SELECT a.manifest_id FROM manifest_absent a
			WHERE a.package_id = in_package AND a.algorithm = alg AND a.digest = dig)
		ORDER BY i.package_id, i.algorithm, i.digest FOR KEY SHARE);
	DELETE FROM manifest_absent a WHERE a.manifest_id = ANY (ids) AND a.algorithm = alg AND a.digest = dig;
	INSERT INTO manifest_child (manifest_id, package_id, algorithm, digest)
	SELECT id, in_package, alg, dig FROM unnest(ids) AS id;
	INSERT INTO version_size_due (manifest_id) SELECT unnest(ids);
	said := index_says(ids[1], alg, dig);
	IF says_attestation(said) THEN
		PERFORM children_describe(in_package, ARRAY[alg], ARRAY[dig], ARRAY[NULL::text], NULL);
	ELSIF version_platform(said -> 'platform') IS NOT NULL THEN
		PERFORM children_describe(in_package, ARRAY[alg], ARRAY[dig],
			ARRAY[version_platform(said -> 'platform')],
			ARRAY[platform_details(said -> 'platform')]);
	END IF;
END $$;

-- Returns the positions of a manifest's missing blobs and children. manifest_push() calls it only in special cases.
CREATE OR REPLACE FUNCTION references_missing(in_package bigint, blob_algs smallint[], blob_digs bytea[],
	child_algs smallint[], child_digs bytea[], OUT absent_blobs bigint[], OUT absent_children bigint[],
	OUT any_missing boolean)
LANGUAGE plpgsql AS $$
BEGIN
	absent_blobs := '{}';
	absent_children := '{}';
	IF cardinality(blob_digs) > 0 THEN
		absent_blobs := blobs_missing(in_package, blob_algs, blob_digs);
	END IF;
	IF cardinality(child_digs) > 0 THEN
		absent_children := children_missing(in_package, child_algs, child_digs);
	END IF;
	any_missing := cardinality(absent_blobs) > 0 OR cardinality(absent_children) > 0;
END $$;

-- Records a manifest's relations: its children, their descriptions, and the indexes that marked it as absent.
CREATE OR REPLACE FUNCTION manifest_family(which bigint, is_new boolean, created boolean, in_package bigint,
	alg smallint, dig bytea, child_algs smallint[], child_digs bytea[], told_algs smallint[], told_digs bytea[],
	told_platforms text[], told_details text[])
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF is_new THEN
		IF cardinality(child_algs) > 0 THEN -- the statement's trigger would run even without a row
			INSERT INTO manifest_child (manifest_id, package_id, algorithm, digest)
			SELECT which, in_package, c.alg, c.dig FROM unnest(child_algs, child_digs) AS c(alg, dig);
		END IF;
		IF EXISTS (SELECT FROM manifest_absent a WHERE a.package_id = in_package AND a.algorithm = alg
			AND a.digest = dig) THEN
			PERFORM child_arrives(in_package, alg, dig);
		END IF;
		IF cardinality(child_digs) > 0 THEN
			PERFORM index_check_limits(which);
		END IF;
	END IF;
	IF cardinality(told_digs) > 0 AND (created OR cardinality(array_remove(told_details, NULL)) > 0) THEN
		PERFORM children_describe(in_package, told_algs, told_digs, told_platforms, told_details);
	END IF;
END $$;

-- ALGORITHM:HEX
CREATE OR REPLACE FUNCTION digest_text(alg smallint, dig bytea) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE alg WHEN 1 THEN 'sha256:' ELSE 'sha512:' END || encode(dig, 'hex')
$$;

-- Finds blobs whose declared size is wrong. Returns the position of each, followed by its actual size.
CREATE OR REPLACE FUNCTION blobs_odd(algs smallint[], digs bytea[], sizes bigint[])
RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT array_agg(n ORDER BY w.ord, at) FROM unnest(algs, digs, sizes)
		WITH ORDINALITY AS w(alg, dig, size, ord)
		CROSS JOIN LATERAL (SELECT b.size FROM blob b WHERE b.algorithm = w.alg AND b.digest = w.dig) b
		CROSS JOIN LATERAL unnest(ARRAY[w.ord, b.size]) WITH ORDINALITY AS pair(n, at)
		WHERE b.size <> w.size);
END $$;

-- As blobs_odd(), of the children of an index.
CREATE OR REPLACE FUNCTION children_odd(in_package bigint, algs smallint[], digs bytea[], sizes bigint[])
RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT array_agg(n ORDER BY w.ord, at) FROM unnest(algs, digs, sizes)
		WITH ORDINALITY AS w(alg, dig, size, ord)
		CROSS JOIN LATERAL (SELECT m.size FROM manifest m WHERE m.package_id = in_package
			AND m.algorithm = w.alg AND m.digest = w.dig) m
		CROSS JOIN LATERAL unnest(ARRAY[w.ord, m.size]) WITH ORDINALITY AS pair(n, at)
		WHERE m.size <> w.size);
END $$;

-- Merges labels. An index's own values override those that its images share, unless they are empty.
CREATE OR REPLACE FUNCTION labels_joined(agreed jsonb, own jsonb) RETURNS jsonb LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	RETURN coalesce(agreed || (SELECT jsonb_object_agg(o.key, o.value) FROM jsonb_each(own) o
		WHERE o.value <> '""' OR NOT agreed ? o.key), agreed, own);
END $$;

-- Updates an existing manifest with this digest, and restores it if it is deleted. It fills in what older releases did
-- not store: labels, platform and OS details. A media type that the push declares, rather than one that was inferred,
-- replaces the stored one.
CREATE OR REPLACE FUNCTION manifest_known(in_package bigint, alg smallint, dig bytea, its_type text,
	type_said boolean, its_labels jsonb, its_source text, its_variety smallint, its_platform text,
	its_details jsonb, OUT its_id bigint, OUT came_back boolean, OUT corrected boolean)
LANGUAGE plpgsql AS $$
DECLARE
	learns boolean;
BEGIN
	SELECT m.id, coalesce(m.deleted_at, m.deferred_at) IS NOT NULL, type_said AND m.media_type <> its_type,
		labels_joined(its_labels, m.labels) IS DISTINCT FROM m.labels
		OR (m.variety IS NULL AND its_variety IS NOT NULL)
		OR (m.platform IS NULL AND its_platform IS NOT NULL)
		OR (m.os_details IS NULL AND its_details IS NOT NULL)
	INTO its_id, came_back, corrected, learns FROM manifest m
	WHERE m.package_id = in_package AND m.algorithm = alg AND m.digest = dig FOR NO KEY UPDATE;
	IF came_back THEN
		UPDATE manifest SET deleted_at = NULL, deferred_at = NULL WHERE id = its_id;
	END IF;
	UPDATE manifest SET pushed_again_at = greatest(pushed_again_at, now()) WHERE id = its_id;
	IF learns OR corrected THEN
		UPDATE manifest SET media_type = CASE WHEN corrected THEN its_type ELSE media_type END,
			labels = labels_joined(its_labels, labels),
			source = coalesce(source, its_source),
			variety = coalesce(variety, its_variety),
			platform = coalesce(platform, its_platform),
			os_details = coalesce(os_details, its_details)
		WHERE id = its_id;
	END IF;
END $$;

-- Stores a manifest, or reuses or restores an existing one. Wrong sizes of blobs or children are reported by position,
-- and the manifest is still stored. Missing ones are reported in the same way, and nothing is stored.
-- image_…: the children whose labels an index inherits. its_source: normalized. pusher_role: the pusher's role on the
-- package before this push. layer_type: as in version_variety(). told_…: the arguments of children_describe().
-- type_said: the push declared the media type. If a label links an existing package, the repository's ID follows the
-- pairs in odd_children.
--
-- Separate parameters make a push a tenth cheaper than a composite one would. Arrays other than `tags` may be NULL
-- instead of empty. The package is read in a new statement after everything is stored. That statement also sees the
-- indexes that have marked this manifest as absent, and a conflict rolls the push back.
CREATE OR REPLACE FUNCTION manifest_push(who actor, in_namespace bigint, its_name text, known bigint,
	was_published boolean, alg smallint, dig bytea, its_kind smallint, its_type text, type_said boolean,
	its_artifact_type text, config_alg smallint, config_dig bytea, subject_alg smallint, subject_dig bytea,
	its_annotations jsonb, its_bytes bytea, blob_algs smallint[], blob_digs bytea[], blob_sizes bigint[],
	child_algs smallint[], child_digs bytea[], child_sizes bigint[], tags text[], its_labels jsonb,
	its_source text, own text, pusher_role smallint, image_algs smallint[], image_digs bytea[], layer_type text,
	its_platform text, its_details jsonb, told_algs smallint[], told_digs bytea[], told_platforms text[],
	told_details text[], guard push_guard)
RETURNS manifest_pushed LANGUAGE plpgsql AS $$
DECLARE
	its_package bigint := known;
	its_id bigint;
	its_variety smallint;
	held bigint;
	total_size bigint;
	odd_blobs bigint[];
	odd_children bigint[];
	missing record;
	p record;
	whole package;
	is_new boolean;
	created boolean;
	corrected boolean;
	published boolean;
	moved text[];
BEGIN
	IF its_package = 0 THEN
		its_package := (package_target(who, in_namespace, its_name, known, was_published)).id;
	END IF;
	PERFORM pg_advisory_xact_lock_shared(:LOCK_CLASS_PUSHES, hashint8(its_package));	-- see pushes_lock()
	SELECT count(*), sum(w.size) INTO held, total_size
	FROM (SELECT unnest(blob_algs), unnest(blob_digs), unnest(blob_sizes)) AS w(alg, dig, size)
	CROSS JOIN LATERAL (SELECT FROM package_blob l WHERE l.package_id = its_package
		AND l.algorithm = w.alg AND l.digest = w.dig AND l.deleted_at IS NULL
		LIMIT 1 FOR KEY SHARE) locked
	WHERE w.size IS NULL OR w.size = (SELECT b.size FROM blob b WHERE b.algorithm = w.alg AND b.digest = w.dig);
	IF held < cardinality(blob_digs) OR cardinality(child_digs) > 0 OR cardinality(image_digs) > 0
	   OR its_package IS NULL OR its_kind NOT IN (:MANIFEST_IMAGE, :MANIFEST_INDEX) THEN
		IF its_kind NOT IN (:MANIFEST_IMAGE, :MANIFEST_INDEX) THEN
			RAISE EXCEPTION 'invalid manifest kind %', its_kind USING ERRCODE = 'check_violation';
		END IF;
		total_size := NULL;
		missing := references_missing(its_package, blob_algs, blob_digs, child_algs, child_digs);
		IF missing.any_missing THEN
			PERFORM package_target(who, in_namespace, its_name, known, was_published);
			RETURN ROW(1, NULL, NULL, false, false, missing.absent_blobs,
				missing.absent_children, NULL, NULL)::manifest_pushed;
		END IF;
		IF held < cardinality(blob_digs) THEN
			odd_blobs := blobs_odd(blob_algs, blob_digs, blob_sizes);
		END IF;
		IF cardinality(child_digs) > 0 THEN
			odd_children := children_odd(its_package, child_algs, child_digs, child_sizes);
		END IF;
		IF its_package IS NULL THEN
			its_package := (package_make(who, in_namespace, its_name)).id;
		END IF;
		IF cardinality(image_digs) > 0 THEN
			SELECT labels_joined(a.labels, its_labels), coalesce(its_source, (SELECT a.source
				WHERE a.source IS NOT NULL AND who.account_id = ALL (
					SELECT (SELECT l.pushed_by FROM manifest l WHERE l.package_id = its_package
						AND l.algorithm = c.alg AND l.digest = c.dig)
					FROM unnest(image_algs, image_digs) AS c(alg, dig))))
			INTO its_labels, its_source FROM labels_agreed(its_package, image_algs, image_digs) a;
		END IF;
	END IF;
	IF its_kind = :MANIFEST_INDEX AND blob_digs IS NOT NULL THEN
		its_artifact_type := index_artifact_type(its_artifact_type, subject_dig, its_bytes);
	END IF;
	its_variety := version_variety(its_kind, its_artifact_type, layer_type, its_annotations, subject_dig);
	IF its_variety NOT IN (:VERSION_IMAGE, :VERSION_ARTIFACT) THEN
		its_platform := NULL;
		its_details := NULL;
	END IF;
	LOOP
		INSERT INTO manifest (package_id, algorithm, digest, kind, media_type, artifact_type,
			size, config_algorithm, config_digest, subject_algorithm, subject_digest,
			annotations, labels, source, variety, platform, os_details, pushed_by, bytes, compressed_size)
		VALUES (its_package, alg, dig, its_kind, its_type, its_artifact_type,
			length(its_bytes), config_alg, config_dig, subject_alg, subject_dig,
			its_annotations, its_labels, its_source, its_variety, its_platform, its_details,
			who.account_id, its_bytes, total_size)
		ON CONFLICT ON CONSTRAINT manifest_package_id_algorithm_digest_key DO NOTHING
		RETURNING id, true, true INTO its_id, is_new, created;
		IF is_new THEN
			INSERT INTO manifest_blob (manifest_id, package_id, algorithm, digest)
			SELECT its_id, its_package, unnest(blob_algs), unnest(blob_digs);
			IF total_size IS NULL THEN
				INSERT INTO version_size_due (manifest_id) VALUES (its_id);
			END IF;
			IF blob_digs IS NOT NULL OR cardinality(tags) > 0 THEN
				INSERT INTO usage_due (package_id, manifest_id, pushed) VALUES (its_package, its_id,
					(tags[1] NOT LIKE 'sha%' OR tag_counts(tags[1])) IS TRUE);
			END IF;
			EXIT;
		END IF;
		SELECT a.its_id, a.came_back, a.corrected, false INTO its_id, created, corrected, is_new
		FROM manifest_known(its_package, alg, dig, its_type, type_said, its_labels, its_source, its_variety,
			its_platform, its_details) a;
		EXIT WHEN its_id IS NOT NULL;
	END LOOP;
	IF position('.foreign.'::bytea IN its_bytes) > 0 OR position('.nondistributable.'::bytea IN its_bytes) > 0 THEN
		PERFORM foreign_layers_record(its_id);
	END IF;
	IF created AND EXISTS (SELECT FROM quota) THEN
		PERFORM quota_admit_push(its_package, CASE WHEN is_new THEN length(its_bytes) ELSE 0 END, blob_algs,
			blob_digs);
	END IF;
	-- A package that already has tags usually needs no further work.
	SELECT l.namespace_id, l.name, l.published_at, l.description, l.guarded,
		l.deleted_at IS NULL AND (in_namespace = 0 OR l.namespace_id = in_namespace AND l.name = its_name)
		AND (was_published OR l.publisher_id = who.account_id)
		AND l.published_at IS NOT NULL AND l.tagged_at IS NOT NULL AND NOT l.guarded
		AND (coalesce(its_source, '') = '' OR l.repository_id IS NOT NULL OR l.unlinked_at IS NOT NULL)
		AND its_labels ->> 'org.opencontainers.image.description' IS NOT DISTINCT FROM l.description
		AND coalesce(child_digs, told_digs) IS NULL
		AND NOT EXISTS (SELECT FROM manifest_absent a WHERE a.package_id = its_package
			AND a.algorithm = alg AND a.digest = dig) AS plain
	INTO p FROM package l WHERE l.id = its_package;
	IF p.plain IS NOT TRUE THEN
		PERFORM package_target(who, in_namespace, its_name, its_package, was_published);
		PERFORM manifest_family(its_id, is_new, created, its_package, alg, dig, child_algs, child_digs,
			told_algs, told_digs, told_platforms, told_details);
		IF p.guarded AND is_new THEN	-- pulls evaluate it until the keeper has stored a verdict
			UPDATE manifest SET refused_from = now() WHERE id = its_id;
		END IF;
		IF p.guarded THEN
			PERFORM recent_push_record(its_id, who.token_id);
		END IF;
	END IF;
	IF guard IS NULL THEN
		moved := tags_move(who, its_package, tags, its_id);
	ELSIF guard.named THEN
		moved := tag_move_guarded(who, its_package, tags[1], its_id, guard);
	ELSE
		PERFORM guard_check(guard, CASE WHEN NOT created THEN digest_text(alg, dig) END);
		moved := tags_move(who, its_package, tags, its_id);
	END IF;
	IF p.plain IS NOT TRUE THEN
		IF its_labels ->> 'org.opencontainers.image.description' IS DISTINCT FROM p.description
		   AND EXISTS (SELECT FROM unnest(moved) n WHERE tag_counts(n)) THEN
			PERFORM package_description_refresh(its_package);
		END IF;
		SELECT * INTO whole FROM package l WHERE l.id = its_package;
		IF p.published_at IS NULL THEN
			published := package_publish(who, its_package, p.name);
			IF published THEN
				pusher_role := CASE WHEN created_by_pattern(who.account_id, whole)
					THEN person_role(who.account_id, whole) ELSE :ROLE_ADMIN END;
				PERFORM package_of_workflow(who, whole);
			END IF;
		END IF;
		IF cardinality(tags) > 0 AND (whole.tagged_at IS NULL OR (its_source <> ''
			AND whole.repository_id IS NULL AND whole.unlinked_at IS NULL)) THEN
			IF NOT is_new AND its_source <> '' THEN
				its_source := (SELECT m.source FROM manifest m
					WHERE m.id = its_id AND m.pushed_by = who.account_id);
			END IF;
			PERFORM package_settle(who, whole, its_source, own, pusher_role);
			-- The children of a new package's first index have already published it.
			IF whole.tagged_at IS NOT NULL OR p.published_at IS NOT NULL AND whole.repository_id IS NULL
			   AND (its_kind = :MANIFEST_IMAGE OR whole.publisher_id <> who.account_id) THEN
				odd_children := odd_children || ARRAY(SELECT l.repository_id FROM package l
					WHERE l.id = its_package AND l.linked_by = :LINKED_BY_LABEL
					AND l.linked_at = now());
			END IF;
		END IF;
	END IF;
	IF created OR corrected OR cardinality(moved) > 0 THEN
		PERFORM record(who, 'manifest.push', p.namespace_id, its_package, jsonb_build_object(
			'digest', digest_text(alg, dig), 'tags', moved, 'created', created));
	END IF;
	RETURN ROW(0, its_id, its_package, created, coalesce(published, false), '{}', '{}',
		odd_blobs, odd_children)::manifest_pushed;
END $$;
