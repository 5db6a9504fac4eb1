-- A registry detects copies of itself that use its bucket.
ALTER TABLE bucket_state
	ADD COLUMN watch_time interval NOT NULL DEFAULT '1 minute',
	ADD COLUMN watched_on text NOT NULL DEFAULT '',
	ADD COLUMN watched_at timestamptz NOT NULL DEFAULT '-infinity',
	ADD COLUMN watched_since timestamptz NOT NULL DEFAULT '-infinity',
	ADD COLUMN quiet_since timestamptz NOT NULL DEFAULT '-infinity',
	ADD COLUMN foreign_until timestamptz NOT NULL DEFAULT '-infinity',
	ADD COLUMN rival_at timestamptz NOT NULL DEFAULT '-infinity',
	ADD COLUMN contested boolean NOT NULL DEFAULT false,
	ADD COLUMN displaced boolean NOT NULL DEFAULT false,
	ADD COLUMN chosen_adoption bigint NOT NULL DEFAULT 0,
	ADD COLUMN paused_until timestamptz NOT NULL DEFAULT '-infinity',
	ADD COLUMN old_keeper_at timestamptz NOT NULL DEFAULT '-infinity';

CREATE TABLE bucket_token (
	token uuid PRIMARY KEY,
	source text NOT NULL,
	seen_at timestamptz NOT NULL DEFAULT now()
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
