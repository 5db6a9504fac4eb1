-- The cluster's identity, its storage daemons and keepers, the cluster map and the repair queue.
--
-- One row identifies the cluster. Storage daemons store its UUID on their disks and serve no other cluster. The pair
-- (system identifier, timeline) identifies the adopted server. After a restore or a failover, it differs from the
-- server's own. Generation numbers may then have gone back, so new uploads and deletions must stop until the server is
-- adopted again.
--
-- A server that was restored from a cold copy or a volume snapshot has the same system identifier and timeline as the
-- original, and cannot detect by itself that data is missing. The storage daemons can. Keepers send them the server's
-- position (adoption, end of the durable WAL, newest gen), and they store the highest one and report it back. A server
-- whose position is lower has lost acknowledged writes. It is marked `behind`, and counts as not adopted until an
-- operator adopts it.
CREATE TABLE cluster (
	single boolean PRIMARY KEY DEFAULT true CHECK (single),
	uuid uuid NOT NULL DEFAULT gen_random_uuid(),
	created_at timestamptz NOT NULL DEFAULT now(),
	adopted_system bigint NOT NULL,
	adopted_timeline integer NOT NULL,
	behind boolean NOT NULL DEFAULT false,
	-- Counts adoptions. The log begins anew with each, so that the mark of one says nothing about the next.
	adoption bigint NOT NULL DEFAULT 1,
	-- The highest of marks that lay before us; adopting goes beyond them.
	seen_adoption bigint NOT NULL DEFAULT 0,
	seen_gen bigint NOT NULL DEFAULT 0,
	-- gens_begin(): the start of the server for which gens went ahead, and which gens that passed over.
	gens_since timestamptz NOT NULL DEFAULT pg_postmaster_start_time(),
	skipped_from bigint NOT NULL DEFAULT 1,
	skipped_to bigint NOT NULL DEFAULT 0,
	-- Commits wait for a standby, as a keeper has seen it last on the adopted server.
	replicated boolean NOT NULL DEFAULT false,
	moves_paused_until timestamptz,
	zone_copies smallint NOT NULL DEFAULT 0,	-- of a partition in one zone at most; 0: as few as possible
	replicas smallint NOT NULL DEFAULT 0,		-- that an operator wants; 0: as many as the map has
	-- Each partition has got its copy for the next larger number: since then all are compared once more.
	grown_at timestamptz,
	extras_kept_until timestamptz,	-- the number was lowered: copies that were left out stay for so long
	silence_at timestamptz NOT NULL DEFAULT now(),	-- until then keepers have counted how long nodes are silent
	out_paused_until timestamptz,	-- no silent node is given up
	keys_number bigint NOT NULL DEFAULT 1,		-- of the list of keys: keys_packed()
	extras smallint NOT NULL DEFAULT 0,		-- copies of each partition that were left out and are kept
	keys_told bigint NOT NULL DEFAULT 0,		-- the newest one that all storage daemons had
	keys_from timestamptz NOT NULL DEFAULT '-infinity',	-- older keys are replaced
	examined_timeline integer NOT NULL DEFAULT 0	-- the last one that a keeper could not adopt automatically
);

-- Storage daemons, by the identity on their disk. A name belongs to one live identity.
CREATE TABLE node (
	id integer GENERATED ALWAYS AS IDENTITY (MAXVALUE 65534) PRIMARY KEY,
	uuid uuid NOT NULL UNIQUE,
	name text COLLATE "C" NOT NULL,
	zone text COLLATE "C" NOT NULL,
	control text NOT NULL,				-- ADDR:PORT
	bulk text NOT NULL,
	weight integer NOT NULL DEFAULT 100 CHECK (weight >= 1),
	incarnation bigint NOT NULL DEFAULT 0,		-- another one at each start
	total_bytes bigint NOT NULL DEFAULT 0,
	used_bytes bigint NOT NULL DEFAULT 0,
	registered_at timestamptz NOT NULL DEFAULT now(),
	seen_at timestamptz NOT NULL DEFAULT now(),
	retired_at timestamptz,				-- gone for good, its name is free
	compared_incarnation bigint NOT NULL DEFAULT 0,	-- the start after which its partitions were made due
	-- 0 waiting: it announced itself, and nobody has admitted it; 1 active; 2 draining: its copies go
	-- elsewhere; 3 out: they do not count either
	state smallint NOT NULL DEFAULT 0,
	leaves boolean NOT NULL DEFAULT false,		-- retired as soon as it is empty
	host text COLLATE "C" NOT NULL DEFAULT '',	-- the machine that it fails with; '': its own
	counted_bytes bigint NOT NULL DEFAULT 0,	-- total_bytes when it was admitted: its share of places
	fenced_incarnation bigint NOT NULL DEFAULT 0,	-- the start whose program keeps its lists true
	silent_ms bigint NOT NULL DEFAULT 0,		-- as keepers have counted
	out_from smallint NOT NULL DEFAULT 0,		-- it is out because it was silent: its state before
	key bytea,					-- its daemon's public key; NULL: it speaks with everybody
	next_key bytea,					-- the one that it will have
	key_since timestamptz NOT NULL DEFAULT now(),	-- infinity: its key was revoked, and nobody has this one
	filesystem bigint NOT NULL DEFAULT 0		-- equal for daemons that share their free space; 0: unknown
) WITH (fillfactor = 50);
CREATE UNIQUE INDEX node_name ON node (name) WHERE retired_at IS NULL;

-- What all nodes together had used at the end of each day, in UTC, for at most a year.
CREATE TABLE storage_day (
	day date PRIMARY KEY,
	used_bytes bigint NOT NULL
);

-- Public keys of gateways, and those that were revoked, whoever had them.
CREATE TABLE peer_key (
	public bytea PRIMARY KEY CHECK (length(public) = 32),
	kind smallint NOT NULL,		-- enum peer_kind: 0 revoked, 1 a gateway's
	name text NOT NULL,		-- who has it, for people
	made_at timestamptz NOT NULL DEFAULT now(),
	seen_at timestamptz NOT NULL DEFAULT now(),
	listed bigint NOT NULL DEFAULT 0,	-- the first list of keys that has it
	replaces bytea,				-- its gateway still uses this one
	replaced_at timestamptz			-- its gateway uses another one since
);

-- Of the next host that is invited: host_number_take().
CREATE SEQUENCE host_number AS smallint MINVALUE 2 MAXVALUE 99 CYCLE;

-- One row an epoch: the whole table of partitions, in the form of proto/model/cluster.h.
CREATE TABLE cluster_map (
	epoch bigint PRIMARY KEY,
	replicas smallint NOT NULL,
	parts bytea NOT NULL,
	reason text NOT NULL,
	created_at timestamptz NOT NULL DEFAULT now()
);
ALTER TABLE cluster_map ALTER COLUMN parts SET STORAGE EXTERNAL;

CREATE SEQUENCE partition_owes_stamp;

-- What is to be compared: a member that may lack chunks of a partition; node 0: the whole partition. Written with the
-- rows of the chunks themselves. `stamp` changes with each new debt, so that whoever has paid one removes only what he
-- saw.
CREATE TABLE partition_owes (
	part smallint NOT NULL,
	node integer NOT NULL,
	stamp bigint NOT NULL DEFAULT nextval('partition_owes_stamp'),
	since timestamptz NOT NULL DEFAULT now(),
	urgent boolean NOT NULL DEFAULT true,			-- a debt, and not only a comparison
	not_before timestamptz NOT NULL DEFAULT '-infinity',	-- in the future while somebody works on it
	tries integer NOT NULL DEFAULT 0,
	claimed_by bigint,					-- NULL: by nobody, or by a program that has no row
	PRIMARY KEY (part, node)
) WITH (fillfactor = 50, autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
-- What is due is found without reading past what is not: each node has an order of its own.
CREATE INDEX partition_owes_due ON partition_owes (node, urgent DESC, not_before);
CREATE INDEX partition_owes_claimed ON partition_owes (claimed_by) WHERE claimed_by IS NOT NULL;

-- When each partition was found whole last.
CREATE TABLE partition_check (
	part smallint PRIMARY KEY,
	checked_at timestamptz NOT NULL DEFAULT now()
) WITH (fillfactor = 50);
CREATE INDEX partition_check_age ON partition_check (checked_at);

-- A claim of a partition names the keeper that made it, and counts as long as that one has a row here. The row goes
-- when another one is in its place (only one at a time can listen there), or when it was silent for long. A keeper that
-- only stood still has a row again with its next beat, and may go on with what others have claimed meanwhile: as at the
-- end of a lease, work is done twice, and a debt is paid only under the stamp that was seen.
CREATE TABLE keeper (
	incarnation bigint PRIMARY KEY,	-- at random at each start
	place text NOT NULL,
	beat_at timestamptz NOT NULL DEFAULT now(),
	fenced boolean NOT NULL DEFAULT false,	-- its orders carry the epoch of their comparison
	-- The oldest transaction that can write here, and since when this keeper has seen it: stuck_writer()
	writer bigint,
	writer_since timestamptz NOT NULL DEFAULT now()
) WITH (fillfactor = 50);

-- A copy of a partition moves from one node to another: first it is made there, and when it is proved to be whole, a
-- new epoch says so. Nothing else is stored of any plan. For more replicas each partition gets a copy from nobody
-- (from_node 0), and one epoch names all of these together.
CREATE TABLE partition_move (
	part smallint PRIMARY KEY,
	from_node integer NOT NULL,
	to_node integer NOT NULL,
	why smallint NOT NULL,		-- enum plan_why
	progress_at timestamptz NOT NULL DEFAULT now(),
	filled_at timestamptz,
	to_incarnation bigint NOT NULL DEFAULT 0	-- of the daemon that had everything then
) WITH (fillfactor = 50);

-- Two switches for the whole registry: read-only (users change nothing) and maintenance (users are told to wait). Each
-- request asks for `mode` together with its caller, so it is one row that nothing else writes. It is enum
-- registry_mode: 0 normal, 1 read-only, 2 maintenance, which is the stronger one.
CREATE TABLE registry_mode (
	one boolean PRIMARY KEY DEFAULT true CHECK (one),
	read_only boolean NOT NULL DEFAULT false,
	read_only_message text NOT NULL DEFAULT '',
	maintenance boolean NOT NULL DEFAULT false,
	maintenance_message text NOT NULL DEFAULT '',
	mode smallint NOT NULL GENERATED ALWAYS AS
		(CASE WHEN maintenance THEN 2 WHEN read_only THEN 1 ELSE 0 END) STORED
);

-- Which numbers of changes/ this database contains. Programs read max(version).
CREATE TABLE schema_version (
	version integer PRIMARY KEY,
	name text NOT NULL,
	applied_at timestamptz NOT NULL DEFAULT now()
);

-- What the last `migrate` has put here as a whole: functions, triggers.
CREATE TABLE schema_state (
	part text COLLATE "C" PRIMARY KEY,
	digest text NOT NULL,	-- of the program's files
	found text NOT NULL,	-- schema_digest() just after
	applied_at timestamptz NOT NULL DEFAULT now()
);
