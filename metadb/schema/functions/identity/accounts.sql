-- Users and organizations, with their usernames and email addresses.
--
-- A username resolves to one account at a time. It is never reassigned while it still resolves, or if anyone could pull
-- from it, because the new owner could publish images where clients expect the old ones.

-- Creates an account, or returns NULL if the login is taken. The email address counts as verified, because only site
-- admins and the program itself supply one. Functions that change accounts return NULL or false instead of raising an
-- error when the caller must report the failure to a user.
CREATE OR REPLACE FUNCTION account_create(who actor, of_kind smallint, its_login text, its_email text,
	its_name text)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	made bigint;
BEGIN
	PERFORM logins_lock();
	IF login_taken(its_login, NULL) THEN
		RETURN NULL;
	END IF;
	INSERT INTO account (kind, login, email, name)
	VALUES (of_kind, its_login, coalesce(its_email, ''), coalesce(its_name, ''))
	ON CONFLICT (login) WHERE deleted_at IS NULL DO NOTHING
	RETURNING id INTO made;
	IF made IS NOT NULL THEN
		PERFORM address_know(made, its_email);
		PERFORM record(who, CASE of_kind WHEN :ACCOUNT_USER THEN 'user.create' ELSE 'org.create' END,
			       made, NULL, jsonb_build_object('login', its_login));
	END IF;
	RETURN made;	-- NULL: the login is taken
END $$;

-- Makes this user a site admin, and creates it if necessary. Returns NULL if the login belongs to an organization.
CREATE OR REPLACE FUNCTION site_admin_ensure(its_login text) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	found_id bigint;
	found_kind smallint;
	was boolean;
	nobody actor;
BEGIN
	PERFORM account_create(nobody, :ACCOUNT_USER::smallint, its_login, NULL, NULL);
	SELECT id, kind, site_admin INTO found_id, found_kind, was FROM account
	WHERE login = its_login AND deleted_at IS NULL FOR NO KEY UPDATE;
	IF found_kind <> :ACCOUNT_USER THEN
		RETURN NULL;
	END IF;
	DELETE FROM mapped_admin WHERE account_id = found_id;
	IF NOT was THEN
		UPDATE account SET site_admin = true WHERE id = found_id;
		PERFORM record(nobody, 'user.site_admin', found_id, NULL, '{}');
	END IF;
	RETURN found_id;
END $$;

-- Finds the account with this login or, with `moved` set, the account that used to have it. PL/pgSQL caches plans, and
-- a join that was planned while its tables were small could later scan a whole table for every name. A LATERAL (… LIMIT
-- 1) is always an index probe.
CREATE OR REPLACE FUNCTION namespace_find(its_login text, OUT id bigint, OUT moved boolean)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	moved := false;
	SELECT a.id INTO id FROM account a WHERE a.login = its_login AND a.deleted_at IS NULL;
	IF NOT FOUND THEN
		SELECT a.id INTO id FROM account_alias l CROSS JOIN LATERAL (SELECT * FROM account
			WHERE account.id = l.account_id AND account.deleted_at IS NULL LIMIT 1) a
		WHERE l.login = its_login;
		moved := FOUND;
	END IF;
END $$;

-- Serializes all changes that assign or free a login, or change who is a site admin. These are rare and read
-- several rows. Take it before locking any row.
CREATE OR REPLACE FUNCTION logins_lock() RETURNS void LANGUAGE sql AS $$
	SELECT pg_advisory_xact_lock(:LOCK_CLASS_SITE, :LOCK_LOGINS)
$$;

-- Reserves every login under which a public package can be pulled, also through an alias in another namespace.
CREATE OR REPLACE FUNCTION public_login_note() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
DECLARE
	owner bigint;
BEGIN
	FOR owner IN SELECT NEW.namespace_id
		UNION SELECT l.namespace_id FROM package_alias l WHERE l.package_id = NEW.id AND NOT l.disabled
		ORDER BY 1
	LOOP
		-- Serializes with a concurrent rename or release.
		PERFORM FROM account WHERE id = owner FOR SHARE;
		INSERT INTO public_login (login, account_id)
		SELECT a.login, a.id FROM account a WHERE a.id = owner AND is_live(a.deleted_at)
		UNION SELECT l.login, l.account_id FROM account_alias l WHERE l.account_id = owner
		ON CONFLICT (login) DO NOTHING;
	END LOOP;
	RETURN NULL;
END $$;

-- Does or did this login resolve to another account, or is it the host name of another account's mirror (see
-- mirror_name_conflicts())? by_account is NULL for an account that does not exist yet.
CREATE OR REPLACE FUNCTION login_taken(its_login text, by_account bigint) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	RETURN EXISTS (SELECT FROM account a WHERE a.login = its_login AND a.deleted_at IS NULL
			AND a.id IS DISTINCT FROM by_account)
		OR EXISTS (SELECT FROM account_alias l WHERE l.login = its_login
			AND l.account_id IS DISTINCT FROM by_account)
		OR EXISTS (SELECT FROM public_login l WHERE l.login = its_login
			AND l.account_id IS DISTINCT FROM by_account)
		OR EXISTS (SELECT FROM mirror m WHERE its_login LIKE '%.%' AND its_login IN (m.host, m.server_name)
			AND (m.account_id = by_account) IS NOT TRUE);
END $$;

-- The path of an account's web page, like account_page_path() in proto/model/name.c.
CREATE OR REPLACE FUNCTION account_page_path(p_login text) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE WHEN (p_login ~ '[._]|--|.{40}' AND p_login NOT LIKE '%+%') OR p_login = ANY ('{
		about, admin, api, apps, assets, auth, blog, catalog, dashboard, debug, docs, enterprise, explore,
		favicon, health, healthz, help, internal, join, livez, login, logout, metrics, new, none, oauth, oidc,
		org, organizations, orgs, packages, public, readyz, repos, robots, root, search, security, sessions,
		settings, setup, signin, signup, site, sso, static, status, system, team, teams, token, tokens, user,
		users, v1, v2, v3, webhooks, well-known, www
	}') THEN '/orgs/' ELSE '/' END || p_login
$$;

-- Renames an account and its robots. 0 done, 1 no such user or organization, 2 the login is taken.
CREATE OR REPLACE FUNCTION account_rename(who actor, which bigint, new_login text)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	a account;
BEGIN
	PERFORM logins_lock();
	SELECT * INTO a FROM account WHERE id = which AND kind <> :ACCOUNT_ROBOT AND deleted_at IS NULL
	FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		RETURN 1;
	ELSIF a.login = new_login THEN
		RETURN 0;
	ELSIF login_taken(new_login, which) THEN
		RETURN 2;
	END IF;
	PERFORM ci_identities_keep_names(which, NULL);
	PERFORM ci_rules_rename(a.login, new_login);
	DELETE FROM account_alias WHERE login = new_login;
	INSERT INTO account_alias (login, account_id) VALUES (a.login, which);
	UPDATE account SET login = new_login, updated_at = now() WHERE id = which;
	UPDATE account SET login = new_login || substr(login, strpos(login, '+'))
	WHERE organization_id = which AND deleted_at IS NULL;
	IF EXISTS (SELECT FROM public_login WHERE account_id = which) THEN
		INSERT INTO public_login (login, account_id) VALUES (new_login, which)
		ON CONFLICT (login) DO NOTHING;
	END IF;
	PERFORM record(who, CASE a.kind WHEN :ACCOUNT_USER THEN 'user.rename' ELSE 'org.rename' END, which, NULL,
		       jsonb_build_object('from', a.login, 'to', new_login));
	RETURN 0;
END $$;

-- The first free login of NAME, NAME-2, NAME-3 and so on, where NAME is p_login, shortened if necessary, and p_suffix.
CREATE OR REPLACE FUNCTION login_unused(p_login text, p_suffix text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
	n integer := 1;
	tail text := p_suffix;
	candidate text;
BEGIN
	LOOP
		candidate := rtrim(left(p_login, 39 - length(tail)), '-') || tail;
		EXIT WHEN NOT login_taken(candidate, NULL);
		n := n + 1;
		tail := p_suffix || '-' || n;
	END LOOP;
	RETURN candidate;
END $$;

-- Frees a user's former login, or the current login of a user who has lost access, whose account is renamed. `login` is
-- the account's login afterwards. refusal is NULL, 'unknown', 'public' or 'active'.
CREATE OR REPLACE FUNCTION login_release(who actor, p_login text, OUT refusal text, OUT login text)
LANGUAGE plpgsql AS $$
DECLARE
	a account;
	active boolean;
BEGIN
	PERFORM logins_lock();
	SELECT * INTO a FROM account x WHERE x.id = (namespace_find(p_login)).id AND x.kind = :ACCOUNT_USER
	FOR NO KEY UPDATE;
	active := (account_state(a.id)).state = 'active';
	refusal := CASE WHEN EXISTS (SELECT FROM public_login l WHERE l.login = p_login) THEN 'public'
		WHEN a.id IS NULL THEN 'unknown' WHEN active AND a.login = p_login THEN 'active' END;
	IF refusal IS NOT NULL THEN
		RETURN;
	END IF;
	login := CASE a.login WHEN p_login THEN login_unused(p_login, '-former') ELSE a.login END;
	PERFORM account_rename(who, a.id, login);
	DELETE FROM account_alias l WHERE l.login = p_login;
	PERFORM rights_change_add(:SUBJECT_ACCOUNT, a.id);
	IF NOT active THEN
		-- A higher maximum age, or a successor with the same subject, would end a mere block.
		PERFORM credentials_revoke(who, a.id, 'login_released');
		PERFORM suspension_store(who, a.id, true, 'the username was released')
		WHERE a.suspended_at IS NULL AND a.id IS DISTINCT FROM who.account_id;
		-- A successor often gets the leaver's email address and external name too.
		PERFORM address_know(a.id, NULL);
		DELETE FROM account_identity WHERE account_id = a.id AND issuer_id IS NULL;
	END IF;
	PERFORM record(who, 'user.login_release', a.id, NULL, jsonb_build_object('login', p_login));
END $$;

-- Site admins cannot suspend or delete themselves, so one always remains. 0 done, 1 no such user, 2 denied.
CREATE OR REPLACE FUNCTION user_suspend(who actor, which bigint, suspended boolean, why text)
RETURNS smallint LANGUAGE plpgsql AS $$
BEGIN
	PERFORM logins_lock();
	IF which = who.account_id OR NOT is_site_admin(who) THEN
		RETURN 2;
	END IF;
	PERFORM FROM account WHERE id = which AND kind = :ACCOUNT_USER AND deleted_at IS NULL FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		RETURN 1;
	END IF;
	PERFORM account_unblock_unlinked(who, which) WHERE NOT suspended;
	PERFORM suspension_store(who, which, suspended, why);
	RETURN 0;
END $$;

-- Suspends or resumes a user. This replaces a suspension by a directory's sync, which then no longer lifts it.
CREATE OR REPLACE FUNCTION suspension_store(who actor, p_account bigint, p_suspended boolean, p_reason text)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM directory_suspension
	WHERE identity_id IN (SELECT i.id FROM account_identity i WHERE i.account_id = p_account);
	UPDATE account SET suspended_at = CASE WHEN p_suspended THEN now() END, updated_at = now()
	WHERE id = p_account AND (suspended_at IS NOT NULL) <> p_suspended;
	IF FOUND THEN
		PERFORM record(who, CASE WHEN p_suspended THEN 'user.suspend' ELSE 'user.unsuspend' END,
			       p_account, NULL, jsonb_build_object('reason', p_reason));
	END IF;
END $$;

CREATE OR REPLACE FUNCTION site_admin_set(who actor, which bigint, wanted boolean)
RETURNS smallint LANGUAGE plpgsql AS $$
BEGIN
	PERFORM logins_lock();
	IF (which = who.account_id AND NOT wanted) OR NOT is_site_admin(who) THEN
		RETURN 2;
	END IF;
	PERFORM FROM account WHERE id = which AND kind = :ACCOUNT_USER AND deleted_at IS NULL FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		RETURN 1;
	END IF;
	-- Admins cannot make their own mapped role direct.
	PERFORM site_admin_store(who, which, wanted, false) WHERE which IS DISTINCT FROM who.account_id;
	RETURN 0;
END $$;

-- Writes and audits the site admin role. A new admin replaces one who was only retained. The caller holds
-- logins_lock().
CREATE OR REPLACE FUNCTION site_admin_store(who actor, p_account bigint, p_admin boolean, p_mapped boolean)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM mapped_admin WHERE account_id = p_account;
	INSERT INTO mapped_admin SELECT p_account WHERE p_admin AND p_mapped;
	UPDATE account SET site_admin = p_admin, updated_at = now() WHERE id = p_account AND site_admin <> p_admin;
	IF FOUND THEN
		PERFORM record(who, CASE WHEN p_admin THEN 'user.promote' ELSE 'user.demote' END, p_account, NULL,
			CASE WHEN p_mapped THEN '{"by": "group_mapping"}' ELSE '{}' END::jsonb);
	END IF;
	PERFORM groups_apply(who, ARRAY[d.account_id], '{0}', false) FROM mapped_admin d WHERE d.retained AND p_admin;
END $$;

-- Writes and audits the auditor role. The caller holds logins_lock().
CREATE OR REPLACE FUNCTION auditor_store(who actor, p_account bigint, p_auditor boolean, p_mapped boolean)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM record(who, CASE WHEN p_auditor THEN 'user.auditor_add' ELSE 'user.auditor_remove' END, p_account, NULL,
		CASE WHEN p_mapped THEN '{"by": "group_mapping"}' ELSE '{}' END::jsonb)
	FROM account a WHERE a.id = p_account AND (a.auditor, a.auditor_mapped) <> (p_auditor, p_auditor AND p_mapped);
	IF FOUND THEN
		UPDATE account SET auditor = p_auditor, auditor_mapped = p_auditor AND p_mapped, updated_at = now()
		WHERE id = p_account;
	END IF;
END $$;

-- With p_direct, a removal leaves the role to a user whose groups give it. 0 done, 1 no such user, 2 denied
CREATE OR REPLACE FUNCTION auditor_set(who actor, p_account bigint, p_wanted boolean, p_direct boolean)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	mapped boolean;
BEGIN
	PERFORM logins_lock();
	IF NOT is_site_admin(who) THEN
		RETURN 2;
	END IF;
	SELECT p_direct AND a.auditor AND EXISTS (SELECT FROM account_identity i, group_roles(i.issuer_id, i.groups) r
		WHERE i.account_id = a.id AND i.ended_at IS NULL AND r.team_id = :AUDITORS_TEAM) INTO mapped
	FROM account a WHERE a.id = p_account AND a.kind = :ACCOUNT_USER AND a.deleted_at IS NULL FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		RETURN 1;
	END IF;
	PERFORM auditor_store(who, p_account, p_wanted OR mapped, mapped);
	RETURN 0;
END $$;

-- Deletes an account with its identities and everything that it owns. The caller has locked its row FOR UPDATE.
-- accounts_collect() deletes whatever exceeds the first batch.
CREATE OR REPLACE FUNCTION account_close(who actor, which bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	n bigint := account_empty(who, which, 500);
BEGIN
	DELETE FROM account_alias WHERE account_id = which;	-- public_login keeps the reserved logins
	DELETE FROM account_identity WHERE account_id = which;
	DELETE FROM former_identity WHERE account_id = which;
	DELETE FROM organization_sso WHERE organization_id = which;
	DELETE FROM group_mapping WHERE coalesce(organization_id, 0) = which;
	DELETE FROM mapped_admin WHERE account_id = which;
	DELETE FROM remote WHERE account_id = which;
	UPDATE token SET revoked_at = now() WHERE revoked_at IS NULL AND account_id IN (
		SELECT which UNION ALL SELECT id FROM account WHERE organization_id = which);
	UPDATE account SET deleted_at = now() WHERE organization_id = which AND deleted_at IS NULL;
	DELETE FROM package_role WHERE organization_id = which
		OR robot_id = ANY (ARRAY(SELECT a.id FROM account a WHERE a.organization_id = which));
	UPDATE account SET deleted_at = now(), site_admin = false, auditor = false, closing = n >= 500 WHERE id = which;
END $$;

-- status: 0 done, 1 no such user, 2 denied, 3 an organization (`sole`) would be left without an owner
CREATE OR REPLACE FUNCTION user_delete(who actor, which bigint, p_force boolean, OUT status smallint, OUT sole text)
LANGUAGE plpgsql AS $$
DECLARE
	organizations bigint[];
	its_login text;
	forced jsonb;
BEGIN
	PERFORM deletion_check();
	PERFORM logins_lock();
	IF which = who.account_id OR NOT is_site_admin(who) THEN
		status := 2;
		RETURN;
	END IF;
	organizations := ARRAY(SELECT a.id FROM account a WHERE a.id IN (
		SELECT m.organization_id FROM membership m WHERE m.account_id = which)
		ORDER BY a.id FOR NO KEY UPDATE);
	SELECT login INTO its_login FROM account WHERE id = which AND kind = :ACCOUNT_USER AND deleted_at IS NULL
	FOR UPDATE;
	IF NOT FOUND THEN
		status := 1;
		RETURN;
	END IF;
	IF EXISTS (SELECT FROM membership m WHERE m.account_id = which
		   AND m.organization_id <> ALL (organizations)) THEN
		RAISE EXCEPTION 'user % joined an organization', which USING ERRCODE = '40001';
	END IF;
	SELECT o.login INTO sole FROM membership m JOIN account o ON o.id = m.organization_id
	WHERE m.account_id = which AND m.role = :MEMBERSHIP_OWNER AND NOT EXISTS (SELECT FROM membership n
		WHERE n.organization_id = m.organization_id AND n.role = :MEMBERSHIP_OWNER AND n.account_id <> which)
	ORDER BY o.login LIMIT 1;
	IF FOUND THEN
		status := 3;
		RETURN;
	END IF;
	forced := account_deletion_admit(which, p_force);
	DELETE FROM membership WHERE account_id = which;
	DELETE FROM team_member WHERE account_id = which;
	DELETE FROM repository_grant WHERE account_id = which;
	PERFORM account_close(who, which);
	PERFORM record(who, 'user.delete', which, NULL, forced || jsonb_build_object('login', its_login));
	status := 0;
END $$;

-- Returns a page of account IDs. The scan follows an index, wherever the page starts and however small the table was
-- when the plan was cached. It never sorts or reads the rows of other pages.
CREATE OR REPLACE FUNCTION list_accounts(organizations boolean, after bigint, most bigint)
RETURNS SETOF bigint LANGUAGE plpgsql STABLE SET enable_sort = off SET enable_bitmapscan = off AS $$
BEGIN
	IF organizations THEN
		RETURN QUERY SELECT a.id FROM account a WHERE a.id > after AND a.kind = :ACCOUNT_ORGANIZATION
		AND a.deleted_at IS NULL ORDER BY a.id LIMIT most;
	ELSE
		RETURN QUERY SELECT a.id FROM account a WHERE a.id > after AND a.kind <> :ACCOUNT_ROBOT
		AND a.deleted_at IS NULL ORDER BY a.id LIMIT most;
	END IF;
END $$;

-- Deletes an account's repositories and packages, and the grants to it and its teams. Deletes at most `most` rows in
-- total, and returns their number.
CREATE OR REPLACE FUNCTION account_empty(who actor, which bigint, most integer) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	r record;
	n integer := 0;
	ended integer;
BEGIN
	FOR r IN SELECT id FROM repository WHERE owner_id = which AND deleted_at IS NULL
		ORDER BY key LIMIT most LOOP
		EXIT WHEN n >= most;
		n := n + 1 + repository_close(who, r.id, most - n - 1);
	END LOOP;
	FOR r IN SELECT id FROM package WHERE namespace_id = which AND deleted_at IS NULL
		ORDER BY name LIMIT most - n LOOP
		PERFORM package_drop(who, r.id);
		n := n + 1;
	END LOOP;
	DELETE FROM package_grant g WHERE g.account_id = which AND g.package_id = ANY (ARRAY(SELECT l.package_id
		FROM package_grant l WHERE l.account_id = which LIMIT most - n));
	GET DIAGNOSTICS ended = ROW_COUNT;
	n := n + ended;
	FOR r IN SELECT t.id, g.package_id FROM team t CROSS JOIN LATERAL (SELECT package_id FROM package_team
			WHERE package_team.team_id = t.id LIMIT most) g
		WHERE t.organization_id = which LIMIT most - n LOOP
		DELETE FROM package_team WHERE package_id = r.package_id AND team_id = r.id;
		n := n + 1;
	END LOOP;
	IF n < most THEN
		DELETE FROM team WHERE organization_id = which;
	END IF;
	RETURN n;
END $$;

-- Continues the cleanup of one deleted account and one deleted repository. seen: how many of the two were found; gone:
-- the number of rows removed.
CREATE OR REPLACE FUNCTION accounts_collect(most integer, OUT seen bigint, OUT gone bigint) LANGUAGE plpgsql AS $$
DECLARE
	which bigint;
	who actor;
	ended integer;
BEGIN
	seen := 0;
	gone := 0;
	IF NOT adopted() THEN
		RETURN;
	END IF;
	SELECT id INTO which FROM account WHERE closing ORDER BY id LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED;
	IF FOUND THEN
		seen := 1;
		gone := account_empty(who, which, most);
		UPDATE account SET closing = false WHERE id = which AND gone = 0;
	END IF;
	SELECT id, deleted_by INTO which, who.account_id FROM repository WHERE releasing ORDER BY id LIMIT 1
	FOR NO KEY UPDATE SKIP LOCKED;
	IF FOUND THEN
		seen := seen + 1;
		ended := repository_unlink(who, which, most);
		gone := gone + ended;
		UPDATE repository SET releasing = false WHERE id = which AND ended < most;
	END IF;
END $$;

-- The new value of a `kept` column: the members of changes.kept, if any, are merged into it.
CREATE OR REPLACE FUNCTION kept_merged(kept jsonb, changes jsonb) RETURNS jsonb LANGUAGE sql IMMUTABLE AS $$
	SELECT coalesce(coalesce(kept, '{}') || (changes -> 'kept'), kept)
$$;

-- Does another user have this address? An account may keep, and set again, a duplicate from before this check existed.
CREATE OR REPLACE FUNCTION email_taken(address text, by_account bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN address <> '' AND EXISTS (SELECT FROM account a WHERE lower(a.email) = lower(address) AND a.email <> ''
		AND a.kind = :ACCOUNT_USER AND a.deleted_at IS NULL AND a.id IS DISTINCT FROM by_account)
		AND NOT EXISTS (SELECT FROM account a WHERE a.id = by_account AND lower(a.email) = lower(address));
END $$;

-- 0 done, 1 the login is taken, 2 the email address is taken
CREATE OR REPLACE FUNCTION user_make(who actor, its_login text, its_email text, its_name text,
	suspended boolean)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	made bigint;
BEGIN
	PERFORM logins_lock();
	IF email_taken(its_email, NULL) THEN
		RETURN CASE WHEN login_taken(its_login, NULL) THEN 1 ELSE 2 END;
	END IF;
	made := account_create(who, :ACCOUNT_USER::smallint, its_login, its_email, its_name);
	IF made IS NULL THEN
		RETURN 1;
	ELSIF suspended THEN
		RETURN user_suspend(who, made, true, NULL);
	END IF;
	RETURN 0;
END $$;

-- Updates an account's profile. `changes` has the new values by column name.
-- 0 done, 1 no such account, 2 the email address belongs to another user
CREATE OR REPLACE FUNCTION profile_edit(who actor, which bigint, changes jsonb) RETURNS smallint LANGUAGE plpgsql AS $$
BEGIN
	PERFORM logins_lock();
	IF email_taken(changes ->> 'email', which) THEN
		RETURN 2;
	END IF;
	UPDATE account a SET (name, email, kept, updated_at) =
		(SELECT n.name, n.email, kept_merged(a.kept, changes), now() FROM jsonb_populate_record(a, changes) n)
	WHERE id = which AND deleted_at IS NULL;
	IF NOT FOUND THEN
		RETURN 1;
	END IF;
	PERFORM record(who, 'user.update', which, NULL, '{}');
	RETURN 0;
END $$;

-- Records an account's verified email address; '' or NULL removes it.
CREATE OR REPLACE FUNCTION address_know(which bigint, its_email text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM account_address WHERE account_id = which;
	IF its_email <> '' THEN
		INSERT INTO account_address (account_id, email) VALUES (which, lower(its_email));
	END IF;
END $$;

-- Sets a user's verified email address, for a site admin. Returns false if there is no such user.
CREATE OR REPLACE FUNCTION address_set(who actor, which bigint, its_email text) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	UPDATE account SET email = its_email, updated_at = now()
	WHERE id = which AND kind = :ACCOUNT_USER AND deleted_at IS NULL;
	IF FOUND THEN
		PERFORM address_know(which, its_email);
		PERFORM record(who, 'user.address_set', which, NULL, '{}');
		RETURN true;
	END IF;
	RETURN false;
END $$;

-- Sets a user's login, email address or both; NULL keeps a value. A refusal changes neither.
-- 0 done, 1 no such user, 2 the login is taken, 3 the email address is taken
CREATE OR REPLACE FUNCTION user_rename(who actor, p_account bigint, p_login text, p_email text)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	status smallint := 0;
BEGIN
	PERFORM logins_lock();
	IF email_taken(p_email, p_account) THEN
		RETURN 3;
	ELSIF p_login IS NOT NULL THEN
		status := account_rename(who, p_account, p_login);
	END IF;
	IF status = 0 AND p_email IS NOT NULL THEN
		status := CASE WHEN address_set(who, p_account, p_email) THEN 0 ELSE 1 END;
	END IF;
	RETURN status;
END $$;

-- Sets an imported address if the user has none, or marks it as verified if the user has already entered it. A
-- different address is kept. Returns false if there is nothing to do. With `dry`, changes nothing.
CREATE OR REPLACE FUNCTION address_import(who actor, its_login text, its_email text, dry boolean)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	which bigint := (SELECT a.id FROM account a
		WHERE a.login = its_login AND a.kind = :ACCOUNT_USER AND a.deleted_at IS NULL
		AND lower(a.email) IN ('', lower(its_email)));
BEGIN
	IF which IS NULL OR EXISTS (SELECT FROM account_address d WHERE d.account_id = which
		AND d.email = lower(its_email)) THEN
		RETURN false;
	END IF;
	RETURN dry OR address_set(who, which, its_email);
END $$;

-- Resolves a current or former repository name to the current one, or only the login if its_name is NULL. Returns NULLs
-- if nothing matches.
CREATE OR REPLACE FUNCTION name_now(its_login text, its_name text, OUT login text, OUT name text)
LANGUAGE plpgsql STABLE AS $$
DECLARE
	home bigint := (SELECT f.id FROM namespace_find(its_login) f);
	its_key text := lower(its_name COLLATE "C");
	there bigint;
BEGIN
	IF its_name IS NULL THEN
		login := (SELECT a.login FROM account a WHERE a.id = home);
		RETURN;
	END IF;
	there := coalesce((SELECT r.id FROM repository r WHERE r.owner_id = home AND r.key = its_key
			AND r.deleted_at IS NULL),
		(SELECT l.repository_id FROM repository_alias l WHERE l.owner_id = home AND l.key = its_key));
	SELECT a.login, r.name INTO login, name FROM (SELECT * FROM repository WHERE repository.id = there LIMIT 1) r
	CROSS JOIN LATERAL (SELECT l.login FROM account l WHERE l.id = r.owner_id LIMIT 1) a;
END $$;
