-- Records second sites, and the gateways that can serve pulls without the primary.
CREATE TABLE second_site (
	name text COLLATE "C" PRIMARY KEY,
	created_at timestamptz NOT NULL DEFAULT now(),
	reported_at timestamptz NOT NULL,
	lag_ms bigint
) WITH (fillfactor = 50);

CREATE TABLE pull_reporter (
	id bigint PRIMARY KEY,
	name text NOT NULL,
	site text COLLATE "C",
	reported_at timestamptz,
	missed_at timestamptz,
	lost_at timestamptz
) WITH (fillfactor = 50);
