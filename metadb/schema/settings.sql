-- Settings of the registry's role in this database. Every run of `migrate` applies them.
--
-- Plans are cached, often while a table is still almost empty. A sequential scan looks cheapest then, and would remain
-- in use as the table grows. Every statement has an index, so sequential scans are disabled, and plans do not depend on
-- the first parameter values.
--
-- The checks that follow a lock need a new snapshot, which only READ COMMITTED takes.
--
-- Keepalives end the sessions of a vanished pooler, migration or backup. tcp_user_timeout is not set for the role,
-- because it would also end a pg_dump whose output is blocked for a while.
DO $$
DECLARE
	setting text;
BEGIN
	FOREACH setting IN ARRAY ARRAY['enable_seqscan = off', 'jit = off',
		'plan_cache_mode = force_generic_plan', 'synchronous_commit = on',
		'tcp_keepalives_idle = 30', 'tcp_keepalives_interval = 10', 'tcp_keepalives_count = 3',
		'default_transaction_isolation = ''read committed'''] LOOP
		EXECUTE format('ALTER ROLE CURRENT_USER IN DATABASE %I SET %s', current_database(), setting);
	END LOOP;
	-- Ends a pooled lookup whose client has timed out (pg/session.c). Servers on Windows reject it.
	BEGIN
		EXECUTE format('ALTER ROLE CURRENT_USER IN DATABASE %I SET client_connection_check_interval = 1000',
			current_database());
	EXCEPTION WHEN invalid_parameter_value THEN
		NULL;
	END;
END $$;
