-- Functions that this release no longer calls. The previous release calls them, either directly or from its own
-- functions while `migrate` replaces those. The next release drops them.

CREATE OR REPLACE FUNCTION upgrade_grace(p_manifest_id bigint, p_document jsonb)
RETURNS timestamptz LANGUAGE sql STABLE AS $$
	SELECT upgrade_grace_of(:UPGRADE_FROM_0_3_0, p_manifest_id, p_document)
$$;

CREATE OR REPLACE FUNCTION server_look(their_adoption bigint, their_place bigint, their_gen bigint,
	was_shut_down boolean, OUT is_adopted boolean, OUT is_behind boolean, OUT adoption bigint, OUT place bigint,
	OUT gen bigint, OUT failed_over boolean)
LANGUAGE sql AS $$
	SELECT s.is_adopted, s.is_behind, s.adoption, s.place, s.gen, s.failed_over FROM server_examine(their_adoption,
		their_place, their_gen, was_shut_down::integer, server_timeline(), 0, '{}', false) s
$$;

CREATE OR REPLACE FUNCTION hook_claim_next(soon boolean, OUT id bigint, OUT hook_id bigint, OUT guid text,
	OUT event text, OUT payload text, OUT url text, OUT secret text, OUT format smallint, OUT form boolean,
	OUT insecure boolean, OUT target_type text, OUT target_id bigint, OUT answers boolean)
LANGUAGE sql AS $$
	SELECT c.id, c.hook_id, c.guid, c.event, c.payload, c.url, c.secret, c.format, c.form, c.insecure,
		c.target_type, c.target_id, c.answers FROM hook_claim_message(soon, false) c
$$;

CREATE OR REPLACE FUNCTION clock_went_back() RETURNS void LANGUAGE sql AS $$
	SELECT clock_check();
	SELECT clock_repair()
$$;

CREATE OR REPLACE FUNCTION retention_missed(place retention_place, me bigint, pause interval)
RETURNS interval LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN deletion_paused() THEN pause ELSE '0' END
$$;

CREATE OR REPLACE FUNCTION remote_job_finish(p_remote_id bigint, p_lease uuid, p_interrupted boolean, p_stamp bigint,
	p_failure text, p_report text, p_tags bigint, p_size bigint)
RETURNS void LANGUAGE sql AS $$
	SELECT remote_job_end(p_remote_id, p_lease, p_interrupted, nullif(p_stamp, -1), p_stamp >= 0, p_failure,
		p_report, p_tags, p_size)
$$;

CREATE OR REPLACE FUNCTION subjects_of_lost_referrers(p_package bigint, p_algorithm smallint, p_digest bytea)
RETURNS TABLE (algorithm smallint, digest bytea) LANGUAGE sql STABLE AS $$
	WITH RECURSIVE tree (algorithm, digest) AS (
		SELECT p_algorithm, p_digest WHERE EXISTS (SELECT FROM blob WHERE lost_at IS NOT NULL)
		UNION SELECT c.algorithm, c.digest FROM tree t JOIN manifest m USING (algorithm, digest)
		JOIN manifest_child c ON c.manifest_id = m.id WHERE m.package_id = p_package)
	SELECT * FROM tree t WHERE (SELECT bool_or(manifest_has_lost_blob(p_package, r.algorithm, r.digest))
		FROM manifest r WHERE r.package_id = p_package AND r.subject_algorithm = t.algorithm
		AND r.subject_digest = t.digest AND r.deleted_at IS NULL)
	LIMIT 1000
$$;
