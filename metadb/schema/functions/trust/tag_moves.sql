-- Finds out whether moving a tag would break its pulls. The verdicts are those for a reader without exemptions, because
-- whoever moves a tag is often exempt.

-- Why a block or an enforced policy refuses a pull; all fields are NULL if none does. A client first gets
-- p_versions[1], and then the others by digest. A final refusal takes precedence over one that is pending.
-- p_as_attachment and p_silence are those of manifest_refusal().
CREATE OR REPLACE FUNCTION reader_refusal(p_versions bigint[], p_as_attachment boolean, p_silence interval,
	OUT rule text, OUT message text, OUT pending boolean)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	owner bigint := version_owner(p_versions[1]);
	blocked bigint[] := versions_blocked(owner, p_versions);
	version bigint;
	refusal record;
BEGIN
	FOREACH version IN ARRAY p_versions LOOP
		SELECT 'block' AS rule, block_message(version_block(owner, version)) AS message, false AS pending
		INTO refusal WHERE version = ANY (blocked);
		IF NOT FOUND THEN
			CONTINUE WHEN version <> p_versions[1]
				AND (SELECT m.refused_from <= now() FROM manifest m WHERE m.id = version) IS NOT TRUE;
			SELECT r.rule, r.message, r.pending INTO refusal FROM manifest_refusal(version, NULL,
				p_as_attachment OR version <> p_versions[1], false, p_silence) r WHERE r.enforced;
			CONTINUE WHEN NOT FOUND;
		END IF;
		rule := refusal.rule;
		message := refusal.message;
		pending := refusal.pending;
		EXIT WHEN NOT pending;
	END LOOP;
END $$;

-- Why pulls of p_tag (NULL: pulls by digest) would fail if it pointed to a version; no row if they would succeed, or if
-- the package has no such version. Either p_version or p_package_id may be NULL; the digest replaces p_version.
-- breaks: the tag points to another version, which can be pulled.
CREATE OR REPLACE FUNCTION tag_move_refusal(p_package_id bigint, p_tag text, p_version bigint, p_algorithm smallint,
	p_digest bytea, p_silence interval)
RETURNS TABLE (rule text, message text, pending boolean, breaks boolean) LANGUAGE plpgsql STABLE ROWS 1 AS $$
DECLARE
	target bigint := coalesce(p_version, (SELECT m.id FROM manifest m WHERE m.package_id = p_package_id
		AND m.algorithm = p_algorithm AND m.digest = p_digest));
	in_package bigint := (SELECT m.package_id FROM manifest m WHERE m.id = target AND m.deleted_at IS NULL);
	former bigint := (SELECT t.manifest_id FROM tag t WHERE t.package_id = in_package AND t.name = p_tag);
	as_attachment boolean := coalesce(p_tag LIKE 'sha256-%', true);
BEGIN
	IF in_package = coalesce(p_package_id, in_package) AND package_refuses_pulls(in_package) THEN
		RETURN QUERY SELECT r.rule, r.message, r.pending, CASE WHEN former <> target
			THEN (reader_refusal(ARRAY[former], as_attachment, p_silence)).rule IS NULL ELSE false END
		FROM reader_refusal(coalesce(version_tree(target), ARRAY[target]), as_attachment, p_silence) r
		WHERE r.rule IS NOT NULL;
	END IF;
END $$;

-- Whether an enforced policy or any block applies to a package.
CREATE OR REPLACE FUNCTION package_refuses_pulls(p_package_id bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM policies_of(p_package_id) y WHERE y.enforced_since IS NOT NULL)
		OR blocks_apply((SELECT p.namespace_id FROM package p WHERE p.id = p_package_id));
END $$;
