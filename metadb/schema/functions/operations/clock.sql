-- Steps of this server's clock, and shutdowns. Each heartbeat of a keeper compares the time with that of the last one.
--
-- A step forward, a shutdown and a restored backup all appear as a gap. Nobody could pull, renew or restore anything in
-- that time, so deletion pauses. The pause follows from the missing heartbeat, and so begins before a keeper notices.
--
-- A step back leaves timestamps in the future, which are repaired according to their kinds in time_columns.sql.
-- Schedules are repaired at once. Lifetimes wait until the new time is credible, because they would otherwise end when
-- a slow clock is corrected: the step undoes the last gap, an operator confirms it, or it has lasted for a day.

CREATE OR REPLACE FUNCTION deletion_paused() RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT now() < c.paused_until OR now() > c.seen_at + c.tolerance FROM clock c);
END $$;

-- Replaces now() wherever the passage of time deletes something or ends it permanently. During a pause, only what was
-- purged is old enough, because that is dated 1970.
CREATE OR REPLACE FUNCTION deletion_time() RETURNS timestamptz LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN deletion_paused() THEN least(now(), '2000-01-01Z') ELSE now() END
$$;

-- Whether the gap exceeds a long weekend.
CREATE OR REPLACE FUNCTION clock_gap_is_long(p_gap interval) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
	SELECT coalesce(p_gap > interval '4 days', false)
$$;

-- Whether the last step back has undone a step forward. It may overshoot, as when the time is set by hand.
CREATE OR REPLACE FUNCTION clock_corrected(c clock) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT coalesce(c.gap_to BETWEEN c.back_to + interval '1 minute' AND c.back_from
		AND c.back_from - c.back_to <= least(gap * 1.1, gap + interval '1 day'), false)
	FROM (SELECT c.gap_to - c.gap_from) g (gap)
$$;

-- Records the time. The one caller that detects a gap or a step back gets its length in seconds, which is negative for
-- a step back, and all others get 0. Less than a minute back, as after a failover, is ignored.
CREATE OR REPLACE FUNCTION clock_check() RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	c clock;
	t timestamptz;
	step interval;
BEGIN
	SELECT * INTO c FROM clock WHERE abs(extract(epoch FROM clock_timestamp() - seen_at)) >= 10
	FOR UPDATE SKIP LOCKED;
	IF NOT FOUND THEN
		RETURN 0;
	END IF;
	t := clock_timestamp();
	step := t - c.seen_at;
	IF step > c.tolerance THEN
		-- A server that is switched off regularly must get to delete in the second half of its running time.
		c.paused_until := greatest(c.paused_until, t + least(step, interval '7 days',
			CASE WHEN NOT clock_gap_is_long(step) AND c.gap_to <= c.seen_at
			THEN greatest((c.seen_at - c.gap_to) / 2, interval '10 minutes') END));
		-- A gap during a pause extends the previous one. The time that a slow clock makes up was not skipped.
		UPDATE clock l SET gap_to = t, gap_from = coalesce(
			CASE WHEN l.paused_until > l.seen_at THEN l.gap_from END,
			CASE WHEN l.repair IS NOT NULL AND NOT clock_corrected(l) THEN l.back_from END, l.seen_at)
		WHERE c.paused_until > l.paused_until;
	ELSIF step < interval '-1 minute' THEN
		DELETE FROM signing_key WHERE replaced;
		UPDATE clock SET back_to = t, accepted = false, repair = 1, repair_page = 0, back_from =
			greatest(seen_at + interval '10 seconds', CASE WHEN repair IS NOT NULL THEN back_from END),
			latest_from = greatest(seen_at + interval '10 seconds',
				(SELECT latest_from FROM clock_repairs() r WHERE r.number = repair AND NOT r.waits))
		RETURNING * INTO c;
		c.paused_until := least(greatest(c.paused_until + step, 'epoch'),
			CASE WHEN clock_corrected(c) THEN t + (t - c.gap_from) END);
	ELSE
		step := '0';
	END IF;
	UPDATE clock SET seen_at = t, paused_until = c.paused_until;
	RETURN extract(epoch FROM step)::bigint;
END $$;

-- The repairs after a step back, in order. In a statement, $1 is the new time, $2 the old one, and $3 their difference.
-- $4 is the end of the gap that the step has undone, or NULL. Times after $5 are in the future, and those after the
-- year 9000 mean "never". $6 and $7 limit the rows. $8 is the latest time that may really have passed. A start before
-- $4 was not off by the whole step, so it moves only to $1. An expiry long before the creation came from another clock.
CREATE OR REPLACE FUNCTION clock_repairs()
RETURNS TABLE (number bigint, waits boolean, relation regclass, statement text) LANGUAGE sql STABLE AS $$
	SELECT row_number() OVER (ORDER BY r.turn, t.table_name, t.column_name), r.waits, t.table_name::regclass,
		format('UPDATE %I SET %s WHERE %s AND ctid >= $6 AND ctid < $7', t.table_name,
			replace(r.change, '@', t.column_name), replace(r.condition, '@', t.column_name))
	FROM time_columns() t JOIN (VALUES
		(1, false, 'expiry', '@ = $1', '@ BETWEEN $5 AND $8
			AND created_at NOT BETWEEN $1 - interval ''10 seconds'' AND $5'),
		(2, false, 'timeout', '@ = $1', '@ BETWEEN $5 AND $8'),
		(3, false, 'schedule', '@ = greatest(@ - $3, $1)', '@ BETWEEN $5 AND ''9000-01-01'''),
		(4, false, 'cutoff', '@ = $1',
			'@ BETWEEN greatest($5, $4 - interval ''1 hour'') AND $2 + interval ''2 minutes'''),
		(5, true, 'expiry', '@ = CASE WHEN @ < created_at - interval ''1 day'' THEN @
			ELSE @ - greatest(created_at - $1, CASE WHEN created_at < $4 THEN NULL ELSE $3 END) END,
			created_at = CASE WHEN created_at < $4 THEN $1 ELSE least(created_at - $3, $1) END',
			'created_at > $5'),
		(6, true, 'timeout', '@ = @ - $3', '@ > coalesce($4, $2) AND $2 > $5'),
		(7, true, 'start', '@ = CASE WHEN @ < $4 THEN $1 ELSE least(@ - $3, $1) END',
			'@ BETWEEN $5 AND ''9000-01-01''')
	) r (turn, waits, kind, change, condition) USING (kind)
$$;

-- Continues the repairs for a fifth of a second, in batches of 64 pages. A locked row postpones them to the next call.
-- Each table is read backward, because updated rows are appended to it and would be repaired again and again.
CREATE OR REPLACE FUNCTION clock_repair() RETURNS void LANGUAGE plpgsql
SET lock_timeout = '100ms' SET timezone = 'UTC' AS $$
DECLARE
	began timestamptz := clock_timestamp();
	c clock;
	r record;
	old timestamptz;
	page bigint;
BEGIN
	SELECT * INTO c FROM clock WHERE repair IS NOT NULL FOR UPDATE SKIP LOCKED;
	IF NOT FOUND THEN
		RETURN;
	END IF;
	<<repairs>>
	BEGIN
		FOR r IN SELECT * FROM clock_repairs() l WHERE l.number >= c.repair ORDER BY l.number LOOP
			c.repair := r.number;
			EXIT repairs WHEN r.waits AND NOT (clock_corrected(c) OR c.accepted
				OR began > c.back_to + interval '1 day');
			old := CASE WHEN r.waits THEN c.back_from ELSE c.latest_from END;
			c.repair_page := coalesce(nullif(c.repair_page, 0),
				pg_relation_size(r.relation) / current_setting('block_size')::bigint);
			WHILE c.repair_page > 0 LOOP
				page := greatest(c.repair_page - 64, 0);
				EXIT repairs WHEN clock_timestamp() NOT BETWEEN began AND began + interval '200 ms';
				BEGIN
					EXECUTE r.statement USING c.back_to, old, old - c.back_to,
						CASE WHEN clock_corrected(c) THEN c.gap_to END,
						began + interval '30 seconds', format('(%s,0)', page)::tid,
						format('(%s,0)', c.repair_page)::tid,
						CASE WHEN clock_corrected(c) THEN c.gap_from ELSE old END;
				EXCEPTION WHEN lock_not_available THEN
					EXIT repairs;
				END;
				c.repair_page := page;
			END LOOP;
		END LOOP;
		c.repair := NULL;
		UPDATE clock SET gap_to = gap_to - (back_from - back_to) WHERE clock_corrected(c);
	END;
	UPDATE clock SET repair = c.repair, repair_page = c.repair_page;
END $$;

CREATE OR REPLACE FUNCTION problems_of_clock() RETURNS TABLE (code text, detail text) LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN clock_gap_is_long(paused_until - least(gap_to, now())) THEN 'clock_jumped'
		ELSE 'deletion_paused' END, format('deletion is paused until %s', rfc3339(paused_until))
	FROM clock WHERE paused_until > now()
	UNION ALL
	SELECT 'clock_set_back', format('the clock went back from %s to %s', rfc3339(back_from), rfc3339(back_to))
	FROM clock WHERE NOT accepted AND back_to > now() - interval '1 day'
$$;

-- An operator ends one of those problems by confirming that the time is right. Returns 0 if it is not present.
CREATE OR REPLACE FUNCTION clock_confirm(p_who actor, p_code text) RETURNS integer LANGUAGE plpgsql AS $$
BEGIN
	IF p_code NOT IN (SELECT code FROM problems_of_clock()) THEN
		RETURN 0;
	ELSIF p_code = 'clock_set_back' THEN
		UPDATE clock SET accepted = true;
	ELSE
		UPDATE clock SET paused_until = DEFAULT;
	END IF;
	PERFORM record(p_who, 'cluster.clock_confirm', NULL, NULL, jsonb_build_object('code', p_code));
	RETURN 1;
END $$;
