-- LDAP directories: their settings, and the steps of the sync that metadb/keeper/jobs/directory_sync.c runs.

-- The values of the settings that a site admin leaves out or sets to null.
CREATE OR REPLACE FUNCTION directory_defaults(p_kind text) RETURNS jsonb LANGUAGE sql IMMUTABLE AS $$
	SELECT '{"bind_dn": "", "bind_password": "", "ca_certificate": "", "group_base_dn": "",
		"link_by_username": false, "sync_interval": 600, "renewal_limit": 2592000, "enabled": true}'::jsonb
	|| CASE p_kind WHEN 'active_directory' THEN jsonb_build_object('login_attribute', 'sAMAccountName',
		'user_filter', '(&(objectCategory=person)(objectClass=user))',
		-- Security groups only, as in Windows: users can often join a distribution list themselves.
		'group_filter', '(&(objectClass=group)(groupType:1.2.840.113556.1.4.803:=2147483648))')
	ELSE jsonb_build_object('login_attribute', 'uid',
		'user_filter', '(|(objectClass=person)(objectClass=posixAccount))',
		'group_filter', '(|(objectClass=groupOfNames)(objectClass=groupOfUniqueNames)(objectClass=posixGroup))')
	END
$$;

-- Creates a directory (p_id NULL), or changes the settings in p_fields. Returns an enum directory_stored.
CREATE OR REPLACE FUNCTION directory_store(who actor, p_id bigint, p_fields jsonb, OUT status smallint, OUT id bigint)
LANGUAGE plpgsql AS $$
DECLARE
	old jsonb;
	new jsonb;
	d directory;
BEGIN
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_SITE, :LOCK_DIRECTORIES);
	SELECT to_jsonb(x) || jsonb_build_object('url', i.url, 'enabled', i.enabled, 'renewal_limit', l.renewal_limit)
	INTO old FROM issuer i JOIN directory x ON x.issuer_id = i.id LEFT JOIN directory_limit l ON l.issuer_id = i.id
	WHERE i.id = p_id FOR NO KEY UPDATE OF i;
	new := directory_defaults(coalesce(old, p_fields) ->> 'kind')
		|| jsonb_strip_nulls(coalesce(old, '{}') || p_fields);
	d := jsonb_populate_record(d, new);
	status := CASE WHEN old IS NULL AND p_id IS NOT NULL THEN :DIRECTORY_MISSING
		WHEN old IS NULL AND (SELECT count(*) FROM directory) >= 8 THEN :DIRECTORY_TOO_MANY
		WHEN EXISTS (SELECT FROM issuer i WHERE i.url = new ->> 'url' AND i.id IS DISTINCT FROM p_id)
			THEN :DIRECTORY_URL_TAKEN
		WHEN (d.bind_dn = '') <> (d.bind_password = '') THEN :DIRECTORY_LOGIN_INCOMPLETE
		WHEN d.bind_password <> '' AND NOT p_fields ? 'bind_password'
			AND (old -> 'url', old -> 'ca_certificate') <> (new -> 'url', new -> 'ca_certificate')
			THEN :DIRECTORY_PASSWORD_NEEDED
		ELSE :DIRECTORY_STORED END;
	IF status <> :DIRECTORY_STORED THEN
		RETURN;
	ELSIF p_id IS NULL THEN
		INSERT INTO issuer AS i (url, audience, algorithms, enabled)
		VALUES (new ->> 'url', 'directory', 7, (new -> 'enabled')::boolean) RETURNING i.id INTO id;
		INSERT INTO directory VALUES (id, d.kind, d.bind_dn, d.bind_password, d.ca_certificate, d.base_dn,
			d.user_filter, d.login_attribute, d.group_base_dn, d.group_filter, d.link_by_username,
			d.sync_interval);
	ELSE
		id := p_id;
		UPDATE issuer i SET url = new ->> 'url', enabled = (new -> 'enabled')::boolean, version = version + 1,
			updated_at = now() WHERE i.id = p_id;
		-- The password may have been re-encrypted since it was read.
		UPDATE directory SET bind_dn = d.bind_dn, ca_certificate = d.ca_certificate, base_dn = d.base_dn,
			bind_password = CASE WHEN p_fields ? 'bind_password' THEN d.bind_password
				ELSE bind_password END,
			user_filter = d.user_filter, login_attribute = d.login_attribute,
			group_base_dn = d.group_base_dn, group_filter = d.group_filter,
			link_by_username = d.link_by_username, sync_interval = d.sync_interval,
			sync_run = sync_run + 1, sync_due_at = now(), sync_keeper = NULL, sync_pending = true,
			confirmed_removals = NULL
		WHERE issuer_id = p_id;
		PERFORM issuer_sessions_end(p_id) WHERE NOT (new -> 'enabled')::boolean;
	END IF;
	INSERT INTO directory_limit VALUES (id, (new -> 'renewal_limit')::integer)
	ON CONFLICT (issuer_id) DO UPDATE SET renewal_limit = excluded.renewal_limit;
	PERFORM record(who, CASE WHEN p_id IS NULL THEN 'directory.create' ELSE 'directory.update' END, NULL, NULL,
		p_fields - '{bind_password,ca_certificate}'::text[] || jsonb_build_object('issuer', id, 'url',
		new -> 'url', 'secret', p_fields ? 'bind_password', 'ca', p_fields ? 'ca_certificate'));
END $$;

-- What a sign-in would do for a user of the directory, and the roles that the user's groups give. p_login is the
-- username of a new account, or NULL if there can be none.
CREATE OR REPLACE FUNCTION directory_preview(p_id bigint, p_subject text, p_login text, p_groups jsonb,
	OUT account text, OUT sign_in text, OUT roles json) LANGUAGE plpgsql AS $$
DECLARE
	m record := identity_meant(p_id, p_login, NULL);
BEGIN
	SELECT a.login, CASE WHEN a.suspended_at IS NULL OR (SELECT bool_and(n.issuer_id = p_id AND n.id <= i.id)
		FROM directory_refusals(a.id) n) THEN 'existing_account' ELSE 'suspended' END
	INTO account, sign_in FROM account_identity i JOIN account a ON a.id = i.account_id
	WHERE i.issuer_id = p_id AND i.subject = p_subject;
	IF NOT FOUND THEN
		account := p_login;
		sign_in := CASE WHEN p_login IS NULL THEN 'username_invalid'
			WHEN m.status = 0 AND NOT identity_may_be_namesake(m.other, p_id, p_subject)
				THEN 'links_account'
			WHEN login_taken(p_login, NULL) THEN 'username_taken' ELSE 'creates_account' END;
	END IF;
	SELECT coalesce(json_agg(json_build_object('organization', o.login, 'team', t.slug, 'team_name', t.name, 'role',
		CASE WHEN r.team_id = :AUDITORS_TEAM THEN 'auditor' WHEN r.role = 1 THEN 'member'
			WHEN r.team_id <> 0 THEN 'maintainer' ELSE 'admin' END)
		ORDER BY o.login NULLS FIRST, t.slug NULLS FIRST), '[]') INTO roles
	FROM group_roles(p_id, directory_groups(p_groups)) r
	LEFT JOIN account o ON o.id = r.organization_id LEFT JOIN team t ON t.id = r.team_id;
END $$;

-- A JSON list of groups as identity_groups_set() stores it. NULL for JSON's null.
CREATE OR REPLACE FUNCTION directory_groups(p_list jsonb) RETURNS text[] LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE WHEN jsonb_typeof(p_list) = 'array' THEN ARRAY(SELECT n FROM jsonb_array_elements_text(p_list) n
		WHERE octet_length(n) <= 1024 ORDER BY n COLLATE "C") END
$$;

-- Starts a sync at once, and allows it p_removals removals (NULL: the usual limit). False: no such enabled directory.
CREATE OR REPLACE FUNCTION directory_sync_request(who actor, p_id bigint, p_removals integer)
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	UPDATE directory SET sync_run = sync_run + 1, sync_due_at = now(), sync_keeper = NULL, sync_pending = true,
		confirmed_removals = p_removals
	WHERE issuer_id = p_id AND (SELECT i.enabled FROM issuer i WHERE i.id = p_id);
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	PERFORM record(who, 'directory.sync', NULL, NULL, jsonb_build_object('issuer', p_id, 'removals', p_removals));
	RETURN true;
END $$;

CREATE OR REPLACE FUNCTION directories_due() RETURNS SETOF bigint LANGUAGE sql STABLE AS $$
	SELECT d.issuer_id FROM directory d JOIN issuer i ON i.id = d.issuer_id
	WHERE i.enabled AND d.sync_due_at <= now()
$$;

-- Starts the sync of a directory that is due, unless another keeper is running it. It stays due until a sync ends.
CREATE OR REPLACE FUNCTION directory_sync_claim(p_keeper bigint) RETURNS SETOF directory LANGUAGE sql AS $$
	UPDATE directory SET sync_run = sync_run + 1, sync_keeper = p_keeper, sync_started_at = now()
	WHERE issuer_id = (SELECT d.issuer_id FROM directory d
		WHERE d.issuer_id IN (SELECT * FROM directories_due()) AND d.sync_due_at <= now()
		AND (d.sync_keeper = p_keeper OR NOT EXISTS (SELECT FROM keeper k WHERE k.incarnation = d.sync_keeper))
		ORDER BY d.sync_due_at LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED)
	RETURNING *
$$;

-- When a sync started, or NULL if it was superseded. The lock keeps the directory's settings as they are.
CREATE OR REPLACE FUNCTION directory_sync_started(p_id bigint, p_run bigint) RETURNS timestamptz LANGUAGE plpgsql AS $$
BEGIN
	PERFORM FROM issuer WHERE id = p_id FOR SHARE;
	RETURN (SELECT sync_started_at FROM directory WHERE issuer_id = p_id AND sync_run = p_run);
END $$;

-- Whether a newer entry of the same directory was linked to the account, or used, since this one was last used.
CREATE OR REPLACE FUNCTION directory_entry_replaced(i account_identity) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT EXISTS (SELECT FROM account_identity n
		WHERE n.account_id = i.account_id AND n.issuer_id = i.issuer_id AND n.id > i.id
		AND greatest(n.created_at, n.last_used_at) >= greatest(i.created_at, i.last_used_at))
$$;

-- The groups in an element of directory_sync_plan(). A leaver's entry gives none to the entry that replaced it.
CREATE OR REPLACE FUNCTION directory_entry_groups(i account_identity, p_item jsonb)
RETURNS text[] LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN p_item ->> 'status' IN ('disabled', 'expired') AND directory_entry_replaced(i) THEN '{}'
		ELSE directory_groups(p_item -> 'groups') END
$$;

-- The identities because of which the sync keeps an account suspended.
CREATE OR REPLACE FUNCTION directory_refusals(p_account bigint) RETURNS SETOF account_identity
LANGUAGE sql STABLE AS $$
	SELECT n.* FROM account_identity n JOIN directory_suspension s ON s.identity_id = n.id
	WHERE n.account_id = p_account
$$;

-- Whether the directory's status of an identity calls for suspending its account (true), for withdrawing this
-- identity's own suspension (false), or neither. A site admin's suspension is left as it is.
CREATE OR REPLACE FUNCTION directory_suspends(i account_identity, a account, p_status text)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	IF p_status = 'unknown' OR (p_status = 'active' AND a.suspended_at IS NULL) THEN
		RETURN NULL;
	ELSIF EXISTS (SELECT FROM directory_suspension WHERE identity_id = i.id) THEN
		RETURN CASE WHEN p_status = 'active' THEN false END;
	END IF;
	RETURN nullif(p_status <> 'active' AND NOT directory_entry_replaced(i)
		AND (a.suspended_at IS NULL OR EXISTS (SELECT FROM directory_refusals(a.id))), false);
END $$;

-- Withdraws the suspensions of these identities, and resumes their account unless another identity has one.
CREATE OR REPLACE FUNCTION directory_resume(p_account bigint, p_identities bigint[])
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM logins_lock();
	PERFORM FROM account WHERE id = p_account FOR NO KEY UPDATE;
	DELETE FROM directory_suspension WHERE identity_id = ANY (p_identities);
	PERFORM suspension_store(NULL, p_account, false, 'active in the directory')
	WHERE FOUND AND NOT EXISTS (SELECT FROM directory_refusals(p_account));
END $$;

-- An entry's owner has given the correct password. This ends the suspensions of the entry and of its predecessors.
CREATE OR REPLACE FUNCTION directory_authenticated(p_id bigint, p_subject text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM directory_resume(i.account_id, array_agg(n.id))
	FROM account_identity i, directory_refusals(i.account_id) n
	WHERE i.issuer_id = p_id AND i.subject = p_subject AND n.issuer_id = p_id AND n.id <= i.id
	GROUP BY i.account_id;
END $$;

-- Whether a login is, or was, that of an account which the sync has suspended because of another entry.
CREATE OR REPLACE FUNCTION directory_login_reused(p_id bigint, p_subject text, p_login text)
RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT EXISTS (SELECT FROM (SELECT id FROM account WHERE login = p_login AND deleted_at IS NULL
			UNION ALL SELECT account_id FROM account_alias WHERE login = p_login) a,
		directory_refusals(a.id) n WHERE n.issuer_id = p_id)
	AND NOT EXISTS (SELECT FROM account_identity WHERE issuer_id = p_id AND subject = p_subject)
$$;

-- Compares identities with what the directory says of them, [{id, status, groups}], and records those that are active
-- as verified. It skips an identity that was linked or used after the sync started, because the sync's data is older.
-- Returns the number of users who are active, the number of those with mapped roles, and the elements that need
-- directory_sync_apply(), each with `login`, `suspends`, `loses` (a mapped role) and `stays` (active).
CREATE OR REPLACE FUNCTION directory_sync_plan(p_id bigint, p_run bigint, p_rows jsonb)
RETURNS TABLE (active bigint, mapped bigint, changes json) LANGUAGE plpgsql SET jit = off AS $$
DECLARE
	started timestamptz := directory_sync_started(p_id, p_run);
BEGIN
	IF started IS NULL THEN
		RETURN;
	END IF;
	PERFORM identity_verified(i.id) FROM (SELECT i.id FROM account_identity i
		WHERE i.id = ANY (ARRAY(SELECT r.id FROM jsonb_to_recordset(p_rows) r (id bigint, status text)
			WHERE r.status = 'active')) FOR NO KEY UPDATE SKIP LOCKED) i;
	RETURN QUERY SELECT count(*) FILTER (WHERE s.active), count(*) FILTER (WHERE s.active AND c.mapped),
		coalesce(json_agg(r.item || jsonb_build_object('login', s.login, 'suspends', s.suspends IS TRUE,
			'loses', c.loses IS TRUE, 'stays', s.active AND s.suspends IS NOT TRUE))
			FILTER (WHERE s.suspends IS NOT NULL OR c.differs OR s.names IS NULL
				OR s.names IS DISTINCT FROM s.groups OR s.unknown
				OR r.item ->> 'status' = 'unknown' OR r.item ? 'expiring'), '[]')
	FROM jsonb_array_elements(p_rows) r (item)
	CROSS JOIN LATERAL (SELECT i.id, i.account_id, i.groups, i.groups_unknown_since IS NOT NULL AS unknown, a.login,
			a.suspended_at IS NULL AS active, directory_suspends(i, a, r.item ->> 'status') AS suspends,
			directory_entry_groups(i, r.item) AS names
		FROM account_identity i JOIN account a ON a.id = i.account_id
		WHERE i.id = (r.item -> 'id')::bigint
		AND greatest(i.created_at, i.last_used_at) NOT BETWEEN started AND clock_timestamp() OFFSET 0) s
	CROSS JOIN LATERAL (SELECT bool_or(x.old_role > x.direct_role) AS mapped,
			bool_or(x.new_role < x.old_role AND NOT x.retained) AS loses,
			bool_or(x.new_role <> x.old_role) AS differs
		FROM group_changes(s.account_id, s.id, coalesce(s.names, s.groups)) x) c;
END $$;

-- Applies one change of directory_sync_plan(). Without p_removals, the user loses no role, and is not suspended for a
-- missing entry. Returns a warning, '' if there is none, or no row if the sync was superseded.
CREATE OR REPLACE FUNCTION directory_sync_apply(p_id bigint, p_run bigint, p_change jsonb, p_removals boolean)
RETURNS SETOF text LANGUAGE plpgsql AS $$
DECLARE
	started timestamptz := directory_sync_started(p_id, p_run);
	status text := p_change ->> 'status';
	names text[];
	who actor;
	i account_identity;
	a account;
	suspends boolean;
BEGIN
	IF started IS NULL THEN
		RETURN;
	END IF;
	SELECT * INTO i FROM account_identity x WHERE x.id = (p_change -> 'id')::bigint
	AND greatest(x.created_at, x.last_used_at) NOT BETWEEN started AND clock_timestamp() FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		RETURN NEXT '';
		RETURN;
	END IF;
	PERFORM logins_lock();
	names := directory_entry_groups(i, p_change);
	PERFORM identity_groups_set(i.id, CASE WHEN p_removals OR names IS NULL THEN names ELSE names || i.groups END);
	SELECT * INTO a FROM account WHERE id = i.account_id FOR NO KEY UPDATE;
	suspends := directory_suspends(i, a, status);
	IF suspends AND a.site_admin AND NOT EXISTS (SELECT FROM account x
			WHERE x.site_admin AND x.id <> a.id AND x.suspended_at IS NULL AND x.deleted_at IS NULL) THEN
		RETURN NEXT format('%s is %s in the directory, but is the last site administrator', a.login, status);
		RETURN;
	ELSIF NOT suspends THEN
		PERFORM directory_resume(a.id, ARRAY[i.id]);
	ELSIF suspends AND (p_removals OR status <> 'removed') THEN
		PERFORM suspension_store(who, a.id, true, status || ' in the directory') WHERE a.suspended_at IS NULL;
		INSERT INTO directory_suspension VALUES (i.id);
	END IF;
	RETURN NEXT CASE status WHEN 'unknown' THEN format('bind_dn cannot read the userAccountControl of %s', a.login)
		ELSE '' END;
END $$;

-- Ends a sync with either an error or a result.
CREATE OR REPLACE FUNCTION directory_sync_finish(p_id bigint, p_run bigint, p_error text, p_result jsonb)
RETURNS void LANGUAGE sql AS $$
	UPDATE directory SET sync_error = p_error, sync_keeper = NULL, sync_pending = false, confirmed_removals = NULL,
		sync_result = coalesce(p_result, sync_result),
		synced_at = CASE WHEN p_error IS NULL THEN now() ELSE synced_at END,
		sync_due_at = now()
			+ make_interval(secs => least(sync_interval, CASE WHEN p_error IS NOT NULL THEN 120 END))
	WHERE issuer_id = p_id AND sync_run = p_run
$$;

-- The warnings of the last complete sync, each with its problem code.
CREATE OR REPLACE FUNCTION directory_warnings(d directory) RETURNS TABLE (code text, warning text)
LANGUAGE sql STABLE AS $$
	SELECT 'directory_sync_incomplete', jsonb_array_elements_text(d.sync_result -> 'warnings')
	UNION ALL
	SELECT 'directory_users_expiring', format('shadowExpire has passed for %s of the users; the sync suspends them '
		'on %s', d.sync_result -> 'expiring', to_char(l.shadow_grace_until AT TIME ZONE 'UTC', 'YYYY-MM-DD'))
	FROM directory_limit l WHERE l.issuer_id = d.issuer_id AND (d.sync_result -> 'expiring')::integer > 0
	UNION ALL
	SELECT 'directory_group_missing', format('%s is mapped in %s, but is not a group that matches group_filter',
		m.group_name, string_agg(DISTINCT coalesce(o.login, 'the admin groups'), ', '))
	FROM jsonb_array_elements_text(d.sync_result -> 'missing_groups') g (name)
	JOIN group_mapping m ON m.issuer_id = d.issuer_id AND m.group_name = g.name
	LEFT JOIN account o ON o.id = m.organization_id GROUP BY m.group_name
$$;

CREATE OR REPLACE FUNCTION problems_of_directories() RETURNS TABLE (code text, detail text)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY SELECT p.code, format('the directory %s (%s): %s', i.id, i.url, p.text)
	FROM directory d JOIN issuer i ON i.id = d.issuer_id CROSS JOIN LATERAL (
		SELECT 'directory_sync_failing', 'the last sync failed: ' || d.sync_error
		WHERE d.sync_error IS NOT NULL
		UNION ALL
		SELECT 'directory_removals_held', (d.sync_result ->> 'held') || ' removals need confirmation'
		WHERE (d.sync_result -> 'held')::integer > 0
		UNION ALL
		SELECT * FROM directory_warnings(d)
	) p (code, text) WHERE i.enabled;
END $$;
