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
