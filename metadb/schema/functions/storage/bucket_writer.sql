-- One writer per bucket: the evidence of other registries, and what this one may do. metadb/transfer/README.md
-- describes the protocol. All times are from this server's clock. Lock bucket_state before cluster.

-- Differs in each copy of the database, and after each start of the server.
CREATE OR REPLACE FUNCTION bucket_watch_server() RETURNS text LANGUAGE sql STABLE AS $$
	SELECT concat(extract(epoch FROM pg_postmaster_start_time()), ' ', 'bucket_state'::regclass::oid)
$$;

-- Is a keeper reading the marker and the claim? It does so four times per watch_time.
CREATE OR REPLACE FUNCTION bucket_watched(s bucket_state) RETURNS boolean LANGUAGE sql AS $$
	SELECT s.watch_time = '0' OR (s.watched_on = bucket_watch_server()
		AND s.watched_at BETWEEN clock_timestamp() - s.watch_time / 2 AND clock_timestamp() + s.watch_time / 2)
$$;

-- See struct writer_state.
CREATE OR REPLACE FUNCTION bucket_writer_state(OUT watched boolean, OUT quiet boolean, OUT sole boolean,
	OUT marker_foreign boolean, OUT rival integer, OUT rival_seen bigint, OUT watch_ms bigint)
LANGUAGE plpgsql AS $$
DECLARE
	s bucket_state := (SELECT l FROM bucket_state l);
	t timestamptz := clock_timestamp();
BEGIN
	watched := bucket_watched(s);
	quiet := watched AND (s.watch_time = '0' OR s.quiet_since <= s.watched_at - s.watch_time / 2);
	marker_foreign := s.foreign_until > t;
	rival := CASE WHEN s.displaced THEN :RIVAL_HOLDS
		WHEN s.contested OR s.rival_at > t - s.watch_time THEN :RIVAL_CLAIMS ELSE :RIVAL_NONE END;
	sole := watched AND (s.watch_time = '0' OR s.quiet_since <= s.watched_at - s.watch_time)
		AND rival = :RIVAL_NONE AND NOT marker_foreign AND adopted();
	rival_seen := CASE WHEN isfinite(s.rival_at) THEN extract(epoch FROM s.rival_at) * 1000000 ELSE 0 END;
	watch_ms := extract(epoch FROM s.watch_time) * 1000;
END $$;

-- Has another registry written the marker?
CREATE OR REPLACE FUNCTION registry_is_copy() RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT s.displaced OR s.foreign_until > now() FROM bucket_state s);
END $$;

-- A copy must not act on other systems in the original's name, so webhooks, push rules and forge sync wait until this
-- registry has held the marker on this server. Without a conflict, the wait is bounded and needs a usable bucket.
CREATE OR REPLACE FUNCTION outbound_paused() RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	s bucket_state := (SELECT l FROM bucket_state l);
	deadline timestamptz;
BEGIN
	IF registry_is_copy() OR s.figures IS NULL THEN
		RETURN registry_is_copy();
	END IF;
	deadline := CASE s.watched_on WHEN bucket_watch_server() THEN s.paused_until
		ELSE pg_postmaster_start_time() + 5 * s.watch_time END;
	RETURN isfinite(deadline) AND (s.contested OR s.rival_at > now() - s.watch_time OR (deadline > now()
		AND (s.counted_at < pg_postmaster_start_time()
			OR s.figures @> '{"reachable": true, "read_only": false, "write_failed": false}')));
END $$;

-- Records a token that was read from the marker or the claim. Returns 0 if it is known or NULL, 1 if it is new, and 2
-- if it also follows another foreign token there. A restore explains one such token, but only a live writer a second.
CREATE OR REPLACE FUNCTION bucket_token_note(p_token uuid, p_source text, p_window interval) RETURNS integer
LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO bucket_token (token, source) SELECT p_token, p_source WHERE p_token IS NOT NULL
	ON CONFLICT DO NOTHING;
	IF NOT FOUND THEN
		RETURN 0;
	END IF;
	RETURN 1 + EXISTS (SELECT FROM bucket_token k
		WHERE k.source = p_source AND k.token <> p_token AND k.seen_at > now() - p_window)::integer;
END $$;

-- Evaluates one read of the marker and the claim. A command passes NULL for the last three arguments. p_first: this
-- keeper has not compared a marker with the database yet. p_restart: its watch was interrupted.
--
-- ours: no other registry wrote the marker. compare: the caller must pass the marker's position to server_seen().
-- holds: this registry may write the marker, if it is still adopted afterward.
CREATE OR REPLACE FUNCTION bucket_writer_check(p_token uuid, p_adoption bigint, p_place bigint, p_claim uuid,
	p_claim_adoption bigint, p_watch interval, p_first boolean, p_restart boolean,
	OUT ours boolean, OUT compare boolean, OUT holds boolean)
LANGUAGE plpgsql AS $$
DECLARE
	s bucket_state;
	t timestamptz;
	our_adoption bigint;
	superseded boolean;
	in_marker integer := 0;
	in_claim integer;
	rival_live boolean;
BEGIN
	SELECT * INTO s FROM bucket_state FOR UPDATE;
	SELECT c.adoption, clock_timestamp() INTO our_adoption, t FROM cluster c;
	IF p_watch IS NULL THEN
		p_first := s.watch_time = '0' OR NOT bucket_watched(s);
	ELSE
		s.watch_time := p_watch;
		IF p_watch > '0' AND (p_restart OR NOT bucket_watched(s)) THEN
			s.watched_since := t;
			s.quiet_since := greatest(t, least(s.quiet_since, t + 2 * p_watch));
			s.marked_at := '-infinity';
		END IF;
		IF s.watched_on <> bucket_watch_server() THEN
			s.paused_until := t + 2 * p_watch;
		END IF;
		s.watched_at := t;
		s.watched_on := bucket_watch_server();
	END IF;

	ours := CASE WHEN p_token IS NULL THEN s.foreign_until <= t
		ELSE EXISTS (SELECT FROM bucket_token k WHERE k.token = p_token AND k.source = 'own') END;
	superseded := p_adoption < s.chosen_adoption;
	IF ours THEN
		s.foreign_until := '-infinity';
	ELSE
		in_marker := bucket_token_note(p_token, 'marker', 3 * s.watch_time);
		IF p_token IS NOT NULL AND NOT superseded THEN
			s.foreign_until := t + s.watch_time;
		END IF;
	END IF;
	in_claim := bucket_token_note(p_claim, 'claim', 3 * s.watch_time);

	IF in_marker > 0 OR in_claim > 0 THEN
		s.quiet_since := greatest(s.quiet_since, t);
		UPDATE cluster c SET seen_adoption = greatest(p_adoption, p_claim_adoption)
		WHERE greatest(c.adoption, c.seen_adoption) < greatest(p_adoption, p_claim_adoption);
	END IF;
	-- While another registry is known to be live, one token is enough.
	rival_live := 2 IN (in_marker, in_claim) OR s.rival_at > t - s.watch_time;
	IF in_marker > 0 AND (rival_live OR (NOT p_first AND p_adoption > our_adoption)) THEN
		s.displaced := s.displaced OR NOT superseded;
		s.rival_at := t;
	END IF;
	IF in_claim > 0 AND rival_live THEN
		s.contested := s.contested OR (in_claim = 2 AND p_claim_adoption >= our_adoption);
		s.rival_at := t;
	END IF;

	-- The position of a live clone says nothing about this database. Comparing it would let the busier one win.
	compare := ours OR p_adoption > our_adoption OR (p_first AND NOT (superseded OR s.displaced OR s.contested));
	holds := NOT s.displaced AND adopted() AND (superseded OR s.watch_time = '0' OR (bucket_watched(s)
		AND CASE WHEN ours THEN s.watched_since ELSE s.quiet_since END <= s.watched_at - s.watch_time / 2));
	IF holds AND (in_claim > 0 OR NOT ours) THEN
		s.marked_at := '-infinity';
	END IF;
	-- Two registries that start together can both hold the marker for one read.
	IF holds AND ours AND (NOT rival_live OR s.watched_since <= s.watched_at - s.watch_time) THEN
		s.paused_until := '-infinity';
	END IF;
	UPDATE bucket_state SET watch_time = s.watch_time, watched_on = s.watched_on, watched_at = s.watched_at,
		watched_since = s.watched_since, quiet_since = s.quiet_since, foreign_until = s.foreign_until,
		rival_at = s.rival_at, contested = s.contested, displaced = s.displaced, marked_at = s.marked_at,
		paused_until = s.paused_until;
	DELETE FROM bucket_token k WHERE k.seen_at < t - interval '7 days'
	AND k.token IS DISTINCT FROM p_token AND k.token IS DISTINCT FROM p_claim;
END $$;

-- Returns true to one keeper per p_age, which then writes the marker or the claim.
CREATE OR REPLACE FUNCTION bucket_write_due(p_age interval) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	UPDATE bucket_state SET marked_at = now() WHERE marked_at NOT BETWEEN now() - p_age AND now() + p_age;
	RETURN FOUND;
END $$;

-- Returns the token for the next write, and the adoption that a claim states. That is 0 on a server that differs from
-- the adopted one: such a database is evidently a copy, so the original needs no operator once it has stopped.
CREATE OR REPLACE FUNCTION bucket_token_issue(OUT issued text, OUT adoption bigint) LANGUAGE plpgsql AS $$
BEGIN
	-- With the time, two servers that were resumed from one memory snapshot also get different tokens.
	INSERT INTO bucket_token (token, source) VALUES (md5(concat(gen_random_uuid(), clock_timestamp()))::uuid, 'own')
	RETURNING token INTO issued;
	SELECT CASE WHEN (c.adopted_system, c.adopted_timeline) = (server_system(), server_timeline())
		THEN c.adoption ELSE 0 END INTO adoption FROM cluster c;
END $$;

-- cluster_adopt(), which also ends a conflict about the bucket. With p_takes, this registry takes the bucket: its
-- adoption then exceeds the other registry's, which stops at its next read, but counts as live until the watch shows
-- otherwise. Returns false if there was nothing to do.
CREATE OR REPLACE FUNCTION bucket_writer_choose(p_takes boolean) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	disputed boolean;
	rival_live boolean;
	changed boolean;
BEGIN
	PERFORM FROM bucket_state FOR UPDATE;
	SELECT w.rival <> :RIVAL_NONE OR w.marker_foreign, p_takes AND w.rival <> :RIVAL_NONE AND NOT w.quiet
	INTO disputed, rival_live FROM bucket_writer_state() w;
	changed := cluster_adopt();
	IF NOT changed AND NOT disputed THEN
		RETURN false;
	ELSIF NOT changed AND p_takes THEN
		PERFORM server_adopt(0, false);
	END IF;
	UPDATE bucket_state SET contested = false, displaced = false,
		rival_at = CASE WHEN rival_live THEN now() ELSE '-infinity' END,
		foreign_until = '-infinity', marked_at = '-infinity',
		chosen_adoption = CASE WHEN p_takes THEN (SELECT c.adoption FROM cluster c) ELSE chosen_adoption END;
	UPDATE bucket_token SET seen_at = '-infinity' WHERE source <> 'own';
	RETURN true;
END $$;
