-- The rules of rights.sql as a filter for scans. package_readable() runs several statements per package, which is too
-- slow for skipping thousands of packages. read_scope_of() evaluates everything that depends only on the caller once,
-- and the planner inlines in_scope() into the scan. tests/db/test_readable.c checks that both give the same result.

-- The packages of one namespace (NULL: of all) on which a caller has at least p_role. With role 1, the scope also
-- contains the public and internal packages that the caller can read. Role 3 is for deleted packages.
CREATE OR REPLACE FUNCTION read_scope_of(p_account bigint, p_token bigint, p_namespace bigint, p_role integer)
RETURNS read_scope LANGUAGE plpgsql STABLE AS $$
DECLARE
	s read_scope := ROW(p_account, p_role, false, '{}', '{}', '{}', '{}', '{}', '{}', '{}', '{}', false);
	n record;
BEGIN
	IF p_account = 0 THEN
		RETURN s;
	END IF;
	s.internal := token_view(p_token, coalesce(p_namespace, 0)) = :VIEW_USER;
	IF s.internal AND p_namespace IS NULL AND p_token IS NOT NULL THEN
		s.sealed := ARRAY(SELECT o.id FROM (SELECT a.id FROM account a
				WHERE a.kind = :ACCOUNT_ORGANIZATION AND a.deleted_at IS NULL
					AND (a.sso_required OR a.max_token_lifetime IS NOT NULL) OFFSET 0) o
			WHERE token_view(p_token, o.id) <> :VIEW_USER);
	END IF;
	FOR n IN SELECT r.id, token_view(p_token, r.id) AS view FROM reading_namespaces(p_account, p_token) r(id)
		WHERE p_namespace IS NULL OR r.id = p_namespace
	LOOP
		s.listed := s.listed
			|| ARRAY(SELECT l.id FROM listed_packages(p_account, p_token, n.id, n.view, p_role) l);
		IF n.view = :VIEW_GUEST THEN
			s.inside := s.inside || n.id;
		ELSIF n.view = :VIEW_WORKFLOW AND p_role = :ROLE_ADMIN THEN
			-- A workflow lists only the packages that it can restore.
			s.listed := s.listed || ARRAY(SELECT a.package_id FROM token t
				JOIN repository r ON r.id = t.repository_id AND r.deleted_at IS NULL
				JOIN package_actions a ON a.repository_id = t.repository_id
				WHERE t.id = p_token AND a.role = :ROLE_ADMIN
				AND (SELECT p.namespace_id FROM package p WHERE p.id = a.package_id) = n.id);
		END IF;
		CONTINUE WHEN n.view <> :VIEW_USER;
		s.reached := s.reached || n.id;
		IF namespace_owned(n.id, p_account) THEN
			s.owned := s.owned || n.id;
			CONTINUE;
		END IF;
		IF grant_counts(n.id, :VISIBILITY_PRIVATE::smallint, p_account) THEN
			s.inside := s.inside || n.id;
			s.teams := s.teams || ARRAY(SELECT teams_of(p_account, n.id));
		END IF;
		IF role_through(repository_role_floor(p_account, n.id)) >= p_role THEN
			s.inheriting := s.inheriting || n.id;
		ELSE
			s.repositories := s.repositories || ARRAY(SELECT r FROM repositories_of(p_account, n.id) r
				WHERE p_role = :ROLE_READ OR role_through(repository_role(p_account, r)) >= p_role);
		END IF;
	END LOOP;
	RETURN s;
END $$;

-- The namespaces of a scope in which only roles on patterns apply.
CREATE OR REPLACE FUNCTION guest_namespaces(p_scope read_scope) RETURNS SETOF bigint LANGUAGE sql IMMUTABLE AS $$
	SELECT n FROM unnest(p_scope.inside) n WHERE n <> ALL (p_scope.reached)
$$;

-- The scope's roles on patterns, as LIKE patterns for NAMESPACE_ID/NAME.
CREATE OR REPLACE FUNCTION scope_patterns(p_scope read_scope) RETURNS text[] LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN ARRAY(SELECT DISTINCT h.organization_id || '/' || glob_like(h.pattern)
		FROM held_roles(p_scope.account_id) h
		WHERE h.role >= p_scope.role AND h.organization_id = ANY (p_scope.reached || p_scope.inside));
END $$;

-- Returns one row if the package is in the scope; a scalar function with subqueries would not be inlined. PostgreSQL
-- evaluates `IN (SELECT unnest())` with a hash table. `+ 0` keeps the probe on the primary key.
CREATE OR REPLACE FUNCTION in_scope(p_scope read_scope, p_package package)
RETURNS SETOF boolean LANGUAGE sql STABLE ROWS 1 AS $$
	SELECT true WHERE p_scope.everything
		OR (p_scope.role = :ROLE_READ AND (p_package.visibility = :VISIBILITY_PUBLIC
			OR (p_package.visibility = :VISIBILITY_INTERNAL AND CASE
			WHEN p_scope.internal THEN p_package.namespace_id <> ALL (p_scope.sealed)
			ELSE p_package.namespace_id = ANY (p_scope.reached) END)))
		OR p_package.namespace_id = ANY (p_scope.owned)
		OR p_package.id IN (SELECT unnest(p_scope.listed))
		OR p_package.namespace_id::text || '/' || p_package.name
			LIKE ANY ((SELECT scope_patterns(p_scope))::text[])
		OR CASE WHEN p_package.namespace_id <> ALL (p_scope.reached) THEN false
		WHEN NOT p_package.inherits THEN
			((p_package.visibility = :VISIBILITY_PUBLIC OR p_package.namespace_id = ANY (p_scope.inside))
				AND (SELECT g.role >= p_scope.role FROM package_grant g
					WHERE g.package_id = p_package.id AND g.account_id = p_scope.account_id))
			OR (p_scope.teams <> '{}' AND (SELECT bool_or(g.role >= p_scope.role) FROM package_team g
				WHERE g.package_id = p_package.id AND g.team_id + 0 = ANY (p_scope.teams)))
		WHEN p_package.namespace_id = ANY (p_scope.inheriting) THEN
			(SELECT r.deleted_at IS NULL FROM repository r WHERE r.id = p_package.repository_id)
		ELSE p_package.repository_id IN (SELECT unnest(p_scope.repositories)) END
$$;
