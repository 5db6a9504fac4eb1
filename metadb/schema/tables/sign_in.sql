-- Trusted issuers of OpenID Connect tokens (GitHub Actions, GitLab CI, Kubernetes), and the tables for signing in. Each
-- issuer has rules that map a token's claims to a repository and to the permitted actions on its packages.
--
-- jwks holds the issuer's keys, or '' if they are fetched from jwks_url or through the issuer's discovery document.
-- algorithms is a bit mask: 1 RS256, 2 ES256, 4 EdDSA. rules is JSON, which the gateway validates and evaluates.
-- version is incremented by each change, which invalidates cached keys.
CREATE TABLE issuer (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	url text COLLATE "C" NOT NULL UNIQUE CHECK (length(url) BETWEEN 1 AND 1024),
	audience text COLLATE "C" NOT NULL CHECK (length(audience) BETWEEN 1 AND 1024),
	jwks_url text NOT NULL DEFAULT '',
	jwks text NOT NULL DEFAULT '' CHECK (jwks = '' OR jwks_url = ''),
	algorithms smallint NOT NULL CHECK (algorithms BETWEEN 1 AND 7),
	rules text NOT NULL DEFAULT '[]',
	enabled boolean NOT NULL DEFAULT true,
	version bigint NOT NULL DEFAULT 1,
	created_at timestamptz NOT NULL DEFAULT now(),
	updated_at timestamptz NOT NULL DEFAULT now()
);

-- What a registry needs to let people in by an issuer stands beside its row, so that nobody who reads issuers reads the
-- secret as well. urls: '' for both as the issuer's own description says. creates: JSON, read and checked by the
-- gateway (gateway/oidc/oidc_accounts.h); 'null': an account must have been linked.
--
-- links: '' nobody; 'email' who has the address that the issuer has verified; 'subject' who has the login that is the
-- subject. Set by site admins for each issuer; see deploy/docs/single-sign-on.md.
CREATE TABLE issuer_sign_in (
	issuer_id bigint PRIMARY KEY REFERENCES issuer,
	client_id text COLLATE "C" NOT NULL CHECK (length(client_id) BETWEEN 1 AND 1024),
	client_secret text NOT NULL DEFAULT '',	-- '': a client without one
	authorization_url text NOT NULL DEFAULT '',
	token_url text NOT NULL DEFAULT '',
	scopes text NOT NULL,			-- with blanks between them
	subject_claim text NOT NULL,
	creates text NOT NULL DEFAULT 'null',
	updated_at timestamptz NOT NULL DEFAULT now(),
	links text NOT NULL DEFAULT '' CHECK (links IN ('', 'email', 'subject')),
	-- a site admin has declared that email_verified proves ownership; otherwise an email match needs confirmation
	verifies_email boolean NOT NULL DEFAULT false
);

-- Whom an issuer means by a subject. Nothing else leads from its tokens to an account. An identity without issuer is a
-- name: how systems from which people are imported call somebody whose login here is another one, folded.
CREATE TABLE account_identity (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	issuer_id bigint REFERENCES issuer,
	subject text COLLATE "C" NOT NULL CHECK (length(subject) BETWEEN 1 AND 255),
	account_id bigint NOT NULL REFERENCES account,
	created_at timestamptz NOT NULL DEFAULT now(),
	last_used_at timestamptz,
	UNIQUE (issuer_id, subject)
);
CREATE INDEX account_identity_account ON account_identity (account_id, id);
CREATE UNIQUE INDEX account_identity_name ON account_identity (subject) WHERE issuer_id IS NULL;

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

-- What tells sessions apart, beside their token.
CREATE TABLE session (
	token_id bigint PRIMARY KEY REFERENCES token,
	ends_at timestamptz NOT NULL,	-- whatever happens
	idle interval NOT NULL,		-- without a use it ends before
	remote text NOT NULL DEFAULT '',
	agent text NOT NULL DEFAULT '',
	-- by what it was opened; NULL: a password. One that is gone proves nothing
	identity_id bigint,
	auth_time timestamptz	-- when the provider authenticated the user; NULL if it did not report that
);
CREATE INDEX session_identity ON session (identity_id) WHERE identity_id IS NOT NULL;

-- Answers of issuers that were taken, as hashes of their state, while they could come again.
CREATE TABLE sign_in_state (
	hash bytea PRIMARY KEY CHECK (length(hash) = 32),
	ends_at timestamptz NOT NULL
);
CREATE INDEX sign_in_state_ends_at ON sign_in_state (ends_at);

-- How often somebody tried to sign in since `until` was set; remote: one of sign_in_sources().
CREATE TABLE sign_in_try (
	login text COLLATE "C" NOT NULL,
	remote text COLLATE "C" NOT NULL,
	tries integer NOT NULL,
	until timestamptz NOT NULL,
	PRIMARY KEY (login, remote)
);
CREATE INDEX sign_in_try_until ON sign_in_try (until);
