-- The records of `packhouse apply`.

-- Finds the object that a name in a section stands for: by its ID, or else by its name, or else by a name that it has
-- lost after p_since.
CREATE OR REPLACE FUNCTION managed_object_target(p_scope bigint, p_section text, p_id bigint, p_name text,
	p_since timestamptz, OUT id bigint, OUT name text)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF p_section = 'teams' THEN
		SELECT t.id, t.slug INTO id, name FROM team t
		WHERE t.organization_id = p_scope AND (t.id = p_id OR t.slug = p_name) ORDER BY t.id = p_id DESC;
	ELSIF p_section IN ('repositories', 'actions_access', 'codespaces_access') THEN
		SELECT r.id, r.key INTO id, name FROM repository r WHERE r.owner_id = p_scope AND r.deleted_at IS NULL
		AND (r.key = p_name OR r.id = coalesce(p_id, (SELECT l.repository_id FROM repository_alias l
			WHERE l.owner_id = p_scope AND l.key = p_name AND l.created_at > p_since)))
		ORDER BY r.id = p_id DESC;
	ELSIF p_section = 'packages' THEN
		p_name := replace(p_name, ':', '/');
		SELECT p.id, replace(p.name, '/', ':') INTO id, name FROM package p
		WHERE p.namespace_id = p_scope AND p.deleted_at IS NULL
		AND (p.name = p_name OR p.id = coalesce(p_id, (SELECT l.package_id FROM package_alias l
			WHERE l.namespace_id = p_scope AND l.name = p_name AND l.created_at > p_since)))
		ORDER BY p.id = p_id DESC;
	ELSIF p_section IN ('users', 'site_admins', 'auditors', 'suspended_users', 'organizations', 'members',
			'collaborators') THEN
		SELECT a.id, a.login INTO id, name FROM account a WHERE a.deleted_at IS NULL
		AND (a.login = p_name OR a.id = coalesce(p_id, (SELECT l.account_id FROM account_alias l
			WHERE l.login = p_name AND l.created_at > p_since)))
		ORDER BY a.id = p_id DESC;
	END IF;
END $$;

-- The IDs behind a record's name, and the name that its object has now. A name has up to three levels of the form
-- SECTION/NAME. A robot is ORGANIZATION+NAME, a package role starts with its grantee, and a group mapping ends with its
-- team, if it has one.
CREATE OR REPLACE FUNCTION managed_object_resolve(p_scope bigint, p_name text, p_ids bigint[], p_since timestamptz,
	OUT ids bigint[], OUT current_name text)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	parts text[] := string_to_array(p_name, '/');
	section text;
	word text;
	target record;
BEGIN
	FOR level IN 1 .. least(cardinality(parts) / 2, 3) LOOP
		section := parts[2 * level - 1];
		word := split_part(parts[2 * level], ' ', 1);
		IF section = 'group_mappings' THEN
			word := substring(p_name FROM '[^ ]*$');
			target := managed_object_target(p_scope, 'teams', p_ids[level], word, p_since);
			EXIT WHEN NOT EXISTS (SELECT FROM group_mapping g WHERE g.team_id = target.id
				AND substr(p_name, strpos(p_name, ' ') + 1) = g.group_name || ' ' || word);
			ids := ids || target.id;
			current_name := left(array_to_string(parts, '/'), -length(word)) || target.name;
			RETURN;
		END IF;
		target := managed_object_target(p_scope, CASE WHEN section <> 'package_roles' THEN section
			WHEN word LIKE '%+%' THEN 'users' ELSE 'teams' END,
			p_ids[level], split_part(word, '+', 1), p_since);
		EXIT WHEN target.id IS NULL;
		ids := ids || target.id;
		parts[2 * level] := target.name || substr(parts[2 * level], length(split_part(word, '+', 1)) + 1);
		EXIT WHEN section = 'package_roles';
	END LOOP;
	current_name := array_to_string(parts, '/');
END $$;

-- Stores p_changes.objects and deletes p_changes.forget. Returns false if new records would exceed p_max.
CREATE OR REPLACE FUNCTION managed_objects_change(p_who actor, p_scope bigint, p_changes jsonb, p_max integer)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	manager text := p_changes ->> 'configuration';
	forgotten text[] := ARRAY(SELECT jsonb_array_elements_text(p_changes -> 'forget'));
	added integer := (SELECT count(*) FROM jsonb_array_elements(p_changes -> 'objects') e
		WHERE NOT EXISTS (SELECT FROM managed_object m
			WHERE m.scope = p_scope AND m.name = e ->> 'name' AND m.configuration = manager));
	removed integer;
BEGIN
	-- The lock keeps the deletion of the organization from leaving records behind.
	PERFORM FROM account a WHERE a.id = p_scope AND a.deleted_at IS NULL FOR SHARE;
	IF p_scope <> 0 AND NOT FOUND THEN
		RAISE EXCEPTION 'account % no longer exists', p_scope USING ERRCODE = 'PH404';
	ELSIF added > 0 AND added + (SELECT count(*) FROM managed_object m WHERE m.scope = p_scope) > p_max THEN
		RETURN false;
	END IF;
	DELETE FROM managed_object m WHERE m.scope = p_scope AND m.name = ANY (forgotten) AND m.configuration = manager;
	GET DIAGNOSTICS removed = ROW_COUNT;
	INSERT INTO managed_object AS m (scope, name, configuration, state, fingerprint, fields, target_ids, account_id,
		by_site_admin)
	SELECT DISTINCT ON (o.name) p_scope, o.name, manager, coalesce(o.state, ''), o.fingerprint, o.fields,
		(managed_object_resolve(p_scope, o.name, NULL, NULL)).ids, p_who.account_id,
		(SELECT a.site_admin FROM account a WHERE a.id = p_who.account_id)
	FROM ROWS FROM (jsonb_to_recordset(p_changes -> 'objects')
		AS (name text, state text, fingerprint text, fields jsonb))
		WITH ORDINALITY AS o(name, state, fingerprint, fields, place) ORDER BY o.name, o.place DESC
	ON CONFLICT (scope, name, configuration) DO UPDATE
	SET state = excluded.state, fingerprint = excluded.fingerprint, fields = coalesce(excluded.fields, m.fields),
		target_ids = excluded.target_ids, account_id = excluded.account_id,
		by_site_admin = excluded.by_site_admin, updated_at = now();
	-- The other configurations lose the object, or the fields that this one declares.
	UPDATE managed_object m SET fields = m.fields - o.fields
	FROM jsonb_to_recordset(p_changes -> 'objects') AS o(name text, fields text[], take_over text)
	WHERE m.scope = p_scope AND m.name = o.name AND m.configuration <> manager AND o.take_over = 'fields';
	DELETE FROM managed_object m USING jsonb_to_recordset(p_changes -> 'objects') AS o(name text, take_over text)
	WHERE m.scope = p_scope AND m.name = o.name AND m.configuration <> manager AND o.take_over = 'object';
	IF added + removed > 0 THEN
		PERFORM record(p_who, 'configuration.record', nullif(p_scope, 0), NULL,
			jsonb_build_object('configuration', manager, 'added', added, 'removed', removed));
	END IF;
	RETURN true;
END $$;

CREATE OR REPLACE FUNCTION managed_objects_forget() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	DELETE FROM managed_object WHERE scope = NEW.id;
	RETURN NULL;
END $$;
