-- Cluster keys: the public keys of the gateways and storage daemons that may connect to daemons.
--
-- Keepers send the list to the daemons whenever its version number increases. The number is also a timestamp, so after
-- a database restore the next change is still newer than any list that the daemons have seen.

CREATE OR REPLACE FUNCTION keys_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	UPDATE cluster SET keys_number = greatest(keys_number + 1,
		extract(epoch FROM clock_timestamp())::bigint * 1000);
	RETURN NULL;
END $$;

CREATE OR REPLACE FUNCTION key_is_old(since timestamptz) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT since < greatest(keys_from, now() - interval '1 year') FROM cluster
$$;

-- A gateway makes its key known, and says now and then that it still has it. in_place_of: it has that one, and waits
-- until it may use this one. 0: it was revoked, 1: not all storage daemons know it yet, 2: they do, 3: and it is old
CREATE OR REPLACE FUNCTION gateway_key_note(its_key bytea, its_name text, in_place_of bytea) RETURNS smallint
LANGUAGE plpgsql AS $$
DECLARE
	k peer_key;
BEGIN
	SELECT * INTO k FROM peer_key WHERE public = its_key;
	IF NOT FOUND THEN
		DELETE FROM peer_key WHERE kind = 1 AND seen_at < now() - interval '30 days';
		INSERT INTO peer_key (public, kind, name, replaces) VALUES (its_key, 1, its_name, in_place_of)
		ON CONFLICT DO NOTHING;
		IF FOUND THEN
			UPDATE peer_key SET listed = (SELECT keys_number FROM cluster) WHERE public = its_key;
			PERFORM record(NULL, 'key.add', NULL, NULL,
				jsonb_build_object('name', its_name, 'key', encode(its_key, 'hex')));
		END IF;
		RETURN 1;
	ELSIF k.kind <> 1 THEN
		RETURN 0;
	END IF;
	IF k.replaces IS NOT NULL AND in_place_of IS NULL THEN
		UPDATE peer_key SET replaced_at = now() WHERE public = k.replaces AND kind = 1;
		UPDATE peer_key SET replaces = NULL WHERE public = its_key;
	END IF;
	UPDATE peer_key SET seen_at = now(), name = its_name
	WHERE public = its_key AND seen_at < now() - interval '1 hour';
	PERFORM FROM cluster WHERE k.listed > keys_told AND keys_told > 0;	-- 0: daemons want no keys
	RETURN CASE WHEN FOUND THEN 1 WHEN key_is_old(k.made_at) THEN 3 ELSE 2 END;
END $$;

-- All storage daemons that are heard have the list with this number; 0: not all have the newest. What gateways have
-- replaced goes when each of their workers has noticed, and when no daemon without a key is listened to any more
-- (closed), the keys that those said they would have. Answers with the keys of daemons that are to get new ones
CREATE OR REPLACE FUNCTION keys_note_told(its_number bigint, closed boolean) RETURNS bytea LANGUAGE plpgsql AS $$
BEGIN
	UPDATE node SET next_key = NULL WHERE closed AND key IS NULL AND next_key IS NOT NULL;
	UPDATE cluster SET keys_told = its_number WHERE keys_told < its_number;
	DELETE FROM peer_key WHERE kind = 1 AND replaced_at < now() - interval '10 minutes';
	RETURN (SELECT string_agg(key, '') FROM node WHERE key IS NOT NULL AND retired_at IS NULL
		AND key_is_old(key_since));
END $$;

-- Whoever has a key gets a new one. How many
CREATE OR REPLACE FUNCTION keys_rotate() RETURNS bigint LANGUAGE plpgsql AS $$
BEGIN
	UPDATE cluster SET keys_from = now();
	PERFORM record(NULL, 'key.rotate', NULL, NULL, '{}');
	RETURN (SELECT count(*) FROM node WHERE key IS NOT NULL AND key_since < 'infinity' AND retired_at IS NULL)
		+ (SELECT count(*) FROM peer_key WHERE kind = 1 AND replaced_at IS NULL);
END $$;

-- node_announce() for a daemon with this key; NULL: it has none, and speaks with everybody. its_next: the one that it
-- will have
CREATE OR REPLACE FUNCTION node_announce_key(its_uuid uuid, its_name text, its_zone text, its_control text,
	its_bulk text, its_incarnation bigint, total bigint, used bigint, fenced boolean, its_key bytea,
	its_next bytea, OUT status smallint, OUT node_id integer)
LANGUAGE plpgsql AS $$
BEGIN
	-- Revoked a moment ago, which this keeper has not heard yet: the row stays as it is.
	SELECT id INTO node_id FROM node WHERE uuid = its_uuid FOR NO KEY UPDATE;
	PERFORM FROM peer_key WHERE public = its_key AND kind = 0;
	IF FOUND THEN
		status := 0;
		RETURN;
	END IF;
	SELECT a.status, a.node_id INTO status, node_id FROM node_announce(its_uuid, its_name, its_zone, its_control,
		its_bulk, its_incarnation, total, used, fenced) a;
	IF status < 2 THEN
		UPDATE node SET key = its_key, next_key = its_next,
			key_since = CASE WHEN key IS DISTINCT FROM its_key THEN now() ELSE key_since END
		WHERE id = node_id AND (key, next_key) IS DISTINCT FROM (its_key, its_next);
	END IF;
END $$;

-- The packed list for daemons (struct peer_list): key and kind. What was revoked stands there as such, so that it
-- counts for nobody, whatever a daemon's own settings say. packed NULL: the list still has this number
CREATE OR REPLACE FUNCTION keys_packed(known bigint, most integer, OUT number bigint, OUT packed bytea)
LANGUAGE sql STABLE AS $$
	SELECT c.keys_number, CASE WHEN c.keys_number <> known THEN coalesce((
		SELECT string_agg(k.public || set_byte('\x00', 0, k.kind), '' ORDER BY k.public) FROM (
			SELECT DISTINCT ON (a.public) a.public, a.kind FROM (
				(SELECT public, kind FROM peer_key ORDER BY kind, seen_at DESC LIMIT most / 2)
				UNION ALL
				(SELECT d.key, 2 FROM node n, unnest(ARRAY[n.key, n.next_key]) AS d(key)
				WHERE d.key IS NOT NULL AND n.retired_at IS NULL
				ORDER BY n.seen_at DESC LIMIT most / 2)) a
			ORDER BY a.public, a.kind) k), '') END
	FROM cluster c
$$;

-- false: nobody has this key
CREATE OR REPLACE FUNCTION key_revoke(its_key bytea) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO peer_key (public, kind, name)
	SELECT its_key, 0, name FROM (
		SELECT name, 1 AS place FROM peer_key WHERE public = its_key
		UNION ALL SELECT name, 2 FROM node WHERE key = its_key ORDER BY place LIMIT 1) k
	ON CONFLICT (public) DO UPDATE SET kind = 0;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	-- Gateways and keepers take its daemon for a silent one, not for one of an older version: nobody has the key
	-- that they want to see.
	UPDATE node SET key = sha256('nobody'), next_key = NULL, key_since = 'infinity', incarnation = 0,
		compared_incarnation = 0, fenced_incarnation = 0 WHERE key = its_key;
	UPDATE peer_key SET kind = 0 WHERE replaces = its_key;	-- who has one has the other
	PERFORM record(NULL, 'key.revoke', NULL, NULL, jsonb_build_object('key', encode(its_key, 'hex')));
	RETURN true;
END $$;

-- A key that keepers had. No row names those: storage daemons know them by their settings, where it may still stand.
CREATE OR REPLACE FUNCTION keeper_key_revoke(its_key bytea) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO peer_key (public, kind, name) VALUES (its_key, 0, 'keeper')
	ON CONFLICT (public) DO UPDATE SET kind = 0;
	PERFORM record(NULL, 'key.revoke', NULL, NULL, jsonb_build_object('key', encode(its_key, 'hex')));
	RETURN true;
END $$;
