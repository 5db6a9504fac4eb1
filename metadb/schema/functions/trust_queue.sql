-- The keeper's queue of versions to evaluate, and the events that fill it.
--
--   audit ──trust_read_audit()──▶ trust_due ──trust_step()──▶ version_trust, manifest.refused_from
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
	AND d.urgent >= p_urgent AND d.pushed >= p_pushed AND d.relatives >= p_relatives AND d.due_at <= now()
	LIMIT 1 FOR KEY SHARE SKIP LOCKED;
	IF NOT FOUND THEN
		INSERT INTO trust_due (package_id, manifest_id, account_id, urgent, pushed, relatives)
		SELECT p.id, p_manifest_id, p.namespace_id, p_urgent, p_pushed, p_relatives FROM package p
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

-- Follows every change to the policy of a package or, if p_package_id is NULL, of an account. The advisory lock
-- serializes this with the creation, renaming and transfer of the account's packages: see package_guard().
CREATE OR REPLACE FUNCTION policy_changed(p_account_id bigint, p_package_id bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	ids bigint[] := ARRAY[p_package_id];
BEGIN
	IF p_package_id IS NULL THEN
		PERFORM pg_advisory_xact_lock(1885430640, hashint8(p_account_id));
		ids := ARRAY(SELECT p.id FROM package p WHERE p.namespace_id = p_account_id AND p.deleted_at IS NULL);
	ELSE
		PERFORM pg_advisory_xact_lock_shared(1885430640, hashint8(p_account_id));
	END IF;
	WITH state AS MATERIALIZED (
		SELECT p.id, p.namespace_id, p.guarded AS was, EXISTS (SELECT FROM policies_for(p)) AS guarded
		FROM package p WHERE p.id = ANY (ids)),
	changed AS (
		UPDATE package p SET guarded = NOT p.guarded
		WHERE p.id = ANY (ARRAY(SELECT s.id FROM state s WHERE s.was <> s.guarded)))
	INSERT INTO trust_due (package_id, account_id) SELECT s.id, s.namespace_id FROM state s
		WHERE s.was OR s.guarded;
END $$;

-- Sets `guarded` when a package is created, renamed, transferred or restored.
CREATE OR REPLACE FUNCTION package_guard() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	PERFORM pg_advisory_xact_lock_shared(1885430640, hashint8(NEW.namespace_id));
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

-- Whether moving a package would take it out of its owner's policy, or under another set of its exceptions.
CREATE OR REPLACE FUNCTION package_escapes_policy(p_package package, p_namespace_id bigint, p_name text)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM policies_for(p_package) y WHERE y.scope = 'owner'
		AND (p_namespace_id <> p_package.namespace_id OR NOT policy_covers(y.document, p_name)
			OR EXISTS (SELECT FROM jsonb_array_elements(y.document -> 'exceptions') e
				WHERE policy_covers(e, p_name) AND NOT policy_covers(e, p_package.name))));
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
	DELETE FROM vulnerability_event WHERE package_id = NEW.id;
	PERFORM security_mark(s.package_id) FROM package_security s WHERE s.package_id = NEW.id;
	RETURN NULL;
END $$;

CREATE OR REPLACE FUNCTION account_trust_forget() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	DELETE FROM policy WHERE account_id = NEW.id;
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
		INSERT INTO version_origin SELECT o.* FROM (SELECT a AS event FROM audit a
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
-- that raises an error is queued again for later, so it cannot block the others.
CREATE OR REPLACE FUNCTION trust_process(p_due trust_due) RETURNS void LANGUAGE plpgsql AS $$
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
	EXCEPTION WHEN OTHERS THEN
		RAISE WARNING 'could not evaluate version %, retrying in 10 seconds: %', p_due.manifest_id, SQLERRM;
		delay := interval '10 seconds';
	END;
	IF delay IS NOT NULL THEN
		p_due.due_at := clock_timestamp() + delay;
		INSERT INTO trust_due SELECT p_due.*;
	END IF;
END $$;

-- Takes an account's oldest row from the queue, merged with its duplicates. All fields are NULL if there is none.
CREATE OR REPLACE FUNCTION trust_take(p_account_id bigint, p_urgent boolean) RETURNS trust_due LANGUAGE plpgsql
SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	due trust_due;
BEGIN
	SELECT * INTO due FROM trust_due d WHERE d.urgent = p_urgent AND d.account_id = p_account_id
		AND d.due_at <= now()
	ORDER BY d.due_at LIMIT 1 FOR UPDATE SKIP LOCKED;
	IF FOUND THEN
		WITH taken AS (DELETE FROM trust_due d WHERE d.ctid = ANY (ARRAY(SELECT l.ctid FROM trust_due l
			WHERE l.package_id = due.package_id AND l.manifest_id = due.manifest_id FOR UPDATE SKIP LOCKED))
			RETURNING d.*)
		SELECT min(t.after), bool_or(t.urgent), bool_or(t.pushed), bool_or(t.relatives)
		INTO due.after, due.urgent, due.pushed, due.relatives FROM taken t;
	END IF;
	RETURN due;
END $$;

-- Runs one account's turn: at most 50 versions, for about 100 ms. Each version is a subtransaction, and more than 64 of
-- those would slow down the snapshots of other sessions.
CREATE OR REPLACE FUNCTION trust_turn(p_account_id bigint, p_urgent boolean) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	deadline timestamptz := clock_timestamp() + interval '100 milliseconds';
	due trust_due;
	version trust_due;
	packages bigint[];
BEGIN
	FOR n IN 1 .. 50 LOOP
		IF due.manifest_id IS DISTINCT FROM 0 THEN
			due := trust_take(p_account_id, p_urgent);
			EXIT WHEN due.package_id IS NULL;
			packages := packages || due.package_id;
		END IF;
		version := due;
		IF (SELECT p.deleted_at IS NOT NULL FROM package p WHERE p.id = due.package_id) THEN
			version.manifest_id := NULL;	-- a restore queues the package again
		ELSIF due.manifest_id = 0 THEN
			version.manifest_id := (SELECT m.id FROM manifest m
				WHERE m.package_id = ANY (ARRAY[due.package_id])
				AND m.id > due.after AND m.deleted_at IS NULL ORDER BY m.package_id, m.id LIMIT 1);
			version.after := 0;
			due.after := version.manifest_id;
		END IF;
		IF version.manifest_id IS NULL THEN
			due := NULL;
		ELSE
			PERFORM trust_process(version);
		END IF;
		EXIT WHEN clock_timestamp() > deadline;
	END LOOP;
	IF due.manifest_id = 0 THEN	-- the rest of the package waits behind the account's other rows
		INSERT INTO trust_due (package_id, after, account_id) VALUES (due.package_id, due.after,
			due.account_id);
	END IF;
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

-- Whether trust_step() may have work.
CREATE OR REPLACE FUNCTION trust_pending() RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM trust_due) OR NOT EXISTS (SELECT FROM trust_place p
		WHERE p.done = p.upto AND p.upto >= coalesce((SELECT max(a.id) FROM audit a), 0));
END $$;

-- Runs one short transaction of the keeper's work: reads the audit log and gives one account a turn. Urgent rows come
-- first, unless p_background is true. Returns true if more work may be waiting. Only one keeper works at a time.
CREATE OR REPLACE FUNCTION trust_step(p_background boolean) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	place trust_place;
	more boolean;
	urgent bigint;
	background bigint;
BEGIN
	IF NOT trust_pending() OR NOT adopted() THEN
		RETURN false;
	END IF;
	SELECT * INTO place FROM trust_place FOR UPDATE SKIP LOCKED;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	more := trust_read_audit(1000);
	urgent := trust_next_account(true, place.urgent_account);
	background := trust_next_account(false, place.background_account);
	IF background IS NOT NULL AND (p_background OR urgent IS NULL) THEN
		PERFORM trust_turn(background, false);
		UPDATE trust_place SET background_account = background WHERE background_account <> background;
	ELSIF urgent IS NOT NULL THEN
		PERFORM trust_turn(urgent, true);
		UPDATE trust_place SET urgent_account = urgent WHERE urgent_account <> urgent;
	END IF;
	RETURN more OR coalesce(urgent, background) IS NOT NULL;
END $$;
