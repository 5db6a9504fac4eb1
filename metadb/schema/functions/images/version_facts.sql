-- Classifies a version and determines its platform and size. The kind and the platform are set when it is pushed; the
-- size also depends on other versions. Pull policies use none of these: see manifest_classes.sql.
--
-- version_variety() classifies a version by its content. Where the content is inconclusive, a tag such as
-- sha256-HEX.sig decides, and the result remains when that tag is moved or deleted.

-- The media type of a manifest's first layer; NULL if it has none or PostgreSQL cannot parse it.
CREATE OR REPLACE FUNCTION first_layer_type(bytes bytea) RETURNS text LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	RETURN convert_from(bytes, 'UTF8')::json #>> '{layers,0,mediaType}';
EXCEPTION WHEN data_exception OR program_limit_exceeded THEN
	RETURN NULL;
END $$;

-- 1 image, 2 index, 3 artifact, 4 attestation, 5 signature. layer_type: of its first layer, '' for none. All Sigstore
-- bundles have the same type, and an annotation identifies their content.
CREATE OR REPLACE FUNCTION version_variety(its_kind smallint, artifact_type text, layer_type text,
	annotations jsonb)
RETURNS smallint LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE
	WHEN layer_type IS NULL THEN NULL
	WHEN its_kind = :MANIFEST_INDEX THEN CASE artifact_type
	WHEN 'application/vnd.buildkit.cacheconfig.v0' THEN :VERSION_ARTIFACT ELSE :VERSION_INDEX END
	WHEN layer_type IN ('application/vnd.in-toto+json', 'application/vnd.dsse.envelope.v1+json')
		THEN :VERSION_ATTESTATION
	WHEN layer_type = 'application/vnd.dev.cosign.simplesigning.v1+json'
		OR artifact_type IN ('application/vnd.cncf.notary.signature',
			'application/vnd.dev.cosign.artifact.sig.v1+json') THEN :VERSION_SIGNATURE
	WHEN artifact_type LIKE 'application/vnd.dev.sigstore.bundle.%'
		OR layer_type LIKE 'application/vnd.dev.sigstore.bundle.%' THEN
		CASE WHEN coalesce(annotations ->> 'dev.sigstore.bundle.predicateType',
			'https://sigstore.dev/cosign/sign/v1') = 'https://sigstore.dev/cosign/sign/v1'
		THEN :VERSION_SIGNATURE ELSE :VERSION_ATTESTATION END
	WHEN layer_type LIKE 'application/vnd.ollama.image.%' THEN :VERSION_ARTIFACT	-- with Docker's config type
	WHEN artifact_type IN ('application/vnd.oci.image.config.v1+json',
		'application/vnd.docker.container.image.v1+json') THEN :VERSION_IMAGE
	ELSE :VERSION_ARTIFACT END::smallint
$$;

-- The same, given the digest of the subject. An SBOM or an in-toto statement that is attached to a subject is an
-- attestation. One without a subject is published for its own sake, and remains an artifact.
CREATE OR REPLACE FUNCTION version_variety(p_kind smallint, p_artifact_type text, p_layer_type text,
	p_annotations jsonb, p_subject bytea)
RETURNS smallint LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE WHEN p_subject IS NOT NULL AND p_kind = :MANIFEST_IMAGE
		AND coalesce(p_artifact_type, '') || ' ' || p_layer_type
		~* '\m(spdx3?|cyclonedx|syft|sbom|in-toto)\M' THEN :VERSION_ATTESTATION::smallint
	ELSE version_variety(p_kind, p_artifact_type, p_layer_type, p_annotations) END
$$;

-- Before version 0.21, BuildKit exports its cache as an index of layers and a config. As for a manifest, the config's
-- type stands in for the artifact type, except in a referrer, whose type the referrers API must report unchanged.
CREATE OR REPLACE FUNCTION index_artifact_type(p_artifact_type text, p_subject bytea, p_bytes bytea)
RETURNS text LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	RETURN coalesce(p_artifact_type, CASE WHEN p_subject IS NULL AND manifest_json(p_bytes)
		@> '{"manifests": [{"mediaType": "application/vnd.buildkit.cacheconfig.v0"}]}'
		THEN 'application/vnd.buildkit.cacheconfig.v0' END);
END $$;

-- 1 for an image with file system layers, 3 for a Helm chart, else NULL. No tag makes these a signature or an
-- attestation. The config's type alone is inconclusive: cosign uses that of images.
CREATE OR REPLACE FUNCTION variety_certain(p_artifact_type text, p_bytes bytea)
RETURNS smallint LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	RETURN CASE WHEN p_artifact_type = 'application/vnd.cncf.helm.config.v1+json' THEN 3
		WHEN p_artifact_type IN ('application/vnd.oci.image.config.v1+json',
			'application/vnd.docker.container.image.v1+json')
		AND first_layer_type(p_bytes) ~ '^application/vnd[.](oci[.]image[.]layer|docker[.]image[.]rootfs)[.]'
		THEN 1 END;
END $$;

-- An image index lists a SOCI index with the platform of the image that it describes, but it has no platform itself.
CREATE OR REPLACE FUNCTION is_soci_index(p_artifact_type text, p_bytes bytea)
RETURNS boolean LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	RETURN CASE p_artifact_type WHEN 'application/vnd.amazon.soci.index.v2+json'
		THEN manifest_content_class(p_bytes, false) = 'other'
			AND first_layer_type(p_bytes) = 'application/octet-stream' END IS TRUE;
END $$;

-- Copies an index's descriptions to those of its children (sorted) that lack them. A NULL platform marks an
-- attestation, unless the child has file system layers. Usually nothing is written.
-- OS details may be added later than the platform.
CREATE OR REPLACE FUNCTION children_describe(in_package bigint, algs smallint[], digs bytea[], platforms text[],
	details text[])
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	t record;
BEGIN
	FOR t IN SELECT m.id, w.platform, w.details::jsonb AS details
		FROM unnest(algs, digs, platforms, details) AS w(alg, dig, platform, details)
		CROSS JOIN LATERAL (SELECT l.id FROM manifest l WHERE l.package_id = in_package
			AND l.algorithm = w.alg AND l.digest = w.dig AND l.variety IS DISTINCT FROM :VERSION_ATTESTATION
			AND (w.platform IS NULL OR l.platform IS NULL AND NOT is_soci_index(l.artifact_type, l.bytes)
				OR (w.details IS NOT NULL AND l.os_details IS NULL)) LIMIT 1 FOR NO KEY UPDATE) m
	LOOP
		UPDATE manifest l SET platform = coalesce(l.platform, t.platform),
			os_details = coalesce(l.os_details, t.details),
			variety = CASE WHEN t.platform IS NULL
				THEN coalesce(variety_certain(l.artifact_type, l.bytes), 4) ELSE l.variety END
		WHERE l.id = t.id;
	END LOOP;
END $$;

-- Returns NULL if PostgreSQL cannot parse it as JSON.
CREATE OR REPLACE FUNCTION manifest_json(bytes bytea) RETURNS jsonb LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN
	RETURN convert_from(bytes, 'UTF8')::jsonb;
EXCEPTION WHEN data_exception OR program_limit_exceeded THEN
	RETURN NULL;
END $$;

-- As platform_text() of gateway/text/platform.h.
CREATE OR REPLACE FUNCTION version_platform(p jsonb) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE WHEN p ->> 'os' ~ '^[A-Za-z0-9._-]{1,64}$' AND p ->> 'architecture' ~ '^[A-Za-z0-9._-]{1,64}$'
		AND (p ->> 'os' <> 'unknown' OR p ->> 'architecture' <> 'unknown')
		THEN (p ->> 'os') || '/' || (p ->> 'architecture')
			|| CASE WHEN p ->> 'variant' ~ '^[A-Za-z0-9._-]{1,64}$' THEN '/' || (p ->> 'variant')
			ELSE '' END
	END
$$;

-- Corrects what earlier releases stored for caches in index form, attached SBOMs, ollama models, SOCI indexes, and
-- images that had only a signature's tag, and queues versions without a size. Checks the next p_most versions, newest
-- first, and returns how many it has finished. It stops at a locked version, where the next call resumes.
CREATE OR REPLACE FUNCTION versions_reclassify(p_most integer) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	upto bigint;
	finished bigint := 0;
	m manifest;
	corrected smallint;
	soci boolean;
BEGIN
	SELECT p.reclassify_upto INTO upto FROM version_count_place p WHERE p.reclassify_upto > 0
	FOR UPDATE SKIP LOCKED;
	IF NOT FOUND THEN
		RETURN 0;
	END IF;
	FOR m IN SELECT * FROM manifest l WHERE l.id <= upto ORDER BY l.id DESC LIMIT p_most LOOP
		corrected := NULL;
		soci := m.platform IS NOT NULL AND is_soci_index(m.artifact_type, m.bytes);
		IF m.variety = :VERSION_INDEX AND EXISTS (SELECT FROM manifest_blob b WHERE b.manifest_id = m.id) THEN
			m.artifact_type := index_artifact_type(m.artifact_type, m.subject_digest, m.bytes);
			corrected := version_variety(m.kind, m.artifact_type, '', NULL);
		ELSIF m.variety IN (:VERSION_IMAGE, :VERSION_ARTIFACT) AND (m.subject_digest IS NOT NULL
			OR position('vnd.ollama.image.' IN m.bytes) > 0) THEN
			corrected := version_variety(m.kind, m.artifact_type, coalesce(first_layer_type(m.bytes), ''),
				m.annotations, m.subject_digest);
		ELSIF m.variety IN (:VERSION_ATTESTATION, :VERSION_SIGNATURE) THEN
			corrected := variety_certain(m.artifact_type, m.bytes);
		END IF;
		IF soci OR corrected <> m.variety AND NOT says_attestation(parent_says(m)) THEN
			PERFORM FROM manifest l WHERE l.id = m.id FOR NO KEY UPDATE SKIP LOCKED;
			IF NOT FOUND THEN
				UPDATE version_count_place SET reclassify_upto = m.id;
				RETURN finished;
			END IF;
			UPDATE manifest l SET variety = coalesce(corrected, m.variety), artifact_type = m.artifact_type,
				platform = CASE WHEN NOT soci THEN l.platform END
			WHERE l.id = m.id AND l.variety = m.variety;
		END IF;
		INSERT INTO version_size_due (manifest_id) SELECT m.id WHERE m.compressed_size IS NULL;
		finished := finished + 1;
	END LOOP;
	UPDATE version_count_place SET reclassify_upto = CASE WHEN finished = p_most THEN m.id - 1 ELSE 0 END;
	RETURN finished;
END $$;

-- Stores the sizes that a push cannot know cheaply: those of indexes, and of versions whose parts arrive later. Takes
-- up to p_most rows from the queue, and returns whether more work remains. A locked version is queued again.
CREATE OR REPLACE FUNCTION versions_measure(p_most integer) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	deadline CONSTANT timestamptz := clock_timestamp() + interval '200 ms';
	due record;
	m record;
	total bigint;
BEGIN
	FOR due IN SELECT q.manifest_id, array_agg(q.id) AS ids FROM (SELECT * FROM version_size_due l
		ORDER BY l.id LIMIT p_most FOR UPDATE SKIP LOCKED) q GROUP BY 1 ORDER BY min(q.id)
	LOOP
		DELETE FROM version_size_due l WHERE l.id = ANY (due.ids);
		SELECT l.package_id, l.algorithm, l.digest, l.compressed_size INTO m FROM manifest l
		WHERE l.id = due.manifest_id FOR NO KEY UPDATE SKIP LOCKED;
		IF NOT FOUND THEN
			INSERT INTO version_size_due (manifest_id)
			SELECT l.id FROM manifest l WHERE l.id = due.manifest_id;
			CONTINUE;
		END IF;
		total := (version_sizes(due.manifest_id, 20000)).compressed;
		IF total IS DISTINCT FROM m.compressed_size THEN
			UPDATE manifest l SET compressed_size = total WHERE l.id = due.manifest_id;
			INSERT INTO version_size_due (manifest_id) SELECT c.manifest_id FROM manifest_child c
			WHERE c.package_id = m.package_id AND c.algorithm = m.algorithm AND c.digest = m.digest
			LIMIT 1000;
		END IF;
		p_most := p_most - cardinality(due.ids);
		IF p_most = 0 OR clock_timestamp() > deadline THEN
			RETURN true;
		END IF;
	END LOOP;
	RETURN false;
END $$;

-- Classifies versions that older releases stored without a variety. Only the platform from their index is available
-- here; the one in their config is added by their next push.
CREATE OR REPLACE FUNCTION versions_describe(most integer, OUT seen bigint, OUT gone bigint) LANGUAGE plpgsql AS $$
DECLARE
	m manifest;
	said jsonb;
	what smallint;
BEGIN
	seen := 0;
	IF adopted() THEN
		FOR m IN SELECT * FROM manifest WHERE variety IS NULL ORDER BY id LIMIT most
			FOR NO KEY UPDATE SKIP LOCKED
		LOOP
			IF m.kind = :MANIFEST_INDEX THEN
				m.artifact_type := index_artifact_type(m.artifact_type, m.subject_digest, m.bytes);
			END IF;
			what := version_variety(m.kind, m.artifact_type, coalesce(first_layer_type(m.bytes), ''),
				m.annotations, m.subject_digest);
			said := parent_says(m);
			IF says_attestation(said) THEN
				what := :VERSION_ATTESTATION;
			ELSIF what IN (:VERSION_IMAGE, :VERSION_ARTIFACT) THEN
				what := coalesce(variety_by_tags(m.id), what);
			END IF;
			UPDATE manifest SET variety = what, artifact_type = m.artifact_type,
				platform = CASE WHEN what IN (:VERSION_IMAGE, :VERSION_ARTIFACT)
					THEN coalesce(platform, version_platform(said -> 'platform')) END
			WHERE id = m.id;
			seen := seen + 1;
		END LOOP;
		IF versions_measure(most) THEN
			seen := most;
		ELSIF seen < most THEN
			seen := seen + versions_reclassify(most - seen::integer);
		END IF;
	END IF;
	gone := seen;
END $$;

-- A version's distinct blobs; for an index, those of its children at any depth. refs: the number of references in that
-- tree. alone: no other version of the package, live or restorable, has it. A single row without a digest means that
-- there are more than `most` references to blobs or to manifests.
CREATE OR REPLACE FUNCTION version_blobs(which bigint, most bigint)
RETURNS TABLE (algorithm smallint, digest bytea, size bigint, refs bigint, alone boolean)
LANGUAGE plpgsql STABLE ROWS 10 AS $$
#variable_conflict use_column
DECLARE
	tree bigint[] := ARRAY[which];
	elsewhere bigint[] := '{}';
BEGIN
	IF (SELECT m.kind FROM manifest m WHERE m.id = which) = 2 THEN
		tree := versions_below(tree, most);
		IF tree IS NULL THEN
			RETURN QUERY SELECT NULL::smallint, NULL::bytea, 0::bigint, most + 1, false;
			RETURN;
		END IF;
		elsewhere := versions_shared(tree, which);
		IF cardinality(elsewhere) > 0 THEN
			elsewhere := versions_below(elsewhere, most);
		END IF;
	END IF;
	RETURN QUERY SELECT b.algorithm, b.digest, s.size, b.n, NOT b.shared AND h.held = b.n
	FROM (SELECT r.package_id, r.algorithm, r.digest, count(*) AS n, bool_or(r.shared) AS shared
		FROM (SELECT l.package_id, l.algorithm, l.digest, v.id IN (SELECT unnest(elsewhere)) AS shared
			FROM unnest(tree) AS v(id)
			CROSS JOIN LATERAL (SELECT * FROM manifest_blob
				WHERE manifest_blob.manifest_id = v.id LIMIT most + 1) l
			LIMIT most + 1) r
		GROUP BY r.package_id, r.algorithm, r.digest) b
	CROSS JOIN LATERAL (SELECT blob.size FROM blob
		WHERE blob.algorithm = b.algorithm AND blob.digest = b.digest LIMIT 1) s
	CROSS JOIN LATERAL (SELECT count(*) AS held FROM (SELECT FROM manifest_blob l
		WHERE l.package_id = b.package_id AND l.algorithm = b.algorithm AND l.digest = b.digest
		LIMIT b.n + 1) few) h;
END $$;

-- The total and the exclusive bytes of version_blobs(); NULL if there are more than `most` references.
CREATE OR REPLACE FUNCTION version_sizes(which bigint, most bigint, OUT compressed bigint, OUT alone bigint)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	refs bigint;
BEGIN
	SELECT coalesce(sum(b.refs), 0), coalesce(sum(b.size), 0), coalesce(sum(b.size) FILTER (WHERE b.alone), 0)
	INTO refs, compressed, alone FROM version_blobs(which, most) b;
	IF refs > most THEN
		compressed := NULL;
		alone := NULL;
	END IF;
END $$;

-- The facts that lists and pages show for a version.
CREATE OR REPLACE FUNCTION version_facts(which bigint, OUT variety smallint, OUT platform text,
	OUT compressed bigint, OUT alone bigint)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	SELECT coalesce(m.variety, variety_undecided(m.id)), m.platform INTO variety, platform
	FROM manifest m WHERE m.id = which;
	SELECT s.compressed, s.alone INTO compressed, alone FROM version_sizes(which, 256) s;
END $$;

-- 4 attestation, 5 signature; NULL if the tag implies nothing about its version.
CREATE OR REPLACE FUNCTION tag_variety(its_name text) RETURNS smallint LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE substring(its_name FROM '^sha(?:256-[0-9a-f]{64}|512-[0-9a-f]{128})[.](sig|att|sbom)$')
	WHEN 'sig' THEN 5 WHEN 'att' THEN 4 WHEN 'sbom' THEN 4 END::smallint
$$;

-- By its tags. NULL if they imply nothing, it also has an ordinary tag, or its content is conclusive.
CREATE OR REPLACE FUNCTION variety_by_tags(which bigint) RETURNS smallint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT max(tag_variety(t.name)) FROM tag t WHERE t.manifest_id = which
		HAVING NOT bool_or(tag_counts(t.name))
		AND (SELECT variety_certain(m.artifact_type, m.bytes) FROM manifest m WHERE m.id = which) IS NULL);
END $$;

-- The variety of a version that is not classified yet: an image or an index, unless it is a signature or attestation.
CREATE OR REPLACE FUNCTION variety_undecided(which bigint) RETURNS smallint LANGUAGE plpgsql STABLE AS $$
DECLARE
	m record;
	what smallint;
BEGIN
	SELECT l.kind, l.artifact_type, l.bytes, l.annotations, l.subject_digest INTO m FROM manifest l
	WHERE l.id = which;
	what := version_variety(m.kind, m.artifact_type, coalesce(first_layer_type(m.bytes), ''), m.annotations,
		m.subject_digest);
	RETURN CASE WHEN what IN (:VERSION_ATTESTATION, :VERSION_SIGNATURE) THEN what
		WHEN what <> :VERSION_INDEX THEN coalesce(variety_by_tags(which), m.kind) ELSE m.kind END;
END $$;

-- An index's descriptor for one of its manifests, or NULL.
CREATE OR REPLACE FUNCTION index_says(index_id bigint, alg smallint, dig bytea)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT d FROM manifest m
		CROSS JOIN LATERAL jsonb_path_query(manifest_json(m.bytes), '$.manifests[*]') AS d
		WHERE m.id = index_id AND d ->> 'digest' = digest_text(alg, dig) LIMIT 1);
END $$;

-- The same from any index that lists the manifest.
CREATE OR REPLACE FUNCTION parent_says(p_child manifest) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT index_says(c.manifest_id, c.algorithm, c.digest) FROM manifest_child c
		WHERE c.package_id = p_child.package_id AND c.algorithm = p_child.algorithm
		AND c.digest = p_child.digest LIMIT 1);
END $$;

CREATE OR REPLACE FUNCTION says_attestation(said jsonb) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
	SELECT coalesce(said -> 'annotations' ->> 'vnd.docker.reference.type' = 'attestation-manifest', false)
	OR coalesce(said -> 'platform' ->> 'os' = 'unknown'
		AND said -> 'platform' ->> 'architecture' = 'unknown', false)
$$;

CREATE OR REPLACE FUNCTION tags_say_what(which bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE manifest SET variety = w.what FROM variety_by_tags(which) AS w(what)
	WHERE id = which AND variety IN (:VERSION_IMAGE, :VERSION_ARTIFACT) AND w.what IS NOT NULL;
END $$;

CREATE OR REPLACE FUNCTION version_is_back() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	PERFORM tags_say_what(NEW.id);
	RETURN NULL;
END $$;

-- As platform_read() of gateway/text/platform.h.
CREATE OR REPLACE FUNCTION platform_details(p jsonb) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT nullif(jsonb_strip_nulls(jsonb_build_object(
		'os.version', (SELECT v FROM
			jsonb_path_query(p, '$."os.version" ? (@ like_regex "^[A-Za-z0-9._-]{1,64}$")') v),
		'os.features', nullif(jsonb_path_query_array(p,
			'$."os.features"[0 to 15] ? (@ like_regex "^[A-Za-z0-9._-]{1,64}$")'), '[]'))), '{}')::text
$$;

-- The versions in an index's tree that an index outside it also lists.
CREATE OR REPLACE FUNCTION versions_shared(tree bigint[], root bigint) RETURNS bigint[] LANGUAGE plpgsql STABLE
SET enable_bitmapscan = off AS $$
BEGIN
	RETURN ARRAY(SELECT t.id FROM unnest(tree) AS t(id)
		CROSS JOIN LATERAL (SELECT m.package_id, m.algorithm, m.digest FROM manifest m
			WHERE m.id = t.id LIMIT 1) m
		WHERE t.id <> root AND EXISTS (SELECT FROM (SELECT p.manifest_id FROM manifest_child p
			WHERE p.package_id = m.package_id AND p.algorithm = m.algorithm AND p.digest = m.digest
			LIMIT cardinality(tree) + 1) p WHERE p.manifest_id NOT IN (SELECT unnest(tree))));
END $$;

-- The first p_most live versions that are attached to p_version, oldest first: its referrers, and the signatures and
-- attestations that cosign's older format attaches with the tags sha256-HEX.sig, .att and .sbom.
CREATE OR REPLACE FUNCTION version_attachments(p_version bigint, p_most integer)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE ROWS 2 SET enable_bitmapscan = off AS $$
DECLARE
	v record;
BEGIN
	SELECT m.package_id, m.algorithm, m.digest, replace(digest_text(m.algorithm, m.digest), ':', '-') AS prefix
	INTO v FROM manifest m WHERE m.id = p_version;
	RETURN QUERY SELECT subject_referrers(v.package_id, v.algorithm, v.digest, 0, p_most)
	UNION SELECT t.manifest_id FROM unnest(ARRAY['.sig', '.att', '.sbom']) AS s(suffix)
		CROSS JOIN LATERAL (SELECT l.manifest_id FROM tag l WHERE l.package_id = v.package_id
			AND l.name = v.prefix || s.suffix LIMIT 1) t
		WHERE NOT version_standalone(t.manifest_id)
	ORDER BY 1 LIMIT p_most;
END $$;

-- What lists show beside a version. signed: a signature is attached; it is not verified. has_sbom: an attestation that
-- is attached, or that BuildKit listed in the index, names an SBOM format in its manifest. immutable_tags: a JSON
-- array of at most 1,000 names, or NULL.
CREATE OR REPLACE FUNCTION version_marks(p_package bigint, p_version bigint, OUT signed boolean,
	OUT has_sbom boolean, OUT immutable_tags text)
LANGUAGE plpgsql STABLE SET enable_bitmapscan = off AS $$
DECLARE
	related bigint[] := ARRAY(SELECT version_attachments(p_version, 30));
BEGIN
	signed := EXISTS (SELECT FROM unnest(related) AS q(id) WHERE (SELECT coalesce(m.variety,
		variety_undecided(m.id)) FROM manifest m WHERE m.id = q.id) = 5);
	related := related || ARRAY(SELECT k.id
		FROM (SELECT * FROM manifest_child l WHERE l.manifest_id = p_version LIMIT 100) c
		CROSS JOIN LATERAL (SELECT m.id FROM manifest m WHERE m.package_id = c.package_id
			AND m.algorithm = c.algorithm AND m.digest = c.digest LIMIT 1) k);
	has_sbom := EXISTS (SELECT FROM (SELECT a.bytes FROM unnest(related) AS q(id)
		CROSS JOIN LATERAL (SELECT m.variety, m.bytes FROM manifest m WHERE m.id = q.id LIMIT 1) a
		WHERE a.variety = :VERSION_ATTESTATION LIMIT 10) s
		WHERE encode(substring(s.bytes FOR 16384), 'escape') ~* '\m(spdx3?|cyclonedx|syft|sbom)\M');
	immutable_tags := (SELECT json_agg(n.name)
		FROM (SELECT versions_immutable_tags(p_package, ARRAY[p_version], 1000) ORDER BY 1 LIMIT 1000) n(name));
END $$;
