-- Decides when a cached tag follows upstream. It stays on its stored image while the new one is younger than the
-- cache's `delay`, or is blocked.
--
-- waiting_image queues what upstream's tag has pointed to since, and the tag advances to the last entry whose time has
-- passed. Time counts from the first lookup that saw the digest, because the publisher controls every date in an image.
-- The deletion of the tag waits too: otherwise `prune` would let a publisher skip the delay by recreating the tag.
-- An image does not wait if upstream moves back to it from the stored one, and the tag has already served it.
--
-- When cleanup removes a delayed tag, former_tag keeps its manifest. If upstream's tag differs at the next pull, the
-- gateway stores that manifest under the tag again, and the new image waits as usual.

-- The delay of a tag, or 0. Signatures and lists of referrers never wait. A pattern may omit the cache's default path.
CREATE OR REPLACE FUNCTION cache_tag_delay(p_remote remote, p_name text, p_tag text) RETURNS integer
LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE WHEN p_remote.delay > 0 AND tag_counts(p_tag) AND remote_globs_match(
		ARRAY(SELECT CASE WHEN g NOT LIKE '%:%' THEN '*:' || g
			WHEN g ~ '^[^/*?]+:' THEN concat(p_remote.default_path || '/', g) ELSE g END
			FROM unnest(p_remote.delay_tags) g),
		p_name || ':' || p_tag) THEN p_remote.delay ELSE 0 END
$$;

-- Whether a block covers the digest (ALGORITHM:HEX), its indexes, or a part of it if the package has stored it.
CREATE OR REPLACE FUNCTION cache_digest_blocked(p_package bigint, p_digest text) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
DECLARE
	owner bigint := (SELECT p.namespace_id FROM package p WHERE p.id = p_package);
	hash smallint := digest_algorithm(p_digest);
BEGIN
	RETURN blocks_apply(owner) AND (cache_fetch_refusal(owner, p_package, hash, digest_bytes(p_digest)) IS NOT NULL
		OR (SELECT version_blocked(m.id) FROM manifest m WHERE m.package_id = p_package
			AND m.algorithm = hash AND m.digest = digest_bytes(p_digest)) IS TRUE);
END $$;

-- Why a cache must not fetch a manifest, or NULL: a block names it, or it would inherit one once it is stored in
-- p_package. See inherited_blocks().
CREATE OR REPLACE FUNCTION cache_fetch_refusal(p_owner bigint, p_package bigint, p_algorithm smallint, p_digest bytea)
RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN coalesce(block_message(digests_block(p_owner, ARRAY[p_digest])), (
		SELECT block_inherited_message(block_by_id(p_owner, i.block_id)) FROM inherited_blocks(p_owner, '{}',
			ARRAY(SELECT a.manifest_id FROM manifest_absent a WHERE a.package_id = p_package
				AND a.algorithm = p_algorithm AND a.digest = p_digest)) i));
END $$;

-- The children of a stored index that are not stored, for the platforms that are stored of the tag's version.
CREATE OR REPLACE FUNCTION cache_images_wanted(p_package bigint, p_tag text, p_algorithm smallint, p_digest bytea)
RETURNS TABLE (algorithm smallint, digest bytea) LANGUAGE plpgsql STABLE ROWS 2 AS $$
BEGIN
	RETURN QUERY SELECT i.algorithm, i.digest FROM manifest m CROSS JOIN LATERAL cache_images(m.id) i
	WHERE m.package_id = p_package AND m.algorithm = p_algorithm AND m.digest = p_digest AND i.id IS NULL
	AND i.platform IN (SELECT o.platform FROM tag t CROSS JOIN LATERAL cache_images(t.manifest_id) o
		WHERE t.package_id = p_package AND t.name = p_tag AND o.id IS NOT NULL) LIMIT 32;
END $$;

-- The queue of a tag. `due_at` is NULL for an entry that is blocked.
CREATE OR REPLACE FUNCTION cache_tag_queue(p_package bigint, p_tag text)
RETURNS TABLE (id bigint, digest text, seen_at timestamptz, released boolean, due_at timestamptz)
LANGUAGE plpgsql STABLE ROWS 1 AS $$
BEGIN
	RETURN QUERY SELECT w.id, w.digest COLLATE "default", w.seen_at, w.released,
		CASE WHEN w.digest <> '' AND cache_digest_blocked(p_package, w.digest) THEN NULL
		ELSE w.seen_at + make_interval(secs => CASE WHEN w.released THEN 0 ELSE (
			SELECT cache_tag_delay(r, p.name, p_tag) FROM package p JOIN remote r
			ON r.account_id = p.namespace_id AND r.mode = :REMOTE_CACHE WHERE p.id = p_package) END) END
	FROM waiting_image w WHERE w.package_id = p_package AND w.tag = p_tag;
END $$;

-- Whether the digest is in the tag's queue, and upstream's tag has pointed to it during that time.
CREATE OR REPLACE FUNCTION cache_tag_waits_for(p_package bigint, p_tag text, p_digest text) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM waiting_image w JOIN upstream_image h USING (package_id, tag, digest)
		WHERE w.package_id = p_package AND w.tag = p_tag AND w.digest = p_digest
		AND coalesce(h.until, 'infinity') >= w.seen_at);
END $$;

-- The field `waiting` of a tag in the REST API.
CREATE OR REPLACE FUNCTION cache_tag_queue_json(p_package bigint, p_tag text) RETURNS text
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT coalesce(json_agg(json_build_object('digest', q.digest, 'seen_at', rfc3339(q.seen_at),
		'until', rfc3339(q.due_at), 'blocked', q.due_at IS NULL, 'released', q.released) ORDER BY q.id DESC),
		'[]')
		FROM cache_tag_queue(p_package, p_tag) q WHERE q.digest <> '');
END $$;

-- The images in all queues of a cache that the next pull would not get, because they are delayed or blocked.
CREATE OR REPLACE FUNCTION cache_waiting(p_remote remote)
RETURNS TABLE (package_id bigint, name text, tag text, digest text, seen_at timestamptz, due_at timestamptz)
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_custom_plan AS $$
DECLARE
	any_block boolean := blocks_apply(p_remote.account_id);
BEGIN
	RETURN QUERY SELECT p.id, p.name COLLATE "default", w.tag COLLATE "default", w.digest COLLATE "default",
		w.seen_at, d.due_at
	FROM package p JOIN waiting_image w ON w.package_id = p.id
	CROSS JOIN LATERAL (SELECT w.seen_at + make_interval(secs => cache_tag_delay(p_remote, p.name, w.tag)))
		AS d(due_at)
	WHERE p_remote.mode = :REMOTE_CACHE AND p.namespace_id = p_remote.account_id AND p.deleted_at IS NULL
	AND CASE WHEN w.digest = '' THEN false WHEN d.due_at > now() AND NOT w.released THEN true
		WHEN any_block THEN cache_digest_blocked(p.id, w.digest) END;
END $$;

-- A page of cache_waiting() as a JSON array, and its total.
CREATE OR REPLACE FUNCTION cache_waiting_page(p_remote_id bigint, p_offset bigint, p_limit bigint, OUT page text,
	OUT total bigint)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	WITH found AS (SELECT w.* FROM remote r, cache_waiting(r) w WHERE r.id = p_remote_id)
	SELECT (SELECT count(*) FROM found), to_jsonb(ARRAY(SELECT jsonb_build_object('package', w.name, 'tag', w.tag,
			'digest', w.digest, 'seen_at', rfc3339(w.seen_at), 'blocked', blocked,
			'until', CASE WHEN NOT blocked THEN rfc3339(w.due_at) END)
		FROM (SELECT * FROM found l ORDER BY l.name, l.tag, l.seen_at DESC OFFSET p_offset LIMIT p_limit) w
		CROSS JOIN cache_digest_blocked(w.package_id, w.digest) blocked
		ORDER BY w.name, w.tag, w.seen_at DESC))
	INTO total, page;
END $$;

CREATE OR REPLACE FUNCTION cache_waiting_count(p_remote remote) RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN CASE p_remote.mode WHEN :REMOTE_CACHE THEN (SELECT count(*) FROM cache_waiting(p_remote)) ELSE 0 END;
END $$;

-- Call it before cleanup removes these tags. It ignores those without a delay.
CREATE OR REPLACE FUNCTION cache_tags_remember(p_package bigint, p_tags text[]) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO former_tag (package_id, name, algorithm, media_type, bytes, accepted)
	SELECT p.id, t.name, m.algorithm, m.media_type, m.bytes, digest_text(m.algorithm, m.digest)
		|| ARRAY(SELECT q.digest FROM cache_tag_queue(p.id, t.name) q WHERE q.due_at <= now())
	FROM package p JOIN remote r ON r.account_id = p.namespace_id AND r.mode = :REMOTE_CACHE
	JOIN tag t ON t.package_id = p.id AND t.name = ANY (p_tags)
	CROSS JOIN LATERAL (SELECT * FROM manifest l WHERE l.id = t.manifest_id LIMIT 1) m
	WHERE p.id = p_package AND cache_tag_delay(r, p.name, t.name) > 0
	ON CONFLICT (package_id, name) DO UPDATE SET algorithm = excluded.algorithm, media_type = excluded.media_type,
		bytes = excluded.bytes, accepted = excluded.accepted;
END $$;

-- The manifest to which a tag that is not stored must return, because upstream's p_digest has not waited yet.
CREATE OR REPLACE FUNCTION cache_tag_recall(p_package bigint, p_tag text, p_digest text)
RETURNS SETOF former_tag LANGUAGE plpgsql STABLE ROWS 1 AS $$
BEGIN
	RETURN QUERY SELECT f.* FROM former_tag f JOIN package p ON p.id = f.package_id
	JOIN remote r ON r.account_id = p.namespace_id AND r.mode = :REMOTE_CACHE
	WHERE f.package_id = p_package AND f.name = p_tag AND p_digest <> ALL (f.accepted)
	AND cache_tag_delay(r, p.name, p_tag) > 0;
END $$;

-- Records that upstream's tag points to p_digest ('': the tag is deleted), and that upstream no longer has the digest
-- p_withdrawn. `target` is what the tag should point to here ('': it may be pruned). If that is not p_digest, `message`
-- tells clients why. The caller moves the tag.
CREATE OR REPLACE FUNCTION cache_tag_observe(p_package bigint, p_tag text, p_digest text, p_withdrawn text,
	OUT target text, OUT message text)
LANGUAGE plpgsql AS $$
DECLARE
	most CONSTANT integer := 100;
	stored text := (SELECT digest_text(m.algorithm, m.digest) FROM tag t JOIN manifest m ON m.id = t.manifest_id
		WHERE t.package_id = p_package AND t.name = p_tag);
	unchanged boolean := EXISTS (SELECT FROM upstream_image h WHERE h.package_id = p_package AND h.tag = p_tag
		AND h.digest = p_digest AND h.until IS NULL);
	returning_now boolean;
	withdrawn text[];
	newest record;
BEGIN
	target := p_digest;
	IF stored IS NULL OR stored = p_digest AND unchanged AND p_withdrawn IS NULL
	   AND NOT EXISTS (SELECT FROM waiting_image w WHERE w.package_id = p_package AND w.tag = p_tag) THEN
		RETURN;
	END IF;
	stored := tag_leads_to(p_package, p_tag);
	IF stored IS NULL THEN
		RETURN;
	END IF;
	-- This comes first, because recording the move forgets that upstream had deleted the image.
	returning_now := (SELECT cache_tag_may_return(p_tag, t.manifest_id, l.id)
		FROM tag t, tag_former_versions(p_package, p_tag, 200) l
		WHERE NOT unchanged AND t.package_id = p_package AND t.name = p_tag AND l.digest = p_digest) IS TRUE;
	withdrawn := cache_history_record(p_package, p_tag, p_digest) || p_withdrawn;
	UPDATE upstream_image h SET deleted = true
	WHERE h.package_id = p_package AND h.tag = p_tag AND h.digest = p_withdrawn;
	-- Withdrawn images leave the queue. After the deletion of the tag, blocked entries remain, so that the tag
	-- keeps the last good image.
	DELETE FROM waiting_image w USING cache_tag_queue(p_package, p_tag) q
	WHERE w.package_id = p_package AND w.tag = p_tag AND w.id = q.id AND (p_digest = stored
		OR w.digest = ANY (withdrawn)
		OR w.digest <> p_digest AND (w.digest = '' OR p_digest = '' AND q.due_at IS NOT NULL
			OR w.released AND NOT cache_tag_waits_for(p_package, p_tag, w.digest))
		OR w.id > (SELECT l.id FROM waiting_image l WHERE l.package_id = p_package AND l.tag = p_tag
			AND l.digest = p_digest));
	-- An operator's request also observes tags that nothing holds, and whose queue no pull would empty.
	IF p_digest = stored OR tag_rule(p_package, p_tag) IS NOT NULL OR NOT (
		SELECT r.delay > 0 OR blocks_apply(p.namespace_id) FROM package p JOIN remote r
		ON r.account_id = p.namespace_id AND r.mode = :REMOTE_CACHE WHERE p.id = p_package) THEN
		RETURN;
	END IF;
	-- A full queue loses its newest entry, so that the older ones still become due.
	DELETE FROM waiting_image w WHERE w.package_id = p_package AND w.tag = p_tag AND w.id IN (
		SELECT l.id FROM waiting_image l WHERE l.package_id = p_package AND l.tag = p_tag
		AND l.digest <> p_digest ORDER BY l.id OFFSET most - 1);
	INSERT INTO waiting_image (package_id, tag, digest, released) VALUES (p_package, p_tag, p_digest, returning_now)
	ON CONFLICT (package_id, tag, digest) DO UPDATE SET released = true WHERE returning_now;
	SELECT coalesce((array_agg(q.digest ORDER BY q.digest = p_digest DESC, q.id DESC)
			FILTER (WHERE q.due_at <= clock_timestamp()))[1], stored) AS due,
		min(q.due_at) FILTER (WHERE q.digest = p_digest) AS due_at, bool_or(q.due_at IS NULL) AS has_blocked
	INTO newest FROM cache_tag_queue(p_package, p_tag) q;
	target := CASE WHEN p_digest = '' AND (newest.has_blocked OR cache_digest_blocked(p_package, stored))
		THEN stored ELSE newest.due END;
	PERFORM cache_tags_remember(p_package, ARRAY[p_tag]) FROM package p JOIN remote r
	ON r.account_id = p.namespace_id AND r.mode = :REMOTE_CACHE WHERE target = '' AND p.id = p_package AND r.prune;
	message := CASE WHEN target = p_digest OR p_digest = '' THEN NULL
		WHEN newest.due_at IS NULL THEN format('upstream has moved the tag to %s, which is blocked', p_digest)
		ELSE format('upstream has moved the tag to %s, which the cache delays until %s', p_digest,
			rfc3339(newest.due_at)) END;
END $$;

-- Makes every gateway check the tag at its next pull. Returns false unless the package belongs to a cache.
CREATE OR REPLACE FUNCTION cache_tag_expire(p_package bigint, p_tag text) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	p package := (SELECT l FROM package l WHERE l.id = p_package);
	cache bigint;
BEGIN
	UPDATE remote r SET version = r.version + 1
	WHERE r.account_id = p.namespace_id AND r.mode = :REMOTE_CACHE RETURNING r.id INTO cache;
	UPDATE remote_ref f SET checked_at = NULL
	WHERE f.remote_id = cache AND f.name = p.name AND f.reference = p_tag;
	RETURN cache IS NOT NULL;
END $$;

-- Ends the delay of p_digest, or of the newest entry if it is NULL. The release lasts if upstream's tag moves on.
-- For a digest that has not been seen yet, it applies only if the next lookup finds that digest. Returns 0 or an enum
-- release_refusal.
CREATE OR REPLACE FUNCTION cache_tag_release(p_who actor, p_package bigint, p_tag text, p_digest text) RETURNS integer
LANGUAGE plpgsql AS $$
DECLARE
	stored text;
BEGIN
	IF NOT cache_tag_expire(p_package, p_tag) THEN
		RETURN :RELEASE_NOT_CACHED;
	END IF;
	stored := tag_leads_to(p_package, p_tag);
	p_digest := coalesce(p_digest, (SELECT q.digest FROM cache_tag_queue(p_package, p_tag) q
		ORDER BY q.id DESC LIMIT 1), '');
	IF stored IS NULL THEN
		RETURN :RELEASE_MISSING;
	ELSIF p_digest IN ('', stored) THEN
		RETURN :RELEASE_NOTHING_WAITS;
	ELSIF cache_digest_blocked(p_package, p_digest) THEN
		RETURN :RELEASE_BLOCKED;
	ELSIF tag_rule(p_package, p_tag) IS NOT NULL THEN
		RAISE EXCEPTION 'the tag % of package % is immutable', p_tag, p_package USING ERRCODE = 'PH423';
	END IF;
	DELETE FROM waiting_image w WHERE w.package_id = p_package AND w.tag = p_tag AND w.released
	AND w.digest <> p_digest;
	INSERT INTO waiting_image (package_id, tag, digest, released) VALUES (p_package, p_tag, p_digest, true)
	ON CONFLICT (package_id, tag, digest) DO UPDATE SET released = true;
	PERFORM record(p_who, 'tag.release', (SELECT p.namespace_id FROM package p WHERE p.id = p_package), p_package,
		jsonb_build_object('tag', p_tag, 'digest', p_digest));
	RETURN 0;
END $$;

-- Returns a cached tag from a blocked version to cache_tag_previous(), and returns that version, or NULL if it cannot.
-- The blocked version waits again, at the head of the queue.
CREATE OR REPLACE FUNCTION cache_tag_revert(p_who actor, p_package bigint, p_tag text) RETURNS bigint
LANGUAGE plpgsql AS $$
DECLARE
	stored text;
	previous bigint;
BEGIN
	IF tag_rule(p_package, p_tag) IS NOT NULL OR NOT cache_tag_expire(p_package, p_tag) THEN
		RETURN NULL;
	END IF;
	stored := tag_leads_to(p_package, p_tag);
	previous := cache_tag_previous(p_package, p_tag);
	IF stored IS NULL OR previous IS NULL OR NOT cache_digest_blocked(p_package, stored) THEN
		RETURN NULL;
	ELSIF (tag_replace(p_who, p_package, p_tag, previous, NULL, NULL, NULL, :ROLE_NONE::smallint, stored)).status
		<> 0 THEN
		RETURN NULL;
	END IF;
	DELETE FROM waiting_image w WHERE w.package_id = p_package AND w.tag = p_tag AND w.digest = stored;
	INSERT INTO waiting_image (package_id, tag, digest, id) OVERRIDING SYSTEM VALUE
	SELECT p_package, p_tag, stored, coalesce(min(w.id), 1) - 1 FROM waiting_image w
	WHERE w.package_id = p_package AND w.tag = p_tag;
	RETURN previous;
END $$;

-- Whether a tag is held on this version. Cleanup keeps it, because the tag's queue would be lost with it.
CREATE OR REPLACE FUNCTION cache_version_kept(p_package bigint, p_version bigint) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM tag t CROSS JOIN LATERAL cache_tag_queue(p_package, t.name) q
		WHERE t.manifest_id = p_version AND coalesce(q.due_at, 'infinity') > now());
END $$;

-- Explains to a client that upstream has deleted this manifest or blob of an image on which a tag is held. NULL if it
-- belongs to no such image.
CREATE OR REPLACE FUNCTION cache_held_gap(p_package bigint, p_algorithm smallint, p_digest bytea) RETURNS text
LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF NOT EXISTS (SELECT FROM waiting_image w WHERE w.package_id = p_package) THEN
		RETURN NULL;
	END IF;
	RETURN (SELECT format('the cache holds the tag %s on an earlier image, and upstream no longer has this '
			'platform of it; %s', t.name, CASE WHEN q.due_at IS NULL THEN 'the new image is blocked'
			ELSE format('the new image waits until %s, or for `packhouse tag release`',
				rfc3339(q.due_at)) END)
		FROM unnest(versions_above(ARRAY(SELECT a.manifest_id FROM manifest_absent a
				WHERE a.package_id = p_package AND a.algorithm = p_algorithm AND a.digest = p_digest
				UNION SELECT b.manifest_id FROM manifest_missing_blob b
				WHERE b.package_id = p_package AND b.algorithm = p_algorithm AND b.digest = p_digest
				LIMIT 100))) AS v(id)
		JOIN tag t ON t.manifest_id = v.id CROSS JOIN LATERAL cache_tag_queue(p_package, t.name) q
		WHERE q.digest <> '' ORDER BY q.due_at LIMIT 1);
END $$;
