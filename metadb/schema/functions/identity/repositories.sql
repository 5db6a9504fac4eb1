-- Creates, changes, transfers and deletes repositories. A former name resolves until another repository takes it. The
-- results are those of enum repository_refusal (metadb/accounts/repositories.h):
--   0 success
--   1 the owner already has a repository with that name
--   2 another repository has that source URL
--   3 only an organization's repositories can be internal
--   4 the actor may not create repositories for that owner
--   5 the account does not exist
--   6 the account is the repository's owner
--   7 the team belongs to another organization
-- A repository that does not exist raises PH404.

CREATE OR REPLACE FUNCTION repository_source_owner() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	SELECT r.owner_id INTO NEW.owner_id FROM repository r WHERE r.id = NEW.repository_id;
	RETURN NEW;
END $$;

-- Locks a repository and, as change_guard() does for a request, its owner; do this before locking packages. FOR UPDATE
-- also blocks new foreign key references to it.
CREATE OR REPLACE FUNCTION repository_lock(which bigint) RETURNS repository LANGUAGE plpgsql AS $$
DECLARE
	r repository;
BEGIN
	PERFORM FROM account WHERE id = repository_owner_id(which) FOR NO KEY UPDATE;
	SELECT * INTO r FROM repository WHERE id = which AND deleted_at IS NULL FOR UPDATE;
	IF NOT FOUND THEN
		RAISE EXCEPTION 'repository % no longer exists', which USING ERRCODE = 'PH404';
	END IF;
	RETURN r;
END $$;

CREATE OR REPLACE FUNCTION repository_visibility_word(visibility smallint) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT (ARRAY['private', 'internal', 'public'])[visibility + 1]
$$;

CREATE OR REPLACE FUNCTION repository_role_word(role smallint) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT (ARRAY['none', 'read', 'triage', 'write', 'maintain', 'admin'])[role + 1]
$$;

-- Maps a violated unique constraint to a result.
CREATE OR REPLACE FUNCTION repository_taken(its_constraint text) RETURNS smallint LANGUAGE sql IMMUTABLE AS $$
	SELECT CASE its_constraint WHEN 'repository_source_pkey' THEN 2 ELSE 1 END::smallint
$$;

-- May the actor create repositories for this owner? Users may for themselves and their organizations, and the program
-- itself for any owner.
CREATE OR REPLACE FUNCTION repository_may_own(who actor, owner bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN who.account_id IS NULL OR who.account_id = owner OR EXISTS (SELECT FROM membership m
		WHERE m.organization_id = owner AND m.account_id = who.account_id);
END $$;

CREATE OR REPLACE FUNCTION repository_source_set(which bigint, its_source text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	DELETE FROM repository_source WHERE repository_id = which AND source <> its_source;
	IF its_source <> '' AND NOT EXISTS (SELECT FROM repository_source
		WHERE repository_id = which AND source = its_source) THEN
		INSERT INTO repository_source (source, repository_id) VALUES (its_source, which);
	END IF;
END $$;

-- Stores the fields that need no checks, for a new repository or a change. `url` comes with `source`, its normal form.
CREATE OR REPLACE FUNCTION repository_store(which bigint, changes jsonb) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE repository SET description = coalesce(changes ->> 'description', description),
		homepage = coalesce(changes ->> 'homepage', homepage), url = coalesce(changes ->> 'url', url),
		readme = coalesce(changes ->> 'readme', readme), kept = kept_merged(kept, changes)
	WHERE id = which;
	IF changes ? 'url' THEN
		PERFORM repository_source_set(which, changes ->> 'source');
	END IF;
END $$;

-- Creates a repository. `fields` has the values by column name.
CREATE OR REPLACE FUNCTION repository_add(who actor, owner bigint, fields jsonb, OUT status smallint, OUT id bigint)
LANGUAGE plpgsql AS $$
DECLARE
	its_name text := fields ->> 'name';
	its_visibility smallint := coalesce((fields ->> 'visibility')::smallint, :VISIBILITY_PRIVATE);
	owner_kind smallint;
	broken text;
BEGIN
	SELECT a.kind INTO owner_kind FROM account a
	WHERE a.id = owner AND a.kind IN (:ACCOUNT_USER, :ACCOUNT_ORGANIZATION)
	AND a.deleted_at IS NULL FOR KEY SHARE;
	status := CASE WHEN owner_kind IS NULL THEN :REPOSITORY_ACCOUNT_MISSING
		WHEN NOT repository_may_own(who, owner)
		OR NOT repository_may_be(who, owner, its_visibility) THEN :REPOSITORY_OWNER_FOREIGN
		WHEN owner_kind = :ACCOUNT_USER AND its_visibility = :VISIBILITY_INTERNAL THEN :REPOSITORY_USER_INTERNAL
		ELSE :REPOSITORY_DONE END;
	IF status <> :REPOSITORY_DONE THEN
		RETURN;
	END IF;
	BEGIN
		INSERT INTO repository (owner_id, name, visibility) VALUES (owner, its_name, its_visibility)
		RETURNING repository.id INTO id;
		PERFORM repository_store(id, fields);
	EXCEPTION WHEN unique_violation THEN
		GET STACKED DIAGNOSTICS broken = CONSTRAINT_NAME;
		id := NULL;
		status := repository_taken(broken);
		RETURN;
	END;
	PERFORM record(who, 'repo.create', owner, NULL, jsonb_build_object('repository', id,
		'name', its_name, 'visibility', repository_visibility_word(its_visibility)));
	-- A member becomes admin of the repository, as at GitHub. Owners are admins already.
	PERFORM repository_grant_set(who, repository_add.id, a.login, :REPOSITORY_ADMIN::smallint)
	FROM membership m JOIN account a ON a.id = m.account_id
	WHERE m.organization_id = owner AND m.account_id = who.account_id AND m.role = :MEMBERSHIP_MEMBER;
END $$;

-- Writes the audit events for an update.
CREATE OR REPLACE FUNCTION repository_update_record(who actor, was repository, r repository)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	fields jsonb := '[]';
BEGIN
	IF r.name <> was.name THEN
		PERFORM record(who, 'repo.rename', r.owner_id, NULL, jsonb_build_object(
			'repository', r.id, 'name', r.name, 'before', was.name));
	END IF;
	IF r.visibility <> was.visibility THEN
		PERFORM record(who, 'repo.visibility_set', r.owner_id, NULL, jsonb_build_object(
			'repository', r.id, 'name', r.name,
			'visibility', repository_visibility_word(r.visibility),
			'before', repository_visibility_word(was.visibility)));
	END IF;
	SELECT coalesce(jsonb_agg(f.name), '[]') INTO fields FROM (VALUES
		('description', r.description <> was.description), ('homepage', r.homepage <> was.homepage),
		('source_url', r.url <> was.url), ('readme', r.readme <> was.readme)) AS f(name, changed)
	WHERE f.changed;
	IF fields <> '[]' THEN
		PERFORM record(who, 'repo.update', r.owner_id, NULL, jsonb_build_object(
			'repository', r.id, 'name', r.name, 'fields', fields));
	END IF;
END $$;

-- Updates a repository. `changes` has the new values by column name. A wider visibility is checked as for a new one.
CREATE OR REPLACE FUNCTION repository_edit(who actor, which bigint, changes jsonb)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	was repository := repository_lock(which);
	new_visibility smallint := changes ->> 'visibility';
	r repository;
	broken text;
BEGIN
	IF new_visibility > was.visibility AND NOT repository_may_be(who, was.owner_id, new_visibility) THEN
		RETURN :REPOSITORY_OWNER_FOREIGN;
	ELSIF new_visibility = :VISIBILITY_INTERNAL
		AND (SELECT a.kind <> :ACCOUNT_ORGANIZATION FROM account a WHERE a.id = was.owner_id) THEN
		RETURN :REPOSITORY_USER_INTERNAL;
	END IF;
	BEGIN
		UPDATE repository SET name = coalesce(changes ->> 'name', name),
			visibility = coalesce(new_visibility, visibility)
		WHERE id = which;
		PERFORM repository_store(which, changes);
	EXCEPTION WHEN unique_violation THEN
		GET STACKED DIAGNOSTICS broken = CONSTRAINT_NAME;
		RETURN repository_taken(broken);
	END;
	SELECT * INTO r FROM repository WHERE id = which;
	r.kept := was.kept;	-- these fields alone do not count as a change
	IF r IS DISTINCT FROM was THEN
		UPDATE repository SET updated_at = now() WHERE id = which;
		PERFORM repository_update_record(who, was, r);
	END IF;
	RETURN 0;
END $$;

-- Removes the links and access list entries of a deleted or transferred repository from packages. Removes at most
-- `most`, and returns their number.
CREATE OR REPLACE FUNCTION repository_unlink(who actor, which bigint, most integer)
RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
	p package;
	n integer := 0;
	ended integer;
BEGIN
	FOR p IN SELECT * FROM package l WHERE l.repository_id = which ORDER BY l.name LIMIT most FOR NO KEY UPDATE LOOP
		PERFORM package_link_end(who, p);
		n := n + 1;
	END LOOP;
	DELETE FROM package_actions a WHERE a.repository_id = which AND a.package_id = ANY (ARRAY(SELECT l.package_id
		FROM package_actions l WHERE l.repository_id = which ORDER BY l.package_id LIMIT most - n));
	GET DIAGNOSTICS ended = ROW_COUNT;
	n := n + ended;
	DELETE FROM package_codespace c WHERE c.repository_id = which AND c.package_id = ANY (ARRAY(SELECT l.package_id
		FROM package_codespace l WHERE l.repository_id = which ORDER BY l.package_id LIMIT most - n));
	GET DIAGNOSTICS ended = ROW_COUNT;
	RETURN n + ended;
END $$;

-- Removes the tokens, team roles and source URL of a deleted or transferred repository.
CREATE OR REPLACE FUNCTION repository_release(who actor, r repository) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	ended bigint;
BEGIN
	FOR ended IN UPDATE token SET revoked_at = now()
		WHERE repository_id = r.id AND revoked_at IS NULL RETURNING id LOOP
		PERFORM record(who, 'token.revoke', r.owner_id, NULL, jsonb_build_object('token', ended));
	END LOOP;
	DELETE FROM repository_source WHERE repository_id = r.id;
	DELETE FROM repository_team WHERE repository_id = r.id;
END $$;

-- Moves a repository to a new row and returns its ID. Its packages stay linked to the old row, which is marked as
-- deleted, because they are too many to unlink in one transaction.
CREATE OR REPLACE FUNCTION repository_leave(who actor, r repository) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	its_id bigint := nextval(pg_get_serial_sequence('repository', 'id'));
BEGIN
	UPDATE repository_alias SET repository_id = its_id WHERE repository_id = r.id;
	UPDATE repository SET deleted_at = now(), deleted_by = who.account_id, releasing = true WHERE id = r.id;
	INSERT INTO repository (id, owner_id, name, visibility, description, url, readme, created_at, updated_at,
		homepage, kept, public_id)
	OVERRIDING SYSTEM VALUE VALUES (its_id, r.owner_id, r.name, r.visibility, r.description, r.url, r.readme,
		r.created_at, r.updated_at, r.homepage, r.kept, coalesce(r.public_id, r.id));
	UPDATE repository_grant SET repository_id = its_id WHERE repository_id = r.id;
	RETURN its_id;
END $$;

-- Transfers a repository. The caller has checked the actor's role, and the actor must also be allowed to create
-- repositories for the new owner. The source URL is cleared, because only the new owner may claim one. Users keep their
-- roles, and a user who owned it becomes an admin. Teams and robots lose theirs.
CREATE OR REPLACE FUNCTION repository_transfer(who actor, which bigint, its_login text, new_name text)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	r repository := repository_lock(which);
	heir bigint;
	heir_kind smallint;
	its_name text := coalesce(new_name, r.name);
	goes bigint := which;
BEGIN
	SELECT a.id, a.kind INTO heir, heir_kind FROM account a WHERE a.login = its_login
	AND a.kind IN (:ACCOUNT_USER, :ACCOUNT_ORGANIZATION) AND a.deleted_at IS NULL
	AND a.suspended_at IS NULL FOR KEY SHARE;
	IF NOT FOUND THEN
		RETURN 5;
	ELSIF NOT repository_may_own(who, heir) THEN
		RETURN 4;
	ELSIF heir = r.owner_id THEN
		RETURN repository_edit(who, which, jsonb_strip_nulls(jsonb_build_object('name', new_name)));
	END IF;
	BEGIN
		IF repository_unlink(who, which, 500) = 500 THEN
			goes := repository_leave(who, r);
		END IF;
		UPDATE repository SET owner_id = heir, name = its_name, url = '', updated_at = now(), visibility =
			CASE WHEN heir_kind = :ACCOUNT_USER
				AND visibility = :VISIBILITY_INTERNAL THEN :VISIBILITY_PRIVATE ELSE visibility END
		WHERE id = goes;
	EXCEPTION WHEN unique_violation THEN
		RETURN 1;
	END;
	PERFORM repository_release(who, r);
	DELETE FROM repository_grant g WHERE g.repository_id = goes AND (g.account_id = heir
		OR (SELECT a.kind = :ACCOUNT_ROBOT FROM account a WHERE a.id = g.account_id));
	INSERT INTO repository_grant (repository_id, account_id, role)
	SELECT goes, a.id, :REPOSITORY_ADMIN FROM account a WHERE a.id = r.owner_id AND a.kind = :ACCOUNT_USER
	ON CONFLICT (repository_id, account_id) DO UPDATE SET role = :REPOSITORY_ADMIN;
	PERFORM record(who, 'repo.transfer', r.owner_id, NULL, jsonb_build_object(
		'repository', which, 'name', r.name, 'from', r.owner_id, 'to', heir));
	PERFORM record(who, 'repo.receive', heir, NULL, jsonb_build_object(
		'repository', goes, 'name', its_name, 'from', r.owner_id, 'to', heir));
	RETURN 0;
END $$;

-- Deletes a repository, unlinks at most `most` of its packages and returns their number. accounts_collect() unlinks the
-- rest; a deleted repository already grants no permissions.
CREATE OR REPLACE FUNCTION repository_close(who actor, which bigint, most integer)
RETURNS integer LANGUAGE plpgsql AS $$
DECLARE
	r repository := repository_lock(which);
	n integer := repository_unlink(who, which, most);
BEGIN
	UPDATE repository SET deleted_at = now(), deleted_by = who.account_id, releasing = n >= most WHERE id = which;
	PERFORM repository_release(who, r);
	DELETE FROM repository_grant WHERE repository_id = which;
	PERFORM record(who, 'repo.delete', r.owner_id, NULL, jsonb_build_object(
		'repository', which, 'name', r.name));
	RETURN n;
END $$;

CREATE OR REPLACE FUNCTION repository_delete(who actor, which bigint) RETURNS smallint LANGUAGE plpgsql AS $$
BEGIN
	PERFORM repository_close(who, which, 500);
	RETURN 0;
END $$;

-- new_role 0 revokes the grant. A robot can have roles only on its organization's repositories.
CREATE OR REPLACE FUNCTION repository_grant_set(who actor, which bigint, its_login text, new_role smallint)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	r repository := repository_lock(which);
	person bigint;
	old_role smallint;
BEGIN
	SELECT a.id INTO person FROM account a WHERE a.login = its_login AND a.deleted_at IS NULL
	AND (a.kind = :ACCOUNT_USER OR (a.kind = :ACCOUNT_ROBOT AND a.organization_id = r.owner_id)) FOR KEY SHARE;
	IF NOT FOUND THEN
		RETURN 5;
	ELSIF person = r.owner_id THEN
		RETURN 6;
	END IF;
	PERFORM dormant_grant_take(who, d.id) FROM dormant_grant d
	WHERE d.repository_id = which AND d.account_id = person AND d.package_id IS NULL;
	SELECT g.role INTO old_role FROM repository_grant g
	WHERE g.repository_id = which AND g.account_id = person;
	IF new_role = :REPOSITORY_NONE THEN
		DELETE FROM repository_grant WHERE repository_id = which AND account_id = person;
	ELSE
		INSERT INTO repository_grant (repository_id, account_id, role)
		VALUES (which, person, new_role)
		ON CONFLICT (repository_id, account_id) DO UPDATE SET role = new_role;
	END IF;
	IF new_role <> coalesce(old_role, 0) THEN
		PERFORM record(who, 'repo.access_set', r.owner_id, NULL, jsonb_build_object(
			'repository', which, 'name', r.name, 'account', person, 'login', its_login,
			'role', repository_role_word(new_role)));
	END IF;
	RETURN 0;
END $$;

CREATE OR REPLACE FUNCTION repository_team_set(who actor, which bigint, its_team bigint, new_role smallint)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	r repository := repository_lock(which);
	its_slug text;
	its_organization bigint;
	old_role smallint;
BEGIN
	SELECT t.slug, t.organization_id INTO its_slug, its_organization FROM team t
	WHERE t.id = its_team FOR KEY SHARE;
	IF NOT FOUND THEN
		RETURN 5;
	ELSIF its_organization <> r.owner_id THEN
		RETURN 7;
	END IF;
	SELECT t.role INTO old_role FROM repository_team t
	WHERE t.repository_id = which AND t.team_id = its_team;
	IF new_role = :REPOSITORY_NONE THEN
		DELETE FROM repository_team WHERE repository_id = which AND team_id = its_team;
	ELSE
		INSERT INTO repository_team (repository_id, team_id, role)
		VALUES (which, its_team, new_role)
		ON CONFLICT (repository_id, team_id) DO UPDATE SET role = new_role;
	END IF;
	IF new_role <> coalesce(old_role, 0) THEN
		PERFORM record(who, 'repo.access_set', r.owner_id, NULL, jsonb_build_object(
			'repository', which, 'name', r.name, 'team', its_team, 'slug', its_slug,
			'role', repository_role_word(new_role)));
	END IF;
	RETURN 0;
END $$;

-- Can this user see the repository?
CREATE OR REPLACE FUNCTION repository_known(person bigint, which bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN coalesce((SELECT r.visibility = :VISIBILITY_PUBLIC
		OR (r.visibility = :VISIBILITY_INTERNAL AND person IS NOT NULL)
		FROM repository r WHERE r.id = which AND r.deleted_at IS NULL), false)
		OR repository_role(person, which) > :REPOSITORY_NONE;
END $$;

-- May responses about packages name this repository to a person who uses this token (NULL: none)? Unless it is public,
-- the person must know it, and the token must be valid for its whole owner and have a scope that reads
-- packages, repositories or the configuration. A workflow or codespace token sees its own repository.
CREATE OR REPLACE FUNCTION repository_visible(p_person bigint, p_token bigint, p_repository bigint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	r record;
	t record;
BEGIN
	SELECT l.visibility, l.owner_id INTO r FROM repository l WHERE l.id = p_repository;
	IF r.visibility = :VISIBILITY_PUBLIC THEN
		RETURN true;
	END IF;
	SELECT l.scopes, l.repository_id INTO t FROM token l WHERE l.id = p_token;
	RETURN coalesce(t.repository_id = p_repository, repository_known(p_person, p_repository)
		AND coalesce(t.scopes & (:SCOPE_READ_PACKAGES | :SCOPE_WRITE_PACKAGES | :SCOPE_REPO | :SCOPE_SITE_ADMIN
			| :SCOPE_READ_CONFIG | :SCOPE_READ_SITE_CONFIG) <> 0, true)
		AND token_counts(p_token, r.owner_id));
END $$;

-- Finds a repository by name. Returns NULL if the user cannot see it, unless `anybody` is set.
CREATE OR REPLACE FUNCTION repository_named(person bigint, its_owner text, its_name text, anybody boolean)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
DECLARE
	found bigint;
BEGIN
	SELECT r.id INTO found FROM account o JOIN repository r ON r.owner_id = o.id
	WHERE o.login = its_owner AND o.deleted_at IS NULL AND r.key = lower(its_name COLLATE "C")
	AND r.deleted_at IS NULL;
	RETURN CASE WHEN anybody OR repository_known(person, found) THEN found END;
END $$;

-- When a repository gets a name, deletes any alias with that name and makes its old name an alias.
CREATE OR REPLACE FUNCTION repository_named() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	DELETE FROM repository_alias a WHERE a.owner_id = NEW.owner_id AND a.key = NEW.key;
	IF TG_OP = 'UPDATE' THEN
		INSERT INTO repository_alias (owner_id, key, repository_id) VALUES (OLD.owner_id, OLD.key, OLD.id)
		ON CONFLICT (owner_id, key) DO UPDATE SET repository_id = OLD.id, created_at = now();
		PERFORM ci_identities_keep_names(OLD.owner_id, OLD);
		PERFORM ci_rules_rename(o.login || '/' || OLD.key, o.login || '/' || NEW.name)
		FROM account o WHERE o.id = OLD.owner_id AND o.id = NEW.owner_id;
	END IF;
	RETURN NULL;
END $$;

-- Finds the namespace's repository that a normalized source URL refers to. The URL is either its configured source, or
-- `own` (the registry and namespace, normalized) followed by a slash and its name. Runs for every push with a source.
CREATE OR REPLACE FUNCTION repository_of_source(namespace bigint, source text, own text)
RETURNS bigint LANGUAGE plpgsql STABLE AS $$
DECLARE
	found bigint;
BEGIN
	SELECT s.repository_id INTO found FROM repository_source s
	WHERE s.owner_id = namespace AND s.source = repository_of_source.source;
	IF found IS NULL AND starts_with(source, own || '/') THEN
		SELECT r.id INTO found FROM repository r WHERE r.owner_id = namespace
		AND r.key = substr(source, length(own) + 2) AND r.deleted_at IS NULL;
	END IF;
	RETURN found;
END $$;

-- May the actor create a repository with this visibility? An organization can reserve some or all for its owners.
CREATE OR REPLACE FUNCTION repository_may_be(who actor, owner bigint, its_visibility smallint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	rules jsonb;
BEGIN
	SELECT a.kept INTO rules FROM account a WHERE a.id = owner AND a.kind = :ACCOUNT_ORGANIZATION;
	RETURN rules IS NULL OR who.account_id IS NULL
		OR NOT (rules @> '{"members_can_create_repositories": false}' OR rules @> jsonb_build_object(
			format('members_can_create_%s_repositories',
				repository_visibility_word(its_visibility)), false))
		OR EXISTS (SELECT FROM membership m
			WHERE m.organization_id = owner AND m.account_id = who.account_id
				AND m.role = :MEMBERSHIP_OWNER);
END $$;

-- repository_transfer() that checks the new owner's settings.
CREATE OR REPLACE FUNCTION repository_move(who actor, which bigint, its_login text, new_name text)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	r repository := repository_lock(which);
BEGIN
	IF NOT repository_may_be(who, (SELECT a.id FROM account a WHERE a.login = its_login AND a.deleted_at IS NULL),
				 r.visibility) THEN
		RETURN 4;
	END IF;
	RETURN repository_transfer(who, which, its_login, new_name);
END $$;

CREATE OR REPLACE FUNCTION repository_forgotten() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	DELETE FROM repository_alias a WHERE a.repository_id = NEW.id;
	RETURN NULL;
END $$;
