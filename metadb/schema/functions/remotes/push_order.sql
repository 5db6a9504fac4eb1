-- The push order of versions that an import or a pull rule has copied.
--
-- Copies arrive in any order, so each one records its time at the source. That time only ranks the version. Its age
-- still counts from the copy, because the source's pulls and holds are unknown here.

-- No row unless the version is a copy. ranked_at is its time for retention, and dated_at that for the REST API. Each is
-- NULL if it is unknown. A build time that two images share is unknown too, since it may be a constant or come from a
-- base image. The planner inlines this function.
CREATE OR REPLACE FUNCTION version_copied(p_version bigint)
RETURNS TABLE (copied_at timestamptz, ranked_at timestamptz, dated_at timestamptz, tagged_before timestamptz)
LANGUAGE sql STABLE AS $$
	SELECT c.copied_at, greatest(s.at, c.moved_at, c.pushed_here_at), CASE WHEN c.backdated THEN s.at END,
		c.tagged_before
	FROM version_copy c, LATERAL (SELECT CASE WHEN NOT c.built OR NOT EXISTS (SELECT FROM version_copy o
		WHERE o.package_id = c.package_id AND o.source_at = c.source_at AND o.image_id = o.manifest_id
		AND o.image_id <> c.image_id AND o.built OFFSET 0) THEN c.source_at END) s(at)
	WHERE c.manifest_id = p_version LIMIT 1
$$;

-- Whether another image was pushed in this period, at the source or here.
CREATE OR REPLACE FUNCTION other_version_pushed(p_package bigint, p_version bigint, p_after timestamptz,
	p_until timestamptz)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM version_copy o WHERE o.package_id = p_package AND o.image_id = o.manifest_id
		AND o.manifest_id <> p_version AND o.source_at > p_after AND o.source_at <= p_until)
	OR EXISTS (SELECT FROM tag t WHERE t.package_id = p_package AND NOT t.aside
		AND t.manifest_id <> p_version AND t.updated_at > p_after AND t.updated_at <= p_until);
END $$;

-- Saves the time of a client's push. It runs before a rule pushes the same version, which overwrites that time.
CREATE OR REPLACE FUNCTION version_copy_keep_rank(p_version bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	pushed timestamptz := greatest((SELECT m.pushed_again_at FROM manifest m WHERE m.id = p_version),
		(SELECT max(t.updated_at) FROM tag t WHERE t.manifest_id = p_version AND NOT t.aside));
BEGIN
	UPDATE version_copy c SET pushed_here_at = pushed WHERE c.manifest_id = p_version AND c.copied_at < pushed;
END $$;

-- Records the time of a copied image and its parts. A push time replaces a build time, and a later time an earlier one.
-- p_pushed and p_built are Unix microseconds, or 0. p_lease: the run of a pull rule that has found a new or moved tag,
-- or NULL. Unless the rule has changed, that tag was pushed after the rule's last complete run.
-- p_updated is only an upper bound of the last push: a source that has itself copied the image reports that time.
CREATE OR REPLACE FUNCTION version_copy_order(p_version bigint, p_pushed bigint, p_built bigint, p_remote bigint,
	p_lease uuid, p_updated bigint)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	in_package bigint := (SELECT m.package_id FROM manifest m WHERE m.id = p_version);
	pushed_at timestamptz := to_timestamp(nullif(p_pushed, 0) / 1e6);
	built_at timestamptz := to_timestamp(nullif(p_built, 0) / 1e6);
	tree bigint[] := (versions_related(in_package, ARRAY[p_version], true, false, 'infinity', 25000)).ids;
	importing boolean := EXISTS (SELECT FROM remote_job j
		WHERE j.remote_id = p_remote AND j.lease IS NOT NULL AND j.request IS NOT NULL);
	v record;
BEGIN
	-- GitHub reports an image's first push even after a rollback, so only a new latest time can be that of a move.
	UPDATE version_copy c SET moved_at = NULL
	WHERE c.manifest_id = p_version AND c.moved_at IS NOT NULL AND NOT c.built AND c.backdated
	AND pushed_at > coalesce(c.source_at, '-infinity')
	AND NOT EXISTS (SELECT FROM version_copy o WHERE o.package_id = c.package_id AND o.image_id = o.manifest_id
		AND o.manifest_id <> c.manifest_id AND greatest(o.source_at, o.moved_at) > pushed_at OFFSET 0);
	pushed_at := coalesce(pushed_at, (SELECT greatest(j.succeeded_at, built_at)
		FROM remote_job j JOIN remote r ON r.id = j.remote_id
		WHERE j.remote_id = p_remote AND j.lease = p_lease AND j.succeeded_at > r.updated_at));
	UPDATE version_copy c SET tagged_before = greatest(to_timestamp(nullif(p_updated, 0) / 1e6),
		CASE WHEN pushed_at > c.source_at AND NOT (c.built AND importing) THEN NULL ELSE c.tagged_before END)
	WHERE c.manifest_id = p_version AND (p_updated <> 0 OR c.tagged_before IS NOT NULL);
	SELECT c.image_id, c.source_at, c.built INTO v FROM version_subjects(in_package, p_version, 'infinity') AS s(id)
	JOIN version_copy c ON c.manifest_id = s.id WHERE pushed_at IS NULL AND c.image_id IS NOT NULL;
	IF NOT FOUND THEN
		SELECT p_version AS image_id, coalesce(pushed_at, built_at) AS source_at, pushed_at IS NULL AS built
		INTO v;
	END IF;
	UPDATE version_copy c SET image_id = v.image_id, source_at = v.source_at, built = v.built,
		backdated = c.backdated OR importing
	WHERE c.manifest_id = ANY (tree)
	AND (c.source_at IS NULL OR (NOT v.built, v.source_at) >= (NOT c.built, c.source_at));
END $$;

-- Sorts a list of versions by their time at the source, newest first. To bound the cost of a page, entries after the
-- first 2,000 keep their place.
CREATE OR REPLACE FUNCTION versions_in_push_order(p_versions bigint[]) RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN ARRAY(SELECT q.id FROM unnest(p_versions[:2000]) AS q(id) LEFT JOIN version_copied(q.id) c ON true
		ORDER BY least(c.dated_at, (SELECT m.created_at FROM manifest m WHERE m.id = q.id)) DESC, q.id DESC)
		|| p_versions[2001:];
END $$;
