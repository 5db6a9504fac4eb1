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

CREATE OR REPLACE FUNCTION key_is_old(since timestamptz) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT since < greatest(keys_from, now() - interval '1 year') FROM cluster);
END $$;

CREATE OR REPLACE FUNCTION peer_key_add(its_key bytea, its_kind integer, its_name text, in_place_of bytea) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO peer_key (public, kind, name, replaces) VALUES (its_key, its_kind, its_name, in_place_of)
	ON CONFLICT DO NOTHING;
	IF FOUND THEN
		UPDATE peer_key SET listed = (SELECT keys_number FROM cluster) WHERE public = its_key;
		PERFORM record(NULL, 'key.add', NULL, NULL,
			jsonb_build_object('name', its_name, 'key', encode(its_key, 'hex')));
	END IF;
END $$;

-- Registers a gateway's key, which the gateway repeats periodically. in_place_of: the key that it uses until this one
-- is distributed. Returns 0 if the key is revoked, 1 if some storage daemons lack it, 2 if all have it, or 3 if it is
-- also due for rotation.
CREATE OR REPLACE FUNCTION gateway_key_note(its_key bytea, its_name text, in_place_of bytea) RETURNS smallint
LANGUAGE plpgsql AS $$
DECLARE
	k peer_key;
BEGIN
	SELECT * INTO k FROM peer_key WHERE public = its_key;
	IF NOT FOUND THEN
		DELETE FROM peer_key WHERE kind = :KEY_GATEWAY AND seen_at < deletion_time() - interval '30 days';
		PERFORM peer_key_add(its_key, :KEY_GATEWAY, its_name, in_place_of);
		RETURN 1;
	ELSIF k.kind <> :KEY_GATEWAY THEN
		RETURN 0;
	END IF;
	IF k.replaces IS NOT NULL AND in_place_of IS NULL THEN
		UPDATE peer_key SET replaced_at = now() WHERE public = k.replaces AND kind = :KEY_GATEWAY;
		UPDATE peer_key SET replaces = NULL WHERE public = its_key;
	END IF;
	UPDATE peer_key SET seen_at = now(), name = its_name
	WHERE public = its_key AND seen_at < now() - interval '1 hour';
	PERFORM FROM cluster WHERE k.listed > keys_told AND keys_told > 0;	-- 0: daemons do not require keys
	RETURN CASE WHEN FOUND THEN 1 WHEN key_is_old(k.made_at) THEN 3 ELSE 2 END;
END $$;

-- Deletes a stopped gateway's key and its unused successor. Revoked keys stay listed.
CREATE OR REPLACE FUNCTION gateway_key_retire(its_key bytea) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM peer_key WHERE kind = :KEY_GATEWAY AND its_key IN (public, replaces);
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	PERFORM record(NULL, 'key.retire', NULL, NULL, jsonb_build_object('key', encode(its_key, 'hex')));
	RETURN true;
END $$;

-- The name of the fallback key that gateways derive from a signing key.
CREATE OR REPLACE FUNCTION fallback_key_name(signing_key_id bigint) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT 'fallback key ' || signing_key_id
$$;

-- Registers a fallback key as read-only.
CREATE OR REPLACE FUNCTION fallback_key_note(its_key bytea, signing_key_id bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF NOT EXISTS (SELECT FROM peer_key WHERE public = its_key) THEN
		PERFORM peer_key_add(its_key, :KEY_READ_ONLY, fallback_key_name(signing_key_id), NULL);
	END IF;
END $$;

-- For a gateway that cannot register its_key: the signing key whose fallback key the storage daemons know. Returns 0 if
-- there is none, if the daemons know its_key, or if its_key is revoked.
CREATE OR REPLACE FUNCTION fallback_signing_key(its_key bytea) RETURNS bigint LANGUAGE sql STABLE AS $$
	SELECT coalesce(max(s.id), 0) FROM cluster c, signing_key s JOIN peer_key k ON k.name = fallback_key_name(s.id)
	WHERE k.kind <> :KEY_REVOKED AND k.listed <= c.keys_told AND NOT EXISTS (
		SELECT FROM peer_key WHERE public = its_key AND (kind <> :KEY_GATEWAY OR listed <= c.keys_told))
$$;

-- Records that all reachable storage daemons have the list with this number; 0 if some lack the newest. Deletes
-- replaced gateway keys once every worker has had time to switch, and fallback keys when their signing keys expire. If
-- daemons without a key are no longer accepted (`closed`), it also deletes the next keys that they announced. Returns
-- the daemon keys that are due for rotation.
CREATE OR REPLACE FUNCTION keys_note_told(its_number bigint, closed boolean) RETURNS bytea LANGUAGE plpgsql AS $$
BEGIN
	UPDATE node SET next_key = NULL WHERE closed AND key IS NULL AND next_key IS NOT NULL;
	UPDATE cluster SET keys_told = its_number WHERE keys_told < its_number;
	DELETE FROM peer_key WHERE kind = :KEY_GATEWAY AND replaced_at < now() - interval '10 minutes';
	DELETE FROM peer_key WHERE kind <> :KEY_REVOKED AND name LIKE 'fallback key %'
		AND name NOT IN (SELECT fallback_key_name(id) FROM signing_key WHERE expires_at > deletion_time());
	RETURN (SELECT string_agg(key, '') FROM node WHERE key IS NOT NULL AND retired_at IS NULL
		AND key_is_old(key_since));
END $$;

-- Marks all keys for rotation and returns their number.
CREATE OR REPLACE FUNCTION keys_rotate() RETURNS bigint LANGUAGE plpgsql AS $$
BEGIN
	UPDATE cluster SET keys_from = now();
	PERFORM record(NULL, 'key.rotate', NULL, NULL, '{}');
	RETURN (SELECT count(*) FROM node WHERE key IS NOT NULL AND key_since < 'infinity' AND retired_at IS NULL)
		+ (SELECT count(*) FROM peer_key WHERE kind = :KEY_GATEWAY AND replaced_at IS NULL
			AND name NOT LIKE 'fallback key %');
END $$;

-- Opens or closes enrollment. While it is closed, cluster.token enrolls only the keys from daemon_key_allow().
-- Closing it discards those that are still unused.
CREATE OR REPLACE FUNCTION enrollment_set(is_open boolean) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM peer_key WHERE kind = :KEY_ALLOWED AND NOT is_open;
	UPDATE cluster SET enrollment_open = is_open, keys_number = keys_number + 1 WHERE enrollment_open <> is_open;
	IF FOUND THEN
		PERFORM record(NULL, 'key.enrollment', NULL, NULL, jsonb_build_object('open', is_open));
	END IF;
	RETURN is_open;
END $$;

-- Lets a storage daemon enroll this key while enrollment is closed. Returns false if it is revoked or a gateway's.
CREATE OR REPLACE FUNCTION daemon_key_allow(its_key bytea) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	IF NOT EXISTS (SELECT FROM node WHERE its_key IN (key, next_key) AND retired_at IS NULL) THEN
		PERFORM peer_key_add(its_key, :KEY_ALLOWED, 'storage', NULL);
	END IF;
	RETURN NOT EXISTS (SELECT FROM peer_key WHERE public = its_key AND kind <> :KEY_ALLOWED);
END $$;

-- node_announce() for a daemon with this key, or with NULL if it has none and accepts all peers. its_next: its next
-- key. The keeper has checked the key against a list that may be outdated (metadb/keeper/enrollment.h), so the check is
-- repeated with the row locked. A rejected key gets status 4.
CREATE OR REPLACE FUNCTION node_enroll(its_uuid uuid, its_name text, its_zone text, its_control text,
	its_bulk text, its_incarnation bigint, total bigint, used bigint, fenced boolean, its_key bytea,
	its_next bytea, has_token boolean, OUT status smallint, OUT node_id integer)
LANGUAGE plpgsql AS $$
DECLARE
	is_own boolean;
	its_kind smallint;
BEGIN
	SELECT its_key IN (key, next_key) INTO is_own FROM node WHERE uuid = its_uuid FOR NO KEY UPDATE;
	SELECT kind INTO its_kind FROM peer_key WHERE public = its_key;
	IF its_kind <> :KEY_ALLOWED OR its_key IS NOT NULL AND is_own IS NOT TRUE AND (NOT has_token
		OR its_kind IS NULL AND NOT (SELECT enrollment_open FROM cluster)
		OR EXISTS (SELECT FROM node WHERE its_key IN (key, next_key) AND uuid <> its_uuid
			AND retired_at IS NULL)) THEN
		status := 4;
		RETURN;
	END IF;
	SELECT a.status, a.node_id INTO status, node_id FROM node_announce(its_uuid, its_name, its_zone, its_control,
		its_bulk, its_incarnation, total, used, fenced) a;
	IF status < 2 THEN
		UPDATE node SET key = its_key, next_key = its_next,
			key_since = CASE WHEN key IS DISTINCT FROM its_key THEN now() ELSE key_since END
		WHERE id = node_id AND (key, next_key) IS DISTINCT FROM (its_key, its_next);
		DELETE FROM peer_key WHERE public = its_key AND kind = :KEY_ALLOWED;
	END IF;
END $$;

-- Packs the key list for daemons (struct peer_list): each key and its kind. Revoked keys are listed as such, which
-- overrides a daemon's own settings. `packed` is NULL if the list's number is still `known`. A read-only key has
-- the kind of a daemon's key, which permits only reads in every release.
CREATE OR REPLACE FUNCTION keys_packed(known bigint, most integer, OUT number bigint, OUT packed bytea)
LANGUAGE sql STABLE AS $$
	SELECT c.keys_number, CASE WHEN c.keys_number <> known THEN coalesce((
		SELECT string_agg(k.public || set_byte('\x00', 0, k.kind), '' ORDER BY k.public) FROM (
			SELECT DISTINCT ON (a.public) a.public, a.kind FROM (
				(SELECT public, kind FROM peer_key WHERE kind <> :KEY_ALLOWED
				ORDER BY kind = :KEY_GATEWAY, seen_at DESC LIMIT most / 2)
				UNION ALL
				(SELECT d.key, 2 FROM node n, unnest(ARRAY[n.key, n.next_key]) AS d(key)
				WHERE d.key IS NOT NULL AND n.retired_at IS NULL
				ORDER BY n.seen_at DESC LIMIT most / 2)) a
			ORDER BY a.public, a.kind) k), '') END
	FROM cluster c
$$;

-- Returns false if the key is not registered.
CREATE OR REPLACE FUNCTION key_revoke(its_key bytea) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	PERFORM FROM node WHERE key = its_key ORDER BY id FOR NO KEY UPDATE;	-- its daemon cannot switch keys now
	INSERT INTO peer_key (public, kind, name)
	SELECT its_key, 0, name FROM (
		SELECT name, 1 AS place FROM peer_key WHERE public = its_key
		UNION ALL SELECT name, 2 FROM node WHERE key = its_key ORDER BY place LIMIT 1) k
	ON CONFLICT (public) DO UPDATE SET kind = :KEY_REVOKED;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	-- Store a key that no process has, so that gateways and keepers treat the daemon as unreachable and not as an
	-- older release without keys.
	UPDATE node SET key = sha256('nobody'), next_key = NULL, key_since = 'infinity', incarnation = 0,
		compared_incarnation = 0, fenced_incarnation = 0 WHERE key = its_key;
	-- The holder of a key also has its successor.
	UPDATE peer_key SET kind = :KEY_REVOKED WHERE replaces = its_key;
	PERFORM record(NULL, 'key.revoke', NULL, NULL, jsonb_build_object('key', encode(its_key, 'hex')));
	RETURN true;
END $$;

-- Revokes the keys of a host's gateways and storage daemons, and returns their number. Also closes enrollment, because
-- the host has cluster.token. A daemon has only a zone until it is admitted.
CREATE OR REPLACE FUNCTION host_keys_revoke(its_host text) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	keys bytea[] := ARRAY(SELECT key FROM node WHERE coalesce(nullif(host, ''), zone) = its_host
		AND key IS NOT NULL AND key_since < 'infinity' ORDER BY id FOR NO KEY UPDATE)
		|| ARRAY(SELECT public FROM peer_key WHERE kind = :KEY_GATEWAY AND name LIKE '%@%'
			AND split_part(name, '@', 2) = its_host);
BEGIN
	IF NOT EXISTS (SELECT FROM node WHERE coalesce(nullif(host, ''), zone) = its_host)
	   AND NOT EXISTS (SELECT FROM peer_key WHERE name LIKE '%@%' AND split_part(name, '@', 2) = its_host) THEN
		RAISE EXCEPTION 'there is no such host' USING ERRCODE = 'PH404';
	END IF;
	PERFORM key_revoke(k) FROM unnest(keys) k;
	PERFORM enrollment_set(false);
	RETURN cardinality(keys);
END $$;

-- Revokes a former keeper key. Keeper keys have no rows: storage daemons read them from their settings, which may still
-- list this one.
CREATE OR REPLACE FUNCTION keeper_key_revoke(its_key bytea) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO peer_key (public, kind, name) VALUES (its_key, 0, 'keeper')
	ON CONFLICT (public) DO UPDATE SET kind = :KEY_REVOKED;
	PERFORM record(NULL, 'key.revoke', NULL, NULL, jsonb_build_object('key', encode(its_key, 'hex')));
	RETURN true;
END $$;
