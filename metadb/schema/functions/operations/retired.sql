-- Functions that this release no longer calls. The previous release calls them, either directly or from its own
-- functions while `migrate` replaces those. The next release drops them.

-- The table backup_failure goes with it.
CREATE OR REPLACE FUNCTION backup_record_failure(p_lacks_layers boolean) RETURNS void LANGUAGE sql AS $$
$$;

CREATE OR REPLACE FUNCTION referrers_protected(p_account_id bigint) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT true
$$;

CREATE OR REPLACE FUNCTION problems_of_retention() RETURNS TABLE (code text, detail text) LANGUAGE sql STABLE AS $$
	SELECT '', '' WHERE false
$$;

CREATE OR REPLACE FUNCTION audit_package_name(p_package bigint, p_namespace bigint)
RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN audit_name('package', p_package, 9223372036854775807, p_namespace);
END $$;

CREATE OR REPLACE FUNCTION audit_detail_names(p_detail jsonb, p_namespace bigint)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN audit_detail_names(p_detail, 9223372036854775807, p_namespace);
END $$;

CREATE OR REPLACE FUNCTION audit_event_words(a audit, p_namespace bigint) RETURNS text LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN audit_event_words(a, p_namespace, '[]', false);
END $$;

CREATE OR REPLACE FUNCTION hook_record(who actor, what text, h hook) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM hook_record(who, what, h, '{}');
END $$;

CREATE OR REPLACE FUNCTION hook_redeliver(its_hook bigint, which bigint) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	RETURN hook_redeliver(NULL::actor, its_hook, which);
END $$;

CREATE OR REPLACE FUNCTION deletion_runs(p_package bigint, p_most integer, p_reach integer)
RETURNS TABLE (id text, deleted_at timestamptz, deleted_by bigint, versions bigint, tags text[], complete boolean)
LANGUAGE sql STABLE AS $$
	SELECT id, deleted_at, deleted_by, versions, tags, complete FROM package_deletion_runs($1, $2, $3)
$$;

-- Without the selection, no other version counts as a part of it.
CREATE OR REPLACE FUNCTION deleted_image_apply(p_who actor, p_package bigint, p_image bigint, p_purge boolean,
	p_force boolean, p_named boolean, p_dry boolean, p_without bigint[])
RETURNS TABLE (refusal text, ids bigint[], name text, tags text[], tags_in_use text[]) LANGUAGE plpgsql ROWS 1 AS $$
BEGIN
	RETURN QUERY SELECT * FROM deleted_image_apply(p_who, p_package, p_image, p_purge, p_force, p_dry, p_without,
		CASE WHEN p_named THEN ARRAY[p_image] END, NULL, 'infinity', NULL, NULL);
END $$;

-- The deletions without p_force. Where a gateway of 0.7.0 does not expect PH423, it gets a refusal that it knows.
CREATE OR REPLACE FUNCTION versions_take(who actor, in_package bigint, goes bigint[], waits bigint[])
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM versions_take(who, in_package, goes, waits, '{}');
END $$;

CREATE OR REPLACE FUNCTION versions_delete(who actor, in_package bigint, which bigint, mode smallint,
	anyway boolean, OUT status smallint, OUT goes bigint[], OUT waits bigint[], OUT needs bigint[])
LANGUAGE plpgsql AS $$
BEGIN
	SELECT * INTO status, goes, waits, needs
	FROM versions_delete(who, in_package, which, mode, anyway, false);
END $$;

CREATE OR REPLACE FUNCTION manifest_delete(who actor, in_package bigint, alg smallint, dig bytea,
	OUT status smallint, OUT needed_by_algorithm smallint, OUT needed_by_digest bytea) LANGUAGE plpgsql AS $$
BEGIN
	SELECT * INTO status, needed_by_algorithm, needed_by_digest
	FROM manifest_delete(who, in_package, alg, dig, true, false);
END $$;

CREATE OR REPLACE FUNCTION tag_delete(who actor, in_package bigint, its_name text)
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	RETURN tag_delete(who, in_package, its_name, NULL, NULL, false);
END $$;

CREATE OR REPLACE FUNCTION tag_delete_guarded(who actor, in_package bigint, its_name text, only_if text[],
	unless text[])
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	RETURN tag_delete(who, in_package, its_name, only_if, unless, false);
END $$;

CREATE OR REPLACE FUNCTION package_delete(who actor, which bigint) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
	RETURN package_delete(who, which, false);
END $$;

CREATE OR REPLACE FUNCTION version_purge(who actor, in_package bigint, which bigint,
	OUT status smallint, OUT needed_by_algorithm smallint, OUT needed_by_digest bytea) LANGUAGE plpgsql AS $$
BEGIN
	SELECT * INTO status, needed_by_algorithm, needed_by_digest
	FROM version_purge(who, in_package, which, false);
EXCEPTION WHEN SQLSTATE 'PH423' THEN
	status := 2;
END $$;

CREATE OR REPLACE FUNCTION package_purge(who actor, which bigint) RETURNS smallint LANGUAGE plpgsql AS $$
BEGIN
	RETURN package_purge(who, which, false);
EXCEPTION WHEN SQLSTATE 'PH423' THEN
	RETURN 2;
END $$;

CREATE OR REPLACE FUNCTION remote_delete(p_who actor, p_id bigint, p_purge boolean)
RETURNS integer LANGUAGE plpgsql AS $$
BEGIN
	RETURN remote_delete(p_who, p_id, p_purge, false);
EXCEPTION WHEN SQLSTATE 'PH423' THEN
	RETURN 1;
END $$;

CREATE OR REPLACE FUNCTION organization_delete(who actor, which bigint) RETURNS smallint LANGUAGE plpgsql AS $$
BEGIN
	RETURN organization_delete(who, which, false);
EXCEPTION WHEN SQLSTATE 'PH423' THEN
	RETURN 2;
END $$;

CREATE OR REPLACE FUNCTION user_delete(who actor, which bigint, OUT status smallint, OUT sole text)
LANGUAGE plpgsql AS $$
BEGIN
	SELECT * INTO status, sole FROM user_delete(who, which, false);
EXCEPTION WHEN SQLSTATE 'PH423' THEN
	status := 2;
END $$;

CREATE OR REPLACE FUNCTION tag_loss_record(p_version bigint, p_name text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM tag_loss_record(p_version, p_name, NULL);
END $$;

CREATE OR REPLACE FUNCTION version_held(in_package bigint, which bigint) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT cluster_holds(in_package, ARRAY[which])
$$;

CREATE OR REPLACE FUNCTION tokens_found(who actor, hashes bytea[]) RETURNS SETOF bigint LANGUAGE sql AS $$
	SELECT r.id FROM tokens_revoke_exposed(who, hashes) r WHERE r.revoked
$$;

-- Keepers of release 0.7.0 call this instead of account_review().
CREATE OR REPLACE FUNCTION account_problems(OUT due text, OUT unverified text, OUT ownerless text,
	OUT unmatched text, OUT pause_ms bigint)
LANGUAGE sql STABLE AS $$
	SELECT r.due, NULL, r.ownerless, r.unmatched, r.pause_ms FROM account_review() r
$$;

CREATE OR REPLACE FUNCTION block_list_read(p_owner bigint, p_images jsonb, p_hosts text[], OUT digests text[],
	OUT sources jsonb[], OUT ignored text[], OUT unresolved text[], OUT fault jsonb)
LANGUAGE plpgsql STABLE AS $$
BEGIN
	SELECT l.digests, l.sources, l.ignored, l.unresolved, l.fault INTO digests, sources, ignored, unresolved, fault
	FROM block_list_read(p_owner, p_images, p_hosts, 0) l;
END $$;

CREATE OR REPLACE FUNCTION block_record(p_who actor, p_action text, p_block digest_block) RETURNS void
LANGUAGE sql AS $$
	SELECT blocks_record(p_who, p_action, p_block.account_id, ARRAY[digest_text(p_block.algorithm, p_block.digest)],
		p_block.reason)
$$;

CREATE OR REPLACE FUNCTION inherited_block(p_owner bigint, p_version bigint) RETURNS digest_block
LANGUAGE sql STABLE AS $$
	SELECT block_by_id(p_owner, (SELECT i.block_id FROM inherited_blocks(p_owner, ARRAY[p_version], '{}') i))
$$;

CREATE OR REPLACE FUNCTION block_keeps_version(p_package bigint, p_version bigint) RETURNS boolean
LANGUAGE sql STABLE AS $$
	SELECT version_blocked(p_version)
		OR versions_last_good(version_owner(p_version), p_package, ARRAY[p_version]) <> '{}'
$$;

CREATE OR REPLACE FUNCTION purge_protection(m manifest) RETURNS text LANGUAGE sql STABLE AS $$
	SELECT CASE WHEN block_keeps_version(m.package_id, m.id) THEN 'blocked'
		ELSE (deletion_obstacle(m.package_id, ARRAY[m.id], NULL)).kind END
$$;

CREATE OR REPLACE FUNCTION versions_released(gone bigint[], without bigint[])
RETURNS SETOF bigint LANGUAGE sql STABLE ROWS 10 AS $$
	SELECT deferred_released(gone, without, false)
$$;

-- The columns policy.upgraded_at and policy.grace_ended go with these two.
CREATE OR REPLACE FUNCTION upgrade_grace_report(p_account_id bigint, p_package_id bigint)
RETURNS jsonb LANGUAGE sql STABLE AS $$
	SELECT '{"until": null}'::jsonb
$$;

CREATE OR REPLACE FUNCTION upgrade_grace_stop(p_who actor, p_account_id bigint, p_package_id bigint)
RETURNS void LANGUAGE sql AS $$
$$;

CREATE OR REPLACE FUNCTION policy_replace(p_who actor, p_account_id bigint, p_package_id bigint, p_document jsonb,
	OUT field text, OUT message text)
LANGUAGE plpgsql AS $$
BEGIN
	SELECT * INTO field, message FROM policy_put(p_who, p_account_id, p_package_id, p_document);
END $$;

CREATE OR REPLACE FUNCTION retention_pattern_with_owner(p_account_id bigint, p_document jsonb)
RETURNS TABLE (field text, entry text, corrected text) LANGUAGE plpgsql STABLE ROWS 1 AS $$
BEGIN
	RETURN QUERY SELECT n.field, n.entry, regexp_replace(n.entry, '[^!/]+/', '')
	FROM retention_package_patterns(p_document) n
	WHERE starts_with(ltrim(n.entry, '!'),
		(SELECT lower(a.login COLLATE "C") || '/' FROM account a WHERE a.id = p_account_id))
	AND n.entry NOT IN (SELECT o.entry FROM retention_package_patterns(retention_document(p_account_id, NULL)) o)
	AND NOT EXISTS (SELECT FROM package p WHERE p.namespace_id = p_account_id AND p.deleted_at IS NULL
		AND p.name LIKE n.pattern) LIMIT 1;
END $$;
