-- The last run of `packhouse refresh` on each host. See functions/host_refresh.sql.
CREATE TABLE host_refresh (
	number integer PRIMARY KEY,	-- 0 for the first host; unlike the name, it never changes
	host text NOT NULL,
	leased_at timestamptz,	-- NULL unless the command is running or was killed
	restarts text,	-- those that it left to the operator, one per line
	error text
);
