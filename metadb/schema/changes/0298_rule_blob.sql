-- Lets push rules mount the blobs that they have sent, and resume uploads.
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
