-- Two-factor sign-in.
CREATE TABLE two_factor (
	account_id bigint PRIMARY KEY REFERENCES account ON DELETE CASCADE,
	secret text NOT NULL,
	used_steps bigint[] NOT NULL,
	recovery_hashes text[] NOT NULL
);
ALTER TABLE sign_in_policy ADD COLUMN
	two_factor text NOT NULL DEFAULT 'optional' CHECK (two_factor IN ('optional', 'administrators', 'everyone'));
