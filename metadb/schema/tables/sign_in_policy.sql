-- The site's sign-in policy: one row. The durations are in seconds, and NULL means no limit. Emergency accounts may use
-- their password while password_sign_in is off, and are exempt from max_sign_in_age. Account IDs are never reused, so
-- the array may contain deleted accounts.
CREATE TABLE sign_in_policy (
	one boolean PRIMARY KEY DEFAULT true CHECK (one),
	max_sign_in_age integer CHECK (max_sign_in_age > 0),
	max_token_lifetime integer CHECK (max_token_lifetime > 0),
	password_sign_in boolean NOT NULL DEFAULT true,
	emergency_accounts bigint[] NOT NULL DEFAULT '{}',
	owner_invitations boolean NOT NULL DEFAULT false,
	-- set by the first account_block_add(); until then, authorization need not look for blocks
	sign_ins_end boolean NOT NULL DEFAULT false,
	device_login boolean NOT NULL DEFAULT true,
	strong_passwords boolean NOT NULL DEFAULT false,
	two_factor text NOT NULL DEFAULT 'optional' CHECK (two_factor IN ('optional', 'administrators', 'everyone'))
);

-- Pending invitations to an organization. A row is deleted when it is accepted or revoked.
CREATE TABLE invitation (
	id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	organization_id bigint NOT NULL REFERENCES account,
	role smallint NOT NULL CHECK (role IN (1, 2)),	-- as membership.role
	team_ids bigint[] NOT NULL,	-- may contain deleted teams
	email text,			-- a label, which is never verified
	hash bytea NOT NULL UNIQUE CHECK (length(hash) = 32),
	creator_id bigint NOT NULL REFERENCES account,
	created_at timestamptz NOT NULL DEFAULT now(),
	expires_at timestamptz NOT NULL
);
CREATE INDEX invitation_organization ON invitation (organization_id, id);
CREATE INDEX invitation_expires_at ON invitation (expires_at);

-- Accounts whose username was chosen in an invitation or generated at a sign-in. It proves nothing, so neither an
-- identity provider nor forge sync matches such an account by its name.
CREATE TABLE invited_account (
	account_id bigint PRIMARY KEY REFERENCES account
);
