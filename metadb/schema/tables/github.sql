-- A connection to github.com or to an Enterprise Server, through one GitHub App. It extends an issuer whose URL is
-- WEB/login/oauth, and whose issuer_sign_in row has the App's client ID and secret. The subject of an identity at that
-- issuer is the user's numeric ID on GitHub.
CREATE TABLE github_app (
	issuer_id bigint PRIMARY KEY REFERENCES issuer_sign_in ON DELETE CASCADE,
	api_url text NOT NULL,		-- without a trailing slash
	app_id bigint NOT NULL CHECK (app_id > 0),
	private_key text NOT NULL,	-- PEM, encrypted
	enterprise text		-- its slug, if the URL of its issuer for GitHub Actions ends with that
);

-- The organizations on GitHub whose members may sign in, and the organization here that follows each.
CREATE TABLE github_organization (
	organization_id bigint PRIMARY KEY REFERENCES account ON DELETE CASCADE,
	issuer_id bigint NOT NULL REFERENCES github_app ON DELETE CASCADE,
	name text COLLATE "C" NOT NULL,	-- on GitHub, where another organization can take it after a rename
	github_id bigint NOT NULL CHECK (github_id > 0),
	original_name text COLLATE "C",	-- after a rename, the name that was connected; CI rules may use it
	suspended text[] NOT NULL DEFAULT '{}',	-- the subjects of the identities whose users GitHub has suspended
	UNIQUE (issuer_id, github_id)
);

-- The members of those organizations, with or without an account, according to the last sync or a later sign-in.
CREATE TABLE github_member (
	organization_id bigint REFERENCES github_organization ON DELETE CASCADE,
	subject text COLLATE "C",	-- the user's ID on GitHub
	repositories jsonb NOT NULL DEFAULT '{}',	-- {repository's ID on GitHub: role as a collaborator}
	PRIMARY KEY (organization_id, subject)
);
