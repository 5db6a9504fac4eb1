-- after the functions
-- A restore of an older dump leaves here the removals of access that need today's schema; see
-- deploy/chart/sql/finish-restore.sql.
DO $$
DECLARE
	pending text;
BEGIN
	IF to_regclass('restore_pending') IS NOT NULL THEN
		FOREACH pending IN ARRAY ARRAY(SELECT statement FROM restore_pending ORDER BY id) LOOP
			EXECUTE pending;
		END LOOP;
		DROP TABLE restore_pending;
	END IF;
END $$;
