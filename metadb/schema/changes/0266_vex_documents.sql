-- outside a transaction
-- Adds vex_document, and indexes attachments by their result.
CREATE TABLE IF NOT EXISTS vex_document (
	manifest_id bigint NOT NULL,
	hash bytea NOT NULL,
	signer_id bigint NOT NULL,
	subject text COLLATE "C" NOT NULL,
	retracts boolean NOT NULL,
	pushed_at timestamptz NOT NULL,
	size integer NOT NULL,
	package_id bigint,
	statements jsonb,
	names text[],
	places integer[],
	PRIMARY KEY (manifest_id, hash, signer_id, subject)
);
CREATE INDEX IF NOT EXISTS vex_document_signer ON vex_document (signer_id, subject, retracts, hash);
CREATE INDEX IF NOT EXISTS vex_document_attached ON vex_document (package_id, subject, signer_id, hash)
	WHERE package_id IS NOT NULL;
DROP INDEX CONCURRENTLY IF EXISTS version_attachment_state;
CREATE INDEX CONCURRENTLY version_attachment_state ON version_attachment (package_id, subject, state, manifest_id);
DROP INDEX CONCURRENTLY IF EXISTS version_attachment_verified;
CREATE INDEX CONCURRENTLY version_attachment_verified
	ON version_attachment (package_id, subject, predicate_type COLLATE "C", signer_ids, manifest_id)
	WHERE state = 'verified';
DROP INDEX CONCURRENTLY IF EXISTS version_attachment_tagged;
CREATE INDEX CONCURRENTLY version_attachment_tagged ON version_attachment (package_id, subject) WHERE by_tag;
DROP INDEX CONCURRENTLY IF EXISTS version_attachment_subject;
