-- What caches know about the tags and manifests of other registries.
--
-- A cache has a row for each recent lookup. The row belongs to the stored manifest that the tag points to, or that the
-- referrers or a missing signature tag refer to, and is deleted with it. Other rows are transient: cache_lookup_claim()
-- limits their number and age.
CREATE TABLE remote_ref (
	remote_id bigint NOT NULL REFERENCES remote ON DELETE CASCADE,
	name text COLLATE "C" NOT NULL,		-- of the package here
	reference text COLLATE "C" NOT NULL,	-- as in struct cache_key (metadb/remotes/cache_refs.h)
	anonymous boolean NOT NULL DEFAULT false,	-- the lookup did not use the remote's login
	digest text COLLATE "C",		-- ALGORITHM:HEX, according to upstream
	checked_at timestamptz,			-- when the last lookup ended; NULL: none has, or it must be repeated
	manifest_id bigint REFERENCES manifest ON DELETE CASCADE,
	outcome smallint NOT NULL DEFAULT 0,	-- enum cache_outcome (metadb/remotes/cache_refs.h)
	state smallint NOT NULL DEFAULT 0,	-- after a failure: as remote.state
	retry_after integer NOT NULL DEFAULT 0,	-- likewise, in seconds
	message text,
	body bytea,				-- the list of referrers
	lookups bigint NOT NULL DEFAULT 0,	-- the number of finished lookups
	claimed_until timestamptz,		-- a gateway is contacting upstream
	previous_id bigint,			-- the tag's last version with a complete image; it may be gone
	absent boolean NOT NULL DEFAULT false,	-- a stored image's signature tag was missing at the last response
	former_url text,			-- the remote_location() that last confirmed it; NULL: the current one
	PRIMARY KEY (remote_id, name, reference, anonymous)
);
CREATE INDEX remote_ref_manifest ON remote_ref (manifest_id) WHERE manifest_id IS NOT NULL;
CREATE INDEX remote_ref_transient ON remote_ref (remote_id, checked_at NULLS FIRST) WHERE manifest_id IS NULL;

-- What a cached tag has pointed to upstream since its stored image; see remotes/cache_delay.sql.
CREATE TABLE waiting_image (
	package_id bigint NOT NULL,
	tag text COLLATE "C" NOT NULL,
	digest text COLLATE "C" NOT NULL,	-- ALGORITHM:HEX; '': upstream has deleted the tag
	id bigint GENERATED ALWAYS AS IDENTITY,	-- orders the queue
	seen_at timestamptz NOT NULL DEFAULT now(),
	released boolean NOT NULL DEFAULT false,
	PRIMARY KEY (package_id, tag, digest),
	FOREIGN KEY (package_id, tag) REFERENCES tag ON DELETE CASCADE
);
CREATE INDEX waiting_image_digest ON waiting_image (digest, package_id) WHERE digest <> '';

-- The images to which a cached tag has pointed upstream; see remotes/cache_history.sql.
CREATE TABLE upstream_image (
	package_id bigint NOT NULL REFERENCES package ON DELETE CASCADE,
	tag text COLLATE "C" NOT NULL,
	digest text COLLATE "C" NOT NULL,	-- ALGORITHM:HEX
	first_at timestamptz NOT NULL DEFAULT now(),
	since timestamptz NOT NULL DEFAULT now(),	-- when upstream's tag last moved to it
	until timestamptz,			-- NULL: upstream's tag points to it
	abandoned boolean NOT NULL DEFAULT false,	-- upstream has once returned the tag to an earlier image
	deleted boolean NOT NULL DEFAULT false,	-- upstream has deleted it or its tag, and has not tagged it again
	PRIMARY KEY (package_id, tag, digest)
);
CREATE INDEX upstream_image_digest ON upstream_image (digest, package_id);

-- The last manifest of a delayed tag that was evicted, pruned or deleted by a retention rule.
CREATE TABLE former_tag (
	package_id bigint NOT NULL REFERENCES package ON DELETE CASCADE,
	name text COLLATE "C" NOT NULL,
	algorithm smallint NOT NULL,
	media_type text COLLATE "C" NOT NULL,
	bytes bytea NOT NULL,
	accepted text[] COLLATE "C" NOT NULL,	-- the digests that need not wait: its own, and those that were due
	PRIMARY KEY (package_id, name)
);

-- The blobs of a cached manifest that have not been fetched yet. Like manifest_absent, a row protects nothing.
-- manifest_blob_arrived() turns it into a row of manifest_blob.
CREATE TABLE manifest_missing_blob (
	manifest_id bigint NOT NULL REFERENCES manifest ON DELETE CASCADE,
	package_id bigint NOT NULL,
	algorithm smallint NOT NULL,
	digest bytea NOT NULL,
	size bigint NOT NULL,	-- according to the manifest; -1: it gives several
	PRIMARY KEY (manifest_id, algorithm, digest)
);
CREATE INDEX manifest_missing_blob_link ON manifest_missing_blob (package_id, algorithm, digest);
CREATE INDEX manifest_missing_blob_digest ON manifest_missing_blob (digest, package_id) WHERE digest <> '';
