-- Robot secrets that were imported from Harbor.
CREATE TABLE imported_secret (
	token_id bigint PRIMARY KEY REFERENCES token ON DELETE CASCADE,
	username text COLLATE "C" NOT NULL,
	salt text NOT NULL,
	hash bytea NOT NULL CHECK (length(hash) = 16)
);
CREATE INDEX imported_secret_username ON imported_secret (username, token_id);
