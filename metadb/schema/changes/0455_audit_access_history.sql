-- outside a transaction
-- Finds how an account joined or left an organization, and a package's former visibility and names.
DROP INDEX CONCURRENTLY IF EXISTS audit_members;
CREATE INDEX CONCURRENTLY audit_members ON audit (namespace_id, (detail ->> 'account'), id)
	WHERE action = 'org.member_set';
DROP INDEX CONCURRENTLY IF EXISTS audit_visibility;
CREATE INDEX CONCURRENTLY audit_visibility ON audit (package_id) WHERE action = 'package.visibility_set';
DROP INDEX CONCURRENTLY IF EXISTS audit_former_names;
CREATE INDEX CONCURRENTLY audit_former_names
	ON audit (namespace_id, coalesce(detail ->> 'before', detail ->> 'name'))
	WHERE action IN ('package.rename', 'package.transfer');
