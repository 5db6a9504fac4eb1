-- Promotion of a second site, for `packhouse-metadb promote`. Only site_promote() needs a primary.

-- promoted: site_promote() has run on this server. in_use: the server is the primary of a registry that is running.
-- replayed_at: about the time of the first site's last change that this server has.
CREATE OR REPLACE FUNCTION promotion_state(p_site text, OUT in_recovery boolean, OUT streams boolean,
	OUT promoted boolean, OUT in_use boolean, OUT started text, OUT watch_ms bigint, OUT replayed_at text,
	OUT replayed_ago text, OUT uploads bigint)
LANGUAGE plpgsql AS $$
DECLARE
	beat timestamptz := (SELECT max(k.beat_at) FROM keeper k);
	replayed timestamptz := coalesce(server_replay_time(), beat);
BEGIN
	in_recovery := pg_is_in_recovery();
	BEGIN
		streams := EXISTS (SELECT FROM pg_stat_wal_receiver);	-- every role sees the row while it is connected
	EXCEPTION WHEN feature_not_supported OR object_not_in_prerequisite_state OR insufficient_privilege THEN
		streams := in_recovery AND beat > now() - interval '10 seconds';	-- Aurora has no WAL receiver
	END;
	IF NOT in_recovery THEN
		IF adopted() THEN
			in_use := beat > now() - interval '10 seconds';
			promoted := (SELECT a.detail @> jsonb_build_object('site', p_site, 'adoption', c.adoption)
				FROM audit a, cluster c WHERE a.action <> 'manifest.push' AND a.action = 'site.promote'
				ORDER BY a.id DESC LIMIT 1);
		END IF;
	END IF;
	started := extract(epoch FROM pg_postmaster_start_time());
	watch_ms := (SELECT extract(epoch FROM s.watch_time) * 1000 FROM bucket_state s);
	replayed_at := rfc3339(replayed);
	replayed_ago := date_trunc('second', greatest(now() - replayed, '0'));
	uploads := (SELECT count(*) FROM upload u WHERE u.package_id <> 0 AND u.expires_at > now());
END $$;

-- Would a commit wait for a standby that is not connected? Not every role may read sync_state.
CREATE OR REPLACE FUNCTION commits_would_hang() RETURNS boolean LANGUAGE sql AS $$
	SELECT commits_are_synchronous()
		AND NOT EXISTS (SELECT FROM pg_stat_replication r WHERE r.sync_state IS DISTINCT FROM 'async')
$$;

-- Makes this server the database of a registry that has no disks yet, and that takes the bucket. The last two arguments
-- are from the marker. As in a new registry, a keeper creates the first map once its storage daemons have registered.
-- Its comparisons then find that the chunks are gone, and make each blob cold or lost.
CREATE OR REPLACE FUNCTION site_promote(p_site text, p_adoption bigint, p_gen bigint) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
	PERFORM FROM bucket_state FOR UPDATE;
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_SITE, :LOCK_EPOCHS);
	IF (SELECT s.promoted FROM promotion_state(p_site) s) THEN
		RETURN;
	END IF;
	UPDATE node SET retired_at = now() WHERE retired_at IS NULL;
	DELETE FROM cluster_map;
	DELETE FROM partition_owes;
	DELETE FROM keeper;
	DELETE FROM host_refresh;
	DELETE FROM peer_key WHERE kind = :KEY_GATEWAY;
	DELETE FROM second_site WHERE name = p_site;
	-- The margin keeps this registry ahead of a first site that returns and adopts a standby of its own.
	UPDATE cluster SET behind = true, seen_adoption = greatest(adoption, seen_adoption, p_adoption) + 100,
		seen_gen = greatest(seen_gen, p_gen), replicated = false, keys_told = 0, replicas = 0, zone_copies = 0,
		extras = 0, extras_kept_until = NULL, grown_at = NULL, moves_paused_until = NULL,
		out_paused_until = NULL, silence_at = now();
	PERFORM bucket_writer_choose(true);
	PERFORM upload_cancel(u.id, u.package_id, u.account_id) FROM upload u;
	PERFORM record(NULL, 'site.promote', NULL, NULL,
		(SELECT jsonb_build_object('site', p_site, 'adoption', c.adoption) FROM cluster c));
END $$;
