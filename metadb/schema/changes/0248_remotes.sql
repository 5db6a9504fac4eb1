-- Adds remotes: pull-through caches and replication rules.
CREATE TABLE remote (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	account_id bigint NOT NULL REFERENCES account ON DELETE CASCADE,
	mode smallint NOT NULL CHECK (mode IN (1, 2, 3)),
	version bigint NOT NULL DEFAULT 1,
	creator_id bigint NOT NULL,
	url text NOT NULL,
	username text NOT NULL DEFAULT '',
	password text NOT NULL DEFAULT '',
	auth smallint NOT NULL DEFAULT 1 CHECK (auth IN (1, 2)),
	token_url text,
	ca_certificate text,
	allow_private_network boolean NOT NULL DEFAULT false,
	packages text[] COLLATE "C" NOT NULL DEFAULT '{*}',
	active boolean NOT NULL DEFAULT true,
	prune boolean NOT NULL DEFAULT false,
	max_age integer NOT NULL DEFAULT 300,
	keep_days integer DEFAULT 30,
	max_size bigint,
	default_path text COLLATE "C",
	team_id bigint REFERENCES team ON DELETE SET NULL,
	share_private boolean NOT NULL DEFAULT false,
	prefetch text[] COLLATE "C" NOT NULL DEFAULT '{}',
	tags text[] COLLATE "C" NOT NULL DEFAULT '{*}',
	interval_seconds integer NOT NULL DEFAULT 3600,
	replace boolean NOT NULL DEFAULT false,
	created_at timestamptz NOT NULL DEFAULT now(),
	updated_at timestamptz NOT NULL DEFAULT now(),
	state smallint NOT NULL DEFAULT 0 CHECK (state BETWEEN 0 AND 4),
	message text,
	succeeded_at timestamptz,
	rests_until timestamptz,
	rate_limit_remaining integer,
	reported_at timestamptz
);
CREATE INDEX remote_account ON remote (account_id, id);
CREATE UNIQUE INDEX remote_cache ON remote (account_id) WHERE mode = 1;
CREATE INDEX remote_team ON remote (team_id) WHERE team_id IS NOT NULL;
