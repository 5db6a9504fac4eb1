-- Packages and manifests that a remote stores. The actor is the remote's account.
--
-- A cache stores a manifest before its blobs. Each blob that the package does not have yet gets a row in
-- manifest_missing_blob, which the blob's fill replaces with a reference. An advisory lock on the package serializes
-- the two: either the manifest finds the link, or the fill finds the row.

-- When a cache is removed, its deleted packages can no longer be restored, because nothing would fetch their blobs.
CREATE OR REPLACE FUNCTION remote_cache_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	IF TG_OP = 'INSERT' AND NEW.mode = :REMOTE_CACHE THEN
		UPDATE account SET cache_id = NEW.id WHERE id = NEW.account_id;
	ELSIF TG_OP = 'DELETE' AND OLD.mode = :REMOTE_CACHE THEN
		UPDATE account SET cache_id = NULL WHERE id = OLD.account_id;
		UPDATE package SET emptied = true, purged_at = now(), collect_at = to_timestamp(0)
		WHERE namespace_id = OLD.account_id AND publisher_id = OLD.account_id
		AND deleted_at IS NOT NULL AND NOT emptied;
	END IF;
	RETURN NULL;
END $$;

-- Returns the ID of the package with this name in the remote's account, and creates it unpublished if necessary.
-- p_private: upstream shows the content only to the remote's login. Raises PH403 if the package is already published
-- and is not private.
CREATE OR REPLACE FUNCTION remote_package(p_who actor, p_remote bigint, p_name text, p_private boolean)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	r remote;
	p package;
BEGIN
	SELECT * INTO r FROM remote WHERE id = p_remote FOR KEY SHARE;
	IF NOT FOUND THEN
		RAISE EXCEPTION 'remote % no longer exists', p_remote USING ERRCODE = 'PH404';
	END IF;
	p := package_target(p_who, r.account_id, p_name, 0, true);
	IF p.id IS NULL THEN
		p := package_make(p_who, r.account_id, p_name);
	END IF;
	IF p_private AND p.visibility <> :VISIBILITY_PRIVATE THEN
		UPDATE package SET visibility = :VISIBILITY_PRIVATE WHERE id = p.id AND published_at IS NULL;
		IF NOT FOUND THEN
			RAISE EXCEPTION 'package % is not private', p.id USING ERRCODE = 'PH403';
		END IF;
	END IF;
	RETURN p.id;
END $$;

-- Runs before manifest_push(), because links are locked before manifests. Deleted links are restored, as with a
-- restored version, so a blob is missing only while the package has no link at all.
CREATE OR REPLACE FUNCTION remote_manifest_lock(p_package bigint, p_algorithms smallint[], p_digests bytea[])
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_MISSING_BLOBS, hashint8(p_package));
	PERFORM FROM unnest(p_algorithms, p_digests) AS b(algorithm, digest)
	CROSS JOIN LATERAL (SELECT FROM package_blob l WHERE l.package_id = p_package
		AND l.algorithm = b.algorithm AND l.digest = b.digest LIMIT 1 FOR KEY SHARE) locked;
	FOR i IN 1 .. coalesce(cardinality(p_digests), 0) LOOP
		UPDATE package_blob l SET deleted_at = NULL WHERE l.package_id = p_package
		AND l.algorithm = p_algorithms[i] AND l.digest = p_digests[i] AND l.deleted_at IS NOT NULL;
	END LOOP;
END $$;

-- Completes a manifest_push() by a remote. The arrays are the blobs (sorted, distinct) of a sparse manifest, which
-- manifest_push() was not given; otherwise they are NULL. p_mark: the newest audit ID before that call.
CREATE OR REPLACE FUNCTION remote_manifest_finish(p_remote bigint, p_pushed manifest_pushed, p_mark bigint,
	p_algorithms smallint[], p_digests bytea[], p_sizes bigint[])
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	r remote;
	missing bigint[];
BEGIN
	IF p_pushed.status <> 0 THEN
		RETURN;
	END IF;
	SELECT * INTO r FROM remote WHERE id = p_remote;
	IF NOT FOUND THEN
		RAISE EXCEPTION 'remote % no longer exists', p_remote USING ERRCODE = 'PH404';
	END IF;
	UPDATE audit SET detail = detail || jsonb_build_object('remote_id', p_remote)
	WHERE package_id = p_pushed.package_id AND id > p_mark AND xmin = pg_current_xact_id()::xid;
	-- The tag's queue loses the entries up to its new image, or all entries if that image did not wait.
	DELETE FROM waiting_image w USING tag t, manifest m WHERE r.mode = :REMOTE_CACHE AND m.id = p_pushed.manifest_id
	AND t.manifest_id = m.id AND t.updated_at >= now() AND w.package_id = t.package_id AND w.tag = t.name
	AND NOT EXISTS (SELECT FROM waiting_image l WHERE l.package_id = w.package_id AND l.tag = w.tag
		AND l.digest = digest_text(m.algorithm, m.digest) AND l.id < w.id);
	IF r.mode = :REMOTE_PULL THEN
		INSERT INTO version_copy (manifest_id, package_id, copied_at)
		SELECT p_pushed.manifest_id, p_pushed.package_id, now() WHERE p_pushed.created ON CONFLICT DO NOTHING;
		UPDATE version_copy c SET copied_at = greatest(c.copied_at, now()), moved_at = greatest(c.moved_at,
			(SELECT max(t.updated_at) FROM tag t WHERE t.manifest_id = c.manifest_id AND NOT t.aside
			AND t.updated_at >= now() AND t.created_at IS DISTINCT FROM t.updated_at))
		WHERE c.manifest_id = p_pushed.manifest_id;
		-- A tag for an image from an earlier run is either new at the source, or that run has left it out.
		-- The hour covers a rule whose runs never succeed.
		UPDATE version_copy c SET tagged_before = now() WHERE c.manifest_id = p_pushed.manifest_id
		AND EXISTS (SELECT FROM tag t WHERE t.manifest_id = c.manifest_id AND NOT t.aside
			AND t.updated_at >= now())
		AND (SELECT m.created_at FROM manifest m WHERE m.id = c.manifest_id) < greatest(
			CASE r.packages WHEN '{packhouse-import}' THEN r.created_at ELSE r.updated_at END,
			now() - interval '1 hour', (SELECT max(j.succeeded_at) FROM remote_job j
				WHERE j.remote_id = p_remote AND j.lease IS NOT NULL AND j.request IS NULL));
	END IF;
	IF p_pushed.published THEN
		DELETE FROM package_grant WHERE package_id = p_pushed.package_id AND account_id = r.account_id;
		INSERT INTO package_team (package_id, team_id, role)
		SELECT p_pushed.package_id, r.team_id, 1 WHERE r.team_id IS NOT NULL ON CONFLICT DO NOTHING;
	END IF;
	IF p_digests IS NULL THEN
		RETURN;
	END IF;
	missing := blobs_missing(p_pushed.package_id, p_algorithms, p_digests);
	DELETE FROM manifest_missing_blob WHERE manifest_id = p_pushed.manifest_id;
	INSERT INTO manifest_missing_blob (manifest_id, package_id, algorithm, digest, size)
	SELECT p_pushed.manifest_id, p_pushed.package_id, p_algorithms[n], p_digests[n], p_sizes[n]
	FROM unnest(missing) AS n;
	INSERT INTO manifest_blob (manifest_id, package_id, algorithm, digest)
	SELECT p_pushed.manifest_id, p_pushed.package_id, b.algorithm, b.digest
	FROM unnest(p_algorithms, p_digests) WITH ORDINALITY AS b(algorithm, digest, n) WHERE b.n <> ALL (missing)
	ON CONFLICT DO NOTHING;
	IF FOUND THEN
		INSERT INTO usage_due (package_id, manifest_id) VALUES (p_pushed.package_id, p_pushed.manifest_id);
		INSERT INTO version_size_due (manifest_id) VALUES (p_pushed.manifest_id);
	END IF;
END $$;

-- Turns the rows of a missing blob into references. Call it in the transaction that has linked the blob.
CREATE OR REPLACE FUNCTION manifest_blob_arrived(p_package bigint, p_algorithm smallint, p_digest bytea)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM pg_advisory_xact_lock_shared(:LOCK_CLASS_MISSING_BLOBS, hashint8(p_package));
	PERFORM blob_reference_awaited(p_package, p_algorithm, p_digest);
END $$;

-- If the package has the blob, makes it a reference of the manifests that list it as missing or foreign.
CREATE OR REPLACE FUNCTION blob_reference_awaited(p_package bigint, p_algorithm smallint, p_digest bytea)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	ids bigint[];
BEGIN
	IF cardinality(blobs_missing(p_package, ARRAY[p_algorithm], ARRAY[p_digest])) > 0 THEN
		RETURN;
	END IF;
	ids := ARRAY(SELECT m.id FROM manifest m WHERE m.id IN (SELECT b.manifest_id FROM manifest_missing_blob b
			WHERE b.package_id = p_package AND b.algorithm = p_algorithm AND b.digest = p_digest
			UNION ALL SELECT b.manifest_id FROM manifest_foreign_blob b
			WHERE b.package_id = p_package AND b.algorithm = p_algorithm AND b.digest = p_digest)
		ORDER BY m.package_id, m.algorithm, m.digest FOR KEY SHARE);
	WITH required AS (
		DELETE FROM manifest_missing_blob b
		WHERE b.manifest_id = ANY (ids) AND b.algorithm = p_algorithm AND b.digest = p_digest
		RETURNING b.manifest_id
	), optional AS (
		DELETE FROM manifest_foreign_blob b
		WHERE b.manifest_id = ANY (ids) AND b.algorithm = p_algorithm AND b.digest = p_digest
		RETURNING b.manifest_id
	), arrived AS (
		TABLE required UNION TABLE optional
	), referenced AS (
		INSERT INTO manifest_blob (manifest_id, package_id, algorithm, digest)
		SELECT a.manifest_id, p_package, p_algorithm, p_digest FROM arrived a ON CONFLICT DO NOTHING
	), resized AS (
		INSERT INTO version_size_due (manifest_id) SELECT a.manifest_id FROM arrived a
	)
	INSERT INTO usage_due (package_id, manifest_id) SELECT p_package, a.manifest_id FROM arrived a;
END $$;

-- The bytes that a cached version and the stored images below it have not fetched yet. Returns NULL for an index with
-- too many of them, or with none, because only their manifests have the sizes.
CREATE OR REPLACE FUNCTION version_missing_size(p_version bigint, p_package bigint)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
DECLARE
	tree bigint[];
BEGIN
	IF EXISTS (SELECT FROM manifest_absent a WHERE a.manifest_id = p_version) THEN
		IF NOT EXISTS (SELECT FROM manifest_child c WHERE c.manifest_id = p_version)
			AND (SELECT a.cache_id IS NOT NULL FROM package p JOIN account a ON a.id = p.namespace_id
				WHERE p.id = p_package) THEN
			RETURN NULL;
		END IF;
	END IF;
	IF NOT EXISTS (SELECT FROM manifest_missing_blob b WHERE b.package_id = p_package) THEN
		RETURN 0;
	END IF;
	tree := versions_below(ARRAY[p_version], 256);
	RETURN (SELECT least(coalesce(sum(greatest(s.size, 0)), 0), 9007199254740991)
		FROM (SELECT max(b.size) AS size FROM manifest_missing_blob b WHERE b.manifest_id = ANY (tree)
			GROUP BY b.algorithm, b.digest) s
		HAVING tree IS NOT NULL);
END $$;

-- Whether a list of platforms selects this one. An entry without a variant selects all variants, and arm64 is arm64/v8.
CREATE OR REPLACE FUNCTION platform_selected(p_platform text, p_list text[]) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
	SELECT p_list && ARRAY[p_platform, substring(p_platform FROM '^[^/]+/[^/]+'),
		CASE WHEN p_platform LIKE '%/arm64' THEN p_platform || '/v8' END]
$$;

-- The images that a cache's `prefetch` selects: the version itself, or up to 32 children of an index. `id` is NULL for
-- a child that is not stored.
CREATE OR REPLACE FUNCTION cache_prefetch_images(p_remote bigint, p_version bigint)
RETURNS TABLE (id bigint, package_id bigint, algorithm smallint, digest bytea) LANGUAGE plpgsql STABLE ROWS 2 AS $$
DECLARE
	platforms text[] := (SELECT r.prefetch FROM remote r WHERE r.id = p_remote);
	m manifest;
BEGIN
	SELECT * INTO m FROM manifest l WHERE platforms <> '{}' AND l.id = p_version AND l.deleted_at IS NULL
	AND (SELECT p.deleted_at IS NULL FROM package p WHERE p.id = l.package_id);
	IF FOUND AND NOT version_blocked(m.id) THEN
		RETURN QUERY SELECT DISTINCT i.id, m.package_id, i.algorithm, i.digest FROM cache_images(m.id) i
		WHERE platform_selected(i.platform, platforms) ORDER BY 3, 4 LIMIT 32;
	END IF;
END $$;

-- For how many seconds a search for attachments is not repeated, whatever its outcome. The minimum keeps refused pulls
-- from flooding upstream.
CREATE OR REPLACE FUNCTION cache_attachments_lifetime(p_remote remote) RETURNS integer LANGUAGE sql IMMUTABLE AS $$
	SELECT greatest(5, least(p_remote.max_age, 30))
$$;

-- The lookups that a cached version's policies need and that have not succeeded recently: signatures/DIGEST and
-- provenance/DIGEST while it lacks these, and attestations/DIGEST if a policy trusts VEX statements. An image inherits
-- all three from its indexes, and an index has the findings of its images.
CREATE OR REPLACE FUNCTION cache_attachments_due(p_manifest_id bigint)
RETURNS SETOF text LANGUAGE plpgsql STABLE ROWS 2 AS $$
DECLARE
	p package := (SELECT l FROM package l WHERE l.id = (SELECT m.package_id FROM manifest m
		WHERE m.id = p_manifest_id));
	r remote := (SELECT l FROM remote l WHERE l.id = (SELECT a.cache_id FROM account a
		WHERE a.id = p.namespace_id));
	unmet text[];
	uses_vex boolean;
	lineage bigint[];
BEGIN
	IF r.id IS NULL OR NOT p.guarded THEN
		RETURN;
	END IF;
	SELECT array_agg(u.rule) FILTER (WHERE u.rule IS NOT NULL),
		bool_or(y.document #> '{vulnerabilities,vex_ids,0}' IS NOT NULL)
	INTO unmet, uses_vex FROM policies_for(p) y
	LEFT JOIN LATERAL signer_rules_unmet(p_manifest_id, y.document) AS u(rule) ON true;
	IF (unmet IS NOT NULL OR uses_vex) IS NOT TRUE
	   OR (SELECT manifest_class(m) = 'attachment' FROM manifest m WHERE m.id = p_manifest_id) THEN
		RETURN;
	END IF;
	lineage := ARRAY(SELECT v.id FROM unnest(versions_above(ARRAY[p_manifest_id])) AS v(id)
		ORDER BY v.id <> p_manifest_id, v.id DESC LIMIT 5);
	RETURN QUERY SELECT d.reference FROM (SELECT 'signatures/', unnest(lineage) WHERE 'signers' = ANY (unmet)
		UNION SELECT 'provenance/', unnest(lineage) WHERE 'provenance' = ANY (unmet)
		UNION SELECT 'attestations/', unnest(lineage || ARRAY(SELECT version_images(p_manifest_id) LIMIT 32))
		WHERE uses_vex) AS w(prefix, id)
	CROSS JOIN LATERAL (SELECT w.prefix || digest_text(m.algorithm, m.digest) FROM manifest m WHERE m.id = w.id
		LIMIT 1) AS d(reference)
	WHERE NOT EXISTS (SELECT FROM remote_ref f WHERE f.remote_id = r.id AND f.name = p.name
		AND f.reference = d.reference AND f.outcome = :CACHE_FETCHED
		AND f.checked_at > now() - make_interval(secs => cache_attachments_lifetime(r)) OFFSET 0);
END $$;

-- Queues a job for a tag whose selected images are incomplete, or whose policies need attachments. With a full quota,
-- each attempt would only use up upstream's rate limit.
CREATE OR REPLACE FUNCTION cache_prefetch(p_remote bigint, p_package bigint, p_tag text)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	r remote;
	tagged bigint;
BEGIN
	SELECT * INTO r FROM remote l WHERE l.id = p_remote
	AND (l.prefetch <> '{}' OR (SELECT p.guarded FROM package p WHERE p.id = p_package));
	IF NOT FOUND THEN
		RETURN;
	END IF;
	tagged := (SELECT t.manifest_id FROM tag t WHERE t.package_id = p_package AND t.name = p_tag);
	IF (EXISTS (SELECT FROM cache_prefetch_images(p_remote, tagged) i
			WHERE i.id IS NULL OR cache_awaits_blobs(i.id))
		OR EXISTS (SELECT FROM cache_attachments_due(tagged)))
		AND cache_quota_left(r.account_id) IS DISTINCT FROM 0 AND adopted() THEN
		PERFORM remote_job_complete(p_remote, (SELECT p.name FROM package p WHERE p.id = p_package), tagged);
	END IF;
END $$;

-- The stored manifest to which a signature tag or a fallback tag of referrers belongs, or NULL.
CREATE OR REPLACE FUNCTION cache_tag_subject(p_package bigint, p_tag text) RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF p_tag !~ '^sha256-[0-9a-f]{64}([.](sig|att|sbom))?$' THEN
		RETURN NULL;
	END IF;
	RETURN (SELECT m.id FROM manifest m WHERE m.package_id = p_package AND m.algorithm = :DIGEST_SHA256
		AND m.digest = decode(substr(p_tag, 8, 64), 'hex'));
END $$;

-- Claims a lookup for p_lease, unless its last result is still valid or another gateway holds the claim. Returns the
-- row afterwards. p_stored: the digest that the tag points to here, or NULL. p_seen: the value of `lookups` when the
-- caller began to wait; any later result is valid for it. A NULL p_lease only reads, and so works on a standby.
-- verdict: 0 use the row, 1 claimed, 2 claimed by another gateway, 3 the database accepts no changes,
-- 4 the tag is immutable
CREATE OR REPLACE FUNCTION cache_lookup_claim(p_remote bigint, p_name text, p_reference text, p_anonymous boolean,
	p_stored text, p_seen bigint, p_lease interval, OUT verdict smallint, OUT valid_ms bigint,
	OUT package_id bigint, OUT ref remote_ref)
LANGUAGE plpgsql AS $$
DECLARE
	r remote;
	lifetime integer;
BEGIN
	SELECT * INTO r FROM remote WHERE id = p_remote;
	package_id := (SELECT p.id FROM package p WHERE p.namespace_id = r.account_id AND p.name = p_name
		AND p.deleted_at IS NULL);
	IF p_stored IS NOT NULL AND tag_rule(package_id, p_reference) IS NOT NULL THEN
		PERFORM cache_prefetch(p_remote, package_id, p_reference) WHERE p_lease IS NOT NULL;
		verdict := :CLAIM_PINNED;
		RETURN;
	END IF;
	SELECT * INTO ref FROM remote_ref f WHERE f.remote_id = p_remote AND f.name = p_name
	AND f.reference = p_reference AND f.anonymous = p_anonymous;
	-- The image may have been stored after the 404 for its signature.
	IF (ref.outcome IN (:CACHE_ABSENT, :CACHE_DENIED) AND ref.manifest_id IS NULL
		AND p_reference LIKE 'sha256-%') IS NOT TRUE THEN
		NULL;
	ELSIF p_lease IS NULL THEN
		ref.absent := cache_tag_subject(package_id, p_reference) IS NOT NULL;
	ELSIF adopted() THEN
		UPDATE remote_ref f SET manifest_id = m.id, absent = true
		FROM (SELECT l.id FROM manifest l
			WHERE l.id = cache_tag_subject(cache_lookup_claim.package_id, p_reference) FOR KEY SHARE) m
		WHERE f.remote_id = p_remote AND f.name = p_name AND f.reference = p_reference
		AND f.anonymous = p_anonymous AND f.lookups = ref.lookups;
		ref.absent := FOUND;
	END IF;
	lifetime := CASE WHEN p_reference ~ '^(signatures|provenance|attestations)/'
			THEN cache_attachments_lifetime(r)
		WHEN ref.outcome IN (:CACHE_UNCHANGED, :CACHE_FETCHED)
		AND (ref.body IS NOT NULL OR ref.digest = p_stored) THEN r.max_age
		WHEN ref.outcome IN (:CACHE_ABSENT, :CACHE_DENIED)
		AND (p_stored IS NOT NULL OR ref.body IS NOT NULL) THEN r.max_age
		WHEN ref.outcome IN (:CACHE_ABSENT, :CACHE_DENIED) THEN least(r.max_age, 30) END;
	valid_ms := extract(epoch FROM ref.checked_at - now()) * 1000 + lifetime * 1000::bigint;
	IF r.delay > 0 AND valid_ms > 0 THEN
		valid_ms := least(valid_ms, (SELECT extract(epoch FROM min(q.due_at) - now()) * 1000
			FROM cache_tag_queue(package_id, p_reference) q WHERE q.due_at > ref.checked_at OR q.released));
	END IF;
	IF valid_ms > 0 OR ref.lookups > p_seen THEN
		verdict := :CLAIM_NOT_NEEDED;
	ELSIF p_lease IS NULL THEN
		verdict := :CLAIM_READ_ONLY;
	ELSIF ref.claimed_until > now() THEN
		verdict := :CLAIM_TAKEN;
	ELSIF NOT adopted() THEN
		verdict := :CLAIM_READ_ONLY;
	ELSE
		IF ref.remote_id IS NULL THEN
			PERFORM cache_refs_trim(p_remote);
		END IF;
		INSERT INTO remote_ref AS f (remote_id, name, reference, anonymous, claimed_until)
		VALUES (p_remote, p_name, p_reference, p_anonymous, now() + p_lease)
		ON CONFLICT ON CONSTRAINT remote_ref_pkey DO UPDATE SET claimed_until = excluded.claimed_until
		WHERE f.lookups = coalesce(ref.lookups, 0) AND (f.claimed_until > now()) IS NOT TRUE;
		verdict := CASE WHEN FOUND THEN :CLAIM_GRANTED ELSE :CLAIM_TAKEN END;
	END IF;
END $$;

-- Keeps the newest 1,000 transient rows of a cache, so that requests for arbitrary names cannot fill the table.
CREATE OR REPLACE FUNCTION cache_refs_trim(p_remote bigint) RETURNS void LANGUAGE plpgsql
SET enable_sort = off SET enable_bitmapscan = off AS $$
BEGIN
	DELETE FROM remote_ref WHERE ctid = ANY (ARRAY(SELECT f.ctid FROM remote_ref f
		WHERE f.ctid = ANY (ARRAY(SELECT t.ctid FROM remote_ref t WHERE t.remote_id = p_remote
			AND t.manifest_id IS NULL ORDER BY t.checked_at DESC NULLS LAST OFFSET 999 LIMIT 100))
		AND (f.claimed_until > now()) IS NOT TRUE FOR UPDATE SKIP LOCKED));
END $$;

-- Records the result of a lookup and releases the claim. A result without a list of referrers keeps the previous list,
-- unless upstream has none (outcome 3) and their subject is not stored.
CREATE OR REPLACE FUNCTION cache_ref_finish(p_remote bigint, p_name text, p_reference text, p_anonymous boolean,
	p_outcome smallint, p_digest text, p_state smallint, p_retry_after integer, p_message text, p_body bytea)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	package bigint := (SELECT p.id FROM remote r JOIN package p ON p.namespace_id = r.account_id
		WHERE r.id = p_remote AND p.name = p_name AND p.deleted_at IS NULL);
	owner bigint;
	subject bigint;
BEGIN
	IF p_reference LIKE '%/%' THEN
		SELECT m.id INTO owner FROM manifest m WHERE m.package_id = package
		AND m.algorithm = CASE WHEN p_reference LIKE '%/sha256:%' THEN 1 ELSE 2 END::smallint
		AND m.digest = decode(split_part(p_reference, ':', 2), 'hex');
	ELSE
		-- With a message, the tag is held, and cache_tag_observe() has recorded upstream's digest.
		PERFORM cache_history_record(package, p_reference,
			CASE p_outcome WHEN :CACHE_ABSENT THEN '' ELSE p_digest END)
		WHERE package IS NOT NULL AND p_reference NOT LIKE '%:%' AND (p_outcome = :CACHE_ABSENT
			OR p_outcome IN (:CACHE_UNCHANGED, :CACHE_FETCHED, :CACHE_UNSTORED)
			AND p_message IS NULL AND p_digest IS NOT NULL);
		PERFORM cache_prefetch(p_remote, package, p_reference)
		WHERE p_outcome IN (:CACHE_UNCHANGED, :CACHE_FETCHED);
		SELECT t.manifest_id INTO owner FROM tag t WHERE t.package_id = package AND t.name = p_reference;
		IF owner IS NULL THEN
			subject := cache_tag_subject(package, p_reference);
		END IF;
	END IF;
	SELECT m.id INTO owner FROM manifest m WHERE m.id = coalesce(owner, subject) FOR KEY SHARE;
	IF p_outcome IN (:CACHE_UNCHANGED, :CACHE_FETCHED) THEN
		UPDATE remote_ref f SET former_url = NULL WHERE f.remote_id = p_remote AND f.name = p_name
		AND f.reference = p_reference AND f.former_url IS NOT NULL;
	END IF;
	UPDATE remote_ref f SET outcome = p_outcome, digest = p_digest, state = p_state, retry_after = p_retry_after,
		message = p_message,
		body = CASE WHEN p_outcome <> :CACHE_ABSENT
			OR owner IS NOT NULL THEN coalesce(nullif(p_body, ''), f.body) END,
		absent = subject IS NOT NULL AND (p_outcome IN (:CACHE_ABSENT, :CACHE_DENIED)
			OR p_outcome = :CACHE_FAILED AND f.absent),
		previous_id = CASE WHEN f.manifest_id <> owner AND cache_can_fall_back(f.manifest_id, p_reference)
			THEN f.manifest_id ELSE nullif(f.previous_id, owner) END,
		manifest_id = owner, checked_at = now(), claimed_until = NULL, lookups = f.lookups + 1
	WHERE f.remote_id = p_remote AND f.name = p_name AND f.reference = p_reference AND f.anonymous = p_anonymous;
	-- Without a message, the tag agrees with upstream.
	DELETE FROM waiting_image w WHERE p_outcome IN (:CACHE_UNCHANGED, :CACHE_FETCHED) AND p_message IS NULL
	AND w.package_id = package AND w.tag = p_reference AND NOT w.released;
	DELETE FROM former_tag f WHERE p_outcome IN (:CACHE_UNCHANGED, :CACHE_FETCHED)
	AND f.package_id = package AND f.name = p_reference
	AND EXISTS (SELECT FROM tag t WHERE t.package_id = package AND t.name = p_reference);
END $$;
