-- Reports about one version, as the JSON of the REST API.

-- The clusters that hold a version or a part of it. The hold on a restored version is not a cluster's.
CREATE OR REPLACE FUNCTION version_clusters(p_manifest_id bigint) RETURNS text[] LANGUAGE plpgsql STABLE AS $$
DECLARE
	m record;
BEGIN
	SELECT l.package_id, l.kind INTO m FROM manifest l WHERE l.id = p_manifest_id;
	IF NOT EXISTS (SELECT FROM retention_hold h WHERE h.package_id = m.package_id) THEN
		RETURN '{}';
	END IF;
	RETURN ARRAY(SELECT DISTINCT h.cluster FROM unnest(coalesce(CASE m.kind
			WHEN 2 THEN versions_below(ARRAY[p_manifest_id], 5000) END, ARRAY[p_manifest_id])) t(id)
		CROSS JOIN LATERAL (SELECT l.algorithm, l.digest FROM manifest l WHERE l.id = t.id LIMIT 1) v
		CROSS JOIN LATERAL (SELECT l.cluster, l.until FROM retention_hold l WHERE l.package_id = m.package_id
			AND l.algorithm = v.algorithm AND l.digest = v.digest OFFSET 0) h
		WHERE h.until > now() AND h.cluster <> 'restored' ORDER BY 1 LIMIT 100);
END $$;

-- Is the version tagged, or running and not merely a part of an index?
CREATE OR REPLACE FUNCTION version_in_use(p_manifest_id bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF EXISTS (SELECT FROM tag t WHERE t.manifest_id = p_manifest_id AND NOT t.aside) THEN
		RETURN true;
	END IF;
	RETURN version_clusters(p_manifest_id) <> '{}'
		AND NOT EXISTS (SELECT FROM version_parents(ARRAY[p_manifest_id], 'infinity', 1));
END $$;
