-- Triggers that record permission changes in rights_change, which invalidates the gateways' authorization caches.

CREATE OR REPLACE FUNCTION rights_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	INSERT INTO rights_change VALUES (pg_current_xact_id(), 0, 0) ON CONFLICT DO NOTHING;
	RETURN NULL;
END $$;

CREATE OR REPLACE FUNCTION token_rights_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	INSERT INTO rights_change VALUES (pg_current_xact_id(), OLD.id, 0) ON CONFLICT DO NOTHING;
	RETURN NULL;
END $$;

CREATE OR REPLACE FUNCTION package_rights_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	INSERT INTO rights_change VALUES (pg_current_xact_id(), 0, OLD.id) ON CONFLICT DO NOTHING;
	RETURN NULL;
END $$;

-- What belongs to one package.
CREATE OR REPLACE FUNCTION package_grants_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	INSERT INTO rights_change VALUES (pg_current_xact_id(), 0,
		CASE TG_OP WHEN 'DELETE' THEN OLD.package_id ELSE NEW.package_id END) ON CONFLICT DO NOTHING;
	RETURN NULL;
END $$;

-- Forgets what every snapshot from `before` on has seen; answers with where to begin the next time, when nobody
-- remembers a snapshot that is as old as this one any more. Numbers that this server has not reached came with a backup
-- of another one: they would be newer than every snapshot, and no cached right would count.
CREATE OR REPLACE FUNCTION rights_changes_forget(before xid8) RETURNS xid8 LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM rights_change c WHERE c.xid < before OR c.xid >= pg_snapshot_xmax(pg_current_snapshot());
	RETURN pg_snapshot_xmin(pg_current_snapshot());
END $$;
