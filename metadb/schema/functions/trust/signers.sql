-- Signers: the public keys and keyless identities whose signatures an account accepts.
--
-- A change only queues the account's packages. The keeper then finds that the attachments were checked with other
-- revisions of the signers, and queues them for verification (attachment_notice()).

-- The signers of a package's current owner.
CREATE OR REPLACE FUNCTION package_signers(p_package_id bigint) RETURNS SETOF signer LANGUAGE plpgsql STABLE ROWS 3
AS $$
BEGIN
	RETURN QUERY SELECT s.* FROM signer s
	WHERE s.account_id = (SELECT p.namespace_id FROM package p WHERE p.id = p_package_id);
END $$;

-- Whether a document is that of a CI workflow at a forge, and does not restrict whose jobs may sign. The identity then
-- names only a workflow file, which a stranger's repository can call. Other certificates have no source repository.
CREATE OR REPLACE FUNCTION signer_needs_source(p_document jsonb) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
	SELECT coalesce(NOT coalesce(p_document -> 'source', '{}') ?| '{repositories,repository_ids,owner_ids}'
		AND p_document ->> 'identity' !~ '^[^/]+@[^/]+\.[a-z]+$'
		AND (p_document ->> 'issuer' ~ '^https://(token\.actions|gitlab)\.|/_services/token(/|$)'
			OR p_document ->> 'identity' ~ '^https://git(hub|lab)\.com/|/\.github/workflows/|\.gitlab-ci\.'
			OR forge_host(p_document ->> 'issuer') = split_part(p_document ->> 'identity', '/', 3)), false)
$$;

-- The pattern for all repositories of the owner in a signer's identity; NULL unless that names one owner. A forge may
-- be installed under a path, which its issuer then has too.
CREATE OR REPLACE FUNCTION signer_owner_pattern(p_document jsonb) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT f.base || substring(substr(d.identity, length(f.base) + 1) FROM '^/[^/*]+/') || '*'
	FROM (SELECT p_document ->> 'identity', p_document ->> 'issuer') AS d(identity, issuer),
	LATERAL (SELECT CASE WHEN starts_with(d.identity, d.issuer || '/') THEN d.issuer
		ELSE substring(d.identity FROM '^https?://[^/*]+') END) AS f(base)
$$;

-- The document that signatures are verified with.
CREATE OR REPLACE FUNCTION signer_effective(p_signer signer) RETURNS jsonb LANGUAGE sql IMMUTABLE AS $$
	SELECT p_signer.document || jsonb_strip_nulls(jsonb_build_object('source',
		coalesce(p_signer.document -> 'source', '{}') || p_signer.default_source))
$$;

-- `sha256` identifies the key or the trusted root. A key is hashed as cosign writes its file, however it was pasted.
CREATE OR REPLACE FUNCTION signer_json(p_signer signer) RETURNS jsonb LANGUAGE sql STABLE AS $$
	SELECT p_signer.document || jsonb_build_object('name', p_signer.name,
		'sha256', encode(sha256(convert_to(coalesce(
			regexp_replace((p_signer.document ->> 'public_key') || E'\n', '\s*\n\s*', E'\n', 'g'),
			p_signer.document ->> 'trusted_root'), 'UTF8')), 'hex'),
		'updated_at', to_char(p_signer.updated_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"'))
		|| jsonb_strip_nulls(jsonb_build_object('default_source', p_signer.default_source))
$$;

-- Audits a change and queues the account's packages.
CREATE OR REPLACE FUNCTION signer_changed(p_who actor, p_signer signer, p_action text)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM record(p_who, CASE a.kind WHEN :ACCOUNT_USER THEN 'user.' ELSE 'org.' END || p_action, a.id, NULL,
		signer_json(p_signer) - '{name,updated_at,public_key,trusted_root}'::text[]
			|| jsonb_build_object('signer', p_signer.name))
	FROM account a WHERE a.id = p_signer.account_id;
	PERFORM trust_mark_account(p_signer.account_id);
END $$;

-- Creates or replaces a signer. Storing the same document again changes nothing. Raises PH409 if the account already
-- has 20 other signers, and PH412 if the signer needs a source and none follows from its identity.
--
-- A default source may have more owners from the upgrade. It stays while the issuer and the identity's owner do.
--
-- A gateway of release 0.7.0 sends `"source": null` for a keyless signer without one.
CREATE OR REPLACE FUNCTION signer_put(p_who actor, p_account_id bigint, p_name text, p_document jsonb,
	OUT created boolean, OUT stored jsonb)
LANGUAGE plpgsql AS $$
DECLARE
	s signer;
	owned text := signer_owner_pattern(p_document);
BEGIN
	PERFORM FROM account a WHERE a.id = p_account_id FOR NO KEY UPDATE;
	SELECT * INTO s FROM signer l WHERE l.account_id = p_account_id AND l.name = p_name FOR NO KEY UPDATE;
	created := NOT FOUND;
	IF created AND (SELECT count(*) FROM signer l WHERE l.account_id = p_account_id) >= 20 THEN
		RAISE EXCEPTION 'account % has too many signers', p_account_id USING ERRCODE = 'PH409';
	END IF;
	IF p_document -> 'source' = 'null' THEN
		p_document := p_document - 'source';
	END IF;
	IF s.document IS DISTINCT FROM p_document THEN
		IF NOT signer_needs_source(p_document) THEN
			s.default_source := NULL;
		ELSIF s.default_source IS NULL OR s.document -> 'issuer' <> p_document -> 'issuer'
			OR coalesce(signer_owner_pattern(s.document), s.document ->> 'identity')
				<> coalesce(owned, p_document ->> 'identity') THEN
			IF owned IS NULL THEN
				RAISE EXCEPTION 'the signer % needs a source', p_name USING ERRCODE = 'PH412';
			END IF;
			s.default_source := jsonb_build_object('repositories', ARRAY[owned]);
		END IF;
		INSERT INTO signer AS l (account_id, name, document, default_source)
		VALUES (p_account_id, p_name, p_document, s.default_source)
		ON CONFLICT (account_id, name) DO UPDATE
		SET document = excluded.document, revision = excluded.revision, updated_at = excluded.updated_at,
			default_source = excluded.default_source, unrestricted_revision = NULL,
			rejected_image = CASE WHEN l.default_source = excluded.default_source THEN l.rejected_image END
		RETURNING * INTO s;
		PERFORM signer_changed(p_who, s, 'signer_set');
	END IF;
	stored := signer_json(s);
END $$;

-- Removes a signer and returns NULL. If a policy names the signer, nothing is removed, and the result is the login or
-- the package that has the policy. Raises PH404 if there is no such signer.
CREATE OR REPLACE FUNCTION signer_remove(p_who actor, p_account_id bigint, p_name text)
RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	s signer;
	holder text;
BEGIN
	SELECT * INTO s FROM signer l WHERE l.account_id = p_account_id AND l.name = p_name FOR UPDATE;
	IF NOT FOUND THEN
		RAISE EXCEPTION 'no signer %', p_name USING ERRCODE = 'PH404';
	END IF;
	SELECT a.login || coalesce('/' || p.name, '') INTO holder FROM policy y
	LEFT JOIN package p ON p.id = y.package_id AND p.deleted_at IS NULL
	JOIN account a ON a.id = coalesce(y.account_id, p.namespace_id)
	WHERE a.id = p_account_id AND (y.document -> 'signer_ids' @> to_jsonb(s.id)
		OR y.document -> 'provenance_ids' @> to_jsonb(s.id)
		OR y.document #> '{vulnerabilities,vex_ids}' @> to_jsonb(s.id))
	ORDER BY 1 LIMIT 1;
	IF holder IS NULL THEN
		DELETE FROM signer l WHERE l.id = s.id;
		DELETE FROM vex_document d WHERE d.signer_id = s.id;
		PERFORM signer_changed(p_who, s, 'signer_remove');
	END IF;
	RETURN holder;
END $$;
