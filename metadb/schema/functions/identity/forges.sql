-- Forge sync: scheduling and state of the organizations that are synced with a forge (table organization_forge).

-- Is a sync due for this keeper? It is also due when a user with pending permissions has got an account.
CREATE OR REPLACE FUNCTION forge_due(f organization_forge, me bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (f.keeper = me OR NOT EXISTS (SELECT FROM keeper k WHERE k.incarnation = f.keeper))
		AND (f.due_at <= now()
			OR EXISTS (SELECT FROM account a WHERE a.id > f.account_seen AND a.login = ANY (f.waits))
			OR EXISTS (SELECT FROM account_identity i
				WHERE i.id > f.identity_seen AND i.subject = ANY (f.waits)))
		AND NOT outbound_paused();
END $$;

-- Claims the organization that has been due for longest, and returns its position from 1, or NULL. It becomes due again
-- after `pause`, whatever the result of the sync.
CREATE OR REPLACE FUNCTION forge_next(me bigint, logins text[], pause interval) RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
	i integer;
	its_id bigint;
	f organization_forge;
BEGIN
	FOR i, its_id IN SELECT l.position, a.id FROM unnest(logins) WITH ORDINALITY l (login, position)
		JOIN account a ON a.login = l.login AND a.kind = :ACCOUNT_ORGANIZATION AND a.deleted_at IS NULL
		LEFT JOIN organization_forge o ON o.organization_id = a.id
		ORDER BY o.due_at NULLS FIRST, l.position LOOP
		SELECT * INTO f FROM organization_forge o WHERE o.organization_id = its_id;
		IF NOT FOUND THEN
			INSERT INTO organization_forge (organization_id, place) VALUES (its_id, '')
			ON CONFLICT DO NOTHING;
		ELSIF NOT forge_due(f, me) THEN
			CONTINUE;
		END IF;
		SELECT * INTO f FROM organization_forge o WHERE o.organization_id = its_id FOR UPDATE SKIP LOCKED;
		IF FOUND AND forge_due(f, me) THEN
			UPDATE organization_forge SET keeper = me, due_at = now() + pause
			WHERE organization_id = its_id;
			RETURN i;
		END IF;
	END LOOP;
	RETURN NULL;
END $$;

-- Starts a sync. Team and repository IDs are valid on one forge only, so it returns false if the stored ones came from
-- another forge. Accounts that are created from now on are matched against the pending users. A dry run changes
-- nothing.
CREATE OR REPLACE FUNCTION forge_begin(organization bigint, its_place text, dry boolean)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	same boolean := EXISTS (SELECT FROM organization_forge o
		WHERE o.organization_id = organization AND (o.place = its_place
			-- The name of a connected organization can change.
			OR split_part(its_place, ' ', 1) = github_synced_api(organization)));
BEGIN
	IF dry THEN
		RETURN same;
	ELSIF NOT same THEN
		UPDATE team SET forge_id = -1 WHERE organization_id = organization AND forge_id > 0;
		UPDATE repository SET forge_id = -1 WHERE owner_id = organization AND forge_id > 0;
		DELETE FROM forge_link WHERE organization_id = organization;
		UPDATE organization_forge SET user_names = '{}', forge_id = NULL, first_sync = true
		WHERE organization_id = organization;
	END IF;
	INSERT INTO organization_forge AS o (organization_id, place, account_seen, identity_seen, first_sync)
	VALUES (organization, its_place, (SELECT coalesce(max(a.id), 0) FROM account a),
		(SELECT coalesce(max(i.id), 0) FROM account_identity i), true)
	ON CONFLICT (organization_id) DO UPDATE SET place = EXCLUDED.place,
		account_seen = EXCLUDED.account_seen, identity_seen = EXCLUDED.identity_seen;
	RETURN same;
END $$;

-- Stores the organization's ID at the forge. Returns false if it has another one, unless p_replace is set.
CREATE OR REPLACE FUNCTION forge_bind(p_organization bigint, p_id bigint, p_replace boolean, p_dry boolean)
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	UPDATE organization_forge SET forge_id = p_id
	WHERE organization_id = p_organization AND NOT p_dry AND (forge_id IS NULL OR p_replace AND forge_id <> p_id);
	RETURN p_replace OR NOT EXISTS (SELECT FROM organization_forge
		WHERE organization_id = p_organization AND forge_id <> p_id);
END $$;

-- Deletes a repository that the forge no longer lists, and saves its package links and access in forge_link.
CREATE OR REPLACE FUNCTION forge_repository_delete(who actor, p_repository_id bigint)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	r repository := repository_lock(p_repository_id);
BEGIN
	INSERT INTO forge_link
	SELECT r.owner_id, r.forge_id, p.id, p.namespace_id, CASE WHEN p.repository_id = r.id THEN p.linked_by END,
		p.inherits, u.actions_role, u.codespaces, now()
	FROM (SELECT id, max(role) AS actions_role, bool_or(codespaces) AS codespaces FROM (
		SELECT id, NULL::smallint AS role, false AS codespaces FROM package WHERE repository_id = r.id
		UNION ALL SELECT package_id, role, false FROM package_actions WHERE repository_id = r.id
		UNION ALL SELECT package_id, NULL, true FROM package_codespace WHERE repository_id = r.id) uses
		GROUP BY id) u
	JOIN package p ON p.id = u.id
	WHERE r.forge_id > 0
	ON CONFLICT DO NOTHING;
	PERFORM repository_delete(who, r.id);
	-- The keeper unlinks the remaining packages later.
	UPDATE forge_link l SET unlinked_at = 'infinity' FROM package p
	WHERE p.repository_id = r.id AND (l.organization_id, l.forge_id, l.package_id) = (r.owner_id, r.forge_id, p.id);
END $$;

-- Restores one row of forge_link. Changes that users made in the meantime take precedence: a transfer, another link,
-- and the package's own roles, which inheritance would delete.
CREATE OR REPLACE FUNCTION forge_link_restore(who actor, p_repository_id bigint, p_link forge_link)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	p package;
	inherit boolean;
BEGIN
	SELECT * INTO p FROM package WHERE id = p_link.package_id AND namespace_id = p_link.namespace_id
	AND purged_at IS NULL FOR NO KEY UPDATE;
	IF NOT FOUND OR NOT repository_counts(p.namespace_id, p.visibility, p_repository_id) THEN
		RETURN;
	END IF;
	IF EXISTS (SELECT FROM repository r WHERE r.id = p.repository_id AND r.releasing
		   AND r.forge_id = p_link.forge_id) THEN
		p := package_link_end(who, p);
	END IF;
	IF p_link.linked_by IS NOT NULL AND p.repository_id IS NULL AND p.unlinked_at <= p_link.unlinked_at THEN
		inherit := p_link.inherits AND NOT EXISTS (SELECT FROM package_grant WHERE package_id = p.id)
			AND NOT EXISTS (SELECT FROM package_team WHERE package_id = p.id);
		UPDATE package SET repository_id = p_repository_id, linked_by = p_link.linked_by, linked_at = now(),
			inherits = inherit
		WHERE id = p.id;
		PERFORM record(who, 'package.link', p.namespace_id, p.id, jsonb_build_object(
			'name', p.name, 'repository', p_repository_id,
			'by', (ARRAY['label', 'workflow', 'word'])[p_link.linked_by], 'inherits', inherit));
	ELSIF p_link.linked_by IS NOT NULL THEN
		p_link.actions_role := NULL;	-- it ends with the link
	END IF;
	INSERT INTO package_actions (package_id, repository_id, role)
	SELECT p.id, p_repository_id, p_link.actions_role WHERE p_link.actions_role IS NOT NULL ON CONFLICT DO NOTHING;
	IF FOUND THEN
		PERFORM record(who, 'package.actions_set', p.namespace_id, p.id, jsonb_build_object(
			'name', p.name, 'repository', p_repository_id, 'role', role_word(p_link.actions_role)));
	END IF;
	INSERT INTO package_codespace (package_id, repository_id)
	SELECT p.id, p_repository_id WHERE p_link.codespaces ON CONFLICT DO NOTHING;
	IF FOUND THEN
		PERFORM record(who, 'package.codespaces_set', p.namespace_id, p.id, jsonb_build_object(
			'name', p.name, 'repository', p_repository_id, 'role', 'read'));
	END IF;
END $$;

-- Restores up to p_limit packages of a forge repository, and returns their number. The call that returns less than
-- p_limit also stores the forge ID, so the next sync resumes an interrupted restore.
CREATE OR REPLACE FUNCTION forge_repository_claim(who actor, p_repository_id bigint, p_forge_id bigint, p_limit integer)
RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
	r repository := repository_lock(p_repository_id);
	l forge_link;
	n integer := 0;
BEGIN
	FOR l IN SELECT * FROM forge_link WHERE organization_id = r.owner_id AND forge_id = p_forge_id
		ORDER BY package_id LIMIT p_limit LOOP
		PERFORM forge_link_restore(who, r.id, l);
		DELETE FROM forge_link
		WHERE organization_id = r.owner_id AND forge_id = p_forge_id AND package_id = l.package_id;
		n := n + 1;
	END LOOP;
	IF n < p_limit THEN
		UPDATE repository SET forge_id = p_forge_id WHERE id = r.id;
	END IF;
	RETURN n;
END $$;

-- Would a new member of the team get a role, through the team itself or an ancestor?
CREATE OR REPLACE FUNCTION team_has_roles(p_team bigint) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT EXISTS (SELECT FROM team_path a WHERE a.team_id = p_team AND (
		EXISTS (SELECT FROM package_team g WHERE g.team_id = a.ancestor_id)
		OR EXISTS (SELECT FROM package_role g WHERE g.team_id = a.ancestor_id)
		OR EXISTS (SELECT FROM repository_team g WHERE g.team_id = a.ancestor_id)
		OR EXISTS (SELECT FROM dormant_grant g WHERE g.team_id = a.ancestor_id)
		OR EXISTS (SELECT FROM remote g WHERE g.team_id = a.ancestor_id)))
$$;
