-- Lets the security overview select the caller's packages once.
CREATE TYPE package_summary AS (package_id bigint, counts integer[], images integer, scanned integer, signed integer,
	refused integer, violating integer, running integer, in_use integer, critical_in_use integer, truncated boolean,
	changed boolean);
