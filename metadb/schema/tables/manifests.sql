-- Manifests, their references and their tags.
--
-- A deleted manifest keeps its contents, its references and the names of its former tags, so that it can be restored
-- until it is purged. The objects that it references are kept too: a deleted blob link is only hidden, and its row is
-- removed when no manifest, live or deleted, references it. Pushing the blob or the manifest again restores it.
--
-- A deletion locks the row FOR UPDATE, which waits for pushes that hold it FOR KEY SHARE. It then checks in a NEW
-- statement whether a live object references the row.
CREATE TABLE manifest (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	package_id bigint NOT NULL,
	algorithm smallint NOT NULL,
	digest bytea NOT NULL,
	kind smallint NOT NULL,			-- image, index
	media_type text COLLATE "C" NOT NULL,
	artifact_type text COLLATE "C",
	size integer NOT NULL,
	config_algorithm smallint,
	config_digest bytea,
	subject_algorithm smallint,
	subject_digest bytea,			-- need not exist
	annotations jsonb,
	labels jsonb,				-- of the image's config
	pushed_by bigint NOT NULL,
	created_at timestamptz NOT NULL DEFAULT now(),
	deleted_at timestamptz,			-- restorable for a while
	bytes bytea NOT NULL,
	deleted_by bigint,			-- with deleted_at
	deleted_tags text[] COLLATE "C",	-- the tags that pointed at it
	source text COLLATE "C",		-- the source label, normalized; '': a copy, whose label never links
	deferred_at timestamptz,		-- with deleted_by and deleted_tags
	variety smallint,			-- version_variety(); NULL: not classified yet (versions_describe())
	platform text COLLATE "C",		-- os/architecture[/variant]; of an image, by its config or its index
	-- {"os.version": text, "os.features": [texts]}, either or both, by an image's config or its index
	os_details jsonb,
	pushed_again_at timestamptz,		-- the last push that found it already stored
	refused_from timestamptz,		-- the earliest start of a policy violation; NULL: none
	compressed_size bigint,			-- of version_blobs(); NULL: not measured yet, or too many blobs
	deleted_unused boolean,			-- with deleted_at: see attachment_revoked()
	deletion_run text COLLATE "C",		-- with deleted_by: see images/deleted_images.sql
	restored_at timestamptz,		-- of an index: see index_restored()
	untagged_at timestamptz,		-- with deleted_at: when its deferral had removed ordinary tags
	deletion_rule text,			-- with deleted_at: the name of the retention rule that deleted it
	UNIQUE (package_id, algorithm, digest)
);
CREATE INDEX manifest_deleted ON manifest (deleted_at) WHERE deleted_at IS NOT NULL;
-- Referrers: manifests whose subject is a digest (OCI distribution-spec, "Listing Referrers").
--
-- A manifest's row is its entry in the list, so the entry changes in the manifest's own transaction, in whatever order
-- the subject and the referrer are pushed. Manifests that an older client lists in its fallback tag (sha256-HEX) were
-- pushed with a subject, so they are entries too.
CREATE INDEX manifest_referrers ON manifest (package_id, subject_algorithm, subject_digest, id)
	WHERE subject_digest IS NOT NULL AND deleted_at IS NULL;
-- The live manifests of a package, by age. Counting them and finding the newest are index-only scans.
CREATE INDEX manifest_versions ON manifest (package_id, id) WHERE deleted_at IS NULL;
CREATE INDEX manifest_deferred ON manifest (package_id, id) WHERE deferred_at IS NOT NULL;
CREATE INDEX manifest_gone_versions ON manifest (package_id, id)
	WHERE deleted_at IS NOT NULL OR deferred_at IS NOT NULL;
CREATE INDEX manifest_varieties ON manifest (package_id, variety, id)
	WHERE deleted_at IS NULL AND deferred_at IS NULL;
-- Deleted referrers, and deleted versions with tags such as sha256-HEX.sig: version_deleted_attachments().
CREATE INDEX manifest_deleted_attachments
	ON manifest (package_id, subject_digest, (deleted_tags[2]), (deleted_tags[1]))
	WHERE deleted_at IS NOT NULL AND (subject_digest IS NOT NULL OR deleted_tags[1] LIKE 'sha%');
-- The versions of a package that were deleted with a tag: deleted_tags_ceded(). No tag has a slash.
CREATE INDEX manifest_deleted_tags ON manifest USING gin ((deleted_tags || ('/' || package_id::text)))
	WITH (fastupdate = off) WHERE deleted_tags <> '{}';
CREATE INDEX manifest_undescribed ON manifest (id) WHERE variety IS NULL;

-- The queue of versions_measure(). It allows duplicates, so that writers never wait for each other.
CREATE TABLE version_size_due (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	manifest_id bigint NOT NULL
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);

CREATE TABLE manifest_blob (
	manifest_id bigint NOT NULL,
	package_id bigint NOT NULL,
	algorithm smallint NOT NULL,
	digest bytea NOT NULL,
	PRIMARY KEY (manifest_id, algorithm, digest)
) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_insert_scale_factor = 0.02);
CREATE INDEX manifest_blob_link ON manifest_blob (package_id, algorithm, digest);

-- Foreign layers that a manifest names but does not reference yet: images/foreign_layers.sql.
CREATE TABLE manifest_foreign_blob (
	manifest_id bigint NOT NULL REFERENCES manifest ON DELETE CASCADE,
	package_id bigint NOT NULL,
	algorithm smallint NOT NULL,
	digest bytea NOT NULL,
	absent_upstream boolean NOT NULL DEFAULT false,	-- a cache's job has received 404 for it
	PRIMARY KEY (manifest_id, algorithm, digest)
) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_insert_scale_factor = 0.02);
CREATE INDEX manifest_foreign_blob_link ON manifest_foreign_blob (package_id, algorithm, digest);
CREATE INDEX manifest_foreign_blob_digest ON manifest_foreign_blob (digest, package_id) WHERE digest <> '';

CREATE TABLE manifest_child (
	manifest_id bigint NOT NULL REFERENCES manifest ON DELETE CASCADE,
	package_id bigint NOT NULL,
	algorithm smallint NOT NULL,
	digest bytea NOT NULL,
	PRIMARY KEY (manifest_id, algorithm, digest),
	FOREIGN KEY (package_id, algorithm, digest) REFERENCES manifest (package_id, algorithm, digest)
);
CREATE INDEX manifest_child_link ON manifest_child (package_id, algorithm, digest);

-- Children that an index lists but that do not exist.
CREATE TABLE manifest_absent (
	manifest_id bigint NOT NULL REFERENCES manifest ON DELETE CASCADE,
	package_id bigint NOT NULL,
	algorithm smallint NOT NULL,
	digest bytea NOT NULL,
	PRIMARY KEY (manifest_id, algorithm, digest)
);
CREATE INDEX manifest_absent_link ON manifest_absent (package_id, algorithm, digest);
CREATE INDEX manifest_absent_digest ON manifest_absent (digest, package_id) WHERE digest <> '';

-- The functions that set a tag validate its name, because a CHECK would be parsed again for every push.
CREATE TABLE tag (
	package_id bigint NOT NULL,
	name text COLLATE "C" NOT NULL,
	manifest_id bigint NOT NULL,
	updated_at timestamptz NOT NULL DEFAULT now(),
	updated_by bigint NOT NULL,
	created_at timestamptz DEFAULT now(),	-- NULL: it predates this column
	aside boolean NOT NULL DEFAULT false,	-- NOT tag_counts(name), set by the writer
	PRIMARY KEY (package_id, name)
);
CREATE INDEX tag_manifest ON tag (manifest_id);
-- Tags by age: ordinary ones, and those for signatures and referrers. A single index without a condition would be
-- chosen for lookups by name, in plans that were cached while packages had few tags.
CREATE INDEX tag_newest ON tag (package_id, updated_at DESC) WHERE NOT aside;
CREATE INDEX tag_newest_aside ON tag (package_id, updated_at DESC) WHERE aside;
-- Release tags (1.2, v1.2.3, v2) by version number. A bare number is excluded: it is usually a build or a commit.
CREATE INDEX tag_release
	ON tag (package_id, (string_to_array(ltrim(split_part(name, '_', 1), 'v'), '.')::integer[]), name)
	WHERE name ~ '^(v[0-9]{1,9}|v?[0-9]{1,9}(([.][0-9]{1,9}){1,3}|([.][0-9]{1,9}){2}_[^_]+))$';

-- When a tag last moved away from a version or was deleted. The name is part of the key so that the lock on the tag
-- covers the row: moving a tag never waits for the version that it leaves.
CREATE TABLE tag_loss (
	manifest_id bigint NOT NULL,	-- deleted with its manifest
	name text COLLATE "C" NOT NULL,
	lost_at timestamptz NOT NULL,
	tagged_at timestamptz,		-- when it received the tag, if that was after its last push, as in a rollback
	package_id bigint,
	PRIMARY KEY (manifest_id, name)
);
CREATE INDEX tag_loss_name ON tag_loss (package_id, name, lost_at);

-- Version counts of large packages, up to an ID.
CREATE TABLE version_count (
	package_id bigint PRIMARY KEY,
	upto bigint NOT NULL,			-- manifests with ids up to this one are counted
	versions bigint NOT NULL,		-- those of them that are neither deleted nor deferred
	counted_at timestamptz NOT NULL,	-- the time of the last full count
	tags bigint				-- their number at the last full count
);
CREATE INDEX version_count_age ON version_count (counted_at);

-- The manifest up to which keepers have checked for packages that have grown.
CREATE TABLE version_count_place (
	one boolean PRIMARY KEY DEFAULT true CHECK (one),
	id bigint NOT NULL,
	-- versions_reclassify() has yet to check the manifests up to this id; 0: it has finished
	reclassify_upto bigint NOT NULL DEFAULT 9223372036854775807
);

-- Versions that were restored or pushed again since the package's last full count, and are missing from version_count.
CREATE TABLE version_back (
	package_id bigint NOT NULL,
	manifest_id bigint NOT NULL	-- one row for each time
);
ALTER TABLE version_back REPLICA IDENTITY FULL;
CREATE INDEX version_back_package ON version_back (package_id);

-- The keys of images/image_search.sql.
CREATE INDEX tag_search ON tag ((coalesce(substring(lower(name) FROM '(?=[0-9]*[a-f])[0-9a-f]{7}'),
	substring(name FROM '[0-9]{7}'), ltrim(lower(name), 'v'))), package_id) WHERE NOT aside;
CREATE INDEX manifest_revision
	ON manifest (lower(left(labels ->> 'org.opencontainers.image.revision', 7) COLLATE "C"), package_id, id)
	WHERE labels ? 'org.opencontainers.image.revision' AND deleted_at IS NULL;
CREATE INDEX manifest_deleted_revision
	ON manifest (lower(left(labels ->> 'org.opencontainers.image.revision', 7) COLLATE "C"), id)
	WHERE labels ? 'org.opencontainers.image.revision' AND deleted_at IS NOT NULL;
-- Not partial: a plan for any statement with `deleted_at IS NULL` could then scan the whole index.
CREATE INDEX manifest_search ON manifest ((left(encode(digest, 'hex'), 7)) COLLATE "C", package_id);

-- The keys of a tag besides that of tag_search: tag_commit_keys(). Triggers maintain the rows.
CREATE TABLE tag_commit (
	key text COLLATE "C" NOT NULL,
	package_id bigint NOT NULL,
	name text COLLATE "C" NOT NULL,
	PRIMARY KEY (key, package_id, name)
) WITH (autovacuum_vacuum_scale_factor = 0.02, autovacuum_vacuum_insert_scale_factor = 0.02);
