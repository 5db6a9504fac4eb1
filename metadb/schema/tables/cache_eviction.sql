-- The keepers' schedule for scanning each pull-through cache: see remotes/cache_eviction.sql.
CREATE TABLE cache_eviction (
	remote_id bigint PRIMARY KEY REFERENCES remote ON DELETE CASCADE,
	keeper bigint,					-- the one that is scanning, until claimed_until
	claimed_until timestamptz NOT NULL DEFAULT '-infinity',
	scanned_at timestamptz NOT NULL DEFAULT now(),	-- the end of the last scan
	scan_time interval NOT NULL DEFAULT '0',	-- its duration; 0 if it left work
	draining boolean NOT NULL DEFAULT false,	-- the size exceeded 90% and has not fallen to 80% since
	outage_size bigint				-- the usage when images could first not be fetched again
) WITH (fillfactor = 50);
