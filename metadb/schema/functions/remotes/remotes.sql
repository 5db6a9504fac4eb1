-- Remotes: the connections of accounts to other registries.

-- Whether an account may be the creator of a remote: an owner, or a site admin. A push rule needs an owner, because it
-- exports packages that a site admin cannot read.
CREATE OR REPLACE FUNCTION remote_permitted(p_creator bigint, p_account bigint, p_mode smallint)
RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN creator_manages(p_creator, p_account)
		AND (p_mode <> :REMOTE_PUSH OR namespace_owned(p_account, p_creator));
END $$;

-- Whether a remote may contact its registry: it is active, its account is neither deleted nor suspended, and its
-- creator still has the permission to create it.
CREATE OR REPLACE FUNCTION remote_enabled(p_remote remote) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN p_remote.active AND creator_standing(p_remote.account_id) > :CREATOR_INACTIVE
		AND remote_permitted(p_remote.creator_id, p_remote.account_id, p_remote.mode);
END $$;

-- A copy of a registry must not change the targets of the original's push rules.
CREATE OR REPLACE FUNCTION remote_runs_jobs(p_remote remote) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN remote_enabled(p_remote) AND NOT (p_remote.mode = :REMOTE_PUSH AND outbound_paused());
END $$;

-- Whether a package name or a tag matches one of the globs. * matches any string, including /, and ? one character.
CREATE OR REPLACE FUNCTION remote_globs_match(p_globs text[], p_name text) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$
	SELECT EXISTS (SELECT FROM unnest(p_globs) g
		WHERE p_name COLLATE "C" LIKE translate(replace(g, '_', '\_'), '*?', '%_') COLLATE "C")
$$;

CREATE OR REPLACE FUNCTION remote_mode_name(p_mode smallint) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT (ARRAY['cache', 'pull', 'push'])[p_mode]
$$;

CREATE OR REPLACE FUNCTION remote_state_name(p_state smallint) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT (ARRAY['ok', 'unreachable', 'unauthorized', 'limited', 'refused'])[p_state + 1]
$$;

-- Records the outcome of a request to the other registry. It writes if the state changed or a back-off begins or ends,
-- and otherwise at most once a minute. It ignores reports about an older configuration, and never waits for a lock.
CREATE OR REPLACE FUNCTION remote_report(p_id bigint, p_version bigint, p_state smallint, p_message text,
	p_rests_until bigint, p_remaining integer)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	until timestamptz := to_timestamp(nullif(p_rests_until, 0));
BEGIN
	UPDATE remote r SET state = p_state, message = left(p_message, 500), rests_until = until, reported_at = now(),
		succeeded_at = CASE p_state WHEN :REMOTE_OK THEN now() ELSE r.succeeded_at END,
		rate_limit_remaining = coalesce(nullif(p_remaining, -1), r.rate_limit_remaining)
	WHERE r.id = (SELECT l.id FROM remote l WHERE l.id = p_id AND l.version = p_version
		AND (l.state <> p_state OR coalesce(l.reported_at < now() - interval '1 minute', true)
			OR coalesce(l.rests_until > now(), false) <> coalesce(until > now(), false)
			OR (l.rate_limit_remaining IS NULL AND p_remaining >= 0))
		FOR NO KEY UPDATE SKIP LOCKED);
END $$;

-- The fields of a remote that a request can set, without the password and the text of the CA certificate.
CREATE OR REPLACE FUNCTION remote_settings(p_remote remote) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	r ALIAS FOR p_remote;
BEGIN
	RETURN jsonb_build_object('mode', remote_mode_name(r.mode), 'url', r.url, 'username', nullif(r.username, ''),
		'auth', (ARRAY['basic', 'aws'])[r.auth], 'token_url', r.token_url, 'api_prefix', r.api_prefix,
		'has_ca_certificate', r.ca_certificate IS NOT NULL,
		'allow_private_network', r.allow_private_network
			AND creator_standing(r.creator_id) = :CREATOR_SITE_ADMIN,
		'packages', r.packages, 'active', r.active, 'prune', r.prune, 'share_private', r.share_private)
	|| CASE r.mode WHEN :REMOTE_CACHE THEN jsonb_build_object('max_age', r.max_age, 'keep_days', r.keep_days,
			'max_size', r.max_size, 'default_path', r.default_path, 'prefetch', r.prefetch,
			'delay', r.delay, 'delay_tags', r.delay_tags,
			'team', (SELECT t.slug FROM team t WHERE t.id = r.team_id))
		ELSE jsonb_build_object('tags', r.tags, 'interval', r.interval_seconds, 'replace', r.replace) END;
END $$;

CREATE OR REPLACE FUNCTION account_has_packages(p_account bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN EXISTS (SELECT FROM package p WHERE p.namespace_id = p_account AND p.deleted_at IS NULL
		AND p.published_at IS NOT NULL);
END $$;

-- The bytes that a cache's quota has left: NULL without a quota, and 0 if a typical manifest and config may not fit.
CREATE OR REPLACE FUNCTION cache_quota_left(p_account bigint) RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT CASE WHEN q.bytes - q.used < 16384 THEN 0 ELSE q.bytes - q.used END
		FROM quota_find(p_account, 0) q);
END $$;

-- Whether the quota makes a cache relay: it has no space for another image, or for a layer of a stored one.
CREATE OR REPLACE FUNCTION cache_quota_full(p_account bigint) RETURNS boolean LANGUAGE plpgsql STABLE AS $$
DECLARE
	space bigint := cache_quota_left(p_account);
BEGIN
	IF space IS NULL THEN
		RETURN false;
	END IF;
	RETURN space = 0 OR EXISTS (SELECT FROM package p JOIN manifest_missing_blob b ON b.package_id = p.id
		WHERE p.namespace_id = p_account AND p.deleted_at IS NULL AND b.size > space
		AND (SELECT m.deleted_at IS NULL FROM manifest m WHERE m.id = b.manifest_id));
END $$;

-- A remote as the REST API shows it.
CREATE OR REPLACE FUNCTION remote_json(p_remote remote) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
DECLARE
	r ALIAS FOR p_remote;
	permitted boolean := remote_permitted(r.creator_id, r.account_id, r.mode);
BEGIN
	RETURN remote_settings(r) || jsonb_build_object('id', r.id, 'has_password', r.password <> '',
		'active', r.active AND permitted, 'disabled', NOT permitted,
		'owner', (SELECT jsonb_build_object('id', a.id, 'login', a.login,
			'type', CASE a.kind WHEN :ACCOUNT_ORGANIZATION THEN 'Organization' ELSE 'User' END)
			FROM account a WHERE a.id = r.account_id),
		'creator', (SELECT jsonb_build_object('id', a.id, 'login', a.login) FROM account a
			WHERE a.id = r.creator_id),
		'created_at', rfc3339(r.created_at), 'updated_at', rfc3339(r.updated_at),
		'status', jsonb_build_object('state', remote_state_name(r.state), 'message', r.message,
			'succeeded_at', rfc3339(r.succeeded_at),
			'rests_until', CASE WHEN r.rests_until > now() THEN rfc3339(r.rests_until) END,
			'rate_limit_remaining', r.rate_limit_remaining,
			'waiting_images', cache_waiting_count(r),
			'quota_full', r.mode = :REMOTE_CACHE AND cache_quota_full(r.account_id))
			|| to_jsonb(remote_job_counts(r.id)))
	|| CASE r.mode WHEN :REMOTE_CACHE THEN jsonb_build_object('has_packages', account_has_packages(r.account_id),
		'used_size', quota_count(r.account_id, 0), 'mirrors',
		ARRAY(SELECT m.host FROM mirror m WHERE m.account_id = r.account_id ORDER BY m.host)) ELSE '{}' END;
END $$;

-- One page of an account's remotes, or (NULL) of all, as a JSON array, and their total.
CREATE OR REPLACE FUNCTION remotes_page(p_account bigint, p_offset bigint, p_limit bigint, OUT page text,
	OUT total bigint)
LANGUAGE plpgsql STABLE SET plan_cache_mode = force_custom_plan AS $$
DECLARE
	ids bigint[] := ARRAY(SELECT r.id FROM remote r WHERE p_account IS NULL OR r.account_id = p_account
		ORDER BY r.id);
BEGIN
	total := cardinality(ids);
	SELECT coalesce(jsonb_agg(remote_json(r) ORDER BY r.id), '[]') INTO page FROM remote r
	WHERE r.id = ANY (ids[least(p_offset, total) + 1 : least(p_offset + p_limit, total)]);
END $$;

CREATE OR REPLACE FUNCTION remote_record(p_who actor, p_action text, p_remote remote, p_detail jsonb)
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM record(p_who, p_action, p_remote.account_id, NULL, jsonb_build_object('remote_id', p_remote.id,
		'mode', remote_mode_name(p_remote.mode), 'url', p_remote.url) || p_detail);
END $$;

-- Makes a cache check the tags of these packages (NULL: all) at their next pull. Workers remember checks by version.
CREATE OR REPLACE FUNCTION remote_cache_expire(p_id bigint, p_names text[]) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE remote r SET version = r.version + 1 WHERE r.id = p_id AND r.mode = :REMOTE_CACHE;
	UPDATE remote_ref f SET checked_at = NULL WHERE f.remote_id = p_id AND f.checked_at IS NOT NULL
	AND (p_names IS NULL OR f.name = ANY (p_names));
END $$;

-- An organization's cache, for a user who may pull new names from it or for a site admin; otherwise NULL.
CREATE OR REPLACE FUNCTION remote_cache_json(p_account bigint, p_viewer bigint, p_token bigint, p_site_admin boolean)
RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
	RETURN (SELECT jsonb_build_object('id', r.id, 'mode', 'cache', 'url', r.url)
		FROM account a JOIN remote r ON r.id = a.cache_id WHERE a.id = p_account
		AND (p_site_admin OR a.default_visibility = :VISIBILITY_PUBLIC OR (token_counts(p_token, a.id)
			AND (a.default_visibility = :VISIBILITY_INTERNAL
				OR cache_role(p_viewer, a.id, r.team_id) > :ROLE_NONE
				OR EXISTS (SELECT FROM held_patterns(p_viewer, a.id))))));
END $$;

-- The settings that determine where a cache looks for a name, as one value.
CREATE OR REPLACE FUNCTION remote_location(p_remote remote) RETURNS text LANGUAGE sql IMMUTABLE AS $$
	SELECT p_remote.url || ' ' || coalesce(p_remote.api_prefix, '') || ' ' || coalesce(p_remote.default_path, '')
$$;

-- Why an account cannot get another remote, or NULL; the reasons are those of enum remote_refusal. Locks the account.
-- For a cache the lock also waits for packages that are being created.
CREATE OR REPLACE FUNCTION remote_obstacle(p_account bigint, p_mode smallint) RETURNS integer LANGUAGE plpgsql AS $$
BEGIN
	IF p_mode = :REMOTE_CACHE THEN
		PERFORM FROM account a WHERE a.id = p_account AND a.deleted_at IS NULL FOR UPDATE;
	ELSE
		PERFORM FROM account a WHERE a.id = p_account AND a.deleted_at IS NULL FOR NO KEY UPDATE;
	END IF;
	IF NOT FOUND THEN
		RAISE EXCEPTION 'account % no longer exists', p_account USING ERRCODE = 'PH404';
	END IF;
	RETURN CASE WHEN EXISTS (SELECT FROM remote r WHERE r.account_id = p_account AND r.mode = :REMOTE_CACHE)
			THEN :REMOTE_ACCOUNT_IS_CACHE
		WHEN p_mode <> :REMOTE_CACHE THEN (SELECT :REMOTE_TOO_MANY FROM remote r
			WHERE r.account_id = p_account HAVING count(*) >= 20)
		WHEN EXISTS (SELECT FROM remote r WHERE r.account_id = p_account) THEN :REMOTE_ACCOUNT_HAS_RULES
		WHEN account_has_packages(p_account) THEN :REMOTE_ACCOUNT_HAS_PACKAGES END;
END $$;

-- Sets the state to "refused" if a takeover has cleared allow_private_network, which the same URL probably still needs.
-- The next request replaces this state. p_old is the row before the takeover.
CREATE OR REPLACE FUNCTION remote_report_lost_network(p_old remote) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE remote r SET state = :REMOTE_REFUSED, reported_at = NULL, rests_until = NULL,
		message = 'the takeover turned off allow_private_network; if the other registry has a private address '
			'or uses plain HTTP, a site administrator must turn it on again'
	WHERE r.id = p_old.id AND r.url = p_old.url AND p_old.allow_private_network AND NOT r.allow_private_network;
END $$;

-- Applies p_changes, which has validated fields of remote_settings(), to the remote p_id if it still has p_version.
-- Creates a remote if p_id is NULL. A NULL p_password keeps the password. `refusal` is 0 or an enum remote_refusal.
CREATE OR REPLACE FUNCTION remote_set(p_who actor, p_account bigint, p_id bigint, p_version bigint, p_mode smallint,
	p_changes jsonb, p_password text, p_take_over boolean, OUT refusal integer, OUT remote_id bigint)
LANGUAGE plpgsql AS $$
DECLARE
	old remote;
	r remote;
	new_team bigint := (SELECT t.id FROM team t WHERE t.organization_id = p_account
		AND t.slug = lower(p_changes ->> 'team'));
BEGIN
	IF (p_changes <> '{"active": false}' OR p_take_over)
		AND NOT remote_permitted(p_who.account_id, p_account, p_mode) THEN
		refusal := :REMOTE_NOT_OWNER;
	ELSIF new_team IS NULL AND p_changes ->> 'team' IS NOT NULL THEN
		refusal := :REMOTE_UNKNOWN_TEAM;
	ELSIF p_id IS NULL THEN
		refusal := remote_obstacle(p_account, p_mode);
	ELSE
		SELECT * INTO old FROM remote l WHERE l.id = p_id AND l.version = p_version FOR NO KEY UPDATE;
		refusal := CASE WHEN NOT FOUND THEN :REMOTE_CHANGED_MEANWHILE END;
	END IF;
	IF refusal IS NOT NULL THEN
		RETURN;
	ELSIF p_id IS NULL THEN
		INSERT INTO remote (account_id, mode, version, creator_id, url)
		VALUES (p_account, p_mode, 0, p_who.account_id, '') RETURNING * INTO old;
	END IF;
	r := jsonb_populate_record(old, p_changes - 'mode' - 'auth');
	UPDATE remote l SET version = l.version + 1, updated_at = now(), url = r.url, token_url = r.token_url,
		ca_certificate = r.ca_certificate, api_prefix = r.api_prefix,
		creator_id = CASE WHEN p_take_over THEN p_who.account_id ELSE l.creator_id END,
		username = coalesce(r.username, ''), password = coalesce(p_password, l.password),
		auth = coalesce(array_position(ARRAY['basic', 'aws'], p_changes ->> 'auth'), l.auth),
		allow_private_network = r.allow_private_network, packages = r.packages, active = r.active,
		prune = r.prune, max_age = r.max_age, keep_days = r.keep_days, max_size = r.max_size,
		default_path = r.default_path, share_private = r.share_private, tags = r.tags, replace = r.replace,
		prefetch = r.prefetch, team_id = CASE WHEN p_changes ? 'team' THEN new_team ELSE l.team_id END,
		delay = r.delay, delay_tags = r.delay_tags,
		interval_seconds = coalesce((p_changes -> 'interval')::integer, l.interval_seconds)
	WHERE l.id = old.id RETURNING * INTO r;
	IF p_take_over THEN	-- the status may describe another server or login
		UPDATE remote l SET state = :REMOTE_OK, message = NULL, rests_until = NULL, rate_limit_remaining = NULL,
			reported_at = NULL, succeeded_at = CASE WHEN l.url = old.url THEN l.succeeded_at END
		WHERE l.id = r.id;
		PERFORM remote_report_lost_network(old) WHERE creator_standing(old.creator_id) <> :CREATOR_SITE_ADMIN;
	END IF;
	PERFORM remote_cache_expire(r.id, NULL)
	WHERE p_take_over OR (r.delay, r.delay_tags) <> (old.delay, old.delay_tags);
	IF remote_location(r) <> remote_location(old) THEN
		UPDATE remote_ref f
		SET former_url = nullif(coalesce(f.former_url, remote_location(old)), remote_location(r))
		WHERE f.remote_id = r.id AND f.manifest_id IS NOT NULL;
	END IF;
	PERFORM remote_jobs_reset(r.id, (r.url, r.api_prefix) IS DISTINCT FROM (old.url, old.api_prefix));
	PERFORM remote_record(p_who, CASE WHEN p_id IS NULL THEN 'remote.create' ELSE 'remote.update' END, r,
		CASE WHEN p_id IS NULL THEN remote_settings(r) ELSE (SELECT coalesce(jsonb_object_agg(n.key, n.value),
			'{}') FROM jsonb_each(remote_settings(r)) n WHERE n.value <> remote_settings(old) -> n.key) END
		|| CASE WHEN p_id IS NOT NULL AND r.password <> old.password THEN '{"password_changed": true}'
			ELSE '{}'::jsonb END);
	refusal := 0;
	remote_id := r.id;
END $$;

-- Creates a cache as remote_set() does. In the same transaction, it creates the organization p_login with the actor as
-- its owner if p_account is NULL, and sets the default visibility unless p_visibility is NULL. A refusal undoes all.
CREATE OR REPLACE FUNCTION cache_create(p_who actor, p_account bigint, p_login text, p_visibility text, p_changes jsonb,
	p_password text, OUT refusal integer, OUT remote_id bigint)
LANGUAGE plpgsql AS $$
DECLARE
	organization bigint := p_account;
BEGIN
	IF organization IS NULL THEN
		SELECT o.id INTO organization FROM account a, organization_create(p_who, p_login, NULL, a.login) o
		WHERE a.id = p_who.account_id;
	END IF;
	IF organization IS NULL THEN
		refusal := :REMOTE_LOGIN_TAKEN;
		RETURN;
	END IF;
	SELECT * INTO refusal, remote_id
	FROM remote_set(p_who, organization, NULL, 0, :REMOTE_CACHE::smallint, p_changes, p_password, true);
	IF refusal = 0 AND p_visibility IS NOT NULL THEN
		refusal := CASE organization_edit(p_who, organization, jsonb_build_object('default_visibility',
			CASE p_visibility WHEN 'public' THEN :VISIBILITY_PUBLIC
				WHEN 'internal' THEN :VISIBILITY_INTERNAL ELSE :VISIBILITY_PRIVATE END))
			WHEN 0 THEN 0 WHEN 3 THEN :REMOTE_VISIBILITY_FORBIDDEN ELSE :REMOTE_NOT_OWNER END;
	END IF;
	IF refusal <> 0 THEN
		RAISE EXCEPTION 'the cache was refused' USING ERRCODE = 'PH422';
	END IF;
EXCEPTION WHEN SQLSTATE 'PH422' THEN
	remote_id := NULL;
END $$;

-- Deletes a remote. Returns 0 if it is gone, and 1 for a cache that has packages unless p_purge is set. With p_purge it
-- stops the cache and permanently deletes up to 200 of its packages; 2 means that it must be called again. It returns 3
-- for a cache that a mirror uses, because the organization's members could then push images under the mirrored names.
CREATE OR REPLACE FUNCTION remote_delete(p_who actor, p_id bigint, p_purge boolean, p_force boolean) RETURNS integer
LANGUAGE plpgsql AS $$
DECLARE
	r remote;
	ids bigint[];
BEGIN
	SELECT * INTO r FROM remote l WHERE l.id = p_id FOR UPDATE;	-- waits for remote_package()
	-- Waits for mirror_set().
	PERFORM FROM account a WHERE a.id = r.account_id AND r.mode = :REMOTE_CACHE FOR NO KEY UPDATE;
	IF r.mode = :REMOTE_CACHE AND EXISTS (SELECT FROM mirror m WHERE m.account_id = r.account_id) THEN
		RETURN 3;
	ELSIF r.mode = :REMOTE_CACHE AND NOT p_purge AND account_has_packages(r.account_id) THEN
		RETURN 1;
	ELSIF r.mode = :REMOTE_CACHE AND p_purge THEN
		PERFORM account_deletion_admit(r.account_id, p_force);
		ids := ARRAY(SELECT p.id FROM package p WHERE p.namespace_id = r.account_id AND p.deleted_at IS NULL
			ORDER BY p.name LIMIT 200);
		PERFORM package_drop(p_who, i, deletion_admit(i, NULL, NULL, p_force)) FROM unnest(ids) i;
		UPDATE package p SET emptied = true, purged_at = now(), collect_at = to_timestamp(0)
		WHERE p.id = ANY (ids);
		IF cardinality(ids) = 200 THEN
			UPDATE remote l SET active = false, version = l.version + 1 WHERE l.id = p_id AND l.active;
			RETURN 2;
		END IF;
	END IF;
	DELETE FROM remote l WHERE l.id = p_id;
	IF FOUND THEN
		PERFORM remote_record(p_who, 'remote.delete', r,
			jsonb_build_object('purge', p_purge AND r.mode = :REMOTE_CACHE));
	END IF;
	RETURN 0;
END $$;

-- Revokes a remote as a delegation. A cache keeps its packages: it becomes inactive and loses its login.
CREATE OR REPLACE FUNCTION remote_revoke(p_who actor, p_id bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE remote r SET active = false, username = '', password = '', auth = :REMOTE_AUTH_BASIC,
		version = r.version + 1,
		updated_at = now()
	WHERE r.id = p_id AND r.mode = :REMOTE_CACHE;
	IF NOT FOUND THEN
		PERFORM remote_delete(p_who, p_id, false, false);
	END IF;
END $$;

-- Makes the actor the creator. Raises PH403 for a push rule unless the actor is an owner.
CREATE OR REPLACE FUNCTION remote_take_over(p_who actor, p_id bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	old remote;
	r remote;
BEGIN
	SELECT * INTO old FROM remote l WHERE l.id = p_id FOR NO KEY UPDATE;
	UPDATE remote l SET creator_id = p_who.account_id, version = l.version + 1, updated_at = now(),
		allow_private_network = l.allow_private_network AND creator_standing(l.creator_id) = :CREATOR_SITE_ADMIN
			AND creator_standing(p_who.account_id) = :CREATOR_SITE_ADMIN
	WHERE l.id = p_id RETURNING * INTO r;
	IF FOUND AND NOT remote_permitted(r.creator_id, r.account_id, r.mode) THEN
		RAISE EXCEPTION 'only an owner can take over push rule %', p_id USING ERRCODE = 'PH403';
	END IF;
	PERFORM remote_report_lost_network(old);
END $$;
