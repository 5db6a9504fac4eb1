-- Tokens, sessions and signing keys. Only the SHA-256 of a token is stored; `hint` holds its last characters, so that
-- users can tell tokens apart. A repository token acts for its repository, and account_id is the account that started
-- it. A limited token is anonymous outside its limits. A session is a token that is sent in a cookie and has a
-- different format, but is looked up, revoked and expired like any other.
CREATE TABLE token (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	account_id bigint NOT NULL REFERENCES account,
	kind smallint NOT NULL,	-- 1 personal, 2 a robot's, 3 of a workflow, 4 of a codespace, 5 a session
	hash bytea NOT NULL UNIQUE CHECK (length(hash) = 32),
	hint text NOT NULL,	-- its last eight characters; sessions have none
	scopes integer NOT NULL,
	note text NOT NULL DEFAULT '',
	created_at timestamptz NOT NULL DEFAULT now(),
	expires_at timestamptz,
	revoked_at timestamptz,
	last_used_at timestamptz,
	repository_id bigint REFERENCES repository,
	limited boolean NOT NULL DEFAULT false,
	-- the issuer whose token was exchanged for it. No foreign key: issuers are deleted, and IDs are never reused
	issuer_id bigint,
	-- a site admin's session has the scope site_admin until then
	elevated_until timestamptz,
	-- whose permission the token depends on (token_enabled()). NULL: the operator, an issuer, or unknown
	creator_id bigint,
	-- maximum lifetimes count from here if the user created it with another personal token; NULL: from created_at
	lifetime_from timestamptz,
	-- the token or session that created it (token_revocation.sql). No foreign key: sessions are deleted
	parent_id bigint,
	CONSTRAINT token_kind_check CHECK (kind BETWEEN 1 AND 5
		AND (kind IN (3, 4)) = (repository_id IS NOT NULL))
) WITH (fillfactor = 80);
-- The newest come first.
CREATE INDEX token_account_id ON token (account_id, id);
CREATE INDEX token_repository_end ON token (repository_id, expires_at) WHERE repository_id IS NOT NULL;
CREATE INDEX token_issuer ON token (issuer_id, expires_at) WHERE issuer_id IS NOT NULL;
CREATE INDEX token_creator ON token (creator_id) WHERE creator_id <> account_id AND revoked_at IS NULL;
CREATE INDEX token_parent ON token (parent_id) WHERE parent_id IS NOT NULL;
-- Token lists scan one of these: personal and robot tokens, or repository tokens. None includes last_used_at, so that
-- recording a use writes no index.
CREATE INDEX token_hint ON token (hint, id) WHERE hint <> '';
CREATE INDEX token_standing ON token (id) WHERE kind IN (1, 2) AND revoked_at IS NULL;
CREATE INDEX token_acting ON token (id) WHERE kind IN (3, 4) AND revoked_at IS NULL;

-- name '': every package of the namespace, including future ones
CREATE TABLE token_limit (
	token_id bigint NOT NULL REFERENCES token,
	namespace_id bigint NOT NULL REFERENCES account,
	name text COLLATE "C" NOT NULL DEFAULT '',
	PRIMARY KEY (token_id, namespace_id, name)
);
CREATE INDEX token_limit_package ON token_limit (namespace_id, name) WHERE name <> '';

-- An organization that requires single sign-on treats a personal token as anonymous until its owner has signed in there
-- and authorized it.
CREATE TABLE token_sso (
	token_id bigint NOT NULL REFERENCES token,
	organization_id bigint NOT NULL REFERENCES account,
	authorized_at timestamptz NOT NULL DEFAULT now(),
	PRIMARY KEY (token_id, organization_id)
);
CREATE INDEX token_sso_organization ON token_sso (organization_id, token_id);

-- The secret that a robot had in Harbor, as PBKDF2-HMAC-SHA256 with 4,096 iterations. It may be a weak password, so no
-- faster hash of it is stored. Its token has a random `hash` and no hint, and older releases therefore never accept the
-- secret. Only the newest row of a username can be used.
CREATE TABLE imported_secret (
	token_id bigint PRIMARY KEY REFERENCES token ON DELETE CASCADE,
	username text COLLATE "C" NOT NULL,
	salt text NOT NULL,
	hash bytea NOT NULL CHECK (length(hash) = 16)
);
CREATE INDEX imported_secret_username ON imported_secret (username, token_id);

-- The audit event of each token's creation, which outlives repository tokens: their rows are deleted a day after they
-- expire. This is not an index on the log, because building one would block pushes while it reads the whole log.
CREATE TABLE token_made (
	token_id bigint PRIMARY KEY,
	audit_id bigint NOT NULL,
	hint text COLLATE "C"	-- NULL: the event does not include it
);
CREATE INDEX token_made_hint ON token_made (hint) WHERE hint IS NOT NULL;

-- Ed25519 keys of bearer tokens. A key is published before it signs (signs_from), and verifies until expires_at, some
-- time after its successor has begun to sign.
--
-- Older releases do not know the last two columns. Unless encrypted_seed is NULL, `seed` is random filler, and
-- signs_from is a date at which they never choose the key for signing. They still verify its tokens.
CREATE TABLE signing_key (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	seed bytea NOT NULL CHECK (length(seed) = 32),
	public bytea NOT NULL CHECK (length(public) = 32),
	created_at timestamptz NOT NULL DEFAULT now(),
	signs_from timestamptz NOT NULL,
	expires_at timestamptz NOT NULL,
	encrypted_seed text,	-- '': no seed is stored
	encrypted_signs_from timestamptz,
	replaced boolean NOT NULL DEFAULT false	-- by `key rotate tokens`
);

-- When a user last opened a session. The session itself is deleted some time after it ends.
CREATE TABLE last_sign_in (
	account_id bigint PRIMARY KEY REFERENCES account ON DELETE CASCADE,
	at timestamptz NOT NULL
);
