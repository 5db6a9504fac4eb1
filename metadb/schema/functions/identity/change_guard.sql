-- Serializes administrative changes by the accounts that they concern (metadb/core/change_guard.h).

-- With p_locks, locks the accounts of the actor and of p_logins. Then checks that the actor still has the credential
-- and the roles with which the request was authorized, on objects that still have these names. Raises PH401 otherwise.
--
-- With p_yields, the rest of the transaction waits only briefly for any other lock, and the gateway repeats it after a
-- timeout. A change that waits, for example behind a bulk deletion, thus does not keep the accounts from a revocation.
-- The timeout precedes deadlock detection, so the order of those other locks does not matter either.
CREATE OR REPLACE FUNCTION change_guard(p_account bigint, p_token bigint, p_site_admin boolean, p_locks boolean,
	p_logins text[], p_yields boolean, p_organization guarded_object, p_repository guarded_object,
	p_package guarded_object)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	r permissions;
BEGIN
	-- The site's own objects, such as issuers, belong to no account.
	PERFORM pg_advisory_xact_lock(:LOCK_CLASS_SITE, :LOCK_SITE_ADMINS) WHERE p_locks AND p_site_admin;
	PERFORM FROM account a
	WHERE p_locks AND a.id = ANY (p_account || ARRAY(SELECT (namespace_find(l)).id FROM unnest(p_logins) l))
	ORDER BY a.kind <> :ACCOUNT_ORGANIZATION, a.id FOR NO KEY UPDATE;
	r := permissions_of(NULL, p_token, p_account, p_package.owner, p_package.name, NULL);
	IF (r.state = :CALLER_ACTIVE AND r.site_admin >= p_site_admin
		AND (p_package.id = 0 OR r.package_id = p_package.id AND r.moved_to IS NULL
			AND coalesce(r.cache_role, r.role) >= p_package.role)
		AND (p_organization.id = 0 OR namespace_find(p_organization.owner) = (p_organization.id, false)
			AND (p_organization.role = :MEMBERSHIP_NONE OR token_counts(p_token, p_organization.id)
				AND p_organization.role <= (SELECT m.role FROM membership m
					WHERE m.organization_id = p_organization.id AND m.account_id = p_account)))
		AND (p_repository.id = 0
			OR repository_named(NULL, p_repository.owner, p_repository.name, true) = p_repository.id
			AND (p_repository.role = :REPOSITORY_NONE
				OR token_counts(p_token, repository_owner_id(p_repository.id))
				AND p_repository.role <= repository_role(p_account, p_repository.id)))) IS NOT TRUE
	THEN
		RAISE EXCEPTION 'the permissions of account % have changed', p_account USING ERRCODE = 'PH401';
	END IF;
	PERFORM set_config('lock_timeout', '250ms', true) WHERE p_yields;
END $$;

-- Those of p_logins that a revocation within the account p_owner locks: the owner and its members. Anyone can name a
-- stranger, and must not be able to cancel the stranger's changes. Their changes within p_owner lock the owner too.
CREATE OR REPLACE FUNCTION revocation_logins(p_logins text[], p_owner text) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
	owner bigint := (namespace_find(p_owner)).id;
BEGIN
	RETURN ARRAY(SELECT l FROM unnest(p_logins) l CROSS JOIN namespace_find(l) n WHERE owner IS NULL OR n.id = owner
		OR EXISTS (SELECT FROM membership m WHERE m.organization_id = owner AND m.account_id = n.id));
END $$;

-- Precedes change_guard(), and lets a revocation go first. Other changes share these locks, so those that arrive later
-- wait behind the revocation, and changes_preempt() finds the earlier ones. The key 0 stands for the site.
CREATE OR REPLACE FUNCTION change_enqueue(p_account bigint, p_site_admin boolean, p_logins text[], p_revokes boolean)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	key integer;
BEGIN
	FOR key IN
		SELECT DISTINCT a.id % 2147483648
		FROM unnest(ARRAY[p_account, CASE WHEN p_site_admin THEN 0 END]
			|| ARRAY(SELECT (namespace_find(l)).id FROM unnest(p_logins) l)) a(id)
		WHERE a.id IS NOT NULL ORDER BY 1
	LOOP
		IF p_revokes THEN
			PERFORM pg_advisory_xact_lock(:LOCK_CLASS_CHANGES, key);
		ELSE
			PERFORM pg_advisory_xact_lock_shared(:LOCK_CLASS_CHANGES, key);
		END IF;
	END LOOP;
END $$;

-- The last statement of a change that may be preempted. A cancellation must not reach its commit, where it would end
-- the wait for a synchronous standby, or the session's next transaction.
CREATE OR REPLACE FUNCTION change_seal() RETURNS void LANGUAGE sql AS $$
	SELECT pg_advisory_xact_lock(:LOCK_CLASS_COMMIT, pg_backend_pid())
$$;

-- The server processes that have kept another one waiting for 100 ms.
CREATE OR REPLACE FUNCTION transactions_delaying() RETURNS SETOF integer LANGUAGE sql AS $$
	SELECT unnest(pg_blocking_pids(k.pid)) FROM pg_locks k WHERE k.waitstart < clock_timestamp() - interval '100 ms'
$$;

-- The server processes whose changes have kept a revocation waiting for 400 ms, or whose effects delay anything.
CREATE OR REPLACE FUNCTION changes_overdue() RETURNS SETOF integer LANGUAGE sql AS $$
	WITH l AS MATERIALIZED (
		SELECT k.pid, k.objid, k.mode, k.granted, k.waitstart FROM pg_locks k
		WHERE k.locktype = 'advisory' AND k.classid = :LOCK_CLASS_CHANGES
		AND k.database = (SELECT d.oid FROM pg_database d WHERE d.datname = current_database()))
	SELECT DISTINCT holder.pid FROM l holder JOIN l waiter USING (objid)
	WHERE holder.granted AND holder.mode = 'ShareLock' AND waiter.mode = 'ExclusiveLock'
	AND waiter.waitstart < clock_timestamp() - interval '400 ms'
	UNION SELECT k.pid FROM pg_locks k
	WHERE k.locktype = 'advisory' AND k.classid = :LOCK_CLASS_SITE AND k.objid = :LOCK_EFFECTS
	AND k.pid IN (SELECT transactions_delaying())
$$;

-- Cancels those changes, unless they are sealed. Hosts can have different roles, and a role may signal only its own
-- processes, so the gateway that runs a change calls this (metadb/pg/pool/preempt.c), and not the one that waits.
CREATE OR REPLACE FUNCTION changes_preempt() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	holder integer;
BEGIN
	FOR holder IN SELECT changes_overdue() LOOP
		CONTINUE WHEN NOT pg_try_advisory_xact_lock(:LOCK_CLASS_COMMIT, holder);
		BEGIN
			-- It can no longer commit, but may have done so before the lock was taken.
			PERFORM pg_cancel_backend(holder) WHERE holder IN (SELECT changes_overdue());
		EXCEPTION WHEN insufficient_privilege THEN
			NULL;
		END;
	END LOOP;
END $$;
