-- The lock and the records of `packhouse import`. gateway/openapi/imports.json describes the request and the result.

-- Acquires, renews or releases the lock, and returns its holder. A holder can renew an expired lock, unless another
-- import has acquired it since. The row stays locked until the commit, so a former holder cannot write records.
CREATE OR REPLACE FUNCTION import_lock_update(p_holder jsonb, p_action text, p_replaces jsonb) RETURNS jsonb
LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO import_lock AS l (holder, expires_at)
	VALUES (p_holder, CASE WHEN p_action = 'release' THEN '-infinity' ELSE now() + interval '1 minute' END)
	ON CONFLICT (singleton) DO UPDATE SET holder = excluded.holder, expires_at = excluded.expires_at
	WHERE l.holder = p_holder OR (p_action = 'acquire' AND (l.expires_at <= now() OR l.holder = p_replaces));
	RETURN (SELECT l.holder FROM import_lock l);
END $$;

-- Reads a page of a scope. The table grows quickly during the first import, so the plan must not depend on its size.
CREATE OR REPLACE FUNCTION import_records_read(p_scope text, p_after text) RETURNS jsonb
LANGUAGE plpgsql STABLE SET enable_seqscan = off SET enable_bitmapscan = off AS $$
BEGIN
	RETURN (SELECT jsonb_build_object('records', coalesce(jsonb_object_agg(p.key, p.value), '{}'),
			'next', CASE WHEN count(*) = 1000 THEN max(p.key) END,
			'has_nested_scopes', EXISTS (SELECT FROM import_record n
				WHERE n.scope > p_scope || '/' AND n.scope < p_scope || '0'))
		FROM (SELECT r.key, r.value FROM import_record r WHERE r.scope = p_scope AND r.key > p_after
			ORDER BY r.key LIMIT 1000) p);
END $$;

CREATE OR REPLACE FUNCTION import_state_update(p_request jsonb) RETURNS jsonb LANGUAGE plpgsql AS $$
DECLARE
	holder jsonb := import_lock_update(p_request -> 'holder', p_request ->> 'lock', p_request -> 'replaces');
	result jsonb := jsonb_build_object('held', holder = p_request -> 'holder', 'holder', holder);
BEGIN
	IF holder <> p_request -> 'holder' THEN
		RETURN result;
	END IF;
	INSERT INTO import_record (scope, key, value)
	SELECT DISTINCT ON (1, 2) e.entry ->> 'scope', e.entry ->> 'key', e.entry ->> 'value'
	FROM jsonb_array_elements(nullif(p_request -> 'records', 'null')) WITH ORDINALITY e (entry, place)
	ORDER BY 1, 2, e.place
	ON CONFLICT (scope, key) DO UPDATE SET value = excluded.value
	WHERE (p_request ->> 'overwrite')::boolean IS NOT FALSE;
	IF p_request ->> 'scope' IS NULL THEN
		RETURN result;
	END IF;
	RETURN result || import_records_read(p_request ->> 'scope', coalesce(p_request ->> 'after', ''));
END $$;

-- The manifests and blobs that a manifest names, other than its subject. is_foreign matters only if it is not here.
CREATE OR REPLACE FUNCTION manifest_descriptors(p_package bigint, p_algorithm smallint, p_digest bytea)
RETURNS TABLE (digest text, is_manifest boolean, is_here boolean, is_foreign boolean) LANGUAGE sql STABLE AS $$
	SELECT digest_text(d.algorithm, d.digest), d.is_manifest, d.is_here, d.is_foreign
	FROM manifest m CROSS JOIN LATERAL (
		SELECT algorithm, digest, true, true, false FROM manifest_child WHERE manifest_id = m.id
		UNION ALL SELECT algorithm, digest, true, false, false FROM manifest_absent WHERE manifest_id = m.id
		UNION ALL SELECT algorithm, digest, false, true, false FROM manifest_blob WHERE manifest_id = m.id
		UNION ALL SELECT algorithm, digest, false, false, false FROM manifest_missing_blob
			WHERE manifest_id = m.id
		UNION ALL SELECT algorithm, digest, false, foreign_layer_stored(f), true FROM manifest_foreign_blob f
			WHERE manifest_id = m.id
	) d (algorithm, digest, is_manifest, is_here, is_foreign)
	WHERE m.package_id = p_package AND m.algorithm = p_algorithm AND m.digest = p_digest
$$;

-- Whether a gateway is running a batch for the package that may exceed the quota of its owner.
CREATE OR REPLACE FUNCTION import_may_exceed_quota(p_package_id bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM package p JOIN remote r ON r.account_id = p.namespace_id
		JOIN remote_job j ON j.remote_id = r.id AND j.name = p.name
		WHERE p.id = p_package_id AND r.mode = :REMOTE_PULL AND j.lease IS NOT NULL AND j.due_at > now()
		AND j.request::jsonb -> 'exceed_quota' = 'true');
END $$;
