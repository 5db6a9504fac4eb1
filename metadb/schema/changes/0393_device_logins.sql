-- Device logins (RFC 8628) that no client has redeemed yet. Both codes are stored as SHA-256 hashes.
CREATE TABLE device_login (
	device_hash bytea PRIMARY KEY,
	user_hash bytea NOT NULL UNIQUE,
	scopes integer NOT NULL,
	addresses text NOT NULL,	-- of the client, separated by spaces
	networks text[] NOT NULL,	-- from sign_in_sources()
	expires_at timestamptz NOT NULL,
	polled_at timestamptz,
	approved boolean,	-- NULL until a user decides
	session_id bigint	-- the reviewer. No foreign key: sessions are deleted, and IDs are never reused
);
ALTER TABLE sign_in_policy ADD device_login boolean NOT NULL DEFAULT true;
