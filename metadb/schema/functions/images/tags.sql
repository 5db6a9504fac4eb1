-- Lists a package's tags in two orders, with who set each one and when, and sets tags without a push.
--
-- The cost of a page is independent of the length of the list. A plan that sorts looks cheaper for an average package
-- but would read all tags of a large one. Sorting is therefore disabled here, which forces an index scan from the start
-- of the page.

-- Points tags at a version and returns those that changed. The fast path handles one ordinary tag. Its condition runs
-- for every push, so it only approximates tag_variety() and tag_counts().
CREATE OR REPLACE FUNCTION tags_move(who actor, in_package bigint, names text[], target bigint)
RETURNS text[] LANGUAGE plpgsql AS $$
DECLARE
	moved_names text[];
BEGIN
	IF cardinality(names) = 1 AND length(names[1]) BETWEEN 1 AND 128 AND names[1] NOT LIKE 'sha%' THEN
		INSERT INTO tag (package_id, name, manifest_id, updated_by)
		VALUES (in_package, names[1], target, who.account_id)
		ON CONFLICT (package_id, name) DO UPDATE
		SET manifest_id = target, updated_at = now(), updated_by = who.account_id
		WHERE tag.manifest_id <> target;
		RETURN CASE WHEN FOUND THEN names ELSE '{}' END;
	ELSIF cardinality(names) = 0 THEN
		RETURN names;
	ELSIF EXISTS (SELECT FROM unnest(names) AS n WHERE (length(n) BETWEEN 1 AND 128) IS NOT TRUE) THEN
		RAISE EXCEPTION 'a tag name must have 1 to 128 characters'
			USING ERRCODE = 'check_violation';
	END IF;
	WITH moved AS (
		INSERT INTO tag (package_id, name, manifest_id, updated_by, aside)
		SELECT in_package, n, target, who.account_id, NOT tag_counts(n)
		FROM (SELECT DISTINCT n COLLATE "C" AS n FROM unnest(names) AS n ORDER BY 1) AS sorted
		ON CONFLICT (package_id, name) DO UPDATE
		SET manifest_id = target, updated_at = now(), updated_by = who.account_id
		WHERE tag.manifest_id <> target
		RETURNING name)
	SELECT coalesce(array_agg(name), '{}') INTO moved_names FROM moved;
	IF EXISTS (SELECT FROM unnest(moved_names) AS n WHERE n LIKE 'sha%.%') THEN
		PERFORM tags_say_what(target);
	END IF;
	RETURN moved_names;
END $$;

-- p_tagged: when the version had received the tag.
CREATE OR REPLACE FUNCTION tag_loss_record(p_version bigint, p_name text, p_tagged timestamptz)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO tag_loss AS l (manifest_id, name, lost_at, package_id, tagged_at)
	SELECT p_version, p_name, now(), m.package_id,
		CASE WHEN p_tagged > greatest(m.created_at, m.pushed_again_at) AND tag_counts(p_name) THEN p_tagged END
	FROM manifest m WHERE m.id = p_version
	ON CONFLICT (manifest_id, name) DO UPDATE SET lost_at = excluded.lost_at,
		tagged_at = greatest(l.tagged_at, excluded.tagged_at);
	-- Without its tag, a deferred signature has no subject to be deleted with, so cleanup must see it again.
	IF NOT tag_counts(p_name) THEN
		UPDATE manifest m SET deferred_at = NULL
		WHERE m.id = p_version AND NOT is_live(m.deferred_at) AND m.subject_digest IS NULL;
	END IF;
END $$;

-- The live versions among the last p_most that a tag has left, the latest first. One of them may have the tag again.
CREATE OR REPLACE FUNCTION tag_former_versions(p_package bigint, p_tag text, p_most integer)
RETURNS TABLE (id bigint, digest text, lost_at timestamptz) LANGUAGE plpgsql STABLE ROWS 2 SET enable_sort = off AS $$
BEGIN
	RETURN QUERY SELECT m.id, digest_text(m.algorithm, m.digest), l.lost_at
	FROM (SELECT * FROM tag_loss f WHERE f.package_id = p_package AND f.name = p_tag
		ORDER BY f.lost_at DESC LIMIT p_most) l
	CROSS JOIN LATERAL (SELECT v.id, v.algorithm, v.digest FROM manifest v WHERE v.id = l.manifest_id
		AND v.deleted_at IS NULL AND v.deferred_at IS NULL LIMIT 1) m;
END $$;

CREATE OR REPLACE FUNCTION tag_moved() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	PERFORM tag_loss_record(OLD.manifest_id, OLD.name, OLD.updated_at);
	RETURN NULL;
END $$;

CREATE OR REPLACE FUNCTION list_tags(in_package bigint, after text, most bigint)
RETURNS SETOF text LANGUAGE plpgsql STABLE SET enable_sort = off AS $$
BEGIN
	RETURN QUERY SELECT tag.name FROM tag WHERE tag.package_id = in_package AND tag.name > after
	ORDER BY tag.name LIMIT most;
END $$;

-- False for the tags that clients create for signatures and referrers, which do not make a version a tagged one.
CREATE OR REPLACE FUNCTION tag_counts(its_name text) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
	SELECT its_name !~ '^sha(256-[0-9a-f]{64}|512-[0-9a-f]{128})([.]|$)'
$$;

-- The tag that represents a package: latest, or else the highest release, or else the newest tag. The second query
-- repeats the definition of the index tag_release. Helm stores the version 1.2.3+build as the tag 1.2.3_build.
CREATE OR REPLACE FUNCTION default_tag(p_package_id bigint, OUT name text, OUT manifest_id bigint)
LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_bitmapscan = off AS $$
BEGIN
	SELECT t.name, t.manifest_id INTO name, manifest_id FROM tag t
	WHERE t.package_id = p_package_id AND t.name = 'latest';
	IF NOT FOUND THEN
		SELECT t.name, t.manifest_id INTO name, manifest_id FROM tag t
		WHERE t.package_id = p_package_id
			AND t.name ~ '^(v[0-9]{1,9}|v?[0-9]{1,9}(([.][0-9]{1,9}){1,3}|([.][0-9]{1,9}){2}_[^_]+))$'
		ORDER BY string_to_array(ltrim(split_part(t.name, '_', 1), 'v'), '.')::integer[] DESC,
			t.name DESC LIMIT 1;
	END IF;
	IF NOT FOUND THEN
		SELECT t.name, t.manifest_id INTO name, manifest_id FROM tag t
		WHERE t.package_id = p_package_id AND NOT t.aside ORDER BY t.updated_at DESC LIMIT 1;
	END IF;
END $$;

-- The highest release tags, in the order of default_tag() and the index tag_release.
CREATE OR REPLACE FUNCTION release_tags(p_package_id bigint, p_limit bigint) RETURNS text[]
LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_bitmapscan = off AS $$
BEGIN
	RETURN ARRAY(SELECT t.name FROM tag t WHERE t.package_id = p_package_id
			AND t.name ~ '^(v[0-9]{1,9}|v?[0-9]{1,9}(([.][0-9]{1,9}){1,3}|([.][0-9]{1,9}){2}_[^_]+))$'
		ORDER BY string_to_array(ltrim(split_part(t.name, '_', 1), 'v'), '.')::integer[] DESC,
			t.name DESC LIMIT p_limit);
END $$;

-- Copies the default tag's description to the package, for searches and webhooks.
CREATE OR REPLACE FUNCTION package_description_refresh(p_package_id bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	wanted text := (SELECT l.description FROM package_labels(p_package_id) l);
BEGIN
	UPDATE package SET description = wanted WHERE id = p_package_id AND description IS DISTINCT FROM wanted;
END $$;

-- The newest tag, for package lists; NULL if there is none.
CREATE OR REPLACE FUNCTION newest_tag(in_package bigint) RETURNS text LANGUAGE plpgsql STABLE SET enable_sort = off
SET enable_bitmapscan = off AS $$
BEGIN
	RETURN (SELECT t.name FROM tag t WHERE t.package_id = in_package AND NOT t.aside
		ORDER BY t.updated_at DESC, t.name LIMIT 1);
END $$;

-- The kind of the version that a tag points to, for the package's icon. NULL if it is unknown.
CREATE OR REPLACE FUNCTION package_kind(p_package_id bigint, p_tag text) RETURNS text LANGUAGE plpgsql STABLE STRICT
AS $$
BEGIN
	RETURN (SELECT CASE WHEN m.artifact_type = 'application/vnd.cncf.helm.config.v1+json' THEN 'chart'
			ELSE (ARRAY['image', 'index', 'artifact', 'artifact', 'artifact'])[m.variety] END
		FROM manifest m WHERE m.id = (SELECT t.manifest_id FROM tag t WHERE t.package_id = p_package_id
			AND t.name = p_tag));
END $$;

-- A page of tags by age, and then by name. The cost grows with the offset.
CREATE OR REPLACE FUNCTION tags_by_age(in_package bigint, oldest boolean, most bigint, skip bigint)
RETURNS SETOF text LANGUAGE plpgsql STABLE ROWS 30 SET enable_sort = off SET enable_bitmapscan = off AS $$
BEGIN
	IF oldest THEN
		RETURN QUERY SELECT u.name FROM (
			(SELECT t.name, t.updated_at FROM tag t WHERE t.package_id = in_package
				AND NOT t.aside
				ORDER BY t.updated_at, t.name DESC LIMIT most + skip)
			UNION ALL
			(SELECT t.name, t.updated_at FROM tag t WHERE t.package_id = in_package
				AND t.aside
				ORDER BY t.updated_at, t.name DESC LIMIT most + skip)) u
		ORDER BY u.updated_at, u.name DESC LIMIT most OFFSET skip;
	ELSE
		RETURN QUERY SELECT u.name FROM (
			(SELECT t.name, t.updated_at FROM tag t WHERE t.package_id = in_package
				AND NOT t.aside
				ORDER BY t.updated_at DESC, t.name LIMIT most + skip)
			UNION ALL
			(SELECT t.name, t.updated_at FROM tag t WHERE t.package_id = in_package
				AND t.aside
				ORDER BY t.updated_at DESC, t.name LIMIT most + skip)) u
		ORDER BY u.updated_at DESC, u.name LIMIT most OFFSET skip;
	END IF;
END $$;

-- The same by name.
CREATE OR REPLACE FUNCTION tags_by_name(in_package bigint, backwards boolean, most bigint, skip bigint)
RETURNS SETOF text LANGUAGE plpgsql STABLE ROWS 30 SET enable_sort = off SET enable_bitmapscan = off AS $$
BEGIN
	IF backwards THEN
		RETURN QUERY SELECT t.name FROM tag t WHERE t.package_id = in_package
		ORDER BY t.name DESC LIMIT most OFFSET skip;
	ELSE
		RETURN QUERY SELECT t.name FROM tag t WHERE t.package_id = in_package
		ORDER BY t.name LIMIT most OFFSET skip;
	END IF;
END $$;

-- A cursor page in either order. It starts after the tag `after` with the time `moment` (Unix microseconds), or at the
-- beginning for ''.
CREATE OR REPLACE FUNCTION tags_from(in_package bigint, by_age boolean, backwards boolean, after text, moment bigint,
	most bigint)
RETURNS TABLE (its_name text, its_moment bigint) LANGUAGE plpgsql STABLE ROWS 30 SET enable_sort = off
SET enable_bitmapscan = off AS $$
DECLARE
	since timestamptz := CASE WHEN after <> '' THEN 'epoch'::timestamptz + moment * interval '1 microsecond'
		WHEN backwards THEN '-infinity' ELSE 'infinity' END;
BEGIN
	IF NOT by_age AND NOT backwards THEN
		RETURN QUERY SELECT t.name, 0::bigint FROM tag t WHERE t.package_id = in_package AND t.name > after
		ORDER BY t.name LIMIT most;
	ELSIF NOT by_age THEN
		after := coalesce(nullif(after, ''), '~');	-- sorts after every tag
		RETURN QUERY SELECT t.name, 0::bigint FROM tag t WHERE t.package_id = in_package AND t.name < after
		ORDER BY t.name DESC LIMIT most;
	ELSIF backwards THEN
		RETURN QUERY SELECT u.name, (extract(epoch FROM u.updated_at) * 1000000)::bigint FROM (
			(SELECT t.name, t.updated_at FROM tag t WHERE t.package_id = in_package AND NOT t.aside
				AND t.updated_at >= since AND (t.updated_at > since OR t.name < after)
				ORDER BY t.updated_at, t.name DESC LIMIT most)
			UNION ALL
			(SELECT t.name, t.updated_at FROM tag t WHERE t.package_id = in_package AND t.aside
				AND t.updated_at >= since AND (t.updated_at > since OR t.name < after)
				ORDER BY t.updated_at, t.name DESC LIMIT most)) u
		ORDER BY u.updated_at, u.name DESC LIMIT most;
	ELSE
		RETURN QUERY SELECT u.name, (extract(epoch FROM u.updated_at) * 1000000)::bigint FROM (
			(SELECT t.name, t.updated_at FROM tag t WHERE t.package_id = in_package AND NOT t.aside
				AND t.updated_at <= since AND (t.updated_at < since OR t.name > after)
				ORDER BY t.updated_at DESC, t.name LIMIT most)
			UNION ALL
			(SELECT t.name, t.updated_at FROM tag t WHERE t.package_id = in_package AND t.aside
				AND t.updated_at <= since AND (t.updated_at < since OR t.name > after)
				ORDER BY t.updated_at DESC, t.name LIMIT most)) u
		ORDER BY u.updated_at DESC, u.name LIMIT most;
	END IF;
END $$;

-- In the order of names[]. setter is NULL if the account is deleted.
CREATE OR REPLACE FUNCTION find_tags(in_package bigint, names text[])
RETURNS TABLE (name text, version bigint, algorithm smallint, digest bytea, created_at bigint, updated_at bigint,
setter bigint, login text) LANGUAGE plpgsql STABLE ROWS 30 AS $$
#variable_conflict use_column
BEGIN
	RETURN QUERY
	SELECT t.name, m.id, m.algorithm, m.digest, extract(epoch FROM t.created_at)::bigint,
		extract(epoch FROM t.updated_at)::bigint, a.id, a.login
	FROM unnest(names) WITH ORDINALITY AS q(name, ord)
	CROSS JOIN LATERAL (SELECT * FROM tag WHERE tag.package_id = in_package AND tag.name = q.name LIMIT 1) t
	CROSS JOIN LATERAL (SELECT l.id, l.algorithm, l.digest FROM manifest l WHERE l.id = t.manifest_id LIMIT 1) m
	LEFT JOIN LATERAL (SELECT l.id, l.login FROM account l WHERE l.id = t.updated_by
		AND l.deleted_at IS NULL LIMIT 1) a ON true
	ORDER BY q.ord;
END $$;

-- Sets a tag as if this manifest were pushed with it (manifest_push()): the same tag row, repository link and audit
-- event result. `which`, or alg and dig, identify a live version. own, pusher_role: as in manifest_push(). The source
-- label applies only if the actor pushed the manifest, so that tagging another user's image does not pass the actor's
-- role to that user's repository. Setting an unchanged tag counts as a use of the version. status: 0 done, 1 the
-- package is deleted, 2 no such version. Raises PH412 unless the tag points to the digest p_base ('': the tag does not
-- exist; NULL: no precondition).
CREATE OR REPLACE FUNCTION tag_replace(who actor, in_package bigint, its_name text, which bigint, alg smallint,
	dig bytea, own text, pusher_role smallint, p_base text, OUT status smallint, OUT created boolean)
LANGUAGE plpgsql AS $$
DECLARE
	p package;
	m record;
	moved text[];
BEGIN
	status := 1;
	created := false;
	PERFORM pg_advisory_xact_lock_shared(:LOCK_CLASS_PUSHES, hashint8(in_package));	-- see pushes_lock()
	SELECT * INTO p FROM package l WHERE l.id = in_package AND l.deleted_at IS NULL;
	IF NOT FOUND THEN
		RETURN;
	END IF;
	IF which IS NULL THEN
		which := (SELECT l.id FROM manifest l WHERE l.package_id = in_package
			AND l.algorithm = alg AND l.digest = dig);
	END IF;
	SELECT l.id, l.algorithm, l.digest, CASE WHEN l.pushed_by = who.account_id THEN l.source END AS source,
		l.labels ->> 'org.opencontainers.image.description' AS description
	INTO m FROM manifest l
	WHERE l.id = which AND l.package_id = in_package AND l.deleted_at IS NULL AND is_live(l.deferred_at)
	FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		status := 2;
		RETURN;
	END IF;
	status := 0;
	created := NOT EXISTS (SELECT FROM tag t WHERE t.package_id = in_package AND t.name = its_name);
	IF p_base IS NULL THEN
		moved := tags_move(who, in_package, ARRAY[its_name], m.id);
	ELSE
		moved := tag_move_guarded(who, in_package, its_name, m.id, CASE p_base
			WHEN '' THEN ROW(true, NULL, '{*}')::push_guard
			ELSE ROW(true, ARRAY[p_base], NULL)::push_guard END);
	END IF;
	IF cardinality(moved) > 0 AND tag_counts(its_name) AND m.description IS DISTINCT FROM p.description THEN
		PERFORM package_description_refresh(p.id);
	END IF;
	IF p.tagged_at IS NULL AND (pusher_role > :ROLE_NONE OR tag_counts(its_name))	-- not for a copy's attachments
	   OR (m.source <> '' AND p.repository_id IS NULL AND p.unlinked_at IS NULL) THEN
		PERFORM package_settle(who, p, m.source, own, pusher_role);
	END IF;
	IF cardinality(moved) > 0 THEN
		PERFORM record(who, 'manifest.push', p.namespace_id, p.id, jsonb_build_object(
			'digest', digest_text(m.algorithm, m.digest), 'tags', moved, 'created', false,
			'retagged', true));
	ELSE
		UPDATE manifest l SET pushed_again_at = now() WHERE l.id = m.id;
	END IF;
END $$;

-- Checks a request's preconditions. there: the current digest, or NULL if there is none.
CREATE OR REPLACE FUNCTION guard_check(g push_guard, there text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF (g.only_if IS NOT NULL AND (there = ANY (g.only_if) OR
		(there IS NOT NULL AND '*' = ANY (g.only_if))) IS NOT TRUE)
	   OR there = ANY (g.unless) OR (there IS NOT NULL AND '*' = ANY (g.unless)) THEN
		RAISE EXCEPTION 'precondition failed: the current digest is %', coalesce(there, 'none')
			USING ERRCODE = 'PH412';
	END IF;
END $$;

-- Locks a tag and returns the digest that it points to.
CREATE OR REPLACE FUNCTION tag_leads_to(in_package bigint, its_name text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	target bigint;
BEGIN
	SELECT t.manifest_id INTO target FROM tag t WHERE t.package_id = in_package AND t.name = its_name
	FOR NO KEY UPDATE;
	RETURN (SELECT digest_text(m.algorithm, m.digest) FROM manifest m WHERE m.id = target);
END $$;

-- Moves a tag if the preconditions hold. If several requests create it at once, one wins and the others check against
-- it.
CREATE OR REPLACE FUNCTION tag_move_guarded(who actor, in_package bigint, its_name text, target bigint,
	g push_guard)
RETURNS text[] LANGUAGE plpgsql AS $$
DECLARE
	there text;
BEGIN
	LOOP
		there := tag_leads_to(in_package, its_name);
		PERFORM guard_check(g, there);
		IF there IS NOT NULL THEN
			RETURN tags_move(who, in_package, ARRAY[its_name], target);
		END IF;
		INSERT INTO tag (package_id, name, manifest_id, updated_by, aside)
		VALUES (in_package, its_name, target, who.account_id, NOT tag_counts(its_name))
		ON CONFLICT (package_id, name) DO NOTHING;
		IF FOUND THEN
			IF its_name LIKE 'sha%.%' THEN
				PERFORM tags_say_what(target);
			END IF;
			RETURN ARRAY[its_name];
		END IF;
	END LOOP;
END $$;

-- Deletes a tag but not its manifest, under the preconditions of push_guard. Returns false if there is no such tag.
CREATE OR REPLACE FUNCTION tag_delete(who actor, in_package bigint, its_name text, only_if text[], unless text[],
	p_force boolean)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	there text;
	forced jsonb;
	target bigint;
	tagged timestamptz;
BEGIN
	PERFORM deletion_check();
	PERFORM deletions_lock(in_package);
	there := tag_leads_to(in_package, its_name);
	IF there IS NULL THEN
		RETURN false;
	END IF;
	PERFORM guard_check(ROW(true, only_if, unless)::push_guard, there);
	forced := deletion_admit(in_package, NULL, its_name, p_force);
	DELETE FROM tag WHERE package_id = in_package AND name = its_name
	RETURNING manifest_id, updated_at INTO target, tagged;
	PERFORM tag_loss_record(target, its_name, tagged);
	PERFORM record(who, 'tag.delete', (SELECT namespace_id FROM package WHERE id = in_package), in_package,
		forced || jsonb_build_object('tag', its_name, 'digest', there));
	RETURN true;
END $$;
