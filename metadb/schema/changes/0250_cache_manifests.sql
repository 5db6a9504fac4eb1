-- Lookups of caches, manifests without all their blobs, and the permissions of caches.
ALTER TABLE account ADD COLUMN cache_id bigint;
CREATE TABLE remote_ref (
	remote_id bigint NOT NULL REFERENCES remote ON DELETE CASCADE,
	name text COLLATE "C" NOT NULL,
	reference text COLLATE "C" NOT NULL,
	anonymous boolean NOT NULL DEFAULT false,
	digest text COLLATE "C",
	checked_at timestamptz,
	manifest_id bigint REFERENCES manifest ON DELETE CASCADE,
	outcome smallint NOT NULL DEFAULT 0,
	state smallint NOT NULL DEFAULT 0,
	retry_after integer NOT NULL DEFAULT 0,
	message text,
	body bytea,
	lookups bigint NOT NULL DEFAULT 0,
	claimed_until timestamptz,
	PRIMARY KEY (remote_id, name, reference, anonymous)
);
CREATE INDEX remote_ref_manifest ON remote_ref (manifest_id) WHERE manifest_id IS NOT NULL;
CREATE INDEX remote_ref_transient ON remote_ref (remote_id, checked_at NULLS FIRST) WHERE manifest_id IS NULL;
CREATE TABLE manifest_missing_blob (
	manifest_id bigint NOT NULL REFERENCES manifest ON DELETE CASCADE,
	package_id bigint NOT NULL,
	algorithm smallint NOT NULL,
	digest bytea NOT NULL,
	size bigint NOT NULL,
	PRIMARY KEY (manifest_id, algorithm, digest)
);
CREATE INDEX manifest_missing_blob_link ON manifest_missing_blob (package_id, algorithm, digest);
