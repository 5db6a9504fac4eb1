-- Finds access that outlived its removal, for the consistency check. Release 0.6.0 and earlier could leave such rows if
-- two requests ran concurrently. An owner may have intended some of them, so nothing is removed here.

-- Whether a non-member's grant on a repository or a package, created at p_at, raced with the user's removal. It did if
-- the audit log has the removal after the grant. It also did if a non-member cannot get such a grant: one by the user
-- on a repository or, in the minute after the removal, one by the user on a package, or any on a non-public package.
CREATE OR REPLACE FUNCTION grant_raced(p_namespace bigint, p_account bigint, p_at timestamptz, p_repository bigint,
	p_package package) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	low bigint := audit_edge(p_at - interval '2 minutes');
	high bigint := audit_edge(p_at + interval '2 minutes');
	granted audit;
	removed audit;
BEGIN
	SELECT * INTO granted FROM audit e WHERE e.namespace_id = p_namespace AND e.action <> 'manifest.push'
	AND e.id BETWEEN low AND high AND e.at = p_at AND (e.package_id = p_package.id OR e.action = 'repo.access_set'
		AND e.detail @> jsonb_build_object('repository', p_repository, 'account', p_account))
	ORDER BY e.id LIMIT 1;
	IF NOT FOUND THEN
		-- A request that still saw the old role wrote no event. Conversions and transfers write another one.
		RETURN (SELECT NOT bool_or(e.at = p_at) AND bool_or(e.detail -> 'account' = to_jsonb(p_account)
			AND (e.detail ->> 'role' = 'none' OR e.action = 'org.outsider_end')) FROM audit e
			WHERE e.namespace_id = p_namespace AND e.action <> 'manifest.push'
			AND e.id BETWEEN low AND high);
	END IF;
	SELECT * INTO removed FROM audit e WHERE e.action = 'org.member_set' AND e.namespace_id = p_namespace
	AND e.detail ->> 'account' = p_account::text ORDER BY e.id DESC LIMIT 1;
	RETURN removed.id > granted.id OR CASE WHEN p_repository IS NOT NULL THEN granted.actor_id = p_account
		ELSE removed.at > p_at - interval '1 minute' AND (granted.actor_id = p_account
			OR p_package.visibility <> :VISIBILITY_PUBLIC AND NOT EXISTS (SELECT FROM audit e
				WHERE e.action = 'package.visibility_set' AND e.package_id = p_package.id
				AND e.id > granted.id AND e.detail ->> 'before' = 'public')) END;
END $$;

-- Each row, with the command that removes it and who can run that.
CREATE OR REPLACE FUNCTION leftover_access() RETURNS TABLE (description text, run_by text, command text)
LANGUAGE sql STABLE AS $$
	WITH owner AS NOT MATERIALIZED (
		SELECT a.id, a.login, a.kind, CASE a.kind WHEN :ACCOUNT_USER THEN '' ELSE 'an owner of ' END || a.login
			AS admin, CASE a.kind WHEN :ACCOUNT_USER THEN 'users/' ELSE 'orgs/' END || a.login AS path
		FROM account a WHERE a.deleted_at IS NULL),
	users AS NOT MATERIALIZED (SELECT * FROM owner WHERE kind = :ACCOUNT_USER),
	outside_grant AS MATERIALIZED (
		SELECT g.*, o.login AS owner, o.admin, u.login FROM (
			SELECT r.owner_id, g.account_id, g.created_at, r.name, r.id, NULL::package
			FROM repository_grant g JOIN repository r ON r.id = g.repository_id AND r.deleted_at IS NULL
			UNION ALL
			SELECT p.namespace_id, g.account_id, g.created_at, p.name, NULL, p
			FROM package_grant g JOIN package p ON p.id = g.package_id AND p.deleted_at IS NULL
			AND NOT p.inherits) g (owner_id, account_id, created_at, name, repository_id, package)
		JOIN owner o ON o.id = g.owner_id AND (o.kind = :ACCOUNT_ORGANIZATION OR g.repository_id IS NOT NULL)
		JOIN users u ON u.id = g.account_id
		WHERE NOT EXISTS (SELECT FROM membership m WHERE m.organization_id = o.id AND m.account_id = u.id))
	SELECT format('%s was removed, but has a role on the %s %s/%s', g.login,
			CASE WHEN g.repository_id IS NULL THEN 'package' ELSE 'repository' END, g.owner, g.name),
		g.admin,
		format(CASE WHEN g.repository_id IS NULL THEN 'packhouse access revoke %s/%s --user %s'
			ELSE 'packhouse api -X DELETE repos/%s/%s/collaborators/%s' END, g.owner, g.name, g.login)
	FROM outside_grant g WHERE grant_raced(g.owner_id, g.account_id, g.created_at, g.repository_id, g.package)
	UNION ALL
	SELECT format('%s is not a member of %s, but is in its team %s', u.login, o.login, t.slug), o.admin,
		format('packhouse team leave %s/%s %s', o.login, t.slug, u.login)
	FROM team_member g JOIN team t ON t.id = g.team_id JOIN owner o ON o.id = t.organization_id
	JOIN users u ON u.id = g.account_id
	WHERE NOT EXISTS (SELECT FROM membership m WHERE m.organization_id = o.id AND m.account_id = u.id)
	UNION ALL
	SELECT format('the repository %s/%s has %s access to %s/%s, which is not public', f.login, r.name,
			initcap(g.list), o.login, p.name), o.admin,
		format('packhouse api -X DELETE %s/packages/container/%s/access/%s/%s/%s', o.path,
			replace(p.name, '/', '%2F'), g.list, f.login, r.name)
	FROM (SELECT package_id, repository_id, 'actions' AS list FROM package_actions
		UNION ALL SELECT package_id, repository_id, 'codespaces' FROM package_codespace) g
	JOIN package p ON p.id = g.package_id AND p.deleted_at IS NULL JOIN owner o ON o.id = p.namespace_id
	JOIN repository r ON r.id = g.repository_id AND r.deleted_at IS NULL JOIN owner f ON f.id = r.owner_id
	WHERE f.id <> o.id AND NOT repository_counts(o.id, p.visibility, r.id)
	UNION ALL
	SELECT format('%s/%s is linked to a repository that was deleted or transferred', o.login, p.name), o.admin,
		format('packhouse package unlink %s/%s', o.login, p.name)
	FROM package p JOIN repository r ON r.id = p.repository_id JOIN owner o ON o.id = p.namespace_id
	WHERE p.deleted_at IS NULL AND NOT r.releasing AND (r.deleted_at IS NOT NULL OR r.owner_id <> o.id)
	UNION ALL
	SELECT format('the token %s outlived the deletion or transfer of its account or repository', t.id),
		'a site administrator', format('packhouse api -X DELETE admin/tokens/%s', t.id)
	FROM token t JOIN account a ON a.id = t.account_id LEFT JOIN repository r ON r.id = t.repository_id
	WHERE t.revoked_at IS NULL AND coalesce(t.expires_at > now(), true) AND t.kind <> :TOKEN_SESSION
	AND (coalesce(a.deleted_at, r.deleted_at) IS NOT NULL OR r.owner_id <> (SELECT e.namespace_id
		FROM token_made m JOIN audit e ON e.id = m.audit_id WHERE m.token_id = t.id))
$$;
