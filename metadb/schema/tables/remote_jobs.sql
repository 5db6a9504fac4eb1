-- The background work of remotes, which gateway workers run (remotes/remote_jobs.sql).
--
-- A rule has one job for each package, and one with the name '' that finds its packages. A cache has one for each image
-- whose layers are still to be fetched.
CREATE TABLE remote_job (
	remote_id bigint NOT NULL REFERENCES remote ON DELETE CASCADE,
	name text COLLATE "C" NOT NULL,
	manifest_id bigint NOT NULL DEFAULT 0,	-- of a cache's job
	due_at timestamptz DEFAULT now(),	-- the next run, or the end of the lease; NULL: there is no work
	lease uuid,				-- identifies the current run
	compare_at timestamptz,			-- the next full comparison; NULL: on request only
	stamp bigint NOT NULL DEFAULT 0,	-- counts requests, so that a run cannot consume a later one
	again boolean NOT NULL DEFAULT false,	-- the next comparison verifies its tags, and restores deleted ones
	tries integer NOT NULL DEFAULT 0,	-- consecutive runs that failed as a whole
	message text,				-- the reason for a failure of the run or of one of its tags
	succeeded_at timestamptz,
	copied_tags bigint NOT NULL DEFAULT 0,
	copied_size bigint NOT NULL DEFAULT 0,
	request text,				-- JSON: the images that an import asks for, in place of a comparison
	report text,				-- JSON: the result of `request`
	warning text,				-- a foreign layer that the peer has refused since the last comparison
	PRIMARY KEY (remote_id, name, manifest_id)
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
CREATE INDEX remote_job_due ON remote_job (due_at) WHERE due_at IS NOT NULL;
CREATE INDEX remote_job_queue ON remote_job (remote_id, due_at) WHERE due_at IS NOT NULL;
CREATE INDEX remote_job_running ON remote_job (remote_id) WHERE lease IS NOT NULL;
CREATE INDEX remote_job_failed ON remote_job (remote_id) WHERE message IS NOT NULL;

-- The state of each tag of a rule. A digest in `reference` is a referrer that has yet to be pushed or pruned.
CREATE TABLE rule_tag (
	remote_id bigint NOT NULL REFERENCES remote ON DELETE CASCADE,
	name text COLLATE "C" NOT NULL,
	reference text COLLATE "C" NOT NULL,
	digest text COLLATE "C",		-- on which both registries last agreed
	owned boolean NOT NULL DEFAULT false,	-- the rule has set the tag at the target to `digest`
	attempted text COLLATE "C",		-- the rule may have set the tag to this digest without recording it
	conflict boolean NOT NULL DEFAULT false,
	listed_by uuid,				-- the run that last compared it
	unlisted boolean NOT NULL DEFAULT false,	-- it was missing from the source's list in that run
	due_at timestamptz,			-- NULL: it needs no check; changes sort before comparisons
	stamp bigint NOT NULL DEFAULT 0,	-- as in remote_job
	tries integer NOT NULL DEFAULT 0,
	message text,
	verify boolean NOT NULL DEFAULT false,	-- the next check covers every manifest and blob at the target
	PRIMARY KEY (remote_id, name, reference)
) WITH (autovacuum_vacuum_scale_factor = 0.02);
CREATE INDEX rule_tag_due ON rule_tag (remote_id, name, due_at, reference) WHERE due_at IS NOT NULL;
CREATE INDEX rule_tag_failed ON rule_tag (remote_id, name, reference) WHERE message IS NOT NULL;
CREATE INDEX rule_tag_conflict ON rule_tag (remote_id, name, reference) WHERE conflict;

-- The blobs that a push rule has sent or is sending. A row is only a hint for a mount or a resumption.
CREATE TABLE rule_blob (
	remote_id bigint NOT NULL REFERENCES remote ON DELETE CASCADE,
	digest text COLLATE "C" NOT NULL,
	url text NOT NULL,		-- of the remote, when the row was written
	lease uuid,			-- the run that is sending the blob
	holder text,			-- the package that last received it at the target
	upload_name text,		-- the package of an unfinished upload
	upload_url text,
	expires_at timestamptz NOT NULL DEFAULT now() + interval '90 days',
	PRIMARY KEY (remote_id, digest)
) WITH (autovacuum_vacuum_scale_factor = 0.02);
CREATE INDEX rule_blob_expiry ON rule_blob (expires_at);

-- Manifests that a pull rule has downloaded but not stored, after a failure or a dry run. Some registries count each
-- download against a limit, so the next attempt reads them from here.
CREATE TABLE rule_manifest (
	account_id bigint NOT NULL REFERENCES account ON DELETE CASCADE,
	digest text COLLATE "C" NOT NULL,
	media_type text NOT NULL,
	bytes bytea NOT NULL,
	expires_at timestamptz NOT NULL DEFAULT now() + interval '7 days',
	PRIMARY KEY (account_id, digest)
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
CREATE INDEX rule_manifest_expiry ON rule_manifest (expires_at);

-- The referrers that a rule has copied, and the fallback indexes that a pull rule has copied. A rule with `prune`
-- deletes only these, and a pull rule does not copy one again after it is deleted here.
CREATE TABLE rule_referrer (
	remote_id bigint NOT NULL REFERENCES remote ON DELETE CASCADE,
	name text COLLATE "C" NOT NULL,
	digest text COLLATE "C" NOT NULL,
	subject text COLLATE "C" NOT NULL,
	pending boolean NOT NULL DEFAULT false,	-- if the target lacks it, that is not because a user deleted it
	PRIMARY KEY (remote_id, name, digest)
) WITH (autovacuum_vacuum_scale_factor = 0.02);
CREATE INDEX rule_referrer_subject ON rule_referrer (remote_id, name, subject);

-- Manifests that a pull rule has downloaded and cannot parse. The digest of schema 1 cannot be verified, so a row
-- applies only to the host that sent the manifest.
CREATE TABLE rule_unsupported (
	account_id bigint NOT NULL REFERENCES account ON DELETE CASCADE,
	host text COLLATE "C" NOT NULL,
	digest text COLLATE "C" NOT NULL,
	message text NOT NULL,
	expires_at timestamptz NOT NULL DEFAULT now() + interval '7 days',
	PRIMARY KEY (account_id, host, digest)
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);

-- The versions that an import or a pull rule has stored, and their order at the source (remotes/push_order.sql).
CREATE TABLE version_copy (
	manifest_id bigint PRIMARY KEY,	-- deleted with its manifest
	package_id bigint NOT NULL,
	copied_at timestamptz NOT NULL,	-- when a rule last stored or tagged it
	image_id bigint,		-- itself, or the holder whose time it has; NULL: no rule has looked for a time
	source_at timestamptz,		-- NULL: unknown
	moved_at timestamptz,		-- when a rule moved an existing tag to it, if the source has no time for that
	tagged_before timestamptz,	-- the source may have tagged it again at any time up to this one
	pushed_here_at timestamptz,	-- the last push by a client before copied_at
	backdated boolean NOT NULL DEFAULT true,	-- the REST API shows source_at as its created_at
	built boolean NOT NULL DEFAULT false	-- source_at is the time of the build, not of the push
) WITH (autovacuum_vacuum_scale_factor = 0.02);
CREATE INDEX version_copy_time ON version_copy (package_id, source_at) WHERE image_id = manifest_id;
