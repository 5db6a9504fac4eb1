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

-- Everything that refuses a reader's pull of a version as p_name in p_namespace, which is the package's name or an
-- alias. It reads the policies and blocks as they are now, and no verdict, so it sees this transaction's changes.
-- source: block, or the scope of a policy, which belongs to `whose`. p_ignored: a scope to leave out, or NULL.
CREATE OR REPLACE FUNCTION pull_refusals_now(p_manifest_id bigint, p_namespace bigint, p_name text, p_ignored text)
RETURNS TABLE (source text, whose text, rule text, message text) LANGUAGE plpgsql STABLE ROWS 2 AS $$
DECLARE
	m manifest := (SELECT l FROM manifest l WHERE l.id = p_manifest_id);
	p package := (SELECT l FROM package l WHERE l.id = m.package_id);
	named_login text := (SELECT a.login FROM account a WHERE a.id = p_namespace);
BEGIN
	IF blocks_apply(p.namespace_id) OR blocks_apply(p_namespace) THEN
		RETURN QUERY SELECT 'block', NULL, 'block', b FROM block_refusal(m.id, named_login) b
		WHERE b IS NOT NULL;
	END IF;
	IF EXISTS (SELECT FROM policies_for(p) y WHERE y.enforced_since IS NOT NULL
		AND y.scope IS DISTINCT FROM p_ignored) AND NOT served_as_attachment(m)
	THEN
		RETURN QUERY SELECT e.scope, concat((SELECT a.login FROM account a WHERE a.id = p.namespace_id),
			CASE e.scope WHEN 'package' THEN '/' || p.name END) COLLATE "default", e.rule, e.message
		FROM violation_effects(p.id, m.id, version_violations(m.id), NULL) e
		WHERE e.effect = 'refused' AND e.scope IS DISTINCT FROM p_ignored;
	END IF;
	IF (p_namespace, p_name) <> (p.namespace_id, p.name) THEN
		RETURN QUERY SELECT r.scope, r.owner, r.rule, r.message
		FROM alias_refusal(m.id, named_login, p_name, NULL, served_as_attachment(m)) r WHERE r.enforced;
	END IF;
END $$;

-- Policies do not apply to an attachment, unless it is pulled by an ordinary tag.
CREATE OR REPLACE FUNCTION served_as_attachment(m manifest) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN NOT EXISTS (SELECT FROM tag t WHERE t.manifest_id = m.id AND t.name NOT LIKE 'sha256-%')
		AND manifest_class(m) = 'attachment';
END $$;

-- The most definite of pull_refusals_now(), as a client is told, or NULL if the version would be served.
CREATE OR REPLACE FUNCTION pull_refusal_now(p_manifest_id bigint, p_namespace bigint, p_name text)
RETURNS text LANGUAGE plpgsql STABLE AS $$
DECLARE
	p package := (SELECT l FROM package l WHERE l.id = (SELECT m.package_id FROM manifest m
		WHERE m.id = p_manifest_id));
BEGIN
	IF NOT EXISTS (SELECT FROM policy y WHERE (y.account_id IN (p.namespace_id, p_namespace) OR y.package_id = p.id)
			AND y.enforced_since IS NOT NULL)
	   AND NOT EXISTS (SELECT FROM digest_block b WHERE b.account_id IN (0, p.namespace_id, p_namespace)) THEN
		RETURN NULL;
	END IF;
	RETURN (SELECT concat('refused by the policy of ' || r.whose || ': ', r.message)
		FROM pull_refusals_now(p_manifest_id, p_namespace, p_name, NULL) r
		ORDER BY r.rule = 'waiting', r.source, r.rule LIMIT 1);
END $$;
