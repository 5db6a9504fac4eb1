-- Mirrors: the registry hosts for which a cache serves unchanged image names.
--
-- Gateways keep the list in memory. They read registry_mode.mirror_stamp with the cluster map, and reload the list when
-- it differs.

-- The stamp is a time instead of a counter, so that a restored database does not repeat a value.
CREATE OR REPLACE FUNCTION mirrors_changed() RETURNS void LANGUAGE sql AS $$
	UPDATE registry_mode SET mirror_stamp = extract(epoch FROM clock_timestamp()) * 1000000 WHERE one
$$;

CREATE OR REPLACE FUNCTION mirror_account_changed() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	IF EXISTS (SELECT FROM mirror m WHERE m.account_id = NEW.id) THEN
		PERFORM mirrors_changed();
	END IF;
	RETURN NULL;
END $$;

-- Clients read a first component with a dot as a host, so such a name must not mean both a mirror and an organization
-- other than the mirror's own. login_taken() makes the same check when the mirror exists first.
CREATE OR REPLACE FUNCTION mirror_name_conflicts(p_name text, p_organization bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN p_name LIKE '%.%' AND nullif((namespace_find(p_name)).id, p_organization) IS NOT NULL;
END $$;

-- Creates or replaces a mirror. Returns an enum mirror_result of metadb/remotes/mirrors.h.
CREATE OR REPLACE FUNCTION mirror_set(p_who actor, p_host text, p_organization text, p_server_name text, p_max integer)
RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
	organization_id bigint;
BEGIN
	PERFORM logins_lock();
	IF p_organization IS NOT NULL THEN
		SELECT a.id INTO organization_id FROM account a
		WHERE a.login = p_organization AND a.kind = :ACCOUNT_ORGANIZATION AND a.deleted_at IS NULL FOR SHARE;
		IF NOT FOUND THEN
			RETURN :MIRROR_NO_ORGANIZATION;
		END IF;
	END IF;
	PERFORM FROM registry_mode WHERE one FOR UPDATE;	-- serializes the checks below
	IF EXISTS (SELECT FROM mirror m WHERE m.server_name = p_server_name AND m.host <> p_host) THEN
		RETURN :MIRROR_SERVER_NAME_TAKEN;
	ELSIF mirror_name_conflicts(p_host, organization_id) THEN
		RETURN :MIRROR_HOST_IS_ORGANIZATION;
	ELSIF mirror_name_conflicts(p_server_name, organization_id) THEN
		RETURN :MIRROR_SERVER_NAME_IS_ORGANIZATION;
	ELSIF (SELECT count(*) FROM mirror m WHERE m.host <> p_host) >= p_max THEN
		RETURN :MIRROR_TOO_MANY;
	END IF;
	INSERT INTO mirror (host, account_id, server_name) VALUES (p_host, organization_id, p_server_name)
	ON CONFLICT (host) DO UPDATE SET account_id = excluded.account_id, server_name = excluded.server_name;
	PERFORM mirrors_changed();
	PERFORM record(p_who, 'mirror.set', NULL, NULL,
		jsonb_build_object('host', p_host, 'organization', p_organization, 'server_name', p_server_name));
	RETURN :MIRROR_STORED;
END $$;

-- Returns false if there is no such mirror.
CREATE OR REPLACE FUNCTION mirror_delete(p_who actor, p_host text) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	PERFORM FROM registry_mode WHERE one FOR UPDATE;
	DELETE FROM mirror m WHERE m.host = p_host;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	PERFORM mirrors_changed();
	PERFORM record(p_who, 'mirror.delete', NULL, NULL, jsonb_build_object('host', p_host));
	RETURN true;
END $$;
