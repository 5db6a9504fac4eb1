-- Decides which manifests are images. Pull policies and the scanner rely on this file alone.
--
-- An image is whatever containerd, Podman or Docker would unpack as a file system. The pusher chooses media types,
-- `subject`, tags and index entries, so none of them exempts a manifest. The clients unpack these manifests:
--
--   containerd  Any whose config has `rootfs`, whatever the config's type. It skips layers without a file system type,
--               follows a config or layer that has a manifest's type, and reads a layer of a config's type as one.
--   Podman      Any with the OCI config type, whatever the layers' types, and any Docker manifest with file system
--               layers, whatever its config.
--   Docker      Any whose config has `rootfs` and either an image's type or one of four types of old registries.
--
-- manifest_content_class() classifies a manifest by what it declares. manifest_unpacking() finds the ways in which a
-- client would unpack a declared attachment or artifact nevertheless. Where that depends on the content of blobs, a
-- gateway inspects them: in the background, and at the latest before it serves the manifest under a policy.

-- The declared class of a manifest that is not an index: image, attachment or other.
CREATE OR REPLACE FUNCTION manifest_content_class(p_bytes bytea, p_has_subject boolean)
RETURNS text LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
	document jsonb := manifest_json(p_bytes);
	config_type text := coalesce(document #>> '{config,mediaType}', '');
	layer_types text[];
BEGIN
	IF jsonb_typeof(document) IS DISTINCT FROM 'object' OR EXISTS (
		SELECT FROM jsonb_path_query(jsonb_build_array(document, document -> 'config')
			|| coalesce(document -> 'layers', '[]'), '$[*] ? (@.type() == "object")') AS o(value)
		CROSS JOIN LATERAL jsonb_object_keys(o.value) AS k(name)
		WHERE k.name ~* '^(config|layer.|manife.t.|mediatype)$'
			AND k.name NOT IN ('config', 'layers', 'mediaType'))
	THEN
		RETURN 'image';
	END IF;
	layer_types := ARRAY(SELECT coalesce(l ->> 'mediaType', '') FROM jsonb_path_query(document, '$.layers[*]') l);
	IF layer_types <> '{}' AND NOT EXISTS (SELECT FROM unnest(layer_types) t
		WHERE t !~ '^application/vnd[.]dev[.]sigstore[.]bundle([.]v[0-9.]+)?[+]json(;version=[0-9.]+)?$'
		AND t NOT IN ('application/vnd.dev.cosign.simplesigning.v1+json',
			'application/vnd.dsse.envelope.v1+json',
			'application/vnd.in-toto+json', 'application/jose+json', 'application/cose', 'text/spdx',
			'text/spdx+json', 'text/spdx+xml', 'application/spdx+json', 'application/vnd.cyclonedx',
			'application/vnd.cyclonedx+json', 'application/vnd.cyclonedx+xml', 'application/vnd.syft+json'))
	THEN
		RETURN 'attachment';
	ELSIF config_type IN ('application/vnd.oci.image.config.v1+json',
		'application/vnd.docker.container.image.v1+json')
		-- Docker also runs images with these config types, which old registries produced.
		OR config_type IN ('', 'application/octet-stream', 'application/json', 'text/html')
		AND EXISTS (SELECT FROM unnest(layer_types) t
			WHERE t ~ '^application/vnd[.](oci[.]image[.]layer|docker[.]image[.]rootfs)[.]')
	THEN
		RETURN 'image';
	END IF;
	RETURN CASE WHEN p_has_subject THEN 'attachment' ELSE 'other' END;
END $$;

-- How clients treat a manifest or an index:
--
--   unpacked    They unpack it, whatever its blobs contain.
--   fault       Why no scan can cover what they unpack; NULL if a scan can.
--   config      They unpack it if this blob has `rootfs`. cosign and BuildKit write one for attachments too, so with
--               `layer` it counts only if it names other content, which containerd takes from images that it has.
--   layer       They unpack it if this blob is an archive. They stop at the first bad layer, so the first one decides.
CREATE OR REPLACE FUNCTION manifest_unpacking(p_bytes bytea, p_attachment boolean DEFAULT false, OUT unpacked boolean,
	OUT fault text, OUT config text, OUT layer text)
LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
	-- As in proto/json/image_keys.c, which rejects such keys in pushes.
	keys CONSTANT text[] := '{schemaVersion,mediaType,artifactType,config,layers,manifests,subject,annotations,
		digest,size,urls,data,platform,os,architecture,os.version,os.features,variant,features}';
	image_config CONSTANT text :=
		'^application/vnd[.](oci[.]image[.]config|docker[.]container[.]image)[.]v1[+]json$';
	manifest_type CONSTANT text :=
		'^application/vnd[.](oci[.]image[.](manifest|index)|docker[.]distribution[.]manifest)';
	file_system CONSTANT text :=
		'^application/vnd[.](oci[.]image[.]layer|docker[.]image[.]rootfs|erofs[.]layer)[.]';
	document jsonb := manifest_json(p_bytes);
	config_type text := lower(coalesce(document #>> '{config,mediaType}', ''));
	layers record;
	documents boolean;
BEGIN
	SELECT format('the key "%s" is ambiguous, because some clients read it as "%s"', k.name, known.name) INTO fault
	FROM (SELECT l.name FROM jsonb_path_query(jsonb_build_array(document, document -> 'config',
			document -> 'subject') || coalesce(document -> 'layers', '[]')
			|| coalesce(document -> 'manifests', '[]'), '$[*]') AS d(value)
		CROSS JOIN LATERAL (VALUES (d.value), (d.value -> 'platform')) AS o(value)
		CROSS JOIN LATERAL jsonb_object_keys(CASE jsonb_typeof(o.value) WHEN 'object' THEN o.value END)
			AS l(name)
		WHERE l.name <> ALL (keys) OFFSET 0) k
	JOIN unnest(keys) AS known(name) ON lower(known.name COLLATE "C")
		= lower(translate(k.name, U&'\017F\212A\0130\0131', 'skii') COLLATE "C") LIMIT 1;
	SELECT count(*) AS total, count(*) FILTER (WHERE t.name ~ file_system) AS file_systems,
		bool_or(t.name ~ manifest_type OR t.name ~ image_config) AS nested,
		-- Podman's partial pulls read a table of contents from any offset of a layer.
		bool_or(l -> 'annotations' ?| '{io.github.containers.zstd-chunked.manifest-checksum,
			containerd.io/snapshot/stargz/toc.digest}') AS partial
	INTO layers FROM jsonb_path_query(document, '$.layers[*] ? (@ != null)') l
	CROSS JOIN LATERAL lower(coalesce(l ->> 'mediaType', '')) AS t(name);
	IF layers.nested OR config_type ~ manifest_type THEN
		fault := coalesce(fault, 'a layer or the config has the media type of another part of an image');
	END IF;
	documents := layers.file_systems = 0 AND config_type ~ image_config;
	unpacked := fault IS NOT NULL OR (layers.partial AND documents OR layers.file_systems > 0
		AND lower(document ->> 'mediaType') LIKE 'application/vnd.docker.%') IS TRUE;
	IF layers.file_systems BETWEEN 1 AND layers.total - 1 THEN
		fault := coalesce(fault,
			'only some layers have a file system type, so clients unpack different layers');
	END IF;
	IF NOT unpacked AND layers.total > 0 AND (p_attachment OR layers.file_systems > 0
		OR config_type IN ('', 'application/octet-stream', 'application/json', 'text/html')) THEN
		config := nullif(document #>> '{config,digest}', digest_text(:DIGEST_SHA256::smallint, sha256('{}')));
		layer := CASE WHEN documents THEN document #>> '{layers,0,digest}' END;
	END IF;
END $$;

-- Returns image, attachment or other for a manifest that is not an index.
CREATE OR REPLACE FUNCTION manifest_own_class(m manifest) RETURNS text LANGUAGE plpgsql STABLE AS $$
DECLARE
	class text := manifest_content_class(m.bytes, m.subject_digest IS NOT NULL);
BEGIN
	IF class = 'image' THEN
		RETURN class;
	ELSIF class = 'attachment' AND manifest_json(m.bytes) #>> '{config,mediaType}'
		= 'application/vnd.cncf.helm.config.v1+json' THEN
		class := 'other';	-- Helm installs a chart whether or not it has a subject
	END IF;
	RETURN CASE WHEN coalesce((SELECT i.unpackable FROM version_inspection i WHERE i.manifest_id = m.id),
		(manifest_unpacking(m.bytes)).unpacked) THEN 'image' ELSE class END;
END $$;

-- The inspection that a manifest still needs; no row if it needs none.
CREATE OR REPLACE FUNCTION inspection_needed(p_manifest_id bigint) RETURNS SETOF inspection
LANGUAGE plpgsql STABLE ROWS 1 AS $$
DECLARE
	m manifest;
	class text;
BEGIN
	IF EXISTS (SELECT FROM version_scan s WHERE s.manifest_id = p_manifest_id)
		OR EXISTS (SELECT FROM version_inspection i WHERE i.manifest_id = p_manifest_id AND i.due_at IS NULL)
	THEN
		RETURN;
	END IF;
	SELECT * INTO m FROM manifest l WHERE l.id = p_manifest_id;
	class := CASE m.kind
		WHEN :MANIFEST_IMAGE THEN manifest_content_class(m.bytes, m.subject_digest IS NOT NULL) END;
	IF class <> 'image' THEN
		RETURN QUERY SELECT m.id, m.package_id, u.config, u.layer
		FROM manifest_unpacking(m.bytes, class = 'attachment') u WHERE coalesce(u.config, u.layer) IS NOT NULL;
	END IF;
END $$;

CREATE OR REPLACE FUNCTION inspection_for_pull(p_manifest_id bigint) RETURNS SETOF inspection
LANGUAGE plpgsql STABLE ROWS 1 AS $$
BEGIN
	RETURN QUERY SELECT i.* FROM inspection_needed(p_manifest_id) i
	WHERE EXISTS (SELECT FROM policies_of(i.package_id) y WHERE y.enforced_since IS NOT NULL)
	OR EXISTS (SELECT FROM package_alias a WHERE a.package_id = i.package_id AND alias_guarded(a));
END $$;

-- Queues the inspection of a manifest, and returns whether it needs one. A blob that a cache has not stored is left to
-- the first pull.
CREATE OR REPLACE FUNCTION inspection_enqueue(p_manifest_id bigint) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	job inspection;
BEGIN
	SELECT * INTO job FROM inspection_needed(p_manifest_id);
	IF FOUND AND NOT EXISTS (SELECT FROM manifest_missing_blob b WHERE b.manifest_id = p_manifest_id
		AND digest_text(b.algorithm, b.digest) IN (job.config, job.layer)) THEN
		INSERT INTO version_inspection (manifest_id, due_at) VALUES (p_manifest_id, now())
		ON CONFLICT DO NOTHING;
	END IF;
	RETURN job.manifest_id IS NOT NULL;
END $$;

CREATE OR REPLACE FUNCTION inspection_claim() RETURNS SETOF inspection LANGUAGE plpgsql ROWS 1
SET enable_sort = off AS $$
DECLARE
	id bigint;
BEGIN
	UPDATE version_inspection i SET due_at = now() + interval '1 minute'
	WHERE i.manifest_id = (SELECT l.manifest_id FROM version_inspection l WHERE l.due_at <= now()
		ORDER BY l.due_at LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING i.manifest_id INTO id;
	IF FOUND THEN
		RETURN QUERY SELECT n.* FROM inspection_needed(id) n
		JOIN manifest m ON m.id = n.manifest_id AND m.deleted_at IS NULL
		JOIN package p ON p.id = n.package_id AND p.deleted_at IS NULL;
		IF NOT FOUND THEN	-- a restore queues it again
			DELETE FROM version_inspection i WHERE i.manifest_id = id;
		END IF;
	END IF;
END $$;

CREATE OR REPLACE FUNCTION inspection_finish(p_manifest_id bigint, p_unpackable boolean)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	in_package bigint;
BEGIN
	SELECT m.package_id INTO in_package FROM manifest m WHERE m.id = p_manifest_id FOR KEY SHARE;
	IF FOUND THEN
		INSERT INTO version_inspection (manifest_id, unpackable) VALUES (p_manifest_id, p_unpackable)
		ON CONFLICT (manifest_id) DO UPDATE SET unpackable = excluded.unpackable, due_at = NULL;
		PERFORM trust_enqueue(in_package, p_manifest_id, true, p_unpackable, true);
	END IF;
END $$;

-- Why no scan can cover what clients unpack from an image or an index; NULL if a scan can. containerd takes an index
-- entry from its `data` or `urls` without a request that a policy could refuse.
CREATE OR REPLACE FUNCTION manifest_scan_fault(m manifest) RETURNS text LANGUAGE plpgsql STABLE AS $$
DECLARE
	fault text := (manifest_unpacking(m.bytes)).fault;
BEGIN
	IF fault IS NOT NULL OR m.kind = :MANIFEST_IMAGE THEN
		RETURN fault;
	END IF;
	RETURN (SELECT 'the index embeds or links to a manifest that the registry has not checked'
		FROM jsonb_path_query(manifest_json(m.bytes),
			'$.manifests[*] ? (@.data != null || exists(@.urls[0]))') e
		CROSS JOIN LATERAL (SELECT CASE WHEN e ->> 'digest' LIKE 'sha256:%' THEN 1 ELSE 2 END,
			decode(substr(e ->> 'digest', 8), 'hex')) AS d(algorithm, digest)
		WHERE EXISTS (SELECT FROM manifest_absent a WHERE a.manifest_id = m.id AND a.algorithm = d.algorithm
			AND a.digest = d.digest)
		OR EXISTS (SELECT FROM manifest c CROSS JOIN LATERAL inspection_needed(c.id)
			WHERE c.package_id = m.package_id AND c.algorithm = d.algorithm AND c.digest = d.digest)
		LIMIT 1);
END $$;

-- A version and those that it lists, at any depth. NULL if they are too many or too large to evaluate as a whole.
CREATE OR REPLACE FUNCTION version_tree(p_manifest_id bigint) RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
DECLARE
	tree bigint[] := versions_below(ARRAY[p_manifest_id], 1000);
BEGIN
	IF (SELECT sum((SELECT m.size FROM manifest m WHERE m.id = q.id)) FROM unnest(tree) AS q(id)) > 16 << 20 THEN
		RETURN NULL;
	END IF;
	RETURN tree;
END $$;

-- Returns image, attachment, index or other. An index that lists only attachments is an attachment.
CREATE OR REPLACE FUNCTION manifest_class(m manifest) RETURNS text LANGUAGE plpgsql STABLE AS $$
DECLARE
	tree bigint[];
BEGIN
	IF m.kind = :MANIFEST_IMAGE THEN
		RETURN manifest_own_class(m);
	END IF;
	tree := version_tree(m.id);
	IF tree IS NULL OR EXISTS (SELECT FROM unnest(tree) AS q(id)
		WHERE (SELECT CASE WHEN c.kind = :MANIFEST_IMAGE THEN manifest_own_class(c) <> 'attachment'
			ELSE EXISTS (SELECT FROM manifest_absent a WHERE a.manifest_id = q.id OFFSET 0)
				OR EXISTS (SELECT FROM manifest_blob b WHERE b.manifest_id = q.id OFFSET 0)
				OR manifest_scan_fault(c) IS NOT NULL END
			FROM manifest c WHERE c.id = q.id))
	THEN
		RETURN 'index';
	END IF;
	RETURN 'attachment';
END $$;

-- The version if it is an image, or the images below an index. Empty for an index that exceeds version_tree(). An index
-- with a manifest_scan_fault() stands in for the images that it hides.
CREATE OR REPLACE FUNCTION version_images(p_manifest_id bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE ROWS 2 AS $$
BEGIN
	RETURN QUERY SELECT q.id FROM unnest(CASE WHEN (SELECT m.kind FROM manifest m WHERE m.id = p_manifest_id) = 2
		THEN version_tree(p_manifest_id) ELSE ARRAY[p_manifest_id] END) AS q(id)
	WHERE (SELECT CASE WHEN m.kind = :MANIFEST_INDEX THEN manifest_scan_fault(m) IS NOT NULL
		-- Only images are scanned, and the lookup is cheaper than parsing.
		WHEN EXISTS (SELECT FROM version_scan s WHERE s.manifest_id = m.id OFFSET 0) THEN true
		ELSE manifest_own_class(m) = 'image' END
		FROM manifest m WHERE m.id = q.id);
END $$;
