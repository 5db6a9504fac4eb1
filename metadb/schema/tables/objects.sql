-- Objects in the S3-compatible bucket. An object holds the bytes of one blob.
--
-- The row is committed before the first byte is sent and is deleted after the object, so no push, pull or deletion
-- lists the bucket. A live object belongs either to the upload whose gen is its ID, or to the blob that refers to it.
CREATE TABLE object (
	id bigint PRIMARY KEY,			-- the gen from which it was created
	key text COLLATE "C" NOT NULL UNIQUE,	-- below the prefix; that of another registry's file starts with /
	algorithm smallint,			-- with `digest`, its blob; NULL while it belongs to an upload
	digest bytea,
	size bigint NOT NULL DEFAULT 0,
	adopted boolean NOT NULL DEFAULT false,	-- another registry owns it, so it must not be deleted
	cold boolean NOT NULL DEFAULT false,	-- equal to blob.cold
	multipart text,				-- the ID of its unfinished multipart upload
	stored_at timestamptz,			-- NULL: it is not known to be complete
	verified_at timestamptz,		-- when it was read back and had the blob's digest
	used_at timestamptz,			-- about when it was stored or last pulled
	dead_at timestamptz,			-- it is deleted after the deletion delay
	due_at timestamptz,			-- when a keeper must process it; -infinity: one has started to
	tries integer NOT NULL DEFAULT 0,	-- consecutive failures
	error text,				-- the reason for the last of them
	claimed_by bigint,			-- valid while this incarnation has a row in `keeper`
	etag text,				-- that it had when it was last written or read back, if known
	suspect boolean NOT NULL DEFAULT false,	-- a request found it missing or changed; a keeper has yet to decide
	crc32c bigint				-- of the bytes that have `digest`, so it stays valid after a new write
) WITH (fillfactor = 90, autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_insert_scale_factor = 0.02);
CREATE INDEX object_due ON object (due_at) WHERE due_at IS NOT NULL AND dead_at IS NULL;
CREATE INDEX object_dead ON object (dead_at) WHERE dead_at IS NOT NULL AND NOT adopted;
CREATE INDEX object_hot ON object (used_at) WHERE stored_at IS NOT NULL AND NOT cold AND dead_at IS NULL;
CREATE INDEX object_cold ON object (used_at) WHERE cold AND due_at IS NULL AND dead_at IS NULL;

-- The parts of object.multipart that the bucket has acknowledged.
CREATE TABLE object_part (
	object bigint NOT NULL,
	number integer NOT NULL,	-- from 1
	etag text NOT NULL,
	PRIMARY KEY (object, number)
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);

-- One row. It is separate from `cluster`, which every push reads, because keepers update it every few seconds.
CREATE TABLE bucket_state (
	one boolean PRIMARY KEY DEFAULT true CHECK (one),
	marker_id uuid NOT NULL DEFAULT gen_random_uuid(),	-- of the marker in the bucket that has the objects
	marker_url text NOT NULL DEFAULT '',			-- where that marker was created or first read
	marked_at timestamptz NOT NULL DEFAULT '-infinity',	-- when a keeper last started to update it
	listed_at timestamptz NOT NULL DEFAULT now(),		-- when a keeper last finished listing the objects
	listed_by bigint,					-- the keeper that is listing them
	evicts boolean NOT NULL DEFAULT false,			-- keepers run in mode tier or primary
	figures jsonb,						-- see bucket_count(); NULL: there is no bucket
	counted_at timestamptz NOT NULL DEFAULT '-infinity',	-- when a keeper last stored them
	recount_at timestamptz NOT NULL DEFAULT '-infinity',	-- until then, keepers reuse the counts
	counting jsonb,						-- the unfinished result of bucket_count()
	-- The columns from here to paused_until belong to bucket_writer.sql.
	watch_time interval NOT NULL DEFAULT '1 minute',	-- the keepers' bucket.watch_time
	watched_on text NOT NULL DEFAULT '',			-- bucket_watch_server() at watched_at
	watched_at timestamptz NOT NULL DEFAULT '-infinity',	-- when a keeper last read the marker and the claim
	watched_since timestamptz NOT NULL DEFAULT '-infinity',	-- keepers have done so without interruption since then
	quiet_since timestamptz NOT NULL DEFAULT '-infinity',	-- and without finding a new foreign token
	foreign_until timestamptz NOT NULL DEFAULT '-infinity',	-- in the future while the marker has a foreign token
	rival_at timestamptz NOT NULL DEFAULT '-infinity',	-- when another registry was last shown to be live
	contested boolean NOT NULL DEFAULT false,		-- it may be the original; until `adopt`
	displaced boolean NOT NULL DEFAULT false,		-- it held the marker; until `adopt`
	chosen_adoption bigint NOT NULL DEFAULT 0,		-- markers of earlier adoptions are overwritten
	paused_until timestamptz NOT NULL DEFAULT '-infinity',	-- finite until it has held the marker on this server
	list_at timestamptz NOT NULL DEFAULT '-infinity'	-- if after listed_at, when an early listing is due
) WITH (fillfactor = 50);

-- The tokens of the marker and the claim from the last 7 days, and the two that are in the bucket now.
CREATE TABLE bucket_token (
	token uuid PRIMARY KEY,
	source text NOT NULL,	-- own: issued by this database; marker, claim: foreign, and read from that object
	seen_at timestamptz NOT NULL DEFAULT now()
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
