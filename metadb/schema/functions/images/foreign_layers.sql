-- Foreign (non-distributable) layers. A manifest is accepted without them. Once its package has one, the manifest
-- references it like any layer; until then, the layer has a row in manifest_foreign_blob.
--
-- The next fill, adoption or manifest with that digest turns the row into a reference. An upload does not, because
-- every push would pay for the lookup. links_collect() does it at the latest, so the layer is never collected.

-- The digests of a manifest's foreign layers.
CREATE OR REPLACE FUNCTION manifest_foreign_layers(p_manifest manifest) RETURNS SETOF text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT l ->> 'digest' FROM jsonb_path_query(manifest_json(p_manifest.bytes),
		CASE p_manifest.kind WHEN :MANIFEST_INDEX THEN '$.manifests[*]' ELSE '$.layers[*]' END::jsonpath) l
	WHERE l ->> 'mediaType' ~* '[.](foreign|nondistributable)[.]'
	AND l ->> 'digest' ~ '^(sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$';
END $$;

-- Records the foreign layers of a stored manifest. A layer that was deleted while the manifest was deleted too is
-- missing again.
CREATE OR REPLACE FUNCTION foreign_layers_record(p_manifest_id bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	m manifest;
	alg smallint;
	dig bytea;
BEGIN
	SELECT * INTO m FROM manifest WHERE id = p_manifest_id FOR KEY SHARE;
	FOR alg, dig IN SELECT DISTINCT CASE WHEN d LIKE 'sha256:%' THEN :DIGEST_SHA256 ELSE :DIGEST_SHA512 END,
		decode(split_part(d, ':', 2), 'hex') FROM manifest_foreign_layers(m) d ORDER BY 1, 2
	LOOP
		IF cardinality(blobs_missing(m.package_id, ARRAY[alg], ARRAY[dig])) > 0 THEN
			DELETE FROM manifest_blob r WHERE (r.manifest_id, r.algorithm, r.digest) = (m.id, alg, dig);
			UPDATE package_blob l SET review_at = now()
			WHERE FOUND AND (l.package_id, l.algorithm, l.digest) = (m.package_id, alg, dig);
		END IF;
		INSERT INTO manifest_foreign_blob (manifest_id, package_id, algorithm, digest)
		SELECT m.id, m.package_id, alg, dig WHERE NOT EXISTS (SELECT FROM manifest_blob r
			WHERE (r.manifest_id, r.algorithm, r.digest) = (m.id, alg, dig))
		ON CONFLICT DO NOTHING;
		PERFORM blob_reference_awaited(m.package_id, alg, dig);
	END LOOP;
END $$;

-- The foreign layers that a manifest of the package and its descendants name, and that the package lacks.
CREATE OR REPLACE FUNCTION foreign_layers_missing(p_package bigint, p_algorithm smallint, p_digest bytea)
RETURNS TABLE (algorithm smallint, digest bytea) LANGUAGE plpgsql STABLE ROWS 2 AS $$
BEGIN
	IF NOT EXISTS (SELECT FROM manifest_foreign_blob f WHERE f.package_id = p_package) THEN
		RETURN;
	END IF;
	RETURN QUERY WITH RECURSIVE tree (id) AS (
			SELECT m.id FROM manifest m
			WHERE (m.package_id, m.algorithm, m.digest) = (p_package, p_algorithm, p_digest)
			UNION SELECT index_entries(ARRAY[t.id], NULL) FROM tree t)
	SELECT DISTINCT f.algorithm, f.digest FROM tree t
	CROSS JOIN LATERAL (SELECT * FROM manifest_foreign_blob l WHERE l.manifest_id = t.id OFFSET 0) f
	WHERE NOT foreign_layer_stored(f);
END $$;

-- Whether the layer was uploaded after the manifest, and is not referenced yet.
CREATE OR REPLACE FUNCTION foreign_layer_stored(f manifest_foreign_blob) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM package_blob l WHERE l.deleted_at IS NULL
		AND (l.package_id, l.algorithm, l.digest) = (f.package_id, f.algorithm, f.digest));
END $$;

-- Whether a cached manifest has a blob that a job should fetch.
CREATE OR REPLACE FUNCTION cache_awaits_blobs(p_manifest_id bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM manifest_missing_blob b WHERE b.manifest_id = p_manifest_id)
	OR EXISTS (SELECT FROM manifest_foreign_blob f WHERE f.manifest_id = p_manifest_id AND NOT f.absent_upstream);
END $$;
