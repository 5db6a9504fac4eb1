-- Records of source repositories that are hosted elsewhere. Names preserve their case, and are unique regardless of
-- case.
CREATE TABLE repository (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	owner_id bigint NOT NULL REFERENCES account,
	name text COLLATE "C" NOT NULL
		CHECK (name ~ '^[A-Za-z0-9._-]+$' AND length(name) <= 100 AND name NOT IN ('.', '..')),
	key text COLLATE "C" NOT NULL GENERATED ALWAYS AS (lower(name)) STORED,
	visibility smallint NOT NULL DEFAULT 0 CHECK (visibility IN (0, 1, 2)),
	description text NOT NULL DEFAULT '',
	url text NOT NULL DEFAULT '',
	readme text NOT NULL DEFAULT '',
	created_at timestamptz NOT NULL DEFAULT now(),
	updated_at timestamptz NOT NULL DEFAULT now(),
	deleted_at timestamptz,
	homepage text NOT NULL DEFAULT '',	-- of the project; `url` is where the source is
	kept jsonb,				-- as account.kept
	deleted_by bigint,			-- with deleted_at
	-- deleted, and accounts_collect() is unlinking its packages in batches
	releasing boolean NOT NULL DEFAULT false,
	-- the ID that clients see, if it differs: repository_leave()
	public_id bigint,
	forge_id bigint	-- as team.forge_id
);
CREATE UNIQUE INDEX repository_name ON repository (owner_id, key) WHERE deleted_at IS NULL;
CREATE INDEX repository_ever ON repository (owner_id, key, id);
CREATE INDEX repository_releasing ON repository (id) WHERE releasing;

-- Former names of repositories, which resolve until another repository takes the name.
CREATE TABLE repository_alias (
	owner_id bigint NOT NULL,
	key text COLLATE "C" NOT NULL,	-- as repository.key
	repository_id bigint NOT NULL,
	created_at timestamptz NOT NULL DEFAULT now(),
	PRIMARY KEY (owner_id, key)
);
CREATE INDEX repository_alias_repository ON repository_alias (repository_id);

-- The source URLs by which the owner's packages refer to a repository, normalized (scheme, case, .git, slash). Another
-- owner's repository may have the same URL.
CREATE TABLE repository_source (
	source text COLLATE "C" NOT NULL,
	repository_id bigint NOT NULL REFERENCES repository,
	owner_id bigint,	-- the repository's
	PRIMARY KEY (owner_id, source)
);
CREATE INDEX repository_source_repository ON repository_source (repository_id);

-- Roles on repositories, everywhere: 1 read, 2 triage, 3 write, 4 maintain, 5 admin
CREATE TABLE repository_grant (
	repository_id bigint NOT NULL REFERENCES repository,
	account_id bigint NOT NULL REFERENCES account,
	role smallint NOT NULL CHECK (role BETWEEN 1 AND 5),
	created_at timestamptz NOT NULL DEFAULT now(),
	followed boolean NOT NULL DEFAULT false,	-- as membership.followed
	PRIMARY KEY (repository_id, account_id)
);
CREATE INDEX repository_grant_account ON repository_grant (account_id, repository_id);

CREATE TABLE repository_team (
	repository_id bigint NOT NULL REFERENCES repository,
	team_id bigint NOT NULL REFERENCES team ON DELETE CASCADE,
	role smallint NOT NULL CHECK (role BETWEEN 1 AND 5),
	created_at timestamptz NOT NULL DEFAULT now(),
	followed boolean NOT NULL DEFAULT false,	-- as membership.followed
	PRIMARY KEY (repository_id, team_id)
);
CREATE INDEX repository_team_team ON repository_team (team_id, repository_id);

-- The IDs that CI issuers have for a repository and for its owner; see identity/ci_identities.sql.
CREATE TABLE ci_identity (
	kind text COLLATE "C" NOT NULL CHECK (kind IN ('repository', 'owner')),
	target_id bigint NOT NULL,	-- the repository's public ID, which survives a transfer, or the account's ID
	issuer text COLLATE "C" NOT NULL,	-- its URL, so that deleting and adding the issuer again changes nothing
	name text COLLATE "C" NOT NULL,	-- at the issuer, in lower case; '' if it is the same as here
	outside_id text COLLATE "C" NOT NULL,
	-- If `name` is '': the name that the last job stated, which a rename here does not change. NULL: the name here.
	job_name text COLLATE "C",
	PRIMARY KEY (kind, target_id, issuer, name)
);
CREATE INDEX ci_identity_outside ON ci_identity (outside_id);
