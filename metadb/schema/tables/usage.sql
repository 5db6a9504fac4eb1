-- Storage usage: the bytes of the blobs in each package, each account and the registry, with each blob counted once.
--
-- Pushes, deletions and restores only append entries to a queue. Keepers process it, and are the only
-- writers of the sums (images/usage.sql).

-- The queue. It has no key, because rows are taken from the beginning.
CREATE TABLE usage_due (
	package_id bigint NOT NULL,
	manifest_id bigint,	-- a version's blobs; NULL: all blobs of the package; 0: one blob
	algorithm smallint,	-- that blob, or for all blobs the position after which to continue
	digest bytea,
	pushed boolean NOT NULL DEFAULT false,	-- it is a new version with a tag, which counts as a push
	namespace_id bigint NOT NULL DEFAULT 0,	-- set by a trigger; 0: unknown
	queued_at timestamptz NOT NULL DEFAULT now(),
	-- A reservation: the layer bytes that quotas assume until this package is counted. See quota_reserve().
	account_floor bigint,
	package_floor bigint
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
ALTER TABLE usage_due REPLICA IDENTITY FULL;
CREATE INDEX usage_due_account ON usage_due (namespace_id, queued_at);
CREATE INDEX usage_due_reserved ON usage_due (namespace_id) WHERE account_floor IS NOT NULL;

-- A change in how a package's blob is counted. The stored rows are those of collected links, whose state is recorded
-- nowhere else. home: the account; version: package_blob.counted_for; both NULL: it is not counted.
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
ALTER TABLE usage_change REPLICA IDENTITY FULL;
CREATE INDEX usage_change_account ON usage_change (old_home);

-- The number of an account's packages in which a blob is counted.
CREATE TABLE usage_share (
	algorithm smallint NOT NULL,
	digest bytea NOT NULL,
	namespace_id bigint NOT NULL,
	packages integer NOT NULL,
	live integer NOT NULL,		-- those in which a live version references it
	package_ids bigint NOT NULL,	-- the XOR of their IDs, which is the ID if there is one
	PRIMARY KEY (algorithm, digest, namespace_id)
) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_insert_scale_factor = 0.02);

CREATE TABLE usage_sum (
	kind smallint NOT NULL,		-- 1 package, 2 account, 3 registry
	id bigint NOT NULL,		-- 0 for the registry
	live bigint NOT NULL,		-- bytes of the blobs that a live version references
	live_alone bigint NOT NULL,	-- of these, what no other package of the account, or no other account, has
	gone bigint NOT NULL,		-- bytes of blobs that only deleted versions have
	gone_alone bigint NOT NULL,
	home bigint,			-- for a package, its account
	PRIMARY KEY (kind, id)
);
CREATE INDEX usage_sum_largest ON usage_sum (home, live) WHERE home IS NOT NULL;

-- The history of usage_sum, with a row for each day on which something changed. It expires with the daily downloads.
CREATE TABLE usage_day (
	kind smallint NOT NULL,
	id bigint NOT NULL,
	day date NOT NULL,			-- in UTC
	growth bigint NOT NULL DEFAULT 0,	-- of usage_sum.live
	pushes bigint NOT NULL DEFAULT 0,	-- counted only for packages
	PRIMARY KEY (kind, id, day)
) WITH (autovacuum_vacuum_scale_factor = 0.02);
CREATE INDEX usage_day_old ON usage_day (day);

-- The progress of counting the packages that predate these tables.
CREATE TABLE usage_place (
	one boolean PRIMARY KEY DEFAULT true CHECK (one),
	since timestamptz NOT NULL DEFAULT now(),
	last bigint,			-- the last such package; 0: all are counted; NULL: not determined yet
	package_id bigint NOT NULL DEFAULT 0,
	algorithm smallint NOT NULL DEFAULT 0,
	digest bytea NOT NULL DEFAULT '',
	manifests_upto bigint		-- manifest_sum covers the versions up to this ID; NULL: not started
);

-- The bytes of the live manifests of each package and account, which count toward quotas.
CREATE TABLE manifest_sum (
	kind smallint NOT NULL,		-- as in usage_sum
	id bigint NOT NULL,
	bytes bigint NOT NULL,
	home bigint,			-- for a package, the account whose sum includes it
	PRIMARY KEY (kind, id)
) WITH (fillfactor = 80);

-- The changes that are not in those sums yet.
CREATE TABLE manifest_change (
	namespace_id bigint,
	package_id bigint NOT NULL,
	manifest_id bigint NOT NULL,	-- 0: the package was deleted, restored or transferred
	bytes bigint NOT NULL
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
ALTER TABLE manifest_change REPLICA IDENTITY FULL;
CREATE INDEX manifest_change_account ON manifest_change (namespace_id);
CREATE INDEX manifest_change_package ON manifest_change (package_id);
