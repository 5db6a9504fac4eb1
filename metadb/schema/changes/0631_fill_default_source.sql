-- after the functions
-- Restricts the stored signers that need a source to the owner in their identity, and to the owners on the same forge
-- of their account's repositories. The list is fixed now, because a member who can register a repository must not be
-- able to extend it. The new revision makes scanners verify the signatures again; until then, their results stand.
WITH unrestricted AS MATERIALIZED (
	SELECT s.* FROM signer s WHERE s.default_source IS NULL AND signer_needs_source(s.document)),
-- Certificates spell a name as the forge does, and so do the claims of the jobs that have pushed.
known (account_id, host, owner) AS MATERIALIZED (
	SELECT r.owner_id, lower(u.part[1]), u.part[2] FROM repository r,
		regexp_match(r.url, '^(?:[a-z+]+://)?(?:[^@/]*@)?([^/:]+(?::[0-9]+)?)[/:]([^/]+)/') AS u(part)
	WHERE r.owner_id IN (SELECT account_id FROM unrestricted) AND r.deleted_at IS NULL
	UNION SELECT r.owner_id, forge_host(k.issuer), split_part(ci_identity_name(k, r.id), '/', 1)
	FROM repository r JOIN ci_identity k ON (k.kind, k.target_id) = ('repository', coalesce(r.public_id, r.id))
	WHERE r.owner_id IN (SELECT account_id FROM unrestricted) AND r.deleted_at IS NULL
	UNION SELECT r.owner_id, forge_host(o.issuer),
		split_part(coalesce(o.claims ->> 'repository', o.claims ->> 'project_path'), '/', 1)
	FROM repository r JOIN version_origin o ON o.repository_id = r.id
	WHERE r.owner_id IN (SELECT account_id FROM unrestricted) AND r.deleted_at IS NULL),
restricted AS (
	UPDATE signer s SET unrestricted_revision = s.revision, revision = DEFAULT,
		default_source = jsonb_build_object('repositories', ARRAY(
			SELECT p.pattern FROM (SELECT signer_owner_pattern(s.document), 0
				UNION ALL SELECT 'https://' || k.host || '/' || k.owner || '/*', 1 FROM known k
				WHERE k.account_id = s.account_id AND k.owner ~ '^[A-Za-z0-9._-]+$' AND k.host IN (
					forge_host(s.document ->> 'issuer'),
					split_part(s.document ->> 'identity', '/', 3))
			) AS p(pattern, rank) WHERE p.pattern IS NOT NULL
			GROUP BY p.pattern ORDER BY min(p.rank), p.pattern COLLATE "C"))
	WHERE s.id IN (SELECT id FROM unrestricted) AND s.default_source IS NULL AND signer_needs_source(s.document)
	RETURNING s.account_id)
SELECT trust_mark_account(a.account_id) FROM (SELECT DISTINCT account_id FROM restricted) a;
