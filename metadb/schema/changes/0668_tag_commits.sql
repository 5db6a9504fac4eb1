-- Searches find every commit in a tag.
CREATE TABLE tag_commit (
	key text COLLATE "C" NOT NULL,
	package_id bigint NOT NULL,
	name text COLLATE "C" NOT NULL,
	PRIMARY KEY (key, package_id, name)
) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_insert_scale_factor = 0.02);
