-- The mark of a former primary, and the evidence for an automatic adoption.
ALTER TABLE cluster ADD COLUMN superseded_by text,
	ADD COLUMN several_standbys boolean NOT NULL DEFAULT false,
	ADD COLUMN promoted_timeline integer NOT NULL DEFAULT 0,
	ADD COLUMN promoted_start timestamptz,
	ADD COLUMN synchronous_timeline integer NOT NULL DEFAULT 0;
CREATE SEQUENCE heartbeat_position;
