-- Signatures and attestations: discovery and verification results. vex.sql evaluates their VEX statements.
--
-- version_attachment has a row for each live attachment that has a subject. The subject comes from the manifest, from
-- a tag such as sha256-HEX.sig, or from the entry in BuildKit's index. A row's subject never changes: the row is
-- deleted and inserted again, without its result.
--
-- A result is current if checked_with equals attachment_revisions(). Otherwise it stands until a scanner has verified
-- the attachment again. Readers ignore signers that the package's owner does not have (any more).

-- The format of an attachment, by its content; NULL if the manifest is no attachment, or is an index.
CREATE OR REPLACE FUNCTION attachment_format(p_manifest manifest) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF p_manifest.kind <> :MANIFEST_IMAGE OR manifest_class(p_manifest) <> 'attachment' THEN
		RETURN NULL;
	END IF;
	RETURN (SELECT CASE
		WHEN p_manifest.artifact_type = 'application/vnd.cncf.notary.signature' THEN 'notation'
		WHEN bool_and(l.type LIKE 'application/vnd.dev.sigstore.bundle%') THEN 'bundle'
		WHEN bool_and(l.type IN ('application/vnd.dev.cosign.simplesigning.v1+json',
			'application/vnd.dsse.envelope.v1+json')) THEN 'tag'
		WHEN bool_and(l.type = 'application/vnd.in-toto+json') AND (p_manifest.subject_digest IS NULL
			OR p_manifest.artifact_type = 'application/vnd.docker.attestation.manifest.v1+json')
			THEN 'buildkit'
		ELSE 'other' END
	FROM (SELECT t #>> '{}' FROM jsonb_path_query(manifest_json(p_manifest.bytes), '$.layers[*].mediaType') t)
		AS l(type));
END $$;

-- The revisions of the signers that an attachment must be checked with; NULL if scanners do not read its format.
CREATE OR REPLACE FUNCTION attachment_revisions(p_package_id bigint, p_format text)
RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF p_format IN ('bundle', 'tag') THEN
		RETURN ARRAY(SELECT s.revision FROM package_signers(p_package_id) s ORDER BY 1);
	END IF;
	RETURN CASE WHEN p_format = 'buildkit' THEN '{}'::bigint[] END;
END $$;

-- The versions that have the tags sha256-HEX.sig, .att and .sbom of a digest.
CREATE OR REPLACE FUNCTION attachment_tags(p_package_id bigint, p_subject text)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE ROWS 1 AS $$
BEGIN
	RETURN QUERY SELECT t.manifest_id FROM unnest(ARRAY['.sig', '.att', '.sbom']) AS s(suffix)
	CROSS JOIN LATERAL (SELECT l.manifest_id FROM tag l WHERE l.package_id = p_package_id
		AND l.name = replace(p_subject, ':', '-') || s.suffix LIMIT 1) t;
END $$;

-- The live version with this digest, or NULL.
CREATE OR REPLACE FUNCTION attachment_subject(p_package_id bigint, p_subject text)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT m.id FROM manifest m WHERE m.package_id = p_package_id
		AND m.algorithm = CASE WHEN p_subject LIKE 'sha256:%' THEN 1 ELSE 2 END
		AND m.digest = decode(substr(p_subject, 8), 'hex') AND m.deleted_at IS NULL);
END $$;

-- Queues the subject of an attachment, and the versions that inherit from it.
CREATE OR REPLACE FUNCTION attachment_mark_subject(p_package_id bigint, p_subject text)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM trust_mark(p_package_id, v.id) FROM attachment_subject(p_package_id, p_subject) AS m(id)
	CROSS JOIN LATERAL unnest(coalesce(versions_below(ARRAY[m.id], 1000), '{0}')) AS v(id) WHERE m.id IS NOT NULL;
END $$;

-- Records a manifest as an attachment of p_subject and queues its verification. Returns false if the manifest is no
-- attachment or already has a subject.
CREATE OR REPLACE FUNCTION attachment_add(p_manifest manifest, p_subject text, p_by_tag boolean)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	found_format text;
BEGIN
	IF EXISTS (SELECT FROM version_attachment a WHERE a.manifest_id = p_manifest.id) THEN
		RETURN false;
	END IF;
	found_format := attachment_format(p_manifest);
	IF found_format IS NULL THEN
		RETURN false;
	END IF;
	INSERT INTO version_attachment (manifest_id, package_id, subject, format, state, by_tag)
	VALUES (p_manifest.id, p_manifest.package_id, p_subject, found_format, CASE
		WHEN found_format IN ('bundle', 'tag') THEN 'waiting'
		WHEN found_format = 'notation' THEN 'unsupported' ELSE 'unsigned' END, p_by_tag)
	ON CONFLICT (manifest_id) DO NOTHING;
	IF found_format IN ('bundle', 'tag', 'buildkit') THEN
		PERFORM verify_enqueue(p_manifest.id);
	END IF;
	PERFORM attachment_mark_subject(p_manifest.package_id, p_subject);
	RETURN true;
END $$;

-- Makes the rows of a subject agree with its tags. To add a signature, cosign pushes a manifest with one more layer
-- and moves the tag. That manifest takes over the previous result, so that the subject stays signed in between.
CREATE OR REPLACE FUNCTION attachment_sync_tags(p_package_id bigint, p_subject text)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	tagged bigint[] := ARRAY(SELECT attachment_tags(p_package_id, p_subject));
	m manifest;
BEGIN
	FOR m IN SELECT l.* FROM unnest(tagged) AS q(id)
		CROSS JOIN LATERAL (SELECT * FROM manifest WHERE manifest.id = q.id LIMIT 1) l
		WHERE l.subject_digest IS NULL
	LOOP
		CONTINUE WHEN NOT attachment_add(m, p_subject, true);
		UPDATE version_attachment a SET state = o.state, predicate_type = o.predicate_type,
			signer_ids = o.signer_ids, provenance = o.provenance, vex = o.vex
		FROM version_attachment o
		WHERE a.manifest_id = m.id AND a.format = o.format AND o.package_id = p_package_id
		AND o.subject = p_subject AND o.by_tag AND o.state = 'verified' AND o.manifest_id <> ALL (tagged)
		AND manifest_json(m.bytes) -> 'layers'
			@> (SELECT manifest_json(l.bytes) -> 'layers' FROM manifest l WHERE l.id = o.manifest_id);
	END LOOP;
	DELETE FROM version_attachment a WHERE a.package_id = p_package_id AND a.subject = p_subject AND a.by_tag
	AND a.manifest_id <> ALL (tagged);
	IF FOUND THEN
		PERFORM attachment_mark_subject(p_package_id, p_subject);
	END IF;
END $$;

-- Updates the attachments that concern a version: its own row, the rows of its tags, those that are attached to it by
-- tags, and those that it lists. The keeper calls this for every version that was pushed, deleted or restored, or
-- that gained or lost a tag. Nothing is written or queued unless something has changed.
CREATE OR REPLACE FUNCTION attachment_notice(p_manifest_id bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	m manifest;
	a version_attachment;
BEGIN
	SELECT * INTO m FROM manifest l WHERE l.id = p_manifest_id;
	SELECT * INTO a FROM version_attachment l WHERE l.manifest_id = p_manifest_id;
	IF a.by_tag THEN
		PERFORM attachment_sync_tags(a.package_id, a.subject);
	END IF;
	IF m.id IS NULL OR m.deleted_at IS NOT NULL THEN
		DELETE FROM version_attachment l WHERE l.manifest_id = p_manifest_id;
		IF FOUND THEN
			PERFORM attachment_mark_subject(a.package_id, a.subject);
		END IF;
		RETURN;
	END IF;
	IF m.subject_digest IS NOT NULL THEN
		PERFORM attachment_add(m, digest_text(m.subject_algorithm, m.subject_digest), false);
	END IF;
	PERFORM attachment_sync_tags(m.package_id, s.subject) FROM (
		(SELECT replace(split_part(t.name, '.', 1), '-', ':') FROM tag t
			WHERE t.manifest_id = m.id AND t.aside AND tag_variety(t.name) IS NOT NULL LIMIT 100)
		UNION ALL SELECT digest_text(m.algorithm, m.digest)) AS s(subject);
	IF m.kind = :MANIFEST_INDEX AND position('vnd.docker.reference.digest' IN m.bytes) > 0 THEN
		PERFORM attachment_add(c.child, e.subject, false) FROM (
			SELECT d ->> 'digest', d #>> '{annotations,vnd.docker.reference.digest}'
			FROM jsonb_path_query(manifest_json(m.bytes), '$.manifests[*]
				? (@.annotations."vnd.docker.reference.digest" like_regex "^sha256:[0-9a-f]{64}$")
				? (@.digest like_regex "^sha256:[0-9a-f]{64}$")') d LIMIT 100) AS e(digest, subject)
		CROSS JOIN LATERAL (SELECT l AS child FROM manifest l WHERE l.package_id = m.package_id
			AND l.algorithm = :DIGEST_SHA256 AND l.digest = decode(substr(e.digest, 8), 'hex')
			AND l.deleted_at IS NULL
			AND l.subject_digest IS NULL AND attachment_format(l) = 'buildkit' LIMIT 1) c;
	END IF;
	IF a.manifest_id IS NOT NULL THEN
		PERFORM verify_enqueue(m.id) FROM version_attachment l WHERE l.manifest_id = m.id
		AND l.checked_with IS DISTINCT FROM attachment_revisions(l.package_id, l.format);
	END IF;
END $$;

-- The members of a verify job, or NULL if the manifest is no longer an attachment. It records which signers the job
-- was given, so it must be called exactly when the job is leased.
CREATE OR REPLACE FUNCTION attachment_job(p_manifest_id bigint) RETURNS jsonb LANGUAGE plpgsql AS $$
DECLARE
	a version_attachment;
	revisions bigint[];
	signers jsonb;
BEGIN
	SELECT * INTO a FROM version_attachment l WHERE l.manifest_id = p_manifest_id FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		RETURN NULL;
	END IF;
	SELECT coalesce(array_agg(s.revision ORDER BY s.revision), '{}'),
		coalesce(jsonb_agg(signer_effective(s) || jsonb_build_object('id', s.id, 'name', s.name) ORDER BY s.id),
			'[]')
	INTO revisions, signers FROM package_signers(a.package_id) s WHERE a.format <> 'buildkit';
	UPDATE version_attachment l SET claimed_with = revisions WHERE l.manifest_id = p_manifest_id;
	RETURN jsonb_build_object('subject', a.subject, 'format', a.format, 'signers', signers);
END $$;

-- The signers of the package's owner that a JSON array of IDs lists.
CREATE OR REPLACE FUNCTION attachment_signers(p_package_id bigint, p_ids jsonb)
RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN ARRAY(SELECT s.id FROM package_signers(p_package_id) s
		WHERE p_ids @> jsonb_build_array(s.id) ORDER BY 1);
END $$;

-- The same, without the signers in p_ignored.
CREATE OR REPLACE FUNCTION attachment_signers(p_package_id bigint, p_ids jsonb, p_ignored bigint[])
RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN ARRAY(SELECT unnest(attachment_signers(p_package_id, p_ids)) EXCEPT SELECT unnest(p_ignored) ORDER BY 1);
END $$;

-- Converts a scanner's VEX statements to their stored form, and drops those that no signer outside p_ignored has
-- signed. Raises a data_exception if they are malformed.
CREATE OR REPLACE FUNCTION attachment_statements(p_package_id bigint, p_statements jsonb, p_ignored bigint[])
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF jsonb_array_length(p_statements) > 2000 THEN
		RAISE EXCEPTION 'more than 2000 VEX statements' USING ERRCODE = 'data_exception';
	END IF;
	RETURN (SELECT jsonb_agg(jsonb_strip_nulls(jsonb_build_object('names', s.vulnerability || s.aliases,
			'status', s.status, 'time', coalesce(extract(epoch FROM s."timestamp"), 0), 'purls', s.purls,
			'signers', v.ids, 'document', left(s.document, 100))))
		FROM jsonb_to_recordset(p_statements) AS s(vulnerability text, aliases text[], status text,
			"timestamp" timestamptz, purls text[], signers jsonb, document text)
		CROSS JOIN LATERAL attachment_signers(p_package_id, s.signers, p_ignored) AS v(ids)
		WHERE v.ids <> '{}' AND s.vulnerability IS NOT NULL AND s.status IS NOT NULL
		AND coalesce(isfinite(s."timestamp"), true));
END $$;

-- Whether a stored result counts a signer, for the attachment or for one of its VEX statements.
CREATE OR REPLACE FUNCTION attachment_relies_on(p_attachment version_attachment, p_signer_id bigint)
RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT p_signer_id = ANY (p_attachment.signer_ids) OR coalesce(p_attachment.vex, '[]')
		@> jsonb_build_array(jsonb_build_object('signers', ARRAY[p_signer_id]))
$$;

-- Stores the result of a verify job: {"predicate_type", "signers", "source_checked", "reason", "provenance", "vex"} or
-- {"error"}. If the signers or the subject have changed since the job was leased, the result is dropped and the
-- attachment is queued again.
--
-- A scanner may not know a signer's `source`, so such a signer counts only in a result that has `source_checked`.
--
-- After an error, a previous result stands if its signers are unchanged. Otherwise a broken scanner would revoke all
-- signatures as soon as an owner adds a signer, or an upgrade gives one a default source.
CREATE OR REPLACE FUNCTION attachment_finish(p_manifest_id bigint, p_result jsonb) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	a version_attachment;
	previous version_attachment;
	problem text := p_result ->> 'error';
	signers bigint[];
	unchecked bigint[];
	statements jsonb;
BEGIN
	SELECT * INTO a FROM version_attachment l WHERE l.manifest_id = p_manifest_id FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		RETURN;
	ELSIF a.claimed_with IS DISTINCT FROM attachment_revisions(a.package_id, a.format) THEN
		PERFORM trust_mark(a.package_id, a.manifest_id);
		RETURN;
	END IF;
	IF problem IS NULL AND a.format <> 'buildkit' THEN
		BEGIN
			unchecked := ARRAY(SELECT s.id FROM package_signers(a.package_id) s
				WHERE signer_effective(s) ? 'source'
				AND p_result -> 'source_checked' IS DISTINCT FROM 'true');
			signers := attachment_signers(a.package_id, p_result -> 'signers', unchecked);
			statements := attachment_statements(a.package_id, nullif(p_result -> 'vex', 'null'),
				unchecked);
		EXCEPTION WHEN data_exception THEN
			problem := 'invalid VEX statements: ' || SQLERRM;
		END;
	END IF;
	IF problem IS NULL THEN
		previous := a;
		a.state := CASE WHEN a.format = 'buildkit' THEN 'unsigned'
			WHEN signers = '{}' THEN 'untrusted' ELSE 'verified' END;
		a.predicate_type := left(p_result ->> 'predicate_type', 500);
		a.provenance := (SELECT jsonb_object_agg(k, left(p_result -> 'provenance' ->> k, 500))
			FROM unnest(ARRAY['builder', 'source', 'commit']) k
			WHERE jsonb_typeof(p_result -> 'provenance') = 'object');
		a.signer_ids := coalesce(signers, '{}');
		a.vex := statements;
		problem := CASE WHEN attachment_signers(a.package_id, p_result -> 'signers') && unchecked
			THEN 'the scanner did not check the signer''s source; upgrade it, and scan the version again'
			WHEN a.state = 'untrusted' THEN p_result ->> 'reason' END;
		UPDATE signer s SET rejected_image = p.name || '@' || a.subject FROM package p
		WHERE p.id = a.package_id AND s.account_id = p.namespace_id AND s.rejected_image IS NULL
		AND s.unrestricted_revision = ANY (a.checked_with)
		AND attachment_relies_on(previous, s.id) AND NOT attachment_relies_on(a, s.id);
	ELSIF a.state <> 'verified' OR a.checked_with IS NULL OR EXISTS (SELECT FROM package_signers(a.package_id) s
		WHERE NOT ARRAY[s.revision, s.unrestricted_revision] && a.checked_with
		AND attachment_relies_on(a, s.id)) THEN
		a.state := 'failed';
		a.signer_ids := '{}';
		a.provenance := NULL;
		a.vex := NULL;
	END IF;
	UPDATE version_attachment l SET state = a.state, predicate_type = a.predicate_type, signer_ids = a.signer_ids,
		provenance = a.provenance, vex = a.vex, error = left(problem, 500),
		checked_with = a.claimed_with, claimed_with = NULL
	WHERE l.manifest_id = p_manifest_id;
	PERFORM attachment_mark_subject(a.package_id, a.subject);
END $$;

-- A version and the live indexes that list it, at any depth; at most 1,000 of them.
CREATE OR REPLACE FUNCTION version_lineage(p_manifest_id bigint)
RETURNS TABLE (package_id bigint, algorithm smallint, digest bytea) LANGUAGE plpgsql STABLE ROWS 2 AS $$
DECLARE
	ids bigint[] := '{}';
	level bigint[] := ARRAY[p_manifest_id];
BEGIN
	WHILE level <> '{}' LOOP
		ids := ids || level;
		level := ARRAY(SELECT version_parents(level, 'infinity', 1001 - cardinality(ids))
			EXCEPT SELECT unnest(ids));
	END LOOP;
	RETURN QUERY SELECT m.package_id, m.algorithm, m.digest FROM unnest(ids) AS q(id)
	CROSS JOIN LATERAL (SELECT l.package_id, l.algorithm, l.digest FROM manifest l WHERE l.id = q.id LIMIT 1) m;
END $$;

-- The newest live verified attachment of a digest for each predicate type and set of signers. Only signers can add to
-- these, so unverified attachments and copies of verified ones neither displace them nor make this slower.
CREATE OR REPLACE FUNCTION attachments_verified(p_package_id bigint, p_subject text)
RETURNS TABLE (manifest_id bigint, predicate_type text, signer_ids bigint[])
LANGUAGE plpgsql STABLE ROWS 2 SET enable_bitmapscan = off SET enable_sort = off AS $$
BEGIN
	predicate_type := chr(127);
	signer_ids := '{}';
	FOR n IN 1 .. 1000 LOOP
		SELECT l.manifest_id, l.predicate_type, l.signer_ids INTO manifest_id, predicate_type, signer_ids
		FROM version_attachment l WHERE l.package_id = p_package_id AND l.subject = p_subject
		AND l.state = 'verified' AND (l.predicate_type COLLATE "C", l.signer_ids)
			< (attachments_verified.predicate_type, attachments_verified.signer_ids)
		AND (SELECT m.deleted_at IS NULL FROM manifest m WHERE m.id = l.manifest_id)
		ORDER BY l.predicate_type COLLATE "C" DESC, l.signer_ids DESC, l.manifest_id DESC LIMIT 1;
		EXIT WHEN NOT FOUND;
		RETURN NEXT;
	END LOOP;
END $$;

-- Up to 100 live attachments of a version, newest first: its own, those of the indexes that list it, and the BuildKit
-- attestations that it lists. If there are more, it prefers attachments_verified(), and then goes by state. signer_ids
-- has only signers of the package's current owner.
CREATE OR REPLACE FUNCTION version_attachments(p_manifest_id bigint)
RETURNS SETOF version_attachment LANGUAGE plpgsql STABLE ROWS 2 SET enable_bitmapscan = off AS $$
DECLARE
	a version_attachment;
BEGIN
	FOR a IN SELECT l.* FROM (SELECT c.id FROM (
			SELECT o.* FROM version_lineage(p_manifest_id) v
			CROSS JOIN LATERAL digest_text(v.algorithm, v.digest) AS d(subject)
			CROSS JOIN LATERAL (SELECT k.manifest_id, 0 FROM attachments_verified(v.package_id, d.subject) k
				UNION ALL (SELECT k.manifest_id, s.rank
					FROM unnest('{waiting,verified,failed,untrusted,unsupported,unsigned}'::text[])
						WITH ORDINALITY AS s(state, rank)
					CROSS JOIN LATERAL (SELECT l.manifest_id FROM version_attachment l
						WHERE l.package_id = v.package_id AND l.subject = d.subject
						AND l.state = ANY (ARRAY[s.state])
						ORDER BY l.state DESC, l.manifest_id DESC LIMIT 100) k)) o
			UNION ALL SELECT e.id, 6 FROM index_entries(ARRAY[p_manifest_id], 200) AS e(id)
			WHERE (SELECT l.format FROM version_attachment l WHERE l.manifest_id = e.id) = 'buildkit'
			) AS c(id, rank) GROUP BY c.id ORDER BY min(c.rank), c.id DESC LIMIT 100) AS q(id)
		CROSS JOIN LATERAL (SELECT * FROM version_attachment WHERE manifest_id = q.id LIMIT 1) l
		WHERE (SELECT m.deleted_at IS NULL FROM manifest m WHERE m.id = q.id) ORDER BY q.id DESC
	LOOP
		IF a.state = 'verified' THEN
			a.signer_ids := attachment_signers(a.package_id, to_jsonb(a.signer_ids));
			a.state := CASE WHEN a.signer_ids = '{}' THEN 'untrusted' ELSE a.state END;
		END IF;
		RETURN NEXT a;
	END LOOP;
END $$;

-- The signers that satisfy the rule `signers` or `provenance` for a version or an index that lists it. The first rule
-- accepts only signatures, and the second only signed SLSA provenance.
CREATE OR REPLACE FUNCTION version_rule_signers(p_manifest_id bigint, p_rule text)
RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN ARRAY(SELECT DISTINCT unnest(attachment_signers(v.package_id, to_jsonb(a.signer_ids)))
		FROM version_lineage(p_manifest_id) v
		CROSS JOIN LATERAL attachments_verified(v.package_id, digest_text(v.algorithm, v.digest)) a
		WHERE CASE p_rule WHEN 'signers' THEN a.predicate_type = 'https://sigstore.dev/cosign/sign/v1'
			ELSE a.predicate_type IN ('https://slsa.dev/provenance/v1', 'https://slsa.dev/provenance/v0.2')
			END ORDER BY 1);
END $$;

-- The signers that have signed a version or an index that lists it. Signed attestations do not count.
CREATE OR REPLACE FUNCTION version_signers(p_manifest_id bigint) RETURNS bigint[] LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN version_rule_signers(p_manifest_id, 'signers');
END $$;

-- Those of a policy's rules `signers` and `provenance` that a version does not meet.
CREATE OR REPLACE FUNCTION signer_rules_unmet(p_manifest_id bigint, p_document jsonb)
RETURNS SETOF text LANGUAGE plpgsql STABLE ROWS 1 AS $$
BEGIN
	RETURN QUERY SELECT r.name
	FROM (VALUES ('signers', 'signer_ids'), ('provenance', 'provenance_ids')) AS r(name, ids)
	WHERE CASE WHEN p_document ? r.name THEN NOT version_rule_signers(p_manifest_id, r.name)
		&& ARRAY(SELECT jsonb_array_elements_text(p_document -> r.ids)::bigint) END;
END $$;

-- Whether a verification is outstanding that can change the version's signers or VEX statements. This includes
-- attachments that the keeper has not seen yet, so a client that signs and then polls never reads the old verdict.
CREATE OR REPLACE FUNCTION version_verifying(p_manifest_id bigint)
RETURNS boolean LANGUAGE plpgsql STABLE SET enable_bitmapscan = off AS $$
BEGIN
	RETURN EXISTS (SELECT FROM version_attachments(p_manifest_id) a WHERE a.format IN ('bundle', 'tag')
		AND a.checked_with IS DISTINCT FROM attachment_revisions(a.package_id, a.format))
	OR EXISTS (SELECT FROM (SELECT r.id FROM version_lineage(p_manifest_id) v
		CROSS JOIN LATERAL ((SELECT l.id FROM manifest l WHERE l.package_id = v.package_id
				AND l.subject_algorithm = v.algorithm AND l.subject_digest BETWEEN v.digest AND v.digest
				AND l.deleted_at IS NULL	-- see subject_referrers()
				ORDER BY l.package_id DESC, l.subject_algorithm DESC, l.subject_digest DESC, l.id DESC
				LIMIT 10)
			UNION ALL SELECT attachment_tags(v.package_id, digest_text(v.algorithm, v.digest))) r
		WHERE NOT EXISTS (SELECT FROM version_attachment a WHERE a.manifest_id = r.id OFFSET 0) LIMIT 100) n
		WHERE (SELECT attachment_format(m) FROM manifest m WHERE m.id = n.id) IN ('bundle', 'tag'));
END $$;

-- Queues the attachments of a version whose last verification ended with an error or a reason for distrust.
CREATE OR REPLACE FUNCTION attachments_retry(p_manifest_id bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	id bigint;
BEGIN
	FOR id IN SELECT a.manifest_id FROM version_attachments(p_manifest_id) a WHERE a.error IS NOT NULL LOOP
		UPDATE version_attachment l SET state = 'waiting', error = NULL, checked_with = NULL
		WHERE l.manifest_id = id AND l.state = 'failed';
		PERFORM verify_enqueue(id);
	END LOOP;
END $$;

-- A page of the versions that are attached to a digest, oldest first: its referrers, and the versions with its tags
-- sha256-HEX.sig, .att and .sbom. The digest need not exist in the package.
CREATE OR REPLACE FUNCTION versions_attached_to(p_package_id bigint, p_algorithm smallint, p_digest bytea,
	p_after bigint, p_most integer)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE ROWS 5 SET enable_bitmapscan = off AS $$
BEGIN
	RETURN QUERY SELECT subject_referrers(p_package_id, p_algorithm, p_digest, p_after, p_most)
	UNION SELECT t.id FROM attachment_tags(p_package_id, digest_text(p_algorithm, p_digest)) AS t(id)
		WHERE t.id > p_after AND NOT version_standalone(t.id)
	ORDER BY 1 LIMIT p_most;
END $$;
