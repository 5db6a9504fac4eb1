-- Pull policies, and the verdict that the keeper has computed for each version.
CREATE SEQUENCE policy_stamp;

-- A policy of an account applies to all its packages, in addition to each package's own.
CREATE TABLE policy (
	account_id bigint UNIQUE REFERENCES account,
	package_id bigint UNIQUE REFERENCES package,
	document jsonb NOT NULL,	-- as in the REST API, with defaults filled in, and IDs beside names
	stamp bigint NOT NULL DEFAULT nextval('policy_stamp'),	-- renewed by every change
	enforced_since timestamptz,	-- NULL: audit mode
	created_at timestamptz NOT NULL DEFAULT now(),
	changed_at timestamptz NOT NULL DEFAULT now(),
	upgraded_at timestamptz,	-- unused; see retired.sql
	grace_ended boolean NOT NULL DEFAULT false,	-- likewise
	CHECK ((account_id IS NULL) <> (package_id IS NULL))
);
ALTER TABLE policy REPLICA IDENTITY FULL;

-- The CI job that first pushed a version.
CREATE TABLE version_origin (
	manifest_id bigint PRIMARY KEY,
	repository_id bigint NOT NULL,
	issuer text NOT NULL,
	claims jsonb NOT NULL
);

-- Until when an account can read back a version that it has pushed to a package with a policy. There is no unique
-- key, so pushes never wait for each other here.
CREATE TABLE recent_push (
	manifest_id bigint NOT NULL,
	account_id bigint NOT NULL,
	until timestamptz NOT NULL
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
ALTER TABLE recent_push REPLICA IDENTITY FULL;
CREATE INDEX recent_push_version ON recent_push (manifest_id, account_id, until);
CREATE INDEX recent_push_until ON recent_push (until);

-- Whether clients can unpack a manifest that is declared as an attachment or artifact (manifest_classes.sql).
CREATE TABLE version_inspection (
	manifest_id bigint PRIMARY KEY,
	unpackable boolean,		-- NULL until a gateway has read the blob
	due_at timestamptz		-- when a gateway may take the inspection; NULL: it is finished
) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_insert_scale_factor = 0.02);
CREATE INDEX version_inspection_due ON version_inspection (due_at) WHERE due_at IS NOT NULL;

-- The keeper's verdict. A version without a row has not been evaluated.
CREATE TABLE version_trust (
	manifest_id bigint PRIMARY KEY,
	package_id bigint NOT NULL,
	attachment boolean NOT NULL DEFAULT false,	-- a signature, attestation or SBOM, by its content
	scan_state text COLLATE "C" NOT NULL,	-- waiting, done, failed, unsupported; of an index, its images' worst
	counts integer[],		-- critical, high, medium, low, unknown, fixable; NULL unless the scan is done
	signer_ids bigint[] NOT NULL DEFAULT '{}',	-- including those that it inherits from an index
	violations jsonb,		-- [{"policy", "rule", "from", "entered", "message"}]; NULL: none
	stamp bigint NOT NULL DEFAULT 0,	-- identifies the policies that were evaluated
	partial boolean NOT NULL DEFAULT false,	-- the result of version_partial()
	distinct_counts integer[]	-- as `counts`, but each vulnerability once; NULL in rows of release 0.4.0
);
CREATE INDEX version_trust_violations ON version_trust (package_id, manifest_id) WHERE violations IS NOT NULL;

-- Versions and whole packages that the keeper has yet to evaluate.
CREATE TABLE trust_due (
	package_id bigint NOT NULL,
	manifest_id bigint NOT NULL DEFAULT 0,	-- 0: all versions with an ID between `after` and `before`
	after bigint NOT NULL DEFAULT 0,
	due_at timestamptz NOT NULL DEFAULT now(),
	account_id bigint NOT NULL,		-- accounts take turns
	urgent boolean NOT NULL DEFAULT false,	-- a client may be waiting for the verdict
	pushed boolean NOT NULL DEFAULT false,	-- its scan goes before those of old versions
	relatives boolean NOT NULL DEFAULT false,	-- also queue the versions that it lists, and their indexes
	stage smallint NOT NULL DEFAULT 3,	-- an account's lowest goes first; see trust_stage_versions()
	before bigint NOT NULL DEFAULT 9223372036854775807,	-- the position in this stage
	policy_only boolean NOT NULL DEFAULT false	-- verdicts with the current stamp remain valid
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
ALTER TABLE trust_due REPLICA IDENTITY FULL;
CREATE INDEX trust_due_version ON trust_due (package_id, manifest_id);
CREATE INDEX trust_due_stage ON trust_due (urgent, account_id, stage, due_at);

-- The keeper's position in the audit log, as in hook_place, and the accounts that had the last turns.
CREATE TABLE trust_place (
	one boolean PRIMARY KEY DEFAULT true CHECK (one),
	done bigint NOT NULL DEFAULT 0,
	upto bigint NOT NULL DEFAULT 0,
	writers text[] NOT NULL DEFAULT '{}',
	urgent_account bigint NOT NULL DEFAULT 0,
	background_account bigint NOT NULL DEFAULT 0
);
