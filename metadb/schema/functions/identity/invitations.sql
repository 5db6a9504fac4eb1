-- Invitations: single-use links with which a person joins an organization, with a new or an existing account.
-- The statuses are those of enum invitation_status.

-- An invitation works only while the site allows invitations and its creator may manage the organization.
-- It would let a leaver back in, so it does not outlast its creator's sign-in.
CREATE OR REPLACE FUNCTION invitation_valid(p invitation) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN p.expires_at > now() AND (SELECT s.owner_invitations FROM sign_in_policy s)
		AND EXISTS (SELECT FROM account o WHERE o.id = p.organization_id AND o.deleted_at IS NULL)
		AND creator_manages(p.creator_id, p.organization_id) AND NOT sign_in_lapsed(p.creator_id,
			CASE WHEN creator_standing(p.creator_id) <> :CREATOR_SITE_ADMIN THEN p.organization_id END);
END $$;

-- The teams that still exist.
CREATE OR REPLACE FUNCTION invitation_teams(p invitation) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT coalesce(jsonb_agg(t.slug ORDER BY t.slug), '[]') FROM team t WHERE t.id = ANY (p.team_ids));
END $$;

-- The issuer through which a new account must be created, or NULL.
CREATE OR REPLACE FUNCTION invitation_issuer(p invitation) RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT s.issuer_id FROM organization_sso s JOIN account o ON o.id = s.organization_id
		WHERE o.id = p.organization_id AND o.sso_required);
END $$;

-- The site's maximum sign-in age exempts accounts without an identity, so an owner could keep one after leaving.
CREATE OR REPLACE FUNCTION invitation_takes_password(p invitation) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT s.password_sign_in AND s.max_sign_in_age IS NULL FROM sign_in_policy s)
		AND invitation_issuer(p) IS NULL;
END $$;

-- p_fields is the body of the request. The link does not outlive the token that creates it, unless that is a session.
CREATE OR REPLACE FUNCTION invitation_create(who actor, p_organization bigint, p_fields jsonb, p_hash bytea,
	p_most integer, OUT status smallint, OUT id bigint)
LANGUAGE plpgsql AS $$
DECLARE
	teams bigint[] := ARRAY(SELECT DISTINCT jsonb_array_elements_text(p_fields -> 'team_ids')::numeric::bigint);
	n invitation;
BEGIN
	PERFORM FROM sign_in_policy p WHERE p.owner_invitations FOR SHARE;
	status := CASE WHEN NOT FOUND THEN :INVITATION_OFF
		WHEN organization_power(who, true, p_organization) <> :MEMBERSHIP_OWNER THEN :INVITATION_INVALID END;
	status := coalesce(status, CASE
		WHEN (SELECT count(*) FROM team t WHERE t.id = ANY (teams) AND t.organization_id = p_organization)
			< cardinality(teams) THEN :INVITATION_NO_TEAM
		WHEN (SELECT count(*) FROM invitation i WHERE i.organization_id = p_organization
			AND i.expires_at > now()) >= p_most THEN :INVITATION_TOO_MANY
		ELSE :INVITATION_DONE END);
	IF status <> :INVITATION_DONE THEN
		RETURN;
	END IF;
	DELETE FROM invitation i WHERE i.id = ANY (ARRAY(SELECT o.id FROM invitation o
		WHERE o.expires_at < deletion_time() ORDER BY o.expires_at LIMIT 20 FOR UPDATE SKIP LOCKED));
	INSERT INTO invitation (organization_id, role, team_ids, email, hash, creator_id, expires_at)
	VALUES (p_organization,
		CASE p_fields ->> 'role' WHEN 'admin' THEN :MEMBERSHIP_OWNER ELSE :MEMBERSHIP_MEMBER END, teams,
		nullif(p_fields ->> 'email', ''), p_hash, who.account_id,
		least(now() + coalesce((p_fields ->> 'expires_in')::integer, 7 * 86400) * interval '1 second',
			(SELECT token_expiry(t) FROM token t WHERE t.id = who.token_id AND t.kind <> :TOKEN_SESSION)))
	RETURNING * INTO n;
	id := n.id;
	PERFORM invitation_record(who, 'org.invitation_create', n);
END $$;

CREATE OR REPLACE FUNCTION invitation_record(who actor, p_action text, p invitation) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
	PERFORM record(who, p_action, p.organization_id, NULL, jsonb_build_object('invitation', p.id,
		'role', (ARRAY['member', 'owner'])[p.role], 'teams', invitation_teams(p), 'email', p.email,
		'account', p.creator_id));
END $$;

-- Returns false if the organization has no such invitation.
CREATE OR REPLACE FUNCTION invitation_revoke(who actor, p_organization bigint, p_id bigint)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	i invitation;
BEGIN
	DELETE FROM invitation WHERE id = p_id AND organization_id = p_organization RETURNING * INTO i;
	IF NOT FOUND THEN
		RETURN false;
	END IF;
	PERFORM invitation_record(who, 'org.invitation_revoke', i);
	RETURN true;
END $$;

-- Locks and returns a valid invitation, or NULLs. The first two locks exclude changes to the policy, to the creator's
-- status and to the organization's members and teams.
CREATE OR REPLACE FUNCTION invitation_lock(p_hash bytea) RETURNS invitation LANGUAGE plpgsql AS $$
DECLARE
	i invitation;
BEGIN
	PERFORM logins_lock();
	PERFORM FROM account WHERE id = (SELECT l.organization_id FROM invitation l WHERE l.hash = p_hash)
	FOR NO KEY UPDATE;
	SELECT * INTO i FROM invitation l WHERE l.hash = p_hash AND invitation_valid(l) FOR UPDATE;
	RETURN i;
END $$;

-- Adds the actor to the organization and its teams. It lowers no role. An invitation that would add nothing stays
-- valid, because the inviter may be trying the link.
CREATE OR REPLACE FUNCTION invitation_accept(who actor, p_hash bytea) RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	i invitation := invitation_lock(p_hash);
	system actor := ROW(NULL, NULL, who.request_id, who.remote);
	has_role boolean := EXISTS (SELECT FROM membership m WHERE m.organization_id = i.organization_id
		AND m.account_id = who.account_id AND m.role >= i.role);
	teams bigint[] := ARRAY(SELECT t.id FROM team t WHERE t.id = ANY (i.team_ids)
		AND NOT EXISTS (SELECT FROM team_member m WHERE m.team_id = t.id AND m.account_id = who.account_id));
BEGIN
	IF i.id IS NULL THEN
		RETURN :INVITATION_INVALID;
	ELSIF who.account_id = i.creator_id OR (has_role AND teams = '{}') THEN
		RETURN :INVITATION_REDUNDANT;
	END IF;
	DELETE FROM invitation WHERE id = i.id;
	PERFORM invitation_record(who, 'org.invitation_accept', i);
	IF NOT has_role THEN
		PERFORM membership_set(system, i.organization_id, who.account_id, i.role);
	END IF;
	PERFORM team_member_set(system, false, t, who.account_id, :TEAM_MEMBER::smallint) FROM unnest(teams) t;
	RETURN :INVITATION_DONE;
END $$;

-- Creates an account and accepts the invitation with it. p_fields has login, name and email. The account gets the
-- password hash p_secret or, if that is NULL, the identity (issuer, subject) that this browser has just proved.
CREATE OR REPLACE FUNCTION invitation_sign_up(who actor, p_hash bytea, p_fields jsonb, p_secret text, p_browser bytea)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	which bigint := sign_in_issuer(p_fields ->> 'issuer');
	i invitation;
BEGIN
	SELECT x.id INTO which FROM issuer x WHERE x.id = which AND x.enabled FOR SHARE;
	i := invitation_lock(p_hash);
	IF i.id IS NULL THEN
		RETURN :INVITATION_INVALID;
	ELSIF (CASE WHEN p_secret IS NULL THEN which <> invitation_issuer(i)
			ELSE NOT invitation_takes_password(i) END) THEN
		RETURN :INVITATION_WRONG_METHOD;
	ELSIF p_secret IS NULL AND NOT EXISTS (SELECT FROM identity_request r
			WHERE r.issuer_id = which AND r.subject = p_fields ->> 'subject' AND r.browser = p_browser
			AND r.ends_at > now() AND NOT EXISTS (SELECT FROM account_identity l
				WHERE l.issuer_id = r.issuer_id AND l.subject = r.subject)) THEN
		RETURN :INVITATION_NO_IDENTITY;
	ELSIF email_taken(p_fields ->> 'email', NULL) THEN
		RETURN :INVITATION_EMAIL_TAKEN;
	END IF;
	who.account_id := account_create(who, :ACCOUNT_USER::smallint, p_fields ->> 'login', p_fields ->> 'email',
		p_fields ->> 'name');
	IF who.account_id IS NULL THEN
		RETURN :INVITATION_LOGIN_TAKEN;
	END IF;
	PERFORM address_know(who.account_id, NULL);
	INSERT INTO invited_account (account_id) VALUES (who.account_id);
	IF p_secret IS NOT NULL THEN
		INSERT INTO account_password (account_id, secret) VALUES (who.account_id, p_secret);
	ELSE
		DELETE FROM identity_request WHERE issuer_id = which AND subject = p_fields ->> 'subject';
		PERFORM identity_add(who, who.account_id, p_fields ->> 'issuer', p_fields ->> 'subject');
	END IF;
	RETURN invitation_accept(who, p_hash);
END $$;
