-- Trusted issuers of OpenID Connect tokens (GitHub Actions, GitLab CI, Kubernetes), and the tables for signing in. Each
-- issuer has rules that map a token's claims to a repository and to the permitted actions on its packages.
--
-- jwks holds the issuer's keys, or '' if they are fetched from jwks_url or through the issuer's discovery document.
-- algorithms is a bit mask: 1 RS256, 2 ES256, 4 EdDSA. rules is JSON, which the gateway validates and evaluates.
-- version is incremented by each change, which invalidates cached keys.
CREATE TABLE issuer (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	url text COLLATE "C" NOT NULL CHECK (length(url) BETWEEN 1 AND 1024),
	audience text COLLATE "C" NOT NULL CHECK (length(audience) BETWEEN 1 AND 1024),
	jwks_url text NOT NULL DEFAULT '',
	jwks text NOT NULL DEFAULT '' CHECK (jwks = '' OR jwks_url = ''),
	algorithms smallint NOT NULL CHECK (algorithms BETWEEN 1 AND 7),
	rules text NOT NULL DEFAULT '[]',
	enabled boolean NOT NULL DEFAULT true,
	version bigint NOT NULL DEFAULT 1,
	created_at timestamptz NOT NULL DEFAULT now(),
	updated_at timestamptz NOT NULL DEFAULT now(),
	UNIQUE (url, audience)
);

-- The rules that name a robot; see identity/robot_rules.sql. They are not in issuer.rules, because gateways of release
-- 0.3.0 expect a repository in each rule there.
CREATE TABLE issuer_robot_rule (
	token_id bigint PRIMARY KEY REFERENCES token ON DELETE CASCADE,
	issuer_id bigint NOT NULL REFERENCES issuer ON DELETE CASCADE,
	ordinal integer NOT NULL,	-- its place among all rules of the issuer, from 1
	match json NOT NULL
);
CREATE INDEX issuer_robot_rule_issuer ON issuer_robot_rule (issuer_id);

-- An issuer's sign-in settings. They are in a separate table, so that reading issuers does not read the secret. The
-- URLs are both '' if they come from the discovery document. creates: JSON that the gateway validates and evaluates
-- (gateway/identity/oidc_accounts.h); 'null' means that the account must already be linked.
--
-- links selects how existing accounts are matched: '' never; 'email' by the address that the issuer has verified;
-- 'subject' by a login that equals the subject. Site admins set it for each issuer; see deploy/docs/single-sign-on.md.
CREATE TABLE issuer_sign_in (
	issuer_id bigint PRIMARY KEY REFERENCES issuer,
	client_id text COLLATE "C" NOT NULL CHECK (length(client_id) BETWEEN 1 AND 1024),
	client_secret text NOT NULL DEFAULT '',	-- '': a public client
	authorization_url text NOT NULL DEFAULT '',
	token_url text NOT NULL DEFAULT '',
	scopes text NOT NULL,			-- separated by spaces
	subject_claim text NOT NULL,
	creates text NOT NULL DEFAULT 'null',
	updated_at timestamptz NOT NULL DEFAULT now(),
	links text NOT NULL DEFAULT '' CHECK (links IN ('', 'email', 'subject')),
	-- a site admin has declared that email_verified proves ownership; otherwise an email match needs confirmation
	verifies_email boolean NOT NULL DEFAULT false,
	groups_claim text NOT NULL DEFAULT 'groups',
	renewal boolean NOT NULL DEFAULT false,	-- the keeper renews sign-ins with refresh tokens
	renewal_consent boolean NOT NULL DEFAULT false,	-- the provider issues them only after a consent prompt
	renewal_interval integer NOT NULL DEFAULT 1800,	-- in seconds
	renewal_limit integer NOT NULL DEFAULT 2592000,	-- seconds since the last sign-in, renewed or not
	-- when subject_claim or client_id last changed, either of which can give the same person another subject
	subjects_since timestamptz NOT NULL DEFAULT 'epoch'
);

-- Maps an issuer's subjects to accounts; nothing else does. An identity without an issuer is the lower-case name, in an
-- external system, of an imported user whose login here is different.
CREATE TABLE account_identity (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	issuer_id bigint REFERENCES issuer,
	subject text COLLATE "C" NOT NULL CHECK (length(subject) BETWEEN 1 AND 255),
	account_id bigint NOT NULL REFERENCES account,
	created_at timestamptz NOT NULL DEFAULT now(),
	last_used_at timestamptz,
	groups text[] COLLATE "C",	-- as the issuer last reported them, sorted; NULL: it never has
	groups_unknown_since timestamptz,	-- since when it has not revealed them
	verified_at timestamptz,	-- the last interactive sign-in (last_used_at), renewal or directory sync
	ended_at timestamptz,	-- see identity_sign_in_end()
	limit_from timestamptz,	-- when the renewal limit began to apply; it counts from here, or from a later sign-in
	creates_matches boolean,	-- whether the last sign-in satisfied issuer_sign_in.creates; NULL: none has
	-- the provider has refused the user since the last sign-in, or that sign-in had lapsed before release 0.8.0
	ends_delegations boolean NOT NULL DEFAULT false,
	UNIQUE (issuer_id, subject)
);
CREATE INDEX account_identity_account ON account_identity (account_id, id);
CREATE INDEX account_identity_groups ON account_identity USING gin (groups) WITH (fastupdate = off);
CREATE INDEX account_identity_groups_unknown ON account_identity (issuer_id) WHERE groups_unknown_since IS NOT NULL;
CREATE UNIQUE INDEX account_identity_name ON account_identity (subject) WHERE issuer_id IS NULL;

-- The accounts that are blocked until their next interactive sign-in, whatever happens to their identities.
CREATE TABLE account_block (
	account_id bigint PRIMARY KEY REFERENCES account ON DELETE CASCADE,
	reason text NOT NULL,
	starts_at timestamptz NOT NULL DEFAULT 'epoch'	-- only an upgrade sets a later time
);

-- The sign-ins that the keeper ends at their limit, and renews until then if it can. Each interactive sign-in replaces
-- the row, and the new ID makes the keeper discard the result of a renewal that was in progress.
CREATE TABLE identity_renewal (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	identity_id bigint NOT NULL UNIQUE REFERENCES account_identity ON DELETE CASCADE,
	issuer_id bigint NOT NULL,
	refresh_token text NOT NULL,	-- encrypted; '': none was issued, or it was discarded
	subject text NOT NULL,		-- the claim `sub` of the sign-in, whichever claim identifies users
	token_url text NOT NULL,	-- the endpoint that issued the token
	secret_in_form boolean NOT NULL,	-- that endpoint does not accept Basic authentication
	due_at timestamptz NOT NULL,
	failures integer NOT NULL DEFAULT 0,	-- since the last success
	error text
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0);
CREATE INDEX identity_renewal_due ON identity_renewal (issuer_id, due_at);
CREATE INDEX identity_renewal_failing ON identity_renewal (issuer_id) WHERE failures > 0 OR refresh_token = '';

-- A first sign-in that matched an account by email address and waits for confirmation. Rows expire within minutes and
-- are validated again when they are confirmed, so there are no foreign keys.
CREATE TABLE identity_request (
	issuer_id bigint NOT NULL,
	subject text COLLATE "C" NOT NULL,
	browser bytea NOT NULL CHECK (length(browser) = 32),	-- hash of the sign-in cookie
	username text NOT NULL,
	email text NOT NULL,
	ends_at timestamptz NOT NULL,
	PRIMARY KEY (issuer_id, subject)
);
CREATE INDEX identity_request_browser ON identity_request (browser);
CREATE INDEX identity_request_ends_at ON identity_request (ends_at);

CREATE TABLE organization_sso (
	organization_id bigint PRIMARY KEY REFERENCES account,
	issuer_id bigint NOT NULL REFERENCES issuer
);
CREATE INDEX organization_sso_issuer ON organization_sso (issuer_id);

-- The details of a session, in addition to its token.
CREATE TABLE session (
	token_id bigint PRIMARY KEY REFERENCES token,
	ends_at timestamptz NOT NULL,	-- the absolute expiry
	idle interval NOT NULL,		-- it expires earlier if it is unused for this long
	remote text NOT NULL DEFAULT '',
	agent text NOT NULL DEFAULT '',
	-- the identity that opened it; NULL: a password. A deleted identity satisfies no single sign-on
	identity_id bigint,
	auth_time timestamptz	-- when the provider authenticated the user; NULL if it did not report that
);
CREATE INDEX session_identity ON session (identity_id) WHERE identity_id IS NOT NULL;

-- Hashes of the `state` of accepted issuer responses, for as long as they could be replayed.
CREATE TABLE sign_in_state (
	hash bytea PRIMARY KEY CHECK (length(hash) = 32),
	ends_at timestamptz NOT NULL
);
CREATE INDEX sign_in_state_ends_at ON sign_in_state (ends_at);

-- Sign-in attempts since `until` was set. remote: one of sign_in_sources().
CREATE TABLE sign_in_try (
	login text COLLATE "C" NOT NULL,
	remote text COLLATE "C" NOT NULL,
	tries integer NOT NULL,
	until timestamptz NOT NULL,
	PRIMARY KEY (login, remote)
);
CREATE INDEX sign_in_try_until ON sign_in_try (until);
