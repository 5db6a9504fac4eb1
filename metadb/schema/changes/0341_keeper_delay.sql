-- Keepers report their deletion delays.
CREATE TABLE keeper_delay (
	address text PRIMARY KEY,	-- keeper.bind, which survives a restart
	delay interval NOT NULL,
	reported_at timestamptz NOT NULL
);
