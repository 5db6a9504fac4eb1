-- Static checks of the functions in the schema `public`, for test_sql_check.py. A superuser installs this file.
CREATE SCHEMA sql_check;
CREATE EXTENSION plpgsql_check SCHEMA sql_check;
GRANT USAGE ON SCHEMA sql_check TO PUBLIC;

-- The error with which CREATE FUNCTION would reject a LANGUAGE sql function, or NULL.
CREATE FUNCTION sql_check.validate(p_function oid) RETURNS text LANGUAGE plpgsql SET check_function_bodies = on AS $$
BEGIN
	PERFORM fmgr_sql_validator(p_function);
	RETURN NULL;
EXCEPTION WHEN OTHERS THEN
	RETURN SQLERRM;
END $$;

-- The errors in the functions whose names match. A trigger function is checked for each table that uses it.
CREATE FUNCTION sql_check.errors(p_pattern text) RETURNS TABLE (subject text, line integer, message text)
LANGUAGE sql AS $$
	WITH checked AS MATERIALIZED (
		SELECT DISTINCT p.oid, concat_ws(' on ', p.proname, t.tgrelid::regclass) AS subject, l.lanname,
			coalesce(t.tgrelid, 0) AS relation, t.tgoldtable, t.tgnewtable
		FROM pg_proc p JOIN pg_language l ON l.oid = p.prolang LEFT JOIN pg_trigger t ON t.tgfoid = p.oid
		WHERE p.pronamespace = 'public'::regnamespace AND p.proname ~ p_pattern
		AND (p.prorettype <> 'trigger'::regtype OR t.oid IS NOT NULL))
	SELECT f.subject, e.lineno, e.message FROM checked f,
		sql_check.plpgsql_check_function_tb(f.oid::regprocedure, f.relation, fatal_errors => false,
			without_warnings => true, oldtable => f.tgoldtable, newtable => f.tgnewtable) e
	WHERE f.lanname = 'plpgsql' AND e.level = 'error'
	UNION
	SELECT f.subject, NULL, e.message FROM checked f, sql_check.validate(f.oid) e(message)
	WHERE f.lanname = 'sql' AND e.message IS NOT NULL
	ORDER BY 1, 2
$$;
