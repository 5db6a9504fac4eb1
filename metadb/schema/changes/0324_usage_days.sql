-- Records the pushes and the storage growth of each day, for the charts of the dashboard.
ALTER TABLE usage_due ADD COLUMN pushed boolean NOT NULL DEFAULT false;
CREATE TABLE usage_day (
	kind smallint NOT NULL,
	id bigint NOT NULL,
	day date NOT NULL,
	growth bigint NOT NULL DEFAULT 0,
	pushes bigint NOT NULL DEFAULT 0,
	PRIMARY KEY (kind, id, day)
) WITH (autovacuum_vacuum_scale_factor = 0.02);
CREATE INDEX usage_day_old ON usage_day (day);
