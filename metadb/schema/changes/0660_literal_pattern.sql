-- The patterns that an account has saved with ./ in front, to confirm them. See functions/patterns.sql.
CREATE TABLE literal_pattern (
	account_id bigint NOT NULL REFERENCES account ON DELETE CASCADE,
	entry text COLLATE "C" NOT NULL,
	PRIMARY KEY (account_id, entry)
);
