-- Remotes: the connections of accounts to other registries. The package N here is PATH/N below `url`.
CREATE TABLE remote (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	account_id bigint NOT NULL REFERENCES account ON DELETE CASCADE,
	mode smallint NOT NULL CHECK (mode IN (1, 2, 3)),	-- cache, pull rule, push rule
	version bigint NOT NULL DEFAULT 1,	-- increases with every change of the configuration
	creator_id bigint NOT NULL,		-- who configured it or took it over; see remote_enabled()
	url text NOT NULL,			-- SCHEME://HOST[:PORT][/PATH], without a trailing slash
	username text NOT NULL DEFAULT '',	-- '': anonymous
	password text NOT NULL DEFAULT '',	-- encrypted (metadb/secrets); '': none
	auth smallint NOT NULL DEFAULT 1 CHECK (auth IN (1, 2)),	-- basic, aws
	token_url text,				-- the one other origin that may receive the password
	ca_certificate text,			-- PEM; trusted for this remote's requests
	-- may reach a private address and use HTTP at `url`, while the creator is a site admin
	allow_private_network boolean NOT NULL DEFAULT false,
	packages text[] COLLATE "C" NOT NULL DEFAULT '{*}',	-- globs; see remote_globs_match()
	active boolean NOT NULL DEFAULT true,
	prune boolean NOT NULL DEFAULT false,	-- a tag that is gone at the source is deleted at the target
	-- caches only
	max_age integer NOT NULL DEFAULT 300,	-- seconds for which a tag is not checked again
	keep_days integer DEFAULT 30,		-- NULL: no limit
	max_size bigint,			-- bytes; NULL: no limit
	default_path text COLLATE "C",		-- prefix of names without a slash, such as library
	team_id bigint REFERENCES team ON DELETE SET NULL,	-- may read each new package
	share_private boolean NOT NULL DEFAULT false,	-- rules too
	prefetch text[] COLLATE "C" NOT NULL DEFAULT '{}',	-- platforms; see cache_prefetch_images()
	-- rules only
	tags text[] COLLATE "C" NOT NULL DEFAULT '{*}',
	interval_seconds integer NOT NULL DEFAULT 3600,	-- between full comparisons; 0: on request only
	replace boolean NOT NULL DEFAULT false,	-- overwrite tags at the target that the rule did not set
	created_at timestamptz NOT NULL DEFAULT now(),
	updated_at timestamptz NOT NULL DEFAULT now(),
	-- the status, written by remote_report()
	state smallint NOT NULL DEFAULT 0 CHECK (state BETWEEN 0 AND 4),	-- see remote_state_name()
	message text,
	succeeded_at timestamptz,
	rests_until timestamptz,		-- gateways back off until then
	rate_limit_remaining integer,
	reported_at timestamptz,
	api_prefix text,			-- the path before /v2/, such as /repository/docker; NULL: none
	delay integer NOT NULL DEFAULT 0,	-- caches: seconds for which a moved tag keeps its stored image
	delay_tags text[] COLLATE "C" NOT NULL DEFAULT '{*}'	-- globs: TAG or NAME:TAG
);
CREATE INDEX remote_account ON remote (account_id, id);
CREATE UNIQUE INDEX remote_cache ON remote (account_id) WHERE mode = 1;
CREATE INDEX remote_team ON remote (team_id) WHERE team_id IS NOT NULL;
