-- Selects the key that encrypts secrets, and stores the signing keys of bearer tokens. The programs encrypt and
-- decrypt; the database sees only key IDs. metadb/secrets/README.md has the rules.

-- '' for a value that is not encrypted.
CREATE OR REPLACE FUNCTION secret_key_id(p_stored text) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE WHEN starts_with(p_stored, 'packhouse:v1:') THEN split_part(p_stored, ':', 3) ELSE '' END
$$;

CREATE OR REPLACE FUNCTION secret_state_set(p_key_id text, p_paused boolean) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE secret_state SET key_id = p_key_id, paused = p_paused WHERE (key_id, paused) <> (p_key_id, p_paused);
	IF FOUND THEN
		PERFORM record(NULL, 'secrets.update', NULL, NULL,
			jsonb_build_object('key_id', nullif(p_key_id, ''), 'paused', p_paused));
	END IF;
END $$;

-- All rows of secret_process, with one index probe each. A scan would also read their old versions.
CREATE OR REPLACE FUNCTION process_reports() RETURNS SETOF secret_process
LANGUAGE plpgsql STABLE SET enable_sort = off AS $$
BEGIN
	RETURN QUERY WITH RECURSIVE r AS ((SELECT * FROM secret_process ORDER BY instance DESC, seen_at DESC LIMIT 1)
		UNION ALL SELECT n.* FROM r, LATERAL (SELECT * FROM secret_process p WHERE p.instance < r.instance
			ORDER BY p.instance DESC, p.seen_at DESC LIMIT 1) n)
	SELECT * FROM r;
END $$;

-- The processes that ran within the last minute.
CREATE OR REPLACE FUNCTION secret_processes() RETURNS TABLE (name text, address inet, key_ids text[])
LANGUAGE sql STABLE AS $$
	SELECT p.name, p.address, p.key_ids FROM process_reports() p WHERE p.seen_at > now() - interval '1 minute'
$$;

-- A process reports its identity and its keys, newest first, and gets the ID of the active key.
--
-- A keeper also activates its newest key if that is the newest key of all processes. It first waits a minute, in which
-- the others can report after an upgrade or a database outage; a new registry has nothing to wait for.
CREATE OR REPLACE FUNCTION process_report(p_instance bigint, p_version text, p_key_ids text[], p_keeper boolean,
	p_label text, p_host text, p_started_at timestamptz) RETURNS text LANGUAGE plpgsql SET enable_sort = off AS $$
DECLARE
	reporting_since timestamptz;
	state secret_state;
BEGIN
	SELECT * INTO state FROM secret_state;
	IF current_setting('transaction_read_only')::boolean THEN	-- an error would cost the caller its connection
		RETURN state.key_id;
	END IF;
	IF NOT adopted() THEN
		PERFORM timeline_note();
	END IF;
	-- A retry may overlap its first attempt.
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_PROCESS, hashint8(p_instance));
	UPDATE secret_process p SET key_ids = p_key_ids, seen_at = now(),
		since = CASE WHEN p.seen_at > now() - interval '30 seconds' THEN p.since ELSE now() END
	WHERE p.instance = p_instance AND p.seen_at = (SELECT l.seen_at FROM secret_process l
		WHERE l.instance = p_instance ORDER BY l.seen_at DESC LIMIT 1)
	RETURNING p.since INTO reporting_since;
	IF NOT FOUND THEN
		INSERT INTO secret_process (instance, name, address, key_ids, version, keeper, label, host, started_at)
		VALUES (p_instance, current_setting('application_name'), inet_client_addr(), p_key_ids, p_version,
			p_keeper, p_label, p_host, p_started_at)
		RETURNING since INTO reporting_since;
	END IF;
	IF NOT p_keeper THEN
		RETURN state.key_id;
	END IF;
	DELETE FROM secret_process WHERE ctid = ANY (ARRAY(SELECT o.ctid FROM process_reports() r,
		LATERAL (SELECT p.ctid FROM secret_process p WHERE (p.instance, p.seen_at) = (r.instance, r.seen_at)
			FOR UPDATE SKIP LOCKED) o
		WHERE r.seen_at < now() - interval '1 hour'));
	IF state.key_id <> p_key_ids[1] AND NOT state.paused THEN
		SELECT * INTO state FROM secret_state FOR UPDATE;
		IF NOT state.paused
			AND (reporting_since < now() - interval '1 minute' OR NOT EXISTS (SELECT FROM signing_key))
			AND NOT EXISTS (SELECT FROM secret_processes() p
				WHERE p.key_ids[1] IS DISTINCT FROM p_key_ids[1])
		THEN
			PERFORM secret_state_set(p_key_ids[1], false);
			RETURN p_key_ids[1];
		END IF;
	END IF;
	RETURN state.key_id;
END $$;

-- p_seed: in hex, or encrypted; '': the key only verifies. See the table for the columns that older releases read.
CREATE OR REPLACE FUNCTION signing_key_insert(p_seed text, p_public bytea, p_signs_from timestamptz,
	p_expires_at timestamptz) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF p_seed <> '' AND secret_key_id(p_seed) = '' THEN
		INSERT INTO signing_key (seed, public, signs_from, expires_at)
		VALUES (decode(p_seed, 'hex'), p_public, p_signs_from, p_expires_at);
	ELSE
		INSERT INTO signing_key (seed, public, signs_from, expires_at, encrypted_seed, encrypted_signs_from)
		VALUES (sha256(uuid_send(gen_random_uuid())), p_public, '9999-01-01', p_expires_at, p_seed,
			p_signs_from);
	END IF;
END $$;

-- Adds a signing key if one is due, and returns whether it did. The lock makes several keepers agree on one.
--
--   The newest key has signed for p_period: the new one signs p_lead from now, when all gateways know it.
--   p_replace, after a leak: it signs in one minute, and all others expire in two.
--   No seed is stored with the active encryption key: it signs at once. The other seeds are erased, because dumps may
--   have exposed them, and their keys verify for the longest lifetime of a token.
CREATE OR REPLACE FUNCTION signing_key_create(p_seed text, p_public bytea, p_period interval, p_lead interval,
	p_replace boolean) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	active text;
	newest timestamptz;
	start timestamptz := now() + CASE WHEN p_replace THEN interval '1 minute' ELSE p_lead END;
BEGIN
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_SITE, :LOCK_SIGNING_KEYS);
	SELECT key_id INTO active FROM secret_state;
	SELECT max(CASE WHEN expires_at > now() THEN coalesce(encrypted_signs_from, signs_from) ELSE 'epoch' END)
	INTO newest FROM signing_key
	WHERE encrypted_seed IS DISTINCT FROM '' AND secret_key_id(encrypted_seed) = active;
	IF secret_key_id(p_seed) <> active OR (NOT p_replace AND newest > now() - p_period + p_lead) THEN
		RETURN false;
	END IF;
	IF newest IS NULL THEN
		start := now() - p_lead;	-- also for a gateway whose clock is slow
		UPDATE signing_key SET seed = sha256(uuid_send(gen_random_uuid())), encrypted_seed = '',
			signs_from = CASE active WHEN '' THEN 'epoch'::timestamptz ELSE '9999-01-01' END,
			expires_at = least(expires_at, now() + interval '25 hours');
	END IF;
	IF p_replace THEN
		UPDATE signing_key SET replaced = true, expires_at = least(expires_at, now() + interval '2 minutes');
	END IF;
	PERFORM signing_key_insert(p_seed, p_public, start, start + 2 * p_period);
	DELETE FROM signing_key WHERE expires_at < CASE WHEN p_replace THEN now() ELSE deletion_time() END;
	PERFORM record(NULL, CASE WHEN p_replace THEN 'signing_key.replace' ELSE 'signing_key.create' END, NULL, NULL,
		'{}');
	RETURN true;
END $$;

-- Publishes the key of a gateway worker that cannot decrypt a seed. Its seed stays in the worker's memory.
CREATE OR REPLACE FUNCTION signing_key_publish(p_public bytea) RETURNS void LANGUAGE plpgsql STRICT AS $$
BEGIN
	IF NOT EXISTS (SELECT FROM signing_key WHERE public = p_public) THEN
		DELETE FROM signing_key WHERE expires_at < deletion_time() AND encrypted_seed = '';
		PERFORM signing_key_insert('', p_public, now(), now() + interval '2 days');
		PERFORM record(NULL, 'signing_key.create', NULL, NULL, '{"temporary": true}');
	END IF;
END $$;
