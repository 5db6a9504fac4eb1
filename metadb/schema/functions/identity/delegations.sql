-- Delegations: objects that an account creates and that act later on its behalf, listed for the responsible owners.
--
-- Each kind is checked where it is used, by token_enabled(), hook_enabled(), remote_enabled(), alias_active(),
-- password_setup_valid() and invitation_valid(). The list only reports what those functions return.

-- Whether an account has a creator_standing(), and is a site admin or an owner of the namespace.
CREATE OR REPLACE FUNCTION creator_manages(p_creator bigint, p_namespace bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN CASE creator_standing(p_creator) WHEN :CREATOR_SITE_ADMIN THEN true
		WHEN :CREATOR_ACTIVE THEN namespace_owned(p_namespace, p_creator)
			AND NOT sso_refused(p_creator, p_namespace)
		ELSE false END;
END $$;

-- An account's role on a package; admin for a site admin, and none without a creator_standing().
CREATE OR REPLACE FUNCTION creator_role(p_creator bigint, p package) RETURNS integer LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN CASE creator_standing(p_creator) WHEN :CREATOR_SITE_ADMIN THEN :ROLE_ADMIN
		WHEN :CREATOR_ACTIVE THEN CASE WHEN sso_refused(p_creator, p.namespace_id) THEN :ROLE_NONE
			ELSE person_role(p_creator, p) END
		ELSE :ROLE_NONE END;
END $$;

-- The state of a delegation that works. It passes to the owners while its creator's sign-in is too old.
CREATE OR REPLACE FUNCTION delegation_state(p_creator bigint, p_owner bigint) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN CASE WHEN p_creator IS NOT NULL AND sign_in_lapsed(p_creator, p_owner)
		THEN 'inherited' ELSE 'active' END;
END $$;

-- The delegations of an organization or user, or (0) of the registry. `number` and `name` identify the underlying row.
-- `state` is active, disabled, or inherited: the creator lost the permission, and it passed to the owners. The function
-- is inlined, so `state` is computed only for the rows that need it.
CREATE OR REPLACE FUNCTION delegations_of(p_owner bigint)
RETURNS TABLE (id text, kind text, number bigint, name text, creator_id bigint, subject text, detail text,
	created_at timestamptz, expires_at timestamptz, state text)
LANGUAGE sql STABLE AS $$
	SELECT 'token-' || t.id, CASE t.kind WHEN :TOKEN_WORKFLOW THEN 'workflow_token' ELSE 'codespace_token' END,
		t.id, '',
		t.creator_id, r.name COLLATE "default", t.hint, t.created_at, t.expires_at,
		CASE WHEN token_enabled(t.kind, t.account_id, t.creator_id, r.id)
			THEN delegation_state(t.creator_id, p_owner) ELSE 'disabled' END
	FROM repository r JOIN token t ON t.repository_id = r.id
	WHERE r.owner_id = p_owner AND r.deleted_at IS NULL AND t.issuer_id IS NULL AND t.revoked_at IS NULL
	AND t.expires_at > now()
	UNION ALL
	SELECT 'token-' || t.id, CASE WHEN t.issuer_id IS NULL THEN 'robot_token' ELSE 'issuer_rule' END, t.id, '',
		t.creator_id, a.login COLLATE "default",
		coalesce((SELECT (i.url || ' ' || i.audience) COLLATE "default" FROM issuer i WHERE i.id = t.issuer_id),
			concat_ws(' ', coalesce((SELECT s.username COLLATE "default" FROM imported_secret s
				WHERE s.token_id = t.id), t.hint), nullif(t.note, ''))), t.created_at, t.expires_at,
		CASE WHEN t.creator_id IS NULL OR creator_manages(t.creator_id, p_owner)
			THEN delegation_state(t.creator_id, p_owner) ELSE 'inherited' END
	FROM account a JOIN token t ON t.account_id = a.id
	WHERE a.organization_id = p_owner AND t.kind = :TOKEN_ROBOT AND t.revoked_at IS NULL
	AND coalesce(t.expires_at > now(), true)
	UNION ALL
	SELECT 'token-' || t.id, 'personal_token', t.id, '', t.creator_id, a.login COLLATE "default",
		concat_ws(' ', t.hint, nullif(t.note, '')), t.created_at, token_expiry(t),
		CASE WHEN token_enabled(t.kind, t.account_id, t.creator_id, NULL)
			THEN delegation_state(t.creator_id, p_owner) ELSE 'disabled' END
	FROM token t JOIN account a ON a.id = t.account_id
	WHERE p_owner = 0 AND t.kind = :TOKEN_PERSONAL AND t.revoked_at IS NULL AND t.creator_id <> t.account_id
	AND coalesce(token_expiry(t) > now(), true)
	UNION ALL
	SELECT 'link-' || l.account_id, 'password_link', l.account_id, '', l.creator_id, a.login COLLATE "default", '',
		NULL, l.ends_at, CASE WHEN password_setup_valid(l) THEN 'active' ELSE 'disabled' END
	FROM password_setup l JOIN account a ON a.id = l.account_id
	WHERE p_owner = 0 AND l.ends_at > now() AND a.deleted_at IS NULL
	UNION ALL
	SELECT 'invitation-' || i.id, 'invitation', i.id, '', i.creator_id, coalesce(i.email, ''),
		(ARRAY['member', 'owner'])[i.role], i.created_at, i.expires_at,
		CASE WHEN invitation_valid(i) THEN 'active' ELSE 'disabled' END
	FROM invitation i WHERE i.organization_id = p_owner AND i.expires_at > now()
	UNION ALL
	SELECT 'webhook-' || h.id, 'webhook', h.id, '', h.creator_id, p.name COLLATE "default",
		h.receiver COLLATE "default", h.created_at, NULL,
		CASE WHEN hook_enabled(h) THEN delegation_state(h.creator_id, p_owner) ELSE 'disabled' END
	FROM hook h LEFT JOIN package p ON p.id = h.package_id
	WHERE (h.account_id = p_owner OR (p_owner = 0 AND h.account_id IS NULL))
	AND (p.id IS NULL OR (p.namespace_id = p_owner AND p.deleted_at IS NULL))
	UNION ALL
	SELECT 'remote-' || r.id, 'remote', r.id, '', r.creator_id, r.url, remote_mode_name(r.mode), r.created_at, NULL,
		CASE WHEN remote_permitted(r.creator_id, r.account_id, r.mode)
			THEN delegation_state(r.creator_id, p_owner) ELSE 'disabled' END
	FROM remote r WHERE r.account_id = p_owner AND (r.active OR r.mode <> :REMOTE_CACHE OR r.password <> '')
	UNION ALL
	SELECT 'mapping-' || g.id, 'group_mapping', g.id, '', g.creator_id, g.group_name COLLATE "default",
		concat_ws(' of ', group_mapping_role(g), (SELECT t.slug FROM team t WHERE t.id = g.team_id))
			COLLATE "default", g.created_at, NULL,
		CASE WHEN g.creator_id IS NULL OR creator_manages(g.creator_id, p_owner)
			THEN delegation_state(g.creator_id, p_owner) ELSE 'inherited' END
	FROM group_mapping g
	WHERE coalesce(g.organization_id, 0) IN (p_owner, CASE p_owner WHEN 0 THEN :AUDITORS_ORGANIZATION END)
	UNION ALL
	SELECT 'alias-' || l.name COLLATE "default", 'alias', p.id, l.name COLLATE "default", l.creator_id,
		l.name COLLATE "default", (SELECT a.login FROM account a WHERE a.id = p.namespace_id) || '/'
			|| CASE WHEN p.namespace_id = p_owner
				OR p.visibility = :VISIBILITY_PUBLIC THEN p.name ELSE '*' END
			COLLATE "default", l.created_at, NULL,
		CASE WHEN NOT alias_active(l) THEN 'disabled'
			WHEN l.creator_id IS NULL OR creator_role(l.creator_id, p) = :ROLE_ADMIN
			OR p.namespace_id <> p_owner
			THEN delegation_state(l.creator_id, p_owner) ELSE 'inherited' END
	FROM package_alias l JOIN package p ON p.id = l.package_id
	WHERE l.namespace_id = p_owner AND NOT l.disabled AND p.deleted_at IS NULL
	UNION ALL
	SELECT concat_ws('-', 'hold', p.id, coalesce(h.creator_id, 0), h.cluster COLLATE "default"), 'hold', p.id,
		h.cluster COLLATE "default", h.creator_id, p.name COLLATE "default", h.cluster COLLATE "default", NULL,
		max(h.until), CASE WHEN h.creator_id IS NULL OR creator_role(h.creator_id, p) > :ROLE_NONE
			THEN delegation_state(h.creator_id, p_owner) ELSE 'inherited' END
	FROM package p JOIN retention_hold h ON h.package_id = p.id
	WHERE p.namespace_id = p_owner AND p.deleted_at IS NULL AND hold_in_force(h, now())
	GROUP BY p.id, h.cluster, h.creator_id
$$;

-- One page as a JSON array, and the number of matches. A NULL filter matches everything.
CREATE OR REPLACE FUNCTION delegations_page(p_owner bigint, p_kind text, p_state text, p_creator text,
	p_offset bigint, p_limit bigint, OUT page text, OUT total bigint)
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_custom_plan AS $$
DECLARE
	creators bigint[];
	ids text[];
BEGIN
	IF p_creator IS NOT NULL THEN
		creators := ARRAY(SELECT a.id FROM account a WHERE a.login = p_creator);
		IF creators = '{}' THEN
			RAISE EXCEPTION 'no such creator' USING ERRCODE = 'PH404';
		END IF;
	END IF;
	ids := ARRAY(SELECT d.id FROM delegations_of(p_owner) d
		WHERE (p_kind IS NULL OR d.kind = ANY (string_to_array(p_kind, ',')))
		AND (p_state IS NULL OR d.state = ANY (string_to_array(p_state, ',')))
		AND (p_creator IS NULL OR d.creator_id = ANY (creators))
		ORDER BY d.kind, d.number, d.id COLLATE "C");
	total := cardinality(ids);
	ids := ids[least(p_offset, total) + 1 : least(p_offset + p_limit, total)];
	SELECT coalesce(jsonb_agg(jsonb_build_object('id', d.id, 'kind', d.kind, 'state', d.state, 'subject', d.subject,
			'detail', d.detail, 'created_at', rfc3339(d.created_at),
			'expires_at', rfc3339(d.expires_at),
			'creator', (SELECT jsonb_build_object('id', a.id, 'login', a.login) FROM account a
				WHERE a.id = d.creator_id)) ORDER BY array_position(ids, d.id)), '[]')
	INTO page FROM delegations_of(p_owner) d WHERE d.id = ANY (ids);
END $$;

-- Revokes the delegations, or makes the actor their creator. If one does not exist, changes nothing and returns its
-- position, from 1; otherwise 0.
CREATE OR REPLACE FUNCTION delegations_change(p_who actor, p_owner bigint, p_ids text[], p_revoke boolean)
RETURNS integer LANGUAGE plpgsql SET plan_cache_mode = force_custom_plan AS $$
DECLARE
	d record;
	missing integer := array_position(p_ids, (SELECT u.id FROM (SELECT unnest(p_ids) AS id
		EXCEPT SELECT l.id FROM delegations_of(p_owner) l WHERE l.id = ANY (p_ids)) u LIMIT 1));
BEGIN
	IF missing IS NOT NULL THEN
		RETURN missing;
	END IF;
	FOR d IN SELECT l.id, l.kind, l.number, l.name, l.creator_id, l.subject FROM delegations_of(p_owner) l
		WHERE l.id = ANY (p_ids) ORDER BY l.kind, l.number, l.id
	LOOP
		IF p_revoke THEN
			PERFORM delegation_revoke(p_who, p_owner, d.kind, d.number, d.name, d.creator_id);
		ELSE
			PERFORM delegation_take_over(p_who, p_owner, d.kind, d.number, d.name, d.creator_id);
		END IF;
		PERFORM record(p_who, CASE WHEN p_revoke THEN 'delegation.revoke' ELSE 'delegation.take_over' END,
			nullif(p_owner, 0), NULL, jsonb_build_object('delegation', d.id, 'subject', d.subject,
				'creator', (SELECT a.login FROM account a WHERE a.id = d.creator_id)));
	END LOOP;
	RETURN 0;
END $$;

CREATE OR REPLACE FUNCTION delegation_revoke(p_who actor, p_owner bigint, p_kind text, p_number bigint, p_name text,
	p_creator bigint)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	CASE p_kind
	WHEN 'webhook' THEN
		PERFORM hook_delete(p_who, p_number);
	WHEN 'remote' THEN
		PERFORM remote_revoke(p_who, p_number);
	WHEN 'group_mapping' THEN
		PERFORM group_mapping_drop(p_who, p_number);
	WHEN 'alias' THEN
		PERFORM package_alias_end(p_who, p_owner, p_name, NULL);
	WHEN 'hold' THEN
		DELETE FROM retention_hold h WHERE h.package_id = p_number AND h.cluster = p_name
		AND h.creator_id IS NOT DISTINCT FROM p_creator;
	WHEN 'password_link' THEN
		DELETE FROM password_setup l WHERE l.account_id = p_number;
	WHEN 'invitation' THEN
		PERFORM invitation_revoke(p_who, p_owner, p_number);
	ELSE
		PERFORM token_take_back(p_who, NULL, NULL, p_number);
	END CASE;
END $$;

CREATE OR REPLACE FUNCTION delegation_take_over(p_who actor, p_owner bigint, p_kind text, p_number bigint, p_name text,
	p_creator bigint)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	CASE p_kind
	WHEN 'webhook' THEN
		UPDATE hook h SET creator_id = p_who.account_id WHERE h.id = p_number;
		INSERT INTO hook_told SELECT p_number WHERE FOUND;	-- resume its pending messages
	WHEN 'remote' THEN
		PERFORM remote_take_over(p_who, p_number);
	WHEN 'group_mapping' THEN
		UPDATE group_mapping g SET creator_id = p_who.account_id WHERE g.id = p_number;
	WHEN 'alias' THEN	-- a site admin who is not an owner acts for the owners
		UPDATE package_alias l SET needs_owner = true,
			creator_id = CASE WHEN namespace_owned(p_owner, p_who.account_id) THEN p_who.account_id END
		WHERE l.namespace_id = p_owner AND l.name = p_name;
	WHEN 'hold' THEN
		UPDATE retention_hold h SET creator_id = p_who.account_id WHERE h.package_id = p_number
		AND h.cluster = p_name AND h.creator_id IS NOT DISTINCT FROM p_creator;
	WHEN 'password_link' THEN
		UPDATE password_setup l SET creator_id = p_who.account_id WHERE l.account_id = p_number;
	WHEN 'invitation' THEN
		UPDATE invitation i SET creator_id = p_who.account_id WHERE i.id = p_number;
	ELSE
		UPDATE token t SET creator_id = p_who.account_id WHERE t.id = p_number;
	END CASE;
END $$;
