-- A keyless signer for a workflow always has a source.
ALTER TABLE signer ADD COLUMN default_source jsonb, ADD COLUMN unrestricted_revision bigint,
	ADD COLUMN rejected_image text;
CREATE INDEX signer_rejecting ON signer (id) WHERE rejected_image IS NOT NULL;
