-- Runs on restored data of any release, before anything else can use it. It has no empty line, at which PostgreSQL's
-- single-user mode would split it. Both settings are optional:
--   packhouse.carried   the changes that compare-access.sql has found
--   packhouse.original  on: the database replaces the original's, so the adoption enables webhooks and push rules
DO $$
DECLARE
	at_adoption integer[] := CASE WHEN current_setting('packhouse.original', true) = 'on' THEN '{}'::integer[] END;
	r record;
BEGIN
	FOR r IN SELECT * FROM jsonb_to_recordset(nullif(current_setting('packhouse.carried', true), '')::jsonb)
		AS c (id integer, change text, statement text)
	LOOP
		BEGIN
			EXECUTE r.statement;
		EXCEPTION WHEN undefined_table OR undefined_function OR undefined_column THEN
			IF EXISTS (SELECT FROM schema_version WHERE abs(version) = 610) THEN
				RAISE;
			END IF;
			-- The dump is older than the feature. The migration 0610 runs these statements.
			CREATE TABLE IF NOT EXISTS restore_pending (id integer, change text, statement text);
			INSERT INTO restore_pending VALUES (r.id, r.change, r.statement);
		END;
		INSERT INTO audit (action, detail)
		VALUES ('registry.restore_carry', jsonb_build_object('change', r.change));
	END LOOP;
	CREATE TABLE IF NOT EXISTS restore_disabled (kind text, id bigint, updated_at timestamptz NOT NULL,
		daemons integer[], PRIMARY KEY (kind, id));
	UPDATE restore_disabled SET daemons = NULL;
	FOR r IN SELECT * FROM (VALUES ('hook', 'active'), ('remote', 'active AND mode = 3')) t (name, filter)
		WHERE to_regclass(name) IS NOT NULL
	LOOP
		EXECUTE format('WITH u AS (UPDATE %1$I SET active = false WHERE %2$s RETURNING id, updated_at)
			INSERT INTO restore_disabled SELECT %1$L, id, updated_at, $1 FROM u
			ON CONFLICT (kind, id) DO UPDATE SET updated_at = excluded.updated_at, daemons = $1',
			r.name, r.filter) USING at_adoption;
	END LOOP;
END $$;
