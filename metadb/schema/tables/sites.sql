-- Second sites, and the gateway workers that can serve pulls without the primary. See operations/sites.sql.
CREATE TABLE second_site (
	name text COLLATE "C" PRIMARY KEY,
	created_at timestamptz NOT NULL DEFAULT now(),
	reported_at timestamptz NOT NULL,
	lag_ms bigint	-- of its standby; NULL: unknown
) WITH (fillfactor = 50);

CREATE TABLE pull_reporter (
	id bigint PRIMARY KEY,	-- as in download_source; 0: all gateways of the first site together
	name text NOT NULL,
	site text COLLATE "C",	-- NULL: the first site
	reported_at timestamptz,	-- it has stored all counts up to this time; NULL: it has exited
	missed_at timestamptz,	-- when a keeper found it silent
	lost_at timestamptz,	-- when it last reported that counts may be lost
	lag_ms bigint	-- of its standby; NULL: unknown
) WITH (fillfactor = 50);
