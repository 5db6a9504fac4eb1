-- OpenID Connect issuers: the rules that map a workload's token to a repository, and the identities with which users
-- sign in. deploy/docs/single-sign-on.md describes how identities are linked to accounts.

-- The issuer with this URL through which users sign in, whether or not it is enabled. NULL if there is none.
CREATE OR REPLACE FUNCTION sign_in_issuer(p_url text) RETURNS bigint LANGUAGE sql STABLE AS $$
	SELECT i.id FROM issuer i WHERE i.url = p_url
	AND (EXISTS (SELECT FROM issuer_sign_in s WHERE s.issuer_id = i.id)
		OR EXISTS (SELECT FROM directory d WHERE d.issuer_id = i.id))
$$;

-- The issuer that a URL stands for in identities: the one through which users sign in, or else the oldest.
CREATE OR REPLACE FUNCTION identity_issuer(p_url text) RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN coalesce(sign_in_issuer(p_url), (SELECT min(i.id) FROM issuer i WHERE i.url = p_url));
END $$;

-- Of the issuers with one URL, only one can be used for signing in.
CREATE OR REPLACE FUNCTION sign_in_issuer_unique() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
DECLARE
	its_url text := (SELECT i.url FROM issuer i WHERE i.id = NEW.issuer_id);
BEGIN
	PERFORM FROM issuer i WHERE i.url = its_url ORDER BY i.id FOR NO KEY UPDATE;
	IF sign_in_issuer(its_url) <> NEW.issuer_id THEN
		RAISE EXCEPTION 'another issuer with this URL is used for signing in' USING ERRCODE = 'PH409';
	END IF;
	RETURN NEW;
END $$;

-- Creates an issuer from the columns and the robot_rules in p_fields. Returns NULL if an issuer with this URL and
-- audience exists.
CREATE OR REPLACE FUNCTION issuer_add(who actor, p_fields jsonb) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	i issuer := jsonb_populate_record(NULL::issuer,
		'{"jwks_url": "", "jwks": "", "algorithms": 7, "rules": "[]", "enabled": true}' || p_fields);
BEGIN
	INSERT INTO issuer (url, audience, jwks_url, jwks, algorithms, rules, enabled)
	VALUES (i.url, i.audience, i.jwks_url, i.jwks, i.algorithms, i.rules, i.enabled)
	ON CONFLICT DO NOTHING
	RETURNING id INTO i.id;
	IF i.id IS NOT NULL THEN
		PERFORM robot_rules_set(who, i, (p_fields ->> 'robot_rules')::json, true);
		PERFORM record(who, 'issuer.create', NULL, NULL, jsonb_build_object('issuer', i.id, 'url',
			i.url, 'audience', i.audience, 'enabled', i.enabled, 'rules', issuer_rules(i.id)::text));
	END IF;
	RETURN i.id;
END $$;

-- Whether a change of the URL would hand subjects or groups to another provider, or lose the IDs that CI jobs are bound
-- to. URLs that differ only in a trailing slash have the same discovery document, and so the same provider.
CREATE OR REPLACE FUNCTION issuer_url_bound(p_issuer issuer, p_url text) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT EXISTS (SELECT FROM ci_identity c WHERE c.issuer = p_issuer.url)
		OR rtrim(p_issuer.url, '/') <> rtrim(p_url, '/') AND p_issuer.id IN (
			SELECT issuer_id FROM account_identity UNION ALL SELECT issuer_id FROM identity_request
			UNION ALL SELECT issuer_id FROM group_mapping UNION ALL SELECT issuer_id FROM organization_sso)
$$;

-- Updates an issuer. Disabling it or changing its URL ends its sessions and tokens. 0 done, 1 no such issuer, 2 it was
-- changed after p_version, 3 another issuer has the same URL and audience, 4 issuer_url_bound(), 5 users sign in
-- through another issuer with the new URL.
CREATE OR REPLACE FUNCTION issuer_update(who actor, p_id bigint, p_version bigint, p_fields jsonb)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	was issuer := (SELECT x FROM issuer x WHERE x.id = p_id);
	i issuer := jsonb_populate_record(was, p_fields);
	ended bigint := 0;
BEGIN
	i.url := coalesce(p_fields ->> 'new_url', was.url);
	IF i.url <> was.url THEN
		PERFORM FROM issuer x WHERE x.id = p_id OR x.url = i.url ORDER BY x.id FOR UPDATE;
		IF issuer_url_bound(was, i.url) THEN
			RETURN 4;
		ELSIF sign_in_issuer(was.url) = p_id AND sign_in_issuer(i.url) IS NOT NULL THEN
			RETURN 5;
		END IF;
	END IF;
	IF EXISTS (SELECT FROM issuer x WHERE x.url = i.url AND x.audience = i.audience AND x.id <> p_id) THEN
		RETURN 3;
	END IF;
	-- Separately, because each assignment of the URL adds to name_history.
	UPDATE issuer SET url = i.url, audience = i.audience WHERE id = p_id AND version = p_version AND url <> i.url;
	UPDATE issuer SET audience = i.audience, jwks_url = i.jwks_url, jwks = i.jwks, algorithms = i.algorithms,
		rules = i.rules, enabled = i.enabled, version = version + 1, updated_at = now()
	WHERE id = p_id AND version = p_version;
	IF NOT FOUND THEN
		RETURN CASE WHEN EXISTS (SELECT FROM issuer WHERE id = p_id) THEN 2 ELSE 1 END;
	END IF;
	PERFORM robot_rules_set(who, i, (p_fields ->> 'robot_rules')::json,
		(i.enabled, i.audience, i.url) <> (was.enabled, was.audience, was.url));
	IF NOT i.enabled OR i.url <> was.url THEN
		PERFORM issuer_sessions_end(p_id);
		ended := issuer_tokens_end(p_id);
	END IF;
	PERFORM record(who, 'issuer.change', NULL, NULL, jsonb_build_object('issuer', p_id, 'audience',
		i.audience, 'enabled', i.enabled, 'rules', issuer_rules(p_id)::text, 'tokens_ended', ended)
		|| jsonb_strip_nulls(jsonb_build_object('url', nullif(i.url, was.url))));
	RETURN 0;
END $$;

-- The value of former_identity.provider for an issuer. Directories share one, because their URLs can change.
CREATE OR REPLACE FUNCTION identity_provider(p_issuer bigint) RETURNS text LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN x.url ~ '^ldap' THEN 'ldap' ELSE x.url END FROM issuer x WHERE x.id = p_issuer
$$;

-- Records an identity that is being unlinked, for identity_link().
CREATE OR REPLACE FUNCTION identity_remember(i account_identity) RETURNS void LANGUAGE sql AS $$
	INSERT INTO former_identity SELECT i.account_id, identity_provider(i.issuer_id), i.subject
	WHERE i.issuer_id IS NOT NULL ON CONFLICT DO NOTHING
$$;

-- Compares a subject with the current and former identities of an account. True: the account has had another subject
-- of this provider. False: its other identities are at other providers. NULL: it has had no other identity.
CREATE OR REPLACE FUNCTION identity_succeeds(p_account bigint, p_issuer bigint, p_subject text)
RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT bool_or(o.same) FROM (
		SELECT x.url = (SELECT n.url FROM issuer n WHERE n.id = p_issuer), i.subject
		FROM account_identity i JOIN issuer x ON x.id = i.issuer_id WHERE i.account_id = p_account
		UNION ALL
		SELECT f.provider = identity_provider(p_issuer), f.subject FROM former_identity f
		WHERE f.account_id = p_account
	) o (same, subject) WHERE NOT (o.same AND o.subject = p_subject)
$$;

-- Whether a link may pass the account to someone else: to another subject of the same provider, or to any new identity
-- after the account has lost its access. Such a link is never made automatically.
CREATE OR REPLACE FUNCTION identity_may_be_namesake(p_account bigint, p_issuer bigint, p_subject text)
RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT succeeds IS NOT NULL AND (succeeds OR (account_state(p_account)).state <> 'active')
	FROM identity_succeeds(p_account, p_issuer, p_subject) succeeds
$$;

-- Links a subject to an account. Returns NULLs if the subject is already linked. The caller holds logins_lock().
--
-- Credentials belong to a person, so they are revoked if the account may be passing to someone else.
CREATE OR REPLACE FUNCTION identity_link(who actor, p_account bigint, p_issuer bigint, p_subject text, p_by text)
RETURNS account_identity LANGUAGE plpgsql AS $$
DECLARE
	namesake boolean := identity_may_be_namesake(p_account, p_issuer, p_subject);
	i account_identity;
BEGIN
	INSERT INTO account_identity (issuer_id, subject, account_id) VALUES (p_issuer, p_subject, p_account)
	ON CONFLICT (issuer_id, subject) DO NOTHING RETURNING * INTO i;
	IF NOT FOUND THEN
		RETURN i;
	END IF;
	PERFORM record(who, 'user.identity_add', p_account, NULL, jsonb_strip_nulls(jsonb_build_object(
		'identity', i.id, 'issuer', p_issuer, 'subject', p_subject, 'by', p_by)));
	IF namesake THEN
		PERFORM credentials_revoke(who, p_account, 'new_identity')
		WHERE who.account_id IS DISTINCT FROM p_account;
		DELETE FROM former_identity WHERE account_id = p_account;
	END IF;
	RETURN i;
END $$;

-- Deletes an issuer and ends its sessions. Organizations that used it lose single sign-on and its token authorizations.
CREATE OR REPLACE FUNCTION issuer_delete(who actor, which bigint) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	was text;
BEGIN
	SELECT url INTO was FROM issuer WHERE id = which FOR UPDATE;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	PERFORM issuer_sessions_end(which);
	PERFORM FROM organization_sso WHERE issuer_id = which FOR UPDATE;	-- waits for token_sso_authorize()
	DELETE FROM token_sso WHERE organization_id IN (SELECT o.organization_id FROM organization_sso o
		WHERE o.issuer_id = which);
	DELETE FROM organization_sso WHERE issuer_id = which;
	PERFORM logins_lock();
	PERFORM group_backlog_add(g, false) FROM group_mapping g WHERE g.issuer_id = which;
	DELETE FROM group_mapping WHERE issuer_id = which;
	PERFORM identity_remember(i) FROM account_identity i WHERE i.issuer_id = which;
	DELETE FROM account_identity WHERE issuer_id = which;
	PERFORM group_backlog_apply(who, NULL);
	DELETE FROM issuer_sign_in WHERE issuer_id = which;
	PERFORM robot_rules_set(who, x, '[]', true) FROM issuer x WHERE x.id = which;
	DELETE FROM issuer WHERE id = which;
	PERFORM record(who, 'issuer.delete', NULL, NULL, jsonb_build_object('issuer', which, 'url', was,
		'tokens_ended', issuer_tokens_end(which)));
	RETURN true;
END $$;

-- Deletes an identity, and revokes the sessions and token authorizations that came from it.
CREATE OR REPLACE FUNCTION identity_end(which bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	i account_identity;
BEGIN
	DELETE FROM account_identity WHERE id = which RETURNING * INTO i;
	PERFORM identity_remember(i);
	UPDATE token SET revoked_at = now() WHERE revoked_at IS NULL
	AND id IN (SELECT s.token_id FROM session s WHERE s.identity_id = which);
	DELETE FROM token_sso s USING token t WHERE t.account_id = i.account_id AND s.token_id = t.id
	AND s.organization_id IN (SELECT o.organization_id FROM organization_sso o WHERE o.issuer_id = i.issuer_id);
END $$;

-- status: 0 done, 1 no such active user, 2 no such issuer, 3 the subject is already linked to an account
CREATE OR REPLACE FUNCTION identity_add(who actor, owner bigint, of_issuer text, its_subject text,
	OUT status smallint, OUT id bigint)
LANGUAGE plpgsql AS $$
DECLARE
	its_issuer bigint;
BEGIN
	SELECT x.id INTO its_issuer FROM issuer x WHERE x.id = identity_issuer(of_issuer) FOR SHARE;
	IF NOT FOUND THEN
		status := :IDENTITY_NO_ISSUER;
		RETURN;
	END IF;
	PERFORM logins_lock();
	PERFORM 1 FROM account a WHERE a.id = owner AND a.kind = :ACCOUNT_USER AND a.deleted_at IS NULL FOR KEY SHARE;
	IF NOT FOUND THEN
		status := :IDENTITY_NO_ACCOUNT;
		RETURN;
	END IF;
	id := (identity_link(who, owner, its_issuer, its_subject, NULL)).id;
	status := CASE WHEN id IS NULL THEN :IDENTITY_TAKEN ELSE :IDENTITY_ADDED END;
END $$;

-- Returns false if the account has no such identity.
CREATE OR REPLACE FUNCTION identity_remove(who actor, owner bigint, which bigint)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	i account_identity;
BEGIN
	SELECT * INTO i FROM account_identity WHERE id = which AND account_id = owner FOR UPDATE;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	PERFORM identity_end(which);
	PERFORM groups_reconcile(who, owner, false);
	PERFORM record(who, 'user.identity_remove', owner, NULL, jsonb_build_object('identity', which,
		'issuer', i.issuer_id, 'subject', i.subject));
	RETURN true;
END $$;

-- Revokes the sessions that were opened through an issuer.
CREATE OR REPLACE FUNCTION issuer_sessions_end(which bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE token SET revoked_at = now() WHERE revoked_at IS NULL AND id IN (SELECT s.token_id
		FROM account_identity i JOIN session s ON s.identity_id = i.id WHERE i.issuer_id = which);
END $$;

-- Disables sign-in through an issuer. Its identities are kept, in case it is enabled again. Returns false if it was not
-- enabled.
CREATE OR REPLACE FUNCTION issuer_sign_in_unset(who actor, which bigint) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	PERFORM 1 FROM issuer WHERE id = which FOR NO KEY UPDATE;
	DELETE FROM issuer_sign_in WHERE issuer_id = which;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	PERFORM issuer_sessions_end(which);
	PERFORM record(who, 'issuer.sign_in_unset', NULL, NULL, jsonb_build_object('issuer', which));
	RETURN true;
END $$;

-- Sets the URL of an organization's single sign-on issuer; NULL removes it. A change revokes all token authorizations.
-- 0 done, 1 no such organization, 2 denied, 3 no enabled issuer with this URL supports sign-in, 4 the organization
-- requires single sign-on
CREATE OR REPLACE FUNCTION organization_sso_set(who actor, which bigint, its_issuer text)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	o account;
	it bigint;
BEGIN
	SELECT * INTO o FROM account
	WHERE id = which AND kind = :ACCOUNT_ORGANIZATION AND deleted_at IS NULL FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		RETURN 1;
	ELSIF NOT is_owner(who, which) THEN
		RETURN 2;
	ELSIF its_issuer IS NULL AND o.sso_required THEN
		RETURN 4;
	END IF;
	SELECT x.id INTO it FROM issuer x WHERE x.id = sign_in_issuer(its_issuer) AND x.enabled FOR SHARE;
	IF it IS NULL AND its_issuer IS NOT NULL THEN
		RETURN 3;
	ELSIF it IS NOT DISTINCT FROM (SELECT s.issuer_id FROM organization_sso s
			WHERE s.organization_id = which FOR UPDATE) THEN
		RETURN 0;
	END IF;
	DELETE FROM organization_sso WHERE organization_id = which;
	DELETE FROM token_sso WHERE organization_id = which;
	IF it IS NOT NULL THEN
		INSERT INTO organization_sso (organization_id, issuer_id) VALUES (which, it);
	END IF;
	PERFORM record(who, 'org.sso_set', which, NULL, jsonb_build_object('issuer', its_issuer));
	RETURN 0;
END $$;

-- Revokes an issuer's valid tokens and returns their number. The caller has locked the issuer's row.
CREATE OR REPLACE FUNCTION issuer_tokens_end(which bigint) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	ended bigint;
BEGIN
	UPDATE token SET revoked_at = now()
	WHERE issuer_id = which AND expires_at > now() AND revoked_at IS NULL;
	GET DIAGNOSTICS ended = ROW_COUNT;
	RETURN ended;
END $$;

-- Records a user's name in an external system. Returns NULL if the name is already linked or is invalid.
CREATE OR REPLACE FUNCTION outside_name_note(who actor, owner bigint, outside text)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	made bigint;
BEGIN
	INSERT INTO account_identity (issuer_id, subject, account_id) SELECT NULL::bigint, outside, owner
	WHERE length(outside) BETWEEN 1 AND 255
	ON CONFLICT (subject) WHERE issuer_id IS NULL DO NOTHING RETURNING id INTO made;
	IF made IS NOT NULL THEN
		PERFORM record(who, 'user.identity_add', owner, NULL,
			jsonb_build_object('identity', made, 'subject', outside));
	END IF;
	RETURN made;
END $$;

-- identity_add() without an issuer. Forge sync then accepts the forge user who has this name now.
-- status: 0 done, 1 no such active user, 3 the name is already linked
CREATE OR REPLACE FUNCTION outside_name_add(who actor, owner bigint, outside text, OUT status smallint,
	OUT id bigint)
LANGUAGE plpgsql AS $$
BEGIN
	PERFORM 1 FROM account a WHERE a.id = owner AND a.kind = :ACCOUNT_USER AND a.deleted_at IS NULL FOR KEY SHARE;
	IF NOT FOUND THEN
		status := 1;
		RETURN;
	END IF;
	UPDATE organization_forge f SET user_names = f.user_names - ARRAY(SELECT n.key FROM jsonb_each(f.user_names) n
		WHERE n.value = jsonb_build_array(outside, owner))
	WHERE jsonb_build_array(outside, owner) IN (SELECT n.value FROM jsonb_each(f.user_names) n);
	IF FOUND THEN
		DELETE FROM account_identity i
		WHERE i.issuer_id IS NULL AND i.subject = outside AND i.account_id = owner;
	END IF;
	id := outside_name_note(who, owner, outside);
	status := CASE WHEN id IS NULL THEN 3 ELSE 0 END;
END $$;

-- Finds the user with this external name, whose login here would be its_login. status: 0 found, and `login` is the
-- user's; 1 the login is free; 2 the login belongs to an account that does not have this external name;
-- `login` is then set only if it is an invited account.
CREATE OR REPLACE FUNCTION outside_name_find(outside text, its_login text, OUT status smallint, OUT id bigint,
	OUT login text)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	SELECT a.id, a.login INTO outside_name_find.id, outside_name_find.login
	FROM account_identity i JOIN account a ON a.id = i.account_id
	WHERE i.issuer_id IS NULL AND i.subject = outside AND a.deleted_at IS NULL;
	IF NOT FOUND AND outside = its_login THEN
		SELECT a.id, a.login INTO outside_name_find.id, outside_name_find.login
		FROM account a WHERE a.login = its_login AND a.deleted_at IS NULL;
		IF EXISTS (SELECT FROM invited_account v WHERE v.account_id = outside_name_find.id) THEN
			id := NULL;
		END IF;
	END IF;
	status := CASE WHEN outside_name_find.id IS NOT NULL THEN 0 WHEN login_taken(its_login, NULL) THEN 2 ELSE 1 END;
END $$;

-- account_create() for a user with this external name, which need not be a valid login.
CREATE OR REPLACE FUNCTION outside_account_create(who actor, its_login text, outside text, its_email text)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	made bigint := account_create(who, :ACCOUNT_USER::smallint, its_login, its_email, NULL);
BEGIN
	IF made IS NOT NULL THEN
		PERFORM outside_name_note(who, made, outside);
	END IF;
	RETURN made;
END $$;

-- Whether an account's login was derived from another external name than p_name. Different names, such as john.doe and
-- john-doe, give the same login. A sign-in that creates an account records only a name that differs from the login.
CREATE OR REPLACE FUNCTION outside_name_differs(p_account bigint, p_name text) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT EXISTS (SELECT FROM account a WHERE a.id = p_account AND coalesce(
		(SELECT bool_and(i.subject <> lower(p_name COLLATE "C")) FROM account_identity i
			WHERE i.account_id = a.id AND i.issuer_id IS NULL
			AND translate(split_part(i.subject, '@', 1), '._ ', '---') = a.login),
		a.login <> lower(p_name COLLATE "C") AND EXISTS (SELECT FROM account_identity i
			WHERE i.account_id = a.id AND i.issuer_id IS NOT NULL AND i.created_at = a.created_at)))
$$;

-- Finds the existing account that matches an issuer's claims, according to its `links` setting. `other` is NULL if none
-- matches. Otherwise status is 0, 4 (suspended, or refused by a provider), 5 (a site admin, whom only a site admin can
-- link), 6 (the account is linked to another subject of this issuer) or 7 (the address matches, but the provider is
-- not declared to verify addresses).
CREATE OR REPLACE FUNCTION identity_meant(which bigint, subject_login text, address text, OUT status smallint,
	OUT other bigint, OUT how text)
LANGUAGE plpgsql AS $$
DECLARE
	found bigint[];
	a account;
	verifies boolean;
BEGIN
	SELECT s.links, s.verifies_email INTO how, verifies FROM issuer_sign_in s WHERE s.issuer_id = which
	UNION ALL SELECT 'subject', false FROM directory d WHERE d.issuer_id = which AND d.link_by_username;
	IF how = 'email' AND address <> '' THEN
		found := ARRAY(SELECT l.id FROM account_address d JOIN account l ON l.id = d.account_id
			WHERE d.email = lower(address) AND lower(l.email) = d.email
				AND l.kind = :ACCOUNT_USER AND l.deleted_at IS NULL
			LIMIT 2);
	ELSIF how = 'subject' THEN
		found := ARRAY(SELECT l.id FROM account l
			WHERE l.login = subject_login AND l.kind = :ACCOUNT_USER AND l.deleted_at IS NULL
			AND NOT EXISTS (SELECT FROM invited_account v WHERE v.account_id = l.id));
	END IF;
	IF cardinality(found) <> 1 OR found IS NULL THEN	-- an address of several accounts matches none
		RETURN;
	END IF;
	SELECT * INTO a FROM account l WHERE l.id = found[1] FOR NO KEY UPDATE;
	other := a.id;
	status := CASE WHEN a.site_admin OR a.auditor THEN 5 WHEN a.suspended_at IS NOT NULL THEN 4
		WHEN (account_state(a.id)).reason = 'provider_refused' THEN 4
		WHEN EXISTS (SELECT FROM account_identity i WHERE i.issuer_id = which AND i.account_id = a.id) THEN 6
		-- Two domains can give the same username to different people.
		WHEN EXISTS (SELECT FROM directory d WHERE d.issuer_id = which) AND EXISTS (
			SELECT FROM account_identity i JOIN directory d ON d.issuer_id = i.issuer_id
			JOIN issuer s ON s.id = i.issuer_id AND s.enabled WHERE i.account_id = a.id) THEN 6
		-- An OpenID Connect sign-in asks for no code, so an automatic link would bypass the second factor.
		WHEN two_factor_enrolled(a.id) AND NOT EXISTS (SELECT FROM directory d WHERE d.issuer_id = which)
			THEN CASE how WHEN 'email' THEN 7 ELSE 5 END
		WHEN how = 'email' AND NOT verifies THEN 7 ELSE 0 END;
END $$;

-- Signs in a user whom an issuer has authenticated, and links or creates the account if necessary.
-- address: the email address that the issuer has verified, or NULL. subject_login: the subject as a login. its_login:
-- the login of a new account; NULL creates none. outside: the external name from which its_login was derived. login:
-- the session's user, or the conflicting login. linked: how the account was linked, if it was just now.
-- status: 0 done, 1 the issuer is not enabled, 2 no account is linked, 3 the login is taken, 4 the account is
-- suspended, 5 it is a site admin, whom only a site admin can link, 6 it is linked to another subject of this issuer.
-- Status 2 with linked = 'email': the address matches an account, which must confirm the link. Gateways of the previous
-- release report that as an unknown identity, which a site admin can link.
CREATE OR REPLACE FUNCTION identity_enter(who actor, which bigint, its_subject text, subject_login text,
	its_login text, outside text, its_name text, its_email text, address text, its_hash bytea, its_scopes integer,
	its_idle interval, its_life interval, its_remote text, its_agent text, OUT status smallint, OUT login text,
	OUT linked text)
LANGUAGE plpgsql AS $$
DECLARE
	i account_identity;
	m record;
	verifies boolean;
BEGIN
	-- Serializes with a change that disables the issuer.
	PERFORM 1 FROM issuer WHERE id = which AND enabled FOR SHARE;
	IF FOUND THEN
		SELECT s.verifies_email INTO verifies FROM issuer_sign_in s WHERE s.issuer_id = which
		UNION ALL SELECT false FROM directory d WHERE d.issuer_id = which;
	END IF;
	IF NOT FOUND THEN
		status := :IDENTITY_ISSUER_ENDED;
		RETURN;
	END IF;
	SELECT * INTO i FROM account_identity WHERE issuer_id = which AND subject = its_subject FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		PERFORM logins_lock();	-- as in account_create(); it also excludes a concurrent first sign-in
		SELECT * INTO i FROM account_identity WHERE issuer_id = which AND subject = its_subject;
	END IF;
	IF i.id IS NULL THEN
		m := identity_meant(which, subject_login, address);
		i.account_id := m.other;
		IF m.status = 0 AND identity_may_be_namesake(m.other, which, its_subject) THEN
			-- The user can confirm only an email match. Any other needs a site admin.
			m.status := CASE WHEN m.how = 'email' THEN 7 ELSE :IDENTITY_LOGIN_TAKEN END;
		END IF;
		IF m.status = 0 AND m.how = 'subject' AND outside_name_differs(m.other,
				CASE identity_provider(which) WHEN 'ldap' THEN outside ELSE its_subject END) THEN
			m.status := :IDENTITY_LOGIN_TAKEN;
		END IF;
		IF m.status = 7 THEN
			status := :IDENTITY_UNKNOWN;
			linked := m.how;
			RETURN;
		ELSIF m.status > 0 THEN
			status := m.status;
			login := (SELECT a.login FROM account a WHERE a.id = m.other);
			RETURN;
		ELSIF m.other IS NOT NULL THEN
			linked := m.how;
		ELSIF its_login IS NULL THEN
			status := :IDENTITY_UNKNOWN;
			RETURN;
		ELSE
			i.account_id := account_create(who, :ACCOUNT_USER::smallint, its_login, its_email, its_name);
			IF i.account_id IS NULL THEN
				status := :IDENTITY_LOGIN_TAKEN;
				login := its_login;
				RETURN;
			END IF;
			PERFORM address_know(i.account_id,
				CASE WHEN verifies AND lower(its_email) = lower(address) THEN its_email END);
			-- A login that differs from the provider's by more than separators may be someone else's name.
			INSERT INTO invited_account (account_id) SELECT i.account_id
			WHERE its_login IS DISTINCT FROM translate(split_part(outside, '@', 1), '._ ', '---');
		END IF;
		i := identity_link(who, i.account_id, which, its_subject, coalesce(linked, 'sign_in'));
		IF linked IS NULL AND NOT login_taken(outside, NULL) THEN
			PERFORM outside_name_note(who, i.account_id, outside);
		END IF;
	END IF;
	-- While GitHub suspends the user, no provider's sign-in lifts the block.
	IF EXISTS (SELECT FROM github_organization g JOIN account_identity o USING (issuer_id)
			WHERE o.account_id = i.account_id AND o.subject = ANY (g.suspended))
			AND (account_state(i.account_id)).state <> 'active' THEN
		status := :IDENTITY_SUSPENDED;
		login := (SELECT a.login FROM account a WHERE a.id = i.account_id);
		RETURN;
	END IF;
	-- Another subject of this issuer has used the account in the meantime, and has lost access.
	IF EXISTS (SELECT FROM account_identity o WHERE o.account_id = i.account_id AND o.issuer_id = which
			AND o.last_used_at > coalesce(i.last_used_at, i.created_at))
			AND (account_state(i.account_id)).state = 'blocked' THEN
		PERFORM credentials_revoke(who, i.account_id, 'new_identity');
	END IF;
	UPDATE account_identity SET last_used_at = now(), verified_at = now(), ended_at = NULL, ends_delegations = false
	WHERE id = i.id;
	UPDATE account_identity SET creates_matches = its_login IS NOT NULL
	WHERE id = i.id AND coalesce(creates_matches, false) <> (its_login IS NOT NULL)
	AND EXISTS (SELECT FROM issuer_sign_in s WHERE s.issuer_id = which AND s.creates <> 'null');
	SELECT a.login INTO login FROM account a WHERE a.id = i.account_id;
	status := CASE WHEN session_make(who, i.account_id, i.id, its_hash, its_scopes, its_idle, its_life, login,
		its_remote, its_agent) IS NULL THEN :IDENTITY_SUSPENDED ELSE :IDENTITY_SIGNED_IN END;
END $$;

-- Has the issuer changed how it identifies users since the account was created, linked to it or last signed in?
CREATE OR REPLACE FUNCTION identity_subject_outdated(p_account bigint, p_issuer bigint)
RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT EXISTS (SELECT FROM issuer_sign_in s WHERE s.issuer_id = p_issuer AND s.subjects_since > ALL (
		SELECT a.created_at FROM account a WHERE a.id = p_account
		UNION ALL SELECT coalesce(i.last_used_at, i.created_at) FROM account_identity i
		WHERE i.account_id = p_account AND i.issuer_id = p_issuer))
$$;

-- The login of a separate account for a subject whom identity_enter() has refused because of the account p_holder.
-- NULL if an account that has lost its access may be the same person's, who must not escape a suspension this way.
CREATE OR REPLACE FUNCTION identity_separate_login(p_issuer bigint, p_subject text, p_login text, p_holder text,
	p_email text)
RETURNS text LANGUAGE plpgsql AS $$
BEGIN
	IF EXISTS (SELECT FROM account_identity WHERE issuer_id = p_issuer AND subject = p_subject)
		OR EXISTS (SELECT FROM unnest((namespace_find(p_holder)).id || ARRAY(
				SELECT a.id FROM account a WHERE lower(a.email) = lower(p_email) AND a.email <> ''
				AND a.kind = :ACCOUNT_USER AND a.deleted_at IS NULL
				UNION SELECT f.account_id FROM former_identity f
				WHERE f.subject = p_subject AND f.provider = identity_provider(p_issuer))) o (id)
			WHERE (account_state(o.id)).state <> 'active'
			AND (identity_succeeds(o.id, p_issuer, p_subject) IS NOT TRUE
				OR identity_subject_outdated(o.id, p_issuer))) THEN
		RETURN NULL;
	END IF;
	RETURN login_unused(p_login, '');
END $$;

-- Active users who once satisfied `creates.match` and no longer do. A sign-in checks all claims. Renewals store only
-- the groups, so those are compared here.
CREATE OR REPLACE FUNCTION problems_of_admissions() RETURNS TABLE (code text, detail text) LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN QUERY WITH rule AS MATERIALIZED (
		SELECT x.id, x.url, ARRAY(SELECT replace(regexp_replace(p #>> '{}', '[%_\\]', '\\\&', 'g'), '*', '%')
			FROM jsonb_path_query(s.creates::jsonb -> 'match' -> s.groups_claim, '$[*]') p) AS patterns
		FROM issuer_sign_in s JOIN issuer x ON x.id = s.issuer_id AND x.enabled WHERE s.creates <> 'null'
	), unmatched AS MATERIALIZED (
		SELECT DISTINCT r.url, i.account_id FROM rule r JOIN account_identity i ON i.issuer_id = r.id
		WHERE i.creates_matches IS NOT NULL AND i.groups_unknown_since IS NULL
		AND (NOT i.creates_matches OR r.patterns <> '{}' AND NOT i.groups && r.patterns
			AND NOT EXISTS (SELECT FROM unnest(i.groups) g WHERE g LIKE ANY (r.patterns))))
	SELECT 'users_outside_creation_rule', format('%s: affected users: %s, including %s', u.url, count(*),
		array_to_string((array_agg(a.login ORDER BY a.login))[1:10], ', '))
	FROM unmatched u JOIN account a ON a.id = u.account_id
	WHERE (account_state(u.account_id)).state = 'active' GROUP BY u.url;
END $$;

-- Stores a first sign-in that waits for confirmation, for the browser in which it took place. With an empty
-- p_email it matches no account, and waits for invitation_sign_up().
CREATE OR REPLACE FUNCTION identity_request_create(who actor, p_browser bytea, p_issuer_id bigint, p_subject text,
	p_username text, p_email text, p_life interval)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM logins_lock();
	DELETE FROM identity_request WHERE ends_at < now();
	INSERT INTO identity_request (issuer_id, subject, browser, username, email, ends_at)
	VALUES (p_issuer_id, p_subject, p_browser, left(p_username, 255), p_email, now() + p_life)
	ON CONFLICT (issuer_id, subject) DO UPDATE SET browser = p_browser, username = excluded.username,
		email = p_email, ends_at = excluded.ends_at;
	PERFORM record(who, 'user.identity_request', (identity_meant(p_issuer_id, NULL, p_email)).other, NULL,
		jsonb_build_object('issuer', p_issuer_id, 'subject', p_subject, 'username', left(p_username, 255)))
	WHERE p_email <> '';
END $$;

-- Links the requested identity to the actor's account, if its address still selects that account, or if it is a GitHub
-- user whom the actor has asked to link.
-- 0 done, 1 this browser has no such request, 2 the account may not confirm it
CREATE OR REPLACE FUNCTION identity_request_confirm(who actor, p_browser bytea, p_issuer text, p_subject text)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	which bigint;
	address text;
BEGIN
	SELECT id INTO which FROM issuer WHERE id = sign_in_issuer(p_issuer) AND enabled FOR SHARE;
	PERFORM logins_lock();
	SELECT email INTO address FROM identity_request
	WHERE issuer_id = which AND subject = p_subject AND browser = p_browser AND ends_at > now();
	IF NOT FOUND THEN
		RETURN 1;
	END IF;
	PERFORM FROM identity_meant(which, NULL, address) m WHERE m.other = who.account_id AND m.status IN (0, 7);
	IF NOT FOUND AND NOT github_link_allowed(who.token_id, which) THEN
		RETURN 2;
	END IF;
	DELETE FROM identity_request WHERE issuer_id = which AND subject = p_subject;
	RETURN (SELECT least(a.status, 1) FROM identity_add(who, who.account_id, p_issuer, p_subject) a);
END $$;

-- Replaces an issuer's sign-in settings, including how its users are matched to existing accounts, with the columns in
-- p_fields or their defaults. A NULL p_secret keeps the secret. Without `renewal`, renewal stays as it is, together
-- with what the provider needs for it; a new provider takes these from the member `offered`. Returns false if there is
-- no such issuer.
CREATE OR REPLACE FUNCTION issuer_sign_in_store(who actor, p_issuer_id bigint, p_fields jsonb, p_secret text)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	s issuer_sign_in := jsonb_populate_record(NULL::issuer_sign_in, jsonb_build_object('authorization_url', '',
		'token_url', '', 'scopes', 'openid', 'subject_claim', 'sub', 'creates', 'null', 'links', '',
		'verifies_email', false, 'groups_claim', 'groups', 'renewal', false, 'renewal_consent', false,
		'renewal_interval', 1800, 'renewal_limit', 2592000) || p_fields);
	was issuer_sign_in;
	usual issuer_sign_in;
BEGIN
	PERFORM 1 FROM issuer WHERE id = p_issuer_id AND url !~ '^ldap' FOR NO KEY UPDATE;
	IF NOT FOUND OR EXISTS (SELECT FROM github_app WHERE issuer_id = p_issuer_id) THEN
		RETURN false;
	END IF;
	SELECT * INTO was FROM issuer_sign_in WHERE issuer_id = p_issuer_id;
	IF NOT FOUND AND p_fields @> '{"existed": true}' THEN	-- the request starts over, and asks for an offer
		RAISE EXCEPTION 'the sign-in settings were deleted meanwhile' USING ERRCODE = 'PH401';
	END IF;
	usual := CASE WHEN FOUND THEN was ELSE jsonb_populate_record(was, p_fields -> 'offered') END;
	IF usual.renewal AND NOT p_fields ? 'renewal' THEN
		s.renewal := true;
		s.renewal_consent := coalesce((p_fields ->> 'renewal_consent')::boolean, usual.renewal_consent);
		IF 'offline_access' = ANY (string_to_array(usual.scopes, ' '))
			AND 'offline_access' <> ALL (string_to_array(s.scopes, ' ')) THEN
			s.scopes := s.scopes || ' offline_access';
		END IF;
	END IF;
	INSERT INTO issuer_sign_in AS n (issuer_id, client_id, client_secret, authorization_url, token_url,
					 scopes, subject_claim, creates, links, verifies_email, groups_claim,
					 renewal, renewal_consent, renewal_interval, renewal_limit, subjects_since)
	VALUES (p_issuer_id, s.client_id, coalesce(p_secret, ''), s.authorization_url, s.token_url, s.scopes,
		s.subject_claim, s.creates, s.links, s.verifies_email, s.groups_claim,
		s.renewal, s.renewal_consent, s.renewal_interval, s.renewal_limit, now())
	ON CONFLICT (issuer_id) DO UPDATE SET client_id = s.client_id,
		client_secret = coalesce(p_secret, n.client_secret), authorization_url = s.authorization_url,
		token_url = s.token_url, scopes = s.scopes, subject_claim = s.subject_claim, creates = s.creates,
		links = s.links, verifies_email = s.verifies_email, groups_claim = s.groups_claim,
		renewal = s.renewal, renewal_consent = s.renewal_consent, renewal_interval = s.renewal_interval,
		renewal_limit = s.renewal_limit, updated_at = now(),
		subjects_since = CASE WHEN (n.subject_claim, n.client_id) = (s.subject_claim, s.client_id)
			THEN n.subjects_since ELSE now() END;
	PERFORM renewal_limits_start(n) FROM issuer_sign_in n JOIN issuer x ON x.id = n.issuer_id
	WHERE was.issuer_id IS NULL AND x.id = p_issuer_id AND (x.enabled OR n.renewal);
	PERFORM record(who, 'issuer.sign_in_set', NULL, NULL, jsonb_build_object('issuer', p_issuer_id, 'client_id',
		s.client_id, 'secret', p_secret IS NOT NULL, 'subject_claim', s.subject_claim,
		'creates', s.creates, 'links', s.links, 'groups_claim', s.groups_claim, 'renewal', s.renewal));
	IF s.verifies_email <> coalesce(was.verifies_email, false) THEN
		PERFORM record(who, 'issuer.verifies_email_set', NULL, NULL,
			jsonb_build_object('issuer', p_issuer_id, 'verifies_email', s.verifies_email));
	END IF;
	RETURN true;
END $$;

-- issuer_sign_in_store() for the columns in p_fields only; null selects the default. Returns false if the issuer has no
-- sign-in settings.
CREATE OR REPLACE FUNCTION issuer_sign_in_update(who actor, p_issuer_id bigint, p_fields jsonb, p_secret text)
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	PERFORM FROM issuer WHERE id = p_issuer_id FOR NO KEY UPDATE;
	PERFORM issuer_sign_in_store(who, p_issuer_id, jsonb_strip_nulls(to_jsonb(s) || p_fields), p_secret)
	FROM issuer_sign_in s WHERE s.issuer_id = p_issuer_id
	AND NOT EXISTS (SELECT FROM github_app WHERE issuer_id = p_issuer_id);
	RETURN FOUND;
END $$;
