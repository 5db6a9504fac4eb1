-- Orphaned packages: those of deleted accounts, for as long as they can be restored.
--
-- Deleting an account deletes its packages like any others, so they keep the restore window. Nobody has a role on them
-- any more. A site admin can restore one to another owner, or purge it. An account that is `closing` still has packages
-- that are not marked as deleted; they count too.

-- The IDs of an account's packages that are live or can be restored, in ascending order.
CREATE OR REPLACE FUNCTION restorable_packages(p_account bigint, p_after bigint, p_most bigint) RETURNS bigint[]
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_custom_plan AS $$
BEGIN
	RETURN ARRAY((SELECT p.id FROM package p WHERE (p.namespace_id, p.id) > (p_account, p_after)
			AND p.namespace_id <= p_account AND p.deleted_at IS NOT NULL AND NOT p.emptied
			AND p.published_at IS NOT NULL ORDER BY p.namespace_id, p.id LIMIT p_most)
		UNION ALL SELECT l.id FROM generate_series(:VISIBILITY_PRIVATE, :VISIBILITY_PUBLIC) v
		CROSS JOIN LATERAL (SELECT p.id FROM package p WHERE p.namespace_id = p_account AND p.visibility = v
			AND p.id > p_after AND p.deleted_at IS NULL AND p.published_at IS NOT NULL
			ORDER BY p.id LIMIT p_most) l
		ORDER BY 1 LIMIT p_most);
END $$;

-- A page of orphaned packages, by account and ID, from at most p_look accounts. p_login selects the deleted accounts
-- that had this login. The next page begins after (next_account, next_id); next_account is 0 at the end.
CREATE OR REPLACE FUNCTION page_orphans(p_login text, p_account bigint, p_after bigint, p_most bigint, p_look bigint,
	OUT ids bigint[], OUT next_account bigint, OUT next_id bigint)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	ids := '{}';
	next_account := p_account;
	next_id := p_after;
	FOR step IN 1..p_look LOOP
		IF EXISTS (SELECT FROM account a WHERE a.id = next_account AND a.deleted_at IS NOT NULL
			AND a.login = coalesce(p_login, a.login)) THEN
			ids := ids || restorable_packages(next_account, next_id, p_most + 1 - cardinality(ids));
		END IF;
		IF cardinality(ids) > p_most THEN
			next_id := ids[p_most + 1] - 1;
			ids := ids[1:p_most];
			RETURN;
		END IF;
		next_id := 0;
		IF p_login IS NOT NULL THEN
			next_account := (SELECT min(a.id + 0) FROM account a
				WHERE a.login = p_login AND a.deleted_at IS NOT NULL AND a.id + 0 > next_account);
		ELSE
			next_account := least((SELECT min(a.id) FROM account a WHERE a.closing AND a.id > next_account),
				(SELECT min(p.namespace_id) FROM package p WHERE p.namespace_id > next_account
					AND p.deleted_at IS NOT NULL AND NOT p.emptied AND p.published_at IS NOT NULL));
		END IF;
		EXIT WHEN next_account IS NULL;
	END LOOP;
	next_account := coalesce(next_account, 0);
END $$;

-- Deletes the blocks of a deleted account once it has no package left that a restore could release them from.
CREATE OR REPLACE FUNCTION orphan_blocks_forget(p_account bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	IF EXISTS (SELECT FROM account a WHERE a.id = p_account AND a.deleted_at IS NOT NULL)
	   AND EXISTS (SELECT FROM digest_block b WHERE b.account_id = p_account)
	   AND restorable_packages(p_account, 0, 1) = '{}' THEN
		DELETE FROM digest_block WHERE account_id = p_account;
	END IF;
END $$;

-- Locks an orphaned package, and marks it as deleted if the keeper has not yet. Raises PH404 if there is none, or if
-- the actor is no site admin. The lock on the account keeps accounts_collect() from deleting it after its restore.
CREATE OR REPLACE FUNCTION orphan_lock(who actor, p_package bigint) RETURNS package LANGUAGE plpgsql AS $$
DECLARE
	home bigint;
	p package;
BEGIN
	SELECT a.id INTO home FROM account a WHERE a.id = (SELECT l.namespace_id FROM package l WHERE l.id = p_package)
	AND a.deleted_at IS NOT NULL FOR NO KEY UPDATE;
	SELECT * INTO p FROM package l WHERE l.id = p_package AND l.namespace_id = home AND NOT l.emptied
	AND l.published_at IS NOT NULL FOR NO KEY UPDATE;
	IF NOT FOUND OR NOT is_site_admin(who) THEN
		RAISE EXCEPTION 'package % is not orphaned', p_package USING ERRCODE = 'PH404';
	ELSIF p.deleted_at IS NULL THEN
		PERFORM package_drop(NULL, p.id);
	END IF;
	RETURN p;
END $$;

-- Restores an orphaned package as a private package of p_login, without any role, link or alias of its own. p_name
-- NULL keeps its name. p_force: even if that releases an image that the deleted account had blocked. The results are
-- those of package_transfer().
CREATE OR REPLACE FUNCTION orphan_restore(who actor, p_package bigint, p_login text, p_name text, p_force boolean)
RETURNS smallint LANGUAGE plpgsql AS $$
DECLARE
	target bigint := package_recipient(p_login);
	p package := orphan_lock(who, p_package);
	new_name text := coalesce(p_name, p.name);
	released text := block_lost_in_transfer(p.id, target);
	refused smallint := visibility_refusal(target, :VISIBILITY_PRIVATE::smallint);
BEGIN
	IF target IS NULL THEN
		RETURN :SETTINGS_UNKNOWN;
	ELSIF EXISTS (SELECT FROM manifest_missing_blob m WHERE m.package_id = p.id) THEN
		RETURN :SETTINGS_CACHE;	-- nothing can fetch those blobs any more
	ELSIF refused <> 0 THEN
		RETURN refused;
	ELSIF released IS NOT NULL AND NOT p_force THEN
		RETURN :SETTINGS_BLOCKED;
	END IF;
	BEGIN
		DELETE FROM package_grant WHERE package_id = p.id;
		DELETE FROM package_team WHERE package_id = p.id;
		DELETE FROM package_actions WHERE package_id = p.id;
		DELETE FROM package_codespace WHERE package_id = p.id;
		DELETE FROM token_limit WHERE namespace_id = p.namespace_id AND name = p.name;
		UPDATE package SET visibility = :VISIBILITY_PRIVATE, inherits = false, repository_id = NULL,
			linked_by = NULL, linked_at = NULL WHERE id = p.id;
		refused := package_move(p, target, new_name);
		IF refused = 0 THEN
			PERFORM alias_revoke(who, a) FROM package_alias a WHERE a.package_id = p.id AND NOT a.disabled;
			PERFORM record(who, 'package.receive', target, p.id, jsonb_strip_nulls(jsonb_build_object(
				'name', new_name, 'from', p.namespace_id, 'to', target,
				'former_owner', (SELECT a.login FROM account a WHERE a.id = p.namespace_id),
				'before', nullif(p.name, new_name), 'unblocked', released)));
			refused := CASE package_restore(who, p.id) WHEN 0 THEN 0 ELSE :SETTINGS_TAKEN END;
		END IF;
		IF refused <> 0 THEN
			RAISE EXCEPTION 'package % cannot have that name', p.id USING ERRCODE = 'PH409';
		END IF;
	EXCEPTION WHEN SQLSTATE 'PH409' THEN	-- undoes the move. Otherwise, the target has just become a cache
		RETURN coalesce(nullif(refused, 0), :SETTINGS_CACHE);
	END;
	PERFORM orphan_blocks_forget(p.namespace_id);
	RETURN 0;
END $$;

CREATE OR REPLACE FUNCTION orphan_purge(who actor, p_package bigint, p_force boolean)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM deletion_check();
	PERFORM package_discard(who, orphan_lock(who, p_package), p_force);
END $$;
