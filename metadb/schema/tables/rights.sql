-- The transactions that changed permissions, for the authorization cache. permissions_of() returns its result together
-- with the snapshot in which it was read. A gateway that caches the result checks, within its next statement, whether a
-- change has become visible since (AUTH_UNCHANGED, metadb/registry/auth_cache.h). A revoked token, a removed grant or a
-- deleted package thus takes effect on every gateway at the next request.
--
-- Gateways also cache which blobs a package contains, so removing a blob counts as a change too.
--
-- Each transaction writes its own row, which becomes visible together with the change, so writers never wait for each
-- other. An ID of 0 means all tokens or all packages. rights_changes_forget() deletes the rows that every cached
-- snapshot has seen.
CREATE TABLE rights_change (
	xid xid8 NOT NULL,
	token_id bigint NOT NULL,
	package_id bigint NOT NULL,
	PRIMARY KEY (xid, token_id, package_id)
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
