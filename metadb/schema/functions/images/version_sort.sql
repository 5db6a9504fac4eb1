-- The keys by which the gateway sorts a package's versions (metadb/packages/version_sort.c).

-- The keys of those of the next p_most versions that match a filter of page_versions(). There is at least one row,
-- whose ID is NULL if none matches. `figure` is -1 if it is unknown, and `tags` is separated by spaces.
CREATE OR REPLACE FUNCTION version_sort_keys(p_package bigint, p_deleted boolean, p_kinds integer, p_tagged boolean,
	p_before bigint, p_most bigint, p_sort text)
RETURNS TABLE (id bigint, figure bigint, tags text, next bigint)
LANGUAGE plpgsql STABLE SET enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT q.id, coalesce(CASE p_sort
		WHEN 'created' THEN (SELECT (1e6 * extract(epoch FROM least(m.created_at,
			(SELECT c.dated_at FROM version_copied(q.id) c))))::bigint FROM manifest m WHERE m.id = q.id)
		WHEN 'downloads' THEN coalesce((SELECT d.downloads FROM download_version d
			WHERE d.manifest_id = q.id), 0)
		WHEN 'last_downloaded' THEN coalesce((SELECT extract(epoch FROM d.last_at)::bigint
			FROM download_version d WHERE d.manifest_id = q.id), 0)
		WHEN 'size' THEN (SELECT m.compressed_size FROM manifest m WHERE m.id = q.id)
		WHEN 'severity' THEN (SELECT v.rank FROM version_severity(q.id) v WHERE NOT p_deleted) END, -1),
		CASE WHEN p_sort = 'version' THEN array_to_string(CASE WHEN p_deleted
			THEN (SELECT m.deleted_tags[:100] FROM manifest m WHERE m.id = q.id)
			ELSE ARRAY(SELECT t.name FROM tag t WHERE t.manifest_id = q.id LIMIT 100) END, ' ') END, p.next
	FROM page_versions(p_package, p_deleted, p_kinds, p_tagged, p_before, p_most, p_most + 1) p
	LEFT JOIN unnest(p.ids) q(id) ON true;
END $$;

-- Whether one of the package's 20 newest artifacts is a Helm chart. Its tags are then SemVer.
CREATE OR REPLACE FUNCTION package_has_charts(p_package bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (
		SELECT FROM walk_versions(p_package, false, 1 << :VERSION_ARTIFACT, 9223372036854775807, 20) w(id)
		WHERE (SELECT m.artifact_type FROM manifest m WHERE m.id = w.id)
			= 'application/vnd.cncf.helm.config.v1+json');
END $$;
