-- Packages, their grants, repository links and search words.
--
-- References follow the chain manifest_blob → package_blob → blob → instance. A manifest keeps its package's link to a
-- blob, the link keeps the blob, and the blob keeps its data. still_needed() prevents the deletion of a row that is
-- still referenced. Packages are only marked as deleted; their rows are never removed.
CREATE TABLE package (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	namespace_id bigint NOT NULL REFERENCES account,
	name text COLLATE "C" NOT NULL CHECK (length(name) BETWEEN 1 AND 255),
	visibility smallint NOT NULL DEFAULT 0 CHECK (visibility IN (0, 1, 2)),
	publisher_id bigint NOT NULL,			-- until it is published: the account that created the row
	inherits boolean NOT NULL DEFAULT false,	-- roles come only from the linked repository
	created_at timestamptz NOT NULL DEFAULT now(),
	published_at timestamptz,			-- its first manifest; until then, readers do not see it
	deleted_at timestamptz,
	-- the linked repository, and the reason: 1 a label, 2 a workflow's push, 3 an explicit request
	repository_id bigint REFERENCES repository,
	linked_by smallint CHECK (linked_by IN (1, 2, 3)),
	linked_at timestamptz,
	deleted_by bigint,				-- with deleted_at
	-- the start of its restore window; NULL: not to be collected
	collect_at timestamptz,
	emptied boolean NOT NULL DEFAULT false,		-- garbage collection has started
	tagged_at timestamptz,				-- when it got its first tag
	unlinked_at timestamptz,			-- when a link was last removed
	purged_at timestamptz,				-- permanently deleted
	-- the default tag's description as of the last push, for searches
	description text,
	restored_at timestamptz,
	guarded boolean NOT NULL DEFAULT false,		-- a pull policy applies to it
	moved_at timestamptz,				-- when it was last renamed or transferred
	covered_at timestamptz,				-- when a move or restore brought it under its owner's policy
	CONSTRAINT package_link_check CHECK ((repository_id IS NULL) = (linked_by IS NULL))
);
CREATE UNIQUE INDEX package_name ON package (namespace_id, name) WHERE deleted_at IS NULL;
CREATE INDEX package_open ON package (namespace_id, name)
	WHERE visibility > 0 AND deleted_at IS NULL AND published_at IS NOT NULL;
CREATE INDEX package_repository ON package (repository_id, name) WHERE repository_id IS NOT NULL;
CREATE INDEX package_inherits ON package (namespace_id, name)
	WHERE inherits AND deleted_at IS NULL AND published_at IS NOT NULL;
CREATE INDEX package_collect ON package (collect_at) WHERE collect_at IS NOT NULL;
CREATE INDEX package_ever ON package (namespace_id, name, id);
-- Public and internal packages are found by visibility alone, so the other scans cover only private ones.
CREATE INDEX package_newest ON package (namespace_id, visibility, id)
	WHERE deleted_at IS NULL AND published_at IS NOT NULL;
CREATE INDEX package_inherits_newest ON package (namespace_id, id) WHERE inherits AND repository_id IS NOT NULL
	AND visibility = 0 AND deleted_at IS NULL AND published_at IS NOT NULL;
CREATE INDEX package_repository_newest ON package (repository_id, id) WHERE inherits
	AND visibility = 0 AND deleted_at IS NULL AND published_at IS NOT NULL;
-- Finds public packages without scanning internal ones.
CREATE INDEX package_public ON package (namespace_id, name)
	WHERE visibility = 2 AND deleted_at IS NULL AND published_at IS NOT NULL;
CREATE INDEX package_linked ON package (repository_id, id)
	WHERE repository_id IS NOT NULL AND deleted_at IS NULL AND published_at IS NOT NULL;
CREATE INDEX package_creator ON package (publisher_id, id) WHERE deleted_at IS NULL AND published_at IS NOT NULL;
CREATE INDEX package_opened ON package (visibility, id)
	WHERE visibility > 0 AND deleted_at IS NULL AND published_at IS NOT NULL;
CREATE INDEX package_gone ON package (namespace_id, id)
	WHERE deleted_at IS NOT NULL AND NOT emptied AND published_at IS NOT NULL;
CREATE INDEX package_gone_named ON package (namespace_id, name, deleted_at)
	WHERE deleted_at IS NOT NULL AND NOT emptied AND published_at IS NOT NULL;

-- Former names of a package, which still resolve to it for pulls.
CREATE TABLE package_alias (
	namespace_id bigint NOT NULL REFERENCES account,
	name text COLLATE "C" NOT NULL,
	package_id bigint NOT NULL REFERENCES package,
	created_at timestamptz NOT NULL DEFAULT now(),
	creator_id bigint,				-- NULL: the namespace's owners
	needs_owner boolean NOT NULL DEFAULT true,	-- false: it is enough that the creator is a member
	fixed_tags text[] COLLATE "C" NOT NULL DEFAULT '{}',	-- the namespace's rules that followed the package
	disabled boolean NOT NULL DEFAULT false,	-- revoked; the row only reserves the name
	exceptions text[] NOT NULL DEFAULT '{}',	-- the subjects of the policy's exceptions that followed it
	PRIMARY KEY (namespace_id, name)
);
CREATE INDEX package_alias_package ON package_alias (package_id);

-- A package's own README, which takes precedence over that of the linked repository.
CREATE TABLE package_readme (
	package_id bigint PRIMARY KEY REFERENCES package,
	text text NOT NULL
);

-- The indexed_words() of the names and descriptions of published packages, and the endings of the words in names.
CREATE TABLE package_word (
	package_id bigint NOT NULL,
	word text COLLATE "C" NOT NULL,
	namespace_id bigint NOT NULL,
	-- Copy of the package's visibility, so that searches skip private words. It never decides access.
	visibility smallint NOT NULL DEFAULT 2,
	PRIMARY KEY (package_id, word)
);
CREATE INDEX package_word_open ON package_word (visibility, word, package_id) WHERE visibility > 0;
CREATE INDEX package_word_open_namespace ON package_word (namespace_id, visibility, word, package_id)
	WHERE visibility > 0;
CREATE INDEX package_word_walk ON package_word (word, package_id);
CREATE INDEX package_word_namespace ON package_word (namespace_id, word, package_id);

-- A grant carries its package's namespace and name, so that a user's packages can be scanned in name order.
CREATE TABLE package_grant (
	package_id bigint NOT NULL REFERENCES package,
	account_id bigint NOT NULL REFERENCES account,
	role smallint NOT NULL CHECK (role IN (1, 2, 3)),	-- read, write, admin
	created_at timestamptz NOT NULL DEFAULT now(),
	namespace_id bigint,
	name text COLLATE "C",
	approved boolean NOT NULL DEFAULT false,	-- an owner gave it to a robot of another organization
	PRIMARY KEY (package_id, account_id)
);
CREATE INDEX package_grant_walk ON package_grant (account_id, namespace_id, name);
CREATE INDEX package_grant_newest ON package_grant (account_id, namespace_id, package_id);

-- Name and namespace as in package_grant.
CREATE TABLE package_team (
	package_id bigint NOT NULL REFERENCES package,
	team_id bigint NOT NULL REFERENCES team ON DELETE CASCADE,
	role smallint NOT NULL CHECK (role IN (1, 2, 3)),
	created_at timestamptz NOT NULL DEFAULT now(),
	namespace_id bigint,
	name text COLLATE "C",
	PRIMARY KEY (package_id, team_id)
);
CREATE INDEX package_team_walk ON package_team (team_id, namespace_id, name);
CREATE INDEX package_team_newest ON package_team (team_id, namespace_id, package_id);

-- The role of a team, or of any organization's robot, on all present and future packages whose names match a glob.
CREATE TABLE package_role (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	organization_id bigint NOT NULL REFERENCES account,
	team_id bigint REFERENCES team ON DELETE CASCADE,
	robot_id bigint REFERENCES account,
	role smallint NOT NULL CHECK (role IN (1, 2, 3)),
	pattern text COLLATE "C" NOT NULL CHECK (pattern ~ '^[a-z0-9._/*?-]{1,255}$'),
	created_at timestamptz NOT NULL DEFAULT now(),
	CONSTRAINT package_role_grantee_check CHECK ((team_id IS NULL) <> (robot_id IS NULL))
);
CREATE INDEX package_role_organization ON package_role (organization_id, id);
CREATE UNIQUE INDEX package_role_team ON package_role (team_id, pattern) WHERE team_id IS NOT NULL;
CREATE UNIQUE INDEX package_role_robot ON package_role (robot_id, organization_id, pattern) WHERE robot_id IS NOT NULL;

-- The roles of repositories' workflows on a package, and the repositories whose codespaces may read it.
CREATE TABLE package_actions (
	package_id bigint NOT NULL REFERENCES package,
	repository_id bigint NOT NULL REFERENCES repository,
	role smallint NOT NULL CHECK (role IN (1, 2, 3)),
	created_at timestamptz NOT NULL DEFAULT now(),
	PRIMARY KEY (package_id, repository_id)
);
CREATE INDEX package_actions_repository ON package_actions (repository_id, package_id);

CREATE TABLE package_codespace (
	package_id bigint NOT NULL REFERENCES package,
	repository_id bigint NOT NULL REFERENCES repository,
	created_at timestamptz NOT NULL DEFAULT now(),
	PRIMARY KEY (package_id, repository_id)
);
CREATE INDEX package_codespace_repository ON package_codespace (repository_id, package_id);

-- The packages that release 0.5.0 has linked by the label of a copied image. See link_unconfirmed().
CREATE TABLE copied_link (
	package_id bigint PRIMARY KEY
);
