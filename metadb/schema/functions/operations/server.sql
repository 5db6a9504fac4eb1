-- Adoption of the PostgreSQL server, allocation of generation numbers, and registry-wide modes.

-- Does this server report its WAL position? Aurora does not, because its instances share one storage; its timeline and
-- position count as 0. The result never changes, so each backend caches it. On a standby this raises an error.
CREATE OR REPLACE FUNCTION server_tells_position() RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	known text := current_setting('packhouse.position', true);
	standby boolean := pg_is_in_recovery();	-- it may be promoted at any moment
BEGIN
	IF known IS NULL OR known = '' THEN
		BEGIN
			PERFORM pg_walfile_name(pg_current_wal_lsn());
			known := 'told';
		EXCEPTION WHEN feature_not_supported OR object_not_in_prerequisite_state OR insufficient_privilege THEN
			IF standby THEN
				RAISE;
			END IF;
			known := 'hidden';
		END;
		PERFORM set_config('packhouse.position', known, false);
	END IF;
	RETURN known = 'told';
END $$;

-- The server's current timeline. A restore or a failover starts a new one.
CREATE OR REPLACE FUNCTION server_timeline() RETURNS integer LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF current_setting('packhouse.position', true) = 'told' OR server_tells_position() THEN
		RETURN ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::integer;
	END IF;
	RETURN 0;
END $$;

-- The system identifier from initdb, which standbys and copies share; 0 if the server does not report it.
CREATE OR REPLACE FUNCTION server_system() RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT s.system_identifier FROM pg_control_system() s);
EXCEPTION WHEN feature_not_supported OR object_not_in_prerequisite_state OR insufficient_privilege THEN
	RETURN 0;
END $$;

-- The time of the last replayed commit, or NULL if it is unknown. Aurora does not report it.
CREATE OR REPLACE FUNCTION server_replay_time() RETURNS timestamptz LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN pg_last_xact_replay_timestamp();
EXCEPTION WHEN feature_not_supported OR object_not_in_prerequisite_state OR insufficient_privilege THEN
	RETURN NULL;
END $$;

-- The time of this server's data. Keepers write a heartbeat every few seconds, so an idle registry shows no lag. The
-- heartbeat also dates a standby that reports no replayed commit, and a former primary.
CREATE OR REPLACE FUNCTION standby_data_time() RETURNS timestamptz LANGUAGE plpgsql STABLE AS $$
BEGIN
	-- A replayed commit is later than its heartbeat, whose old row versions accumulate during a backup.
	RETURN coalesce(CASE WHEN pg_is_in_recovery() THEN server_replay_time() END,
		(SELECT greatest(server_replay_time(), (SELECT max(beat_at) FROM keeper), silence_at) FROM cluster));
END $$;

CREATE OR REPLACE FUNCTION standby_lag_ms() RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN greatest(0, date_part('epoch', now() - standby_data_time()) * 1000);
END $$;

-- Raises an error unless this server is adopted. After a failover, the error asks for an operator only once a keeper
-- has found that it cannot adopt the server automatically; until then clients are told to try again.
CREATE OR REPLACE FUNCTION deletion_check() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	pending boolean;
BEGIN
	IF adopted() THEN
		RETURN;
	END IF;
	pending := (SELECT server_has_position(0, 0) AND (replicated OR server_has_everything(0, 0, true))
		AND examined_timeline <> server_timeline() FROM cluster);
	-- Those volatile functions may have seen a keeper's adoption, which adopted() sees only in a new statement.
	IF pending OR adopted() THEN
		RAISE EXCEPTION 'no keeper has verified this server since the failover' USING ERRCODE = '57000';
	END IF;
	RAISE EXCEPTION 'this server has not been adopted; run `packhouse-metadb adopt`' USING ERRCODE = 'PH503';
END $$;

-- Is this the adopted server? After a restore or a failover it is not. Generation numbers may then have gone back, so
-- no upload or deletion may start.
--
-- PostgreSQL reads the system identifier from a file on every call. It cannot change while the server runs, so each
-- backend caches it. The timeline can change.
CREATE OR REPLACE FUNCTION adopted() RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	system text := current_setting('packhouse.system', true);
	c cluster;
BEGIN
	IF system IS NULL OR system = '' THEN
		system := set_config('packhouse.system', server_system()::text, false);
	END IF;
	SELECT * INTO c FROM cluster;
	RETURN NOT c.behind AND c.adopted_system = system::bigint AND c.adopted_table = 'cluster'::regclass
		AND c.adopted_timeline = server_timeline();
END $$;

-- Adopts this server. Generation numbers continue above all known ones, regardless of the clock. WAL positions start
-- over with each adoption, so that a copy of the previous server is recognized as older.
CREATE OR REPLACE FUNCTION server_adopt(newest_gen bigint, automatic boolean) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	seq regclass := pg_get_serial_sequence('instance', 'gen');
BEGIN
	PERFORM setval(seq, greatest(nextval(seq), newest_gen, seen_gen, gens_of(now())) + 4294967296)
	FROM cluster;
	UPDATE cluster SET adopted_system = server_system(), adopted_timeline = server_timeline(),
		adopted_table = 'cluster'::regclass,
		behind = false, examined_timeline = 0, adoption = greatest(adoption, seen_adoption) + 1,
		superseded_by = NULL, promoted_timeline = 0, promoted_start = NULL, synchronous_timeline = 0,
		gens_since = pg_postmaster_start_time(), skipped_from = 1, skipped_to = 0;
	-- Readers of the audit log may hold IDs that this server has lost, so new IDs continue from the time.
	PERFORM setval('audit_id_seq', greatest(nextval('audit_id_seq'), (extract(epoch FROM now()) * 1e6)::bigint))
	WHERE NOT automatic;
	PERFORM record(NULL, 'cluster.adopt', NULL, NULL, (SELECT jsonb_build_object(
		'system', adopted_system::text, 'timeline', adopted_timeline,
		'adoption', adoption, 'automatic', automatic) FROM cluster));
END $$;

-- Adopts this server for an operator. It may lack any data, so all partitions are compared. Returns false if it was
-- already adopted.
CREATE OR REPLACE FUNCTION cluster_adopt() RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_SITE, :LOCK_EPOCHS);
	IF adopted() THEN
		RETURN false;
	END IF;
	PERFORM server_adopt(0, false);
	PERFORM renewals_discard(NULL);	-- they may be outdated, or still in use by the original of this copy
	PERFORM restore_disabled_end(NULL, p_adoption => true);
	DELETE FROM self_probe;		-- the original of this copy may hold the public address
	DELETE FROM partition_move;	-- their earlier comparisons are no longer valid
	PERFORM partitions_due(ARRAY(SELECT generate_series(0, 16383)::smallint), 0, false);
	RETURN true;
END $$;

-- The number of comparisons that remain after cluster_adopt(); see await_adoption_backlog().
CREATE OR REPLACE FUNCTION adoption_backlog() RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT count(*) + count(*) FILTER (WHERE tries = 0) FROM partition_owes WHERE tries <= 3
		AND (SELECT max(beat_at) FROM keeper) > now() - interval '30 seconds'
		AND since <= (SELECT at FROM audit WHERE action <> 'manifest.push' AND action = 'cluster.adopt'
			AND detail ->> 'automatic' = 'false' ORDER BY id DESC LIMIT 1));
END $$;

-- which: 1 or 2, as in `mode`. A NULL message is left unchanged. A call that changes nothing is not audited.
CREATE OR REPLACE FUNCTION registry_mode_set(who actor, which smallint, its_on boolean, its_message text)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	was registry_mode;
	now_is registry_mode;
BEGIN
	SELECT * INTO STRICT was FROM registry_mode WHERE one FOR UPDATE;
	IF which = 1 THEN
		UPDATE registry_mode SET read_only = its_on,
			read_only_since = CASE WHEN its_on AND NOT read_only THEN now() ELSE read_only_since END,
			read_only_message = coalesce(its_message, read_only_message) WHERE one
		RETURNING * INTO now_is;
	ELSE
		UPDATE registry_mode SET maintenance = its_on,
			maintenance_since = CASE WHEN its_on AND NOT maintenance THEN now() ELSE maintenance_since END,
			maintenance_message = coalesce(its_message, maintenance_message) WHERE one
		RETURNING * INTO now_is;
	END IF;
	IF now_is IS DISTINCT FROM was THEN
		PERFORM record(who, CASE which WHEN 1 THEN 'registry.read_only'
			ELSE 'registry.maintenance' END, NULL, NULL, jsonb_build_object('enabled', its_on,
			'message', CASE which WHEN 1 THEN now_is.read_only_message
				ELSE now_is.maintenance_message END));
	END IF;
END $$;

-- The first gen for a server that starts, or is adopted, at this time. There are about a million gens per millisecond,
-- so those of an earlier start never reach it.
CREATE OR REPLACE FUNCTION gens_of(moment timestamptz) RETURNS bigint LANGUAGE sql STABLE AS $$
	SELECT floor(extract(epoch FROM moment) * 1000)::bigint << 20
$$;

-- The first upload after a server start advances the gen sequence to the start time. A restored server therefore does
-- not reuse gens before a keeper detects the restore, even if none is running. If the clock went back, the sequence is
-- unchanged.
CREATE OR REPLACE FUNCTION gens_begin() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	seq regclass := pg_get_serial_sequence('instance', 'gen');
	start timestamptz := pg_postmaster_start_time();
	last bigint;
	c cluster;
BEGIN
	SELECT * INTO c FROM cluster;
	IF c.gens_since <> start THEN
		SELECT * INTO c FROM cluster FOR NO KEY UPDATE;
		IF c.gens_since <> start THEN
			last := nextval(seq);
			IF gens_of(start) > last THEN
				PERFORM setval(seq, gens_of(start));
				UPDATE cluster SET gens_since = start, skipped_from = last + 1,
					skipped_to = gens_of(start) - 1;
			ELSE
				UPDATE cluster SET gens_since = start;
			END IF;
		END IF;
	END IF;
	PERFORM set_config('packhouse.gens', 'begun', false);	-- a backend never outlives a server start
END $$;

-- Returns this server's position, and marks it as behind if daemons have reported a higher one (zeros: none). A
-- concurrent adoption takes precedence.
CREATE OR REPLACE FUNCTION server_seen(their_adoption bigint, their_place bigint, their_gen bigint,
	OUT is_adopted boolean, OUT is_behind boolean, OUT adoption bigint, OUT place bigint, OUT gen bigint)
LANGUAGE plpgsql AS $$
DECLARE
	c cluster;
BEGIN
	SELECT * INTO c FROM cluster;
	SELECT s.last_value INTO gen FROM instance_gen_seq s;
	adoption := c.adoption;
	place := 0;
	IF server_tells_position() THEN
		place := pg_current_wal_flush_lsn() - '0/0'::pg_lsn;
	END IF;
	IF their_adoption > adoption OR (their_adoption = adoption AND their_place > place)
	   OR their_gen > gen OR their_gen BETWEEN c.skipped_from AND c.skipped_to THEN
		UPDATE cluster l SET behind = true,
			seen_adoption = greatest(l.seen_adoption, their_adoption),
			seen_gen = greatest(l.seen_gen, their_gen)
		WHERE l.adoption = c.adoption
		AND (NOT l.behind OR l.seen_adoption < their_adoption OR l.seen_gen < their_gen);
		IF FOUND THEN
			PERFORM record(NULL, 'cluster.behind', NULL, NULL, jsonb_build_object(
				'adoption', adoption, 'seen_adoption', their_adoption,
				'place', place, 'seen_place', their_place,
				'gen', gen, 'seen_gen', their_gen));
		END IF;
	END IF;
	is_behind := (SELECT l.behind FROM cluster l);
	is_adopted := adopted();
END $$;

-- Marks this server as a former primary, unless it has changed since the caller identified it. The commit must not wait
-- for a standby, which has probably become the successor.
CREATE OR REPLACE FUNCTION server_supersede(p_adoption bigint, p_timeline bigint, p_latest bigint, p_successor text)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF NOT current_setting('transaction_read_only')::boolean THEN
		PERFORM set_config('synchronous_commit', 'local', true);
		UPDATE cluster SET behind = true, seen_adoption = greatest(seen_adoption, p_latest),
			superseded_by = p_successor
		WHERE adoption = p_adoption AND server_timeline() = p_timeline;
	END IF;
END $$;

CREATE OR REPLACE FUNCTION commits_are_synchronous() RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT current_setting('synchronous_standby_names') <> ''
		AND current_setting('synchronous_commit') NOT IN ('off', 'local')
$$;

-- The position up to which this server is known to have the adopted server's WAL. PostgreSQL reports only the position
-- of the last promotion, and only until it is restarted; the result is then NULL.
CREATE OR REPLACE FUNCTION server_inherited() RETURNS bigint LANGUAGE plpgsql AS $$
BEGIN
	IF NOT server_tells_position() THEN
		RETURN NULL;
	END IF;
	RETURN (SELECT CASE WHEN server_timeline() = c.adopted_timeline + 1
			THEN pg_last_wal_replay_lsn() - '0/0'::pg_lsn
			ELSE (SELECT last_value FROM heartbeat_position) END
		FROM cluster c WHERE NOT c.behind AND pg_last_wal_replay_lsn() IS NOT NULL
		AND server_timeline() > c.adopted_timeline
		AND c.adopted_system = server_system() AND c.adopted_table = 'cluster'::regclass);
END $$;

-- Was this server promoted after it had replayed the adopted server's highest known position? That alone proves
-- nothing about later commits.
CREATE OR REPLACE FUNCTION server_has_position(their_adoption bigint, their_place bigint) RETURNS boolean
LANGUAGE plpgsql AS $$
BEGIN
	RETURN (SELECT inherited IS NOT NULL AND (their_adoption, their_place) <= (c.adoption, inherited)
		FROM cluster c, server_inherited() inherited);
END $$;

-- Has this server, as a streaming standby, taken over without losing an acknowledged write? It has if either:
-- - the commits of each primary since the adoption waited for a standby; or
-- - its predecessor was the adopted server and was shut down cleanly, which waits until the standbys have everything.
CREATE OR REPLACE FUNCTION server_has_everything(their_adoption bigint, their_place bigint, was_shut_down boolean)
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	IF NOT server_has_position(their_adoption, their_place) THEN
		RETURN false;
	END IF;
	RETURN (SELECT pg_last_wal_receive_lsn() IS NOT NULL
		AND CASE WHEN server_timeline() = adopted_timeline + 1 THEN replicated OR was_shut_down
			ELSE server_timeline() <= synchronous_timeline + 1 END FROM cluster);
END $$;

-- Records whether the commits of a server that awaits adoption are synchronous, in case it fails too.
CREATE OR REPLACE FUNCTION timeline_note() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	timeline integer := server_timeline() - (NOT commits_are_synchronous())::integer;
BEGIN
	UPDATE cluster SET synchronous_timeline = timeline
	WHERE synchronous_timeline <> timeline AND server_has_everything(0, 0, false);
END $$;

-- Is it proved that this server has every acknowledged commit? Never if a standby has received more. Otherwise:
-- - By server_has_everything(). If any of several standbys could confirm a commit, all but the former primaries must
--   respond, and must do so before an operator is asked, who may rebuild them.
-- - By standbys that follow this server, which PostgreSQL refuses if they have more of the old timeline. They must have
--   run since before this server started, or they may have been rewound. With synchronous commits, all of them are
--   needed. After a clean shutdown, one is enough.
CREATE OR REPLACE FUNCTION server_is_complete(p_shut_down boolean, p_diverged bigint, p_uptimes_ms bigint[])
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	RETURN (SELECT p_diverged <= server_inherited() AND (
			server_has_everything(0, 0, p_shut_down) AND (p_shut_down OR NOT c.several_standbys
				OR s.absent <= promotions AND c.examined_timeline <> server_timeline())
			OR s.witnesses > 0 AND (c.replicated AND s.witnesses = s.total
				OR p_shut_down AND promotions = 1))
		FROM cluster c, LATERAL (SELECT server_timeline() - c.adopted_timeline) t (promotions),
		LATERAL (SELECT count(*) AS total, count(*) FILTER (WHERE ms < 0) AS absent,
			count(*) FILTER (WHERE ms > 0 AND now() - ms * interval '1 ms' < c.promoted_start) AS witnesses
			FROM unnest(p_uptimes_ms) ms) s);
END $$;

-- server_seen(), after adopting a new primary that has lost nothing. p_shutdown is the last position of a predecessor
-- that was shut down cleanly, or 0. The arguments after it are the members of struct pg_witnesses.
CREATE OR REPLACE FUNCTION server_examine(their_adoption bigint, their_place bigint, their_gen bigint,
	p_shutdown bigint, p_timeline bigint, p_diverged bigint, p_uptimes_ms bigint[], p_may_change boolean,
	OUT is_adopted boolean, OUT is_behind boolean, OUT adoption bigint, OUT place bigint, OUT gen bigint,
	OUT failed_over boolean, OUT undecided boolean)
LANGUAGE plpgsql AS $$
DECLARE
	c cluster;
	several boolean := false;
BEGIN
	failed_over := false;
	undecided := false;
	IF NOT adopted() THEN
		PERFORM pg_advisory_xact_lock(:LOCK_CLASS_SITE, :LOCK_EPOCHS);
		SELECT * INTO c FROM cluster;
		-- With synchronous commits, the end of the WAL may never have been acknowledged.
		IF NOT c.replicated THEN
			their_place := greatest(their_place, p_shutdown);
		END IF;
		IF server_has_position(their_adoption, their_place) THEN
			failed_over := p_timeline = server_timeline()
				AND server_is_complete(p_shutdown > 0, p_diverged, p_uptimes_ms);
			undecided := NOT failed_over AND (p_timeline <> server_timeline()
				OR p_may_change AND (c.replicated OR p_shutdown > 0));
		END IF;
		IF failed_over THEN
			PERFORM server_adopt(their_gen, true);
		END IF;
	END IF;
	SELECT s.* INTO is_adopted, is_behind, adoption, place, gen
	FROM server_seen(their_adoption, their_place, their_gen) s;
	IF is_adopted THEN
		IF current_setting('synchronous_standby_names') ~ '[*,]' THEN
			several := (SELECT count(*) > 1 FROM pg_stat_replication);
		END IF;
		UPDATE cluster SET replicated = commits_are_synchronous(), several_standbys = several
		WHERE (replicated, several_standbys) <> (commits_are_synchronous(), several);
	ELSE
		UPDATE cluster SET promoted_timeline = server_timeline(),
			promoted_start = coalesce(promoted_start, pg_postmaster_start_time())
		WHERE promoted_timeline <> server_timeline();
		UPDATE cluster SET examined_timeline = server_timeline()
		WHERE examined_timeline <> server_timeline() AND NOT undecided;
	END IF;
END $$;

-- A hash of all installed functions or triggers, regardless of who created them, for schema_state. Functions have their
-- schema in their search_path, so they must be reinstalled if the schema is renamed.
CREATE OR REPLACE FUNCTION schema_digest(part text) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN CASE part WHEN 'functions' THEN (
		SELECT md5(current_schema() || string_agg(f.said, '' ORDER BY f.said COLLATE "C"))
		FROM (SELECT concat(p.proname, ' ', p.proconfig, ' ', p.prosrc) AS said FROM pg_proc p
			WHERE p.pronamespace = quote_ident(current_schema())::regnamespace
			AND NOT EXISTS (SELECT FROM pg_depend d
				WHERE d.classid = 'pg_proc'::regclass AND d.objid = p.oid AND d.deptype = 'e')) f)
	WHEN 'triggers' THEN (
		SELECT md5(string_agg(t.said, '' ORDER BY t.said COLLATE "C"))
		FROM (SELECT concat(c.relname, ' ', g.tgname, ' ', g.tgtype, ' ', g.tgenabled) AS said
			FROM pg_trigger g JOIN pg_class c ON c.oid = g.tgrelid
			WHERE c.relnamespace = quote_ident(current_schema())::regnamespace
			AND NOT g.tgisinternal) t) END;
END $$;

-- Is this schema in a role's search path when it connects? For the current role it evidently is.
CREATE OR REPLACE FUNCTION role_looks_here(its_name text) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	path text := (SELECT substr(o.setting, length('search_path=') + 1) FROM pg_db_role_setting s
		CROSS JOIN LATERAL unnest(s.setconfig) o(setting) LEFT JOIN pg_roles r ON r.oid = s.setrole
		LEFT JOIN pg_database d ON d.oid = s.setdatabase
		WHERE o.setting LIKE 'search_path=%' AND (s.setrole = 0 OR r.rolname = its_name)
		AND (s.setdatabase = 0 OR d.datname = current_database())
		ORDER BY s.setrole = 0, s.setdatabase = 0 LIMIT 1);
BEGIN
	RETURN its_name = current_user OR current_schema() = ANY (string_to_array(replace(replace(
		coalesce(path, '$user, public'), '"', ''), '$user', its_name), ', '));
END $$;

-- Returns the statements that grant a role what gateways and keepers need and it lacks. They read and change rows and
-- use sequences, but own and create no objects.
CREATE OR REPLACE FUNCTION role_lacks(its_name text) RETURNS SETOF text LANGUAGE plpgsql STABLE AS $$
DECLARE
	here name := current_schema();
BEGIN
	IF NOT EXISTS (SELECT FROM pg_roles r WHERE r.rolname = its_name) THEN
		RAISE EXCEPTION 'database.serving_role: role % does not exist; create it with CREATE ROLE … LOGIN',
			its_name;
	ELSIF NOT has_schema_privilege(its_name, here, 'USAGE') THEN
		RETURN NEXT format('GRANT USAGE ON SCHEMA %I TO %I', here, its_name);
	END IF;
	IF NOT role_looks_here(its_name) THEN
		RETURN NEXT format('ALTER ROLE %I IN DATABASE %I SET search_path = %I', its_name, current_database(),
			here);
	END IF;
	RETURN QUERY SELECT format('GRANT %s ON %s%I.%I TO %I', string_agg(w.privilege, ', '),
		CASE c.relkind WHEN 'S' THEN 'SEQUENCE ' ELSE '' END, here, c.relname, its_name)
	FROM pg_class c CROSS JOIN LATERAL unnest(CASE WHEN c.relkind = 'S' THEN ARRAY['SELECT', 'UPDATE']
		WHEN c.relname IN ('schema_version', 'schema_state') THEN ARRAY['SELECT']
		ELSE ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE'] END) w(privilege)
	WHERE c.relnamespace = quote_ident(here)::regnamespace AND c.relkind IN ('r', 'S')
	AND NOT CASE c.relkind WHEN 'S' THEN has_sequence_privilege(its_name, c.oid, w.privilege)
		ELSE has_table_privilege(its_name, c.oid, w.privilege) END
	GROUP BY c.relname, c.relkind ORDER BY c.relname;
END $$;

-- Grants those privileges, and copies the owner's role settings in this database. Not every owner may change another
-- role's settings; role_lacks() then keeps reporting the search_path. The other settings matter only behind pgbouncer,
-- because they are otherwise sent with the connection.
CREATE OR REPLACE FUNCTION role_serve(its_name text) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	one text;
BEGIN
	FOR one IN SELECT l FROM role_lacks(its_name) l WHERE l LIKE 'GRANT %' LOOP
		EXECUTE one;
	END LOOP;
	BEGIN
		FOR one IN SELECT role_lacks(its_name) LOOP
			EXECUTE one;
		END LOOP;
		FOR one IN SELECT o.setting FROM pg_db_role_setting s CROSS JOIN LATERAL unnest(s.setconfig) o(setting)
			WHERE s.setrole = quote_ident(current_user)::regrole AND s.setdatabase =
				(SELECT d.oid FROM pg_database d WHERE d.datname = current_database())
			AND o.setting NOT LIKE 'search_path=%' LOOP
			EXECUTE format('ALTER ROLE %I IN DATABASE %I SET %I = %L', its_name, current_database(),
				split_part(one, '=', 1), substr(one, strpos(one, '=') + 1));
		END LOOP;
	EXCEPTION WHEN insufficient_privilege THEN
		NULL;
	END;
END $$;

-- The addresses of the registry's machines, separated by spaces: PostgreSQL, its clients (gateways and keepers), and
-- the storage daemons.
CREATE OR REPLACE FUNCTION registry_addresses() RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT coalesce(string_agg(DISTINCT regexp_replace(l.address, '^::ffff:(.*[.])', '\1'), ' '), '')
		FROM (SELECT host(inet_server_addr())
			UNION ALL SELECT host(s.client_addr) FROM pg_stat_activity s
			WHERE s.datname = current_database()
			UNION ALL SELECT btrim(regexp_replace(a, ':[0-9]+$', ''), '[]')
			FROM node n, unnest(ARRAY[n.control, n.bulk]) a WHERE n.retired_at IS NULL) l(address));
END $$;

-- A time as responses and messages show it.
CREATE OR REPLACE FUNCTION rfc3339(p_time timestamptz) RETURNS text LANGUAGE sql STABLE AS $$
	SELECT to_char(p_time AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"')
$$;
