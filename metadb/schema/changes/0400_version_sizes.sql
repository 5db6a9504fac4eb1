-- Stores the size of each version.
ALTER TABLE manifest ADD COLUMN compressed_size bigint;
CREATE TABLE version_size_due (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	manifest_id bigint NOT NULL
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
