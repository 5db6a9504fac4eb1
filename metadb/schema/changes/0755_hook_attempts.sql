-- Keeps the earlier attempts of a webhook's messages.
ALTER TABLE hook_delivery ADD COLUMN attempt_id bigint;
CREATE TABLE hook_attempt (
	hook_id bigint,
	id bigint,				-- in the log; from the sequence of hook_delivery
	delivery_id bigint NOT NULL REFERENCES hook_delivery ON DELETE CASCADE,
	tries integer NOT NULL,
	sent_at timestamptz NOT NULL,
	duration_ms integer,
	status integer,
	answer_headers text,
	answer text,
	PRIMARY KEY (hook_id, id)
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
CREATE INDEX hook_attempt_delivery ON hook_attempt (delivery_id);
