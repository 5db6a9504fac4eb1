-- outside a transaction
-- Adds the reports of problems, and an index that finds the failing packages of replication rules.
CREATE TABLE IF NOT EXISTS problem_report (
	reporter text COLLATE "C" NOT NULL,
	code text COLLATE "C" NOT NULL,
	details text[] NOT NULL,
	reported_at timestamptz NOT NULL DEFAULT now(),
	PRIMARY KEY (reporter, code)
) WITH (fillfactor = 50);
DROP INDEX CONCURRENTLY IF EXISTS remote_job_failed;
CREATE INDEX CONCURRENTLY remote_job_failed ON remote_job (remote_id) WHERE message IS NOT NULL;
