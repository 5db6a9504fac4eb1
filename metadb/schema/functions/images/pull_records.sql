-- Pull records: who pulled which version, and the periods for which that is not fully known.
--
--   pull ──▶ a worker's memory ──every five seconds──▶ pull_batch ──one keeper at a time──▶ pull_record, pull_gap
--
-- A worker also reports when it is idle. One that dies or loses the database cannot report a loss, so its gap follows
-- from its silence, and disappears if it delivers its records after all.
--
-- A package's admins do not see the token and address of an outsider. pull_by_insider() decides that when the pull is
-- recorded, so a later grant or transfer reveals nothing, and leaving the organization hides nothing.

-- Stores a worker's report for the period between two ages. p_number rises with each report that has records or a gap.
-- Returns false if the worker must keep the report, which also bounds the queue while no keeper runs.
CREATE OR REPLACE FUNCTION pull_records_append(p_source bigint, p_number bigint, p_since_ms bigint, p_until_ms bigint,
	p_records json, p_gap text, p_has_standby boolean, p_exiting boolean) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	ended timestamptz := now() - p_until_ms * interval '1 millisecond';
	has_batch boolean := p_records IS NOT NULL OR p_gap IS NOT NULL;
	known pull_source;
BEGIN
	IF current_setting('transaction_read_only')::boolean OR has_batch AND NOT p_exiting
		AND (SELECT max(b.id) - min(b.id) FROM pull_batch b) >= 10000 THEN
		RETURN false;
	ELSIF p_records IS NULL THEN
		PERFORM set_config('synchronous_commit', 'off', true);
	END IF;
	SELECT * INTO known FROM pull_source WHERE id = p_source FOR UPDATE;
	IF FOUND THEN
		UPDATE pull_source SET number = p_number, reported_at = ended, exited = p_exiting, missed_at = NULL
		WHERE id = p_source AND number <= p_number;
	ELSE
		INSERT INTO pull_source (id, number, reported_at, has_standby, exited)
		VALUES (p_source, p_number, ended, p_has_standby, p_exiting);
	END IF;
	IF p_number > known.number + has_batch::integer THEN
		INSERT INTO pull_batch (since, until, gap) VALUES (known.reported_at, ended, 'restore');
	END IF;
	IF has_batch AND p_number > coalesce(known.number, 0) THEN
		INSERT INTO pull_batch (since, until, gap, records)
		VALUES (now() - p_since_ms * interval '1 millisecond', ended, p_gap, p_records);
	END IF;
	RETURN true;
END $$;

-- Extends a gap that ended shortly before, or adds one.
CREATE OR REPLACE FUNCTION pull_gap_add(p_package_id bigint, p_reason text, p_since timestamptz, p_until timestamptz)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO pull_gap AS g (package_id, reason, since, until)
	VALUES (p_package_id, p_reason, coalesce((SELECT CASE WHEN l.until > p_since - interval '1 hour'
			THEN l.since END FROM pull_gap l WHERE l.package_id = p_package_id AND l.reason = p_reason
		AND l.since <= p_since ORDER BY l.since DESC LIMIT 1), date_trunc('minute', p_since)), p_until)
	ON CONFLICT (package_id, reason, since) DO UPDATE SET until = p_until WHERE g.until < p_until;
END $$;

-- Finds the gaps that no worker reports. Processes are remembered for an hour, so after a longer time without a check,
-- a gateway may have served pulls unnoticed.
CREATE OR REPLACE FUNCTION pull_gaps_detect(p_state pull_state) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF NOT adopted() OR p_state.adoption <> (SELECT c.adoption FROM cluster c) THEN
		PERFORM pull_gap_add(0, 'restore', p_state.checked_at, now());
	ELSIF p_state.checked_at < now() - interval '1 hour' THEN
		PERFORM pull_gap_add(0, 'outage', p_state.checked_at, now());
	END IF;
	PERFORM pull_gap_add(0, 'outage', s.reported_at, now()) FROM second_site s WHERE site_silent(s);
	UPDATE pull_source SET missed_at = now() WHERE id = ANY (ARRAY(SELECT s.id FROM pull_source s
		WHERE s.missed_at IS NULL AND s.reported_at < now() - interval '1 minute' FOR UPDATE SKIP LOCKED));
	UPDATE pull_state SET checked_at = now(), adoption = (SELECT c.adoption FROM cluster c);
END $$;

-- Whether a member was added by an owner or a group mapping, and has not acted in the organization since. Invitations,
-- forge sync and site admins impose no membership. Only the member's last 100 events are examined.
CREATE OR REPLACE FUNCTION membership_imposed(p_organization bigint, p_account bigint) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
DECLARE
	joined audit;
BEGIN
	SELECT * INTO joined FROM audit e WHERE e.action = 'org.member_set' AND e.namespace_id = p_organization
	AND e.detail ->> 'account' = p_account::text AND NOT e.detail ? 'before' ORDER BY e.id DESC LIMIT 1;
	IF (joined.detail ->> 'by' = 'group_mapping'
		OR (SELECT a.id <> p_account AND NOT a.site_admin FROM account a WHERE a.id = joined.actor_id))
		IS NOT TRUE THEN
		RETURN false;
	END IF;
	RETURN NOT EXISTS (SELECT FROM (SELECT e.namespace_id FROM audit e WHERE e.actor_id = p_account
		AND e.id > joined.id ORDER BY e.id DESC LIMIT 100) e WHERE e.namespace_id = p_organization);
END $$;

-- Whether an account belongs to the package's owner, or knowingly used a role. Roles and memberships are granted
-- without consent, and a package can be made private just before a pull. A role therefore counts only if no package
-- that has or had this name has been public or internal. For a non-member, that must hold for all of the owner's.
CREATE OR REPLACE FUNCTION pull_by_insider(p_account bigint, p_namespace bigint, p_package bigint, p_has_role boolean)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF EXISTS (SELECT FROM membership m WHERE m.organization_id = p_namespace AND m.account_id = p_account) THEN
		IF NOT membership_imposed(p_namespace, p_account) THEN
			RETURN true;
		END IF;
	ELSIF (SELECT a.organization_id FROM account a WHERE a.id = p_account) = p_namespace THEN
		RETURN true;
	ELSIF (SELECT n.opened FROM account n WHERE n.id = p_namespace) THEN
		RETURN false;
	END IF;
	RETURN p_has_role AND NOT EXISTS (SELECT FROM package l CROSS JOIN LATERAL (
			SELECT p.id FROM package p WHERE p.namespace_id = p_namespace AND p.name = l.name
			UNION ALL
			SELECT e.package_id FROM audit e WHERE e.action IN ('package.rename', 'package.transfer')
			AND e.namespace_id = p_namespace
			AND coalesce(e.detail ->> 'before', e.detail ->> 'name') = l.name COLLATE "default") n
		CROSS JOIN LATERAL (SELECT * FROM package WHERE package.id = n.id LIMIT 1) p
		WHERE l.id = p_package AND (p.visibility <> :VISIBILITY_PRIVATE OR (SELECT true FROM audit e
			WHERE e.action = 'package.visibility_set' AND e.package_id = p.id LIMIT 1)));
END $$;

-- Adds a batch to the records. Each account, and all anonymous clients together, may add p_allowance records a day, and
-- then as many merged ones. Beyond that, the package gets a gap. Existing records are always updated.
CREATE OR REPLACE FUNCTION pull_records_add(p_records json, p_allowance integer) RETURNS void LANGUAGE plpgsql
SET timezone = 'UTC' AS $$
DECLARE
	salt uuid := (SELECT s.salt FROM pull_state s);
	in_codespace boolean;
	r record;
BEGIN
	FOR r IN SELECT j.*, least(to_timestamp(j.first), now()) AS first_at,
			least(to_timestamp(j.last), now()) AS last_at
		FROM json_to_recordset(p_records) j (package bigint, digest text, account bigint, repository bigint,
			token bigint, subject text, network text, address text, tag text, first bigint, last bigint,
			pulls bigint, checks bigint, namespace bigint, has_role boolean, blob boolean)
	LOOP
		IF r.account NOT IN (0, r.namespace)
			AND NOT pull_by_insider(r.account, r.namespace, r.package, r.has_role) THEN
			r.namespace := 0;
		END IF;
		in_codespace := r.repository <> 0
			AND (SELECT t.kind = :TOKEN_CODESPACE FROM token t WHERE t.id = r.token) IS TRUE;
		LOOP	-- without a token, the record is a merged one
			DECLARE
				key text := least(r.account, 1) || left(encode(sha256(convert_to(concat_ws(' ', salt,
					r.package, r.digest, r.namespace, r.account, r.repository,
					coalesce(r.token || ' ' || r.subject || ' ' || r.network,
						CASE WHEN in_codespace THEN 'codespace' END)), 'UTF8')), 'hex'), 24);
				most integer := p_allowance * (1 + (r.token IS NULL)::integer);
			BEGIN
				UPDATE pull_record SET pulls = pulls + r.pulls, checks = checks + r.checks,
					first_at = least(first_at, r.first_at), last_at = greatest(last_at, r.last_at),
					day = greatest(day, r.last_at::date), tag = coalesce(nullif(r.tag, ''), tag),
					address = CASE WHEN r.last_at >= last_at THEN r.address ELSE address END
				WHERE package_id = r.package AND digest = r.digest AND client = key;
				EXIT WHEN FOUND;
				WITH allowed AS (INSERT INTO pull_allowance AS a (account_id, day, used)
					SELECT r.account, current_date, 1 WHERE most > 0
					ON CONFLICT (account_id) DO UPDATE SET day = current_date,
						used = CASE a.day WHEN current_date THEN a.used + 1 ELSE 1 END
					WHERE a.day <> current_date OR a.used < most RETURNING true)
				INSERT INTO pull_record (package_id, digest, client, account_id, repository_id, merged,
					token_id, token_hint, subject, address, tag, first_at, last_at, day, pulls,
					checks, namespace_id, blob, codespace)
				SELECT r.package, r.digest, key, r.account, r.repository, r.token IS NULL,
					nullif(r.token, 0), (SELECT t.hint FROM token t WHERE t.id = r.token),
					nullif(r.subject, ''), r.address, nullif(r.tag, ''), r.first_at, r.last_at,
					r.last_at::date, r.pulls, r.checks, r.namespace, r.blob IS TRUE, in_codespace
				FROM allowed;
				EXIT WHEN FOUND;
			END;
			IF r.token IS NULL THEN
				PERFORM pull_gap_add(r.package, 'overflow', r.first_at, r.last_at);
				EXIT;
			END IF;
			r.token := NULL;
			r.subject := NULL;
		END LOOP;
	END LOOP;
END $$;

-- Aggregates batches for a tenth of a second. Returns true if more may be waiting. The allowance shrinks to zero as the
-- table grows from 10 to 20 million rows.
CREATE OR REPLACE FUNCTION pull_records_aggregate() RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	state pull_state;
	batch pull_batch;
	allowance integer;
BEGIN
	IF NOT pg_try_advisory_xact_lock(:LOCK_CLASS_DOWNLOADS, :LOCK_PULL_RECORDS) THEN
		RETURN false;
	END IF;
	SELECT * INTO state FROM pull_state;
	IF state.checked_at NOT BETWEEN now() - interval '20 seconds' AND now() THEN
		PERFORM pull_gaps_detect(state);
	END IF;
	FOR batch IN SELECT * FROM pull_batch ORDER BY id LOOP
		allowance := coalesce(allowance, (SELECT least(10000, (20000000 - c.reltuples) / 1000)::integer
			FROM pg_class c WHERE c.oid = 'pull_record'::regclass));
		PERFORM pull_records_add(batch.records, allowance);
		IF batch.gap IS NOT NULL THEN
			PERFORM pull_gap_add(0, batch.gap, batch.since, batch.until);
		END IF;
		DELETE FROM pull_batch WHERE id = batch.id;
		IF clock_timestamp() > now() + interval '100 ms' THEN
			RETURN true;
		END IF;
	END LOOP;
	RETURN false;
END $$;

-- Deletes records whose last pull was more than p_days ago. Returns true if there may be more.
CREATE OR REPLACE FUNCTION pull_records_expire(p_days integer) RETURNS boolean LANGUAGE plpgsql
SET timezone = 'UTC' AS $$
DECLARE
	beginning date := deletion_time()::date - p_days;
BEGIN
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_DOWNLOADS, :LOCK_PULL_RECORDS);
	UPDATE pull_state SET since = beginning WHERE since < beginning;
	DELETE FROM pull_record WHERE ctid = ANY (ARRAY(SELECT r.ctid FROM pull_record r WHERE r.day < beginning
		ORDER BY r.day LIMIT 1000));
	IF FOUND THEN
		RETURN true;
	END IF;
	DELETE FROM pull_source WHERE missed_at < deletion_time() - interval '1 day'
	AND (exited OR missed_at < beginning - 1);
	DELETE FROM pull_gap WHERE ctid = ANY (ARRAY(SELECT g.ctid FROM pull_gap g
		WHERE g.since < beginning AND g.until < beginning LIMIT 1000));
	RETURN FOUND;
END $$;

-- The gaps of these packages, newest first. For each reason, all but the last nine are combined. A silent worker that
-- has a standby may still be serving pulls.
CREATE OR REPLACE FUNCTION pull_gaps(p_packages bigint[]) RETURNS json LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN to_json(ARRAY(WITH gap AS (
			SELECT g.reason, g.since, g.until FROM pull_gap g
			WHERE g.package_id = ANY (p_packages || 0::bigint)
			UNION ALL
			SELECT 'gateway_lost', min(s.reported_at), least(now(), s.missed_at
				+ CASE WHEN bool_or(s.has_standby) THEN cleanup_pause_length() ELSE '1 minute' END)
			FROM pull_source s WHERE s.missed_at IS NOT NULL AND NOT s.exited GROUP BY s.missed_at)
		SELECT json_build_object('reason', g.reason, 'from', rfc3339(min(g.since)), 'to', rfc3339(max(g.until)))
		FROM (SELECT *, row_number() OVER (PARTITION BY reason ORDER BY until DESC) AS n FROM gap) g
		GROUP BY g.reason, least(g.n, 10) ORDER BY max(g.until) DESC));
END $$;

-- The time up to which every pull is either recorded or in a gap.
CREATE OR REPLACE FUNCTION pull_records_until() RETURNS timestamptz LANGUAGE sql STABLE AS $$
	SELECT least((SELECT s.checked_at FROM pull_state s), (SELECT min(l.since) FROM pull_batch l),
		(SELECT min(w.reported_at) FROM pull_source w WHERE w.missed_at IS NULL AND NOT w.exited))
$$;

-- Removes what the admins of a package, which p_namespace_id owns, may not know about an outsider. A robot appears as
-- its organization. A NULL p_viewer sees everything.
CREATE OR REPLACE FUNCTION pull_record_redact(r pull_record, p_namespace_id bigint, p_viewer bigint)
RETURNS pull_record LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF p_viewer IS NOT NULL AND r.namespace_id <> p_namespace_id THEN
		SELECT coalesce(a.organization_id, a.id), NULL, NULL, NULL
		INTO r.account_id, r.token_id, r.token_hint, r.address FROM account a WHERE a.id = r.account_id;
	END IF;
	RETURN r;
END $$;

CREATE OR REPLACE FUNCTION pull_account_json(p_account bigint) RETURNS json LANGUAGE sql STABLE AS $$
	SELECT json_build_object('id', a.id, 'login', a.login, 'deleted', a.deleted_at IS NOT NULL)
	FROM account a WHERE a.id = p_account
$$;

-- A record as p_viewer may see it. A workflow's subject usually contains the name of its repository.
CREATE OR REPLACE FUNCTION pull_record_json(r pull_record, p_namespace_id bigint, p_viewer bigint, p_token bigint)
RETURNS json LANGUAGE plpgsql STABLE AS $$
DECLARE
	outsider boolean := p_viewer IS NOT NULL AND r.namespace_id <> p_namespace_id;
	package_name text;
	package_owner bigint;
	repository_name text := (SELECT a.login || '/' || l.name FROM repository l JOIN account a ON a.id = l.owner_id
		WHERE l.id = r.repository_id AND (p_viewer IS NULL OR repository_visible(p_viewer, p_token, l.id)
			OR l.deleted_at IS NOT NULL AND l.owner_id = p_namespace_id
			AND namespace_owned(l.owner_id, p_viewer) AND token_counts(p_token, l.owner_id)));
	redacted boolean := outsider OR r.repository_id <> 0 AND repository_name IS NULL;
BEGIN
	r := pull_record_redact(r, p_namespace_id, p_viewer);
	SELECT a.login || '/' || p.name, a.id INTO package_name, package_owner
	FROM package p JOIN account a ON a.id = p.namespace_id WHERE p.id = r.package_id;
	RETURN json_build_object('id', r.client, 'package', package_name, 'owner', pull_account_json(package_owner),
		'digest', r.digest, 'blob', r.blob, 'tag', r.tag, 'account', pull_account_json(r.account_id),
		'repository', repository_name, 'redacted', redacted,
		'codespace', r.codespace AND NOT (outsider AND repository_name IS NULL),
		'subject', CASE WHEN NOT redacted THEN coalesce(r.subject, token_claims(r.token_id) ->> 'sub') END,
		'token_id', r.token_id, 'token_last_eight', nullif(r.token_hint, ''), 'merged', r.merged,
		'last_address', r.address, 'first_at', rfc3339(r.first_at), 'last_at', rfc3339(r.last_at),
		'pull_count', r.pulls, 'check_count', r.checks);
END $$;

-- A digest and all that it lists: images, also those that a cache has relayed or evicted, and blobs. {NULL} selects the
-- whole package, if there is no digest or there are too many.
CREATE OR REPLACE FUNCTION pull_digests(p_package_id bigint, p_algorithm smallint, p_digest bytea) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
	tree bigint[] := versions_below(ARRAY(SELECT m.id FROM manifest m WHERE m.package_id = p_package_id
		AND m.algorithm = p_algorithm AND m.digest = p_digest), 25000);
	absent text[] := ARRAY(SELECT digest_text(a.algorithm, a.digest) FROM manifest_absent a
		WHERE a.manifest_id = ANY (tree) LIMIT 25001);
	blobs text[];
BEGIN
	IF EXISTS (SELECT FROM pull_record r WHERE r.package_id = p_package_id AND r.blob) THEN
		blobs := ARRAY(SELECT digest_text(b.algorithm, b.digest) FROM manifest_blob b
			WHERE b.manifest_id = ANY (tree) LIMIT 25001);
	END IF;
	RETURN CASE WHEN tree IS NULL OR cardinality(absent || blobs) > 25000 THEN '{NULL}' ELSE ARRAY(
		SELECT unnest(absent || blobs || digest_text(p_algorithm, p_digest)) UNION
		SELECT digest_text(m.algorithm, m.digest) FROM manifest m WHERE m.id = ANY (tree)) END;
END $$;

-- Finds those of p_packages (NULL: of the site) that have a version or a record with a digest, in descending order
-- from p_at. It stops after 5,000 packages or 20 matches, and next_id is then the first one that it has not examined.
CREATE OR REPLACE FUNCTION pull_digest_packages(p_packages bigint[], p_algorithm smallint, p_digest bytea, p_at bigint,
	OUT matches bigint[], OUT next_id bigint) LANGUAGE plpgsql STABLE SET enable_seqscan = off SET jit = off AS $$
DECLARE
	high bigint := coalesce(p_at, 9223372036854775807);
	wanted text := digest_text(p_algorithm, p_digest);
	candidates bigint[] := CASE WHEN p_packages IS NULL
		THEN ARRAY(SELECT p.id FROM package p WHERE p.id <= high ORDER BY p.id DESC LIMIT 5001)
		ELSE ARRAY(SELECT q.id FROM unnest(p_packages) q (id) WHERE q.id <= high ORDER BY q.id DESC) END;
BEGIN
	matches := ARRAY(SELECT q.id FROM unnest(candidates[:5000]) q (id)
		WHERE (SELECT true FROM pull_record r WHERE r.package_id = q.id AND r.digest = wanted LIMIT 1)
		OR (SELECT true FROM manifest m WHERE m.package_id = q.id AND m.algorithm = p_algorithm
			AND m.digest = p_digest) ORDER BY q.id DESC);
	next_id := coalesce(matches[21], candidates[5001]);
	matches := matches[:20];
END $$;

-- The accounts that have a login, are redirected from it, or had it when they were deleted.
CREATE OR REPLACE FUNCTION accounts_ever_named(p_login text) RETURNS bigint[] LANGUAGE sql STABLE STRICT AS $$
	SELECT ARRAY(SELECT a.id FROM account a WHERE a.login = p_login AND a.deleted_at IS NULL
		UNION ALL SELECT a.id FROM account a WHERE a.login = p_login AND a.deleted_at IS NOT NULL
		UNION SELECT l.account_id FROM account_alias l WHERE l.login = p_login)
$$;

-- Opens a cursor on the records of p_packages (NULL: the whole site) below the position (p_at, p_below). It follows the
-- index that p_index names, and reads only the rows that the caller fetches. 'day' sorts, so it suits only a few rows.
CREATE OR REPLACE FUNCTION pull_records_scan(p_index text, p_packages bigint[], p_algorithm smallint, p_digest bytea,
	p_account bigint, p_hint text, p_day date, p_at bigint, p_below text[])
RETURNS refcursor LANGUAGE plpgsql STABLE
SET enable_bitmapscan = off SET enable_sort = off SET enable_incremental_sort = off SET jit = off AS $$
DECLARE
	scan refcursor;
BEGIN
	OPEN scan NO SCROLL FOR SELECT r.* FROM (
		SELECT coalesce(q.id, 0) AS low, coalesce(q.id, p_at, 9223372036854775807) AS high,
			coalesce(d.digest, '') AS digest, least(ARRAY[coalesce(d.digest, '~'), '~'] COLLATE "C",
				CASE coalesce(q.id, p_at) WHEN p_at THEN p_below END) AS below
		FROM unnest(coalesce(p_packages, '{NULL}')) q (id), unnest(CASE WHEN p_digest IS NULL THEN '{NULL}'
			ELSE pull_digests(q.id, p_algorithm, p_digest) END) d (digest)
		WHERE (q.id > p_at) IS NOT TRUE ORDER BY q.id DESC, d.digest COLLATE "C" DESC) p
	CROSS JOIN LATERAL (
		(SELECT * FROM pull_record r WHERE p_index = 'package' AND r.package_id = p.low AND r.digest >= p.digest
			AND (r.digest, r.client) < (p.below[1], p.below[2]) ORDER BY r.digest DESC, r.client DESC)
		UNION ALL
		(SELECT * FROM pull_record r WHERE p_index = 'site'
			AND (r.package_id, r.digest, r.client) < (p.high, p.below[1], p.below[2])
			ORDER BY r.package_id DESC, r.digest DESC, r.client DESC)
		UNION ALL
		(SELECT * FROM (SELECT * FROM pull_record r WHERE r.day >= p_day ORDER BY r.day OFFSET 0) r
			WHERE p_index = 'day' AND (r.package_id, r.digest, r.client) < (p.high, p.below[1], p.below[2])
			ORDER BY r.package_id DESC, r.digest DESC, r.client DESC)
		UNION ALL
		(SELECT * FROM pull_record r WHERE p_index = 'account' AND r.account_id = p_account
			AND r.account_id <> 0 AND r.package_id >= p.low
			AND (r.package_id, r.client) < (p.high, p.below[2]) ORDER BY r.package_id DESC, r.client DESC)
		UNION ALL
		(SELECT * FROM pull_record r WHERE p_index = 'token' AND r.token_hint = p_hint AND r.token_hint <> ''
			AND r.package_id >= p.low AND (r.package_id, r.client) < (p.high, p.below[2])
			ORDER BY r.package_id DESC, r.client DESC)) r;
	RETURN scan;
END $$;

-- The images that the indexes among these records list, for each account that has pulled the index.
CREATE OR REPLACE FUNCTION pulled_platforms(p_records pull_record[])
RETURNS TABLE (package_id bigint, account_id bigint, digest text) LANGUAGE plpgsql STABLE ROWS 10000 AS $$
BEGIN
	RETURN QUERY SELECT DISTINCT r.package_id, unnest(r.accounts), digest_text(c.algorithm, c.digest)
	FROM (SELECT l.package_id, l.digest, array_agg(DISTINCT l.account_id) AS accounts FROM unnest(p_records) l
		WHERE l.pulls > 0 AND l.digest <> '' AND NOT l.blob GROUP BY l.package_id, l.digest) r
	CROSS JOIN LATERAL (SELECT m.id FROM manifest m WHERE m.package_id = r.package_id
		AND m.algorithm = digest_algorithm(r.digest) AND m.digest = digest_bytes(r.digest) LIMIT 1) i
	CROSS JOIN LATERAL (SELECT k.algorithm, k.digest FROM manifest_child k WHERE k.manifest_id = i.id UNION ALL
		SELECT a.algorithm, a.digest FROM manifest_absent a WHERE a.manifest_id = i.id LIMIT 100) c;
END $$;

-- A page of records, or of their totals by account. It covers p_package_id, or else the packages, also deleted ones, of
-- p_namespace_id, of all accounts named p_owner, or of the site. p_name also matches former names. There is no row if
-- no owner or package matches. The page continues below the position (p_at, p_word), unless p_at is NULL.
--
-- A page examines at most 25,000 records, so it can be short. Filters and totals apply to redacted records, and neither
-- the choice of an index, the position nor `omitted` depends on a field that is hidden from p_viewer.
CREATE OR REPLACE FUNCTION pull_records_search(p_namespace_id bigint, p_package_id bigint, p_owner text, p_name text,
	p_algorithm smallint, p_digest bytea, p_login text, p_hint text, p_from timestamptz, p_to timestamptz,
	p_totals boolean, p_at bigint, p_word text, p_limit integer, p_viewer bigint, p_token bigint)
RETURNS TABLE (records json, totals json, since timestamptz, until timestamptz, gaps json, digest_unknown boolean,
	omitted json, _account_unknown boolean, _at bigint, _word text)
LANGUAGE plpgsql STABLE SET enable_bitmapscan = off SET timezone = 'UTC' AS $$
DECLARE
	most CONSTANT integer := 25000;
	owners bigint[] := CASE WHEN p_namespace_id IS NULL THEN accounts_ever_named(p_owner)
		ELSE ARRAY[p_namespace_id] END;
	accounts bigint[] := accounts_ever_named(p_login);
	packages bigint[];
	searched bigint[];
	by_digest_alone boolean := p_digest IS NOT NULL AND p_package_id IS NULL AND p_name IS NULL;
	page pull_record[] := '{}';
	scan refcursor;
	r pull_record;
	last pull_record;
	examined integer := 0;
	index_name text := CASE WHEN owners IS NULL AND p_digest IS NULL THEN 'site' ELSE 'package' END;
BEGIN
	IF p_package_id IS NOT NULL THEN
		packages := ARRAY[p_package_id];
	ELSIF p_name IS NOT NULL THEN
		packages := ARRAY(SELECT p.id FROM package p WHERE p.namespace_id = ANY (owners) AND p.name = p_name
			UNION SELECT p.id FROM audit e JOIN package p ON p.id = e.package_id
			WHERE e.action IN ('package.rename', 'package.transfer') AND e.namespace_id = ANY (owners)
			AND coalesce(e.detail ->> 'before', e.detail ->> 'name') = p_name
			AND p.namespace_id = coalesce(p_namespace_id, p.namespace_id));
	ELSIF owners IS NOT NULL THEN
		packages := ARRAY(SELECT p.id FROM package p WHERE p.namespace_id = ANY (owners));
	END IF;
	searched := packages;
	IF p_login IS NOT NULL THEN
		accounts := accounts || ARRAY(SELECT a.id FROM account a WHERE a.organization_id = ANY (accounts));
	END IF;
	_account_unknown := p_viewer IS NULL AND accounts = '{}';
	IF owners = '{}' OR p_name IS NOT NULL AND packages = '{}' THEN
		RETURN;
	ELSIF _account_unknown THEN
		RETURN NEXT;
		RETURN;
	ELSIF by_digest_alone THEN
		SELECT d.matches, d.next_id, '~.~' INTO searched, _at, _word
		FROM pull_digest_packages(packages, p_algorithm, p_digest, p_at) d;
	ELSIF p_digest IS NULL AND p_hint IS NOT NULL THEN
		index_name := 'token';
	ELSIF p_digest IS NULL AND cardinality(accounts) = 1 AND (p_viewer IS NULL OR (SELECT a.kind = :ACCOUNT_USER
			OR a.organization_id = p_namespace_id FROM account a WHERE a.id = accounts[1])) THEN
		index_name := 'account';
	ELSIF owners IS NULL AND (SELECT count(*) FROM (SELECT FROM pull_record l WHERE l.day >= p_from::date
			ORDER BY l.day LIMIT most) l) < most THEN
		index_name := 'day';
	END IF;
	scan := pull_records_scan(index_name, searched, p_algorithm, p_digest, accounts[1], p_hint, p_from::date, p_at,
		string_to_array(p_word, '.'));
	LOOP
		FETCH scan INTO r;
		EXIT WHEN NOT FOUND;
		IF p_viewer IS NOT NULL AND r.account_id <> 0 THEN
			r := pull_record_redact(r, p_namespace_id, p_viewer);
			CONTINUE WHEN index_name = 'token' AND r.token_hint IS NULL;
		END IF;
		IF examined = most OR cardinality(page) = p_limit AND NOT p_totals THEN
			_at := last.package_id;
			_word := last.digest || '.' || last.client;
			EXIT;
		ELSIF (accounts IS NULL OR r.account_id = ANY (accounts)) AND (p_hint IS NULL OR r.token_hint = p_hint)
			AND r.last_at >= p_from AND r.first_at <= p_to THEN
			page := page || r;
		END IF;
		examined := examined + 1;
		last := r;
	END LOOP;
	CLOSE scan;
	records := to_json(ARRAY(SELECT pull_record_json(l, p_namespace_id, p_viewer, p_token) FROM unnest(page) l
		WHERE NOT p_totals));
	totals := CASE WHEN p_totals THEN to_json(ARRAY(SELECT json_build_object(
			'account', pull_account_json(l.account_id), 'record_count', count(*),
			'pull_count', coalesce(sum(l.pulls) FILTER (WHERE c.digest IS NULL), 0),
			'check_count', coalesce(sum(l.checks) FILTER (WHERE c.digest IS NULL), 0),
			'first_at', rfc3339(min(l.first_at)), 'last_at', rfc3339(max(l.last_at)))
		FROM unnest(page) l LEFT JOIN pulled_platforms(page) c USING (package_id, account_id, digest)
		GROUP BY l.account_id ORDER BY l.account_id DESC)) END;
	-- Before the oldest of these packages was created, another one may have had the name.
	since := date_trunc('second', greatest((SELECT s.since FROM pull_state s), (SELECT min(p.created_at)
		FROM package p WHERE p.id = ANY (packages) AND (p_package_id IS NOT NULL OR p_name IS NOT NULL))));
	until := greatest(since, pull_records_until());
	gaps := pull_gaps(coalesce(packages, ARRAY(SELECT DISTINCT g.package_id FROM pull_gap g)));
	digest_unknown := p_digest IS NOT NULL AND (p_at IS NULL OR by_digest_alone) AND examined = 0
		AND NOT EXISTS (SELECT FROM manifest m WHERE m.package_id = ANY (searched) AND m.algorithm = p_algorithm
			AND m.digest = p_digest);
	omitted := to_json(array_remove(ARRAY[
		CASE WHEN p_hint IS NOT NULL THEN 'merged_tokens' END,
		CASE WHEN p_hint IS NOT NULL AND p_viewer IS NOT NULL THEN 'hidden_tokens' END,
		CASE WHEN p_login IS NOT NULL AND p_viewer IS NOT NULL THEN 'hidden_accounts' END,
		CASE WHEN p_package_id IS NULL AND EXISTS (SELECT FROM audit e WHERE e.action = 'package.transfer'
			AND e.namespace_id = ANY (owners) AND e.at >= (SELECT s.since FROM pull_state s)
			AND e.package_id <> ALL (packages) AND (p_name IS NULL OR e.detail ->> 'name' = p_name))
		THEN 'transferred_packages' END], NULL));
	RETURN NEXT;
END $$;
