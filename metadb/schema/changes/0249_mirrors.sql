-- Mirrors, and the schedule of cache eviction.
ALTER TABLE registry_mode ADD COLUMN mirror_stamp bigint NOT NULL DEFAULT 0;

CREATE TABLE mirror (
	host text COLLATE "C" PRIMARY KEY,
	account_id bigint REFERENCES account,
	server_name text COLLATE "C" UNIQUE
);

CREATE TABLE cache_eviction (
	remote_id bigint PRIMARY KEY REFERENCES remote ON DELETE CASCADE,
	keeper bigint,
	claimed_until timestamptz NOT NULL DEFAULT '-infinity',
	scanned_at timestamptz NOT NULL DEFAULT now(),
	scan_time interval NOT NULL DEFAULT '0',
	draining boolean NOT NULL DEFAULT false,
	outage_size bigint,
	age_paused_until timestamptz NOT NULL DEFAULT '-infinity'
) WITH (fillfactor = 50);
