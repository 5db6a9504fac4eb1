-- The problems that only a gateway or a keeper can see. See functions/problems.sql.
CREATE TABLE problem_report (
	reporter text COLLATE "C" NOT NULL,	-- a process, which must renew its rows
	code text COLLATE "C" NOT NULL,
	details text[] NOT NULL,
	reported_at timestamptz NOT NULL DEFAULT now(),
	PRIMARY KEY (reporter, code)
) WITH (fillfactor = 50);
