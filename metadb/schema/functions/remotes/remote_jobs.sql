-- The job queue of remotes. Gateway workers claim due jobs and run them (gateway/remote/runner.h).
--
--   audit log ──rules_notice()──┐
--                               ├─▶ due rows of rule_tag ──▶ a worker checks and copies each, rule_tag_record()
--   comparison ──rule_tags_mark()┘
--
-- A change and a comparison only mark tags. The worker then reads the current state of both registries, so neither the
-- order of events nor a repeated one matters. A function that changes several tags locks their job first.

-- The time of the next attempt after p_tries earlier failures: in 10 seconds, doubling to 10 minutes.
CREATE OR REPLACE FUNCTION remote_retry_at(p_tries integer) RETURNS timestamptz LANGUAGE sql STABLE AS $$
	SELECT now() + retry_delay('10 seconds', p_tries, '10 minutes')
$$;

-- A statement can see a job that was queued after its transaction began, and now() would report that job as done.
CREATE OR REPLACE FUNCTION remote_job_state(j remote_job) RETURNS text LANGUAGE sql AS $$
	SELECT CASE WHEN j.due_at <= clock_timestamp() THEN 'waiting' WHEN j.lease IS NOT NULL THEN 'running'
		WHEN j.message IS NOT NULL THEN 'failing' ELSE 'done' END
$$;

-- `waiting` includes running jobs. A job that is being retried counts as waiting, not as failing.
CREATE OR REPLACE FUNCTION remote_job_counts(p_remote_id bigint, OUT waiting bigint, OUT failing bigint,
	OUT conflicts bigint)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	SELECT count(*) FILTER (WHERE state IN ('waiting', 'running')), count(*) FILTER (WHERE state = 'failing')
	INTO waiting, failing FROM (SELECT remote_job_state(j) AS state FROM remote_job j
		WHERE j.remote_id = p_remote_id AND j.due_at IS NOT NULL) s;
	conflicts := (SELECT count(*) FROM rule_tag t WHERE t.remote_id = p_remote_id AND t.conflict);
END $$;

-- One page of jobs as a JSON array, and the number of matches. The job that finds packages is listed as "*" unless it
-- is done.
CREATE OR REPLACE FUNCTION remote_jobs_page(p_remote_id bigint, p_state text, p_offset bigint, p_limit bigint,
	OUT page text, OUT total bigint)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	WITH matches AS (SELECT j.name, j.manifest_id, remote_job_state(j) AS state, j.message, j.succeeded_at,
			j.due_at, j.copied_tags, j.copied_size, j.warning
		FROM remote_job j WHERE j.remote_id = p_remote_id AND coalesce(remote_job_state(j) = p_state, true)
		AND (j.name <> '' OR remote_job_state(j) <> 'done'))
	SELECT (SELECT count(*) FROM matches), coalesce(jsonb_agg(jsonb_build_object(
		'name', coalesce(nullif(j.name, ''), '*'), 'state', j.state, 'message', j.message,
		'warning', j.warning, 'succeeded_at', rfc3339(j.succeeded_at),
		'next_at', CASE WHEN j.state <> 'running' AND j.due_at IS NOT NULL
			THEN rfc3339(greatest(j.due_at, now())) END,
		'copied_tags', j.copied_tags, 'copied_size', j.copied_size,
		'has_tags', EXISTS (SELECT FROM rule_tag t JOIN remote r ON r.id = t.remote_id
			WHERE t.remote_id = p_remote_id AND t.name = j.name AND NOT t.unlisted
			AND tag_counts(t.reference) AND remote_globs_match(r.tags, t.reference)),
		'conflicts', ARRAY(SELECT t.reference FROM rule_tag t WHERE t.remote_id = p_remote_id
			AND t.name = j.name AND t.conflict ORDER BY t.reference LIMIT 100))
		ORDER BY j.name, j.manifest_id), '[]')
	INTO total, page
	FROM (SELECT * FROM matches m ORDER BY m.name, m.manifest_id OFFSET p_offset LIMIT p_limit) j;
END $$;

-- Requests a comparison of these packages now, which also ends their back-off.
CREATE OR REPLACE FUNCTION rule_compare(p_remote_id bigint, p_names text[], p_again boolean)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO remote_job AS j (remote_id, name, compare_at, again)
	SELECT p_remote_id, n.name, now(), p_again FROM (SELECT DISTINCT unnest(p_names) AS name ORDER BY 1) n
	ON CONFLICT (remote_id, name, manifest_id) DO UPDATE
	SET compare_at = now(), stamp = j.stamp + 1, again = j.again OR p_again, tries = 0, request = NULL,
		due_at = CASE WHEN j.lease IS NULL THEN least(j.due_at, now()) ELSE j.due_at END;
END $$;

-- Whether the run that is looking for the rule's packages was started with `again`.
CREATE OR REPLACE FUNCTION rule_finds_again(p_remote_id bigint) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT EXISTS (SELECT FROM remote_job j WHERE j.remote_id = p_remote_id AND j.name = '' AND j.again)
$$;

-- Adds the packages that match the rule and have no job yet. Raises PH413 if the rule has too many.
CREATE OR REPLACE FUNCTION rule_add_packages(p_remote_id bigint, p_names text[]) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	r remote := (SELECT l FROM remote l WHERE l.id = p_remote_id);
BEGIN
	INSERT INTO remote_job (remote_id, name, compare_at, again)
	SELECT r.id, n.name, now(), rule_finds_again(r.id) FROM (SELECT DISTINCT unnest(p_names) AS name ORDER BY 1) n
	WHERE remote_globs_match(r.packages, n.name) ON CONFLICT DO NOTHING;
	IF FOUND AND r.mode = :REMOTE_PULL AND EXISTS (SELECT FROM remote_job j
		WHERE j.remote_id = r.id OFFSET 10001) THEN
		RAISE EXCEPTION 'a pull rule can have at most 10,000 packages' USING ERRCODE = 'PH413';
	END IF;
END $$;

-- Runs a rule for the named packages that match it, or (NULL) for all. Returns the number of waiting jobs. A push rule
-- has no limit on its jobs, so it ignores unknown names. p_again also retries the manifests that were not supported.
CREATE OR REPLACE FUNCTION rule_run(p_remote_id bigint, p_names text[], p_again boolean)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	r remote;
BEGIN
	SELECT * INTO r FROM remote l WHERE l.id = p_remote_id AND l.mode <> :REMOTE_CACHE FOR KEY SHARE;
	IF FOUND THEN
		IF r.mode = :REMOTE_PUSH AND p_names IS NOT NULL THEN
			p_names := ARRAY(SELECT n FROM unnest(p_names) n
				WHERE EXISTS (SELECT FROM remote_job j WHERE j.remote_id = r.id AND j.name = n)
				OR EXISTS (SELECT FROM package p WHERE p.namespace_id = r.account_id AND p.name = n
					AND p.deleted_at IS NULL));
		ELSIF r.mode = :REMOTE_PULL AND p_again THEN
			DELETE FROM rule_unsupported u WHERE u.account_id = r.account_id;
		END IF;
		PERFORM rule_add_packages(r.id, p_names);
		PERFORM rule_compare(r.id, CASE WHEN p_names IS NULL
			THEN ARRAY(SELECT j.name FROM remote_job j WHERE j.remote_id = r.id) || ''::text
			ELSE ARRAY(SELECT n FROM unnest(p_names) n WHERE remote_globs_match(r.packages, n)) END,
			p_again);
	END IF;
	RETURN (remote_job_counts(p_remote_id)).waiting;
END $$;

-- Must be called after a remote was created or changed. It stops the runs that use the old configuration. What the rule
-- knows about tags applies to one registry, so a new URL discards it.
CREATE OR REPLACE FUNCTION remote_jobs_reset(p_remote_id bigint, p_new_url boolean)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	r remote := (SELECT l FROM remote l WHERE l.id = p_remote_id);
BEGIN
	UPDATE remote_job j SET lease = NULL, due_at = now() WHERE j.remote_id = r.id AND j.lease IS NOT NULL;
	IF r.mode = :REMOTE_CACHE THEN
		RETURN;
	END IF;
	WITH gone AS (DELETE FROM remote_job j WHERE j.remote_id = r.id AND j.name <> ''
		AND (p_new_url OR NOT remote_globs_match(r.packages, j.name)) RETURNING j.name),
	referrers AS (DELETE FROM rule_referrer f USING gone WHERE f.remote_id = r.id AND f.name = gone.name)
	DELETE FROM rule_tag t USING gone WHERE t.remote_id = r.id AND t.name = gone.name;
	IF r.interval_seconds > 0 THEN
		PERFORM rule_run(r.id, NULL, false);
	END IF;
END $$;

-- Queues the download of what a cached version is missing: its layers, and its children that `prefetch` selects.
CREATE OR REPLACE FUNCTION remote_job_complete(p_remote_id bigint, p_name text, p_manifest_id bigint)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO remote_job (remote_id, name, manifest_id)
	SELECT r.id, p_name, p_manifest_id FROM remote r WHERE r.id = p_remote_id FOR KEY SHARE
	ON CONFLICT DO NOTHING;
END $$;

-- Queues a batch of an import, which replaces the previous one. The import waits out failures and rate limits itself,
-- so a batch also ends the remote's pause. Raises PH404 unless the remote is a pull rule, and PH403 unless the
-- publisher is an owner.
CREATE OR REPLACE FUNCTION rule_import(p_remote_id bigint, p_name text, p_request text)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	publisher bigint := p_request::jsonb ->> 'publisher_id';
	account bigint;
BEGIN
	UPDATE remote r SET version = r.version + 1, updated_at = now(), rests_until = NULL
	WHERE r.id = p_remote_id AND r.mode = :REMOTE_PULL RETURNING r.account_id INTO account;
	IF NOT FOUND THEN
		RAISE EXCEPTION 'there is no pull rule %', p_remote_id USING ERRCODE = 'PH404';
	ELSIF publisher IS NOT NULL AND NOT namespace_owned(account, publisher) THEN
		RAISE EXCEPTION 'account % is not an owner', publisher USING ERRCODE = 'PH403';
	END IF;
	DELETE FROM remote_job j WHERE j.remote_id = p_remote_id AND (j.name = p_name OR j.request IS NOT NULL);
	INSERT INTO remote_job (remote_id, name, request) VALUES (p_remote_id, p_name, p_request);
END $$;

-- Queues a step of an export, as rule_import() does. Raises PH404 unless the remote is the user's temporary push rule.
CREATE OR REPLACE FUNCTION rule_export(p_remote_id bigint, p_user_id bigint, p_name text, p_request text)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE remote r SET version = r.version + 1, updated_at = now(), rests_until = NULL WHERE r.id = p_remote_id
	AND r.mode = :REMOTE_PUSH AND r.creator_id = p_user_id AND r.packages = '{packhouse-export}';
	IF NOT FOUND THEN
		RAISE EXCEPTION 'there is no export rule %', p_remote_id USING ERRCODE = 'PH404';
	END IF;
	DELETE FROM remote_job j WHERE j.remote_id = p_remote_id;
	INSERT INTO remote_job (remote_id, name, request) VALUES (p_remote_id, p_name, p_request);
END $$;

-- The next 100 tags and untagged versions after a position, oldest first. `tag` is '' for an untagged version, and for
-- the fallback tag of referrers, which a push rule maintains itself. `part`: it is exported with an index.
CREATE OR REPLACE FUNCTION rule_export_page(p_package bigint, p_version bigint, p_tag text)
RETURNS TABLE (version bigint, digest text, tag text, part boolean) LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT m.id, digest_text(m.algorithm, m.digest), coalesce(t.name, ''),
		t.name IS NULL AND EXISTS (SELECT FROM version_parents(ARRAY[m.id], 'infinity', 10) AS p(id)
			WHERE (SELECT i.deferred_at IS NULL FROM manifest i WHERE i.id = p.id))
	FROM (SELECT l.id, l.algorithm, l.digest, l.kind FROM manifest l
		WHERE (l.package_id, l.id) >= (p_package, p_version) AND l.package_id <= p_package
		AND l.deleted_at IS NULL AND (l.deferred_at IS NULL
			OR EXISTS (SELECT FROM tag g WHERE g.manifest_id = l.id OFFSET 0)) -- a protected signature
		ORDER BY l.package_id, l.id LIMIT 101) m
	LEFT JOIN LATERAL (SELECT l.name FROM tag l WHERE l.manifest_id = m.id
		AND NOT (l.aside AND m.kind = :MANIFEST_INDEX AND l.name NOT LIKE '%.%') OFFSET 0) t ON true
	WHERE m.id > p_version OR t.name > p_tag ORDER BY m.id, t.name LIMIT 100;
END $$;

-- Whether a site admin's import is using the rule.
CREATE OR REPLACE FUNCTION remote_importing(r remote) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN r.mode = :REMOTE_PULL AND EXISTS (SELECT FROM remote_job j
		WHERE j.remote_id = r.id AND j.request IS NOT NULL
		AND j.report IS NULL);
END $$;

-- Whether a remote with the pattern packhouse-import or packhouse-export is a temporary rule, idle for ten minutes.
-- It is then deleted with its password, since the command may have been killed. A live command creates another one.
CREATE OR REPLACE FUNCTION rule_import_expired(r remote) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN r.interval_seconds = 0 AND (CASE r.packages WHEN '{packhouse-export}' THEN r.mode = :REMOTE_PUSH
			ELSE r.mode = :REMOTE_PULL AND r.allow_private_network END)
		AND r.updated_at < now() - interval '10 minutes'
		AND NOT EXISTS (SELECT FROM remote_job j WHERE j.remote_id = r.id
			AND (remote_job_state(j) = 'running'
				OR (j.tries = 0
					AND greatest(j.due_at, j.succeeded_at) > now() - interval '10 minutes')));
END $$;

-- Whether push rules have audit events to read. The keeper reads them too, but a gateway that finds them first saves
-- the delay of a second poll.
CREATE OR REPLACE FUNCTION rules_behind() RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM remote r WHERE r.mode = :REMOTE_PUSH)
		AND (SELECT p.done FROM hook_place p) < (SELECT max(a.id) FROM audit a);
END $$;

-- Whether remote_job_claim() or inspection_claim() has anything to do. Gateways ask with each poll of the cluster map.
CREATE OR REPLACE FUNCTION remote_jobs_due() RETURNS boolean
LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_bitmapscan = off AS $$
BEGIN
	IF (SELECT true FROM remote_job j WHERE j.due_at <= now() ORDER BY j.due_at LIMIT 1) THEN
		IF EXISTS (SELECT FROM remote r WHERE CASE WHEN (SELECT true FROM remote_job j
				WHERE j.remote_id = r.id AND j.due_at <= now() ORDER BY j.due_at LIMIT 1)
				THEN remote_runs_jobs(r) END) THEN
			RETURN true;
		END IF;
	END IF;
	RETURN (SELECT min(i.due_at) <= now() FROM version_inspection i) IS TRUE
		OR (SELECT min(b.expires_at) <= now() FROM rule_blob b) IS TRUE
		OR rules_behind() OR (SELECT min(m.expires_at) <= now() FROM rule_manifest m) IS TRUE
		OR EXISTS (SELECT FROM remote r WHERE r.packages IN ('{packhouse-import}', '{packhouse-export}')
			AND rule_import_expired(r));
END $$;

-- Leases one due job for 30 seconds. The account with the fewest running jobs goes first, and a remote runs at most
-- four. p_busy: the accounts that have used up their share of this worker.
CREATE OR REPLACE FUNCTION remote_job_claim(p_busy bigint[])
RETURNS TABLE (remote_id bigint, account_id bigint, name text, manifest_id bigint, lease text, stamp bigint,
	compare boolean, request text)
LANGUAGE plpgsql AS $$
#variable_conflict use_column
DECLARE
	r remote;
BEGIN
	IF EXISTS (SELECT FROM registry_mode m WHERE m.mode <> :MODE_NORMAL) THEN
		RETURN;
	END IF;
	IF rules_behind() THEN
		PERFORM hooks_notice(1000) FROM (SELECT FROM hook_place FOR UPDATE SKIP LOCKED) locked;
	END IF;
	DELETE FROM rule_blob b WHERE b.ctid = ANY (ARRAY(SELECT l.ctid FROM rule_blob l
		WHERE l.expires_at <= now() LIMIT 1000 FOR UPDATE SKIP LOCKED));
	DELETE FROM rule_manifest m WHERE m.ctid = ANY (ARRAY(SELECT l.ctid FROM rule_manifest l
		WHERE l.expires_at <= now() ORDER BY l.expires_at LIMIT 500 FOR UPDATE SKIP LOCKED));
	FOR r IN SELECT * FROM remote l WHERE l.packages IN ('{packhouse-import}', '{packhouse-export}')
		AND rule_import_expired(l) FOR UPDATE SKIP LOCKED
	LOOP
		PERFORM remote_delete(ROW(NULL, NULL, NULL, NULL)::actor, r.id, false, false);
	END LOOP;
	FOR r IN WITH running AS (SELECT l.id, l.account_id FROM remote_job j JOIN remote l ON l.id = j.remote_id
			WHERE j.lease IS NOT NULL AND j.due_at > now())
		SELECT l.* FROM remote l WHERE l.active AND l.account_id <> ALL (p_busy)
		AND (SELECT min(j.due_at) FROM remote_job j WHERE j.remote_id = l.id) <= now()
		AND (SELECT count(*) FROM running n WHERE n.id = l.id) < 4
		ORDER BY (SELECT count(*) FROM running n WHERE n.account_id = l.account_id), random()
	LOOP
		CONTINUE WHEN NOT remote_runs_jobs(r);
		RETURN QUERY UPDATE remote_job j SET lease = gen_random_uuid(), due_at = now() + interval '30 seconds'
		WHERE (j.remote_id, j.name, j.manifest_id) = (SELECT l.remote_id, l.name, l.manifest_id
			FROM remote_job l WHERE l.remote_id = r.id AND l.due_at <= now()
			ORDER BY l.due_at LIMIT 1 FOR UPDATE SKIP LOCKED)
		RETURNING j.remote_id, r.account_id, j.name::text COLLATE "default", j.manifest_id, j.lease::text,
			j.stamp, (j.compare_at <= now()) IS TRUE, j.request;
		EXIT WHEN FOUND;
	END LOOP;
END $$;

-- Extends a lease. Returns false if the run must stop.
CREATE OR REPLACE FUNCTION remote_job_renew(p_remote_id bigint, p_lease uuid) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	UPDATE remote_job j SET due_at = now() + interval '30 seconds'
	WHERE j.remote_id = p_remote_id AND j.lease = p_lease
	AND (SELECT remote_runs_jobs(r) FROM remote r WHERE r.id = p_remote_id)
	AND NOT EXISTS (SELECT FROM registry_mode m WHERE m.mode <> :MODE_NORMAL);
	RETURN FOUND;
END $$;

-- Whether a push rule no longer needs the job of a package that is gone. It keeps the tags of a package that can be
-- restored, which would otherwise become conflicts.
CREATE OR REPLACE FUNCTION rule_job_obsolete(j remote_job) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	r remote := (SELECT l FROM remote l WHERE l.id = j.remote_id);
BEGIN
	IF r.mode <> :REMOTE_PUSH OR j.name = '' OR EXISTS (SELECT FROM package p WHERE p.namespace_id = r.account_id
		AND p.name = j.name AND p.deleted_at IS NULL) THEN
		RETURN false;
	END IF;
	RETURN NOT EXISTS (SELECT FROM rule_tag t WHERE t.remote_id = r.id AND t.name = j.name)
		OR NOT EXISTS (SELECT FROM package p WHERE p.namespace_id = r.account_id
			AND p.name = j.name AND p.deleted_at IS NOT NULL AND NOT p.emptied
			AND p.published_at IS NOT NULL);
END $$;

-- Ends a run and schedules the next one. p_stamp: the job's stamp when the run began. p_compared: it has completed a
-- comparison. p_failure: why the run failed as a whole. A job is due again at once if it was interrupted, or if a
-- comparison was requested during the run. A cache abandons an image after five failures, since a client's request
-- fetches a missing layer anyway.
CREATE OR REPLACE FUNCTION remote_job_end(p_remote_id bigint, p_lease uuid, p_interrupted boolean, p_stamp bigint,
	p_compared boolean, p_failure text, p_report text, p_tags bigint, p_size bigint)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	j remote_job;
	next_tag timestamptz;
BEGIN
	SELECT * INTO j FROM remote_job l WHERE l.remote_id = p_remote_id AND l.lease = p_lease FOR UPDATE;
	IF NOT FOUND THEN
		RETURN;
	ELSIF j.manifest_id <> 0 AND NOT p_interrupted AND (p_failure IS NULL OR j.tries >= 4) THEN
		DELETE FROM remote_job l WHERE l.remote_id = p_remote_id AND l.lease = p_lease;
		RETURN;
	END IF;
	IF p_compared AND j.stamp = p_stamp THEN
		j.again := false;
		j.compare_at := (SELECT now() + nullif(r.interval_seconds, 0) * interval '1 second' FROM remote r
			WHERE r.id = p_remote_id);
	END IF;
	IF NOT p_compared AND (p_interrupted OR p_failure IS NOT NULL) AND j.compare_at <= now() THEN
		-- The comparison will be repeated. Otherwise, lists that never end could add new tags without limit.
		DELETE FROM rule_tag t WHERE t.remote_id = j.remote_id AND t.name = j.name AND t.listed_by = p_lease
		AND t.digest IS NULL AND t.attempted IS NULL AND t.message IS NULL AND NOT t.conflict;
	END IF;
	IF p_interrupted THEN
		j.due_at := now();
	ELSIF p_failure IS NOT NULL THEN
		j.due_at := CASE WHEN j.stamp <> p_stamp THEN now() ELSE remote_retry_at(j.tries) END;
		j.tries := j.tries + 1;
		j.message := left(p_failure, 500);
	ELSE
		next_tag := (SELECT min(t.due_at) FROM rule_tag t WHERE t.remote_id = j.remote_id AND t.name = j.name);
		IF next_tag IS NULL AND p_compared AND j.stamp = p_stamp AND rule_job_obsolete(j) THEN
			DELETE FROM rule_tag t WHERE t.remote_id = j.remote_id AND t.name = j.name;
			DELETE FROM rule_referrer f WHERE f.remote_id = j.remote_id AND f.name = j.name;
			DELETE FROM remote_job l WHERE l.remote_id = p_remote_id AND l.lease = p_lease;
			RETURN;
		END IF;
		j.due_at := least(j.compare_at, CASE WHEN next_tag < now() THEN now() ELSE next_tag END);
		j.tries := 0;
		j.message := (SELECT t.reference || ': ' || t.message FROM rule_tag t WHERE t.remote_id = j.remote_id
			AND t.name = j.name AND t.message IS NOT NULL ORDER BY t.reference LIMIT 1);
		j.succeeded_at := CASE WHEN next_tag IS NULL THEN now() ELSE j.succeeded_at END;
	END IF;
	UPDATE remote_job l SET lease = NULL, due_at = j.due_at, compare_at = j.compare_at, again = j.again,
		tries = j.tries, message = j.message, succeeded_at = j.succeeded_at, report = p_report,
		copied_tags = l.copied_tags + p_tags, copied_size = l.copied_size + p_size
	WHERE l.remote_id = p_remote_id AND l.lease = p_lease;
END $$;

-- Whether a rule considers a tag. Tags such as sha256-HEX.sig follow their subject, which the worker checks. A push
-- rule never copies the fallback tag sha256-HEX, because it maintains the target's own.
CREATE OR REPLACE FUNCTION rule_selects(r remote, p_tag text) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE WHEN tag_counts(p_tag) THEN remote_globs_match(r.tags, p_tag)
		ELSE r.mode = :REMOTE_PULL OR p_tag LIKE '%.%' END
$$;

-- Marks the tags that a comparison has found at the source. Raises PH413 if that gives a pull rule too many, because
-- no quota applies to the tags that another registry lists.
CREATE OR REPLACE FUNCTION rule_tags_mark(p_remote_id bigint, p_lease uuid, p_tags text[])
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	r remote := (SELECT l FROM remote l WHERE l.id = p_remote_id);
	j remote_job;
	here bigint;
	growing boolean;
BEGIN
	SELECT * INTO j FROM remote_job l WHERE l.remote_id = p_remote_id AND l.lease = p_lease FOR UPDATE;
	IF NOT FOUND THEN
		RETURN;
	END IF;
	here := (SELECT p.id FROM package p WHERE p.namespace_id = r.account_id AND p.name = j.name
		AND p.deleted_at IS NULL);
	WITH marked AS (INSERT INTO rule_tag AS t (remote_id, name, reference, listed_by, due_at, verify)
	SELECT r.id, j.name, n.tag, p_lease, now(), j.again FROM (SELECT DISTINCT unnest(p_tags) AS tag) n
	WHERE rule_selects(r, n.tag)
	ON CONFLICT (remote_id, name, reference) DO UPDATE
	SET listed_by = p_lease, unlisted = false, due_at = least(t.due_at, now()), verify = t.verify OR j.again,
		digest = CASE WHEN j.again AND r.mode = :REMOTE_PULL AND NOT EXISTS (SELECT FROM tag l
			WHERE l.package_id = here AND l.name = t.reference) THEN NULL ELSE t.digest END
	RETURNING t.xmax = 0 AS inserted) SELECT bool_or(m.inserted) INTO growing FROM marked m;
	IF growing AND r.mode = :REMOTE_PULL THEN
		IF EXISTS (SELECT FROM rule_tag t WHERE t.remote_id = r.id OFFSET 1000000) THEN
			RAISE EXCEPTION 'a pull rule can have at most 1,000,000 tags' USING ERRCODE = 'PH413';
		END IF;
	END IF;
END $$;

-- Marks the tags that a complete comparison has not found, up to 1,000 rows after p_after. A pull rule forgets
-- those that it has never copied. Returns the last reference that it visited, or NULL at the end.
CREATE OR REPLACE FUNCTION rule_tags_sweep(p_remote_id bigint, p_lease uuid, p_after text)
RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	r remote := (SELECT l FROM remote l WHERE l.id = p_remote_id);
	package text;
	upto text;
BEGIN
	SELECT l.name INTO package FROM remote_job l WHERE l.remote_id = r.id AND l.lease = p_lease FOR UPDATE;
	UPDATE remote_job l SET warning = NULL WHERE l.remote_id = r.id AND l.lease = p_lease AND l.warning IS NOT NULL;
	upto := (SELECT max(n.reference) FROM (SELECT t.reference FROM rule_tag t WHERE t.remote_id = r.id
		AND t.name = package AND t.reference > p_after ORDER BY t.reference LIMIT 1000) n);
	DELETE FROM rule_tag t WHERE t.remote_id = r.id AND t.name = package AND t.reference > p_after
	AND t.reference <= upto AND r.mode = :REMOTE_PULL
	AND t.listed_by IS DISTINCT FROM p_lease AND t.digest IS NULL AND t.attempted IS NULL;
	UPDATE rule_tag t SET unlisted = true, due_at = least(t.due_at, now())
	WHERE t.remote_id = r.id AND t.name = package AND t.reference > p_after AND t.reference <= upto
	AND t.reference NOT LIKE '%:%' AND t.listed_by IS DISTINCT FROM p_lease AND (r.prune OR NOT t.unlisted);
	RETURN upto;
END $$;

-- The most urgent tag that is due, or none if the run has lost its lease. `selected` is false if the rule's patterns
-- no longer match. Without the settings, a plan for a small package would sort all due tags each time.
CREATE OR REPLACE FUNCTION rule_tag_next(p_remote_id bigint, p_lease uuid)
RETURNS TABLE (reference text, digest text, attempted text, owned boolean, conflict boolean, unlisted boolean,
	stamp bigint, selected boolean)
LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_bitmapscan = off AS $$
DECLARE
	r remote := (SELECT l FROM remote l WHERE l.id = p_remote_id);
	package text := (SELECT j.name FROM remote_job j WHERE j.remote_id = p_remote_id AND j.lease = p_lease);
BEGIN
	RETURN QUERY SELECT t.reference, t.digest, t.attempted, t.owned, t.conflict, t.unlisted, t.stamp,
		remote_globs_match(r.packages, package) AND (t.reference LIKE '%:%' OR rule_selects(r, t.reference))
	FROM rule_tag t WHERE t.remote_id = p_remote_id AND t.name = package AND t.due_at <= now()
	ORDER BY t.due_at, t.reference LIMIT 1;
END $$;

-- Records the check of a tag. p_forget: the rule has no more interest in it. p_copied: the manifests that were copied,
-- whose sha256-HEX* tags can now follow. The tag stays due if it changed meanwhile.
CREATE OR REPLACE FUNCTION rule_tag_record(p_remote_id bigint, p_lease uuid, p_reference text, p_stamp bigint,
	p_digest text, p_owned boolean, p_conflict boolean, p_forget boolean, p_failure text, p_copied text[])
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	package text;
	prefix text;
BEGIN
	SELECT l.name INTO package FROM remote_job l WHERE l.remote_id = p_remote_id AND l.lease = p_lease FOR UPDATE;
	IF p_forget THEN
		DELETE FROM rule_tag t WHERE t.remote_id = p_remote_id AND t.name = package
		AND t.reference = p_reference AND t.stamp = p_stamp;
	END IF;
	UPDATE rule_tag t SET digest = p_digest, owned = p_owned, conflict = p_conflict, message = left(p_failure, 500),
		attempted = CASE WHEN p_failure IS NOT NULL THEN t.attempted END,
		verify = t.verify AND p_failure IS NOT NULL,
		tries = CASE WHEN p_failure IS NULL THEN 0 ELSE t.tries + 1 END,
		due_at = CASE WHEN t.stamp <> p_stamp THEN t.due_at
			WHEN p_failure IS NOT NULL THEN remote_retry_at(t.tries) END
	WHERE t.remote_id = p_remote_id AND t.name = package AND t.reference = p_reference;
	FOR prefix IN SELECT replace(d, ':', '-') FROM unnest(p_copied) d LOOP
		UPDATE rule_tag t SET due_at = 'epoch' WHERE t.remote_id = p_remote_id AND t.name = package
		AND t.reference BETWEEN prefix AND prefix || '/' AND t.reference <> p_reference;
	END LOOP;
END $$;

-- Whether a manifest of the package, or one of its descendants, uses a lost blob.
CREATE OR REPLACE FUNCTION manifest_has_lost_blob(p_package bigint, p_algorithm smallint, p_digest bytea)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF NOT EXISTS (SELECT FROM blob WHERE lost_at IS NOT NULL) THEN
		RETURN false;
	END IF;
	RETURN EXISTS (WITH RECURSIVE tree (id) AS (
			SELECT m.id FROM manifest m
			WHERE m.package_id = p_package AND m.algorithm = p_algorithm AND m.digest = p_digest
			UNION SELECT m.id FROM tree t JOIN manifest_child c ON c.manifest_id = t.id
			JOIN manifest m USING (package_id, algorithm, digest))
		SELECT FROM tree t JOIN manifest_blob r ON r.manifest_id = t.id JOIN blob b USING (algorithm, digest)
		WHERE b.lost_at IS NOT NULL);
END $$;

-- Reserves a blob for a run, so that packages that share it do not upload it at the same time. Returns no row while
-- another run has it. The reservation ends with the run's lease.
CREATE OR REPLACE FUNCTION rule_blob_claim(p_remote_id bigint, p_lease uuid, p_name text, p_url text, p_digest text)
RETURNS TABLE (holder text, upload_url text) LANGUAGE sql AS $$
	INSERT INTO rule_blob AS b (remote_id, digest, url, lease) VALUES (p_remote_id, p_digest, p_url, p_lease)
	ON CONFLICT (remote_id, digest) DO UPDATE SET lease = p_lease, url = p_url, expires_at = DEFAULT,
		holder = CASE WHEN b.url = p_url THEN b.holder END,
		upload_url = CASE WHEN b.url = p_url THEN b.upload_url END
	WHERE NOT EXISTS (SELECT FROM remote_job j WHERE j.remote_id = p_remote_id AND j.lease = b.lease
		AND j.lease <> p_lease AND j.due_at > now())
	RETURNING nullif(b.holder, p_name), CASE WHEN b.upload_name = p_name THEN b.upload_url END
$$;

-- Marks what the audit events in (p_after, p_upto] have changed, for the push rules of their accounts. A job that
-- is backing off keeps its time. A new job starts with a comparison if one is scheduled or in progress, because
-- rule_add_packages() skips existing jobs.
CREATE OR REPLACE FUNCTION rules_notice(p_after bigint, p_upto bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	r remote;
BEGIN
	FOR r IN SELECT * FROM remote l
		WHERE l.mode = :REMOTE_PUSH AND l.account_id IN (SELECT a.namespace_id FROM audit a
		WHERE a.id > p_after AND a.id <= p_upto AND a.package_id IS NOT NULL) ORDER BY l.id FOR KEY SHARE
	LOOP
		PERFORM rule_compare(r.id, ARRAY(SELECT n.name FROM audit a
			CROSS JOIN unnest(ARRAY[a.detail ->> 'name', a.detail ->> 'before']) n(name)
			WHERE a.namespace_id = r.account_id AND a.id > p_after AND a.id <= p_upto
			AND a.action IN ('package.delete', 'package.restore', 'package.rename', 'package.transfer',
				'package.receive') AND remote_globs_match(r.packages, n.name)), false);
		WITH changed AS (SELECT DISTINCT p.name, n.reference FROM audit a JOIN package p ON p.id = a.package_id
			CROSS JOIN LATERAL (SELECT t FROM jsonb_array_elements_text(coalesce(
					nullif(a.detail -> 'tags', 'null'), jsonb_build_array(a.detail -> 'tag'))) t
				WHERE rule_selects(r, t)
				UNION ALL SELECT a.detail ->> 'digest' FROM manifest m WHERE m.package_id = p.id
				AND m.algorithm = CASE WHEN a.detail ->> 'digest' LIKE 'sha256:%' THEN 1 ELSE 2 END
				AND m.digest = decode(split_part(a.detail ->> 'digest', ':', 2), 'hex')
				AND m.subject_digest IS NOT NULL AND m.deleted_at IS NULL
				UNION ALL SELECT f.digest FROM rule_referrer f WHERE r.prune AND f.remote_id = r.id
				AND f.name = p.name AND f.digest = a.detail ->> 'digest') n(reference)
			WHERE a.namespace_id = r.account_id AND a.id > p_after AND a.id <= p_upto
			AND (a.action LIKE 'manifest.%' OR a.action = 'tag.delete') AND n.reference IS NOT NULL
			AND remote_globs_match(r.packages, p.name)),
		jobs AS (INSERT INTO remote_job AS j (remote_id, name, due_at, compare_at, again)
			SELECT DISTINCT r.id, c.name, 'epoch'::timestamptz,
				CASE WHEN r.interval_seconds > 0 OR EXISTS (SELECT FROM remote_job l
					WHERE l.remote_id = r.id AND l.name = '' AND l.compare_at IS NOT NULL)
				THEN now() END, rule_finds_again(r.id) FROM changed c ORDER BY 2
			ON CONFLICT (remote_id, name, manifest_id) DO UPDATE
			SET due_at = CASE WHEN j.lease IS NULL AND j.tries = 0 THEN 'epoch' ELSE j.due_at END
			RETURNING j.name)
		INSERT INTO rule_tag AS t (remote_id, name, reference, due_at)
		SELECT r.id, c.name, c.reference, 'epoch' FROM changed c JOIN jobs USING (name)
		ON CONFLICT (remote_id, name, reference) DO UPDATE SET due_at = 'epoch', stamp = t.stamp + 1;
	END LOOP;
END $$;

-- Keeps a downloaded manifest for the next attempt. An account keeps at most 5,000, of up to 32 KiB each.
CREATE OR REPLACE FUNCTION rule_manifest_keep(p_account_id bigint, p_digest text, p_media_type text, p_bytes bytea)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO rule_manifest (account_id, digest, media_type, bytes)
	SELECT p_account_id, p_digest, p_media_type, p_bytes WHERE length(p_bytes) <= 32768
	AND NOT EXISTS (SELECT FROM rule_manifest m WHERE m.account_id = p_account_id OFFSET 4999)
	ON CONFLICT DO NOTHING;
END $$;

-- Remembers that a manifest is not supported. An account has at most 5,000 such rows.
CREATE OR REPLACE FUNCTION rule_unsupported_add(p_account_id bigint, p_host text, p_digest text, p_message text)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM rule_unsupported u WHERE u.ctid = ANY (ARRAY(SELECT l.ctid FROM rule_unsupported l
		WHERE l.account_id = p_account_id AND l.expires_at <= now() FOR UPDATE SKIP LOCKED));
	INSERT INTO rule_unsupported (account_id, host, digest, message)
	SELECT p_account_id, p_host, p_digest, p_message
	WHERE NOT EXISTS (SELECT FROM rule_unsupported u WHERE u.account_id = p_account_id OFFSET 4999)
	ON CONFLICT DO NOTHING;
END $$;
