-- A cache remembers what its tags have pointed to upstream, and a tag's former versions get their package.
CREATE TABLE upstream_image (
	package_id bigint NOT NULL REFERENCES package ON DELETE CASCADE,
	tag text COLLATE "C" NOT NULL,
	digest text COLLATE "C" NOT NULL,
	first_at timestamptz NOT NULL DEFAULT now(),
	since timestamptz NOT NULL DEFAULT now(),
	until timestamptz,
	abandoned boolean NOT NULL DEFAULT false,
	deleted boolean NOT NULL DEFAULT false,
	PRIMARY KEY (package_id, tag, digest)
);
CREATE INDEX upstream_image_digest ON upstream_image (digest, package_id);
ALTER TABLE tag_loss ADD COLUMN package_id bigint;
