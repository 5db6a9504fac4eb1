-- The transactions that changed permissions, for the authorization cache. permissions_of() returns its result together
-- with the snapshot in which it was read. A gateway that caches the result checks, within its next statement, whether a
-- change has become visible since (AUTH_UNCHANGED, metadb/registry/auth_cache.h). A revoked token, a removed grant or a
-- deleted package thus takes effect on every gateway at the next request.
--
-- Gateways also cache which blobs a package contains, so removing a blob counts as a change too.
--
-- Each transaction writes its own row, which becomes visible together with the change, so writers never wait for each
-- other. `subject` is what has changed: a token, a package, a user or organization, or everything (enum subject_kind).
-- A cached result depends on its token, on the token's account, creator and repository owner, and on the package and
-- its namespace, which also owns the package's repository.
CREATE TABLE rights_change (
	xid xid8 NOT NULL,
	subject bigint NOT NULL DEFAULT 0,
	seen_at timestamptz,	-- when rights_changes_prune() first saw the row
	PRIMARY KEY (subject, xid)
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
CREATE INDEX rights_change_seen ON rights_change (seen_at);
-- The predicate is always true. It keeps the planner from choosing this index for a search by subject.
CREATE INDEX rights_change_xid ON rights_change (xid) WHERE xid <> '0';
