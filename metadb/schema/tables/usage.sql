-- Storage usage: the bytes of the blobs in each package, each account and the registry, with each blob counted once.
--
-- Pushes, deletions and restores only append entries to a queue. One keeper at a time processes it, and is the only
-- writer of the sums (functions/usage.sql).

-- What is to be looked at. Without a key: rows are taken from the beginning.
CREATE TABLE usage_due (
	package_id bigint NOT NULL,
	manifest_id bigint,	-- a version's blobs; NULL: all blobs of the package
	algorithm smallint,	-- of all: those behind this one are left
	digest bytea
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);

-- How a blob of a package came to count otherwise. Rows are of links that are gone: nothing else tells how these
-- counted.
-- home: the account; version: package_blob.counted_for; both NULL: it does not count.
CREATE TABLE usage_change (
	package_id bigint NOT NULL,
	algorithm smallint NOT NULL,
	digest bytea NOT NULL,
	size bigint NOT NULL,
	old_home bigint,
	old_version bigint,
	new_home bigint,
	new_version bigint
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);

-- In how many packages of an account a blob counts.
CREATE TABLE usage_share (
	algorithm smallint NOT NULL,
	digest bytea NOT NULL,
	namespace_id bigint NOT NULL,
	packages integer NOT NULL,
	live integer NOT NULL,		-- those of them in which a version has it that is not deleted
	package_ids bigint NOT NULL,	-- all of them, by XOR: of one its id
	PRIMARY KEY (algorithm, digest, namespace_id)
) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_insert_scale_factor = 0.02);

CREATE TABLE usage_sum (
	kind smallint NOT NULL,		-- 1 package, 2 account, 3 registry
	id bigint NOT NULL,		-- of the registry 0
	live bigint NOT NULL,		-- bytes of blobs that a version has which is not deleted
	live_alone bigint NOT NULL,	-- of these, what no other package of the account, no other account has
	gone bigint NOT NULL,		-- bytes of blobs that only deleted versions have
	gone_alone bigint NOT NULL,
	home bigint,			-- of a package its account
	PRIMARY KEY (kind, id)
);
CREATE INDEX usage_sum_largest ON usage_sum (home, live) WHERE home IS NOT NULL;

-- How far packages have been counted that are older than these tables.
CREATE TABLE usage_place (
	one boolean PRIMARY KEY DEFAULT true CHECK (one),
	since timestamptz NOT NULL DEFAULT now(),
	last bigint,			-- the last such package; 0: all are counted; NULL: nobody has looked for it yet
	package_id bigint NOT NULL DEFAULT 0,
	algorithm smallint NOT NULL DEFAULT 0,
	digest bytea NOT NULL DEFAULT ''
);
