-- An owner's runs of the retention rules: requesting, recording and undoing them.
--
-- A scheduled run is the owner's share of one round (retention_place). A requested run has a position of its own, so
-- that it need not wait for a round. Both apply the owner's rules and those of its packages.

CREATE OR REPLACE FUNCTION retention_round_id(p_began timestamptz) RETURNS text LANGUAGE sql STABLE AS $$
	SELECT 'cleanup-' || to_char(p_began AT TIME ZONE 'UTC', 'YYYYMMDD-HH24MISS')
$$;

-- The run that an automatic deletion in this account belongs to now. A requested run takes precedence.
CREATE OR REPLACE FUNCTION retention_run_id(p_account bigint) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN coalesce((SELECT r.id FROM retention_run r WHERE r.account_id = p_account AND r.after_name IS NOT NULL),
		(SELECT retention_round_id(p.began_at) FROM retention_place p));
END $$;

-- Has the owner, or one of its packages, any rules? p_package restricts this to the rules for one package.
CREATE OR REPLACE FUNCTION retention_has_rules(p_account bigint, p_package bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF EXISTS (SELECT FROM account_retention r WHERE r.account_id = p_account AND r.more -> 'rules' <> '[]') THEN
		RETURN true;
	ELSIF p_package IS NOT NULL THEN
		RETURN EXISTS (SELECT FROM package_retention r WHERE r.package_id = p_package
			AND r.more -> 'rules' <> '[]');
	END IF;
	RETURN EXISTS (SELECT FROM package_retention r JOIN package p ON p.id = r.package_id
		WHERE p.namespace_id = p_account AND r.more -> 'rules' <> '[]' AND p.deleted_at IS NULL);
END $$;

-- When rules may delete an image again that is restored now. NULL if no rules apply to the package.
CREATE OR REPLACE FUNCTION retention_exempt_until(p_package bigint) RETURNS timestamptz LANGUAGE sql STABLE AS $$
	SELECT restore_exemption_end() FROM package p
	WHERE p.id = p_package AND retention_has_rules(p.namespace_id, p.id)
$$;

-- Records a scheduled run, unless it exists. It replaces earlier ones that deleted nothing.
CREATE OR REPLACE FUNCTION retention_run_open(p_account bigint, p_run text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO retention_run (account_id, id) SELECT p_account, p_run WHERE p_run IS NOT NULL
	ON CONFLICT DO NOTHING;
	IF FOUND THEN
		DELETE FROM retention_run r WHERE r.account_id = p_account AND r.id <> p_run AND r.images = 0
		AND r.requested_by IS NULL;
	END IF;
END $$;

-- Adds an image to its run, in the transaction in which a rule deletes it.
CREATE OR REPLACE FUNCTION retention_run_add(p_image bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	m record;
	is_first boolean;
BEGIN
	SELECT p.namespace_id, l.package_id, l.deletion_run AS run, l.deletion_rule AS rule, l.deleted_tags AS tags,
		digest_text(l.algorithm, l.digest) AS digest
	INTO m FROM manifest l JOIN package p ON p.id = l.package_id WHERE l.id = p_image;
	IF m.run IS NULL OR m.rule IS NULL THEN
		RETURN;
	END IF;
	PERFORM retention_run_open(m.namespace_id, m.run);
	is_first := NOT EXISTS (SELECT FROM retention_run_image i
		WHERE (i.account_id, i.run, i.package_id) = (m.namespace_id, m.run, m.package_id));
	INSERT INTO retention_run_image (account_id, run, package_id, manifest_id, digest, tags, rule)
	VALUES (m.namespace_id, m.run, m.package_id, p_image, m.digest, m.tags[1:20], m.rule) ON CONFLICT DO NOTHING;
	IF FOUND THEN
		UPDATE retention_run r SET images = r.images + 1, packages = r.packages + is_first::integer
		WHERE r.account_id = m.namespace_id AND r.id = m.run;
	END IF;
END $$;

-- Removes versions from their runs. Every restore calls this, so a run lists exactly what is left to undo.
CREATE OR REPLACE FUNCTION retention_runs_note_restore(p_package bigint, p_versions bigint[])
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	owner bigint := (SELECT p.namespace_id FROM package p WHERE p.id = p_package);
	m record;
BEGIN
	FOR m IN SELECT l.id, l.deletion_run AS run FROM manifest l
		WHERE l.id = ANY (p_versions) AND l.deletion_rule IS NOT NULL ORDER BY 2
	LOOP
		DELETE FROM retention_run_image i
		WHERE (i.account_id, i.run, i.package_id, i.manifest_id) = (owner, m.run, p_package, m.id);
		IF FOUND THEN
			UPDATE retention_run r SET restored = r.restored + 1
			WHERE r.account_id = owner AND r.id = m.run;
		END IF;
	END LOOP;
END $$;

CREATE OR REPLACE FUNCTION retention_run_failed(p_package bigint) RETURNS void LANGUAGE sql AS $$
	UPDATE retention_run r SET failures = r.failures + 1 FROM package p
	WHERE p.id = p_package AND r.account_id = p.namespace_id AND r.id = retention_run_id(p.namespace_id)
$$;

-- Requests a run. One that is under way starts again from the first package, because the rules may have changed.
-- refusal: no_rules or paused.
CREATE OR REPLACE FUNCTION retention_run_request(p_who actor, p_account bigint, OUT refusal text, OUT run text)
LANGUAGE plpgsql AS $$
BEGIN
	refusal := CASE WHEN NOT retention_has_rules(p_account, NULL) THEN 'no_rules'
		WHEN deletion_paused() THEN 'paused' END;
	IF refusal IS NOT NULL THEN
		RETURN;
	END IF;
	INSERT INTO retention_run AS r (account_id, id, requested_by, after_name)
	VALUES (p_account, retention_round_id(now()) || to_char(now(), '-US'), p_who.account_id, '')
	ON CONFLICT (account_id) WHERE after_name IS NOT NULL DO UPDATE SET after_name = '' RETURNING r.id INTO run;
	PERFORM record(p_who, CASE a.kind WHEN :ACCOUNT_USER THEN 'user.retention_request'
		ELSE 'org.retention_request' END, p_account, NULL, jsonb_build_object('run', run))
	FROM account a WHERE a.id = p_account;
END $$;

-- The next package of the requested run that has waited longest, or NULL. Runs that had a turn after p_before wait.
-- A run ends when its keeper asks for the package after the last.
CREATE OR REPLACE FUNCTION retention_next_requested(p_keeper bigint, p_before timestamptz)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	r retention_run;
	next record;
BEGIN
	SELECT * INTO r FROM retention_run l WHERE l.after_name IS NOT NULL AND l.seen_at <= p_before
	AND (l.keeper = p_keeper OR l.seen_at < now() - interval '10 minutes')
	ORDER BY l.seen_at LIMIT 1 FOR UPDATE SKIP LOCKED;
	IF NOT FOUND THEN
		RETURN NULL;
	END IF;
	next := retention_next_of(r.account_id, r.after_name, false);
	UPDATE retention_run l SET after_name = next.name, keeper = p_keeper, seen_at = now()
	WHERE l.account_id = r.account_id AND l.id = r.id;
	RETURN next.id;
END $$;

-- queued, running or finished.
CREATE OR REPLACE FUNCTION retention_run_state(r retention_run) RETURNS text LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN r.after_name IS NOT NULL AND r.keeper IS NULL THEN 'queued'
		WHEN r.after_name IS NOT NULL OR r.id = retention_round_id(p.began_at) AND p.account_id <= r.account_id
		THEN 'running' ELSE 'finished' END
	FROM retention_place p
$$;

-- The earliest start of the owner's next scheduled run, or NULL if it has no rules.
CREATE OR REPLACE FUNCTION retention_next_run_at(p_account bigint) RETURNS timestamptz LANGUAGE sql STABLE AS $$
	SELECT greatest(now(), (SELECT c.paused_until FROM clock c), CASE WHEN p.account_id <= p_account
		AND NOT EXISTS (SELECT FROM retention_run r WHERE r.account_id = p_account
			AND r.id = retention_round_id(p.began_at)) THEN now() ELSE p.began_at + p.round_interval END)
	FROM retention_place p WHERE retention_has_rules(p_account, NULL)
$$;

-- Stores the keeper's interval for the gateways, and forgets runs that can no longer be undone, in batches of p_most
-- rows. A run outlasts the interval, so that the last one stays known. Returns whether more may remain.
CREATE OR REPLACE FUNCTION retention_runs_maintain(p_interval interval, p_restore_window interval, p_most integer)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	expiry timestamptz := deletion_time() - greatest(p_interval, p_restore_window) - interval '1 day';
	r record;
	gone integer;
BEGIN
	UPDATE retention_place SET round_interval = p_interval WHERE round_interval <> p_interval;
	FOR r IN SELECT l.account_id, l.id FROM retention_run l WHERE l.started_at < expiry AND l.after_name IS NULL
		ORDER BY l.started_at LIMIT p_most FOR UPDATE SKIP LOCKED
	LOOP
		DELETE FROM retention_run_image WHERE ctid = ANY (ARRAY(SELECT i.ctid FROM retention_run_image i
			WHERE i.account_id = r.account_id AND i.run = r.id LIMIT p_most));
		GET DIAGNOSTICS gone = ROW_COUNT;
		DELETE FROM retention_run l WHERE l.account_id = r.account_id AND l.id = r.id AND gone < p_most;
		p_most := p_most - gone - 1;
		EXIT WHEN p_most <= 0;
	END LOOP;
	RETURN p_most <= 0;
END $$;

-- Restores one image of a run with its parts, or gives the reason why that is impossible. Returns NULL if it has been
-- restored meanwhile. The present name of a package that has left the owner is not revealed.
CREATE OR REPLACE FUNCTION retention_run_restore(p_who actor, p_account bigint, p_run text, p_package bigint,
	p_image bigint, p_dry boolean)
RETURNS jsonb LANGUAGE plpgsql AS $$
DECLARE
	image record;
	tags_in_use text[];
BEGIN
	PERFORM deletions_lock(p_package) WHERE NOT p_dry;
	SELECT i.digest, i.tags, i.rule, CASE WHEN p.namespace_id = p_account THEN p.name END AS package,
		CASE WHEN p.namespace_id <> p_account THEN 'transferred'
		WHEN m.id IS NULL OR m.deleted_at = to_timestamp(0) OR p.purged_at IS NOT NULL THEN 'purged'
		WHEN p.deleted_at IS NOT NULL THEN 'package_deleted'
		WHEN num_nonnulls(m.deleted_at, m.deferred_at) = 0 OR m.deletion_run IS DISTINCT FROM p_run
		THEN 'pushed_again' END AS reason
	INTO image FROM retention_run_image i LEFT JOIN package p ON p.id = i.package_id
	LEFT JOIN manifest m ON m.id = i.manifest_id
	WHERE (i.account_id, i.run, i.package_id, i.manifest_id) = (p_account, p_run, p_package, p_image);
	IF NOT FOUND THEN
		RETURN NULL;
	ELSIF image.reason IS NULL THEN
		BEGIN
			SELECT a.tags_in_use INTO tags_in_use FROM deleted_image_apply(p_who, p_package, p_image, false,
				false, p_dry, '{}', NULL, p_run, NULL, NULL, NULL) a;
			image.reason := CASE WHEN NOT FOUND THEN 'purged' END;
		EXCEPTION WHEN SQLSTATE 'PH403' THEN
			image.reason := 'quota';
		END;
	END IF;
	RETURN jsonb_build_object('package', image.package) || jsonb_strip_nulls(jsonb_build_object('id', p_image,
		'name', image.digest, 'tags', image.tags, 'rule', image.rule, 'reason', image.reason,
		'tags_in_use', tags_in_use));
END $$;
