-- Scanners, their jobs, and the components and vulnerabilities that they have found.
CREATE TABLE scanner (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	name text COLLATE "C" NOT NULL UNIQUE,
	token_hash bytea NOT NULL UNIQUE,
	seen_at timestamptz,
	database_built_at timestamptz,
	programs jsonb NOT NULL DEFAULT '{}'
);

CREATE TABLE distro (
	id integer GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	hash bytea NOT NULL UNIQUE,
	record jsonb NOT NULL
);

-- One installed package on one distribution, stored once for all images.
CREATE TABLE component (
	id integer GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	hash bytea NOT NULL UNIQUE,	-- of the distribution and the record
	distro_id integer NOT NULL,
	name text COLLATE "C" NOT NULL,
	version text COLLATE "C" NOT NULL,
	type text COLLATE "C" NOT NULL,
	purl text COLLATE "C",
	record jsonb NOT NULL
);
CREATE INDEX component_name ON component (lower(name));

-- The build time of the vulnerability database behind a component's findings. It changes daily, so the table is narrow.
CREATE TABLE component_match (
	component_id integer PRIMARY KEY,
	distro_id integer NOT NULL,
	matched_with timestamptz NOT NULL
);

CREATE TABLE vulnerability (
	id integer GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	name text COLLATE "C" NOT NULL UNIQUE,
	aliases text[] COLLATE "C" NOT NULL DEFAULT '{}',
	url text,
	summary text,
	exploited boolean NOT NULL DEFAULT false
);
CREATE INDEX vulnerability_aliases ON vulnerability USING gin (aliases);

CREATE TABLE finding (
	component_id integer NOT NULL,
	vulnerability_id integer NOT NULL,
	severity smallint NOT NULL,	-- 0 unknown, 1 low, 2 medium, 3 high, 4 critical
	fixed_in text,
	since timestamptz,		-- when a later database added it, raised it or gave it a fix; NULL: the first match
	PRIMARY KEY (component_id, vulnerability_id)
);
CREATE INDEX finding_vulnerability ON finding (vulnerability_id);

-- The last complete scan of an image. An image without a row is waiting for its first.
CREATE TABLE version_scan (
	manifest_id bigint PRIMARY KEY,
	package_id bigint NOT NULL,
	digest bytea NOT NULL,
	state text COLLATE "C" NOT NULL,	-- done, failed
	error text,
	scanned_at timestamptz NOT NULL DEFAULT now(),
	components integer[] NOT NULL DEFAULT '{}',
	paths text[] NOT NULL DEFAULT '{}'	-- of each component in this image
);
CREATE INDEX version_scan_digest ON version_scan (digest);
CREATE INDEX version_scan_components ON version_scan USING gin (components);
