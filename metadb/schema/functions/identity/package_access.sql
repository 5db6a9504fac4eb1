-- Changes to a package's grants and visibility, made by its admins.
--
-- Each change first locks the package's row, which serializes changes to the package, and reads everything else in
-- later statements. The results are those of enum settings_refusal (metadb/packages/package_settings.h), or 0.

CREATE OR REPLACE FUNCTION package_grant_name() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	SELECT p.namespace_id, p.name INTO NEW.namespace_id, NEW.name
	FROM package p WHERE p.id = NEW.package_id;
	RETURN NEW;
END $$;

-- Locks and returns a package for one of its admins. The role is checked again here, because it may have been revoked
-- since the request was authorized (PH409: authorize again). No other row of an account or package is locked here.
CREATE OR REPLACE FUNCTION package_lock(who actor, which bigint) RETURNS package LANGUAGE plpgsql AS $$
DECLARE
	p package;
	remover actor;
BEGIN
	SELECT * INTO p FROM package WHERE id = which AND deleted_at IS NULL
	AND published_at IS NOT NULL FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		RAISE EXCEPTION 'package % no longer exists', which USING ERRCODE = 'PH404';
	END IF;
	SELECT r.deleted_by INTO remover.account_id FROM repository r WHERE r.id = p.repository_id AND r.releasing;
	IF FOUND THEN	-- the keeper has not unlinked it yet
		p := package_link_end(remover, p);
	END IF;
	IF person_role(who.account_id, p) <> :ROLE_ADMIN THEN
		RAISE EXCEPTION 'account % is not an admin of package %', who.account_id, which
			USING ERRCODE = 'PH409';
	END IF;
	RETURN p;
END $$;

CREATE OR REPLACE FUNCTION role_word(role smallint) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT (ARRAY['none', 'read', 'write', 'admin'])[role + 1]
$$;

-- new_role 0 revokes the grant, which does not require membership. An owner's grant to a robot of another organization
-- is approved. Other admins can lower or revoke it; they do not learn whether such a robot exists unless the package
-- is public.
CREATE OR REPLACE FUNCTION package_grant_set(who actor, which bigint, its_login text, new_role smallint)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	p package := package_lock(who, which);
	foreign_robot boolean := (SELECT its_login LIKE '%+%' AND split_part(its_login, '+', 1) <> n.login
		AND n.kind = :ACCOUNT_ORGANIZATION FROM account n WHERE n.id = p.namespace_id);
	approves boolean;
	person bigint;
	old_role smallint;
	was_approved boolean;
BEGIN
	IF p.inherits THEN
		RETURN :SETTINGS_INHERITS;
	END IF;
	SELECT a.id INTO person FROM account a
	WHERE a.login = its_login AND a.kind IN (:ACCOUNT_USER, :ACCOUNT_ROBOT) AND a.deleted_at IS NULL;
	SELECT g.role, g.approved INTO old_role, was_approved FROM package_grant g
	WHERE g.package_id = which AND g.account_id = person;
	approves := foreign_robot AND (namespace_owned(p.namespace_id, who.account_id)
		OR (was_approved AND new_role <= old_role) IS TRUE);
	IF new_role = :ROLE_NONE THEN
		IF NOT dormant_package_grant_delete(who, which, person, NULL) AND old_role IS NULL THEN
			RETURN :SETTINGS_UNKNOWN;
		END IF;
		DELETE FROM package_grant WHERE package_id = which AND account_id = person;
	ELSIF foreign_robot AND NOT approves AND (was_approved OR p.visibility <> :VISIBILITY_PUBLIC) THEN
		RETURN :SETTINGS_OUTSIDER;
	ELSIF person IS NULL THEN
		RETURN :SETTINGS_UNKNOWN;
	ELSIF NOT approves AND NOT grant_counts(p.namespace_id, p.visibility, person) THEN
		RETURN :SETTINGS_OUTSIDER;
	ELSE
		PERFORM dormant_package_grant_delete(who, which, person, NULL);
		INSERT INTO package_grant (package_id, account_id, role, approved)
		VALUES (which, person, new_role, approves)
		ON CONFLICT (package_id, account_id) DO UPDATE SET role = new_role, approved = approves;
	END IF;
	IF (new_role, approves) IS DISTINCT FROM (old_role, was_approved) THEN
		PERFORM record(who, 'package.access_set', p.namespace_id, which, jsonb_build_object(
			'name', p.name, 'account', person, 'login', its_login,
			'role', role_word(new_role)));
	END IF;
	RETURN 0;
END $$;

CREATE OR REPLACE FUNCTION package_team_set(who actor, which bigint, its_slug text, new_role smallint)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	p package := package_lock(who, which);
	its_team bigint;
	old_role smallint;
BEGIN
	IF (SELECT n.kind <> :ACCOUNT_ORGANIZATION FROM account n WHERE n.id = p.namespace_id) THEN
		RETURN :SETTINGS_NO_TEAMS;
	ELSIF p.inherits THEN
		RETURN :SETTINGS_INHERITS;
	END IF;
	SELECT t.id INTO its_team FROM team t
	WHERE t.organization_id = p.namespace_id AND t.slug = its_slug;
	IF NOT FOUND THEN
		RETURN :SETTINGS_UNKNOWN;
	END IF;
	SELECT g.role INTO old_role FROM package_team g
	WHERE g.package_id = which AND g.team_id = its_team;
	IF NOT FOUND AND (new_role = :ROLE_NONE OR NOT team_known(who.account_id, its_team)) THEN
		RETURN :SETTINGS_UNKNOWN;
	ELSIF new_role = :ROLE_NONE THEN
		DELETE FROM package_team WHERE package_id = which AND team_id = its_team;
	ELSE
		INSERT INTO package_team (package_id, team_id, role)
		VALUES (which, its_team, new_role)
		ON CONFLICT (package_id, team_id) DO UPDATE SET role = new_role;
	END IF;
	IF new_role IS DISTINCT FROM old_role THEN
		PERFORM record(who, 'package.access_set', p.namespace_id, which, jsonb_build_object(
			'name', p.name, 'team', its_team, 'slug', its_slug,
			'role', role_word(new_role)));
	END IF;
	RETURN 0;
END $$;

-- Makes the user who ends inheritance the package's only direct admin, so that no one keeps a role from the repository
-- by accident. Without such a user there is no direct admin; the namespace's owners are always admins.
CREATE OR REPLACE FUNCTION package_sole_admin(which bigint, person bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM package_grant WHERE package_id = which AND account_id IS DISTINCT FROM person;
	DELETE FROM package_team WHERE package_id = which;
	INSERT INTO package_grant (package_id, account_id, role)
	SELECT which, a.id, 3 FROM account a WHERE a.id = person AND a.deleted_at IS NULL
	AND NOT is_mapped_owner(person, (SELECT p.namespace_id FROM package p WHERE p.id = which))
	ON CONFLICT (package_id, account_id) DO UPDATE SET role = :ROLE_ADMIN;
END $$;

-- Turns inheritance on or off. Both remove the existing grants of users and teams.
CREATE OR REPLACE FUNCTION package_inherit_set(who actor, which bigint, is_on boolean)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	p package := package_lock(who, which);
BEGIN
	IF is_on AND NOT EXISTS (SELECT FROM repository r
		WHERE r.id = p.repository_id AND r.deleted_at IS NULL) THEN
		RETURN :SETTINGS_UNLINKED;
	ELSIF p.inherits = is_on THEN
		RETURN 0;
	END IF;
	IF is_on THEN
		DELETE FROM package_grant WHERE package_id = which;
		DELETE FROM package_team WHERE package_id = which;
	ELSE
		PERFORM package_sole_admin(which, who.account_id);
	END IF;
	UPDATE package SET inherits = is_on WHERE id = which;
	PERFORM record(who, 'package.inherit_set', p.namespace_id, which, jsonb_build_object(
		'name', p.name, 'inherits', is_on, 'repository', p.repository_id));
	RETURN 0;
END $$;

-- Sets the role of a repository's workflows; 0 removes it. This is independent of inheritance.
CREATE OR REPLACE FUNCTION package_actions_set(who actor, which bigint, its_owner text, its_name text,
	new_role smallint)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	p package := package_lock(who, which);
	repo bigint := repository_named(who.account_id, its_owner, its_name, new_role = :ROLE_NONE);
	old_role smallint;
BEGIN
	SELECT l.role INTO old_role FROM package_actions l
	WHERE l.package_id = which AND l.repository_id = repo;
	IF repo IS NULL OR (new_role = :ROLE_NONE AND NOT FOUND) THEN
		RETURN CASE WHEN dormant_package_grant_delete(who, which, NULL, repo) THEN 0 ELSE :SETTINGS_UNKNOWN END;
	ELSIF new_role = :ROLE_NONE THEN
		DELETE FROM package_actions WHERE package_id = which AND repository_id = repo;
	ELSIF NOT repository_visible(who.account_id, who.token_id, repo) THEN
		RETURN :SETTINGS_UNKNOWN;
	ELSIF NOT repository_counts(p.namespace_id, p.visibility, repo) THEN
		RETURN :SETTINGS_OUTSIDER;
	ELSE
		PERFORM dormant_package_grant_delete(who, which, NULL, repo);
		INSERT INTO package_actions (package_id, repository_id, role)
		VALUES (which, repo, new_role)
		ON CONFLICT (package_id, repository_id) DO UPDATE SET role = new_role;
	END IF;
	IF new_role IS DISTINCT FROM old_role THEN
		PERFORM record(who, 'package.actions_set', p.namespace_id, which, jsonb_build_object(
			'name', p.name, 'repository', repo, 'role', role_word(new_role)));
	END IF;
	RETURN 0;
END $$;

-- Grants or revokes read access for a repository's codespaces.
CREATE OR REPLACE FUNCTION package_codespace_set(who actor, which bigint, its_owner text, its_name text,
	is_on boolean)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	p package := package_lock(who, which);
	repo bigint := repository_named(who.account_id, its_owner, its_name, NOT is_on);
BEGIN
	IF repo IS NULL THEN
		RETURN :SETTINGS_UNKNOWN;
	ELSIF NOT is_on THEN
		DELETE FROM package_codespace WHERE package_id = which AND repository_id = repo;
		IF NOT FOUND THEN
			RETURN :SETTINGS_UNKNOWN;
		END IF;
	ELSIF NOT repository_visible(who.account_id, who.token_id, repo) THEN
		RETURN :SETTINGS_UNKNOWN;
	ELSIF NOT repository_counts(p.namespace_id, p.visibility, repo) THEN
		RETURN :SETTINGS_OUTSIDER;
	ELSE
		INSERT INTO package_codespace (package_id, repository_id) VALUES (which, repo)
		ON CONFLICT DO NOTHING;
		IF NOT FOUND THEN
			RETURN 0;
		END IF;
	END IF;
	PERFORM record(who, 'package.codespaces_set', p.namespace_id, which, jsonb_build_object(
		'name', p.name, 'repository', repo, 'role', role_word(is_on::integer::smallint)));
	RETURN 0;
END $$;

-- '' removes the README.
CREATE OR REPLACE FUNCTION package_readme_set(who actor, which bigint, its_text text)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	p package := package_lock(who, which);
BEGIN
	IF its_text = '' THEN
		DELETE FROM package_readme WHERE package_id = which;
	ELSE
		INSERT INTO package_readme (package_id, text) VALUES (which, its_text)
		ON CONFLICT (package_id) DO UPDATE SET text = its_text;
	END IF;
	PERFORM record(who, 'package.readme_set', p.namespace_id, which, jsonb_build_object(
		'name', p.name, 'bytes', octet_length(its_text)));
	RETURN 0;
END $$;

-- Sets the README if it is still p_expected ('': none; NULL: any). Returns false otherwise.
CREATE OR REPLACE FUNCTION package_readme_replace(p_who actor, p_package_id bigint, p_text text, p_expected text)
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	PERFORM package_lock(p_who, p_package_id);
	IF p_expected <> coalesce((SELECT r.text FROM package_readme r WHERE r.package_id = p_package_id), '') THEN
		RETURN false;
	END IF;
	RETURN package_readme_set(p_who, p_package_id, p_text) = 0;
END $$;

CREATE OR REPLACE FUNCTION visibility_word(visibility smallint) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT (ARRAY['private', 'internal', 'public'])[visibility + 1]
$$;

-- Checks whether a package in this namespace may have this visibility. Returns 0, 7 or 8.
CREATE OR REPLACE FUNCTION visibility_refusal(namespace bigint, visibility smallint)
RETURNS smallint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT CASE WHEN n.kind <> :ACCOUNT_ORGANIZATION
		AND visibility = :VISIBILITY_INTERNAL THEN :SETTINGS_NO_INTERNAL
		WHEN (n.visibilities >> visibility) & 1 = 0 THEN :SETTINGS_POLICY ELSE 0 END
		FROM account n WHERE n.id = namespace);
END $$;

-- Removes other owners' repositories from the access lists of an organization's package that is not public.
CREATE OR REPLACE FUNCTION package_drop_foreign(which bigint, namespace bigint, visibility smallint)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM package_actions l WHERE l.package_id = which
	AND NOT repository_counts(namespace, visibility, l.repository_id);
	DELETE FROM package_codespace l WHERE l.package_id = which
	AND NOT repository_counts(namespace, visibility, l.repository_id);
END $$;

-- Grants to non-members are kept, and apply again if the package becomes public again; authorization checks the
-- membership. Workflows and codespaces have no membership to check, so other owners' repositories are removed.
CREATE OR REPLACE FUNCTION package_visibility_set(who actor, which bigint, wanted smallint)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	p package := package_lock(who, which);
	refused smallint;
BEGIN
	IF p.visibility = wanted THEN
		RETURN 0;
	END IF;
	refused := visibility_refusal(p.namespace_id, wanted);
	IF refused <> 0 THEN
		RETURN refused;
	ELSIF p.visibility = :VISIBILITY_PUBLIC AND NOT namespace_owned(p.namespace_id, who.account_id) THEN
		RETURN :SETTINGS_OWNERS_ONLY;
	END IF;
	UPDATE package SET visibility = wanted WHERE id = which;
	PERFORM package_drop_foreign(which, p.namespace_id, wanted);
	PERFORM record(who, 'package.visibility_set', p.namespace_id, which, jsonb_build_object(
		'name', p.name, 'visibility', visibility_word(wanted),
		'before', visibility_word(p.visibility)));
	RETURN 0;
END $$;
