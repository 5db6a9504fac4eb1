-- What pair_runner.py installs in its cluster's database, once the site exists.

CREATE SCHEMA pairs;
CREATE TABLE pairs.change (relation text, old jsonb, new jsonb, first boolean,
	at timestamptz DEFAULT clock_timestamp());

-- A transaction that writes passes two stops: after its first write, and before its commit. The stop at which the
-- countdown reaches 0 waits for the runner's advisory lock.
CREATE SEQUENCE pairs.countdown MINVALUE -1000;
CREATE FUNCTION pairs.stop() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET lock_timeout = 0 AS $$
BEGIN
	IF nextval('pairs.countdown') = 0 THEN
		PERFORM pg_advisory_xact_lock_shared(0);
	END IF;
	RETURN NULL;
END $$;
CREATE TRIGGER after_write AFTER INSERT ON pairs.change FOR EACH ROW WHEN (NEW.first) EXECUTE FUNCTION pairs.stop();
CREATE CONSTRAINT TRIGGER before_commit AFTER INSERT ON pairs.change INITIALLY DEFERRED
FOR EACH ROW WHEN (NEW.first) EXECUTE FUNCTION pairs.stop();

CREATE FUNCTION pairs.log() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$
DECLARE
	first boolean := current_setting('pairs.wrote', true) IS DISTINCT FROM 'yes';
BEGIN
	PERFORM set_config('pairs.wrote', 'yes', true);
	INSERT INTO pairs.change VALUES (TG_TABLE_NAME, to_jsonb(OLD), to_jsonb(NEW), first);
	RETURN NULL;
END $$;

-- Saves a table's rows, and logs its changes from now on.
CREATE PROCEDURE pairs.watch(p_table text) LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE format('CREATE TABLE pairs.%1$I AS TABLE %1$I; CREATE TRIGGER pairs AFTER INSERT OR UPDATE OR DELETE'
		' ON %1$I FOR EACH ROW EXECUTE FUNCTION pairs.log()', p_table);
END $$;

-- Returns the changed tables to their saved rows, without triggers, and invalidates the gateways' authorization caches.
CREATE PROCEDURE pairs.restore() LANGUAGE plpgsql SET session_replication_role = replica AS $$
DECLARE
	changed text;
BEGIN
	FOR changed IN SELECT DISTINCT relation FROM pairs.change LOOP
		EXECUTE format('DELETE FROM %1$I t WHERE t::text IN'
			' (SELECT t::text FROM %1$I t EXCEPT ALL SELECT s::text FROM pairs.%1$I s);'
			' INSERT INTO %1$I (%2$s) OVERRIDING SYSTEM VALUE SELECT %2$s FROM pairs.%1$I s'
			' WHERE s::text NOT IN (SELECT t::text FROM %1$I t)', changed,
			(SELECT string_agg(quote_ident(attname), ', ') FROM pg_attribute WHERE attrelid = changed::regclass
				AND attnum > 0 AND NOT attisdropped AND attgenerated = ''));
	END LOOP;
	DELETE FROM pairs.change;
	DELETE FROM rights_change;
	INSERT INTO rights_change (xid) VALUES (pg_current_xact_id());
END $$;

-- One row for each level of access that someone has, by the functions that authorize requests.
CREATE VIEW pairs.access AS
WITH live AS (SELECT * FROM account WHERE deleted_at IS NULL AND suspended_at IS NULL),
	packages AS (SELECT p AS whole, p.id, n.login, p.name, p.visibility FROM package p
		JOIN account n ON n.id = p.namespace_id WHERE p.deleted_at IS NULL AND p.published_at IS NOT NULL),
	tokens AS (SELECT t.id, t.account_id, ARRAY[t.id, t.account_id, t.kind] AS who, c.scopes FROM token t,
		find_callers('{NULL}', ARRAY[t.id], ARRAY[t.account_id]) c WHERE c.token_id IS NOT NULL)
SELECT 'token' AS kind, who, scopes AS object, 1 AS level FROM tokens
UNION ALL SELECT 'token on package', t.who, p.id, generate_series(1, r.role)
	FROM tokens t, packages p, permissions_of(NULL, t.id, t.account_id, p.login, p.name, NULL) r
UNION ALL SELECT 'package', ARRAY[a.id], p.id, generate_series(1, account_role(a::account, p.whole))
	FROM live a, packages p
UNION ALL SELECT 'repository', ARRAY[a.id], r.id, generate_series(1, repository_role(a.id, r.id))
	FROM live a, repository r
UNION ALL SELECT 'workflows', ARRAY[g.repository_id], p.id, generate_series(1, g.role)
	FROM package_actions g JOIN packages p ON p.id = g.package_id
	JOIN repository r ON r.id = g.repository_id AND r.deleted_at IS NULL
UNION ALL SELECT 'membership', ARRAY[a.id], m.organization_id, generate_series(0, m.role)
	FROM live a JOIN membership m ON m.account_id = a.id
UNION ALL SELECT 'visibility', NULL, id, generate_series(0, visibility) FROM packages
UNION ALL SELECT 'site admin', ARRAY[id], NULL, 1 FROM live WHERE site_admin
UNION ALL SELECT 'auditor', ARRAY[id], NULL, 1 FROM live WHERE auditor;

-- The images that exist, and that an immutable tag or a hold protects.
CREATE VIEW pairs.protected AS
WITH images AS (SELECT m.* FROM manifest m JOIN package p ON p.id = m.package_id
	WHERE m.deleted_at IS NULL AND p.deleted_at IS NULL)
SELECT m.package_id, m.digest, 'tag ' || t.name AS reason FROM images m JOIN tag t ON t.manifest_id = m.id
WHERE tag_rule(t.package_id, t.name) IS NOT NULL
UNION SELECT package_id, digest, 'hold' FROM images JOIN retention_hold h USING (package_id, digest)
WHERE h.until > now();
