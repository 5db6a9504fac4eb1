-- Users, organizations and robots. They share one flat, lower-case name space, and names are compared bytewise. IDs are
-- never reused, so a new account does not inherit the grants of an old one with the same name. Tables that every push
-- writes hold account IDs without a foreign key, because its check would lock the account's row and make an
-- organization's pushes contend for it.
--
-- A robot is an account that belongs to an organization. Its login is ORGANIZATION+NAME, and it has no namespace. An
-- organization's settings are stored here because every authorization reads this row anyway.
CREATE TABLE account (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	kind smallint NOT NULL CHECK (kind IN (1, 2, 3)),	-- user, organization, robot
	login text COLLATE "C" NOT NULL,
	email text NOT NULL DEFAULT '',
	name text NOT NULL DEFAULT '',
	site_admin boolean NOT NULL DEFAULT false,
	created_at timestamptz NOT NULL DEFAULT now(),
	suspended_at timestamptz,
	deleted_at timestamptz,
	organization_id bigint REFERENCES account,
	description text NOT NULL DEFAULT '',
	updated_at timestamptz NOT NULL DEFAULT now(),
	sso_required boolean NOT NULL DEFAULT false,
	-- who may create packages: 0 owners only, 1 members (of a robot: 1 it may)
	creators smallint NOT NULL DEFAULT 1 CHECK (creators IN (0, 1)),
	-- which visibilities packages may be given: bit 1 << visibility
	visibilities smallint NOT NULL DEFAULT 7 CHECK (visibilities BETWEEN 1 AND 7),
	default_visibility smallint NOT NULL DEFAULT 0,
	-- a package that is linked when it is published inherits from its repository
	default_inherits boolean NOT NULL DEFAULT true,
	-- every member's role on every repository: 0 none, 1 read, 3 write, 5 admin (as repository_grant.role)
	base_role smallint NOT NULL DEFAULT 1 CHECK (base_role IN (0, 1, 3, 5)),
	-- deleted, and accounts_collect() is removing its objects in batches. They are hidden meanwhile, and
	-- package_home() prevents new ones
	closing boolean NOT NULL DEFAULT false,
	-- has or had a public or internal package; scans may visit such an account in vain, but miss none
	opened boolean NOT NULL DEFAULT false,
	-- fields of GitHub's REST API that have no effect here, such as an organization's location. They are stored so
	-- that tools like Terraform read back what they wrote. Only members_can_create_repositories and
	-- members_can_create_X_repositories (by visibility) take effect
	kept jsonb,
	-- the remote that makes this organization a cache, maintained by remote_cache_changed()
	cache_id bigint,
	-- an organization's limits in seconds (identity/sign_in_age.sql); NULL: none
	max_sign_in_age integer,
	max_token_lifetime integer,
	-- the last sign-in of a deleted identity
	unlinked_verified_at timestamptz,
	auditor boolean NOT NULL DEFAULT false,
	auditor_mapped boolean NOT NULL DEFAULT false,	-- only a group mapping grants that role
	CONSTRAINT account_login_check CHECK (CASE kind
		WHEN 1 THEN login ~ '^[a-z0-9](-?[a-z0-9])*$' AND length(login) <= 39
		WHEN 2 THEN login ~ '^[a-z0-9](([._]|__|-*)[a-z0-9])*$' AND length(login) <= 255
		ELSE login ~ '^[a-z0-9](([._]|__|-*)[a-z0-9])*\+[a-z0-9](-?[a-z0-9])*$' AND length(login) <= 295 END),
	CONSTRAINT account_robot_check CHECK ((kind = 3) = (organization_id IS NOT NULL)),
	CONSTRAINT account_default_visibility_check
		CHECK ((visibilities >> default_visibility) & 1 = 1)
);
CREATE UNIQUE INDEX account_login ON account (login) WHERE deleted_at IS NULL;
CREATE INDEX account_deleted ON account (login) WHERE deleted_at IS NOT NULL;
CREATE INDEX account_robots ON account (organization_id) WHERE organization_id IS NOT NULL;
-- For paginated lists in ID order.
CREATE INDEX account_list ON account (id) WHERE kind <> 3 AND deleted_at IS NULL;
CREATE INDEX account_organizations ON account (id) WHERE kind = 2 AND deleted_at IS NULL;
CREATE INDEX account_site_admins ON account (id) WHERE site_admin AND deleted_at IS NULL;
CREATE INDEX account_auditors ON account (id) WHERE auditor;
CREATE INDEX account_closing ON account (id) WHERE closing;
CREATE INDEX account_opened ON account ((login || '/')) WHERE opened AND deleted_at IS NULL;
-- A user's email address is unique, ignoring case. Duplicates from before that check existed remain.
CREATE INDEX account_email ON account (lower(email)) WHERE kind = 1 AND email <> '' AND deleted_at IS NULL;

-- Former logins, which still resolve to the account for pulls. They cannot be reassigned while they are here.
CREATE TABLE account_alias (
	login text COLLATE "C" PRIMARY KEY,
	account_id bigint NOT NULL REFERENCES account,
	created_at timestamptz NOT NULL DEFAULT now()
);
CREATE INDEX account_alias_account ON account_alias (account_id);

-- Email addresses that a site admin, an import or an issuer has verified, in lower case. A row applies while it is the
-- account's current address.
CREATE TABLE account_address (
	account_id bigint PRIMARY KEY REFERENCES account,
	email text COLLATE "C" NOT NULL
);
CREATE INDEX account_address_email ON account_address (email, account_id);

-- Logins of accounts that had a public package. They stay reserved after the account is deleted.
CREATE TABLE public_login (
	login text COLLATE "C" PRIMARY KEY,
	account_id bigint NOT NULL REFERENCES account,
	since timestamptz NOT NULL DEFAULT now()
);
CREATE INDEX public_login_account ON public_login (account_id);

-- Unlinked identities whose owners may still hold credentials of the account. The rows outlast their issuer.
CREATE TABLE former_identity (
	account_id bigint NOT NULL REFERENCES account,
	provider text COLLATE "C" NOT NULL,	-- see identity_provider()
	subject text COLLATE "C" NOT NULL,
	PRIMARY KEY (account_id, provider, subject)
);

CREATE TABLE membership (
	organization_id bigint NOT NULL REFERENCES account,
	account_id bigint NOT NULL REFERENCES account,
	role smallint NOT NULL CHECK (role IN (1, 2)),	-- member, owner
	since timestamptz NOT NULL DEFAULT now(),
	followed boolean NOT NULL DEFAULT false,	-- managed by forge sync: organization_forge
	unmapped_role smallint,	-- the role without group mappings (0: none); NULL if they do not raise it
	retained boolean NOT NULL DEFAULT false,	-- still an owner only because there is no other
	PRIMARY KEY (organization_id, account_id)
);
CREATE INDEX membership_role ON membership (organization_id, role, account_id);
CREATE INDEX membership_retained ON membership (organization_id) WHERE retained;
CREATE INDEX membership_account ON membership (account_id, organization_id);

-- Organizations whose members, teams and repositories keepers sync from GitHub, Gitea or GitLab, as the operator has
-- configured. The sync marks what it creates (followed, forge_id), and removes only that. waits: the forge logins and
-- IDs of users who have no account yet. account_seen, identity_seen: the newest ones that were checked against them.
CREATE TABLE organization_forge (
	organization_id bigint PRIMARY KEY REFERENCES account,
	place text NOT NULL,		-- the forge, and the organization on it
	keeper bigint NOT NULL DEFAULT 0,	-- the incarnation of the keeper that syncs it
	due_at timestamptz NOT NULL DEFAULT now(),
	waits text[] NOT NULL DEFAULT '{}',
	account_seen bigint NOT NULL DEFAULT 0,
	identity_seen bigint NOT NULL DEFAULT 0,
	-- {user's ID at the forge: [name that matched, account ID]}, which keeps the match when the user is renamed
	user_names jsonb NOT NULL DEFAULT '{}',
	problem text NOT NULL DEFAULT '',	-- why the last sync failed or withheld its removals
	warnings text NOT NULL DEFAULT '',	-- what the last completed sync skipped or truncated, one per line
	forge_id bigint,		-- the organization's ID at the forge
	first_sync boolean NOT NULL DEFAULT false	-- no sync with this place has completed yet
);

-- The package links and access that a repository had when forge sync deleted it. They are restored if the forge lists
-- the same repository ID again. Rows are validated when they are used, so there are no foreign keys.
CREATE TABLE forge_link (
	organization_id bigint NOT NULL,
	forge_id bigint NOT NULL,
	package_id bigint NOT NULL,
	namespace_id bigint NOT NULL,		-- of the package, which may be transferred afterwards
	linked_by smallint,			-- as package.linked_by; NULL: it was not linked to this repository
	inherits boolean NOT NULL,
	actions_role smallint,			-- as package_actions.role; NULL: none
	codespaces boolean NOT NULL,
	unlinked_at timestamptz NOT NULL,	-- a later package.unlinked_at is a user's decision
	PRIMARY KEY (organization_id, forge_id, package_id)
);

-- Parameters, salt and key of scrypt as text: gateway/identity/password.h
CREATE TABLE account_password (
	account_id bigint PRIMARY KEY REFERENCES account,
	secret text NOT NULL,
	changed_at timestamptz NOT NULL DEFAULT now()
);

-- Password links: single-use links from a site admin, with which a user sets a first or a new password.
CREATE TABLE password_setup (
	account_id bigint PRIMARY KEY REFERENCES account,
	hash bytea NOT NULL UNIQUE CHECK (length(hash) = 32),
	ends_at timestamptz NOT NULL,
	creator_id bigint	-- the site admin who issued it; NULL: the server's operator
);
