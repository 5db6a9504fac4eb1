-- The keeper's queue of versions to evaluate, and the events that fill it.
--
--   audit ──trust_read_audit()──▶ trust_due ──trust_run_turn()──▶ version_trust, manifest.refused_from
--
-- trust_due has no unique key, so queueing never waits for the keeper or for another transaction. A transaction that
-- relies on an existing row locks it, which keeps the keeper from taking the row before the new facts are committed.
--
-- Without a policy or a scanner, the keeper records origins and nothing else.

CREATE OR REPLACE FUNCTION trust_enqueue(p_package_id bigint, p_manifest_id bigint, p_urgent boolean, p_pushed boolean,
	p_relatives boolean)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM FROM trust_due d WHERE d.package_id = p_package_id AND d.manifest_id = p_manifest_id AND d.after = 0
	AND d.before = 9223372036854775807 AND NOT d.policy_only
	AND d.urgent >= p_urgent AND d.pushed >= p_pushed AND d.relatives >= p_relatives AND d.due_at <= now()
	LIMIT 1 FOR KEY SHARE SKIP LOCKED;
	IF NOT FOUND THEN
		INSERT INTO trust_due (package_id, manifest_id, account_id, urgent, pushed, relatives, stage)
		SELECT p.id, p_manifest_id, p.namespace_id, p_urgent, p_pushed, p_relatives,
			CASE p_manifest_id WHEN 0 THEN 3 ELSE 1 END FROM package p
		WHERE p.id = p_package_id;
	END IF;
END $$;

-- Queues a version with the versions that it lists and the indexes that list it. 0 queues the whole package, as
-- background work.
CREATE OR REPLACE FUNCTION trust_mark(p_package_id bigint, p_manifest_id bigint DEFAULT 0)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM trust_enqueue(p_package_id, p_manifest_id, p_manifest_id <> 0, false, p_manifest_id <> 0);
END $$;

-- Queues a version as background work, for changes that affect many versions at once.
CREATE OR REPLACE FUNCTION trust_mark_later(p_package_id bigint, p_manifest_id bigint)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM trust_enqueue(p_package_id, p_manifest_id, false, false, true);
END $$;

-- Queues the packages of an account; NULL: of all accounts. The keeper merges duplicate rows.
CREATE OR REPLACE FUNCTION trust_mark_account(p_account_id bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO trust_due (package_id, account_id) SELECT p.id, p.namespace_id FROM package p
	WHERE p.namespace_id BETWEEN coalesce(p_account_id, 0) AND coalesce(p_account_id, 9223372036854775807)
	AND p.deleted_at IS NULL AND p.published_at IS NOT NULL;
END $$;

-- Whether changes to a package's versions must be evaluated. Results outlive the last scanner, and stay up to date.
CREATE OR REPLACE FUNCTION trust_applies(p_package_id bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT p.guarded FROM package p WHERE p.id = p_package_id) OR EXISTS (SELECT FROM scanner)
		OR EXISTS (SELECT FROM version_scan)
		OR EXISTS (SELECT FROM version_attachment a WHERE a.package_id = p_package_id);
END $$;

-- Updates `guarded`, and queues the packages that have or had a policy.
CREATE OR REPLACE FUNCTION policy_mark_packages(ids bigint[]) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	WITH state AS MATERIALIZED (
		SELECT p.id, p.namespace_id, p.guarded AS was, EXISTS (SELECT FROM policies_for(p)) AS guarded
		FROM package p WHERE p.id = ANY (ids)),
	changed AS (
		UPDATE package p SET guarded = NOT p.guarded
		WHERE p.id = ANY (ARRAY(SELECT s.id FROM state s WHERE s.was <> s.guarded)))
	INSERT INTO trust_due (package_id, account_id, stage, policy_only)
	SELECT s.id, s.namespace_id, CASE WHEN s.guarded THEN 0 ELSE 3 END, s.guarded FROM state s
		WHERE s.was OR s.guarded;
END $$;

-- Does that for the next 500 packages of an account, starting with after = ''. Returns NULL at the end. The advisory
-- lock serializes this with the creation, renaming and transfer of the account's packages: see package_guard().
CREATE OR REPLACE FUNCTION policy_mark_step(p_account_id bigint, INOUT after text) LANGUAGE plpgsql
SET enable_sort = off AS $$
DECLARE
	ids bigint[];
BEGIN
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_POLICY, hashint8(p_account_id));
	SELECT array_agg(p.id), max(p.name) INTO ids, after FROM (SELECT l.id, l.name FROM package l
		WHERE l.namespace_id = p_account_id AND l.name > after AND l.deleted_at IS NULL
		ORDER BY l.name LIMIT 500) p;
	PERFORM policy_mark_packages(ids);
END $$;

-- Follows every change to the policy of a package or, if p_package_id is NULL, of an account. A transaction that sets
-- packhouse.policy_steps to 'offered' must run the steps itself if the setting changes to 'due'.
CREATE OR REPLACE FUNCTION policy_changed(p_account_id bigint, p_package_id bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	after text := '';
BEGIN
	IF p_package_id IS NOT NULL THEN
		PERFORM pg_advisory_xact_lock_shared(:LOCK_CLASS_POLICY, hashint8(p_account_id));
		PERFORM policy_mark_packages(ARRAY[p_package_id]);
	ELSIF current_setting('packhouse.policy_steps', true) = 'offered' THEN
		PERFORM set_config('packhouse.policy_steps', 'due', true);
	ELSE
		WHILE after IS NOT NULL LOOP
			after := policy_mark_step(p_account_id, after);
		END LOOP;
	END IF;
END $$;

-- Sets `guarded` when a package is created, renamed, transferred or restored.
CREATE OR REPLACE FUNCTION package_guard() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	PERFORM pg_advisory_xact_lock_shared(:LOCK_CLASS_POLICY, hashint8(NEW.namespace_id));
	NEW.guarded := EXISTS (SELECT FROM policies_for(NEW));
	RETURN NEW;
END $$;

-- Queues a package whose owner, name or link has changed, or that was restored. Until the keeper arrives, pulls
-- evaluate its versions themselves. That covers the newest 20,000, which bounds the statement.
CREATE OR REPLACE FUNCTION package_trust_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	IF NEW.guarded THEN
		UPDATE manifest m SET refused_from = now() WHERE m.id = ANY (ARRAY(SELECT l.id FROM manifest l
			WHERE l.id = ANY (ARRAY(SELECT v.id FROM manifest v WHERE v.package_id = ANY (ARRAY[NEW.id])
				AND v.deleted_at IS NULL ORDER BY v.package_id DESC, v.id DESC LIMIT 20000))
			AND coalesce(l.refused_from > now(), true) FOR NO KEY UPDATE SKIP LOCKED));
	END IF;
	IF OLD.guarded OR NEW.guarded OR (OLD.deleted_at IS NOT NULL OR OLD.namespace_id <> NEW.namespace_id)
	   AND trust_applies(NEW.id) THEN
		PERFORM trust_mark(NEW.id);
	END IF;
	RETURN NULL;
END $$;

-- Whether moving a package would take it out of an owner's policy, or under another set of its exceptions.
CREATE OR REPLACE FUNCTION policy_escaped(p_document jsonb, p_name text, p_new_owner boolean, p_new_name text)
RETURNS boolean LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	RETURN p_document IS NOT NULL AND policy_covers(p_document, p_name)
		AND (p_new_owner OR NOT policy_covers(p_document, p_new_name)
			OR EXISTS (SELECT FROM jsonb_array_elements(p_document -> 'exceptions') e
				WHERE policy_covers(e, p_new_name) AND NOT policy_covers(e, p_name)));
END $$;

CREATE OR REPLACE FUNCTION package_escapes_policy(p_package package, p_namespace_id bigint, p_name text)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN policy_escaped((policy_in_scope(p_package, 'owner')).document, p_package.name,
		p_namespace_id <> p_package.namespace_id, p_name);
END $$;

-- Queues a version that is deleted or restored. A restored one is checked at every pull until the keeper arrives.
CREATE OR REPLACE FUNCTION version_trust_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	IF NEW.deleted_at IS NULL THEN
		NEW.refused_from := CASE WHEN (SELECT p.guarded FROM package p WHERE p.id = NEW.package_id)
			THEN now() END;
		PERFORM holds_restart(OLD) WHERE NEW.refused_from IS NOT NULL;
	END IF;
	IF trust_applies(NEW.package_id) OR EXISTS (SELECT FROM version_trust t WHERE t.manifest_id = NEW.id) THEN
		PERFORM trust_mark(NEW.package_id, NEW.id);
		-- A purge may remove the version, and with it these relations, before the keeper arrives.
		PERFORM attachment_mark_subject(a.package_id, a.subject) FROM version_attachment a
		WHERE a.manifest_id = NEW.id;
		IF NEW.kind = :MANIFEST_INDEX THEN
			PERFORM trust_mark(NEW.package_id, c.id) FROM index_entries(ARRAY[NEW.id], 100) AS c(id);
		END IF;
	END IF;
	RETURN NEW;
END $$;

-- Deletes the rows of purged versions.
CREATE OR REPLACE FUNCTION trust_forget() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
DECLARE
	ids bigint[] := ARRAY(SELECT g.id FROM gone g WHERE g.size > 0);	-- children_absent() deletes empty rows
BEGIN
	IF ids <> '{}' THEN
		DELETE FROM scan_job WHERE manifest_id = ANY (ids);
		DELETE FROM version_scan WHERE manifest_id = ANY (ids);
		DELETE FROM version_attachment WHERE manifest_id = ANY (ids);
		DELETE FROM version_inspection WHERE manifest_id = ANY (ids);
		DELETE FROM version_origin WHERE manifest_id = ANY (ids);
		DELETE FROM version_trust WHERE manifest_id = ANY (ids);
		DELETE FROM vulnerability_notice WHERE manifest_id = ANY (ids);
	END IF;
	RETURN NULL;
END $$;

-- Deletes the policy of a package that can no longer be restored.
CREATE OR REPLACE FUNCTION package_trust_forget() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	DELETE FROM policy WHERE package_id = NEW.id;
	PERFORM orphan_blocks_forget(NEW.namespace_id);
	DELETE FROM vulnerability_event WHERE package_id = NEW.id;
	PERFORM security_mark(s.package_id) FROM package_security s WHERE s.package_id = NEW.id;
	RETURN NULL;
END $$;

CREATE OR REPLACE FUNCTION account_trust_forget() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	DELETE FROM policy WHERE account_id = NEW.id;
	PERFORM orphan_blocks_forget(NEW.id);
	DELETE FROM vex_document WHERE signer_id = ANY (ARRAY(SELECT id FROM signer WHERE account_id = NEW.id));
	DELETE FROM signer WHERE account_id = NEW.id;
	RETURN NULL;
END $$;

-- Reads up to p_most more audit events, as far as the log is complete: records origins, and queues
-- versions that were pushed, tagged, untagged or restored. Returns true if more can be read now. The caller must have
-- locked trust_place.
CREATE OR REPLACE FUNCTION trust_read_audit(p_most integer) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	place trust_place := (SELECT p FROM trust_place p);
	batch record := audit_cursor_next(place.done, 0, p_most, place.upto, place.writers);
	job_tokens bigint[];
	packages bigint[];
BEGIN
	UPDATE trust_place SET done = coalesce(batch.last, done), upto = batch.upto, writers = batch.writers
	WHERE batch.last IS NOT NULL OR upto < batch.upto;
	IF batch.last IS NULL THEN
		RETURN false;
	END IF;
	SELECT array_agg(DISTINCT a.token_id), array_agg(DISTINCT a.package_id) INTO job_tokens, packages FROM audit a
	WHERE a.id > place.done AND a.id <= batch.last AND a.package_id + 0 IS NOT NULL;
	job_tokens := ARRAY(SELECT t FROM unnest(job_tokens) t WHERE token_claims(t) IS NOT NULL);
	packages := ARRAY(SELECT p FROM unnest(packages) p WHERE trust_applies(p));
	IF job_tokens <> '{}' THEN
		INSERT INTO version_origin (manifest_id, repository_id, issuer, claims)
		SELECT o.manifest_id, o.repository_id, o.issuer, o.claims FROM (SELECT a AS event FROM audit a
			WHERE a.id > place.done AND a.id <= batch.last AND a.action = 'manifest.push'
			AND a.token_id = ANY (job_tokens) OFFSET 0) e
		CROSS JOIN LATERAL push_origin(e.event) o
		WHERE (SELECT true FROM manifest m WHERE m.id = o.manifest_id FOR KEY SHARE)
		ON CONFLICT DO NOTHING;
	END IF;
	-- Old events appear when the log is read for the first time. They are background work.
	IF packages <> '{}' THEN
		PERFORM trust_enqueue(e.package_id, e.version, e.recent, e.recent, true) FROM (
			SELECT a.package_id, event_version(a) AS version, a.at > now() - interval '1 day' AS recent
				FROM audit a
			WHERE a.id > place.done AND a.id <= batch.last AND a.package_id + 0 = ANY (packages)
			AND a.action IN ('manifest.push', 'manifest.restore', 'tag.delete') ORDER BY a.id OFFSET 0) e
		WHERE e.version IS NOT NULL;
	END IF;
	RETURN batch.last < batch.upto;
END $$;

-- Processes one version: queues its scan, records its attachments and stores its verdict. A version that is locked or
-- that raises an error or times out is queued again for later, so it cannot block the others.
CREATE OR REPLACE FUNCTION trust_evaluate(p_due trust_due, OUT error text) LANGUAGE plpgsql AS $$
DECLARE
	m manifest;
	class text;
	subject text;
	delay interval;
BEGIN
	BEGIN
		PERFORM attachment_notice(p_due.manifest_id);
		SELECT * INTO m FROM manifest l WHERE l.id = p_due.manifest_id;
		IF m.id IS NOT NULL AND m.deleted_at IS NULL THEN
			class := manifest_class(m);
			IF class = 'image' THEN	-- an inspection may have exposed it
				DELETE FROM version_attachment a WHERE a.manifest_id = m.id
				RETURNING a.subject INTO subject;
				IF FOUND THEN
					PERFORM attachment_mark_subject(m.package_id, subject);
				END IF;
			END IF;
			IF class IN ('image', 'index') AND NOT scan_reject(m) THEN
				PERFORM scan_enqueue(m.id, p_due.pushed) WHERE class = 'image';
			END IF;
			IF m.refused_from IS NOT NULL OR trust_applies(m.package_id)
			   OR EXISTS (SELECT FROM version_trust t WHERE t.manifest_id = m.id) THEN
				delay := CASE WHEN NOT verdict_store(m, class) THEN interval '0.5 seconds' END;
			END IF;
			-- Findings can change while the counts stay the same.
			IF (SELECT t.counts[1] + t.counts[2] > 0 FROM version_trust t WHERE t.manifest_id = m.id) THEN
				PERFORM vulnerability_event_notice(m.id);
			END IF;
		END IF;
		IF p_due.relatives THEN
			PERFORM trust_enqueue(m.package_id, r.id, p_due.urgent, false, false)
			FROM unnest(versions_above(CASE WHEN m.kind = :MANIFEST_INDEX
				THEN coalesce(versions_below(ARRAY[m.id], 1000), '{0}')
				ELSE ARRAY[m.id] END)) AS r(id) WHERE r.id <> m.id;
		END IF;
	EXCEPTION WHEN OTHERS OR query_canceled THEN
		error := format('could not evaluate version %s: %s', p_due.manifest_id, SQLERRM);
		delay := greatest(interval '10 seconds', 20 * (clock_timestamp() - statement_timestamp()));
	END;
	IF delay IS NOT NULL THEN
		p_due.due_at := clock_timestamp() + delay;
		INSERT INTO trust_due SELECT p_due.*;
	END IF;
END $$;

-- Takes an account's first row from the queue, merged with its duplicates. All fields are NULL if there is none.
-- One keeper at a time works on a package, so that an older verdict cannot replace a newer one.
CREATE OR REPLACE FUNCTION trust_take(p_account_id bigint, p_urgent boolean) RETURNS trust_due LANGUAGE plpgsql
SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	due trust_due;
BEGIN
	SELECT (q.d).* INTO due FROM (SELECT d, d.ctid FROM trust_due d WHERE d.urgent = p_urgent
		AND d.account_id = p_account_id AND d.due_at <= now() ORDER BY d.stage, d.due_at LIMIT 1000) q
	WHERE (SELECT true FROM trust_due l WHERE l.ctid = q.ctid
		AND pg_try_advisory_xact_lock(:LOCK_CLASS_VERDICTS, hashint8(l.package_id))
		FOR UPDATE SKIP LOCKED) LIMIT 1;
	IF FOUND THEN
		WITH taken AS (DELETE FROM trust_due d WHERE d.ctid = ANY (ARRAY(SELECT l.ctid FROM trust_due l
			WHERE l.package_id = due.package_id AND l.manifest_id = due.manifest_id FOR UPDATE SKIP LOCKED))
			RETURNING d.*)
		SELECT min(t.after), bool_or(t.urgent), bool_or(t.pushed), bool_or(t.relatives), min(t.stage),
			max(t.before), bool_and(t.policy_only)
		INTO due.after, due.urgent, due.pushed, due.relatives, due.stage, due.before, due.policy_only
		FROM taken t;
	END IF;
	RETURN due;
END $$;

-- The next 200 versions of a queued package, newest first, and whether its stage evaluates them. After a policy change,
-- all of an account's packages finish a stage before the next one begins. Other changes have only the last stage.
--
--   0  running images                                         2  other tagged or recently pulled versions
--   1  `latest`, and the five newest tags and versions        3  all others
CREATE OR REPLACE FUNCTION trust_stage_versions(p_due trust_due) RETURNS TABLE (id bigint, wanted boolean)
LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	ids bigint[];
BEGIN
	IF p_due.stage = 0 THEN
		ids := ARRAY(SELECT m.id FROM (SELECT DISTINCT l.algorithm, l.digest FROM retention_hold l
				WHERE l.package_id = p_due.package_id AND (l.until > now()) IS TRUE LIMIT 1000) h
			CROSS JOIN LATERAL (SELECT l.id FROM manifest l WHERE l.package_id = p_due.package_id
				AND l.algorithm = h.algorithm AND l.digest = h.digest LIMIT 1) m);
	ELSE
		ids := ARRAY(SELECT m.id FROM manifest m WHERE m.package_id = ANY (ARRAY[p_due.package_id])
			AND m.id < CASE p_due.stage WHEN 1 THEN 9223372036854775807 ELSE p_due.before END
			AND m.id > p_due.after AND m.deleted_at IS NULL
			ORDER BY m.package_id DESC, m.id DESC LIMIT CASE p_due.stage WHEN 1 THEN 5 ELSE 200 END);
	END IF;
	IF p_due.stage = 1 THEN
		ids := ids || ARRAY((SELECT t.manifest_id FROM tag t WHERE t.package_id = p_due.package_id
				AND NOT t.aside ORDER BY t.updated_at DESC LIMIT 5) UNION ALL
			SELECT t.manifest_id FROM tag t WHERE t.package_id = p_due.package_id AND t.name = 'latest');
	END IF;
	ids := coalesce(CASE WHEN p_due.stage < 2 THEN versions_below(ids, 5000) END, ids);
	RETURN QUERY SELECT q.id, (p_due.stage = 3 AND NOT p_due.policy_only
			OR (SELECT t.stamp = (SELECT nullif(policy_stamp_of(p_due.package_id), 0)) FROM version_trust t
				WHERE t.manifest_id = q.id) IS NOT TRUE)
		AND (p_due.stage <> 2 OR (SELECT true FROM tag t WHERE t.manifest_id = q.id AND NOT t.aside LIMIT 1)
			OR (SELECT d.last_at > now() - in_use_period() FROM download_version d
				WHERE d.manifest_id = q.id))
	FROM (SELECT DISTINCT u.id FROM unnest(ids) u(id) WHERE u.id < p_due.before ORDER BY 1 DESC LIMIT 200) q;
END $$;

-- Runs one account's turn: at most 50 versions, for about 100 ms. Each version is a subtransaction, and more than 64 of
-- those would slow down the snapshots of other sessions.
CREATE OR REPLACE FUNCTION trust_run_turn(p_account_id bigint, p_urgent boolean, OUT worked boolean, OUT error text)
LANGUAGE plpgsql AS $$
DECLARE
	deadline timestamptz := clock_timestamp() + interval '100 milliseconds';
	budget integer := 50;
	due trust_due;
	version trust_due;
	wanted boolean;
	seen integer;
	packages bigint[];
BEGIN
	FOR n IN 1 .. 50 LOOP
		EXIT WHEN n > 1 AND (budget = 0 OR clock_timestamp() > deadline);
		due := trust_take(p_account_id, p_urgent);
		EXIT WHEN due.package_id IS NULL;
		packages := packages || due.package_id;
		-- A restore queues the package again.
		CONTINUE WHEN (SELECT p.deleted_at IS NOT NULL FROM package p WHERE p.id = due.package_id);
		IF due.manifest_id <> 0 THEN
			error := coalesce(trust_evaluate(due), error);
			budget := budget - 1;
			CONTINUE;
		END IF;
		version := due;
		seen := 0;
		FOR version.manifest_id, wanted IN SELECT * FROM trust_stage_versions(due) LOOP
			due.before := version.manifest_id;
			seen := seen + 1;
			CONTINUE WHEN wanted IS NOT TRUE;
			error := coalesce(trust_evaluate(version), error);
			budget := budget - 1;
			IF budget = 0 OR clock_timestamp() > deadline THEN
				seen := NULL;
				EXIT;
			END IF;
		END LOOP;
		IF seen < 200 THEN
			due.stage := due.stage + 1;
			due.before := 9223372036854775807;
		END IF;
		-- The rest of the package waits behind the other rows of its stage.
		due.due_at := now();
		due.urgent := false;
		INSERT INTO trust_due SELECT due.* WHERE due.stage <= 3;
	END LOOP;
	worked := packages IS NOT NULL;
	-- During a backlog, a package is summarized once, after its last version.
	PERFORM security_mark(q.id) FROM (SELECT DISTINCT unnest(packages)) AS q(id)
	WHERE NOT EXISTS (SELECT FROM trust_due d WHERE d.package_id = q.id AND d.due_at <= now() OFFSET 0);
END $$;

-- The account after p_last, in a circle, that has rows due; NULL if none has.
CREATE OR REPLACE FUNCTION trust_next_account(p_urgent boolean, p_last bigint) RETURNS bigint LANGUAGE plpgsql STABLE
SET enable_sort = off SET enable_bitmapscan = off AS $$
BEGIN
	RETURN coalesce(
		(SELECT d.account_id FROM trust_due d WHERE d.urgent = p_urgent AND d.account_id > p_last
			AND d.due_at <= now()
			ORDER BY d.account_id LIMIT 1),
		(SELECT d.account_id FROM trust_due d WHERE d.urgent = p_urgent AND d.due_at <= now()
			ORDER BY d.account_id LIMIT 1));
END $$;

-- Whether trust_next_turn() may have work.
CREATE OR REPLACE FUNCTION trust_pending() RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM trust_due) OR NOT EXISTS (SELECT FROM trust_place p
		WHERE p.done = p.upto AND p.upto >= coalesce((SELECT max(a.id) FROM audit a), 0));
END $$;

-- Reads the audit log, and selects the account for trust_run_turn(), if any. Urgent rows come first, unless
-- p_background is true. `more`: the log has further events. The keeper commits before the turn, so that turns run in
-- parallel, and a failed one is followed by the next account's.
CREATE OR REPLACE FUNCTION trust_next_turn(p_background boolean, OUT account_id bigint, OUT urgent boolean,
	OUT more boolean)
LANGUAGE plpgsql AS $$
DECLARE
	locked boolean;
	background bigint;
BEGIN
	more := false;
	IF NOT trust_pending() OR NOT adopted() THEN
		RETURN;
	END IF;
	locked := EXISTS (SELECT FROM trust_place FOR UPDATE SKIP LOCKED);
	IF locked THEN
		more := trust_read_audit(1000);
	END IF;
	SELECT trust_next_account(true, p.urgent_account), trust_next_account(false, p.background_account)
	INTO account_id, background FROM trust_place p;
	urgent := background IS NULL OR NOT p_background AND account_id IS NOT NULL;
	IF urgent THEN
		UPDATE trust_place SET urgent_account = account_id WHERE locked AND urgent_account <> account_id;
	ELSE
		account_id := background;
		UPDATE trust_place SET background_account = background
		WHERE locked AND background_account <> background;
	END IF;
END $$;
