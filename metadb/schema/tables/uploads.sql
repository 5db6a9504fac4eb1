-- Uploads in progress. Every change to an upload is a compare-and-set on `version`.
CREATE TABLE upload (
	id uuid PRIMARY KEY DEFAULT gen_random_uuid(),
	package_id bigint NOT NULL,
	account_id bigint NOT NULL,
	token_id bigint,
	gen bigint NOT NULL UNIQUE,
	version bigint NOT NULL DEFAULT 0,
	size bigint NOT NULL DEFAULT 0,
	chunks integer NOT NULL DEFAULT 0,
	algorithm smallint NOT NULL,
	state bytea NOT NULL DEFAULT '',	-- the hash states after the last chunk
	created_at timestamptz NOT NULL DEFAULT now(),
	expires_at timestamptz NOT NULL,
	quota_home bigint,			-- the package's account; NULL: there was no quota when it began
	unrecorded smallint[],			-- partitions that may have chunks of it without rows
	sealed boolean NOT NULL DEFAULT false	-- its digest is verified, and it accepts no more bytes
) WITH (fillfactor = 70, autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
CREATE INDEX upload_expires ON upload (expires_at);
CREATE INDEX upload_quota ON upload (quota_home) WHERE quota_home IS NOT NULL;

-- Links, which allow a package to serve a blob. A link is not collected before protect_until, as a guarantee to clients
-- that have pushed the blob or were told that it exists.
CREATE TABLE package_blob (
	package_id bigint NOT NULL,
	algorithm smallint NOT NULL,
	digest bytea NOT NULL,
	protect_until timestamptz NOT NULL,
	created_at timestamptz NOT NULL DEFAULT now(),
	deleted_at timestamptz,			-- hidden
	-- when to check whether it is still needed; NULL: a manifest references it
	review_at timestamptz DEFAULT now(),
	-- The account under which it is counted in usage_sum, and a live version that references it (0: only deleted
	-- ones do). NULL: it is in no sum.
	counted_in bigint,
	counted_for bigint,
	released_at timestamptz,		-- when a manifest that referenced it was removed
	reused_at timestamptz,			-- when another push last asked for it; see reuse_due()
	-- Its last live version was deleted; false: it was uploaded again since. See trust/served_blobs.sql.
	withdrawn boolean,
	PRIMARY KEY (package_id, algorithm, digest)
) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_insert_scale_factor = 0.02);
CREATE INDEX package_blob_digest ON package_blob (algorithm, digest);
-- A link is reviewed when its protection expires, and when a manifest that referenced it is removed.
CREATE INDEX package_blob_review ON package_blob (review_at) WHERE review_at IS NOT NULL;
CREATE INDEX package_blob_released ON package_blob (released_at) WHERE released_at IS NOT NULL;
