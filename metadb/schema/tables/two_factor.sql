-- The accounts that have enrolled in two-factor sign-in.
CREATE TABLE two_factor (
	account_id bigint PRIMARY KEY REFERENCES account ON DELETE CASCADE,
	secret text NOT NULL,	-- the TOTP key in base32, encrypted
	-- The time steps of the latest accepted codes. A maximum would lock the user out after the clock was ahead.
	used_steps bigint[] NOT NULL,
	recovery_hashes text[] NOT NULL	-- SHA-256 of the unused recovery codes, in hex
);
