-- Finds the access that was removed after a dump, so that a restore does not give it back. backup.sh loads the dump's
-- rows into the tables dumped_NAME, calls carry_find(), and rolls all of this back. finish-restore.sql then runs the
-- resulting statements in the transaction that replaces the data.
--
-- These functions are not in the schema, because the replaced database and the dump can each be of an older release.
-- They compare rows, and do not replay the audit log, which may have been trimmed.
SET LOCAL enable_seqscan = on;
SET LOCAL check_function_bodies = off;

-- statement is NULL for access that does return.
CREATE UNLOGGED TABLE carry_change (id serial, change text, statement text);

-- The accounts, packages, teams, repositories, issuers and tokens of both databases. An earlier restore lets IDs be
-- reused, so the creation time must match too. intact: it has not been deleted or transferred since the dump.
CREATE UNLOGGED TABLE carry_object (kind text, id bigint, name text, intact boolean, PRIMARY KEY (kind, id));

-- If the replaced database was itself restored: the times of its audit events.
CREATE UNLOGGED TABLE carry_event (at timestamptz PRIMARY KEY);
CREATE UNLOGGED TABLE carry_history (logged_from timestamptz, restored_at timestamptz);

-- Creates the table for the dump's rows. p_columns are those of its COPY statement.
CREATE PROCEDURE carry_table(p_table text, p_columns text) LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE format('CREATE UNLOGGED TABLE IF NOT EXISTS %I (%s)', 'dumped_' || p_table,
		(SELECT string_agg(format('%I %s', attname, format_type(atttypid, NULL)), ', ') FROM pg_attribute
		WHERE attrelid = to_regclass(p_table) AND attnum > 0 AND NOT attisdropped));
	EXECUTE format('ALTER TABLE %I ADD IF NOT EXISTS %s text', 'dumped_' || p_table,
		replace(p_columns, ',', ' text, ADD IF NOT EXISTS'));
END $$;

-- Whether the replaced database ever had a row of the dump. It did not if an earlier restore went back further.
CREATE FUNCTION carry_knew(p_created_at timestamptz) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT NOT EXISTS (SELECT FROM carry_history WHERE p_created_at BETWEEN logged_from AND restored_at)
		OR EXISTS (SELECT FROM carry_event WHERE at = p_created_at)
$$;

-- Adds the changes and statements that a query returns. A damaged table spoils only its own query.
CREATE PROCEDURE carry_add(p_what text, p_query text) LANGUAGE plpgsql AS $$
BEGIN
	EXECUTE format('INSERT INTO carry_change (change, statement) SELECT * FROM (%s) q ORDER BY 1', p_query);
EXCEPTION WHEN OTHERS THEN
	INSERT INTO carry_change (change) VALUES (format('%s cannot be read: %s', p_what, SQLERRM));
END $$;

CREATE PROCEDURE carry_match() LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO carry_object
	SELECT 'account', id, d.login, l.deleted_at IS NULL
	FROM dumped_account d JOIN account l USING (id, created_at) WHERE d.deleted_at IS NULL;
	INSERT INTO carry_object
	SELECT 'package', d.id, a.login || '/' || d.name, l.deleted_at IS NULL AND l.namespace_id = d.namespace_id
	FROM dumped_package d JOIN package l USING (id, created_at) JOIN dumped_account a ON a.id = d.namespace_id
	UNION ALL
	SELECT 'repository', d.id, 'the repository ' || a.login || '/' || d.name,
		l.deleted_at IS NULL AND l.owner_id = d.owner_id
	FROM dumped_repository d JOIN repository l USING (id, created_at) JOIN dumped_account a ON a.id = d.owner_id
	UNION ALL
	SELECT 'team', d.id, 'the team ' || a.name || '/' || d.slug, a.intact
	FROM dumped_team d JOIN team l USING (id, created_at)
	JOIN carry_object a ON (a.kind, a.id) = ('account', d.organization_id)
	UNION ALL
	SELECT 'issuer', id, d.url, true FROM dumped_issuer d JOIN issuer l USING (id, created_at);
	ANALYZE carry_object;
END $$;

CREATE PROCEDURE carry_read_history() LANGUAGE plpgsql AS $$
BEGIN
	INSERT INTO carry_history SELECT (SELECT at FROM audit ORDER BY id LIMIT 1), CASE WHEN NOT adopted() THEN now()
		ELSE (SELECT max(at) FROM audit WHERE action = 'cluster.adopt' AND detail @> '{"automatic": false}')
		END;
	INSERT INTO carry_event SELECT DISTINCT at FROM audit WHERE at <= (SELECT restored_at FROM carry_history);
	INSERT INTO carry_change (change) SELECT 'the replaced database was restored from an older backup, so it lacks '
		'any removal of access that was granted after that backup'
	WHERE EXISTS (SELECT FROM (SELECT created_at FROM dumped_token UNION SELECT created_at FROM dumped_package_grant
		UNION SELECT since FROM dumped_membership) d WHERE NOT carry_knew(d.created_at));
END $$;

CREATE PROCEDURE carry_credentials() LANGUAGE plpgsql AS $$
BEGIN
	-- The rows of revoked tokens are deleted after a while. Deleting an account revokes its tokens at that time.
	CALL carry_add('tokens', $q$
		SELECT CASE WHEN d.kind = 5 THEN format('a session of %s has ended', a.name)
			ELSE format('the token %s of %s is revoked', d.id, a.name) END,
			format('UPDATE token SET revoked_at = %L WHERE id = %s', coalesce(l.revoked_at, now()), d.id)
		FROM dumped_token d JOIN carry_object a ON (a.kind, a.id) = ('account', d.account_id)
		LEFT JOIN token l USING (hash) WHERE d.revoked_at IS NULL AND (d.expires_at < now()) IS NOT TRUE
		AND CASE WHEN l.id IS NULL THEN a.intact AND carry_knew(d.created_at) ELSE l.revoked_at
			< coalesce((SELECT deleted_at FROM account WHERE id = l.account_id), 'infinity') END
		UNION ALL
		SELECT format('the token %s of %s expires at %s', d.id, a.name, l.expires_at::timestamptz(0)),
			format('UPDATE token SET expires_at = %L WHERE id = %s', l.expires_at, d.id)
		FROM dumped_token d JOIN carry_object a ON (a.kind, a.id) = ('account', d.account_id)
		JOIN token l USING (hash) WHERE d.kind IN (1, 2) AND l.issuer_id IS NULL AND l.revoked_at IS NULL
		AND l.expires_at < coalesce(d.expires_at, 'infinity')$q$);
	CALL carry_add('passwords', $q$
		SELECT format('the password of %s is %s', a.name,
				CASE WHEN l IS NULL THEN 'removed' ELSE 'changed' END),
			CASE WHEN l IS NULL THEN 'DELETE FROM account_password' ELSE format(
				'UPDATE account_password SET secret = %L, changed_at = %L', l.secret, l.changed_at)
			END || ' WHERE account_id = ' || a.id
		FROM dumped_account_password d JOIN carry_object a ON (a.kind, a.id) = ('account', d.account_id)
		LEFT JOIN account_password l USING (account_id)
		WHERE coalesce(l.changed_at > d.changed_at, carry_knew(d.changed_at))
		UNION ALL
		SELECT format('the password link of %s has ended', a.name),
			'DELETE FROM password_setup WHERE account_id = ' || a.id
		FROM dumped_password_setup d JOIN carry_object a ON (a.kind, a.id) = ('account', d.account_id)
		WHERE a.intact AND d.ends_at > now()
		AND NOT EXISTS (SELECT FROM password_setup WHERE hash = d.hash)$q$);
	-- These rows have no time, so after an earlier restore only the audit log can tell which one is newer.
	CALL carry_add('second factors', $q$
		SELECT change, 'DELETE FROM two_factor WHERE account_id = ' || a.id || CASE WHEN l IS NULL THEN ''
			ELSE format('; INSERT INTO two_factor VALUES (%s, %L, %L, %L)', a.id, l.secret, l.used_steps,
				l.recovery_hashes) END
		FROM dumped_two_factor d FULL JOIN two_factor l USING (account_id)
		JOIN carry_object a ON (a.kind, a.id) = ('account', account_id),
		format('the second factor of %s is changed', a.name) change,
		(SELECT max(created_at) FROM dumped_token) dump (at)
		WHERE a.intact AND d.recovery_hashes IS DISTINCT FROM l.recovery_hashes
		AND (NOT EXISTS (SELECT FROM carry_history WHERE restored_at > dump.at)
			OR EXISTS (SELECT FROM audit e WHERE e.at > dump.at AND e.action <> 'manifest.push'
				AND (e.namespace_id = a.id AND e.action LIKE 'user.two_factor%'
					OR e.detail ->> 'change' = change)))$q$);
	-- Stored groups would give back the roles that are mapped to them.
	CALL carry_add('identities', $q$
		SELECT format('the identity of %s at %s %s', a.name, i.name,
				CASE WHEN l.id IS NULL THEN 'is unlinked' ELSE 'has lost groups' END),
			CASE WHEN l.id IS NULL THEN 'DELETE FROM account_identity' ELSE format(
				'UPDATE account_identity SET groups = %L', ARRAY(SELECT g FROM unnest(l.groups) g
					WHERE g = ANY (d.groups COLLATE "C"))) END || ' WHERE id = ' || d.id
		FROM dumped_account_identity d JOIN carry_object a ON (a.kind, a.id) = ('account', d.account_id)
		JOIN carry_object i ON (i.kind, i.id) = ('issuer', d.issuer_id)
		LEFT JOIN account_identity l USING (issuer_id, subject, account_id) WHERE a.intact
		AND CASE WHEN l.id IS NULL THEN carry_knew(d.created_at) ELSE NOT l.groups @> d.groups END$q$);
	CALL carry_add('invitations', $q$
		SELECT format('an invitation to %s has ended', a.name), 'DELETE FROM invitation WHERE id = ' || d.id
		FROM dumped_invitation d JOIN carry_object a ON (a.kind, a.id) = ('account', d.organization_id)
		WHERE a.intact AND d.expires_at > now() AND carry_knew(d.created_at)
		AND NOT EXISTS (SELECT FROM invitation WHERE hash = d.hash)$q$);
	CALL carry_add('scanners', $q$
		SELECT format('the token of the scanner %s is revoked', d.name),
			CASE WHEN l.id IS NULL THEN format('SELECT scanner_delete(NULL, %s)', d.id)
			ELSE format('UPDATE scanner SET token_hash = %L WHERE id = %s', l.token_hash, d.id) END
		FROM dumped_scanner d LEFT JOIN scanner l USING (name)
		WHERE coalesce(l.token_hash <> d.token_hash, carry_knew(d.created_at))$q$);
	-- The daemons must be able to enroll the keys that they got after the dump.
	CALL carry_add('cluster keys', $q$
		SELECT format('a cluster key of %s is revoked', l.name),
			format('INSERT INTO peer_key (public, kind, name) VALUES (%1$L, 0, %2$L) '
				'ON CONFLICT DO NOTHING; SELECT key_revoke(%1$L)', l.public, l.name)
		FROM peer_key l WHERE l.kind = 0
		AND NOT EXISTS (SELECT FROM dumped_peer_key d WHERE d.public = l.public AND d.kind = 0)
		UNION ALL
		SELECT 'the enrollment of storage daemons is closed', format('SELECT enrollment_set(false); '
			'SELECT daemon_key_allow(k) FROM unnest(%L::bytea[]) k', ARRAY(SELECT key FROM node
				WHERE key IS NOT NULL AND key_since < 'infinity' AND retired_at IS NULL))
		FROM cluster l, dumped_cluster d WHERE NOT l.enrollment_open AND d.enrollment_open IS NOT FALSE$q$);
END $$;

-- The oldest site administrator is spared if no other one would remain active.
CREATE PROCEDURE carry_accounts() LANGUAGE plpgsql AS $$
BEGIN
	CALL carry_add('accounts', $q$
		WITH a AS (SELECT d.*, o.intact, d.suspended_at IS NULL AND l.suspended_at IS NOT NULL AS suspended,
				o.intact AND d.site_admin > l.site_admin AS demoted,
				o.intact AND d.auditor > l.auditor AS no_auditor, l.base_role AS new_base_role
			FROM dumped_account d LEFT JOIN carry_object o ON (o.kind, o.id) = ('account', d.id)
			LEFT JOIN account l ON l.id = o.id WHERE d.deleted_at IS NULL),
		spared AS (SELECT min(id) AS id FROM a WHERE site_admin AND suspended_at IS NULL
			HAVING bool_and(suspended OR demoted IS TRUE))
		SELECT login || c.change, 'UPDATE account SET ' || c.assignment || ' WHERE id = ' || id
		FROM a, LATERAL (SELECT EXISTS (SELECT FROM spared s WHERE s.id = a.id) AS is_spared) s, LATERAL (VALUES
			(is_spared, ' is an active site administrator again, because no other would remain', NULL),
			(NOT intact, ' was deleted, and returns with its access', NULL),
			(suspended AND NOT is_spared, ' is suspended', 'suspended_at = now()'),
			(demoted AND NOT is_spared, ' is not a site administrator', 'site_admin = false'),
			(no_auditor, ' is not an auditor', 'auditor = false'),
			(new_base_role < base_role, ' has a lower base role', 'base_role = ' || new_base_role)
		) c (applies, change, assignment) WHERE c.applies$q$);
	CALL carry_add('ended sign-ins', $q$
		SELECT format('%s is blocked until the next sign-in', a.name),
			format('SELECT account_block_add(%s, %L)', a.id, l.reason)
		FROM account_block l JOIN carry_object a ON (a.kind, a.id) = ('account', l.account_id)
		WHERE l.starts_at <= now() AND NOT EXISTS (SELECT FROM dumped_account_block d
			WHERE d.account_id = a.id AND d.starts_at <= now())$q$);
	-- Up to release 0.7.0, every ended sign-in also ends what its user has delegated.
	CALL carry_add('sign-ins of identities', $q$
		SELECT format('a sign-in of %s has ended', a.name),
			format('UPDATE account_identity SET ended_at = %L, ends_delegations = %L WHERE id = %s',
				l.ended_at, coalesce(to_jsonb(l) ->> 'ends_delegations', 'true'), d.id)
		FROM dumped_account_identity d JOIN account_identity l USING (issuer_id, subject, account_id)
		JOIN carry_object a ON (a.kind, a.id) = ('account', d.account_id)
		WHERE d.ended_at IS NULL AND l.ended_at > coalesce(d.last_used_at, d.created_at)$q$);
END $$;

CREATE PROCEDURE carry_roles() LANGUAGE plpgsql AS $$
DECLARE
	r record;
BEGIN
	-- The oldest account among an organization's owners is spared if it would have none.
	CALL carry_add('memberships', $q$
		WITH m AS (SELECT d.organization_id, d.account_id, d.role, o.name AS organization, a.name,
				CASE WHEN o.intact AND a.intact AND (l.role IS NOT NULL OR carry_knew(d.since))
				THEN coalesce(l.role, 0) ELSE d.role END AS new_role
			FROM dumped_membership d LEFT JOIN membership l USING (organization_id, account_id)
			LEFT JOIN carry_object o ON (o.kind, o.id) = ('account', d.organization_id)
			LEFT JOIN carry_object a ON (a.kind, a.id) = ('account', d.account_id)),
		spared AS (SELECT organization_id, min(account_id) AS account_id, true AS is_spared FROM m
			WHERE role = 2 GROUP BY 1 HAVING max(new_role) < 2)
		SELECT format(CASE WHEN is_spared THEN '%s is an owner of %s again, because no other would remain'
			WHEN new_role = 0 THEN '%s is not a member of %s' ELSE '%s is not an owner of %s' END,
				name, organization),
			CASE WHEN is_spared THEN NULL WHEN new_role = 0 THEN 'DELETE FROM membership'
			ELSE 'UPDATE membership SET role = 1' END
			|| format(' WHERE (organization_id, account_id) = (%s, %s)', organization_id, account_id)
		FROM m LEFT JOIN spared USING (organization_id, account_id) WHERE new_role < role$q$);
	FOR r IN SELECT * FROM (VALUES
		('team_member', 'account', 'team', 'since', 'role', 'role in'),
		('package_grant', 'account', 'package', 'created_at', 'role', 'role on'),
		('package_team', 'team', 'package', 'created_at', 'role', 'role on'),
		('package_actions', 'repository', 'package', 'created_at', 'role', 'Actions access to'),
		('package_codespace', 'repository', 'package', 'created_at', NULL, 'Codespaces access to'),
		('repository_grant', 'account', 'repository', 'created_at', 'role', 'role on'),
		('repository_team', 'team', 'repository', 'created_at', 'role', 'role on')
	) t (name, holder, target, created, role, noun) LOOP
		CALL carry_add(r.name, format($q$
			SELECT concat_ws(' ', h.name, CASE WHEN l IS NULL THEN 'has no' ELSE 'has a lower' END,
					%6$L, t.name),
				CASE WHEN l IS NULL THEN 'DELETE FROM %1$s' ELSE 'UPDATE %1$s SET role = ' || l.%5$s END
				|| ' WHERE %2$s_id = ' || h.id || ' AND %3$s_id = ' || t.id
			FROM dumped_%1$s d LEFT JOIN %1$s l USING (%2$s_id, %3$s_id)
			JOIN carry_object h ON (h.kind, h.id) = (%2$L, d.%2$s_id) AND h.intact
			JOIN carry_object t ON (t.kind, t.id) = (%3$L, d.%3$s_id) AND t.intact
			WHERE CASE WHEN l IS NULL THEN carry_knew(d.%4$s) ELSE l.%5$s < d.%5$s END$q$,
			r.name, r.holder, r.target, r.created, coalesce(r.role, 'package_id'), r.noun));
	END LOOP;
	CALL carry_add('roles on patterns', $q$
		SELECT format('%s has %s role on %s/%s', h.name, CASE WHEN l.id IS NULL THEN 'no' ELSE 'a lower' END,
				o.name, d.pattern),
			coalesce('UPDATE package_role SET role = ' || l.role, 'DELETE FROM package_role')
			|| ' WHERE id = ' || d.id
		FROM dumped_package_role d JOIN carry_object o ON (o.kind, o.id) = ('account', d.organization_id)
		JOIN carry_object h ON (h.kind, h.id) IN (('team', d.team_id), ('account', d.robot_id))
		LEFT JOIN package_role l ON (l.organization_id, l.pattern) = (d.organization_id, d.pattern)
			AND (l.team_id = d.team_id OR l.robot_id = d.robot_id)
		WHERE o.intact AND h.intact AND coalesce(l.role < d.role, carry_knew(d.created_at))$q$);
END $$;

CREATE PROCEDURE carry_content() LANGUAGE plpgsql AS $$
DECLARE
	what text;
BEGIN
	-- blocks_add() accepts 10,000 digests at once.
	CALL carry_add('blocks', $q$
		SELECT format('%s blocks %s%s', coalesce(owner, 'the site'), min(digest),
				' and ' || nullif(count(*) - 1, 0) || ' more'),
			format('SELECT blocks_add(ROW(%s, NULL, NULL, NULL), %s, %L, %L, ''[]'', ''{}'')',
				creator, account_id, jsonb_agg(digest), reason)
		FROM (SELECT l.account_id, l.reason, digest_text(l.algorithm, l.digest) AS digest, o.name AS owner,
				coalesce(c.id, 0) AS creator, row_number() OVER (ORDER BY l.id) / 10000 AS batch
			FROM digest_block l LEFT JOIN dumped_digest_block d USING (digest, account_id)
			LEFT JOIN carry_object o ON (o.kind, o.id) = ('account', l.account_id)
			LEFT JOIN carry_object c ON (c.kind, c.id) = ('account', l.created_by)
			WHERE d.id IS NULL AND (l.account_id = 0 OR o.id IS NOT NULL)) b
		GROUP BY account_id, owner, reason, creator, batch$q$);
	FOREACH what IN ARRAY '{package, repository}'::text[] LOOP
		CALL carry_add(what || ' visibility', format($q$
			SELECT o.name || CASE l.visibility WHEN 0 THEN ' is private' ELSE ' is internal' END,
				'UPDATE %1$s SET visibility = ' || l.visibility || ' WHERE id = ' || id
			FROM dumped_%1$s d JOIN %1$s l USING (id) JOIN carry_object o USING (id)
			WHERE o.kind = %1$L AND l.visibility < d.visibility$q$, what));
	END LOOP;
	CALL carry_add('inherited access', $q$
		SELECT format('%s does not inherit access from %s', p.name, r.name),
			'UPDATE package SET inherits = false WHERE id = ' || d.id
		FROM dumped_package d JOIN package l USING (id)
		JOIN carry_object p ON (p.kind, p.id) = ('package', d.id)
		JOIN carry_object r ON (r.kind, r.id) = ('repository', d.repository_id) WHERE p.intact AND r.intact
		AND d.inherits AND NOT (l.inherits AND l.repository_id IS NOT DISTINCT FROM d.repository_id)$q$);
END $$;

-- Returns the rows of carry_change, and a report for the operator. p_carries is false with --no-carry-over.
CREATE FUNCTION carry_find(p_carries boolean, OUT changes jsonb, OUT report text) LANGUAGE plpgsql AS $$
BEGIN
	IF to_regclass('cluster') IS NULL THEN
		RAISE 'it is empty';
	ELSIF NOT EXISTS (SELECT FROM cluster JOIN dumped_cluster USING (uuid)) THEN
		RAISE 'it is not that of the dumped registry';
	END IF;
	CALL carry_match();
	BEGIN
		CALL carry_read_history();
	EXCEPTION WHEN OTHERS THEN
		NULL;	-- every missing row then counts as removed
	END;
	CALL carry_accounts();
	CALL carry_credentials();
	CALL carry_roles();
	CALL carry_content();
	IF to_regclass('restore_pending') IS NOT NULL THEN
		CALL carry_add('an interrupted restore', 'SELECT change, statement FROM restore_pending');
	END IF;
	SELECT jsonb_agg(c ORDER BY id) FILTER (WHERE statement IS NOT NULL), concat_ws(E'\n',
		coalesce(CASE WHEN p_carries
			THEN E'These removals of access are carried over from the replaced database:\n'
			ELSE E'Warning: these removals of access are undone, so the access becomes valid again:\n' END
			|| string_agg('  ' || change, E'\n' ORDER BY id) FILTER (WHERE statement IS NOT NULL),
			'No removal of access was found in the replaced database.'),
		E'Warning: this is not carried over:\n'
			|| string_agg('  ' || change, E'\n' ORDER BY id) FILTER (WHERE statement IS NULL))
	INTO changes, report FROM carry_change c;
EXCEPTION WHEN OTHERS THEN
	report := format('Warning: nothing is carried over from the replaced database (%s). Repeat the blocks, '
		'revocations and other removals of access that were made after the backup.', SQLERRM);
END $$;
