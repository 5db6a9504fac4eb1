-- Eviction of cached images by least recent use. metadb/remotes/eviction.c scans a cache and selects the images.
--
-- Eviction by size starts above 90% of max_size or of the organization's quota, and ends at 80%. Eviction by age
-- applies only while the image could be fetched again. Otherwise max_size is raised, so that the usage at the start
-- of the outage is at most 80% of it. Nothing is then evicted unless the cache grows in spite of its state.

-- Is the cache enabled, and did its last request to upstream succeed?
CREATE OR REPLACE FUNCTION cache_can_refetch(p_remote remote) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN p_remote.state = :REMOTE_OK AND remote_enabled(p_remote);
END $$;

-- The bytes by which the cache exceeds this percentage of its limits; NULL if it has none.
CREATE OR REPLACE FUNCTION cache_excess(p_remote remote, p_outage_size bigint, p_percent integer)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
DECLARE
	soft bigint := CASE WHEN p_remote.max_size IS NOT NULL
		THEN greatest(p_remote.max_size, ceil(p_outage_size / 0.8)) END;
	most bigint := least(soft, (SELECT q.bytes - coalesce(s.manifest_bytes, 0) FROM quota q
		LEFT JOIN quota_sum s USING (kind, id) WHERE q.kind = :USAGE_ACCOUNT AND q.id = p_remote.account_id));
BEGIN
	IF most IS NULL THEN
		RETURN NULL;
	END IF;
	RETURN quota_count(p_remote.account_id, 0) - most::numeric * p_percent / 100;
END $$;

-- Does the account's usage still include deleted versions? Evicting by that figure would free the same bytes twice.
CREATE OR REPLACE FUNCTION cache_usage_outdated(p_account_id bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM usage_change c WHERE c.old_home = p_account_id AND c.old_version > 0)
	OR EXISTS (SELECT FROM usage_due d
		WHERE (SELECT p.namespace_id FROM package p WHERE p.id = d.package_id) = p_account_id
		AND (SELECT m.deleted_at IS NULL FROM manifest m WHERE m.id = d.manifest_id) IS NOT TRUE);
END $$;

-- The account's usage, or NULL while it does not include all new versions.
CREATE OR REPLACE FUNCTION cache_usage_settled(p_account_id bigint) RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF EXISTS (SELECT FROM usage_change c WHERE p_account_id IN (c.old_home, c.new_home))
	OR EXISTS (SELECT FROM usage_due d
		WHERE (SELECT p.namespace_id FROM package p WHERE p.id = d.package_id) = p_account_id) THEN
		RETURN NULL;
	END IF;
	RETURN quota_count(p_account_id, 0);
END $$;

-- Deletes a batch of expired lookups that belong to no stored manifest.
CREATE OR REPLACE FUNCTION cache_refs_expire(p_remote remote) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	expired timestamptz := now() - make_interval(secs => p_remote.max_age) - interval '1 hour';
BEGIN
	DELETE FROM remote_ref r WHERE r.ctid = ANY (ARRAY(SELECT l.ctid FROM remote_ref l
		WHERE l.remote_id = p_remote.id AND l.manifest_id IS NULL
		AND (l.checked_at < expired OR l.checked_at IS NULL) AND (l.claimed_until > expired) IS NOT TRUE
		LIMIT 5000 FOR UPDATE SKIP LOCKED));
END $$;

-- Claims the first cache after the ID p_after that is due for a scan; all NULL if there is none. The scan evicts what
-- was last used before unused_since (Unix seconds), and the least recently used until `excess` bytes are freed.
--
-- A scan reads the whole cache, so the pause after it grows with its duration: 200 times as long, or 10 times while the
-- cache is too large, and an hour at most.
CREATE OR REPLACE FUNCTION cache_eviction_claim(p_keeper bigint, p_after bigint, p_interval interval,
	OUT id bigint, OUT account_id bigint, OUT version bigint, OUT unused_since bigint, OUT excess bigint)
LANGUAGE plpgsql AS $$
DECLARE
	r remote;
	e cache_eviction;
	spared bigint;
	outdated boolean;
BEGIN
	FOR r IN SELECT * FROM remote l WHERE l.mode = :REMOTE_CACHE AND l.id > p_after ORDER BY l.id LOOP
		SELECT * INTO e FROM cache_eviction l WHERE l.remote_id = r.id;
		IF NOT FOUND THEN
			INSERT INTO cache_eviction (remote_id) SELECT l.id FROM remote l WHERE l.id = r.id FOR KEY SHARE
			ON CONFLICT DO NOTHING RETURNING * INTO e;
			CONTINUE WHEN NOT FOUND;
		END IF;
		CONTINUE WHEN e.claimed_until > now() AND e.keeper <> p_keeper;
		IF cache_can_refetch(r) THEN
			e.outage_size := NULL;
			spared := NULL;
		ELSE
			e.outage_size := coalesce(e.outage_size, cache_usage_settled(r.account_id));
			spared := coalesce(e.outage_size, quota_count(r.account_id, 0));
		END IF;
		-- First, because a recount that commits in between would make the old size look current.
		outdated := coalesce(cache_excess(r, spared, 80) > 0 AND cache_usage_outdated(r.account_id), false);
		excess := cache_excess(r, spared, 80);
		e.draining := coalesce(excess > 0 AND (e.draining OR cache_excess(r, spared, 90) > 0), false);
		CONTINUE WHEN e.draining AND outdated;
		CONTINUE WHEN r.updated_at < e.scanned_at AND now() < e.scanned_at
			+ least(e.scan_time * CASE WHEN e.draining THEN 10 ELSE 200 END, interval '1 hour');
		PERFORM set_config('synchronous_commit', 'off', true);
		-- Matches nothing if another keeper has claimed or scanned the cache meanwhile.
		UPDATE cache_eviction l SET keeper = p_keeper, claimed_until = now() + interval '2 minutes',
			draining = e.draining, outage_size = e.outage_size
		WHERE l.remote_id = r.id AND (l.claimed_until, l.scanned_at) = (e.claimed_until, e.scanned_at);
		CONTINUE WHEN NOT FOUND;
		PERFORM cache_refs_expire(r);
		SELECT r.id, r.account_id, r.version INTO id, account_id, version;
		IF cleanup_paused_until() IS NOT NULL OR deletion_paused() THEN
			excess := 0;
			RETURN;
		ELSIF NOT e.draining THEN
			excess := 0;
		END IF;
		IF cache_can_refetch(r) THEN
			unused_since := extract(epoch FROM now()) - r.keep_days * 86400::bigint;
		END IF;
		RETURN;
	END LOOP;
	excess := NULL;
END $$;

-- Renews a claim. Returns false if it was lost, or if the cache was reconfigured or deleted since.
CREATE OR REPLACE FUNCTION cache_eviction_renew(p_keeper bigint, p_remote_id bigint, p_version bigint)
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	UPDATE cache_eviction e SET claimed_until = now() + interval '2 minutes'
	WHERE e.remote_id = p_remote_id AND e.keeper = p_keeper
	AND (SELECT r.version FROM remote r WHERE r.id = p_remote_id) = p_version;
	RETURN FOUND;
END $$;

CREATE OR REPLACE FUNCTION cache_eviction_release(p_keeper bigint, p_remote_id bigint, p_scan_time interval)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM set_config('synchronous_commit', 'off', true);
	UPDATE cache_eviction e SET keeper = NULL, claimed_until = '-infinity', scanned_at = now(),
		scan_time = p_scan_time
	WHERE e.remote_id = p_remote_id AND e.keeper = p_keeper;
END $$;

-- Purges a package of a cache if it has no versions, not even restorable ones. It keeps a package that is new or being
-- filled, and one with settings that the next pull would not recreate, because deleting those would change its access.
-- It also keeps a package that remembers a delayed tag.
CREATE OR REPLACE FUNCTION cache_package_evict(p_package_id bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	keeper actor;
	p package;
	r remote;
BEGIN
	PERFORM deletions_lock(p_package_id);
	IF EXISTS (SELECT FROM walk_versions(p_package_id, false, 0, 9223372036854775807, 1)) THEN
		RETURN;
	END IF;
	SELECT * INTO p FROM package l WHERE l.id = p_package_id AND l.deleted_at IS NULL FOR UPDATE SKIP LOCKED;
	SELECT * INTO r FROM remote l WHERE l.account_id = p.namespace_id AND l.mode = :REMOTE_CACHE;
	IF NOT FOUND OR p.created_at > deletion_time() - interval '10 minutes' OR p.repository_id IS NOT NULL
	OR p.visibility <> (SELECT a.default_visibility FROM account a WHERE a.id = p.namespace_id)
	OR EXISTS (SELECT FROM manifest m WHERE m.package_id = p.id AND m.deleted_at IS DISTINCT FROM to_timestamp(0))
	OR EXISTS (SELECT FROM fill f WHERE f.package_id = p.id AND f.status = :FILL_RUNNING
		AND f.claimed_until > now())
	OR EXISTS (SELECT FROM package_grant g WHERE g.package_id = p.id AND g.account_id <> p.publisher_id)
	OR EXISTS (SELECT FROM package_team t WHERE t.package_id = p.id
		AND (t.team_id, t.role) IS DISTINCT FROM (r.team_id, 1))
	OR EXISTS (SELECT FROM former_tag f WHERE f.package_id = p.id)
	OR EXISTS (SELECT FROM package_actions l WHERE l.package_id = p.id)
	OR EXISTS (SELECT FROM package_codespace l WHERE l.package_id = p.id)
	OR EXISTS (SELECT FROM package_readme l WHERE l.package_id = p.id)
	OR EXISTS (SELECT FROM package_retention l WHERE l.package_id = p.id)
	OR EXISTS (SELECT FROM retention_hold h WHERE h.package_id = p.id AND hold_in_force(h, now()))
	OR EXISTS (SELECT FROM quota q WHERE q.kind = :USAGE_PACKAGE AND q.id = p.id) THEN
		RETURN;
	END IF;
	PERFORM package_drop(keeper, p.id);
	UPDATE package SET emptied = true, purged_at = now(), collect_at = to_timestamp(0) WHERE id = p.id;
END $$;

-- Deletes and purges an image with up to about p_most parts; a later scan treats the remaining parts as images. It does
-- nothing if the image no longer matches its evaluation: see image_delete(). Raises PH409 if the claim is invalid.
-- freed: the bytes of the layers that no other version of the package has.
CREATE OR REPLACE FUNCTION cache_image_evict(p_keeper bigint, p_remote_id bigint, p_version bigint, p_by_age boolean,
	p_package_id bigint, p_image bigint, p_stamp text, p_tags text, p_pushed bigint, p_pulled bigint,
	p_most integer, OUT versions integer, OUT freed bigint)
LANGUAGE plpgsql AS $$
DECLARE
	keeper actor;
	gone bigint[];
BEGIN
	-- Without outage_size, the scan may have computed its excess before the outage.
	IF deletion_paused() OR NOT (SELECT cache_can_refetch(r) FROM remote r WHERE r.id = p_remote_id)
	AND (p_by_age OR (SELECT e.outage_size IS NULL FROM cache_eviction e WHERE e.remote_id = p_remote_id)) THEN
		gone := '{}';
	ELSE
		gone := (image_delete(keeper, p_package_id, p_image, :VERSION_REFUSE::smallint,
			true, p_stamp, p_tags, p_pushed,
			p_pulled, NULL, p_most)).goes;
	END IF;
	versions := cardinality(gone);
	freed := retention_frees(p_package_id, gone, versions);
	IF versions > 0 THEN
		UPDATE manifest m SET deleted_at = to_timestamp(0) WHERE m.id = ANY (gone);
		PERFORM record(keeper, 'manifest.evict', r.account_id, p_package_id, jsonb_build_object(
			'remote_id', r.id, 'reason', CASE WHEN p_by_age THEN 'age' ELSE 'size' END,
			'tags', m.deleted_tags, 'digest', digest_text(m.algorithm, m.digest)))
		FROM remote r, manifest m WHERE r.id = p_remote_id AND m.id = p_image;
		PERFORM cache_package_evict(p_package_id);
	END IF;
	IF NOT cache_eviction_renew(p_keeper, p_remote_id, p_version) THEN
		RAISE EXCEPTION 'the claim on cache % is no longer valid', p_remote_id USING ERRCODE = 'PH409';
	END IF;
END $$;
