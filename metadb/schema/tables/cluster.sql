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
	-- Counts adoptions. WAL positions start over with each, so they are comparable only within one.
	adoption bigint NOT NULL DEFAULT 1,
	-- The highest values that daemons reported ahead of this server; an adoption continues above them.
	seen_adoption bigint NOT NULL DEFAULT 0,
	seen_gen bigint NOT NULL DEFAULT 0,
	-- gens_begin(): the server start for which the gens were advanced, and the range that was skipped.
	gens_since timestamptz NOT NULL DEFAULT pg_postmaster_start_time(),
	skipped_from bigint NOT NULL DEFAULT 1,
	skipped_to bigint NOT NULL DEFAULT 0,
	-- Whether commits wait for a standby, as a keeper last saw it on the adopted server.
	replicated boolean NOT NULL DEFAULT false,
	moves_paused_until timestamptz,
	-- maximum replicas of a partition per zone; 0: as few as possible
	zone_copies smallint NOT NULL DEFAULT 0,
	replicas smallint NOT NULL DEFAULT 0,		-- desired; 0: as many as the map has
	-- When every partition had its added replica, and the final comparison of all of them began.
	grown_at timestamptz,
	extras_kept_until timestamptz,	-- surplus replicas are kept until then after a reduction
	silence_at timestamptz NOT NULL DEFAULT now(),	-- the earliest result of standby_data_time()
	out_paused_until timestamptz,	-- no node is marked out until then
	keys_number bigint NOT NULL DEFAULT 1,		-- version of the key list: keys_packed()
	extras smallint NOT NULL DEFAULT 0,		-- surplus replicas per partition that are being kept
	keys_told bigint NOT NULL DEFAULT 0,		-- the newest key list that all storage daemons had
	keys_from timestamptz NOT NULL DEFAULT '-infinity',	-- older keys are due for rotation
	examined_timeline integer NOT NULL DEFAULT 0,	-- the last one that a keeper could not adopt automatically
	enrollment_open boolean NOT NULL DEFAULT true,	-- cluster.token suffices to register a daemon's key
	-- This table's OID at the adoption. Restoring a dump changes the OID, even on the adopted server.
	adopted_table oid NOT NULL DEFAULT 0,
	superseded_by text,	-- on a former primary: the address of a later one
	several_standbys boolean NOT NULL DEFAULT false,	-- any of several could confirm a commit
	-- The rest describes the promotions since the adoption. A standby that shows this timeline follows it.
	promoted_timeline integer NOT NULL DEFAULT 0,
	promoted_start timestamptz,	-- the start time of the first promoted server that a keeper saw
	synchronous_timeline integer NOT NULL DEFAULT 0	-- commits waited for a standby up to this timeline
);

-- The adopted server's WAL position at the last heartbeat. Unlike a row, a sequence needs no lock and no vacuum.
CREATE SEQUENCE heartbeat_position;

-- Storage daemons, identified by the UUID on their disk. Names are unique among the nodes that are not retired.
CREATE TABLE node (
	id integer GENERATED ALWAYS AS IDENTITY (MAXVALUE 65534) PRIMARY KEY,
	uuid uuid NOT NULL UNIQUE,
	name text COLLATE "C" NOT NULL,
	zone text COLLATE "C" NOT NULL,
	control text NOT NULL,				-- ADDR:PORT
	bulk text NOT NULL,
	weight integer NOT NULL DEFAULT 100 CHECK (weight >= 1),
	incarnation bigint NOT NULL DEFAULT 0,		-- changes with each start
	total_bytes bigint NOT NULL DEFAULT 0,
	used_bytes bigint NOT NULL DEFAULT 0,
	registered_at timestamptz NOT NULL DEFAULT now(),
	seen_at timestamptz NOT NULL DEFAULT now(),
	retired_at timestamptz,				-- permanently removed; its name is free
	compared_incarnation bigint NOT NULL DEFAULT 0,	-- the last start for which its partitions were queued
	-- 0 waiting: announced, but not admitted; 1 active; 2 draining: its replicas are moved away; 3 out: the same,
	-- and its replicas do not count
	state smallint NOT NULL DEFAULT 0,
	leaves boolean NOT NULL DEFAULT false,		-- retired as soon as it is empty
	host text COLLATE "C" NOT NULL DEFAULT '',	-- set by an operator; '': reported_host, or else its own
	counted_bytes bigint NOT NULL DEFAULT 0,	-- total_bytes at admission, which determines its share
	fenced_incarnation bigint NOT NULL DEFAULT 0,	-- only release 0.7.0 reads it
	silent_ms bigint NOT NULL DEFAULT 0,		-- downtime, as counted by keepers
	out_from smallint NOT NULL DEFAULT 0,		-- its state before it was automatically marked out
	key bytea,					-- its daemon's public key; NULL: it accepts all peers
	next_key bytea,					-- its key after the next rotation
	key_since timestamptz NOT NULL DEFAULT now(),	-- infinity: revoked, and no process has `key`
	filesystem bigint NOT NULL DEFAULT 0,		-- equal for daemons that share their free space; 0: unknown
	reported_host text COLLATE "C" NOT NULL DEFAULT '',	-- its daemon's storage.host
	host_since timestamptz NOT NULL DEFAULT now(),	-- when its host last changed
	host_group integer NOT NULL DEFAULT 0,		-- see metadb/cluster/hosts.h; 0: none
	disk_error text NOT NULL DEFAULT ''		-- as its daemon reports it; '': the disk works
) WITH (fillfactor = 50, autovacuum_analyze_threshold = 1000);
CREATE UNIQUE INDEX node_name ON node (name) WHERE retired_at IS NULL;

-- The total disk usage at the end of each day (UTC), for at most a year.
CREATE TABLE storage_day (
	day date PRIMARY KEY,
	used_bytes bigint NOT NULL
);

-- The public keys of gateways and of storage daemons that may enroll, and the revoked keys of any process.
CREATE TABLE peer_key (
	public bytea PRIMARY KEY CHECK (length(public) = 32),
	kind smallint NOT NULL,		-- enum key_kind
	name text NOT NULL,		-- its holder, for display
	made_at timestamptz NOT NULL DEFAULT now(),
	seen_at timestamptz NOT NULL DEFAULT now(),
	listed bigint NOT NULL DEFAULT 0,	-- the first key list that contains it
	replaces bytea,				-- the key that its gateway still uses
	replaced_at timestamptz			-- when its gateway switched to another key
);

-- The number of the next invited host: host_number_take().
CREATE SEQUENCE host_number AS smallint MINVALUE 2 MAXVALUE 99 CYCLE;

-- One row per epoch: the whole partition table, in the format of proto/model/cluster.h.
CREATE TABLE cluster_map (
	epoch bigint PRIMARY KEY,
	replicas smallint NOT NULL,
	parts bytea NOT NULL,
	reason text NOT NULL,
	created_at timestamptz NOT NULL DEFAULT now()
);
ALTER TABLE cluster_map ALTER COLUMN parts SET STORAGE EXTERNAL;

CREATE SEQUENCE partition_owes_stamp;

-- The repair queue: members that may lack chunks of a partition; node 0 means the whole partition. Rows are written in
-- the same transaction as the chunks. `stamp` changes with each new problem, so that a keeper deletes only the entry
-- that it has seen.
CREATE TABLE partition_owes (
	part smallint NOT NULL,
	node integer NOT NULL,
	stamp bigint NOT NULL DEFAULT nextval('partition_owes_stamp'),
	since timestamptz NOT NULL DEFAULT now(),
	urgent boolean NOT NULL DEFAULT true,			-- a repair, not a routine comparison
	not_before timestamptz NOT NULL DEFAULT '-infinity',	-- in the future while it is claimed
	tries integer NOT NULL DEFAULT 0,
	-- NULL: unclaimed, or claimed by a program that has no row in `keeper`
	claimed_by bigint,
	PRIMARY KEY (part, node)
) WITH (fillfactor = 50, autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
-- Finds due rows without scanning the others, in a separate order for each node.
CREATE INDEX partition_owes_due ON partition_owes (node, urgent DESC, not_before);
CREATE INDEX partition_owes_claimed ON partition_owes (claimed_by) WHERE claimed_by IS NOT NULL;

-- When each partition was last found to be fully replicated.
CREATE TABLE partition_check (
	part smallint PRIMARY KEY,
	checked_at timestamptz NOT NULL DEFAULT now()
) WITH (fillfactor = 50);
CREATE INDEX partition_check_age ON partition_check (checked_at);

-- Running keepers. A claim on a partition is valid while its keeper has a row here. The row is deleted when another
-- keeper has its address, where only one can listen, or after a long time without heartbeats. A keeper that was only
-- stalled gets a new row with its next heartbeat, and may continue work that others have claimed meanwhile. As after an
-- expired lease, the work is done twice, and a queue entry is deleted only if its stamp is unchanged.
CREATE TABLE keeper (
	incarnation bigint PRIMARY KEY,	-- random for each start
	place text NOT NULL,
	beat_at timestamptz NOT NULL DEFAULT now(),
	fenced boolean NOT NULL DEFAULT true,	-- only release 0.7.0 reads it
	-- The oldest open write transaction, and since when this keeper has seen it: stuck_writer()
	writer bigint,
	writer_since timestamptz NOT NULL DEFAULT now(),
	unreached integer[],	-- the nodes that do not respond to its pings; NULL: it has not reported
	local_nodes integer[],	-- the nodes on its own host
	cut_off boolean NOT NULL DEFAULT false	-- it cannot reach most hosts
) WITH (fillfactor = 50, autovacuum_analyze_threshold = 1000);

-- Moves of a partition's replica from one node to another. The replica is first copied and verified, and then a new
-- epoch lists it. No other part of a plan is stored. To add a replica, every partition gets a move with from_node 0,
-- and one epoch switches all of them.
CREATE TABLE partition_move (
	part smallint PRIMARY KEY,
	from_node integer NOT NULL,
	to_node integer NOT NULL,
	why smallint NOT NULL,		-- enum plan_why
	progress_at timestamptz NOT NULL DEFAULT now(),
	filled_at timestamptz,
	to_incarnation bigint NOT NULL DEFAULT 0	-- of the target's daemon at filled_at
) WITH (fillfactor = 50);

-- The registry-wide modes: read-only (users cannot change anything) and maintenance (users are told to wait). Every
-- request reads `mode` together with its caller, so it is in one row that nothing else writes. `mode` is enum
-- registry_mode: 0 normal, 1 read-only, 2 maintenance, which takes precedence.
CREATE TABLE registry_mode (
	one boolean PRIMARY KEY DEFAULT true CHECK (one),
	read_only boolean NOT NULL DEFAULT false,
	read_only_message text NOT NULL DEFAULT '',
	maintenance boolean NOT NULL DEFAULT false,
	maintenance_message text NOT NULL DEFAULT '',
	mode smallint NOT NULL GENERATED ALWAYS AS
		(CASE WHEN maintenance THEN 2 WHEN read_only THEN 1 ELSE 0 END) STORED,
	mirror_stamp bigint NOT NULL DEFAULT 0,	-- see mirrors_changed(); 0: there has never been a mirror
	read_only_since timestamptz,	-- when the mode was last turned on; NULL: never, or before release 0.7.0
	maintenance_since timestamptz
);

-- The scripts in changes/ that this database contains. Programs read max(version).
CREATE TABLE schema_version (
	version integer PRIMARY KEY,
	name text NOT NULL,
	applied_at timestamptz NOT NULL DEFAULT now()
);

-- The parts that the last `migrate` installed as a whole: functions and triggers.
CREATE TABLE schema_state (
	part text COLLATE "C" PRIMARY KEY,
	digest text NOT NULL,	-- of the program's files
	found text NOT NULL,	-- schema_digest() right after the installation
	applied_at timestamptz NOT NULL DEFAULT now()
);

-- The XOR of these random values changes whenever the list of nodes does, but not with heartbeats. See nodes_changed().
CREATE TABLE node_stamp (
	stamp bigint PRIMARY KEY
);

-- Keepers have counted the downtime of nodes up to this time. It is not in `cluster`, which every worker polls.
CREATE TABLE downtime_clock (
	one boolean PRIMARY KEY DEFAULT true CHECK (one),
	counted_at timestamptz NOT NULL DEFAULT now()
);

-- Has a row while replicas are being rebuilt or rebalanced. No decision depends on it.
CREATE TABLE rebuild_progress (
	one boolean PRIMARY KEY DEFAULT true CHECK (one),
	started_at timestamptz NOT NULL DEFAULT now(),
	measured_at timestamptz NOT NULL DEFAULT now(),
	copied_at timestamptz NOT NULL DEFAULT now(),
	missing jsonb NOT NULL DEFAULT '{}',	-- chunks by node ID; 0: those of moves that have not started
	remaining_bytes bigint NOT NULL DEFAULT 0,
	copied_bytes bigint NOT NULL DEFAULT 0,
	copied_chunks bigint NOT NULL DEFAULT 0,
	-- Exponentially decaying sums, whose quotient is the recent rate.
	recent_bytes float8 NOT NULL DEFAULT 0,
	recent_seconds float8 NOT NULL DEFAULT 0
);
