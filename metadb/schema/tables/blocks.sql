-- Digests that must not be pulled. See trust/blocks.sql.
CREATE TABLE digest_block (
	id bigint GENERATED ALWAYS AS IDENTITY,
	account_id bigint NOT NULL,	-- 0: the whole site
	algorithm smallint NOT NULL,
	digest bytea NOT NULL,		-- of an index, an image or a blob, which need not be stored
	reason text NOT NULL,
	created_by bigint NOT NULL,
	created_at timestamptz NOT NULL DEFAULT now(),
	PRIMARY KEY (digest, account_id)	-- the length implies the algorithm
);
CREATE INDEX digest_block_owner ON digest_block (account_id, id);
CREATE INDEX digest_block_age ON digest_block (account_id, created_at);

-- A random number that changes with each change of a block and each transfer of a package. See graph_clearance().
CREATE TABLE block_stamp (
	one boolean PRIMARY KEY DEFAULT true CHECK (one),
	stamp bigint NOT NULL
);

-- Random numbers, of which one changes whenever an index of the package gains a child, or is deleted, restored or
-- collected. A package has as many rows as it has had such transactions at the same time.
CREATE TABLE graph_stamp (
	package_id bigint NOT NULL,
	id bigint NOT NULL,
	stamp bigint NOT NULL,
	PRIMARY KEY (package_id, id)
);
