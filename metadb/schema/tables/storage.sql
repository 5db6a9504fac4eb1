-- Blobs and the chunks that store them.
--
-- A chunk is identified by (digest, gen). A gen identifies an instance, which is one attempt to store one blob. It is
-- committed before the first byte is sent and is never reused, so deleting an old gen cannot remove newer data.
-- Committing, expiring and collecting change only the parent row; chunk rows never move.
CREATE TABLE instance (
	gen bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	created_at timestamptz NOT NULL DEFAULT now(),
	dead_at timestamptz	-- purged some time after
) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_insert_scale_factor = 0.02);
CREATE INDEX instance_dead ON instance (dead_at) WHERE dead_at IS NOT NULL;
-- Whether a chunk's bytes are dead, or lost (blob_lost), is asked of each one when its partition is compared: these few
-- rows are in memory, those of all instances and blobs are not.
CREATE INDEX instance_dead_gen ON instance (gen) WHERE dead_at IS NOT NULL;

-- Neither CHECKs nor keys: a CHECK is read from its text each time a statement begins to write, which costs as much as
-- the rest of the insert, and a key looks the instance up, locks and writes it for each row. The functions that write
-- uploads, chunks and blobs look themselves, and so does metadb/cluster/consistency.c: chunks are written under the
-- lock of their upload's row, and whoever lets an instance die takes that row away with it.
CREATE TABLE chunk (
	gen bigint NOT NULL,
	idx integer NOT NULL,
	part smallint NOT NULL,
	len integer NOT NULL,
	epoch bigint NOT NULL,	-- map it was written under
	digest bytea NOT NULL,
	PRIMARY KEY (gen, idx)
) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_insert_scale_factor = 0.02);
-- All pairs of a partition, for comparing with what nodes list.
CREATE INDEX chunk_part ON chunk (part);

-- Digests are algorithm (1 sha256, 2 sha512) and bytes.
CREATE TABLE blob (
	algorithm smallint NOT NULL,
	digest bytea NOT NULL,
	gen bigint NOT NULL UNIQUE,
	size bigint NOT NULL,
	created_at timestamptz NOT NULL DEFAULT now(),
	lost_at timestamptz,	-- proved: no good copy anywhere
	PRIMARY KEY (algorithm, digest)
) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_insert_scale_factor = 0.02);
CREATE INDEX blob_lost ON blob (gen) WHERE lost_at IS NOT NULL;

-- Blobs that lost a link.
CREATE TABLE blob_review (
	algorithm smallint NOT NULL,
	digest bytea NOT NULL,
	PRIMARY KEY (algorithm, digest)
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
