-- The life cycle of a package: creation by a push, publication, renaming, transfer, deletion and restore.
--
-- A former name (aliases.sql) is reserved for as long as it resolves. A deleted package disappears immediately, and can
-- be restored unchanged until garbage collection starts to remove it. The results are those of package_access.sql.

-- Finds the target package of a push. `was_published` is the state against which the pusher was authorized. If another
-- account has published the package since, or it has moved, the push must be authorized again (PH409).
CREATE OR REPLACE FUNCTION package_target(who actor, in_namespace bigint, its_name text, known bigint,
	was_published boolean)
RETURNS package LANGUAGE plpgsql AS $$
DECLARE
	p package;
BEGIN
	IF known <> 0 THEN
		SELECT * INTO p FROM package WHERE id = known AND deleted_at IS NULL;
	ELSE
		SELECT * INTO p FROM package
		WHERE namespace_id = in_namespace AND name = its_name AND deleted_at IS NULL;
	END IF;
	IF FOUND AND p.published_at IS NOT NULL AND NOT was_published
	   AND p.publisher_id <> who.account_id THEN
		RAISE EXCEPTION 'package % was published by another account', p.id
			USING ERRCODE = 'PH409';
	ELSIF in_namespace <> 0 AND (p.namespace_id, p.name) <> (in_namespace, its_name) THEN
		RAISE EXCEPTION 'package % was renamed or transferred', p.id USING ERRCODE = 'PH409';
	END IF;
	IF NOT FOUND AND known <> 0 THEN
		RAISE EXCEPTION 'package % no longer exists', known USING ERRCODE = 'PH404';
	END IF;
	RETURN p;	-- all NULL: it does not exist yet
END $$;

-- Creates a package with its owner's default visibility.
CREATE OR REPLACE FUNCTION package_make(who actor, in_namespace bigint, its_name text)
RETURNS package LANGUAGE plpgsql AS $$
DECLARE
	p package;
	begins smallint;
BEGIN
	SELECT a.default_visibility INTO begins FROM account a
	WHERE a.id = in_namespace AND is_live(a.deleted_at);
	IF NOT FOUND THEN
		RAISE EXCEPTION 'namespace % no longer exists', in_namespace USING ERRCODE = 'PH404';
	END IF;
	INSERT INTO package (namespace_id, name, publisher_id, visibility)
	VALUES (in_namespace, its_name, who.account_id, begins)
	ON CONFLICT (namespace_id, name) WHERE deleted_at IS NULL DO NOTHING
	RETURNING * INTO p;
	IF NOT FOUND THEN	-- created concurrently
		RETURN package_target(who, in_namespace, its_name, 0, false);
	END IF;
	PERFORM record(who, 'package.create', in_namespace, p.id,
		       jsonb_build_object('name', its_name));
	RETURN p;
END $$;

-- Whether the account creates this package through a role on a pattern: nothing else allows it, or a group mapping
-- gives that role. It then gets no grant of its own, which would exceed that role and outlast it.
CREATE OR REPLACE FUNCTION created_by_pattern(p_account bigint, p package) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN assigned_role(p_account, p.namespace_id, p.name, NULL) >= :ROLE_WRITE
		AND (NOT may_create_in(p_account, p.namespace_id) OR EXISTS (SELECT FROM held_roles(p_account) h
			JOIN team_member m ON m.team_id = h.own_team AND m.account_id = p_account
			WHERE h.organization_id = p.namespace_id AND h.role >= :ROLE_WRITE
			AND p.name LIKE glob_like(h.pattern) AND m.unmapped_role = :TEAM_NONE));
END $$;

-- A first push grants a role, so it waits for administrative changes as change_guard() does, but with shared locks.
-- If the pusher's token may no longer create the package, the push must be authorized again (PH409).
CREATE OR REPLACE FUNCTION publisher_check(who actor, p_package bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	p package;
BEGIN
	SELECT * INTO p FROM package WHERE id = p_package;
	PERFORM FROM account a WHERE a.id IN (p.namespace_id, who.account_id)
	ORDER BY a.kind <> :ACCOUNT_ORGANIZATION, a.id FOR SHARE;
	IF (SELECT r.role < :ROLE_WRITE FROM account n,
		permissions_of(NULL, who.token_id, who.account_id, n.login, p.name, NULL) r WHERE n.id = p.namespace_id)
	THEN
		RAISE EXCEPTION 'account % may no longer create package %', who.account_id, p.id
			USING ERRCODE = 'PH409';
	END IF;
END $$;

-- Publishes a package at its first manifest: the pusher becomes its publisher and an admin. If two first pushes race,
-- the package's row lock decides, and the other push must be authorized again.
CREATE OR REPLACE FUNCTION package_publish(who actor, which bigint, its_name text)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	p package;
BEGIN
	PERFORM publisher_check(who, which) WHERE who.token_id IS NOT NULL;
	UPDATE package SET published_at = now(), publisher_id = who.account_id
	WHERE id = which AND published_at IS NULL AND deleted_at IS NULL RETURNING * INTO p;
	IF FOUND THEN
		INSERT INTO package_grant (package_id, account_id, role)
		SELECT which, who.account_id, :ROLE_ADMIN WHERE NOT created_by_pattern(who.account_id, p)
		AND NOT is_mapped_owner(who.account_id, p.namespace_id)
		ON CONFLICT (package_id, account_id) DO UPDATE SET role = :ROLE_ADMIN;
		PERFORM record(who, 'package.publish', p.namespace_id, which,
			       jsonb_build_object('name', its_name));
		RETURN true;
	END IF;
	SELECT * INTO p FROM package WHERE id = which AND deleted_at IS NULL;
	IF NOT FOUND THEN
		RAISE EXCEPTION 'package % no longer exists', which USING ERRCODE = 'PH404';
	END IF;
	IF p.publisher_id <> who.account_id THEN
		RAISE EXCEPTION 'package % was published by another account', which
			USING ERRCODE = 'PH409';
	END IF;
	RETURN false;
END $$;

-- Serializes the creation of a package with the deletion of its account, and with the creation of a cache. In a cache,
-- only the account itself creates packages; a push that was authorized earlier must be authorized again (PH409).
CREATE OR REPLACE FUNCTION package_home() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
DECLARE
	cache bigint;
BEGIN
	SELECT cache_id INTO cache FROM account WHERE id = NEW.namespace_id AND is_live(deleted_at) FOR KEY SHARE;
	IF NOT FOUND THEN
		RAISE EXCEPTION 'namespace % no longer exists', NEW.namespace_id USING ERRCODE = 'PH404';
	ELSIF cache IS NOT NULL AND (TG_OP = 'UPDATE' OR NEW.publisher_id <> NEW.namespace_id) THEN
		RAISE EXCEPTION 'namespace % is a cache', NEW.namespace_id USING ERRCODE = 'PH409';
	END IF;
	RETURN NEW;
END $$;

-- Waits for the pushes to a package that are in progress. Later ones read the package only after the caller's change.
CREATE OR REPLACE FUNCTION pushes_lock(p_package bigint) RETURNS void LANGUAGE sql AS $$
	SELECT pg_advisory_xact_lock(:LOCK_CLASS_PUSHES, hashint8(p_package))
$$;

-- Returns false if there is no such package.
CREATE OR REPLACE FUNCTION package_delete(who actor, which bigint, p_force boolean)
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	PERFORM deletions_lock(which);
	PERFORM pushes_lock(which);
	IF NOT EXISTS (SELECT FROM package p WHERE p.id = which AND p.deleted_at IS NULL) THEN
		RETURN false;
	END IF;
	RETURN package_drop(who, which, deletion_admit(which, NULL, NULL, p_force));
END $$;

-- Like package_delete(), for a caller that has checked the protections. p_details: more for the audit log.
CREATE OR REPLACE FUNCTION package_drop(who actor, which bigint, p_details jsonb)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
	p package;
BEGIN
	PERFORM deletion_check();
	UPDATE package SET deleted_at = now(), deleted_by = who.account_id, collect_at = now()
	WHERE id = which AND deleted_at IS NULL RETURNING * INTO p;
	IF FOUND THEN
		PERFORM record(who, 'package.delete', p.namespace_id, which,
			       p_details || jsonb_build_object('name', p.name));
	END IF;
	RETURN p.id IS NOT NULL;
END $$;

CREATE OR REPLACE FUNCTION package_drop(who actor, which bigint) RETURNS boolean LANGUAGE sql AS $$
	SELECT package_drop(who, which, '{}')
$$;

-- Restores a package with all its tags and manifests. An unpublished package with the same name holds only the blobs of
-- unfinished pushes, and is deleted; if it is published concurrently, it keeps the name. The alias of a renamed package
-- is removed if the actor could remove it, unless a cluster runs that package and may pull it by this name.
-- 0 done, 1 no such restorable package, 2 another package has its name, or has it as an alias
CREATE OR REPLACE FUNCTION package_restore(who actor, which bigint) RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	p package;
	begun bigint;
BEGIN
	SELECT * INTO p FROM package WHERE id = which;
	IF NOT FOUND OR p.deleted_at IS NULL THEN
		RETURN 1;
	END IF;
	-- A cache cannot take back a package that was pushed before the cache existed. The lock waits for new packages.
	PERFORM FROM account WHERE id = p.namespace_id AND deleted_at IS NULL
	AND (cache_id IS NULL OR p.publisher_id = id) FOR UPDATE;
	IF NOT FOUND THEN
		RETURN 1;
	END IF;
	SELECT l.id INTO begun FROM package l WHERE l.namespace_id = p.namespace_id AND l.name = p.name
	AND l.deleted_at IS NULL AND l.published_at IS NULL FOR UPDATE;
	IF FOUND THEN
		PERFORM package_drop(who, begun);
	END IF;
	PERFORM package_alias_end(who, p.namespace_id, p.name, l.id) FROM package l
	WHERE l.id = package_aliased(p.namespace_id, p.name) AND l.namespace_id = p.namespace_id
	AND person_role(who.account_id, l) = :ROLE_ADMIN AND token_reaches(who.token_id, l.namespace_id, l.name)
	AND NOT cluster_holds(l.id, NULL);
	UPDATE package SET deleted_at = NULL, deleted_by = NULL, collect_at = NULL, restored_at = now(),
		covered_at = CASE WHEN (policy_in_scope(p, 'owner')).changed_at > p.deleted_at THEN now()
			ELSE covered_at END
	WHERE id = which AND deleted_at IS NOT NULL AND NOT emptied;
	IF NOT FOUND THEN
		RAISE EXCEPTION 'package % no longer exists', which USING ERRCODE = 'PH404';
	END IF;
	PERFORM quota_admit(which, NULL);
	-- A former name that another package has taken must not lead here again once that package is deleted.
	PERFORM alias_revoke(who, a) FROM package_alias a WHERE a.package_id = which AND NOT a.disabled
	AND EXISTS (SELECT FROM package l WHERE (l.namespace_id, l.name) = (a.namespace_id, a.name)
		AND l.deleted_at IS NULL);
	PERFORM record(who, 'package.restore', p.namespace_id, which,
		       jsonb_build_object('name', p.name));
	RETURN 0;
EXCEPTION
	WHEN SQLSTATE 'PH404' THEN
		RETURN 1;
	WHEN unique_violation OR SQLSTATE 'PH409' OR SQLSTATE 'PH423' THEN	-- the name is taken or is an alias
		RETURN 2;
END $$;

-- Runs with every new package.
CREATE OR REPLACE FUNCTION package_name_free() RETURNS trigger LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
BEGIN
	IF package_aliased(NEW.namespace_id, NEW.name) <> NEW.id THEN
		RAISE EXCEPTION 'the name of package % is an alias of another package', NEW.id
			USING ERRCODE = 'PH409';
	ELSIF alias_reserves(NEW.namespace_id, NEW.name, NEW.id) THEN
		RAISE EXCEPTION 'the name of package % is reserved', NEW.id USING ERRCODE = 'PH423';
	END IF;
	RETURN NULL;
END $$;

-- 0, 11, 12 or 14. The caller decides whether the old name becomes an alias.
CREATE OR REPLACE FUNCTION package_move(p package, to_namespace bigint, to_name text)
RETURNS smallint LANGUAGE plpgsql AS $$
BEGIN
	IF EXISTS (SELECT FROM account a WHERE a.id IN (p.namespace_id, to_namespace) AND a.cache_id IS NOT NULL) THEN
		RETURN 14;
	END IF;
	PERFORM pushes_lock(p.id);	-- a policy for the new name must apply to their versions too
	BEGIN
		UPDATE package SET namespace_id = to_namespace, name = to_name WHERE id = p.id;
		IF package_aliased(to_namespace, to_name) <> p.id OR alias_reserves(to_namespace, to_name, p.id) THEN
			RAISE EXCEPTION 'the name % is reserved', to_name USING ERRCODE = 'PH423';
		END IF;
	EXCEPTION
		WHEN unique_violation THEN
			RETURN 11;
		WHEN SQLSTATE 'PH423' THEN
			RETURN 12;
	END;
	-- The package has entered a policy, or left an exception, if moving it back would escape from the policy.
	UPDATE package l SET moved_at = now(), covered_at = CASE WHEN package_escapes_policy(l, p.namespace_id, p.name)
		THEN now() ELSE l.covered_at END
	WHERE l.id = p.id;
	DELETE FROM package_alias WHERE namespace_id = to_namespace AND name = to_name;
	UPDATE package_grant SET namespace_id = to_namespace, name = to_name WHERE package_id = p.id;
	UPDATE package_team SET namespace_id = to_namespace, name = to_name WHERE package_id = p.id;
	-- Token limits follow the package to its new name.
	INSERT INTO token_limit (token_id, namespace_id, name)
	SELECT l.token_id, to_namespace, to_name FROM token_limit l
	WHERE l.namespace_id = p.namespace_id AND l.name = p.name
	ON CONFLICT DO NOTHING;
	DELETE FROM token_limit WHERE namespace_id = p.namespace_id AND name = p.name;
	RETURN 0;
END $$;

CREATE OR REPLACE FUNCTION package_rename(who actor, which bigint, new_name text)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	p package := package_lock(who, which);
	followed text[];
	refused smallint;
BEGIN
	IF p.name = new_name THEN
		RETURN 0;
	ELSIF (package_escapes_policy(p, p.namespace_id, new_name)
	       OR retention_names_differ(p.namespace_id, p.name, new_name))
	      AND NOT namespace_owned(p.namespace_id, who.account_id) THEN
		RETURN :SETTINGS_GUARDED;
	ELSIF EXISTS (SELECT FROM package_role r WHERE r.organization_id = p.namespace_id
			AND (p.name LIKE glob_like(r.pattern)) <> (new_name LIKE glob_like(r.pattern)))
	      AND NOT may_create_in(who.account_id, p.namespace_id)
	      AND assigned_role(who.account_id, p.namespace_id, new_name, NULL) < :ROLE_WRITE THEN
		RETURN :SETTINGS_PATTERN;
	END IF;
	followed := policy_follow(who, p, new_name);	-- first, because the move's triggers read the policy
	refused := package_move(p, p.namespace_id, new_name);
	IF refused <> 0 THEN
		RAISE SQLSTATE 'PH422';	-- rolls back the change of the policy
	END IF;
	PERFORM alias_create(who, p);
	UPDATE package_alias a SET exceptions = followed WHERE a.namespace_id = p.namespace_id AND a.name = p.name;
	PERFORM settings_follow(who, p, new_name);
	PERFORM protected_tags_follow(who, p);
	PERFORM record(who, 'package.rename', p.namespace_id, which, jsonb_build_object(
		'name', new_name, 'before', p.name));
	RETURN 0;
EXCEPTION WHEN SQLSTATE 'PH422' THEN
	RETURN refused;
END $$;

-- The account with this login, if it can receive a package. The lock keeps it from being deleted.
CREATE OR REPLACE FUNCTION package_recipient(p_login text) RETURNS bigint LANGUAGE sql AS $$
	SELECT n.id FROM account n WHERE n.login = p_login AND n.kind IN (:ACCOUNT_USER, :ACCOUNT_ORGANIZATION)
	AND n.deleted_at IS NULL AND n.suspended_at IS NULL FOR KEY SHARE
$$;

-- Transfers a package. It loses its link, its teams, and the robots, users and repositories that do not belong to the
-- new organization. The actor becomes an admin, as if publishing it there.
CREATE OR REPLACE FUNCTION package_transfer(who actor, which bigint, its_login text)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	p package := package_lock(who, which);
	former package := p;
	origin bigint := p.namespace_id;
	namespace bigint := package_recipient(its_login);
	refused smallint;
BEGIN
	IF namespace IS NULL THEN
		RETURN :SETTINGS_UNKNOWN;
	ELSIF namespace = origin THEN
		RETURN 0;
	ELSIF NOT may_create_in(who.account_id, namespace) THEN
		RETURN :SETTINGS_NO_CREATOR;
	ELSIF block_lost_in_transfer(which, namespace) IS NOT NULL THEN
		RETURN :SETTINGS_BLOCKED;
	ELSIF NOT namespace_owned(origin, who.account_id) THEN
		IF package_escapes_policy(p, namespace, p.name) THEN
			RETURN :SETTINGS_GUARDED;
		ELSIF assigned_role(who.account_id, origin, p.name, NULL) = :ROLE_ADMIN
		      AND NOT may_create_in(who.account_id, origin) THEN
			RETURN :SETTINGS_PATTERN;
		END IF;
		PERFORM tags_stay(which, true);	-- no alias would remain for its immutable tags
	END IF;
	refused := visibility_refusal(namespace, p.visibility);
	IF refused = 0 THEN
		refused := package_move(p, namespace, p.name);
	END IF;
	IF refused <> 0 THEN
		RETURN refused;
	END IF;
	PERFORM quota_admit(which, NULL);
	PERFORM aliases_transfer(who, p, namespace);
	PERFORM policy_follow(who, p, NULL);
	PERFORM record(who, 'package.transfer', origin, which, jsonb_build_object(
		'name', p.name, 'from', origin, 'to', namespace));
	SELECT * INTO p FROM package WHERE id = which;
	IF p.repository_id IS NOT NULL THEN
		p := package_link_end(who, p);
	END IF;
	DELETE FROM package_team WHERE package_id = which;
	DELETE FROM package_grant g WHERE g.package_id = which
	AND (NOT grant_counts(namespace, p.visibility, g.account_id)
	     OR (SELECT r.kind = :ACCOUNT_ROBOT AND r.organization_id <> namespace
		 FROM account r WHERE r.id = g.account_id));
	PERFORM package_drop_foreign(which, namespace, p.visibility);
	INSERT INTO package_grant (package_id, account_id, role) VALUES (which, who.account_id, 3)
	ON CONFLICT (package_id, account_id) DO UPDATE SET role = :ROLE_ADMIN;
	DELETE FROM package_grant WHERE package_id = which AND account_id = who.account_id
	AND is_mapped_owner(who.account_id, namespace);
	PERFORM record(who, 'package.receive', namespace, which, jsonb_build_object(
		'name', p.name, 'from', origin, 'to', namespace));
	PERFORM protected_tags_follow(who, former);
	RETURN 0;
END $$;

-- Ends the restore window of a deleted package, which the caller has locked.
CREATE OR REPLACE FUNCTION package_discard(who actor, p package, p_force boolean) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE package SET emptied = true, purged_at = now(), collect_at = to_timestamp(0) WHERE id = p.id;
	PERFORM record(who, 'package.purge', p.namespace_id, p.id,
		deletion_admit(p.id, NULL, NULL, p_force) || jsonb_build_object('name', p.name));
END $$;

-- 0 done, 1 no such restorable package, 2 denied
CREATE OR REPLACE FUNCTION package_purge(who actor, which bigint, p_force boolean)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	p package;
BEGIN
	PERFORM deletion_check();
	SELECT * INTO p FROM package l WHERE l.id = which AND l.deleted_at IS NOT NULL AND NOT l.emptied
	FOR NO KEY UPDATE;
	IF NOT FOUND THEN
		RETURN 1;
	ELSIF NOT may_purge(who, p.namespace_id) THEN
		RETURN 2;
	END IF;
	PERFORM package_discard(who, p, p_force);
	RETURN 0;
END $$;
