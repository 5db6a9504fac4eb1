-- Holds and protected tags bind every deletion. The deletion of a held version is completed when its hold ends.
CREATE TABLE ended_hold (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	manifest_id bigint NOT NULL
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
